//! Snapshot files of the Raft state machine, named `INDEX-TERM.snapshot`.
//!
//! A snapshot may be the only copy of a state, so a second file has its [parity](self::parity).
//! The snapshot is valid without that file.

pub(crate) mod early;
pub(crate) mod parity;

use std::io::Read as _;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io};

use bytes::Bytes;
use hivemind_base::atomic_file;
use hivemind_base::atomic_file::open_patiently;
use hivemind_core::EntryId;
use hivemind_core::ids::{ClusterId, NodeId};
use hivemind_core::storage::RaftSnapshot;
use hivemind_core::wire::codec;
use serde::{Deserialize, Serialize};

use self::parity::Parity;
use crate::checksummed_file::{self, FileFormatError, FileKind};
use crate::data_folder;
use crate::error::{LogError, OpenError, WriteError};
use crate::record_files::run_in_background;

const SUFFIX: &str = ".snapshot";
/// Version 0.1.2 deletes files that end like this when it starts. It would keep any other name, and
/// with it values that it has purged.
const PARITY_EXTENSION: &str = "parity.tmp";
/// With less space on the disk, in bytes, the next write may need the blocks of a removed snapshot
/// at once.
const AMPLE_FREE_SPACE: u64 = 1 << 30;

/// The member that a log belongs to. Stored in the log to detect a log of another member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LogOwner {
    pub(super) cluster: ClusterId,
    pub(super) node: NodeId,
}

/// Index and term of the last log entry that a snapshot covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct SnapshotId {
    pub(super) index: u64,
    pub(super) term: u64,
}

impl SnapshotId {
    pub(super) fn of(snapshot: &RaftSnapshot) -> Self {
        SnapshotId {
            index: snapshot.index,
            term: snapshot.term,
        }
    }

    pub(super) fn last_entry(self) -> EntryId {
        let SnapshotId { index, term } = self;
        EntryId { term, index }
    }
}

#[derive(Serialize, Deserialize)]
struct SnapshotHeader {
    owner: LogOwner,
    id: SnapshotId,
}

/// What a valid snapshot file has.
struct FileContent {
    /// All its bytes. The snapshot shares their memory.
    file: Bytes,
    owner: LogOwner,
    snapshot: RaftSnapshot,
}

#[derive(Debug)]
pub(super) struct SnapshotFile {
    pub(super) path: PathBuf,
    /// The snapshot's id according to the file name.
    pub(super) id: SnapshotId,
}

#[derive(Debug)]
pub(super) struct SnapshotFiles {
    dir: PathBuf,
}

impl SnapshotFiles {
    /// Opens the directory and removes unfinished files. A missing directory is created with the
    /// first snapshot.
    pub(super) fn open(dir: PathBuf) -> Result<Self, OpenError> {
        for path in list_folder(&dir).map_err(|error| OpenError::io(&dir, error))? {
            if path
                .to_string_lossy()
                .ends_with(atomic_file::TEMPORARY_SUFFIX)
                && !is_parity(&path)
            {
                atomic_file::remove(&path).map_err(|error| OpenError::io(&path, error))?;
            }
        }
        Ok(SnapshotFiles { dir })
    }

    /// The files in a directory that was opened before.
    pub(super) fn new(dir: PathBuf) -> Self {
        SnapshotFiles { dir }
    }

    pub(super) fn list(&self) -> io::Result<Vec<SnapshotFile>> {
        let mut found: Vec<SnapshotFile> = list_folder(&self.dir)?
            .into_iter()
            .filter_map(|path| parse_file_name(&path).map(|id| SnapshotFile { path, id }))
            .collect();
        found.sort_unstable_by_key(|found| std::cmp::Reverse(found.id));
        Ok(found)
    }

    pub(super) fn path(&self, id: SnapshotId) -> PathBuf {
        self.dir
            .join(format!("{:020}-{:020}{SUFFIX}", id.index, id.term))
    }

    /// Writes a snapshot durably. Keeps the existing ones.
    pub(super) fn write(&self, owner: LogOwner, snapshot: &RaftSnapshot) -> Result<(), WriteError> {
        let path = self.path(SnapshotId::of(snapshot));
        let beginning = beginning(owner, snapshot);
        let parity = Parity::of(&beginning, &snapshot.bytes);
        // The parity goes first, so that it never restores a former snapshot with the same name.
        data_folder::create_durably(&self.dir)
            .and_then(|()| atomic_file::replace(&parity_path(&path), &parity.encode()))
            .and_then(|()| atomic_file::replace_with_parts(&path, &[&beginning, &snapshot.bytes]))
            .map_err(|error| WriteError::io(&path, error))
    }

    /// Removes the snapshots from which a log that begins at this index cannot continue. An
    /// interrupted compaction leaves them.
    pub(super) fn remove_compacted(&self, first_index: u64) -> Result<(), WriteError> {
        let failed = |error| WriteError::io(&self.dir, error);
        let found = self.list().map_err(failed)?;
        if found.is_empty() {
            return self.prune(0);
        }
        // The last rename may have replaced a snapshot with the same name, and may not be durable
        // yet.
        atomic_file::sync_folder(&self.dir).map_err(failed)?;
        self.prune(
            found
                .iter()
                .filter(|file| file.id.index.saturating_add(1) >= first_index)
                .count(),
        )
    }

    /// Removes all but the newest snapshots, and each parity without a snapshot.
    pub(super) fn prune(&self, keep: usize) -> Result<(), WriteError> {
        let failed = |error| WriteError::io(&self.dir, error);
        let found = self.list().map_err(failed)?;
        let (kept, older) = found.split_at(keep.min(found.len()));
        let mut removed = list_folder(&self.dir).map_err(failed)?;
        removed.retain(|path| {
            is_parity(path) && kept.iter().all(|file| parity_path(&file.path) != *path)
        });
        removed.extend(older.iter().map(|file| file.path.clone()));
        if removed.is_empty() {
            return Ok(());
        }
        // The last close frees the blocks, which takes the most time. The log must not wait for
        // that.
        let open: Vec<fs::File> = older
            .iter()
            .filter_map(|file| fs::File::open(&file.path).ok())
            .collect();
        removed
            .iter()
            .try_for_each(fs::remove_file)
            .map_err(failed)?;
        atomic_file::sync_folder(&self.dir).map_err(failed)?;
        if data_folder::has_space(&self.dir, AMPLE_FREE_SPACE).unwrap_or(false) {
            run_in_background(Box::new(move || drop(open)));
        }
        Ok(())
    }
}

/// What precedes the bytes of a snapshot in its file.
pub(super) fn beginning(owner: LogOwner, snapshot: &RaftSnapshot) -> Vec<u8> {
    let header = codec::encode(&SnapshotHeader {
        owner,
        id: SnapshotId::of(snapshot),
    });
    [
        checksummed_file::encode_head(FileKind::Snapshot, &[&header, &snapshot.bytes]),
        header,
    ]
    .concat()
}

/// Reads the snapshot from a file, if necessary with its parity. Returns `None` if it belongs to
/// another member or cluster.
///
/// # Errors
/// [`LogError`]. A file of a newer version is not damaged.
pub(super) fn read(
    found: &SnapshotFile,
    owner: LogOwner,
) -> Result<Option<RaftSnapshot>, LogError> {
    let (of_file, snapshot) = read_with_owner(found)?;
    Ok((of_file == owner).then_some(snapshot))
}

/// Like [`read`], for the snapshot of any member.
pub(super) fn read_with_owner(found: &SnapshotFile) -> Result<(LogOwner, RaftSnapshot), LogError> {
    let content = read_as_it_is(found).or_else(|error| read_with_parity(found).ok_or(error))?;
    Ok((content.owner, content.snapshot))
}

/// Like [`read`], but also replaces a damaged file, and a parity that is missing or wrong.
pub(super) fn read_and_repair(
    found: &SnapshotFile,
    owner: LogOwner,
) -> Result<Option<RaftSnapshot>, LogError> {
    let content = match read_as_it_is(found) {
        Ok(content) => content,
        Err(damage) => {
            let Some(content) = read_with_parity(found) else {
                return Err(damage);
            };
            tracing::warn!(%damage, "restored a damaged snapshot from its parity; nothing is lost, but check the disk");
            replace_if_possible(&found.path, &content.file);
            content
        }
    };
    let parity = Parity::of(&[], &content.file);
    if read_parity(found).as_ref() != Some(&parity) {
        replace_if_possible(&parity_path(&found.path), &parity.encode());
    }
    Ok((content.owner == owner).then_some(content.snapshot))
}

/// The state is in memory, so a full disk must not stop the start. Damage that stays is found by
/// [`crate::raft_log::scrub`].
fn replace_if_possible(path: &Path, content: &[u8]) {
    if path
        .parent()
        .is_some_and(|dir| data_folder::has_space(dir, content.len() as u64).unwrap_or(false))
        && let Err(error) = atomic_file::replace(path, content)
    {
        // The next snapshot replaces it.
        tracing::debug!(file = %path.display(), %error, "cannot rewrite a snapshot file");
    }
}

pub(super) fn parity_path(snapshot: &Path) -> PathBuf {
    snapshot.with_extension(PARITY_EXTENSION)
}

fn is_parity(path: &Path) -> bool {
    path.to_string_lossy().ends_with(PARITY_EXTENSION)
}

fn read_parity(found: &SnapshotFile) -> Option<Parity> {
    Parity::decode(&fs::read(parity_path(&found.path)).ok()?)
}

/// The SHA-256 in the restored file proves the result.
fn read_with_parity(found: &SnapshotFile) -> Option<FileContent> {
    let file = fs::File::open(&found.path).ok()?;
    let restored =
        read_parity(found)?.restore(|block, offset| file.read_exact_at(block, offset))?;
    decode(&restored.into(), found).ok()
}

fn read_as_it_is(found: &SnapshotFile) -> Result<FileContent, LogError> {
    let failed = LogError::at(&found.path);
    decode(&fs::read(&found.path).map_err(failed)?.into(), found).map_err(|error| match error {
        FileFormatError::Version(_) => failed(io::Error::other(error)),
        _ => LogError::damaged(&found.path, error.to_string()),
    })
}

/// Whether a file has this snapshot of this member. Reads it in constant memory.
pub(super) fn is_intact(mut file: fs::File, owner: LogOwner, id: SnapshotId) -> io::Result<bool> {
    let mut beginning = Vec::new();
    file.by_ref().take(1024).read_to_end(&mut beginning)?;
    let header = codec::encode(&SnapshotHeader { owner, id });
    let has_header =
        checksummed_file::peek(&beginning).is_some_and(|(_, body)| body.starts_with(&header));
    Ok(has_header && checksummed_file::has_right_checksum(beginning.as_slice().chain(file))?)
}

fn decode(file: &Bytes, found: &SnapshotFile) -> Result<FileContent, FileFormatError> {
    let body = checksummed_file::decode_file(FileKind::Snapshot, file)?;
    let (header, header_length) =
        codec::decode_prefix::<SnapshotHeader, 1024>(body).map_err(|_| FileFormatError::Content)?;
    if header.id != found.id {
        return Err(FileFormatError::Content);
    }
    let bytes = file.slice_ref(&body[header_length..]);
    let snapshot = RaftSnapshot {
        index: header.id.index,
        term: header.id.term,
        bytes,
    };
    Ok(FileContent {
        file: file.clone(),
        owner: header.owner,
        snapshot,
    })
}

/// The state in the body of a snapshot file, or in its beginning.
pub(super) fn state<'a>(file: &SnapshotFile, body: &'a [u8]) -> Option<&'a [u8]> {
    let (header, length) = codec::decode_prefix::<SnapshotHeader, 1024>(body).ok()?;
    if header.id != file.id {
        return None;
    }
    // The state is the first field of a protobuf message: a tag, and a length whose last byte is
    // below 128, precede it.
    let field = body[length..].strip_prefix(&[0x0a])?;
    Some(&field[field.iter().position(|byte| *byte < 0x80)? + 1..])
}

fn parse_file_name(path: &Path) -> Option<SnapshotId> {
    let (index, term) = path
        .file_name()?
        .to_str()?
        .strip_suffix(SUFFIX)?
        .split_once('-')?;
    Some(SnapshotId {
        index: index.parse().ok()?,
        term: term.parse().ok()?,
    })
}

fn list_folder(dir: &Path) -> io::Result<Vec<PathBuf>> {
    match open_patiently(|| fs::read_dir(dir)) {
        Ok(entries) => entries
            .map(|entry| entry.map(|entry| entry.path()))
            .collect(),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Vec::new()),
        Err(error) => Err(error),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_snapshot_files_is_as_released() {
        let name = SnapshotFiles::new(PathBuf::new()).path(SnapshotId { index: 7, term: 2 });
        hivemind_types::testing::Format::new("snapshot-file", FileKind::Snapshot.version())
            .with::<SnapshotHeader>("Header")
            .with_bytes("name", name.to_str().unwrap())
            .with_bytes(
                "file",
                checksummed_file::encode_file(FileKind::Snapshot, &[b"body"]),
            )
            .assert_unchanged();
    }
}
