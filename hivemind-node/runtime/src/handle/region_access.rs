//! Sends the requests of a [`RegionClient`] through this node. The node finds the voters, and repeats requests that were lost.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_client::later::{self, LaterAnswer, LaterCommand, LaterQuery};
use hivemind_client::{Answered, BoxFuture, Changed, ClientError, Consistency, NodeAccess, NodeSide as _, RegionClient, Retry};
use hivemind_core::groups::AccessError;
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::regions::{
    NewRecord, ReadStart, RegionAnswer, RegionCommand, RegionError, RegionQuery, RegionResult, Revision, StreamName,
};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::access::PresentedSecret;
use hivemind_core::wire::codec;
use hivemind_core::wire::feature::{RECORDS_2, RECORDS_3, SITES};
use hivemind_core::wire::region::RegionName;

use super::NodeHandle;
use super::event_queue::EventQueue;
use super::group_calls::{group_of, result_of};

/// The maximum size of an encoded answer.
const MAX_ANSWER_BYTES: usize = 4 << 20;
/// A region follows the features of the cluster within this many pauses.
const FEATURE_PAUSES: u32 = 30;
const FEATURE_PAUSE: Duration = Duration::from_millis(100);
/// Each read has this long to succeed, even if the node seems to be offline.
const OFFLINE_GRACE: Duration = Duration::from_millis(100);

impl NodeAccess for NodeHandle {
    fn change<'a>(&'a self, client: &'a RegionClient, command: &'a RegionCommand) -> BoxFuture<'a, Result<RegionResult, ClientError>> {
        Box::pin(async { Ok(propose(self, client, codec::encode_exact(command)).await?.0) })
    }

    fn change_patiently<'a>(
        &'a self,
        client: &'a RegionClient,
        command: &'a RegionCommand,
    ) -> BoxFuture<'a, Result<RegionResult, ClientError>> {
        Box::pin(async { Ok(decode(&send(self, client, codec::encode_exact(command), true).await?)?.0) })
    }

    fn repeats_commands(&self) -> bool {
        true
    }

    fn fetch<'a>(&'a self, client: &'a RegionClient, command: &'a RegionCommand) -> BoxFuture<'a, Result<Changed, ClientError>> {
        Box::pin(fetch(self, client, command))
    }

    fn answer<'a>(
        &'a self,
        client: &'a RegionClient,
        query: &'a RegionQuery,
        consistency: Consistency,
    ) -> BoxFuture<'a, Result<Answered, ClientError>> {
        Box::pin(async move {
            let answered = answer(self, client, query, consistency).await?;
            // The copies of tables have no clock, and the query may have waited.
            if client.credential().is_some_and(|secret| has_ended(self, secret)) {
                return Ok((RegionAnswer::Refused(AccessError::UnknownCredential.into()), None));
            }
            Ok(answered)
        })
    }

    fn queue<'a>(
        &'a self,
        client: &'a RegionClient,
        stream: &'a StreamName,
        records: &'a [NewRecord],
        key: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), ClientError>> {
        Box::pin(EventQueue::of(self).add(client, stream, records, key))
    }

    fn revision_before<'a>(
        &'a self,
        client: &'a RegionClient,
        stream: &'a StreamName,
        time: Timestamp,
        consistency: Consistency,
    ) -> BoxFuture<'a, Result<Revision, ClientError>> {
        Box::pin(async move {
            // A table has no queued events, and its copy also answers without a voter.
            if self.table_copies.has_copy(client.region(), stream) || !self.view().is_some_and(|view| view.cluster_state.has_feature(SITES))
            {
                return Err(ClientError::Unsupported);
            }
            let query = LaterQuery::RevisionBefore(stream.clone(), time);
            let mut answer = ask_later(self, client, &query, consistency).await;
            // The voter may not know yet what was created just now.
            if consistency == Consistency::Stale && matches!(answer, Err(ClientError::Refused(_))) {
                answer = ask_later(self, client, &query, Consistency::Latest).await;
            }
            if let LaterAnswer::Revision(revision) = answer? { Ok(revision) } else { Err(ClientError::Unsupported) }
        })
    }

    fn api_node(&self) -> Option<&dyn hivemind_client::ApiNode> {
        Some(self)
    }

    fn label_of(&self, secret: &PresentedSecret) -> Option<Arc<str>> {
        Some(self.view()?.cluster_state.credential_of(&secret.hash())?.1.label.as_str().into())
    }

    fn is_running(&self) -> bool {
        NodeHandle::is_running(self)
    }
}

/// Whether this node knows that the lifetime or overlap of a secret is over.
fn has_ended(node: &NodeHandle, secret: &PresentedSecret) -> bool {
    let Some(view) = node.view() else { return false };
    let found = view.cluster_state.credential_table().find(&secret.hash(), node.wall_time());
    found.is_some_and(|(_, status)| !status.is_valid())
}

fn request(client: &RegionClient, body: impl Into<Bytes>) -> GroupRequest {
    GroupRequest { body: body.into(), credential: client.credential().cloned() }
}

/// An older voter would take a later request for an invalid one.
fn require_later_requests(node: &NodeHandle) -> Result<(), ClientError> {
    node.view().ok_or(ClientError::Unavailable)?.cluster_state.has_feature(RECORDS_2).then_some(()).ok_or(ClientError::Unsupported)
}

/// Like [`RegionClient::change`], for a command that came after the first release.
///
/// # Errors
/// [`ClientError::Unsupported`] until the cluster has enabled its feature.
pub async fn propose_later(node: &NodeHandle, client: &RegionClient, command: &LaterCommand) -> Result<RegionResult, ClientError> {
    require_later_requests(node)?;
    match propose(node, client, later::encode(command)).await?.0 {
        RegionResult::Refused(error) => Err(error.into()),
        result => Ok(result),
    }
}

/// Like [`RegionClient::ask`], for a query that came after the first release.
///
/// # Errors
/// [`ClientError::Unsupported`] until the cluster has enabled its feature.
pub async fn ask_later(
    node: &NodeHandle,
    client: &RegionClient,
    query: &LaterQuery,
    consistency: Consistency,
) -> Result<LaterAnswer, ClientError> {
    require_later_requests(node)?;
    let answer =
        node.query_group(group_of(node, client.region())?, request(client, later::encode(query)), consistency == Consistency::Latest).await;
    match codec::decode::<LaterAnswer, MAX_ANSWER_BYTES>(&answer.ok_or(ClientError::Unavailable)?) {
        Ok(LaterAnswer::Answer(RegionAnswer::Refused(error))) => Err(error.into()),
        answer => answer.map_err(|_| ClientError::Unsupported),
    }
}

async fn fetch(node: &NodeHandle, client: &RegionClient, command: &RegionCommand) -> Result<Changed, ClientError> {
    if require_later_requests(node).is_ok() {
        match propose(node, client, later::encode(&LaterCommand::WithRecords(command.clone()))).await {
            // Nothing was changed. A region follows the feature a moment after the cluster.
            Err(ClientError::Unsupported) => {}
            result => return result,
        }
    }
    propose(node, client, codec::encode(command)).await
}

async fn propose(node: &NodeHandle, client: &RegionClient, command: Vec<u8>) -> Result<Changed, ClientError> {
    decode(&propose_encoded(node, client, command).await?)
}

fn decode(result: &[u8]) -> Result<Changed, ClientError> {
    later::decode_result(result).ok_or(ClientError::OutcomeUnknown)
}

async fn propose_step(
    node: &NodeHandle,
    client: &RegionClient,
    retry: &Retry,
    command: Bytes,
    is_patient: bool,
) -> Result<GroupOutcome, ClientError> {
    let group = group_of(node, client.region())?;
    let step = request(client, retry.wrap(command.clone()));
    for _ in 0..FEATURE_PAUSES {
        match node.send_command(group, step.clone(), is_patient).await {
            GroupOutcome::Invalid => tokio::time::sleep(FEATURE_PAUSE).await,
            GroupOutcome::Applied { position, result } => {
                return Ok(GroupOutcome::Applied { position, result: retry.finish(&command, result) });
            }
            outcome => return Ok(outcome),
        }
    }
    Ok(GroupOutcome::Invalid)
}

pub(crate) async fn propose_encoded(node: &NodeHandle, client: &RegionClient, command: Vec<u8>) -> Result<Bytes, ClientError> {
    send(node, client, command, false).await
}

pub(crate) async fn propose_patiently(node: &NodeHandle, client: &RegionClient, command: Vec<u8>) -> Result<Bytes, ClientError> {
    send(node, client, command, true).await
}

/// Every command of every route passes here, so none can forget its `Idempotency-Key`.
async fn send(node: &NodeHandle, client: &RegionClient, command: Vec<u8>, is_patient: bool) -> Result<Bytes, ClientError> {
    let command = Bytes::from(command);
    let outcome = match client.retry() {
        Some(retry) => Box::pin(propose_step(node, client, retry, command.clone(), is_patient)).await?,
        None => node.send_command(group_of(node, client.region())?, request(client, command.clone()), is_patient).await,
    };
    // A leader of an earlier version cannot decode such a command, so only this node can give the reason.
    if matches!(outcome, GroupOutcome::Invalid)
        && let Some(refusal) = later::refusal_of_long_subject(&command)
    {
        return Ok(codec::encode(&RegionResult::Refused(refusal)).into());
    }
    if matches!(outcome, GroupOutcome::Applied { .. }) {
        node.table_copies.silence.note_answer(client.region());
        if **client.region() == *RegionName::GLOBAL && node.view().is_some_and(|view| view.condition.degraded) {
            node.recent_commit.note();
        }
    }
    result_of(outcome)
}

/// The futures that wait for a change are boxed, because their state would make each read several times larger.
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
        && let Some(answer) =
            Box::pin(node.table_copies.wait_for_records(query, client.region(), || node.view(), client.credential())).await
    {
        return Ok((answer, None));
    }
    let may_use_copy = view.is_some() && consistency == Consistency::Stale && !matches!(query, RegionQuery::Records { wait: true, .. });
    let last_resort = || match node.table_copies.refusal(client.region(), query).filter(|_| may_use_copy) {
        Some(error) => Some(Err(error)),
        None => copied(true).map(Ok),
    };
    let while_silent = async {
        Box::pin(node.table_copies.until_silent(node, client.region())).await;
        last_resort()
    };
    tokio::select! {
        biased;
        answer = share_or_ask_voters(node, client, query, consistency) => match answer {
            Err(ClientError::Unavailable) => last_resort().unwrap_or(Err(ClientError::Unavailable)),
            answer => Ok((answer?, None)),
        },
        Some(answer) = while_silent, if may_use_copy => answer,
    }
}

/// Ends when this node knows that a read with a quorum will fail. A reader that accepts older data need not wait for that failure.
pub async fn until_offline(node: &NodeHandle, region: &Arc<str>) {
    // The link may just have returned.
    tokio::time::sleep(OFFLINE_GRACE).await;
    let degraded = async {
        // A caller must see its own write.
        node.recent_commit.until_outdated().await;
        node.wait_for_view(|view| view.condition.degraded).await;
    };
    tokio::select! {
        // Only this region has the voters of the control plane.
        () = degraded, if **region == *RegionName::GLOBAL => {}
        () = node.table_copies.until_silent(node, region) => {}
    }
}

async fn share_or_ask_voters(
    node: &NodeHandle,
    client: &RegionClient,
    query: &RegionQuery,
    consistency: Consistency,
) -> Result<RegionAnswer, ClientError> {
    match query {
        RegionQuery::Records { stream, filter, from: ReadStart::After(position), limit, wait: true }
            if consistency == Consistency::Stale =>
        {
            let key = (group_of(node, client.region())?, codec::encode(&(stream, filter, limit, client.credential())));
            let ask = |from| async move {
                let (stream, filter, from) = (stream.clone(), filter.clone(), ReadStart::After(from));
                ask_voters(node, client, &RegionQuery::Records { stream, filter, from, limit: *limit, wait: true }, consistency).await
            };
            Box::pin(node.shared_waits.ask(key, *position, ask)).await
        }
        _ => ask_voters(node, client, query, consistency).await,
    }
}

async fn ask_voters(
    node: &NodeHandle,
    client: &RegionClient,
    query: &RegionQuery,
    consistency: Consistency,
) -> Result<RegionAnswer, ClientError> {
    // An older voter would take the query for a violation of the protocol.
    if let Err(refusal) = query.check_released_lengths()
        && !node.view().ok_or(ClientError::Unavailable)?.cluster_state.has_feature(RECORDS_3)
    {
        return Ok(RegionAnswer::Refused(refusal));
    }
    let is_linearizable = consistency == Consistency::Latest;
    let answer = node.query_group(group_of(node, client.region())?, request(client, codec::encode_exact(query)), is_linearizable).await;
    let answer = answer.ok_or(ClientError::Unavailable)?;
    // On a ship, the node itself ends a wait without news, so that answer proves no contact.
    if matches!(query, RegionQuery::Newest { .. } | RegionQuery::Records { wait: false, .. }) {
        node.table_copies.silence.note_answer(client.region());
    }
    match codec::decode::<RegionAnswer, MAX_ANSWER_BYTES>(&answer) {
        // The voter has waited for the stream, and the reader will ask again.
        Ok(missing @ RegionAnswer::Refused(RegionError::NoSuchStream { .. })) if waits_for_stream_aboard(node, query) => Ok(missing),
        // The voter may not know yet what was created just now.
        Ok(RegionAnswer::Refused(_)) if !is_linearizable => Box::pin(ask_voters(node, client, query, Consistency::Latest)).await,
        Ok(answer) => Ok(answer),
        Err(_) => Err(ClientError::Unsupported),
    }
}

fn waits_for_stream_aboard(node: &NodeHandle, query: &RegionQuery) -> bool {
    matches!(query, RegionQuery::Records { from: ReadStart::Newest, wait: true, .. })
        && node.view().is_some_and(|view| view.cluster_state.is_aboard(view.node))
}
