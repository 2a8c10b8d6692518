//! The data of a replica that does not run any more.

use hivemind_records::GLOBAL;
use hivemind_records::store::FileId;
use hivemind_types::caught_panic::catch_panic;

use super::ReplicatedData;
use super::replicated_state::{ReplicatedState, files_of_snapshot};
use crate::frame::STREAM_LIMIT;
use crate::ids::NodeId;
use crate::keys::Keys;
use crate::message::GroupRequest;
use crate::raft::{SnapshotEncoder, SnapshotError, StateMachine, bootstrap_log};
use crate::storage::RecoveredRaftLog;
use crate::wire::codec;
use crate::wire::command::Proposal;

/// The maximum size of the encoded commands that are not applied.
const MAX_TAIL_BYTES: usize = 256 * STREAM_LIMIT;

/// All that a replica had, with the type of the data erased.
pub(crate) trait FrozenCopy: Send {
    /// See [`ReplicatedData::last_revision`]. Includes the commands that are not known to be committed.
    fn revision(&self, keys: &dyn Keys) -> u64;
    /// Appends the encoding that [`InstalledGroup::decode_copy`](super::InstalledGroup::decode_copy) reads.
    fn encode(&self, bytes: &mut Vec<u8>);
    /// Encodes the data for a backup.
    fn encoder(&self, keys: &dyn Keys) -> Box<dyn SnapshotEncoder + Send>;
    /// The log with which `voter` continues the data alone, in a new Raft group. New revisions are above `revision`.
    fn continued_log(&self, voter: NodeId, revision: u64, keys: &dyn Keys) -> RecoveredRaftLog;
}

pub(super) struct Frozen<D> {
    /// The state after the applied commands, which are committed.
    pub(super) state: ReplicatedState<D>,
    /// The other commands in the log. They may have been acknowledged, or replaced by others.
    pub(super) tail: Vec<Proposal<GroupRequest>>,
}

fn decode_tail(bytes: &[u8]) -> Result<(Vec<Proposal<GroupRequest>>, usize), SnapshotError> {
    codec::decode_prefix::<_, MAX_TAIL_BYTES>(bytes).map_err(SnapshotError::Malformed)
}

/// The files that the [encoded](FrozenCopy::encode) copy of a region names.
pub(crate) fn files_of_copy(bytes: &[u8]) -> Result<Vec<FileId>, SnapshotError> {
    files_of_snapshot(GLOBAL, &bytes[decode_tail(bytes)?.1..])
}

impl<D: ReplicatedData> Frozen<D> {
    pub(super) fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        let (tail, read) = decode_tail(bytes)?;
        Ok(Frozen { state: StateMachine::decode(&bytes[read..])?, tail })
    }

    fn state_after_tail(&self, keys: &dyn Keys) -> ReplicatedState<D> {
        let mut state = self.state.clone();
        self.tail.iter().for_each(|proposal| drop(state.apply(proposal, keys)));
        state
    }
}

impl<D: ReplicatedData> FrozenCopy for Frozen<D> {
    fn revision(&self, keys: &dyn Keys) -> u64 {
        // The tail may need a damaged file.
        catch_panic(|| self.state_after_tail(keys).data.last_revision()).unwrap_or_else(|_| self.state.data.last_revision())
    }

    fn encode(&self, bytes: &mut Vec<u8>) {
        codec::encode_into(&self.tail, bytes);
        let _complete = self.state.clone().encoder().encode_next(usize::MAX, bytes);
    }

    fn encoder(&self, keys: &dyn Keys) -> Box<dyn SnapshotEncoder + Send> {
        Box::new(self.state_after_tail(keys).encoder())
    }

    fn continued_log(&self, voter: NodeId, revision: u64, keys: &dyn Keys) -> RecoveredRaftLog {
        let mut state = self.state.clone();
        state.data.continue_above(revision);
        for proposal in &self.tail {
            let proposal = state.in_new_generation(proposal.clone());
            state.apply(&proposal, keys);
        }
        bootstrap_log(state.for_new_group().with_sole_voter(voter))
    }
}
