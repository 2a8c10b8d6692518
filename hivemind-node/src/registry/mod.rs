//! The registry: the configuration of applications, and the hosts of services.
//!
//! It is the table [`TABLE`] of the region `global`. The key of an entry is its URL path without the first slash: `app/dm`, `srv/dm/host1`. The
//! value is the JSON object that the client has sent, with all its fields. [`Entry`] checks it, and turns records into answers.

mod bound_hosts;
mod discovery;
mod endpoint;
mod entry;
mod instances;
mod json_object;
mod path;
#[cfg(feature = "http")]
pub(crate) mod web_hooks;

pub(crate) use bound_hosts::delete_bound_hosts;
#[cfg(feature = "http")]
pub(crate) use bound_hosts::is_gone;
pub(crate) use discovery::ServiceDiscovery;
pub use endpoint::{Endpoint, hide_password};
#[cfg(feature = "cli")]
pub(crate) use entry::BOUND;
pub use entry::{Entry, EntryError};
#[cfg(feature = "http")]
pub(crate) use json_object::{JsonObject, indented};
pub use path::{EntryName, EntryNameError, EntryPath};

/// The table with all entries.
pub const TABLE: &str = "registry";
