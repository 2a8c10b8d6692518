//! Where a redirect leads a health check.

use percent_encoding::{AsciiSet, CONTROLS, percent_encode};

use crate::file::check_url::{CheckUrl, Scheme};

/// Some servers send spaces or UTF-8.
const ENCODED: &AsciiSet = &CONTROLS.add(b' ');

/// Resolves the header `Location` of a response from `base` (RFC 3986, section 5.2). `None` unless
/// it leads to a valid URL of HTTP.
pub(crate) fn target(base: &CheckUrl, location: &[u8]) -> Option<CheckUrl> {
    let location = percent_encode(location, ENCODED).to_string();
    let reference = location.split('#').next().unwrap_or_default();
    let base_path = base.path.split('?').next().unwrap_or_default();
    let origin = format!("{}://{}", base.scheme.name(), base.address);
    let url = match reference.split_once(':') {
        Some((scheme, rest)) if !scheme.contains(['/', '?']) => {
            format!("{}:{rest}", scheme.to_ascii_lowercase())
        }
        _ if reference.is_empty() => return None,
        _ if reference.starts_with("//") => format!("{}:{reference}", base.scheme.name()),
        _ if reference.starts_with('/') => format!("{origin}{reference}"),
        _ if reference.starts_with('?') => format!("{origin}{base_path}{reference}"),
        _ => format!("{origin}{}/{reference}", base_path.rsplit_once('/')?.0),
    };
    let url = CheckUrl::parse(&url).filter(|url| url.scheme.is_http())?;
    Some(CheckUrl {
        path: without_dots(&url.path),
        ..url
    })
}

/// Whether the headers of a check may go to `target`: it is the server of the check, or its host
/// has moved the check to HTTPS.
pub(crate) fn is_same_server(check: &CheckUrl, target: &CheckUrl) -> bool {
    match (check.scheme, target.scheme) {
        (Scheme::Http, Scheme::Https) => check.host().eq_ignore_ascii_case(target.host()),
        (before, after) => before == after && check.address.eq_ignore_ascii_case(&target.address),
    }
}

/// Removes the segments `.` and `..` from a path that starts with a slash, and keeps its query.
fn without_dots(target: &str) -> String {
    let (path, query) = target.split_at(target.find('?').unwrap_or(target.len()));
    let mut segments = Vec::new();
    for segment in path.split('/').skip(1) {
        match segment {
            "." => {}
            ".." => drop(segments.pop()),
            _ => segments.push(segment),
        }
    }
    if path.ends_with("/.") || path.ends_with("/..") {
        segments.push("");
    }
    format!("/{}{query}", segments.join("/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_location_is_resolved_as_in_the_rfc() {
        let base = CheckUrl::parse("http://a/b/c/d?q").unwrap();
        let resolve =
            |location: &str| target(&base, location.as_bytes()).map(|url| url.to_string());
        for (location, expected) in [
            ("g", "http://a:80/b/c/g"),
            ("./g/", "http://a:80/b/c/g/"),
            ("/g?u=http://x/../y#z", "http://a:80/g?***"),
            ("//g", "http://g:80/"),
            ("?y", "http://a:80/b/c/d?***"),
            ("..", "http://a:80/b/"),
            ("../../../g", "http://a:80/g"),
            ("/ü b", "http://a:80/%C3%BC%20b"),
            ("HTTPS://[::1]:8443", "https://[::1]:8443/"),
        ] {
            assert_eq!(resolve(location).as_deref(), Some(expected), "{location}");
        }
        for location in [
            "",
            "tcp://a:1",
            "grpc://a:1",
            "mailto:a",
            "http://user:password@a/",
            "http://",
        ] {
            assert_eq!(resolve(location), None, "{location}");
        }
    }

    #[test]
    fn only_the_server_of_the_check_gets_its_headers() {
        let is_same = |check, target| {
            is_same_server(
                &CheckUrl::parse(check).unwrap(),
                &CheckUrl::parse(target).unwrap(),
            )
        };
        assert!(is_same("http://a/", "http://A:80/b") && is_same("http://a/", "https://a/"));
        assert!(
            !is_same("http://a/", "http://b/")
                && !is_same("http://a/", "http://a:81/")
                && !is_same("http://a/", "https://b/")
        );
        assert!(!is_same("https://a:1/", "http://a:1/"));
    }
}
