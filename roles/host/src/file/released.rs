//! The content of host files in the shapes that 0.1.1 has released, and their conversions. They
//! cannot grow.

use std::time::Duration;

use hivemind_sections::catalog::{
    CheckKey, CheckSpec, HostServices, Probe, ServiceEntry, ServiceKey, UrlProbe,
};
use hivemind_sections::{DnsSection, HostSection, HttpSection, Section, ServiceSection};
use hivemind_types::ids::NodeName;
use hivemind_types::wire::host_config::Section as ConfigSection;

use super::check_url::{CheckUrl, Scheme};
use super::health_check::DEFAULT_INTERVAL;
use super::service_definitions::ServiceDefinitions;

/// The content of a valid host file, or of several that describe one host. It has only the services
/// with a port and without an id or an address, and only their released options.
/// [`HostDefinition`](super::HostDefinition) has all.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "io", derive(serde::Serialize, serde::Deserialize))]
pub struct HostFile {
    /// The name of the host.
    pub name: NodeName,
    /// The addresses of the host.
    pub host: HostSection,
    /// The services that run on the host.
    pub service: ServiceSection,
    /// The HTTP requests that reverse proxies send to services.
    pub http: HttpSection,
    /// Additional DNS records of the host.
    pub dns: DnsSection,
    /// The health checks of the services. They are run on the host, and not published.
    pub checks: Vec<HealthCheck>,
}

impl HostFile {
    /// A host that publishes nothing.
    pub fn empty(name: NodeName) -> Self {
        HostFile {
            name,
            host: HostSection::default(),
            service: ServiceSection::default(),
            http: HttpSection::default(),
            dns: DnsSection::default(),
            checks: Vec::new(),
        }
    }

    /// The sections to publish. There is always one of each kind: a kind that lost its last entry
    /// must reach its subscribers too.
    pub fn sections(&self) -> Vec<ConfigSection> {
        vec![
            encode(&self.dns),
            encode(&self.host),
            encode(&self.http),
            encode(&self.service),
        ]
    }
}

pub(super) fn encode<S: Section>(section: &S) -> ConfigSection {
    ConfigSection {
        kind: S::kind(),
        body: section.encode().into(),
    }
}

/// A health check of a service.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "io", derive(serde::Serialize, serde::Deserialize))]
pub struct HealthCheck {
    /// The name of the service.
    pub service: String,
    /// The port of the service.
    pub port: u16,
    /// What is checked.
    pub target: CheckTarget,
    /// The time between two checks.
    pub interval: Duration,
    /// A check without a response fails after this time.
    pub timeout: Duration,
    /// The service is failing after this number of failures in a row.
    pub failures: u32,
    /// The service is no longer failing after this number of successes in a row.
    pub successes: u32,
}

/// What a health check does.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "io", derive(serde::Serialize, serde::Deserialize))]
pub enum CheckTarget {
    /// The response to a request has a status from 200 to 399, and contains the expected text.
    /// Status 429 is a warning.
    Http(HttpTarget),
    /// The connection is accepted. A gRPC check has this shape too, which says only a part of it.
    Tcp {
        /// `host:port`.
        address: String,
    },
    /// The program exits with status 0, or 1 for a warning.
    Program {
        /// The absolute path of the program, and its arguments.
        command: Vec<String>,
    },
    /// The service reports itself. It is failing if it does not for this time.
    Report {
        /// The longest time between two reports.
        ttl: Duration,
    },
}

/// The URL that a health check requests, and the response that it expects.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "io", derive(serde::Serialize, serde::Deserialize))]
pub struct HttpTarget {
    /// How the server proves its identity. `None` for `http://`.
    pub tls: Option<Verification>,
    /// `host:port`.
    pub address: String,
    /// The path and query. With `check_method` or `check_headers`, further lines follow: the
    /// method, and one for each header.
    pub path: String,
    /// A text that the body of the response must contain.
    pub body: Option<String>,
}

/// How a health check verifies the certificate of an `https://` server.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "io", derive(serde::Serialize, serde::Deserialize))]
pub enum Verification {
    /// The certificate must be valid for the host in the URL, and signed by a certificate authority
    /// that the system trusts.
    SystemRoots,
    /// Any certificate is accepted.
    Off,
}

impl HostFile {
    /// The same host, with what this shape can say about these services.
    pub(super) fn with_services(self, services: &ServiceDefinitions) -> Self {
        let service = ServiceSection::from(&HostServices::new(services.entries.clone()));
        let checks = services
            .checks
            .iter()
            .filter_map(|(key, check)| HealthCheck::of(key, check))
            .collect();
        HostFile {
            service,
            checks,
            ..self
        }
    }

    pub(super) fn service_definitions(&self) -> ServiceDefinitions {
        let mut checks: Vec<(CheckKey, CheckSpec)> = Vec::new();
        for check in &self.checks {
            let service = ServiceKey::Port(check.service.clone(), check.port);
            let key = match checks
                .iter()
                .filter(|(key, _)| key.service.as_ref() == Some(&service))
                .count()
            {
                0 => CheckKey::only(service),
                earlier => CheckKey::numbered(service, earlier + 1),
            };
            checks.push((key, check.to_spec()));
        }
        ServiceDefinitions {
            entries: self
                .service
                .services
                .iter()
                .cloned()
                .map(ServiceEntry::from)
                .collect(),
            checks,
        }
    }
}

impl HealthCheck {
    fn of(key: &CheckKey, check: &CheckSpec) -> Option<Self> {
        // A worker has the port 0, and no released shape.
        let Some(ServiceKey::Port(service, port @ 1..)) = key.service.clone() else {
            return None;
        };
        let target = match &check.probe {
            Probe::Url(probe) => CheckTarget::of(probe)?,
            Probe::Program(command) => CheckTarget::Program {
                command: command.clone(),
            },
            Probe::Report => CheckTarget::Report {
                ttl: check.interval,
            },
            _ => return None,
        };
        let interval = if check.probe == Probe::Report {
            DEFAULT_INTERVAL
        } else {
            check.interval
        };
        Some(HealthCheck {
            service,
            port,
            target,
            interval,
            timeout: check.timeout,
            failures: check.failures,
            successes: check.successes,
        })
    }

    fn to_spec(&self) -> CheckSpec {
        let mut check = CheckSpec::default();
        check.name = CheckSpec::default_name(&self.service);
        check.interval = self.interval;
        check.timeout = self.timeout;
        check.failures = self.failures;
        check.successes = self.successes;
        match &self.target {
            CheckTarget::Http(target) => check.probe = Probe::Url(target.to_probe()),
            CheckTarget::Tcp { address } => {
                check.probe = Probe::Url(UrlProbe::new(format!("tcp://{address}")))
            }
            CheckTarget::Program { command } => check.probe = Probe::Program(command.clone()),
            CheckTarget::Report { ttl } => check.interval = *ttl,
        }
        check
    }
}

impl CheckTarget {
    fn of(probe: &UrlProbe) -> Option<Self> {
        let CheckUrl {
            scheme,
            address,
            mut path,
        } = CheckUrl::parse(&probe.url)?;
        let tls = match scheme {
            Scheme::Tcp | Scheme::Grpc | Scheme::Grpcs => {
                return Some(CheckTarget::Tcp { address });
            }
            Scheme::Http => None,
            Scheme::Https if probe.accepts_any_certificate => Some(Verification::Off),
            Scheme::Https => Some(Verification::SystemRoots),
        };
        if probe.method() != "GET" || !probe.headers.is_empty() {
            path += &format!("\n{}", probe.method());
            path.extend(
                probe
                    .headers
                    .iter()
                    .map(|(name, value)| format!("\n{name}:{value}")),
            );
        }
        Some(CheckTarget::Http(HttpTarget {
            tls,
            address,
            path,
            body: probe.body.clone(),
        }))
    }
}

impl HttpTarget {
    fn to_probe(&self) -> UrlProbe {
        let mut lines = self.path.split('\n');
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        let mut probe = UrlProbe::new(format!(
            "{scheme}://{}{}",
            self.address,
            lines.next().unwrap_or_default()
        ));
        probe.method = lines.next().map(str::to_owned);
        probe.headers = lines
            .filter_map(|line| line.split_once(':'))
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect();
        probe.body.clone_from(&self.body);
        probe.accepts_any_certificate = self.tls == Some(Verification::Off);
        probe
    }
}
