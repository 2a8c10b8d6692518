//! Hundreds of nodes: all subscribers get all configs, soon and at a low cost.

use std::time::Duration;

use hivemind_types::ids::{NodeId, Seq};

use super::network::Network;
use crate::fixture::id;
use crate::protocol::message::ConfigsMessage;
use crate::protocol::node_message::NodeMessage;

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn every_config_reaches_every_subscriber_soon_and_in_few_copies() {
    for (hosts, subscribers) in [(300, 10), (120, 120)] {
        let mut net = Network::settled(hosts, hosts + subscribers);
        for host in 1..=hosts {
            net.publish(host, b"the second");
        }
        net.run(SECOND / 4);
        for subscriber in hosts + 1..=hosts + subscribers {
            assert_eq!(net.seqs(subscriber), net.seqs(hosts + 1), "{subscriber}");
            let seqs = net.seqs(subscriber);
            assert!(
                (1..=hosts).all(|host| seqs.get(&id(host)) == Some(&Seq(2))),
                "subscriber {subscriber}: {seqs:?}"
            );
            let copies = net.node(id(subscriber)).copies;
            assert!(
                copies <= 3 * hosts as usize,
                "subscriber {subscriber} got {copies} copies of {hosts} configs"
            );
        }
    }
}

/// Runs a partition in which `changed` hosts publish, and half of the subscribers miss it. Returns
/// the subscribers that have all configs, then the others.
fn after_partition(hosts: u64, changed: u64) -> (Network, Vec<u64>, Vec<u64>) {
    let mut net = Network::settled(hosts, hosts + 10);
    let (connected, cut_off): (Vec<u64>, Vec<u64>) =
        (hosts + 1..=hosts + 10).partition(|subscriber| subscriber % 2 == 0);
    let (apart, others): (Vec<NodeId>, Vec<NodeId>) = net
        .ids()
        .into_iter()
        .partition(|node| cut_off.contains(&node.counter()));
    net.partition(&apart, &others);
    net.run(SECOND * 2);
    for host in 1..=changed {
        net.publish(host, b"the second");
    }
    net.run(SECOND * 5);
    for &subscriber in &connected {
        assert!((1..=changed).all(|host| net.held_seq(subscriber, host) == Some(Seq(2))));
    }
    for &subscriber in &cut_off {
        assert!((1..=changed).all(|host| net.held_seq(subscriber, host) == Some(Seq(1))));
    }
    net.cut.clear();
    net.sent_bytes.clear();
    (net, connected, cut_off)
}

#[test]
fn after_a_partition_subscribers_soon_hold_the_same_at_a_cost_that_depends_on_the_differences() {
    for changed in [300, 60] {
        let (mut net, connected, cut_off) = after_partition(300, changed);
        net.run(SECOND * 2);
        for &subscriber in &cut_off {
            assert_eq!(net.seqs(subscriber), net.seqs(connected[0]), "{subscriber}");
        }
        let difference: usize = (1..=changed)
            .map(|host| net.encoded_size(host))
            .sum::<usize>()
            * cut_off.len();
        assert!(
            net.total_bytes() <= 3 * difference,
            "{} bytes for a difference of {difference}",
            net.total_bytes()
        );
    }
}

#[test]
fn equal_stores_cause_little_traffic() {
    let mut net = Network::settled(300, 310);
    net.log = Some(Vec::new());
    net.run(SECOND * 60);
    let per_second = net.total_bytes() / 60 / 10;
    assert!(
        per_second < 600,
        "{per_second} bytes a second for each subscriber"
    );
    let other = net.sent().find(|(_, _, message)| {
        !matches!(
            message,
            NodeMessage::Configs(ConfigsMessage::Compare { .. } | ConfigsMessage::InSync { .. })
        )
    });
    assert_eq!(other, None);
}

#[test]
fn a_first_subscriber_gets_all_configs_from_a_few_replicas_even_those_of_dead_hosts() {
    let mut net = Network::settled(300, 300);
    let dead = [7, 90, 222];
    net.fail(&dead);
    net.run(SECOND);
    net.log = Some(Vec::new());
    net.join(301, true);
    net.run(SECOND * 2);
    assert!(net.node(id(301)).is_complete);
    assert_eq!(net.seqs(301).len(), 300);
    let fetches = net
        .sent()
        .filter(|(_, _, message)| {
            matches!(message, NodeMessage::Configs(ConfigsMessage::Fetch { .. }))
        })
        .count();
    assert!(
        (1..60).contains(&fetches),
        "a replica answers for many hosts: {fetches}"
    );
}

#[test]
fn if_all_subscribers_are_lost_the_next_one_gets_all_configs() {
    let mut net = Network::settled(100, 104);
    net.fail(&[33]);
    net.run(SECOND);
    (101..=104).for_each(|subscriber| net.leave(subscriber));
    net.run(SECOND);
    net.join(105, true);
    net.run(SECOND * 2);
    assert!(net.node(id(105)).is_complete);
    assert_eq!(
        net.seqs(105),
        (1..=100).map(|host| (id(host), Seq(1))).collect()
    );
}

#[test]
fn a_later_subscriber_gets_thousands_of_configs_from_one_peer_in_batches() {
    let mut net = Network::new(2_500, 2_502);
    net.start(2_501);
    for host in 1..=2_500 {
        let entry = super::config(host, 1, b"the first");
        net.with(id(2_501), |node, ctx| {
            let (configs, cluster) = node.parts();
            assert!(configs.insert(entry, None, &cluster, ctx).is_ok());
        });
    }
    net.run(SECOND * 8);
    assert!(net.node(id(2_501)).is_complete);
    net.sent_bytes.clear();
    net.start(2_502);
    net.run(SECOND / 2);
    assert!(net.node(id(2_502)).is_complete);
    assert_eq!(net.seqs(2_502), net.seqs(2_501));
    let whole: usize =
        2_500 * super::super::store::approximate_size(&super::config(1, 1, b"the first"));
    assert!(
        net.total_bytes() < 2 * whole,
        "{} bytes for {whole}",
        net.total_bytes()
    );
}

#[test]
fn a_config_gets_around_subscribers_that_failed() {
    let mut net = Network::settled(60, 90);
    let lost: Vec<u64> = (61..=90).filter(|subscriber| subscriber % 3 == 0).collect();
    lost.iter()
        .for_each(|&subscriber| net.stop_node(id(subscriber)));
    // The first config shows which ones do not respond.
    (1..=60).for_each(|host| net.publish(host, b"the second"));
    net.run(SECOND * 2);
    (1..=60).for_each(|host| net.publish(host, b"the third"));
    net.run(SECOND / 2);
    let alive = (61..=90).filter(|subscriber| !lost.contains(subscriber));
    let late: Vec<(u64, u64)> = alive
        .flat_map(|at| (1..=60).map(move |host| (at, host)))
        .filter(|&(at, host)| net.held_seq(at, host) != Some(Seq(3)))
        .collect();
    assert!(
        late.len() < 20,
        "{} of 1,200 are late: {late:?}",
        late.len()
    );
    net.run(SECOND * 4);
    for subscriber in (61..=90).filter(|subscriber| !lost.contains(subscriber)) {
        assert!(
            (1..=60).all(|host| net.held_seq(subscriber, host) == Some(Seq(3))),
            "{subscriber}"
        );
    }
}

#[test]
fn if_a_replica_of_a_dead_host_leaves_another_one_gets_the_config() {
    let mut net = Network::settled(40, 40);
    let holders = |net: &Network| -> Vec<NodeId> {
        net.ids()
            .into_iter()
            .filter(|node| net.node(*node).configs.by_member().contains_key(&id(5)))
            .collect()
    };
    net.fail(&[5]);
    net.run(SECOND);
    for _ in 0..5 {
        let holders = holders(&net);
        assert!(holders.len() >= 2, "{holders:?}");
        let leaver = (1..=40)
            .find(|counter| holders[0] == id(*counter))
            .expect("a member");
        net.leave(leaver);
        net.run(SECOND);
    }
    assert!(holders(&net).len() >= 2);
}

#[test]
fn a_host_sends_its_config_to_new_replicas() {
    let mut net = Network::settled(30, 30);
    for counter in 31..=60 {
        net.join(counter, false);
        net.run(SECOND / 10);
    }
    net.run(SECOND * 2);
    for host in 1..=30 {
        let neighborhood = net
            .cluster_state
            .neighborhood_of(id(host))
            .expect("a member");
        let replicas =
            super::super::placement::replica_order(&net.cluster_state, neighborhood, id(host));
        for node in &replicas[..2] {
            assert!(
                net.node(*node).configs.by_member().contains_key(&id(host)),
                "{node} is a replica of {host}"
            );
        }
    }
}
