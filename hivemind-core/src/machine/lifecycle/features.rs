//! Enables the features that all hosts have supported for long enough, and names the hosts that
//! delay the others.

use std::time::Duration;

use hivemind_membership::control::{ControlPlane, needs_operator};
use hivemind_membership::events::EventLog;

use crate::cluster_state::ClusterState;
use crate::ids::NodeId;
use crate::machine::Machine;
use crate::machine::requests::control_plane::ProposalOrigin;
use crate::wire::control_operation::ControlOperation;
use crate::wire::feature::{self, FeatureName, FeatureProgress};

/// The maximum number of hosts that a problem names.
const MAX_NAMED: usize = 5;

impl Machine {
    /// How far a feature is from being enabled automatically. `None` unless this node is a voter or
    /// learner, and supports the feature, which is not enabled. It has no remaining time if only an
    /// operator may enable the feature.
    pub fn feature_progress(&self, feature: &FeatureName) -> Option<FeatureProgress> {
        let state = self.control.as_ref()?.state()?;
        let mut progress = self.feature_rollout.progress(feature, state)?;
        if needs_operator(feature, &state.cluster_state) {
            progress.remaining = None;
        }
        Some(progress)
    }

    /// Whether this node knows that a feature is enabled. Its next writes may then be unreadable
    /// for older versions.
    pub fn has_enabled_feature(&self) -> bool {
        self.stored_format() > 1
    }

    /// The [format number](crate::storage::stored_format) that the next writes of this node need.
    pub fn stored_format(&self) -> u32 {
        let states = [
            self.event_log.as_ref().map(EventLog::cluster_state),
            self.control
                .as_deref()
                .and_then(ControlPlane::cluster_state),
        ];
        states
            .into_iter()
            .flatten()
            .map(hivemind_membership::storage::stored_format)
            .max()
            .unwrap_or(1)
    }

    /// On a voter or learner, follows which hosts support the features. The leader enables each due
    /// feature, if it `may_propose`.
    pub(crate) fn roll_out_features(&mut self, may_propose: bool) {
        let Some((control, state)) = self
            .control
            .as_ref()
            .and_then(|control| Some((control, control.state()?)))
        else {
            return;
        };
        self.feature_rollout.update(state, &mut context!(self));
        let due = (may_propose && control.is_current_leader())
            .then(|| self.feature_rollout.due(state).next().cloned());
        if let Some(feature) = due.flatten() {
            self.propose(
                ControlOperation::EnableFeature { feature },
                ProposalOrigin::Node,
            );
        }
    }

    /// The features that wait for hosts or for the operator. One voter reports each: the leader, or
    /// the first voter that knows the feature if the leader does not.
    pub(crate) fn delayed_features(&self, state: &ClusterState) -> Vec<String> {
        let Some(control) = &self.control else {
            return Vec::new();
        };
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
            if reporter != self.node() || state.is_held(feature) {
                return None;
            }
            let FeatureProgress {
                lacking, remaining, ..
            } = self.feature_rollout.progress(feature, control.state()?)?;
            // Before the end of the day, this advice would close the way back too early.
            if remaining == Some(Duration::ZERO) && needs_operator(feature, state) {
                return Some(format!(
                    "the feature {feature} waits for you: it gives separate catalogs to sites that differ in roles.consul_api.datacenter; \
                     check the names with `hivemind consul status`, and run `hivemind features enable {feature}`"
                ));
            }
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
        self.settings
            .features
            .iter()
            .filter(|feature| !state.features().contains(*feature))
            .filter_map(describe)
            .collect()
    }
}
