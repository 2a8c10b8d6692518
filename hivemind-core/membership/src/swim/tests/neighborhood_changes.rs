//! Failure detection while neighborhoods split and merge.

use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{Index, NeighborhoodId, NodeId};
use hivemind_types::testing::seeds::seeds;
use hivemind_types::wire::event::Event;

use super::busy_members::reports;
use super::neighborhoods::cluster_state_with;
use super::network::{CREATED, NEIGHBORHOOD, Network, id, ms, secs};
use crate::fixture::apply;
use crate::swim::Output;
use crate::test_network::Action;

/// A network of 48 nodes in one neighborhood, and the cluster state after a split that moves the
/// even ones.
fn before_and_after(seed: u64) -> (Network, ClusterState) {
    let before = cluster_state_with(1, 48);
    let mut after = before.clone();
    let moved = (1..=24).map(|half| id(2 * half)).collect();
    apply(
        &mut after,
        &Event::Split {
            from: NEIGHBORHOOD,
            into: NeighborhoodId(1),
            moved,
        },
    );
    (Network::started(before, seed), after)
}

fn split(net: &mut Network, node: NodeId, after: &ClusterState) {
    net.update_state(node, after.state_for(node).expect("it is a member"));
}

/// Applies the split on each node at a different time, within `max`.
fn split_all(net: &mut Network, after: &ClusterState, max: Duration) {
    let mut times: Vec<(Duration, NodeId)> = net
        .ids()
        .into_iter()
        .map(|node| (net.rng.duration_below(max), node))
        .collect();
    times.sort_unstable();
    let begin = net.now;
    for (at, node) in times {
        net.run((begin + at).since(net.now));
        split(net, node, after);
    }
}

#[test]
fn a_split_reports_no_live_node_as_failed() {
    for seed in seeds(10) {
        let (mut net, after) = before_and_after(seed);
        net.loss_ppm = 10_000;
        net.run(secs(5));
        split_all(&mut net, &after, ms(1 + seed * 700));
        net.run(secs(30));
        assert!(
            net.confirmed_failures().is_empty(),
            "seed {seed}: {:?}",
            net.confirmed_failures()
        );
        assert_eq!(
            net.sum(|node| node.dropped_frames),
            0,
            "seed {seed}: packets of the former neighborhood are valid"
        );
        for node in net.ids() {
            assert!(
                net.node(node).membership.unreachable().is_empty(),
                "seed {seed}: {node}"
            );
            let neighborhood = after.neighborhood_of(node).expect("it is a member").1;
            for of in net.ids().into_iter().filter(|&of| of != node) {
                let (up, known) = net.node(node).membership.swim_status(of);
                assert_eq!(
                    (up, known),
                    (
                        neighborhood.members.contains(&of),
                        neighborhood.members.contains(&of)
                    ),
                    "seed {seed}: {of} as seen by {node}"
                );
            }
        }
    }
}

#[test]
fn a_node_that_applies_a_split_late_gets_answers_in_the_former_neighborhood() {
    let (mut net, after) = before_and_after(1);
    let late = id(7);
    net.run(secs(5));
    let others: Vec<NodeId> = net.ids().into_iter().filter(|&node| node != late).collect();
    others
        .iter()
        .for_each(|&node| split(&mut net, node, &after));
    net.run(secs(9));
    assert!(
        others
            .iter()
            .all(|&of| net.node(late).membership.swim_status(of).0),
        "all members answer it"
    );
    net.run(secs(20));
    let silent = others
        .iter()
        .filter(|&&of| !net.node(late).membership.swim_status(of).0)
        .count();
    assert!(silent > 0, "the former neighborhood ends");
    assert!(
        net.node(late).membership.unreachable().is_empty(),
        "all members still answer its direct pings"
    );
    assert!(
        net.confirmed_failures().is_empty(),
        "{:?}",
        net.confirmed_failures()
    );
}

#[test]
fn a_crash_during_a_split_is_found_in_time() {
    for seed in seeds(20) {
        let (mut net, after) = before_and_after(seed);
        net.loss_ppm = 10_000;
        net.run(secs(5) + ms(seed * 91 % 1_000));
        let victim = id(5 + seed);
        let crashed = net.now;
        net.stop_node(victim);
        net.run(ms(seed * 200));
        for node in net.ids() {
            split(&mut net, node, &after);
        }
        assert!(
            net.run_until(secs(30), |net| net.confirmed_failures().contains(&victim)),
            "seed {seed}"
        );
        let took = net.now.since(crashed);
        assert!(took < secs(10), "seed {seed}: {took:?}");
        assert_eq!(
            net.confirmed_failures().len(),
            1,
            "seed {seed}: {:?}",
            net.confirmed_failures()
        );
    }
}

#[test]
fn the_direct_probe_of_a_member_that_stays_a_neighbor_continues() {
    let (mut net, after) = before_and_after(3);
    net.run(secs(5));
    net.stop_node(id(9));
    net.stop_node(id(10));
    net.run(secs(8));
    assert!(net.is_unreachable(id(11), id(9)) && net.is_unreachable(id(11), id(10)));
    net.log = Some(Vec::new());
    split(&mut net, id(11), &after);
    assert!(net.is_unreachable(id(11), id(9)), "it is still a neighbor");
    assert!(
        !net.is_unreachable(id(11), id(10)),
        "it is not a neighbor any more"
    );
    let log = net.log.take().expect("it was set above");
    let recovery = Action::Output(Output::Reachability {
        node: id(9),
        reachable: true,
    });
    assert!(
        !log.iter().any(|(_, _, action)| *action == recovery),
        "{log:?}"
    );
    net.log = Some(Vec::new());
    net.run(secs(1));
    let continues = reports(&net)
        .iter()
        .any(|(from, _, report)| *from == id(11) && report.failed.contains(&id(9)));
    assert!(continues, "the reports continue without a pause");
}

#[test]
fn after_a_merge_each_node_probes_the_members_of_both_neighborhoods() {
    let before = cluster_state_with(2, 10);
    let mut net = Network::started(before.clone(), 5);
    net.run(secs(5));
    let members = before
        .members()
        .values()
        .map(|member| (**member).clone())
        .collect();
    let mut after = before;
    apply(
        &mut after,
        &Event::Merged {
            from: NeighborhoodId(1),
            into: NeighborhoodId(0),
            members,
        },
    );
    split_all(&mut net, &after, secs(1));
    net.run(secs(15));
    for node in net.ids() {
        assert!(
            net.ids()
                .into_iter()
                .all(|of| of == node || net.node(node).membership.swim_status(of).0),
            "{node}"
        );
    }
    assert!(net.confirmed_failures().is_empty() && net.sum(|node| node.dropped_frames) == 0);
}

#[test]
fn the_number_of_former_neighborhoods_is_limited_and_each_ends() {
    let mut net = Network::new(3, 6);
    net.run(secs(2));
    for change in 1..=10 {
        net.with(id(3), |node, ctx| {
            node.membership
                .enter_neighborhood(NEIGHBORHOOD, Index(change), &[id(2)], ctx)
        });
        assert!(net.node(id(3)).membership.retired_instances.len() <= 4);
    }
    net.run(secs(11));
    assert!(net.node(id(3)).membership.retired_instances.is_empty());
    assert_ne!(CREATED, Index(10));
}

#[cfg(debug_assertions)]
#[test]
#[should_panic(expected = "more than 47 neighbors")]
fn a_neighborhood_with_too_many_members_is_a_bug() {
    let mut net = Network::new(48, 7);
    net.with(id(1), |node, ctx| {
        node.membership.neighbor_joined(id(49), ctx)
    });
}
