//! Why commands and queries are refused.

use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::access::AccessError;
use super::runs::RunError;
use crate::model::{Revision, StreamName, Subject, SubjectError, SubjectFilter};
use crate::storage::{FileError, ReadError};

/// Why a command or query was refused. The caller is at fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum RegionError {
    /// The stream does not exist.
    #[error(
        "there is no stream {stream}; create it with `hivemind stream create {stream}`, or with `hivemind stream create {stream} --table` for keys"
    )]
    NoSuchStream {
        /// Its name.
        stream: StreamName,
    },
    /// The stream exists already.
    #[error("the stream {stream} exists already")]
    StreamExists {
        /// Its name.
        stream: StreamName,
    },
    /// A table cannot become a log, and a log cannot become a table.
    #[error("a stream cannot change between log and table; delete it, and create it again")]
    OtherKind,
    /// The consumer does not exist.
    #[error("there is no consumer {consumer}; create it with `hivemind consumer create`")]
    NoSuchConsumer {
        /// Its name.
        consumer: StreamName,
    },
    /// The newest record of a subject is not the expected one.
    #[error("{subject} has revision {found}, not the expected one")]
    Conflict {
        /// The subject.
        subject: Subject,
        /// The revision of its newest record. 0 if there is none.
        found: Revision,
    },
    /// The subject or filter does not suit the stream.
    #[error("{text}: {reason}")]
    InvalidSubject {
        /// The subject or filter.
        text: String,
        /// The rule that it breaks.
        reason: String,
    },
    /// Only tables can do this.
    #[error("only a table has {what}, and this stream is a log")]
    NotATable {
        /// Lifetimes, or deletions.
        what: String,
    },
    /// A limit is reached.
    #[error("there are {limit} {what} already, which is the limit")]
    TooMany {
        /// What is limited.
        what: String,
        /// The limit.
        limit: u64,
    },
    /// A body is too large.
    #[error("the body has {bytes} bytes; the limit is {limit}")]
    BodyTooLarge {
        /// Its size.
        bytes: u64,
        /// The maximum size.
        limit: u64,
    },
    /// Something else exceeds its limit.
    #[error("{size} {what} are not possible; the limit is {limit}")]
    TooLarge {
        /// What is limited.
        what: String,
        /// Its size.
        size: u64,
        /// The limit.
        limit: u64,
    },
    /// A deletion has a body or a lifetime.
    #[error("a deletion has neither a body nor a lifetime")]
    InvalidDeletion,
    /// The batch has no records.
    #[error("there are no records to write")]
    Empty,
    /// The sender may not do this.
    #[error(transparent)]
    Denied(#[from] AccessError),
    /// A request about runs is invalid.
    #[error(transparent)]
    Run(#[from] RunError),
}

/// [`RegionError`] cannot get variants, so lost records are an [`RegionError::InvalidSubject`] with this text.
const LOST: &str = "damaged records";

/// Likewise, a refusal that no single grant would lift.
const DENIED: &str = "not permitted";

/// The beginning of a long subject or filter, for a message.
pub(crate) fn shown(text: &str) -> String {
    const MAX_CHARS: usize = 512;
    text.char_indices().nth(MAX_CHARS).map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

/// Why an operation or query has no result.
#[derive(Debug)]
pub(crate) enum Fault {
    /// All voters decide alike.
    Refused(RegionError),
    Unreadable(ReadError),
}

impl Fault {
    /// The answer for the caller.
    ///
    /// # Errors
    /// Only this node cannot read the data, so it has no answer.
    pub(crate) fn refusal(self) -> Result<RegionError, ReadError> {
        match self {
            Fault::Refused(error) => Ok(error),
            Fault::Unreadable(lost @ ReadError::Lost { .. }) => {
                Ok(RegionError::about_lost(format!("{lost}; `hivemind problems` says how to salvage them")))
            }
            Fault::Unreadable(error) => Err(error),
        }
    }
}

impl<E: Into<RegionError>> From<E> for Fault {
    fn from(error: E) -> Self {
        Fault::Refused(error.into())
    }
}

impl From<ReadError> for Fault {
    fn from(error: ReadError) -> Self {
        Fault::Unreadable(error)
    }
}

impl From<FileError> for Fault {
    fn from(error: FileError) -> Self {
        Fault::Unreadable(error.into())
    }
}

/// For a caller that can go on without a lost record: `None` if it is lost.
pub(crate) fn unless_lost<T>(result: Result<T, ReadError>) -> Result<Option<T>, ReadError> {
    match result {
        Err(ReadError::Lost { .. }) => Ok(None),
        result => result.map(Some),
    }
}

impl RegionError {
    /// Whether the request has failed because of records that no voter can read. Then the caller is not at fault.
    pub fn is_about_lost_records(&self) -> bool {
        matches!(self, RegionError::InvalidSubject { text, reason } if text == LOST && reason.contains("salvage"))
    }

    /// The reason must mention the salvage, which that of an invalid subject never does.
    pub(crate) fn about_lost(reason: String) -> Self {
        let error = RegionError::InvalidSubject { text: LOST.into(), reason };
        debug_assert!(error.is_about_lost_records());
        error
    }

    /// Whether the sender may not do this. That includes [`RegionError::Denied`].
    pub fn is_denial(&self) -> bool {
        matches!(self, RegionError::Denied(_)) || matches!(self, RegionError::InvalidSubject { text, .. } if text == DENIED)
    }

    pub(crate) fn denial(reason: String) -> Self {
        RegionError::InvalidSubject { text: DENIED.into(), reason }
    }

    /// The command is not possible in this stream.
    pub(crate) fn unsuitable(stream: &StreamName, reason: &str) -> Self {
        RegionError::InvalidSubject { text: stream.to_string(), reason: reason.into() }
    }

    pub(crate) fn at_most(what: &str, size: usize, limit: usize) -> Result<(), Self> {
        if size > limit { Err(RegionError::TooLarge { what: what.into(), size: size as u64, limit: limit as u64 }) } else { Ok(()) }
    }

    pub(crate) fn subject(text: &Subject, reason: SubjectError) -> Self {
        RegionError::InvalidSubject { text: shown(text.as_str()), reason: reason.to_string() }
    }

    pub(crate) fn filter(text: &SubjectFilter, reason: SubjectError) -> Self {
        RegionError::InvalidSubject { text: shown(text.as_str()), reason: reason.to_string() }
    }
}
