//! The replies to requests that a region has not refused.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::wire::codec;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::browse::{Changes, Folder};
use super::entries::Entries;
use super::queries::Query;
use super::queue::QueueReport;
use super::reply_parts::{Fetched, Loss, Page, Readiness, Written};
use super::runs::{RunAnswer, RunChanges};
use super::transaction::Outcome;
use crate::model::{
    ConsumerStatus, FailedRecord, ReaderSecret, Record, Revision, RunSummary, SessionId,
    StreamName, StreamStatus,
};

/// The maximum size of an encoded reply.
pub(crate) const MAX_REPLY_BYTES: usize = 4 << 20;

/// One declared operation or query.
pub trait Request {
    /// What its sender gets.
    type Reply;

    /// `None` if the reply belongs to another request.
    fn typed_reply(reply: Reply) -> Option<Self::Reply>;
}

/// The reply to any request, on its way to the sender.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(
    missing_docs,
    reason = "the declaration of a request explains its reply"
)]
pub enum Reply {
    Done,
    Written(Written),
    Fetched(Fetched),
    /// All voters remember this reply and the next one without records. The voter that sends it
    /// adds them.
    FetchedWithRecords {
        stream: StreamName,
        fetched: Fetched,
    },
    Transacted {
        table: StreamName,
        outcome: Outcome,
    },
    Page(Page),
    /// The search has reached its limit without a match, and `query` asks for the rest. The final
    /// page is complete only up to `through`.
    Continue {
        query: Box<Query>,
        through: Option<Revision>,
    },
    Ready(Readiness),
    Streams(Vec<StreamStatus>),
    Consumers(Vec<ConsumerStatus>),
    FailedRecords(Vec<FailedRecord>),
    ReaderSecret(Option<ReaderSecret>),
    Runs(RunAnswer),
    Versions(u32),
    Changes(Changes),
    Folder(Folder),
    Counts(Vec<u64>),
    Entries(Entries),
    Outcome(Outcome),
    Losses(Vec<Loss>),
    SavedAnswer(Option<Bytes>),
    IsProtected(bool),
    OwnEvent(Option<Arc<Record>>),
    Queues(Vec<QueueReport>),
    Revision(Revision),
    OwnSessions(Vec<SessionId>),
    /// See [`Reply::to`].
    Encoded(Vec<u8>),
}

impl Reply {
    /// The reply to a request that has a number on the wire. It travels as its declared type, so it
    /// needs no variant.
    pub fn to<R: Request<Reply: Serialize>>(value: &R::Reply) -> Self {
        Reply::Encoded(codec::encode(value))
    }

    /// The reverse of [`Reply::to`].
    pub fn decode<T: DeserializeOwned>(self) -> Option<T> {
        match self {
            Reply::Encoded(bytes) => codec::decode::<T, MAX_REPLY_BYTES>(&bytes).ok(),
            // Its type is `()`, which has no bytes.
            Reply::Done => codec::decode::<T, MAX_REPLY_BYTES>(&[]).ok(),
            // All transactions have this shape, because the voter that sends the reply adds the
            // values.
            Reply::Transacted { outcome, .. } => Reply::Encoded(codec::encode(&outcome)).decode(),
            _ => None,
        }
    }
}

/// A type that a variant of [`Reply`] carries.
pub(crate) trait FromReply: Sized {
    fn from_reply(reply: Reply) -> Option<Self>;
}

impl FromReply for Reply {
    fn from_reply(reply: Reply) -> Option<Self> {
        Some(reply)
    }
}

macro_rules! from_reply {
    ($($Type:ty: $($variant:pat => $value:expr),+;)+) => {$(
        impl FromReply for $Type {
            fn from_reply(reply: Reply) -> Option<Self> {
                match reply {
                    $($variant => Some($value),)+
                    _ => None,
                }
            }
        }
    )+};
}

from_reply! {
    (): Reply::Done => ();
    Written: Reply::Written(written) => written;
    Option<Written>: Reply::Written(written) => Some(written), Reply::Done => None;
    Fetched: Reply::Fetched(fetched) | Reply::FetchedWithRecords { fetched, .. } => fetched;
    Outcome: Reply::Outcome(outcome) | Reply::Transacted { outcome, .. } => outcome;
    Page: Reply::Page(page) => page;
    Readiness: Reply::Ready(readiness) => readiness;
    Vec<StreamStatus>: Reply::Streams(streams) => streams;
    Vec<ConsumerStatus>: Reply::Consumers(consumers) => consumers;
    Vec<FailedRecord>: Reply::FailedRecords(records) => records;
    Option<ReaderSecret>: Reply::ReaderSecret(secret) => secret;
    Vec<RunSummary>: Reply::Runs(RunAnswer::List(runs)) => runs;
    Box<RunChanges>: Reply::Runs(RunAnswer::Run(changes)) => changes;
    u32: Reply::Versions(versions) => versions;
    Changes: Reply::Changes(changes) => changes;
    Folder: Reply::Folder(folder) => folder;
    Vec<u64>: Reply::Counts(counts) => counts;
    Entries: Reply::Entries(entries) => entries;
    Vec<Loss>: Reply::Losses(losses) => losses;
    Option<Bytes>: Reply::SavedAnswer(answer) => answer;
    bool: Reply::IsProtected(is_protected) => is_protected;
    Option<Arc<Record>>: Reply::OwnEvent(event) => event;
    Vec<QueueReport>: Reply::Queues(reports) => reports;
    Revision: Reply::Revision(revision) => revision;
    Vec<SessionId>: Reply::OwnSessions(sessions) => sessions;
}
