//! Encodes a state as a snapshot, at once or in parts.

use std::sync::Arc;

use hivemind_types::ids::Digest256;
use hivemind_types::keys::Hasher;
use hivemind_types::{File, ReadError};

use crate::{Configuration, RaftSnapshot, StateMachine};

/// Encodes a state in parts, so that the node can do other work in between.
pub trait SnapshotEncoder {
    /// Appends about `budget` bytes. Returns whether the state is complete.
    fn encode_next(&mut self, budget: usize, bytes: &mut Vec<u8>) -> bool;

    /// The snapshot will contain the records in files, instead of naming the files. Call this
    /// first.
    fn include_files(&mut self) {}

    /// The snapshot will name files without removed records. Returns these. Call this first.
    fn prepare_backup(&mut self) -> Result<Vec<Arc<dyn File>>, ReadError> {
        Ok(Vec::new())
    }
}

/// A snapshot that is encoded already.
impl SnapshotEncoder for bytes::Bytes {
    fn encode_next(&mut self, _budget: usize, bytes: &mut Vec<u8>) -> bool {
        bytes.extend_from_slice(self);
        true
    }
}

/// Encodes a snapshot in parts. It works on a clone of the state, so that the group can go on
/// meanwhile.
pub struct SnapshotBuilder<S: StateMachine> {
    encoder: S::Encoder,
    /// The last Raft entry that the snapshot covers.
    pub(crate) index: u64,
    configuration: Configuration,
    bytes: Vec<u8>,
    hasher: Hasher,
    /// Whether it must keep no older entry on the disk.
    pub(crate) erases_log: bool,
}

/// A complete snapshot that is not stored yet.
pub struct EncodedSnapshot {
    /// The last Raft entry that it covers.
    pub index: u64,
    /// The voters and learners at that entry.
    pub configuration: Configuration,
    /// The encoded state.
    pub data: Vec<u8>,
    /// The hash of `data`.
    pub digest: Digest256,
    /// Its form on the disk, if a job has made that already. The copy takes long for a large state.
    pub stored: Option<RaftSnapshot>,
}

impl<S: StateMachine> SnapshotBuilder<S> {
    /// Starts with a state that has applied the log up to `index`.
    pub fn new(state: S, index: u64) -> Self {
        let configuration = state.configuration();
        SnapshotBuilder {
            encoder: state.encoder(),
            index,
            configuration,
            bytes: Vec::new(),
            hasher: Hasher::default(),
            erases_log: false,
        }
    }

    /// Encodes about `budget` bytes. Returns whether the snapshot is complete.
    pub fn encode_next(&mut self, budget: usize) -> bool {
        let begin = self.bytes.len();
        let is_complete = self.encoder.encode_next(budget, &mut self.bytes);
        self.hasher.update(&self.bytes[begin..]);
        is_complete
    }

    /// Returns the snapshot, after [`Self::encode_next`] has completed it.
    pub fn finish(self) -> EncodedSnapshot {
        EncodedSnapshot {
            index: self.index,
            configuration: self.configuration,
            data: self.bytes,
            digest: self.hasher.digest(),
            stored: None,
        }
    }
}

/// Encodes a complete snapshot of the state at a Raft index.
pub fn encode_snapshot<S: StateMachine>(state: S, index: u64) -> EncodedSnapshot {
    let mut snapshot_builder = SnapshotBuilder::new(state, index);
    let _complete = snapshot_builder.encode_next(usize::MAX);
    snapshot_builder.finish()
}
