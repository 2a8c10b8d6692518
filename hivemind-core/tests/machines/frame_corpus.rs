//! The corpus in `testdata/corpus/frames.txt`: some real frames of each kind of message, as input
//! for mutations. A line has the kind, the channel and the bytes. `REWRITE=1` captures new frames.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use hivemind_core::frame::{Channel, Frame};
use hivemind_core::ids::{
    Digest256, Epoch, GroupId, NeighborhoodId, NodeId, PublicKey, RequestId, Seq,
};
use hivemind_core::keys::Keys as _;
use hivemind_core::machine::MachineInput;
use hivemind_core::message::{
    AdmissionMessage, ConfigsMessage, ControlMessage, EventsMessage, MembershipMessage, Message,
    SnapshotChunk, SnapshotChunkRequest,
};
use hivemind_core::problem::{Finding, ProblemKind};
use hivemind_core::time::Timestamp;
use hivemind_core::wire::codec;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::host_config::{ConfigVersion, LeafHashes};
use hivemind_core::wire::member_info::PeerHint;
use hivemind_core::wire::recovery::{Recovery, SignedRecovery};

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
pub(crate) fn kind_of(message: &Message) -> &'static str {
    match message {
        Message::Admission(AdmissionMessage::Granted { .. }) => "admission.granted",
        Message::Admission(AdmissionMessage::Join(_)) => "admission.join",
        Message::Admission(
            AdmissionMessage::SnapshotChunk { .. } | AdmissionMessage::SnapshotChunkRequest { .. },
        ) => "admission.snapshot-chunk",
        Message::Admission(
            AdmissionMessage::RetryLater { .. }
            | AdmissionMessage::GrantExpired { .. }
            | AdmissionMessage::Redirect { .. },
        ) => "admission.retry-later",
        Message::Admission(AdmissionMessage::Refused { .. }) => "admission.refused",
        Message::Admission(AdmissionMessage::NewGeneration(_)) => "admission.new-generation",
        Message::Admission(AdmissionMessage::Resume { .. }) => "admission.resume",
        Message::Admission(AdmissionMessage::ResumeResponse { .. }) => "admission.resume-response",
        Message::Configs(ConfigsMessage::Advertise { .. }) => "configs.advertise",
        Message::Configs(ConfigsMessage::InSync { .. }) => "configs.in-sync",
        Message::Configs(ConfigsMessage::Batch { .. }) => "configs.batch",
        Message::Configs(ConfigsMessage::Busy) => "configs.busy",
        Message::Configs(ConfigsMessage::Compare { .. }) => "configs.compare",
        Message::Configs(ConfigsMessage::LeafHashes { .. }) => "configs.leaf-hashes",
        Message::Configs(ConfigsMessage::Offer { .. }) => "configs.offer",
        Message::Configs(ConfigsMessage::SeqRequest) => "configs.seq-request",
        Message::Configs(ConfigsMessage::Stored { .. }) => "configs.stored",
        Message::Configs(ConfigsMessage::Versions { .. }) => "configs.versions",
        Message::Configs(ConfigsMessage::Fetch { .. }) => "configs.fetch",
        Message::Control(ControlMessage::Forward(_)) => "control.forward",
        Message::Control(ControlMessage::Outcome { .. }) => "control.outcome",
        Message::Control(ControlMessage::Raft(_)) => "control.raft",
        Message::Control(ControlMessage::ReadIndex { .. }) => "control.read-index",
        Message::Control(ControlMessage::ReadIndexResponse { .. }) => "control.read-index-response",
        Message::Events(EventsMessage::Announce | EventsMessage::TryAnotherPeer) => {
            "events.announce"
        }
        Message::Control(
            ControlMessage::SnapshotChunk(_) | ControlMessage::SnapshotChunkRequest(_),
        ) => "control.snapshot-chunk",
        Message::Control(ControlMessage::NotInGroup { .. }) => "control.not-in-group",
        // Only other groups respond to queries.
        Message::Control(ControlMessage::Query { .. } | ControlMessage::Answer { .. }) => "group",
        Message::Group { .. } => "group",
        Message::Events(EventsMessage::Compacted { .. }) => "events.compacted",
        Message::Events(EventsMessage::Pull { .. }) => "events.pull",
        Message::Events(EventsMessage::Push(_)) => "events.push",
        Message::Events(EventsMessage::PullResponse(_)) => "events.pull-response",
        Message::Events(EventsMessage::ResyncRequest) => "events.resync-request",
        Message::Events(EventsMessage::Snapshot(_)) => "events.snapshot",
        Message::Membership(MembershipMessage::ProbeRequest { .. }) => "membership.probe-request",
        Message::Membership(MembershipMessage::NotFollowing { .. }) => "membership.not-following",
        Message::Membership(MembershipMessage::FailureReport { .. }) => "membership.failure-report",
        Message::Membership(
            MembershipMessage::PeerSample { .. } | MembershipMessage::NeighborhoodKeepalive { .. },
        ) => "membership.peer-sample",
        Message::Membership(MembershipMessage::Ping { .. } | MembershipMessage::Pong { .. }) => {
            "membership.ping-pong"
        }
        Message::Membership(MembershipMessage::Swim { .. }) => "membership.swim",
        Message::Problems(_) => "problems",
        Message::Runs(_) => "runs",
    }
}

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
        let frame = Frame::decode(&bytes, channel).expect("machines send valid frames");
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
    // The corpus has only the messages that the released type knows.
    sent.retain(|(channel, bytes)| Frame::decode(bytes, *channel).is_ok());
    sent.extend(frames_of_a_large_join(&sent));
    sent.extend(frames_of_voters(&sent));
    sent.extend(frames_of_large_stores(&sent));
    sent.push(frame_of_a_recovery(&sent));
    sent
}

/// Frames that subscribers send if their stores are large, or many of them compare at once.
fn frames_of_large_stores(sent: &[(Channel, Bytes)]) -> Vec<(Channel, Bytes)> {
    let (channel, bytes) = sent.last().expect("the machines have sent frames");
    let header = Frame::decode(bytes, *channel)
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
            Frame {
                header,
                message: Message::Configs(message),
            }
            .encode(),
        )
    };
    messages.map(frame).to_vec()
}

/// A frame with which a voter tells that it continues the cluster alone.
fn frame_of_a_recovery(sent: &[(Channel, Bytes)]) -> (Channel, Bytes) {
    let (channel, bytes) = sent.last().expect("the machines have sent frames");
    let header = Frame::decode(bytes, *channel)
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
        Frame {
            header,
            message: Message::Admission(AdmissionMessage::NewGeneration(signed)),
        }
        .encode(),
    )
}

/// Frames that are sent if a cluster snapshot is too large for one frame, and between
/// neighborhoods.
fn frames_of_a_large_join(sent: &[(Channel, Bytes)]) -> Vec<(Channel, Bytes)> {
    let granted = sent
        .iter()
        .filter_map(|(channel, bytes)| Frame::decode(bytes, *channel).ok())
        .find_map(|frame| match frame.message {
            Message::Admission(AdmissionMessage::Granted { snapshot, .. }) => {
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
        .map(|message| (Channel::Bulk, Message::Admission(message)));
    messages
        .chain(between_neighborhoods())
        .map(|(channel, message)| (channel, Frame { header, message }.encode()))
        .collect()
}

/// Messages between members of different neighborhoods.
fn between_neighborhoods() -> [(Channel, Message); 2] {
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
    .map(|message| (Channel::Datagram, Message::Membership(message)))
}

/// Frames that voters send if a snapshot is too large for one frame, or a member does not respond.
fn frames_of_voters(sent: &[(Channel, Bytes)]) -> Vec<(Channel, Bytes)> {
    let offered = sent
        .iter()
        .filter_map(|(channel, bytes)| Frame::decode(bytes, *channel).ok())
        .find_map(|frame| match frame.message {
            Message::Control(ControlMessage::SnapshotChunk(chunk)) => Some((frame.header, chunk)),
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
        ControlMessage::SnapshotChunk(SnapshotChunk {
            bytes: first.bytes.slice(..half),
            ..first.clone()
        }),
        ControlMessage::SnapshotChunkRequest(SnapshotChunkRequest {
            digest: first.digest,
            offset: half as u64,
        }),
        ControlMessage::SnapshotChunk(rest),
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
        .map(Message::Control)
        .chain(reports.into_iter().map(Message::Membership));
    messages
        .map(|message| (Channel::Bulk, Frame { header, message }.encode()))
        .collect()
}

#[test]
#[expect(clippy::disallowed_methods, reason = "REWRITE=1 writes the corpus")]
fn the_corpus_has_every_kind_of_message() {
    let frames = read();
    let kind = |frame: &CorpusFrame| {
        kind_of(
            &Frame::decode(&frame.bytes, frame.channel)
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
