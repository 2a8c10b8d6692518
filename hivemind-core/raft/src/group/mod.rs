//! [`RaftGroup`]: takes the inputs of its owner, and passes them to its parts.

pub(crate) mod flush;
mod leadership;
mod messages;
mod parts;
mod proposals;
mod ready;
mod slow_links;
mod startup;
mod voters;

use std::collections::VecDeque;

use bytes::Bytes;
use hivemind_types::ids::{GroupId, NodeId, ProposalId};
use hivemind_types::time::{Now, Time, Timestamp};
use hivemind_types::wire::command::Proposal;
use raft::eraftpb::HardState;

use crate::comparison::Comparison;
use crate::group_core::GroupCore;
use crate::log::raft_log;
use crate::requests::pending_requests::PendingRequests;
use crate::{
    Backlog, ComparisonStatus, DifferingState, Environment as _, GroupOutput, GroupTimer, LogLoss,
    LogTail, PendingTimer, RepairCounts, Snapshots, StateMachine, StateTransfer,
};

/// A Raft group on one node. [The crate's front page](crate) lists the duties of its owner.
pub struct RaftGroup<S: StateMachine> {
    core: GroupCore<S>,
    /// Committed entries that [`RaftGroup::process_log`] has left.
    backlog: Backlog<S>,
    snapshots: Snapshots<S>,
    transfer: StateTransfer<S>,
    comparison: Comparison<S>,
    pending: PendingRequests,
    /// Proposals that wait for the next write of the log.
    held: VecDeque<Proposal<S::Command>>,
    /// The last proposal that sets the log clock back.
    clock_correction: Option<ProposalId>,
    /// When entries were last applied, or began to wait for that.
    progress_at: Time,
    /// The last tick at which neither this node nor a quorum of the others had finished a write.
    others_awaited_at: Time,
    /// The leader and term of the last [`GroupOutput::LeaderChanged`].
    reported_leader: (Option<NodeId>, u64),
    /// The term in which this node is the leader.
    leading_term: Option<u64>,
    /// The number of timers since Raft's clock last advanced.
    skipped_ticks: u32,
    /// The time of the timer that notices a late round.
    round_timer: Option<Time>,
    tick_timer: PendingTimer,
}

impl<S: StateMachine> RaftGroup<S> {
    /// Whether the replica is stalled, or its disk cannot take the state of the leader. Other
    /// voters must respond to its requests.
    pub fn stays_behind(&self) -> bool {
        self.backlog.is_stalled() || (!self.is_leader() && self.transfer.failure().is_some())
    }

    /// Whether the state is outvoted, or the snapshot is still that of a state which was replaced.
    pub fn awaits_repair(&self) -> bool {
        self.backlog.majority.is_some() || self.core.raft.snapshot_index() < self.backlog.base
    }

    /// Call this before [`RaftGroup::poll_output`].
    pub fn take_differing_state(&mut self) -> Option<DifferingState<S>> {
        self.core.differing_state.take().map(|differing| *differing)
    }

    fn arm_tick(&mut self, ctx: &mut S::Context<'_>) {
        let now = ctx.now().time;
        let delay = ctx.tick_delay();
        if self.tick_timer.arm(now, delay) {
            ctx.schedule(now + delay, self.core.id, GroupTimer::Tick);
        }
    }

    /// The timer ends with its round. Otherwise, each lone write would wake the node once more.
    fn update_round_timer(&mut self, ctx: &mut S::Context<'_>) {
        let late_at = self.core.raft.rounds.late_at();
        if late_at == self.round_timer {
            return;
        }

        if let Some(outdated) = std::mem::replace(&mut self.round_timer, late_at) {
            ctx.cancel(outdated, self.core.id, GroupTimer::Requests);
        }
        if let Some(late_at) = late_at {
            ctx.schedule(late_at, self.core.id, GroupTimer::Requests);
        }
    }

    /// Processes all pending work and its consequences.
    pub fn process(&mut self, ctx: &mut S::Context<'_>) {
        self.process_entries(ctx);
        if self.core.unknown_data.is_none() {
            self.snapshot_handler().start_snapshot_if_due(ctx);
        }
    }

    /// Like [`RaftGroup::process`], but it starts no snapshot.
    fn process_entries(&mut self, ctx: &mut S::Context<'_>) {
        while !self.process_log(ctx) {
            self.apply_committed(ctx);
        }
    }

    /// The part of [`RaftGroup::process`] that does not change or encode the state. Returns false
    /// if entries must be applied; then `process` must come before the next input.
    pub fn process_log(&mut self, ctx: &mut S::Context<'_>) -> bool {
        let overdue = self.core.raft.advance_rounds(ctx.now().time);
        self.core.send_raft_messages(overdue, ctx);
        self.append_held(ctx);
        while self.core.unknown_data.is_none()
            && !self.backlog.has_work()
            && let Some(ready) = self.core.raft.poll(ctx.now().time)
        {
            self.handle_ready(ready, ctx);
        }
        self.update_round_timer(ctx);
        if !self.backlog.has_work() && self.core.unknown_data.is_none() {
            self.update_leadership(ctx);
            self.read_handler().answer_confirmed_reads(ctx);
            self.arm_request_timer(ctx);
        }
        if cfg!(debug_assertions) {
            self.check_invariants();
        }
        !self.backlog.has_work()
    }

    /// Runs after each input, so its time must not grow with the log or with the requests.
    fn check_invariants(&self) {
        self.core.raft.check_invariants();
        self.backlog.check_invariants(
            self.core.raft.applied_index(),
            self.core.raft.commit_index(),
        );
        assert_eq!(
            self.core.state.is_some(),
            self.core.raft.applied_index() > 0,
            "a state begins with a snapshot"
        );
        if self.core.state.is_none() {
            assert!(
                !self.core.raft.is_leader(),
                "a node without a state cannot lead"
            );
            assert!(
                !self.core.members.is_removed,
                "a new learner waits until it is added"
            );
        }
    }

    /// Returns the next output. The owner must handle them in order.
    pub fn poll_output(&mut self) -> Option<GroupOutput<S>> {
        self.core.outputs.pop_front()
    }

    /// Handles a timer. Timers that are not due have no effect.
    pub fn handle_tick_timer(&mut self, ctx: &mut S::Context<'_>) {
        if !self.tick_timer.fire(ctx.now().time) {
            return;
        }
        if !self.core.members.is_removed {
            self.advance_clock(ctx);
            self.step_down_if_disk_hangs(ctx);
            // Only the data of such groups is read without a leader.
            if S::HAS_LARGE_STATE
                && let Some((number, writes)) = self.core.raft.write_commit_index(ctx.now().time)
            {
                self.core.persist(number, writes);
            }
        }
        self.core.send_deferred(|_| true, ctx);
        // Their senders must wait for the results, and not give up with an unknown outcome.
        if self.backlog.has_waiting_commands() || self.awaits_flush() {
            self.progress_at = ctx.now().time;
        }
        self.backlog.tick(&self.core);
        self.await_large_frames(ctx);
        self.snapshot_handler().tick(ctx);
        self.transfer_handler().tick(ctx);
        self.comparison_handler().tick(ctx);
        self.arm_tick(ctx);
    }

    /// Handles the durability of all writes up to `number`.
    pub fn handle_persisted(&mut self, number: u64, ctx: &mut S::Context<'_>) {
        let persisted = self.core.raft.on_persisted(number, ctx.now().time);
        self.core.send_raft_messages(persisted.messages, ctx);
        if let Some((state, index)) = self.core.take_installed(&persisted.snapshots) {
            self.install_snapshot(state, index, ctx.now().time);
        }
    }

    /// The state after all applied entries. `None` for a learner that waits for its first snapshot.
    pub fn state(&self) -> Option<&S> {
        self.core.state.as_ref()
    }

    /// The state, for changes of its [local storage](crate::LocalStorage). A stall may undo them.
    pub fn state_mut(&mut self) -> Option<&mut S> {
        self.core.state.as_mut()
    }

    /// Like [`Self::state_mut`], but a stall does not undo the changes of a damaged state.
    pub fn state_for_repair(&mut self) -> Option<&mut S> {
        self.backlog.state_for_repair(&mut self.core)
    }

    /// How often this replica has stalled or skipped entries.
    pub fn repair_counts(&self) -> RepairCounts {
        self.core.repair_counts
    }

    /// `None` if the group is not compared, or if this node has no part in it.
    pub fn comparison_status(&self) -> Option<ComparisonStatus> {
        self.comparison.status(&self.core, &self.backlog)
    }

    /// The last entry that the state has applied.
    pub fn applied_index(&self) -> u64 {
        self.core.raft.applied_index()
    }

    /// What the disk of this voter or learner has lost, until it has the entries again.
    pub fn loss(&self) -> Option<LogLoss> {
        self.core
            .raft
            .loss()
            .filter(|loss| loss.is_unbounded() || !self.core.members.is_removed)
    }

    /// The id of the group.
    pub fn id(&self) -> GroupId {
        self.core.id
    }

    /// The id of this node.
    pub fn node(&self) -> NodeId {
        self.core.node
    }

    /// Whether all committed entries are applied.
    pub fn has_applied_all(&self) -> bool {
        self.core.raft.has_applied_all()
    }

    /// The encoded hard state of a log without entries: only the current term and vote.
    pub fn ballot(&self) -> Bytes {
        raft_log::protobuf_bytes(&HardState {
            commit: 0,
            ..self.core.raft.hard_state()
        })
    }

    /// The approximate size of the encoded state in bytes.
    pub fn state_bytes(&self) -> usize {
        self.core.raft.state_bytes()
    }

    /// The current time of the log clock.
    pub fn log_time(&self, ctx: &S::Context<'_>) -> Timestamp {
        self.log_time_at(ctx.now())
    }

    /// How far the log clock jumps with the next proposal, because the wall clock of this node is
    /// ahead. In milliseconds. `pending` is when this node proposed a command that is not applied
    /// yet. That command takes the jump up to then.
    pub fn log_clock_jump(&self, pending: Option<Now>, ctx: &S::Context<'_>) -> u64 {
        let mut clock = self.core.clock;
        if let Some(proposed) = pending {
            clock.follow(proposed.wall, proposed.time);
        }
        clock.jump(ctx.now())
    }

    /// The time of the log clock at a time of this node.
    pub fn log_time_at(&self, now: Now) -> Timestamp {
        self.core.clock.read(now)
    }

    /// The last entry in this node's log.
    pub fn last_index(&self) -> u64 {
        self.core.raft.last_index()
    }

    /// Starts the transfer of snapshots again whose recipients stopped requesting parts.
    pub fn retry_snapshots(&mut self, now: Time) {
        self.core.raft.retry_snapshots(now);
    }

    /// The start of the oldest write of entries or a snapshot that is not durable yet.
    pub fn oldest_log_write(&self) -> Option<Time> {
        self.core.raft.oldest_log_write()
    }

    /// The configuration of raft-rs, unless a snapshot from the leader is being written. raft-rs
    /// adopts its configuration before the state does.
    pub fn installed_conf_state(&self) -> Option<raft::eraftpb::ConfState> {
        self.core
            .raft
            .is_installed()
            .then(|| self.core.raft.conf_state())
    }

    /// Whether raft-rs counts a node as a voter or learner.
    pub fn is_in_configuration(&self, node: NodeId) -> bool {
        self.core.raft.is_in_configuration(node)
    }

    /// How many proposals of a node have no outcome yet.
    pub fn pending_proposals_from(&self, node: NodeId) -> usize {
        self.pending.count_from(node)
    }

    /// Whether a durable snapshot covers all committed entries.
    pub fn has_nothing_to_replay(&self) -> bool {
        self.core.raft.snapshot_index() >= self.core.raft.commit_index()
            && !self.core.raft.has_pending_writes()
    }

    /// Set if the state of an application gets no snapshot, or is near its limit. `title` names it.
    pub fn snapshot_problem(&self, title: &str, now: Time) -> Option<String> {
        self.snapshots.jobs.problem(
            title,
            self.core.raft.state_bytes() - self.core.raft.entry_bytes(),
            S::MAX_SNAPSHOT_BYTES,
            now,
        )
    }

    /// The entries that this node has stored, but not applied.
    pub fn log_tail(&self) -> LogTail<'_, S> {
        self.core.log_tail()
    }

    /// Whether the state is behind the log, and will stay so for now.
    pub fn is_stalled(&self) -> bool {
        self.backlog.is_stalled()
    }

    /// Whether any part of the state is known to differ from those of the other voters.
    pub fn has_diverged(&self) -> bool {
        self.backlog.has_diverged()
    }

    /// Writes the snapshot again and erases the entries before it, because their files are damaged.
    pub fn rewrite_log(&mut self, now: Time) {
        self.snapshot_handler().rewrite_log(now)
    }
}
