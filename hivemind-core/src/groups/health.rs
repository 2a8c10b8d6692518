//! How many failures a Raft group survives, according to the responses of its voters.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use hivemind_records::{DEFAULT_TABLE, Query, StreamName, wire};

use crate::ids::{GroupId, NodeId};
use crate::node_message::comparison::ComparisonStatus;
use crate::node_message::copy_report::{CopyProgress, CopyReport};

/// An encoded empty text. It is not JSON, so the applications of all versions respond to it with an
/// error.
pub(super) const STATE_MACHINE_PROBE: &[u8] = &[0];

/// A query to which each working replica of a group responds, without reading its data.
pub(crate) fn probe(group: GroupId) -> Bytes {
    if group.is_state_machine() {
        return Bytes::from_static(STATE_MACHINE_PROBE);
    }
    let stream = StreamName::new(DEFAULT_TABLE).expect("a valid name");
    wire::encode_query(&Query::Exact {
        stream,
        revisions: Vec::new(),
    })
    .into()
}

/// What a voter has reported about its copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CopyState {
    /// It hears a leader, and has caught up.
    Current,
    /// It runs, but has not shown that it has caught up, or is repairing its copy.
    Behind,
    /// It has no copy, or cannot use it.
    Missing,
}

/// Why a member cannot stop without harm to a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StopObstacle {
    /// The other voters with a current replica are not a majority.
    NeededForMajority,
    /// The group is replacing voters.
    VotersChange,
    /// The node that was asked has no copy of the group, so it does not know its voters for
    /// certain.
    VotersUnknown,
}

/// The voters of a group, and the state of their replicas.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupHealth {
    /// Each set of voters that the group has, or is about to have. There are several during a
    /// change.
    pub(crate) voter_sets: BTreeSet<BTreeSet<NodeId>>,
    /// Former voters that the group may still need.
    pub(crate) leaving: BTreeSet<NodeId>,
    /// Whether the group has confirmed its last change. Only created regions do that.
    pub(crate) is_settled: bool,
    /// Whether the voters are known from the group itself. Otherwise, they are those that it should
    /// have.
    pub(crate) is_exact: bool,
    pub(crate) has_leader: bool,
    /// The voter of a region that has responded as its leader.
    pub(crate) leader: Option<NodeId>,
    /// The voters that have responded, and are not known to be down.
    pub(crate) copies: BTreeMap<NodeId, CopyState>,
    /// What voters and learners have said about their transfers and repairs.
    pub(crate) reports: BTreeMap<NodeId, CopyReport>,
    pub(crate) comparisons: BTreeMap<NodeId, ComparisonStatus>,
}

impl GroupHealth {
    pub(crate) fn new(
        voter_sets: impl IntoIterator<Item = BTreeSet<NodeId>>,
        is_exact: bool,
    ) -> Self {
        let voter_sets = voter_sets
            .into_iter()
            .filter(|voters| !voters.is_empty())
            .collect();
        GroupHealth {
            voter_sets,
            is_settled: true,
            is_exact,
            ..GroupHealth::default()
        }
    }

    /// The members that vote, should vote, or did so until just now.
    pub fn hosts(&self) -> BTreeSet<NodeId> {
        self.voter_sets
            .iter()
            .flatten()
            .chain(&self.leaving)
            .copied()
            .collect()
    }

    /// What a member has reported. `None` if it is down, or has not responded.
    pub fn copy(&self, node: NodeId) -> Option<CopyState> {
        self.copies.get(&node).copied()
    }

    /// The voters and learners that are fetching or repairing their copies, or lack records. Empty
    /// without the feature `records-3`.
    pub fn progress(&self) -> impl Iterator<Item = (NodeId, CopyProgress)> {
        self.reports
            .iter()
            .filter_map(|(node, report)| Some((*node, report.progress?)))
    }

    /// Whether the copy of a member has damage besides the records that no voter can read.
    pub fn is_in_repair(&self, node: NodeId) -> bool {
        self.reports
            .get(&node)
            .is_some_and(|report| report.is_in_repair)
    }

    /// Whether a majority has confirmed a leader.
    pub fn has_quorum(&self) -> bool {
        self.has_leader
    }

    /// The leader of a region. `None` for the control plane, and without the features `records-3`
    /// and `sites`.
    pub fn leader(&self) -> Option<NodeId> {
        if self.has_leader { self.leader } else { None }
    }

    /// Whether the voters with a current replica are still a majority if all these members fail.
    pub fn survives_loss_of(&self, lost: &[NodeId]) -> bool {
        self.voter_sets.iter().all(|voters| {
            self.current(voters)
                .filter(|voter| !lost.contains(voter))
                .count()
                >= majority(voters)
        })
    }

    /// Whether the group is replacing voters, or has not started.
    pub fn is_changing(&self) -> bool {
        self.voter_sets.len() > 1 || !self.is_settled
    }

    /// Whether a member votes before and after the current change, and has a replica that has
    /// caught up. A member that is down keeps its vote. So does one that repairs its copy.
    pub fn is_voter(&self, node: NodeId) -> bool {
        let has_copy = match self.copy(node) {
            None | Some(CopyState::Current) => true,
            Some(CopyState::Behind) => {
                !self.has_leader || self.reports.get(&node).is_some_and(CopyReport::is_impaired)
            }
            Some(CopyState::Missing) => false,
        };
        has_copy
            && !self.voter_sets.is_empty()
            && self.voter_sets.iter().all(|voters| voters.contains(&node))
    }

    /// How many more voters may fail, whichever they are.
    pub fn tolerated_failures(&self) -> usize {
        self.voter_sets
            .iter()
            .map(|voters| {
                self.current(voters)
                    .count()
                    .saturating_sub(majority(voters))
            })
            .min()
            .unwrap_or(0)
    }

    /// Why a member must not stop now. `None` if the group certainly continues without it, or does
    /// not have it.
    pub fn stop_obstacle(&self, node: NodeId) -> Option<StopObstacle> {
        let is_host = self.hosts().contains(&node);
        if !is_host && self.is_exact {
            None
        } else if self.is_changing() {
            Some(StopObstacle::VotersChange)
        } else if !self.survives_loss_of(&[node]) {
            Some(StopObstacle::NeededForMajority)
        } else {
            (is_host && !self.is_exact).then_some(StopObstacle::VotersUnknown)
        }
    }

    fn current<'a>(&'a self, voters: &'a BTreeSet<NodeId>) -> impl Iterator<Item = &'a NodeId> {
        voters
            .iter()
            .filter(|voter| self.copy(**voter) == Some(CopyState::Current))
    }
}

/// What the voters have said about the comparison of their replicas. Empty if the group is not
/// compared.
pub fn surveyed_comparisons(health: &GroupHealth) -> &BTreeMap<NodeId, ComparisonStatus> {
    &health.comparisons
}

fn majority(voters: &BTreeSet<NodeId>) -> usize {
    voters.len() / 2 + 1
}
