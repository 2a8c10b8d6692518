//! What the changes of several resources share: proposals, dry runs, grants, and the creation and
//! revocation of secrets.

use std::sync::Arc;

use axum::response::Response;
use hivemind_api::model::{ActionOutcome, DryRunResult, RevokeResult, SiteResult};
use hivemind_core::ids::Position;
use hivemind_core::view::View;
use hivemind_core::wire::command::{Outcome, Refusal};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::grants::{Grant, Grants};
use hivemind_core::wire::site::SiteName;
use hivemind_runtime::SecretCreationError;
use schemars::{JsonSchema, Schema, SchemaGenerator};
use tokio::time::timeout_at;

use super::refusal_error::refusal_error;
use crate::api_error::ApiError;
use crate::conversions::member_name;
use crate::request::context::{RequestContext, bad_body};

/// What to do if the outcome of creating or revoking something is unknown.
const OUTCOME_UNKNOWN: &str = "the outcome is unknown; list the existing ones, and revoke the unused one, before you try again";

/// What to do if the outcome of an idempotent change is unknown.
pub(super) const MAY_BE_RETRIED: &str =
    "the outcome is unknown; the same request again does no harm";

/// Proposes a command, and returns its position in the log. `if_unknown` is the text of the error if the outcome is unknown.
pub(super) async fn commit(
    request: &RequestContext,
    command: ControlOperation,
    if_unknown: &str,
) -> Result<Position, ApiError> {
    match timeout_at(request.deadline, request.app.handle.propose(command)).await {
        Ok(Outcome::Committed { position }) => Ok(position),
        Ok(Outcome::Refused(refusal)) => Err(refusal_error(request, &refusal)),
        Ok(Outcome::OutcomeUnknown) | Err(_) => Err(ApiError::outcome_unknown(if_unknown)),
    }
}

/// Commits an idempotent command, and returns a view that shows it, and its position. A dry run
/// gets those of `checked`, the view with which the caller has checked the command.
pub(super) async fn apply(
    request: &RequestContext,
    checked: Arc<View>,
    command: ControlOperation,
) -> Result<(Arc<View>, Position), ApiError> {
    if request.options.dry_run {
        let position = checked.cluster_state.position();
        return Ok((checked, position));
    }
    let position = commit(request, command, MAY_BE_RETRIED).await?;
    request.app.handle.wait_until_visible(position).await;
    Ok((request.view_after_change()?, position))
}

/// The schema of a created object, or of the result of a dry run.
pub(super) fn created_or_dry_run<T: JsonSchema>(generator: &mut SchemaGenerator) -> Schema {
    let created = generator.subschema_for::<T>();
    let dry_run = generator.subschema_for::<DryRunResult>();
    schemars::json_schema!({ "anyOf": [created, dry_run] })
}

/// The view for the checks of a dry run: the latest committed state. Fails on a node that is not a voter, as the request itself would.
pub(super) async fn view_for_dry_run(request: &RequestContext) -> Result<Arc<View>, ApiError> {
    request.wait_for_quorum().await?;
    let view = request.view()?;
    if view.cluster_state.is_voter(view.node) {
        Ok(view)
    } else {
        Err(refusal_error(request, &Refusal::NotAVoter))
    }
}

/// The view for the checks of a change. Only a dry run needs the latest committed state.
pub(super) async fn view_for_change(request: &RequestContext) -> Result<Arc<View>, ApiError> {
    if request.options.dry_run {
        view_for_dry_run(request).await
    } else {
        request.view()
    }
}

/// The response to a dry run that would create something.
pub(super) async fn dry_run_result(request: &RequestContext) -> Result<Response, ApiError> {
    let view = view_for_dry_run(request).await?;
    let body = DryRunResult {
        outcome: ActionOutcome::DryRun,
        position: view.cluster_state.position().to_string(),
    };
    request.respond(&view, &body)
}

/// Returns the created token or credential, or converts the error. `None` stands for a timeout.
pub(super) fn created<T>(
    request: &RequestContext,
    result: Option<Result<T, SecretCreationError>>,
) -> Result<T, ApiError> {
    match result {
        Some(Ok(created)) => Ok(created),
        Some(Err(SecretCreationError::NotCommitted(Outcome::Refused(refusal)))) => {
            Err(refusal_error(request, &refusal))
        }
        Some(Err(SecretCreationError::NotCommitted(
            Outcome::Committed { .. } | Outcome::OutcomeUnknown,
        )))
        | None => Err(ApiError::outcome_unknown(OUTCOME_UNKNOWN)),
        Some(Err(error)) => Err(ApiError::unavailable(error.to_string())),
    }
}

/// Proposes the command that revokes a token or credential.
pub(super) async fn revoke(
    request: &RequestContext,
    id: String,
    command: ControlOperation,
) -> Result<Response, ApiError> {
    let position = commit(request, command.clone(), OUTCOME_UNKNOWN).await?;
    request.app.handle.wait_until_visible(position).await;
    tracing::info!(id, %position, "revoked a token or credential over HTTP");
    let unconfirmed = match &command {
        ControlOperation::RevokeCredential { .. } => {
            unconfirmed_voters(request, &*request.view_after_change()?).await
        }
        _ => Vec::new(),
    };
    revoke_result(request, id, position, unconfirmed)
}

/// The response to a revocation.
pub(super) fn revoke_result(
    request: &RequestContext,
    id: String,
    position: Position,
    unconfirmed: Vec<String>,
) -> Result<Response, ApiError> {
    let view = request.view_after_change()?;
    let body = RevokeResult {
        id,
        outcome: request.outcome(),
        position: position.to_string(),
        unconfirmed,
    };
    request.respond(&view, &body)
}

/// Parses the site of a request body.
pub(super) fn parse_site(text: Option<&str>) -> Result<Option<SiteName>, ApiError> {
    text.map(SiteName::new).transpose().map_err(bad_body)
}

/// Commits a command that chooses `site`, unless the request is a dry run. `checked` is the view with which the caller has checked it.
pub(super) async fn choose_site(
    request: &RequestContext,
    checked: Arc<View>,
    site: Option<String>,
    command: ControlOperation,
) -> Result<Response, ApiError> {
    let (view, position) = apply(request, checked, command).await?;
    if !request.options.dry_run {
        tracing::info!(name = request.path_parameter(0), ?site, %position, "chose a site over HTTP");
    }
    let body = SiteResult {
        site,
        outcome: request.outcome(),
        position: position.to_string(),
    };
    request.respond(&view, &body)
}

/// Parses the grants of a request body.
pub(super) fn parse_grants(texts: &[String]) -> Result<Grants, ApiError> {
    let grants = texts
        .iter()
        .map(|text| text.parse::<Grant>())
        .collect::<Result<Vec<_>, _>>()
        .map_err(bad_body)?;
    Grants::new(grants).map_err(bad_body)
}

/// Waits until the voters decide by the latest permissions. Returns the names of the voters that
/// have not confirmed it.
pub(super) async fn unconfirmed_voters(request: &RequestContext, view: &View) -> Vec<String> {
    let index = view.cluster_state.position().index;
    let missing = timeout_at(
        request.deadline,
        request.app.handle.confirm_at_voters(index),
    )
    .await
    .unwrap_or_default();
    missing
        .into_iter()
        .map(|node| member_name(view, node))
        .collect()
}
