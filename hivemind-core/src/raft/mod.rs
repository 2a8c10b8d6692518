//! A Raft group: it replicates a state machine to several nodes.
//!
//! `RaftGroup` is the part of the group on one node, which is a voter or a learner. It does no I/O
//! and has no clock. The owner of a group does the following for each input:
//!
//! 1. It calls the method for the input, then `RaftGroup::process`.
//! 2. It handles the outputs until `RaftGroup::poll_output` returns `None`. Messages to other nodes
//!    are in the [`Context`]. If it called `append` or `change_voters` meanwhile, it continues with
//!    `process`.
//! 3. It makes the writes of each `GroupOutput::Persist` durable in their order, and then calls
//!    `RaftGroup::handle_persisted`. The group holds back all messages that depend on these writes
//!    until then.
//!
//! Any node can propose a command to any voter. The voter forwards it to the leader, whose owner
//! decides whether to append it to the log (`GroupOutput::Proposed`). All voters and learners apply
//! it after it is committed.
//!
//! # States
//!
//! | the node | stores entries and votes | applies entries | starts elections |
//! |---|---|---|---|
//! | waits for its first snapshot | no | no | no |
//! | is a voter or learner | yes | yes | as a voter |
//! | is stalled at unreadable data (`backlog`) | yes | no | as a voter |
//! | differs from the majority (`difference`) | yes | until one may depend on that | as a voter |
//! | has lost entries (`log_loss`) | yes, but votes only for a log that has them | yes | no |
//! | was removed (`members`) | yes | yes | no |
//! | has stopped at data of a newer version | no | no | no |
//!
//! # Why it is safe
//!
//! raft-rs decides which entries are committed. It relies on four rules, which debug builds assert:
//!
//! - A node votes once in a term, and sends nothing in a term before that term is durable
//!   (`raft_node`).
//! - The log has no gap, and no committed entry is replaced (`raft_log`).
//! - The state applies only committed entries, in their order (`backlog`).
//! - The state and raft-rs change their voters together (`ready`).
//!
//! Other nodes and the disk can break these rules. So `message_validation` and `recovery` check
//! their input first, and return errors.

mod backlog;
pub(crate) mod client;
mod comparison;
mod config;
pub(crate) mod configuration;
mod contacts;
mod difference;
pub(crate) mod entry_panic;
mod file_transfer;
mod flow_control;
mod flush;
mod forwarders;
pub(crate) mod job;
mod leadership;
mod log_clock;
pub(crate) mod log_entry;
pub(crate) mod log_loss;
mod log_tail;
mod members;
pub(crate) mod message_validation;
mod messages;
mod output;
mod pending_requests;
pub(crate) mod pending_timer;
mod proposals;
mod raft_log;
mod raft_node;
mod read_index;
mod read_quorum;
mod ready;
mod record_transfer;
mod recovery;
mod repair_counts;
pub(crate) mod replay;
mod response_time;
mod rounds;
mod slow_links;
mod snapshot_job;
pub(crate) mod snapshot_transfer;
mod snapshots;
mod startup;
mod state_machine;
mod state_transfer;
mod voters;

use std::collections::VecDeque;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_records::RegionState;
use hivemind_records::store::Files;
use raft::eraftpb::HardState;

use backlog::Backlog;
use comparison::Comparison;
use contacts::Contacts;
pub(crate) use difference::DifferingState;
pub(crate) use flush::Flush;
use forwarders::Forwarders;
pub use hivemind_types::error::SnapshotError;
use log_clock::LogClock;
pub(crate) use log_loss::LogLoss;
use log_tail::LogTail;
use members::Members;
pub(crate) use output::GroupOutput;
use pending_requests::PendingRequests;
use pending_timer::PendingTimer;
pub(crate) use raft_node::Progress;
use raft_node::{Offer, RaftNode};
pub use recovery::{LogEnd, RecoverError};
pub use repair_counts::RepairCounts;
pub(crate) use rounds::READER_ENTRIES;
use snapshot_job::SnapshotJobs;
use snapshots::Renewal;
pub(crate) use snapshots::{EncodedSnapshot, SnapshotBuilder, encode_snapshot};
pub(crate) use startup::{bootstrap_log, log_of_snapshot};
pub(crate) use state_machine::{NotApplied, SnapshotEncoder, StateMachine};
use state_transfer::StateReceiver;

use crate::context::Context;
use crate::error::UnknownData;
use crate::ids::{GroupId, NodeId, ProposalId};
use crate::storage::{RaftWrite, Write};
use crate::time::{Now, Time, Timestamp};
use crate::timers::Timer;
use crate::wire::command::Proposal;

/// The Raft index and term of the first snapshot of a group, which precedes all entries.
const BOOTSTRAP_POSITION: (u64, u64) = (1, 1);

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
    /// The time of the timer that notices a late round.
    round_timer: Option<Time>,
    comparison: Comparison<S>,
    clock: LogClock,
    /// The last proposal that sets the log clock back.
    clock_correction: Option<ProposalId>,
    outputs: VecDeque<GroupOutput<S>>,
    members: Members,
    /// The snapshot that is being encoded.
    snapshot_builder: Option<SnapshotBuilder<S>>,
    /// They take its place if the state runs a program.
    snapshot_jobs: SnapshotJobs,
    /// See [`RaftGroup::offered_state`].
    offer: Option<Box<Offer<S>>>,
    /// When a follower last needed a snapshot.
    snapshot_needed_at: Option<Time>,
    files: Option<Arc<dyn Files>>,
    /// `None` on a node without files.
    receiver: Option<StateReceiver<S>>,
    /// Whether the other voters know all [`PeerMessage`](crate::node_message::PeerMessage)s.
    pub(crate) has_peer_messages: bool,
    /// Whether the feature `v0-1-3` is on. Then the other voters can take digests, and know the
    /// other messages of that version.
    pub(crate) has_digests: bool,
    differing_state: Option<Box<DifferingState<S>>>,
    renewal: Renewal,
    pub(crate) repair_counts: RepairCounts,
    forwarders: Forwarders,
    contacts: Contacts,
    /// The leader and term of the last [`GroupOutput::LeaderChanged`].
    reported_leader: (Option<NodeId>, u64),
    /// The term in which this node is the leader.
    leading_term: Option<u64>,
    /// Set if the group stopped on this node, because it does not know this data.
    unknown_data: Option<UnknownData>,
    tick_timer: PendingTimer,
}

impl<S: StateMachine> RaftGroup<S> {
    fn arm_tick(&mut self, ctx: &mut Context<'_>) {
        self.tick_timer.arm_periodic(
            ctx.settings.raft.tick,
            Timer::RaftTick { group: self.id },
            ctx,
        );
    }

    /// The timer ends with its round. Otherwise, each lone write would wake the node once more.
    fn update_round_timer(&mut self, ctx: &mut Context<'_>) {
        let late_at = self.raft.rounds.late_at();
        if late_at == self.round_timer {
            return;
        }
        let timer = Timer::RaftRequests { group: self.id };
        if let Some(outdated) = std::mem::replace(&mut self.round_timer, late_at) {
            ctx.timers.cancel(outdated, timer);
        }
        if let Some(late_at) = late_at {
            ctx.timers.set(late_at, timer);
        }
    }

    fn persist(&mut self, number: u64, writes: Vec<RaftWrite>) {
        let writes = writes
            .into_iter()
            .map(|write| Write::Raft {
                group: self.id,
                write,
            })
            .collect();
        self.outputs
            .push_back(GroupOutput::Persist { number, writes });
    }

    /// Processes all pending work and its consequences.
    pub(crate) fn process(&mut self, ctx: &mut Context<'_>) {
        self.process_entries(ctx);
        if self.unknown_data.is_none() {
            self.start_snapshot_if_due(ctx);
        }
    }

    /// Like [`RaftGroup::process`], but it starts no snapshot.
    fn process_entries(&mut self, ctx: &mut Context<'_>) {
        while !self.process_log(ctx) {
            self.apply_committed(ctx);
        }
    }

    /// The part of [`RaftGroup::process`] that does not change or encode the state. Returns false
    /// if entries must be applied; then `process` must come before the next input.
    pub(crate) fn process_log(&mut self, ctx: &mut Context<'_>) -> bool {
        let overdue = self.raft.advance_rounds(ctx.now.time);
        self.send_raft_messages(overdue, ctx);
        self.append_held(ctx);
        while self.unknown_data.is_none()
            && !self.backlog.has_work()
            && let Some(ready) = self.raft.poll(ctx.now.time)
        {
            self.handle_ready(ready, ctx);
        }
        self.update_round_timer(ctx);
        if !self.backlog.has_work() && self.unknown_data.is_none() {
            self.update_leadership(ctx);
            self.answer_confirmed_reads(ctx);
            self.arm_request_timer(ctx);
        }
        if cfg!(debug_assertions) {
            self.check_invariants();
        }
        !self.backlog.has_work()
    }

    /// Runs after each input, so its time must not grow with the log or with the requests.
    fn check_invariants(&self) {
        self.raft.check_invariants();
        self.backlog
            .check_invariants(self.raft.applied_index(), self.raft.commit_index());
        assert_eq!(
            self.state.is_some(),
            self.raft.applied_index() > 0,
            "a state begins with a snapshot"
        );
        if self.state.is_none() {
            assert!(!self.raft.is_leader(), "a node without a state cannot lead");
            assert!(
                !self.members.is_removed,
                "a new learner waits until it is added"
            );
        }
    }

    /// Stops the group on this node. It must not apply anything after data that it does not know.
    fn stop(&mut self, data: UnknownData) {
        self.unknown_data = Some(data);
        self.outputs.push_back(GroupOutput::UnknownData(data));
    }

    pub(crate) fn poll_output(&mut self) -> Option<GroupOutput<S>> {
        self.outputs.pop_front()
    }

    /// Handles a timer. Timers that are not due have no effect.
    pub(crate) fn handle_tick_timer(&mut self, ctx: &mut Context<'_>) {
        if !self.tick_timer.fire(ctx.now.time) {
            return;
        }
        if !self.members.is_removed {
            self.advance_clock(ctx);
            self.step_down_if_disk_hangs(ctx);
            // Only the data of such groups is read without a leader.
            if S::HAS_LARGE_STATE
                && let Some((number, writes)) = self.raft.write_commit_index(ctx.now.time)
            {
                self.persist(number, writes);
            }
        }
        self.send_deferred(|_| true, ctx);
        self.tend_backlog(ctx.now.time);
        self.await_large_frames(ctx);
        self.continue_snapshots(ctx);
        self.tend_comparison(ctx);
        self.arm_tick(ctx);
    }

    /// Handles the durability of all writes up to `number`.
    pub(crate) fn handle_persisted(&mut self, number: u64, ctx: &mut Context<'_>) {
        let persisted = self.raft.on_persisted(number, ctx.now.time);
        self.send_raft_messages(persisted.messages, ctx);
        if let Some((state, index)) = persisted.installed {
            self.install_snapshot(state, index, ctx.now.time);
        }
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

    pub(crate) fn log_tail(&self) -> LogTail<'_, S> {
        LogTail {
            raft: &self.raft,
            state: self.state.as_ref(),
        }
    }

    /// What the disk of this voter or learner has lost, until it has the entries again.
    pub(crate) fn loss(&self) -> Option<LogLoss> {
        self.raft
            .loss()
            .filter(|loss| loss.is_unbounded() || !self.members.is_removed)
    }

    /// The id of this node.
    pub(crate) fn node(&self) -> NodeId {
        self.node
    }

    /// Whether all committed entries are applied.
    pub(crate) fn has_applied_all(&self) -> bool {
        self.raft.has_applied_all()
    }

    /// The encoded hard state of a log without entries: only the current term and vote.
    pub(crate) fn ballot(&self) -> Bytes {
        raft_log::protobuf_bytes(&HardState {
            commit: 0,
            ..self.raft.hard_state()
        })
    }

    /// The approximate size of the encoded state in bytes.
    pub(crate) fn state_bytes(&self) -> usize {
        self.raft.state_bytes()
    }

    /// The current time of the log clock.
    pub(crate) fn log_time(&self, ctx: &Context<'_>) -> Timestamp {
        self.log_time_at(ctx.now)
    }

    /// How far the log clock jumps with the next proposal, because the wall clock of this node is
    /// ahead. In milliseconds. `pending` is when this node proposed a command that is not applied
    /// yet. That command takes the jump up to then.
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

    /// The last entry in this node's log.
    pub(crate) fn last_index(&self) -> u64 {
        self.raft.last_index()
    }

    /// Starts the transfer of snapshots again whose recipients stopped requesting parts.
    pub(crate) fn retry_snapshots(&mut self, now: Time) {
        self.raft.retry_snapshots(now);
    }

    /// The start of the oldest write of entries or a snapshot that is not durable yet.
    pub(crate) fn oldest_log_write(&self) -> Option<Time> {
        self.raft.oldest_log_write()
    }
}

/// Queries for tests.
#[cfg(test)]
impl<S: StateMachine> RaftGroup<S> {
    /// The configuration of raft-rs, unless a snapshot from the leader is being written. raft-rs
    /// adopts its configuration before the state does.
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
