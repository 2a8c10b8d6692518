//! The route that a host publishes for a server name, with its age.

use std::borrow::Cow;

use hivemind_sections::internal::{Moment, NameHistory};
use hivemind_sections::{HttpRoute, RouteOptions};

use crate::data::HostRoutes;

/// The route of one host at one server name.
#[derive(Clone)]
pub(crate) struct Claim<'a> {
    pub(crate) name: &'a str,
    /// The path without escapes.
    pub(crate) path: Cow<'a, str>,
    pub(crate) host: &'a HostRoutes,
    pub(crate) route: &'a HttpRoute,
    /// A winning claim also has the options of the equal ones.
    pub(crate) options: RouteOptions,
    pub(crate) is_near: bool,
    /// Whether it is from an invalid section, and only keeps its requests away from other services.
    pub(crate) is_placeholder: bool,
    pub(crate) history: Option<&'a NameHistory>,
    /// No route is older than its host. So the routes of 0.1.2 keep their order.
    pub(crate) earliest: Moment,
}

impl Claim<'_> {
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
        let former = self
            .history
            .iter()
            .flat_map(|history| &history.former)
            .filter(|former| former.path == self.path);
        former
            .map(|former| former.until)
            .fold(self.path_since(), Moment::max)
    }

    /// Whether the host has served this route together with the owner, before the owner changed it.
    pub(crate) fn continues_route_of(&self, owner: &Claim<'_>) -> bool {
        let mut former = owner.history.iter().flat_map(|history| &history.former);
        former.any(|former| former.is_like(self.route) && self.unchanged_since() < former.until)
    }

    pub(crate) fn has_same_route(&self, other: &Claim<'_>) -> bool {
        self.route.service == other.route.service
            && self.route.certificate == other.route.certificate
            && self.route.headers == other.route.headers
            && self.options.grpc == other.options.grpc
    }
}
