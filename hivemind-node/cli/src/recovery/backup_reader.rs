//! Reads a backup, and its files of records in place.

use std::collections::BTreeMap;
use std::os::unix::fs::FileExt as _;
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_core::machine::newer_snapshot_format;
use hivemind_core::storage::{File, FileError, FileId, Files, Job, NewFile, Sizes};
use hivemind_runtime::backup::{BackupFile, BackupFileError, BackupScanner};

use crate::error::CliError;

/// The open backup, and where its files of records are.
pub(super) type Records = (std::fs::File, Vec<(FileId, u64)>);

/// Reads and checks the whole backup.
pub(super) fn read_backup(path: &Path) -> Result<(BackupFile, Records), CliError> {
    let unreadable = |error| CliError::Usage(format!("cannot read {}: {error}", path.display()));
    let (file, mut scanner) = (std::fs::File::open(path).map_err(unreadable)?, BackupScanner::default());
    let has_newer_state =
        |file: &BackupFile| file.backup.snapshots.iter().any(|(group, state)| newer_snapshot_format(*group, state).is_some());
    let head = super::partial_backup::scan(&file, &mut scanner).map_err(unreadable)?.and_then(|()| scanner.finish());
    let head = head.and_then(|head| if has_newer_state(&head) { Err(BackupFileError::Newer) } else { Ok(head) });
    let head = head.map_err(|error| CliError::Refused(format!("cannot use {}: {error}", path.display())))?;
    let records = head.backup.files().into_iter().filter_map(|id| Some((id, *scanner.files().get(&id)?))).collect();
    Ok((head, (file, records)))
}

/// The files of records in a backup. They can only be read.
pub(super) fn files_in((backup, offsets): Records) -> Arc<dyn Files> {
    let backup = Arc::new(backup);
    let files = offsets.into_iter().map(|(id, start)| (id, Arc::new(FileInBackup { backup: Arc::clone(&backup), id, start }) as _));
    Arc::new(FilesInBackup(files.collect()))
}

#[derive(Debug)]
struct FilesInBackup(BTreeMap<FileId, Arc<dyn File>>);

impl Files for FilesInBackup {
    fn get(&self, id: &FileId) -> Option<Arc<dyn File>> {
        self.0.get(id).cloned()
    }

    fn all(&self) -> Vec<Arc<dyn File>> {
        self.0.values().cloned().collect()
    }

    fn create(&self) -> Result<Box<dyn NewFile>, FileError> {
        Err(FileError::Failed("a backup cannot be changed".to_owned()))
    }

    fn remove_unused(&self) {}

    fn spawn(&self, job: Job) {
        job();
    }

    fn room(&self) -> i64 {
        0
    }

    fn sizes(&self) -> Sizes {
        Sizes::DEFAULT
    }
}

#[derive(Debug)]
struct FileInBackup {
    backup: Arc<std::fs::File>,
    id: FileId,
    /// The offset of its content in the backup.
    start: u64,
}

impl File for FileInBackup {
    fn id(&self) -> FileId {
        self.id
    }

    fn read(&self, offset: u64, length: usize) -> Result<Bytes, FileError> {
        let mut bytes = vec![0; length];
        self.backup.read_exact_at(&mut bytes, self.start + offset).map_err(|error| FileError::Failed(error.to_string()))?;
        Ok(bytes.into())
    }
}
