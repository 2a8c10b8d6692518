//! The data of a region: streams of records that a quorum has acknowledged, and consumers that read
//! them.
//!
//! A region is a Raft group, and [`RegionState`] is the data that it replicates.
//!
//! - A [`Record`] has a subject, a body, and a revision. The revision counts the records of the
//!   region.
//! - A stream is a log of records with a limit of age, number or size. If
//!   [`StreamConfig::is_table`] is set, the limits apply only to records that a newer one of the
//!   same subject has replaced. Such a stream is a key-value table with a history.
//! - A [session](Session) holds keys until it ends. A [transaction](Transaction)
//!   reads, checks and writes several keys at once.
//! - A consumer is a durable position in a stream that several readers can share.
//! - A [`Run`] is a command to hosts, with the state of each. The region writes a record about each
//!   run and result to the stream [`RUNS_STREAM`].
//!
//! [`Operation`] lists all changes, and [`Query`] all queries. Every read says up to
//! which revision it is complete, and whether records were removed that the reader has not seen.

mod file_jobs;
#[cfg(any(test, feature = "testing"))]
pub mod fixture;
mod handlers;
mod model;
mod region;
pub mod repair;
mod request;
mod state;
mod storage;
mod stream;
#[cfg(test)]
mod tests;

use hivemind_types::ids::GroupId;

pub use handlers::admission::consul_switch::CONSUL_SWITCH_TABLE;
pub use handlers::admission::problem_hooks::{PROBLEM_HOOK_CONSUMERS, PROBLEM_HOOK_KEYS};
pub use handlers::capacity::MEMORY_LIMIT;
pub use hivemind_types::{EffectHash, decode_room, encode_room};
pub use model::clock_jumps::{KnownDate, MAX_CLOCK_STEP_MS};
pub use model::instance_filter::InstanceFilter;
pub use model::{ALL_KEYS, ChunkSize, EXCEPTION, Piece, mark_of, marked_path, reads_in_chunks};
pub use model::{Attributes, Entry, PROTECTED, SESSIONS_TABLE, SessionId, SessionIdError};
pub use model::{
    Cancellation, ConsumerConfig, ConsumerScan, ConsumerStatus, DEFAULT_TABLE, DEFAULT_VERSIONS,
    Delivery, EVENTS, FailedRecord, HeldLease, MAX_BODY_BYTES, MAX_STREAMS, MAX_VERSIONS,
    NewRecord, REGISTRY, RUNS_STREAM, ReadStart, ReaderSecret, Record, RegionTopic, Revision,
    RevisionSet, Run, RunSummary, Settlement, StreamConfig, StreamName, StreamNameError,
    StreamStatus, Subject, SubjectError, SubjectFilter, Target,
};
pub use region::ages::Ages;
pub use region::checksums::{
    allow_bound_files, assume_intact_files, is_checking_files, keys_with_wrong_values,
    request_file_check,
};
pub use region::file_backed::name_limiting_voters;
#[cfg(any(test, feature = "testing"))]
pub use region::fuzzing;
pub use region::state::RegionState;
pub use region::state::effects_of;
pub use region::state::flush_backlog;
pub use region::stopped_copy::{leave_out_damaged_streams, mark_missing_as_lost, scrub_and_repair};
pub use region::table_copy::TableCopy;
pub use region::table_copy::answer_from_copy;
pub use region::wait_queue::CALL_TIME;
pub use region::{query_queue, replicated_data};
pub use repair::catch_up::{Proof, has_dropped_records, set_proof, waits_for_disk};
pub use repair::digest_exchange::SnapshotSource;
pub use repair::digester::Digester;
pub use repair::distrust::{distrust_records, has_other_history, trust_records};
pub use request::access;
pub use request::access::{ANONYMOUS, CredentialTie, MemberTie};
pub use request::browse::{ChangeQuery, Changes, Folder, Moment};
pub use request::entries::{Entries, EntryQuery};
pub use request::key_rights::check_registry_key;
pub use request::private_logs::{PRIVATE_LOGS, SYSLOG_CONSUMERS, refuse_private_log};
pub use request::protection::{AUDIT_CHANGE, AUDIT_READ, LeftOut, prefix_meets_path};
pub use request::queue::{QueueLength, QueueReport, QueuedBatch, QueuedEvent};
pub use request::reply_parts::{Loss, PageStart};
pub use request::retry::{RequestKey, RequestStep, Sender};
pub use request::runs::{
    FileRefusal, Release, ReleaseResult, ReplacedTurn, RolloutProgress, TurnChange, TurnOutlook,
};
pub use request::runs::{RunAnswer, RunChanges, RunCommand, RunError, RunQuery};
pub use request::session::{Session, SessionCommand};
pub use request::transaction::{
    Condition, Failure, Fence, MAX_STEPS, Outcome, Returned, Step, Transaction, Value,
};
pub use request::untouched_count::UntouchedCount;
pub use request::wait_queue::{Ticket, Turn, Wanted};
pub use request::{
    Fetched, LostRecords, Operation, OperationRetry, Page, Prohibition, Query, QueryRetry,
    Readiness, Refusal, Reply, Request, Rules, Written, wire,
};
pub use state::digest::{Agreement, ContentDigest, Difference};
pub use state::run_table::Rollouts;
pub use state::run_table::RunTable;
pub use state::snapshot::JOB_RULES_VERSION as SNAPSHOT_VERSION;
pub use state::snapshot::files_of_snapshot;

/// A struct for each request to a region.
pub mod requests {
    pub use crate::model::clock_jumps::KnownDate;
    pub use crate::request::operations::*;
    pub use crate::request::queries::*;
}

pub mod store {
    //! The files in which a region keeps its records. A file never changes, and its hash is its
    //! name.
    //!
    //! This crate does no I/O itself: the driver of a node implements [`Files`]. A failed read
    //! returns a [`ReadError`], and marks its file for the [repair](crate::repair).
    pub use crate::region::file_backed::FileBacked;
    #[cfg(any(test, feature = "testing"))]
    pub use crate::storage::MemoryFiles;
    pub use crate::storage::{
        DISK_RESERVE, File, FileError, FileId, FileReader, FileWriter, Files, Job, NewFile, Pass,
        ReadError, Sizes,
    };
}

/// The group of the region `global`, which every cluster has.
pub const GLOBAL: GroupId = GroupId(1);
