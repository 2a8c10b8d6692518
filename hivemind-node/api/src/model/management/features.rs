//! Optional features of the cluster.

use serde::{Deserialize, Serialize};

use super::actions::ActionOutcome;

/// The optional features that this node or a member supports.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Features {
    /// The features, sorted by name.
    pub features: Vec<Feature>,
    /// Whether this node knows all members. If not, more members may lack a feature than are listed.
    pub complete: bool,
}

/// An optional feature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Feature {
    /// The name of the feature.
    pub name: String,
    /// What the feature does. Missing if this node's version does not know it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub summary: Option<String>,
    /// Whether the feature is enabled. It cannot be disabled again, and nodes that do not support it cannot join.
    pub enabled: bool,
    /// The names of the members that do not support the feature. It cannot be enabled while there are any.
    pub unsupported_by: Vec<String>,
    /// Whether an operator holds the feature back. It is not enabled before the hold is released.
    #[serde(default)]
    pub held: bool,
    /// The admitted hosts, running or not, that are not known to support the feature. Missing if the feature is enabled, or if this
    /// node is not a voter that supports it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub delayed_by: Option<Vec<String>>,
    /// The seconds until all hosts have supported the feature for a day, as this voter counts them. The cluster enables it then, unless
    /// it is held. Missing unless `delayed_by` is an empty list. Also missing if only an operator may enable the feature.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due_in_s: Option<u32>,
}

/// The result of enabling a feature, of holding it back, or of releasing it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct FeatureResult {
    /// The name of the feature.
    pub feature: String,
    /// Whether the change was made or only checked.
    pub outcome: ActionOutcome,
    /// The position after the change. In a dry run, the position at which the request was checked.
    pub position: String,
}
