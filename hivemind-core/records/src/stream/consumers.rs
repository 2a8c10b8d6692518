//! The consumers of a stream.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hivemind_types::time::Timestamp;

use super::Stream;
use super::consumer::{Consumer, DeliveryLimits, Source, Trouble};
use crate::model::{
    ConsumerConfig, ConsumerScan, ConsumerStatus, Delivery, ReadStart, Revision, Settlement,
    StreamName, Subject,
};
use crate::request::Refusal;
use crate::request::error::Fault;
use crate::storage::ReadError;

/// The maximum number of consumers of a stream.
const MAX_CONSUMERS: usize = 10_000;
/// Up to this number of records, the lag of a consumer of a table is exact.
const MAX_COUNTED: u64 = 10_000;

impl Stream {
    fn source(&self) -> Source<'_> {
        let separator = self.config.separator();
        let is_upgraded = self.is_upgraded;
        Source {
            records: &self.records,
            gaps: &self.gaps,
            removed_through: self.removed_through,
            separator,
            is_upgraded,
            has_job_rules: self.has_job_rules,
            is_table: self.config.is_table,
        }
    }

    /// The consumers have the rules for jobs from now on.
    pub(crate) fn begin_job_rules(&mut self) {
        self.has_job_rules = true;
        for name in self.consumers.keys().cloned().collect::<Vec<_>>() {
            self.consumers[&name].remove_former_limit();
        }
    }

    /// See [`Consumer::troubles`].
    pub(crate) fn consumer_troubles(&self) -> impl Iterator<Item = (&StreamName, Trouble)> {
        self.consumers.iter().flat_map(|(name, consumer)| {
            let troubles = consumer.troubles(self.source());
            troubles.map(move |trouble| (name, trouble))
        })
    }

    pub(crate) fn consumer(&self, name: &StreamName) -> Result<&Consumer, Refusal> {
        self.consumers
            .get(name)
            .ok_or_else(|| Refusal::NoSuchConsumer {
                consumer: name.clone(),
            })
    }

    pub(crate) fn has_consumer_with_prefix(&self, prefix: &str) -> bool {
        self.consumers
            .keys()
            .any(|name| name.as_str().starts_with(prefix))
    }

    /// The size of all consumers.
    pub(crate) fn consumer_bytes(&self) -> u64 {
        self.consumers.values().map(Consumer::size).sum()
    }

    /// The consumers that have a timeout or a delay, in the order of their names.
    pub(crate) fn timed_consumers(&self) -> impl Iterator<Item = (&StreamName, &Consumer)> {
        self.timed.iter().map(|name| (name, &self.consumers[name]))
    }

    /// Removes a consumer, with its cursor brought up to date.
    pub(crate) fn take_consumer(&mut self, name: &StreamName) -> Result<Consumer, Refusal> {
        let mut consumer = self
            .consumers
            .remove(name)
            .ok_or_else(|| Refusal::NoSuchConsumer {
                consumer: name.clone(),
            })?;
        if consumer.is_caught_up {
            for prefix in consumer.filter().topics(self.config.separator()) {
                if self
                    .caught_up
                    .get_mut(&Subject::prefix(prefix))
                    .is_some_and(|names| names.remove(name).is_some() && names.is_empty())
                {
                    self.caught_up.remove(&Subject::prefix(prefix));
                }
            }
        }
        self.timed.remove(name);
        consumer.stop_following(self.last);
        Ok(consumer)
    }

    pub(crate) fn insert_consumer(&mut self, name: StreamName, consumer: Consumer) {
        if consumer.is_caught_up {
            for prefix in consumer.filter().topics(self.config.separator()) {
                self.caught_up
                    .entry(Subject::prefix(prefix))
                    .or_default()
                    .insert(name.clone());
            }
        }
        if consumer.next_due().is_some() {
            self.timed.insert(name.clone());
        }
        self.consumers.insert(name, consumer);
    }

    /// Stops the cursors of the consumers that want the next record, which has this subject.
    pub(super) fn stop_consumers_before(&mut self, subject: &Subject) {
        if self.caught_up.is_empty() {
            return;
        }
        let separator = self.config.separator();
        let candidates = subject
            .topics(separator, None)
            .filter_map(|prefix| self.caught_up.get(&prefix))
            .flatten();
        let wants = |name: &&StreamName| {
            self.consumers
                .get(*name)
                .is_some_and(|consumer| consumer.filter().matches(subject, separator))
        };
        for name in candidates.filter(wants).cloned().collect::<Vec<_>>() {
            if let Ok(consumer) = self.take_consumer(&name) {
                self.insert_consumer(name, consumer);
            }
        }
    }

    pub(crate) fn configure_consumer(
        &mut self,
        name: StreamName,
        config: ConsumerConfig,
        start: Option<ReadStart>,
    ) -> Result<(), Fault> {
        self.check_length(config.filter.as_str())?;
        self.check_filter(&config.filter)?;
        // A position after the last record would pass over new ones.
        let position = start.map(|start| self.start_of(start).min(self.last));
        let mut consumer = match self.take_consumer(&name) {
            Ok(mut consumer) => {
                consumer.configure(config);
                if let Some(position) = position {
                    consumer.seek(position, self.removed_through);
                }
                consumer
            }
            Err(_) if self.consumers.len() >= MAX_CONSUMERS => {
                return Err(Refusal::TooMany {
                    what: "consumers and web-hooks on this stream".into(),
                    limit: MAX_CONSUMERS as u64,
                }
                .into());
            }
            Err(_) => Consumer::new(config, position.unwrap_or_default(), self.removed_through),
        };
        consumer.pass_unwanted(self.source())?;
        self.insert_consumer(name, consumer);
        Ok(())
    }

    /// Makes the overdue records of a consumer available again.
    pub(crate) fn expire_consumer(
        &mut self,
        name: &StreamName,
        now: Timestamp,
    ) -> Result<(), Refusal> {
        let consumer = self
            .consumers
            .get_mut(name)
            .ok_or_else(|| Refusal::NoSuchConsumer {
                consumer: name.clone(),
            })?;
        consumer.expire(self.has_job_rules, now);
        if consumer.next_due().is_none() {
            self.timed.remove(name);
        }
        Ok(())
    }

    /// Whether a reader of a consumer would get a record now. See [`Consumer::has_records`].
    pub(crate) fn consumer_has_records(
        &self,
        name: &StreamName,
        scanned: &mut ConsumerScan,
        capacity: u64,
    ) -> Result<bool, Fault> {
        Ok(self
            .consumer(name)?
            .has_records(self.source(), scanned, capacity)?)
    }

    /// See [`Consumer::permits`].
    pub(crate) fn consumer_permits(
        &self,
        name: &StreamName,
        max: usize,
        capacity: u64,
    ) -> Result<Vec<Revision>, Fault> {
        Ok(self.consumer(name)?.permits(self.source(), max, capacity)?)
    }

    /// The revision and subject of [`Consumer::next_record`].
    pub(crate) fn consumer_next_record(
        &self,
        name: &StreamName,
        scanned: &ConsumerScan,
    ) -> Result<Option<(Revision, Subject)>, Fault> {
        let record = self.consumer(name)?.next_record(self.source(), scanned)?;
        Ok(record.map(|record| (record.revision, record.subject.clone())))
    }

    /// The number of records that were written after a revision.
    fn count_after(&self, revision: Revision) -> Result<u64, ReadError> {
        Ok(self
            .records
            .after(revision)
            .next()
            .transpose()?
            .map_or(0, |next| self.next_ordinal.saturating_sub(next.ordinal)))
    }

    pub(crate) fn consumer_statuses(&self) -> Vec<ConsumerStatus> {
        self.statuses_of(&Vec::from_iter(&self.consumers))
    }

    pub(crate) fn consumer_status(&self, name: &StreamName) -> Option<ConsumerStatus> {
        self.statuses_of(&[(name, self.consumers.get(name)?)]).pop()
    }

    fn statuses_of(&self, consumers: &[(&StreamName, &Consumer)]) -> Vec<ConsumerStatus> {
        let cursors: BTreeSet<Revision> = consumers
            .iter()
            .map(|(_, consumer)| consumer.cursor(self.last))
            .collect();
        // A table removes records from its middle, so one pass from the newest record counts them.
        // Before these, removed ones count too.
        let counted = if self.config.is_table { MAX_COUNTED } else { 0 };
        let mut newest_first = self.records.down_from(self.last).peekable();
        let mut lags = BTreeMap::new();
        let mut lag = 0;
        for cursor in cursors.into_iter().rev() {
            while lag < counted
                && newest_first
                    .next_if(|next| next.as_ref().is_ok_and(|next| next.head.revision > cursor))
                    .is_some()
            {
                lag += 1;
            }
            let is_exact = lag < counted && !matches!(newest_first.peek(), Some(Err(_)));
            // A consumer that waits before a damaged record must show a lag.
            let written = || {
                self.count_after(cursor)
                    .unwrap_or(self.last.0.saturating_sub(cursor.0))
                    .min(self.records.len())
            };
            lags.insert(cursor, if is_exact { lag } else { written() });
        }
        let lag_of = |consumer: &Consumer| {
            lags.get(&consumer.cursor(self.last))
                .copied()
                .unwrap_or_default()
        };
        consumers
            .iter()
            .map(|(name, consumer)| consumer.status(name, self.last, lag_of(consumer)))
            .collect()
    }

    /// Settles records, and delivers new ones to a reader. Also returns whether records were
    /// removed before any reader got them.
    pub(crate) fn fetch(
        &mut self,
        name: &StreamName,
        reader: &Arc<str>,
        settled: &[(Revision, Settlement)],
        limits: DeliveryLimits,
        now: Timestamp,
    ) -> Result<(Vec<Delivery>, bool), Fault> {
        let mut consumer = self.take_consumer(name)?;
        consumer.settle(reader, settled, self.has_job_rules, now);
        let before = consumer.cursor(self.last);
        let mut has_gap = consumer.skip_removed(self.source())?;
        let deliveries = consumer.deliver(self.source(), reader, limits, now)?;
        consumer.pass_unwanted(self.source())?;
        has_gap |= consumer.note_given_up(self.source(), before, self.last);
        self.insert_consumer(name.clone(), consumer);
        Ok((deliveries, has_gap))
    }

    pub(crate) fn extend(
        &mut self,
        name: &StreamName,
        reader: &str,
        revisions: &[Revision],
        now: Timestamp,
    ) -> Result<(), Refusal> {
        let mut consumer = self.take_consumer(name)?;
        consumer.extend(reader, revisions, now);
        self.insert_consumer(name.clone(), consumer);
        Ok(())
    }
}
