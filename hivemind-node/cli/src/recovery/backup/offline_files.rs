//! The files of records of stopped nodes. They are only read. The replacement of a damaged one is a
//! temporary file without a name.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::FileExt as _;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use hivemind_core::storage::{File, FileError, FileId, FileReader, Files, Job, NewFile, Sizes};

use crate::error::CliError;

#[derive(Debug)]
pub(super) struct OfflineFiles {
    files: BTreeMap<FileId, Arc<OfflineFile>>,
    scratch: Arc<Scratch>,
}

/// The directory for replacements.
#[derive(Debug)]
struct Scratch {
    folder: PathBuf,
    failure: OnceLock<String>,
}

impl Scratch {
    fn fail(&self, error: &io::Error) -> FileError {
        FileError::Failed(self.failure.get_or_init(|| error.to_string()).clone())
    }
}

impl OfflineFiles {
    /// Of a file in several places, it takes the first one that is intact.
    pub(super) fn new(
        found: impl Iterator<Item = (FileId, PathBuf)>,
        scratch: PathBuf,
    ) -> Result<Self, CliError> {
        let is_intact =
            |file: &Arc<OfflineFile>| FileReader::new(Arc::clone(file) as _).verify().is_ok();
        let mut files = BTreeMap::new();
        for (id, path) in found {
            if fs::File::open(&path)
                .is_err_and(|error| error.kind() == io::ErrorKind::PermissionDenied)
            {
                return Err(CliError::Refused(format!(
                    "this user may not read {}; run this as root",
                    path.display()
                )));
            }
            let file = OfflineFile::new(id, Content::Stored(path));
            if files
                .get(&id)
                .is_none_or(|known| !is_intact(known) && is_intact(&file))
            {
                files.insert(id, file);
            }
        }
        Ok(OfflineFiles {
            files,
            scratch: Arc::new(Scratch {
                folder: scratch,
                failure: OnceLock::new(),
            }),
        })
    }

    /// Fails if a replacement could not be written. Its records must not pass for lost ones.
    pub(super) fn check_replacements(&self) -> Result<(), CliError> {
        let Some(error) = self.scratch.failure.get() else {
            return Ok(());
        };
        Err(CliError::Refused(format!(
            "cannot repair a damaged file in {}: {error}; set TMPDIR to a directory with enough \
             disk space",
            self.scratch.folder.display()
        )))
    }
}

impl Files for OfflineFiles {
    fn get(&self, id: &FileId) -> Option<Arc<dyn File>> {
        Some(Arc::clone(self.files.get(id)?) as _)
    }

    fn all(&self) -> Vec<Arc<dyn File>> {
        self.files
            .values()
            .map(|file| Arc::clone(file) as _)
            .collect()
    }

    fn create(&self) -> Result<Box<dyn NewFile>, FileError> {
        let file = tempfile::tempfile_in(&self.scratch.folder)
            .map_err(|error| self.scratch.fail(&error))?;
        Ok(Box::new(Replacement {
            file,
            scratch: Arc::clone(&self.scratch),
        }))
    }

    fn remove_unused(&self) {}

    fn spawn(&self, job: Job) {
        job();
    }

    /// Only a failed write shows that the disk is full.
    fn room(&self) -> i64 {
        i64::MAX / 2
    }

    fn damaged(&self) -> Vec<FileId> {
        self.files
            .values()
            .filter(|file| file.is_damaged.load(Ordering::Relaxed))
            .map(|file| file.id)
            .collect()
    }

    fn sizes(&self) -> Sizes {
        Sizes::DEFAULT
    }
}

#[derive(Debug)]
struct OfflineFile {
    id: FileId,
    content: Content,
    is_damaged: AtomicBool,
}

#[derive(Debug)]
enum Content {
    /// It is opened for each read, because a region can have more files than a process may open.
    Stored(PathBuf),
    Temporary(fs::File),
}

impl OfflineFile {
    fn new(id: FileId, content: Content) -> Arc<Self> {
        Arc::new(OfflineFile {
            id,
            content,
            is_damaged: AtomicBool::new(false),
        })
    }
}

impl File for OfflineFile {
    fn id(&self) -> FileId {
        self.id
    }

    fn read(&self, offset: u64, length: usize) -> Result<Bytes, FileError> {
        let mut bytes = vec![0; length];
        let read = match &self.content {
            Content::Stored(path) => {
                fs::File::open(path).and_then(|file| file.read_exact_at(&mut bytes, offset))
            }
            Content::Temporary(file) => file.read_exact_at(&mut bytes, offset),
        };
        // A running node would wait for a disk that reports errors. This command saves the rest.
        read.map(|()| bytes.into())
            .map_err(|_| FileError::Damaged(self.id))
    }

    fn mark_damaged(&self) {
        self.is_damaged.store(true, Ordering::Relaxed);
    }

    fn mark_verified(&self) {
        self.is_damaged.store(false, Ordering::Relaxed);
    }
}

struct Replacement {
    file: fs::File,
    scratch: Arc<Scratch>,
}

impl NewFile for Replacement {
    fn append(&mut self, bytes: &[u8]) -> Result<(), FileError> {
        self.file
            .write_all(bytes)
            .map_err(|error| self.scratch.fail(&error))
    }

    fn finish(self: Box<Self>, id: FileId) -> Result<Arc<dyn File>, FileError> {
        Ok(OfflineFile::new(id, Content::Temporary(self.file)))
    }
}
