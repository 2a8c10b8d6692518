//! Remembers how each route is served, so that it stays reachable while its first automatic
//! certificate is ordered.
//!
//! The service `hivemind-nginx` has no memory, so comments in the configuration have it. Both are
//! then replaced together.

use std::collections::{BTreeMap, BTreeSet};
#[cfg(feature = "io")]
use std::fmt::Write as _;

#[cfg(feature = "io")]
const HEADING: &str = "\n# What routes keep until they have an automatic certificate:\n";
#[cfg(feature = "io")]
const PLAIN: &str = "# plain HTTP for ";
#[cfg(feature = "io")]
const CERTIFICATE: &str = "# the certificate ";

/// How routes are served without an automatic certificate.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Protections {
    /// The routes with plain HTTP, as in `example.org/api/`. A new path never inherits that.
    pub(crate) plain_routes: BTreeSet<String>,
    /// The operator's certificate of each server name that has one.
    pub(crate) own_certificates: BTreeMap<String, String>,
}

#[cfg(feature = "io")]
impl Protections {
    pub(crate) fn remembered_in(config: &str) -> Self {
        let mut protections = Protections::default();
        let Some((_, comments)) = config.rsplit_once(HEADING) else {
            return protections;
        };
        for line in comments.lines() {
            if let Some(route) = line.strip_prefix(PLAIN) {
                protections.plain_routes.insert(route.to_owned());
            } else if let Some(rest) = line.strip_prefix(CERTIFICATE)
                && let Some((certificate, name)) = rest.split_once(" for ")
            {
                let certificates = &mut protections.own_certificates;
                certificates.insert(name.to_owned(), certificate.to_owned());
            }
        }
        protections
    }

    /// The comments for the end of a configuration.
    pub(crate) fn comments(&self) -> String {
        let mut text = HEADING.to_owned();
        for route in &self.plain_routes {
            let _ = writeln!(text, "{PLAIN}{route}");
        }
        for (name, certificate) in &self.own_certificates {
            let _ = writeln!(text, "{CERTIFICATE}{certificate} for {name}");
        }
        text
    }
}
