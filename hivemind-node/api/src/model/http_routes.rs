//! What a proxy does with the HTTP routes of a name.

use serde::{Deserialize, Serialize};

/// The HTTP routes whose server names include a name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct ProxyRoutes {
    /// The proxy that answers. Missing if the node is not a proxy, or has not configured nginx yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proxy: Option<String>,
    /// The routes, with those of hosts that are down.
    pub routes: Vec<ProxyRoute>,
}

/// The route of one host at one server name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct ProxyRoute {
    /// The host that publishes the route.
    pub host: String,
    /// The server name, which can be a wildcard.
    pub server_name: String,
    /// The beginning of the path.
    pub path: String,
    /// The name of the service.
    pub service: String,
    /// Why the service gets no requests by this route. Missing if it gets them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<String>,
}
