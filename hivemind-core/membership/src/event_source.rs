//! Lets admission respond to other nodes from the event log, without importing that subsystem.

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{Index, NodeId};
use hivemind_types::wire::event::Checkpoint;

use crate::context::Context;
use crate::protocol::message::EventBatch;

/// What a member needs of its event log to respond to other nodes.
pub trait EventSource {
    /// The result of all events so far.
    fn cluster_state(&self) -> &ClusterState;

    /// The signature of a voter for that state. `None` if this node has none.
    fn checkpoint(&mut self, ctx: &Context<'_>) -> Option<Checkpoint>;

    /// The signed events after `last` that a former member may see.
    fn events_for_former_member(&mut self, last: Index, ctx: &Context<'_>) -> Option<EventBatch>;

    /// Whether `peer` may get this many bytes now. If so, they count as sent.
    fn use_rate_limit(&mut self, peer: NodeId, bytes: usize, ctx: &Context<'_>) -> bool;
}
