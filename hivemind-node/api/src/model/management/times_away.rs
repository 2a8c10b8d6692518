//! How long ships may be without their link before that is more than a notice.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::actions::ActionOutcome;
use super::placement::SITE_PATTERN;
use crate::model::integer::integer;

/// The longest time away: about ten years.
const MAX_SECONDS: u64 = 3_650 * 86_400;

/// The allowed time away of a ship.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct TimeAway {
    /// The name of the ship.
    #[cfg_attr(feature = "schema", schemars(regex(pattern = SITE_PATTERN)))]
    pub site: String,
    /// The time in seconds. 0 removes it.
    #[serde(deserialize_with = "integer")]
    #[cfg_attr(feature = "schema", schemars(range(max = MAX_SECONDS)))]
    pub away_s: u64,
}

/// The ships with an allowed time away.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct TimeAwayList {
    /// The times in seconds, by the names of the ships.
    pub away_s: BTreeMap<String, u64>,
}

/// The result of setting a time away.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ChangedTimeAway {
    /// Whether the ship had another time before.
    pub changed: bool,
    /// The number of hosts in that site. A ship can get its time before they join.
    pub hosts: u64,
    /// Whether the change was made or only checked.
    pub outcome: ActionOutcome,
    /// The position at which it was made. In a dry run, the position at which it was checked.
    pub position: String,
}
