//! What this node knows about its groups without waiting for a worker.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_raft::{Configuration, RepairCounts};
use hivemind_records::RunTable;
use hivemind_types::SmallMap;
use hivemind_types::Symptom;

use crate::cluster_state::ClusterState;
use crate::groups::group::{FailureKind, Group};
use crate::groups::replica::ReplicaStatus;
use crate::groups::replica::clock_guard::JumpStatus;
use crate::ids::{GroupId, Index, NodeId};
use crate::node_message::comparison::ComparisonStatus;
use crate::node_message::copy_report::{CopyProgress, CopyReport};
use crate::problem::ProblemKind;
use crate::time::Time;

/// The state of a group on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupStatus {
    /// The group.
    pub group: GroupId,
    /// The name of its data.
    pub name: String,
    /// The leader, if the node knows it.
    pub leader: Option<NodeId>,
    /// The Raft term of this node's replica.
    pub term: u64,
    /// The number of commands that the node has applied. `None` if it has no copy of the data.
    pub applied: Option<Index>,
    /// The voters. During a change these are the old and the new ones.
    pub voters: BTreeSet<NodeId>,
    /// Why the group stopped on this node.
    pub error: Option<String>,
}

/// The leader, the term and the voters of a group, as one of its voters or learners knows them.
#[derive(Clone, Copy)]
pub(crate) struct Leadership<'a> {
    pub(crate) term: u64,
    pub(crate) leader: Option<NodeId>,
    pub(crate) configuration: &'a Configuration,
}

/// Reads the status that each replica had when its worker last returned it.
#[derive(Clone, Copy)]
pub(crate) struct Overview<'a> {
    pub(in crate::groups) groups: &'a SmallMap<GroupId, Group>,
}

impl<'a> Overview<'a> {
    fn replica(self, id: GroupId) -> Option<&'a ReplicaStatus> {
        Some(&self.groups.get(&id)?.replica.status)
    }

    /// `None` unless this node is a voter or learner with a copy of the data.
    fn active_replica(self, id: GroupId) -> Option<&'a ReplicaStatus> {
        self.replica(id).filter(|status| status.is_voter_or_learner)
    }

    pub(crate) fn statuses(self) -> impl Iterator<Item = GroupStatus> {
        self.groups.iter().map(|(&id, group)| {
            let configuration = group.replica.status.configuration.as_deref().cloned();
            GroupStatus {
                group: id,
                name: group.name.clone(),
                leader: group.replica.status.leader,
                term: group.replica.status.term,
                applied: group.replica.status.position,
                voters: configuration
                    .into_iter()
                    .flat_map(|found| found.incoming.into_iter().chain(found.outgoing))
                    .collect(),
                error: group.failure.as_ref().map(|failure| failure.error.clone()),
            }
        })
    }

    /// Each group with its name, and with its leadership if this node is a voter or learner.
    pub(crate) fn leaderships(
        self,
    ) -> impl Iterator<Item = (GroupId, &'a str, Option<Leadership<'a>>)> {
        self.groups.iter().map(|(&id, group)| {
            let status = &group.replica.status;
            let leadership = match &status.configuration {
                Some(configuration) if status.is_voter_or_learner => Some(Leadership {
                    term: status.term,
                    leader: status.leader,
                    configuration,
                }),
                Some(_) | None => None,
            };
            (id, group.name.as_str(), leadership)
        })
    }

    /// The groups of regions that this node knows.
    pub(crate) fn regions(self) -> impl Iterator<Item = GroupId> {
        self.groups
            .keys()
            .copied()
            .filter(|id| id.is_created_region())
    }

    pub(crate) fn contains(self, id: GroupId) -> bool {
        self.groups.contains_key(&id)
    }

    /// Whether this node runs a replica of a group, or cannot run one before its next start.
    pub(crate) fn is_started(self, id: GroupId) -> bool {
        self.groups
            .get(&id)
            .is_some_and(|group| group.replica.status.node.is_some() || group.failure.is_some())
    }

    /// Whether a running replica has a copy of the data.
    pub(crate) fn has_data(self, id: GroupId) -> bool {
        self.replica(id)
            .is_some_and(|status| status.position.is_some())
    }

    /// Whether this node knows that its replica is not part of the group any more.
    pub(crate) fn is_removed(self, id: GroupId) -> bool {
        self.replica(id)
            .is_some_and(|status| status.position.is_some() && !status.is_voter_or_learner)
    }

    /// The leader of a group, if this node has a copy of its data and knows one.
    pub(crate) fn leader(self, id: GroupId) -> Option<NodeId> {
        self.active_replica(id)?.leader
    }

    pub(crate) fn term(self, id: GroupId) -> Option<u64> {
        Some(self.active_replica(id)?.term)
    }

    /// How long this node has not heard a leader of a group. `None` unless it is a voter or learner
    /// with a copy of the data.
    pub(crate) fn time_without_leader(self, id: GroupId, now: Time) -> Option<Duration> {
        Some(self.active_replica(id)?.time_without_leader(now))
    }

    /// The voters and learners of a group, if this node is one of them.
    pub(crate) fn configuration(self, id: GroupId) -> Option<Configuration> {
        self.active_replica(id)?.configuration.as_deref().cloned()
    }

    /// Whether `node`, this one, is a voter according to a copy that has heard a leader within
    /// `limit`.
    pub(crate) fn has_vote(self, node: NodeId, limit: Duration, now: Time) -> bool {
        let active = self
            .groups
            .iter()
            .filter(|(_, group)| group.replica.status.time_without_leader(now) < limit);
        let mut configurations = active.filter_map(|(id, _)| self.configuration(*id));
        configurations.any(|configuration| {
            configuration.incoming.contains(&node) || configuration.outgoing.contains(&node)
        })
    }

    /// The nodes whose votes an installed group may need. If this node has no copy of a group's
    /// data, all members that are eligible as voters count. That includes a lost copy: the group
    /// then needs all its other voters, but cannot use the vote of this node (`own`).
    pub(crate) fn needed_voters(
        self,
        cluster_state: &ClusterState,
        own: NodeId,
    ) -> BTreeSet<NodeId> {
        let mut voters = BTreeSet::new();
        for (id, group) in self.groups {
            let is_missing =
                id.is_state_machine() && group.is_unused() && cluster_state.has_passed_gate();
            if id.is_created_region()
                || is_missing
                || group.failure_kind() == Some(FailureKind::Stopped)
            {
                continue;
            }
            match group.replica.status.needed_voters() {
                Some(needed) => voters.extend(needed.into_iter().chain(group.coming_voters())),
                None => voters.extend(
                    cluster_state
                        .eligible()
                        .filter(|node| !group.is_lost() || *node != own),
                ),
            }
        }
        voters
    }

    /// The regions whose leader is this node, with their voters.
    pub(crate) fn led_regions(self) -> impl Iterator<Item = (GroupId, BTreeSet<NodeId>)> {
        let leading = self
            .groups
            .iter()
            .filter(|(id, group)| id.is_created_region() && group.is_leader());
        leading.filter_map(|(&id, group)| {
            let configuration = group.replica.status.configuration.as_ref()?;
            Some((id, configuration.incoming.clone()))
        })
    }

    /// The regions whose leader is this node, and which have exactly the wanted voters and need no
    /// others.
    pub(crate) fn settled_regions(self) -> impl Iterator<Item = (GroupId, BTreeSet<NodeId>)> {
        let leading = self
            .groups
            .iter()
            .filter(|(id, group)| id.is_created_region() && group.is_leader());
        leading.filter_map(|(&id, group)| Some((id, group.settled_voters()?)))
    }

    /// `None` unless a replica is being transferred or repaired.
    pub(crate) fn progress(self, id: GroupId) -> Option<CopyProgress> {
        self.replica(id)?.progress
    }

    /// The leaders that have sent nothing to a replica for `timeout`.
    pub(crate) fn silent_leaders(self, timeout: Duration, now: Time) -> BTreeSet<NodeId> {
        let replicas = self.groups.values().map(|group| &group.replica.status);
        replicas
            .filter(|status| status.time_without_leader(now) > timeout)
            .filter_map(|status| status.leader)
            .collect()
    }

    pub(crate) fn is_ready_to_stop(self) -> bool {
        self.groups
            .values()
            .all(|group| !group.replica.status.delays_stop)
    }

    pub(crate) fn unsaved_state_machines(self) -> impl Iterator<Item = &'a str> {
        self.groups
            .values()
            .filter(|group| group.replica.status.would_replay)
            .map(|group| group.name.as_str())
    }

    pub(crate) fn awaits_repair(self, id: GroupId) -> bool {
        self.active_replica(id)
            .is_some_and(|status| status.awaits_repair)
    }

    pub(crate) fn repair_counts(self, id: GroupId) -> RepairCounts {
        self.replica(id)
            .map(|status| status.repair_counts)
            .unwrap_or_default()
    }

    pub(crate) fn comparison(self, id: GroupId) -> Option<&'a ComparisonStatus> {
        self.replica(id)?.comparison.as_ref()
    }

    /// The groups that this node compares, with their names.
    pub(crate) fn comparisons(
        self,
    ) -> impl Iterator<Item = (GroupId, &'a str, &'a ComparisonStatus)> {
        self.groups.iter().filter_map(|(id, group)| {
            Some((
                *id,
                group.name.as_str(),
                group.replica.status.comparison.as_ref()?,
            ))
        })
    }

    /// What this node reports about its copy in a survey.
    pub(crate) fn copy_report(self, id: GroupId) -> CopyReport {
        let Some(status) = self.replica(id) else {
            return CopyReport::default();
        };
        CopyReport {
            progress: status.progress,
            is_in_repair: status.is_in_repair,
            is_stalled: status.is_stalled && status.position.is_some(),
        }
    }

    /// What the repairs and transfers of this node wait for.
    pub(crate) fn copy_problems(self) -> impl Iterator<Item = Symptom> {
        self.groups.values().filter_map(|group| {
            let message = group
                .replica
                .status
                .copy_problem
                .clone()
                .or_else(|| group.loss_problem())?;
            Some(Symptom::new(
                ProblemKind::Storage,
                &format!("copy/{}", group.name),
                message,
            ))
        })
    }

    /// One problem for each region that this node leads, and that keeps records until the date is
    /// confirmed.
    pub(crate) fn date_problems(self) -> impl Iterator<Item = String> {
        self.groups.values().filter_map(|group| {
            let JumpStatus::Keeps(stream) = &group.replica.status.jumps else {
                return None;
            };
            let name = &group.name;
            Some(format!(
                "the clock has jumped by more than a day, so the region {name} keeps records that this date would remove, for example in \
                 {stream}; if the date of this host is wrong, set its clock. If it is right, run `hivemind region confirm-date {name}`"
            ))
        })
    }

    /// The runs in this node's replica of a region. `None` without one.
    pub(crate) fn runs(self, id: GroupId) -> Option<&'a RunTable> {
        self.replica(id)?.runs.as_ref()
    }
}
