//! The time and the traffic that it takes to spread events in large clusters.

use std::time::Duration;

use super::network::{Misbehavior, Network};
use crate::fixture::id;

const SECOND: Duration = Duration::from_secs(1);

fn print(title: &str, network: &Network) {
    let count = network.honest().count();
    println!(
        "{title}: {count} honest nodes; {}/100 copies; 50 % {:?}, 99 % {:?}, 99.9 % {:?}, all {:?}; {} B per node, {} B by the leader; up to {} pulls",
        network.copies(),
        network.applied_within(500_000),
        network.applied_within(990_000),
        network.applied_within(999_000),
        network.applied_within(1_000_000),
        network.total_bytes() / count,
        network.sent_bytes[&id(1)],
        network.honest().map(|node| node.pulls).max().unwrap_or(0),
    );
}

fn commit_single_events(count: u64) -> Network {
    let mut network = Network::new(count, 7);
    for _ in 0..4 {
        network.commit();
        network.run(2 * SECOND);
    }
    print("single events", &network);
    network
}

#[test]
fn a_single_event_reaches_all_nodes_within_seconds_in_at_most_four_copies() {
    for (count, bound) in [(1_000, SECOND), (5_000, SECOND * 3 / 2)] {
        let network = commit_single_events(count);
        assert!(
            network.applied_within(990_000) < Some(SECOND / 2),
            "99 % of {count}"
        );
        assert!(
            network
                .applied_within(1_000_000)
                .is_some_and(|all| all < bound),
            "all of {count}"
        );
        assert!(network.copies() <= 400, "{count}");
    }
}

#[test]
fn the_traffic_of_the_leader_does_not_grow_with_the_cluster() {
    let leader = |count| commit_single_events(count).sent_bytes[&id(1)];
    let small = leader(200);
    let large = leader(3_000);
    assert!(
        small.abs_diff(large) * 5 <= small,
        "{small} B among 200, {large} B among 3,000"
    );
}

#[test]
fn latency_and_packet_loss_do_not_cause_many_copies() {
    let mut network = Network::new(1_000, 13);
    network.latency = (SECOND / 50, SECOND / 10);
    network.loss_ppm = 10_000;
    for _ in 0..4 {
        network.commit();
        network.run(4 * SECOND);
    }
    print("latency and loss", &network);
    assert!(network.copies() <= 400);
    assert!(
        network
            .applied_within(1_000_000)
            .is_some_and(|all| all < 3 * SECOND)
    );
}

#[test]
fn in_a_burst_each_node_receives_each_event_about_once() {
    let mut network = Network::new(1_000, 3);
    for _ in 0..300 {
        network.commit();
        network.run(SECOND / 100);
    }
    network.run(2 * SECOND);
    print("burst", &network);
    assert!(
        network
            .applied_within(1_000_000)
            .is_some_and(|all| all < SECOND)
    );
    assert!(network.copies() <= 150);
}

#[test]
fn an_event_reaches_the_others_after_half_of_the_nodes_failed() {
    let mut network = Network::new(5_000, 5);
    network.loss_ppm = 10_000;
    for node in network.sample(2_500) {
        network.stop_node(node);
    }
    network.commit();
    network.run(5 * SECOND);
    print("half failed", &network);
    assert!(network.applied_within(999_000).is_some());
}

#[test]
fn malicious_nodes_neither_stop_events_nor_cause_many_pulls() {
    for misbehavior in [
        Misbehavior::ClaimsNewerEvents,
        Misbehavior::AltersEvents,
        Misbehavior::Silent,
    ] {
        let mut network = Network::new(400, 11);
        for node in network.sample(40) {
            network.node_mut(node).misbehavior = Some(misbehavior);
        }
        network.run(20 * SECOND);
        let pulls: usize = network.honest().map(|node| node.pulls).sum();
        for _ in 0..3 {
            network.commit();
            network.run(3 * SECOND);
        }
        print(&format!("{misbehavior:?}"), &network);
        assert!(
            network
                .applied_within(1_000_000)
                .is_some_and(|all| all < 2 * SECOND),
            "{misbehavior:?}"
        );
        let per_node = pulls / network.honest().count();
        assert!(
            per_node < 40,
            "{misbehavior:?}: {per_node} pulls per node in twenty seconds without events"
        );
    }
}
