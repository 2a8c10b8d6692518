//! Runs a real cluster in a test: several nodes in one process, connected by QUIC over loopback,
//! with temporary data directories (feature `testing`).
//!
//! ```
//! # use hivemind_runtime as hivemind_node;
//! use hivemind_node::testing::TestCluster;
//!
//! # #[tokio::main(flavor = "current_thread")]
//! # async fn main() -> Result<(), hivemind_node::testing::TestClusterError> {
//! let mut cluster = TestCluster::start(4).await?;
//! cluster.kill("node4").await?;
//! cluster.wait_for("no view has node4", |views| {
//!     views.values().all(|view| view.members().count() == 3)
//! }).await?;
//! cluster.restart("node4").await?;
//! cluster.wait_for("every view has node4 again", |views| views.values().all(|view| view.members().count() == 4)).await?;
//! cluster.stop().await;
//! # Ok(())
//! # }
//! ```
//!
//! As in production, the first node creates the cluster, and the others join with
//! [tokens](TestClusterOptions::token). So a node that cannot vote may only read records.
//!
//! The cluster removes a failed voter only if another node can replace it. To test this, start more
//! nodes than voters and make all of them eligible to vote with [`TestClusterOptions::configure`].

mod options;
mod test_node;

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::machine::{Machine, Phase};
use hivemind_core::settings::odd_voters;
use hivemind_core::view::View;
use tempfile::TempDir;
use thiserror::Error;
use tokio::sync::watch;
use tokio::task::JoinSet;

use options::DEFAULT_TIMEOUT;
pub use options::{MAX_NODES, TestClusterOptions};
use test_node::{TestNode, unique_loopback_address};

use crate::NodeHandle;
use crate::enroll::{JoinToken, JoinTokenRequest};
use crate::node::{Node, NodeBuilder, NodeStartError};

/// The latest view of each running node, by node name. A node that is not a member yet is missing.
pub type Views = BTreeMap<String, Arc<View>>;

/// Errors of a test cluster. After [`TestClusterError::Timeout`] the cluster is unchanged.
#[derive(Debug, Error)]
#[non_exhaustive]
pub enum TestClusterError {
    /// The number of nodes is zero or too large. Nothing runs.
    #[error("a test cluster cannot have {0} nodes; use 1 to {MAX_NODES}")]
    Size(u16),
    /// The temporary directory could not be created. Nothing runs.
    #[error("cannot create a temporary folder for the nodes' data: {0}; check TMPDIR")]
    Folder(#[from] std::io::Error),
    /// A node did not start. The others are killed with the cluster.
    #[error("{name} did not start: {source}")]
    Start {
        /// The node's name.
        name: NodeName,
        /// Why it did not start.
        source: NodeStartError,
    },
    /// No node has this name. Nothing changed.
    #[error("no node is named `{typed}`; the nodes are {known}")]
    NoSuchNode {
        /// The requested name.
        typed: String,
        /// The existing names.
        known: String,
    },
    /// The node is not running. Nothing changed.
    #[error("{0} is not running; start it with `restart`")]
    NotRunning(NodeName),
    /// The condition did not hold in time. Nothing changed.
    #[error("not true within {bound:?}: {what}\n{nodes}")]
    Timeout {
        /// The condition that was awaited.
        what: String,
        /// The timeout that expired.
        bound: Duration,
        /// The state of each node, one line each.
        nodes: String,
    },
}

/// Real nodes in this process, named `node1`, `node2` and so on. Dropping the cluster kills all
/// nodes and deletes their data.
pub struct TestCluster {
    // Dropped before the data directory.
    nodes: BTreeMap<NodeName, TestNode>,
    /// All nodes listen here.
    address: IpAddr,
    options: TestClusterOptions,
    changed: watch::Sender<()>,
    folder: TempDir,
}

impl TestCluster {
    /// Starts this many nodes, of which the first three may vote. Waits until all are members.
    /// Above 48 nodes, a node [may know only some](View::has_all_members) of the others.
    ///
    /// # Errors
    /// [`TestClusterError`].
    pub async fn start(nodes: u16) -> Result<Self, TestClusterError> {
        TestClusterOptions::new(nodes).start().await
    }

    pub(super) async fn start_with(options: TestClusterOptions) -> Result<Self, TestClusterError> {
        let count = options.nodes;
        if count == 0 || count > MAX_NODES {
            return Err(TestClusterError::Size(count));
        }
        let mut cluster = options.without_nodes()?;
        for number in 1..=count {
            let name = NodeName::new(&format!("node{number}"));
            cluster
                .add(name.expect("`node` and a number is a valid name"))
                .await?;
        }
        let members = usize::from(count);
        let voters = odd_voters(usize::from(cluster.options.voters.min(count)));
        let is_complete = move |views: &Views| {
            let knows_all = |view: &Arc<View>| {
                let voting = view
                    .cluster_state
                    .members()
                    .keys()
                    .filter(|node| view.cluster_state.is_voter(**node))
                    .count();
                view.cluster_state.active_member_count() == members
                    && voting == voters
                    && !view.condition.stale
            };
            views.len() == members && views.values().all(knows_all)
        };
        let bound = cluster.options.patience.max(DEFAULT_TIMEOUT);
        cluster
            .wait_within(
                bound,
                "all nodes are members and the voters vote",
                is_complete,
            )
            .await?;
        let replicated = tokio::time::timeout(bound, cluster.wait_for_replicas(voters)).await;
        replicated.map_err(|_| cluster.timed_out("all voters have the regions", bound))?;
        Ok(cluster)
    }

    pub(super) fn empty(options: TestClusterOptions) -> Result<Self, TestClusterError> {
        let folder = tempfile::Builder::new()
            .prefix("hivemind-test-")
            .tempdir()?;
        Ok(TestCluster {
            nodes: BTreeMap::new(),
            address: unique_loopback_address(),
            options,
            changed: watch::Sender::new(()),
            folder,
        })
    }

    /// Starts another node, which joins through the others. It may not be a member yet when this
    /// returns. The first node creates the cluster.
    ///
    /// # Errors
    /// [`TestClusterError::Start`], also if a running node has this name, or if its token does not
    /// admit it. [`TestClusterError::Timeout`] if there is no quorum to create that token.
    pub async fn add(&mut self, name: NodeName) -> Result<(), TestClusterError> {
        let mut node = TestNode {
            folder: self.folder.path().join(name.as_str()),
            name,
            listen: SocketAddr::new(self.address, 0),
            voter: self.nodes.len() < usize::from(self.options.voters),
            running: None,
        };
        let mut builder = self.builder_of(&node);
        if !self.nodes.is_empty()
            && let Some(needed) = builder.needed_token()
        {
            let mut request = self.options.token.clone().unwrap_or(needed.clone());
            request.permissions.voter = needed.permissions.voter;
            builder = builder.token(self.create_token(request).await?);
        }
        node.run(builder, &self.changed).await?;
        self.nodes.insert(node.name.clone(), node);
        Ok(())
    }

    /// Asks the running nodes in turn, because only a voter with a quorum succeeds.
    async fn create_token(&self, request: JoinTokenRequest) -> Result<JoinToken, TestClusterError> {
        let mut last_error = String::new();
        let attempts = async {
            loop {
                for node in self.nodes.values().filter_map(|node| node.running.as_ref()) {
                    if !node
                        .view()
                        .is_some_and(|view| view.cluster_state.is_voter(view.node))
                    {
                        continue;
                    }
                    match node.create_token(request.clone()).await {
                        Ok(token) => return token,
                        Err(error) => last_error = format!(": {error}"),
                    }
                }
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        };
        let bound = self.options.patience.max(DEFAULT_TIMEOUT);
        let created = tokio::time::timeout(bound, attempts).await;
        let what = format!("a voter has created a join token{last_error}");
        created.map_err(|_| self.timed_out(&what, bound))
    }

    /// The first node creates the cluster. Each has the addresses of all others as seeds, so that it
    /// can restart while any other one runs.
    fn builder_of(&self, node: &TestNode) -> NodeBuilder {
        let builder = if self.nodes.is_empty() {
            Node::create(node.name.as_str(), &node.folder)
        } else {
            Node::join(node.name.as_str(), &node.folder).voter(node.voter)
        };
        let addresses = self.nodes.values().map(|other| other.listen);
        let builder = builder
            .listen(node.listen)
            .seeds(addresses.filter(|address| *address != node.listen))
            .settings(self.options.settings.clone());
        (self.options.configure)(&node.name, builder)
    }

    /// The builder with which [`restart`](Self::restart) starts a node. With a copy of the
    /// directory and another address, it starts a clone.
    ///
    /// # Errors
    /// [`TestClusterError::NoSuchNode`].
    pub fn builder(&self, name: &str) -> Result<NodeBuilder, TestClusterError> {
        Ok(self.builder_of(self.find(name)?))
    }

    /// Waits until each region has this many voters. They follow those of the cluster.
    async fn wait_for_replicas(&self, voters: usize) {
        for node in self.nodes.values().filter_map(|node| node.running.as_ref()) {
            let has_replicas = move |machine: &Machine| {
                machine
                    .groups()
                    .all(|group| group.applied.is_none() || group.voters.len() == voters)
            };
            while node
                .query(has_replicas)
                .await
                .is_ok_and(|has_replicas| !has_replicas)
            {
                tokio::time::sleep(Duration::from_millis(10)).await;
            }
        }
    }

    /// The names of all nodes, running or not.
    pub fn names(&self) -> impl Iterator<Item = &NodeName> {
        self.nodes.keys()
    }

    /// The handle of a running node.
    ///
    /// # Errors
    /// [`TestClusterError::NoSuchNode`], [`TestClusterError::NotRunning`].
    pub fn node(&self, name: &str) -> Result<&NodeHandle, TestClusterError> {
        Ok(self.running(name)?.handle())
    }

    /// The latest view of each running node.
    pub fn views(&self) -> Views {
        let running = self
            .nodes
            .values()
            .filter_map(|node| Some((node, node.running.as_ref()?)));
        let live = running.filter(|(_, running)| running.handle().status().stopped.is_none());
        live.filter_map(|(node, running)| Some((node.name.to_string(), running.handle().view()?)))
            .collect()
    }

    /// The name of the node that leads a region, if a running node knows it.
    pub async fn region_leader(&self, region: &str) -> Option<String> {
        for node in self.nodes.values().filter_map(|node| node.running.as_ref()) {
            let region = region.to_owned();
            let leader = node
                .query(move |machine| machine.groups().find(|group| group.name == region)?.leader);
            let Ok(Some(leader)) = leader.await else {
                continue;
            };
            if let Some(view) = node.view()
                && let Some(member) = view.member(leader)
            {
                return Some(member.name.to_string());
            }
        }
        None
    }

    /// Waits until `reached` accepts the views, at most for [`TestClusterOptions::patience`].
    /// Checks again after each change of a view. `what` describes the condition in the error.
    ///
    /// # Errors
    /// [`TestClusterError::Timeout`], with the state of each node.
    pub async fn wait_for(
        &self,
        what: &str,
        reached: impl FnMut(&Views) -> bool,
    ) -> Result<Views, TestClusterError> {
        self.wait_within(self.options.patience, what, reached).await
    }

    async fn wait_within(
        &self,
        bound: Duration,
        what: &str,
        mut reached: impl FnMut(&Views) -> bool,
    ) -> Result<Views, TestClusterError> {
        let mut changed = self.changed.subscribe();
        let waiting = async {
            loop {
                let views = self.views();
                if reached(&views) {
                    return views;
                }
                // `self` holds the sender.
                let _ = changed.changed().await;
            }
        };
        let waited = tokio::time::timeout(bound, waiting).await;
        waited.map_err(|_| self.timed_out(what, bound))
    }

    fn timed_out(&self, what: &str, bound: Duration) -> TestClusterError {
        TestClusterError::Timeout {
            what: what.to_owned(),
            bound,
            nodes: self.describe(),
        }
    }

    /// Kills a node as a crash would: it sends nothing more, and data that is not on disk is lost.
    ///
    /// # Errors
    /// [`TestClusterError::NoSuchNode`], [`TestClusterError::NotRunning`].
    pub async fn kill(&mut self, name: &str) -> Result<(), TestClusterError> {
        self.running(name)?;
        let running = self.find_mut(name)?.running.take();
        if let Some(running) = running {
            running.kill().await;
        }
        self.changed.send_replace(());
        Ok(())
    }

    /// Starts a node again with its data and address. Kills it first if it is running. The node may
    /// not be a member yet when this returns.
    ///
    /// # Errors
    /// [`TestClusterError::NoSuchNode`], [`TestClusterError::Start`].
    pub async fn restart(&mut self, name: &str) -> Result<(), TestClusterError> {
        match self.kill(name).await {
            Ok(()) | Err(TestClusterError::NotRunning(_)) => {}
            Err(error) => return Err(error),
        }
        let builder = self.builder(name)?;
        let changed = self.changed.clone();
        self.find_mut(name)?.run(builder, &changed).await
    }

    /// Drops all traffic between these nodes and all others, as a network partition would. A
    /// restart of a node ends its isolation.
    ///
    /// # Errors
    /// [`TestClusterError::NoSuchNode`], [`TestClusterError::NotRunning`]. Then no node is
    /// isolated.
    pub fn isolate(&self, names: &[&str]) -> Result<(), TestClusterError> {
        let nodes: Vec<&Node> = names
            .iter()
            .map(|name| self.running(name))
            .collect::<Result<_, _>>()?;
        for running in nodes {
            running.filter().isolate([]);
        }
        Ok(())
    }

    /// Ends all isolation.
    pub fn heal(&self) {
        self.nodes
            .values()
            .filter_map(|node| node.running.as_ref())
            .for_each(|running| running.filter().heal());
    }

    /// Stops all nodes gracefully, and waits until they have ended.
    pub async fn stop(mut self) {
        let mut stopping = JoinSet::new();
        for running in self
            .nodes
            .values_mut()
            .filter_map(|node| node.running.take())
        {
            stopping.spawn(running.stop());
        }
        while stopping.join_next().await.is_some() {}
    }

    fn find(&self, name: &str) -> Result<&TestNode, TestClusterError> {
        self.nodes
            .values()
            .find(|node| node.name.as_str() == name)
            .ok_or_else(|| self.no_such_node(name))
    }

    fn find_mut(&mut self, name: &str) -> Result<&mut TestNode, TestClusterError> {
        let unknown = self.no_such_node(name);
        self.nodes
            .values_mut()
            .find(|node| node.name.as_str() == name)
            .ok_or(unknown)
    }

    fn no_such_node(&self, name: &str) -> TestClusterError {
        let known: Vec<&str> = self.nodes.keys().map(NodeName::as_str).collect();
        TestClusterError::NoSuchNode {
            typed: name.to_owned(),
            known: known.join(", "),
        }
    }

    fn running(&self, name: &str) -> Result<&Node, TestClusterError> {
        let node = self.find(name)?;
        node.running
            .as_ref()
            .ok_or_else(|| TestClusterError::NotRunning(node.name.clone()))
    }

    /// The state of each node, one line each, for errors.
    fn describe(&self) -> String {
        let line = |node: &TestNode| {
            let Some(running) = &node.running else {
                return format!("{}: killed", node.name);
            };
            let status = running.handle().status();
            if let Some(reason) = status.stopped {
                return format!("{}: stopped: {reason}", node.name);
            }
            let phase = match status.machine.phase {
                Phase::Starting => "starting",
                Phase::Joining => "joining",
                Phase::Resuming => "resuming",
                Phase::Member => "a member",
                Phase::Resyncing => "resyncing",
                Phase::Stopped => "stopped",
            };
            let Some(view) = running.handle().view() else {
                return format!("{}: {phase}, no view yet", node.name);
            };
            let known: Vec<&str> = view
                .cluster_state
                .members()
                .values()
                .map(|member| member.name.as_str())
                .collect();
            format!(
                "{}: {phase}, at {}, knows {}",
                node.name,
                view.cluster_state.position(),
                known.join(" ")
            )
        };
        self.nodes.values().map(line).collect::<Vec<_>>().join("\n")
    }
}

impl std::fmt::Debug for TestCluster {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.describe())
    }
}
