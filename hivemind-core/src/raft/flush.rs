//! Brings deferred entries to the followers before a node stops. A backup or a recovery may then
//! have only the disk of one follower.

use super::{RaftGroup, StateMachine};
use crate::context::Context;
use crate::ids::{NodeId, ProposalId};

/// What a node that stops waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Flush {
    /// The followers of this leader store its log up to this entry.
    Sending { through: u64 },
    /// This follower completes a linearizable read. Then it has stored all writes that were
    /// confirmed before.
    Fetching { read: ProposalId },
}

impl<S: StateMachine> RaftGroup<S> {
    /// Whether entries can be deferred between this node and another one.
    pub(crate) fn may_defer(&self) -> bool {
        self.id.has_records()
            && self.has_digests
            && self.is_voter_or_learner()
            && self.contacts.nodes().next().is_some()
    }

    pub(crate) fn begin_flush(&mut self, ctx: &mut Context<'_>) -> Flush {
        if self.is_leader() {
            self.raft.rounds.stop_deferring();
            self.send_deferred(|_| true, ctx);
            return Flush::Sending {
                through: self.last_index(),
            };
        }
        let read = self.next_internal_id(ctx);
        // A request would connect again to a leader that has stopped.
        if self.has_connected_leader() {
            self.read_index(read, ctx);
        }
        Flush::Fetching { read }
    }

    fn has_connected_leader(&self) -> bool {
        self.leader()
            .is_some_and(|leader| !self.contacts.is_disconnected(leader))
    }

    /// Whether a flush is complete, apart from nodes that are gone.
    pub(crate) fn is_flushed(&self, flush: Flush, ctx: &Context<'_>) -> bool {
        match flush {
            Flush::Sending { through } => {
                let is_awaited = |node: NodeId| {
                    node != self.node
                        && !self.contacts.is_disconnected(node)
                        && self.raft.matched(node) < through
                };
                !self.is_leader() || !self.reachable_nodes(ctx).into_iter().any(is_awaited)
            }
            Flush::Fetching { read } => {
                !self.has_connected_leader() || !self.pending.reads.contains_key(&read)
            }
        }
    }
}
