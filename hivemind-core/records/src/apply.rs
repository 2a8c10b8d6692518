//! Applies operations to a region.

use bytes::Bytes;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::codec;
use hivemind_types::wire::run::RunId;

use crate::consumer::{Consumer, DeliveryLimits};
use crate::error::Fault;
use crate::history::HistoryHead;
use crate::later::{self, Outcome, ResultWithRecords};
use crate::names::SESSIONS_TABLE;
use crate::operation::{Operation, Rules, Upkeep};
use crate::query::MAX_ANSWER_BYTES;
use crate::retry::{Receipt, Receipts, RequestStep};
use crate::run_table::RunEffects;
use crate::store::ReadError;
use crate::stream::Stream;
use crate::{
    EVENTS, MAX_CONSUMER_BYTES, MAX_STREAMS, MIN_CONSUMER_ROOM, REGISTRY, RUNS_STREAM, RUNS_STREAM_BYTES, RegionError, RegionResult,
    RegionState, RegionTopic, Revision, StreamConfig, StreamName,
};

impl RegionState {
    /// Changes a stream, and updates the size of the region.
    pub(crate) fn change<T>(&mut self, name: &StreamName, change: impl FnOnce(&mut Stream) -> Result<T, Fault>) -> Result<T, Fault> {
        let stream = self.streams.get_mut(name).ok_or_else(|| RegionError::NoSuchStream { stream: name.clone() })?;
        let (before, removed_through) = (stream.bytes(), stream.removed_through);
        let changed = change(stream);
        if stream.removed_through > removed_through {
            let unblocked = stream.consumers.iter().filter(|(_, consumer)| consumer.delays_any_through(stream.removed_through));
            self.changes.extend(unblocked.map(|(consumer, _)| RegionTopic::Consumer(name.clone(), consumer.clone())));
        }
        self.bytes = self.bytes + stream.bytes() - before;
        changed
    }

    /// Creates, changes or deletes a consumer, and updates the size of all consumers.
    fn change_consumer<T>(
        &mut self,
        (stream, consumer): (StreamName, StreamName),
        change: impl FnOnce(&mut Stream, &StreamName) -> Result<T, Fault>,
    ) -> Result<T, Fault> {
        let size =
            |region: &RegionState| region.streams.get(&stream).and_then(|stream| stream.consumers.get(&consumer)).map_or(0, Consumer::size);
        let before = size(self);
        let changed = self.change(&stream, |stream| change(stream, &consumer))?;
        self.consumer_bytes = self.consumer_bytes + size(self) - before;
        self.changes.push(RegionTopic::Consumer(stream, consumer));
        Ok(changed)
    }

    /// The size up to which one consumer takes further records from its stream.
    pub(crate) fn consumer_room(&self) -> u64 {
        if self.consumer_bytes < MAX_CONSUMER_BYTES { u64::MAX } else { MIN_CONSUMER_ROOM }
    }

    /// Like [`RegionState::decide`], with a refusal as a result.
    pub(crate) fn result_of(&mut self, operation: Operation, now: Timestamp) -> Result<Vec<u8>, ReadError> {
        self.decide(operation, now).or_else(|fault| Ok(codec::encode(&RegionResult::Refused(fault.refusal()?))))
    }

    /// Returns the encoded result. After [`Fault::Unreadable`], a part of the operation may be applied.
    pub(crate) fn decide(&mut self, operation: Operation, now: Timestamp) -> Result<Vec<u8>, Fault> {
        let before = self.last_time;
        let within_limits = operation.check_limits();
        // Voters of released versions count the time of refused operations in this way.
        if within_limits.is_ok() || operation.rules() > Rules::First {
            self.last_time = now;
        }
        within_limits?;
        let written = |first, written| Ok(codec::encode(&RegionResult::Written { first, written }));
        let mut last = self.revision;
        match operation {
            Operation::ConfigureStream { stream, config, is_new } => self.configure_stream(stream, config, is_new, now)?,
            Operation::KeepVersions { stream, versions } => self.change(&stream, |stream| stream.keep_versions(versions, now))?,
            Operation::DeleteStream { stream } => self.delete_stream(stream)?,
            Operation::Write { stream, records, author, batch } => {
                if let Some(&(first, count)) = batch.and_then(|batch| self.batches.get(&batch)) {
                    return written(first, count);
                }
                let author = self.last_author.share(&author);
                let count = self.change(&stream, |stream| stream.write(records, &author, &mut last, now))?;
                let first = Revision(last.0 + 1 - u64::from(count));
                self.finish_writes(&stream, last)?;
                if let Some(batch) = batch {
                    self.batches.insert(batch, (first, count));
                }
                return written(first, count);
            }
            Operation::Renew { stream, subject, revision, lifetime_ms } => {
                self.change(&stream, |stream| stream.renew(&subject, revision, lifetime_ms, now))?;
            }
            Operation::Transact(transaction, author) => {
                let author = self.last_author.share(&author);
                let outcome = self.transact(&transaction, &author, now)?;
                return Ok(self.keep_outcome(&transaction.table, outcome, now));
            }
            Operation::Purge { stream, key, author } => {
                let count = self.change(&stream, |stream| stream.purge(&key, author, &mut last, now))?;
                self.finish_writes(&stream, last)?;
                self.receipts.erase_contents();
                if count > 0 {
                    return written(last, count);
                }
            }
            Operation::Session { command, author, owner } => self.change_sessions(command, &author, owner, now)?,
            Operation::ProtectLog { stream, is_protected } => self.protect_log(stream, is_protected)?,
            Operation::Once { step, answer, operation } => return self.decide_once(&step, answer, *operation, now),
            Operation::SaveAnswer { request, answer, has_values } => {
                return written(last, self.receipts.save_answer(&request, answer, has_values, now).into());
            }
            Operation::ConfigureConsumer { stream, consumer, config, start } => {
                if self.consumer_bytes >= MAX_CONSUMER_BYTES && self.stream(&stream)?.consumer(&consumer).is_err() {
                    return Err(
                        RegionError::TooMany { what: "bytes in the consumers of this region".into(), limit: MAX_CONSUMER_BYTES }.into()
                    );
                }
                self.change_consumer((stream, consumer), |stream, consumer| stream.configure_consumer(consumer.clone(), config, start))?;
            }
            Operation::DeleteConsumer { stream, consumer } => {
                self.change_consumer((stream, consumer), |stream, consumer| Ok(stream.take_consumer(consumer)?))?;
            }
            Operation::Fetch { stream, consumer, reader, settled, max, with_records } => {
                let bytes = if with_records { MAX_ANSWER_BYTES } else { u64::MAX };
                let limits = DeliveryLimits { records: max, bytes, room: self.consumer_room() };
                let timeout_ms = self.stream(&stream)?.consumer(&consumer)?.timeout_ms();
                let (deliveries, has_gap) = self.change_consumer((stream.clone(), consumer), |stream, consumer| {
                    stream.fetch(consumer, &reader, &settled, limits, now)
                })?;
                let result = RegionResult::Fetched { deliveries, has_gap, timeout_ms };
                return Ok(if with_records {
                    later::encode(&ResultWithRecords { stream, result, records: Vec::new() })
                } else {
                    codec::encode(&result)
                });
            }
            Operation::Extend { stream, consumer, reader, revisions } => {
                self.change_consumer((stream, consumer), |stream, consumer| Ok(stream.extend(consumer, &reader, &revisions, now)?))?;
            }
            Operation::Runs(command) => {
                let mut effects = RunEffects::default();
                let sent = self.runs.apply(command, RunId(last.next().0), now, &mut effects)?;
                self.record_runs(effects, now)?;
                if let Some(id) = sent {
                    return written(Revision(id.0), 1);
                }
            }
            Operation::RestoreLost { stream, entries } => return written(last, self.restore_lost(stream, entries)?),
            Operation::GiveUpLost { stream, revisions } => self.give_up_lost(stream, &revisions, now)?,
            Operation::WriteQueued(batch) => return written(last.next(), self.write_queued(*batch, now)?),
            Operation::ReportQueue { host, length } => self.queues.set_length(&host, length, now),
            Operation::Upkeep(Upkeep::Begin(rules)) => self.begin_rules(rules),
            Operation::Upkeep(Upkeep::BeginTerm) => self.postpone(if before == Timestamp(0) { 0 } else { now.0.saturating_sub(before.0) }),
            Operation::Upkeep(Upkeep::Expire) => self.expire(now)?,
            Operation::Upkeep(Upkeep::TrimHistory { bytes }) => self.trim_history(bytes)?,
            Operation::Upkeep(Upkeep::MarkLost(streams)) => self.mark_lost(streams),
            Operation::Upkeep(Upkeep::RenewTies(ties)) => self.set_ties(ties),
        }
        Ok(codec::encode(&RegionResult::Done))
    }

    /// Applies an operation, unless its step has a receipt.
    fn decide_once(&mut self, step: &RequestStep, answer: Option<Bytes>, operation: Operation, now: Timestamp) -> Result<Vec<u8>, Fault> {
        // Its sender counts the lifetime from the last request, so a repetition must renew again.
        if operation.is_renewal() {
            return self.decide(operation, now);
        }
        if let Some(result) = self.receipts.result_of(step) {
            return Ok(later::mark_as_repeated(result));
        }
        let receipt = match self.decide(operation, now) {
            Ok(result) => {
                if let Some(answer) = answer {
                    self.receipts.save_answer(step.request(), answer, false, now);
                }
                Receipt { result: result.as_slice().into(), refused_attempt: None }
            }
            // The client takes a refusal as final. So a delayed copy of its request must not succeed.
            Err(Fault::Refused(error)) => {
                Receipt { result: codec::encode(&RegionResult::Refused(error)).into(), refused_attempt: Some(step.attempt) }
            }
            Err(unreadable) => return Err(unreadable),
        };
        let result = receipt.result.to_vec();
        self.receipts.add(step, receipt, now);
        Ok(result)
    }

    /// Returns the encoded outcome of a transaction without its entries, which is small enough for all voters to remember.
    fn keep_outcome(&mut self, table: &StreamName, mut outcome: Outcome, now: Timestamp) -> Vec<u8> {
        let whole = later::encode_outcome(table, &outcome);
        if outcome.returned.is_empty() {
            return whole;
        }
        for returned in &mut outcome.returned {
            returned.entry = None;
        }
        let result = later::encode_outcome(table, &outcome);
        self.receipts.keep_whole_result(&result, whole, now);
        result
    }

    fn delete_stream(&mut self, name: StreamName) -> Result<(), RegionError> {
        let deleted = self.streams.remove(&name).ok_or_else(|| RegionError::NoSuchStream { stream: name.clone() })?;
        self.bytes -= deleted.bytes();
        self.consumer_bytes -= deleted.consumer_bytes();
        self.changes.push(RegionTopic::Stream(name));
        // If the stream is created again, readers of this one are behind its start.
        self.revision = self.revision.next();
        Ok(())
    }

    fn begin_rules(&mut self, rules: Rules) {
        if rules <= self.rules() {
            return;
        }
        self.is_upgraded = true;
        // Snapshots did not have these so far, so the voters may differ in them.
        self.receipts = Receipts::default();
        self.is_paced = rules >= Rules::Paced;
        if rules >= Rules::Sessions {
            self.sessions.get_or_insert_default();
        }
        for name in self.stream_names() {
            let stream = &mut self.streams[&name];
            stream.is_upgraded = true;
            match rules {
                // Snapshots did not have this so far, so the voters may differ in it.
                Rules::Versions => stream.history.head = HistoryHead::complete_from(stream.last),
                Rules::Sessions => stream.begin_key_state(),
                Rules::Paced => stream.begin_pacing(),
                Rules::First => {}
            }
        }
    }

    fn postpone(&mut self, pause_ms: u64) {
        for name in self.stream_names() {
            self.streams[&name].postpone(pause_ms);
        }
        self.receipts.postpone(pause_ms);
        self.runs.postpone(pause_ms);
    }

    fn expire(&mut self, now: Timestamp) -> Result<(), Fault> {
        self.receipts.sweep(now);
        let mut due = Vec::new();
        for (name, stream) in &self.streams {
            due.extend(stream.is_due(now)?.then(|| name.clone()));
        }
        let mut swept = 0;
        for name in due {
            let mut last = self.revision;
            for consumer in self.change(&name, |stream| Ok(stream.expire(&mut last, &mut swept, now)?))? {
                self.change_consumer((name.clone(), consumer), |stream, consumer| Ok(stream.expire_consumer(consumer, now)?))?;
            }
            self.finish_writes(&name, last)?;
        }
        let mut effects = RunEffects::default();
        self.runs.expire(now, &mut effects);
        self.record_runs(effects, now)
    }

    fn create_stream(&mut self, name: StreamName, config: StreamConfig) {
        let mut stream = Stream::new(config, self.revision, self.is_upgraded);
        if self.is_paced {
            stream.begin_pacing();
        }
        if self.sessions.is_some() {
            stream.begin_key_state();
        }
        self.streams.insert(name.clone(), stream);
        self.changes.push(RegionTopic::Stream(name));
    }

    /// Writes the records about changed runs.
    fn record_runs(&mut self, effects: RunEffects, now: Timestamp) -> Result<(), Fault> {
        self.changes.extend(effects.changed.into_iter().map(RegionTopic::Run));
        if effects.records.is_empty() {
            return Ok(());
        }
        let name = StreamName::new(RUNS_STREAM).expect("a valid name");
        if !self.streams.contains_key(&name) {
            let config = StreamConfig { max_bytes: Some(RUNS_STREAM_BYTES), ..StreamConfig::log(None) };
            self.create_stream(name.clone(), config);
        }
        let mut last = self.revision;
        for (author, record) in effects.records {
            let written = self.change(&name, |stream| stream.write([record], &author, &mut last, now));
            if let Err(unreadable @ Fault::Unreadable(_)) = written {
                return Err(unreadable);
            }
            debug_assert!(written.is_ok(), "records about runs are within all limits: {written:?}");
        }
        self.finish_writes(&name, last)
    }

    /// The stream has new records up to this revision.
    pub(crate) fn finish_writes(&mut self, name: &StreamName, last: Revision) -> Result<(), Fault> {
        let before = std::mem::replace(&mut self.revision, last);
        let Some(stream) = self.streams.get_mut(name) else { return Ok(()) };
        let written = std::mem::take(&mut stream.written);
        self.changes.reserve(written.len());
        self.changes.extend(RegionTopic::of_records(name, stream.config, &written));
        if stream.keys.as_ref().is_some_and(|keys| keys.protected_since > before) {
            self.changes.push(RegionTopic::Stream(name.clone()));
        }
        if name.as_str() == SESSIONS_TABLE {
            for key in written {
                if let (None, Ok(id)) = (self.stream(name)?.newest_revision(&key)?, key.as_str().parse()) {
                    self.end_session(id)?;
                }
            }
        }
        Ok(())
    }

    pub(crate) fn configure_stream(&mut self, name: StreamName, config: StreamConfig, is_new: bool, now: Timestamp) -> Result<(), Fault> {
        if self.streams.contains_key(&name) {
            if is_new {
                return Err(RegionError::StreamExists { stream: name }.into());
            }
            self.change(&name, |stream| stream.configure(config, now))?;
            self.changes.push(RegionTopic::Stream(name));
        } else {
            let is_reserved = (self.is_upgraded && [REGISTRY, EVENTS].contains(&name.as_str()))
                || (self.sessions.is_some() && name.as_str() == SESSIONS_TABLE);
            if self.streams.len() >= MAX_STREAMS && !is_reserved {
                return Err(RegionError::TooMany { what: "streams in this region".into(), limit: MAX_STREAMS as u64 }.into());
            }
            self.create_stream(name, config);
        }
        Ok(())
    }
}
