//! Finds the proxies and DNS servers that a drain does not reach.
//!
//! nginx keeps its last configuration if it refuses a new one, or if its daemon stops. That only
//! matters while it accepts clients: a dead machine must not hold up a rollout.

use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use hivemind_api::model::OutdatedProxy;
use hivemind_core::view::View;
use hivemind_core::wire::member_info::MemberInfo;
use hivemind_runtime::NodeHandle;
use hivemind_sections::ProxyHandle;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::selection::{is_dns_server, is_proxy};

/// A silent daemon cannot say where its nginx listens, so only the default ports are tried.
const DEFAULT_PORTS: [u16; 2] = [80, 443];
/// The number of addresses of silent proxies that one request tries.
const MAX_ADDRESSES: usize = 16;
const CONNECT_TIMEOUT: Duration = Duration::from_millis(500);

/// The own proxy if it lacks changes, and those with silent daemons. A proxy is listed once for
/// each open port.
pub(crate) async fn find(node: &NodeHandle, view: &View) -> Vec<OutdatedProxy> {
    let mut probes = Vec::new();
    if let Some(proxy) = node.role_handle::<Box<dyn ProxyHandle>>()
        && let Some(own) = view.member(view.node)
    {
        let services = proxy.outdated_services();
        if !services.is_empty() {
            probes.extend(
                proxy
                    .listen()
                    .first()
                    .map(|address| probe_port(describe(own, Some(services)), *address)),
            );
        }
    }
    for (host, ip) in silent_proxies(view) {
        probes.extend(
            DEFAULT_PORTS.map(|port| probe_port(describe(host, None), SocketAddr::new(ip, port))),
        );
    }
    JoinSet::from_iter(probes)
        .join_all()
        .await
        .into_iter()
        .flatten()
        .collect()
}

/// The names of the DNS servers without contact. Their ports are unknown, so this includes dead
/// machines.
pub(crate) fn silent_dns_servers(view: &View) -> Vec<String> {
    silent_hosts(view, is_dns_server)
        .map(|host| host.name.to_string())
        .collect()
}

fn runs(view: &View, host: &MemberInfo) -> bool {
    view.member(host.node).is_some()
        && view.is_reachable(host.node)
        && !view.has_failed(host.node)
        && !view.is_restarting(host.node)
}

fn silent_hosts(
    view: &View,
    has_role: fn(&MemberInfo) -> bool,
) -> impl Iterator<Item = &MemberInfo> {
    // The address of another ship leads elsewhere.
    let is_in_reach = move |host: &MemberInfo| host.site() == view.site() || !host.is_aboard();
    let hosts = view.cluster_state.hosts().map(|host| &**host);
    hosts.filter(move |host| has_role(host) && !runs(view, host) && is_in_reach(host))
}

fn silent_proxies(view: &View) -> Vec<(&MemberInfo, IpAddr)> {
    let is_taken = |ip: IpAddr| {
        view.known_members().any(|other| {
            other.addresses.iter().any(|address| address.ip() == ip) && runs(view, other)
        })
    };
    let silent = silent_hosts(view, is_proxy);
    let addresses = silent.flat_map(|host| {
        host.addresses
            .iter()
            .map(move |address| (host, address.ip()))
    });
    addresses
        .take(MAX_ADDRESSES)
        .filter(|(_, ip)| !is_taken(*ip))
        .collect()
}

fn describe(host: &MemberInfo, services: Option<Vec<String>>) -> OutdatedProxy {
    OutdatedProxy {
        host: host.name.to_string(),
        services,
    }
}

/// Returns the proxy if the port is open. Linux takes an unspecified address for loopback.
async fn probe_port(proxy: OutdatedProxy, address: SocketAddr) -> Option<OutdatedProxy> {
    timeout(CONNECT_TIMEOUT, TcpStream::connect(address))
        .await
        .unwrap_or_else(|elapsed| Err(elapsed.into()))
        .inspect_err(|error| tracing::debug!(%address, %error, "cannot connect to a proxy"))
        .ok()?;
    Some(proxy)
}
