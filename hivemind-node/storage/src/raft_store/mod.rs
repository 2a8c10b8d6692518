//! The logs and snapshots of Raft groups. The control plane has a store of its own, so that the
//! volume of other groups, or a failure of their log, does not affect it.

pub(crate) mod group_logs;
mod recovery;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use hivemind_core::ids::GroupId;
use hivemind_core::storage::{RaftSnapshot, RaftWrite, RecoveredRaftLog};
use raft_engine::env::DefaultFileSystem;

use self::recovery::RecoveryError;
use crate::damaged_files::set_aside;
use crate::error::{LogError, OpenError, WriteError};
use crate::raft_folders::RaftFolders;
use crate::raft_log::rebuild::open_or_rebuild;
use crate::raft_log::scrub::LogScrubber;
use crate::raft_log::{self, FILE_BYTES, RaftLog};
use crate::snapshot_files::early::EarlySnapshot;
use crate::snapshot_files::{LogOwner, SnapshotFiles, SnapshotId};

/// A store, and the log of each of its groups.
type OpenedStore = (RaftStore, BTreeMap<GroupId, RecoveredRaftLog>);

pub(super) struct RaftStore {
    folders: RaftFolders,
    /// `None` if this node is neither a voter nor a learner of a group in this store.
    log: Option<RaftLog>,
    pub(super) check: LogScrubber,
    /// The file of the next snapshot of each group, if that is written already.
    early: BTreeMap<GroupId, EarlySnapshot>,
}

impl RaftStore {
    /// Opens the store, and reads the log of each group. `expected` are the groups in which the
    /// node took part. A damaged log is rebuilt. If nothing of a group can be used, its files are
    /// set aside, and it is left out.
    pub(super) fn open(
        folders: RaftFolders,
        owner: Option<LogOwner>,
        expected: &BTreeSet<GroupId>,
    ) -> Result<OpenedStore, OpenError> {
        for path in folders.all() {
            raft_log::remove_discarded(&path).map_err(|error| OpenError::io(&path, error))?;
        }
        let path = folders.log();
        let has_snapshots = |group: &GroupId| {
            SnapshotFiles::new(folders.snapshots(*group))
                .list()
                .is_ok_and(|files| !files.is_empty())
        };
        let (mut log, contents) = match open_or_rebuild(&folders, owner) {
            Ok(Some(opened)) => opened,
            // A new log would replace the snapshots, which may be all that is left.
            Ok(None)
                if expected
                    .iter()
                    .any(|group| folders.is_for(*group) && has_snapshots(group)) =>
            {
                let damage = LogError::damaged(&path, "the log is missing");
                return RaftStore::after_error(folders, damage);
            }
            Ok(None) => return Ok((RaftStore::without_log(folders), BTreeMap::new())),
            Err(error) => return RaftStore::after_error(folders, error),
        };
        if Some(log.owner()) != owner {
            tracing::warn!(folder = %path.display(), "ignoring the Raft log of another member; it is replaced when this node becomes a voter");
            return Ok((RaftStore::without_log(folders), BTreeMap::new()));
        }
        let mut found = BTreeMap::new();
        for (group, content) in contents {
            let snapshots = SnapshotFiles::open(folders.snapshots(group))?;
            let recovered = match recovery::recover(&mut log, group, content, &snapshots) {
                Ok(recovered) => recovered,
                // The other groups of the shared log go on. Without its snapshots, this one is left
                // out at later starts too.
                Err(RecoveryError::Log(LogError::Damaged { file, why }))
                    if group != GroupId::CONTROL && file != path =>
                {
                    set_aside(
                        folders.data_folder(),
                        &[folders.snapshots(group)],
                        &LogError::Damaged { file, why }.to_string(),
                    )?;
                    log.receipt().set_aside.lock().insert(group);
                    continue;
                }
                Err(RecoveryError::Log(error)) => {
                    drop(log);
                    return RaftStore::after_error(folders, error);
                }
                Err(RecoveryError::Write(error)) => return Err(write_error(&path, error)),
            };
            // A new log without any content counts as no log.
            if recovered != RecoveredRaftLog::default() {
                found.insert(group, recovered);
            }
        }
        let mut store = RaftStore::without_log(folders);
        store.set_log(Some(log));
        Ok((store, found))
    }

    /// Sets all files of a damaged store aside, and returns an empty one. Any other error may end
    /// with a restart, so it changes nothing.
    fn after_error(folders: RaftFolders, error: LogError) -> Result<OpenedStore, OpenError> {
        if let LogError::Io { path, source } = error {
            return Err(OpenError::io(&path, source));
        }
        // The log goes last, so that it is still found to be damaged after a crash.
        let paths: Vec<PathBuf> = folders.all().into_iter().rev().collect();
        set_aside(folders.data_folder(), &paths, &error.to_string())?;
        Ok((RaftStore::without_log(folders), BTreeMap::new()))
    }

    /// Returns a store that ignores what the directories contain.
    pub(super) fn without_log(folders: RaftFolders) -> Self {
        RaftStore {
            check: LogScrubber::new(folders.clone()),
            folders,
            log: None,
            early: BTreeMap::new(),
        }
    }

    /// Closes the log, and continues with that of another store of the same directories.
    pub(super) fn replace(&mut self, other: RaftStore) {
        self.set_log(other.log);
    }

    fn set_log(&mut self, log: Option<RaftLog>) {
        self.check.follow(log.as_ref().map(RaftLog::receipt));
        self.log = log;
        self.early.clear();
    }

    /// Keeps a file for the next snapshot of a group, unless the group has ended or got a later
    /// snapshot meanwhile.
    pub(super) fn keep_early(&mut self, group: GroupId, index: u64, early: EarlySnapshot) {
        if self
            .log
            .as_ref()
            .and_then(|log| log.snapshot_id(group))
            .is_some_and(|newest| newest.index < index)
        {
            self.early.insert(group, early);
        }
    }

    /// Applies or stages a write. [`RaftStore::commit`] makes it durable.
    pub(super) fn write(
        &mut self,
        owner: LogOwner,
        group: GroupId,
        write: &RaftWrite,
    ) -> Result<(), WriteError> {
        match write {
            RaftWrite::Append {
                hard_state,
                entries,
            } => self.log(owner)?.append(group, hard_state.as_ref(), entries),
            RaftWrite::Snapshot(snapshot) => self.write_snapshot(owner, group, snapshot),
            RaftWrite::Compact { below } => self.compact(owner, group, *below),
            RaftWrite::Clear { hard_state } => {
                self.early.remove(&group);
                self.log(owner)?.clear(group, hard_state.as_ref())?;
                self.snapshots(group).prune(0)
            }
        }
    }

    /// Removes the logs and snapshots of some groups.
    pub(super) fn clear_all(
        &mut self,
        is_removed: impl Fn(GroupId) -> bool,
    ) -> Result<(), WriteError> {
        self.early.retain(|group, _| !is_removed(*group));
        let Some(log) = &mut self.log else {
            return Ok(());
        };
        let groups: Vec<GroupId> = log.groups().filter(|group| is_removed(*group)).collect();
        groups
            .iter()
            .try_for_each(|group| log.clear(*group, None))?;
        groups
            .iter()
            .try_for_each(|group| self.snapshots(*group).prune(0))
    }

    /// Why the log cannot be written any more.
    pub(super) fn failure(&self) -> Option<WriteError> {
        self.log.as_ref()?.failure()
    }

    pub(super) fn commit(&mut self) -> Result<(), WriteError> {
        self.log.as_mut().map_or(Ok(()), RaftLog::commit)
    }

    /// Removes all logs and snapshots, with staged changes. The log goes first, because snapshots
    /// without a log are ignored.
    pub(super) fn discard(&mut self) -> Result<(), WriteError> {
        self.set_log(None);
        if self.has_region_data() {
            let folder = self.folders.data_folder();
            let why = "the node gives up its id, and could not read its replica of a region";
            set_aside(folder, &self.folders.all(), why)
                .map_err(|error| WriteError::io(folder, std::io::Error::other(error)))?;
        }
        self.folders.all().iter().try_for_each(|path| {
            raft_log::discard(path).map_err(|error| WriteError::io(path, error))
        })
    }

    /// Whether a region still has a snapshot. The machine clears each log whose data it has set
    /// aside, so it could not use this one.
    fn has_region_data(&self) -> bool {
        self.folders
            .groups_with_snapshots()
            .into_iter()
            .any(|group| group.has_records() || group.is_state_machine())
    }

    fn write_snapshot(
        &mut self,
        owner: LogOwner,
        group: GroupId,
        snapshot: &RaftSnapshot,
    ) -> Result<(), WriteError> {
        let snapshot_id = SnapshotId::of(snapshot);
        let log = self.log(owner)?;
        if log
            .snapshot_id(group)
            .is_some_and(|newest| newest.index > snapshot_id.index)
        {
            return Err(WriteError::InvalidWrite {
                why: "the snapshot is older than the newest one",
            });
        }
        log.commit()?;
        let snapshots = self.snapshots(group);
        if !self
            .early
            .remove(&group)
            .is_some_and(|early| early.adopt(owner, snapshot))
        {
            snapshots.write(owner, snapshot)?;
        }
        let log = self.log(owner)?;
        log.set_snapshot(group, snapshot_id)?;
        log.commit()?;
        log.receipt().set_aside.lock().remove(&group);
        // Keep the previous snapshot too: if the newest one is damaged, the log can still continue
        // from it.
        snapshots.prune(2)
    }

    fn compact(&mut self, owner: LogOwner, group: GroupId, below: u64) -> Result<(), WriteError> {
        let may_erase = group != GroupId::CONTROL || self.check.is_suspect();
        let log = self.log(owner)?;
        let covered = log.snapshot_id(group).map(|snapshot_id| snapshot_id.index);
        if covered.is_none_or(|covered| below > covered + 1) {
            return Err(WriteError::InvalidWrite {
                why: "no snapshot covers the entries to be removed",
            });
        }
        // A group keeps no covered entry if deleted values or damaged files must leave the disk.
        if may_erase && covered.is_some_and(|covered| below > covered) {
            log.erase_removed_entries()?;
        }
        log.compact(group, below)?;
        log.commit()?;
        self.snapshots(group).prune(1)
    }

    pub(super) fn snapshots(&self, group: GroupId) -> SnapshotFiles {
        SnapshotFiles::new(self.folders.snapshots(group))
    }

    /// Returns the log of this member. Replaces a missing log, or the log of another member, with
    /// an empty one.
    fn log(&mut self, owner: LogOwner) -> Result<&mut RaftLog, WriteError> {
        if self.log.as_ref().is_none_or(|log| log.owner() != owner) {
            self.discard()?;
            self.set_log(Some(RaftLog::create(
                &self.folders.log(),
                owner,
                DefaultFileSystem,
                FILE_BYTES,
            )?));
        }
        Ok(self.log.as_mut().expect("the log was created above"))
    }
}

fn write_error(log: &Path, error: WriteError) -> OpenError {
    match error {
        WriteError::Io { path, source } => OpenError::Io { path, source },
        WriteError::ReadOnly { path } => OpenError::NotWritable { path },
        WriteError::DiskFull { path } => OpenError::DiskFull { path },
        WriteError::AlreadyFailed | WriteError::InvalidWrite { .. } => OpenError::Io {
            path: log.to_path_buf(),
            source: std::io::Error::other(error),
        },
    }
}
