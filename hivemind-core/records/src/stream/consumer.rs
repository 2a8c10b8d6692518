//! A consumer: a durable position in a stream that several readers share.
//!
//! All records up to `cursor` were given to a reader, or do not match the filter. The ones that are
//! not settled are in `pending`. Records of one subject are delivered in order: while one is
//! pending, later ones wait, except in the same delivery.
//!
//! In an upgraded region, a consumer that has looked at all records is *caught up*: its cursor
//! follows the end of the stream until a record matches. So records that it does not want are
//! neither a lag nor a gap.
//!
//! # The rules for jobs
//!
//! With [`Rules::Jobs`](crate::request::Rules::Jobs), a consumer forgets no failed record. These
//! count for [`MAX_TRACKED`], so at that limit it takes no new ones from the stream.
//!
//! Without a limit of attempts, records that always fail could take all the time of the readers. So
//! in a log, a [stuck](super::pending::STUCK_ATTEMPTS) record only fills a delivery that the other
//! records leave short, and the stuck records take turns.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use hivemind_types::time::Timestamp;
use serde::{Deserialize, Serialize};

use super::pending::{Pending, PendingRecords, PendingState, record_size};
use super::record_chunk::SharedRecord;
use super::record_map::Records;
use super::stored::StoredRecord;
use crate::model::{
    ConsumerConfig, ConsumerScan, ConsumerStatus, Delivery, EffectHash, FailedRecord, ReaderSecret,
    Record, Revision, RevisionExt as _, RevisionSet, RevisionSetExt as _, SHORT_BYTES, Settlement,
    StreamName, SubjectFilter,
};
use crate::request::error::unless_lost;
use crate::storage::ReadError;

/// Before the rules for jobs, a consumer forgets the oldest failed records above this number.
const FORMER_MAX_FAILED: usize = 1_000;
/// The default limit of attempts before these rules.
const FORMER_MAX_ATTEMPTS: u32 = 10;
/// The maximum size of the failed records in a response.
const MAX_LISTED_BYTES: u64 = 1 << 20;
/// The approximate size of a consumer without its records and its secret, in bytes.
const CONSUMER_BYTES: u64 = 1_024;
/// The maximum number of records that a consumer tracks one by one.
const MAX_TRACKED: usize = 20_000;
/// The maximum number of records in one delivery, so that the result of the command stays small.
const MAX_DELIVERY: usize = 256;
/// The number of records that the search for permits may look at in vain.
const LOOKAHEAD: usize = 1_000;

/// What limits a delivery, besides the settings of the consumer.
#[derive(Clone, Copy)]
pub(crate) struct DeliveryLimits {
    /// The maximum number of records.
    pub(crate) records: u16,
    /// The size above which the delivery gets no further records, in bytes.
    pub(crate) bytes: u64,
    /// The consumer takes no new records from the stream if those that it tracks have this size, in
    /// bytes.
    pub(crate) capacity: u64,
}

/// Why work of a consumer is not done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Trouble {
    /// Records have used up their attempts. A consumer that `is_full` takes no new ones.
    Failed { is_full: bool },
    /// This record fails again and again.
    Stuck(Revision),
    /// The limits of the stream have removed records before they were done.
    Missed,
}

/// What a consumer sees of its stream.
#[derive(Clone, Copy)]
pub(crate) struct Source<'a> {
    pub(crate) records: &'a Records,
    /// The revisions that an operator has given up.
    pub(crate) gaps: &'a RevisionSet,
    /// The highest revision that the stream has removed.
    pub(crate) removed_through: Revision,
    pub(crate) separator: char,
    pub(crate) is_upgraded: bool,
    pub(crate) has_job_rules: bool,
    pub(crate) is_table: bool,
}

impl Source<'_> {
    /// The records after a revision, in order. Their bodies may be missing.
    fn after(&self, revision: Revision) -> impl Iterator<Item = Result<SharedRecord, ReadError>> {
        self.records.after(revision).map(|record| Ok(record?.head))
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Consumer {
    config: ConsumerConfig,
    cursor: Revision,
    pending: PendingRecords,
    /// The earliest time at which a pending record is due. `None` if there is none.
    next_due: Option<Timestamp>,
    /// The highest removed revision of the stream that is not a new gap.
    known_removed: Revision,
    gaps: u64,
    failed: VecDeque<FailedRecord>,
    /// If set, `cursor` is outdated: no later record of the stream matches. Snapshots have this in
    /// a list of their own.
    #[serde(skip)]
    pub(crate) is_caught_up: bool,
}

impl Consumer {
    /// `removed_through` is the highest revision that the stream has removed.
    pub(crate) fn new(
        config: ConsumerConfig,
        position: Revision,
        removed_through: Revision,
    ) -> Self {
        Consumer {
            config,
            cursor: position,
            pending: PendingRecords::default(),
            next_due: None,
            known_removed: removed_through,
            gaps: 0,
            failed: VecDeque::new(),
            is_caught_up: false,
        }
    }

    pub(crate) fn configure(&mut self, config: ConsumerConfig) {
        let secret = config.secret.or_else(|| self.config.secret.take());
        self.config = ConsumerConfig { secret, ..config };
    }

    /// A stored consumer does not show whether its user has chosen the former default. Retrying is
    /// the safe guess.
    pub(crate) fn remove_former_limit(&mut self) {
        if self.config.max_attempts == FORMER_MAX_ATTEMPTS {
            self.config.max_attempts = 0;
        }
    }

    /// A hash for the running digest. Its cost does not grow with the records.
    pub(crate) fn hash(&self) -> u64 {
        let Consumer {
            config,
            cursor,
            pending,
            next_due,
            known_removed,
            gaps,
            failed,
            is_caught_up,
        } = self;
        let position = (cursor, is_caught_up, known_removed, gaps, next_due);
        EffectHash::new(pending.hash())
            .value(&(config, position, failed.len(), failed.back()))
            .finish()
    }

    /// The size that counts for limits.
    pub(crate) fn size(&self) -> u64 {
        let secret_bytes = self
            .config
            .secret
            .as_ref()
            .map_or(0, |secret| secret.as_str().len());
        // The fixed size includes a short filter.
        let filter_bytes = self
            .config
            .filter
            .as_str()
            .len()
            .saturating_sub(SHORT_BYTES);
        CONSUMER_BYTES + (secret_bytes + filter_bytes) as u64 + self.record_bytes()
    }

    /// The size of the pending and failed records.
    fn record_bytes(&self) -> u64 {
        self.pending.bytes()
            + self
                .failed
                .iter()
                .map(|failed| record_size(&failed.subject))
                .sum::<u64>()
    }

    pub(crate) fn had_gap(&self) -> bool {
        self.gaps > 0
    }

    /// Continues at another position. Records that were not settled are forgotten.
    pub(crate) fn seek(&mut self, position: Revision, removed_through: Revision) {
        self.cursor = position;
        self.known_removed = removed_through;
        self.pending = PendingRecords::default();
        self.next_due = None;
        self.failed.clear();
    }

    /// The end of the first timeout or delay.
    pub(crate) fn next_due(&self) -> Option<Timestamp> {
        self.next_due
    }

    /// Whether a failed record up to this revision may wait for its next attempt. If it is removed,
    /// those behind it can be delivered.
    pub(crate) fn delays_any_through(&self, revision: Revision) -> bool {
        self.next_due.is_some()
            && self
                .pending
                .iter()
                .next()
                .is_some_and(|(first, _)| first <= revision)
    }

    fn update_next_due(&mut self) {
        self.next_due = self.pending.by_time().next().map(|(due, _)| due);
    }

    /// Moves all timeouts, because the region had no leader for this time, or its clock has jumped.
    pub(crate) fn postpone(&mut self, pause_ms: u64) {
        for (_, revision) in self.pending.by_time().collect::<Vec<_>>() {
            self.pending
                .change(revision, |pending| match &mut pending.state {
                    PendingState::Waiting => {}
                    PendingState::Delayed { until } | PendingState::Delivered { until, .. } => {
                        until.0 = until.0.saturating_add(pause_ms)
                    }
                });
        }
        self.update_next_due();
    }

    /// Makes the records available again whose time is over.
    pub(crate) fn expire(&mut self, has_job_rules: bool, now: Timestamp) {
        for (_, revision) in self
            .pending
            .by_time()
            .take_while(|(due, _)| *due <= now)
            .collect::<Vec<_>>()
        {
            self.retry(revision, PendingState::Waiting, has_job_rules, now);
        }
        self.update_next_due();
    }

    /// Delivers a record again, or lists it as failed after the last attempt.
    fn retry(
        &mut self,
        revision: Revision,
        next: PendingState,
        has_job_rules: bool,
        now: Timestamp,
    ) {
        let Some(pending) = self.pending.get(revision) else {
            return;
        };
        if !pending.is_delivered()
            || self.config.max_attempts == 0
            || pending.attempts < self.config.max_attempts
        {
            return self
                .pending
                .change(revision, |pending| pending.state = next);
        }
        let position = self
            .failed
            .partition_point(|failed| failed.revision < revision);
        self.failed.insert(
            position,
            FailedRecord {
                revision,
                subject: pending.subject.clone(),
                time: now,
                attempts: pending.attempts,
            },
        );
        if !has_job_rules && self.failed.len() > FORMER_MAX_FAILED {
            self.failed.pop_front();
        }
        self.pending.set(revision, None);
    }

    /// Handles what became of delivered or failed records. A reader that is too late is ignored if
    /// another one has the record now, or has settled it. Otherwise the next record of the subject
    /// would be delivered while that reader still works on this one.
    pub(crate) fn settle(
        &mut self,
        reader: &str,
        settled: &[(Revision, Settlement)],
        has_job_rules: bool,
        now: Timestamp,
    ) {
        // A single reader is usually done with all records. Then no index needs to be updated.
        let done = self.pending.iter().map(|(revision, pending)| {
            (!pending.is_with_other(reader)).then_some((revision, Settlement::Done))
        });
        if done.eq(settled.iter().copied().map(Some)) {
            self.pending = PendingRecords::default();
            self.next_due = None;
            return;
        }
        for &(revision, settlement) in settled {
            if let Ok(position) = self
                .failed
                .binary_search_by_key(&revision, |failed| failed.revision)
            {
                self.settle_failed(position, settlement);
                continue;
            }
            if self
                .pending
                .get(revision)
                .is_none_or(|pending| pending.is_with_other(reader))
            {
                continue;
            }
            match settlement {
                Settlement::Done => self.pending.set(revision, None),
                Settlement::Failed { retry_after_ms } => {
                    let until = Timestamp(now.0.saturating_add(retry_after_ms));
                    self.retry(
                        revision,
                        PendingState::Delayed { until },
                        has_job_rules,
                        now,
                    );
                }
                Settlement::Returned => self.pending.change(revision, |pending| {
                    if pending.is_delivered() {
                        pending.attempts -= 1;
                        pending.state = PendingState::Waiting;
                    }
                }),
            }
        }
        self.update_next_due();
    }

    /// Starts the timeout of those records again that this reader has.
    pub(crate) fn extend(&mut self, reader: &str, revisions: &[Revision], now: Timestamp) {
        let end = Timestamp(now.0.saturating_add(self.config.ack_timeout_ms));
        for &revision in revisions {
            self.pending
                .change(revision, |pending| match &mut pending.state {
                    PendingState::Delivered {
                        reader: holder,
                        until,
                    } if **holder == *reader => *until = end,
                    PendingState::Delivered { .. }
                    | PendingState::Delayed { .. }
                    | PendingState::Waiting => {}
                });
        }
        self.update_next_due();
    }

    /// An operator forgets a failed record, or lets it be delivered again.
    fn settle_failed(&mut self, position: usize, settlement: Settlement) {
        if matches!(settlement, Settlement::Failed { .. }) {
            return;
        }
        let Some(FailedRecord {
            revision, subject, ..
        }) = self.failed.remove(position)
        else {
            return;
        };
        if settlement == Settlement::Returned {
            self.pending.set(
                revision,
                Some(Pending {
                    subject,
                    attempts: 0,
                    state: PendingState::Waiting,
                }),
            );
        }
    }

    /// Skips the records that the limits of the stream have removed, and counts the gap. Returns
    /// whether there is one. A reader that has a removed record may still settle it.
    pub(crate) fn skip_removed(&mut self, source: Source<'_>) -> Result<bool, ReadError> {
        let last_removed = source
            .removed_through
            .max(source.gaps.last_through(Revision::MAX).unwrap_or_default());
        let mut removed = Vec::new();
        for (revision, pending) in self
            .pending
            .iter()
            .take_while(|(revision, _)| *revision <= last_removed)
        {
            if !pending.is_delivered()
                && matches!(unless_lost(source.records.get(revision))?, Some(None))
            {
                removed.push(revision);
            }
        }
        for revision in &removed {
            self.pending.set(*revision, None);
        }
        let has_gap = self.is_behind(source) || !removed.is_empty();
        self.known_removed = self.known_removed.max(source.removed_through);
        self.gaps += u64::from(has_gap);
        Ok(has_gap)
    }

    /// Counts a gap if the cursor has passed records since `before` that an operator has given up.
    /// Returns whether it has.
    pub(crate) fn note_given_up(
        &mut self,
        source: Source<'_>,
        before: Revision,
        last: Revision,
    ) -> bool {
        let has_gap = source
            .gaps
            .overlaps(before.max(source.removed_through).next()..=self.cursor(last));
        self.gaps += u64::from(has_gap);
        has_gap
    }

    /// Whether the stream has removed records after the cursor, and no reader was told.
    fn is_behind(&self, source: Source<'_>) -> bool {
        source.removed_through > self.known_removed.max(self.cursor)
    }

    /// The maximum size of a delivery with a record that had this many attempts. A record may end
    /// its reader, together with the work on all others of the delivery. So each attempt has half
    /// as many, and the last one is alone.
    fn delivery_size(&self, max: usize, attempts: u32, source: Source<'_>) -> usize {
        match attempts {
            _ if attempts == 0 || !source.is_upgraded => max,
            _ if self.config.max_attempts != 0 && attempts >= self.config.max_attempts - 1 => {
                max.min(1)
            }
            _ => max.min(max.checked_shr(attempts).unwrap_or(0).max(1)),
        }
    }

    /// Whether the filter selects a record.
    fn selects(&self, record: &Record, source: Source<'_>) -> bool {
        self.config
            .filter
            .matches(&record.subject, source.separator)
    }

    /// Gives records to a reader. It stops before a lost one, which a salvage may bring back.
    pub(crate) fn deliver(
        &mut self,
        source: Source<'_>,
        reader: &Arc<str>,
        limits: DeliveryLimits,
        now: Timestamp,
    ) -> Result<Vec<Delivery>, ReadError> {
        let state = PendingState::Delivered {
            reader: Arc::clone(reader),
            until: Timestamp(now.0.saturating_add(self.config.ack_timeout_ms)),
        };
        let max = usize::from(limits.records)
            .min(MAX_DELIVERY)
            .min((self.config.max_pending as usize).saturating_sub(self.pending.delivered()));
        // The records of this delivery do not block each other, so `pending` changes only at the
        // end.
        let mut changed = Vec::new();
        let mut size = max;
        let mut delivered_bytes = 0;
        // The readers of a table copy its changes, so these stay in their order.
        let defers_stuck = source.has_job_rules && !source.is_table;
        let next_attempt = |pending: &Pending| Pending {
            subject: pending.subject.clone(),
            attempts: pending.attempts.saturating_add(1),
            state: state.clone(),
        };
        for (revision, pending) in self.pending.deliverable(defers_stuck) {
            size = size.min(self.delivery_size(max, pending.attempts, source));
            if changed.len() >= size || delivered_bytes >= limits.bytes {
                break;
            }
            let Some(record) = unless_lost(source.records.get(revision))? else {
                size = changed.len();
                break;
            };
            delivered_bytes += record.map_or(0, |record| record.size());
            changed.push((revision, next_attempt(pending)));
        }
        // If the delivery is full, records may still wait that come before new ones of the same
        // subject.
        let mut free = size.saturating_sub(changed.len());
        let mut tracked = self.tracked(source);
        let mut bytes = self.record_bytes();
        let mut records = source
            .records
            .after(self.cursor)
            .take(self.config.filter.max_scanned());
        while free > 0
            && tracked < MAX_TRACKED
            && bytes < limits.capacity
            && delivered_bytes < limits.bytes
        {
            let Some(stored @ StoredRecord { head: record, .. }) =
                &unless_lost(records.next().transpose())?.flatten()
            else {
                break;
            };
            self.cursor = record.revision;
            if self.selects(record, source) {
                let must_wait = self.pending.is_blocked(&record.subject)
                    || (defers_stuck && self.pending.is_stuck(&record.subject));
                let (attempts, state) = if must_wait {
                    (0, PendingState::Waiting)
                } else {
                    (1, state.clone())
                };
                free -= attempts as usize;
                tracked += 1;
                bytes += record_size(&record.subject);
                delivered_bytes += u64::from(attempts) * stored.size();
                changed.push((
                    record.revision,
                    Pending {
                        subject: record.subject.clone(),
                        attempts,
                        state,
                    },
                ));
            }
        }
        // A record that has failed in a batch with a stuck one gets its next attempt without that.
        let has_room_for_stuck = free > 0
            && delivered_bytes < limits.bytes
            && changed.iter().all(|(_, pending)| pending.attempts <= 1);
        if defers_stuck
            && has_room_for_stuck
            && let Some((revision, pending)) = self.pending.next_stuck()
            && unless_lost(source.records.get(revision))?.is_some()
        {
            changed.push((revision, next_attempt(pending)));
        }
        let delivered = changed.iter().filter(|(_, pending)| pending.is_delivered());
        let mut deliveries: Vec<_> = delivered
            .map(|(revision, pending)| Delivery {
                revision: *revision,
                attempt: pending.attempts,
            })
            .collect();
        deliveries.sort_unstable_by_key(|delivery| delivery.revision);
        for (revision, pending) in changed {
            self.pending.set(revision, Some(pending));
        }
        self.update_next_due();
        Ok(deliveries)
    }

    /// Moves the cursor up to the next record that matches. Without one, the consumer is caught up.
    pub(crate) fn pass_unwanted(&mut self, source: Source<'_>) -> Result<(), ReadError> {
        if !source.is_upgraded || self.is_behind(source) {
            return Ok(());
        }
        let max_scanned = self.config.filter.max_scanned();
        for (number, record) in source.after(self.cursor).enumerate() {
            let Some(record) = unless_lost(record)? else {
                return Ok(());
            };
            if number == max_scanned || self.selects(&record, source) {
                return Ok(());
            }
            self.cursor = record.revision;
        }
        self.is_caught_up = true;
        Ok(())
    }

    /// The cursor stops to follow the stream, whose last record is `last`.
    pub(crate) fn stop_following(&mut self, last: Revision) {
        self.cursor = self.cursor(last);
        self.is_caught_up = false;
    }

    pub(crate) fn timeout_ms(&self) -> u64 {
        self.config.ack_timeout_ms
    }

    pub(crate) fn secret(&self) -> Option<&ReaderSecret> {
        self.config.secret.as_ref()
    }

    /// The records that the consumer reads.
    pub(crate) fn filter(&self) -> &SubjectFilter {
        &self.config.filter
    }

    /// Whether a fetch is useful now: the reader would get a record or a gap, or there are records
    /// to pass over. For `capacity`, see [`DeliveryLimits::capacity`].
    pub(crate) fn has_records(
        &self,
        source: Source<'_>,
        scan: &mut ConsumerScan,
        capacity: u64,
    ) -> Result<bool, ReadError> {
        if self.pending.delivered() >= self.config.max_pending as usize {
            return Ok(false);
        }
        if let Some((revision, _)) = self.pending.deliverable(false).next() {
            source.records.check(revision)?;
            return Ok(true);
        }
        if !self.takes_new_records(source, capacity) {
            return Ok(false);
        }
        if scan
            .start
            .as_ref()
            .is_none_or(|(cursor, filter)| *cursor != self.cursor || *filter != self.config.filter)
        {
            *scan = ConsumerScan {
                start: Some((self.cursor, self.config.filter.clone())),
                through: self.cursor,
            };
        }
        if source.removed_through > self.known_removed.max(scan.through) {
            return Ok(true);
        }
        let mut has_no_match = true;
        let max_scanned = self.config.filter.max_scanned();
        for (number, record) in source.after(scan.through).enumerate() {
            let record = record?;
            if number == max_scanned {
                return Ok(true);
            }
            if self.selects(&record, source) {
                if !self.pending.is_blocked(&record.subject) {
                    return Ok(true);
                }
                has_no_match = false;
            } else if has_no_match {
                scan.through = record.revision;
            }
        }
        // The fetch lets it catch up.
        Ok(source.is_upgraded && has_no_match && scan.through > self.cursor)
    }

    /// Up to `max` records that different readers could get now: the first one of each subject.
    /// There is one whenever a fetch is useful.
    pub(crate) fn permits(
        &self,
        source: Source<'_>,
        max: usize,
        capacity: u64,
    ) -> Result<Vec<Revision>, ReadError> {
        let mut permits = Vec::new();
        if !self.has_records(source, &mut ConsumerScan::default(), capacity)? {
            return Ok(permits);
        }
        let max = max.min(self.config.max_pending as usize - self.pending.delivered());
        let mut subjects = BTreeSet::new();
        for (revision, pending) in self.pending.first_of_subjects().take(max) {
            subjects.insert(pending.subject.clone());
            permits.push(revision);
        }
        if self.takes_new_records(source, capacity) {
            // This runs after each change, so it does not search a long backlog. Each fetch brings
            // further records into view.
            let mut records = source.after(self.cursor).take(max + LOOKAHEAD);
            while permits.len() < max
                && let Some(record) = unless_lost(records.next().transpose())?.flatten()
            {
                let is_free =
                    self.selects(&record, source) && !self.pending.is_blocked(&record.subject);
                if is_free && subjects.insert(record.subject.clone()) {
                    permits.push(record.revision);
                }
            }
        }
        // One reader must learn of a gap, or pass over records.
        if permits.is_empty() {
            permits.push(self.cursor.next());
        }
        Ok(permits)
    }

    fn takes_new_records(&self, source: Source<'_>, capacity: u64) -> bool {
        !self.is_caught_up && self.tracked(source) < MAX_TRACKED && self.record_bytes() < capacity
    }

    /// The number of records that count for [`MAX_TRACKED`].
    fn tracked(&self, source: Source<'_>) -> usize {
        if source.has_job_rules {
            self.pending.len() + self.failed.len()
        } else {
            self.pending.len()
        }
    }

    /// The record that the next reader gets first, if all earlier ones are settled. Call it after
    /// [`Consumer::has_records`] has found one.
    pub(crate) fn next_record(
        &self,
        source: Source<'_>,
        scan: &ConsumerScan,
    ) -> Result<Option<Arc<Record>>, ReadError> {
        let next = unless_lost(source.after(scan.through).next().transpose())?.flatten();
        Ok(next
            .filter(|record| self.pending.len() == 0 && self.selects(record, source))
            .map(SharedRecord::into_arc))
    }

    /// What an operator must know about this consumer.
    pub(crate) fn troubles(&self, source: Source<'_>) -> impl Iterator<Item = Trouble> + use<> {
        let failed = (!self.failed.is_empty()).then(|| Trouble::Failed {
            is_full: self.tracked(source) >= MAX_TRACKED,
        });
        // Only webhooks have a secret, and they report their failures themselves.
        let stuck = match self.config.secret {
            None => self.pending.first_stuck().map(Trouble::Stuck),
            Some(_) => None,
        };
        // A table removes only values that have been replaced.
        let missed = (!source.is_table && self.misses_records(source)).then_some(Trouble::Missed);
        [failed, stuck, missed].into_iter().flatten()
    }

    /// Whether the limits of a log have removed unfinished records since the last fetch.
    fn misses_records(&self, source: Source<'_>) -> bool {
        let is_first_removed = self.pending.iter().next().is_some_and(|(first, pending)| {
            first <= source.removed_through && !pending.is_delivered()
        });
        is_first_removed || (!self.is_caught_up && self.is_behind(source))
    }

    /// The last record that was given to a reader, or does not match the filter. `last` is the last
    /// record of the stream.
    pub(crate) fn cursor(&self, last: Revision) -> Revision {
        if self.is_caught_up {
            self.cursor.max(last)
        } else {
            self.cursor
        }
    }

    /// The last records that failed, the oldest first. If their subjects are long, only as many as
    /// fit in a response.
    pub(crate) fn failed(&self) -> impl Iterator<Item = &FailedRecord> {
        let mut bytes = 0;
        let fitting = self.failed.iter().rev().take_while(|failed| {
            bytes += record_size(&failed.subject);
            bytes <= MAX_LISTED_BYTES
        });
        self.failed.iter().skip(self.failed.len() - fitting.count())
    }

    /// `lag` is the number of records after [`Consumer::cursor`].
    pub(crate) fn status(&self, name: &StreamName, last: Revision, lag: u64) -> ConsumerStatus {
        ConsumerStatus {
            name: name.clone(),
            config: ConsumerConfig {
                secret: None,
                ..self.config.clone()
            },
            floor: self
                .pending
                .iter()
                .next()
                .map_or(self.cursor(last), |(first, _)| Revision(first.0 - 1)),
            pending: self.pending.len() as u64,
            lag,
            gaps: self.gaps,
            failed: self.failed.len() as u64,
        }
    }
}
