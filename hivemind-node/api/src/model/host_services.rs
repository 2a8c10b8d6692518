//! Changes of the services of the node's own host.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::integer::{integer, integer_in, optional_integer};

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
    /// A text that the answer must contain. At most 1,024 bytes.
    #[schemars(length(max = 1_024))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_body: Option<String>,
    /// Whether to verify the certificate of an `https://` server.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_verify: Option<bool>,
}

/// A service to register. The fields are the keys of `[[service]]` in a host file, with the same meaning and defaults.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "ServiceBody", extend("anyOf" = kinds_of_checks()))]
#[non_exhaustive]
pub struct ServiceRegistration {
    /// The name, the port and the check.
    #[serde(flatten)]
    pub service: ServiceBody,
    /// The method of an HTTP check. Default: GET.
    #[schemars(regex(pattern = in_any_case("GET|HEAD|POST|PUT|PATCH|DELETE|OPTIONS")))]
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub check_method: Option<String>,
    /// The request headers of an HTTP check. `Host` is also the name in the TLS handshake.
    #[schemars(extend(
        "maxProperties" = 32,
        "propertyNames" = { "pattern": "^[A-Za-z0-9_-]+$" },
        "additionalProperties" = { "type": "string", "pattern": r"^[^\u0000-\u001f\u007f-\u009f]*$" },
    ))]
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub check_headers: BTreeMap<String, String>,
}

/// A pattern for one of these words. JSON Schema has no flag that ignores the case.
fn in_any_case(words: &str) -> String {
    let letters = words.chars().map(|char| if char == '|' { char.into() } else { format!("[{char}{}]", char.to_ascii_lowercase()) });
    format!("^({})$", letters.collect::<String>())
}

const HOST: &str = r"([A-Za-z0-9._-]+|\[([0-9A-Fa-f]{1,4}(:[0-9A-Fa-f]{1,4}){7}|IPV6)\])";
const PORT: &str = ":([1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])";

fn host_pattern() -> String {
    // `::` stands for at least one of the eight groups.
    let groups =
        |most: usize| if most == 0 { String::new() } else { format!("([0-9A-Fa-f]{{1,4}}(:[0-9A-Fa-f]{{1,4}}){{0,{}}})?", most - 1) };

    HOST.replace("IPV6", &(0..8).map(|before| format!("{}::{}", groups(before), groups(7 - before))).collect::<Vec<_>>().join("|"))
}

/// A schema for each kind of check, which excludes the fields of other kinds.
fn kinds_of_checks() -> Value {
    const TIMING: &[&str] = &["check_interval", "check_timeout", "check_failures", "check_successes"];
    const HTTP: &[&str] = &["check_body", "check_method", "check_headers", "check_verify"];
    let host = host_pattern();
    let url = |scheme: &str| json!({ "type": "string", "pattern": format!("^{scheme}://{host}({PORT})?([/?][!-~]*)?$") });
    let argument = |start: &str| json!({ "type": "string", "maxLength": 1_024, "pattern": format!(r"^{start}[^\u0000]*$") });
    let program = json!({ "type": "array", "minItems": 1, "maxItems": 32, "prefixItems": [argument("/")], "items": argument("") });
    let kind = |check: Option<Value>, excluded: &[&str]| {
        let mut schema = match check {
            Some(check) => json!({ "required": ["check"], "properties": { "check": check, "check_ttl": { "type": "null" } } }),
            None => json!({ "properties": { "check": { "type": "null" } } }),
        };
        for field in excluded {
            schema["properties"][field] = if *field == "check_headers" { json!({ "maxProperties": 0 }) } else { json!({ "type": "null" }) };
        }
        schema
    };
    // The answer to HEAD has no body.
    let with_body = |mut schema: Value| {
        schema["properties"]["check_method"] = json!({ "pattern": in_any_case("GET|POST|PUT|PATCH|DELETE|OPTIONS") });
        schema
    };
    json!([
        kind(None, &[TIMING, HTTP].concat()),
        kind(Some(program), HTTP),
        kind(Some(json!({ "type": "string", "pattern": format!("^tcp://{host}{PORT}$") })), HTTP),
        kind(Some(url("http")), &["check_body", "check_verify"]),
        kind(Some(url("https")), &["check_body"]),
        with_body(kind(Some(url("http")), &["check_verify"])),
        with_body(kind(Some(url("https")), &[])),
    ])
}

/// An instance with an id to register. Clients never get it while one of its checks fails.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub struct InstanceBody {
    /// The name of the service. In DNS, it has a hyphen for each character that a label cannot have.
    #[schemars(length(min = 1))]
    pub name: String,
    /// The TCP port.
    #[serde(default, deserialize_with = "integer")]
    pub port: u16,
    /// An IP address. Default: the addresses of the host.
    #[serde(default)]
    pub address: String,
    /// Any texts. Those that are DNS labels are in DNS too.
    #[serde(default)]
    pub tags: Vec<String>,
    /// Any names and values.
    #[serde(default)]
    pub meta: BTreeMap<String, String>,
    /// The share of requests relative to the other instances.
    #[schemars(range(min = 1, max = 256))]
    #[serde(default, deserialize_with = "integer_in::<1, 256, _, _>")]
    pub weight: Option<u16>,
    /// Each is a URL, or the longest time between two reports in seconds: `30s`.
    #[schemars(inner(regex(pattern = format!("^([1-9][0-9]{{0,4}}s|tcp://{0}{PORT}|https?://{0}({PORT})?([/?][!-~]*)?)$", host_pattern()))))]
    #[serde(default)]
    pub checks: Vec<String>,
    /// The time between two requests to each URL, in seconds. Default: 5.
    #[schemars(range(min = 1, max = 3_600))]
    #[serde(default, deserialize_with = "integer_in::<1, 3_600, _, _>")]
    pub check_interval: Option<u32>,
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
