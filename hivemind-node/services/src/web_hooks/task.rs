//! Starts and stops the deliveries of a node.

use std::fmt;

use hivemind_base::supervisor::{TaskOwner as _, TaskTracker};
use hivemind_runtime::NodeHandle;
use tokio::sync::oneshot;

use super::{DelivererSettings, HttpProxy, WebHookDeliveries};

/// Delivers the webhooks of a node. Dropping it stops it without waiting.
///
/// Each node with an HTTP server needs one. So does each voter, because the voters share the
/// webhooks of nodes that have failed.
pub struct WebHookTask {
    deliveries: WebHookDeliveries,
    stop: oneshot::Sender<()>,
    tasks: TaskTracker,
}

impl WebHookTask {
    /// Starts to deliver. Call it in a tokio runtime with time and io enabled.
    pub fn start(node: NodeHandle, settings: DelivererSettings) -> Self {
        Self::start_with_proxy(node, settings, None)
    }

    /// Like [`start`](Self::start), with a proxy for HTTPS receivers.
    pub fn start_with_proxy(
        node: NodeHandle,
        settings: DelivererSettings,
        proxy: Option<HttpProxy>,
    ) -> Self {
        let (stop, stopped) = oneshot::channel();
        let deliveries = WebHookDeliveries::with_proxy(settings, proxy);
        let tasks = TaskTracker::new();
        let shared = deliveries.clone();
        let workers = tasks.clone();
        let mut supervisor = node.supervisor("assigns web-hooks");
        tasks.spawn(async move {
            tokio::select! {
                () = async { while supervisor.must_restart(shared.clone().run(node.clone(), workers.clone()), node.stopping()).await {} } => {}
                _ = stopped => {}
            }
        });
        WebHookTask {
            deliveries,
            stop,
            tasks,
        }
    }

    /// What the routes of the HTTP server need.
    pub fn deliveries(&self) -> WebHookDeliveries {
        self.deliveries.clone()
    }

    /// Stops the deliveries. When this returns, all tasks have ended.
    pub async fn stop(self) {
        drop(self.stop);
        self.tasks.wait_until_empty().await;
    }
}

impl fmt::Debug for WebHookTask {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("WebHookTask")
            .field("settings", self.deliveries.settings())
            .finish_non_exhaustive()
    }
}
