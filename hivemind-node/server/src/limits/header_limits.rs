//! Checks the size of the request line and headers.

use axum::http::Request;
use hivemind_api::model::ApiErrorKind;

use crate::api_error::ApiError;
use crate::settings::HttpLimits;

/// The HTTP library accepts this many times the number of headers, and rejects more without a
/// response body. So a request that is only slightly too large gets an error message from this
/// module.
pub(crate) const PARSER_MARGIN: usize = 4;
/// Likewise, it accepts this many further bytes. Each connection can have a buffer of that size.
pub(crate) const PARSER_MARGIN_BYTES: usize = 8 << 10;
/// The bytes of a header besides name and value: colon, space and line end.
const HEADER_OVERHEAD: usize = 4;

/// Rejects a request that is over the limits.
pub(crate) fn check<T>(request: &Request<T>, limits: &HttpLimits) -> Result<(), ApiError> {
    let max = limits.header_bytes;
    let path = request.uri().path();
    let query = request.uri().query();
    let line = path.len() + query.map_or(0, |query| query.len() + 1);
    if line > max {
        return Err(ApiError::new(
            ApiErrorKind::UriTooLong,
            format!("path and query have {line} bytes; the limit is {max}"),
        ));
    }
    let headers = request.headers();
    if headers.len() > limits.header_count {
        let detail = format!(
            "the request has {} headers; the limit is {}",
            headers.len(),
            limits.header_count
        );
        return Err(ApiError::new(ApiErrorKind::HeadTooLarge, detail));
    }
    let header_bytes: usize = headers
        .iter()
        .map(|(name, value)| name.as_str().len() + value.len() + HEADER_OVERHEAD)
        .sum();
    if line + header_bytes > max {
        let detail = format!(
            "the request line and headers have {} bytes; the limit is {max}",
            line + header_bytes
        );
        return Err(ApiError::new(ApiErrorKind::HeadTooLarge, detail));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_of(path: &str, headers: &[(&str, &str)]) -> Option<ApiErrorKind> {
        let mut request = Request::builder().uri(path);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let limits = HttpLimits {
            header_bytes: 100,
            header_count: 2,
            ..HttpLimits::default()
        };
        check(&request.body(()).unwrap(), &limits)
            .err()
            .map(|error| error.kind)
    }

    #[test]
    fn a_request_at_the_limit_is_accepted_and_one_byte_more_is_not() {
        let long = "x".repeat(99);
        assert_eq!(check_of(&format!("/{long}"), &[]), None);
        assert_eq!(
            check_of(&format!("/{long}?"), &[]),
            Some(ApiErrorKind::UriTooLong)
        );
        assert_eq!(check_of("/", &[("a", &long[..94])]), None);
        assert_eq!(
            check_of("/", &[("a", &long[..95])]),
            Some(ApiErrorKind::HeadTooLarge)
        );
        assert_eq!(check_of("/", &[("a", ""), ("b", "")]), None);
        assert_eq!(
            check_of("/", &[("a", ""), ("a", ""), ("a", "")]),
            Some(ApiErrorKind::HeadTooLarge)
        );
    }
}
