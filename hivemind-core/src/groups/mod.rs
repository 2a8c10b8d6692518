//! Raft groups other than the control plane's. Each replicates data of its own.
//!
//! There are two kinds:
//! - *Installed* groups have the voters of the control plane. All voters install the same ones. The
//!   first node of a cluster bootstraps them.
//! - The groups of *regions* come and go with the events of the cluster (`RegionLifecycle`). The
//!   control plane chooses their voters. The first ones bootstrap the group together, so it decides
//!   nothing before a majority of them runs. Their content is records, or the state machine of an
//!   application (`state_machines`).
//!
//! The leader of each group adds and removes voters until they are the wanted ones. The membership
//! of a node does not end while a group still needs its vote (`Overview::needed_voters`).
//!
//! If the log of a group fails, the group stops on this node until the log works again. Membership
//! continues. If the log is lost, the node gets a new id, and a new copy with it.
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
//!
//! | directory | content |
//! |---|---|
//! | `channel` | carries commands and queries from any member to the voters |
//! | `state` | the replicated state, also as a copy outside a replica |
//! | `replica` | what a voter or learner does besides Raft, and the worker that runs it |
//! | `lifecycle` | creates, starts and stops groups |
//! | `inspection` | read-only views of all groups |

mod channel;
mod group;
pub(crate) mod health;
mod inspection;
mod installed_group;
mod lifecycle;
pub(crate) mod replica;
mod requests;
mod silent_hosts;
pub(crate) mod state;

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use hivemind_records::KnownDate;
pub(crate) use hivemind_records::access::AccessRules;
pub use hivemind_records::access::{Access, AccessError};
pub use hivemind_records::replicated_data::{CommandContext, ReplicatedData};
use hivemind_records::store::{FileId, Files};
use hivemind_types::SmallMap;

use self::channel::Query;
pub(crate) use self::channel::{Call, Incoming};
use self::group::{FailureKind, Group};
pub(crate) use self::health::probe;
pub use self::health::{CopyState, GroupHealth, StopObstacle};
use self::inspection::contents::Contents;
pub use self::inspection::contents::RegionCopy;
use self::inspection::failures::Failures;
pub use self::inspection::overview::GroupStatus;
pub(crate) use self::inspection::overview::Leadership;
use self::inspection::overview::Overview;
pub use self::installed_group::InstalledGroup;
use self::lifecycle::environment::Environment;
use self::lifecycle::installed::InstalledLifecycle;
use self::lifecycle::regions::RegionLifecycle;
pub(crate) use self::lifecycle::regions::RegionPart;
use self::lifecycle::state_machines::Program;
use self::replica::ReplicaInput;
use self::replica::clock_guard::JumpStatus;
use self::replica::leader_moves::LeaderPreferences;
pub(crate) use self::replica::worker::WorkerContext;
pub use self::replica::worker::{Task, Workers};
pub(crate) use self::state::frozen_copy::FrozenCopy;
pub(crate) use self::state::frozen_copy::{files_of_copy, replay_of_copy, replay_of_log};
pub(crate) use self::state::opaque_copy::{OpaqueCopy, OpaqueLog, SavedCopy};
pub(crate) use self::state::replicated_state::{files_of_snapshot, snapshot_data, snapshot_time};
use hivemind_membership::context::Context;
use hivemind_membership::protocol::message::{GroupOutcome, GroupRequest};

use crate::cluster_state::ClusterState;
use crate::ids::{GroupId, NodeId, RequestId};
use crate::node_message::PeerMessage;
use crate::node_message::comparison::ComparisonMessage;
pub use crate::node_message::copy_report::CopyProgress;
pub use crate::raft::RepairCounts;
pub use crate::raft::{LogEnd, SnapshotError};
use hivemind_membership::storage::Write;

use crate::wire::event::VotingStatus;

pub(crate) enum GroupsOutput {
    /// A message of this member violates a rule.
    Invalid { from: NodeId, rule: &'static str },
    /// Make these writes durable. Then call [`Groups::handle_persisted`], or
    /// [`Groups::handle_log_failure`].
    Persist {
        group: GroupId,
        number: u64,
        writes: Vec<Write>,
    },
    /// A group needs the disk space of these files, although its snapshot names them.
    ObsoleteFiles { group: GroupId, files: Vec<FileId> },
    /// Set this data aside before the next write of its group, because it differs from that of the
    /// other voters.
    Differs {
        group: GroupId,
        end: LogEnd,
        data: Box<dyn FrozenCopy>,
    },
    /// The outcome of a proposal of the driver.
    Outcome {
        request: RequestId,
        outcome: GroupOutcome,
    },
    /// A group has forgotten entries that it acknowledged, because the disk of this node was
    /// replaced by an old copy.
    EntriesForgotten,
    /// The leader lacks entries that this node has applied, because the disks of other voters have
    /// lost them.
    OtherHistory,
    /// The response to a read of the driver. If it is confirmed, the data on this node is up to
    /// date for the read.
    Read {
        request: RequestId,
        is_confirmed: bool,
    },
    /// The response to a query of the driver. `None`: no voter could respond.
    Answer {
        request: RequestId,
        answer: Option<Bytes>,
    },
}

/// All groups of a node except the control plane's. It passes inputs to them. Each other subject
/// has a type that borrows the groups.
#[derive(Default)]
pub(crate) struct Groups {
    groups: SmallMap<GroupId, Group>,
    /// By their fixed ids.
    programs: SmallMap<GroupId, Program>,
    /// Responses to requests about groups that do not exist.
    refusals: VecDeque<GroupsOutput>,
    /// The groups that [`Groups::process`] must process.
    changed: BTreeSet<GroupId>,
    environment: Environment,
    /// The highest number of a request to a region that was removed. A restored cluster may have
    /// its group again, with the outcomes.
    last_removed_request: u64,
    leader_preferences: LeaderPreferences,
}

impl Groups {
    pub(crate) fn new(mut installed: Vec<InstalledGroup>) -> Groups {
        let programs = Program::take_from(&mut installed);
        let groups = installed
            .into_iter()
            .map(|group| (group.id, Group::new(group)))
            .collect();
        Groups {
            groups,
            programs,
            ..Groups::default()
        }
    }

    pub(crate) fn overview(&self) -> Overview<'_> {
        Overview {
            groups: &self.groups,
        }
    }

    pub(crate) fn contents(&self) -> Contents<'_> {
        Contents {
            groups: &self.groups,
        }
    }

    pub(crate) fn failures(&self) -> Failures<'_> {
        Failures {
            groups: &self.groups,
            unreadable: self.environment.unreadable.as_deref(),
        }
    }

    pub(crate) fn installed_mut(&mut self) -> InstalledLifecycle<'_> {
        InstalledLifecycle {
            groups: &mut self.groups,
            changed: &mut self.changed,
            environment: &self.environment,
        }
    }

    pub(crate) fn regions_mut(&mut self) -> RegionLifecycle<'_> {
        RegionLifecycle {
            groups: &mut self.groups,
            changed: &mut self.changed,
            environment: &self.environment,
            refusals: &mut self.refusals,
            last_removed_request: &mut self.last_removed_request,
        }
    }

    /// Where the groups may keep files. Call this before the first input.
    pub(crate) fn set_files(&mut self, files: &Arc<dyn Files>) {
        self.environment.files = Some(Arc::clone(files));
        for group in self.groups.values_mut() {
            group.run(|replica| replica.set_files(Some(files)));
        }
    }

    /// The last entry at which each group has set its data aside, because that differed. Call this
    /// before the first input.
    pub(crate) fn set_differing_ends(&mut self, ends: SmallMap<GroupId, LogEnd>) {
        for (id, end) in &ends {
            if let Some(group) = self.groups.get_mut(id) {
                group.run(|replica| replica.set_differing_end(*end));
            }
        }
        self.environment.differing_ends = ends;
    }

    /// Where the groups work on their data. Call this before the first input.
    pub(crate) fn set_worker_context(&mut self, worker_context: WorkerContext) {
        self.environment.worker_context = Some(Arc::new(worker_context));
        for group in self.groups.values_mut() {
            group.replica.worker_context = self.environment.worker_context.clone();
        }
    }

    /// Lets [`Groups::process`] take the results of workers.
    pub(crate) fn handle_workers(&mut self) {
        self.changed.extend(
            self.groups
                .iter()
                .filter(|(_, group)| group.replica.has_results())
                .map(|(&id, _)| id),
        );
    }

    /// Whether this node leads a group.
    pub(crate) fn reports_leadership(&self, id: GroupId) -> bool {
        self.groups.get(&id).is_some_and(Group::is_leader)
    }

    /// Asks the leader of a group to let `target` lead. There is no response.
    pub(crate) fn request_leader(&self, id: GroupId, target: NodeId, ctx: &mut Context<'_>) {
        let Some(group) = self.groups.get(&id) else {
            return;
        };
        for &member in group.members.keys() {
            PeerMessage::LeaderWanted { target }.send(id, member, ctx);
        }
    }

    /// Handles such a request, if `from` is a voter of the group or of the cluster.
    pub(crate) fn handle_leader_request(
        &mut self,
        from: NodeId,
        id: GroupId,
        target: NodeId,
        cluster_state: &ClusterState,
    ) {
        let Some(group) = self.groups.get(&id) else {
            return;
        };
        let is_allowed = cluster_state.is_voter(from) || group.members.contains_key(&from);
        if is_allowed
            && group.is_leader()
            && group.members.get(&target) == Some(&VotingStatus::Voter)
        {
            self.handle(id, ReplicaInput::TransferLeadership { target });
        }
    }

    /// Passes a message about the comparison of replicas to its group.
    pub(crate) fn handle_comparison(
        &mut self,
        from: NodeId,
        id: GroupId,
        message: ComparisonMessage,
    ) {
        // A digest can be large, so those of other members must not wait for the worker.
        let is_in_group = self
            .overview()
            .configuration(id)
            .is_some_and(|configuration| configuration.contains(from));
        if is_in_group || matches!(message, ComparisonMessage::Request { .. }) {
            self.handle(id, ReplicaInput::Comparison { from, message });
        }
    }

    /// The logs could not be read, although they may be intact.
    pub(crate) fn set_unreadable(&mut self, error: String) {
        for failure in self
            .groups
            .values_mut()
            .filter_map(|group| group.failure.as_mut())
        {
            if failure.kind == FailureKind::AwaitsLog {
                failure.error.clone_from(&error);
            }
        }
        self.environment.unreadable = Some(error);
    }

    /// A write to the log of a group has failed. The group stops on this node until the logs are
    /// open again.
    pub(crate) fn handle_log_failure(&mut self, id: GroupId, error: String) {
        // The log does not help a group that has stopped for another reason.
        if let Some(group) = self
            .groups
            .get_mut(&id)
            .filter(|group| group.failure.is_none())
        {
            group.fail_as(FailureKind::AwaitsLog, error.clone());
            self.changed.insert(id);
        }
        self.set_unreadable(error);
    }

    /// The logs are open again, except the `missing` ones. Returns the groups that must start anew.
    pub(crate) fn take_awaiting(&mut self, missing: &BTreeSet<GroupId>) -> Vec<GroupId> {
        self.environment.unreadable = None;
        let mut stopped = Vec::new();
        for (&id, group) in &mut self.groups {
            if group.awaits_log() || (missing.contains(&id) && group.replica.status.node.is_some())
            {
                group.reset();
                stopped.push(id);
            }
        }
        stopped
    }

    /// Updates the voters and learners of the control plane, and the permissions of all requests.
    pub(crate) fn set_cluster_state(&mut self, cluster_state: &ClusterState) {
        self.environment.access_rules = AccessRules::of(cluster_state);
        self.leader_preferences.update(cluster_state);
        for (id, group) in &mut self.groups {
            group.set_access_rules(&self.environment.access_rules);
            if !id.is_created_region() {
                group.set_members(cluster_state.raft_members());
            }
        }
    }

    /// Stops all groups, because the node's membership ended. Their logs are removed with its id.
    pub(crate) fn stop(&mut self) {
        self.groups.values_mut().for_each(Group::reset);
        self.environment.unreadable = None;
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
        message: Incoming,
        ctx: &mut Context<'_>,
    ) -> Result<(), &'static str> {
        let Some(group) = self.groups.get_mut(&id) else {
            // Silence would leave the outcome of a command open, so a group without a replica
            // refuses it.
            if id.is_fixed_group() && message.is_open_to_members() {
                let mut absent = self.environment.new_group(self.state_machine(id, ""));
                absent.handle_message(from, message, ctx)?;
                absent.process(ctx);
            }
            // The sender may know earlier that a region was created, or later that it was deleted.
            return if id.is_created_region() || id.is_state_machine() {
                Ok(())
            } else {
                Err("a message of a Raft group that this node does not know")
            };
        };
        // A voter of the group may have left the control plane before. A new learner does not know
        // the voters yet.
        let is_voter = group.is_known_voter(from)
            || group
                .replica
                .status
                .configuration
                .as_ref()
                .is_some_and(|configuration| configuration.contains(from))
            || (is_eligible
                && group.replica.status.node.is_some()
                && group.replica.status.position.is_none());
        if !is_voter && !message.is_open_to_members() {
            return Err("a Raft message from a node that is not a voter or learner");
        }
        self.changed.insert(id);
        group.handle_message(from, message, ctx)
    }

    /// See [`MachineInput::PrepareStop`](crate::machine::MachineInput::PrepareStop).
    pub(crate) fn prepare_stop(&mut self) {
        self.environment.is_stopping = true;
        for (&id, group) in &mut self.groups {
            if group.replica.status.delays_stop {
                group.replica.push(ReplicaInput::PrepareStop);
                self.changed.insert(id);
            }
        }
    }

    pub(crate) fn handle_tick_timer(&mut self, id: GroupId, ctx: &mut Context<'_>) {
        // A replica may have started since.
        if self.environment.is_stopping {
            self.prepare_stop();
        }
        if let Some(Group {
            members,
            spare,
            name,
            replica,
            ..
        }) = self.groups.get(&id)
        {
            let stays_voter = members.get(&ctx.node) == Some(&VotingStatus::Voter);
            self.leader_preferences.claim(
                id,
                &replica.status,
                stays_voter && !self.environment.is_disk_full,
                ctx,
            );
            self.handle(
                id,
                ReplicaInput::Tick {
                    raft_members: members.clone(),
                    spare: spare.clone(),
                    name: name.clone(),
                },
            );
        }
    }

    /// Tells the date to the regions that this node leads, if their clocks have jumped.
    pub(crate) fn handle_date(&mut self, known: KnownDate) {
        for (&id, group) in &mut self.groups {
            if group.replica.status.jumps != JumpStatus::None {
                group.replica.push(ReplicaInput::Date(known));
                self.changed.insert(id);
            }
        }
    }

    pub(crate) fn handle_request_timer(&mut self, id: GroupId) {
        self.handle(id, ReplicaInput::RequestTimer);
    }

    /// Handles the durability of all writes of a group up to `number`.
    pub(crate) fn handle_persisted(&mut self, id: GroupId, number: u64) {
        self.handle(id, ReplicaInput::Persisted { number });
    }

    /// Lets a group write its log and its snapshot again, because their files are damaged.
    pub(crate) fn rewrite_log(&mut self, id: GroupId) {
        self.handle(id, ReplicaInput::RewriteLog);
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

    pub(crate) fn handle_closed_port(&mut self, node: NodeId) {
        let led = self
            .groups
            .iter()
            .filter(|(_, group)| group.replica.status.leader == Some(node));
        for id in led.map(|(id, _)| *id).collect::<Vec<_>>() {
            self.handle(id, ReplicaInput::PortClosed { node });
        }
    }

    fn handle(&mut self, id: GroupId, input: ReplicaInput) {
        let Some(group) = self.groups.get_mut(&id) else {
            return;
        };
        group.replica.push(input);
        self.changed.insert(id);
    }

    /// Proposes a command. The outcome follows once as [`GroupsOutput::Outcome`].
    pub(crate) fn propose(
        &mut self,
        call: Call,
        id: GroupId,
        command: GroupRequest,
        ctx: &Context<'_>,
    ) {
        let id = self.current(id);
        let Some(group) = self.groups.get_mut(&id) else {
            return self.refusals.push_back(GroupsOutput::Outcome {
                request: call.request,
                outcome: GroupOutcome::NoLeader,
            });
        };
        group.requests.writes.propose(call, command, ctx);
        self.changed.insert(id);
    }

    /// Starts a linearizable read, which needs a replica on this node. The response follows once as
    /// [`GroupsOutput::Read`].
    pub(crate) fn read(&mut self, request: RequestId, id: GroupId, ctx: &mut Context<'_>) {
        let id = self.current(id);
        let Some(group) = self.groups.get_mut(&id) else {
            return self.refusals.push_back(GroupsOutput::Read {
                request,
                is_confirmed: false,
            });
        };
        group.serve(|requests, parts| requests.read(request, parts, ctx));
        self.changed.insert(id);
    }

    /// Asks about the data of a group: on this node if it has a replica, otherwise on a voter. The
    /// response follows once as [`GroupsOutput::Answer`].
    pub(crate) fn query(
        &mut self,
        request: RequestId,
        id: GroupId,
        query: GroupRequest,
        is_linearizable: bool,
        ctx: &mut Context<'_>,
    ) {
        let id = self.current(id);
        let Some(group) = self.groups.get_mut(&id) else {
            return self.refusals.push_back(GroupsOutput::Answer {
                request,
                answer: None,
            });
        };
        group.serve(|requests, parts| {
            requests.query(
                request,
                Query {
                    request: query,
                    is_linearizable,
                },
                parts,
                ctx,
            )
        });
        self.changed.insert(id);
    }

    /// Retries requests that got no response, and gives up those whose timeout is over.
    pub(crate) fn expire_requests(&mut self, ctx: &mut Context<'_>) {
        for (&id, group) in &mut self.groups {
            group.serve(|requests, parts| requests.expire(ctx.now.time, parts, ctx));
            self.changed.insert(id);
        }
    }

    /// Whether [`Groups::process`] has something to do.
    pub(crate) fn has_changed(&self) -> bool {
        !self.changed.is_empty()
    }

    /// Processes everything that was handled since the last call. One message, write and response
    /// can then cover several proposals.
    pub(crate) fn process(&mut self, ctx: &mut Context<'_>) {
        for id in std::mem::take(&mut self.changed) {
            if let Some(group) = self.groups.get_mut(&id) {
                group.process(ctx);
            }
        }
    }

    pub(crate) fn poll_output(&mut self) -> Option<GroupsOutput> {
        self.refusals
            .pop_front()
            .or_else(|| self.groups.values_mut().find_map(Group::poll_output))
    }

    /// Whether the disk of this node is almost full. As the leader, the node then refuses proposals
    /// that add data. The control plane goes on.
    pub(crate) fn set_disk_full(&mut self, is_full: bool) {
        self.environment.is_disk_full = is_full;
        for group in self.groups.values_mut() {
            group.replica.is_disk_full = is_full;
        }
    }
}
