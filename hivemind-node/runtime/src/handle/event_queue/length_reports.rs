//! Tells the region `global` how long the queue is, but only after a change that lasts.

use std::time::Duration;

use hivemind_client::internal::{Operation, wire};
use hivemind_client::later::QueueLength;
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::regions::GLOBAL;
use tokio::sync::{Notify, watch};
use tokio::time::timeout;

use super::credential_reports::report_credentials;
use super::region_queue::{Lengths, total};
use crate::handle::NodeHandle;

/// The time from a change to its report. With a link, most events are delivered by then, and need none.
const DELAY: Duration = Duration::from_secs(3);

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
        self.confirmed.subscribe().wait_for(|confirmed| *confirmed == Some(length)).await.expect("this has a sender of the channel");
    }
}

/// Also reports the credentials. Runs until the node has stopped.
pub(super) async fn report_lengths(node: &NodeHandle, lengths: &mut watch::Receiver<Lengths>) {
    let host = node.status().machine.name;
    let Reports { confirmed, urgent } = &node.queues.reports;
    let report = async {
        let mut reported = None;
        while lengths.wait_for(|lengths| !lengths.is_empty() && Some(total(lengths)) != reported).await.is_ok() {
            let _ = timeout(DELAY, urgent.notified()).await;
            let length = total(&lengths.borrow());
            if Some(length) != reported {
                confirmed.send_replace(None);
                let body = wire::encode_operation(&Operation::ReportQueue { host: host.clone(), length }).into();
                let outcome = node.propose_to_group(GLOBAL, GroupRequest { body, credential: None }).await;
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
