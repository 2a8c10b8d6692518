//! Checks the parameters and fields of a request against those of its route, so that none is
//! dropped silently.
//!
//! Clients of Consul send options that have no meaning here, and must keep working. The response
//! names those in a header. Only strict routes refuse unknown input.

use std::collections::BTreeSet;

use hivemind_client::internal::idempotency_key;
use http::HeaderValue;
use serde::Deserialize as _;
use serde_json::{Map, Value};

use super::catalog::near;
use super::fields::{decode, is_named, is_zero};
use super::reply::Refusal;
use super::request::{Request, parameters};
use super::scope;

/// The parameters that count on all routes, besides the scope parameters.
const COMMON: &[&str] = &["token", "stale", "consistent", "cached"];
/// Parameters that clients add to any request, so even a strict route accepts them.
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

/// The body of a route.
#[derive(Clone, Copy, Debug)]
pub(super) enum Body {
    None,
    /// The value of a key, which is stored as it is.
    Value,
    /// An object, or a list of them.
    Json(&'static Shape),
}

/// Whether a value has the type of its field.
type HasType = fn(&Value) -> bool;

/// The fields of a JSON object.
#[derive(Debug)]
pub(super) struct Shape {
    /// The handler obeys these, or refuses them with a reason of its own.
    handled: &'static [&'static str],
    /// The handler obeys these if they have their type. Otherwise they count as unknown.
    typed: &'static [(&'static str, HasType)],
    /// Fields of Consul without an effect here.
    ignored: &'static [&'static str],
    /// Fields with objects. `*` is any name.
    nested: &'static [(&'static str, &'static Shape)],
    /// It also has the fields of this one.
    base: Option<&'static Shape>,
}

const EMPTY: Shape = Shape {
    handled: &[],
    typed: &[],
    ignored: &[],
    nested: &[],
    base: None,
};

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
    typed: &[
        ("DisableRedirects", Value::is_boolean),
        ("FailuresBeforeWarning", |value| {
            u32::deserialize(value).is_ok()
        }),
    ],
    ignored: &[
        "ID",
        "ServiceID",
        "Token",
        "Shell",
        "H2PingUseTLS",
        "OutputMaxSize",
    ],
    ..EMPTY
};
pub(super) const CHECK: Shape = Shape {
    handled: &["ID", "ServiceID"],
    base: Some(&CHECK_OF_SERVICE),
    ..EMPTY
};
pub(super) const CHECK_UPDATE: Shape = Shape {
    handled: &["Status", "Output"],
    ..EMPTY
};
const WEIGHTS: Shape = Shape {
    handled: &["Passing", "Warning"],
    ..EMPTY
};
const LOCALITY: Shape = Shape {
    typed: &[("Region", Value::is_string), ("Zone", Value::is_string)],
    ..EMPTY
};
const TAGGED_ADDRESSES: Shape = Shape {
    nested: &[(
        "*",
        &Shape {
            handled: &["Address", "Port"],
            ..EMPTY
        },
    )],
    ..EMPTY
};
pub(super) const SERVICE: Shape = Shape {
    handled: &[
        "ID",
        "Name",
        "Address",
        "Port",
        "Tags",
        "Meta",
        "EnableTagOverride",
        "Kind",
        "Proxy",
        "Connect",
    ],
    typed: &[
        ("SocketPath", Value::is_string),
        ("Locality", Value::is_object),
    ],
    ignored: &[
        "Token",
        "ContentHash",
        "Datacenter",
        "CreateIndex",
        "ModifyIndex",
    ],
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
    handled: &[
        "ID",
        "Service",
        "Address",
        "Port",
        "Tags",
        "Meta",
        "EnableTagOverride",
    ],
    typed: SERVICE.typed,
    ignored: &["ContentHash", "Datacenter", "CreateIndex", "ModifyIndex"],
    nested: &[
        ("Weights", &WEIGHTS),
        ("Locality", &LOCALITY),
        ("TaggedAddresses", &TAGGED_ADDRESSES),
    ],
    base: None,
};
const OUTSIDE_CHECK: Shape = Shape {
    handled: &[
        "Node",
        "CheckID",
        "Name",
        "Notes",
        "Status",
        "Output",
        "ServiceID",
        "Type",
    ],
    // Consul does not run such a check either.
    ignored: &[
        "Definition",
        "Interval",
        "Timeout",
        "ServiceName",
        "ServiceTags",
        "CreateIndex",
        "ModifyIndex",
    ],
    ..EMPTY
};
pub(super) const CATALOG_REGISTRATION: Shape = Shape {
    handled: &[
        "Datacenter",
        "ID",
        "Node",
        "Address",
        "TaggedAddresses",
        "NodeMeta",
        "SkipNodeUpdate",
    ],
    ignored: &["WriteRequest", "Token", "Locality"],
    nested: &[
        ("Service", &OUTSIDE_SERVICE),
        ("Check", &OUTSIDE_CHECK),
        ("Checks", &OUTSIDE_CHECK),
    ],
    ..EMPTY
};
pub(super) const CATALOG_DEREGISTRATION: Shape = Shape {
    handled: &["Datacenter", "Node", "ServiceID", "CheckID"],
    ignored: &["Address", "WriteRequest", "Token"],
    ..EMPTY
};
pub(super) const SESSION: Shape = Shape {
    handled: &[
        "Name",
        "Node",
        "TTL",
        "LockDelay",
        "Behavior",
        "Checks",
        "NodeChecks",
        "ServiceChecks",
    ],
    ignored: &["ID", "CreateIndex", "ModifyIndex"],
    ..EMPTY
};
const KEY_OPERATION: Shape = Shape {
    handled: &["Verb", "Key", "Value", "Flags", "Index", "Session"],
    ignored: &["LockIndex", "CreateIndex", "ModifyIndex"],
    ..EMPTY
};
pub(super) const OPERATION: Shape = Shape {
    nested: &[("KV", &KEY_OPERATION)],
    ..EMPTY
};

/// Like Consul, a transaction accepts all fields of a key with each verb.
fn verb_uses(verb: &str, field: &str) -> bool {
    match field.to_ascii_lowercase().as_str() {
        "index" => matches!(verb, "cas" | "delete-cas" | "check-index"),
        "session" => matches!(verb, "lock" | "unlock" | "check-session"),
        "value" | "flags" => matches!(verb, "set" | "cas" | "lock" | "unlock"),
        _ => true,
    }
}

/// The fields of an object that have no effect because of another one: the verb of an operation, or
/// `HTTP` in a check.
fn overruled_fields(object: &Map<String, Value>) -> impl Iterator<Item = &str> {
    let set = object.iter().filter(|(_, value)| !is_zero(value));
    let verb = set
        .clone()
        .find(|(name, _)| is_named(name, "Verb"))
        .and_then(|(_, verb)| verb.as_str());
    let has_http = set.clone().any(|(name, _)| is_named(name, "HTTP"));
    let is_overruled = move |name: &&str| {
        verb.is_some_and(|verb| !verb_uses(verb, name)) || (has_http && is_named(name, "TCP"))
    };
    set.map(|(name, _)| name.as_str()).filter(is_overruled)
}

/// The input that a route takes.
#[derive(Clone, Copy, Debug)]
pub(super) struct Expected {
    pub(super) parameters: &'static [&'static str],
    pub(super) body: Body,
    /// Whether the route refuses other input instead of ignoring it.
    pub(super) is_strict: bool,
}

/// The parameters and fields of a request that have no effect.
pub(super) struct Ignored {
    names: BTreeSet<String>,
    refuses_unknown: bool,
}

impl Ignored {
    /// Fails if it could do harm to ignore a part of the request.
    pub(super) fn of(expected: &Expected, request: &Request<'_>) -> Result<Self, Refusal> {
        let mut ignored = Ignored {
            names: BTreeSet::new(),
            refuses_unknown: expected.is_strict,
        };
        for (name, _) in parameters(request.head) {
            // Only the lists of several nodes have `node-meta`.
            let sorts = name == "near"
                && expected.parameters.contains(&"node-meta")
                && near(request).is_some();
            if !sorts {
                ignored.check_parameter(expected, &name)?;
            }
        }
        if let Err(error) = idempotency_key(&request.head.headers) {
            ignored.add_unknown("Idempotency-Key", || error.to_string())?;
        }
        match expected.body {
            Body::Json(shape) => ignored.check_value(shape, &decode(&request.body)?)?,
            Body::None if !decode(&request.body).is_ok_and(|value| is_zero(&value)) => {
                ignored.add("body")
            }
            Body::None | Body::Value => {}
        }
        Ok(ignored)
    }

    fn add(&mut self, name: &str) {
        self.names.insert(printable(name));
    }

    fn add_unknown(&mut self, name: &str, refusal: impl FnOnce() -> String) -> Result<(), Refusal> {
        if self.refuses_unknown {
            return Err(Refusal::bad(refusal()));
        }
        self.add(name);
        Ok(())
    }

    fn check_parameter(&mut self, expected: &Expected, name: &str) -> Result<(), Refusal> {
        if expected.parameters.contains(&name)
            || COMMON.contains(&name)
            || scope::is_parameter(name)
        {
            return Ok(());
        }
        if OPTIONS.contains(&name) {
            self.add(name);
            return Ok(());
        }
        self.add_unknown(name, || {
            format!(
                "Invalid query parameter {:?}: this request does not have it",
                printable(name)
            )
        })
    }

    fn check_value(&mut self, shape: &Shape, value: &Value) -> Result<(), Refusal> {
        match value {
            Value::Array(items) => items
                .iter()
                .try_for_each(|item| self.check_value(shape, item)),
            Value::Object(object) => {
                for (name, value) in object.iter().filter(|(_, value)| !is_zero(value)) {
                    self.check_field(shape, name, value)?;
                }
                self.names.extend(overruled_fields(object).map(printable));
                Ok(())
            }
            // The handler reports a wrong type.
            _ => Ok(()),
        }
    }

    fn check_field(&mut self, shape: &Shape, name: &str, value: &Value) -> Result<(), Refusal> {
        let is_in = |names: &[&str]| names.iter().any(|known| is_named(name, known));
        let failure = |fault| {
            format!(
                "Request decode failed: {fault} {:?}; hivemind cannot obey it",
                printable(name)
            )
        };
        let has_type = shape
            .typed
            .iter()
            .find(|(known, _)| is_named(name, known))
            .map(|(_, has_type)| has_type(value));
        if has_type == Some(false) {
            return self.add_unknown(name, || failure("wrong type of the field"));
        }
        if let Some((_, inner)) = shape
            .nested
            .iter()
            .find(|(known, _)| *known == "*" || is_named(name, known))
        {
            return self.check_value(inner, value);
        }
        if has_type == Some(true) || is_in(shape.handled) {
            return Ok(());
        }
        if is_in(shape.ignored) {
            self.add(name);
            return Ok(());
        }
        if is_in(scope::TENANCY_FIELDS) {
            if value.as_str().is_some_and(scope::is_default_tenant) {
                return Ok(());
            }
            return Err(Refusal::bad(failure(
                "another value than \"default\" in the field",
            )));
        }
        match shape.base {
            Some(base) => self.check_field(base, name, value),
            None => self.add_unknown(name, || failure("unknown field")),
        }
    }

    /// The first names, as the value of a header. `None` if there are none.
    pub(super) fn header(&self) -> Option<HeaderValue> {
        let names: Vec<&str> = self.names.iter().take(32).map(String::as_str).collect();
        (!names.is_empty())
            .then(|| HeaderValue::from_str(&names.join(", ")).expect("the names are printable"))
    }
}

fn printable(name: &str) -> String {
    name.chars()
        .take(64)
        .map(|char| if char.is_ascii_graphic() { char } else { '?' })
        .collect()
}
