//! The neighborhoods stay connected with each other, and false samples do not deceive a node.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NeighborhoodId, NodeId};
use hivemind_types::rng::Rng;
use hivemind_types::wire::event::{Event, LeaveReason};
use hivemind_types::wire::member_info::PeerHint;

use super::neighborhoods::cluster_state_with;
use super::network::{Network, id};
use crate::context::{DropReason, Recipient};
use crate::fixture::{FakeKeys, TestContext, apply, member};
use crate::protocol::message::MembershipMessage as Wire;
use crate::protocol::node_message::NodeMessage;
use crate::swim::peer_sampling::PeerSampling;

/// Runs only the peer sampling of each node. Time passes in rounds, in which the timer of each node
/// is due once.
struct Model {
    cluster_state: ClusterState,
    nodes: BTreeMap<NodeId, (PeerSampling, TestContext, ClusterState)>,
    crashed: BTreeSet<NodeId>,
    rng: Rng,
}

impl Model {
    fn new(neighborhoods: u64, size: u64, seed: u64) -> Self {
        let cluster_state = cluster_state_with(neighborhoods, size);
        let mut rng = Rng::new(seed);
        let nodes = cluster_state.member_ids().iter().map(|node| {
            let mut context = TestContext::new(node.counter());
            context.rng = rng.fork();
            let mut peers = PeerSampling::default();
            peers.start(1, &mut context.ctx());
            (
                node,
                (
                    peers,
                    context,
                    cluster_state.state_for(node).expect("it is a member"),
                ),
            )
        });
        let nodes = nodes.collect();
        Model {
            cluster_state,
            nodes,
            crashed: BTreeSet::new(),
            rng,
        }
    }

    fn voters(&self) -> Vec<NodeId> {
        self.cluster_state.raft_members().keys().copied().collect()
    }

    fn run_round(&mut self, loss_ppm: u32) {
        let voters = self.voters();
        let all: Vec<NodeId> = self
            .nodes
            .keys()
            .copied()
            .filter(|node| !self.crashed.contains(node))
            .collect();
        for node in all {
            let (peers, context, cluster_state) =
                self.nodes.get_mut(&node).expect("it is a member");
            peers.handle_timer(1, cluster_state, &voters, &mut context.ctx());
            let mut queue: Vec<_> = context
                .take_transmits()
                .into_iter()
                .map(|sent| (node, sent))
                .collect();
            while let Some((from, sent)) = queue.pop() {
                let (
                    Recipient::Node(to),
                    NodeMessage::Membership(Wire::PeerSample {
                        members,
                        reply_wanted,
                    }),
                ) = (sent.to, sent.message)
                else {
                    panic!("only samples are sent, and only to members")
                };
                if self.crashed.contains(&to) || self.rng.chance_ppm(loss_ppm) {
                    continue;
                }
                let (peers, context, cluster_state) =
                    self.nodes.get_mut(&to).expect("it is a member");
                peers.mark_alive(from);
                peers
                    .handle_sample(
                        from,
                        members,
                        reply_wanted,
                        cluster_state,
                        &mut context.ctx(),
                    )
                    .expect("a valid sample");
                queue.extend(context.take_transmits().into_iter().map(|sent| (to, sent)));
            }
        }
    }

    fn leave(&mut self, node: NodeId) {
        apply(
            &mut self.cluster_state,
            &Event::Left {
                node,
                reason: LeaveReason::Failed { reporters: vec![] },
                listed: vec![],
            },
        );
        self.nodes.remove(&node);
        self.crashed.remove(&node);
        self.nodes
            .values_mut()
            .for_each(|(peers, _, _)| peers.forget(node));
    }

    /// Tells each node the present cluster state.
    fn update_states(&mut self) {
        for (node, (_, _, cluster_state)) in &mut self.nodes {
            *cluster_state = self.cluster_state.state_for(*node).expect("it is a member");
        }
    }

    /// Whether a path leads from each neighborhood to each other one, in both directions.
    fn is_connected(&self) -> bool {
        let neighborhood =
            |node: NodeId| self.cluster_state.neighborhood_of(node).map(|(id, _)| id);
        let of: BTreeMap<NodeId, NeighborhoodId> = self
            .nodes
            .keys()
            .filter_map(|&node| Some((node, neighborhood(node)?)))
            .collect();
        let running: Vec<NodeId> = self
            .nodes
            .keys()
            .copied()
            .filter(|node| !self.crashed.contains(node))
            .collect();
        let wanted: BTreeSet<NeighborhoodId> = running.iter().map(|node| of[node]).collect();
        let mut edges = BTreeSet::new();
        for node in &running {
            let peers = self.nodes[node]
                .0
                .active()
                .filter(|peer| !self.crashed.contains(&peer.node));
            edges.extend(peers.map(|peer| (of[node], of[&peer.node])));
        }
        let reaches_all = |edges: &BTreeSet<(NeighborhoodId, NeighborhoodId)>| {
            let mut reached: BTreeSet<NeighborhoodId> =
                wanted.first().copied().into_iter().collect();
            let mut new: Vec<NeighborhoodId> = reached.iter().copied().collect();
            while let Some(from) = new.pop() {
                let next = edges
                    .range((from, NeighborhoodId(0))..=(from, NeighborhoodId(u32::MAX)))
                    .map(|edge| edge.1);
                new.extend(next.filter(|to| reached.insert(*to)));
            }
            reached == wanted
        };
        reaches_all(&edges) && reaches_all(&edges.iter().map(|&(from, to)| (to, from)).collect())
    }
}

#[test]
fn neighborhoods_stay_connected_while_members_crash_and_leave() {
    let mut model = Model::new(200, 8, 1);
    (0..6).for_each(|_| model.run_round(10_000));
    assert!(
        model.is_connected(),
        "although no node had a remote peer at first"
    );
    for _ in 0..6 {
        // In each round 50 members crash, and those that crashed before leave.
        model
            .crashed
            .clone()
            .into_iter()
            .for_each(|node| model.leave(node));
        model.update_states();
        let voters = model.voters();
        let candidates: Vec<NodeId> = model
            .nodes
            .keys()
            .copied()
            .filter(|node| !voters.contains(node))
            .collect();
        model.crashed.extend(model.rng.sample(&candidates, 50));
        (0..4).for_each(|_| model.run_round(10_000));
        assert!(model.is_connected());
    }
    let counts: Vec<usize> = model
        .nodes
        .values()
        .map(|(peers, _, _)| peers.active().count())
        .collect();
    assert!(counts.iter().all(|&count| count <= 3));
    let average = counts.iter().sum::<usize>() as f64 / counts.len() as f64;
    assert!(average > 2.8, "{average}");
}

#[test]
fn remote_peers_that_do_not_answer_are_replaced() {
    let mut model = Model::new(20, 16, 2);
    (0..12).for_each(|_| model.run_round(0));
    let voters = model.voters();
    let candidates: Vec<NodeId> = model
        .nodes
        .keys()
        .copied()
        .filter(|node| !voters.contains(node))
        .collect();
    model
        .crashed
        .extend(model.rng.sample(&candidates, candidates.len() / 2));
    assert!(
        model.is_connected(),
        "a crash of half of the members does not disconnect the others"
    );
    (0..60).for_each(|_| model.run_round(0));
    let mut all = 0;
    let mut crashed = 0;
    for (_, (peers, _, _)) in model
        .nodes
        .iter()
        .filter(|(node, _)| !model.crashed.contains(node))
    {
        all += peers.active().count();
        crashed += peers
            .active()
            .filter(|peer| model.crashed.contains(&peer.node))
            .count();
    }
    assert!(
        crashed * 20 < all,
        "{crashed} of {all} remote peers have crashed"
    );
}

#[test]
fn remote_peers_are_in_different_neighborhoods() {
    let mut model = Model::new(20, 8, 3);
    (0..30).for_each(|_| model.run_round(0));
    let mut doubled = 0;
    for (&node, (peers, _, cluster_state)) in &model.nodes {
        let own = cluster_state
            .neighborhood_of(node)
            .expect("it is a member")
            .1;
        let neighborhoods: BTreeSet<NeighborhoodId> =
            peers.active().map(|peer| peer.neighborhood).collect();
        assert!(peers.active().all(|peer| !own.members.contains(&peer.node)));
        doubled += peers.active().count() - neighborhoods.len();
    }
    assert!(
        doubled < model.nodes.len() / 10,
        "{doubled} remote peers share a neighborhood with another one"
    );
}

#[test]
fn in_a_cluster_with_one_neighborhood_no_samples_are_sent() {
    let mut net = Network::new(5, 4);
    net.log = Some(Vec::new());
    net.run(Duration::from_secs(300));
    let is_between_neighborhoods = |message: &NodeMessage| {
        matches!(
            message,
            NodeMessage::Membership(Wire::PeerSample { .. } | Wire::NeighborhoodKeepalive { .. })
        )
    };
    assert!(
        net.sent().count() > 0
            && !net
                .sent()
                .any(|(_, _, message)| is_between_neighborhoods(message))
    );
    assert_eq!(net.node(id(1)).membership.sampled_peers().count(), 0);
}

fn hint(counter: u64, neighborhood: u32) -> PeerHint {
    PeerHint {
        node: id(counter),
        key: FakeKeys::of(counter).0,
        addresses: vec![],
        neighborhood: NeighborhoodId(neighborhood),
    }
}

/// The remote peers of node 2, which has just asked node 10 for a sample. There are four
/// neighborhoods of eight members.
fn with_pending_request() -> (PeerSampling, TestContext, ClusterState) {
    let cluster_state = cluster_state_with(4, 8)
        .state_for(id(2))
        .expect("it is a member");
    let mut context = TestContext::new(2);
    let mut peers = PeerSampling::default();
    peers.start(1, &mut context.ctx());
    peers.add_candidates([hint(10, 1)], 3, &mut Rng::new(1), |_| true);
    peers.handle_timer(1, &cluster_state, &[], &mut context.ctx());
    assert_eq!(context.take_transmits().len(), 1);
    (peers, context, cluster_state)
}

fn known(peers: &PeerSampling) -> Vec<u64> {
    (1..=99)
        .filter(|&counter| peers.find(id(counter)).is_some())
        .collect()
}

#[test]
fn a_requested_sample_supplies_remote_peers() {
    let (mut peers, mut context, cluster_state) = with_pending_request();
    let members = vec![hint(10, 1), hint(11, 1), hint(18, 2), hint(26, 3)];
    peers
        .handle_sample(id(10), members, false, &cluster_state, &mut context.ctx())
        .expect("a valid sample");
    assert_eq!(known(&peers), [10, 11, 18, 26]);
    assert_eq!(peers.active().count(), 3);
}

#[test]
fn a_member_that_was_not_asked_can_only_introduce_itself() {
    let (mut peers, mut context, cluster_state) = with_pending_request();
    let mut handle = |from: u64, members: Vec<PeerHint>, reply_wanted: bool| {
        peers
            .handle_sample(
                id(from),
                members,
                reply_wanted,
                &cluster_state,
                &mut context.ctx(),
            )
            .expect("a valid sample");
        known(&peers)
    };
    assert_eq!(handle(19, vec![hint(19, 2), hint(20, 2)], false), [10, 19]);
    assert_eq!(handle(10, vec![hint(10, 1), hint(27, 3)], true), [10, 19]);
    assert_eq!(
        handle(10, vec![hint(10, 1), hint(27, 3)], false),
        [10, 19, 27]
    );
    assert_eq!(
        handle(10, vec![hint(10, 1), hint(28, 3)], false),
        [10, 19, 27],
        "a request has one answer"
    );
}

#[test]
fn hints_that_contradict_the_event_log_are_ignored() {
    let (mut peers, mut context, cluster_state) = with_pending_request();
    let voter = cluster_state
        .raft_members()
        .keys()
        .copied()
        .find(|voter| voter.counter() == 17)
        .expect("the third neighborhood has a voter");
    let false_key = PeerHint {
        key: FakeKeys::of(99).0,
        ..hint(voter.counter(), 2)
    };
    let members = vec![hint(10, 1), hint(77, 3), hint(3, 1), hint(2, 1), false_key];
    peers
        .handle_sample(id(10), members, false, &cluster_state, &mut context.ctx())
        .expect("a valid sample");
    assert_eq!(
        known(&peers),
        [10],
        "the others are an unknown node, a neighbor, this node, and a false key"
    );
    assert_eq!(member(17, false, 0).node, voter);
}

#[test]
fn invalid_samples_are_dropped() {
    let (mut peers, mut context, cluster_state) = with_pending_request();
    let too_many: Vec<PeerHint> = (10..19).map(|counter| hint(counter, 1)).collect();
    let mut too_many_addresses = hint(10, 1);
    too_many_addresses.addresses = vec![([127, 0, 0, 1], 1).into(); 17];
    for members in [
        too_many,
        vec![too_many_addresses],
        vec![],
        vec![hint(11, 1), hint(10, 1)],
    ] {
        let result = peers.handle_sample(
            id(10),
            members.clone(),
            true,
            &cluster_state,
            &mut context.ctx(),
        );
        assert!(matches!(result, Err(DropReason::Invalid(_))), "{members:?}");
    }
    assert!(context.take_transmits().is_empty());
    assert_eq!(known(&peers), [10]);
}
