//! Reads a running Consul and the files of its agent. Nothing here knows what hivemind makes of
//! them.

pub(super) mod acl;
pub(super) mod agent_files;
pub(super) mod catalog;
pub(super) mod connection;
pub(super) mod fields;
mod hcl;
pub(super) mod policy;
pub(super) mod site;
