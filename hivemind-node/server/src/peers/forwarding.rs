//! Forwards a request to a member that can handle it.
//!
//! Every command should work on every host. But most hosts know only part of the cluster, and many
//! changes need a voter. So a route can name a [`Responder`], and this node acts as a reverse proxy
//! for it, through a tunnel to such a member. The router tries these cases in order:
//!
//! 1. A read goes to the responder if the client wants the complete list or an event stream. If
//!    that fails, this node responds with what it knows.
//! 2. A spare voter, which is eligible but not in the Raft group, sends a change straight to a
//!    voter.
//! 3. Otherwise the local handler runs. If it refuses with a conflict or "not found", and this node
//!    is not a responder, the request goes to a voter.
//!
//! Forwarding grants no permission. The other member checks the client's credential itself, and
//! without one it only shows the lists that each member may read anyway. It never forwards again,
//! so there are no loops.
//!
//! A change is forwarded at most once. Several members may be tried while the tunnel opens, because
//! no request has been sent yet. After that, a failure is reported as "outcome unknown".

use std::fmt::Display;
use std::net::SocketAddr;
use std::time::Duration;

use axum::body::Body;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Request, StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Response};
use hivemind_api::PREFER_COMPLETE;
use hivemind_api::model::ApiErrorKind;
use hivemind_client::internal::EventSource;
use hivemind_core::wire::access::Right;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_runtime::Tunnel;
use hyper::body::Incoming;
use serde_json::value::RawValue;
use tokio::time::timeout;

use super::call::{CallError, connect, describe_peer, exchange, successful_body};
use super::selection::{is_sufficient, responders};
use crate::api_error::ApiError;
use crate::client_addr::ClientAddr;
use crate::operation::{Operation, Responder, ResponseBody};
use crate::request::context::{RequestContext, SITE};
use crate::request::event_stream::{self, Closed, EventStreamWriter};
use crate::request::response::EVENT_STREAM_TYPE;

/// The number of members that a request tries to reach.
const ATTEMPTS: usize = 3;
/// The other member gets this much more time than a request has, so that its own error arrives.
const GRACE: Duration = Duration::from_secs(2);
/// The time for the first bytes of a backup.
const FILE_TIMEOUT: Duration = Duration::from_mins(10);
/// Headers that concern only one connection, or the node that the client has chosen.
const HOP_HEADERS: [HeaderName; 9] = [
    SITE,
    header::AUTHORIZATION,
    header::CONNECTION,
    header::COOKIE,
    header::DATE,
    header::EXPECT,
    header::TRANSFER_ENCODING,
    header::UPGRADE,
    HeaderName::from_static("keep-alive"),
];

/// A request that may be passed on.
pub(crate) struct Forwardable {
    operation: &'static Operation,
    responder: Responder,
    method: Method,
    uri: Uri,
}

impl Forwardable {
    pub(crate) fn new(
        operation: &'static Operation,
        client: ClientAddr,
        method: &Method,
        uri: &Uri,
    ) -> Option<Self> {
        let responder = operation.responder.filter(|responder| {
            !matches!(client, ClientAddr::Member(_))
                && !matches!(responder, Responder::KeepsJournal | Responder::Listener)
        })?;
        Some(Forwardable {
            operation,
            responder,
            method: method.clone(),
            uri: uri.clone(),
        })
    }

    fn is_open_to_members(&self) -> bool {
        self.operation.right == Some(Right::Read)
    }

    /// Reads a list at a member that knows more of it, if the client wants all. `None`: this node
    /// responds with what it knows.
    pub(crate) async fn forward_read(&self, request: &RequestContext) -> Option<Response> {
        let prefers_complete = request
            .headers
            .get_all(PREFER_COMPLETE.0)
            .iter()
            .any(|value| value == PREFER_COMPLETE.1);
        if !self.is_open_to_members()
            || self.method != Method::GET
            || !(prefers_complete || request.wants_stream())
        {
            return None;
        }
        let tunnel = tunnel_for_read(request, self.responder).await?;
        let peer = tunnel.peer;
        let log = |error: &CallError| log_failed_read(request, peer, error);
        let response = self
            .send(request, tunnel, None)
            .await
            .inspect_err(log)
            .ok()?;
        match response.status() {
            StatusCode::OK if request.wants_stream() && self.operation.stream.is_some() => {
                let (head, body) = response.into_parts();
                let stream = event_stream::start(request, |writer| {
                    Box::pin(relay_events(writer, EventSource::new(body)))
                });
                Some(stream.map_or_else(ApiError::into_response, |mut stream| {
                    stream
                        .headers_mut()
                        .extend(without_hop_headers(head.headers));
                    stream
                }))
            }
            StatusCode::OK | StatusCode::NOT_FOUND => Some(relay(response)),
            status => {
                log(&CallError::Status(status));
                None
            }
        }
    }

    /// Sends a change to a voter, if this node is a spare voter and the change is not about itself.
    /// `None`: this node tries it first.
    ///
    /// A spare voter can become a learner at any time. If one of its own proposals got no response,
    /// a later refusal proves nothing, and the outcome would stay unknown.
    pub(crate) async fn forward_from_spare_voter(
        &self,
        request: &RequestContext,
    ) -> Option<Response> {
        if self.is_open_to_members() || self.method.is_safe() {
            return None;
        }
        let credential = request.headers.get(header::AUTHORIZATION)?;
        let view = request.app.handle.view()?;
        let own = view.member(view.node)?;
        let is_spare =
            own.voter_eligible && !view.cluster_state.raft_members().contains_key(&own.node);
        // A member needs no voter's permissions for itself. Without a quorum, it refuses a change
        // at once.
        if !is_spare || request.path_parameter(0) == own.name.as_str() || view.condition.degraded {
            return None;
        }
        Some(self.send_to_voter(request, credential).await)
    }

    /// Sends the request to a voter, with the credential of the client, if this node has refused it
    /// and is not a voter.
    pub(crate) async fn forward_if_refused(
        &self,
        request: &RequestContext,
        own: Response,
    ) -> Response {
        let is_refused = own.extensions().get::<ApiError>().is_some_and(|error| {
            matches!(error.kind, ApiErrorKind::Conflict | ApiErrorKind::NotFound)
        });
        let is_responder = request
            .app
            .handle
            .view()
            .is_none_or(|view| is_sufficient(self.responder, &view));
        if !is_refused || self.is_open_to_members() || is_responder {
            return own;
        }
        let Some(credential) = request.headers.get(header::AUTHORIZATION) else {
            return own;
        };
        self.send_to_voter(request, credential).await
    }

    async fn send_to_voter(&self, request: &RequestContext, credential: &HeaderValue) -> Response {
        let operation = self.operation.id;
        let tunnel = match open_tunnel(request, self.responder).await {
            Ok(Some(tunnel)) => tunnel,
            Ok(None) => return no_voter("the voters have just changed"),
            Err(error) => {
                tracing::warn!(operation, %error, "cannot forward a request to a voter");
                return no_voter(error);
            }
        };
        let peer = tunnel.peer;
        let error = match self.send(request, tunnel, Some(credential)).await {
            Ok(response) => return relay(response),
            Err(error) => error,
        };
        let peer = describe_peer(&request.app.handle, peer);
        tracing::warn!(operation, %peer, %error, "a voter did not respond to a forwarded request");
        let cause = format!("the voter {peer} did not answer: {error}");
        if self.method.is_safe() {
            ApiError::new(ApiErrorKind::NoQuorum, format!("{cause}; try again")).into_response()
        } else {
            let detail = format!(
                "the outcome is unknown, because {cause}; check the state before you try again"
            );
            ApiError::outcome_unknown(detail).into_response()
        }
    }

    async fn send(
        &self,
        request: &RequestContext,
        tunnel: Tunnel,
        credential: Option<&HeaderValue>,
    ) -> Result<Response<Incoming>, CallError> {
        let mut message = Request::new(Body::from(request.body.clone()));
        *message.method_mut() = self.method.clone();
        let view = request.app.handle.view().ok_or(CallError::NoView)?;
        *message.uri_mut() = self.uri.clone();
        let headers = message.headers_mut();
        *headers = without_hop_headers(request.headers.clone());
        headers.extend(
            view.site()
                .and_then(|site| HeaderValue::from_str(site).ok())
                .map(|site| (SITE, site)),
        );
        // The body may have been converted to UTF-8.
        headers.remove(header::CONTENT_LENGTH);
        headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
        headers.extend(credential.map(|credential| (header::AUTHORIZATION, credential.clone())));
        let is_file = matches!(self.operation.response, ResponseBody::Text(_));
        let limit = if is_file {
            FILE_TIMEOUT
        } else {
            request.app.settings.limits.request_timeout + GRACE
        };
        timeout(limit, exchange(tunnel, message))
            .await
            .unwrap_or(Err(CallError::Timeout(limit)))
    }
}

/// The response if no voter has received the request.
fn no_voter(cause: impl Display) -> Response {
    let detail = format!(
        "this needs a voter, and none has accepted the request from this node: {cause}; check `hivemind voters`, or run the command on a voter"
    );
    ApiError::new(ApiErrorKind::NoQuorum, detail)
        .retry_after(1)
        .into_response()
}

/// Opens a tunnel to a responder. `None` if this node is one, or if a member has forwarded the
/// request already.
async fn open_tunnel(
    request: &RequestContext,
    responder: Responder,
) -> Result<Option<Tunnel>, CallError> {
    let node = &request.app.handle;
    let view = node.view().ok_or(CallError::NoView)?;
    if is_sufficient(responder, &view) || matches!(request.client, ClientAddr::Member(_)) {
        return Ok(None);
    }
    let mut members = responders(responder, &view);
    // A tunnel reuses any connection that it has, but only a member of the own site still responds
    // when the site is partitioned.
    let is_near = |member: &&&MemberInfo| {
        view.site().is_some() && member.site() == view.site() && view.is_reachable(member.node)
    };
    let others = members.split_off(members.iter().take_while(is_near).count());
    if members.is_empty() {
        return connect(node, &others, ATTEMPTS).await.map(Some);
    }
    let near_error = match connect(node, &members, ATTEMPTS).await {
        Ok(tunnel) => return Ok(Some(tunnel)),
        Err(error) if others.is_empty() => return Err(error),
        Err(error) => error,
    };
    match connect(node, &others, ATTEMPTS).await {
        Ok(tunnel) => Ok(Some(tunnel)),
        Err(error) => Err(CallError::Connect(format!("{near_error}; {error}"))),
    }
}

/// Like [`open_tunnel`], for a read that falls back to local data. A failure is only logged.
async fn tunnel_for_read(request: &RequestContext, responder: Responder) -> Option<Tunnel> {
    open_tunnel(request, responder)
        .await
        .inspect_err(|error| tracing::debug!(%error, "cannot forward a read; using local data"))
        .ok()?
}

fn log_failed_read(request: &RequestContext, peer: SocketAddr, error: &CallError) {
    tracing::debug!(
        peer = %describe_peer(&request.app.handle, peer),
        %error,
        "a forwarded read has failed; using local data"
    );
}

/// Opens an event stream at another member, without a credential. `None` as for [`open_tunnel`],
/// and after a failure, which is logged.
pub(crate) async fn open_event_stream(
    request: &RequestContext,
    responder: Responder,
    path: &str,
) -> Option<EventSource> {
    let message = Request::get(path)
        .header(header::ACCEPT, EVENT_STREAM_TYPE)
        .body(Body::empty())
        .ok()?;
    let tunnel = tunnel_for_read(request, responder).await?;
    let peer = tunnel.peer;
    match exchange(tunnel, message).await.and_then(successful_body) {
        Ok(body) => Some(EventSource::new(body)),
        Err(error) => {
            log_failed_read(request, peer, &error);
            None
        }
    }
}

fn without_hop_headers(mut headers: HeaderMap) -> HeaderMap {
    HOP_HEADERS
        .iter()
        .for_each(|name| drop(headers.remove(name)));
    headers
}

/// The response of the other member. Its body passes through in small parts.
fn relay(response: Response<Incoming>) -> Response {
    let (head, body) = response.into_parts();
    let mut response = Response::new(Body::new(body));
    *response.status_mut() = head.status;
    *response.headers_mut() = without_hop_headers(head.headers);
    response
}

/// Sends each event again, so that the limits of this node, its credentials and its stop apply to
/// the stream.
async fn relay_events(
    mut writer: EventStreamWriter,
    mut events: EventSource,
) -> Result<(), Closed> {
    while let Some(event) = writer.wait_for(events.next()).await? {
        match RawValue::from_string(event.data) {
            Ok(data) => writer.send(&event.name, &event.id, &data).await?,
            Err(_) => writer.send_position(&event.id).await?,
        }
    }
    Ok(())
}
