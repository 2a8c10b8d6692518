//! The steps for every request: rate limit, header limits, `Host` and `Origin` checks, routing,
//! response headers, counters and log.

mod role_requests;
mod route_table;
pub(crate) mod router;
mod stray_body;

use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderName, HeaderValue, Method, Request, Version, header};
use axum::response::{IntoResponse as _, Response};
use hivemind_api::Anonymous;
use hivemind_api::model::ApiErrorKind;
use hivemind_client::internal::RoleApi;
use hivemind_services::web_hooks::REVISION_HEADER;
use hyper::body::Incoming;

use self::router::Router;
use crate::api_error::ApiError;
use crate::auth::authorization::{PresentedCredential, bearer};
use crate::auth::origin_check;
use crate::client_addr::ClientAddr;
use crate::limits::header_limits;
use crate::limits::open_connections::{OpenConnection, Phase};
use crate::request::body::{self, Upload};
use crate::request::connection_slot::ConnectionSlot;
use crate::request::context::accepts;
use crate::request::event_stream;
use crate::request::response::{EVENT_STREAM_TYPE, EndsConnection};
use crate::request_log::{ChangeMark, RequestLog};
use crate::state::AppState;
use crate::state::request_id::REQUEST_ID;

/// Tells clients how long a connection may be idle.
const KEEP_ALIVE: &str = "timeout=75";
/// The real limit is longer, because a request that was sent in time may be on its way.
pub(crate) const IDLE_TIMEOUT: Duration = Duration::from_secs(77);

/// What a listener serves.
#[derive(Clone)]
pub(crate) enum Api {
    Own(Arc<Router>),
    /// Only metrics and health checks, for any client.
    Metrics(Arc<Router>),
    OfRole(Arc<Box<dyn RoleApi>>),
}

/// What the pipeline shares with the router, or with the API of a role, during one request.
pub(crate) struct Exchange<'a> {
    app: &'a Arc<AppState>,
    slot: &'a Arc<ConnectionSlot>,
    client: ClientAddr,
    upload: Upload,
    change: ChangeMark,
}

/// Handles the requests of a connection.
pub(crate) struct RequestPipeline {
    app: Arc<AppState>,
    api: Api,
    slot: Arc<ConnectionSlot>,
    /// Whether the connection must use TLS but does not.
    is_plaintext: bool,
}

impl RequestPipeline {
    pub(crate) fn new(app: Arc<AppState>, api: Api, slot: Arc<ConnectionSlot>) -> Self {
        RequestPipeline {
            app,
            api,
            slot,
            is_plaintext: false,
        }
    }

    /// A pipeline that responds to every request with the problem that TLS is required.
    pub(crate) fn reject_plaintext(self) -> Self {
        RequestPipeline {
            is_plaintext: true,
            ..self
        }
    }

    pub(crate) fn app(&self) -> &Arc<AppState> {
        &self.app
    }

    /// The client of a TLS listener, if it may use plain HTTP at the address `local`. A wildcard
    /// listener also gets the connections to loopback and to the addresses for plain HTTP.
    pub(crate) fn plain_client(&self, client: SocketAddr, local: SocketAddr) -> Option<ClientAddr> {
        if !matches!(self.api, Api::Own(_)) {
            None
        } else if self.app.settings.plaintext.contains(&local) {
            Some(ClientAddr::Plaintext(client))
        } else {
            Some(ClientAddr::Tcp(client))
                .filter(|client| self.app.has_plain_loopback && client.is_loopback())
        }
    }

    pub(crate) fn connection(&self) -> &Arc<OpenConnection> {
        &self.slot.connection
    }

    /// Handles one request.
    ///
    /// hyper copies the future for each request. As an `async fn`, it would reserve space for the
    /// request three times.
    pub(crate) fn handle(
        &self,
        client: ClientAddr,
        request: Request<Incoming>,
    ) -> impl Future<Output = Result<Response, Infallible>> {
        self.slot.connection.set_phase(Phase::Handling);
        // The request before this one may have been an event stream.
        self.slot.end_stream();
        let refusal = self.check(client, &request).err().map(Box::new);
        let (mut head, body) = request.into_parts();
        async move { Ok(self.respond(client, refusal, &mut head, body).await) }
    }

    async fn respond(
        &self,
        client: ClientAddr,
        refusal: Option<Box<ApiError>>,
        head: &mut Parts,
        body: Incoming,
    ) -> Response {
        let id_header = self.app.request_ids.id_of(&head.headers);
        let id = id_header
            .to_str()
            .expect("request ids have only valid characters");
        let method = head.method.clone();
        let exchange = Exchange {
            app: &self.app,
            slot: &self.slot,
            client,
            upload: Upload::of(&body),
            change: ChangeMark::default(),
        };
        let credential = self.identify(head);
        let over_limit = self.check_rate(client, credential.as_ref(), head).err();
        let refusal = over_limit.map(Box::new).or(refusal);
        let log = RequestLog::begin(id, client, credential.as_ref(), &exchange.change, head);
        let may_continue = allows_keep_alive(head);
        let reconnection = event_stream::reconnection(&method, &head.headers);
        let mut response = match refusal {
            None => self.route(&exchange, credential.as_ref(), head, body).await,
            Some(error) => ApiError::into_response(*error),
        };
        if let Some(error) = response.extensions_mut().remove::<ApiError>() {
            response = match &self.api {
                Api::Own(_) | Api::Metrics(_) => {
                    let stream = reconnection
                        .and_then(|position| event_stream::try_again(&error, &position));
                    stream.unwrap_or_else(|| error.write_to(response, id))
                }
                Api::OfRole(api) => {
                    let mut refusal = api.refusal(error.status(), &error.detail).map(Body::from);
                    refusal.headers_mut().extend(
                        error
                            .retry_after
                            .map(|seconds| (header::RETRY_AFTER, HeaderValue::from(seconds))),
                    );
                    refusal
                }
            };
        }
        let ends_connection =
            method == Method::HEAD && response.extensions().get::<EndsConnection>().is_some();
        let headers = response.headers_mut();
        if ends_connection {
            headers.remove(header::CONTENT_LENGTH);
        }
        if ends_connection || !exchange.upload.is_complete() {
            headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
        } else if may_continue {
            headers.insert(header::CONNECTION, HeaderValue::from_static("keep-alive"));
            headers.insert(
                const { HeaderName::from_static("keep-alive") },
                HeaderValue::from_static(KEEP_ALIVE),
            );
        }
        self.count(&method, &response, &log);
        log.finish(response.status());
        add_common_headers(response.headers_mut(), id_header);
        if body::size(&response).is_some() {
            self.slot.connection.set_phase(Phase::Answered);
            self.slot.end_stream();
        }
        response
    }

    /// Adds a response to the metrics.
    fn count(&self, method: &Method, response: &Response, log: &RequestLog<'_>) {
        self.app.counters.count_response(response.status().as_u16());
        // The duration of a wait says nothing about the speed of the node.
        if !log.asks_to_wait() {
            let counters = &self.app.counters;
            let latencies = if method.is_safe() {
                &counters.reads
            } else {
                &counters.writes
            };
            latencies.record(log.elapsed());
        }
    }

    /// Finds the credential of a request, and notes its use.
    fn identify(&self, head: &Parts) -> Option<PresentedCredential> {
        let of_role = match &self.api {
            Api::Own(_) | Api::Metrics(_) => None,
            Api::OfRole(api) => api.secret(head),
        };
        let secret = of_role.as_deref().or_else(|| bearer(&head.headers))?;
        let credential = PresentedCredential::find(&self.app.handle, secret)?;
        if credential.status.is_valid() {
            self.app
                .credential_uses
                .note(credential.hash, &self.app.handle);
        }
        Some(credential)
    }

    /// Whether a request has a valid credential, or comes from where it needs none.
    fn is_trusted(
        &self,
        client: ClientAddr,
        credential: Option<&PresentedCredential>,
        headers: &HeaderMap,
    ) -> bool {
        if is_local(client, headers) || credential.is_some_and(|found| found.status.is_valid()) {
            return true;
        }
        match (&self.api, client) {
            (_, ClientAddr::Unix(_)) | (Api::OfRole(_), ClientAddr::Plaintext(_)) => true,
            (Api::Own(_), _) => {
                !headers.contains_key(header::AUTHORIZATION)
                    && self.app.anonymous(client, headers).0 != Anonymous::None
            }
            (Api::Metrics(_) | Api::OfRole(_), _) => false,
        }
    }

    /// Applies the rate limit, and notes whether the client is trusted.
    fn check_rate(
        &self,
        client: ClientAddr,
        credential: Option<&PresentedCredential>,
        head: &Parts,
    ) -> Result<(), ApiError> {
        let is_trusted = self.is_trusted(client, credential, &head.headers);
        if is_trusted {
            self.slot.connection.trust();
        }
        let is_exempt = if self.app.settings.limits.has_rate_limit() {
            // After a change, all watchers ask again at once. The clients of a role expect no rate
            // limit.
            is_local(client, &head.headers)
                && (matches!(self.api, Api::OfRole(_)) || is_watch(head))
        } else {
            is_trusted
        };
        if is_exempt {
            return Ok(());
        }
        self.app.check_rate(client)
    }

    fn check(&self, client: ClientAddr, request: &Request<Incoming>) -> Result<(), ApiError> {
        if self.is_plaintext {
            let detail = "this port requires TLS, and the request was sent in plaintext with any credential in it; use https:// and the cluster's CA certificate";
            return Err(ApiError::bad_request(detail));
        }
        header_limits::check(request, &self.app.settings.limits)?;
        // The node that delivers a hook knows only its own ports. A notification must not write
        // with the permissions of that node's address.
        if request.headers().contains_key(REVISION_HEADER)
            && request.headers().contains_key("webhook-id")
        {
            return Err(ApiError::new(
                ApiErrorKind::Forbidden,
                "a webhook cannot call hivemind; use the port of your application",
            ));
        }
        // Prometheus may know this host by any name, which a file for all hosts cannot list.
        if matches!(self.api, Api::Metrics(_)) {
            return Ok(());
        }
        let settings = &self.app.settings;
        let is_of_role = matches!(self.api, Api::OfRole(_));
        // With TLS and without anonymous access, a foreign web page cannot read anything.
        let is_anonymous_loopback = client.is_loopback()
            && (is_of_role || settings.tls.is_none() || settings.anonymous != Anonymous::None);
        if is_anonymous_loopback || matches!(client, ClientAddr::Plaintext(_)) {
            origin_check::check(request, &self.app.own_hosts)?;
        }
        Ok(())
    }

    async fn route(
        &self,
        exchange: &Exchange<'_>,
        credential: Option<&PresentedCredential>,
        head: &mut Parts,
        body: Incoming,
    ) -> Response {
        let router = match &self.api {
            Api::Own(router) | Api::Metrics(router) => router,
            Api::OfRole(api) => {
                return Box::pin(role_requests::handle(
                    &***api, exchange, credential, head, body,
                ))
                .await
                .into_response();
            }
        };
        #[cfg(feature = "console")]
        if matches!(self.api, Api::Own(_))
            && let Some(file) = hivemind_console::respond(
                &head.method,
                head.uri.path(),
                accepts(&head.headers, "text/html"),
            )
        {
            return file.map(Body::from);
        }
        router.respond(exchange, head, body).await
    }
}

/// Whether the client may send another request on this connection.
fn allows_keep_alive(head: &Parts) -> bool {
    let says_close = |value: &HeaderValue| {
        value
            .as_bytes()
            .windows(5)
            .any(|word| word.eq_ignore_ascii_case(b"close"))
    };
    head.version == Version::HTTP_11
        && !head
            .headers
            .get_all(header::CONNECTION)
            .iter()
            .any(says_close)
}

fn add_common_headers(headers: &mut HeaderMap, id_header: HeaderValue) {
    // A response that another member has sent keeps its id, which is in its body and in the log
    // of that member.
    headers.entry(REQUEST_ID).or_insert(id_header);
    headers.insert(
        header::X_CONTENT_TYPE_OPTIONS,
        HeaderValue::from_static("nosniff"),
    );
    headers.insert(
        const { HeaderName::from_static("referrer-policy") },
        HeaderValue::from_static("no-referrer"),
    );
    headers
        .entry(header::CACHE_CONTROL)
        .or_insert(HeaderValue::from_static("no-store"));
}

/// Whether a request comes from this machine, and not through a proxy on it.
fn is_local(client: ClientAddr, headers: &HeaderMap) -> bool {
    client.is_loopback() && !origin_check::is_forwarded(headers)
}

/// Whether a request only reads, and asks for an event stream or to wait.
fn is_watch(head: &Parts) -> bool {
    let waits = head.uri.query().is_some_and(|query| {
        query
            .split('&')
            .any(|parameter| parameter.starts_with("wait="))
    });
    head.method == Method::GET && (waits || accepts(&head.headers, EVENT_STREAM_TYPE))
}
