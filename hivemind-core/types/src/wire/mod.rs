//! The data that nodes sign, exchange and store: types, encoding and size limits.

pub mod access;
pub mod certificate_authority;
pub mod codec;
pub mod command;
pub mod control_operation;
pub mod credential_terms;
pub mod ephemeral;
pub mod event;
mod event_text;
pub mod feature;
pub mod grants;
pub mod host_config;
pub mod host_selector;
pub mod imbl_serde;
pub mod label;
pub mod member_info;

pub(crate) mod reboot;
pub mod recovery;
mod refusal;
pub mod region;
pub(crate) mod rollout;
pub mod run;
mod run_file;
pub mod run_order;
pub mod site;
pub mod target_tree;
pub mod timing;

/// The protocol version of this build.
pub const PROTOCOL_VERSION: u8 = 1;
