//! The route that a host publishes for a server name, with its age.

use std::borrow::Cow;

use hivemind_sections::internal::{
    AUTOMATIC_CERTIFICATE, Moment, NameHistory, RouteContent, UseRecord,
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
}

impl Claim<'_> {
    /// The server name and the path: `example.org/api/`.
    pub(crate) fn key(&self) -> String {
        format!("{}{}", self.name, self.path)
    }

    pub(crate) fn certificate(&self) -> Option<&String> {
        self.content.route.certificate.as_ref()
    }

    pub(crate) fn asks_for_automatic_certificate(&self) -> bool {
        self.certificate()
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
        let keeps_tls = self.certificate().is_some() || other.certificate().is_none();
        keeps_tls && self.content.include == other.content.include
    }
}
