//! Why operations and queries are refused.

use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::access::AccessError;
use super::runs::{FileRefusal, RunError};
use crate::model::{Revision, SessionId, StreamName, Subject, SubjectError, SubjectFilter};
use crate::storage::{FileError, ReadError};

/// Why a region has refused a request. Nothing was changed. Add variants at the end, and return
/// them only if a feature is enabled.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
pub enum Refusal {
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
        /// TTLs, or deletions.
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
    /// A deletion has a body or a TTL.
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
    /// The request concerns records that no voter can read. The caller is not at fault.
    #[error("damaged records: {0}")]
    LostRecords(#[from] LostRecords),
    /// The sender may not do this, and no single grant would change that.
    #[error("not permitted: {0}")]
    Forbidden(#[from] Prohibition),
    /// The file of a run is missing, or has no space.
    #[error(transparent)]
    RunFile(#[from] FileRefusal),
    /// Stands for a refusal of a later release.
    #[cfg(test)]
    #[error("newer")]
    Newer(u8),
}

/// How lost records stand in the way of a request. Releases send and store these messages, so they
/// cannot change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
#[allow(missing_docs, reason = "the messages explain the variants")]
pub enum LostRecords {
    #[error(
        "no voter can read the records with the revisions {first} to {last}; `hivemind problems` says how to salvage them"
    )]
    Needed { first: Revision, last: Revision },
    #[error(
        "not every voter has answered whether it has the lost records of {stream}, so a salvage must wait; start the voters that are down, \
         or remove them with `hivemind member delete NAME`"
    )]
    Unconfirmed { stream: StreamName },
    #[error("the lost records of {stream} have changed; look at them again before the salvage")]
    Changed { stream: StreamName },
    /// One of the others, as the sender gets it.
    #[error("{0}")]
    Reported(String),
}

/// The rule that forbids a request. Releases send these messages, so they cannot change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, Error)]
#[allow(missing_docs, reason = "the messages explain the variants")]
pub enum Prohibition {
    #[error(
        "this import would open protected keys; import the file with the tool of hivemind 0.1.2 or later"
    )]
    OpeningImport,
    #[error("only `hivemind kv protect {path} --off` ends the protection of a path")]
    EndOfPathProtection { path: String },
    #[error("only a credential with the right admin on a log ends its protection")]
    EndOfLogProtection,
    #[error("the log {log} is protected; use a credential with the grant `read {region}/{log}`")]
    ProtectedLog { region: String, log: StreamName },
    #[error("only the right admin allows a write in the name of {author}")]
    OtherAuthor { author: String },
    #[error(
        "the session {session} belongs to the credential {owner}; use that one, or create a session of your own"
    )]
    OtherOwner { session: SessionId, owner: String },
    /// One of the others, as the sender gets it.
    #[error("{0}")]
    Reported(String),
    #[error(
        "reading logs and the stream events needs the Unix socket of a voter, or a credential with the grant `read global/events`"
    )]
    PrivateEvents,
    #[error(
        "runs need the Unix socket of a voter, or a credential with the grant `read global/runs`; to start one or read its output, `write global/runs`"
    )]
    PrivateRuns,
}

/// The beginning of a long subject or filter, for a message.
pub(crate) fn shown(text: &str) -> String {
    const MAX_CHARS: usize = 512;
    text.char_indices()
        .nth(MAX_CHARS)
        .map_or_else(|| text.to_owned(), |(end, _)| format!("{}…", &text[..end]))
}

/// Why an operation or query has no result.
#[derive(Debug)]
pub(crate) enum Fault {
    /// All voters decide alike.
    Refused(Refusal),
    Unreadable(ReadError),
}

impl Fault {
    /// The response for the caller.
    ///
    /// # Errors
    /// Only this node cannot read the data, so it has no response.
    pub(crate) fn refusal(self) -> Result<Refusal, ReadError> {
        match self {
            Fault::Refused(error) => Ok(error),
            Fault::Unreadable(ReadError::Lost { first, last }) => {
                Ok(LostRecords::Needed { first, last }.into())
            }
            Fault::Unreadable(error) => Err(error),
        }
    }
}

impl<E: Into<Refusal>> From<E> for Fault {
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

impl Refusal {
    /// Whether the sender may not do this.
    pub fn is_denial(&self) -> bool {
        matches!(self, Refusal::Denied(_) | Refusal::Forbidden(_))
    }

    /// Whether the request needs records that no voter can read. The caller is not at fault.
    pub fn is_about_lost_records(&self) -> bool {
        matches!(self, Refusal::LostRecords(_))
    }

    /// The command is not possible in this stream.
    pub(crate) fn unsuitable(stream: &StreamName, reason: &str) -> Self {
        Refusal::InvalidSubject {
            text: stream.to_string(),
            reason: reason.into(),
        }
    }

    pub(crate) fn at_most(what: &str, size: usize, limit: usize) -> Result<(), Self> {
        if size > limit {
            Err(Refusal::TooLarge {
                what: what.into(),
                size: size as u64,
                limit: limit as u64,
            })
        } else {
            Ok(())
        }
    }

    pub(crate) fn subject(text: &Subject, reason: SubjectError) -> Self {
        Refusal::InvalidSubject {
            text: shown(text.as_str()),
            reason: reason.to_string(),
        }
    }

    pub(crate) fn filter(text: &SubjectFilter, reason: SubjectError) -> Self {
        Refusal::InvalidSubject {
            text: shown(text.as_str()),
            reason: reason.to_string(),
        }
    }
}
