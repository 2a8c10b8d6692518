//! Sends requests to the HTTP API of a cluster, for programs without a node.

use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use hivemind_api::DEFAULT_HTTP_PORT;
use hivemind_api::model::{ApiErrorBody, ApiErrorKind};
use http::{HeaderMap, HeaderValue, Method, Request, Response, StatusCode, header};
use http_body_util::{BodyExt as _, Full, Limited};
use hyper::client::conn::http1::{self, SendRequest};
use hyper_util::rt::TokioIo;
use thiserror::Error;
use tokio::time::timeout;

use super::server_address::{AddressError, NodeUrl, ServerAddress, read_ca_certificates};
use super::{Access, BatchIds, ClientError, RegionClient};

/// The timeout for a connection.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// The timeout for a response. Nodes give up after 10 s themselves.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(15);
/// The maximum size of a response.
const MAX_RESPONSE_BYTES: usize = 64 << 20;
/// The maximum number of connections to a node that stay open without a request.
const MAX_IDLE: usize = 64;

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
    servers: Arc<[Server]>,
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
        let servers = addresses.into_iter().map(|address| Server { address, idle: Mutex::default() }).collect();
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
        }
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
            match server.exchange(request, self.authorization.as_ref()).await {
                Ok(response) => match response.into_result() {
                    // Another node may have a connection to the voters. Nothing was changed.
                    Err(ClientError::Unavailable) => failure = ClientError::Unavailable,
                    result => {
                        self.preferred.store(number, Ordering::Relaxed);
                        return result;
                    }
                },
                Err(ExchangeError::NoResponse(_)) if request.method != Method::GET => return Err(ClientError::OutcomeUnknown),
                Err(ExchangeError::NotSent(reason) | ExchangeError::NoResponse(reason)) => {
                    failure = ClientError::Unreachable { node: server.address.to_string(), reason };
                }
            }
        }
        Err(failure)
    }
}

fn authorization(secret: &str) -> Result<HeaderValue, HttpSettingsError> {
    let mut value = HeaderValue::from_str(&format!("Bearer {}", secret.trim())).map_err(|_| HttpSettingsError::Credential)?;
    value.set_sensitive(true);
    Ok(value)
}

/// A request to the API.
pub(super) struct ApiRequest {
    pub(super) method: Method,
    /// Path and query.
    pub(super) path: String,
    pub(super) headers: HeaderMap,
    pub(super) body: Bytes,
    /// How long the node may wait for records.
    pub(super) wait: Duration,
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

/// Why there is no response.
enum ExchangeError {
    /// The node did not get the request.
    NotSent(String),
    /// The node may have got the request.
    NoResponse(String),
}

/// One node, and open connections to it.
struct Server {
    address: ServerAddress,
    idle: Mutex<Vec<SendRequest<Full<Bytes>>>>,
}

impl Server {
    async fn exchange(&self, request: &ApiRequest, authorization: Option<&HeaderValue>) -> Result<ApiResponse, ExchangeError> {
        let (mut connection, response) = self.send(request, authorization).await?;
        let (parts, body) = response.into_parts();
        let reading = timeout(RESPONSE_TIMEOUT, Limited::new(body, MAX_RESPONSE_BYTES).collect()).await;
        let body = reading.map_err(|_| no_response_in(RESPONSE_TIMEOUT))?.map_err(|error| ExchangeError::NoResponse(error.to_string()))?;
        if connection.ready().await.is_ok() {
            let mut idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner);
            if idle.len() < MAX_IDLE {
                idle.push(connection);
            }
        }
        Ok(ApiResponse { status: parts.status, headers: parts.headers, body: body.to_bytes() })
    }

    /// Sends the request on an open connection, or on a new one. The node may have closed an open one.
    async fn send(
        &self,
        request: &ApiRequest,
        authorization: Option<&HeaderValue>,
    ) -> Result<(SendRequest<Full<Bytes>>, Response<hyper::body::Incoming>), ExchangeError> {
        let limit = RESPONSE_TIMEOUT + request.wait;
        let mut unsent = self.http_request(request, authorization)?;
        loop {
            let idle = self.idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
            let is_new = idle.is_none();
            let mut connection = match idle {
                Some(connection) => connection,
                None => self.connect(authorization.is_some()).await?,
            };
            let sending = timeout(limit, connection.try_send_request(unsent)).await;
            match sending.map_err(|_| no_response_in(limit))? {
                Ok(response) => return Ok((connection, response)),
                Err(mut error) => match error.take_message() {
                    Some(message) if !is_new => unsent = message,
                    Some(_) => return Err(ExchangeError::NotSent(error.into_error().to_string())),
                    // The node may have closed the open connection in this moment. Reads can be repeated.
                    None if !is_new && request.method == Method::GET => unsent = self.http_request(request, authorization)?,
                    None => return Err(ExchangeError::NoResponse(error.into_error().to_string())),
                },
            }
        }
    }

    fn http_request(&self, request: &ApiRequest, authorization: Option<&HeaderValue>) -> Result<Request<Full<Bytes>>, ExchangeError> {
        let built = Request::builder().method(request.method.clone()).uri(&request.path).header(header::HOST, self.address.host());
        let mut built = built.body(Full::from(request.body.clone())).map_err(|error| ExchangeError::NotSent(error.to_string()))?;
        built.headers_mut().extend(request.headers.clone());
        if let Some(authorization) = authorization {
            built.headers_mut().insert(header::AUTHORIZATION, authorization.clone());
        }
        Ok(built)
    }

    async fn connect(&self, sends_credential: bool) -> Result<SendRequest<Full<Bytes>>, ExchangeError> {
        let connecting = async {
            let stream = self.address.connect(sends_credential).await.map_err(|error| error.to_string())?;
            let (sender, connection) = http1::handshake(TokioIo::new(stream)).await.map_err(|error| error.to_string())?;
            // This task ends with the connection. The requests on it report its errors.
            // Not supervised: if it ends, the request fails.
            tokio::spawn(connection);
            Ok(sender)
        };
        let connected = timeout(CONNECT_TIMEOUT, connecting).await;
        connected.unwrap_or_else(|_| Err(format!("no connection within {CONNECT_TIMEOUT:?}"))).map_err(ExchangeError::NotSent)
    }
}

fn no_response_in(limit: Duration) -> ExchangeError {
    ExchangeError::NoResponse(format!("no response within {limit:?}"))
}
