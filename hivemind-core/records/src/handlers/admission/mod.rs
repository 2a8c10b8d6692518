//! What the leader checks before it appends a command: the permissions of its sender, and the
//! capacity in the region.

mod admin_keys;
pub(super) mod audit;
pub(crate) mod consul_switch;
pub(crate) mod problem_hooks;
pub(crate) mod protection;
pub(crate) mod stream_access;

use hivemind_types::GroupOutcome;
use hivemind_types::wire::grants::Right;
use hivemind_types::wire::run::RunFile;

use self::stream_access::check_stream_access;
use super::capacity::Capacity;
use super::{losses, run_blobs, transaction};
use crate::file_jobs::FileJobs;
use crate::model::{
    ACME_TABLE, CHUNKS_TABLE, ConsumerScan, MAX_BODY_BYTES, RUNS_STREAM, Revision,
    RevisionSetExt as _, SESSIONS_TABLE, StreamName,
};
use crate::request::access::{Access, AccessError};
use crate::request::error::Fault;
use crate::request::limits::{MAX_AUTHOR_BYTES, author_of_reader};
use crate::request::retry::RequestStep;
use crate::request::runs::TurnChange;
use crate::request::transaction::Transaction;
use crate::request::{NeededRight, Operation, Refusal, wire};
use crate::state::blobs;
use crate::state::data::RegionData;

fn denied(error: impl Into<Refusal>) -> GroupOutcome {
    GroupOutcome::Denied {
        result: wire::encode_result(Err(error.into())).into(),
    }
}

fn check_author(author: &str, stream: &str, access: &Access<'_>) -> Result<(), GroupOutcome> {
    access
        .may_act_as(author, stream)
        .then_some(())
        .ok_or(GroupOutcome::Invalid)
}

fn check_name(stream: &StreamName) -> Result<(), GroupOutcome> {
    if stream.as_str() == SESSIONS_TABLE {
        return Err(denied(Refusal::unsuitable(
            stream,
            "only `hivemind session` changes this table",
        )));
    }
    if stream.as_str() == CHUNKS_TABLE {
        return Err(GroupOutcome::Invalid);
    }
    Ok(())
}

/// The table of the certificates has no consumers, and none has its name.
fn check_consumer(stream: &StreamName, consumer: &StreamName) -> Result<(), GroupOutcome> {
    for name in [consumer, stream] {
        check_name(name)?;
        if name.as_str() == ACME_TABLE {
            return Err(GroupOutcome::Invalid);
        }
    }
    Ok(())
}

/// Checks the commands of one sender.
pub(crate) struct Admission<'a> {
    data: &'a RegionData,
    jobs: Option<&'a FileJobs>,
    capacity: Capacity<'a>,
    access: &'a Access<'a>,
}

impl<'a> Admission<'a> {
    /// `max_bytes` is the limit in the settings, or `u64::MAX`.
    pub(crate) fn new(
        data: &'a RegionData,
        jobs: Option<&'a FileJobs>,
        max_bytes: u64,
        access: &'a Access<'a>,
    ) -> Self {
        Admission {
            data,
            jobs,
            capacity: Capacity::new(&data.streams, jobs, max_bytes),
            access,
        }
    }

    fn admit_step(&self, step: &RequestStep, operation: &Operation) -> Result<(), GroupOutcome> {
        step.request().check_sender(self.access).map_err(denied)?;
        let is_repeated = || self.data.receipts.result_of(step).is_some();
        match self.admit(operation) {
            // A retry needs no capacity.
            Err(GroupOutcome::Full { .. } | GroupOutcome::NoDiskSpace) if is_repeated() => Ok(()),
            Ok(()) if self.data.receipts.is_full() && !operation.is_renewal() && !is_repeated() => {
                Err(GroupOutcome::Busy)
            }
            admitted => admitted,
        }
    }

    /// Refuses a command that needs a lost record. Applying it cannot do that, because a restart
    /// may find an acknowledged command's record lost.
    fn check_losses(&self, operation: &Operation) -> Result<(), Refusal> {
        let (Operation::Fetch { stream, .. }
        | Operation::Purge { stream, .. }
        | Operation::Transact {
            transaction: Transaction { table: stream, .. },
            ..
        }) = operation
        else {
            return Ok(());
        };
        let Some(stream) = self.data.streams.get(stream) else {
            return Ok(());
        };
        let Some(lost) = stream.records.lost.first_from(Revision(0)) else {
            return Ok(());
        };
        let checked = match operation {
            // Its reader would take an empty result for the end of the stream.
            Operation::Fetch {
                consumer,
                settled,
                max: 1..,
                ..
            } if settled.is_empty() => stream
                .consumer_has_records(
                    consumer,
                    &mut ConsumerScan::default(),
                    self.data.streams.consumer_capacity(),
                )
                .map(drop),
            Operation::Transact { transaction, .. } => {
                transaction::outcome_of(self.data, transaction).map(drop)
            }
            Operation::Purge { .. } => stream.records.check(lost).map_err(Fault::from),
            _ => Ok(()),
        };
        match checked.map_err(Fault::refusal) {
            Err(Ok(lost @ Refusal::LostRecords(_))) => Err(lost),
            _ => Ok(()),
        }
    }

    pub(crate) fn admit(&self, operation: &Operation) -> Result<(), GroupOutcome> {
        let streams = &self.data.streams;
        let access = self.access;
        if operation.rules() > streams.rules() {
            return Err(GroupOutcome::Invalid);
        }
        consul_switch::check_operation(operation, access).map_err(denied)?;
        check_stream_access(streams, operation, access).map_err(denied)?;
        self.data
            .protected_logs
            .check_operation(streams, operation, access)
            .map_err(denied)?;
        protection::check_marks(operation).map_err(denied)?;
        problem_hooks::check_operation(streams, operation, access).map_err(denied)?;
        self.check_own_rules(operation)?;
        self.check_losses(operation).map_err(denied)?;
        audit::log_changes(operation, access);
        audit::log_reads_of(streams, operation, access);
        Ok(())
    }

    fn check_own_rules(&self, operation: &Operation) -> Result<(), GroupOutcome> {
        let RegionData {
            streams, sessions, ..
        } = self.data;
        let access = self.access;
        match operation {
            Operation::Write {
                stream,
                records,
                author,
                batch,
            } => {
                check_name(stream)?;
                check_author(author, stream.as_str(), access)?;
                // A retried batch must get its first result.
                if batch.is_some_and(|batch| self.data.batches.get(batch).is_some()) {
                    return Ok(());
                }
                self.capacity
                    .check_record_sizes(stream, records)
                    .map_err(denied)?;
                if records.iter().all(|record| record.is_deletion) {
                    Ok(())
                } else {
                    self.capacity.check(Some(stream))
                }
            }
            Operation::Purge { stream, author, .. } => {
                check_name(stream)?;
                check_author(author, stream.as_str(), access)
            }
            Operation::ConfigureStream { stream, is_new, .. } => {
                check_name(stream)?;
                if *is_new {
                    self.capacity.check(None)
                } else {
                    Ok(())
                }
            }
            Operation::DeleteStream { stream } | Operation::Renew { stream, .. } => {
                check_name(stream)
            }
            Operation::Once {
                step, operation, ..
            } => self.admit_step(step, operation),
            Operation::SaveAnswer { request, .. } => {
                request.check_answer_access(access).map_err(denied)
            }

            Operation::ConfigureConsumer {
                stream, consumer, ..
            }
            | Operation::CreateConsumer {
                stream, consumer, ..
            } => {
                check_consumer(stream, consumer)?;
                self.capacity.check(None)
            }
            Operation::DeleteConsumer { stream, consumer } => check_consumer(stream, consumer),
            Operation::Fetch {
                stream,
                consumer,
                reader,
                ..
            }
            | Operation::Extend {
                stream,
                consumer,
                reader,
                ..
            } => {
                check_consumer(stream, consumer)?;
                check_author(author_of_reader(reader), stream.as_str(), access)
            }
            Operation::Session { author, .. } | Operation::Transact { author, .. }
                if author.len() > MAX_AUTHOR_BYTES =>
            {
                Err(GroupOutcome::Invalid)
            }
            Operation::Session {
                owner: Some(owner), ..
            } if !access.has_credential(Some(owner.credential)) => {
                Err(denied(AccessError::UnknownCredential))
            }
            Operation::Session {
                command, author, ..
            } => {
                sessions
                    .check_access(streams, command, author, access)
                    .map_err(denied)?;
                check_author(author, SESSIONS_TABLE, access)
            }
            Operation::Transact {
                transaction,
                author,
            } => self.check_transaction(transaction, author),
            Operation::TransactFenced {
                fences,
                transaction,
                author,
            } => {
                transaction::check_fence_access(streams, fences, access).map_err(denied)?;
                self.admit(&Operation::Transact {
                    transaction: transaction.clone(),
                    author: author.clone(),
                })
            }
            Operation::Runs { .. }
            | Operation::ChangeTurn { .. }
            | Operation::UploadRunFile { .. }
            | Operation::DiscardRunFile { .. }
            | Operation::ReportReceived { .. }
            | Operation::KeepOutput { .. } => self.check_run_rules(operation),
            Operation::RestoreLost { stream, .. } | Operation::GiveUpLost { stream, .. } => {
                losses::check_salvage(streams, self.jobs, stream).map_err(denied)
            }
            Operation::WriteQueuedChunk { .. }
            | Operation::WriteQueued { .. }
            | Operation::ReportQueue { .. }
            | Operation::ReportQueueCredential { .. } => self.check_queue_rules(operation),
            // A wrong date also removes the records of protected logs, which no grant to write
            // covers.
            Operation::ConfirmDate { .. } => {
                let needed = if access.is_admin("") {
                    Right::Write
                } else {
                    Right::Admin
                };
                access.check(needed, "*").map_err(denied)
            }
            _ => match operation.needed_right() {
                NeededRight::On(..) => Ok(()),
                // An operation whose own rules are missing above must not be open to all.
                NeededRight::OwnRules | NeededRight::Leader => Err(GroupOutcome::Invalid),
            },
        }
    }

    fn check_transaction(
        &self,
        transaction: &Transaction,
        author: &str,
    ) -> Result<(), GroupOutcome> {
        if transaction.only_reads() {
            return Err(GroupOutcome::Invalid);
        }
        let RegionData {
            streams, sessions, ..
        } = self.data;
        let access = self.access;
        transaction::check_access(streams, transaction, access).map_err(denied)?;
        transaction
            .acquiring_sessions()
            .try_for_each(|id| sessions.owners.check(streams, id, author, access))
            .map_err(denied)?;
        check_name(&transaction.table)?;
        check_author(author, transaction.table.as_str(), access)?;
        if transaction.adds_data() {
            self.capacity.check(Some(&transaction.table))
        } else {
            Ok(())
        }
    }

    /// Checks an operation on runs, or on their files and output.
    fn check_run_rules(&self, operation: &Operation) -> Result<(), GroupOutcome> {
        let access = self.access;
        match operation {
            // Runs have limits of their own, and may be needed to free a disk.
            Operation::Runs { command } => {
                if command.check_access(access).map_err(denied)? {
                    Ok(())
                } else {
                    Err(GroupOutcome::Invalid)
                }
            }
            Operation::ChangeTurn { host, change, .. } => {
                let is_allowed = access.is_member(|member| match change {
                    TurnChange::MarkAbsent => member.voter_eligible,
                    _ => member.name == *host,
                });
                if is_allowed {
                    Ok(())
                } else {
                    Err(GroupOutcome::Invalid)
                }
            }
            Operation::UploadRunFile { piece, .. } if !piece.is_valid(RunFile::MAX_BYTES) => {
                Err(GroupOutcome::Invalid)
            }
            Operation::UploadRunFile { piece, .. } => {
                access.check(Right::Write, RUNS_STREAM).map_err(denied)?;
                run_blobs::check_capacity(self.data, &self.capacity, piece).map_err(denied)
            }
            Operation::DiscardRunFile { .. } => {
                access.check(Right::Write, RUNS_STREAM).map_err(denied)
            }
            Operation::ReportReceived { host, .. } | Operation::KeepOutput { host, .. }
                if !access.is_member(|member| member.name == *host) =>
            {
                Err(GroupOutcome::Invalid)
            }
            Operation::KeepOutput { piece, .. } if !piece.is_valid(run_blobs::MAX_OUTPUT_BLOB) => {
                Err(GroupOutcome::Invalid)
            }
            Operation::ReportReceived { .. } | Operation::KeepOutput { .. } => {
                self.capacity.check(Some(&blobs::TABLE))
            }
            _ => Err(GroupOutcome::Invalid),
        }
    }

    /// Checks an operation that a host sends from its queue of events.
    fn check_queue_rules(&self, operation: &Operation) -> Result<(), GroupOutcome> {
        let access = self.access;
        match operation {
            Operation::WriteQueuedChunk { batch, piece } => {
                if !matches!(&batch.events[..], [event] if event.body.is_empty())
                    || !piece.is_valid(MAX_BODY_BYTES as u64)
                {
                    return Err(GroupOutcome::Invalid);
                }
                // Each chunk needs the permissions and the capacity of the whole event, so a
                // refusal comes before the bytes cross.
                let mut batch = batch.clone();
                batch.events[0].body = vec![0; piece.size as usize].into();
                self.admit(&Operation::WriteQueued { batch })
            }
            // These tables are built in.
            Operation::WriteQueued { batch }
                if [CHUNKS_TABLE, ACME_TABLE].contains(&batch.stream.as_str()) =>
            {
                Err(GroupOutcome::Invalid)
            }
            Operation::WriteQueued { batch } if !access.is_from_queue_of(&batch.host) => {
                Err(GroupOutcome::Invalid)
            }
            Operation::WriteQueued { batch }
                if batch.events.is_empty() && batch.author.len() <= MAX_AUTHOR_BYTES =>
            {
                Ok(())
            }
            Operation::WriteQueued { batch } => {
                let access = &access.for_queue();
                batch.check(access).map_err(denied)?;
                Admission { access, ..*self }.admit(&batch.to_write())
            }
            Operation::ReportQueue { host, .. } | Operation::ReportQueueCredential { host, .. } => {
                if access.is_from_queue_of(host) {
                    Ok(())
                } else {
                    Err(GroupOutcome::Invalid)
                }
            }
            _ => Err(GroupOutcome::Invalid),
        }
    }
}
