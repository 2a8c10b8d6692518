//! The URL of a health check.

use std::fmt;
use std::net::{Ipv4Addr, Ipv6Addr};

use hivemind_sections::{ShownUrl, Url};

/// The protocol of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Scheme {
    Tcp,
    Http,
    Https,
    Grpc,
    Grpcs,
}

impl Scheme {
    pub(crate) fn name(self) -> &'static str {
        match self {
            Scheme::Tcp => "tcp",
            Scheme::Http => "http",
            Scheme::Https => "https",
            Scheme::Grpc => "grpc",
            Scheme::Grpcs => "grpcs",
        }
    }

    pub(crate) fn is_http(self) -> bool {
        matches!(self, Scheme::Http | Scheme::Https)
    }

    pub(crate) fn is_tls(self) -> bool {
        matches!(self, Scheme::Https | Scheme::Grpcs)
    }
}

/// A URL that a check can use. It is displayed without its query, because results are published to
/// all readers of the cluster.
#[derive(Clone, Debug)]
pub(crate) struct CheckUrl {
    pub(crate) scheme: Scheme,
    /// `host:port`.
    pub(crate) address: String,
    /// The path and query. For gRPC, a slash and the name of the service.
    pub(crate) path: String,
}

impl CheckUrl {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        if !text.chars().all(|char| char.is_ascii_graphic()) {
            return None;
        }
        let url = Url::parse(text)?;
        // Go accepts brackets around an IPv4 address, and Fabio writes them.
        let host = if url.host().parse::<Ipv4Addr>().is_ok() {
            url.host()
        } else {
            url.written_host()
        };
        let is_ipv6 = url.host().parse::<Ipv6Addr>().is_ok();
        let is_name = host
            .chars()
            .all(|char| char.is_ascii_alphanumeric() || matches!(char, '-' | '.' | '_'));
        if !(is_ipv6 || is_name) || url.credentials().is_some() {
            return None;
        }
        let Ok(Some(port @ 1..)) = url.port() else {
            return None;
        };
        let scheme = match url.scheme()? {
            "tcp" if url.rest().is_empty() => Scheme::Tcp,
            "http" => Scheme::Http,
            "https" => Scheme::Https,
            "grpc" if !url.rest().contains(['?', '#']) => Scheme::Grpc,
            "grpcs" if !url.rest().contains(['?', '#']) => Scheme::Grpcs,
            _ => return None,
        };
        Some(CheckUrl {
            scheme,
            address: format!("{host}:{port}"),
            path: url.request_target(),
        })
    }

    /// The host name or IP address, without brackets.
    #[cfg(feature = "io")]
    pub(crate) fn host(&self) -> &str {
        Url::without_scheme(&self.address).host()
    }
}

impl fmt::Display for CheckUrl {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        ShownUrl::new(&format!(
            "{}://{}{}",
            self.scheme.name(),
            self.address,
            self.path
        ))
        .fmt(f)
    }
}
