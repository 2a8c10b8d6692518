//! Reads the data directory of a stopped node, with all that is damaged or set aside. It opens
//! nothing for writing.

use std::collections::BTreeSet;
use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use hivemind_core::ids::{ClusterId, GroupId, NodeName};
use hivemind_core::storage::{FileId, RecoveredRaftLog};
use hivemind_core::{FoundLog, LogLoss};
use thiserror::Error;

use crate::damaged_files;
use crate::data_folder::{LOCK_FILE, content_names};
use crate::error::{LogError, OpenError};
use crate::identity_file::IdentityFile;
use crate::newer_data;
use crate::raft_log::salvage;
use crate::snapshot_files::{self, LogOwner, SnapshotFiles, SnapshotId};
use crate::{migrate, record_files, slot_files};

/// Why a directory cannot be read at all.
#[derive(Debug, Error)]
pub enum StoppedFolderError {
    /// Its node runs.
    #[error("a running node uses {}; stop it, or omit --data-dir to let it create the backup", .0.display())]
    InUse(PathBuf),
    /// The directory is missing, or this user may not read a part of it.
    #[error("cannot read {}: {}; name a data directory, and run this as root or as its owner", .0.display(), .1)]
    Inaccessible(PathBuf, io::Error),
    /// It is of a newer version, or cannot be converted.
    #[error(transparent)]
    Open(#[from] OpenError),
}

/// What a data directory has for a backup. Its node cannot start while this value lives.
#[derive(Debug)]
pub struct StoppedFolder {
    /// The directory, or its converted copy.
    pub path: PathBuf,
    /// `None` if the identity is damaged.
    pub name: Option<NodeName>,
    /// `None` if neither the identity nor a snapshot can be read.
    pub cluster: Option<ClusterId>,
    /// The logs in use come first.
    pub logs: Vec<FoundLog>,
    /// The files of records. One can be in several places.
    pub record_files: Vec<(FileId, PathBuf)>,
    /// Describes each part that cannot be read.
    pub damage: BTreeSet<String>,
    _lock: Option<File>,
}

impl StoppedFolder {
    /// Locks a directory. A copy without a lock file needs no lock.
    ///
    /// # Errors
    /// [`StoppedFolderError`].
    pub fn lock(path: &Path) -> Result<Self, StoppedFolderError> {
        fs::read_dir(path)
            .map_err(|error| StoppedFolderError::Inaccessible(path.to_owned(), error))?;
        let lock = match File::open(path.join(LOCK_FILE)) {
            Ok(file) => Some(file),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => {
                return Err(StoppedFolderError::Inaccessible(
                    path.join(LOCK_FILE),
                    error,
                ));
            }
        };
        if let Some(Err(TryLockError::WouldBlock)) = lock.as_ref().map(File::try_lock_shared) {
            return Err(StoppedFolderError::InUse(path.to_owned()));
        }
        newer_data::refuse_newer_data(path)?;
        let path = path.to_owned();
        Ok(StoppedFolder {
            path,
            name: None,
            cluster: None,
            logs: Vec::new(),
            record_files: Vec::new(),
            damage: BTreeSet::new(),
            _lock: lock,
        })
    }

    /// Whether it is of version 96024b3.
    pub fn needs_conversion(&self) -> bool {
        migrate::read_identity(&self.path).is_some()
    }

    /// Continues with a converted copy in an empty directory.
    ///
    /// # Errors
    /// [`OpenError`].
    pub fn convert_into(&mut self, copy: &Path) -> Result<(), OpenError> {
        copy_content(&self.path, copy).map_err(|error| OpenError::io(copy, error))?;
        copy.clone_into(&mut self.path);
        migrate::convert_data_folder(copy)
    }

    /// Fills the fields.
    ///
    /// # Errors
    /// [`StoppedFolderError::Inaccessible`]. Damage is not an error.
    pub fn read(&mut self) -> Result<(), StoppedFolderError> {
        let root = self.path.clone();
        if let Ok(Some((Some(identity), _))) = IdentityFile::read_identity(&root) {
            self.name = Some(identity.name);
            self.cluster = Some(identity.cluster);
        }
        self.read_stores(&root)?;
        self.list_record_files(&root.join(record_files::FOLDER))?;
        match slot_files::read(&root) {
            Ok(slots) => {
                let found = |(group, log)| FoundLog {
                    place: slot_files::path(&root, group).display().to_string(),
                    group,
                    log,
                    loss: None,
                };
                self.logs.extend(slots.into_iter().map(found));
            }
            Err(error) => drop(self.damage.insert(error.cause())),
        }
        let damaged = root.join(damaged_files::FOLDER);
        for name in self.names_in(&damaged)?.iter().rev() {
            self.read_stores(&damaged.join(name))?;
            self.list_record_files(&damaged.join(name))?;
            if let Ok(lost) = fs::read_to_string(damaged.join(name).join(damaged_files::LOST)) {
                self.damage.insert(format!(
                    "the disk has once lost {}; the backup lacks them, unless another voter had them",
                    lost.trim()
                ));
            }
        }
        Ok(())
    }

    fn list_record_files(&mut self, folder: &Path) -> Result<(), StoppedFolderError> {
        for name in self.names_in(folder)? {
            self.record_files
                .extend(record_files::parse_name(&name).map(|id| (id, folder.join(name))));
        }
        Ok(())
    }

    /// Reads the data directory, or a directory in `damaged`. That can also have the snapshots of
    /// one region without their parent.
    fn read_stores(&mut self, folder: &Path) -> Result<(), StoppedFolderError> {
        self.read_group(
            GroupId::CONTROL,
            &folder.join("snapshots"),
            &folder.join("raft"),
        )?;
        let groups = folder.join("groups");
        for parent in [&groups, folder] {
            for name in self.names_in(parent)? {
                if let Some(group) = name
                    .strip_prefix("snapshots-")
                    .and_then(|number| number.parse().ok())
                {
                    self.read_group(GroupId(group), &parent.join(name), &groups.join("raft"))?;
                }
            }
        }
        Ok(())
    }

    /// Adds a log for each snapshot that can be read.
    fn read_group(
        &mut self,
        group: GroupId,
        snapshots: &Path,
        log: &Path,
    ) -> Result<(), StoppedFolderError> {
        let listed = SnapshotFiles::new(snapshots.to_owned())
            .list()
            .map_err(LogError::at(snapshots));
        for file in self.unless_damaged(listed)?.unwrap_or_default() {
            let Some((owner, snapshot)) =
                self.unless_damaged(snapshot_files::read_with_owner(&file))?
            else {
                continue;
            };
            if *self.cluster.get_or_insert(owner.cluster) != owner.cluster {
                continue;
            }
            let mut found = FoundLog {
                place: snapshots.display().to_string(),
                group,
                loss: Some(format!("all entries after {}", snapshot.index)),
                log: RecoveredRaftLog {
                    snapshot: Some(snapshot),
                    ..RecoveredRaftLog::default()
                },
            };
            if log.exists() {
                self.unless_damaged(add_entries(&mut found, log, owner, file.id))?;
            }
            self.logs.push(found);
        }
        Ok(())
    }

    fn names_in(&mut self, folder: &Path) -> Result<Vec<String>, StoppedFolderError> {
        if !folder.is_dir() {
            return Ok(Vec::new());
        }
        let names = content_names(folder).map_err(LogError::at(folder));
        Ok(self.unless_damaged(names)?.unwrap_or_default())
    }

    /// Notes damage, and continues. A missing permission is an error, because another user would
    /// get the data.
    fn unless_damaged<T>(
        &mut self,
        result: Result<T, LogError>,
    ) -> Result<Option<T>, StoppedFolderError> {
        match result {
            Ok(value) => Ok(Some(value)),
            Err(LogError::Io { path, source })
                if source.kind() == io::ErrorKind::PermissionDenied =>
            {
                Err(StoppedFolderError::Inaccessible(path, source))
            }
            Err(error) => {
                self.damage.insert(error.to_string());
                Ok(None)
            }
        }
    }
}

/// Adds the entries that continue a snapshot, up to the first one that is lost.
fn add_entries(
    found: &mut FoundLog,
    log: &Path,
    owner: LogOwner,
    snapshot: SnapshotId,
) -> Result<(), LogError> {
    if salvage::owner_of(log)?.is_some_and(|of_log| of_log != owner) {
        return Ok(());
    }
    if let Some(salvaged) = salvage::salvage_after(log, owner, found.group, snapshot)? {
        found.log.hard_state = salvaged.content.hard_state;
        found.log.entries = salvaged.content.entries;
        let earlier_loss = LogLoss::of_log(&found.log).map(|_| "its last entries".to_owned());
        found.loss = salvaged.lost.or(earlier_loss);
    }
    Ok(())
}

/// Copies files and directories without their modes, because the original may be read-only.
fn copy_content(from: &Path, to: &Path) -> io::Result<()> {
    for name in content_names(from)? {
        let source = from.join(&name);
        let kind = source.symlink_metadata()?.file_type();
        if kind.is_dir() {
            fs::create_dir(to.join(&name))?;
            copy_content(&source, &to.join(&name))?;
        } else if kind.is_file() {
            io::copy(&mut File::open(source)?, &mut File::create(to.join(&name))?)?;
        }
    }
    Ok(())
}
