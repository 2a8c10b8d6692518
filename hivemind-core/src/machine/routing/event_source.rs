//! Lets admission answer other nodes from the event log.

use crate::admission::EventSource;
use crate::cluster_state::ClusterState;
use crate::context::Context;
use crate::events::EventLog;
use crate::ids::{Index, NodeId};
use crate::message::EventBatch;
use crate::wire::event::Checkpoint;

impl EventSource for EventLog {
    fn cluster_state(&self) -> &ClusterState {
        EventLog::cluster_state(self)
    }

    fn checkpoint(&mut self, ctx: &Context<'_>) -> Option<Checkpoint> {
        EventLog::checkpoint(self, ctx)
    }

    fn events_for_former_member(&mut self, last: Index, ctx: &Context<'_>) -> Option<EventBatch> {
        EventLog::events_for_former_member(self, last, ctx)
    }

    fn use_rate_limit(&mut self, peer: NodeId, bytes: usize, ctx: &Context<'_>) -> bool {
        EventLog::use_rate_limit(self, peer, bytes, ctx)
    }
}
