//! Lets a request wait for a daemon that restarts.

use std::time::Duration;

use hivemind_api::model::ApiErrorKind;
use tokio::time::{Instant, sleep};

use super::http_client::HttpClient;
use crate::renewals::DEFAULT_TTL;
use crate::request::ApiRequest;
use crate::{Access, ClientError, RETRY_DELAY, RegionClient};

impl HttpClient {
    /// For a request that needs a lock. After an outage, it should either succeed or find that lock
    /// lost.
    pub(crate) fn for_leader(&self) -> Self {
        HttpClient {
            restart_wait: DEFAULT_TTL,
            waits_for_quorum: true,
            ..self.clone()
        }
    }
}

impl RegionClient {
    /// For a caller that retries in a loop of its own, which has a deadline or can be stopped.
    pub(crate) fn without_restart_wait(&self) -> Self {
        let mut client = self.clone();
        if let Access::Http(http) = &mut client.access {
            http.restart_wait = Duration::ZERO;
        }
        client
    }
}

/// The wait of one request.
pub(super) struct RestartWait<'a> {
    client: &'a HttpClient,
    until: Instant,
    is_waiting: bool,
}

impl<'a> RestartWait<'a> {
    pub(super) fn new(client: &'a HttpClient, request: &ApiRequest) -> Self {
        RestartWait {
            client,
            // An attempt that has timed out has used up the time.
            until: Instant::now() + request.wait + client.restart_wait,
            is_waiting: client.waits_for_quorum,
        }
    }

    /// Waits until the next attempt is due. If there is none, returns the error of the request.
    /// Only attempts that have changed nothing are repeated.
    pub(super) async fn retry_after(&mut self, error: ClientError) -> Result<(), ClientError> {
        let error = match error {
            ClientError::Unreachable { .. } => {
                self.is_waiting = true;
                error
            }
            _ if is_not_ready(&error) => {
                self.is_waiting = true;
                ClientError::Unavailable
            }
            // A node that has just returned may not have found its quorum yet.
            ClientError::Unavailable => error,
            _ => return Err(error),
        };
        let now = Instant::now();
        self.until = self.until.min(now + self.client.restart_wait);
        if !self.is_waiting || !self.client.has_answered() || now + RETRY_DELAY >= self.until {
            return Err(error);
        }
        sleep(RETRY_DELAY).await;
        Ok(())
    }
}

/// Whether the node listens, but cannot serve yet. Callers get [`ClientError::Unavailable`].
pub(super) fn is_not_ready(error: &ClientError) -> bool {
    matches!(error, ClientError::Rejected(problem) if problem.error_kind() == Some(ApiErrorKind::Unavailable))
}
