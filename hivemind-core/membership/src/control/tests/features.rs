//! Tests of optional features.

use std::collections::BTreeSet;

use hivemind_raft::encode_snapshot;
use hivemind_types::cluster_state::{ClusterState, NeighborhoodLimits};
use hivemind_types::ids::{ClusterId, Epoch, NodeId, NodeName};
use hivemind_types::wire::access::AdmissionPolicy;
use hivemind_types::wire::codec;
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::event::Event;
use hivemind_types::wire::feature::{self, FeatureName, MAX_FEATURES};
use hivemind_types::wire::member_info::MemberInfo;

use super::member_commands::StateHarness;
use super::network::{V1, first_member, request, signed};
use crate::control::state::snapshot_format;

fn names(names: &[&str]) -> BTreeSet<FeatureName> {
    names
        .iter()
        .map(|name| FeatureName::new(name).unwrap())
        .collect()
}

fn on(name: &str) -> ControlOperation {
    ControlOperation::EnableFeature {
        feature: FeatureName::new(name).unwrap(),
    }
}

fn supports(node: NodeId, features: &[&str]) -> ControlOperation {
    ControlOperation::UpdateMember {
        node,
        roles: Vec::new(),
        voter_eligible: true,
        features: names(features),
    }
}

fn join(name: &str, nonce: u64, features: &[&str]) -> ControlOperation {
    let mut join_request = request(name, nonce);
    join_request.features = names(features);
    signed(join_request)
}

fn joined(state: &mut StateHarness, operation: ControlOperation) -> NodeId {
    match state.event(operation) {
        Some(Event::Joined { member, .. }) => member.node,
        other => panic!("not a join event: {other:?}"),
    }
}

fn open() -> StateHarness {
    StateHarness::with(AdmissionPolicy::Open)
}

#[test]
fn a_feature_is_refused_while_a_member_does_not_support_it() {
    let mut state = open();
    let a = joined(&mut state, join("a", 1, &["slow-start"]));
    let b = joined(&mut state, join("b", 2, &[]));
    let lacking = |names: &[&str]| Refusal::FeatureUnsupported {
        feature: FeatureName::new("slow-start").unwrap(),
        members: names
            .iter()
            .map(|name| NodeName::new(name).unwrap())
            .collect(),
    };
    assert_eq!(state.refusal(on("slow-start")), lacking(&["v1", "b"]));
    state.event(supports(V1, &["slow-start"]));
    assert_eq!(state.refusal(on("slow-start")), lacking(&["b"]));
    state.event(supports(b, &["other", "slow-start"]));
    assert_eq!(
        state.event(on("slow-start")),
        Some(Event::FeatureEnabled {
            feature: FeatureName::new("slow-start").unwrap()
        })
    );
    assert_eq!(
        state.event(on("slow-start")),
        None,
        "the feature is already enabled"
    );
    assert_eq!(
        state.replicated.cluster_state.member(a).unwrap().features,
        names(&["slow-start"])
    );
    assert!(matches!(
        state.refusal(on("other")),
        Refusal::FeatureUnsupported { .. }
    ));
}

#[test]
fn a_node_without_an_enabled_feature_is_refused() {
    let mut state = open();
    state.event(supports(V1, &["x", "y"]));
    state.event(on("x"));
    let lacks = Refusal::MissingFeatures {
        features: names(&["x"]).into_iter().collect(),
    };
    assert_eq!(state.refusal(join("old", 1, &["y"])), lacks);
    assert_eq!(state.refusal(supports(V1, &["y"])), lacks);
    state.event(supports(V1, &["x"]));
    joined(&mut state, join("new", 2, &["x", "z"]));
    assert!(matches!(
        state.refusal(supports(NodeId::new(1, 99), &["x"])),
        Refusal::NotAMember { .. }
    ));
}

#[test]
fn unchanged_features_produce_no_event_and_too_many_are_refused() {
    let mut state = open();
    state.event(supports(V1, &["x"]));
    assert_eq!(state.event(supports(V1, &["x"])), None);
    let many: Vec<String> = (0..=MAX_FEATURES)
        .map(|number| format!("f{number}"))
        .collect();
    let many: Vec<&str> = many.iter().map(String::as_str).collect();
    assert!(matches!(
        state.refusal(supports(V1, &many)),
        Refusal::Invalid { .. }
    ));
    assert!(matches!(
        state.refusal(join("a", 1, &many)),
        Refusal::Invalid { .. }
    ));
    state.event(supports(V1, &many[..MAX_FEATURES]));
    for name in &many[..MAX_FEATURES] {
        state.event(on(name));
    }
    assert!(matches!(
        state.refusal(on("one-more")),
        Refusal::Invalid { .. }
    ));
}

#[test]
fn features_are_in_snapshots_and_in_every_scope() {
    let mut state = open();
    state.event(supports(V1, &["x"]));
    state.event(on("x"));
    let snapshot = encode_snapshot(state.replicated.clone(), 7);
    assert_eq!(
        snapshot_format::decode(&snapshot.data).unwrap(),
        state.replicated
    );
    let cluster_state =
        codec::decode::<ClusterState, { 1 << 20 }>(&codec::encode(&state.replicated.cluster_state))
            .unwrap();
    assert_eq!(
        cluster_state
            .features()
            .iter()
            .cloned()
            .collect::<BTreeSet<_>>(),
        names(&["x"])
    );
    let slice = cluster_state.slice_for(V1).unwrap();
    assert_eq!(slice.features(), cluster_state.features(), "in every scope");
}

#[test]
fn a_new_cluster_has_all_features_of_its_first_node() {
    let first = MemberInfo {
        features: feature::known(),
        ..first_member()
    };
    let epoch = Epoch {
        generation: 1,
        number: 1,
        tag: 9,
    };
    let state = ClusterState::bootstrap(ClusterId(1), epoch, NeighborhoodLimits::default(), first);
    assert_eq!(
        state.features().iter().cloned().collect::<BTreeSet<_>>(),
        feature::known()
    );
}
