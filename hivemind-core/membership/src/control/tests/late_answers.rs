//! Responses that arrive late must not confirm a later request.

use std::time::Duration;

use hivemind_types::ids::NodeId;
use raft::eraftpb::MessageType;

use super::network::{Network, V1, V2, V3, raft};
use crate::protocol::node_message::{ControlGroupMessage, NodeMessage};

/// The first response of a follower to the heartbeat of a read.
fn confirmation(net: &Network, follower: NodeId) -> ControlGroupMessage {
    let is_confirmation = |message: &ControlGroupMessage| {
        raft(message).is_some_and(|raft| {
            raft.get_msg_type() == MessageType::MsgHeartbeatResponse && !raft.context.is_empty()
        })
    };
    let found = net.sent().find_map(|(from, _, message)| match message {
        NodeMessage::Control(message) if from == follower && is_confirmation(message) => {
            Some(message.clone())
        }
        _ => None,
    });
    found.expect("the follower has answered")
}

#[test]
fn a_late_confirmation_of_a_repeated_read_does_not_confirm_a_later_read() {
    let mut net = Network::of_voters(1, 3);
    net.log = Some(Vec::new());
    // The followers confirm a read of v2, but their responses are on their way for a long time.
    net.cut.extend([(V2, V1), (V3, V1)]);
    let repeated = ControlGroupMessage::ReadIndex { id: net.id(V2) };
    net.deliver(V2, V1, repeated.clone());
    net.run(Duration::from_millis(5));
    let first = confirmation(&net, V2);
    let second = confirmation(&net, V3);
    // The leader pauses, and another one commits an event.
    net.pause(V1, Duration::from_secs(60));
    net.until(Duration::from_secs(10), "another voter leads", |net| {
        net.leader().is_some_and(|leader| leader != V1)
    });
    net.join("v4");
    assert!(net.control(V1).is_leader(), "it knows nothing of that");

    let later = net.read(V1);
    net.deliver(V2, V1, first);
    net.deliver(V2, V1, repeated);
    net.deliver(V3, V1, second);
    assert_eq!(
        net.node(V1).reads.get(&later),
        None,
        "no voter has confirmed the leader since the read began"
    );
}
