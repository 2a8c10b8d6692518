//! Keeps damaged Raft data in the folder `damaged`, so that the node can continue without it. Only an operator removes anything from there.

use std::path::{Path, PathBuf};
use std::time::SystemTime;
use std::{fs, io};

use hivemind_atomic_file as atomic_file;

use super::error::OpenError;
use super::{data_folder, record_files};

const FOLDER: &str = "damaged";

/// Moves those of `paths` that exist, in their order, to a new folder below `damaged`. `why` describes the damage.
///
/// # Errors
/// [`OpenError`]: the disk failed. Each path is either moved or unchanged.
pub(super) fn set_aside(data_folder: &Path, paths: &[PathBuf], why: &str) -> Result<(), OpenError> {
    let existing: Vec<&PathBuf> = paths.iter().filter(|path| path.exists()).collect();
    if existing.is_empty() {
        return Ok(());
    }
    let parent = data_folder.join(FOLDER);
    let target = create_unique_folder(&parent).map_err(|error| OpenError::io(&parent, error))?;
    // The machine deletes the files that no snapshot names any more.
    let records = data_folder.join(record_files::FOLDER);
    if existing.iter().any(|path| path.starts_with(data_folder.join("groups"))) && records.exists() {
        for name in data_folder::file_names(&records)? {
            if let Err(error) = fs::hard_link(records.join(&name), target.join(&name)) {
                tracing::warn!(file = name, %error, "cannot keep a file of records with the damaged Raft data");
            }
        }
    }
    for path in existing {
        let moved = target.join(path.file_name().expect("Raft data has a name"));
        let synced = fs::rename(path, &moved).and_then(|()| atomic_file::sync_parent(&moved)).and_then(|()| atomic_file::sync_parent(path));
        synced.map_err(|error| OpenError::io(path, error))?;
    }
    tracing::error!(folder = %target.display(), "moved damaged Raft data aside: {why}");
    Ok(())
}

#[expect(clippy::disallowed_methods, reason = "the name tells operators when the damage was found")]
fn create_unique_folder(parent: &Path) -> io::Result<PathBuf> {
    let seconds = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
    let mut names = (1_u64..).map(|number| parent.join(format!("{seconds}-{number}")));
    let path = names.find(|path| !path.exists()).expect("a folder has few entries");
    data_folder::create_private(&path)?;
    atomic_file::sync_parent(&path)?;
    atomic_file::sync_parent(parent)?;
    Ok(path)
}

/// Names the newest folder with damaged files, if there is one.
pub fn damaged_files_problem(data_folder: &Path) -> Option<String> {
    let parent = data_folder.join(FOLDER);
    let mut names = data_folder::file_names(&parent).ok()?;
    let newest = parent.join(names.pop()?);
    let others = if names.is_empty() { String::new() } else { format!(", and earlier ones to {} more folders next to it", names.len()) };
    Some(format!(
        "damaged files were moved to {}{others}; check the disk. When `hivemind voters` shows this host with all its copies again, move them out \
         of the data folder to end this problem. If the new copies need their room, move them to another disk now",
        newest.display()
    ))
}
