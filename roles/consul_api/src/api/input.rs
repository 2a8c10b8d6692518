//! Checks the parameters and fields of a request against those of its route, so that none is dropped silently.
//!
//! A write with something unknown is refused. Clients of Consul also send options that have no meaning here, and must keep working. The
//! response names those in a header.

use std::collections::BTreeSet;

use http::HeaderValue;
use serde_json::Value;

use super::fields::{decode, is_named, is_zero};
use super::reply::Refusal;

/// The parameters that count on all routes.
const COMMON: &[&str] = &["dc", "token", "ns", "partition", "peer", "stale", "consistent", "cached"];
/// Parameters that clients add to any request, also to a write that does not use them.
const OPTIONS: &[&str] = &[
    "index",
    "wait",
    "hash",
    "near",
    "node-meta",
    "filter",
    "relay-factor",
    "pretty",
    "max_stale",
    "flags",
    "note",
    "separator",
    "recurse",
    "keys",
    "raw",
];
/// Fields that any object can have, if their value is `default`.
const TENANCY: &[&str] = &["Namespace", "Partition"];

/// The body of a route.
#[derive(Clone, Copy, Debug)]
pub(super) enum Body {
    None,
    /// The value of a key, which is stored as it is.
    Value,
    /// An object, or a list of them.
    Json(&'static Shape),
}

/// The fields of a JSON object.
#[derive(Debug)]
pub(super) struct Shape {
    /// The handler obeys these, or refuses them with a reason of its own.
    handled: &'static [&'static str],
    /// Fields of Consul without an effect here.
    ignored: &'static [&'static str],
    /// Fields with objects. `*` is any name.
    nested: &'static [(&'static str, &'static Shape)],
    /// It also has the fields of this one.
    base: Option<&'static Shape>,
}

const EMPTY: Shape = Shape { handled: &[], ignored: &[], nested: &[], base: None };

const CHECK_OF_SERVICE: Shape = Shape {
    handled: &[
        "CheckID",
        "Name",
        "Notes",
        "Status",
        "TTL",
        "Interval",
        "Timeout",
        "TCP",
        "HTTP",
        "Method",
        "Header",
        "TLSServerName",
        "TLSSkipVerify",
        "DisableRedirects",
        "FailuresBeforeWarning",
        "FailuresBeforeCritical",
        "SuccessBeforePassing",
        "DeregisterCriticalServiceAfter",
        "Args",
        "ScriptArgs",
        "Script",
        "DockerContainerID",
        "GRPC",
        "GRPCUseTLS",
        "UDP",
        "H2PING",
        "OSService",
        "AliasNode",
        "AliasService",
        "Body",
        "TCPUseTLS",
    ],
    ignored: &["ID", "ServiceID", "Token", "Shell", "H2PingUseTLS", "OutputMaxSize"],
    ..EMPTY
};
pub(super) const CHECK: Shape = Shape { handled: &["ID", "ServiceID"], base: Some(&CHECK_OF_SERVICE), ..EMPTY };
pub(super) const CHECK_UPDATE: Shape = Shape { handled: &["Status", "Output"], ..EMPTY };
const WEIGHTS: Shape = Shape { handled: &["Passing", "Warning"], ..EMPTY };
const LOCALITY: Shape = Shape { handled: &["Region", "Zone"], ..EMPTY };
const TAGGED_ADDRESSES: Shape = Shape { nested: &[("*", &Shape { handled: &["Address", "Port"], ..EMPTY })], ..EMPTY };
pub(super) const SERVICE: Shape = Shape {
    handled: &["ID", "Name", "Address", "Port", "SocketPath", "Tags", "Meta", "EnableTagOverride", "Kind", "Proxy", "Connect"],
    ignored: &["Token", "ContentHash", "Datacenter", "CreateIndex", "ModifyIndex"],
    nested: &[
        ("Check", &CHECK_OF_SERVICE),
        ("Checks", &CHECK_OF_SERVICE),
        ("Weights", &WEIGHTS),
        ("Locality", &LOCALITY),
        ("TaggedAddresses", &TAGGED_ADDRESSES),
    ],
    base: None,
};
const OUTSIDE_SERVICE: Shape = Shape {
    handled: &["ID", "Service", "Address", "Port", "SocketPath", "Tags", "Meta", "EnableTagOverride"],
    ignored: &["ContentHash", "Datacenter", "CreateIndex", "ModifyIndex"],
    nested: &[("Weights", &WEIGHTS), ("Locality", &LOCALITY), ("TaggedAddresses", &TAGGED_ADDRESSES)],
    base: None,
};
const OUTSIDE_CHECK: Shape = Shape {
    handled: &["Node", "CheckID", "Name", "Notes", "Status", "Output", "ServiceID", "Type"],
    // Consul does not run such a check either.
    ignored: &["Definition", "Interval", "Timeout", "ServiceName", "ServiceTags", "CreateIndex", "ModifyIndex"],
    ..EMPTY
};
pub(super) const CATALOG_REGISTRATION: Shape = Shape {
    handled: &["Datacenter", "ID", "Node", "Address", "TaggedAddresses", "NodeMeta", "SkipNodeUpdate"],
    ignored: &["WriteRequest", "Token", "Locality"],
    nested: &[("Service", &OUTSIDE_SERVICE), ("Check", &OUTSIDE_CHECK), ("Checks", &OUTSIDE_CHECK)],
    base: None,
};
pub(super) const CATALOG_DEREGISTRATION: Shape =
    Shape { handled: &["Datacenter", "Node", "ServiceID", "CheckID"], ignored: &["Address", "WriteRequest", "Token"], ..EMPTY };
pub(super) const SESSION: Shape = Shape {
    handled: &["Name", "Node", "TTL", "LockDelay", "Behavior", "Checks", "NodeChecks", "ServiceChecks"],
    ignored: &["ID", "CreateIndex", "ModifyIndex"],
    ..EMPTY
};
const KEY_OPERATION: Shape = Shape {
    handled: &["Verb", "Key", "Value", "Flags", "Index", "Session"],
    ignored: &["LockIndex", "CreateIndex", "ModifyIndex"],
    ..EMPTY
};
pub(super) const OPERATION: Shape = Shape { nested: &[("KV", &KEY_OPERATION)], ..EMPTY };

/// Like Consul, a transaction accepts all fields of a key with each verb.
fn verb_uses(verb: &str, field: &str) -> bool {
    match field.to_ascii_lowercase().as_str() {
        "index" => matches!(verb, "cas" | "delete-cas" | "check-index"),
        "session" => matches!(verb, "lock" | "unlock" | "check-session"),
        "value" | "flags" => matches!(verb, "set" | "cas" | "lock" | "unlock"),
        _ => true,
    }
}

/// The names of the parameters and fields of a request that have no effect.
#[derive(Default)]
pub(super) struct Ignored(BTreeSet<String>);

impl Ignored {
    /// Checks a parameter that the route does not list.
    pub(super) fn check_parameter(&mut self, name: &str, is_write: bool) -> Result<(), Refusal> {
        if COMMON.contains(&name) {
            return Ok(());
        }
        // With a misspelled `cas`, the write would have no condition.
        if is_write && !OPTIONS.contains(&name) {
            return Err(Refusal::bad(format!("Invalid query parameter {:?}: this request does not have it", printable(name))));
        }
        self.0.insert(printable(name));
        Ok(())
    }

    pub(super) fn check_body(&mut self, expected: Body, body: &[u8]) -> Result<(), Refusal> {
        match expected {
            Body::Json(shape) => return self.check_value(shape, &decode(body)?),
            Body::None if !decode(body).is_ok_and(|value| is_zero(&value)) => drop(self.0.insert("body".to_owned())),
            Body::None | Body::Value => {}
        }
        Ok(())
    }

    fn check_value(&mut self, shape: &Shape, value: &Value) -> Result<(), Refusal> {
        match value {
            Value::Array(items) => items.iter().try_for_each(|item| self.check_value(shape, item)),
            Value::Object(fields) => {
                let verb = fields.iter().find(|(name, _)| is_named(name, "Verb")).and_then(|(_, verb)| verb.as_str());
                let unused = fields.iter().filter(|(name, value)| !is_zero(value) && verb.is_some_and(|verb| !verb_uses(verb, name)));
                self.0.extend(unused.map(|(name, _)| printable(name)));
                fields.iter().try_for_each(|(name, value)| self.check_field(shape, name, value))
            }
            // The handler reports a wrong type.
            _ => Ok(()),
        }
    }

    fn check_field(&mut self, shape: &Shape, name: &str, value: &Value) -> Result<(), Refusal> {
        let is_in = |names: &[&str]| names.iter().any(|known| is_named(name, known));
        if is_zero(value) || is_in(shape.handled) || (is_in(TENANCY) && value == "default") {
            return Ok(());
        }
        if is_in(shape.ignored) {
            self.0.insert(printable(name));
            return Ok(());
        }
        if let Some((_, inner)) = shape.nested.iter().find(|(known, _)| *known == "*" || is_named(name, known)) {
            return self.check_value(inner, value);
        }
        let unknown = || Refusal::bad(format!("Request decode failed: unknown field {:?}; hivemind cannot obey it", printable(name)));
        self.check_field(shape.base.ok_or_else(unknown)?, name, value)
    }

    /// The first names, as the value of a header. `None` if there are none.
    pub(super) fn header(&self) -> Option<HeaderValue> {
        let names: Vec<&str> = self.0.iter().take(32).map(String::as_str).collect();
        (!names.is_empty()).then(|| HeaderValue::from_str(&names.join(", ")).expect("the names are printable"))
    }
}

fn printable(name: &str) -> String {
    name.chars().take(64).map(|char| if char.is_ascii_graphic() { char } else { '?' }).collect()
}
