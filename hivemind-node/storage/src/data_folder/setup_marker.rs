//! Creation of a data directory for a new cluster. A marker file in the directory shows that the
//! setup has not finished.

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};

use hivemind_base::atomic_file;
use hivemind_base::atomic_file::open_in_place;

use super::SETUP_MARKER;
use crate::data_folder::{self};
use crate::error::OpenError;

/// A setup in progress. If this is dropped before [`finish`](Self::finish), the marker stays, and
/// the next setup empties the directory first.
#[derive(Debug)]
pub struct DataFolderSetup {
    path: PathBuf,
    removed_leftovers: bool,
    /// Closing the file releases the lock.
    _marker: File,
}

impl DataFolderSetup {
    /// Starts the setup: creates the directory if it is missing, and the marker file in it. Empties
    /// the directory if an earlier setup did not finish. Returns `None`, and changes nothing, if
    /// the directory has other files.
    pub fn begin(path: &Path) -> Result<Option<Self>, OpenError> {
        crate::refuse_newer_data(path)?;
        data_folder::create(path)?;
        let existing = data_folder::file_names(path)?;
        let is_unfinished = existing.iter().any(|name| name == SETUP_MARKER);
        if !is_unfinished && !existing.is_empty() {
            return Ok(None);
        }
        let marker_path = path.join(SETUP_MARKER);
        let failed = |error| OpenError::io(&marker_path, error);
        let marker = open_in_place(&marker_path).map_err(failed)?;
        match marker.try_lock() {
            Ok(()) => {}
            Err(TryLockError::WouldBlock) => {
                return Err(OpenError::InUse {
                    path: path.to_path_buf(),
                    by: None,
                });
            }
            Err(TryLockError::Error(error)) => return Err(failed(error)),
        }
        // List again under the lock: another process may have started and aborted a setup since.
        for name in data_folder::file_names(path)?
            .iter()
            .filter(|name| *name != SETUP_MARKER)
        {
            let inside = path.join(name);
            remove(&inside).map_err(|error| OpenError::io(&inside, error))?;
        }
        atomic_file::sync_folder(path).map_err(|error| OpenError::io(path, error))?;
        Ok(Some(DataFolderSetup {
            path: path.to_path_buf(),
            removed_leftovers: is_unfinished,
            _marker: marker,
        }))
    }

    /// Removes the remains of an unfinished setup. Changes nothing in any other directory. Returns
    /// whether there was an unfinished setup.
    pub fn discard_unfinished(path: &Path) -> Result<bool, OpenError> {
        if !path.join(SETUP_MARKER).exists() {
            return Ok(false);
        }
        if let Some(setup) = DataFolderSetup::begin(path)? {
            setup.finish()?;
        }
        Ok(true)
    }

    /// Returns whether the remains of an earlier, unfinished setup were removed.
    pub fn removed_leftovers(&self) -> bool {
        self.removed_leftovers
    }

    /// Marks the data directory as complete.
    pub fn finish(self) -> Result<(), OpenError> {
        remove_setup_marker(&self.path)
    }
}

/// Removes the setup marker if there is one. A daemon calls this when it runs on the directory,
/// since that proves that the data is complete.
pub fn remove_setup_marker(path: &Path) -> Result<(), OpenError> {
    let marker_path = path.join(SETUP_MARKER);
    atomic_file::remove(&marker_path).map_err(|error| OpenError::io(&marker_path, error))
}

fn remove(path: &Path) -> io::Result<()> {
    if fs::symlink_metadata(path)?.is_dir() {
        fs::remove_dir_all(path)
    } else {
        fs::remove_file(path)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unfinished_setup_is_cleared_and_a_finished_one_is_not() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("data");
        let first = DataFolderSetup::begin(&path).unwrap().unwrap();
        assert!(!first.removed_leftovers());
        assert!(
            matches!(DataFolderSetup::begin(&path), Err(OpenError::InUse { .. })),
            "another setup is in progress"
        );
        fs::create_dir(path.join("raft")).unwrap();
        fs::write(path.join("identity"), b"half").unwrap();
        drop(first);
        let second = DataFolderSetup::begin(&path).unwrap().unwrap();
        assert!(
            second.removed_leftovers()
                && !path.join("raft").exists()
                && !path.join("identity").exists()
        );
        fs::write(path.join("identity"), b"whole").unwrap();
        second.finish().unwrap();
        assert!(
            DataFolderSetup::begin(&path).unwrap().is_none()
                && !DataFolderSetup::discard_unfinished(&path).unwrap()
        );
        assert_eq!(fs::read(path.join("identity")).unwrap(), b"whole");
        fs::write(path.join(SETUP_MARKER), b"").unwrap();
        remove_setup_marker(&path).unwrap();
        remove_setup_marker(&path).unwrap();
        assert!(
            DataFolderSetup::begin(&path).unwrap().is_none(),
            "the folder belongs to a node"
        );
    }

    #[test]
    fn discarding_an_unfinished_setup_leaves_an_empty_folder() {
        let folder = tempfile::tempdir().unwrap();
        drop(DataFolderSetup::begin(folder.path()).unwrap());
        fs::write(folder.path().join("identity"), b"half").unwrap();
        assert!(DataFolderSetup::discard_unfinished(folder.path()).unwrap());
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);
    }
}
