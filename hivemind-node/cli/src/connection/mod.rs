//! How the commands reach a node.

pub(crate) mod client;
mod credential_file;
pub(crate) mod event_follower;
mod failure;
pub(crate) mod features;
pub(crate) mod json;
pub(crate) mod lite;
pub(crate) mod pagination;
pub(crate) mod server_address;
