//! Records that readers of a consumer got, and what became of them.

use std::time::Duration;

use hivemind_types::time::Timestamp;
use serde::{Deserialize, Serialize};

use super::Revision;
use super::names::Subject;

/// A record that a reader got.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Delivery {
    /// The record.
    pub revision: Revision,
    /// How often it was delivered, including this time.
    pub attempt: u32,
}

impl Delivery {
    /// Whether a reader must ignore the records that arrive so long after its request. Another
    /// reader may have them by now, or later ones of the same subjects. A tenth of the consumer's
    /// timeout is left for clocks that differ.
    pub fn is_too_late(since_request: Duration, timeout_ms: u64) -> bool {
        since_request >= Duration::from_millis(timeout_ms - timeout_ms / 10)
    }
}

/// A record that could not be processed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedRecord {
    /// The record. The stream may have removed it since.
    pub revision: Revision,
    /// Its subject.
    pub subject: Subject,
    /// When the last attempt failed.
    pub time: Timestamp,
    /// The number of attempts.
    pub attempts: u32,
}

/// What became of a record that a reader got from a consumer. For a record on the list of failed
/// ones, `Done` removes it from the list, and `Returned` lets it be delivered again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Settlement {
    /// It was processed.
    Done,
    /// It could not be processed. It is delivered again after this time, until
    /// [`max_attempts`](crate::ConsumerConfig::max_attempts) is reached.
    Failed {
        /// The time in milliseconds.
        retry_after_ms: u64,
    },
    /// The reader did not start to process it. It does not count as an attempt.
    Returned,
}
