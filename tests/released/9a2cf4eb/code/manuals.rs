mod docs_guides_embedding_61 {
use hivemind_node::{Node, Service, ServiceInstance, Services};

#[tokio::main]
async fn main() -> Result<(), hivemind_node::Error> {
    let node = Node::join("web1", "/var/lib/shop")
        .token_file("/etc/shop/token")
        .offers(Service::new("web", 8080))
        .role(Services::new(|list| write_json("upstreams.json", list)))
        .start()
        .await?;
    for member in node.joined().await?.members() {
        println!("{}", member.name);
    }
    node.run_until_signal().await
}

fn write_json(path: &str, list: &[ServiceInstance]) -> std::io::Result<()> {
    std::fs::write(path, serde_json::to_vec_pretty(list)?)
}
}

mod docs_guides_embedding_63 {
fn main() {
use hivemind_node::{NodeHandle, NodePublishError, Section, View};
use serde::{Deserialize, Serialize};

/// The message of the day.
#[derive(Serialize, Deserialize)]
struct Motd {
    text: String,
}

impl Section for Motd {
    const KIND: &'static str = "motd";
}

/// Publishes a message. The node was built with `.publishes::<Motd>()`.
async fn publish(node: &NodeHandle) -> Result<(), NodePublishError> {
    node.publish(&Motd { text: "hello".into() }).await?;
    Ok(())
}

/// The messages of all hosts.
fn messages(view: &View) -> Vec<String> {
    Motd::published(view).map(|(host, motd)| format!("{}: {}", host.name, motd.text)).collect()
}
}
#[test]
fn runs() -> impl std::process::Termination { main() }
}

mod docs_guides_embedding_64 {
fn main() {
use std::collections::BTreeMap;
use hivemind_node::{Role, RoleSpec, Section, View};
#[derive(serde::Serialize, serde::Deserialize)]
struct Motd { text: String }
impl Section for Motd { const KIND: &'static str = "motd"; }

/// The message of each host.
struct Messages;

impl Role for Messages {
    type Desired = BTreeMap<String, String>;

    fn spec(&self) -> RoleSpec {
        RoleSpec::new("messages").publishing([Motd::kind()]).subscribing([Motd::kind()])
    }

    fn desired(&self, view: &View) -> Self::Desired {
        Motd::published(view).map(|(host, motd)| (host.name.to_string(), motd.text)).collect()
    }
}
}
#[test]
fn runs() -> impl std::process::Termination { main() }
}

mod docs_guides_embedding_66 {
use hivemind_node::testing::TestClusterOptions;
use hivemind_node::{Role, RoleSpec, Section, View};
#[derive(serde::Serialize, serde::Deserialize)]
struct Motd { text: String }
impl Section for Motd { const KIND: &'static str = "motd"; }
struct Messages;
impl Role for Messages {
    type Desired = ();
    fn spec(&self) -> RoleSpec { RoleSpec::new("messages").publishing([Motd::kind()]).subscribing([Motd::kind()]) }
    fn desired(&self, _: &View) {}
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), hivemind_node::Error> {
let mut cluster = TestClusterOptions::new(4).configure(|_name, node| node.role(Messages)).start().await?;
cluster.node("node4")?.publish(&Motd { text: "hello".into() }).await?;
cluster.wait_for("node1 has the message of node4", |views| {
    views.get("node1").is_some_and(|view| Motd::published(view).any(|(host, _)| host.name.as_str() == "node4"))
}).await?;

cluster.kill("node4").await?;
cluster.wait_for("no node has a message", |views| {
    views.values().all(|view| Motd::published(view).next().is_none())
}).await?;
cluster.stop().await;
Ok(())
}
#[test]
fn runs() -> impl std::process::Termination { main() }
}

mod docs_guides_programs_149 {
use hivemind_client::{HttpClient, HttpSettings};

type Error = Box<dyn std::error::Error>;

#[tokio::main]
async fn main() -> Result<(), Error> {
    let endpoints = std::env::args().skip(1).collect();
    let credential = Some(std::fs::read_to_string("credential")?);
    let hive = HttpClient::new(&HttpSettings {
        endpoints,
        credential,
        ca_file: None,
    })?
    .region("global");

    hive.put_json("stock/lamps", &10).await?;
    let stock = hive
        .get_json::<u32>("stock/lamps")
        .await?
        .expect("the key exists");
    hive.transaction()
        .check("stock/lamps", stock.revision)
        .put_json("stock/lamps", &(stock.value - 1))
        .commit()
        .await?;

    let lock = hive.lock("import").await?;
    hive.append(
        "orders",
        "order.1001",
        format!("imported under the token {}", lock.token()),
    )
    .await?;
    hive.transaction()
        .check_lock("import", lock.token())
        .put("imported", "yes")
        .commit()
        .await?;
    lock.release().await?;

    let worker = hive.consume_until("orders", "shipping", tokio::signal::ctrl_c(), async |job| {
        println!("{} {:?}", job.record.subject, job.record.body);
        Ok::<(), Error>(())
    });
    worker.await?;
    Ok(())
}
}

mod docs_guides_roles_201 {
use hivemind_haproxy_role::ROLE;
use hivemind_node::{Node, RoleSettings};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let role = (ROLE.create)(&RoleSettings::defaults(&(ROLE.settings)()))?;
    let node = Node::join("proxy1", "/var/lib/proxy").token_file("/etc/proxy/token");
    node.role(role).start().await?.serve_until_signal().await?;
    Ok(())
}
}

mod docs_guides_state_machines_223 {
use hivemind_node::{Error, JoinTokenRequest, Node, StateMachine};
use tokio::io::{AsyncBufReadExt, BufReader, stdin};

#[derive(Clone)]
struct Counter(i64);

impl StateMachine for Counter {
    const NAME: &str = "counter";
    type Command = i64;
    type Query = ();
    type Output = i64;

    fn apply(&mut self, amount: i64) -> i64 {
        self.0 = self.0.saturating_add(amount);
        self.0
    }

    fn query(&self, (): ()) -> i64 {
        self.0
    }

    fn snapshot(&self) -> Vec<u8> {
        self.0.to_be_bytes().into()
    }

    fn restore(snapshot: &[u8]) -> Option<Self> {
        Some(Counter(i64::from_be_bytes(snapshot.try_into().ok()?)))
    }
}

#[tokio::main]
async fn main() -> Result<(), Error> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let builder = match &arguments[..] {
        [name, _] => Node::create(name, name),
        [name, _, token] => Node::join(name, name).token_file(token).voter(true),
        _ => {
            return Err(std::io::Error::other(
                "usage: replicated_counter NAME ADDRESS [TOKEN_FILE]",
            )
            .into());
        }
    };
    let node = builder
        .listen(arguments[1].parse()?)
        .state_machine(Counter(0))
        .start()
        .await?;
    node.joined().await?;
    let counter = node.replicated::<Counter>();
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        match (line.trim(), line.trim().parse()) {
            (_, Ok(amount)) => println!("{:?}", counter.propose(&amount).await),
            ("token", _) => println!(
                "{}",
                node.create_token(JoinTokenRequest::for_voters(2))
                    .await?
                    .line()
            ),
            ("voters", _) => println!(
                "{:?} leads {:?}",
                counter.leader().await,
                counter.voters().await
            ),
            _ => println!("{:?}", counter.query(&()).await),
        }
    }
    node.stop().await;
    Ok(())
}
}

mod hivemind_node_readme_272 {
use hivemind_node::{Node, Service};

#[tokio::main]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let node = Node::join("web1", "/var/lib/shop")
        .token_file("/etc/shop/token")
        .offers(Service::new("web", 8080))
        .start()
        .await?;
    for member in node.joined().await?.members() {
        println!("{}", member.name);
    }
    node.serve_until_signal().await?;
    Ok(())
}
}

mod roles_dns_processor_readme_273 {
fn main() {
async fn example() -> Result<(), Box<dyn std::error::Error>> {
use hivemind_dns_processor::role::DnsProcessor;
use hivemind_dns_processor::server::Server;
use hivemind_dns_processor::zone::ZoneSettings;

let role = DnsProcessor::new(ZoneSettings::new(&["hive.", "example.org."])?);
let server = Server::bind(&["127.0.0.1:5300".parse()?], role.empty_zone())?;
let applier = server.applier(); // give it to the node with the role: it replaces the zone after each change
drop(applier);
server.stop().await;
Ok(())
}
}
}

mod roles_host_readme_274 {
fn main() -> Result<(), hivemind_host::file::ZoneError> {
use std::path::Path;

use hivemind_host::file::{HostFileRules, parse};

let rules = HostFileRules::new("hive.")?.with_zone("example.org.")?.reserving("voter");
let host = parse(Path::new("web1.toml"), b"addresses = [\"10.0.0.11\"]", &rules).expect("a valid file");
assert_eq!(host.name.as_str(), "web1");

let errors = parse(Path::new("web1.toml"), b"adresses = []", &rules).expect_err("an invalid file");
assert_eq!(errors[0].to_string(), "web1.toml:1: adresses: unknown key `adresses`; did you mean `addresses`?");
Ok::<(), hivemind_host::file::ZoneError>(())
}
#[test]
fn runs() -> impl std::process::Termination { main() }
}
