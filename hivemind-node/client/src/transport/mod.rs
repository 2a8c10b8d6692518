//! Reaches a node over HTTP: addresses, connections, failover between nodes, and the translation of
//! region requests.

pub(crate) mod endpoint;
mod failover;
pub(crate) mod http_client;
pub(crate) mod http_records;
mod node_choice;
pub(crate) mod node_client;
mod restart_wait;
pub(crate) mod server_address;
pub(crate) mod socket_owner;
