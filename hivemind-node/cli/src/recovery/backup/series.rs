//! The files of regular backups: `FILE.CLUSTER.TIME`.
//!
//! The name has the id of the cluster, so that a new cluster on the same machine does not displace
//! the backups of the former one.

use std::fs::{self, DirEntry, File};
use std::io;
use std::path::{Path, PathBuf};

use hivemind_api::rfc3339;
use hivemind_core::ids::ClusterId;
use hivemind_core::time::Timestamp;
use hivemind_storage::checksummed_file::{FileKind, stated_size};

use super::encryption::is_encrypted;
use super::partial::beginning_of;

/// The time in a name, in UTC and with milliseconds. `0` stands for any digit.
const TIME_PATTERN: &[u8] = b"00000000T000000000Z";

/// The path of a new backup in the series.
pub(super) fn path_in_series(base: &Path, cluster: ClusterId, created: Timestamp) -> PathBuf {
    let seconds = rfc3339(created).replace(['-', ':', 'Z'], "");
    base.with_added_extension(format!("{cluster}.{seconds}{:03}Z", created.0 % 1000))
}

/// The files to delete, so that `keep` backups of the series remain. `new` always does, even if the
/// clock was set back.
pub(super) fn surplus(new: &Path, keep: u16) -> io::Result<Vec<PathBuf>> {
    let folder = new
        .parent()
        .filter(|folder| *folder != Path::new(""))
        .unwrap_or(Path::new("."));
    let mut others = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let path = new.with_file_name(entry.file_name());
        if path != new
            && path.file_stem() == new.file_stem()
            && ends_with_time(&path)
            && is_backup(&entry)
        {
            others.push(path);
        }
    }
    others.sort_unstable();
    others.truncate((others.len() + 1).saturating_sub(keep.into()));
    Ok(others)
}

fn ends_with_time(path: &Path) -> bool {
    let time = path.extension().unwrap_or_default().as_encoded_bytes();
    time.iter()
        .map(|byte| if byte.is_ascii_digit() { &b'0' } else { byte })
        .eq(TIME_PATTERN)
}

fn is_backup(entry: &DirEntry) -> bool {
    if !entry.file_type().is_ok_and(|kind| kind.is_file()) {
        return false;
    }
    let beginning = File::open(entry.path())
        .and_then(|file| beginning_of(&file))
        .unwrap_or_default();
    is_encrypted(&beginning) || stated_size(FileKind::Backup, &beginning).is_some()
}
