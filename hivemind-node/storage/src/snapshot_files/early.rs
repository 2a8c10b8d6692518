//! The file of a large snapshot, written before its group stores it. The logs of all groups would
//! otherwise wait for that write.
//!
//! The file has a temporary name, so it counts for nothing, and a start removes it. Storing the
//! snapshot then only renames it.

use std::fs::{self, File};
use std::io::{self, Write as _};
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use hivemind_base::atomic_file;
use hivemind_core::storage::RaftSnapshot;

use super::parity::Parity;
use super::{LogOwner, SnapshotFiles, SnapshotId};
use crate::snapshot_files::{self};
use crate::sync_pacer::{MIN_CHUNK_BYTES, SyncPacer};

/// Makes each name unique. The job of a node that has stopped may still write.
static NEXT_NUMBER: AtomicU64 = AtomicU64::new(0);

/// Dropping it removes the file.
pub(crate) struct EarlySnapshot {
    owner: LogOwner,
    bytes: Bytes,
    parity: Parity,
    temporary: PathBuf,
    target: PathBuf,
}

impl EarlySnapshot {
    pub(crate) fn write(
        files: &SnapshotFiles,
        owner: LogOwner,
        snapshot: &RaftSnapshot,
    ) -> io::Result<Self> {
        let target = files.path(SnapshotId::of(snapshot));
        let number = NEXT_NUMBER.fetch_add(1, Ordering::Relaxed);
        let temporary = target.with_extension(format!(
            "{}-{number}{}",
            std::process::id(),
            atomic_file::TEMPORARY_SUFFIX
        ));
        let mut file = File::options()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(&temporary)?;
        let beginning = snapshot_files::beginning(owner, snapshot);
        let parity = Parity::of(&beginning, &snapshot.bytes);
        let early = EarlySnapshot {
            owner,
            bytes: snapshot.bytes.clone(),
            parity,
            temporary,
            target,
        };
        file.write_all(&beginning)?;
        let mut pacer = SyncPacer::default();
        for chunk in snapshot.bytes.chunks(MIN_CHUNK_BYTES) {
            pacer.pace(&file)?;
            file.write_all(chunk)?;
            pacer.note_write(chunk.len());
        }
        file.sync_data()?;
        Ok(early)
    }

    /// Gives the file its name, durably. Returns false if it has another content or is gone; then
    /// the snapshot must be written as usual.
    pub(crate) fn adopt(self, owner: LogOwner, snapshot: &RaftSnapshot) -> bool {
        // The index does not prove that: the leader's snapshot may replace a state that differs.
        let is_same =
            owner == self.owner && self.bytes.as_ptr_range() == snapshot.bytes.as_ptr_range();
        if !is_same {
            return false;
        }
        self.rename().inspect_err(|error| {
tracing::debug!(file = %self.target.display(), %error, "cannot rename an early snapshot");
}).is_ok()
    }

    /// The parity goes first, as in [`SnapshotFiles::write`].
    fn rename(&self) -> io::Result<()> {
        atomic_file::replace(
            &snapshot_files::parity_path(&self.target),
            &self.parity.encode(),
        )?;
        fs::rename(&self.temporary, &self.target)?;
        atomic_file::sync_parent(&self.target)
    }
}

impl Drop for EarlySnapshot {
    fn drop(&mut self) {
        let _renamed_or_removed_at_the_next_start = fs::remove_file(&self.temporary);
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::ids::{ClusterId, NodeId};

    use super::*;

    #[test]
    fn an_early_file_counts_only_after_its_own_snapshot_is_stored() {
        let folder = tempfile::tempdir().unwrap();
        let files = SnapshotFiles::new(folder.path().to_path_buf());
        let owner = LogOwner {
            cluster: ClusterId(1),
            node: NodeId::new(1, 1),
        };
        let [own, of_leader] = [1, 2].map(|byte| RaftSnapshot {
            index: 7,
            term: 2,
            bytes: vec![byte; 100].into(),
        });

        assert!(
            !EarlySnapshot::write(&files, owner, &own)
                .unwrap()
                .adopt(owner, &of_leader)
        );
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 0);

        let early = EarlySnapshot::write(&files, owner, &own).unwrap();
        assert!(files.list().unwrap().is_empty());
        assert!(early.adopt(owner, &own));
        assert_eq!(
            snapshot_files::read(&files.list().unwrap()[0], owner).unwrap(),
            Some(own)
        );
    }
}
