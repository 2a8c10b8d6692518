//! Measures how a real nginx follows the cluster: with real daemons, and clients that repeat a GET
//! once if a reused connection was closed.
//!
//! `nginx [--changes N] [--kills N]` (defaults: 100, 30). Prints:
//!
//! - how many requests were lost while instances came, went, got other weights, were drained, and
//!   broken routes were published
//! - the time from the change of a host file to the first response of the new instance
//! - the time from the kill of a host to the last response of its service
//!
//! Build the programs first: `cargo build --release -p hivemind-node`

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpStream};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use hivemind_benches::daemon_host::{Host, Programs};
use hivemind_benches::measurement_output::print_times;
use hivemind_lite::example_proxy::serve;
use hivemind_nginx::PrivateNginx;
use serde_json::json;
use tokio::net::TcpListener;

/// The number of hosts with an instance of the service.
const HOSTS: usize = 4;
/// Time limit for every wait.
const TIMEOUT: Duration = Duration::from_secs(60);
/// After this number of responses from other instances in a row, an instance counts as removed.
const RESPONSES_OF_OTHERS: usize = 120;

/// A host with its daemon and the port of its service.
struct Member {
    name: String,
    host: Host,
    port: u16,
}

impl Member {
    /// Publishes the route, and the service with a `weight` unless that is 0.
    fn publish(&self, weight: usize, further: &str) -> Result<()> {
        let service = match weight {
            0 => String::new(),
            weight => format!(
                "[[service]]\nname = \"web\"\nport = {}\nweight = {weight}\n",
                self.port
            ),
        };
        let route = "[[http]]\nnames = [\"a.org\"]\nservice = \"web\"\n";
        self.host.write_host_file(&format!(
            "addresses = [\"127.0.0.1\"]\n{service}{route}{further}"
        ))
    }
}

#[tokio::main]
async fn main() -> Result<()> {
    let mut changes = 100;
    let mut kills = 30;
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    for pair in arguments.chunks(2) {
        match pair {
            [name, value] if name == "--changes" => changes = value.parse()?,
            [name, value] if name == "--kills" => kills = value.parse()?,
            _ => bail!("unknown option {pair:?}; valid options are --changes N and --kills N"),
        }
    }
    let folder = tempfile::tempdir()?;
    let address = hivemind_benches::daemon_host::free_address();
    let nginx = PrivateNginx::start(Path::new("/usr/sbin/nginx"), folder.path(), address).await?;
    let members = start_members(&nginx).await?;
    tokio::task::spawn_blocking(move || measure(members, address, changes, kills)).await??;
    drop(nginx);
    Ok(())
}

/// Starts a voter with the role `nginx`, and the hosts.
async fn start_members(nginx: &PrivateNginx) -> Result<(Host, Vec<Member>)> {
    let programs = Programs::find()?;
    let settings = nginx.role_settings();
    let mut arguments = vec!["--roles", "observer,host,nginx"];
    arguments.extend(settings.iter().flat_map(|setting| ["--set", setting]));
    let mut voter = Host::first_with(&programs, "eu1", &arguments)?;
    voter.start();
    voter.wait_until_ready();
    let mut members = Vec::new();
    for number in 1..=HOSTS {
        let name = format!("web{number}");
        let token = voter.run_cli(&["token", "create"])?;
        let mut host = Host::join(&programs, &name, &token, false)?;
        let listener = TcpListener::bind("127.0.0.1:0").await?;
        let port = listener.local_addr()?.port();
        tokio::spawn(serve(listener, format!("{name}\n")));
        host.start();
        host.wait_until_ready();
        let member = Member { name, host, port };
        member.publish(1, "")?;
        members.push(member);
    }
    Ok((voter, members))
}

fn measure(
    (voter, mut members): (Host, Vec<Member>),
    address: SocketAddr,
    changes: usize,
    kills: usize,
) -> Result<()> {
    for member in &members {
        wait_for(address, &member.name)?;
    }
    if changes > 0 {
        let load = Load::start(address);
        let mut times = change_instances(&voter, &members, address, changes)?;
        let (requests, lost) = load.stop();
        println!("{changes} changes: {requests} requests, {lost} lost");
        println!(
            "{}",
            json!({ "what": "changes under load", "changes": changes, "requests": requests, "lost": lost })
        );
        print_times("publish to first response", &mut times);
    }
    let mut times = Vec::new();
    for number in 0..kills {
        let member = &mut members[number % HOSTS];
        let start = Instant::now();
        member.host.kill()?;
        times.push(last_response(address, &member.name)?.saturating_duration_since(start));
        member.host.start();
        member.host.wait_until_ready();
        wait_for(address, &member.name)?;
    }
    if !times.is_empty() {
        print_times("kill to last response", &mut times);
    }
    Ok(())
}

/// Changes one host after the other. Returns the times until new instances responded.
fn change_instances(
    voter: &Host,
    members: &[Member],
    address: SocketAddr,
    changes: usize,
) -> Result<Vec<Duration>> {
    let mut times = Vec::new();
    for number in 0..changes / 2 {
        let member = &members[number % HOSTS];
        match number % 5 {
            // A route that the proxy has to leave out: its certificate does not exist, or another
            // host has the name.
            3 => {
                let certificate = if number.is_multiple_of(2) {
                    "certificate = \"missing\"\n"
                } else {
                    ""
                };
                member.publish(
                    0,
                    &format!("[[http]]\nnames = [\"a.org\"]\npath = \"/x\"\nservice = \"y\"\n{certificate}"),
                )?;
            }
            4 => drop(voter.run_cli(&["drain", &member.name])?),
            _ => member.publish(0, "")?,
        }
        last_response(address, &member.name)?;
        let start = Instant::now();
        if number % 5 == 4 {
            voter.run_cli(&["resume", &member.name])?;
        } else {
            member.publish(1 + number % 3, "")?;
        }
        wait_for(address, &member.name)?;
        times.push(start.elapsed());
    }
    Ok(times)
}

/// Waits for a response from an instance.
fn wait_for(address: SocketAddr, name: &str) -> Result<()> {
    let start = Instant::now();
    while get(address).as_deref() != Some(name) {
        ensure!(start.elapsed() < TIMEOUT, "{name} gets no requests");
    }
    Ok(())
}

/// Waits until an instance gets no requests any more. Returns the time of its last response.
fn last_response(address: SocketAddr, name: &str) -> Result<Instant> {
    let start = Instant::now();
    let mut last = Instant::now();
    let mut others = 0;
    while others < RESPONSES_OF_OTHERS {
        ensure!(start.elapsed() < TIMEOUT, "{name} still gets requests");
        match get(address) {
            Some(responding) if responding == name => (last, others) = (Instant::now(), 0),
            _ => others += 1,
        }
    }
    Ok(last)
}

/// Sends a request on a new connection. Returns the name of the instance.
fn get(address: SocketAddr) -> Option<String> {
    let (status, body) = request(&mut BufReader::new(TcpStream::connect(address).ok()?))?;
    (status == 200).then(|| body.trim().to_owned())
}

/// Sends a GET, and returns the status and the body. `None` if the connection was closed.
fn request(connection: &mut BufReader<TcpStream>) -> Option<(u16, String)> {
    write!(
        connection.get_mut(),
        "GET / HTTP/1.1\r\nHost: a.org\r\n\r\n"
    )
    .ok()?;
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        connection
            .read_line(&mut head)
            .ok()
            .filter(|length| *length > 0)?;
    }
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("Content-Length: ")?.parse().ok())?;
    let mut body = vec![0; length];
    connection.read_exact(&mut body).ok()?;
    Some((
        head.split(' ').nth(1)?.parse().ok()?,
        String::from_utf8(body).ok()?,
    ))
}

/// Clients that reuse their connections.
struct Load {
    has_ended: Arc<AtomicBool>,
    clients: Vec<std::thread::JoinHandle<u64>>,
    lost: Arc<AtomicU64>,
}

impl Load {
    fn start(address: SocketAddr) -> Self {
        let has_ended = Arc::new(AtomicBool::new(false));
        let lost = Arc::new(AtomicU64::new(0));
        let client = || {
            let has_ended = Arc::clone(&has_ended);
            let lost = Arc::clone(&lost);
            std::thread::spawn(move || {
                let mut requests = 0;
                let mut connection = None;
                while !has_ended.load(Ordering::Relaxed) {
                    requests += 1;
                    if repeat_once(address, &mut connection).is_none_or(|status| status != 200) {
                        lost.fetch_add(1, Ordering::Relaxed);
                    }
                    // A few hundred requests per second leave time for the daemons.
                    std::thread::sleep(Duration::from_millis(5));
                }
                requests
            })
        };
        let clients = (0..4).map(|_| client()).collect();
        Load {
            has_ended,
            clients,
            lost,
        }
    }

    /// Returns the numbers of all requests, and of those without a successful response.
    fn stop(self) -> (u64, u64) {
        self.has_ended.store(true, Ordering::Relaxed);
        let requests = self
            .clients
            .into_iter()
            .filter_map(|client| client.join().ok())
            .sum();
        (requests, self.lost.load(Ordering::Relaxed))
    }
}

/// Sends a GET on the open connection. If that was closed, repeats it on a new one.
fn repeat_once(address: SocketAddr, connection: &mut Option<BufReader<TcpStream>>) -> Option<u16> {
    if let Some(mut reused) = connection.take()
        && let Some((status, _)) = request(&mut reused)
    {
        *connection = Some(reused);
        return Some(status);
    }
    let mut new = BufReader::new(
        TcpStream::connect(address)
            .context("nginx does not accept connections")
            .ok()?,
    );
    let (status, _) = request(&mut new)?;
    *connection = Some(new);
    Some(status)
}
