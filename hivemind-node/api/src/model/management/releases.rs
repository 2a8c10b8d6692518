//! The releases of a service.

use serde::{Deserialize, Serialize};

/// The last 100 rollouts of a service.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Releases {
    /// The newest first.
    pub releases: Vec<Release>,
    /// The name of the newest one that has succeeded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub current: Option<String>,
}

/// One rollout of a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Release {
    /// The name that its sender has given, or else the id of the run.
    pub name: String,
    /// The id of the run.
    pub run: String,
    /// The credential, or the user and host, that sent it.
    pub author: String,
    /// When it was sent, in milliseconds since 1970.
    pub time_ms: u64,
    /// What has become of it.
    pub result: ReleaseResult,
}

/// What has become of a rollout. Hosts that were down do not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ReleaseResult {
    /// A host is in its turn, or about to begin it.
    Running,
    /// All hosts have succeeded.
    Succeeded,
    /// A host has failed.
    Failed,
    /// It was cancelled or replaced, or has reached no host.
    Cancelled,
    /// It had succeeded, but a later rollout has returned to an older release.
    RolledBack,
}
