//! The number of voters under default settings.

use hivemind_core::ids::NodeId;
use hivemind_core::problem::ProblemKind;
use hivemind_core::regions::GLOBAL;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::feature::{FeatureName, V0_2_0, known};

use crate::network::{Network, NodeKind, keys_of, seconds};
use crate::regions::{commit, put_into};

const NAMES: [&str; 6] = ["a1", "a2", "a3", "a4", "a5", "a6"];

/// Starts hosts that may vote. The first letter of a name is the site.
fn start(net: &mut Network, names: &[&str]) {
    net.has_region = true;
    for name in names {
        let via: &[&str] = if *name == "a1" { &[] } else { &["a1"] };
        net.start_in_site(name, NodeKind::Voter, via, &name[..1], false);
        net.run(seconds(2));
    }
    net.run(seconds(90));
}

fn cluster(names: &[&str]) -> Network {
    let mut net = Network::new();
    start(&mut net, names);
    net
}

fn voters(net: &Network) -> Vec<NodeId> {
    let view = net.machine("a1").view().expect("a member");
    view.cluster_state.voters().collect()
}

/// Asserts that the control plane and `global` accept a write without these hosts.
fn assert_survives(net: &mut Network, lost: &[&str], writer: &str) {
    for name in lost {
        net.kill(name);
    }
    net.run(seconds(5));
    let drain = ControlOperation::SetDrained {
        key: keys_of(writer).0,
        is_drained: true,
        reason: None,
    };
    commit(net, writer, drain);
    assert!(put_into(net, writer, GLOBAL, "key"), "without {lost:?}");
}

#[test]
fn three_to_six_candidates_give_three_or_five_votes_and_no_problem() {
    let mut net = cluster(&NAMES[..2]);
    for (name, expected) in NAMES[2..].iter().zip([3, 3, 5, 5]) {
        start(&mut net, &[name]);
        assert_eq!(voters(&net).len(), expected, "with {name}");
        let problems = net.machine("a1").status().problems;
        let is_about_voters =
            |kind| matches!(kind, ProblemKind::FewVoters | ProblemKind::EvenVoters);
        assert!(
            !problems
                .iter()
                .any(|problem| is_about_voters(problem.finding.kind)),
            "{problems:?}"
        );
    }
}

#[test]
fn five_voters_survive_two_failures() {
    assert_survives(&mut cluster(&NAMES[..5]), &["a1", "a2"], "a5");
}

#[test]
fn an_operator_adds_and_removes_voters_beside_the_five() {
    let mut net = cluster(&NAMES);
    let [fifth, sixth] = ["a5", "a6"].map(|name| net.node(name));
    for (operation, count, has_fifth) in [
        (ControlOperation::AddVoter { node: sixth }, 6, true),
        (ControlOperation::RemoveVoter { node: fifth }, 5, false),
    ] {
        commit(&mut net, "a1", operation);
        net.run(seconds(90));
        let voters = voters(&net);
        assert_eq!(voters.len(), count);
        assert_eq!(voters.contains(&fifth), has_fifth);
        assert!(voters.contains(&sixth));
    }
}

#[test]
fn an_upgraded_cluster_gets_five_votes_with_the_feature() {
    let feature = FeatureName::new(V0_2_0).unwrap();
    let mut net = Network::new();
    net.settings.features.remove(&feature);
    start(&mut net, &NAMES[..5]);
    net.settings.features = known();
    for name in &NAMES[..5] {
        net.kill(name);
        net.restart(name);
        net.run(seconds(10));
    }
    assert_eq!(voters(&net).len(), 3);

    commit(&mut net, "a1", ControlOperation::EnableFeature { feature });
    net.run(seconds(10));
    assert_eq!(voters(&net).len(), 5);
}

#[test]
fn further_votes_never_make_the_cluster_depend_on_one_site() {
    let mut net = cluster(&["a1", "a2", "a3", "b1", "c1"]);
    assert_eq!(voters(&net).len(), 3);
    start(&mut net, &["b2"]);
    assert_eq!(voters(&net).len(), 5);
    assert_survives(&mut net, &["a1", "a2", "a3"], "b1");
}
