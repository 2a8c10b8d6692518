//! What a table knows about a key, besides its record.

use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use super::{Record, Revision};

/// Identifies a session. The node that creates it draws the bytes. As text, it is a UUID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct SessionId(pub [u8; 16]);

/// The text is not a [`SessionId`]. The caller is at fault.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("the id of a session is a UUID of 36 characters")]
pub struct SessionIdError;

impl fmt::Display for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().enumerate().try_for_each(|(at, byte)| {
            write!(
                f,
                "{}{byte:02x}",
                if matches!(at, 4 | 6 | 8 | 10) {
                    "-"
                } else {
                    ""
                }
            )
        })
    }
}

impl FromStr for SessionId {
    type Err = SessionIdError;

    fn from_str(text: &str) -> Result<Self, SessionIdError> {
        let id = u128::from_str_radix(&text.replace('-', ""), 16)
            .map(|number| SessionId(number.to_be_bytes()));
        id.ok()
            .filter(|id| id.to_string().eq_ignore_ascii_case(text))
            .ok_or(SessionIdError)
    }
}

/// The attributes of a key. A write outside a transaction keeps them.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Attributes {
    /// The revision of its first record. In storage, 0 stands for the revision of the record
    /// itself.
    pub created: Revision,
    /// In a table, a number that only clients interpret. In a log, the time at which the record was
    /// queued, or 0.
    pub flags: u64,
    /// The number of sessions that have acquired it since a transaction last set it without one.
    pub locks: u64,
    /// The session that holds it.
    pub holder: Option<SessionId>,
}

impl Attributes {
    /// The stored attributes of the record with this revision, with the real
    /// [`Attributes::created`].
    pub(crate) fn at(self, revision: Revision) -> Self {
        Attributes {
            created: if self.created == Revision(0) {
                revision
            } else {
                self.created
            },
            ..self
        }
    }
}

/// A key with its attributes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// Its newest record. The body is empty unless the reader has asked for it.
    pub record: Arc<Record>,
    /// Its attributes at that revision.
    pub attributes: Attributes,
}
