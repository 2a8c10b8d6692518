//! Decides whether the site of this host is partitioned. The voters' mark cannot: it arrives only
//! when the link returns.

use std::time::Duration;

use hivemind_core::wire::region::RegionName;
use tokio::time::{Instant, sleep};

use crate::NodeHandle;

/// A request without a response makes the node probe the voters at this interval. An election is
/// shorter.
const DOUBT_INTERVAL: Duration = Duration::from_millis(1_500);
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// A site with most of the voters is never partitioned: it has a quorum, or its voters have failed.
pub(super) fn can_be_cut_off(node: &NodeHandle) -> bool {
    let Some(view) = node.view() else {
        return false;
    };
    let state = &view.cluster_state;
    let local_voters = state
        .voters()
        .filter(|voter| state.site_of(*voter) == view.site())
        .count();
    view.site().is_some() && 2 * local_voters <= state.voters().count()
}

pub(super) fn is_cut_off(node: &NodeHandle) -> bool {
    // A ship can take longer to become degraded than an entry lives, so the silence of the voters
    // counts too.
    let lacks_quorum = node.table_copies.silence.is_silent(RegionName::GLOBAL)
        || node.view().is_some_and(|view| view.condition.degraded);
    lacks_quorum && can_be_cut_off(node)
}

/// Probes the voters, unless their silence would change nothing.
pub(super) fn doubt(node: &NodeHandle) {
    if can_be_cut_off(node) && !is_cut_off(node) {
        node.table_copies.doubt_registry(node);
    }
}

/// A request waits for this beside its response.
pub(super) async fn until_cut_off(node: &NodeHandle) {
    let mut next_doubt = Instant::now() + DOUBT_INTERVAL;
    while !is_cut_off(node) {
        if Instant::now() >= next_doubt {
            doubt(node);
            next_doubt += DOUBT_INTERVAL;
        }
        sleep(CHECK_INTERVAL).await;
    }
}
