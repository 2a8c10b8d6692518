//! Neighborhoods that fail as a whole are found by voters.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::ids::{Index, NeighborhoodId, NodeId};

use super::neighborhoods::cluster_state_with;
use super::network::{Network, id, secs};
use crate::protocol::message::MembershipMessage as Wire;
use crate::protocol::node_message::NodeMessage;

const SIZE: u64 = 6;

/// Five neighborhoods of six members. The voters are 1, 7 and 13, in the first three.
fn five_neighborhoods() -> Network {
    Network::started(cluster_state_with(5, SIZE), 1)
}

/// The number of keepalives in the log, by neighborhood, then by sender and voter.
fn keepalives(net: &Network) -> BTreeMap<NeighborhoodId, BTreeMap<(NodeId, NodeId), usize>> {
    let mut found: BTreeMap<_, BTreeMap<_, _>> = BTreeMap::new();
    for (from, to, message) in net.sent() {
        if let NodeMessage::Membership(Wire::NeighborhoodKeepalive { neighborhood }) = message {
            *found
                .entry(*neighborhood)
                .or_default()
                .entry((from, to))
                .or_default() += 1;
        }
    }
    found
}

#[test]
fn two_delegates_of_each_neighborhood_send_keepalives_to_one_voter_each() {
    let mut net = five_neighborhoods();
    net.run(secs(10));
    net.log = Some(Vec::new());
    net.run(secs(100));
    let found = keepalives(&net);
    for number in 3..5 {
        let keepalives: Vec<_> = found[&NeighborhoodId(number)].iter().collect();
        assert_eq!(keepalives.len(), 2, "{keepalives:?}");
        assert_ne!(keepalives[0].0.0, keepalives[1].0.0, "two delegates");
        assert_ne!(keepalives[0].0.1, keepalives[1].0.1, "two voters");
        assert!(
            keepalives
                .iter()
                .all(|(_, count)| (19..=28).contains(*count)),
            "{keepalives:?}"
        );
        assert!(
            keepalives
                .iter()
                .all(|((from, _), _)| (from.counter() - 1) / SIZE == u64::from(number)),
            "delegates are members"
        );
    }
    assert_eq!(net.sum(|node| node.dropped_frames), 0);
    assert!(
        net.ids()
            .into_iter()
            .all(|node| net.node(node).membership.unreachable().is_empty())
    );
}

#[test]
fn voters_find_the_failure_of_a_whole_neighborhood() {
    let mut net = five_neighborhoods();
    net.run(secs(20));
    let silent: BTreeSet<u64> = (3 * SIZE + 1..=4 * SIZE).collect();
    silent
        .iter()
        .for_each(|&counter| net.stop_node(id(counter)));
    let failing = |net: &Network| {
        [1, 7, 13]
            .into_iter()
            .filter(|&voter| {
                silent
                    .iter()
                    .all(|&counter| net.is_unreachable(id(voter), id(counter)))
            })
            .count()
    };
    net.run(secs(10));
    assert_eq!(failing(&net), 0, "two missing keepalives are not enough");
    assert!(
        net.run_until(secs(20), |net| failing(net) == 2),
        "{}",
        failing(&net)
    );
    // Two voters watch it. The leader asks the third one too, because three reports are required.
    let cluster_state = net.node(id(1)).cluster_state.clone();
    for voter in [1, 7, 13].map(id) {
        silent.iter().for_each(|&counter| {
            net.with(voter, |node, ctx| {
                node.membership.probe(id(counter), &cluster_state, ctx)
            })
        });
    }
    net.run(secs(10));
    let failed: BTreeSet<u64> = net
        .confirmed_failures()
        .iter()
        .map(|node| node.counter())
        .collect();
    assert!(
        failed.is_subset(&silent) && !failed.is_empty(),
        "{failed:?}"
    );
}

#[test]
fn only_voters_probe_members_of_other_neighborhoods_on_request() {
    let mut net = five_neighborhoods();
    net.run(secs(5));
    net.stop_node(id(20));
    let cluster_state = net.node(id(1)).cluster_state.clone();
    let mut probe = |node: u64| {
        net.with(id(node), |node, ctx| {
            node.membership.probe(id(20), &cluster_state, ctx)
        })
    };
    probe(1);
    probe(2);
    net.run(secs(2));
    assert!(net.is_unreachable(id(1), id(20)));
    assert!(!net.is_unreachable(id(2), id(20)), "node 2 is not a voter");
}

#[test]
fn one_answer_shows_that_a_neighborhood_has_not_failed() {
    let mut net = five_neighborhoods();
    net.run(secs(20));
    // Voters only receive frames of the first member, and that one is not a delegate.
    let voters = [1, 7, 13];
    for counter in 3 * SIZE + 2..=4 * SIZE {
        voters
            .iter()
            .for_each(|&voter| assert!(net.cut.insert((id(counter), id(voter)))));
    }
    net.run(secs(60));
    let failures: BTreeSet<u64> = (1..=30)
        .filter(|&of| {
            voters
                .iter()
                .any(|&voter| net.is_unreachable(id(voter), id(of)))
        })
        .collect();
    assert!(!failures.contains(&(3 * SIZE + 1)), "{failures:?}");
    net.cut.clear();
    net.run(secs(10));
    assert!(
        voters
            .iter()
            .all(|&voter| net.node(id(voter)).membership.unreachable().is_empty())
    );
}

#[test]
fn a_keepalive_from_another_neighborhood_does_not_count() {
    let mut net = five_neighborhoods();
    net.run(secs(20));
    let silent: Vec<u64> = (3 * SIZE + 1..=4 * SIZE).collect();
    silent
        .iter()
        .for_each(|&counter| net.stop_node(id(counter)));
    let voters = [1, 7, 13];
    for _ in 0..40 {
        net.run(secs(1));
        for voter in voters {
            let cluster_state = net.node(id(voter)).cluster_state.clone();
            let forged = Wire::NeighborhoodKeepalive {
                neighborhood: NeighborhoodId(3),
            };
            net.with(id(voter), |node, ctx| {
                node.membership
                    .handle_message(id(30), forged, &cluster_state, ctx)
            })
            .expect("it is valid");
        }
    }
    assert!(
        voters
            .iter()
            .any(|&voter| net.is_unreachable(id(voter), id(silent[0])))
    );
}

#[test]
fn a_former_voter_ends_its_probes_of_other_neighborhoods() {
    let mut net = five_neighborhoods();
    net.run(secs(5));
    net.stop_node(id(20));
    let cluster_state = net.node(id(1)).cluster_state.clone();
    net.with(id(1), |node, ctx| {
        node.membership.probe(id(20), &cluster_state, ctx)
    });
    net.run(secs(3));
    assert!(net.is_unreachable(id(1), id(20)));
    net.with(id(1), |node, _| {
        node.membership.set_voters(vec![id(7), id(13)])
    });
    net.run(secs(6));
    assert!(!net.is_unreachable(id(1), id(20)));
    assert_ne!(cluster_state.position().index, Index(0));
}
