//! The headers in which a proxy tells an application about the client. Applications believe them, so
//! only the peers in `trusted_proxies` may send them.
//!
//! The template sets the usual ones itself. The directives for the others are written here, because a
//! loop of the template in each server would take most of the time.

use std::fmt::Write as _;

use serde::Serialize;

/// The headers that the template sets, or that describe the body.
const OURS: [&str; 6] = [
    "X-Forwarded-For",
    "X-Forwarded-Host",
    "X-Forwarded-Proto",
    "X-Real-IP",
    "Content-Length",
    "Transfer-Encoding",
];
/// What frameworks read besides these.
const OTHERS: [&str; 29] = [
    // The address.
    "Forwarded",
    "Forwarded-For",
    "X-Forwarded",
    "X-Original-Forwarded-For",
    "Client-IP",
    "X-Client-IP",
    "X-Cluster-Client-IP",
    "True-Client-IP",
    "CF-Connecting-IP",
    "Fastly-Client-IP",
    // The scheme.
    "X-Forwarded-Ssl",
    "X-Forwarded-Scheme",
    "X-Forwarded-Protocol",
    "X-Scheme",
    "X-Url-Scheme",
    "Front-End-Https",
    "CF-Visitor",
    "CloudFront-Forwarded-Proto",
    // The rest of the URL.
    "X-Forwarded-Server",
    "X-Forwarded-Port",
    "X-Forwarded-Prefix",
    "X-Forwarded-Uri",
    "X-Script-Name",
    "X-Original-URL",
    "X-Rewrite-URL",
    // The client's certificate, the files that Rack lets nginx send, and `HTTP_PROXY` of CGI.
    "X-Forwarded-Client-Cert",
    "X-Sendfile-Type",
    "X-Accel-Mapping",
    "Proxy",
];

/// Directives for the template. Each text is one line.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub(crate) struct ForwardingHeaders {
    /// The blocks `map` that the other directives need. Empty without trusted proxies.
    maps: String,
    proxy: String,
    grpc: String,
    /// Removes the spellings with `_`, which many applications read as `-`.
    proxy_lookalikes: String,
    grpc_lookalikes: String,
}

impl ForwardingHeaders {
    pub(crate) fn new(has_trusted_proxies: bool) -> Self {
        let mut headers = ForwardingHeaders::default();
        for (number, name) in OTHERS.iter().enumerate() {
            let mut value = "\"\"".to_owned();
            if has_trusted_proxies {
                value = format!("$hivemind_h{number}");
                let received = name.to_ascii_lowercase().replace('-', "_");
                let _ = write!(
                    headers.maps,
                    "map $hivemind_is_trusted {value} {{ yes $http_{received}; }} "
                );
            }
            let _ = write!(headers.proxy, "proxy_set_header {name} {value}; ");
            let _ = write!(headers.grpc, "grpc_set_header {name} {value}; ");
        }
        for name in OURS.iter().chain(&OTHERS).flat_map(|name| lookalikes(name)) {
            let _ = write!(headers.proxy_lookalikes, "proxy_set_header {name} \"\"; ");
        }
        // nginx has a fixed limit for the headers of gRPC, whose servers tell `_` from `-`.
        for name in OURS.iter().flat_map(|name| lookalikes(name)) {
            let _ = write!(headers.grpc_lookalikes, "grpc_set_header {name} \"\"; ");
        }
        headers
    }
}

/// Whether an application may believe what a header says about the client.
pub(crate) fn is_forwarding_header(name: &str) -> bool {
    let mut all = OURS.iter().chain(&OTHERS);
    all.any(|known| known.eq_ignore_ascii_case(name))
}

/// All spellings of a name with `_` in place of at least one `-`.
fn lookalikes(name: &str) -> Vec<String> {
    let mut spellings = vec![name.to_owned()];
    for (position, _) in name.match_indices('-') {
        for mut spelling in spellings.clone() {
            spelling.replace_range(position..=position, "_");
            spellings.push(spelling);
        }
    }
    spellings.split_off(1)
}
