//! The data of a replica that does not run any more.

use bytes::Bytes;
use hivemind_membership::protocol::frame::STREAM_LIMIT;
use hivemind_membership::storage::RecoveredRaftLog;
use hivemind_raft::{
    LogEnd, RaftGroup, RecoverError, SnapshotEncoder, StateMachine, StoredLog, bootstrap_log,
};
use hivemind_records::RegionState;
use hivemind_records::store::{FileId, ReadError};
use hivemind_types::error::SnapshotError;

use super::record_storage::RegionLog;
use super::replicated_state::{ReplicatedState, files_of_snapshot};
use crate::caught_panic::catch_panic;
use crate::groups::ReplicatedData;
use crate::groups::channel::Batch;
use crate::ids::{GroupId, NodeId};
use crate::keys::Keys;
use crate::raft::replay::Replay;
use crate::wire::codec;
use crate::wire::command::Proposal;

/// The maximum size of the encoded commands that are not applied.
const MAX_TAIL_BYTES: usize = 256 * STREAM_LIMIT;

/// All that a replica had, with the type of the data erased.
pub(crate) trait FrozenCopy: Send {
    /// See [`ReplicatedData::last_revision`]; for a state machine, its position. Includes the
    /// commands that are not known to be committed.
    fn revision(&self, keys: &dyn Keys) -> u64;
    /// Appends the encoding that
    /// [`Replica::decode_copy`](crate::groups::replica::Replica::decode_copy) reads.
    fn encode(&self, bytes: &mut Vec<u8>);
    /// Encodes the data for a backup.
    fn encoder(&self, keys: &dyn Keys) -> Result<Box<dyn SnapshotEncoder + Send>, ReadError>;
    /// The log with which `voter` continues the data alone, in a new Raft group. New revisions are
    /// above `revision`.
    fn continued_log(
        &self,
        voter: NodeId,
        revision: u64,
        keys: &dyn Keys,
    ) -> Result<RecoveredRaftLog, ReadError>;

    fn to_bytes(&self) -> Bytes {
        let mut bytes = Vec::new();
        self.encode(&mut bytes);
        bytes.into()
    }
}

pub(crate) struct Frozen<D> {
    /// The state after the applied commands, which are committed.
    pub(crate) state: ReplicatedState<D>,
    /// The other commands in the log. They may have been acknowledged, or replaced by others.
    pub(crate) tail: Vec<Proposal<Batch>>,
}

fn decode_tail(bytes: &[u8]) -> Result<(Vec<Proposal<Batch>>, usize), SnapshotError> {
    codec::decode_prefix::<_, MAX_TAIL_BYTES>(bytes).map_err(SnapshotError::Malformed)
}

/// The files that the [encoded](FrozenCopy::encode) copy of a region names.
pub(crate) fn files_of_copy(group: GroupId, bytes: &[u8]) -> Result<Vec<FileId>, SnapshotError> {
    files_of_snapshot(group, &bytes[decode_tail(bytes)?.1..])
}

/// Decodes the log of a region, for the backup of a stopped node.
pub(crate) fn replay_of_log(log: &RecoveredRaftLog) -> Result<Box<dyn Replay>, RecoverError> {
    Ok(Box::new(RegionLog(StoredLog::decode(log)?)))
}

/// Like [`replay_of_log`], for an [encoded](FrozenCopy::encode) copy.
pub(crate) fn replay_of_copy(bytes: &[u8], end: LogEnd) -> Result<Box<dyn Replay>, SnapshotError> {
    let Frozen { state, tail } = Frozen::<RegionState>::decode(bytes)?;
    Ok(Box::new(RegionLog(StoredLog::of_commands(
        state, &tail, end,
    ))))
}

impl<D: ReplicatedData> Frozen<D> {
    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        let (tail, read) = decode_tail(bytes)?;
        Ok(Frozen {
            state: StateMachine::decode(&bytes[read..])?,
            tail,
        })
    }

    /// The position after the tail, without applying it. A command that the log has twice counts
    /// twice.
    pub(crate) fn final_position(&self) -> u64 {
        let commands = self
            .tail
            .iter()
            .filter(|proposal| !RaftGroup::<ReplicatedState<D>>::is_internal(proposal.id));
        self.state.position().0
            + commands
                .map(|proposal| proposal.command.len() as u64)
                .sum::<u64>()
    }

    fn apply_tail(
        &self,
        mut state: ReplicatedState<D>,
        keys: &dyn Keys,
    ) -> Result<ReplicatedState<D>, ReadError> {
        for proposal in &self.tail {
            state.apply(proposal, keys)?;
        }
        Ok(state)
    }
}

impl<D: ReplicatedData> FrozenCopy for Frozen<D> {
    fn revision(&self, keys: &dyn Keys) -> u64 {
        if self.state.region().is_none() {
            return self.final_position();
        }
        // The tail may need a damaged file, or have the entry that has stopped the other voters.
        let applied = catch_panic(|| self.apply_tail(self.state.clone(), keys).ok())
            .ok()
            .flatten();
        applied.as_ref().unwrap_or(&self.state).data.last_revision()
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        codec::encode_into(&self.tail, bytes);
        let _complete = self.state.clone().encoder().encode_next(usize::MAX, bytes);
    }

    fn encoder(&self, keys: &dyn Keys) -> Result<Box<dyn SnapshotEncoder + Send>, ReadError> {
        let mut state = self
            .state
            .clone()
            .continue_alone(|state| self.apply_tail(state, keys))?;
        // No voter will bring the records that the copy misses.
        if let Some(region) = state.region_mut() {
            region.mend_alone();
        }
        Ok(Box::new(state.encoder()))
    }

    fn continued_log(
        &self,
        voter: NodeId,
        revision: u64,
        keys: &dyn Keys,
    ) -> Result<RecoveredRaftLog, ReadError> {
        let state = self.state.clone().continue_alone(|mut state| {
            state.data.continue_above(revision);
            for proposal in &self.tail {
                let proposal = state.in_new_generation(proposal.clone());
                state.apply(&proposal, keys)?;
            }
            Ok(state)
        })?;
        Ok(bootstrap_log(state.for_new_group().with_sole_voter(voter)))
    }
}
