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
//! - A [session](later::Session) holds keys until it ends. A [transaction](later::Transaction)
//!   reads, checks and writes several keys at once.
//! - A consumer is a durable position in a stream that several readers can share.
//! - A [`Run`] is a command to hosts, with the state of each. The region writes a record about each
//!   run and result to the stream [`RUNS_STREAM`].
//!
//! [`RegionCommand`] lists all changes, and [`RegionQuery`] all queries. Every read says up to
//! which revision it is complete, and whether records were removed that the reader has not seen.

mod file_jobs;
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

pub use handlers::capacity::MEMORY_LIMIT;
pub use model::{
    Cancellation, ConsumerConfig, ConsumerScan, ConsumerStatus, DEFAULT_TABLE, DEFAULT_VERSIONS,
    Delivery, EVENTS, FailedRecord, HeldLease, MAX_BODY_BYTES, MAX_STREAMS, MAX_VERSIONS,
    NewRecord, REGISTRY, RUNS_STREAM, ReadStart, ReaderSecret, Record, RegionTopic, Revision,
    RevisionSet, Run, RunSummary, Settlement, StreamConfig, StreamName, StreamNameError,
    StreamStatus, Subject, SubjectError, SubjectFilter, Target,
};
#[cfg(any(test, feature = "testing"))]
pub use region::fuzzing;
pub use region::state::RegionState;
pub use region::table_copy::TableCopy;
pub use region::{query_queue, replicated_data};
pub use request::access;
pub use request::released::command::{RegionCommand, RegionResult};
pub use request::released::error::RegionError;
pub use request::released::query::{RegionAnswer, RegionQuery};
pub use request::runs::{RunAnswer, RunChanges, RunCommand, RunError, RunQuery};
pub use state::run_table::RunTable;
pub use state::snapshot::JOB_RULES_VERSION as SNAPSHOT_VERSION;
pub use state::snapshot::files_of_snapshot;

#[doc(hidden)]
pub mod internal {
    //! What only other crates of the workspace need. It is not offered to applications, and can
    //! change in any release.

    pub use crate::handlers::admission::consul_switch::CONSUL_SWITCH_TABLE;
    pub use crate::handlers::admission::problem_hooks::{
        PROBLEM_HOOK_CONSUMERS, PROBLEM_HOOK_KEYS,
    };
    pub use crate::model::clock_jumps::{KnownDate, MAX_CLOCK_STEP_MS};
    pub use crate::model::instance_filter::InstanceFilter;
    pub use crate::model::{
        ALL_KEYS, ChunkSize, EXCEPTION, Piece, mark_of, marked_path, reads_in_chunks,
    };
    pub use crate::region::ages::Ages;
    pub use crate::region::checksums::{
        allow_bound_files, assume_intact_files, is_checking_files, keys_with_wrong_values,
        request_file_check,
    };
    pub use crate::region::file_backed::name_limiting_voters;
    pub use crate::region::state::effects_of;
    pub use crate::region::state::flush_backlog;
    pub use crate::region::stopped_copy::{
        leave_out_damaged_streams, mark_missing_as_lost, scrub_and_repair,
    };
    pub use crate::region::table_copy::answer_from_copy;
    pub use crate::region::wait_queue::CALL_TIME;
    pub use crate::repair::catch_up::{Proof, has_dropped_records, set_proof, waits_for_disk};
    pub use crate::repair::digest_exchange::SnapshotSource;
    pub use crate::repair::digester::Digester;
    pub use crate::repair::distrust::{distrust_records, has_other_history, trust_records};
    pub use crate::request::key_rights::check_registry_key;
    pub use crate::request::private_logs::{PRIVATE_LOGS, SYSLOG_CONSUMERS, refuse_private_log};
    pub use crate::request::reply_parts::PageStart;
    pub use crate::request::runs::{
        FileRefusal, ReplacedTurn, RolloutProgress, TurnChange, TurnOutlook,
    };
    pub use crate::request::transaction::Fence;
    pub use crate::request::untouched_count::UntouchedCount;
    pub use crate::request::wait_queue::{Ticket, Turn, Wanted};
    pub use crate::request::{
        Fetched, LostRecords, Operation, OperationRetry, Page, Prohibition, Query, QueryRetry,
        Readiness, Refusal, Reply, Request, Rules, Written, wire,
    };
    pub use crate::state::digest::{Agreement, ContentDigest, Difference};
    pub use crate::state::run_table::Rollouts;
    pub use hivemind_types::internal::EffectHash;

    /// A struct for each request to a region.
    pub mod requests {
        pub use crate::model::clock_jumps::KnownDate;
        pub use crate::request::operations::*;
        pub use crate::request::queries::*;
    }

    /// Conversions for the modules `released` of other crates.
    pub mod released {
        pub use crate::request::released::{
            first_command, first_query, from_answer, from_later_answer, from_result, later_query,
            to_answer, to_error, to_later_answer, to_result,
        };
    }
}

pub mod later {
    //! The commands and queries that were added after the first release, and their encoding. All
    //! need the feature `records-2`.

    pub use crate::region::released::refusal_of_long_subject;
    pub use crate::request::released::later::*;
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
