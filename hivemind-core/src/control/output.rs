//! The outputs of the control plane, which its caller must handle.

use crate::cluster_state::ClusterState;
use crate::control_outcome::ControlOutcome;
use crate::error::UnknownData;
use crate::frame::LeaderHeartbeat;
use crate::ids::{Index, NodeId, ProposalId};
use crate::storage::Write;
use crate::wire::event::LogEvent;

/// Handle outputs in order. [`ControlOutput`](super::ControlOutput) describes what each one asks of
/// the caller.
pub(crate) enum Output {
    Persist {
        number: u64,
        writes: Vec<Write>,
    },
    Committed {
        events: Vec<LogEvent>,
    },
    SnapshotInstalled {
        cluster_state: Box<ClusterState>,
        tail: Vec<LogEvent>,
    },
    Outcome {
        id: ProposalId,
        outcome: ControlOutcome,
    },
    ReadIndex {
        id: ProposalId,
        index: Option<Index>,
    },
    LeaderHeartbeat(LeaderHeartbeat),
    LeaderChanged {
        leader: Option<NodeId>,
        term: u64,
    },
    Probe {
        suspect: NodeId,
    },
    RemovedFromGroup,
    EntriesForgotten,
    /// The leader lacks entries that this node has applied, because the disks of other voters have
    /// lost them.
    OtherHistory,
    UnknownData(UnknownData),
}
