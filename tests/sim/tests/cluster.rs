//! Tests of the simulated cluster API: each operation does what its name says.

use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::view::View;
use hivemind_core::wire::command::Outcome;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::event::VotingStatus;
use hivemind_sim::cluster::{
    NodeSpec, SimCluster, SimClusterError, SimClusterOptions, ViewsByName,
};
use hivemind_sim::node::NodeKind;
use hivemind_sim::roles;

const TIMEOUT: Duration = Duration::from_secs(60);

fn node(name: &str, kind: NodeKind) -> NodeSpec {
    let sections = if kind == NodeKind::Host {
        roles::host_sections(1, 0)
    } else {
        Vec::new()
    };
    NodeSpec {
        name: NodeName::new(name).expect("a valid name"),
        kind,
        sections,
    }
}

fn all_know(views: &ViewsByName, nodes: usize, members: usize) -> bool {
    views.len() == nodes
        && views
            .values()
            .all(|view| view.cluster_state.members().len() == members && !view.condition.stale)
}

fn voter_count(view: &View) -> usize {
    view.cluster_state
        .raft_members()
        .values()
        .filter(|status| **status == VotingStatus::Voter)
        .count()
}

/// A cluster of three voters, a subscriber and two hosts, in which all know all members and all
/// configs.
pub(crate) fn healthy_cluster(seed: u64) -> SimCluster {
    let nodes = ["voter1", "voter2", "voter3"].map(|name| node(name, NodeKind::Voter));
    let others = [
        node("dns1", NodeKind::Subscriber),
        node("web1", NodeKind::Host),
        node("web2", NodeKind::Host),
    ];
    let mut cluster = SimCluster::start(
        SimClusterOptions::new(seed),
        nodes.into_iter().chain(others).collect(),
    )
    .expect("voters come first");
    cluster
        .wait_until("six members in every view", TIMEOUT, |views| {
            all_know(views, 6, 6)
        })
        .expect("it forms");
    cluster
        .wait("both hosts have an active config", TIMEOUT, |cluster| {
            cluster
                .active_configs("dns1")
                .is_some_and(|configs| configs.len() == 2)
        })
        .expect("they publish");
    let three_vote = |views: &ViewsByName| views.values().all(|view| voter_count(view) == 3);
    cluster
        .wait_until("three voters", TIMEOUT, three_vote)
        .expect("they are promoted");
    cluster
}

#[test]
fn a_killed_host_is_removed_and_rejoins_under_a_new_id() {
    let mut cluster = healthy_cluster(1);
    let before = cluster.views()["web1"].node;
    cluster.kill("web1").expect("there is one");
    cluster
        .wait_until("five members", TIMEOUT, |views| all_know(views, 5, 5))
        .expect("its leave is committed");
    let web1 = NodeName::new("web1").expect("a valid name");
    cluster
        .wait("its name is gone", TIMEOUT, |cluster| {
            !cluster.resolves("dns1", &web1)
        })
        .expect("the roles run after the view");
    cluster.restart("web1").expect("its disk is good");
    cluster
        .wait_until("six members again", TIMEOUT, |views| all_know(views, 6, 6))
        .expect("it rejoins automatically");
    assert_ne!(cluster.views()["web1"].node, before);
}

#[test]
fn a_host_that_restarts_at_once_keeps_its_id() {
    let mut cluster = healthy_cluster(2);
    let before = cluster.views()["web1"].node;
    cluster.kill("web1").expect("there is one");
    cluster.run_for(Duration::from_millis(300)).expect("clean");
    cluster.restart("web1").expect("its disk is good");
    cluster
        .wait_until("it has a view that is not stale", TIMEOUT, |views| {
            all_know(views, 6, 6)
        })
        .expect("it resumes");
    assert_eq!(cluster.views()["web1"].node, before);
}

#[test]
fn a_published_config_becomes_active_and_a_read_sees_an_earlier_proposal() {
    let mut cluster = healthy_cluster(3);
    let seq = cluster
        .publish("web2", roles::host_sections(2, 7))
        .expect("durable");
    let web2 = NodeName::new("web2").expect("a valid name");
    let is_active = |cluster: &SimCluster| {
        cluster
            .active_configs("dns1")
            .and_then(|configs| configs.get(&web2))
            .is_some_and(|active| active.seq == seq)
    };
    cluster
        .wait("the new version is active", TIMEOUT, is_active)
        .expect("it spreads");
    let restarting = ControlOperation::AnnounceRestart {
        node: cluster.views()["web1"].node,
        grace: Duration::from_secs(1),
    };
    let Outcome::Committed { position } = cluster.propose("web1", restarting).expect("an outcome")
    else {
        panic!("not committed")
    };
    assert!(cluster.read("dns1").expect("a quorum").index >= position.index);
}

#[test]
fn a_host_that_leaves_does_not_rejoin() {
    let mut cluster = healthy_cluster(6);
    cluster.leave("web1").expect("it leaves");
    cluster
        .wait_until("five members", TIMEOUT, |views| all_know(views, 5, 5))
        .expect("all know");
    cluster.run_for(Duration::from_secs(20)).expect("clean");
    assert!(
        cluster
            .views()
            .values()
            .all(|view| view.cluster_state.members().len() == 5),
        "it does not rejoin"
    );
}

#[test]
fn without_a_quorum_all_nodes_are_degraded_and_dns_still_answers() {
    let mut cluster = healthy_cluster(4);
    cluster.isolate(&["voter2", "voter3"]).expect("they exist");
    cluster
        .wait_until("degraded", TIMEOUT, |views| {
            views.values().all(|view| view.condition.degraded)
        })
        .expect("all notice");
    assert!(
        cluster
            .active_configs("dns1")
            .is_some_and(|configs| configs.len() == 2),
        "DNS still answers"
    );
    cluster
        .publish("web1", roles::host_sections(1, 9))
        .expect("publishing needs no quorum");
    cluster.heal();
    cluster
        .wait_until("healed", TIMEOUT, |views| {
            all_know(views, 6, 6) && views.values().all(|view| !view.condition.degraded)
        })
        .expect("it ends");
}

#[test]
fn operations_return_specific_errors() {
    let mut cluster = healthy_cluster(5);
    assert_eq!(
        cluster.kill("nobody"),
        Err(SimClusterError::NoSuchNode("nobody".to_owned()))
    );
    cluster.kill("web1").expect("there is one");
    let web1 = NodeName::new("web1").expect("a valid name");
    assert_eq!(
        cluster.publish("web1", Vec::new()),
        Err(SimClusterError::NotRunning(web1))
    );
    let late = cluster.wait_until("this never happens", Duration::from_secs(1), |_| false);
    assert!(matches!(late, Err(SimClusterError::TimedOut { .. })));
    let hosts_only = SimCluster::start(
        SimClusterOptions::new(1),
        vec![node("web1", NodeKind::Host)],
    );
    assert!(matches!(hosts_only, Err(SimClusterError::VotersFirst)));
}
