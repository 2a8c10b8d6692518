//! Changes of the services of the node's own host.

use std::collections::BTreeMap;

use hivemind_sections::{Health, HealthStatus};
use serde::{Deserialize, Serialize};

use super::integer::{integer, integer_in, optional_integer};
use super::service_schema::{
    UNUSABLE_ADDRESS, address_pattern, in_any_case, kinds_of_checks, kinds_of_lists,
    listed_check_pattern, program,
};

/// Adds the options of health checks to a struct. Serde cannot flatten them into one that refuses
/// unknown fields.
macro_rules! with_check_options {
    ($(#[$attribute:meta])* pub struct $name:ident { $($fields:tt)* }) => {
        $(#[$attribute])*
        pub struct $name {
            $($fields)*
            /// The longest time for an answer in seconds.
            #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 60)))]
            #[serde(
                default,
                deserialize_with = "optional_integer",
                skip_serializing_if = "Option::is_none"
            )]
            pub check_timeout: Option<u32>,
            /// The number of failures in a row after which the service is failing.
            #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 100)))]
            #[serde(
                default,
                deserialize_with = "optional_integer",
                skip_serializing_if = "Option::is_none"
            )]
            pub check_failures: Option<u32>,
            /// The number of successes in a row after which the service is no longer failing.
            #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 100)))]
            #[serde(
                default,
                deserialize_with = "optional_integer",
                skip_serializing_if = "Option::is_none"
            )]
            pub check_successes: Option<u32>,
            /// A text that the answer must contain. At most 1,024 bytes.
            #[cfg_attr(feature = "schema", schemars(length(max = 1_024)))]
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub check_body: Option<String>,
            /// Whether to verify the certificate of an `https://` or `grpcs://` server.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub check_verify: Option<bool>,
            /// The method of an HTTP check. Default: GET.
            #[cfg_attr(feature = "schema", schemars(regex(pattern = in_any_case("GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS"))))]
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub check_method: Option<String>,
            /// The request headers of an HTTP or gRPC check. `Host` is also the name in the TLS handshake.
            #[cfg_attr(feature = "schema", schemars(extend(
                "maxProperties" = 32,
                "propertyNames" = { "pattern": "^[A-Za-z0-9_-]+$" },
                "additionalProperties" = { "type": "string", "pattern": r"^[^\u0000-\u001f\u007f-\u009f]*$" },
            )))]
            #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
            pub check_headers: BTreeMap<String, String>,
            /// The body of the request of an HTTP check. At most 16 KiB.
            #[cfg_attr(feature = "schema", schemars(length(max = 16_384)))]
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub check_request_body: Option<String>,
            /// Whether an HTTP check follows redirects, and passes only with a status from 200 to 299. Default: a redirect passes.
            #[serde(default, skip_serializing_if = "Option::is_none")]
            pub check_follow_redirects: Option<bool>,
        }
    };
}

with_check_options! {
    /// A service to register. The fields are the keys of `[[service]]` in a host file, with the same meaning and defaults.
    #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[serde(deny_unknown_fields)]
    #[cfg_attr(feature = "schema", schemars(extend("anyOf" = kinds_of_checks())))]
    pub struct ServiceBody {
        /// The name: letters and digits, with `-`, `_` or `.` between them.
        #[cfg_attr(feature = "schema", schemars(regex(pattern = "^[A-Za-z0-9]([A-Za-z0-9._-]{0,60}[A-Za-z0-9])?$")))]
        pub name: String,
        /// The TCP port. Without it, the service is a worker, and needs a health check that is not a path.
        // In Rust, a worker has the port 0.
        #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 65_535)))]
        #[serde(default, deserialize_with = "integer", skip_serializing_if = "is_zero")]
        pub port: u16,
        /// Texts of one line. If DNS can have a tag, the instance is also found as `TAG.NAME.service.hive`.
        #[cfg_attr(feature = "schema", schemars(length(max = 32), inner(regex(pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")), extend("uniqueItems" = true)))]
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        pub tags: Vec<String>,
        /// The share of requests relative to the other instances, 1 to 256.
        #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 256)))]
        #[serde(
            default,
            deserialize_with = "optional_integer",
            skip_serializing_if = "Option::is_none"
        )]
        pub weight: Option<u16>,
        /// What clients get if the checks of all instances fail: `all` or `empty`.
        #[cfg_attr(feature = "schema", schemars(regex(pattern = "^(all|empty)$")))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub when_all_fail: Option<String>,
        /// The health check.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub check: Option<ServiceCheck>,
        /// The service reports itself, at least once in this time in seconds.
        #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 86_400)))]
        #[serde(
            default,
            deserialize_with = "optional_integer",
            skip_serializing_if = "Option::is_none"
        )]
        pub check_ttl: Option<u32>,
        /// The time between two checks in seconds.
        #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 3_600)))]
        #[serde(
            default,
            deserialize_with = "optional_integer",
            skip_serializing_if = "Option::is_none"
        )]
        pub check_interval: Option<u32>,
        /// Several checks, instead of `check` or `check_ttl`. Each is a path, a URL, or the longest time between two reports in seconds: `30s`.
        #[cfg_attr(feature = "schema", schemars(inner(regex(pattern = listed_check_pattern()))))]
        #[serde(
            default,
            deserialize_with = "listed_checks",
            skip_serializing_if = "Vec::is_empty"
        )]
        pub checks: Vec<String>,
        /// An IP address or a host name. Default: the addresses of the host.
        #[cfg_attr(feature = "schema", schemars(length(max = 253), regex(pattern = address_pattern()), extend("not" = { "type": "string", "pattern": UNUSABLE_ADDRESS })))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub address: Option<String>,
        /// Any names and values.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        pub meta: BTreeMap<String, String>,
    }
}

fn is_zero(port: &u16) -> bool {
    *port == 0
}

/// The parser of host files knows more ways to write a time than this API promises.
fn listed_checks<'de, D: serde::Deserializer<'de>>(
    deserializer: D,
) -> Result<Vec<String>, D::Error> {
    let checks = Vec::<String>::deserialize(deserializer)?;
    let is_time = |text: &str| {
        text.strip_suffix('s')
            .is_some_and(|digits| !digits.starts_with(['0', '+']) && digits.parse::<u32>().is_ok())
    };
    if checks
        .iter()
        .any(|text| !text.contains("://") && !text.starts_with('/') && !is_time(text))
    {
        return Err(serde::de::Error::custom(
            "a check is a path, a URL, or a time such as `30s`",
        ));
    }
    Ok(checks)
}

with_check_options! {
    /// An instance with an id to register. An option applies to each of its checks that can have it.
    #[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
    #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
    #[serde(deny_unknown_fields)]
    #[cfg_attr(feature = "schema", schemars(extend("anyOf" = kinds_of_lists())))]
    pub struct InstanceBody {
        /// The name of the service. In lists and proxies, it has a hyphen for each character that is not a letter or digit.
        #[cfg_attr(feature = "schema", schemars(length(min = 1)))]
        pub name: String,
        /// The TCP port.
        #[serde(default, deserialize_with = "integer")]
        pub port: u16,
        /// An IP address or a host name. Default: the addresses of the host.
        #[serde(default)]
        pub address: String,
        /// Any texts. A tag is in DNS too if it is a valid DNS name.
        #[serde(default)]
        pub tags: Vec<String>,
        /// Any names and values.
        #[serde(default)]
        pub meta: BTreeMap<String, String>,
        /// The share of requests relative to the other instances.
        #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 256)))]
        #[serde(default, deserialize_with = "integer_in::<1, 256, _, _>")]
        pub weight: Option<u16>,
        /// Each is a path, a URL, or the longest time between two reports in seconds: `30s`.
        #[cfg_attr(feature = "schema", schemars(inner(regex(pattern = listed_check_pattern()))))]
        #[serde(default, deserialize_with = "listed_checks")]
        pub checks: Vec<String>,
        /// The time between two requests to each URL, in seconds. Default: 5.
        #[cfg_attr(feature = "schema", schemars(range(min = 1, max = 3_600)))]
        #[serde(default, deserialize_with = "integer_in::<1, 3_600, _, _>")]
        pub check_interval: Option<u32>,
        /// Whether it is a worker, which needs a health check, has no port and no address, and is not in DNS.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        pub worker: bool,
        /// A further check: a program with its arguments. Only root, the daemon's user, and clients that `roles.host.allow_exec` permits may add it.
        #[cfg_attr(feature = "schema", schemars(extend("anyOf" = [program(), { "type": "null" }])))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub check: Option<Vec<String>>,
        /// What clients get if the checks of all instances fail: `all` or `empty`. Default: `all`.
        #[cfg_attr(feature = "schema", schemars(regex(pattern = "^(all|empty)$")))]
        #[serde(default, skip_serializing_if = "Option::is_none")]
        pub when_all_fail: Option<String>,
    }
}

/// What a health check does.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum ServiceCheck {
    /// Connects to this URL: `http://`, `https://`, `grpc://`, `grpcs://` or `tcp://`. A path asks the published address over HTTP.
    Url(String),
    /// Runs this program with these arguments. Only root, the daemon's user, and clients that `roles.host.allow_exec` permits may add it.
    Program(Vec<String>),
}

/// The health that a service reports about itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ReportBody {
    /// Whether it can serve requests.
    pub status: ReportedStatus,
    /// Why it cannot, or what an operator should look at. Shortened to one line of 200 bytes.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub output: String,
}

impl From<&Health> for ReportBody {
    fn from(health: &Health) -> Self {
        let status = match health.status {
            HealthStatus::Passing => ReportedStatus::Passing,
            HealthStatus::Warning => ReportedStatus::Warning,
            HealthStatus::Failing => ReportedStatus::Failing,
        };
        ReportBody {
            status,
            output: health.output.clone(),
        }
    }
}

/// The optional body when a service is drained.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DrainBody {
    /// Why, for other operators. 1 to 64 characters.
    #[cfg_attr(
        feature = "schema",
        schemars(
            length(min = 1, max = 64),
            regex(pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")
        )
    )]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub reason: Option<String>,
}

/// Whether a service can serve requests.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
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
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct HostServicesResult {
    /// The services, with their ports: `web:8080`.
    pub services: Vec<String>,
    /// Whether the request was only checked.
    pub dry_run: bool,
    /// Why it may have missed an instance.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
    /// Whether the voters did not answer, so that a repetition may find further instances in the registry.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub incomplete: bool,
    /// Only from the routes `check`: the health of each instance with a check, by its id. It is failing until all its checks have new results.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub health: BTreeMap<String, ReportBody>,
    /// Only after a resume: the items of `services` that had no drain to end.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub not_drained: Vec<String>,
    /// Only after a resume: the ids of this host's other instances of the service that stay drained.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub still_drained: Vec<String>,
    /// Only after a resume: the name of the host, if it stays drained as a whole.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub drained_host: Option<String>,
}
