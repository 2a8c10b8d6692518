//! Changes the services of the node's own host.

use axum::response::Response;
use hivemind_api::model::{ApiErrorKind, DrainBody, HostServicesResult, ReportBody, ReportedStatus, ServiceBody};
use hivemind_sections::{Health, HealthStatus, ServiceChange, ServiceRegistry, ServiceRequest, ServiceRequestError, ServiceSelector};
use serde_json::Value;
use tokio::time::timeout_at;

use super::member_actions::drain_reason;
use crate::api_error::ApiError;
use crate::client_addr::{ClientAddr, UnixPeer};
use crate::request_context::{RequestContext, bad_body};

/// `POST /api/v1/host/services`.
pub(crate) async fn add_service(request: &RequestContext) -> Result<Response, ApiError> {
    let body: ServiceBody = request.body()?;
    match serde_json::to_value(body).map_err(bad_body)? {
        Value::Object(keys) => change(request, ServiceChange::Add(keys)).await,
        _ => Err(bad_body("it is not a JSON object")),
    }
}

/// `POST /api/v1/host/services/{service}/drain`.
pub(crate) async fn drain_service(request: &RequestContext) -> Result<Response, ApiError> {
    let DrainBody { reason } = request.body()?;
    let reason = drain_reason(reason.as_deref())?;
    change(request, ServiceChange::Drain(selector(request)?, reason)).await
}

/// `POST /api/v1/host/services/{service}/remove` and `…/resume`.
pub(crate) async fn change_service(request: &RequestContext, create: fn(ServiceSelector) -> ServiceChange) -> Result<Response, ApiError> {
    change(request, create(selector(request)?)).await
}

/// `POST /api/v1/host/services/{service}/report`.
pub(crate) async fn report_service(request: &RequestContext) -> Result<Response, ApiError> {
    let ReportBody { status, output } = request.body()?;
    let status = match status {
        ReportedStatus::Passing => HealthStatus::Passing,
        ReportedStatus::Warning => HealthStatus::Warning,
        ReportedStatus::Failing => HealthStatus::Failing,
    };
    change(request, ServiceChange::Report(selector(request)?, Health { status, output })).await
}

fn selector(request: &RequestContext) -> Result<ServiceSelector, ApiError> {
    let text = request.path_parameter(0);
    text.parse().map_err(|error| ApiError::new(ApiErrorKind::NotFound, format!("not a valid service: {error}")))
}

async fn change(request: &RequestContext, change: ServiceChange) -> Result<Response, ApiError> {
    let view = request.view()?;
    let Some(registry) = request.app.handle.role_handle::<ServiceRegistry>() else {
        let detail = "this node publishes no services of its host; add the table [roles.host] to its node.toml, and restart it";
        return Err(ApiError::new(ApiErrorKind::NotFound, detail));
    };
    let user = match request.client {
        ClientAddr::Unix(UnixPeer { uid, .. }) => Some(uid),
        ClientAddr::Tcp(_) | ClientAddr::Plaintext(_) => None,
    };
    let dry_run = request.query.dry_run;
    let change_name = match &change {
        ServiceChange::Add(_) => Some("added"),
        ServiceChange::Remove(_) => Some("removed"),
        ServiceChange::Drain(..) => Some("drained"),
        ServiceChange::Resume(_) => Some("resumed"),
        // A service reports itself every few seconds.
        ServiceChange::Report(..) => None,
    };
    let response = timeout_at(request.deadline, registry.request(ServiceRequest { change, user, dry_run })).await;
    let unknown =
        |_| ApiError::new(ApiErrorKind::OutcomeUnknown, "the outcome is unknown, maybe because of a slow disk; list the services");
    let services: Vec<String> = response.map_err(unknown)?.map_err(refusal)?.iter().map(ToString::to_string).collect();
    if let Some(change) = change_name.filter(|_| !dry_run) {
        tracing::info!(services = services.join(","), change, "changed the services of this host over HTTP");
    }
    request.respond(&view, &HostServicesResult { services, dry_run })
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
