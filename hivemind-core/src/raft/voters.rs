//! Changes the voters and learners, and tells whether a node is one of them.

use std::collections::BTreeSet;

use imbl::OrdMap;

use super::configuration::VotingChange;
use super::{GroupOutput, Progress, RaftGroup, StateMachine};
use crate::context::Context;
use crate::ids::{Index, NodeId};
use crate::wire::event::VotingStatus;

impl<S: StateMachine> RaftGroup<S> {
    /// Whether this node is a voter or learner and has the state. Any other node sends its
    /// proposals and reads to a voter.
    pub(crate) fn is_voter_or_learner(&self) -> bool {
        self.state.is_some() && !self.members.is_removed
    }

    pub(crate) fn is_removed(&self) -> bool {
        self.members.is_removed
    }

    /// Whether a node is a voter or learner in the applied state.
    pub(crate) fn is_in_group(&self, node: NodeId) -> bool {
        self.state
            .as_ref()
            .is_some_and(|state| state.is_in_group(node))
    }

    /// Whether an entry that is not applied yet makes a node a voter or learner.
    pub(crate) fn is_added_by_log(&self, node: NodeId) -> bool {
        self.raft.is_added_by_log(node)
    }

    /// Informs the group about its voters and learners according to another source. A node that was
    /// disconnected learns from it that it is no longer one of them. A learner without a snapshot
    /// learns from it which nodes are voters. Returns true if this shows that the node was removed
    /// while it was disconnected.
    pub(crate) fn observe_members(
        &mut self,
        index: Index,
        members: &OrdMap<NodeId, VotingStatus>,
    ) -> bool {
        self.members.observe(index, members);
        let Some(state) = &self.state else {
            return false;
        };
        if self.members.is_removed
            || !self
                .members
                .is_observed_as_removed(self.node, state.position())
        {
            return false;
        }
        self.members.is_removed = true;
        true
    }

    /// Updates whether this node is a voter or learner. A removed node keeps its log and vote. If
    /// it is added again, it must not have forgotten what it acknowledged.
    ///
    /// A removed node may still apply entries from before its removal. They do not make it a voter
    /// again.
    pub(super) fn update_membership(&mut self) {
        let state = self.state.as_ref();
        if state.is_none_or(|state| {
            state.is_in_group(self.node)
                && !self
                    .members
                    .is_observed_as_removed(self.node, state.position())
        }) {
            self.members.is_removed = false;
        } else {
            self.mark_removed();
        }
    }

    pub(super) fn mark_removed(&mut self) {
        if !self.members.is_removed {
            self.members.is_removed = true;
            self.outputs.push_back(GroupOutput::Removed);
        }
    }

    /// Whether a configuration change or a leadership transfer may be in progress.
    pub(crate) fn is_changing(&self) -> bool {
        self.raft.is_changing()
    }

    /// Proposes to change voters and learners as the leader. Returns false if this is not possible
    /// now.
    pub(crate) fn change_voters(&mut self, changes: &[VotingChange], ctx: &Context<'_>) -> bool {
        self.raft.propose_change(changes, self.log_time(ctx))
    }

    /// The nodes whose votes the group may need: its voters, and the voters that it removed just
    /// now. Empty for a learner that waits for its first snapshot.
    pub(crate) fn needed_voters(&self) -> BTreeSet<NodeId> {
        let Some(configuration) = self.state.as_ref().map(StateMachine::configuration) else {
            return self.members.departed_voters.clone();
        };
        let mut voters = configuration.incoming;
        voters.extend(
            configuration
                .outgoing
                .iter()
                .chain(&self.members.departed_voters),
        );
        voters
    }

    /// Appends an empty entry as the leader, if the group may still need the votes of removed
    /// voters.
    pub(crate) fn release_departed_voters(&mut self) {
        if !self.members.departed_voters.is_empty()
            && self.raft.last_index() == self.raft.applied_index()
        {
            self.raft.propose_nothing();
        }
    }

    /// Whether a follower answered the leader recently.
    pub(crate) fn has_answered(&self, node: NodeId) -> bool {
        self.raft.has_answered(node)
    }

    /// Whether a follower has almost all entries.
    pub(crate) fn has_caught_up(&self, node: NodeId) -> bool {
        self.raft.has_caught_up(node)
    }

    pub(crate) fn progress(&self, node: NodeId) -> Progress {
        self.raft.progress(node)
    }
}
