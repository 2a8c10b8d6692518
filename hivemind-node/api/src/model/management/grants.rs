//! The setting that switches the grants of the cluster off.

use serde::{Deserialize, Serialize};

use super::actions::ActionOutcome;

/// Whether the cluster checks grants.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct GrantsSetting {
    /// If false, every member and every valid credential may do everything with records.
    pub enabled: bool,
}

/// The result of switching grants on or off.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SwitchedGrants {
    /// Whether grants limit the access to records from now on.
    pub enabled: bool,
    /// Whether the setting was changed or the request only checked.
    pub outcome: ActionOutcome,
    /// The position after the change. In a dry run, the position at which the request was checked.
    pub position: String,
    /// Voters that have not confirmed the change. Until they are reachable again, they may still use the former setting.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub unconfirmed: Vec<String>,
}
