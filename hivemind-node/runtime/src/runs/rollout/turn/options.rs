//! What a turn keeps of its run. The watch of a release outlasts the order of the voters.

use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::wire::run::{Rollout, RunId, RunSpec};
use hivemind_types::{RolloutExt as _, is_bare_reboot};
use serde::{Deserialize, Serialize};

/// See [`Rollout`] for the other fields.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(in crate::runs) struct Options {
    pub(in crate::runs) run: RunId,
    pub(in crate::runs) nonce: u128,
    pub(in crate::runs) service: String,
    pub(in crate::runs) reboots: bool,
    pub(super) host: NodeName,
    pub(super) release: String,
    /// Only a reboot can lack one.
    pub(super) has_command: bool,
    /// How often an interrupted command may start again.
    pub(super) retries: u8,
    pub(super) drain_time: Duration,
    pub(super) drain_timeout: Duration,
    pub(super) healthy_timeout: Duration,
    pub(super) min_healthy: Duration,
    pub(super) watch_time: Duration,
    pub(super) allows_outage: bool,
    pub(super) is_per_instance: bool,
}

impl Options {
    /// `rollout` is that of `spec`.
    pub(in crate::runs) fn new(
        run: RunId,
        nonce: u128,
        host: NodeName,
        spec: &RunSpec,
        rollout: &Rollout,
    ) -> Self {
        Options {
            run,
            nonce,
            service: rollout.service.clone(),
            reboots: rollout.reboots,
            host,
            release: rollout.release_name(run),
            has_command: !is_bare_reboot(spec),
            // The command of a reboot may have rebooted the host itself.
            retries: if rollout.reboots { 0 } else { spec.retries },
            drain_time: Duration::from_millis(rollout.drain_time_ms),
            drain_timeout: Duration::from_millis(rollout.drain_timeout_ms),
            healthy_timeout: Duration::from_millis(rollout.healthy_timeout_ms),
            min_healthy: Duration::from_millis(rollout.min_healthy_ms),
            watch_time: Duration::from_millis(rollout.watch_ms),
            allows_outage: rollout.allows_outage,
            is_per_instance: rollout.is_per_instance && !rollout.reboots,
        }
    }
}
