//! Tests that the number of voters is odd, unless an operator chose otherwise.

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_raft::StateMachine;
use hivemind_types::settings::Settings;
use hivemind_types::wire::command::Outcome;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::{LeaveReason, VotingStatus};

use super::network::{Network, V1, V2, V3, request, signed};

const LONG: Duration = Duration::from_secs(20);

fn of(count: u64) -> Network {
    Network::of(1, count, Settings::default())
}

#[test]
fn two_eligible_members_are_a_voter_and_a_learner() {
    let mut net = of(2);
    net.run(LONG * 3);
    assert_eq!(
        (
            net.voters(V1),
            net.cluster_state(V1).raft_members().get(&V2)
        ),
        (vec![V1], Some(&VotingStatus::Learner))
    );
    assert_eq!(
        net.cluster_state(V2),
        net.cluster_state(V1),
        "v2 has the complete state"
    );
    net.crash(V2);
    assert!(
        matches!(
            net.propose_and_wait(V1, signed(request("a", 5))),
            Outcome::Committed { .. }
        ),
        "the cluster still works without v2"
    );
}

#[test]
fn one_voter_becomes_three_in_one_step() {
    let mut net = Network::new(1);
    net.join("v2");
    net.join("v3");
    let mut sizes = BTreeSet::new();
    while net.voters(V1).len() < 3 {
        net.steps(1);
        sizes.insert(
            net.control(V1)
                .group
                .state()
                .map(|state| state.configuration().incoming.len()),
        );
    }
    assert_eq!(sizes, BTreeSet::from([Some(1), Some(3)]));
    net.run(Duration::from_secs(1));
    net.crash(V1);
    net.until(LONG, "the others elect a leader", |net| {
        net.leader()
            .is_some_and(|leader| net.control(leader).group.is_established())
    });
}

#[test]
fn an_even_number_of_voters_becomes_odd_after_a_delay() {
    let mut net = of(3);
    assert!(matches!(
        net.propose_and_wait(
            V1,
            ControlOperation::Leave {
                node: V3,
                reason: LeaveReason::Requested
            }
        ),
        Outcome::Committed { .. }
    ));
    assert_eq!(net.voters(V1), [V1, V2], "a replacement may join soon");
    net.until(LONG * 2, "only v1 votes", |net| net.voters(V1) == [V1]);
    net.until(LONG, "v2 is a learner", |net| {
        net.cluster_state(V1).raft_members().get(&V2) == Some(&VotingStatus::Learner)
    });
    net.run(LONG * 3);
    assert_eq!(net.voters(V1), [V1], "v1 stays the only voter");
    let fourth = net.join("v4");
    net.until(LONG, "three members are voters", |net| {
        net.voters(V1) == [V1, V2, fourth]
    });
}

#[test]
fn an_operator_can_choose_an_even_number_of_voters() {
    let mut net = of(2);
    assert!(matches!(
        net.propose_and_wait(V1, ControlOperation::AddVoter { node: V2 }),
        Outcome::Committed { .. }
    ));
    net.until(LONG, "both vote", |net| net.voters(V1) == [V1, V2]);
    net.run(LONG * 3);
    assert_eq!(net.voters(V1), [V1, V2]);
    net.join("v3");
    net.until(LONG, "the third member makes the number odd", |net| {
        net.voters(V1) == [V1, V2, V3]
    });
}

#[test]
fn a_leaving_only_voter_is_replaced_by_the_learner() {
    let mut net = of(2);
    net.run(Duration::from_secs(1));
    let outcome = net.propose_and_wait(
        V1,
        ControlOperation::Leave {
            node: V1,
            reason: LeaveReason::Requested,
        },
    );
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    assert_eq!((net.leader(), net.voters(V2)), (Some(V2), vec![V2]));
}
