//! Where the DNS servers and proxies take the requests of clients.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

/// The nearest DNS servers and proxies that have answered, up to eight of each.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Listeners {
    /// The own host comes first, and then its site.
    pub hosts: Vec<HostListeners>,
    /// The proxies that accept clients, but have not got all changes. Missing if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub outdated_proxies: Vec<OutdatedProxy>,
    /// Up to eight hosts with a DNS server that are down or cut off. They may still answer with drained instances. Missing if
    /// there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub silent_dns_servers: Vec<String>,
}

/// A proxy that may still send requests to drained instances: its nginx has not loaded a change, or runs without its daemon.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct OutdatedProxy {
    /// The name of the host.
    pub host: String,
    /// The services whose changes it lacks. Missing if its daemon is silent, which affects all services.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub services: Option<Vec<String>>,
}

impl OutdatedProxy {
    /// Whether it may lack changes of this service.
    pub fn affects(&self, service: &str) -> bool {
        self.services
            .as_ref()
            .is_none_or(|services| services.iter().any(|name| name == service))
    }
}

/// The addresses of one host, as it listens on them. An unspecified address stands for all of the host.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct HostListeners {
    /// The name of the host.
    pub host: String,
    /// The addresses of its DNS server. Empty if none runs.
    pub dns: Vec<SocketAddr>,
    /// The zones of that server, without the last dot. The first is the cluster's own.
    pub zones: Vec<String>,
    /// The datacenter for which that server answers in the zone `consul`. Missing unless the cluster has several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub datacenter: Option<String>,
    /// The datacenter of each site, if the cluster has several. The empty name stands for the hosts without a site.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub datacenters: BTreeMap<String, String>,
    /// The addresses of its proxy for HTTP. Empty if it has none.
    pub http: Vec<SocketAddr>,
    /// The same for HTTPS.
    pub https: Vec<SocketAddr>,
}
