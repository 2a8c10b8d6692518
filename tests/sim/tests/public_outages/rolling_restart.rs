//! A rolling restart that was mistaken for departures, as at Slack on 22 February 2022 ("Slack's
//! Incident on 2-22-22", slack.engineering/slacks-incident-on-2-22-22).
//!
//! There, Consul agents were upgraded a quarter of the fleet at a time. Each restart removed its
//! node from the catalogue. The cache ring replaced the node with an empty spare, the hit rate
//! fell, and the databases were overloaded.
//!
//! Here a node that announces a restart stays a member until it is back
//! (`ControlOperation::AnnounceRestart`). A node that is silent for less than the suspicion time is
//! not even probed by others. The configs of a restarting host stay active.

use std::time::Duration;

use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_sim::cluster::SimCluster;

use super::{
    DNS, all_nodes, answers_for_all_hosts, cluster, commit, ids, is_healthy, is_up_to_date,
    run_and_check, seconds,
};

/// Checks what others see while the node `away` restarts: both DNS servers, if they are up to date,
/// answer for all hosts.
fn assert_complete(cluster: &SimCluster, away: &str, members: usize) {
    for dns in DNS
        .iter()
        .filter(|dns| **dns != away && is_up_to_date(cluster, dns))
    {
        assert!(
            answers_for_all_hosts(cluster, dns),
            "at {:?}, while {away} restarts, {dns} has lost an answer",
            cluster.now()
        );
    }
    assert_eq!(
        cluster.world().member_count(),
        members,
        "at {:?}, while {away} restarts",
        cluster.now()
    );
}

fn restart(cluster: &mut SimCluster, node: &str, down: Duration) {
    let members = cluster.world().member_count();
    cluster.kill(node).expect("it is there");
    run_and_check(cluster, down, |cluster| {
        assert_complete(cluster, node, members)
    });
    cluster.restart(node).expect("it starts");
    let mut waited = Duration::ZERO;
    while !is_up_to_date(cluster, node) {
        assert!(waited < seconds(20), "{node} is not up to date after 20 s");
        waited += Duration::from_millis(100);
        run_and_check(cluster, Duration::from_millis(100), |cluster| {
            assert_complete(cluster, node, members)
        });
    }
}

#[test]
fn a_node_that_announces_a_restart_keeps_its_id() {
    let mut cluster = cluster(11);
    let before = ids(&cluster);
    for node in all_nodes() {
        let id = cluster.status(node).expect("it runs").node;
        commit(
            &mut cluster,
            node,
            ControlOperation::AnnounceRestart {
                node: id,
                grace: seconds(60),
            },
        );
        // Ten times as long as the removal of a crashed node takes.
        restart(&mut cluster, node, seconds(45));
    }
    cluster
        .wait("all nodes are healthy", seconds(30), is_healthy)
        .expect("it is");
    assert_eq!(ids(&cluster), before, "no node rejoined");
}

#[test]
fn a_node_that_restarts_within_the_suspicion_time_keeps_its_id() {
    let mut cluster = cluster(12);
    let before = ids(&cluster);
    for node in all_nodes() {
        restart(&mut cluster, node, Duration::from_millis(1_200));
        run_and_check(&mut cluster, seconds(2), |cluster| {
            assert_complete(cluster, node, before.len())
        });
    }
    cluster
        .wait("all nodes are healthy", seconds(30), is_healthy)
        .expect("it is");
    assert_eq!(ids(&cluster), before, "no node rejoined");
}

#[test]
fn a_quarter_of_the_nodes_can_restart_at_once() {
    let mut cluster = cluster(13);
    let before = ids(&cluster);
    for batch in [
        ["voter1", "web1", "web2"],
        ["voter2", "dns1", "web3"],
        ["voter3", "web4", "web5"],
    ] {
        for node in batch {
            let id = cluster.status(node).expect("it runs").node;
            commit(
                &mut cluster,
                node,
                ControlOperation::AnnounceRestart {
                    node: id,
                    grace: seconds(60),
                },
            );
        }
        batch
            .iter()
            .for_each(|node| cluster.kill(node).expect("it is there"));
        run_and_check(&mut cluster, seconds(20), |cluster| {
            assert_complete(cluster, "dns1", before.len())
        });
        batch
            .iter()
            .for_each(|node| cluster.restart(node).expect("it starts"));
        cluster
            .wait("all nodes are healthy", seconds(30), is_healthy)
            .expect("it is");
    }
    assert_eq!(ids(&cluster), before, "no node rejoined");
}
