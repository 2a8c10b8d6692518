//! Sends the requests of a [`RegionClient`] through this node. The node finds the voters, and repeats requests that were lost.

use std::sync::Arc;

use hivemind_client::{Answered, BoxFuture, ClientError, Consistency, NodeAccess, NodeSide as _, RegionClient};
use hivemind_core::ids::GroupId;
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::regions::{GLOBAL, RegionAnswer, RegionCommand, RegionQuery, RegionResult};
use hivemind_core::wire::access::PresentedSecret;
use hivemind_core::wire::codec;
use hivemind_core::wire::region::RegionName;
use serde::Serialize;

use super::NodeHandle;

/// The maximum size of an encoded answer.
const MAX_ANSWER_BYTES: usize = 4 << 20;

impl NodeAccess for NodeHandle {
    fn change<'a>(&'a self, client: &'a RegionClient, command: &'a RegionCommand) -> BoxFuture<'a, Result<RegionResult, ClientError>> {
        Box::pin(propose(self, client, command))
    }

    fn answer<'a>(
        &'a self,
        client: &'a RegionClient,
        query: &'a RegionQuery,
        consistency: Consistency,
    ) -> BoxFuture<'a, Result<Answered, ClientError>> {
        Box::pin(answer(self, client, query, consistency))
    }

    fn label_of(&self, secret: &PresentedSecret) -> Option<Arc<str>> {
        Some(self.view()?.cluster_state.credential_of(&secret.hash())?.1.label.as_str().into())
    }

    fn is_running(&self) -> bool {
        NodeHandle::is_running(self)
    }
}

/// The Raft group of a region. It changes if the region is recovered.
pub(crate) fn group_of(node: &NodeHandle, region: &Arc<str>) -> Result<GroupId, ClientError> {
    if **region == *RegionName::GLOBAL {
        return Ok(GLOBAL);
    }
    let view = node.view().ok_or(ClientError::Unavailable)?;
    match RegionName::new(region).ok().and_then(|name| view.cluster_state.region(&name)) {
        Some((_, found)) if !found.has_started => Err(ClientError::NotReady { region: Arc::clone(region) }),
        Some((group, _)) => Ok(group),
        None => Err(ClientError::NoSuchRegion { region: Arc::clone(region) }),
    }
}

fn request<T: Serialize>(client: &RegionClient, body: &T) -> GroupRequest {
    GroupRequest { body: codec::encode(body).into(), credential: client.credential().cloned() }
}

async fn propose(node: &NodeHandle, client: &RegionClient, command: &RegionCommand) -> Result<RegionResult, ClientError> {
    match node.propose_to_group(group_of(node, client.region())?, request(client, command)).await {
        GroupOutcome::Applied { result, .. } | GroupOutcome::Denied { result } => {
            codec::decode::<RegionResult, MAX_ANSWER_BYTES>(&result).map_err(|_| ClientError::OutcomeUnknown)
        }
        GroupOutcome::Full { bytes, limit } => Err(ClientError::Full { bytes, limit }),
        GroupOutcome::NoDiskSpace => Err(ClientError::NoDiskSpace),
        GroupOutcome::TooLarge { bytes, limit } => Err(ClientError::TooLarge { bytes, limit }),
        GroupOutcome::NoLeader => Err(ClientError::Unavailable),
        GroupOutcome::Busy => Err(ClientError::Busy),
        GroupOutcome::Unknown => Err(ClientError::OutcomeUnknown),
        GroupOutcome::Invalid => Err(ClientError::Unsupported),
    }
}

async fn answer(node: &NodeHandle, client: &RegionClient, query: &RegionQuery, consistency: Consistency) -> Result<Answered, ClientError> {
    let view = node.view().filter(|_| client.uses_copies());
    if let Some(view) = &view {
        node.table_copies.note_read(node, view, client.region(), query);
    }
    let copied = |is_last_resort| {
        let view = view.as_ref().filter(|_| consistency == Consistency::Stale)?;
        let copied = node.table_copies.answer(query, client.region(), view, client.credential(), is_last_resort)?;
        Some((copied.answer, copied.stale_since))
    };
    if let Some(copied) = copied(false) {
        return Ok(copied);
    }
    if client.uses_copies()
        && consistency == Consistency::Stale
        && let Some(answer) = node.table_copies.wait_for_records(query, client.region(), || node.view(), client.credential()).await
    {
        return Ok((answer, None));
    }
    match ask_voters(node, client, query, consistency).await {
        Ok(answer) => Ok((answer, None)),
        Err(ClientError::Unavailable) => copied(true).ok_or(ClientError::Unavailable),
        Err(error) => Err(error),
    }
}

async fn ask_voters(
    node: &NodeHandle,
    client: &RegionClient,
    query: &RegionQuery,
    consistency: Consistency,
) -> Result<RegionAnswer, ClientError> {
    let is_linearizable = consistency == Consistency::Latest;
    let answer = node.query_group(group_of(node, client.region())?, request(client, query), is_linearizable).await;
    let answer = answer.ok_or(ClientError::Unavailable)?;
    match codec::decode::<RegionAnswer, MAX_ANSWER_BYTES>(&answer) {
        // The voter may not know yet what was created just now.
        Ok(RegionAnswer::Refused(_)) if !is_linearizable => Box::pin(ask_voters(node, client, query, Consistency::Latest)).await,
        Ok(answer) => Ok(answer),
        Err(_) => Err(ClientError::Unsupported),
    }
}
