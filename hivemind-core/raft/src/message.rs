//! The messages between the nodes of a group, and the channels that carry them.

use bytes::Bytes;
use hivemind_types::ids::{Digest256, Index, ProposalId};
use hivemind_types::wire::access::PresentedSecret;
use hivemind_types::wire::command::Proposal;
use serde::{Deserialize, Serialize};

/// The maximum size of a frame in a datagram. With the overhead of QUIC it fits the initial MTU of
/// 1,200 bytes.
pub const DATAGRAM_LIMIT: usize = 1_150;

/// The maximum size of a frame on a stream.
pub const STREAM_LIMIT: usize = 4 << 20;

/// Content above this size in bytes takes [`Channel::Bulk`]. A link of 512 kbit/s needs half a
/// second for it.
pub const BULK_BYTES: usize = 32 << 10;

/// The kind of transport for a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Channel {
    /// A QUIC datagram: unordered and unreliable. At most [`DATAGRAM_LIMIT`] bytes.
    Datagram,
    /// The long-lived QUIC stream between two nodes: ordered and reliable. At most [`STREAM_LIMIT`]
    /// bytes.
    Ordered,
    /// A separate QUIC stream with low priority. The frames of one connection keep their order. At
    /// most [`STREAM_LIMIT`] bytes.
    Bulk,
}

/// The stream for content of this size.
pub fn channel_for_size(bytes: usize) -> Channel {
    if bytes > BULK_BYTES {
        Channel::Bulk
    } else {
        Channel::Ordered
    }
}

/// Messages of a Raft group. `C` is what nodes propose, and `O` is the outcome.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum GroupMessage<C, O> {
    /// A raft-rs message between voters and learners, encoded as protobuf.
    Raft(Bytes),
    /// Forwards a proposal towards the leader.
    Forward(Proposal<C>),
    /// The outcome of a proposal.
    Outcome {
        /// The id of the proposal.
        id: ProposalId,
        /// The outcome for the node that proposed it.
        outcome: O,
    },
    /// Asks a voter which index a linearizable read must wait for.
    ReadIndex {
        /// The id that the reader chose for the read.
        id: ProposalId,
    },
    /// The response to [`GroupMessage::ReadIndex`].
    ReadIndexResponse {
        /// The id of the read.
        id: ProposalId,
        /// The event index that the reader must have applied. `None`: the group cannot tell now.
        index: Option<Index>,
        /// The Raft index that a voter must have applied. Not every committed entry produces an
        /// event.
        raft_index: u64,
    },
    /// A chunk of a Raft snapshot, from the leader. The first chunk is sent without a request.
    SnapshotChunk(SnapshotChunk),
    /// Requests the next chunk of a Raft snapshot from the leader.
    SnapshotChunkRequest(SnapshotChunkRequest),
    /// Tells a node that requested a vote that it is no longer a voter or learner.
    NotInGroup {
        /// The last Raft entry that the sender has applied.
        raft_index: u64,
    },
    /// Asks a voter about the data of the group.
    Query {
        /// The id that the sender chose for the query.
        id: ProposalId,
        /// The query.
        query: GroupRequest,
        /// Whether the response must include everything that was committed before the query.
        is_linearizable: bool,
    },
    /// The response to [`GroupMessage::Query`].
    Answer {
        /// The id of the query.
        id: ProposalId,
        /// The response. `None`: the voter cannot respond now.
        answer: Option<Bytes>,
    },
}

/// Converts the command or the outcome.
pub fn map_message<C, O, D, P>(
    message: GroupMessage<C, O>,
    convert: impl FnOnce(C) -> D,
    convert_outcome: impl FnOnce(O) -> P,
) -> GroupMessage<D, P> {
    match message {
        GroupMessage::Forward(Proposal { id, time, command }) => GroupMessage::Forward(Proposal {
            id,
            time,
            command: convert(command),
        }),
        GroupMessage::Raft(content) => GroupMessage::Raft(content),
        GroupMessage::Outcome { id, outcome } => GroupMessage::Outcome {
            id,
            outcome: convert_outcome(outcome),
        },
        GroupMessage::ReadIndex { id } => GroupMessage::ReadIndex { id },
        GroupMessage::ReadIndexResponse {
            id,
            index,
            raft_index,
        } => GroupMessage::ReadIndexResponse {
            id,
            index,
            raft_index,
        },
        GroupMessage::SnapshotChunk(content) => GroupMessage::SnapshotChunk(content),
        GroupMessage::SnapshotChunkRequest(content) => GroupMessage::SnapshotChunkRequest(content),
        GroupMessage::NotInGroup { raft_index } => GroupMessage::NotInGroup { raft_index },
        GroupMessage::Query {
            id,
            query,
            is_linearizable,
        } => GroupMessage::Query {
            id,
            query,
            is_linearizable,
        },
        GroupMessage::Answer { id, answer } => GroupMessage::Answer { id, answer },
    }
}

/// A chunk of a Raft snapshot.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotChunk {
    /// In the first chunk: the raft-rs message as protobuf, without the snapshot's data. Otherwise
    /// empty.
    pub head: Bytes,
    /// The hash of the whole snapshot's data.
    pub digest: Digest256,
    /// The size of the whole snapshot's data in bytes.
    pub total: u64,
    /// The offset of this chunk in bytes.
    pub offset: u64,
    /// The bytes of the chunk.
    pub bytes: Bytes,
}

/// Requests the next chunk of a Raft snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SnapshotChunkRequest {
    /// The hash that identifies the snapshot.
    pub digest: Digest256,
    /// The offset of the next chunk in bytes.
    pub offset: u64,
}

/// A command or query for the data of a group other than the control plane's.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct GroupRequest {
    /// The command or query, which only the group's data understands.
    pub body: Bytes,
    /// The credential of the client for which the node sends it. `None`: the request has the
    /// permissions of the node. In the log it is always `None`.
    pub credential: Option<PresentedSecret>,
}

impl<T: Into<Bytes>> From<T> for GroupRequest {
    /// A request with the permissions of the node.
    fn from(body: T) -> Self {
        GroupRequest {
            body: body.into(),
            credential: None,
        }
    }
}
