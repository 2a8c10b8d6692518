//! What a proxy does with the HTTP routes of a name.

use serde::{Deserialize, Serialize};

use crate::model::ActionOutcome;

/// The HTTP routes whose server names include a name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ProxyRoutes {
    /// The proxy that answers. Missing if the node is not a proxy, or has not configured nginx yet.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub proxy: Option<String>,
    /// The routes, with those of hosts that are down.
    pub routes: Vec<ProxyRoute>,
}

/// The route of one host at one server name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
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
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct HttpRouteList {
    /// Sorted by server name and path. If hosts disagree about a path, it has several.
    pub routes: Vec<ListedRoute>,
    /// The hosts with the role `nginx`, even if they are down.
    pub proxies: Vec<String>,
    /// Whether the node that responds knows the configs of all hosts.
    pub complete: bool,
}

/// A route that one or more hosts publish at one server name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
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
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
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
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ProxyRouteStates {
    /// Why there are none: the node is not a proxy, or nginx lacks the current configuration.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// The routes that the proxy knows.
    pub routes: Vec<ProxyRouteState>,
    /// The includes and certificates that it keeps in force, even if their hosts are gone.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub guards: Vec<ProxyGuard>,
}

/// An include at a path, or a certificate on which other hosts of a server name rely.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ProxyGuard {
    /// The server name.
    pub server_name: String,
    /// The path of an include, without escapes. Missing for a certificate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub path: Option<String>,
    /// The name of the include or the certificate.
    pub name: String,
    /// The first few hosts that publish it.
    pub publishers: Vec<String>,
    /// Whether the server name would be served without these hosts.
    pub has_other_hosts: bool,
    /// If no host publishes it: what clients get, and what to do.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}

impl ProxyGuard {
    /// What it protects: `example.org/admin/`, or `example.org` for a certificate.
    pub fn route(&self) -> String {
        format!(
            "{}{}",
            self.server_name,
            self.path.as_deref().unwrap_or_default()
        )
    }
}

/// Ends a protection that no host publishes any more.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ReleaseRouteBody {
    /// The server name and path of an include: `example.org/admin/`. For a certificate, only the
    /// server name.
    pub route: String,
}

/// The result of releasing a route.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ReleaseRouteResult {
    /// Whether it was released, or the request only checked.
    pub outcome: ActionOutcome,
    /// The protection that has ended.
    pub guard: ProxyGuard,
    /// The proxies that have not responded. They may keep the protection.
    pub unreached_proxies: Vec<String>,
}

/// What the proxy of one node does with one route.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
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
