//! The commands and queries that were added after the first release, and their encoding.
//!
//! Released applications match [`RegionCommand`] and [`RegionQuery`] exhaustively, so these cannot
//! get variants. A later request begins with a byte that is not the number of a variant. All need
//! the feature [`RECORDS_2`](hivemind_types::wire::feature::RECORDS_2), so a voter of an earlier
//! version never sees one.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::ids::NodeName;
pub use hivemind_types::internal::{decode_room, encode_room};
use hivemind_types::time::Timestamp;
use hivemind_types::wire::codec;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::command::{RegionCommand, RegionResult};
use super::query::{RegionAnswer, RegionQuery};
use crate::model::{MAX_COMMAND_BYTES, Record, Revision, RevisionSet, StreamName, Subject};
use crate::request::reply::MAX_REPLY_BYTES;

pub use crate::model::{Attributes, Entry, PROTECTED, SESSIONS_TABLE, SessionId, SessionIdError};
pub use crate::request::access::{ANONYMOUS, CredentialTie, MemberTie};
pub use crate::request::browse::{ChangeQuery, Changes, Folder, Moment};
pub use crate::request::entries::{Entries, EntryQuery};
pub use crate::request::protection::{AUDIT_CHANGE, AUDIT_READ, LeftOut, prefix_meets_path};
pub use crate::request::queue::{QueueLength, QueueReport, QueuedBatch, QueuedEvent};
pub use crate::request::reply_parts::Loss;
pub use crate::request::retry::{RequestKey, RequestStep, Sender};
pub use crate::request::session::{Session, SessionCommand};
pub use crate::request::transaction::{
    Condition, Failure, MAX_STEPS, Outcome, Returned, Step, Transaction, Value,
};

pub(super) const MARKER: u8 = 200;
// `encode_room` uses the marker 201.
pub(super) const OUTCOME_MARKER: u8 = 202;
const REPEATED_MARKER: u8 = 203;

/// A change of a region. Decode its result with [`decode_result`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum LaterCommand {
    /// The region uses the rules and the format of the feature from now on. The leader proposes it.
    Upgrade,
    /// Removes the oldest former versions of keys, because the region needs space. The leader
    /// proposes it.
    TrimHistory {
        /// The size of the records to remove, in bytes.
        bytes: u64,
    },
    /// Sets the number of former versions of each key that a table keeps beyond its limits.
    KeepVersions {
        /// The table that has the keys.
        stream: StreamName,
        /// At most [`MAX_VERSIONS`](crate::MAX_VERSIONS).
        versions: u32,
    },
    /// Starts the timeout of records again that a reader still works on. Records that it does not
    /// have any more are ignored.
    Extend {
        /// The stream of the consumer.
        stream: StreamName,
        /// The consumer from which the records were fetched.
        consumer: StreamName,
        /// The reader, as in [`RegionCommand::Fetch`].
        reader: Arc<str>,
        /// The revisions of the records that need more time.
        revisions: Vec<Revision>,
    },
    /// A [`RegionCommand::Fetch`] whose result also has the records. It delivers only as many as
    /// fit in one response.
    WithRecords(RegionCommand),
    /// The region uses the rules and the format of the feature `sessions` from now on. The leader
    /// proposes it. The next two need it.
    BeginSessions,
    /// Changes the sessions, in the name of an author.
    Session(SessionCommand, Arc<str>),
    /// Runs a transaction that writes, in the name of an author. Decode its result with
    /// [`decode_outcome`].
    Transact(Transaction, Arc<str>),
    /// The region uses the rules and the format of the feature `records-3` from now on. The leader
    /// proposes it. The next ones need it.
    BeginPacing,
    /// Deletes a key, and removes its former values from the history and from the disks. Needs the
    /// `admin` permission.
    ///
    /// The result is [`RegionResult::Done`] if no value was left. Otherwise it is
    /// [`RegionResult::Written`], with the number of values that it has removed. A key can have
    /// more than one command removes, so repeat it until it is done.
    Purge {
        /// The table that has the key.
        stream: StreamName,
        /// The key. It need not exist any more.
        key: Subject,
        /// The credential or node that deletes it.
        author: Arc<str>,
    },
    /// Sets the revisions of these streams that no voter can read. It destroys nothing. The leader
    /// proposes it.
    MarkLost(Vec<(StreamName, RevisionSet)>),
    /// Takes lost records from a backup, and ignores others. The result is
    /// [`RegionResult::Written`] with their number. Needs the `admin` permission, and the response
    /// of every voter.
    RestoreLost {
        /// The stream that has lost them.
        stream: StreamName,
        /// From [`RegionState::entries_for_salvage`](crate::RegionState::entries_for_salvage).
        entries: Vec<Entry>,
    },
    /// Continues without the lost records of a stream. Needs the same as
    /// [`LaterCommand::RestoreLost`].
    GiveUpLost {
        /// The stream that has lost them.
        stream: StreamName,
        /// [`Loss::revisions`]. If they have changed, the command is refused.
        revisions: RevisionSet,
    },
    /// Like [`LaterCommand::Session`]. A new session belongs to the credential of the request.
    OwnedSession(SessionCommand, Arc<str>, CredentialTie),
    /// Closes the records of a log to all but the credentials that name it, or opens them again.
    /// Needs the `admin` permission.
    ProtectLog {
        /// The log. Only `events` need not exist yet.
        stream: StreamName,
        /// Whether it is protected from now on.
        is_protected: bool,
    },
    /// Applies a command, unless the region has done so for this step. [`first_result`] tells the
    /// two cases apart.
    Once {
        /// Its place in a request.
        step: RequestStep,
        /// The response to the request, if it is known already and has no values. It is saved
        /// unless the command is refused.
        answer: Option<Bytes>,
        /// Any other encoded command.
        command: Bytes,
    },
    /// Saves the response to a request. The result is [`RegionResult::Written`], with the number 0
    /// if the request has a response already.
    SaveAnswer {
        /// The request that has got it.
        request: RequestKey,
        /// In any encoding that all nodes know.
        answer: Bytes,
        /// Whether it can contain the value of a record. Then a purge erases it.
        has_values: bool,
    },
    /// Appends those events of a host's queue that the region does not have yet. It and the next
    /// ones need the feature `sites`.
    ///
    /// The result is [`RegionResult::Written`], with the number of consecutive events that the
    /// region has from the first one on.
    WriteQueued(QueuedBatch),
    /// Notes the length of a host's queue.
    ReportQueue {
        /// The host that sends the command.
        host: NodeName,
        /// Its events for all regions.
        length: QueueLength,
    },
    /// Replaces the ties of sessions that the cluster has released, and that their site has kept.
    /// The leader proposes it.
    RenewTies(Vec<(SessionId, MemberTie)>),
}

/// The result of [`LaterCommand::WithRecords`], unless it was refused.
#[derive(Serialize, Deserialize)]
pub(crate) struct ResultWithRecords {
    pub(crate) stream: StreamName,
    pub(crate) result: RegionResult,
    /// Empty in the result that all voters remember. The voter that sends the result adds them.
    pub(crate) records: Vec<Arc<Record>>,
}

/// A query about a region. It never waits.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum LaterQuery {
    /// Asks [`RegionQuery::Newest`] about a table as it was. If the history does not reach back
    /// that far, the response has a gap and no records.
    At {
        /// The revision of the state.
        revision: Revision,
        /// The query.
        query: RegionQuery,
    },
    /// The number of former versions of each key that a table keeps. The response is
    /// [`LaterAnswer::Versions`].
    Versions {
        /// The table.
        stream: StreamName,
    },
    /// The last changes in all tables that the sender may read. The response is
    /// [`LaterAnswer::Changes`].
    Changes(ChangeQuery),
    /// The keys and directories that start with a text. The response is [`LaterAnswer::Folder`].
    Folder {
        /// The table.
        stream: StreamName,
        /// The directory with its final slash, and perhaps the beginning of a name.
        prefix: String,
        /// [`Folder::next`] of the last page, or empty.
        after: String,
        /// The maximum number of names, up to 1,000.
        limit: u32,
    },
    /// How many records a stream got in some intervals. The response is [`LaterAnswer::Written`].
    Written {
        /// The log or table.
        stream: StreamName,
        /// The ends of up to 120 intervals, after the start of the first one.
        times: Vec<Timestamp>,
    },
    /// Keys with their attributes. The response is [`LaterAnswer::Entries`].
    Entries(EntryQuery),
    /// Runs a transaction that only reads. The response is [`LaterAnswer::Outcome`].
    Transact(Transaction),
    /// The records that no voter can read. The response is [`LaterAnswer::Losses`]. Needs the
    /// feature `records-3`.
    Losses,
    /// What [`LaterCommand::SaveAnswer`] has saved. The response is [`LaterAnswer::SavedAnswer`].
    /// It and the next ones need `records-3`.
    SavedAnswer(RequestKey),
    /// Whether a log is protected. The response is [`LaterAnswer::IsProtected`].
    IsProtected(StreamName),
    /// The newest event of a subject that begins with the name of the asking host. It needs no
    /// grant. The response is [`LaterAnswer::OwnEvent`].
    OwnEvent(Subject),
    /// What hosts have reported about their queues. The response is [`LaterAnswer::Queues`]. It and
    /// the next ones need the feature `sites`.
    Queues,
    /// The revision that divides the records of a stream by their arrival before or after a time.
    /// The response is [`LaterAnswer::Revision`].
    RevisionBefore(StreamName, Timestamp),
    /// Up to 1,000 sessions that are tied to the asking host. It needs no grant. The response is
    /// [`LaterAnswer::OwnSessions`].
    OwnSessions,
}

/// The response to a [`LaterQuery`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub enum LaterAnswer {
    /// Records, or a refusal.
    Answer(RegionAnswer),
    /// See [`LaterCommand::KeepVersions`].
    Versions(u32),
    /// See [`LaterQuery::Changes`].
    Changes(Changes),
    /// See [`LaterQuery::Folder`].
    Folder(Folder),
    /// The number of records in each interval.
    Written(Vec<u64>),
    /// See [`LaterQuery::Entries`].
    Entries(Entries),
    /// See [`LaterQuery::Transact`].
    Outcome(Outcome),
    /// One for each stream with lost records that the sender may read.
    Losses(Vec<Loss>),
    /// See [`LaterQuery::SavedAnswer`].
    SavedAnswer(Option<Bytes>),
    /// See [`LaterQuery::IsProtected`].
    IsProtected(bool),
    /// See [`LaterQuery::OwnEvent`].
    OwnEvent(Option<Arc<Record>>),
    /// See [`LaterQuery::Queues`].
    Queues(Vec<QueueReport>),
    /// See [`LaterQuery::RevisionBefore`]. 0 if no record arrived before the time.
    Revision(Revision),
    /// See [`LaterQuery::OwnSessions`].
    OwnSessions(Vec<SessionId>),
}

/// Encodes a [`LaterCommand`] or a [`LaterQuery`].
pub fn encode(request: &impl Serialize) -> Vec<u8> {
    codec::encode_exact(&(MARKER, request))
}

/// A number that is equal for all encoded commands of one variant.
pub fn kind_of(command: &[u8]) -> u16 {
    match *command {
        [MARKER, variant, ..] => u16::from_be_bytes([MARKER, variant]),
        [variant, ..] => variant.into(),
        [] => 0,
    }
}

pub(crate) fn mark_as_repeated(result: &[u8]) -> Vec<u8> {
    [&[REPEATED_MARKER], result].concat()
}

/// If a [`LaterCommand::Once`] was a retry, returns the first result. Otherwise `result` is the
/// plain result of its command.
pub fn first_result(result: &[u8]) -> Option<&[u8]> {
    result.strip_prefix(&[REPEATED_MARKER])
}

/// Decodes the result of any command, and the records that come with it. `None`: it is malformed.
pub fn decode_result(bytes: &[u8]) -> Option<(RegionResult, Vec<Arc<Record>>)> {
    match bytes.strip_prefix(&[MARKER]) {
        Some(bytes) => codec::decode::<ResultWithRecords, MAX_REPLY_BYTES>(bytes)
            .ok()
            .map(|found| (found.result, found.records)),
        None => codec::decode::<RegionResult, MAX_REPLY_BYTES>(bytes)
            .ok()
            .map(|result| (result, Vec::new())),
    }
}

/// Decodes the result of a transaction, with its table. `None` if it was refused: [`decode_result`]
/// says why.
pub fn decode_outcome(bytes: &[u8]) -> Option<(StreamName, Outcome)> {
    codec::decode::<_, MAX_REPLY_BYTES>(bytes.strip_prefix(&[OUTCOME_MARKER])?).ok()
}

pub(crate) fn decode<T: DeserializeOwned>(bytes: &[u8]) -> Option<T> {
    codec::decode::<T, MAX_COMMAND_BYTES>(bytes.strip_prefix(&[MARKER])?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_encoding_of_later_requests_is_as_released() {
        let format = hivemind_types::testing::Format::new("later-region-requests", 1_u8)
            .with::<LaterCommand>("Command");
        let added = [
            "LaterCommand::BeginPacing",
            "LaterCommand::Purge",
            "LaterCommand::MarkLost",
            "LaterCommand::RestoreLost",
            "LaterCommand::GiveUpLost",
            "LaterCommand::OwnedSession",
            "LaterCommand::ProtectLog",
            "LaterCommand::Once",
            "LaterCommand::SaveAnswer",
            "LaterQuery::Losses",
            "LaterQuery::SavedAnswer",
            "LaterQuery::IsProtected",
            "LaterQuery::OwnEvent",
            "LaterAnswer::SavedAnswer",
            "LaterAnswer::IsProtected",
            "LaterAnswer::OwnEvent",
            "LaterAnswer::Losses",
        ];
        let format = added.into_iter().fold(format, |format, variant| {
            format.with_added_variant(variant, "it needs the feature records-3")
        });
        let added = [
            "LaterCommand::WriteQueued",
            "LaterCommand::ReportQueue",
            "LaterCommand::RenewTies",
            "LaterQuery::Queues",
            "LaterQuery::RevisionBefore",
            "LaterQuery::OwnSessions",
            "LaterAnswer::Queues",
            "LaterAnswer::Revision",
            "LaterAnswer::OwnSessions",
        ];
        let format = added.into_iter().fold(format, |format, variant| {
            format.with_added_variant(variant, "it needs the feature sites")
        });
        format
            .with::<LaterQuery>("Query")
            .with::<LaterAnswer>("Answer")
            .with::<ResultWithRecords>("Result")
            .assert_unchanged();
    }
}
