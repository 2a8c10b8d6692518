//! The line of each request in the log. Changes and refusals go to the
//! [audit log](hivemind_runtime::audit).

use std::sync::OnceLock;
use std::time::Duration;

use axum::http::request::Parts;
use axum::http::{Method, StatusCode, Uri};
use hivemind_core::cluster_state::SecretStatus;
use hivemind_core::wire::access::Right;
use hivemind_runtime::audit;
use tokio::time::Instant;
use tracing::Level;

use crate::auth::authorization::PresentedCredential;
use crate::client_addr::ClientAddr;
use crate::operation::Operation;
use crate::state::member_metrics;

/// Longer paths are truncated in the log.
const MAX_LOGGED_PATH: usize = 128;
/// The stream with the syslog messages, which can include the log of this daemon.
const MESSAGES_PATH: &str = "/api/v1/streams/events/";

/// What a request may change.
#[derive(Clone, Copy)]
pub(super) enum Change {
    /// The cluster, or something else that needs the `admin` permission.
    Cluster,
    /// Records or services.
    Data,
}

/// Tells the log what a request may change. It is set before the handler runs. It counts only for
/// an unsafe method.
#[derive(Default)]
pub(super) struct ChangeMark(OnceLock<Change>);

impl ChangeMark {
    pub(super) fn set(&self, change: Change) {
        self.0.get_or_init(|| change);
    }

    pub(super) fn set_for(&self, operation: &Operation, is_dry_run: bool) {
        if is_dry_run {
            return;
        }
        match operation.right {
            Some(Right::Admin) => self.set(Change::Cluster),
            Some(Right::Read | Right::Write) => self.set(Change::Data),
            None => {}
        }
    }
}

/// Writes the line when it is dropped. So a change is also logged if its client disconnects before
/// the response.
pub(super) struct RequestLog<'a> {
    id: &'a str,
    client: ClientAddr,
    method: Method,
    /// Its query is not logged, because that may have a secret.
    uri: Uri,
    credential: Option<&'a PresentedCredential>,
    mark: Option<&'a ChangeMark>,
    start: Instant,
    status: Option<StatusCode>,
}

impl<'a> RequestLog<'a> {
    pub(super) fn begin(
        id: &'a str,
        client: ClientAddr,
        credential: Option<&'a PresentedCredential>,
        mark: &'a ChangeMark,
        head: &Parts,
    ) -> Self {
        RequestLog {
            id,
            client,
            method: head.method.clone(),
            uri: head.uri.clone(),
            credential,
            mark: (!head.method.is_safe()).then_some(mark),
            start: Instant::now(),
            status: None,
        }
    }

    pub(super) fn elapsed(&self) -> Duration {
        self.start.elapsed()
    }

    /// Whether the client has asked to wait for a change. Tools for Consul do so with `index`.
    pub(super) fn asks_to_wait(&self) -> bool {
        let mut parameters = self
            .uri
            .query()
            .unwrap_or_default()
            .split('&')
            .filter_map(|parameter| parameter.split_once('='));
        parameters
            .any(|(name, value)| matches!(name, "wait" | "index") && !matches!(value, "0" | "0s"))
    }

    /// Whether this is a successful step of a client that follows something. If that client reads
    /// the log, a line would cause its next request.
    fn is_routine(&self) -> bool {
        if !self
            .status
            .is_some_and(|status| status.is_success() || status == StatusCode::NOT_MODIFIED)
        {
            return false;
        }
        let path = self.uri.path();
        let in_messages = path.strip_prefix(MESSAGES_PATH);
        match self.method {
            Method::GET => {
                self.asks_to_wait()
                    || in_messages.is_some()
                    || matches!(path, "/metrics" | member_metrics::PATH)
            }
            // The readers of a consumer fetch and settle records with this method.
            Method::POST => in_messages.is_some_and(|rest| rest.starts_with("consumers/")),
            _ => false,
        }
    }

    pub(super) fn finish(mut self, status: StatusCode) {
        self.status = Some(status);
    }
}

impl Drop for RequestLog<'_> {
    fn drop(&mut self) {
        let path = self.uri.path();
        macro_rules! write_line {
            ($target:expr) => {
                write_line!($target, Level::INFO)
            };
            ($target:expr, $level:expr) => {
                tracing::event!(
                    target: $target,
                    $level,
                    id = %self.id,
                    client = %self.client,
                    method = %self.method,
                    path = &path[..path.floor_char_boundary(MAX_LOGGED_PATH)],
                    status = self.status.map(|status| status.as_u16()),
                    took_ms = u64::try_from(self.start.elapsed().as_millis()).unwrap_or(u64::MAX),
                    credential = self.credential.map(|credential| credential.label.as_str()),
                    credential_id = self.credential.map(|credential| tracing::field::display(credential.id)),
                    secret = self.credential.and_then(|credential| remark(credential.status)),
                    "http"
                )
            };
        }
        let is_refused = matches!(
            self.status,
            Some(
                StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN | StatusCode::MISDIRECTED_REQUEST
            )
        );
        // The rate limit counts each of these statements separately, so a flood of one kind cannot
        // displace another kind.
        match self.mark.and_then(|mark| mark.0.get()) {
            _ if self.is_routine() => write_line!(module_path!(), Level::DEBUG),
            _ if is_refused && self.credential.is_some() => write_line!(audit::REFUSAL),
            _ if is_refused => write_line!(audit::REFUSAL),
            Some(Change::Cluster) if self.status.is_some_and(|status| status.is_client_error()) => {
                write_line!(audit::CHANGE)
            }
            Some(Change::Cluster) => write_line!(audit::CHANGE),
            Some(Change::Data) if self.status.is_some_and(|status| status.is_client_error()) => {
                write_line!(audit::WRITE)
            }
            Some(Change::Data) => write_line!(audit::WRITE),
            None if self.status.is_some() => write_line!(module_path!()),
            None => {}
        }
    }
}

/// What the log says about a secret that is not the current one of a valid credential.
fn remark(status: SecretStatus) -> Option<&'static str> {
    match status {
        SecretStatus::Overlapping | SecretStatus::Replaced => Some("former"),
        SecretStatus::Expired => Some("expired"),
        _ => None,
    }
}
