//! Tells the region `global` whose secrets the queue stores. After a theft of this host, the
//! operator must replace them.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_client::internal::{Operation, wire};
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::regions::GLOBAL;
use hivemind_core::view::View;
use hivemind_core::wire::access::CredentialId;
use tokio::time::sleep;

use crate::NodeHandle;

const RETRY_DELAY: Duration = Duration::from_secs(3);

/// Ends only if the node has stopped.
pub(super) async fn report_credentials(node: &NodeHandle) {
    let stored: Vec<_> = node.queues.regions.lock().values().cloned().collect();
    for queue in stored {
        // The sender of the queue shows an error as a problem.
        let found = queue
            .run(|store| store.credentials())
            .await
            .unwrap_or_default();
        node.queues
            .credentials
            .send_modify(|credentials| credentials.extend(found));
    }
    // Most hosts have nothing to report, and need not wake for each view.
    node.queues
        .credentials
        .subscribe()
        .wait_for(|credentials| !credentials.is_empty())
        .await
        .expect("the node has the sender of the channel");
    let generation_of = |view: &View| view.cluster_state.epoch().generation;
    while let Some(generation) = node
        .wait_for_view(|_| true)
        .await
        .map(|view| generation_of(&view))
    {
        tokio::select! {
            () = report_each_once(node) => {}
            // A recovery may have lost the reports.
            recovered = node.wait_for_view(|view| generation_of(view) != generation) => {
                if recovered.is_none() {
                    return;
                }
            }
        }
    }
}

async fn report_each_once(node: &NodeHandle) {
    let mut credentials = node.queues.credentials.subscribe();
    let mut reported = BTreeSet::new();
    loop {
        let next = credentials
            .borrow_and_update()
            .difference(&reported)
            .next()
            .copied();
        match next {
            Some(credential) => {
                // Boxed, because most hosts never need its memory.
                Box::pin(report(node, credential)).await;
                reported.insert(credential);
            }
            None => credentials
                .changed()
                .await
                .expect("the node has the sender of the channel"),
        }
    }
}

async fn report(node: &NodeHandle, credential: CredentialId) {
    let operation = Operation::ReportQueueCredential {
        host: node.status().machine.name,
        credential,
    };
    loop {
        let request = GroupRequest::from(wire::encode_operation(&operation));
        if matches!(
            node.propose_to_group(GLOBAL, request).await,
            GroupOutcome::Applied { .. }
        ) {
            return;
        }
        sleep(RETRY_DELAY).await;
    }
}
