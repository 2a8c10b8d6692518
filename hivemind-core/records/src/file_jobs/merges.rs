//! Chooses the files that are written again: to have fewer, to free space, to erase removed
//! records, or to get the latest layout.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_types::time::Time;

use super::{Failure, FileJobs, Outcome, start_job};
use crate::model::StreamName;
use crate::storage::{AnyMap, DISK_RESERVE, FileId, Merge, Part, most_wasteful};
use crate::stream::map::{MapName, StreamMap};

/// The minimum time between a merge and the conversion of a file. It leaves the disk to the writes.
const CONVERSION_PAUSE: Duration = Duration::from_secs(1);

#[derive(Clone, Default)]
pub(super) struct Merges {
    running: Option<(Choice, Outcome<Merge>)>,
    pub(super) failure: Failure,
    next_conversion: Time,
    /// The files whose removed records must leave the disk.
    pub(super) to_erase: BTreeSet<FileId>,
    /// The purges of each stream that are complete when these files are gone.
    purges: Vec<(StreamName, u64)>,
}

#[derive(Clone)]
struct Choice {
    map: MapName,
    has_filters: bool,
    inputs: Vec<Part>,
}

impl Choice {
    fn new(((name, slot), map): ((&StreamName, usize), &dyn AnyMap), inputs: &[Part]) -> Self {
        Choice {
            map: (name.clone(), slot),
            has_filters: map.has_filters(),
            inputs: inputs.to_vec(),
        }
    }
}

impl Merges {
    pub(super) fn is_running(&self) -> bool {
        self.running.is_some()
    }
}

impl FileJobs {
    fn merge(&mut self, now: Time, choose: impl FnOnce(&FileJobs) -> Option<Choice>) {
        if self.merges.is_running() || !self.merges.failure.allows_start(now) {
            return;
        }
        let Some(choice) = choose(self) else {
            // The merge that has failed is not necessary any more.
            self.merges.failure = Failure::default();
            return;
        };
        let Choice {
            inputs,
            has_filters,
            ..
        } = choice.clone();
        let layout = self.layout;
        self.merges.running = Some((
            choice,
            start_job(&self.files, move |files| {
                Merge::run(inputs, has_filters, layout, files)
            }),
        ));
    }

    pub(super) fn finish_merge(&mut self, streams: &mut StreamMap, now: Time) {
        let Some((choice, outcome)) = self
            .merges
            .running
            .take_if(|(_, outcome)| outcome.get().is_some())
        else {
            return;
        };
        if let (Ok(merge), Some(map)) = (outcome.wait(), streams.map_mut(&choice.map)) {
            map.finish_merge(merge);
            // Without a new snapshot, an idle region would convert its last files again after each
            // start.
            let is_unconverted = |part: &Part| part.layout() < self.layout;
            self.is_outdated |=
                choice.inputs.iter().any(is_unconverted) && !streams.parts().any(is_unconverted);
        }
        self.merges.next_conversion = now + CONVERSION_PAUSE;
        self.merges.failure = match outcome.wait() {
            // A file that cannot be read is repaired, and has a problem of its own.
            Err(error) if !choice.inputs.iter().any(Part::is_suspect) => {
                Failure(Some((error.clone(), now)))
            }
            _ => Failure(None),
        };
    }

    pub(super) fn start_merge(&mut self, streams: &StreamMap, now: Time) {
        self.merge(now, |jobs| {
            jobs.merge_for_searches(streams, |_| true)
                .or_else(|| jobs.merge_for_removed(streams))
                .or_else(|| jobs.merge_for_layout(streams, now))
        });
    }

    pub(super) fn start_index_merge(&mut self, streams: &StreamMap, now: Time) {
        self.merge(now, |jobs| {
            jobs.merge_for_searches(streams, |map| map.has_filters())
        });
    }

    fn merge_for_searches(
        &self,
        streams: &StreamMap,
        may_merge: impl Fn(&dyn AnyMap) -> bool,
    ) -> Option<Choice> {
        let candidates = streams
            .maps()
            .filter(|(_, map)| may_merge(*map))
            .map(|map| (map, map.1.choose_merge(self.files.sizes())));
        let fits = |inputs: &[Part]| {
            inputs.iter().map(Part::bytes).sum::<u64>() < self.files.room_with_reserve()
        };
        let possible = candidates.filter(|(_, inputs)| {
            !inputs.is_empty() && fits(inputs) && !inputs.iter().any(Part::is_suspect)
        });
        possible
            .max_by_key(|(_, inputs)| inputs.len())
            .map(|(map, inputs)| Choice::new(map, inputs))
    }

    fn merge_for_removed(&self, streams: &StreamMap) -> Option<Choice> {
        let free_space = self.files.room_with_reserve();
        let mut parts = streams
            .maps()
            .flat_map(|map| map.1.parts().iter().map(move |part| (map, part)))
            .filter(|(_, part)| !part.is_suspect() && part.bytes() < free_space);
        let (map, part) = if !self.merges.to_erase.is_empty() {
            parts
                .find(|(_, part)| part.has_removed() && self.merges.to_erase.contains(&part.id()))?
        } else if self.files.room() < DISK_RESERVE as i64 / 4 {
            most_wasteful(parts)?
        } else {
            return None;
        };
        Some(Choice::new(map, std::slice::from_ref(part)))
    }

    fn merge_for_layout(&self, streams: &StreamMap, now: Time) -> Option<Choice> {
        if now < self.merges.next_conversion {
            return None;
        }
        // A conversion can wait, so it must not take the space of new records.
        let fits = |part: &Part| self.files.room() / 4 > part.bytes() as i64;
        streams.maps().find_map(|map| {
            let part = map
                .1
                .parts()
                .iter()
                .find(|part| part.layout() < self.layout && !part.is_suspect() && fits(part))?;
            Some(Choice::new(map, std::slice::from_ref(part)))
        })
    }

    /// Has the files erased that may have purged values. After that, the snapshot and the log must
    /// follow.
    pub(super) fn poll_purges(&mut self, streams: &mut StreamMap) {
        let merges = &mut self.merges;
        if !merges.to_erase.is_empty() {
            merges.to_erase = streams
                .parts()
                .filter(|part| part.has_removed())
                .map(Part::id)
                .filter(|id| merges.to_erase.contains(id))
                .collect();
            self.is_outdated |= merges.to_erase.is_empty();
        }
        // A job that runs may be writing the values to another file.
        if !self.merges.to_erase.is_empty() || !self.is_idle() {
            return;
        }
        for (name, purges) in std::mem::take(&mut self.merges.purges) {
            if let Some(stream) = streams.get_mut(&name) {
                stream.erased = purges.min(stream.purges);
            }
            self.is_outdated = true;
        }
        for (name, stream) in streams
            .iter()
            .filter(|(_, stream)| stream.erased < stream.purges)
        {
            // The limits may have removed older values of the key, which no index names any more.
            self.merges.to_erase.extend(
                stream
                    .records
                    .map
                    .parts()
                    .iter()
                    .filter(|part| part.has_removed())
                    .map(Part::id),
            );
            self.merges.purges.push((name.clone(), stream.purges));
        }
    }
}
