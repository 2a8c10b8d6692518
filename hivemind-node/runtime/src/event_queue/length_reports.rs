//! Tells the region `global` how long the queue is, but only after a change that lasts.

use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use hivemind_client::internal::{Operation, QueueLength, Requests as _, requests, wire};
use hivemind_client::{ClientError, Consistency};
use hivemind_core::ids::NodeName;
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::regions::GLOBAL;
use hivemind_core::wire::region::RegionName;
use tokio::sync::{Notify, watch};
use tokio::time::{sleep, timeout};

use super::credential_reports::report_credentials;
use super::region_queue::{Lengths, total};
use crate::NodeHandle;

/// The time from a change to its report. With a link, most events are delivered by then, and need
/// none.
const DELAY: Duration = Duration::from_secs(3);
const MAX_RETRY_DELAY: Duration = Duration::from_mins(5);

/// Lets a host that leaves wait for its last report.
#[derive(Debug, Default)]
pub(super) struct Reports {
    confirmed: watch::Sender<Option<QueueLength>>,
    urgent: Notify,
}

impl Reports {
    /// Skips the delay, and ends when the region has this length.
    pub(super) async fn flush(&self, length: QueueLength) {
        self.urgent.notify_one();
        self.confirmed
            .subscribe()
            .wait_for(|confirmed| *confirmed == Some(length))
            .await
            .expect("this has a sender of the channel");
    }
}

/// Whether the region counts events for this host although it has no queue. They are those of a
/// former host with its name.
async fn has_inherited_report(node: &NodeHandle, host: &NodeName) -> bool {
    if node.wait_for_view(|_| true).await.is_none() {
        return false;
    }
    let region = node.region(RegionName::GLOBAL);
    let mut backoff = Backoff::new(DELAY, MAX_RETRY_DELAY);
    loop {
        match region.read(requests::Queues {}, Consistency::Latest).await {
            Ok(reports) => {
                return reports
                    .iter()
                    .any(|report| report.host == *host && report.length != QueueLength::default());
            }
            Err(ClientError::Unavailable | ClientError::Busy) => sleep(backoff.next_delay()).await,
            // A cluster without the region, or without the features for queues, has no reports.
            Err(_) => return false,
        }
    }
}

/// Also reports the credentials. Runs until the node has stopped.
pub(super) async fn report_lengths(
    node: &NodeHandle,
    lengths: &mut watch::Receiver<Lengths>,
    may_inherit: bool,
) {
    let host = node.status().machine.name;
    let Reports { confirmed, urgent } = &node.queues.reports;
    let report = async {
        // Boxed, because it runs only once.
        let has_inherited = may_inherit
            && tokio::select! {
                has_inherited = Box::pin(has_inherited_report(node, &host)) => has_inherited,
                _ = lengths.wait_for(|lengths| !lengths.is_empty()) => false,
            };
        let mut reported = None;
        while lengths
            .wait_for(|lengths| {
                (has_inherited || !lengths.is_empty()) && Some(total(lengths)) != reported
            })
            .await
            .is_ok()
        {
            let _ = timeout(DELAY, urgent.notified()).await;
            let length = total(&lengths.borrow());
            if Some(length) != reported {
                confirmed.send_replace(None);
                let body = wire::encode_operation(&Operation::ReportQueue {
                    host: host.clone(),
                    length,
                });
                let outcome = node
                    .propose_to_group(GLOBAL, GroupRequest::from(body))
                    .await;
                reported = matches!(outcome, GroupOutcome::Applied { .. }).then_some(length);
                confirmed.send_replace(reported);
            }
        }
    };
    tokio::select! {
        () = report => {}
        () = report_credentials(node) => {}
        _ = node.stopped() => {}
    }
}
