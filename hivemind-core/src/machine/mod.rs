//! The state machine of one node. It passes inputs to the subsystems and routes their outputs; the
//! subsystems do not know each other.
//!
//! # The driver's duties
//!
//! 1. Create the machine from the data on disk ([`Machine::new`]).
//! 2. Report everything that happens with [`Machine::handle_input`], together with the time.
//! 3. Carry out the effects in their order, until there are none ([`Machine::poll_effect`]).
//!    Respond to `Store` with `Stored` when the writes are durable. Nothing else needs to wait: the
//!    machine holds back frames that depend on a write.
//! 4. Call [`Machine::handle_input`] with `Timeout` at [`Machine::poll_timeout`]. Only this fires
//!    timers. Early and additional calls are harmless. First report all frames that have arrived,
//!    so that the machine does not mistake an unread response for silence.
//! 5. After `Halt`, report nothing more.
//!
//! A driver with threads should also offer them to the regions ([`Machine::use_workers`]).

// The methods of `Machine` take the steps that can change its phase, or that involve most
// subsystems. Each narrower job has a type that borrows only the fields that it needs, such as
// `ProblemFinder`, `AdmissionGate` or `FailureDetection`. Such a type copies the phase, the
// condition and the time, so it is created for one call, and not kept.

/// The [`Context`] of a [`Machine`]. A macro, because a method would borrow the whole machine.
macro_rules! context {
    ($machine:expr) => {
        hivemind_membership::context::Context {
            now: match $machine
                .settings
                .has_bug($crate::injected_bug::InjectedBug::ClockJumpEndsLifetimes)
            {
                true => $machine.now,
                false => $machine.clocks.limit($machine.now),
            },
            node: $crate::machine::node_id($machine.phase, $machine.identity.as_ref()),
            boot: $machine.boot,
            settings: &$machine.settings,
            keys: &*$machine.keys,
            rng: &mut $machine.rng,
            out: &mut $machine.out,
            timers: &mut $machine.timers,
        }
    };
}

/// The [`OwnMembership`](hivemind_membership::admission::own_membership::OwnMembership) of a
/// [`Machine`].
macro_rules! own_membership {
    ($machine:expr) => {
        hivemind_membership::admission::own_membership::OwnMembership {
            profile: &$machine.profile,
            phase: $machine.phase,
            is_degraded: $machine.condition_monitor.condition().degraded,
            cluster_state: $machine.event_log.as_ref().map(|log| log.cluster_state()),
            epoch: $machine.identity.as_ref().map(|identity| identity.epoch),
            position: $crate::machine::last_position(
                $machine.event_log.as_ref(),
                $machine.identity.as_ref(),
            ),
        }
    };
}

/// What the surveys of a [`Machine`] may read.
macro_rules! survey_view {
    ($machine:expr) => {
        $crate::machine::requests::voter_survey::SurveyView {
            phase: $machine.phase,
            state: $machine.event_log.as_ref().map(|log| log.cluster_state()),
            control: $machine.control.as_deref(),
            groups: &$machine.groups,
            unreachable: $machine.membership.unreachable(),
        }
    };
}

mod cluster_state_cache;
mod effect_queue;
mod frames;
pub(crate) mod health;
mod identity_file;
pub(crate) mod interface;
mod lifecycle;
pub(crate) mod recovery;
mod requests;
mod returning_hosts;
pub(crate) mod routing;
mod view_builder;

use std::collections::BTreeMap;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_membership::admission::own_membership::NodeProfile;
use hivemind_membership::admission::{Admission, RefusedJoins, RefusedShips};
use hivemind_membership::configs::{ClusterContext, Configs};
use hivemind_membership::context::timers::{Timer, Timers};
use hivemind_membership::context::{DropReason, Outbox};
use hivemind_membership::control::{ControlPlane, FeatureRollout};
use hivemind_membership::events::EventLog;
use hivemind_membership::protocol::message::GroupOutcome;
use hivemind_membership::sites::Sites;
use hivemind_membership::storage::Identity;
use hivemind_membership::suspects::Suspects;
use hivemind_membership::swim::Membership;

pub use hivemind_membership::admission::own_membership::Phase;

pub use self::interface::effect::{
    Destination, Effect, HaltReason, PublishError, RecoveryError, Reply,
};
pub use self::interface::input::{InputAnswer, MachineInput};
pub use self::interface::queries::Queries;
pub use self::interface::status::Status;
pub use self::lifecycle::prebuilt_cluster::{PrebuiltCluster, cached_config};
pub use self::lifecycle::startup::{ClusterBootstrap, StartError, Startup};
pub use self::recovery::backup::{Backup, BackupError, BackupSource, DecodedBackup, RestoreError};
pub use self::recovery::snapshot_version::newer_snapshot_format;
pub use self::requests::voter_survey::{SurveyId, SurveyResult};
pub use crate::copies::{
    CopyInfo, HostCopies, RegionOutlook, RegionRecoveryError, files_named_by, region_in,
    region_outlooks,
};
pub use crate::groups::{Task, Workers};

use self::effect_queue::EffectQueue;
use self::frames::early_frames::EarlyFrames;
use self::frames::peer_table::PeerTable;
use self::health::clock_monitor::ClockMonitor;
use self::health::completeness::Completeness;
use self::health::condition_monitor::ConditionMonitor;
use self::health::fork_monitor::ForkMonitor;
use self::health::leadership_log::LeadershipLog;
use self::health::problems::monitor::ProblemMonitor;
use self::health::problems::must_reach;
use self::health::steady_clock::SteadyClock;
use self::recovery::operator_changes::OperatorChanges;
use self::requests::control_plane::{ControlClient, ProposalOrigin};
use self::requests::publish_requests::{self, PublishRequests};
use self::requests::voter_confirmations::VoterConfirmations;
use self::requests::voter_survey::Surveys;
use self::routing::backups::BackupRelay;
use self::routing::comparisons::LogScrubs;
use self::routing::outputs::gossip_peers;
use self::view_builder::ViewBuilder;
use crate::cluster_state::ClusterState;
use crate::copies::RegionCopies;
use crate::groups::{Call, GroupStatus, Groups, ReplicatedData, WorkerContext};
use crate::ids::{BootNonce, GroupId, NodeId, Position, PublicKey, SectionKind};
use crate::injected_bug::InjectedBug;
use crate::keys::Keys;
use crate::node_message::NodeFrame;
use crate::rng::Rng;
use crate::role::{AnyDesiredState, InstalledRoles, RoleSpec, RoleStatus};
use crate::runs::Runs;
use crate::settings::Settings;
use crate::time::{Now, Time};
use crate::view::View;
use crate::wire::event::VotingStatus;

/// The state machine of one node.
pub struct Machine {
    profile: NodeProfile,
    /// The settings in effect: `own_settings` with the times of the cluster.
    settings: Settings,
    own_settings: Settings,
    keys: Arc<dyn Keys>,
    rng: Rng,
    raft_seed: u64,

    now: Now,
    phase: Phase,
    boot: BootNonce,
    /// The content of the identity file. `None` before the first join is granted.
    identity: Option<Identity>,

    timers: Timers,
    out: Outbox,
    effects: EffectQueue,

    admission: Admission,
    refused_joins: RefusedJoins,
    refused_ships: RefusedShips,
    membership: Membership,
    sites: Sites,
    suspects: Suspects,
    /// Runs on voters and learners only.
    control: Option<Box<ControlPlane>>,
    /// All other Raft groups.
    groups: Groups,
    copies: RegionCopies,
    event_log: Option<EventLog>,
    configs: Configs,
    roles: InstalledRoles,
    /// The latest states of subscribing roles, by their index, while the view is incomplete.
    withheld_states: BTreeMap<usize, AnyDesiredState>,
    runs: Runs,

    peers: PeerTable,
    early_frames: EarlyFrames,
    condition_monitor: ConditionMonitor,
    completeness: Completeness,
    feature_rollout: FeatureRollout,
    problems: ProblemMonitor,
    forks: ForkMonitor,
    leadership_log: LeadershipLog,
    clocks: ClockMonitor,
    steady_clock: SteadyClock,
    operator_changes: OperatorChanges,
    publish_requests: PublishRequests,
    requests: ControlClient,
    confirmations: VoterConfirmations,
    surveys: Surveys,
    backups: BackupRelay,
    log_scrubs: LogScrubs,
    /// See `lifecycle/founders.rs`.
    awaits_founders: bool,

    views: ViewBuilder,
    dropped_frames: u64,
}

impl Machine {
    /// Handles an input. Afterwards, call [`Machine::poll_effect`] until it returns `None`, and
    /// then [`Machine::poll_timeout`]. If several inputs are waiting, handle them first: their
    /// effects are then fewer.
    ///
    /// Returns the response that the documentation of the input names. A machine that has stopped
    /// responds to nothing.
    pub fn handle_input(&mut self, input: MachineInput, now: Now) -> Option<InputAnswer> {
        self.now = Now {
            time: self.now.time.max(now.time),
            wall: now.wall,
        };
        self.steady_clock.observe(self.now);
        if self.phase == Phase::Stopped {
            return None;
        }
        let is_for_group = matches!(
            input,
            MachineInput::ProposeToGroup { .. }
                | MachineInput::ProposePatiently { .. }
                | MachineInput::QueryGroup { .. }
        );
        let has_extended_timeout = matches!(input, MachineInput::ProposePatiently { .. });
        let mut answer = None;
        match input {
            MachineInput::Timeout => {
                while self.phase != Phase::Stopped
                    && let Some(timer) = self.timers.take_due(self.now.time)
                {
                    self.handle_timer(timer);
                }
            }
            MachineInput::Received {
                peer,
                source,
                channel,
                bytes,
                queued_for,
            } => {
                self.timers.note_delay(queued_for, self.now.time);
                if self.phase != Phase::Starting {
                    let frame = NodeFrame::decode(&bytes, channel).map_err(DropReason::Wire);
                    if let Err(reason) =
                        frame.and_then(|frame| self.handle_frame(peer, source, frame))
                    {
                        context!(self).report_dropped(peer, reason);
                    }
                    answer = self.backups.take_received().map(InputAnswer::Backup);
                }
            }
            MachineInput::Connected { peer, features } => {
                self.refused_ships
                    .on_connected(peer, &features, &self.settings);
                return None;
            }
            MachineInput::Distrusted { peer } => {
                if let Some(log) = &self.event_log {
                    self.refused_ships
                        .on_distrusted(peer, log.cluster_state(), self.now.time);
                }
            }
            MachineInput::Disconnected { peer } => {
                if let Some(node) = self.member_with_key(&peer) {
                    self.handle_disconnected(node);
                }
            }
            MachineInput::PortClosed { peer } => {
                if let Some(node) = self.member_with_key(&peer) {
                    self.groups.handle_closed_port(node);
                }
            }
            MachineInput::Link {
                peer,
                round_trip,
                has_progress,
            } => {
                self.timers
                    .links
                    .report(peer, round_trip, has_progress, self.now.time);
                if let Some(node) = self.member_with_key(&peer) {
                    self.timers.links.identify(node, peer);
                }
            }
            MachineInput::Unsent { peer } => {
                if let Some(node) = self.member_with_key(&peer) {
                    self.membership.handle_send_failure(node);
                }
            }
            MachineInput::DialUnanswered { peer } => {
                if let Some(node) = self.member_with_key(&peer) {
                    if let Some(log) = &self.event_log
                        && must_reach(
                            self.node(),
                            node,
                            self.sites.home_voter(),
                            log.cluster_state(),
                        )
                    {
                        self.problems.on_unanswered_ping(node, self.now.time);
                    }
                    self.membership
                        .handle_dial_timeout(node, &mut context!(self));
                }
            }
            MachineInput::Stored { write_id } => self.on_stored(write_id),
            MachineInput::StoreFailed { write_id: _, error } => {
                self.halt(HaltReason::Storage(error))
            }
            MachineInput::GroupStoreFailed { write_id, error } => {
                self.on_group_store_failed(write_id, error)
            }
            MachineInput::GroupLogsReopened { after, logs } => {
                self.on_group_logs_reopened(after, logs)
            }
            MachineInput::WatchMembers => self.watch_members(),
            MachineInput::RoleSettingsChanged => self.views.changed.everything = true,
            MachineInput::SourceChanged { source, state } => {
                self.source_tracker().on_source_changed(source, state)
            }
            MachineInput::LogsChecked { damaged, requests } => {
                self.log_scrubs.finished = requests;
                self.on_logs_checked(&damaged);
            }
            MachineInput::SeedsChanged { addresses } => self.admission.set_seeds(addresses),
            MachineInput::Registered { hosts } => self.views.set_registered(hosts),
            MachineInput::PortsTried(probes) => self.views.set_port_probes(probes, &self.settings),
            MachineInput::Publish { request, sections } => {
                let outcome = publish_requests::publish(
                    &sections,
                    &self.profile.roles,
                    &mut self.configs,
                    &mut context!(self),
                );
                if let Some(reply) = self.publish_requests.reply_to(request, outcome) {
                    self.effects.reply(request, reply);
                }
            }
            MachineInput::Propose { request, operation } => {
                self.propose(operation, ProposalOrigin::Driver(request))
            }
            MachineInput::Read { request } if self.phase == Phase::Member => {
                self.requests.read(request, &mut context!(self));
                self.control_requests().send_due();
            }
            MachineInput::Read { request } => self.effects.reply(request, Reply::NotReadable),
            // Like a proposal to the control plane, which has the same voters. Later, nobody could
            // tell whether one of them has it in its log.
            MachineInput::ProposeToGroup { request, group, .. }
            | MachineInput::ProposePatiently { request, group, .. }
                if self.is_degraded_for(group) =>
            {
                self.effects
                    .reply(request, Reply::GroupOutcome(GroupOutcome::NoLeader));
            }
            MachineInput::ProposeToGroup {
                request,
                group,
                command,
            }
            | MachineInput::ProposePatiently {
                request,
                group,
                command,
            } => {
                let call = Call {
                    request,
                    has_extended_timeout,
                };
                self.groups.propose(call, group, command, &context!(self));
            }
            MachineInput::ReadGroup { request, group } => {
                self.groups.read(request, group, &mut context!(self))
            }
            MachineInput::QueryGroup {
                request,
                group,
                query,
                is_linearizable,
            } => {
                self.groups
                    .query(request, group, query, is_linearizable, &mut context!(self));
            }
            MachineInput::DriverFindings { findings } => {
                self.set_driver_symptoms(findings.into_iter().map(Into::into).collect())
            }
            MachineInput::DriverSymptoms { symptoms } => self.set_driver_symptoms(symptoms),
            MachineInput::ListProblems { request } => self.problem_exchange().list(request),
            MachineInput::ConfirmAtVoters { request, index } => {
                let state = self.event_log.as_ref().map(EventLog::cluster_state);
                self.confirmations.start(
                    request,
                    index,
                    &self.groups,
                    state,
                    &mut self.effects,
                    &mut context!(self),
                );
            }
            MachineInput::Recover { request, recovery } => self.recover(request, *recovery),
            MachineInput::AskAboutRuns {
                request,
                question,
                credential,
            } => self.run_router().ask(request, question, credential),
            MachineInput::RunProgress { .. } | MachineInput::Output { .. }
                if self.phase != Phase::Member => {}
            MachineInput::RunProgress { report } => {
                self.runs.relay.report(report, &mut context!(self))
            }
            MachineInput::Output { request, chunk } => {
                self.runs
                    .requests
                    .respond(request, chunk, &mut context!(self))
            }
            MachineInput::TasksFinished => {
                // There are no outputs yet: `poll_effect` collects the results, once for a whole
                // batch of inputs.
                self.groups.handle_workers();
                return None;
            }
            MachineInput::RequestRegionLeader { group, target } => {
                self.groups
                    .request_leader(group, target, &mut context!(self))
            }
            MachineInput::CompareCopies { group, trusted } => {
                self.comparison_router().request(group, trusted)
            }
            MachineInput::PrepareStop => self.groups.prepare_stop(),
            MachineInput::StartSurvey => {
                let id = self.surveys.start(&survey_view!(self), &mut context!(self));
                answer = Some(InputAnswer::SurveyStarted(id));
            }
            MachineInput::PollSurvey { id } => {
                let result = self
                    .surveys
                    .poll(id, &survey_view!(self), &mut context!(self));
                answer = Some(InputAnswer::Survey(result));
            }
            MachineInput::PlanRecovery {
                last_generation,
                number,
            } => {
                answer = Some(InputAnswer::RecoveryPlan(
                    self.recovery_planner().plan(last_generation, number),
                ));
            }
            MachineInput::PlanRegionRecovery {
                name,
                selected,
                others,
            } => {
                answer = Some(InputAnswer::RegionRecoveryPlan(self.choose_region_copy(
                    &name,
                    selected.as_deref(),
                    &others,
                )));
            }
            MachineInput::PlanRegionRestore { backup, others } => {
                answer = Some(InputAnswer::RegionRecoveryPlan(
                    self.choose_backup(&backup, &others),
                ));
            }
            MachineInput::SendBackup(message) => {
                if let Some(view) = self.views.current() {
                    BackupRelay::send(message, view, &mut context!(self));
                }
            }
            MachineInput::DeleteRegionCopy { id } => {
                answer = Some(InputAnswer::RegionCopyDeleted(self.delete_unused_copy(&id)))
            }
        }
        // `poll_effect` processes the groups and their outputs, once for a whole batch of requests.
        if !(is_for_group && self.groups.has_changed()) {
            self.process_outputs();
        }
        answer
    }

    /// Lets workers apply the commands of regions and other Raft groups, respond to their queries
    /// and encode their snapshots. Otherwise, the machine does that itself, and detects no failures
    /// meanwhile. Call this before the first input.
    pub fn use_workers(&mut self, workers: Arc<dyn Workers>) {
        self.groups.set_worker_context(WorkerContext {
            workers,
            settings: self.settings.clone(),
            keys: Arc::clone(&self.keys),
        });
    }

    /// The next effect. [`Machine::new`] and [`Machine::handle_input`] may add effects.
    pub fn poll_effect(&mut self) -> Option<Effect> {
        loop {
            let effect = self.effects.pop();
            if effect.is_some() || self.phase == Phase::Stopped || !self.groups.has_changed() {
                self.watch_record_files(effect.as_ref());
                return effect;
            }
            self.groups.process(&mut context!(self));
            self.log_group_leadership();
            self.process_outputs();
        }
    }

    /// The latest time for the next [`MachineInput::Timeout`]. [`Machine::handle_input`] may change
    /// it.
    pub fn poll_timeout(&self) -> Option<Time> {
        if self.phase == Phase::Stopped {
            None
        } else {
            self.timers.next_due()
        }
    }

    /// The status of this node, as it sees itself.
    pub fn status(&self) -> Status {
        let cluster_state = self.event_log.as_ref().map(EventLog::cluster_state);
        Status {
            name: self.profile.name.clone(),
            node: self.node(),
            phase: self.phase,
            position: cluster_state.map(ClusterState::position),
            voting_status: cluster_state
                .and_then(|state| state.raft_members().get(&self.node()).copied())
                .unwrap_or(VotingStatus::None),
            leader: self
                .control
                .as_deref()
                .filter(|control| !control.is_removed())
                .and_then(ControlPlane::leader),
            term: self.condition_monitor.leader_heartbeat().term,
            condition: self.condition_monitor.condition(),
            own_seq: self.configs.own_seq(),
            configs: self.configs.by_member().len(),
            dropped_frames: self.dropped_frames,
            problems: self.problems.own(),
        }
    }

    /// When the last new leader heartbeat arrived. `None` if no leader has sent one since the start
    /// of the process.
    pub fn last_leader_heartbeat(&self) -> Option<Time> {
        self.condition_monitor.last_leader_contact()
    }

    /// The current view. `None` before the node has one.
    pub fn view(&self) -> Option<&Arc<View>> {
        self.views.current()
    }

    /// The roles and their status, in order of installation.
    pub fn roles(&self) -> impl Iterator<Item = (&RoleSpec, &RoleStatus)> {
        self.roles.statuses()
    }

    /// Responds to requests of operators.
    pub fn queries(&self) -> Queries<'_> {
        Queries {
            control: self.control.as_deref(),
            event_log: self.event_log.as_ref(),
            identity: self.identity.as_ref(),
        }
    }

    /// The status of each Raft group other than the control plane's.
    pub fn groups(&self) -> impl Iterator<Item = GroupStatus> {
        // After a recovery, the node may still run a group that the cluster does not know.
        let is_known = |group| {
            self.event_log
                .as_ref()
                .is_some_and(|log| log.cluster_state().regions().contains_key(&group))
        };
        let exists = move |group: GroupId| {
            if group.is_created_region() {
                is_known(group)
            } else {
                !self.groups.is_missing(group)
            }
        };
        self.groups
            .overview()
            .statuses()
            .filter(move |status| exists(status.group))
    }

    /// The group that the [fixed id](GroupId::of_state_machine) of a state machine stands for now.
    /// Any other id stands for itself.
    pub fn current_group(&self, group: GroupId) -> GroupId {
        self.groups.current(group)
    }

    /// The term of such a group, which rises with each election. `None` unless this node is a voter
    /// or learner of the group.
    pub fn group_term(&self, group: GroupId) -> Option<u64> {
        self.groups.overview().term(self.groups.current(group))
    }

    /// This node's copy of the data of a Raft group. `None` unless this node is a voter or learner
    /// of the group. If a [worker](Machine::use_workers) has the data, this waits for the end of
    /// its task.
    pub fn group_data<D: ReplicatedData>(&self, group: GroupId) -> Option<&D> {
        self.groups.contents().data(self.groups.current(group))
    }

    /// The body of a section that this node has published.
    pub fn own_section(&self, kind: &SectionKind) -> Option<Bytes> {
        Some(
            self.configs
                .own_config()?
                .config
                .section(kind)?
                .body
                .clone(),
        )
    }

    /// The settings in effect. The [times of the cluster](ClusterState::timing) override some of
    /// those from the start.
    pub fn settings(&self) -> &Settings {
        &self.settings
    }

    fn node(&self) -> NodeId {
        node_id(self.phase, self.identity.as_ref())
    }

    /// The id in the identity, also while the node joins again. [`NodeId::NONE`] without one.
    fn stored_node(&self) -> NodeId {
        self.identity
            .as_ref()
            .map_or(NodeId::NONE, |identity| identity.node)
    }

    fn member_with_key(&self, key: &PublicKey) -> Option<NodeId> {
        let state = self.event_log.as_ref()?.cluster_state();
        state.member_by_key(key).map(|member| member.node)
    }

    fn handle_disconnected(&mut self, node: NodeId) {
        self.membership
            .handle_disconnected(node, &mut context!(self));
        self.sites.handle_disconnected(node);
        self.configs.handle_disconnected(node);
        self.groups.abandon_watches(node);
        if let Some(control) = &mut self.control {
            control.handle_unreachable(node);
            self.groups.handle_unreachable(node);
        }
    }

    fn handle_timer(&mut self, timer: Timer) {
        match timer {
            Timer::RaftTick { group } if group != GroupId::CONTROL => {
                self.groups.handle_tick_timer(group, &mut context!(self))
            }
            Timer::RaftRequests { group } if group != GroupId::CONTROL => {
                self.groups.handle_request_timer(group)
            }
            Timer::RaftTick { .. }
            | Timer::RaftRequests { .. }
            | Timer::LeaderHeartbeat
            | Timer::Housekeeping => {
                let node = self.node();
                if let Some(control) = &mut self.control {
                    if let Some(other_voters) = control.cluster_state().map(|cluster_state| {
                        self.groups.overview().needed_voters(cluster_state, node)
                    }) {
                        control.set_other_voters(other_voters, &context!(self));
                    }
                    control.handle_timer(timer, &mut context!(self));
                }
            }
            Timer::PendingRequests => {
                if let Some(control) = &mut self.control {
                    control.handle_timer(timer, &mut context!(self));
                }
                self.expire_requests();
                self.groups.expire_requests(&mut context!(self));
                let state = self.event_log.as_ref().map(EventLog::cluster_state);
                self.confirmations
                    .handle_timer(state, &mut self.effects, &mut context!(self));
            }
            Timer::CheckCondition { round } => {
                self.review_leadership();
                self.condition_updater().update();
                self.check_problems();
                self.continue_condition_checks(round);
            }
            Timer::Swim { .. }
            | Timer::DirectProbe { .. }
            | Timer::FailureReport { .. }
            | Timer::Overlap { .. }
            | Timer::PeerSample { .. }
            | Timer::Keepalive { .. } => {
                if let Some(log) = &self.event_log {
                    self.membership
                        .handle_timer(timer, log.cluster_state(), &mut context!(self));
                }
            }
            Timer::Pull { .. } | Timer::Announce { .. } => {
                let peers = gossip_peers(self.event_log.as_ref(), &self.membership, self.node());
                if self.phase == Phase::Member
                    && let Some(log) = &mut self.event_log
                {
                    log.handle_timer(timer, &peers, &mut context!(self));
                    if log.skips_events() {
                        self.admission.expect_snapshot();
                    }
                }
            }
            Timer::Admission { .. }
                if self
                    .admission
                    .may_continue_alone(&own_membership!(self), &context!(self)) =>
            {
                self.condition_monitor.is_from_disk = true;
                self.become_member();
            }
            Timer::Admission { attempt } => {
                self.postpone_recovery_if_cut_off();
                self.admission
                    .send_request(attempt, &own_membership!(self), &mut context!(self));
                self.check_problems();
            }
            Timer::Offer { .. } | Timer::Compare { .. }
                if self.settings.has_bug(InjectedBug::ConfigsNotRepaired) => {}
            Timer::Offer { round } | Timer::Compare { round } => {
                // Only a member exchanges configs.
                if self.phase != Phase::Member {
                    return;
                }
                let Some(log) = &self.event_log else { return };
                let cluster = cluster_context(log, &self.membership);
                let mut ctx = context!(self);
                match timer {
                    Timer::Offer { .. } => {
                        self.configs.handle_offer_timer(round, &cluster, &mut ctx)
                    }
                    _ => self.configs.handle_compare_timer(round, &cluster, &mut ctx),
                }
            }
            Timer::Roles => self.view_publisher().update_roles(),
            Timer::RunSteps => self.dispatch_runs(),
            Timer::RunReports => self.runs.relay.flush(&mut context!(self)),
            Timer::RunQuestion { number } => self.run_router().expire_request(number),
        }
    }

    /// Runs periodically, to log what the rate limit has held back.
    fn review_leadership(&mut self) {
        self.log_control_leadership();
        self.log_group_leadership();
        self.leadership_log.forget_removed(&self.groups);
    }

    fn log_control_leadership(&mut self) {
        let control = self.control.as_deref();
        self.leadership_log
            .observe_control(control, &self.profile.name, self.now.time);
    }

    fn log_group_leadership(&mut self) {
        if let Some(log) = &self.event_log {
            self.leadership_log.observe_groups(
                &self.groups,
                log.cluster_state(),
                &self.profile.name,
                self.now.time,
            );
        }
    }

    fn halt(&mut self, reason: HaltReason) {
        self.phase = Phase::Stopped;
        self.timers.clear();
        self.out = Outbox::default();

        self.effects.push(Effect::Halt(reason));
    }
}

/// The id in the frames of a node. While it requests to join it has none.
fn node_id(phase: Phase, identity: Option<&Identity>) -> NodeId {
    match phase {
        Phase::Joining => NodeId::NONE,
        Phase::Starting | Phase::Resuming | Phase::Member | Phase::Resyncing | Phase::Stopped => {
            identity.map_or(NodeId::NONE, |identity| identity.node)
        }
    }
}

/// The part of the machine that configs may read. Not a method, so that the caller can borrow other
/// fields.
fn cluster_context<'a>(log: &'a EventLog, membership: &'a Membership) -> ClusterContext<'a> {
    ClusterContext {
        state: log.cluster_state(),
        unreachable: membership.out_of_reach(),
    }
}

/// The last known position. If the cache was lost, only its epoch is known.
fn last_position(log: Option<&EventLog>, identity: Option<&Identity>) -> Option<Position> {
    let from_identity = |identity: &Identity| Position {
        epoch: identity.epoch,
        index: Default::default(),
        chain: Default::default(),
    };
    log.map(EventLog::position)
        .or_else(|| identity.map(from_identity))
}
