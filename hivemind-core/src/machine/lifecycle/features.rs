//! Tells the driver which features are enabled, and how far the others are.

use hivemind_membership::control::ControlPlane;
use hivemind_membership::events::EventLog;

use crate::machine::Machine;
use crate::wire::feature::{FeatureName, FeatureProgress};

impl Machine {
    /// How far a feature is from being enabled automatically. `None` unless this node is a voter or
    /// learner, and supports the feature, which is not enabled.
    pub fn feature_progress(&self, feature: &FeatureName) -> Option<FeatureProgress> {
        let state = self.control.as_ref()?.state()?;
        self.feature_rollout.progress(feature, state)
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
            .unwrap_or(hivemind_membership::storage::OLDEST_WRITTEN_FORMAT)
    }
}
