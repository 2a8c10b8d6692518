//! The logs of all Raft groups but the control plane's. A thread of their own can write them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::{Arc, Weak};

use hivemind_core::ids::GroupId;
use hivemind_core::storage::{RaftSnapshot, RecoveredRaftLog, Write};
use parking_lot::Mutex;

use super::RaftStore;
use crate::data_folder::{DataFolder, has_space};
use crate::disk_budget::DiskBudget;
use crate::error::{OpenError, WriteError};
use crate::raft_folders::RaftFolders;
use crate::raft_log::budget::LogBudget;
use crate::snapshot_files::early::EarlySnapshot;
use crate::snapshot_files::{LogOwner, SnapshotFiles};
use crate::sync_pacer::MIN_CHUNK_BYTES;

/// The result of a successful [`Storage::write`](crate::Storage::write).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Written {
    /// Why the logs of Raft groups other than the control plane's cannot be written. Their writes
    /// are not durable; all others are.
    pub groups_error: Option<String>,
}

/// The logs of the regions and other Raft groups in a data directory. Clones are the same.
#[derive(Clone)]
pub struct GroupLogs {
    logs: Arc<Mutex<Logs>>,
    /// The directory stays locked while a thread may write.
    folder: Arc<DataFolder>,
}

pub(crate) struct Logs {
    pub(crate) store: RaftStore,
    /// `None` while the node has no member id.
    pub(crate) owner: Option<LogOwner>,
    /// The groups that the identity lists.
    pub(crate) expected: BTreeSet<GroupId>,
    /// After an error, all writes fail until [`GroupLogs::resume`]. The control plane continues.
    pub(crate) error: Option<String>,
    /// Whether the store was opened again after the error, and no write has failed since.
    is_reopened: bool,
    /// Whether an error has prevented [`Logs::drop_installed`].
    must_drop_installed: bool,
    budget: LogBudget,
}

impl Logs {
    pub(crate) fn new(
        store: RaftStore,
        owner: Option<LogOwner>,
        expected: BTreeSet<GroupId>,
        error: Option<String>,
        budget: DiskBudget,
    ) -> Self {
        Logs {
            store,
            owner,
            expected,
            error,
            is_reopened: false,
            must_drop_installed: false,
            budget: LogBudget::new(budget),
        }
    }

    /// Changes the store, unless it has failed.
    pub(crate) fn change(&mut self, change: impl FnOnce(&mut RaftStore) -> Result<(), WriteError>) {
        self.is_reopened = false;
        if self.error.is_none() {
            self.error = change(&mut self.store).err().map(|error| error.cause());
        }
    }

    /// Removes all logs, and with them their error.
    pub(crate) fn drop_all(&mut self) -> Result<(), WriteError> {
        self.store.discard()?;
        self.error = None;
        self.must_drop_installed = false;
        Ok(())
    }

    /// Removes all logs except those of created regions.
    pub(crate) fn drop_installed(&mut self) {
        self.change(|store| store.clear_all(|group| !group.is_created_region()));
        self.must_drop_installed = self.error.is_some();
    }

    /// Stages a write to the log of a group.
    pub(crate) fn stage(&mut self, write: &Write, data_folder: &Path) -> Result<(), WriteError> {
        let owner = self.owner.ok_or(WriteError::WITHOUT_ID)?;
        let (Write::Raft { group, write }, true) = (write, write.is_of_group()) else {
            return Err(WriteError::InvalidWrite {
                why: "it does not belong to the log of a region",
            });
        };
        if self.error.is_none() {
            self.error = self
                .budget
                .check(write)
                .err()
                .map(|error| WriteError::io(data_folder, error).cause());
        }
        self.change(|store| store.write(owner, *group, write));
        Ok(())
    }
}

/// Writes the files of large snapshots beside the logs. It does not keep the logs open.
pub struct SnapshotWriter(Weak<Mutex<Logs>>);

impl SnapshotWriter {
    /// A writer for the groups of these logs.
    pub fn new(logs: &GroupLogs) -> Self {
        SnapshotWriter(Arc::downgrade(&logs.logs))
    }

    /// Makes the later write of this snapshot quick. If it fails, that write does the work, and
    /// reports the error.
    pub fn write_ahead(&self, group: GroupId, snapshot: &RaftSnapshot) {
        let Some((files, owner)) = self.destination_for(group, snapshot.bytes.len()) else {
            return;
        };
        match EarlySnapshot::write(&files, owner, snapshot) {
            Ok(early) => {
                if let Some(logs) = self.0.upgrade() {
                    logs.lock().store.keep_early(group, snapshot.index, early);
                }
            }
            Err(error) => tracing::debug!(group = group.0, %error, "cannot write a snapshot early"),
        }
    }

    fn destination_for(&self, group: GroupId, bytes: usize) -> Option<(SnapshotFiles, LogOwner)> {
        if bytes < MIN_CHUNK_BYTES {
            return None;
        }
        let logs = self.0.upgrade()?;
        let logs = logs.lock();
        let owner = logs.owner?;
        logs.budget
            .allows_early_snapshot(bytes)
            .then(|| (logs.store.snapshots(group), owner))
    }
}

impl GroupLogs {
    pub(crate) fn new(logs: Logs, folder: Arc<DataFolder>) -> Self {
        GroupLogs {
            logs: Arc::new(Mutex::new(logs)),
            folder,
        }
    }

    /// Waits until no other thread writes.
    pub(crate) fn with<T>(&self, call: impl FnOnce(&mut Logs) -> T) -> T {
        call(&mut self.logs.lock())
    }

    /// Why writes fail. This also finds a failure of the thread that deletes old files. Does not
    /// wait: `None` during a write.
    pub fn error(&self) -> Option<String> {
        let mut logs = self.logs.try_lock()?;
        if logs.error.is_none() {
            logs.error = logs.store.failure().map(|error| error.cause());
        }
        logs.error.clone()
    }

    /// Opens the logs again after an error, as a restart would. Returns their content, all of which
    /// is durable. Writes still fail until [`GroupLogs::resume`], because their authors do not know
    /// this content yet.
    ///
    /// # Errors
    /// Why the logs still cannot be used.
    pub fn reopen(&self) -> Result<BTreeMap<GroupId, RecoveredRaftLog>, String> {
        let path = self.folder.path();
        let disk_full = || OpenError::DiskFull { path: path.into() }.cause();
        let folders = RaftFolders::Others(path.to_path_buf());
        let mut logs = self.logs.lock();
        logs.is_reopened = false;
        // A write to a store without a log would replace the files.
        logs.error
            .get_or_insert_with(|| "the logs are closed".into());
        if !logs.budget.allows_opening() {
            return Err(disk_full());
        }
        logs.store.replace(RaftStore::without_log(folders.clone()));
        let (mut store, mut found) =
            RaftStore::open(folders, logs.owner, &logs.expected).map_err(|error| error.cause())?;
        if logs.must_drop_installed {
            store
                .clear_all(|group| !group.is_created_region())
                .map_err(|error| error.cause())?;
            found.retain(|group, _| group.is_created_region());
            logs.must_drop_installed = false;
        }
        // This comes last, because opening frees the space of a torn record.
        if !has_space(path, 0).map_err(|error| OpenError::io(path, error).cause())? {
            return Err(disk_full());
        }
        logs.store.replace(store);
        logs.is_reopened = true;
        Ok(found)
    }

    /// Accepts writes again. Does nothing unless it directly follows a successful
    /// [`GroupLogs::reopen`].
    pub fn resume(&self) {
        let mut logs = self.logs.lock();
        if std::mem::take(&mut logs.is_reopened) {
            logs.error = None;
        }
    }

    /// Like [`Storage::write`](crate::Storage::write), for a batch of
    /// [`Lane::Groups`](hivemind_core::storage::Lane::Groups).
    ///
    /// # Errors
    /// [`WriteError::InvalidWrite`].
    pub fn write(&self, writes: &[Write]) -> Result<Written, WriteError> {
        self.with(|logs| {
            writes
                .iter()
                .try_for_each(|write| logs.stage(write, self.folder.path()))?;
            logs.change(RaftStore::commit);
            Ok(Written {
                groups_error: logs.error.clone(),
            })
        })
    }
}
