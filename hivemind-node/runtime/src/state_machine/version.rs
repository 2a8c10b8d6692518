//! Tells an application which version its state machine has.

use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::{VersionStatus, comparison, surveyed_comparisons};

use tokio::time::{interval, timeout};

use super::replica::group_of;
use super::{Replicated, StateMachine, StateMachineError};

const TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// A voter that has just started does not respond, so the request is retried after this many polls.
const POLLS_PER_SURVEY: u32 = 100;

/// The version of a [`StateMachine`], and what keeps it from rising.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct StateMachineVersion {
    /// Each further command is applied with at least this version.
    pub current: u32,
    /// The highest version that one of its voters supports.
    pub newest: u32,
    /// If that is a later one: the voters that run an older binary, or do not respond. Hosts that
    /// are about to vote count too.
    pub held_back_by: Vec<NodeName>,
}

impl<M: StateMachine> Replicated<M> {
    /// The version, as one voter knows it now.
    ///
    /// # Errors
    /// [`StateMachineError::Unavailable`] if no voter responds.
    pub async fn version(&self) -> Result<StateMachineVersion, StateMachineError> {
        let status = timeout(TIMEOUT, self.version_status())
            .await
            .ok()
            .flatten()
            .ok_or(StateMachineError::Unavailable)?;
        let view = self.node.view().ok_or(StateMachineError::Unavailable)?;
        let held_back_by = status
            .held_back_by
            .iter()
            .filter_map(|node| Some(view.member(*node)?.name.clone()))
            .collect();
        Ok(StateMachineVersion {
            current: status.current,
            newest: status.newest,
            held_back_by,
        })
    }

    /// Asks this node's replica, or else the voters. `None` if the node has stopped.
    async fn version_status(&self) -> Option<VersionStatus> {
        let mut polls = interval(POLL_INTERVAL);
        loop {
            let group = self
                .node
                .query(|machine| machine.current_group(group_of(M::NAME)))
                .await
                .ok()?;
            if let Some(own) = self
                .node
                .query(move |machine| comparison(machine, group)?.version)
                .await
                .ok()?
            {
                return Some(own);
            }
            let survey = self.node.start_survey().await.ok()?;
            for _ in 0..POLLS_PER_SURVEY {
                polls.tick().await;
                let Some(result) = self.node.poll_survey(survey).await.ok()? else {
                    break;
                };
                let answers = result
                    .groups
                    .get(&group)
                    .into_iter()
                    .flat_map(|health| surveyed_comparisons(health).values());
                if let Some(latest) = answers
                    .filter_map(|answer| answer.version.clone())
                    .max_by_key(|version| version.current)
                {
                    return Some(latest);
                }
            }
        }
    }
}
