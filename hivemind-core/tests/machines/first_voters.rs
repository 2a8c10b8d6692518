//! A new node knows the voters that admitted it. Others may have taken their place before it joins.

use hivemind_core::machine::Phase;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::VotingStatus;

use crate::network::{Network, NodeKind, seconds};

fn cluster_of_voters(names: &[&str]) -> Network {
    let mut net = Network::new();
    net.bootstrap(names[0], NodeKind::Voter);
    net.run(seconds(2));
    for name in &names[1..] {
        net.start(name, NodeKind::Voter, &names[..1]);
        net.run(seconds(3));
    }
    net
}

fn cluster_that_replaced_its_first_voter() -> Network {
    let mut net = cluster_of_voters(&["v1", "v2", "v3", "v4"]);
    let node = net.node("v1");
    net.propose("v1", 1, ControlOperation::RemoveVoter { node });
    net.run(seconds(10));
    assert_eq!(net.machine("v1").status().voting_status, VotingStatus::None);
    net
}

#[test]
fn a_former_voter_may_send_a_state_that_its_successors_signed() {
    let mut net = cluster_that_replaced_its_first_voter();
    net.start_admitted_by("h1", NodeKind::Host, &["v1"], &["v1"]);
    net.run(seconds(5));
    assert_eq!(net.phase("h1"), Some(Phase::Member));
}

#[test]
fn a_node_with_one_seed_joins_after_all_voters_that_admitted_it_are_gone() {
    let mut net = cluster_that_replaced_its_first_voter();
    net.kill("v1");
    net.start_admitted_by("h1", NodeKind::Host, &["v2"], &["v1"]);
    net.run(seconds(20));
    assert_eq!(net.phase("h1"), Some(Phase::Member));
}
