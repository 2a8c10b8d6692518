//! Decides how long calls wait for further ones, to share a batch with them.
//!
//! A round of replication costs about as much for one call as for fifty. A lone call waits for nothing.

use std::time::Duration;

use crate::time::Time;

/// Callers that have got their answers together usually call again within this time.
const RETURN_TIME: Duration = Duration::from_millis(1);
/// A batch on a fast network is usually answered within this time, also under load. No call waits longer.
const MAX_WAIT: Duration = Duration::from_millis(4);

#[derive(Debug, Default)]
pub(super) struct Gathering {
    /// The number of callers that have got an answer just now, and have not called again.
    returning: usize,
    answered_at: Time,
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
        if now.since(self.answered_at) >= RETURN_TIME {
            self.returning = 0;
        }
        self.returning += 1;
        self.answered_at = now;
        self.sent_at = None;
    }

    /// When to send the calls that wait, unless more happens. The first one came at `first_call`.
    pub(super) fn end(&self, first_call: Time) -> Time {
        let for_callers = (self.returning > 0).then(|| self.answered_at + RETURN_TIME);
        let for_answer = self.sent_at.map(|sent_at| sent_at + MAX_WAIT);
        for_callers.max(for_answer).unwrap_or_default().min(first_call + MAX_WAIT)
    }
}
