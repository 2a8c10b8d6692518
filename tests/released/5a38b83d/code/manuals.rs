mod docs_guides_embedding_1 {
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

mod docs_guides_embedding_2 {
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

mod docs_guides_embedding_3 {
fn main() {
use std::{collections::BTreeMap, path::PathBuf, sync::Arc};
use hivemind_node::{Apply, Role, RoleSpec, Section, View};
#[derive(serde::Serialize, serde::Deserialize)]
struct Motd { text: String }
impl Section for Motd { const KIND: &'static str = "motd"; }

/// Keeps a file with the message of each host.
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

struct File(PathBuf);

impl Apply<BTreeMap<String, String>> for File {
    type Error = std::io::Error;

    async fn apply(&mut self, desired: Arc<BTreeMap<String, String>>) -> Result<(), Self::Error> {
        let lines: String = desired.iter().map(|(host, text)| format!("{host}: {text}\n")).collect();
        let new_file = self.0.with_extension("new");
        tokio::fs::write(&new_file, lines).await?;
        tokio::fs::rename(&new_file, &self.0).await
    }
}
}
#[test]
fn runs() -> impl std::process::Termination { main() }
}

mod docs_guides_embedding_4 {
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

mod docs_guides_programs_1 {
use hivemind_node::Error;
use hivemind_node::client::{HttpClient, HttpSettings};

#[tokio::main]
async fn main() -> Result<(), Error> {
    let endpoints = std::env::args().skip(1).collect();
    let credential = Some(std::fs::read_to_string("credential")?);
    let hive = HttpClient::new(&HttpSettings { endpoints, credential, ca_file: None })?.region("global");

    hive.put_json("stock/lamps", &10).await?;
    let stock = hive.get_json::<u32>("stock/lamps").await?.expect("the key exists");
    hive.transaction().check("stock/lamps", stock.revision).put_json("stock/lamps", &(stock.value - 1)).commit().await?;

    let lock = hive.lock("import").await?;
    hive.append("orders", "eu.created", format!("imported under the token {}", lock.token())).await?;
    hive.transaction().check_lock("import", lock.token()).put("imported", "yes").commit().await?;
    lock.release().await?;

    let registration = hive.register("shipping", "shipping-1", "http://10.0.0.7:8080").await?;
    let worker = hive.consume_until("orders", "shipping", tokio::signal::ctrl_c(), async |job| {
        println!("{} {:?}", job.record.subject, job.record.body);
        Ok::<(), Error>(())
    });
    worker.await?;
    registration.end().await?;
    Ok(())
}
}

mod docs_guides_roles_1 {
use hivemind_core::role::RoleSettings;
use hivemind_haproxy_role::ROLE;
use hivemind_node::Node;

#[tokio::main]
async fn main() -> Result<(), hivemind_node::Error> {
    let role = (ROLE.create)(&RoleSettings::defaults(&(ROLE.settings)()))?;
    let node = Node::join("proxy1", "/var/lib/proxy").token_file("/etc/proxy/token").role(role).start().await?;
    node.run_until_signal().await
}
}

mod docs_guides_state_machines_1 {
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
        _ => return Err(std::io::Error::other("usage: replicated_counter NAME ADDRESS [TOKEN_FILE]").into()),
    };
    let node = builder.listen(arguments[1].parse()?).state_machine(Counter(0)).start().await?;
    node.joined().await?;
    let counter = node.replicated::<Counter>();
    let mut lines = BufReader::new(stdin()).lines();
    while let Some(line) = lines.next_line().await? {
        match (line.trim(), line.trim().parse()) {
            (_, Ok(amount)) => println!("{:?}", counter.propose(&amount).await),
            ("token", _) => println!("{}", node.create_token(JoinTokenRequest::for_voters(2)).await?.line()),
            ("voters", _) => println!("{:?} leads {:?}", counter.leader().await, counter.voters().await),
            _ => println!("{:?}", counter.query(&()).await),
        }
    }
    node.stop().await;
    Ok(())
}
}

mod hivemind_node_readme_1 {
use hivemind_node::{Node, Service};

#[tokio::main]
async fn main() -> Result<(), hivemind_node::Error> {
    let node = Node::join("web1", "/var/lib/shop").token_file("/etc/shop/token").offers(Service::new("web", 8080)).start().await?;
    for member in node.joined().await?.members() {
        println!("{}", member.name);
    }
    node.run_until_signal().await
}
}

mod hivemind_node_client_src_error_1 {
fn main() {
use hivemind_client::{ApiErrorKind, RegionClient};
async fn example(region: RegionClient) {
match region.put("settings/colour", "blue").await {
    Ok(revision) => println!("written as {revision}"),
    Err(error) if error.may_have_changed() => println!("read the key before you try again"),
    Err(error) if error.kind() == ApiErrorKind::Unauthorized => println!("get a new credential"),
    Err(error) => println!("nothing was changed: {error}"),
}
}
}
}

mod hivemind_node_client_src_http_client_1 {
fn main() {
use hivemind_node::client::{HttpClient, HttpSettings};

async fn example() -> Result<(), Box<dyn std::error::Error>> {
let cluster = HttpClient::new(&HttpSettings {
    endpoints: vec!["https://eu1.example.org:6553".into(), "https://eu2.example.org:6553".into()],
    ca_file: Some("/etc/shop/ca.pem".into()),
    credential: Some(std::fs::read_to_string("/etc/shop/credential")?),
})?;
cluster.region("global").put("settings/colour", "blue").await?;
Ok(())
}
}
}

mod hivemind_node_client_src_keys_1 {
fn main() {
use hivemind_client::{ClientError, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
let revision = region.put("settings/colour", "blue").await?;
Ok(())
}
}
}

mod hivemind_node_client_src_keys_2 {
fn main() {
use hivemind_client::{ClientError, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
if let Some(record) = region.get("settings/colour").await? {
    println!("{} has written {:?}", record.author, record.body);
}
Ok(())
}
}
}

mod hivemind_node_client_src_keys_3 {
fn main() {
use hivemind_client::{ClientError, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
region.put_json("settings/ports", &[80, 443]).await?;
let ports = region.get_json::<Vec<u16>>("settings/ports").await?;
assert_eq!(ports.expect("the key exists").value, [80, 443]);
Ok(())
}
}
}

mod hivemind_node_client_src_keys_4 {
fn main() {
use hivemind_client::{ClientError, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
for record in region.list("drafts/").await? {
    region.delete(record.subject.as_str()).await?;
}
Ok(())
}
}
}

mod hivemind_node_client_src_lib_1 {
fn main() {
use hivemind_client::{ClientError, RegionClient, StreamConfig};
async fn example(region: RegionClient) -> Result<(), ClientError> {
region.create_stream("orders", StreamConfig::log(None)).await?;
region.append("orders", "eu.created", r#"{"id":1}"#).await?;
Ok(())
}
}
}

mod hivemind_node_client_src_lock_1 {
fn main() {
use hivemind_client::{ClientError, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
async fn make_backup(_fencing_token: u64) {}
let lock = region.lock("backup").await?;
tokio::select! {
    () = make_backup(lock.token()) => {}
    reason = lock.lost() => eprintln!("the backup was stopped: {reason}"),
}
lock.release().await?;
Ok(())
}
}
}

mod hivemind_node_client_src_lock_2 {
fn main() {
use hivemind_client::{ClientError, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
async fn schedule_jobs(_fencing_token: u64) {}
region.lock("scheduler").lead(async |token| schedule_jobs(token).await).await?;
Ok(())
}
}
}

mod hivemind_node_client_src_lock_3 {
fn main() {
use hivemind_client::{ClientError, Leadership, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
async fn schedule_next_job(_fencing_token: u64) {}
let work = async |leadership: Leadership| {
    while !leadership.is_stopping() {
        schedule_next_job(leadership.token()).await;
    }
};
region.lock("scheduler").lead_until(tokio::signal::ctrl_c(), work).await?;
Ok(())
}
}
}

mod hivemind_node_client_src_services_1 {
fn main() {
use hivemind_client::{ClientError, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
let registration = region.register("shop", "shop-1", "http://10.0.0.7:8080").await?;
// … serve requests …
registration.end().await?;
Ok(())
}
}
}

mod hivemind_node_client_src_services_2 {
fn main() {
use hivemind_client::{ClientError, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
for instance in region.instances("shop").await? {
    println!("{}", instance.address);
}
Ok(())
}
}
}

mod hivemind_node_client_src_session_1 {
fn main() {
use hivemind_client::{ClientError, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
// The key exists as long as this program runs.
let session = region.session("importer").deleting_keys().await?;
region.transaction().acquire("importers/eu", "web1", &session).commit().await?;
// Only the holder can write this, also after a pause.
region.transaction().check_holder("importers/eu", &session).put("imported/eu", "17").commit().await?;
Ok(())
}
}
}

mod hivemind_node_client_src_transaction_1 {
fn main() {
use hivemind_client::{ClientError, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
let stock = region.get_json::<u32>("stock/lamps").await?.expect("the key exists");
let sale = region.transaction().check("stock/lamps", stock.revision).put_json("stock/lamps", &(stock.value - 1));
match sale.put("sold/17", "lamp").commit().await {
    Err(ClientError::StepFailed { key, .. }) => println!("{key} has changed; read it again"),
    result => drop(result?),
}
Ok(())
}
}
}

mod hivemind_node_client_src_watcher_1 {
fn main() {
use hivemind_client::{ClientError, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
let mut watcher = region.watch_keys("settings/");
loop {
    for record in watcher.next().await?.records {
        println!("{} is now {:?}", record.subject, record.body);
    }
}
}
}
}

mod hivemind_node_client_src_worker_1 {
fn main() {
use hivemind_client::{ClientError, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
async fn send_invoice(_order: &[u8]) -> std::io::Result<()> { Ok(()) }
region.consume("orders", "billing", async |job| send_invoice(&job.record.body).await).await?;
Ok(())
}
}
}

mod hivemind_node_client_src_worker_2 {
fn main() {
use hivemind_client::{ClientError, RegionClient};
async fn example(region: RegionClient) -> Result<(), ClientError> {
async fn send_invoice(_order: &[u8]) -> std::io::Result<()> { Ok(()) }
let stop = tokio::signal::ctrl_c();
region.consume_until("orders", "billing", stop, async |job| send_invoice(&job.record.body).await).await?;
Ok(())
}
}
}

mod hivemind_node_runtime_src_node_mod_1 {
use hivemind_node::{JoinTokenRequest, Node};

#[tokio::main]
async fn main() -> Result<(), hivemind_node::Error> {
let data = tempfile::tempdir()?;
let (data, address) = (data.path(), "127.0.0.1:0".parse()?);
let first = Node::create("eu1", data.join("eu1")).listen(address).start().await?;
first.joined().await?;
let token = first.create_token(JoinTokenRequest::for_voters(2)).await?;

// On another machine, which has got `token.line()`:
let second = Node::join("eu2", data.join("eu2")).listen(address).token(token).voter(true).start().await?;
assert_eq!(second.joined().await?.members().count(), 2);
tokio::join!(first.stop(), second.stop());
Ok(())
}
#[test]
fn runs() -> impl std::process::Termination { main() }
}

mod hivemind_node_runtime_src_services_1 {
fn main() {
use hivemind_node::Services;

let upstreams = Services::new(|list| {
    let lines: String = list.iter().filter(|web| web.service == "web").map(|web| format!("server {};\n", web.address)).collect();
    std::fs::write("upstreams.conf", lines)
});
}
#[test]
fn runs() -> impl std::process::Termination { main() }
}

mod hivemind_node_runtime_src_state_machine_mod_1 {
use hivemind_node::{Node, StateMachine};

#[derive(Clone)]
struct Counter(u64);

impl StateMachine for Counter {
    const NAME: &str = "counter";
    type Command = u64;
    type Query = ();
    type Output = u64;

    fn apply(&mut self, amount: u64) -> u64 {
        self.0 = self.0.saturating_add(amount);
        self.0
    }

    fn query(&self, (): ()) -> u64 {
        self.0
    }

    fn snapshot(&self) -> Vec<u8> {
        self.0.to_be_bytes().into()
    }

    fn restore(snapshot: &[u8]) -> Option<Self> {
        Some(Counter(u64::from_be_bytes(snapshot.try_into().ok()?)))
    }
}

#[tokio::main]
async fn main() -> Result<(), hivemind_node::Error> {
let folder = tempfile::tempdir()?;
let node = Node::create("eu1", folder.path()).listen("127.0.0.1:0".parse()?).state_machine(Counter(0)).start().await?;
node.joined().await?;
let counter = node.replicated::<Counter>();
counter.propose(&5).await?;
assert_eq!(counter.query(&()).await?, 5);
node.stop().await;
Ok(())
}
#[test]
fn runs() -> impl std::process::Termination { main() }
}

mod hivemind_node_runtime_src_testing_mod_1 {
use hivemind_node::testing::TestCluster;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), hivemind_node::testing::TestClusterError> {
let mut cluster = TestCluster::start(4).await?;
cluster.kill("node4").await?;
cluster.wait_for("no view has node4", |views| {
    views.values().all(|view| view.members().count() == 3)
}).await?;
cluster.restart("node4").await?;
cluster.wait_for("every view has node4 again", |views| views.values().all(|view| view.members().count() == 4)).await?;
cluster.stop().await;
Ok(())
}
#[test]
fn runs() -> impl std::process::Termination { main() }
}

mod hivemind_node_runtime_src_testing_options_1 {
use hivemind_node::testing::TestClusterOptions;
use hivemind_node::{Role, RoleSpec, View};

/// Counts the members.
struct MemberCounter;

impl Role for MemberCounter {
    type Desired = usize;

    fn spec(&self) -> RoleSpec {
        RoleSpec::new("member-counter")
    }

    fn desired(&self, view: &View) -> usize {
        view.members().count()
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), hivemind_node::testing::TestClusterError> {
let cluster = TestClusterOptions::new(2)
    .voters(1)
    .configure(|name, node| if name.as_str() == "node2" { node.role(MemberCounter) } else { node })
    .start()
    .await?;
assert_eq!(cluster.node("node2")?.status().roles.len(), 1);
cluster.stop().await;
Ok(())
}
#[test]
fn runs() -> impl std::process::Termination { main() }
}

mod hivemind_node_src_client_1 {
fn main() {
async fn example(node: &hivemind_node::NodeHandle) -> Result<(), hivemind_node::Error> {
let region = node.region("global");
region.put("settings/colour", "blue").await?;
let colour = region.get("settings/colour").await?;
assert_eq!(colour.expect("the key exists").body, "blue");

let mut changes = region.watch("kv", "settings/>")?;
while let Ok(batch) = changes.next().await {
    for record in batch.records {
        println!("{} changed", record.subject);
    }
}
Ok(())
}
}
}

mod hivemind_node_src_runs_1 {
fn main() {
use hivemind_node::Node;
use hivemind_node::runs::{Commands, HostSelector, MethodName, RunSpec, SigningKey};

async fn example(public_key: &str, key: SigningKey) -> Result<(), hivemind_node::Error> {
let commands = Commands::default().allow(format!("greet={public_key}").parse()?).method("greet", "Says hello", async |call| {
    call.print(format!("hello {}\n", call.arguments.join(" "))).await;
    0
});
let node = Node::join("web1", "data").token_file("token").commands(commands).start().await?;

// On any node with the grant `write global/runs`:
let targets = node.runs().select(HostSelector::named(["web*"])).await?.names;
let id = node.runs().start(RunSpec::new(MethodName::new("greet")?, ["world"]), targets, &key).await?;
for (host, result) in node.runs().wait(id).await? {
    println!("{host}: {:?}", result.end);
}
Ok(())
}
}
}

mod roles_dns_processor_readme_1 {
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

mod roles_host_readme_1 {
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

mod roles_support_process_src_lib_1 {
fn main() {
async fn example() -> Result<(), hivemind_process::ProcessError> {
use hivemind_process::{Process, ProcessEnd};

let output = Process::new(["/bin/echo", "hello"]).run().await?;
assert_eq!(output.end, ProcessEnd::Exited(0));
Ok(())
}
}
#[test]
fn runs() -> impl std::process::Termination { main() }
}

mod roles_support_supervisor_src_lib_1 {
fn main() {
use hivemind_types::role::ProblemReporter;
use hivemind_supervisor::Supervisor;
async fn serve() {}
async fn stopped() {}
async fn example(problems: ProblemReporter) {
let mut supervisor = Supervisor::new("answers queries", problems);
while supervisor.must_restart(serve(), stopped()).await {}
}
}
#[test]
fn runs() -> impl std::process::Termination { main() }
}
