//! Sends messages that no correct node sends. They must be dropped, and nothing may panic.

use std::time::Duration;

use bytes::Bytes;
use hivemind_raft::StateMachine;
use hivemind_raft::message_validation::{self, Receiver};
use hivemind_types::ids::{BootNonce, ClusterId, Digest256, NodeId, NodeName, ProposalId};
use hivemind_types::keys::Keys as _;
use hivemind_types::rng::Rng;
use hivemind_types::settings::Settings;
use hivemind_types::testing::seeds::seeds;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::{Enrollment, SignedEnrollment};
use hivemind_types::wire::command::{Outcome, Proposal, Refusal};
use hivemind_types::wire::control_operation::ControlOperation;
use protobuf::Message as _;
use raft::eraftpb::{ConfState, Entry, EntryType, Message, MessageType, Snapshot};

use super::network::{self, Network, V1, V2, V3, key_of, request, signed};
use crate::fixture::FakeKeys;
use crate::protocol::frame::STREAM_LIMIT;
use crate::protocol::node_message::{ControlGroupMessage, NodeMessage};

const KINDS: [MessageType; 19] = [
    MessageType::MsgHup,
    MessageType::MsgBeat,
    MessageType::MsgPropose,
    MessageType::MsgAppend,
    MessageType::MsgAppendResponse,
    MessageType::MsgRequestVote,
    MessageType::MsgRequestVoteResponse,
    MessageType::MsgSnapshot,
    MessageType::MsgHeartbeat,
    MessageType::MsgHeartbeatResponse,
    MessageType::MsgUnreachable,
    MessageType::MsgSnapStatus,
    MessageType::MsgCheckQuorum,
    MessageType::MsgTransferLeader,
    MessageType::MsgTimeoutNow,
    MessageType::MsgReadIndex,
    MessageType::MsgReadIndexResp,
    MessageType::MsgRequestPreVote,
    MessageType::MsgRequestPreVoteResponse,
];

/// A number that often resembles a real index or term, and sometimes is extreme.
fn number(rng: &mut Rng) -> u64 {
    match rng.below(8) {
        0 => 0,
        1 => u64::MAX - rng.below(2),
        2 => 1 << rng.below(64),
        _ => rng.below(16),
    }
}

fn entry(rng: &mut Rng) -> Entry {
    let mut entry = Entry {
        index: number(rng),
        term: number(rng),
        ..Entry::default()
    };
    // A node stops at unknown data, so it is rare.
    entry.data = vec![0; usize::from(rng.below(64) == 0)].into();
    let kinds = [
        EntryType::EntryNormal,
        EntryType::EntryConfChange,
        EntryType::EntryConfChangeV2,
    ];
    entry.set_entry_type(kinds[usize::try_from(rng.below(3)).unwrap()]);
    entry
}

fn random(rng: &mut Rng, from: NodeId, to: NodeId) -> Message {
    let mut message = Message {
        from: from.as_u64(),
        to: to.as_u64(),
        ..Message::default()
    };
    message.set_msg_type(KINDS[usize::try_from(rng.below(19)).unwrap()]);
    message.term = number(rng);
    message.log_term = number(rng);
    message.index = number(rng);
    message.commit = number(rng);
    message.commit_term = number(rng);
    message.reject_hint = number(rng);
    message.reject = rng.below(2) == 0;
    if rng.below(4) == 0 {
        message.request_snapshot = number(rng);
        message.priority = i64::from_le_bytes(number(rng).to_le_bytes());
    }
    if rng.below(3) == 0 {
        // Consecutive entries pass more checks.
        let count = rng.below(4);
        let entries = (0..count).map(|offset| Entry {
            index: message.index.wrapping_add(offset + 1),
            term: message.log_term.max(1),
            ..entry(rng)
        });
        message.set_entries(entries.collect::<Vec<_>>().into());
    }
    if rng.below(8) == 0 {
        let mut snapshot = Snapshot::default();
        snapshot.mut_metadata().index = number(rng);
        snapshot.mut_metadata().term = number(rng);
        snapshot
            .mut_metadata()
            .set_conf_state(ConfState::from((vec![1, number(rng)], vec![to.as_u64()])));
        message.set_snapshot(snapshot);
    }
    message
}

fn wrap(message: &Message) -> ControlGroupMessage {
    ControlGroupMessage::Raft(message.write_to_bytes().unwrap().into())
}

#[test]
fn random_messages_from_a_voter_never_panic() {
    for seed in seeds(12) {
        let mut net = Network::of_voters(seed, 3);
        // v2 may stop the group or prevent agreement, but it must not cause a panic.
        net.node_mut(V2).is_malicious = true;
        let mut rng = Rng::new(seed);
        for round in 0..3000 {
            let (from, to) = if rng.below(2) == 0 {
                (V2, V1)
            } else {
                (V1, V2)
            };
            let message = random(&mut rng, from, to);
            net.deliver(from, to, wrap(&message));
            if round % 50 == 0 {
                net.run(Duration::from_millis(200));
            }
        }
    }
}

#[test]
fn altered_messages_never_panic() {
    for seed in seeds(12) {
        let mut net = Network::of_voters(seed, 3);
        net.node_mut(V2).is_malicious = true;
        let mut rng = Rng::new(seed);
        net.log = Some(Vec::new());
        for nonce in 0..20 {
            net.propose(V1, signed(request(&format!("a{nonce}"), nonce)));
            net.run(Duration::from_millis(20));
        }
        let sent: Vec<_> = net
            .sent()
            .map(|(from, to, message)| (from, to, message.clone()))
            .collect();
        for _ in 0..3000 {
            let (from, to, real) = &sent[usize::try_from(rng.below(sent.len() as u64)).unwrap()];
            let NodeMessage::Control(real) = real else {
                unreachable!("the control plane only sends its own messages")
            };
            let Some(mut message) = network::raft(real) else {
                continue;
            };
            match rng.below(6) {
                0 => message.term = number(&mut rng),
                1 => message.index = number(&mut rng),
                2 => message.log_term = number(&mut rng),
                3 => message.commit = number(&mut rng),
                4 => message.set_msg_type(KINDS[usize::try_from(rng.below(19)).unwrap()]),
                _ => message.reject = !message.reject,
            }
            net.deliver(*from, *to, wrap(&message));
        }
        net.run(Duration::from_secs(1));
    }
}

#[test]
fn invalid_bytes_are_dropped_and_counted() {
    let mut net = Network::of_voters(1, 3);
    let mut rng = Rng::new(1);
    for length in 0..600 {
        let bytes: Vec<u8> = (0..length)
            .map(|_| u8::try_from(rng.below(256)).unwrap())
            .collect();
        net.deliver(V2, V1, ControlGroupMessage::Raft(bytes.into()));
    }
    net.deliver(
        V2,
        V1,
        ControlGroupMessage::Raft(Bytes::from(vec![0x0b; STREAM_LIMIT])),
    );
    net.deliver(
        V2,
        V1,
        ControlGroupMessage::Raft(Bytes::from(vec![0; STREAM_LIMIT + 1])),
    );
    assert!(net.dropped_frames(V1) >= 600, "{}", net.dropped_frames(V1));
    assert_eq!(net.leader(), Some(V1));
}

#[test]
fn messages_from_former_members_or_with_a_false_sender_are_dropped() {
    let mut net = Network::of_voters(1, 3);
    let mut vote = Message {
        from: V2.as_u64(),
        to: V1.as_u64(),
        term: 99,
        index: 99,
        log_term: 99,
        ..Message::default()
    };
    vote.set_msg_type(MessageType::MsgRequestVote);
    vote.context = b"CampaignTransfer".to_vec().into();
    let term = net.control(V1).term();
    net.deliver(V3, V1, wrap(&vote));
    let joined = net.join("a");
    net.propose_and_wait(
        V1,
        ControlOperation::Leave {
            node: joined,
            reason: hivemind_types::wire::event::LeaveReason::Requested,
        },
    );
    vote.from = joined.as_u64();
    net.deliver(joined, V1, wrap(&vote));
    net.deliver(NodeId::NONE, V1, wrap(&vote));
    assert_eq!((net.dropped_frames(V1), net.control(V1).term()), (3, term));
}

#[test]
fn answers_from_a_node_that_is_not_a_voter_are_dropped() {
    let mut net = Network::of_voters(1, 3);
    let member = net.join("a");
    let id = net.id(V3);
    let read = net.read(V3);
    net.deliver(
        member,
        V3,
        ControlGroupMessage::ReadIndexResponse {
            id: read,
            index: Some(hivemind_types::ids::Index(0)),
            raft_index: 0,
        },
    );
    net.deliver(
        member,
        V3,
        ControlGroupMessage::Outcome {
            id,
            outcome: Outcome::OutcomeUnknown,
        },
    );
    assert_eq!(net.dropped_frames(V3), 2);
}

#[test]
fn an_entry_without_a_snapshot_is_rejected() {
    let mut append = Message {
        from: V1.as_u64(),
        to: V2.as_u64(),
        term: 1,
        commit: 1,
        ..Message::default()
    };
    append.set_msg_type(MessageType::MsgAppend);
    append.mut_entries().push(Entry {
        index: 1,
        term: 1,
        ..Entry::default()
    });
    let bytes = append.write_to_bytes().unwrap().into();
    let mut receiver = Receiver {
        node: V2,
        last_index: 0,
        leader: Some(V1),
        is_leader: false,
        is_writing: false,
    };
    assert!(
        message_validation::read(V1, &bytes, &receiver).is_err(),
        "there is no state to apply it to"
    );
    receiver.last_index = 1;
    assert!(message_validation::read(V1, &bytes, &receiver).is_ok());
}

#[test]
fn a_configuration_with_a_duplicate_voter_does_not_match() {
    let of = |nodes: &[NodeId]| {
        ConfState::from((
            nodes.iter().map(|node| node.as_u64()).collect::<Vec<_>>(),
            Vec::<u64>::new(),
        ))
    };
    let net = Network::of_voters(1, 3);
    let configuration = net
        .control(V1)
        .group
        .state()
        .expect("a voter has a state")
        .configuration();
    assert!(configuration.matches(&of(&[V3, V1, V2])));
    assert!(
        !configuration.matches(&of(&[V1, V1, V2])),
        "raft-rs would count only two voters"
    );
}

#[test]
fn an_enrollment_with_an_unknown_token_never_enters_the_log() {
    let mut net = Network::of_voters(1, 3);
    let before = net.control(V1).group.applied_index();
    let token = FakeKeys(key_of("made up"));
    let enrollment = Enrollment {
        cluster: ClusterId(7),
        token: token.public(),
        key: key_of("stranger"),
        name: NodeName::new("stranger").unwrap(),
        roles: Vec::new(),
        voter: false,
        channel: Digest256::default(),
    };
    let signed = SignedEnrollment::new(enrollment, &token, &FakeKeys(key_of("stranger")));
    let outcome = net.propose_and_wait(V2, ControlOperation::Enroll(signed.into()));
    assert!(
        matches!(outcome, Outcome::Refused(Refusal::NoSuchToken)),
        "{outcome:?}"
    );
    assert_eq!(
        net.control(V1).group.applied_index(),
        before,
        "the log is unchanged"
    );
}

#[test]
fn one_member_cannot_exhaust_the_pending_proposals() {
    let mut settings = Settings::default();
    settings.raft.max_proposals = 8;
    let mut net = Network::of(1, 3, settings);
    let member = net.join("a");
    net.partition(&[V1], &[V2, V3]);
    for counter in 0..100 {
        let id = ProposalId {
            node: member,
            boot: BootNonce(1),
            counter,
        };
        let command = ControlOperation::AnnounceRestart {
            node: member,
            grace: Duration::from_secs(1),
        };
        net.deliver(
            member,
            V1,
            ControlGroupMessage::Forward(Proposal {
                id,
                time: Timestamp(0),
                command,
            }),
        );
    }
    assert_eq!(
        net.control(V1).group.pending_proposals_from(member),
        2,
        "its share"
    );
}
