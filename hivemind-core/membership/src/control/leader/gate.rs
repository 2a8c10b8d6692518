//! Enables the features up to version 0.1.5, which this version needs.
//!
//! The gate has no operation of its own, because 0.1.5 must still be able to read the log. It does
//! not wait for any host either: a host that never returns would leave the cluster no way forward.
//! The leader takes two steps, and a new leader continues where the log ends:
//!
//! 1. It declares the features for each member that lacks them. A node that is older than 0.1.5
//!    cannot connect, so that member supports them when it connects again.
//! 2. It releases the holds on them, and enables them.

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NodeId, NodeName};
use hivemind_types::wire::control_operation::ControlOperation;
use hivemind_types::wire::feature::{FeatureName, GATED};
use hivemind_types::wire::member_info::MemberInfo;
use hivemind_types::wire::site::Location;

use crate::control::state::ReplicatedState;

/// The maximum number of members that one review updates.
const MAX_UPDATES: usize = 64;

/// Whether the leader `own` must take the cluster through the gate. It first declares its own
/// features, as each member does.
pub(super) fn is_due(own: NodeId, state: &ClusterState) -> bool {
    !state.has_passed_gate() && state.member(own).is_some_and(|own| has_features(own))
}

/// The members for which the gate of the leader `own` waits.
pub fn blockers(own: NodeId, state: &ClusterState) -> Vec<NodeName> {
    if !is_due(own, state) {
        return Vec::new();
    }
    awaited(state).map(|member| member.name.clone()).collect()
}

/// The next operations. `state` includes all entries of the leader's log.
pub(super) fn next_step(state: &ReplicatedState) -> Vec<ControlOperation> {
    let cluster = &state.cluster_state;
    let updates = unready(cluster).filter_map(|member| update(member, state));
    let updates = Vec::from_iter(updates.take(MAX_UPDATES));
    if !updates.is_empty() || awaited(cluster).next().is_some() {
        return updates;
    }
    let mut operations = Vec::new();
    for feature in GATED.map(FeatureName::known) {
        if cluster.is_held(&feature) {
            operations.push(ControlOperation::ReleaseFeature {
                feature: feature.clone(),
            });
        }
        if !cluster.features().contains(&feature) {
            operations.push(ControlOperation::EnableFeature { feature });
        }
    }
    operations
}

fn has_features(member: &MemberInfo) -> bool {
    member
        .features
        .iter()
        .filter(|feature| feature.is_gated())
        .count()
        == GATED.len()
}

/// A member gets the neighborhood of its site only if it declares the site once that counts.
fn unready(state: &ClusterState) -> impl Iterator<Item = &MemberInfo> {
    state
        .members()
        .values()
        .map(|member| &**member)
        .filter(|member| !has_features(member) || (member.site().is_some() && !state.keeps_sites()))
}

/// A dormant member that cannot be updated only loses its id.
fn awaited(state: &ClusterState) -> impl Iterator<Item = &MemberInfo> {
    unready(state).filter(|member| !state.is_dormant(member.node))
}

/// `None` if the update would be refused. It would only fill the log.
fn update(member: &MemberInfo, state: &ReplicatedState) -> Option<ControlOperation> {
    let mut features = member.features.clone();
    features.extend(GATED.map(FeatureName::known));
    if !state.cluster_state.keeps_sites() {
        Location::declare(None, &mut features);
    }
    state
        .update_member(member.node, &member.roles, member.voter_eligible, &features)
        .ok()?;
    Some(ControlOperation::UpdateMember {
        node: member.node,
        roles: member.roles.clone(),
        voter_eligible: member.voter_eligible,
        features,
    })
}
