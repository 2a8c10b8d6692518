//! Two nodes with the same id. hashicorp/serf and consul: nodes from one image share a node id
//! (consul issue 4415). etcd: a member that lost its disk and starts again under its old id forgets
//! its votes, and data can be corrupted.
//!
//! In hivemind, the control plane assigns ids from a counter in the replicated state, and each id
//! belongs to one join. A voter that lost its Raft data never uses its id again. If two processes
//! use one id, their boot nonces differ, and the copy halts. The network of these tests checks that
//! no id is assigned twice.

use std::net::SocketAddr;

use hivemind_core::ids::{NodeId, RequestId};
use hivemind_core::machine::{HaltReason, MachineInput, Phase, Reply};
use hivemind_core::problem::ProblemKind;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::LeaveReason;

use super::super::network::{Network, NodeKind};
use super::{VOTERS, cluster, seconds};

#[test]
fn if_a_quorum_lost_its_disks_no_id_is_assigned_again() {
    let mut net = cluster();
    let before = net.memberships.clone();
    for name in ["v2", "v3"] {
        net.kill(name);
        net.lose_disk(name);
    }
    net.run(seconds(2));
    for name in ["v2", "v3"] {
        net.restart(name);
    }
    net.start("h3", NodeKind::Host, &["v1", "c1"]);
    net.publish("h1", 20, "published without a quorum");
    net.run(seconds(60));
    assert_eq!(
        net.memberships, before,
        "without a quorum, no node can join"
    );
    for name in ["v2", "v3", "h3"] {
        assert_eq!(
            net.phase(name),
            Some(Phase::Joining),
            "{name} needs an operator"
        );
    }
    assert!(
        net.machine("v1").status().condition.degraded
            && net.machine("c1").status().condition.degraded
    );
    assert_eq!(
        net.config_text("c2", "h1").as_deref(),
        Some("published without a quorum"),
        "configs need no quorum"
    );
}

#[test]
fn voters_that_lose_their_raft_data_one_after_another_get_new_ids() {
    let mut net = cluster();
    for name in VOTERS {
        let former = net.node(name);
        net.kill(name);
        net.lose_log(name);
        net.restart(name);
        net.run(seconds(30));
        assert_eq!(net.phase(name), Some(Phase::Member), "{name}");
        assert!(
            net.node(name) > former,
            "{name}: {} after {former}",
            net.node(name)
        );
    }
    net.start("h3", NodeKind::Host, &["v1"]);
    net.run(seconds(3));
    let latest = net.node("h3");
    assert!(
        net.memberships.keys().all(|node| *node <= latest),
        "the counter never went back"
    );
}

#[test]
fn the_counter_of_ids_survives_snapshots_new_voters_and_restarts() {
    let mut net = Network::new();
    net.settings.raft.snapshot_entries = 4;
    net.bootstrap("v1", NodeKind::Voter);
    for name in ["v2", "v3"] {
        net.start(name, NodeKind::Voter, &["v1"]);
        net.run(seconds(3));
    }
    let mut last = net.node("v3");
    for round in 0..12 {
        let name = format!("h{round}");
        net.start(&name, NodeKind::Host, &["v1", "v2", "v3"]);
        net.run(seconds(3));
        let node = net.node(&name);
        assert!(node > last, "{node} after {last}");
        last = node;
        net.propose(
            "v1",
            100 + round,
            ControlOperation::Leave {
                node,
                reason: LeaveReason::Requested,
            },
        );
        net.run(seconds(1));
        match round {
            // A voter misses so much of the log that it needs a snapshot.
            2 => net.isolate("v3", true),
            4 => net.isolate("v3", false),
            // A new voter, which got a snapshot, replaces a failed one.
            6 => {
                net.start("v4", NodeKind::Voter, &["v1"]);
                net.run(seconds(3));
                last = net.node("v4");
                net.kill("v2");
                net.run(seconds(20));
            }
            // All voters restart at the same time.
            8 => {
                for name in ["v1", "v3", "v4"] {
                    net.kill(name);
                }
                net.run(seconds(1));
                for name in ["v1", "v3", "v4"] {
                    net.restart(name);
                }
                net.run(seconds(10));
            }
            _ => {}
        }
    }
    let latest = net
        .memberships
        .keys()
        .max()
        .copied()
        .expect("there were joins");
    assert!(latest >= last, "{latest}");
}

/// The addresses of a member, according to a voter.
fn addresses(net: &Network, node: NodeId) -> Option<Vec<SocketAddr>> {
    net.machine("v1")
        .view()
        .and_then(|view| Some(view.member(node)?.addresses.clone()))
}

#[test]
fn a_copy_of_a_running_node_halts_and_the_original_keeps_its_id_address_and_config() {
    let mut net = cluster();
    let node = net.node("h1");
    let before = addresses(&net, node);
    let disk = net.disk("h1");
    net.start_copy("h1-copy", NodeKind::Host, "h1", disk);
    net.publish("h1-copy", 10, "from the copy");
    net.run(seconds(30));
    assert_eq!(
        net.nodes["h1-copy"].halted,
        Some(HaltReason::DuplicateIdentity { node })
    );
    assert_eq!(
        (net.phase("h1"), net.node("h1")),
        (Some(Phase::Member), node)
    );
    assert_eq!(
        (
            addresses(&net, node),
            net.config_text("c1", "h1").as_deref()
        ),
        (before, Some("one of h1"))
    );
    net.handle(
        "v1",
        MachineInput::ListProblems {
            request: RequestId(11),
        },
    );
    let Reply::Problems(list) = &net.nodes["v1"].replies[&RequestId(11)] else {
        panic!("not a list of problems")
    };
    let problems = list.member_problems();
    let copy = problems
        .iter()
        .find(|one| one.problem.finding.kind == ProblemKind::CopiedIdentity)
        .expect("operators must see the copy");
    for name in ["h1", "h1-copy"] {
        let address = net.nodes[name].address.ip().to_string();
        assert!(
            copy.problem.finding.message.contains(&address),
            "{address}: {copy:?}"
        );
    }
}

/// The copy may have acknowledged entries that the original lacks. Then the original gives up its
/// id, and joins again.
#[test]
fn a_copy_of_a_running_voter_halts_and_the_original_follows_again() {
    let mut net = cluster();
    let node = net.node("v2");
    let disk = net.disk("v2");
    let before = addresses(&net, node);
    net.start_copy("v2-copy", NodeKind::Voter, "v2", disk);
    net.run(seconds(30));
    assert_eq!(
        net.nodes["v2-copy"].halted,
        Some(HaltReason::DuplicateIdentity { node })
    );
    let status = net.machine("v2").status();
    assert!(
        status.phase == Phase::Member && status.leader.is_some() && !status.condition.degraded,
        "{status:?}"
    );
    assert_eq!(addresses(&net, status.node), before);
}

/// The copy learns that it lacks entries or that its id has ended, and asks to join in the place of
/// the original.
#[test]
fn a_stale_copy_does_not_oust_a_running_leader_or_follower() {
    for (name, has_former_id) in [("v1", false), ("v2", false), ("v2", true)] {
        let mut net = cluster();
        let stale = net.disk(name);
        if has_former_id {
            net.kill(name);
            net.lose_log(name);
            net.restart(name);
        }
        net.start("h3", NodeKind::Host, &["v1"]);
        net.run(seconds(15));
        let copy = format!("{name}-copy");
        net.start_copy(&copy, NodeKind::Voter, name, stale);
        net.run(seconds(20));
        assert_eq!(
            (net.phase(name), &net.nodes[name].halted),
            (Some(Phase::Member), &None),
            "{name}"
        );
        assert!(
            matches!(
                net.nodes[&copy].halted,
                Some(HaltReason::DuplicateIdentity { .. })
            ),
            "{name}"
        );
        assert!(
            net.machine("v3")
                .view()
                .is_some_and(|view| view.cluster_state.is_voter(net.node(name))),
            "{name}"
        );
    }
}

#[test]
fn a_copy_of_a_node_that_is_gone_takes_its_place() {
    let mut net = cluster();
    let disk = net.disk("h1");
    net.kill("h1");
    net.start_copy("h1-copy", NodeKind::Host, "h1", disk);
    net.run(seconds(20));
    assert_eq!(net.phase("h1-copy"), Some(Phase::Member));
    net.restart("h1");
    net.run(seconds(30));
    assert_eq!(
        net.phase("h1-copy"),
        Some(Phase::Member),
        "the running node keeps the id"
    );
    assert!(matches!(
        net.nodes["h1"].halted,
        Some(HaltReason::DuplicateIdentity { .. })
    ));
}

#[test]
fn a_copy_without_a_cache_and_with_an_older_boot_halts() {
    let mut net = cluster();
    let node = net.node("h1");
    let mut copy = net.disk("h1");
    copy.lose_cache();
    // The copy starts with a lower boot count than the original has by then.
    net.kill("h1");
    net.restart("h1");
    net.run(seconds(1));
    net.kill("h1");
    net.restart("h1");
    net.run(seconds(10));
    net.start_copy("h1-copy", NodeKind::Host, "h1", copy);
    net.run(seconds(20));
    assert_eq!(
        net.nodes["h1-copy"].halted,
        Some(HaltReason::DuplicateIdentity { node })
    );
    assert_eq!(
        net.phase("h1"),
        Some(Phase::Member),
        "the original continues"
    );
}
