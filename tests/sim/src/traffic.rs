//! Counts messages and bytes by message kind.

use std::collections::BTreeMap;
use std::fmt;

use hivemind_core::frame::{Channel, Header, STREAM_LIMIT, VERSION};
use hivemind_core::wire::codec;

/// Bytes on the wire that a datagram adds to its frame: IP, UDP, QUIC, and its share of
/// acknowledgements. Measured on the real transport with `wire_overhead` (in `benches`), for frames
/// that get a response at once and are followed by silence.
const DATAGRAM_OVERHEAD: u64 = 80;
/// The same for a frame on a stream.
const STREAM_OVERHEAD: u64 = 87;

/// The kind of a message, read from the first bytes of its frame: the variant numbers of its two
/// enums.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct MessageKind(u8, u8);

/// Names of the messages of a Raft group, in the order of their variants.
const RAFT_NAMES: &[&str] = &[
    "raft",
    "forward",
    "outcome",
    "read-index",
    "read-index-response",
    "snapshot-chunk",
    "snapshot-chunk-request",
    "not-in-group",
    "query",
    "answer",
];

/// Names of the variants in `message`, in their order.
const NAMES: [(&str, &[&str]); 17] = [
    (
        "admission",
        &[
            "join",
            "granted",
            "refused",
            "retry-later",
            "resume",
            "resume-response",
            "redirect",
            "snapshot-chunk",
            "snapshot-chunk-request",
            "grant-expired",
            "new-generation",
        ],
    ),
    (
        "membership",
        &[
            "swim",
            "ping",
            "pong",
            "failure-report",
            "peer-sample",
            "keepalive",
            "probe-request",
            "not-following",
        ],
    ),
    ("control", RAFT_NAMES),
    (
        "events",
        &[
            "push",
            "announce",
            "pull",
            "pull-response",
            "compacted",
            "try-another-peer",
            "resync-request",
            "snapshot",
        ],
    ),
    (
        "configs",
        &[
            "offer",
            "advertise",
            "stored",
            "compare",
            "in-sync",
            "busy",
            "leaf-hashes",
            "versions",
            "fetch",
            "batch",
            "seq-request",
        ],
    ),
    ("problems", &["report", "request", "response", "forwarded"]),
    ("group", RAFT_NAMES),
    (
        "runs",
        &["steps", "reports", "question", "read-output", "response"],
    ),
    (
        "comparison",
        &[
            "effects",
            "effects-checked",
            "verdict-wanted",
            "digest-wanted",
            "progress",
            "digest",
            "verdict",
            "request",
            "status-wanted",
            "status",
            "supports",
        ],
    ),
    ("clock", &["date-wanted", "date"]),
    ("handover", &["piece-wanted", "piece"]),
    ("backup", &[]),
    ("interest", &[]),
    ("ship", &["uses", "follow", "differences", "following"]),
    ("symptoms", &["report", "request", "response", "forwarded"]),
    ("suspects", &["list"]),
    ("fork", &["checkpoint_wanted", "checkpoint", "proven"]),
];

/// Variant number of config messages.
const CONFIGS: u8 = 4;
/// Variant number of the messages of other Raft groups. The number of the group follows it.
const GROUP: u8 = 6;
/// Variant number of the messages that compare replicas. The number of the group follows it too.
const COMPARISON: u8 = 8;
/// The same for the messages that pass the replica of a state machine to its application.
const HANDOVER: u8 = 10;
/// Variant number of the list of suspects, which has no second enum.
const SUSPECTS: u8 = 15;

impl MessageKind {
    /// The messages that carry the log entries of a region.
    pub const GROUP_RAFT: MessageKind = MessageKind(GROUP, 0);

    /// Returns whether a node accepts this kind from a sender with another history: join requests,
    /// resync requests, and the replies to them.
    pub fn is_allowed_across_histories(self) -> bool {
        matches!((self.0, self.1), (0, _) | (3, 2..=7))
    }
}

impl fmt::Display for MessageKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match NAMES.get(usize::from(self.0)) {
            Some((subsystem, variants)) => write!(
                f,
                "{subsystem}/{}",
                variants.get(usize::from(self.1)).unwrap_or(&"?")
            ),
            None => f.write_str("?"),
        }
    }
}

/// Reads the header and the message kind of a frame that this version of hivemind encoded.
pub fn read_frame_kind(frame: &[u8]) -> Option<(Header, MessageKind)> {
    let (&version, body) = frame.split_first()?;
    if version != VERSION {
        return None;
    }
    let (header, read) = codec::decode_prefix::<Header, STREAM_LIMIT>(body).ok()?;
    match body.get(read..)? {
        [subsystem @ (GROUP | COMPARISON | HANDOVER), rest @ ..] => {
            // The number of a created group has several bytes.
            let (_, group_bytes) = codec::decode_prefix::<u32, 16>(rest).ok()?;
            Some((header, MessageKind(*subsystem, *rest.get(group_bytes)?)))
        }
        [SUSPECTS, ..] => Some((header, MessageKind(SUSPECTS, 0))),
        [subsystem, variant, ..] => Some((header, MessageKind(*subsystem, *variant))),
        _ => None,
    }
}

/// What was sent, by message kind.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Traffic {
    kinds: BTreeMap<MessageKind, TrafficCount>,
}

/// Number and size of messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TrafficCount {
    /// Number of messages.
    pub messages: u64,
    /// Size of their frames, without transport overhead.
    pub bytes: u64,
    /// Bytes on the wire, with IP, UDP, QUIC and acknowledgements.
    pub on_wire: u64,
}

/// Returns the bytes on the wire of a frame of `length` bytes.
pub fn wire_bytes(channel: Channel, length: usize) -> u64 {
    let overhead = match channel {
        Channel::Datagram => DATAGRAM_OVERHEAD,
        Channel::Ordered | Channel::Bulk => STREAM_OVERHEAD,
    };
    length as u64 + overhead
}

impl TrafficCount {
    fn plus(self, other: TrafficCount) -> TrafficCount {
        TrafficCount {
            messages: self.messages + other.messages,
            bytes: self.bytes + other.bytes,
            on_wire: self.on_wire + other.on_wire,
        }
    }

    fn minus(self, other: TrafficCount) -> TrafficCount {
        TrafficCount {
            messages: self.messages - other.messages,
            bytes: self.bytes - other.bytes,
            on_wire: self.on_wire - other.on_wire,
        }
    }
}

impl Traffic {
    /// Counts one message.
    pub fn count(&mut self, kind: MessageKind, channel: Channel, bytes: usize) {
        let count = self.kinds.entry(kind).or_default();
        *count = count.plus(TrafficCount {
            messages: 1,
            bytes: bytes as u64,
            on_wire: wire_bytes(channel, bytes),
        });
    }

    /// Returns the total over all kinds.
    pub fn total(&self) -> TrafficCount {
        self.kinds
            .values()
            .fold(TrafficCount::default(), |sum, count| sum.plus(*count))
    }

    /// Returns the frame bytes of all config messages.
    pub fn config_bytes(&self) -> u64 {
        self.kinds()
            .filter(|(kind, _)| kind.0 == CONFIGS)
            .map(|(_, count)| count.bytes)
            .sum()
    }

    /// Returns the count of each kind.
    pub fn kinds(&self) -> impl Iterator<Item = (MessageKind, TrafficCount)> {
        self.kinds.iter().map(|(&kind, &count)| (kind, count))
    }

    /// Returns the traffic since `before`, an earlier copy.
    pub fn since(&self, before: &Traffic) -> Traffic {
        let less = |kind: MessageKind, count: TrafficCount| {
            count.minus(before.kinds.get(&kind).copied().unwrap_or_default())
        };
        Traffic {
            kinds: self
                .kinds()
                .map(|(kind, count)| (kind, less(kind, count)))
                .filter(|(_, count)| count.messages > 0)
                .collect(),
        }
    }

    /// Adds the traffic of another run.
    pub fn merge(&mut self, other: &Traffic) {
        for (kind, count) in other.kinds() {
            let sum = self.kinds.entry(kind).or_default();
            *sum = sum.plus(count);
        }
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::frame::LeaderHeartbeat;
    use hivemind_core::ids::{BootNonce, ClusterId, Digest256, Epoch, Index, NodeId, ProposalId};
    use hivemind_core::message::{
        AdmissionMessage, ConfigsMessage, EventsMessage, GroupMessage, MembershipMessage,
        ProblemsMessage, ResumeResponse, SnapshotChunkRequest,
    };
    use hivemind_core::regions::GLOBAL;
    use hivemind_core::{ControlGroupMessage, NodeFrame, NodeMessage};

    use super::*;

    fn kind_of(message: NodeMessage) -> String {
        let header = Header {
            cluster: Some(ClusterId(7)),
            epoch: Epoch {
                generation: 1,
                number: 0,
                tag: u64::MAX,
            },
            from: NodeId::new(1, 300),
            boot: BootNonce::new(1, 9),
            index: Index(70_000),
            chain: 5,
            leader_heartbeat: LeaderHeartbeat { term: 1, count: 2 },
            clock: 0,
        };
        let (read, kind) =
            read_frame_kind(&NodeFrame { header, message }.encode()).expect("our own frame");
        assert_eq!(read, header);
        kind.to_string()
    }

    #[test]
    fn the_message_kind_is_read_from_the_frame() {
        assert_eq!(
            kind_of(NodeMessage::Admission(AdmissionMessage::ResumeResponse {
                node: NodeId::NONE,
                answer: ResumeResponse::NotAMember
            })),
            "admission/resume-response"
        );
        assert_eq!(
            kind_of(NodeMessage::Membership(MembershipMessage::FailureReport(
                Default::default()
            ))),
            "membership/failure-report"
        );
        assert_eq!(
            kind_of(NodeMessage::Control(ControlGroupMessage::Raft(
                bytes::Bytes::from_static(b"x")
            ))),
            "control/raft"
        );
        assert_eq!(
            kind_of(NodeMessage::Events(EventsMessage::ResyncRequest)),
            "events/resync-request"
        );
        // The last kind of each enum, so that a new variant in between fails here.
        assert_eq!(
            kind_of(NodeMessage::Admission(AdmissionMessage::GrantExpired {
                nonce: 1
            })),
            "admission/grant-expired"
        );
        assert_eq!(
            kind_of(NodeMessage::Membership(MembershipMessage::NotFollowing {
                nodes: vec![]
            })),
            "membership/not-following"
        );
        assert_eq!(
            kind_of(NodeMessage::Configs(ConfigsMessage::SeqRequest)),
            "configs/seq-request"
        );
        assert_eq!(
            kind_of(NodeMessage::Problems(ProblemsMessage::Response(vec![]))),
            "problems/response"
        );
        let id = ProposalId {
            node: NodeId::NONE,
            boot: BootNonce::new(1, 9),
            counter: 1,
        };
        let answer = GroupMessage::Answer { id, answer: None };
        assert_eq!(
            kind_of(NodeMessage::Group {
                group: GLOBAL,
                message: answer
            }),
            "group/answer"
        );
        let request = SnapshotChunkRequest {
            digest: Digest256([0; 32]),
            offset: 0,
        };
        assert_eq!(
            kind_of(NodeMessage::Control(
                ControlGroupMessage::SnapshotChunkRequest(request)
            )),
            "control/snapshot-chunk-request"
        );
    }
}
