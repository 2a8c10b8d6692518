//! The names in the zones of Consul: `consul.`, and those below it. Their clients expect Consul's
//! rules for health, and its further names.

use std::net::SocketAddr;

use hivemind_sections::catalog::{CatalogHost, Readiness, ServiceEntry, names};
use hivemind_sections::{Health, HealthStatus, WhenAllFail};

use crate::dns_name::labels;

/// The service that stands for the voters.
const VOTER_SERVICE: &str = "consul";

const NODE: &[u8] = b"\x04node";

/// A host as Consul's rules see it. `voter` is its address for peers, if it votes.
pub(super) fn with_rules_of_consul(
    host: &CatalogHost,
    readiness: Readiness,
    voter: Option<SocketAddr>,
) -> CatalogHost {
    let mut host = host.clone();
    let services = &mut host.services;
    if let Some(peer) = voter {
        let mut entry = ServiceEntry::new(VOTER_SERVICE, peer.port());
        entry.when_all_fail = WhenAllFail::Empty;
        if host.addresses.is_empty() {
            entry.address = peer.ip().to_string();
        }
        services.entries.push(entry);
    }
    // Nothing checks an instance while its daemon is off. For Consul, it then fails.
    services
        .entries
        .retain(|entry| readiness == Readiness::Ready || entry.when_all_fail != WhenAllFail::Empty);
    for entry in &mut services.entries {
        let of_host = services
            .host_checks
            .iter()
            .map(|(id, check)| (format!("host:{id}"), check.clone()));
        entry.checks.extend(of_host);
        if Health::worst(entry.checks.values())
            .is_some_and(|health| health.status == HealthStatus::Warning)
        {
            let weight = entry
                .extra
                .get("Warning")
                .and_then(|weight| u16::try_from(weight.as_u64()?).ok());
            entry.weight = weight.unwrap_or(1);
        }
    }
    host
}

/// For `_web._tcp`, the key of `_web._tcp.service`. `relative` is the key without that of the zone,
/// which is `apex`.
pub(super) fn service_key_of_short_name(apex: &[u8], relative: &[u8]) -> Option<Vec<u8>> {
    let is_short = labels(relative).next()?.get(1) == Some(&b'_');
    is_short.then(|| [apex, b"\x07service", relative].concat())
}

/// For `db1.example.org.node`, the keys of the hosts that it can mean, the best one first.
pub(super) fn host_keys_of_node(apex: &[u8], relative: &[u8]) -> Vec<Vec<u8>> {
    let Some(node) = relative.strip_prefix(NODE) else {
        return Vec::new();
    };
    let mut parts: Vec<_> = labels(node)
        .map(|label| String::from_utf8_lossy(&label[1..]))
        .collect();
    parts.reverse();
    let key_of = |name: &str| [apex, NODE, &[name.len() as u8], name.as_bytes()].concat();
    names::hosts_of_node(&parts.join("."))
        .map(|name| key_of(name.as_str()))
        .collect()
}
