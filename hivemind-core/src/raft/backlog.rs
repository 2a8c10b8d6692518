//! Applies committed entries, and waits if one needs data that this node cannot read.
//!
//! Such a replica is *stalled*. It still stores entries and votes. The failed command may have
//! changed a part of the state, so the replica goes back to a clone, and applies the entries since
//! then again. The stall ends in one of three ways:
//!
//! 1. The data is repaired. The replica tries the entry again at each tick.
//! 2. The replica gets a later state from the leader, and skips the commands up to there.
//! 3. No voter can read the data, so all stall at the same entry. The leader appends an *early*
//!    entry that says so. Each voter applies it before the entry that has failed, also after a
//!    restart.
//!
//! In each case, all voters reach the same state at the same index. The one exception is a replica
//! that applies the entry before it sees the early one. It has *diverged*: it applies nothing more
//! and creates no snapshot, until it has the state of the leader.

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;
use hivemind_records::store::ReadError;

use super::entry_panic::GroupPanic;
use super::log_entry::EntryContent;
use super::{RaftGroup, StateMachine};
use crate::context::Context;
use crate::error::UnknownData;
use crate::frame::STREAM_LIMIT;
use crate::ids::{NodeId, ProposalId};
use crate::time::Time;
use crate::wire::codec;
use crate::wire::command::Proposal;

/// A stalled replica has its log in memory. It takes no further entries while that has this size,
/// in bytes.
const MAX_STALLED_BYTES: usize = 256 << 20;

/// A checkpoint lasts for at most this many ticks. After each new one, the state copies every part
/// that it changes.
const CHECKPOINT_TICKS: u32 = 20;
/// With fewer entries, freeing a checkpoint takes less time than starting a job for that.
const MANY_ENTRIES: usize = 128;

type Entry = (u64, EntryContent);

/// An earlier state. Going back to it also undoes the upkeep of files, as a restart does. A repair
/// must drop it.
pub(super) struct Checkpoint<S> {
    state: S,
    /// The entries that were applied since.
    applied: Vec<Entry>,
    ticks: u32,
}

/// The committed entries that are not applied.
pub(super) struct Backlog<S> {
    pub(super) entries: VecDeque<Entry>,
    pub(super) checkpoint: Option<Checkpoint<S>>,
    /// The entry that has failed since the last tick.
    failed: Option<u64>,
    stalled_since: Option<Time>,
    /// The replica applies nothing, because the state that it has asked for must be later than its
    /// own.
    awaits_state: bool,
    /// The replica has applied an entry without the early one that belongs before it, or
    /// [differs](super::difference) in more than records.
    pub(super) has_diverged: bool,
    /// See [`RaftGroup::agreeing_voters`].
    pub(super) majority: Option<BTreeSet<NodeId>>,
    /// A later state, with its index.
    pub(super) shortcut: Option<(u64, S)>,
    /// The index of the snapshot that the state has come from.
    pub(super) base: u64,
    /// See [`RaftGroup::allow_commands`].
    allowed_bytes: usize,
    /// See [`RaftGroup::set_hung`].
    is_hung: bool,
}

impl<S: StateMachine> Backlog<S> {
    pub(super) fn new(base: u64) -> Self {
        Backlog {
            entries: VecDeque::new(),
            checkpoint: None,
            failed: None,
            stalled_since: None,
            awaits_state: false,
            has_diverged: false,
            majority: None,
            shortcut: None,
            base,
            allowed_bytes: 0,
            is_hung: false,
        }
    }

    pub(super) fn check_invariants(&self, applied: u64, committed: u64) {
        assert!(
            self.base <= applied,
            "the state never goes back behind its snapshot"
        );
        assert!(
            self.entries
                .back()
                .is_none_or(|(last, _)| *last <= committed),
            "only committed entries wait here"
        );
        if let Some(checkpoint) = &self.checkpoint
            && let Some(start) = self.checkpoint_index()
        {
            assert_eq!(
                start + checkpoint.applied.len() as u64,
                applied,
                "a checkpoint has all entries since its state"
            );
        }
    }

    fn can_take_shortcut(&self) -> bool {
        self.shortcut
            .as_ref()
            .zip(self.entries.back())
            .is_some_and(|((index, _), (last, _))| index <= last)
    }

    /// The next entry, unless the replica is stalled at it.
    fn next_entry(&self) -> Option<&EntryContent> {
        let (index, entry) = self.entries.front()?;
        (self.failed != Some(*index) && !self.awaits_state && !self.has_diverged).then_some(entry)
    }

    /// Whether an entry can be applied now.
    pub(super) fn has_work(&self) -> bool {
        let is_allowed = |entry: &EntryContent| {
            !S::RUNS_PROGRAM || self.allowed_bytes > 0 || !matches!(entry, EntryContent::Command(_))
        };
        self.next_entry().is_some_and(is_allowed) || self.can_take_shortcut()
    }

    /// The index to which the state may go back.
    pub(super) fn checkpoint_index(&self) -> Option<u64> {
        self.checkpoint
            .as_ref()?
            .applied
            .first()
            .map(|(index, _)| index - 1)
    }
}

/// What applied entries changed, and the outcomes of their proposals.
pub(super) struct ApplyResult<S: StateMachine> {
    pub(super) commands: Vec<S::Command>,
    pub(super) events: Vec<S::Event>,
    pub(super) outcomes: Vec<(ProposalId, S::Outcome)>,
}

/// Why an entry was not applied.
enum Halt {
    Unreadable,
    /// An early entry belongs before it, and is not known to be committed.
    AwaitsCommit,
    Unknown,
}

impl From<ReadError> for Halt {
    fn from(_: ReadError) -> Self {
        Halt::Unreadable
    }
}

impl<S: StateMachine> RaftGroup<S> {
    /// Whether the state is behind the log, and will stay so for now.
    pub(crate) fn is_stalled(&self) -> bool {
        self.backlog.stalled_since.is_some()
            || self.backlog.awaits_state
            || self.backlog.has_diverged
            || self.backlog.is_hung
    }

    /// The state of a program gets commands only when the owner allows it, up to about this size.
    /// Raft goes on without them.
    pub(crate) fn allow_commands(&mut self, bytes: usize) {
        self.backlog.allowed_bytes = bytes;
    }

    /// Whether committed commands wait only for [`RaftGroup::allow_commands`].
    pub(crate) fn has_waiting_commands(&self) -> bool {
        S::RUNS_PROGRAM && self.backlog.next_entry().is_some()
    }

    /// Whether a call of the program has taken so long that the replica counts as stalled.
    pub(crate) fn set_hung(&mut self, is_hung: bool) {
        self.backlog.is_hung = is_hung;
    }

    /// Whether the replica is stalled, or its disk cannot take the state of the leader. Other
    /// voters must answer its requests.
    pub(crate) fn stays_behind(&self) -> bool {
        self.is_stalled() || (!self.is_leader() && self.transfer_failure().is_some())
    }

    /// Call this at each tick.
    pub(super) fn tend_backlog(&mut self, now: Time) {
        // Their senders must wait for the results, and not give up with an unknown outcome.
        if self.has_waiting_commands() {
            self.progress_at = now;
        }
        self.backlog.failed = None;
        if let Some(checkpoint) = &mut self.backlog.checkpoint {
            checkpoint.ticks += 1;
            // A few entries copy little. And the checkpoint keeps what they have removed.
            let is_over = checkpoint.ticks >= CHECKPOINT_TICKS
                || checkpoint.applied.len() <= checkpoint.ticks as usize;
            if is_over && checkpoint.applied.len() < MANY_ENTRIES {
                self.backlog.checkpoint = None;
            } else if is_over {
                self.retire_checkpoint();
            }
        }
        self.drop_checkpoint_if_damaged();
    }

    /// Ends the checkpoint. It is the last owner of all that the state has changed since, so no
    /// command should wait until that is freed.
    pub(super) fn retire_checkpoint(&mut self) {
        if let Some(checkpoint) = self.backlog.checkpoint.take()
            && let Some(files) = &self.files
        {
            files.drop_later(Box::new(checkpoint));
        }
    }

    pub(super) fn drop_checkpoint_if_damaged(&mut self) {
        // The check visits each file, and an idle replica has no checkpoint.
        if self.backlog.checkpoint.is_none() {
            return;
        }
        if self.is_stalled()
            || self
                .state
                .as_ref()
                .and_then(S::region)
                .is_some_and(|region| region.is_damaged())
        {
            self.backlog.checkpoint = None;
        }
    }

    /// Since when the next entry has needed unreadable data.
    pub(crate) fn stalled_since(&self) -> Option<Time> {
        self.backlog.stalled_since
    }

    /// Whether any part of the state is known to differ from those of the other voters.
    pub(crate) fn has_diverged(&self) -> bool {
        self.backlog.has_diverged || self.backlog.majority.is_some()
    }

    /// See [`Backlog::awaits_state`].
    pub(crate) fn await_state(&mut self, awaits_state: bool) {
        self.backlog.awaits_state = awaits_state;
    }

    pub(super) fn is_log_full(&self) -> bool {
        self.is_stalled() && self.raft.entry_bytes() >= MAX_STALLED_BYTES
    }

    /// As a stalled leader, appends a command that all voters apply before the entry that has
    /// failed. Does nothing while another one waits.
    pub(crate) fn append_early(&mut self, command: S::Command, ctx: &Context<'_>) {
        let before = self.raft.applied_index() + 1;
        if self
            .raft
            .early_entries()
            .iter()
            .any(|early| early.before == before)
        {
            return;
        }
        // A later time would also be that of the entries in between.
        let Some(time) = self.state.as_ref().map(S::log_time) else {
            return;
        };
        let proposal = Proposal {
            id: self.next_internal_id(ctx),
            time,
            command,
        };
        self.raft.propose_early(before, codec::encode(&proposal));
        // The log lists the early entry only after the next poll. Until then, a new attempt must
        // not succeed without it.
        self.backlog.failed = Some(before);
    }

    /// Applies as many entries as possible. Returns the data of a newer version at which it has
    /// stopped.
    pub(super) fn apply_backlog(
        &mut self,
        result: &mut ApplyResult<S>,
        ctx: &Context<'_>,
    ) -> Option<UnknownData> {
        self.take_shortcut(result, ctx);
        while self.backlog.has_work()
            && let Some((index, entry)) = self.backlog.entries.pop_front()
        {
            debug_assert_eq!(
                index,
                self.raft.applied_index() + 1,
                "entries are applied in their order"
            );
            let applied = GroupPanic::name_entry(self.id, index, || {
                self.apply_early_entries(index, result, ctx)?;
                self.apply_entry(index, &entry, result, ctx)
            });
            match applied {
                Ok(()) => {
                    self.raft.set_applied_index(index);
                    if let Some(checkpoint) = &mut self.backlog.checkpoint {
                        checkpoint.applied.push((index, entry));
                    }
                }
                Err(Halt::Unknown) => {
                    self.backlog.entries.clear();
                    return Some(UnknownData::RaftEntry { index });
                }
                Err(halt) => {
                    self.backlog.entries.push_front((index, entry));
                    self.backlog.failed = Some(index);
                    if matches!(halt, Halt::Unreadable) {
                        self.return_to_checkpoint(result);
                    }
                }
            }
        }
        if self.backlog.failed.is_none() {
            self.backlog.stalled_since = None;
        } else if self.backlog.stalled_since.is_none() {
            self.backlog.stalled_since = Some(ctx.now.time);
            self.repair_counts.stalls += 1;
        }
        None
    }

    fn return_to_checkpoint(&mut self, result: &mut ApplyResult<S>) {
        let Checkpoint { state, applied, .. } = self
            .backlog
            .checkpoint
            .take()
            .expect("only a large state fails, and that has a checkpoint");
        let undone = applied
            .iter()
            .filter(|(_, entry)| matches!(entry, EntryContent::Command(_)))
            .count();
        result
            .outcomes
            .truncate(result.outcomes.len().saturating_sub(undone));
        self.state = Some(state);
        for (index, entry) in applied.into_iter().rev() {
            self.raft.set_applied_index(index - 1);
            self.backlog.entries.push_front((index, entry));
        }
    }

    fn apply_early_entries(
        &mut self,
        index: u64,
        result: &mut ApplyResult<S>,
        ctx: &Context<'_>,
    ) -> Result<(), Halt> {
        while let Some(early) = self
            .raft
            .early_entries()
            .iter()
            .find(|early| early.before == index || early.index == index)
            .cloned()
        {
            if early.index == index {
                // The data became readable here, after this node had told the leader otherwise.
                self.backlog.has_diverged |= early.before > self.backlog.base;
            } else if early.index <= self.raft.commit_index() {
                self.apply_encoded(&early.proposal, result, ctx)?;
                self.repair_counts.early_entries += 1;
            } else {
                return Err(Halt::AwaitsCommit);
            }
            self.backlog.checkpoint = None;
            self.raft.forget_early_entry(early.index);
        }
        Ok(())
    }

    fn apply_entry(
        &mut self,
        index: u64,
        entry: &EntryContent,
        result: &mut ApplyResult<S>,
        ctx: &Context<'_>,
    ) -> Result<(), Halt> {
        let effects_before = self.effects();
        let mut voters = BTreeSet::new();
        match entry {
            EntryContent::Nothing | EntryContent::ComparisonMarker => {}
            EntryContent::Unknown => return Err(Halt::Unknown),
            EntryContent::Command(bytes) => self.apply_encoded(bytes, result, ctx)?,
            EntryContent::ConfigurationChange(..) | EntryContent::LeaveJoint => {
                // raft-rs cannot go back to an earlier configuration.
                self.backlog.checkpoint = None;
                voters = self.needed_voters();
                self.apply_configuration(entry, result, ctx.now.time);
            }
        }
        self.members.departed_voters.clear();
        if !voters.is_empty() {
            self.members.departed_voters = &voters - &self.needed_voters();
        }
        self.note_effects(index, entry, effects_before, ctx.now.time);
        Ok(())
    }

    fn apply_encoded(
        &mut self,
        bytes: &Bytes,
        result: &mut ApplyResult<S>,
        ctx: &Context<'_>,
    ) -> Result<(), Halt> {
        // The decoder counts each integer with its full width, so the limit is far above that of a
        // proposal.
        let proposal = codec::decode::<Proposal<S::Command>, STREAM_LIMIT>(bytes)
            .map_err(|_| Halt::Unknown)?;
        if !S::is_supported(&proposal) {
            return Err(Halt::Unknown);
        }
        if S::RUNS_PROGRAM {
            // It reads no files, so it needs no checkpoint.
            self.backlog.allowed_bytes = self.backlog.allowed_bytes.saturating_sub(bytes.len());
        } else if S::HAS_LARGE_STATE && self.backlog.checkpoint.is_none() {
            self.backlog.checkpoint = self.state.clone().map(|state| Checkpoint {
                state,
                applied: Vec::new(),
                ticks: 0,
            });
        }
        Ok(self.apply_command(proposal, result, ctx)?)
    }

    /// Continues from a later state, as soon as the log is committed up to there.
    fn take_shortcut(&mut self, result: &mut ApplyResult<S>, ctx: &Context<'_>) {
        if !self.backlog.can_take_shortcut() {
            return;
        }
        let Some((last, state)) = self.backlog.shortcut.take() else {
            return;
        };
        // The replica may have recovered by itself meanwhile.
        if last <= self.raft.applied_index() {
            return;
        }
        while let Some((index, entry)) = self
            .backlog
            .entries
            .pop_front_if(|(index, _)| *index <= last)
        {
            self.apply_configuration(&entry, result, ctx.now.time);
            self.raft.forget_early_entry(index);
        }
        self.repair_counts.shortcuts += 1;
        self.install_snapshot(state, last, ctx.now.time);
        self.outdate_snapshot();
    }
}
