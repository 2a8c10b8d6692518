//! Applies a stored log without a Raft group, for the backup of a stopped node.
//!
//! It also applies the entries that are not known to be committed, because another voter may have
//! acknowledged them. It never skips one.

use std::ops::RangeInclusive;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_records::internal::{
    leave_out_damaged_streams, mark_missing_as_lost, verify_and_mend,
};
use hivemind_records::store::{File, Files, ReadError};
use hivemind_records::{RegionState, StreamName};
use protobuf::Message as _;
use raft::eraftpb::{Entry, EntryType, HardState, Snapshot};
use thiserror::Error;

use super::log_entry::{self, EntryContent};
use super::message_validation::decode_state;
use super::recovery::usable_entries;
use super::{
    BOOTSTRAP_POSITION, LogEnd, RecoverError, SnapshotEncoder as _, StateMachine, bootstrap_log,
    raft_log,
};
use crate::caught_panic::catch_panic;
use crate::frame::STREAM_LIMIT;
use crate::ids::NodeId;
use crate::keys::Keys;
use crate::storage::RecoveredRaftLog;
use crate::time::Timestamp;
use crate::wire::codec;
use crate::wire::command::Proposal;

/// A recovery raises revisions and the indexes of events by at least this much.
const GENERATION_STEP: u64 = 1 << 32;

/// Why an entry cannot be applied.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum EntryFault {
    /// A bug, with the message of its panic.
    #[error("it panics: {0}")]
    Panic(String),
    /// It needs a damaged file.
    #[error(transparent)]
    Unreadable(#[from] ReadError),
    /// It does not decode.
    #[error("a newer version has written it")]
    Unknown,
}

/// Applies an entry to a state that no Raft group uses. After an error, the state is not valid.
pub(super) fn try_entry<S: StateMachine>(
    state: &mut S,
    entry: &EntryContent,
    keys: &dyn Keys,
) -> Result<(), EntryFault> {
    let apply = || {
        match entry {
            EntryContent::Nothing | EntryContent::ComparisonMarker => {}
            EntryContent::Command(bytes) => {
                let proposal = codec::decode::<Proposal<S::Command>, STREAM_LIMIT>(bytes)
                    .map_err(|_| EntryFault::Unknown)?;
                state.apply(&proposal, keys)?;
            }
            EntryContent::ConfigurationChange(changes, time) => {
                drop(state.change_configuration(changes, *time))
            }
            EntryContent::LeaveJoint => drop(state.leave_joint_configuration()),
            EntryContent::Unknown => return Err(EntryFault::Unknown),
        }
        Ok(())
    };
    catch_panic(apply).map_err(EntryFault::Panic)?
}

/// The end of a copy. Of two copies of a group, the one with the higher end is newer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CopyEnd {
    /// Rises with each recovery, after which terms can begin anew.
    pub(crate) generation: u64,
    pub(crate) term: u64,
    pub(crate) index: u64,
}

/// The part of a backup that one group has.
pub(crate) struct Replayed {
    pub(crate) snapshot: Bytes,
    pub(crate) files: Vec<Arc<dyn File>>,
    /// The time of the last command.
    pub(crate) time: Timestamp,
    /// The streams that are left out, because their damage cannot be mended.
    pub(crate) damaged_streams: Vec<StreamName>,
    /// The number of records that cannot be read, with all records of these streams.
    pub(crate) lost_records: u64,
}

pub(crate) enum ReplayError {
    Entry {
        index: u64,
        fault: EntryFault,
    },
    /// All entries are applied, but the result cannot be read.
    Unreadable(ReadError),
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

/// A state, and the entries after it.
pub(crate) struct StoredLog<S> {
    state: S,
    /// With their indexes, in the order in which a replica applies them.
    entries: Vec<(u64, EntryContent)>,
    range: RangeInclusive<u64>,
    last_term: u64,
}

impl<S: StateMachine> StoredLog<S> {
    pub(crate) fn decode(log: &RecoveredRaftLog) -> Result<Self, RecoverError> {
        let stored = log.snapshot.as_ref().ok_or(RecoverError::NoSnapshot)?;
        let snapshot = Snapshot::parse_from_carllerche_bytes(&stored.bytes)
            .map_err(|_| RecoverError::Snapshot)?;
        let state = decode_state(&snapshot).map_err(|error| RecoverError::State {
            index: stored.index,
            error,
        })?;
        let (_, entries) = usable_entries((stored.index, stored.term), &log.entries)?;
        let (last, last_term) = entries.last().map_or((stored.index, stored.term), |entry| {
            (entry.index, entry.term)
        });
        let mut entries = in_applied_order(entries);
        entries.retain(|(index, _)| *index > stored.index);
        Ok(StoredLog {
            state,
            entries,
            range: stored.index..=last,
            last_term,
        })
    }

    /// A copy that was set aside. Its commands have lost their indexes, so they get the last ones
    /// of its log.
    pub(crate) fn of_commands(state: S, commands: &[Proposal<S::Command>], end: LogEnd) -> Self {
        // The end of a copy from a backup does not count its commands.
        let last = end.index.max(commands.len() as u64);
        let base = last - commands.len() as u64;
        let contents = commands
            .iter()
            .map(|proposal| EntryContent::Command(codec::encode(proposal).into()));
        StoredLog {
            state,
            entries: (base + 1..).zip(contents).collect(),
            range: base..=last,
            last_term: end.term,
        }
    }

    /// The state before all entries.
    pub(crate) fn first_state(&self) -> &S {
        &self.state
    }

    /// The commands in the entries up to `last`.
    pub(crate) fn commands(&self, last: u64) -> Result<Vec<Proposal<S::Command>>, ReplayError> {
        let mut commands = Vec::new();
        for (index, entry) in self.entries.iter().take_while(|(index, _)| *index <= last) {
            if let EntryContent::Command(bytes) = entry {
                let decoded = codec::decode::<Proposal<S::Command>, STREAM_LIMIT>(bytes);
                commands.push(decoded.map_err(|_| ReplayError::Entry {
                    index: *index,
                    fault: EntryFault::Unknown,
                })?);
            }
        }
        Ok(commands)
    }
}

/// A new log in which these commands are committed, and wait to be applied.
pub(crate) fn log_of_commands<S: StateMachine>(
    state: S,
    commands: &[Proposal<S::Command>],
) -> RecoveredRaftLog {
    let (base, term) = BOOTSTRAP_POSITION;
    let mut entries = Vec::new();
    for (index, proposal) in (base + 1..).zip(commands) {
        let context = codec::encode(&proposal.id).into();
        entries.push(Entry {
            index,
            term,
            context,
            data: codec::encode(proposal).into(),
            ..Entry::default()
        });
    }
    let hard_state = HardState {
        term,
        commit: base + entries.len() as u64,
        ..HardState::default()
    };
    let mut log = bootstrap_log(state);
    log.apply(raft_log::log_write(Some(&hard_state), &entries));
    log
}

/// Whether `node` is the only voter throughout a log, which then has all acknowledged commands.
pub(crate) fn has_sole_voter(log: &RecoveredRaftLog, node: NodeId) -> bool {
    let Some(Ok(snapshot)) = log
        .snapshot
        .as_ref()
        .map(|stored| Snapshot::parse_from_carllerche_bytes(&stored.bytes))
    else {
        return false;
    };
    let first = snapshot.get_metadata().get_conf_state();
    let mut entries = log
        .entries
        .iter()
        .map(|stored| Entry::parse_from_carllerche_bytes(&stored.bytes));
    first.voters == [node.as_u64()]
        && first.voters_outgoing.is_empty()
        && entries
            .all(|entry| entry.is_ok_and(|entry| entry.get_entry_type() == EntryType::EntryNormal))
}

/// An [early entry](super::backlog) gets the index of the entry that it precedes.
fn in_applied_order(entries: Vec<Entry>) -> Vec<(u64, EntryContent)> {
    let as_early = |entry: &Entry| {
        Some((
            log_entry::applies_before(entry)?,
            EntryContent::Command(entry.data.clone()),
        ))
    };
    let mut ordered: Vec<_> = entries.iter().filter_map(as_early).collect();
    ordered.extend(entries.into_iter().map(log_entry::decode));
    ordered.sort_by_key(|(index, _)| *index);
    ordered
}

fn record_count(region: &RegionState) -> u64 {
    region.streams().map(|stream| stream.records).sum()
}

impl<S: StateMachine> Replay for StoredLog<S> {
    fn end(&self) -> CopyEnd {
        let last_change = self
            .state
            .region()
            .map_or(self.state.position().0, |region| region.revision().0);
        CopyEnd {
            generation: last_change / GENERATION_STEP,
            term: self.last_term,
            index: *self.range.end(),
        }
    }

    fn range(&self) -> RangeInclusive<u64> {
        self.range.clone()
    }

    fn run(
        &self,
        last: u64,
        files: &Arc<dyn Files>,
        keys: &dyn Keys,
    ) -> Result<Replayed, ReplayError> {
        debug_assert!(self.range.contains(&last), "a snapshot cannot be undone");
        let mut state = self.state.clone();
        if let Some(region) = state.region_mut() {
            verify_and_mend(region, files);
        }
        for (index, entry) in self.entries.iter().take_while(|(index, _)| *index <= last) {
            try_entry(&mut state, entry, keys).map_err(|fault| ReplayError::Entry {
                index: *index,
                fault,
            })?;
            // The entry may have replaced the marks of lost records.
            if let Some(region) = state.region_mut() {
                mark_missing_as_lost(region);
            }
        }
        let records_before = state.region().map_or(0, record_count);
        let damaged_streams = state
            .region_mut()
            .map(leave_out_damaged_streams)
            .unwrap_or_default();
        let lost_records = state.region().map_or(0, |region| {
            let left_out = records_before - record_count(region);
            left_out + region.losses().map(|loss| loss.records).sum::<u64>()
        });
        let time = state.log_time();
        let mut encoder = state.encoder();
        let files = encoder.prepare_backup().map_err(ReplayError::Unreadable)?;
        let mut snapshot = Vec::new();
        let _complete = encoder.encode_next(usize::MAX, &mut snapshot);
        Ok(Replayed {
            snapshot: snapshot.into(),
            files,
            time,
            damaged_streams,
            lost_records,
        })
    }
}
