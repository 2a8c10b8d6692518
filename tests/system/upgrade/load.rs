//! Clients that write, read and query DNS all the time. Like the clients of a load balancer, they
//! avoid the host that restarts.

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError, RwLock};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use serde_json::json;

use super::{REGION, wait_until};

const REGIONS: [&str; 2] = ["global", REGION];
/// The time between two requests of one client.
const INTERVAL: Duration = Duration::from_millis(20);
const HTTP_TIMEOUT: Duration = Duration::from_secs(30);
const DNS_TIMEOUT: Duration = Duration::from_secs(2);
/// Each client must succeed this often before the next step.
const PROGRESS: usize = 24;
/// A query for the address of `web1.node.hive`.
const DNS_QUERY: &[u8] = b"\x12\x34\0\0\0\x01\0\0\0\0\0\0\x04web1\x04node\x04hive\0\0\x01\0\x01";

/// A host as the clients see it.
pub(crate) struct Server {
    socket: PathBuf,
    dns: Option<SocketAddr>,
    /// Each request holds a read lock, and a restart the write lock.
    in_service: RwLock<()>,
}

impl Server {
    pub(crate) fn new(socket: PathBuf, dns: Option<SocketAddr>) -> Self {
        Server {
            socket,
            dns,
            in_service: RwLock::new(()),
        }
    }

    /// Whether it writes to all regions, and answers DNS queries if it has that role.
    pub(crate) fn serves(&self) -> bool {
        REGIONS
            .iter()
            .all(|region| self.put(region, "probe").is_ok())
            && self.dns.is_none_or(|dns| resolve(dns).is_ok())
    }

    /// Sets a key. Its value is its name.
    fn put(&self, region: &str, key: &str) -> Result<()> {
        let (status, body) = self.request("PUT", region, key, key)?;
        ensure!(status == 200 || status == 201, "{status} {body}");
        Ok(())
    }

    /// Whether a linearizable read finds a key with its value.
    fn has(&self, region: &str, key: &str) -> Result<bool> {
        match self.request("GET", region, key, "")? {
            (200, value) => Ok(value == key),
            (404, _) => Ok(false),
            (status, body) => bail!("{status} {body}"),
        }
    }

    fn request(&self, method: &str, region: &str, key: &str, body: &str) -> Result<(u16, String)> {
        let mut stream = UnixStream::connect(&self.socket)?;
        stream.set_read_timeout(Some(HTTP_TIMEOUT))?;
        let headers = format!(
            "host: localhost\r\nconnection: close\r\ncontent-length: {}",
            body.len()
        );
        stream.write_all(
            format!(
                "{method} /api/v1/kv/{key}?region={region} HTTP/1.1\r\n{headers}\r\n\r\n{body}"
            )
            .as_bytes(),
        )?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer)?;
        let (head, body) = answer
            .split_once("\r\n\r\n")
            .context("the answer is not HTTP")?;
        Ok((
            head.split(' ')
                .nth(1)
                .context("no status in the answer")?
                .parse()?,
            body.to_owned(),
        ))
    }
}

fn resolve(server: SocketAddr) -> Result<()> {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
    socket.set_read_timeout(Some(DNS_TIMEOUT))?;
    socket.connect(server)?;
    socket.send(DNS_QUERY)?;
    let mut response = [0; 512];
    socket.recv(&mut response)?;
    let code = response[3] & 0xf;
    let answers = response[7];
    ensure!(
        code == 0 && answers > 0,
        "response code {code} with {answers} answers"
    );
    Ok(())
}

/// What a client does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Client {
    Write(&'static str),
    /// Reads the last acknowledged key of a region.
    Read(&'static str),
    Dns,
}

const CLIENTS: [Client; 5] = [
    Client::Write(REGIONS[0]),
    Client::Write(REGION),
    Client::Read(REGIONS[0]),
    Client::Read(REGION),
    Client::Dns,
];

impl Client {
    fn name(self) -> String {
        match self {
            Client::Write(region) => format!("writes to {region}"),
            Client::Read(region) => format!("reads of {region}"),
            Client::Dns => "DNS queries".to_owned(),
        }
    }
}

/// The requests of one client in one step.
#[derive(Default)]
struct Tally {
    succeeded: usize,
    failed: usize,
    first_error: Option<String>,
    last_success: Option<Instant>,
    /// The longest time between two successes.
    longest_pause: Duration,
}

#[derive(Default)]
struct Results {
    tallies: BTreeMap<Client, Tally>,
    /// The acknowledged keys of each region, oldest first.
    acknowledged: BTreeMap<&'static str, Vec<String>>,
    /// The acknowledged keys that a linearizable read did not find.
    missed: Vec<String>,
}

/// The clients, and what they have seen.
pub(crate) struct Load {
    servers: Vec<Server>,
    results: Mutex<Results>,
    is_over: AtomicBool,
}

impl Load {
    pub(crate) fn new(servers: Vec<Server>) -> Self {
        Load {
            servers,
            results: Mutex::default(),
            is_over: AtomicBool::new(false),
        }
    }

    fn results(&self) -> MutexGuard<'_, Results> {
        self.results.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Runs the clients until `work` returns.
    pub(crate) fn during(&self, work: impl FnOnce() -> Result<()>) -> Result<()> {
        std::thread::scope(|scope| {
            for client in CLIENTS {
                scope.spawn(move || self.run(client));
            }
            let result = work();
            self.is_over.store(true, Ordering::Relaxed);
            result
        })
    }

    /// Sends requests to one host after another.
    fn run(&self, client: Client) {
        let servers = self
            .servers
            .iter()
            .filter(|server| client != Client::Dns || server.dns.is_some());
        for (number, server) in servers
            .cycle()
            .enumerate()
            .take_while(|_| !self.is_over.load(Ordering::Relaxed))
        {
            if let Some(result) = server
                .in_service
                .try_read()
                .ok()
                .and_then(|_in_service| self.send(client, server, number))
            {
                self.count(client, result);
            }
            std::thread::sleep(INTERVAL);
        }
    }

    /// Sends one request. `None` if there is nothing to read yet.
    fn send(&self, client: Client, server: &Server, number: usize) -> Option<Result<()>> {
        Some(match client {
            Client::Write(region) => {
                let key = format!("load/{number}");
                server.put(region, &key).map(|()| {
                    self.results()
                        .acknowledged
                        .entry(region)
                        .or_default()
                        .push(key)
                })
            }
            Client::Read(region) => {
                let key = self.results().acknowledged.get(region)?.last()?.clone();
                server.has(region, &key).map(|is_there| {
                    self.results()
                        .missed
                        .extend((!is_there).then(|| format!("{key} in {region}")))
                })
            }
            Client::Dns => resolve(server.dns?),
        })
    }

    fn count(&self, client: Client, result: Result<()>) {
        let now = Instant::now();
        let mut results = self.results();
        let tally = results.tallies.entry(client).or_default();
        match result {
            Ok(()) => {
                tally.succeeded += 1;
                tally.longest_pause = tally
                    .longest_pause
                    .max(now - tally.last_success.replace(now).unwrap_or(now));
            }
            Err(error) => {
                tally.failed += 1;
                tally.first_error.get_or_insert_with(|| error.to_string());
            }
        }
    }

    /// Takes a host out of service during `restart`, and until it serves again.
    pub(crate) fn without(&self, index: usize, restart: impl FnOnce() -> Result<()>) -> Result<()> {
        let server = &self.servers[index];
        let _out_of_service = server.in_service.write();
        restart()?;
        wait_until("the restarted host serves", || Ok(server.serves()))
    }

    /// Waits until each client has succeeded several times more.
    pub(crate) fn wait_for_progress(&self) -> Result<()> {
        let succeeded = || {
            CLIENTS.map(|client| {
                self.results()
                    .tallies
                    .get(&client)
                    .map_or(0, |tally| tally.succeeded)
            })
        };
        let before = succeeded();
        wait_until("all clients succeed", || {
            Ok(succeeded()
                .iter()
                .zip(before)
                .all(|(now, before)| *now >= before + PROGRESS))
        })
    }

    /// Runs a step, and prints the requests since the last one: a line of text and a line of JSON
    /// for each client.
    pub(crate) fn measure(&self, step: &str, work: impl FnOnce() -> Result<()>) -> Result<()> {
        let result = work().with_context(|| format!("in the step `{step}`"));
        for (client, tally) in &mut self.results().tallies {
            let next = Tally {
                last_success: tally.last_success,
                ..Tally::default()
            };
            let Tally {
                succeeded,
                failed,
                first_error,
                longest_pause,
                ..
            } = std::mem::replace(tally, next);
            let name = client.name();
            let pause = longest_pause.as_millis();
            let reason = first_error
                .map(|error| format!("; first error: {error}"))
                .unwrap_or_default();
            println!(
                "{step:<26} {name:<18} {succeeded} succeeded, {failed} failed, longest pause {pause} ms{reason}"
            );
            println!(
                "{}",
                json!({ "step": step, "what": name, "succeeded": succeeded, "failed": failed, "longest_pause_ms": pause })
            );
        }
        result
    }

    /// Checks that no read missed a write, and reads all acknowledged keys again. Returns their
    /// number.
    pub(crate) fn verify_writes(&self) -> Result<usize> {
        let results = self.results();
        ensure!(
            results.missed.is_empty(),
            "linearizable reads missed acknowledged writes: {:?}",
            results.missed
        );
        let keys = results
            .acknowledged
            .iter()
            .flat_map(|(region, keys)| keys.iter().map(move |key| (*region, key)));
        for ((region, key), server) in keys.clone().zip(self.servers.iter().cycle()) {
            let mut is_there = false;
            wait_until("a key is read", || {
                server
                    .has(region, key)
                    .map(|found| is_there = found)
                    .map(|()| true)
            })?;
            ensure!(
                is_there,
                "the acknowledged key {key} of the region {region} is lost"
            );
        }
        Ok(keys.count())
    }
}
