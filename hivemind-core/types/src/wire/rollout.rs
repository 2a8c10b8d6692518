//! The options of a run that takes a service or a host out of rotation while its command runs.

use crate::ids::NodeName;

/// The start of the built-in label with a service that a rollout has drained on a host.
const DRAINED_LABEL: &str = "@rollout=";

/// Each target drains a service, runs the command, waits for a fresh passing check, and resumes the
/// service. After a failure, the service stays drained there. See
/// [`RunSpec::with_rollout`](super::run::RunSpec::with_rollout).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Rollout {
    /// The name of the service as lists show it: `node-exporter`, and not `node_exporter`. Empty
    /// for a reboot.
    pub service: String,
    /// How long clients may still connect after DNS servers and proxies know of the drain, in
    /// milliseconds. Default: 10 seconds.
    pub drain_time_ms: u64,
    /// How long the command then waits for open connections, in milliseconds. Default: 30 seconds.
    pub drain_timeout_ms: u64,
    /// The checks must pass within this time after the command, in milliseconds. Default: one
    /// minute.
    pub healthy_timeout_ms: u64,
    /// They must pass once more after this time, in milliseconds. Default: 2 seconds. 0: one result
    /// is enough.
    pub min_healthy_ms: u64,
    /// Whether a target also drains the last healthy instances.
    pub allows_outage: bool,
    /// Whether it cancels the earlier rollouts of the service on its targets, except where their
    /// command has started. It needs the feature `v0-1-4`.
    pub replaces: bool,
    /// Whether it is a [reboot](Rollout::reboot). It needs the feature `v0-1-4`.
    pub reboots: bool,
    /// Only for a reboot: the target that goes last, such as the host of the sender.
    pub last_host: Option<NodeName>,
}

impl Rollout {
    /// A rollout of this service, with the defaults.
    pub fn new(service: impl Into<String>) -> Self {
        Rollout {
            service: service.into(),
            drain_time_ms: 10_000,
            drain_timeout_ms: 30_000,
            healthy_timeout_ms: 60_000,
            min_healthy_ms: 2_000,
            allows_outage: false,
            replaces: false,
            reboots: false,
            last_host: None,
        }
    }

    /// A rollout of whole hosts, one at a time. Each drains all its services, runs the command, and
    /// reboots. Its checks then have five minutes to pass. For a reboot without a command, use
    /// [`RunSpec::program`](super::run::RunSpec::program) without arguments.
    pub fn reboot() -> Self {
        Rollout {
            reboots: true,
            healthy_timeout_ms: 300_000,
            ..Rollout::new("")
        }
    }

    /// The sum of its times, in milliseconds.
    pub fn total_ms(&self) -> u64 {
        [
            self.drain_time_ms,
            self.drain_timeout_ms,
            self.healthy_timeout_ms,
            self.min_healthy_ms,
        ]
        .into_iter()
        .fold(0, u64::saturating_add)
    }
}

/// What the workspace needs to know about a [`Rollout`].
pub trait RolloutExt {
    /// Whether the turns of the two must not overlap.
    fn excludes(&self, other: &Rollout) -> bool;
}

impl RolloutExt for Rollout {
    fn excludes(&self, other: &Rollout) -> bool {
        self.reboots || other.reboots || self.service == other.service
    }
}

/// The label of a host on which a rollout has drained this service.
pub fn drained_label(service: &str) -> String {
    format!("{DRAINED_LABEL}{service}")
}
