//! The regions that operators create, and their voters.
//!
//! The control plane chooses the voters. The leader of a region's Raft group makes them its voters, and confirms that. Until then, the former voters may
//! still be needed, so their memberships do not end.

use std::collections::BTreeSet;

use super::{Decision, ReplicatedState};
use crate::cluster_state::ClusterState;
use crate::ids::{GroupId, NodeId};
use crate::wire::command::Refusal;
use crate::wire::event::Event;
use crate::wire::member_info::MemberInfo;
use crate::wire::region::{MAX_LEAVING, MAX_REGIONS, RegionInfo, RegionName, is_valid_size};

pub(super) fn create(cluster_state: &ClusterState, name: &RegionName, voters: u8) -> Decision {
    if name.is_global() || cluster_state.region(name).is_some() {
        return Err(Refusal::RegionExists { name: name.clone() });
    }
    if !is_valid_size(voters) {
        return Err(Refusal::RegionSize);
    }
    if cluster_state.regions().len() >= MAX_REGIONS {
        return invalid(format!("there are already {MAX_REGIONS} regions; delete one first"));
    }
    let (name, none) = (name.clone(), BTreeSet::new());
    let region = RegionInfo {
        name,
        size: voters,
        voters: none.clone(),
        leaving: none.clone(),
        reported: none,
        has_started: false,
        recovered_from: None,
        follows_deletion: cluster_state.has_deleted_regions(),
    };
    change(cluster_state, new_group(cluster_state)?, region)
}

pub(super) fn delete(cluster_state: &ClusterState, name: &RegionName) -> Decision {
    if name.is_global() {
        return invalid("the region global cannot be deleted; delete its streams".into());
    }
    let (group, region) = cluster_state.region(name).ok_or(Refusal::NoSuchRegion)?;
    Ok(Some(Event::RegionDeleted { group, name: name.clone(), members: region.members().collect() }))
}

pub(super) fn set_voters(cluster_state: &ClusterState, group: GroupId, voters: &BTreeSet<NodeId>) -> Decision {
    let region = cluster_state.regions().get(&group).ok_or(Refusal::NoSuchRegion)?;
    if voters.is_empty() || *voters == region.voters {
        return Ok(None);
    }
    if let Some(&node) = voters.iter().find(|node| !cluster_state.is_member(**node)) {
        return Err(Refusal::NotAMember { node });
    }
    let leaving: BTreeSet<NodeId> = region.members().filter(|node| !voters.contains(node)).collect();
    if leaving.len() > MAX_LEAVING {
        return invalid("too many voters of the region are about to leave it".into());
    }
    let reported = if region.reported.is_empty() { voters } else { &region.reported };
    change(cluster_state, group, RegionInfo { voters: voters.clone(), leaving, reported: reported.clone(), ..region.clone() })
}

/// The Raft group has these voters and no others.
pub(super) fn confirm_voters(cluster_state: &ClusterState, node: NodeId, group: GroupId, voters: &BTreeSet<NodeId>) -> Decision {
    let region = cluster_state.regions().get(&group).ok_or(Refusal::NoSuchRegion)?;
    if !region.has_member(node) {
        return invalid(format!("{node} is not a voter of the region {}", region.name));
    }
    if *voters != region.voters || region.is_settled() {
        return Ok(None);
    }
    change(cluster_state, group, RegionInfo { leaving: BTreeSet::new(), reported: voters.clone(), has_started: true, ..region.clone() })
}

/// Continues a region with the copy of `node`, as a new Raft group. The voters of the former group stop when they learn of it.
pub(super) fn recover(cluster_state: &ClusterState, node: NodeId, group: GroupId) -> Decision {
    cluster_state.require_member(node)?;
    let region = cluster_state.regions().get(&group).ok_or(Refusal::NoSuchRegion)?;
    // A recovery of the cluster may have discarded the event that made it a voter.
    let takes_part = cluster_state.member(node).is_some_and(|member| member.performs(region.name.role().as_str()));
    if !(region.has_member(node) || (takes_part && cluster_state.recovery().is_some())) {
        return invalid(format!("{node} is not a voter of the region {}", region.name));
    }
    let recovered = RegionInfo {
        voters: BTreeSet::from([node]),
        leaving: BTreeSet::new(),
        reported: BTreeSet::from([node]),
        has_started: false,
        recovered_from: Some(group),
        ..region.clone()
    };
    change(cluster_state, new_group(cluster_state)?, recovered)
}

impl ReplicatedState {
    /// `node` has an old copy of a region's data, but is not a voter. If the voters run, they confirm that they do not need it.
    pub(super) fn append_copy_of_region(&mut self, group: GroupId, node: NodeId) {
        let Some(region) = self.cluster_state.regions().get(&group).filter(|region| region.leaving.len() < MAX_LEAVING) else { return };
        let mut region = region.clone();
        region.leaving.insert(node);
        if let Ok(Some(event)) = change(&self.cluster_state, group, region) {
            self.append_event(&event);
        }
    }
}

fn new_group(cluster_state: &ClusterState) -> Result<GroupId, Refusal> {
    cluster_state.next_region().ok_or_else(|| Refusal::Invalid { reason: "the cluster has created too many regions".into() })
}

fn change(cluster_state: &ClusterState, group: GroupId, region: RegionInfo) -> Decision {
    let former = cluster_state.region(&region.name).into_iter().flat_map(|(_, former)| former.members());
    let members: BTreeSet<NodeId> = region.members().chain(former).collect();
    let members = members.into_iter().filter_map(|node| cluster_state.member(node)).map(|member| MemberInfo::clone(member)).collect();
    Ok(Some(Event::RegionChanged { group, region, members }))
}

fn invalid<T>(reason: String) -> Result<T, Refusal> {
    Err(Refusal::Invalid { reason })
}
