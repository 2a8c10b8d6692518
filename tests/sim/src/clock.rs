//! The two clocks of a simulated node: a monotonic clock that drifts, and a wall clock that can
//! jump.

use std::time::Duration;

use hivemind_core::time::{Now, Time, Timestamp};

/// The wall clock at the start of virtual time: 2026-01-01T00:00:00Z.
const WALL_ORIGIN_MS: u64 = 1_767_225_600_000;
const MILLION: i128 = 1_000_000;

/// Converts the virtual time of the world to the clocks of one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct SimClock {
    /// How much faster than virtual time the monotonic clock runs, in parts per million. Negative:
    /// slower.
    drift_ppm: i32,
    /// Offset of the wall clock, in milliseconds.
    wall_offset_ms: i64,
    /// The virtual time that reverts of the machine have undone.
    reverted: Duration,
}

impl SimClock {
    /// Creates clocks whose monotonic clock runs `drift_ppm` parts per million fast, or slow if
    /// negative.
    pub fn with_drift(drift_ppm: i32) -> Self {
        SimClock {
            drift_ppm,
            ..SimClock::default()
        }
    }

    /// Moves the wall clock by `by_ms` milliseconds.
    pub fn jump(&mut self, by_ms: i64) {
        self.wall_offset_ms = self.wall_offset_ms.saturating_add(by_ms);
    }

    /// Sets both clocks back, as the revert of a virtual machine does.
    pub fn revert(&mut self, by: Duration) {
        self.reverted += by;
    }

    /// Returns both clocks at a virtual time.
    pub fn read(&self, virtual_time: Time) -> Now {
        let time = self.local_time(virtual_time - self.reverted);
        let wall = i128::from(WALL_ORIGIN_MS)
            + time.since_origin().as_millis() as i128
            + i128::from(self.wall_offset_ms);
        // A timestamp cannot be before 1970; the clock then stays at 0.
        Now {
            time,
            wall: Timestamp(u64::try_from(wall.max(0)).expect("virtual time stays below 2^64 ms")),
        }
    }

    fn local_time(&self, virtual_time: Time) -> Time {
        if self.drift_ppm == 0 {
            return virtual_time;
        }
        let nanos = virtual_time.since_origin().as_nanos() as i128;
        time(nanos + nanos * i128::from(self.drift_ppm) / MILLION)
    }

    /// Returns the first virtual time at which the monotonic clock shows `local` or more.
    pub fn to_virtual(&self, local: Time) -> Time {
        if self.drift_ppm == 0 {
            return local + self.reverted;
        }
        let nanos = local.since_origin().as_nanos() as i128;
        let guess = nanos * MILLION / (MILLION + i128::from(self.drift_ppm));
        // Both conversions round down, so the guess can be a few nanoseconds early. A timer must
        // never be early.
        let early = (guess - 2).max(0);
        let exact = (early..early + 6).find(|&nanos| self.local_time(time(nanos)) >= local);
        time(exact.expect("the guess is within two nanoseconds")) + self.reverted
    }
}

fn time(nanos: i128) -> Time {
    Time::from_origin(Duration::from_nanos(
        u64::try_from(nanos).expect("virtual time stays below 2^64 ns"),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timer_on_a_drifting_clock_is_due_at_the_exact_nanosecond() {
        for drift in [-500, -1, 0, 1, 50, 500, 100_000] {
            let clock = SimClock::with_drift(drift);
            for nanos in (0..5_000).chain(3_600_000_000_000..3_600_000_000_100) {
                let local = Time::from_origin(Duration::from_nanos(nanos));
                let due = clock.to_virtual(local);
                assert!(clock.read(due).time >= local, "{drift} {nanos}");
                assert!(
                    due == Time::ZERO || clock.read(due - Duration::from_nanos(1)).time < local,
                    "{drift} {nanos}"
                );
            }
        }
    }

    #[test]
    fn a_fast_clock_gains_time_and_a_jump_moves_only_the_wall_clock() {
        let mut clock = SimClock::with_drift(500);
        let hour = Time::from_origin(Duration::from_secs(3600));
        assert_eq!(
            clock.read(hour).time.since(hour),
            Duration::from_millis(1800)
        );
        let before = clock.read(hour);
        clock.jump(-60_000);
        assert_eq!(clock.read(hour).time, before.time);
        assert_eq!(clock.read(hour).wall.0 + 60_000, before.wall.0);
        clock.jump(i64::MIN);
        assert_eq!(
            clock.read(hour).wall,
            Timestamp(0),
            "a timestamp cannot be before 1970"
        );
    }
}
