//! Uses the groups of the crate `hivemind-raft` from outside: as a client, and for offline backups.

pub(crate) mod client;
pub(crate) mod replay;
pub(crate) mod request_numbers;

pub use hivemind_raft::{LogEnd, RecoverError, RepairCounts};
pub use hivemind_types::error::SnapshotError;
