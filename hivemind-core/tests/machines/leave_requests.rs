//! Members that leave on request.

use std::time::Duration;

use bytes::Bytes;
use hivemind_core::machine::HaltReason;
use hivemind_core::regions::GLOBAL;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;

use super::network::{Network, NodeKind};
use super::regions::put_within;

#[test]
fn the_first_node_can_leave_after_a_restart_without_other_members() {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    net.run(Duration::from_secs(3));
    // As after `init`: the daemon starts again before any other member could confirm its
    // membership.
    net.kill("v1");
    net.restart("v1");
    net.run(Duration::from_secs(3));
    for name in ["v2", "v3"] {
        net.start(name, NodeKind::Voter, &["v1"]);
        net.run(Duration::from_secs(3));
    }
    let node = net.node("v1");
    net.propose(
        "v1",
        5,
        ControlOperation::Leave {
            node,
            reason: LeaveReason::Requested,
        },
    );
    net.run(Duration::from_secs(20));
    assert_eq!(net.nodes["v1"].halted, Some(HaltReason::Left));
}

/// The event that ends a membership reaches the node before the outcome of its own command.
#[test]
fn a_node_that_leaves_halts_and_gets_the_outcome() {
    for (name, reason) in [
        ("h1", LeaveReason::Requested),
        ("h2", LeaveReason::Evicted),
        ("v2", LeaveReason::Requested),
    ] {
        let mut net = Network::new();
        net.bootstrap("v1", NodeKind::Voter);
        for (name, kind) in [
            ("v2", NodeKind::Voter),
            ("v3", NodeKind::Voter),
            ("v4", NodeKind::Voter),
            ("h1", NodeKind::Host),
            ("h2", NodeKind::Host),
        ] {
            net.start(name, kind, &["v1"]);
            net.run(Duration::from_secs(3));
        }
        let node = net.node(name);
        net.propose(name, 5, ControlOperation::Leave { node, reason });
        net.run(Duration::from_secs(20));
        assert_eq!(net.nodes[name].halted, Some(HaltReason::Left), "{name}");
        let outcome = net.outcome(name, 5);
        assert!(
            matches!(outcome, Some(Outcome::Committed { .. })),
            "{name}: {outcome:?}"
        );
    }
}

/// The region promotes new voters some ticks after the control plane. They must not leave while it
/// does so.
#[test]
fn the_region_global_keeps_its_majority_if_new_voters_leave_at_once() {
    for delay in (0..500).step_by(15).map(Duration::from_millis) {
        let mut net = Network::new();
        net.has_region = true;
        net.bootstrap("v1", NodeKind::Voter);
        net.run(Duration::from_secs(1));
        for name in ["v2", "v3"] {
            net.start(name, NodeKind::Voter, &["v1"]);
        }
        run_until(&mut net, |net| {
            net.machine("v1")
                .view()
                .is_some_and(|view| view.cluster_state.voters().count() == 3)
        });
        net.run(delay);
        for (request, name) in [(1, "v3"), (2, "v2")] {
            let node = net.node(name);
            net.propose(
                "v1",
                request,
                ControlOperation::Leave {
                    node,
                    reason: LeaveReason::Requested,
                },
            );
            run_until(&mut net, |net| {
                matches!(net.outcome("v1", request), Some(Outcome::Committed { .. }))
            });
            net.kill(name);
        }
        assert!(
            put_within(
                &mut net,
                ("v1", GLOBAL),
                "key",
                Bytes::from_static(b"1"),
                Duration::from_secs(7)
            ),
            "after {delay:?}"
        );
    }
}

#[track_caller]
fn run_until(net: &mut Network, condition: impl Fn(&Network) -> bool) {
    let end = net.now + Duration::from_secs(20);
    while !condition(net) {
        assert!(net.now < end, "timeout");
        net.run(Duration::from_millis(5));
    }
}
