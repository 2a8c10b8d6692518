//! The regions that operators create, and their voters.
//!
//! The control plane chooses the voters. The leader of a region's Raft group makes them its voters,
//! and confirms that. Until then, the former voters may still be needed, so their memberships do
//! not end.

use std::collections::BTreeSet;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{GroupId, NodeId};
use hivemind_types::wire::command::Refusal;

use hivemind_types::wire::event::{Event, EventDetail};
use hivemind_types::wire::member_info::MemberInfo;
use hivemind_types::wire::region::{MAX_LEAVING, RegionInfo, RegionName, is_valid_size};
use hivemind_types::wire::site::SiteName;

use super::{DecidedEvent, Decision, DetailedDecision, ReplicatedState, invalid};

/// What a region replicates.
#[derive(Clone, Copy)]
pub(super) enum Content {
    Records,
    StateMachine,
}

impl Content {
    fn of(group: GroupId) -> Self {
        if group.is_state_machine() {
            Content::StateMachine
        } else {
            Content::Records
        }
    }
}

pub(super) fn create(cluster_state: &ClusterState, name: &RegionName, voters: u8) -> Decision {
    // Records would take the name from the application that waits for it.
    let is_installed = cluster_state
        .installed_state_machines()
        .any(|installed| installed == name);
    create_with(
        cluster_state,
        name,
        voters,
        if is_installed {
            Content::StateMachine
        } else {
            Content::Records
        },
    )
}

pub(super) fn create_with(
    cluster_state: &ClusterState,
    name: &RegionName,
    voters: u8,
    content: Content,
) -> Decision {
    if name.is_global() || cluster_state.region(name).is_some() {
        return Err(Refusal::RegionExists { name: name.clone() });
    }
    if !is_valid_size(voters) {
        return Err(Refusal::RegionSize);
    }
    let group = new_group(cluster_state, content)?;
    change(
        cluster_state,
        group,
        new_region(cluster_state, group, name.clone(), voters)?,
    )
}

/// A region without voters.
pub(super) fn new_region(
    cluster_state: &ClusterState,
    group: GroupId,
    name: RegionName,
    size: u8,
) -> Result<RegionInfo, Refusal> {
    if !cluster_state.has_room_for(group) {
        let limit = cluster_state.limit_for(group);
        return invalid(format!(
            "there are already {limit} {}s; delete one first",
            group.kind()
        ));
    }
    let (voters, leaving, reported) = Default::default();
    let follows_deletion = cluster_state.has_deleted_regions();
    Ok(RegionInfo {
        name,
        size,
        voters,
        leaving,
        reported,
        has_started: false,
        recovered_from: None,
        follows_deletion,
    })
}

pub(super) fn resize(cluster_state: &ClusterState, name: &RegionName, size: u8) -> Decision {
    let (group, region) = cluster_state.region(name).ok_or(Refusal::NoSuchRegion)?;
    if !is_valid_size(size) {
        return Err(Refusal::RegionSize);
    }
    if region.size == size {
        return Ok(None);
    }
    let resized = RegionInfo {
        size,
        ..region.clone()
    };
    if cluster_state.wanted_size(&resized) != size {
        return invalid(format!(
            "the voters of {name} follow those of the cluster; change these instead"
        ));
    }
    change(cluster_state, group, resized)
}

pub(super) fn delete(cluster_state: &ClusterState, name: &RegionName) -> Decision {
    if name.is_global() {
        return invalid("the region global cannot be deleted; delete its streams");
    }
    let (group, region) = cluster_state.region(name).ok_or(Refusal::NoSuchRegion)?;
    Ok(Some(Event::RegionDeleted {
        group,
        name: name.clone(),
        members: region.members().collect(),
    }))
}

pub(super) fn set_leader_site(
    cluster_state: &ClusterState,
    region: &RegionName,
    site: Option<&SiteName>,
) -> DetailedDecision {
    cluster_state.check_leader_site(region, site)?;
    if cluster_state.leader_site(region.as_str()) == site.map(SiteName::as_str) {
        return Ok(None);
    }
    let detail = EventDetail::LeaderSiteChanged {
        region: region.clone(),
        site: site.cloned(),
    };
    Ok(Some(DecidedEvent::new(
        super::replay::event_of_site(),
        detail,
    )))
}

pub(super) fn set_voters(
    cluster_state: &ClusterState,
    group: GroupId,
    voters: &BTreeSet<NodeId>,
) -> Decision {
    let region = cluster_state
        .regions()
        .get(&group)
        .ok_or(Refusal::NoSuchRegion)?;
    if voters.is_empty() || *voters == region.voters {
        return Ok(None);
    }
    if let Some(&node) = voters.iter().find(|node| !cluster_state.is_member(**node)) {
        return Err(Refusal::NotAMember { node });
    }
    let leaving: BTreeSet<NodeId> = region
        .members()
        .filter(|node| !voters.contains(node))
        .collect();
    if leaving.len() > MAX_LEAVING {
        return invalid("too many voters of the region are about to leave it");
    }
    let reported = if region.reported.is_empty() {
        voters
    } else {
        &region.reported
    };
    let size = cluster_state.wanted_size(region);
    change(
        cluster_state,
        group,
        RegionInfo {
            size,
            voters: voters.clone(),
            leaving,
            reported: reported.clone(),
            ..region.clone()
        },
    )
}

/// The Raft group has these voters and no others.
pub(super) fn confirm_voters(
    cluster_state: &ClusterState,
    node: NodeId,
    group: GroupId,
    voters: &BTreeSet<NodeId>,
) -> Decision {
    let region = cluster_state
        .regions()
        .get(&group)
        .ok_or(Refusal::NoSuchRegion)?;
    if !region.has_member(node) {
        return invalid(format!(
            "{node} is not a voter of the region {}",
            region.name
        ));
    }
    if *voters != region.voters || region.is_settled() {
        return Ok(None);
    }
    change(
        cluster_state,
        group,
        RegionInfo {
            leaving: BTreeSet::new(),
            reported: voters.clone(),
            has_started: true,
            ..region.clone()
        },
    )
}

/// Continues a region with the replica of `node`, as a new Raft group. The voters of the former
/// group stop when they learn of it.
pub(super) fn recover(cluster_state: &ClusterState, node: NodeId, group: GroupId) -> Decision {
    cluster_state.require_member(node)?;
    let region = cluster_state
        .regions()
        .get(&group)
        .ok_or(Refusal::NoSuchRegion)?;
    if !cluster_state.may_recover_region(node, region) {
        return invalid(format!(
            "{node} is not a voter of the region {}",
            region.name
        ));
    }
    continue_on(cluster_state, node, region.clone(), group)
}

/// Gives a region a new Raft group, which begins with the replica of `node`.
fn continue_on(
    cluster_state: &ClusterState,
    node: NodeId,
    region: RegionInfo,
    former: GroupId,
) -> Decision {
    let mut voters = BTreeSet::new();
    let mut leaving = BTreeSet::new();
    if former.is_state_machine() && !cluster_state.has_installed(node, &region.name) {
        // It cannot run the replica, so it holds it for the first host that asks.
        leaving.insert(node);
    } else {
        voters.insert(node);
    }
    let region = RegionInfo {
        reported: voters.clone(),
        voters,
        leaving,
        has_started: false,
        recovered_from: Some(former),
        ..region
    };
    change(
        cluster_state,
        new_group(cluster_state, Content::of(former))?,
        region,
    )
}

/// Like [`recover`], but with the replica of any host of the region. The cluster may not know the
/// region.
pub(super) fn continue_with_copy(
    cluster_state: &ClusterState,
    node: NodeId,
    (name, size): (RegionName, u8),
    replaces: Option<GroupId>,
) -> Decision {
    cluster_state.require_member(node)?;
    let known = cluster_state.region(&name);
    let is_forgotten_state_machine = known.is_none()
        && cluster_state.has_rules_of_0_1_3()
        && replaces.is_some_and(|group| {
            group.is_state_machine() && !cluster_state.regions().contains_key(&group)
        });
    if known.map(|(group, _)| group) != replaces && !is_forgotten_state_machine {
        return Err(Refusal::Outdated);
    }
    if !cluster_state.may_have_region(node, &name) {
        return invalid(format!("{node} does not take part in the region {name}"));
    }
    // No region has the group of the control plane, so it stands for an unknown one.
    let former = replaces.unwrap_or(GroupId::CONTROL);
    let region = known.map_or_else(
        || new_region(cluster_state, former, name.clone(), size),
        |(_, region)| Ok(region.clone()),
    )?;
    continue_on(cluster_state, node, region, former)
}

/// Takes over a running Raft group whose events a recovery of the cluster has discarded. It
/// replaces an earlier group of the region.
pub(super) fn adopt(
    cluster_state: &ClusterState,
    node: NodeId,
    (name, size): (RegionName, u8),
    group: GroupId,
    reported: BTreeSet<NodeId>,
) -> Decision {
    cluster_state.require_member(node)?;
    if !cluster_state.may_adopt_region(node, &name, group) || !reported.contains(&node) {
        return Err(Refusal::Outdated);
    }
    let voters: BTreeSet<NodeId> = reported
        .iter()
        .copied()
        .filter(|voter| cluster_state.is_member(*voter))
        .collect();
    let region = match cluster_state.region(&name) {
        // The group confirms later that it does not need the members that the cluster knew.
        Some((known, region)) if known == group => {
            let leaving = region
                .members()
                .filter(|member| !voters.contains(member))
                .take(MAX_LEAVING)
                .collect();
            RegionInfo {
                leaving,
                recovered_from: None,
                ..region.clone()
            }
        }
        Some((known, region)) => RegionInfo {
            size,
            leaving: BTreeSet::new(),
            recovered_from: Some(known),
            ..region.clone()
        },
        None => new_region(cluster_state, group, name, size)?,
    };
    change(
        cluster_state,
        group,
        RegionInfo {
            voters,
            reported,
            has_started: true,
            ..region
        },
    )
}

impl ReplicatedState {
    /// `node` has an old replica of a region's data, but is not a voter. If the voters run, they
    /// confirm that they do not need it.
    pub(super) fn append_copy_of_region(&mut self, group: GroupId, node: NodeId) {
        let Some(region) = self
            .cluster_state
            .regions()
            .get(&group)
            .filter(|region| region.leaving.len() < MAX_LEAVING)
        else {
            return;
        };
        let mut region = region.clone();
        region.leaving.insert(node);
        if let Ok(Some(event)) = change(&self.cluster_state, group, region) {
            self.append_event(&event);
        }
    }

    /// Continues a region with the replica that `node` has from a backup, even if its voters run.
    pub fn go_back_to_copy(&mut self, group: GroupId, node: NodeId) -> Result<(), Refusal> {
        let region = self
            .cluster_state
            .regions()
            .get(&group)
            .ok_or(Refusal::NoSuchRegion)?
            .clone();
        let event = continue_on(&self.cluster_state, node, region, group)?;
        event
            .iter()
            .for_each(|event| drop(self.append_event(event)));
        Ok(())
    }
}

pub(super) fn new_group(
    cluster_state: &ClusterState,
    content: Content,
) -> Result<GroupId, Refusal> {
    let next = match content {
        Content::Records => cluster_state.next_region(),
        Content::StateMachine => cluster_state.next_state_machine(),
    };
    next.ok_or_else(|| Refusal::Invalid {
        reason: "the cluster has created too many regions".into(),
    })
}

pub(super) fn change(cluster_state: &ClusterState, group: GroupId, region: RegionInfo) -> Decision {
    if !region.is_valid() {
        return invalid(format!(
            "the region {} cannot have this size or these voters",
            region.name
        ));
    }
    let former = cluster_state
        .region(&region.name)
        .into_iter()
        .flat_map(|(_, former)| former.members());
    let members: BTreeSet<NodeId> = region.members().chain(former).collect();
    let members = members
        .into_iter()
        .filter_map(|node| cluster_state.member(node))
        .map(|member| MemberInfo::clone(member))
        .collect();
    Ok(Some(Event::RegionChanged {
        group,
        region,
        members,
    }))
}
