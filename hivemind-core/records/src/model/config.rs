//! The settings of streams and consumers.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::names::SubjectFilter;

/// The settings of a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamConfig {
    /// Whether the stream always keeps the newest record of each subject. The limits below then
    /// apply to all others. Cannot be changed.
    pub is_table: bool,
    /// The maximum age of records in milliseconds.
    pub max_age_ms: Option<u64>,
    /// The maximum number of records.
    pub max_records: Option<u64>,
    /// The maximum size of the records in bytes.
    pub max_bytes: Option<u64>,
}

impl StreamConfig {
    /// A table that keeps replaced records for one hour, but at most 32 MiB of them. So a watcher
    /// that was disconnected for a shorter time sees all changes.
    pub const fn table() -> Self {
        StreamConfig {
            is_table: true,
            max_age_ms: Some(3_600_000),
            max_records: None,
            max_bytes: Some(32 << 20),
        }
    }

    /// The settings with which the first event creates the stream [`EVENTS`](crate::EVENTS): 7 days
    /// and 64 MiB.
    pub const fn events() -> Self {
        StreamConfig {
            is_table: false,
            max_age_ms: Some(7 * 24 * 3_600_000),
            max_records: None,
            max_bytes: Some(64 << 20),
        }
    }

    /// A log that keeps records for this time. `None`: without a limit.
    pub fn log(max_age: Option<Duration>) -> Self {
        let max_age_ms = max_age.map(|age| u64::try_from(age.as_millis()).unwrap_or(u64::MAX));
        StreamConfig {
            is_table: false,
            max_age_ms,
            max_records: None,
            max_bytes: None,
        }
    }

    /// The character between the tokens of a subject.
    pub fn separator(&self) -> char {
        if self.is_table { '/' } else { '.' }
    }
}

/// A secret that all readers of a consumer need, for example to sign what they pass on. Only
/// senders with the `write` permission get it. `Debug` hides it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReaderSecret(Arc<str>);

impl ReaderSecret {
    /// The maximum length in bytes.
    pub const MAX_LEN: usize = 4096;

    /// The secret as text.
    pub fn as_str(&self) -> &str {
        &self.0
    }
}

impl From<&str> for ReaderSecret {
    fn from(secret: &str) -> Self {
        ReaderSecret(secret.into())
    }
}

impl fmt::Debug for ReaderSecret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("ReaderSecret")
    }
}

/// The settings of a consumer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsumerConfig {
    /// The records that it reads.
    pub filter: SubjectFilter,
    /// A record that a reader has not settled after this time is delivered again. In milliseconds.
    pub ack_timeout_ms: u64,
    /// After this many attempts, a record moves to the list of failed records. 0: no limit.
    pub max_attempts: u32,
    /// The maximum number of records that are delivered but not settled.
    pub max_pending: u32,
    /// Only a query with the `write` permission returns it. The status of a
    /// consumer does not contain it. `None`: an existing consumer keeps its secret.
    pub secret: Option<ReaderSecret>,
}

impl Default for ConsumerConfig {
    /// All records, 30 s, no limit of attempts, and 1,000 records.
    fn default() -> Self {
        ConsumerConfig {
            filter: SubjectFilter::all(),
            ack_timeout_ms: 30_000,
            max_attempts: 0,
            max_pending: 1_000,
            secret: None,
        }
    }
}
