//! The maps of a stream, and what a manifest has about them.

use hivemind_types::time::Timestamp;
use serde::{Deserialize, Serialize};

use super::Stream;
use super::history::Amount;
use super::record_map::Missing;
use crate::model::RevisionSet;
use crate::storage::{AnyMap, MapHead, Part, PartHead};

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

/// The work on the files of a stream that a node has not finished.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct LocalState {
    missing_revisions: RevisionSet,
    missing_count: u64,
    damaged_files: Vec<PartHead>,
    erased: u64,
}

impl Stream {
    pub(crate) fn maps(&self) -> [&dyn AnyMap; MAPS] {
        let [in_order, by_subject] = self.history.maps();
        let [ends, by_end] = self.lifetimes.maps();
        [
            &self.records.map,
            &self.newest,
            in_order,
            by_subject,
            ends,
            by_end,
        ]
    }

    pub(crate) fn maps_mut(&mut self) -> [&mut dyn AnyMap; MAPS] {
        let [in_order, by_subject] = self.history.maps_mut();
        let [ends, by_end] = self.lifetimes.maps_mut();
        [
            &mut self.records.map,
            &mut self.newest,
            in_order,
            by_subject,
            ends,
            by_end,
        ]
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
        let StreamManifest {
            bytes,
            next_ordinal,
            oldest_time,
            paused_ms,
            history_bytes,
            recent_history,
            maps,
        } = manifest;
        self.bytes = bytes;
        self.next_ordinal = next_ordinal;
        self.oldest_time = oldest_time;
        self.lifetimes.paused_ms = paused_ms;
        self.history.bytes = history_bytes;
        self.history.recent = recent_history;
        self.maps_mut()
            .into_iter()
            .zip(maps)
            .try_for_each(|(map, head)| map.restore(head))
    }

    pub(crate) fn local_state(&self) -> LocalState {
        let Missing {
            revisions,
            count,
            sources,
        } = &self.records.missing;
        let damaged_files = sources.iter().map(Part::head).collect();
        LocalState {
            missing_revisions: revisions.clone(),
            missing_count: *count,
            damaged_files,
            erased: self.erased,
        }
    }

    /// `None` if the state is malformed.
    pub(crate) fn restore_local_state(&mut self, state: LocalState) -> Option<()> {
        let sources = state
            .damaged_files
            .into_iter()
            .map(Part::from_head)
            .collect::<Option<_>>()?;
        self.records.missing = Missing {
            revisions: state.missing_revisions,
            count: state.missing_count,
            sources,
        };
        self.erased = state.erased;
        self.records
            .map
            .len()
            .checked_add(state.missing_count)
            .map(drop)
    }

    /// The number of entries in each map, with the missing records. Damage and its repair change
    /// none of them.
    pub(crate) fn counts(&self) -> [u64; MAPS] {
        let mut counts = self.maps().map(AnyMap::entries);
        counts[0] = self.records.len();
        counts
    }

    /// Whether the sizes of the maps fit each other.
    pub(crate) fn has_consistent_counts(&self) -> bool {
        let [_, subjects, history, history_by_subject, ends, by_end] =
            self.maps().map(AnyMap::entries);
        let has_all_records = match self.config.is_table {
            true => self.records.len() == subjects + history,
            false => self.records.len() >= subjects && history == 0,
        };
        let Amount {
            records: recent,
            bytes: recent_bytes,
        } = self.history.recent;
        let has_valid_sums = recent <= history
            && recent_bytes <= self.history.bytes
            && self.history.bytes <= self.bytes;
        has_all_records
            && has_valid_sums
            && history == history_by_subject
            && ends == by_end
            && ends <= subjects
    }
}
