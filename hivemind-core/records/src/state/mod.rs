//! The replicated state of a region, with one type for each subject.

pub(crate) mod batches;
pub(crate) mod blobs;
pub(crate) mod data;
pub(crate) mod digest;
pub(crate) mod file_identities;
pub(crate) mod host_queues;
mod id_queue;
pub(crate) mod idempotency;
pub(crate) mod protected_logs;
mod recent;
pub(crate) mod revisions;
mod run_audit;
pub(crate) mod run_table;
pub(crate) mod session_owners;
pub(crate) mod sessions;
pub(crate) mod snapshot;
pub(crate) mod streams;
pub(crate) mod untouched_targets;
