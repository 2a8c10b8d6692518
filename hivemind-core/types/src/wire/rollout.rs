//! The options of a run that takes a service or a host out of rotation while its command runs.

use std::fmt::Display;

use super::host_selector::HostDescription;
use crate::ids::NodeName;
use crate::turn_plan::Standing;

/// The start of the built-in label with a service that a rollout has drained on a host.
const DRAINED_LABEL: &str = "@rollout=";
/// The start of the built-in label with a service whose instances on a host are all drained or
/// failing.
const IDLE_LABEL: &str = "@idle=";
/// The start of the built-in label with a service, a space, and the release of its instances.
const RELEASE_LABEL: &str = "@release=";
/// The maximum length of the name of a release, in bytes.
const MAX_RELEASE_BYTES: usize = 128;
/// The default of [`Rollout::watch_ms`].
pub(crate) const DEFAULT_WATCH_MS: u64 = 5_000;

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
    /// How long the last target watches its instances under their clients before it succeeds, in
    /// milliseconds. Default: 5 seconds. Another value needs the feature `v0-1-5`. A reboot ignores
    /// it.
    pub watch_ms: u64,
    /// Whether a target also changes the last healthy instances.
    pub allows_outage: bool,
    /// Whether a target changes its instances one after the other, and runs the command once for
    /// each. It needs the feature `v0-1-5`. A reboot ignores it.
    pub is_per_instance: bool,
    /// Whether it cancels the earlier rollouts of the service on its targets, except where their
    /// command has started. It needs the feature `v0-1-4`.
    pub replaces: bool,
    /// Whether it is a [reboot](Rollout::reboot). It needs the feature `v0-1-4`.
    pub reboots: bool,
    /// Only for a reboot: the target that goes last, such as the host of the sender.
    pub last_host: Option<NodeName>,
    /// The name of the release that the command installs, such as a commit: up to 128 letters,
    /// digits and `._-+:/@`, beginning with a letter or digit. `None`: the id of the run. A name
    /// needs the feature `v0-2-0`.
    pub release: Option<String>,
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
            watch_ms: DEFAULT_WATCH_MS,
            allows_outage: false,
            is_per_instance: false,
            replaces: false,
            reboots: false,
            last_host: None,
            release: None,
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

    /// The sum of its times until the resume, in milliseconds.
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

    /// The name of the release that the run `id` installs.
    fn release_name(&self, id: impl Display) -> String;

    /// The time that [`Rollout::watch_ms`] adds to its default, in milliseconds.
    fn extra_watch_ms(&self) -> u64;
}

impl RolloutExt for Rollout {
    fn excludes(&self, other: &Rollout) -> bool {
        self.reboots || other.reboots || self.service == other.service
    }

    fn release_name(&self, id: impl Display) -> String {
        self.release.clone().unwrap_or_else(|| id.to_string())
    }

    fn extra_watch_ms(&self) -> u64 {
        self.watch_ms.saturating_sub(DEFAULT_WATCH_MS)
    }
}

/// The label of a host on which a rollout has drained this service.
pub fn drained_label(service: &str) -> String {
    format!("{DRAINED_LABEL}{service}")
}

/// The label of a host on which no instance of this service is both healthy and in rotation.
pub fn idle_label(service: &str) -> String {
    format!("{IDLE_LABEL}{service}")
}

/// Whether a text is a valid [`Rollout::release`]. Scripts can use it without quotes.
pub fn is_release_name(text: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "._-+:/@".contains(c);
    text.len() <= MAX_RELEASE_BYTES
        && text.starts_with(|c: char| c.is_ascii_alphanumeric())
        && text.chars().all(is_allowed)
}

/// The label of a host with an instance of this release. The name is empty if no rollout has
/// changed the instance.
pub fn release_label(service: &str, release: &str) -> String {
    format!("{RELEASE_LABEL}{service} {release}")
}

/// The names in the [release labels](release_label) of a service.
pub fn releases_of<'a>(host: &'a HostDescription, service: &str) -> Vec<&'a str> {
    let start = release_label(service, "");
    let labels = host.labels.iter();
    labels
        .filter_map(|label| label.strip_prefix(&start))
        .collect()
}

/// The standing of a host in a rollout, as far as its description tells. A reboot can repair any
/// service, but does not end the drains of deploys.
pub fn standing_of(host: &HostDescription, rollout: &Rollout) -> Standing {
    if rollout.reboots {
        return match host.label_value(IDLE_LABEL) {
            Some(_) => Standing::Idle,
            None => Standing::Serving,
        };
    }
    if host.labels.contains(&drained_label(&rollout.service)) {
        Standing::LeftDrained
    } else if host.labels.contains(&idle_label(&rollout.service)) {
        Standing::Idle
    } else {
        Standing::Serving
    }
}
