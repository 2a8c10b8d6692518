//! Shows whether the cluster checks grants, and switches that on or off.

use axum::response::Response;
use hivemind_api::model::{GrantsSetting, SwitchedGrants};
use hivemind_core::wire::control_operation::ControlOperation;

use crate::api_error::ApiError;
use crate::operation::{Operation, Route};
use crate::request::context::RequestContext;
use crate::routes::changes::{MAY_BE_RETRIED, commit, unconfirmed_voters, view_for_dry_run};

pub(crate) const ROUTES: &[Route] = &[
    Operation::read::<GrantsSetting>(
        "/api/v1/grants",
        "getGrantsSetting",
        "Whether grants limit the access to records",
    )
    .handled_by(|request| Box::pin(grants_setting(request))),
    Operation::voter_change::<SwitchedGrants>(
        "/api/v1/grants",
        "switchGrants",
        "Switch grants on or off for the whole cluster",
    )
    .required_json::<GrantsSetting>()
    .handled_by(|request| Box::pin(switch_grants(request))),
];

async fn grants_setting(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    request.respond(
        &view,
        &GrantsSetting {
            enabled: view.cluster_state.are_grants_on(),
        },
    )
}

async fn switch_grants(request: &RequestContext) -> Result<Response, ApiError> {
    let GrantsSetting { enabled } = request.body()?;
    let (view, position, unconfirmed) = if request.options.dry_run {
        let view = view_for_dry_run(request).await?;
        let position = view.cluster_state.position();
        (view, position, Vec::new())
    } else {
        let command = ControlOperation::SwitchGrants { are_on: enabled };
        let position = commit(request, command, MAY_BE_RETRIED).await?;
        tracing::info!(enabled, %position, "switched grants on or off over HTTP");
        let view = request.view_after_change()?;
        let unconfirmed = unconfirmed_voters(request, &view).await;
        (view, position, unconfirmed)
    };
    let body = SwitchedGrants {
        enabled,
        outcome: request.outcome(),
        position: position.to_string(),
        unconfirmed,
    };
    request.respond(&view, &body)
}
