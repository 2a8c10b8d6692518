//! The declarations of all queries about a region.

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::ids::NodeName;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::grants::Right;
use hivemind_types::wire::run::RunId;
use hivemind_types::wire::run_order::OutputChunk;

use self::QueryRetry::{Never, WithQuorum};
use super::browse::{ChangeQuery, Changes, Folder};
use super::declaration::NeededRight::{On, OwnRules};
use super::declaration::requests;
use super::entries::{Entries, EntryQuery};
use super::queue::{CredentialsByHost, QueueReport};
use super::reply_parts::{Loss, Page, PageStart, Readiness};
use super::retry::{RequestKey, RequestStep};
use super::rules::Rules::Jobs;
use super::runs::{Release, ReplacedTurn, RolloutProgress, RunChanges, TurnOutlook};
use super::transaction::{Outcome, Transaction};
use super::untouched_count::UntouchedCount;
use super::wait_queue::{Ticket, Turn, Wanted};
use crate::model::{
    ConsumerScan, ConsumerStatus, FailedRecord, RUNS_STREAM, ReadStart, ReaderSecret, Record,
    Revision, RunSummary, SessionId, StreamName, StreamStatus, Subject, SubjectFilter,
    built_in_name,
};

static RUNS: StreamName = built_in_name(RUNS_STREAM);

/// Whether a node asks again if one voter has refused a query from its own replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum QueryRetry {
    /// It asks with a quorum, because that voter may not know yet what was created just now.
    WithQuorum,
    /// The caller gets the refusal.
    Never,
}

requests! {
    /// A query about a region.
    enum Query, retry: QueryRetry;

    /// The newest record of each selected subject that starts with `prefix`, in the order of the
    /// subjects.
    Newest { stream: StreamName, filter: SubjectFilter, prefix: String, after: Option<Subject>, limit: u32 } -> Page {
        wire: codec, right: On(stream, Right::Read), retry: WithQuorum
    }

    /// Asks [`Query::Newest`] about a table as it was. If the history is too short, the page has a
    /// gap and no records.
    At { revision: Revision, query: Box<Query> } -> Page {
        wire: codec, right: OwnRules, retry: Never
    }

    /// Records in the order of their revisions. It can `wait` for one, and from
    /// [`ReadStart::Newest`] also for the stream.
    Records { stream: StreamName, filter: SubjectFilter, from: ReadStart, limit: u32, wait: bool } -> Page {
        wire: codec, right: On(stream, Right::Read), retry: WithQuorum
    }

    /// The records with these revisions, as far as they exist and fit.
    Exact { stream: StreamName, revisions: Vec<Revision> } -> Page {
        wire: codec, right: On(stream, Right::Read), retry: WithQuorum
    }

    /// Responds to an encoded [`Query::Newest`] or [`Query::Records`] at once, with about `max`
    /// bytes.
    StartPage { query: Bytes, max: u64 } -> PageStart {
        wire: 3, right: OwnRules, retry: WithQuorum
    }

    /// Up to `max` bytes of the body of a record. There are none if the record is gone.
    BodyChunk { stream: StreamName, revision: Revision, offset: u64, max: u64 } -> Bytes {
        wire: 4, right: OwnRules, retry: WithQuorum
    }

    /// Keys with their attributes.
    ListEntries { query: EntryQuery } -> Entries {
        wire: codec, right: On(&query.table, Right::Read), retry: Never
    }

    /// Up to 1,000 keys and directories that start with `prefix`.
    ListFolder { stream: StreamName, prefix: String, after: String, limit: u32 } -> Folder {
        wire: codec, right: On(stream, Right::Read), retry: Never
    }

    /// Runs a transaction that only reads.
    ReadTransaction { transaction: Transaction } -> Outcome {
        wire: codec, right: OwnRules, retry: Never
    }

    /// The last changes in all tables that the sender may read.
    LastChanges { query: ChangeQuery } -> Changes {
        wire: codec, right: OwnRules, retry: Never
    }

    /// All streams that the sender may read, in the order of their names.
    Streams {} -> Vec<StreamStatus> {
        wire: codec, right: OwnRules, retry: WithQuorum
    }

    /// The number of former versions of each key that a table keeps.
    Versions { stream: StreamName } -> u32 {
        wire: codec, right: On(stream, Right::Read), retry: Never
    }

    /// Whether a log is protected.
    IsProtected { stream: StreamName } -> bool {
        wire: codec, right: On(stream, Right::Read), retry: Never
    }

    /// How many records a stream got between each two of these times.
    CountRecords { stream: StreamName, times: Vec<Timestamp> } -> Vec<u64> {
        wire: codec, right: On(stream, Right::Read), retry: Never
    }

    /// The revision that divides the records by their arrival before or after a time. 0 if none
    /// arrived before it.
    RevisionBefore { stream: StreamName, time: Timestamp } -> Revision {
        wire: codec, right: On(stream, Right::Read), retry: WithQuorum
    }

    /// The consumers of a stream, in the order of their names.
    Consumers { stream: StreamName } -> Vec<ConsumerStatus> {
        wire: codec, right: On(stream, Right::Read), retry: WithQuorum
    }

    /// One consumer, if the stream has it. Its cost does not depend on the others.
    OneConsumer { stream: StreamName, consumer: StreamName } -> Option<ConsumerStatus> {
        wire: 72, rules: Jobs, right: On(stream, Right::Read), retry: WithQuorum
    }

    /// Waits until a consumer has records for a reader. `scan` is from the last reply.
    ConsumerReady { stream: StreamName, consumer: StreamName, scan: ConsumerScan } -> Readiness {
        wire: codec, right: On(stream, Right::Read), retry: WithQuorum
    }

    /// Joins a wait queue, or stays in it, and can `wait` for the turn. `waiter` is a random id,
    /// and `ticket` is from the last reply.
    AwaitTurn { wanted: Wanted, waiter: u128, ticket: Option<Ticket>, wait: bool } -> Turn {
        wire: 0, right: OwnRules, retry: WithQuorum
    }

    /// Says that a waiter has gone, so that its turn delays no other.
    LeaveWaitQueue { wanted: Wanted, waiter: u128 } -> () {
        wire: 1, right: OwnRules, retry: Never
    }

    /// Whether a consumer has records for a reader, or an earlier attempt of the request has
    /// already fetched with this `step`.
    IsFetchUseful { stream: StreamName, consumer: StreamName, step: Option<RequestStep> } -> bool {
        wire: 2, right: On(stream, Right::Write), retry: WithQuorum
    }

    /// The last records that a consumer could not process, the oldest first.
    FailedRecords { stream: StreamName, consumer: StreamName } -> Vec<FailedRecord> {
        wire: codec, right: On(stream, Right::Read), retry: WithQuorum
    }

    /// The secret that the readers of a consumer need.
    ConsumerSecret { stream: StreamName, consumer: StreamName } -> Option<ReaderSecret> {
        wire: codec, right: On(stream, Right::Write), retry: WithQuorum
    }

    /// Some runs before one, the newest first, whose command matches the filter.
    ListRuns { before: Option<RunId>, filter: SubjectFilter, limit: u32 } -> Vec<RunSummary> {
        wire: codec, right: On(&RUNS, Right::Read), retry: WithQuorum
    }

    /// The changes of a run after an earlier reply. It can `wait` for one.
    FollowRun { id: RunId, after: u64, wait: bool } -> Box<RunChanges> {
        wire: codec, right: On(&RUNS, Right::Read), retry: WithQuorum
    }

    /// Up to `max` bytes of the file of a run. Its open targets need no grant.
    ReadRunFile { id: RunId, offset: u64, max: u64 } -> Bytes {
        wire: 30, right: OwnRules, retry: WithQuorum
    }

    /// Whether one of these hosts has not ended a run. Its targets need no grant.
    IsRunOpen { id: RunId, hosts: Vec<NodeName> } -> bool {
        wire: 31, right: OwnRules, retry: WithQuorum
    }

    /// How many bytes of the file of a run its open targets have reported.
    ReceivedBytes { id: RunId } -> Vec<(NodeName, u64)> {
        wire: 32, right: On(&RUNS, Right::Read), retry: WithQuorum
    }

    /// The end of a target's output, if the region keeps it.
    KeptOutput { id: RunId, host: NodeName } -> Option<OutputChunk> {
        wire: 33, right: On(&RUNS, Right::Write), retry: WithQuorum
    }

    /// What later rollouts mean for the turn of a host. That host needs no grant.
    LaterTurns { id: RunId, service: String, host: NodeName } -> TurnOutlook {
        wire: 34, right: OwnRules, retry: WithQuorum
    }

    /// How far a rollout has got. That host needs no grant.
    OtherTurns { id: RunId, host: NodeName } -> RolloutProgress {
        wire: 51, right: OwnRules, retry: WithQuorum
    }

    /// The turns of earlier rollouts that a rollout has replaced.
    ReplacedTurns { id: RunId } -> Vec<ReplacedTurn> {
        wire: 35, right: On(&RUNS, Right::Read), retry: WithQuorum
    }

    /// The last rollouts of a service, the newest first.
    Releases { service: String } -> Vec<Release> {
        wire: 71, rules: Jobs, right: On(&RUNS, Right::Read), retry: WithQuorum
    }

    /// How many targets of these runs have ended before their command started.
    UntouchedTargets { ids: Vec<RunId> } -> Vec<UntouchedCount> {
        wire: 50, right: On(&RUNS, Right::Read), retry: WithQuorum
    }

    /// The records that no voter can read, in the streams that the sender may read.
    Losses {} -> Vec<Loss> {
        wire: codec, right: OwnRules, retry: Never
    }

    /// The saved response to an HTTP request.
    SavedAnswer { request: RequestKey } -> Option<Bytes> {
        wire: codec, right: OwnRules, retry: Never
    }

    /// The newest event of a subject that begins with the name of the asking host.
    OwnEvent { subject: Subject } -> Option<Arc<Record>> {
        wire: codec, right: OwnRules, retry: Never
    }

    /// Up to 1,000 sessions that are tied to the asking host.
    OwnSessions {} -> Vec<SessionId> {
        wire: codec, right: OwnRules, retry: Never
    }

    /// The credentials whose secrets the queues of hosts have stored.
    QueueCredentials {} -> CredentialsByHost {
        wire: 20, right: OwnRules, retry: Never
    }

    /// The first consecutive ones of these ids of a host's queue that the region has written. It
    /// needs no grant, because ids tell nothing about their events.
    WrittenQueueIds { host: NodeName, ids: Range<u128> } -> Option<Range<u128>> {
        wire: 36, right: OwnRules, retry: Never
    }

    /// What hosts have reported about their queues.
    Queues {} -> Vec<QueueReport> {
        wire: codec, right: OwnRules, retry: Never
    }
}

impl Query {
    /// A query for the newest records of the first `limit` subjects that match.
    pub fn newest(stream: StreamName, filter: SubjectFilter, limit: u32) -> Query {
        Query::Newest {
            stream,
            filter,
            prefix: String::new(),
            after: None,
            limit,
        }
    }

    /// The query that follows this one, if its reply was
    /// [`Reply::Continue`](super::Reply::Continue) with `rest`.
    #[must_use]
    pub fn continued_by(&self, rest: Box<Query>) -> Query {
        match self {
            Query::At { revision, .. } => Query::At {
                revision: *revision,
                query: rest,
            },
            _ => *rest,
        }
    }

    /// The text with which the selected keys of a table start.
    pub(crate) fn key_prefix(&self) -> &str {
        match self {
            Query::Newest { prefix, .. } if !prefix.is_empty() => prefix,
            Query::Newest { filter, .. } | Query::Records { filter, .. } => filter.prefix('/'),
            Query::ListEntries { query } => &query.text,
            _ => "",
        }
    }
}
