//! How one node stores its replica of the state.
//!
//! A state that does not fit in memory keeps its data in immutable files. Its snapshot is then a
//! *manifest*, which only names them. Each node writes its own files, so equal replicas have
//! different snapshots, and a disk can damage one replica while its log is intact.

use std::sync::Arc;

use hivemind_types::time::Time;
use hivemind_types::{ContentDigest, Difference, FileId, Files};

/// The part of a [`StateMachine`](crate::StateMachine) that may differ between nodes. The defaults
/// suit a state in memory.
pub trait LocalStorage {
    /// A [`CatchUp`](crate::CatchUp), or [`NoCatchUp`](crate::NoCatchUp).
    type CatchUp;

    /// The format of a manifest. A node without files reports it as unknown data.
    const MANIFEST_VERSION: u8 = 0;

    /// Whether the state can keep a part of itself in files.
    fn can_use_files(&self) -> bool {
        false
    }

    /// Opens the files that the state names, and uses `files` for new ones.
    fn open_files(&mut self, _files: &Arc<dyn Files>) {}

    /// The files that a snapshot of the state names, sorted.
    fn file_ids(&self) -> Vec<FileId> {
        Vec::new()
    }

    /// Writes and merges files, at each tick. Returns whether data has moved from memory to files,
    /// so that a manifest is small now.
    fn maintain_files(&mut self, _now: Time) -> bool {
        false
    }

    /// How far a running flush is behind: the data in memory, as a multiple of the size at which a
    /// flush begins. 0 if none is running, so that no writer waits in vain.
    fn flush_backlog(&self) -> u64 {
        0
    }

    /// Whether the last snapshot must be replaced because of its files. Resets the flag.
    fn take_snapshot_outdated(&mut self) -> bool {
        false
    }

    /// The size in bytes of the data that a new follower must fetch for a manifest.
    fn data_bytes(&self) -> u64 {
        0
    }

    /// Whether a file is known to be damaged, so that no follower could fetch it.
    fn has_damaged_files(&self) -> bool {
        false
    }

    /// Whether any data is damaged or missing.
    fn is_damaged(&self) -> bool {
        false
    }

    /// Whether the replica needs data of another voter. Data that all have lost does not count.
    fn needs_repair(&self) -> bool {
        false
    }

    /// Gives up unreadable data, because no other voter can help. Returns whether a failed command
    /// is worth another attempt.
    fn repair_alone(&mut self) -> bool {
        false
    }

    /// Starts to check all files for damage.
    fn request_scrub(&mut self) {}

    /// Whether that check is running.
    fn is_scrubbing(&self) -> bool {
        false
    }

    /// Starts a digest that does not depend on the files. `None` if snapshots can be compared.
    fn content_digester(&self) -> Option<Box<dyn ContentDigester>> {
        None
    }

    /// Whether an outvoted replica is repaired from the leader. Otherwise, it is only reported.
    fn is_repairable(&self) -> bool {
        false
    }

    /// Treats the data that differs from the majority as damaged. Returns whether the replica can
    /// still apply commands.
    fn distrust(&mut self, _difference: &Difference) -> bool {
        false
    }

    /// Undoes [`Self::distrust`].
    fn trust(&mut self) {}

    /// Whether `later` cannot have followed from this state, so that installing it may lose writes.
    fn has_other_history(&self, _later: &Self) -> bool {
        false
    }
}

/// Reads a clone of a state in the background, and computes the digest of its content.
pub trait ContentDigester: Send {
    /// Continues the work. Returns the digest when it is complete.
    fn poll(&mut self) -> Option<&ContentDigest>;

    /// How much is done, and an estimate of the total.
    fn progress(&self) -> (u64, u64);
}
