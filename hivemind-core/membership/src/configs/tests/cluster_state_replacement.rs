//! A subscriber whose cluster state is replaced, or ahead of an event, keeps the configs of hosts
//! that joined again.

use hivemind_types::wire::event::LeaveReason;
use hivemind_types::wire::member_info::MemberInfo;

use super::network::Network;
use super::*;
use crate::fixture::{apply, member};

/// The cluster state of subscriber 21 after host 7 joined again as 30, then as 31, and host 8 left.
fn later(net: &Network) -> ClusterState {
    let mut cluster_state = net.cluster_state.clone();
    for (old, new) in [(7, 30), (30, 31)] {
        let rejoined = MemberInfo {
            node: id(new),
            ..member(7, false, cluster_state.position().index.next().0)
        };
        let neighborhood = cluster_state.next_neighborhood();
        let listed = cluster_state.replacements_in_lists(id(old), None);
        apply(
            &mut cluster_state,
            &Event::Joined {
                member: rejoined,
                neighborhood,
                supersedes: Some(id(old)),
                listed,
            },
        );
    }
    let listed = cluster_state.replacements_in_lists(id(8), None);
    apply(
        &mut cluster_state,
        &Event::Left {
            node: id(8),
            reason: LeaveReason::Requested,
            listed,
        },
    );
    cluster_state.state_for(id(21)).expect("it is a member")
}

#[test]
fn a_host_that_joined_again_keeps_its_config_if_the_cluster_state_is_replaced() {
    let mut net = Network::settled(20, 22);
    let before = net.held_seq(21, 7);
    assert!(before.is_some() && net.held_seq(21, 8).is_some());
    let cluster_state = later(&net);
    net.with(id(21), |node, ctx| {
        let (configs, cluster) = node.parts();
        configs.keep_configs_of_rejoined(cluster.state, &cluster_state, ctx);
        configs.handle_new_cluster_state(
            &ClusterContext {
                state: &cluster_state,
                unreachable: cluster.unreachable,
            },
            ctx,
        );
    });
    assert_eq!(net.held_seq(21, 31), before, "it is the same host");
    assert_eq!(net.held_seq(21, 7), None, "this membership ended");
    assert_eq!(net.held_seq(21, 8), None, "this host left");
    assert_eq!(net.seqs(21).len(), 19);
}

/// If several events arrive together, the cluster state has all of them before the first one is
/// handled.
#[test]
fn a_host_that_joined_again_keeps_its_config_if_the_cluster_state_is_ahead_of_a_split() {
    let mut net = Network::settled(20, 22);
    let before = net.held_seq(21, 7);
    assert!(before.is_some());
    let mut cluster_state = net.cluster_state.clone();
    let (&from, neighborhood) = cluster_state
        .neighborhoods()
        .iter()
        .next()
        .expect("there is one");
    let moved = neighborhood
        .members
        .iter()
        .copied()
        .filter(|node| node.counter() % 2 == 0)
        .collect();
    let split = Event::Split {
        from,
        into: hivemind_types::ids::NeighborhoodId(from.0 + 1),
        moved,
    };
    apply(&mut cluster_state, &split);
    let rejoined = MemberInfo {
        node: id(30),
        ..member(7, false, cluster_state.position().index.next().0)
    };
    let joined = Event::Joined {
        member: rejoined,
        neighborhood: cluster_state.next_neighborhood(),
        supersedes: Some(id(7)),
        listed: vec![],
    };
    apply(&mut cluster_state, &joined);
    net.with(id(21), |node, ctx| {
        let (configs, cluster) = node.parts();
        let ahead = ClusterContext {
            state: &cluster_state,
            unreachable: cluster.unreachable,
        };
        configs.handle_event(&split, &ahead, ctx);
        configs.handle_event(&joined, &ahead, ctx);
    });
    assert_eq!(net.held_seq(21, 30), before);
}
