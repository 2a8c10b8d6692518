//! Turns the log of a stopped node into a part of a backup.

use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_raft::{ReplayError, SnapshotEncoder as _, StateMachine, StoredLog};
use hivemind_records::StreamName;
use hivemind_records::store::{File, Files};

use crate::keys::Keys;
use crate::time::Timestamp;

/// A recovery raises revisions and the indexes of events by at least this much.
const GENERATION_STEP: u64 = 1 << 32;

/// The end of a copy. Of two copies of a group, the one with the higher end is newer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CopyEnd {
    /// Rises with each recovery, after which terms can begin anew.
    pub(crate) generation: u64,
    pub(crate) term: u64,
    pub(crate) index: u64,
}

impl CopyEnd {
    /// `last_change` is the last revision or event index in the snapshot of the log.
    pub(crate) fn of<S: StateMachine>(log: &StoredLog<S>, last_change: u64) -> Self {
        CopyEnd {
            generation: last_change / GENERATION_STEP,
            term: log.last_term(),
            index: *log.range().end(),
        }
    }
}

/// The part of a backup that one group has.
pub(crate) struct Replayed {
    pub(crate) snapshot: Bytes,
    pub(crate) files: Vec<Arc<dyn File>>,
    /// The time of the last command.
    pub(crate) time: Timestamp,
    /// The streams that are left out, because their damage cannot be repaired.
    pub(crate) damaged_streams: Vec<StreamName>,
    /// The number of records that cannot be read, with all records of these streams.
    pub(crate) lost_records: u64,
}

impl Replayed {
    /// Encodes the state after the last entry.
    pub(crate) fn of(state: impl StateMachine) -> Result<Self, ReplayError> {
        let time = state.log_time();
        let mut encoder = state.encoder();
        let files = encoder.prepare_backup().map_err(ReplayError::Unreadable)?;
        let mut snapshot = Vec::new();
        let _complete = encoder.encode_next(usize::MAX, &mut snapshot);
        Ok(Replayed {
            snapshot: snapshot.into(),
            files,
            time,
            damaged_streams: Vec::new(),
            lost_records: 0,
        })
    }
}

/// A [`StoredLog`], with the type of its state erased.
pub(crate) trait Replay {
    fn end(&self) -> CopyEnd;
    /// The entries at which a replay can end. They begin with the last entry in the snapshot.
    fn range(&self) -> RangeInclusive<u64>;
    /// Applies the entries up to `last`. Records that cannot be read count as lost.
    fn run(
        &self,
        last: u64,
        files: &Arc<dyn Files>,
        keys: &dyn Keys,
    ) -> Result<Replayed, ReplayError>;
}

/// For a state without files.
impl<S: StateMachine> Replay for StoredLog<S> {
    fn end(&self) -> CopyEnd {
        CopyEnd::of(self, self.first_state().position().0)
    }

    fn range(&self) -> RangeInclusive<u64> {
        StoredLog::range(self)
    }

    fn run(
        &self,
        last: u64,
        _files: &Arc<dyn Files>,
        keys: &dyn Keys,
    ) -> Result<Replayed, ReplayError> {
        let mut state = self.first_state().clone();
        self.apply_to(&mut state, last, keys, |_| {})?;
        Replayed::of(state)
    }
}
