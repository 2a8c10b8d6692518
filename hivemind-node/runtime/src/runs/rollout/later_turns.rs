//! What later rollouts of a service mean for this host: they can replace its turn, or keep it
//! drained while it catches up.
//!
//! Only the region knows them. If it does not respond, a turn continues as if there were none,
//! because a turn that has begun needs no quorum.

use std::time::Duration;

use hivemind_client::Consistency;
use hivemind_client::internal::{Requests as _, requests};
use hivemind_core::wire::feature::V0_1_4;
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::run::RunId;
use hivemind_records::internal::TurnOutlook;
use tokio::time::timeout;

use crate::NodeHandle;

/// Enough for an election. The executor may repeat its request meanwhile, which does no harm.
const READ_TIMEOUT: Duration = Duration::from_secs(3);

/// `None` without the feature, and if the region does not respond.
pub(super) async fn outlook(node: &NodeHandle, id: RunId, service: &str) -> Option<TurnOutlook> {
    if !node.view()?.cluster_state.has_feature(V0_1_4) {
        return None;
    }
    let query = requests::LaterTurns {
        id,
        service: service.to_owned(),
        host: node.status().machine.name,
    };
    let region = node.region(RegionName::GLOBAL);
    match timeout(READ_TIMEOUT, region.read(query, Consistency::Latest)).await {
        Ok(Ok(outlook)) => return Some(outlook),
        Ok(Err(error)) => tracing::debug!(run = %id, %error, "cannot read the later rollouts"),
        Err(_elapsed) => tracing::debug!(run = %id, "the read of the later rollouts timed out"),
    }
    None
}

/// The error makes the executor refuse the command, which the region records as a cancellation.
pub(super) async fn refuse_if_replaced(
    node: &NodeHandle,
    id: RunId,
    service: &str,
) -> Result<(), String> {
    match outlook(node, id, service)
        .await
        .and_then(|outlook| outlook.replaced_by)
    {
        Some(later) => Err(format!("replaced by run {later}")),
        None => Ok(()),
    }
}
