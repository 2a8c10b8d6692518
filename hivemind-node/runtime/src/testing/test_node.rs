//! One node of a test cluster: its name, data directory and address stay the same over restarts.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::sync::atomic::{AtomicU8, Ordering};

use hivemind_core::ids::NodeName;
use tokio::sync::watch;

use super::TestClusterError;
use crate::node::{Node, NodeBuilder};

/// Changes the builder of a node before it starts.
pub(super) type ConfigureNode = dyn Fn(&NodeName, NodeBuilder) -> NodeBuilder + Send + Sync;

/// A node of the cluster, running or not.
pub(super) struct TestNode {
    pub(super) name: NodeName,
    pub(super) folder: PathBuf,
    /// The system chooses the port at the first start. Later starts use it again.
    pub(super) listen: SocketAddr,
    pub(super) voter: bool,
    pub(super) running: Option<Node>,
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
pub(super) fn unique_loopback_address() -> IpAddr {
    static CLUSTERS: AtomicU8 = AtomicU8::new(1);
    let [.., high, low] = std::process::id().to_be_bytes();
    let cluster = CLUSTERS.fetch_add(1, Ordering::Relaxed);
    IpAddr::V4(Ipv4Addr::new(127, high | 1, low, cluster))
}
