//! The log clock: the time at which commands are applied. It never stops, and goes back only if a
//! command says so.
//!
//! The wall clocks of leaders differ. If a command had a time far in the future, a clock that only
//! takes the maximum would stop until the wall clocks catch up, and no timeout would end. Therefore
//! the leader advances the log clock with its own monotonic clock. It uses its wall clock if that
//! is ahead.

use hivemind_types::time::{Now, Time, Timestamp};

/// The last known value of the log clock, and when it was known.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct LogClock {
    value: Timestamp,
    since: Time,
}

impl LogClock {
    /// The current value of the log clock.
    pub(crate) fn read(&self, now: Now) -> Timestamp {
        let elapsed = u64::try_from(now.time.since(self.since).as_millis()).unwrap_or(u64::MAX);
        now.wall
            .max(Timestamp(self.value.0.saturating_add(elapsed)))
    }

    /// How far the clock jumps when it is read now, because the wall clock is ahead. In
    /// milliseconds.
    pub(crate) fn jump(&self, now: Now) -> u64 {
        self.read(now).0
            - self
                .read(Now {
                    wall: Timestamp::default(),
                    ..now
                })
                .0
    }

    /// The time of the state changed from `before` to `after`. If it went back, the clock does too.
    pub(crate) fn on_state_changed(&mut self, before: Timestamp, after: Timestamp, now: Time) {
        if after < before {
            *self = LogClock::default();
        }
        self.follow(after, now);
    }

    /// Adjusts the clock to the time of an applied command.
    pub(crate) fn follow(&mut self, time: Timestamp, now: Time) {
        let expected = self.read(Now {
            time: now,
            wall: Timestamp::default(),
        });
        if time > expected {
            *self = LogClock {
                value: time,
                since: now,
            };
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    fn now(seconds: u64, wall: u64) -> Now {
        Now {
            time: Time::ZERO + Duration::from_secs(seconds),
            wall: Timestamp(wall),
        }
    }

    #[test]
    fn the_clock_advances_from_a_time_in_the_future() {
        let mut clock = LogClock::default();
        clock.follow(Timestamp(9_000_000), now(10, 0).time);
        assert_eq!(clock.read(now(10, 50)), Timestamp(9_000_000));
        assert_eq!(clock.read(now(12, 2_050)), Timestamp(9_002_000));
        clock.follow(Timestamp(9_001_000), now(12, 0).time);
        assert_eq!(
            clock.read(now(12, 0)),
            Timestamp(9_002_000),
            "an older time does not set the clock back"
        );
    }

    #[test]
    fn a_fast_wall_clock_is_used_and_a_slow_one_is_ignored() {
        let mut clock = LogClock::default();
        assert_eq!(clock.read(now(5, 1_000_000)), Timestamp(1_000_000));
        clock.follow(Timestamp(1_000_000), now(5, 0).time);
        assert_eq!(clock.read(now(6, 0)), Timestamp(1_001_000));
        assert_eq!(
            (
                clock.jump(now(6, 0)),
                clock.jump(now(6, 1_001_000)),
                clock.jump(now(6, 1_005_000))
            ),
            (0, 0, 4_000)
        );
    }
}
