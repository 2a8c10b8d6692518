//! Decides commands about optional features.

use std::collections::BTreeSet;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeName;
use hivemind_types::wire::command::Refusal;
use hivemind_types::wire::event::Event;
use hivemind_types::wire::feature::{FeatureName, MAX_FEATURES, MAX_LACKING};

use super::{Decision, invalid};

/// Enables a feature that all members support. It cannot be disabled, since the log and other data
/// may already depend on it.
pub(super) fn enable(cluster_state: &ClusterState, feature: &FeatureName) -> Decision {
    if cluster_state.features().contains(feature) {
        return Ok(None);
    }
    if cluster_state.features().len() >= MAX_FEATURES {
        return invalid(format!(
            "{MAX_FEATURES} features are already enabled, which is the maximum"
        ));
    }
    let lacking = cluster_state.members().values().filter(|member| {
        !member.features.contains(feature) && !cluster_state.is_dormant(member.node)
    });
    let members: Vec<NodeName> = lacking
        .map(|member| member.name.clone())
        .take(MAX_LACKING)
        .collect();
    if members.is_empty() {
        Ok(Some(Event::FeatureEnabled {
            feature: feature.clone(),
        }))
    } else {
        Err(Refusal::FeatureUnsupported {
            feature: feature.clone(),
            members,
        })
    }
}

/// Refuses a node that does not support all enabled features.
pub(super) fn require_enabled(
    cluster_state: &ClusterState,
    features: &BTreeSet<FeatureName>,
) -> Result<(), Refusal> {
    validate_features(features)?;
    let lacking: Vec<FeatureName> = cluster_state.lacking(features).take(MAX_LACKING).collect();
    if lacking.is_empty() {
        Ok(())
    } else {
        Err(Refusal::MissingFeatures { features: lacking })
    }
}

/// Checks the number of features that a node supports.
///
/// # Errors
/// [`Refusal::Invalid`]. The node is at fault.
pub(in crate::control) fn validate_features(
    features: &BTreeSet<FeatureName>,
) -> Result<(), Refusal> {
    if features.len() > MAX_FEATURES {
        return invalid(format!(
            "the node supports {} features, more than {MAX_FEATURES}",
            features.len()
        ));
    }
    Ok(())
}
