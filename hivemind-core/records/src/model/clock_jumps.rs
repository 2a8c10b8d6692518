//! The time that does not count for the age of records, because the log clock has jumped over it.
//!
//! A leader cannot tell a wrong clock from a long time without power. So a jump of more than a day
//! counts only after the date is confirmed.
//!
//! The log clock of a region never goes back. If a wrong clock is corrected, the log clock keeps a
//! *lead* over the date. That much of the jumps has never passed, so it stays here also after a
//! confirmation.

use hivemind_types::time::Timestamp;
pub use hivemind_types::{KnownDate, MAX_CLOCK_STEP_MS};
use serde::{Deserialize, Serialize};

/// A lead of up to this many milliseconds comes from delays and from small differences between
/// clocks.
const MAX_DATE_ERROR_MS: u64 = 60_000;
/// The maximum number of jumps. Beyond it, the two oldest become one, which only keeps records
/// longer.
const MAX_JUMPS: usize = 32;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Jump {
    /// The log clock after the jump.
    to: Timestamp,
    length_ms: u64,
}

impl Jump {
    fn was_witnessed_by(self, known: KnownDate) -> bool {
        let from = self.to.0.saturating_sub(self.length_ms);
        known.steady_since.0 <= from.saturating_add(MAX_CLOCK_STEP_MS)
    }
}

/// The jumps of a region that do not count, the oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct ClockJumps(Vec<Jump>);

impl ClockJumps {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// These jumps and a later one. A step of up to a day is not a jump.
    pub(crate) fn with(&self, from: Timestamp, to: Timestamp) -> Self {
        let mut jumps = self.0.clone();
        let length_ms = to.0.saturating_sub(from.0);
        if length_ms > MAX_CLOCK_STEP_MS {
            jumps.push(Jump { to, length_ms });
        }
        if jumps.len() > MAX_JUMPS {
            let oldest = jumps.remove(0);
            jumps[0].length_ms = jumps[0].length_ms.saturating_add(oldest.length_ms);
        }
        ClockJumps(jumps)
    }

    /// The jumps that remain if a date is confirmed while the log clock shows `now`.
    ///
    /// It is unknown which jumps have caused the lead. It goes to the newest ones, because then no
    /// record leaves too early.
    pub(crate) fn confirmed(&self, known: KnownDate, now: Timestamp) -> Self {
        let mut lead_ms = now.0.saturating_sub(known.date.0);
        let mut remaining = Vec::new();
        for &jump in self.0.iter().rev() {
            let has_lead = lead_ms > MAX_DATE_ERROR_MS;
            // Each restart shortens the lead a little, because the log clock stops meanwhile. That
            // needs no confirmation.
            let is_within_lead =
                has_lead && jump.length_ms.saturating_sub(lead_ms) <= MAX_CLOCK_STEP_MS;
            if is_within_lead || !jump.was_witnessed_by(known) {
                remaining.push(jump);
            } else if has_lead {
                remaining.push(Jump {
                    length_ms: lead_ms,
                    ..jump
                });
            }
            lead_ms = lead_ms.saturating_sub(jump.length_ms);
        }
        remaining.reverse();
        ClockJumps(remaining)
    }

    /// The latest time that has reached this age. `None` if no time has.
    pub(crate) fn time_with_age(&self, age_ms: u64, now: Timestamp) -> Option<Timestamp> {
        let mut time = now.0.checked_sub(age_ms)?;
        for jump in self.0.iter().rev() {
            if time >= jump.to.0 {
                break;
            }
            time = time.checked_sub(jump.length_ms)?;
        }
        Some(Timestamp(time))
    }
}
