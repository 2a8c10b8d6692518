//! Measures whether events arrive in a burst. A single event is pushed; the events of a burst are
//! announced and pulled.

use std::collections::VecDeque;
use std::time::Duration;

use hivemind_types::time::Time;

/// The time over which events are counted.
const WINDOW: Duration = Duration::from_secs(1);

/// The times of the latest events: one more than the limit.
#[derive(Debug, Default)]
pub(super) struct EventRate {
    recent: VecDeque<Time>,
}

impl EventRate {
    /// An event arrived. `limit` is the number of events per second above which there is a burst.
    pub(super) fn add_event(&mut self, now: Time, limit: usize) {
        self.recent.push_back(now);
        while self.recent.len() > limit + 1 {
            self.recent.pop_front();
        }
    }

    /// Whether more than `limit` events arrived within the last second.
    pub(super) fn exceeds(&self, limit: usize, now: Time) -> bool {
        self.recent.len() > limit
            && self
                .recent
                .front()
                .is_some_and(|&first| now.since(first) < WINDOW)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(millis: u64) -> Time {
        Time::from_origin(Duration::from_millis(millis))
    }

    #[test]
    fn more_events_than_the_limit_within_a_second_are_a_burst() {
        let mut rate = EventRate::default();
        for event in 0..10 {
            rate.add_event(at(event * 100), 10);
        }
        assert!(
            !rate.exceeds(10, at(950)),
            "ten events do not exceed a limit of ten"
        );
        rate.add_event(at(990), 10);
        assert!(rate.exceeds(10, at(999)));
        assert!(
            !rate.exceeds(10, at(1_000)),
            "the first of them was one second ago"
        );
    }

    #[test]
    fn with_a_limit_of_zero_every_event_is_a_burst() {
        let mut rate = EventRate::default();
        assert!(!rate.exceeds(0, at(0)));
        rate.add_event(at(0), 0);
        assert!(rate.exceeds(0, at(1)));
    }
}
