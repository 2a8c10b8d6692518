//! The maps of a stream, and what a manifest has about them.

use hivemind_types::time::Timestamp;
use serde::{Deserialize, Serialize};

use super::Stream;
use crate::history::Amount;
use crate::store::{AnyMap, MapHead};

/// The number of maps of a stream.
const MAPS: usize = 6;

/// The maps of a stream, and the sums that a snapshot without files leaves to its reader.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct StreamManifest {
    bytes: u64,
    next_ordinal: u64,
    oldest_time: Timestamp,
    paused_ms: u64,
    history_bytes: u64,
    recent_history: Amount,
    maps: [MapHead; MAPS],
}

impl Stream {
    pub(crate) fn maps(&self) -> [&dyn AnyMap; MAPS] {
        let ([in_order, by_subject], [ends, by_end]) = (self.history.maps(), self.lifetimes.maps());
        [&self.records, &self.newest, in_order, by_subject, ends, by_end]
    }

    pub(crate) fn maps_mut(&mut self) -> [&mut dyn AnyMap; MAPS] {
        let ([in_order, by_subject], [ends, by_end]) = (self.history.maps_mut(), self.lifetimes.maps_mut());
        [&mut self.records, &mut self.newest, in_order, by_subject, ends, by_end]
    }

    pub(crate) fn manifest(&self) -> StreamManifest {
        StreamManifest {
            bytes: self.bytes,
            next_ordinal: self.next_ordinal,
            oldest_time: self.oldest_time,
            paused_ms: self.lifetimes.paused_ms,
            history_bytes: self.history.bytes,
            recent_history: self.history.recent,
            maps: self.maps().map(AnyMap::head),
        }
    }

    /// Fills a stream without records. `None` if the manifest is malformed.
    pub(crate) fn restore(&mut self, manifest: StreamManifest) -> Option<()> {
        let StreamManifest { bytes, next_ordinal, oldest_time, paused_ms, history_bytes, recent_history, maps } = manifest;
        (self.bytes, self.next_ordinal, self.oldest_time, self.lifetimes.paused_ms) = (bytes, next_ordinal, oldest_time, paused_ms);
        (self.history.bytes, self.history.recent) = (history_bytes, recent_history);
        self.maps_mut().into_iter().zip(maps).try_for_each(|(map, head)| map.restore(head))
    }
}
