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
//! | `floor` | the least time that a put can take on this machine: two round trips and one fdatasync |
//! | `watch` | the time from a put to the last of 100 watchers, against etcd |
//! | `fill` | 100,000 keys: memory, and the time from the restart of all servers to the first put, against etcd |
//!
//! Without rows, it runs all. Rates are measured after 300,000 writes. `--released` adds the programs of an earlier version, which
//! `benches/build-released` builds.
//!
//! The systems take turns, so that a busy machine slows all of them. Values have 256 bytes. Each client waits for the answer to each request.
//! JetStream by default acknowledges a message before it is synced to disk. It also runs with `sync_interval: always`. etcd and hivemind sync first.

mod floor;
mod jetstream;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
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
const KEYS: u64 = 10_000;
const WARM_UP_WRITES: u64 = 300_000;
const WATCHERS: usize = 100;
const FILLED_KEYS: u64 = 100_000;
/// The maximum number of connections of a client.
const CONNECTIONS: usize = 8;

/// The results of one row of one system: one reading for each round.
type Results = BTreeMap<(String, usize, &'static str), Vec<Reading>>;

#[derive(Clone, Copy, Default)]
struct Reading {
    per_second: f64,
    /// The CPU time for an operation in microseconds: of the servers, and of the load generator.
    server_us: f64,
    client_us: f64,
    /// The time of a request.
    p50_ms: f64,
    p99_ms: f64,
}

/// The rows to measure.
struct Plan {
    duration: Duration,
    in_flight: Vec<usize>,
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
            _ => bail!(USAGE),
        }
    }
    let is_selected = |row: &str| rows.is_empty() || rows.iter().any(|wanted| wanted == row);
    let regions = PathBuf::from(std::env::var_os("CARGO_TARGET_DIR").unwrap_or_else(|| "target".into())).join("release/regions");
    ensure!(regions.exists(), "{} is missing; run `cargo build --release -p hivemind-node -p hivemind-benches`", regions.display());
    let folder = tempfile::tempdir()?;
    let etcd = start_etcd(folder.path())?;
    let leader = find_etcd_leader().await?;
    if is_selected("rates") {
        let mut results = Results::new();
        let plan = Plan { duration: Duration::from_secs(seconds), in_flight };
        let own_rows = ["put", "append", "get", "batch", "consume", "hosts", "mixed"];
        for _ in 0..rounds {
            hivemind("hivemind", Command::new(&regions).args(own_rows), &plan, &mut results)?;
            hivemind("over HTTP", Command::new(&regions).args(["put", "--http"]), &plan, &mut results)?;
            measure_etcd(&etcd, &leader, &plan, &mut results).await?;
            for syncs in [false, true] {
                jetstream::measure_rates(syncs, &plan, &mut results).await?;
            }
            if let Some(folder) = &released {
                hivemind("released", Command::new(&regions).args(own_rows).env("HIVEMIND_PROGRAMS", folder), &plan, &mut results)?;
            }
        }
        print(&results);
    }
    if is_selected("floor") {
        floor::print(folder.path())?;
    }
    if is_selected("watch") {
        println!("hivemind\n{}", run(Command::new(&regions).arg("watch"))?);
        println!("etcd\n{}", watch_etcd(&leader).await?);
    }
    if is_selected("fill") {
        println!("hivemind\n{}", run(Command::new(&regions).arg("fill"))?);
        println!("etcd\n{}", fill_etcd(etcd, &leader, folder.path()).await?);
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

/// Measures the time from the start of a put until the last watcher has its event.
async fn watch_etcd(leader: &str) -> Result<String> {
    let (sender, mut seen) = tokio::sync::mpsc::channel(10 * WATCHERS);
    let mut client = etcd_client::Client::connect([leader], None).await?;
    let mut watchers = JoinSet::new();
    for _ in 0..WATCHERS {
        let mut stream = client.watch("watched", None).await?;
        let sender = sender.clone();
        watchers.spawn(async move {
            while let Ok(Some(answer)) = stream.message().await {
                for revision in answer.events().iter().filter_map(|event| event.kv()).map(|record| record.mod_revision()) {
                    if sender.send((revision, Instant::now())).await.is_err() {
                        return;
                    }
                }
            }
        });
    }
    let mut times = Vec::new();
    for round in 0..320 {
        let start = Instant::now();
        let answer = client.put("watched", BODY.to_vec(), None).await?;
        let revision = answer.header().context("no revision")?.revision();
        let (mut count, mut last) = (0, start);
        while count < WATCHERS {
            let (found, at) = seen.recv().await.context("all watchers ended")?;
            if found == revision {
                (count, last) = (count + 1, last.max(at));
            }
        }
        // At first, some watchers may not have started.
        if round >= 20 {
            times.push(last - start);
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    Ok(format!("put to the last of {WATCHERS} watchers: {}", describe(&mut times)))
}

/// Writes 100,000 keys, and restarts all servers.
async fn fill_etcd(mut servers: Vec<Server>, leader: &str, folder: &Path) -> Result<String> {
    let next = Arc::new(AtomicU64::new(0));
    let client = etcd_client::Client::connect([leader], None).await?;
    let mut workers = JoinSet::new();
    for _ in 0..64 {
        let (mut client, next) = (client.clone(), Arc::clone(&next));
        workers.spawn(async move {
            loop {
                match next.fetch_add(1, Ordering::Relaxed) {
                    key if key < FILLED_KEYS => drop(client.put(format!("fill/{key:08}"), BODY.to_vec(), None).await?),
                    _ => return anyhow::Ok(()),
                }
            }
        });
    }
    while let Some(finished) = workers.join_next().await {
        finished??;
    }
    tokio::time::sleep(Duration::from_secs(10)).await;
    let memory = servers.iter().map(resident_mb).collect::<Result<Vec<f64>>>()?;
    let mut times = Vec::new();
    for _ in 0..5 {
        drop(servers);
        let start = Instant::now();
        servers = start_etcd(folder)?;
        let addresses = (0..3).map(|node| format!("http://127.0.0.1:{}", 12_370 + node)).collect::<Vec<_>>();
        let options = etcd_client::ConnectOptions::new().with_timeout(Duration::from_secs(1));
        loop {
            if let Ok(mut client) = etcd_client::Client::connect(&addresses, Some(options.clone())).await
                && client.put("first", "x", None).await.is_ok()
            {
                break;
            }
        }
        times.push(start.elapsed());
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
    Ok(format!("{FILLED_KEYS} keys: memory of each server {memory:.0?} MB\nrestart to the first put: {}", describe(&mut times)))
}

fn resident_mb(Server(child): &Server) -> Result<f64> {
    let status = std::fs::read_to_string(format!("/proc/{}/status", child.id()))?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).context("no VmRSS")?;
    Ok(line.trim().trim_end_matches(" kB").parse::<f64>()? / 1024.0)
}

fn hivemind(system: &'static str, regions: &mut Command, plan: &Plan, results: &mut Results) -> Result<()> {
    let in_flight: Vec<String> = plan.in_flight.iter().map(usize::to_string).collect();
    let output = run(regions.args(["--seconds", &plan.duration.as_secs().to_string(), "--in-flight", &in_flight.join(",")]))?;
    let rows: Vec<serde_json::Value> =
        output.lines().filter(|line| line.starts_with('{')).map(serde_json::from_str).collect::<Result<_, _>>()?;
    for row in &rows {
        let (Some(what), Some(in_flight)) = (row["what"].as_str(), row["in_flight"].as_u64()) else { continue };
        let number = |name: &str| row[name].as_f64().with_context(|| format!("no {name}"));
        let times = rows.iter().find(|times| times["what"] == format!("{what} {in_flight}"));
        let time = |name: &str| times.and_then(|times| times[name].as_f64()).unwrap_or_default();
        results.entry((what.to_owned(), usize::try_from(in_flight)?, system)).or_default().push(Reading {
            per_second: number("per_second")?,
            server_us: number("server_us")?,
            client_us: number("client_us")?,
            p50_ms: time("median_ms"),
            p99_ms: time("p99_ms"),
        });
    }
    Ok(())
}

fn start_etcd(folder: &Path) -> Result<Vec<Server>> {
    let peers: Vec<String> = (0..3).map(|node| format!("e{node}=http://127.0.0.1:{}", 12_380 + node)).collect();
    let node = |node: usize| {
        let (peer, client) = (format!("http://127.0.0.1:{}", 12_380 + node), format!("http://127.0.0.1:{}", 12_370 + node));
        let data = folder.join(format!("etcd{node}")).display().to_string();
        let (name, cluster) = (format!("e{node}"), peers.join(","));
        let arguments = [
            ["--name", &name],
            ["--data-dir", &data],
            ["--listen-peer-urls", &peer],
            ["--initial-advertise-peer-urls", &peer],
            ["--listen-client-urls", &client],
            ["--advertise-client-urls", &client],
            ["--initial-cluster", &cluster],
            ["--quota-backend-bytes", "8000000000"],
        ];
        start("etcd", &arguments.concat().into_iter().map(str::to_owned).collect::<Vec<_>>())
    };
    (0..3).map(node).collect()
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

fn key(number: u64) -> String {
    format!("bench/{}", number.wrapping_mul(0x9e37_79b9_7f4a_7c15) % KEYS)
}

/// The address of the leader. All connections go there, which is the fastest way.
async fn find_etcd_leader() -> Result<String> {
    let mut leader = None;
    for _ in 0..100 {
        for node in 0..3 {
            let address = format!("http://127.0.0.1:{}", 12_370 + node);
            if let Ok(mut client) = etcd_client::Client::connect([&address], None).await
                && let Ok(status) = client.status().await
                && status.leader() != 0
                && status.header().is_some_and(|header| header.member_id() == status.leader())
            {
                leader = Some(address);
            }
        }
        if leader.is_some() {
            break;
        }
        tokio::time::sleep(Duration::from_millis(100)).await;
    }
    leader.context("etcd has no leader after 10 s")
}

async fn measure_etcd(servers: &[Server], leader: &str, plan: &Plan, results: &mut Results) -> Result<()> {
    let client = &etcd_client::Client::connect([leader], None).await?;
    warm_up(|number| async move { Ok(client.kv_client().put(key(number), BODY.to_vec(), None).await.map(drop)?) }).await?;
    let duration = plan.duration;
    for &in_flight in &plan.in_flight {
        let mut clients = Vec::new();
        for _ in 0..in_flight.min(CONNECTIONS) {
            clients.push(etcd_client::Client::connect([leader], None).await?);
        }
        let puts = clients.clone();
        let put = move |worker: usize, number: u64| {
            let mut client = puts[worker % puts.len()].clone();
            async move { Ok(client.put(key(number), BODY.to_vec(), None).await.map(drop)?) }
        };
        let reading = measure(servers, in_flight, duration, put).await?;
        results.entry(("put".into(), in_flight, "etcd")).or_default().push(reading);
        let get = move |worker: usize, number: u64| {
            let mut client = clients[worker % clients.len()].clone();
            async move { Ok(client.get(key(number), None).await.map(drop)?) }
        };
        let reading = measure(servers, in_flight, duration, get).await?;
        results.entry(("get".into(), in_flight, "etcd")).or_default().push(reading);
    }
    Ok(())
}

/// The round with the median rate.
fn median(readings: &[Reading]) -> Reading {
    let mut readings = readings.to_vec();
    readings.sort_by(|one, other| one.per_second.total_cmp(&other.per_second));
    readings[readings.len() / 2]
}

fn print(results: &Results) {
    let titles = ["per second", "ratio", "p50, ms", "p99, ms", "server µs", "client µs"];
    println!("{:<22} {:<18}{}", "operation", "system", titles.map(|title| format!("{title:>11}")).concat());
    for ((what, in_flight, _), own) in results.iter().filter(|((.., system), _)| *system == "hivemind") {
        for system in ["hivemind", "over HTTP", "released", "etcd", "JetStream", "JetStream, synced"] {
            let Some(readings) = results.get(&(what.clone(), *in_flight, system)) else { continue };
            let Reading { per_second, server_us, client_us, p50_ms, p99_ms } = median(readings);
            let ratio = median(own).per_second / per_second;
            let row = format!("{what}, {in_flight} in flight");
            println!("{row:<22} {system:<18}{per_second:>11.0}{ratio:>11.2}{p50_ms:>11.2}{p99_ms:>11.2}{server_us:>11.1}{client_us:>11.1}");
        }
    }
}
