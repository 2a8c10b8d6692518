//! Lets a Raft group use the clock, the timers and the network of its node.

use std::time::Duration;

use hivemind_raft::{Channel, ComparisonMessage, Environment, GroupTimer, Link, PendingTimer};

use crate::context::Context;
use crate::ids::{BootNonce, GroupId, NodeId};
use crate::keys::Keys;
use crate::node_message::NodeMessage;
use crate::settings::Settings;
use crate::time::{Now, Time};
use crate::timers::Timer;

impl Environment<NodeMessage> for Context<'_> {
    fn now(&self) -> Now {
        self.now
    }

    fn boot(&self) -> BootNonce {
        self.boot
    }

    fn settings(&self) -> &Settings {
        self.settings
    }

    fn keys(&self) -> &dyn Keys {
        self.keys
    }

    fn random(&mut self) -> u64 {
        self.rng.next()
    }

    fn schedule(&mut self, at: Time, group: GroupId, timer: GroupTimer) {
        self.timers.set(at, node_timer(group, timer));
    }

    fn cancel(&mut self, at: Time, group: GroupId, timer: GroupTimer) {
        self.timers.cancel(at, node_timer(group, timer));
    }

    fn tick_delay(&mut self) -> Duration {
        let tick = self.settings.raft.tick;
        self.timers.align(tick, tick, self.now.time)
    }

    fn link(&self, node: NodeId) -> Link {
        self.timers.links.get(node)
    }

    fn has_slow_links(&self) -> bool {
        !self.timers.links.is_empty()
    }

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
    /// [`Timers::align`](crate::timers::Timers::align).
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
