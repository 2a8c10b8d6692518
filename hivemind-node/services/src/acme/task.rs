//! Starts and stops the work of one proxy.

use std::convert::Infallible;
use std::time::Duration;

use hivemind_base::supervisor::{TaskOwner as _, TaskTracker};
use hivemind_runtime::NodeHandle;
use hivemind_sections::ProxyHandle;
use tokio::sync::{oneshot, watch};
use tokio::time::sleep;

use crate::acme::follower::Follower;
use crate::acme::orderer::Orderer;
use crate::acme::prober;
use crate::acme::table::Table;

/// Gets and renews the automatic certificates of a node, if that is a proxy. Dropping it stops it
/// without waiting.
pub struct AcmeTask {
    stop: oneshot::Sender<()>,
    tasks: TaskTracker,
}

impl AcmeTask {
    /// Call it in a tokio runtime with time and io enabled.
    pub fn start(node: NodeHandle) -> Self {
        let (stop, stopped) = oneshot::channel();
        let tasks = TaskTracker::new();
        let mut supervisor = node.supervisor("orders certificates");
        tasks.spawn(async move {
            let supervised =
                async { while supervisor.must_restart(run(&node), node.stopping()).await {} };
            tokio::select! {
                () = supervised => {}
                _ = stopped => {}
            }
        });
        AcmeTask { stop, tasks }
    }

    /// Stops the work. Another proxy continues the open orders.
    pub async fn stop(self) {
        drop(self.stop);
        self.tasks.wait_until_empty().await;
    }
}

/// Returns when the node stops.
async fn run(node: &NodeHandle) {
    tokio::select! {
        () = node.stopping() => {}
        never = run_on_proxy(node) => match never {},
    }
}

async fn run_on_proxy(node: &NodeHandle) -> Infallible {
    node.wait_for_view(|view| {
        let own = view.member(view.node);
        own.is_some_and(|own| own.performs("nginx"))
    })
    .await;
    let role = loop {
        match node.role_handle::<Box<dyn ProxyHandle>>() {
            Some(role) => break role,
            // The role has not started yet. Its first configuration should have the certificates.
            None => sleep(Duration::from_millis(20)).await,
        }
    };
    let proxy = node.status().machine.name.to_string();
    let (sender, tables) = watch::channel(Table::default());
    let follower = Follower::new(node.clone(), proxy.clone(), role, sender);
    let orderer = Orderer::new(node.clone(), proxy.clone(), tables.clone());
    // Boxed, because their states are large, and most nodes are not proxies.
    tokio::select! {
        never = Box::pin(follower.run()) => never,
        never = Box::pin(orderer.run()) => never,
        never = Box::pin(prober::run(node, &proxy, tables)) => never,
    }
}
