//! Measures the same operations on regions, etcd and NATS JetStream, each with three nodes on this machine, and prints the ratios.
//!
//! Install `etcd-server`, `nats-server`, `protobuf-compiler` and `libprotobuf-dev`. In the root of the repository:
//!
//! `cargo build --release -p hivemind-node -p hivemind-benches && cargo run --release --manifest-path benches/peers/Cargo.toml [ROW…]
//! [--seconds N] [--rounds N] [--in-flight N,…] [--released FOLDER]`
//!
//! | row | measures |
//! |---|---|
//! | `rates` | puts, linearizable reads, appends, batches and a consumer, also over HTTP, and the CPU time of the servers and the client. Ratios are hivemind to the system in the line |
//! | `put`, `append`, … | one of these, by its name in `benches/src/bin/regions.rs` |
//! | `floor` | the least time that a put can take on this machine: two round trips and one fdatasync |
//! | `watch` | the time from a put to the last of 100 watchers, against etcd |
//! | `fill` | 100,000 keys: memory, and the time from the restart of all servers to the first put, against etcd |
//!
//! Without rows, it runs all. Rates are measured after 300,000 writes. `--released` adds the programs of an earlier version, which
//! `benches/build-released` builds.
//!
//! The systems take turns in each row, so that a busy machine slows all of them. Values have 256 bytes. Each client waits for the answer to each request.
//! JetStream by default acknowledges a message before it is synced to disk. It also runs with `sync_interval: always`. etcd and hivemind sync first.

mod etcd;
mod floor;
mod jetstream;
mod rates;
mod regions;

use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use futures_util::TryStreamExt as _;
use tokio::task::JoinSet;

const USAGE: &str = "usage: hivemind-peers [rates|floor|watch|fill]… [--seconds N] [--rounds N] [--in-flight N,…] [--released FOLDER]";
const IN_FLIGHT: [usize; 4] = [1, 16, 64, 256];
const BODY: [u8; 256] = [b'x'; 256];
const WARM_UP_WRITES: u64 = 300_000;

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
    command.args(arguments).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
    Ok(Server(command.spawn().with_context(|| format!("cannot start {program}; install it"))?))
}

#[tokio::main]
async fn main() -> Result<()> {
    let mut seconds = 10;
    let mut rounds = 3;
    let mut rows = Vec::new();
    let mut in_flight = IN_FLIGHT.to_vec();
    let mut released = None;
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        let mut value = || arguments.next().context(USAGE)?.parse().context(USAGE);
        match argument.as_str() {
            "--seconds" => seconds = value()?,
            "--rounds" => rounds = value()?,
            "--in-flight" => in_flight = arguments.next().context(USAGE)?.split(',').map(str::parse).collect::<Result<_, _>>()?,
            "--released" => released = Some(arguments.next().context(USAGE)?),
            "rates" | "floor" | "watch" | "fill" => rows.push(argument),
            row if rates::ROWS.contains(&row) => rows.push(argument),
            _ => bail!(USAGE),
        }
    }
    ensure!(seconds > 0 && rounds > 0, "--seconds and --rounds must be at least 1");
    let is_selected = |row: &str| rows.is_empty() || rows.iter().any(|wanted| wanted == row);
    let regions = PathBuf::from(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into())).join("release/regions");
    ensure!(regions.exists(), "{} is missing; run `cargo build --release -p hivemind-node -p hivemind-benches`", regions.display());
    let folder = tempfile::tempdir()?;
    let etcd = etcd::start_etcd(folder.path())?;
    let leader = etcd::find_etcd_leader().await?;
    let rate_rows: Vec<_> = rates::ROWS.into_iter().filter(|row| is_selected("rates") || is_selected(row)).collect();
    if !rate_rows.is_empty() {
        let plan = rates::Plan { rows: rate_rows, in_flight, rounds, duration: Duration::from_secs(seconds) };
        rates::compare(&plan, &regions, released.as_deref(), etcd::Etcd::new(&etcd, &leader)).await?;
    }
    if is_selected("floor") {
        floor::print(folder.path())?;
    }
    if is_selected("watch") {
        println!("hivemind\n{}", run(Command::new(&regions).arg("watch"))?);
        println!("etcd\n{}", etcd::watch_etcd(&leader).await?);
    }
    if is_selected("fill") {
        println!("hivemind\n{}", run(Command::new(&regions).arg("fill"))?);
        if let Some(folder) = &released {
            println!("released\n{}", run(Command::new(&regions).arg("fill").env("HIVEMIND_PROGRAMS", folder))?);
        }
        println!("etcd\n{}", etcd::fill_etcd(etcd, &leader, folder.path()).await?);
    }
    Ok(())
}

fn run(command: &mut Command) -> Result<String> {
    let output = command.output()?;
    ensure!(output.status.success(), "{command:?}: {}", String::from_utf8_lossy(&output.stderr));
    Ok(String::from_utf8(output.stdout)?)
}

/// The median and p99, in milliseconds.
fn percentiles(times: &mut [Duration]) -> [f64; 2] {
    times.sort();
    [50, 99].map(|percent| times[(times.len() - 1) * percent / 100].as_secs_f64() * 1e3)
}

fn describe(times: &mut [Duration]) -> String {
    let [median, p99] = percentiles(times);
    format!("{} samples: median {median:.1} ms, p99 {p99:.1} ms", times.len())
}

fn resident_mb(Server(child): &Server) -> Result<f64> {
    let status = std::fs::read_to_string(format!("/proc/{}/status", child.id()))?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).context("no VmRSS")?;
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
        let before = (processor_seconds(servers.iter().map(|Server(child)| child.id()))?, processor_seconds([std::process::id()])?);
        Ok(Meter { servers, start: Instant::now(), before })
    }

    fn read(self, count: f64) -> Result<Reading> {
        let (before, after) = (self.before, Meter::start(self.servers)?.before);
        Ok(Reading {
            per_second: count / self.start.elapsed().as_secs_f64(),
            server_us: (after.0 - before.0) / count * 1e6,
            client_us: (after.1 - before.1) / count * 1e6,
            memory_mb: self.servers.iter().map(resident_mb).sum::<Result<f64>>()? / self.servers.len() as f64,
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
    let (next, operation, meter) = (Arc::new(AtomicU64::new(0)), Arc::new(operation), Meter::start(servers)?);
    let start = meter.start;
    let mut workers = JoinSet::new();
    for worker in 0..in_flight {
        let (next, operation) = (Arc::clone(&next), Arc::clone(&operation));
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
    Ok(Reading { p50_ms, p99_ms, ..reading })
}

async fn warm_up<F: Future<Output = Result<()>>>(write: impl Fn(u64) -> F) -> Result<()> {
    futures_util::stream::iter((0..WARM_UP_WRITES).map(Ok)).try_for_each_concurrent(256, write).await
}
