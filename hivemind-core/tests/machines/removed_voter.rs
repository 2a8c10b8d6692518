//! A voter that was removed from the Raft group restarts. Its own Raft log ends before the removal.

use std::time::Duration;

use hivemind_core::machine::Phase;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::VotingStatus;

use super::network::{Network, NodeKind};

#[test]
fn a_removed_voter_does_not_campaign_after_a_restart() {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    for name in ["v2", "v3"] {
        net.start(name, NodeKind::Voter, &["v1"]);
        net.run(Duration::from_secs(3));
    }
    let node = net.node("v3");
    assert_eq!(
        net.machine("v1")
            .view()
            .unwrap()
            .cluster_state
            .raft_members()
            .get(&node),
        Some(&VotingStatus::Voter)
    );
    net.propose("v1", 5, ControlOperation::RemoveVoter { node });
    net.run(Duration::from_secs(5));
    assert_eq!(
        net.machine("v3")
            .view()
            .unwrap()
            .cluster_state
            .raft_members()
            .get(&node),
        None
    );
    assert_eq!(
        net.machine("v3").status().leader,
        None,
        "it would not learn of another leader"
    );
    net.kill("v3");
    net.restart("v3");
    net.run(Duration::from_secs(20));
    let view = net.machine("v3").view().expect("a member has a view");
    assert_eq!(
        (net.phase("v3"), view.condition.degraded),
        (Some(Phase::Member), false)
    );
}
