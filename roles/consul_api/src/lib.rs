//! The role `consul_api`: the part of Consul's HTTP API that tools use. `docs/reference/consul.md`
//! describes it.
//!
//! It keeps no data. Keys and sessions are those of one region, and registered services are
//! instances of the role `host`. Services outside the cluster are entries of the registry.
//! `directory.rs` is the pure half, which converts the view. `api/` serves the requests that the
//! HTTP server of the node passes on.

#[cfg(feature = "io")]
mod api;
#[cfg(feature = "io")]
mod descriptor;
mod directory;
#[cfg(feature = "io")]
mod indexes;

#[cfg(feature = "io")]
pub use api::{Route, routes};
#[cfg(feature = "io")]
pub use descriptor::{DEFAULT_PORT, ROLE, role_at, standby_dns_port};
pub use directory::{ConsulApi, Directory};
