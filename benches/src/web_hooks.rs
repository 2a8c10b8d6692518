//! Delivers web-hooks while the leader of the region changes and nodes fail, and checks that none
//! is lost.
//!
//! The receivers are programs of their own, which verify each request with the reference library of
//! Standard Webhooks.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, UdpSocket};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use hivemind_node::NodeHandle;
use hivemind_node::client::{NewRecord, RegionClient, StreamName, Subject};
use hivemind_node::http::{Anonymous, HttpLimits, HttpListener, HttpServer, HttpSettings};
use hivemind_node::testing::{TestCluster, TestClusterOptions};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::TcpStream;
use tokio::process::{Child, Command};
use tokio::task::JoinSet;
use tokio::time::sleep;

/// The receiver. Its first argument is the secret, the second one its address.
const RECEIVER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/src/web_hook_receiver.py");
const SECRET: &str = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";
const NODES: u16 = 5;
/// A node fails for this long. The others notice it, and deliver in its place.
const OUTAGE: Duration = Duration::from_secs(4);

/// What to measure.
#[derive(Clone, Copy, Debug)]
pub struct Load {
    /// The number of applications. Each has its own hooks, and changes one after the other.
    pub applications: usize,
    /// The hooks of each application.
    pub hooks: usize,
    /// The changes of each application.
    pub changes: usize,
    /// How often the leader of the region fails meanwhile.
    pub failures: usize,
}

/// Checks what one hook received: every expected revision at least once, and each for the first
/// time after all earlier ones.
///
/// # Errors
/// The first violation.
pub fn check(expected: &[u64], received: &[u64]) -> Result<(), String> {
    let mut missing = expected.iter().copied().peekable();
    for &revision in received {
        match missing.peek() {
            Some(&next) if revision == next => drop(missing.next()),
            // A repetition, or a change whose result the client does not know.
            Some(&next) if revision < next || !expected.contains(&revision) => {}
            None => {}
            Some(next) => return Err(format!("revision {revision} was delivered before {next}")),
        }
    }
    missing.next().map_or(Ok(()), |lost| {
        Err(format!("revision {lost} was never delivered"))
    })
}

/// The revisions that the receivers accepted, by the name of the hook.
type Accepted = Arc<Mutex<BTreeMap<String, Vec<u64>>>>;

/// A receiver of web-hooks.
struct Receiver {
    at: SocketAddr,
    _process: Child,
}

fn lock(accepted: &Accepted) -> MutexGuard<'_, BTreeMap<String, Vec<u64>>> {
    accepted.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The Python with the reference library, which `./test full` installs.
fn python() -> Result<PathBuf> {
    let python =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../target/standardwebhooks-1.4.2/bin/python");
    ensure!(
        python.exists(),
        "{} is missing; ./test full installs it",
        python.display()
    );
    Ok(python)
}

impl Receiver {
    async fn start(address: IpAddr, accepted: Accepted) -> Result<Self> {
        let mut command = Command::new(python()?);
        command
            .args([RECEIVER, SECRET, &address.to_string()])
            .stdout(Stdio::piped())
            .kill_on_drop(true);
        let mut process = command.spawn()?;
        let mut lines = BufReader::new(process.stdout.take().context("no output")?).lines();
        let port = lines
            .next_line()
            .await?
            .context("the receiver does not start")?
            .parse()?;
        tokio::spawn(async move {
            while let Ok(Some(line)) = lines.next_line().await {
                let mut words = line.split(' ');
                match (
                    words.next(),
                    words.next().and_then(|revision| revision.parse().ok()),
                ) {
                    (Some(name), Some(revision)) => lock(&accepted)
                        .entry(name.to_owned())
                        .or_default()
                        .push(revision),
                    _ => panic!("the receiver reports: {line}"),
                }
            }
        });
        Ok(Receiver {
            at: SocketAddr::new(address, port),
            _process: process,
        })
    }
}

/// An address of this machine that all nodes may use. Only without a network, it is loopback: then
/// no other node can take over.
fn own_address() -> IpAddr {
    let address = UdpSocket::bind("0.0.0.0:0").and_then(|socket| {
        socket.connect("192.0.2.254:9")?;
        socket.local_addr()
    });
    address.map_or(Ipv4Addr::LOCALHOST.into(), |address| address.ip())
}

fn serve(node: &NodeHandle) -> Result<HttpServer> {
    let limits = HttpLimits {
        requests_per_second: u32::MAX,
        request_burst: u32::MAX,
        ..HttpLimits::default()
    };
    let listen = (Ipv4Addr::LOCALHOST, 0).into();
    Ok(HttpListener::bind(HttpSettings {
        listen,
        anonymous: Anonymous::Write,
        limits,
        ..HttpSettings::default()
    })?
    .serve(node.clone()))
}

async fn register(
    node: SocketAddr,
    application: &str,
    name: &str,
    receiver: SocketAddr,
) -> Result<()> {
    let body =
        format!(r#"{{"name":"{name}","endpoint":"http://{receiver}/","secret":"{SECRET}"}}"#);
    let head = format!(
        "POST /app/{application}/web-hooks HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-length: {}",
        body.len()
    );
    loop {
        let mut stream = TcpStream::connect(node).await?;
        stream
            .write_all(format!("{head}\r\n\r\n{body}").as_bytes())
            .await?;
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await?;
        // Without a leader, the result can be unknown. The same hook can be registered again.
        if !answer.starts_with("HTTP/1.1 50") {
            ensure!(
                answer.starts_with("HTTP/1.1 20"),
                "unexpected answer: {answer}"
            );
            return Ok(());
        }
        sleep(Duration::from_millis(100)).await;
    }
}

/// Changes an application several times. Returns the revisions.
async fn change(client: RegionClient, application: String, changes: usize) -> Result<Vec<u64>> {
    let table = StreamName::new("registry")?;
    let key = Subject::new(&format!("app/{application}"))?;
    let mut revisions = Vec::with_capacity(changes);
    while revisions.len() < changes {
        let body = format!(r#"{{"name":"{application}","config":{}}}"#, revisions.len());
        // Without a leader, nothing is written. If the result is unknown, the hooks may get one
        // change more.
        match client
            .write(
                &table,
                vec![NewRecord::new(key.clone(), body.into_bytes().into())],
            )
            .await
        {
            Ok(written) => revisions.push(written.first.0),
            Err(_) => sleep(Duration::from_millis(100)).await,
        }
    }
    Ok(revisions)
}

/// Lets the leader of the region fail, again and again.
async fn fail_leaders(
    cluster: &mut TestCluster,
    servers: &mut BTreeMap<String, HttpServer>,
    failures: usize,
) -> Result<()> {
    for _ in 0..failures {
        let leader = loop {
            match cluster.region_leader("global").await {
                Some(leader) => break leader,
                None => sleep(Duration::from_millis(50)).await,
            }
        };
        if leader == "node1" {
            // The client uses this node, so it only loses its connections.
            cluster.isolate(&["node1"])?;
            sleep(OUTAGE).await;
            cluster.heal();
        } else {
            cluster.kill(&leader).await?;
            drop(servers.remove(&leader));
            sleep(OUTAGE).await;
            cluster.restart(&leader).await?;
            servers.insert(leader.clone(), serve(cluster.node(&leader)?)?);
        }
    }
    Ok(())
}

/// Runs a cluster in this process, and checks that every hook gets every change in order.
///
/// Returns the number of deliveries, without retries.
///
/// # Errors
/// The first violation, or what failed before.
pub async fn run(load: Load, limit: Duration) -> Result<usize> {
    let mut cluster = TestClusterOptions::new(NODES).voters(NODES).start().await?;
    let mut servers = BTreeMap::new();
    for number in 1..=NODES {
        let name = format!("node{number}");
        servers.insert(name.clone(), serve(cluster.node(&name)?)?);
    }
    let accepted = Accepted::default();
    let mut receivers = Vec::new();
    for _ in 0..4 {
        receivers.push(Receiver::start(own_address(), Arc::clone(&accepted)).await?);
    }
    let nodes: Vec<SocketAddr> = servers.values().map(HttpServer::local_addr).collect();
    let applications: Vec<String> = (0..load.applications)
        .map(|number| format!("app{number}"))
        .collect();
    for (number, application) in applications.iter().enumerate() {
        for hook in 0..load.hooks {
            let number = number * load.hooks + hook;
            register(
                nodes[number % nodes.len()],
                application,
                &format!("{application}-{hook}"),
                receivers[number % receivers.len()].at,
            )
            .await?;
        }
    }

    let start = Instant::now();
    let client = cluster.node("node1")?.region("global");
    let mut changes = JoinSet::new();
    for application in applications {
        let client = client.clone();
        changes.spawn(async move {
            Ok::<_, anyhow::Error>((
                application.clone(),
                change(client, application, load.changes).await?,
            ))
        });
    }
    fail_leaders(&mut cluster, &mut servers, load.failures).await?;
    let mut expected = BTreeMap::new();
    while let Some(changed) = changes.join_next().await {
        let (application, revisions) = changed??;
        let revisions: Arc<[u64]> = revisions.into();
        expected.extend(
            (0..load.hooks).map(|hook| (format!("{application}-{hook}"), Arc::clone(&revisions))),
        );
    }

    let is_complete = || {
        let found = lock(&accepted);
        let has_last = |(hook, revisions): (&String, &Arc<[u64]>)| {
            revisions.last().is_none_or(|last| {
                found
                    .get(hook)
                    .is_some_and(|found| found.iter().rev().any(|revision| revision == last))
            })
        };
        expected.iter().all(has_last)
    };
    while !is_complete() && start.elapsed() < limit {
        sleep(Duration::from_millis(50)).await;
    }
    let found = std::mem::take(&mut *lock(&accepted));
    for (hook, revisions) in &expected {
        check(
            revisions,
            found.get(hook).map(Vec::as_slice).unwrap_or_default(),
        )
        .map_err(|error| anyhow::anyhow!("{hook}: {error}"))?;
    }
    drop(servers);
    cluster.stop().await;
    Ok(expected.values().map(|revisions| revisions.len()).sum())
}

#[cfg(test)]
#[cfg(feature = "system-tests")]
mod tests {
    use super::*;

    #[test]
    fn the_check_finds_lost_and_swapped_deliveries() {
        let expected = [3, 5, 8];
        for valid in [&[3, 5, 8][..], &[3, 3, 5, 3, 5, 8, 3], &[3, 4, 5, 8]] {
            assert_eq!(check(&expected, valid), Ok(()), "{valid:?}");
        }
        for invalid in [
            &[][..],
            &[3, 5],
            &[3, 8],
            &[5, 3, 8],
            &[3, 8, 5],
            &[3, 8, 5, 8],
        ] {
            assert!(check(&expected, invalid).is_err(), "{invalid:?}");
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn no_web_hook_is_lost_when_leaders_fail() -> Result<()> {
        let load = Load {
            applications: 3,
            hooks: 5,
            changes: 40,
            failures: 2,
        };
        let deliveries = run(load, Duration::from_mins(3)).await?;
        assert_eq!(deliveries, 600);
        Ok(())
    }
}
