//! The URL of a health check.

use std::net::Ipv6Addr;

use hivemind_sections::Url;

/// The protocol of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scheme {
    Tcp,
    Http,
    Https,
}

/// A URL that a check can use.
#[derive(Debug)]
pub(crate) struct CheckUrl {
    pub(crate) scheme: Scheme,
    /// `host:port`.
    pub(crate) address: String,
    /// The path and query.
    pub(crate) path: String,
}

impl CheckUrl {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        if !text.chars().all(|char| char.is_ascii_graphic()) {
            return None;
        }
        let url = Url::parse(text)?;
        let is_ipv6 = url.host().parse::<Ipv6Addr>().is_ok();
        let is_name = url.written_host().chars().all(|char| char.is_ascii_alphanumeric() || matches!(char, '-' | '.' | '_'));
        if !(is_ipv6 || is_name) || url.credentials().is_some() {
            return None;
        }
        let Ok(Some(port @ 1..)) = url.port() else { return None };
        let scheme = match url.scheme()? {
            "tcp" if url.rest().is_empty() => Scheme::Tcp,
            "http" => Scheme::Http,
            "https" => Scheme::Https,
            _ => return None,
        };
        Some(CheckUrl { scheme, address: format!("{}:{port}", url.written_host()), path: url.request_target() })
    }
}
