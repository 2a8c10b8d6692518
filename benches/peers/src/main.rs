//! Measures the same operations on regions, etcd and NATS JetStream, each with three nodes on this
//! machine, and prints the ratios.
//!
//! Install `etcd-server`, `nats-server`, `protobuf-compiler` and `libprotobuf-dev`. In the root of
//! the repository:
//!
//! `cargo build --release -p hivemind-node -p hivemind-benches && cargo run --release --manifest-path benches/peers/Cargo.toml -- [ROW…] [OPTION…]`
//!
//! | row | measures |
//! |---|---|
//! | `arrivals` | the latency of puts with an `Idempotency-Key`, gets and appends, for independent callers on all three nodes |
//! | `idle` | the CPU time and the wake-ups of an idle voter |
//! | `lone` | the packets, wake-ups and CPU time of a put and a get at 100 a second, less the idle share |
//! | `delay` | the time from the start of a put to a watcher on the leader, and on the followers |
//! | `failover` | the time from the kill of the leader to the next put |
//! | `rates` | puts, linearizable reads, appends, batches and a consumer, also over HTTP, and the CPU time of the servers and the client. Ratios are hivemind to the system in the line |
//! | `put`, `append`, … | one of these, by its name in `benches/src/bin/regions.rs` |
//! | `floor` | the least time that a put can take on this machine: two round trips and one fdatasync |
//! | `watch` | the time from a put to the last of 100 watchers, against etcd |
//! | `fill` | 100,000 keys: memory, and the time from the restart of all servers to the first put, against etcd |
//!
//! Without rows, it runs all. `HIVEMIND_PROGRAMS` can name a directory with other binaries than
//! those in `target/release`.
//!
//! | option | meaning | default |
//! |---|---|---|
//! | `--seconds N` | the length of a turn | 10 |
//! | `--rounds N` | the turns of each system, whose median is printed | 5 |
//! | `--warm-up WRITES` | the writes to each table and log before `arrivals` and `rates` | 300000 |
//! | `--per-second N,…` | the rates of `arrivals` | 200,2000,6000 |
//! | `--operations NAME,…` | its operations | put,get,append |
//! | `--in-flight N,…` | the callers of `rates` | 1,16,64,256 |
//! | `--peers NAME,…` | the other systems, or `none` | etcd,jetstream-synced,jetstream |
//! | `--released FOLDER` | adds the binaries of an earlier version, which `benches/build-released` builds | |
//!
//! The systems take turns in each row, so that a busy machine slows all of them. Values have 256
//! bytes. In `rates`, each client waits for its last response. JetStream by default acknowledges a
//! message before it is synced to disk. It also runs with `sync_interval: always`. etcd and
//! hivemind sync first.

mod activity;
mod arrivals;
mod callers;
mod etcd;
mod floor;
mod http;
mod jetstream;
mod options;
mod quiet;
mod rates;
mod regions;
mod voters;

use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures_util::TryStreamExt as _;
use tokio::task::JoinSet;

use crate::etcd::Etcd;
use crate::jetstream::JetStream;
use crate::options::{Options, RATE_ROWS};

const BODY: [u8; 256] = [b'x'; 256];
/// A system has this time after its turn to finish its work in the background.
const PAUSE: Duration = Duration::from_millis(250);

#[derive(Clone, Copy, Default)]
struct Reading {
    per_second: f64,
    /// The CPU time for an operation in microseconds: of the servers, and of the load generator.
    server_us: f64,
    client_us: f64,
    /// The time of a request.
    p50_ms: f64,
    p99_ms: f64,
    /// The resident memory of a server at the end, on average.
    memory_mb: f64,
}

/// A server process that ends with this value.
struct Server(Child);

impl Drop for Server {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

fn start(program: &str, arguments: &[String]) -> Result<Server> {
    let mut command = Command::new(program);
    command
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    Ok(Server(command.spawn().with_context(|| {
        format!("cannot start {program}; install it")
    })?))
}

/// The other systems. All rows share them, so that each is filled once.
#[derive(Default)]
struct Peers {
    etcd: Option<Etcd>,
    jetstreams: Vec<JetStream>,
}

impl Peers {
    /// Starts the systems that the selected rows need.
    async fn start(options: &Options) -> Result<Self> {
        let mut peers = Peers::default();
        let is_needed = |peer, rows: &[&str]| {
            options.peers.contains(&peer) && rows.iter().any(|row| options.has_row(row))
        };
        if is_needed(
            "etcd",
            &[
                "arrivals",
                "put",
                "http-put",
                "keyed-put",
                "get",
                "watch",
                "fill",
            ],
        ) {
            peers.etcd = Some(Etcd::start(options.warm_up).await?);
        }
        for (peer, syncs) in [("jetstream-synced", true), ("jetstream", false)] {
            if is_needed(peer, &["arrivals", "append", "batch", "consume"]) {
                peers
                    .jetstreams
                    .push(JetStream::start(syncs, options.warm_up).await?);
            }
        }
        Ok(peers)
    }
}

#[tokio::main]
async fn main() -> Result<()> {
    let options = Options::read()?;
    let has_rates = RATE_ROWS.iter().any(|row| options.has_row(row));
    if has_rates {
        // A missing binary must not show only after the long rows.
        options.regions()?;
    }
    if quiet::ROWS.iter().any(|row| options.has_row(row)) {
        quiet::compare(&options).await?;
    }
    let mut peers = Peers::start(&options).await?;
    let failed = if options.has_row("arrivals") {
        arrivals::compare(&options, &mut peers).await?
    } else {
        0
    };
    if has_rates {
        rates::compare(&options, &mut peers).await?;
    }
    peers.jetstreams.clear();
    if options.has_row("floor") {
        floor::print(tempfile::tempdir()?.path())?;
    }
    if options.has_row("watch") {
        print_row_of_regions(&options, "watch")?;
        if peers.etcd.is_some() {
            println!(
                "etcd\n{}",
                etcd::watch_etcd(&etcd::find_etcd_leader().await?).await?
            );
        }
    }
    if options.has_row("fill") {
        print_row_of_regions(&options, "fill")?;
        if let Some(Etcd {
            servers, folder, ..
        }) = peers.etcd
        {
            println!(
                "etcd\n{}",
                etcd::fill_etcd(servers, &etcd::find_etcd_leader().await?, folder.path()).await?
            );
        }
    }
    ensure!(
        failed == 0,
        "{failed} requests of the row `arrivals` have failed"
    );
    Ok(())
}

fn print_row_of_regions(options: &Options, row: &str) -> Result<()> {
    let mut command = Command::new(options.regions()?);
    println!("hivemind\n{}", run(command.arg(row))?);
    if let Some(folder) = &options.released {
        println!(
            "released\n{}",
            run(command.env("HIVEMIND_PROGRAMS", folder))?
        );
    }
    Ok(())
}

fn median(values: impl Iterator<Item = f64>) -> f64 {
    let mut values: Vec<f64> = values.collect();
    values.sort_by(f64::total_cmp);
    values[(values.len() - 1) / 2].midpoint(values[values.len() / 2])
}

fn run(command: &mut Command) -> Result<String> {
    let output = command
        .output()
        .with_context(|| format!("cannot start {command:?}"))?;
    ensure!(
        output.status.success(),
        "{command:?}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(String::from_utf8(output.stdout)?)
}

/// The median and p99, in milliseconds.
fn percentiles(times: &mut [Duration]) -> [f64; 2] {
    times.sort();
    [50, 99].map(|percent| times[(times.len() - 1) * percent / 100].as_secs_f64() * 1e3)
}

fn describe(times: &mut [Duration]) -> String {
    let [median, p99] = percentiles(times);
    format!(
        "{} samples: median {median:.1} ms, p99 {p99:.1} ms",
        times.len()
    )
}

fn resident_mb(Server(child): &Server) -> Result<f64> {
    let status = std::fs::read_to_string(format!("/proc/{}/status", child.id()))?;
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))
        .context("no VmRSS")?;
    Ok(line.trim().trim_end_matches(" kB").parse::<f64>()? / 1024.0)
}

/// CPU time that these processes have used, in seconds.
fn processor_seconds(processes: impl IntoIterator<Item = u32>) -> Result<f64> {
    let mut ticks = 0.0;
    for process in processes {
        let text = std::fs::read_to_string(format!("/proc/{process}/stat"))?;
        let (_, rest) = text.rsplit_once(')').context("no name in its stat")?;
        let fields: Vec<&str> = rest.split_whitespace().collect();
        ticks += fields[11].parse::<f64>()? + fields[12].parse::<f64>()?;
    }
    Ok(ticks / 100.0)
}

/// The time and the CPU times at the start of a row.
struct Meter<'a> {
    servers: &'a [Server],
    start: Instant,
    before: (f64, f64),
}

impl<'a> Meter<'a> {
    fn start(servers: &'a [Server]) -> Result<Self> {
        let before = (
            processor_seconds(servers.iter().map(|Server(child)| child.id()))?,
            processor_seconds([std::process::id()])?,
        );
        Ok(Meter {
            servers,
            start: Instant::now(),
            before,
        })
    }

    fn read(self, count: f64) -> Result<Reading> {
        let before = self.before;
        let after = Meter::start(self.servers)?.before;
        Ok(Reading {
            per_second: count / self.start.elapsed().as_secs_f64(),
            server_us: (after.0 - before.0) / count * 1e6,
            client_us: (after.1 - before.1) / count * 1e6,
            memory_mb: self.servers.iter().map(resident_mb).sum::<Result<f64>>()?
                / self.servers.len() as f64,
            ..Reading::default()
        })
    }
}

/// Runs an operation with this many in flight.
async fn measure<F: Future<Output = Result<()>> + Send + 'static>(
    servers: &[Server],
    in_flight: usize,
    duration: Duration,
    operation: impl Fn(usize, u64) -> F + Send + Sync + 'static,
) -> Result<Reading> {
    let next = Arc::new(AtomicU64::new(0));
    let operation = Arc::new(operation);
    let meter = Meter::start(servers)?;
    let start = meter.start;
    let mut workers = JoinSet::new();
    for worker in 0..in_flight {
        let next = Arc::clone(&next);
        let operation = Arc::clone(&operation);
        workers.spawn(async move {
            let mut times = Vec::new();
            while start.elapsed() < duration {
                let begin = Instant::now();
                operation(worker, next.fetch_add(1, Ordering::Relaxed)).await?;
                times.push(begin.elapsed());
            }
            anyhow::Ok(times)
        });
    }
    let mut times = Vec::new();
    while let Some(finished) = workers.join_next().await {
        times.extend(finished??);
    }
    let reading = meter.read(times.len() as f64)?;
    let [p50_ms, p99_ms] = percentiles(&mut times);
    Ok(Reading {
        p50_ms,
        p99_ms,
        ..reading
    })
}

async fn warm_up<F: Future<Output = Result<()>>>(
    writes: u64,
    write: impl Fn(u64) -> F,
) -> Result<()> {
    futures_util::stream::iter((0..writes).map(Ok))
        .try_for_each_concurrent(256, write)
        .await
}
