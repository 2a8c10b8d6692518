//! Chooses the node for each request of an [`HttpClient`], and retries changes whose response is
//! lost.

use std::io::ErrorKind;
use std::sync::atomic::Ordering;
use std::time::Duration;

use hivemind_api::model::ApiErrorKind;
use hivemind_api::registry;
use http::{HeaderMap, Method, StatusCode};
use serde::de::DeserializeOwned;
use tokio::time::{sleep, timeout};

use super::http_client::{HttpClient, parse};
use super::restart_wait::{RestartWait, is_not_ready};
use super::server::{ApiResponse, ConnectError, ExchangeError, SendError};
use crate::request::ApiRequest;
use crate::retry_policy::Attempts;
use crate::{ClientError, WRITE_REPETITION};

/// The time between two checks of a node whose response is missing, and the time that it has for
/// each.
const PROBE_TIME: Duration = Duration::from_secs(3);
const SOCKET_DENIED: &str = "permission denied; only root, the daemon's user and the group of the socket may use it; use sudo, or a URL and a credential";

impl HttpClient {
    /// Sends any request of the API, and parses the JSON of its response. A change is sent only
    /// once, unless it certainly did not arrive.
    ///
    /// # Errors
    /// [`ClientError`].
    #[doc(hidden)]
    pub async fn call<T: DeserializeOwned>(&self, request: &ApiRequest) -> Result<T, ClientError> {
        parse(&self.send(request).await?)
    }

    pub(crate) async fn send(&self, request: &ApiRequest) -> Result<ApiResponse, ClientError> {
        self.send_to_any(request).await.1
    }

    /// Sends a change to the first node, and to no other.
    pub(crate) async fn send_to_first(
        &self,
        request: &ApiRequest,
    ) -> Result<ApiResponse, ClientError> {
        let mut restart = RestartWait::new(self, request);
        loop {
            match self.exchange(0, request).await {
                Ok(response) => return Ok(response),
                Err(error) => restart.retry_after(error).await?,
            }
        }
    }

    /// Sends a change that a node recognizes by its `Idempotency-Key`, or whose retry does no harm.
    pub(crate) async fn send_until_decided(
        &self,
        request: &ApiRequest,
    ) -> Result<ApiResponse, ClientError> {
        let mut attempts = Attempts::new(WRITE_REPETITION);
        let (mut number, mut result) = self.send_to_any(request).await;
        while let Err(error) = result {
            attempts.retry_after(error).await?;
            if self.is_one_sender() {
                number = self.after(number);
            }
            result = self.send_to(number, request).await;
        }
        result
    }

    /// Whether all nodes take this client for the same one. Without a credential, a local client is
    /// a user of that node's host.
    fn is_one_sender(&self) -> bool {
        let is_remote = |host: &str| {
            registry::Endpoint::parse(host).is_some_and(|endpoint| !endpoint.is_local())
        };
        self.authorization.is_some()
            || self
                .servers
                .iter()
                .all(|server| server.host().is_some_and(is_remote))
    }

    /// Sends a request to the first node that responds. Also returns the number of that node.
    async fn send_to_any(&self, request: &ApiRequest) -> (usize, Result<ApiResponse, ClientError>) {
        let mut restart = RestartWait::new(self, request);
        loop {
            let (number, error) = match self.try_each_node(request).await {
                (number, Ok(response)) => return (number, Ok(response)),
                (number, Err(error)) => (number, error),
            };
            if let Err(error) = restart.retry_after(error).await {
                return (number, Err(error));
            }
        }
    }

    async fn try_each_node(
        &self,
        request: &ApiRequest,
    ) -> (usize, Result<ApiResponse, ClientError>) {
        let mut number = self.preferred.number();
        let mut failure = None;
        for _ in 0..self.servers.len() {
            match self.send_to(number, request).await {
                // Another node may have a connection to the voters. Nothing was changed.
                Err(error) if error == ClientError::Unavailable || is_not_ready(&error) => {
                    failure = Some(error)
                }
                // A node that has responded knows more about the cause.
                Err(error @ ClientError::Unreachable { .. }) => {
                    failure = failure
                        .filter(|failure| !matches!(failure, ClientError::Unreachable { .. }))
                        .or(Some(error));
                }
                result => return (number, result),
            }
            number = self.after(number);
        }
        (number, Err(failure.expect("a client has an endpoint")))
    }

    async fn send_to(
        &self,
        number: usize,
        request: &ApiRequest,
    ) -> Result<ApiResponse, ClientError> {
        let can_move =
            self.servers.len() > 1 && (request.method == Method::GET || self.is_one_sender());
        // A long poll is silent by design, so its cancellation is not a failure.
        let _open = (self.servers.len() > 1 && request.wait.is_zero())
            .then(|| self.preferred.begin_call(number, self.after(number)));
        let result = tokio::select! {
            biased;
            result = self.exchange(number, request) => result,
            // Boxed, because its state would double that of each request.
            () = async { Box::pin(self.until_silent(number)).await }, if can_move => Err(self.lost(number, request, "it does not answer".to_owned())),
        };
        let is_useful = match &result {
            Ok(response) => !waits_in_vain(request, &response.headers),
            Err(error) if is_not_ready(error) => false,
            Err(error) => !matches!(
                error,
                ClientError::Unavailable
                    | ClientError::OutcomeUnknown
                    | ClientError::Unreachable { .. }
            ),
        };
        if is_useful {
            self.preferred.on_response(number);
        } else {
            self.leave(number);
        }
        result
    }

    async fn exchange(
        &self,
        number: usize,
        request: &ApiRequest,
    ) -> Result<ApiResponse, ClientError> {
        let server = &self.servers[number];
        let lost = |reason| self.lost(number, request, reason);
        let result = server.attempt(request, self.authorization.as_ref()).await;
        if matches!(result, Ok(_) | Err(SendError::Problem(_))) {
            self.has_answered.store(true, Ordering::Relaxed);
        }
        result.map_err(|error| match error {
            SendError::Exchange(ExchangeError::NoResponse(reason))
            | SendError::Unreadable { reason, .. } => lost(reason),
            SendError::Exchange(unsent) if self.is_socket_denied(&unsent) => {
                let detail = format!("{server}: {SOCKET_DENIED}");
                ClientError::rejected(ApiErrorKind::Forbidden, detail)
            }
            SendError::Exchange(unsent) => ClientError::Unreachable {
                node: server.to_string(),
                reason: unsent.to_string(),
            },
            SendError::Foreign(status) if status.is_server_error() => {
                lost(format!("status {status}"))
            }
            SendError::Foreign(_) => ClientError::Unsupported,
            SendError::Problem(problem) => match problem.error_kind() {
                Some(ApiErrorKind::NoQuorum) => ClientError::Unavailable,
                Some(ApiErrorKind::OutcomeUnknown) => {
                    lost(format!("status {}", StatusCode::GATEWAY_TIMEOUT))
                }
                Some(ApiErrorKind::TooMany) => ClientError::Busy,
                _ => ClientError::Rejected(problem),
            },
        })
    }

    /// Whether a node has ever responded. Until then, the addresses may be wrong.
    pub(crate) fn has_answered(&self) -> bool {
        self.has_answered.load(Ordering::Relaxed)
    }

    /// Whether this user may not open the daemon's socket, and has no other endpoint. A daemon that
    /// restarts sets the mode of its socket a moment later, so only a new client can tell.
    fn is_socket_denied(&self, error: &ExchangeError) -> bool {
        let ExchangeError::Connect(ConnectError::Refused(error)) = error else {
            return false;
        };
        error.kind() == ErrorKind::PermissionDenied
            && matches!(&*self.servers, [only] if only.host().is_none())
            && !self.has_answered()
    }

    /// The error if a request may have arrived, but has no response.
    fn lost(&self, number: usize, request: &ApiRequest, reason: String) -> ClientError {
        match request.method {
            Method::GET => ClientError::Unreachable {
                node: self.servers[number].to_string(),
                reason,
            },
            _ => ClientError::OutcomeUnknown,
        }
    }

    /// Ends when a node is silent while another one responds. If all are silent, the own link may
    /// only be slow.
    async fn until_silent(&self, number: usize) {
        loop {
            sleep(PROBE_TIME).await;
            if self.responds(number).await {
                continue;
            }
            for other in (0..self.servers.len()).filter(|other| *other != number) {
                if self.responds(other).await {
                    return;
                }
            }
        }
    }

    /// A refusal is a response, but the error of a proxy is not.
    async fn responds(&self, number: usize) -> bool {
        // Later requests use the connection, and it is checked only when it is opened for a
        // credential.
        let exchange = self.servers[number].health(self.authorization.as_ref());
        matches!(timeout(PROBE_TIME, exchange).await, Ok(Some(status)) if !status.is_server_error())
    }

    /// Runs a call of this client. If it takes longer than `limit`, and there are other nodes, ends
    /// it and turns to the next node.
    pub(crate) async fn or_next_node<T>(
        &self,
        limit: Duration,
        call: impl Future<Output = Result<T, ClientError>>,
    ) -> Result<T, ClientError> {
        if self.servers.len() == 1 {
            return call.await;
        }
        let number = self.preferred.number();
        timeout(limit, call).await.unwrap_or_else(|_| {
            self.leave(number);
            Err(ClientError::OutcomeUnknown)
        })
    }

    fn leave(&self, number: usize) {
        self.preferred.leave(number, self.after(number));
    }

    fn after(&self, number: usize) -> usize {
        (number + 1) % self.servers.len()
    }
}

/// Whether a reader has waited at a node that is partitioned from the voters, so that no change can
/// reach it there.
fn waits_in_vain(request: &ApiRequest, headers: &HeaderMap) -> bool {
    let is_global = !request.path.contains("region=");
    let is_degraded = headers
        .get("hivemind-degraded")
        .is_some_and(|value| value == "true");
    !request.wait.is_zero()
        && (headers.contains_key(hivemind_api::STALE_SINCE) || (is_global && is_degraded))
}
