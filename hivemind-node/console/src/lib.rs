//! A part of `hivemind-node`, which chooses what is public: depend on that crate, not on this one.
//!
//! The web console: the files in `web`, as they are. They have no data, and use the public HTTP API
//! with the permissions of the user.

use http::{Method, Response, header};

/// Only these files run, they connect only to their own address, and no text can become markup.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; base-uri 'none'; \
                      form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'";

macro_rules! files {
    ($($name:literal,)*) => { &[$((concat!("/console/", $name), include_str!(concat!("../web/", $name)))),*] };
}

/// The path and the content of each file.
const FILES: &[(&str, &str)] = files![
    "console.css",
    "icon.svg",
    "access.js",
    "api.js",
    "charts.js",
    "dialogs.js",
    "diff.js",
    "dom.js",
    "format.js",
    "key-names.js",
    "live.js",
    "main.js",
    "router.js",
    "search.js",
    "table.js",
    "widgets.js",
    "parts/cluster-map.js",
    "parts/descriptions.js",
    "parts/drain-question.js",
    "parts/entries.js",
    "parts/host-list.js",
    "parts/instances.js",
    "parts/problems.js",
    "parts/route-list.js",
    "parts/run-list.js",
    "parts/service-list.js",
    "parts/tail.js",
    "pages/access.js",
    "pages/applications.js",
    "pages/hosts.js",
    "pages/key-editor.js",
    "pages/keys.js",
    "pages/logs.js",
    "pages/overview.js",
    "pages/routes.js",
    "pages/runs.js",
    "pages/services.js",
    "pages/streams.js",
    "pages/timeline.js",
];

/// The response to a request for a file of the console. `None` for other requests. Only a client
/// that asks for HTML gets the console at `/`.
pub fn respond(method: &Method, path: &str, wants_html: bool) -> Option<Response<&'static str>> {
    let content = match path {
        _ if !matches!(*method, Method::GET | Method::HEAD) => return None,
        "/" if wants_html => include_str!("../web/index.html"),
        _ => FILES.iter().find(|(name, _)| *name == path)?.1,
    };
    let media_type = match path.rsplit('.').next() {
        Some("js") => "text/javascript; charset=utf-8",
        Some("css") => "text/css; charset=utf-8",
        Some("svg") => "image/svg+xml",
        _ => "text/html; charset=utf-8",
    };
    Response::builder()
        .header(header::CONTENT_TYPE, media_type)
        .header(header::CONTENT_SECURITY_POLICY, POLICY)
        .body(content)
        .ok()
}
