//! Tells which web page has made a request. The server and the CLI's proxy apply the same rules.

use hivemind_sections::Url;
use http::{HeaderMap, header};

/// Whether a request is from a page with exactly the address that it asks, or from no page. Another port is another origin.
pub fn is_same_origin(headers: &HeaderMap) -> bool {
    let host = headers
        .get(header::HOST)
        .and_then(|host| host.to_str().ok());
    let is_own = |origin: &str| {
        Url::parse(origin).is_some_and(|url| Some(url.authority()) == host && url.rest().is_empty())
    };
    headers
        .get_all(header::ORIGIN)
        .iter()
        .all(|origin| origin.to_str().is_ok_and(is_own))
        && !is_cross_site(headers)
}

/// Whether the browser reports that a page of another site made the request. A `no-cors` request has no `Origin`, but has these headers
/// (<https://www.w3.org/TR/fetch-metadata/>). A link that a person follows is allowed.
pub fn is_cross_site(headers: &HeaderMap) -> bool {
    let has = |name: &str, value: &str| {
        headers
            .get_all(name)
            .iter()
            .any(|found| found.as_bytes().eq_ignore_ascii_case(value.as_bytes()))
    };
    has("sec-fetch-site", "cross-site")
        && !(has("sec-fetch-mode", "navigate") && has("sec-fetch-dest", "document"))
}
