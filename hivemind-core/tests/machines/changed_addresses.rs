//! Nodes whose addresses change: a member that restarts without a leader, and a node whose seeds
//! change.

use std::net::SocketAddr;

use hivemind_core::machine::Phase;

use super::network::{Network, NodeKind, seconds};

#[test]
fn a_new_address_is_committed_as_soon_as_there_is_a_leader() {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    for voter in ["v2", "v3"] {
        net.start(voter, NodeKind::Voter, &["v1"]);
    }
    net.start("h1", NodeKind::Host, &["v1"]);
    net.run(seconds(5));
    net.kill("h1");
    net.kill("v2");
    net.kill("v3");
    net.run(seconds(1));
    let moved = SocketAddr::from(([10, 0, 9, 9], 6550));
    net.nodes.get_mut("h1").expect("it was started").address = moved;
    net.restart("h1");
    // This is longer than the timeout of a proposal.
    net.run(seconds(30));
    let known = |net: &Network| {
        net.machine("v1")
            .view()
            .expect("a voter has a view")
            .cluster_state
            .member(net.node("h1"))
            .map(|member| member.addresses.clone())
    };
    assert_ne!(known(&net), Some(vec![moved]), "there is no leader");
    net.restart("v2");
    net.run(seconds(30));
    assert_eq!(known(&net), Some(vec![moved]));
}

#[test]
fn a_joining_node_uses_its_latest_seeds() {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    net.start_without_seeds("h1", NodeKind::Host);
    net.run(seconds(5));
    assert_eq!(net.phase("h1"), Some(Phase::Joining), "it has no seeds");
    net.set_seeds("h1", vec![SocketAddr::from(([10, 0, 9, 9], 6550))]);
    net.run(seconds(5));
    assert_eq!(
        net.phase("h1"),
        Some(Phase::Joining),
        "no node has this address"
    );
    let voter = net.nodes["v1"].address;
    net.set_seeds("h1", vec![voter]);
    net.run(seconds(5));
    assert_eq!(net.phase("h1"), Some(Phase::Member));
}
