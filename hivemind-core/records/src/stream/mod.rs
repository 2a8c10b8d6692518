//! One stream: its records, their indexes, and the limits that remove them.

mod consumers;
mod keys;
mod lifetimes;
mod manifest;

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
use super::record::{NewRecord, ReadStart, Record, Revision};
use super::store::Map;
use super::stored::{Newest, StoredRecord, records_after};
use crate::attributes::Attributes;
pub(crate) use keys::KeyState;
use lifetimes::Lifetimes;
pub(crate) use manifest::StreamManifest;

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
    records: Map<Revision, StoredRecord>,
    /// See [`StoredRecord::ordinal`].
    next_ordinal: u64,
    /// The newest record of each subject that is not deleted.
    newest: Map<Subject, Newest>,
    /// Empty in a log.
    pub(super) history: History,
    /// The number of former versions of each key that stay beyond the limits. `None`: the default.
    pub(super) versions: Option<u32>,
    /// See [`LaterCommand::Upgrade`](super::later::LaterCommand::Upgrade).
    pub(super) is_upgraded: bool,
    bytes: u64,
    lifetimes: Lifetimes,
    /// Only in a table, with the feature `sessions`.
    pub(super) keys: Option<KeyState>,
    /// The age of no record that the limits may remove counts from an earlier time. It saves reads.
    oldest_time: Timestamp,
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
            records: Map::default(),
            next_ordinal: 0,
            newest: Map::default(),
            history: History::new(HistoryHead::complete_from(created)),
            versions: None,
            is_upgraded,
            bytes: 0,
            lifetimes: Lifetimes::default(),
            keys: None,
            oldest_time: Timestamp(0),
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
            records: self.records.len(),
            subjects: self.newest.len(),
            bytes: self.bytes,
            last: self.last,
            consumers: self.consumers.len() as u64,
        }
    }

    /// The size of all records.
    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The size of the history that may give way to other records. A table without any limit never loses a record.
    pub(super) fn history_bytes(&self) -> u64 {
        let StreamConfig { max_age_ms, max_records, max_bytes, .. } = self.config;
        max_age_ms.or(max_records).or(max_bytes).map_or(0, |_| self.history.bytes)
    }

    /// The size of all records without [`Stream::history_bytes`].
    pub(super) fn live_bytes(&self) -> u64 {
        self.bytes - self.history_bytes()
    }

    /// The number of former versions of each key that stay beyond the limits. Limits that a user has set must hold.
    pub(super) fn versions(&self) -> u32 {
        self.versions.unwrap_or(if self.is_upgraded && self.config == StreamConfig::table() { DEFAULT_VERSIONS } else { 0 })
    }

    pub(super) fn require_table(&self, what: &str) -> Result<(), RegionError> {
        self.config.is_table.then_some(()).ok_or_else(|| RegionError::NotATable { what: what.into() })
    }

    /// The whole record, with the present end of its lifetime.
    pub(super) fn load(&self, record: StoredRecord) -> Arc<Record> {
        let end = self.lifetimes.end_of(record.head.revision);
        record.load(end)
    }

    pub(super) fn record(&self, revision: Revision) -> Option<StoredRecord> {
        self.records.get(&revision)
    }

    /// The records after a revision, in order.
    pub(super) fn records_after(&self, revision: Revision) -> impl Iterator<Item = StoredRecord> {
        records_after(&self.records, revision)
    }

    /// The records up to a revision, the newest first.
    pub(super) fn records_down_from(&self, revision: Revision) -> impl Iterator<Item = StoredRecord> {
        self.records.down_from(Bound::Included(revision)).map(|(_, record)| record)
    }

    /// The versions of a key after a revision, in order.
    pub(super) fn versions_after(&self, key: &Subject, revision: Revision) -> impl Iterator<Item = StoredRecord> + use<'_> {
        let newest = self.newest_revision(key).filter(|newest| *newest > revision);
        self.history.versions(key, Revision(revision.0.saturating_add(1))).chain(newest).filter_map(|revision| self.record(revision))
    }

    /// The records that were written after a time, the newest first. Their bodies may be missing.
    pub(super) fn written_after(&self, time: Timestamp) -> impl Iterator<Item = Arc<Record>> {
        self.records.down_from(Bound::Unbounded).map(|(_, record)| record.head).take_while(move |record| record.time > time)
    }

    /// The revision of the newest record of each subject, and the records. Only for a stream that has never used files.
    pub(super) fn in_memory(&self) -> (&OrdMap<Subject, Newest>, &OrdMap<Revision, StoredRecord>) {
        (self.newest.in_memory(), self.records.in_memory())
    }

    fn newest_revision(&self, subject: &Subject) -> Option<Revision> {
        self.newest.get(subject).map(|newest| newest.revision)
    }

    pub(super) fn newest_from(&self, start: Bound<Subject>) -> impl Iterator<Item = (Subject, Revision)> + use<'_> {
        self.newest.up_from(start).map(|(subject, newest)| (subject, newest.revision))
    }

    /// The newest record of one subject.
    pub(super) fn newest(&self, subject: &str) -> Option<Arc<Record>> {
        Some(self.load(self.record(self.newest_revision(&Subject::prefix(subject))?)?))
    }

    /// The subjects that start with `prefix` and follow `after`, in order, with the revisions of their newest records.
    pub(super) fn newest_after(&self, prefix: &str, after: Option<&Subject>) -> impl Iterator<Item = (Subject, Revision)> {
        let first = Subject::prefix(prefix);
        self.newest_from(start_after(&first, after)).take_while(move |(subject, _)| subject.as_str().starts_with(first.as_str()))
    }

    /// Like [`Stream::newest_after`], with the last record of each key up to a revision. That may be a deletion. For a key that was created
    /// later, it is a later record.
    pub(super) fn newest_at(&self, prefix: &str, after: Option<&Subject>, at: Revision) -> impl Iterator<Item = (Subject, Revision)> {
        let first = Subject::prefix(prefix);
        let start = start_after(&first, after);
        let (mut former, mut existing) = (self.history.first_key(start.as_ref()), self.newest_from(start).peekable());
        std::iter::from_fn(move || {
            let next = existing.peek().into_iter().chain(&former).min();
            let (key, any) = next.filter(|(key, _)| key.as_str().starts_with(first.as_str()))?.clone();
            let newest = existing.next_if(|(found, _)| *found == key).map(|(_, newest)| newest).filter(|newest| *newest <= at);
            let has_versions = former.as_ref().is_some_and(|(found, _)| *found == key);
            if has_versions {
                former = self.history.first_key(Bound::Excluded(&key));
            }
            let version = || has_versions.then(|| self.history.versions_down_from(&key, at).next()).flatten();
            let revision = newest.or_else(|| Some(version()?.revision)).unwrap_or(any);
            Some((key, revision))
        })
    }

    /// Changes the limits.
    pub(super) fn configure(&mut self, config: StreamConfig, now: Timestamp) -> Result<(), RegionError> {
        if config.is_table != self.config.is_table {
            return Err(RegionError::OtherKind);
        }
        self.config = config;
        self.restart_limits();
        self.remove_old(now);
        Ok(())
    }

    fn restart_limits(&mut self) {
        self.history.restart_limits();
        self.oldest_time = Timestamp(0);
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
            if is_deletion && self.newest_revision(&subject).is_none() {
                continue;
            }
            last.0 += 1;
            written += 1;
            let expires = lifetime_ms.map(|lifetime| Timestamp(now.0.saturating_add(lifetime)));
            self.append(Record { revision: *last, subject, body, author: Arc::clone(author), time: now, expires, is_deletion }, None);
        }
        self.remove_old(now);
        Ok(written)
    }

    pub(super) fn check(&self, record: &NewRecord) -> Result<(), RegionError> {
        let NewRecord { subject, body, expected, lifetime_ms, is_deletion } = record;
        self.check_feature(subject.as_str())
            .and_then(|()| subject.check(self.config.separator()))
            .map_err(|reason| RegionError::subject(subject, reason))?;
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
        let found = self.newest_revision(subject).unwrap_or_default();
        if found.matches(expected) { Ok(()) } else { Err(RegionError::Conflict { subject: subject.clone(), found }) }
    }

    /// Adds a new record. Without attributes, it keeps those of its key.
    fn append(&mut self, record: Record, attributes: Option<Attributes>) {
        self.stop_consumers_before(&record.subject);
        self.written.push(record.subject.clone());
        self.insert(record, attributes);
    }

    /// Adds a record with the next revision to all indexes.
    pub(super) fn insert(&mut self, record: Record, given: Option<Attributes>) {
        let Record { revision, is_deletion, expires, .. } = record;
        let size = record.size();
        let mut attributes = given.filter(|_| !is_deletion).unwrap_or_default();
        let newest = |attributes| Newest { revision, size: size.try_into().ok(), attributes };
        let former = match is_deletion {
            true => self.newest.remove(&record.subject),
            false => self.newest.insert(record.subject.clone(), newest(attributes)),
        };
        if let Some(keys) = &mut self.keys {
            if let Some(former) = former.filter(|_| given.is_none() && !is_deletion) {
                attributes = former.attributes.at(former.revision);
                self.newest.insert(record.subject.clone(), newest(attributes));
            }
            keys.note(&record, (former.and_then(|former| former.attributes.holder), attributes.holder));
        }
        if let Some(former) = former.filter(|_| self.config.is_table)
            && let Some(former_size) = former.size.map(u64::from).or_else(|| Some(self.record(former.revision)?.size()))
        {
            let replaced = Replaced { by: revision, revision: former.revision };
            self.history.add(replaced, &record.subject, former_size);
            // The history shows the last end.
            if let Some(end) = self.lifetimes.remove(replaced.revision)
                && let Some(former) = self.record(replaced.revision).filter(|former| former.head.expires != Some(end))
            {
                self.records
                    .insert(replaced.revision, StoredRecord::new(former.ordinal, former.clone().load(Some(end)), former.attributes));
            }
        }
        if is_deletion {
            self.history.add(Replaced { by: revision, revision }, &record.subject, size);
        }
        if let Some(expires) = expires {
            self.lifetimes.set(revision, expires);
        }
        self.bytes += size;
        self.last = self.last.max(revision);
        self.records.add(revision, StoredRecord::new(self.next_ordinal, Arc::new(record), attributes));
        self.next_ordinal += 1;
    }

    /// Adds a record to a copy of a table, unless that has a newer one of the key. Returns whether it was added.
    pub(super) fn add_to_copy(&mut self, record: &Arc<Record>) -> bool {
        if self.newest_revision(&record.subject).is_some_and(|newest| newest >= record.revision) {
            return false;
        }
        // The records of a copy arrive in any order.
        self.restart_limits();
        self.insert(Record::clone(record), Some(Attributes::default()));
        self.remove_old(record.time);
        true
    }

    /// The time from which the age of the record counts that the limits reach next. A replaced record ages from its replacement.
    fn oldest_since(&self) -> Option<Timestamp> {
        let record = if self.config.is_table { self.records.get(&self.history.oldest_recent()?.by)? } else { self.records.first()?.1 };
        Some(record.head.time)
    }

    /// Whether the limits are exceeded, if the age of the oldest record counts from this time.
    fn is_over_limits(&self, since: Timestamp, now: Timestamp) -> bool {
        let StreamConfig { is_table, max_age_ms, max_records, max_bytes } = self.config;
        let (count, bytes) =
            if is_table { (self.history.recent.records, self.history.recent.bytes) } else { (self.records.len(), self.bytes) };
        max_age_ms.is_some_and(|age| count > 0 && since.0.saturating_add(age) <= now.0)
            || max_records.is_some_and(|limit| count > limit)
            || max_bytes.is_some_and(|limit| bytes > limit)
    }

    /// Removes the records that exceed the limits.
    fn remove_old(&mut self, now: Timestamp) {
        let versions = self.versions();
        for _ in 0..MAX_REMOVED {
            // The time of the oldest record takes a read, and does not matter if there is too much anyway.
            if !self.is_over_limits(Timestamp(u64::MAX), now) {
                let Some(since) = self.is_over_limits(self.oldest_time, now).then(|| self.oldest_since()).flatten() else { break };
                self.oldest_time = since;
                if !self.is_over_limits(since, now) {
                    break;
                }
            }
            let unwanted = match self.config.is_table {
                true => self.history.pass(|key| if versions > 0 && self.newest.get(key).is_some() { versions } else { 0 }),
                false => self.records.first().map(|(revision, _)| vec![Replaced { by: revision, revision }]),
            };
            let Some(unwanted) = unwanted else { break };
            unwanted.into_iter().for_each(|replaced| self.remove(replaced));
        }
    }

    /// Removes about this many bytes of the oldest history.
    pub(super) fn trim_history(&mut self, bytes: u64) {
        let wanted = self.history.bytes.saturating_sub(bytes);
        for _ in 0..MAX_REMOVED {
            let Some(oldest) = self.history.oldest().filter(|_| self.history.bytes > wanted) else { break };
            self.remove(oldest);
        }
    }

    fn remove(&mut self, replaced: Replaced) {
        self.history.remove(replaced);
        let Some(record) = self.records.remove(&replaced.revision) else { return };
        self.bytes -= record.size();
        if let Some(keys) = self.keys.as_mut().filter(|_| record.head.is_deletion) {
            keys.forgotten = keys.forgotten.max(replaced.revision);
        }
        self.removed_through = self.removed_through.max(replaced.revision);
        if !self.config.is_table && self.newest_revision(&record.head.subject) == Some(replaced.revision) {
            self.newest.remove(&record.head.subject);
        }
    }

    /// Gives a record a new lifetime.
    pub(super) fn renew(&mut self, subject: &Subject, revision: Revision, lifetime_ms: u64, now: Timestamp) -> Result<(), RegionError> {
        self.require_table("records with a lifetime")?;
        let found = self.newest_revision(subject).unwrap_or_default();
        if found != revision || found == Revision(0) {
            return Err(RegionError::Conflict { subject: subject.clone(), found });
        }
        self.lifetimes.set(revision, Timestamp(now.0.saturating_add(lifetime_ms)));
        Ok(())
    }

    /// The first end of a lifetime, or of a timeout of a consumer.
    pub(super) fn next_due(&self) -> Option<Timestamp> {
        self.consumers.values().filter_map(Consumer::next_due).chain(self.lifetimes.first().map(|(end, _)| end)).min()
    }

    /// Whether [`Stream::expire`] would change something.
    pub(super) fn is_due(&self, now: Timestamp) -> bool {
        self.next_due().is_some_and(|due| due <= now) || self.exceeds_limits(now)
    }

    pub(super) fn exceeds_limits(&self, now: Timestamp) -> bool {
        self.is_over_limits(self.oldest_time, now) && self.oldest_since().is_some_and(|since| self.is_over_limits(since, now))
    }

    /// Moves the ends of all lifetimes and timeouts, because the region had no leader for this time, or its clock has jumped.
    pub(super) fn postpone(&mut self, pause_ms: u64) {
        self.lifetimes.paused_ms = self.lifetimes.paused_ms.saturating_add(pause_ms);
        self.postpone_delays(pause_ms);
        for name in self.consumers.keys().cloned().collect::<Vec<_>>() {
            if let Some(consumer) = self.consumers.get_mut(&name) {
                consumer.postpone(pause_ms);
            }
        }
    }

    /// Deletes subjects whose lifetime has ended, and removes old records. Returns the names of the consumers with overdue records.
    pub(super) fn expire(&mut self, last: &mut Revision, now: Timestamp) -> Vec<StreamName> {
        for _ in 0..MAX_REMOVED {
            let Some((_, revision)) = self.lifetimes.first().filter(|(end, _)| *end <= now) else { break };
            let subject = self.records.get(&revision).expect("only the newest records have lifetimes").head.subject.clone();
            last.0 += 1;
            let (body, author) = (bytes::Bytes::new(), Arc::from(""));
            self.append(Record { revision: *last, subject, body, author, time: now, expires: None, is_deletion: true }, None);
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
        self.check_feature(filter.as_str())
            .and_then(|()| filter.check(self.config.separator()))
            .map_err(|reason| RegionError::filter(filter, reason))
    }
}

/// Where a search for the subjects from `first` on continues.
fn start_after(first: &Subject, after: Option<&Subject>) -> Bound<Subject> {
    after.filter(|after| *after >= first).map_or(Bound::Included(first), Bound::Excluded).cloned()
}
