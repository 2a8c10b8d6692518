//! Checks the credential, query and body of each request, and passes it to a handler in `routes/`.

use std::convert::Infallible;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State};
use axum::http::header;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{MethodFilter, on};
use hivemind_api::model::ApiErrorKind;
use hivemind_core::wire::access::Right;
use hivemind_sections::ServiceChange;
use tokio::time::{Instant, timeout_at};

use super::api_error::ApiError;
use super::app_state::AppState;
use super::authorization::{self, NeededRight};
use super::body::{self, check_length};
use super::client_addr::ClientAddr;
use super::operations::{Handler, Method, Operation, operations};
use super::origin_check::is_forwarded;
use super::request_context::{RequestContext, no_room, path_parameters, read_body};
use super::response_budget::Reservation;
use super::settings::Anonymous;
use super::{query_parameters, response, routes};

/// A router for all operations. Other paths and methods get a problem as the response.
pub(super) fn router(app: Arc<AppState>) -> Router {
    let mut router = Router::new();
    for operation in operations() {
        let filter = match operation.method {
            Method::Get => MethodFilter::GET,
            Method::Post => MethodFilter::POST,
            Method::Put => MethodFilter::PUT,
            Method::Delete => MethodFilter::DELETE,
            Method::Options => MethodFilter::OPTIONS,
        };
        let service = move |State(app): State<Arc<AppState>>, request: Request| handle(operation, app, request);
        router = router.route(operation.path, on(filter, service));
    }
    router
        .fallback(|| async { ApiError::new(ApiErrorKind::NoRoute, "this path does not exist; /openapi.json lists all paths") })
        .method_not_allowed_fallback(|| async {
            ApiError::new(ApiErrorKind::Method, "this path supports only the methods in the header `Allow`")
        })
        .with_state(app)
}

async fn handle(operation: &'static Operation, app: Arc<AppState>, request: Request) -> Result<Response, Infallible> {
    Ok(match try_handle(operation, app, request).await {
        Ok(response) => response,
        Err(error) => error.into_response(),
    })
}

async fn try_handle(operation: &'static Operation, app: Arc<AppState>, request: Request) -> Result<Response, ApiError> {
    let deadline = Instant::now() + app.settings.limits.request_timeout;
    let (mut parts, body) = request.into_parts();
    let max_body = operation.body.map_or(0, |body| body.max_bytes(&app.settings.limits)).max(app.settings.limits.body_bytes);
    check_length(&parts.headers, max_body)?;
    let query = query_parameters::parse(&parts.uri, operation.parameters)?;
    let client = *parts.extensions.get::<ClientAddr>().expect("the request pipeline adds the client address");
    let mut credential = None;
    if let Some(right) = operation.right {
        // Behind a local proxy, the client may be on another machine.
        let (anonymous, setting) = match client {
            ClientAddr::Plaintext(_) => (app.settings.plaintext_anonymous, "http.plaintext_anonymous"),
            _ if client.is_loopback() && !is_forwarded(&parts.headers) => (app.settings.anonymous, "http.anonymous"),
            _ => (Anonymous::None, ""),
        };
        // A dry run changes nothing, so `write` is enough.
        let needed = match operation.handler.is_about_records() {
            true => NeededRight::Records(right),
            false => NeededRight::Cluster(if query.dry_run { right.min(Right::Write) } else { right }),
        };
        match client {
            // Clients of the Unix socket have all rights of the node, unless they use those of a credential for records.
            ClientAddr::Unix(_) if !operation.handler.is_about_records() || !parts.headers.contains_key(header::AUTHORIZATION) => {}
            ClientAddr::Unix(_) | ClientAddr::Tcp(_) | ClientAddr::Plaintext(_) => {
                // Without a view, the node knows no credentials. Report this instead of rejecting a valid one.
                let find_right = |secret: &str| app.handle.view().map_or_else(|| app.view(), Ok).map(|_| app.handle.right_of(secret));
                credential = authorization::check(find_right, (anonymous, setting), &parts.headers, needed)?;
            }
        }
    }
    let path_parameters = path_parameters(&mut parts).await?;
    let body = match &operation.body {
        Some(expected) => read_body(expected, max_body, &parts.headers, body, deadline).await?,
        None => Vec::new(),
    };
    let reservation = parts.extensions.remove::<Arc<Reservation>>().expect("the request pipeline adds a reservation");
    let translation = parts.extensions.remove().unwrap_or_default();
    let (headers, stale_since, needed_room) = (parts.headers, OnceLock::new(), OnceLock::new());
    let mut request = RequestContext {
        app,
        client,
        query,
        path_parameters,
        body,
        headers,
        credential,
        deadline,
        stale_since,
        reservation,
        needed_room,
        translation,
    };
    if request.query.linearizable {
        request.wait_for_quorum().await?;
    }
    if request.wants_stream() || !request.query.records.wait.is_zero() {
        request.app.streams.make_room(client, &request.app.connections).await;
    }
    let response = call_within_budget(operation, &mut request).await?;
    Ok(response::with_stale_since(request.stale_since.get().copied(), body::count_until_sent(response, request.reservation)))
}

/// Calls the handler. If the budget has no room for the response, waits and calls it again.
async fn call_within_budget(operation: &Operation, request: &mut RequestContext) -> Result<Response, ApiError> {
    let (limits, mut wait_until) = (request.app.settings.limits, None);
    loop {
        let response = call(operation.handler, request).await.unwrap_or_else(ApiError::into_response);
        let response = request.translation.apply(response).await;
        let size = body::size(&response).unwrap_or_default();
        let needed = match request.needed_room.take() {
            Some(needed) => needed,
            // A change must not be repeated.
            None if operation.method != Method::Get || request.reservation.try_grow(size) => return Ok(response),
            None => size,
        };
        drop(response);
        let wait_until = *wait_until.get_or_insert_with(|| Instant::now() + limits.write_timeout);
        timeout_at(wait_until, request.reservation.wait_for(needed)).await.map_err(|_| no_room())?;
        // The first call has waited for a change already.
        request.query.records.wait = Duration::ZERO;
        (request.deadline, request.stale_since) = (Instant::now() + limits.request_timeout, OnceLock::new());
    }
}

async fn call(handler: Handler, request: &RequestContext) -> Result<Response, ApiError> {
    match handler {
        Handler::Status => routes::status(request),
        Handler::Members => routes::members(request),
        Handler::Member => routes::member(request),
        Handler::Events => routes::events(request).await,
        Handler::Configs => routes::configs(request),
        Handler::Config => routes::config(request),
        Handler::Services => routes::services(request),
        Handler::AddService => routes::add_service(request).await,
        Handler::RemoveService => routes::change_service(request, ServiceChange::Remove).await,
        Handler::DrainService => routes::drain_service(request).await,
        Handler::ResumeService => routes::change_service(request, ServiceChange::Resume).await,
        Handler::ReportService => routes::report_service(request).await,
        Handler::Neighborhoods => routes::neighborhoods(request),
        Handler::Voters => routes::voters(request).await,
        Handler::CanStop => routes::can_stop(request).await,
        Handler::MemberHistory => routes::member_history(request).await,
        Handler::TransferLeadership => routes::transfer_leadership(request).await,
        Handler::MemberAction(action) => routes::member_action(request, action).await,
        Handler::Tokens => routes::tokens(request).await,
        Handler::AdmittedHosts => routes::admitted_hosts(request).await,
        Handler::SetPermissions => routes::set_permissions(request).await,
        Handler::Problems => routes::problems(request).await,
        Handler::CreateToken => routes::create_token(request).await,
        Handler::RevokeToken => routes::revoke_token(request).await,
        Handler::Credentials => routes::credentials(request),
        Handler::CreateCredential => routes::create_credential(request).await,
        Handler::ChangeCredential => routes::change_credential(request).await,
        Handler::RevokeCredential => routes::revoke_credential(request).await,
        Handler::CaStatus => routes::ca_status(request),
        Handler::RotateCa => routes::rotate_ca(request).await,
        Handler::RetireFormerCa => routes::retire_former_ca(request).await,
        Handler::GrantsSetting => routes::grants_setting(request),
        Handler::SwitchGrants => routes::switch_grants(request).await,
        Handler::Features => routes::features(request).await,
        Handler::HoldFeature => routes::hold_feature(request).await,
        Handler::ReleaseFeature => routes::release_feature(request).await,
        Handler::EnableFeature => routes::enable_feature(request).await,
        Handler::RecoveryPlan => routes::recovery_plan(request).await,
        Handler::Recover => routes::recover(request).await,
        Handler::AcknowledgeRecovery => routes::acknowledge_recovery(request).await,
        Handler::ReplaceRecoveryKey => routes::replace_recovery_key(request).await,
        Handler::CreateBackup => routes::create_backup(request).await,
        Handler::Regions => routes::regions(request).await,
        Handler::Region => routes::region(request).await,
        Handler::CreateRegion => routes::create_region(request).await,
        Handler::DeleteRegion => routes::delete_region(request).await,
        Handler::RecoverRegion => routes::recover_region(request).await,
        Handler::RegionCopies => routes::region_copies(request).await,
        Handler::DeleteRegionCopy => routes::delete_region_copy(request).await,
        Handler::Keys => routes::keys(request).await,
        Handler::Key => routes::key(request).await,
        Handler::PutKey => routes::put_key(request).await,
        Handler::DeleteKey => routes::delete_key(request).await,
        Handler::Streams => routes::streams(request).await,
        Handler::Stream => routes::stream(request).await,
        Handler::PutStream => routes::put_stream(request).await,
        Handler::DeleteStream => routes::delete_stream(request).await,
        Handler::Records => routes::records(request).await,
        Handler::AppendRecord => routes::append_record(request).await,
        Handler::AppendBatch => routes::append_batch(request).await,
        Handler::Consumers => routes::consumers(request).await,
        Handler::Consumer => routes::consumer(request).await,
        Handler::PutConsumer => routes::put_consumer(request).await,
        Handler::DeleteConsumer => routes::delete_consumer(request).await,
        Handler::Fetch => routes::fetch(request).await,
        Handler::Registry(handler) => routes::registry(request, handler).await,
        Handler::Runs(handler) => routes::runs(request, handler).await,
        Handler::ServiceTargets => routes::service_targets(request),
        Handler::MemberTargets => routes::member_targets(request),
        Handler::Healthz => Ok(routes::healthz()),
        Handler::Readyz => routes::readyz(request),
        Handler::Metrics => Ok(routes::metrics(request).await),
        Handler::OpenApi => Ok(routes::openapi()),
        Handler::StatusPage => routes::status_page(request).await,
        Handler::Stylesheet => Ok(routes::stylesheet()),
    }
}
