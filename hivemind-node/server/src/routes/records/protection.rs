//! The protection of a log.

use axum::response::Response;
use hivemind_api::model::{ApiErrorKind, LogProtection};
use hivemind_client::internal::requests;
use hivemind_core::wire::access::Right;

use super::RegionAccess;
use super::streams::{STREAM, stream_name};
use crate::api_error::ApiError;
use crate::operation::{Method, Operation, Route};
use crate::request::context::RequestContext;

const PATH: &str = "/api/v1/streams/{stream}/protection";

pub(crate) const ROUTES: &[Route] = &[
    Operation::read_records::<LogProtection>(PATH, "getProtection", "Whether a log is protected")
        .path_parameters(&[STREAM])
        .handled_by(|request| Box::pin(show(request))),
    Operation::write_records::<LogProtection>(
        Method::Put,
        PATH,
        "putProtection",
        "Protect a log, or end its protection",
    )
    .right(Right::Admin)
    .path_parameters(&[STREAM])
    .required_json::<LogProtection>()
    .answers_from_results()
    .handled_by(|request| Box::pin(set(request))),
];

async fn show(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let is_protected = RegionAccess::new(request)
        .read(requests::IsProtected {
            stream: stream_name(request)?,
        })
        .await?;
    request.respond(
        &view,
        &LogProtection {
            protected: is_protected,
        },
    )
}

async fn set(request: &RequestContext) -> Result<Response, ApiError> {
    let view = request.view()?;
    let body: LogProtection = request.body()?;
    let command = requests::ProtectLog {
        stream: stream_name(request)?,
        is_protected: body.protected,
    };
    RegionAccess::new(request)
        .propose(command)
        .await
        .map_err(|error| match error.kind {
            // The request is valid, but not for this stream.
            ApiErrorKind::BadRequest => ApiError {
                kind: ApiErrorKind::Conflict,
                ..error
            },
            _ => error,
        })?;
    request.respond(&view, &body)
}
