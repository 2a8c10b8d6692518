//! Creates snapshots when they are due.
//!
//! A snapshot is *due*, then *being encoded* from a clone of the state, and then *stored*. Its
//! write comes before the one that compacts the log. So after a crash, the disk has either the
//! snapshot or the entries that it covers.
//!
//! A state that may be large is encoded in a [job](snapshot_job). The control plane encodes
//! its state in chunks, one per tick.

mod snapshot_job;

use std::sync::Arc;
use std::time::Duration;

use hivemind_types::File;
use hivemind_types::ids::Index;
use hivemind_types::rng::split_mix;
use hivemind_types::settings::RaftSettings;
use hivemind_types::time::Time;

use self::snapshot_job::{SnapshotJobs, SnapshotPlan};
use crate::group_core::GroupCore;
use crate::{
    Backlog, EncodedSnapshot, Environment as _, Job, SnapshotBuilder, StateMachine, StateTransfer,
};

/// The number of bytes that are encoded at a time. This takes about a millisecond.
const CHUNK_BYTES: usize = 256 << 10;
/// The log keeps this fraction of the entries between two snapshots: a quarter.
const KEPT_FRACTION: u64 = 4;
/// While a snapshot is being sent, the log keeps at most this many times the entries between two
/// snapshots.
const MAX_KEPT_FACTOR: u64 = 8;

/// The size of log entries in bytes after which a snapshot is due. Until then they count as part of
/// the state's size.
const MAX_ENTRY_BYTES: usize = 8 << 20;
/// If the state may be large, the log has this many times the entries of the settings.
const LARGE_STATE_FACTOR: u64 = 64;
/// The manifest of a region usually has at most this many bytes. The idempotency records of many
/// requests make it larger.
const USUAL_MANIFEST_BYTES: usize = 4 << 20;
/// For each further byte, the next manifest waits until it frees this many more.
const GAIN_FACTOR: usize = 4;
/// The limit of that in bytes, because a restart applies the whole log.
const MAX_EXTRA_GAIN: usize = 32 << 20;
/// Entries beyond this size count as [backlog](Snapshots::disk_backlog), for the same reason.
const USUAL_LOG_BYTES: usize = 32 << 20;
/// A manifest copies the records in memory, so it waits for a flush with a larger backlog.
const MAX_COPIED_BACKLOG: u64 = 1;
/// A large snapshot stays in memory for this time after a follower needed it, so that an
/// interrupted transfer can continue.
const SNAPSHOT_RETENTION: Duration = Duration::from_secs(30);
/// How often a group compares the files of its state with those of its snapshot.
const FILE_REVIEW_INTERVAL: Duration = Duration::from_secs(1);

/// A region that has changed replaces its snapshot and its log after this time, so that removed
/// records leave them.
const ERASURE_INTERVAL: Duration = Duration::from_hours(1);

/// A transfer that makes progress starts again if the region has shrunk by this fraction: a
/// quarter.
const OBSOLETE_FRACTION: u64 = 4;

/// A follower postpones a snapshot without disk space by this time. After a start, the leader
/// offers its own state within it.
const POSTPONEMENT: Duration = Duration::from_secs(10);
/// A snapshot below this fraction of the memory for records is never postponed, because it frees
/// more disk space than it takes.
const SMALL_FRACTION: u64 = 32;

/// The reasons for a snapshot besides the length of the log.
struct Renewal {
    /// Whether the next snapshot is due at once.
    is_due: bool,
    /// Whether it must keep no older entry on the disk.
    erases_log: bool,
    /// When the last such snapshot began, and the position of its state.
    erased: (Time, Index),
    reviewed_at: Time,
    started_at: Time,
    /// A follower begins no snapshot before this time.
    postponed_until: Time,
    /// The size of the records in the last snapshot, in bytes.
    data_bytes: u64,
    /// The same for the largest snapshot that a follower may still be fetching.
    sent_bytes: u64,
}

impl Renewal {
    fn new(now: Time) -> Self {
        Renewal {
            is_due: false,
            erases_log: false,
            erased: (now, Index(0)),
            reviewed_at: now,
            started_at: now,
            postponed_until: Time::ZERO,
            data_bytes: 0,
            sent_bytes: 0,
        }
    }
}

/// The snapshots that this node creates of its own state.
pub struct Snapshots<S: StateMachine> {
    /// The snapshot that is being encoded.
    builder: Option<SnapshotBuilder<S>>,
    /// They take its place if the state may be large.
    pub(crate) jobs: SnapshotJobs,
    /// When a follower last needed a snapshot.
    needed_at: Option<Time>,
    renewal: Renewal,
}

impl<S: StateMachine> Snapshots<S> {
    pub(crate) fn new(now: Time) -> Self {
        Snapshots {
            builder: None,
            jobs: SnapshotJobs::new(now),
            needed_at: None,
            renewal: Renewal::new(now),
        }
    }

    /// Whether a small state is being encoded, a part at each tick.
    pub fn is_encoding_snapshot(&self) -> bool {
        self.builder.is_some()
    }

    /// The snapshot that is being encoded must not be stored.
    pub(crate) fn discard_coming_snapshot(&mut self) {
        self.builder = None;
        self.jobs.discard();
    }

    /// The next snapshot does not wait for a long log, nor for the pause after the last one.
    pub fn request_snapshot(&mut self) {
        self.renewal.is_due = true;
    }

    /// Why the last snapshot of an application's state has failed.
    pub fn snapshot_failure(&self) -> Option<&str> {
        self.jobs.failure.as_deref()
    }

    /// While this is set, the state of an application gets no snapshot just because time has
    /// passed.
    pub fn keep_short_log(&mut self, keeps_log: bool) {
        self.jobs.keeps_short_log = keeps_log;
    }

    /// How far the running flush or manifest is behind the writers, in the units of
    /// [`flush_backlog`](crate::LocalStorage::flush_backlog). 0 if neither is running.
    pub(crate) fn disk_backlog(&self, core: &GroupCore<S>) -> u64 {
        // The snapshot of an application may hang in its own code, and must not stop its commands.
        if S::RUNS_PROGRAM {
            return 0;
        }
        let Some(state) = &core.state else {
            return 0;
        };
        let flush_backlog = state.flush_backlog();
        if flush_backlog == 0 && self.jobs.index().is_none() {
            return 0;
        }
        let entry_bytes = core.raft.entry_bytes();
        let snapshot_bytes = core.raft.state_bytes() - entry_bytes;
        let excess = entry_bytes.saturating_sub(USUAL_LOG_BYTES.max(snapshot_bytes));
        flush_backlog.max((excess / MAX_ENTRY_BYTES) as u64)
    }

    /// A job that the owner must run.
    pub fn take_job(&mut self) -> Option<Job> {
        self.jobs.unstarted.take()
    }

    /// Set if the snapshot of the region `name` does not end. Without an application, only the disk
    /// can be at fault.
    pub fn hanging_snapshot(&self, name: &str, now: Time) -> Option<String> {
        let problem = || {
            format!(
                "a snapshot of the region {name} does not end on this host, so its log grows; check the disk, and restart the daemon"
            )
        };
        self.jobs.is_overdue(now).then(problem)
    }

    /// The snapshot names files that the state has replaced, or keeps removed records on the disk.
    pub(crate) fn outdate_snapshot(&mut self, core: &mut GroupCore<S>) {
        core.raft.release_snapshot();
        self.renewal.is_due = true;
        self.renewal.erases_log = true;
    }
}

/// Creates and stores snapshots, and compacts the log.
pub(crate) struct SnapshotHandler<'a, S: StateMachine> {
    pub(crate) core: &'a mut GroupCore<S>,
    pub(crate) backlog: &'a mut Backlog<S>,
    pub(crate) transfer: &'a StateTransfer<S>,
    pub(crate) snapshots: &'a mut Snapshots<S>,
}

impl<S: StateMachine> SnapshotHandler<'_, S> {
    /// Starts a snapshot if the log is long enough, or if a follower needs a newer one.
    pub(crate) fn start_snapshot_if_due(&mut self, ctx: &mut S::Context<'_>) {
        // A restart must not begin with a state that differs from those of the others.
        if self.backlog.has_diverged() {
            return;
        }
        // A follower could not get a file that is damaged.
        let has_damaged_files = || self.core.state.as_ref().is_some_and(S::has_damaged_files);
        let is_needed = self.core.raft.take_snapshot_needed() && !has_damaged_files();
        if is_needed || self.core.raft.is_sending_snapshot() {
            self.snapshots.needed_at = Some(ctx.now().time);
        }
        // Its snapshot may be the needed one. If not, the follower asks again.
        if self.finish_snapshot_job(ctx) {
            return;
        }
        let behind = self
            .core
            .raft
            .applied_index()
            .saturating_sub(self.core.raft.snapshot_index());
        let entry_bytes = self.core.raft.entry_bytes();
        let is_log_long = self.is_log_long(behind, &ctx.settings().raft);
        let is_urgent = is_needed || self.snapshots.renewal.is_due;
        let is_due = match S::RUNS_PROGRAM {
            true => self
                .snapshots
                .jobs
                .is_due(is_urgent, is_log_long, entry_bytes, ctx.now().time),
            false => (is_urgent || is_log_long) && self.snapshots.jobs.index().is_none(),
        };
        let is_new = behind > 0 || (is_needed && self.core.raft.can_restore_snapshot());
        let is_postponed =
            ctx.now().time < self.snapshots.renewal.postponed_until && !self.core.raft.is_leader();
        if !is_new || !is_due || is_postponed || self.snapshots.builder.is_some() {
            return;
        }
        if is_needed || !self.must_flush_first(ctx) {
            self.start_snapshot(behind, ctx);
        }
    }

    /// Whether a manifest would copy many records that are on their way to files.
    fn must_flush_first(&mut self, ctx: &mut S::Context<'_>) -> bool {
        if S::RUNS_PROGRAM || self.core.raft.entry_bytes() < MAX_ENTRY_BYTES {
            return false;
        }
        let backlog = |core: &GroupCore<S>| core.state.as_ref().map_or(0, S::flush_backlog);
        // A restart applies the whole log before a tick can start the flush.
        if backlog(self.core) == 0 && self.transfer.catch_up().is_none() {
            self.maintain_files(ctx);
        }
        backlog(self.core) > MAX_COPIED_BACKLOG
    }

    /// `behind` is the number of applied entries since the last snapshot.
    fn is_log_long(&self, behind: u64, settings: &RaftSettings) -> bool {
        let entry_bytes = self.core.raft.entry_bytes();
        // A snapshot of a large state must be worth its time.
        let is_worthwhile =
            !S::HAS_LARGE_STATE || entry_bytes >= (self.core.raft.state_bytes() - entry_bytes) / 2;
        // A state with files waits a little for the moment at which its snapshot is small.
        let max_entry_bytes = if self.core.raft.snapshot_files().is_empty() {
            MAX_ENTRY_BYTES
        } else {
            MAX_ENTRY_BYTES * 2 + self.extra_gain()
        };
        let is_due = behind >= self.snapshot_interval(settings) || entry_bytes >= max_entry_bytes;
        is_due && is_worthwhile
    }

    fn start_snapshot(&mut self, behind: u64, ctx: &S::Context<'_>) {
        let Some(state) = &self.core.state else {
            return;
        };
        // The same index is only encoded again for a follower, and is not stored.
        let erases_log = behind > 0 && std::mem::take(&mut self.snapshots.renewal.erases_log);
        self.snapshots.renewal.is_due &= behind == 0;
        self.snapshots.renewal.data_bytes = state.data_bytes();
        if erases_log {
            self.snapshots.renewal.erased = (ctx.now().time, state.position());
        }
        let index = self.core.raft.applied_index();
        if !S::HAS_LARGE_STATE {
            let mut builder = SnapshotBuilder::new(state.clone(), index);
            builder.erases_log = erases_log;
            self.snapshots.builder = Some(builder);
            return self.continue_snapshot(ctx);
        }
        let expected_bytes = self.core.raft.state_bytes();
        // The file of a postponed snapshot would only take disk space.
        let term = if self.must_postpone(expected_bytes as u64, ctx.now().time) {
            None
        } else {
            self.core.raft.term_of_next_snapshot()
        };
        let plan = SnapshotPlan {
            index,
            term,
            expected_bytes,
            files: self.handles_of(state),
            erases_log,
        };
        self.snapshots
            .jobs
            .start(state.clone(), plan, ctx.now().time);
        // The state must not roll back behind the snapshot.
        self.backlog.retire_checkpoint(self.core);
    }

    /// How many more bytes than usual the next manifest must free, because the last one was large.
    /// 0 on a short disk.
    fn extra_gain(&self) -> usize {
        let excess = (self.core.raft.state_bytes() - self.core.raft.entry_bytes())
            .saturating_sub(USUAL_MANIFEST_BYTES);
        let gain = excess.saturating_mul(GAIN_FACTOR).min(MAX_EXTRA_GAIN);
        // Both the log and the unused files can grow by that much.
        if gain > 0
            && self
                .core
                .files
                .as_ref()
                .is_some_and(|files| files.room() > 2 * gain as i64)
        {
            gain
        } else {
            0
        }
    }

    /// Stores the snapshot of a job that has ended. Returns whether one has.
    fn finish_snapshot_job(&mut self, ctx: &S::Context<'_>) -> bool {
        let Some((snapshot, plan)) = self.snapshots.jobs.finish(ctx.now().time) else {
            return false;
        };
        // Only the code of an application may fail. Any other panic stops the replica, as it does
        // outside a job.
        assert!(
            S::RUNS_PROGRAM || self.snapshots.snapshot_failure().is_none(),
            "no snapshot: {}",
            self.snapshots.snapshot_failure().unwrap_or_default()
        );
        // A snapshot of the leader may be on its way to the disk.
        match snapshot.filter(|snapshot| {
            snapshot.index >= self.core.raft.snapshot_index() && self.core.raft.is_installed()
        }) {
            Some(snapshot) if self.must_postpone(snapshot.data.len() as u64, ctx.now().time) => {
                self.snapshots.renewal.postponed_until = ctx.now().time + POSTPONEMENT;
                self.snapshots.renewal.is_due = true;
                self.snapshots.renewal.erases_log |= plan.erases_log;
            }
            Some(snapshot) => {
                self.core.raft.set_snapshot_files(plan.files);
                self.store_snapshot(snapshot, plan.erases_log, ctx);
            }
            None => {
                self.snapshots.renewal.is_due |= plan.erases_log;
                self.snapshots.renewal.erases_log |= plan.erases_log;
            }
        }
        true
    }

    /// The number of entries until the next snapshot. It differs between voters, so that they do
    /// not create snapshots at the same time.
    fn snapshot_interval(&self, settings: &RaftSettings) -> u64 {
        let mut state = self.core.node.as_u64() ^ self.core.raft.snapshot_index();
        let entries = Self::snapshot_entries(settings);
        entries + split_mix(&mut state) % (entries / 2).max(1)
    }

    fn snapshot_entries(settings: &RaftSettings) -> u64 {
        settings.snapshot_entries
            * if S::HAS_LARGE_STATE {
                LARGE_STATE_FACTOR
            } else {
                1
            }
    }

    /// Encodes the next chunk of the snapshot. When it is complete, stores it and compacts the log.
    fn continue_snapshot(&mut self, ctx: &S::Context<'_>) {
        // If the leader has sent a newer snapshot meanwhile, the one in progress is obsolete.
        let Some(mut builder) = self
            .snapshots
            .builder
            .take()
            .filter(|builder| builder.index >= self.core.raft.snapshot_index())
        else {
            return;
        };
        // A snapshot must grow faster than the log.
        let budget = CHUNK_BYTES.max(self.core.raft.entry_bytes() / 16);
        if !builder.encode_next(budget) {
            self.snapshots.builder = Some(builder);
            return;
        }
        let erases_log = builder.erases_log;
        self.store_snapshot(builder.finish(), erases_log, ctx);
    }

    /// A write without disk space stops the replica, and the same snapshot is due at its next
    /// start. So a follower would never get the state of the leader, which may have become much
    /// smaller.
    fn must_postpone(&self, bytes: u64, now: Time) -> bool {
        let Some(files) = &self.core.files else {
            return false;
        };
        let lacks_space = bytes
            > files
                .room_with_reserve()
                .max(files.sizes().memory_bytes / SMALL_FRACTION);
        let may_get_state = now.since(self.snapshots.renewal.started_at) < POSTPONEMENT
            || self.transfer.progress().is_some();
        !S::RUNS_PROGRAM && lacks_space && may_get_state && !self.core.raft.is_leader()
    }

    fn store_snapshot(
        &mut self,
        snapshot: EncodedSnapshot,
        erases_log: bool,
        ctx: &S::Context<'_>,
    ) {
        if snapshot.index == self.core.raft.snapshot_index() {
            return self.core.raft.restore_snapshot(snapshot);
        }
        let entries = Self::snapshot_entries(&ctx.settings().raft);
        let (number, mut writes) = self.core.raft.store_snapshot(
            snapshot,
            entries / KEPT_FRACTION,
            entries * MAX_KEPT_FACTOR,
            ctx.now().time,
        );
        if erases_log {
            writes.extend(self.core.raft.erase_covered_entries());
        }
        self.core.persist(number, writes);
    }

    /// Frees the parts of the log that no follower needs. Otherwise, they would take more memory
    /// than the state itself.
    fn release_log(&mut self, now: Time) {
        if self
            .snapshots
            .needed_at
            .is_none_or(|needed| now.since(needed) > SNAPSHOT_RETENTION)
        {
            self.core.raft.release_large_snapshot();
        }
        let needed_after = self
            .snapshots
            .jobs
            .index()
            .or(self.backlog.checkpoint_index());
        self.core
            .raft
            .release_entries(needed_after.unwrap_or(self.core.raft.applied_index()));
    }

    fn handles_of(&self, state: &S) -> Vec<Arc<dyn File>> {
        state
            .file_ids()
            .iter()
            .filter_map(|id| self.core.files.as_ref()?.get(id))
            .collect()
    }

    /// Takes the state of the snapshot with which the log begins.
    pub(crate) fn set_state(&mut self, mut state: S) {
        self.core.raft.set_snapshot_files(self.handles_of(&state));
        self.snapshots.renewal.data_bytes = state.data_bytes();
        if let Some(files) = &self.core.files {
            state.open_files(files);
        }
        self.core.state = Some(state);
    }

    /// No follower must wait for records that the region has deleted since the snapshot. What has
    /// arrived stays for the next offer.
    fn renew_obsolete_transfers(&mut self) {
        let Some((state, files)) = self.core.state.as_ref().zip(self.core.files.as_ref()) else {
            return;
        };
        let renewal = &mut self.snapshots.renewal;
        if !self.core.raft.is_sending_snapshot() {
            renewal.sent_bytes = renewal.data_bytes;
            return;
        }
        let bytes = state.data_bytes();
        let min_deleted = files.sizes().memory_bytes;
        // A follower without disk space waits for the next offer.
        renewal.is_due |= renewal.data_bytes.saturating_sub(bytes) >= min_deleted;
        renewal.sent_bytes = renewal.sent_bytes.max(renewal.data_bytes);
        if renewal.sent_bytes.saturating_sub(bytes)
            >= min_deleted.max(renewal.sent_bytes / OBSOLETE_FRACTION)
        {
            renewal.sent_bytes = bytes;
            renewal.data_bytes = bytes;
            self.core.raft.withdraw_snapshot();
        }
    }

    pub(crate) fn rewrite_log(&mut self, now: Time) {
        // A large state gets a new entry for its next snapshot. A small one still has its snapshot
        // in memory.
        if S::HAS_LARGE_STATE || self.core.raft.applied_index() != self.core.raft.snapshot_index() {
            self.snapshots.renewal.is_due = true;
            self.snapshots.renewal.erases_log = true;
        } else if self.core.state.is_some() {
            let (number, writes) = self.core.raft.store_snapshot_again(now);
            self.core.persist(number, writes);
        }
    }

    /// Lets the state write and merge its files. A new snapshot is due if it is small now, if it
    /// frees much disk space, or if it is the first one with files.
    fn maintain_files(&mut self, ctx: &mut S::Context<'_>) {
        let now = ctx.now().time;
        let Some(state) = self
            .core
            .state
            .as_mut()
            .filter(|state| state.can_use_files())
        else {
            return;
        };
        let has_flushed = state.maintain_files(now);
        if has_flushed {
            // It would keep the written records in memory.
            self.backlog.retire_checkpoint(self.core);
        }
        // The reasons below concern the snapshot that a job is about to replace.
        if self.snapshots.jobs.index().is_some() {
            return;
        }
        let extra_gain = self.extra_gain();
        self.snapshots.renewal.is_due |=
            has_flushed && self.core.raft.entry_bytes() >= MAX_ENTRY_BYTES + extra_gain;
        if now.since(self.snapshots.renewal.reviewed_at) < FILE_REVIEW_INTERVAL {
            return;
        }
        let Some((state, files)) = self.core.state.as_mut().zip(self.core.files.as_ref()) else {
            return;
        };
        let position = state.position();

        self.snapshots.renewal.reviewed_at = now;
        let used = state.file_ids();
        let named = self.core.raft.snapshot_files();
        let unused: u64 = named
            .iter()
            .map(|file| file.id())
            .filter(|id| used.binary_search(id).is_err())
            .map(|id| id.bytes)
            .sum();
        let is_first = named.is_empty() && used.iter().any(|id| files.get(id).is_some());
        self.snapshots.renewal.is_due |=
            is_first || unused >= files.sizes().memory_bytes + extra_gain as u64;
        let (erased_at, erased_position) = self.snapshots.renewal.erased;
        let is_erasure_due = (now.since(erased_at) >= ERASURE_INTERVAL
            && position != erased_position)
            || (unused > 0 && files.room() < 0);
        if state.take_snapshot_outdated() || is_erasure_due {
            self.snapshots.outdate_snapshot(self.core);
        }
        // Two snapshots cannot have the same index.
        let after = self.core.raft.snapshot_index();
        if !self.snapshots.renewal.is_due || self.core.raft.last_index() != after {
            return;
        }
        match self.core.raft.leader() {
            Some(leader) if leader == self.core.node => self.core.provide_entry(after),
            Some(leader) => S::request_entry(self.core.id, leader, after, ctx),
            None => {}
        }
    }

    /// Continues the snapshot in progress, and frees what no follower needs.
    pub(crate) fn tick(&mut self, ctx: &mut S::Context<'_>) {
        // The next state shares the files, so a merge would only take disk space.
        if self.transfer.catch_up().is_none() {
            self.maintain_files(ctx);
            self.backlog.drop_checkpoint_if_damaged(self.core);
        }
        self.continue_snapshot(ctx);
        if S::HAS_LARGE_STATE {
            self.core.raft.end_abandoned_transfers(ctx.now().time);
            self.renew_obsolete_transfers();
            self.release_log(ctx.now().time);
        }
    }
}
