//! The structs that replies carry.

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::model::{ConsumerScan, Delivery, Record, Revision, RevisionSet, StreamName, Subject};

/// Records with consecutive revisions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Written {
    /// The revision of the first one.
    pub first: Revision,
    /// Their number. Deletions of subjects without a record are not counted.
    pub count: u32,
}

/// The records that a reader of a consumer gets.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fetched {
    /// In the order of their revisions.
    pub deliveries: Vec<Delivery>,
    /// Their content, in the same order. Some or all may be missing.
    pub records: Vec<Arc<Record>>,
    /// Whether the limits of the stream have removed records since the last fetch that no reader
    /// got.
    pub has_gap: bool,
    /// The timeout of the consumer in milliseconds.
    pub timeout_ms: u64,
}

/// Part of a stream.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Page {
    /// The selected records.
    pub records: Vec<Arc<Record>>,
    /// The page contains everything that the query selects up to this revision.
    pub through: Revision,
    /// Whether limits have removed records that the reader may not have seen, or a recovery has
    /// undone some that it has seen.
    pub has_gap: bool,
    /// Whether there are further records.
    pub has_more: bool,
}

impl Page {
    /// The size of its records.
    pub(crate) fn bytes(&self) -> u64 {
        self.records.iter().map(|record| record.size()).sum()
    }
}

/// The first chunk of a page.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PageStart {
    /// The encoded response to the query.
    pub answer: Bytes,
    /// The number of bytes that the body of its last record lacks.
    pub missing: u64,
}

/// Whether a consumer has records for a reader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Readiness {
    /// Also set if a fetch would report a gap, or has many records to pass over.
    pub has_records: bool,
    /// For the next query.
    pub scan: ConsumerScan,
    /// The first of these records, if all earlier ones are settled.
    pub next: Option<(Revision, Subject)>,
    /// Whether the consumer has ever had a gap.
    pub had_gap: bool,
}

/// The records of a stream that no voter can read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Loss {
    /// The stream that has lost them.
    pub stream: StreamName,
    /// Each record has one of these revisions. The others belong to other streams, or to removed
    /// records.
    pub revisions: RevisionSet,
    /// The number of records that the responding voter misses.
    pub records: u64,
}
