//! Settings of the HTTP server.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use hivemind_api::model::{DaemonSettings, Reloaded};
use hivemind_api::{Anonymous, DEFAULT_HTTP_PORT};
use hivemind_client::internal::BoxFuture;
use hivemind_core::role::{MetricsReader, RoleSpec};
use hivemind_runtime::NodeHandle;
use tokio::sync::oneshot;

use super::tls;

/// Settings of an HTTP server.
#[derive(Clone, Debug)]
pub struct HttpSettings {
    /// The address to listen on. Default: `127.0.0.1:6553`. Port 0 lets the system choose. An
    /// address other than loopback needs `tls`.
    pub listen: SocketAddr,
    /// What clients without a credential may do over loopback. Remote clients always need one.
    /// Default: read.
    pub anonymous: Anonymous,
    /// The TLS configuration. Default: none, which means plain HTTP.
    pub tls: Option<Arc<rustls::ServerConfig>>,
    /// Further addresses with plain HTTP, for example of a bridge for containers. Others can read
    /// the traffic, so use them only in trusted networks. An address need not exist yet. Default:
    /// none.
    pub plaintext: Vec<SocketAddr>,
    /// What clients without a credential may do at the addresses in `plaintext`. Default: read.
    pub plaintext_anonymous: Anonymous,
    /// Host names that clients on this computer may use besides `localhost` and loopback addresses.
    /// Default: none.
    pub allowed_hosts: Vec<String>,
    /// Limits for clients.
    pub limits: HttpLimits,
    /// The roles whose section kinds are fixed, so that a request for a join token need not list
    /// them. Default: none.
    pub roles: Vec<RoleSpec>,
    /// A webhook is parked if its receiver has not accepted a change for this long. Default: never.
    pub park_web_hooks_after: Option<Duration>,
    /// Other TCP ports of the node, such as its DNS port. Webhooks cannot call them, nor the HTTP
    /// server. Default: none.
    pub other_ports: Vec<u16>,
    /// Further metrics of the application, which `/metrics` shows after those of the node. Default:
    /// none.
    pub metrics: MetricsReader,
}

impl Default for HttpSettings {
    fn default() -> Self {
        HttpSettings {
            listen: (Ipv4Addr::LOCALHOST, DEFAULT_HTTP_PORT).into(),
            anonymous: Anonymous::default(),
            tls: None,
            plaintext: Vec::new(),
            plaintext_anonymous: Anonymous::default(),
            allowed_hosts: Vec::new(),
            limits: HttpLimits::default(),
            roles: Vec::new(),
            park_web_hooks_after: None,
            other_ports: Vec::new(),
            metrics: MetricsReader::default(),
        }
    }
}

impl HttpSettings {
    /// Serves HTTPS (TLS 1.3) with the certificate that the cluster's CA issued for this node. A
    /// renewed certificate is used at once.
    #[must_use]
    pub fn with_certificate_of(self, node: &NodeHandle) -> Self {
        HttpSettings {
            tls: Some(tls::server_config(node.certificate_resolver())),
            ..self
        }
    }
}

/// Gets the response of the daemon, or why its settings are invalid.
pub(super) type SettingsReply<T> = oneshot::Sender<Result<T, String>>;

/// What a client wants of the daemon that runs the server.
#[derive(Debug)]
pub enum SettingsRequest {
    /// List the settings that it finds now.
    Show(SettingsReply<DaemonSettings>),
    /// Read the settings again.
    Reload {
        /// Only say what would change.
        is_dry_run: bool,
        /// Gets the changes.
        reply: SettingsReply<Reloaded>,
    },
}

/// An address to listen on, which the machine may get only after the start of the server.
pub trait LateAddress: std::fmt::Debug + Send + Sync {
    /// Looks for the address now.
    ///
    /// # Errors
    /// A message for the user.
    fn find(&self) -> Result<SocketAddr, String>;
}

/// The nodes of `hivemind-lite`, for the buttons in its console.
pub trait LiteNodes: Send + Sync {
    /// The actions that are possible now, by the name of the node.
    fn nodes(&self) -> BTreeMap<String, Vec<&'static str>>;

    /// Carries out one of these actions. The error is for the user.
    fn change<'a>(&'a self, node: &'a str, action: &'a str) -> BoxFuture<'a, Result<(), String>>;
}

/// Limits for HTTP clients. Higher values use more memory or let one client hinder others; lower
/// values may reject legitimate requests.
#[derive(Clone, Copy, Debug)]
pub struct HttpLimits {
    /// The size of a request body in bytes. Default: 64 KiB.
    pub body_bytes: usize,
    /// The size of the request line and headers in bytes, at least 2 KiB. Default: 56 KiB, so that
    /// the longest key fits with its escapes and in percent-encoding.
    pub header_bytes: usize,
    /// The number of headers in a request. Default: 64.
    pub header_count: usize,
    /// The time to respond to a request. Event streams have no limit. An upload or a call to a
    /// region takes longer while it makes progress. A new connection has six times as long for its
    /// TLS handshake, and again for its first request. Default: 10 s.
    pub request_timeout: Duration,
    /// Open connections of all listeners. They leave 2,048 of the files that the process may open,
    /// or half of them if that is less. At the limit, the server closes silent and idle
    /// connections, and reports a problem. Default: 40,000.
    pub connections: usize,
    /// Open event streams and long polls, but at most three quarters of the connections. Further
    /// ones are refused. The last eighth is for clients that have few. Default: 30,000.
    pub streams: usize,
    /// Average requests per second from one client network. Default: 0, which limits only remote
    /// requests that lack a valid credential, to 200.
    pub requests_per_second: u32,
    /// With such a limit, the requests that a network may send at once after a pause. Default: 400.
    pub request_burst: u32,
    /// Events kept for clients that read pages or resume a stream. Default: 4096.
    pub event_history: usize,
    /// The interval of heartbeats in an event stream without events. Default: 10 s.
    pub heartbeat: Duration,
    /// How long a write may block because the client does not read. Then the connection is closed.
    /// A large response waits for memory as long, and up to four times as long while the queue
    /// moves. Default: 30 s.
    pub write_timeout: Duration,
}

impl HttpLimits {
    /// It is long, because thousands of clients can connect at once. A full server closes silent
    /// connections earlier.
    pub(super) fn first_request_timeout(&self) -> Duration {
        self.request_timeout.saturating_mul(6)
    }

    /// Whether trusted clients have a rate limit too.
    pub(super) fn has_rate_limit(&self) -> bool {
        self.requests_per_second > 0
    }
}

impl Default for HttpLimits {
    fn default() -> Self {
        HttpLimits {
            body_bytes: 64 << 10,
            header_bytes: 56 << 10,
            header_count: 64,
            request_timeout: Duration::from_secs(10),
            connections: 40_000,
            streams: 30_000,
            requests_per_second: 0,
            request_burst: 400,
            event_history: 4096,
            heartbeat: Duration::from_secs(10),
            write_timeout: Duration::from_secs(30),
        }
    }
}
