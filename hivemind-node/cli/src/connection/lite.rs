//! Finds a running `hivemind-lite` of this user. Each has a private directory with its socket and
//! its signing key.

use std::fs::{self, File, TryLockError};
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use hivemind_storage::LOCK_FILE;
use rustix::process::geteuid;

/// The environment variable with the directory of the lite that the CLI must use.
pub const VARIABLE: &str = "HIVEMIND_LITE";
/// The file in that directory with the key that its hosts obey.
pub const SIGNING_KEY_FILE: &str = "signing-key";

/// The directory of the lite to which the CLI has connected.
static IN_USE: OnceLock<PathBuf> = OnceLock::new();

/// The directory that contains the directories of this user's lites. It may not exist.
pub fn user_folder() -> PathBuf {
    match std::env::var_os("XDG_RUNTIME_DIR")
        .map(PathBuf::from)
        .filter(|folder| is_private(folder))
    {
        Some(runtime) => runtime.join("hivemind"),
        None => std::env::temp_dir().join(format!("hivemind-{}", geteuid().as_raw())),
    }
}

/// Whether only this user can open a directory. Otherwise, another user could pose as a lite there.
pub fn is_private(folder: &Path) -> bool {
    fs::symlink_metadata(folder).is_ok_and(|found| {
        found.is_dir() && found.uid() == geteuid().as_raw() && found.mode() & 0o077 == 0
    })
}

/// The lite that the environment names.
pub(crate) fn named() -> Option<&'static Path> {
    let folder = std::env::var_os(VARIABLE).filter(|folder| !folder.is_empty())?;
    Some(IN_USE.get_or_init(|| folder.into()))
}

/// The lite that was started last among those that run, and its process id.
pub(crate) fn running() -> Option<(&'static Path, String)> {
    let started = |folder: PathBuf| {
        let lock = File::open(folder.join(LOCK_FILE)).ok()?;
        matches!(lock.try_lock_shared(), Err(TryLockError::WouldBlock))
            .then_some((lock.metadata().ok()?.modified().ok()?, folder))
    };
    let folders = fs::read_dir(Some(user_folder()).filter(|folder| is_private(folder))?).ok()?;
    let (_, folder) = folders
        .flatten()
        .map(|entry| entry.path())
        .filter(|folder| is_private(folder))
        .filter_map(started)
        .max()?;
    let process = fs::read_to_string(folder.join(LOCK_FILE)).unwrap_or_default();
    Some((IN_USE.get_or_init(|| folder), process.trim().to_owned()))
}

/// The directory of the lite to which the CLI talks, if it does.
pub(crate) fn in_use() -> Option<&'static Path> {
    IN_USE.get().map(PathBuf::as_path)
}
