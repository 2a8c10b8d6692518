//! The control plane: a Raft group that manages the membership and writes the event log.
//!
//! [`ControlPlane`] is the part of it on one node, which is a voter or a learner. It does no I/O
//! and has no clock. For each input, the caller must:
//!
//! 1. Call the `handle_*` method, [`ControlPlane::propose_operation`] or [`ControlPlane::read_index`].
//! 2. Call [`ControlPlane::next_output`] until it returns `None`. Messages to other nodes are in
//!    the [`Context`].
//! 3. For each [`Output::Persist`], make the writes durable in their order. Then call
//!    [`ControlPlane::handle_persisted`] with its number, in ascending order. `ControlPlane` holds
//!    back all messages that depend on these writes until then.
//!
//! A node sends a command as a [`Proposal`] to any voter. The voter forwards it to the leader,
//! which appends it to the Raft log. After it is committed, every voter and learner applies it to
//! its replica of the replicated state (module `state`), with the same result. A command produces
//! at most one event, plus changes of neighborhoods.
//!
//! | type | does |
//! |---|---|
//! | [`ControlPlane`] | passes inputs to the Raft group, and its results to the caller |
//! | `Leader` | what only the leader does: proposals, voters, failed members |
//! | `ReplicatedState` | decides each command, in the same way on every voter |
//!
//! # Commands that wait for the demotion of a voter
//! A voter must leave the Raft group before its membership can end. This concerns commands that
//! remove a voter, and joins that replace the membership of a voter with the same key. The leader
//! holds back such a command and demotes the voter first. If the voter is the leader itself, it
//! transfers leadership before that.
//!
//! If another member can replace the voter, both change places in one joint configuration change,
//! so the number of voters never shrinks. The command waits for a replacement during the first half
//! of its timeout.
//!
//! The leader never demotes the last voter, or a voter without which there is no quorum. If the
//! demotion is impossible within `proposal_timeout`, the command is refused with
//! [`Refusal::StillVoter`](hivemind_types::wire::command::Refusal::StillVoter). A joining node
//! retries later.

mod feature_rollout;
mod health;
mod leader;
mod output;
mod planning;
mod prebuilt_state;
mod state;
#[cfg(test)]
mod tests;

use std::collections::{BTreeSet, VecDeque};

use hivemind_raft::{
    Configuration, GroupOutput, LogLoss, RaftGroup, RecoverError, SnapshotEncoder,
    StateMachine as _,
};
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{ClusterId, Epoch, GroupId, Index, NodeId, ProposalId, PublicKey};
use hivemind_types::settings::ControlSettings;
use hivemind_types::time::{Now, Time, Timestamp};
use hivemind_types::wire::access::{
    AdmissionPolicy, EnrolledKey, EnrollmentInfo, FirstAdmissions, Label, Token,
};
use hivemind_types::wire::command::{Proposal, VoterOverride};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::LogEvent;
use hivemind_types::wire::member_info::MemberInfo;
use hivemind_types::wire::recovery::SignedRecovery;
use hivemind_types::wire::region::{RegionInfo, RegionName};
use imbl::OrdMap;

use crate::context::timers::Timer;
use crate::context::{Context, DropReason, Report};
use crate::protocol::message::{FailureReport, MAX_REPORTED_MEMBERS};
use crate::protocol::node_message::ControlGroupMessage;
use crate::protocol::node_message::comparison::{ComparisonMessage, ComparisonStatus};

use crate::storage::{RecoveredRaftLog, Write};
pub use feature_rollout::FeatureRollout;
pub use health::follower_health::VoterProblem;
use leader::Leader;
pub use leader::gate::blockers as gate_blockers;
pub use output::Output;
pub use state::snapshot_format::NEWEST_VERSION as SNAPSHOT_VERSION;
pub use state::{ReplicatedState, replay};

/// Commits events to a replicated state without a Raft group.
#[cfg(test)]
pub(crate) struct Committer(ReplicatedState);

#[cfg(test)]
impl Committer {
    pub(crate) fn new(
        limits: hivemind_types::cluster_state::NeighborhoodLimits,
        first: MemberInfo,
    ) -> Self {
        Committer(ReplicatedState::bootstrap(
            ClusterId(7),
            Epoch {
                generation: 1,
                number: 1,
                tag: 9,
            },
            limits,
            Default::default(),
            first,
        ))
    }

    pub(crate) fn cluster_state(&self) -> &ClusterState {
        &self.0.cluster_state
    }

    pub(crate) fn commit(&mut self, event: hivemind_types::wire::event::Event) -> Vec<LogEvent> {
        self.0.commit(event)
    }
}

/// An admitted host is absent if it has not been a member for this time, in milliseconds. A new or
/// restarted one needs some time to join.
pub const ABSENT_AFTER_MS: u64 = 20_000;

/// The Raft group of the control plane.
type ControlGroup = RaftGroup<ReplicatedState>;

/// The control plane on one node.
pub struct ControlPlane {
    group: ControlGroup,
    outputs: VecDeque<Output>,
    leader: Leader,
}

impl ControlPlane {
    /// Bootstraps a cluster. `first` becomes its only member, with the id 1.1, and its only voter.
    /// It becomes the leader as soon as this state is durable. The node has installed
    /// `state_machines`, and has `admissions` if it starts with a bootstrap token.
    pub fn bootstrap(
        cluster: ClusterId,
        tag: u64,
        mut first: MemberInfo,
        state_machines: BTreeSet<RegionName>,
        admissions: Option<&FirstAdmissions>,
        seed: u64,
        ctx: &mut Context<'_>,
    ) -> ControlPlane {
        first.node = NodeId::new(1, 1);
        first.joined = Index(0);
        let node = first.node;
        let limits = ctx.settings.control.neighborhoods;
        let policy = ctx.settings.control.admission;
        let mut state = ReplicatedState::bootstrap(
            cluster,
            Epoch {
                generation: 1,
                number: 1,
                tag,
            },
            limits,
            policy,
            first,
        );
        state.cluster_state = state
            .cluster_state
            .with_recovery_key(ctx.settings.control.recovery_key);
        for name in state_machines {
            state.cluster_state.add_first_state_machine(name);
        }
        if let Some(admissions) = admissions {
            state.admission.admit_first(admissions, ctx.now.wall);
        }
        ControlPlane::start(
            RaftGroup::bootstrap((GroupId::CONTROL, None), node, state, seed, ctx),
            ctx,
        )
    }

    /// Restores the control plane from the Raft log on disk. It applies the committed entries after
    /// the last snapshot again and returns their events as [`Output::Committed`].
    /// [`ControlPlane::cluster_state`] and [`ControlPlane::tail`] already contain these events.
    ///
    /// # Errors
    /// [`RecoverError`] if the log is damaged or belongs to another node, or if a newer version
    /// wrote it.
    pub fn recover(
        node: NodeId,
        log: &RecoveredRaftLog,
        seed: u64,
        ctx: &mut Context<'_>,
    ) -> Result<ControlPlane, RecoverError> {
        Ok(ControlPlane::start(
            RaftGroup::recover((GroupId::CONTROL, None), node, log, seed, ctx)?,
            ctx,
        ))
    }

    /// Encodes the replicated state for a backup. `None` for a learner that waits for its first
    /// snapshot.
    pub fn encoder(&self) -> Option<Box<dyn SnapshotEncoder + Send>> {
        self.group
            .state()
            .map(|state| Box::new(state.clone().encoder()) as Box<_>)
    }

    /// The last event that this node keeps if it continues the cluster alone, and the time of the
    /// last command, by the log clock. `None` for a learner without the replicated state.
    pub fn last_recoverable_event(&self, ctx: &Context<'_>) -> Option<(Index, Timestamp)> {
        self.recoverable_state(ctx)
            .map(|state| (state.cluster_state.position().index, state.log_time))
    }

    /// The log with which this node continues the cluster alone. [`ControlPlane::recover`] starts
    /// from it. The members in `absent` were down before, so the cluster does not wait for them.
    pub fn log_as_sole_voter(
        &self,
        recovery: SignedRecovery,
        absent: &BTreeSet<NodeId>,
        ctx: &Context<'_>,
    ) -> Option<RecoveredRaftLog> {
        let now = self.group.log_time(ctx);
        // The survivor lost the leader together with the other voters.
        let outage = u64::try_from(self.group.time_without_leader(ctx.now.time).as_millis())
            .unwrap_or(u64::MAX);
        let seen = (Timestamp(now.0.saturating_sub(outage)), now);
        let state = self.recoverable_state(ctx)?.continue_alone(
            self.group.node(),
            absent,
            now,
            recovery,
            seen,
        );
        Some(self.group.log_from(state))
    }

    /// Entries that were not committed may end the membership of this node. Then it keeps only the
    /// committed ones.
    fn recoverable_state(&self, ctx: &Context<'_>) -> Option<ReplicatedState> {
        let is_member = |state: &ReplicatedState| state.cluster_state.is_member(self.group.node());
        self.group
            .log_tail()
            .final_state(ctx.keys)
            .filter(is_member)
            .or_else(|| self.group.state().cloned().filter(is_member))
    }

    /// See [`RaftGroup::loss`].
    pub fn loss(&self) -> Option<LogLoss> {
        self.group.loss()
    }

    /// See [`RaftGroup::rewrite_log`].
    pub fn rewrite_log(&mut self, ctx: &mut Context<'_>) {
        self.group.rewrite_log(ctx.now.time);
        self.process(ctx);
    }

    /// Whether this node hears a leader or a majority of the voters.
    pub fn hears_majority(&self, ctx: &Context<'_>) -> bool {
        !self.is_cut_off(ctx.now.time, &ctx.settings.control) || self.group.has_quorum(ctx)
    }

    /// Creates a learner that waits for a snapshot from the leader. Only for a node that was never
    /// a voter or learner under its current id. Any other node must recover its log, since it must
    /// not forget the entries and votes that it acknowledged.
    pub fn new_learner(node: NodeId, seed: u64, ctx: &mut Context<'_>) -> ControlPlane {
        ControlPlane::start(
            RaftGroup::new_learner((GroupId::CONTROL, None), node, seed, ctx),
            ctx,
        )
    }

    fn start(group: ControlGroup, ctx: &mut Context<'_>) -> ControlPlane {
        let mut control = ControlPlane {
            group,
            outputs: VecDeque::new(),
            leader: Leader::default(),
        };
        control.process(ctx);
        control
    }

    /// Processes the pending work of the group and its consequences. Called after every input.
    fn process(&mut self, ctx: &mut Context<'_>) {
        loop {
            self.group.process(ctx);
            let mut has_changed = false;
            while let Some(output) = self.group.poll_output() {
                self.handle_group_output(output, ctx);
                has_changed = true;
            }
            has_changed |= self.leader.process(&mut self.group, &mut self.outputs, ctx);
            if !has_changed {
                break;
            }
        }
        self.leader.arm_request_timer(ctx);
    }

    fn handle_group_output(&mut self, output: GroupOutput<ReplicatedState>, ctx: &mut Context<'_>) {
        match output {
            GroupOutput::Persist { number, writes } => {
                let writes = Write::of_group(GroupId::CONTROL, writes);
                self.outputs.push_back(Output::Persist { number, writes })
            }
            GroupOutput::Proposed { proposal, deadline } => {
                self.leader
                    .handle_proposal(proposal, deadline, &mut self.group, ctx)
            }
            GroupOutput::Applied { commands, events } => {
                self.leader
                    .on_applied(&commands, !events.is_empty(), &self.group, ctx.now.time);
                if self
                    .group
                    .state()
                    .is_some_and(|state| state.skips_events(&events))
                {
                    self.handle_group_output(GroupOutput::SnapshotInstalled, ctx);
                }
                if !events.is_empty() {
                    self.outputs.push_back(Output::Committed { events });
                }
            }
            GroupOutput::SnapshotInstalled => {
                if let Some(state) = self.group.state() {
                    let cluster_state = Box::new(state.cluster_state.clone());
                    self.outputs.push_back(Output::SnapshotInstalled {
                        cluster_state,
                        tail: state.tail.to_vec(),
                    });
                }
            }
            GroupOutput::Outcome { id, outcome } if ControlGroup::is_internal(id) => {
                self.leader.failure_reports.proposal_decided(id, &outcome);
            }
            GroupOutput::Outcome { id, outcome } => {
                self.outputs.push_back(Output::Outcome { id, outcome })
            }
            GroupOutput::ReadIndex { id, index } => {
                self.outputs.push_back(Output::ReadIndex { id, index })
            }
            GroupOutput::LeaderChanged { leader, term } => {
                self.outputs
                    .push_back(Output::LeaderChanged { leader, term });
                self.leader.forward_blocked(&mut self.group, ctx);
            }
            GroupOutput::LeadershipChanged { is_leader: true } => {
                self.leader.on_leadership_gained(ctx)
            }
            GroupOutput::LeadershipChanged { is_leader: false } => self.leader.on_leadership_lost(),
            GroupOutput::EntriesForgotten => self.outputs.push_back(Output::EntriesForgotten),
            GroupOutput::OtherHistory => self.outputs.push_back(Output::OtherHistory),
            GroupOutput::Removed => self.outputs.push_back(Output::RemovedFromGroup),
            GroupOutput::UnknownData(data) => self.outputs.push_back(Output::UnknownData(data)),
        }
    }

    /// Proposes a command of this node. The outcome follows once as [`Output::Outcome`]. To
    /// propose the same id again is harmless: it is applied at most once. If the leader changed
    /// since, the proposal is sent to the new leader.
    pub fn propose_operation(
        &mut self,
        proposal: Proposal<ControlOperation>,
        ctx: &mut Context<'_>,
    ) {
        self.group.propose(proposal, ctx);
        self.process(ctx);
    }

    /// Requests the event index for a linearizable read. The response follows once as
    /// [`Output::ReadIndex`]. A retried request with the same id has no effect.
    pub fn read_index(&mut self, id: ProposalId, ctx: &mut Context<'_>) {
        self.group.read_index(id, ctx);
        self.process(ctx);
    }

    /// Handles a message of the group. The caller has verified the sender's identity.
    pub fn handle_group_message(
        &mut self,
        from: NodeId,
        message: ControlGroupMessage,
        ctx: &mut Context<'_>,
    ) {
        if let Err(reason) = self.group.handle_message(from, message, ctx) {
            self.report_dropped(from, reason, ctx);
        }
        self.process(ctx);
    }

    /// See [`RaftGroup::handle_comparison`].
    pub fn handle_comparison(
        &mut self,
        from: NodeId,
        message: ComparisonMessage,
        ctx: &mut Context<'_>,
    ) {
        self.group.handle_comparison(from, message, ctx);
    }

    /// How the comparison of the voters' states stands, as far as this node knows.
    pub fn comparison_status(&self) -> Option<ComparisonStatus> {
        self.group.comparison_status()
    }

    /// Reports an invalid message. If the sender's key is unknown, the report contains a zero key.
    fn report_dropped(&self, from: NodeId, reason: &'static str, ctx: &mut Context<'_>) {
        let key = self
            .cluster_state()
            .and_then(|cluster_state| cluster_state.member(from))
            .map_or(PublicKey([0; 32]), |member| member.key);
        ctx.report_dropped(key, DropReason::Invalid(reason));
    }

    /// Handles a timer. Timers of other subsystems and timers that are not due have no effect.
    pub fn handle_timer(&mut self, timer: Timer, ctx: &mut Context<'_>) {
        match timer {
            Timer::RaftTick { .. } => self.group.handle_tick_timer(ctx),
            Timer::RaftRequests { .. } => self.group.handle_request_timer(ctx),
            Timer::LeaderHeartbeat => {
                let heartbeat = self.leader.handle_heartbeat_timer(&self.group, ctx);
                self.outputs.extend(heartbeat.map(Output::LeaderHeartbeat));
            }
            Timer::PendingRequests => self.leader.handle_request_timer(&mut self.group, ctx),
            Timer::Housekeeping => self.leader.handle_review_timer(&mut self.group, ctx),
            _ => return,
        }
        self.process(ctx);
    }

    /// Handles a failure report. Members send reports to all voters, but only the leader uses them.
    pub fn handle_failure_report(
        &mut self,
        from: NodeId,
        report: &FailureReport,
        ctx: &mut Context<'_>,
    ) {
        if report.failed.len() + report.suspected.len() > MAX_REPORTED_MEMBERS {
            return self.report_dropped(from, "a failure report with too many members", ctx);
        }
        if from == self.group.node() {
            self.leader
                .failure_reports
                .outages
                .record_own_report(report, ctx.now.time);
        }
        // Only the leader decides whether a member has failed.
        if !self.group.is_leader() {
            return;
        }
        let Some(state) = self.group.state() else {
            return;
        };
        for suspect in self.leader.failure_reports.add(
            from,
            report,
            state,
            &ctx.settings.control,
            ctx.now.time,
        ) {
            ctx.report(Report::FailureReported {
                suspect,
                reporter: from,
            });
        }
    }

    /// Handles any valid frame from a member. `is_ping_response`: it is the response to a ping.
    pub fn record_frame(&mut self, node: NodeId, is_ping_response: bool, ctx: &Context<'_>) {
        self.leader.failure_reports.record_frame(node, ctx.now.time);
        if is_ping_response {
            self.leader
                .failure_reports
                .record_ping_response(node, self.group.node());
        }
        let lacks_quorum = self.is_cut_off(ctx.now.time, &ctx.settings.control);
        let state = self.group.state().map(|state| &state.cluster_state);
        let outages = &mut self.leader.failure_reports.outages;
        outages.record_frame(lacks_quorum, state, ctx.now.time);
        if !self.group.is_in_group(node) {
            outages.record_host_frame(node, state, ctx);
        }
    }

    /// Handles the leader's request to probe a member.
    pub fn handle_probe_request(&mut self, from: NodeId, suspect: NodeId, ctx: &mut Context<'_>) {
        if !self.group.is_in_group(from) {
            return self.report_dropped(
                from,
                "a probe request from a node that is not a voter",
                ctx,
            );
        }
        self.outputs.push_back(Output::Probe { suspect });
    }

    /// Handles the leader's list of nodes that do not follow the log.
    pub fn handle_not_following(
        &mut self,
        from: NodeId,
        nodes: Vec<NodeId>,
        ctx: &mut Context<'_>,
    ) {
        if !self.group.is_in_group(from) {
            return self.report_dropped(
                from,
                "a list of lagging voters from a node that is not a voter",
                ctx,
            );
        }
        // This also limits the length of the list.
        let nodes: BTreeSet<NodeId> = nodes
            .into_iter()
            .filter(|node| self.group.is_in_group(*node))
            .collect();
        self.leader
            .follower_health
            .handle_report(nodes.into_iter().collect(), ctx.now.time);
    }

    /// The current problems of the voters, as far as this node knows.
    pub fn problems(&self, now: Time, settings: &ControlSettings) -> Vec<VoterProblem> {
        self.leader
            .follower_health
            .problems(&self.group, now, settings)
    }

    /// On the leader, the regions that lost the majority of their voters, with the voters that
    /// failed.
    pub fn lost_regions(&self) -> &[(RegionName, Vec<NodeId>)] {
        if self.is_leader() {
            &self.leader.lost_regions
        } else {
            &[]
        }
    }

    /// Handles a lost connection. Raft sends unacknowledged messages again.
    pub fn handle_unreachable(&mut self, node: NodeId) {
        self.group.handle_unreachable(node);
    }

    /// Handles the durability of all writes up to `number`.
    pub fn handle_persisted(&mut self, number: u64, ctx: &mut Context<'_>) {
        self.group.handle_persisted(number, ctx);
        self.process(ctx);
    }

    /// Informs the control plane about the node's view of the cluster. Call it after creating a
    /// `ControlPlane` and after each change of the view.
    ///
    /// A node that was disconnected learns from its view that it is no longer a voter. A learner
    /// without a snapshot learns from it which nodes are voters.
    pub fn handle_view(&mut self, cluster_state: &ClusterState) {
        if self
            .group
            .observe_members(cluster_state.position().index, cluster_state.raft_members())
        {
            self.outputs.push_back(Output::RemovedFromGroup);
        }
    }

    /// Informs the control plane about the voters of the other Raft groups that have its voters.
    /// The memberships of these nodes do not end before their groups have replaced them, unless an
    /// operator evicts them. The same applies to the voters of regions.
    pub fn set_other_voters(&mut self, mut voters: BTreeSet<NodeId>, ctx: &Context<'_>) {
        let regions = self
            .group
            .state()
            .map(|state| state.cluster_state.regions().clone())
            .unwrap_or_default();
        voters.extend(regions.values().flat_map(RegionInfo::members));
        let is_wanted = |node| {
            self.group.is_in_group(node)
                || regions.values().any(|region| region.voters.contains(&node))
        };
        self.leader
            .other_voters
            .update(&voters, is_wanted, ctx.now.time);
    }

    /// Returns the next output. Call it repeatedly after each method that takes `&mut self`.
    #[inline]
    pub fn next_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// The cluster state after all applied events. `None` for a learner that waits for its first
    /// snapshot.
    #[inline]
    pub fn cluster_state(&self) -> Option<&ClusterState> {
        self.group.state().map(|state| &state.cluster_state)
    }

    /// The replicated state. `None` like [`ControlPlane::cluster_state`].
    pub fn state(&self) -> Option<&ReplicatedState> {
        self.group.state()
    }

    /// The latest events, up to the position of [`ControlPlane::cluster_state`].
    pub fn tail(&self) -> Vec<LogEvent> {
        self.group
            .state()
            .map(|state| state.tail.to_vec())
            .unwrap_or_default()
    }

    /// The node id that a join request received. Old requests are forgotten. The membership may
    /// have ended since.
    pub fn granted_node(&self, key: PublicKey, nonce: u64) -> Option<NodeId> {
        self.group
            .state()
            .and_then(|state| state.join_grants.get(key, nonce))
    }

    /// The labels of the join tokens that were created after a time of the log clock.
    pub fn tokens_after(&self, time: Timestamp) -> impl Iterator<Item = &Label> {
        self.tokens()
            .into_iter()
            .flat_map(OrdMap::values)
            .filter(move |token| token.created > time)
            .map(|token| &token.label)
    }

    /// The join tokens by their public key. `None` if this node has no state yet.
    pub fn tokens(&self) -> Option<&OrdMap<PublicKey, Token>> {
        self.group.state().map(|state| &state.admission.tokens)
    }

    /// The operators' decisions about voters, by node id. `None` if this node has no state yet.
    pub fn voter_overrides(&self) -> Option<Vec<(NodeId, VoterOverride)>> {
        let state = self.group.state()?;
        let nodes = state.cluster_state.members().keys();
        Some(
            nodes
                .filter_map(|node| {
                    Some((
                        *node,
                        state.voters.override_of(*node, &state.cluster_state)?,
                    ))
                })
                .collect(),
        )
    }

    /// The enrolled keys. `None` if this node has no state yet.
    pub fn enrolled_keys(&self) -> Option<impl Iterator<Item = EnrolledKey>> {
        let entries = self.group.state()?.admission.enrolled_keys.entries().iter();
        Some(entries.map(|(key, info)| EnrolledKey {
            key: *key,
            info: info.clone(),
        }))
    }

    /// The names of the enrolled hosts that have not been members for some time. Without
    /// enrollment, the cluster does not know which hosts belong to it. Ephemeral hosts are left
    /// out, because they need no operator.
    pub fn absent_hosts<'a>(
        &'a self,
        members: &'a ClusterState,
        now: Now,
    ) -> impl Iterator<Item = &'a EnrollmentInfo> {
        let time = self.group.log_time_at(now).0;
        let state = self
            .group
            .state()
            .filter(|state| state.admission.policy() == AdmissionPolicy::Enrolled);
        let entries = state
            .into_iter()
            .flat_map(|state| state.admission.enrolled_keys.entries());
        let dormant: BTreeSet<PublicKey> = members
            .failed()
            .filter(|node| members.is_dormant(*node))
            .filter_map(|node| Some(members.member(node)?.key))
            .collect();
        let mut present = members
            .member_keys()
            .filter(move |key| !dormant.contains(*key))
            .peekable();
        let is_absent = move |(key, info): &(&PublicKey, &EnrollmentInfo)| {
            while present.next_if(|member| member < key).is_some() {}
            present.peek() != Some(key) && time.saturating_sub(info.last_seen.0) >= ABSENT_AFTER_MS
        };
        entries
            .filter(is_absent)
            .filter(move |(key, _)| !self.is_ephemeral_host(key))
            .map(|(_, info)| info)
    }

    /// Whether this key belongs to an ephemeral host, whose enrollment ends if it stays away.
    pub fn is_ephemeral_host(&self, key: &PublicKey) -> bool {
        self.group
            .state()
            .is_some_and(|state| state.admission.ephemeral.has_host(key))
    }

    /// The name and permissions of an enrolled key.
    pub fn enrollment(&self, key: &PublicKey) -> Option<&EnrollmentInfo> {
        self.group
            .state()
            .and_then(|state| state.admission.enrolled_keys.get(key))
    }

    /// Whether this node is a voter or learner and has the replicated state. Any other node sends
    /// its proposals and reads to a voter.
    pub fn is_voter_or_learner(&self) -> bool {
        self.group.is_voter_or_learner()
    }

    /// Whether this node was removed from the Raft group. It learns nothing about the group any
    /// more.
    pub fn is_removed(&self) -> bool {
        self.group.is_removed()
    }

    /// The voters and learners after all applied entries. `None` for a learner that waits for its
    /// first snapshot.
    pub fn configuration(&self) -> Option<Configuration> {
        self.group.state().map(ReplicatedState::configuration)
    }

    /// On the leader: whether a follower has almost all entries.
    pub fn has_caught_up(&self, node: NodeId) -> bool {
        self.group.has_caught_up(node)
    }

    /// Whether this node considers itself the leader.
    #[inline]
    pub fn is_leader(&self) -> bool {
        self.group.is_leader()
    }

    /// Whether this node is the leader, and has applied everything that is committed.
    pub fn is_current_leader(&self) -> bool {
        self.group.is_leader() && self.group.is_established() && self.group.has_applied_all()
    }

    /// The current leader, if this node knows it.
    #[inline]
    pub fn leader(&self) -> Option<NodeId> {
        self.group.leader()
    }

    /// The time of the log clock.
    pub fn log_time(&self, now: Now) -> Timestamp {
        self.group.log_time_at(now)
    }

    /// The current Raft term.
    pub fn term(&self) -> u64 {
        self.group.term()
    }

    /// Whether this node had no contact with a leader for `voter_degraded_after`. Other voters may
    /// still have one.
    pub fn is_cut_off(&self, now: Time, settings: &ControlSettings) -> bool {
        !self.is_leader() && self.group.time_without_leader(now) >= settings.voter_degraded_after
    }
}
