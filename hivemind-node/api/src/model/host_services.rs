//! Changes of the services of the node's own host.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::integer::{integer, optional_integer};

/// A service to register. The fields are the keys of `[[service]]` in a host file, with the same meaning and defaults.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ServiceBody {
    /// The name: one DNS label.
    #[schemars(regex(pattern = "^[a-z0-9]([a-z0-9-]{0,60}[a-z0-9])?$"))]
    pub name: String,
    /// The TCP port.
    #[schemars(range(min = 1, max = 65_535))]
    #[serde(deserialize_with = "integer")]
    pub port: u16,
    /// DNS labels. The instance is also found as `TAG.NAME.service.hive`.
    #[schemars(length(max = 32), inner(regex(pattern = "^[a-z0-9]([a-z0-9-]{0,60}[a-z0-9])?$")), extend("uniqueItems" = true))]
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub tags: Vec<String>,
    /// The share of requests relative to the other instances, 1 to 256.
    #[schemars(range(min = 1, max = 256))]
    #[serde(default, deserialize_with = "optional_integer", skip_serializing_if = "Option::is_none")]
    pub weight: Option<u16>,
    /// What clients get if the checks of all instances fail: `all` or `empty`.
    #[schemars(regex(pattern = "^(all|empty)$"))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub when_all_fail: Option<String>,
    /// The health check.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check: Option<ServiceCheck>,
    /// The service reports itself, at least once in this time in seconds.
    #[schemars(range(min = 1, max = 86_400))]
    #[serde(default, deserialize_with = "optional_integer", skip_serializing_if = "Option::is_none")]
    pub check_ttl: Option<u32>,
    /// The time between two checks in seconds.
    #[schemars(range(min = 1, max = 3_600))]
    #[serde(default, deserialize_with = "optional_integer", skip_serializing_if = "Option::is_none")]
    pub check_interval: Option<u32>,
    /// The longest time for an answer in seconds.
    #[schemars(range(min = 1, max = 60))]
    #[serde(default, deserialize_with = "optional_integer", skip_serializing_if = "Option::is_none")]
    pub check_timeout: Option<u32>,
    /// The number of failures in a row after which the service is failing.
    #[schemars(range(min = 1, max = 100))]
    #[serde(default, deserialize_with = "optional_integer", skip_serializing_if = "Option::is_none")]
    pub check_failures: Option<u32>,
    /// The number of successes in a row after which the service is no longer failing.
    #[schemars(range(min = 1, max = 100))]
    #[serde(default, deserialize_with = "optional_integer", skip_serializing_if = "Option::is_none")]
    pub check_successes: Option<u32>,
    /// A text that the answer must contain.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_body: Option<String>,
    /// Whether to verify the certificate of an `https://` server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_verify: Option<bool>,
}

/// A service to register. The fields are the keys of `[[service]]` in a host file, with the same meaning and defaults.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "ServiceBody")]
#[non_exhaustive]
pub struct ServiceRegistration {
    /// The name, the port and the check.
    #[serde(flatten)]
    pub service: ServiceBody,
    /// The method of an HTTP check. Default: GET.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_method: Option<String>,
    /// The request headers of an HTTP check. `Host` is also the name in the TLS handshake.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub check_headers: BTreeMap<String, String>,
}

/// What a health check does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(untagged)]
pub enum ServiceCheck {
    /// Connects to this URL: `http://`, `https://` or `tcp://`.
    Url(String),
    /// Runs this program with these arguments. Only root, the daemon's user, and clients that `roles.host.allow_exec` permits may add it.
    Program(Vec<String>),
}

/// The health that a service reports about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct ReportBody {
    /// Whether it can serve requests.
    pub status: ReportedStatus,
    /// Why it cannot, or what an operator should look at. Shortened to one line of 200 bytes.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub output: String,
}

/// The optional body when a service is drained.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct DrainBody {
    /// Why, for other operators. 1 to 64 characters.
    #[schemars(length(min = 1, max = 64), regex(pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$"))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// Whether a service can serve requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ReportedStatus {
    /// It can serve requests.
    Passing,
    /// It can, but an operator should look at it.
    Warning,
    /// It cannot serve requests.
    Failing,
}

/// The services of the node's own host that a request concerned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
pub struct HostServicesResult {
    /// The services, with their ports: `web:8080`.
    pub services: Vec<String>,
    /// Whether the request was only checked.
    pub dry_run: bool,
}
