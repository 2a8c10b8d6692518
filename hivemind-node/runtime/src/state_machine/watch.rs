//! Waits for changes of a state machine.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::StateMark;

use super::StateMachine;
use super::replicated::{Replicated, StateMachineError, encode_query};

/// If a voter does not report changes, the query is repeated at this interval.
const REPEAT_INTERVAL: Duration = Duration::from_secs(1);

/// Responds to a query again after each change of the state. [`Replicated::watch`] creates it.
#[derive(Debug)]
pub struct StateWatch<M> {
    machine: Replicated<M>,
    query: Bytes,
    has_answered: bool,
    /// The last response has seen all commands up to this one.
    seen: Option<StateMark>,
}

impl<M: StateMachine> Replicated<M> {
    /// Follows the response to a query, on any member that may read.
    ///
    /// # Errors
    /// [`StateMachineError::Refused`]: the query is too large, or has no form in JSON.
    pub fn watch(&self, query: &M::Query) -> Result<StateWatch<M>, StateMachineError> {
        Ok(StateWatch {
            machine: self.clone(),
            query: encode_query(query)?,
            has_answered: false,
            seen: None,
        })
    }

    /// Returns the first response to a query that meets a condition. It asks at once, and again
    /// after each change. Cancel safe.
    ///
    /// # Errors
    /// Those of [`Replicated::query`].
    pub async fn wait_until(
        &self,
        query: &M::Query,
        mut is_met: impl FnMut(&M::Output) -> bool,
    ) -> Result<M::Output, StateMachineError> {
        let mut watch = self.watch(query)?;
        loop {
            let output = watch.next().await?;
            if is_met(&output) {
                return Ok(output);
            }
        }
    }
}

impl<M: StateMachine> StateWatch<M> {
    /// The first call responds at once. Each later one waits for a command that the last response
    /// may lack. One response can cover several commands, and can equal the last one. Cancel safe.
    ///
    /// # Errors
    /// Those of [`Replicated::query`]. The watch stays valid, and misses nothing.
    pub async fn next(&mut self) -> Result<M::Output, StateMachineError> {
        // The mark comes first, so a command between the two requests counts as a further change.
        let mark = self.next_mark().await?;
        let output = self.machine.query_encoded(self.query.clone()).await?;
        self.seen = mark;
        self.has_answered = true;
        Ok(output)
    }

    /// `None` if the voter does not tell it. If a permission is missing, the query reports that.
    async fn next_mark(&self) -> Result<Option<StateMark>, StateMachineError> {
        loop {
            let answer = self
                .machine
                .ask(StateMark::query(self.seen).into(), false)
                .await?;
            let mark = StateMark::of_answer(&answer);
            if mark.is_none() && self.has_answered {
                tokio::time::sleep(REPEAT_INTERVAL).await;
            }
            if mark.is_none() || mark != self.seen {
                return Ok(mark);
            }
        }
    }
}
