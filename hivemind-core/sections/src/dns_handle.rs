//! What a node can ask of its running DNS server.

use std::net::SocketAddr;

use crate::PublisherRules;

/// The handle of the role.
pub struct DnsHandle {
    /// The addresses that the server has bound.
    pub addresses: Vec<SocketAddr>,
    /// Its zones, without the last dot. The first is the cluster's own.
    pub zones: Vec<String>,
    /// Replaces the setting `publishers`. The next update of the role uses it.
    pub set_publishers: Box<dyn Fn(PublisherRules) + Send + Sync>,
    /// The further addresses that it leaves to Consul's agent until the switch.
    pub standby_addresses: Vec<SocketAddr>,
    /// Answers at these addresses too, or with `false` frees them. After an error, none of them is
    /// bound.
    pub serve_standby_addresses: Box<dyn Fn(bool) -> Result<(), String> + Send + Sync>,
}
