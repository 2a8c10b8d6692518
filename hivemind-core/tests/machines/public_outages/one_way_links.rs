//! Cloudflare, 2 November 2020: a switch delivered packets in one direction only ("A Byzantine
//! failure in the real world", blog.cloudflare.com/a-byzantine-failure-in-the-real-world).
//!
//! A member of an etcd cluster did not hear the leader, but another member heard it. So it started
//! elections again and again, and each one deposed the leader. For hours the cluster could not
//! write.
//!
//! In hivemind, a voter first asks whether it would win an election (pre-vote). A voter that hears
//! the leader says no (check-quorum): see `hivemind-core/raft/src/raft_node/mod.rs`. So the term
//! does not change, and proposals are committed.

use hivemind_core::ids::NodeId;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;

use super::super::network::{Network, NodeKind};
use super::{VOTERS, cluster, seconds};

/// The most proposals that may be lost at a voter that receives, but cannot reply. There is one a
/// second, and each has a timeout.
const MAX_LOST: u64 = 6;
/// How long the links are cut, in seconds.
const BROKEN_S: u64 = 60;
/// The most elections after the links are cut, and after they are repaired. Each one increases the
/// term by 1.
const MAX_ELECTIONS: u64 = 2;

fn highest_term(net: &Network) -> u64 {
    VOTERS
        .iter()
        .map(|voter| net.machine(voter).status().term)
        .max()
        .expect("there are voters")
}

/// The leader that most voters follow.
fn leader(net: &Network) -> Option<NodeId> {
    let known: Vec<Option<NodeId>> = VOTERS
        .iter()
        .map(|voter| net.machine(voter).status().leader)
        .collect();
    known
        .iter()
        .copied()
        .flatten()
        .find(|leader| known.iter().filter(|one| **one == Some(*leader)).count() >= 2)
}

fn name_of(net: &Network, node: NodeId) -> &'static str {
    VOTERS
        .into_iter()
        .find(|voter| net.node(voter) == node)
        .expect("the leader is a voter")
}

/// Cuts links in one direction for a minute, and checks that the cluster continues to commit
/// proposals.
fn works_with_cut_links(cut: impl Fn(&str, [&str; 2]) -> Vec<(String, String)>) {
    let mut net = cluster();
    let leading = name_of(&net, leader(&net).expect("there is a leader"));
    let others: Vec<&str> = VOTERS
        .into_iter()
        .filter(|voter| *voter != leading)
        .collect();
    let links = cut(leading, [others[0], others[1]]);
    let before = highest_term(&net);
    for (from, to) in &links {
        net.cut_link(from, to, true);
    }
    net.run(seconds(5));
    let node = net.node("h1");
    for second in 0..BROKEN_S {
        let request = 100 + second;
        let grace = std::time::Duration::from_millis(1);
        net.propose(
            "h1",
            request,
            ControlOperation::AnnounceRestart { node, grace },
        );
        net.run(seconds(1));
        assert!(
            leader(&net).is_some(),
            "{links:?}: after {second} s there is no leader"
        );
    }
    net.run(seconds(6));
    let is_committed =
        |request: &u64| matches!(net.outcome("h1", *request), Some(Outcome::Committed { .. }));
    let committed = (100..100 + BROKEN_S).filter(is_committed).count();
    assert!(
        committed as u64 >= BROKEN_S - MAX_LOST,
        "{links:?}: only {committed} of {BROKEN_S} proposals were committed"
    );
    let elections = highest_term(&net) - before;
    assert!(
        elections <= MAX_ELECTIONS,
        "{links:?}: {elections} elections"
    );
    for (from, to) in &links {
        net.cut_link(from, to, false);
    }
    net.run(seconds(20));
    assert!(
        highest_term(&net) - before <= 2 * MAX_ELECTIONS,
        "{links:?}: a returning voter deposes the leader"
    );
    let positions: Vec<_> = net
        .nodes
        .keys()
        .map(|name| net.machine(name).status().position)
        .collect();
    assert!(
        positions.iter().all(|position| *position == positions[0]),
        "{links:?}: {positions:?}"
    );
}

fn link(from: &str, to: &str) -> (String, String) {
    (from.to_owned(), to.to_owned())
}

#[test]
fn a_voter_that_does_not_hear_the_leader_does_not_campaign_forever() {
    works_with_cut_links(|leader, [one, _]| vec![link(leader, one)]);
}

#[test]
fn a_voter_that_the_leader_does_not_hear_has_no_effect() {
    works_with_cut_links(|leader, [one, _]| vec![link(one, leader)]);
}

#[test]
fn a_voter_that_hears_no_other_node_does_not_campaign_forever() {
    works_with_cut_links(|leader, [one, other]| {
        let rest = ["c1", "c2", "h1", "h2"].into_iter().chain([leader, other]);
        rest.map(|from| link(from, one)).collect()
    });
}

#[test]
fn a_one_way_link_between_two_followers_has_no_effect() {
    works_with_cut_links(|_, [one, other]| vec![link(one, other)]);
}

#[test]
fn a_leader_that_no_voter_hears_is_replaced() {
    works_with_cut_links(|leader, [one, other]| vec![link(leader, one), link(leader, other)]);
}

#[test]
fn a_leader_that_hears_no_voter_is_replaced() {
    works_with_cut_links(|leader, [one, other]| vec![link(one, leader), link(other, leader)]);
}

#[test]
fn a_group_of_five_keeps_its_leader_if_two_voters_do_not_hear_it() {
    let mut net = Network::new();
    net.settings.control.voters = Some(5);
    net.bootstrap("v1", NodeKind::Voter);
    for name in ["v2", "v3", "v4", "v5"] {
        net.start(name, NodeKind::Voter, &["v1"]);
        net.run(seconds(2));
    }
    net.run(seconds(5));
    let before = net.machine("v1").status().term;
    let leader = net
        .machine("v2")
        .status()
        .leader
        .expect("there is a leader");
    let leading = ["v1", "v2", "v3", "v4", "v5"]
        .into_iter()
        .find(|name| net.node(name) == leader)
        .expect("the leader is a voter");
    let deaf: Vec<&str> = ["v1", "v2", "v3", "v4", "v5"]
        .into_iter()
        .filter(|name| *name != leading)
        .take(2)
        .collect();
    deaf.iter().for_each(|to| net.cut_link(leading, to, true));
    net.run(seconds(60));
    let terms: Vec<u64> = ["v1", "v2", "v3", "v4", "v5"]
        .iter()
        .map(|name| net.machine(name).status().term)
        .collect();
    assert!(
        terms.iter().all(|term| *term <= before + 1),
        "{before} before, {terms:?} after"
    );
}
