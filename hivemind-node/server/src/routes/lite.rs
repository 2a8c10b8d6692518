//! Lets the console crash, start and isolate nodes. Only the server of `hivemind-lite` has these
//! routes.

use axum::response::Response;
use hivemind_api::model::ApiErrorKind;
use hivemind_api::origin::is_same_origin;
use hivemind_core::wire::grants::Right;
use serde_json::Value;

use crate::api_error::ApiError;
use crate::operation::{Method, Operation, Route};
use crate::request::context::RequestContext;
use crate::request::response;

pub(crate) const ROUTES: &[Route] = &[
    Operation::read::<Value>("/lite/nodes", "listNodes", "The nodes of this process")
        .handled_by(|request| Box::pin(nodes(request, None))),
    Operation::read::<Value>(
        "/lite/nodes/{name}/{action}",
        "changeNode",
        "Kill, start, isolate or heal a node",
    )
    .method(Method::Post)
    .right(Right::Write)
    .handled_by(|request| {
        Box::pin(nodes(
            request,
            Some((request.path_parameter(0), request.path_parameter(1))),
        ))
    }),
];

async fn nodes(
    request: &RequestContext,
    change: Option<(&str, &str)>,
) -> Result<Response, ApiError> {
    if !is_same_origin(&request.headers) {
        return Err(ApiError::new(
            ApiErrorKind::ForeignOrigin,
            "only the console of this address can use this path",
        ));
    }
    let lite = request.app.lite.as_ref().and_then(std::sync::Weak::upgrade);
    let lite = lite.ok_or_else(|| ApiError::unavailable("hivemind-lite is stopping"))?;
    if let Some((node, action)) = change {
        lite.change(node, action)
            .await
            .map_err(ApiError::conflict)?;
    }
    Ok(response::json(&lite.nodes()))
}
