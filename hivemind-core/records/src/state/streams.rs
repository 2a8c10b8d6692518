//! The streams of a region, with what each change must keep up to date: the revision, the total
//! sizes, and the topics of watchers.
//!
//! A write has two steps. [`Streams::change`] adds the records, and [`Streams::finish_writes`]
//! makes their revisions those of the region.

use std::ops::Deref;

use hivemind_types::time::Timestamp;
use serde::Serialize;

use super::revisions::Revisions;
use crate::model::clock_jumps::ClockJumps;
use crate::model::{
    ACME_TABLE, EVENTS, EffectHash, MAX_STREAMS, REGISTRY, RegionTopic, Revision, RevisionExt as _,
    SESSIONS_TABLE, StreamConfig, StreamName, Subject,
};
use crate::request::error::Fault;
use crate::request::{Refusal, Rules};
use crate::stream::Stream;
use crate::stream::consumer::Consumer;
use crate::stream::history::HistoryHead;
use crate::stream::map::StreamMap;

/// The maximum size of all consumers in bytes. Above it, new consumers are refused, and the others
/// track only [`MIN_CONSUMER_CAPACITY`] bytes of records.
pub(crate) const MAX_CONSUMER_BYTES: u64 = 64 << 20;
const MIN_CONSUMER_CAPACITY: u64 = 4 << 10;

/// All streams of a region. Readers use it as a [`StreamMap`].
#[derive(Clone, Debug)]
pub(crate) struct Streams {
    by_name: StreamMap,
    pub(crate) revisions: Revisions,
    rules: Rules,
    clock_jumps: ClockJumps,
    /// The size of all records in bytes.
    bytes: u64,
    /// The size of all consumers in bytes.
    consumer_bytes: u64,
    /// What has changed since [`Streams::take_changes`].
    changes: Vec<RegionTopic>,
    /// The sum of the hashes of all changes since this node has loaded the region.
    effects: u64,
}

impl Deref for Streams {
    type Target = StreamMap;

    fn deref(&self) -> &StreamMap {
        &self.by_name
    }
}

impl Streams {
    /// `None` if the sum of the sizes overflows.
    pub(super) fn new(by_name: StreamMap, revisions: Revisions, rules: Rules) -> Option<Self> {
        let bytes = by_name
            .values()
            .map(Stream::bytes)
            .try_fold(0, u64::checked_add)?;
        let consumer_bytes = by_name.values().map(Stream::consumer_bytes).sum();
        Some(Streams {
            by_name,
            revisions,
            rules,
            clock_jumps: ClockJumps::default(),
            bytes,
            consumer_bytes,
            changes: Vec::new(),
            effects: 0,
        })
    }

    /// One empty stream, under the first rules.
    pub(super) fn only(name: StreamName, stream: Stream) -> Self {
        let revisions = Revisions {
            last: stream.last,
            skipped: Vec::new(),
        };
        let mut by_name = StreamMap::default();
        by_name.insert(name, stream);
        Streams {
            by_name,
            revisions,
            rules: Rules::First,
            clock_jumps: ClockJumps::default(),
            bytes: 0,
            consumer_bytes: 0,
            changes: Vec::new(),
            effects: 0,
        }
    }

    /// The last revision.
    pub(crate) fn revision(&self) -> Revision {
        self.revisions.last
    }

    pub(crate) fn rules(&self) -> Rules {
        self.rules
    }

    pub(crate) fn clock_jumps(&self) -> &ClockJumps {
        &self.clock_jumps
    }

    pub(crate) fn set_clock_jumps(&mut self, jumps: ClockJumps) {
        for name in self.names() {
            self.by_name[&name].clock_jumps = jumps.clone();
        }
        self.note_effect(&jumps);
        self.clock_jumps = jumps;
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// A sum that each command changes alike on all voters.
    pub(crate) fn effects(&self) -> u64 {
        let mut sum = self.effects;
        EffectHash::new(self.revision().0)
            .number(self.len() as u64)
            .number(self.consumer_bytes)
            .add_to(&mut sum);
        sum
    }

    /// Adds what a command has stored besides records to [`Streams::effects`].
    pub(crate) fn note_effect(&mut self, stored: &impl Serialize) {
        EffectHash::new(self.revision().0)
            .value(stored)
            .add_to(&mut self.effects);
    }

    pub(crate) fn are_consumers_full(&self) -> bool {
        self.consumer_bytes >= MAX_CONSUMER_BYTES
    }

    /// The size up to which one consumer takes further records from its stream.
    pub(crate) fn consumer_capacity(&self) -> u64 {
        if self.are_consumers_full() {
            MIN_CONSUMER_CAPACITY
        } else {
            u64::MAX
        }
    }

    /// For changes that no size counts, such as those of file jobs and repairs.
    pub(crate) fn uncounted_mut(&mut self) -> &mut StreamMap {
        &mut self.by_name
    }

    /// Wakes the queries that wait for a topic.
    pub(crate) fn note_change(&mut self, topic: RegionTopic) {
        self.changes.push(topic);
    }

    pub(crate) fn take_changes(&mut self) -> Vec<RegionTopic> {
        std::mem::take(&mut self.changes)
    }

    /// Changes a stream, and updates the size of the region.
    pub(crate) fn change<T>(
        &mut self,
        name: &StreamName,
        change: impl FnOnce(&mut Stream) -> Result<T, Fault>,
    ) -> Result<T, Fault> {
        let stream = self
            .by_name
            .get_mut(name)
            .ok_or_else(|| Refusal::NoSuchStream {
                stream: name.clone(),
            })?;
        let bytes_before = stream.bytes();
        let removed_before = stream.removed_through;
        let effects_before = stream.effects();
        // A snapshot comes from outside, so a change need only keep the consistency that it finds.
        let was_consistent = cfg!(debug_assertions) && stream.has_consistent_counts();

        let changed = change(stream);
        // After a failed read, the replica drops this state.
        if was_consistent && !matches!(changed, Err(Fault::Unreadable(_))) {
            debug_assert!(
                stream.has_consistent_counts(),
                "the indexes of {name} fit its records"
            );
        }
        debug_assert!(
            stream.removed_through >= removed_before,
            "a removed record never returns"
        );

        if stream.removed_through > removed_before {
            let unblocked = stream
                .timed_consumers()
                .filter(|(_, consumer)| consumer.delays_any_through(stream.removed_through));
            self.changes.extend(
                unblocked
                    .map(|(consumer, _)| RegionTopic::Consumer(name.clone(), consumer.clone())),
            );
        }
        self.bytes = self.bytes + stream.bytes() - bytes_before;
        // Voters may differ in the calls that change nothing.
        let effects = stream.effects().wrapping_sub(effects_before);
        if effects != 0 {
            EffectHash::new(effects)
                .bytes(name.as_str().as_bytes())
                .add_to(&mut self.effects);
        }
        changed
    }

    /// Creates, changes or deletes a consumer, and updates the size of all consumers.
    pub(crate) fn change_consumer<T>(
        &mut self,
        stream: StreamName,
        consumer: StreamName,
        change: impl FnOnce(&mut Stream, &StreamName) -> Result<T, Fault>,
    ) -> Result<T, Fault> {
        let size = |streams: &Streams| {
            streams
                .get(&stream)
                .and_then(|stream| stream.consumers.get(&consumer))
                .map_or(0, Consumer::size)
        };
        let before = size(self);
        let changed = self.change(&stream, |stream| change(stream, &consumer))?;
        self.consumer_bytes = self.consumer_bytes + size(self) - before;
        let hash = self
            .get(&stream)
            .and_then(|stream| stream.consumers.get(&consumer))
            .map(Consumer::hash);
        self.note_effect(&(&stream, &consumer, hash));
        self.changes.push(RegionTopic::Consumer(stream, consumer));
        Ok(changed)
    }

    /// A stream has new records up to this revision. Returns their subjects.
    ///
    /// A record can end a session, so handlers call
    /// [`RegionData::finish_writes`](super::data::RegionData::finish_writes).
    pub(super) fn finish_writes(&mut self, name: &StreamName, last: Revision) -> Vec<Subject> {
        let before = std::mem::replace(&mut self.revisions.last, last);
        let Some(stream) = self.by_name.get_mut(name) else {
            return Vec::new();
        };
        let written = std::mem::take(&mut stream.written);
        debug_assert_eq!(
            last.0,
            before.0 + written.len() as u64,
            "revisions rise, and each new one has one record"
        );
        self.changes.reserve(written.len());
        self.changes
            .extend(RegionTopic::of_records(name, stream.config, &written));
        if stream
            .keys
            .as_ref()
            .is_some_and(|keys| keys.protected_since > before)
        {
            self.changes.push(RegionTopic::Stream(name.clone()));
        }
        written
    }

    /// Creates a stream, or changes its limits. If it `is_new`, it must not exist.
    pub(crate) fn configure(
        &mut self,
        name: StreamName,
        config: StreamConfig,
        is_new: bool,
        now: Timestamp,
    ) -> Result<(), Fault> {
        if self.contains_key(&name) {
            if is_new {
                return Err(Refusal::StreamExists { stream: name }.into());
            }
            self.change(&name, |stream| stream.configure(config, now))?;
            self.changes.push(RegionTopic::Stream(name));
            return Ok(());
        }
        let is_reserved = match name.as_str() {
            REGISTRY | EVENTS => self.rules >= Rules::Versions,
            SESSIONS_TABLE => self.rules >= Rules::Sessions,
            ACME_TABLE => true,
            _ => false,
        };
        if self.len() >= MAX_STREAMS && !is_reserved {
            return Err(Refusal::TooMany {
                what: "streams in this region".into(),
                limit: MAX_STREAMS as u64,
            }
            .into());
        }
        self.create(name, config);
        Ok(())
    }

    /// Creates a stream, also beyond [`MAX_STREAMS`].
    pub(crate) fn create(&mut self, name: StreamName, config: StreamConfig) {
        debug_assert!(!self.contains_key(&name), "a new stream replaces no other");
        let mut stream = Stream::new(config, self.revision(), self.rules >= Rules::Versions);
        stream.clock_jumps = self.clock_jumps.clone();
        stream.has_job_rules = self.rules >= Rules::Jobs;
        if self.rules >= Rules::Records3 {
            stream.begin_pacing();
        }
        if self.rules >= Rules::Sessions {
            stream.begin_key_state();
        }
        self.note_effect(&(&name, stream.config));
        self.by_name.insert(name.clone(), stream);
        self.changes.push(RegionTopic::Stream(name));
    }

    pub(crate) fn delete(&mut self, name: StreamName) -> Result<(), Refusal> {
        let deleted = self
            .by_name
            .remove(&name)
            .ok_or_else(|| Refusal::NoSuchStream {
                stream: name.clone(),
            })?;
        self.note_effect(&name);
        self.bytes -= deleted.bytes();
        self.consumer_bytes -= deleted.consumer_bytes();
        self.changes.push(RegionTopic::Stream(name));
        // If the stream is created again, readers of this one are behind its start.
        self.revisions.last = self.revision().next();
        Ok(())
    }

    /// Removes old records from the table that has the largest history.
    pub(crate) fn trim_history(&mut self, bytes: u64) -> Result<(), Fault> {
        let largest = self
            .by_name
            .iter()
            .max_by_key(|(_, stream)| stream.history_bytes());
        let Some((name, _)) = largest.filter(|(_, stream)| stream.history_bytes() > 0) else {
            return Ok(());
        };
        self.change(&name.clone(), |stream| Ok(stream.trim_history(bytes)?))
    }

    /// Moves all streams to newer rules.
    pub(super) fn begin_rules(&mut self, rules: Rules) {
        debug_assert!(rules > self.rules, "rules never go back");
        self.rules = rules;
        for name in self.names() {
            let stream = &mut self.by_name[&name];
            stream.is_upgraded = true;
            match rules {
                // Snapshots did not have this so far, so the voters may differ in it.
                Rules::Versions => stream.history.head = HistoryHead::complete_from(stream.last),
                Rules::Sessions => stream.begin_key_state(),
                Rules::Records3 => stream.begin_pacing(),
                Rules::Jobs => stream.begin_job_rules(),
                Rules::First => {}
            }
        }
    }

    /// Does nothing unless the region has the rules just before these.
    pub(crate) fn begin_job_rules(&mut self) {
        if self.rules == Rules::Records3 {
            self.begin_rules(Rules::Jobs);
        }
    }

    pub(super) fn postpone(&mut self, pause_ms: u64) {
        self.note_effect(&pause_ms);
        for name in self.names() {
            self.by_name[&name].postpone(pause_ms);
        }
    }

    /// Asserts what holds between two commands. It visits all streams and consumers, so it runs
    /// only for each snapshot.
    pub(crate) fn debug_assert_invariants(&self) {
        debug_assert_eq!(
            self.bytes,
            self.values().map(Stream::bytes).sum::<u64>(),
            "the size is the sum of the streams"
        );
        debug_assert_eq!(
            self.consumer_bytes,
            self.values().map(Stream::consumer_bytes).sum::<u64>(),
            "the size is the sum of the consumers"
        );
        debug_assert!(
            self.values()
                .all(|stream| stream.clock_jumps == self.clock_jumps),
            "all streams count the same time"
        );
        debug_assert!(
            self.values().all(|stream| stream.written.is_empty()),
            "each write is finished"
        );
        debug_assert!(
            self.values()
                .all(|stream| stream.is_upgraded == (self.rules >= Rules::Versions)),
            "each stream has the region's rules"
        );
        debug_assert!(
            self.values()
                .all(|stream| stream.is_paced == (self.rules >= Rules::Records3)),
            "each stream has the region's rules"
        );
        debug_assert!(
            self.values()
                .all(|stream| stream.has_job_rules == (self.rules >= Rules::Jobs)),
            "each stream has the region's rules"
        );
    }
}
