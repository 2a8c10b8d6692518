//! The outputs of the control plane, which its caller must handle.

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::error::UnknownData;
use hivemind_types::ids::{Index, NodeId, ProposalId};
use hivemind_types::wire::command::Outcome;
use hivemind_types::wire::event::LogEvent;

use crate::protocol::frame::LeaderHeartbeat;
use crate::storage::Write;

/// An output of [`super::ControlPlane::next_output`]. Handle outputs in order.
#[derive(Clone, Debug, PartialEq)]
pub enum Output {
    /// Make these writes durable in their order. Then call
    /// [`super::ControlPlane::handle_persisted`]. The numbers are consecutive; confirm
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
    /// [`super::ControlPlane::propose_operation`].
    Outcome {
        /// The id of the proposal.
        id: ProposalId,
        /// The outcome of the proposal.
        outcome: Outcome,
    },
    /// The response to [`super::ControlPlane::read_index`].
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
    /// The leader lacks entries that this node has applied, because the disks of other voters have
    /// lost them.
    OtherHistory,
    /// A newer version wrote committed data that this build does not know. Stop the node. It
    /// continues from its log after an upgrade.
    UnknownData(UnknownData),
}
