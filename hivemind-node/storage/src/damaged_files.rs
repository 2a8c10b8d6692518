//! Keeps damaged Raft data in the directory `damaged`, so that the node can continue without it.
//! Only an operator removes anything from there.

use std::path::{Path, PathBuf};
use std::time::SystemTime;
use std::{fs, io};

use hivemind_base::atomic_file;

use crate::error::OpenError;
use crate::raft_folders::RaftFolders;
use crate::{data_folder, record_files};

pub(crate) const FOLDER: &str = "damaged";
/// The file next to a damaged log that names the lost entries.
pub(crate) const LOST: &str = "lost";

/// Moves those of `paths` that exist, in their order, to a new directory below `damaged`. `why`
/// describes the damage.
///
/// # Errors
/// [`OpenError`]: the disk failed. Each path is either moved or unchanged.
pub(crate) fn set_aside(data_folder: &Path, paths: &[PathBuf], why: &str) -> Result<(), OpenError> {
    let existing: Vec<&PathBuf> = paths.iter().filter(|path| path.exists()).collect();
    if existing.is_empty() {
        return Ok(());
    }
    let parent = data_folder.join(FOLDER);
    let target = create_unique_folder(&parent).map_err(|error| OpenError::io(&parent, error))?;
    if existing
        .iter()
        .any(|path| path.starts_with(data_folder.join("groups")))
    {
        let records = data_folder.join(record_files::FOLDER);
        link_files(&records, &target).map_err(|error| OpenError::io(&records, error))?;
    }
    for path in existing {
        let moved = target.join(path.file_name().expect("Raft data has a name"));
        move_durably(path, &moved).map_err(|error| OpenError::io(path, error))?;
    }
    report(&target, why);
    Ok(())
}

/// Moves a log that has lost entries to a new directory below `damaged`. Its snapshots stay in use,
/// so that directory gets links to them.
pub(crate) fn set_log_aside(folders: &RaftFolders, lost: &str, why: &str) -> io::Result<()> {
    let target = create_unique_folder(&folders.data_folder().join(FOLDER))?;
    let kept = match folders {
        RaftFolders::Control(_) => RaftFolders::Control(target.clone()),
        RaftFolders::Others(data_folder) => {
            link_files(&data_folder.join(record_files::FOLDER), &target)?;
            data_folder::create_private(&target.join("groups"))?;
            RaftFolders::Others(target.clone())
        }
    };
    for group in folders.groups_with_snapshots() {
        link_files(&folders.snapshots(group), &kept.snapshots(group))?;
    }
    atomic_file::replace(&target.join(LOST), format!("{lost}\n").as_bytes())?;
    move_durably(&folders.log(), &kept.log())?;
    report(&target, &format!("{why}; it has lost {lost}"));
    Ok(())
}

/// Keeps the files of a directory with hard links, because the node deletes those that it does not
/// need any more.
fn link_files(from: &Path, to: &Path) -> io::Result<()> {
    if !from.exists() {
        return Ok(());
    }
    data_folder::create_private(to)?;
    for name in data_folder::content_names(from)? {
        if let Err(error) = fs::hard_link(from.join(&name), to.join(&name)) {
            tracing::warn!(file = name, %error, "cannot keep a file of records with the damaged Raft data");
        }
    }
    atomic_file::sync_folder(to)
}

fn move_durably(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    atomic_file::sync_parent(to)?;
    atomic_file::sync_parent(from)
}

fn report(target: &Path, why: &str) {
    tracing::error!(folder = %target.display(), "moved damaged Raft data aside: {why}");
}

#[expect(
    clippy::disallowed_methods,
    reason = "the name tells operators when the damage was found"
)]
fn create_unique_folder(parent: &Path) -> io::Result<PathBuf> {
    let seconds = SystemTime::now()
        .duration_since(SystemTime::UNIX_EPOCH)
        .unwrap_or_default()
        .as_secs();
    let mut names = (1_u64..).map(|number| parent.join(format!("{seconds}-{number}")));
    let path = names
        .find(|path| !path.exists())
        .expect("a folder has few entries");
    data_folder::create_private(&path)?;
    atomic_file::sync_parent(&path)?;
    atomic_file::sync_parent(parent)?;
    Ok(path)
}

/// Names the newest directory with damaged files, if there is one.
pub fn damaged_files_problem(data_folder: &Path) -> Option<String> {
    let parent = data_folder.join(FOLDER);
    let mut names = data_folder::file_names(&parent).ok()?;
    let lost = names
        .iter()
        .rev()
        .find_map(|name| fs::read_to_string(parent.join(name).join(LOST)).ok());
    let describe = |lost: String| {
        format!(
            "the disk has lost {}. These changes are gone, unless another voter has them. The ",
            lost.trim()
        )
    };
    let loss = lost.map(describe).unwrap_or_default();
    let newest = parent.join(names.pop()?);
    let others = if names.is_empty() {
        String::new()
    } else {
        format!(
            ", and earlier ones to {} more directories next to it",
            names.len()
        )
    };
    Some(format!(
        "{loss}damaged files were moved to {}{others}; check the disk. When `hivemind voters` \
         shows this host with all its replicas again, move them out of the data directory to end \
         this problem. If the new replicas need the disk space, move them to another disk now",
        newest.display()
    ))
}
