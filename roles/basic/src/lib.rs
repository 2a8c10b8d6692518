//! The roles that are too small for a crate each.

pub mod hosts_file;
pub mod observer;
