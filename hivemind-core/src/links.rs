//! What the transport has measured on the connections of this node. Deadlines follow it, so that a slow peer does not count as a failed one.

use std::time::Duration;

use imbl::OrdMap;

use crate::ids::NodeId;
use crate::time::Time;

/// The maximum number of links to remember. Those of the oldest members are forgotten first.
const MAX_LINKS: usize = 16_384;

/// The way to one member. Without a report, it is fast and idle.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Link {
    pub(crate) round_trip: Duration,
    /// When an incomplete frame last made progress, in either direction.
    pub(crate) progress_at: Option<Time>,
}

impl Link {
    /// Whether a large frame is on its way.
    pub(crate) fn is_busy(&self, now: Time) -> bool {
        self.progress_at.is_some_and(|at| now.since(at) < Duration::from_millis(500) + self.round_trip * 2)
    }
}

/// The links to all members. Cheap to clone.
#[derive(Clone, Debug, Default)]
pub(crate) struct Links(OrdMap<NodeId, Link>);

impl Links {
    pub(crate) fn get(&self, node: NodeId) -> Link {
        self.0.get(&node).copied().unwrap_or_default()
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// See [`MachineInput::Link`](crate::machine::MachineInput::Link).
    pub(crate) fn report(&mut self, node: NodeId, round_trip: Duration, has_progress: bool, now: Time) {
        let progress_at = if has_progress { Some(now) } else { self.get(node).progress_at };
        self.0.insert(node, Link { round_trip, progress_at });
        if self.0.len() > MAX_LINKS {
            self.0 = self.0.without_min().1;
        }
    }
}
