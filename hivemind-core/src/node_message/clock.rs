//! How a node learns that the clock of another member has not jumped. It needs the feature
//! `v0-1-3`.

use hivemind_records::internal::KnownDate;
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum ClockMessage {
    DateWanted,
    Date(KnownDate),
}
