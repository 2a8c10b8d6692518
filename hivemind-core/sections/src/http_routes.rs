//! The section `http` with all options of its routes.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use crate::route_content::{RouteContent, RouteExtension};
use crate::{HttpSection, Section, SectionError};

/// The routes of a host with all their options.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HttpRoutes {
    /// The routes with their names, paths and targets.
    #[serde(flatten)]
    pub section: HttpSection,
    /// The positions of the routes whose requests go to the [nearest](crate::catalog::nearest)
    /// instances.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub near: BTreeSet<usize>,
    /// The options of the routes that have some, by position.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub options: BTreeMap<usize, RouteOptions>,
    /// The includes and redirects, by position.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub extensions: BTreeMap<usize, RouteExtension>,
}

/// How a proxy passes the requests of a route to the instances. By default, all options are off.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default)]
pub struct RouteOptions {
    /// Whether a connection to an instance is kept for further requests.
    pub keepalive: bool,
    /// Whether all requests from one address go to the same instance.
    pub sticky: bool,
    /// Whether the instances get gRPC instead of HTTP/1.1.
    pub grpc: bool,
    /// Whether the proxy stores a response for a slow client, so that the instance is free sooner.
    /// It also does that without this option, unless the operator's `nginx.conf` says otherwise.
    pub buffering: bool,
    /// Whether the route says `buffering = false`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub unbuffered: bool,
    /// Whether the route says `https_redirect = false`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub allows_http: bool,
}

impl RouteOptions {
    /// Whether all options are off.
    pub fn is_default(self) -> bool {
        self == RouteOptions::default()
    }

    /// The options that a host file sets to `true`, by their names there.
    pub fn names(self) -> impl Iterator<Item = &'static str> {
        let all = [
            ("keepalive", self.keepalive),
            ("sticky", self.sticky),
            ("grpc", self.grpc),
            ("buffering", self.buffering),
        ];
        all.into_iter()
            .filter(|(_, is_on)| *is_on)
            .map(|(name, _)| name)
    }

    /// Adds the options that another host gives the same route. `grpc` stays, because another
    /// protocol would stop a working route. Plain HTTP needs all hosts.
    pub fn include(&mut self, other: RouteOptions) {
        self.keepalive |= other.keepalive;
        self.sticky |= other.sticky;
        self.buffering |= other.buffering;
        self.unbuffered |= other.unbuffered;
        self.allows_http &= other.allows_http;
    }
}

impl HttpRoutes {
    /// The value with these fields.
    pub fn new(section: HttpSection, near: BTreeSet<usize>) -> Self {
        HttpRoutes {
            section,
            near,
            options: BTreeMap::new(),
            extensions: BTreeMap::new(),
        }
    }

    /// Appends the route at `index` in `other`, with its options.
    pub fn push_from(&mut self, other: &HttpRoutes, index: usize) {
        let position = self.section.routes.len();
        self.section
            .routes
            .push(other.section.routes[index].clone());
        if other.near.contains(&index) {
            self.near.insert(position);
        }
        if let Some(options) = other.options.get(&index) {
            self.options.insert(position, *options);
        }
        if let Some(extension) = other.extensions.get(&index) {
            self.extensions.insert(position, extension.clone());
        }
    }

    /// What each route does, in the order of the host file.
    pub fn contents(&self) -> impl Iterator<Item = RouteContent<'_>> {
        let routes = self.section.routes.iter().enumerate();
        routes.map(|(position, route)| {
            let options = self.options.get(&position).copied().unwrap_or_default();
            RouteContent::new(route, options, self.extensions.get(&position))
        })
    }
}

impl Section for HttpRoutes {
    const KIND: &'static str = HttpSection::KIND;

    fn check(&self) -> Result<(), SectionError> {
        if let Some(position) = self
            .near
            .iter()
            .chain(self.options.keys())
            .chain(self.extensions.keys())
            .find(|position| **position >= self.section.routes.len())
        {
            return Err(SectionError::Decode(format!("it has no route {position}")));
        }
        self.extensions
            .values()
            .try_for_each(RouteExtension::check)?;
        self.section.check()
    }
}
