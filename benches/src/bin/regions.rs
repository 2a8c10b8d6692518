//! Measures the region `global` of three real daemons, through a client that is a member of the
//! cluster but does not vote.
//!
//! `cargo build --release -p hivemind-node -p hivemind-benches && target/release/regions [ROW…] [--seconds N] [--warm-up WRITES] [--in-flight N,…] [--http]`
//!
//! | row | measures |
//! |---|---|
//! | `put` | acknowledged puts of 256 bytes with 1, 16, 64 and 256 in flight, each with a request of its own |
//! | `http-put` | the same over HTTP, as any client sends them |
//! | `keyed-put` | the same with an `Idempotency-Key`, as `HttpClient` sends them |
//! | `append` | the same for a log |
//! | `batch` | records in a second, in appends of 100 with 4 in flight |
//! | `hosts` | puts of 16 members with 4 in flight each |
//! | `mixed` | one put at a time, beside 4 writers of 100 kB |
//! | `consume` | records in a second that one reader of a consumer gets and acknowledges, 256 at a time |
//! | `get` | linearizable reads |
//! | `watch` | the time from a put to the last of 100 watchers |
//! | `join` | the time in which a new host becomes a member, while the cluster is idle and during 64 puts at a time |
//! | `fill` | 100,000 keys: memory, and the time from the restart of all voters to the first put |
//!
//! Puts and appends are measured after 300,000 of them, when histories are full and files are
//! merged.
//!
//! With `--http`, the client uses HTTP instead, on the Unix socket of the first voter. Without
//! rows, it runs all. Each result is one line of text and one line of JSON. CPU times are those of
//! all servers together, and of the client.
//!
//! With `--turns`, it reads lines such as `put 64` from standard input, and ends each result with
//! an empty line. `benches/peers` uses that.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use hivemind_benches::measurement_output::{print_readings, print_times};
use hivemind_benches::process_usage;
use hivemind_benches::voters::start_voters;
use hivemind_client::internal::{Requests as _, requests};
use hivemind_node::client::{
    ClientError, ConsumerConfig, ConsumerReader, HttpClient, HttpSettings, NewRecord, ReadStart,
    RegionClient, Settlement, StreamConfig, StreamName, Subject,
};
use hivemind_node::{JoinToken, Node, NodeName};
use hivemind_test_support::daemon_host::{Host, Programs};
use serde_json::json;
use tokio::task::JoinSet;

const USAGE: &str = "usage: regions [put|http-put|keyed-put|append|batch|hosts|mixed|consume|get|watch|join|fill]… [--seconds N] [--warm-up WRITES] [--in-flight N,…] [--http] [--turns]";
/// After a read, the client has a cache of the table, which slows down puts. So reads come late.
const ROWS: [&str; 12] = [
    "put",
    "http-put",
    "keyed-put",
    "hosts",
    "append",
    "batch",
    "consume",
    "mixed",
    "get",
    "watch",
    "join",
    "fill",
];
const IN_FLIGHT: [usize; 4] = [1, 16, 64, 256];
const BODY: [u8; 256] = [b'x'; 256];
/// The number of keys in the rows `put` and `get`.
const KEYS: u64 = 10_000;
/// The number of subjects in a log.
const SUBJECTS: u64 = 1_000;
const BATCH: u64 = 100;
const BATCHES_IN_FLIGHT: usize = 4;
const CONSUMED: u64 = 100_000;
const FETCHED: u16 = 256;
const WATCHERS: usize = 100;
const JOINS: usize = 20;

#[tokio::main]
async fn main() -> Result<()> {
    let mut rows = Vec::new();
    let mut seconds = 10;
    let mut is_http = false;
    let mut takes_turns = false;
    let mut warm_up_writes = 300_000;
    let mut levels = IN_FLIGHT.to_vec();
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--seconds" => seconds = arguments.next().context(USAGE)?.parse().context(USAGE)?,
            "--warm-up" => {
                warm_up_writes = arguments.next().context(USAGE)?.parse().context(USAGE)?
            }
            "--in-flight" => {
                levels = arguments
                    .next()
                    .context(USAGE)?
                    .split(',')
                    .map(str::parse)
                    .collect::<Result<_, _>>()
                    .context(USAGE)?
            }
            "--http" => is_http = true,
            "--turns" => takes_turns = true,
            row if ROWS.contains(&row) => rows.push(row.to_owned()),
            other => bail!("unknown argument {other}\n{USAGE}"),
        }
    }
    ensure!(seconds > 0, "--seconds must be at least 1");
    let duration = Duration::from_secs(seconds);
    let is_selected = |row: &str| rows.is_empty() || rows.iter().any(|wanted| wanted == row);
    let programs = Programs::find()?;
    let hosts = tokio::task::block_in_place(|| start_voters(&programs))?;
    let node = start_client(&hosts[0], "client").await?;
    let http = HttpSettings {
        endpoints: vec![hosts[0].socket().display().to_string()],
        ..HttpSettings::default()
    };
    let over_http = HttpClient::new(&http)?.region("global");
    let client = if is_http {
        over_http.clone()
    } else {
        node.handle().region("global")
    };
    let log = create_log(&client, "bench").await?;
    let mut bench = Bench {
        hosts,
        node,
        client,
        over_http,
        log,
        duration,
        cold_puts: warm_up_writes,
        cold_appends: warm_up_writes,
    };
    if takes_turns {
        for line in std::io::stdin().lines() {
            let line = line?;
            let (row, in_flight) = line
                .split_once(' ')
                .context("a line is a row and a number, such as `put 64`")?;
            bench.run(row, &[in_flight.parse()?]).await?;
            println!();
        }
    } else {
        for row in ROWS.into_iter().filter(|row| is_selected(row)) {
            bench.run(row, &levels).await?;
        }
    }
    bench.node.stop().await;
    Ok(())
}

struct Bench {
    hosts: Vec<Host>,
    node: Node,
    client: RegionClient,
    over_http: RegionClient,
    log: StreamName,
    duration: Duration,
    /// The writes of the warm-up that are still to do.
    cold_puts: u64,
    cold_appends: u64,
}

impl Bench {
    /// `levels` are the numbers of requests in flight, unless the row has its own.
    async fn run(&mut self, row: &str, levels: &[usize]) -> Result<()> {
        let Bench {
            hosts,
            node,
            client,
            over_http,
            log,
            duration,
            cold_puts,
            cold_appends,
        } = self;
        match row {
            "put" | "http-put" | "keyed-put" | "hosts" | "get" => {
                warm_up(node, std::mem::take(cold_puts), Operation::Put).await?
            }
            "append" | "batch" => {
                warm_up(
                    node,
                    std::mem::take(cold_appends),
                    Operation::Append(log.clone(), 1),
                )
                .await?
            }
            _ => {}
        }
        let (client, operation, levels) = match row {
            "put" => (client, Operation::Put, levels),
            "http-put" => (over_http, Operation::PutOnce, levels),
            "keyed-put" => (over_http, Operation::Put, levels),
            "append" => (client, Operation::Append(log.clone(), 1), levels),
            "batch" => (
                client,
                Operation::Append(log.clone(), BATCH),
                &[BATCHES_IN_FLIGHT][..],
            ),
            "get" => (client, Operation::Get, levels),
            "consume" => return consume(hosts, client).await,
            "hosts" => return many_hosts(hosts, *duration).await,
            "mixed" => return mixed(hosts, client, *duration).await,
            "watch" => return watch(client).await,
            "join" => return join(hosts, client).await,
            "fill" => return fill(hosts, client).await,
            other => bail!("unknown row {other}\n{USAGE}"),
        };
        for &in_flight in levels {
            measure(
                row,
                hosts,
                vec![client.clone(); in_flight],
                *duration,
                operation.clone(),
            )
            .await?;
        }
        Ok(())
    }
}

/// A name that no other host or stream has.
fn new_name(kind: &str) -> String {
    static NEXT: AtomicU64 = AtomicU64::new(1);
    format!("{kind}{}", NEXT.fetch_add(1, Ordering::Relaxed))
}

async fn start_client(voter: &Host, name: &str) -> Result<Node> {
    let token = tokio::task::block_in_place(|| {
        voter.run_cli(&["token", "create", "--uses", "1", "--grant", "write */*"])
    })?;
    let token: JoinToken = token
        .lines()
        .find_map(|line| JoinToken::parse(line.trim()).ok())
        .context("no token in the output")?;
    let node = Node::builder(NodeName::new(name)?)
        .token(token)
        .listen("127.0.0.1:0".parse()?)
        .in_memory()
        .start()
        .await?;
    node.handle().joined().await?;
    Ok(node)
}

async fn warm_up(node: &Node, writes: u64, operation: Operation) -> Result<()> {
    const WORKERS: usize = 256;
    let mut workers = JoinSet::new();
    for first in 0..WORKERS as u64 {
        let client = node.handle().region("global");
        let operation = operation.clone();
        workers.spawn(async move {
            for number in (first..writes).step_by(WORKERS) {
                operation.run(&client, number).await?;
            }
            Ok(())
        });
    }
    workers.join_all().await.into_iter().collect()
}

async fn many_hosts(hosts: &[Host], duration: Duration) -> Result<()> {
    let mut nodes = Vec::new();
    for _ in 0..16 {
        nodes.push(start_client(&hosts[0], &new_name("writer")).await?);
    }
    let clients = nodes
        .iter()
        .flat_map(|node| vec![node.handle().region("global"); 4])
        .collect();
    measure("hosts", hosts, clients, duration, Operation::Put).await?;
    for node in nodes {
        node.handle().leave().await?;
        node.stop().await;
    }
    Ok(())
}

async fn mixed(hosts: &[Host], client: &RegionClient, duration: Duration) -> Result<()> {
    let mut load = JoinSet::new();
    for worker in 0..4 {
        let client = client.clone();
        load.spawn(async move {
            while client
                .put(&format!("bulk/{worker}"), vec![b'x'; 100_000])
                .await
                .is_ok()
            {}
        });
    }
    measure(
        "mixed",
        hosts,
        vec![client.clone()],
        duration,
        Operation::Put,
    )
    .await?;
    ensure!(load.try_join_next().is_none(), "a large put failed");
    Ok(())
}

/// Measures joins, first without and then with load.
async fn join(hosts: &[Host], client: &RegionClient) -> Result<()> {
    join_hosts("join of a host, idle", hosts).await?;
    let mut load = JoinSet::new();
    for worker in 0..64 {
        let client = client.clone();
        load.spawn(async move {
            while let Ok(_) | Err(ClientError::Busy) =
                client.put(&format!("load/{worker}"), BODY.to_vec()).await
            {}
        });
    }
    join_hosts("join of a host, during 64 puts", hosts).await?;
    ensure!(load.try_join_next().is_none(), "a put failed");
    Ok(())
}

async fn join_hosts(what: &str, hosts: &[Host]) -> Result<()> {
    let mut times = Vec::new();
    for _ in 0..JOINS {
        let token =
            tokio::task::block_in_place(|| hosts[0].run_cli(&["token", "create", "--uses", "1"]))?;
        let token: JoinToken = token
            .lines()
            .find_map(|line| JoinToken::parse(line.trim()).ok())
            .context("no token in the output")?;
        let name = NodeName::new(&new_name("joiner"))?;
        let start = Instant::now();
        let node = Node::builder(name)
            .token(token)
            .listen("127.0.0.1:0".parse()?)
            .in_memory()
            .start()
            .await?;
        node.handle().joined().await?;
        times.push(start.elapsed());
        node.handle().leave().await?;
        node.stop().await;
    }
    print_times(what, &mut times);
    Ok(())
}

async fn create_log(client: &RegionClient, name: &str) -> Result<StreamName> {
    let stream = StreamName::new(name)?;
    client
        .propose(requests::ConfigureStream {
            stream: stream.clone(),
            config: StreamConfig::log(None),
            is_new: true,
        })
        .await?;
    Ok(stream)
}

#[derive(Clone)]
enum Operation {
    Put,
    /// Without an id for repetitions.
    PutOnce,
    /// Appends this many records with one request.
    Append(StreamName, u64),
    Get,
}

impl Operation {
    /// Returns the number of records.
    async fn run(&self, client: &RegionClient, number: u64) -> Result<u64> {
        let key = || {
            format!(
                "bench/{}",
                number.wrapping_mul(0x9e37_79b9_7f4a_7c15) % KEYS
            )
        };
        match self {
            Operation::Put => drop(client.put(&key(), BODY.to_vec()).await?),
            Operation::PutOnce => {
                let records = vec![NewRecord::new(Subject::new(&key())?, BODY.to_vec().into())];
                client
                    .propose(requests::Write {
                        stream: StreamName::new("kv")?,
                        records: records.into(),
                        author: "".into(),
                        batch: None,
                    })
                    .await?;
            }
            Operation::Append(stream, count) => {
                let record = |number| {
                    Ok(NewRecord::new(
                        Subject::new(&format!("bench.k{}", number % SUBJECTS))?,
                        BODY[..].into(),
                    ))
                };
                client
                    .write(
                        stream,
                        (number * count..(number + 1) * count)
                            .map(record)
                            .collect::<Result<_>>()?,
                    )
                    .await?;
                return Ok(*count);
            }
            Operation::Get => drop(client.get(&key()).await?),
        }
        Ok(1)
    }
}

/// The time and the CPU times at the start of a row.
struct Meter<'a> {
    hosts: &'a [Host],
    start: Instant,
    servers: f64,
    own: f64,
}

impl<'a> Meter<'a> {
    fn start(hosts: &'a [Host]) -> Result<Self> {
        let servers = hosts
            .iter()
            .map(|host| process_usage::processor_seconds(host.pid()?))
            .sum::<Result<f64>>()?;
        Ok(Meter {
            hosts,
            start: Instant::now(),
            servers,
            own: process_usage::processor_seconds(std::process::id())?,
        })
    }

    fn print(self, what: &str, in_flight: usize, count: u64) -> Result<()> {
        let end = Meter::start(self.hosts)?;
        let count = count as f64;
        let rate = count / (end.start - self.start).as_secs_f64();
        let servers = (end.servers - self.servers) / count * 1e6;
        let own = (end.own - self.own) / count * 1e6;
        println!(
            "{what}, {in_flight} in flight: {rate:.0} per second; CPU time for each: servers {servers:.0} µs, client {own:.0} µs"
        );
        let memory = self
            .hosts
            .iter()
            .map(|host| process_usage::resident_mb(host.pid()?))
            .sum::<Result<f64>>()?
            / self.hosts.len() as f64;
        println!(
            "{}",
            json!({ "what": what, "in_flight": in_flight, "per_second": rate, "server_us": servers, "client_us": own, "memory_mb": memory })
        );
        Ok(())
    }
}

/// Fills a log, and measures how fast one reader gets and acknowledges its records.
async fn consume(hosts: &[Host], client: &RegionClient) -> Result<()> {
    let stream = create_log(client, &new_name("consumed")).await?;
    let consumer = StreamName::new("reader")?;
    for number in 0..CONSUMED / BATCH {
        Operation::Append(stream.clone(), BATCH)
            .run(client, number)
            .await?;
    }
    let config = ConsumerConfig::default();
    let start = Some(ReadStart::Oldest);
    client
        .propose(requests::ConfigureConsumer {
            stream: stream.clone(),
            consumer: consumer.clone(),
            config,
            start,
        })
        .await?;
    let mut reader = ConsumerReader::new(client.clone(), stream, consumer, "bench");
    let meter = Meter::start(hosts)?;
    let mut count = 0;
    while count < CONSUMED {
        for (delivery, record) in reader.next(FETCHED).await? {
            ensure!(
                record.body == BODY[..] && delivery.attempt == 1,
                "a wrong delivery: {delivery:?}"
            );
            reader.settle(delivery.revision, Settlement::Done);
            count += 1;
        }
    }
    reader.flush().await?;
    meter.print("consume", 1, count)
}

/// Runs an operation with one in flight for each client, and prints how many succeed in a second.
async fn measure(
    what: &str,
    hosts: &[Host],
    clients: Vec<RegionClient>,
    duration: Duration,
    operation: Operation,
) -> Result<()> {
    let next = Arc::new(AtomicU64::new(0));
    let meter = Meter::start(hosts)?;
    let mut workers = JoinSet::new();
    let in_flight = clients.len();
    let start = meter.start;
    for client in clients {
        let next = Arc::clone(&next);
        let operation = operation.clone();
        workers.spawn(async move {
            let mut times = Vec::new();
            let mut count = 0;
            while start.elapsed() < duration {
                let begin = Instant::now();
                count += operation
                    .run(&client, next.fetch_add(1, Ordering::Relaxed))
                    .await?;
                times.push(begin.elapsed());
            }
            anyhow::Ok((times, count))
        });
    }
    let mut times = Vec::new();
    let mut count = 0;
    while let Some(finished) = workers.join_next().await {
        let finished = finished??;
        times.extend(finished.0);
        count += finished.1;
    }
    meter.print(what, in_flight, count)?;
    print_times(&format!("{what} {in_flight}"), &mut times);
    Ok(())
}

/// Measures the time from the start of a put until the last watcher has its record.
async fn watch(client: &RegionClient) -> Result<()> {
    let (sender, mut seen) = tokio::sync::mpsc::channel(10 * WATCHERS);
    let mut watchers = JoinSet::new();
    for _ in 0..WATCHERS {
        let mut watcher = client.watch("kv", "watched")?;
        let sender = sender.clone();
        watchers.spawn(async move {
            while let Ok(batch) = watcher.next().await {
                for record in batch.records {
                    if sender
                        .send((record.revision, Instant::now()))
                        .await
                        .is_err()
                    {
                        return;
                    }
                }
            }
        });
    }
    let mut times = Vec::new();
    for round in 0..320 {
        let start = Instant::now();
        let revision = client.put("watched", BODY.to_vec()).await?;
        let mut count = 0;
        let mut last = start;
        while count < WATCHERS {
            let (found, at) = seen.recv().await.context("all watchers ended")?;
            if found == revision {
                count += 1;
                last = last.max(at);
            }
        }
        // At first, some watchers may not have started.
        if round >= 20 {
            times.push(last - start);
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    print_times("put to the last of 100 watchers", &mut times);
    Ok(())
}

/// Writes 100,000 keys, and restarts all voters.
async fn fill(hosts: &mut [Host], client: &RegionClient) -> Result<()> {
    let next = Arc::new(AtomicU64::new(0));
    let mut workers = JoinSet::new();
    for _ in 0..64 {
        let client = client.clone();
        let next = Arc::clone(&next);
        workers.spawn(async move {
            loop {
                match next.fetch_add(1, Ordering::Relaxed) {
                    key @ 0..100_000 => {
                        client.put(&format!("fill/{key:08}"), BODY.to_vec()).await?;
                    }
                    _ => return anyhow::Ok(()),
                }
            }
        });
    }
    while let Some(finished) = workers.join_next().await {
        finished??;
    }
    tokio::time::sleep(Duration::from_secs(10)).await;
    let mut memory = hosts
        .iter()
        .map(|host| process_usage::resident_mb(host.pid()?))
        .collect::<Result<Vec<f64>>>()?;
    print_readings("100,000 keys: memory", "MB", &mut memory);
    let mut times = Vec::new();
    for _ in 0..5 {
        hosts.iter_mut().try_for_each(Host::kill)?;
        let start = Instant::now();
        hosts.iter_mut().for_each(Host::start);
        while client.put("first", "x").await.is_err() {}
        times.push(start.elapsed());
        tokio::time::sleep(Duration::from_secs(2)).await;
    }
    print_times("restart to the first put", &mut times);
    Ok(())
}
