//! The Raft log: in memory, on disk, and after a crash.

pub(crate) mod bootstrap;
pub(crate) mod log_clock;
pub mod log_entry;
pub(crate) mod log_loss;
pub(crate) mod raft_log;
pub(crate) mod recovery;
pub(crate) mod replay;
pub(crate) mod storage;
