//! How far a node is with the transfer or the repair of its copy of a region.

use serde::{Deserialize, Serialize};

/// What a node still has to do until its copy is whole and current.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CopyProgress {
    /// The bytes that it has fetched from other voters.
    pub fetched_bytes: u64,
    /// About all bytes that it needs, if it fetches the state of the leader.
    pub expected_bytes: Option<u64>,
    /// The damaged files that it has not replaced yet.
    pub damaged_files: u64,
    /// The records that it has lost with such files, and has not got back yet.
    pub missing_records: u64,
}

/// What a node reports about its copy in a survey.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct CopyReport {
    /// `None` unless a transfer or repair is going on.
    pub(crate) progress: Option<CopyProgress>,
    /// Whether the copy has damage besides the records that no voter can read.
    pub(crate) is_in_repair: bool,
    /// Whether the node has a copy, but cannot apply its log.
    pub(crate) is_stalled: bool,
}

impl CopyReport {
    /// Whether the node keeps its vote, but needs another voter's copy.
    pub(crate) fn is_impaired(&self) -> bool {
        self.is_in_repair || self.is_stalled
    }
}
