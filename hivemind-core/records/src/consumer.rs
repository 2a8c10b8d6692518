//! A consumer: a durable position in a stream that several readers share.
//!
//! All records up to `cursor` were given to a reader, or do not match the filter. The ones that are not settled are in `pending`. Records of
//! one subject are delivered in order: while one is pending, later ones wait, except in the same delivery.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;

use hivemind_types::time::Timestamp;
use hivemind_types::wire::imbl_serde;
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::config::{ConsumerConfig, ReaderSecret};
use super::delivery::{Delivery, FailedRecord, Settlement};
use super::names::{StreamName, Subject, SubjectFilter};
use super::record::{Record, Revision, records_after};

/// The maximum number of failed records that a consumer lists. Older ones are forgotten.
const MAX_FAILED: usize = 1_000;
/// The approximate size of a consumer without its records and its secret, in bytes.
const CONSUMER_BYTES: u64 = 1_024;
/// The approximate size of a pending or failed record without its subject, in bytes.
const RECORD_BYTES: u64 = 128;
/// The maximum number of records that a consumer tracks one by one.
const MAX_TRACKED: usize = 20_000;
/// The maximum number of records in one delivery, so that the result of the command stays small.
const MAX_DELIVERY: usize = 256;

/// The state of a consumer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsumerStatus {
    /// Its name.
    pub name: StreamName,
    /// Its settings, without [`ConsumerConfig::secret`].
    pub config: ConsumerConfig,
    /// All records up to this revision are processed or failed.
    pub floor: Revision,
    /// The number of records that are delivered but not settled.
    pub pending: u64,
    /// The number of records of the stream that the consumer has not looked at.
    pub lag: u64,
    /// How often the limits of the stream removed records before they were processed.
    pub gaps: u64,
    /// The number of records that failed. Only the last 1,000 are counted.
    pub failed: u64,
}

/// How far the records of a stream were searched for those of a consumer. A reader returns it with its next question, so that the same records
/// are not searched again.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ConsumerScan {
    /// Where the search began, and for what. The scan is worthless if the consumer has another position or filter now.
    start: Option<(Revision, SubjectFilter)>,
    /// No record up to this revision matches.
    through: Revision,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum PendingState {
    /// To be delivered, as soon as no earlier record of the subject is pending.
    Waiting,
    /// To be delivered after this time.
    Delayed { until: Timestamp },
    /// A reader has it.
    Delivered { reader: Arc<str>, until: Timestamp },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Pending {
    subject: Subject,
    attempts: u32,
    state: PendingState,
}

/// The size of a record of this subject in a consumer.
fn record_size(subject: &Subject) -> u64 {
    RECORD_BYTES + subject.as_str().len() as u64
}

impl Pending {
    fn is_with_other(&self, reader: &str) -> bool {
        matches!(&self.state, PendingState::Delivered { reader: other, .. } if **other != *reader)
    }

    fn due_at(&self) -> Option<Timestamp> {
        match self.state {
            PendingState::Waiting => None,
            PendingState::Delayed { until } | PendingState::Delivered { until, .. } => Some(until),
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Consumer {
    config: ConsumerConfig,
    cursor: Revision,
    #[serde(with = "imbl_serde::map")]
    pending: OrdMap<Revision, Pending>,
    /// The earliest time at which a pending record is due. `None` if there is none.
    next_due: Option<Timestamp>,
    /// The highest removed revision of the stream that is not a new gap.
    known_removed: Revision,
    gaps: u64,
    failed: VecDeque<FailedRecord>,
}

impl Consumer {
    /// `removed_through` is the highest revision that the stream has removed.
    pub(super) fn new(config: ConsumerConfig, position: Revision, removed_through: Revision) -> Self {
        Consumer {
            config,
            cursor: position,
            pending: OrdMap::new(),
            next_due: None,
            known_removed: removed_through,
            gaps: 0,
            failed: VecDeque::new(),
        }
    }

    pub(super) fn configure(&mut self, config: ConsumerConfig) {
        let secret = config.secret.or_else(|| self.config.secret.take());
        self.config = ConsumerConfig { secret, ..config };
    }

    /// The size that counts for limits.
    pub(super) fn size(&self) -> u64 {
        CONSUMER_BYTES + self.config.secret.as_ref().map_or(0, |secret| secret.as_str().len() as u64) + self.record_bytes()
    }

    /// The size of the pending and failed records.
    fn record_bytes(&self) -> u64 {
        let subjects = self.pending.values().map(|pending| &pending.subject).chain(self.failed.iter().map(|failed| &failed.subject));
        subjects.map(record_size).sum()
    }

    pub(super) fn had_gap(&self) -> bool {
        self.gaps > 0
    }

    /// Continues at another position. Records that were not settled are forgotten.
    pub(super) fn seek(&mut self, position: Revision, removed_through: Revision) {
        (self.cursor, self.known_removed) = (position, removed_through);
        self.pending = OrdMap::new();
        self.next_due = None;
        self.failed.clear();
    }

    pub(super) fn is_due(&self, now: Timestamp) -> bool {
        self.next_due.is_some_and(|due| due <= now)
    }

    fn update_next_due(&mut self) {
        self.next_due = self.pending.values().filter_map(Pending::due_at).min();
    }

    /// Moves all timeouts, because the region had no leader for this time, or its clock has jumped.
    pub(super) fn postpone(&mut self, pause_ms: u64) {
        for revision in self.pending.keys().copied().collect::<Vec<_>>() {
            match self.pending.get_mut(&revision).map(|pending| &mut pending.state) {
                Some(PendingState::Waiting) | None => {}
                Some(PendingState::Delayed { until } | PendingState::Delivered { until, .. }) => until.0 = until.0.saturating_add(pause_ms),
            }
        }
        self.update_next_due();
    }

    /// Makes the records available again whose time is over.
    pub(super) fn expire(&mut self, now: Timestamp) {
        let due = self.pending.iter().filter(|(_, pending)| pending.due_at().is_some_and(|due| due <= now));
        for revision in due.map(|(revision, _)| *revision).collect::<Vec<_>>() {
            self.retry(revision, PendingState::Waiting, now);
        }
        self.update_next_due();
    }

    /// Delivers a record again, or lists it as failed after the last attempt.
    fn retry(&mut self, revision: Revision, next: PendingState, now: Timestamp) {
        let Some(pending) = self.pending.get_mut(&revision) else { return };
        let is_delivered = matches!(pending.state, PendingState::Delivered { .. });
        if !is_delivered || self.config.max_attempts == 0 || pending.attempts < self.config.max_attempts {
            pending.state = next;
            return;
        }
        if let Some(Pending { subject, attempts, .. }) = self.pending.remove(&revision) {
            let position = self.failed.partition_point(|failed| failed.revision < revision);
            self.failed.insert(position, FailedRecord { revision, subject, time: now, attempts });
            if self.failed.len() > MAX_FAILED {
                self.failed.pop_front();
            }
        }
    }

    /// Handles what became of delivered or failed records. A reader that is too late is ignored if another one has the record now, or has
    /// settled it. Otherwise the next record of the subject would be delivered while that reader still works on this one.
    pub(super) fn settle(&mut self, reader: &str, settled: &[(Revision, Settlement)], now: Timestamp) {
        for &(revision, settlement) in settled {
            if let Ok(position) = self.failed.binary_search_by_key(&revision, |failed| failed.revision) {
                self.settle_failed(position, settlement);
                continue;
            }
            if self.pending.get(&revision).is_none_or(|pending| pending.is_with_other(reader)) {
                continue;
            }
            match settlement {
                Settlement::Done => drop(self.pending.remove(&revision)),
                Settlement::Failed { retry_after_ms } => {
                    let until = Timestamp(now.0.saturating_add(retry_after_ms));
                    self.retry(revision, PendingState::Delayed { until }, now);
                }
                Settlement::Returned => {
                    let pending = self.pending.get_mut(&revision);
                    if let Some(pending) = pending.filter(|pending| matches!(pending.state, PendingState::Delivered { .. })) {
                        pending.attempts -= 1;
                        pending.state = PendingState::Waiting;
                    }
                }
            }
        }
        self.update_next_due();
    }

    /// An operator forgets a failed record, or lets it be delivered again.
    fn settle_failed(&mut self, position: usize, settlement: Settlement) {
        if matches!(settlement, Settlement::Failed { .. }) {
            return;
        }
        let Some(FailedRecord { revision, subject, .. }) = self.failed.remove(position) else { return };
        if settlement == Settlement::Returned {
            self.pending.insert(revision, Pending { subject, attempts: 0, state: PendingState::Waiting });
        }
    }

    /// Skips the records that the limits of the stream have removed, and counts the gap. Returns whether there is one. A reader that has a
    /// removed record may still settle it.
    pub(super) fn skip_removed(&mut self, records: &OrdMap<Revision, Arc<Record>>, removed_through: Revision) -> bool {
        let is_removed = |(revision, pending): &(&Revision, &Pending)| {
            !matches!(pending.state, PendingState::Delivered { .. }) && !records.contains_key(*revision)
        };
        let pending = self.pending.iter().take_while(|(revision, _)| **revision <= removed_through);
        let removed: Vec<Revision> = pending.filter(is_removed).map(|(revision, _)| *revision).collect();
        for revision in &removed {
            self.pending.remove(revision);
        }
        let is_behind = removed_through > self.known_removed.max(self.cursor);
        self.known_removed = self.known_removed.max(removed_through);
        let has_gap = is_behind || !removed.is_empty();
        self.gaps += u64::from(has_gap);
        has_gap
    }

    /// Delivers up to `max` records. Takes no new ones from the stream if its records have `room` bytes.
    pub(super) fn deliver(
        &mut self,
        records: &OrdMap<Revision, Arc<Record>>,
        separator: char,
        reader: &Arc<str>,
        (max, room): (usize, u64),
        now: Timestamp,
    ) -> Vec<Delivery> {
        let state =
            PendingState::Delivered { reader: Arc::clone(reader), until: Timestamp(now.0.saturating_add(self.config.ack_timeout_ms)) };
        let delivered = self.delivered();
        let max = max.min(MAX_DELIVERY).min((self.config.max_pending as usize).saturating_sub(delivered));
        let mut deliveries = Vec::new();
        let mut blocked = BTreeSet::new();
        for revision in self.waiting(&mut blocked).into_iter().take(max) {
            if let Some(pending) = self.pending.get_mut(&revision) {
                pending.attempts += 1;
                pending.state = state.clone();
                deliveries.push(Delivery { revision, attempt: pending.attempts });
            }
        }
        // If the delivery is full, records may still wait that come before new ones of the same subject.
        if deliveries.len() < max {
            let mut bytes = self.record_bytes();
            for record in records_after(records, self.cursor).take(self.config.filter.max_scanned()) {
                if deliveries.len() >= max || self.is_full(delivered + deliveries.len()) || bytes >= room {
                    break;
                }
                self.cursor = record.revision;
                if !self.config.filter.matches(&record.subject, separator) {
                    continue;
                }
                bytes += record_size(&record.subject);
                let is_blocked = blocked.contains(&record.subject);
                let (attempts, state) = if is_blocked { (0, PendingState::Waiting) } else { (1, state.clone()) };
                self.pending.insert(record.revision, Pending { subject: record.subject.clone(), attempts, state });
                if !is_blocked {
                    deliveries.push(Delivery { revision: record.revision, attempt: 1 });
                }
            }
        }
        deliveries.sort_by_key(|delivery| delivery.revision);
        self.update_next_due();
        deliveries
    }

    /// The number of records that readers have.
    fn delivered(&self) -> usize {
        self.pending.values().filter(|pending| matches!(pending.state, PendingState::Delivered { .. })).count()
    }

    /// Whether the readers have as many records as possible, or too many others wait for earlier ones of their subjects.
    fn is_full(&self, delivered: usize) -> bool {
        delivered >= self.config.max_pending as usize || self.pending.len() >= MAX_TRACKED
    }

    /// The pending records that can be delivered now, in order. Adds the subjects of all others to `blocked`.
    fn waiting(&self, blocked: &mut BTreeSet<Subject>) -> Vec<Revision> {
        let delivered = self.pending.values().filter(|pending| matches!(pending.state, PendingState::Delivered { .. }));
        blocked.extend(delivered.map(|pending| pending.subject.clone()));
        let mut waiting = Vec::new();
        for (revision, pending) in self.pending.iter() {
            if blocked.contains(&pending.subject) {
                continue;
            }
            if pending.state == PendingState::Waiting {
                waiting.push(*revision);
            } else {
                blocked.insert(pending.subject.clone());
            }
        }
        waiting
    }

    pub(super) fn timeout_ms(&self) -> u64 {
        self.config.ack_timeout_ms
    }

    pub(super) fn secret(&self) -> Option<&ReaderSecret> {
        self.config.secret.as_ref()
    }

    /// The records that the consumer reads.
    pub(super) fn filter(&self) -> &SubjectFilter {
        &self.config.filter
    }

    /// Whether a fetch is useful now: the reader would get a record or a gap, or there are many records to pass over. `removed_through` is the
    /// highest revision that the stream has removed. [`Consumer::deliver`] explains `room`.
    pub(super) fn has_records(
        &self,
        (records, removed_through): (&OrdMap<Revision, Arc<Record>>, Revision),
        separator: char,
        scan: &mut ConsumerScan,
        room: u64,
    ) -> bool {
        let delivered = self.delivered();
        if delivered >= self.config.max_pending as usize {
            return false;
        }
        let mut blocked = BTreeSet::new();
        if !self.waiting(&mut blocked).is_empty() {
            return true;
        }
        if self.is_full(delivered) || self.record_bytes() >= room {
            return false;
        }
        if scan.start.as_ref().is_none_or(|(cursor, filter)| *cursor != self.cursor || *filter != self.config.filter) {
            *scan = ConsumerScan { start: Some((self.cursor, self.config.filter.clone())), through: self.cursor };
        }
        if removed_through > self.known_removed.max(scan.through) {
            return true;
        }
        let (mut has_no_match, max_scanned) = (true, self.config.filter.max_scanned());
        for (number, record) in records_after(records, scan.through).enumerate() {
            if number == max_scanned {
                return true;
            }
            if self.config.filter.matches(&record.subject, separator) {
                if !blocked.contains(&record.subject) {
                    return true;
                }
                has_no_match = false;
            } else if has_no_match {
                scan.through = record.revision;
            }
        }
        false
    }

    /// The record that the next reader gets first, if all earlier ones are settled. Call it after [`Consumer::has_records`] has found one.
    pub(super) fn next_record<'a>(
        &self,
        records: &'a OrdMap<Revision, Arc<Record>>,
        separator: char,
        scan: &ConsumerScan,
    ) -> Option<&'a Arc<Record>> {
        let next = records_after(records, scan.through).next();
        next.filter(|record| self.pending.is_empty() && self.config.filter.matches(&record.subject, separator))
    }

    pub(super) fn has_failed_records(&self) -> bool {
        !self.failed.is_empty()
    }

    /// All records up to this revision are processed, or failed.
    pub(super) fn floor(&self) -> Revision {
        self.pending.keys().next().map_or(self.cursor, |first| Revision(first.0 - 1))
    }

    /// The last record that was given to a reader, or does not match the filter.
    pub(super) fn cursor(&self) -> Revision {
        self.cursor
    }

    /// The last records that failed, the oldest first.
    pub(super) fn failed(&self) -> impl Iterator<Item = &FailedRecord> {
        self.failed.iter()
    }

    /// `lag` is the number of records after [`Consumer::cursor`].
    pub(super) fn status(&self, name: &StreamName, lag: u64) -> ConsumerStatus {
        ConsumerStatus {
            name: name.clone(),
            config: ConsumerConfig { secret: None, ..self.config.clone() },
            floor: self.floor(),
            pending: self.pending.len() as u64,
            lag,
            gaps: self.gaps,
            failed: self.failed.len() as u64,
        }
    }
}
