//! Sends requests to the HTTP API of a cluster, for programs without a node.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use bytes::Bytes;
use hivemind_api::DEFAULT_HTTP_PORT;
use hivemind_api::model::{ApiErrorBody, ApiErrorKind};
use http::{HeaderMap, HeaderValue, Method, StatusCode};
use thiserror::Error;

use super::endpoint::{Endpoint, ExchangeError, Limits, MAX_RESPONSE_BYTES};
use super::request::ApiRequest;
use super::server_address::{AddressError, NodeUrl, ServerAddress, read_ca_certificates};
use super::{Access, BatchIds, ClientError, RegionClient};

const LIMITS: Limits =
    Limits { connect: Duration::from_secs(5), response: Duration::from_secs(15), bytes: MAX_RESPONSE_BYTES, idle_connections: 64 };

/// How an [`HttpClient`] reaches the cluster.
#[derive(Clone)]
pub struct HttpSettings {
    /// The HTTP addresses of some nodes, such as `https://eu1.example.org:6553`, or the path of the daemon's Unix socket. If one does not answer,
    /// the client uses the next. Default: the daemon on this machine.
    pub endpoints: Vec<String>,
    /// The file with the cluster's CA certificate, which `hivemind ca` prints. Needed for `https`.
    pub ca_file: Option<PathBuf>,
    /// The secret of a credential, which `hivemind credential create` prints.
    pub credential: Option<String>,
}

impl Default for HttpSettings {
    fn default() -> Self {
        HttpSettings { endpoints: vec![format!("http://127.0.0.1:{DEFAULT_HTTP_PORT}")], ca_file: None, credential: None }
    }
}

impl fmt::Debug for HttpSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("HttpSettings").field("endpoints", &self.endpoints).field("ca_file", &self.ca_file).finish_non_exhaustive()
    }
}

/// Why the settings of an [`HttpClient`] are invalid.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum HttpSettingsError {
    /// There is no endpoint.
    #[error("`endpoints` is empty; name at least one node")]
    NoEndpoint,
    /// An endpoint or the CA certificate is unusable.
    #[error(transparent)]
    Address(#[from] AddressError),
    /// The endpoint uses TLS, but there is no CA certificate.
    #[error("{url}: https needs the cluster's CA certificate: export it with `hivemind ca` on a member, and set `ca_file`")]
    NoCaFile {
        /// The endpoint.
        url: String,
    },
    /// The credential has characters that no credential has.
    #[error("the credential is not valid; use the line that `hivemind credential create` prints")]
    Credential,
}

/// Access to the records of a cluster for programs without a node. Cheap to clone.
///
/// It keeps connections open. If a node does not answer, it uses the next one.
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
    servers: Arc<[Endpoint]>,
    /// The number of the server that answered last.
    preferred: Arc<AtomicUsize>,
    authorization: Option<HeaderValue>,
}

impl fmt::Debug for HttpClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let servers = self.servers.iter().map(|server| server.address.to_string());
        f.debug_struct("HttpClient").field("servers", &servers.collect::<Vec<_>>()).finish_non_exhaustive()
    }
}

impl HttpClient {
    /// Checks the settings. The first request connects.
    ///
    /// # Errors
    /// [`HttpSettingsError`].
    pub fn new(settings: &HttpSettings) -> Result<Self, HttpSettingsError> {
        let HttpSettings { endpoints, ca_file, credential } = settings;
        let authorization = credential.as_deref().map(authorization).transpose()?;
        let ca_certificates = ca_file.as_deref().map(read_ca_certificates).transpose()?;
        let address = |endpoint: &String| {
            if endpoint.starts_with('/') {
                return Ok(ServerAddress::Socket(Path::new(endpoint).to_owned()));
            }
            let url = NodeUrl::parse(endpoint)?;
            Ok(match (url.is_tls, &ca_certificates) {
                (true, Some(certificates)) => url.tls(certificates, None)?,
                (true, None) => return Err(HttpSettingsError::NoCaFile { url: endpoint.clone() }),
                // Nodes can serve plain HTTP to containers and trusted networks, but a credential must not be sent there.
                (false, _) => url.plain(authorization.is_none())?,
            })
        };
        let addresses: Vec<ServerAddress> = endpoints.iter().map(address).collect::<Result<_, _>>()?;
        if addresses.is_empty() {
            return Err(HttpSettingsError::NoEndpoint);
        }
        let servers = addresses.into_iter().map(Endpoint::new).collect();
        Ok(HttpClient { servers, preferred: Arc::default(), authorization })
    }

    /// Access to the records of a region. The region `global` always exists.
    ///
    /// All methods work as with the client of a node, with these differences: [`RegionCommand::Renew`](super::RegionCommand::Renew) and
    /// queries that only readers of consumers need are not supported, and most refusals are a [`ClientError::Rejected`].
    pub fn region(&self, region: &str) -> RegionClient {
        RegionClient {
            access: Access::Http(self.clone()),
            region: region.into(),
            author: "".into(),
            credential: None,
            batches: Arc::new(BatchIds::new()),
            uses_copies: false,
            retry: None,
        }
    }

    /// The header with its credential.
    pub(super) fn authorization(&self) -> Option<&[u8]> {
        self.authorization.as_ref().map(HeaderValue::as_bytes)
    }

    /// The same client with another credential.
    pub(super) fn with_credential(self, secret: &str) -> Self {
        // A secret with invalid characters is refused like any other wrong one.
        let authorization = authorization(secret).unwrap_or(HeaderValue::from_static("Bearer invalid"));
        HttpClient { authorization: Some(authorization), ..self }
    }

    /// Sends a request to the first node that answers. A change is sent only once, unless it certainly did not arrive.
    pub(super) async fn send(&self, request: &ApiRequest) -> Result<ApiResponse, ClientError> {
        let (count, first) = (self.servers.len(), self.preferred.load(Ordering::Relaxed));
        let mut failure = ClientError::Unavailable;
        for number in (first..first + count).map(|number| number % count) {
            let server = &self.servers[number];
            match self.exchange(server, request).await {
                Ok(response) => match response.into_result() {
                    // Another node may have a connection to the voters. Nothing was changed.
                    Err(ClientError::Unavailable) => failure = ClientError::Unavailable,
                    result => {
                        self.preferred.store(number, Ordering::Relaxed);
                        return result;
                    }
                },
                Err(ExchangeError::NoResponse(_)) if request.method != Method::GET => return Err(ClientError::OutcomeUnknown),
                Err(error) => failure = ClientError::Unreachable { node: server.address.to_string(), reason: error.to_string() },
            }
        }
        Err(failure)
    }

    /// Sends a change to the first node, and to no other.
    pub(super) async fn send_to_first(&self, request: &ApiRequest) -> Result<ApiResponse, ClientError> {
        let server = &self.servers[0];
        match self.exchange(server, request).await {
            Ok(response) => response.into_result(),
            Err(ExchangeError::NoResponse(_)) => Err(ClientError::OutcomeUnknown),
            Err(error) => Err(ClientError::Unreachable { node: server.address.to_string(), reason: error.to_string() }),
        }
    }

    async fn exchange(&self, server: &Endpoint, request: &ApiRequest) -> Result<ApiResponse, ExchangeError> {
        let mut response = server.send_patiently(request, self.authorization.as_ref(), LIMITS).await?;
        let (status, headers) = (response.status, std::mem::take(&mut response.headers));
        Ok(ApiResponse { status, headers, body: response.read().await.map_err(ExchangeError::NoResponse)? })
    }
}

fn authorization(secret: &str) -> Result<HeaderValue, HttpSettingsError> {
    let mut value = HeaderValue::from_str(&format!("Bearer {}", hivemind_types::text_file::trimmed(secret)))
        .map_err(|_| HttpSettingsError::Credential)?;
    value.set_sensitive(true);
    Ok(value)
}

/// A response with any status.
pub(super) struct ApiResponse {
    status: StatusCode,
    pub(super) headers: HeaderMap,
    pub(super) body: Bytes,
}

impl ApiResponse {
    fn into_result(self) -> Result<Self, ClientError> {
        if self.status.is_success() {
            return Ok(self);
        }
        let problem: ApiErrorBody = serde_json::from_slice(&self.body).map_err(|_| {
            // A proxy may answer instead of a node.
            match self.status.is_server_error() {
                true => ClientError::OutcomeUnknown,
                false => ClientError::Unsupported,
            }
        })?;
        Err(match problem.error_kind() {
            Some(ApiErrorKind::Unavailable | ApiErrorKind::NoQuorum) => ClientError::Unavailable,
            Some(ApiErrorKind::OutcomeUnknown) => ClientError::OutcomeUnknown,
            Some(ApiErrorKind::TooMany) => ClientError::Busy,
            _ => ClientError::Rejected(Box::new(problem)),
        })
    }
}
