//! Checks the credential, query and body of each request, and passes it to a handler in `routes/`.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::body::Body;
use axum::http::request::Parts;
use axum::http::{self, HeaderMap, header};
use axum::response::{IntoResponse as _, Response};
use hivemind_api::model::ApiErrorKind;
use hivemind_base::text_file;
use hivemind_core::regions::MAX_BODY_BYTES;
use hivemind_core::wire::access::Right;
use hyper::body::Incoming;
use tokio::time::Instant;

use super::route_table::{Found, RouteTable};
use super::{Exchange, stray_body};
use crate::api_error::ApiError;
use crate::auth::authorization::{self, AuthorizedCredential, NeededRight, PresentedCredential};
use crate::client_addr::ClientAddr;
use crate::limits::response_budget::Reservation;
use crate::operation::{BoundRoute, Method, Operation, RequestBody, Responder, Route};
use crate::peers::forwarding::Forwardable;
use crate::request::body::{self, check_length};
use crate::request::context::{RequestContext, bad_body, budget_exhausted};
use crate::request::response;
use crate::routes::{self, announcing, retries};
use crate::state::AppState;

/// The maximum size of a request with several records: 1 MiB, as for a command of a region.
const MAX_BATCH_BYTES: usize = 1 << 20;

/// The routes of a listener.
pub(crate) struct Router {
    routes: RouteTable,
    /// The text of the problem for other paths.
    no_route: &'static str,
}

impl Router {
    /// A router for all routes.
    pub(crate) fn of_api(app: &AppState) -> Self {
        let of_members = routes::security::use_reports::ROUTES
            .iter()
            .chain(routes::metrics::MEMBER_ROUTES);
        let of_lite: &[Route] = if app.lite.is_some() {
            routes::lite::ROUTES
        } else {
            &[]
        };
        Router {
            routes: RouteTable::new(routes::all().chain(of_members).chain(of_lite)),
            no_route: "this path does not exist; /openapi.json lists all paths",
        }
    }

    /// A router for the listener for metrics.
    pub(crate) fn of_metrics() -> Self {
        Router {
            routes: RouteTable::new(
                routes::metrics::OPEN_ROUTES
                    .iter()
                    .chain(routes::status::health::ROUTES),
            ),
            no_route: "this port has only /metrics, /healthz and /readyz; the API is at the address in `http.listen`",
        }
    }

    pub(crate) async fn respond(
        &self,
        exchange: &Exchange<'_>,
        head: &mut Parts,
        body: Incoming,
    ) -> Response {
        let is_head = head.method == http::Method::HEAD;
        let mut response = match self.routes.find(&head.method, head.uri.path()) {
            Found::Route(route, parameters) => handle(route, parameters, exchange, head, body)
                .await
                .into_response(),
            Found::OtherMethods(allowed) => {
                let error = ApiError::new(
                    ApiErrorKind::Method,
                    "this path supports only the methods in the header `Allow`",
                );
                let mut response = error.into_response();
                response.headers_mut().insert(header::ALLOW, allowed);
                response
            }
            Found::Nothing => ApiError::new(ApiErrorKind::NoRoute, self.no_route).into_response(),
        };
        // For other methods, hyper takes the length from the body.
        if is_head {
            if let Some(size) = body::size(&response) {
                response
                    .headers_mut()
                    .entry(header::CONTENT_LENGTH)
                    .or_insert(size.into());
            }
            *response.body_mut() = Body::empty();
        }
        response
    }
}

async fn handle(
    route: &'static Route,
    path_parameters: Option<Vec<String>>,
    exchange: &Exchange<'_>,
    parts: &mut Parts,
    body: Incoming,
) -> Result<Response, ApiError> {
    let Exchange {
        app, slot, client, ..
    } = *exchange;
    let reservation = Arc::new(Reservation::new(
        Arc::clone(&app.budget),
        Arc::clone(&slot.connection),
    ));
    let operation = &route.operation;
    let max_body = max_body_bytes(app, operation);
    check_length(&parts.headers, max_body)?;
    let (route, options) = route.bind(parts.uri.query().unwrap_or_default())?;
    if matches!(client, ClientAddr::Member(_)) && operation.responder.is_none() {
        return Err(ApiError::new(
            ApiErrorKind::Forbidden,
            "members cannot pass this request on; send it to the node that it concerns",
        ));
    }
    let forwardable = Forwardable::new(operation, client, &parts.method, &parts.uri);
    let credential = authorize(exchange, operation, &parts.headers, options.dry_run)?;
    exchange.change.set_for(operation, options.dry_run);
    let path_parameters = path_parameters
        .ok_or_else(|| ApiError::not_found("the name in the path is not valid UTF-8"))?;
    let (body, mut upload_turn) =
        body::read(slot, body, max_body, app.settings.limits.request_timeout).await?;
    // A long poll would keep other uploads waiting.
    upload_turn.take_if(|_| !options.wait.is_zero());
    let deadline = Instant::now() + app.settings.limits.request_timeout;
    exchange.upload.complete();
    let ignores_body = operation.body.is_none() && stray_body::check(operation, &parts.uri, &body)?;
    let body = match operation.body {
        Some(expected) => check_body(expected, &parts.headers, body)?,
        None => Vec::new(),
    };
    let retry = if operation.writes_records() {
        retries::identify(app, client, credential.as_ref(), parts, &body)?
    } else {
        None
    };
    let mut request = RequestContext {
        app: Arc::clone(app),
        client,
        slot: Arc::clone(slot),
        options,
        path_parameters,
        body,
        headers: std::mem::take(&mut parts.headers),
        is_read: operation.method == Method::Get,
        expected: None,
        retry,
        credential,
        deadline,
        stale_since: OnceLock::new(),
        reservation,
        needed_bytes: OnceLock::new(),
    };
    // The rare steps are boxed, because their state would make every request larger.
    if request.options.linearizable {
        Box::pin(request.wait_for_quorum()).await?;
    }
    // The metrics for voters need no permission, and say themselves what they lack.
    if matches!(operation.responder, Some(Responder::KnowsConfigs)) && operation.right.is_some() {
        Box::pin(request.wait_for_services()).await?;
    }
    let mut response = match forwardable {
        None => call_within_budget(&route, &mut request).await?,
        Some(forwardable) => Box::pin(call_or_forward(&route, &mut request, &forwardable)).await?,
    };
    if ignores_body {
        response::name_ignored(&mut response, "body");
    }
    // A read may have waited for minutes. The response to a change must not be withheld.
    if let Some(credential) = &request.credential
        && operation.method == Method::Get
    {
        credential.check_again(&request.app.handle)?;
    }
    Ok(response::with_stale_since(
        request.stale_since.get().copied(),
        body::count_until_sent(response, request.reservation),
    ))
}

fn max_body_bytes(app: &AppState, operation: &Operation) -> usize {
    app.settings.limits.body_bytes.max(match operation.body {
        None | Some(RequestBody::Json { .. }) => 0,
        Some(RequestBody::Batch(_)) => MAX_BATCH_BYTES,
        Some(RequestBody::Content | RequestBody::Entry(_)) => MAX_BODY_BYTES,
    })
}

/// Checks that the client may run `operation`. Returns its credential, if one was checked.
fn authorize(
    exchange: &Exchange<'_>,
    operation: &Operation,
    headers: &HeaderMap,
    is_dry_run: bool,
) -> Result<Option<AuthorizedCredential>, ApiError> {
    let Exchange { app, client, .. } = *exchange;
    let Some(right) = operation.right else {
        return Ok(None);
    };
    // Clients of the Unix socket have all permissions of the node, unless they use those of a
    // credential for records.
    let uses_credential =
        || operation.is_about_records && headers.contains_key(header::AUTHORIZATION);
    if matches!(client, ClientAddr::Unix(_)) && !uses_credential() {
        return Ok(None);
    }
    let needed = if operation.is_about_records {
        NeededRight::Records(right)
    } else if operation.is_for_monitoring {
        NeededRight::Monitoring
    } else if is_dry_run {
        // A dry run changes nothing, so `write` is enough.
        NeededRight::Cluster(right.min(Right::Write))
    } else {
        NeededRight::Cluster(right)
    };
    let find = |secret: &str| {
        // Without a view, the node knows no credentials. Report this instead of rejecting a valid
        // one.
        if app.handle.view().is_none() {
            app.view()?;
        }
        Ok(PresentedCredential::find(&app.handle, secret))
    };
    authorization::check(find, app.anonymous(client, headers), headers, needed)
}

async fn call_or_forward(
    route: &BoundRoute,
    request: &mut RequestContext,
    forwardable: &Forwardable,
) -> Result<Response, ApiError> {
    if let Some(response) = forwardable.forward_read(request).await {
        return Ok(response);
    }
    if let Some(response) = forwardable.forward_from_spare_voter(request).await {
        return Ok(response);
    }
    let own = call_within_budget(route, request).await?;
    Ok(forwardable.forward_if_refused(request, own).await)
}

/// Calls the handler. If the budget has no capacity for the response, waits and calls it again.
async fn call_within_budget(
    route: &BoundRoute,
    request: &mut RequestContext,
) -> Result<Response, ApiError> {
    let limits = request.app.settings.limits;
    loop {
        let answer = if route.operation.announces {
            Box::pin(announcing::call(route, request)).await
        } else {
            retries::call(route, request).await
        };
        let response = answer.unwrap_or_else(ApiError::into_response);
        let is_change = route.operation.method != Method::Get
            && route.operation.right == Some(Right::Admin)
            && !request.options.dry_run;
        if is_change && response.status().is_success() {
            routes::record_request(request, route.operation);
        }
        let size = body::size(&response).unwrap_or_default();
        let needed = match request.needed_bytes.take() {
            Some(needed) => needed,
            // A change must not be retried.
            None if route.operation.method != Method::Get || request.reservation.try_grow(size) => {
                return Ok(response);
            }
            None => size,
        };
        drop(response);
        let capacity = request
            .reservation
            .wait_while_queue_advances(needed, limits.write_timeout);
        if !Box::pin(capacity).await {
            return Err(budget_exhausted());
        }
        // The first call has waited for a change already.
        request.options.wait = Duration::ZERO;
        request.deadline = Instant::now() + limits.request_timeout;
        request.stale_since = OnceLock::new();
    }
}

/// Checks a request body. JSON may be the content of a file with a byte order mark.
fn check_body(
    expected: RequestBody,
    headers: &HeaderMap,
    mut bytes: Vec<u8>,
) -> Result<Vec<u8>, ApiError> {
    if headers.contains_key(header::CONTENT_RANGE) {
        return Err(ApiError::bad_request(
            "a part cannot be written; send the whole content, without `Content-Range`",
        ));
    }
    if !matches!(expected, RequestBody::Content)
        && bytes.first().is_some_and(|first| !first.is_ascii())
    {
        bytes = text_file::decode(&bytes)
            .map_err(bad_body)?
            .into_owned()
            .into_bytes();
    }
    match expected {
        RequestBody::Content | RequestBody::Entry(_) => Ok(bytes),
        RequestBody::Batch(_) if bytes.is_empty() => {
            Err(bad_body("it is missing; send a JSON object"))
        }
        RequestBody::Json { .. } | RequestBody::Batch(_) => check_json_object(headers, bytes),
    }
}

/// Checks that a body is empty or a JSON object.
fn check_json_object(headers: &HeaderMap, bytes: Vec<u8>) -> Result<Vec<u8>, ApiError> {
    if bytes.is_empty() {
        return Ok(bytes);
    }
    let media_type = headers
        .get(header::CONTENT_TYPE)
        .and_then(|value| value.to_str().ok())
        .unwrap_or_default();
    let mime_type = media_type.split(';').next().unwrap_or_default().trim();
    if !mime_type.eq_ignore_ascii_case("application/json") {
        return Err(ApiError::new(
            ApiErrorKind::MediaType,
            "send the body with `Content-Type: application/json`, or send none",
        ));
    }
    // serde would also accept an array for a struct.
    if bytes.trim_ascii_start().first() != Some(&b'{') {
        return Err(bad_body("it is not a JSON object"));
    }
    Ok(bytes)
}
