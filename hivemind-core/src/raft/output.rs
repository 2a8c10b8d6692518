//! The outputs of a group, which its owner must handle.

use super::StateMachine;
use crate::error::UnknownData;
use crate::ids::{Index, NodeId, ProposalId};
use crate::storage::Write;
use crate::time::Time;
use crate::wire::command::Proposal;

/// An output of [`RaftGroup::poll_output`](super::RaftGroup::poll_output). Handle outputs in order.
pub(crate) enum GroupOutput<S: StateMachine> {
    /// Make these writes durable in their order, then call `handle_persisted` with the number.
    Persist { number: u64, writes: Vec<Write> },
    /// This node is the leader and got a proposal. Pass it to `append`, or answer it with
    /// `send_outcome`.
    Proposed {
        proposal: Proposal<S::Command>,
        deadline: Time,
    },
    /// Entries were committed and applied.
    Applied {
        commands: Vec<S::Command>,
        events: Vec<S::Event>,
    },
    /// A snapshot from the leader replaced the state.
    SnapshotInstalled,
    /// The outcome of a proposal of this node.
    Outcome { id: ProposalId, outcome: S::Outcome },
    /// The answer to a read of this node. A copy of the state with this position is up to date for
    /// the read. `None`: there was no answer in time.
    ReadIndex {
        id: ProposalId,
        index: Option<Index>,
    },
    /// The leader or the term changed.
    LeaderChanged { leader: Option<NodeId>, term: u64 },
    /// This node became the leader, or lost leadership.
    LeadershipChanged { is_leader: bool },
    /// This node is no longer a voter or learner. Keep the group and its log, but expect no further
    /// events from it. If the node becomes a learner again, it must still know the entries and
    /// votes that it acknowledged.
    Removed,
    /// This node has forgotten entries that it acknowledged: its disk was replaced by an old copy.
    /// It may have forgotten votes too, so it must never act under its id again.
    EntriesForgotten,
    /// The leader lacks entries that this node has applied, because the disks of other voters have
    /// lost them.
    OtherHistory,
    /// The group stopped on this node, because a newer version wrote its next entry or snapshot.
    /// Stop the node. It continues from its log after an upgrade.
    UnknownData(UnknownData),
}
