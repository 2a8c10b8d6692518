//! Members that are busy, or that only some others reach, stay members.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::frame::Channel;
use hivemind_core::machine::MachineInput;

use super::network::{Network, NodeKind};

const HOSTS: [&str; 5] = ["h1", "h2", "h3", "h4", "h5"];

/// The leader v1, and five hosts.
fn cluster() -> Network {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    HOSTS
        .into_iter()
        .for_each(|host| net.start(host, NodeKind::Host, &["v1"]));
    net.run(Duration::from_secs(5));
    assert_eq!(members(&net), 6);
    net
}

fn members(net: &Network) -> usize {
    net.machine("v1")
        .view()
        .expect("it has a view")
        .cluster_state
        .members()
        .len()
}

#[test]
fn a_member_that_only_the_leader_reaches_stays() {
    let mut net = cluster();
    for other in &HOSTS[..4] {
        net.cut_link(other, "h5", true);
        net.cut_link("h5", other, true);
    }
    net.run(Duration::from_secs(60));
    assert_eq!(members(&net), 6);
    net.cut_link("h5", "v1", true);
    net.run(Duration::from_secs(10));
    assert_eq!(members(&net), 5, "the leader does not reach it any more");
}

#[test]
fn a_member_stays_while_no_ping_can_leave_the_others() {
    let mut net = cluster();
    let peer = net.nodes["h5"].keys.0;
    net.kill("h5");
    for _ in 0..100 {
        ["v1", "h1", "h2", "h3", "h4"]
            .into_iter()
            .for_each(|name| net.handle(name, MachineInput::Unsent { peer }));
        net.run(Duration::from_millis(100));
    }
    assert_eq!(members(&net), 6);
    net.run(Duration::from_secs(10));
    assert_eq!(members(&net), 5);
}

#[test]
fn a_member_without_an_answer_to_connection_attempts_is_removed() {
    let mut net = cluster();
    let peer = net.nodes["h5"].keys.0;
    net.kill("h5");
    for round in 0..100 {
        for name in ["v1", "h1", "h2", "h3", "h4"] {
            net.handle(name, MachineInput::Unsent { peer });
            if round % 30 == 29 {
                net.handle(name, MachineInput::DialUnanswered { peer });
            }
        }
        net.run(Duration::from_millis(100));
    }
    assert_eq!(members(&net), 5);
}

#[test]
fn nodes_that_read_their_frames_late_remove_no_member() {
    let mut net = cluster();
    let peer = net.nodes["h1"].keys.0;
    let source = net.nodes["h1"].address;
    net.kill("h5");
    for _ in 0..100 {
        for name in ["v1", "h1", "h2", "h3", "h4"] {
            let waited = Duration::from_secs(1);
            net.handle(
                name,
                MachineInput::Received {
                    peer,
                    source,
                    channel: Channel::Datagram,
                    bytes: Bytes::from_static(b"x"),
                    queued_for: waited,
                },
            );
        }
        net.run(Duration::from_millis(100));
    }
    assert_eq!(members(&net), 6, "its answers may wait in their inboxes");
    net.run(Duration::from_secs(10));
    assert_eq!(members(&net), 5);
}
