//! Checks `Host` and `Origin` of requests over loopback. Otherwise a web page could reach the node
//! through a DNS name that its author points to this computer (DNS rebinding).

use std::net::IpAddr;

use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderName, Request, Uri, Version, header};
use hivemind_api::model::ApiErrorKind;
use hivemind_api::origin::{is_cross_site, is_same_origin};

use super::authorization::bearer;
use crate::api_error::ApiError;

/// Headers that proxies add (RFC 7239, its predecessor, and RFC 9110, section 7.6.3).
const FORWARDING_HEADERS: [HeaderName; 3] = [
    header::FORWARDED,
    HeaderName::from_static("x-forwarded-for"),
    header::VIA,
];

/// Whether a proxy forwarded the request and says so. Some proxies do not.
pub(crate) fn is_forwarded(headers: &HeaderMap) -> bool {
    FORWARDING_HEADERS
        .iter()
        .any(|name| headers.contains_key(name))
}

/// Rejects a request that names another host or comes from another site. `allowed_hosts` are
/// additional names of this computer.
pub(crate) fn check<T>(request: &Request<T>, allowed_hosts: &[String]) -> Result<(), ApiError> {
    let headers = request.headers();
    let misdirected = |host: &str| {
        let host: String = host.chars().take(64).collect();
        ApiError::new(
            ApiErrorKind::Misdirected,
            format!(
                "the host `{host}` is not this computer; use localhost, or add the name to `http.allowed_hosts`"
            ),
        )
    };
    if let Some(authority) = request.uri().authority()
        && !is_this_host(authority, allowed_hosts)
    {
        return Err(misdirected(authority.as_str()));
    }
    let mut host_headers = headers.get_all(header::HOST).iter();
    match (host_headers.next(), host_headers.next()) {
        (Some(host), None) => {
            let host = host.to_str().unwrap_or_default();
            if !host
                .parse::<Authority>()
                .is_ok_and(|authority| is_this_host(&authority, allowed_hosts))
            {
                return Err(misdirected(host));
            }
        }
        // HTTP/1.0 does not require the header, and some health checks omit it. Browsers always
        // send it.
        (None, _) if request.version() <= Version::HTTP_10 => {}
        (None, _) => {
            return Err(ApiError::bad_request("the `Host` header is missing"));
        }
        (Some(_), Some(_)) => {
            return Err(ApiError::bad_request(
                "the request has more than one `Host` header",
            ));
        }
    }
    let is_foreign = |origin: &axum::http::HeaderValue| {
        let site = origin.to_str().ok().and_then(|origin| {
            origin
                .strip_prefix("http://")
                .or_else(|| origin.strip_prefix("https://"))
        });
        let authority = site.and_then(|site| site.parse::<Authority>().ok());
        !authority.is_some_and(|authority| is_this_host(&authority, allowed_hosts))
    };
    if headers.get_all(header::ORIGIN).iter().any(is_foreign) {
        return Err(ApiError::new(
            ApiErrorKind::ForeignOrigin,
            "web pages of other sites cannot use this API",
        ));
    }
    if is_cross_site(headers) {
        return Err(ApiError::new(
            ApiErrorKind::ForeignOrigin,
            "web pages of other sites cannot use this API; only links to it work",
        ));
    }
    if !request.method().is_safe() && !may_write(headers, allowed_hosts) {
        let detail = "a web page at another address or port cannot change anything; a proxy must pass the header `Host` on";
        return Err(ApiError::new(ApiErrorKind::ForeignOrigin, detail));
    }
    Ok(())
}

/// Whether a request is from no page, or from one of this server. Any process can serve a page on
/// another port of this computer. A browser lets that page send a POST, although it hides the
/// response.
fn may_write(headers: &HeaderMap, allowed_hosts: &[String]) -> bool {
    // The browser knows best, because a proxy may have replaced `Host`.
    if let Some(site) = headers.get("sec-fetch-site") {
        return site == "same-origin" || site == "none";
    }
    // Browsers omit that header for a proxy with plain HTTP. A page of another origin cannot add a
    // credential without the server's consent.
    let origin = headers
        .get(header::ORIGIN)
        .and_then(|origin| origin.to_str().ok()?.parse::<Uri>().ok());
    let host = origin.as_ref().and_then(Uri::host);
    let is_of_proxy = host.is_some_and(|host| {
        allowed_hosts
            .iter()
            .any(|name| name.eq_ignore_ascii_case(host))
    });
    is_same_origin(headers) || (is_of_proxy && bearer(headers).is_some())
}

fn is_this_host(authority: &Authority, allowed_hosts: &[String]) -> bool {
    let host = authority.host();
    let without_brackets = host
        .strip_prefix('[')
        .and_then(|host| host.strip_suffix(']'))
        .unwrap_or(host);
    let is_loopback = without_brackets
        .parse::<IpAddr>()
        .is_ok_and(|address| address.to_canonical().is_loopback());
    let is_named = |name: &String| name.eq_ignore_ascii_case(host);
    !authority.as_str().contains('@')
        && (is_loopback
            || host.eq_ignore_ascii_case("localhost")
            || allowed_hosts.iter().any(is_named))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check_request(uri: &str, headers: &[(&'static str, &str)]) -> Option<ApiErrorKind> {
        check_version(Version::HTTP_11, uri, headers)
    }

    fn check_version(
        version: Version,
        uri: &str,
        headers: &[(&'static str, &str)],
    ) -> Option<ApiErrorKind> {
        let mut request = Request::builder().version(version).uri(uri);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        check(&request.body(()).unwrap(), &["node1.example".to_owned()])
            .err()
            .map(|error| error.kind)
    }

    #[test]
    fn only_http_1_0_may_omit_the_host() {
        assert_eq!(check_version(Version::HTTP_10, "/", &[]), None);
        assert_eq!(
            check_version(Version::HTTP_11, "/", &[]),
            Some(ApiErrorKind::BadRequest)
        );
        assert_eq!(
            check_version(Version::HTTP_10, "/", &[("host", "evil.example")]),
            Some(ApiErrorKind::Misdirected)
        );
        assert_eq!(
            check_version(Version::HTTP_10, "/", &[("origin", "https://evil.example")]),
            Some(ApiErrorKind::ForeignOrigin)
        );
    }

    #[test]
    fn only_names_of_this_computer_are_accepted() {
        for host in [
            "localhost",
            "LocalHost:6553",
            "127.0.0.1:6553",
            "127.9.9.9",
            "[::1]:6553",
            "Node1.Example:80",
        ] {
            assert_eq!(check_request("/", &[("host", host)]), None, "{host}");
        }
        for host in [
            "evil.example",
            "localhost.evil.example",
            "10.0.0.1",
            "127.0.0.1@evil.example",
            "evil@localhost",
            "[::2]",
            "",
            "a b",
        ] {
            assert_eq!(
                check_request("/", &[("host", host)]),
                Some(ApiErrorKind::Misdirected),
                "{host}"
            );
        }
        assert_eq!(check_request("/", &[]), Some(ApiErrorKind::BadRequest));
        assert_eq!(
            check_request("/", &[("host", "localhost"), ("host", "localhost")]),
            Some(ApiErrorKind::BadRequest)
        );
        assert_eq!(
            check_request("http://evil.example/", &[("host", "localhost")]),
            Some(ApiErrorKind::Misdirected)
        );
    }

    #[test]
    fn requests_from_other_sites_are_rejected() {
        assert_eq!(
            check_request(
                "/",
                &[("host", "localhost"), ("origin", "http://localhost:6553")]
            ),
            None
        );
        for origin in [
            "https://evil.example",
            "null",
            "http://127.0.0.1.evil.example",
            "file://localhost",
            "",
        ] {
            assert_eq!(
                check_request("/", &[("host", "localhost"), ("origin", origin)]),
                Some(ApiErrorKind::ForeignOrigin),
                "{origin}"
            );
        }
    }

    #[test]
    fn another_site_may_link_here_but_not_send_requests() {
        let of = |mode: &str, dest: &str| {
            let fetch = [
                ("host", "localhost"),
                ("sec-fetch-site", "cross-site"),
                ("sec-fetch-mode", mode),
                ("sec-fetch-dest", dest),
            ];
            check_request("/api/v1/events", &fetch)
        };
        assert_eq!(
            of("no-cors", "empty"),
            Some(ApiErrorKind::ForeignOrigin),
            "a fetch without CORS"
        );
        assert_eq!(of("no-cors", "image"), Some(ApiErrorKind::ForeignOrigin));
        assert_eq!(of("navigate", "iframe"), Some(ApiErrorKind::ForeignOrigin));
        assert_eq!(of("navigate", "document"), None);
        for site in ["none", "same-origin", "same-site"] {
            assert_eq!(
                check_request("/", &[("host", "localhost"), ("sec-fetch-site", site)]),
                None,
                "{site}"
            );
        }
    }
}
