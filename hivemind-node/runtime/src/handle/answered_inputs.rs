//! The inputs that the state machine responds to at once. Each method fails with
//! [`ReadError::Stopped`] if the node has stopped.

use std::time::Duration;

use hivemind_base::supervisor::Backoff;
use hivemind_core::CopyChoice;
use hivemind_core::ids::{GroupId, NodeId};
use hivemind_core::machine::{
    HostCopies, InputAnswer, MachineInput, RegionRecoveryError, SurveyId, SurveyResult,
};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::region::RegionName;
use tokio::time::{Instant, sleep};

use super::{NodeHandle, ReadError, SurveyError};
use crate::driver::Request;

/// The times between looks at the responses to a survey.
const POLL_INTERVALS: Backoff = Backoff::new(Duration::from_millis(2), Duration::from_millis(50));

/// What the HTTP API needs.
#[doc(hidden)]
impl NodeHandle {
    /// Passes an input that has an [`InputAnswer`] to the state machine.
    pub(crate) async fn answer_to(&self, input: MachineInput) -> Result<InputAnswer, ReadError> {
        let input = Box::new(input);
        let answer = self
            .ask(|response| Request::Ask { input, response })
            .await?;
        answer.ok_or(ReadError::Stopped)
    }

    /// Asks the voters of all Raft groups for their state, until all have responded or the deadline
    /// has come.
    pub async fn survey(&self, deadline: Instant) -> Result<SurveyResult, SurveyError> {
        let stopped = |_| SurveyError::Stopped;
        let id = self.start_survey().await.map_err(stopped)?;
        let mut intervals = POLL_INTERVALS;
        let mut interval = intervals.next_delay();
        loop {
            sleep(interval).await;
            interval = intervals.next_delay();
            let result = self.poll_survey(id).await.map_err(stopped)?;
            let result = result.ok_or(SurveyError::Busy)?;
            if result.is_complete || Instant::now() + interval >= deadline {
                return Ok(result);
            }
        }
    }

    /// See [`MachineInput::StartSurvey`].
    pub(crate) async fn start_survey(&self) -> Result<SurveyId, ReadError> {
        match self.answer_to(MachineInput::StartSurvey).await? {
            InputAnswer::SurveyStarted(id) => Ok(id),
            other => unreachable!("the answer to another input: {other:?}"),
        }
    }

    /// See [`MachineInput::PollSurvey`].
    pub(crate) async fn poll_survey(
        &self,
        id: SurveyId,
    ) -> Result<Option<SurveyResult>, ReadError> {
        match self.answer_to(MachineInput::PollSurvey { id }).await? {
            InputAnswer::Survey(result) => Ok(result),
            other => unreachable!("the answer to another input: {other:?}"),
        }
    }

    /// See [`MachineInput::RequestRegionLeader`]. A survey has the response.
    pub async fn request_region_leader(
        &self,
        group: GroupId,
        target: NodeId,
    ) -> Result<(), ReadError> {
        let input = Box::new(MachineInput::RequestRegionLeader { group, target });
        self.requests
            .send(Request::Input(input))
            .await
            .map_err(|_| ReadError::Stopped)
    }

    /// See [`MachineInput::CompareCopies`]. A survey has the response.
    pub async fn request_comparison(
        &self,
        group: GroupId,
        trusted: Option<CopyChoice>,
    ) -> Result<(), ReadError> {
        let input = Box::new(MachineInput::CompareCopies { group, trusted });
        self.requests
            .send(Request::Input(input))
            .await
            .map_err(|_| ReadError::Stopped)
    }

    /// See [`MachineInput::PlanRegionRecovery`].
    pub async fn plan_region_recovery(
        &self,
        name: RegionName,
        selected: Option<String>,
        others: Vec<HostCopies>,
    ) -> Result<Result<ControlOperation, RegionRecoveryError>, ReadError> {
        match self
            .answer_to(MachineInput::PlanRegionRecovery {
                name,
                selected,
                others,
            })
            .await?
        {
            InputAnswer::RegionRecoveryPlan(plan) => Ok(plan),
            other => unreachable!("the answer to another input: {other:?}"),
        }
    }

    /// See [`MachineInput::DeleteRegionCopy`].
    pub async fn delete_region_copy(&self, id: String) -> Result<bool, ReadError> {
        match self
            .answer_to(MachineInput::DeleteRegionCopy { id })
            .await?
        {
            InputAnswer::RegionCopyDeleted(is_deleted) => Ok(is_deleted),
            other => unreachable!("the answer to another input: {other:?}"),
        }
    }
}
