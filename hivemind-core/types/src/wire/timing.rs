//! How long a host may be silent before each consequence.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use thiserror::Error;

use crate::duration_text::format;

const MIN_DOWN_AFTER: Duration = Duration::from_millis(1_500);
const MAX_DOWN_AFTER: Duration = Duration::from_mins(5);
const MAX_REPLACE_AFTER: Duration = Duration::from_hours(24);
/// A host that runs again needs some time to notice that it counts as down, and to report back.
const RETURN_TIME: Duration = Duration::from_millis(2_500);

/// The times of a cluster. Each counts from the moment at which a host falls silent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Timing {
    /// After about this time, the host is down, and leaves rotation. 1.5 s to 5 min; default 2.5 s.
    pub down_after: Duration,
    /// After this time, its sessions and bound entries end. Longer than `down_after`; default 15 s.
    pub release_after: Duration,
    /// After this time, its votes move to other hosts. From `release_after` to one day; default 30
    /// s.
    pub replace_after: Duration,
}

/// A time is out of its range, or contradicts another one.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{reason}")]
pub struct TimingError {
    reason: String,
}

impl Timing {
    /// These times, which [`Timing::check`] may refuse.
    pub fn new(down_after: Duration, release_after: Duration, replace_after: Duration) -> Self {
        Timing {
            down_after,
            release_after,
            replace_after,
        }
    }

    /// Checks the ranges and the order of the times.
    ///
    /// # Errors
    /// [`TimingError`] says what to change. The caller is at fault.
    pub fn check(&self) -> Result<(), TimingError> {
        let down = format(self.down_after);
        let release = format(self.release_after);
        let replace = format(self.replace_after);
        let reason = if !(MIN_DOWN_AFTER..=MAX_DOWN_AFTER).contains(&self.down_after) {
            format!(
                "down-after is {down}; choose a time from {} to {}",
                format(MIN_DOWN_AFTER),
                format(MAX_DOWN_AFTER)
            )
        } else if self.release_after <= self.down_after {
            format!(
                "sessions cannot end before their host is down; make release-after ({release}) longer than down-after ({down})"
            )
        } else if self.replace_after < self.release_after {
            format!(
                "votes cannot move before sessions end; make replace-after ({replace}) at least as long as release-after ({release})"
            )
        } else if self.replace_after > MAX_REPLACE_AFTER {
            format!(
                "replace-after is {replace}; choose at most {}",
                format(MAX_REPLACE_AFTER)
            )
        } else {
            return Ok(());
        };
        Err(TimingError { reason })
    }

    /// How long a host must have been down, so that its silence has certainly exceeded `limit`.
    pub fn time_down(&self, limit: Duration) -> Duration {
        limit
            .saturating_add(RETURN_TIME)
            .saturating_sub(self.down_after)
    }
}

/// Says that the machine of a host has rebooted. Each number stands for a boot id of the operating
/// system.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reboot {
    /// The boot that has ended.
    pub former: u64,
    /// The boot in which the node runs now.
    pub current: u64,
}

impl Reboot {
    /// The change from one boot to another.
    pub fn new(former: u64, current: u64) -> Self {
        Reboot { former, current }
    }
}
