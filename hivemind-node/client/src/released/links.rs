//! Sends requests through an application's own [`NodeAccess`] or [`ApiNode`], which takes only the
//! released types.

use std::sync::Arc;
use std::time::Duration;

use hivemind_records::internal::released;
use hivemind_records::internal::{Operation, Query, Reply, wire};
use hivemind_records::{RegionCommand, RegionResult};
use tokio::time::sleep;

use super::NodeAccess;
use crate::retry_policy::Attempts;
use crate::sending::{DatedReply, Link, require_features};
use crate::unique_id::unique_id;
use crate::{ApiNode, BoxFuture, ClientError, Consistency, RegionClient, WRITE_REPETITION};

/// A new region follows the features of the cluster within this many pauses.
const FEATURE_PAUSES: u32 = 20;
const FEATURE_PAUSE: Duration = Duration::from_millis(100);

impl Link for Arc<dyn NodeAccess> {
    fn send_operation<'a>(
        &'a self,
        client: &'a RegionClient,
        operation: &'a Operation,
        retries_unknown: bool,
    ) -> BoxFuture<'a, Result<Reply, ClientError>> {
        Box::pin(async move {
            let Some(mut command) = released::first_command(operation) else {
                return client
                    .node()?
                    .send_operation(client, operation, retries_unknown)
                    .await;
            };
            if matches!(
                operation,
                Operation::Fetch {
                    with_records: true,
                    ..
                }
            ) {
                let (result, records) = self.fetch(client, &command).await?;
                return Ok(released::from_result(result, records)?);
            }
            let result = match &mut command {
                RegionCommand::Write { batch, .. }
                    if retries_unknown && !self.repeats_commands() =>
                {
                    *batch = Some(unique_id());
                    write_until_decided(&**self, client, &command).await?
                }
                _ if retries_unknown => self.change_patiently(client, &command).await?,
                _ => self.change(client, &command).await?,
            };
            Ok(released::from_result(result, Vec::new())?)
        })
    }

    fn send_query<'a>(
        &'a self,
        client: &'a RegionClient,
        query: &'a Query,
        consistency: Consistency,
    ) -> BoxFuture<'a, Result<DatedReply, ClientError>> {
        Box::pin(async move {
            if let Query::RevisionBefore { stream, time } = query {
                let revision = self
                    .revision_before(client, stream, *time, consistency)
                    .await?;
                return Ok(Reply::Revision(revision).into());
            }
            let Some(first) = released::first_query(query.clone()) else {
                return client.node()?.send_query(client, query, consistency).await;
            };
            let (answer, stale_since) = self.answer(client, &first, consistency).await?;
            Ok(DatedReply {
                reply: released::from_answer(answer)?,
                stale_since,
            })
        })
    }
}

/// Retries a write with the id of a batch while its outcome is unknown.
async fn write_until_decided(
    node: &dyn NodeAccess,
    client: &RegionClient,
    write: &RegionCommand,
) -> Result<RegionResult, ClientError> {
    let mut attempts = Attempts::new(WRITE_REPETITION);
    loop {
        let error = match node.change_patiently(client, write).await {
            Ok(RegionResult::Refused(error)) => ClientError::Refused(error),
            Ok(result) => return Ok(result),
            Err(error) => error,
        };
        if !node.is_running() {
            return Err(attempts.error_of_request(error));
        }
        attempts.retry_after(error).await?;
    }
}

impl Link for &dyn ApiNode {
    fn send_operation<'a>(
        &'a self,
        client: &'a RegionClient,
        operation: &'a Operation,
        retries_unknown: bool,
    ) -> BoxFuture<'a, Result<Reply, ClientError>> {
        Box::pin(async move {
            require_features(*self, operation.features())?;
            for _ in 0..FEATURE_PAUSES {
                let command = wire::encode_operation(operation);
                let proposal = if retries_unknown {
                    self.propose_patiently(client, command)
                } else {
                    self.propose_encoded(client, command)
                };
                match proposal.await {
                    Err(ClientError::Unsupported) => sleep(FEATURE_PAUSE).await,
                    result => {
                        return Ok(
                            wire::decode_result(&result?).ok_or(ClientError::OutcomeUnknown)??
                        );
                    }
                }
            }
            Err(ClientError::Unsupported)
        })
    }

    fn send_query<'a>(
        &'a self,
        client: &'a RegionClient,
        query: &'a Query,
        consistency: Consistency,
    ) -> BoxFuture<'a, Result<DatedReply, ClientError>> {
        Box::pin(async move {
            require_features(*self, query.features())?;
            let query = released::later_query(query.clone()).ok_or(ClientError::Unsupported)?;
            let answer = self.ask_later(client, &query, consistency).await?;
            Ok(released::from_later_answer(answer)?.into())
        })
    }
}
