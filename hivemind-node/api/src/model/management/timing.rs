//! How long a host may be silent before each consequence.

use std::time::Duration;

use hivemind_types::duration_text::milliseconds;
use hivemind_types::wire::timing::Timing;
use serde::{Deserialize, Serialize};

use super::actions::ActionOutcome;
use crate::model::integer::integer_in;

/// The longest time in a request: one day.
const MAX_MS: u64 = 86_400_000;

/// The times of the cluster, in milliseconds since a host has fallen silent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ClusterTiming {
    /// After about this time, the host is down, and leaves all answers.
    pub down_after_ms: u64,
    /// After this time, its sessions and bound entries end.
    pub release_after_ms: u64,
    /// After this time, its votes move to other hosts.
    pub replace_after_ms: u64,
}

impl From<Timing> for ClusterTiming {
    fn from(timing: Timing) -> Self {
        ClusterTiming {
            down_after_ms: milliseconds(timing.down_after),
            release_after_ms: milliseconds(timing.release_after),
            replace_after_ms: milliseconds(timing.replace_after),
        }
    }
}

/// New times of the cluster, in milliseconds. A missing one stays as it is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct TimingBody {
    /// The time until a silent host is down: from 1.5 s to 5 min.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "integer_in::<0, MAX_MS, _, _>"
    )]
    #[cfg_attr(feature = "schema", schemars(range(max = MAX_MS)))]
    pub down_after_ms: Option<u64>,
    /// The time until its sessions and bound entries end: more than `down_after_ms`.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "integer_in::<0, MAX_MS, _, _>"
    )]
    #[cfg_attr(feature = "schema", schemars(range(max = MAX_MS)))]
    pub release_after_ms: Option<u64>,
    /// The time until its votes move: at least `release_after_ms`.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "integer_in::<0, MAX_MS, _, _>"
    )]
    #[cfg_attr(feature = "schema", schemars(range(max = MAX_MS)))]
    pub replace_after_ms: Option<u64>,
}

impl TimingBody {
    /// A request for these times.
    pub fn new(
        down_after: Option<Duration>,
        release_after: Option<Duration>,
        replace_after: Option<Duration>,
    ) -> Self {
        TimingBody {
            down_after_ms: down_after.map(milliseconds),
            release_after_ms: release_after.map(milliseconds),
            replace_after_ms: replace_after.map(milliseconds),
        }
    }

    /// The times after this change.
    pub fn applied_to(&self, current: Timing) -> Timing {
        Timing::new(
            self.down_after_ms
                .map_or(current.down_after, Duration::from_millis),
            self.release_after_ms
                .map_or(current.release_after, Duration::from_millis),
            self.replace_after_ms
                .map_or(current.replace_after, Duration::from_millis),
        )
    }
}

/// The result of setting the times.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ChangedTiming {
    /// The times from now on.
    #[serde(flatten)]
    pub timing: ClusterTiming,
    /// Whether the times were changed or the request only checked.
    pub outcome: ActionOutcome,
    /// The position after the change. In a dry run, the position at which the request was checked.
    pub position: String,
}

impl ChangedTiming {
    /// The result with these fields.
    pub fn new(timing: Timing, outcome: ActionOutcome, position: String) -> Self {
        ChangedTiming {
            timing: timing.into(),
            outcome,
            position,
        }
    }
}
