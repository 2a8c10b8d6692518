//! Shows and sets how long a host may be silent before each consequence.

use axum::response::Response;
use hivemind_api::model::{ChangedTiming, ClusterTiming, TimingBody};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::timing::Timing;

use super::changes::{apply, view_for_dry_run};
use crate::api_error::ApiError;
use crate::operation::{Operation, Route};
use crate::request::context::RequestContext;

pub(super) const ROUTES: &[Route] = &[
    Operation::read::<ClusterTiming>(
        "/api/v1/timing",
        "getTiming",
        "When a silent host is down, loses its sessions, and loses its votes",
    )
    .handled_by(|request| Box::pin(show(request))),
    Operation::voter_change::<ChangedTiming>(
        "/api/v1/timing",
        "setTiming",
        "Set when a silent host is down, and loses its sessions and votes",
    )
    .optional_json::<TimingBody>()
    .handled_by(|request| Box::pin(set(request))),
];

async fn current(request: &RequestContext) -> Result<Timing, ApiError> {
    request
        .app
        .handle
        .timing()
        .await
        .map_err(|error| ApiError::unavailable(error.to_string()))
}

async fn show(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    request.respond(&view, &ClusterTiming::from(current(request).await?))
}

async fn set(request: &RequestContext) -> Result<Response, ApiError> {
    let body: TimingBody = request.body()?;
    // The times that the request leaves out must be the latest ones.
    let view = view_for_dry_run(request).await?;
    let timing = body.applied_to(current(request).await?);
    timing
        .check()
        .map_err(|error| ApiError::conflict(error.to_string()))?;
    let (view, position) = apply(request, view, ControlOperation::SetTiming { timing }).await?;
    if !request.options.dry_run {
        tracing::info!(?timing, %position, "set the times of the cluster over HTTP");
    }
    let body = ChangedTiming::new(timing, request.outcome(), position.to_string());
    request.respond(&view, &body)
}
