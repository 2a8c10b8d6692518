//! Tests of operators' decisions about voters.

use std::time::Duration;

use hivemind_types::ids::NodeId;
use hivemind_types::settings::Settings;
use hivemind_types::wire::command::{Outcome, Refusal};
use hivemind_types::wire::control_operation::ControlOperation;

use super::network::{Network, V1, V2, V3, V4, request};

const LONG: Duration = Duration::from_secs(20);

/// A cluster with the members v1 to v`count`, of which three are voters.
fn of(count: u64) -> Network {
    Network::of(1, count, super::with_voters(3))
}

fn commit(net: &mut Network, by: NodeId, operation: ControlOperation) {
    let outcome = net.propose_and_wait(by, operation);
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
}

fn until_vote(net: &mut Network, voters: &[NodeId]) {
    net.until(LONG, "the voters are as expected", |net| {
        net.leader()
            .is_some_and(|leader| net.voters(leader) == voters)
    });
}

#[test]
fn a_removed_voter_is_replaced_and_stays_removed() {
    let mut net = of(4);
    commit(&mut net, V2, ControlOperation::RemoveVoter { node: V3 });
    until_vote(&mut net, &[V1, V2, V4]);
    net.crash(V1);
    net.until(LONG, "another node is the leader", |net| {
        net.leader().is_some()
    });
    for _ in 0..170 {
        for reporter in [V2, V3, V4] {
            let leader = net.leader().unwrap();
            net.report_failed(leader, reporter, V1);
        }
        net.run(Duration::from_millis(200));
    }
    let leader = net.leader().unwrap();
    assert_eq!(
        net.voters(leader),
        [V1, V2, V4],
        "v3 does not replace the failed voter"
    );
}

#[test]
fn a_removed_voter_can_be_added_again() {
    let mut net = of(3);
    commit(&mut net, V1, ControlOperation::RemoveVoter { node: V3 });
    until_vote(&mut net, &[V1, V2]);
    net.run(LONG);
    assert_eq!(net.voters(V1), [V1, V2]);
    assert_eq!(
        net.propose_and_wait(V1, ControlOperation::RemoveVoter { node: V3 }),
        Outcome::Refused(Refusal::NotVoting { node: V3 })
    );
    commit(&mut net, V1, ControlOperation::AddVoter { node: V3 });
    until_vote(&mut net, &[V1, V2, V3]);
}

#[test]
fn a_removed_leader_transfers_leadership_first() {
    let mut net = of(3);
    commit(&mut net, V1, ControlOperation::RemoveVoter { node: V1 });
    until_vote(&mut net, &[V2, V3]);
    net.until(LONG, "v1 knows of its removal", |net| net.node(V1).removed);
}

#[test]
fn an_added_voter_exceeds_the_configured_number() {
    let mut net = of(5);
    commit(&mut net, V1, ControlOperation::AddVoter { node: V4 });
    until_vote(&mut net, &[V1, V2, V3, V4]);
    net.run(LONG);
    assert_eq!(net.voters(V1), [V1, V2, V3, V4], "no voter is surplus");
    commit(&mut net, V1, ControlOperation::RemoveVoter { node: V4 });
    until_vote(&mut net, &[V1, V2, V3]);
    net.run(LONG);
    assert_eq!(net.voters(V1), [V1, V2, V3]);
}

#[test]
fn the_last_voter_cannot_be_removed() {
    let mut net = of(3);
    commit(&mut net, V1, ControlOperation::RemoveVoter { node: V3 });
    commit(&mut net, V1, ControlOperation::RemoveVoter { node: V2 });
    assert_eq!(
        net.propose_and_wait(V1, ControlOperation::RemoveVoter { node: V1 }),
        Outcome::Refused(Refusal::LastVoter { node: V1 })
    );
    until_vote(&mut net, &[V1]);
    commit(&mut net, V1, ControlOperation::AddVoter { node: V2 });
    until_vote(&mut net, &[V1, V2]);
    commit(&mut net, V1, ControlOperation::RemoveVoter { node: V1 });
    until_vote(&mut net, &[V2]);
}

#[test]
fn unsuitable_members_are_refused() {
    let mut net = of(3);
    let nonce = net.nonce();
    let host = net.join_with(hivemind_types::wire::member_info::JoinRequest {
        voter_eligible: false,
        ..request("h1", nonce)
    });
    let unknown = NodeId::new(1, 99);
    for operation in [
        ControlOperation::AddVoter { node: unknown },
        ControlOperation::RemoveVoter { node: unknown },
    ] {
        assert_eq!(
            net.propose_and_wait(V1, operation),
            Outcome::Refused(Refusal::NotAMember { node: unknown })
        );
    }
    assert_eq!(
        net.propose_and_wait(V1, ControlOperation::AddVoter { node: host }),
        Outcome::Refused(Refusal::NotEligible { node: host })
    );
    assert_eq!(
        net.propose_and_wait(V1, ControlOperation::RemoveVoter { node: host }),
        Outcome::Refused(Refusal::NotVoting { node: host })
    );
    assert_eq!(net.voters(V1), [V1, V2, V3]);
}

#[test]
fn an_operators_decision_survives_crashes() {
    let mut settings = Settings::default();
    settings.control.voters = Some(3);
    settings.raft.snapshot_entries = 1;
    let mut net = Network::of(1, 3, settings);
    commit(&mut net, V1, ControlOperation::RemoveVoter { node: V3 });
    until_vote(&mut net, &[V1, V2]);
    net.run(Duration::from_secs(1));
    for node in [V1, V2] {
        net.crash(node);
        net.restart(node);
    }
    net.run(LONG);
    let leader = net.leader().unwrap();
    assert_eq!(net.voters(leader), [V1, V2]);
}
