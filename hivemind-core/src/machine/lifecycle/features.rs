//! Tells the driver which features are enabled, and how far the others are.

use hivemind_membership::control::{ControlPlane, needs_operator};
use hivemind_membership::events::EventLog;

use crate::machine::Machine;
use crate::wire::feature::{FeatureName, FeatureProgress};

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
}
