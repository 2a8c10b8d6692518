//! Sends requests to one node, and classifies their failures. An [`HttpClient`] adds the choice of
//! a node, and the CLI its messages.

use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use http::{HeaderValue, StatusCode};

use super::endpoint::{Endpoint, Limits, MAX_RESPONSE_BYTES, Response};
use super::server::{ApiResponse, SendError, Server, authorization};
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

/// A client of one node, whose errors keep their causes. Cheap to clone.
#[derive(Clone)]
pub struct NodeClient {
    endpoint: Arc<Endpoint>,
}

impl NodeClient {
    /// The first request connects.
    pub fn new(address: ServerAddress) -> Self {
        NodeClient {
            endpoint: Arc::new(Endpoint::new(address)),
        }
    }

    /// Where the node listens.
    pub fn address(&self) -> &ServerAddress {
        &self.endpoint.address
    }

    /// The client with typed methods for the same node.
    ///
    /// # Errors
    /// [`HttpSettingsError::Credential`].
    pub fn typed(&self, secret: Option<&str>) -> Result<HttpClient, HttpSettingsError> {
        HttpClient::of_endpoint(self.endpoint.clone(), secret)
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
        policy
            .run(|| attempt(&self.endpoint, request, authorization.as_ref(), limits))
            .await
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
        self.endpoint
            .send_patiently(request, authorization.as_ref(), limits)
            .await
            .map_err(SendError::Exchange)
    }
}
