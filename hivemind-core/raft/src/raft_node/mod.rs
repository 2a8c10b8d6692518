//! Wraps raft-rs' `RawNode`. No other module uses it.
//!
//! The wrapper adds three things:
//! - Deterministic election timeouts, since raft-rs draws them from a thread-local random
//!   generator.
//! - Delayed messages: they wait until the writes that they depend on are durable (raft-rs'
//!   asynchronous ready).
//! - Validation of messages from the network before raft-rs handles them.
//!
//! A term or a vote is first *in memory*, then *written*, which means passed to the driver, and
//! then *durable*. A message waits for the last step. So a crash cannot take back what another node
//! has heard. A leader may send entries while it writes them, because raft-rs counts its own copy
//! only when that is durable.

mod config;
pub(crate) mod decisions;
mod elections;
mod flow_control;
pub(crate) mod log_tail;
mod lost_entries;
pub mod message_validation;
pub(crate) mod reads;
pub(crate) mod response_time;
pub(crate) mod rounds;
pub(crate) mod snapshot_transfer;
pub(crate) mod snapshots;

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use hivemind_types::File;
use hivemind_types::SmallMap;
use hivemind_types::ids::{GroupId, NodeId, ProposalId};
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::settings::Settings;
use hivemind_types::time::{Time, Timestamp};
use hivemind_types::wire::codec;
use hivemind_types::wire::event::VotingStatus;
use raft::eraftpb::{Entry, EntryType, HardState, Message, MessageType, Snapshot};
use raft::{RawNode, SnapshotStatus, StateRole};
use slog::{Discard, Logger, o};

use self::decisions::log_decision;
use self::flow_control::BulkAppends;
use self::message_validation::Receiver;
use self::reads::ReadMessage;
use self::rounds::Rounds;
use self::snapshot_transfer::{SnapshotReceiver, SnapshotSender};
use crate::log::log_entry::EntryContent;
use crate::log::raft_log::{EarlyEntry, RaftLog};
use crate::log::{log_entry, raft_log};
use crate::{LogLoss, RaftWrite, SnapshotChunk, VotingChange};

/// A follower has caught up if it lacks at most this many entries.
const CAUGHT_UP_LAG: u64 = 16;

/// How far a follower is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// The last Raft entry that it has acknowledged.
    pub matched: u64,
    /// The number of snapshot bytes that it has requested, if it is receiving a snapshot.
    pub received: u64,
}

pub(crate) struct RaftMessage {
    pub(crate) to: NodeId,
    pub(crate) content: RaftMessageBody,
}

pub(crate) enum RaftMessageBody {
    Raft(Bytes),
    /// Entries that must not delay heartbeats, or that must stay behind such entries.
    Bulk(Bytes),
    /// The first chunk of a snapshot, instead of the raft-rs message that contains it.
    SnapshotChunk(SnapshotChunk),
}

/// The work that raft-rs currently requests.
#[derive(Default)]
pub(crate) struct Ready {
    pub(crate) messages: Vec<RaftMessage>,
    pub(crate) persist: Option<(u64, Vec<RaftWrite>)>,
    pub(crate) committed: Vec<(u64, EntryContent)>,
    /// Whether a snapshot from the leader replaces the log.
    pub(crate) has_snapshot: bool,
}

/// The work that was waiting for durable writes.
pub(crate) struct PersistedWrites {
    pub(crate) messages: Vec<RaftMessage>,
    /// The snapshots from the leader among the writes.
    pub(crate) snapshots: Vec<Snapshot>,
}

/// A write that is not durable yet, with the work that waits for it.
struct PendingWrite {
    number: u64,
    /// The number of raft-rs' ready to which the write belongs, if any.
    ready: Option<u64>,
    messages: Vec<Message>,
    snapshot: Option<Snapshot>,
    /// Whether the write contains entries or a snapshot. Until it is durable, the node must not
    /// become the leader.
    has_log_entries: bool,
    since: Time,
    term: u64,
}

/// What became of a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StepResult {
    Handled,
    /// raft-rs ignored it, for example a late response from a removed voter.
    Ignored,
    /// It proves that this node has forgotten entries that it acknowledged.
    EntriesForgotten,
    /// It proves that the leader lacks entries that this node has committed.
    OtherHistory,
    /// It concerns only reads, so raft-rs has not seen it.
    Read(ReadMessage),
}

/// The Raft protocol state of one node.
pub(crate) struct RaftNode {
    pub(crate) group: GroupId,
    pub(crate) id: NodeId,
    seed: u64,
    raft: RawNode<RaftLog>,
    /// The last seen role, leader and term. Election timeouts depend on the number of changes.
    last_role: (StateRole, u64, u64),
    role_changes: u64,
    /// Whether this node has denied a voter its pre-vote since the last message of a leader.
    is_ahead_of_candidate: bool,
    /// The term at the start, and the number of ticks since. `None` after the first election, or
    /// contact with a leader.
    start: Option<(u64, u64)>,
    pending_writes: VecDeque<PendingWrite>,
    next_number: u64,
    /// The latest term that is known to be durable.
    durable_term: u64,
    /// The last hard state that was returned for writing.
    written: HardState,
    /// Set until the log has the entries again that its disk has lost.
    loss: Option<LogLoss>,
    /// The number of ticks for which a newer commit index has waited for a write.
    idle_ticks: u32,
    applied_index: u64,
    tick: Duration,
    /// How long the disk recently needed for a write of the log.
    write_latency: Duration,
    /// The snapshots that this leader is sending, by recipient.
    outgoing_snapshots: SmallMap<NodeId, SnapshotSender>,
    bulk_appends: BulkAppends,
    /// Only a region uses it. The control plane writes rarely, and all its voters wait for its
    /// events.
    pub(crate) rounds: Rounds,
    /// The snapshot that this node is receiving.
    incoming_snapshot: Option<SnapshotReceiver>,
    /// The files that the snapshot of the log names.
    snapshot_files: Vec<Arc<dyn File>>,
    /// See [`StateMachine::HAS_LARGE_STATE`](crate::StateMachine::HAS_LARGE_STATE).
    has_large_state: bool,
}

impl RaftNode {
    pub(crate) fn new(
        group: GroupId,
        id: NodeId,
        mut log: RaftLog,
        seed: u64,
        has_large_state: bool,
        settings: &Settings,
    ) -> Self {
        let applied_index = log.snapshot_index();
        let loss = if settings.has_bug(InjectedBug::LostEntriesIgnored) {
            None
        } else {
            LogLoss::of(log.hard_state())
        };
        let HardState {
            term, vote, commit, ..
        } = *log.hard_state();
        let written = HardState {
            term,
            vote,
            commit,
            ..HardState::default()
        };
        log.set_hard_state(written.clone());
        let config = config::config(id, settings, applied_index);
        let raft = RawNode::new(&config, log, &Logger::root(Discard, o!()))
            .expect("the configuration is valid, and a recovered log was checked");
        let last_role = (raft.raft.state, raft.raft.leader_id, raft.raft.term);
        RaftNode {
            group,
            id,
            seed: config::election_seed(group, seed, id),
            raft,
            last_role,
            role_changes: 0,
            is_ahead_of_candidate: false,
            start: Some((written.term, 0)),
            pending_writes: VecDeque::new(),
            next_number: 1,
            durable_term: written.term,
            written,
            loss,
            idle_ticks: 0,
            applied_index,
            tick: settings.raft.tick,
            write_latency: Duration::ZERO,
            outgoing_snapshots: SmallMap::new(),
            bulk_appends: BulkAppends::default(),
            rounds: Rounds::default(),
            incoming_snapshot: None,
            snapshot_files: Vec::new(),
            has_large_state,
        }
    }

    pub(crate) fn check_invariants(&self) {
        self.raft.store().check_invariants();
        assert!(
            self.applied_index <= self.commit_index(),
            "only committed entries are applied"
        );
        assert!(
            self.durable_term <= self.written.term,
            "a term is written before it is durable"
        );
        assert!(self.written.term <= self.term(), "the term never falls");
        assert!(
            self.loss.is_none() || self.raft.raft.state == StateRole::Follower,
            "a node that lacks entries only follows"
        );
        if self.pending_writes.is_empty() {
            assert_eq!(
                self.durable_term, self.written.term,
                "a new term has a pending write until it is durable"
            );
            assert!(
                self.snapshot_index() <= self.applied_index,
                "a durable snapshot is installed"
            );
        }
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.raft.raft.state == StateRole::Leader
    }

    pub(crate) fn leader(&self) -> Option<NodeId> {
        Some(NodeId::from_u64(self.raft.raft.leader_id)).filter(|leader| !leader.is_none())
    }

    pub(crate) fn term(&self) -> u64 {
        self.raft.raft.term
    }

    pub(crate) fn applied_index(&self) -> u64 {
        self.applied_index
    }

    pub(crate) fn snapshot_index(&self) -> u64 {
        self.raft.store().snapshot_index()
    }

    /// Whether all committed entries are applied.
    pub(crate) fn has_applied_all(&self) -> bool {
        self.applied_index >= self.raft.raft.raft_log.committed
    }

    /// Whether this node is the leader and has committed an entry in its term. Before that, it does
    /// not know all committed entries.
    pub(crate) fn is_established(&self) -> bool {
        self.is_leader() && self.raft.raft.commit_to_current_term()
    }

    /// The current term, vote and commit index.
    pub(crate) fn hard_state(&self) -> HardState {
        self.raft.raft.hard_state()
    }

    /// Whether a configuration change or a leadership transfer may be in progress.
    pub(crate) fn is_changing(&self) -> bool {
        rounds::is_changing(&self.raft.raft)
    }

    /// Whether a node is a voter or learner in raft-rs' configuration.
    pub(crate) fn is_in_configuration(&self, node: NodeId) -> bool {
        self.raft.raft.prs().get(node.as_u64()).is_some()
    }

    /// The entries that are not applied, in order.
    pub(crate) fn unapplied_entries(&self) -> impl Iterator<Item = EntryContent> {
        self.raft
            .store()
            .entries_above(self.applied_index)
            .iter()
            .map(|entry| log_entry::decode(entry.clone()).1)
    }

    /// Whether an unapplied entry makes a node a voter or learner.
    pub(crate) fn is_added_by_log(&self, node: NodeId) -> bool {
        let adds =
            |change: &VotingChange| change.node == node && change.status != VotingStatus::None;
        let entries = self.raft.store().entries_above(self.applied_index).iter();
        entries
            .filter(|entry| entry.get_entry_type() != EntryType::EntryNormal)
            .any(|entry| match log_entry::decode(entry.clone()).1 {
                EntryContent::ConfigurationChange(changes, _) => changes.iter().any(adds),
                _ => false,
            })
    }

    /// Whether a follower has almost all entries that are not deferred. Always false if it has not
    /// acknowledged any.
    pub(crate) fn has_caught_up(&self, node: NodeId) -> bool {
        let last = self
            .last_index()
            .saturating_sub(self.rounds.deferred_entries(node));
        self.raft
            .raft
            .prs()
            .get(node.as_u64())
            .is_some_and(|progress| {
                progress.matched > 0 && progress.matched + CAUGHT_UP_LAG >= last
            })
    }

    pub(crate) fn last_term(&self) -> u64 {
        self.raft.raft.raft_log.last_term()
    }

    pub(crate) fn last_index(&self) -> u64 {
        self.raft.raft.raft_log.last_index()
    }

    /// The last entry that a follower has acknowledged.
    pub(crate) fn matched(&self, node: NodeId) -> u64 {
        self.raft
            .raft
            .prs()
            .get(node.as_u64())
            .map_or(0, |progress| progress.matched)
    }

    /// Whether a leadership transfer is in progress.
    pub(crate) fn is_transferring_leadership(&self) -> bool {
        self.raft.raft.lead_transferee.is_some()
    }

    /// The start of the oldest pending write of entries or a snapshot.
    pub(crate) fn oldest_log_write(&self) -> Option<Time> {
        self.pending_writes
            .iter()
            .find(|write| write.has_log_entries)
            .map(|write| write.since)
    }

    /// Whether a quorum without this node has stored entries that are not durable here.
    pub(crate) fn is_overtaken(&self) -> bool {
        let log = &self.raft.raft.raft_log;
        log.committed > log.persisted
    }

    /// How long the disk recently needed for a write of the log.
    pub(crate) fn write_latency(&self) -> Duration {
        self.write_latency
    }

    /// The approximate size of the encoded state: the last snapshot plus the entries after it, in
    /// bytes.
    pub(crate) fn state_bytes(&self) -> usize {
        self.raft.store().state_bytes()
    }

    pub(crate) fn entry_bytes(&self) -> usize {
        self.raft.store().entry_bytes()
    }

    /// Whether a follower responded to an append or heartbeat message within the last election
    /// timeout.
    pub(crate) fn has_answered(&self, node: NodeId) -> bool {
        self.raft
            .raft
            .prs()
            .get(node.as_u64())
            .is_some_and(|progress| progress.recent_active)
    }

    pub(crate) fn progress(&self, node: NodeId) -> Progress {
        Progress {
            matched: self.matched(node),
            received: self
                .outgoing_snapshots
                .get(&node)
                .map_or(0, |sender| sender.requested_offset),
        }
    }

    pub(crate) fn has_pending_writes(&self) -> bool {
        !self.pending_writes.is_empty()
    }

    fn is_writing_log(&self) -> bool {
        self.pending_writes
            .iter()
            .any(|write| write.has_log_entries)
    }

    pub(crate) fn conf_state(&self) -> raft::eraftpb::ConfState {
        self.raft.raft.prs().conf().to_conf_state()
    }

    /// Whether no snapshot from the leader is being written. raft-rs adopts its configuration
    /// before the state does.
    pub(crate) fn is_installed(&self) -> bool {
        self.raft.snap().is_none()
            && self
                .pending_writes
                .iter()
                .all(|write| write.snapshot.is_none())
    }

    /// Advances raft-rs' clock by one tick.
    pub(crate) fn tick(&mut self) {
        // raft-rs panics if a node becomes the leader before its log is durable. While the disk
        // hangs, the node therefore starts no elections.
        if !self.is_leader() && self.is_writing_log() {
            return;
        }
        if self.loss.is_some() {
            return self.tick_without_campaign();
        }
        self.set_election_timeout();
        let reason = if self.is_leader() {
            "no quorum has responded within the election timeout"
        } else {
            "the election timeout has passed"
        };
        self.raft.tick();
        self.track_role(reason, None);
        self.campaign_after_start();
    }

    /// Does nothing on a follower.
    pub(crate) fn send_heartbeats(&mut self) {
        self.raft.ping();
    }

    fn track_role(&mut self, reason: &str, peer: Option<NodeId>) {
        let now = (
            self.raft.raft.state,
            self.raft.raft.leader_id,
            self.raft.raft.term,
        );
        if now != self.last_role {
            self.log_role(self.last_role.0, reason, peer);
            self.last_role = now;
            self.role_changes += 1;
        }
    }

    /// Starts an election immediately.
    pub(crate) fn campaign(&mut self, reason: &str) {
        if !self.is_writing_log() && self.loss.is_none() {
            // Fails if a committed configuration change is not applied yet. The next timeout tries
            // again.
            let _refused = self.raft.campaign();
            self.track_role(reason, None);
        }
    }

    /// Handles a raft-rs message from another node.
    ///
    /// # Errors
    /// The reason why the message is invalid. The sender is at fault.
    pub(crate) fn step(&mut self, from: NodeId, bytes: &Bytes) -> Result<StepResult, &'static str> {
        let receiver = Receiver {
            node: self.id,
            last_index: self.raft.raft.raft_log.last_index(),
            leader: self.leader(),
            is_leader: self.is_leader(),
            is_writing: self.is_writing_log(),
        };
        let message = message_validation::read(from, bytes, &receiver)?;
        if let Some(read) = self.as_read_message(&message)? {
            return Ok(StepResult::Read(read));
        }
        if message_validation::proves_forgotten_entries(&message, self.term(), receiver.last_index)
        {
            return Ok(StepResult::EntriesForgotten);
        }
        if self.contradicts_commit(&message) {
            return Ok(StepResult::OtherHistory);
        }
        self.end_loss_if_partner_is_whole(&message);
        if self.endangers_lost_entries(&message) {
            let reason = "this node has lost entries that the next leader could lack";
            log_decision!(self, peer = %from, reason, "refused to take part in an election");
            return Ok(StepResult::Ignored);
        }
        let last_sent = (message.get_msg_type() == MessageType::MsgAppend)
            .then(|| message.index + message.entries.len() as u64);
        let is_notice =
            last_sent == Some(message.index) && message.context == rounds::COMMIT_NOTICE;
        let term = message.term;
        let earlier_messages = self.raft.raft.msgs.len();
        self.note_candidate(&message);
        let kind = message.get_msg_type();
        let vote_request = self.as_vote_request(&message);
        let age = self.age_in_ticks(&message);
        let stepped = flow_control::intercept(&mut self.raft.raft, message)
            .and_then(|rest| rest.map_or(Ok(()), |message| self.raft.step(message)));
        self.raft.raft.election_elapsed = age.max(self.raft.raft.election_elapsed);
        if let Some(last_sent) = last_sent {
            self.limit_acknowledgement(last_sent);
        }
        // The leader must still hear of a gap, or of a later term.
        if is_notice && self.raft.raft.msgs.len() > earlier_messages {
            self.raft
                .raft
                .msgs
                .pop_if(|response| !response.reject && response.term == term);
        }
        self.track_role(decisions::reason_of(kind), Some(from));
        if let Some(request) = vote_request {
            self.log_vote(request, earlier_messages);
        }
        Ok(if stepped.is_ok() {
            StepResult::Handled
        } else {
            StepResult::Ignored
        })
    }

    /// Appends proposals: all of them, or none if raft-rs accepts none now. Returns whether it did.
    /// They count as one message in the limit of unacknowledged messages to a follower.
    pub(crate) fn propose(
        &mut self,
        proposals: impl Iterator<Item = (ProposalId, Vec<u8>)>,
    ) -> bool {
        let entry = |(id, data): (ProposalId, Vec<u8>)| Entry {
            context: codec::encode_exact(&id).into(),
            data: data.into(),
            ..Entry::default()
        };
        self.propose_entries(proposals.map(entry).collect())
    }

    /// This is not generic, so that raft-rs is compiled only in this crate.
    fn propose_entries(&mut self, entries: Vec<Entry>) -> bool {
        let mut message = Message {
            from: self.id.as_u64(),
            entries: entries.into(),
            ..Message::default()
        };
        message.set_msg_type(MessageType::MsgPropose);
        if message.entries.is_empty() {
            return true;
        }
        let is_appended = self.raft.raft.step(message).is_ok();
        flow_control::limit_all_followers(&mut self.raft.raft);
        is_appended
    }

    /// The size of the entries that this leader has not committed yet, in bytes.
    pub(crate) fn uncommitted_bytes(&self) -> usize {
        self.raft.raft.uncommitted_size()
    }

    pub(crate) fn commit_index(&self) -> u64 {
        self.raft.raft.raft_log.committed
    }

    /// See [`Rounds::advance`].
    pub(crate) fn advance_rounds(&mut self, now: Time) -> Vec<RaftMessage> {
        let messages = self.rounds.advance(&self.raft.raft, now);
        self.take_raft_messages(messages, now)
    }

    /// See [`Rounds::release`].
    pub(crate) fn release_deferred(
        &mut self,
        is_selected: impl Fn(NodeId) -> bool,
        now: Time,
    ) -> Vec<RaftMessage> {
        let messages = self.rounds.release(&self.raft.raft, is_selected, now);
        self.take_raft_messages(messages, now)
    }

    /// Appends an encoded proposal that is applied before the entry with this index.
    pub(crate) fn propose_early(&mut self, before: u64, proposal: Vec<u8>) {
        let _refused_during_transfer = self
            .raft
            .propose(log_entry::early_context(before), proposal);
    }

    pub(crate) fn early_entries(&self) -> &[EarlyEntry] {
        &self.raft.store().early
    }

    pub(crate) fn forget_early_entry(&mut self, index: u64) {
        self.raft
            .mut_store()
            .early
            .retain(|early| early.index != index);
    }

    /// Appends an entry without effect.
    pub(crate) fn propose_nothing(&mut self) {
        let _refused_during_transfer = self.raft.propose(Vec::new(), Vec::new());
    }

    /// Appends an entry at which the voters compare their replicas. Returns its index, unless
    /// raft-rs accepts none now.
    pub(crate) fn propose_marker(&mut self) -> Option<u64> {
        self.raft
            .propose(log_entry::COMPARISON_CONTEXT.to_vec(), Vec::new())
            .ok()?;
        Some(self.raft.raft.raft_log.last_index())
    }

    /// Appends a configuration change. Returns false if raft-rs accepts none now.
    pub(crate) fn propose_change(&mut self, changes: &[VotingChange], time: Timestamp) -> bool {
        let result = self.raft.propose_conf_change(
            time.0.to_be_bytes().to_vec(),
            log_entry::to_conf_change(changes),
        );
        match &result {
            Ok(()) => log_decision!(self, ?changes, "proposed a change of voters"),
            Err(reason) => log_decision!(self, ?changes, %reason, "cannot change the voters"),
        }
        result.is_ok()
    }

    /// Applies a committed configuration change. An empty change leaves the joint configuration.
    /// `is_removed` says whether this node is no longer a voter or learner afterwards.
    pub(crate) fn apply_change(&mut self, changes: &[VotingChange], is_removed: bool) {
        // raft-rs panics if the leader is not in its own configuration.
        if is_removed {
            self.step_down("this node was removed from the group");
        }
        self.raft
            .apply_conf_change(&log_entry::to_conf_change(changes))
            .expect("the replicated state has validated the change, and both change together");
    }

    /// Forgets the current leader. Called by a removed node, whose clock no longer advances. It may
    /// have to vote for a node that crashed before its removal was durable, and it refuses to vote
    /// while it knows a leader.
    pub(crate) fn forget_leader(&mut self, reason: &str) {
        if self.raft.raft.leader_id != raft::INVALID_ID && !self.is_leader() {
            self.raft
                .raft
                .become_follower(self.raft.raft.term, raft::INVALID_ID);
            self.track_role(reason, None);
        }
    }

    /// Gives up leadership. The other voters elect a new leader after an election timeout.
    pub(crate) fn step_down(&mut self, reason: &str) {
        if self.is_leader() {
            self.raft
                .raft
                .become_follower(self.raft.raft.term, raft::INVALID_ID);
            self.track_role(reason, None);
        }
    }

    pub(crate) fn transfer_leadership(&mut self, to: NodeId) {
        let before = self.raft.raft.lead_transferee;
        self.raft.transfer_leader(to.as_u64());
        if self.is_transferring_leadership() && self.raft.raft.lead_transferee != before {
            log_decision!(self, peer = %to, "transferring leadership");
        }
    }

    /// Tells raft-rs that messages to a node may be lost, so that it sends them again.
    pub(crate) fn report_unreachable(&mut self, node: NodeId) {
        if !self.is_leader() {
            return;
        }
        self.raft.report_unreachable(node.as_u64());
        if self.outgoing_snapshots.remove(&node).is_some() {
            self.raft
                .report_snapshot(node.as_u64(), SnapshotStatus::Failure);
        }
    }

    /// Tells raft-rs that all entries up to `index` are applied.
    pub(crate) fn set_applied_index(&mut self, index: u64) {
        self.applied_index = index;
        // A replica that rolls back to a checkpoint applies only commands again, which do not
        // concern raft-rs.
        if index >= self.raft.raft.raft_log.applied {
            self.raft.advance_apply_to(index);
        }
    }

    /// Returns the next work from raft-rs. The caller must complete it before the next call.
    pub(crate) fn poll(&mut self, now: Time) -> Option<Ready> {
        if !self.raft.has_ready() {
            return None;
        }
        let mut ready = self.raft.ready();
        let mut work = Ready {
            committed: ready
                .take_committed_entries()
                .into_iter()
                .map(log_entry::decode)
                .collect(),
            has_snapshot: !ready.snapshot().is_empty(),
            ..Ready::default()
        };
        let mut immediate = flow_control::join_appends(ready.take_messages());
        let mut delayed = ready.take_persisted_messages();
        // The only voter becomes the leader before its new term is durable. If it sent entries now
        // and crashed, it could later send different entries in the same term.
        if self.raft.raft.term > self.durable_term {
            delayed.append(&mut immediate);
        }
        if self.has_large_state {
            immediate = self.rounds.dispatch(&self.raft.raft, immediate, now);
        }
        // These only prove that this node is alive. On slow disks, the leader would otherwise lose
        // its quorum.
        let heartbeat_responses = delayed.extract_if(.., |message| {
            message.get_msg_type() == MessageType::MsgHeartbeatResponse
                && message.term <= self.durable_term
        });
        immediate.extend(heartbeat_responses);
        let number = ready.number();
        let has_log_entries = !ready.entries().is_empty() || !ready.snapshot().is_empty();
        let (writes, snapshot) = self.writes_for(&mut ready);
        self.raft.advance_append_async(ready);
        if !writes.is_empty() {
            work.persist = Some((
                self.add_pending_write(Some(number), delayed, snapshot, has_log_entries, now),
                writes,
            ));
        } else if let Some(last) = self.pending_writes.back_mut() {
            last.ready = Some(number);
            last.messages.append(&mut delayed);
        } else {
            self.raft.on_persist_ready(number);
            immediate.append(&mut delayed);
        }
        work.messages = self.take_raft_messages(immediate, now);
        Some(work)
    }

    /// The writes that a ready requires. A changed commit index alone is written together with the
    /// next entries.
    fn writes_for(&mut self, ready: &mut raft::Ready) -> (Vec<RaftWrite>, Option<Snapshot>) {
        let mut writes = Vec::new();
        let snapshot = Some(ready.snapshot().clone()).filter(|snapshot| !snapshot.is_empty());
        let entries = ready.take_entries();
        let hard_state = ready
            .hs()
            .cloned()
            .unwrap_or_else(|| self.raft.store().hard_state().clone());
        let store = self.raft.mut_store();
        if let Some(snapshot) = &snapshot {
            writes.push(raft_log::snapshot_write(snapshot));
            writes.push(RaftWrite::Compact {
                below: snapshot.get_metadata().index + 1,
            });
            store.install(snapshot.clone());
        }
        store.append(&entries);
        store.set_hard_state(hard_state.clone());
        let voted = (hard_state.term, hard_state.vote) != (self.written.term, self.written.vote);
        let has_grown = !entries.is_empty() || snapshot.is_some();
        if voted || has_grown {
            let is_repaired = has_grown && self.end_loss_if_repaired();
            let has_changed = is_repaired || hard_state != self.written;
            self.written = hard_state;
            let changed = has_changed.then(|| self.hard_state_for_disk());
            writes.push(raft_log::log_write(changed.as_ref(), &entries));
            self.idle_ticks = 0;
        }
        (writes, snapshot)
    }

    /// Writes the commit index if no entries have followed it for some ticks. Otherwise, a node
    /// that restarts without a majority would not apply the last entries. Call it once per tick.
    pub(crate) fn write_commit_index(&mut self, now: Time) -> Option<(u64, Vec<RaftWrite>)> {
        const IDLE_TICKS: u32 = 10;
        let hard_state = self.raft.store().hard_state();
        let is_waiting = *hard_state != self.written && self.pending_writes.is_empty();
        self.idle_ticks = if is_waiting { self.idle_ticks + 1 } else { 0 };
        if self.idle_ticks < IDLE_TICKS {
            return None;
        }
        self.written = hard_state.clone();
        Some((
            self.persist(now),
            vec![raft_log::log_write(Some(&self.hard_state_for_disk()), &[])],
        ))
    }

    /// Registers writes that do not come from raft-rs, and returns their number.
    pub(crate) fn persist(&mut self, now: Time) -> u64 {
        self.add_pending_write(None, Vec::new(), None, false, now)
    }

    fn add_pending_write(
        &mut self,
        ready: Option<u64>,
        messages: Vec<Message>,
        snapshot: Option<Snapshot>,
        has_log_entries: bool,
        since: Time,
    ) -> u64 {
        let number = self.next_number;
        self.next_number += 1;
        let term = self.written.term;
        self.pending_writes.push_back(PendingWrite {
            number,
            ready,
            messages,
            snapshot,
            has_log_entries,
            since,
            term,
        });
        number
    }

    /// Completes the work that waited for the writes up to `number`, which are now durable.
    pub(crate) fn on_persisted(&mut self, number: u64, now: Time) -> PersistedWrites {
        let mut persisted = PersistedWrites {
            messages: Vec::new(),
            snapshots: Vec::new(),
        };
        while let Some(done) = self
            .pending_writes
            .pop_front_if(|write| write.number <= number)
        {
            self.durable_term = self.durable_term.max(done.term);
            if done.has_log_entries || done.ready.is_some() {
                self.write_latency = now.since(done.since).max(self.write_latency * 7 / 8);
            }
            if let Some(ready) = done.ready {
                self.raft.on_persist_ready(ready);
            }
            persisted.snapshots.extend(done.snapshot);
            persisted
                .messages
                .extend(self.take_raft_messages(done.messages, now));
        }
        persisted
    }

    fn take_raft_messages(&mut self, messages: Vec<Message>, now: Time) -> Vec<RaftMessage> {
        let mut outgoing = Vec::with_capacity(messages.len());
        for message in messages {
            // A pre-vote names a term that has not begun, and promises nothing.
            let is_pre_vote = matches!(
                message.get_msg_type(),
                MessageType::MsgRequestPreVote | MessageType::MsgRequestPreVoteResponse
            );
            debug_assert!(
                is_pre_vote || message.term <= self.durable_term,
                "a message waits until its term is durable"
            );
            let to = NodeId::from_u64(message.to);
            let content = if message.get_msg_type() == MessageType::MsgSnapshot {
                RaftMessageBody::SnapshotChunk(self.start_snapshot_transfer(to, message, now))
            } else if self.has_large_state && self.bulk_appends.is_bulk(&self.raft.raft, &message) {
                RaftMessageBody::Bulk(raft_log::protobuf_bytes(&message))
            } else {
                RaftMessageBody::Raft(raft_log::protobuf_bytes(&message))
            };
            outgoing.push(RaftMessage { to, content });
        }
        outgoing
    }
}
