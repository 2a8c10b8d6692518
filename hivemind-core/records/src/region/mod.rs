//! A region as a node sees it: one public type, and the traits by which a Raft group drives it.

pub(crate) mod ages;
pub(crate) mod checksums;
mod command_context;
pub(crate) mod file_backed;
#[cfg(any(test, feature = "testing"))]
pub mod fuzzing;
#[cfg(any(test, feature = "testing"))]
mod inspection;
mod query_context;
pub mod query_queue;

pub mod replicated_data;
mod replication;
pub(crate) mod state;
pub(crate) mod stopped_copy;
pub(crate) mod table_copy;
pub(crate) mod wait_queue;
mod wait_queues;
