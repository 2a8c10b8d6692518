//! An error of the API, which the request pipeline turns into a problem response (RFC 9457).

use axum::body::Body;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use hivemind_api::model::{ApiErrorBody, ApiErrorKind, LOST_RECORDS, PROBLEM_PREFIX};

const PROBLEM_TYPE: HeaderValue = HeaderValue::from_static("application/problem+json");

/// A problem without the id of the request.
#[derive(Clone, Debug)]
pub(super) struct ApiError {
    pub(super) kind: ApiErrorKind,
    pub(super) detail: String,
    /// The value of the header `Retry-After`, in seconds.
    pub(super) retry_after: Option<u64>,
    /// The current revision of a record, if the client expected another one.
    pub(super) revision: Option<u64>,
    /// The subject of that record.
    pub(super) subject: Option<String>,
    /// Whether the client gets the problem type [`LOST_RECORDS`] instead of `kind`.
    pub(super) is_about_lost_records: bool,
}

impl ApiError {
    pub(super) fn new(kind: ApiErrorKind, detail: impl Into<String>) -> Self {
        ApiError {
            kind,
            detail: detail.into(),
            retry_after: None,
            revision: None,
            subject: None,
            is_about_lost_records: false,
        }
    }

    pub(super) fn conflict(detail: impl Into<String>) -> Self {
        ApiError::new(ApiErrorKind::Conflict, detail)
    }

    pub(super) fn not_found(detail: impl Into<String>) -> Self {
        ApiError::new(ApiErrorKind::NotFound, detail)
    }

    pub(super) fn unavailable(detail: impl Into<String>) -> Self {
        ApiError::new(ApiErrorKind::Unavailable, detail)
    }

    pub(super) fn bad_request(detail: impl Into<String>) -> Self {
        ApiError::new(ApiErrorKind::BadRequest, detail)
    }

    pub(super) fn outcome_unknown(detail: impl Into<String>) -> Self {
        ApiError::new(ApiErrorKind::OutcomeUnknown, detail)
    }

    pub(super) fn lost_records(detail: String) -> Self {
        ApiError {
            is_about_lost_records: true,
            ..ApiError::unavailable(detail)
        }
    }

    pub(super) fn retry_after(mut self, seconds: u64) -> Self {
        self.retry_after = Some(seconds);
        self
    }

    pub(super) fn status(&self) -> StatusCode {
        StatusCode::from_u16(self.kind.status()).expect("the table has valid status codes")
    }

    /// Writes the problem into `response`, and keeps the headers that it has, such as `Allow`.
    pub(super) fn write_to(self, mut response: Response, request_id: &str) -> Response {
        let status = self.status();
        let mut problem = ApiErrorBody {
            kind: format!("{PROBLEM_PREFIX}{}", self.kind.name()),
            title: self.kind.title().to_owned(),
            status: status.as_u16(),
            detail: self.detail,
            request_id: request_id.to_owned(),
            revision: self.revision,
            subject: self.subject,
        };
        if self.is_about_lost_records {
            problem.kind = format!("{PROBLEM_PREFIX}{LOST_RECORDS}");
            problem.title = "no voter can read the records".to_owned();
        }
        *response.status_mut() = status;
        *response.body_mut() = Body::from(
            serde_json::to_vec(&problem).expect("a problem has only strings and a number"),
        );
        let headers = response.headers_mut();
        headers.remove(header::CONTENT_LENGTH);
        headers.insert(header::CONTENT_TYPE, PROBLEM_TYPE);
        if let Some(seconds) = self.retry_after {
            headers.insert(header::RETRY_AFTER, seconds.into());
        }
        if self.kind == ApiErrorKind::Unauthorized {
            headers.insert(
                header::WWW_AUTHENTICATE,
                HeaderValue::from_static("Bearer realm=\"hivemind\""),
            );
        }
        if matches!(self.kind, ApiErrorKind::TooLarge | ApiErrorKind::TooSlow) {
            // The rest of the body is not read, so the connection cannot be used again.
            headers.insert(header::CONNECTION, HeaderValue::from_static("close"));
        }
        response
    }
}

impl IntoResponse for ApiError {
    /// An empty response that carries the error. The request pipeline adds the body.
    fn into_response(self) -> Response {
        let mut response = Response::new(Body::empty());
        *response.status_mut() = self.status();
        response.extensions_mut().insert(self);
        response
    }
}
