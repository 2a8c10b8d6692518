//! One stream: its records and their indexes.

pub(crate) mod consumer;
mod consumers;
mod digest;
mod effects;
pub(crate) mod history;
mod keys;
mod lifetimes;
mod manifest;
pub(crate) mod map;
mod pending;
pub(crate) mod record_chunk;
pub(crate) mod record_map;
mod repair;
mod retention;
pub(crate) mod stored;

use std::ops::Bound;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::time::Timestamp;
use imbl::{OrdMap, OrdSet};

use self::consumer::Consumer;
use self::history::{History, HistoryHead, Replaced};
use self::lifetimes::Lifetimes;
use self::record_chunk::RecordChunk;
use self::record_map::Records;
use self::stored::{Newest, StoredRecord};
use crate::model::clock_jumps::ClockJumps;
use crate::model::{
    Attributes, DEFAULT_VERSIONS, EffectHash, Entry, MAX_BODY_BYTES, NewRecord, PROTECTED,
    ReadStart, Record, Revision, RevisionExt as _, RevisionSet, StreamConfig, StreamName,
    StreamStatus, Subject, SubjectFilter,
};
use crate::request::Refusal;
use crate::request::error::{Fault, unless_lost};
use crate::request::queue::QueuedEvent;
use crate::request::replay::check_short;
use crate::storage::{FileError, Map, ReadError};

pub(crate) use digest::StreamScan;
pub(crate) use keys::KeyState;
pub(crate) use manifest::{LocalState, StreamManifest};
pub(crate) use repair::catch_up::{Correction, EndPage, RemovalPage};
pub(crate) use repair::from_peer::RecordPage;
pub(crate) use repair::local::{RepairError, RepairStep};

#[derive(Clone, Debug)]
pub(crate) struct Stream {
    pub(super) config: StreamConfig,
    pub(super) records: Records,
    /// See [`StoredRecord::ordinal`].
    next_ordinal: u64,
    /// The newest record of each subject that is not deleted.
    newest: Map<Subject, Newest>,
    /// Empty in a log.
    pub(super) history: History,
    /// The number of former versions of each key that stay beyond the limits. `None`: the default.
    pub(super) versions: Option<u32>,
    /// Whether it has [`Rules::Versions`](crate::Rules::Versions).
    pub(super) is_upgraded: bool,
    /// Whether the limits remove records in [small steps](retention).
    pub(super) is_paced: bool,
    /// Whether its consumers have [the rules for jobs](consumer#the-rules-for-jobs).
    pub(super) has_job_rules: bool,
    /// The index of a table has the checksums of the values after this revision, at which
    /// `records-3` began. A transaction does not write the same value again. If a restart applies
    /// it once more, it must decide alike, even if that value is lost by then.
    pub(super) summed_after: Revision,
    /// When this node last found the stream within its limits.
    swept_at: Timestamp,
    /// The revisions that an operator has given up in a log. A reader that passes one gets a gap.
    pub(super) gaps: RevisionSet,
    /// The number of purges.
    pub(super) purges: u64,
    /// The number of purges whose records have left the files of this node.
    pub(super) erased: u64,
    bytes: u64,
    lifetimes: Lifetimes,
    /// Only in a table, with the feature `sessions`.
    pub(super) keys: Option<KeyState>,
    /// The age of no record that the limits may remove counts from an earlier time. It saves reads.
    oldest_time: Timestamp,
    /// The same in all streams of a region.
    pub(super) clock_jumps: ClockJumps,
    /// The revision of the last record.
    pub(super) last: Revision,
    /// The highest revision that was removed. A reader below it may have missed records.
    pub(super) removed_through: Revision,
    pub(super) consumers: OrdMap<StreamName, Consumer>,
    /// The consumers that are caught up, by the prefixes of their filters.
    caught_up: OrdMap<Subject, OrdSet<StreamName>>,
    /// The consumers that have a timeout or a delay. Ticks and writes look only at these.
    timed: OrdSet<StreamName>,
    /// The subjects of the records that were written, until the region takes them. The limits may
    /// have removed these records already.
    pub(super) written: Vec<Subject>,
    /// The sum of the hashes of all writes and renewals since this node has loaded the stream.
    written_effects: u64,
    /// Has capacity only during a batch.
    pub(super) chunk: RecordChunk,
}

impl Stream {
    /// An empty stream. `created` is the last revision of the region. A reader with an older
    /// position read a deleted stream of this name.
    pub(super) fn new(config: StreamConfig, created: Revision, is_upgraded: bool) -> Self {
        Stream {
            config,
            records: Records::default(),
            next_ordinal: 0,
            newest: Map::default(),
            history: History::new(HistoryHead::complete_from(created)),
            versions: None,
            is_upgraded,
            is_paced: false,
            has_job_rules: false,
            summed_after: Revision::MAX,
            swept_at: Timestamp(0),
            gaps: RevisionSet::default(),
            purges: 0,
            erased: 0,
            bytes: 0,
            lifetimes: Lifetimes::default(),
            keys: None,
            oldest_time: Timestamp(0),
            clock_jumps: ClockJumps::default(),
            last: created,
            removed_through: created,
            consumers: OrdMap::new(),
            caught_up: OrdMap::new(),
            timed: OrdSet::new(),
            written: Vec::new(),
            written_effects: 0,
            chunk: RecordChunk::default(),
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

    /// The size of the history that may give way to other records. A table without any limit never
    /// loses a record.
    pub(super) fn history_bytes(&self) -> u64 {
        let StreamConfig {
            max_age_ms,
            max_records,
            max_bytes,
            ..
        } = self.config;
        let has_limit = max_age_ms.or(max_records).or(max_bytes).is_some();
        if has_limit && self.records.lost.is_empty() {
            self.history.bytes
        } else {
            0
        }
    }

    /// The size of all records without [`Stream::history_bytes`].
    pub(super) fn live_bytes(&self) -> u64 {
        self.bytes - self.history_bytes()
    }

    /// The number of former versions of each key that stay beyond the limits. Limits that a user
    /// has set must hold.
    pub(super) fn versions(&self) -> u32 {
        self.versions.unwrap_or(
            if self.is_upgraded && self.config == StreamConfig::table() {
                DEFAULT_VERSIONS
            } else {
                0
            },
        )
    }

    pub(super) fn require_table(&self, what: &str) -> Result<(), Refusal> {
        self.config
            .is_table
            .then_some(())
            .ok_or_else(|| Refusal::NotATable { what: what.into() })
    }

    /// The whole record, with the present end of its TTL.
    pub(super) fn load(&self, record: StoredRecord) -> Result<Arc<Record>, FileError> {
        let end = self.lifetimes.end_of(record.head.revision)?;
        record.load(end)
    }

    /// Like [`Stream::load`], but a queued event has its original time. Limits and searches need
    /// the stored times, which never go back.
    pub(super) fn load_for_reader(&self, stored: StoredRecord) -> Result<Arc<Record>, FileError> {
        let queued_at = stored.attributes.flags;
        let mut record = self.load(stored)?;
        if !self.config.is_table && queued_at != 0 {
            Arc::make_mut(&mut record).time = Timestamp(queued_at);
        }
        Ok(record)
    }

    /// The versions of a key after a revision, in order.
    pub(super) fn versions_after(
        &self,
        key: &Subject,
        revision: Revision,
    ) -> impl Iterator<Item = Result<StoredRecord, ReadError>> + use<'_> {
        let newest = self
            .newest_revision(key)
            .map(|newest| newest.filter(|newest| *newest > revision));
        let former = self
            .history
            .versions(key, revision.next())
            .map(|version| Ok(version?.revision));
        former
            .chain(newest.transpose())
            .map(|revision| self.records.get(revision?))
            .filter_map(Result::transpose)
    }

    /// The records that were written after a time, the newest first, as far as they can be read.
    /// Their bodies may be missing.
    pub(super) fn written_after(&self, time: Timestamp) -> impl Iterator<Item = Arc<Record>> {
        self.records
            .down_from(self.last)
            .map_while(Result::ok)
            .map(|record| record.head.into_arc())
            .take_while(move |record| record.time > time)
    }

    /// The revision of the newest record of each subject, and the records. Only for a stream that
    /// has never used files.
    pub(super) fn in_memory(&self) -> (&OrdMap<Subject, Newest>, &OrdMap<Revision, StoredRecord>) {
        (self.newest.in_memory(), self.records.map.in_memory())
    }

    pub(super) fn newest_revision(&self, subject: &Subject) -> Result<Option<Revision>, FileError> {
        Ok(self.newest.get(subject)?.map(|newest| newest.revision))
    }

    /// What the index has about a key.
    pub(super) fn indexed(&self, key: &Subject) -> Result<Option<Newest>, FileError> {
        self.newest.get(key)
    }

    pub(super) fn newest_from(
        &self,
        start: Bound<Subject>,
    ) -> impl Iterator<Item = Result<(Subject, Revision), FileError>> + use<'_> {
        self.newest
            .up_from(start)
            .map(|entry| entry.map(|(subject, newest)| (subject, newest.revision)))
    }

    /// The last subject that is sorted before this one.
    pub(super) fn subject_before(&self, subject: Subject) -> Result<Option<Subject>, FileError> {
        Ok(self
            .newest
            .down_from(Bound::Excluded(subject))
            .next()
            .transpose()?
            .map(|(found, _)| found))
    }

    /// `None` if the key does not exist, or has no TTL.
    pub(super) fn end_of_lifetime(&self, key: &Subject) -> Result<Option<Timestamp>, FileError> {
        self.newest_revision(key)?
            .map_or(Ok(None), |revision| self.lifetimes.end_of(revision))
    }

    /// The newest record of one subject.
    pub(super) fn stored(&self, subject: &Subject) -> Result<Option<StoredRecord>, ReadError> {
        self.newest_revision(subject)?
            .map_or(Ok(None), |revision| self.records.get(revision))
    }

    pub(super) fn entry(&self, stored: StoredRecord, with_value: bool) -> Result<Entry, FileError> {
        let attributes = stored.attributes.at(stored.head.revision);
        let record = if with_value {
            self.load(stored)?
        } else {
            Arc::new(Record {
                body: Bytes::new(),
                ..Record::clone(&stored.head)
            })
        };
        Ok(Entry { record, attributes })
    }

    /// The subjects that start with `prefix` and follow `after`, in order, with the revisions of
    /// their newest records.
    pub(super) fn newest_after(
        &self,
        prefix: &str,
        after: Option<&Subject>,
    ) -> impl Iterator<Item = Result<(Subject, Revision), FileError>> {
        let all = self.newest_from(start_after(&Subject::prefix(prefix), after));
        all.take_while(move |entry| {
            entry
                .as_ref()
                .map_or(true, |(subject, _)| subject.as_str().starts_with(prefix))
        })
    }

    /// Like [`Stream::newest_after`], with the last record of each key up to a revision. That may
    /// be a deletion. For a key that was created later, it is a later record.
    pub(super) fn newest_at(
        &self,
        prefix: &str,
        after: Option<&Subject>,
        at: Revision,
    ) -> Result<impl Iterator<Item = Result<(Subject, Revision), FileError>>, FileError> {
        let start = start_after(&Subject::prefix(prefix), after);
        let mut former = self.history.first_key(start.as_ref())?;
        let mut keys = self.newest_from(start);
        let mut existing = keys.next().transpose()?;
        let mut next = move || {
            let first = existing
                .iter()
                .chain(&former)
                .min()
                .filter(|(key, _)| key.as_str().starts_with(prefix));
            let Some((key, any)) = first.cloned() else {
                return Ok(None);
            };
            let mut revision = None;
            if let Some((_, newest)) = existing.take_if(|(found, _)| *found == key) {
                existing = keys.next().transpose()?;
                revision = Some(newest).filter(|newest| *newest <= at);
            }
            if former.as_ref().is_some_and(|(found, _)| *found == key) {
                former = self.history.first_key(Bound::Excluded(&key))?;
                if revision.is_none() {
                    revision = self
                        .history
                        .version_at(&key, at)?
                        .map(|version| version.revision);
                }
            }
            Ok(Some((key, revision.unwrap_or(any))))
        };
        Ok(std::iter::from_fn(move || next().transpose()))
    }

    /// Writes all records or none. `last` is the last revision of the region. Returns the number of
    /// new records.
    pub(super) fn write(
        &mut self,
        records: impl IntoIterator<Item = NewRecord> + AsRef<[NewRecord]>,
        author: &Arc<str>,
        last: &mut Revision,
        now: Timestamp,
    ) -> Result<u32, Fault> {
        if records.as_ref().is_empty() {
            return Err(Refusal::Empty.into());
        }
        records
            .as_ref()
            .iter()
            .try_for_each(|record| self.check(record))?;
        let mut written = 0;
        for NewRecord {
            subject,
            body,
            expected: _,
            lifetime_ms,
            is_deletion,
        } in records
        {
            if is_deletion && self.newest_revision(&subject)?.is_none() {
                continue;
            }
            last.0 += 1;
            written += 1;
            let expires = lifetime_ms.map(|lifetime| Timestamp(now.0.saturating_add(lifetime)));
            self.append(
                Record {
                    revision: *last,
                    subject,
                    body,
                    author: Arc::clone(author),
                    time: now,
                    expires,
                    is_deletion,
                },
                None,
            )?;
        }
        self.sweep_after_write(written as usize, now)?;
        Ok(written)
    }

    /// Like [`Stream::write`], for events that have waited on a host. The stream is a log.
    pub(super) fn write_queued(
        &mut self,
        events: Vec<QueuedEvent>,
        author: &Arc<str>,
        last: &mut Revision,
        now: Timestamp,
    ) -> Result<(), Fault> {
        events
            .iter()
            .try_for_each(|event| self.check(&event.to_record()))?;
        let count = events.len();
        for QueuedEvent {
            subject,
            body,
            time,
        } in events
        {
            *last = last.next();
            let record = Record {
                revision: *last,
                subject,
                body,
                author: Arc::clone(author),
                time: now,
                expires: None,
                is_deletion: false,
            };
            // The clock of the host may be ahead.
            self.append(
                record,
                Some(Attributes {
                    flags: time.min(now).0,
                    ..Attributes::default()
                }),
            )?;
        }
        self.sweep_after_write(count, now)?;
        Ok(())
    }

    pub(super) fn check(&self, record: &NewRecord) -> Result<(), Fault> {
        let NewRecord {
            subject,
            body,
            expected,
            lifetime_ms,
            is_deletion,
        } = record;
        self.check_length(subject.as_str())?;
        self.check_feature(subject.as_str())
            .and_then(|()| subject.check(self.config.separator()))
            .map_err(|reason| Refusal::subject(subject, reason))?;
        if body.len() > MAX_BODY_BYTES {
            return Err(Refusal::BodyTooLarge {
                bytes: body.len() as u64,
                limit: MAX_BODY_BYTES as u64,
            }
            .into());
        }
        if *is_deletion && (lifetime_ms.is_some() || !body.is_empty()) {
            return Err(Refusal::InvalidDeletion.into());
        }
        if *is_deletion || lifetime_ms.is_some() {
            self.require_table(if *is_deletion {
                "deletions"
            } else {
                "records with a lifetime"
            })?;
        }
        let Some(expected) = *expected else {
            return Ok(());
        };
        let found = self.newest_revision(subject)?.unwrap_or_default();
        if found.matches(expected) {
            Ok(())
        } else {
            Err(Refusal::Conflict {
                subject: subject.clone(),
                found,
            }
            .into())
        }
    }

    /// Adds a new record. Without attributes, it keeps those of its key.
    fn append(&mut self, record: Record, attributes: Option<Attributes>) -> Result<(), ReadError> {
        self.stop_consumers_before(&record.subject);
        self.written.push(record.subject.clone());
        self.insert(record, attributes)
    }

    /// Deletes a key that exists, because it has ended.
    fn delete(
        &mut self,
        subject: Subject,
        author: Arc<str>,
        last: &mut Revision,
        now: Timestamp,
    ) -> Result<(), ReadError> {
        // Earlier versions let a mark have a TTL or a session. It loses these instead, so its path
        // stays protected.
        let is_deletion = !(self.is_paced && subject.as_str().starts_with(PROTECTED));
        *last = last.next();
        let record = Record {
            revision: *last,
            subject,
            body: Bytes::new(),
            author,
            time: now,
            expires: None,
            is_deletion,
        };
        self.append(record, Some(Attributes::default()))
    }

    /// Enters a record in the index of subjects and in the history. Returns the former entry of its
    /// subject.
    fn index(
        &mut self,
        subject: &Subject,
        entry: Newest,
        is_deletion: bool,
    ) -> Result<Option<Newest>, ReadError> {
        let former = if is_deletion {
            self.newest.remove(subject)?
        } else {
            self.newest.insert(subject.clone(), entry)?
        };
        self.add_to_history(subject, former, entry, is_deletion)?;
        Ok(former)
    }

    fn add_to_history(
        &mut self,
        subject: &Subject,
        former: Option<Newest>,
        entry: Newest,
        is_deletion: bool,
    ) -> Result<(), ReadError> {
        // In a log, a record does not replace the former one of its subject.
        let replaced = if self.config.is_table { former } else { None };
        for version in replaced.into_iter().chain(is_deletion.then_some(entry)) {
            self.history.add(
                Replaced {
                    by: entry.revision,
                    revision: version.revision,
                },
                subject,
                self.size_of(version)?,
            );
        }
        Ok(())
    }

    /// The stream has the rules of `records-3` from now on.
    pub(super) fn begin_pacing(&mut self) {
        self.is_paced = true;
        self.summed_after = self.last;
    }

    fn has_checksum(&self, revision: Revision) -> bool {
        self.config.is_table && revision > self.summed_after
    }

    /// Whether a lost record had this body and no TTL, according to the indexes.
    pub(super) fn had_body(&self, entry: Newest, body: &[u8]) -> Result<bool, FileError> {
        Ok(entry.checksum == Some(crc32fast::hash(body))
            && self.lifetimes.end_of(entry.revision)?.is_none())
    }

    /// See [`Record::size`].
    pub(super) fn size_of(&self, entry: Newest) -> Result<u64, ReadError> {
        match entry.size {
            Some(size) => Ok(size.into()),
            None => Ok(unless_lost(self.records.get(entry.revision))?
                .flatten()
                .map_or(0, |record| record.size())),
        }
    }

    /// Adds a record with the next revision to all indexes.
    pub(super) fn insert(
        &mut self,
        record: Record,
        given: Option<Attributes>,
    ) -> Result<(), ReadError> {
        let Record {
            revision,
            is_deletion,
            expires,
            ..
        } = record;
        let size = record.size();
        let mut attributes = match given {
            Some(given) if !is_deletion => given,
            _ => Attributes::default(),
        };
        let checksum = self
            .has_checksum(revision)
            .then(|| crc32fast::hash(&record.body));
        let newest = |attributes| Newest {
            revision,
            size: size.try_into().ok(),
            attributes,
            checksum,
        };
        let keeps_attributes = self.keys.is_some() && given.is_none();
        let former = match is_deletion {
            true => self.newest.remove(&record.subject)?,
            false => self.newest.replace(&record.subject, |former| {
                if let Some(former) = former
                    && keeps_attributes
                {
                    attributes = former.attributes.at(former.revision);
                }
                newest(attributes)
            })?,
        };
        self.add_to_history(&record.subject, former, newest(attributes), is_deletion)?;
        if let Some(keys) = &mut self.keys {
            keys.note(
                &record,
                (
                    former.and_then(|former| former.attributes.holder),
                    attributes.holder,
                ),
            );
        }
        if let Some(former) = former
            && self.config.is_table
            && let Some(end) = self.lifetimes.remove(former.revision)?
        {
            self.set_last_end(former.revision, end)?;
        }
        if let Some(expires) = expires {
            self.lifetimes.set(revision, expires)?;
        }
        self.bytes += size;
        self.last = self.last.max(revision);
        effects::hash_of(&record, attributes).add_to(&mut self.written_effects);
        self.records.map.add(
            revision,
            StoredRecord::new(self.next_ordinal, self.chunk.add(record), attributes),
        );
        self.next_ordinal += 1;
        Ok(())
    }

    /// The history shows the last end that a replaced record had.
    fn set_last_end(&mut self, revision: Revision, end: Timestamp) -> Result<(), ReadError> {
        // Without a history, the next sweep removes the record. Deleting a blob would bring all
        // its chunks into memory for nothing.
        if self.config.max_records == Some(0) && self.versions() == 0 {
            return Ok(());
        }
        if let Some(former) = unless_lost(self.records.get(revision))?
            .flatten()
            .filter(|former| former.head.expires != Some(end))
        {
            self.records.map.insert(
                revision,
                StoredRecord::new(
                    former.ordinal,
                    former.clone().load(Some(end))?,
                    former.attributes,
                ),
            )?;
        }
        Ok(())
    }

    /// Adds a record to a cache of a table, unless that has a newer one of the key. Returns whether
    /// it was added.
    pub(super) fn add_to_copy(&mut self, record: &Arc<Record>) -> bool {
        if self
            .newest
            .in_memory()
            .get(&record.subject)
            .is_some_and(|newest| newest.revision >= record.revision)
        {
            return false;
        }
        // The records of a cache arrive in any order.
        self.restart_limits();
        self.insert(Record::clone(record), Some(Attributes::default()))
            .expect("a copy has no files");
        self.sweep_after_write(1, record.time)
            .expect("a copy has no files");
        true
    }

    /// Gives a record a new TTL.
    pub(super) fn renew(
        &mut self,
        subject: &Subject,
        revision: Revision,
        lifetime_ms: u64,
        now: Timestamp,
    ) -> Result<(), Fault> {
        self.require_table("records with a lifetime")?;
        let found = self.newest_revision(subject)?.unwrap_or_default();
        if found != revision || found == Revision(0) {
            return Err(Refusal::Conflict {
                subject: subject.clone(),
                found,
            }
            .into());
        }
        let end = Timestamp(now.0.saturating_add(lifetime_ms));
        self.lifetimes.set(revision, end)?;
        EffectHash::new(revision.0)
            .number(end.0)
            .add_to(&mut self.written_effects);
        Ok(())
    }

    /// The first end of a TTL, or of a timeout of a consumer.
    pub(super) fn next_due(&self) -> Result<Option<Timestamp>, FileError> {
        Ok(self
            .timed_consumers()
            .filter_map(|(_, consumer)| consumer.next_due())
            .chain(self.lifetimes.first_end()?)
            .min())
    }

    /// Moves the ends of all TTLs and timeouts, because the region had no leader for this time, or
    /// its clock has jumped.
    pub(super) fn postpone(&mut self, pause_ms: u64) {
        self.lifetimes.paused_ms = self.lifetimes.paused_ms.saturating_add(pause_ms);
        self.postpone_delays(pause_ms);
        for name in &self.timed {
            self.consumers[name].postpone(pause_ms);
        }
    }

    /// The position from which a reader continues.
    pub(super) fn start_of(&self, start: ReadStart) -> Revision {
        match start {
            ReadStart::Oldest => Revision(0),
            ReadStart::After(revision) => revision,
            ReadStart::Newest => self.last,
        }
    }

    /// Without the feature, a stream refuses long subjects and filters, as earlier versions do.
    fn check_length(&self, text: &str) -> Result<(), Refusal> {
        if self.is_paced {
            Ok(())
        } else {
            check_short(text, self.config.separator())
        }
    }

    pub(super) fn check_filter(&self, filter: &SubjectFilter) -> Result<(), Refusal> {
        self.check_feature(filter.as_str())
            .and_then(|()| filter.check(self.config.separator()))
            .map_err(|reason| Refusal::filter(filter, reason))
    }
}

/// Where a search for the subjects from `first` on continues.
fn start_after(first: &Subject, after: Option<&Subject>) -> Bound<Subject> {
    after
        .filter(|after| *after >= first)
        .map_or(Bound::Included(first), Bound::Excluded)
        .cloned()
}
