//! Applications and services of the registry.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::integer::optional_integer;

/// The configuration of an application.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Application {
    /// The last part of its URL.
    #[cfg_attr(
        feature = "schema",
        schemars(regex(pattern = "^[A-Za-z0-9_-][A-Za-z0-9._-]{0,127}$"))
    )]
    pub name: String,
    /// Any JSON value.
    pub config: Value,
    /// When it was written, in UTC: `2011-08-29 11:46:35.739000`. hivemind sets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub updated_at: Option<String>,
    /// All other fields that the client has sent.
    #[serde(flatten)]
    pub others: Map<String, Value>,
}

/// A host of a service, or another instance of it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RegisteredHost {
    /// The last part of its URL.
    #[cfg_attr(
        feature = "schema",
        schemars(regex(pattern = "^[A-Za-z0-9_-][A-Za-z0-9._-]{0,127}$"))
    )]
    pub name: String,
    /// Where clients reach it: URLs or addresses by any names, such as `http`.
    #[cfg_attr(feature = "schema", schemars(schema_with = "endpoints_schema"))]
    pub endpoints: BTreeMap<String, String>,
    /// Whether the host is deleted when the member through which it was registered leaves the cluster.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub bound_to_member: bool,
    /// Whether the host leads the service. If that uses leases, hivemind sets it. Otherwise the host does, and the newest entry counts.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub master: bool,
    /// When it was written, in UTC: `2011-08-29 11:46:35.739000`. hivemind sets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub updated_at: Option<String>,
    /// All other fields that the client has sent.
    #[serde(flatten)]
    pub others: Map<String, Value>,
}

/// Each endpoint is a URL, or an address with a port.
#[cfg(feature = "schema")]
fn endpoints_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
    let port = ":([0-9]{1,4}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])";
    let name = r"[^\s\x00-\x1f\x7f-\x9f@:/?#\[]+";
    let host = format!(r"([^/?#]*@)?({name}|\[[0-9A-Fa-f:.]+\])");
    // Some databases have URLs with several servers.
    let url = format!(
        r"[^/]*://(/.*|({host}({port})?|([^/?#]*@)?{name}{port}(,{name}{port})+)([/?#].*)?)"
    );
    let pattern = format!("^({url}|{host}{port})$");
    schemars::json_schema!({ "type": "object", "additionalProperties": { "type": "string", "pattern": pattern } })
}

/// A registered service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct RegisteredService {
    /// The names of its hosts.
    pub hosts: Vec<String>,
}

/// A web-hook of an application or service.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct WebHook {
    /// The name of the receiver. Each notification repeats it.
    pub name: String,
    /// The URL that gets a POST request after each change. Answers hide credentials in it, and show its query only to writers.
    pub endpoint: String,
    /// The secret for signatures, as in Standard Webhooks: `whsec_`, and then 24 to 64 bytes in Base64. Answers do not contain it, and a change
    /// without it keeps it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub secret: Option<String>,
    /// Why nothing is delivered. hivemind sets it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parked: Option<String>,
    /// All other fields that the client has sent.
    #[serde(flatten)]
    pub others: Map<String, Value>,
}

/// A request to lead a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct LeaseBody {
    /// The name of the host.
    #[cfg_attr(
        feature = "schema",
        schemars(regex(pattern = "^[A-Za-z0-9_-][A-Za-z0-9._-]{0,127}$"))
    )]
    pub name: String,
    /// To renew a lease: its token.
    #[serde(
        default,
        skip_serializing_if = "Option::is_none",
        deserialize_with = "optional_integer"
    )]
    #[cfg_attr(
        feature = "schema",
        schemars(range(min = 1, max = 9_007_199_254_740_991_u64))
    )]
    pub token: Option<u64>,
}

/// The lease of the host that leads a service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Lease {
    /// The name of the host.
    pub name: String,
    /// A fencing token: each lease has a higher one than all before it.
    pub token: u64,
    /// When the host got the lease, in UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub updated_at: Option<String>,
    /// When the lease ends unless the host renews it, in UTC.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expires_at: Option<String>,
}
