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
    /// The name of the service. Without one, `redirect URL` or `include NAME`.
    pub service: String,
    /// Why the service gets no requests by this route. Missing if it gets them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<String>,
}

/// The HTTP routes of the cluster.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct HttpRouteList {
    /// Sorted by server name and path. If hosts disagree about a path, it has several.
    pub routes: Vec<ListedRoute>,
    /// The hosts with the role `nginx`, even if they are down.
    pub proxies: Vec<String>,
    /// Whether the node that responds knows the configs of all hosts.
    pub complete: bool,
}

/// A route that one or more hosts publish at one server name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct ListedRoute {
    /// The server name, which can be a wildcard.
    pub server_name: String,
    /// The path prefix, without escapes.
    pub path: String,
    /// Tells this route from others at the same server name and path.
    pub digest: String,
    /// The service that gets the requests.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    /// The file of directives that applies, on each proxy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub include: Option<String>,
    /// The URL to which it redirects.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub redirect: Option<String>,
    /// The name of its certificate. Missing for plain HTTP.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate: Option<String>,
    /// The number of instances of the service, even if they are down or drained.
    pub instances: u64,
    /// How many of these are healthy.
    pub healthy: u64,
    /// The hosts that publish it, even if they are down.
    pub publishers: Vec<String>,
    /// What each proxy does with it.
    pub proxies: Vec<RouteOnProxy>,
}

/// What one proxy does with a route.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct RouteOnProxy {
    /// The host of the proxy.
    pub proxy: String,
    /// Whether it serves the route. Missing if that is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub served: Option<bool>,
    /// Why it does not, or why that is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// When its copy of the certificate expires, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_expires_ms: Option<u64>,
    /// When its automatic certificate is renewed, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_renewal_ms: Option<u64>,
    /// Why it lacks its automatic certificate, or why that is not renewed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_error: Option<String>,
}

/// What the proxy of one node does with all routes.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct ProxyRouteStates {
    /// Why there are none: the node is not a proxy, or nginx lacks the current configuration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The routes that the proxy knows.
    pub routes: Vec<ProxyRouteState>,
}

/// What the proxy of one node does with one route.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct ProxyRouteState {
    /// The server name, which can be a wildcard.
    pub server_name: String,
    /// The path prefix, without escapes.
    pub path: String,
    /// Tells this route from others at the same server name and path.
    pub digest: String,
    /// Why the proxy does not serve it. Missing if it does.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub left_out: Option<String>,
    /// When its certificate expires, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_expires_ms: Option<u64>,
    /// When its automatic certificate is renewed, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_renewal_ms: Option<u64>,
    /// Why it lacks its automatic certificate, or why that is not renewed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub certificate_error: Option<String>,
}
