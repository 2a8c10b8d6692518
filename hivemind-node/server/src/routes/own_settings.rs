//! Shows and reloads the settings of the daemon.

use axum::response::Response;
use hivemind_api::model::ApiErrorKind::{self, Conflict, NotFound, Unavailable};
use hivemind_api::model::{DaemonSettings, Reloaded};
use hivemind_core::wire::access::Right;
use tokio::sync::oneshot;
use tokio::time::timeout_at;

use crate::api_error::ApiError;
use crate::operation::{Operation, Route};
use crate::request::context::RequestContext;
use crate::request::response;
use crate::settings::{SettingsReply, SettingsRequest};

const PROBLEMS: &[ApiErrorKind] = &[NotFound, Conflict, Unavailable];

pub(super) const ROUTES: &[Route] = &[
    Operation::read::<DaemonSettings>(
        "/api/v1/host/settings",
        "getSettings",
        "The settings that the daemon finds now, with their origins",
    )
    .right(Right::Admin)
    .parameters(&[])
    .problems(PROBLEMS)
    .handled_by(|request| Box::pin(ask_daemon(request, SettingsRequest::Show))),
    Operation::change::<Reloaded>(
        "/api/v1/host/settings/reload",
        "reloadSettings",
        "Reload the settings of the daemon",
    )
    .problems(PROBLEMS)
    .handled_by(|request| {
        Box::pin(ask_daemon(request, |reply| SettingsRequest::Reload {
            is_dry_run: request.options.dry_run,
            reply,
        }))
    }),
];

async fn ask_daemon<T: serde::Serialize>(
    request: &RequestContext,
    create: impl FnOnce(SettingsReply<T>) -> SettingsRequest,
) -> Result<Response, ApiError> {
    let no_daemon = || {
        ApiError::not_found(
            "this node has no settings files: it is a part of another program, such as hivemind-lite",
        )
    };
    let daemon = request.app.daemon.as_ref().ok_or_else(no_daemon)?;
    let (reply, replied) = oneshot::channel();
    let ask = async {
        daemon
            .send(create(reply))
            .await
            .ok()
            .and(replied.await.ok())
    };
    match timeout_at(request.deadline, ask).await {
        Ok(Some(Ok(answer))) => Ok(match request.app.handle.view() {
            Some(view) => response::with_view_headers(&request.app, &view, response::json(&answer)),
            None => response::json(&answer),
        }),
        Ok(Some(Err(invalid))) => Err(ApiError::conflict(invalid)),
        Ok(None) | Err(_) => Err(ApiError::unavailable(
            "the daemon is stopping, or cannot read its settings in time",
        )),
    }
}
