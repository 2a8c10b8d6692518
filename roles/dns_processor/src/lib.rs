#![doc = include_str!("../README.md")]

pub mod answer;
#[cfg(feature = "io")]
mod descriptor;
pub mod dns_name;
#[cfg(feature = "io")]
pub mod last_valid_store;
mod reloaded_publishers;
pub mod role;
#[cfg(feature = "io")]
pub mod server;
pub mod zone;

#[cfg(feature = "io")]
pub use descriptor::{ROLE, listen_addresses};

/// What only other crates of hivemind need. It is not offered to applications, and may change with
/// any version.
#[doc(hidden)]
#[cfg(feature = "io")]
pub mod internal {
    pub use crate::descriptor::create_beside_consul;
}
