//! Finds the ports that a node must probe. That depends on all hosts: any of them can have the
//! route of a service, or have got an address.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use hivemind_types::PortProbes;
use hivemind_types::ids::{NodeId, NodeName};
use hivemind_types::map_changes::changed_keys;
use hivemind_types::time::Timestamp;
use hivemind_types::view::View;
use imbl::ordset::DiffItem as SetDiffItem;

use super::names;
use super::placement::Viewpoint;
use super::silent_host::{SilentHost, is_heard, last_config};
use crate::{HostSection, HttpRoutes, Section as _};

/// The ports of one view.
#[derive(Clone, Debug, Default)]
pub struct ProbePlan {
    /// See [`PortProbes::routed_services`].
    pub routed_services: Arc<BTreeSet<String>>,
    /// The silent and the suspected hosts that have such ports.
    pub hosts: BTreeMap<NodeName, PlannedHost>,
}

/// The ports of a silent host.
#[derive(Clone, Debug, Default)]
pub struct PlannedHost {
    /// The end of the restart that it has announced. It tells two restarts apart.
    pub restart: Option<Timestamp>,
    /// Whether the way to it leads over the link of a ship, on which each byte may cost.
    pub is_beyond_uplink: bool,
    /// Whether it counts as up, and is probed only because a voter suspects it.
    pub is_suspect: bool,
    /// The ports to probe.
    pub ports: BTreeSet<SocketAddr>,
    /// The ports that count as closed without a probe, because another machine may respond there.
    pub lost_ports: BTreeSet<SocketAddr>,
}

/// Makes the plans for successive views. It decodes only the configs that have changed.
#[derive(Debug, Default)]
pub struct ProbePlanner {
    view: Option<Arc<View>>,
    published: BTreeMap<NodeId, Published>,
    routed_services: Arc<BTreeSet<String>>,
    silent: BTreeMap<NodeId, SilentHost>,
}

/// The parts of a config that concern the ports of other hosts.
#[derive(Debug, Default)]
struct Published {
    addresses: Vec<IpAddr>,
    routed_services: Vec<String>,
}

/// Of several hosts with one address, the one with the greatest claim has it now.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Claim {
    is_heard: bool,
    up_until: Timestamp,
    node: NodeId,
}

impl Claim {
    fn of(view: &View, node: NodeId) -> Self {
        let up_until = view
            .cluster_state
            .absent_by_id()
            .get(&node)
            .map_or(Timestamp(u64::MAX), |host| host.since);
        Claim {
            is_heard: is_heard(view, node),
            up_until,
            node,
        }
    }
}

impl ProbePlanner {
    /// The plan for the next view.
    pub fn plan(&mut self, view: &Arc<View>) -> ProbePlan {
        self.follow(view);
        let mut candidates = Vec::new();
        for (&node, host) in &self.silent {
            candidates.extend(
                host.candidates(&self.routed_services)
                    .map(|(port, instance)| (node, port, instance)),
            );
        }
        let owners = self.owners(
            view,
            &candidates
                .iter()
                .flat_map(|(_, _, instance)| instance.addresses.iter().copied())
                .collect(),
        );
        let mut hosts = BTreeMap::<NodeName, PlannedHost>::new();
        for (node, port, instance) in candidates {
            let host = &self.silent[&node];
            let planned = hosts.entry(host.last_heard.name.clone()).or_default();
            if view.is_restarting(node) {
                planned.restart = view.cluster_state.restarting_until(node);
            }
            let placement = &host.last_heard.placement;
            planned.is_beyond_uplink = placement.is_on_other_ship
                || (view.cluster_state.is_aboard(view.node) && placement.distance.rank() > 0);
            planned.is_suspect = host.is_suspect;
            let claim = Claim::of(view, node);
            let is_taken = instance
                .addresses
                .iter()
                .any(|address| owners.get(address).is_some_and(|owner| *owner > claim));
            let is_released = host.is_ephemeral(&instance) && view.member(node).is_none();
            // A suspect loses an instance only to a failed probe.
            if (is_taken || is_released) && !host.is_suspect {
                planned.lost_ports.insert(port);
            } else {
                planned.ports.insert(port);
            }
        }
        ProbePlan {
            routed_services: Arc::clone(&self.routed_services),
            hosts,
        }
    }

    fn follow(&mut self, view: &Arc<View>) {
        let changed = match self.view.replace(Arc::clone(view)) {
            Some(before) => changed_hosts(&before, view),
            None => view.cluster_state.hosts().map(|host| host.node).collect(),
        };
        let mut has_other_routes = false;
        for node in changed {
            let former = self.published.remove(&node).unwrap_or_default();
            let mut published = Published::default();
            if let Some(signed) = last_config(view, node) {
                published.addresses = HostSection::of(&signed.config)
                    .unwrap_or_default()
                    .addresses;
                let routes = HttpRoutes::of(&signed.config).unwrap_or_default();
                published.routed_services = routes
                    .contents()
                    .filter_map(|content| content.service.map(names::label))
                    .collect();
            }
            has_other_routes |= published.routed_services != former.routed_services;
            if view.cluster_state.host(node).is_some() {
                self.published.insert(node, published);
            }
            match SilentHost::find(view.as_ref().into(), node) {
                Some(host) => self.silent.insert(node, host),
                None => self.silent.remove(&node),
            };
        }
        if has_other_routes {
            let routed: BTreeSet<&String> = self
                .published
                .values()
                .flat_map(|host| &host.routed_services)
                .collect();
            self.routed_services = Arc::new(routed.into_iter().cloned().collect());
        }
    }

    /// The greatest claim to each of these addresses.
    fn owners(&self, view: &View, addresses: &BTreeSet<IpAddr>) -> BTreeMap<IpAddr, Claim> {
        let mut owners = BTreeMap::new();
        if addresses.is_empty() {
            return owners;
        }
        for host in view.cluster_state.hosts() {
            let published = self
                .published
                .get(&host.node)
                .into_iter()
                .flat_map(|published| published.addresses.iter().copied());
            for address in host
                .addresses
                .iter()
                .map(|peer| peer.ip().to_canonical())
                .chain(published)
            {
                // On another ship, the same private address is another machine.
                if addresses.contains(&address)
                    && !Viewpoint::from(view).placement_of(host).withholds(address)
                {
                    let claim = Claim::of(view, host.node);
                    let owner = owners.entry(address).or_insert(claim);
                    *owner = claim.max(*owner);
                }
            }
        }
        owners
    }
}

/// The hosts that have published something else, or may be silent in another way.
fn changed_hosts(before: &View, view: &View) -> BTreeSet<NodeId> {
    let mut hosts: BTreeSet<NodeId> = changed_keys(&before.configs, &view.configs)
        .copied()
        .collect();
    hosts.extend(changed_keys(before.last_configs(), view.last_configs()));
    hosts.extend(changed_keys(&before.registered, &view.registered));
    hosts.extend(changed_keys(
        before.cluster_state.members(),
        view.cluster_state.members(),
    ));
    hosts.extend(changed_keys(
        before.cluster_state.absent_by_id(),
        view.cluster_state.absent_by_id(),
    ));
    let suspects = PortProbes::suspects(before).diff(PortProbes::suspects(view));
    hosts.extend(suspects.map(|(SetDiffItem::Add(node) | SetDiffItem::Remove(node))| *node));
    let has_moved = before.node != view.node || before.site() != view.site();
    for node in PortProbes::unheard_hosts(before).chain(PortProbes::unheard_hosts(view)) {
        if has_moved || before.availability(node) != view.availability(node) {
            hosts.insert(node);
        }
    }
    hosts
}
