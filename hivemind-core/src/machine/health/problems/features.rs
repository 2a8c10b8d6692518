//! Names the hosts that delay a feature.

use hivemind_membership::control::{ControlPlane, FeatureRollout, gate_blockers};

use crate::cluster_state::ClusterState;
use crate::ids::NodeId;
use crate::settings::Settings;
use crate::wire::feature::{self, FeatureName};

/// The maximum number of hosts that a problem names.
const MAX_NAMED: usize = 5;

/// The features that wait for hosts. One voter reports each: the leader, or
/// the first voter that knows the feature if the leader does not.
pub(super) fn delayed_features(
    own: NodeId,
    control: &ControlPlane,
    rollout: &FeatureRollout,
    settings: &Settings,
    state: &ClusterState,
) -> Vec<String> {
    let describe = |feature: &FeatureName| {
        let knows_it = |node: &NodeId| {
            state
                .member(*node)
                .is_some_and(|member| member.features.contains(feature))
        };
        let reporter = control.leader()?;
        let reporter = [reporter]
            .into_iter()
            .chain(state.voters().filter(|voter| !state.has_failed(*voter)))
            .find(knows_it)?;
        if reporter != own || state.is_held(feature) {
            return None;
        }
        let lacking = rollout.progress(feature, control.state()?)?.lacking;
        let named = feature::listed(lacking.chunks(MAX_NAMED).next()?);
        let more = if lacking.len() > MAX_NAMED {
            " and more hosts (see `hivemind features list`)"
        } else {
            ""
        };
        Some(format!(
            "the feature {feature} waits for {named}{more}; upgrade each of these hosts and start it. If one is gone for good, run \
             `hivemind member delete NAME`. To do without the feature for now, run `hivemind features hold {feature}`"
        ))
    };
    settings
        .features
        .iter()
        .filter(|feature| !state.features().contains(*feature))
        .filter_map(describe)
        .chain(delayed_gate(own, control, state))
        .collect()
}

fn delayed_gate(own: NodeId, control: &ControlPlane, state: &ClusterState) -> Option<String> {
    if control.leader() != Some(own) {
        return None;
    }
    let named = feature::listed(gate_blockers(own, state).chunks(MAX_NAMED).next()?);
    Some(format!(
        "the upgrade waits for {named}; upgrade each of these hosts and start it. If one is gone for good, run `hivemind member delete NAME`"
    ))
}
