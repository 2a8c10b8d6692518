//! The outputs of the control plane, which its caller must handle.

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::error::UnknownData;
use hivemind_types::ids::{Index, NodeId, ProposalId};
use hivemind_types::wire::event::LogEvent;

use crate::protocol::control_outcome::ControlOutcome;
use crate::protocol::frame::LeaderHeartbeat;
use crate::storage::Write;

/// Handle outputs in order. [`ControlOutput`](super::ControlOutput) describes what each one asks of
/// the caller.
#[derive(Clone, Debug, PartialEq)]
#[allow(missing_docs, reason = "`ControlOutput` documents the same variants")]
pub enum Output {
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
