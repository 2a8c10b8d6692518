//! The corpus in `testdata/corpus/frames.txt`: some real frames of each kind of message, as input
//! for mutations. A line has the kind, the channel and the bytes. `REWRITE=1` captures new frames.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::frame::Channel;
use hivemind_core::ids::{
    Digest256, Epoch, GroupId, NeighborhoodId, NodeId, PublicKey, RequestId, Seq,
};
use hivemind_core::keys::Keys as _;
use hivemind_core::machine::MachineInput;
use hivemind_core::message::{
    AdmissionMessage, ConfigsMessage, EventsMessage, MembershipMessage, SnapshotChunk,
    SnapshotChunkRequest,
};
use hivemind_core::problem::{Finding, ProblemKind};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::codec;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::host_config::{ConfigVersion, LeafHashes};
use hivemind_core::wire::member_info::PeerHint;
use hivemind_core::wire::recovery::{Recovery, SignedRecovery};
use hivemind_core::{ControlGroupMessage, NodeFrame, NodeMessage};

use super::enrollment::{create_credential, create_token, enroll};
use super::network::{Network, NodeKind, keys_of, seconds};

/// The number of frames of each kind. They differ in length, so that they differ in content.
const FRAMES_PER_KIND: usize = 4;
/// The longest frame in the corpus, in bytes. Mutations must change the structure, not large
/// values.
const MAX_FRAME_BYTES: usize = 2_048;

/// All kinds of message.
pub(crate) const KINDS: [&str; 39] = [
    "admission.granted",
    "admission.join",
    "admission.new-generation",
    "admission.refused",
    "admission.resume",
    "admission.resume-response",
    "admission.retry-later",
    "admission.snapshot-chunk",
    "configs.advertise",
    "configs.batch",
    "configs.busy",
    "configs.compare",
    "configs.fetch",
    "configs.in-sync",
    "configs.leaf-hashes",
    "configs.offer",
    "configs.seq-request",
    "configs.stored",
    "configs.versions",
    "control.forward",
    "control.outcome",
    "control.raft",
    "control.read-index",
    "control.read-index-response",
    "control.snapshot-chunk",
    "events.announce",
    "events.compacted",
    "events.pull",
    "events.pull-response",
    "events.push",
    "events.resync-request",
    "events.snapshot",
    "membership.failure-report",
    "membership.not-following",
    "membership.peer-sample",
    "membership.ping-pong",
    "membership.probe-request",
    "membership.swim",
    "problems",
];

/// The kind of a message. The match is exhaustive, so that the corpus gets frames of new kinds.
pub(crate) fn kind_of(message: &NodeMessage) -> &'static str {
    match message {
        NodeMessage::Admission(AdmissionMessage::Granted { .. }) => "admission.granted",
        NodeMessage::Admission(AdmissionMessage::Join(_)) => "admission.join",
        NodeMessage::Admission(
            AdmissionMessage::SnapshotChunk { .. } | AdmissionMessage::SnapshotChunkRequest { .. },
        ) => "admission.snapshot-chunk",
        NodeMessage::Admission(
            AdmissionMessage::RetryLater { .. }
            | AdmissionMessage::GrantExpired { .. }
            | AdmissionMessage::Redirect { .. },
        ) => "admission.retry-later",
        NodeMessage::Admission(AdmissionMessage::Refused { .. }) => "admission.refused",
        NodeMessage::Admission(AdmissionMessage::NewGeneration(_)) => "admission.new-generation",
        NodeMessage::Admission(AdmissionMessage::Resume { .. }) => "admission.resume",
        NodeMessage::Admission(AdmissionMessage::ResumeResponse { .. }) => {
            "admission.resume-response"
        }
        NodeMessage::Configs(ConfigsMessage::Advertise { .. }) => "configs.advertise",
        NodeMessage::Configs(ConfigsMessage::InSync { .. }) => "configs.in-sync",
        NodeMessage::Configs(ConfigsMessage::Batch { .. }) => "configs.batch",
        NodeMessage::Configs(ConfigsMessage::Busy) => "configs.busy",
        NodeMessage::Configs(ConfigsMessage::Compare { .. }) => "configs.compare",
        NodeMessage::Configs(ConfigsMessage::LeafHashes { .. }) => "configs.leaf-hashes",
        NodeMessage::Configs(ConfigsMessage::Offer { .. }) => "configs.offer",
        NodeMessage::Configs(ConfigsMessage::SeqRequest) => "configs.seq-request",
        NodeMessage::Configs(ConfigsMessage::Stored { .. }) => "configs.stored",
        NodeMessage::Configs(ConfigsMessage::Versions { .. }) => "configs.versions",
        NodeMessage::Configs(ConfigsMessage::Fetch { .. }) => "configs.fetch",
        NodeMessage::Control(ControlGroupMessage::Forward(_)) => "control.forward",
        NodeMessage::Control(ControlGroupMessage::Outcome { .. }) => "control.outcome",
        NodeMessage::Control(ControlGroupMessage::Raft(_)) => "control.raft",
        NodeMessage::Control(ControlGroupMessage::ReadIndex { .. }) => "control.read-index",
        NodeMessage::Control(ControlGroupMessage::ReadIndexResponse { .. }) => {
            "control.read-index-response"
        }
        NodeMessage::Events(EventsMessage::Announce | EventsMessage::TryAnotherPeer) => {
            "events.announce"
        }
        NodeMessage::Control(
            ControlGroupMessage::SnapshotChunk(_) | ControlGroupMessage::SnapshotChunkRequest(_),
        ) => "control.snapshot-chunk",
        NodeMessage::Control(ControlGroupMessage::NotInGroup { .. }) => "control.not-in-group",
        // Only other groups respond to queries.
        NodeMessage::Control(
            ControlGroupMessage::Query { .. } | ControlGroupMessage::Answer { .. },
        ) => "group",
        NodeMessage::Group { .. }
        | NodeMessage::Peer { .. }
        | NodeMessage::Request { .. }
        | NodeMessage::Response { .. } => "group",
        NodeMessage::Events(EventsMessage::Compacted { .. }) => "events.compacted",
        NodeMessage::Events(EventsMessage::Pull { .. }) => "events.pull",
        NodeMessage::Events(EventsMessage::Push(_)) => "events.push",
        NodeMessage::Events(EventsMessage::PullResponse(_)) => "events.pull-response",
        NodeMessage::Events(EventsMessage::ResyncRequest) => "events.resync-request",
        NodeMessage::Events(EventsMessage::Snapshot(_)) => "events.snapshot",
        NodeMessage::Membership(MembershipMessage::ProbeRequest { .. }) => {
            "membership.probe-request"
        }
        NodeMessage::Membership(MembershipMessage::NotFollowing { .. }) => {
            "membership.not-following"
        }
        NodeMessage::Membership(MembershipMessage::FailureReport { .. }) => {
            "membership.failure-report"
        }
        NodeMessage::Membership(
            MembershipMessage::PeerSample { .. } | MembershipMessage::NeighborhoodKeepalive { .. },
        ) => "membership.peer-sample",
        NodeMessage::Membership(
            MembershipMessage::Ping { .. } | MembershipMessage::Pong { .. },
        ) => "membership.ping-pong",
        NodeMessage::Membership(MembershipMessage::Swim { .. }) | NodeMessage::Site(_) => {
            "membership.swim"
        }
        NodeMessage::Problems(_) => "problems",
        NodeMessage::Runs(_) => "runs",
        _ => OTHER,
    }
}

/// The kind of the messages that the corpus lacks. The tests of their subjects damage them.
const OTHER: &str = "other";

/// A frame of the corpus.
#[derive(Clone, Debug)]
pub(crate) struct CorpusFrame {
    pub(crate) channel: Channel,
    pub(crate) bytes: Bytes,
}

fn path() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("testdata/corpus/frames.txt")
}

/// All frames of the corpus.
pub(crate) fn read() -> Vec<CorpusFrame> {
    if std::env::var_os("REWRITE").is_some() {
        return choose(capture_frames());
    }
    let text = std::fs::read_to_string(path()).expect("the corpus exists");
    text.lines().map(read_line).collect()
}

fn read_line(line: &str) -> CorpusFrame {
    let columns: Vec<&str> = line.split(' ').collect();
    let [_, channel, hex] = columns[..] else {
        panic!("a line has a kind, a channel and bytes: {line}")
    };
    let byte = |at: usize| u8::from_str_radix(&hex[at..at + 2], 16).expect("hexadecimal digits");
    let bytes: Vec<u8> = (0..hex.len()).step_by(2).map(byte).collect();
    let channels = [Channel::Datagram, Channel::Ordered, Channel::Bulk];
    let channel = channels
        .into_iter()
        .find(|one| format!("{one:?}") == channel)
        .expect("the name of a channel");
    CorpusFrame {
        channel,
        bytes: bytes.into(),
    }
}

/// The first frames of each kind that differ in length.
fn choose(sent: Vec<(Channel, Bytes)>) -> Vec<CorpusFrame> {
    let mut chosen: BTreeMap<&'static str, BTreeMap<usize, CorpusFrame>> = BTreeMap::new();
    for (channel, bytes) in sent
        .into_iter()
        .filter(|(_, bytes)| bytes.len() <= MAX_FRAME_BYTES)
    {
        let frame = NodeFrame::decode(&bytes, channel).expect("machines send valid frames");
        let of_kind = chosen.entry(kind_of(&frame.message)).or_default();
        if of_kind.len() < FRAMES_PER_KIND {
            of_kind
                .entry(bytes.len())
                .or_insert(CorpusFrame { channel, bytes });
        }
    }
    chosen
        .into_values()
        .flat_map(BTreeMap::into_values)
        .collect()
}

/// All frames of a cluster that goes through joins, failures, partitions and restarts, and some
/// that only a large cluster sends.
fn capture_frames() -> Vec<(Channel, Bytes)> {
    let mut net = Network::new();
    net.settings.events.tail_bytes = 400;
    net.settings.events.voter_tail_bytes = 400;
    net.sent_frames = Some(Vec::new());
    net.bootstrap("v1", NodeKind::Voter);
    for (name, kind) in [
        ("v2", NodeKind::Voter),
        ("v3", NodeKind::Voter),
        ("c1", NodeKind::Subscriber),
        ("c2", NodeKind::Subscriber),
        ("h1", NodeKind::Host),
    ] {
        net.start(name, kind, &["v1"]);
        net.run(seconds(2));
    }
    for (request, command) in [
        (40, create_token("t", 2)),
        (41, enroll("t", "h2", NodeKind::Host)),
        (42, create_credential()),
    ] {
        net.propose("v1", request, command);
    }
    net.publish("h1", 1, "one");
    net.handle(
        "h1",
        MachineInput::Read {
            request: RequestId(2),
        },
    );
    let finding = Finding {
        kind: ProblemKind::Role,
        message: "the role host reports: web.toml:3: unknown key".to_owned(),
    };
    net.handle(
        "h1",
        MachineInput::DriverFindings {
            findings: vec![finding],
        },
    );
    net.handle(
        "c1",
        MachineInput::ListProblems {
            request: RequestId(3),
        },
    );
    net.run(seconds(1));
    // A seed that has not joined yet postpones the join. A name that is in use is refused.
    net.start("dead", NodeKind::Host, &["v1"]);
    net.kill("dead");
    net.start("waiting", NodeKind::Host, &["dead"]);
    net.start("late", NodeKind::Host, &["waiting"]);
    net.start("h1-other", NodeKind::Host, &["v1"]);
    net.run(seconds(2));
    // The subscribers hold different configs, and the host cannot send its config again.
    net.isolate("c2", true);
    net.publish("h1", 3, "two");
    net.run(Duration::from_millis(300));
    net.kill("h1");
    net.isolate("c2", false);
    net.run(seconds(8));
    net.restart("h1");
    net.run(seconds(2));
    // A subscriber misses more events than the others keep.
    net.isolate("c2", true);
    let node = net.node("h1");
    for request in 10..30 {
        net.propose(
            "h1",
            request,
            ControlOperation::AnnounceRestart {
                node,
                grace: seconds(30),
            },
        );
        net.run(Duration::from_millis(50));
    }
    net.run(seconds(1));
    net.isolate("c2", false);
    net.run(seconds(4));
    for name in ["v3", "c1"] {
        net.kill(name);
        net.run(seconds(5));
        net.restart(name);
        net.run(seconds(2));
    }
    let mut sent = net.sent_frames.take().expect("it was set above");
    sent.retain(|(channel, bytes)| {
        NodeFrame::decode(bytes, *channel).is_ok_and(|frame| kind_of(&frame.message) != OTHER)
    });
    sent.extend(frames_of_a_large_join(&sent));
    sent.extend(frames_of_voters(&sent));
    sent.extend(frames_of_large_stores(&sent));
    sent.push(frame_of_a_recovery(&sent));
    sent
}

/// Frames that subscribers send if their stores are large, or many of them compare at once.
fn frames_of_large_stores(sent: &[(Channel, Bytes)]) -> Vec<(Channel, Bytes)> {
    let (channel, bytes) = sent.last().expect("the machines have sent frames");
    let header = NodeFrame::decode(bytes, *channel)
        .expect("machines send valid frames")
        .header;
    let hashes = |width: u32, bucket| LeafHashes {
        bucket,
        hashes: (0..width)
            .map(|hash| hash.wrapping_mul(0x9E37_79B9))
            .collect(),
    };
    let node = header.from;
    let version = ConfigVersion {
        node,
        seq: Seq(1),
        hash: Digest256([7; 32]),
    };
    let messages = [
        (
            Channel::Datagram,
            ConfigsMessage::Advertise {
                member: node,
                version,
                root: node,
            },
        ),
        (Channel::Datagram, ConfigsMessage::Busy),
        (
            Channel::Bulk,
            ConfigsMessage::LeafHashes {
                buckets: vec![hashes(8, 7)],
                rest: false,
            },
        ),
        (
            Channel::Bulk,
            ConfigsMessage::LeafHashes {
                buckets: vec![hashes(1, 1), hashes(16, 9), hashes(32, 63)],
                rest: true,
            },
        ),
    ];
    let frame = |(channel, message)| {
        (
            channel,
            NodeFrame {
                header,
                message: NodeMessage::Configs(message),
            }
            .encode(),
        )
    };
    messages.map(frame).to_vec()
}

/// A frame with which a voter tells that it continues the cluster alone.
fn frame_of_a_recovery(sent: &[(Channel, Bytes)]) -> (Channel, Bytes) {
    let (channel, bytes) = sent.last().expect("the machines have sent frames");
    let header = NodeFrame::decode(bytes, *channel)
        .expect("machines send valid frames")
        .header;
    let epoch = Epoch {
        generation: header.epoch.generation + 1,
        number: 1,
        tag: 77,
    };
    let address = SocketAddr::from(([127, 0, 0, 1], 6550));
    let recovery = Recovery {
        cluster: header.cluster.expect("the sender is a member"),
        epoch,
        last: header.index,
        kept_until: [(GroupId::CONTROL, Timestamp(1_800_000_000_000))].into(),
        voter: keys_of("v1").public(),
        addresses: vec![address],
        lost_voters: vec![(keys_of("v2").public(), address)],
        new_ca: None,
    };
    let signed = Box::new(SignedRecovery::sign(recovery, &keys_of("recovery")));
    (
        Channel::Ordered,
        NodeFrame {
            header,
            message: NodeMessage::Admission(AdmissionMessage::NewGeneration(signed)),
        }
        .encode(),
    )
}

/// Frames that are sent if a cluster snapshot is too large for one frame, and between
/// neighborhoods.
fn frames_of_a_large_join(sent: &[(Channel, Bytes)]) -> Vec<(Channel, Bytes)> {
    let granted = sent
        .iter()
        .filter_map(|(channel, bytes)| NodeFrame::decode(bytes, *channel).ok())
        .find_map(|frame| match frame.message {
            NodeMessage::Admission(AdmissionMessage::Granted { snapshot, .. }) => {
                Some((frame.header, snapshot))
            }
            _ => None,
        });
    let (header, snapshot) = granted.expect("a node has joined");
    let position = snapshot.cluster_state.position();
    let bytes = Bytes::from(codec::encode(&snapshot));
    let total = bytes.len() as u32;
    let half = bytes.len() / 2;
    let messages = [
        AdmissionMessage::SnapshotChunk {
            position,
            total,
            offset: 0,
            bytes: bytes.slice(..half),
        },
        AdmissionMessage::SnapshotChunkRequest {
            position,
            offset: half as u32,
        },
        AdmissionMessage::SnapshotChunk {
            position,
            total,
            offset: half as u32,
            bytes: bytes.slice(half..),
        },
    ];
    let messages = messages
        .into_iter()
        .map(|message| (Channel::Bulk, NodeMessage::Admission(message)));
    messages
        .chain(between_neighborhoods())
        .map(|(channel, message)| (channel, NodeFrame { header, message }.encode()))
        .collect()
}

/// Messages between members of different neighborhoods.
fn between_neighborhoods() -> [(Channel, NodeMessage); 2] {
    let node = NodeId::new(1, 77);
    let neighborhood = NeighborhoodId(3);
    let hint = PeerHint {
        node,
        key: PublicKey([7; 32]),
        addresses: vec![SocketAddr::from(([127, 0, 0, 1], 6550))],
        neighborhood,
    };
    let sample = MembershipMessage::PeerSample {
        members: vec![hint],
        reply_wanted: true,
    };
    [
        sample,
        MembershipMessage::NeighborhoodKeepalive { neighborhood },
    ]
    .map(|message| (Channel::Datagram, NodeMessage::Membership(message)))
}

/// Frames that voters send if a snapshot is too large for one frame, or a member does not respond.
fn frames_of_voters(sent: &[(Channel, Bytes)]) -> Vec<(Channel, Bytes)> {
    let offered = sent
        .iter()
        .filter_map(|(channel, bytes)| NodeFrame::decode(bytes, *channel).ok())
        .find_map(|frame| match frame.message {
            NodeMessage::Control(ControlGroupMessage::SnapshotChunk(chunk)) => {
                Some((frame.header, chunk))
            }
            _ => None,
        });
    let (header, first) = offered.expect("a node has become a voter");
    let half = first.bytes.len() / 2;
    let rest = SnapshotChunk {
        head: Bytes::new(),
        offset: half as u64,
        bytes: first.bytes.slice(half..),
        ..first.clone()
    };
    let messages = [
        ControlGroupMessage::SnapshotChunk(SnapshotChunk {
            bytes: first.bytes.slice(..half),
            ..first.clone()
        }),
        ControlGroupMessage::SnapshotChunkRequest(SnapshotChunkRequest {
            digest: first.digest,
            offset: half as u64,
        }),
        ControlGroupMessage::SnapshotChunk(rest),
    ];
    let reports = [
        MembershipMessage::ProbeRequest {
            suspect: header.from,
        },
        MembershipMessage::NotFollowing {
            nodes: vec![header.from],
        },
    ];
    let messages = messages
        .into_iter()
        .map(NodeMessage::Control)
        .chain(reports.into_iter().map(NodeMessage::Membership));
    messages
        .map(|message| (Channel::Bulk, NodeFrame { header, message }.encode()))
        .collect()
}

#[test]
#[expect(clippy::disallowed_methods, reason = "REWRITE=1 writes the corpus")]
fn the_corpus_has_every_kind_of_message() {
    let frames = read();
    let kind = |frame: &CorpusFrame| {
        kind_of(
            &NodeFrame::decode(&frame.bytes, frame.channel)
                .expect("a valid frame")
                .message,
        )
    };
    let mut kinds: Vec<&str> = frames.iter().map(kind).collect();
    kinds.dedup();
    assert_eq!(kinds, KINDS);
    if std::env::var_os("REWRITE").is_some() {
        let hex = |bytes: &[u8]| {
            bytes
                .iter()
                .map(|byte| format!("{byte:02x}"))
                .collect::<String>()
        };
        let line = |frame: &CorpusFrame| {
            format!(
                "{} {:?} {}\n",
                kind(frame),
                frame.channel,
                hex(&frame.bytes)
            )
        };
        std::fs::create_dir_all(path().parent().expect("the path has a folder"))
            .expect("the folder is writable");
        std::fs::write(path(), frames.iter().map(line).collect::<String>())
            .expect("the corpus is writable");
    }
}
