//! How far a node is with the transfer or the repair of its copy of a region.

use serde::{Deserialize, Serialize};

/// What a node still has to do until its copy is whole and current.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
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
