//! Applies a stored log without a Raft group, for the backup of a stopped node.
//!
//! It also applies the entries that are not known to be committed, because another voter may have
//! acknowledged them. It never skips one.

use std::ops::RangeInclusive;

use hivemind_types::ReadError;
use hivemind_types::caught_panic::catch_panic;
use hivemind_types::ids::NodeId;
use hivemind_types::keys::Keys;
use hivemind_types::wire::codec;
use hivemind_types::wire::command::Proposal;
use protobuf::Message as _;
use raft::eraftpb::{Entry, EntryType, HardState, Snapshot};
use thiserror::Error;

use super::bootstrap::BOOTSTRAP_POSITION;
use super::log_entry::EntryContent;
use super::recovery::{decode_state, usable_entries};
use super::{log_entry, raft_log};
use crate::{LogEnd, RecoverError, RecoveredRaftLog, STREAM_LIMIT, StateMachine, bootstrap_log};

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
pub(crate) fn try_entry<S: StateMachine>(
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

/// Why a stored log gives no state.
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum ReplayError {
    /// An entry cannot be applied.
    Entry { index: u64, fault: EntryFault },
    /// All entries are applied, but the result cannot be read.
    Unreadable(ReadError),
}

/// A state, and the entries after it.
pub struct StoredLog<S> {
    state: S,
    /// With their indexes, in the order in which a replica applies them.
    entries: Vec<(u64, EntryContent)>,
    range: RangeInclusive<u64>,
    last_term: u64,
}

impl<S: StateMachine> StoredLog<S> {
    /// Decodes the snapshot and the entries of a log on disk.
    pub fn decode(log: &RecoveredRaftLog) -> Result<Self, RecoverError> {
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

    /// A replica that was set aside. Its commands have lost their indexes, so they get the last
    /// ones of its log.
    pub fn of_commands(state: S, commands: &[Proposal<S::Command>], end: LogEnd) -> Self {
        // The end of a replica from a backup does not count its commands.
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
    pub fn first_state(&self) -> &S {
        &self.state
    }

    /// The commands in the entries up to `last`.
    pub fn commands(&self, last: u64) -> Result<Vec<Proposal<S::Command>>, ReplayError> {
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

    /// The entries at which a replay can end. They begin with the last entry in the snapshot.
    pub fn range(&self) -> RangeInclusive<u64> {
        self.range.clone()
    }

    /// The term of the last entry.
    pub fn last_term(&self) -> u64 {
        self.last_term
    }

    /// Applies the entries up to `last` to a clone of [the first state](Self::first_state).
    pub fn apply_to(
        &self,
        state: &mut S,
        last: u64,
        keys: &dyn Keys,
        after_entry: fn(&mut S),
    ) -> Result<(), ReplayError> {
        debug_assert!(self.range.contains(&last), "a snapshot cannot be undone");
        for (index, entry) in self.entries.iter().take_while(|(index, _)| *index <= last) {
            try_entry(state, entry, keys).map_err(|fault| ReplayError::Entry {
                index: *index,
                fault,
            })?;
            after_entry(state);
        }
        Ok(())
    }
}

/// A new log in which these commands are committed, and wait to be applied.
pub fn log_of_commands<S: StateMachine>(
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
pub fn has_sole_voter(log: &RecoveredRaftLog, node: NodeId) -> bool {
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

/// An [early entry](crate::backlog) gets the index of the entry that it precedes.
fn in_applied_order(entries: Vec<Entry>) -> Vec<(u64, EntryContent)> {
    let as_early = |entry: &Entry| {
        Some((
            log_entry::applies_before(entry)?,
            EntryContent::Command(entry.data.clone()),
        ))
    };
    let mut ordered: Vec<_> = entries.iter().filter_map(as_early).collect();
    ordered.extend(entries.into_iter().map(log_entry::decode));
    ordered.sort_by_cached_key(|(index, _)| *index);
    ordered
}
