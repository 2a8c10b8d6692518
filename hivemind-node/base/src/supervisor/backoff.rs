//! Delays between attempts that double up to a limit.

use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

/// Counts failures in a row, and gives the delay after each.
#[derive(Clone, Copy, Debug)]
pub struct Backoff {
    first: Duration,
    limit: Duration,
    /// The least and the greatest share of a delay that is used, in percent.
    jitter: (u32, u32),
    failures: u32,
}

impl Backoff {
    /// The delay is `first` after one failure. It doubles with each further one, up to `limit`.
    pub const fn new(first: Duration, limit: Duration) -> Self {
        Backoff {
            first,
            limit,
            jitter: (100, 100),
            failures: 0,
        }
    }

    /// Scales each delay at random, to between `least` and `greatest` percent, so that nodes do not
    /// retry at the same time.
    pub const fn with_jitter(self, least: u32, greatest: u32) -> Self {
        Backoff {
            jitter: (least, greatest),
            ..self
        }
    }

    /// Counts a failure, and returns the delay after it.
    pub fn next_delay(&mut self) -> Duration {
        self.failures = self.failures.saturating_add(1);
        self.delay_after(self.failures)
    }

    /// The delay after this many failures, for a caller that counts them itself.
    pub fn delay_after(&self, failures: u32) -> Duration {
        let delay = self
            .first
            .saturating_mul(2_u32.saturating_pow(failures.saturating_sub(1)))
            .min(self.limit);
        let (least, greatest) = self.jitter;
        // `RandomState` is the random generator of the standard library. The share is in parts of
        // 100,000.
        let share = least * 1000
            + RandomState::new().hash_one(failures) as u32 % ((greatest - least) * 1000 + 1);
        delay.saturating_mul(share) / 100_000
    }

    /// Whether a failure was counted since the last reset.
    pub fn is_failing(&self) -> bool {
        self.failures > 0
    }

    /// Forgets the failures.
    pub fn reset(&mut self) {
        self.failures = 0;
    }
}
