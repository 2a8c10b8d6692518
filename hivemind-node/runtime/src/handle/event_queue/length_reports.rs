//! Tells the region `global` how long the queue is, but only after a change that lasts.

use std::time::Duration;

use hivemind_client::later::{self, LaterCommand};
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::regions::GLOBAL;
use tokio::sync::watch;
use tokio::time::sleep;

use super::region_queue::{Lengths, total};
use crate::handle::NodeHandle;

/// The time from a change to its report. With a link, most events are delivered by then, and need none.
const DELAY: Duration = Duration::from_secs(3);

/// Runs until the node has stopped.
pub(super) async fn report_lengths(node: &NodeHandle, lengths: &mut watch::Receiver<Lengths>) {
    let host = node.status().machine.name;
    let report = async {
        let mut reported = None;
        while lengths.wait_for(|lengths| !lengths.is_empty() && Some(total(lengths)) != reported).await.is_ok() {
            sleep(DELAY).await;
            let length = total(&lengths.borrow());
            if Some(length) != reported {
                let body = later::encode(&LaterCommand::ReportQueue { host: host.clone(), length }).into();
                let outcome = node.propose_to_group(GLOBAL, GroupRequest { body, credential: None }).await;
                reported = matches!(outcome, GroupOutcome::Applied { .. }).then_some(length);
            }
        }
    };
    tokio::select! {
        () = report => {}
        _ = node.stopped() => {}
    }
}
