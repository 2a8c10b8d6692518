//! One stream: its records, their indexes, and the limits that remove them.

mod consumers;

use std::ops::Bound;
use std::sync::Arc;

use hivemind_types::time::Timestamp;
use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

use super::MAX_BODY_BYTES;
use super::config::StreamConfig;
use super::consumer::Consumer;
use super::error::RegionError;
use super::history::{DEFAULT_VERSIONS, History, HistoryHead, Replaced};
use super::names::{StreamName, Subject, SubjectFilter};
use super::record::{NewRecord, ReadStart, Record, Revision, records_after};

/// The maximum number of records that one command removes because of their age or lifetime, or because of the limits. The leader proposes
/// [`RegionCommand::Expire`](super::RegionCommand::Expire) until nothing is left to remove.
const MAX_REMOVED: usize = 10_000;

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
pub(crate) struct Stream {
    pub(super) config: StreamConfig,
    records: OrdMap<Revision, Arc<Record>>,
    /// The newest record of each subject that is not deleted.
    newest: OrdMap<Subject, Revision>,
    /// Empty in a log.
    pub(super) history: History,
    /// The number of former versions of each key that stay beyond the limits. `None`: the default.
    pub(super) versions: Option<u32>,
    /// See [`LaterCommand::Upgrade`](super::later::LaterCommand::Upgrade).
    pub(super) is_upgraded: bool,
    bytes: u64,
    /// Records with a lifetime, by its end.
    lifetimes: OrdSet<(Timestamp, Revision)>,
    /// The revision of the last record.
    pub(super) last: Revision,
    /// The highest revision that was removed. A reader below it may have missed records.
    pub(super) removed_through: Revision,
    pub(super) consumers: OrdMap<StreamName, Consumer>,
    /// The consumers that are caught up, by the prefixes of their filters.
    caught_up: OrdMap<Subject, OrdSet<StreamName>>,
    /// The subjects of the records that were written, until the region takes them. The limits may have removed these records already.
    pub(super) written: Vec<Subject>,
}

impl Stream {
    /// An empty stream. `created` is the last revision of the region. A reader with an older position read a deleted stream of this name.
    pub(super) fn new(config: StreamConfig, created: Revision, is_upgraded: bool) -> Self {
        Stream {
            config,
            records: OrdMap::new(),
            newest: OrdMap::new(),
            history: History::new(HistoryHead::complete_from(created)),
            versions: None,
            is_upgraded,
            bytes: 0,
            lifetimes: OrdSet::new(),
            last: created,
            removed_through: created,
            consumers: OrdMap::new(),
            caught_up: OrdMap::new(),
            written: Vec::new(),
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

    pub(super) fn history_bytes(&self) -> u64 {
        self.history.bytes()
    }

    /// The size of all records without the history.
    pub(super) fn live_bytes(&self) -> u64 {
        self.bytes - self.history.bytes()
    }

    /// The number of former versions of each key that stay beyond the limits. Somebody who has set limits expects them to hold.
    pub(super) fn versions(&self) -> u32 {
        self.versions.unwrap_or(if self.is_upgraded && self.config == StreamConfig::table() { DEFAULT_VERSIONS } else { 0 })
    }

    pub(super) fn require_table(&self, what: &str) -> Result<(), RegionError> {
        self.config.is_table.then_some(()).ok_or_else(|| RegionError::NotATable { what: what.into() })
    }

    pub(super) fn record(&self, revision: Revision) -> Option<&Arc<Record>> {
        self.records.get(&revision)
    }

    /// The records after a revision, in order.
    pub(super) fn records_after(&self, revision: Revision) -> impl Iterator<Item = &Arc<Record>> {
        records_after(&self.records, revision)
    }

    /// The versions of a key after a revision, in order.
    pub(super) fn versions_after(&self, key: &Subject, revision: Revision) -> impl Iterator<Item = &Arc<Record>> + use<'_> {
        let newest = self.newest.get(key).copied().filter(|newest| *newest > revision);
        self.history.versions(key, Revision(revision.0.saturating_add(1))).chain(newest).filter_map(|revision| self.record(revision))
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
        let range = self.newest.range((start_after(&first, after), Bound::Unbounded));
        range
            .take_while(move |(subject, _)| subject.as_str().starts_with(first.as_str()))
            .filter_map(|(_, revision)| self.record(*revision))
    }

    /// Like [`Stream::newest_after`], with the last record of each key up to a revision. That may be a deletion. For a key that was created
    /// later, it is a later record.
    pub(super) fn newest_at(&self, prefix: &str, after: Option<&Subject>, at: Revision) -> impl Iterator<Item = &Arc<Record>> {
        let first = Subject::prefix(prefix);
        let mut start = start_after(&first, after);
        std::iter::from_fn(move || {
            let existing = self.newest.range((start.clone(), Bound::Unbounded)).next();
            let former = self.history.first_key(start.as_ref()).map(|(key, revision)| (key, revision));
            let (key, any) = existing.into_iter().chain(former).min().filter(|(key, _)| key.as_str().starts_with(first.as_str()))?;
            start = Bound::Excluded(key.clone());
            let newest = self.newest.get(key).copied().filter(|newest| *newest <= at);
            self.record(newest.or_else(|| self.history.version_at(key, at)).unwrap_or(*any))
        })
    }

    /// Changes the limits.
    pub(super) fn configure(&mut self, config: StreamConfig, now: Timestamp) -> Result<(), RegionError> {
        if config.is_table != self.config.is_table {
            return Err(RegionError::OtherKind);
        }
        self.config = config;
        self.history.restart_limits();
        self.remove_old(now);
        Ok(())
    }

    /// Changes the number of former versions of each key that stay beyond the limits.
    pub(super) fn keep_versions(&mut self, versions: u32, now: Timestamp) -> Result<(), RegionError> {
        self.require_table("versions of keys")?;
        self.versions = Some(versions);
        self.configure(self.config, now)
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
            self.append(Record { revision: *last, subject, body, author: Arc::clone(author), time: now, expires, is_deletion });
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
        if *is_deletion || lifetime_ms.is_some() {
            self.require_table(if *is_deletion { "deletions" } else { "records with a lifetime" })?;
        }
        let Some(expected) = *expected else { return Ok(()) };
        let found = self.newest.get(subject).copied().unwrap_or_default();
        if found.matches(expected) { Ok(()) } else { Err(RegionError::Conflict { subject: subject.clone(), found }) }
    }

    /// Adds a new record.
    fn append(&mut self, record: Record) {
        self.stop_consumers_before(&record.subject);
        self.written.push(record.subject.clone());
        self.insert(record);
    }

    /// Adds a record with the next revision to all indexes.
    pub(super) fn insert(&mut self, record: Record) {
        let Record { revision, is_deletion, expires, .. } = record;
        let size = record.size();
        let former = match is_deletion {
            true => self.newest.remove(&record.subject),
            false => self.newest.insert(record.subject.clone(), revision),
        };
        if let Some(former) = former.filter(|_| self.config.is_table).and_then(|former| self.records.get(&former)) {
            self.history.add(former, revision);
            if let Some(expires) = former.expires {
                self.lifetimes.remove(&(expires, former.revision));
            }
        }
        if is_deletion {
            self.history.add(&record, revision);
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
        // The records of a copy arrive in any order.
        self.history.restart_limits();
        self.insert(Record::clone(record));
        self.remove_old(record.time);
        true
    }

    /// The record that the limits reach next, if it exceeds them. The age of a replaced record counts from its replacement.
    fn next_over_limits(&self, now: Timestamp) -> Option<Replaced> {
        let StreamConfig { is_table, max_age_ms, max_records, max_bytes } = self.config;
        let (oldest, count, bytes) = if is_table {
            (self.history.oldest_recent()?, self.history.recent().records, self.history.recent().bytes)
        } else {
            let (revision, _) = self.records.get_min()?;
            (Replaced { by: *revision, revision: *revision }, self.records.len() as u64, self.bytes)
        };
        let since = self.records.get(&oldest.by)?.time;
        let exceeds = max_age_ms.is_some_and(|age| since.0.saturating_add(age) <= now.0)
            || max_records.is_some_and(|limit| count > limit)
            || max_bytes.is_some_and(|limit| bytes > limit);
        exceeds.then_some(oldest)
    }

    /// Removes the records that exceed the limits.
    fn remove_old(&mut self, now: Timestamp) {
        let versions = self.versions();
        for _ in 0..MAX_REMOVED {
            let Some(oldest) = self.next_over_limits(now) else { break };
            if self.config.is_table {
                let unwanted = self.history.pass(oldest, |key| if self.newest.contains_key(key) { versions } else { 0 });
                unwanted.into_iter().for_each(|replaced| self.remove(replaced));
            } else {
                self.remove(oldest);
            }
        }
    }

    /// Removes about this many bytes of the oldest history.
    pub(super) fn trim_history(&mut self, bytes: u64) {
        let wanted = self.history.bytes().saturating_sub(bytes);
        for _ in 0..MAX_REMOVED {
            let Some(oldest) = self.history.oldest().filter(|_| self.history.bytes() > wanted) else { break };
            self.remove(oldest);
        }
    }

    fn remove(&mut self, replaced: Replaced) {
        self.history.remove(replaced);
        let Some(record) = self.records.remove(&replaced.revision) else { return };
        self.bytes -= record.size();
        self.removed_through = self.removed_through.max(record.revision);
        if !self.config.is_table && self.newest.get(&record.subject) == Some(&record.revision) {
            self.newest.remove(&record.subject);
        }
    }

    /// Gives a record a new lifetime.
    pub(super) fn renew(&mut self, subject: &Subject, revision: Revision, lifetime_ms: u64, now: Timestamp) -> Result<(), RegionError> {
        self.require_table("records with a lifetime")?;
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

    /// The first end of a lifetime, or of a timeout of a consumer.
    pub(super) fn next_due(&self) -> Option<Timestamp> {
        self.consumers.values().filter_map(Consumer::next_due).chain(self.lifetimes.get_min().map(|(end, _)| *end)).min()
    }

    /// Whether [`Stream::expire`] would change something.
    pub(super) fn is_due(&self, now: Timestamp) -> bool {
        self.next_due().is_some_and(|due| due <= now) || self.exceeds_limits(now)
    }

    pub(super) fn exceeds_limits(&self, now: Timestamp) -> bool {
        self.next_over_limits(now).is_some()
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
            self.append(Record { revision: *last, subject, body, author, time: now, expires: None, is_deletion: true });
        }
        self.remove_old(now);
        self.consumers
            .iter()
            .filter(|(_, consumer)| consumer.next_due().is_some_and(|due| due <= now))
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// The position from which a reader continues.
    pub(super) fn start_of(&self, start: ReadStart) -> Revision {
        match start {
            ReadStart::Oldest => Revision(0),
            ReadStart::After(revision) => revision,
            ReadStart::Newest => self.last,
        }
    }

    pub(super) fn check_filter(&self, filter: &SubjectFilter) -> Result<(), RegionError> {
        filter.check(self.config.separator()).map_err(|reason| RegionError::filter(filter, reason))
    }
}

/// Where a search for the subjects from `first` on continues.
fn start_after(first: &Subject, after: Option<&Subject>) -> Bound<Subject> {
    after.filter(|after| *after >= first).map_or(Bound::Included(first), Bound::Excluded).cloned()
}
