//! The confirmation of the date after a jump of the clock.

use serde::{Deserialize, Serialize};

/// The date that a region has accepted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ConfirmedDate {
    /// The name of the region.
    pub region: String,
    /// The clock of the node that has answered, in RFC 3339.
    pub date: String,
    /// Whether more time counts for the age of records now.
    pub changed: bool,
}
