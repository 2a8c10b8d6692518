//! The pure half of the role: it collects the HTTP routes and the service instances from the node's
//! view.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;

use hivemind_sections::catalog::{CatalogHost, HostServices, Viewpoint, nearest};
use hivemind_sections::{
    ConfigVersion, HostSection, HttpRoutes, HttpSection, Readiness, RouteExtension, RouteHistory,
    RouteOptions, Section as _, ServiceInstance, ServiceInstances, readable_routes,
};
use hivemind_types::ids::{NodeId, NodeName};
use hivemind_types::role::{Role, RoleSpec};
use hivemind_types::view::{View, ViewChanges};
use hivemind_types::wire::feature::V0_2_0;
use hivemind_types::wire::host_config::HostConfig;
use hivemind_types::wire::member_info::MemberInfo;
use imbl::{OrdMap, OrdSet};

use crate::data::{HostRoutes, Instance, Layout, LocalInstance, NearRoutes, ProxyData};

/// The pure half of the role `nginx`.
#[derive(Clone, Copy, Debug)]
pub struct Nginx;

/// Among how many hosts a host looks for equal routes to share. The routes of a service are usually
/// on several of the oldest members.
const SHARED_AMONG: usize = 1000;

/// What the cluster wants the proxies to do. Cheap to clone. An update only reads the hosts that
/// changed, and the instances of their services.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ProxyState {
    /// Whether the node knows all hosts. Until then, nginx keeps its configuration.
    pub is_complete: bool,
    hosts: OrdMap<NodeId, Arc<HostRoutes>>,
    /// The same hosts, the oldest members first.
    hosts_by_age: OrdMap<(u64, NodeName, NodeId), Arc<HostRoutes>>,
    /// The options of the routes, for the hosts that have some.
    route_options: OrdMap<NodeId, HostOptions>,
    /// The hosts that publish valid routes, or none.
    known_hosts: OrdMap<NodeId, KnownHost>,
    /// The hosts with routes that are down or unreachable.
    down_hosts: OrdSet<NodeId>,
    /// The number of routes that name each service, without those in `route_options`.
    route_counts: OrdMap<String, usize>,
    instances: ServiceInstances,
    /// The same instances, as this proxy uses them.
    services: OrdMap<String, Arc<ProxiedService>>,
    /// The hosts whose services cannot get requests, with the reason.
    unusable_hosts: OrdMap<NodeId, String>,
    /// The name of the proxy's host. `None` before it is a member.
    own_host: Option<NodeName>,
    /// Whether all members run on this machine, as in `hivemind-lite`. Its own address is then a
    /// loopback address.
    is_on_one_machine: bool,
}

/// What the [guards](crate::guards) need to know of a host.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct KnownHost {
    pub(crate) config: ConfigVersion,
    /// Whether its version keeps copies of guards.
    pub(crate) keeps_guards: bool,
}

/// The options of the routes of one host, by their positions.
#[derive(Clone, Debug, Default, PartialEq)]
struct HostOptions {
    near: BTreeSet<usize>,
    others: BTreeMap<usize, RouteOptions>,
    extensions: BTreeMap<usize, RouteExtension>,
    history: Arc<RouteHistory>,
    is_down_without_history: bool,
    is_behind_nat: bool,
    /// Whether the routes are only the names and paths of an invalid section.
    is_placeholder: bool,
}

/// The instances of one service.
#[derive(Debug, PartialEq)]
struct ProxiedService {
    served: Vec<Instance>,
    near: Vec<Instance>,
    backups: Vec<Instance>,
    local: Vec<LocalInstance>,
    layout: Layout,
    /// Whether an instance is known to work.
    passes: bool,
}

impl ProxyState {
    /// The routes, and the instances that they need.
    pub fn data(&self) -> ProxyData {
        let mut data = ProxyData {
            hosts: self.hosts_by_age.values().cloned().collect(),
            ..ProxyData::default()
        };
        let routed = self.routed_services();
        for service in routed.iter().filter_map(|name| self.services.get(*name)) {
            data.instances.extend_from_slice(&service.served);
            data.local_instances.extend_from_slice(&service.local);
        }
        data.local_instances.sort_unstable();
        data
    }

    /// The routes of the [data](Self::data) that prefer the nearest site or have other options, and
    /// their instances.
    pub fn near_routes(&self) -> NearRoutes {
        let mut near = NearRoutes::default();
        let mut services = BTreeSet::new();
        for (node, options) in &self.route_options {
            let Some(host) = self.hosts.get(node) else {
                continue;
            };
            near.histories
                .insert(host.host.clone(), Arc::clone(&options.history));
            if options.is_down_without_history {
                near.down_without_history.insert(host.host.clone());
            }
            if options.is_behind_nat {
                near.hosts_behind_nat.insert(host.host.clone());
            }
            if options.is_placeholder {
                near.placeholders.insert(host.host.clone());
            }
            if !options.near.is_empty() {
                near.positions
                    .insert(host.host.clone(), options.near.clone());
            }
            if !options.others.is_empty() {
                near.options
                    .insert(host.host.clone(), options.others.clone());
            }
            if !options.extensions.is_empty() {
                near.extensions
                    .insert(host.host.clone(), options.extensions.clone());
            }
            services.extend(options.near.iter().filter_map(|position| {
                match options.extensions.get(position) {
                    Some(extension) => extension.service.as_ref(),
                    None => Some(&host.section.routes.get(*position)?.service),
                }
            }));
        }
        let down = self.down_hosts.iter();
        near.down_hosts = down
            .filter_map(|node| Some(self.hosts.get(node)?.host.clone()))
            .collect();
        let mut unserved = BTreeSet::new();
        for name in self.routed_services() {
            let Some(service) = self.services.get(name) else {
                unserved.insert(name);
                continue;
            };
            near.layout.extend(&service.layout);
            if !service.passes && !service.served.is_empty() {
                near.failing_services.insert(name.clone());
            }
        }
        near.withheld_services = self
            .instances
            .withheld_services()
            .filter(|name| unserved.contains(name))
            .cloned()
            .collect();
        for service in services
            .into_iter()
            .filter_map(|service| self.services.get(service))
        {
            near.instances.extend_from_slice(&service.near);
            near.backups.extend_from_slice(&service.backups);
        }
        near
    }

    pub(crate) fn known_hosts(&self) -> impl Iterator<Item = &KnownHost> {
        self.known_hosts.values()
    }

    /// The services that routes name.
    fn routed_services(&self) -> BTreeSet<&String> {
        let options = self.route_options.values();
        let extensions = options.flat_map(|options| options.extensions.values());
        let of_extensions = extensions.filter_map(|extension| extension.service.as_ref());
        self.route_counts.keys().chain(of_extensions).collect()
    }

    /// The hosts whose services are missing in the [data](Self::data). Each text says what to do.
    pub fn problems(&self) -> Vec<String> {
        self.unusable_hosts.values().cloned().collect()
    }

    /// Notes whether the services of a host are missing in the instances because of what it
    /// publishes.
    fn check_services(&mut self, view: &View, node: NodeId) {
        let may_be_unusable =
            self.instances.on_host(node).next().is_none() || view.registered.contains_key(&node);
        match may_be_unusable
            .then(|| unusable_services(view, node))
            .flatten()
        {
            Some(problem) => self.unusable_hosts.insert(node, problem),
            None => self.unusable_hosts.remove(&node),
        };
    }

    /// Chooses the instances of a service again.
    fn update_service(&mut self, service: &str) {
        let mut local = Vec::new();
        let served = self.instances.served_among(service, |one| {
            let is_forbidden = self.is_forbidden(one);
            local.extend(is_forbidden.then(|| LocalInstance {
                host: one.host.clone(),
                service: one.service.clone(),
                address: one.address,
            }));
            !is_forbidden
        });
        let name: Arc<str> = service.into();
        let convert = |instances: &[&ServiceInstance]| -> Vec<Instance> {
            instances
                .iter()
                .map(|one| Instance {
                    service: Arc::clone(&name),
                    address: one.address,
                    weight: one.weight,
                })
                .collect()
        };
        let near = nearest(served.iter().copied(), |one| one.distance.clone());
        // A second try goes to another host, so it leaves the site only if that has a single one.
        let backups = match near.first() {
            Some(first) if near.iter().all(|one| one.host == first.host) => nearest(
                served
                    .iter()
                    .copied()
                    .filter(|one| one.distance > first.distance),
                |one| one.distance.clone(),
            ),
            _ => Vec::new(),
        };
        if served.is_empty() && local.is_empty() {
            self.services.remove(service);
        } else {
            let layout = Layout::of(&served);
            let proxied = ProxiedService {
                served: convert(&served),
                near: convert(&near),
                backups: convert(&backups),
                local,
                layout,
                passes: self.instances.has_passing_instance(service),
            };
            self.services.insert(service.to_owned(), Arc::new(proxied));
        }
    }

    /// Whether requests for an instance would reach the machine of the proxy, although another host
    /// published it. Otherwise, any member could make services available that listen only there.
    fn is_forbidden(&self, instance: &ServiceInstance) -> bool {
        let is_local = match instance.address.ip() {
            IpAddr::V4(ip) => ip.is_loopback() || ip.is_link_local(),
            IpAddr::V6(ip) => ip.is_loopback() || ip.is_unicast_link_local(),
        };
        is_local && !self.is_on_one_machine && self.own_host.as_ref() != Some(&instance.host)
    }

    fn update_host(&mut self, view: &View, node: NodeId) {
        let last = self.hosts.get(&node);
        let is_placeholder = self
            .route_options
            .get(&node)
            .is_some_and(|options| options.is_placeholder);
        let last_valid = if is_placeholder {
            None
        } else {
            last.map(|last| &last.section)
        };
        let (mut host, options) = host_routes(view, node, last_valid).unzip();
        let is_valid = host.as_ref().is_none_or(|host| host.error.is_none());
        match known_host(view, node, host.is_some()) {
            Some(known) if is_valid => self.known_hosts.insert(node, known),
            _ => self.known_hosts.remove(&node),
        };
        if host.is_some() && is_down(view, node) {
            self.down_hosts.insert(node);
        } else if self.down_hosts.contains(&node) {
            self.down_hosts.remove(&node);
        }
        // The last valid routes keep their options.
        if last_valid.is_none() || is_valid {
            match options.filter(|options| *options != HostOptions::default()) {
                Some(options) => self.route_options.insert(node, options),
                None => self.route_options.remove(&node),
            };
        }
        if host.as_ref() == last.map(|last| &**last) {
            return;
        }
        if let Some(host) = &mut host {
            // Thousands of hosts publish a few hundred different sections. Less memory makes each
            // update faster.
            let equal = self
                .hosts
                .values()
                .take(SHARED_AMONG)
                .find(|other| other.section == host.section);
            host.section = equal.map_or_else(
                || Arc::clone(&host.section),
                |other| Arc::clone(&other.section),
            );
        }
        if let Some(former) = self.hosts.remove(&node) {
            self.hosts_by_age
                .remove(&(former.joined, former.host.clone(), node));
            for route in &former.section.routes {
                match self.route_counts.get_mut(&route.service) {
                    Some(count) if *count > 1 => *count -= 1,
                    _ => drop(self.route_counts.remove(&route.service)),
                }
            }
        }
        let Some(host) = host.map(Arc::new) else {
            return;
        };
        for route in &host.section.routes {
            *self.route_counts.entry(route.service.clone()).or_default() += 1;
        }
        self.hosts_by_age
            .insert((host.joined, host.host.clone(), node), Arc::clone(&host));
        self.hosts.insert(node, host);
    }
}

/// `None` if this proxy cannot tell that a missing route was removed by an edit: the host has lost its
/// role, or its routes are private to another ship.
fn known_host(view: &View, node: NodeId, has_routes: bool) -> Option<KnownHost> {
    let member = view.cluster_state.host(node)?;
    let config = config_of(view, node)?;
    let has_no_routes = || {
        config.section(&HostSection::kind()).is_some()
            && !is_private_to_other_ship(view, member, config)
    };
    (has_routes || has_no_routes()).then(|| KnownHost {
        config: ConfigVersion {
            host: member.name.clone(),
            joined: member.first_joined.0,
            node: config.node,
            seq: config.seq,
        },
        keeps_guards: member.features.iter().any(|name| name.as_str() == V0_2_0),
    })
}

/// The current config of a host, or its last one if it is down.
fn config_of(view: &View, node: NodeId) -> Option<&HostConfig> {
    let signed = view
        .configs
        .get(&node)
        .or_else(|| view.last_configs().get(&node))?;
    Some(&signed.config)
}

/// Whether a host cannot change its routes now. A restart that it has announced does not count.
fn is_down(view: &View, node: NodeId) -> bool {
    let is_silent = !view.is_reachable(node) || view.has_failed(node);
    view.member(node).is_none() || (is_silent && !view.is_restarting(node))
}

/// Why the services of a host that is up cannot get requests, if so.
fn unusable_services(view: &View, node: NodeId) -> Option<String> {
    let host =
        CatalogHost::of(view, node).filter(|host| host.readiness == Some(Readiness::Ready))?;
    if let Some(error) = &host.error {
        return Some(format!(
            "the services that {} publishes get no requests, because they are not valid: {error}",
            host.name
        ));
    }
    host.lacks_address().then(|| {
        format!(
            "the services of {} get no requests, because it has no address; add `addresses` to its host file",
            host.name
        )
    })
}

/// The routes of a host, and their options. `None` if it has no routes for this proxy. If its
/// section is invalid, the last valid one is still used.
fn host_routes(
    view: &View,
    node: NodeId,
    last: Option<&Arc<HttpSection>>,
) -> Option<(HostRoutes, HostOptions)> {
    // A host that is down keeps its routes. Otherwise, their requests would reach a wildcard, a
    // shorter path or a conflicting route.
    let member = view.cluster_state.host(node)?;
    let config = config_of(view, node)?;
    let section = config.section(&HttpSection::kind())?;
    if is_private_to_other_ship(view, member, config) {
        return None;
    }
    let history = Arc::new(RouteHistory::of(&section.body));
    let is_down_without_history =
        !view.configs.contains_key(&node) && *history == RouteHistory::default();
    let (section, options, error) = match HttpRoutes::decode(&section.body) {
        Ok(routes) => (
            Arc::new(routes.section),
            HostOptions {
                near: routes.near,
                others: routes.options,
                extensions: routes.extensions,
                history,
                is_down_without_history,
                is_behind_nat: member.is_behind_nat(),
                is_placeholder: false,
            },
            None,
        ),
        Err(error) => {
            let routes = last
                .cloned()
                .unwrap_or_else(|| Arc::new(readable_routes(&section.body)));
            (
                routes,
                HostOptions {
                    history,
                    is_down_without_history,
                    is_placeholder: true,
                    ..HostOptions::default()
                },
                Some(error.to_string()),
            )
        }
    };
    let host = HostRoutes {
        host: member.name.clone(),
        joined: member.first_joined.0,
        section,
        error,
    };
    (!host.section.routes.is_empty() || host.error.is_some()).then_some((host, options))
}

/// Whether only its own ship can send requests to a host. Elsewhere, its routes would lack
/// instances, or conflict with those of other ships.
fn is_private_to_other_ship(view: &View, member: &MemberInfo, config: &HostConfig) -> bool {
    let placement = Viewpoint::from(view).placement_of(member);
    if !placement.is_on_other_ship {
        return false;
    }
    // The catalog also knows the registry, but lacks the addresses of a host that has just joined
    // again.
    let listed =
        CatalogHost::last_known(view, member.node).or_else(|| CatalogHost::of(view, member.node));
    let addresses = HostSection::of(config).unwrap_or_default().addresses;
    let mut published = CatalogHost::new(
        member.name.clone(),
        addresses,
        HostServices::of(config).unwrap_or_default(),
    );
    published.placement = placement;
    let is_usable = |host: CatalogHost| {
        !host.usable_addresses().is_empty() || host.instances().any(|one| !one.addresses.is_empty())
    };
    !is_usable(published) && !listed.is_some_and(is_usable)
}

/// Whether all members run on the machine of this node.
fn is_on_one_machine(view: &View, own: &MemberInfo) -> bool {
    let is_on_loopback = |member: &MemberInfo| {
        member
            .addresses
            .iter()
            .all(|address| address.ip().is_loopback())
    };
    if own.is_aboard() {
        return is_on_loopback(own)
            && view
                .cluster_state
                .voters()
                .all(|voter| view.member(voter).is_some_and(is_on_loopback));
    }
    !own.is_behind_nat() && is_on_loopback(own)
}

impl Role for Nginx {
    type Desired = ProxyState;

    fn spec(&self) -> RoleSpec {
        RoleSpec::new("nginx")
            .subscribing([
                HostSection::kind(),
                HttpSection::kind(),
                HostServices::kind(),
            ])
            .requiring(&["host"])
    }

    fn desired(&self, view: &View) -> ProxyState {
        self.update(view, &ViewChanges::everything(), &ProxyState::default())
    }

    fn update(&self, view: &View, changed: &ViewChanges, last: &ProxyState) -> ProxyState {
        let mut state = last.clone();
        state.is_complete = !view.condition.incomplete;
        state.instances = last.instances.update(view, changed);
        let own = view.cluster_state.member(view.node);
        state.own_host = own.map(|own| own.name.clone());
        state.is_on_one_machine = own.is_some_and(|own| is_on_one_machine(view, own));
        let affects_all = Viewpoint::may_have_moved(view, changed);
        if affects_all {
            let nodes: BTreeSet<&NodeId> = view
                .configs
                .keys()
                .chain(view.last_configs().keys())
                .chain(last.hosts.keys())
                .chain(last.known_hosts.keys())
                .collect();
            for node in nodes {
                state.update_host(view, *node);
            }
            state.unusable_hosts.clear();
            for node in CatalogHost::ids(view) {
                state.check_services(view, node);
            }
        } else {
            for node in changed.nodes() {
                state.update_host(view, node);
                state.check_services(view, node);
            }
        }
        let mut services = BTreeSet::new();
        let is_same_proxy =
            (&state.own_host, state.is_on_one_machine) == (&last.own_host, last.is_on_one_machine);
        for instances in [&last.instances, &state.instances] {
            if affects_all || !is_same_proxy {
                services.extend(instances.iter().map(|instance| instance.service.clone()));
            } else {
                services.extend(
                    changed
                        .nodes()
                        .flat_map(|node| instances.on_host(node))
                        .map(|instance| instance.service.clone()),
                );
            }
        }
        for service in &services {
            state.update_service(service);
        }
        state
    }
}
