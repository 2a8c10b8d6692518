//! Lets a Raft group use the clock, the timers and the network of its node.

use std::time::Duration;

use hivemind_raft::{Channel, ComparisonMessage, Environment, GroupTimer, Link, PendingTimer};
use hivemind_types::ids::{BootNonce, GroupId, NodeId};
use hivemind_types::keys::Keys;
use hivemind_types::settings::Settings;
use hivemind_types::time::{Now, Time};

use super::timers::Timer;
use crate::context::Context;
use crate::protocol::node_message::NodeMessage;

impl Environment<NodeMessage> for Context<'_> {
    #[inline]
    fn now(&self) -> Now {
        self.now
    }

    #[inline]
    fn boot(&self) -> BootNonce {
        self.boot
    }

    #[inline]
    fn settings(&self) -> &Settings {
        self.settings
    }

    #[inline]
    fn keys(&self) -> &dyn Keys {
        self.keys
    }

    #[inline]
    fn random(&mut self) -> u64 {
        self.rng.next()
    }

    #[inline]
    fn schedule(&mut self, at: Time, group: GroupId, timer: GroupTimer) {
        self.timers.set(at, node_timer(group, timer));
    }

    #[inline]
    fn cancel(&mut self, at: Time, group: GroupId, timer: GroupTimer) {
        self.timers.cancel(at, node_timer(group, timer));
    }

    #[inline]
    fn tick_delay(&mut self) -> Duration {
        let tick = self.settings.raft.tick;
        self.timers.align(tick, tick, self.now.time)
    }

    #[inline]
    fn link(&self, node: NodeId) -> Link {
        self.timers.links.get(node)
    }

    #[inline]
    fn has_slow_links(&self) -> bool {
        !self.timers.links.is_empty()
    }

    #[inline]
    fn transmit(&mut self, to: NodeId, channel: Channel, message: NodeMessage) {
        Context::transmit(self, to, channel, message);
    }

    fn send_comparison(&mut self, group: GroupId, to: NodeId, message: ComparisonMessage) {
        self.transmit(
            to,
            Channel::Ordered,
            NodeMessage::Comparison { group, message },
        );
    }
}

fn node_timer(group: GroupId, timer: GroupTimer) -> Timer {
    match timer {
        GroupTimer::Tick => Timer::RaftTick { group },
        GroupTimer::Requests => Timer::RaftRequests { group },
    }
}

impl Context<'_> {
    /// Sets and schedules a timer that repeats, unless it is set. See
    /// [`Timers::align`](super::timers::Timers::align).
    pub(crate) fn arm_periodic(
        &mut self,
        pending: &mut PendingTimer,
        period: Duration,
        timer: Timer,
    ) {
        let delay = self
            .timers
            .align(period, self.settings.raft.tick, self.now.time);
        if pending.arm(self.now.time, delay) {
            self.set_timer(delay, timer);
        }
    }
}
