//! The messages of the channel.
//!
//! Released programs match [`GroupMessage`] exhaustively, so it cannot get variants. Only the codec here knows that these messages have the
//! bytes of a query or answer with the number 0, which no request has. Its id names the node that asks.

use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::batch::{Batch, BatchOutcome, Form, MAX_COMMAND_BYTES, Outcomes, SenderId};
use super::items::ITEM_OVERHEAD;
use crate::context::Context;
use crate::frame::{Channel, STREAM_LIMIT};
use crate::ids::{GroupId, NodeId, ProposalId};
use crate::message::{GroupMessage, GroupOutcome, GroupRequest, Message};
use crate::time::Timestamp;
use crate::wire::codec;
use crate::wire::command::Proposal;

/// The maximum number of queries in one inquiry, so that its response is a small frame.
pub(super) const MAX_INQUIRED: usize = 1024;

const MARKER: u8 = 204;
/// The decoder counts each integer with its full width.
const MAX_BYTES: usize = 4 * STREAM_LIMIT;

/// The messages of a group as its replica sees them.
pub(crate) type BatchMessage = GroupMessage<Batch, BatchOutcome>;

/// From a node to a voter. All need the feature `records-3`. Add variants at the end.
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
    /// A query that the voter repeats until it has news. The voter confirms it with a status. Needs the feature `sites`, like the next variant.
    Watch {
        number: u64,
        query: GroupRequest,
    },
    /// The answer to this watch has arrived, or is not wanted any more.
    EndWatch(u64),
}

/// From a voter to the node that has asked. Add variants at the end.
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
    /// An answer is `None` if the voter cannot answer now. It may want a receipt for these answers and earlier ones.
    Answers {
        answers: Vec<(u64, Option<Bytes>)>,
        receipt: Option<usize>,
    },
    QueryStatuses {
        statuses: Vec<(u64, Status)>,
        lane: Lane,
    },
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
    /// If the batch is applied, the sender wants its outcomes from this place on, instead of the status.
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

pub(crate) trait ChannelMessage: Serialize {
    fn lane(&self) -> Lane;

    fn envelope(id: ProposalId, body: Bytes) -> GroupMessage<GroupRequest, GroupOutcome>;

    /// `asker` is the id of any request of the node that asks.
    fn to_message(&self, group: GroupId, asker: ProposalId) -> (Channel, Message) {
        let body = codec::encode_exact(&(MARKER, self));
        let channel = match self.lane() {
            Lane::Fast => Channel::for_size(body.len()),
            Lane::BehindBulk => Channel::Bulk,
        };
        (channel, Message::Group { group, message: Self::envelope(ProposalId { counter: 0, ..asker }, body.into()) })
    }

    fn send(&self, group: GroupId, asker: ProposalId, to: NodeId, ctx: &mut Context<'_>) {
        let (channel, message) = self.to_message(group, asker);
        ctx.send(to, channel, message);
    }
}

impl Request {
    /// `None` if that saves little. Several commands are never compressed together: the size would tell one caller about the data of another.
    pub(super) fn compressed(number: u64, batch: &Batch) -> Option<Request> {
        let bytes = batch.commands.len();
        if !matches!(batch.form, Form::Many(_)) || batch.items().nth(1).is_some() {
            return None;
        }
        let commands = Bytes::from(lz4_flex::block::compress(&batch.commands));
        (commands.len() < bytes / 8 * 7).then(|| Request::Compressed { number, batch: Batch { commands, form: batch.form.clone() }, bytes })
    }

    /// `None` if it is malformed.
    fn decompressed(self) -> Option<Request> {
        let Request::Compressed { number, batch, bytes } = self else { return Some(self) };
        if bytes > MAX_COMMAND_BYTES + ITEM_OVERHEAD {
            return None;
        }
        let mut commands = vec![0; bytes];
        let written = lz4_flex::block::decompress_into(&batch.commands, &mut commands).ok()?;
        (written == bytes).then(|| Request::Batch { number, batch: Batch { commands: commands.into(), ..batch } })
    }
}

impl ChannelMessage for Request {
    fn lane(&self) -> Lane {
        match self {
            Request::AboutBatch(BatchInquiry { lane, .. }) | Request::AboutQueries { lane, .. } => *lane,
            Request::Batch { .. }
            | Request::Compressed { .. }
            | Request::Queries(_)
            | Request::Receipt(_)
            | Request::Watch { .. }
            | Request::EndWatch(_) => Lane::Fast,
        }
    }

    fn envelope(id: ProposalId, body: Bytes) -> GroupMessage<GroupRequest, GroupOutcome> {
        GroupMessage::Query { id, query: body.into(), is_linearizable: false }
    }
}

impl ChannelMessage for Response {
    fn lane(&self) -> Lane {
        match self {
            Response::BatchStatus { lane, .. } | Response::QueryStatuses { lane, .. } => *lane,
            Response::Outcomes { .. } | Response::Answers { .. } => Lane::Fast,
        }
    }

    fn envelope(id: ProposalId, body: Bytes) -> GroupMessage<GroupRequest, GroupOutcome> {
        GroupMessage::Answer { id, answer: Some(body) }
    }
}

/// Removes the first items, until they have `limit` bytes. Returns them with their size.
pub(super) fn take_frame<T>(items: &mut Vec<T>, limit: usize, size: impl Fn(&T) -> usize) -> (Vec<T>, usize) {
    let mut bytes = 0;
    let last = items.iter().position(|item| {
        bytes += size(item);
        bytes >= limit
    });
    let frame = match last {
        Some(last) => items.drain(..=last).collect(),
        None => std::mem::take(items),
    };
    (frame, bytes)
}

/// The id of a request of this node.
pub(super) fn own_id(counter: u64, ctx: &Context<'_>) -> ProposalId {
    ProposalId { node: ctx.node, boot: ctx.boot, counter }
}

/// Encodes a message of a replica. Those about a single command have the released bytes, and the usual channel.
pub(crate) fn wrap(group: GroupId, channel: Channel, message: BatchMessage) -> (Channel, Message) {
    match message {
        GroupMessage::Forward(Proposal { id, command: batch @ Batch { form: Form::Many(_), .. }, .. }) => {
            Request::Batch { number: id.counter, batch }.to_message(group, id)
        }
        GroupMessage::Outcome { id, outcome: BatchOutcome::Each(outcomes) } => {
            Response::Outcomes { number: id.counter, outcomes }.to_message(group, id)
        }
        message => {
            let command = |batch: Batch| GroupRequest { credential: batch.credential(0).cloned(), body: batch.commands };
            let outcome = |outcome| match outcome {
                BatchOutcome::Whole(outcome) => outcome,
                BatchOutcome::Each(_) => unreachable!("matched above"),
            };
            (channel, Message::Group { group, message: message.map(command, outcome) })
        }
    }
}

/// A decoded message. Batches and their outcomes are always of the first kind.
pub(crate) enum Incoming {
    Replica(BatchMessage),
    Request(ProposalId, Request),
    Response(ProposalId, Response),
}

impl Incoming {
    /// # Errors
    /// The rule that the sender violated.
    pub(crate) fn decode(message: GroupMessage<GroupRequest, GroupOutcome>) -> Result<Incoming, &'static str> {
        const MALFORMED: &str = "an invalid message about requests to a region";
        match message {
            GroupMessage::Query { id, query, .. } if id.counter == 0 && query.body.starts_with(&[MARKER]) => {
                match codec::decode::<_, MAX_BYTES>(&query.body[1..]).ok().and_then(Request::decompressed).ok_or(MALFORMED)? {
                    Request::Batch { batch, .. } if !batch.is_valid() => Err(MALFORMED),
                    Request::AboutQueries { numbers, .. } if numbers.len() > MAX_INQUIRED => Err(MALFORMED),
                    Request::Batch { number: counter, batch } => {
                        // The leader sets the time.
                        let proposal = Proposal { id: ProposalId { counter, ..id }, time: Timestamp(0), command: batch };
                        Ok(Incoming::Replica(GroupMessage::Forward(proposal)))
                    }
                    request => Ok(Incoming::Request(id, request)),
                }
            }
            GroupMessage::Answer { id, answer: Some(body) } if id.counter == 0 && body.starts_with(&[MARKER]) => {
                match codec::decode::<_, MAX_BYTES>(&body[1..]).map_err(|_| MALFORMED)? {
                    Response::Outcomes { number: counter, outcomes } => {
                        let id = ProposalId { counter, ..id };
                        Ok(Incoming::Replica(GroupMessage::Outcome { id, outcome: BatchOutcome::Each(outcomes) }))
                    }
                    response => Ok(Incoming::Response(id, response)),
                }
            }
            message => Ok(Incoming::Replica(message.map(Batch::from, BatchOutcome::Whole))),
        }
    }
}
