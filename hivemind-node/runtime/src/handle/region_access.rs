//! Sends the requests of a [`RegionClient`] through this node. The node finds the voters, and
//! retries requests that were lost.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_client::internal::{
    ApiNode, BoxFuture, DatedReply, Link, NodeAccess, NodeSide as _, Operation, OperationRetry,
    Query, QueryRetry, Reply, Requests as _, Retry, requests, wire,
};
use hivemind_client::{ClientError, Consistency, Refusal, RegionClient};
use hivemind_core::groups::AccessError;
use hivemind_core::message::{GroupOutcome, GroupRequest};
use hivemind_core::regions::{NewRecord, ReadStart, Revision, StreamName};
use hivemind_core::wire::access::PresentedSecret;
use hivemind_core::wire::codec;
use hivemind_core::wire::feature::V0_2_0;
use hivemind_core::wire::region::RegionName;
use hivemind_records::{Rules, reads_in_chunks, refuse_private_log};
use tokio::time::{Instant, sleep};

use crate::NodeHandle;
use crate::announcements::Announcements;
use crate::event_queue::EventQueue;
use crate::group_calls::{group_of, result_of};

/// How long a node retries an operation after a refusal that passes by itself.
const RETRY_TIMEOUT: Duration = Duration::from_secs(4);
/// The time between these attempts.
const ATTEMPT_DELAY: Duration = Duration::from_millis(100);
/// Each read has this long to succeed, even if the node seems to be offline.
const OFFLINE_GRACE: Duration = Duration::from_millis(100);

impl NodeAccess for NodeHandle {
    fn queue<'a>(
        &'a self,
        client: &'a RegionClient,
        stream: &'a StreamName,
        records: &'a [NewRecord],
        key: Option<&'a str>,
    ) -> BoxFuture<'a, Result<(), ClientError>> {
        Box::pin(EventQueue::of(self).add(client, stream, records, key))
    }

    fn api_node(&self) -> &dyn ApiNode {
        self
    }

    fn label_of(&self, secret: &PresentedSecret) -> Option<Arc<str>> {
        Some(
            self.view()?
                .cluster_state
                .credential_of(&secret.hash())?
                .1
                .label
                .as_str()
                .into(),
        )
    }

    fn is_running(&self) -> bool {
        NodeHandle::is_running(self)
    }
}

impl Link for NodeHandle {
    fn send_operation<'a>(
        &'a self,
        client: &'a RegionClient,
        operation: &'a Operation,
        retries_unknown: bool,
    ) -> BoxFuture<'a, Result<Reply, ClientError>> {
        Box::pin(async move {
            let result = propose(self, client, operation, retries_unknown).await?;
            Ok(wire::decode_result(&result).ok_or(ClientError::OutcomeUnknown)??)
        })
    }

    fn send_query<'a>(
        &'a self,
        client: &'a RegionClient,
        query: &'a Query,
        consistency: Consistency,
    ) -> BoxFuture<'a, Result<DatedReply, ClientError>> {
        Box::pin(async move {
            if client.is_anonymous() {
                query
                    .check_anonymous(client.region())
                    .map_err(Refusal::from)?;
            }
            let mut found = match query {
                Query::Newest { .. } | Query::Records { .. } => {
                    ask_copy_or_voters(self, client, query, consistency).await
                }
                // A table has no queued events, so the client can search its cache by time. That
                // also works without a voter.
                Query::RevisionBefore { stream, .. }
                    if self.table_copies.has_copy(client.region(), stream) =>
                {
                    Err(ClientError::Unsupported)
                }
                Query::OneConsumer { stream, consumer }
                    if require_rules(self, Rules::Jobs).is_err() =>
                {
                    // Voters of version 0.1.5 can only list all consumers.
                    let all = requests::Consumers {
                        stream: stream.clone(),
                    };
                    client.read(all, consistency).await.map(|all| {
                        let found = all.into_iter().find(|status| status.name == *consumer);
                        Reply::to::<requests::OneConsumer>(&found).into()
                    })
                }
                _ => ask_voters(self, client, query, consistency)
                    .await
                    .map(DatedReply::from),
            };
            // The region has taken an anonymous client for its host.
            if client.is_anonymous()
                && let Ok(DatedReply {
                    reply: Reply::Changes(changes),
                    ..
                }) = &mut found
            {
                changes.records.retain(|(stream, _)| {
                    refuse_private_log(client.region(), stream.as_str()).is_ok()
                });
            }
            // The caches of tables have no clock, and the query may have waited.
            let is_answered = matches!(found, Ok(_) | Err(ClientError::Refused(_)));
            if is_answered
                && client
                    .credential()
                    .is_some_and(|secret| has_ended(self, secret))
            {
                return Err(Refusal::Denied(AccessError::UnknownCredential).into());
            }
            found
        })
    }

    fn reads_in_chunks(&self, region: &str) -> bool {
        self.view()
            .is_some_and(|view| reads_in_chunks(view.node, region, &view.cluster_state))
    }

    fn change_instance<'a>(
        &'a self,
        client: &'a RegionClient,
        record: &'a NewRecord,
        with_quorum: BoxFuture<'a, Result<Revision, ClientError>>,
    ) -> BoxFuture<'a, Result<Revision, ClientError>> {
        Box::pin(Announcements::of(self).change(client, record, with_quorum))
    }
}

/// Whether this node knows that the TTL or overlap of a secret is over.
fn has_ended(node: &NodeHandle, secret: &PresentedSecret) -> bool {
    let Some(view) = node.view() else {
        return false;
    };
    let found = view
        .cluster_state
        .credential_table()
        .find(&secret.hash(), node.wall_time());
    found.is_some_and(|(_, status)| !status.is_valid())
}

fn request(client: &RegionClient, body: impl Into<Bytes>) -> GroupRequest {
    GroupRequest {
        body: body.into(),
        credential: client.credential().cloned(),
    }
}

/// Keeps a request from voters of version 0.1.5, which would take it for a violation of the
/// protocol.
fn require_rules(node: &NodeHandle, rules: Rules) -> Result<(), ClientError> {
    if rules < Rules::Jobs {
        return Ok(());
    }
    let view = node.view().ok_or(ClientError::Unavailable)?;
    if view.cluster_state.has_feature(V0_2_0) {
        Ok(())
    } else {
        Err(ClientError::Unsupported)
    }
}

/// Returns the encoded result. Every operation of every route passes here, so none can forget its
/// rules or its `Idempotency-Key`.
async fn propose(
    node: &NodeHandle,
    client: &RegionClient,
    operation: &Operation,
    retries_unknown: bool,
) -> Result<Bytes, ClientError> {
    if client.is_anonymous() {
        operation
            .check_anonymous(client.region())
            .map_err(Refusal::from)?;
    }
    require_rules(node, operation.rules())?;

    let retry = if operation.retry() == OperationRetry::Idempotent {
        None
    } else {
        client.retry()
    };
    let command = Bytes::from(wire::encode_operation(operation));
    let mut deadline = None;
    let mut body = step_of(retry, &command);
    loop {
        let mut outcome = node
            .send_command(
                group_of(node, client.region())?,
                request(client, body.clone()),
                retries_unknown,
            )
            .await;
        let is_transient = match &mut outcome {
            // A new region needs a moment to begin its rules. A step needs them too.
            GroupOutcome::Invalid => retry.is_some() || operation.rules() > Rules::First,
            GroupOutcome::Denied { result } => waits_for_losses(operation, result),
            GroupOutcome::Applied { result, .. } => {
                if let Some(retry) = retry {
                    *result = retry.finish(&command, result.clone());
                }
                waits_for_losses(operation, result)
            }
            _ => false,
        };
        if !is_transient
            || Instant::now() >= *deadline.get_or_insert_with(|| Instant::now() + RETRY_TIMEOUT)
        {
            return conclude(node, client, outcome);
        }

        // The region has an idempotency record for this attempt, and would repeat its refusal.
        if matches!(outcome, GroupOutcome::Applied { .. }) {
            body = step_of(retry, &command);
        }
        sleep(ATTEMPT_DELAY).await;
    }
}

/// The command as the next step of a request with an `Idempotency-Key`, or else as it is.
fn step_of(retry: Option<&Retry>, command: &Bytes) -> Bytes {
    match retry {
        Some(retry) => retry.wrap(command.clone()).into(),
        None => command.clone(),
    }
}

fn waits_for_losses(operation: &Operation, result: &[u8]) -> bool {
    operation.retry() == OperationRetry::WhileLossesChange
        && matches!(
            wire::decode_result(result),
            Some(Err(Refusal::LostRecords(_)))
        )
}

/// Notes what the last outcome says about the link, and returns its encoded result.
fn conclude(
    node: &NodeHandle,
    client: &RegionClient,
    outcome: GroupOutcome,
) -> Result<Bytes, ClientError> {
    if matches!(outcome, GroupOutcome::Applied { .. }) {
        node.table_copies.silence.note_answer(client.region());
        if **client.region() == *RegionName::GLOBAL
            && node.view().is_some_and(|view| view.condition.degraded)
        {
            node.recent_commit.note();
        }
    }
    result_of(outcome)
}

/// The futures that wait for a change are boxed, because their state would make each read several
/// times larger.
async fn ask_copy_or_voters(
    node: &NodeHandle,
    client: &RegionClient,
    query: &Query,
    consistency: Consistency,
) -> Result<DatedReply, ClientError> {
    let view = if client.uses_copies() {
        node.view()
    } else {
        None
    };
    if let Some(view) = &view {
        node.table_copies
            .note_read(node, view, client.region(), query);
    }
    let copied = |is_last_resort| {
        // A cache can lag behind the voters, so it serves only stale reads.
        if consistency != Consistency::Stale {
            return None;
        }
        let view = view.as_ref()?;
        let copied = node.table_copies.answer(
            query,
            client.region(),
            view,
            client.credential(),
            is_last_resort,
        )?;
        Some(
            copied
                .answer
                .map(|reply| DatedReply {
                    reply,
                    stale_since: copied.stale_since,
                })
                .map_err(ClientError::from),
        )
    };
    if let Some(copied) = copied(false) {
        return copied;
    }
    if client.uses_copies()
        && consistency == Consistency::Stale
        && let Some(answer) = Box::pin(node.table_copies.wait_for_records(
            query,
            client.region(),
            || node.view(),
            client.credential(),
        ))
        .await
    {
        return Ok(answer.into());
    }
    let may_use_copy = view.is_some()
        && consistency == Consistency::Stale
        && !matches!(query, Query::Records { wait: true, .. });
    let last_resort = || match node.table_copies.refusal(client.region(), query) {
        Some(error) if may_use_copy => Some(Err(error)),
        _ => copied(true),
    };
    let while_silent = async {
        Box::pin(node.table_copies.until_silent(node, client.region())).await;
        last_resort()
    };
    tokio::select! {
        biased;
        answer = share_or_ask_voters(node, client, query, consistency) => match answer {
            Err(ClientError::Unavailable) => last_resort().unwrap_or(Err(ClientError::Unavailable)),
            answer => answer.map(DatedReply::from),
        },
        Some(answer) = while_silent, if may_use_copy => answer,
    }
}

/// Ends when this node knows that a read with a quorum will fail. A reader that accepts older data
/// need not wait for that failure.
pub async fn until_offline(node: &NodeHandle, region: &Arc<str>) {
    // The link may just have returned.
    sleep(OFFLINE_GRACE).await;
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
    query: &Query,
    consistency: Consistency,
) -> Result<Reply, ClientError> {
    match query {
        Query::Records {
            stream,
            filter,
            from: ReadStart::After(position),
            limit,
            wait: true,
        } if consistency == Consistency::Stale => {
            let key = (
                group_of(node, client.region())?,
                codec::encode(&(stream, filter, limit, client.credential())),
            );
            let ask = |from| async move {
                let stream = stream.clone();
                let filter = filter.clone();
                let from = ReadStart::After(from);
                ask_voters(
                    node,
                    client,
                    &Query::Records {
                        stream,
                        filter,
                        from,
                        limit: *limit,
                        wait: true,
                    },
                    consistency,
                )
                .await
            };
            Box::pin(node.shared_waits.ask(key, *position, ask)).await
        }
        _ => ask_voters(node, client, query, consistency).await,
    }
}

async fn ask_voters(
    node: &NodeHandle,
    client: &RegionClient,
    query: &Query,
    consistency: Consistency,
) -> Result<Reply, ClientError> {
    require_rules(node, query.rules())?;
    let is_linearizable = consistency == Consistency::Latest;
    let answer = node
        .query_group(
            group_of(node, client.region())?,
            request(client, wire::encode_query(query)),
            is_linearizable,
        )
        .await;
    let answer = answer.ok_or(ClientError::Unavailable)?;
    // On a ship, the node itself ends a wait without news, so that response proves no contact.
    if matches!(
        query,
        Query::Newest { .. } | Query::Records { wait: false, .. } | Query::StartPage { .. }
    ) {
        node.table_copies.silence.note_answer(client.region());
    }
    match wire::decode_answer(query, &answer).ok_or(ClientError::Unsupported)? {
        // The voter has waited for the stream, and the reader will ask again.
        Err(missing @ Refusal::NoSuchStream { .. }) if waits_for_stream_aboard(node, query) => {
            Err(missing.into())
        }
        Err(_) if !is_linearizable && query.retry() == QueryRetry::WithQuorum => {
            Box::pin(ask_voters(node, client, query, Consistency::Latest)).await
        }
        reply => Ok(reply?),
    }
}

fn waits_for_stream_aboard(node: &NodeHandle, query: &Query) -> bool {
    matches!(
        query,
        Query::Records {
            from: ReadStart::Newest,
            wait: true,
            ..
        }
    ) && node.is_aboard()
}
