//! Questions about a region, and their answers.

use std::sync::Arc;

use hivemind_types::wire::access::Right;
use serde::{Deserialize, Serialize};

use super::error::RegionError;
use super::runs::{RunAnswer, RunQuery};
use super::subject_limits::check_bytes;
use crate::model::{
    ConsumerScan, ConsumerStatus, FailedRecord, RUNS_STREAM, ReadStart, ReaderSecret, Record, Revision, StreamName, StreamStatus, Subject,
    SubjectFilter,
};

/// A question about a region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RegionQuery {
    /// The newest record of each selected subject, in the order of the subjects. Answered with [`RegionAnswer::Records`].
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
    /// Records in the order of their revisions. Answered with [`RegionAnswer::Records`].
    Records {
        /// The stream.
        stream: StreamName,
        /// The subjects.
        filter: SubjectFilter,
        /// The position of the reader.
        from: ReadStart,
        /// The maximum number of records.
        limit: u32,
        /// Whether to wait for a record if there is none. With [`ReadStart::Newest`], the query also waits for the stream itself.
        wait: bool,
    },
    /// Records by their revisions. The answer leaves out those that do not exist any more, and those that do not fit.
    Exact {
        /// The stream.
        stream: StreamName,
        /// The revisions.
        revisions: Vec<Revision>,
    },
    /// Waits until a consumer has records for a reader. Answered with [`RegionAnswer::Ready`].
    ConsumerReady {
        /// The stream.
        stream: StreamName,
        /// The consumer.
        consumer: StreamName,
        /// The scan of the last answer.
        scan: ConsumerScan,
    },
    /// All streams. Answered with [`RegionAnswer::Streams`].
    Streams,
    /// The consumers of a stream. Answered with [`RegionAnswer::Consumers`].
    Consumers {
        /// The stream.
        stream: StreamName,
    },
    /// The last records that a consumer could not process. Answered with [`RegionAnswer::FailedRecords`].
    FailedRecords {
        /// The stream.
        stream: StreamName,
        /// The consumer.
        consumer: StreamName,
    },
    /// The secret that the readers of a consumer need. Answered with [`RegionAnswer::ReaderSecret`]. Needs the right [`Right::Write`].
    ReaderSecret {
        /// The stream.
        stream: StreamName,
        /// The consumer.
        consumer: StreamName,
    },
    /// A question about runs. Answered with [`RegionAnswer::Runs`].
    Runs(RunQuery),
}

impl RegionQuery {
    /// The stream on which the sender needs a right. `None`: the answer contains all streams that it can read.
    pub(crate) fn needed_right(&self) -> Option<(StreamName, Right)> {
        match self {
            RegionQuery::Newest { stream, .. }
            | RegionQuery::Records { stream, .. }
            | RegionQuery::Exact { stream, .. }
            | RegionQuery::ConsumerReady { stream, .. }
            | RegionQuery::Consumers { stream }
            | RegionQuery::FailedRecords { stream, .. } => Some((stream.clone(), Right::Read)),
            RegionQuery::ReaderSecret { stream, .. } => Some((stream.clone(), Right::Write)),
            RegionQuery::Runs(_) => Some((StreamName::new(RUNS_STREAM).expect("a valid name"), Right::Read)),
            RegionQuery::Streams => None,
        }
    }

    /// Checks that a voter without the feature `records-3` can decode the query.
    ///
    /// # Errors
    /// [`RegionError::InvalidSubject`] names the feature.
    pub fn check_released_lengths(&self) -> Result<(), RegionError> {
        match self {
            RegionQuery::Newest { filter, after, .. } => {
                check_bytes(filter.as_str())?;
                check_bytes(after.as_ref().map_or("", Subject::as_str))
            }
            RegionQuery::Records { filter, .. } | RegionQuery::Runs(RunQuery::List { filter, .. }) => check_bytes(filter.as_str()),
            _ => Ok(()),
        }
    }

    /// The text with which the selected keys of a table start.
    pub(crate) fn key_prefix(&self) -> &str {
        match self {
            RegionQuery::Newest { prefix, .. } if !prefix.is_empty() => prefix,
            RegionQuery::Newest { filter, .. } | RegionQuery::Records { filter, .. } => filter.prefix('/'),
            _ => "",
        }
    }
}

/// The answer to a [`RegionQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RegionAnswer {
    /// Records.
    Records {
        /// The records.
        records: Vec<Arc<Record>>,
        /// The answer contains everything that the query selects up to this revision.
        through: Revision,
        /// The limits of the stream have removed records that the reader may not have seen, or a recovery has undone some that it has seen. The
        /// answer continues with the oldest ones that exist. In a table, old deletions may be missing: read the newest records with
        /// [`RegionQuery::Newest`], and forget all others.
        has_gap: bool,
        /// Whether there are further records.
        has_more: bool,
    },
    /// Whether a consumer has records for a reader.
    Ready {
        /// If not, ask again. Also set if a fetch would report a gap, or has many records to pass over.
        has_records: bool,
        /// For the next question.
        scan: ConsumerScan,
        /// The first of these records, if all earlier ones are settled. A reader may start to process it before it fetches it, if a
        /// repetition does no harm: another reader may get the same record.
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
    /// The answer about runs.
    Runs(RunAnswer),
    /// The search has reached its limit without a match. Ask this query next.
    Continue {
        /// The query for the remaining records.
        query: Box<RegionQuery>,
        /// The searched part of a [`RegionQuery::Newest`] had no match at this revision. The final answer is complete only up to it.
        through: Option<Revision>,
    },
}
