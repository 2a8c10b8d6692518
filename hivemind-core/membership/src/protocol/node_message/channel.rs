//! The messages of the channel from a node to the voters of a group.

use std::time::Duration;

use bytes::Bytes;
use hivemind_types::ids::NodeId;
use serde::{Deserialize, Serialize};

use super::batch::{Batch, Form, MAX_COMMAND_BYTES, Outcomes, SenderId};
use super::items::ITEM_OVERHEAD;
use crate::protocol::message::GroupRequest;

/// From a node to a voter. All need the feature `records-3`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Request {
    /// Proposes commands.
    Batch {
        /// Identifies the batch among those of its sender.
        number: u64,
        /// The commands, with their credentials.
        batch: Batch,
    },
    /// A follower passes it on to the leader, like the batch itself.
    AboutBatch(BatchInquiry),
    /// Queries, each with a number that its response repeats.
    Queries(Vec<(u64, Query)>),
    /// Requests the status of unanswered queries.
    AboutQueries {
        /// The numbers under which the queries were sent.
        numbers: Vec<u64>,
        /// The lane of this request and of its response.
        lane: Lane,
    },
    /// This many bytes of responses have arrived.
    Receipt(usize),
    /// A batch whose commands are one block of LZ4. They have this many bytes.
    Compressed {
        /// Identifies the batch among those of its sender.
        number: u64,
        /// The batch, with that block in place of its commands.
        batch: Batch,
        /// The size of the commands before compression.
        bytes: usize,
    },
    /// A query that the voter repeats until it has news. The voter confirms it with a status. Needs
    /// the feature `sites`, like the next variant.
    Watch {
        /// Identifies the watch in its status and its response.
        number: u64,
        /// The encoded query, with its credential.
        query: GroupRequest,
    },
    /// The response to this watch has arrived, or is not wanted any more.
    EndWatch(u64),
}

/// From a voter to the node that has asked.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Response {
    /// The results of an applied batch.
    Outcomes {
        /// The number under which the batch was sent.
        number: u64,
        /// The outcomes of consecutive commands.
        outcomes: Outcomes,
    },
    /// The response to [`Request::AboutBatch`].
    BatchStatus {
        /// The number under which the batch was sent.
        number: u64,
        /// How far the batch has come.
        status: Status,
        /// The lane of the request, which the response takes too.
        lane: Lane,
    },
    /// A response is `None` if the voter cannot respond now. It may want an ack for these responses
    /// and earlier ones.
    Answers {
        /// Each response with the number of its query.
        answers: Vec<(u64, Option<Bytes>)>,
        /// The number of bytes to acknowledge with [`Request::Receipt`].
        receipt: Option<usize>,
    },
    /// The response to [`Request::AboutQueries`], or the confirmation of a watch.
    QueryStatuses {
        /// Each status with the number of its query.
        statuses: Vec<(u64, Status)>,
        /// The lane of the request, which the response takes too.
        lane: Lane,
    },
    /// The voter does not lead, so waiters belong in the wait queues of this one. `None`: it knows
    /// no leader. Needs the feature `v0-1-3`.
    Leader(Option<NodeId>),
}

/// A read of the state of a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Query {
    /// The encoded query, with its credential.
    pub request: GroupRequest,
    /// Whether the response must include all writes that were confirmed before the query.
    pub is_linearizable: bool,
}

/// Requests the status of a batch, without sending its commands again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct BatchInquiry {
    /// The number under which the batch was sent.
    pub number: u64,
    /// The channel that has sent the batch.
    pub sender: SenderId,
    /// The lane of this request and of its response.
    pub lane: Lane,
    /// If the batch is applied, the sender wants its outcomes from this index on, instead of the
    /// status.
    pub outcomes_from: Option<usize>,
}

/// The stream that a status request and its response take.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lane {
    /// Overtakes large frames. The response shows that the voter is alive.
    Fast,
    /// Arrives after all large frames. What is still missing then is lost.
    BehindBulk,
}

/// What a voter knows of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Status {
    /// It will respond. What it waits for has made no progress for this time.
    Working {
        /// The time since the last progress.
        idle: Duration,
    },
    /// It has sent the outcomes of the batch.
    Applied,
    /// The request has not arrived, or the voter has responded and forgotten it.
    Missing,
}

impl Request {
    /// Compresses a batch. `None` if that saves little. Several commands are never compressed
    /// together: the size would tell one caller about the data of another.
    pub fn compressed(number: u64, batch: &Batch) -> Option<Request> {
        let bytes = batch.commands.len();
        if !matches!(batch.form, Form::Many(_)) || batch.items().nth(1).is_some() {
            return None;
        }
        let commands = Bytes::from(lz4_flex::block::compress(&batch.commands));
        (commands.len() < bytes / 8 * 7).then(|| Request::Compressed {
            number,
            batch: Batch {
                commands,
                form: batch.form.clone(),
            },
            bytes,
        })
    }

    /// Turns a compressed batch into a plain one. `None` if it is malformed.
    pub fn decompressed(self) -> Option<Request> {
        let Request::Compressed {
            number,
            batch,
            bytes,
        } = self
        else {
            return Some(self);
        };
        if bytes > MAX_COMMAND_BYTES + ITEM_OVERHEAD {
            return None;
        }
        let mut commands = vec![0; bytes];
        let written = lz4_flex::block::decompress_into(&batch.commands, &mut commands).ok()?;
        (written == bytes).then(|| Request::Batch {
            number,
            batch: Batch {
                commands: commands.into(),
                ..batch
            },
        })
    }
}
