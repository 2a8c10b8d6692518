//! Health checks: what the host runs, and what it publishes about them.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::limits::short_line;
use crate::{Health, HealthStatus};

/// A health check, from any source. It stays on its host, because it may contain passwords.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct CheckSpec {
    /// A short description for people.
    pub name: String,
    /// A longer description.
    pub notes: String,
    /// What it does.
    pub probe: Probe,
    /// The time between two probes, at least a second. For [`Probe::Report`], the longest time
    /// between two reports.
    pub interval: Duration,
    /// A probe without a response fails after this time.
    pub timeout: Duration,
    /// The number of failures in a row after which it fails.
    pub failures: u32,
    /// A lower number of failures in a row after which it is a warning. 0: it passes until it
    /// fails.
    pub failures_before_warning: u32,
    /// The number of successes in a row after which it no longer fails.
    pub successes: u32,
    /// The status before the first result. `None`: the host publishes the instance only with that
    /// result.
    pub first_status: Option<HealthStatus>,
    /// Its instance is removed if it fails for this time.
    pub remove_after: Option<Duration>,
}

/// What a check does.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Probe {
    /// Waits for the reports of the service.
    #[default]
    Report,
    /// Connects to a server.
    Url(UrlProbe),
    /// Runs a program: its absolute path, and its arguments.
    Program(Vec<String>),
}

/// A connection that a check makes. A `tcp://` URL uses no other field, and one of gRPC only those
/// for headers and TLS.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct UrlProbe {
    /// A URL with `http://`, `https://`, `grpc://`, `grpcs://` or `tcp://`.
    pub url: String,
    /// The method of the request. Default: GET.
    pub method: Option<String>,
    /// The headers of the request.
    pub headers: BTreeMap<String, String>,
    /// A text that the body of the response must contain.
    pub body: Option<String>,
    /// Whether it accepts any certificate.
    pub accepts_any_certificate: bool,
    /// The name for which the certificate must be valid. Default: that in the header `Host`, or
    /// else in the URL.
    pub server_name: Option<String>,
    /// The body of the request.
    pub request_body: String,
    /// What a response with a status from 300 to 399 means.
    pub redirects: Redirects,
    /// Whether the first address that the host publishes replaces the host in `url`. A check that
    /// is written as a path has this.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub asks_published_address: bool,
}

/// What an HTTP check does with a redirect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Redirects {
    /// The check passes.
    #[default]
    Pass,
    /// The check follows it, and the last response decides.
    Follow,
    /// The check fails.
    Fail,
}

impl UrlProbe {
    /// A probe without options.
    pub fn new(url: String) -> Self {
        UrlProbe {
            url,
            ..UrlProbe::default()
        }
    }

    /// The method of the request.
    pub fn method(&self) -> &str {
        self.method.as_deref().unwrap_or("GET")
    }
}

/// A check with its last result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CheckState {
    /// A short description for people.
    pub name: String,
    /// A longer one.
    pub notes: String,
    /// The id of its instance. Empty: it counts for all instances with an id.
    pub instance: String,
    /// `http`, `grpc`, `tcp`, `script` or `ttl`.
    pub kind: String,
    /// The last result.
    pub health: Health,
}

impl CheckSpec {
    /// The name of a check that has none of its own.
    pub fn default_name(service: &str) -> String {
        format!("Service '{service}' check")
    }

    /// Whether it calls the health service of a gRPC server.
    pub(crate) fn is_grpc(&self) -> bool {
        matches!(&self.probe, Probe::Url(probe) if probe.url.starts_with("grpc"))
    }

    /// What the host publishes about it. See [`CheckState::instance`].
    pub fn state(&self, instance: String, health: Health) -> CheckState {
        let kind = match &self.probe {
            Probe::Report => "ttl",
            Probe::Url(probe) if probe.url.starts_with("tcp") => "tcp",
            Probe::Url(_) if self.is_grpc() => "grpc",
            Probe::Url(_) => "http",
            Probe::Program(_) => "script",
        };
        CheckState {
            name: self.name.clone(),
            notes: self.notes.clone(),
            instance,
            kind: kind.to_owned(),
            health,
        }
    }
}

impl Health {
    /// The health of an instance with these checks. `None` if there is none.
    pub fn worst<'a>(checks: impl Iterator<Item = &'a CheckState>) -> Option<Health> {
        let Health { status, output } =
            &checks.max_by_key(|check| check.health.status as u8)?.health;
        let output = if *status == HealthStatus::Passing {
            String::new()
        } else {
            short_line(output)
        };
        Some(Health {
            status: *status,
            output,
        })
    }
}
