//! All that host files say about a host.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_sections::catalog::HostServices;
use hivemind_sections::internal::RouteExtension;
use hivemind_sections::{HttpRoutes, RouteOptions, Section, SectionError};
use hivemind_types::ids::NodeName;
use hivemind_types::wire::codec::SECTION_LIMIT;
use hivemind_types::wire::host_config::Section as ConfigSection;

use super::error::FileProblem;
use super::released::{HostFile, encode};
use super::service_definitions::ServiceDefinitions;

/// The content of a valid host file, or of several that describe one host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostDefinition {
    /// The name, addresses, routes and records. Its services are a conversion of `services`, which
    /// released functions lend out.
    pub(crate) file: HostFile,
    pub(crate) services: ServiceDefinitions,
    pub(crate) route_details: RouteDetails,
}

/// The keys of routes for which the released [`HostFile`] has no fields, by the position of the
/// route.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct RouteDetails {
    /// The routes with `near = true`.
    pub(crate) near: BTreeSet<usize>,
    pub(crate) options: BTreeMap<usize, RouteOptions>,
    pub(crate) extensions: BTreeMap<usize, RouteExtension>,
}

impl RouteDetails {
    /// Adds the keys of the route at `index` in `other`, for the route at `position`.
    pub(super) fn copy_from(&mut self, other: &RouteDetails, index: usize, position: usize) {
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
}

impl HostDefinition {
    pub(crate) fn new(
        file: HostFile,
        services: ServiceDefinitions,
        route_details: RouteDetails,
    ) -> Self {
        HostDefinition {
            file: file.with_services(&services),
            services,
            route_details,
        }
    }

    /// The name of the host.
    pub fn name(&self) -> &NodeName {
        &self.file.name
    }

    /// The sections to publish, with these services. A kind that lost its last entry must reach its
    /// subscribers too, so none is missing.
    pub fn sections(&self, services: &HostServices) -> Vec<ConfigSection> {
        vec![
            encode(&self.file.dns),
            encode(&self.file.host),
            encode(&self.routes()),
            encode(services),
        ]
    }

    /// For a host without an HTTP API, to which no service can report its health.
    #[cfg(feature = "io")]
    pub(crate) fn without_ttl_checks(mut self) -> Self {
        use hivemind_sections::catalog::Probe;

        self.services
            .checks
            .retain(|(_, check)| check.probe != Probe::Report);
        HostDefinition::new(self.file, self.services, self.route_details)
    }

    pub(crate) fn routes(&self) -> HttpRoutes {
        let details = self.route_details.clone();
        let mut routes = HttpRoutes::new(self.file.http.clone(), details.near);
        routes.options = details.options;
        routes.extensions = details.extensions;
        routes
    }

    /// The parts that are too large to publish, each with the key of its entries in a file.
    pub(super) fn oversized_parts(&self) -> Vec<(&'static str, FileProblem)> {
        let mut parts = Vec::new();
        match self.services.without_results().check_size() {
            Err(SectionError::TooLarge { size, max, .. }) => parts.push((
                "service",
                FileProblem::SectionTooLarge {
                    what: "services",
                    size,
                    max,
                },
            )),
            Err(SectionError::TooMany { what, max, .. }) => {
                parts.push(("service", FileProblem::TooManyInHost { what, max }))
            }
            // The parser reports a repeated service, with its line.
            Ok(()) | Err(_) => {}
        }
        for (key, what, size) in [
            ("http", "HTTP routes", self.routes().encode().len()),
            ("dns", "records", self.file.dns.encode().len()),
        ] {
            if size > SECTION_LIMIT {
                parts.push((
                    key,
                    FileProblem::SectionTooLarge {
                        what,
                        size,
                        max: SECTION_LIMIT,
                    },
                ));
            }
        }
        parts
    }
}

impl From<HostFile> for HostDefinition {
    fn from(file: HostFile) -> Self {
        HostDefinition {
            services: file.service_definitions(),
            file,
            route_details: RouteDetails::default(),
        }
    }
}

impl From<HostDefinition> for HostFile {
    fn from(host: HostDefinition) -> Self {
        host.file
    }
}
