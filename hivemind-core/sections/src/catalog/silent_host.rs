//! The instances that a node keeps although it does not hear their daemon. The application may
//! still work, and its port tells that.
//!
//! A reader adds them to what [`CatalogHost::of`] gives it. Consul's routes and zones do not.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use hivemind_types::ids::NodeId;
use hivemind_types::view::View;
use hivemind_types::wire::host_config::SignedConfig;
use hivemind_types::wire::member_info::MemberInfo;
use hivemind_types::{PortProbes, PortState};

use super::choice::HealthRank;
use super::host::{CatalogHost, CatalogInstance};
use super::placement::Viewpoint;
use crate::WhenAllFail;

/// The key in [`ServiceEntry::extra`](super::ServiceEntry::extra) of an instance that the registry
/// has for an ephemeral host.
pub const ON_EPHEMERAL_HOST: &str = "OnEphemeralHost";

/// A host that restarts, is unreachable, is down, or has returned without its new config.
#[derive(Clone, Debug)]
pub struct SilentHost {
    /// The host as it was when it was last heard.
    pub last_heard: CatalogHost,
    /// Its last config.
    pub config: Option<Arc<SignedConfig>>,
    /// See [`HostProbes::is_suspect`](hivemind_types::HostProbes::is_suspect).
    pub(super) is_suspect: bool,
    is_restarting: bool,
    is_on_this_machine: bool,
}

impl SilentHost {
    /// `None` if the host is up, drained or gone, if its machine shuts down, or if this node tries
    /// no ports.
    pub fn of(viewpoint: Viewpoint<'_>, node: NodeId) -> Option<Self> {
        PortProbes::of(viewpoint.view())?;
        if is_heard(viewpoint.view(), node) {
            return None;
        }
        Self::find(viewpoint, node)
    }

    /// Like [`of`](Self::of), but also returns a host that is up and suspected.
    pub(super) fn find(viewpoint: Viewpoint<'_>, node: NodeId) -> Option<Self> {
        let view = viewpoint.view();
        let member = view.cluster_state.host(node)?;
        let is_up = is_heard(view, node);
        if member.is_drained || (is_up && !PortProbes::suspects(view).contains(&node)) {
            return None;
        }
        let config = last_config(view, node);
        let mut last_heard = CatalogHost::last_heard(viewpoint, member, config)?;
        if last_heard.services.is_shutting_down {
            return None;
        }
        last_heard.placement.is_out_of_reach = false;
        Some(SilentHost {
            last_heard,
            config: config.cloned(),
            is_suspect: is_up,
            is_restarting: view.is_restarting(node),
            is_on_this_machine: node == view.node || is_on_loopback(member),
        })
    }

    /// The instances that are kept, each with the health rank that its port gives it.
    pub fn kept(&self, view: &View) -> Vec<(HealthRank, CatalogInstance<'_>)> {
        let Some(probes) = PortProbes::of(view) else {
            return Vec::new();
        };
        let results = probes.hosts.get(&self.last_heard.name);
        let has_just_stopped =
            results.map_or(self.is_restarting, |results| results.has_just_stopped);
        // The instance worked a moment ago. Waiting for the first result would take it out of
        // rotation meanwhile.
        let untried = if probes.is_starting && !has_just_stopped {
            PortState::Unknown
        } else {
            PortState::Open
        };
        let judge = |(port, instance)| {
            let health_rank = match results
                .and_then(|results| results.ports.get(&port).copied())
                .unwrap_or(untried)
            {
                PortState::Closed => return None,
                PortState::Open if has_just_stopped => HealthRank::of(&instance)?,
                _ if self.is_ephemeral(&instance) => return None,
                PortState::Open => HealthRank::Silent,
                PortState::Unknown if self.is_restarting => HealthRank::Doubtful,
                PortState::Unknown => HealthRank::Down,
            };
            Some((health_rank, instance))
        };
        self.candidates(&probes.routed_services)
            .filter_map(judge)
            .collect()
    }

    /// The instances whose ports decide whether they stay in rotation, each with that port.
    pub(super) fn candidates<'a>(
        &'a self,
        routed: &BTreeSet<String>,
    ) -> impl Iterator<Item = (SocketAddr, CatalogInstance<'a>)> {
        self.last_heard.instances().filter_map(move |instance| {
            let entry = instance.entry;
            let port = instance.probed_port()?;
            // A former primary accepts connections too, so its port can only take it out.
            let may_stay = HealthRank::of(&instance)?.passes()
                && (self.is_suspect || entry.when_all_fail != WhenAllFail::Empty);
            // Another port may use UDP, or its server may count an empty connection as an attack.
            let expects_connections =
                self.last_heard.services.checks_port_of(entry) || routed.contains(&entry.label());
            (may_stay && expects_connections && self.is_reached_at(port))
                .then_some((port, instance))
        })
    }

    /// Another machine soon gets the address of an ephemeral host.
    pub(super) fn is_ephemeral(&self, instance: &CatalogInstance<'_>) -> bool {
        self.last_heard.services.is_ephemeral
            || instance.entry.extra.contains_key(ON_EPHEMERAL_HOST)
    }

    /// A host must not make this node connect to what only this machine, or its link, can reach.
    fn is_reached_at(&self, port: SocketAddr) -> bool {
        match port.ip().to_canonical() {
            _ if port.port() == 0 => false,
            ip if ip.is_loopback() => self.is_on_this_machine,
            IpAddr::V4(ip) => !ip.is_link_local(),
            IpAddr::V6(ip) => !ip.is_unicast_link_local(),
        }
    }
}

/// Whether a host runs its daemon, and this node has what that daemon says.
pub(super) fn is_heard(view: &View, node: NodeId) -> bool {
    let is_up = view.member(node).is_some()
        && view.is_reachable(node)
        && !view.has_failed(node)
        && !view.is_restarting(node);
    is_up && last_config(view, node).is_none_or(|signed| signed.config.node == node)
}

pub(super) fn last_config(view: &View, node: NodeId) -> Option<&Arc<SignedConfig>> {
    view.configs
        .get(&node)
        .or_else(|| view.last_configs().get(&node))
}

/// Whether other nodes reach a host only from its own machine.
pub fn is_on_loopback(host: &MemberInfo) -> bool {
    !host.addresses.is_empty()
        && host
            .addresses
            .iter()
            .all(|address| address.ip().is_loopback())
}
