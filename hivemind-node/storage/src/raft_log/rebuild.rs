//! Replaces a damaged Raft log with a new one that has [what is left](super::salvage).
//!
//! The new log is complete and durable before the damaged one leaves its place. If entries are
//! lost, the damaged one moves to `damaged/`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use hivemind_base::atomic_file;
use hivemind_core::ids::GroupId;
use hivemind_core::regions::GLOBAL;
use raft_engine::env::DefaultFileSystem;

use super::salvage::{SalvagedGroup, owner_of, salvage};
use super::{ENTRY_OVERHEAD, FILE_BYTES, OpenedLog, RaftLog};
use crate::damaged_files::set_log_aside;
use crate::data_folder::has_space;
use crate::error::{LogError, WriteError};
use crate::raft_folders::RaftFolders;
use crate::raft_log::{self};
use crate::snapshot_files::{self, LogOwner, SnapshotFiles};

/// Limits the memory for one record of the new log.
const ENTRIES_PER_RECORD: usize = 256;

/// Like [`RaftLog::open`], but first rebuilds a damaged log of `owner`.
pub(crate) fn open_or_rebuild(
    folders: &RaftFolders,
    owner: Option<LogOwner>,
) -> Result<Option<OpenedLog<DefaultFileSystem>>, LogError> {
    let dir = folders.log();
    let failed = LogError::at(&dir);
    finish_rebuild(&dir).map_err(failed)?;
    let (damage, owner) = match (RaftLog::open(&dir, DefaultFileSystem, FILE_BYTES), owner) {
        (Err(damage @ LogError::Damaged { .. }), Some(owner))
            if owner_of(&dir)?.is_none_or(|named| named == owner) =>
        {
            (damage, owner)
        }
        (result, _) => return result,
    };
    let newest_snapshot = |owner, group| {
        let mut files = SnapshotFiles::new(folders.snapshots(group))
            .list()
            .ok()?
            .into_iter();
        files
            .find(|file| matches!(snapshot_files::read(file, owner), Ok(Some(_))))
            .map(|file| file.id)
    };
    let mut groups = salvage(&dir, &newest_snapshot, owner)?;
    groups.retain(|group, _| folders.is_for(*group));
    if groups.is_empty() {
        return Err(damage);
    }
    if let Err(source) = write_replacement(&dir, owner, &groups) {
        return Err(rebuild_error(folders, source, damage));
    }
    retire_damaged_log(folders, &groups, &damage)
        .and_then(|()| finish_rebuild(&dir))
        .map_err(failed)?;
    drop(groups);
    RaftLog::open(&dir, DefaultFileSystem, FILE_BYTES)
}

/// The logs of regions can wait for space while the node runs. That of the control plane would stop
/// the start, so it counts as lost.
fn rebuild_error(folders: &RaftFolders, source: io::Error, damage: LogError) -> LogError {
    let lacks_space = matches!(
        source.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    );
    if lacks_space && folders.is_for(GroupId::CONTROL) {
        damage
    } else {
        LogError::Io {
            path: folders.log(),
            source,
        }
    }
}

fn rebuilt_path(dir: &Path) -> PathBuf {
    dir.with_extension("rebuilt")
}

/// Puts a new log in the place of the damaged one. If that is still there, the new one may be
/// incomplete, and is deleted.
fn finish_rebuild(dir: &Path) -> io::Result<()> {
    let rebuilt = rebuilt_path(dir);
    if !rebuilt.try_exists()? {
        return Ok(());
    }
    if dir.try_exists()? {
        return raft_log::discard(&rebuilt);
    }
    fs::rename(rebuilt, dir)?;
    atomic_file::sync_parent(dir)?;
    raft_log::remove_discarded(dir)
}

/// Writes the new log next to the damaged one in `dir`. A failure takes no space, because the rest
/// of the node may go on.
fn write_replacement(
    dir: &Path,
    owner: LogOwner,
    groups: &BTreeMap<GroupId, SalvagedGroup>,
) -> io::Result<()> {
    let entries = groups.values().flat_map(|group| &group.content.entries);
    let bytes: u64 = entries
        .map(|entry| (entry.bytes.len() + ENTRY_OVERHEAD) as u64)
        .sum();
    if !has_space(dir, bytes)? {
        return Err(io::ErrorKind::StorageFull.into());
    }
    let rebuilt = rebuilt_path(dir);
    let written = write_log(&rebuilt, owner, groups);
    if written.is_err() {
        let _next_opening_deletes_it = raft_log::discard(&rebuilt);
    }
    written.map_err(WriteError::into_source)
}

fn write_log(
    dir: &Path,
    owner: LogOwner,
    groups: &BTreeMap<GroupId, SalvagedGroup>,
) -> Result<(), WriteError> {
    let mut log = RaftLog::create(dir, owner, DefaultFileSystem, FILE_BYTES)?;
    for (&group, SalvagedGroup { content, .. }) in groups {
        if let Some(snapshot_id) = content.snapshot_id {
            log.set_snapshot(group, snapshot_id)?;
        }
        log.append(group, content.hard_state.as_ref(), &[])?;
        log.commit()?;
        for entries in content.entries.chunks(ENTRIES_PER_RECORD) {
            log.append(group, None, entries)?;
            log.commit()?;
        }
    }
    Ok(())
}

fn retire_damaged_log(
    folders: &RaftFolders,
    groups: &BTreeMap<GroupId, SalvagedGroup>,
    damage: &LogError,
) -> io::Result<()> {
    let with_snapshots = folders.groups_with_snapshots();
    let vanished = with_snapshots
        .iter()
        .filter(|group| !groups.contains_key(group))
        .map(|group| (group, "all entries"));
    let shortened = groups
        .iter()
        .filter_map(|(group, left)| Some((group, left.lost.as_deref()?)));
    let losses: Vec<String> = shortened
        .chain(vanished)
        .map(|(group, lost)| format!("{lost} of {}", title(*group)))
        .collect();
    if losses.is_empty() {
        tracing::warn!(%damage, "rebuilt a damaged Raft log; nothing is lost, but check the disk");
        return raft_log::discard(&folders.log());
    }
    set_log_aside(folders, &losses.join(", and "), &damage.to_string())
}

fn title(group: GroupId) -> String {
    match group {
        GroupId::CONTROL => "the control plane".to_owned(),
        GLOBAL => "the region global".to_owned(),
        _ => format!("the Raft group {group}"),
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::{ClusterId, NodeId};
    use hivemind_core::storage::RaftEntry;

    use super::*;
    use crate::raft_log::LogContent;

    #[test]
    fn a_rebuild_that_fails_takes_no_room() {
        let folder = tempfile::tempdir().unwrap();
        let dir = folder.path().join("raft");
        fs::create_dir(&dir).unwrap();
        let owner = LogOwner {
            cluster: ClusterId(1),
            node: NodeId::new(1, 1),
        };
        for (count, size) in [(2, 1), (1 << 18, 1 << 26)] {
            // The entries share their memory. No log takes them, because they have the same index.
            let entries = vec![
                RaftEntry {
                    index: 1,
                    term: 1,
                    bytes: vec![0_u8; size].into()
                };
                count
            ];
            let group = SalvagedGroup {
                content: LogContent {
                    entries,
                    ..LogContent::default()
                },
                lost: None,
            };
            let error =
                write_replacement(&dir, owner, &BTreeMap::from([(GLOBAL, group)])).unwrap_err();
            let fits = has_space(&dir, count as u64 * size as u64).unwrap();
            assert_eq!(error.kind() != io::ErrorKind::StorageFull, fits);
            assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
        }
    }

    #[test]
    fn only_the_control_log_is_given_up_and_only_for_lack_of_room() {
        let is_given_up = |folders: RaftFolders, kind: io::ErrorKind| {
            let damage = LogError::Damaged {
                file: folders.log(),
                why: String::new(),
            };
            matches!(
                rebuild_error(&folders, kind.into(), damage),
                LogError::Damaged { .. }
            )
        };
        assert!(is_given_up(
            RaftFolders::Control(PathBuf::new()),
            io::ErrorKind::StorageFull
        ));
        assert!(!is_given_up(
            RaftFolders::Control(PathBuf::new()),
            io::ErrorKind::PermissionDenied
        ));
        assert!(!is_given_up(
            RaftFolders::Others(PathBuf::new()),
            io::ErrorKind::StorageFull
        ));
    }
}
