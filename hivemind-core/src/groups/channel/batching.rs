//! Decides how long calls wait for further ones, to share a batch with them.
//!
//! Calls leave at once, because the leader joins the batches of all nodes. Only a burst waits, for
//! the next response.
//!
//! The exception is a crowd of callers *in step*: each calls again as soon as it has its response.
//! They are fastest in one batch, so they wait for each other. A node tries that when it has many
//! calls, and stops as soon as its callers turn out to be independent.

use std::time::Duration;

use crate::time::Time;

/// This many batches may leave between two responses. Each further one would cost more than it
/// saves, and use up the window of a slow link.
const EARLY_BATCHES: u32 = 3;
/// A batch on a fast network usually gets its response within this time, also under load.
const ANSWER_TIME: Duration = Duration::from_millis(4);
/// The smallest number of callers that wait for each other. One in this many may be out of step.
const CROWD: u32 = 8;
/// Callers in step call again within this time.
const RETURN_TIME: Duration = Duration::from_millis(1);
/// Many callers need this time each, because they take turns. That is about what an HTTP request
/// costs.
const RETURN_TIME_PER_CALLER: Duration = Duration::from_micros(60);
/// The waiting ends after this many batches in a row that were out of step. A crowd needs two to
/// come together.
const ATTEMPTS: u32 = 3;
/// The time until the next probe.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// No call waits longer.
const MAX_WAIT: Duration = Duration::from_millis(8);

#[derive(Debug, Default)]
pub(super) struct Batching {
    /// The number of calls since the last batch.
    waiting: u32,
    /// The number of calls whose responses are expected soon.
    unanswered: u32,
    /// When the last batch left.
    sent_at: Time,
    batches_since_answer: u32,
    /// The number of calls in these batches.
    calls_since_answer: u32,
    /// Set while callers wait for each other.
    crowd: Option<Crowd>,
    next_probe: Time,
}

/// What the callers have done since the last batch.
#[derive(Debug, Default)]
struct Crowd {
    /// The number of callers that have got a response, and have not called again.
    returning: u32,
    /// After this time, they are not expected any more.
    returned_by: Time,
    /// The number of calls that have followed no response.
    unexpected: u32,
    /// The number of earlier batches in a row that were out of step.
    failures: u32,
}

impl Batching {
    pub(super) fn on_call(&mut self) {
        self.waiting = self.waiting.saturating_add(1);
        match &mut self.crowd {
            Some(crowd) if crowd.returning > 0 => crowd.returning -= 1,
            Some(crowd) => crowd.unexpected = crowd.unexpected.saturating_add(1),
            None => {}
        }
    }

    pub(super) fn on_sent(&mut self, now: Time) {
        let calls = std::mem::take(&mut self.waiting);
        // Those calls take a slow link, or have failed.
        if now >= self.sent_at + ANSWER_TIME {
            self.unanswered = 0;
        }
        self.unanswered = self.unanswered.saturating_add(calls);
        self.sent_at = now;
        self.batches_since_answer = self.batches_since_answer.saturating_add(1);
        self.calls_since_answer = self.calls_since_answer.saturating_add(calls);
        let Some(crowd) = self.crowd.take() else {
            return;
        };
        let is_in_step = calls >= CROWD && crowd.returning.max(crowd.unexpected) <= calls / CROWD;
        let failures = if is_in_step { 0 } else { crowd.failures + 1 };
        if failures < ATTEMPTS {
            self.crowd = Some(Crowd {
                failures,
                ..Crowd::default()
            });
        } else {
            self.next_probe = now + PROBE_INTERVAL;
        }
    }

    /// One call has got its response.
    pub(super) fn on_answer(&mut self, now: Time) {
        if self.unanswered.saturating_add(self.waiting) >= CROWD && now >= self.next_probe {
            self.crowd.get_or_insert_default();
        }
        self.unanswered = self.unanswered.saturating_sub(1);
        self.batches_since_answer = 0;
        self.calls_since_answer = 0;
        if let Some(crowd) = &mut self.crowd {
            crowd.returning += 1;
            crowd.returned_by =
                now + (RETURN_TIME_PER_CALLER * crowd.returning).clamp(RETURN_TIME, ANSWER_TIME);
        }
    }

    /// When to send the calls that wait, unless more happens. The first one came at `first_call`.
    pub(super) fn end(&self, first_call: Time) -> Time {
        let answered_by = self.sent_at + ANSWER_TIME;
        let end = match &self.crowd {
            Some(crowd) => {
                let for_callers = (crowd.returning > 0).then_some(crowd.returned_by);
                let for_answers = (self.unanswered > 0).then_some(answered_by);
                for_callers.max(for_answers).unwrap_or_default()
            }
            // The batches grow with the load: each is as large as the earlier ones together.
            None if self.batches_since_answer < EARLY_BATCHES
                && self.waiting >= self.calls_since_answer =>
            {
                Time::ZERO
            }
            None => answered_by,
        };
        end.min(first_call + MAX_WAIT)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: Time = Time::ZERO;

    /// Makes calls one by one, and returns the sizes of the batches that leave meanwhile.
    fn call(batching: &mut Batching, calls: u32) -> Vec<u32> {
        let mut batches = Vec::new();
        for _ in 0..calls {
            batching.on_call();
            if batching.end(NOW) <= NOW {
                batches.push(batching.waiting);
                batching.on_sent(NOW);
            }
        }
        batches
    }

    /// Responds to all calls that have left, and returns their number.
    fn answer(batching: &mut Batching) -> u32 {
        let calls = batching.unanswered;
        for _ in 0..calls {
            batching.on_answer(NOW);
        }
        calls
    }

    fn in_step(callers: u32) -> Batching {
        let mut batching = Batching::default();
        assert_eq!(call(&mut batching, callers), [1, 1, 2]);
        for _ in 0..2 * ATTEMPTS {
            let answered = answer(&mut batching);
            assert_eq!(call(&mut batching, answered), [callers]);
        }
        batching
    }

    #[test]
    fn a_few_callers_never_wait_for_each_other() {
        let mut batching = Batching::default();
        for _ in 0..10 {
            assert_eq!(call(&mut batching, 2), [1, 1]);
            answer(&mut batching);
        }
    }

    #[test]
    fn the_wait_of_a_crowd_grows_with_its_size() {
        for (callers, wait) in [
            (CROWD, RETURN_TIME),
            (50, RETURN_TIME * 3),
            (1_000, ANSWER_TIME),
        ] {
            let mut batching = in_step(callers);
            answer(&mut batching);
            batching.on_call();
            assert_eq!(batching.end(NOW), NOW + wait, "{callers} callers");
        }
    }

    #[test]
    fn calls_that_follow_no_answer_end_the_waiting() {
        let mut batching = in_step(16);
        for _ in 0..ATTEMPTS {
            assert!(call(&mut batching, 16).is_empty());
            let answered = answer(&mut batching);
            assert_eq!(call(&mut batching, answered), [answered + 16]);
        }
        answer(&mut batching);
        assert_eq!(call(&mut batching, 1), [1]);
    }

    #[test]
    fn a_caller_that_stays_alone_waits_only_once_for_the_others() {
        let mut batching = in_step(64);
        answer(&mut batching);
        assert!(call(&mut batching, 1).is_empty());
        batching.on_sent(batching.end(NOW));
        answer(&mut batching);
        assert_eq!(call(&mut batching, 1), [1]);
    }
}
