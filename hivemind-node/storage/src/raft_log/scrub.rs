//! Compares the logs and snapshots of a running node with their [watermarks](super::receipt). No
//! write waits for that.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};

use hivemind_base::atomic_file::lacks_descriptor;
use hivemind_core::ids::GroupId;
use parking_lot::Mutex;
use rustix::fs::{Advice, fadvise};

use super::files::{Extent, LogFile};
use super::receipt::OpenReceipt;
use crate::raft_folders::RaftFolders;
use crate::snapshot_files::parity::{BLOCK, Parity};
use crate::snapshot_files::{self, SnapshotFiles};

/// Checks one log and its snapshots from any thread. Clones are the same.
#[derive(Clone, Debug)]
pub struct LogScrubber {
    folders: RaftFolders,
    /// The watermark of the log while that is open.
    receipt: Arc<Mutex<Weak<OpenReceipt>>>,
}

impl LogScrubber {
    pub(crate) fn new(folders: RaftFolders) -> Self {
        LogScrubber {
            folders,
            receipt: Arc::default(),
        }
    }

    pub(crate) fn follow(&self, receipt: Option<&Arc<OpenReceipt>>) {
        *self.receipt.lock() = receipt.map(Arc::downgrade).unwrap_or_default();
    }

    fn receipt(&self) -> Option<Arc<OpenReceipt>> {
        self.receipt.lock().upgrade()
    }

    /// Whether a read of the log has failed, or the last check has found damage in it. Does not
    /// wait.
    pub fn is_suspect(&self) -> bool {
        self.receipt()
            .is_some_and(|receipt| receipt.is_suspect.load(Ordering::Relaxed))
    }

    /// Reads all files, and returns the groups that must write a new snapshot to replace a damaged
    /// one. Blocks.
    pub fn damaged_groups(&self) -> BTreeSet<GroupId> {
        let Some(open) = self.receipt() else {
            return BTreeSet::new();
        };
        let receipt = open.current();
        let Some(owner) = receipt.owner else {
            return BTreeSet::new();
        };
        // The node deletes files meanwhile. It removes each from the watermark first.
        let latest = || {
            self.receipt()
                .filter(|latest| Arc::ptr_eq(latest, &open))
                .map(|latest| latest.current())
                .unwrap_or_default()
        };
        let is_log_damaged = receipt.files.iter().any(|(&file, &extent)| {
            is_damaged(
                &file.path(&self.folders.log()),
                |opened| has_extent(opened, file, extent),
                || latest().files.contains_key(&file),
            )
        });
        open.is_suspect.store(is_log_damaged, Ordering::Relaxed);
        let set_aside = open.set_aside.lock().clone();
        let has_damaged_snapshot = |group: GroupId| {
            let Some(id) = receipt.groups[&group].snapshot_id else {
                return false;
            };
            let path = SnapshotFiles::new(self.folders.snapshots(group)).path(id);
            let is_needed = || {
                latest()
                    .groups
                    .get(&group)
                    .is_some_and(|summary| summary.snapshot_id == Some(id))
            };
            if set_aside.contains(&group) {
                return false;
            }
            // A snapshot of version 0.1.2 has no parity if the start had no space for one.
            let parity = snapshot_files::parity_path(&path);
            is_damaged(
                &path,
                |opened| snapshot_files::is_intact(opened, owner, id),
                is_needed,
            ) || is_damaged(
                &parity,
                |opened| is_parity_of(opened, &path),
                || is_needed() && parity.exists(),
            )
        };
        receipt
            .groups
            .keys()
            .copied()
            .filter(|group| is_log_damaged || has_damaged_snapshot(*group))
            .collect()
    }
}

fn has_extent(opened: File, file: LogFile, extent: Extent) -> io::Result<bool> {
    let mut content = Vec::with_capacity(extent.end);
    opened.take(extent.end as u64).read_to_end(&mut content)?;
    Ok(extent.is_in(file, &content))
}

fn is_parity_of(mut opened: File, snapshot: &Path) -> io::Result<bool> {
    let mut content = Vec::new();
    opened.read_to_end(&mut content)?;
    // The first block has the hash of the whole snapshot.
    let mut first_block = Vec::new();
    File::open(snapshot)?
        .take(BLOCK as u64)
        .read_to_end(&mut first_block)?;
    Ok(Parity::decode(&content).is_some_and(|parity| parity.begins_with(&first_block)))
}

/// A file that cannot be read counts as damaged, because writing it again does no harm.
fn is_damaged(
    path: &Path,
    is_intact: impl FnOnce(File) -> io::Result<bool>,
    is_needed: impl FnOnce() -> bool,
) -> bool {
    let result = File::open(path).and_then(|file| {
        // The page cache would hide what the disk has.
        let _only_advice = fadvise(&file, 0, None, Advice::DontNeed);
        is_intact(file)
    });
    let error = match result {
        Ok(true) => return false,
        Ok(false) => None,
        Err(error) if lacks_descriptor(&error) => return false,
        Err(error) => Some(tracing::field::display(error)),
    };
    if !is_needed() {
        return false;
    }
    tracing::warn!(file = %path.display(), error, "a Raft log or snapshot is damaged or unreadable; writing it again, but check the disk");
    true
}
