//! Tests that nodes outside the Raft group, and voters with one-way connections, cannot disturb the
//! group.

use std::time::Duration;

use bytes::Bytes;
use hivemind_types::ids::NodeId;
use hivemind_types::wire::command::Outcome;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::LeaveReason;
use protobuf::Message as _;
use raft::eraftpb::{Message, MessageType};

use super::network::{Network, V1, V2, V3, V4};
use crate::protocol::node_message::ControlGroupMessage;

const LONG: Duration = Duration::from_secs(10);

fn of(count: u64) -> Network {
    Network::of(1, count, super::with_voters(3))
}

fn forged_message(kind: MessageType, from: NodeId, to: NodeId, term: u64) -> ControlGroupMessage {
    let mut forged_message = Message {
        from: from.as_u64(),
        to: to.as_u64(),
        term,
        index: 9,
        log_term: 1,
        ..Message::default()
    };
    forged_message.set_msg_type(kind);
    if kind == MessageType::MsgRequestVote {
        forged_message.context = Bytes::from_static(b"CampaignTransfer");
    }
    ControlGroupMessage::Raft(forged_message.write_to_bytes().unwrap().into())
}

const FORGED_TYPES: [MessageType; 5] = [
    MessageType::MsgAppend,
    MessageType::MsgHeartbeat,
    MessageType::MsgRequestVote,
    MessageType::MsgRequestPreVote,
    MessageType::MsgAppendResponse,
];

/// Sends forged messages with various terms, and checks that they have no effect.
fn send_forged_messages(net: &mut Network, sender: NodeId, to: NodeId) {
    let before = (
        net.control(to).term(),
        net.control(to).leader(),
        net.dropped_frames(to),
    );
    for kind in FORGED_TYPES {
        for term in [before.0, before.0 + 1, (1 << 60) - 1, u64::MAX] {
            net.deliver(sender, to, forged_message(kind, sender, to, term));
        }
    }
    let forged_count = FORGED_TYPES.len() * 4;
    assert_eq!(
        (
            net.control(to).term(),
            net.control(to).leader(),
            net.dropped_frames(to)
        ),
        (before.0, before.1, before.2 + forged_count)
    );
}

#[test]
fn terms_from_ordinary_members_are_ignored() {
    let mut net = of(5);
    for to in [V1, V2, V3] {
        send_forged_messages(&mut net, V4, to);
    }
    net.run(Duration::from_secs(3));
    assert_eq!((net.leader(), net.control(V1).term()), (Some(V1), 2));
}

#[test]
fn a_new_learner_only_accepts_messages_from_known_voters() {
    let mut net = of(4);
    net.partition(&[V4], &[V2, V3]);
    net.propose(V1, ControlOperation::AddVoter { node: V4 });
    net.until(LONG, "v4 has a control plane", |net| {
        net.node(V4).control.is_some()
    });
    assert!(
        net.control(V4).cluster_state().is_none(),
        "v4 waits for its snapshot"
    );
    let joined = net.join("v5");
    send_forged_messages(&mut net, joined, V4);
    net.cut.clear();
    net.until(LONG, "v4 votes", |net| net.voters(V1) == [V1, V2, V3, V4]);
}

#[test]
fn a_removed_voter_cannot_disturb_the_group_with_elections() {
    let mut net = of(4);
    net.partition(&[V3], &[V1, V2, V4]);
    let outcome = net.propose_and_wait(
        V1,
        ControlOperation::Leave {
            node: V3,
            reason: LeaveReason::Requested,
        },
    );
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    let term = net.control(V1).term();
    let own = net.control(V3).term();
    net.cut.clear();
    let dropped_frames = net.dropped_frames(V1);
    net.run(Duration::from_secs(60));
    assert!(
        net.dropped_frames(V1) > dropped_frames + 10,
        "v3 starts elections"
    );
    assert_eq!(
        (net.leader(), net.control(V1).term(), net.control(V3).term()),
        (Some(V1), term, own)
    );
    let cluster_state = net.cluster_state(V1).clone();
    net.with(V3, |host, _| {
        host.control.as_mut().unwrap().handle_view(&cluster_state)
    });
    assert!(
        net.node(V3).removed,
        "it learns of its removal from its view"
    );
    let dropped_frames = net.dropped_frames(V1);
    net.run(Duration::from_secs(10));
    assert_eq!(
        net.dropped_frames(V1),
        dropped_frames,
        "it no longer starts elections"
    );
}

#[test]
fn a_voter_that_receives_nothing_does_not_disturb_the_group() {
    // As at Cloudflare on 2 November 2020: a switch dropped one direction, and a member started
    // elections forever.
    let mut net = of(3);
    for from in [V1, V2] {
        net.cut.insert((from, V3));
    }
    net.run(Duration::from_secs(60));
    assert_eq!(
        (net.leader(), net.control(V1).term(), net.control(V3).term()),
        (Some(V1), 2, 2)
    );
    net.cut.clear();
    net.run(Duration::from_secs(2));
    assert_eq!(
        (net.control(V3).leader(), net.control(V1).term()),
        (Some(V1), 2)
    );
}

#[test]
fn a_voter_that_only_misses_the_leader_does_not_disturb_the_group() {
    let mut net = of(3);
    net.partition(&[V1], &[V3]);
    net.run(Duration::from_secs(60));
    assert_eq!(
        (net.leader(), net.control(V1).term()),
        (Some(V1), 2),
        "v2 follows the leader and does not vote"
    );
}

#[test]
fn a_leader_that_receives_nothing_is_replaced_once() {
    let mut net = of(3);
    for from in [V2, V3] {
        net.cut.insert((from, V1));
    }
    net.until(
        Duration::from_secs(5),
        "another node is the leader",
        |net| net.leader().is_some_and(|leader| leader != V1),
    );
    let leader = net.leader();
    let term = net.control(V2).term();
    net.run(Duration::from_secs(60));
    assert_eq!((net.leader(), net.control(V2).term()), (leader, term));
    assert!(!net.control(V1).is_leader());
}

#[test]
fn a_disconnected_voter_learns_of_new_voters_from_its_view() {
    let mut net = of(5);
    let v5 = NodeId::new(1, 5);
    net.partition(&[V3], &[V1, V2, V4, v5]);
    for gone in [V1, V2] {
        let through = net.leader().unwrap();
        net.propose_and_wait(
            through,
            ControlOperation::Leave {
                node: gone,
                reason: LeaveReason::Requested,
            },
        );
    }
    let leader = net.leader().unwrap();
    assert_eq!(net.voters(leader), [V3, V4, v5]);
    net.crash(V1);
    net.crash(V2);
    net.cut.clear();
    net.run(Duration::from_secs(3));
    assert!(
        net.dropped_frames(V3) > 0 && net.cluster_state(V3) != net.cluster_state(leader),
        "v3 does not know the new voters"
    );
    let cluster_state = net.cluster_state(leader).clone();
    net.with(V3, |host, _| {
        host.control.as_mut().unwrap().handle_view(&cluster_state)
    });
    net.until(LONG, "v3 has the latest state", |net| {
        net.control(V3).cluster_state() == net.control(leader).cluster_state()
    });
}

#[test]
fn a_member_that_an_unapplied_entry_adds_is_accepted() {
    let mut net = of(5);
    net.settings.control.voters = Some(4);
    net.until(LONG, "v3 has the entry", |net| {
        net.control(V3).group.is_added_by_log(V4)
    });
    assert!(
        !net.control(V3).group.is_in_configuration(V4),
        "v3 has not applied the entry yet"
    );
    let dropped_frames = net.dropped_frames(V3);
    let term = net.control(V3).term() + 1;
    net.deliver(
        V4,
        V3,
        forged_message(MessageType::MsgRequestPreVote, V4, V3, term),
    );
    assert_eq!(net.dropped_frames(V3), dropped_frames);
    let v5 = NodeId::new(1, 5);
    net.deliver(
        v5,
        V3,
        forged_message(MessageType::MsgRequestPreVote, v5, V3, term),
    );
    assert_eq!(
        net.dropped_frames(V3),
        dropped_frames + 1,
        "other members are still rejected"
    );
}
