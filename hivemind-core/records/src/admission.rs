//! What the leader checks before it appends a command: the rights of its sender, and the room in the region.

use hivemind_types::wire::codec;
use hivemind_types::wire::grants::Right;

use crate::access::{Access, AccessError};
use crate::command::{MAX_AUTHOR_BYTES, author_of_reader};
use crate::key_rights::KeyRights;
use crate::later::LaterCommand;
use crate::names::PROTECTED;
use crate::names::SESSIONS_TABLE;
use crate::replicated_data::GroupOutcome;
use crate::stream::Stream;
use crate::{REGISTRY, RegionCommand, RegionError, RegionResult, RegionState, StreamName, host_events};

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

    pub(crate) fn admit(&self, command: &RegionCommand, max_bytes: u64, access: &Access<'_>) -> Result<(), GroupOutcome> {
        if let RegionCommand::Runs(command) = command {
            return command.check_access(access).map_err(denied)?.then_some(()).ok_or(GroupOutcome::Invalid);
        }
        let (stream, right) = command.needed_right().ok_or(GroupOutcome::Invalid)?;
        // Voters of earlier versions could not decode that name.
        if let RegionCommand::ConfigureConsumer { consumer, .. }
        | RegionCommand::DeleteConsumer { consumer, .. }
        | RegionCommand::Fetch { consumer, .. } = command
        {
            Self::check_reserved(consumer, std::iter::empty())?;
        }
        let records = if let RegionCommand::Write { records, .. } = command { &records[..] } else { &[] };
        if !host_events::is_own_event(self, command, access).map_err(denied)? {
            let rights = self.rights(access, right, stream).map_err(denied)?;
            let checked = match command {
                RegionCommand::Write { .. } => records.iter().try_for_each(|record| rights.check(record.subject.as_str())),
                RegionCommand::Renew { subject, .. } => rights.check(subject.as_str()),
                // Consumers and limits concern all keys.
                _ => rights.check_prefix(""),
            };
            checked.map_err(denied)?;
        }
        Self::check_reserved(stream, records.iter().map(|record| record.subject.as_str()))?;
        command.author().map_or(Ok(()), |author| check_author(author, stream.as_str(), access))?;
        // A repeated batch must get its first result.
        if self.has_written(command) {
            return Ok(());
        }
        self.check_record_sizes(command).map_err(denied)?;
        if command.adds_data() { self.check_room(Some(stream).filter(|_| !records.is_empty()), max_bytes) } else { Ok(()) }
    }

    pub(crate) fn admit_later(&self, command: &LaterCommand, max_bytes: u64, access: &Access<'_>) -> Result<(), GroupOutcome> {
        let check_stream = |stream| self.rights(access, Right::Write, stream).and_then(|rights| rights.check_prefix("")).map_err(denied);
        match command {
            LaterCommand::KeepVersions { stream, .. } => check_stream(stream),
            LaterCommand::Extend { stream, reader, .. } => {
                check_stream(stream).and_then(|()| check_author(author_of_reader(reader), stream.as_str(), access))
            }
            LaterCommand::WithRecords(fetch @ RegionCommand::Fetch { .. }) => self.admit(fetch, max_bytes, access),
            LaterCommand::Session(_, author) | LaterCommand::Transact(_, author)
                if self.sessions.is_none() || author.len() > MAX_AUTHOR_BYTES =>
            {
                Err(GroupOutcome::Invalid)
            }
            LaterCommand::Session(command, author) => {
                self.check_session_access(command, access).map_err(denied).and_then(|()| check_author(author, SESSIONS_TABLE, access))
            }
            LaterCommand::Transact(transaction, author) if !transaction.only_reads() => {
                self.check_transaction_access(transaction, access).map_err(denied)?;
                Self::check_reserved(&transaction.table, transaction.steps.iter().map(|(key, _)| key.as_str()))?;
                check_author(author, transaction.table.as_str(), access)?;
                if transaction.adds_data() { self.check_room(Some(&transaction.table), max_bytes) } else { Ok(()) }
            }
            // Only the leader proposes the others.
            _ => Err(GroupOutcome::Invalid),
        }
    }

    fn check_room(&self, stream: Option<&StreamName>, max_bytes: u64) -> Result<(), GroupOutcome> {
        let limit = self.limit(max_bytes);
        self.has_room(stream, limit).then_some(()).ok_or(GroupOutcome::Full { bytes: self.bytes, limit })?;
        let exceeds_disk = stream.and_then(|name| self.streams.get(name)).is_some_and(|stream| self.exceeds_disk(stream));
        if exceeds_disk { Err(GroupOutcome::NoDiskSpace) } else { Ok(()) }
    }
}
