//! The layout of `host-last-valid.json`, which has the last valid content of the host files.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_sections::catalog::{CheckKey, CheckSpec, Probe, ServiceEntry, ServiceKey, UrlProbe};
use hivemind_sections::{
    DnsSection, HostSection, HttpRoutes, HttpSection, RouteExtension, RouteOptions, ServiceSection,
};
use hivemind_types::ids::NodeName;
use serde::{Deserialize, Serialize};

use crate::file::{HostDefinition, ServiceDefinitions};

#[derive(Serialize, Deserialize)]
pub(super) struct LastValidFile {
    name: NodeName,
    host: HostSection,
    /// This and `checks` count only without `model`. Readers require both fields.
    service: ServiceSection,
    http: HttpSection,
    dns: DnsSection,
    checks: Vec<StoredCheck>,
    /// Missing in a file of 0.1.1.
    model: Option<ServiceDefinitions>,
    /// Version 0.1.5 has the workers here, and not in `model`.
    #[serde(default, skip_serializing)]
    workers: ServiceDefinitions,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    near_routes: BTreeSet<usize>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    route_options: BTreeMap<usize, RouteOptions>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    route_extensions: BTreeMap<usize, RouteExtension>,
}

impl From<HostDefinition> for LastValidFile {
    fn from(host: HostDefinition) -> Self {
        LastValidFile {
            name: host.name,
            host: host.host,
            service: ServiceSection::default(),
            http: host.http.section,
            dns: host.dns,
            checks: Vec::new(),
            model: Some(host.services),
            workers: ServiceDefinitions::default(),
            near_routes: host.http.near,
            route_options: host.http.options,
            route_extensions: host.http.extensions,
        }
    }
}

impl From<LastValidFile> for HostDefinition {
    fn from(file: LastValidFile) -> Self {
        let services = match file.model {
            Some(model) => model.and(&file.workers),
            None => without_model(file.service, file.checks),
        };
        let mut http = HttpRoutes::new(file.http, file.near_routes);
        http.options = file.route_options;
        http.extensions = file.route_extensions;
        HostDefinition {
            name: file.name,
            host: file.host,
            services,
            http,
            dns: file.dns,
        }
    }
}

fn without_model(section: ServiceSection, stored: Vec<StoredCheck>) -> ServiceDefinitions {
    let mut checks: Vec<(CheckKey, CheckSpec)> = Vec::new();
    for check in stored {
        let service = ServiceKey::Port(check.service.clone(), check.port);
        let earlier = checks
            .iter()
            .filter(|(key, _)| key.service.as_ref() == Some(&service));
        let key = match earlier.count() {
            0 => CheckKey::only(service),
            earlier => CheckKey::numbered(service, earlier + 1),
        };
        checks.push((key, check.into_spec()));
    }
    let entries = section.services.into_iter().map(ServiceEntry::from);
    ServiceDefinitions {
        entries: entries.collect(),
        checks,
    }
}

/// A check in a file without `model`.
#[derive(Serialize, Deserialize)]
struct StoredCheck {
    service: String,
    port: u16,
    target: StoredTarget,
    interval: Duration,
    timeout: Duration,
    failures: u32,
    successes: u32,
}

#[derive(Serialize, Deserialize)]
enum StoredTarget {
    Http {
        /// `None` for `http://`.
        tls: Option<Verification>,
        address: String,
        /// The path and query. Further lines can follow: the method, and one for each header.
        path: String,
        body: Option<String>,
    },
    Tcp {
        address: String,
    },
    Program {
        command: Vec<String>,
    },
    Report {
        ttl: Duration,
    },
}

#[derive(PartialEq, Serialize, Deserialize)]
enum Verification {
    SystemRoots,
    Off,
}

impl StoredCheck {
    fn into_spec(self) -> CheckSpec {
        let mut check = CheckSpec {
            name: CheckSpec::default_name(&self.service),
            interval: self.interval,
            timeout: self.timeout,
            failures: self.failures,
            successes: self.successes,
            ..Default::default()
        };
        match self.target {
            StoredTarget::Http {
                tls,
                address,
                path,
                body,
            } => {
                let mut lines = path.split('\n');
                let scheme = if tls.is_some() { "https" } else { "http" };
                let path = lines.next().unwrap_or_default();
                let mut probe = UrlProbe::new(format!("{scheme}://{address}{path}"));
                probe.method = lines.next().map(str::to_owned);
                probe.headers = lines
                    .filter_map(|line| line.split_once(':'))
                    .map(|(name, value)| (name.to_owned(), value.to_owned()))
                    .collect();
                probe.body = body;
                probe.accepts_any_certificate = tls == Some(Verification::Off);
                check.probe = Probe::Url(probe);
            }
            StoredTarget::Tcp { address } => {
                check.probe = Probe::Url(UrlProbe::new(format!("tcp://{address}")));
            }
            StoredTarget::Program { command } => check.probe = Probe::Program(command),
            StoredTarget::Report { ttl } => check.interval = ttl,
        }
        check
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode(json: &str) -> HostDefinition {
        serde_json::from_str::<LastValidFile>(json).unwrap().into()
    }

    #[test]
    fn a_file_without_a_model_keeps_its_content_when_it_is_written_again() {
        let host = decode(
            r#"{"name": "web1", "host": {}, "service": {"services": [{"name": "web", "port": 80}]}, "http": {}, "dns": {},
            "checks": [{"service": "web", "port": 80, "target": {"Http": {"tls": "Off", "address": "web:443", "path": "/a\nHEAD\nX-A:b", "body": null}},
            "interval": {"secs": 5, "nanos": 0}, "timeout": {"secs": 2, "nanos": 0}, "failures": 2, "successes": 1}]}"#,
        );
        assert_eq!(host.services.entries, [ServiceEntry::new("web", 80)]);
        let mut probe = UrlProbe::new("https://web:443/a".to_owned());
        probe.method = Some("HEAD".to_owned());
        probe.headers.insert("X-A".to_owned(), "b".to_owned());
        probe.accepts_any_certificate = true;
        assert_eq!(host.services.checks[0].1.probe, Probe::Url(probe));

        let written = serde_json::to_string(&LastValidFile::from(host.clone())).unwrap();
        assert_eq!(decode(&written), host);
    }
}
