//! Records and their revisions.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::time::Timestamp;
use serde::{Deserialize, Serialize};

use super::Revision;
use super::names::Subject;

/// The memory that a record needs besides its subject and body, in bytes. Approximate, but the same
/// on all voters.
const OVERHEAD: usize = 128;

/// One record of a stream.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Record {
    /// The number of the record in the region.
    pub revision: Revision,
    /// What the record is about. In a table, the key.
    pub subject: Subject,
    /// The content. Empty if the record is a deletion.
    pub body: Bytes,
    /// The credential or node that wrote it, at most 64 characters. Empty if the TTL of the former
    /// record ended.
    pub author: Arc<str>,
    /// When it was written, by the clock of the region's log, which never goes back. A reader of a
    /// queued event gets the earlier time at which its host has queued it.
    pub time: Timestamp,
    /// When it will be deleted, by the same clock.
    pub expires: Option<Timestamp>,
    /// Whether the record deletes its subject from a table.
    pub is_deletion: bool,
}

impl Record {
    /// The size that counts for limits.
    pub(crate) fn size(&self) -> u64 {
        record_size(&self.subject, self.body.len())
    }
}

/// The size of a record that counts for limits.
pub(crate) fn record_size(subject: &Subject, body_bytes: usize) -> u64 {
    (subject.as_str().len() + body_bytes + OVERHEAD) as u64
}

/// A record to write.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewRecord {
    /// What the record is about. In a table, the key.
    pub subject: Subject,
    /// The content.
    pub body: Bytes,
    /// If set, the batch is refused unless the newest record of the subject has this revision. 0:
    /// there must be none.
    pub expected: Option<Revision>,
    /// After this time, the record is deleted. Only in tables.
    pub lifetime_ms: Option<u64>,
    /// Whether to delete the subject. If there is no record, nothing is written. Only in tables.
    pub is_deletion: bool,
}

impl NewRecord {
    /// A record without conditions.
    pub fn new(subject: Subject, body: Bytes) -> Self {
        NewRecord {
            subject,
            body,
            expected: None,
            lifetime_ms: None,
            is_deletion: false,
        }
    }

    /// The deletion of a subject.
    pub fn deletion(subject: Subject) -> Self {
        NewRecord {
            is_deletion: true,
            ..NewRecord::new(subject, Bytes::new())
        }
    }
}

/// Where a reader starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ReadStart {
    /// With the oldest record.
    Oldest,
    /// With the first record after this revision.
    After(Revision),
    /// With the next new record.
    Newest,
}
