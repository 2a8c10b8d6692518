//! One node, as an [`HttpClient`](crate::HttpClient) uses it, and how a request to it can end.

use std::{fmt, io};

use bytes::Bytes;
use hivemind_api::model::ApiErrorBody;
use http::{HeaderMap, HeaderValue, StatusCode};
use std::time::Duration;
use thiserror::Error;

use crate::request::ApiRequest;
use crate::retry_policy::{AttemptError, Verdict};
use crate::sending::BoxFuture;

/// The HTTP API of one node. Only the feature `http` has an implementation. It displays its address.
pub(crate) trait Server: fmt::Display + Send + Sync {
    /// Its host and port. `None` for a Unix socket.
    fn host(&self) -> Option<&str>;

    /// Sends a request once, and reads its response.
    fn attempt<'a>(
        &'a self,
        request: &'a ApiRequest,
        authorization: Option<&'a HeaderValue>,
    ) -> BoxFuture<'a, Result<ApiResponse, SendError>>;

    /// The status of a request for its health. `None` if there is no whole response.
    fn health<'a>(
        &'a self,
        authorization: Option<&'a HeaderValue>,
    ) -> BoxFuture<'a, Option<StatusCode>>;
}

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

/// Why a request got no response.
#[derive(Debug, Error)]
pub enum ExchangeError {
    /// The path is not valid in a URL. Nothing was sent.
    #[error(transparent)]
    Invalid(http::Error),
    /// The connection failed. Nothing was sent.
    #[error(transparent)]
    Connect(ConnectError),
    /// Connecting took longer than this time. Nothing was sent.
    #[error("no connection within {0:?}")]
    ConnectTimeout(Duration),
    /// The new connection ended before the request was sent.
    #[error(transparent)]
    Closed(io::Error),
    /// The node may have got the request.
    #[error("{0}")]
    NoResponse(String),
}

/// Why there is no connection. Nothing was sent.
#[derive(Debug, Error)]
pub enum ConnectError {
    /// Nothing listens there, or the address is not reachable.
    #[error("cannot connect: {0}")]
    Refused(io::Error),
    /// The server may not receive a credential.
    #[error("did not send the credential: {0}")]
    UntrustedServer(String),
    /// The server is not the expected node.
    #[error("TLS handshake failed: {0}")]
    Tls(io::Error),
}

/// The value of the header `Authorization`.
pub(crate) fn authorization(secret: &str) -> Result<HeaderValue, SendError> {
    let value = HeaderValue::from_str(&format!("Bearer {secret}"));
    let mut value =
        value.map_err(|error| SendError::Exchange(ExchangeError::Invalid(error.into())))?;
    value.set_sensitive(true);
    Ok(value)
}
