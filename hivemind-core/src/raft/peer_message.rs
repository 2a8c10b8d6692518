//! What the voters of a region tell each other about their disks and their copies.
//!
//! Released programs match [`GroupMessage`] exhaustively, so it cannot get variants. Only the codec here knows that these messages have the
//! bytes of a query with the number 0, which no request has.

use hivemind_records::later::{decode_room, encode_room};
use hivemind_records::repair::{Answer, Question};
use serde::{Deserialize, Serialize};

use super::copy_report::CopyReport;
use crate::context::Context;
use crate::frame::{Channel, STREAM_LIMIT};
use crate::ids::{Digest256, GroupId, NodeId, ProposalId};
use crate::message::{GroupMessage, GroupOutcome, GroupRequest, Message};
use crate::wire::codec;

const MARKER: u8 = 203;
/// The decoder counts each integer with its full width.
const MAX_BYTES: usize = 4 * STREAM_LIMIT;
/// The machine handles no longer message itself. Only the worker of a replica decodes those.
const MAX_SHORT_BYTES: usize = 128;

/// All but the first variant need the feature `records-3`. Add variants at the end.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PeerMessage {
    /// To the leader: the [room](hivemind_records::store::Files::room) on the disk of the sender.
    Room(i64),
    /// A question about the present state of the receiver.
    Question {
        number: u64,
        question: Question,
    },
    /// The sender has applied its log up to `position`.
    Answer {
        number: u64,
        position: u64,
        answer: Answer,
    },
    /// A question about the snapshot that the receiver is sending. Without one, the sender only says that it still needs the snapshot.
    SnapshotQuestion {
        snapshot: Digest256,
        number: u64,
        question: Option<Question>,
    },
    SnapshotAnswer {
        number: u64,
        answer: Answer,
    },
    /// To the leader: the sender cannot apply the entry after this one, and needs a later snapshot.
    SnapshotWanted {
        after: u64,
    },
    /// To the leader: the sender must replace its snapshot, which has this index. It needs a later entry for that.
    EntryWanted {
        after: u64,
    },
    /// From any member: the question of its survey with this number.
    ReportWanted {
        survey: u64,
    },
    Report {
        survey: u64,
        report: CopyReport,
    },
    /// Before a report: the sender is the leader. This variant and the next one also need the feature `sites`.
    Leading {
        survey: u64,
    },
    /// To the leader, from a voter of the region or of the cluster: transfer leadership to this voter.
    LeaderWanted {
        target: NodeId,
    },
}

impl PeerMessage {
    pub(crate) fn send(&self, group: GroupId, to: NodeId, ctx: &mut Context<'_>) {
        let body = if let PeerMessage::Room(bytes) = self { encode_room(*bytes) } else { codec::encode(&(MARKER, self)) };
        let channel = Channel::for_size(body.len());
        let id = ProposalId { node: ctx.node, boot: ctx.boot, counter: 0 };
        ctx.send(to, channel, Message::Group { group, message: GroupMessage::Query { id, query: body.into(), is_linearizable: false } });
    }

    /// The encoded peer message in a message. `None` for any other one.
    pub(crate) fn bytes_in(message: &GroupMessage<GroupRequest, GroupOutcome>) -> Option<&bytes::Bytes> {
        let GroupMessage::Query { id: ProposalId { counter: 0, .. }, query: GroupRequest { body, .. }, .. } = message else { return None };
        (body.starts_with(&[MARKER]) || decode_room(body).is_some()).then_some(body)
    }

    /// The peer message in a message, if it is short.
    pub(crate) fn short_in(message: &GroupMessage<GroupRequest, GroupOutcome>) -> Option<Self> {
        Self::decode(Self::bytes_in(message).filter(|bytes| bytes.len() <= MAX_SHORT_BYTES)?)
    }

    pub(crate) fn decode(bytes: &[u8]) -> Option<Self> {
        decode_room(bytes).map(PeerMessage::Room).or_else(|| codec::decode::<_, MAX_BYTES>(bytes.strip_prefix(&[MARKER])?).ok())
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_encoding_of_peer_messages_is_as_released() {
        hivemind_types::testing::Format::new("peer-messages", 1_u8).with::<super::PeerMessage>("Message").assert_unchanged();
    }
}
