//! What the leader checks before it appends a command: the rights of its sender, and the room in the region.

use hivemind_types::wire::codec;
use hivemind_types::wire::grants::Right;

use crate::access::{Access, AccessError};
use crate::consumer::ConsumerScan;
use crate::error::Fault;
use crate::key_rights::{KeyRights, guard};
use crate::names::SESSIONS_TABLE;
use crate::operation::{MAX_AUTHOR_BYTES, Operation, author_of_reader};
use crate::replicated_data::GroupOutcome;
use crate::retry::RequestStep;
use crate::stream::Stream;
use crate::transaction::Transaction;
use crate::{RegionError, RegionResult, RegionState, Revision, StreamName, host_events, protection};

fn denied(error: impl Into<RegionError>) -> GroupOutcome {
    GroupOutcome::Denied { result: codec::encode(&RegionResult::Refused(error.into())).into() }
}

fn check_author(author: &str, stream: &str, access: &Access<'_>) -> Result<(), GroupOutcome> {
    access.may_act_as(author, stream).then_some(()).ok_or(GroupOutcome::Invalid)
}

fn check_name(stream: &StreamName) -> Result<(), GroupOutcome> {
    if stream.as_str() == SESSIONS_TABLE {
        return Err(denied(RegionError::unsuitable(stream, "only `hivemind session` changes this table")));
    }
    Ok(())
}

impl RegionState {
    pub(crate) fn rights<'a>(&'a self, access: &'a Access<'a>, right: Right, stream: &'a StreamName) -> Result<KeyRights<'a>, AccessError> {
        KeyRights::new(access, right, stream.as_str(), self.streams.get(stream).and_then(Stream::protected))
    }

    /// Like [`RegionState::rights`], for a request about a key. If that is protected, a grant on the whole table would be the wrong advice.
    pub(crate) fn rights_for_key<'a>(
        &'a self,
        access: &'a Access<'a>,
        right: Right,
        stream: &'a StreamName,
        key: &str,
    ) -> Result<KeyRights<'a>, AccessError> {
        self.rights(access, right, stream).map_err(|error| {
            let path = self.streams.get(stream).and_then(Stream::protected).and_then(|paths| guard(paths, key));
            if path.is_some() { access.refusal(right, stream.as_str(), path) } else { error }
        })
    }

    fn admit_step(&self, step: &RequestStep, operation: &Operation, max_bytes: u64, access: &Access<'_>) -> Result<(), GroupOutcome> {
        step.request().check_sender(access).map_err(denied)?;
        let is_repeated = || self.receipts.result_of(step).is_some();
        match self.admit(operation, max_bytes, access) {
            // A repetition needs no room.
            Err(GroupOutcome::Full { .. } | GroupOutcome::NoDiskSpace) if is_repeated() => Ok(()),
            Ok(()) if self.receipts.is_full() && !operation.is_renewal() && !is_repeated() => Err(GroupOutcome::Busy),
            admitted => admitted,
        }
    }

    /// Refuses a command that needs a lost record. Applying it cannot do that, because a restart may find an acknowledged command's record lost.
    fn check_losses(&self, operation: &Operation) -> Result<(), RegionError> {
        let (Operation::Fetch { stream, .. } | Operation::Purge { stream, .. } | Operation::Transact(Transaction { table: stream, .. }, _)) =
            operation
        else {
            return Ok(());
        };
        let Some(stream) = self.streams.get(stream) else { return Ok(()) };
        let Some(lost) = stream.records.lost.first_from(Revision(0)) else { return Ok(()) };
        let checked = match operation {
            // Its reader would take an empty result for the end of the stream.
            Operation::Fetch { consumer, settled, max: 1.., .. } if settled.is_empty() => {
                stream.consumer_has_records(consumer, &mut ConsumerScan::default(), self.consumer_room()).map(drop)
            }
            Operation::Transact(transaction, _) => self.outcome_of(transaction).map(drop),
            Operation::Purge { .. } => stream.records.check(lost).map_err(Fault::from),
            _ => Ok(()),
        };
        match checked.map_err(Fault::refusal) {
            Err(Ok(error)) if error.is_about_lost_records() => Err(error),
            _ => Ok(()),
        }
    }

    pub(crate) fn admit(&self, operation: &Operation, max_bytes: u64, access: &Access<'_>) -> Result<(), GroupOutcome> {
        if operation.rules() > self.rules() {
            return Err(GroupOutcome::Invalid);
        }
        self.check_stream_access(operation, access).map_err(denied)?;
        self.check_log_operation(operation, access).map_err(denied)?;
        protection::check_marks(operation).map_err(denied)?;
        self.check_own_rules(operation, max_bytes, access)?;
        self.check_losses(operation).map_err(denied)?;
        protection::log_changes(operation, access);
        self.log_protected_reads_of(operation, access);
        Ok(())
    }

    fn check_own_rules(&self, operation: &Operation, max_bytes: u64, access: &Access<'_>) -> Result<(), GroupOutcome> {
        match operation {
            Operation::Write { stream, records, author, batch } => {
                check_name(stream)?;
                check_author(author, stream.as_str(), access)?;
                // A repeated batch must get its first result.
                if batch.is_some_and(|batch| self.batches.get(&batch).is_some()) {
                    return Ok(());
                }
                self.check_record_sizes(stream, records).map_err(denied)?;
                if records.iter().all(|record| record.is_deletion) { Ok(()) } else { self.check_room(Some(stream), max_bytes) }
            }
            Operation::Purge { stream, author, .. } => {
                check_name(stream)?;
                check_author(author, stream.as_str(), access)
            }
            Operation::ConfigureStream { stream, is_new, .. } => {
                check_name(stream)?;
                if *is_new { self.check_room(None, max_bytes) } else { Ok(()) }
            }
            Operation::DeleteStream { stream } | Operation::Renew { stream, .. } => check_name(stream),
            Operation::KeepVersions { .. } | Operation::ProtectLog { .. } => Ok(()),
            Operation::Once { step, operation, .. } => self.admit_step(step, operation, max_bytes, access),
            Operation::SaveAnswer { request, .. } => request.check_answer_access(access).map_err(denied),
            // Voters of earlier versions could not decode a consumer with the reserved name.
            Operation::ConfigureConsumer { stream, consumer, .. } => {
                [consumer, stream].into_iter().try_for_each(check_name)?;
                self.check_room(None, max_bytes)
            }
            Operation::DeleteConsumer { stream, consumer } => [consumer, stream].into_iter().try_for_each(check_name),
            Operation::Fetch { stream, consumer, reader, .. } | Operation::Extend { stream, consumer, reader, .. } => {
                [consumer, stream].into_iter().try_for_each(check_name)?;
                check_author(author_of_reader(reader), stream.as_str(), access)
            }
            Operation::Session { author, .. } | Operation::Transact(_, author) if author.len() > MAX_AUTHOR_BYTES => {
                Err(GroupOutcome::Invalid)
            }
            Operation::Session { owner: Some(owner), .. } if !access.has_credential(Some(owner.credential)) => {
                Err(denied(AccessError::UnknownCredential))
            }
            Operation::Session { command, author, .. } => {
                self.check_session_access(command, author, access).map_err(denied)?;
                check_author(author, SESSIONS_TABLE, access)
            }
            Operation::Transact(transaction, _) if transaction.only_reads() => Err(GroupOutcome::Invalid),
            Operation::Transact(transaction, author) => {
                self.check_transaction_access(transaction, access).map_err(denied)?;
                transaction.acquiring_sessions().try_for_each(|id| self.check_owner(id, author, access)).map_err(denied)?;
                check_name(&transaction.table)?;
                check_author(author, transaction.table.as_str(), access)?;
                if transaction.adds_data() { self.check_room(Some(&transaction.table), max_bytes) } else { Ok(()) }
            }
            // Runs have limits of their own, and may be needed to free a disk.
            Operation::Runs(command) => command.check_access(access).map_err(denied)?.then_some(()).ok_or(GroupOutcome::Invalid),
            Operation::RestoreLost { stream, .. } | Operation::GiveUpLost { stream, .. } => self.check_salvage(stream).map_err(denied),
            Operation::WriteQueued(batch) if !access.is_from_queue_of(&batch.host) => Err(GroupOutcome::Invalid),
            Operation::WriteQueued(batch) if batch.events.is_empty() && batch.author.len() <= MAX_AUTHOR_BYTES => Ok(()),
            Operation::WriteQueued(batch) => {
                batch.check(access).map_err(denied)?;
                self.admit(&batch.to_write(), max_bytes, access)
            }
            Operation::ReportQueue { host, .. } => access.is_from_queue_of(host).then_some(()).ok_or(GroupOutcome::Invalid),
            Operation::Upkeep(_) => Err(GroupOutcome::Invalid),
        }
    }

    pub(crate) fn check_stream_access(&self, operation: &Operation, access: &Access<'_>) -> Result<(), RegionError> {
        let Some((stream, right)) = operation.needed_right() else { return Ok(()) };
        if host_events::is_own_event(self, operation, access)? {
            return Ok(());
        }
        let first_key = match operation {
            Operation::Write { records, .. } => records.first().map_or("", |record| record.subject.as_str()),
            Operation::Renew { subject: key, .. } | Operation::Purge { key, .. } => key.as_str(),
            _ => "",
        };
        let rights = self.rights_for_key(access, right, stream, first_key)?;
        match operation {
            Operation::Write { records, .. } => records.iter().try_for_each(|record| rights.check(record.subject.as_str()))?,
            Operation::Renew { subject: key, .. } | Operation::Purge { key, .. } => rights.check(key.as_str())?,
            // Consumers and limits concern all keys.
            _ => rights.check_prefix("")?,
        }
        Ok(())
    }

    fn check_room(&self, stream: Option<&StreamName>, max_bytes: u64) -> Result<(), GroupOutcome> {
        let limit = self.limit(max_bytes);
        self.has_room(stream, limit).then_some(()).ok_or(GroupOutcome::Full { bytes: self.bytes, limit })?;
        let exceeds_disk = stream.and_then(|name| self.streams.get(name)).is_some_and(|stream| self.exceeds_disk(stream));
        if exceeds_disk { Err(GroupOutcome::NoDiskSpace) } else { Ok(()) }
    }
}
