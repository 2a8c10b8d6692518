//! The simulated disk of one node: an in-memory implementation of what `hivemind_core::storage`
//! specifies.

mod log_faults;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use bytes::Bytes;
use hivemind_core::groups::ReplicatedData as _;
use hivemind_core::ids::{GroupId, WriteId};
use hivemind_core::machine::{files_named_by, region_in};
use hivemind_core::rng::Rng;
use hivemind_core::storage::{
    FileId, Files as _, Identity, Lane, RaftEntry, RaftWrite, RecoveredRaftLog, RecoveredState,
    Write,
};
use hivemind_core::time::Time;
use hivemind_core::wire::host_config::SignedConfig;
use hivemind_records::store::MemoryFiles;

/// Chance that a crash loses all cache records, in parts per million.
const CACHE_LOSS_PPM: u32 = 60_000;
/// Number of recent cache changes that a power failure can undo.
const MAX_UNSYNCED_CHANGES: usize = 16;

/// Durable data, and writes that are not durable yet.
#[derive(Clone, Debug, Default)]
pub struct SimDisk {
    identity: Option<Identity>,
    raft_logs: BTreeMap<GroupId, RecoveredRaftLog>,
    /// The files of records. A clone of the disk shares them.
    pub files: MemoryFiles,
    /// The files that the snapshot of each log or slot names.
    named_files: BTreeMap<GroupId, Vec<FileId>>,
    /// The files that a fault has deleted.
    lost_files: BTreeSet<FileId>,
    own_config: Option<SignedConfig>,
    /// The journal of the commands that the host has started.
    pub journal: Option<Vec<u8>>,
    pub(crate) cache: BTreeMap<Bytes, Bytes>,
    /// A value of `cache` that is only the start of the real one, and the rest, which other disks
    /// have too.
    shared_end: Option<(Bytes, Bytes)>,
    /// The values that recent cache changes replaced, the oldest first. A power failure can restore
    /// them, although the changes were acknowledged.
    unsynced_changes: VecDeque<(Bytes, Option<Bytes>)>,
    pending: VecDeque<(WriteId, Vec<Write>)>,
    is_full: bool,
    /// True if a write has failed since the process started.
    has_failed_write: bool,
    /// Until then, the logs of the regions can be neither written nor opened.
    pub group_logs_fail_until: Time,
    /// Whether a write to those logs has failed since they were opened. All later ones fail too.
    pub are_group_logs_closed: bool,
    /// The last batch that has ended, of those that are ordered with the writes to those logs.
    pub last_of_groups: Option<WriteId>,
}

/// What a crash did to a disk.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CrashDamage {
    /// A batch of writes was cut short: only some of its records are durable.
    pub torn: bool,
    /// Number of acknowledged cache changes that were undone.
    pub unsynced: usize,
}

impl From<RecoveredState> for SimDisk {
    fn from(
        RecoveredState {
            identity,
            raft_logs,
            own_config,
            cache,
        }: RecoveredState,
    ) -> Self {
        SimDisk {
            identity,
            raft_logs,
            own_config,
            cache: cache.into_iter().collect(),
            ..SimDisk::default()
        }
    }
}

impl SimDisk {
    /// Submits a batch of writes. Batches become durable in order, by [`SimDisk::complete`].
    /// Returns false if the disk is full; then nothing is written.
    pub fn submit(&mut self, write_id: WriteId, writes: Vec<Write>) -> bool {
        if self.is_full {
            self.has_failed_write = true;
        } else {
            self.pending.push_back((write_id, writes));
        }
        !self.is_full
    }

    /// Lets the last batch pass the ones before it that are in the other [`Lane`].
    pub fn pass_other_lane(&mut self) {
        let Some(last) = self.pending.pop_back() else {
            return;
        };
        let lane = Lane::of(&last.1);
        let may_pass = |other| {
            matches!(
                (lane, other),
                (Lane::Control, Lane::Groups) | (Lane::Groups, Lane::Control)
            )
        };
        let passed = self
            .pending
            .iter()
            .rev()
            .take_while(|(_, writes)| may_pass(Lane::of(writes)))
            .count();
        self.pending.insert(self.pending.len() - passed, last);
    }

    /// Replaces the journal of commands.
    ///
    /// # Errors
    /// The disk is full.
    pub fn save_journal(&mut self, journal: Vec<u8>) -> Result<(), String> {
        if self.is_full {
            return Err("no space left on device".to_owned());
        }
        self.journal = Some(journal);
        Ok(())
    }

    /// Ends the oldest pending batch if it fails because of the logs of the regions. Any number of
    /// its writes to them may be durable nevertheless, as after a failed sync. Its other writes
    /// succeed.
    pub fn fail_group_writes(&mut self, now: Time, rng: &mut Rng) -> Option<WriteId> {
        let is_failing = self.are_group_logs_closed || now < self.group_logs_fail_until;
        let (_, writes) = self
            .pending
            .front_mut()
            .filter(|(_, writes)| is_failing && writes.iter().any(Write::is_of_group))?;
        let durable = rng.below(writes.len() as u64 + 1) as usize;
        let first_writes: Vec<Write> = writes.drain(..durable).collect();
        first_writes.into_iter().for_each(|write| self.apply(write));
        self.are_group_logs_closed = true;
        self.last_of_groups = self.complete();
        self.last_of_groups
    }

    /// Makes the oldest pending batch durable.
    pub fn complete(&mut self) -> Option<WriteId> {
        let (write_id, writes) = self.pending.pop_front()?;
        if Lane::of(&writes) != Lane::Control {
            self.last_of_groups = Some(write_id);
        }
        writes.into_iter().for_each(|write| self.apply(write));
        Some(write_id)
    }

    /// Simulates a process crash or a power failure. Pending records survive up to a random point.
    /// A power failure also undoes recent cache changes, which are not synced. Rarely, the whole
    /// cache is lost.
    pub fn crash(&mut self, rng: &mut Rng) -> CrashDamage {
        let mut damage = CrashDamage::default();
        let sizes = self
            .pending
            .iter()
            .map(|(_, writes)| writes.iter().map(records).sum::<u64>());
        let mut durable = rng.below(sizes.sum::<u64>() + 1);
        for (_, writes) in std::mem::take(&mut self.pending) {
            let mut written = 0;
            for write in writes {
                let size = records(&write);
                damage.torn |= durable < size && written + durable > 0;
                if durable == 0 {
                    break;
                }
                self.apply_some(write, durable);
                written += durable.min(size);
                durable -= durable.min(size);
            }
        }
        if rng.below(2) == 0 {
            damage.unsynced = rng.below(self.unsynced_changes.len() as u64 + 1) as usize;
            for _ in 0..damage.unsynced {
                let (key, before) = self
                    .unsynced_changes
                    .pop_back()
                    .expect("at most as many as there are");
                set(&mut self.cache, key, before);
            }
        }
        self.unsynced_changes.clear();
        self.has_failed_write = false;
        if rng.chance_ppm(CACHE_LOSS_PPM) {
            self.cache.clear();
        }
        damage
    }

    /// Makes writes fail, or succeed again.
    pub fn set_full(&mut self, is_full: bool) {
        self.is_full = is_full;
    }

    /// Returns the id of the pending batch with `before` others ahead of it.
    pub fn pending_write(&self, before: usize) -> Option<WriteId> {
        self.pending.get(before).map(|(write_id, _)| *write_id)
    }

    /// Returns whether a crash now could cut a batch short.
    pub fn is_writing(&self) -> bool {
        self.pending
            .iter()
            .any(|(_, writes)| writes.iter().map(records).sum::<u64>() > 1)
    }

    /// Returns whether a write has failed since the process started.
    pub fn has_failed(&self) -> bool {
        self.has_failed_write
    }

    /// Erases the disk.
    pub fn erase(&mut self) {
        *self = SimDisk::default();
    }

    /// Deletes the logs of all Raft groups. Returns false if there are none.
    pub fn erase_raft_logs(&mut self) -> bool {
        !std::mem::take(&mut self.raft_logs).is_empty()
    }

    /// Deletes the log of one Raft group. Returns false if there is none.
    pub fn erase_log_of_group(&mut self, group: GroupId) -> bool {
        self.raft_logs.remove(&group).is_some()
    }

    /// Deletes a file of records.
    pub fn lose_file(&mut self, id: FileId) {
        self.files.lose(&id);
        self.lost_files.insert(id);
    }

    /// Returns the files that the durable snapshot of a group names.
    pub fn files_of(&self, group: GroupId) -> &[FileId] {
        let has_snapshot = self
            .raft_logs
            .get(&group)
            .is_some_and(|log| log.snapshot.is_some());
        if !has_snapshot {
            return &[];
        }
        self.named_files.get(&group).map_or(&[], Vec::as_slice)
    }

    /// Returns a file that a durable snapshot names, and that the node has deleted.
    pub fn deleted_file(&self) -> Option<FileId> {
        let mut named = self
            .named_files
            .keys()
            .flat_map(|group| self.files_of(*group));
        named
            .find(|id| self.files.get(id).is_none() && !self.lost_files.contains(id))
            .copied()
    }

    /// Returns whether the disk has the log of each Raft group in which the node took part under
    /// its id.
    pub fn has_all_logs(&self) -> bool {
        self.identity
            .iter()
            .flat_map(|identity| &identity.raft_groups)
            .all(|group| self.raft_logs.contains_key(group))
    }

    /// The operating system writes the cache to the disk automatically, so that a power failure
    /// cannot undo its changes any more.
    pub fn write_back_cache(&mut self) {
        self.unsynced_changes.clear();
    }

    /// Deletes the cache records, which a node can rebuild.
    pub fn erase_cache(&mut self) {
        self.cache.clear();
        self.unsynced_changes.clear();
    }

    /// Returns the identity of the node that owns this disk.
    pub fn identity(&self) -> Option<&Identity> {
        self.identity.as_ref()
    }

    /// Returns a copy of all durable data, to restore it later.
    pub fn backup(&self) -> SimDisk {
        let pending = VecDeque::new();
        let unsynced_changes = VecDeque::new();
        let files = self.files.copy();
        SimDisk {
            pending,
            unsynced_changes,
            files,
            is_full: false,
            has_failed_write: false,
            ..self.clone()
        }
    }

    /// Returns the durable part of a Raft group's log.
    pub fn raft_log(&self, group: GroupId) -> Option<&RecoveredRaftLog> {
        self.raft_logs.get(&group)
    }

    /// Returns the durable logs of all Raft groups, and the replicas that are set aside.
    pub fn raft_logs(&self) -> impl Iterator<Item = &RecoveredRaftLog> {
        self.raft_logs.values()
    }

    /// Returns all bytes of the selected logs and slots, for a search. The files of a snapshot are
    /// like further entries.
    pub fn logs_with_files(&self, is_selected: impl Fn(GroupId) -> bool) -> Vec<RecoveredRaftLog> {
        let content = |id: &FileId| {
            Some(RaftEntry {
                index: 0,
                term: 0,
                bytes: self.files.get(id)?.read(0, id.bytes as usize).ok()?,
            })
        };
        let with_files = |(group, log): (&GroupId, &RecoveredRaftLog)| {
            let mut log = log.clone();
            log.entries
                .extend(self.files_of(*group).iter().filter_map(content));
            log
        };
        self.raft_logs
            .iter()
            .filter(|(group, _)| is_selected(**group))
            .map(with_files)
            .collect()
    }

    /// Returns the disk as it is when all pending writes are durable.
    pub fn after_pending_writes(&self) -> SimDisk {
        let mut disk = self.clone();
        while disk.complete().is_some() {}
        disk
    }

    /// Returns what a process recovers when it starts now.
    pub fn recover(&self) -> RecoveredState {
        RecoveredState {
            identity: self.identity.clone(),
            raft_logs: self.raft_logs.clone(),
            own_config: self.own_config.clone(),
            cache: self
                .cache
                .iter()
                .map(|(key, value)| (key.clone(), self.complete_value(value)))
                .collect(),
        }
    }

    fn complete_value(&self, value: &Bytes) -> Bytes {
        self.shared_end
            .as_ref()
            .filter(|(start, _)| start == value)
            .map_or_else(
                || value.clone(),
                |(start, end)| [&start[..], end].concat().into(),
            )
    }

    /// Saves memory: the cached cluster states of neighbors differ only in their first bytes.
    /// `ends` has the rest of those of other disks.
    pub fn share_largest_value(&mut self, ends: &mut BTreeSet<Bytes>) {
        let Some(value) = self.cache.values_mut().max_by_key(|value| value.len()) else {
            return;
        };
        let end = value.split_off(value.len().min(64));
        *value = Bytes::copy_from_slice(value);
        ends.insert(end.clone());
        self.shared_end = ends.get(&end).map(|end| (value.clone(), end.clone()));
    }

    /// Applies the first `durable` records of a write. A file that is replaced as a whole, and a
    /// Raft log batch with its checksum, are applied completely or not at all.
    fn apply_some(&mut self, write: Write, durable: u64) {
        let whole = records(&write) <= durable;
        match write {
            Write::Cache(mut changes) => {
                changes.truncate(durable as usize);
                self.apply(Write::Cache(changes));
            }
            Write::Identity(_)
            | Write::Raft { .. }
            | Write::DropRaftLogs { .. }
            | Write::OwnConfig(_)
            | Write::ClearCache => {
                if whole {
                    self.apply(write);
                }
            }
        }
    }

    /// Makes a write durable at once.
    pub fn apply(&mut self, write: Write) {
        if self.are_group_logs_closed && write.is_of_group() {
            return;
        }
        if let Write::Raft {
            group,
            write: RaftWrite::Snapshot(snapshot),
        } = &write
            && (self.named_files.contains_key(group) || self.files.bytes() > 0)
        {
            let mut named = files_named_by(*group, snapshot).unwrap_or_default();
            // The snapshot of a leader also names the damaged files that it has replaced. A
            // follower never gets those.
            if named.iter().any(|id| self.files.get(id).is_none())
                && let Some(used) = region_in(snapshot)
                    .ok()
                    .and_then(|region| Some(region.file_backed()?.file_ids()))
            {
                named.retain(|id| used.contains(id) || self.files.get(id).is_some());
            }
            self.named_files.insert(*group, named);
        }
        match write {
            Write::Identity(identity) => self.identity = Some(identity),
            Write::Raft { group, write } => self.raft_logs.entry(group).or_default().apply(write),
            Write::DropRaftLogs { keeps_regions } => {
                self.are_group_logs_closed &= keeps_regions;
                self.raft_logs.retain(|group, _| {
                    group.slot_number().is_some() || (keeps_regions && group.is_created_region())
                })
            }
            Write::OwnConfig(config) => self.own_config = config,
            Write::Cache(records) => {
                for (key, value) in records {
                    let before = set(&mut self.cache, key.clone(), value);
                    if self.unsynced_changes.len() == MAX_UNSYNCED_CHANGES {
                        self.unsynced_changes.pop_front();
                    }
                    self.unsynced_changes.push_back((key, before));
                }
            }
            Write::ClearCache => self.erase_cache(),
        }
    }
}

/// Returns the number of records in a write. A crash can happen after each.
fn records(write: &Write) -> u64 {
    match write {
        Write::Raft {
            write:
                RaftWrite::Append {
                    hard_state,
                    entries,
                },
            ..
        } => u64::from(hard_state.is_some()) + entries.len() as u64,
        Write::Cache(changes) => changes.len() as u64,
        Write::Identity(_)
        | Write::Raft { .. }
        | Write::DropRaftLogs { .. }
        | Write::OwnConfig(_)
        | Write::ClearCache => 1,
    }
}

/// Sets or removes a record, and returns its previous value.
fn set(cache: &mut BTreeMap<Bytes, Bytes>, key: Bytes, value: Option<Bytes>) -> Option<Bytes> {
    match value {
        Some(value) => cache.insert(key, value),
        None => cache.remove(&key),
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::storage::RaftEntry;

    use super::*;

    fn entries(indexes: std::ops::RangeInclusive<u64>, term: u64) -> Write {
        let entries = indexes
            .map(|index| RaftEntry {
                index,
                term,
                bytes: Bytes::new(),
            })
            .collect();
        Write::Raft {
            group: GroupId::CONTROL,
            write: RaftWrite::Append {
                hard_state: None,
                entries,
            },
        }
    }

    fn kept(disk: &SimDisk) -> Vec<(u64, u64)> {
        disk.raft_log(GroupId::CONTROL)
            .expect("a log")
            .entries
            .iter()
            .map(|entry| (entry.index, entry.term))
            .collect()
    }

    #[test]
    fn writes_are_not_recovered_before_they_are_complete() {
        let mut disk = SimDisk::default();
        disk.submit(WriteId(1), vec![entries(1..=2, 1)]);
        assert_eq!(disk.recover(), RecoveredState::default());
        assert_eq!(disk.complete(), Some(WriteId(1)));
        assert_eq!(kept(&disk), [(1, 1), (2, 1)]);
    }

    #[test]
    fn later_entries_replace_those_at_their_index_and_above() {
        let mut disk = SimDisk::default();
        disk.submit(WriteId(1), vec![entries(1..=4, 1), entries(3..=3, 2)]);
        disk.complete();
        assert_eq!(kept(&disk), [(1, 1), (2, 1), (3, 2)]);
        disk.submit(
            WriteId(2),
            vec![
                Write::Raft {
                    group: GroupId::CONTROL,
                    write: RaftWrite::Compact { below: 3 },
                },
                entries(9..=9, 3),
            ],
        );
        disk.complete();
        assert_eq!(kept(&disk), [(9, 3)], "entries before a gap are dropped");
    }

    #[test]
    fn a_crash_keeps_a_prefix_of_the_pending_writes() {
        let mut lengths = std::collections::BTreeSet::new();
        for seed in 0..64 {
            let mut disk = SimDisk::default();
            disk.submit(WriteId(1), vec![entries(1..=1, 1)]);
            disk.complete();
            disk.submit(WriteId(2), vec![entries(2..=2, 1), entries(3..=3, 1)]);
            disk.crash(&mut Rng::new(seed));
            assert_eq!(disk.complete(), None, "no write completes after a crash");
            let found = kept(&disk);
            assert_eq!(found, [(1, 1), (2, 1), (3, 1)][..found.len()]);
            lengths.insert(found.len());
        }
        assert_eq!(
            lengths.into_iter().collect::<Vec<_>>(),
            [1, 2, 3],
            "the prefix has a random length"
        );
    }

    fn cached(name: &'static str, value: &'static str) -> Write {
        Write::Cache(vec![(
            Bytes::from_static(name.as_bytes()),
            Some(Bytes::from_static(value.as_bytes())),
        )])
    }

    #[test]
    fn a_raft_log_batch_survives_completely_or_not_at_all() {
        let mut torn = 0;
        for seed in 0..64 {
            let mut disk = SimDisk::default();
            disk.submit(WriteId(1), vec![entries(1..=1, 1)]);
            disk.complete();
            disk.submit(WriteId(2), vec![entries(2..=5, 1)]);
            let damage = disk.crash(&mut Rng::new(seed));
            assert!([1, 5].contains(&kept(&disk).len()));
            assert!(
                !damage.torn || kept(&disk).len() == 1,
                "a complete batch is not torn"
            );
            torn += u32::from(damage.torn);
        }
        assert!(
            (10..60).contains(&torn),
            "three of five crash points tear the batch: {torn}"
        );
    }

    #[test]
    fn a_power_failure_undoes_only_recent_cache_changes() {
        let mut found = std::collections::BTreeSet::new();
        for seed in 0..64 {
            let mut disk = SimDisk::default();
            let writes = vec![
                entries(1..=1, 1),
                cached("a", "old"),
                cached("a", "new"),
                cached("b", "new"),
            ];
            disk.submit(WriteId(1), writes);
            disk.complete();
            disk.crash(&mut Rng::new(seed));
            assert_eq!(kept(&disk).len(), 1, "the log was synced");
            let text = |bytes: Bytes| String::from_utf8(bytes.to_vec()).expect("text");
            let cache = disk
                .recover()
                .cache
                .into_iter()
                .map(|(key, value)| text(key) + "=" + &text(value));
            found.insert(cache.collect::<Vec<_>>().join(" "));
        }
        assert_eq!(
            found.into_iter().collect::<Vec<_>>(),
            ["", "a=new", "a=new b=new", "a=old"]
        );
    }

    #[test]
    fn a_backup_contains_only_durable_data() {
        let mut disk = SimDisk::default();
        disk.submit(WriteId(1), vec![entries(1..=1, 1)]);
        disk.complete();
        disk.submit(WriteId(2), vec![entries(2..=2, 1)]);
        disk.set_full(true);
        assert!(!disk.submit(WriteId(3), vec![entries(3..=3, 1)]) && disk.has_failed());
        let mut old = disk.backup();
        assert!(!old.has_failed() && old.complete().is_none());
        disk.complete();
        assert_eq!((kept(&old).len(), kept(&disk).len()), (1, 2));
        assert!(disk.erase_raft_logs() && !disk.erase_raft_logs());
    }
}
