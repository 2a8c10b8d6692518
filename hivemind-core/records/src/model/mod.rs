//! The values that all other modules use: names, records, revisions, settings and limits.

mod attributes;
pub(crate) mod clock_jumps;
mod config;
mod delivery;
pub(crate) mod effect_hash;
pub(crate) mod instance_filter;
mod lease;
mod limits;
mod names;
mod piece;
mod range_sums;
mod record;
mod revision_set;
mod run;
mod status;
mod topic;

pub use attributes::{Attributes, Entry, SessionId, SessionIdError};
pub use config::{ConsumerConfig, ReaderSecret, StreamConfig};
pub use delivery::{Delivery, FailedRecord, Settlement};
pub use lease::HeldLease;
pub use limits::{DEFAULT_VERSIONS, MAX_BODY_BYTES, MAX_STREAMS, MAX_VERSIONS};
pub(crate) use limits::{MAX_ANSWER_BYTES, MAX_COMMAND_BYTES};
pub use names::{
    ALL_KEYS, DEFAULT_TABLE, EVENTS, EXCEPTION, PROTECTED, REGISTRY, RUNS_STREAM, SESSIONS_TABLE,
    StreamName, StreamNameError, Subject, SubjectError, SubjectFilter, mark_of, marked_path,
};
pub(crate) use names::{PIECES_TABLE, SHORT_BYTES, STORED_ALL_KEYS, path_from_stored};
pub use piece::{Piece, PieceSize, reads_in_pieces};
pub(crate) use range_sums::{RangeSums, hash_of, hash_of_all};
pub(crate) use record::record_size;
pub use record::{NewRecord, ReadStart, Record, Revision};
pub use revision_set::RevisionSet;
pub use run::{Cancellation, Run, RunSummary, Target};
pub use status::{ConsumerScan, ConsumerStatus, StreamStatus};
pub use topic::RegionTopic;
