//! The outputs of a group, which its owner must handle.

use hivemind_types::error::UnknownData;
use hivemind_types::ids::{Index, NodeId, ProposalId};
use hivemind_types::time::Time;
use hivemind_types::wire::command::Proposal;

use crate::{LogEnd, RaftWrite, StateMachine};

/// An output of [`RaftGroup::poll_output`](crate::RaftGroup::poll_output). Handle outputs in order.
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum GroupOutput<S: StateMachine> {
    /// Make these writes durable in their order, then call `handle_persisted` with the number.
    Persist { number: u64, writes: Vec<RaftWrite> },
    /// This node is the leader and got a proposal. Pass it to `append`, or respond with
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
    /// The response to a read of this node. A replica of the state with this position is up to date
    /// for the read. `None`: there was no response in time.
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

/// A state that must be set aside before the next write of its group. It may be the only copy of
/// acknowledged writes.
pub struct DifferingState<S: StateMachine> {
    /// Its index is that of the last applied entry.
    pub end: LogEnd,
    /// A clone of the state.
    pub state: S,
    /// The commands in the log that are not applied.
    pub tail: Vec<Proposal<S::Command>>,
}

/// How often a replica has taken each way around damaged or missed data, since it has started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RepairCounts {
    /// An entry had to wait, because it needed unreadable data.
    pub stalls: u64,
    /// The replica has skipped such an entry, with the state of the leader.
    pub shortcuts: u64,
    /// It has marked records as lost before such an entry.
    pub early_entries: u64,
    /// It has reached the state of the leader with only the records that it lacked.
    pub catch_ups: u64,
}
