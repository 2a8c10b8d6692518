//! Parses the headers of requests for records.

use axum::http::{HeaderMap, HeaderName, header};
use hivemind_api::model::ApiErrorKind;
use hivemind_core::regions::Revision;

use super::api_error::ApiError;
use super::parameter::MAX_IDEMPOTENCY_KEY;
use super::read_start::parse_revision;

/// The header that identifies a write, so that a client can repeat it safely (draft-ietf-httpapi-idempotency-key-header).
const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// The value of a header that may occur once.
fn single<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Result<Option<&'a str>, ApiError> {
    let mut values = headers.get_all(name).iter();
    let (first, second) = (values.next(), values.next());
    let text = first.map(|value| value.to_str().ok().filter(|_| second.is_none()));
    match text {
        Some(None) => Err(ApiError::new(ApiErrorKind::BadRequest, format!("the header `{name}` is invalid or repeated"))),
        Some(text) => Ok(text),
        None => Ok(None),
    }
}

/// The revision that a key must have, from the headers `If-Match: "17"` and `If-None-Match: *` (RFC 9110, section 13.1). 0: it must not exist.
/// `If-Match: *` is [`Revision::ANY`].
pub(super) fn expected_revision(headers: &HeaderMap) -> Result<Option<Revision>, ApiError> {
    let invalid = |detail: &str| Err(ApiError::new(ApiErrorKind::BadRequest, detail));
    match (single(headers, &header::IF_MATCH)?, single(headers, &header::IF_NONE_MATCH)?) {
        (None, None) => Ok(None),
        (Some(_), Some(_)) => {
            Err(ApiError::new(ApiErrorKind::Changed, "`If-Match` and `If-None-Match: *` cannot both be true; send only one of them"))
        }
        (None, Some("*")) => Ok(Some(Revision(0))),
        (None, Some(_)) => invalid("`If-None-Match` can only be `*`: the key must not exist"),
        (Some("*"), None) => Ok(Some(Revision::ANY)),
        (Some(tag), None) => {
            let text = tag.strip_prefix('"').and_then(|tag| tag.strip_suffix('"')).unwrap_or(tag);
            match parse_revision(text) {
                Some(revision) => Ok(Some(revision)),
                None => invalid("`If-Match` must be a revision, which is the value of the header `ETag`: \"17\""),
            }
        }
    }
}

/// Whether the object in the path must not exist yet, from the header `If-None-Match: *`.
pub(super) fn must_be_new(headers: &HeaderMap) -> Result<bool, ApiError> {
    match expected_revision(headers)? {
        None => Ok(false),
        Some(Revision(0)) => Ok(true),
        Some(_) => Err(ApiError::new(ApiErrorKind::BadRequest, "`If-Match` is only possible for records")),
    }
}

/// The value of the header [`IDEMPOTENCY_KEY`].
pub(super) fn idempotency_key(headers: &HeaderMap) -> Result<Option<&str>, ApiError> {
    match single(headers, &IDEMPOTENCY_KEY)? {
        Some(key) if key.is_empty() || key.len() > MAX_IDEMPOTENCY_KEY => {
            Err(ApiError::new(ApiErrorKind::BadRequest, format!("`Idempotency-Key` must have 1 to {MAX_IDEMPOTENCY_KEY} characters")))
        }
        key => Ok(key),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn expected(headers: &[(HeaderName, &str)]) -> Result<Option<u64>, ApiErrorKind> {
        let headers = headers.iter().map(|(name, value)| (name.clone(), value.parse().unwrap())).collect();
        expected_revision(&headers).map(|expected| expected.map(|revision| revision.0)).map_err(|error| error.kind)
    }

    #[test]
    fn a_condition_is_a_revision_or_that_the_key_does_not_exist() {
        assert_eq!(expected(&[]), Ok(None));
        assert_eq!(expected(&[(header::IF_MATCH, "\"17\"")]), Ok(Some(17)));
        assert_eq!(expected(&[(header::IF_MATCH, "17")]), Ok(Some(17)));
        assert_eq!(expected(&[(header::IF_NONE_MATCH, "*")]), Ok(Some(0)));
        assert_eq!(expected(&[(header::IF_MATCH, "*")]), Ok(Some(Revision::ANY.0)));
        for invalid in ["\"*\"", "W/\"17\"", "\"17", "\"17\", \"18\"", "", "-1", "99999999999999999999"] {
            assert_eq!(expected(&[(header::IF_MATCH, invalid)]), Err(ApiErrorKind::BadRequest), "{invalid}");
        }
        assert_eq!(expected(&[(header::IF_NONE_MATCH, "\"17\"")]), Err(ApiErrorKind::BadRequest));
        assert_eq!(expected(&[(header::IF_MATCH, "1"), (header::IF_NONE_MATCH, "*")]), Err(ApiErrorKind::Changed));
    }
}
