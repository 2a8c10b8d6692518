//! The latest events, for nodes that missed them.

use hivemind_types::ids::Index;
use hivemind_types::wire::event::LogEvent;
use imbl::Vector;
use serde::{Deserialize, Serialize};

/// The maximum size of the latest events in bytes.
pub(in crate::control) const MAX_TAIL_BYTES: usize = 256 << 10;

/// Consecutive events up to the last one. Clones share memory.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct StoredEvents {
    #[serde(with = "hivemind_types::wire::imbl_serde::list")]
    events: Vector<LogEvent>,
    bytes: usize,
}

impl StoredEvents {
    pub(super) fn push(&mut self, event: LogEvent) {
        self.bytes += event.payload.len();
        self.events.push_back(event);
        while self.bytes > MAX_TAIL_BYTES && self.events.len() > 1 {
            self.drop_first();
        }
    }

    fn drop_first(&mut self) {
        if let Some(first) = self.events.pop_front() {
            self.bytes -= first.payload.len();
        }
    }

    pub(super) fn compact(&mut self, floor: Index) {
        while self.events.front().is_some_and(|event| event.index < floor) {
            self.drop_first();
        }
    }

    pub(in crate::control) fn len(&self) -> usize {
        self.events.len()
    }

    /// The event at a position in the list, from 0.
    pub(in crate::control) fn at(&self, position: usize) -> Option<&LogEvent> {
        self.events.get(position)
    }

    pub(super) fn newest_first(&self) -> impl Iterator<Item = &LogEvent> {
        self.events.iter().rev()
    }

    /// The total size of the payloads in bytes.
    pub(super) fn bytes(&self) -> usize {
        self.bytes
    }

    pub(crate) fn to_vec(&self) -> Vec<LogEvent> {
        self.events.iter().cloned().collect()
    }

    /// Whether the events are consecutive, end at `last`, and have the stated size. Used to
    /// validate decoded data.
    pub(super) fn is_valid(&self, last: Index) -> bool {
        let consecutive = self
            .events
            .iter()
            .zip(self.events.iter().skip(1))
            .all(|(one, next)| next.index == one.index.next());
        let ends_well = self.events.back().is_none_or(|event| event.index == last);
        let counted = self
            .events
            .iter()
            .map(|event| event.payload.len())
            .sum::<usize>()
            == self.bytes;
        consecutive && ends_well && counted
    }
}
