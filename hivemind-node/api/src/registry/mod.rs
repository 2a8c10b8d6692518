//! The registry: the configuration of applications, and the hosts of services.
//!
//! It is the table [`TABLE`] of the region `global`. The key of an entry is its URL path without
//! the first slash: `app/dm`, `srv/dm/host1`. The value is the JSON object that the client has
//! sent, with all its fields. [`Entry`] checks it, and turns records into responses.

mod endpoint;
pub mod entry;
mod json_object;
mod outside_service;
mod path;

pub use endpoint::{Endpoint, HIDDEN, hide_password};
pub use entry::{BOUND, Entry, EntryError};
pub use json_object::{JsonObject, indented};
pub use outside_service::{OutsideService, OutsideServiceError};
pub use path::{EntryName, EntryNameError, EntryPath};

/// The table with all entries.
pub const TABLE: &str = hivemind_records::REGISTRY;
