//! What a region reports about its streams and consumers.

use serde::{Deserialize, Serialize};

use super::config::{ConsumerConfig, StreamConfig};
use super::{Revision, StreamName, SubjectFilter};

/// The state of a stream.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamStatus {
    /// Its name.
    pub name: StreamName,
    /// Its settings.
    pub config: StreamConfig,
    /// The number of records.
    pub records: u64,
    /// The number of subjects that are not deleted.
    pub subjects: u64,
    /// The size of the records in bytes.
    pub bytes: u64,
    /// The last revision that was written.
    pub last: Revision,
    /// The number of consumers.
    pub consumers: u64,
}

/// The state of a consumer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsumerStatus {
    /// Its name.
    pub name: StreamName,
    /// Its settings, without [`ConsumerConfig::secret`].
    pub config: ConsumerConfig,
    /// All records up to this revision are processed or failed.
    pub floor: Revision,
    /// The number of records that are delivered but not settled.
    pub pending: u64,
    /// The number of records of the stream that the consumer has not looked at.
    pub lag: u64,
    /// How often the limits of the stream removed records before they were processed.
    pub gaps: u64,
    /// The number of records that have used up their attempts.
    pub failed: u64,
}

/// How far the records of a stream were searched for those of a consumer. A reader returns it with
/// its next query, so that the same records are not searched again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsumerScan {
    /// Where the search began, and for what. The scan is worthless if the consumer has another
    /// position or filter now.
    pub(crate) start: Option<(Revision, SubjectFilter)>,
    /// No record up to this revision matches.
    pub(crate) through: Revision,
}
