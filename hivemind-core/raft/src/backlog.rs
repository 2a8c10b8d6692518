//! Committed entries wait here, for long if one needs data that this node cannot read.
//!
//! Such a replica is *stalled*. It still stores entries and votes. The failed command may have
//! changed a part of the state, so the replica rolls back to a clone, and applies the entries since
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

use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use crate::StateMachine;
use crate::group_core::GroupCore;
use crate::log::log_entry::EntryContent;
use crate::snapshots::Snapshots;

/// A stalled replica has its log in memory. It takes no further entries while that has this size,
/// in bytes.
const MAX_STALLED_BYTES: usize = 256 << 20;
/// A follower takes no entries while its [backlog](Snapshots::disk_backlog) exceeds this.
/// The leader delays writers sooner, so this concerns only a disk that is slower than the leader's.
const MAX_DISK_BACKLOG: u64 = 8;

/// A checkpoint lasts for at most this many ticks. After each new one, the state copies every part
/// that it changes.
const CHECKPOINT_TICKS: u32 = 20;
/// With fewer entries, freeing a checkpoint takes less time than starting a job for that.
const MANY_ENTRIES: usize = 128;

type Entry = (u64, EntryContent);

/// An earlier state. Rolling back to it also undoes the maintenance of files, as a restart does. A
/// repair must drop it.
pub(crate) struct Checkpoint<S> {
    pub(crate) state: S,
    /// The entries that were applied since.
    pub(crate) applied: Vec<Entry>,
    pub(crate) ticks: u32,
}

/// The committed entries that are not applied.
pub struct Backlog<S> {
    pub(crate) entries: VecDeque<Entry>,
    pub(crate) checkpoint: Option<Checkpoint<S>>,
    /// The entry that has failed since the last tick.
    pub(crate) failed: Option<u64>,
    pub(crate) stalled_since: Option<Time>,
    /// The replica applies nothing, because the state that it has asked for must be later than its
    /// own.
    awaits_state: bool,
    /// The replica has applied an entry without the early one that belongs before it, or
    /// [differs](crate::comparison) in more than records.
    pub(crate) has_diverged: bool,
    /// See [`Backlog::agreeing_voters`].
    pub(crate) majority: Option<BTreeSet<NodeId>>,
    /// A later state, with its index.
    pub(crate) shortcut: Option<(u64, S)>,
    /// The index of the snapshot that the state has come from.
    pub(crate) base: u64,
    /// See [`Backlog::allow_commands`].
    pub(crate) allowed_bytes: usize,
    /// See [`Backlog::set_hung`].
    is_hung: bool,
}

impl<S: StateMachine> Backlog<S> {
    pub(crate) fn new(base: u64) -> Self {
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

    pub(crate) fn check_invariants(&self, applied: u64, committed: u64) {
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

    pub(crate) fn can_take_shortcut(&self) -> bool {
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
    pub(crate) fn has_work(&self) -> bool {
        let is_allowed = |entry: &EntryContent| {
            !S::RUNS_PROGRAM || self.allowed_bytes > 0 || !matches!(entry, EntryContent::Command(_))
        };
        self.next_entry().is_some_and(is_allowed) || self.can_take_shortcut()
    }

    /// The index to which the state may roll back.
    pub(crate) fn checkpoint_index(&self) -> Option<u64> {
        self.checkpoint
            .as_ref()?
            .applied
            .first()
            .map(|(index, _)| index - 1)
    }

    pub(crate) fn is_stalled(&self) -> bool {
        self.stalled_since.is_some() || self.awaits_state || self.has_diverged || self.is_hung
    }

    /// The state of an application gets commands only when the owner allows it, up to about this
    /// size. Raft goes on without them.
    pub fn allow_commands(&mut self, bytes: usize) {
        self.allowed_bytes = bytes;
    }

    /// Whether committed commands wait only for [`Backlog::allow_commands`].
    pub fn has_waiting_commands(&self) -> bool {
        S::RUNS_PROGRAM && self.next_entry().is_some()
    }

    /// Whether a call of the application has taken so long that the replica counts as stalled.
    pub fn set_hung(&mut self, is_hung: bool) {
        self.is_hung = is_hung;
    }

    /// Call this at each tick.
    pub(crate) fn tick(&mut self, core: &GroupCore<S>) {
        self.failed = None;
        if let Some(checkpoint) = &mut self.checkpoint {
            checkpoint.ticks += 1;
            // A few entries copy little. And the checkpoint keeps what they have removed.
            let is_over = checkpoint.ticks >= CHECKPOINT_TICKS
                || checkpoint.applied.len() <= checkpoint.ticks as usize;
            if is_over && checkpoint.applied.len() < MANY_ENTRIES {
                self.checkpoint = None;
            } else if is_over {
                self.retire_checkpoint(core);
            }
        }
        self.drop_checkpoint_if_damaged(core);
    }

    /// Ends the checkpoint. It is the last owner of all that the state has changed since, so no
    /// command should wait until that is freed.
    pub(crate) fn retire_checkpoint(&mut self, core: &GroupCore<S>) {
        if let Some(checkpoint) = self.checkpoint.take()
            && let Some(files) = &core.files
        {
            files.drop_later(Box::new(checkpoint));
        }
    }

    pub(crate) fn drop_checkpoint_if_damaged(&mut self, core: &GroupCore<S>) {
        // The check visits each file, and an idle replica has no checkpoint.
        if self.checkpoint.is_none() {
            return;
        }
        if self.is_stalled() || core.state.as_ref().is_some_and(S::is_damaged) {
            self.checkpoint = None;
        }
    }

    /// Since when the next entry has needed unreadable data.
    pub fn stalled_since(&self) -> Option<Time> {
        self.stalled_since
    }

    pub(crate) fn has_diverged(&self) -> bool {
        self.has_diverged || self.majority.is_some()
    }

    /// While this is set, the replica applies nothing, because it has asked for a later state.
    pub fn await_state(&mut self, awaits_state: bool) {
        self.awaits_state = awaits_state;
    }

    pub(crate) fn is_log_full(&self, core: &GroupCore<S>, snapshots: &Snapshots<S>) -> bool {
        snapshots.disk_backlog(core) > MAX_DISK_BACKLOG
            || (self.is_stalled() && core.raft.entry_bytes() >= MAX_STALLED_BYTES)
    }

    /// Whether the replica is known to need another voter. Records that all voters have lost do not
    /// count.
    pub(crate) fn is_copy_impaired(&self, core: &GroupCore<S>) -> bool {
        let needs_repair = core.state.as_ref().is_some_and(S::needs_repair);
        self.is_stalled() || self.has_diverged() || needs_repair
    }

    /// The voters from which this replica differs. Empty after a restart. `None`: no comparison has
    /// found a difference.
    pub fn agreeing_voters(&self) -> Option<&BTreeSet<NodeId>> {
        self.majority.as_ref()
    }

    /// The state, for changes that a return to the checkpoint must not undo.
    pub(crate) fn state_for_repair<'a>(&mut self, core: &'a mut GroupCore<S>) -> Option<&'a mut S> {
        self.drop_checkpoint_if_damaged(core);
        core.state.as_mut()
    }
}
