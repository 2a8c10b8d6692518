//! The parser for the URLs of nodes, health checks, webhooks and registered endpoints.

use std::num::ParseIntError;

use http::uri::{Authority, Scheme};

/// The parts of `SCHEME://CREDENTIALS@HOST:PORT/PATH?QUERY#FRAGMENT` (RFC 3986), as they were
/// written.
///
/// It has no `Debug`, because it can contain a password. [`ShownUrl`](crate::ShownUrl) hides that.
#[derive(Clone, Copy)]
pub struct Url<'a> {
    scheme: Option<&'a str>,
    authority: &'a str,
    rest: &'a str,
}

impl<'a> Url<'a> {
    /// Parses the URL of a server to connect to. `None` unless it has a valid scheme, a host, and a
    /// valid port or none. The caller decides which schemes, credentials and paths it accepts.
    pub fn parse(text: &'a str) -> Option<Self> {
        let url = Url::split(text);
        url.scheme?.parse::<Scheme>().ok()?;
        url.authority.parse::<Authority>().ok()?;
        if url.host().is_empty() || url.port().is_err() {
            return None;
        }
        Some(url)
    }

    /// Splits any text, and checks nothing. The URLs of other programs need not follow the RFC:
    /// `jdbc:postgresql://db/shop`.
    pub fn split(text: &'a str) -> Self {
        match text.split_once("://") {
            Some((scheme, rest)) => Url {
                scheme: Some(scheme),
                ..Url::without_scheme(rest)
            },
            None => Url::without_scheme(text),
        }
    }

    /// Like [`Url::split`], for a text that starts with the authority, such as `db1:5432`.
    pub fn without_scheme(text: &'a str) -> Self {
        let end = text.find(['/', '?', '#']).unwrap_or(text.len());
        Url {
            scheme: None,
            authority: &text[..end],
            rest: &text[end..],
        }
    }

    /// The text before `://`.
    pub fn scheme(&self) -> Option<&'a str> {
        self.scheme
    }

    /// Whether the URL has this scheme, in any case.
    pub fn has_scheme(&self, scheme: &str) -> bool {
        self.scheme
            .is_some_and(|own| own.eq_ignore_ascii_case(scheme))
    }

    /// The credentials and the address.
    pub fn authority(&self) -> &'a str {
        self.authority
    }

    /// `USER:PASSWORD`, or only the user.
    pub fn credentials(&self) -> Option<&'a str> {
        self.authority
            .rsplit_once('@')
            .map(|(credentials, _)| credentials)
    }

    /// The host and the port, as in the header `Host`.
    pub fn address(&self) -> &'a str {
        self.authority
            .rsplit_once('@')
            .map_or(self.authority, |(_, address)| address)
    }

    /// The host name or IP address, with its brackets.
    pub fn written_host(&self) -> &'a str {
        let address = self.address();
        match address.rsplit_once(':') {
            // Any other colon is inside an IPv6 address.
            Some((host, _)) if host.ends_with(']') || !host.contains([':', '[']) => host,
            _ => address,
        }
    }

    /// The host name or IP address, without brackets. Empty if a bracket is not closed at its end.
    pub fn host(&self) -> &'a str {
        let host = self.written_host();
        match host.strip_prefix('[') {
            Some(inside) => inside.strip_suffix(']').unwrap_or_default(),
            None => host,
        }
    }

    /// The port, or else [the default port of the scheme](Url::default_port).
    ///
    /// # Errors
    /// The text after the colon is not a number up to 65535.
    pub fn port(&self) -> Result<Option<u16>, ParseIntError> {
        let after_host = &self.address()[self.written_host().len()..];
        match after_host.strip_prefix(':') {
            Some(digits) => digits.parse().map(Some),
            None => Ok(self.default_port()),
        }
    }

    /// The port of the scheme, if that is one of the web.
    pub fn default_port(&self) -> Option<u16> {
        let known = [("http", 80), ("https", 443), ("ws", 80), ("wss", 443)];
        known
            .into_iter()
            .find(|(scheme, _)| self.has_scheme(scheme))
            .map(|(_, port)| port)
    }

    /// The path, the query and the fragment.
    pub fn rest(&self) -> &'a str {
        self.rest
    }

    /// The path and the query, as a request has them. It starts with a slash.
    pub fn request_target(&self) -> String {
        let target = self.rest.split('#').next().unwrap_or_default();
        if target.starts_with('/') {
            target.to_owned()
        } else {
            format!("/{target}")
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_has_a_host_a_port_and_a_request_target() {
        for (text, host, port, target) in [
            ("HTTP://web_1", "web_1", Some(80), "/"),
            (
                "https://user:p@ss@[2001:db8::1]?a=b@c#d",
                "2001:db8::1",
                Some(443),
                "/?a=b@c",
            ),
            ("tcp://[::1]:5432", "::1", Some(5432), "/"),
            ("redis://db//a:1", "db", None, "//a:1"),
        ] {
            let url = Url::parse(text).unwrap();
            assert_eq!(url.host(), host);
            assert_eq!(url.port(), Ok(port), "{text}");
            assert_eq!(url.request_target(), target);
        }
    }

    #[test]
    fn a_server_needs_a_valid_address() {
        for address in [
            "", ":1", "a:", "a:65536", "a:b", "a b", "::1", "[::1", "[::1]x", "[]", "user@", "ü",
        ] {
            assert!(
                Url::parse(&format!("http://{address}/")).is_none(),
                "{address}"
            );
        }
        assert!(Url::parse("web1:80").is_none());
    }
}
