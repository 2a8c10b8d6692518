//! All that host files say about a host.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_sections::catalog::HostServices;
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
    /// The positions of the routes with `near = true`.
    pub(crate) near_routes: BTreeSet<usize>,
    /// The other options of the routes, by position.
    pub(crate) route_options: BTreeMap<usize, RouteOptions>,
}

impl HostDefinition {
    pub(crate) fn new(
        file: HostFile,
        services: ServiceDefinitions,
        near_routes: BTreeSet<usize>,
        route_options: BTreeMap<usize, RouteOptions>,
    ) -> Self {
        HostDefinition {
            file: file.with_services(&services),
            services,
            near_routes,
            route_options,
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
        HostDefinition::new(
            self.file,
            self.services,
            self.near_routes,
            self.route_options,
        )
    }

    fn routes(&self) -> HttpRoutes {
        let mut routes = HttpRoutes::new(self.file.http.clone(), self.near_routes.clone());
        routes.options.clone_from(&self.route_options);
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
            near_routes: BTreeSet::new(),
            route_options: BTreeMap::new(),
        }
    }
}

impl From<HostDefinition> for HostFile {
    fn from(host: HostDefinition) -> Self {
        host.file
    }
}
