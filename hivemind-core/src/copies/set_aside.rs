//! The copies of regions that this node has set aside.
//!
//! A node that stops a replica for good sets its data aside. It deletes the copy in three cases:
//! - the same Raft group confirms a linearizable read, so a running majority has all acknowledged
//!   records of the copy, unless that [differs](super::differing);
//! - an operator has deleted the region, or this copy;
//! - the region continues with this copy on this node.
//!
//! Each copy has a *slot* on disk ([`GroupId::slot`]), which belongs to no node id, and stays when
//! the Raft logs are dropped.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use bytes::Bytes;
use hivemind_membership::storage::{RaftSnapshot, RaftWrite, RecoveredRaftLog, Write};
use hivemind_raft::end_of_backup;
use hivemind_records::store::{Files, ReadError};
use serde::{Deserialize, Serialize};

use super::choice::CopyInfo;
use crate::caught_panic::catch_panic;
use crate::groups::{FrozenCopy, LogEnd, OpaqueCopy, SnapshotError};
use crate::ids::{Epoch, GroupId};
use crate::keys::Keys;
use crate::regions::{GLOBAL, new_group};
use crate::time::Time;
use crate::wire::codec;
use crate::wire::region::{RegionInfo, RegionName};

/// The version of the format of a slot.
const VERSION: u8 = 1;
/// The maximum size of an encoded [`CopyLabel`], which can contain the state of the control plane.
const MAX_LABEL_BYTES: usize = 1 << 30;

/// The number of voters of a region whose size the node does not know.
pub(super) const DEFAULT_SIZE: u8 = 3;

/// Why a state machine stops if its copy cannot be [stored](SetAsideCopies::store).
pub(super) const SNAPSHOT_PANICS: &str =
    "its copy cannot be set aside, because its program panics in `snapshot`";

/// The tag in [`CopyLabel::history`] if no history is known to have all records of the copy.
pub(super) const NO_HISTORY: u64 = u64::MAX;

/// What the cluster state said about a region. Its log does not contain that.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct RegionLabel {
    pub(super) name: RegionName,
    /// The number of voters that it should have.
    pub(super) size: u8,
}

/// Describes a copy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct CopyLabel {
    /// `None` if the node has forgotten it together with its cache.
    pub(super) region: Option<RegionLabel>,
    pub(super) group: GroupId,
    /// The history of the cluster in which the group has all acknowledged records of the copy: a
    /// generation and its tag.
    pub(super) history: (u16, u64),
    pub(super) end: LogEnd,
    pub(super) revision: u64,
    /// For the region `global`: the snapshot of the control plane. Together they are a backup of
    /// the cluster.
    pub(super) control: Option<Bytes>,
}

impl CopyLabel {
    pub(super) fn name(&self) -> Option<&RegionName> {
        self.region.as_ref().map(|region| &region.name)
    }

    /// Whether the copy has differed from those of the other voters.
    pub(super) fn differs(&self) -> bool {
        self.history.1 == NO_HISTORY
    }

    pub(super) fn info(&self) -> CopyInfo {
        CopyInfo {
            revision: Some(self.revision),
            differs: self.differs(),
            ..CopyInfo::new(self.name().cloned(), self.group, self.end)
        }
    }
}

/// Where the data of a copy is.
pub(super) enum CopyLocation {
    /// Still in the log of its group. The node waits a moment, so that an ordinary replacement of a
    /// voter writes no copy.
    Log {
        data: Box<dyn FrozenCopy>,
        /// What remains of the log: the term and the vote.
        ballot: Option<Bytes>,
        /// When the copy moves to a slot.
        until: Time,
    },
    /// In a slot, with this encoding.
    Slot { slot: GroupId, data: Bytes },
}

pub(super) struct SetAsideCopy {
    pub(super) label: CopyLabel,
    pub(super) location: CopyLocation,
}

impl SetAsideCopy {
    /// The slot that holds the copy. `None` while it is still in the log of its group.
    pub(super) fn slot(&self) -> Option<GroupId> {
        match self.location {
            CopyLocation::Slot { slot, .. } => Some(slot),
            CopyLocation::Log { .. } => None,
        }
    }

    /// The [encoding](FrozenCopy::encode) of the data. For a state machine, that may run its
    /// application, and panic.
    pub(super) fn to_bytes(&self) -> Bytes {
        match &self.location {
            CopyLocation::Log { data, .. } => data.to_bytes(),
            CopyLocation::Slot { data, .. } => data.clone(),
        }
    }

    /// Calls a function with the records.
    ///
    /// # Errors
    /// [`SnapshotError`]: a newer version wrote the data, one of its files is damaged, or an entry
    /// panics.
    pub(super) fn with_data<T>(
        &self,
        files: Option<&Arc<dyn Files>>,
        call: impl FnOnce(&dyn FrozenCopy) -> Result<T, ReadError>,
    ) -> Result<T, SnapshotError> {
        debug_assert!(
            self.label.group.has_records(),
            "only its program reads a state machine"
        );
        let data = match &self.location {
            CopyLocation::Log { data, .. } => data,
            CopyLocation::Slot { data, .. } => &new_group(self.label.group, "")
                .with_files(files)
                .replica
                .decode_copy(data)?,
        };
        let called = catch_panic(|| call(&**data)).map_err(|_| {
            SnapshotError::Inconsistent(
                "one of its entries panics; docs/reference/recovery.md has the way out",
            )
        })?;
        called
            .map_err(|_| SnapshotError::Inconsistent("a file of its records is damaged or missing"))
    }
}

/// The label and the data of the copy in a slot. `None` if it is damaged, or of a newer version.
pub(super) fn decode_slot(bytes: &Bytes) -> Option<(CopyLabel, Bytes)> {
    let (label, read) =
        codec::decode_prefix::<CopyLabel, MAX_LABEL_BYTES>(bytes.strip_prefix(&[VERSION])?).ok()?;
    Some((label, bytes.slice(1 + read..)))
}

#[derive(Default)]
pub(super) struct SetAsideCopies {
    pub(super) copies: Vec<SetAsideCopy>,
    /// The slots whose content is damaged, or of a newer version. They are never changed.
    pub(super) unreadable: BTreeSet<GroupId>,
    /// The regions of the Raft groups in which this node takes part.
    pub(super) labels: BTreeMap<GroupId, RegionLabel>,
    /// [`Self::labels`] on disk.
    stored_labels: BTreeMap<GroupId, RegionLabel>,
}

impl SetAsideCopies {
    /// Takes the slots out of the logs that the node found on disk.
    pub(super) fn extract(logs: &mut BTreeMap<GroupId, RecoveredRaftLog>) -> Self {
        let mut found = SetAsideCopies::default();
        for (slot, log) in logs.extract_if(.., |group, _| group.slot_number().is_some()) {
            let Some(RaftSnapshot { bytes, .. }) = log.snapshot else {
                continue;
            };
            let body = bytes.strip_prefix(&[VERSION]).unwrap_or_default();
            if slot == GroupId::REGION_LABELS {
                found.stored_labels = codec::decode::<_, { 1 << 20 }>(body).unwrap_or_default();
            } else if let Some((label, data)) = decode_slot(&bytes) {
                found.copies.push(SetAsideCopy {
                    label,
                    location: CopyLocation::Slot { slot, data },
                });
            } else {
                found.unreadable.insert(slot);
            }
        }
        found.labels = found.stored_labels.clone();
        found
    }

    /// The region of a group in which this node takes part.
    pub(super) fn label_of(&self, group: GroupId) -> Option<RegionLabel> {
        if group == GLOBAL {
            let name = RegionName::new(RegionName::GLOBAL).expect("a valid name");
            return Some(RegionLabel { name, size: 1 });
        }
        self.labels.get(&group).cloned()
    }

    /// The write that stores [`Self::labels`], if they have changed.
    pub(super) fn store_labels(&mut self) -> Option<Write> {
        (self.labels != self.stored_labels).then(|| {
            self.stored_labels = self.labels.clone();
            write_slot(
                GroupId::REGION_LABELS,
                [&[VERSION], &codec::encode(&self.labels)[..]]
                    .concat()
                    .into(),
            )
        })
    }

    /// Puts a copy into a free slot, and returns the write. A copy that is there already is
    /// replaced: a crash may have come before its log was cleared. `None` if the application of a
    /// state machine panics; its log must stay then.
    pub(super) fn store(&mut self, label: CopyLabel, data: &dyn FrozenCopy) -> Option<Write> {
        let data = if label.group.is_state_machine() {
            catch_panic(|| data.to_bytes()).ok()?
        } else {
            data.to_bytes()
        };
        let is_same = |copy: &SetAsideCopy| {
            (copy.label.group, copy.label.end, copy.label.revision)
                == (label.group, label.end, label.revision)
        };
        let same = self
            .take(|copy| {
                is_same(copy) && copy.label.differs() == label.differs() && copy.slot().is_some()
            })
            .first()
            .and_then(SetAsideCopy::slot);
        let is_free = |slot: &GroupId| {
            !self.unreadable.contains(slot)
                && self.copies.iter().all(|copy| copy.slot() != Some(*slot))
        };
        let slot = same
            .or_else(|| (1..u16::MAX).map(GroupId::slot).find(is_free))
            .expect("the disk is full before all slots are");
        Some(self.fill(slot, label, &data))
    }

    /// Changes the label of a copy in a slot, with one write.
    pub(super) fn relabel(&mut self, former: &CopyLabel, label: CopyLabel) -> Option<Write> {
        let index = self.copies.iter().position(|copy| copy.label == *former)?;
        let slot = self.copies[index].slot()?;
        let data = self.copies.remove(index).to_bytes();
        Some(self.fill(slot, label, &data))
    }

    fn fill(&mut self, slot: GroupId, label: CopyLabel, data: &[u8]) -> Write {
        let mut bytes = vec![VERSION];
        codec::encode_into(&label, &mut bytes);
        let start = bytes.len();
        bytes.extend_from_slice(data);
        let bytes = Bytes::from(bytes);
        self.copies.push(SetAsideCopy {
            label,
            location: CopyLocation::Slot {
                slot,
                data: bytes.slice(start..),
            },
        });
        write_slot(slot, bytes)
    }

    /// Removes the selected copies from the list.
    pub(super) fn take(
        &mut self,
        is_selected: impl Fn(&SetAsideCopy) -> bool,
    ) -> Vec<SetAsideCopy> {
        self.copies
            .extract_if(.., |copy| is_selected(copy))
            .collect()
    }

    /// Whether the log of a group contains a copy that is set aside.
    pub(super) fn is_in_log(&self, group: GroupId) -> bool {
        self.copies
            .iter()
            .any(|copy| copy.label.group == group && copy.slot().is_none())
    }
}

/// The slots of an empty disk, to which a backup is restored.
#[derive(Default)]
pub(crate) struct RestoredCopies(SetAsideCopies);

impl RestoredCopies {
    /// Returns the write that sets the snapshot of a region aside, in the generation of `epoch`.
    ///
    /// # Errors
    /// [`SnapshotError`]: the snapshot is damaged, or of a newer version.
    pub(crate) fn add(
        &mut self,
        group: GroupId,
        region: &RegionInfo,
        snapshot: &[u8],
        epoch: Epoch,
        keys: &dyn Keys,
    ) -> Result<Write, SnapshotError> {
        let (end, data) = copy_of_backup(group, snapshot)?;
        let region = Some(RegionLabel {
            name: region.name.clone(),
            size: region.size,
        });
        let label = CopyLabel {
            region,
            group,
            history: epoch.history(),
            end,
            revision: data.revision(keys),
            control: None,
        };
        Ok(self
            .0
            .store(label, &*data)
            .expect("a restore runs no program"))
    }
}

/// The part of a backup that a region has, and the end of a log that begins with it.
pub(crate) fn copy_of_backup(
    group: GroupId,
    snapshot: &[u8],
) -> Result<(LogEnd, Box<dyn FrozenCopy>), SnapshotError> {
    if !group.is_state_machine() {
        return new_group(group, "").replica.copy_of_snapshot(snapshot);
    }
    let copy = OpaqueCopy::of_backup(snapshot)?;
    Ok((end_of_backup(copy.time()), copy.into_frozen()))
}

fn write_slot(slot: GroupId, bytes: Bytes) -> Write {
    Write::Raft {
        group: slot,
        write: RaftWrite::Snapshot(RaftSnapshot {
            index: 0,
            term: 0,
            bytes,
        }),
    }
}
