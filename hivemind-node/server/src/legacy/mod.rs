//! Serves the former routes, and adds the former names to responses.

use axum::body::{Body, Bytes, to_bytes};
use axum::http::request::Parts;
use axum::http::{HeaderValue, Uri, header};
use axum::response::Response;
pub use hivemind_api::legacy::{self as names, NAMES};
use serde_json::Value;

/// The operations that the old version had too. `*` stands for one segment of the path after
/// `/api/v1/`.
const OLD_OPERATIONS: &str = "admitted ca ca/retire ca/rotate configs configs/* credentials credentials/*/revoke events features \
    features/*/enable leader/transfer members members/* members/*/evict members/*/history members/*/leave neighborhoods services status \
    tokens tokens/*/revoke voters voters/*/add voters/*/remove";

/// Today's path for a former one.
fn new_path(path: &str) -> Option<String> {
    if let Some(rest @ ("" | "/rotate" | "/retire")) = path.strip_prefix("/api/v1/authority") {
        return Some(format!("/api/v1/ca{rest}"));
    }
    let name = path
        .strip_prefix("/api/v1/why/")
        .filter(|name| !name.is_empty() && !name.contains('/'))?;
    Some(format!("/api/v1/members/{name}/history"))
}

fn is_old_operation(path: &str) -> bool {
    let Some(path) = path.strip_prefix("/api/v1/") else {
        return path == "/metrics";
    };
    let matches = |pattern: &str| {
        let same = pattern
            .split('/')
            .zip(path.split('/'))
            .all(|(expected, found)| expected == "*" || expected == found);
        same && pattern.split('/').count() == path.split('/').count()
    };
    OLD_OPERATIONS.split_whitespace().any(matches)
}

/// What happens to the response to a request.
#[derive(Clone, Copy)]
pub(crate) enum Translation {
    None,
    /// The client has declined the former names, and only learns that others get them.
    Declined,
    FormerNames,
}

impl Translation {
    /// Replaces a former route with today's. It always works, and responds with the former names.
    /// Other routes add them if `is_on`.
    pub(crate) fn of_request(head: &mut Parts, is_on: bool) -> Self {
        let query = |uri: &Uri| {
            uri.query()
                .map(|query| format!("?{query}"))
                .unwrap_or_default()
        };
        match new_path(head.uri.path())
            .and_then(|path| (path + &query(&head.uri)).parse::<Uri>().ok())
        {
            Some(uri) => head.uri = uri,
            None if is_on && is_old_operation(head.uri.path()) => {}
            None => return Translation::None,
        }
        if head.headers.contains_key(NAMES) {
            Translation::Declined
        } else {
            Translation::FormerNames
        }
    }

    /// Translates the headers, and the body unless it is a stream.
    pub(crate) async fn apply(self, mut response: Response) -> Response {
        if matches!(self, Translation::FormerNames)
            && let Some(age) = response.headers().get("hivemind-last-contact").cloned()
        {
            response.headers_mut().insert("hivemind-age", age);
        }
        let media_type = response
            .headers()
            .get(header::CONTENT_TYPE)
            .and_then(|value| value.to_str().ok()?.split(';').next());
        let translate: fn(&str) -> Option<String> = match (self, media_type) {
            (Translation::FormerNames, Some("application/json")) => add_to_json,
            (Translation::FormerNames, Some("text/plain")) => {
                |text| Some(names::add_to_metrics(text))
            }
            (Translation::FormerNames | Translation::None, _) => return response,
            (Translation::Declined, _) => {
                response
                    .headers_mut()
                    .insert(NAMES, HeaderValue::from_static("former"));
                return response;
            }
        };
        let (mut parts, body) = response.into_parts();
        parts.headers.remove(header::CONTENT_LENGTH);
        let body = to_bytes(body, usize::MAX)
            .await
            .expect("the handler has the whole body in memory");
        Response::from_parts(
            parts,
            Body::from(
                str::from_utf8(&body)
                    .ok()
                    .and_then(translate)
                    .map_or(body, Bytes::from),
            ),
        )
    }

    pub(crate) fn apply_to_event(self, event: Vec<u8>) -> Vec<u8> {
        match self {
            Translation::FormerNames => str::from_utf8(&event)
                .ok()
                .and_then(names::add_to_event)
                .map_or(event, String::into_bytes),
            Translation::None | Translation::Declined => event,
        }
    }
}

fn add_to_json(text: &str) -> Option<String> {
    let mut value: Value = serde_json::from_str(text).ok()?;
    names::add_to_json(&mut value);
    Some(value.to_string())
}
