//! Shows whether the cluster checks grants, and switches that on or off.

use axum::response::Response;
use hivemind_api::model::{ActionOutcome, ApiErrorKind, GrantsSetting, SwitchedGrants};
use hivemind_core::wire::command::{Command, Outcome};
use tokio::time::timeout_at;

use super::credentials::unconfirmed_voters;
use super::refusal_error::refusal_error;
use super::tokens::view_for_dry_run;
use crate::api_error::ApiError;
use crate::request_context::RequestContext;

/// `GET /api/v1/grants`.
pub(crate) fn grants_setting(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    request.respond(&view, &GrantsSetting { enabled: view.cluster_state.are_grants_on() })
}

/// `POST /api/v1/grants`.
pub(crate) async fn switch_grants(request: &RequestContext) -> Result<Response, ApiError> {
    let GrantsSetting { enabled } = request.body()?;
    if request.query.dry_run {
        let view = view_for_dry_run(request).await?;
        let position = view.cluster_state.position().to_string();
        return request.respond(&view, &SwitchedGrants { enabled, outcome: ActionOutcome::DryRun, position, unconfirmed: Vec::new() });
    }
    match timeout_at(request.deadline, request.app.handle.propose(Command::SwitchGrants { are_on: enabled })).await {
        Ok(Outcome::Committed { position }) => {
            tracing::info!(enabled, %position, "switched grants on or off over HTTP");
            let view = request.view_after_change()?;
            let unconfirmed = unconfirmed_voters(request, &view).await;
            let body = SwitchedGrants { enabled, outcome: ActionOutcome::Committed, position: position.to_string(), unconfirmed };
            request.respond(&view, &body)
        }
        Ok(Outcome::Refused(refusal)) => Err(refusal_error(request, &refusal)),
        Ok(Outcome::OutcomeUnknown) | Err(_) => {
            Err(ApiError::new(ApiErrorKind::OutcomeUnknown, "the outcome is unknown; the same request again does no harm"))
        }
    }
}
