//! What a linearizable read costs, and which messages may confirm it.

use std::time::Duration;

use hivemind_types::ids::{NodeId, ProposalId};
use hivemind_types::wire::codec;
use protobuf::Message as _;
use raft::eraftpb::{self, MessageType};

use super::network::{Network, V1, V2, V3, V4, raft};
use crate::protocol::node_message::{ControlGroupMessage, NodeMessage};

/// Far below the time after which a read is retried.
const SOON: Duration = Duration::from_millis(20);

/// The voters have the feature `v0-1-3`, and the leader has timed its followers.
fn settled(voters: u64) -> Network {
    let mut net = Network::of_voters(1, voters);
    // A first comparison of the replicas would add its own messages.
    net.run(Duration::from_secs(3));
    recipients_of_read(&mut net, V1);
    net
}

/// Completes a read. Returns the recipient of each message that it has caused.
fn recipients_of_read(net: &mut Network, reader: NodeId) -> Vec<NodeId> {
    net.log = Some(Vec::new());
    let id = net.read(reader);
    net.run(SOON);
    assert!(
        matches!(net.node(reader).reads.get(&id), Some(Some(_))),
        "{}",
        net.last_lines()
    );
    let is_regular = |message: &NodeMessage| {
        let NodeMessage::Control(message) = message else {
            return true;
        };
        let heartbeats = [MessageType::MsgHeartbeat, MessageType::MsgHeartbeatResponse];
        raft(message).is_some_and(|raft| {
            heartbeats.contains(&raft.get_msg_type()) && raft.context.is_empty()
        })
    };
    net.sent()
        .filter(|(_, _, message)| !is_regular(message))
        .map(|(_, to, _)| to)
        .collect()
}

/// Gives the leader a read of a follower, after `alter` has changed it. Returns whether the leader
/// confirms it without further messages.
pub(super) fn is_confirmed_at_once(
    net: &mut Network,
    id: ProposalId,
    alter: impl FnOnce(&mut eraftpb::Message),
) -> bool {
    let mut request = eraftpb::Message {
        from: id.node.as_u64(),
        to: V1.as_u64(),
        ..eraftpb::Message::default()
    };
    request.set_msg_type(MessageType::MsgReadIndex);
    request.term = net.control(V1).term();
    request.index = net.control(V1).group.last_index();
    request.context = codec::encode(&id).into();
    alter(&mut request);
    net.log = Some(Vec::new());
    net.deliver(
        NodeId::from_u64(request.from),
        V1,
        ControlGroupMessage::Raft(request.write_to_bytes().unwrap().into()),
    );
    net.sent().any(|(_, _, message)| {
        matches!(
            message,
            NodeMessage::Control(ControlGroupMessage::ReadIndexResponse { index: Some(_), .. })
        )
    })
}

#[test]
fn a_read_takes_two_messages_for_each_follower_that_a_quorum_needs() {
    for (voters, messages) in [(1, 0), (3, 2), (5, 4)] {
        let mut net = settled(voters);
        for reader in net.ids() {
            assert_eq!(
                recipients_of_read(&mut net, reader).len(),
                messages,
                "at {reader} of {voters}"
            );
        }
    }
}

#[test]
fn a_silent_follower_delays_only_one_read_and_is_asked_again_later() {
    let mut net = settled(3);
    assert_eq!(recipients_of_read(&mut net, V1), [V2, V1]);
    net.cut.insert((V1, V2));
    assert_eq!(recipients_of_read(&mut net, V1), [V2, V2, V3, V1]);
    assert_eq!(recipients_of_read(&mut net, V1), [V3, V1]);
    net.cut.clear();
    assert!((0..200).any(|_| recipients_of_read(&mut net, V1) == [V2, V1]));
}

#[test]
fn the_request_of_a_follower_confirms_no_other_read() {
    let mut net = settled(3);
    net.partition(&[V1], &[V2, V3]);
    let id = net.id(V2);
    let before = net.read(V1);
    assert!(is_confirmed_at_once(&mut net, id, |_| {}));
    let after = net.read(V1);
    net.run(SOON);
    for read in [before, after] {
        assert_eq!(
            net.node(V1).reads.get(&read),
            None,
            "the request may be older than this read"
        );
    }
}

#[test]
fn only_a_whole_voter_of_the_same_term_confirms_its_own_read() {
    let mut net = Network::of(1, 4, super::with_voters(3));
    let id = net.id(V2);
    assert!(!is_confirmed_at_once(&mut net, id, |request| request
        .term +=
        1));
    assert!(!is_confirmed_at_once(&mut net, id, |request| request
        .term -=
        1));
    assert!(
        !is_confirmed_at_once(&mut net, id, |request| request.index -= 1),
        "it has forgotten an entry"
    );
    assert!(
        !is_confirmed_at_once(&mut net, id, |request| request.from = V3.as_u64()),
        "it is the read of another node"
    );
    let of_member = net.id(V4);
    assert!(!is_confirmed_at_once(&mut net, of_member, |_| {}));
    assert!(is_confirmed_at_once(&mut net, id, |_| {}));
}
