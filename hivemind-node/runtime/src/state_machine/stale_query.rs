//! Queries a state machine with a quorum, or else from any replica.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::StateMark;
use tokio::time::timeout;

use super::StateMachine;
use super::replica::Reply;
use super::replicated::{Replicated, StateMachineError, encode_query};

/// After this time without a quorum, any replica may respond.
const QUORUM_TIMEOUT: Duration = Duration::from_secs(1);
/// Two dead voters use up the time of a request. The next one begins with another voter.
const ATTEMPTS: usize = 4;

/// The result of [`Replicated::query_allowing_stale`].
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct MaybeStaleOutput<T> {
    /// The response to the query.
    pub value: T,
    /// `None` if the response is linearizable. Otherwise, it may lack commands of this last period,
    /// but no earlier one. That is the age of the last command that it has, by the wall clocks.
    pub max_age: Option<Duration>,
}

impl<M: StateMachine> Replicated<M> {
    /// Like [`query`](Self::query). If there is no quorum, this node or any reachable voter
    /// responds from its replica. It can take some seconds to pass over dead voters.
    ///
    /// # Errors
    /// Those of `query`. It is [`StateMachineError::Unavailable`] only if no replica responds.
    pub async fn query_allowing_stale(
        &self,
        query: &M::Query,
    ) -> Result<MaybeStaleOutput<M::Output>, StateMachineError> {
        let query = encode_query(query)?;
        if self.may_have_quorum().await {
            match timeout(QUORUM_TIMEOUT, self.query_encoded(query.clone())).await {
                Ok(Err(StateMachineError::Unavailable)) | Err(_) => {}
                Ok(result) => {
                    return result.map(|value| MaybeStaleOutput {
                        value,
                        max_age: None,
                    });
                }
            }
        }
        // The mark comes first, so the state is at least as new.
        let mark = self.ask_any_replica(StateMark::query(None).into()).await?;
        let time = StateMark::of_answer(&mark).map_or(0, |mark| mark.time().0);
        let reply = self.ask_any_replica(query).await?;
        let age_ms = self.node.wall_time().0.saturating_sub(time);
        Ok(MaybeStaleOutput {
            value: Reply::parse(&reply).map_err(StateMachineError::Refused)?,
            max_age: Some(Duration::from_millis(age_ms)),
        })
    }

    async fn ask_any_replica(&self, query: Bytes) -> Result<Bytes, StateMachineError> {
        for _ in 1..ATTEMPTS {
            match self.ask(query.clone(), false).await {
                Err(StateMachineError::Unavailable) => {}
                result => return result,
            }
        }
        self.ask(query, false).await
    }

    /// False if this node knows of no leader, so that a query would only wait.
    async fn may_have_quorum(&self) -> bool {
        match self.status().await {
            Some(status) if status.applied.is_some() => status.leader.is_some(),
            _ => !self.node.status().machine.condition.degraded,
        }
    }
}
