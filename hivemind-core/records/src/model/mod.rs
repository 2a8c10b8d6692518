//! The values that all other modules use: names, records, revisions, settings and limits.

mod attributes;
mod chunk_size;
pub(crate) mod clock_jumps;
mod config;
mod delivery;
pub(crate) mod instance_filter;
mod lease;
mod limits;
mod names;
mod record;
mod run;
mod status;
mod topic;

pub use attributes::{Attributes, Entry, SessionId, SessionIdError};
pub use chunk_size::{ChunkSize, reads_in_chunks};
pub use config::{ConsumerConfig, ReaderSecret, StreamConfig};
pub use delivery::{Delivery, FailedRecord, Settlement};
pub(crate) use hivemind_types::{
    ACME_TABLE, CHUNKS_TABLE, EffectHash, RangeSums, RevisionExt, RevisionSetExt, built_in_name,
    hash_of, hash_of_all,
};
pub use hivemind_types::{
    Piece, Revision, RevisionSet, SESSIONS_TABLE, StreamName, StreamNameError,
};
pub use lease::HeldLease;
pub use limits::{DEFAULT_VERSIONS, MAX_BODY_BYTES, MAX_STREAMS, MAX_VERSIONS};
pub(crate) use limits::{MAX_ANSWER_BYTES, MAX_COMMAND_BYTES};
pub use names::{
    ALL_KEYS, DEFAULT_TABLE, EVENTS, EXCEPTION, PROTECTED, REGISTRY, RUNS_STREAM, Subject,
    SubjectError, SubjectFilter, mark_of, marked_path,
};
pub(crate) use names::{SHORT_BYTES, STORED_ALL_KEYS, path_from_stored, without_mark_prefix};
pub(crate) use record::record_size;
pub use record::{NewRecord, ReadStart, Record};
pub(crate) use run::TurnMark;
pub use run::{Cancellation, Run, RunSummary, Target};
pub use status::{ConsumerScan, ConsumerStatus, StreamStatus};
pub use topic::RegionTopic;
