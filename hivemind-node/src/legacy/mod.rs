//! Keeps the data and the interfaces of version 96024b3 working. Skip this module unless you work on that upgrade.
//!
//! | file | does | is called by |
//! |---|---|---|
//! | `data_folder.rs` | converts a node's data folder; [`hivemind_core::control::legacy`] converts the Raft log in it | `storage`, `node` |
//! | `sections.rs` | converts the sections that hosts published | `data_folder.rs` |
//! | `lite.rs` | converts the folder of `hivemind-lite`, and starts the simulator for `hivemind-lite sim` | `hivemind-lite` |
//! | `settings.rs` | reads the former settings of `node.toml` | `settings_file`, `daemon` |
//! | `tool.rs` | parses the former command line | `cli` |
//! | `http.rs` | serves the former routes | `http` |
//! | `names.rs` | adds the former names of JSON fields and metrics | `http.rs`, `tool.rs` |
//!
//! Two fields of request bodies have their former names as `#[serde(alias)]`, in `http/model/actions.rs`.

mod data_folder;
#[cfg(feature = "http")]
pub(crate) mod http;
mod lite;
#[cfg(feature = "http")]
pub(crate) mod names;
mod sections;
#[cfg(feature = "cli")]
pub(crate) mod settings;
#[cfg(test)]
mod tests;

pub use data_folder::is_converted;
#[cfg(feature = "cli")]
pub(crate) use data_folder::read_identity;
pub(crate) use data_folder::{convert_data_folder, remove_original_when_running};
pub use lite::{convert_lite_folder, simulator_command};
