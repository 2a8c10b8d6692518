//! A Raft group: it replicates a state machine to several nodes.
//!
//! `RaftGroup` is the part of the group on one node, which is a voter or a learner. It does no I/O and has no clock. The
//! owner of a group does the following for each input:
//!
//! 1. It calls the method for the input, then `RaftGroup::process`.
//! 2. It handles the outputs until `RaftGroup::poll_output` returns `None`. Messages to other nodes are in the
//!    [`Context`]. If it called `append` or `change_voters` meanwhile, it continues with `process`.
//! 3. It makes the writes of each `GroupOutput::Persist` durable in their order, and then calls
//!    `RaftGroup::handle_persisted`. The group holds back all messages that depend on these writes until then.
//!
//! Any node can propose a command to any voter. The voter forwards it to the leader, whose owner decides whether to append
//! it to the log (`GroupOutput::Proposed`). All voters and learners apply it after it is committed.

mod backlog;
pub(crate) mod client;
mod commit_notice;
mod config;
pub(crate) mod configuration;
pub(crate) mod copy_report;
mod file_transfer;
mod flow_control;
mod log_clock;
pub(crate) mod log_entry;
pub(crate) mod message_validation;
mod output;
mod peer_message;
mod pending_requests;
pub(crate) mod pending_timer;
mod proposals;
mod raft_log;
mod raft_node;
mod read_index;
mod ready;
mod record_transfer;
mod recovery;
mod repair_counts;
mod slow_links;
pub(crate) mod snapshot_transfer;
mod snapshots;
mod state_machine;
mod state_transfer;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_records::RegionState;
use hivemind_records::store::{Files, ReadError};
use imbl::OrdMap;
use raft::eraftpb::HardState;

use backlog::Backlog;
use commit_notice::CommitNotice;
use configuration::VotingChange;
pub use hivemind_types::error::SnapshotError;
use log_clock::LogClock;
use log_entry::EntryContent;
pub(crate) use output::GroupOutput;
pub(crate) use peer_message::PeerMessage;
use pending_requests::PendingRequests;
use pending_timer::PendingTimer;
use raft_log::RaftLog;
pub(crate) use raft_node::Progress;
use raft_node::{RaftNode, StepResult};
pub use recovery::{LogEnd, RecoverError};
pub use repair_counts::RepairCounts;
use snapshots::Renewal;
pub(crate) use snapshots::{EncodedSnapshot, SnapshotBuilder, encode_snapshot};
pub(crate) use state_machine::{NotApplied, SnapshotEncoder, StateMachine};
use state_transfer::StateReceiver;

use crate::context::Context;
use crate::error::UnknownData;
use crate::frame::{Channel, STREAM_LIMIT};
use crate::ids::{GroupId, Index, NodeId, ProposalId};
use crate::injected_bug::InjectedBug;
use crate::keys::Keys;
use crate::message::GroupMessage;
use crate::settings::RaftSettings;
use crate::storage::{RaftSnapshot, RaftWrite, RecoveredRaftLog, Write};
use crate::time::{Now, Time, Timestamp};
use crate::timers::Timer;
use crate::wire::codec;
use crate::wire::command::Proposal;
use crate::wire::event::VotingStatus;

/// The Raft index and term of the first snapshot of a group, which precedes all entries.
const BOOTSTRAP_POSITION: (u64, u64) = (1, 1);
/// The maximum number of former voters and learners to remember.
const MAX_FORMER_MEMBERS: usize = 64;

/// The maximum number of nodes whose requests arrive through another voter. More nodes only get direct answers.
const MAX_FORWARDERS: usize = 1024;

fn two_election_timeouts(settings: &RaftSettings) -> Duration {
    settings.tick * u32::try_from(settings.election_ticks * 2).unwrap_or(u32::MAX)
}

/// The Raft log that each voter has on disk after the bootstrap of a group: only a snapshot.
pub(crate) fn bootstrap_log<S: StateMachine>(state: S) -> RecoveredRaftLog {
    log_of_snapshot(state, BOOTSTRAP_POSITION)
}

/// A Raft log that consists of a snapshot at this index and term.
pub(crate) fn log_of_snapshot<S: StateMachine>(state: S, (index, term): (u64, u64)) -> RecoveredRaftLog {
    let snapshot = raft_log::snapshot_of(encode_snapshot(state, index), term);
    let hard_state = HardState { term, commit: index, ..HardState::default() };
    RecoveredRaftLog {
        hard_state: Some(raft_log::protobuf_bytes(&hard_state)),
        snapshot: Some(RaftSnapshot { index, term, bytes: raft_log::protobuf_bytes(&snapshot) }),
        entries: Vec::new(),
    }
}

/// Which group runs, and where its state may keep files.
pub(crate) type Setup = (GroupId, Option<Arc<dyn Files>>);

/// A Raft group on one node.
pub(crate) struct RaftGroup<S: StateMachine> {
    id: GroupId,
    node: NodeId,
    raft: RaftNode<S>,
    /// `None` if the node is a learner that waits for its first snapshot.
    state: Option<S>,
    pending: PendingRequests,
    /// Proposals that wait for the next write of the log.
    held: VecDeque<Proposal<S::Command>>,
    /// When entries were last applied, or began to wait for that.
    progress_at: Time,
    /// The number of timers since Raft's clock last advanced.
    skipped_ticks: u32,
    /// Committed entries that [`RaftGroup::process_log`] has left.
    backlog: Backlog<S>,
    commit_notice: CommitNotice,
    clock: LogClock,
    /// The last proposal that sets the log clock back.
    clock_correction: Option<ProposalId>,
    outputs: VecDeque<GroupOutput<S>>,
    /// The voters and learners according to the event log, with its index. Only the group of the control plane uses this.
    observed_members: Option<(Index, OrdMap<NodeId, VotingStatus>)>,
    /// Nodes that were voters or learners before.
    former_members: BTreeSet<NodeId>,
    /// The voters that the last configuration changes removed, until a later entry is applied. Only then do the other voters have
    /// on disk that the change is committed. If they restart before, they may need the votes of the removed ones.
    departed_voters: BTreeSet<NodeId>,
    /// The snapshot that is being encoded.
    snapshot_builder: Option<SnapshotBuilder<S>>,
    /// When a follower last needed a snapshot.
    snapshot_needed_at: Option<Time>,
    files: Option<Arc<dyn Files>>,
    /// `None` on a node without files.
    receiver: Option<StateReceiver<S>>,
    /// Whether the other voters know all [`PeerMessage`]s.
    pub(crate) has_peer_messages: bool,
    renewal: Renewal,
    pub(crate) repair_counts: RepairCounts,
    /// On the leader: the voters that forwarded the last request of each node. The answer takes this way too, because the direct link may be
    /// cut.
    forwarders: BTreeMap<NodeId, NodeId>,
    /// The time of the last Raft message from each node.
    last_contact: BTreeMap<NodeId, Time>,
    /// The time of the last message from a leader.
    last_leader_contact: Time,
    /// The leader and term of the last [`GroupOutput::LeaderChanged`].
    reported_leader: (Option<NodeId>, u64),
    /// The term in which this node is the leader.
    leading_term: Option<u64>,
    /// Whether the node was removed from the group. It does not start elections until it is added again.
    is_removed: bool,
    /// Set if the group stopped on this node, because it does not know this data.
    unknown_data: Option<UnknownData>,
    tick_timer: PendingTimer,
}

impl<S: StateMachine> RaftGroup<S> {
    /// Bootstraps a group. All its voters start with the same state. A single one becomes the leader as soon as the state is durable.
    pub(crate) fn bootstrap(setup: Setup, node: NodeId, state: S, seed: u64, ctx: &mut Context<'_>) -> Self {
        let snapshot = raft_log::snapshot_of(encode_snapshot(state.clone(), BOOTSTRAP_POSITION.0), BOOTSTRAP_POSITION.1);
        let hard_state = HardState { term: BOOTSTRAP_POSITION.1, commit: BOOTSTRAP_POSITION.0, ..HardState::default() };
        let writes = vec![raft_log::snapshot_write(&snapshot), raft_log::log_write(Some(&hard_state), &[])];
        let log = RaftLog::new(hard_state, snapshot, BOOTSTRAP_POSITION, Vec::new());
        let mut group = RaftGroup::start(setup, node, log, Some(state), seed, ctx);
        let number = group.raft.persist(ctx.now.time);
        group.persist(number, writes);
        group.campaign_if_sole_voter(ctx);
        group
    }

    /// Restores a group from its log on disk. It applies the committed entries after the last snapshot again, and returns
    /// what they changed as [`GroupOutput::Applied`].
    ///
    /// # Errors
    /// [`RecoverError`] if the log is damaged, or a newer version wrote it.
    pub(crate) fn recover(
        setup: Setup,
        node: NodeId,
        log: &RecoveredRaftLog,
        seed: u64,
        ctx: &mut Context<'_>,
    ) -> Result<Self, RecoverError> {
        let recovered = recovery::check(node, log)?;
        let mut group = RaftGroup::start(setup, node, recovered.log, recovered.state, seed, ctx);
        group.process(ctx);
        if let Some(data) = group.unknown_data {
            return Err(RecoverError::Unknown(data));
        }
        group.update_membership();
        group.campaign_if_sole_voter(ctx);
        Ok(group)
    }

    /// Creates a learner that waits for a snapshot from the leader. Only for a node that was never a voter or learner
    /// under its current id. Any other node must recover its log, since it must not forget the entries and votes that it
    /// acknowledged.
    pub(crate) fn new_learner(setup: Setup, node: NodeId, seed: u64, ctx: &mut Context<'_>) -> Self {
        RaftGroup::start(setup, node, RaftLog::empty(HardState::default()), None, seed, ctx)
    }

    fn start((id, files): Setup, node: NodeId, log: RaftLog, state: Option<S>, seed: u64, ctx: &mut Context<'_>) -> Self {
        let raft = RaftNode::new(id, node, log, seed, ctx.settings);
        let mut clock = LogClock::default();
        if let Some(state) = &state {
            clock.follow(state.log_time(), ctx.now.time);
        }
        let mut group = RaftGroup {
            id,
            node,
            reported_leader: (None, raft.term()),
            backlog: Backlog::new(raft.applied_index()),
            raft,
            state,
            pending: PendingRequests::new(ctx.rng.next()),
            held: VecDeque::new(),
            progress_at: ctx.now.time,
            skipped_ticks: 0,
            commit_notice: CommitNotice::default(),
            clock,
            clock_correction: None,
            outputs: VecDeque::new(),
            observed_members: None,
            former_members: BTreeSet::new(),
            departed_voters: BTreeSet::new(),
            snapshot_builder: None,
            snapshot_needed_at: None,
            files: None,
            receiver: None,
            has_peer_messages: false,
            repair_counts: RepairCounts::default(),
            renewal: Renewal::new(ctx.now.time),
            forwarders: BTreeMap::new(),
            last_contact: BTreeMap::new(),
            last_leader_contact: ctx.now.time,
            leading_term: None,
            is_removed: false,
            unknown_data: None,
            tick_timer: PendingTimer::default(),
        };
        group.use_files(files);
        group.arm_tick(ctx);
        group
    }

    /// Starts an election at once if this node is the only voter.
    fn campaign_if_sole_voter(&mut self, ctx: &mut Context<'_>) {
        let is_sole_voter = self.state.as_ref().is_some_and(|state| state.configuration().is_sole_voter(self.node));
        if is_sole_voter {
            self.raft.campaign();
            self.process(ctx);
        }
    }

    fn arm_tick(&mut self, ctx: &mut Context<'_>) {
        if self.tick_timer.arm(ctx.now.time, ctx.settings.raft.tick) {
            ctx.set_timer(ctx.settings.raft.tick, Timer::RaftTick { group: self.id });
        }
    }

    /// Sends a message to the same group on another node.
    fn send(&self, to: NodeId, channel: Channel, message: GroupMessage<S::Command, S::Outcome>, ctx: &mut Context<'_>) {
        let (channel, message) = S::wrap(self.id, channel, message);
        ctx.send(to, channel, message);
    }

    /// Remembers from which node a request arrived.
    pub(crate) fn record_forwarder(&mut self, of: NodeId, from: NodeId) {
        if of == from {
            self.forwarders.remove(&of);
        } else if self.forwarders.len() < MAX_FORWARDERS || self.forwarders.contains_key(&of) {
            self.forwarders.insert(of, from);
        }
    }

    /// Answers a request of another node, directly and through the voter that forwarded it. A large answer takes only the way of its request.
    fn answer(&self, to: NodeId, answer: GroupMessage<S::Command, S::Outcome>, ctx: &mut Context<'_>) {
        let (channel, message) = S::wrap(self.id, Channel::Ordered, answer);
        if let Some(forwarder) = self.forwarders.get(&to) {
            ctx.send(*forwarder, channel, message.clone());
            if channel == Channel::Bulk {
                return;
            }
        }
        ctx.send(to, channel, message);
    }

    fn persist(&mut self, number: u64, writes: Vec<RaftWrite>) {
        let writes = writes.into_iter().map(|write| Write::Raft { group: self.id, write }).collect();
        self.outputs.push_back(GroupOutput::Persist { number, writes });
    }

    /// Processes all pending work and its consequences.
    pub(crate) fn process(&mut self, ctx: &mut Context<'_>) {
        while !self.process_log(ctx) {
            self.apply_committed(ctx);
        }
        if self.unknown_data.is_none() {
            self.start_snapshot_if_due(ctx);
        }
    }

    /// The part of [`RaftGroup::process`] that does not change or encode the state. Returns false if entries must be applied; then `process`
    /// must come before the next input.
    pub(crate) fn process_log(&mut self, ctx: &mut Context<'_>) -> bool {
        self.append_held(ctx);
        while self.unknown_data.is_none()
            && !self.backlog.has_work()
            && let Some(ready) = self.raft.poll(ctx.now.time)
        {
            self.handle_ready(ready, ctx);
        }
        if !self.backlog.has_work() && self.unknown_data.is_none() {
            self.update_leadership(ctx);
            self.answer_confirmed_reads(ctx);
            self.arm_request_timer(ctx);
        }
        !self.backlog.has_work()
    }

    /// Stops the group on this node. It must not apply anything after data that it does not know.
    fn stop(&mut self, data: UnknownData) {
        self.unknown_data = Some(data);
        self.outputs.push_back(GroupOutput::UnknownData(data));
    }

    pub(crate) fn poll_output(&mut self) -> Option<GroupOutput<S>> {
        self.outputs.pop_front()
    }

    /// Handles a message of the group. The caller has verified the sender's identity.
    ///
    /// # Errors
    /// The rule that the sender violated.
    pub(crate) fn handle_message(
        &mut self,
        from: NodeId,
        message: GroupMessage<S::Command, S::Outcome>,
        ctx: &mut Context<'_>,
    ) -> Result<(), &'static str> {
        match message {
            GroupMessage::Raft(bytes) => self.handle_raft(from, &bytes, ctx),
            GroupMessage::Forward(proposal) => self.handle_forward(from, proposal, ctx),
            GroupMessage::Outcome { id, outcome } => self.handle_outcome(from, id, outcome, ctx),
            GroupMessage::ReadIndex { id } => self.handle_read_index(from, id, ctx),
            GroupMessage::ReadIndexResponse { id, index, raft_index } => {
                self.handle_read_index_response(from, id, (index, raft_index), ctx)
            }
            GroupMessage::SnapshotChunk(chunk) => self.handle_snapshot_chunk(from, &chunk, ctx),
            GroupMessage::SnapshotChunkRequest(request) => self.handle_snapshot_chunk_request(from, request, ctx),
            GroupMessage::NotInGroup { raft_index } => self.handle_not_in_group(from, raft_index),
            GroupMessage::Query { .. } | GroupMessage::Answer { .. } => Err("a query to a Raft group that answers none"),
        }
    }

    fn handle_raft(&mut self, from: NodeId, bytes: &Bytes, ctx: &mut Context<'_>) -> Result<(), &'static str> {
        // A removed voter may still answer nodes that do not know of its removal yet.
        if !(self.accepts_raft_from(from) || (self.raft.is_in_configuration(from) && message_validation::is_answer(bytes))) {
            // A former voter may answer a request from before its removal. It is not at fault.
            if self.former_members.contains(&from) && message_validation::is_answer(bytes) {
                return Ok(());
            }
            return Err("a Raft message from a node that is not a voter or learner");
        }
        if !S::HAS_OBSERVED_MEMBERS && !self.raft.is_in_configuration(from) && message_validation::is_vote_request(bytes) {
            let raft_index = self.raft.applied_index();
            self.send(from, Channel::Ordered, GroupMessage::NotInGroup { raft_index }, ctx);
        }
        if self.is_removed {
            self.raft.forget_leader();
        }
        if self.is_log_full() && message_validation::has_entries(bytes) {
            return Ok(());
        }
        let committed = self.raft.commit_index();
        let stepped = self.raft.step(from, bytes, self.commit_notice.may_wait)?;
        if S::HAS_LARGE_STATE && self.is_leader() && self.raft.commit_index() > committed && self.commit_notice.on_commit(ctx.now.time) {
            ctx.set_timer(commit_notice::MAX_DELAY, Timer::RaftRequests { group: self.id });
        }
        match stepped {
            StepResult::Handled => self.record_contact(from, ctx.now.time),
            StepResult::Ignored => {}
            StepResult::EntriesForgotten if ctx.settings.has_bug(InjectedBug::ForgetfulVoterStays) => {}
            StepResult::EntriesForgotten => self.outputs.push_back(GroupOutput::EntriesForgotten),
        }
        Ok(())
    }

    /// Handles the notice that this node is no longer a voter or learner. The leader sends no further entries to a removed
    /// node, so the node may not know that its removal is committed.
    fn handle_not_in_group(&mut self, from: NodeId, raft_index: u64) -> Result<(), &'static str> {
        if !self.accepts_raft_from(from) {
            return Err("a notice from a node that is not a voter or learner");
        }
        if self.state.is_some() && self.raft.applied_index() < raft_index {
            self.mark_removed();
        }
        Ok(())
    }

    fn record_contact(&mut self, from: NodeId, now: Time) {
        self.last_contact.insert(from, now);
        if self.raft.leader() == Some(from) {
            self.last_leader_contact = now;
        }
    }

    /// Whether to pass Raft messages from this node to raft-rs.
    ///
    /// raft-rs adopts any higher term, whoever sends it. Therefore only voters and learners of the latest known
    /// configuration may send messages: the applied one, or the observed one if that is newer. Nodes that an unapplied
    /// entry adds are accepted too. A voter that was disconnected while all others were replaced accepts the new ones
    /// as soon as it has observed them.
    fn accepts_raft_from(&self, from: NodeId) -> bool {
        if !S::HAS_OBSERVED_MEMBERS {
            return true;
        }
        let applied = self.state.as_ref().map_or(Index(0), StateMachine::position);
        let is_in_group = match &self.observed_members {
            Some((index, members)) if *index > applied || self.state.is_none() => members.contains_key(&from),
            Some(_) | None => self.raft.is_in_configuration(from),
        };
        is_in_group || self.raft.is_added_by_log(from)
    }

    /// Handles a timer. Timers that are not due have no effect.
    pub(crate) fn handle_tick_timer(&mut self, ctx: &mut Context<'_>) {
        if self.tick_timer.fire(ctx.now.time) {
            if !self.is_removed {
                self.advance_clock(ctx);
                self.step_down_if_disk_hangs(ctx);
                // Only the data of such groups is read without a leader.
                if S::HAS_LARGE_STATE
                    && let Some((number, writes)) = self.raft.write_commit_index(ctx.now.time)
                {
                    self.persist(number, writes);
                }
            }
            self.tend_backlog();
            self.await_large_frames(ctx);
            self.continue_snapshots(ctx);
            self.arm_tick(ctx);
        }
    }

    /// Handles a lost connection. Raft sends unacknowledged messages again.
    pub(crate) fn handle_unreachable(&mut self, node: NodeId) {
        self.raft.report_unreachable(node);
    }

    /// Handles the durability of all writes up to `number`.
    pub(crate) fn handle_persisted(&mut self, number: u64, ctx: &mut Context<'_>) {
        let persisted = self.raft.on_persisted(number, ctx.now.time);
        self.send_raft_messages(persisted.messages, ctx);
        if let Some((state, index)) = persisted.installed {
            self.install_snapshot(state, index, ctx.now.time);
        }
    }

    /// Informs the group about its voters and learners according to another source. A node that was disconnected learns
    /// from it that it is no longer one of them. A learner without a snapshot learns from it which nodes are voters. Returns
    /// true if this shows that the node was removed while it was disconnected.
    pub(crate) fn observe_members(&mut self, index: Index, members: &OrdMap<NodeId, VotingStatus>) -> bool {
        if self.observed_members.as_ref().is_none_or(|(known, _)| *known <= index) {
            self.observed_members = Some((index, members.clone()));
        }
        let is_removed = !self.is_removed && self.state.as_ref().is_some_and(|state| self.is_observed_as_removed(state.position()));
        self.is_removed |= is_removed;
        is_removed
    }

    /// Whether another source says that this node is no longer a voter or learner, and is newer than `position`.
    fn is_observed_as_removed(&self, position: Index) -> bool {
        self.observed_members.as_ref().is_some_and(|(index, members)| *index > position && !members.contains_key(&self.node))
    }

    /// The state after all applied entries. `None` for a learner that waits for its first snapshot.
    pub(crate) fn state(&self) -> Option<&S> {
        self.state.as_ref()
    }

    /// The data of a region, for its repair.
    pub(crate) fn region_mut(&mut self) -> Option<&mut RegionState> {
        self.drop_checkpoint_if_damaged();
        self.state.as_mut()?.region_mut()
    }

    pub(crate) fn applied_index(&self) -> u64 {
        self.raft.applied_index()
    }

    /// The state after all entries in the log of this node, committed or not. The lost voters may have committed them. `None` for a
    /// learner that waits for its first snapshot. If the entries need a damaged file, it is the state without them.
    pub(crate) fn state_after_log(&self, keys: &dyn Keys) -> Option<S> {
        let state = self.state.as_ref()?;
        Some(self.apply_log_to(state.clone(), |_, proposal| proposal, keys).unwrap_or_else(|_| state.clone()))
    }

    /// The end of the log of this node. `None` like [`Self::state_after_log`].
    pub(crate) fn log_end(&self, keys: &dyn Keys) -> Option<LogEnd> {
        Some(LogEnd { time: self.state_after_log(keys)?.log_time(), term: self.raft.last_term(), index: self.raft.last_index() })
    }

    /// Applies the entries that are not applied yet to another state. `convert` can change each proposal before.
    pub(crate) fn apply_log_to(
        &self,
        mut state: S,
        convert: impl Fn(&S, Proposal<S::Command>) -> Proposal<S::Command>,
        keys: &dyn Keys,
    ) -> Result<S, ReadError> {
        for entry in self.raft.unapplied_entries() {
            match entry {
                EntryContent::Nothing => {}
                EntryContent::Command(bytes) => match codec::decode::<Proposal<S::Command>, STREAM_LIMIT>(&bytes) {
                    Ok(proposal) => {
                        let proposal = convert(&state, proposal);
                        state.apply(&proposal, keys)?;
                    }
                    Err(_) => break,
                },
                EntryContent::ConfigurationChange(changes, time) => drop(state.change_configuration(&changes, time)),
                EntryContent::LeaveJoint => drop(state.leave_joint_configuration()),
                EntryContent::Unknown => break,
            }
        }
        Ok(state)
    }

    /// The commands in the log that are not applied yet.
    pub(crate) fn unapplied_proposals(&self) -> Vec<Proposal<S::Command>> {
        let commands = self.raft.unapplied_entries().filter_map(|entry| match entry {
            EntryContent::Command(bytes) => Some(bytes),
            _ => None,
        });
        commands.map_while(|bytes| codec::decode::<Proposal<S::Command>, STREAM_LIMIT>(&bytes).ok()).collect()
    }

    /// The log with which this node continues from `state`. It replaces all entries on disk.
    pub(crate) fn log_from(&self, state: S) -> RecoveredRaftLog {
        log_of_snapshot(state, (self.raft.last_index() + 1, self.raft.term() + 1))
    }

    /// Whether this node is a voter or learner and has the state. Any other node sends its proposals and reads to a
    /// voter.
    pub(crate) fn is_voter_or_learner(&self) -> bool {
        self.state.is_some() && !self.is_removed
    }

    pub(crate) fn is_removed(&self) -> bool {
        self.is_removed
    }

    /// The id of this node.
    pub(crate) fn node(&self) -> NodeId {
        self.node
    }

    /// Whether a node is a voter or learner in the applied state.
    pub(crate) fn is_in_group(&self, node: NodeId) -> bool {
        self.state.as_ref().is_some_and(|state| state.is_in_group(node))
    }

    /// Whether an entry that is not applied yet makes a node a voter or learner.
    pub(crate) fn is_added_by_log(&self, node: NodeId) -> bool {
        self.raft.is_added_by_log(node)
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.raft.is_leader()
    }

    /// Whether this node is the leader and knows all committed entries.
    pub(crate) fn is_established(&self) -> bool {
        self.raft.is_established()
    }

    /// Whether all committed entries are applied.
    pub(crate) fn has_applied_all(&self) -> bool {
        self.raft.has_applied_all()
    }

    pub(crate) fn leader(&self) -> Option<NodeId> {
        self.raft.leader()
    }

    pub(crate) fn term(&self) -> u64 {
        self.raft.term()
    }

    /// The encoded hard state of a log without entries: only the current term and vote.
    pub(crate) fn ballot(&self) -> Bytes {
        raft_log::protobuf_bytes(&HardState { commit: 0, ..self.raft.hard_state() })
    }

    /// The time since this node last had contact with a leader.
    pub(crate) fn time_without_leader(&self, now: Time) -> Duration {
        self.leader_heard_at().map_or(Duration::ZERO, |heard_at| now.since(heard_at))
    }

    /// When this node last had contact with a leader. `None` if it is the leader.
    pub(crate) fn leader_heard_at(&self) -> Option<Time> {
        (!self.is_leader()).then_some(self.last_leader_contact)
    }

    /// The approximate size of the encoded state in bytes.
    pub(crate) fn state_bytes(&self) -> usize {
        self.raft.state_bytes()
    }

    /// The current time of the log clock.
    pub(crate) fn log_time(&self, ctx: &Context<'_>) -> Timestamp {
        self.log_time_at(ctx.now)
    }

    /// How far the log clock jumps with the next proposal, because the wall clock of this node is ahead. In milliseconds.
    /// `pending` is when this node proposed a command that is not applied yet. That command takes the jump up to then.
    pub(crate) fn log_clock_jump(&self, pending: Option<Now>, ctx: &Context<'_>) -> u64 {
        let mut clock = self.clock;
        if let Some(proposed) = pending {
            clock.follow(proposed.wall, proposed.time);
        }
        clock.jump(ctx.now)
    }

    /// The time of the log clock at a time of this node.
    pub(crate) fn log_time_at(&self, now: Now) -> Timestamp {
        self.clock.read(now)
    }

    /// Whether a configuration change or a leadership transfer may be in progress.
    pub(crate) fn is_changing(&self) -> bool {
        self.raft.is_changing()
    }

    /// Proposes to change voters and learners as the leader. Returns false if this is not possible now.
    pub(crate) fn change_voters(&mut self, changes: &[VotingChange], ctx: &Context<'_>) -> bool {
        self.raft.propose_change(changes, self.log_time(ctx))
    }

    /// The nodes whose votes the group may need: its voters, and the voters that it removed just now. Empty for a learner that waits for
    /// its first snapshot.
    pub(crate) fn needed_voters(&self) -> BTreeSet<NodeId> {
        let Some(configuration) = self.state.as_ref().map(StateMachine::configuration) else { return self.departed_voters.clone() };
        let mut voters = configuration.incoming;
        voters.extend(configuration.outgoing.iter().chain(&self.departed_voters));
        voters
    }

    /// Appends an empty entry as the leader, if the group may still need the votes of removed voters.
    pub(crate) fn release_departed_voters(&mut self) {
        if !self.departed_voters.is_empty() && self.raft.last_index() == self.raft.applied_index() {
            self.raft.propose_nothing();
        }
    }

    /// Starts to transfer leadership to another voter.
    pub(crate) fn transfer_leadership(&mut self, to: NodeId) {
        self.raft.transfer_leadership(to);
    }

    pub(crate) fn is_transferring_leadership(&self) -> bool {
        self.raft.is_transferring_leadership()
    }

    /// Whether a follower answered the leader recently.
    pub(crate) fn has_answered(&self, node: NodeId) -> bool {
        self.raft.has_answered(node)
    }

    /// Whether a follower has almost all entries.
    pub(crate) fn has_caught_up(&self, node: NodeId) -> bool {
        self.raft.has_caught_up(node)
    }

    /// The last entry in this node's log.
    pub(crate) fn last_index(&self) -> u64 {
        self.raft.last_index()
    }

    pub(crate) fn progress(&self, node: NodeId) -> Progress {
        self.raft.progress(node)
    }

    /// Starts the transfer of snapshots again whose recipients stopped requesting parts.
    pub(crate) fn retry_snapshots(&mut self, now: Time) {
        self.raft.retry_snapshots(now);
    }

    /// The start of the oldest write of entries or a snapshot that is not durable yet.
    pub(crate) fn oldest_log_write(&self) -> Option<Time> {
        self.raft.oldest_log_write()
    }

    /// Makes the leader step down if its disk hangs and the other voters can elect a new leader. A leader cannot apply
    /// entries that are not on its own disk.
    fn step_down_if_disk_hangs(&mut self, ctx: &Context<'_>) {
        let limit = two_election_timeouts(&ctx.settings.raft);
        let is_stuck = self.raft.oldest_log_write().is_some_and(|since| ctx.now.time.since(since) >= limit);
        if !self.raft.is_leader() || !is_stuck || ctx.settings.has_bug(InjectedBug::StuckDiskLeads) {
            return;
        }
        let mut others = self.reachable_nodes(ctx);
        others.remove(&self.node);
        if self.state.as_ref().is_some_and(|state| state.configuration().has_quorum(&others)) {
            self.raft.step_down();
        }
    }

    /// Whether this node has had recent contact with a majority of the voters.
    pub(crate) fn has_quorum(&self, ctx: &Context<'_>) -> bool {
        let reachable = self.reachable_nodes(ctx);
        self.state.as_ref().is_some_and(|state| state.configuration().has_quorum(&reachable))
    }

    /// The voters and learners that sent a Raft message within two election timeouts, and this node.
    pub(crate) fn reachable_nodes(&self, ctx: &Context<'_>) -> BTreeSet<NodeId> {
        let limit = two_election_timeouts(&ctx.settings.raft) * self.slowdown(ctx);
        let reachable = self.last_contact.iter().filter(|(_, at)| ctx.now.time.since(**at) <= limit).map(|(&node, _)| node);
        reachable.chain([self.node]).collect()
    }
}

/// Queries for tests.
#[cfg(test)]
impl<S: StateMachine> RaftGroup<S> {
    /// The configuration of raft-rs, unless a snapshot from the leader is being written. raft-rs adopts its configuration
    /// before the state does.
    pub(crate) fn installed_conf_state(&self) -> Option<raft::eraftpb::ConfState> {
        self.raft.is_installed().then(|| self.raft.conf_state())
    }

    pub(crate) fn is_in_configuration(&self, node: NodeId) -> bool {
        self.raft.is_in_configuration(node)
    }

    pub(crate) fn pending_proposals_from(&self, node: NodeId) -> usize {
        self.pending.count_from(node)
    }

    pub(crate) fn is_encoding_snapshot(&self) -> bool {
        self.snapshot_builder.is_some()
    }
}
