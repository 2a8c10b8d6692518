//! The harness in real time: nodes of the library in one process, with QUIC over loopback and folders on disk.

use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};
use std::task::Poll;
use std::time::Duration;

use hivemind_core::ids::{ClusterId, Position, Seq};
use hivemind_core::machine::{HaltReason, Status};
use hivemind_core::regions::{RegionAnswer, RegionCommand, RegionQuery, RegionResult};
use hivemind_core::settings::Settings;
use hivemind_core::wire::command::{Command, Outcome};
use hivemind_core::wire::event::LeaveReason;
use hivemind_core::wire::host_config::Section;
use hivemind_node::certificates::CertificateAuthority;
use hivemind_node::client::Consistency;
use hivemind_node::{Node, NodeHandle, StopReason};
use hivemind_sim::roles::{DirectoryRole, PublisherRole, RegionRole};
use tempfile::TempDir;
use tokio::runtime::Runtime;

use crate::{ClusterHarness, NodeKind, NodeSpec, ViewsByName, scenarios};

/// Extra time for every timeout, because the machine may be busy with other tests.
const BUSY_MACHINE_ALLOWANCE: Duration = Duration::from_secs(60);
/// Every harness uses the same cluster id. Their different CAs keep them apart.
const CLUSTER: ClusterId = ClusterId(0x5ce7e);

/// A cluster of nodes in this process. Dropping it kills all nodes and deletes their folders.
pub struct RealCluster {
    // The fields are dropped in this order.
    nodes: BTreeMap<String, ClusterNode>,
    runtime: Runtime,
    folder: TempDir,
    ca: Arc<CertificateAuthority>,
    settings: Settings,
    address: IpAddr,
    /// Peer addresses of the voters.
    voter_addresses: Vec<SocketAddr>,
    /// Number of folders created so far.
    folder_count: u32,
}

/// A node of the cluster. It outlives its processes and its memberships.
struct ClusterNode {
    spec: NodeSpec,
    folder: PathBuf,
    listen: SocketAddr,
    seeds: Vec<SocketAddr>,
    running: Option<Running>,
}

struct Running {
    node: Node,
    /// A handle that remembers which view the harness has seen.
    handle_with_view: NodeHandle,
}

type Change<'a> = Pin<Box<dyn Future<Output = ()> + 'a>>;

/// Returns settings with shorter intervals, because loopback is faster than a LAN. Failure detection keeps its timeouts,
/// because a busy machine must not look like a crash.
pub fn fast_settings() -> Settings {
    let mut settings = Settings::default();
    settings.control.leader_heartbeat_interval = Duration::from_millis(250);
    settings.control.voter_degraded_after = Duration::from_millis(1500);
    settings.control.degraded_after = Duration::from_secs(3);
    settings.configs.compare_interval = Duration::from_millis(500);
    settings.duplicate_after = Duration::from_secs(1);
    settings
}

impl Running {
    fn has_stopped(&self) -> bool {
        self.handle_with_view.status().stopped.is_some()
    }

    /// Completes when the view changes. Never completes once the node has stopped.
    fn next_change(&mut self) -> Change<'_> {
        Box::pin(async {
            if self.handle_with_view.changed().await.is_none() {
                std::future::pending::<()>().await;
            }
        })
    }
}

impl RealCluster {
    /// Copies the disk of a stopped node and starts both, so that two nodes have the same key and id. Returns why one
    /// of them stops.
    pub fn start_with_cloned_disk(&mut self, name: &str) -> HaltReason {
        self.kill(name);
        let (spec, folder, seeds) = {
            let cluster_node = self.cluster_node(name);
            (cluster_node.spec.clone(), cluster_node.folder.clone(), cluster_node.seeds.clone())
        };
        let copy = self.new_folder();
        copy_folder(&folder, &copy).expect("a test folder can be copied");
        self.restart(name);
        let listen = SocketAddr::new(self.address, 0);
        let clone = self.start_process(&ClusterNode { spec, folder: copy, listen, seeds, running: None }, false);
        let (original, copied) = (self.handle(name), clone.handle_with_view.clone());
        let reason = self.run_with_timeout("one of two nodes with one id has stopped", Duration::ZERO, async {
            tokio::select! {
                reason = original.stopped() => reason,
                reason = copied.stopped() => reason,
            }
        });
        self.runtime.block_on(clone.node.kill());
        halt_reason(name, reason)
    }

    fn cluster_node(&self, name: &str) -> &ClusterNode {
        self.nodes.get(name).unwrap_or_else(|| panic!("there is no node {name}"))
    }

    fn cluster_node_mut(&mut self, name: &str) -> &mut ClusterNode {
        self.nodes.get_mut(name).unwrap_or_else(|| panic!("there is no node {name}"))
    }

    fn handle(&self, name: &str) -> NodeHandle {
        let running = self.cluster_node(name).running.as_ref();
        running.unwrap_or_else(|| panic!("{name} is not running")).handle_with_view.clone()
    }

    fn new_folder(&mut self) -> PathBuf {
        self.folder_count += 1;
        self.folder.path().join(self.folder_count.to_string())
    }

    /// Starts a node's process. The system chooses the port at the first start; later starts use the same one.
    fn start_process(&self, cluster_node: &ClusterNode, is_first: bool) -> Running {
        let NodeSpec { name, kind, sections } = cluster_node.spec.clone();
        let mut builder = Node::builder(name.clone())
            .data_dir(&cluster_node.folder)
            .certificate_authority(Arc::clone(&self.ca))
            .listen(cluster_node.listen)
            .seeds(cluster_node.seeds.clone())
            .settings(self.settings.clone());
        if is_first {
            builder = builder.bootstrap();
        }
        builder = match kind {
            NodeKind::Voter => builder.voter(true),
            NodeKind::Subscriber => builder.role(DirectoryRole),
            NodeKind::Host => builder.role(PublisherRole::new(Arc::new(sections))),
            NodeKind::RegionHost => builder.role(RegionRole),
        };
        let node = self.runtime.block_on(builder.start()).unwrap_or_else(|error| panic!("{name} does not start: {error}"));
        let handle_with_view = node.handle().clone();
        Running { node, handle_with_view }
    }

    fn start_new_node(&mut self, spec: NodeSpec, seeds: Vec<SocketAddr>, is_first: bool) {
        let name = spec.name.to_string();
        let mut cluster_node =
            ClusterNode { spec, folder: self.new_folder(), listen: SocketAddr::new(self.address, 0), seeds, running: None };
        let running = self.start_process(&cluster_node, is_first);
        cluster_node.listen = running.node.local_addr();
        if cluster_node.spec.kind == NodeKind::Voter {
            self.voter_addresses.push(cluster_node.listen);
        }
        cluster_node.running = Some(running);
        self.nodes.insert(name, cluster_node);
    }

    fn run_with_timeout<T>(&self, condition: &str, timeout: Duration, waiting: impl Future<Output = T>) -> T {
        let timeout = timeout + BUSY_MACHINE_ALLOWANCE;
        let waited = self.runtime.block_on(async { tokio::time::timeout(timeout, waiting).await });
        waited.unwrap_or_else(|_| self.fail(condition, timeout))
    }

    fn fail(&self, condition: &str, timeout: Duration) -> ! {
        let views: Vec<String> = self.views().iter().map(|(name, view)| scenarios::describe_view(name, view)).collect();
        panic!("timed out after {timeout:?}, waiting until {condition}\n{}", views.join("\n"))
    }
}

impl ClusterHarness for RealCluster {
    type Options = Settings;

    fn start(settings: Settings, nodes: Vec<NodeSpec>) -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build();
        let mut cluster = RealCluster {
            nodes: BTreeMap::new(),
            runtime: runtime.expect("threads can be started"),
            folder: tempfile::tempdir().expect("a test folder can be created"),
            ca: Arc::new(CertificateAuthority::new(CLUSTER).expect("the system has randomness")),
            settings,
            address: new_loopback_address(),
            voter_addresses: Vec::new(),
            folder_count: 0,
        };
        for spec in nodes {
            let (seeds, is_first) = (cluster.voter_addresses.clone(), cluster.nodes.is_empty());
            cluster.start_new_node(spec, seeds, is_first);
        }
        cluster
    }

    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn add_node(&mut self, node: NodeSpec) {
        self.start_new_node(node, self.voter_addresses.clone(), false);
    }

    fn add_node_through(&mut self, node: NodeSpec, member: &str) {
        let seeds = vec![self.cluster_node(member).listen];
        self.start_new_node(node, seeds, false);
    }

    fn add_impostor(&mut self, node: NodeSpec) -> HaltReason {
        let name = node.name.to_string();
        let owner = self.nodes.remove(&name);
        self.start_new_node(node, self.voter_addresses.clone(), false);
        let reason = self.wait_until_stopped(&name);
        if let Some(owner) = owner {
            self.nodes.insert(name, owner);
        }
        reason
    }

    fn kill(&mut self, name: &str) {
        if let Some(running) = self.cluster_node_mut(name).running.take() {
            self.runtime.block_on(running.node.kill());
        }
    }

    fn restart(&mut self, name: &str) {
        self.kill(name);
        let running = self.start_process(self.cluster_node(name), false);
        self.cluster_node_mut(name).running = Some(running);
    }

    fn leave(&mut self, name: &str) {
        let node = self.id(name);
        let outcome = self.propose(name, Command::Leave { node, reason: LeaveReason::Requested });
        assert!(!matches!(outcome, Outcome::Refused(_)), "{name} may not leave: {outcome:?}");
        assert_eq!(self.wait_until_stopped(name), HaltReason::Left);
    }

    fn wait_until_stopped(&mut self, name: &str) -> HaltReason {
        let handle = self.handle(name);
        let reason = self.run_with_timeout(&format!("{name} has stopped"), Duration::ZERO, handle.stopped());
        halt_reason(name, reason)
    }

    fn isolate(&mut self, names: &[&str]) {
        for name in names {
            let running = self.cluster_node(name).running.as_ref().unwrap_or_else(|| panic!("{name} is not running"));
            running.node.filter().isolate([]);
        }
    }

    fn heal(&mut self) {
        self.nodes.values().filter_map(|cluster_node| cluster_node.running.as_ref()).for_each(|running| running.node.filter().heal());
    }

    fn publish(&mut self, name: &str, sections: Vec<Section>) -> Seq {
        let handle = self.handle(name);
        // A restart publishes these sections, like a host file.
        self.cluster_node_mut(name).spec.sections.clone_from(&sections);
        let stored = self.run_with_timeout(&format!("{name} has published"), Duration::ZERO, handle.publish(sections));
        stored.unwrap_or_else(|error| panic!("{name} does not publish: {error}"))
    }

    fn propose(&mut self, name: &str, command: Command) -> Outcome {
        let handle = self.handle(name);
        self.run_with_timeout(&format!("{name} knows the outcome of {command:?}"), Duration::ZERO, handle.propose(command))
    }

    fn read(&mut self, name: &str) -> Position {
        let handle = self.handle(name);
        let read = self.run_with_timeout(&format!("{name} has read"), Duration::ZERO, handle.read());
        read.unwrap_or_else(|error| panic!("{name} does not read: {error}"))
    }

    fn change_region(&mut self, name: &str, command: RegionCommand) -> RegionResult {
        let region = self.handle(name).region("global");
        let changed = self.run_with_timeout(&format!("{name} has changed the region"), Duration::ZERO, region.change(&command));
        changed.unwrap_or_else(|error| panic!("{name} does not change the region: {error}"))
    }

    fn ask_region(&mut self, name: &str, query: RegionQuery) -> RegionAnswer {
        let region = self.handle(name).region("global");
        let asking = region.ask(&query, Consistency::Latest);
        let answer = self.run_with_timeout(&format!("{name} has an answer of the region"), Duration::ZERO, asking);
        answer.unwrap_or_else(|error| panic!("{name} has no answer of the region: {error}"))
    }

    fn views(&self) -> ViewsByName {
        let running = self.nodes.iter().filter_map(|(name, cluster_node)| Some((name, cluster_node.running.as_ref()?)));
        let live = running.filter(|(_, running)| !running.has_stopped());
        live.filter_map(|(name, running)| Some((name.clone(), running.handle_with_view.view()?))).collect()
    }

    fn status(&self, name: &str) -> Option<Status> {
        let running = self.cluster_node(name).running.as_ref().filter(|running| !running.has_stopped())?;
        Some(running.handle_with_view.status().machine)
    }

    fn sent_messages(&self, _kind: &str) -> Option<u64> {
        None
    }

    fn wait_until(&mut self, condition: &str, timeout: Duration, mut is_met: impl FnMut(&ViewsByName) -> bool) {
        let timeout = timeout + BUSY_MACHINE_ALLOWANCE;
        let end = self.runtime.block_on(async { tokio::time::Instant::now() }) + timeout;
        while !is_met(&self.views()) {
            let running = self.nodes.values_mut().filter_map(|cluster_node| cluster_node.running.as_mut());
            let changes: Vec<Change<'_>> = running.map(Running::next_change).collect();
            let waited = self.runtime.block_on(async { tokio::time::timeout_at(end, first_change(changes)).await });
            if waited.is_err() {
                self.fail(condition, timeout);
            }
        }
    }
}

/// Waits until one of the futures completes.
async fn first_change(mut changes: Vec<Change<'_>>) {
    poll_fn(|context| {
        let ready = changes.iter_mut().any(|change| change.as_mut().poll(context).is_ready());
        if ready { Poll::Ready(()) } else { Poll::Pending }
    })
    .await
}

fn halt_reason(name: &str, reason: StopReason) -> HaltReason {
    match reason {
        StopReason::Halted(reason) => reason,
        reason => panic!("{name} has stopped: {reason}"),
    }
}

/// Returns a loopback address that no other harness uses. The system assigns ports per address, so the port of a killed node
/// stays free until it restarts.
fn new_loopback_address() -> IpAddr {
    static HARNESSES: AtomicU8 = AtomicU8::new(1);
    let [.., high, low] = std::process::id().to_be_bytes();
    let harness = HARNESSES.fetch_add(1, Ordering::Relaxed);
    IpAddr::V4(Ipv4Addr::new(127, high | 1, low, harness))
}

fn copy_folder(from: &Path, to: &Path) -> std::io::Result<()> {
    std::fs::create_dir_all(to)?;
    for entry in std::fs::read_dir(from)? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_folder(&entry.path(), &target)?;
        } else {
            std::fs::copy(entry.path(), &target)?;
        }
    }
    Ok(())
}
