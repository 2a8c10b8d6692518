//! Chooses the voters of the regions that operators create.
//!
//! A region starts when as many members take part in it as it should have voters. So no record is confirmed before that many members have it. Later, voters that
//! stay down or must go are replaced. If no other member takes part, a voter that is down keeps its vote, and a departing voter leaves a smaller
//! region. A region without a majority keeps its voters: only they have its data.

use std::collections::{BTreeMap, BTreeSet};

use crate::cluster_state::ClusterState;
use crate::ids::{GroupId, NodeId};
use crate::time::Timestamp;
use crate::wire::region::{RegionInfo, RegionName};

/// The information on which the leader bases its choice.
pub(super) struct RegionPlanner<'a> {
    pub(super) cluster_state: &'a ClusterState,
    /// Members that did not answer, and would be removed.
    pub(super) failed: &'a BTreeSet<NodeId>,
    /// Those of them that have been down for so long that their votes may move.
    pub(super) overdue: BTreeSet<NodeId>,
    /// Members with credible failure reports.
    pub(super) suspects: BTreeSet<NodeId>,
    /// Members whose membership is about to end.
    pub(super) ending: BTreeSet<NodeId>,
    /// The current time of the log clock.
    pub(super) time: Timestamp,
}

impl RegionPlanner<'_> {
    /// The regions whose voters must change, with the new voters.
    pub(super) fn changes(&self) -> Vec<(GroupId, BTreeSet<NodeId>)> {
        let mut load: BTreeMap<NodeId, usize> = BTreeMap::new();
        for node in self.cluster_state.regions().values().flat_map(|region| &region.voters) {
            *load.entry(*node).or_default() += 1;
        }
        let mut changes = Vec::new();
        for (&group, region) in self.cluster_state.regions() {
            if let Some(voters) = self.next_voters(region, &load) {
                // Another region that is placed now prefers other members.
                voters.difference(&region.voters).for_each(|node| *load.entry(*node).or_default() += 1);
                changes.push((group, voters));
            }
        }
        changes
    }

    /// The regions without a majority, with the voters that failed.
    pub(super) fn lost(&self) -> Vec<(RegionName, Vec<NodeId>)> {
        let regions = self.cluster_state.regions().values().filter(|region| !region.reported.is_empty() && !self.has_majority(region));
        let failed = |region: &RegionInfo| region.members().filter(|node| self.failed.contains(node)).collect();
        regions.map(|region| (region.name.clone(), failed(region))).collect()
    }

    /// The voters that are down, and that their region cannot replace, because too many others are down too. Unlike in [`Self::lost`], a
    /// restarting voter counts as down: after a recovery of the cluster, all members are restarting until they return.
    pub(super) fn irreplaceable(&self) -> BTreeSet<NodeId> {
        let is_down = |node: &NodeId| self.failed.contains(node) || self.cluster_state.is_restarting(*node, self.time);
        let regions = self.cluster_state.regions().values();
        let blocked = regions.filter(|region| !region.reported.is_empty() && !self.has_majority_without(region, is_down));
        blocked.flat_map(RegionInfo::members).filter(is_down).collect()
    }

    /// Whether the Raft group can change its voters. It may have the last reported ones, or already the wanted ones.
    fn has_majority(&self, region: &RegionInfo) -> bool {
        self.has_majority_without(region, |node| self.failed.contains(node))
    }

    fn has_majority_without(&self, region: &RegionInfo, is_down: impl Fn(&NodeId) -> bool) -> bool {
        let is_running = |node: &&NodeId| self.cluster_state.is_member(**node) && !is_down(node);
        let has_majority = |voters: &BTreeSet<NodeId>| voters.iter().filter(is_running).count() * 2 > voters.len();
        // After a recovery, the lost voters can be chosen again before their failure is known. They never get a vote.
        has_majority(&region.reported) && (is_recovering(region) || has_majority(&region.voters))
    }

    fn next_voters(&self, region: &RegionInfo, load: &BTreeMap<NodeId, usize>) -> Option<BTreeSet<NodeId>> {
        let size = usize::from(region.size);
        let (role, state) = (region.name.role(), self.cluster_state);
        let takes_part =
            |node: NodeId| state.member(node).is_some_and(|member| member.performs(role.as_str())) && !self.ending.contains(&node);
        let is_new = region.reported.is_empty();
        // A recovered region first starts with its only copy, so that it can be used at once.
        if !is_new && (!self.has_majority(region) || (region.recovered_from.is_some() && !region.has_started)) {
            return None;
        }
        // After a recovery, a lost voter can be chosen again before its failure is known. It has no vote to keep.
        let replaced = if is_recovering(region) { self.failed } else { &self.overdue };
        let staying: BTreeSet<NodeId> =
            region.voters.iter().copied().filter(|node| takes_part(*node) && !replaced.contains(node)).collect();
        let is_ready = |node: &NodeId| {
            takes_part(*node)
                && !region.voters.contains(node)
                && !self.failed.contains(node)
                && !state.has_failed(*node)
                && !self.suspects.contains(node)
                && !state.is_restarting(*node, self.time)
        };
        let mut candidates: Vec<NodeId> = state.members().keys().copied().filter(is_ready).collect();
        // A former voter still has most of the data.
        candidates.sort_by_key(|node| (!region.leaving.contains(node), load.get(node).copied().unwrap_or_default(), *node));
        if is_new && candidates.len() < size {
            return None;
        }
        // Without a replacement, a voter that is down keeps its place. It also gets it back if its replacement fails.
        candidates.extend(region.reported.iter().filter(|node| state.has_failed(**node) && takes_part(**node) && !staying.contains(node)));
        let missing = size.saturating_sub(staying.len());
        let next: BTreeSet<NodeId> = staying.into_iter().chain(candidates.into_iter().take(missing)).collect();
        (!next.is_empty() && next != region.voters).then_some(next)
    }
}

/// Whether a region still has only the copy from which it was recovered.
fn is_recovering(region: &RegionInfo) -> bool {
    region.recovered_from.is_some() && region.reported.len() == 1
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fixture::{apply, bootstrap, id, member};
    use crate::ids::NeighborhoodId;
    use crate::role::RoleSpec;
    use crate::wire::event::Event;

    fn set(counters: &[u64]) -> BTreeSet<NodeId> {
        counters.iter().map(|counter| id(*counter)).collect()
    }

    /// The members 2 to `last` take part in the region `eu`, which has these voters.
    fn cluster(last: u64, size: u8, voters: &[u64], leaving: &[u64]) -> ClusterState {
        let mut state = bootstrap();
        let name = RegionName::new("eu").unwrap();
        for counter in 2..=last {
            let member =
                crate::wire::member_info::MemberInfo { roles: vec![RoleSpec::new("region-eu")], ..member(counter, false, counter) };
            apply(&mut state, &Event::Joined { member, neighborhood: NeighborhoodId(0), supersedes: None, listed: vec![] });
        }
        let (voters, leaving) = (set(voters), set(leaving));
        let (reported, has_started) = (voters.clone(), !voters.is_empty());
        let region = RegionInfo { name, size, voters, leaving, reported, has_started, recovered_from: None, follows_deletion: false };
        let members = region.members().filter_map(|node| Some(state.member(node)?.as_ref().clone())).collect();
        let group = state.next_region().unwrap();
        apply(&mut state, &Event::RegionChanged { group, region, members });
        state
    }

    fn next(state: &ClusterState, failed: &[u64], ending: &[u64]) -> Option<BTreeSet<NodeId>> {
        let failed = set(failed);
        let planner = RegionPlanner {
            cluster_state: state,
            failed: &failed,
            overdue: failed.clone(),
            suspects: BTreeSet::new(),
            ending: set(ending),
            time: Timestamp::default(),
        };
        planner.changes().pop().map(|(_, voters)| voters)
    }

    #[test]
    fn a_region_starts_with_all_its_voters() {
        assert_eq!(next(&cluster(3, 3, &[], &[]), &[], &[]), None, "only two members take part");
        assert_eq!(next(&cluster(4, 3, &[], &[]), &[3], &[]), None, "one of them has failed");
        assert_eq!(next(&cluster(5, 3, &[], &[]), &[3], &[]), Some(set(&[2, 4, 5])));
    }

    #[test]
    fn a_voter_that_failed_or_leaves_is_replaced() {
        let state = cluster(6, 3, &[2, 3, 4], &[6]);
        assert_eq!(next(&state, &[], &[]), None);
        assert_eq!(next(&state, &[3], &[]), Some(set(&[2, 4, 6])), "6 left just now, and still has the data");
        assert_eq!(next(&state, &[], &[2]), Some(set(&[3, 4, 6])));
        assert_eq!(next(&state, &[3, 6], &[5]), Some(set(&[2, 4])), "it is not marked as failed, so it cannot stay");
        assert_eq!(next(&cluster(5, 3, &[2, 4], &[]), &[], &[]), Some(set(&[2, 3, 4])), "there is another one again");
    }

    #[test]
    fn a_region_without_a_majority_keeps_its_voters() {
        assert_eq!(next(&cluster(8, 3, &[2, 3, 4], &[]), &[2, 3], &[]), None);
        assert_eq!(next(&cluster(2, 1, &[2], &[]), &[], &[2]), None, "the last voter has the only copy");
        assert_eq!(next(&cluster(3, 1, &[2], &[]), &[2], &[]), None);
        // 5 was chosen instead of 4, but the Raft group may still wait for it.
        let mut state = cluster(8, 3, &[2, 3, 4], &[]);
        let (group, before) = state.regions().iter().next().map(|(&group, region)| (group, region.clone())).unwrap();
        let region = RegionInfo { voters: set(&[2, 3, 5]), leaving: set(&[4]), ..before };
        apply(&mut state, &Event::RegionChanged { group, region, members: Vec::new() });
        assert_eq!(next(&state, &[3, 4], &[]), None);
        assert_eq!(next(&state, &[4, 5], &[]), Some(set(&[2, 3, 6])));
    }
}
