//! The status of a machine, for people and metrics.

use hivemind_membership::admission::own_membership::Phase;

use crate::ids::{NodeId, NodeName, Position, Seq};
use crate::problem::Problem;

/// The status of a node, as it sees itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Status {
    /// The node's name.
    pub name: NodeName,
    /// The node's id.
    pub node: NodeId,
    /// The phase of its membership.
    pub phase: Phase,
    /// The position of its view, if it has one.
    pub position: Option<Position>,
    /// Whether the node is a voter or learner.
    pub voting_status: crate::wire::event::VotingStatus,
    /// The leader, as far as this voter knows. `None` on other nodes.
    pub leader: Option<NodeId>,
    /// The highest Raft term that the node has heard of.
    pub term: u64,
    /// How far the view can be trusted.
    pub condition: crate::view::Condition,
    /// The seq of the node's own config.
    pub own_seq: Seq,
    /// The number of configs that the node holds.
    pub configs: usize,
    /// The number of frames dropped since the start.
    pub dropped_frames: u64,
    /// The lasting problems of this node.
    pub problems: Vec<Problem>,
}
