//! The released shape of a refusal, and the refusals that travel in it as an invalid subject.

use std::error::Error;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::model::{Revision, StreamName, Subject};
use crate::request::access::AccessError;
use crate::request::runs::RunError;
use crate::request::{LostRecords, Prohibition, Refusal};

/// Why a command or query was refused. The caller is at fault.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum RegionError {
    /// The stream does not exist.
    NoSuchStream {
        /// Its name.
        stream: StreamName,
    },
    /// The stream exists already.
    StreamExists {
        /// Its name.
        stream: StreamName,
    },
    /// A table cannot become a log, and a log cannot become a table.
    OtherKind,
    /// The consumer does not exist.
    NoSuchConsumer {
        /// Its name.
        consumer: StreamName,
    },
    /// The newest record of a subject is not the expected one.
    Conflict {
        /// The subject.
        subject: Subject,
        /// The revision of its newest record. 0 if there is none.
        found: Revision,
    },
    /// The subject or filter does not suit the stream. This enum cannot grow, so the variant also
    /// stands for [lost records](RegionError::is_about_lost_records) and for some
    /// [denials](RegionError::is_denial).
    InvalidSubject {
        /// The subject or filter.
        text: String,
        /// The rule that it breaks.
        reason: String,
    },
    /// Only tables can do this.
    NotATable {
        /// TTLs, or deletions.
        what: String,
    },
    /// A limit is reached.
    TooMany {
        /// What is limited.
        what: String,
        /// The limit.
        limit: u64,
    },
    /// A body is too large.
    BodyTooLarge {
        /// Its size.
        bytes: u64,
        /// The maximum size.
        limit: u64,
    },
    /// Something else exceeds its limit.
    TooLarge {
        /// What is limited.
        what: String,
        /// Its size.
        size: u64,
        /// The limit.
        limit: u64,
    },
    /// A deletion has a body or a TTL.
    InvalidDeletion,
    /// The batch has no records.
    Empty,
    /// The sender may not do this.
    Denied(AccessError),
    /// A request about runs is invalid.
    Run(RunError),
}

/// The subject that stands for [`Refusal::LostRecords`].
const LOST: &str = "damaged records";
/// The subject that stands for [`Refusal::Forbidden`].
const FORBIDDEN: &str = "not permitted";
/// Both have a space. So if a user chooses one as a key, this is the reason of its refusal.
const HAS_SPACE: &str =
    "a subject or key must not contain spaces or control characters, but this one has ' '";

/// Tells the disguises from a subject that is invalid. A user chooses `text`, but no part of the
/// reason that goes with these two.
fn undisguise(text: String, reason: String) -> Refusal {
    match text.as_str() {
        LOST if reason.contains("salvage") => LostRecords::Reported(reason).into(),
        FORBIDDEN if reason != HAS_SPACE => Prohibition::Reported(reason).into(),
        _ => Refusal::InvalidSubject { text, reason },
    }
}

impl From<RegionError> for Refusal {
    fn from(error: RegionError) -> Self {
        match error {
            RegionError::NoSuchStream { stream } => Refusal::NoSuchStream { stream },
            RegionError::StreamExists { stream } => Refusal::StreamExists { stream },
            RegionError::OtherKind => Refusal::OtherKind,
            RegionError::NoSuchConsumer { consumer } => Refusal::NoSuchConsumer { consumer },
            RegionError::Conflict { subject, found } => Refusal::Conflict { subject, found },
            RegionError::InvalidSubject { text, reason } => undisguise(text, reason),
            RegionError::NotATable { what } => Refusal::NotATable { what },
            RegionError::TooMany { what, limit } => Refusal::TooMany { what, limit },
            RegionError::BodyTooLarge { bytes, limit } => Refusal::BodyTooLarge { bytes, limit },
            RegionError::TooLarge { what, size, limit } => Refusal::TooLarge { what, size, limit },
            RegionError::InvalidDeletion => Refusal::InvalidDeletion,
            RegionError::Empty => Refusal::Empty,
            RegionError::Denied(error) => Refusal::Denied(error),
            RegionError::Run(error) => Refusal::Run(error),
        }
    }
}

/// The released shape of a refusal.
///
/// # Errors
/// The refusal itself, if it is newer.
pub fn to_error(refusal: Refusal) -> Result<RegionError, Refusal> {
    Ok(match refusal {
        Refusal::NoSuchStream { stream } => RegionError::NoSuchStream { stream },
        Refusal::StreamExists { stream } => RegionError::StreamExists { stream },
        Refusal::OtherKind => RegionError::OtherKind,
        Refusal::NoSuchConsumer { consumer } => RegionError::NoSuchConsumer { consumer },
        Refusal::Conflict { subject, found } => RegionError::Conflict { subject, found },
        Refusal::InvalidSubject { text, reason } => RegionError::InvalidSubject { text, reason },
        Refusal::NotATable { what } => RegionError::NotATable { what },
        Refusal::TooMany { what, limit } => RegionError::TooMany { what, limit },
        Refusal::BodyTooLarge { bytes, limit } => RegionError::BodyTooLarge { bytes, limit },
        Refusal::TooLarge { what, size, limit } => RegionError::TooLarge { what, size, limit },
        Refusal::InvalidDeletion => RegionError::InvalidDeletion,
        Refusal::Empty => RegionError::Empty,
        Refusal::Denied(error) => RegionError::Denied(error),
        Refusal::Run(error) => RegionError::Run(error),
        Refusal::LostRecords(reason) => RegionError::InvalidSubject {
            text: LOST.into(),
            reason: reason.to_string(),
        },
        Refusal::Forbidden(reason) => RegionError::InvalidSubject {
            text: FORBIDDEN.into(),
            reason: reason.to_string(),
        },
        newer => return Err(newer),
    })
}

impl RegionError {
    /// For a released function that can return no other error. A newer refusal keeps only its
    /// message, so this is never sent.
    pub(crate) fn closest_to(refusal: Refusal) -> Self {
        to_error(refusal).unwrap_or_else(|newer| RegionError::InvalidSubject {
            text: "the request".into(),
            reason: newer.to_string(),
        })
    }

    /// Whether the request has failed because of records that no voter can read. Then the caller is
    /// not at fault.
    pub fn is_about_lost_records(&self) -> bool {
        matches!(self.clone().into(), Refusal::LostRecords(_))
    }

    /// Whether the sender may not do this. That includes [`RegionError::Denied`].
    pub fn is_denial(&self) -> bool {
        Refusal::from(self.clone()).is_denial()
    }
}

impl fmt::Display for RegionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&Refusal::from(self.clone()), f)
    }
}

/// Shows lost records and denials as what they are, also in a panic or a log.
impl fmt::Debug for RegionError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&Refusal::from(self.clone()), f)
    }
}

impl Error for RegionError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            RegionError::Denied(error) => error.source(),
            RegionError::Run(error) => error.source(),
            _ => None,
        }
    }
}

impl From<AccessError> for RegionError {
    fn from(error: AccessError) -> Self {
        RegionError::Denied(error)
    }
}

impl From<RunError> for RegionError {
    fn from(error: RunError) -> Self {
        RegionError::Run(error)
    }
}
