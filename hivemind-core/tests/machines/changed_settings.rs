//! Members that are restarted with other roles, or another eligibility to vote.

use hivemind_core::ids::{NodeName, Seq};
use hivemind_core::machine::Phase;

use super::network::{Network, NodeKind, seconds};

fn cluster() -> Network {
    let mut net = Network::new();
    net.bootstrap("v1", NodeKind::Voter);
    for (name, kind) in [("h1", NodeKind::Host), ("h2", NodeKind::Host)] {
        net.start(name, kind, &["v1"]);
    }
    net.run(seconds(4));
    net.publish("h1", 1, "one");
    net.run(seconds(1));
    net
}

fn roles(net: &Network, at: &str, name: &str) -> Vec<String> {
    let view = net.machine(at).view().expect("a member has a view");
    let member = view
        .member_by_name(&NodeName::new(name).expect("a valid name"))
        .expect("a member");
    member
        .roles
        .iter()
        .map(|role| role.name.to_string())
        .collect()
}

#[test]
fn a_host_that_becomes_a_subscriber_gets_the_configs_of_all_hosts() {
    let mut net = cluster();
    let node = net.node("h2");
    net.kill("h2");
    net.restart_as("h2", NodeKind::Subscriber);
    net.run(seconds(10));
    assert_eq!(
        (net.node("h2"), net.phase("h2")),
        (node, Some(Phase::Member)),
        "it is still the same member"
    );
    for at in ["v1", "h1", "h2"] {
        assert_eq!(roles(&net, at, "h2"), ["subscriber"], "{at}");
    }
    let h1 = NodeName::new("h1").unwrap();
    assert_eq!(net.nodes["h2"].desired_versions[&0].get(&h1), Some(&Seq(1)));
    net.publish("h1", 2, "two");
    net.run(seconds(1));
    assert_eq!(
        net.nodes["h2"].desired_versions[&0].get(&h1),
        Some(&Seq(2)),
        "it gets new versions at once"
    );
}

#[test]
fn a_voter_that_becomes_a_subscriber_gets_the_configs_of_all_hosts() {
    let mut net = cluster();
    net.kill("v1");
    net.restart_as("v1", NodeKind::Subscriber);
    net.run(seconds(10));
    assert_eq!(roles(&net, "h1", "v1"), ["subscriber"]);
    assert_eq!(
        net.nodes["v1"].desired_versions[&0].get(&NodeName::new("h1").unwrap()),
        Some(&Seq(1))
    );
    let status = net.machine("v1").status();
    assert!(
        status.leader.is_some()
            && status
                .problems
                .iter()
                .any(|problem| problem.finding.message.contains("only one that may vote")),
        "{status:?}"
    );
}

#[test]
fn a_host_that_may_vote_now_becomes_a_voter() {
    let mut net = cluster();
    for name in ["h1", "h2"] {
        net.kill(name);
        net.restart_as(name, NodeKind::Voter);
    }
    net.run(seconds(30));
    let voters = |net: &Network| {
        net.machine("v1")
            .view()
            .expect("a voter has a view")
            .cluster_state
            .voters()
            .count()
    };
    assert_eq!(voters(&net), 3);
    // The other voters can do without it.
    net.kill("v1");
    net.restart_as("v1", NodeKind::Host);
    net.run(seconds(60));
    let view = net.machine("h1").view().expect("a voter has a view");
    assert!(
        !view.cluster_state.is_voter(net.node("v1")),
        "it may not vote any more: {:?}",
        view.cluster_state.raft_members()
    );
}
