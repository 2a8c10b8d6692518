//! What operators do with the copies of regions on this node: list them, continue a region with one, save one, or delete one.

use std::collections::{BTreeMap, BTreeSet};

use super::backup::BackupSource;
use super::copy_choice::{CopyInfo, HostCopies, RegionRecoveryError, choose, newest};
use super::effect_queue::AfterWrite;
use super::region_copies::global_label;
use super::set_aside::SetAsideCopy;
use super::{Machine, Phase};
use crate::events::EventLog;
use crate::groups::{RegionCopy, snapshot_time};
use crate::ids::{GroupId, NodeId};
use crate::problem::ProblemKind;
use crate::raft::LogEnd;
use crate::regions::{GLOBAL, Region};
use crate::storage::Write;
use crate::time::Timestamp;
use crate::wire::control_operation::ControlOperation;
use crate::wire::region::RegionName;

/// The number of voters of a region whose size the node has forgotten.
const DEFAULT_SIZE: u8 = 3;

impl Machine {
    /// This node's copy of one Raft group of a region. See [`Machine::region_copies`] for all copies.
    pub fn region_copy(&self, group: GroupId) -> Option<RegionCopy> {
        let replica = self.replica_copy(group).filter(|_| group.is_created_region());
        let set_aside = self.set_aside.copies.iter().map(|copy| copy.label.info()).rfind(|copy| copy.group == group);
        replica.or(set_aside).map(|copy| RegionCopy { end: copy.end, has_leader: copy.has_leader })
    }

    fn replica_copy(&self, group: GroupId) -> Option<CopyInfo> {
        let label = if group == GLOBAL { Some(global_label()) } else { self.set_aside.labels.get(&group).cloned() };
        let replica = |end| CopyInfo { is_replica: true, ..CopyInfo::new(label.map(|label| label.name), group, end) };
        if let Some(log) = self.recovered_logs.get(&group) {
            return LogEnd::of(log, snapshot_time).map(replica);
        }
        let RegionCopy { end, has_leader } = self.groups.region_copy(group, &*self.keys, &self.settings, self.now.time)?;
        let revision = self.groups.data::<Region>(group)?.revision().0;
        let voters = self.groups.statuses().find(|status| status.group == group)?.voters;
        Some(CopyInfo { revision: Some(revision), has_leader, voters, ..replica(end) })
    }

    /// All copies of regions that this node has, whether in use or set aside.
    pub fn region_copies(&self) -> HostCopies {
        let node = self.identity.as_ref().map_or(NodeId::NONE, |identity| identity.node);
        let unlisted = self.unlisted_groups();
        // A former voter keeps its last copy of `global`, but nothing depends on it.
        let has_global = self.event_log.as_ref().is_some_and(|log| log.cluster_state().raft_members().contains_key(&node));
        let replicas = has_global.then_some(GLOBAL).into_iter().chain(self.own_groups()).filter_map(|group| self.replica_copy(group));
        let replicas = replicas.map(|copy| CopyInfo { is_in_use: !unlisted.contains(&copy.group), ..copy });
        let copies = replicas.chain(self.set_aside.copies.iter().map(|copy| copy.label.info())).collect();
        HostCopies { host: self.profile.name.clone(), node, copies, stopped: self.groups.stopped() }
    }

    /// Chooses the copy of this node with which a region continues, and returns the operation to propose.
    pub(super) fn choose_region_copy(
        &mut self,
        name: &RegionName,
        selected: Option<&str>,
        others: &[HostCopies],
    ) -> Result<ControlOperation, RegionRecoveryError> {
        if name.is_global() {
            return Err(RegionRecoveryError::Global);
        }
        let has_quorum = self.phase == Phase::Member && !self.condition_monitor.condition().degraded;
        let state = self.event_log.as_ref().map(EventLog::cluster_state).filter(|_| has_quorum).ok_or(RegionRecoveryError::NoQuorum)?;
        let (node, own) = (self.node(), self.region_copies());
        // This node knows only of its neighbors whether others hear them.
        let neighbors = state.neighborhood_of(node).into_iter().flat_map(|(_, neighborhood)| neighborhood.members.iter().copied());
        let is_heard = |other: &NodeId| state.restarting_until(*other).is_none() && !self.membership.unreachable().contains(other);
        let has_answered = |other: &NodeId| *other == node || others.iter().any(|host| host.node == *other);
        let unanswered: BTreeSet<NodeId> = neighbors.filter(|other| is_heard(other) && !has_answered(other)).collect();
        let copy = choose((state, name), selected, &own, (others, &unanswered))?;
        if self.problems.driver_findings.iter().any(|finding| finding.kind == ProblemKind::DiskFull) {
            return Err(RegionRecoveryError::DiskFull);
        }
        let stored = self.set_aside.copies.iter().find(|stored| stored.label.info() == *copy);
        if let Some(Err(error)) = stored.map(|stored| stored.with_data(self.files(), |data| data.encoder(&*self.keys).map(drop))) {
            return Err(RegionRecoveryError::Unreadable(error.to_string()));
        }
        let current = state.region(name);
        let command = match current {
            Some((group, region)) if state.may_recover_region(node, region) => ControlOperation::RecoverRegion { node, group },
            _ if state.may_have_region(node, name) => {
                let label = stored.map_or(self.set_aside.labels.get(&copy.group), |stored| stored.label.region.as_ref());
                let (size, replaces) = (label.map_or(DEFAULT_SIZE, |label| label.size), current.map(|(group, _)| group));
                ControlOperation::ContinueRegion { node, name: name.clone(), size, replaces }
            }
            _ => {
                let regions = self.profile.roles.iter().filter_map(|role| RegionName::of_role(&role.name)).chain([name.clone()]);
                let regions = regions.map(String::from).collect::<BTreeSet<_>>().into_iter().collect::<Vec<_>>().join(",");
                return Err(RegionRecoveryError::NotAdmitted { region: name.clone(), host: own.host, regions });
            }
        };
        self.region_replicas.selected = selected.map(|_| (name.clone(), copy.clone()));
        Ok(command)
    }

    /// Starts the new group of a region with this node as its only voter. It continues the copy that the operator has selected, or the
    /// newest one. All others of the region are set aside.
    pub(super) fn continue_region(&mut self, group: GroupId, name: &RegionName) {
        let selected = self.region_replicas.selected.take_if(|(region, _)| region == name).map(|(_, copy)| copy);
        let own = self.region_copies();
        let source = selected.as_ref().or_else(|| newest(own.of_region(name).map(|copy| ((), copy))).map(|((), copy)| copy));
        if let Some(replica) = source.filter(|source| source.is_replica) {
            self.end_group(replica.group);
        }
        // The log of a replica may have grown since. It is the last copy in the list.
        let is_source = |copy: &&SetAsideCopy| {
            source.is_some_and(|source| source.group == copy.label.group && (source.is_replica || source.end == copy.label.end))
        };
        let (node, revision) = (self.node(), hivemind_records::RegionState::first_revision(group));
        let continued = self.set_aside.copies.iter().rfind(is_source).and_then(|copy| {
            Some((copy.label.clone(), copy.with_data(self.files(), |data| data.continued_log(node, revision.0, &*self.keys)).ok()?))
        });
        let (Some((label, log)), Some(identity)) = (continued, &mut self.identity) else {
            return self.groups.handle_failure(group, "this host has no copy to continue it with; see `hivemind region copies`".into());
        };
        identity.raft_groups.insert(group);
        let writes = log.writes(group).into_iter().chain([Write::Identity(identity.clone())]).collect();
        self.region_replicas.writing.insert(group);
        self.effects.store(writes, AfterWrite::RegionContinued { group, log, source: Box::new(label) }, &mut self.out);
    }

    /// A backup of the cluster from a copy of `global` that is set aside, with the time of its last change. `None` if there is no such copy with this [id](CopyInfo::id), or if
    /// the node had lost the state of the control plane.
    pub fn backup_of_copy(&self, id: &str) -> Option<(Timestamp, BackupSource)> {
        let copy = self.set_aside.copies.iter().find(|copy| copy.label.info().id() == id)?;
        let (control, global) = (copy.label.control.clone()?, copy.with_data(self.files(), |data| data.encoder(&*self.keys)).ok()?);
        Some((copy.label.end.time, self.backup_source(BTreeMap::from([(GroupId::CONTROL, Box::new(control) as _), (GLOBAL, global)]))))
    }

    /// Deletes the copy with this [id](CopyInfo::id), unless the cluster uses it. Returns whether it did.
    pub(super) fn delete_unused_copy(&mut self, id: &str) -> bool {
        let Some(copy) = self.region_copies().copies.into_iter().find(|copy| copy.id() == id && !copy.is_in_use) else { return false };
        if copy.is_replica {
            self.remove_group(copy.group);
            self.clear_region_log(copy.group, None, Vec::new());
            self.update_regions();
        }
        self.delete_copies(|stored| stored.label.info() == copy);
        self.check_problems();
        true
    }
}
