//! The route that a host publishes for a server name, with its age.

use std::borrow::Cow;

use hivemind_sections::{
    AUTOMATIC_CERTIFICATE, Guard, Moment, NameHistory, RouteContent, UseRecord,
};

use crate::data::HostRoutes;

/// The route of one host at one server name.
#[derive(Clone)]
pub(crate) struct Claim<'a> {
    pub(crate) name: &'a str,
    /// The path without escapes.
    pub(crate) path: Cow<'a, str>,
    pub(crate) host: &'a HostRoutes,
    /// A winning claim also has the options of the equal ones.
    pub(crate) content: RouteContent<'a>,
    pub(crate) is_near: bool,
    /// Whether its host is down or unreachable.
    pub(crate) is_down: bool,
    pub(crate) is_behind_nat: bool,
    /// Whether it is from an invalid section, and only keeps its requests away from other services.
    pub(crate) is_placeholder: bool,
    pub(crate) history: Option<&'a NameHistory>,
    /// No route is older than its host. So the routes of 0.1.2 keep their order.
    pub(crate) earliest: Moment,
    pub(crate) standing: Standing,
    /// When the first host published the server name, or with `publishers` the path. Records with
    /// another date are from a rival site, which a proxy has served before it knew this one.
    pub(crate) site_since: Moment,
    /// The certificate that it names. A winning claim may inherit the certificate of its server name.
    pub(crate) certificate: Option<&'a String>,
    /// Set for a winning claim if its path has lost the publishers of this include.
    pub(crate) lost_guard: Option<&'a Guard>,
}

/// What entitles a claim to its path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Standing {
    /// Nothing: its host is new to the server name.
    Stranger,
    /// Its host has served another path of the name, or `publishers` lists it.
    Owner,
    /// Its host has served this path.
    HasServed,
}

impl Claim<'_> {
    /// The server name and the path: `example.org/api/`.
    pub(crate) fn key(&self) -> String {
        format!("{}{}", self.name, self.path)
    }

    pub(crate) fn asks_for_automatic_certificate(&self) -> bool {
        self.certificate
            .is_some_and(|name| name == AUTOMATIC_CERTIFICATE)
    }

    /// When the host first published this path. The earliest moment for a route of 0.1.2.
    pub(crate) fn published(&self) -> Moment {
        self.history
            .and_then(|history| history.paths.get(&*self.path))
            .copied()
            .unwrap_or_default()
    }

    pub(crate) fn name_since(&self) -> Moment {
        self.history
            .map(|history| history.since)
            .unwrap_or_default()
            .max(self.earliest)
    }

    pub(crate) fn path_since(&self) -> Moment {
        self.published().max(self.earliest)
    }

    pub(crate) fn unchanged_since(&self) -> Moment {
        self.history
            .map(|history| history.unchanged_since(&self.path))
            .unwrap_or_default()
            .max(self.earliest)
    }

    /// What the host has recorded about the use of this path.
    pub(crate) fn record(&self) -> Option<UseRecord> {
        self.history?.used.as_ref()?.get(&*self.path).copied()
    }

    /// The same, unless the record is from a rival site.
    pub(crate) fn site_record(&self) -> Option<UseRecord> {
        self.record()
            .filter(|record| record.name_since == self.site_since)
    }

    /// The age of the route. A route in use is as old as on its first host.
    pub(crate) fn route_since(&self) -> Moment {
        match self.site_record() {
            Some(record) if record.is_current => record.route_since,
            _ => self.unchanged_since(),
        }
    }

    /// Whether the host keeps records, and each proxy can send it one.
    pub(crate) fn always_gets_records(&self) -> bool {
        !self.is_behind_nat && self.history.is_some_and(|history| history.used.is_some())
    }

    /// Whether the host has published this route together with another host, which has changed it.
    pub(crate) fn continues_route_of(&self, other: &Claim<'_>) -> bool {
        let mut former = other.history.iter().flat_map(|history| &history.former);
        former.any(|former| former.is(&self.content) && self.unchanged_since() < former.until)
    }

    pub(crate) fn has_same_route(&self, other: &Claim<'_>) -> bool {
        self.content.is_like(&other.content)
    }

    /// Whether this route can stand in for another one without opening it to plain HTTP, or
    /// dropping the rules of its include.
    pub(crate) fn protects_like(&self, other: &Claim<'_>) -> bool {
        let keeps_tls = self.certificate.is_some() || other.certificate.is_none();
        keeps_tls && self.content.include == other.content.include
    }
}
