//! How late a simulated process handles its inputs: slowly, in bursts, or not at all for a while.

use std::time::Duration;

use hivemind_core::time::Time;

/// A period in which a process runs only in bursts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Starvation {
    since: Time,
    until: Time,
    /// Length of each burst.
    burst: Duration,
    /// Pause after each burst.
    pause_length: Duration,
}

/// The delays of one process. The default handles every input at once.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ProcessDelay {
    /// End of the current pause.
    paused_until: Time,
    /// Delay of each input, and the end of this delay.
    delay: Option<(Duration, Time)>,
    starved: Option<Starvation>,
    /// The latest time to which an input was deferred. Later inputs must not overtake it.
    deferred_until: Time,
}

impl ProcessDelay {
    /// Pauses the process until `until`.
    pub fn pause(&mut self, until: Time) {
        self.paused_until = self.paused_until.max(until);
    }

    /// Delays each input by `by`, until `until`.
    pub fn slow_down(&mut self, by: Duration, until: Time) {
        self.delay = Some((by, until));
    }

    /// Between `since` and `until`, the process repeatedly runs for `burst` and then pauses for
    /// `pause_length`.
    pub fn starve(&mut self, since: Time, until: Time, burst: Duration, pause_length: Duration) {
        self.starved = Some(Starvation {
            since,
            until,
            burst,
            pause_length,
        });
    }

    /// Removes all delays, for a new process.
    pub fn reset(&mut self) {
        *self = ProcessDelay::default();
    }

    /// Ends all delays. Inputs that were deferred keep their time.
    pub fn recover(&mut self) {
        *self = ProcessDelay {
            deferred_until: self.deferred_until,
            ..ProcessDelay::default()
        };
    }

    /// Returns the time to which an input that arrives at `now` is deferred, or `None` if it is
    /// handled at once. An input that `was_deferred` before is deferred again only by a pause that
    /// began meanwhile.
    pub fn defer(&mut self, now: Time, was_deferred: bool) -> Option<Time> {
        let until = match (self.stalled_until(now), self.delay) {
            (Some(end), _) => end,
            (None, _) if was_deferred => return None,
            (None, Some((by, until))) if now < until => now + by,
            (None, _) if now < self.deferred_until => self.deferred_until,
            (None, _) => return None,
        };
        self.deferred_until = self.deferred_until.max(until);
        Some(self.deferred_until)
    }

    /// Returns the end of the current pause, if the process is paused at `now`.
    pub fn stalled_until(&self, now: Time) -> Option<Time> {
        if now < self.paused_until {
            return Some(self.paused_until);
        }
        let starved = self
            .starved
            .filter(|starved| now >= starved.since && now < starved.until)?;
        let cycle = (starved.burst + starved.pause_length)
            .max(Duration::from_nanos(1))
            .as_nanos();
        let into = now.since(starved.since).as_nanos() % cycle;
        let left = Duration::from_nanos(u64::try_from(cycle - into).expect("a cycle of seconds"));
        (into >= starved.burst.as_nanos()).then(|| now + left)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> Time {
        Time::from_origin(Duration::from_millis(millis))
    }

    #[test]
    fn a_starved_process_runs_in_bursts() {
        let mut process = ProcessDelay::default();
        process.starve(
            at(1000),
            at(4000),
            Duration::from_millis(100),
            Duration::from_millis(900),
        );
        let paused_until: Vec<_> = [999, 1000, 1099, 1100, 1999, 2000, 2500, 4000]
            .map(|millis| process.stalled_until(at(millis)))
            .to_vec();
        let expected = [
            None,
            None,
            None,
            Some(at(2000)),
            Some(at(2000)),
            None,
            Some(at(3000)),
            None,
        ];
        assert_eq!(paused_until, expected);
    }

    #[test]
    fn a_pause_defers_every_input_and_a_slow_process_delays_each() {
        let mut process = ProcessDelay::default();
        process.pause(at(500));
        process.slow_down(Duration::from_millis(30), at(900));
        assert_eq!(process.defer(at(10), false), Some(at(500)));
        assert_eq!(
            process.defer(at(500), true),
            None,
            "a deferred input is handled when the pause ends"
        );
        assert_eq!(process.defer(at(500), false), Some(at(530)));
        assert_eq!(process.defer(at(900), false), None);
    }

    #[test]
    fn no_input_overtakes_a_deferred_one() {
        let mut process = ProcessDelay::default();
        process.slow_down(Duration::from_millis(30), at(900));
        assert_eq!(process.defer(at(899), false), Some(at(929)));
        assert_eq!(
            process.defer(at(901), false),
            Some(at(929)),
            "the delay is over, but an earlier input still waits"
        );
        assert_eq!(process.defer(at(930), false), None);
    }
}
