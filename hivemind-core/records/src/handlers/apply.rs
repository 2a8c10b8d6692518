//! Applies operations to a region.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::run::RunId;
use smallvec::SmallVec;
use smol_str::SmolStr;

use super::{losses, queued_writes, run_blobs, transaction};
use crate::file_jobs::FileJobs;
use crate::model::{
    ConsumerConfig, MAX_ANSWER_BYTES, NewRecord, RUNS_STREAM, ReadStart, RegionTopic, Revision,
    RevisionExt as _, RevisionSet, Run, StreamConfig, StreamName, Subject,
};
use crate::request::error::Fault;
use crate::request::operations::{
    ChangeTurn, ConfirmDate, CreateConsumer, Fetch, KeepOutput, UploadRunFile, WriteQueuedChunk,
};
use crate::request::retry::RequestStep;
use crate::request::runs::RunCommand;
use crate::request::transaction::Outcome;
use crate::request::{Fetched, Operation, Refusal, Reply, Rules, Written, replay, wire};
use crate::state::data::RegionData;
use crate::state::idempotency::Receipt;
use crate::state::run_table::RunEffects;
use crate::state::streams::MAX_CONSUMER_BYTES;
use crate::storage::ReadError;
use crate::stream::consumer::DeliveryLimits;

/// The size of the stream [`RUNS_STREAM`] in bytes, unless an operator changes it.
const RUNS_STREAM_BYTES: u64 = 32 << 20;

fn encode_written(first: Revision, count: u32) -> Vec<u8> {
    wire::encode_result(Ok(Reply::Written(Written { first, count })))
}

/// Passes each operation to the subject that it changes.
pub(crate) struct Applier<'a> {
    pub(crate) data: &'a mut RegionData,
    /// No result depends on the jobs, because they differ between voters.
    pub(crate) jobs: Option<&'a mut FileJobs>,
}

impl Applier<'_> {
    /// Like [`Applier::decide`], with a refusal as a result.
    pub(crate) fn result_of(
        &mut self,
        operation: Operation,
        now: Timestamp,
    ) -> Result<Vec<u8>, ReadError> {
        self.decide(operation, now)
            .or_else(|fault| Ok(wire::encode_result(Err(fault.refusal()?))))
    }

    /// Returns the encoded result. After [`Fault::Unreadable`], a part of the operation may be
    /// applied.
    fn decide(&mut self, operation: Operation, now: Timestamp) -> Result<Vec<u8>, Fault> {
        let before = self.data.last_time;
        let within_limits = operation.check_limits();
        if within_limits.is_ok() || replay::counts_time_if_refused(&operation) {
            self.data.last_time = now;
        }
        within_limits?;
        let last = self.data.streams.revision();
        match operation {
            Operation::ConfigureStream {
                stream,
                config,
                is_new,
            } => self.data.streams.configure(stream, config, is_new, now)?,
            Operation::KeepVersions { stream, versions } => self
                .data
                .streams
                .change(&stream, |stream| stream.keep_versions(versions, now))?,
            Operation::DeleteStream { stream } => self.data.streams.delete(stream)?,
            Operation::Write {
                stream,
                records,
                author,
                batch,
            } => return self.write(stream, records, author, batch, now),
            Operation::Renew {
                stream,
                subject,
                revision,
                lifetime_ms,
            } => {
                self.data.streams.change(&stream, |stream| {
                    stream.renew(&subject, revision, lifetime_ms, now)
                })?;
            }
            Operation::Transact {
                transaction,
                author,
            } => {
                let author = self.data.last_author.share(&author);
                let outcome = transaction::apply(self.data, &transaction, &author, now)?;
                return Ok(self.keep_outcome(&transaction.table, outcome, now));
            }
            Operation::TransactFenced {
                fences,
                transaction,
                author,
            } => {
                for fence in &fences {
                    transaction::check_fence(&self.data.streams, fence)?;
                }
                return self.decide(
                    Operation::Transact {
                        transaction,
                        author,
                    },
                    now,
                );
            }
            Operation::Purge {
                stream,
                key,
                author,
            } => return self.purge(stream, key, author, now),
            Operation::Session {
                command,
                author,
                owner,
            } => self
                .data
                .sessions
                .apply(&mut self.data.streams, command, &author, owner, now)?,
            Operation::ProtectLog {
                stream,
                is_protected,
            } => self
                .data
                .protected_logs
                .set(&mut self.data.streams, stream, is_protected)?,
            Operation::Once {
                step,
                answer,
                operation,
            } => return self.decide_once(&step, answer, *operation, now),
            Operation::SaveAnswer {
                request,
                answer,
                has_values,
            } => {
                return Ok(encode_written(
                    last,
                    self.data
                        .receipts
                        .save_answer(&request, answer, has_values, now)
                        .into(),
                ));
            }
            Operation::ConfigureConsumer {
                stream,
                consumer,
                config,
                start,
            } => self.configure_consumer(stream, consumer, config, start)?,
            Operation::CreateConsumer {
                stream,
                consumer,
                config,
                start,
            } => return self.create_consumer(stream, consumer, config, start, now),
            Operation::DeleteConsumer { stream, consumer } => {
                self.data
                    .streams
                    .change_consumer(stream, consumer, |stream, consumer| {
                        Ok(stream.take_consumer(consumer)?)
                    })?;
            }
            Operation::Fetch {
                stream,
                consumer,
                reader,
                settled,
                max,
                with_records,
            } => {
                let request = Fetch {
                    stream,
                    consumer,
                    reader,
                    settled,
                    max,
                    with_records,
                };
                return self.fetch(request, now);
            }
            Operation::Extend {
                stream,
                consumer,
                reader,
                revisions,
            } => {
                self.data
                    .streams
                    .change_consumer(stream, consumer, |stream, consumer| {
                        Ok(stream.extend(consumer, &reader, &revisions, now)?)
                    })?;
            }
            Operation::Runs { command } => return self.change_runs(command, now),
            Operation::ChangeTurn { id, host, change } => {
                let mut effects = RunEffects::default();
                let runs = &mut self.data.runs;
                let has_effect = runs.change_turn(id, &host, change, now, &mut effects);
                self.record_runs(effects, now)?;
                let reply = Reply::to::<ChangeTurn>(&has_effect);
                return Ok(wire::encode_result(Ok(reply)));
            }
            Operation::UploadRunFile { upload, piece } => {
                let length = run_blobs::upload(self.data, upload, piece, now)?;
                return Ok(wire::encode_result(Ok(Reply::to::<UploadRunFile>(&length))));
            }
            Operation::DiscardRunFile { upload } => run_blobs::discard(self.data, upload, now)?,
            Operation::ReportReceived { id, host, bytes } => {
                run_blobs::set_received(self.data, id, &host, bytes, now)?
            }
            Operation::KeepOutput { id, host, piece } => {
                let length = run_blobs::keep_output(self.data, id, &host, piece, now)?;
                return Ok(wire::encode_result(Ok(Reply::to::<KeepOutput>(&length))));
            }
            Operation::RestoreLost { stream, entries } => {
                let count = losses::restore(&mut self.data.streams, &stream, entries)?;
                self.note_loss_changed(stream);
                return Ok(encode_written(last, count));
            }
            Operation::GiveUpLost { stream, revisions } => {
                losses::give_up(self.data, &stream, &revisions, now)?;
                self.note_loss_changed(stream);
            }
            Operation::WriteQueued { batch } => {
                return Ok(encode_written(
                    last.next(),
                    queued_writes::apply(self.data, *batch, now)?,
                ));
            }
            Operation::WriteQueuedChunk { batch, piece } => {
                let arrived = queued_writes::apply_chunk(self.data, *batch, piece, now)?;
                return Ok(wire::encode_result(Ok(Reply::to::<WriteQueuedChunk>(
                    &arrived,
                ))));
            }
            Operation::ReportQueue { host, length } => {
                self.data.queues.set_length(&host, length, now)
            }
            Operation::ReportQueueCredential { host, credential } => {
                self.data.queues.add_credential(&host, credential, now)
            }
            Operation::BeginRules { rules } => self.data.begin_rules(rules),
            Operation::BeginJobRules {} => {
                self.data.streams.begin_job_rules();
                self.data.runs.has_job_rules = self.data.streams.rules() >= Rules::Jobs;
            }
            Operation::BeginTerm {} => self.data.postpone(if before == Timestamp(0) {
                0
            } else {
                now.0.saturating_sub(before.0)
            }),
            Operation::NoteClockJump { from } => self.note_clock_jump(before, from, now),
            Operation::ConfirmDate { known } => {
                let remaining = self.data.streams.clock_jumps().confirmed(known, now);
                let has_changed = remaining != *self.data.streams.clock_jumps();
                self.data.streams.set_clock_jumps(remaining);
                return Ok(wire::encode_result(Ok(Reply::to::<ConfirmDate>(
                    &has_changed,
                ))));
            }
            Operation::Expire {} => self.expire(now)?,
            Operation::TrimHistory { bytes } => self.data.streams.trim_history(bytes)?,
            Operation::MarkLost { streams } => self.mark_lost(streams),
            Operation::RenewTies { ties } => self.data.sessions.set_ties(ties),
        }
        Ok(wire::encode_result(Ok(Reply::Done)))
    }

    fn write(
        &mut self,
        stream: StreamName,
        records: SmallVec<[NewRecord; 1]>,
        author: SmolStr,
        batch: Option<u128>,
        now: Timestamp,
    ) -> Result<Vec<u8>, Fault> {
        let mut last = self.data.streams.revision();
        if let Some((first, count)) = batch.and_then(|batch| self.data.batches.get(batch)) {
            return Ok(encode_written(first, count));
        }
        let author = self.data.last_author.share(&author);
        let count = self.data.streams.change(&stream, |stream| {
            stream.write(records, &author, &mut last, now)
        })?;
        let first = Revision(last.0 + 1 - u64::from(count));
        self.data.finish_writes(&stream, last)?;
        if let Some(batch) = batch {
            self.data.batches.insert(batch, (first, count));
        }
        Ok(encode_written(first, count))
    }

    fn purge(
        &mut self,
        stream: StreamName,
        key: Subject,
        author: Arc<str>,
        now: Timestamp,
    ) -> Result<Vec<u8>, Fault> {
        let mut last = self.data.streams.revision();
        let count = self
            .data
            .streams
            .change(&stream, |stream| stream.purge(&key, author, &mut last, now))?;
        self.data.finish_writes(&stream, last)?;
        self.data.receipts.erase_contents();
        if count > 0 {
            return Ok(encode_written(last, count));
        }
        Ok(wire::encode_result(Ok(Reply::Done)))
    }

    fn configure_consumer(
        &mut self,
        stream: StreamName,
        consumer: StreamName,
        config: ConsumerConfig,
        start: Option<ReadStart>,
    ) -> Result<(), Fault> {
        if self.data.streams.are_consumers_full()
            && self
                .data
                .streams
                .find(&stream)?
                .consumer(&consumer)
                .is_err()
        {
            return Err(Refusal::TooMany {
                what: "bytes in the consumers of this region".into(),
                limit: MAX_CONSUMER_BYTES,
            }
            .into());
        }
        self.data
            .streams
            .change_consumer(stream, consumer, |stream, consumer| {
                stream.configure_consumer(consumer.clone(), config, start)
            })?;
        Ok(())
    }

    fn create_consumer(
        &mut self,
        stream: StreamName,
        consumer: StreamName,
        config: ConsumerConfig,
        start: Option<ReadStart>,
        now: Timestamp,
    ) -> Result<Vec<u8>, Fault> {
        let is_new = self
            .data
            .streams
            .find(&stream)?
            .consumer(&consumer)
            .is_err();
        if is_new {
            self.decide(
                Operation::ConfigureConsumer {
                    stream,
                    consumer,
                    config,
                    start,
                },
                now,
            )?;
        }
        Ok(wire::encode_result(Ok(Reply::to::<CreateConsumer>(
            &is_new,
        ))))
    }

    fn fetch(&mut self, request: Fetch, now: Timestamp) -> Result<Vec<u8>, Fault> {
        let Fetch {
            stream,
            consumer,
            reader,
            settled,
            max,
            with_records,
        } = request;
        let bytes = if with_records {
            MAX_ANSWER_BYTES
        } else {
            u64::MAX
        };
        let limits = DeliveryLimits {
            records: max,
            bytes,
            capacity: self.data.streams.consumer_capacity(),
        };
        let timeout_ms = self
            .data
            .streams
            .find(&stream)?
            .consumer(&consumer)?
            .timeout_ms();
        let (deliveries, has_gap) =
            self.data
                .streams
                .change_consumer(stream.clone(), consumer, |stream, consumer| {
                    stream.fetch(consumer, &reader, &settled, limits, now)
                })?;
        let fetched = Fetched {
            deliveries,
            records: Vec::new(),
            has_gap,
            timeout_ms,
        };
        let reply = if with_records {
            Reply::FetchedWithRecords { stream, fetched }
        } else {
            Reply::Fetched(fetched)
        };
        Ok(wire::encode_result(Ok(reply)))
    }

    fn change_runs(&mut self, command: RunCommand, now: Timestamp) -> Result<Vec<u8>, Fault> {
        let last = self.data.streams.revision();
        run_blobs::check_file(self.data, &command)?;
        let mut effects = RunEffects::default();
        let sent = self
            .data
            .runs
            .apply(command, RunId(last.next().0), now, &mut effects)?;
        self.record_runs(effects, now)?;
        if let Some(id) = sent {
            run_blobs::claim_file(self.data, id, now)?;
            return Ok(encode_written(Revision(id.0), 1));
        }
        Ok(wire::encode_result(Ok(Reply::Done)))
    }

    /// Applies an operation, unless its step has an idempotency record.
    fn decide_once(
        &mut self,
        step: &RequestStep,
        answer: Option<Bytes>,
        operation: Operation,
        now: Timestamp,
    ) -> Result<Vec<u8>, Fault> {
        // Its sender counts the TTL from the last request, so a retry must renew again.
        if operation.is_renewal() {
            return self.decide(operation, now);
        }
        let digest = step.digest();
        if let Some(result) = self.data.receipts.result_of_attempt(digest, step.attempt) {
            return Ok(wire::mark_as_repeated(result));
        }
        let (result, refused_attempt) = match self.decide(operation, now) {
            Ok(result) => {
                if let Some(answer) = answer {
                    self.data
                        .receipts
                        .save_answer(step.request(), answer, false, now);
                }
                (result, None)
            }
            // The client takes a refusal as final. So a delayed copy of its request must not
            // succeed.
            Err(Fault::Refused(error)) => (wire::encode_result(Err(error)), Some(step.attempt)),
            Err(unreadable) => return Err(unreadable),
        };
        self.data
            .receipts
            .add(digest, Receipt::new(&result, refused_attempt), now);
        Ok(result)
    }

    /// Returns the encoded outcome of a transaction without its entries, which is small enough for
    /// all voters to remember.
    fn keep_outcome(
        &mut self,
        table: &StreamName,
        mut outcome: Outcome,
        now: Timestamp,
    ) -> Vec<u8> {
        let whole = wire::encode_outcome(table, &outcome);
        if outcome.returned.is_empty() {
            return whole;
        }
        for returned in &mut outcome.returned {
            returned.entry = None;
        }
        let result = wire::encode_outcome(table, &outcome);
        self.data.receipts.keep_whole_result(&result, whole, now);
        result
    }

    /// `before` is the time of the last command.
    fn note_clock_jump(&mut self, before: Timestamp, from: Timestamp, now: Timestamp) {
        // Only the snapshots of these rules have space for jumps.
        if self.data.streams.rules() >= Rules::Records3 {
            // A new leader may not have applied all earlier commands when it measured the jump.
            let jumps = self.data.streams.clock_jumps().with(from.max(before), now);
            self.data.streams.set_clock_jumps(jumps);
        }
        self.data.postpone(now.0.saturating_sub(before.0));
    }

    fn mark_lost(&mut self, streams: Vec<(StreamName, RevisionSet)>) {
        for (name, lost) in streams {
            if let Some(stream) = self.data.streams.uncounted_mut().get_mut(&name) {
                stream.records.lost = lost;
                self.note_loss_changed(name);
            }
        }
    }

    fn note_loss_changed(&mut self, name: StreamName) {
        self.data.streams.note_change(RegionTopic::Stream(name));
        if let Some(jobs) = &mut self.jobs {
            jobs.is_outdated = true;
        }
    }

    fn expire(&mut self, now: Timestamp) -> Result<(), Fault> {
        self.data.receipts.sweep(now);
        let mut due = Vec::new();
        for (name, stream) in self.data.streams.iter() {
            if stream.is_due(now)? {
                due.push(name.clone());
            }
        }
        let mut swept = 0;
        for name in due {
            let mut last = self.data.streams.revision();
            for consumer in self.data.streams.change(&name, |stream| {
                Ok(stream.expire(&mut last, &mut swept, now)?)
            })? {
                self.data
                    .streams
                    .change_consumer(name.clone(), consumer, |stream, consumer| {
                        Ok(stream.expire_consumer(consumer, now)?)
                    })?;
            }
            self.data.finish_writes(&name, last)?;
        }
        let mut effects = RunEffects::default();
        self.data.runs.expire(now, &mut effects);
        self.record_runs(effects, now)
    }

    /// Writes the records about changed runs.
    fn record_runs(&mut self, effects: RunEffects, now: Timestamp) -> Result<(), Fault> {
        for id in effects.changed {
            let run = self.data.runs.run(id).map(Run::summary);
            self.data.streams.note_effect(&run.map(|run| {
                (
                    run.id,
                    run.expires,
                    run.active,
                    run.succeeded,
                    run.failed,
                    &run.cancellation,
                )
            }));
            self.data.streams.note_change(RegionTopic::Run(id));
            run_blobs::release_file(self.data, id, now)?;
        }
        if effects.records.is_empty() {
            return Ok(());
        }
        let name = StreamName::new(RUNS_STREAM).expect("a valid name");
        if !self.data.streams.contains_key(&name) {
            let config = StreamConfig {
                max_bytes: Some(RUNS_STREAM_BYTES),
                ..StreamConfig::log(None)
            };
            self.data.streams.create(name.clone(), config);
        }
        let mut last = self.data.streams.revision();
        for (author, record) in effects.records {
            let written = self.data.streams.change(&name, |stream| {
                stream.write([record], &author, &mut last, now)
            });
            if let Err(unreadable @ Fault::Unreadable(_)) = written {
                return Err(unreadable);
            }
            debug_assert!(
                written.is_ok(),
                "records about runs are within all limits: {written:?}"
            );
        }
        self.data.finish_writes(&name, last)?;
        // Not earlier: this takes revisions, and the id of a new run is the revision of its record.
        effects
            .removed
            .into_iter()
            .try_for_each(|id| run_blobs::remove_output(self.data, id, now))
    }
}
