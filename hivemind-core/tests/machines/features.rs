//! A feature is enabled when all members support it. After that, a node without it halts.

use std::collections::BTreeSet;

use hivemind_core::machine::{HaltReason, Phase};
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::feature::FeatureName;

use super::network::{Network, NodeKind, seconds};

/// Proposes to enable the feature `x`, and returns the outcome.
fn enable_x(net: &mut Network, request: u64) -> Outcome {
    net.propose(
        "v1",
        request,
        ControlOperation::EnableFeature {
            feature: FeatureName::new("x").expect("a valid name"),
        },
    );
    net.run(seconds(2));
    net.outcome("v1", request).expect("v1 has replied").clone()
}

fn features(names: &[&str]) -> BTreeSet<FeatureName> {
    names
        .iter()
        .map(|name| FeatureName::new(name).expect("a valid name"))
        .collect()
}

fn lacks_x() -> HaltReason {
    HaltReason::Refused(Refusal::MissingFeatures {
        features: features(&["x"]).into_iter().collect(),
    })
}

#[test]
fn a_cluster_is_upgraded_node_by_node_and_then_rejects_older_versions() {
    let mut net = Network::new();
    net.settings.features = features(&[]);
    net.bootstrap("v1", NodeKind::Voter);
    net.start("h1", NodeKind::Host, &["v1"]);
    net.run(seconds(3));
    net.settings.features = features(&["x"]);
    net.kill("v1");
    net.restart("v1");
    net.run(seconds(5));
    let outcome = enable_x(&mut net, 1);
    assert!(
        matches!(&outcome, Outcome::Refused(Refusal::FeatureUnsupported { members, .. }) if members.len() == 1),
        "{outcome:?}"
    );
    net.kill("h1");
    net.restart("h1");
    net.run(seconds(5));
    let outcome = enable_x(&mut net, 2);
    assert!(matches!(outcome, Outcome::Committed { .. }), "{outcome:?}");
    assert_eq!(
        net.machine("h1")
            .view()
            .expect("a member has one")
            .cluster_state
            .features()
            .len(),
        1
    );

    net.settings.features = features(&[]);
    net.start("h2", NodeKind::Host, &["v1"]);
    net.kill("h1");
    net.restart("h1");
    net.run(seconds(10));
    assert_eq!(net.nodes["h2"].halted, Some(lacks_x()), "a new node");
    assert_eq!(
        net.nodes["h1"].halted,
        Some(lacks_x()),
        "a downgraded member"
    );
    net.kill("v1");
    net.restart("v1");
    net.run(seconds(2));
    assert_eq!(
        net.nodes["v1"].halted,
        Some(lacks_x()),
        "a downgraded voter"
    );
    net.settings.features = features(&["x"]);
    for name in ["v1", "h1"] {
        net.kill(name);
        net.restart(name);
    }
    net.run(seconds(10));
    assert_eq!(
        net.phase("h1"),
        Some(Phase::Member),
        "it has the newer version again"
    );
}
