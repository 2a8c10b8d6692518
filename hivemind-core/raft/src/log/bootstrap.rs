//! Creates logs that consist of one snapshot.

use raft::eraftpb::HardState;

use super::raft_log;
use super::raft_log::RaftLog;
use crate::{RaftSnapshot, RaftWrite, RecoveredRaftLog, StateMachine, encode_snapshot};

/// The Raft index and term of the first snapshot of a group, which precedes all entries.
pub(crate) const BOOTSTRAP_POSITION: (u64, u64) = (1, 1);

/// The Raft log that each voter has on disk after the bootstrap of a group: only a snapshot.
pub fn bootstrap_log<S: StateMachine>(state: S) -> RecoveredRaftLog {
    log_of_snapshot(state, BOOTSTRAP_POSITION)
}

/// A Raft log that consists of a snapshot at this index and term.
pub fn log_of_snapshot<S: StateMachine>(state: S, (index, term): (u64, u64)) -> RecoveredRaftLog {
    let snapshot = raft_log::snapshot_of(encode_snapshot(state, index), term);
    let hard_state = HardState {
        term,
        commit: index,
        ..HardState::default()
    };
    RecoveredRaftLog {
        hard_state: Some(raft_log::protobuf_bytes(&hard_state)),
        snapshot: Some(RaftSnapshot {
            index,
            term,
            bytes: raft_log::protobuf_bytes(&snapshot),
        }),
        entries: Vec::new(),
    }
}

/// The same log in memory, and the writes that make it durable.
pub(crate) fn new_log<S: StateMachine>(
    state: S,
    (index, term): (u64, u64),
) -> (RaftLog, Vec<RaftWrite>) {
    let snapshot = raft_log::snapshot_of(encode_snapshot(state, index), term);
    let hard_state = HardState {
        term,
        commit: index,
        ..HardState::default()
    };
    let writes = vec![
        raft_log::snapshot_write(&snapshot),
        raft_log::log_write(Some(&hard_state), &[]),
    ];
    (
        RaftLog::new(hard_state, snapshot, (index, term), Vec::new()),
        writes,
    )
}
