//! The voters: operators' decisions about them, and the joint configuration of Raft.
//!
//! The leader normally chooses the configured number of voters itself. An operator's decision about
//! a member overrides this, and persists when the leader changes. A member that an operator added
//! is a voter in addition to the configured number. A member that an operator removed is replaced
//! by another one, or demoted if the other voters have a quorum without it. It cannot become a
//! voter again until it is added.
//!
//! A single configuration change of Raft takes effect immediately. Several changes in one entry
//! start a joint configuration. New voters vote from then on. Removed voters stay in the cluster
//! state until the joint configuration ends, which is a separate entry that raft-rs appends. So
//! their membership cannot end before.

use std::collections::BTreeSet;

use hivemind_raft::{Configuration, VotingChange};
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NodeId, PublicKey};
use hivemind_types::wire::command::{Refusal, VoterOverride};
use hivemind_types::wire::event::{Event, VotingStatus};
use hivemind_types::wire::imbl_serde;
use hivemind_types::wire::member_info::MemberInfo;
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::Decision;

/// The maximum number of stored decisions. Those about failed members are kept in case they return.
pub(super) const MAX_OVERRIDES: usize = 1024;

/// What the voters and learners know about the voters beyond the cluster state.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct VoterState {
    /// The members that the current joint configuration adds and removes.
    pub(crate) joint_change: Option<JointChange>,
    /// Operators' decisions, by key, so that they persist if a failed member joins again. At most
    /// [`MAX_OVERRIDES`].
    #[serde(with = "imbl_serde::map")]
    pub(super) overrides: OrdMap<PublicKey, VoterOverride>,
}

/// The members that a joint configuration adds and removes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct JointChange {
    /// The voters of only the new set, in the order of the change.
    pub(crate) entered: Vec<NodeId>,
    /// The voters of only the old set, in the order of the change. They are removed when the joint
    /// configuration ends.
    pub(crate) leaving: Vec<NodeId>,
}

impl VoterState {
    pub(super) fn add(&mut self, node: NodeId, cluster_state: &ClusterState) -> Decision {
        if !cluster_state.require_member(node)?.voter_eligible {
            return Err(Refusal::NotEligible { node });
        }
        self.set_override(node, VoterOverride::Always, cluster_state)
    }

    pub(super) fn remove(&mut self, node: NodeId, cluster_state: &ClusterState) -> Decision {
        cluster_state.require_member(node)?;
        if !cluster_state.raft_members().contains_key(&node) {
            return Err(Refusal::NotVoting { node });
        }
        self.require_another(node, cluster_state)?;
        self.set_override(node, VoterOverride::Never, cluster_state)
    }

    /// Refuses to remove the only member that may vote.
    pub(super) fn require_another(
        &self,
        node: NodeId,
        cluster_state: &ClusterState,
    ) -> Result<(), Refusal> {
        let may_vote =
            |member: &MemberInfo| member.voter_eligible || cluster_state.is_voter(member.node);
        let mut others = cluster_state
            .members()
            .values()
            .filter(|member| member.node != node && may_vote(member));
        let is_last = others.all(|member| {
            self.override_of(member.node, cluster_state) == Some(VoterOverride::Never)
        });
        if is_last {
            Err(Refusal::LastVoter { node })
        } else {
            Ok(())
        }
    }

    fn set_override(
        &mut self,
        node: NodeId,
        decision: VoterOverride,
        cluster_state: &ClusterState,
    ) -> Decision {
        let key = cluster_state.require_member(node)?.key;
        if self.overrides.len() >= MAX_OVERRIDES && !self.overrides.contains_key(&key) {
            let reason = format!(
                "there are already {MAX_OVERRIDES} decisions about voters; remove members that have one first"
            );
            return Err(Refusal::Invalid { reason });
        }
        self.overrides.insert(key, decision);
        Ok(None)
    }

    /// Forgets the decision about a member that left for good.
    pub(super) fn forget(&mut self, key: &PublicKey) {
        self.overrides.remove(key);
    }

    pub(in crate::control) fn override_of(
        &self,
        node: NodeId,
        cluster_state: &ClusterState,
    ) -> Option<VoterOverride> {
        self.overrides
            .get(&cluster_state.member(node)?.key)
            .copied()
    }

    /// The voters and learners that must not vote: an operator removed them, or their settings do
    /// not allow it any more.
    pub(in crate::control) fn excluded(
        &self,
        cluster_state: &ClusterState,
    ) -> impl Iterator<Item = NodeId> {
        let is_excluded = |node: &NodeId| {
            let is_eligible = cluster_state
                .member(*node)
                .is_none_or(|member| member.voter_eligible);
            !is_eligible || self.override_of(*node, cluster_state) == Some(VoterOverride::Never)
        };
        cluster_state
            .raft_members()
            .keys()
            .copied()
            .filter(is_excluded)
    }

    /// The Raft configuration. The cluster state lists the voters of both sets of a joint
    /// configuration.
    pub(super) fn configuration(&self, cluster_state: &ClusterState) -> Configuration {
        let voters_except = |left_out: &[NodeId]| -> BTreeSet<NodeId> {
            cluster_state
                .voters()
                .filter(|node| !left_out.contains(node))
                .collect()
        };
        let learners = cluster_state.learners().collect();
        match &self.joint_change {
            None => Configuration {
                incoming: voters_except(&[]),
                outgoing: BTreeSet::new(),
                learners,
            },
            Some(joint) => Configuration {
                incoming: voters_except(&joint.leaving),
                outgoing: voters_except(&joint.entered),
                learners,
            },
        }
    }

    /// Applies the changes of one entry, and returns their events. Returns `None` if the changes
    /// are no longer possible; then raft-rs must not apply them either. Reasons are another joint
    /// change, a member that left, or a change that would remove the last voter.
    pub(in crate::control) fn apply_changes(
        &mut self,
        changes: &[VotingChange],
        cluster_state: &ClusterState,
    ) -> Option<Vec<Event>> {
        let nodes: BTreeSet<NodeId> = changes.iter().map(|change| change.node).collect();
        let fit = changes
            .iter()
            .all(|change| is_valid_change(*change, cluster_state));
        if self.joint_change.is_some()
            || nodes.len() != changes.len()
            || !fit
            || !keeps_a_voter(changes, cluster_state)
        {
            return None;
        }
        let is_joint = changes.len() > 1;
        let is_removed = |change: &VotingChange| {
            is_joint && change.status == VotingStatus::None && cluster_state.is_voter(change.node)
        };
        let is_added = |change: &VotingChange| change.status == VotingStatus::Voter;
        let named = |picked: &dyn Fn(&VotingChange) -> bool| {
            changes
                .iter()
                .filter(|change| picked(change))
                .map(|change| change.node)
                .collect()
        };
        if is_joint {
            self.joint_change = Some(JointChange {
                entered: named(&is_added),
                leaving: named(&is_removed),
            });
        }
        Some(
            changes
                .iter()
                .filter(|change| !is_removed(change))
                .map(|change| event_of(*change, cluster_state))
                .collect(),
        )
    }

    /// Ends the joint configuration, and returns the events of the removed voters. `None` if there
    /// is no joint configuration.
    pub(in crate::control) fn leave_joint(
        &mut self,
        cluster_state: &ClusterState,
    ) -> Option<Vec<Event>> {
        let joint = self.joint_change.take()?;
        let demotion = |&node: &NodeId| {
            event_of(
                VotingChange {
                    node,
                    status: VotingStatus::None,
                },
                cluster_state,
            )
        };
        Some(joint.leaving.iter().map(demotion).collect())
    }

    /// Whether a decoded joint change names existing voters, and both sets of voters are not empty.
    pub(in crate::control) fn is_valid(&self, cluster_state: &ClusterState) -> bool {
        let Some(joint) = &self.joint_change else {
            return true;
        };
        let named: BTreeSet<NodeId> = joint
            .entered
            .iter()
            .chain(&joint.leaving)
            .copied()
            .collect();
        let all_differ = named.len() == joint.entered.len() + joint.leaving.len();
        let configuration = self.configuration(cluster_state);
        all_differ
            && !named.is_empty()
            && named.iter().all(|node| cluster_state.is_voter(*node))
            && !configuration.incoming.is_empty()
            && !configuration.outgoing.is_empty()
    }
}

fn is_valid_change(change: VotingChange, cluster_state: &ClusterState) -> bool {
    let now = cluster_state.voting_status(change.node);
    let is_step = match (now, change.status) {
        (VotingStatus::None, VotingStatus::Learner)
        | (VotingStatus::Learner, VotingStatus::Voter | VotingStatus::None)
        | (VotingStatus::Voter, VotingStatus::None) => true,
        (VotingStatus::None, VotingStatus::None | VotingStatus::Voter)
        | (VotingStatus::Learner, VotingStatus::Learner)
        | (VotingStatus::Voter, VotingStatus::Voter | VotingStatus::Learner) => false,
    };
    is_step && cluster_state.member(change.node).is_some()
}

fn keeps_a_voter(changes: &[VotingChange], cluster_state: &ClusterState) -> bool {
    let is_removed = |node: NodeId| {
        changes.contains(&VotingChange {
            node,
            status: VotingStatus::None,
        })
    };
    changes
        .iter()
        .any(|change| change.status == VotingStatus::Voter)
        || cluster_state.voters().any(|node| !is_removed(node))
}

fn event_of(change: VotingChange, cluster_state: &ClusterState) -> Event {
    let member = cluster_state
        .member(change.node)
        .expect("the change was validated, and voters cannot leave");
    Event::VotingStatusChanged {
        member: MemberInfo::clone(member),
        status: change.status,
    }
}
