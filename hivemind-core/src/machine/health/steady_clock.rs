//! Knows since when the wall clock of this node has been *steady*: it has not jumped by more than a
//! day, also not across a restart.
//!
//! A steady clock has seen that time pass, so it can confirm the date for a region. Agreement
//! proves less: after a blackout, all clocks of a ship can have the same error. But a clock that
//! agrees with a steady one is as good as that one.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use hivemind_membership::context::{Context, Outbox};
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::storage::{STEADY_CLOCK_KEY, Write};
use hivemind_records::{KnownDate, MAX_CLOCK_STEP_MS};

use super::clock_monitor::TOLERANCE_MS;
use crate::ids::NodeId;
use crate::node_message::{ClockMessage, NodeMessage};
use crate::time::{Now, Time, Timestamp};
use crate::wire::codec;

/// The date in the cache is at most this old, in milliseconds. Without it, each restart of an idle
/// region would look like a jump.
const SAVE_INTERVAL_MS: u64 = MAX_CLOCK_STEP_MS / 4;
const _: () = assert!(
    SAVE_INTERVAL_MS < MAX_CLOCK_STEP_MS,
    "the age of the saved date alone is not a jump"
);
/// The time between two requests to one member.
const REQUEST_INTERVAL: Duration = Duration::from_mins(5);

#[derive(Debug)]
pub(crate) struct SteadyClock {
    since: Timestamp,
    /// The clocks at the last input.
    last: Now,
    /// The date in the cache, or else that of the start.
    saved: Timestamp,
    /// The members that were asked within [`REQUEST_INTERVAL`].
    asked: BTreeMap<NodeId, Time>,
}

impl SteadyClock {
    /// Continues with what the cache has. Without that, the clock is steady from now on.
    pub(crate) fn restore(cache: &[(Bytes, Bytes)], now: Now) -> Self {
        let entry = cache.iter().find(|(key, _)| *key == STEADY_CLOCK_KEY);
        let saved = entry.and_then(|(_, value)| codec::decode::<KnownDate, 64>(value).ok());
        let KnownDate { date, steady_since } = saved.unwrap_or(KnownDate {
            date: now.wall,
            steady_since: now.wall,
        });
        // No monotonic clock has measured the time since the stop, so all of it counts as one step.
        let mut clock = SteadyClock {
            since: steady_since,
            last: Now { wall: date, ..now },
            saved: date,
            asked: BTreeMap::new(),
        };
        clock.observe(now);
        clock
    }

    /// Call this for each input.
    pub(crate) fn observe(&mut self, now: Now) {
        let elapsed_ms = now
            .time
            .since(self.last.time)
            .as_secs()
            .saturating_mul(1000);
        if now
            .wall
            .0
            .abs_diff(self.last.wall.0.saturating_add(elapsed_ms))
            > MAX_CLOCK_STEP_MS
        {
            self.since = now.wall;
            // Their responses were compared with the former date, so they may be asked again at
            // once.
            self.asked.clear();
        }
        self.last = now;
    }

    pub(crate) fn date(&self) -> KnownDate {
        KnownDate {
            date: self.last.wall,
            steady_since: self.since,
        }
    }

    pub(crate) fn save_if_due(&mut self, out: &mut Outbox) {
        if self.last.wall.0.abs_diff(self.saved.0) >= SAVE_INTERVAL_MS {
            self.saved = self.last.wall;
            out.writes
                .push(Write::cached(STEADY_CLOCK_KEY, &self.date()));
        }
    }

    /// Asks members since when their clocks have been steady.
    pub(crate) fn ask(&mut self, members: impl Iterator<Item = NodeId>, ctx: &mut Context<'_>) {
        let now = ctx.now.time;
        self.asked
            .retain(|_, asked| now.since(*asked) < REQUEST_INTERVAL);
        for member in members {
            self.asked.entry(member).or_insert_with(|| {
                ctx.transmit(
                    member,
                    Channel::Ordered,
                    NodeMessage::Clock(ClockMessage::DateWanted),
                );
                now
            });
        }
    }

    pub(crate) fn handle_message(
        &mut self,
        from: NodeId,
        message: ClockMessage,
        ctx: &mut Context<'_>,
    ) {
        match message {
            ClockMessage::DateWanted => ctx.transmit(
                from,
                Channel::Ordered,
                NodeMessage::Clock(ClockMessage::Date(self.date())),
            ),
            ClockMessage::Date(other) => {
                let agrees = other.date.0.abs_diff(self.last.wall.0) <= TOLERANCE_MS;
                // A confirmed date deletes records, so only the members that this node has chosen
                // may confirm it.
                if agrees && self.asked.contains_key(&from) {
                    self.since = self.since.min(other.steady_since);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_steady_clocks_is_as_released() {
        let format = hivemind_types::testing::Format::new("steady-clock", 1_u8);
        format
            .with::<KnownDate>("Date")
            .with_bytes("key", STEADY_CLOCK_KEY)
            .assert_unchanged();
    }
}
