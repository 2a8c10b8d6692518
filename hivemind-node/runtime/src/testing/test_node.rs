//! One node of a test cluster: its name, data directory and address stay the same over restarts.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use hivemind_core::ids::NodeName;
use hivemind_core::settings::Settings;
use tokio::sync::watch;

use super::TestClusterError;
use crate::node::{Node, NodeBuilder};

/// Changes the builder of a node before it starts.
pub(super) type ConfigureNode = dyn Fn(&NodeName, NodeBuilder) -> NodeBuilder + Send + Sync;

/// Starts the nodes of one cluster with their common settings.
pub(super) struct NodeFactory {
    folder: PathBuf,
    address: IpAddr,
    settings: Settings,
    configure: Arc<ConfigureNode>,
}

/// A node of the cluster, running or not.
pub(super) struct TestNode {
    pub(super) name: NodeName,
    folder: PathBuf,
    /// The system chooses the port at the first start. Later starts use it again.
    pub(super) listen: SocketAddr,
    pub(super) seeds: Vec<SocketAddr>,
    voter: bool,
    pub(super) running: Option<Node>,
}

impl NodeFactory {
    pub(super) fn new(folder: &Path, settings: Settings, configure: Arc<ConfigureNode>) -> Self {
        NodeFactory {
            folder: folder.to_owned(),
            address: unique_loopback_address(),
            settings,
            configure,
        }
    }

    pub(super) fn node(&self, name: NodeName, voter: bool) -> TestNode {
        let folder = self.folder.join(name.as_str());
        TestNode {
            name,
            folder,
            listen: SocketAddr::new(self.address, 0),
            seeds: Vec::new(),
            voter,
            running: None,
        }
    }

    pub(super) fn builder(&self, node: &TestNode, creates_cluster: bool) -> NodeBuilder {
        let builder = if creates_cluster {
            Node::create(node.name.as_str(), &node.folder)
        } else {
            Node::join(node.name.as_str(), &node.folder).voter(node.voter)
        };
        let builder = builder
            .listen(node.listen)
            .seeds(node.seeds.clone())
            .settings(self.settings.clone());
        (self.configure)(&node.name, builder)
    }
}

impl TestNode {
    /// Starts the node. Notifies `changed` of each change of its view.
    pub(super) async fn run(
        &mut self,
        builder: NodeBuilder,
        changed: &watch::Sender<()>,
    ) -> Result<(), TestClusterError> {
        let started = builder.start().await;
        let started = started.map_err(|source| TestClusterError::Start {
            name: self.name.clone(),
            source,
        })?;
        let mut views = started.handle().clone();
        let changed = changed.clone();
        // The task ends with the node.
        tokio::spawn(async move {
            while views.changed().await.is_some() {
                changed.send_replace(());
            }
            changed.send_replace(());
        });
        self.listen = started.local_addr();
        self.running = Some(started);
        Ok(())
    }
}

/// A different loopback address for each cluster. The system assigns ports per address, so other
/// clusters do not take the ports of nodes that are down.
fn unique_loopback_address() -> IpAddr {
    static CLUSTERS: AtomicU8 = AtomicU8::new(1);
    let [.., high, low] = std::process::id().to_be_bytes();
    let cluster = CLUSTERS.fetch_add(1, Ordering::Relaxed);
    IpAddr::V4(Ipv4Addr::new(127, high | 1, low, cluster))
}
