//! When the voters return, their connections return one after the other. That costs no healthy
//! member its place.

use std::collections::BTreeSet;

use hivemind_core::ids::Position;
use hivemind_core::machine::Phase;

use super::network::{Network, NodeKind, seconds};
use super::sites::view;

const VOTERS: [&str; 3] = ["v1", "v2", "v3"];
const HOSTS: [&str; 6] = ["h1", "h2", "h3", "h4", "h5", "h6"];

fn cluster() -> Network {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    VOTERS[1..]
        .iter()
        .for_each(|voter| net.start(voter, NodeKind::Voter, &["v1"]));
    HOSTS
        .iter()
        .for_each(|host| net.start(host, NodeKind::Host, &["v1"]));
    net.run(seconds(10));
    net
}

fn cut(net: &mut Network, node: &str, from: &[&str], is_cut: bool) {
    for other in from {
        net.cut_link(node, other, is_cut);
        net.cut_link(other, node, is_cut);
    }
}

fn position(net: &Network) -> Position {
    view(net, "v1").cluster_state.position()
}

#[test]
fn after_a_partition_only_the_host_that_has_died_is_removed() {
    let all = [&VOTERS[..], &HOSTS[..]].concat();
    for (nodes, from) in [
        (&HOSTS[..], &VOTERS[..]),
        (&all[..], &VOTERS[..]),
        (&all[..], &all[..]),
    ] {
        let mut net = cluster();
        let ids = HOSTS.map(|host| net.node(host));
        nodes
            .iter()
            .for_each(|node| cut(&mut net, node, from, true));
        net.kill("h6");
        net.run(seconds(15));
        let (early, _) = all.split_at(4);
        early
            .iter()
            .for_each(|node| cut(&mut net, node, early, false));
        net.run(seconds(5));
        all.iter().for_each(|node| cut(&mut net, node, &all, false));
        net.run(seconds(10));
        let are_members = ids.map(|id| view(&net, "v1").cluster_state.is_member(id));
        assert_eq!(
            are_members,
            [true, true, true, true, true, false],
            "{nodes:?} were cut off from {from:?}"
        );
    }
}

#[test]
fn the_voter_that_returns_last_is_not_marked_as_failed() {
    for stopped in [&VOTERS[..], &VOTERS[1..]] {
        let mut net = cluster();
        let before = position(&net);
        stopped.iter().for_each(|voter| net.kill(voter));
        net.run(seconds(15));
        stopped
            .iter()
            .filter(|voter| **voter != "v3")
            .for_each(|voter| net.restart(voter));
        net.run(seconds(5));
        net.restart("v3");
        net.run(seconds(10));
        assert_eq!(position(&net), before, "{stopped:?}");
    }
}

#[test]
fn a_restarted_host_asks_few_members_while_it_waits_but_finds_the_one_that_runs() {
    let mut net = cluster();
    for number in 7..=40 {
        net.start(&format!("h{number}"), NodeKind::Host, &["v1"]);
    }
    net.run(seconds(20));
    let names: Vec<String> = net.nodes.keys().cloned().collect();
    for name in names.iter().filter(|name| *name != "h2") {
        net.kill(name);
    }
    net.isolate("h2", true);
    net.captured = Some(Vec::new());
    net.restart("h1");
    net.run(seconds(8));
    let frames = net.captured.take().unwrap();
    let asked: BTreeSet<&str> = frames
        .iter()
        .filter(|frame| frame.from == "h1" && frame.to != "v1")
        .map(|frame| frame.to.as_str())
        .collect();
    assert!((4..=15).contains(&asked.len()), "{asked:?}");
    assert_eq!(net.phase("h1"), Some(Phase::Resuming));

    net.isolate("h2", false);
    net.run(seconds(900));
    assert_eq!(net.phase("h1"), Some(Phase::Member));
}
