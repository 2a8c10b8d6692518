//! Takes the id of a request from its header, or creates a new id.

use std::sync::atomic::{AtomicU64, Ordering};

use axum::http::{HeaderMap, HeaderName, HeaderValue};
use hivemind_pki::random_bytes;

use crate::conversions::short_header;

/// The header with the id, in requests and responses.
pub(crate) const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

const MAX_LENGTH: usize = 64;

/// Creates ids from a random number of this start and a counter.
#[derive(Debug)]
pub(crate) struct RequestIdGenerator {
    start_id: u32,
    count: AtomicU64,
}

impl RequestIdGenerator {
    pub(crate) fn new() -> Self {
        RequestIdGenerator {
            start_id: u32::from_be_bytes(random_bytes()),
            count: AtomicU64::new(0),
        }
    }

    /// The request's id.
    pub(crate) fn id_of(&self, headers: &HeaderMap) -> HeaderValue {
        let sent = headers
            .get(REQUEST_ID)
            .filter(|id| id.to_str().is_ok_and(is_valid));
        sent.cloned().unwrap_or_else(|| self.new_id())
    }

    fn new_id(&self) -> HeaderValue {
        short_header(format_args!(
            "{:08x}-{:x}",
            self.start_id,
            self.count.fetch_add(1, Ordering::Relaxed)
        ))
    }
}

fn is_valid(id: &str) -> bool {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"-._".contains(&byte);
    (1..=MAX_LENGTH).contains(&id.len()) && id.bytes().all(is_allowed)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_valid_id_is_kept_and_any_other_is_replaced() {
        let ids = RequestIdGenerator::new();
        let of = |id: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(REQUEST_ID, id.parse().unwrap());
            ids.id_of(&headers)
        };
        assert_eq!(of("a-1.B_2"), "a-1.B_2");
        for bad in ["", "a b", "a;b", "a\"", &"x".repeat(65)] {
            let new = of(bad);
            assert!(
                new != bad && is_valid(new.to_str().unwrap()),
                "{bad:?} {new:?}"
            );
        }
        assert_ne!(ids.id_of(&HeaderMap::new()), ids.id_of(&HeaderMap::new()));
    }
}
