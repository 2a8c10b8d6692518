//! The voters and learners of a group.
//!
//! During a joint change (Ongaro's thesis, section 4.3) there are two sets of voters, and each
//! decision needs a majority of both.

use std::collections::BTreeSet;

use hivemind_types::ids::NodeId;
use hivemind_types::wire::event::VotingStatus;
use raft::eraftpb::ConfState;
use serde::{Deserialize, Serialize};

/// Gives a node another voting status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VotingChange {
    /// The node that changes.
    pub node: NodeId,
    /// Its new status.
    pub status: VotingStatus,
}

/// The voters and learners.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Configuration {
    /// The voters. In a joint configuration, the new set.
    pub incoming: BTreeSet<NodeId>,
    /// The old set of voters in a joint configuration, otherwise empty.
    pub outgoing: BTreeSet<NodeId>,
    /// The learners, which do not vote.
    pub learners: BTreeSet<NodeId>,
}

impl Configuration {
    /// A group with these voters.
    pub fn of_voters(voters: BTreeSet<NodeId>) -> Self {
        Configuration {
            incoming: voters,
            outgoing: BTreeSet::new(),
            learners: BTreeSet::new(),
        }
    }

    /// Whether a node is a voter or learner. During a joint change this includes the old voters.
    pub fn contains(&self, node: NodeId) -> bool {
        self.incoming.contains(&node)
            || self.outgoing.contains(&node)
            || self.learners.contains(&node)
    }

    /// Applies the changes of one entry. Several changes start a joint configuration. Returns
    /// false, and changes nothing, if the changes are not possible: a node becomes a learner first,
    /// and a voter leaves the group without becoming a learner.
    pub fn apply(&mut self, changes: &[VotingChange]) -> bool {
        let mut next = self.clone();
        let is_possible = changes.iter().all(|change| match change.status {
            VotingStatus::Voter => {
                next.learners.remove(&change.node) && next.incoming.insert(change.node)
            }
            VotingStatus::Learner => {
                !next.incoming.contains(&change.node) && next.learners.insert(change.node)
            }
            VotingStatus::None => {
                next.learners.remove(&change.node) || next.incoming.remove(&change.node)
            }
        });
        if !is_possible || next.incoming.is_empty() || !self.outgoing.is_empty() {
            return false;
        }
        if changes.len() > 1 {
            next.outgoing = std::mem::take(&mut self.incoming);
        }
        *self = next;
        true
    }

    /// Ends the joint configuration. Returns false if there is none.
    pub fn leave_joint(&mut self) -> bool {
        !std::mem::take(&mut self.outgoing).is_empty()
    }

    /// Whether a node is the only voter.
    pub fn is_sole_voter(&self, node: NodeId) -> bool {
        self.outgoing.is_empty() && self.incoming.iter().eq([&node])
    }

    /// Whether `reachable` contains a majority of each set of voters.
    pub fn has_quorum(&self, reachable: &BTreeSet<NodeId>) -> bool {
        has_majority(&self.incoming, reachable)
            && (self.outgoing.is_empty() || has_majority(&self.outgoing, reachable))
    }

    /// The configuration in the form of raft-rs. raft-rs leaves a joint configuration
    /// automatically.
    pub fn conf_state(&self) -> ConfState {
        let mut state = ConfState::from((ids(&self.incoming), ids(&self.learners)));
        state.voters_outgoing = ids(&self.outgoing);
        state.auto_leave = !self.outgoing.is_empty();
        state
    }

    /// Whether a raft-rs configuration equals this one, in any order.
    pub fn matches(&self, found: &ConfState) -> bool {
        let same = |listed: &[u64], own: &BTreeSet<NodeId>| {
            listed.len() == own.len()
                && listed
                    .iter()
                    .map(|id| NodeId::from_u64(*id))
                    .collect::<BTreeSet<_>>()
                    == *own
        };
        same(&found.voters, &self.incoming)
            && same(&found.voters_outgoing, &self.outgoing)
            && same(&found.learners, &self.learners)
            && found.learners_next.is_empty()
            && found.auto_leave != self.outgoing.is_empty()
    }
}

fn ids(nodes: &BTreeSet<NodeId>) -> Vec<u64> {
    nodes.iter().map(|node| node.as_u64()).collect()
}

/// Whether `reachable` contains a majority of `voters`. An empty set has no majority.
pub fn has_majority(voters: &BTreeSet<NodeId>, reachable: &BTreeSet<NodeId>) -> bool {
    voters.intersection(reachable).count() > voters.len() / 2
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: NodeId = NodeId::new(1, 1);
    const B: NodeId = NodeId::new(1, 2);

    fn change(node: NodeId, status: VotingStatus) -> VotingChange {
        VotingChange { node, status }
    }

    #[test]
    fn a_learner_replaces_a_voter_in_a_joint_configuration() {
        let mut group = Configuration::of_voters(BTreeSet::from([A]));
        assert!(
            !group.apply(&[change(B, VotingStatus::Voter)]),
            "it must follow as a learner first"
        );
        assert!(
            !group.apply(&[change(A, VotingStatus::None)]),
            "the last voter cannot leave"
        );
        assert!(group.apply(&[change(B, VotingStatus::Learner)]));
        assert!(group.apply(&[
            change(B, VotingStatus::Voter),
            change(A, VotingStatus::None)
        ]));
        assert!(
            group.contains(A) && !group.has_quorum(&BTreeSet::from([B])),
            "both sets must agree"
        );
        assert!(
            !group.apply(&[change(A, VotingStatus::Learner)]),
            "the joint change must end first"
        );
        assert!(group.leave_joint() && !group.leave_joint());
        assert_eq!(group, Configuration::of_voters(BTreeSet::from([B])));
    }
}
