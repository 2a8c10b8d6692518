//! Cuts the slice of a member out of a cluster state.

use imbl::OrdMap;

use super::absent_hosts::AbsentHosts;
use super::datacenters::HostDatacenters;
use super::host_ties::HostTies;
use super::{ClusterState, MAX_LISTED_MEMBERS, MemberList, Scope};
use crate::ids::NodeId;
use crate::wire::member_info::MemberInfo;
use crate::wire::region::RegionInfo;

impl ClusterState {
    /// The state with which `node` starts: the complete state for a voter or learner, and if it
    /// [needs all members](MemberInfo::needs_all_members), otherwise its slice. Returns `None` if
    /// this state is itself a slice that does not contain it.
    pub fn state_for(&self, node: NodeId) -> Option<ClusterState> {
        let wants_all = self.member(node)?.needs_all_members()
            || self.raft_members.contains_key(&node)
            || self.holds_state_machine(node);
        if wants_all {
            self.is_full().then(|| self.clone())
        } else {
            self.slice_for(node)
        }
    }

    /// The slice of the member `node`. Returns `None` if this state is itself a slice and `node` is
    /// not a neighbor.
    pub fn slice_for(&self, node: NodeId) -> Option<ClusterState> {
        let (number, home) = self.neighborhood_of(node)?;
        let mut slice = ClusterState {
            scope: Scope::Slice(node),
            ..self.clone()
        };
        if self.is_full() {
            slice.neighborhoods = OrdMap::unit(number, home.clone());
            slice.members = OrdMap::new();
            slice.names = OrdMap::new();
            slice.keys = OrdMap::new();
            slice.homes = OrdMap::new();
            slice.eligible.clear();
            slice.ties = HostTies::default();
            slice.absent = AbsentHosts::default();
            slice.datacenters = HostDatacenters::default();
            let seen = home
                .members
                .iter()
                .chain(self.raft_members.keys())
                .chain(self.listed.values().flatten())
                .copied();
            let in_regions = self.regions.values().flat_map(RegionInfo::members);
            let in_site = self.subscribers_in(self.site_of(node));
            for member in seen
                .chain(in_regions)
                .filter_map(|node| self.members.get(&node))
                .chain(in_site)
            {
                slice.names.insert(member.name.clone(), member.node);
                slice.keys.insert(member.key, member.node);
                slice
                    .eligible
                    .extend(member.voter_eligible.then_some(member.node));
                slice.members.insert(member.node, member.clone());
            }
        }
        Some(slice)
    }

    /// Uses the memory of `other`, if that is equal, or the slice of a neighbor at the same
    /// position.
    pub fn share_memory_with(&mut self, other: &ClusterState) {
        let shared = ClusterState {
            scope: self.scope,
            ..other.clone()
        };
        if *self == shared {
            *self = shared;
        }
    }

    /// Whether `node` can start with this state.
    pub fn is_sufficient_for(&self, node: NodeId) -> bool {
        // A voter or learner gets all members from the control plane.
        let lacks_grants = self.holds_state_machine(node) && !self.raft_members.contains_key(&node);
        let needs_only_slice = !lacks_grants
            && self
                .member(node)
                .is_some_and(|member| !member.needs_all_members());
        self.scope.is_valid_for(node) && (self.is_full() || needs_only_slice)
    }

    /// Whether the state contains the details of a member.
    pub(super) fn is_in_scope(&self, node: NodeId) -> bool {
        self.is_full()
            || self
                .neighborhoods
                .values()
                .any(|home| home.members.contains(&node))
            || self.raft_members.contains_key(&node)
            || self.listed.values().any(|listed| listed.contains(&node))
            || self.regions.values().any(|region| region.has_member(node))
            || self
                .member(node)
                .is_some_and(|member| self.is_local_subscriber(member))
    }

    /// The members that replace a member in the [lists](MemberList) that it leaves: all, or those
    /// to which it does not belong any more after an update. Requires the complete state before the
    /// change.
    pub fn replacements_in_lists(
        &self,
        leaver: NodeId,
        updated: Option<&MemberInfo>,
    ) -> Vec<MemberInfo> {
        let stays = |list: &MemberList| {
            updated.is_some_and(|member| MemberList::of(member).any(|of_member| of_member == *list))
        };
        let lists = self
            .listed
            .iter()
            .filter(|(_, listed)| listed.contains(&leaver) && listed.len() == MAX_LISTED_MEMBERS);
        let lists = lists.filter(|(list, _)| !stays(list));
        let mut successors: Vec<MemberInfo> = Vec::new();
        for (list, listed) in lists {
            let belongs =
                |member: &MemberInfo| MemberList::of(member).any(|of_member| of_member == *list);
            let next = self
                .members
                .values()
                .find(|member| !listed.contains(&member.node) && belongs(member));
            if let Some(next) =
                next.filter(|next| successors.iter().all(|one| one.node != next.node))
            {
                successors.push(MemberInfo::clone(next));
            }
        }
        successors
    }
}
