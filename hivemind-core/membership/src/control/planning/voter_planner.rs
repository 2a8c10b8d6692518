//! Chooses the next change of the voters and learners.
//!
//! Each step preserves a quorum of reachable voters. The number of voters should be odd, since an
//! even number tolerates no more failures than one voter fewer. For example, a cluster with two
//! eligible members has one voter and one learner. Therefore two learners become voters in one
//! joint change. A voter that must go is replaced by a learner in one joint change too, because two
//! separate changes would pass through an even number.
//!
//! The number is even in two cases:
//! - An operator added a voter. It comes in addition to the configured number.
//! - A voter left and no other member can replace it. After `replace_after`, another voter becomes
//!   a learner.
//!
//! If nothing else is to do, a learner replaces a running voter to
//! [spread the votes](super::vote_spread) over the sites.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_raft::{VotingChange, has_majority};
use hivemind_types::ids::NodeId;
use hivemind_types::time::{Time, Timestamp};
use hivemind_types::wire::command::VoterOverride;
use hivemind_types::wire::event::VotingStatus;
use hivemind_types::wire::region::RegionName;

use super::vote_spread::{VoteMove, VoteSpread};
use crate::control::state::ReplicatedState;

/// The information on which the leader bases its choice. Only valid while there is no joint
/// configuration.
pub(crate) struct VoterPlanner<'a> {
    pub(crate) state: &'a ReplicatedState,
    pub(crate) node: NodeId,
    /// The [maximum number](super::vote_count) of voters and learners.
    pub(crate) max_members: usize,
    /// The maximum number of voters, which is odd.
    pub(crate) max_voters: usize,
    /// Voters and learners to demote, because a command waits for it or an operator excluded them.
    /// Never the only holder of the current CA key.
    pub(crate) to_demote: BTreeSet<NodeId>,
    pub(crate) urgent: BTreeSet<NodeId>,
    /// Members that have been down for so long that their votes may move.
    pub(crate) overdue: BTreeSet<NodeId>,
    /// Voters and learners that have not followed the log for long. They stay until a replacement
    /// is available.
    pub(crate) lagging: BTreeSet<NodeId>,
    /// Members that were demoted because they did not follow, with the time. Other members are
    /// preferred.
    pub(crate) demoted_at: &'a BTreeMap<NodeId, Time>,
    /// Whether the voters and learners have not changed for long.
    pub(crate) is_settled: bool,
    /// Members with credible failure reports.
    pub(crate) suspects: BTreeSet<NodeId>,
    /// Members that have been [up in their sites](crate::control::health::uptimes) for long.
    pub(crate) steady: BTreeSet<NodeId>,
    /// The nodes from which the leader recently received Raft messages, and the leader itself.
    pub(crate) reachable: BTreeSet<NodeId>,
    pub(crate) caught_up: BTreeSet<NodeId>,
    /// The current time of the log clock.
    pub(crate) time: Timestamp,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Change the voting status of members. Several changes are one joint change.
    ChangeVoters(Vec<VotingChange>),
    /// Transfer leadership to this voter, because the leader itself must be demoted.
    TransferLeadership(NodeId),
}

impl VoterPlanner<'_> {
    /// The next step that is needed and preserves a quorum.
    pub(crate) fn next_step(&self) -> Option<Step> {
        let voters: BTreeSet<NodeId> = self.state.cluster_state.voters().collect();
        let learners: BTreeSet<NodeId> = self.state.cluster_state.learners().collect();
        let remaining = voters
            .iter()
            .filter(|node| !self.to_demote.contains(node) && !self.is_failing(**node))
            .count();
        self.drop_learner(&learners)
            .or_else(|| self.transfer_leadership(&voters, &learners))
            .or_else(|| self.replace(&voters, &learners))
            .or_else(|| self.add_chosen_voters(&voters, &learners))
            .or_else(|| self.grow(&voters, &learners, remaining))
            .or_else(|| self.demote_requested(&voters, &learners))
            .or_else(|| self.shrink(&voters, &learners, remaining))
            .or_else(|| self.move_vote(&voters, &learners))
    }

    fn override_of(&self, node: NodeId) -> Option<VoterOverride> {
        self.state
            .voters
            .override_of(node, &self.state.cluster_state)
    }

    fn is_failing(&self, node: NodeId) -> bool {
        self.overdue.contains(&node) || self.lagging.contains(&node)
    }

    pub(crate) fn has_candidate(&self) -> bool {
        self.state
            .cluster_state
            .learners()
            .any(|node| !self.to_demote.contains(&node) && !self.is_failing(node))
            || self.candidate().is_some()
    }

    /// Members that may become voters, by id. They are eligible, alive and not excluded.
    fn candidates(&self) -> impl Iterator<Item = NodeId> {
        self.state.cluster_state.eligible().filter(|node| {
            !self.state.cluster_state.raft_members().contains_key(node)
                && !self.to_demote.contains(node)
                && !self.suspects.contains(node)
                && !self.state.cluster_state.has_failed(*node)
                && self.override_of(*node) != Some(VoterOverride::Never)
                && !self.state.cluster_state.is_restarting(*node, self.time)
        })
    }

    /// The candidate to try next. Members that were recently demoted for not following come last.
    fn candidate(&self) -> Option<NodeId> {
        let members = self.state.cluster_state.raft_members().keys().copied();
        let spread = self.spread(
            members.filter(|node| !self.to_demote.contains(node) && !self.is_failing(*node)),
        );
        let demoted_at = |node: &NodeId| {
            // A member that has been up for long is no longer judged by its demotion.
            if self.steady.contains(node) {
                return None;
            }
            self.demoted_at.get(node)
        };
        self.candidates()
            .min_by_key(|node| (demoted_at(node), spread.cost_of_new(*node), *node))
    }

    fn spread(&self, voters: impl Iterator<Item = NodeId>) -> VoteSpread<'_> {
        VoteSpread::new(&self.state.cluster_state, RegionName::GLOBAL, voters)
    }

    /// Whether the planner may take the vote of a running voter.
    fn is_movable(&self, node: NodeId) -> bool {
        !self.is_chosen(node) && !self.state.cluster_state.is_last_ca_key_holder(node)
    }

    /// The move that spreads the votes better. The leader goes only if no other voter can.
    fn wanted_move(
        &self,
        voters: &BTreeSet<NodeId>,
        learners: &BTreeSet<NodeId>,
    ) -> Option<VoteMove> {
        // The only voter has no other one to which it could transfer leadership.
        if voters.len() == 1 {
            return None;
        }
        let leader_first = voters
            .get(&self.node)
            .into_iter()
            .chain(voters.iter().filter(|node| **node != self.node));
        let following = learners
            .iter()
            .copied()
            .filter(|node| !self.is_failing(*node));
        let candidates =
            following.chain(self.candidates().filter(|node| self.steady.contains(node)));
        self.spread(voters.iter().copied()).best_move(
            leader_first.copied().filter(|node| self.is_movable(*node)),
            candidates,
        )
    }

    /// The next step of the wanted move. It waits while any voter is in doubt, because the group
    /// may need the departing voter.
    fn move_vote(&self, voters: &BTreeSet<NodeId>, learners: &BTreeSet<NodeId>) -> Option<Step> {
        let is_sound = |node: &NodeId| {
            self.steady.contains(node)
                && self.reachable.contains(node)
                && self.caught_up.contains(node)
                && !self.to_demote.contains(node)
                && !self.state.cluster_state.is_restarting(*node, self.time)
        };
        if !voters.iter().all(is_sound) {
            return None;
        }
        let VoteMove { from, to } = self.wanted_move(voters, learners)?;
        if !learners.contains(&to) {
            Some(single_change(to, VotingStatus::Learner))
        } else if !is_sound(&to) {
            None
        } else if from == self.node {
            voters
                .iter()
                .find(|node| **node != from)
                .map(|&target| Step::TransferLeadership(target))
        } else {
            Some(Step::ChangeVoters(vec![
                voting_change(to, VotingStatus::Voter),
                voting_change(from, VotingStatus::None),
            ]))
        }
    }

    fn ready(&self, learners: &BTreeSet<NodeId>) -> impl Iterator<Item = NodeId> {
        let ready = |node: &NodeId| {
            self.caught_up.contains(node)
                && self.reachable.contains(node)
                && !self.suspects.contains(node)
        };
        learners.iter().copied().filter(ready)
    }

    fn drop_learner(&self, learners: &BTreeSet<NodeId>) -> Option<Step> {
        let is_replaceable = self.candidate().is_some();
        let gone = |node: &&NodeId| {
            self.to_demote.contains(node)
                || self.overdue.contains(node)
                || (self.lagging.contains(node) && is_replaceable)
        };
        learners
            .iter()
            .find(gone)
            .map(|&node| single_change(node, VotingStatus::None))
    }

    /// If the leader must be demoted, it first transfers leadership. The new leader then demotes
    /// it.
    fn transfer_leadership(
        &self,
        voters: &BTreeSet<NodeId>,
        learners: &BTreeSet<NodeId>,
    ) -> Option<Step> {
        let can_go =
            self.has_quorum_without(self.node, voters) || self.ready(learners).next().is_some();
        if !self.to_demote.contains(&self.node) || !can_go {
            return None;
        }
        let is_target = |target: &&NodeId| {
            **target != self.node
                && self.reachable.contains(target)
                && self.caught_up.contains(target)
                && !self.to_demote.contains(target)
        };
        voters
            .iter()
            .find(is_target)
            .map(|&target| Step::TransferLeadership(target))
    }

    /// Replaces a voter that must go with a learner.
    fn replace(&self, voters: &BTreeSet<NodeId>, learners: &BTreeSet<NodeId>) -> Option<Step> {
        let replacement = self.ready(learners).next()?;
        let must_go = |node: &&NodeId| {
            **node != self.node && (self.is_failing(**node) || self.to_demote.contains(node))
        };
        let gone = *voters.iter().find(must_go)?;
        let incoming: BTreeSet<NodeId> = voters
            .iter()
            .copied()
            .filter(|node| *node != gone)
            .chain([replacement])
            .collect();
        let has_quorum =
            has_majority(voters, &self.reachable) && has_majority(&incoming, &self.reachable);
        has_quorum.then(|| {
            Step::ChangeVoters(vec![
                voting_change(replacement, VotingStatus::Voter),
                voting_change(gone, VotingStatus::None),
            ])
        })
    }

    /// Adds members that an operator chose as voters, whatever the number of voters.
    fn add_chosen_voters(
        &self,
        voters: &BTreeSet<NodeId>,
        learners: &BTreeSet<NodeId>,
    ) -> Option<Step> {
        let chosen: BTreeSet<NodeId> = learners
            .iter()
            .copied()
            .filter(|node| self.is_chosen(*node))
            .collect();
        match self.ready(&chosen).next() {
            Some(learner) => self.promote(&[learner], voters),
            None => self
                .candidates()
                .find(|node| self.is_chosen(*node))
                .map(|node| single_change(node, VotingStatus::Learner)),
        }
    }

    fn is_chosen(&self, node: NodeId) -> bool {
        self.override_of(node) == Some(VoterOverride::Always)
    }

    fn promote(&self, learners: &[NodeId], voters: &BTreeSet<NodeId>) -> Option<Step> {
        let grown: BTreeSet<NodeId> = voters.iter().chain(learners).copied().collect();
        // Two new voters at once require a joint configuration, which needs a majority of the old
        // voters too.
        let has_quorum = has_majority(&grown, &self.reachable)
            && (learners.len() == 1 || has_majority(voters, &self.reachable));
        has_quorum.then(|| {
            Step::ChangeVoters(
                learners
                    .iter()
                    .map(|&learner| voting_change(learner, VotingStatus::Voter))
                    .collect(),
            )
        })
    }

    /// Promotes as many learners as make the number of voters odd, or adds a learner.
    fn grow(
        &self,
        voters: &BTreeSet<NodeId>,
        learners: &BTreeSet<NodeId>,
        remaining: usize,
    ) -> Option<Step> {
        let missing = 1 + remaining % 2;
        let ready: Vec<NodeId> = self.ready(learners).take(missing).collect();
        if ready.len() == missing && remaining + missing <= self.max_voters {
            return self.promote(&ready, voters);
        }
        if remaining + learners.len() >= self.max_members {
            return None;
        }
        self.candidate()
            .map(|node| single_change(node, VotingStatus::Learner))
    }

    /// Demotes a voter that must go, if no replacement is available or the demotion is urgent.
    fn demote_requested(
        &self,
        voters: &BTreeSet<NodeId>,
        learners: &BTreeSet<NodeId>,
    ) -> Option<Step> {
        let is_replaced =
            voters.len() <= self.max_members && (!learners.is_empty() || self.has_candidate());
        let must_go = |node: &&NodeId| {
            **node != self.node
                && self.to_demote.contains(node)
                && self.has_quorum_without(**node, voters)
        };
        let can_wait = |node: &NodeId| is_replaced && !self.urgent.contains(node);
        voters
            .iter()
            .find(|node| must_go(node) && !can_wait(node))
            .map(|&node| single_change(node, VotingStatus::None))
    }

    /// Removes surplus learners and voters. It prefers learners, then voters that have failed or do
    /// not follow. It never removes a voter that an operator chose.
    fn shrink(
        &self,
        voters: &BTreeSet<NodeId>,
        learners: &BTreeSet<NodeId>,
        remaining: usize,
    ) -> Option<Step> {
        let is_awaited = |node: NodeId| {
            self.wanted_move(voters, learners)
                .is_some_and(|wanted| wanted.to == node)
        };
        if remaining + learners.len() > self.max_members
            && let Some(&surplus) = learners
                .iter()
                .rev()
                .find(|node| !self.is_chosen(**node) && !is_awaited(**node))
        {
            return Some(single_change(surplus, VotingStatus::None));
        }
        let additional = voters
            .iter()
            .filter(|node| {
                self.is_chosen(**node) && !self.is_failing(**node) && !self.to_demote.contains(node)
            })
            .count();
        let stays_even = additional == 0
            && voters.len().is_multiple_of(2)
            && self.is_settled
            && !self.has_candidate()
            && has_majority(voters, &self.reachable);
        let is_free = |node: &&NodeId| **node != self.node && self.is_movable(**node);
        let failing = || {
            voters
                .iter()
                .find(|node| self.is_failing(**node) && **node != self.node)
        };
        let node = if remaining - additional > self.max_voters || stays_even {
            // One voter must go anyway. If a running one went, the others might not survive another
            // failure.
            let down = || {
                voters
                    .iter()
                    .filter(is_free)
                    .find(|node| self.state.cluster_state.has_failed(**node))
            };
            let spread = self.spread(voters.iter().copied());
            failing().or_else(down).or_else(|| {
                voters
                    .iter()
                    .filter(is_free)
                    .max_by_key(|node| spread.cost_of_voter(**node))
            })
        } else if remaining >= self.max_voters {
            failing()
        } else {
            None
        };
        node.filter(|node| self.has_quorum_without(**node, voters))
            .map(|&node| single_change(node, VotingStatus::None))
    }

    fn has_quorum_without(&self, node: NodeId, voters: &BTreeSet<NodeId>) -> bool {
        let others: BTreeSet<NodeId> = voters
            .iter()
            .copied()
            .filter(|other| *other != node)
            .collect();
        has_majority(&others, &self.reachable)
    }
}

fn voting_change(node: NodeId, status: VotingStatus) -> VotingChange {
    VotingChange { node, status }
}

fn single_change(node: NodeId, status: VotingStatus) -> Step {
    Step::ChangeVoters(vec![voting_change(node, status)])
}
