//! Which hosts are proxies, and where they are.

use std::net::IpAddr;

use hivemind_types::ids::NodeName;
use hivemind_types::view::View;
use hivemind_types::wire::member_info::MemberInfo;

use crate::acme::table::Table;

/// A proxy, for the advice after a failed validation.
pub(crate) struct KnownProxy {
    pub(crate) name: String,
    /// Behind NAT, its public address is missing.
    pub(crate) addresses: Vec<IpAddr>,
    pub(crate) is_running: bool,
}

pub(crate) fn known_proxies(table: &Table, view: &View) -> Vec<KnownProxy> {
    let hosts = view.cluster_state.hosts();
    let mut proxies = Vec::new();
    for host in hosts.filter(|host| host.performs("nginx")) {
        let addresses = match table.proxies.get(host.name.as_str()) {
            Some(record) if !record.addresses.is_empty() => record.addresses.clone(),
            _ => host.addresses.iter().map(|address| address.ip()).collect(),
        };
        proxies.push(KnownProxy {
            name: host.name.to_string(),
            addresses,
            is_running: is_running_proxy(host, view),
        });
    }
    proxies
}

pub(crate) fn is_running_proxy(member: &MemberInfo, view: &View) -> bool {
    member.performs("nginx") && view.is_reachable(member.node) && !view.has_failed(member.node)
}

/// Whether a host is a proxy, even if it is down.
pub(crate) fn is_proxy(name: &str, view: &View) -> bool {
    let name = NodeName::new(name).ok();
    let host = name.and_then(|name| view.cluster_state.host_by_name(&name));
    host.is_some_and(|host| host.performs("nginx"))
}
