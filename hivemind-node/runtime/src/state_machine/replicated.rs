//! The client of a state machine in an application that runs a node.

use std::marker::PhantomData;

use bytes::Bytes;
use hivemind_core::groups::GroupStatus;
use hivemind_core::ids::NodeName;
use hivemind_core::machine::Machine;
use hivemind_core::message::GroupOutcome;
use hivemind_core::wire::codec;
use hivemind_core::with_required_version;
use serde::Serialize;
use thiserror::Error;

use super::replica::{MAX_QUERY_BYTES, Reply, group_of};
use super::{StateMachine, json};
use crate::NodeHandle;

/// Why a command or a query has no result.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum StateMachineError {
    /// The state machine has no leader, or too many requests. Nothing was changed.
    #[error(
        "the state machine does not answer; try again. It must exist in the cluster, and a majority of its voters must run"
    )]
    Unavailable,
    /// The request is invalid, too large, or not permitted, or the query has panicked. Nothing was
    /// changed.
    #[error("{0}")]
    Refused(String),
    /// There was no response in time.
    #[error(
        "the state machine did not answer in time, so the command may have been applied or not; query it before you try again"
    )]
    OutcomeUnknown,
    /// The command was applied, but its result is too large, has another type, or has no form in
    /// JSON.
    #[error("the command was applied, but {0}; do not send it again")]
    OutputLost(String),
}

impl StateMachineError {
    /// Whether the command may have had its effect, or may still have it.
    pub fn may_have_changed(&self) -> bool {
        matches!(
            self,
            StateMachineError::OutcomeUnknown | StateMachineError::OutputLost(_)
        )
    }
}

/// Sends commands and queries to a [`StateMachine`], from any member. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Replicated<M> {
    pub(super) node: NodeHandle,
    machine: PhantomData<fn() -> M>,
}

impl NodeHandle {
    /// The client of a [`StateMachine`] that this node has installed.
    pub fn replicated<M: StateMachine>(&self) -> Replicated<M> {
        Replicated {
            node: self.clone(),
            machine: PhantomData,
        }
    }
}

impl<M: StateMachine> Replicated<M> {
    /// Applies a command at most once, and returns its result. It is then on the disks of a
    /// majority. The node retries it at a new leader.
    ///
    /// # Errors
    /// [`StateMachineError`].
    pub async fn propose(&self, command: &M::Command) -> Result<M::Output, StateMachineError> {
        let command = with_required_version(M::required_version(command), to_json(command)?);
        let refusal = match self
            .node
            .send_command(group_of(M::NAME), command.into(), true)
            .await
        {
            GroupOutcome::Applied { result, .. } => {
                return Reply::parse(&result).map_err(StateMachineError::OutputLost);
            }
            GroupOutcome::Unknown => return Err(StateMachineError::OutcomeUnknown),
            GroupOutcome::NoLeader | GroupOutcome::Busy => return Err(self.unanswered()),
            GroupOutcome::Denied { result } => String::from_utf8_lossy(&result).into_owned(),
            GroupOutcome::TooLarge { bytes, limit } => {
                format!("the command has {bytes} bytes; the limit is {limit}")
            }
            GroupOutcome::Full { .. } | GroupOutcome::NoDiskSpace => {
                "the disk of the leader is almost full; free some space there".to_owned()
            }
            GroupOutcome::Invalid => {
                "the leader cannot parse the command; upgrade the program on all voters first"
                    .to_owned()
            }
        };
        Err(StateMachineError::Refused(refusal))
    }

    /// Responds to a query from a state that has all commands that were acknowledged before
    /// (linearizable).
    ///
    /// # Errors
    /// [`StateMachineError::Unavailable`] and [`StateMachineError::Refused`].
    pub async fn query(&self, query: &M::Query) -> Result<M::Output, StateMachineError> {
        self.query_encoded(encode_query(query)?).await
    }

    pub(super) async fn query_encoded(&self, query: Bytes) -> Result<M::Output, StateMachineError> {
        Reply::parse(&self.ask(query, true).await?).map_err(StateMachineError::Refused)
    }

    pub(super) async fn ask(
        &self,
        query: Bytes,
        is_linearizable: bool,
    ) -> Result<Bytes, StateMachineError> {
        self.node
            .query_group(group_of(M::NAME), query.into(), is_linearizable)
            .await
            .ok_or_else(|| self.unanswered())
    }

    /// Why no voter has taken a request.
    fn unanswered(&self) -> StateMachineError {
        let name = M::NAME;
        let view = self.node.view();
        if view.is_some_and(|view| {
            view.cluster_state
                .record_regions()
                .any(|(_, region)| region.name.as_str() == name)
        }) {
            return StateMachineError::Refused(format!(
                "{name} is a region of records; give the state machine another name"
            ));
        }
        StateMachineError::Unavailable
    }

    /// What this node knows of the Raft group.
    pub(super) async fn status(&self) -> Option<GroupStatus> {
        let find = |machine: &Machine| {
            let group = machine.current_group(group_of(M::NAME));
            machine.groups().find(|status| status.group == group)
        };
        self.node.query(find).await.ok()?
    }

    /// The voter that leads the state machine. Only voters know it.
    pub async fn leader(&self) -> Option<NodeName> {
        let leader = self.status().await?.leader?;
        Some(self.node.view()?.member(leader)?.name.clone())
    }

    /// The voters that keep the state. It survives the failure of fewer than half of them. Only
    /// voters know them.
    pub async fn voters(&self) -> Vec<NodeName> {
        let (Some(status), Some(view)) = (self.status().await, self.node.view()) else {
            return Vec::new();
        };
        status
            .voters
            .into_iter()
            .filter_map(|voter| Some(view.member(voter)?.name.clone()))
            .collect()
    }
}

pub(super) fn encode_query(query: &impl Serialize) -> Result<Bytes, StateMachineError> {
    let json = Bytes::from(to_json(query)?);
    if json.len() > MAX_QUERY_BYTES {
        return Err(StateMachineError::Refused(format!(
            "the query has {} bytes; the limit is {MAX_QUERY_BYTES}",
            json.len()
        )));
    }
    Ok(codec::encode(&json).into())
}

fn to_json(request: &impl Serialize) -> Result<Vec<u8>, StateMachineError> {
    json::encode(request).map_err(|error| {
        StateMachineError::Refused(format!("the request has no form in JSON: {error}"))
    })
}
