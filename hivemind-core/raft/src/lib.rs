#![doc = include_str!("../README.md")]

mod apply;
mod backlog;
mod comparison;
mod configuration;
mod entry_panic;
mod environment;
mod group;
mod group_core;
mod job;
mod log;
mod message;
mod raft_node;
mod requests;
mod snapshots;
mod state_machine;
#[cfg(test)]
mod tests;
mod transfer;

pub use crate::backlog::Backlog;
pub use crate::comparison::handler::ComparisonHandler;
pub use crate::comparison::message::{
    ComparisonFinding, ComparisonMessage, ComparisonStatus, CopyChoice, CopyDigest, EffectSpan,
    Verdict, VersionStatus,
};
pub use crate::configuration::{Configuration, VotingChange, has_majority};
pub use crate::entry_panic::{CONTROL_PLANE_NAME, GroupPanic, way_out};
pub use crate::environment::{Environment, GroupTimer, Link, PendingTimer};
pub use crate::group::RaftGroup;
pub use crate::group::flush::Flush;

pub use crate::group_core::output::{DifferingState, GroupOutput, RepairCounts};
pub use crate::job::{Job, JobResult, WriteAhead};
pub use crate::log::bootstrap::{bootstrap_log, log_of_snapshot};
pub use crate::log::log_entry;
pub use crate::log::log_loss::{EntryId, LogLoss, VoterChange, changes_voters, lose_entries_above};
pub use crate::log::recovery::{LogEnd, RecoverError, end_of_backup, end_of_log};
pub use crate::log::replay::{EntryFault, ReplayError, StoredLog, has_sole_voter, log_of_commands};
pub use crate::log::storage::{RaftEntry, RaftSnapshot, RaftWrite, RecoveredRaftLog};
pub use crate::message::{
    BULK_BYTES, Channel, DATAGRAM_LIMIT, GroupMessage, GroupRequest, STREAM_LIMIT, SnapshotChunk,
    SnapshotChunkRequest, channel_for_size, map_message,
};
pub use crate::raft_node::log_tail::LogTail;
pub use crate::raft_node::rounds::READER_ENTRIES;
pub use crate::raft_node::snapshot_transfer::{MAX_CHUNK, RequestTimer, TooManyAttempts};
pub use crate::raft_node::snapshots::Offer;
pub use crate::raft_node::{Progress, message_validation};
pub use crate::snapshots::Snapshots;
pub use crate::state_machine::catch_up::{
    CatchUp, CatchUpOutcome, CatchUpProof, NoCatchUp, TransferPlan,
};
pub use crate::state_machine::encoding::{
    EncodedSnapshot, SnapshotBuilder, SnapshotEncoder, encode_snapshot,
};
pub use crate::state_machine::local_storage::{ContentDigester, LocalStorage};
pub use crate::state_machine::{NotApplied, StateMachine};
pub use crate::transfer::{OutgoingSnapshot, StateTransfer, TransferHandler};
