//! Brings deferred entries to the followers before a node stops. A backup or a recovery may then
//! have only the disk of one follower.

use hivemind_types::ids::{NodeId, ProposalId};

use crate::{RaftGroup, StateMachine};

/// What a node that stops waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum Flush {
    /// The followers of this leader store its log up to this entry.
    Sending { through: u64 },
    /// This follower completes a linearizable read. Then it has stored all writes that were
    /// confirmed before.
    Fetching { read: ProposalId },
}

impl<S: StateMachine> RaftGroup<S> {
    /// Whether entries can be deferred between this node and another one.
    pub fn may_defer(&self) -> bool {
        self.core.id.has_records()
            && self.core.is_voter_or_learner()
            && self.core.contacts.nodes().next().is_some()
    }

    /// Starts to send or fetch the deferred entries. Then wait for [`Self::is_flushed`].
    pub fn begin_flush(&mut self, ctx: &mut S::Context<'_>) -> Flush {
        if self.is_leader() {
            self.core.raft.rounds.stop_deferring();
            self.core.send_deferred(|_| true, ctx);
            return Flush::Sending {
                through: self.last_index(),
            };
        }
        let read = self.next_internal_id(ctx);
        // A request would connect again to a leader that has stopped.
        if self.has_connected_leader() {
            self.read_handler().read_index(read, ctx);
        }
        Flush::Fetching { read }
    }

    fn has_connected_leader(&self) -> bool {
        self.leader()
            .is_some_and(|leader| !self.core.contacts.is_disconnected(leader))
    }

    /// Whether a flush is complete, apart from nodes that are gone.
    pub fn is_flushed(&self, flush: Flush, ctx: &S::Context<'_>) -> bool {
        match flush {
            Flush::Sending { through } => {
                let is_awaited = |node: NodeId| {
                    node != self.core.node
                        && !self.core.contacts.is_disconnected(node)
                        && self.core.raft.matched(node) < through
                };
                !self.is_leader() || !self.reachable_nodes(ctx).into_iter().any(is_awaited)
            }
            Flush::Fetching { read } => {
                !self.has_connected_leader() || !self.pending.reads.contains_key(&read)
            }
        }
    }
}
