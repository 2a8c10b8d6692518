//! The daemon's settings: reads, validates and writes `node.toml`.
//!
//! `sources.rs` collects the files and variables, and `effective.rs` completes them. `schema.rs`
//! lists all settings. Those of a role come from its descriptor. Unknown settings are errors. The
//! commented file and docs/reference/settings.md are generated from the schema.

mod address_choice;
mod address_search;
mod assignment;
mod commands;
mod effective;
mod error;
mod former_keys;
mod found;
pub(crate) mod interfaces;
mod metrics_address;
mod node_settings;
mod offline;
pub(crate) mod schema;
mod sources;
mod template;
mod toml_document;

pub use address_choice::AddressChoice;
pub use assignment::{Assignment, VARIABLE_PREFIX};
pub use commands::{CommandsTable, load_command_settings};
pub use effective::EffectiveSettings;
pub use error::{InvalidSetting, SettingsFileError};
pub use hivemind_core::duration_text::{
    DurationError, format as format_duration, parse as parse_duration,
};
pub use hivemind_core::role::parse_address;
pub use hivemind_services::syslog::{SourceAddress, SyslogServer, SyslogSource, SyslogTable};
pub use node_settings::{HttpTable, LogFormat, LogLevel, LogTable, NodeSettings, SOCKET_FILE};
pub use schema::{DEFAULT_CONFIG, DEFAULT_DATA_DIR, SERVICE_SOCKET};
pub use sources::SettingsSources;
pub use template::{settings_reference, settings_template};

/// The directory of the default settings file, and of the files that roles read.
pub const DEFAULT_CONFIG_DIR: &str = "/etc/hivemind";

#[cfg(test)]
mod tests;
