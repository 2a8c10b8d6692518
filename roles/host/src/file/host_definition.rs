//! All that host files say about a host.

use hivemind_sections::catalog::HostServices;
use hivemind_sections::{DnsSection, HostSection, HttpRoutes, Section, SectionError, ServicesSize};
use hivemind_types::ids::NodeName;
use hivemind_types::wire::codec::SECTION_LIMIT;
use hivemind_types::wire::host_config::Section as ConfigSection;

use super::error::FileProblem;
use super::service_definitions::ServiceDefinitions;

/// The content of a valid host file, or of several that describe one host.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct HostDefinition {
    /// The name of the host.
    pub name: NodeName,
    /// The addresses of the host.
    pub host: HostSection,
    /// The services that run on the host, with their health checks.
    pub services: ServiceDefinitions,
    /// The HTTP requests that reverse proxies send to services.
    pub http: HttpRoutes,
    /// Additional DNS records of the host.
    pub dns: DnsSection,
}

impl HostDefinition {
    /// A host that publishes nothing.
    pub fn empty(name: NodeName) -> Self {
        HostDefinition {
            name,
            host: HostSection::default(),
            services: ServiceDefinitions::default(),
            http: HttpRoutes::default(),
            dns: DnsSection::default(),
        }
    }

    /// The sections to publish, with these services. A kind that lost its last entry must reach its
    /// subscribers too, so none is missing.
    pub fn sections(&self, services: &HostServices) -> Vec<ConfigSection> {
        vec![
            encode(&self.dns),
            encode(&self.host),
            encode(&self.http),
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
        self
    }

    /// The parts that are too large to publish, each with the key of its entries in a file.
    pub(super) fn oversized_parts(&self) -> Vec<(&'static str, FileProblem)> {
        let mut parts = Vec::new();
        match self
            .services
            .without_results()
            .check_size(ServicesSize::LIMIT)
        {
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
            ("http", "HTTP routes", self.http.encode().len()),
            ("dns", "records", self.dns.encode().len()),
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

fn encode<S: Section>(section: &S) -> ConfigSection {
    ConfigSection {
        kind: S::kind(),
        body: section.encode().into(),
    }
}
