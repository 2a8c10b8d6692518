//! What a group writes to disk, and what it reads back at its start.

use bytes::Bytes;

/// One entry of a Raft log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RaftEntry {
    /// The index in the Raft log. It is not an event index.
    pub index: u64,
    /// The term of the entry.
    pub term: u64,
    /// The `eraftpb::Entry`, encoded as protobuf.
    pub bytes: Bytes,
}

/// A snapshot of the state that a Raft group replicates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RaftSnapshot {
    /// The index of the last Raft entry that it includes.
    pub index: u64,
    /// The term of that entry.
    pub term: u64,
    /// The `eraftpb::Snapshot`, encoded as protobuf.
    pub bytes: Bytes,
}

/// A change of the log of one Raft group.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RaftWrite {
    /// Appends entries, and replaces existing ones from the first new index on.
    Append {
        /// The new `eraftpb::HardState`, encoded as protobuf, if it changed.
        hard_state: Option<Bytes>,
        /// The entries, without gaps.
        entries: Vec<RaftEntry>,
    },
    /// Replaces the snapshot. It is durable before log entries that it covers are removed.
    Snapshot(RaftSnapshot),
    /// Removes entries that a snapshot covers.
    Compact {
        /// The first index that is kept.
        below: u64,
    },
    /// Removes all entries and snapshots.
    Clear {
        /// The `eraftpb::HardState` that remains, encoded as protobuf. `None`: nothing remains.
        hard_state: Option<Bytes>,
    },
}

/// The log of a Raft group as found on disk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RecoveredRaftLog {
    /// The snapshot, if there is one.
    pub snapshot: Option<RaftSnapshot>,
    /// The `eraftpb::HardState`, encoded as protobuf.
    pub hard_state: Option<Bytes>,
    /// The entries, without gaps.
    pub entries: Vec<RaftEntry>,
}

impl RecoveredRaftLog {
    /// Applies a write, as a disk in memory does.
    pub fn apply(&mut self, write: RaftWrite) {
        match write {
            RaftWrite::Append {
                hard_state,
                entries,
            } => {
                if hard_state.is_some() {
                    self.hard_state = hard_state;
                }
                let Some(first) = entries.first().map(|entry| entry.index) else {
                    return;
                };
                self.entries
                    .truncate(self.entries.partition_point(|entry| entry.index < first));
                // A snapshot from the leader may be ahead of the whole log. The remaining entries
                // must be consecutive.
                if self
                    .entries
                    .last()
                    .is_some_and(|last| last.index + 1 != first)
                {
                    self.entries.clear();
                }
                self.entries.extend(entries);
            }
            RaftWrite::Snapshot(snapshot) => self.snapshot = Some(snapshot),
            RaftWrite::Compact { below } => self.entries.retain(|entry| entry.index >= below),
            RaftWrite::Clear { hard_state } => {
                *self = RecoveredRaftLog {
                    hard_state,
                    ..RecoveredRaftLog::default()
                }
            }
        }
    }
}
