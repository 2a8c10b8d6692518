//! The bytes of the codec as serde types, for tests.
//!
//! The stored samples of each release describe a format by the names and fields of such types. One
//! test compares these types with the samples, and another compares the codec with these types.

#![allow(missing_docs, reason = "the declarations explain the requests")]

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::ids::NodeName;
use hivemind_types::time::Timestamp;
use serde::{Deserialize, Serialize};

use crate::model::{
    ConsumerConfig, ConsumerScan, ConsumerStatus, Delivery, Entry, FailedRecord, NewRecord,
    ReadStart, ReaderSecret, Record, Revision, RevisionSet, SessionId, Settlement, StreamConfig,
    StreamName, StreamStatus, Subject, SubjectFilter,
};
use crate::request::access::{AccessError, CredentialTie, MemberTie};
use crate::request::browse::{ChangeQuery, Changes, Folder};
use crate::request::entries::{Entries, EntryQuery};
use crate::request::queue::{QueueLength, QueueReport, QueuedBatch};
use crate::request::reply_parts::Loss;
use crate::request::retry::{RequestKey, RequestStep};
use crate::request::runs::{RunAnswer, RunCommand, RunError, RunQuery};
use crate::request::session::SessionCommand;
use crate::request::transaction::{Outcome, Transaction};

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum RegionCommand {
    ConfigureStream {
        stream: StreamName,
        config: StreamConfig,
        is_new: bool,
    },
    DeleteStream {
        stream: StreamName,
    },
    Write {
        stream: StreamName,
        records: Vec<NewRecord>,
        author: Arc<str>,
        batch: Option<u128>,
    },
    Renew {
        stream: StreamName,
        subject: Subject,
        revision: Revision,
        lifetime_ms: u64,
    },
    ConfigureConsumer {
        stream: StreamName,
        consumer: StreamName,
        config: ConsumerConfig,
        start: Option<ReadStart>,
    },
    DeleteConsumer {
        stream: StreamName,
        consumer: StreamName,
    },
    Fetch {
        stream: StreamName,
        consumer: StreamName,
        reader: Arc<str>,
        settled: Vec<(Revision, Settlement)>,
        max: u16,
    },
    Expire,
    BeginTerm,
    Runs(RunCommand),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LaterCommand {
    Upgrade,
    TrimHistory {
        bytes: u64,
    },
    KeepVersions {
        stream: StreamName,
        versions: u32,
    },
    Extend {
        stream: StreamName,
        consumer: StreamName,
        reader: Arc<str>,
        revisions: Vec<Revision>,
    },
    WithRecords(RegionCommand),
    BeginSessions,
    Session(SessionCommand, Arc<str>),
    Transact(Transaction, Arc<str>),
    BeginPacing,
    Purge {
        stream: StreamName,
        key: Subject,
        author: Arc<str>,
    },
    MarkLost(Vec<(StreamName, RevisionSet)>),
    RestoreLost {
        stream: StreamName,
        entries: Vec<Entry>,
    },
    GiveUpLost {
        stream: StreamName,
        revisions: RevisionSet,
    },
    OwnedSession(SessionCommand, Arc<str>, CredentialTie),
    ProtectLog {
        stream: StreamName,
        is_protected: bool,
    },
    Once {
        step: RequestStep,
        answer: Option<Bytes>,
        command: Bytes,
    },
    SaveAnswer {
        request: RequestKey,
        answer: Bytes,
        has_values: bool,
    },
    WriteQueued(QueuedBatch),
    ReportQueue {
        host: NodeName,
        length: QueueLength,
    },
    RenewTies(Vec<(SessionId, MemberTie)>),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum RegionResult {
    Done,
    Written {
        first: Revision,
        written: u32,
    },
    Fetched {
        deliveries: Vec<Delivery>,
        has_gap: bool,
        timeout_ms: u64,
    },
    Refused(RegionError),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ResultWithRecords {
    pub stream: StreamName,
    pub result: RegionResult,
    pub records: Vec<Arc<Record>>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum RegionQuery {
    Newest {
        stream: StreamName,
        filter: SubjectFilter,
        prefix: String,
        after: Option<Subject>,
        limit: u32,
    },
    Records {
        stream: StreamName,
        filter: SubjectFilter,
        from: ReadStart,
        limit: u32,
        wait: bool,
    },
    Exact {
        stream: StreamName,
        revisions: Vec<Revision>,
    },
    ConsumerReady {
        stream: StreamName,
        consumer: StreamName,
        scan: ConsumerScan,
    },
    Streams,
    Consumers {
        stream: StreamName,
    },
    FailedRecords {
        stream: StreamName,
        consumer: StreamName,
    },
    ReaderSecret {
        stream: StreamName,
        consumer: StreamName,
    },
    Runs(RunQuery),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LaterQuery {
    At {
        revision: Revision,
        query: RegionQuery,
    },
    Versions {
        stream: StreamName,
    },
    Changes(ChangeQuery),
    Folder {
        stream: StreamName,
        prefix: String,
        after: String,
        limit: u32,
    },
    Written {
        stream: StreamName,
        times: Vec<Timestamp>,
    },
    Entries(EntryQuery),
    Transact(Transaction),
    Losses,
    SavedAnswer(RequestKey),
    IsProtected(StreamName),
    OwnEvent(Subject),
    Queues,
    RevisionBefore(StreamName, Timestamp),
    OwnSessions,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum RegionAnswer {
    Records {
        records: Vec<Arc<Record>>,
        through: Revision,
        has_gap: bool,
        has_more: bool,
    },
    Ready {
        has_records: bool,
        scan: ConsumerScan,
        next: Option<(Revision, Subject)>,
        had_gap: bool,
    },
    Streams(Vec<StreamStatus>),
    Consumers(Vec<ConsumerStatus>),
    FailedRecords(Vec<FailedRecord>),
    ReaderSecret(Option<ReaderSecret>),
    Refused(RegionError),
    Runs(RunAnswer),
    Continue {
        query: Box<RegionQuery>,
        through: Option<Revision>,
    },
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum LaterAnswer {
    Answer(RegionAnswer),
    Versions(u32),
    Changes(Changes),
    Folder(Folder),
    Written(Vec<u64>),
    Entries(Entries),
    Outcome(Outcome),
    Losses(Vec<Loss>),
    SavedAnswer(Option<Bytes>),
    IsProtected(bool),
    OwnEvent(Option<Arc<Record>>),
    Queues(Vec<QueueReport>),
    Revision(Revision),
    OwnSessions(Vec<SessionId>),
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum RegionError {
    NoSuchStream { stream: StreamName },
    StreamExists { stream: StreamName },
    OtherKind,
    NoSuchConsumer { consumer: StreamName },
    Conflict { subject: Subject, found: Revision },
    InvalidSubject { text: String, reason: String },
    NotATable { what: String },
    TooMany { what: String, limit: u64 },
    BodyTooLarge { bytes: u64, limit: u64 },
    TooLarge { what: String, size: u64, limit: u64 },
    InvalidDeletion,
    Empty,
    Denied(AccessError),
    Run(RunError),
}
