//! The replicas of regions that the node has set aside: one file for each [slot](GroupId::slot).
//! They belong to no member id.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use hivemind_base::atomic_file;
use hivemind_core::ids::GroupId;
use hivemind_core::storage::{RaftSnapshot, RaftWrite, RecoveredRaftLog};

use super::checksummed_file::{self, FileKind};
use super::data_folder;
use super::error::{OpenError, WriteError};

pub(super) const COPIES: &str = "set-aside";
pub(super) const LABELS: &str = "regions";

pub(super) fn path(folder: &Path, slot: GroupId) -> PathBuf {
    match slot.slot_number() {
        Some(number) if slot != GroupId::REGION_LABELS => {
            folder.join(COPIES).join(number.to_string())
        }
        _ => folder.join(LABELS),
    }
}

/// Reads the slots of a data directory. A file that is damaged, or of a newer version, counts as a
/// slot without content, so that it is not replaced.
pub(super) fn read(folder: &Path) -> Result<BTreeMap<GroupId, RecoveredRaftLog>, OpenError> {
    let copies = folder.join(COPIES);
    let names = if copies.is_dir() {
        data_folder::file_names(&copies)?
    } else {
        Vec::new()
    };
    let numbers = names
        .iter()
        .filter_map(|name| name.parse().ok())
        .filter(|number| *number > 0);
    let mut slots = BTreeMap::new();
    for slot in numbers.map(GroupId::slot).chain([GroupId::REGION_LABELS]) {
        let path = path(folder, slot);
        let Some(file) = atomic_file::read(&path)
            .map_err(|error| OpenError::io(&path, error))?
            .map(Bytes::from)
        else {
            continue;
        };
        let bytes = checksummed_file::decode_file(FileKind::Slot, &file)
            .map(|body| file.slice_ref(body))
            .unwrap_or_default();
        slots.insert(
            slot,
            RecoveredRaftLog {
                snapshot: Some(RaftSnapshot {
                    index: 0,
                    term: 0,
                    bytes,
                }),
                ..Default::default()
            },
        );
    }
    Ok(slots)
}

/// Replaces or deletes a slot, durably.
pub(super) fn write(folder: &Path, slot: GroupId, write: &RaftWrite) -> Result<(), WriteError> {
    let path = path(folder, slot);
    let written = match write {
        RaftWrite::Snapshot(RaftSnapshot { bytes, .. }) => {
            let head = checksummed_file::encode_head(FileKind::Slot, &[bytes]);
            path.parent()
                .map_or(Ok(()), data_folder::create_durably)
                .and_then(|()| atomic_file::replace_with_parts(&path, &[&head, bytes]))
        }
        RaftWrite::Clear { .. } => atomic_file::remove(&path),
        RaftWrite::Append { .. } | RaftWrite::Compact { .. } => {
            return Err(WriteError::InvalidWrite {
                why: "a slot has no entries",
            });
        }
    };
    written.map_err(|error| WriteError::io(&path, error))
}
