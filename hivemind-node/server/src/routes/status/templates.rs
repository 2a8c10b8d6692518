//! Takes the reports of `hivemind watch` about its templates.

use axum::response::Response;
use hivemind_api::model::StuckTemplate;
use hivemind_core::wire::access::Right;

use crate::api_error::ApiError;
use crate::operation::{Operation, Route};
use crate::request::context::RequestContext;

pub(crate) const ROUTES: &[Route] = &[Operation::change::<StuckTemplate>(
    "/api/v1/templates/stuck",
    "reportStuckTemplate",
    "Show a stuck template as a problem of this node for 20 s",
)
.right(Right::Write)
.required_json::<StuckTemplate>()
.handled_by(|request| Box::pin(report(request)))];

async fn report(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let stuck: StuckTemplate = request.body()?;
    if !request.options.dry_run && !request.app.stuck_templates.add(&stuck) {
        return Err(ApiError::conflict(
            "this node has too many stuck templates; `hivemind problems` lists them",
        ));
    }
    request.respond(&view, &stuck)
}
