//! The copy of a state machine, for a node or CLI that cannot run it.
//!
//! Only the application can apply a command. So a copy keeps the commands after its snapshot, until
//! a host with the application continues it. In a backup, the first byte tells such a copy from a
//! plain snapshot.

use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_membership::storage::RecoveredRaftLog;
use hivemind_raft::{
    LogEnd, RecoverError, ReplayError, SnapshotEncoder, StateMachine, StoredLog, log_of_commands,
};
use hivemind_records::store::Files;
use hivemind_types::error::SnapshotError;

use super::frozen_copy::{Frozen, FrozenCopy};
use super::replicated_state::ReplicatedState;
use crate::groups::{Access, ReplicatedData};
use crate::ids::NodeId;
use crate::keys::Keys;
use crate::raft::replay::{CopyEnd, Replay, Replayed};
use crate::time::Timestamp;

/// The snapshot of an application. A node can store it and pass it on, but never runs a replica
/// with it.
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

/// In a backup, an [encoded](FrozenCopy::encode) copy follows this byte. No snapshot begins with
/// it.
const COPY_MARK: u8 = 0;

pub(crate) struct OpaqueCopy(Frozen<OpaqueState>);

impl OpaqueCopy {
    /// Decodes what [`FrozenCopy::encode`] has written.
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        Frozen::decode(bytes).map(OpaqueCopy)
    }

    /// Decodes the part of a backup that a state machine has.
    pub(crate) fn of_backup(bytes: &[u8]) -> Result<Self, SnapshotError> {
        match bytes.strip_prefix(&[COPY_MARK]) {
            Some(copy) => OpaqueCopy::decode(copy),
            None => Ok(OpaqueCopy(Frozen {
                state: StateMachine::decode(bytes)?,
                tail: Vec::new(),
            })),
        }
    }

    /// All commands of a log, committed or not. `None` if it has no data, or this version cannot
    /// read it.
    pub(crate) fn of_log(log: &RecoveredRaftLog) -> Option<Self> {
        OpaqueLog::decode(log).ok()?.up_to(u64::MAX).ok()
    }

    /// The time of the last command.
    pub(crate) fn time(&self) -> Timestamp {
        self.0
            .tail
            .iter()
            .map(|proposal| proposal.time)
            .fold(self.0.state.log_time(), Ord::max)
    }

    /// The position after all commands.
    pub(crate) fn position(&self) -> u64 {
        self.0.final_position()
    }

    /// Whether a replay on this voter has changed the results of commands.
    pub(crate) fn is_rewritten(&self, voter: NodeId) -> bool {
        self.0.state.contradicts(voter)
    }

    pub(crate) fn into_frozen(self) -> Box<dyn FrozenCopy> {
        Box::new(self.0)
    }

    pub(crate) fn into_saved(self) -> SavedCopy {
        SavedCopy(self.0.to_bytes())
    }

    /// `end` is the end of the log from which the copy was taken.
    pub(crate) fn into_replay(self, end: LogEnd) -> Box<dyn Replay> {
        Box::new(OpaqueLog(StoredLog::of_commands(
            self.0.state,
            &self.0.tail,
            end,
        )))
    }

    /// The log with which `voter` continues the same Raft group alone.
    pub(crate) fn into_log(self, voter: NodeId) -> RecoveredRaftLog {
        log_of_commands(self.0.state.with_sole_voter(voter), &self.0.tail)
    }
}

/// An [encoded](FrozenCopy::encode) copy, on its way into a backup.
pub(crate) struct SavedCopy(pub(crate) Bytes);

impl SnapshotEncoder for SavedCopy {
    fn encode_next(&mut self, _budget: usize, bytes: &mut Vec<u8>) -> bool {
        bytes.push(COPY_MARK);
        bytes.extend_from_slice(&self.0);
        true
    }
}

/// A log whose replay only collects the commands.
pub(crate) struct OpaqueLog(StoredLog<ReplicatedState<OpaqueState>>);

impl OpaqueLog {
    pub(crate) fn decode(log: &RecoveredRaftLog) -> Result<Self, RecoverError> {
        StoredLog::decode(log).map(OpaqueLog)
    }

    fn up_to(&self, last: u64) -> Result<OpaqueCopy, ReplayError> {
        Ok(OpaqueCopy(Frozen {
            state: self.0.first_state().clone(),
            tail: self.0.commands(last)?,
        }))
    }
}

impl Replay for OpaqueLog {
    fn end(&self) -> CopyEnd {
        // A recovery does not raise the positions of a state machine.
        CopyEnd {
            generation: 0,
            ..self.0.end()
        }
    }

    fn range(&self) -> RangeInclusive<u64> {
        self.0.range()
    }

    fn run(
        &self,
        last: u64,
        _files: &Arc<dyn Files>,
        _keys: &dyn Keys,
    ) -> Result<Replayed, ReplayError> {
        let copy = self.up_to(last)?;
        let time = copy.time();
        let mut snapshot = Vec::new();
        let _complete = copy.into_saved().encode_next(usize::MAX, &mut snapshot);
        Ok(Replayed {
            snapshot: snapshot.into(),
            files: Vec::new(),
            time,
            damaged_streams: Vec::new(),
            lost_records: 0,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_saved_copies_is_as_released() {
        let mut bytes = Vec::new();
        assert!(SavedCopy(Bytes::from_static(b"copy")).encode_next(0, &mut bytes));
        hivemind_types::testing::Format::new("saved-copy", 1_u8)
            .with_bytes("copy", bytes)
            .assert_unchanged();
    }
}
