//! Starts and stops this node's replicas of regions, as the cluster state says.
//!
//! | the cluster state | this node |
//! |---|---|
//! | lists the node as a member of the group | runs a replica: from its log, as one of the first voters, or as a learner |
//! | has removed it from the group | sets its copy aside, and keeps its vote, since it may become a voter again |
//! | has a later group for the region, or cannot tell whether it was deleted | sets its copy aside |
//! | says that an operator deleted the region | deletes its copies |
//! | does not know that the node is in the group | runs its replica. A recovery of the cluster has discarded the events; the leader of the group reports it again |
//!
//! `set_aside.rs` says when a copy that is set aside is deleted.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;

use super::control_plane_requests::ProposalOrigin;
use super::copy_choice::CopyInfo;
use super::effect_queue::AfterWrite;
use super::set_aside::RegionLabel;
use super::{Machine, Phase};
use crate::cluster_state::ClusterState;
use crate::events::EventLog;
use crate::groups::RegionPart;
use crate::ids::{GroupId, NodeId};
use crate::injected_bug::InjectedBug;
use crate::regions::Region;
use crate::storage::{Identity, RaftWrite, RecoveredRaftLog, Write};
use crate::wire::control_operation::ControlOperation;
use crate::wire::feature;
use crate::wire::region::{MAX_REGIONS, RegionInfo, RegionName};

/// What the node knows about its replicas besides their logs.
#[derive(Debug, Default)]
pub(super) struct RegionReplicas {
    /// The regions of which the cluster state has listed this node as a member. Before that, the cluster state may be older than the log of the region.
    listed: BTreeSet<GroupId>,
    /// The regions whose log is being deleted or created.
    pub(super) writing: BTreeSet<GroupId>,
    /// The last Raft group of each region whose deletion this node has seen. The cluster state remembers that only with a feature.
    deleted: BTreeMap<RegionName, GroupId>,
    /// The number of voters that the control plane last chose for each region, if this node has seen that event.
    pub(super) chosen: BTreeMap<GroupId, usize>,
    /// The copy with which an operator wants to continue a region.
    pub(super) selected: Option<(RegionName, CopyInfo)>,
    /// The groups that this node has asked to confirm a read, so that it can delete copies.
    pub(super) asked: BTreeSet<GroupId>,
}

impl RegionReplicas {
    /// The cluster state of a new generation may be older than the logs of the regions again.
    pub(super) fn on_new_generation(&mut self) {
        self.listed.clear();
        self.deleted.clear();
        self.asked.clear();
    }

    /// Whether an operator has deleted the region that had this name and Raft group.
    pub(super) fn is_deleted(&self, state: &ClusterState, name: &RegionName, group: GroupId) -> bool {
        state.is_deleted_region(name, group) || self.deleted.get(name).is_some_and(|last| group <= *last)
    }
}

impl Machine {
    /// Installs the Raft groups of all regions in the cluster state, and starts or stops this node's replicas.
    pub(super) fn update_regions(&mut self) {
        self.remember_region_labels();
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else { return };
        let regions = state.regions().clone();
        let others: BTreeSet<GroupId> =
            self.groups.regions().chain(self.own_groups()).filter(|group| !regions.contains_key(group)).collect();
        for (&group, region) in &regions {
            self.groups.update_region(group, || Region::created(group, region), &region.voters, &region.leaving);
            // If a new voter has left the cluster, the former ones stay until the control plane chooses again.
            let is_short = self.region_replicas.chosen.get(&group).is_some_and(|chosen| region.voters.len() < *chosen);
            self.groups.keep_spare_voters(group, if is_short { region.leaving.clone() } else { BTreeSet::new() });
        }
        if self.phase != Phase::Member {
            return;
        }
        self.delete_copies_of_deleted_regions();
        for (&group, region) in &regions {
            self.update_replica(group, region);
        }
        others.into_iter().for_each(|group| self.update_unknown_group(group));
        self.store_region_labels();
    }

    /// The groups of regions in which the node has taken part under its id.
    pub(super) fn own_groups(&self) -> impl Iterator<Item = GroupId> + '_ {
        self.identity.iter().flat_map(|identity| &identity.raft_groups).copied().filter(|group| group.is_created_region())
    }

    fn has_taken_part(&self, group: GroupId) -> bool {
        self.own_groups().any(|own| own == group)
    }

    /// Whether the node has data of a group in a replica, or in a log with which it can start one.
    pub(super) fn has_replica_data(&self, group: GroupId) -> bool {
        let is_on_disk = self.recovered_logs.get(&group).is_some_and(|log| log.snapshot.is_some()) && self.has_taken_part(group);
        is_on_disk || self.groups.runs(group).is_some()
    }

    /// Notes the names of the regions in which this node takes part. A later cluster state may not have them.
    pub(super) fn remember_region_labels(&mut self) {
        let Some((log, identity)) = self.event_log.as_ref().zip(self.identity.as_ref()) else { return };
        for (&group, region) in log.cluster_state().regions() {
            if region.has_member(identity.node) || identity.raft_groups.contains(&group) {
                self.set_aside.labels.entry(group).or_insert_with(|| RegionLabel { name: region.name.clone(), size: region.size });
            }
        }
    }

    /// Without the feature, the names are only stored if the cluster state lacks one.
    fn store_region_labels(&mut self) {
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else { return };
        let is_unknown = |group| !state.regions().contains_key(&group) && self.has_replica_data(group);
        if state.has_feature(feature::REGION_COPIES) || self.own_groups().any(is_unknown) {
            self.out.writes.extend(self.set_aside.store_labels());
        }
    }

    /// An operator has deleted a region.
    pub(super) fn on_region_deleted(&mut self, group: GroupId, name: &RegionName) {
        self.region_replicas.deleted.insert(name.clone(), group);
    }

    fn update_replica(&mut self, group: GroupId, region: &RegionInfo) {
        let node = self.node();
        if self.region_replicas.writing.contains(&group) || self.groups.awaits_log(group) {
            return;
        }
        if !region.has_member(node) {
            if self.region_replicas.listed.remove(&group) || self.groups.is_removed(group) {
                return self.retire_replica(group);
            }
            return self.start_from_log(group);
        }
        self.region_replicas.listed.insert(group);
        if self.set_aside.is_in_log(group) {
            return self.store_copies(|copy| copy.label.group == group);
        }
        // The cluster state is behind if this node runs a later group of the region.
        let is_later = |later: GroupId| later > group && self.set_aside.labels.get(&later).is_some_and(|label| label.name == region.name);
        if self.groups.is_started(group) || self.own_groups().any(|own| is_later(own) && self.has_replica_data(own)) {
            return;
        }
        let was_voter = self.has_taken_part(group);
        // A node that is late gets its data from the leader, like a learner.
        let founders = (!region.has_started && region.reported.contains(&node)).then(|| region.reported.clone());
        if region.recovered_from.is_some() && founders.is_some() && !was_voter {
            return self.continue_region(group, &region.name);
        }
        let part = RegionPart { founders, log: self.recovered_logs.remove(&group) };
        self.groups.start_region(group, (node, was_voter), part, self.raft_seed, &mut context!(self));
    }

    /// Starts the replica of a group of which the cluster state does not list this node as a member, if the node has its data.
    fn start_from_log(&mut self, group: GroupId) {
        if !self.groups.is_started(group) && self.has_replica_data(group) {
            let part = RegionPart { founders: None, log: self.recovered_logs.remove(&group) };
            self.groups.start_region(group, (self.node(), true), part, self.raft_seed, &mut context!(self));
        }
    }

    /// Handles a group of this node that is not in the cluster state.
    fn update_unknown_group(&mut self, group: GroupId) {
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else { return };
        if state.is_older_than_region(group) || self.region_replicas.writing.contains(&group) {
            return;
        }
        let name = self.set_aside.labels.get(&group).map(|label| label.name.clone());
        let is_deleted = name.as_ref().is_some_and(|name| self.region_replicas.is_deleted(state, name, group));
        let is_replaced = name.as_ref().and_then(|name| state.region(name)).is_some_and(|(later, _)| later > group);
        let may_be_deleted = name.as_ref().is_some_and(|name| state.may_be_deleted_region(name, group));
        if is_deleted || (self.settings.has_bug(InjectedBug::EndedGroupDeletesCopy) && is_replaced) {
            self.forget_deleted_group(group);
        } else if is_replaced || may_be_deleted || !self.has_replica_data(group) {
            self.end_group(group);
        } else if self.groups.is_removed(group) {
            self.retire_replica(group);
        } else {
            let none = BTreeSet::new();
            self.groups.update_region(group, || Region::group(group, name.as_ref().map_or("", RegionName::as_str)), &none, &none);
            self.start_from_log(group);
        }
    }

    /// Forgets the group of a region that an operator has deleted, with its log.
    fn forget_deleted_group(&mut self, group: GroupId) {
        self.remove_group(group);
        self.set_aside.labels.remove(&group);
        if self.has_taken_part(group) {
            self.clear_region_log(group, None, Vec::new());
            let forget = |identity: &mut Identity| identity.raft_groups.retain(|known| *known != group);
            self.write_identity(forget, Vec::new(), AfterWrite::Nothing);
        }
    }

    /// Stops a group and all requests to it. Its log stays on disk.
    pub(super) fn remove_group(&mut self, group: GroupId) {
        self.groups.remove_region(group, &mut context!(self));
        self.region_replicas.listed.remove(&group);
        self.recovered_logs.remove(&group);
    }

    /// Deletes the log of a group after the writes `before`. Only `ballot` remains.
    pub(super) fn clear_region_log(&mut self, group: GroupId, ballot: Option<Bytes>, mut before: Vec<Write>) {
        self.region_replicas.writing.insert(group);
        before.push(Write::Raft { group, write: RaftWrite::Clear { hard_state: ballot.clone() } });
        let log = ballot.map(|hard_state| RecoveredRaftLog { hard_state: Some(hard_state), ..Default::default() });
        self.effects.store(before, AfterWrite::RegionLogReplaced { group, log }, &mut self.out);
    }

    /// This is durable as the log of a region. The node can take part from now on.
    pub(super) fn on_region_log_replaced(&mut self, group: GroupId, log: Option<RecoveredRaftLog>) {
        if self.region_replicas.writing.remove(&group) {
            self.recovered_logs.extend(log.map(|log| (group, log)));
            self.update_regions();
        }
    }

    /// Gives up all replicas, because the node's membership ended. Their logs belong to its former id.
    pub(super) fn forget_region_replicas(&mut self) {
        self.region_replicas = RegionReplicas::default();
        self.set_aside.labels.clear();
        self.recovered_logs.clear();
    }

    /// As the leader of a region, tells the control plane what it does not know: that the group has the wanted voters and needs no
    /// others, or, after a recovery of the cluster, that the group exists.
    pub(super) fn report_regions(&mut self) {
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else { return };
        let is_due = |group: &GroupId, voters: &BTreeSet<NodeId>| {
            state.regions().get(group).is_some_and(|region| !region.is_settled() && region.voters == *voters)
        };
        let settled = self.groups.settled_regions().find(|(group, voters)| is_due(group, voters));
        let confirmation = settled.map(|(group, voters)| ControlOperation::ConfirmRegionVoters { node: self.node(), group, voters });
        let due = confirmation.or_else(|| self.groups.led_regions().find_map(|(group, voters)| self.adoption(state, group, voters)));
        let is_pending = self.requests.tags().any(|tag| tag.origin == ProposalOrigin::Node);
        if let Some(command) = due.filter(|_| !is_pending) {
            self.propose(command, ProposalOrigin::Node);
        }
    }

    /// The command with which the cluster takes over a group with these voters, if it needs one and would accept it.
    fn adoption(&self, state: &ClusterState, group: GroupId, voters: BTreeSet<NodeId>) -> Option<ControlOperation> {
        let RegionLabel { name, size } = self.set_aside.labels.get(&group)?.clone();
        let is_needed = match state.regions().get(&group) {
            Some(region) => voters.iter().any(|voter| state.is_member(*voter) && !region.has_member(*voter)),
            None => state.region(&name).is_some() || state.regions().len() < MAX_REGIONS,
        };
        let is_possible = state.has_feature(feature::REGION_COPIES) && state.may_adopt_region(self.node(), &name, group);
        (is_needed && is_possible).then(|| ControlOperation::AdoptRegion { node: self.node(), name, size, group, voters })
    }
}
