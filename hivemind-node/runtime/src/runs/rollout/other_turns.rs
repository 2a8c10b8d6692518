//! What the other turns mean for this host. Later rollouts can replace its turn, or keep it drained
//! while it catches up. The other hosts of its rollout can stop it, or repair an instance for it.
//!
//! Only the region knows them. If it does not respond, a turn continues as if there were none,
//! because a turn that has begun needs no quorum.

use std::time::Duration;

use hivemind_client::Consistency;
use hivemind_client::internal::{Requests as _, requests};
use hivemind_core::wire::region::RegionName;
use hivemind_core::wire::run::RunId;
use hivemind_records::{RolloutProgress, TurnChange, TurnOutlook};
use tokio::time::timeout;

use crate::NodeHandle;

/// Enough for an election. The executor may retry its request meanwhile, which does no harm.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

/// `None` if the region does not respond.
async fn send<T, E: std::fmt::Display>(request: impl Future<Output = Result<T, E>>) -> Option<T> {
    match timeout(REQUEST_TIMEOUT, request).await {
        Ok(Ok(response)) => return Some(response),
        Ok(Err(error)) => tracing::debug!(%error, "a request about a rollout has failed"),
        Err(_elapsed) => tracing::debug!("a request about a rollout timed out"),
    }
    None
}

pub(super) async fn outlook(node: &NodeHandle, id: RunId, service: &str) -> Option<TurnOutlook> {
    let query = requests::LaterTurns {
        id,
        service: service.to_owned(),
        host: node.status().machine.name,
    };
    let region = node.region(RegionName::GLOBAL);
    send(region.read(query, Consistency::Latest)).await
}

pub(super) async fn progress(node: &NodeHandle, id: RunId) -> Option<RolloutProgress> {
    let host = node.status().machine.name;
    let query = requests::OtherTurns { id, host };
    let region = node.region(RegionName::GLOBAL);
    send(region.read(query, Consistency::Latest)).await
}

/// Returns whether the change has had an effect, or `None` if that is unknown.
pub(super) async fn change_turn(node: &NodeHandle, id: RunId, change: TurnChange) -> Option<bool> {
    let host = node.status().machine.name;
    let operation = requests::ChangeTurn { id, host, change };
    let region = node.region(RegionName::GLOBAL);
    send(Box::pin(region.propose(operation))).await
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
