//! Runs a task of the application on the leader of its state machine.

use std::time::Duration;

use tokio::time::sleep;

use super::StateMachine;
use super::replicated::{Replicated, StateMachineError};

/// The time between two looks at the leader. It is short beside an election.
const INTERVAL: Duration = Duration::from_millis(50);

impl<M: StateMachine> Replicated<M> {
    /// Runs `work` whenever this node leads the state machine. If the node loses the leadership, it
    /// drops that future, and waits again. When `work` ends, it returns the result.
    ///
    /// A partitioned leader notices its loss only after an election timeout, so two tasks can run
    /// for a moment. Let the state machine check each command that depends on what a task has read.
    ///
    /// # Errors
    /// [`StateMachineError::Unavailable`]: the node has stopped.
    pub async fn lead<F: Future>(
        &self,
        mut work: impl FnMut() -> F,
    ) -> Result<F::Output, StateMachineError> {
        while self.node.is_running() {
            let Some(term) = self.term_as_leader().await else {
                sleep(INTERVAL).await;
                continue;
            };
            let deposed = async {
                while self.term_as_leader().await == Some(term) {
                    sleep(INTERVAL).await;
                }
            };
            tokio::select! {
                biased;
                () = deposed => {}
                output = work() => return Ok(output),
            }
        }
        Err(StateMachineError::Unavailable)
    }

    /// `None` unless this node leads. In another term, another node may have led meanwhile.
    async fn term_as_leader(&self) -> Option<u64> {
        let status = self.status().await?;
        (status.leader == Some(self.node.view()?.node)).then_some(status.term)
    }
}
