//! Damaged and forged frames: the decoder and live machines never panic or leak memory, and the
//! cluster works afterwards.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::frame::{Channel, Header, VERSION};
use hivemind_core::ids::{BootNonce, Digest256, Index, NodeId, NodeName, Position, ProposalId};
use hivemind_core::keys::{Keys, Purpose};
use hivemind_core::machine::{MachineInput, Phase};
use hivemind_core::message::{AdmissionMessage, EventsMessage, MembershipMessage, ResumeResponse};
use hivemind_core::rng::Rng;
use hivemind_core::time::Timestamp;
use hivemind_core::wire::codec;
use hivemind_core::wire::command::{Outcome, Proposal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::{LeaveReason, VotingStatus};
use hivemind_core::wire::member_info::{JoinRequest, SignedJoin};
use hivemind_core::{ControlGroupMessage, NodeFrame, NodeMessage};
use protobuf::{Message as _, ProtobufEnum as _};

use super::frame_corpus::{self, CorpusFrame};
use super::frame_mutation::mutate;
use super::network::{Network, NodeKind, keys_of};

/// The number of damaged frames for the decoder.
const DECODED: usize = 800_000;
/// The number of batches for live machines, and of frames in each.
const BATCHES: usize = 800;
const BATCH: usize = 250;

#[test]
fn a_damaged_frame_is_an_error_or_a_valid_frame() {
    let corpus = frame_corpus::read();
    let mut rng = Rng::new(0xDEC0DE);
    let mut valid = 0;
    for round in 0..DECODED {
        let mut bytes = corpus[round % corpus.len()].bytes.to_vec();
        mutate(&mut bytes, &corpus, &mut rng);
        if let Ok(frame) = NodeFrame::decode(&bytes, Channel::Bulk) {
            valid += 1;
            assert_eq!(NodeFrame::decode(&frame.encode(), Channel::Bulk), Ok(frame));
        }
    }
    assert!(valid > DECODED / 50, "{valid}: too few are valid");
    assert!(valid < DECODED * 9 / 10, "{valid}: too few are damaged");
}

/// Three voters, a subscriber, a host, a node that waits to join, one that waits to resume, and the
/// attacker `mallory`.
struct Attack {
    net: Network,
    corpus: Vec<CorpusFrame>,
    rng: Rng,
    /// The header of the last frame that the attacker sent itself.
    header: Header,
}

const VOTERS: [&str; 3] = ["v1", "v2", "v3"];
const MEMBERS: [&str; 5] = ["v1", "v2", "v3", "c1", "h1"];

impl Attack {
    fn new(seed: u64) -> Attack {
        let mut net = Network::new();
        net.bootstrap("v1", NodeKind::Voter);
        for (name, kind) in [
            ("v2", NodeKind::Voter),
            ("v3", NodeKind::Voter),
            ("c1", NodeKind::Subscriber),
            ("h1", NodeKind::Host),
            ("mallory", NodeKind::Host),
            ("resuming", NodeKind::Host),
        ] {
            net.start(name, kind, &["v1"]);
            net.run(Duration::from_secs(2));
        }
        net.publish("h1", 1, "before");
        net.start("dead", NodeKind::Host, &["v1"]);
        net.kill("dead");
        net.start("joining", NodeKind::Host, &["dead"]);
        net.isolate("resuming", true);
        net.kill("resuming");
        net.restart("resuming");
        net.sent_frames = Some(Vec::new());
        net.run(Duration::from_secs(1));
        let phases: Vec<Option<Phase>> = ["mallory", "joining", "resuming"]
            .iter()
            .map(|name| net.phase(name))
            .collect();
        assert_eq!(
            phases,
            [
                Some(Phase::Member),
                Some(Phase::Joining),
                Some(Phase::Resuming)
            ]
        );
        assert!(
            VOTERS
                .iter()
                .all(|name| net.machine(name).status().voting_status == VotingStatus::Voter)
        );
        let mut attack = Attack {
            header: any_header(&mut net),
            net,
            corpus: frame_corpus::read(),
            rng: Rng::new(seed),
        };
        attack.update_header();
        attack
    }

    /// Copies the current header of the attacker from its own frames.
    fn update_header(&mut self) {
        let mallory = self.net.node("mallory");
        let frames = self.net.sent_frames.replace(Vec::new()).unwrap_or_default();
        let headers = frames
            .iter()
            .filter_map(|(channel, bytes)| NodeFrame::decode(bytes, *channel).ok())
            .map(|frame| frame.header);
        if let Some(header) = headers.filter(|header| header.from == mallory).last() {
            self.header = header;
        }
    }

    /// A damaged frame with the attacker's header. In half of the cases only the message is
    /// damaged.
    fn damaged_frame(&mut self) -> (Channel, Vec<u8>) {
        let frame = &self.corpus[self.rng.below(self.corpus.len() as u64) as usize];
        let channel = frame.channel;
        let message = NodeFrame::decode(&frame.bytes, channel)
            .expect("the corpus is valid")
            .message;
        let mut bytes = vec![VERSION];
        bytes.extend(codec::encode(&self.header));
        let mut body = codec::encode(&message);
        if self.rng.below(2) == 0 {
            mutate(&mut body, &self.corpus, &mut self.rng);
            bytes.extend(body);
        } else {
            bytes.extend(body);
            mutate(&mut bytes, &self.corpus, &mut self.rng);
        }
        (channel, bytes)
    }

    /// Delivers bytes from the attacker, or sometimes from a key that is not a member.
    fn send(&mut self, to: &str, channel: Channel, bytes: Vec<u8>) {
        let from = if self.rng.below(10) == 0 {
            "stranger"
        } else {
            "mallory"
        };
        self.deliver(from, to, channel, bytes.into());
    }

    /// Delivers bytes as if they came from the key of `from`.
    fn deliver(&mut self, from: &str, to: &str, channel: Channel, bytes: Bytes) {
        let peer = keys_of(from).0;
        let source = self
            .net
            .nodes
            .get(from)
            .unwrap_or(&self.net.nodes["mallory"])
            .address;
        self.net.handle(
            to,
            MachineInput::Received {
                peer,
                source,
                channel,
                bytes,
                queued_for: Duration::ZERO,
            },
        );
    }

    /// Takes the captured frames, and counts the responses to a ping with the token 77.
    fn count_pongs(&mut self) -> usize {
        let frames = self
            .net
            .sent_frames
            .take()
            .expect("the test captures frames");
        let frames = frames
            .iter()
            .filter_map(|(channel, bytes)| NodeFrame::decode(bytes, *channel).ok());
        frames
            .filter(|frame| {
                frame.message == NodeMessage::Membership(MembershipMessage::Pong { token: 77 })
            })
            .count()
    }

    /// Sends a batch of damaged frames to random targets, except those that `is_excluded`.
    fn send_batch(&mut self, targets: &[&str], is_excluded: impl Fn(&NodeFrame) -> bool) {
        for _ in 0..BATCH {
            let to = targets[self.rng.below(targets.len() as u64) as usize];
            let (channel, bytes) = self.damaged_frame();
            if !NodeFrame::decode(&bytes, channel).is_ok_and(|frame| is_excluded(&frame)) {
                self.send(to, channel, bytes);
            }
        }
        self.net.run(Duration::from_millis(5));
        self.update_header();
    }
}

fn any_header(net: &mut Network) -> Header {
    let mut frames = net.sent_frames.iter().flatten();
    frames
        .find_map(|(channel, bytes)| NodeFrame::decode(bytes, *channel).ok())
        .expect("members send frames")
        .header
}

/// Whether the attacker may send this frame, although it has a lasting effect: it ends a membership
/// or a join.
fn is_legitimate(frame: &NodeFrame, own: &Header) -> bool {
    let ends_membership = match &frame.message {
        NodeMessage::Admission(
            AdmissionMessage::ResumeResponse {
                answer: ResumeResponse::DuplicateId { .. } | ResumeResponse::NotAMember,
                ..
            }
            | AdmissionMessage::Refused { .. },
        ) => true,
        NodeMessage::Control(ControlGroupMessage::Forward(proposal)) => {
            matches!(proposal.command, ControlOperation::Leave { node, .. } if node == own.from)
        }
        // Raft trusts its voters. Another test covers this.
        NodeMessage::Control(ControlGroupMessage::Raft(_)) => true,
        _ => false,
    };
    // A frame of another start would look like a copy of the attacker's disk. The cluster would
    // stop the attacker.
    let is_from_another_start = frame.header.from == own.from && frame.header.boot != own.boot;
    ends_membership || is_from_another_start
}

/// The physical memory of this process, in KiB.
fn resident_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").expect("Linux has this file");
    let line = status
        .lines()
        .find_map(|line| line.strip_prefix("VmRSS:"))
        .expect("the file has this line");
    line.trim()
        .trim_end_matches(" kB")
        .parse()
        .expect("a number of KiB")
}

#[test]
fn a_cluster_works_after_a_member_sent_damaged_frames() {
    let mut attack = Attack::new(1);
    let timeouts_before = attack.net.run(Duration::from_secs(5));
    let before = resident_kib();
    let targets = ["v1", "v2", "v3", "c1", "h1", "joining", "resuming"];
    for _ in 0..BATCHES {
        let own = attack.header;
        attack.send_batch(&targets, |frame| is_legitimate(frame, &own));
    }
    let grown = resident_kib().saturating_sub(before);
    assert!(
        grown < 128 << 10,
        "{grown} KiB more after {} frames",
        BATCHES * BATCH
    );

    let net = &mut attack.net;
    net.sent_frames = None;
    net.run(Duration::from_secs(20));
    for name in MEMBERS {
        assert_eq!(net.phase(name), Some(Phase::Member), "{name}");
        assert!(
            net.machine(name).status().dropped_frames > 1_000,
            "{name} got too few frames"
        );
    }
    for (request, name) in MEMBERS.iter().enumerate() {
        let node = net.node(name);
        net.propose(
            name,
            100 + request as u64,
            ControlOperation::AnnounceRestart {
                node,
                grace: Duration::from_secs(1),
            },
        );
    }
    net.publish("h1", 99, "after");
    net.run(Duration::from_secs(3));
    for (request, name) in MEMBERS.iter().enumerate() {
        let outcome = net.outcome(name, 100 + request as u64);
        assert!(
            matches!(outcome, Some(Outcome::Committed { .. })),
            "{name}: {outcome:?}"
        );
    }
    let positions: Vec<_> = MEMBERS
        .iter()
        .map(|name| net.machine(name).status().position)
        .collect();
    assert!(
        positions.iter().all(|position| *position == positions[0]),
        "{positions:?}"
    );
    let view = net.machine("c1").view().expect("a member has a view");
    let body = view.configs[&net.node("h1")].config.sections[0]
        .body
        .clone();
    assert_eq!(body, "after", "the subscriber holds the latest config");
    let timeouts_after = net.run(Duration::from_secs(5));
    assert!(
        timeouts_after < timeouts_before * 3 / 2,
        "{timeouts_before} timeouts in 5 s before, {timeouts_after} after: timers leak"
    );
}

/// A Raft message from the voter `from`, with some impossible values.
fn raft_message(attack: &mut Attack, from: &str, to: &str) -> Vec<u8> {
    let status = attack.net.machine(to).status();
    let rng = &mut attack.rng;
    let raft_of = |frame: &CorpusFrame| match NodeFrame::decode(&frame.bytes, frame.channel)
        .expect("the corpus is valid")
        .message
    {
        NodeMessage::Control(ControlGroupMessage::Raft(bytes)) => {
            raft::eraftpb::Message::parse_from_bytes(&bytes).ok()
        }
        _ => None,
    };
    let known: Vec<raft::eraftpb::Message> = attack.corpus.iter().filter_map(raft_of).collect();
    let mut message = known[rng.below(known.len() as u64) as usize].clone();
    let kinds = raft::eraftpb::MessageType::values();
    if rng.below(2) == 0 {
        message.set_msg_type(kinds[rng.below(kinds.len() as u64) as usize]);
    }
    let mut change = |number: u64| match rng.below(6) {
        0 => number + 1,
        1 => number.saturating_sub(rng.below(4)),
        2 => rng.below(40),
        _ => number,
    };
    message.term = change(status.term);
    message.index = change(message.index);
    message.log_term = change(message.log_term);
    message.commit = change(message.commit);
    message.reject_hint = change(message.reject_hint);
    message.reject ^= change(0) == 1;
    message.to = attack.net.node(to).as_u64();
    message.from = attack.net.node(from).as_u64();
    message
        .write_to_bytes()
        .expect("writing to memory succeeds")
}

fn dropped_by_followers(attack: &Attack) -> u64 {
    VOTERS[1..]
        .iter()
        .map(|name| attack.net.machine(name).status().dropped_frames)
        .sum()
}

/// Raft trusts its voters, so a malicious voter can damage the group. But it cannot make a node
/// panic.
#[test]
fn forged_raft_messages_of_a_voter_cause_no_panic() {
    for seed in 0..4 {
        let mut attack = Attack::new(seed);
        let mut dropped_frames = 0;
        for round in 0..4_000 {
            let to = VOTERS[1 + round % 2];
            // A voter leaves the group if the leader contradicts its committed entries. No further
            // message would reach raft-rs.
            if attack.net.phase(to) != Some(Phase::Member) {
                dropped_frames += dropped_by_followers(&attack);
                attack = Attack {
                    rng: attack.rng,
                    ..Attack::new(seed)
                };
            }
            let mut bytes = raft_message(&mut attack, "v1", to);
            if attack.rng.below(3) == 0 {
                mutate(&mut bytes, &attack.corpus, &mut attack.rng);
            }
            let header = Header {
                from: attack.net.node("v1"),
                boot: BootNonce(u64::MAX),
                ..attack.header
            };
            let frame = NodeFrame {
                header,
                message: NodeMessage::Control(ControlGroupMessage::Raft(bytes.into())),
            };
            attack.deliver("v1", to, Channel::Ordered, frame.encode());
            if round % 100 == 0 {
                attack.net.run(Duration::from_millis(20));
            }
        }
        dropped_frames += dropped_by_followers(&attack);
        assert!(
            (500..3_500).contains(&dropped_frames),
            "{dropped_frames} of 4000 were dropped, the others reached raft-rs"
        );
    }
}

#[test]
fn a_member_that_claims_the_highest_index_has_no_effect() {
    let mut attack = Attack::new(1);
    let index = Index(u64::MAX);
    let mut header = Header {
        index,
        ..attack.header
    };
    header.epoch.number = 0;
    let position = Position {
        epoch: header.epoch,
        index,
        chain: Digest256([7; 32]),
    };
    let claims = [
        NodeMessage::Admission(AdmissionMessage::Resume { position }),
        NodeMessage::Events(EventsMessage::Pull { after: position }),
        NodeMessage::Events(EventsMessage::Compacted { floor: index }),
        NodeMessage::Membership(MembershipMessage::Ping { token: u64::MAX }),
    ];
    for message in claims {
        let bytes = NodeFrame { header, message }.encode().to_vec();
        for name in MEMBERS {
            attack.send(name, Channel::Ordered, bytes.clone());
        }
        attack.net.run(Duration::from_secs(2));
    }
    assert!(
        MEMBERS
            .iter()
            .all(|name| attack.net.phase(name) == Some(Phase::Member))
    );
}

#[test]
fn a_key_joins_only_once_at_a_time() {
    let mut attack = Attack::new(1);
    let keys = keys_of("stranger");
    let before = attack
        .net
        .machine("c1")
        .status()
        .position
        .expect("a member")
        .index;
    for nonce in 0..500 {
        let request = JoinRequest {
            nonce,
            name: NodeName::new("stranger").unwrap(),
            key: keys.0,
            addresses: vec![],
            roles: vec![],
            voter_eligible: false,
            features: hivemind_core::wire::feature::known(),
            previous: None,
        };
        let signature = keys.sign(&Purpose::Join.digest(&codec::encode(&request)));
        let message = NodeMessage::Admission(AdmissionMessage::Join(Box::new(SignedJoin {
            request,
            signature,
        })));
        let header = Header {
            cluster: None,
            from: NodeId::NONE,
            ..attack.header
        };
        attack.deliver(
            "stranger",
            "c1",
            Channel::Ordered,
            NodeFrame { header, message }.encode(),
        );
    }
    attack.net.run(Duration::from_secs(1));
    let after = attack
        .net
        .machine("c1")
        .status()
        .position
        .expect("a member")
        .index;
    assert_eq!(after, before.next(), "one join is committed");
}

#[test]
fn only_voters_report_the_outcome_of_a_proposal() {
    let mut attack = Attack::new(1);
    for name in VOTERS {
        attack.net.isolate(name, true);
    }
    let node = attack.net.node("h1");
    attack.net.propose(
        "h1",
        7,
        ControlOperation::Leave {
            node,
            reason: LeaveReason::Requested,
        },
    );
    let frames = attack.net.sent_frames.take().expect("it was set above");
    let forwarded = frames
        .iter()
        .filter_map(|(channel, bytes)| NodeFrame::decode(bytes, *channel).ok())
        .find_map(|frame| match frame.message {
            NodeMessage::Control(ControlGroupMessage::Forward(proposal)) => Some(proposal.id),
            _ => None,
        });
    let id = forwarded.expect("the host forwards its proposal to a voter");
    let position = attack
        .net
        .machine("h1")
        .status()
        .position
        .expect("a member");
    let message = NodeMessage::Control(ControlGroupMessage::Outcome {
        id,
        outcome: Outcome::Committed { position },
    });
    attack.deliver(
        "mallory",
        "h1",
        Channel::Ordered,
        NodeFrame {
            header: attack.header,
            message,
        }
        .encode(),
    );
    assert_eq!(attack.net.outcome("h1", 7), None);
    assert_eq!(
        attack.net.phase("h1"),
        Some(Phase::Member),
        "it has not left"
    );
}

/// The new member joined while this node was isolated. Without a response, it would report this
/// node as failed.
#[test]
fn a_node_answers_the_ping_of_a_member_that_it_does_not_know_yet() {
    let mut attack = Attack::new(1);
    let index = attack
        .net
        .machine("h1")
        .status()
        .position
        .expect("a member")
        .index;
    let new_member = NodeId::new(attack.header.from.generation(), 1000);
    let mut count_pongs = |index| {
        attack.net.sent_frames = Some(Vec::new());
        let message = NodeMessage::Membership(MembershipMessage::Ping { token: 77 });
        let bytes = NodeFrame {
            header: Header {
                from: new_member,
                index,
                ..attack.header
            },
            message,
        }
        .encode();
        attack.deliver("new-member", "h1", Channel::Datagram, bytes);
        attack.count_pongs()
    };
    assert_eq!(count_pongs(index.next()), 1);
    assert_eq!(
        count_pongs(index),
        0,
        "this node knows all members up to this index"
    );
}

/// After a mass restart, some nodes have no cache, and the others probe them.
#[test]
fn a_node_that_knows_no_other_member_answers_pings() {
    let mut attack = Attack::new(1);
    attack.net.kill("h1");
    attack.net.isolate("h1", true);
    let mut disk = attack.net.disk("h1");
    disk.lose_cache();
    attack.net.replace_disk("h1", disk);
    attack.net.restart("h1");
    attack.net.run(Duration::from_secs(1));
    assert_eq!(attack.net.phase("h1"), Some(Phase::Resuming));
    attack.net.sent_frames = Some(Vec::new());
    let bytes = NodeFrame {
        header: attack.header,
        message: NodeMessage::Membership(MembershipMessage::Ping { token: 77 }),
    }
    .encode();
    attack.deliver("mallory", "h1", Channel::Datagram, bytes);
    assert_eq!(attack.count_pongs(), 1);
}

/// The join of a node is committed, but it does not know its new id yet. Others already probe it.
#[test]
fn a_member_without_an_id_is_recognized_by_its_key() {
    let mut attack = Attack::new(1);
    let mut dropped_frames = |from: &str| {
        let before = attack.net.machine("c1").status().dropped_frames;
        let message = NodeMessage::Membership(MembershipMessage::Pong { token: 77 });
        let bytes = NodeFrame {
            header: Header {
                from: NodeId::NONE,
                cluster: None,
                ..attack.header
            },
            message,
        }
        .encode();
        attack.deliver(from, "c1", Channel::Datagram, bytes);
        attack.net.machine("c1").status().dropped_frames - before
    };
    assert_eq!(dropped_frames("h1"), 0);
    assert_eq!(dropped_frames("stranger"), 1);
}

#[test]
fn a_wrong_clock_of_one_member_does_not_change_the_time_of_commands() {
    let mut attack = Attack::new(1);
    let id = ProposalId {
        node: attack.header.from,
        boot: attack.header.boot,
        counter: 1 << 40,
    };
    let node = attack.header.from;
    let grace = Duration::from_secs(30);
    let proposal = Proposal {
        id,
        time: Timestamp(u64::MAX),
        command: ControlOperation::AnnounceRestart { node, grace },
    };
    let bytes = NodeFrame {
        header: attack.header,
        message: NodeMessage::Control(ControlGroupMessage::Forward(proposal)),
    }
    .encode();
    attack.deliver("mallory", "v1", Channel::Ordered, bytes);
    // The attacker's machine knows nothing of this restart, and soon ends it.
    let mut until = None;
    attack.net.run_checked(Duration::from_secs(1), |net| {
        until = until.or_else(|| {
            net.machine("h1")
                .view()?
                .cluster_state
                .restarting_until(node)
        });
    });
    let until = until.expect("the command was committed");
    assert!(
        until < Timestamp(2_000_000),
        "{until:?}: the restart would never expire"
    );
}
