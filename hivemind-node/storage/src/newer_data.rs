//! Finds data of a newer version in a data directory, before anything in it is changed.

use std::fs::{self, File};
use std::io::Read as _;
use std::path::{Path, PathBuf};

use hivemind_core::ids::GroupId;
use hivemind_core::machine::newer_snapshot_format;

use crate::checksummed_file::{self, FileFormatError, FileKind};
use crate::error::OpenError;
use crate::{data_folder, slot_files, snapshot_files};

/// How much of each file is read at first, in bytes. The version of a region follows the results of
/// its latest commands.
const BEGINNING: u64 = 4 << 20;

/// Refuses a data directory that a newer version has written to. Changes nothing, and ignores all
/// other faults: opening the directory reports them.
///
/// # Errors
/// [`OpenError::NewerFormat`] or [`OpenError::NewerFile`].
pub fn refuse_newer_data(folder: &Path) -> Result<(), OpenError> {
    data_folder::refuse_newer_format(folder)?;
    refuse_newer_file(&folder.join("identity"), FileKind::Identity, |_| None)?;
    refuse_newer_file(&folder.join("own"), FileKind::OwnConfig, |_| None)?;
    for slot in paths_in(&folder.join(slot_files::COPIES)).chain([folder.join(slot_files::LABELS)])
    {
        refuse_newer_file(&slot, FileKind::Slot, |_| None)?;
    }
    let group_of = |path: &Path| {
        path.file_name()?
            .to_str()?
            .strip_prefix("snapshots-")?
            .parse()
            .ok()
            .map(GroupId)
    };
    let groups = paths_in(&folder.join("groups")).filter_map(|path| Some((group_of(&path)?, path)));
    for (group, snapshots) in groups.chain([(GroupId::CONTROL, folder.join("snapshots"))]) {
        for file in snapshot_files::SnapshotFiles::new(snapshots)
            .list()
            .unwrap_or_default()
        {
            refuse_newer_file(&file.path, FileKind::Snapshot, |body| {
                newer_snapshot_format(group, snapshot_files::state(&file, body)?)
            })?;
        }
    }
    Ok(())
}

fn paths_in(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder)
        .into_iter()
        .flatten()
        .flatten()
        .map(|entry| entry.path())
}

/// `newer_body` returns the found and the supported format of a body that a newer version wrote.
fn refuse_newer_file(
    path: &Path,
    kind: FileKind,
    newer_body: impl Fn(&[u8]) -> Option<(u8, u8)>,
) -> Result<(), OpenError> {
    let mut beginning = Vec::new();
    let _ = File::open(path).and_then(|file| file.take(BEGINNING).read_to_end(&mut beginning));
    let Some((found, body)) = checksummed_file::peek(&beginning) else {
        return Ok(());
    };
    let supported = kind.version();
    let newer = if found > supported {
        Some((found, supported))
    } else {
        newer_body(body).map(|(found, known)| (found.into(), known.into()))
    };
    let Some((found, supported)) = newer else {
        return Ok(());
    };
    // Damage can raise a number too. Only the checksum tells.
    match checksummed_file::decode_file(kind, &fs::read(path).unwrap_or_default()) {
        Ok(_) | Err(FileFormatError::Version(_)) => Err(OpenError::NewerFile {
            file: path.to_owned(),
            found,
            supported,
        }),
        Err(_) => Ok(()),
    }
}
