//! The regions whose content is the state machine of an application, and the members that can hold
//! them.
//!
//! A host of a state machine needs two things. Its own word says that it has *installed* the code.
//! Its admission says that it *may hold* the data: it has the role of the region, or may vote in
//! the cluster.
//!
//! A state machine that began with its cluster has no size from an operator. It *follows* the
//! voters of the cluster.

use std::collections::BTreeSet;

use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::ClusterState;
use crate::ids::{GroupId, NodeId};
use crate::wire::imbl_serde;
use crate::wire::region::{
    MAX_CLUSTER_REGIONS, MAX_REGION_VOTERS, MAX_REGIONS, MAX_STATE_MACHINES, RegionInfo, RegionName,
};

/// The smallest number of voters that survives a failure.
const TOLERANT_SIZE: usize = 3;

/// In every scope. Empty without the feature `v0-1-3`.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct StateMachines {
    #[serde(with = "imbl_serde::map")]
    pub(super) installed: OrdMap<NodeId, BTreeSet<RegionName>>,
    /// The state machines that follow the voters of the cluster, each with its first group.
    #[serde(with = "imbl_serde::map")]
    pub(super) following: OrdMap<RegionName, GroupId>,
}

impl ClusterState {
    /// The [regions](ClusterState::regions) whose content is records.
    pub fn record_regions(&self) -> impl Iterator<Item = (&GroupId, &RegionInfo)> {
        self.regions.iter().filter(|(group, _)| group.has_records())
    }

    /// Whether a region has this name, and its content is a state machine.
    pub fn is_state_machine(&self, name: &RegionName) -> bool {
        self.region(name)
            .is_some_and(|(group, _)| group.is_state_machine())
    }

    /// Whether a member has installed a state machine. False for a member that only sends requests.
    pub fn has_installed(&self, node: NodeId, name: &RegionName) -> bool {
        self.state_machines
            .installed
            .get(&node)
            .is_some_and(|names| names.contains(name))
    }

    /// The state machines that members have installed, once for each member.
    pub fn installed_state_machines(&self) -> impl Iterator<Item = &RegionName> {
        self.state_machines.installed.values().flatten()
    }

    /// Whether a member in scope can become a voter of a region, of either content.
    pub fn takes_part(&self, node: NodeId, name: &RegionName) -> bool {
        if self.is_state_machine(name) {
            self.has_installed(node, name) && self.may_hold(node, name)
        } else {
            self.has_role(node, name)
        }
    }

    /// The number of voters that a region should have now. Only for a complete state.
    pub fn wanted_size(&self, region: &RegionInfo) -> u8 {
        if !self.state_machines.following.contains_key(&region.name) {
            return region.size;
        }
        if let Some(voters) = self.shared_voters(region) {
            return size_for(voters.len());
        }
        let hosts: Vec<NodeId> = self.hosts_of_region(region).collect();
        let voting = hosts.iter().filter(|host| self.is_voter(**host)).count();
        let added = hosts
            .iter()
            .filter(|host| !self.is_voter(**host) && self.has_role(**host, &region.name))
            .count();
        let tolerant = (self.voters().count() + added).min(TOLERANT_SIZE);
        // It does not shrink if a daemon takes the place of an application among the voters of the
        // cluster.
        size_for(voting.max(tolerant)).max(region.size)
    }

    /// The voters of the cluster, if a state machine should have exactly these. Only for a complete
    /// state.
    pub fn shared_voters(&self, region: &RegionInfo) -> Option<BTreeSet<NodeId>> {
        let name = &region.name;
        if !self.state_machines.following.contains_key(name)
            || self
                .hosts_of_region(region)
                .any(|host| self.has_role(host, name))
        {
            return None;
        }
        let voters: BTreeSet<NodeId> = self.voters().collect();
        let are_hosts = voters.iter().all(|voter| self.takes_part(*voter, name));
        (are_hosts && voters.len() <= usize::from(MAX_REGION_VOTERS)).then_some(voters)
    }

    /// What the cluster must note about a member that has installed these state machines. `None` if
    /// it knows that already.
    pub fn new_declaration(
        &self,
        node: NodeId,
        mut installed: BTreeSet<RegionName>,
    ) -> Option<BTreeSet<RegionName>> {
        // A voter that has lost its permission still runs the state machine until it is replaced.
        installed.retain(|name| {
            self.may_hold(node, name)
                || self
                    .region(name)
                    .is_some_and(|(_, region)| region.has_member(node))
        });
        let known = self
            .state_machines
            .installed
            .get(&node)
            .into_iter()
            .flatten();
        known.ne(&installed).then_some(installed)
    }

    /// A state machine whose replica waits on a daemon for its first voter, and that a member can
    /// run.
    pub fn held_state_machine_for(&self, node: NodeId) -> Option<GroupId> {
        let is_held =
            |region: &RegionInfo| region.recovered_from.is_some() && region.reported.is_empty();
        let (group, _) = self
            .regions
            .iter()
            .find(|(_, region)| is_held(region) && self.takes_part(node, &region.name))?;
        Some(*group)
    }

    /// Whether a group is the same Raft group that its state machine had before it became a region.
    pub fn continues_fixed_group(&self, group: GroupId) -> bool {
        // A recovery of the cluster gives another history to each group with the voters of the
        // control plane.
        group.generation() == self.epoch().generation
            && self
                .state_machines
                .following
                .values()
                .any(|first| *first == group)
    }

    /// Like [`ClusterState::next_region`], for a state machine.
    pub fn next_state_machine(&self) -> Option<GroupId> {
        self.next_region().map(GroupId::for_state_machine)
    }

    /// Whether the cluster can have another region with the content of this group.
    #[doc(alias = "capacity")]
    pub fn has_room_for(&self, group: GroupId) -> bool {
        let of_records = self.record_regions().count();
        let existing = if group.is_state_machine() {
            self.regions.len() - of_records
        } else {
            of_records
        };
        existing < self.limit_for(group)
    }

    /// The number of regions with the content of this group that operators can create.
    pub fn limit_for(&self, group: GroupId) -> usize {
        if group.is_state_machine() {
            MAX_STATE_MACHINES
        } else if self.has_rules_of_0_1_3() {
            MAX_CLUSTER_REGIONS
        } else {
            MAX_REGIONS
        }
    }

    /// Gives a new cluster a state machine of its first member.
    pub fn add_first_state_machine(&mut self, name: RegionName) {
        if !self.has_rules_of_0_1_3() {
            return;
        }
        let group = self
            .next_state_machine()
            .expect("a new cluster has all ids");
        assert!(
            self.has_room_for(group) && self.region(&name).is_none(),
            "a node has few state machines, with different names"
        );
        let region = RegionInfo {
            name,
            size: 1,
            voters: self.voters().collect(),
            leaving: BTreeSet::new(),
            reported: self.voters().collect(),
            has_started: false,
            recovered_from: None,
            follows_deletion: false,
        };
        self.begin_to_follow(group, &region);
        self.regions.insert(group, region);
        self.last_region = group;
    }

    pub(super) fn begin_to_follow(&mut self, group: GroupId, region: &RegionInfo) {
        self.state_machines
            .following
            .insert(region.name.clone(), group);
        for voter in &region.voters {
            self.state_machines
                .installed
                .entry(*voter)
                .or_default()
                .insert(region.name.clone());
        }
    }

    pub(super) fn state_machines_declared(
        &mut self,
        node: NodeId,
        names: &BTreeSet<RegionName>,
    ) -> Option<()> {
        if names.is_empty() {
            self.state_machines.installed.remove(&node);
        } else {
            self.state_machines.installed.insert(node, names.clone());
        }
        self.is_member(node).then_some(())
    }

    /// Such a member checks the grants of requests, so it needs the details of all members.
    pub(super) fn holds_state_machine(&self, node: NodeId) -> bool {
        self.regions
            .iter()
            .any(|(group, region)| group.is_state_machine() && region.has_member(node))
    }

    pub(super) fn may_hold(&self, node: NodeId, name: &RegionName) -> bool {
        self.eligible.contains(&node) || self.has_role(node, name)
    }

    pub(super) fn has_role(&self, node: NodeId, name: &RegionName) -> bool {
        self.member(node)
            .is_some_and(|member| member.performs(name.role().as_str()))
    }
}

/// The largest valid size that this many hosts can fill.
fn size_for(hosts: usize) -> u8 {
    (1..=MAX_REGION_VOTERS)
        .step_by(2)
        .take_while(|size| usize::from(*size) <= hosts)
        .last()
        .unwrap_or(1)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_state_machines_is_as_released() {
        crate::testing::Format::new("state-machines", 1_u8)
            .with::<StateMachines>("StateMachines")
            .assert_unchanged();
    }

    #[test]
    fn a_later_region_has_a_greater_id_whatever_the_contents() {
        let first = GroupId::next_region(GroupId::CONTROL, 1)
            .unwrap()
            .for_state_machine();
        let second = GroupId::next_region(first, 1).unwrap();
        assert!(first.is_state_machine() && second.has_records());
        assert!(
            GroupId(0xffff) < first
                && first < second
                && second.for_state_machine() < GroupId::before_regions(2)
        );
        assert_eq!([first.region_number(), second.region_number()], [1, 2]);
        assert_eq!(GroupId::next_region(GroupId(0x1_7fff), 1), None);
    }
}
