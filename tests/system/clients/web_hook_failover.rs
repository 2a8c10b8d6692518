//! No webhook is lost or reordered while the leader of the region fails.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use hivemind_node::NodeHandle;
use hivemind_node::client::{NewRecord, RegionClient, StreamName, Subject};
use hivemind_node::http::{Anonymous, HttpListener, HttpServer, HttpSettings};
use hivemind_node::testing::{TestCluster, TestClusterOptions};
use hivemind_test_support::cluster::loopback;
use hivemind_test_support::http::send_request;
use hivemind_test_support::wait::within;
use hivemind_test_support::web_hook_receiver::own_address;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Child;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::web_hooks::{SECRET, verifying_receiver};

const NODES: u16 = 5;
const RECEIVERS: usize = 4;
const APPLICATIONS: usize = 3;
const HOOKS_PER_APPLICATION: usize = 5;
const CHANGES_PER_APPLICATION: usize = 40;
const LEADER_FAILURES: usize = 2;
/// A node fails for this long. The others notice it, and deliver in its place.
const OUTAGE: Duration = Duration::from_secs(4);
/// The time limit from the first change until the last delivery.
const DELIVERY_TIMEOUT: Duration = Duration::from_mins(3);

/// Checks what one hook received: every expected revision at least once, and each for the first
/// time after all earlier ones.
fn check(expected: &[u64], received: &[u64]) -> Result<(), String> {
    let mut missing = expected.iter().copied().peekable();
    for &revision in received {
        match missing.peek() {
            Some(&next) if revision == next => drop(missing.next()),
            // A retry, or a change whose result the client does not know.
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

/// A receiver of webhooks in a process of its own.
struct Receiver {
    at: SocketAddr,
    _process: Child,
}

impl Receiver {
    async fn start(accepted: Accepted) -> Self {
        // On loopback, no other node could take over the delivery.
        let address = own_address();
        let mut command = verifying_receiver();
        let mut process = command.arg(address.to_string()).spawn().unwrap();
        let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
        let port = within("the receiver listens", lines.next_line()).await;
        let port = port.unwrap().unwrap().parse().unwrap();
        tokio::spawn(async move {
            while let Ok(Some(line)) = lines.next_line().await {
                let mut words = line.split(' ');
                let (Some(name), Some(Ok(revision))) = (words.next(), words.next().map(str::parse))
                else {
                    panic!("the receiver reports: {line}");
                };
                let mut accepted = accepted.lock().unwrap();
                accepted.entry(name.to_owned()).or_default().push(revision);
            }
        });
        Receiver {
            at: SocketAddr::new(address, port),
            _process: process,
        }
    }
}

fn serve(node: &NodeHandle) -> HttpServer {
    let settings = HttpSettings {
        anonymous: Anonymous::Write,
        ..loopback()
    };
    HttpListener::bind(settings).unwrap().serve(node.clone())
}

fn hook_name(application: usize, hook: usize) -> String {
    format!("app{application}-{hook}")
}

async fn register(node: SocketAddr, application: usize, name: &str, receiver: SocketAddr) {
    let path = format!("/app/app{application}/web-hooks");
    let body =
        format!(r#"{{"name":"{name}","endpoint":"http://{receiver}/","secret":"{SECRET}"}}"#);
    loop {
        let response = send_request(node, "POST", &path, &[], &body).await;
        // Without a leader, the result can be unknown. The same hook can be registered again.
        if response.status / 100 != 5 {
            assert_eq!(response.status / 100, 2, "{response:?}");
            return;
        }
        sleep(Duration::from_millis(100)).await;
    }
}

/// Changes an application several times. Returns the revisions.
async fn change(client: RegionClient, application: usize) -> Vec<u64> {
    let table = StreamName::new("registry").unwrap();
    let key = Subject::new(&format!("app/app{application}")).unwrap();
    let mut revisions = Vec::new();
    while revisions.len() < CHANGES_PER_APPLICATION {
        let config = revisions.len();
        let body = format!(r#"{{"name":"app{application}","config":{config}}}"#);
        let record = NewRecord::new(key.clone(), body.into_bytes().into());
        // Without a leader, nothing is written. If the result is unknown, the hooks may get one
        // change more.
        match client.write(&table, vec![record]).await {
            Ok(written) => revisions.push(written.first.0),
            Err(_) => sleep(Duration::from_millis(100)).await,
        }
    }
    revisions
}

/// Lets the leader of the region fail, and return after an [`OUTAGE`].
async fn fail_leader(cluster: &mut TestCluster, servers: &mut BTreeMap<String, HttpServer>) {
    let leader = loop {
        match cluster.region_leader("global").await {
            Some(leader) => break leader,
            None => sleep(Duration::from_millis(50)).await,
        }
    };
    if leader == "node1" {
        // The client uses this node, so it only loses its connections.
        cluster.isolate(&["node1"]).unwrap();
        sleep(OUTAGE).await;
        cluster.heal();
    } else {
        cluster.kill(&leader).await.unwrap();
        drop(servers.remove(&leader));
        sleep(OUTAGE).await;
        cluster.restart(&leader).await.unwrap();
        servers.insert(leader.clone(), serve(cluster.node(&leader).unwrap()));
    }
}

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
async fn no_web_hook_is_lost_when_leaders_fail() {
    let options = TestClusterOptions::new(NODES).voters(NODES);
    let mut cluster = options.start().await.unwrap();
    let mut servers = BTreeMap::new();
    for number in 1..=NODES {
        let name = format!("node{number}");
        servers.insert(name.clone(), serve(cluster.node(&name).unwrap()));
    }
    let accepted = Accepted::default();
    let mut receivers = Vec::new();
    for _ in 0..RECEIVERS {
        receivers.push(Receiver::start(Arc::clone(&accepted)).await);
    }
    let nodes: Vec<SocketAddr> = servers.values().map(HttpServer::local_addr).collect();
    for application in 0..APPLICATIONS {
        for hook in 0..HOOKS_PER_APPLICATION {
            let number = application * HOOKS_PER_APPLICATION + hook;
            let node = nodes[number % nodes.len()];
            let receiver = receivers[number % RECEIVERS].at;
            register(node, application, &hook_name(application, hook), receiver).await;
        }
    }

    let start = Instant::now();
    let client = cluster.node("node1").unwrap().region("global");
    let mut changes = JoinSet::new();
    for application in 0..APPLICATIONS {
        let client = client.clone();
        changes.spawn(async move { (application, change(client, application).await) });
    }
    for _ in 0..LEADER_FAILURES {
        fail_leader(&mut cluster, &mut servers).await;
    }
    let mut expected = BTreeMap::new();
    for (application, revisions) in changes.join_all().await {
        for hook in 0..HOOKS_PER_APPLICATION {
            expected.insert(hook_name(application, hook), revisions.clone());
        }
    }

    let received_by = |hook: &str| {
        let accepted = accepted.lock().unwrap();
        accepted.get(hook).cloned().unwrap_or_default()
    };
    for (hook, revisions) in &expected {
        let last = revisions.last().unwrap();
        while !received_by(hook).contains(last) && start.elapsed() < DELIVERY_TIMEOUT {
            sleep(Duration::from_millis(50)).await;
        }
        assert_eq!(check(revisions, &received_by(hook)), Ok(()), "{hook}");
    }
    drop(servers);
    cluster.stop().await;
}
