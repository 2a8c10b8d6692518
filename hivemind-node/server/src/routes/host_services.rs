//! Changes the services of the node's own host.

use std::sync::Arc;

use axum::response::Response;
use hivemind_api::model::ApiErrorKind::{BadBody, Conflict, MediaType, NotFound, OutcomeUnknown, TooSlow, Unavailable};
use hivemind_api::model::{ApiErrorKind, DrainBody, HostServicesResult, ReportBody, ReportedStatus, ServiceRegistration};
use hivemind_core::wire::access::Right;
use hivemind_sections::{Health, HealthStatus, ServiceChange, ServiceRegistry, ServiceRequest, ServiceRequestError, ServiceSelector};
use serde_json::Value;
use tokio::time::timeout_at;

use super::member_actions::drain_reason;
use crate::api_error::ApiError;
use crate::client_addr::{ClientAddr, UnixPeer};
use crate::operation::{Operation, Route};
use crate::parameter::{Parameter, Rule};
use crate::request_context::{RequestContext, bad_body};

const SERVICE: Parameter = Parameter::in_path(
    "service",
    "The name of a service, or its name and port: `web:8080`.",
    &[Rule::Pattern("^[a-z0-9]([a-z0-9-]{0,60}[a-z0-9])?(:[1-9][0-9]{0,4})?$")],
);
/// Problems of an operation with a body.
const BODY_PROBLEMS: &[ApiErrorKind] = &[NotFound, BadBody, MediaType, TooSlow, Conflict, Unavailable, OutcomeUnknown];

/// An operation on the service in the path.
const fn action(path: &'static str, id: &'static str, summary: &'static str) -> Operation {
    Operation::change::<HostServicesResult>(path, id, summary).path_parameters(&[SERVICE]).problems(&[
        NotFound,
        Conflict,
        Unavailable,
        OutcomeUnknown,
    ])
}

pub(super) const ROUTES: &[Route] = &[
    Operation::change::<HostServicesResult>(
        "/api/v1/host/services",
        "addService",
        "Register a service of this node's host, or replace the registered one with this name and port",
    )
    .required_json::<ServiceRegistration>()
    .problems(BODY_PROBLEMS)
    .handled_by(|request| Box::pin(add_service(request))),
    action("/api/v1/host/services/{service}/remove", "removeService", "Remove a registered service of this node's host")
        .handled_by(|request| Box::pin(change_service(request, ServiceChange::Remove))),
    action("/api/v1/host/services/{service}/drain", "drainService", "Stop sending clients to a service of this node's host")
        .optional_json::<DrainBody>()
        .problems(BODY_PROBLEMS)
        .handled_by(|request| Box::pin(drain_service(request))),
    action("/api/v1/host/services/{service}/resume", "resumeService", "Put a drained service of this node's host back into the answers")
        .handled_by(|request| Box::pin(change_service(request, ServiceChange::Resume))),
    action(
        "/api/v1/host/services/{service}/report",
        "reportService",
        "Report the health of a service of this node's host that has no other check",
    )
    .right(Right::Write)
    .required_json::<ReportBody>()
    .problems(BODY_PROBLEMS)
    .handled_by(|request| Box::pin(report_service(request))),
];

async fn add_service(request: &RequestContext) -> Result<Response, ApiError> {
    let body: ServiceRegistration = request.body()?;
    match serde_json::to_value(body).map_err(bad_body)? {
        Value::Object(keys) => change(request, ServiceChange::Add(keys)).await,
        _ => Err(bad_body("it is not a JSON object")),
    }
}

async fn drain_service(request: &RequestContext) -> Result<Response, ApiError> {
    let DrainBody { reason } = request.body()?;
    let reason = drain_reason(reason.as_deref())?;
    change(request, ServiceChange::Drain(selector(request)?, reason)).await
}

async fn change_service(request: &RequestContext, create: fn(ServiceSelector) -> ServiceChange) -> Result<Response, ApiError> {
    change(request, create(selector(request)?)).await
}

async fn report_service(request: &RequestContext) -> Result<Response, ApiError> {
    let health = health_of(request.body()?);
    change(request, ServiceChange::Report(selector(request)?, health)).await
}

pub(super) fn health_of(ReportBody { status, output }: ReportBody) -> Health {
    let status = match status {
        ReportedStatus::Passing => HealthStatus::Passing,
        ReportedStatus::Warning => HealthStatus::Warning,
        ReportedStatus::Failing => HealthStatus::Failing,
    };
    Health { status, output }
}

fn selector(request: &RequestContext) -> Result<ServiceSelector, ApiError> {
    let text = request.path_parameter(0);
    text.parse().map_err(|error| ApiError::new(ApiErrorKind::NotFound, format!("not a valid service: {error}")))
}

async fn change(request: &RequestContext, change: ServiceChange) -> Result<Response, ApiError> {
    let view = request.view()?;
    let registry = registry(request)?;
    let user = match request.client {
        ClientAddr::Unix(UnixPeer { uid, .. }) => Some(uid),
        ClientAddr::Tcp(_) | ClientAddr::Plaintext(_) | ClientAddr::Member(_) => None,
    };
    let dry_run = request.options.dry_run;
    let change_name = match &change {
        ServiceChange::Add(_) => Some("added"),
        ServiceChange::Remove(_) => Some("removed"),
        ServiceChange::Drain(..) => Some("drained"),
        ServiceChange::Resume(_) => Some("resumed"),
        // A service reports itself every few seconds.
        ServiceChange::Report(..) => None,
    };
    let services = in_time(request, registry.request(ServiceRequest { change, user, dry_run })).await?;
    let services: Vec<String> = services.iter().map(ToString::to_string).collect();
    if let Some(change) = change_name.filter(|_| !dry_run) {
        tracing::info!(services = services.join(","), change, "changed the services of this host over HTTP");
    }
    request.respond(&view, &HostServicesResult { services, dry_run })
}

pub(super) fn registry(request: &RequestContext) -> Result<Arc<ServiceRegistry>, ApiError> {
    let detail = "this node publishes no services of its host; add the table [roles.host] to its node.toml, and restart it";
    request.app.handle.role_handle().ok_or_else(|| ApiError::new(ApiErrorKind::NotFound, detail))
}

pub(super) async fn in_time<T>(
    request: &RequestContext,
    call: impl Future<Output = Result<T, ServiceRequestError>>,
) -> Result<T, ApiError> {
    let unknown =
        |_| ApiError::new(ApiErrorKind::OutcomeUnknown, "the outcome is unknown, maybe because of a slow disk; list the services");
    timeout_at(request.deadline, call).await.map_err(unknown)?.map_err(refusal)
}

fn refusal(error: ServiceRequestError) -> ApiError {
    let kind = match &error {
        ServiceRequestError::Invalid(reason) => return bad_body(reason),
        ServiceRequestError::Forbidden(_) => ApiErrorKind::Forbidden,
        ServiceRequestError::NotFound(_) => ApiErrorKind::NotFound,
        ServiceRequestError::Conflict(_) => ApiErrorKind::Conflict,
        ServiceRequestError::Unavailable(_) => ApiErrorKind::Unavailable,
    };
    ApiError::new(kind, error.to_string())
}
