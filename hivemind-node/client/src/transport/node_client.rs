//! Sends requests to one node, and classifies their failures. An [`HttpClient`] adds the choice of
//! a node, and the CLI its messages.

use std::sync::Arc;

use bytes::Bytes;
use hivemind_api::model::ApiErrorBody;
use http::{HeaderMap, HeaderValue, StatusCode};

use crate::request::ApiRequest;
use crate::retry_policy::{AttemptError, RetryPolicy, Verdict};
use crate::transport::endpoint::{Endpoint, ExchangeError, Limits, Response};
use crate::transport::server_address::ServerAddress;
use crate::{HttpClient, HttpSettingsError};

/// A complete response with a status from 200 to 299.
#[derive(Debug)]
pub struct ApiResponse {
    /// The HTTP status.
    pub status: StatusCode,
    /// The HTTP headers.
    pub headers: HeaderMap,
    /// The whole body.
    pub body: Bytes,
    /// Whether the method of the request can change something.
    pub(crate) is_of_change: bool,
}

/// Why a request has no successful response.
#[derive(Debug)]
pub enum SendError {
    /// The request has got no response.
    Exchange(ExchangeError),
    /// The node has sent a problem document.
    Problem(Box<ApiErrorBody>),
    /// The response has no problem document, so it may come from a proxy.
    Foreign(StatusCode),
    /// The body of the response is incomplete or invalid.
    Unreadable {
        /// The status of the response.
        status: StatusCode,
        /// What is wrong with the body.
        reason: String,
    },
}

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

impl AttemptError for SendError {
    fn verdict(&self) -> Verdict {
        match self {
            SendError::Exchange(ExchangeError::Invalid(_)) => Verdict::Refused,
            SendError::Exchange(ExchangeError::Connect(_) | ExchangeError::ConnectTimeout(_)) => {
                Verdict::Unavailable
            }
            // If a node dies after it has accepted the connection, only timing decides between
            // these two.
            SendError::Exchange(ExchangeError::Closed(_) | ExchangeError::NoResponse(_)) => {
                Verdict::Unknown
            }
            SendError::Problem(problem) => problem.verdict(),
            SendError::Foreign(status) | SendError::Unreadable { status, .. } => {
                // The server error of a proxy can hide that the node has made the change.
                if status.is_success() || status.is_server_error() {
                    Verdict::Unknown
                } else {
                    Verdict::Unavailable
                }
            }
        }
    }
}

/// Sends a request once, and reads its response.
pub(crate) async fn attempt(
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
        HttpClient::of_endpoint(Arc::clone(&self.endpoint), secret)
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

/// The value of the header `Authorization`.
pub(crate) fn authorization(secret: &str) -> Result<HeaderValue, SendError> {
    let value = HeaderValue::from_str(&format!("Bearer {secret}"));
    let mut value =
        value.map_err(|error| SendError::Exchange(ExchangeError::Invalid(error.into())))?;
    value.set_sensitive(true);
    Ok(value)
}
