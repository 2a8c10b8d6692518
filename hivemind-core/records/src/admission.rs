//! What the leader checks before it appends a command: the rights of its sender, and the room in the region.

use hivemind_types::wire::codec;
use hivemind_types::wire::grants::Right;

use crate::access::{Access, AccessError};
use crate::consumer::ConsumerScan;
use crate::error::Fault;
use crate::key_rights::KeyRights;
use crate::names::PROTECTED;
use crate::names::SESSIONS_TABLE;
use crate::operation::{MAX_AUTHOR_BYTES, Operation, author_of_reader};
use crate::replicated_data::GroupOutcome;
use crate::stream::Stream;
use crate::{REGISTRY, RegionError, RegionResult, RegionState, StreamName, host_events};

fn denied(error: impl Into<RegionError>) -> GroupOutcome {
    GroupOutcome::Denied { result: codec::encode(&RegionResult::Refused(error.into())).into() }
}

fn check_author(author: &str, stream: &str, access: &Access<'_>) -> Result<(), GroupOutcome> {
    access.may_act_as(author, stream).then_some(()).ok_or(GroupOutcome::Invalid)
}

impl RegionState {
    pub(crate) fn rights<'a>(&'a self, access: &'a Access<'a>, right: Right, stream: &'a StreamName) -> Result<KeyRights<'a>, AccessError> {
        KeyRights::new(access, right, stream.as_str(), self.streams.get(stream).and_then(Stream::protected))
    }

    /// Refuses changes of the sessions' table, and a protection that would not work.
    fn check_reserved<'a>(stream: &StreamName, mut keys: impl Iterator<Item = &'a str>) -> Result<(), GroupOutcome> {
        let reason = match stream.as_str() {
            SESSIONS_TABLE => "only `hivemind session` changes this table",
            REGISTRY if keys.any(|key| key.starts_with(PROTECTED)) => {
                "its keys cannot be protected, because DNS servers and web-hooks read all"
            }
            _ => return Ok(()),
        };
        Err(denied(RegionError::InvalidSubject { text: stream.to_string(), reason: reason.into() }))
    }

    /// Refuses a fetch that would only stop at a lost record. Its reader would take the empty result for the end of the stream.
    fn check_next_record(&self, operation: &Operation) -> Result<(), RegionError> {
        let Operation::Fetch { stream, consumer, settled, max: 1.., .. } = operation else { return Ok(()) };
        let Some(stream) = self.streams.get(stream).filter(|stream| settled.is_empty() && !stream.records.lost.is_empty()) else {
            return Ok(());
        };
        match stream.consumer_has_records(consumer, &mut ConsumerScan::default(), self.consumer_room()).map_err(Fault::refusal) {
            Err(Ok(error)) if error.is_about_lost_records() => Err(error),
            _ => Ok(()),
        }
    }

    pub(crate) fn admit(&self, operation: &Operation, max_bytes: u64, access: &Access<'_>) -> Result<(), GroupOutcome> {
        if operation.rules() > self.rules() {
            return Err(GroupOutcome::Invalid);
        }
        self.check_stream_access(operation, access).map_err(denied)?;
        let check_name = |name| Self::check_reserved(name, std::iter::empty());
        match operation {
            Operation::Write { stream, records, author, batch } => {
                Self::check_reserved(stream, records.iter().map(|record| record.subject.as_str()))?;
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
            Operation::KeepVersions { .. } => Ok(()),
            // Voters of earlier versions could not decode a consumer with the reserved name.
            Operation::ConfigureConsumer { stream, consumer, .. } => {
                [consumer, stream].into_iter().try_for_each(check_name)?;
                self.check_room(None, max_bytes)
            }
            Operation::DeleteConsumer { stream, consumer } => [consumer, stream].into_iter().try_for_each(check_name),
            Operation::Fetch { stream, consumer, reader, .. } | Operation::Extend { stream, consumer, reader, .. } => {
                [consumer, stream].into_iter().try_for_each(check_name)?;
                check_author(author_of_reader(reader), stream.as_str(), access)?;
                self.check_next_record(operation).map_err(denied)
            }
            Operation::Session(_, author) | Operation::Transact(_, author) if author.len() > MAX_AUTHOR_BYTES => Err(GroupOutcome::Invalid),
            Operation::Session(command, author) => {
                self.check_session_access(command, access).map_err(denied)?;
                check_author(author, SESSIONS_TABLE, access)
            }
            Operation::Transact(transaction, _) if transaction.only_reads() => Err(GroupOutcome::Invalid),
            Operation::Transact(transaction, author) => {
                self.check_transaction_access(transaction, access).map_err(denied)?;
                Self::check_reserved(&transaction.table, transaction.steps.iter().map(|(key, _)| key.as_str()))?;
                check_author(author, transaction.table.as_str(), access)?;
                if transaction.adds_data() { self.check_room(Some(&transaction.table), max_bytes) } else { Ok(()) }
            }
            // Runs have limits of their own, and may be needed to free a disk.
            Operation::Runs(command) => command.check_access(access).map_err(denied)?.then_some(()).ok_or(GroupOutcome::Invalid),
            Operation::RestoreLost { stream, .. } | Operation::GiveUpLost { stream, .. } => self.check_salvage(stream).map_err(denied),
            Operation::Upkeep(_) => Err(GroupOutcome::Invalid),
        }
    }

    fn check_stream_access(&self, operation: &Operation, access: &Access<'_>) -> Result<(), RegionError> {
        let Some((stream, right)) = operation.needed_right() else { return Ok(()) };
        if host_events::is_own_event(self, operation, access)? {
            return Ok(());
        }
        let rights = self.rights(access, right, stream)?;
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
