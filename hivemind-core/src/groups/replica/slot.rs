//! Implements [`Replica`] for one type of data.
//!
//! The slot exists on every node that knows the group, and holds a [`RaftGroup`] only while the
//! node runs a replica. It passes each input to that group or to one of the policies around it,
//! such as [`Admission`], [`Repairs`] and [`Versions`]. These own their state, and borrow the group
//! per call.

use std::any::Any;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use bytes::Bytes;
use hivemind_membership::context::Context;
use hivemind_membership::protocol::message::GroupRequest;
use hivemind_membership::storage::{RecoveredRaftLog, Write};
use hivemind_raft::{
    DifferingState, GroupOutput, GroupPanic, LogEnd, RaftGroup, RecoverError, SnapshotEncoder,
    StateMachine, bootstrap_log, end_of_backup,
};
use hivemind_records::name_limiting_voters;
use hivemind_records::query_queue::{ANSWER_BUDGET, Answering, Asker, AskerAnswer, QueryQueue};
use hivemind_records::repair::Damage;
use hivemind_records::store::{Files, ReadError};
use hivemind_types::Symptom;
use hivemind_types::error::SnapshotError;
use imbl::OrdMap;

use super::admission::{Admission, StatusRequest};
use super::append_own;
use super::clock_guard::ClockGuard;
use super::disk_space::DiskSpace;
use super::interests::Interests;
use super::orderly_stop::OrderlyStop;
use super::program::ProgramRunner;
use super::repairs::{self, Repairs};
use super::versions::Versions;
use super::{Replica, ReplicaInput, ReplicaOutput, ReplicaStatus};
use super::{leader_moves, voter_changes};
use crate::groups::health::STATE_MACHINE_PROBE;
use crate::groups::state::frozen_copy::{Frozen, FrozenCopy};
use crate::groups::state::record_storage::RegionGroup as _;
use crate::groups::state::replicated_state::ReplicatedState;
use crate::groups::{AccessRules, CopyProgress, ReplicatedData};
use crate::ids::{GroupId, NodeId, ProposalId};
use crate::injected_bug::InjectedBug;
use crate::keys::Keys;
use crate::node_message::PeerMessage;
use crate::node_message::comparison::ComparisonMessage;
use crate::time::{Now, Timestamp};
use crate::wire::event::VotingStatus;

/// How often the leader compares its data with the members of the cluster, in milliseconds.
const MEMBERSHIP_ROUND_MS: u64 = 250;

/// If the leader's wall clock jumps ahead by more than this, a term begins anew for the data. In
/// milliseconds.
const MAX_CLOCK_JUMP_MS: u64 = 100;

pub(crate) struct ReplicaSlot<D: ReplicatedData> {
    id: GroupId,
    /// The data with which a new cluster starts.
    initial: D,
    group: Option<RaftGroup<ReplicatedState<D>>>,
    queries: QueryQueue<D>,
    interests: Interests,
    /// It takes all queries if the data runs an application.
    program: ProgramRunner,
    /// Queries that wait until the machine has taken the responses of earlier ones, and the size of
    /// these responses in bytes.
    unasked: VecDeque<(Asker, GroupRequest)>,
    answer_bytes: usize,
    /// They wait until the batches before them are checked.
    status_requests: Vec<StatusRequest>,
    admission: Admission,
    files: Option<Arc<dyn Files>>,
    disk_space: DiskSpace,
    repairs: Repairs,
    /// See [`Replica::set_differing_end`].
    differing_end: Option<LogEnd>,
    /// As of the last tick, like the next field.
    damage: Option<Damage>,
    copy_problem: Option<String>,
    /// The last command that this node proposed because a time had come.
    due_command: Option<ProposalId>,
    /// When the data was last compared with the members, in units of [`MEMBERSHIP_ROUND_MS`].
    membership_round: u64,
    /// The last [`ReplicatedData::begin_term_command`] of this node, its term, and when it was
    /// proposed.
    begin_term: Option<(ProposalId, u64, Now)>,
    clock_guard: ClockGuard,
    versions: Versions,
    orderly_stop: OrderlyStop,
    /// A proposal whose check needs the data.
    unchecked: Option<GroupOutput<ReplicatedState<D>>>,
    changes: DataChanges<D::Topic>,
    problems: Arc<[Symptom]>,
    outputs: VecDeque<ReplicaOutput>,
}

impl<D: ReplicatedData> ReplicaSlot<D> {
    pub(crate) fn new(id: GroupId, initial: D) -> Self {
        ReplicaSlot {
            id,
            initial,
            group: None,
            queries: QueryQueue::default(),
            interests: Interests::default(),
            program: ProgramRunner::default(),
            unasked: VecDeque::new(),
            answer_bytes: 0,
            status_requests: Vec::new(),
            admission: Admission::default(),
            files: None,
            disk_space: DiskSpace::new(),
            repairs: Repairs::default(),
            differing_end: None,
            damage: None,
            copy_problem: None,
            due_command: None,
            membership_round: 0,
            begin_term: None,
            clock_guard: ClockGuard::default(),
            versions: Versions::default(),
            orderly_stop: OrderlyStop::default(),
            unchecked: None,
            changes: DataChanges::None,
            problems: Arc::default(),
            outputs: VecDeque::new(),
        }
    }

    fn state(&self) -> Option<&ReplicatedState<D>> {
        self.group.as_ref().and_then(RaftGroup::state)
    }

    /// Responds to a query, or keeps it.
    fn ask(&mut self, requester: Asker, query: GroupRequest, ctx: &Context<'_>) {
        // New queries have a share of their own, so a small one does not wait for all earlier ones.
        if self.answer_bytes >= 2 * ANSWER_BUDGET {
            return self.unasked.push_back((requester, query));
        }
        let Some((group, state)) = self
            .group
            .as_ref()
            .and_then(|group| Some((group, group.state()?)))
        else {
            return self.give_up(Some(requester));
        };
        // A probe must not wait behind the slow queries of an application. But it waits for a
        // restore, because that may fail.
        if D::RUNS_PROGRAM
            && query.body == STATE_MACHINE_PROBE
            && state.data.preparation().is_none()
        {
            return self.add_answers([(requester, Some(Bytes::new()))]);
        }
        if D::RUNS_PROGRAM {
            return self
                .program
                .ask(requester, query, &mut self.outputs, ctx.now.time);
        }
        let from = Answering {
            data: &state.data,
            rules: &self.admission.rules,
            node: ctx.node,
            now: ctx.now.time,
        };
        // A stalled replica may have gone back behind the position that was confirmed for the
        // query.
        let answer = match group.stays_behind() {
            true => Ok(Some((requester, None))),
            false => {
                self.queries
                    .ask_encoded((requester, query.credential.clone()), &query.body, &from)
            }
        };
        let is_damaged = || {
            group.stays_behind()
                || group.has_diverged()
                || state.region().is_some_and(|region| region.is_damaged())
        };
        match (answer, requester) {
            (Ok(Some((_, None))), Asker::Driver(request)) if is_damaged() => self
                .outputs
                .push_back(ReplicaOutput::Unanswered { request, query }),
            (Ok(None), _) => {}
            (Ok(answer), _) => {
                self.interests.on_read();
                self.add_answers(answer);
            }
            (Err(rule), Asker::Node(id)) => {
                self.outputs
                    .push_back(ReplicaOutput::Invalid(id.node, rule));
                self.give_up(Some(requester));
            }
            (Err(_), Asker::Driver(_)) => self.give_up(Some(requester)),
        }
    }

    fn handle_peer_message(&mut self, from: NodeId, message: PeerMessage, ctx: &mut Context<'_>) {
        let Some(group) = &mut self.group else { return };
        // Only a voter or learner may read all records. A replica that is behind may not have
        // applied the admission of its leader.
        if group.state().is_some()
            && !group.is_in_group(from)
            && group.leader() != Some(from)
            && !group.is_added_by_log(from)
        {
            return;
        }
        match message {
            PeerMessage::Room(bytes) => self.disk_space.on_report(from, bytes, ctx.now.time),
            PeerMessage::Question { number, question } => {
                if let Some(answer) = repairs::answer(group, number, &question) {
                    answer.send(self.id, from, ctx);
                }
            }
            PeerMessage::Answer {
                number,
                position,
                answer,
            } => {
                self.repairs
                    .take(group, (from, number), position, answer, ctx.now.time);
                self.repairs.advance(self.id, group, ctx);
            }
            PeerMessage::SnapshotQuestion {
                snapshot,
                number,
                question,
            } => group.handle_snapshot_request(from, snapshot, number, question, ctx),
            PeerMessage::SnapshotAnswer { number, answer } => {
                group.handle_snapshot_answer(number, answer, ctx)
            }
            PeerMessage::SnapshotWanted { after } => {
                group.transfer_handler().provide_snapshot(from, after, ctx)
            }
            PeerMessage::EntryWanted { after } => group.provide_entry(after),
            // The machine handles these, because the worker of a replica may be busy.
            PeerMessage::ReportWanted { .. }
            | PeerMessage::Report { .. }
            | PeerMessage::Leading { .. }
            | PeerMessage::LeaderWanted { .. } => {}
        }
    }

    /// Lets Raft and the application do their pending work. Updates `is_applied`, which is false
    /// while some of that work needs another turn.
    fn advance_group(&mut self, may_use_data: bool, is_applied: &mut bool, ctx: &mut Context<'_>) {
        let Some(group) = &mut self.group else { return };
        match self.orderly_stop {
            OrderlyStop::Running => self.versions.poll(self.id, group, ctx),
            _ => self.orderly_stop.advance(group, ctx),
        }
        if D::RUNS_PROGRAM {
            self.program
                .begin_turn(group, may_use_data, &mut self.outputs, ctx);
        }
        match may_use_data {
            true => group.process(ctx),
            false => *is_applied = group.process_log(ctx),
        }
        self.orderly_stop.notice_flush(group, ctx);
        self.outputs
            .extend(group.snapshots_mut().take_job().map(ReplicaOutput::Job));
        if D::RUNS_PROGRAM {
            *is_applied &= self.program.end_turn(
                group,
                may_use_data,
                &self.admission.rules,
                &mut self.outputs,
                ctx,
            );
        }
        if let Some(DifferingState { end, state, tail }) = group.take_differing_state() {
            self.differing_end = Some(end);
            self.outputs.push_back(ReplicaOutput::Differs(
                end,
                Box::new(Frozen { state, tail }),
            ));
        }
    }

    /// See [`ReplicaInput::Tick`].
    fn handle_tick(
        &mut self,
        raft_members: OrdMap<NodeId, VotingStatus>,
        spare: &BTreeSet<NodeId>,
        name: &str,
        ctx: &mut Context<'_>,
    ) {
        let Some(group) = &mut self.group else { return };
        repairs::choose_checksums(group, ctx);
        if group.loss().is_some() && raft_members.keys().eq([&group.node()]) {
            group.continue_after_loss(|state| state.begin_generation(1), ctx);
        }
        group.handle_tick_timer(ctx);
        // A leader whose copy an operator has rejected just now must log that before it
        // hands over.
        self.versions.log_choice(group, ctx);
        voter_changes::follow(group, &raft_members, spare, ctx);
        self.interests.expire(ctx.now.time);
        self.exchange_free_space(ctx);
        let led = self
            .group
            .as_ref()
            .filter(|group| group.is_leader())
            .and_then(RaftGroup::state);
        self.problems = led
            .map(|state| {
                state
                    .data
                    .symptoms(name, ctx.settings.regions.max_bytes)
                    .into()
            })
            .unwrap_or_default();
        self.repairs.chosen = raft_members;
        self.poll_repair(name, ctx);
        self.begin_term(ctx);
        self.propose_due_command(ctx);
        self.answer_queries(ctx);
    }

    /// Exchanges the free space on the disks with the other voters, and tells the data how much it
    /// may grow.
    fn exchange_free_space(&mut self, ctx: &mut Context<'_>) {
        let Some(group) = &mut self.group else { return };
        let rules = &self.admission.rules;
        self.disk_space
            .measure(group, self.files.as_deref(), self.admission.is_disk_full);
        self.disk_space.report(self.id, group, ctx);
        let free_space_of_others = self.disk_space.free_space_of_others(group, ctx);
        group.set_room_of_others(free_space_of_others);
        if group.is_leader()
            && let Some(region) = group.region_mut()
        {
            name_limiting_voters(
                region,
                &self
                    .disk_space
                    .limiting_nodes(ctx.node, free_space_of_others),
                rules,
            );
        }
    }

    /// Continues the repair, and notes what it or a transfer waits for. `name` is the region's
    /// name.
    fn poll_repair(&mut self, name: &str, ctx: &mut Context<'_>) {
        let Some(group) = &mut self.group else { return };
        self.repairs.advance(self.id, group, ctx);
        let obsolete = group.take_obsolete_files();
        self.outputs
            .extend((!obsolete.is_empty()).then_some(ReplicaOutput::ObsoleteFiles(obsolete)));
        self.damage = group.state().and_then(|state| state.region()?.damage(name));
        let silence = if self.repairs.waits_for_voters() {
            ". Some voters do not answer: start them, or remove them with `hivemind member delete NAME`"
        } else {
            ""
        };
        let of_repair = || {
            Some(format!(
                "{}{silence}",
                self.damage.as_ref()?.problem.as_ref()?
            ))
        };
        let of_transfer = |error| {
            format!(
                "this host cannot get its replica of the region {name}, because {error}; it \
                 continues when the disk works and has free space"
            )
        };
        let of_difference = group.backlog().agreeing_voters().map(|_| {
            if D::RUNS_PROGRAM {
                return format!("an operator has chosen another replica of the state machine {name}; this host fetches it as soon as its voter leads");
            }
            format!("the replica of the region {name} on this host differs from those of the \
                 other voters; the host fetches what differs automatically, as soon as one of \
                 them leads. Check its disk and its memory")
        });
        self.copy_problem = group
            .transfer()
            .failure()
            .map(of_transfer)
            .or(of_difference)
            .or_else(of_repair);
        if D::RUNS_PROGRAM {
            self.program.tick(group, &mut self.outputs, ctx);
            self.copy_problem = self
                .copy_problem
                .take()
                .or_else(|| self.program.problem(group, name, ctx.now.time));
        } else if self.copy_problem.is_none() {
            self.copy_problem = group.snapshots().hanging_snapshot(name, ctx.now.time);
        }
        // Their senders ask another voter.
        if group.has_diverged() && group.is_stalled() {
            self.outputs.extend(
                self.queries
                    .stop()
                    .map(|(requester, answer)| ReplicaOutput::Answer { requester, answer }),
            );
        }
    }

    fn progress(&self) -> Option<CopyProgress> {
        let (fetched_bytes, expected_bytes) = self.group.as_ref()?.transfer().progress().unzip();
        (expected_bytes.is_some() || self.damage.is_some()).then(|| CopyProgress {
            fetched_bytes: fetched_bytes.unwrap_or(self.repairs.fetched_bytes()),
            expected_bytes,
            damaged_files: self.damage.as_ref().map_or(0, |damage| damage.files),
            missing_records: self
                .damage
                .as_ref()
                .map_or(0, |damage| damage.missing_records),
        })
    }

    /// Responds to the queries for which the last changes are enough. Without changes, it responds
    /// to those whose time is over.
    fn answer_queries(&mut self, ctx: &Context<'_>) {
        let Some(state) = self.group.as_ref().and_then(RaftGroup::state) else {
            return;
        };
        let from = Answering {
            data: &state.data,
            rules: &self.admission.rules,
            node: ctx.node,
            now: ctx.now.time,
        };
        let answers = match std::mem::replace(&mut self.changes, DataChanges::None) {
            DataChanges::None => self.queries.answer_expired(&from),
            DataChanges::Topics(topics) => self.queries.answer_changed(topics, &from),
            DataChanges::All => self.queries.answer_all(&from),
        };
        self.add_answers(answers);
    }

    fn add_answers(&mut self, answers: impl IntoIterator<Item = AskerAnswer>) {
        for (requester, answer) in answers {
            self.answer_bytes += answer.as_ref().map_or(0, Bytes::len);
            self.outputs
                .push_back(ReplicaOutput::Answer { requester, answer });
        }
    }

    /// Responds to what has waited for the data: status requests, and a limited amount of queries.
    fn answer_waiting(&mut self, ctx: &mut Context<'_>) {
        let Some(group) = &mut self.group else { return };
        for status_request in self.status_requests.drain(..) {
            if let Some(status) = status_request.answer(self.id, group, ctx) {
                self.outputs.push_back(ReplicaOutput::Status {
                    number: status_request.content.number,
                    status,
                    lane: status_request.content.lane,
                });
            }
        }
        while self.answer_bytes < ANSWER_BUDGET
            && let Some((requester, query)) = self.unasked.pop_front()
        {
            self.ask(requester, query, ctx);
        }
        if !matches!(self.changes, DataChanges::None) || self.queries.has_due() {
            self.answer_queries(ctx);
        }
        self.interests
            .on_waiting(self.queries.take_awaited(), ctx.now.time);
        if let Some(group) = &self.group {
            self.interests.announce(self.id, group, ctx);
        }
    }

    /// As the leader, proposes the first command of its term. Proposes it again before the time of
    /// the log jumps.
    fn begin_term(&mut self, ctx: &mut Context<'_>) {
        let Some(group) = self.group.as_mut().filter(|group| group.is_leader()) else {
            return;
        };
        self.clock_guard
            .note_jump(group, &self.admission.rules, ctx);
        // No TTL can be renewed during a stall, so that time must not count either.
        if group.is_stalled() {
            self.begin_term = None;
            return;
        }
        if let Some((id, _, proposed)) =
            self.begin_term.filter(|(_, term, _)| *term == group.term())
        {
            let jump = group.log_clock_jump(group.is_pending(id).then_some(proposed), ctx);
            if jump <= MAX_CLOCK_JUMP_MS
                || ctx.settings.has_bug(InjectedBug::ClockJumpEndsLifetimes)
            {
                return;
            }
        }
        let Some(command) = D::begin_term_command() else {
            return;
        };
        let id = append_own(group, command, ctx);
        // Raft refuses all proposals during a transfer of leadership.
        self.begin_term = group.is_pending(id).then(|| (id, group.term(), ctx.now));
    }

    /// As the leader, proposes what the data needs because a time has come, or for its maintenance.
    fn propose_due_command(&mut self, ctx: &mut Context<'_>) {
        let Some(group) = self.group.as_mut().filter(|group| group.is_established()) else {
            return;
        };
        let loss = self.repairs.loss_command(group, ctx.now.time);
        if group.is_stalled() {
            if let Some(command) = loss
                && group.backlog().stalled_since().is_some()
            {
                group.append_early(command.into(), ctx);
            }
            return;
        }
        // The maintenance would delete history for which the next leader has free space.
        if self.disk_space.awaits_successor(group, ctx) {
            return;
        }
        if self.due_command.is_some_and(|id| group.is_pending(id)) {
            return;
        }
        let time = group.log_time(ctx);
        let maintenance = |data: &D| {
            data.upkeep_command(ctx.settings.regions.max_bytes, &|name| {
                self.admission.rules.has_feature(name)
            })
        };
        let mut of_members = |data: &D| {
            let is_due =
                std::mem::replace(&mut self.membership_round, time.0 / MEMBERSHIP_ROUND_MS)
                    != self.membership_round;
            is_due
                .then(|| data.membership_command(&self.admission.rules))
                .flatten()
        };
        let due = |data: &D| {
            loss.or_else(|| maintenance(data))
                .or_else(|| of_members(data))
                .or_else(|| data.due_command(time))
        };
        let Some(command) = group.state().map(|state| &state.data).and_then(due) else {
            return;
        };
        let id = append_own(group, command, ctx);
        self.due_command = Some(id);
    }
}

/// What has changed since the last responses to queries.
enum DataChanges<T> {
    None,
    Topics(Vec<T>),
    /// A snapshot has replaced the data.
    All,
}

impl<T> DataChanges<T> {
    fn extend(&mut self, topics: Vec<T>) {
        match self {
            DataChanges::None if topics.is_empty() => {}
            DataChanges::None => *self = DataChanges::Topics(topics),
            DataChanges::Topics(known) => known.extend(topics),
            DataChanges::All => {}
        }
    }
}

impl<D: ReplicatedData> Replica for ReplicaSlot<D> {
    fn bootstrap(
        &mut self,
        node: NodeId,
        voters: &BTreeSet<NodeId>,
        seed: u64,
        ctx: &mut Context<'_>,
    ) {
        let state = ReplicatedState::bootstrap(self.initial.clone(), voters);
        self.group = Some(RaftGroup::bootstrap(
            (self.id, self.files.clone()),
            node,
            state,
            seed,
            ctx,
        ));
    }

    fn recover(
        &mut self,
        node: NodeId,
        log: &RecoveredRaftLog,
        seed: u64,
        ctx: &mut Context<'_>,
    ) -> Result<(), RecoverError> {
        self.group = Some(RaftGroup::recover(
            (self.id, self.files.clone()),
            node,
            log,
            seed,
            ctx,
        )?);
        if let (Some(group), Some(end), Some(snapshot)) =
            (&mut self.group, self.differing_end, &log.snapshot)
        {
            group.comparison_handler().resume_distrust(end, snapshot);
        }
        Ok(())
    }

    fn start_learner(&mut self, node: NodeId, seed: u64, ctx: &mut Context<'_>) {
        self.differing_end = None;
        self.group = Some(RaftGroup::new_learner(
            (self.id, self.files.clone()),
            node,
            seed,
            ctx,
        ));
    }

    fn stop(&mut self) {
        self.group = None;
        self.unchecked = None;
        self.changes = DataChanges::None;
        self.problems = Arc::default();
        self.repairs = Repairs::default();
        self.interests = Interests::default();
        self.versions = Versions::default();
        self.orderly_stop = OrderlyStop::default();
        self.damage = None;
        self.copy_problem = None;
        self.outputs.retain(|output| {
            matches!(
                output,
                ReplicaOutput::Answer { .. }
                    | ReplicaOutput::Unanswered { .. }
                    | ReplicaOutput::Differs(..)
            )
        });
        self.status_requests.clear();
        std::mem::take(&mut self.program).stop(&mut self.outputs);
        self.outputs.extend(
            self.unasked
                .drain(..)
                .map(|(requester, _)| ReplicaOutput::no_answer(requester)),
        );
        self.outputs.extend(
            self.queries
                .stop()
                .map(|(requester, answer)| ReplicaOutput::Answer { requester, answer }),
        );
    }

    fn log_as_sole_voter(
        &self,
        generation: u16,
        steps: u16,
        ctx: &Context<'_>,
    ) -> Result<RecoveredRaftLog, ReadError> {
        let Some((group, state)) = self
            .group
            .as_ref()
            .and_then(|group| Some((group, group.state()?)))
        else {
            // Each earlier generation may have used its numbers.
            let empty =
                ReplicatedState::bootstrap(self.initial.clone(), &BTreeSet::from([ctx.node]));
            return Ok(bootstrap_log(empty.begin_generation(generation)));
        };
        let state = state.clone().continue_alone(|state| {
            group.log_tail().apply_to(
                state.begin_generation(steps),
                ReplicatedState::in_new_generation,
                ctx.keys,
            )
        })?;
        Ok(group.log_from(state.with_sole_voter(group.node())))
    }

    fn log_end(&self, keys: &dyn Keys) -> Option<LogEnd> {
        self.group.as_ref()?.log_tail().end(keys)
    }

    fn coming_panic(&self, keys: &dyn Keys) -> Option<GroupPanic> {
        self.group.as_ref()?.log_tail().coming_panic(keys)
    }

    fn changes_after(&self, time: Timestamp, max: usize, keys: &dyn Keys) -> Vec<String> {
        // An application does not describe its changes, and its final state would cost a clone.
        if D::RUNS_PROGRAM {
            return Vec::new();
        }
        self.group
            .as_ref()
            .and_then(|group| group.log_tail().final_state(keys))
            .map(|state| state.data.changes_after(time, max))
            .unwrap_or_default()
    }

    fn encoder(&self) -> Option<Box<dyn SnapshotEncoder + Send>> {
        let group = self.group.as_ref()?;
        // A query that hangs would keep the backup from ending. Another voter can send the state.
        if group.has_diverged() || (D::RUNS_PROGRAM && group.is_stalled()) {
            return None;
        }
        self.state()
            .map(|state| Box::new(state.clone().encoder()) as Box<_>)
    }

    fn restored_log(
        &self,
        voter: NodeId,
        snapshot: Option<&[u8]>,
        steps: u16,
    ) -> Result<RecoveredRaftLog, SnapshotError> {
        let state = match snapshot {
            Some(bytes) => <ReplicatedState<D> as StateMachine>::decode(bytes)?
                .continue_from_backup()
                .begin_generation(steps)
                .with_sole_voter(voter),
            None => ReplicatedState::bootstrap(self.initial.clone(), &BTreeSet::from([voter])),
        };
        Ok(bootstrap_log(state))
    }

    fn freeze(&self) -> Option<Box<dyn FrozenCopy>> {
        let group = self.group.as_ref()?;
        Some(Box::new(Frozen {
            state: group.state()?.clone(),
            tail: group.log_tail().proposals(),
        }))
    }

    fn decode_copy(&self, bytes: &[u8]) -> Result<Box<dyn FrozenCopy>, SnapshotError> {
        let mut copy = Frozen::<D>::decode(bytes)?;
        if let Some((data, files)) = copy.state.file_backed_mut().zip(self.files.as_ref()) {
            data.open(files);
        }
        Ok(Box::new(copy))
    }

    fn copy_of_snapshot(
        &self,
        snapshot: &[u8],
    ) -> Result<(LogEnd, Box<dyn FrozenCopy>), SnapshotError> {
        let state = <ReplicatedState<D> as StateMachine>::decode(snapshot)?;
        Ok((
            end_of_backup(state.log_time()),
            Box::new(Frozen {
                state,
                tail: Vec::new(),
            }),
        ))
    }

    fn export_log(&self) -> Option<RecoveredRaftLog> {
        if self.program.is_in_long_job() {
            return None;
        }
        self.group.as_ref()?.export_log()
    }

    fn ballot(&self) -> Option<Bytes> {
        self.group.as_ref().map(RaftGroup::ballot)
    }

    fn data(&self) -> Option<&dyn Any> {
        self.state().map(|state| &state.data as &dyn Any)
    }

    fn set_files(&mut self, files: Option<&Arc<dyn Files>>) {
        self.files = files.cloned();
        // The first voter of a cluster starts its groups at once.
        self.group
            .iter_mut()
            .for_each(|group| group.use_files(files.cloned()));
    }

    fn set_differing_end(&mut self, end: LogEnd) {
        self.differing_end = Some(end);
    }

    fn set_conditions(&mut self, rules: &AccessRules, is_disk_full: bool) {
        self.admission = Admission {
            rules: rules.clone(),
            is_disk_full,
            awaits_successor: false,
            awaits_version: false,
        };
    }

    fn handle(&mut self, input: ReplicaInput, ctx: &mut Context<'_>) {
        if self.orderly_stop.ignores(&input) {
            return self.give_up(input.requester());
        }
        let Some(group) = &mut self.group else {
            return self.give_up(input.requester());
        };
        self.clock_guard
            .note_jump(group, &self.admission.rules, ctx);
        match input {
            ReplicaInput::Message { from, message } => {
                self.outputs.extend(
                    group
                        .handle_message(from, message, ctx)
                        .err()
                        .map(|rule| ReplicaOutput::Invalid(from, rule)),
                );
            }
            ReplicaInput::Peer { from, message } => match PeerMessage::decode(&message) {
                Some(message) => self.handle_peer_message(from, message, ctx),
                None => self.outputs.push_back(ReplicaOutput::Invalid(
                    from,
                    "a message between voters that does not decode",
                )),
            },
            ReplicaInput::Tick {
                raft_members,
                spare,
                name,
            } => self.handle_tick(raft_members, &spare, &name, ctx),
            ReplicaInput::PrepareStop => self.orderly_stop.begin(group, ctx),
            ReplicaInput::Comparison {
                from,
                message: ComparisonMessage::Supports { version },
            } => self.versions.on_announcement(from, version, ctx.now.time),
            ReplicaInput::Comparison { from, message } => {
                group.handle_comparison(from, message, ctx)
            }
            ReplicaInput::Interest { from, interest } => {
                self.interests.on_announcement(from, interest, group, ctx)
            }
            ReplicaInput::Propose(proposal) => group.propose(proposal, ctx),
            ReplicaInput::StatusRequest(status_request) => {
                self.status_requests.push(status_request)
            }
            ReplicaInput::ReadIndex(id) => group.read_index(id, ctx),
            ReplicaInput::TransferLeadership { target } => {
                leader_moves::transfer(group, target, ctx)
            }
            ReplicaInput::Date(known) => self.clock_guard.handle_date(group, known, ctx),
            ReplicaInput::RequestTimer => group.handle_request_timer(ctx),
            ReplicaInput::RewriteLog => group.rewrite_log(ctx.now.time),
            ReplicaInput::Persisted { number } => group.handle_persisted(number, ctx),
            ReplicaInput::Unreachable { node } => {
                if group.leader() == Some(node) {
                    self.interests.on_connection_lost();
                }
                group.handle_unreachable(node);
            }
            ReplicaInput::PortClosed { node } => group.handle_closed_port(node),
            // The caller may have got an outcome together with its commit, and must then find its
            // write.
            ReplicaInput::Query { requester, query }
                if !D::RUNS_PROGRAM && !group.has_applied_all() =>
            {
                self.unasked.push_back((requester, query))
            }
            ReplicaInput::Query { requester, query } => self.ask(requester, query, ctx),
        }
    }

    fn give_up(&mut self, requester: Option<Asker>) {
        self.outputs.extend(requester.map(ReplicaOutput::no_answer));
    }

    fn process(&mut self, may_use_data: bool, ctx: &mut Context<'_>) -> bool {
        let mut has_appended = true;
        let mut is_applied = true;
        while std::mem::take(&mut has_appended) {
            self.begin_term(ctx);
            self.advance_group(may_use_data, &mut is_applied, ctx);
            let Some(group) = &mut self.group else {
                return true;
            };
            while let Some(output) = self.unchecked.take().or_else(|| group.poll_output()) {
                match output {
                    GroupOutput::Persist { number, writes } => {
                        let writes = Write::of_group(self.id, writes);
                        self.outputs
                            .push_back(ReplicaOutput::Persist { number, writes });
                    }
                    GroupOutput::Proposed { proposal, deadline } => {
                        self.disk_space.measure(
                            group,
                            self.files.as_deref(),
                            self.admission.is_disk_full,
                        );
                        self.admission.awaits_successor =
                            self.disk_space.awaits_successor(group, ctx);
                        self.admission.awaits_version =
                            self.versions.delays_commands(group, ctx.now.time);
                        self.interests.on_proposed(&proposal.command, group);
                        if let Some(proposal) =
                            self.admission.admit(group, proposal, may_use_data, ctx)
                        {
                            self.unchecked = Some(GroupOutput::Proposed { proposal, deadline });
                            return false;
                        }
                        has_appended = true;
                    }
                    // The owner processes again after each output. That would repeat a refused
                    // command for ever.
                    GroupOutput::Outcome { id, .. } | GroupOutput::ReadIndex { id, .. }
                        if RaftGroup::<ReplicatedState<D>>::is_internal(id) => {}
                    GroupOutput::Outcome { id, outcome } => self
                        .outputs
                        .push_back(ReplicaOutput::Outcome { id, outcome }),
                    GroupOutput::ReadIndex { id, index } => self
                        .outputs
                        .push_back(ReplicaOutput::ReadIndex { id, index }),
                    GroupOutput::EntriesForgotten => {
                        self.outputs.push_back(ReplicaOutput::EntriesForgotten)
                    }
                    GroupOutput::OtherHistory => {
                        self.outputs.push_back(ReplicaOutput::OtherHistory)
                    }
                    GroupOutput::UnknownData(data) => {
                        self.outputs.push_back(ReplicaOutput::UnknownData(data))
                    }
                    GroupOutput::LeaderChanged {
                        leader: Some(_),
                        term: _,
                    } => self.outputs.push_back(ReplicaOutput::LeaderElected),
                    GroupOutput::Applied {
                        commands: _,
                        events,
                    } => {
                        self.interests.on_applied(&events, group, ctx);
                        self.changes.extend(events);
                    }
                    GroupOutput::SnapshotInstalled => self.changes = DataChanges::All,
                    GroupOutput::LeaderChanged {
                        leader: None,
                        term: _,
                    }
                    | GroupOutput::LeadershipChanged { .. }
                    | GroupOutput::Removed => {}
                }
            }
        }
        if may_use_data {
            self.answer_waiting(ctx);
        }
        is_applied
            && matches!(self.changes, DataChanges::None)
            && self.unasked.is_empty()
            && !self.queries.has_due()
    }

    fn take_outputs(&mut self) -> VecDeque<ReplicaOutput> {
        self.answer_bytes = 0;
        std::mem::take(&mut self.outputs)
    }

    fn status(&self) -> ReplicaStatus {
        let Some(group) = &self.group else {
            return ReplicaStatus {
                kind: D::KIND,
                ..ReplicaStatus::default()
            };
        };
        let state = group.state();
        ReplicaStatus {
            kind: D::KIND,
            node: Some(group.node()),
            is_voter_or_learner: group.is_voter_or_learner(),
            leader: group.leader(),
            term: group.term(),
            state_bytes: group.state_bytes(),
            leader_heard_at: group.leader_heard_at(),
            program_ticked_at: self.program.ticked_at,
            position: state.map(StateMachine::position),
            configuration: state.map(ReplicatedState::shared_configuration),
            departed_voters: group.departed_voters().clone(),
            runs: self
                .data()
                .and_then(<dyn Any>::downcast_ref::<D>)
                .and_then(D::run_table)
                .cloned(),
            awaits_repair: group.awaits_repair(),
            loss: group.loss(),
            is_stalled: group.stays_behind() || self.orderly_stop.is_closed(),
            oldest_log_write: group.oldest_log_write(),
            free_space_vs_leader: group
                .leader()
                .map(|leader| self.disk_space.compare_with(leader)),
            repair_counts: group.repair_counts(),
            is_in_repair: group.has_diverged()
                || self
                    .damage
                    .as_ref()
                    .is_some_and(|damage| damage.problem.is_some()),
            comparison: self.versions.status(group),
            would_replay: D::RUNS_PROGRAM && !group.has_nothing_to_replay(),
            delays_stop: (D::RUNS_PROGRAM || group.may_defer()) && !self.orderly_stop.is_complete(),
            progress: self.progress(),
            copy_problem: self.copy_problem.clone(),
            jumps: self.clock_guard.status(group),
            file_failure: state.and_then(|state| state.file_backed()?.failure().cloned()),
            problems: Arc::clone(&self.problems),
        }
    }
}

#[cfg(test)]
mod program_tests;
#[cfg(test)]
mod tests;
