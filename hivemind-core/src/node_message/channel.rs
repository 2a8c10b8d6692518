//! The messages of the channel from a node to the voters of a group.

use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::batch::{Batch, Outcomes, SenderId};
use crate::ids::NodeId;
use crate::message::GroupRequest;

/// From a node to a voter. All need the feature `records-3`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Request {
    Batch {
        number: u64,
        batch: Batch,
    },
    /// A follower passes it on to the leader, like the batch itself.
    AboutBatch(BatchInquiry),
    Queries(Vec<(u64, Query)>),
    AboutQueries {
        numbers: Vec<u64>,
        lane: Lane,
    },
    /// This many bytes of answers have arrived.
    Receipt(usize),
    /// A batch whose commands are one block of LZ4. They have this many bytes.
    Compressed {
        number: u64,
        batch: Batch,
        bytes: usize,
    },
    /// A query that the voter repeats until it has news. The voter confirms it with a status. Needs
    /// the feature `sites`, like the next variant.
    Watch {
        number: u64,
        query: GroupRequest,
    },
    /// The answer to this watch has arrived, or is not wanted any more.
    EndWatch(u64),
}

/// From a voter to the node that has asked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Response {
    Outcomes {
        number: u64,
        outcomes: Outcomes,
    },
    BatchStatus {
        number: u64,
        status: Status,
        lane: Lane,
    },
    /// An answer is `None` if the voter cannot answer now. It may want a receipt for these answers
    /// and earlier ones.
    Answers {
        answers: Vec<(u64, Option<Bytes>)>,
        receipt: Option<usize>,
    },
    QueryStatuses {
        statuses: Vec<(u64, Status)>,
        lane: Lane,
    },
    /// The voter does not lead, so waiters belong in the lines of this one. `None`: it knows no
    /// leader. Needs the feature `v0-1-3`.
    Leader(Option<NodeId>),
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Query {
    pub(crate) request: GroupRequest,
    pub(crate) is_linearizable: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct BatchInquiry {
    pub(crate) number: u64,
    pub(crate) sender: SenderId,
    pub(crate) lane: Lane,
    /// If the batch is applied, the sender wants its outcomes from this place on, instead of the
    /// status.
    pub(crate) outcomes_from: Option<usize>,
}

/// The way of an inquiry, and of its response.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Lane {
    /// Overtakes large frames. The response shows that the voter is alive.
    Fast,
    /// Arrives after all large frames. What is still missing then is lost.
    BehindBulk,
}

/// What a voter knows of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Status {
    /// It will answer. What it waits for has made no progress for this time.
    Working { idle: Duration },
    /// It has sent the outcomes of the batch.
    Applied,
    /// The request has not arrived, or the voter has answered and forgotten it.
    Missing,
}
