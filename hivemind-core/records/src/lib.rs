//! The data of a region: streams of records that a quorum has acknowledged, and consumers that read them.
//!
//! A region is a Raft group, and [`RegionState`] is the data that it replicates.
//!
//! - A [`Record`] has a subject, a body, and a revision. The revision counts the records of the region.
//! - A stream is a log of records with a limit of age, number or size. If [`StreamConfig::is_table`] is set, the limits apply only to records
//!   that a newer one of the same subject has replaced. Such a stream is a key-value table with a history.
//! - A [session](later::Session) holds keys until it ends. A [transaction](later::Transaction) reads, checks and writes several keys at once.
//! - A consumer is a durable position in a stream that several readers can share.
//! - A [`Run`] is a command to hosts, with the state of each. The region writes a record about each run and result to the stream [`RUNS_STREAM`].
//!
//! [`RegionCommand`] lists all changes, and [`RegionQuery`] all questions. Every read says up to which revision it is complete, and whether records were
//! removed that the reader has not seen.

pub mod access;
mod admission;
mod apply;
mod apply_batch;
mod attributes;
mod browse;
mod command;
mod config;
mod consumer;
mod delivery;
mod entries;
mod error;
mod file_jobs;
#[cfg(any(test, feature = "testing"))]
pub mod fuzzing;
mod history;
mod host_events;
mod host_queues;
mod key_rights;
pub mod later;
mod lease;
mod names;
mod operation;
mod pending;
mod protection;
mod query;
pub mod query_queue;
mod queued_writes;
mod record;
mod record_chunk;
mod record_map;
pub mod repair;
pub mod replicated_data;
mod retry;
mod revision_set;
mod room;
mod run;
mod run_audit;
mod run_table;
mod session;
mod session_owners;
mod snapshot;
pub mod store;
mod stored;
mod stream;
mod subject_limits;
mod table_copy;
#[cfg(test)]
mod tests;
mod topic;
mod transaction;

use std::sync::Arc;

use bytes::Bytes;
use imbl::{OrdMap, OrdSet};

pub use command::{RegionCommand, RegionResult};
pub use config::{ConsumerConfig, ReaderSecret, StreamConfig};
pub use consumer::{ConsumerScan, ConsumerStatus};
pub use delivery::{Delivery, FailedRecord, Settlement};
pub use error::RegionError;
pub use history::{DEFAULT_VERSIONS, MAX_VERSIONS};
pub use host_events::EVENTS;
pub use lease::HeldLease;
pub use names::{StreamName, StreamNameError, Subject, SubjectError, SubjectFilter};
pub use query::{RegionAnswer, RegionQuery};
pub use record::{NewRecord, ReadStart, Record, Revision};
pub use revision_set::RevisionSet;
pub use room::MEMORY_LIMIT;
pub use run::{Cancellation, Run, RunSummary, Target};
pub use run_table::{RUNS_STREAM, RunAnswer, RunChanges, RunCommand, RunError, RunQuery, RunTable};
pub use snapshot::{VERSION as SNAPSHOT_VERSION, files_of_snapshot};
pub use stream::StreamStatus;
pub use table_copy::TableCopy;
pub use topic::RegionTopic;

use crate::access::Access;
use crate::names::SESSIONS_TABLE;
use crate::replicated_data::{GroupOutcome, ReplicatedData};
use file_jobs::FileJobs;
use hivemind_types::bounded_map::BoundedMap;
use hivemind_types::error::SnapshotError;
use hivemind_types::ids::GroupId;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::{codec, feature};
use later::LaterCommand;
use operation::Rules;
use store::{FileBacked, ReadError};
use stream::Stream;

/// The group of the region `global`, which every cluster has.
pub const GLOBAL: GroupId = GroupId(1);
/// The table for [`RegionQuery::Newest`] and the `kv` commands. It always exists.
pub const DEFAULT_TABLE: &str = "kv";

/// The maximum number of streams in a region.
pub const MAX_STREAMS: usize = 1_000;
/// The table with the registry and the locks. Like [`EVENTS`], it can be created beyond [`MAX_STREAMS`].
pub const REGISTRY: &str = "registry";
/// The maximum size of the body of a record in bytes: 512 KiB.
pub const MAX_BODY_BYTES: usize = 512 << 10;
/// The maximum size of an encoded command.
const MAX_COMMAND_BYTES: usize = 2 << 20;
/// The number of batches of which the outcome is remembered, to recognize a batch that a client sends again.
const MAX_REMEMBERED_BATCHES: usize = 16_384;
/// The maximum size of all consumers in bytes. Above it, new consumers are refused, and the others track only [`MIN_CONSUMER_ROOM`] bytes of records.
const MAX_CONSUMER_BYTES: u64 = 64 << 20;
const MIN_CONSUMER_ROOM: u64 = 4 << 10;
/// The maximum number of consumers with failed records that are reported as problems.
const MAX_REPORTED_CONSUMERS: usize = 4;
/// The size of the stream [`RUNS_STREAM`] in bytes, unless an operator changes it.
const RUNS_STREAM_BYTES: u64 = 32 << 20;
/// After a recovery, revisions continue this much higher than the last one that was certainly committed, so that the revision of a lost record
/// never names another one.
const GENERATION_STEP: u64 = 1 << 32;
/// A region that may replace a deleted one starts this much higher for each earlier region, so that the readers of that one notice it.
const REGION_STEP: u64 = 4 * GENERATION_STEP;
/// Revisions must stay exact in JSON.
const MAX_FIRST_REVISION: u64 = 1 << 52;

/// While something is going to end, the time without a command stays below this part of its rest, or below [`MIN_IDLE_MS`]. A new leader
/// cannot tell that time from the time without a leader, and adds both to all lifetimes.
const IDLE_FRACTION: u64 = 20;
const MIN_IDLE_MS: u64 = 1_000;

/// The replicated data of a region. Clones share memory and files.
#[derive(Clone, Debug)]
pub struct RegionState {
    /// The last revision.
    revision: Revision,
    streams: OrdMap<StreamName, Stream>,
    runs: RunTable,
    /// The results of the last batches with a [`RegionCommand::Write::batch`] id.
    batches: BoundedMap<u128, (Revision, u32), MAX_REMEMBERED_BATCHES>,
    /// The size of all records in bytes.
    bytes: u64,
    /// The size of all consumers in bytes.
    consumer_bytes: u64,
    /// The revisions that each recovery has skipped: after the first, and before the second one. The lost records had some of them.
    skipped: Vec<(Revision, Revision)>,
    last_author: LastAuthor,
    /// The time of the last command.
    last_time: Timestamp,
    /// See [`LaterCommand::Upgrade`].
    is_upgraded: bool,
    /// See [`LaterCommand::BeginPacing`].
    is_paced: bool,
    /// `None` before [`LaterCommand::BeginSessions`].
    sessions: Option<session::Sessions>,
    session_owners: session_owners::SessionOwners,
    /// See [`LaterCommand::ProtectLog`].
    protected_logs: OrdSet<StreamName>,
    receipts: retry::Receipts,
    queues: host_queues::HostQueues,
    /// What has changed since [`ReplicatedData::take_changes`].
    changes: Vec<RegionTopic>,
    /// `None` on a node without files.
    jobs: Option<Box<FileJobs>>,
}

/// The author of the last record. The next record of the same author shares its memory.
#[derive(Clone, Debug)]
struct LastAuthor(Arc<str>);

impl LastAuthor {
    fn share(&mut self, author: &str) -> Arc<str> {
        if *author != *self.0 {
            self.0 = author.into();
        }
        Arc::clone(&self.0)
    }
}

impl RegionState {
    /// A region with an empty table [`DEFAULT_TABLE`].
    pub fn new() -> Self {
        RegionState::after(Revision(0))
    }

    /// An empty region whose first record follows this revision. Readers with an earlier position get a gap.
    pub fn after(revision: Revision) -> Self {
        let mut region = RegionState {
            revision,
            streams: OrdMap::new(),
            runs: RunTable::new(),
            batches: BoundedMap::default(),
            bytes: 0,
            consumer_bytes: 0,
            skipped: Vec::new(),
            last_author: LastAuthor(Arc::from("")),
            last_time: Timestamp(0),
            is_upgraded: false,
            is_paced: false,
            sessions: None,
            session_owners: Default::default(),
            protected_logs: OrdSet::new(),
            receipts: Default::default(),
            queues: Default::default(),
            changes: Vec::new(),
            jobs: None,
        };
        let table = StreamName::new(DEFAULT_TABLE).expect("a valid name");
        region.streams.insert(table, Stream::new(StreamConfig::table(), revision, false));
        region
    }

    /// A revision above those of all earlier Raft groups of regions. A group that follows another one of the same name begins after it.
    pub fn first_revision(group: GroupId) -> Revision {
        Revision(group.region_number() * REGION_STEP % MAX_FIRST_REVISION)
    }

    /// The last revision.
    pub fn revision(&self) -> Revision {
        self.revision
    }

    /// The last revision that the last recovery has kept. Later records got new revisions. 0 without a recovery.
    pub fn kept_by_recovery(&self) -> Revision {
        self.skipped.last().map_or(Revision(0), |(last, _)| *last)
    }

    /// The size of all records in bytes, as the limits count it.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// The runs that this region keeps.
    pub fn runs(&self) -> &RunTable {
        &self.runs
    }

    /// The state of all streams, in the order of their names.
    pub fn streams(&self) -> impl Iterator<Item = StreamStatus> {
        self.streams.iter().filter(|(name, _)| name.as_str() != SESSIONS_TABLE).map(|(name, stream)| stream.status(name))
    }

    /// The state of a stream's consumers, in the order of their names.
    pub fn consumers(&self, stream: &StreamName) -> Vec<ConsumerStatus> {
        self.streams.get(stream).map(Stream::consumer_statuses).unwrap_or_default()
    }

    fn stream(&self, name: &StreamName) -> Result<&Stream, RegionError> {
        self.streams.get(name).ok_or_else(|| RegionError::NoSuchStream { stream: name.clone() })
    }

    fn stream_names(&self) -> Vec<StreamName> {
        self.streams.keys().cloned().collect()
    }

    fn rules(&self) -> Rules {
        match self {
            RegionState { is_paced: true, .. } => Rules::Paced,
            RegionState { sessions: Some(_), .. } => Rules::Sessions,
            RegionState { is_upgraded: true, .. } => Rules::Versions,
            _ => Rules::First,
        }
    }
}

impl Default for RegionState {
    fn default() -> Self {
        RegionState::new()
    }
}

impl ReplicatedData for RegionState {
    const KIND: &'static str = "the region";
    /// A conflict names its key, whose stored form can have a little more than 16 KiB.
    const MAX_RESULT_BYTES: usize = 20 << 10;

    type Query = RegionQuery;
    type Topic = RegionTopic;
    type EncodeProgress = snapshot::Progress;

    fn apply(&mut self, command: &[u8], time: Timestamp) -> Vec<u8> {
        self.try_apply(command, time).unwrap_or_else(ReadError::raise)
    }

    fn try_apply(&mut self, command: &[u8], time: Timestamp) -> Result<Vec<u8>, ReadError> {
        self.check_memory()?;
        // The leader appends only commands that it can decode, and only with features that all voters have.
        let operation = later::decode_operation(command).expect("the command is not of a newer version");
        self.result_of(operation, time)
    }

    fn try_apply_all(&mut self, commands: &[Bytes], time: Timestamp, on_result: &mut dyn FnMut(&[u8])) -> Result<(), ReadError> {
        self.check_memory()?;
        let operations = commands.iter().map(|command| later::borrow_operation(command).expect("the command is not of a newer version"));
        self.decide_all(operations.collect(), time, on_result)
    }

    fn complete_result(&self, result: &[u8]) -> Option<Vec<u8>> {
        self.try_complete_result(result).unwrap_or_else(ReadError::raise)
    }

    fn try_complete_result(&self, result: &[u8]) -> Result<Option<Vec<u8>>, ReadError> {
        self.add_records(result)
    }

    fn check(&self, command: &[u8], max_bytes: u64, access: &Access<'_>) -> Result<(), GroupOutcome> {
        self.admit(&later::decode_operation(command).ok_or(GroupOutcome::Invalid)?, max_bytes, access)
    }

    fn check_shared(&self, command: &Bytes, max_bytes: u64, access: &Access<'_>) -> Result<(), GroupOutcome> {
        self.admit(&later::borrow_operation(command).ok_or(GroupOutcome::Invalid)?, max_bytes, access)
    }

    fn due_command(&self, time: Timestamp) -> Option<Vec<u8>> {
        let delays = self.streams.values().filter_map(Stream::last_delay).filter(|end| *end > self.last_time);
        // A lifetime that cannot be read ends after its repair.
        let next_due = self.streams.values().filter_map(|stream| stream.next_due().ok()?).chain(self.runs.next_due()).chain(delays).min();
        let max_idle = next_due.map(|due| MIN_IDLE_MS.max(due.0.saturating_sub(self.last_time.0) / IDLE_FRACTION));
        let is_due = next_due.is_some_and(|due| due <= time)
            || max_idle.is_some_and(|max| time.0.saturating_sub(self.last_time.0) >= max)
            || self.receipts.wants_sweep(time)
            || self.streams.values().any(|stream| stream.wants_sweep(time));
        is_due.then(|| codec::encode(&RegionCommand::Expire))
    }

    fn upkeep_command(&self, max_bytes: u64, has_feature: &dyn Fn(&str) -> bool) -> Option<Vec<u8>> {
        let command = match self.rules() {
            Rules::First => has_feature(feature::RECORDS_2).then_some(LaterCommand::Upgrade),
            Rules::Versions if has_feature(feature::SESSIONS) => Some(LaterCommand::BeginSessions),
            Rules::Sessions if has_feature(feature::RECORDS_3) => Some(LaterCommand::BeginPacing),
            _ => self.excess_history(self.limit(max_bytes)).map(|bytes| LaterCommand::TrimHistory { bytes }),
        };
        command.as_ref().map(later::encode)
    }

    fn membership_command(&self, rules: &access::AccessRules) -> Option<Vec<u8>> {
        let end = self.end_of_orphans(rules).map(|command| LaterCommand::Session(command, Arc::from("")));
        end.or_else(|| self.renewed_ties(rules).map(LaterCommand::RenewTies)).as_ref().map(later::encode)
    }

    fn begin_term_command() -> Option<Vec<u8>> {
        Some(codec::encode(&RegionCommand::BeginTerm))
    }

    fn answer(&self, query: &mut RegionQuery, may_wait: bool, access: &Access<'_>) -> Option<Vec<u8>> {
        self.try_answer(query, may_wait, access).unwrap_or_else(ReadError::raise)
    }

    fn try_answer(&self, query: &mut RegionQuery, may_wait: bool, access: &Access<'_>) -> Result<Option<Vec<u8>>, ReadError> {
        Ok(self.answer_query(query, may_wait, access)?.map(|answer| codec::encode_exact(&answer)))
    }

    fn answer_later(&self, query: &[u8], access: &Access<'_>) -> Option<Vec<u8>> {
        self.try_answer_later(query, access).unwrap_or_else(ReadError::raise)
    }

    fn try_answer_later(&self, query: &[u8], access: &Access<'_>) -> Result<Option<Vec<u8>>, ReadError> {
        later::decode(query).map(|query| Ok(codec::encode(&self.answer_later_query(query, access)?))).transpose()
    }

    fn skip_through(query: &mut RegionQuery, revision: u64) {
        if let RegionQuery::Records { from: ReadStart::After(position), .. } = query {
            position.0 = position.0.max(revision);
        }
    }

    fn topics(&self, query: &RegionQuery) -> Vec<RegionTopic> {
        self.topics_of(query)
    }

    fn take_changes(&mut self) -> Vec<RegionTopic> {
        std::mem::take(&mut self.changes)
    }

    fn problems(&self, name: &str, max_bytes: u64) -> Vec<String> {
        let mut problems = Vec::from_iter(self.room_problem(name, max_bytes));
        problems.extend(self.loss_problems(name));
        if self.receipts.is_full() {
            problems.push(format!(
                "the region {name} has got more writes with an idempotency key in a minute than it can remember, so further ones must \
                 wait; write several records in each request"
            ));
        }
        if self.consumer_bytes >= MAX_CONSUMER_BYTES {
            problems.push(format!(
                "the consumers of the region {name} have reached their limit of {} MiB, so each gets only a few records at a time; delete those \
                 with many pending records: `hivemind stream list --region {name}` shows which streams have consumers",
                MAX_CONSUMER_BYTES >> 20
            ));
        }
        let failing =
            self.streams.iter().flat_map(|(stream, found)| found.consumers.iter().map(move |(consumer, found)| (stream, consumer, found)));
        for (stream, consumer, _) in failing.filter(|(_, _, consumer)| consumer.has_failed_records()).take(MAX_REPORTED_CONSUMERS) {
            problems.push(format!(
                "the consumer {consumer} of {stream} could not process some records; `hivemind consumer show {stream} {consumer} --region {name}` lists them"
            ));
        }
        problems
    }

    fn changes_after(&self, time: Timestamp, max: usize) -> Vec<String> {
        let written = self.streams.iter().flat_map(|(name, stream)| stream.written_after(time).map(move |record| (name, record)));
        let describe = |(stream, record): (&StreamName, Arc<Record>)| {
            let change = if record.is_deletion { "deleted" } else { "written" };
            format!("{} in {stream} was {change}", record.subject)
        };
        written.take(max).map(describe).collect()
    }

    fn in_new_generation(&self, command: Bytes) -> Bytes {
        let Some((last, first)) = self.skipped.last() else { return command };
        // Another voter may have committed other records with these revisions.
        let shift = |revision: &mut Revision| revision.0 += if *revision > *last && *revision < *first { first.0 - last.0 } else { 0 };
        later::change_revisions(&command, shift).map_or(command, Bytes::from)
    }

    fn begin_generation(&mut self, steps: u16) {
        let last = self.revision;
        self.revision.0 += GENERATION_STEP * u64::from(steps);
        self.skipped.push((last, self.revision));
    }

    fn last_revision(&self) -> u64 {
        self.revision.0
    }

    fn continue_above(&mut self, revision: u64) {
        let last = self.revision;
        self.revision.0 = revision.max(last.0 + GENERATION_STEP);
        self.skipped.push((last, self.revision));
    }

    fn encode_part(&self, progress: &mut snapshot::Progress, budget: usize, bytes: &mut Vec<u8>) -> bool {
        snapshot::encode_part(self, progress, budget, bytes).unwrap_or_else(ReadError::raise)
    }

    fn decode(bytes: &[u8]) -> Result<Self, SnapshotError> {
        snapshot::decode(bytes)
    }

    fn file_backed(&self) -> Option<&dyn FileBacked> {
        Some(self)
    }

    fn file_backed_mut(&mut self) -> Option<&mut dyn FileBacked> {
        Some(self)
    }
}
