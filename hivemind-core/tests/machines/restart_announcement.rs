//! A node announces its restart, and is back before the announcement is committed.

use std::time::Duration;

use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;

use super::network::{Network, NodeKind, seconds};

#[test]
fn an_announced_restart_ends_even_if_it_is_committed_after_the_return() {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    for voter in ["v2", "v3"] {
        net.start(voter, NodeKind::Voter, &["v1"]);
    }
    net.run(seconds(5));
    net.kill("v2");
    net.kill("v3");
    // The announcement is in the leader's log, but cannot be committed without the others. Then the
    // leader stops too.
    let node = net.node("v1");
    net.propose(
        "v1",
        1,
        ControlOperation::AnnounceRestart {
            node,
            grace: seconds(60),
        },
    );
    net.run(Duration::from_millis(100));
    assert_eq!(net.outcome("v1", 1), None, "it is not committed");
    net.kill("v1");
    net.run(seconds(1));
    net.restart("v1");
    // This is longer than the timeout of a proposal.
    net.run(seconds(30));
    let is_restarting = |net: &Network| {
        net.machine("v1")
            .view()
            .is_some_and(|view| view.cluster_state.restarting_until(node).is_some())
    };
    assert!(!is_restarting(&net), "there is no leader");
    net.restart("v2");
    let mut was_committed = false;
    net.run_checked(seconds(30), |net| was_committed |= is_restarting(net));
    assert!(was_committed, "it was in the log of v1");
    assert!(!is_restarting(&net), "v1 is back");
    // A new announcement has an effect.
    net.propose(
        "v1",
        2,
        ControlOperation::AnnounceRestart {
            node,
            grace: seconds(60),
        },
    );
    net.run(seconds(30));
    assert!(is_restarting(&net));
}

/// Only the node knows whether it restarts. So only its own announcement keeps it in the cluster.
#[test]
fn a_running_node_ends_an_announcement_that_it_did_not_make() {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    net.start("h1", NodeKind::Host, &["v1"]);
    net.run(seconds(5));
    let node = net.node("h1");
    let is_restarting = |net: &Network| {
        net.machine("v1")
            .view()
            .is_some_and(|view| view.cluster_state.restarting_until(node).is_some())
    };
    for (by, stays) in [("v1", false), ("h1", true)] {
        net.propose(
            by,
            1,
            ControlOperation::AnnounceRestart {
                node,
                grace: seconds(60),
            },
        );
        net.run(seconds(20));
        assert!(
            matches!(net.outcome(by, 1), Some(Outcome::Committed { .. })),
            "announced by {by}"
        );
        assert_eq!(is_restarting(&net), stays, "announced by {by}");
    }
}
