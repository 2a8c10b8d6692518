//! Measures how long DNS answers contain an instance that cannot serve requests, with 20 real
//! daemons.
//!
//! `cargo build --profile dist -p hivemind-node -p hivemind-benches && target/dist/services [ROW…] [--samples N]`
//!
//! | row | measures the time |
//! |---|---|
//! | `health` | from the answer of a service that makes its health check fail to the changed DNS answer. All hosts change at the same time, each at most once a second |
//! | `kill` | from the kill of a host's daemon to the changed DNS answer |
//!
//! Without rows, it runs both. Each result is one line of text and one line of JSON.

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use domain::base::Message;
use domain::rdata::A;
use hivemind_benches::daemon_host::{Host, Programs};
use hivemind_benches::measurement_output::print_times;

const USAGE: &str = "usage: services [health|kill]… [--samples N]";
/// Number of hosts with the service. The checks of the last one never fail, so that the answer is
/// never the fallback to all instances.
const HOSTS: u8 = 20;
/// Interval between two DNS queries, which is the precision of the results.
const QUERY_INTERVAL: Duration = Duration::from_millis(2);
/// Each host changes at most once in this time.
const CHANGE_INTERVAL: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(60);

fn main() -> Result<()> {
    let mut rows = Vec::new();
    let mut samples = 30;
    let mut arguments = std::env::args().skip(1);
    while let Some(argument) = arguments.next() {
        match argument.as_str() {
            "--samples" => samples = arguments.next().context(USAGE)?.parse().context(USAGE)?,
            row @ ("health" | "kill") => rows.push(row.to_owned()),
            other => bail!("unknown argument {other}\n{USAGE}"),
        }
    }
    ensure!(samples > 0, "--samples must be at least 1");
    let is_selected = |row: &str| rows.is_empty() || rows.iter().any(|wanted| wanted == row);
    let application = Application::start()?;
    let mut cluster = Cluster::start(&application)?;
    if is_selected("health") {
        health(&cluster, &application, samples)?;
    }
    if is_selected("kill") {
        kill(&mut cluster, samples)?;
    }
    Ok(())
}

/// The hosts, and what the DNS server of the first one answers.
struct Cluster {
    hosts: Vec<Host>,
    answers: Arc<Answers>,
}

impl Cluster {
    fn start(application: &Application) -> Result<Self> {
        let programs = Programs::find()?;
        let dns = hivemind_benches::daemon_host::free_address();
        let listen = format!("dns_processor.listen={dns}");
        let mut first = Host::first_with(
            &programs,
            "h0",
            &["--roles", "host,dns_processor", "--set", &listen],
        )?;
        first.start();
        first.wait_until_ready();
        let token = first.run_cli(&["token", "create", "--uses", &HOSTS.to_string()])?;
        let mut hosts = vec![first];
        for number in 1..=HOSTS {
            let mut host = Host::join(&programs, &format!("h{number}"), &token, false)?;
            let check = format!(
                "check = \"http://{}/{number}\"\ncheck_interval = 1\ncheck_failures = 1\n",
                application.address
            );
            host.write_host_file(&format!(
                "addresses = [\"{}\"]\n\n[[service]]\nname = \"web\"\nport = 80\n{check}",
                address(number)
            ))?;
            host.start();
            host.wait_until_ready();
            hosts.push(host);
        }
        let answers = Answers::watch(dns)?;
        for number in 1..=HOSTS {
            answers.wait(number, true)?;
        }
        Ok(Cluster { hosts, answers })
    }
}

fn address(number: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 0, 0, number)
}

fn health(cluster: &Cluster, application: &Application, samples: usize) -> Result<()> {
    let times = Mutex::new(Vec::new());
    std::thread::scope(|scope| {
        let changes = |number: u8| -> Result<()> {
            for _ in 0..samples.div_ceil(usize::from(HOSTS) - 1) {
                let failed_at = application.set(number, false)?;
                let gone_at = cluster.answers.wait(number, false)?;
                lock(&times).push(gone_at.saturating_duration_since(failed_at));
                std::thread::sleep(CHANGE_INTERVAL);
                application.set(number, true)?;
                cluster.answers.wait(number, true)?;
                std::thread::sleep(CHANGE_INTERVAL);
            }
            Ok(())
        };
        let threads: Vec<_> = (1..HOSTS)
            .map(|number| scope.spawn(move || changes(number)))
            .collect();
        threads.into_iter().try_for_each(|thread| {
            thread
                .join()
                .map_err(|_| anyhow::anyhow!("a thread panicked"))?
        })
    })?;
    print_times("failing check to DNS", &mut lock(&times));
    Ok(())
}

fn kill(cluster: &mut Cluster, samples: usize) -> Result<()> {
    let mut times = Vec::new();
    for sample in 0..samples {
        let number = 1 + sample % usize::from(HOSTS);
        let host = &mut cluster.hosts[number];
        host.kill()?;
        let killed_at = Instant::now();
        let number = u8::try_from(number)?;
        times.push(
            cluster
                .answers
                .wait(number, false)?
                .saturating_duration_since(killed_at),
        );
        host.start();
        host.wait_until_ready();
        cluster.answers.wait(number, true)?;
    }
    print_times("killed host to DNS", &mut times);
    Ok(())
}

/// The service that the health checks ask. Its path is the number of the host.
struct Application {
    address: SocketAddr,
    state: Arc<ApplicationState>,
}

#[derive(Default)]
struct ApplicationState {
    /// Whether each host passes, and when it first answered so.
    hosts: Mutex<BTreeMap<u8, (bool, Option<Instant>)>>,
    answered: Condvar,
}

impl Application {
    fn start() -> Result<Self> {
        let listener = TcpListener::bind("127.0.0.1:0")?;
        let application = Application {
            address: listener.local_addr()?,
            state: Arc::default(),
        };
        let state = Arc::clone(&application.state);
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                // A daemon that is killed may close its connection early.
                let _ = answer(&state, stream);
            }
        });
        Ok(application)
    }

    /// Lets the check of a host pass or fail. Returns when it was first answered so.
    fn set(&self, number: u8, passes: bool) -> Result<Instant> {
        let mut hosts = lock(&self.state.hosts);
        hosts.insert(number, (passes, None));
        let is_missing =
            |hosts: &mut BTreeMap<u8, (bool, Option<Instant>)>| hosts[&number].1.is_none();
        let waited = self
            .state
            .answered
            .wait_timeout_while(hosts, TIMEOUT, is_missing)
            .unwrap_or_else(PoisonError::into_inner);
        waited.0[&number]
            .1
            .with_context(|| format!("host {number} did not run its check"))
    }
}

fn answer(state: &ApplicationState, mut stream: TcpStream) -> Result<()> {
    stream.set_read_timeout(Some(TIMEOUT))?;
    let mut request = [0; 1024];
    let length = stream.read(&mut request)?;
    let path = std::str::from_utf8(&request[..length])?
        .split(' ')
        .nth(1)
        .context("no path")?;
    let number: u8 = path.trim_start_matches('/').parse()?;
    let mut hosts = lock(&state.hosts);
    let (passes, first) = hosts.entry(number).or_insert((true, None));
    let status = if *passes {
        "200 OK"
    } else {
        "503 Service Unavailable"
    };
    first.get_or_insert_with(Instant::now);
    drop(hosts);
    state.answered.notify_all();
    Ok(stream.write_all(
        format!("HTTP/1.1 {status}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n").as_bytes(),
    )?)
}

/// The addresses in the DNS answers for the service, and since when each is present or missing.
#[derive(Default)]
struct Answers {
    hosts: Mutex<BTreeMap<Ipv4Addr, (bool, Instant)>>,
    changed: Condvar,
}

impl Answers {
    fn watch(dns: SocketAddr) -> Result<Arc<Self>> {
        let socket = UdpSocket::bind("127.0.0.1:0")?;
        socket.connect(dns)?;
        socket.set_read_timeout(Some(Duration::from_millis(50)))?;
        let answers = Arc::new(Answers::default());
        let in_thread = Arc::clone(&answers);
        std::thread::spawn(move || {
            loop {
                // A lost packet only costs precision.
                if let Ok(present) = query(&socket) {
                    in_thread.update(&present);
                }
                std::thread::sleep(QUERY_INTERVAL);
            }
        });
        Ok(answers)
    }

    fn update(&self, present: &[Ipv4Addr]) {
        let now = Instant::now();
        let mut hosts = lock(&self.hosts);
        for address in (1..=HOSTS).map(address) {
            let is_present = present.contains(&address);
            let entry = hosts.entry(address).or_insert((is_present, now));
            if entry.0 != is_present {
                *entry = (is_present, now);
            }
        }
        self.changed.notify_all();
    }

    /// Waits until the address of a host is present or missing. Returns since when.
    fn wait(&self, number: u8, is_present: bool) -> Result<Instant> {
        let address = address(number);
        let is_other = |hosts: &mut BTreeMap<Ipv4Addr, (bool, Instant)>| {
            hosts
                .get(&address)
                .is_none_or(|(now, _)| *now != is_present)
        };
        let waited = self
            .changed
            .wait_timeout_while(lock(&self.hosts), TIMEOUT, is_other)
            .unwrap_or_else(PoisonError::into_inner);
        ensure!(
            !waited.1.timed_out(),
            "the DNS answers did not change for {}",
            IpAddr::V4(address)
        );
        Ok(waited.0[&address].1)
    }
}

/// Returns the IPv4 addresses of the service.
fn query(socket: &UdpSocket) -> Result<Vec<Ipv4Addr>> {
    socket.send(b"\x12\x34\x01\0\0\x01\0\0\0\0\0\0\x03web\x07service\x04hive\0\0\x01\0\x01")?;
    let mut response = [0; 1232];
    let length = socket.recv(&mut response)?;
    let message = Message::from_octets(&response[..length])
        .map_err(|_| anyhow::anyhow!("the answer is too short"))?;
    message
        .answer()?
        .limit_to::<A>()
        .map(|record| Ok(record?.data().addr()))
        .collect()
}

fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
