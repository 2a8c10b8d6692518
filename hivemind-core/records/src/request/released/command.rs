//! The commands of the first release, and their results.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::error::RegionError;
use crate::model::{
    ConsumerConfig, Delivery, NewRecord, ReadStart, Revision, Settlement, StreamConfig, StreamName,
    Subject,
};
use crate::request::runs::RunCommand;

/// A change of a region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RegionCommand {
    /// Creates a stream, or changes its limits.
    ConfigureStream {
        /// The stream.
        stream: StreamName,
        /// Its settings.
        config: StreamConfig,
        /// Whether to refuse the command if the stream exists.
        is_new: bool,
    },
    /// Deletes a stream with its records and consumers.
    DeleteStream {
        /// The stream.
        stream: StreamName,
    },
    /// Writes records: all of them or none.
    Write {
        /// The stream.
        stream: StreamName,
        /// The records, at least one.
        records: Vec<NewRecord>,
        /// The credential or node that writes them.
        author: Arc<str>,
        /// A random number that identifies the batch. If a client does not know whether its batch
        /// was written, it sends the batch again with the same number. The last 16,384 batches are
        /// recognized.
        batch: Option<u128>,
    },
    /// Gives a record of a table a new TTL. Its revision stays the same, and watchers do not see
    /// it.
    Renew {
        /// The stream.
        stream: StreamName,
        /// The subject of the record.
        subject: Subject,
        /// The revision of the record. If the subject has another one now, the command is refused.
        revision: Revision,
        /// The TTL from now on, in milliseconds.
        lifetime_ms: u64,
    },
    /// Creates a consumer, or changes its settings.
    ConfigureConsumer {
        /// The stream.
        stream: StreamName,
        /// The consumer.
        consumer: StreamName,
        /// Its settings.
        config: ConsumerConfig,
        /// Where a new consumer starts, or where an existing one continues. `None`: an existing one
        /// keeps its position, and a new one starts with the oldest record.
        start: Option<ReadStart>,
    },
    /// Deletes a consumer.
    DeleteConsumer {
        /// The stream.
        stream: StreamName,
        /// The consumer.
        consumer: StreamName,
    },
    /// Settles records that a reader got before, and gives it new ones.
    Fetch {
        /// The stream.
        stream: StreamName,
        /// The consumer.
        consumer: StreamName,
        /// The name of the reader: `AUTHOR` or `AUTHOR#ID`. Readers that work at the same time need
        /// different names.
        reader: Arc<str>,
        /// What became of the records that the reader got before.
        settled: Vec<(Revision, Settlement)>,
        /// The maximum number of new records. 0 to only settle some.
        max: u16,
    },
    /// Removes what has reached its age or TTL, and delivers again what was not settled in time.
    /// The leader proposes it.
    Expire,
    /// A new leader proposes this first, and again after its wall clock has jumped ahead. The time
    /// since the last command does not count for TTLs and for the timeouts of consumers.
    BeginTerm,
    /// Changes the runs.
    Runs(RunCommand),
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RegionResult {
    /// The command changed what it should, and has no other result.
    Done,
    /// Records were written, with consecutive revisions.
    Written {
        /// The revision of the first one.
        first: Revision,
        /// Their number. Deletions of subjects without a record are not counted.
        written: u32,
    },
    /// The records for the reader. [`RegionQuery::Exact`](crate::RegionQuery::Exact) returns their
    /// content, which [`LaterCommand::WithRecords`](crate::later::LaterCommand::WithRecords) sends
    /// at once.
    Fetched {
        /// The records, in the order of their revisions.
        deliveries: Vec<Delivery>,
        /// The limits of the stream have removed records since the last request that no reader of
        /// the consumer got. They may not match its filter.
        has_gap: bool,
        /// The timeout of the consumer, for [`Delivery::is_too_late`]. In milliseconds.
        timeout_ms: u64,
    },
    /// Nothing was changed.
    Refused(RegionError),
}
