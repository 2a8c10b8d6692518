//! The declarations of all changes of a region.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::ids::NodeName;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::CredentialId;
use hivemind_types::wire::grants::Right;
use hivemind_types::wire::run::RunId;
use smallvec::SmallVec;
use smol_str::SmolStr;

use self::OperationRetry::{Again, AtMostOnce, Idempotent, WhileLossesChange};
use super::access::{CredentialTie, MemberTie};
use super::declaration::NeededRight::{Leader, On, OwnRules};
use super::declaration::requests;
use super::queue::{QueueLength, QueuedBatch};
use super::replay::{closes_table, rules_for_subject, rules_for_write};
use super::reply::Reply;
use super::reply_parts::{Fetched, Written};
use super::retry::{RequestKey, RequestStep};
use super::rules::Rules::{self, First, Records3, Sessions, Versions};
use super::runs::{RunCommand, TurnChange};
use super::session::SessionCommand;
use super::transaction::{Fence, Outcome, Step, Transaction};
use crate::model::clock_jumps::KnownDate;
use crate::model::{
    ConsumerConfig, Entry, NewRecord, Piece, RUNS_STREAM, ReadStart, Revision, RevisionSet,
    SessionId, Settlement, StreamConfig, StreamName, Subject,
};

/// What happens if an operation is sent again, for a request with an `Idempotency-Key`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OperationRetry {
    /// The region keeps an idempotency record, and a retry gets the first reply.
    AtMostOnce,
    /// The same. The node also retries it for a moment after a refusal about lost records, because
    /// the leader asks all voters again after each change of these.
    WhileLossesChange,
    /// A retry has its effect again, because the sender counts a TTL from its last request.
    Again,
    /// A retry changes nothing, so it needs no idempotency record.
    Idempotent,
}

requests! {
    /// A change of a region.
    enum Operation, retry: OperationRetry;

    /// Creates a stream, or changes its limits. With `is_new`, the stream must not exist.
    ConfigureStream { stream: StreamName, config: StreamConfig, is_new: bool } -> () {
        wire: codec,
        // The senders of runs must not remove the records about them.
        right: On(stream, if stream.as_str() == RUNS_STREAM { Right::Admin } else { Right::Write }),
        retry: AtMostOnce,
    }

    /// Sets the number of former versions of each key that a table keeps beyond its limits.
    KeepVersions { stream: StreamName, versions: u32 } -> () {
        wire: codec, rules: Versions, right: On(stream, Right::Write), retry: AtMostOnce
    }

    /// Closes a log to all but the credentials that name it, or opens it again.
    ProtectLog { stream: StreamName, is_protected: bool } -> () {
        wire: codec, rules: Records3, right: On(stream, Right::Admin), retry: AtMostOnce
    }

    /// Deletes a stream with its records and consumers.
    DeleteStream { stream: StreamName } -> () {
        wire: codec, right: On(stream, Right::Admin), retry: AtMostOnce
    }

    /// Writes records: all of them or none. If the region knows the id `batch`, it only returns its
    /// first reply.
    Write { stream: StreamName, records: SmallVec<[NewRecord; 1]>, author: SmolStr, batch: Option<u128> } -> Written {
        wire: codec,
        rules: rules_for_write(records),
        right: On(stream, Right::Write),
        retry: AtMostOnce,
    }

    /// Gives a key a new TTL, if it still has this revision.
    Renew { stream: StreamName, subject: Subject, revision: Revision, lifetime_ms: u64 } -> () {
        wire: codec, rules: rules_for_subject(subject.as_str()), right: On(stream, Right::Write), retry: Again
    }

    /// Runs a transaction that writes.
    Transact { transaction: Transaction, author: Arc<str> } -> Outcome {
        wire: codec,
        rules: {
            let closes = transaction.steps.iter().any(|(key, step)| matches!(step, Step::Set(..)) && closes_table(key));
            if closes { Records3 } else { Sessions }
        },
        right: OwnRules,
        retry: AtMostOnce,
    }

    /// Like [`Transact`], if all these locks are held. Otherwise the refusal is a conflict with the
    /// key of a lock.
    TransactFenced { fences: Vec<Fence>, transaction: Transaction, author: Arc<str> } -> Outcome {
        wire: 10, rules: Records3, right: OwnRules, retry: AtMostOnce
    }

    /// Deletes a key, and removes some of its former values. The reply counts these, and is `None`
    /// if none was left.
    Purge { stream: StreamName, key: Subject, author: Arc<str> } -> Option<Written> {
        wire: codec, rules: Records3, right: On(stream, Right::Admin), retry: WhileLossesChange
    }

    /// Creates, renews or ends sessions. A new one belongs to `owner`.
    Session { command: SessionCommand, author: Arc<str>, owner: Option<CredentialTie> } -> () {
        wire: codec,
        rules: if owner.is_some() { Records3 } else { Sessions },
        right: OwnRules,
        retry: if matches!(command, SessionCommand::Renew(_)) { Again } else { AtMostOnce },
    }

    /// Applies another operation, unless this step has an idempotency record. It saves `answer`
    /// unless that operation is refused.
    Once { step: RequestStep, answer: Option<Bytes>, operation: Box<Operation> } -> Reply {
        wire: codec, rules: Records3, right: OwnRules, retry: Idempotent
    }

    /// Saves the response to an HTTP request. The reply counts 0 if it has one already. A purge
    /// erases a response that `has_values`.
    SaveAnswer { request: RequestKey, answer: Bytes, has_values: bool } -> Written {
        wire: codec, rules: Records3, right: OwnRules, retry: Idempotent
    }

    /// Creates a consumer, or changes its settings. Without `start`, it keeps its position, or
    /// starts with the oldest record.
    ConfigureConsumer { stream: StreamName, consumer: StreamName, config: ConsumerConfig, start: Option<ReadStart> } -> () {
        wire: codec, rules: rules_for_subject(config.filter.as_str()), right: On(stream, Right::Write), retry: AtMostOnce
    }

    /// Like [`ConfigureConsumer`], but leaves an existing consumer as it is. The reply says whether
    /// the consumer is new.
    CreateConsumer { stream: StreamName, consumer: StreamName, config: ConsumerConfig, start: Option<ReadStart> } -> bool {
        wire: 40, rules: Records3, right: On(stream, Right::Write), retry: AtMostOnce
    }

    /// Deletes a consumer.
    DeleteConsumer { stream: StreamName, consumer: StreamName } -> () {
        wire: codec, right: On(stream, Right::Write), retry: AtMostOnce
    }

    /// Settles records of a reader, and gives it up to `max` new ones. `with_records` asks for
    /// their content too.
    Fetch {
        stream: StreamName,
        consumer: StreamName,
        reader: Arc<str>,
        settled: Vec<(Revision, Settlement)>,
        max: u16,
        with_records: bool,
    } -> Fetched {
        wire: codec, rules: if *with_records { Versions } else { First }, right: On(stream, Right::Write), retry: AtMostOnce
    }

    /// Starts the timeout of records again on which a reader still works.
    Extend { stream: StreamName, consumer: StreamName, reader: Arc<str>, revisions: Vec<Revision> } -> () {
        wire: codec, rules: Versions, right: On(stream, Right::Write), retry: Again
    }

    /// Changes the runs. If it sends one, the revision in the reply is its id.
    Runs { command: RunCommand } -> Option<Written> {
        wire: codec, rules: command.rules(), right: OwnRules, retry: AtMostOnce
    }

    /// Changes the turn of a host in a rollout. The reply says whether that has had an effect.
    ChangeTurn { id: RunId, host: NodeName, change: TurnChange } -> bool {
        wire: 51, rules: Records3, right: OwnRules, retry: AtMostOnce
    }

    /// Adds a chunk to the file for a run. `upload` is a random number. The reply is the length
    /// that the region has.
    UploadRunFile { upload: u128, piece: Piece } -> u64 {
        wire: 30, rules: Records3, right: OwnRules, retry: Idempotent
    }

    /// Removes an upload, unless an open run has it.
    DiscardRunFile { upload: u128 } -> () {
        wire: 31, rules: Records3, right: OwnRules, retry: Idempotent
    }

    /// Notes how much of the file of a run a target has.
    ReportReceived { id: RunId, host: NodeName, bytes: u64 } -> () {
        wire: 32, rules: Records3, right: OwnRules, retry: Idempotent
    }

    /// Adds a chunk to the end of a target's output. The reply is the length that the region has.
    KeepOutput { id: RunId, host: NodeName, piece: Piece } -> u64 {
        wire: 33, rules: Records3, right: OwnRules, retry: Idempotent
    }

    /// Takes lost records from a backup, and ignores others. The reply counts them.
    RestoreLost { stream: StreamName, entries: Vec<Entry> } -> Written {
        wire: codec, rules: Records3, right: On(stream, Right::Admin), retry: WhileLossesChange
    }

    /// Continues without the lost records of a stream, if they still have these revisions.
    GiveUpLost { stream: StreamName, revisions: RevisionSet } -> () {
        wire: codec, rules: Records3, right: On(stream, Right::Admin), retry: WhileLossesChange
    }

    /// Appends the new events of a host's queue. The reply counts the consecutive events that the
    /// region has from the first one on.
    WriteQueued { batch: Box<QueuedBatch> } -> Written {
        wire: codec, rules: Records3, right: OwnRules, retry: Idempotent
    }

    /// Like [`WriteQueued`], for one event whose body comes in chunks. The reply counts the bytes
    /// that the region has.
    WriteQueuedChunk { batch: Box<QueuedBatch>, piece: Piece } -> u64 {
        wire: 11, rules: Records3, right: OwnRules, retry: Idempotent
    }

    /// Notes the length of a host's queue.
    ReportQueue { host: NodeName, length: QueueLength } -> () {
        wire: codec, rules: Records3, right: OwnRules, retry: Idempotent
    }

    /// Notes that the queue of a host has stored the secret of a credential. That gives the host no
    /// permission.
    ReportQueueCredential { host: NodeName, credential: CredentialId } -> () {
        wire: 20, rules: Records3, right: OwnRules, retry: Idempotent
    }

    /// The region uses these rules and their format from now on.
    BeginRules { rules: Rules } -> () {
        wire: codec, rules: Versions, right: Leader, retry: Idempotent
    }

    /// Like [`BeginRules`], for [`Rules::Jobs`]. It also removes the former default limit of
    /// attempts from all consumers.
    BeginJobRules {} -> () {
        wire: 70, rules: Records3, right: Leader, retry: Idempotent
    }

    /// Excludes the time since the last operation from all TTLs and timeouts.
    BeginTerm {} -> () {
        wire: codec, right: Leader, retry: AtMostOnce
    }

    /// Like [`BeginTerm`], and excludes the time since `from` from the ages of records too.
    NoteClockJump { from: Timestamp } -> () {
        wire: 8, rules: Records3, right: Leader, retry: AtMostOnce
    }

    /// Lets the jumps of the clock count for the ages of records, up to this date. The reply says
    /// whether more time counts now.
    ConfirmDate { known: KnownDate } -> bool {
        wire: 9, rules: Records3, right: OwnRules, retry: AtMostOnce
    }

    /// Removes what has reached its age or TTL, and delivers again what was not settled in time.
    Expire {} -> () {
        wire: codec, right: Leader, retry: AtMostOnce
    }

    /// Removes so many bytes of the oldest former versions of keys.
    TrimHistory { bytes: u64 } -> () {
        wire: codec, rules: Versions, right: Leader, retry: AtMostOnce
    }

    /// Sets the revisions of these streams that no voter can read. It destroys nothing.
    MarkLost { streams: Vec<(StreamName, RevisionSet)> } -> () {
        wire: codec, rules: Records3, right: Leader, retry: Idempotent
    }

    /// Replaces the ties of sessions that the cluster has released, and that their site has kept.
    RenewTies { ties: Vec<(SessionId, MemberTie)> } -> () {
        wire: codec, rules: Sessions, right: Leader, retry: Idempotent
    }
}

impl Operation {
    /// Whether it only starts a TTL or a timeout again.
    pub(crate) fn is_renewal(&self) -> bool {
        self.retry() == Again
    }

    /// Changes each revision that the operation expects. A recovery gives records new revisions.
    pub(crate) fn change_revisions(&mut self, mut change: impl FnMut(&mut Revision)) {
        match self {
            Operation::Write { records, .. } => records
                .iter_mut()
                .filter_map(|record| record.expected.as_mut())
                .for_each(change),
            Operation::Fetch { settled, .. } => settled
                .iter_mut()
                .map(|(revision, _)| revision)
                .for_each(change),
            Operation::Renew { revision, .. }
            | Operation::ConfigureConsumer {
                start: Some(ReadStart::After(revision)),
                ..
            }
            | Operation::CreateConsumer {
                start: Some(ReadStart::After(revision)),
                ..
            } => change(revision),
            Operation::Transact { transaction, .. } => transaction.revisions_mut().for_each(change),
            Operation::TransactFenced {
                fences,
                transaction,
                ..
            } => fences
                .iter_mut()
                .map(|fence| &mut fence.token)
                .chain(transaction.revisions_mut())
                .for_each(change),
            Operation::Once { operation, .. } => operation.change_revisions(change),
            _ => {}
        }
    }
}
