//! A state machine on a node that has not installed it.

use bytes::Bytes;

use super::{Access, ReplicatedData, SnapshotError};
use crate::time::Timestamp;

/// The snapshot of a program. A node can store it and pass it on, but never runs a replica with it.
#[derive(Clone, Default)]
pub(crate) struct OpaqueState(Bytes);

impl ReplicatedData for OpaqueState {
    const KIND: &'static str = "the state machine";

    type Query = Bytes;
    type Topic = ();
    type EncodeProgress = ();

    fn apply(&mut self, _command: &[u8], _time: Timestamp) -> Vec<u8> {
        unreachable!("only its program applies the commands of a state machine")
    }

    fn answer(&self, _query: &mut Bytes, _may_wait: bool, _access: &Access<'_>) -> Option<Vec<u8>> {
        None
    }

    fn encode_part(&self, _progress: &mut (), _budget: usize, bytes: &mut Vec<u8>) -> bool {
        bytes.extend_from_slice(&self.0);
        true
    }

    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        Ok(OpaqueState(Bytes::copy_from_slice(bytes)))
    }
}
