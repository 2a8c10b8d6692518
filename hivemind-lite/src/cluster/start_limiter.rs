//! Limits how many nodes start at the same time. A joining node connects to all its neighbors, so
//! if hundreds start at once, their handshakes time out.

use std::sync::Arc;
use std::time::Duration;

use hivemind_core::machine::Phase;
use hivemind_runtime::NodeHandle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Maximum number of nodes that start at the same time.
const MAX_STARTING: usize = 16;
/// A node that takes longer to join no longer delays the others.
const JOIN_TIMEOUT: Duration = Duration::from_secs(30);

/// Lets nodes start in the order of their requests. Clones share the same limit.
#[derive(Clone, Debug)]
pub(super) struct StartLimiter(Arc<Semaphore>);

/// The permission to start a node.
#[derive(Debug)]
pub(super) struct StartPermit(OwnedSemaphorePermit);

impl StartLimiter {
    pub(super) fn new() -> Self {
        StartLimiter(Arc::new(Semaphore::new(MAX_STARTING)))
    }

    /// Waits for the permission to start a node. Returns `None` if the process is stopping.
    pub(super) async fn acquire(&self) -> Option<StartPermit> {
        self.0.clone().acquire_owned().await.ok().map(StartPermit)
    }

    /// Prevents all further starts.
    pub(super) fn close(&self) {
        self.0.close();
    }
}

impl StartPermit {
    /// Lets the next node start when this one is a member, or after [`JOIN_TIMEOUT`].
    pub(super) fn release_after_join(self, handle: NodeHandle) {
        // Not supervised: any end of the task releases the permit.
        tokio::spawn(async move {
            let joined = handle.wait_for_status(|status| status.machine.phase == Phase::Member);
            let _ = tokio::time::timeout(JOIN_TIMEOUT, joined).await;
            drop(self.0);
        });
    }
}
