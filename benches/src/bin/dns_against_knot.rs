//! Compares the query rate of our DNS server with Debian's knot, and with a server that only
//! echoes, on one machine.
//!
//! `dns_against_knot [--names N] [--type A|SRV] [--changes N] [--repeats N] [--seconds N]`
//! (defaults: 1000, A, 0, 5, 4). With `--changes`, that many hosts a second publish a new config to
//! our server during the load; knot's zone never changes. Needs the Debian packages `knot` and
//! `dnsperf`, and two CPUs: one for the server, one for the load. The servers take turns. Prints a
//! table and one line of JSON with the medians.

use std::fmt::Write as _;
use std::io::{BufRead, BufReader, IoSlice, Write as _};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use hivemind_core::ids::{NodeId, NodeName, Seq};
use hivemind_core::role::Apply as _;
use hivemind_dns_processor::server::Server;
use hivemind_dns_processor::zone::{PublishedHost, Zone, ZoneEdit, ZoneSettings};
use hivemind_sections::{HostSection, Readiness, Section, Service, ServiceSection};
use hivemind_test_support::process::Process;
use rustix::net::{
    MMsgHdr, RecvFlags, SendAncillaryBuffer, SendFlags, recvfrom, sendmmsg, sockopt,
};

const SERVER_CPU: &str = "0";
const LOAD_CPU: &str = "1";
/// Time limit until a server answers.
const START_LIMIT: Duration = Duration::from_secs(10);

#[derive(Clone)]
struct Options {
    names: u32,
    /// The type of all queries: `A` for the addresses of hosts, `SRV` for services.
    record_type: String,
    /// Number of changed hosts a second.
    changes: u32,
    repeats: usize,
    seconds: u32,
}

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    if let [first, names, changes] = &arguments[..]
        && first == "serve"
    {
        return serve(names.parse()?, changes.parse()?);
    }
    if arguments.first().is_some_and(|first| first == "echo") {
        return echo();
    }
    let options = options(&arguments)?;
    let folder = tempfile::tempdir()?;
    write_zone(folder.path(), &options)?;
    let mut runs = [Vec::new(), Vec::new(), Vec::new()];
    for repeat in 0..options.repeats {
        for which in (0..3).map(|turn| (repeat + turn) % 3) {
            let (mut server, address) = if which == 0 {
                start_knot(folder.path())?
            } else {
                start_ours(if which == 1 { "serve" } else { "echo" }, &options)?
            };
            wait_until_answering(&mut server, address)?;
            runs[which].push(load(folder.path(), server.id(), address, options.seconds)?);
        }
        let [knot, ours] = [&runs[0][repeat], &runs[1][repeat]];
        eprintln!(
            "repeat {} of {}: knot {:.0}/s, hivemind {:.0}/s",
            repeat + 1,
            options.repeats,
            knot.per_second,
            ours.per_second
        );
    }
    report(&options, &runs)
}

fn options(arguments: &[String]) -> Result<Options> {
    let mut options = Options {
        names: 1000,
        record_type: "A".to_owned(),
        changes: 0,
        repeats: 5,
        seconds: 4,
    };
    for pair in arguments.chunks(2) {
        let [name, value] = pair else {
            bail!("{} needs a value", pair[0])
        };
        match name.as_str() {
            "--names" => options.names = value.parse()?,
            "--type" if ["A", "SRV"].contains(&&value[..]) => options.record_type.clone_from(value),
            "--changes" => options.changes = value.parse()?,
            "--repeats" => options.repeats = value.parse()?,
            "--seconds" => options.seconds = value.parse()?,
            other => bail!(
                "{other} {value} is not valid; the options are --names, --type A|SRV, --changes, --repeats and --seconds"
            ),
        }
    }
    ensure!(
        options.names > 0 && options.repeats > 0 && options.seconds > 0,
        "all numbers must be above 0"
    );
    Ok(options)
}

fn host_name(number: u32) -> String {
    format!("h{number:05}")
}

fn host_address(number: u32) -> Ipv4Addr {
    Ipv4Addr::from((10 << 24) + number)
}

fn service_name(number: u32) -> String {
    format!("s{number:05}")
}

fn write_zone(folder: &Path, options: &Options) -> Result<()> {
    let names = options.names;
    let mut zone = "$ORIGIN hive.\n$TTL 5\n@ SOA dns1.ns hostmaster 1 3600 600 86400 5\n@ NS dns1.ns\ndns1.ns A 127.0.0.1\n".to_owned();
    let mut queries = String::new();
    for number in 0..names {
        let host = host_name(number);
        let service = service_name(number);
        let address = host_address(number);
        writeln!(
            zone,
            "{host}.node A {address}\n{service}.service A {address}\n{service}.service SRV 1 1 80 {host}.node"
        )?;
        // A stride that is coprime to the number of names visits them all, in another order.
        let shuffled = (u64::from(number) * 7_919 % u64::from(names)) as u32;
        match &options.record_type[..] {
            "A" => writeln!(queries, "{}.node.hive A", host_name(shuffled))?,
            record_type => writeln!(
                queries,
                "{}.service.hive {record_type}",
                service_name(shuffled)
            )?,
        }
    }
    std::fs::write(folder.join("zone"), zone)?;
    std::fs::write(folder.join("queries"), queries)?;
    Ok(())
}

fn start_knot(folder: &Path) -> Result<(Process, SocketAddr)> {
    let address = hivemind_benches::daemon_host::free_address();
    // Each start needs its own folder, because the previous server was killed without cleaning up.
    let run = folder.join(format!("knot-{}", address.port()));
    std::fs::create_dir_all(&run)?;
    let config = format!(
        "server:\n    rundir: \"{run}\"\n    listen: {ip}@{port}\n    udp-workers: 1\n    tcp-workers: 1\n    background-workers: 1\n\
         database:\n    storage: \"{run}\"\nlog:\n  - target: stderr\n    any: warning\n\
         zone:\n  - domain: hive\n    file: \"{zone}\"\n    storage: \"{run}\"\n    zonefile-sync: -1\n    journal-content: none\n",
        run = run.display(),
        zone = folder.join("zone").display(),
        ip = address.ip(),
        port = address.port(),
    );
    std::fs::write(folder.join("knot.conf"), config)?;
    let child = Command::new("taskset")
        .args(["-c", SERVER_CPU, "knotd", "-c"])
        .arg(folder.join("knot.conf"))
        .stdout(Stdio::null())
        .spawn()
        .context("knotd does not start; install the Debian package knot")?;
    Ok((Process::from(child), address))
}

fn start_ours(mode: &str, options: &Options) -> Result<(Process, SocketAddr)> {
    let mut child = Command::new("taskset")
        .args(["-c", SERVER_CPU])
        .arg(std::env::current_exe()?)
        .args([
            mode,
            &options.names.to_string(),
            &options.changes.to_string(),
        ])
        .stdout(Stdio::piped())
        .spawn()
        .context("taskset does not start; install the Debian package util-linux")?;
    let output = child.stdout.take().context("its output is piped")?;
    let running = Process::from(child);
    let mut line = String::new();
    BufReader::new(output).read_line(&mut line)?;
    Ok((
        running,
        line.trim()
            .parse()
            .context("our server did not print its address")?,
    ))
}

/// Sets what a host publishes. The addresses depend on the version.
fn publish(edit: &mut ZoneEdit, number: u32, seq: u64) -> Result<()> {
    let mut addresses = vec![IpAddr::V4(host_address(number))];
    if seq.is_multiple_of(2) {
        addresses.push(IpAddr::V4(Ipv4Addr::from((11 << 24) + number)));
    }
    let services = ServiceSection {
        services: vec![Service::new(&service_name(number), 80)],
    };
    let host = PublishedHost {
        name: NodeName::new(&host_name(number))?,
        joined: number.into(),
        seq: Seq(seq),
        sections: [
            (
                HostSection::kind(),
                HostSection { addresses }.encode().into(),
            ),
            (ServiceSection::kind(), services.encode().into()),
        ]
        .into(),
        readiness: Readiness::Ready,
    };
    edit.set_host(NodeId::new(1, u64::from(number) + 1), Some(host));
    Ok(())
}

/// Runs our server in this process.
fn serve(names: u32, changes: u32) -> Result<()> {
    let mut edit = Zone::new(ZoneSettings::new(&["hive."])?).edit();
    (0..names).try_for_each(|number| publish(&mut edit, number, 1))?;
    edit.set_complete(true);
    let runtime = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()?;
    runtime.block_on(async {
        let mut zone = edit.finish();
        let server = Server::bind(&[SocketAddr::from((Ipv4Addr::LOCALHOST, 0))], zone.clone())?;
        println!("{}", server.addresses()[0]);
        std::io::stdout().flush()?;
        let mut applier = server.applier();
        let mut ticks = tokio::time::interval(Duration::from_secs(1) / changes.max(1));
        for change in 0.. {
            if changes == 0 {
                return std::future::pending().await;
            }
            ticks.tick().await;
            let mut edit = zone.edit();
            publish(&mut edit, change % names, u64::from(change / names) + 2)?;
            zone = edit.finish();
            let Ok(()) = applier.apply(Arc::new(zone.clone())).await;
        }
        Ok(())
    })
}

/// Returns each query as its own response. It sends in batches, like the real servers.
fn echo() -> Result<()> {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
    let mut buffers = [[0; 512]; 32];
    sockopt::set_socket_recv_buffer_size(&socket, 2 << 20)?;
    println!("{}", socket.local_addr()?);
    loop {
        let mut batch = Vec::with_capacity(buffers.len());
        for buffer in &mut buffers {
            let flags = if batch.is_empty() {
                RecvFlags::empty()
            } else {
                RecvFlags::DONTWAIT
            };
            let Ok((length, _, Some(client))) = recvfrom(&socket, &mut buffer[..], flags) else {
                break;
            };
            buffer[2] |= 0x80;
            batch.push((
                client,
                [IoSlice::new(&buffer[..length])],
                SendAncillaryBuffer::default(),
            ));
        }
        let mut messages: Vec<_> = batch
            .iter_mut()
            .map(|(client, bytes, control)| MMsgHdr::new_with_addr(client, bytes, control))
            .collect();
        sendmmsg(&socket, &mut messages, SendFlags::empty())?;
    }
}

fn wait_until_answering(server: &mut Child, address: SocketAddr) -> Result<()> {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
    socket.set_read_timeout(Some(Duration::from_millis(50)))?;
    socket.connect(address)?;
    let query = b"\x12\x34\0\0\0\x01\0\0\0\0\0\0\x06h00000\x04node\x04hive\0\0\x01\0\x01";
    let start = Instant::now();
    while start.elapsed() < START_LIMIT {
        if let Some(status) = server.try_wait()? {
            bail!("the server at {address} ended: {status}");
        }
        let mut response = [0; 512];
        // The query is refused before the server listens, and unanswered while the zone loads.
        let answered = socket.send(query).and_then(|_| socket.recv(&mut response));
        if answered.is_ok_and(|length| length >= query.len() && response[3] & 0xf == 0) {
            return Ok(());
        }
        std::thread::sleep(Duration::from_millis(10));
    }
    bail!("the server at {address} does not answer after {START_LIMIT:?}")
}

/// The result of one load run.
struct LoadResult {
    per_second: f64,
    /// CPU time of the server per query, in microseconds. Other processes affect it less than the
    /// rate.
    cpu_us: f64,
}

/// Runs dnsperf against the server with process id `pid`.
fn load(folder: &Path, pid: u32, address: SocketAddr, seconds: u32) -> Result<LoadResult> {
    let before = cpu_ns(pid)?;
    let output = Command::new("taskset")
        .args([
            "-c",
            LOAD_CPU,
            "dnsperf",
            "-s",
            &address.ip().to_string(),
            "-p",
            &address.port().to_string(),
            "-d",
        ])
        .arg(folder.join("queries"))
        .args([
            "-c",
            "8",
            "-q",
            "200",
            "-T",
            "1",
            "-l",
            &seconds.to_string(),
        ])
        .output()
        .context("dnsperf does not start; install the Debian package dnsperf")?;
    let used = cpu_ns(pid)? - before;
    let text = String::from_utf8_lossy(&output.stdout);
    let value = |name: &str| {
        let found = text
            .lines()
            .find_map(|line| line.trim().strip_prefix(name))
            .map(str::trim);
        found.with_context(|| format!("{name:?} is missing in the output of dnsperf: {text}"))
    };
    let codes = value("Response codes:")?;
    ensure!(
        codes.contains("(100.00%)") && codes.starts_with("NOERROR"),
        "some queries failed: {codes}"
    );
    let completed: f64 = value("Queries completed:")?
        .split_whitespace()
        .next()
        .context("a number")?
        .parse()?;
    Ok(LoadResult {
        per_second: value("Queries per second:")?.parse()?,
        cpu_us: used as f64 / 1000.0 / completed,
    })
}

/// Returns the CPU time of all threads of a process, in nanoseconds.
fn cpu_ns(pid: u32) -> Result<u64> {
    let mut sum = 0;
    for task in std::fs::read_dir(format!("/proc/{pid}/task"))? {
        let text = std::fs::read_to_string(task?.path().join("schedstat"))?;
        sum += text
            .split_whitespace()
            .next()
            .context("schedstat begins with nanoseconds")?
            .parse::<u64>()?;
    }
    Ok(sum)
}

fn median(runs: &[LoadResult], of: impl Fn(&LoadResult) -> f64) -> f64 {
    let mut values: Vec<f64> = runs.iter().map(of).collect();
    values.sort_by(f64::total_cmp);
    values[values.len() / 2]
}

fn report(options: &Options, runs: &[Vec<LoadResult>; 3]) -> Result<()> {
    let rates = runs
        .each_ref()
        .map(|runs| median(runs, |run| run.per_second));
    let costs = runs.each_ref().map(|runs| median(runs, |run| run.cpu_us));
    println!(
        "{:<10} {:>20} {:>24}",
        "server", "median queries/s", "median CPU us a query"
    );
    for (at, name) in ["knot", "hivemind", "echo"].into_iter().enumerate() {
        println!("{name:<10} {:>20.0} {:>24.2}", rates[at], costs[at]);
    }
    let ratio = rates[1] / rates[0];
    println!(
        "hivemind reaches {ratio:.2} of knot's rate ({} {} names, {} changes/s, {} repeats)",
        options.names, options.record_type, options.changes, options.repeats
    );
    let line = serde_json::json!({
        "bench": "dns_against_knot", "names": options.names, "type": options.record_type, "changes": options.changes, "repeats": options.repeats,
        "knot_per_s": rates[0].round(), "hivemind_per_s": rates[1].round(), "ratio": ratio, "echo_per_s": rates[2].round(),
        "knot_cpu_us": costs[0], "hivemind_cpu_us": costs[1],
    });
    println!("{line}");
    Ok(())
}
