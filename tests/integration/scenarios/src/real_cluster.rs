//! Runs the scenarios on a [`TestCluster`]: real nodes in this process, in real time.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use hivemind_client::internal::Requests as _;
use hivemind_core::ids::{ClusterId, NodeName, Position, Seq};
use hivemind_core::machine::{HaltReason, Status};
use hivemind_core::settings::Settings;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;
use hivemind_core::wire::host_config::Section;
use hivemind_node::client::Consistency;
use hivemind_node::testing::{TestCluster, TestClusterOptions};
use hivemind_node::{NodeBuilder, NodeHandle, StopReason};
use hivemind_pki::CertificateAuthority;
use hivemind_records::{Page, Written, requests};
use hivemind_sim::roles::{DirectoryRole, PublisherRole, RegionRole};
use tempfile::TempDir;
use tokio::runtime::Runtime;

use crate::{ClusterHarness, NodeKind, NodeSpec, ViewsByName, scenarios};

/// Extra time for every timeout, because the machine may be busy with other tests.
const BUSY_MACHINE_ALLOWANCE: Duration = Duration::from_secs(60);

/// A cluster of nodes in this process. Dropping it kills all nodes and deletes their directories.
pub struct RealCluster {
    // The fields are dropped in this order.
    cluster: TestCluster,
    runtime: Runtime,
    folder: TempDir,
    settings: Settings,
    /// What each node is at its next start, and the seed that it must use, if any.
    specs: Arc<Mutex<Specs>>,
}

type Specs = BTreeMap<String, (NodeSpec, Option<SocketAddr>)>;

/// Returns settings with shorter intervals, because loopback is faster than a LAN. Failure
/// detection keeps its timeouts, because a busy machine must not look like a crash.
pub fn fast_settings() -> Settings {
    let mut settings = Settings::default();
    settings.control.leader_heartbeat_interval = Duration::from_millis(250);
    settings.control.voter_degraded_after = Duration::from_millis(1500);
    settings.control.degraded_after = Duration::from_secs(3);
    settings.configs.compare_interval = Duration::from_millis(500);
    settings.duplicate_after = Duration::from_secs(1);
    settings
}

impl RealCluster {
    /// Copies the disk of a stopped node and starts both, so that two nodes have the same key and
    /// id. Returns why one of them stops.
    pub fn start_with_cloned_disk(&mut self, name: &str) -> HaltReason {
        let address = self.address_of(name);
        self.kill(name);
        // Neither listens at the address that it advertises, so they cannot find each other at
        // their start.
        let [original, copied] = ["original", "copy"].map(|folder| {
            let builder = self.clone_of(name, folder, address).advertise([address]);
            self.runtime.block_on(builder.start()).expect("it starts")
        });
        let reason = self.run_with_timeout(
            "one of two nodes with one id has stopped",
            Duration::ZERO,
            async {
                tokio::select! {
                    reason = original.stopped() => reason,
                    reason = copied.stopped() => reason,
                }
            },
        );
        self.runtime.block_on(original.kill());
        self.runtime.block_on(copied.kill());
        halt_reason(name, reason)
    }

    /// Copies the data of a stopped node to `folder`. The clone listens on another port of
    /// `address`.
    fn clone_of(&self, name: &str, folder: &str, address: SocketAddr) -> NodeBuilder {
        let folder = self.folder.path().join(folder);
        copy_folder(&self.folder.path().join(name), &folder).expect("a test folder can be copied");
        self.cluster
            .builder(name)
            .expect("the node exists")
            .data_dir(folder)
            .listen((address.ip(), 0).into())
    }

    fn address_of(&self, name: &str) -> SocketAddr {
        let views = self.views();
        let mut members = views.values().flat_map(|view| view.members());
        members
            .find(|member| member.name.as_str() == name)
            .expect("it is a member")
            .addresses[0]
    }

    fn specs(&self) -> MutexGuard<'_, Specs> {
        self.specs.lock().expect("no thread has panicked")
    }

    fn handle(&self, name: &str) -> NodeHandle {
        self.cluster.node(name).expect("the node runs").clone()
    }

    fn add(&mut self, spec: NodeSpec, seed: Option<SocketAddr>) {
        let name = spec.name.clone();
        self.specs().insert(name.to_string(), (spec, seed));
        self.runtime
            .block_on(self.cluster.add(name))
            .expect("the node starts");
    }

    fn run_with_timeout<T>(
        &self,
        condition: &str,
        timeout: Duration,
        waiting: impl Future<Output = T>,
    ) -> T {
        let timeout = timeout + BUSY_MACHINE_ALLOWANCE;
        let waited = self
            .runtime
            .block_on(async { tokio::time::timeout(timeout, waiting).await });
        waited.unwrap_or_else(|_| {
            let views: Vec<String> = self
                .views()
                .iter()
                .map(|(name, view)| scenarios::describe_view(name, view))
                .collect();
            panic!(
                "timed out after {timeout:?}, waiting until {condition}\n{}",
                views.join("\n")
            )
        })
    }
}

impl ClusterHarness for RealCluster {
    type Options = Settings;

    fn start(settings: Settings, nodes: Vec<NodeSpec>) -> Self {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .enable_all()
            .build()
            .expect("threads can be started");
        let folder = tempfile::tempdir().expect("a test folder can be created");
        let specs = Arc::<Mutex<Specs>>::default();
        let folders = folder.path().to_owned();
        let current_specs = Arc::clone(&specs);
        // As in the simulator, each node with a certificate may join.
        let authority = CertificateAuthority::new(ClusterId(1)).expect("a CA can be created");
        let authority = Arc::new(authority);
        let configure = move |name: &NodeName, builder: NodeBuilder| {
            let (NodeSpec { kind, sections, .. }, seed) =
                current_specs.lock().expect("no thread has panicked")[name.as_str()].clone();
            let builder = builder
                .certificate_authority(Arc::clone(&authority))
                .data_dir(folders.join(name.as_str()))
                .voter(kind == NodeKind::Voter);
            let builder = if let Some(seed) = seed {
                builder.seeds([seed])
            } else {
                builder
            };
            match kind {
                NodeKind::Voter => builder,
                NodeKind::Subscriber => builder.role(DirectoryRole),
                NodeKind::Host => builder.role(PublisherRole::new(Arc::new(sections))),
                NodeKind::RegionHost => builder.role(RegionRole),
            }
        };
        // Each wait has its own timeout.
        let options = TestClusterOptions::new(1)
            .settings(settings.clone())
            .patience(Duration::from_secs(3_600))
            .configure(configure);
        let cluster = options
            .without_nodes()
            .expect("a test cluster can be created");
        let mut cluster = RealCluster {
            cluster,
            runtime,
            folder,
            settings,
            specs,
        };
        nodes.into_iter().for_each(|node| cluster.add_node(node));
        cluster
    }

    fn settings(&self) -> &Settings {
        &self.settings
    }

    fn add_node(&mut self, node: NodeSpec) {
        self.add(node, None);
    }

    fn add_node_through(&mut self, node: NodeSpec, member: &str) {
        let seed = self.views()[member]
            .member(self.id(member))
            .expect("it is a member")
            .addresses[0];
        self.add(node, Some(seed));
    }

    fn add_impostor(&mut self, node: NodeSpec) -> HaltReason {
        let name = node.name.to_string();
        let owner = self
            .specs()
            .insert(name.clone(), (node, None))
            .expect("the name is in use");
        let builder = self.cluster.builder(&name).expect("the node exists");
        let builder = builder
            .data_dir(self.folder.path().join("twin"))
            .listen((self.address_of(&name).ip(), 0).into());
        let impostor = self
            .runtime
            .block_on(builder.start())
            .expect("the impostor starts");
        self.specs().insert(name.clone(), owner);
        halt_reason(
            &name,
            self.run_with_timeout(
                "the impostor has stopped",
                Duration::ZERO,
                impostor.stopped(),
            ),
        )
    }

    fn kill(&mut self, name: &str) {
        self.runtime
            .block_on(self.cluster.kill(name))
            .expect("the node runs");
    }

    fn restart(&mut self, name: &str) {
        self.runtime
            .block_on(self.cluster.restart(name))
            .expect("the node starts");
    }

    fn leave(&mut self, name: &str) {
        let node = self.id(name);
        let outcome = self.propose(
            name,
            ControlOperation::Leave {
                node,
                reason: LeaveReason::Requested,
            },
        );
        assert!(
            !matches!(outcome, Outcome::Refused(_)),
            "{name} may not leave: {outcome:?}"
        );
        assert_eq!(self.wait_until_stopped(name), HaltReason::Left);
    }

    fn wait_until_stopped(&mut self, name: &str) -> HaltReason {
        let handle = self.handle(name);
        let reason = self.run_with_timeout(
            &format!("{name} has stopped"),
            Duration::ZERO,
            handle.stopped(),
        );
        halt_reason(name, reason)
    }

    fn isolate(&mut self, names: &[&str]) {
        self.cluster.isolate(names).expect("the nodes run");
    }

    fn heal(&mut self) {
        self.cluster.heal();
    }

    fn publish(&mut self, name: &str, sections: Vec<Section>) -> Seq {
        let handle = self.handle(name);
        // A restart publishes these sections, like a host file.
        self.specs()
            .get_mut(name)
            .expect("the node exists")
            .0
            .sections
            .clone_from(&sections);
        let stored = self.run_with_timeout(
            &format!("{name} has published"),
            Duration::ZERO,
            handle.publish(sections),
        );
        stored.unwrap_or_else(|error| panic!("{name} does not publish: {error}"))
    }

    fn propose(&mut self, name: &str, command: ControlOperation) -> Outcome {
        let handle = self.handle(name);
        self.run_with_timeout(
            &format!("{name} knows the outcome of {command:?}"),
            Duration::ZERO,
            handle.propose(command),
        )
    }

    fn read(&mut self, name: &str) -> Position {
        let handle = self.handle(name);
        let read =
            self.run_with_timeout(&format!("{name} has read"), Duration::ZERO, handle.read());
        read.unwrap_or_else(|error| panic!("{name} does not read: {error}"))
    }

    fn change_region(&mut self, name: &str, write: requests::Write) -> Written {
        let region = self.handle(name).region("global");
        let changed = self.run_with_timeout(
            &format!("{name} has changed the region"),
            Duration::ZERO,
            region.propose(write),
        );
        changed.unwrap_or_else(|error| panic!("{name} does not change the region: {error}"))
    }

    fn ask_region(&mut self, name: &str, query: requests::Newest) -> Page {
        let region = self.handle(name).region("global");
        let asking = region.read(query, Consistency::Latest);
        let answer = self.run_with_timeout(
            &format!("{name} has an answer of the region"),
            Duration::ZERO,
            asking,
        );
        answer.unwrap_or_else(|error| panic!("{name} has no answer of the region: {error}"))
    }

    fn views(&self) -> ViewsByName {
        self.cluster.views()
    }

    fn status(&self, name: &str) -> Option<Status> {
        Some(self.cluster.node(name).ok()?.status())
            .filter(|status| status.stopped.is_none())
            .map(|status| status.machine)
    }

    fn sent_messages(&self, _kind: &str) -> Option<u64> {
        None
    }

    fn wait_until(
        &mut self,
        condition: &str,
        timeout: Duration,
        is_met: impl FnMut(&ViewsByName) -> bool,
    ) {
        self.run_with_timeout(condition, timeout, self.cluster.wait_for(condition, is_met))
            .expect("the other timeout is shorter");
    }
}

fn halt_reason(name: &str, reason: StopReason) -> HaltReason {
    match reason {
        StopReason::Halted(reason) => reason,
        reason => panic!("{name} has stopped: {reason}"),
    }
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
