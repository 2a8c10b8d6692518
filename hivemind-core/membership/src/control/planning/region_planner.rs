//! Chooses the voters of the regions that operators create.
//!
//! A region starts when as many members take part in it as it should have voters. So no record is
//! confirmed before that many members have it. Later, voters that stay down or must go are
//! replaced. If no other member takes part, a voter that is down keeps its vote, and a departing
//! voter leaves a smaller region. A region without a majority keeps its voters: only they have its
//! data.
//!
//! The votes are [spread over the sites](super::vote_spread). All voters must be able to connect to
//! each other, so a region is either ashore or on one ship.
//!
//! A voter of a state machine counts as down while it runs without the application.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{GroupId, NodeId};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::region::{RegionInfo, RegionName};

use super::vote_spread::{VoteMove, VoteSpread};

/// The information on which the leader bases its choice.
pub(crate) struct RegionPlanner<'a> {
    pub(crate) cluster_state: &'a ClusterState,
    /// Members that did not respond, and would be removed.
    pub(crate) failed: &'a BTreeSet<NodeId>,
    /// Those of them that have been down for so long that their votes may move.
    pub(crate) overdue: BTreeSet<NodeId>,
    /// Members with credible failure reports.
    pub(crate) suspects: BTreeSet<NodeId>,
    /// Members that have been [up in their sites](crate::control::health::uptimes) for long.
    pub(crate) steady: BTreeSet<NodeId>,
    /// Members whose membership is about to end.
    pub(crate) ending: BTreeSet<NodeId>,
    /// The current time of the log clock.
    pub(crate) time: Timestamp,
}

impl RegionPlanner<'_> {
    /// The regions whose voters must change, with the new voters.
    pub(crate) fn changes(&self) -> Vec<(GroupId, BTreeSet<NodeId>)> {
        let mut load: BTreeMap<NodeId, usize> = BTreeMap::new();
        for node in self
            .cluster_state
            .regions()
            .values()
            .flat_map(|region| &region.voters)
        {
            *load.entry(*node).or_default() += 1;
        }
        let hosts = self.cluster_state.hosts_of_regions();
        let mut changes = Vec::new();
        for (&group, region) in self.cluster_state.regions() {
            if let Some(voters) = self.next_voters(region, &hosts[&region.name], &load) {
                // Another region that is placed now prefers other members.
                voters
                    .difference(&region.voters)
                    .for_each(|node| *load.entry(*node).or_default() += 1);
                changes.push((group, voters));
            }
        }
        changes
    }

    /// The regions without a majority, with the voters that failed. A ship that is away still has
    /// its region.
    pub(crate) fn lost(&self) -> Vec<(RegionName, Vec<NodeId>)> {
        let is_down = |node: &NodeId| self.failed.contains(node) && !self.is_away(*node);
        let regions = self.cluster_state.regions().values();
        let regions = regions.filter(|region| {
            !region.reported.is_empty() && !self.has_majority_without(region, is_down)
        });
        let failed = |region: &RegionInfo| {
            region
                .members()
                .filter(|node| is_down(node) || self.lacks_program(*node, region))
                .collect()
        };
        regions
            .map(|region| (region.name.clone(), failed(region)))
            .collect()
    }

    /// The voters that are down, and that their region cannot replace, because too many others are
    /// down too. Unlike in [`Self::lost`], a restarting voter counts as down: after a recovery of
    /// the cluster, all members are restarting until they return.
    pub(crate) fn irreplaceable(&self) -> BTreeSet<NodeId> {
        let is_down = |node: &NodeId| {
            self.failed.contains(node) || self.cluster_state.is_restarting(*node, self.time)
        };
        let regions = self.cluster_state.regions().values();
        let blocked = regions.filter(|region| {
            !region.reported.is_empty() && !self.has_majority_without(region, is_down)
        });
        blocked
            .flat_map(RegionInfo::members)
            .filter(is_down)
            .collect()
    }

    /// Whether the Raft group can change its voters. It may have the last reported ones, or already
    /// the wanted ones.
    fn has_majority(&self, region: &RegionInfo) -> bool {
        self.has_majority_without(region, |node| self.failed.contains(node))
    }

    fn has_majority_without(&self, region: &RegionInfo, is_down: impl Fn(&NodeId) -> bool) -> bool {
        let is_running = |node: &&NodeId| {
            self.cluster_state.is_member(**node)
                && !is_down(node)
                && !self.lacks_program(**node, region)
        };
        let has_majority =
            |voters: &BTreeSet<NodeId>| voters.iter().filter(is_running).count() * 2 > voters.len();
        // After a recovery, the lost voters can be chosen again before their failure is known. They
        // never get a vote.
        has_majority(&region.reported) && (is_recovering(region) || has_majority(&region.voters))
    }

    fn lacks_program(&self, node: NodeId, region: &RegionInfo) -> bool {
        self.cluster_state.is_state_machine(&region.name)
            && !self.cluster_state.has_installed(node, &region.name)
    }

    /// Whether a member is on a ship, and has only lost its link ashore.
    fn is_away(&self, node: NodeId) -> bool {
        self.cluster_state.is_aboard(node) && self.cluster_state.is_cut_off(node)
    }

    fn is_up(&self, node: NodeId) -> bool {
        !self.failed.contains(&node)
            && !self.cluster_state.has_failed(node)
            && !self.suspects.contains(&node)
            && !self.cluster_state.is_restarting(node, self.time)
    }

    /// Whether a voter has been down for long, or for long in a site that the other voters cannot
    /// reach.
    fn is_to_replace(&self, voter: NodeId, region: &RegionInfo) -> bool {
        let state = self.cluster_state;
        if !state.fits_region(voter, region) {
            return self.steady.contains(&voter) || self.overdue.contains(&voter);
        }
        if self.is_away(voter) {
            return false;
        }
        // After a recovery, a lost voter can be chosen again before its failure is known. It has no
        // vote to keep.
        if is_recovering(region) {
            return self.failed.contains(&voter);
        }
        // The hosts of a site return one by one. The last one gets its full time, however long the
        // site was away.
        let site = state.site_of(voter);
        let has_just_returned = |other: &NodeId| {
            state.site_of(*other) == site && self.is_up(*other) && !self.steady.contains(other)
        };
        self.overdue.contains(&voter)
            && (site.is_none() || !region.voters.iter().any(has_just_returned))
    }

    fn next_voters(
        &self,
        region: &RegionInfo,
        hosts: &BTreeSet<NodeId>,
        load: &BTreeMap<NodeId, usize>,
    ) -> Option<BTreeSet<NodeId>> {
        let state = self.cluster_state;
        let is_new = region.reported.is_empty();
        // A recovered region first starts with its only replica, so that it can be used at once.
        if region.recovered_from.is_some() && !region.has_started {
            return None;
        }
        if !is_new && !self.has_majority(region) {
            return None;
        }
        if !is_new && let Some(voters) = state.shared_voters(region) {
            return (voters != region.voters).then_some(voters);
        }
        let region = &RegionInfo {
            size: state.wanted_size(region),
            ..region.clone()
        };
        let hosts = hosts - &self.ending;
        let is_ready = |node: &NodeId| self.is_up(*node) && state.fits_region(*node, region);
        let mut candidates: Vec<NodeId> = hosts
            .difference(&region.voters)
            .copied()
            .filter(is_ready)
            .collect();
        // A former voter still has most of the data.
        candidates.sort_by_cached_key(|node| {
            (
                !region.leaving.contains(node),
                load.get(node).copied().unwrap_or_default(),
                *node,
            )
        });
        if is_new {
            return self.first_voters(region, &hosts, &candidates);
        }
        let staying = region
            .voters
            .intersection(&hosts)
            .copied()
            .filter(|node| !self.is_to_replace(*node, region))
            .collect();
        let mut next = self.fill(staying, region, &candidates);
        // Without a replacement, a voter that is down or out of reach keeps its vote. It also gets
        // it back if its replacement fails.
        for &node in &region.reported {
            let is_absent = hosts.contains(&node)
                && (state.has_failed(node) || !state.fits_region(node, region));
            let awaits_program = self.lacks_program(node, region)
                && region.has_member(node)
                && !self.ending.contains(&node);
            if next.len() < usize::from(region.size) && (is_absent || awaits_program) {
                next.insert(node);
            }
        }
        if next == region.voters && next.len() > usize::from(region.size) {
            return self.fewer_voters(region);
        }
        if next == region.voters {
            let VoteMove { from, to } = self.wanted_move(region, &candidates)?;
            next.remove(&from);
            next.insert(to);
        }
        (!next.is_empty()).then_some(next)
    }

    /// The voters that stay in a region whose size was lowered. It waits until enough of them are
    /// up, and the last change is complete.
    fn fewer_voters(&self, region: &RegionInfo) -> Option<BTreeSet<NodeId>> {
        let running: Vec<NodeId> = region
            .voters
            .iter()
            .copied()
            .filter(|node| self.is_up(*node) && !self.lacks_program(*node, region))
            .collect();
        let staying = self.fill(BTreeSet::new(), region, &running);
        (region.is_settled() && staying.len() == usize::from(region.size)).then_some(staying)
    }

    /// A new region starts where most of its hosts are: ashore, or on one ship. If the numbers are
    /// equal, it starts ashore.
    fn first_voters(
        &self,
        region: &RegionInfo,
        hosts: &BTreeSet<NodeId>,
        candidates: &[NodeId],
    ) -> Option<BTreeSet<NodeId>> {
        let state = self.cluster_state;
        let is_on = |node: NodeId, ship: Option<&str>| {
            if ship.is_some() {
                state.site_of(node) == ship
            } else {
                !state.is_aboard(node)
            }
        };
        let locations: BTreeSet<Option<&str>> = hosts
            .iter()
            .map(|&node| {
                if state.is_aboard(node) {
                    state.site_of(node)
                } else {
                    None
                }
            })
            .collect();
        let location = locations.into_iter().min_by_key(|location| {
            Reverse(hosts.iter().filter(|node| is_on(**node, *location)).count())
        })?;
        let candidates: Vec<NodeId> = candidates
            .iter()
            .copied()
            .filter(|node| is_on(*node, location))
            .collect();
        let voters = self.fill(BTreeSet::new(), region, &candidates);
        (voters.len() == usize::from(region.size)).then_some(voters)
    }

    /// Adds candidates until the region has its size, or none is left. Among equal ones, it takes
    /// the first.
    fn fill(
        &self,
        mut voters: BTreeSet<NodeId>,
        region: &RegionInfo,
        candidates: &[NodeId],
    ) -> BTreeSet<NodeId> {
        while voters.len() < usize::from(region.size) {
            let spread = VoteSpread::new(
                self.cluster_state,
                region.name.as_str(),
                voters.iter().copied(),
            );
            let possible = candidates
                .iter()
                .copied()
                .filter(|node| self.can_add(*node, &voters));
            let Some(best) = possible.min_by_key(|node| spread.cost_of_new(*node)) else {
                break;
            };
            voters.insert(best);
        }
        voters
    }

    fn can_add(&self, node: NodeId, voters: &BTreeSet<NodeId>) -> bool {
        // A host of a ship that has no address fails the comparison with itself.
        !voters.contains(&node)
            && voters
                .iter()
                .chain([&node])
                .all(|voter| self.cluster_state.can_vote_together(node, *voter))
    }

    /// The move that spreads the votes better. It waits while any voter is in doubt, and until the
    /// last change is complete.
    fn wanted_move(&self, region: &RegionInfo, candidates: &[NodeId]) -> Option<VoteMove> {
        if !region.is_settled()
            || !region
                .voters
                .iter()
                .all(|node| self.steady.contains(node) && self.is_up(*node))
        {
            return None;
        }
        let voters = region.voters.iter().copied();
        let candidates = candidates
            .iter()
            .copied()
            .filter(|node| self.steady.contains(node) && self.can_add(*node, &region.voters));
        VoteSpread::new(self.cluster_state, region.name.as_str(), voters.clone())
            .best_move(voters, candidates)
    }
}

/// Whether a region still has only the replica from which it was recovered.
fn is_recovering(region: &RegionInfo) -> bool {
    region.recovered_from.is_some() && region.reported.len() == 1
}

#[cfg(test)]
mod tests {
    use hivemind_types::ids::NeighborhoodId;
    use hivemind_types::role::RoleSpec;
    use hivemind_types::wire::event::Event;

    use super::*;
    use crate::fixture::{apply, bootstrap, id, member};

    fn set(counters: &[u64]) -> BTreeSet<NodeId> {
        counters.iter().map(|counter| id(*counter)).collect()
    }

    /// The members 2 to `last` take part in the region `eu`, which has these voters.
    fn cluster(last: u64, size: u8, voters: &[u64], leaving: &[u64]) -> ClusterState {
        let mut state = bootstrap();
        let name = RegionName::new("eu").unwrap();
        for counter in 2..=last {
            let member = hivemind_types::wire::member_info::MemberInfo {
                roles: vec![RoleSpec::new("region-eu")],
                ..member(counter, false, counter)
            };
            apply(
                &mut state,
                &Event::Joined {
                    member,
                    neighborhood: NeighborhoodId(0),
                    supersedes: None,
                    listed: vec![],
                },
            );
        }
        let voters = set(voters);
        let leaving = set(leaving);
        let reported = voters.clone();
        let has_started = !voters.is_empty();
        let region = RegionInfo {
            name,
            size,
            voters,
            leaving,
            reported,
            has_started,
            recovered_from: None,
            follows_deletion: false,
        };
        let members = region
            .members()
            .filter_map(|node| Some(state.member(node)?.as_ref().clone()))
            .collect();
        let group = state.next_region().unwrap();
        apply(
            &mut state,
            &Event::RegionChanged {
                group,
                region,
                members,
            },
        );
        state
    }

    fn next(state: &ClusterState, failed: &[u64], ending: &[u64]) -> Option<BTreeSet<NodeId>> {
        let failed = set(failed);
        let planner = RegionPlanner {
            cluster_state: state,
            failed: &failed,
            overdue: failed.clone(),
            suspects: BTreeSet::new(),
            steady: BTreeSet::new(),
            ending: set(ending),
            time: Timestamp::default(),
        };
        planner.changes().pop().map(|(_, voters)| voters)
    }

    #[test]
    fn a_region_starts_with_all_its_voters() {
        assert_eq!(
            next(&cluster(3, 3, &[], &[]), &[], &[]),
            None,
            "only two members take part"
        );
        assert_eq!(
            next(&cluster(4, 3, &[], &[]), &[3], &[]),
            None,
            "one of them has failed"
        );
        assert_eq!(
            next(&cluster(5, 3, &[], &[]), &[3], &[]),
            Some(set(&[2, 4, 5]))
        );
    }

    #[test]
    fn a_voter_that_failed_or_leaves_is_replaced() {
        let state = cluster(6, 3, &[2, 3, 4], &[6]);
        assert_eq!(next(&state, &[], &[]), None);
        assert_eq!(
            next(&state, &[3], &[]),
            Some(set(&[2, 4, 6])),
            "6 left just now, and still has the data"
        );
        assert_eq!(next(&state, &[], &[2]), Some(set(&[3, 4, 6])));
        assert_eq!(
            next(&state, &[3, 6], &[5]),
            Some(set(&[2, 4])),
            "it is not marked as failed, so it cannot stay"
        );
        assert_eq!(
            next(&cluster(5, 3, &[2, 4], &[]), &[], &[]),
            Some(set(&[2, 3, 4])),
            "there is another one again"
        );
    }

    #[test]
    fn a_region_with_a_lower_size_keeps_voters_that_run() {
        assert_eq!(
            next(&cluster(6, 3, &[2, 3, 4, 5, 6], &[]), &[], &[]),
            Some(set(&[2, 3, 4]))
        );
        assert_eq!(
            next(&cluster(4, 1, &[2, 3, 4], &[]), &[2], &[]),
            Some(set(&[3, 4]))
        );
        assert_eq!(
            next(&cluster(4, 1, &[3, 4], &[2]), &[2], &[]),
            None,
            "the last change is not complete"
        );
        assert_eq!(
            next(&cluster(4, 1, &[3, 4], &[]), &[2], &[]),
            Some(set(&[3]))
        );
    }

    #[test]
    fn a_region_without_a_majority_keeps_its_voters() {
        assert_eq!(next(&cluster(8, 3, &[2, 3, 4], &[]), &[2, 3], &[]), None);
        assert_eq!(
            next(&cluster(2, 1, &[2], &[]), &[], &[2]),
            None,
            "the last voter has the only copy"
        );
        assert_eq!(next(&cluster(3, 1, &[2], &[]), &[2], &[]), None);
        // 5 was chosen instead of 4, but the Raft group may still wait for it.
        let mut state = cluster(8, 3, &[2, 3, 4], &[]);
        let (group, before) = state
            .regions()
            .iter()
            .next()
            .map(|(&group, region)| (group, region.clone()))
            .unwrap();
        let region = RegionInfo {
            voters: set(&[2, 3, 5]),
            leaving: set(&[4]),
            ..before
        };
        apply(
            &mut state,
            &Event::RegionChanged {
                group,
                region,
                members: Vec::new(),
            },
        );
        assert_eq!(next(&state, &[3, 4], &[]), None);
        assert_eq!(next(&state, &[4, 5], &[]), Some(set(&[2, 3, 6])));
    }
}
