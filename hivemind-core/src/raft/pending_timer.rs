//! Remembers that a timer is set, so that it is not set twice.

use std::time::Duration;

use crate::context::Context;
use crate::time::Time;
use crate::timers::Timer;

/// Tracks whether a timer is set. Duplicate and early timers have no effect.
#[derive(Debug, Default)]
pub(crate) struct PendingTimer {
    due: Option<Time>,
}

impl PendingTimer {
    /// Sets the timer. Returns false if it was already set; otherwise the caller must schedule it.
    pub(crate) fn arm(&mut self, now: Time, delay: Duration) -> bool {
        let is_new = self.due.is_none();
        self.due.get_or_insert(now + delay);
        is_new
    }

    /// Sets and schedules a timer that repeats, unless it is set. See
    /// [`Timers::align`](crate::timers::Timers::align).
    pub(crate) fn arm_periodic(&mut self, period: Duration, timer: Timer, ctx: &mut Context<'_>) {
        let delay = ctx
            .timers
            .align(period, ctx.settings.raft.tick, ctx.now.time);
        if self.arm(ctx.now.time, delay) {
            ctx.set_timer(delay, timer);
        }
    }

    /// Whether the timer is due. If so, it is no longer set.
    pub(crate) fn fire(&mut self, now: Time) -> bool {
        self.due.take_if(|due| *due <= now).is_some()
    }
}
