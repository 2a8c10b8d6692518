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
pub use descriptor::{ROLE, create_beside_consul, listen_addresses};
