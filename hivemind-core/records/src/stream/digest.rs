//! Hashes the logical content of a stream, a limited amount at a time.

use std::ops::Bound::{Excluded, Unbounded};

use hivemind_types::StreamDigest;
use hivemind_types::time::Timestamp;
use serde::Serialize;

use super::Stream;
use super::stored::Newest;
use crate::model::{
    Attributes, RangeSums, Record, Revision, RevisionExt as _, RevisionSetExt as _, hash_of,
    hash_of_all,
};
use crate::storage::{Key, Map, ReadError, Value};

/// Reading and hashing an entry takes about as long as this many further bytes.
const ENTRY_COST: u64 = 512;

/// Covers what never changes in a record, so not its [end](Stream::last_end_of).
pub(super) fn hash_of_record(record: &Record, attributes: Attributes) -> u64 {
    let Record {
        revision,
        subject,
        body,
        author,
        time,
        expires: _,
        is_deletion,
    } = record;
    hash_of(&(
        revision,
        subject,
        body,
        author,
        time,
        is_deletion,
        attributes.at(*revision),
    ))
}

impl Stream {
    /// The end in a stored record, if readers see it. While a TTL runs, its map has the end, and
    /// each voter may store another one.
    pub(super) fn last_end_of(&self, record: &Record) -> Result<Option<Timestamp>, ReadError> {
        let Some(end) = record.expires else {
            return Ok(None);
        };
        Ok(self
            .lifetimes
            .end_of(record.revision)?
            .is_none()
            .then_some(end))
    }

    /// About the budget that a whole scan spends.
    pub(crate) fn scan_cost(&self) -> u64 {
        self.bytes + ENTRY_COST * self.counts().iter().sum::<u64>()
    }

    /// The pattern names each field, so that a new one cannot be forgotten.
    fn hash_of_head(&self) -> u64 {
        let Stream {
            config,
            records,
            history,
            versions,
            is_upgraded,
            is_paced,
            summed_after,
            gaps,
            purges,
            bytes,
            keys,
            last,
            removed_through,
            consumers,
            // The scan reads these.
            newest: _,
            lifetimes: _,
            // Each voter has its own.
            next_ordinal: _,
            swept_at: _,
            erased: _,
            oldest_time: _,
            // These follow from the rest, or last for one command.
            caught_up: _,
            timed: _,
            has_job_rules: _,
            clock_jumps: _,
            written: _,
            written_effects: _,
            chunk: _,
        } = self;
        let settings = (config, versions, is_upgraded, is_paced, summed_after);
        let counters = (last, removed_through, bytes, purges, gaps, &records.lost);
        // The first format of snapshots does not have the head of the history.
        let history = is_upgraded.then_some((history.head, history.bytes, history.recent));
        let consumers = hash_of_all(
            consumers
                .iter()
                .map(|(name, consumer)| (name, consumer, consumer.is_caught_up)),
        );
        hash_of(&(settings, counters, history, keys, consumers))
    }
}

#[derive(Clone, Copy, Serialize)]
enum Index {
    Subjects,
    History,
    HistoryBySubject,
    Lifetimes,
    LifetimesByEnd,
}

/// How far a map is read: the highest key so far, encoded.
#[derive(Clone, Default)]
struct Position(Option<Vec<u8>>);

impl Position {
    /// Visits the next entries until the budget is spent. `visit` returns the bytes that it has
    /// read. Returns whether the map has ended.
    fn read<K: Key, V: Value>(
        &mut self,
        map: &Map<K, V>,
        budget: &mut u64,
        mut visit: impl FnMut(&K, V) -> Result<u64, ReadError>,
    ) -> Result<bool, ReadError> {
        let mut highest = self.0.take().and_then(|encoded| K::read(&encoded));
        for entry in map.once_from(highest.clone().map_or(Unbounded, Excluded)) {
            let (key, value) = entry?;
            let cost = ENTRY_COST + key.memory() + visit(&key, value)?;
            *budget = budget.saturating_sub(cost);
            // An earlier version may have kept a misplaced block. Its keys must not lead the scan
            // in a circle.
            if highest.as_ref().is_some_and(|highest| key <= *highest) {
                continue;
            }
            if *budget == 0 {
                key.write(self.0.insert(Vec::new()));
                return Ok(false);
            }
            highest = Some(key);
        }
        Ok(true)
    }
}

/// A digest in the making.
#[derive(Clone)]
pub(crate) struct StreamScan {
    pub(crate) digest: StreamDigest,
    max_ranges: usize,
    /// The indexes that are left, the current one last. The records follow them.
    indexes: Vec<Index>,
    position: Position,
    last_read: Revision,
}

impl StreamScan {
    pub(crate) fn new(stream: &Stream, max_ranges: usize) -> Self {
        let records = &stream.records;
        let mut indexes = vec![
            Index::History,
            Index::HistoryBySubject,
            Index::Lifetimes,
            Index::LifetimesByEnd,
        ];
        // A voter that has derived the index of a log again does not know the subjects of its lost
        // records.
        if stream.config.is_table || records.lost.is_empty() {
            indexes.push(Index::Subjects);
        }
        let unread = records.missing.revisions.without(&records.lost);
        let digest = StreamDigest {
            head: stream.hash_of_head(),
            records: RangeSums::default(),
            unread,
            indexes: Some(0),
        };
        StreamScan {
            digest,
            max_ranges,
            indexes,
            position: Position::default(),
            last_read: Revision(0),
        }
    }

    /// Reads about `budget` bytes, and subtracts them. Returns whether the digest is finished.
    pub(crate) fn advance(&mut self, stream: &Stream, budget: &mut u64) -> bool {
        while let Some(&index) = self.indexes.last() {
            match self.read_index(index, stream, budget) {
                Ok(false) => return false,
                Ok(true) => {}
                Err(_) => self.digest.indexes = None,
            }
            self.indexes.pop();
        }
        self.read_records(stream, budget).unwrap_or_else(|_| {
            self.digest
                .unread
                .insert(self.last_read.next()..=Revision::MAX);
            true
        })
    }

    fn read_records(&mut self, stream: &Stream, budget: &mut u64) -> Result<bool, ReadError> {
        self.position
            .read(&stream.records.map, budget, |revision, stored| {
                let size = stored.size();
                if !stream.records.lost.contains(*revision) {
                    let attributes = stored.attributes;
                    let record = stored.load_once()?;
                    self.digest.records.add(
                        *revision,
                        hash_of_record(&record, attributes),
                        self.max_ranges,
                    );
                    if let Some(end) = stream.last_end_of(&record)? {
                        self.digest.records.add(
                            *revision,
                            hash_of(&(revision, end)),
                            self.max_ranges,
                        );
                    }
                }
                self.last_read = *revision;
                Ok(size)
            })
    }

    fn read_index(
        &mut self,
        index: Index,
        stream: &Stream,
        budget: &mut u64,
    ) -> Result<bool, ReadError> {
        let Stream {
            newest,
            history,
            lifetimes,
            ..
        } = stream;
        let mut add = |hash: u64| {
            self.digest.indexes = self.digest.indexes.map(|sum| sum.wrapping_add(hash));
            Ok(0)
        };
        let position = &mut self.position;
        match index {
            Index::Subjects => position.read(newest, budget, |subject, entry| {
                // Old entries have no size.
                let Newest {
                    revision,
                    size: _,
                    attributes,
                    checksum,
                } = entry;
                add(hash_of(&(
                    index,
                    subject,
                    revision,
                    stream.size_of(entry)?,
                    attributes.at(revision),
                    checksum,
                )))
            }),
            Index::History => position.read(&history.in_order, budget, |key, value| {
                add(hash_of(&(index, key, value)))
            }),
            Index::HistoryBySubject => position.read(&history.by_subject, budget, |key, value| {
                add(hash_of(&(index, key, value)))
            }),
            // Each voter stores the ends without the pauses since it has loaded them.
            Index::Lifetimes => position.read(&lifetimes.ends, budget, |revision, end| {
                add(hash_of(&(index, revision, lifetimes.time(end))))
            }),
            Index::LifetimesByEnd => {
                position.read(&lifetimes.by_end, budget, |(end, revision), _| {
                    add(hash_of(&(index, revision, lifetimes.time(*end))))
                })
            }
        }
    }
}
