//! Reaches a node over HTTP: addresses, connections, failover between nodes, and the translation of
//! region requests.

#[cfg(feature = "http")]
pub(crate) mod endpoint;
#[cfg(feature = "http")]
pub(crate) mod event_source;
mod failover;
pub(crate) mod http_client;
pub(crate) mod http_records;
#[cfg(feature = "http")]
pub(crate) mod http_settings;
mod node_choice;
#[cfg(feature = "http")]
pub(crate) mod node_client;
mod restart_wait;
pub(crate) mod server;
#[cfg(feature = "http")]
pub(crate) mod server_address;
#[cfg(feature = "http")]
pub(crate) mod socket_owner;
