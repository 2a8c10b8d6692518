//! The settings of a daemon, and what a reload changes.

use serde::{Deserialize, Serialize};

/// All settings of a daemon, in the order of the manual.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct DaemonSettings {
    /// The settings with a value, and the enabled roles.
    pub settings: Vec<DaemonSetting>,
}

/// The value of a setting, and where it comes from.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct DaemonSetting {
    /// The path of the setting, such as `http.listen`, or of a role, such as `roles.host`.
    pub setting: String,
    /// The value in TOML. A role has `{}`.
    pub value: String,
    /// A file and a line, an environment variable, `default`, or how the value was found.
    pub origin: String,
}

/// The result of a reload.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Reloaded {
    /// The settings that differ from those that the daemon has used so far.
    pub changes: Vec<SettingChange>,
}

/// A setting that has changed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SettingChange {
    /// The path of the setting or role.
    pub setting: String,
    /// The former value in TOML. Missing if there was none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub old: Option<String>,
    /// The new value. Missing if there is none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new: Option<String>,
    /// Whether the daemon keeps the former value until it restarts.
    pub needs_restart: bool,
}
