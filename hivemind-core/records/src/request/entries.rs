//! The query for keys with their attributes.

use serde::{Deserialize, Serialize};

use crate::model::{Entry, Revision, StreamName, Subject};

/// Selects keys of a table.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EntryQuery {
    /// The table that has the keys.
    pub table: StreamName,
    /// One key, or the text with which the keys start.
    pub text: String,
    /// Which of the two `text` is.
    pub is_prefix: bool,
    /// Whether the records have their bodies.
    pub with_values: bool,
    /// For a further page: [`Entries::next`].
    pub after: Option<Subject>,
    /// The revision of the state. If the history does not reach it, the query is refused with
    /// [`Refusal::Conflict`](crate::Refusal::Conflict). Default: the last.
    pub at: Option<Revision>,
}

impl EntryQuery {
    /// A query for the first page of the current keys, without their values.
    pub fn new(table: StreamName, text: String, is_prefix: bool) -> Self {
        EntryQuery {
            table,
            text,
            is_prefix,
            with_values: false,
            after: None,
            at: None,
        }
    }
}

/// The response to an [`EntryQuery`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entries {
    /// The keys that the sender may read, sorted.
    pub entries: Vec<Entry>,
    /// No key of this page was written or deleted after this revision. It never goes back. For one
    /// key that exists, it is its revision.
    pub changed: Revision,
    /// The revision of the state.
    pub through: Revision,
    /// The key after which the next page starts.
    pub next: Option<Subject>,
}
