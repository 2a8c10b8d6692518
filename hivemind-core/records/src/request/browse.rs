//! The queries for the last changes of all tables, and for the keys of a directory.

use std::sync::Arc;

use hivemind_types::time::Timestamp;
use serde::{Deserialize, Serialize};

use crate::model::{Record, Revision, StreamName};

/// A place among the records of a region. Times never go back, so both parts have the same order.
pub type Moment = (Timestamp, Revision);

/// Selects changes of keys, and records about runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ChangeQuery {
    /// The text with which the keys or subjects start.
    pub prefix: String,
    /// Only these streams. Empty: all tables, and [`RUNS_STREAM`](crate::RUNS_STREAM).
    pub streams: Vec<StreamName>,
    /// Only records with a higher revision.
    pub after: Revision,
    /// Only records of this time or later.
    pub since: Timestamp,
    /// Only earlier records.
    pub before: Moment,
    /// The maximum number of records.
    pub limit: u32,
}

/// The response to a [`ChangeQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Changes {
    /// The records, the newest first. Only those about runs have a body.
    pub records: Vec<(StreamName, Arc<Record>)>,
    /// If the search has stopped early: [`ChangeQuery::before`] for the rest.
    pub rest: Option<Moment>,
    /// The last revision of the region.
    pub through: Revision,
}

/// A page of what is directly in a directory of a table.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Folder {
    /// Keys, and directories with their final slash. Sorted.
    pub names: Vec<String>,
    /// The name after which the next page starts.
    pub next: Option<String>,
}
