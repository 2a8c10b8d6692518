//! The calls of a node that take the released types of requests to regions. They convert, and use
//! its [`Link`].

use std::sync::Arc;

use bytes::Bytes;
use hivemind_client::internal::{Link, Operation, Query, Reply, released, wire};
use hivemind_client::later::{self, LaterAnswer, LaterCommand, LaterQuery};
use hivemind_client::{
    Answered, BoxFuture, Changed, ClientError, Consistency, NodeAccess, NodeSide as _, RegionClient,
};
use hivemind_core::regions::{
    NewRecord, RegionAnswer, RegionCommand, RegionQuery, RegionResult, Revision, StreamName,
};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::access::PresentedSecret;

use super::region_access::{ask_voters, propose, request};
use crate::NodeHandle;
use crate::event_queue::EventQueue;
use crate::group_calls::{group_of, result_of};

impl NodeAccess for NodeHandle {
    fn region_link(&self) -> Option<&dyn Link> {
        Some(self)
    }

    fn change<'a>(
        &'a self,
        client: &'a RegionClient,
        command: &'a RegionCommand,
    ) -> BoxFuture<'a, Result<RegionResult, ClientError>> {
        Box::pin(async { Ok(change(self, client, command.clone().into(), false).await?.0) })
    }

    fn change_patiently<'a>(
        &'a self,
        client: &'a RegionClient,
        command: &'a RegionCommand,
    ) -> BoxFuture<'a, Result<RegionResult, ClientError>> {
        Box::pin(async { Ok(change(self, client, command.clone().into(), true).await?.0) })
    }

    fn fetch<'a>(
        &'a self,
        client: &'a RegionClient,
        command: &'a RegionCommand,
    ) -> BoxFuture<'a, Result<Changed, ClientError>> {
        let mut operation = Operation::from(command.clone());
        if let Operation::Fetch { with_records, .. } = &mut operation {
            *with_records = true;
        }
        Box::pin(change(self, client, operation, false))
    }

    fn answer<'a>(
        &'a self,
        client: &'a RegionClient,
        query: &'a RegionQuery,
        consistency: Consistency,
    ) -> BoxFuture<'a, Result<Answered, ClientError>> {
        Box::pin(async move {
            let found = match self
                .send_query(client, &query.clone().into(), consistency)
                .await
            {
                Err(ClientError::Refused(error)) => {
                    return Ok((RegionAnswer::Refused(error), None));
                }
                found => found?,
            };
            let answer = released::to_answer(Ok(found.reply)).ok_or(ClientError::Unsupported)?;
            Ok((answer, found.stale_since))
        })
    }

    fn revision_before<'a>(
        &'a self,
        client: &'a RegionClient,
        stream: &'a StreamName,
        time: Timestamp,
        consistency: Consistency,
    ) -> BoxFuture<'a, Result<Revision, ClientError>> {
        Box::pin(async move {
            let query = Query::RevisionBefore {
                stream: stream.clone(),
                time,
            };
            match self.send_query(client, &query, consistency).await?.reply {
                Reply::Revision(revision) => Ok(revision),
                _ => Err(ClientError::Unsupported),
            }
        })
    }

    fn repeats_commands(&self) -> bool {
        true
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

    fn api_node(&self) -> Option<&dyn hivemind_client::ApiNode> {
        Some(self)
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

async fn change(
    node: &NodeHandle,
    client: &RegionClient,
    operation: Operation,
    retries_unknown: bool,
) -> Result<Changed, ClientError> {
    let result = propose(node, client, &operation, retries_unknown).await?;
    later::decode_result(&result).ok_or(ClientError::OutcomeUnknown)
}

pub(crate) async fn propose_encoded(
    node: &NodeHandle,
    client: &RegionClient,
    command: Vec<u8>,
    retries_unknown: bool,
) -> Result<Bytes, ClientError> {
    if let Some(operation) = wire::decode_operation(&command) {
        return propose(node, client, &operation, retries_unknown).await;
    }
    // The group says whether it is too large or invalid.
    result_of(
        node.send_command(
            group_of(node, client.region())?,
            request(client, command),
            retries_unknown,
        )
        .await,
    )
}

/// Like [`RegionClient::change`], for a command that came after the first release.
///
/// # Errors
/// [`ClientError::Unsupported`] until the cluster has enabled its feature.
pub async fn propose_later(
    node: &NodeHandle,
    client: &RegionClient,
    command: &LaterCommand,
) -> Result<RegionResult, ClientError> {
    let result = propose_encoded(node, client, later::encode(command), false).await?;
    match later::decode_result(&result).ok_or(ClientError::OutcomeUnknown)? {
        (RegionResult::Refused(error), _) => Err(error.into()),
        (result, _) => Ok(result),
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
    let reply = ask_voters(node, client, &query.clone().into(), consistency).await?;
    released::to_later_answer(Ok(reply)).ok_or(ClientError::Unsupported)
}
