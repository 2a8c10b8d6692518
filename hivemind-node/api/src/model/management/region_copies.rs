//! The replicas that hosts have of regions, and what becomes of regions in a recovery.

use serde::{Deserialize, Serialize};

/// A copy of a region on one host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RegionCopy {
    /// Selects the copy on its host.
    pub id: String,
    /// The name of the region. Missing if the host does not know it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub region: Option<String>,
    /// The name of the host.
    pub host: String,
    /// Whether the copy is set aside. Otherwise the region uses it.
    pub set_aside: bool,
    /// The last revision. Missing if the host has not loaded the copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub revision: Option<u64>,
    /// The time of the last change, in RFC 3339.
    pub time: String,
}

/// The copies of regions in the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RegionCopies {
    /// The copies, sorted by region. Of each region, the newest comes first.
    pub copies: Vec<RegionCopyReport>,
    /// The hosts that did not answer. They may have further copies.
    pub silent_hosts: Vec<String>,
}

/// A copy of a region on one host, and whether it can be trusted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RegionCopyReport {
    /// Where the copy is, and how new.
    #[serde(flatten)]
    pub copy: RegionCopy,
    /// Whether it has differed from the copies of the other voters, and may have wrong records.
    #[serde(default)]
    pub outvoted: bool,
    /// Whether its content is the state machine of a program. The revision then is the position of its last command.
    #[serde(default)]
    pub state_machine: bool,
}

/// What the purge of a key has removed, and which copies it leaves alone.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct PurgedKey {
    /// The number of values that have left the history.
    pub count: u64,
    /// Whether values may be left. Then repeat the request: only the last response lists the copies.
    pub more: bool,
    /// The copies of the region that are set aside. They may still have the values.
    pub set_aside_copies: Vec<RegionCopy>,
    /// The hosts that did not answer. They may have further copies.
    pub silent_hosts: Vec<String>,
}

/// The body of a request to recover a region.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct RegionRecoveryBody {
    /// The id of the copy on this node to continue with, even if another one is newer. Default: the newest, if no other host has a newer one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub copy: Option<String>,
}

/// What becomes of a region when the cluster is recovered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RegionPlan {
    /// The name of the region. Missing if its hosts do not tell it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub name: Option<String>,
    /// The hosts with which it continues by itself. Empty if it must be recovered too.
    pub continues_on: Vec<String>,
    /// Its newest copy. Missing if no host that answers has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub newest_copy: Option<RegionCopy>,
}
