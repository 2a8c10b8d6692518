//! The methods with which an application drives the control plane without a machine.

use hivemind_raft::map_message;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::error::UnknownData;
use hivemind_types::ids::{Index, NodeId, ProposalId};
use hivemind_types::wire::command::{Outcome, Proposal};
use hivemind_types::wire::event::LogEvent;

use super::message::ControlMessage;
use crate::context::Context;
use crate::control::{ControlPlane, Output};
use crate::protocol::frame::LeaderHeartbeat;
use crate::storage::Write;

/// An output of [`ControlPlane::poll_output`]. Handle outputs in order.
#[derive(Clone, Debug, PartialEq)]
pub enum ControlOutput {
    /// Make these writes durable in their order. Then call
    /// [`ControlPlane::handle_persisted`]. The numbers are consecutive; confirm
    /// them in order.
    Persist {
        /// Identifies the writes.
        number: u64,
        /// The writes in order.
        writes: Vec<Write>,
    },
    /// Events were committed and applied. Never empty.
    Committed {
        /// The events that follow the previously returned ones.
        events: Vec<LogEvent>,
    },
    /// A snapshot from the leader replaced the state.
    SnapshotInstalled {
        /// The new cluster state.
        cluster_state: Box<ClusterState>,
        /// The latest events up to the position of the new state.
        tail: Vec<LogEvent>,
    },
    /// The outcome of a proposal of this node. Returned once for each call of
    /// [`ControlPlane::propose`].
    Outcome {
        /// The id of the proposal.
        id: ProposalId,
        /// The outcome of the proposal.
        outcome: Outcome,
    },
    /// The response to [`ControlPlane::read_index`].
    ReadIndex {
        /// The id of the read.
        id: ProposalId,
        /// A view that has applied this event is up to date for the read. `None`: there was no
        /// response in time.
        index: Option<Index>,
    },
    /// This node is the leader, has a quorum, and incremented the leader heartbeat.
    LeaderHeartbeat(LeaderHeartbeat),
    /// The leader or the term changed.
    LeaderChanged {
        /// The new leader, if this node knows it.
        leader: Option<NodeId>,
        /// The current term.
        term: u64,
    },
    /// Probe this member directly and report a failure if it does not respond. The leader has too
    /// few reports to decide.
    Probe {
        /// The member to probe.
        suspect: NodeId,
    },
    /// This node is no longer a voter or learner. Keep this `ControlPlane` and its log, but expect
    /// no further events from it. If the node becomes a learner again, it must still know the
    /// entries and votes that it acknowledged. The log may be deleted when the node gets a new id.
    RemovedFromGroup,
    /// This node has forgotten entries that it acknowledged: its disk was replaced by an old copy.
    /// It must never vote under its id again.
    EntriesForgotten,
    /// A newer version wrote committed data that this build does not know. Stop the node. It
    /// continues from its log after an upgrade.
    UnknownData(UnknownData),
}

impl From<Output> for ControlOutput {
    fn from(output: Output) -> Self {
        match output {
            Output::Persist { number, writes } => Self::Persist { number, writes },
            Output::Committed { events } => Self::Committed { events },
            Output::SnapshotInstalled {
                cluster_state,
                tail,
            } => Self::SnapshotInstalled {
                cluster_state,
                tail,
            },
            Output::Outcome { id, outcome } => Self::Outcome {
                id,
                outcome: outcome.into(),
            },
            Output::ReadIndex { id, index } => Self::ReadIndex { id, index },
            Output::LeaderHeartbeat(heartbeat) => Self::LeaderHeartbeat(heartbeat),
            Output::LeaderChanged { leader, term } => Self::LeaderChanged { leader, term },
            Output::Probe { suspect } => Self::Probe { suspect },
            Output::RemovedFromGroup => Self::RemovedFromGroup,
            Output::EntriesForgotten | Output::OtherHistory => Self::EntriesForgotten,
            Output::UnknownData(data) => Self::UnknownData(data),
        }
    }
}

impl ControlPlane {
    /// Proposes a [`Command`](hivemind_types::wire::command::Command) of this node. The outcome
    /// follows once as [`ControlOutput::Outcome`].
    pub fn propose(&mut self, proposal: Proposal, ctx: &mut Context<'_>) {
        let Proposal { id, time, command } = proposal;
        self.propose_operation(
            Proposal {
                id,
                time,
                command: command.into(),
            },
            ctx,
        );
    }

    /// Handles a message of the group. The caller has verified the sender's identity.
    pub fn handle_message(&mut self, from: NodeId, message: ControlMessage, ctx: &mut Context<'_>) {
        self.handle_group_message(from, map_message(message, Into::into, Into::into), ctx);
    }

    /// Returns the next output. Call it repeatedly after each method that takes `&mut self`.
    pub fn poll_output(&mut self) -> Option<ControlOutput> {
        self.next_output().map(ControlOutput::from)
    }
}
