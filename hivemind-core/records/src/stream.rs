//! One stream: its records, their indexes, and the limits that remove them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hivemind_types::time::Timestamp;
use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use super::MAX_BODY_BYTES;
use super::config::{ConsumerConfig, StreamConfig};
use super::consumer::{Consumer, ConsumerScan, ConsumerStatus};
use super::delivery::{Delivery, Settlement};
use super::error::RegionError;
use super::names::{StreamName, Subject, SubjectFilter};
use super::record::{NewRecord, ReadStart, Record, Revision, records_after};

/// The maximum number of records that one command removes because of their age or lifetime, or because of the limits. The leader proposes
/// [`RegionCommand::Expire`](super::RegionCommand::Expire) until nothing is left to remove.
const MAX_REMOVED: usize = 10_000;
/// The maximum number of consumers of a stream.
const MAX_CONSUMERS: usize = 10_000;

/// The state of a stream.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamStatus {
    /// Its name.
    pub name: StreamName,
    /// Its settings.
    pub config: StreamConfig,
    /// The number of records.
    pub records: u64,
    /// The number of subjects that are not deleted.
    pub subjects: u64,
    /// The size of the records in bytes.
    pub bytes: u64,
    /// The last revision that was written.
    pub last: Revision,
    /// The number of consumers.
    pub consumers: u64,
}

#[derive(Clone, Debug)]
pub(super) struct Stream {
    pub(super) config: StreamConfig,
    records: OrdMap<Revision, Arc<Record>>,
    /// The newest record of each subject that is not deleted.
    newest: OrdMap<Subject, Revision>,
    /// In a table: the records that the limits may remove, each after the revision that replaced it. A deletion is its own replacement.
    replaced: OrdSet<(Revision, Revision)>,
    /// The size of the records that the limits may remove.
    removable_bytes: u64,
    bytes: u64,
    /// Records with a lifetime, by its end.
    lifetimes: OrdSet<(Timestamp, Revision)>,
    /// The revision of the last record.
    pub(super) last: Revision,
    /// The highest revision that was removed. A reader below it may have missed records.
    pub(super) removed_through: Revision,
    pub(super) consumers: OrdMap<StreamName, Consumer>,
}

impl Stream {
    /// An empty stream. `created` is the last revision of the region. A reader with an older position read a deleted stream of this name.
    pub(super) fn new(config: StreamConfig, created: Revision) -> Self {
        Stream {
            config,
            records: OrdMap::new(),
            newest: OrdMap::new(),
            replaced: OrdSet::new(),
            removable_bytes: 0,
            bytes: 0,
            lifetimes: OrdSet::new(),
            last: created,
            removed_through: created,
            consumers: OrdMap::new(),
        }
    }

    pub(super) fn status(&self, name: &StreamName) -> StreamStatus {
        StreamStatus {
            name: name.clone(),
            config: self.config,
            records: self.records.len() as u64,
            subjects: self.newest.len() as u64,
            bytes: self.bytes,
            last: self.last,
            consumers: self.consumers.len() as u64,
        }
    }

    /// The size of all records.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn record(&self, revision: Revision) -> Option<&Arc<Record>> {
        self.records.get(&revision)
    }

    /// The records after a revision, in order.
    pub(super) fn records_after(&self, revision: Revision) -> impl Iterator<Item = &Arc<Record>> {
        records_after(&self.records, revision)
    }

    /// The records that were written after a time, the newest first.
    pub(super) fn written_after(&self, time: Timestamp) -> impl Iterator<Item = &Arc<Record>> {
        self.records.values().rev().take_while(move |record| record.time > time)
    }

    /// The revision of the newest record of each subject. Shares memory with the stream.
    pub(super) fn newest_revisions(&self) -> OrdMap<Subject, Revision> {
        self.newest.clone()
    }

    /// The newest record of one subject.
    pub(super) fn newest(&self, subject: &str) -> Option<&Arc<Record>> {
        self.record(*self.newest.get(&Subject::prefix(subject))?)
    }

    /// The newest records of the subjects that start with `prefix` and follow `after`, in the order of the subjects.
    pub(super) fn newest_after(&self, prefix: &str, after: Option<&Subject>) -> impl Iterator<Item = &Arc<Record>> {
        let first = Subject::prefix(prefix);
        let start = after.map_or(std::ops::Bound::Included(&first), |after| match *after >= first {
            true => std::ops::Bound::Excluded(after),
            false => std::ops::Bound::Included(&first),
        });
        let range = self.newest.range((start.cloned(), std::ops::Bound::Unbounded));
        range
            .take_while(move |(subject, _)| subject.as_str().starts_with(first.as_str()))
            .filter_map(|(_, revision)| self.record(*revision))
    }

    /// Changes the limits.
    pub(super) fn configure(&mut self, config: StreamConfig, now: Timestamp) -> Result<(), RegionError> {
        if config.is_table != self.config.is_table {
            return Err(RegionError::OtherKind);
        }
        self.config = config;
        self.remove_old(now);
        Ok(())
    }

    /// Writes all records or none. `last` is the last revision of the region. Returns the number of new records.
    pub(super) fn write(
        &mut self,
        records: Vec<NewRecord>,
        author: &Arc<str>,
        last: &mut Revision,
        now: Timestamp,
    ) -> Result<u32, RegionError> {
        if records.is_empty() {
            return Err(RegionError::Empty);
        }
        records.iter().try_for_each(|record| self.check(record))?;
        let mut written = 0;
        for NewRecord { subject, body, expected: _, lifetime_ms, is_deletion } in records {
            if is_deletion && !self.newest.contains_key(&subject) {
                continue;
            }
            last.0 += 1;
            written += 1;
            let expires = lifetime_ms.map(|lifetime| Timestamp(now.0.saturating_add(lifetime)));
            self.insert(Record { revision: *last, subject, body, author: Arc::clone(author), time: now, expires, is_deletion });
        }
        self.remove_old(now);
        Ok(written)
    }

    fn check(&self, record: &NewRecord) -> Result<(), RegionError> {
        let NewRecord { subject, body, expected, lifetime_ms, is_deletion } = record;
        subject.check(self.config.separator()).map_err(|reason| RegionError::subject(subject, reason))?;
        if body.len() > MAX_BODY_BYTES {
            return Err(RegionError::BodyTooLarge { bytes: body.len() as u64, limit: MAX_BODY_BYTES as u64 });
        }
        if *is_deletion && (lifetime_ms.is_some() || !body.is_empty()) {
            return Err(RegionError::InvalidDeletion);
        }
        if !self.config.is_table && (*is_deletion || lifetime_ms.is_some()) {
            let what = if *is_deletion { "deletions" } else { "records with a lifetime" };
            return Err(RegionError::NotATable { what: what.into() });
        }
        let Some(expected) = *expected else { return Ok(()) };
        let found = self.newest.get(subject).copied().unwrap_or_default();
        if found.matches(expected) { Ok(()) } else { Err(RegionError::Conflict { subject: subject.clone(), found }) }
    }

    /// Adds a record with the next revision.
    pub(super) fn insert(&mut self, record: Record) {
        let Record { revision, is_deletion, expires, .. } = record;
        let size = record.size();
        let former = match is_deletion {
            true => self.newest.remove(&record.subject),
            false => self.newest.insert(record.subject.clone(), revision),
        };
        if self.config.is_table {
            if let Some(former) = former {
                self.replaced.insert((revision, former));
                if let Some(former) = self.records.get(&former) {
                    self.removable_bytes += former.size();
                    if let Some(expires) = former.expires {
                        self.lifetimes.remove(&(expires, former.revision));
                    }
                }
            }
            if is_deletion {
                self.replaced.insert((revision, revision));
                self.removable_bytes += size;
            }
        } else {
            self.removable_bytes += size;
        }
        if let Some(expires) = expires {
            self.lifetimes.insert((expires, revision));
        }
        self.bytes += size;
        self.last = self.last.max(revision);
        self.records.insert(revision, Arc::new(record));
    }

    /// Adds a record to a copy of a table, unless that has a newer one of the key. Returns whether it was added.
    pub(super) fn add_to_copy(&mut self, record: &Arc<Record>) -> bool {
        if self.newest.get(&record.subject).is_some_and(|newest| *newest >= record.revision) {
            return false;
        }
        self.insert(Record::clone(record));
        self.remove_old(record.time);
        true
    }

    /// The record that the limits remove next, and the time from which its age counts.
    fn oldest_removable(&self) -> Option<(Timestamp, Revision)> {
        if self.config.is_table {
            let (replacement, revision) = *self.replaced.get_min()?;
            Some((self.records.get(&replacement)?.time, revision))
        } else {
            self.records.get_min().map(|(revision, record)| (record.time, *revision))
        }
    }

    /// Whether the limits remove the oldest record, whose age counts from `since`.
    fn exceeds_limits(&self, since: Timestamp, now: Timestamp) -> bool {
        let StreamConfig { max_age_ms, max_records, max_bytes, .. } = self.config;
        let count = if self.config.is_table { self.replaced.len() } else { self.records.len() } as u64;
        max_age_ms.is_some_and(|age| since.0.saturating_add(age) <= now.0)
            || max_records.is_some_and(|limit| count > limit)
            || max_bytes.is_some_and(|limit| self.removable_bytes > limit)
    }

    /// Removes the records that exceed the limits.
    fn remove_old(&mut self, now: Timestamp) {
        for _ in 0..MAX_REMOVED {
            let Some((_, revision)) = self.oldest_removable().filter(|(since, _)| self.exceeds_limits(*since, now)) else { break };
            if self.config.is_table {
                self.replaced.remove_min();
            }
            self.remove(revision);
        }
    }

    fn remove(&mut self, revision: Revision) {
        let Some(record) = self.records.remove(&revision) else { return };
        self.bytes -= record.size();
        self.removable_bytes -= record.size();
        self.removed_through = self.removed_through.max(revision);
        if !self.config.is_table && self.newest.get(&record.subject) == Some(&revision) {
            self.newest.remove(&record.subject);
        }
    }

    /// Gives a record a new lifetime.
    pub(super) fn renew(&mut self, subject: &Subject, revision: Revision, lifetime_ms: u64, now: Timestamp) -> Result<(), RegionError> {
        if !self.config.is_table {
            return Err(RegionError::NotATable { what: "records with a lifetime".into() });
        }
        let found = self.newest.get(subject).copied().unwrap_or_default();
        let record = self.records.get_mut(&found).filter(|_| found == revision);
        let record = record.ok_or_else(|| RegionError::Conflict { subject: subject.clone(), found })?;
        let expires = Timestamp(now.0.saturating_add(lifetime_ms));
        if let Some(former) = Arc::make_mut(record).expires.replace(expires) {
            self.lifetimes.remove(&(former, revision));
        }
        self.lifetimes.insert((expires, revision));
        Ok(())
    }

    /// Whether [`Stream::expire`] would change something.
    pub(super) fn is_due(&self, now: Timestamp) -> bool {
        self.lifetimes.get_min().is_some_and(|(end, _)| *end <= now)
            || self.oldest_removable().is_some_and(|(since, _)| self.exceeds_limits(since, now))
            || self.consumers.values().any(|consumer| consumer.is_due(now))
    }

    /// Moves the ends of all lifetimes and timeouts, because the region had no leader for this time, or its clock has jumped.
    pub(super) fn postpone(&mut self, pause_ms: u64) {
        let later = |time: Timestamp| Timestamp(time.0.saturating_add(pause_ms));
        for (end, revision) in std::mem::take(&mut self.lifetimes) {
            if let Some(record) = self.records.get_mut(&revision) {
                Arc::make_mut(record).expires = Some(later(end));
            }
            self.lifetimes.insert((later(end), revision));
        }
        for name in self.consumers.keys().cloned().collect::<Vec<_>>() {
            if let Some(consumer) = self.consumers.get_mut(&name) {
                consumer.postpone(pause_ms);
            }
        }
    }

    /// Deletes subjects whose lifetime has ended, and removes old records. Returns the names of the consumers with overdue records.
    pub(super) fn expire(&mut self, last: &mut Revision, now: Timestamp) -> Vec<StreamName> {
        for _ in 0..MAX_REMOVED {
            let Some((_, revision)) = self.lifetimes.get_min().copied().filter(|(end, _)| *end <= now) else { break };
            self.lifetimes.remove_min();
            let Some(subject) = self.records.get(&revision).map(|record| record.subject.clone()) else { continue };
            last.0 += 1;
            let (body, author) = (bytes::Bytes::new(), Arc::from(""));
            self.insert(Record { revision: *last, subject, body, author, time: now, expires: None, is_deletion: true });
        }
        self.remove_old(now);
        self.consumers.iter().filter(|(_, consumer)| consumer.is_due(now)).map(|(name, _)| name.clone()).collect()
    }

    /// Makes the overdue records of a consumer available again.
    pub(super) fn expire_consumer(&mut self, name: &StreamName, now: Timestamp) -> Result<(), RegionError> {
        self.consumers.get_mut(name).ok_or_else(|| RegionError::NoSuchConsumer { consumer: name.clone() })?.expire(now);
        Ok(())
    }

    /// The size of all consumers.
    pub(super) fn consumer_bytes(&self) -> u64 {
        self.consumers.values().map(Consumer::size).sum()
    }

    /// The position from which a reader continues.
    pub(super) fn start_of(&self, start: ReadStart) -> Revision {
        match start {
            ReadStart::Oldest => Revision(0),
            ReadStart::After(revision) => revision,
            ReadStart::Newest => self.last,
        }
    }

    pub(super) fn configure_consumer(
        &mut self,
        name: StreamName,
        config: ConsumerConfig,
        start: Option<ReadStart>,
    ) -> Result<(), RegionError> {
        self.check_filter(&config.filter)?;
        // A position after the last record would pass over new ones.
        let (position, removed_through) = (start.map(|start| self.start_of(start).min(self.last)), self.removed_through);
        if let Some(consumer) = self.consumers.get_mut(&name) {
            consumer.configure(config);
            if let Some(position) = position {
                consumer.seek(position, removed_through);
            }
            return Ok(());
        }
        if self.consumers.len() >= MAX_CONSUMERS {
            return Err(RegionError::TooMany { what: "consumers and web-hooks on this stream".into(), limit: MAX_CONSUMERS as u64 });
        }
        self.consumers.insert(name, Consumer::new(config, position.unwrap_or_default(), removed_through));
        Ok(())
    }

    pub(super) fn delete_consumer(&mut self, name: &StreamName) -> Result<(), RegionError> {
        self.consumers.remove(name).map(drop).ok_or_else(|| RegionError::NoSuchConsumer { consumer: name.clone() })
    }

    pub(super) fn check_filter(&self, filter: &SubjectFilter) -> Result<(), RegionError> {
        filter.check(self.config.separator()).map_err(|reason| RegionError::filter(filter, reason))
    }

    pub(super) fn consumer(&self, name: &StreamName) -> Result<&Consumer, RegionError> {
        self.consumers.get(name).ok_or_else(|| RegionError::NoSuchConsumer { consumer: name.clone() })
    }

    /// Whether a reader of a consumer would get a record now. See [`Consumer::has_records`].
    pub(super) fn consumer_has_records(&self, name: &StreamName, scanned: &mut ConsumerScan, room: u64) -> Result<bool, RegionError> {
        Ok(self.consumer(name)?.has_records((&self.records, self.removed_through), self.config.separator(), scanned, room))
    }

    /// The revision and subject of [`Consumer::next_record`].
    pub(super) fn consumer_next_record(&self, name: &StreamName, scanned: &ConsumerScan) -> Option<(Revision, Subject)> {
        let record = self.consumers.get(name)?.next_record(&self.records, self.config.separator(), scanned)?;
        Some((record.revision, record.subject.clone()))
    }

    pub(super) fn consumer_statuses(&self) -> Vec<ConsumerStatus> {
        // One pass over the records, from the newest to the oldest, finds the lag of all consumers.
        let cursors: BTreeSet<Revision> = self.consumers.values().map(Consumer::cursor).collect();
        let (mut lags, mut lag, mut newest_first) = (BTreeMap::new(), 0, self.records.keys().rev().peekable());
        for cursor in cursors.into_iter().rev() {
            while newest_first.next_if(|revision| **revision > cursor).is_some() {
                lag += 1;
            }
            lags.insert(cursor, lag);
        }
        let lag_of = |consumer: &Consumer| lags.get(&consumer.cursor()).copied().unwrap_or_default();
        self.consumers.iter().map(|(name, consumer)| consumer.status(name, lag_of(consumer))).collect()
    }

    /// Settles records, and delivers new ones to a reader. Also returns whether records were removed before any reader got them.
    pub(super) fn fetch(
        &mut self,
        name: &StreamName,
        reader: &Arc<str>,
        settled: &[(Revision, Settlement)],
        (max, room): (u16, u64),
        now: Timestamp,
    ) -> Result<(Vec<Delivery>, bool), RegionError> {
        let Stream { consumers, records, config, removed_through, .. } = self;
        let consumer = consumers.get_mut(name).ok_or_else(|| RegionError::NoSuchConsumer { consumer: name.clone() })?;
        consumer.settle(reader, settled, now);
        let has_gap = consumer.skip_removed(records, *removed_through);
        Ok((consumer.deliver(records, config.separator(), reader, (max.into(), room), now), has_gap))
    }
}
