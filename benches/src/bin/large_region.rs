//! Fills the region `global` of three real daemons with a log and a table, and measures it at that
//! size.
//!
//! `cargo build --release -p hivemind-node -p hivemind-benches && target/release/large_region [GIGABYTES [MILLIONS_OF_KEYS]]`
//!
//! The default is 10 GB of records of 4 KiB, and 10 million keys in random order with 256 bytes
//! each. That needs 45 GB in the folder for temporary files.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use hivemind_benches::daemon_host::{Host, Programs, start_voters};
use hivemind_benches::measurement_output::{print_readings, print_times};
use hivemind_node::client::{
    NewRecord, RegionClient, RegionCommand, StreamConfig, StreamName, Subject,
};
use hivemind_node::{JoinToken, Node, NodeName};
use tokio::task::{JoinSet, block_in_place};

const USAGE: &str = "usage: large_region [GIGABYTES [MILLIONS_OF_KEYS]]";
const VALUE_BYTES: usize = 256;
const RECORD_BYTES: usize = 4096;
/// The size of the bodies in one write.
const BATCH_BYTES: usize = 128 << 10;
const PATIENCE: Duration = Duration::from_mins(20);

#[tokio::main]
async fn main() -> Result<()> {
    let argument = |place| {
        std::env::args()
            .nth(place)
            .map_or(Ok(10.0), |text| text.parse::<f64>().context(USAGE))
    };
    let records = (argument(1)? * 1e9) as u64 / RECORD_BYTES as u64;
    let keys = (argument(2)? * 1e6) as u64;
    let needed =
        3 * (records * (RECORD_BYTES as u64 + 100) + keys * (VALUE_BYTES as u64 + 120)) + (3 << 30);
    let disk = rustix::fs::statvfs(std::env::temp_dir())?;
    ensure!(
        disk.f_bavail * disk.f_frsize > needed,
        "this needs {} GB free in {}",
        needed / 1_000_000_000,
        std::env::temp_dir().display()
    );
    let mut hosts = block_in_place(|| start_voters(&Programs::find()?))?;
    let token = hosts[0].run_cli(&["token", "create", "--uses", "1", "--grant", "write */*"])?;
    let token = token
        .lines()
        .find_map(|line| JoinToken::parse(line.trim()).ok())
        .context("no token in the output")?;
    let node = Node::builder(NodeName::new("client")?)
        .token(token)
        .listen("127.0.0.1:0".parse()?)
        .in_memory()
        .start()
        .await?;
    node.handle().joined().await?;
    let client = node.handle().region("global");
    client
        .change(&RegionCommand::ConfigureStream {
            stream: StreamName::new("log")?,
            config: StreamConfig::log(None),
            is_new: true,
        })
        .await?;

    let empty_rate = put_rate(&client, u64::MAX / 2).await?;
    let probe = Probe::start(&client);
    let term = hosts[0].region_term()?;
    tokio::try_join!(
        fill(&client, "kv", keys, VALUE_BYTES),
        fill(&client, "log", records, RECORD_BYTES)
    )?;
    probe.finish("a write while it fills").await?;
    println!(
        "elections while it fills: {}",
        hosts[0].region_term()? - term
    );
    for (what, first) in [("new keys", keys), ("existing keys", 0)] {
        let rate = put_rate(&client, first).await?;
        println!(
            "puts of {what} at 64 in flight: {rate:.0} per second, {:.2} times the {empty_rate:.0} of the empty region",
            rate / empty_rate
        );
    }
    print_peak_memory("peak memory of a voter", &hosts)?;
    restart(&mut hosts, &client).await?;
    replace_copy(&mut hosts, &client).await?;
    for number in (0..keys).step_by(keys.div_ceil(1_000).max(1) as usize) {
        ensure!(
            client.get(&key(number)).await?.is_some(),
            "{} is missing",
            key(number)
        );
    }
    node.stop().await;
    Ok(())
}

fn key(number: u64) -> String {
    format!("k/{:016x}", number.wrapping_mul(0x9e37_79b9_7f4a_7c15))
}

/// Bytes that the compression of the Raft log cannot shorten.
fn noise(seed: u64, bytes: usize) -> Vec<u8> {
    let mut random = hivemind_core::rng::Rng::new(seed);
    std::iter::repeat_with(|| random.next().to_le_bytes())
        .take(bytes / 8)
        .flatten()
        .collect()
}

async fn fill(
    client: &RegionClient,
    stream: &'static str,
    count: u64,
    body_bytes: usize,
) -> Result<()> {
    let next = Arc::new(AtomicU64::new(0));
    let start = Instant::now();
    let batch = (BATCH_BYTES / body_bytes) as u64;
    let mut writers = JoinSet::new();
    for _ in 0..4 {
        let client = client.clone();
        let next = Arc::clone(&next);
        writers.spawn(async move {
            while let Some(first) =
                Some(next.fetch_add(batch, Ordering::Relaxed)).filter(|first| *first < count)
            {
                let subject = |number| {
                    if stream == "kv" {
                        key(number)
                    } else {
                        format!("s.{}", number % 100)
                    }
                };
                let record = |number| {
                    Ok(NewRecord::new(
                        Subject::new(&subject(number))?,
                        noise(number, body_bytes).into(),
                    ))
                };
                client
                    .write(
                        &StreamName::new(stream)?,
                        (first..count.min(first + batch))
                            .map(record)
                            .collect::<Result<_>>()?,
                    )
                    .await?;
            }
            anyhow::Ok(())
        });
    }
    writers
        .join_all()
        .await
        .into_iter()
        .collect::<Result<()>>()?;
    let rate = count as f64 / start.elapsed().as_secs_f64();
    println!(
        "{count} records to {stream}, in batches: {rate:.0} per second, {:.0} MB/s",
        rate * body_bytes as f64 / 1e6
    );
    Ok(())
}

/// Puts the keys from this number on for five seconds.
async fn put_rate(client: &RegionClient, first: u64) -> Result<f64> {
    let next = Arc::new(AtomicU64::new(first));
    let start = Instant::now();
    let mut writers = JoinSet::new();
    for _ in 0..64 {
        let client = client.clone();
        let next = Arc::clone(&next);
        writers.spawn(async move {
            while start.elapsed() < Duration::from_secs(5) {
                let number = next.fetch_add(1, Ordering::Relaxed);
                client.put(&key(number), noise(number, VALUE_BYTES)).await?;
            }
            anyhow::Ok(())
        });
    }
    writers
        .join_all()
        .await
        .into_iter()
        .collect::<Result<()>>()?;
    Ok((next.load(Ordering::Relaxed) - first) as f64 / start.elapsed().as_secs_f64())
}

/// Writes one key again and again, and measures each write.
struct Probe(
    Arc<AtomicBool>,
    tokio::task::JoinHandle<Result<Vec<Duration>>>,
);

impl Probe {
    fn start(client: &RegionClient) -> Self {
        let client = client.clone();
        let ends = Arc::new(AtomicBool::new(false));
        let has_ended = Arc::clone(&ends);
        let task = tokio::spawn(async move {
            let mut times = Vec::new();
            while !has_ended.load(Ordering::Relaxed) {
                let start = Instant::now();
                client.put("probe", "x").await?;
                times.push(start.elapsed());
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
            Ok(times)
        });
        Probe(ends, task)
    }

    async fn finish(self, what: &str) -> Result<()> {
        self.0.store(true, Ordering::Relaxed);
        print_times(what, &mut self.1.await??);
        Ok(())
    }
}

fn print_peak_memory(what: &str, hosts: &[Host]) -> Result<()> {
    print_readings(
        what,
        "MB",
        &mut hosts
            .iter()
            .map(Host::peak_mb)
            .collect::<Result<Vec<f64>>>()?,
    );
    Ok(())
}

async fn restart(hosts: &mut [Host], client: &RegionClient) -> Result<()> {
    let mut times = Vec::new();
    for _ in 0..3 {
        hosts.iter_mut().try_for_each(Host::kill)?;
        let start = Instant::now();
        hosts.iter_mut().for_each(Host::start);
        while client.put("first", "x").await.is_err() {
            ensure!(
                start.elapsed() < PATIENCE,
                "no write succeeds after the restart"
            );
        }
        times.push(start.elapsed());
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
    print_times("restart to the first put", &mut times);
    Ok(())
}

/// Deletes the records and the log of a voter, which then gets a new copy.
async fn replace_copy(hosts: &mut [Host], client: &RegionClient) -> Result<()> {
    let folder = hosts[2].socket().with_file_name("records");
    let bytes = || {
        std::fs::read_dir(&folder)
            .into_iter()
            .flatten()
            .filter_map(|file| Some(file.ok()?.metadata().ok()?.len()))
            .sum::<u64>()
    };
    hosts[2].kill()?;
    std::fs::remove_dir_all(&folder)?;
    std::fs::remove_dir_all(folder.with_file_name("groups"))?;
    hosts[2].start();
    let start = Instant::now();
    while bytes() == 0 {
        ensure!(start.elapsed() < PATIENCE, "the voter gets no copy");
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    let (start, probe) = (Instant::now(), Probe::start(client));
    while block_in_place(|| hosts[0].run_cli(&["voters", "--can-stop", "v2"])).is_err() {
        ensure!(start.elapsed() < PATIENCE, "the voter does not catch up");
        tokio::time::sleep(Duration::from_millis(500)).await;
    }
    println!(
        "a new voter copies {} MB: {:.0} MB/s",
        bytes() / 1_000_000,
        bytes() as f64 / 1e6 / start.elapsed().as_secs_f64()
    );
    probe.finish("a write meanwhile").await?;
    print_peak_memory("peak memory of a voter since the restart", hosts)
}
