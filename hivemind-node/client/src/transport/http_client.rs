//! Sends requests to the HTTP API of a cluster, for applications without a node.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use hivemind_base::text_file::trimmed;
use http::HeaderValue;
use serde::de::DeserializeOwned;

use super::node_choice::NodeChoice;
use super::server::{ApiResponse, Server, authorization};
use crate::{Access, ClientError, RegionClient};

/// How long a request waits for a daemon that restarts. After a crash, systemd starts it in 5 s.
const RESTART_WAIT: Duration = Duration::from_secs(10);

/// Access to the records of a cluster for applications without a node. Cheap to clone.
///
/// It keeps connections open. If a node does not respond, it uses the next one. After its first
/// response, each call waits up to 10 s for a daemon that restarts. For a shorter deadline, use
/// `tokio::time::timeout`.
///
/// ```no_run
/// # mod hivemind_node { pub use hivemind_client as client; }
/// use hivemind_node::client::{HttpClient, HttpSettings};
///
/// # async fn example() -> Result<(), Box<dyn std::error::Error>> {
/// let cluster = HttpClient::new(&HttpSettings {
///     endpoints: vec!["https://eu1.example.org:6553".into(), "https://eu2.example.org:6553".into()],
///     ca_file: Some("/etc/shop/ca.pem".into()),
///     credential: Some(std::fs::read_to_string("/etc/shop/credential")?),
/// })?;
/// cluster.region("global").put("settings/colour", "blue").await?;
/// # Ok(())
/// # }
/// ```
#[derive(Clone)]
pub struct HttpClient {
    pub(crate) servers: Arc<[Arc<dyn Server>]>,
    /// The server that responded last.
    pub(crate) preferred: Arc<NodeChoice>,
    pub(crate) authorization: Option<HeaderValue>,
    pub(super) has_answered: Arc<AtomicBool>,
    /// How long a request waits for a daemon that restarts.
    pub(super) restart_wait: Duration,
    /// Whether it waits as long for a quorum.
    pub(super) waits_for_quorum: bool,
    /// Whether reads have the header [`hivemind_api::FAIL_FAST`].
    pub(crate) fails_fast: bool,
}

impl fmt::Debug for HttpClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let servers = self.servers.iter().map(|server| server.to_string());
        f.debug_struct("HttpClient")
            .field("servers", &servers.collect::<Vec<_>>())
            .finish_non_exhaustive()
    }
}

impl HttpClient {
    pub(super) fn of_servers(
        servers: Arc<[Arc<dyn Server>]>,
        authorization: Option<HeaderValue>,
    ) -> Self {
        HttpClient {
            servers,
            preferred: Arc::default(),
            authorization,
            has_answered: Arc::default(),
            restart_wait: RESTART_WAIT,
            waits_for_quorum: false,
            fails_fast: false,
        }
    }

    /// Access to the records of a region. The region `global` always exists.
    ///
    /// It works like the client of a node, but most refusals are a [`ClientError::Rejected`].
    /// [`ClientError::kind`] is the same for both.
    pub fn region(&self, region: &str) -> RegionClient {
        RegionClient::new(Access::Http(self.clone()), region, "".into())
    }

    /// The header with its credential.
    pub(crate) fn authorization(&self) -> Option<&[u8]> {
        self.authorization.as_ref().map(HeaderValue::as_bytes)
    }

    /// The same client with another credential.
    #[must_use]
    pub fn with_credential(self, secret: &str) -> Self {
        // A secret with invalid characters is refused like any other wrong one.
        let authorization =
            authorization(trimmed(secret)).unwrap_or(HeaderValue::from_static("Bearer invalid"));
        HttpClient {
            authorization: Some(authorization),
            ..self
        }
    }
}

pub(crate) fn parse<T: DeserializeOwned>(response: &ApiResponse) -> Result<T, ClientError> {
    // The status says that a change was made, so the error must not deny that.
    let error = if response.is_of_change {
        ClientError::OutcomeUnknown
    } else {
        ClientError::Unsupported
    };
    serde_json::from_slice(&response.body).map_err(|_| error)
}
