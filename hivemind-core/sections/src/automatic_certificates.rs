//! What a proxy and its ACME client exchange about the routes with `certificate = "auto"`.
//!
//! All times are seconds since 1970.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::net::IpAddr;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::Url;

/// The name of the certificate with which a route asks for an automatic one.
pub const AUTOMATIC_CERTIFICATE: &str = "auto";
/// The staging environments of Let's Encrypt, Google Trust Services and Buypass.
const STAGING_HOSTS: [&str; 4] = [
    "acme-staging-v02.api.letsencrypt.org",
    "acme-staging.api.letsencrypt.org",
    "dv.acme-v02.test-api.pki.goog",
    "api.test4.buypass.no",
];

/// What the cluster has for its proxies.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AutomaticCertificates {
    /// The domains that an operator has allowed, with the names below them.
    pub domains: BTreeSet<String>,
    /// The thumbprint of the account's key (RFC 8555, section 8.1). It is not a secret.
    pub thumbprint: Option<String>,
    /// By server name.
    pub names: BTreeMap<String, AutomaticCertificate>,
    /// Why an account that `hivemind acme rotate` has replaced is still active.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub deactivation_failure: Option<String>,
}

/// The state of one server name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AutomaticCertificate {
    /// `None` before the first one.
    pub issued: Option<Arc<IssuedCertificate>>,
    /// Whether `issued` is from a staging CA, which no browser trusts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_staging: bool,
    /// When it will be renewed.
    pub renewal: Option<u64>,
    /// Why the last order has failed, and when the next one follows.
    pub failure: Option<String>,
}

/// A certificate with its private key.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct IssuedCertificate {
    /// The certificate and its chain, in PEM format.
    pub chain: String,
    /// Its private key, in PEM format.
    pub key: PrivateKey,
    /// The URL of the CA's directory.
    pub directory: String,
    /// When a proxy got it.
    pub obtained: u64,
    /// The start of its validity.
    pub not_before: u64,
    /// The end of its validity.
    pub not_after: u64,
}

/// A private key as text. `Debug` hides it.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PrivateKey(pub String);

impl fmt::Debug for PrivateKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PrivateKey")
    }
}

/// What the installed configuration of one proxy needs.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CertificateDemand {
    /// The server names that ask for an automatic certificate, even if they cannot get one.
    pub names: BTreeSet<String>,
    /// The thumbprint with which nginx responds to challenges.
    pub thumbprint: Option<String>,
    /// Whether the operator has a certificate named `auto`, which the routes use instead.
    pub has_own_certificate: bool,
}

/// Why no certificate is ordered for a server name, and what to do. `None` if one is.
pub fn why_not_ordered(name: &str, domains: &BTreeSet<String>) -> Option<String> {
    const OWN: &str = "name a certificate of your own in place of `auto`";
    if name.starts_with('*') {
        return Some(format!(
            "a wildcard gets no automatic certificate; list its names in the route, or {OWN}"
        ));
    }
    if name.parse::<IpAddr>().is_ok() {
        return Some(format!(
            "an IP address gets no automatic certificate; use a DNS name, or {OWN}"
        ));
    }
    let parents = name.match_indices('.').map(|(dot, _)| &name[dot + 1..]);
    if parents.chain([name]).any(|domain| domains.contains(domain)) {
        return None;
    }
    let reason = if domains.is_empty() {
        "automatic certificates are off"
    } else {
        "it is outside the allowed domains"
    };
    Some(format!(
        "{reason}; run `hivemind acme enable {name} --agree-tos`, or {OWN}"
    ))
}

/// Whether the URL of an ACME directory is that of a public CA's staging environment.
pub fn is_known_staging_ca(directory: &str) -> bool {
    let host = Url::split(directory).host().trim_end_matches('.');
    STAGING_HOSTS
        .iter()
        .any(|known| host.eq_ignore_ascii_case(known))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_dns_names_in_the_allowed_domains_are_ordered() {
        let domains = ["example.org", "1"].map(str::to_owned).into();
        for (name, is_ordered) in [
            ("example.org", true),
            ("a.b.example.org", true),
            ("badexample.org", false),
            ("example.org.uk", false),
            ("*.example.org", false),
            ("192.0.2.1", false),
        ] {
            assert_eq!(
                why_not_ordered(name, &domains).is_none(),
                is_ordered,
                "{name}"
            );
        }
    }
}
