//! Reports a queue that does not advance although its host has contact. The voters learn that with
//! the host's other problems.

use std::time::Duration;

use hivemind_core::problem::ProblemKind;
use hivemind_core::view::View;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::region_queue::RegionQueue;
use crate::NodeHandle;

/// A queue has stalled after this many seconds of contact without progress. A ship can take 32 s to
/// notice that a contact has ended.
const STALL_TIMEOUT_SECONDS: u32 = 40;

/// Shows the problem while it lasts. It never returns.
pub(super) async fn report_stalls(node: &NodeHandle, queue: &RegionQueue, progress: &Notify) {
    let region = &queue.region;
    let source = format!("queue stall {region}");
    let problem = format!(
        "queued events for the region {region} do not advance, although this host has contact with the cluster; check that the region has \
         a leader with `hivemind voters`, and that the link stays up for ten seconds at a time"
    );
    loop {
        node.set_problems_of(&source, ProblemKind::Region, None);
        until_stalled(
            || queue.until_events_wait(),
            || node.view().is_some_and(|view| has_contact(&view)),
            progress,
        )
        .await;
        node.set_problems_of(&source, ProblemKind::Region, Some(problem.clone()));
        progress.notified().await;
    }
}

pub(super) fn has_contact(view: &View) -> bool {
    if view.cluster_state.is_aboard(view.node) {
        view.home_voter_of(view.node).is_some()
    } else {
        !view.condition.degraded
    }
}

/// Adds up the contacts since the last progress, because each one may be short.
async fn until_stalled<F: Future<Output = ()>>(
    until_events_wait: impl Fn() -> F,
    has_contact: impl Fn() -> bool,
    progress: &Notify,
) {
    let mut seconds = 0;
    while seconds < STALL_TIMEOUT_SECONDS {
        until_events_wait().await;
        tokio::select! {
            biased;
            () = progress.notified() => seconds = 0,
            () = sleep(Duration::from_secs(1)) => seconds += u32::from(has_contact()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::pin::pin;

    use tokio::time::timeout;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_contacts_without_progress_add_up_to_a_stall() {
        let is_up = Cell::new(false);
        let progress = Notify::new();
        let mut stall = pin!(until_stalled(|| async {}, || is_up.get(), &progress));
        let mut stalls_within = async |seconds: u64, has_contact: bool| {
            is_up.set(has_contact);
            timeout(Duration::from_secs(seconds), &mut stall)
                .await
                .is_ok()
        };
        assert!(!stalls_within(30, true).await);
        progress.notify_one();
        assert!(!stalls_within(30, true).await);
        assert!(!stalls_within(600, false).await);
        assert!(stalls_within(15, true).await);
    }
}
