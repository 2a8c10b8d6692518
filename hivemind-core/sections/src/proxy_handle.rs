//! What the daemon and its HTTP API can do with a running proxy.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;

use hivemind_types::ids::NodeName;
use serde::{Deserialize, Serialize};

use crate::PublisherRules;
use crate::automatic_certificates::{AutomaticCertificates, CertificateDemand};
use crate::request_count::RequestHistory;
use crate::route_history::HostRecords;

/// The records that hosts lack, although a proxy uses their routes.
pub type MissingRecords = BTreeMap<NodeName, HostRecords>;

/// A running proxy. Its role offers a `Box<dyn ProxyHandle>`.
pub trait ProxyHandle: Send + Sync {
    /// Replaces the setting `publishers`.
    fn set_publishers(&self, rules: PublisherRules);

    /// The addresses for HTTP.
    fn listen(&self) -> &[SocketAddr];

    /// The addresses for HTTPS.
    fn listen_tls(&self) -> &[SocketAddr];

    /// What the proxy does with each route whose server name includes `name`. `None` before it has
    /// installed a configuration.
    fn routes_of(&self, name: &str) -> Option<Vec<RouteVerdict>>;

    /// The services whose current instances the proxy has not loaded yet.
    fn outdated_services(&self) -> Vec<String>;

    /// What the proxy does with each distinct route.
    ///
    /// # Errors
    /// Why nginx lacks the current configuration.
    fn route_states(&self) -> Result<Vec<RouteState>, String>;

    /// The addresses of the instances that have had requests recently. `None` if the proxy counts
    /// none.
    fn requested_addresses(&self) -> Option<Vec<SocketAddr>>;

    /// The requests that the proxy has sent to an address.
    fn requests_to(&self, address: SocketAddr) -> Option<RequestHistory>;

    /// The includes and certificates that the proxy keeps in force.
    fn guard_states(&self) -> Vec<GuardState>;

    /// Ends a guard that no route has any more. `key` is as in [`Guard::key`](crate::Guard::key).
    fn release_guard(&self, key: String);

    /// Waits for the next installation, and returns the records that hosts lack after it. Only one
    /// task may call this.
    fn missing_records(&self) -> Pin<Box<dyn Future<Output = MissingRecords> + Send + '_>>;

    /// The automatic certificates that the proxy has, also from before its last start.
    fn certificates(&self) -> Option<Arc<AutomaticCertificates>>;

    /// Gives the proxy other automatic certificates. It saves them, and reloads nginx if necessary.
    fn set_certificates(&self, certificates: AutomaticCertificates);

    /// Waits until nginx has a configuration whose demand is not the `known` one.
    fn next_demand<'a>(
        &'a self,
        known: Option<&'a CertificateDemand>,
    ) -> Pin<Box<dyn Future<Output = CertificateDemand> + Send + 'a>>;
}

/// What a proxy does with a route that one or more hosts publish at one server name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RouteState {
    /// The server name.
    pub server_name: String,
    /// The path, without escapes.
    pub path: String,
    /// See [`RouteContent::digest`](crate::RouteContent::digest).
    pub digest: String,
    /// Why the proxy does not serve the route. `None` if it does.
    pub left_out: Option<String>,
    /// When its certificate expires, in seconds since 1970.
    pub certificate_expiry: Option<u64>,
    /// When its automatic certificate will be renewed, in seconds since 1970.
    pub certificate_renewal: Option<u64>,
    /// Why it lacks its automatic certificate, or why that is not renewed.
    pub certificate_fault: Option<String>,
}

/// What a proxy knows about an include at a path, or about the certificate of a server name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GuardState {
    /// The server name.
    pub server_name: String,
    /// The path of an include, without escapes. `None` for a certificate.
    pub path: Option<String>,
    /// The name of the include or the certificate.
    pub name: String,
    /// The first few hosts that publish it.
    pub publishers: Vec<NodeName>,
    /// Whether the server name would be served without these hosts.
    pub has_other_hosts: bool,
    /// If no host publishes it: what clients get, and what to do.
    pub problem: Option<String>,
}

/// What a proxy does with the route of one host at one server name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteVerdict {
    /// The host that publishes the route.
    pub host: NodeName,
    /// The server name.
    pub server_name: String,
    /// The path, as it is written.
    pub path: String,
    /// The name of the service. Without one, the [target](crate::RouteContent::target).
    pub service: String,
    /// Why the service gets no requests by this route. `None` if it gets them.
    pub left_out: Option<String>,
}

/// Whether the server name of a route, such as `*.example.org`, includes a name.
pub fn is_server_name_of(server_name: &str, name: &str) -> bool {
    let name = name.trim_end_matches('.');
    match server_name.strip_prefix('*') {
        Some(domain) => name.len() > domain.len() && name.ends_with(domain),
        None => name == server_name,
    }
}
