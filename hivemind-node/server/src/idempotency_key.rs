//! The header that identifies a write, so that a client can repeat it safely (draft-ietf-httpapi-idempotency-key-header).

use axum::http::HeaderMap;
use hivemind_api::model::ApiErrorKind;

use super::api_error::ApiError;
use super::parameter::MAX_IDEMPOTENCY_KEY;

/// The value of the header `Idempotency-Key`.
pub(super) fn idempotency_key(headers: &HeaderMap) -> Result<Option<&str>, ApiError> {
    let mut values = headers.get_all("idempotency-key").iter();
    let Some(value) = values.next() else { return Ok(None) };
    let key = value.to_str().ok().filter(|key| (1..=MAX_IDEMPOTENCY_KEY).contains(&key.len()) && values.next().is_none());
    let invalid = || format!("send one `Idempotency-Key`, with 1 to {MAX_IDEMPOTENCY_KEY} characters of ASCII");
    key.map(Some).ok_or_else(|| ApiError::new(ApiErrorKind::BadRequest, invalid()))
}
