//! Sends requests to one node, and classifies their failures. An [`HttpClient`] adds failover for
//! requests that were sent, and the CLI its messages.

use std::fmt;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use http::{HeaderValue, StatusCode};

use super::endpoint::{Endpoint, Limits, MAX_RESPONSE_BYTES, Response};
use super::server::{ApiResponse, ExchangeError, SendError, Server, authorization};
use super::server_address::ServerAddress;
use crate::request::ApiRequest;
use crate::retry_policy::RetryPolicy;
use crate::sending::BoxFuture;
use crate::{HttpClient, HttpSettingsError, routes};

/// The limits of an [`HttpClient`].
const LIMITS: Limits = Limits {
    connect: Duration::from_secs(5),
    response: Duration::from_secs(15),
    bytes: MAX_RESPONSE_BYTES,
    idle_connections: 64,
};

/// How long one of several nodes may take to accept a connection.
const CONNECT_TIMEOUT_OF_ONE: Duration = Duration::from_secs(3);

impl SendError {
    /// Reads the error from a response that does not have the expected status.
    pub async fn of_response(response: Response<'_>) -> Self {
        let status = response.status;
        match response.read().await {
            Ok(body) => {
                serde_json::from_slice(&body).map_or(SendError::Foreign(status), SendError::Problem)
            }
            Err(reason) => SendError::Unreadable { status, reason },
        }
    }
}

/// Sends a request once, and reads its response.
async fn attempt(
    endpoint: &Endpoint,
    request: &ApiRequest,
    authorization: Option<&HeaderValue>,
    limits: Limits,
) -> Result<ApiResponse, SendError> {
    let mut response = endpoint
        .send_patiently(request, authorization, limits)
        .await
        .map_err(SendError::Exchange)?;
    let status = response.status;
    if !status.is_success() {
        // Boxed, because its state would make each request larger.
        return Err(Box::pin(SendError::of_response(response)).await);
    }
    let headers = std::mem::take(&mut response.headers);
    let body = response
        .read()
        .await
        .map_err(|reason| SendError::Unreadable { status, reason })?;
    Ok(ApiResponse {
        status,
        headers,
        body,
        is_of_change: !request.method.is_safe(),
    })
}

impl Server for Endpoint {
    fn host(&self) -> Option<&str> {
        let is_socket = matches!(self.address, ServerAddress::Socket(_));
        (!is_socket).then(|| self.address.host())
    }

    fn attempt<'a>(
        &'a self,
        request: &'a ApiRequest,
        authorization: Option<&'a HeaderValue>,
    ) -> BoxFuture<'a, Result<ApiResponse, SendError>> {
        Box::pin(attempt(self, request, authorization, LIMITS))
    }

    fn health<'a>(
        &'a self,
        authorization: Option<&'a HeaderValue>,
    ) -> BoxFuture<'a, Option<StatusCode>> {
        Box::pin(async move {
            let response = self
                .send(&routes::health().get(), authorization, LIMITS)
                .await
                .inspect_err(|error| tracing::debug!(peer = %self, %error, "cannot probe a node"))
                .ok()?;
            let status = response.status;
            response.read().await.ok()?;
            Some(status)
        })
    }
}

impl fmt::Display for Endpoint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.address.fmt(f)
    }
}

/// A client of one node at a time, whose errors keep their causes. If that node accepts no connection,
/// the next one takes its place. Cheap to clone.
#[derive(Clone)]
pub struct NodeClient {
    endpoints: Arc<[Arc<Endpoint>]>,
    /// The position of the node in use.
    current: Arc<AtomicUsize>,
}

impl NodeClient {
    /// The first request connects.
    ///
    /// # Panics
    /// If there is no address.
    pub fn new(addresses: Vec<ServerAddress>) -> Self {
        assert!(!addresses.is_empty(), "a client needs a node");
        let endpoints = addresses.into_iter().map(Endpoint::new).map(Arc::new);
        NodeClient {
            endpoints: endpoints.collect(),
            current: Arc::default(),
        }
    }

    /// Where the node in use listens.
    pub fn address(&self) -> &ServerAddress {
        &self.endpoints[self.current.load(Ordering::Relaxed)].address
    }

    /// Tries the nodes in turn, until the request has left. So none is sent twice.
    async fn with_any<'a, T, F>(
        &'a self,
        limits: Limits,
        send: impl Fn(&'a Endpoint, Limits) -> F,
    ) -> Result<T, SendError>
    where
        F: Future<Output = Result<T, SendError>>,
    {
        let count = self.endpoints.len();
        let mut position = self.current.load(Ordering::Relaxed);
        for _ in 1..count {
            let connect = limits.connect.min(CONNECT_TIMEOUT_OF_ONE);
            match send(&self.endpoints[position], Limits { connect, ..limits }).await {
                Err(SendError::Exchange(
                    ExchangeError::Connect(_) | ExchangeError::ConnectTimeout(_),
                )) => position = (position + 1) % count,
                result => return result,
            }
            self.current.store(position, Ordering::Relaxed);
        }
        send(&self.endpoints[position], limits).await
    }

    /// The client with typed methods for the same nodes.
    ///
    /// # Errors
    /// [`HttpSettingsError::Credential`].
    pub fn typed(&self, secret: Option<&str>) -> Result<HttpClient, HttpSettingsError> {
        let endpoints = self
            .endpoints
            .iter()
            .map(|one| one.clone() as Arc<dyn Server>);
        HttpClient::of_endpoints(endpoints.collect(), secret)
    }

    /// Sends a request as often as the policy allows. All attempts have one credential, because an
    /// idempotency key counts only for that.
    ///
    /// # Errors
    /// See [`RetryPolicy::run`].
    pub async fn send(
        &self,
        request: &ApiRequest,
        secret: Option<&str>,
        limits: Limits,
        policy: RetryPolicy,
    ) -> Result<ApiResponse, SendError> {
        let authorization = secret.map(authorization).transpose()?;
        let send = |endpoint, limits| attempt(endpoint, request, authorization.as_ref(), limits);
        policy.run(|| self.with_any(limits, send)).await
    }

    /// Sends a request once. Returns a response with any status, whose body is not read yet.
    ///
    /// # Errors
    /// [`SendError::Exchange`].
    pub async fn open(
        &self,
        request: &ApiRequest,
        secret: Option<&str>,
        limits: Limits,
    ) -> Result<Response<'_>, SendError> {
        let authorization = secret.map(authorization).transpose()?;
        let authorization = authorization.as_ref();
        self.with_any(limits, |endpoint, limits| async move {
            let response = endpoint.send_patiently(request, authorization, limits);
            response.await.map_err(SendError::Exchange)
        })
        .await
    }
}
