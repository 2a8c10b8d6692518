//! Builds a request to the HTTP API.

use std::time::Duration;

use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Method, header};
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Serialize;

/// The header by which a node recognizes a write that is sent again.
pub(crate) const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");

/// A request to the API.
#[derive(Clone)]
pub struct ApiRequest {
    /// The HTTP method.
    pub method: Method,
    /// Path and query.
    pub path: String,
    /// The headers, except `Host` and `Authorization`.
    pub headers: HeaderMap,
    pub(crate) body: Bytes,
    /// How long the node may wait for records.
    pub(crate) wait: Duration,
}

impl ApiRequest {
    /// A request without headers and body.
    pub fn new(method: Method, path: String) -> Self {
        ApiRequest {
            method,
            path,
            headers: HeaderMap::new(),
            body: Bytes::new(),
            wait: Duration::ZERO,
        }
    }

    /// Sets a header.
    #[must_use]
    pub fn header(mut self, name: HeaderName, value: HeaderValue) -> Self {
        self.headers.insert(name, value);
        self
    }

    /// Sets the body and its media type.
    #[must_use]
    pub fn content(self, media_type: &'static str, body: Vec<u8>) -> Self {
        ApiRequest {
            body: body.into(),
            ..self.header(header::CONTENT_TYPE, HeaderValue::from_static(media_type))
        }
    }

    /// Sets the body to a type of the API.
    #[must_use]
    pub fn json(self, body: &impl Serialize) -> Self {
        self.content(
            "application/json",
            serde_json::to_vec(body).expect("the types of the API have string keys"),
        )
    }

    /// Makes the change only if the object has this revision. 0: only if it does not exist. `None`:
    /// always.
    #[must_use]
    pub fn if_revision(self, revision: Option<u64>) -> Self {
        match revision {
            None => self,
            Some(0) => self.header(header::IF_NONE_MATCH, HeaderValue::from_static("*")),
            Some(revision) => self.header(header::IF_MATCH, revision.into()),
        }
    }

    /// Sets the id by which a node recognizes this write if it is sent again.
    #[must_use]
    pub fn idempotency_key(self, id: u128) -> Self {
        self.header(
            IDEMPOTENCY_KEY,
            HeaderValue::from_str(&format!("{id:032x}"))
                .expect("hexadecimal digits are valid in headers"),
        )
    }
}

/// Encodes a text for a URL. Slashes stay as they are.
pub fn percent_encoded(text: &str) -> String {
    const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'.')
        .remove(b'_')
        .remove(b'~')
        .remove(b'/');
    utf8_percent_encode(text, ENCODED).to_string()
}

/// Formats a duration for a URL. The API takes at most 9 digits, which in milliseconds are less
/// than 12 days.
pub fn duration_parameter(duration: Duration) -> String {
    hivemind_types::duration_text::format(duration).replace(' ', "")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_lifetime_fits_into_the_digits_that_the_api_takes() {
        assert_eq!(
            duration_parameter(Duration::from_secs(300 * 86_400)),
            "300d"
        );
        assert_eq!(
            duration_parameter(Duration::from_secs(300 * 86_400 + 1)),
            "25920001s"
        );
        assert_eq!(duration_parameter(Duration::from_millis(1_500)), "1500ms");
    }
}
