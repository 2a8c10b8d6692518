//! The spellings by which a client of Consul selects a datacenter, namespace, partition or peer.
//!
//! None may be ignored: a write for another scope would replace or delete the data of this one.

use http::HeaderMap;

use super::reply::Refusal;

/// The first of these that has a value counts.
const DATACENTER_PARAMETERS: [&str; 2] = ["dc", "datacenter"];
/// A sameness group stands for a list of partitions and peers.
const TENANCY_PARAMETERS: [&str; 7] = [
    "ns",
    "namespace",
    "partition",
    "ap",
    "peer",
    "sameness-group",
    "sg",
];
const TENANCY_HEADERS: [&str; 2] = ["x-consul-namespace", "x-consul-partition"];
/// Fields that any object in a body can have, if their value is the default tenant.
pub(super) const TENANCY_FIELDS: &[&str] = &["Namespace", "Partition"];

/// Whether a query parameter selects a scope. All routes have these.
pub(super) fn is_parameter(name: &str) -> bool {
    DATACENTER_PARAMETERS.contains(&name) || TENANCY_PARAMETERS.contains(&name)
}

/// Whether a name means the only namespace or partition that this API has.
pub(super) fn is_default_tenant(name: &str) -> bool {
    name.is_empty() || name.eq_ignore_ascii_case("default")
}

/// The datacenter that the query names. `parameter` returns the value of a query parameter.
pub(super) fn datacenter<'a>(
    parameter: impl Fn(&'static str) -> Option<&'a str>,
) -> Option<&'a str> {
    DATACENTER_PARAMETERS.into_iter().find_map(parameter)
}

/// Rejects a request whose query or headers select another tenant.
pub(super) fn check_tenancy<'a>(
    parameter: impl Fn(&'static str) -> Option<&'a str>,
    headers: &HeaderMap,
) -> Result<(), Refusal> {
    const REASON: &str = "this API has no namespaces, partitions or peers";
    for name in TENANCY_PARAMETERS {
        if !parameter(name).is_none_or(is_default_tenant) {
            return Err(Refusal::bad(format!(
                "Invalid query parameter {name:?}: {REASON}"
            )));
        }
    }
    for name in TENANCY_HEADERS {
        let Some(value) = headers.get(name) else {
            continue;
        };
        if !value.to_str().is_ok_and(is_default_tenant) {
            return Err(Refusal::bad(format!("Invalid header {name:?}: {REASON}")));
        }
    }
    Ok(())
}
