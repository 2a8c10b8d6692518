//! Passes the labels of this host to the role that publishes its services, so that all readers of
//! services know them.

use hivemind_sections::ServiceRegistry;
use hivemind_sections::catalog::ChangeRequest;
use tokio::sync::watch;

use super::own_services;
use crate::NodeHandle;
use crate::commands::Commands;

/// Never returns. The role forgets the labels in a crash, so this looks at each new version of the
/// config.
pub(crate) async fn publish_labels(node: &NodeHandle, mut commands: watch::Receiver<Commands>) {
    // After an orderly restart, the role continues with the former labels.
    let mut has_sent_any = !own_services(node).await.labels.is_empty();
    loop {
        let labels = commands.borrow_and_update().labels.clone();
        let seq = node.status().machine.own_seq;
        has_sent_any |= !labels.is_empty();
        if has_sent_any
            && let Some(registry) = node.role_handle::<ServiceRegistry>()
            && own_services(node).await.labels != labels
        {
            let request = ChangeRequest {
                labels: Some(labels),
                ..Default::default()
            };
            // The role reports it as a problem if it cannot publish.
            drop(registry.change(request).await);
        }
        tokio::select! {
            Ok(()) = commands.changed() => {}
            Some(_) = node.wait_for_status(|status| status.machine.own_seq != seq), if has_sent_any => {}
            else => std::future::pending::<()>().await,
        }
    }
}
