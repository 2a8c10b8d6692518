//! What an HTTP route does with its requests: it passes them to a service, applies a file of the
//! proxy, or redirects them.

use std::collections::BTreeMap;

use hivemind_types::keys::hash;
use serde::{Deserialize, Serialize};

use crate::limits::{MAX_HTTP_TEXT, check_service_label, is_file_name, is_path_character, short};
use crate::{HttpRoute, RouteOptions, SectionError, Url};

/// The keys of a route that a proxy must not ignore.
///
/// The [`HttpRoute`] of such a route names [`PLACEHOLDER_SERVICE`](Self::PLACEHOLDER_SERVICE),
/// which has no instance. So a reader that does not know these keys responds with 503, and never
/// serves the route without them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteExtension {
    /// The real service, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub service: Option<String>,
    /// The name of a file of directives on the proxy, without `.conf`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub include: Option<String>,
    /// The URL that precedes the path and query of a request in its redirect.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub redirect: Option<String>,
}

impl RouteExtension {
    /// An older proxy quotes this name in its problem, so it says what to do.
    pub const PLACEHOLDER_SERVICE: &str = "needs-newer-proxy";

    /// Checks the texts, which become part of the configuration of proxies.
    ///
    /// # Errors
    /// The first rule that a text breaks.
    pub fn check(&self) -> Result<(), SectionError> {
        if let Some(service) = &self.service {
            check_service_label(service)?;
        }
        if let Some(name) = &self.include
            && !is_file_name(name)
        {
            return Err(SectionError::InvalidIncludeName { name: short(name) });
        }
        let Some(url) = &self.redirect else {
            return Ok(());
        };
        let reason = if !is_redirect_target(url) {
            "write a URL without a query, such as \"https://www.example.org\""
        } else if self.include.is_some() {
            "it would precede the rules of `include`; remove one of the two keys"
        } else {
            return Ok(());
        };
        Err(SectionError::InvalidRedirect {
            url: short(url),
            reason,
        })
    }
}

fn is_redirect_target(text: &str) -> bool {
    let Some(url) = Url::parse(text) else {
        return false;
    };
    let is_address_character = |char: char| char.is_ascii_alphanumeric() || "-._:[]".contains(char);
    text.len() <= MAX_HTTP_TEXT
        && (url.has_scheme("http") || url.has_scheme("https"))
        && url.authority().chars().all(is_address_character)
        && url.rest().chars().all(is_path_character)
}

/// A route with its options and its extension.
#[derive(Clone, Copy, Debug)]
pub struct RouteContent<'a> {
    /// The names, the path, the certificate and the headers. Its service may be a placeholder.
    pub route: &'a HttpRoute,
    /// The service that gets the requests, if there is one.
    pub service: Option<&'a str>,
    /// See [`RouteExtension::include`].
    pub include: Option<&'a str>,
    /// See [`RouteExtension::redirect`].
    pub redirect: Option<&'a str>,
    /// How the requests are passed on.
    pub options: RouteOptions,
}

/// The parts in which routes of different hosts must agree to count as one route.
#[derive(PartialEq, Serialize)]
struct Identity<'a> {
    service: Option<&'a str>,
    include: Option<&'a str>,
    redirect: Option<&'a str>,
    certificate: Option<&'a str>,
    headers: &'a BTreeMap<String, String>,
    grpc: bool,
}

impl<'a> RouteContent<'a> {
    /// Combines the parts of one route.
    pub fn new(
        route: &'a HttpRoute,
        options: RouteOptions,
        extension: Option<&'a RouteExtension>,
    ) -> Self {
        RouteContent {
            route,
            service: match extension {
                Some(extension) => extension.service.as_deref(),
                None => Some(&route.service),
            },
            include: extension.and_then(|extension| extension.include.as_deref()),
            redirect: extension.and_then(|extension| extension.redirect.as_deref()),
            options,
        }
    }

    fn identity(&self) -> Identity<'a> {
        Identity {
            service: self.service,
            include: self.include,
            redirect: self.redirect,
            certificate: self.route.certificate.as_deref(),
            headers: &self.route.headers,
            grpc: self.options.grpc,
        }
    }

    /// Whether both do the same with a request. Names and paths are not compared.
    pub fn is_like(&self, other: &RouteContent<'_>) -> bool {
        self.identity() == other.identity()
    }

    /// A short text that is equal for routes that are [alike](Self::is_like).
    pub fn digest(&self) -> String {
        let json = serde_json::to_vec(&self.identity()).expect("a route consists of strings");
        format!("{:016x}", number_of(&[&json]))
    }

    /// See [`describe_target`].
    pub fn target(&self) -> String {
        describe_target(self.service, self.include, self.redirect)
    }
}

/// Where the requests of a route go, for people: `web`, `web, include office`, `include files` or
/// `redirect https://www.example.org`.
pub fn describe_target(
    service: Option<&str>,
    include: Option<&str>,
    redirect: Option<&str>,
) -> String {
    let parts = [
        service.map(str::to_owned),
        include.map(|name| format!("include {name}")),
        redirect.map(|url| format!("redirect {url}")),
    ];
    Vec::from_iter(parts.into_iter().flatten()).join(", ")
}

/// The first 64 bits of the hash of these parts.
pub(crate) fn number_of(parts: &[&[u8]]) -> u64 {
    let digest = hash(parts).0;
    u64::from_be_bytes(*digest.first_chunk().expect("a hash has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_text_of_an_extension_can_become_a_directive_a_variable_or_a_path() {
        let check = |key: &str, text: &str| {
            let json = serde_json::json!({ key: text });
            serde_json::from_value::<RouteExtension>(json)
                .unwrap()
                .check()
        };
        for (key, valid) in [
            ("service", "web"),
            ("include", "office-2.0"),
            ("redirect", "https://[::1]:8443/a%20b"),
        ] {
            assert_eq!(check(key, valid), Ok(()));
            for ending in ["$host", "\"", "\\", "\n", " x", ";", "{", "#", "?a", "\0"] {
                assert!(check(key, &format!("{valid}{ending}")).is_err(), "{ending}");
            }
        }
        for name in ["", "../nginx", "/etc/passwd", "a/b", ".hidden", "*"] {
            assert!(check("include", name).is_err(), "{name}");
        }
        for url in ["", "a.org", "/a", "ftp://a.org", "https://user@a.org"] {
            assert!(check("redirect", url).is_err(), "{url}");
        }
    }
}
