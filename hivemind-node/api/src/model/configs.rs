//! Configs and services that hosts publish.

use std::collections::BTreeMap;
use std::net::{IpAddr, SocketAddr};

use serde::{Deserialize, Serialize};

use super::host_services::{ReportBody, ReportedStatus};
use super::member_ref::MemberState;

/// The configs that this node stores, sorted by host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Configs {
    /// The configs of this page.
    pub configs: Vec<Config>,
    /// The number of configs that this node stores.
    pub total: u64,
    /// Whether this node stores the configs of all hosts. Only nodes that subscribe to all sections do.
    pub complete: bool,
    /// The value of `after` for the next page. Missing on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// The current config of a host, without the contents of its sections.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Config {
    /// The host's name.
    pub host: String,
    /// The id of the member with this name.
    pub member_id: String,
    /// The id of the member that published the config: an earlier id of the host if it has not published since it joined again.
    pub published_by: String,
    /// The version of the config. It grows with each change.
    pub seq: u64,
    /// The hash of the config, in hexadecimal.
    pub hash: String,
    /// The sections, without their contents.
    pub sections: Vec<SectionSummary>,
}

/// The kind and size of a section.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SectionSummary {
    /// The section's kind.
    pub kind: String,
    /// The size of its encoded content in bytes.
    pub bytes: u64,
}

/// A config with the contents of its sections.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ConfigDetail {
    /// Host, version and list of sections.
    #[serde(flatten)]
    pub config: Config,
    /// The contents of the sections, sorted by kind.
    pub contents: Vec<SectionContent>,
}

/// The content of a section: `json`, or `base64` if it is not JSON.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SectionContent {
    /// The section's kind.
    pub kind: String,
    /// The content as the host published it. Its format depends on the kind.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub json: Option<serde_json::Value>,
    /// The encoded content (RFC 4648, section 4).
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base64: Option<String>,
}

/// Stream event `removed`: the host no longer has a config.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct HostRemoved {
    /// The host's name.
    pub host: String,
}

/// Stream event `synced`: all current items were sent, and the events after it are changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct SyncCompleted {
    /// The number of configs, services or members that this node knows.
    pub count: u64,
    /// Whether this node knows all of them.
    pub complete: bool,
}

/// The services of all known hosts, sorted by name and host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Services<T = ListedInstance> {
    /// The services of this page.
    pub services: Vec<T>,
    /// Hosts that are down, or left the cluster while this node was running, and the services that they had. Missing if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub former: Vec<FormerHost>,
    /// The number of services that this node knows, counted once per host and port.
    pub total: u64,
    /// Whether this node stores the configs of all hosts.
    pub complete: bool,
    /// The value of `after` for the next page. Missing on the last page.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub next: Option<String>,
}

/// The services of a host that failed, left or was evicted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct FormerHost {
    /// The name of the host.
    pub host: String,
    /// The names of its services.
    pub services: Vec<String>,
    /// When its membership ended, in milliseconds since 1970.
    pub left_ms: u64,
}

/// A service on one host.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct ListedInstance {
    /// The service's name.
    pub name: String,
    /// The host's name. For a host outside the cluster: its address.
    pub host: String,
    /// The id of the member with this name. Missing for a host outside the cluster.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub member_id: Option<String>,
    /// The port. 0 if an instance with an id has none.
    pub port: u16,
    /// The address for clients: the host's first address, and the port. Missing if the host publishes no address.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "schema", schemars(with = "Option<String>"))]
    pub address: Option<SocketAddr>,
    /// The tags, in the order of the host file.
    pub tags: Vec<String>,
    /// The host's addresses.
    #[cfg_attr(feature = "schema", schemars(with = "Vec<String>"))]
    pub addresses: Vec<IpAddr>,
    /// The host's state as this node sees it.
    pub state: MemberState,
    /// The state of this instance: drained, or the result of its health check.
    pub status: ServiceStatus,
    /// What the health check found, or why an operator drained the instance. Missing if the check passes.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub output: String,
    /// The share of requests relative to the other instances, 1 to 256.
    pub weight: u16,
    /// Whether DNS servers and proxies send clients to this instance now.
    pub served: bool,
    /// Where and by whom the instance was registered. Missing if only the host publishes it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub registered: Option<Registration>,
    /// Why clients do not get the instance, or get it although it may not work.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
    /// It is unique on its host. `NAME:PORT` if its source gave it none, or `NAME` for such a worker.
    pub id: String,
    /// All its tags. `tags` has only the DNS labels among them.
    pub all_tags: Vec<String>,
    /// Any names and values.
    pub meta: BTreeMap<String, String>,
    /// The results of its checks, by their ids.
    pub checks: BTreeMap<String, ReportBody>,
    /// The name of the service as it was written. Missing if that is `name`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub written_name: Option<String>,
    /// Its address, if that is the name of another machine. Only DNS can send clients there.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub host_name: Option<String>,
    /// Whether DNS answers with `host_name` now. Missing if it does not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub only_in_dns: bool,
    /// Whether it waits for the first result of a check since its resume, or since the return of its host. Missing if it does not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_check: bool,
    /// Whether it has failed repeatedly, and has not been stable since. Missing if it has not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub flapping: bool,
    /// Whether its process has stopped listening on its port, although its checks have not failed yet. Missing if it has not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub lost_listener: bool,
    /// How often it has crashed or restarted while in rotation. The count begins again after ten minutes without that. Missing if it is 0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub crashes: Option<u32>,
    /// The name of the release that the last command of a rollout has installed for it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release: Option<String>,
    /// The id of that rollout.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release_run: Option<String>,
    /// Whether clients get it because its port accepts connections, although its daemon restarts or is silent. Missing if they do not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub kept: bool,
    /// Whether it is a worker: it has health checks, but no address, the port 0, and no clients. Missing if it is not.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub worker: bool,
    /// The id of the rollout or reboot that has drained it. Missing if it is not drained, or by an operator.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drained_by_run: Option<String>,
    /// Since when its host is down, in milliseconds since 1970. The other fields are the last known ones. Only in lists with `down=true`,
    /// unless it is served.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub down_since_ms: Option<u64>,
    /// The site of its host. Missing if that has none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// Orders the other sites by their round trips; a lower number is nearer. Missing in the site of the node that the client has asked.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub distance: Option<u16>,
    /// Its private addresses, if it is in another site that is behind NAT. They are not in `addresses`. Missing if there are none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "schema", schemars(with = "Vec<String>"))]
    pub withheld_addresses: Vec<IpAddr>,
    /// The labels of its host: `rack=a7` has the name `rack`, and `edge` an empty value. Missing if there are none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub labels: BTreeMap<String, String>,
}

impl ListedInstance {
    /// The name of the service as it was written.
    pub fn written_name(&self) -> &str {
        self.written_name.as_ref().unwrap_or(&self.name)
    }

    /// Its host name, or its IP addresses with commas between them.
    pub fn shown_addresses(&self) -> String {
        let addresses = self
            .addresses
            .iter()
            .chain(&self.withheld_addresses)
            .map(ToString::to_string);
        addresses
            .chain(self.host_name.clone())
            .collect::<Vec<_>>()
            .join(",")
    }

    /// Why proxies do not get the instance, or get it although it may not work.
    pub fn reason(&self) -> Option<String> {
        if self.worker {
            return Some(self.worker_reason());
        }
        let is_withheld = self.addresses.is_empty() && !self.withheld_addresses.is_empty();
        match &self.host_name {
            Some(name) if self.only_in_dns => Some(format!(
                "its address is the name {name}, which only DNS gives to clients"
            )),
            Some(_) => Some(self.state_reason()),
            None if is_withheld && self.status == ServiceStatus::Unknown => {
                Some(self.status_reason())
            }
            None if is_withheld => Some(format!(
                "its address is private, and is served only in the site {}",
                self.site.as_deref()?
            )),
            None if self.served => self.doubt().map(str::to_owned),
            None if self.addresses.is_empty() => Some("the host publishes no address".to_owned()),
            None => Some(self.state_reason()),
        }
    }

    fn worker_reason(&self) -> String {
        const NO_CLIENTS: &str = "it is a worker, which has no port and no clients";
        match self.status {
            ServiceStatus::Unchecked | ServiceStatus::Passing | ServiceStatus::Warning => {
                NO_CLIENTS.to_owned()
            }
            ServiceStatus::Failing if self.awaits_check => NO_CLIENTS.to_owned(),
            _ => format!("{NO_CLIENTS}; {}", self.status_reason()),
        }
    }

    /// The result of a check that fails behind a drain. `status` shows only the drain.
    pub fn failure_behind_drain(&self) -> Option<&ReportBody> {
        let is_drained = matches!(
            self.status,
            ServiceStatus::Draining | ServiceStatus::Maintenance
        );
        // The last results of a host that is down say nothing about the present.
        if !is_drained || self.down_since_ms.is_some() {
            return None;
        }
        let mut checks = self.checks.values();
        checks.find(|check| check.status == ReportedStatus::Failing)
    }

    /// Gives no advice to resume an instance that would fail its clients.
    fn failing_drain_reason(&self, failure: &ReportBody) -> String {
        let drained = match self.status {
            ServiceStatus::Maintenance => "host",
            _ => "service",
        };
        let mut reason = format!("the {drained} is drained");
        if !self.output.is_empty() {
            reason += &format!(" ({})", self.output);
        }
        reason += ", and its health check fails";
        if !failure.output.is_empty() {
            reason += &format!(": {}", failure.output);
        }
        match &self.drained_by_run {
            Some(run) => format!("{reason}; see `hivemind runs show {run}`"),
            None => format!("{reason}; repair it before you end the drain"),
        }
    }

    fn state_reason(&self) -> String {
        if let Some(failure) = self.failure_behind_drain() {
            self.failing_drain_reason(failure)
        } else if self.awaits_check {
            "it waits for the first result of its health check since it was resumed, or since its host returned".to_owned()
        } else if self.flapping && self.status != ServiceStatus::Failing {
            "it flaps: it has failed repeatedly, and returns when it has been stable for 1 to 8 minutes".to_owned()
        } else if self.lost_listener {
            "it has stopped listening on its port; it returns when it listens and passes its health check, \
             or up to a minute later if it keeps restarting"
                .to_owned()
        } else {
            self.status_reason()
        }
    }

    fn status_reason(&self) -> String {
        let why = if self.output.is_empty() {
            String::new()
        } else {
            format!(" ({})", self.output)
        };
        match self.status {
            ServiceStatus::Maintenance => format!(
                "the host is drained{why}; to end that, run `hivemind resume {}`",
                self.host
            ),
            ServiceStatus::Draining => {
                format!(
                    "the service is drained{why}; to end that, run `hivemind service resume {}` on the host",
                    self.name
                )
            }
            ServiceStatus::Failing => format!("its health check fails: {}", self.output),
            ServiceStatus::Unknown => {
                format!("its host is down; see `hivemind history {}`", self.host)
            }
            ServiceStatus::Unchecked | ServiceStatus::Passing | ServiceStatus::Warning => {
                "its node restarts, and another instance is up".to_owned()
            }
        }
    }

    /// Why clients get the instance although it may not work.
    pub fn doubt(&self) -> Option<&'static str> {
        if !self.served {
            return None;
        }
        match self.state {
            MemberState::Restarting if self.kept => {
                Some("its port is open, while its node has stopped, or restarts")
            }
            _ if self.kept => Some("its port is open, while its daemon is silent"),
            _ if self.awaits_check => Some(
                "no other instance is healthy: it waits for the first result of its health check",
            ),
            _ if self.status == ServiceStatus::Failing => {
                Some("the health checks of all instances fail")
            }
            MemberState::Restarting => {
                Some("no other instance is up: its node has stopped, or restarts")
            }
            MemberState::Unreachable => Some("no other instance is up: its host is unreachable"),
            _ if self.lost_listener => {
                Some("no other instance is healthy: it has stopped listening on its port")
            }
            _ if self.flapping => Some("too few other instances are healthy: it flaps"),
            MemberState::Reachable | MemberState::Unknown => None,
        }
    }
}

/// Where and by whom a service instance was registered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Registration {
    /// The path of the entry in the registry: `srv/dm/host1`.
    pub entry: String,
    /// The credential, or the user and host.
    pub author: String,
}

/// The state of a service instance.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(rename_all = "snake_case")]
pub enum ServiceStatus {
    /// The host is unreachable, so its last report is old.
    Unknown,
    /// The service has no health check.
    Unchecked,
    /// The health check passes.
    Passing,
    /// The health check passes with a warning.
    Warning,
    /// The health check fails.
    Failing,
    /// An operator drained this service on this host.
    Draining,
    /// An operator drained the whole host.
    Maintenance,
}

impl ServiceStatus {
    /// The name in the API and in tables.
    pub fn name(self) -> &'static str {
        match self {
            ServiceStatus::Unknown => "unknown",
            ServiceStatus::Unchecked => "unchecked",
            ServiceStatus::Passing => "passing",
            ServiceStatus::Warning => "warning",
            ServiceStatus::Failing => "failing",
            ServiceStatus::Draining => "draining",
            ServiceStatus::Maintenance => "maintenance",
        }
    }
}
