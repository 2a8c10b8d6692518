//! Tests of leadership transfers at an operator's request.

use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::wire::command::{Outcome, Refusal};
use hivemind_types::wire::control_operation::ControlOperation;

use super::network::{Network, V1, V2, V3, V4};

fn lead(target: NodeId) -> ControlOperation {
    ControlOperation::TransferLeadership {
        target: Some(target),
    }
}

fn of(count: u64) -> Network {
    Network::of(1, count, super::with_voters(3))
}

#[test]
fn any_voter_accepts_a_transfer_request() {
    let mut net = of(3);
    for (asked, target) in [(V1, V3), (V1, V2), (V3, V1), (V1, V2)] {
        let outcome = net.propose_and_wait(asked, lead(target));
        assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
        assert_eq!(net.leader(), Some(target));
        net.run(Duration::from_secs(1));
        assert_eq!(net.leader(), Some(target), "it stays");
    }
}

#[test]
fn a_newly_elected_leader_can_transfer_leadership() {
    let mut net = of(3);
    for target in [V2, V3, V1, V3] {
        let outcome = net.propose_and_wait(V1, lead(target));
        assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
        assert_eq!(net.leader(), Some(target));
    }
}

#[test]
fn without_a_target_a_reachable_voter_becomes_the_leader() {
    let mut net = of(3);
    net.crash(V2);
    net.run(Duration::from_secs(5));
    let outcome = net.propose_and_wait(V1, ControlOperation::TransferLeadership { target: None });
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    assert_eq!(net.leader(), Some(V3));
}

#[test]
fn an_unsuitable_target_is_refused() {
    let mut net = of(4);
    let unknown = NodeId::new(1, 99);
    assert_eq!(
        net.propose_and_wait(V2, lead(V1)),
        Outcome::Refused(Refusal::AlreadyLeader { node: V1 })
    );
    assert_eq!(
        net.propose_and_wait(V2, lead(V4)),
        Outcome::Refused(Refusal::NotVoting { node: V4 })
    );
    assert_eq!(
        net.propose_and_wait(V2, lead(unknown)),
        Outcome::Refused(Refusal::NotAMember { node: unknown })
    );
    net.propose_and_wait(
        V1,
        ControlOperation::AnnounceRestart {
            node: V2,
            grace: Duration::from_secs(30),
        },
    );
    assert_eq!(
        net.propose_and_wait(V1, lead(V2)),
        Outcome::Refused(Refusal::Restarting { node: V2 })
    );
    net.crash(V3);
    net.run(Duration::from_secs(5));
    assert_eq!(
        net.propose_and_wait(V1, lead(V3)),
        Outcome::Refused(Refusal::NotCaughtUp { node: V3 })
    );
    assert_eq!(
        net.propose_and_wait(V1, ControlOperation::TransferLeadership { target: None }),
        Outcome::Refused(Refusal::NoTransferTarget)
    );
    assert_eq!(net.leader(), Some(V1));
}

#[test]
fn a_transfer_to_a_crashed_voter_fails() {
    let mut net = of(3);
    net.crash(V3);
    assert_eq!(
        net.propose_and_wait(V2, lead(V3)),
        Outcome::Refused(Refusal::TransferFailed { node: V3 })
    );
    assert_eq!(net.leader(), Some(V1));
    let outcome = net.propose_and_wait(
        V1,
        ControlOperation::AnnounceRestart {
            node: V3,
            grace: Duration::from_secs(9),
        },
    );
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
}

#[test]
fn the_only_voter_has_no_transfer_target() {
    let mut net = Network::new(1);
    net.run(Duration::from_secs(1));
    assert_eq!(
        net.propose_and_wait(V1, ControlOperation::TransferLeadership { target: None }),
        Outcome::Refused(Refusal::NoTransferTarget)
    );
}

#[test]
fn without_a_leader_a_transfer_is_refused() {
    let mut net = of(3);
    net.crash(V1);
    net.crash(V2);
    net.run(Duration::from_secs(8));
    let id = net.propose(V3, lead(V3));
    net.run(Duration::from_secs(8));
    assert_eq!(net.outcome(id), Some(&Outcome::Refused(Refusal::Degraded)));
}
