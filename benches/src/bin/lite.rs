//! Measures `hivemind-lite` as its users see it: the time until it is ready, and the time from an
//! edit of a host file to the new DNS answer.
//!
//! `cargo build --release -p hivemind-lite && cargo run --release -p hivemind-benches --bin lite -- [--starts N] [--edits N]`
//!
//! With `--grow HOSTS [--runs N]` it measures only how long it takes until all nodes are members,
//! and how many running nodes the cluster evicts by mistake within 20 s after that.
//!
//! With `--churn ROUNDS` it measures only the memory after all hosts were killed and started again,
//! that many times.
//!
//! It expects the release build of `hivemind-lite` in its own folder. All connections use loopback.
//! Each result is one line of text and one line of JSON.

use std::fs;
use std::io::{BufRead, BufReader, Lines, Read, Write};
use std::net::{SocketAddr, TcpStream, UdpSocket};
use std::path::Path;
use std::process::{ChildStdout, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use hivemind_benches::measurement_output::{print_readings, print_times, program_path};
use hivemind_benches::process_usage::{processor_seconds, resident_mb};
use hivemind_node::http::model::{Event, EventPage, LeaveReason, Status};
use hivemind_test_support::process::Process;
use serde::de::DeserializeOwned;

/// Time limit for one answer.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Number of hosts that are restarted to measure the memory that they leave behind.
const RESTARTED_HOSTS: usize = 20;

/// Number of hosts for the measurement of a large cluster.
const LARGE_CLUSTER: usize = 200;
/// Time before the measurement of an idle cluster, and its duration.
const SETTLE_TIME: Duration = Duration::from_secs(20);
const MEASURED_TIME: Duration = Duration::from_secs(30);

/// Number of voters and DNS servers that `hivemind-lite` adds to the hosts.
const EXTRA_NODES: u64 = 5;
/// Time limit until all nodes are members.
const GROWTH_TIMEOUT: Duration = Duration::from_secs(180);

fn main() -> Result<()> {
    let Arguments {
        starts,
        edits,
        grow,
        runs,
        churn,
    } = arguments()?;
    let program = program_path("hivemind-lite", "hivemind-lite")?;
    if let Some(hosts) = grow {
        return measure_growth(&program, hosts, runs);
    }
    if let Some(rounds) = churn {
        return measure_churn(&program, rounds);
    }
    for hosts in [10, 40] {
        let mut times = Vec::new();
        for _ in 0..starts {
            let folder = tempfile::tempdir()?;
            write_hosts(folder.path(), hosts)?;
            let lite = Lite::start(&program, folder.path())?;
            times.push(lite.ready);
        }
        print_times(&format!("ready, {hosts} hosts"), &mut times);
    }
    measure_large_cluster(&program)?;
    let folder = tempfile::tempdir()?;
    write_hosts(folder.path(), 10)?;
    let lite = Lite::start(&program, folder.path())?;
    let mut times = (1..=edits)
        .map(|edit| lite.edit(folder.path(), edit))
        .collect::<Result<Vec<_>>>()?;
    print_times("edit to answer", &mut times);
    Ok(())
}

/// Measures how long a large cluster takes to be ready, and its memory and CPU time while it is
/// idle.
fn measure_large_cluster(program: &Path) -> Result<()> {
    let folder = tempfile::tempdir()?;
    write_hosts(folder.path(), LARGE_CLUSTER)?;
    let lite = Lite::start(program, folder.path())?;
    print_times(&format!("ready, {LARGE_CLUSTER} hosts"), &mut [lite.ready]);
    std::thread::sleep(SETTLE_TIME);
    let before = processor_seconds(lite.process.id())?;
    std::thread::sleep(MEASURED_TIME);
    let used = (processor_seconds(lite.process.id())? - before) / MEASURED_TIME.as_secs_f64();
    print_readings(
        &format!("resident, {LARGE_CLUSTER} hosts"),
        "MB",
        &mut [resident_mb(lite.process.id())?],
    );
    print_readings(
        &format!("idle, {LARGE_CLUSTER} hosts"),
        "% of a core",
        &mut [used * 100.0],
    );
    Ok(())
}

/// Measures the memory of a new cluster, and after each round in which all hosts are killed and
/// started again.
fn measure_churn(program: &Path, rounds: usize) -> Result<()> {
    let folder = tempfile::tempdir()?;
    write_hosts(folder.path(), RESTARTED_HOSTS)?;
    let mut lite = Lite::start(program, folder.path())?;
    for round in 0..=rounds {
        if round > 0 {
            for (command, answer) in [("kill", "killed"), ("start", "started")] {
                (0..RESTARTED_HOSTS).try_for_each(|host| {
                    lite.execute(&format!("{command} h{host}"), &format!("{answer} h{host}"))
                })?;
            }
        }
        print_readings(
            &format!("resident, {round} restarts"),
            "MB",
            &mut [resident_mb(lite.process.id())?],
        );
    }
    Ok(())
}

/// Starts a cluster several times, and prints how long each start took and which running nodes were
/// evicted.
fn measure_growth(program: &Path, hosts: usize, runs: usize) -> Result<()> {
    let mut times = Vec::new();
    let mut evicted = 0;
    for run in 1..=runs {
        let growth = Growth::measure(program, hosts)?;
        println!(
            "run {run}: {} members after {:.1} s; evicted while running: {}; {:.0} s of CPU, {:.0} MB",
            growth.members,
            growth.took.as_secs_f64(),
            if growth.evicted.is_empty() {
                "none".to_owned()
            } else {
                growth.evicted.join(", ")
            },
            growth.processor,
            growth.resident,
        );
        evicted += growth.evicted.len();
        times.push(growth.took);
    }
    print_times(&format!("all members, {hosts} hosts"), &mut times);
    println!("evicted while running: {evicted} in {runs} runs");
    Ok(())
}

/// The result of one start of a cluster.
struct Growth {
    members: u64,
    took: Duration,
    evicted: Vec<String>,
    processor: f64,
    resident: f64,
}

impl Growth {
    fn measure(program: &Path, hosts: usize) -> Result<Growth> {
        let folder = tempfile::tempdir()?;
        write_hosts(folder.path(), hosts)?;
        // The port is free again as soon as its number is known.
        let http = hivemind_benches::daemon_host::free_address();
        let start = Instant::now();
        let mut process = Process::from(
            command(program, folder.path(), http)
                .stdin(Stdio::piped())
                .stdout(Stdio::null())
                .spawn()?,
        );
        let all = hosts as u64 + EXTRA_NODES;
        let members = || get::<Status>(http, "/api/v1/status").map_or(0, |status| status.members);
        while members() < all && start.elapsed() < GROWTH_TIMEOUT {
            if let Some(status) = process.try_wait()? {
                bail!("hivemind-lite ended: {status}");
            }
            std::thread::sleep(Duration::from_millis(100));
        }
        let took = start.elapsed();
        let processor = processor_seconds(process.id())?;
        std::thread::sleep(SETTLE_TIME);
        let resident = resident_mb(process.id())?;
        Ok(Growth {
            members: members(),
            took,
            evicted: evicted(http)?,
            processor,
            resident,
        })
    }
}

/// Returns the members that were removed as failed. All of them were running.
fn evicted(http: SocketAddr) -> Result<Vec<String>> {
    let mut evicted = Vec::new();
    let mut after = String::new();
    loop {
        let page: EventPage = get(http, &format!("/api/v1/events{after}"))?;
        for logged in page.events {
            if let Event::Left {
                member,
                reason: LeaveReason::Failed,
                ..
            } = logged.event
            {
                evicted.push(member.name.unwrap_or(member.id));
            }
        }
        let Some(next) = page.next.filter(|_| page.more) else {
            return Ok(evicted);
        };
        after = format!("?after={next}");
    }
}

fn get<T: DeserializeOwned>(http: SocketAddr, path: &str) -> Result<T> {
    let mut stream = TcpStream::connect_timeout(&http, ANSWER_TIMEOUT)?;
    stream.set_read_timeout(Some(ANSWER_TIMEOUT))?;
    write!(stream, "GET {path} HTTP/1.0\r\nHost: {http}\r\n\r\n")?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    let (head, body) = answer
        .split_once("\r\n\r\n")
        .context("the answer is not HTTP")?;
    serde_json::from_str(body)
        .with_context(|| format!("{path}: {}", head.lines().next().unwrap_or_default()))
}

struct Arguments {
    starts: usize,
    edits: usize,
    grow: Option<usize>,
    runs: usize,
    churn: Option<usize>,
}

fn arguments() -> Result<Arguments> {
    let mut given = Arguments {
        starts: 10,
        edits: 200,
        grow: None,
        runs: 1,
        churn: None,
    };
    let mut arguments = std::env::args().skip(1);
    while let Some(name) = arguments.next() {
        let value = arguments
            .next()
            .with_context(|| format!("{name} needs a number"))?
            .parse()?;
        match name.as_str() {
            "--starts" => given.starts = value,
            "--edits" => given.edits = value,
            "--grow" => given.grow = Some(value),
            "--runs" => given.runs = value,
            "--churn" => given.churn = Some(value),
            _ => bail!(
                "unknown argument {name}; there are --starts N, --edits N, --grow HOSTS, --runs N and --churn ROUNDS"
            ),
        }
    }
    Ok(given)
}

fn command(program: &Path, hosts: &Path, http: SocketAddr) -> Command {
    let mut command = Command::new(program);
    command
        .args([
            "--dns-listen",
            "127.0.0.1:0",
            "--http-listen",
            &http.to_string(),
            "--hosts",
        ])
        .arg(hosts)
        .stderr(Stdio::null());
    command
}

fn write_hosts(folder: &Path, hosts: usize) -> Result<()> {
    (0..hosts).try_for_each(|host| write_host(folder, host, 0))
}

/// Writes a new file and renames it, like an editor.
fn write_host(folder: &Path, host: usize, edit: usize) -> Result<()> {
    let text = format!(
        "addresses = [\"10.{}.{}.{}\"]\n[[service]]\nname = \"web\"\nport = 8080\n",
        edit % 256,
        host / 256,
        host % 256
    );
    let beside = folder.join(format!(".h{host}.new"));
    fs::write(&beside, text)?;
    fs::rename(beside, folder.join(format!("h{host}.toml")))?;
    Ok(())
}

/// A running `hivemind-lite` that is ready.
struct Lite {
    process: Process,
    output: Lines<BufReader<ChildStdout>>,
    ready: Duration,
    server: SocketAddr,
}

impl Lite {
    fn start(program: &Path, hosts: &Path) -> Result<Lite> {
        let start = Instant::now();
        let any = SocketAddr::from(([127, 0, 0, 1], 0));
        let mut process = Process::from(
            command(program, hosts, any)
                .stdin(Stdio::piped())
                .stdout(Stdio::piped())
                .spawn()?,
        );
        let output = process.stdout.take().context("its output is piped")?;
        let mut ready = None;
        let mut server = None;
        let mut output = BufReader::new(output).lines();
        for line in output.by_ref() {
            let line = line?;
            if line.starts_with("ready") {
                ready = Some(start.elapsed());
            }
            if let Some(rest) = line.strip_prefix("dns1 listens on ") {
                server = rest.split(',').next().map(str::parse).transpose()?;
                break;
            }
        }
        let (ready, server) = ready
            .zip(server)
            .context("hivemind-lite did not say where it listens")?;
        Ok(Lite {
            process,
            output,
            ready,
            server,
        })
    }

    /// Executes a command, and waits for a line that begins with `answer`.
    fn execute(&mut self, command: &str, answer: &str) -> Result<()> {
        let input = self.process.stdin.as_mut().context("its input is piped")?;
        writeln!(input, "{command}")?;
        for line in self.output.by_ref() {
            if line?.starts_with(answer) {
                return Ok(());
            }
        }
        bail!("hivemind-lite ended after `{command}`")
    }

    fn edit(&self, folder: &Path, edit: usize) -> Result<Duration> {
        let wanted = [10, (edit / 256) as u8, (edit % 256) as u8, 3];
        let socket = UdpSocket::bind("127.0.0.1:0")?;
        socket.connect(self.server)?;
        socket.set_read_timeout(Some(Duration::from_secs(1)))?;
        let start = Instant::now();
        write_host(folder, 3, edit)?;
        while start.elapsed() < ANSWER_TIMEOUT {
            socket.send(&query("h3"))?;
            let mut answer = [0; 512];
            let length = socket.recv(&mut answer)?;
            if answer[..length].ends_with(&wanted)
                || answer[..length].windows(4).any(|four| four == wanted)
            {
                return Ok(start.elapsed());
            }
            std::thread::sleep(Duration::from_millis(1));
        }
        bail!("edit {edit} did not reach DNS within {ANSWER_TIMEOUT:?}")
    }
}

/// Returns a DNS query for `<name>.node.hive. A IN`.
fn query(name: &str) -> Vec<u8> {
    let mut bytes = vec![0, 7, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    for label in [name, "node", "hive"] {
        bytes.push(label.len() as u8);
        bytes.extend(label.as_bytes());
    }
    bytes.extend([0, 0, 1, 0, 1]);
    bytes
}
