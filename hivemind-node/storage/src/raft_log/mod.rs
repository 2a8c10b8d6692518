//! The logs and hard states of Raft groups, stored with raft-engine.
//!
//! raft-engine stores the entries and four values of each group under one region: the owner of the
//! log, the hard state, the id of the newest durable snapshot, and the index of the first entry.
//! Each compaction writes these values again, so that raft-engine can delete the files with the old
//! copies. [`self::cleaner`] decides when.

mod background_sync;
pub(crate) mod budget;
mod cleaner;
mod fail_stop_file_system;
pub(crate) mod files;
pub(crate) mod rebuild;
pub(crate) mod receipt;
pub(crate) mod repair;
pub(crate) mod salvage;
mod scan;
pub(crate) mod scramble;
pub(crate) mod scrub;
mod stored_entry;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use hivemind_base::atomic_file;
use hivemind_core::ids::GroupId;
use hivemind_core::role::BoxError;
use hivemind_core::storage::RaftEntry;
use hivemind_core::wire::codec;
use hivemind_core::{EntryId, changes_voters};
use raft::eraftpb::Entry;
use raft_engine::env::{DefaultFileSystem, FileSystem};
use raft_engine::internals::LogQueue;
use raft_engine::{Command, Config, Engine, LogBatch, MessageExt, ReadableSize, RecoveryMode};
use serde::de::DeserializeOwned;

use self::cleaner::{LogCleaner, WriteKind};
use self::fail_stop_file_system::{FailStopFileSystem, FirstFailure, OpenedEngine, catch_panic};
use self::files::{Extents, Queue};
use self::receipt::{GroupSummary, OpenReceipt, Receipt, Summaries};
use self::repair::NewestFile;
use self::stored_entry::{HistoryId, Link, LogTag, decode_entry, encode_entries};
use crate::data_folder;
use crate::error::{LogError, WriteError};
use crate::snapshot_files::{LogOwner, SnapshotId};

/// raft-engine's region id for a group. It must not be 0.
fn region(group: GroupId) -> u64 {
    u64::from(group.0) + 1
}

/// The reverse of [`region`].
pub(super) fn group_of(region: u64) -> Option<GroupId> {
    u32::try_from(region.checked_sub(1)?).ok().map(GroupId)
}

pub(super) const OWNER_KEY: &[u8] = b"group";
pub(super) const HARD_STATE_KEY: &[u8] = b"hard";
pub(super) const SNAPSHOT_KEY: &[u8] = b"snapshot";
pub(super) const FLOOR_KEY: &[u8] = b"floor";

/// The size at which raft-engine starts a new file. A small one suffices, because the log is
/// compacted after every snapshot.
pub(super) const FILE_BYTES: u64 = 8 << 20;
/// About what raft-engine adds to each entry, in bytes.
pub(super) const ENTRY_OVERHEAD: usize = 32;

/// The floor of a log without entries. Old files may have replaced entries behind its end, and only
/// a later entry would hide them.
pub(super) const ABOVE_ALL_ENTRIES: u64 = u64::MAX;

/// Replaces the id of a snapshot that was removed. raft-engine may return a deleted value again
/// after it has removed old files.
pub(super) const NO_SNAPSHOT: SnapshotId = SnapshotId { index: 0, term: 0 };

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct LogContent {
    pub(super) hard_state: Option<Bytes>,
    /// Id of the newest durable snapshot.
    pub(super) snapshot_id: Option<SnapshotId>,
    pub(super) entries: Vec<RaftEntry>,
}

struct EntryIndex;

impl MessageExt for EntryIndex {
    type Entry = Entry;

    fn index(entry: &Entry) -> u64 {
        entry.index
    }
}

/// The log of one group.
#[derive(Default)]
struct GroupLog {
    hard_state: Option<Bytes>,
    snapshot_id: Option<SnapshotId>,
    /// Entries below this index were compacted. raft-engine may still return some of them after a
    /// restart.
    floor: u64,
    /// Indexes of the first and last entry, including staged changes.
    index_range: Option<(u64, u64)>,
    /// One item for each of these entries.
    entries: VecDeque<EntryInfo>,
    /// The sum of their sizes.
    bytes: u64,
    /// The indexes of those that change the voters, in their order.
    voter_changes: Vec<u64>,
    /// The history that all these entries name.
    history: Option<HistoryId>,
}

struct EntryInfo {
    term: u64,
    /// Its size on disk, in bytes.
    size: u64,
}

impl GroupLog {
    /// Adds consecutive entries. They replace existing ones from their first index on.
    fn add(&mut self, entries: &[RaftEntry]) {
        let (Some(first), Some(last)) = (entries.first(), entries.last()) else {
            return;
        };
        let start = self.index_range.map_or(first.index, |(start, _)| start);
        self.bytes -= self
            .entries
            .drain((first.index - start) as usize..)
            .map(|entry| entry.size)
            .sum::<u64>();
        self.voter_changes.retain(|index| *index < first.index);
        for entry in entries {
            let size = (entry.bytes.len() + ENTRY_OVERHEAD) as u64;
            self.entries.push_back(EntryInfo {
                term: entry.term,
                size,
            });
            self.bytes += size;
            if changes_voters(&entry.bytes) {
                self.voter_changes.push(entry.index);
            }
        }
        self.index_range = Some((start, last.index));
    }

    fn term_of(&self, index: u64) -> Option<u64> {
        let offset = index.checked_sub(self.index_range?.0)?;
        self.entries.get(offset as usize).map(|entry| entry.term)
    }

    /// The term of the entry or snapshot that precedes an index. 0 if there is neither.
    fn term_before(&self, index: u64) -> u64 {
        match self.snapshot_id {
            Some(snapshot_id) if snapshot_id.index + 1 == index => snapshot_id.term,
            _ => self.term_of(index.saturating_sub(1)).unwrap_or(0),
        }
    }

    fn summary(&self) -> GroupSummary {
        GroupSummary {
            hard_state: self.hard_state.clone(),
            snapshot_id: self.snapshot_id,
            entry_count: self.entries.len(),
            last_entry: self
                .index_range
                .zip(self.entries.back())
                .map(|((_, index), last)| EntryId {
                    term: last.term,
                    index,
                }),
            history: self.history,
            last_voter_change: self.voter_changes.last().copied(),
        }
    }

    fn remove_below(&mut self, below: u64) {
        let Some((first, last)) = self.index_range else {
            return;
        };
        let start = below.clamp(first, last + 1);
        self.bytes -= self
            .entries
            .drain(..(start - first) as usize)
            .map(|entry| entry.size)
            .sum::<u64>();
        self.voter_changes.retain(|index| *index >= start);
        self.index_range = (start <= last).then_some((start, last));
        if self.entries.is_empty() {
            self.history = None;
        }
    }
}

/// The open logs of some groups. Changes are staged, and the next [`RaftLog::commit`] makes all of
/// them durable.
pub(super) struct RaftLog<F: FileSystem = DefaultFileSystem> {
    dir: PathBuf,
    cleaner: LogCleaner<F>,
    engine: Arc<Engine<FailStopFileSystem<F>>>,
    failure: FirstFailure,
    receipt: Arc<OpenReceipt>,
    newest_file: NewestFile,
    owner: LogOwner,
    groups: BTreeMap<GroupId, GroupLog>,
    staged: LogBatch,
    /// The groups with a staged compaction.
    compacted: BTreeSet<GroupId>,
    /// See [`WriteKind::replaces`].
    has_staged_replacement: bool,
    /// Whether the log has never had an entry.
    is_unused: bool,
}

impl<F: FileSystem> Drop for RaftLog<F> {
    fn drop(&mut self) {
        self.cleaner.finish();
        // After a failure, the last record may not be durable.
        if self.failure.get().is_none() {
            self.receipt.close();
        }
    }
}

impl<F: FileSystem + 'static> RaftLog<F> {
    /// Creates an empty log for `owner`. Deletes everything in `dir`.
    pub(super) fn create(
        dir: &Path,
        owner: LogOwner,
        files: F,
        file_bytes: u64,
    ) -> Result<Self, WriteError> {
        let failed = |error| WriteError::io(dir, error);
        discard(dir).map_err(failed)?;
        data_folder::create_private(dir).map_err(failed)?;
        let opened = open_engine(dir, files, Extents::new(), file_bytes).map_err(failed)?;
        sync_with_parent(dir).map_err(failed)?;
        let mut log = RaftLog::new(dir, opened, owner, file_bytes).map_err(failed)?;
        log.is_unused = true;
        Ok(log)
    }

    fn new(
        dir: &Path,
        opened: OpenedEngine<F>,
        owner: LogOwner,
        file_bytes: u64,
    ) -> io::Result<Self> {
        Ok(RaftLog {
            dir: dir.to_path_buf(),
            cleaner: LogCleaner::new(dir, &opened, file_bytes)?,
            engine: opened.engine,
            failure: opened.failure,
            receipt: opened.receipt,
            newest_file: NewestFile::of(dir, Queue::Append)?,
            owner,
            groups: BTreeMap::new(),
            staged: LogBatch::default(),
            compacted: BTreeSet::new(),
            has_staged_replacement: false,
            is_unused: false,
        })
    }

    /// Opens the log in `dir`, with the content of each group. Returns `None` if there is none, or
    /// if a crash interrupted its creation.
    pub(super) fn open(
        dir: &Path,
        files: F,
        file_bytes: u64,
    ) -> Result<Option<OpenedLog<F>>, LogError> {
        let failed = LogError::at(dir);
        if !dir.try_exists().map_err(failed)? {
            return Ok(None);
        }
        let receipt = Receipt::read(dir).map_err(failed)?;
        let extents = repair::repair_log(dir, &receipt)?;
        if !repair::has_records(&extents) && !receipt.contradicts(&extents, &Summaries::new()) {
            return Ok(None);
        }
        let damaged_or_failed = |error: io::Error| match error.kind() {
            io::ErrorKind::InvalidData => LogError::damaged(dir, error.to_string()),
            _ => failed(error),
        };
        let opened =
            open_engine(dir, files, extents.clone(), file_bytes).map_err(damaged_or_failed)?;
        sync_with_parent(dir).map_err(failed)?;
        let mut found = BTreeMap::new();
        for region in opened.engine.raft_groups() {
            let group = group_of(region)
                .ok_or_else(|| LogError::damaged(dir, "it has an unknown group"))?;
            found.insert(
                group,
                read_group(&opened.engine, group).map_err(damaged_or_failed)?,
            );
        }
        let summaries = found
            .iter()
            .map(|(&group, found)| (group, found.log.summary()))
            .collect();
        if receipt.contradicts(&extents, &summaries) {
            return Err(LogError::damaged(
                dir,
                "it does not have the entries that were written",
            ));
        }
        let Some(owner) = found.values().next().map(|group| group.owner) else {
            // The entries of the last group may still await their erasure.
            let mut cleaner = LogCleaner::new(dir, &opened, file_bytes).map_err(failed)?;
            cleaner
                .write(WriteKind::default(), 0, || Ok(()))
                .map_err(failed)?;
            return Ok(None);
        };
        if found.values().any(|group| group.owner != owner) {
            return Err(LogError::damaged(
                dir,
                "its groups belong to several members",
            ));
        }
        opened.receipt.set_groups(owner, summaries);
        // After the next write, the disk must not say any more that the log is closed.
        opened.receipt.save_durably();
        let mut log = RaftLog::new(dir, opened, owner, file_bytes).map_err(failed)?;
        let mut contents = BTreeMap::new();
        for (group, found) in found {
            let floor = found.log.floor;
            log.groups.insert(group, found.log);
            contents.insert(group, found.content);
            if found.has_compacted_entries {
                log.stage_compaction(group, floor);
            }
        }
        log.commit().map_err(|error| failed(error.into_source()))?;
        Ok(Some((log, contents)))
    }

    pub(super) fn owner(&self) -> LogOwner {
        self.owner
    }

    pub(super) fn receipt(&self) -> &Arc<OpenReceipt> {
        &self.receipt
    }

    pub(super) fn dir(&self) -> &Path {
        &self.dir
    }

    /// Returns the indexes of the first and last entry of a group, or `None` for an empty log.
    pub(super) fn index_range(&self, group: GroupId) -> Option<(u64, u64)> {
        self.groups.get(&group).and_then(|log| log.index_range)
    }

    /// Id of the newest durable snapshot of a group.
    pub(super) fn snapshot_id(&self, group: GroupId) -> Option<SnapshotId> {
        self.groups.get(&group).and_then(|log| log.snapshot_id)
    }

    /// Returns a group's log. If the group is new, first stages its owner.
    fn group(&mut self, group: GroupId) -> Result<&mut GroupLog, WriteError> {
        if !self.groups.contains_key(&group) {
            self.put(group, OWNER_KEY, codec::encode(&self.owner))?;
        }
        Ok(self.groups.entry(group).or_default())
    }

    /// Stages a hard state and entries. Existing entries from the first new index on are replaced.
    ///
    /// # Errors
    /// [`WriteError::InvalidWrite`]: the entries do not continue the log or its snapshot.
    pub(super) fn append(
        &mut self,
        group: GroupId,
        hard_state: Option<&Bytes>,
        entries: &[RaftEntry],
    ) -> Result<(), WriteError> {
        let log = self.group(group)?;
        if let Some(hard_state) = hard_state {
            log.hard_state = Some(hard_state.clone());
            self.put(group, HARD_STATE_KEY, hard_state.to_vec())?;
        }
        let Some(first) = entries.first() else {
            return Ok(());
        };
        if entries
            .windows(2)
            .any(|pair| pair[0].index + 1 != pair[1].index)
        {
            return Err(WriteError::InvalidWrite {
                why: "the entries are not consecutive",
            });
        }
        let covered = self
            .snapshot_id(group)
            .map_or(0, |snapshot_id| snapshot_id.index);
        let index_range = self.index_range(group);
        let end = index_range.map_or(0, |(_, last)| last).max(covered);
        if first.index > end + 1 {
            return Err(WriteError::InvalidWrite {
                why: "entries are missing before the first one",
            });
        }
        match index_range {
            Some((start, _)) if first.index < start => {
                return Err(WriteError::InvalidWrite {
                    why: "the first entry was already compacted",
                });
            }
            // The snapshot covers the gap, so the entries before it are obsolete.
            Some((_, end)) if first.index > end + 1 => self.compact(group, first.index)?,
            Some(_) | None => {}
        }
        self.is_unused = false;
        self.has_staged_replacement |= index_range.is_some_and(|(_, last)| first.index <= last);
        if self.index_range(group).is_none() {
            self.group(group)?.history = self.receipt.next_history();
        }
        let tag = LogTag::of(self.owner, group);
        let log = self.group(group)?;
        let link = Link {
            log: tag,
            history: log.history,
            previous_term: log.term_before(first.index),
        };
        log.add(entries);
        if first.index < log.floor {
            log.floor = first.index;
            self.put(group, FLOOR_KEY, codec::encode(&first.index))?;
        }
        let stored = encode_entries(entries, link);
        self.staged
            .add_entries::<EntryIndex>(region(group), &stored)
            .map_err(|error| self.engine_failed(error))
    }

    pub(super) fn compact(&mut self, group: GroupId, below: u64) -> Result<(), WriteError> {
        let log = self.group(group)?;
        if below > log.floor {
            let keeps_entries = log.index_range.is_some_and(|(_, last)| below <= last);
            log.floor = if keeps_entries {
                below
            } else {
                ABOVE_ALL_ENTRIES
            };
            self.stage_compaction(group, below);
        }
        Ok(())
    }

    /// Soon after the next commit, no file has an entry that was removed until then.
    pub(super) fn erase_removed_entries(&mut self) -> Result<(), WriteError> {
        if self.is_unused {
            return Ok(());
        }
        self.cleaner
            .announce_erasure()
            .map_err(|error| WriteError::io(&self.dir, error))
    }

    /// Leaves removed entries in the files, as a full disk does.
    #[cfg(test)]
    pub(super) fn skip_next_erasure(&mut self) {
        self.is_unused = true;
    }

    /// Waits until the old files are deleted.
    #[cfg(test)]
    pub(super) fn finish_cleaning(&mut self) {
        self.cleaner.finish();
    }

    /// Why the log cannot be written any more.
    pub(super) fn failure(&self) -> Option<WriteError> {
        self.failure
            .get()
            .map(|error| WriteError::io(&self.dir, error))
    }

    fn stage_compaction(&mut self, group: GroupId, below: u64) {
        self.staged
            .add_command(region(group), Command::Compact { index: below });
        if let Some(log) = self.groups.get_mut(&group) {
            log.remove_below(below);
        }
        self.compacted.insert(group);
    }

    /// Removes all entries of a group. Only this hard state remains, or nothing. Its snapshots can
    /// be deleted afterwards.
    pub(super) fn clear(
        &mut self,
        group: GroupId,
        hard_state: Option<&Bytes>,
    ) -> Result<(), WriteError> {
        // Changes of the group that are already staged must not follow.
        self.commit()?;
        self.erase_removed_entries()?;
        self.has_staged_replacement = true;
        match hard_state {
            Some(hard_state) => {
                if let Some((_, last)) = self.index_range(group) {
                    self.compact(group, last + 1)?;
                }
                self.group(group)?.snapshot_id = None;
                self.put(group, SNAPSHOT_KEY, codec::encode(&NO_SNAPSHOT))?;
                self.append(group, Some(hard_state), &[])?;
            }
            None => {
                self.groups.remove(&group);
                self.staged.add_command(region(group), Command::Clean);
            }
        }
        self.commit()?;
        // With an older watermark, a hole could hide this record, and the former entries would seem
        // to continue the next snapshot.
        self.receipt.save_durably();
        Ok(())
    }

    /// The groups that have a log.
    pub(super) fn groups(&self) -> impl Iterator<Item = GroupId> {
        self.groups.keys().copied()
    }

    /// Stages the id of a new durable snapshot.
    ///
    /// If the snapshot does not continue the log, it came from another voter, and all entries are
    /// obsolete (Ongaro, "Consensus: Bridging Theory and Practice", section 5.3).
    pub(super) fn set_snapshot(
        &mut self,
        group: GroupId,
        snapshot_id: SnapshotId,
    ) -> Result<(), WriteError> {
        self.group(group)?.snapshot_id = Some(snapshot_id);
        self.put(group, SNAPSHOT_KEY, codec::encode(&snapshot_id))?;
        let Some((first, last)) = self.index_range(group) else {
            return Ok(());
        };
        let continues = match snapshot_id.index {
            index if index > last => false,
            index if index >= first => self.groups[&group].term_of(index) == Some(snapshot_id.term),
            _ => true,
        };
        if !continues {
            // Entries behind the snapshot will be written again.
            self.has_staged_replacement |= last > snapshot_id.index;
            self.compact(group, last.max(snapshot_id.index) + 1)?;
        }
        Ok(())
    }

    /// Makes the staged changes durable, with one record and one fdatasync.
    ///
    /// # Errors
    /// [`WriteError`]: the disk failed. The log must not be used after that.
    pub(super) fn commit(&mut self) -> Result<(), WriteError> {
        let compacted = std::mem::take(&mut self.compacted);
        for group in &compacted {
            self.rewrite_values(*group)?;
        }
        let kind = WriteKind {
            compacts: !compacted.is_empty(),
            replaces: std::mem::take(&mut self.has_staged_replacement),
        };
        let live_bytes = self.groups.values().map(|log| log.bytes).sum();
        let write = || {
            if self.staged.is_empty() {
                return Ok(());
            }
            catch_panic(|| self.engine.write(&mut self.staged, true).map_err(to_io))?;
            self.failure.check()?;
            self.receipt.set_groups(
                self.owner,
                self.groups
                    .iter()
                    .map(|(&group, log)| (group, log.summary()))
                    .collect(),
            );
            self.receipt.save();
            self.newest_file
                .mark(&self.dir, self.engine.file_span(LogQueue::Append).1)
        };
        self.cleaner
            .write(kind, live_bytes, write)
            .map_err(|error| WriteError::io(&self.dir, error))
    }

    fn rewrite_values(&mut self, group: GroupId) -> Result<(), WriteError> {
        self.put(group, OWNER_KEY, codec::encode(&self.owner))?;
        let Some(log) = self.groups.get(&group) else {
            return Ok(());
        };
        let hard_state = log.hard_state.clone();
        let snapshot_id = log.snapshot_id.unwrap_or(NO_SNAPSHOT);
        let floor = log.floor;
        if let Some(hard_state) = hard_state {
            self.put(group, HARD_STATE_KEY, hard_state.to_vec())?;
        }
        self.put(group, SNAPSHOT_KEY, codec::encode(&snapshot_id))?;
        self.put(group, FLOOR_KEY, codec::encode(&floor))
    }

    fn put(&mut self, group: GroupId, key: &[u8], value: Vec<u8>) -> Result<(), WriteError> {
        self.staged
            .put(region(group), key.to_vec(), value)
            .map_err(|error| self.engine_failed(error))
    }

    fn engine_failed(&self, error: raft_engine::Error) -> WriteError {
        WriteError::io(&self.dir, to_io(error))
    }
}

/// An open log, and the content of each group.
pub(super) type OpenedLog<F> = (RaftLog<F>, BTreeMap<GroupId, LogContent>);

/// A group as found in a log.
struct FoundGroup {
    owner: LogOwner,
    log: GroupLog,
    content: LogContent,
    /// Whether raft-engine returned entries that were compacted.
    has_compacted_entries: bool,
}

/// Reads everything that the log has of a group. Damage is [`io::ErrorKind::InvalidData`].
fn read_group<F: FileSystem>(
    engine: &Engine<FailStopFileSystem<F>>,
    group: GroupId,
) -> io::Result<FoundGroup> {
    let owner = read_value::<LogOwner, F>(engine, group, OWNER_KEY, "the owner of the log")?;
    let owner = owner.ok_or_else(|| invalid_data("the owner of the log is missing"))?;
    let snapshot_id = read_value::<SnapshotId, F>(engine, group, SNAPSHOT_KEY, "the snapshot id")?
        .filter(|snapshot_id| *snapshot_id != NO_SNAPSHOT);
    let floor = read_value::<u64, F>(engine, group, FLOOR_KEY, "the index of the first entry")?
        .unwrap_or(0);
    let hard_state = engine.get(region(group), HARD_STATE_KEY).map(Bytes::from);
    let mut entries = run_in_thread(|| entries(engine, group, LogTag::of(owner, group)))?;
    let compacted = entries.partition_point(|entry| entry.index < floor);
    entries.drain(..compacted);
    let history = entries.last().and_then(HistoryId::of);
    let entries: Vec<RaftEntry> = entries.into_iter().map(decode_entry).collect();
    let mut log = GroupLog {
        hard_state: hard_state.clone(),
        snapshot_id,
        floor,
        history,
        ..GroupLog::default()
    };
    log.add(&entries);
    Ok(FoundGroup {
        owner,
        log,
        content: LogContent {
            hard_state,
            snapshot_id,
            entries,
        },
        has_compacted_entries: compacted > 0,
    })
}

fn read_value<T: DeserializeOwned, F: FileSystem>(
    engine: &Engine<FailStopFileSystem<F>>,
    group: GroupId,
    key: &[u8],
    what: &str,
) -> io::Result<Option<T>> {
    let stored = engine.get(region(group), key);
    stored
        .map(|value| codec::decode::<T, 256>(&value))
        .transpose()
        .map_err(|error| {
            tracing::debug!(group = group.0, what, %error, "cannot decode a value of a log");
            invalid_data(format!("{what} cannot be decoded"))
        })
}

/// Removes a directory with its content. Renames it first, so that a crash never leaves half a
/// directory under the old name. [`remove_discarded`] deletes the rest after a crash.
pub(super) fn discard(dir: &Path) -> io::Result<()> {
    remove_discarded(dir)?;
    if dir.exists() {
        std::fs::rename(dir, discarded_path(dir))?;
        atomic_file::sync_parent(dir)?;
    }
    remove_discarded(dir)
}

/// Deletes what an interrupted [`discard`] left behind.
pub(super) fn remove_discarded(dir: &Path) -> io::Result<()> {
    match std::fs::remove_dir_all(discarded_path(dir)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
        Ok(()) | Err(_) => Ok(()),
    }
}

fn discarded_path(dir: &Path) -> PathBuf {
    dir.with_extension("dropped")
}

/// Syncs the directory of the log and its parent. raft-engine syncs neither when it creates its
/// first file.
fn sync_with_parent(dir: &Path) -> io::Result<()> {
    atomic_file::sync_folder(dir)?;
    atomic_file::sync_parent(dir)
}

fn open_engine<F: FileSystem>(
    dir: &Path,
    files: F,
    extents: Extents,
    file_bytes: u64,
) -> io::Result<OpenedEngine<F>> {
    let path = dir
        .to_str()
        .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidInput, "the path is not UTF-8"))?;
    let config = Config {
        dir: path.to_owned(),
        recovery_mode: RecoveryMode::AbsoluteConsistency,
        recovery_threads: 1,
        // With compression or recycled files, a torn record could not be distinguished from a
        // damaged one.
        batch_compression_threshold: ReadableSize(0),
        enable_log_recycle: false,
        target_file_size: ReadableSize(file_bytes),
        ..Config::default()
    };
    let receipt = Arc::new(OpenReceipt::new(dir, extents)?);
    let files = Arc::new(FailStopFileSystem::new(files, Arc::clone(&receipt)));
    let failure = files.failure();
    crate::data_folder::file_lock::wait_until_unlocked(&Path::new(&config.dir).join("LOCK"));
    let opened = catch_panic(|| Ok(Engine::open_with_file_system(config, files)));
    failure.check()?;
    // raft-engine panics if entries are missing between two records.
    let engine = opened.map_err(invalid_data)?.map_err(to_io)?;
    Ok(OpenedEngine {
        engine: Arc::new(engine),
        failure,
        receipt,
    })
}

fn entries<F: FileSystem>(
    engine: &Engine<FailStopFileSystem<F>>,
    group: GroupId,
    tag: LogTag,
) -> io::Result<Vec<Entry>> {
    let region = region(group);
    let (Some(first), Some(last)) = (engine.first_index(region), engine.last_index(region)) else {
        return Ok(Vec::new());
    };
    let mut stored = Vec::new();
    engine
        .fetch_entries_to::<EntryIndex>(region, first, last + 1, None, &mut stored)
        .map_err(to_io)?;
    let consecutive = stored
        .iter()
        .zip(first..)
        .all(|(entry, index)| entry.index == index)
        && stored.len() as u64 == last + 1 - first;
    if !consecutive {
        return Err(invalid_data("entries are missing"));
    }
    if stored.iter().any(|entry| tag.rejects(entry)) {
        return Err(invalid_data("it has entries of another log"));
    }
    Ok(stored)
}

/// Runs an operation that reads entries in a new thread.
///
/// raft-engine caches the last block that a thread read, and identifies it only by its position. In
/// a shared thread, it could return a block of another log.
fn run_in_thread<T: Send>(operation: impl FnOnce() -> io::Result<T> + Send) -> io::Result<T> {
    // Not supervised: a panic becomes an error.
    std::thread::scope(|scope| scope.spawn(operation).join())
        .unwrap_or_else(|_| Err(io::Error::other("raft-engine panicked")))
}

/// The error for a damaged log.
fn invalid_data(reason: impl Into<BoxError>) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, reason)
}

fn to_io(error: raft_engine::Error) -> io::Error {
    match error {
        raft_engine::Error::Io(error) => error,
        corrupt @ (raft_engine::Error::Corruption(_)
        | raft_engine::Error::Codec(_)
        | raft_engine::Error::Protobuf(_)) => invalid_data(corrupt),
        other => io::Error::other(other),
    }
}

#[cfg(test)]
mod tests {
    use self::scramble::scramble;
    use super::*;

    #[test]
    fn an_idle_group_does_not_keep_the_files_of_a_busy_one() {
        let folder = tempfile::tempdir().unwrap();
        let file_bytes = 16 << 10;
        let path = folder.path().join("raft");
        let file_system = || raft_engine::env::DefaultFileSystem;
        let owner = LogOwner {
            cluster: hivemind_core::ids::ClusterId(1),
            node: hivemind_core::ids::NodeId::new(1, 1),
        };
        let mut log = RaftLog::create(&path, owner, file_system(), file_bytes).unwrap();
        let append = |log: &mut RaftLog<_>, group, index, size| {
            log.append(
                group,
                None,
                &[RaftEntry {
                    index,
                    term: 1,
                    bytes: vec![7; size].into(),
                }],
            )
            .and_then(|()| log.commit())
            .unwrap();
        };
        let idle = GroupId(1);
        let busy = GroupId(2);
        let mut most_files = 0;
        (1..=100).for_each(|index| append(&mut log, idle, index, 10));
        for index in 1..=100 {
            append(&mut log, busy, index, 16 << 10);
            if index % 10 == 0 {
                log.compact(busy, index)
                    .and_then(|()| log.commit())
                    .unwrap();
                log.finish_cleaning();
            }
            most_files = most_files.max(std::fs::read_dir(&path).unwrap().count());
        }
        assert!(most_files < 20, "{most_files}");
        drop(log);
        assert_eq!(
            RaftLog::open(&path, file_system(), file_bytes)
                .unwrap()
                .unwrap()
                .1[&idle]
                .entries
                .len(),
            100
        );
    }

    #[test]
    fn the_encoding_of_raft_logs_is_as_released() {
        // The log has the number of the first data directories.
        hivemind_types::testing::Format::new("raft-log", 1_u8)
            .with::<(LogOwner, SnapshotId)>("Values")
            .with_bytes(
                "keys",
                [OWNER_KEY, HARD_STATE_KEY, SNAPSHOT_KEY, FLOOR_KEY].join(&b' '),
            )
            .with_bytes("region", region(GroupId(7)).to_be_bytes())
            .with_bytes("entry", scramble(7, b"the data of an entry"))
            .assert_unchanged();
    }
}
