//! What the voters of a region tell each other about their disks and their copies.

use hivemind_records::repair::{Answer, Question};
use serde::{Deserialize, Serialize};

use super::EncodedPeerMessage;
use super::copy_report::CopyReport;
use crate::ids::{Digest256, NodeId};

/// The machine decodes messages up to this size. The worker of a replica decodes longer ones.
const MAX_SHORT_BYTES: usize = 128;

/// All but the first variant need the feature `records-3`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum PeerMessage {
    /// To the leader, or from one that is short of disk space: the
    /// [free space](hivemind_records::store::Files::room) on the disk of the sender.
    Room(i64),
    /// A request about the present state of the receiver.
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
    /// A request about the snapshot that the receiver is sending. Without one, the sender only
    /// says that it still needs the snapshot.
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
    /// To the leader: the sender must replace its snapshot, which has this index. It needs a later
    /// entry for that.
    EntryWanted {
        after: u64,
    },
    /// From any member: the request of its survey with this number.
    ReportWanted {
        survey: u64,
    },
    Report {
        survey: u64,
        report: CopyReport,
    },
    /// Before a report: the sender is the leader. This variant and the next one also need the
    /// feature `sites`.
    Leading {
        survey: u64,
    },
    /// To the leader, from a voter of the region or of the cluster: transfer leadership to this
    /// voter.
    LeaderWanted {
        target: NodeId,
    },
}

impl PeerMessage {
    /// `None` if it is long or malformed.
    pub(crate) fn decode_if_short(encoded: &EncodedPeerMessage) -> Option<PeerMessage> {
        if encoded.0.len() > MAX_SHORT_BYTES {
            return None;
        }
        PeerMessage::decode(encoded)
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_encoding_of_peer_messages_is_as_released() {
        hivemind_types::testing::Format::new("peer-messages", 1_u8)
            .with::<super::PeerMessage>("Message")
            .with_added_variant("Asked::Digest", crate::wire::feature::V0_1_3)
            .with_added_variant("Answered::Digest", crate::wire::feature::V0_1_3)
            .assert_unchanged();
    }
}
