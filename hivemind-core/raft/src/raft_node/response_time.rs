//! On the leader: how long a follower takes to respond. Appends and reads each have their own,
//! because only an append waits for a disk.

use std::time::Duration;

use hivemind_types::time::Time;

/// A longer delay counts as this one, so that a few quick responses outweigh one pause.
const MAX_DELAY: Duration = Duration::from_millis(32);

/// Times one message at a time. Messages have rising numbers, and a response covers the earlier
/// ones too.
///
/// The average spans about the last `ANSWERS` times.
#[derive(Debug, Default)]
pub(crate) struct ResponseTime<const ANSWERS: u32> {
    /// The message that is being timed, and when it left.
    timed: Option<(u64, Time)>,
    moving_average: Duration,
}

impl<const ANSWERS: u32> ResponseTime<ANSWERS> {
    pub(crate) fn on_sent(&mut self, number: u64, now: Time) {
        self.timed.get_or_insert((number, now));
    }

    pub(crate) fn on_answer(&mut self, number: u64, now: Time) {
        if let Some((_, since)) = self.timed.take_if(|(timed, _)| *timed <= number) {
            self.moving_average =
                (self.moving_average * (ANSWERS - 1) + now.since(since).min(MAX_DELAY)) / ANSWERS;
        }
    }

    /// It grows while the follower is silent, so a dead one is not chosen again.
    pub(crate) fn expected(&self, now: Time) -> Duration {
        self.timed.map_or(self.moving_average, |(_, since)| {
            self.moving_average.max(now.since(since))
        })
    }
}
