//! How a node learns that the clock of another member has not jumped. It needs the feature
//! `v0-1-3`.

use hivemind_types::KnownDate;
use serde::{Deserialize, Serialize};

/// A request for the date of another member, or its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ClockMessage {
    /// Requests the date.
    DateWanted,
    /// The date that the sender knows.
    Date(KnownDate),
}
