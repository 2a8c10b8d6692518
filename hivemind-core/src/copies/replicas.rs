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
//! A node starts no replica of a state machine that it has not installed. If it has a log of it,
//! that waits for the application.
//!
//! `set_aside.rs` says when a copy that is set aside is deleted.

use std::collections::BTreeSet;

use bytes::Bytes;
use hivemind_membership::admission::own_membership::Phase;
use hivemind_membership::storage::{RaftWrite, RecoveredRaftLog, Write};
use hivemind_types::SmallMap;

use super::choice::CopyInfo;
use super::handover::{Fetch, awaits_copy};
use super::set_aside::RegionLabel;
use super::{HostAccess, HostView, LogReplacement, NewLog, Output, RegionCopies, fixed_groups};
use crate::cluster_state::ClusterState;
use crate::groups::RegionPart;
use crate::ids::{GroupId, NodeId};
use crate::injected_bug::InjectedBug;
use crate::regions::{created_group, new_group};
use crate::wire::control_operation::ControlOperation;
use crate::wire::region::{RegionInfo, RegionName};

/// The number of regions whose voters a node confirms at once. After a restore, one voter can lead
/// all regions.
const MAX_CONFIRMATIONS: usize = 16;

/// What the node knows about its replicas besides their logs.
#[derive(Debug, Default)]
pub(super) struct RegionReplicas {
    /// The regions of which the cluster state has listed this node as a member. Before that, the
    /// cluster state may be older than the log of the region.
    listed: BTreeSet<GroupId>,
    /// The regions whose log is being deleted or created.
    pub(super) writing: BTreeSet<GroupId>,
    /// The last Raft group of each region whose deletion this node has seen. The cluster state
    /// remembers that only with a feature.
    deleted: SmallMap<RegionName, GroupId>,
    /// The number of voters that the control plane last chose for each region, if this node has
    /// seen that event.
    chosen: SmallMap<GroupId, usize>,
    /// The copy with which an operator wants to continue a region.
    pub(super) selected: Option<(RegionName, CopyInfo)>,
    /// The groups that this node has asked to confirm a read, so that it can delete copies.
    pub(super) asked: BTreeSet<GroupId>,
    /// The copies that this node fetches, to start their groups.
    pub(super) fetches: SmallMap<GroupId, Fetch>,
}

impl RegionReplicas {
    /// Whether an operator has deleted the region that had this name and Raft group.
    pub(super) fn is_deleted(
        &self,
        state: &ClusterState,
        name: &RegionName,
        group: GroupId,
    ) -> bool {
        state.is_deleted_region(name, group)
            || self.deleted.get(name).is_some_and(|last| group <= *last)
    }
}

impl RegionCopies {
    /// Installs the Raft groups of all regions in the cluster state, and starts or stops this
    /// node's replicas.
    pub(crate) fn update_regions(&mut self, host: &mut HostAccess<'_>) {
        self.remember_region_labels(&host.view());
        let Some(state) = host.own.cluster_state else {
            return;
        };
        let regions = state.regions();
        let others: BTreeSet<GroupId> = host
            .groups
            .overview()
            .regions()
            .chain(host.view().own_groups())
            .filter(|group| !regions.contains_key(group))
            .collect();
        for (&group, region) in regions {
            if !host.groups.overview().contains(group) {
                let installed = match group.is_state_machine() {
                    true => host.groups.state_machine(group, region.name.as_str()),
                    false => created_group(group, region),
                };
                host.groups.regions_mut().install(installed);
            }
            host.groups
                .regions_mut()
                .set_voters(group, &region.voters, &region.leaving);
            // If a new voter has left the cluster, the former ones stay until the control plane
            // chooses again.
            let is_short = self
                .replicas
                .chosen
                .get(&group)
                .is_some_and(|chosen| region.voters.len() < *chosen);
            host.groups.regions_mut().keep_spare_voters(
                group,
                if is_short {
                    region.leaving.clone()
                } else {
                    BTreeSet::new()
                },
            );
        }
        self.close_fixed_groups(state, host);
        if host.own.phase != Phase::Member {
            return;
        }
        self.delete_copies_of_deleted_regions(&host.view());
        for (&group, region) in regions {
            self.update_replica(group, region, host);
        }
        for group in others {
            self.update_unknown_group(group, host);
        }
        self.store_region_labels();
    }

    /// Whether the node has data of a group in a replica, or in a log with which it can start one.
    pub(super) fn has_replica_data(&self, group: GroupId, host: &HostView<'_>) -> bool {
        let is_on_disk = self
            .recovered_logs
            .get(&group)
            .is_some_and(|log| log.snapshot.is_some())
            && host.has_taken_part(group);
        is_on_disk || host.groups.overview().has_data(group)
    }

    /// Notes the names of the regions in which this node takes part. A later cluster state may not
    /// have them.
    pub(crate) fn remember_region_labels(&mut self, host: &HostView<'_>) {
        let Some((state, identity)) = host.own.cluster_state.zip(host.identity) else {
            return;
        };
        for (&group, region) in state.regions() {
            if region.has_member(identity.node) || identity.raft_groups.contains(&group) {
                self.set_aside
                    .labels
                    .entry(group)
                    .or_insert_with(|| RegionLabel {
                        name: region.name.clone(),
                        size: region.size,
                    });
            }
        }
    }

    fn store_region_labels(&mut self) {
        self.outputs
            .extend(self.set_aside.store_labels().map(Output::PersistLater));
    }

    /// The cluster state of a new generation may be older than the logs of the regions again.
    pub(crate) fn on_new_generation(&mut self) {
        self.replicas.listed.clear();
        self.replicas.deleted.clear();
        self.replicas.asked.clear();
        self.replicas.fetches.clear();
    }

    /// The control plane has chosen the voters of a region.
    pub(crate) fn on_region_changed(&mut self, group: GroupId, region: &RegionInfo) {
        self.replicas.chosen.insert(group, region.voters.len());
    }

    /// An operator has deleted a region.
    pub(crate) fn on_region_deleted(&mut self, group: GroupId, name: &RegionName) {
        self.replicas.deleted.insert(name.clone(), group);
    }

    fn update_replica(&mut self, group: GroupId, region: &RegionInfo, host: &mut HostAccess<'_>) {
        let node = host.ctx.node;
        if self.replicas.writing.contains(&group) || host.groups.failures().awaits_log(group) {
            return;
        }
        if awaits_copy(group, region)
            && region.leaving.contains(&node)
            && !host.view().has_taken_part(group)
        {
            return self.hold_copy(group, region, host);
        }
        let can_run = host.groups.can_run(group, region.name.as_str())
            || host
                .ctx
                .settings
                .has_bug(InjectedBug::DaemonRunsStateMachine);
        if !can_run || !self.leave_fixed_group(group, region, host) {
            return;
        }
        if !region.has_member(node) {
            if self.replicas.listed.remove(&group) || host.groups.overview().is_removed(group) {
                return self.retire_replica(group, host);
            }
            return self.start_from_log(group, host);
        }
        self.replicas.listed.insert(group);
        if self.set_aside.is_in_log(group) {
            return self.store_copies(|copy| copy.label.group == group);
        }
        // The cluster state is behind if this node runs a later group of the region.
        let is_later = |later: GroupId| {
            later > group
                && self
                    .set_aside
                    .labels
                    .get(&later)
                    .is_some_and(|label| label.name == region.name)
        };
        if host.groups.overview().is_started(group)
            || host
                .view()
                .own_groups()
                .any(|own| is_later(own) && self.has_replica_data(own, &host.view()))
        {
            return;
        }
        let was_voter = host.view().has_taken_part(group);
        // A node that is late gets its data from the leader, like a learner.
        let founders = (!region.has_started && region.reported.contains(&node))
            .then(|| region.reported.clone());
        if region.recovered_from.is_some()
            && founders.is_some()
            && !was_voter
            && !host.ctx.settings.has_bug(InjectedBug::RecoveryStartsEmpty)
        {
            return self.continue_region(group, region, host);
        }
        let part = RegionPart {
            founders,
            log: self.recovered_logs.remove(&group),
        };
        host.groups.regions_mut().start(
            group,
            (node, was_voter),
            part,
            host.raft_seed,
            &mut host.ctx,
        );
    }

    /// Starts the replica of a group of which the cluster state does not list this node as a
    /// member, if the node has its data.
    fn start_from_log(&mut self, group: GroupId, host: &mut HostAccess<'_>) {
        if !host.groups.overview().is_started(group) && self.has_replica_data(group, &host.view()) {
            let part = RegionPart {
                founders: None,
                log: self.recovered_logs.remove(&group),
            };
            host.groups.regions_mut().start(
                group,
                (host.ctx.node, true),
                part,
                host.raft_seed,
                &mut host.ctx,
            );
        }
    }

    /// Handles a group of this node that is not in the cluster state.
    fn update_unknown_group(&mut self, group: GroupId, host: &mut HostAccess<'_>) {
        let Some(state) = host.own.cluster_state else {
            return;
        };
        if state.is_older_than_region(group) || self.replicas.writing.contains(&group) {
            return;
        }
        let name = self
            .set_aside
            .labels
            .get(&group)
            .map(|label| label.name.clone());
        let is_deleted = name
            .as_ref()
            .is_some_and(|name| self.replicas.is_deleted(state, name, group));
        let is_replaced = name
            .as_ref()
            .and_then(|name| state.region(name))
            .is_some_and(|(later, _)| later > group);
        let may_be_deleted = name
            .as_ref()
            .is_some_and(|name| state.may_be_deleted_region(name, group));
        if is_deleted
            || (host
                .ctx
                .settings
                .has_bug(InjectedBug::EndedGroupDeletesCopy)
                && is_replaced)
        {
            self.forget_deleted_group(group, host);
        } else if is_replaced || may_be_deleted || !self.has_replica_data(group, &host.view()) {
            self.end_group(group, host);
        } else if host.groups.overview().is_removed(group) {
            self.retire_replica(group, host);
        } else {
            let name = name.as_ref().map_or("", RegionName::as_str);
            if !host.groups.overview().contains(group) {
                let installed = if group.is_state_machine() {
                    host.groups.state_machine(group, name)
                } else {
                    new_group(group, name)
                };
                host.groups.regions_mut().install(installed);
            }
            host.groups
                .regions_mut()
                .set_voters(group, &BTreeSet::new(), &BTreeSet::new());
            if host.groups.can_run(group, name) {
                self.start_from_log(group, host);
            }
        }
    }

    /// Forgets the group of a region that an operator has deleted, with its log.
    fn forget_deleted_group(&mut self, group: GroupId, host: &mut HostAccess<'_>) {
        self.remove_group(group, host);
        self.set_aside.labels.remove(&group);
        if host.view().has_taken_part(group) {
            self.clear_region_log(group, None, Vec::new());
            self.remove_from_identity(group, host);
        }
    }

    /// Stores that the node has no log of a group, and has promised nothing there.
    pub(super) fn remove_from_identity(&mut self, group: GroupId, host: &mut HostAccess<'_>) {
        let Some(identity) = &mut host.identity else {
            debug_assert!(false, "the node has no identity yet");
            return;
        };
        identity.raft_groups.remove(&group);
        self.outputs
            .push_back(Output::Persist(Write::Identity(identity.clone())));
    }

    /// Stops a group and all requests to it. Its log stays on disk.
    pub(super) fn remove_group(&mut self, group: GroupId, host: &mut HostAccess<'_>) {
        host.groups.regions_mut().remove(group, &mut host.ctx);
        self.replicas.listed.remove(&group);
        self.recovered_logs.remove(&group);
    }

    /// Deletes the log of a group after the writes `before`. Only `ballot` remains.
    pub(super) fn clear_region_log(
        &mut self,
        group: GroupId,
        ballot: Option<Bytes>,
        mut before: Vec<Write>,
    ) {
        self.replicas.writing.insert(group);
        before.push(Write::Raft {
            group,
            write: RaftWrite::Clear {
                hard_state: ballot.clone(),
            },
        });
        let replacement = LogReplacement {
            group,
            new_log: NewLog::Empty { ballot },
        };
        self.outputs.push_back(Output::ReplaceLog {
            writes: before,
            replacement,
        });
    }

    /// The new log of a region is durable. The node can take part from now on.
    pub(crate) fn on_log_replaced(
        &mut self,
        replacement: LogReplacement,
        host: &mut HostAccess<'_>,
    ) {
        let group = replacement.group;
        let log = match replacement.new_log {
            NewLog::Empty { ballot } => ballot.map(|hard_state| RecoveredRaftLog {
                hard_state: Some(hard_state),
                ..Default::default()
            }),
            NewLog::Moved { log, fixed } => {
                self.on_log_moved(fixed);
                Some(log)
            }
            NewLog::Continued { log, source } => {
                // If the node has given up its id meanwhile, the new log is dropped, and the source
                // is still needed.
                if host.view().has_taken_part(group) {
                    self.delete_copies(|copy| Some(&copy.label) == source.as_deref());
                }
                Some(log)
            }
        };
        if self.replicas.writing.remove(&group) {
            self.recovered_logs.extend(log.map(|log| (group, log)));
            self.update_regions(host);
        }
    }

    /// Gives up all replicas, because the node's membership ended. Their logs belong to its former
    /// id.
    pub(crate) fn forget_region_replicas(&mut self) {
        self.replicas = RegionReplicas::default();
        self.set_aside.labels.clear();
        self.recovered_logs.clear();
    }

    /// What the leader of a region must tell the control plane: that the group has the wanted
    /// voters and needs no others, or that the group exists, although the cluster state lacks it.
    pub(crate) fn due_reports(&self, host: &HostView<'_>) -> Vec<ControlOperation> {
        let Some(state) = host.own.cluster_state else {
            return Vec::new();
        };
        let is_due = |group: &GroupId, voters: &BTreeSet<NodeId>| {
            state
                .regions()
                .get(group)
                .is_some_and(|region| !region.is_settled() && region.voters == *voters)
        };
        let settled = host
            .groups
            .overview()
            .settled_regions()
            .filter(|(group, voters)| is_due(group, voters))
            .take(MAX_CONFIRMATIONS);
        let confirmations: Vec<_> = settled
            .map(|(group, voters)| ControlOperation::ConfirmRegionVoters {
                node: host.node,
                group,
                voters,
            })
            .collect();
        if !confirmations.is_empty() {
            return confirmations;
        }
        let adoption = host
            .groups
            .overview()
            .led_regions()
            .find_map(|(group, voters)| self.adoption(state, group, voters, host));
        let report = adoption
            .or_else(|| {
                host.groups
                    .programs()
                    .into_iter()
                    .find_map(|name| fixed_groups::adoption(name, state, host))
            })
            .or_else(|| self.offer_of_fixed_copy(state, host));
        Vec::from_iter(report)
    }

    /// The command with which the cluster takes over a group with these voters, if it needs one and
    /// would accept it.
    fn adoption(
        &self,
        state: &ClusterState,
        group: GroupId,
        voters: BTreeSet<NodeId>,
        host: &HostView<'_>,
    ) -> Option<ControlOperation> {
        let RegionLabel { name, size } = self.set_aside.labels.get(&group)?.clone();
        let is_needed = match state.regions().get(&group) {
            Some(region) => voters
                .iter()
                .any(|voter| state.is_member(*voter) && !region.has_member(*voter)),
            None => state.region(&name).is_some() || state.has_room_for(group),
        };
        let is_possible = state.may_adopt_region(host.node, &name, group);
        (is_needed && is_possible).then_some(ControlOperation::AdoptRegion {
            node: host.node,
            name,
            size,
            group,
            voters,
        })
    }
}
