//! A part of `hivemind-node`, which chooses what is public: depend on that crate, not on this one.
//!
#![doc = include_str!("README.md")]

mod cache;
pub mod checksummed_file;
mod damaged_files;
mod data_folder;
mod disk_budget;
mod error;
mod identity_file;
pub mod migrate;
mod newer_data;
mod own_config_file;
mod raft_folders;
mod raft_log;
mod raft_store;
mod record_files;
mod slot_files;
mod snapshot_files;
mod stopped_folder;
mod sync_pacer;
#[cfg(test)]
mod tests;

use std::fmt;
use std::path::Path;
use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};

use hivemind_core::ids::{ClusterId, GroupId};
use hivemind_core::storage::{Files, Identity, Lane, RecoveredState, Write, cached_cluster_state};
use hivemind_core::wire::member_info::MemberInfo;

pub use data_folder::file_lock::wait_until_unlocked;
pub use data_folder::setup_marker::{DataFolderSetup, remove_setup_marker};
pub use data_folder::start_reserve::keep_start_reserve;
pub use data_folder::{LOCK_FILE, content_names, lock_folder};
pub use disk_budget::{DiskBudget, DiskUse, Space};
pub use error::{OpenError, WriteError};
pub use identity_file::NodeKey;
pub use newer_data::refuse_newer_data;
pub use raft_log::scrub::LogScrubber;
pub use raft_store::group_logs::SnapshotWriter;
pub use raft_store::group_logs::{GroupLogs, Written};
pub use record_files::RecordFiles;
pub use stopped_folder::{StoppedFolder, StoppedFolderError};

pub use cache::read_cache;
use cache::{Cache, Change as CacheChange};
pub use damaged_files::damaged_files_problem;
use data_folder::DataFolder;
use identity_file::IdentityFile;
use raft_folders::RaftFolders;
use raft_store::RaftStore;
use raft_store::group_logs::Logs;
use record_files::in_memory::FilesInMemory;
use snapshot_files::LogOwner;

/// Reads the identity and the key from a data directory without locking it, so that this also works
/// while a daemon runs. Returns `None` if the directory has no identity file yet.
///
/// # Errors
/// [`OpenError`]: the directory has another format, a file is damaged, or the disk failed.
pub fn read_identity(dir: &Path) -> Result<Option<(Option<Identity>, NodeKey)>, OpenError> {
    refuse_newer_data(dir)?;
    if !data_folder::has_format(dir)? {
        return Ok(None);
    }
    crate::migrate::read_identity(dir)
        .map_or_else(|| IdentityFile::read_identity(dir), |old| Ok(Some(old)))
}

/// The members that the node of this data directory knew last, without locking the directory. Empty
/// if it has no usable cache.
pub fn read_last_members(dir: &Path) -> Vec<MemberInfo> {
    let Some(state) = cached_cluster_state(&read_cache(&dir.join("cache")).unwrap_or_default())
    else {
        return Vec::new();
    };
    state
        .members()
        .values()
        .map(|member| MemberInfo::clone(member))
        .collect()
}

/// Persistent state of one node, in a data directory or in memory.
#[derive(Debug)]
pub struct Storage {
    backend: Backend,
}

#[derive(Debug)]
enum Backend {
    Disk(Box<Disk>),
    Memory { cluster: Option<ClusterId> },
}

impl Storage {
    /// Opens the data directory `dir`, creates what is missing, and reads the persisted state.
    /// `new_key` generates the node's private key as PKCS#8. It is called only if the data
    /// directory has no key yet.
    ///
    /// A damaged Raft log is rebuilt from what is left. If data is lost, the damaged files are
    /// moved to the directory `damaged`.
    ///
    /// # Errors
    /// [`OpenError`]. No acknowledged data is changed.
    pub fn open(
        dir: &Path,
        new_key: &dyn Fn() -> Vec<u8>,
    ) -> Result<(Storage, RecoveredState, NodeKey), OpenError> {
        let (disk, recovered) = Disk::open(dir, new_key)?;
        let key = disk.identity.key().clone();
        Ok((
            Storage {
                backend: Backend::Disk(Box::new(disk)),
            },
            recovered,
            key,
        ))
    }

    /// Returns storage that accepts every write and discards it. A node with this storage starts
    /// from scratch after each restart.
    pub fn in_memory(new_key: &dyn Fn() -> Vec<u8>) -> (Storage, RecoveredState, NodeKey) {
        (
            Storage {
                backend: Backend::Memory { cluster: None },
            },
            RecoveredState::default(),
            NodeKey::new(new_key()),
        )
    }

    /// The files of records in the data directory. `None` without one.
    pub fn record_files(&self) -> Option<RecordFiles> {
        match &self.backend {
            Backend::Disk(disk) => Some(disk.records.clone()),
            Backend::Memory { .. } => None,
        }
    }

    /// Where the machine keeps the files of records. Without a data directory, each call returns
    /// new, empty ones.
    pub fn files_for_machine(&self) -> Arc<dyn Files> {
        self.record_files().map_or_else(
            || Arc::new(FilesInMemory::default()) as _,
            |files| Arc::new(files) as _,
        )
    }

    /// Is set to the reason when the cache cannot be written. That lasts until the next start.
    pub fn cache_failure(&self) -> Arc<OnceLock<String>> {
        match &self.backend {
            Backend::Disk(disk) => disk.cache.failure.clone(),
            Backend::Memory { .. } => Arc::default(),
        }
    }

    /// Keep this at [`Machine::stored_format`](hivemind_core::machine::Machine::stored_format). The
    /// directory gets that number before the next write.
    pub fn needed_format(&self) -> Arc<AtomicU32> {
        match &self.backend {
            Backend::Disk(disk) => disk.needed_format.clone(),
            Backend::Memory { .. } => Arc::default(),
        }
    }

    /// Why the logs of the Raft groups other than the control plane's cannot be used. They may be
    /// intact.
    pub fn groups_error(&self) -> Option<String> {
        match &self.backend {
            Backend::Disk(disk) => disk.groups.with(|logs| logs.error.clone()),
            Backend::Memory { .. } => None,
        }
    }

    /// The logs of the Raft groups other than the control plane's. `None` without a data directory.
    pub fn group_logs(&self) -> Option<GroupLogs> {
        match &self.backend {
            Backend::Disk(disk) => Some(disk.groups.clone()),
            Backend::Memory { .. } => None,
        }
    }

    /// The budget of the data directory. It has no limit without one.
    pub fn disk_budget(&self) -> DiskBudget {
        match &self.backend {
            Backend::Disk(disk) => disk.budget.clone(),
            Backend::Memory { .. } => DiskBudget::default(),
        }
    }

    /// The checks of the Raft logs.
    pub fn log_checks(&self) -> Vec<LogScrubber> {
        match &self.backend {
            Backend::Disk(disk) => vec![
                disk.control.check.clone(),
                disk.groups.with(|logs| logs.store.check.clone()),
            ],
            Backend::Memory { .. } => Vec::new(),
        }
    }

    /// Returns the cluster that the node belongs to, or `None` if it has no identity yet.
    pub fn cluster(&self) -> Option<ClusterId> {
        match &self.backend {
            Backend::Disk(disk) => disk.identity.identity().map(|identity| identity.cluster),
            Backend::Memory { cluster } => *cluster,
        }
    }

    /// Applies `writes` in order. All of them are durable when this returns, except those to the
    /// cache. Adjacent writes to Raft logs share one fdatasync.
    ///
    /// Blocks while the disk is busy.
    ///
    /// # Errors
    /// [`WriteError`]: the first writes may have been applied. Every later call fails with [`WriteError::AlreadyFailed`].
    pub fn write(&mut self, writes: &[Write]) -> Result<Written, WriteError> {
        match &mut self.backend {
            Backend::Disk(disk) => disk.write(writes),
            Backend::Memory { cluster } => {
                for write in writes {
                    if let Write::Identity(identity) = write {
                        *cluster = Some(identity.cluster);
                    }
                }
                Ok(Written::default())
            }
        }
    }
}

struct Disk {
    folder: Arc<DataFolder>,
    budget: DiskBudget,
    identity: IdentityFile,
    cache: Cache,
    /// The Raft log of the control plane.
    control: RaftStore,
    /// The logs of all other Raft groups.
    groups: GroupLogs,
    /// Whether the current call may use them. Otherwise, it must not wait for their thread.
    uses_groups: bool,
    /// Their error at the last call that used them.
    groups_error: Option<String>,
    records: RecordFiles,
    failed: bool,
    /// See [`Storage::needed_format`].
    needed_format: Arc<AtomicU32>,
    /// The directory has at least this format.
    format: u32,
}

impl fmt::Debug for Disk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Disk")
            .field("folder", &self.folder.path())
            .field("failed", &self.failed)
            .finish_non_exhaustive()
    }
}

impl Drop for Disk {
    fn drop(&mut self) {
        self.records.close();
    }
}

impl Disk {
    fn open(
        dir: &Path,
        new_key: &dyn Fn() -> Vec<u8>,
    ) -> Result<(Self, RecoveredState), OpenError> {
        let folder = Arc::new(DataFolder::open(dir)?);
        let budget = DiskBudget::of(dir);
        data_folder::start_reserve::free_up_space(dir, &budget);
        crate::migrate::convert_data_folder(dir)?;
        let identity = IdentityFile::open(&folder, new_key)?;
        let own_config = own_config_file::read(&folder)?;
        let owner = identity.identity().and_then(log_owner);
        let expected = identity
            .identity()
            .map(|identity| identity.raft_groups.clone())
            .unwrap_or_default();
        budget.set_has_regions(!expected.is_empty());
        let (control, mut raft_logs) = RaftStore::open(
            RaftFolders::Control(folder.path().to_path_buf()),
            owner,
            &expected,
        )?;
        let other_groups = RaftFolders::Others(folder.path().to_path_buf());
        let (groups, groups_error) = match RaftStore::open(other_groups.clone(), owner, &expected) {
            Ok((groups, group_logs)) => {
                raft_logs.extend(group_logs);
                (groups, None)
            }
            // A voter without any log gives up its id, and with it the logs that may be intact.
            Err(error) if raft_logs.is_empty() && expected.contains(&GroupId::CONTROL) => {
                return Err(error);
            }
            Err(error) => {
                let error = error.cause();
                tracing::error!(
                    "cannot read the logs of the Raft groups other than the control plane's: {error}"
                );
                (RaftStore::without_log(other_groups), Some(error))
            }
        };
        raft_logs.extend(slot_files::read(folder.path())?);
        let (cache, records) = Cache::open(folder.join("cache"), budget.clone());
        let recovered = RecoveredState {
            identity: identity.identity().cloned(),
            raft_logs,
            own_config,
            cache: records,
        };
        let records = RecordFiles::open(folder.path(), budget.clone())?;
        let groups = GroupLogs::new(
            Logs::new(
                groups,
                owner,
                expected,
                groups_error.clone(),
                budget.clone(),
            ),
            Arc::clone(&folder),
        );
        Ok((
            Disk {
                folder,
                budget,
                identity,
                cache,
                control,
                groups,
                uses_groups: false,
                groups_error,
                records,
                failed: false,
                needed_format: Arc::default(),
                format: data_folder::FIRST_FORMAT,
            },
            recovered,
        ))
    }

    fn write(&mut self, writes: &[Write]) -> Result<Written, WriteError> {
        if self.failed {
            return Err(WriteError::AlreadyFailed);
        }
        // Reset on success. After an error or a panic, the state on disk is unknown, so all later
        // calls must fail.
        self.failed = true;
        let needed = self.needed_format.load(Ordering::Acquire);
        if needed > self.format {
            self.folder.raise_format(needed)?;
            self.format = needed;
        }
        self.uses_groups = Lane::of(writes) != Lane::Control;
        let mut cache_changes = Vec::new();
        for write in writes {
            self.write_one(write, &mut cache_changes)?;
        }
        self.commit()?;
        self.cache.apply(&cache_changes);
        self.failed = false;
        if self.uses_groups {
            self.groups_error = self.groups.with(|logs| logs.error.clone());
        }
        Ok(Written {
            groups_error: self.groups_error.clone(),
        })
    }

    fn write_one(
        &mut self,
        write: &Write,
        cache_changes: &mut Vec<CacheChange>,
    ) -> Result<(), WriteError> {
        match write {
            Write::Identity(identity) => {
                self.commit()?;
                self.identity.write(identity)?;
                self.budget
                    .set_has_regions(!identity.raft_groups.is_empty());
                self.groups.with(|logs| {
                    logs.owner = log_owner(identity);
                    logs.expected.clone_from(&identity.raft_groups);
                });
                Ok(())
            }
            Write::Raft { group, write } if group.slot_number().is_some() => {
                self.commit()?;
                slot_files::write(self.folder.path(), *group, write)
            }
            Write::Raft {
                group: GroupId::CONTROL,
                write,
            } => {
                let owner = self
                    .identity
                    .identity()
                    .and_then(log_owner)
                    .ok_or(WriteError::WITHOUT_ID)?;
                self.control.write(owner, GroupId::CONTROL, write)
            }
            Write::Raft { .. } => self
                .groups
                .with(|logs| logs.stage(write, self.folder.path())),
            Write::DropRaftLogs {
                keeps_regions: false,
            } => {
                self.control.discard()?;
                self.groups.with(Logs::drop_all)
            }
            Write::DropRaftLogs {
                keeps_regions: true,
            } => {
                self.control.discard()?;
                self.groups.with(Logs::drop_installed);
                Ok(())
            }
            Write::OwnConfig(config) => {
                self.commit()?;
                own_config_file::write(&self.folder, config.as_ref())
            }
            Write::Cache(records) => {
                cache_changes.extend(
                    records
                        .iter()
                        .map(|(key, value)| CacheChange::Put(key.clone(), value.clone())),
                );
                Ok(())
            }
            Write::ClearCache => {
                cache_changes.push(CacheChange::Clear);
                Ok(())
            }
        }
    }

    /// Makes all staged changes of Raft logs durable.
    fn commit(&mut self) -> Result<(), WriteError> {
        if self.uses_groups {
            self.groups.with(|logs| logs.change(RaftStore::commit));
        }
        self.control.commit()
    }
}

fn log_owner(identity: &Identity) -> Option<LogOwner> {
    (!identity.node.is_none()).then_some(LogOwner {
        cluster: identity.cluster,
        node: identity.node,
    })
}
