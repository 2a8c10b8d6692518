//! The queries of the first release, and their responses.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::error::RegionError;
use crate::model::{
    ConsumerScan, ConsumerStatus, FailedRecord, ReadStart, ReaderSecret, Record, Revision,
    StreamName, StreamStatus, Subject, SubjectFilter,
};
use crate::request::Query;
use crate::request::runs::{RunAnswer, RunQuery};

/// A query about a region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RegionQuery {
    /// The newest record of each selected subject, in the order of the subjects. The response is
    /// [`RegionAnswer::Records`].
    Newest {
        /// The stream.
        stream: StreamName,
        /// The subjects.
        filter: SubjectFilter,
        /// The text with which the subjects start. It can end within a token.
        prefix: String,
        /// Continues after this subject.
        after: Option<Subject>,
        /// The maximum number of records.
        limit: u32,
    },
    /// Records in the order of their revisions. The response is [`RegionAnswer::Records`].
    Records {
        /// The stream.
        stream: StreamName,
        /// The subjects.
        filter: SubjectFilter,
        /// The position of the reader.
        from: ReadStart,
        /// The maximum number of records.
        limit: u32,
        /// Whether to wait for a record if there is none. With [`ReadStart::Newest`], the query
        /// also waits for the stream itself.
        wait: bool,
    },
    /// Records by their revisions. The response leaves out those that do not exist any more, and
    /// those that do not fit.
    Exact {
        /// The stream.
        stream: StreamName,
        /// The revisions.
        revisions: Vec<Revision>,
    },
    /// Waits until a consumer has records for a reader. The response is [`RegionAnswer::Ready`].
    ConsumerReady {
        /// The stream.
        stream: StreamName,
        /// The consumer.
        consumer: StreamName,
        /// The scan of the last response.
        scan: ConsumerScan,
    },
    /// All streams. The response is [`RegionAnswer::Streams`].
    Streams,
    /// The consumers of a stream. The response is [`RegionAnswer::Consumers`].
    Consumers {
        /// The stream.
        stream: StreamName,
    },
    /// The last records that a consumer could not process. The response is
    /// [`RegionAnswer::FailedRecords`].
    FailedRecords {
        /// The stream.
        stream: StreamName,
        /// The consumer.
        consumer: StreamName,
    },
    /// The secret that the readers of a consumer need. The response is
    /// [`RegionAnswer::ReaderSecret`]. Needs the `write` permission.
    ReaderSecret {
        /// The stream.
        stream: StreamName,
        /// The consumer.
        consumer: StreamName,
    },
    /// A query about runs. The response is [`RegionAnswer::Runs`].
    Runs(RunQuery),
}

impl RegionQuery {
    /// Checks that a voter without the feature `records-3` can decode the query.
    ///
    /// # Errors
    /// [`RegionError::InvalidSubject`] names the feature.
    pub fn check_released_lengths(&self) -> Result<(), RegionError> {
        Query::from(self.clone())
            .check_released_lengths()
            .map_err(RegionError::closest_to)
    }
}

/// The response to a [`RegionQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RegionAnswer {
    /// Records.
    Records {
        /// The records.
        records: Vec<Arc<Record>>,
        /// The response contains everything that the query selects up to this revision.
        through: Revision,
        /// The limits of the stream have removed records that the reader may not have seen, or a
        /// recovery has undone some that it has seen. The response continues with the oldest ones
        /// that exist. In a table, old deletions may be missing: read the newest records with
        /// [`RegionQuery::Newest`], and forget all others.
        has_gap: bool,
        /// Whether there are further records.
        has_more: bool,
    },
    /// Whether a consumer has records for a reader.
    Ready {
        /// If not, ask again. Also set if a fetch would report a gap, or has many records to pass
        /// over.
        has_records: bool,
        /// For the next query.
        scan: ConsumerScan,
        /// The first of these records, if all earlier ones are settled. A reader may start to
        /// process it before it fetches it, if processing it twice does no harm: another reader may
        /// get the same record.
        next: Option<(Revision, Subject)>,
        /// Whether the consumer has ever had a gap.
        had_gap: bool,
    },
    /// All streams, in the order of their names.
    Streams(Vec<StreamStatus>),
    /// All consumers of a stream, in the order of their names.
    Consumers(Vec<ConsumerStatus>),
    /// The last records that a consumer could not process, the oldest first.
    FailedRecords(Vec<FailedRecord>),
    /// [`ConsumerConfig::secret`](crate::ConsumerConfig::secret).
    ReaderSecret(Option<ReaderSecret>),
    /// The query is invalid.
    Refused(RegionError),
    /// The response to a query about runs.
    Runs(RunAnswer),
    /// The search has reached its limit without a match. Ask this query next.
    Continue {
        /// The query for the remaining records.
        query: Box<RegionQuery>,
        /// The searched part of a [`RegionQuery::Newest`] had no match at this revision. The final
        /// response is complete only up to it.
        through: Option<Revision>,
    },
}
