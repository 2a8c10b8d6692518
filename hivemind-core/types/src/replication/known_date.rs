//! The evidence with which a region confirms a jump of its log clock.

use serde::{Deserialize, Serialize};

use crate::time::Timestamp;

/// A clock has jumped if it moves by more than this at once: a day, in milliseconds.
pub const MAX_CLOCK_STEP_MS: u64 = 86_400_000;

/// A date, and the jumps for which it is evidence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownDate {
    /// What a clock shows now.
    pub date: Timestamp,
    /// That clock has not jumped since it showed this time. It proves nothing about earlier jumps.
    pub steady_since: Timestamp,
}

impl KnownDate {
    /// A date that an operator has checked. It is evidence for all jumps.
    pub fn certain(date: Timestamp) -> Self {
        KnownDate {
            date,
            steady_since: Timestamp(0),
        }
    }
}
