//! Decides how long calls wait for further ones, to share a batch with them.
//!
//! A round of replication costs about as much for one call as for fifty. A lone call waits for nothing.

use std::time::Duration;

use crate::time::Time;

/// Callers that have got their answers together usually call again within this time.
const RETURN_TIME: Duration = Duration::from_millis(1);
/// Many callers need this time each, because they take turns. That is about what an HTTP request costs.
const RETURN_TIME_PER_CALLER: Duration = Duration::from_micros(60);
/// A batch on a fast network is usually answered within this time, also under load.
const ANSWER_TIME: Duration = Duration::from_millis(4);
/// No call waits longer.
const MAX_WAIT: Duration = Duration::from_millis(8);

#[derive(Debug, Default)]
pub(super) struct Gathering {
    /// The number of callers that have got an answer just now, and have not called again.
    returning: u32,
    /// After this time, they are not expected any more.
    returned_by: Time,
    /// When the last batch left, unless an answer has come since.
    sent_at: Option<Time>,
}

impl Gathering {
    pub(super) fn on_call(&mut self) {
        self.returning = self.returning.saturating_sub(1);
    }

    pub(super) fn on_sent(&mut self, now: Time) {
        self.sent_at = Some(now);
    }

    pub(super) fn on_answer(&mut self, now: Time) {
        if now >= self.returned_by {
            self.returning = 0;
        }
        self.returning = self.returning.saturating_add(1);
        self.returned_by = now + (RETURN_TIME_PER_CALLER * self.returning).clamp(RETURN_TIME, ANSWER_TIME);
        self.sent_at = None;
    }

    /// When to send the calls that wait, unless more happens. The first one came at `first_call`.
    pub(super) fn end(&self, first_call: Time) -> Time {
        let for_callers = (self.returning > 0).then_some(self.returned_by);
        let for_answer = self.sent_at.map(|sent_at| sent_at + ANSWER_TIME);
        for_callers.max(for_answer).unwrap_or_default().min(first_call + MAX_WAIT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn after_answers(callers: u32) -> Gathering {
        let mut gathering = Gathering::default();
        (0..callers).for_each(|_| gathering.on_answer(Time::ZERO));
        gathering
    }

    #[test]
    fn the_wait_grows_with_the_callers_and_ends_when_the_last_one_is_back() {
        for (callers, wait) in [(1, Duration::ZERO), (2, RETURN_TIME), (50, RETURN_TIME * 3), (1_000, ANSWER_TIME)] {
            let mut gathering = after_answers(callers);
            gathering.on_call();
            assert_eq!(gathering.end(Time::ZERO), Time::ZERO + wait, "{callers} callers");
            (1..callers).for_each(|_| gathering.on_call());
            assert_eq!(gathering.end(Time::ZERO), Time::ZERO, "{callers} callers");
        }
    }

    #[test]
    fn a_caller_that_stays_alone_waits_only_once_for_the_others() {
        let mut gathering = after_answers(64);
        gathering.on_call();
        let now = gathering.end(Time::ZERO);
        gathering.on_sent(now);
        gathering.on_answer(now);
        gathering.on_call();
        assert!(gathering.end(now) <= now);
    }
}
