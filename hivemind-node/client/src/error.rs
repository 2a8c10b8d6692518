//! The errors of a client, and what they say about the effect of a request.

use std::fmt::Display;
use std::sync::Arc;

use hivemind_api::model::{ApiErrorBody, ApiErrorKind, PROBLEM_PREFIX};
use hivemind_records::access::AccessError;
use hivemind_records::{FileRefusal, Refusal, RunError, StreamNameError, SubjectError};
use thiserror::Error;

/// Why a request to a region failed. [`ClientError::kind`] and [`ClientError::may_have_changed`]
/// say how to react.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum ClientError {
    /// The region refused the request, and nothing was changed.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The name of a stream or consumer is invalid.
    #[error(transparent)]
    Name(#[from] StreamNameError),
    /// A subject, key or filter is invalid.
    #[error(transparent)]
    Subject(#[from] SubjectError),
    /// The region has reached its maximum size. In its large streams, only deletions are possible.
    #[error(
        "the region is full: it has {bytes} bytes of {limit}; delete records, or lower the limits of its large streams"
    )]
    Full {
        /// The size of its records in bytes.
        bytes: u64,
        /// The maximum size in bytes.
        limit: u64,
    },
    /// The disk of the leader is almost full. Only deletions are possible.
    #[error(
        "the disk of a voter that the region needs is almost full, so this stream accepts only deletions; free some space there: `hivemind problems`"
    )]
    NoDiskSpace,
    /// The request is too large. Nothing was changed.
    #[error("the request has {bytes} bytes; the limit is {limit}; write fewer records at once")]
    TooLarge {
        /// The size of the request in bytes.
        bytes: u64,
        /// The maximum size in bytes.
        limit: u64,
    },
    /// Too many requests wait. Nothing was changed.
    #[error("the region has too many requests to answer; try again later, with fewer at a time")]
    Busy,
    /// The cluster has no region with this name.
    #[error("the region {region} does not exist; `hivemind region list` shows all")]
    NoSuchRegion {
        /// The name that was requested.
        region: Arc<str>,
    },
    /// An application's state machine has this name.
    #[error(
        "{region} is the state machine of a program, and has no keys or streams; `hivemind region list` shows the regions"
    )]
    NoRecords {
        /// The name that was requested.
        region: Arc<str>,
    },
    /// Too few hosts take part in the region, so it has no voters yet.
    #[error(
        "the region {region} waits for more hosts that take part in it: `hivemind region show {region}`"
    )]
    NotReady {
        /// The name of the region.
        region: Arc<str>,
    },
    /// The region has no leader. Nothing was changed.
    #[error(
        "the region does not answer, because a majority of its voters is not reachable, or a \
         replica has failed; `hivemind status` shows more"
    )]
    Unavailable,
    /// There was no response in time. The change may have happened, or may still happen.
    #[error(
        "the region did not answer in time, so the change may have happened or not; read the record before you try again"
    )]
    OutcomeUnknown,
    /// A transaction has succeeded, but the region does not have all the values any more that it
    /// has read.
    #[error(
        "the transaction was applied, but the region has dropped some of the values that it has read; do not send it again"
    )]
    AnswerForgotten,
    /// The voters run a version that does not know the request.
    #[error(
        "the voters of the region run an older version of hivemind, which does not know this request"
    )]
    Unsupported,
    /// Only for an [`HttpClient`](crate::HttpClient): no node responds. Nothing was changed.
    #[error("{node}: {reason}")]
    Unreachable {
        /// The address of the node that was tried last.
        node: String,
        /// Why there is no response.
        reason: String,
    },
    /// The node refused the request, for a reason that has no variant here. Nothing was changed.
    #[error("{}", .0.detail)]
    Rejected(Box<ApiErrorBody>),
    /// The queue of the host has no capacity for the events. None of them was queued.
    #[error(
        "the queue of this host is full: with these events, those for the region would take more than {}; wait for the link, look for \
         refused events with `hivemind queue show`, or raise `max_queue_size`; nothing was changed",
        hivemind_types::size_text::format(*limit)
    )]
    QueueFull {
        /// The maximum size in bytes.
        limit: u64,
    },
    /// The host cannot queue events, for example because its disk fails.
    #[error("the queue of this host cannot be used: {reason}")]
    QueueUnusable {
        /// Why the queue cannot be used.
        reason: String,
    },
    /// No voter responds, and the read needs keys that the cache on this host leaves out. They may
    /// exist.
    #[error(
        "no voter answers, and this host has copied only the keys in {prefixes}; read within these, or change `copy_prefixes` while a voter answers"
    )]
    NotCopied {
        /// The prefixes of the cache, with commas between them.
        prefixes: String,
    },
    /// The voters of the region are on a ship, and this node is not. Nothing was changed.
    #[error(
        "the region {region} is in the site {site}, which is behind NAT; send the request to a host of that site"
    )]
    OnOtherShip {
        /// The name of the region.
        region: Arc<str>,
        /// The name of the ship.
        site: Arc<str>,
    },
    /// An argument is invalid, or a value does not have the wanted type. Nothing was changed.
    #[error("{reason}")]
    #[non_exhaustive]
    Invalid {
        /// What is wrong.
        reason: String,
    },
    /// The condition of a step of a transaction does not hold. Nothing was changed.
    #[error("{reason}")]
    #[non_exhaustive]
    StepFailed {
        /// The key of the step.
        key: String,
        /// Which step has failed, and why.
        reason: String,
    },
    /// The time to wait for a lock is over.
    #[error("{holder} has the lock {name}")]
    #[non_exhaustive]
    LockHeld {
        /// The name of the lock.
        name: String,
        /// The name of its holder.
        holder: String,
    },
    /// The HTTP API has no route for this request. Nothing was changed.
    #[error("the HTTP API does not have this request; send it through an embedded node")]
    NeedsNode,
    /// A transaction requires a lock that has ended. Nothing was changed, and a retry fails too.
    #[error(
        "the lock {name} is not held with the token {token} in this region, so nothing was changed; stop the work that needs it"
    )]
    #[non_exhaustive]
    LockLost {
        /// The name of the lock.
        name: String,
        /// The fencing token in the transaction.
        token: u64,
    },
}

impl ClientError {
    /// The problem type that the HTTP API has for this error. It is the same through an embedded
    /// node.
    ///
    /// ```no_run
    /// # use hivemind_client::{ApiErrorKind, RegionClient};
    /// # async fn example(region: RegionClient) {
    /// match region.put("settings/colour", "blue").await {
    ///     Ok(revision) => println!("written as {revision}"),
    ///     Err(error) if error.may_have_changed() => println!("read the key before you try again"),
    ///     Err(error) if error.kind() == ApiErrorKind::Unauthorized => println!("get a new credential"),
    ///     Err(error) => println!("nothing was changed: {error}"),
    /// }
    /// # }
    /// ```
    pub fn kind(&self) -> ApiErrorKind {
        match self {
            ClientError::Refused(refused) => kind_of(refused),
            ClientError::Name(_) | ClientError::Subject(_) => ApiErrorKind::BadRequest,
            ClientError::Full { .. } | ClientError::NoDiskSpace | ClientError::Unsupported => {
                ApiErrorKind::Conflict
            }
            ClientError::Busy => ApiErrorKind::TooMany,
            ClientError::TooLarge { .. } => ApiErrorKind::TooLarge,
            ClientError::NoSuchRegion { .. } => ApiErrorKind::NotFound,
            ClientError::NotReady { .. }
            | ClientError::Unavailable
            | ClientError::NotCopied { .. } => ApiErrorKind::NoQuorum,
            ClientError::QueueFull { .. } | ClientError::QueueUnusable { .. } => {
                ApiErrorKind::Conflict
            }
            ClientError::OutcomeUnknown | ClientError::AnswerForgotten => {
                ApiErrorKind::OutcomeUnknown
            }
            ClientError::Invalid { .. } | ClientError::NeedsNode => ApiErrorKind::BadRequest,
            ClientError::StepFailed { .. } => ApiErrorKind::Changed,
            ClientError::LockHeld { .. } | ClientError::LockLost { .. } => ApiErrorKind::Conflict,
            // Waiting does not help, so this must not look like a missing quorum.
            ClientError::OnOtherShip { .. } | ClientError::NoRecords { .. } => {
                ApiErrorKind::Conflict
            }
            ClientError::Unreachable { .. } => ApiErrorKind::Unavailable,
            ClientError::Rejected(problem) if problem.is_about_lost_records() => {
                ApiErrorKind::Unavailable
            }
            // A later version has sent the problem.
            ClientError::Rejected(problem) => {
                problem.error_kind().unwrap_or(ApiErrorKind::Conflict)
            }
        }
    }

    /// Whether the request may have had its effect, or may still have it. After all other errors,
    /// nothing was changed.
    pub fn may_have_changed(&self) -> bool {
        self.kind() == ApiErrorKind::OutcomeUnknown
    }

    /// Whether the cause can pass without a change of the request, like a missing quorum.
    pub fn is_temporary(&self) -> bool {
        use ApiErrorKind::{NoQuorum, OutcomeUnknown, TooMany, TooSlow, Unavailable};
        *self != ClientError::AnswerForgotten
            && matches!(
                self.kind(),
                NoQuorum | Unavailable | OutcomeUnknown | TooMany | TooSlow
            )
    }

    pub(crate) fn invalid(reason: impl Display) -> Self {
        ClientError::Invalid {
            reason: reason.to_string(),
        }
    }

    /// The error that the HTTP API would return.
    pub(crate) fn rejected(kind: ApiErrorKind, detail: String) -> Self {
        ClientError::Rejected(Box::new(ApiErrorBody {
            kind: format!("{PROBLEM_PREFIX}{}", kind.name()),
            title: kind.title().to_owned(),
            status: kind.status(),
            detail,
            request_id: String::new(),
            revision: None,
            subject: None,
        }))
    }

    /// Why the region has refused the request. `None` if the error is not a
    /// [`ClientError::Refused`].
    pub fn refusal(&self) -> Option<&Refusal> {
        match self {
            ClientError::Refused(refusal) => Some(refusal),
            _ => None,
        }
    }

    /// Whether it is [`Refusal::NoSuchStream`].
    pub fn is_missing_stream(&self) -> bool {
        matches!(self.refusal(), Some(Refusal::NoSuchStream { .. }))
    }

    /// Whether it is [`Refusal::NoSuchConsumer`].
    pub fn is_missing_consumer(&self) -> bool {
        matches!(self.refusal(), Some(Refusal::NoSuchConsumer { .. }))
    }

    /// Whether it is [`Refusal::Conflict`].
    pub fn is_conflict(&self) -> bool {
        matches!(self.refusal(), Some(Refusal::Conflict { .. }))
    }

    /// See [`Refusal::is_denial`].
    pub fn is_denial(&self) -> bool {
        self.refusal().is_some_and(Refusal::is_denial)
    }

    /// Whether the request needs records that no voter can read. The caller is not at fault, and it
    /// can succeed after their salvage.
    pub fn is_about_lost_records(&self) -> bool {
        match self {
            ClientError::Refused(error) => error.is_about_lost_records(),
            ClientError::Rejected(problem) => problem.is_about_lost_records(),
            _ => false,
        }
    }
}

fn kind_of(refusal: &Refusal) -> ApiErrorKind {
    match refusal {
        Refusal::NoSuchStream { .. } | Refusal::NoSuchConsumer { .. } => ApiErrorKind::NotFound,
        Refusal::StreamExists { .. } | Refusal::Conflict { .. } => ApiErrorKind::Changed,
        Refusal::OtherKind | Refusal::NotATable { .. } | Refusal::TooMany { .. } => {
            ApiErrorKind::Conflict
        }
        Refusal::LostRecords(_) => ApiErrorKind::Unavailable,
        Refusal::Forbidden(_) => ApiErrorKind::Forbidden,
        Refusal::InvalidSubject { .. } => ApiErrorKind::BadRequest,
        Refusal::BodyTooLarge { .. } => ApiErrorKind::TooLarge,
        Refusal::TooLarge { .. } | Refusal::InvalidDeletion | Refusal::Empty => {
            ApiErrorKind::BadBody
        }
        Refusal::Run(RunError::NoSuchRun(_)) => ApiErrorKind::NotFound,
        Refusal::RunFile(FileRefusal::Gone) => ApiErrorKind::NotFound,
        Refusal::RunFile(FileRefusal::NoRoom | FileRefusal::Incomplete) => ApiErrorKind::Conflict,
        Refusal::Run(RunError::TooMany | RunError::ReservedStream) => ApiErrorKind::Conflict,
        Refusal::Run(RunError::Invalid(_) | RunError::Targets | RunError::TooLong) => {
            ApiErrorKind::BadBody
        }
        Refusal::Denied(AccessError::UnknownCredential) => ApiErrorKind::Unauthorized,
        Refusal::Denied(AccessError::Credential { .. } | AccessError::Host { .. }) => {
            ApiErrorKind::Forbidden
        }
    }
}
