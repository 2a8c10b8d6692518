//! Raft groups other than the control plane's. Each replicates data of its own.
//!
//! There are two kinds:
//! - *Installed* groups have the voters of the control plane. All voters install the same ones. The first node of a cluster bootstraps them.
//! - The groups of *regions* come and go with the events of the cluster (`Groups::update_region`). The control plane chooses their voters. The first ones
//!   bootstrap the group together, so it decides nothing before a majority of them runs.
//!
//! The leader of each group adds and removes voters until they are the wanted ones. The membership of a node does not end while a group still needs its vote
//! (`Groups::needed_voters`).
//!
//! If the log of a group fails, the group stops on this node until the log works again. Membership continues. If the log is lost, the node gets a new id, and a new copy with it.
//!
//! ```text
//! Groups                 all groups of the node
//!   Group                one group on this node
//!     Requests           its ends of the channel
//!     LentReplica        passes it to a worker for all that uses its data
//!       Replica          hides the type of the data
//!         RaftGroup      the Raft library, on voters and learners only
//!           ReplicatedState<D>
//! ```

mod admission;
mod channel;
mod disk_room;
mod frozen_copy;
mod group;
mod health;
mod leader_moves;
mod repairs;
mod replica;
mod replica_slot;
mod replicated_state;
mod requests;
mod silent_hosts;
mod voter_changes;
mod worker;

use std::any::Any;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_records::RunTable;
pub(crate) use hivemind_records::access::AccessRules;
pub use hivemind_records::access::{Access, AccessError};
pub use hivemind_records::replicated_data::ReplicatedData;
use hivemind_records::store::{FileId, Files};
use serde::{Deserialize, Serialize};

pub(crate) use self::channel::Call;
use self::channel::Query;
pub(crate) use self::frozen_copy::FrozenCopy;
pub(crate) use self::frozen_copy::files_of_copy;
use self::group::Group;
pub use self::health::{CopyState, GroupHealth, StopObstacle};
use self::leader_moves::LeaderPreferences;
use self::replica::{Replica, ReplicaInput};
use self::replica_slot::ReplicaSlot;
pub(crate) use self::replicated_state::{files_of_snapshot, snapshot_data, snapshot_time};
pub(crate) use self::worker::Workplace;
pub use self::worker::{Task, Workers};
use crate::cluster_state::ClusterState;
use crate::context::Context;
use crate::ids::{GroupId, Index, NodeId, RequestId};
use crate::keys::Keys;
use crate::message::{GroupMessage, GroupOutcome, GroupRequest};
pub use crate::raft::RepairCounts;
use crate::raft::configuration::Configuration;
pub use crate::raft::copy_report::CopyProgress;
use crate::raft::copy_report::CopyReport;
pub use crate::raft::{LogEnd, SnapshotError};
use crate::raft::{PeerMessage, SnapshotEncoder};
use crate::settings::Settings;
use crate::storage::{RecoveredRaftLog, Write};
use crate::time::{Now, Time, Timestamp};
use crate::view::View;
use crate::wire::event::VotingStatus;
use crate::wire::feature;

/// A group that a node installs.
pub struct InstalledGroup {
    id: GroupId,
    name: String,
    replica: Box<dyn Replica>,
}

impl InstalledGroup {
    /// Installs a group. A new cluster starts it with this data. All voters of a cluster must install the same groups.
    ///
    /// # Panics
    /// If `id` is [`GroupId::CONTROL`].
    pub fn new<D: ReplicatedData>(id: GroupId, data: D) -> Self {
        assert_ne!(id, GroupId::CONTROL, "the control plane's group is always installed");
        InstalledGroup { id, name: id.to_string(), replica: Box::new(ReplicaSlot::new(id, data)) }
    }

    /// Sets the name of the data for messages. Default: the id of the group.
    #[must_use]
    pub fn named(self, name: &str) -> Self {
        InstalledGroup { name: name.to_owned(), ..self }
    }

    pub(crate) fn with_files(mut self, files: Option<&Arc<dyn Files>>) -> Self {
        self.replica.set_files(files);
        self
    }

    pub(crate) fn id(&self) -> GroupId {
        self.id
    }

    /// The log with which `voter` continues the group alone from a backup, `steps` generations later. Without a snapshot, the group starts with its initial data.
    ///
    /// # Errors
    /// [`SnapshotError`]: the snapshot is damaged, or of another version.
    pub(crate) fn restored_log(&self, voter: NodeId, snapshot: Option<&[u8]>, steps: u16) -> Result<RecoveredRaftLog, SnapshotError> {
        self.replica.restored_log(voter, snapshot, steps)
    }

    /// The data of a backup as a copy, and the end of a log that begins with it.
    pub(crate) fn copy_of_snapshot(&self, snapshot: &[u8]) -> Result<(LogEnd, Box<dyn FrozenCopy>), SnapshotError> {
        self.replica.copy_of_snapshot(snapshot)
    }

    /// Decodes what [`FrozenCopy::encode`] has written.
    pub(crate) fn decode_copy(&self, bytes: &[u8]) -> Result<Box<dyn FrozenCopy>, SnapshotError> {
        self.replica.decode_copy(bytes)
    }

    /// All that `node` has in a log whose replica has not started. `None` if the log has no data, or is damaged.
    pub(crate) fn freeze_log(
        self,
        node: NodeId,
        log: &RecoveredRaftLog,
        seed: u64,
        ctx: &mut Context<'_>,
    ) -> Option<(LogEnd, Box<dyn FrozenCopy>)> {
        let mut group = Group::new(self);
        group.recover(node, log, seed, ctx);
        LogEnd::of(log, snapshot_time).zip(group.replica.wait().freeze())
    }
}

/// The state of a group on one node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupStatus {
    /// The group.
    pub group: GroupId,
    /// The name of its data.
    pub name: String,
    /// The leader, if the node knows it.
    pub leader: Option<NodeId>,
    /// The number of commands that the node has applied. `None` if it has no copy of the data.
    pub applied: Option<Index>,
    /// The voters. During a change these are the old and the new ones.
    pub voters: BTreeSet<NodeId>,
    /// Why the group stopped on this node.
    pub error: Option<String>,
}

/// What a node has of a region. Before a region is recovered, the copies of its hosts are compared.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegionCopy {
    /// The end of its log.
    pub end: LogEnd,
    /// Whether the node hears a leader of the region.
    pub has_leader: bool,
}

pub(crate) enum GroupsOutput {
    /// A message of this member violates a rule.
    Invalid { from: NodeId, rule: &'static str },
    /// Make these writes durable. Then call [`Groups::handle_persisted`], or [`Groups::handle_log_failure`].
    Persist { group: GroupId, number: u64, writes: Vec<Write> },
    /// A group needs the room of these files, although its snapshot names them.
    ObsoleteFiles { group: GroupId, files: Vec<FileId> },
    /// The outcome of a proposal of the driver.
    Outcome { request: RequestId, outcome: GroupOutcome },
    /// A group has forgotten entries that it acknowledged, because the disk of this node was replaced by an old copy.
    EntriesForgotten,
    /// The answer to a read of the driver. If it is confirmed, the data on this node is up to date for the read.
    Read { request: RequestId, is_confirmed: bool },
    /// The answer to a query of the driver. `None`: no voter could answer.
    Answer { request: RequestId, answer: Option<Bytes> },
}

/// A node's part in the Raft group of a region.
pub(crate) struct RegionPart {
    /// The first voters of the group, if this node is one of them and must bootstrap it.
    pub(crate) founders: Option<BTreeSet<NodeId>>,
    /// The log of the group, if the node took part before.
    pub(crate) log: Option<RecoveredRaftLog>,
}

/// All groups of a node except the control plane's.
pub(crate) struct Groups {
    groups: BTreeMap<GroupId, Group>,
    /// Answers to requests about groups that do not exist.
    refusals: VecDeque<GroupsOutput>,
    /// The groups that [`Groups::process`] must process.
    changed: BTreeSet<GroupId>,
    is_disk_full: bool,
    files: Option<Arc<dyn Files>>,
    workplace: Option<Arc<Workplace>>,
    /// The rights of all requests, also for groups that are installed later.
    access_rules: AccessRules,
    /// The highest number of a request to a region that was removed. A restored cluster may have its group again, with the outcomes.
    last_removed_request: u64,
    /// Why the logs cannot be used now, although they may be intact.
    unreadable: Option<String>,
    leader_preferences: LeaderPreferences,
}

impl Groups {
    pub(crate) fn new(installed: Vec<InstalledGroup>) -> Groups {
        let groups = installed.into_iter().map(|group| (group.id, Group::new(group))).collect();
        Groups {
            groups,
            refusals: VecDeque::new(),
            changed: BTreeSet::new(),
            is_disk_full: false,
            files: None,
            workplace: None,
            access_rules: AccessRules::default(),
            last_removed_request: 0,
            unreadable: None,
            leader_preferences: LeaderPreferences::default(),
        }
    }

    /// Where the groups may keep files. Call this before the first input.
    pub(crate) fn set_files(&mut self, files: &Arc<dyn Files>) {
        self.files = Some(Arc::clone(files));
        self.groups.values_mut().for_each(|group| _ = group.run(|replica| replica.set_files(Some(files))));
    }

    /// Where the groups work on their data. Call this before the first input.
    pub(crate) fn set_workplace(&mut self, workplace: Workplace) {
        self.workplace = Some(Arc::new(workplace));
        self.groups.values_mut().for_each(|group| group.replica.workplace = self.workplace.clone());
    }

    /// Lets [`Groups::process`] take the results of workers.
    pub(crate) fn handle_workers(&mut self) {
        self.changed.extend(self.groups.iter().filter(|(_, group)| group.replica.has_returned()).map(|(&id, _)| id));
    }

    /// Whether a log is lost or unreadable, or a replica has stopped.
    pub(crate) fn has_failed(&self) -> bool {
        self.unreadable.is_some() || self.groups.values().any(|group| group.error.is_some())
    }

    /// Whether a group has stopped, although its log may be intact.
    pub(crate) fn has_stopped_with_log(&self, id: GroupId) -> bool {
        self.groups.get(&id).is_some_and(|group| group.error.is_some() && !group.is_lost)
    }

    /// `None` unless a replica is being transferred or repaired.
    pub(crate) fn progress(&self, id: GroupId) -> Option<CopyProgress> {
        self.groups.get(&id)?.replica.status.progress
    }

    pub(crate) fn repair_counts(&self, id: GroupId) -> RepairCounts {
        self.groups.get(&id).map(|group| group.replica.status.repair_counts).unwrap_or_default()
    }

    /// What this node answers about its copy in a survey.
    pub(crate) fn copy_report(&self, id: GroupId) -> CopyReport {
        let Some(status) = self.groups.get(&id).map(|group| &group.replica.status) else { return CopyReport::default() };
        CopyReport {
            progress: status.progress,
            is_in_repair: status.is_in_repair,
            is_stalled: status.is_stalled && status.position.is_some(),
        }
    }

    /// Whether this node leads a group, and all members understand if it says so in a survey.
    pub(crate) fn reports_leadership(&self, id: GroupId) -> bool {
        self.access_rules.has_feature(feature::SITES) && self.groups.get(&id).is_some_and(Group::is_leader)
    }

    /// Asks the leader of a group to let `target` lead. There is no answer.
    pub(crate) fn request_leader(&self, id: GroupId, target: NodeId, ctx: &mut Context<'_>) {
        let Some(group) = self.groups.get(&id).filter(|_| self.access_rules.has_feature(feature::SITES)) else { return };
        for &member in group.members.keys() {
            PeerMessage::LeaderWanted { target }.send(id, member, ctx);
        }
    }

    /// Handles such a request, if `from` is a voter of the group or of the cluster.
    pub(crate) fn handle_leader_request(&mut self, from: NodeId, id: GroupId, target: NodeId, cluster_state: &ClusterState) {
        let Some(group) = self.groups.get(&id) else { return };
        let is_allowed = cluster_state.is_voter(from) || group.members.contains_key(&from);
        if is_allowed && group.is_leader() && group.members.get(&target) == Some(&VotingStatus::Voter) {
            self.handle(id, ReplicaInput::TransferLeadership { target });
        }
    }

    /// What the repairs and transfers of this node wait for.
    pub(crate) fn copy_problems(&self) -> impl Iterator<Item = String> {
        self.groups.values().filter_map(|group| group.replica.status.copy_problem.clone())
    }

    /// The logs could not be read, although they may be intact.
    pub(crate) fn set_unreadable(&mut self, error: String) {
        for group in self.groups.values_mut().filter(|group| group.awaits_log) {
            group.error = Some(error.clone());
        }
        self.unreadable = Some(error);
    }

    /// Whether the driver must open the logs again.
    pub(crate) fn awaits_logs(&self) -> bool {
        self.unreadable.is_some()
    }

    /// Whether a group has stopped until then.
    pub(crate) fn awaits_log(&self, id: GroupId) -> bool {
        self.groups.get(&id).is_some_and(|group| group.awaits_log)
    }

    /// Why the logs cannot be used, and which groups have stopped because of that.
    pub(crate) fn log_problem(&self) -> Option<String> {
        let error = self.unreadable.as_ref()?;
        let stopped: Vec<String> = self.groups.values().filter(|group| group.awaits_log).map(Group::title).collect();
        let effect = match stopped.is_empty() {
            true => "this host cannot use the log of its regions".to_owned(),
            false => format!("{} stopped on this host", stopped.join(" and ")),
        };
        Some(format!("{effect}: {error}; free some space, or repair the disk. The host then continues by itself"))
    }

    /// A write to the log of a group has failed. The group stops on this node until the logs are open again.
    pub(crate) fn handle_log_failure(&mut self, id: GroupId, error: String) {
        // The log does not help a group that has stopped for another reason.
        if let Some(group) = self.groups.get_mut(&id).filter(|group| group.error.is_none()) {
            group.awaits_log = true;
            self.handle_failure(id, error.clone());
        }
        self.set_unreadable(error);
    }

    /// The logs are open again, except the `missing` ones. Returns the groups that must start anew.
    pub(crate) fn take_awaiting(&mut self, missing: &BTreeSet<GroupId>) -> Vec<GroupId> {
        self.unreadable = None;
        let mut stopped = Vec::new();
        for (&id, group) in &mut self.groups {
            if group.awaits_log || (missing.contains(&id) && group.replica.status.node.is_some()) {
                group.reset();
                stopped.push(id);
            }
        }
        stopped
    }

    /// The groups whose log is lost, and whether the leader of each has sent a message within `limit`.
    pub(crate) fn lost(&self, limit: Duration, now: Time) -> impl Iterator<Item = (GroupId, bool)> {
        let lost = self.groups.iter().filter(|(_, group)| group.is_lost);
        lost.map(move |(&id, group)| (id, group.leader_heard_at.is_some_and(|heard_at| now.since(heard_at) < limit)))
    }

    /// The kind and the name of each group whose log is lost.
    pub(crate) fn lost_names(&self) -> impl Iterator<Item = String> {
        self.groups.values().filter(|group| group.is_lost).map(Group::title)
    }

    /// The voters and learners of a group, if this node is one of them.
    pub(crate) fn configuration(&self, id: GroupId) -> Option<Configuration> {
        self.groups.get(&id).filter(|group| group.replica.status.is_voter_or_learner)?.replica.status.configuration.clone()
    }

    /// Whether `node`, this one, is a voter according to a copy that has heard a leader within `limit`.
    pub(crate) fn has_vote(&self, node: NodeId, limit: Duration, now: Time) -> bool {
        let active = self.groups.iter().filter(|(_, group)| group.replica.status.time_without_leader(now) < limit);
        let mut configurations = active.filter_map(|(id, _)| self.configuration(*id));
        configurations.any(|configuration| configuration.incoming.contains(&node) || configuration.outgoing.contains(&node))
    }

    /// The groups that have the voters of the control plane.
    fn installed(&mut self) -> impl Iterator<Item = (GroupId, &mut Group)> {
        self.groups.iter_mut().filter(|(id, _)| !id.is_created_region()).map(|(&id, group)| (id, group))
    }

    /// Bootstraps the installed groups with this node as their only voter.
    pub(crate) fn bootstrap(&mut self, node: NodeId, seed: u64, ctx: &mut Context<'_>) {
        for (_, group) in self.installed() {
            group.bootstrap(node, &BTreeSet::from([node]), seed, ctx);
            group.process(ctx);
        }
    }

    /// Continues the installed groups from their logs, and starts learners of new groups. `former` are the groups in which the node took
    /// part under its id. If the log of one of them is missing or damaged, that group stops on this node: it must not forget
    /// the votes and entries that it acknowledged.
    pub(crate) fn recover(
        &mut self,
        node: NodeId,
        logs: &BTreeMap<GroupId, RecoveredRaftLog>,
        former: &BTreeSet<GroupId>,
        seed: u64,
        ctx: &mut Context<'_>,
    ) {
        let unreadable = self.unreadable.clone();
        for (id, group) in self.installed() {
            match logs.get(&id) {
                Some(log) => group.recover(node, log, seed, ctx),
                None if former.contains(&id) => group.start_without_log(node, unreadable.clone(), seed, ctx),
                None => group.start_learner(node, seed, ctx),
            }
            group.process(ctx);
        }
    }

    /// Updates the voters and learners of the control plane, and the rights of all requests.
    pub(crate) fn set_cluster_state(&mut self, cluster_state: &ClusterState) {
        self.access_rules = AccessRules::of(cluster_state);
        self.leader_preferences.update(cluster_state);
        for group in self.groups.values_mut() {
            group.set_access_rules(&self.access_rules);
        }
        self.installed().for_each(|(_, group)| group.set_members(cluster_state.raft_members()));
    }

    /// Lets the regions that this node leads notice the failed hosts of its site.
    pub(crate) fn watch_site(&mut self, view: &View, settings: &Settings, now: Now) {
        for (_, group) in self.groups.iter_mut().filter(|(id, _)| id.is_created_region()) {
            group.watch_site(view, settings, now);
        }
    }

    /// This node is a voter or learner of the control plane. Starts a learner of each installed group that does not run yet.
    pub(crate) fn start_learners(&mut self, node: NodeId, seed: u64, ctx: &mut Context<'_>) {
        for (_, group) in self.installed().filter(|(_, group)| group.replica.status.node.is_none() && group.error.is_none()) {
            group.start_learner(node, seed, ctx);
        }
    }

    /// The groups of regions that this node knows.
    pub(crate) fn regions(&self) -> impl Iterator<Item = GroupId> {
        self.groups.keys().copied().filter(|id| id.is_created_region())
    }

    /// The time of the last command in each of these logs, by the clock of the log.
    pub(crate) fn recoverable_times(&self, ctx: &Context<'_>) -> impl Iterator<Item = (GroupId, Timestamp)> {
        self.groups.iter().filter_map(|(&id, group)| Some((id, group.replica.wait().log_end(ctx.keys)?.time)))
    }

    /// The copy of a region whose replica runs.
    pub(crate) fn region_copy(&self, id: GroupId, keys: &dyn Keys, settings: &Settings, now: Time) -> Option<RegionCopy> {
        let replica = &self.groups.get(&id)?.replica;
        let has_leader = replica.status.leader.is_some() && replica.status.time_without_leader(now) < settings.control.voter_degraded_after;
        Some(RegionCopy { end: replica.wait().log_end(keys)?, has_leader })
    }

    /// Describes what each installed group changed after these times. Regions are not affected by a recovery of the cluster. At most `max` changes of each.
    pub(crate) fn changes_after(&self, times: &BTreeMap<GroupId, Timestamp>, max: usize, keys: &dyn Keys) -> Vec<String> {
        let changes =
            |(id, group): (&GroupId, &Group)| group.replica.wait().changes_after(times.get(id).copied().unwrap_or_default(), max, keys);
        self.groups.iter().filter(|(id, _)| !id.is_created_region()).flat_map(changes).collect()
    }

    /// Installs the group of a region, or updates its voters. `voters` are the wanted voters, and `leaving` former ones.
    pub(crate) fn update_region(
        &mut self,
        id: GroupId,
        install: impl FnOnce() -> InstalledGroup,
        voters: &BTreeSet<NodeId>,
        leaving: &BTreeSet<NodeId>,
    ) {
        let group = self.groups.entry(id).or_insert_with(|| {
            let mut group = Group::new(install().with_files(self.files.as_ref())).with_requests_after(self.last_removed_request);
            (group.replica.is_disk_full, group.replica.workplace) = (self.is_disk_full, self.workplace.clone());
            group.set_access_rules(&self.access_rules);
            group
        });
        let voters = voters.iter().map(|node| (*node, VotingStatus::Voter));
        group.set_members(&leaving.iter().map(|node| (*node, VotingStatus::None)).chain(voters).collect());
    }

    /// Keeps these former voters in a group while they answer.
    pub(crate) fn keep_spare_voters(&mut self, id: GroupId, spare: BTreeSet<NodeId>) {
        self.groups.entry(id).and_modify(|group| group.spare = spare);
    }

    /// Whether this node runs a replica of a group, or cannot run one before its next start.
    pub(crate) fn is_started(&self, id: GroupId) -> bool {
        self.groups.get(&id).is_some_and(|group| group.replica.status.node.is_some() || group.error.is_some())
    }

    /// Starts the replica of a region. `was_voter`: the node took part in the group under its id, so its log must exist.
    pub(crate) fn start_region(
        &mut self,
        id: GroupId,
        (node, was_voter): (NodeId, bool),
        part: RegionPart,
        seed: u64,
        ctx: &mut Context<'_>,
    ) {
        let Some(group) = self.groups.get_mut(&id) else { return };
        match (part.log, part.founders) {
            (Some(log), _) => group.recover(node, &log, seed, ctx),
            (None, _) if was_voter => group.start_without_log(node, self.unreadable.clone(), seed, ctx),
            (None, Some(founders)) => group.bootstrap(node, &founders, seed, ctx),
            (None, None) => group.start_learner(node, seed, ctx),
        }
        self.changed.insert(id);
    }

    /// Whether this node knows that its replica is not part of the group any more.
    pub(crate) fn is_removed(&self, id: GroupId) -> bool {
        self.groups.get(&id).is_some_and(|group| group.replica.status.position.is_some() && !group.replica.status.is_voter_or_learner)
    }

    /// Stops the replica of a region, because this node does not take part any more. Returns what remains of its log: the term and the vote.
    pub(crate) fn stop_region(&mut self, id: GroupId) -> Option<Bytes> {
        let group = self.groups.get_mut(&id)?;
        let ballot = group.replica.wait().ballot();
        group.stop();
        // The queries that waited are answered.
        self.changed.insert(id);
        ballot
    }

    /// Forgets a group that has ended. Its requests are answered.
    pub(crate) fn remove_region(&mut self, id: GroupId, ctx: &mut Context<'_>) {
        if let Some(mut group) = self.groups.remove(&id) {
            group.stop();
            group.give_up_requests(ctx);
            self.last_removed_request = self.last_removed_request.max(group.requests.last_number());
            self.refusals.extend(std::iter::from_fn(|| group.poll_output()));
        }
    }

    /// The regions whose leader is this node, and which have exactly the wanted voters and need no others.
    pub(crate) fn settled_regions(&self) -> impl Iterator<Item = (GroupId, BTreeSet<NodeId>)> {
        let leading = self.groups.iter().filter(|(id, group)| id.is_created_region() && group.is_leader());
        leading.filter_map(|(&id, group)| Some((id, group.settled_voters()?)))
    }

    /// The regions whose leader is this node, with their voters.
    pub(crate) fn led_regions(&self) -> impl Iterator<Item = (GroupId, BTreeSet<NodeId>)> {
        let leading = self.groups.iter().filter(|(id, group)| id.is_created_region() && group.is_leader());
        leading.filter_map(|(&id, group)| Some((id, group.replica.status.configuration.clone()?.incoming)))
    }

    /// The logs with which the installed groups continue with this node as their only voter in `generation`, `steps` generations later.
    /// Groups that have stopped on this node are left out.
    pub(crate) fn logs_as_sole_voter(&mut self, generation: u16, steps: u16, ctx: &Context<'_>) -> BTreeMap<GroupId, RecoveredRaftLog> {
        self.installed().filter_map(|(id, group)| Some((id, group.log_as_sole_voter(generation, steps, ctx)?))).collect()
    }

    /// All that the replica of a group has, and the end of its log.
    pub(crate) fn freeze(&self, id: GroupId, keys: &dyn Keys) -> Option<(LogEnd, Box<dyn FrozenCopy>)> {
        let replica = self.groups.get(&id)?.replica.wait();
        replica.log_end(keys).zip(replica.freeze())
    }

    /// Encodes the data of each group for a backup. `None` for an installed group without data on this node. Regions without data are left out.
    pub(crate) fn encoders(&self) -> impl Iterator<Item = (GroupId, Option<Box<dyn SnapshotEncoder + Send>>)> {
        let encoders = self.groups.iter().map(|(&id, group)| (id, group.replica.wait().encoder().filter(|_| group.error.is_none())));
        encoders.filter(|(id, encoder)| encoder.is_some() || !id.is_created_region())
    }

    /// Stops all groups, because the node's membership ended. Their logs are removed with its id.
    pub(crate) fn stop(&mut self) {
        self.groups.values_mut().for_each(Group::reset);
        self.unreadable = None;
        self.changed.extend(self.groups.keys());
    }

    /// Stops the groups that have the voters of the control plane, because a new generation replaces their logs.
    pub(crate) fn stop_installed(&mut self) {
        self.installed().for_each(|(_, group)| if group.is_lost { group.reset() } else { group.stop() });
        self.changed.extend(self.groups.keys());
    }

    /// Handles a message of a member. `is_eligible` says whether the member may become a voter.
    ///
    /// # Errors
    /// The rule that the sender violated.
    pub(crate) fn handle_message(
        &mut self,
        (from, is_eligible): (NodeId, bool),
        id: GroupId,
        message: GroupMessage<GroupRequest, GroupOutcome>,
        ctx: &mut Context<'_>,
    ) -> Result<(), &'static str> {
        let is_client_request = matches!(message, GroupMessage::Forward(_) | GroupMessage::ReadIndex { .. } | GroupMessage::Query { .. });
        let Some(group) = self.groups.get_mut(&id) else {
            // The sender may know earlier that a region was created, or later that it was deleted.
            return if id.is_created_region() { Ok(()) } else { Err("a message of a Raft group that this node does not know") };
        };
        // A voter of the group may have left the control plane before. A new learner does not know the voters yet.
        let is_voter = group.is_known_voter(from)
            || group.replica.status.configuration.as_ref().is_some_and(|configuration| configuration.contains(from))
            || (is_eligible && group.replica.status.node.is_some() && group.replica.status.position.is_none());
        if !is_voter && !is_client_request {
            return Err("a Raft message from a node that is not a voter or learner");
        }
        self.changed.insert(id);
        group.handle_message(from, message, ctx)
    }

    pub(crate) fn handle_tick_timer(&mut self, id: GroupId, ctx: &mut Context<'_>) {
        if let Some(Group { members, spare, name, replica, .. }) = self.groups.get(&id) {
            self.leader_preferences.claim(id, &replica.status, self.is_disk_full, ctx);
            self.handle(id, ReplicaInput::Tick { raft_members: members.clone(), spare: spare.clone(), name: name.clone() });
        }
    }

    pub(crate) fn handle_request_timer(&mut self, id: GroupId) {
        self.handle(id, ReplicaInput::RequestTimer);
    }

    /// Handles the durability of all writes of a group up to `number`.
    pub(crate) fn handle_persisted(&mut self, id: GroupId, number: u64) {
        self.handle(id, ReplicaInput::Persisted { number });
    }

    /// Stops a group on this node until its next start.
    pub(crate) fn handle_failure(&mut self, id: GroupId, error: String) {
        if let Some(group) = self.groups.get_mut(&id) {
            group.fail(error);
            self.changed.insert(id);
        }
    }

    /// Ends the watches at a voter whose connection is lost.
    pub(crate) fn abandon_watches(&mut self, voter: NodeId) {
        for (&id, group) in &mut self.groups {
            if group.requests.reads.on_disconnected(voter) {
                self.changed.insert(id);
            }
        }
    }

    /// Handles a lost connection.
    pub(crate) fn handle_unreachable(&mut self, node: NodeId) {
        for id in self.groups.keys().copied().collect::<Vec<_>>() {
            self.handle(id, ReplicaInput::Unreachable { node });
        }
    }

    fn handle(&mut self, id: GroupId, input: ReplicaInput) {
        let Some(group) = self.groups.get_mut(&id) else { return };
        group.replica.push(input);
        self.changed.insert(id);
    }

    /// Proposes a command. The outcome follows once as [`GroupsOutput::Outcome`].
    pub(crate) fn propose(&mut self, call: Call, id: GroupId, command: GroupRequest, ctx: &Context<'_>) {
        let Some(group) = self.groups.get_mut(&id) else {
            return self.refusals.push_back(GroupsOutput::Outcome { request: call.request, outcome: GroupOutcome::NoLeader });
        };
        group.requests.writes.propose(call, command, ctx);
        self.changed.insert(id);
    }

    /// Starts a linearizable read, which needs a copy of the data on this node. The answer follows once as
    /// [`GroupsOutput::Read`].
    pub(crate) fn read(&mut self, request: RequestId, id: GroupId, ctx: &mut Context<'_>) {
        let Some(group) = self.groups.get_mut(&id) else {
            return self.refusals.push_back(GroupsOutput::Read { request, is_confirmed: false });
        };
        group.serve(|requests, place| requests.read(request, place, ctx));
        self.changed.insert(id);
    }

    /// Asks about the data of a group: on this node if it has a copy, otherwise on a voter. The answer follows once as
    /// [`GroupsOutput::Answer`].
    pub(crate) fn query(&mut self, request: RequestId, id: GroupId, query: GroupRequest, is_linearizable: bool, ctx: &mut Context<'_>) {
        let Some(group) = self.groups.get_mut(&id) else {
            return self.refusals.push_back(GroupsOutput::Answer { request, answer: None });
        };
        group.serve(|requests, place| requests.query(request, Query { request: query, is_linearizable }, place, ctx));
        self.changed.insert(id);
    }

    /// Repeats requests that were not answered, and gives up those whose timeout is over.
    pub(crate) fn expire_requests(&mut self, ctx: &mut Context<'_>) {
        for (&id, group) in &mut self.groups {
            group.serve(|requests, place| requests.expire(ctx.now.time, place, ctx));
            self.changed.insert(id);
        }
    }

    /// Whether [`Groups::process`] has something to do.
    pub(crate) fn has_changed(&self) -> bool {
        !self.changed.is_empty()
    }

    /// Processes everything that was handled since the last call. One message, write and answer can then cover several proposals.
    pub(crate) fn process(&mut self, ctx: &mut Context<'_>) {
        for id in std::mem::take(&mut self.changed) {
            if let Some(group) = self.groups.get_mut(&id) {
                group.process(ctx);
            }
        }
    }

    pub(crate) fn poll_output(&mut self) -> Option<GroupsOutput> {
        self.refusals.pop_front().or_else(|| self.groups.values_mut().find_map(Group::poll_output))
    }

    /// The nodes whose votes an installed group may need. If this node has no copy of a group's data, all members that are eligible as voters count.
    /// That includes a lost copy: the group then needs all its other voters, but cannot use the vote of this node (`own`).
    pub(crate) fn needed_voters(&self, cluster_state: &ClusterState, own: NodeId) -> BTreeSet<NodeId> {
        let mut voters = BTreeSet::new();
        let installed = self
            .groups
            .iter()
            .filter(|(id, group)| !id.is_created_region() && (group.error.is_none() || group.is_lost || group.awaits_log));
        for (_, group) in installed {
            match group.replica.status.needed_voters.clone() {
                Some(needed) => voters.extend(needed.into_iter().chain(group.coming_voters())),
                None => voters.extend(cluster_state.eligible().filter(|node| !group.is_lost || *node != own)),
            }
        }
        voters
    }

    /// Whether the disk of this node is almost full. As the leader, the node then refuses proposals that add data. The control plane goes on.
    pub(crate) fn set_disk_full(&mut self, is_full: bool) {
        self.is_disk_full = is_full;
        for group in self.groups.values_mut() {
            group.replica.is_disk_full = is_full;
        }
    }

    /// Lasting problems of the groups, for operators. The groups in `unused` are left out.
    pub(crate) fn problems(&self, unused: &BTreeSet<GroupId>, settings: &Settings, now: Time) -> Vec<String> {
        self.groups.iter().filter(|(id, _)| !unused.contains(id)).flat_map(|(_, group)| group.problems(settings, now)).collect()
    }

    pub(crate) fn statuses(&self) -> impl Iterator<Item = GroupStatus> {
        self.groups.iter().map(|(&id, group)| {
            let configuration = group.replica.status.configuration.clone();
            GroupStatus {
                group: id,
                name: group.name.clone(),
                leader: group.replica.status.leader,
                applied: group.replica.status.position,
                voters: configuration.into_iter().flat_map(|found| found.incoming.into_iter().chain(found.outgoing)).collect(),
                error: group.error.clone(),
            }
        })
    }

    /// How long this node has not heard a leader of a group. `None` unless it is a voter or learner with a copy of the data.
    pub(crate) fn time_without_leader(&self, id: GroupId, now: Time) -> Option<Duration> {
        Some(self.groups.get(&id).filter(|group| group.replica.status.is_voter_or_learner)?.replica.status.time_without_leader(now))
    }

    /// The groups that stopped on this node, although their logs may be intact.
    pub(crate) fn stopped(&self) -> BTreeSet<GroupId> {
        self.groups.iter().filter(|(_, group)| group.error.is_some() && !group.is_lost).map(|(&id, _)| id).collect()
    }

    /// The leader of a group, if this node has a copy of its data and knows one.
    pub(crate) fn leader(&self, id: GroupId) -> Option<NodeId> {
        self.groups.get(&id).filter(|group| group.replica.status.is_voter_or_learner)?.replica.status.leader
    }

    pub(crate) fn term(&self, id: GroupId) -> Option<u64> {
        self.groups.get(&id).map(|group| &group.replica.status).filter(|status| status.is_voter_or_learner).map(|status| status.term)
    }

    /// The runs in this node's copy of a region. `None` without a copy.
    pub(crate) fn runs(&self, id: GroupId) -> Option<&RunTable> {
        self.groups.get(&id)?.replica.status.runs.as_ref()
    }

    /// This node's copy of a group's data. Waits for its worker.
    pub(crate) fn data<D: ReplicatedData>(&self, id: GroupId) -> Option<&D> {
        let data: &dyn Any = self.groups.get(&id)?.replica.wait().data()?;
        data.downcast_ref()
    }
}
