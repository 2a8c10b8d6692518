//! Decides when a file of records is deleted: when no snapshot on disk names it, and nothing in
//! memory uses it.
//!
//! A snapshot holds its files from the moment when the machine asks to write it, until the write
//! that replaces it is durable.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use hivemind_membership::storage::{RaftSnapshot, RaftWrite, RecoveredRaftLog, Write};
use hivemind_records::repair::Verifier;
use hivemind_records::store::{File, FileId, Files};
use protobuf::Message as _;
use raft::eraftpb::Snapshot;

use super::RegionCopies;
use super::set_aside::{self, CopyLocation, SetAsideCopy};
use crate::groups::{
    Groups, ReplicatedData as _, SnapshotError, files_of_copy, files_of_snapshot, snapshot_data,
};
use crate::ids::{GroupId, WriteId};
use crate::injected_bug::InjectedBug;
use crate::regions::RegionState;
use crate::settings::Settings;
use crate::time::Time;

const REMOVAL_INTERVAL: Duration = Duration::from_secs(1);
/// Files that no snapshot names stay this long after the start, because an interrupted transfer can
/// use them.
const UNNAMED_FILE_TIME: Duration = Duration::from_secs(60);

type Handles = Vec<Arc<dyn File>>;
type Named = BTreeMap<GroupId, Vec<(Option<WriteId>, Handles)>>;

pub(super) struct RecordFiles {
    files: Arc<dyn Files>,
    /// The files of the snapshots of each log or slot that may be on disk, the oldest first, with
    /// the write that stores each.
    named: Named,
    /// The files that no snapshot named at the start.
    unnamed: Handles,
    /// When they may be deleted. `None`: a snapshot could not be read.
    unnamed_until: Option<Time>,
    next_removal: Time,
    /// For the files of the copies that are set aside. Replicas verify their own.
    verifier: Verifier,
}

/// The files of a copy that is set aside.
fn files_of<'a>(
    named: &'a Named,
    copy: &SetAsideCopy,
) -> impl Iterator<Item = &'a Arc<dyn File>> + use<'a> {
    let location = copy.slot().unwrap_or(copy.label.group);
    named
        .get(&location)
        .into_iter()
        .flatten()
        .flat_map(|(_, handles)| handles)
}

impl RecordFiles {
    fn handles(&self, ids: &[FileId]) -> Handles {
        ids.iter().filter_map(|id| self.files.get(id)).collect()
    }

    /// Frees the disk space of files, unless the snapshot of another group or a copy that is set
    /// aside needs them.
    fn discard(&self, group: GroupId, ids: &[FileId]) {
        let of_others = self
            .named
            .iter()
            .filter(|(other, _)| **other != group)
            .flat_map(|(_, snapshots)| snapshots);
        let shared: Vec<FileId> = of_others
            .flat_map(|(_, handles)| handles)
            .map(|file| file.id())
            .collect();
        let mut files = self.handles(ids);
        files.retain(|file| !shared.contains(&file.id()));
        self.files.spawn(Box::new(move || {
            files.iter().for_each(|file| file.discard())
        }));
    }

    /// The problem of the first copy that has a damaged file.
    fn problem(&self, copies: &[SetAsideCopy]) -> Option<String> {
        let damaged = self.files.damaged();
        let copy = copies
            .iter()
            .find(|copy| files_of(&self.named, copy).any(|file| damaged.contains(&file.id())))?;
        Some(format!(
            "a file of the set-aside copy {} is damaged or unreadable, so a region that continues from it would lack records; check the disk. \
             `hivemind region copies` lists the other copies",
            copy.label.info().id()
        ))
    }

    fn on_write(&mut self, write_id: WriteId, write: &Write) {
        let (groups, ids): (Vec<GroupId>, _) = match write {
            Write::Raft {
                group,
                write: RaftWrite::Snapshot(snapshot),
            } => (
                vec![*group],
                files_named_by(*group, snapshot).unwrap_or_default(),
            ),
            Write::Raft {
                group,
                write: RaftWrite::Clear { .. },
            } => (vec![*group], Vec::new()),
            Write::DropRaftLogs { keeps_regions } => {
                let stays = |group: &GroupId| {
                    group.slot_number().is_some() || (*keeps_regions && group.is_created_region())
                };
                (
                    self.named
                        .keys()
                        .copied()
                        .filter(|group| !stays(group))
                        .collect(),
                    Vec::new(),
                )
            }
            _ => return,
        };
        let handles = self.handles(&ids);
        for group in groups {
            self.named
                .entry(group)
                .or_default()
                .push((Some(write_id), handles.clone()));
        }
        self.next_removal = Time::default();
    }

    /// These logs are durable, and no write to them is pending. The snapshots of failed writes are
    /// either among them, or gone.
    pub(super) fn on_logs_reopened(&mut self, logs: &BTreeMap<GroupId, RecoveredRaftLog>) {
        for (&group, log) in logs {
            match log
                .snapshot
                .as_ref()
                .map(|snapshot| files_named_by(group, snapshot))
            {
                Some(Ok(ids)) => _ = self.named.insert(group, vec![(None, self.handles(&ids))]),
                Some(Err(_)) => self.unnamed_until = None,
                None => {}
            }
        }
    }

    fn on_stored(&mut self, write_id: WriteId) {
        self.named.retain(|_, snapshots| {
            snapshots.drain(
                ..snapshots
                    .iter()
                    .rposition(|(id, _)| *id == Some(write_id))
                    .unwrap_or(0),
            );
            snapshots.iter().any(|(_, handles)| !handles.is_empty())
        });
    }
}

/// The files of records that the snapshot of a Raft log or of a [slot](GroupId::slot) needs.
///
/// # Errors
/// [`SnapshotError`] if it is malformed, or of a newer version.
pub fn files_named_by(
    group: GroupId,
    snapshot: &RaftSnapshot,
) -> Result<Vec<FileId>, SnapshotError> {
    let malformed = SnapshotError::Inconsistent("a malformed snapshot");
    match group {
        GroupId::CONTROL | GroupId::REGION_LABELS => Ok(Vec::new()),
        _ if group.slot_number().is_some() => {
            let (label, data) = set_aside::decode_slot(&snapshot.bytes).ok_or(malformed)?;
            files_of_copy(label.group, &data)
        }
        _ => files_of_snapshot(
            group,
            &Snapshot::parse_from_carllerche_bytes(&snapshot.bytes)
                .map_err(|_| malformed)?
                .data,
        ),
    }
}

/// The data in the snapshot of a region's Raft log. Its files are not open.
///
/// # Errors
/// See [`files_named_by`].
pub fn region_in(snapshot: &RaftSnapshot) -> Result<RegionState, SnapshotError> {
    let snapshot = Snapshot::parse_from_carllerche_bytes(&snapshot.bytes)
        .map_err(|_| SnapshotError::Inconsistent("a malformed snapshot"))?;
    RegionState::decode(snapshot_data(&snapshot.data)?)
}

impl RegionCopies {
    /// Finds out which of the files the logs and slots on disk name.
    pub(crate) fn use_files(&mut self, files: Arc<dyn Files>, now: Time) {
        let mut found = RecordFiles {
            unnamed: files.all(),
            files,
            named: BTreeMap::new(),
            unnamed_until: Some(now + UNNAMED_FILE_TIME),
            next_removal: now,
            verifier: Verifier::default(),
        };
        let logs = self.recovered_logs.iter().filter_map(|(&group, log)| {
            Some((group, files_named_by(group, log.snapshot.as_ref()?)))
        });
        let slots = self
            .set_aside
            .copies
            .iter()
            .filter_map(|copy| match &copy.location {
                CopyLocation::Slot { slot, data } => {
                    Some((*slot, files_of_copy(copy.label.group, data)))
                }
                CopyLocation::Log { .. } => None,
            });
        for (group, ids) in logs.chain(slots) {
            // A snapshot that cannot be read may name any file.
            if ids.is_err() {
                found.unnamed_until = None;
            }
            let ids = ids.unwrap_or_default();
            found
                .unnamed
                .retain(|file| ids.binary_search(&file.id()).is_err());
            found.named.insert(group, vec![(None, found.handles(&ids))]);
        }
        self.record_files = Some(found);
    }

    /// `None` on a node that keeps its regions in memory.
    pub(crate) fn files(&self) -> Option<&Arc<dyn Files>> {
        self.record_files.as_ref().map(|found| &found.files)
    }

    /// The driver gets a batch of writes, from any part of the node.
    pub(crate) fn on_store(
        &mut self,
        write_id: WriteId,
        writes: &[Write],
        settings: &Settings,
        now: Time,
    ) {
        let Some(found) = &mut self.record_files else {
            return;
        };
        if settings.has_bug(InjectedBug::FilesOfSnapshotRemoved) {
            found.next_removal = now;
            return;
        }
        for write in writes {
            found.on_write(write_id, write);
        }
    }

    /// Such a batch is durable.
    pub(crate) fn on_stored(&mut self, write_id: WriteId) {
        if let Some(found) = &mut self.record_files {
            found.on_stored(write_id);
        }
    }

    /// A group does not need these files any more.
    pub(crate) fn discard_files(&self, group: GroupId, ids: &[FileId]) {
        if let Some(found) = &self.record_files {
            found.discard(group, ids);
        }
    }

    /// Removes unused files and verifies the set-aside copies, if that is due. [`Self::on_store`]
    /// must have seen all writes.
    pub(crate) fn maintain_files(&mut self, groups: &Groups, now: Time) {
        let Some(found) = &mut self.record_files else {
            return;
        };
        if now < found.next_removal {
            return;
        }
        // The snapshot that names them may return, or a newer version may read it.
        let is_all_known = self.set_aside.unreadable.is_empty() && !groups.failures().has_failed();
        if is_all_known && found.unnamed_until.is_some_and(|until| now >= until) {
            found.unnamed.clear();
        }
        found.next_removal = now + REMOVAL_INTERVAL;
        found.files.remove_unused();
        let set_aside = || {
            self.set_aside
                .copies
                .iter()
                .flat_map(|copy| files_of(&found.named, copy))
                .cloned()
                .collect()
        };
        found.verifier.tend(&found.files, set_aside, now);
    }

    /// Describes the first copy that is set aside and has a damaged file.
    pub(crate) fn damaged_file_problem(&self) -> Option<String> {
        self.record_files.as_ref()?.problem(&self.set_aside.copies)
    }
}
