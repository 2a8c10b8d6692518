//! A voter that lost its Raft log joins again under a new id, and becomes a voter again.

use std::time::Duration;

use hivemind_core::cluster_state::Scope;
use hivemind_core::machine::Phase;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::{LeaveReason, VotingStatus};

use super::network::{Network, NodeKind, keys_of};

fn three_voters() -> Network {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    for (name, kind) in [
        ("v2", NodeKind::Voter),
        ("v3", NodeKind::Voter),
        ("h1", NodeKind::Host),
    ] {
        net.start(name, kind, &["v1"]);
        net.run(Duration::from_secs(2));
    }
    net
}

fn rejoins_after_losing_its_log(name: &str) {
    let mut net = three_voters();
    let before = net.node(name);
    net.kill(name);
    net.lose_log(name);
    net.restart(name);
    net.run(Duration::from_secs(30));
    assert_eq!(net.phase(name), Some(Phase::Member), "{name}");
    assert_ne!(net.node(name), before, "{name} must not use its old id");
    for voter in ["v1", "v2", "v3"] {
        assert_eq!(
            net.machine(voter).status().voting_status,
            VotingStatus::Voter,
            "{voter} after {name} joined again"
        );
    }
    let cluster_state = &net
        .machine("h1")
        .view()
        .expect("a member has a view")
        .cluster_state;
    assert!(cluster_state.member(before).is_none());
    assert_eq!(cluster_state.members().len(), 4);
}

#[test]
fn a_voter_that_lost_its_log_joins_again() {
    rejoins_after_losing_its_log("v2");
}

#[test]
fn a_voter_that_was_started_from_an_old_copy_of_its_disk_gives_up_its_vote() {
    let mut net = three_voters();
    net.run(Duration::from_secs(5));
    assert_eq!(net.machine("v1").status().leader, Some(net.node("v1")));
    let old_disk = net.disk("v2");
    let before = net.node("v2");
    let key = keys_of("recovery").0;
    // Only v1 and v2 acknowledge the change.
    net.isolate("v3", true);
    net.propose("v1", 1, ControlOperation::ReplaceRecoveryKey { key });
    net.run(Duration::from_secs(1));
    assert!(
        matches!(net.outcome("v1", 1), Some(Outcome::Committed { .. })),
        "{:?}",
        net.outcome("v1", 1)
    );
    net.kill("v2");
    net.replace_disk("v2", old_disk);
    net.restart("v2");
    net.run(Duration::from_secs(1));
    net.kill("v1");
    net.isolate("v3", false);
    net.run(Duration::from_secs(30));
    assert_eq!(net.machine("v3").status().leader, None, "v2 must not vote");
    net.restart("v1");
    net.run(Duration::from_secs(60));
    for name in ["v1", "v2", "v3"] {
        let status = net.machine(name).status();
        assert_eq!(
            (status.phase, status.voting_status),
            (Phase::Member, VotingStatus::Voter),
            "{name}"
        );
        let view = net.machine(name).view().expect("a member has a view");
        assert_eq!(
            view.cluster_state.recovery_key(),
            Some(key),
            "{name} lost the change"
        );
    }
    assert_ne!(net.node("v2"), before, "it has a new id");
}

#[test]
fn the_first_node_joins_again_after_losing_its_log() {
    rejoins_after_losing_its_log("v1");
}

#[test]
fn a_host_with_an_old_cache_is_stale_until_it_has_the_missing_events() {
    let mut net = three_voters();
    let old = net.disk("h1");
    net.start("h2", NodeKind::Host, &["v1"]);
    net.run(Duration::from_secs(2));
    net.kill("h1");
    let mut disk = net.disk("h1");
    disk.take_cache(&old);
    net.replace_disk("h1", disk);
    net.restart("h1");
    for _ in 0..2_000 {
        let view = net.machine("h1").view();
        assert!(view.is_none_or(
            |view| view.condition.stale || view.cluster_state.is_member(net.node("h2"))
        ));
        net.run(Duration::from_millis(1));
    }
    assert!(!net.machine("h1").status().condition.stale);
}

#[test]
fn a_host_with_the_cache_of_its_former_membership_gets_a_new_cluster_state() {
    let mut net = three_voters();
    for number in 2..60 {
        net.start(&format!("h{number}"), NodeKind::Host, &["v1"]);
        net.run(Duration::from_millis(200));
    }
    net.run(Duration::from_secs(3));
    let former = net.node("h1");
    let disk = net.disk("h1");
    net.propose(
        "v1",
        9,
        ControlOperation::Leave {
            node: former,
            reason: LeaveReason::Requested,
        },
    );
    net.run(Duration::from_secs(2));
    net.restart("h1");
    net.run(Duration::from_secs(3));
    let node = net.node("h1");
    assert_ne!(node, former);
    net.kill("h1");
    let mut current = net.disk("h1");
    current.take_cache(&disk);
    net.replace_disk("h1", current);
    net.restart("h1");
    net.run(Duration::from_secs(5));
    let view = net.machine("h1").view().expect("a member has a view");
    assert_eq!(
        (view.node, view.cluster_state.scope()),
        (node, Scope::Slice(node))
    );
    assert!(view.cluster_state.neighborhood_of(node).is_some());
}

#[test]
fn a_node_whose_cache_is_older_than_its_membership_resyncs() {
    let mut net = Network::new();
    net.settings.control.voters = Some(3);
    net.bootstrap("v1", NodeKind::Voter);
    net.run(Duration::from_secs(1));
    // This cache knows no other member.
    let first_disk = net.disk("v1");
    for name in ["v2", "v3", "v4"] {
        net.start(name, NodeKind::Voter, &["v1"]);
        net.run(Duration::from_secs(2));
    }
    net.kill("v1");
    net.lose_log("v1");
    net.run(Duration::from_secs(60));
    net.restart("v1");
    net.run(Duration::from_secs(10));
    assert_eq!(
        (net.phase("v1"), net.machine("v1").status().voting_status),
        (Some(Phase::Member), VotingStatus::None)
    );
    net.kill("v1");
    let mut disk = net.disk("v1");
    disk.take_cache(&first_disk);
    net.replace_disk("v1", disk);
    net.restart("v1");
    net.set_seeds(
        "v1",
        ["v2", "v3", "v4"]
            .map(|seed| net.nodes[seed].address)
            .to_vec(),
    );
    net.run(Duration::from_secs(15));
    assert_eq!(
        net.machine("v1").status().position,
        net.machine("v2").status().position
    );
}
