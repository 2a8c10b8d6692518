//! What a group needs from the node on which it runs: time, randomness, timers and a network.

use std::time::Duration;

use hivemind_types::ids::{BootNonce, GroupId, NodeId};
use hivemind_types::keys::Keys;
use hivemind_types::settings::Settings;
use hivemind_types::time::{Now, Time};

use crate::{Channel, ComparisonMessage};

/// A transfer counts as running for this long after a report of progress: more than two intervals
/// of these reports.
const PROGRESS_LIFETIME: Duration = Duration::from_millis(500);

/// Progress prolongs a wait by at most this time. It may come from other frames, or from a peer
/// that sends slowly on purpose.
const MAX_EXTENSION: Duration = Duration::from_secs(120);

/// What a group may use while it handles an input. `M` is the type of messages between nodes.
pub trait Environment<M> {
    /// The time on both clocks. It does not change during an input.
    fn now(&self) -> Now;

    /// Identifies this start of the process.
    fn boot(&self) -> BootNonce;

    /// The settings of the node.
    fn settings(&self) -> &Settings;

    /// The keys of the node, which the group passes to its state machine.
    fn keys(&self) -> &dyn Keys;

    /// Draws a random number.
    fn random(&mut self) -> u64;

    /// Sets a timer. If the same timer is set twice, it fires twice.
    fn schedule(&mut self, at: Time, group: GroupId, timer: GroupTimer);

    /// Removes one timer that was set for this time. It is harmless if the timer still fires.
    fn cancel(&mut self, at: Time, group: GroupId, timer: GroupTimer);

    /// The time until the next tick. A node can shorten it, so that its groups tick together.
    fn tick_delay(&mut self) -> Duration;

    /// What the transport has measured on the link to a node.
    fn link(&self, node: NodeId) -> Link;

    /// False if all links have always been fast and idle.
    fn has_slow_links(&self) -> bool;

    /// Sends a message from [`StateMachine::wrap`](crate::StateMachine::wrap). It may get lost.
    fn transmit(&mut self, to: NodeId, channel: Channel, message: M);

    /// Sends a message for [`RaftGroup::handle_comparison`](crate::RaftGroup::handle_comparison).
    fn send_comparison(&mut self, group: GroupId, to: NodeId, message: ComparisonMessage);
}

/// A timer of a group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum GroupTimer {
    /// For [`RaftGroup::handle_tick_timer`](crate::RaftGroup::handle_tick_timer).
    Tick,
    /// For [`RaftGroup::handle_request_timer`](crate::RaftGroup::handle_request_timer).
    Requests,
}

/// Tracks whether a timer is set. Duplicate and early timers have no effect.
#[derive(Debug, Default)]
pub struct PendingTimer {
    due: Option<Time>,
}

impl PendingTimer {
    /// Sets the timer. Returns false if it was already set; otherwise the caller must schedule it.
    pub fn arm(&mut self, now: Time, delay: Duration) -> bool {
        let is_new = self.due.is_none();
        self.due.get_or_insert(now + delay);
        is_new
    }

    /// Whether the timer is due. If so, it is no longer set.
    pub fn fire(&mut self, now: Time) -> bool {
        self.due.take_if(|due| *due <= now).is_some()
    }
}

/// The way to one member. Without a report, it is fast and idle.
#[derive(Clone, Copy, Debug, Default)]
pub struct Link {
    /// The measured round-trip time.
    pub round_trip: Duration,
    /// When an incomplete frame last made progress, in either direction.
    pub progress_at: Option<Time>,
}

impl Link {
    /// When a response is overdue that was requested at `since`, and may take `timeout` on a fast
    /// link.
    pub fn overdue_at(self, since: Time, timeout: Duration) -> Time {
        let busy_until = self.progress_at.map_or(since, |at| at + PROGRESS_LIFETIME);
        // The exchange takes one round trip, and the repair of a lost packet two more.
        busy_until.clamp(since, since + MAX_EXTENSION) + timeout + self.round_trip * 3
    }

    /// Whether a frame that was sent at this time may still be on its way. Never true for a fast,
    /// idle link.
    pub fn may_carry(self, sent_at: Time, now: Time) -> bool {
        now < self.overdue_at(sent_at, Duration::ZERO)
    }

    /// Whether a transfer is running. That needs acknowledgements, so packets pass in both
    /// directions.
    pub fn is_busy(self, now: Time) -> bool {
        self.progress_at
            .is_some_and(|at| now.since(at) < PROGRESS_LIFETIME + self.round_trip * 2)
    }
}
