//! Responses. Clients rely on the statuses of errors, and on their first words.

use std::fmt::Display;

use bytes::Bytes;
use hivemind_client::{ClientError, Refusal as RegionRefusal};
use hivemind_sections::ServiceRequestError;
use http::header::{CONTENT_TYPE, RETRY_AFTER};
use http::{HeaderValue, Response, StatusCode};
use serde::Serialize;

pub(super) type Reply = Result<Response<Bytes>, Refusal>;

/// An error, which is sent as plain text.
#[derive(Debug)]
pub(super) struct Refusal(pub(super) StatusCode, pub(super) String);

impl Refusal {
    pub(super) fn bad(reason: impl Display) -> Self {
        Refusal(StatusCode::BAD_REQUEST, reason.to_string())
    }

    /// Clients take 401 to mean that no token is needed.
    pub(super) fn denied(reason: impl Display) -> Self {
        Refusal(
            StatusCode::FORBIDDEN,
            format!("Permission denied: {reason}"),
        )
    }

    pub(super) fn missing(reason: impl Display) -> Self {
        Refusal(StatusCode::NOT_FOUND, reason.to_string())
    }

    /// OpenTofu splits its state if it reads these words.
    pub(super) fn too_large(reason: impl Display) -> Self {
        Refusal(
            StatusCode::PAYLOAD_TOO_LARGE,
            format!("Request too large: {reason}"),
        )
    }

    /// Patroni and `consul lock` retry only after this status.
    pub(super) fn failed(reason: impl Display) -> Self {
        Refusal(StatusCode::INTERNAL_SERVER_ERROR, reason.to_string())
    }

    pub(super) fn into_response(self) -> Response<Bytes> {
        let Refusal(status, reason) = self;
        if status != StatusCode::TOO_MANY_REQUESTS {
            return text(status, reason);
        }
        // Clients must retry, so a busy region has the status of a failure.
        let mut response = Refusal::failed(reason).into_response();
        response
            .headers_mut()
            .insert(RETRY_AFTER, HeaderValue::from_static("1"));
        response
    }

    pub(super) fn no_leader() -> Self {
        Refusal::failed("No cluster leader")
    }
}

impl From<ClientError> for Refusal {
    fn from(error: ClientError) -> Self {
        if let Some(refusal) = error.refusal() {
            return match refusal {
                _ if refusal.is_denial() => Refusal::denied(error),
                RegionRefusal::TooLarge { .. } | RegionRefusal::BodyTooLarge { .. } => {
                    Refusal::too_large(error)
                }
                RegionRefusal::InvalidSubject { .. } => Refusal::bad(error),
                _ => Refusal::failed(error),
            };
        }
        match &error {
            ClientError::TooLarge { .. } => Refusal::too_large(error),
            ClientError::Subject(_) => Refusal::bad(error),
            ClientError::Unavailable => Refusal::no_leader(),
            ClientError::Busy => Refusal(StatusCode::TOO_MANY_REQUESTS, error.to_string()),
            _ => Refusal::failed(error),
        }
    }
}

impl From<ServiceRequestError> for Refusal {
    fn from(error: ServiceRequestError) -> Self {
        match error {
            ServiceRequestError::Invalid(reason) | ServiceRequestError::Conflict(reason) => {
                Refusal::bad(reason)
            }
            ServiceRequestError::Forbidden(reason) => Refusal::denied(reason),
            ServiceRequestError::NotFound(reason) => Refusal::missing(reason),
            ServiceRequestError::Unavailable(reason) => Refusal::failed(reason),
        }
    }
}

fn respond(status: StatusCode, media_type: &'static str, body: Bytes) -> Response<Bytes> {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    response
        .headers_mut()
        .insert(CONTENT_TYPE, HeaderValue::from_static(media_type));
    response
}

pub(super) fn text(status: StatusCode, body: impl Into<Bytes>) -> Response<Bytes> {
    respond(status, "text/plain; charset=utf-8", body.into())
}

pub(super) fn encoded_json(status: StatusCode, body: impl Into<Bytes>) -> Response<Bytes> {
    respond(status, "application/json", body.into())
}

pub(super) fn json(value: &impl Serialize) -> Response<Bytes> {
    let mut body = serde_json::to_vec(value).expect("all keys are texts");
    // The server counts the length.
    body.shrink_to_fit();
    encoded_json(StatusCode::OK, body)
}
