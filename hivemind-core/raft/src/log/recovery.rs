//! Validates the Raft log from disk before raft-rs uses it.
//!
//! After a crash, the last batch of writes may be incomplete. Its writes are in order, so the log
//! is still valid. Any other inconsistency is damage.

use hivemind_types::error::{SnapshotError, UnknownData};
use hivemind_types::ids::NodeId;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::codec;
use hivemind_types::wire::command::Proposal;
use protobuf::Message as _;
use raft::eraftpb::{Entry, HardState, Snapshot};
use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::bootstrap::BOOTSTRAP_POSITION;
use super::log_entry;
use super::log_entry::EntryContent;
use super::raft_log::RaftLog;
use crate::{RaftEntry, RecoveredRaftLog, STREAM_LIMIT, StateMachine};

/// Why a Raft log cannot be used. Except for [`RecoverError::Unknown`], the disk is at fault, or a
/// person who copied it. The node must not use its id again; it joins as a new member.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum RecoverError {
    /// The hard state is not valid protobuf.
    #[error("the Raft hard state cannot be decoded")]
    HardState,
    /// The snapshot is not valid protobuf, or has a different index or term than expected.
    #[error("the Raft snapshot is damaged, or was stored under a wrong index")]
    Snapshot,
    /// The state in the snapshot is invalid.
    #[error("the state in the Raft snapshot at {index} is invalid: {error}")]
    State {
        /// The Raft index of the snapshot.
        index: u64,
        /// Describes why it is invalid.
        error: SnapshotError,
    },
    /// The log has entries or a commit index, but no snapshot.
    #[error("the Raft log has entries or commits, but no snapshot")]
    NoSnapshot,
    /// An entry is not valid protobuf, or has a different index or term than expected.
    #[error("the Raft entry {index} is damaged, or was stored under a wrong index")]
    Entry {
        /// The Raft index of the entry.
        index: u64,
    },
    /// Some entries are missing.
    #[error("Raft entries are missing between {last} and {found}")]
    Gap {
        /// The last index before the gap.
        last: u64,
        /// The first index after the gap.
        found: u64,
    },
    /// The term of an entry is lower than the previous one, or higher than the node's term.
    #[error("the Raft entry {index} has the impossible term {term}")]
    Term {
        /// The Raft index of the entry.
        index: u64,
        /// The term of the entry.
        term: u64,
    },
    /// The commit index is above the last entry.
    #[error("the Raft commit index is {commit}, but the last entry is {last}")]
    Commit {
        /// The stored commit index.
        commit: u64,
        /// The index of the last entry.
        last: u64,
    },
    /// A newer version wrote the log. The log is valid, and the node continues from it after an
    /// upgrade.
    #[error("{0} was written by a newer version")]
    Unknown(UnknownData),
    /// The snapshot is older than the node's id, so the log belongs to another node.
    #[error("the Raft log belongs to another node: its snapshot does not know {node}")]
    Foreign {
        /// The id of this node.
        node: NodeId,
    },
}

/// A validated log, with the state at its snapshot.
pub(crate) struct RecoveredRaftState<S> {
    pub(crate) log: RaftLog,
    /// `None` for a learner that never received a snapshot.
    pub(crate) state: Option<S>,
}

/// Where a log ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LogEnd {
    /// The term of the last entry.
    pub term: u64,
    /// The Raft index of the last entry.
    pub index: u64,
    /// The time of the last command, by the log clock.
    pub time: Timestamp,
}

impl LogEnd {
    /// Whether this log is more up to date than another one of its group, by the rule of elections
    /// (section 5.4.1 of the Raft paper). The log from a backup has lost its term and index, so it
    /// is compared by time.
    pub fn is_newer_than(&self, other: &LogEnd) -> bool {
        if [self, other]
            .iter()
            .any(|end| (end.index, end.term) == BOOTSTRAP_POSITION)
        {
            (self.time, self.index) > (other.time, other.index)
        } else {
            (self.term, self.index) > (other.term, other.index)
        }
    }
}

/// The end of a log on disk. `snapshot_time` reads the time from an encoded state, so that
/// nothing large is decoded. `None` if the log has no snapshot, or a damaged one.
pub fn end_of_log(
    log: &RecoveredRaftLog,
    snapshot_time: fn(&[u8]) -> Option<Timestamp>,
) -> Option<LogEnd> {
    let stored = log.snapshot.as_ref()?;
    let time_of = |entry: &RaftEntry| match log_entry::decode(
        Entry::parse_from_carllerche_bytes(&entry.bytes).ok()?,
    )
    .1
    {
        EntryContent::Command(bytes) => Some(
            codec::decode_prefix::<Proposal<()>, STREAM_LIMIT>(&bytes)
                .ok()?
                .0
                .time,
        ),
        _ => None,
    };
    let mut entries = log
        .entries
        .iter()
        .rev()
        .take_while(|entry| entry.index > stored.index)
        .peekable();
    let (term, index) = entries.peek().map_or((stored.term, stored.index), |entry| {
        (entry.term, entry.index)
    });
    let time = entries.find_map(time_of).or_else(|| {
        snapshot_time(
            &Snapshot::parse_from_carllerche_bytes(&stored.bytes)
                .ok()?
                .data,
        )
    })?;
    Some(LogEnd { term, index, time })
}

/// The end of the data from a backup, whose last command has this time.
pub fn end_of_backup(time: Timestamp) -> LogEnd {
    LogEnd {
        index: BOOTSTRAP_POSITION.0,
        term: BOOTSTRAP_POSITION.1,
        time,
    }
}

pub(crate) fn check<S: StateMachine>(
    node: NodeId,
    recovered: &RecoveredRaftLog,
) -> Result<RecoveredRaftState<S>, RecoverError> {
    let mut hard_state = match &recovered.hard_state {
        Some(bytes) => HardState::parse_from_bytes(bytes).map_err(|_| RecoverError::HardState)?,
        None => HardState::default(),
    };
    let Some(stored) = &recovered.snapshot else {
        if !recovered.entries.is_empty() || hard_state.commit != 0 {
            return Err(RecoverError::NoSnapshot);
        }
        return Ok(RecoveredRaftState {
            log: RaftLog::empty(hard_state),
            state: None,
        });
    };
    let snapshot =
        Snapshot::parse_from_carllerche_bytes(&stored.bytes).map_err(|_| RecoverError::Snapshot)?;
    let position = (snapshot.get_metadata().index, snapshot.get_metadata().term);
    if position != (stored.index, stored.term) || position.0 == 0 || position.1 == 0 {
        return Err(RecoverError::Snapshot);
    }
    let invalid = |error: SnapshotError| match error.unknown_data() {
        Some(data) => RecoverError::Unknown(data),
        None => RecoverError::State {
            index: position.0,
            error,
        },
    };
    let state: S = decode_state(&snapshot).map_err(invalid)?;
    if !state.may_belong_to(node) {
        return Err(RecoverError::Foreign { node });
    }
    let (before, entries) = usable_entries(position, &recovered.entries)?;
    // A snapshot is written before its hard state. If only the snapshot is durable, the node has
    // not voted in its term yet, since votes wait for both writes.
    if hard_state.term < position.1 {
        hard_state.term = position.1;
        hard_state.vote = 0;
    }
    hard_state.commit = hard_state.commit.max(position.0);
    let last = before.0 + entries.len() as u64;
    if hard_state.commit > last {
        return Err(RecoverError::Commit {
            commit: hard_state.commit,
            last,
        });
    }
    if let Some(entry) = entries.iter().find(|entry| entry.term > hard_state.term) {
        return Err(RecoverError::Term {
            index: entry.index,
            term: entry.term,
        });
    }
    Ok(RecoveredRaftState {
        log: RaftLog::new(hard_state, snapshot, before, entries),
        state: Some(state),
    })
}

/// Index and term before the first usable entry, and the usable entries.
type UsableEntries = ((u64, u64), Vec<Entry>);

pub(crate) fn usable_entries(
    position: (u64, u64),
    stored: &[RaftEntry],
) -> Result<UsableEntries, RecoverError> {
    let mut entries: Vec<Entry> = Vec::with_capacity(stored.len());
    for record in stored {
        // The entry shares the stored bytes, because a copy would double the memory of a long log.
        let entry =
            Entry::parse_from_carllerche_bytes(&record.bytes).map_err(|_| RecoverError::Entry {
                index: record.index,
            })?;
        if (entry.index, entry.term) != (record.index, record.term)
            || entry.index == 0
            || entry.term == 0
        {
            return Err(RecoverError::Entry {
                index: record.index,
            });
        }
        if let Some(last) = entries.last() {
            if entry.index != last.index + 1 {
                return Err(RecoverError::Gap {
                    last: last.index,
                    found: entry.index,
                });
            }
            if entry.term < last.term {
                return Err(RecoverError::Term {
                    index: entry.index,
                    term: entry.term,
                });
            }
        }
        entries.push(entry);
    }
    let Some(first) = entries.first().map(|entry| entry.index) else {
        return Ok((position, entries));
    };
    if first > position.0 + 1 {
        return Err(RecoverError::Gap {
            last: position.0,
            found: first,
        });
    }
    // A snapshot from the leader replaces conflicting entries. After a crash, the old entries may
    // still be there. They have a different term at the snapshot's index, or a lower term after it.
    let at_snapshot = entries
        .iter()
        .find(|entry| entry.index == position.0)
        .map(|entry| entry.term);
    let after_snapshot = entries
        .iter()
        .find(|entry| entry.index == position.0 + 1)
        .map(|entry| entry.term);
    let replaced = at_snapshot.is_some_and(|term| term != position.1)
        || after_snapshot.is_some_and(|term| term < position.1);
    if replaced || (at_snapshot.is_none() && after_snapshot.is_none()) {
        return Ok((position, Vec::new()));
    }
    if first == position.0 + 1 {
        return Ok((position, entries));
    }
    // The first entry only provides the index and term before the others.
    let before = entries.remove(0);
    Ok(((before.index, before.term), entries))
}

/// Decodes the state in a snapshot, and checks that its configuration equals the one in the
/// metadata.
///
/// # Errors
/// [`SnapshotError`] if one of them is invalid.
pub(crate) fn decode_state<S: StateMachine>(found: &Snapshot) -> Result<S, SnapshotError> {
    let state = S::decode(&found.data)?;
    let configuration = state.configuration();
    if configuration.incoming.is_empty()
        || !configuration.matches(found.get_metadata().get_conf_state())
    {
        return Err(SnapshotError::Inconsistent(
            "its Raft configuration differs from its voters",
        ));
    }
    Ok(state)
}
