//! Starts and stops the work of one proxy.

use std::convert::Infallible;
use std::time::{Duration, SystemTime};

use hivemind_client::ClientError;
use hivemind_client::internal::Refused as _;
use hivemind_runtime::NodeHandle;
use hivemind_sections::internal::ProxyHandle;
use hivemind_supervisor::{Backoff, TaskOwner as _, TaskTracker};
use hivemind_types::internal::Symptom;
use hivemind_types::problem::ProblemKind;
use hivemind_types::wire::feature::V0_1_5;
use ring::rand::SystemRandom;
use tokio::sync::{oneshot, watch};
use tokio::time::sleep;

use crate::follower::Follower;
use crate::orderer::Orderer;
use crate::table::Table;

/// The pauses after errors of the region.
const RETRIES: Backoff = Backoff::new(Duration::from_millis(250), Duration::from_secs(5));
/// An error is a problem after this many in a row.
const TOLERATED_ERRORS: u32 = 5;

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
        own.is_some_and(|own| own.performs("nginx")) && view.cluster_state.has_feature(V0_1_5)
    })
    .await;
    let role = loop {
        match node.role_handle::<Box<dyn ProxyHandle>>() {
            Some(role) => break role,
            // The role has not started yet.
            None => sleep(Duration::from_millis(250)).await,
        }
    };
    let proxy = node.status().machine.name.to_string();
    let (sender, tables) = watch::channel(Table::default());
    let follower = Follower::new(node.clone(), proxy.clone(), role, sender).await;
    let orderer = Orderer::new(node.clone(), proxy, tables);
    // Boxed, because their states are large, and most nodes are no proxies.
    tokio::select! {
        never = Box::pin(follower.run()) => never,
        never = Box::pin(orderer.run()) => never,
    }
}

/// Pauses after errors of the region, and shows those that last as a problem.
pub(crate) struct LastingError {
    node: NodeHandle,
    /// The name of the problem.
    name: &'static str,
    count: u32,
}

impl LastingError {
    pub(crate) fn new(node: &NodeHandle, name: &'static str) -> Self {
        LastingError {
            node: node.clone(),
            name,
            count: 0,
        }
    }

    pub(crate) fn clear(&mut self) {
        if std::mem::take(&mut self.count) > TOLERATED_ERRORS {
            self.node.report_symptoms(self.name, Vec::new());
        }
    }

    /// Also pauses briefly after a success, so that no fault can cause a busy loop.
    pub(crate) async fn pause_after(&mut self, result: Result<(), ClientError>) {
        match result {
            Err(error) if !error.is_conflict() => {
                tracing::debug!(%error, "cannot use the table of the certificates");
                self.count = self.count.saturating_add(1);
                // A missing quorum is a problem of its own.
                if self.count > TOLERATED_ERRORS && !error.is_temporary() {
                    let message =
                        format!("this proxy cannot renew automatic certificates: {error}");
                    let symptom = Symptom::new(ProblemKind::Role, self.name, message);
                    self.node.report_symptoms(self.name, vec![symptom]);
                }
            }
            // With a conflict, another proxy was faster.
            Ok(()) | Err(_) => self.clear(),
        }
        sleep(RETRIES.delay_after(self.count)).await;
    }
}

/// The seconds since 1970.
pub(crate) fn now() -> u64 {
    SystemTime::UNIX_EPOCH
        .elapsed()
        .unwrap_or_default()
        .as_secs()
}

/// A number that only spreads work over time, so 0 is good enough after an error.
pub(crate) fn random() -> u64 {
    let bytes = ring::rand::generate(&SystemRandom::new());
    bytes.map_or(0, |bytes| u64::from_le_bytes(bytes.expose()))
}
