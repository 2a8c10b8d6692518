//! Changes the voters and learners, and tells whether a node is one of them.

use std::collections::BTreeSet;

use hivemind_types::ids::{Index, NodeId};
use hivemind_types::wire::event::VotingStatus;
use imbl::OrdMap;

use crate::{Progress, RaftGroup, StateMachine, VotingChange};

impl<S: StateMachine> RaftGroup<S> {
    /// Whether this node knows that it is no longer a voter or learner.
    pub fn is_removed(&self) -> bool {
        self.core.members.is_removed
    }

    /// Whether an entry that is not applied yet makes a node a voter or learner.
    pub fn is_added_by_log(&self, node: NodeId) -> bool {
        self.core.raft.is_added_by_log(node)
    }

    /// Informs the group about its voters and learners according to another source. A node that was
    /// disconnected learns from it that it is no longer one of them. A learner without a snapshot
    /// learns from it which nodes are voters. Returns true if this shows that the node was removed
    /// while it was disconnected.
    pub fn observe_members(
        &mut self,
        index: Index,
        members: &OrdMap<NodeId, VotingStatus>,
    ) -> bool {
        self.core.members.observe(index, members);
        let Some(state) = &self.core.state else {
            return false;
        };
        if self.core.members.is_removed
            || !self
                .core
                .members
                .is_observed_as_removed(self.core.node, state.position())
        {
            return false;
        }
        self.core.members.is_removed = true;
        true
    }

    /// Whether a configuration change or a leadership transfer may be in progress.
    pub fn is_changing(&self) -> bool {
        self.core.raft.is_changing()
    }

    /// Proposes to change voters and learners as the leader. Returns false if this is not possible
    /// now.
    pub fn change_voters(&mut self, changes: &[VotingChange], ctx: &S::Context<'_>) -> bool {
        self.core.raft.propose_change(changes, self.log_time(ctx))
    }

    /// Appends an empty entry as the leader, if the group may still need the votes of removed
    /// voters.
    pub fn release_departed_voters(&mut self) {
        if !self.core.members.departed_voters.is_empty()
            && self.core.raft.last_index() == self.core.raft.applied_index()
        {
            self.core.raft.propose_nothing();
        }
    }

    /// Whether a follower responded to the leader recently.
    pub fn has_answered(&self, node: NodeId) -> bool {
        self.core.raft.has_answered(node)
    }

    /// Whether a follower has almost all entries.
    pub fn has_caught_up(&self, node: NodeId) -> bool {
        self.core.raft.has_caught_up(node)
    }

    /// On the leader: how far a follower is.
    pub fn progress(&self, node: NodeId) -> Progress {
        self.core.raft.progress(node)
    }

    /// Whether a node is a voter or learner in the applied state.
    pub fn is_in_group(&self, node: NodeId) -> bool {
        self.core.is_in_group(node)
    }

    /// Whether this node is a voter or learner and has the state. Any other node sends its
    /// proposals and reads to a voter.
    pub fn is_voter_or_learner(&self) -> bool {
        self.core.is_voter_or_learner()
    }

    /// The nodes whose votes the group may need: its voters, and the voters that it removed just
    /// now. Empty for a learner that waits for its first snapshot.
    pub fn needed_voters(&self) -> BTreeSet<NodeId> {
        self.core.needed_voters()
    }

    /// The voters that the last applied entry has removed. The group may still need their votes.
    pub fn departed_voters(&self) -> &BTreeSet<NodeId> {
        &self.core.members.departed_voters
    }
}
