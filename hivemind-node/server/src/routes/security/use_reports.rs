//! Receives the last uses of credentials from other members. The route is not a part of the API for
//! clients.

use axum::response::Response;
use hivemind_api::model::ApiErrorKind;
use serde_json::Value;

use crate::api_error::ApiError;
use crate::client_addr::ClientAddr;
use crate::operation::{Method, Operation, Responder, Route};
use crate::peers::use_reports::PATH;
use crate::request::context::RequestContext;
use crate::request::response;

pub(crate) const ROUTES: &[Route] = &[Operation::text(
    PATH,
    "reportUses",
    "Report the last uses of credentials",
    "application/json",
)
.method(Method::Post)
.responder(Responder::Voter)
.batch_json::<Value>()
.handled_by(|request| Box::pin(receive(request)))];

async fn receive(request: &RequestContext) -> Result<Response, ApiError> {
    if !matches!(request.client, ClientAddr::Member(_)) {
        return Err(ApiError::new(
            ApiErrorKind::Forbidden,
            "only members send this request; the list of credentials has their last uses",
        ));
    }
    let uses = &request.app.credential_uses;
    uses.merge(
        request.body()?,
        request.view()?.cluster_state.credential_table(),
        request.app.handle.wall_time(),
    );
    Ok(response::json(&uses.all()))
}
