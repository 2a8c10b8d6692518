//! The changes of a region as its state machine sees them. Only the [codec](crate::later) knows their released types and bytes.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::ids::NodeName;
use hivemind_types::wire::grants::Right;
use smallvec::SmallVec;
use smol_str::SmolStr;

use super::access::{CredentialTie, MemberTie};
use super::error::RegionError;
use super::queue::{QueueLength, QueuedBatch};
use super::retry::{RequestKey, RequestStep};
use super::runs::{RunCommand, RunError};
use super::session::SessionCommand;
use super::subject_limits::check_bytes;
use super::transaction::Transaction;
use crate::model::{
    ConsumerConfig, Entry, MAX_BODY_BYTES, MAX_VERSIONS, NewRecord, RUNS_STREAM, ReadStart, ReaderSecret, Revision, RevisionSet, SessionId,
    Settlement, StreamConfig, StreamName, Subject,
};

/// The maximum length of the name of an author or reader in bytes.
pub(crate) const MAX_AUTHOR_BYTES: usize = 256;
/// The maximum number of records that are written or settled at once, so that a command never takes long.
pub(crate) const MAX_BATCH: usize = 1_000;
/// The maximum time before a failed record is delivered again: one hour.
const MAX_RETRY_MS: u64 = 3_600_000;
/// The maximum number of records that the readers of a consumer can have.
const MAX_PENDING: u32 = 10_000;

/// The author in the name of a reader, which is `AUTHOR#ID`.
pub(crate) fn author_of_reader(reader: &str) -> &str {
    reader.rsplit_once('#').map_or(reader, |(author, _)| author)
}

/// The rules of a region, in the order in which features have added them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rules {
    First,
    /// The feature `records-2`.
    Versions,
    /// The feature `sessions`.
    Sessions,
    /// The feature `records-3`.
    Paced,
}

/// [`RegionCommand`](crate::RegionCommand) and [`LaterCommand`](crate::later::LaterCommand) describe the variants.
pub(crate) enum Operation {
    ConfigureStream { stream: StreamName, config: StreamConfig, is_new: bool },
    KeepVersions { stream: StreamName, versions: u32 },
    DeleteStream { stream: StreamName },
    Write { stream: StreamName, records: SmallVec<[NewRecord; 1]>, author: SmolStr, batch: Option<u128> },
    Renew { stream: StreamName, subject: Subject, revision: Revision, lifetime_ms: u64 },
    Transact(Transaction, Arc<str>),
    Purge { stream: StreamName, key: Subject, author: Arc<str> },
    Session { command: SessionCommand, author: Arc<str>, owner: Option<CredentialTie> },
    ProtectLog { stream: StreamName, is_protected: bool },
    Once { step: RequestStep, answer: Option<Bytes>, operation: Box<Operation> },
    SaveAnswer { request: RequestKey, answer: Bytes, has_values: bool },
    ConfigureConsumer { stream: StreamName, consumer: StreamName, config: ConsumerConfig, start: Option<ReadStart> },
    DeleteConsumer { stream: StreamName, consumer: StreamName },
    Fetch { stream: StreamName, consumer: StreamName, reader: Arc<str>, settled: Vec<(Revision, Settlement)>, max: u16, with_records: bool },
    Extend { stream: StreamName, consumer: StreamName, reader: Arc<str>, revisions: Vec<Revision> },
    Runs(RunCommand),
    RestoreLost { stream: StreamName, entries: Vec<Entry> },
    GiveUpLost { stream: StreamName, revisions: RevisionSet },
    WriteQueued(Box<QueuedBatch>),
    ReportQueue { host: NodeName, length: QueueLength },
    Upkeep(Upkeep),
}

/// What only the leader proposes.
pub(crate) enum Upkeep {
    Begin(Rules),
    BeginTerm,
    Expire,
    TrimHistory { bytes: u64 },
    MarkLost(Vec<(StreamName, RevisionSet)>),
    RenewTies(Vec<(SessionId, MemberTie)>),
}

impl Operation {
    /// The rules that a region needs for it.
    pub(crate) fn rules(&self) -> Rules {
        if self.check_released_lengths().is_err() {
            return Rules::Paced;
        }
        match self {
            Operation::KeepVersions { .. }
            | Operation::Extend { .. }
            | Operation::Fetch { with_records: true, .. }
            | Operation::Upkeep(Upkeep::Begin(_) | Upkeep::TrimHistory { .. }) => Rules::Versions,
            Operation::Transact(..) | Operation::Session { owner: None, .. } | Operation::Upkeep(Upkeep::RenewTies(_)) => Rules::Sessions,
            Operation::Session { owner: Some(_), .. }
            | Operation::ProtectLog { .. }
            | Operation::Once { .. }
            | Operation::SaveAnswer { .. }
            | Operation::WriteQueued(_)
            | Operation::ReportQueue { .. }
            | Operation::Purge { .. }
            | Operation::RestoreLost { .. }
            | Operation::GiveUpLost { .. }
            | Operation::Upkeep(Upkeep::MarkLost(_)) => Rules::Paced,
            Operation::ConfigureStream { .. }
            | Operation::DeleteStream { .. }
            | Operation::Write { .. }
            | Operation::Renew { .. }
            | Operation::ConfigureConsumer { .. }
            | Operation::DeleteConsumer { .. }
            | Operation::Fetch { with_records: false, .. }
            | Operation::Runs(_)
            | Operation::Upkeep(Upkeep::BeginTerm | Upkeep::Expire) => Rules::First,
        }
    }

    /// Fails if released versions know the operation, but cannot decode its subjects.
    pub(crate) fn check_released_lengths(&self) -> Result<(), RegionError> {
        match self {
            Operation::Write { records, .. } => records.iter().try_for_each(|record| check_bytes(record.subject.as_str())),
            Operation::Renew { subject, .. } => check_bytes(subject.as_str()),
            Operation::ConfigureConsumer { config, .. } => check_bytes(config.filter.as_str()),
            _ => Ok(()),
        }
    }

    /// Whether it only starts a lifetime or a timeout again.
    pub(crate) fn is_renewal(&self) -> bool {
        matches!(self, Operation::Renew { .. } | Operation::Extend { .. } | Operation::Session { command: SessionCommand::Renew(_), .. })
    }

    /// Checks the size of each part. The region checks the rest.
    pub(crate) fn check_limits(&self) -> Result<(), RegionError> {
        let at_most = RegionError::at_most;
        match self {
            Operation::Write { stream, .. } | Operation::ConfigureStream { stream, config: StreamConfig { is_table: true, .. }, .. }
                if stream.as_str() == RUNS_STREAM =>
            {
                Err(RunError::ReservedStream.into())
            }
            Operation::Write { records, author, .. } => {
                at_most("bytes in the name of an author", author.len(), MAX_AUTHOR_BYTES)?;
                at_most("records in one batch", records.len(), MAX_BATCH)
            }
            Operation::Fetch { reader, settled, .. } => {
                at_most("bytes in the name of a reader", reader.len(), MAX_AUTHOR_BYTES)?;
                at_most("settled records at once", settled.len(), MAX_BATCH)?;
                settled.iter().try_for_each(|(_, settlement)| match settlement {
                    Settlement::Failed { retry_after_ms } if *retry_after_ms > MAX_RETRY_MS => Err(RegionError::TooLarge {
                        what: "milliseconds before the next attempt".into(),
                        size: *retry_after_ms,
                        limit: MAX_RETRY_MS,
                    }),
                    _ => Ok(()),
                })
            }
            Operation::ConfigureConsumer { config: ConsumerConfig { secret: Some(secret), .. }, .. }
                if secret.as_str().len() > ReaderSecret::MAX_LEN =>
            {
                at_most("bytes in a secret", secret.as_str().len(), ReaderSecret::MAX_LEN)
            }
            Operation::ConfigureConsumer { config, .. } if !(1..=MAX_PENDING).contains(&config.max_pending) => Err(RegionError::TooLarge {
                what: "pending records, at least 1,".into(),
                size: config.max_pending.into(),
                limit: MAX_PENDING.into(),
            }),
            Operation::KeepVersions { versions, .. } => at_most("versions of each key", *versions as usize, MAX_VERSIONS as usize),
            Operation::Purge { author, .. } => at_most("bytes in the name of an author", author.len(), MAX_AUTHOR_BYTES),
            Operation::RestoreLost { entries, .. } => entries.iter().try_for_each(|Entry { record, .. }| {
                at_most("bytes in the name of an author", record.author.len(), MAX_AUTHOR_BYTES)?;
                at_most("bytes in a body", record.body.len(), MAX_BODY_BYTES)
            }),
            _ => Ok(()),
        }
    }

    /// The one stream that the operation changes, and the right that this needs. `None`: it has rules of its own.
    pub(crate) fn needed_right(&self) -> Option<(&StreamName, Right)> {
        match self {
            Operation::ProtectLog { stream, .. } => Some((stream, Right::Admin)),
            // These cannot be undone.
            Operation::DeleteStream { stream }
            | Operation::Purge { stream, .. }
            | Operation::RestoreLost { stream, .. }
            | Operation::GiveUpLost { stream, .. } => Some((stream, Right::Admin)),
            // The senders of runs must not remove the records about them.
            Operation::ConfigureStream { stream, .. } if stream.as_str() == RUNS_STREAM => Some((stream, Right::Admin)),
            Operation::ConfigureStream { stream, .. }
            | Operation::KeepVersions { stream, .. }
            | Operation::Write { stream, .. }
            | Operation::Renew { stream, .. }
            | Operation::ConfigureConsumer { stream, .. }
            | Operation::DeleteConsumer { stream, .. }
            | Operation::Fetch { stream, .. }
            | Operation::Extend { stream, .. } => Some((stream, Right::Write)),
            Operation::Transact(..)
            | Operation::Session { .. }
            | Operation::Once { .. }
            | Operation::SaveAnswer { .. }
            | Operation::WriteQueued(_)
            | Operation::ReportQueue { .. }
            | Operation::Runs(_)
            | Operation::Upkeep(_) => None,
        }
    }
}
