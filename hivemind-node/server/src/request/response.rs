//! Builds responses, with headers about the age of the data.

use axum::body::Body;
use axum::http::{HeaderName, HeaderValue, header};
use axum::response::Response;
use hivemind_api::STALE_SINCE;
use hivemind_api::rfc3339;
use hivemind_core::time::Timestamp;
use hivemind_core::view::View;
use serde::Serialize;

use crate::conversions::{json_body, short_header};
use crate::state::AppState;

/// The position of the event log that the response reflects.
pub(crate) const POSITION: HeaderName = HeaderName::from_static("hivemind-position");
/// Seconds since the node last heard from the leader, or since its start.
pub(crate) const LAST_CONTACT: HeaderName = HeaderName::from_static("hivemind-last-contact");
/// `true` if the voters have no quorum, as far as the node knows.
pub(crate) const DEGRADED: HeaderName = HeaderName::from_static("hivemind-degraded");

/// The media type of the content of a record. hivemind does not know its real type.
pub(crate) const CONTENT_TYPE: &str = "application/octet-stream";
pub(crate) const EVENT_STREAM_TYPE: &str = "text/event-stream";

/// The number of headers that a response has when it is sent.
const USUAL_HEADERS: usize = 12;

/// Marks a response to a HEAD request that must have no `Content-Length`, and must close the
/// connection. `curl -X HEAD` waits for a body otherwise.
#[derive(Clone, Copy)]
pub(crate) struct EndsConnection;

/// A response with text of this media type.
pub(crate) fn text(media_type: &'static str, body: impl Into<Body>) -> Response {
    let mut response = Response::new(body.into());
    response.headers_mut().reserve(USUAL_HEADERS);
    response
        .headers_mut()
        .insert(header::CONTENT_TYPE, HeaderValue::from_static(media_type));
    response
}

/// A response with a value as JSON.
pub(crate) fn json<T: Serialize>(value: &T) -> Response {
    text("application/json", json_body(value))
}

/// Tells the client that this part of its request has had no effect.
pub(crate) fn name_ignored(response: &mut Response, name: &'static str) {
    response
        .headers_mut()
        .append("hivemind-ignored", HeaderValue::from_static(name));
}

/// Adds the header [`STALE_SINCE`], if the records in the response are from a cache that gets no
/// updates.
pub(crate) fn with_stale_since(stale_since: Option<Timestamp>, mut response: Response) -> Response {
    if let Some(time) = stale_since.and_then(|time| HeaderValue::from_str(&rfc3339(time)).ok()) {
        response.headers_mut().insert(STALE_SINCE, time);
    }
    response
}

/// Adds the headers that describe the view from which the response was made.
pub(crate) fn with_view_headers(app: &AppState, view: &View, mut response: Response) -> Response {
    let last_contact = app
        .handle
        .time_since_leader_contact()
        .unwrap_or_else(|| app.handle.uptime());
    let headers = response.headers_mut();
    headers.insert(
        POSITION,
        short_header(format_args!("{}", view.cluster_state.position())),
    );
    headers.insert(
        LAST_CONTACT,
        short_header(format_args!(
            "{}.{:03}",
            last_contact.as_secs(),
            last_contact.subsec_millis()
        )),
    );
    headers.insert(
        DEGRADED,
        HeaderValue::from_static(if view.condition.degraded {
            "true"
        } else {
            "false"
        }),
    );
    response
}
