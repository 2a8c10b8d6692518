//! Starts and stops this node's replicas of regions, as the cluster state says.
//!
//! The cluster state lists the members of each region. A node that became one starts a replica: from its log if it has one, otherwise as one of the first voters
//! or as a learner. A node that is no longer one deletes its copy of the data, but keeps its vote, since it may become a voter again. If the region was deleted, or
//! recovered as another Raft group, nothing remains.

use std::collections::BTreeSet;

use super::control_plane_requests::ProposalOrigin;
use super::effect_queue::AfterWrite;
use super::{Machine, Phase};
use crate::cluster_state::ClusterState;
use crate::events::EventLog;
use crate::groups::{RegionCopy, RegionPart, snapshot_time};
use crate::ids::{GroupId, NodeId};
use crate::raft::LogEnd;
use crate::regions::Region;
use crate::storage::{Identity, RaftWrite, RecoveredRaftLog, Write};
use crate::wire::command::Command;
use crate::wire::region::{RegionInfo, RegionName};

/// What the node knows about its replicas besides their logs.
#[derive(Debug, Default)]
pub(super) struct RegionReplicas {
    /// The regions of which the cluster state has listed this node as a member. Before that, the cluster state may be older than the log of the region.
    listed: BTreeSet<GroupId>,
    /// The regions whose log is being deleted or created.
    writing: BTreeSet<GroupId>,
}

impl RegionReplicas {
    /// The cluster state of a new generation may be older than the logs of the regions again.
    pub(super) fn on_new_generation(&mut self) {
        self.listed.clear();
    }
}

impl Machine {
    /// Installs the Raft groups of all regions in the cluster state, and starts or stops this node's replicas.
    pub(super) fn update_regions(&mut self) {
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else { return };
        let (regions, is_member) = (state.regions().clone(), self.phase == Phase::Member);
        let taken_part = self.identity.iter().flat_map(|identity| &identity.raft_groups).copied();
        let known = self.groups.regions().chain(taken_part.filter(|group| group.is_created_region()));
        let deleted: BTreeSet<GroupId> = known.filter(|group| state.is_deleted_region(*group)).collect();
        for (&group, region) in &regions {
            let install = || Region::created(group, region);
            self.groups.update_region(group, install, &region.voters, &region.leaving);
            if is_member {
                self.update_replica(group, region);
            }
        }
        for group in deleted.into_iter().filter(|_| is_member) {
            self.forget_region(group);
        }
    }

    fn update_replica(&mut self, group: GroupId, region: &RegionInfo) {
        let node = self.node();
        if region.has_member(node) {
            self.region_replicas.listed.insert(group);
            if self.groups.is_started(group) || self.region_replicas.writing.contains(&group) {
                return;
            }
            let was_voter = self.identity.as_ref().is_some_and(|identity| identity.raft_groups.contains(&group));
            // A node that is late gets its data from the leader, like a learner.
            let founders = (!region.has_started && region.reported.contains(&node)).then(|| region.reported.clone());
            match region.recovered_from.filter(|_| founders.is_some() && !was_voter) {
                Some(former) => self.continue_region(group, former, region),
                None => {
                    let part = RegionPart { founders, log: self.recovered_logs.remove(&group) };
                    self.groups.start_region(group, (node, was_voter), part, self.raft_seed, &mut context!(self));
                }
            }
        } else if self.region_replicas.listed.remove(&group) || self.groups.is_removed(group) {
            let ballot = self.groups.stop_region(group);
            self.clear_region_log(group, ballot.map(|hard_state| RecoveredRaftLog { hard_state: Some(hard_state), ..Default::default() }));
        }
    }

    /// Continues a region with this node as its only voter, and its copy of the data of the former Raft group.
    fn continue_region(&mut self, group: GroupId, former: GroupId, region: &RegionInfo) {
        let recovered = self.recovered_logs.remove(&former).map(|log| (Region::group(former, region.name.as_str()), log));
        let log = self.groups.region_log_as_sole_voter(former, recovered, (self.node(), self.raft_seed), &mut context!(self));
        let (Some(log), Some(identity)) = (log, &mut self.identity) else {
            return self.groups.handle_failure(group, "this node has lost its copy of the data; delete the region, or restore it".into());
        };
        identity.raft_groups.insert(group);
        let writes = log.writes(group).into_iter().chain([Write::Identity(identity.clone())]).collect();
        self.region_replicas.writing.insert(group);
        self.effects.store(writes, AfterWrite::RegionLogReplaced { group, log: Some(log) }, &mut self.out);
    }

    /// Forgets a region that was deleted, with its log.
    fn forget_region(&mut self, group: GroupId) {
        self.groups.remove_region(group, &mut context!(self));
        self.region_replicas.listed.remove(&group);
        self.recovered_logs.remove(&group);
        if self.identity.as_ref().is_some_and(|identity| identity.raft_groups.contains(&group)) {
            let forget = |identity: &mut Identity| identity.raft_groups.retain(|known| *known != group);
            self.write_identity(forget, Vec::new(), AfterWrite::Nothing);
            self.clear_region_log(group, None);
        }
    }

    fn clear_region_log(&mut self, group: GroupId, remaining: Option<RecoveredRaftLog>) {
        self.region_replicas.writing.insert(group);
        let hard_state = remaining.as_ref().and_then(|log| log.hard_state.clone());
        let write = Write::Raft { group, write: RaftWrite::Clear { hard_state } };
        self.effects.store(vec![write], AfterWrite::RegionLogReplaced { group, log: remaining }, &mut self.out);
    }

    /// This is durable as the log of a region. The node can take part from now on.
    pub(super) fn on_region_log_replaced(&mut self, group: GroupId, log: Option<RecoveredRaftLog>) {
        self.region_replicas.writing.remove(&group);
        self.recovered_logs.extend(log.map(|log| (group, log)));
        self.update_regions();
    }

    /// This node's copy of a region, also if it is only on disk, because the cluster state does not list the node as a member.
    pub fn region_copy(&self, group: GroupId) -> Option<RegionCopy> {
        match self.recovered_logs.get(&group) {
            _ if !group.is_created_region() => None,
            Some(log) => Some(RegionCopy { end: LogEnd::of(log, snapshot_time)?, has_leader: false }),
            None => self.groups.region_copy(group, &*self.keys, &self.settings, self.now.time),
        }
    }

    /// Problems of the copies that this node has although the cluster state does not list it. It may have got them after the last event that
    /// a recovery of the cluster kept.
    pub(super) fn unlisted_region_problems(&self, state: &ClusterState) -> Vec<String> {
        // This node probes only its neighbors.
        let is_neighbor =
            |node: &NodeId| state.neighborhood_of(self.node()).is_some_and(|(_, neighborhood)| neighborhood.members.contains(node));
        let is_up = |node: &&NodeId| {
            is_neighbor(node) && state.restarting_until(**node).is_none() && !self.membership.unreachable().contains(*node)
        };
        // A copy that is not running may also be left from long ago. It matters only if the voters are not known to be up.
        let is_lost = |region: &RegionInfo| region.reported.iter().filter(is_up).count() * 2 <= region.reported.len();
        let is_on_disk = |group| self.recovered_logs.get(&group).is_some_and(|log| log.snapshot.is_some());
        let has_copy = |group, region| self.groups.is_started(group) || (is_on_disk(group) && is_lost(region));
        let unlisted = state.regions().iter().filter(|(group, region)| !region.has_member(self.node()) && has_copy(**group, region));
        let unlisted = unlisted.filter(|_| state.recovery().is_some() && self.phase == Phase::Member);
        let describe = |name: &RegionName| {
            format!(
                "this host has a copy of the region {name} that the recovered cluster does not know of. It is probably the newest; if this lasts, \
                 run `hivemind region recover {name}` here"
            )
        };
        unlisted.map(|(_, region)| describe(&region.name)).collect()
    }

    /// Gives up all replicas, because the node's membership ended. Their logs belong to its former id.
    pub(super) fn forget_region_replicas(&mut self) {
        self.region_replicas = RegionReplicas::default();
        self.recovered_logs.clear();
    }

    /// As the leader of a region, tells the control plane when it has the wanted voters, and needs no others any more.
    pub(super) fn confirm_region_voters(&mut self) {
        let Some(state) = self.event_log.as_ref().map(EventLog::cluster_state) else { return };
        let is_due = |group: &GroupId, voters: &BTreeSet<NodeId>| {
            state.regions().get(group).is_some_and(|region| !region.is_settled() && region.voters == *voters)
        };
        let due = self.groups.settled_regions().find(|(group, voters)| is_due(group, voters));
        let is_pending = self.requests.tags().any(|tag| tag.origin == ProposalOrigin::Node);
        if let Some((group, voters)) = due.filter(|_| !is_pending) {
            self.propose(Command::ConfirmRegionVoters { node: self.node(), group, voters }, ProposalOrigin::Node);
        }
    }
}
