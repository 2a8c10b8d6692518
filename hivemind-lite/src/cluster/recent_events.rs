//! Collects the last events of the event log from all nodes of the process.

use std::collections::BTreeMap;
use std::sync::Arc;

use hivemind_core::ids::{Index, NodeId, NodeName, Position};
use hivemind_core::wire::event::Event;
use hivemind_runtime::AppliedEvent;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::display::RecentEvents;

/// Number of events to keep.
const MAX_EVENTS: usize = 50;
/// Number of member names to keep. They are also needed after the join is no longer among the
/// events.
const MAX_NAMES: usize = 1024;

/// The last events. All nodes report the same log, so each event is stored once.
#[derive(Debug, Default)]
pub(super) struct EventCollector {
    collected: Mutex<Collected>,
}

#[derive(Debug, Default)]
struct Collected {
    /// The events, and when the first node reported them.
    events: BTreeMap<Index, (Position, Instant, Arc<Event>)>,
    names: BTreeMap<NodeId, NodeName>,
}

impl EventCollector {
    pub(super) fn add(&self, applied: AppliedEvent) {
        let mut collected = self.collected.lock();
        if let Event::Joined { member, .. } = &*applied.event {
            collected.names.insert(member.node, member.name.clone());
            if collected.names.len() > MAX_NAMES {
                collected.names.pop_first();
            }
        }
        collected
            .events
            .entry(applied.position.index)
            .or_insert_with(|| (applied.position, Instant::now(), applied.event));
        if collected.events.len() > MAX_EVENTS {
            collected.events.pop_first();
        }
    }

    pub(super) fn read(&self) -> RecentEvents {
        let collected = self.collected.lock();
        let events = collected
            .events
            .values()
            .map(|(position, applied, event)| (*position, applied.elapsed(), event.clone()));
        RecentEvents {
            events: events.collect(),
            names: collected.names.clone(),
        }
    }
}
