//! The Raft log in memory, as raft-rs reads it, and the writes that make it durable.
//!
//! The state already contains what the snapshot and the applied entries say. So if these are large,
//! only the disk keeps them. A follower that needs them gets a new snapshot of the state.
//!
//! The disk loses an entry only after a snapshot covers it, or if a leader replaces it before its
//! commit.

use std::cell::Cell;

use bytes::Bytes;
use hivemind_types::ids::Digest256;
use hivemind_types::keys;
use protobuf::Message as _;
use raft::eraftpb::{Entry, HardState, Snapshot};
use raft::{GetEntriesContext, RaftState, Storage, StorageError, util};

use super::log_entry;
use crate::{EncodedSnapshot, RaftEntry, RaftSnapshot, RaftWrite};

/// The data of a larger snapshot stays in memory only while a follower needs it. In bytes.
const LARGE_SNAPSHOT_BYTES: usize = 1 << 20;
/// The maximum number of entries that stay in memory although they could be released. A small one
/// takes several times the size of its data.
const MAX_SPARE_ENTRIES: u64 = 16_384;
/// glibc maps each allocation above 32 MiB separately. In bytes.
const MAPPED_BYTES: usize = 33 << 20;

/// A command that is applied before an earlier entry. See [`crate::backlog`].
#[derive(Clone)]
pub(crate) struct EarlyEntry {
    pub(crate) index: u64,
    pub(crate) before: u64,
    pub(crate) proposal: Bytes,
}

fn early_entries(entries: &[Entry]) -> impl Iterator<Item = EarlyEntry> {
    entries.iter().filter_map(|entry| {
        Some(EarlyEntry {
            before: log_entry::applies_before(entry)?,
            index: entry.index,
            proposal: entry.data.clone(),
        })
    })
}

/// The Raft log. Index and term 0 denote the position before the first entry.
pub(crate) struct RaftLog {
    hard_state: HardState,
    /// Its data is empty after [`RaftLog::release_large_snapshot`].
    snapshot: Snapshot,
    /// The size of the snapshot's data, also after its release.
    snapshot_bytes: usize,
    /// Index and term of the entry before the first one in `entries`.
    before: (u64, u64),
    /// The index of the entry before the first one on disk.
    before_on_disk: u64,
    entries: Vec<Entry>,
    /// The early entries that are not applied, in their order.
    pub(crate) early: Vec<EarlyEntry>,
    /// The size of `entries`.
    memory_bytes: usize,
    /// The size of the entries after the snapshot, including entries that are only on disk.
    entry_bytes: usize,
    /// The hash of the snapshot's data, after its first use.
    digest: Cell<Option<Digest256>>,
    /// Whether a follower needs a newer snapshot, because the existing one is too old or does not
    /// list the follower.
    outdated: Cell<bool>,
}

impl RaftLog {
    /// An empty log. A node that was a voter before keeps its hard state with its vote.
    pub(crate) fn empty(hard_state: HardState) -> RaftLog {
        RaftLog::new(hard_state, Snapshot::default(), (0, 0), Vec::new())
    }

    /// Creates a log whose first entry follows `before`.
    pub(crate) fn new(
        hard_state: HardState,
        snapshot: Snapshot,
        before: (u64, u64),
        entries: Vec<Entry>,
    ) -> RaftLog {
        let mut log = RaftLog {
            hard_state,
            snapshot_bytes: snapshot.data.len(),
            snapshot,
            before,
            before_on_disk: before.0,
            memory_bytes: bytes(&entries),
            early: early_entries(&entries).collect(),
            entries,
            entry_bytes: 0,
            digest: Cell::new(None),
            outdated: Cell::new(false),
        };
        log.entry_bytes = bytes(log.entries_above(log.snapshot_index()));
        log
    }

    /// Checks only the ends of the log. [`RaftLog::append`] checks where new entries begin.
    pub(crate) fn check_invariants(&self) {
        assert!(
            self.before_on_disk <= self.snapshot_index(),
            "the disk has all entries after the snapshot"
        );
        assert!(
            self.snapshot_index() <= self.hard_state.commit,
            "a snapshot covers only committed entries"
        );
        assert!(
            self.hard_state.commit <= self.last(),
            "the log has all committed entries"
        );
        assert!(
            self.early
                .last()
                .is_none_or(|early| early.index <= self.last()),
            "an early entry is in the log"
        );
        if let Some(last) = self.entries.last() {
            assert_eq!(last.index, self.last(), "the entries have no gap");
            assert!(
                last.term <= self.hard_state.term,
                "no entry has a later term than the node"
            );
        }
    }

    pub(crate) fn entry_bytes(&self) -> usize {
        self.entry_bytes
    }

    /// The approximate size of the encoded state in bytes. A command enlarges it by little more
    /// than its own size.
    pub(crate) fn state_bytes(&self) -> usize {
        self.snapshot_bytes + self.entry_bytes
    }

    pub(crate) fn snapshot_index(&self) -> u64 {
        self.snapshot.get_metadata().index
    }

    pub(crate) fn last(&self) -> u64 {
        self.before.0 + self.entries.len() as u64
    }

    /// Whether a follower needs a newer snapshot. Resets the flag.
    pub(crate) fn take_outdated(&self) -> bool {
        self.outdated.take()
    }

    /// Appends entries. They replace existing entries from the first new index on.
    pub(crate) fn append(&mut self, entries: &[Entry]) {
        let Some(first) = entries.first() else { return };
        debug_assert!(
            first.index > self.hard_state.commit,
            "a committed entry is never replaced"
        );
        debug_assert!(
            self.term_of(first.index - 1)
                .is_some_and(|term| term <= first.term),
            "new entries continue the log"
        );
        let keep = usize::try_from(first.index - self.before.0 - 1)
            .expect("the number of entries fits in memory");
        // Replaced entries were never committed, so they are after the snapshot.
        let replaced = bytes(&self.entries[keep.min(self.entries.len())..]);
        let added = bytes(entries);
        self.entry_bytes = self.entry_bytes - replaced + added;
        self.memory_bytes = self.memory_bytes - replaced + added;
        self.early.retain(|early| early.index < first.index);
        self.early.extend(early_entries(entries));
        self.entries.truncate(keep);
        self.entries.extend_from_slice(entries);
    }

    /// Replaces the whole log with a snapshot from the leader.
    pub(crate) fn install(&mut self, snapshot: Snapshot) {
        self.before = (snapshot.get_metadata().index, snapshot.get_metadata().term);
        self.before_on_disk = self.before.0;
        self.entries.clear();
        self.early.clear();
        self.entry_bytes = 0;
        self.memory_bytes = 0;
        self.set_snapshot(snapshot, None);
    }

    fn set_snapshot(&mut self, snapshot: Snapshot, digest: Option<Digest256>) {
        self.snapshot_bytes = snapshot.data.len();
        self.snapshot = snapshot;
        self.digest.set(digest);
    }

    /// Frees the data of the snapshot if it is large.
    pub(crate) fn release_large_snapshot(&mut self) {
        if self.snapshot_bytes > LARGE_SNAPSHOT_BYTES {
            self.release_snapshot();
        }
    }

    /// A follower that needs a snapshot gets a new one from now on.
    pub(crate) fn release_snapshot(&mut self) {
        self.snapshot.data = Bytes::new();
    }

    pub(crate) fn is_snapshot_released(&self) -> bool {
        self.snapshot.data.len() < self.snapshot_bytes
    }

    /// Takes the data of the released snapshot, which was encoded again.
    pub(crate) fn restore_snapshot(&mut self, encoded: EncodedSnapshot) {
        let digest = encoded.digest;
        self.set_snapshot(
            snapshot_of(encoded, self.snapshot.get_metadata().term),
            Some(digest),
        );
    }

    /// Frees the oldest entries, at most those up to `through`, until about `kept_bytes` or
    /// [`MAX_SPARE_ENTRIES`] are left. They stay on disk.
    pub(crate) fn release_entries(&mut self, through: u64, kept_bytes: usize) {
        let mut left = self.memory_bytes;
        let released = self.entries.iter().take_while(|entry| {
            left -= entry.data.len();
            entry.index <= through
                && (left >= kept_bytes || through - entry.index >= MAX_SPARE_ENTRIES)
        });
        let released = released.count();
        // This runs at each tick, and moves all entries that stay.
        if released >= self.entries.len() / 16 {
            self.drop_entries(released);
        }
    }

    /// Removes the oldest entries from memory.
    fn drop_entries(&mut self, count: usize) {
        let Some(last) = self.entries[..count].last() else {
            return;
        };
        self.before = (last.index, last.term);
        self.memory_bytes -= bytes(&self.entries[..count]);
        self.entries.drain(..count);
        if self.entries.capacity() > 4 * self.entries.len() {
            self.entries.shrink_to(2 * self.entries.len());
        }
    }

    /// The hash of a snapshot's data. The hash of the log's own snapshot is cached.
    pub(crate) fn digest_of(&self, snapshot: &Snapshot) -> Digest256 {
        if snapshot.get_metadata().index != self.snapshot_index() {
            return keys::hash(&[&snapshot.data]);
        }
        let digest = self
            .digest
            .get()
            .unwrap_or_else(|| keys::hash(&[&snapshot.data]));
        self.digest.set(Some(digest));
        digest
    }

    /// Stores a snapshot of this node and drops older entries, except for the last `kept` ones, and
    /// at most `kept_bytes` of these. Followers that are slightly behind need them.
    pub(crate) fn compact(
        &mut self,
        mut encoded: EncodedSnapshot,
        kept: u64,
        kept_bytes: usize,
    ) -> Vec<RaftWrite> {
        let stored = encoded.stored.take();
        let digest = encoded.digest;
        let term = self
            .term_of(encoded.index)
            .expect("applied entries stay in the log until a snapshot covers them");
        let snapshot = snapshot_of(encoded, term);
        let index = snapshot.get_metadata().index;
        let covered = usize::try_from(index - self.before.0)
            .map_or(&self.entries[..], |count| &self.entries[..count]);
        let mut size = 0;
        let fitting = covered.iter().rev().take_while(|entry| {
            size += entry.data.len();
            size <= kept_bytes
        });
        let below = index + 1 - kept.min(fitting.count() as u64);
        let mut writes = vec![RaftWrite::Snapshot(
            stored.unwrap_or_else(|| stored_form(&snapshot)),
        )];
        self.set_snapshot(snapshot, Some(digest));
        self.entry_bytes = bytes(self.entries_above(self.snapshot_index()));
        self.drop_entries(
            usize::try_from(below - 1 - self.before.0)
                .expect("the number of entries fits in memory"),
        );
        debug_assert_eq!(
            self.memory_bytes,
            bytes(&self.entries),
            "the counter matches the entries"
        );
        writes.extend(self.compact_disk(below));
        writes
    }

    /// The writes that store the snapshot once more, and remove all entries that it covers from the
    /// disk. Empty if it is released.
    pub(crate) fn write_snapshot_again(&mut self) -> Vec<RaftWrite> {
        if self.is_snapshot_released() {
            return Vec::new();
        }
        self.before_on_disk = self.snapshot_index();
        vec![
            snapshot_write(&self.snapshot),
            RaftWrite::Compact {
                below: self.before_on_disk + 1,
            },
        ]
    }

    /// Removes entries that the snapshot covers only from the disk.
    pub(crate) fn compact_disk(&mut self, below: u64) -> Option<RaftWrite> {
        if below <= self.before_on_disk + 1 {
            return None;
        }
        self.before_on_disk = below - 1;
        Some(RaftWrite::Compact { below })
    }

    pub(crate) fn set_hard_state(&mut self, hard_state: HardState) {
        let former = &self.hard_state;
        let has_voted = hard_state.term == former.term && former.vote != raft::INVALID_ID;
        debug_assert!(
            !has_voted || hard_state.vote == former.vote,
            "a node votes once in a term"
        );
        debug_assert!(hard_state.commit >= former.commit, "a commit is final");
        self.hard_state = hard_state;
    }

    pub(crate) fn hard_state(&self) -> &HardState {
        &self.hard_state
    }

    /// The entries after an index.
    pub(crate) fn entries_above(&self, index: u64) -> &[Entry] {
        let position = usize::try_from(index.saturating_sub(self.before.0))
            .expect("the number of entries fits in memory");
        self.entries.get(position..).unwrap_or_default()
    }

    pub(crate) fn term_of(&self, index: u64) -> Option<u64> {
        if index == self.before.0 {
            return Some(self.before.1);
        }
        let position = index.checked_sub(self.before.0 + 1)?;
        self.entries
            .get(usize::try_from(position).ok()?)
            .map(|entry| entry.term)
    }
}

fn bytes(entries: &[Entry]) -> usize {
    entries.iter().map(|entry| entry.data.len()).sum()
}

/// An empty buffer for a snapshot of about `size` bytes.
///
/// The allocator returns a separately mapped buffer to the operating system as soon as it is freed.
/// It may keep any other one for later use. The part of the buffer that is never written needs no
/// memory.
pub(crate) fn snapshot_buffer(size: usize) -> Vec<u8> {
    if size > LARGE_SNAPSHOT_BYTES {
        Vec::with_capacity(size.max(MAPPED_BYTES))
    } else {
        Vec::new()
    }
}

/// Creates a raft-rs snapshot with the configuration at its index.
pub(crate) fn snapshot_of(encoded: EncodedSnapshot, term: u64) -> Snapshot {
    let mut snapshot = Snapshot {
        data: encoded.data.into(),
        ..Snapshot::default()
    };
    let metadata = snapshot.mut_metadata();
    metadata.index = encoded.index;
    metadata.term = term;
    metadata.set_conf_state(encoded.configuration.conf_state());
    snapshot
}

pub(crate) fn protobuf_bytes(message: &impl protobuf::Message) -> Bytes {
    message
        .write_to_bytes()
        .expect("raft-rs messages have no required fields")
        .into()
}

pub(crate) fn snapshot_write(snapshot: &Snapshot) -> RaftWrite {
    RaftWrite::Snapshot(stored_form(snapshot))
}

/// Sets [`EncodedSnapshot::stored`]. `term` is that of its last entry.
pub(crate) fn add_stored_form(encoded: &mut EncodedSnapshot, term: u64) -> &RaftSnapshot {
    let data = std::mem::take(&mut encoded.data);
    let snapshot = snapshot_of(
        EncodedSnapshot {
            data,
            configuration: encoded.configuration.clone(),
            stored: None,
            ..*encoded
        },
        term,
    );
    let stored = stored_form(&snapshot);
    // The buffer has one owner, so this copies nothing.
    encoded.data = snapshot.data.into();
    encoded.stored.insert(stored)
}

fn stored_form(snapshot: &Snapshot) -> RaftSnapshot {
    let metadata = snapshot.get_metadata();
    let mut bytes = snapshot_buffer(snapshot.compute_size() as usize);
    snapshot
        .write_to_vec(&mut bytes)
        .expect("raft-rs messages have no required fields");
    RaftSnapshot {
        index: metadata.index,
        term: metadata.term,
        bytes: bytes.into(),
    }
}

pub(crate) fn log_write(hard_state: Option<&HardState>, entries: &[Entry]) -> RaftWrite {
    // All entries share one buffer.
    let mut buffer = vec![
        0;
        entries
            .iter()
            .map(|entry| entry.compute_size() as usize)
            .sum()
    ];
    let mut output = protobuf::CodedOutputStream::bytes(&mut buffer);
    entries
        .iter()
        .try_for_each(|entry| entry.write_to_with_cached_sizes(&mut output))
        .expect("the buffer has their size");
    let mut buffer = Bytes::from(buffer);
    let encoded = |entry: &Entry| RaftEntry {
        index: entry.index,
        term: entry.term,
        bytes: buffer.split_to(entry.get_cached_size() as usize),
    };
    RaftWrite::Append {
        hard_state: hard_state.map(protobuf_bytes),
        entries: entries.iter().map(encoded).collect(),
    }
}

impl Storage for RaftLog {
    fn initial_state(&self) -> raft::Result<RaftState> {
        Ok(RaftState::new(
            self.hard_state.clone(),
            self.snapshot.get_metadata().get_conf_state().clone(),
        ))
    }

    fn entries(
        &self,
        low: u64,
        high: u64,
        max_size: impl Into<Option<u64>>,
        _: GetEntriesContext,
    ) -> raft::Result<Vec<Entry>> {
        if low <= self.before.0 {
            return Err(StorageError::Compacted.into());
        }
        if high > self.last() + 1 {
            return Err(StorageError::Unavailable.into());
        }
        let position = |index: u64| {
            usize::try_from(index - self.before.0 - 1)
                .expect("the number of entries fits in memory")
        };
        // A follower that lags asks for the whole rest of the log, and gets one message of it.
        let max_size = max_size.into();
        let mut size = 0;
        let may_fit = |entry: &&Entry| {
            let before = size;
            size += entry.data.len() as u64;
            max_size.is_none_or(|max_size| before <= max_size)
        };
        let mut found = self.entries[position(low)..position(high)]
            .iter()
            .take_while(may_fit)
            .cloned()
            .collect();
        util::limit_size(&mut found, max_size);
        Ok(found)
    }

    fn term(&self, index: u64) -> raft::Result<u64> {
        match self.term_of(index) {
            Some(term) => Ok(term),
            None if index < self.before.0 => Err(StorageError::Compacted.into()),
            None => Err(StorageError::Unavailable.into()),
        }
    }

    fn first_index(&self) -> raft::Result<u64> {
        Ok(self.before.0 + 1)
    }

    fn last_index(&self) -> raft::Result<u64> {
        Ok(self.last())
    }

    /// The snapshot for a follower. A follower rejects a snapshot whose configuration does not list
    /// it. In that case this node first creates a newer one. It also does if the snapshot, or
    /// entries after it, are not in memory.
    fn snapshot(&self, request_index: u64, to: u64) -> raft::Result<Snapshot> {
        let state = self.snapshot.get_metadata().get_conf_state();
        let names_it = [&state.voters, &state.voters_outgoing, &state.learners]
            .iter()
            .any(|part| part.contains(&to));
        if names_it
            && !self.is_snapshot_released()
            && self.snapshot_index() >= request_index.max(self.before.0).max(1)
        {
            return Ok(self.snapshot.clone());
        }
        self.outdated.set(true);
        Err(StorageError::SnapshotTemporarilyUnavailable.into())
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;
    use crate::Configuration;
    use hivemind_types::testing::fixture::id;

    fn encoded(index: u64, size: usize) -> EncodedSnapshot {
        let configuration = Configuration::of_voters(BTreeSet::from([id(1)]));
        EncodedSnapshot {
            index,
            configuration,
            data: vec![0; size],
            digest: Digest256([0; 32]),
            stored: None,
        }
    }

    /// A log with a snapshot at index 1, and the entries 2 to 11 of 100 bytes each.
    fn log(snapshot_bytes: usize) -> RaftLog {
        let entries = (2..=11).map(|index| Entry {
            index,
            term: 1,
            data: vec![0; 100].into(),
            ..Entry::default()
        });
        RaftLog::new(
            HardState::default(),
            snapshot_of(encoded(1, snapshot_bytes), 1),
            (1, 1),
            entries.collect(),
        )
    }

    fn can_send_snapshot(log: &RaftLog) -> bool {
        let can_send = log.snapshot(0, id(1).as_u64()).is_ok();
        assert_eq!(log.take_outdated(), !can_send);
        can_send
    }

    #[test]
    fn a_large_snapshot_is_released_and_must_be_encoded_again_for_a_follower() {
        let mut small = log(LARGE_SNAPSHOT_BYTES);
        let mut large = log(LARGE_SNAPSHOT_BYTES + 1);
        small.release_large_snapshot();
        large.release_large_snapshot();
        assert!(can_send_snapshot(&small) && !can_send_snapshot(&large));
        assert_eq!(
            (large.snapshot.data.len(), large.state_bytes()),
            (0, small.state_bytes() + 1)
        );
        large.restore_snapshot(encoded(1, LARGE_SNAPSHOT_BYTES + 1));
        assert!(can_send_snapshot(&large));
    }

    #[test]
    fn small_entries_are_released_by_their_number() {
        let last = MAX_SPARE_ENTRIES + 2_000;
        let entries = (2..=last).map(|index| Entry {
            index,
            term: 1,
            ..Entry::default()
        });
        let mut log = RaftLog::new(
            HardState::default(),
            snapshot_of(encoded(1, 10), 1),
            (1, 1),
            entries.collect(),
        );
        log.release_entries(last, 1_000);
        assert_eq!(log.first_index(), Ok(2_001));
    }

    #[test]
    fn released_entries_stay_on_disk_until_the_next_snapshot() {
        let mut log = log(10);
        log.release_entries(3, 300);
        assert_eq!(log.first_index(), Ok(4));
        log.release_entries(11, 300);
        assert_eq!(
            (log.first_index(), log.last(), log.entry_bytes()),
            (Ok(9), 11, 1_000)
        );
        assert!(
            !can_send_snapshot(&log),
            "a follower could not continue after it"
        );
        let writes = log.compact(encoded(10, 10), 100, usize::MAX);
        assert!(
            matches!(
                writes[..],
                [RaftWrite::Snapshot(_), RaftWrite::Compact { below: 9 }]
            ),
            "{writes:?}"
        );
        assert!(can_send_snapshot(&log));
        assert_eq!((log.entry_bytes(), log.memory_bytes), (100, 300));
        assert!(matches!(
            log.compact(encoded(11, 10), 2, usize::MAX)[..],
            [_, RaftWrite::Compact { below: 10 }]
        ));
    }
}
