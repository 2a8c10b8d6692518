//! The data directory: created if missing, locked by one process, with a format version.

pub(crate) mod file_lock;
pub(crate) mod setup_marker;
pub(crate) mod start_reserve;

use std::fs::{self, DirBuilder, File, OpenOptions, Permissions, TryLockError};
use std::io::{self, Read as _, Seek as _, Write as _};
use std::os::unix::fs::{
    DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, PermissionsExt as _,
};
use std::path::{Path, PathBuf};

use hivemind_base::atomic_file;

use crate::disk_budget::Space;
use crate::error::{OpenError, WriteError};

/// The format of a new directory. It stays until the node sees an enabled feature, so that older
/// versions can open the directory.
pub(super) const FIRST_FORMAT: u32 = 1;
/// The highest [format](hivemind_core::storage::stored_format) that this version reads. A release
/// with a new feature needs the next number for it.
pub(super) const FORMAT: u32 = 7;
const FORMAT_PREFIX: &str = "hivemind data folder, format ";
const FORMAT_FILE: &str = "format";
/// The file that [`lock_folder`] locks. It contains the id of the process.
pub const LOCK_FILE: &str = "lock";
/// Marker file: the setup of the directory for a new cluster has not finished. The process that
/// sets it up holds a lock on this file.
pub(super) const SETUP_MARKER: &str = "unfinished";
/// Files and directories that show that the directory belongs to a node.
const NODE_DATA: [&str; 6] = ["identity", "raft", "snapshots", "groups", "own", "cache"];
/// What file systems and storage servers put into an empty volume.
const VOLUME_ENTRIES: [&str; 4] = ["lost+found", ".snapshot", ".snapshots", ".zfs"];
/// The beginning of the names of directories with former content. A mount point cannot be renamed,
/// so its content moves to such a directory.
const ASIDE_PREFIX: &str = ".aside";

/// A data directory, locked as long as this value lives.
#[derive(Debug)]
pub(super) struct DataFolder {
    path: PathBuf,
    /// Closing the file releases the lock.
    _lock: File,
}

impl DataFolder {
    /// Creates the directory if it is missing, locks it and checks its format.
    ///
    /// # Errors
    /// [`OpenError`]. A directory with files of another program, or with a newer format, is not
    /// changed.
    pub(super) fn open(path: &Path) -> Result<Self, OpenError> {
        create(path)?;
        refuse_folder_of_other_user(path)?;
        refuse_newer_format(path)?;
        let existing = file_names(path)?;
        if !existing.iter().any(|name| name == FORMAT_FILE) {
            refuse_foreign_files(path, &existing)?;
        }
        let lock = lock_folder(path)?;
        make_private(path).map_err(|error| OpenError::io(path, error))?;
        check_format(path)?;
        Ok(DataFolder {
            path: path.to_path_buf(),
            _lock: lock,
        })
    }

    pub(super) fn join(&self, name: &str) -> PathBuf {
        self.path.join(name)
    }

    pub(super) fn path(&self) -> &Path {
        &self.path
    }

    /// Gives the directory at least this format number, so that older versions refuse it.
    pub(super) fn raise_format(&self, format: u32) -> Result<(), WriteError> {
        if stated_format(&self.path) >= Some(format) {
            return Ok(());
        }
        let path = self.join(FORMAT_FILE);
        atomic_file::replace(&path, format!("{FORMAT_PREFIX}{format}\n").as_bytes())
            .map_err(|error| WriteError::io(&path, error))
    }
}

/// Another user could place links in the directory, and root would overwrite the files behind them.
fn refuse_folder_of_other_user(path: &Path) -> Result<(), OpenError> {
    let metadata = fs::metadata(path).map_err(|error| OpenError::io(path, error))?;
    let owner = metadata.uid();
    let group = metadata.gid();
    if owner != 0 && rustix::process::geteuid().is_root() {
        Err(OpenError::OtherOwner {
            path: path.to_path_buf(),
            owner,
            group,
        })
    } else {
        Ok(())
    }
}

/// Closes a directory to other users. A volume that belongs to root keeps its mode, and the modes
/// of the files protect their content.
fn make_private(path: &Path) -> io::Result<()> {
    match fs::set_permissions(path, Permissions::from_mode(0o700)) {
        Err(error)
            if error.kind() == io::ErrorKind::PermissionDenied
                && fs::metadata(path)?.uid() == 0 =>
        {
            Ok(())
        }
        result => result,
    }
}

/// Creates a directory, and its missing parents, with mode 0700.
pub(super) fn create_private(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

/// Like [`create_private`], and makes the name of a new directory durable.
pub(super) fn create_durably(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    create_private(path)?;
    atomic_file::sync_parent(path)
}

pub(super) fn create(path: &Path) -> Result<(), OpenError> {
    match fs::metadata(path) {
        Ok(found) if !found.is_dir() => Err(OpenError::NotADirectory {
            path: path.to_path_buf(),
        }),
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(OpenError::io(path, error)),
        Ok(_) | Err(_) => create_durably(path).map_err(|error| OpenError::io(path, error)),
    }
}

/// Whether the disk of a directory can take this many bytes, and a few small writes.
pub(super) fn has_space(path: &Path, bytes: u64) -> io::Result<bool> {
    const SMALL_WRITES: u64 = 64 << 10;
    let space = Space::of(path)?;
    Ok(space.size == 0 || space.usable >= bytes + SMALL_WRITES)
}

pub(super) fn file_names(path: &Path) -> Result<Vec<String>, OpenError> {
    content_names(path).map_err(|error| OpenError::io(path, error))
}

/// The sorted names in a directory, without the entries of an empty volume, and without content
/// that was moved aside.
///
/// # Errors
/// The directory cannot be read.
pub fn content_names(path: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(path)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        if !VOLUME_ENTRIES.contains(&name.as_str()) && !name.starts_with(ASIDE_PREFIX) {
            names.push(name);
        }
    }
    names.sort_unstable();
    Ok(names)
}

/// Refuses a directory without a format file, unless it is empty or a crash interrupted its
/// creation.
fn refuse_foreign_files(path: &Path, existing: &[String]) -> Result<(), OpenError> {
    if existing
        .iter()
        .any(|name| NODE_DATA.contains(&name.as_str()))
    {
        return Err(OpenError::damaged(
            &path.join(FORMAT_FILE),
            path,
            "it is missing, but the directory has data of a node",
        ));
    }
    let temporary_format_file = format!("{FORMAT_FILE}{}", atomic_file::TEMPORARY_SUFFIX);
    let is_own_file =
        |name: &str| [LOCK_FILE, SETUP_MARKER, &temporary_format_file].contains(&name);
    match existing.iter().find(|name| !is_own_file(name)) {
        None => Ok(()),
        Some(found) => Err(OpenError::NotADataFolder {
            path: path.to_path_buf(),
            found: found.clone(),
        }),
    }
}

/// Locks a directory against other processes until the returned file is closed.
///
/// # Errors
/// [`OpenError::InUse`], or the lock file cannot be written.
pub fn lock_folder(path: &Path) -> Result<File, OpenError> {
    let file_path = path.join(LOCK_FILE);
    let failed = |error| OpenError::io(&file_path, error);
    let mut file = OpenOptions::new()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .mode(0o600)
        .open(&file_path)
        .map_err(failed)?;
    self::file_lock::wait_until_unlocked(&file_path);
    match file.try_lock() {
        Ok(()) => {}
        Err(TryLockError::WouldBlock) => {
            let mut pid = String::new();
            // The process id only improves the message. The file may be unreadable, or not written
            // yet.
            let by = file
                .read_to_string(&mut pid)
                .ok()
                .and_then(|_| pid.trim().parse().ok());
            return Err(OpenError::InUse {
                path: path.to_path_buf(),
                by,
            });
        }
        Err(TryLockError::Error(error)) => return Err(failed(error)),
    }
    file.set_len(0).map_err(failed)?;
    file.rewind().map_err(failed)?;
    match writeln!(file, "{}", std::process::id()) {
        // Only the holder of the lock can make space.
        Err(error) if error.kind() == io::ErrorKind::StorageFull => Ok(file),
        written => written.map(|()| file).map_err(failed),
    }
}

/// The number in the format file of a directory, whatever follows it.
fn stated_format(path: &Path) -> Option<u32> {
    let text = fs::read_to_string(path.join(FORMAT_FILE)).ok()?;
    text.strip_prefix(FORMAT_PREFIX)?
        .split(|c: char| !c.is_ascii_digit())
        .next()?
        .parse()
        .ok()
}

/// Refuses a directory whose format file names a newer format.
pub(super) fn refuse_newer_format(path: &Path) -> Result<(), OpenError> {
    match stated_format(path) {
        Some(found) if found > FORMAT => Err(OpenError::NewerFormat {
            found,
            supported: FORMAT,
        }),
        Some(_) | None => Ok(()),
    }
}

fn check_format(path: &Path) -> Result<(), OpenError> {
    if has_format(path)? {
        return Ok(());
    }
    let file_path = path.join(FORMAT_FILE);
    atomic_file::replace(
        &file_path,
        format!("{FORMAT_PREFIX}{FIRST_FORMAT}\n").as_bytes(),
    )
    .map_err(|error| OpenError::io(&file_path, error))
}

/// Returns whether the directory has a format that this version reads. A directory without a format
/// file returns `false`.
///
/// # Errors
/// [`OpenError`]: the directory has another format, or the format file is damaged.
pub(super) fn has_format(path: &Path) -> Result<bool, OpenError> {
    let file_path = path.join(FORMAT_FILE);
    let Some(content) =
        atomic_file::read(&file_path).map_err(|error| OpenError::io(&file_path, error))?
    else {
        return Ok(false);
    };
    let number = std::str::from_utf8(&content)
        .ok()
        .and_then(|text| text.strip_prefix(FORMAT_PREFIX))
        .and_then(|text| text.strip_suffix('\n'));
    match number.and_then(|number| number.parse::<u32>().ok()) {
        Some(FIRST_FORMAT..=FORMAT) => Ok(true),
        Some(found) if found > FORMAT => Err(OpenError::NewerFormat {
            found,
            supported: FORMAT,
        }),
        Some(_) | None => Err(OpenError::damaged(
            &file_path,
            path,
            "it has no valid format number",
        )),
    }
}
