//! The pure half of the role: it collects the HTTP routes and the service instances from the node's view.

use std::collections::{BTreeMap, HashSet};
use std::net::IpAddr;
use std::sync::Arc;

use hivemind_core::ids::{NodeId, NodeName};
use hivemind_core::role::{Role, RoleSpec};
use hivemind_core::view::{View, ViewChanges};
use hivemind_sections::{HostSection, HttpSection, Section as _, ServiceInstance, ServiceInstances, ServiceSection};

use crate::data::{HostRoutes, Instance, LocalInstance, ProxyData};

/// The pure half of the role `nginx`.
#[derive(Clone, Copy, Debug)]
pub struct Nginx;

/// Among how many hosts a host looks for equal routes to share. The routes of a service are usually on several of the oldest members.
const SHARED_AMONG: usize = 1000;

/// What the cluster wants the proxies to do. Cheap to clone.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ProxyState {
    /// Whether the node knows all hosts. Until then, nginx keeps its configuration.
    pub is_complete: bool,
    hosts: Arc<BTreeMap<NodeId, Arc<HostRoutes>>>,
    instances: ServiceInstances,
    /// The name of the proxy's host. `None` before it is a member.
    own_host: Option<NodeName>,
    /// Whether all members run on this machine, as in `hivemind-lite`. Its own address is then a loopback address.
    is_on_one_machine: bool,
}

impl ProxyState {
    /// The routes, and the instances that they need.
    pub fn data(&self) -> ProxyData {
        let mut hosts: Vec<_> = self.hosts.values().cloned().collect();
        hosts.sort_by(|a, b| (a.joined, &a.host).cmp(&(b.joined, &b.host)));
        let services: HashSet<&str> = hosts.iter().flat_map(|host| &host.section.routes).map(|route| route.service.as_str()).collect();
        let served = self.instances.served_among(|instance| !self.is_forbidden(instance));
        let mut instances = Vec::new();
        for (service, served) in served.into_iter().filter(|(service, _)| services.contains(service)) {
            let service = Arc::from(service);
            let instance = |one: &ServiceInstance| Instance { service: Arc::clone(&service), address: one.address, weight: one.weight };
            instances.extend(served.into_iter().map(instance));
        }
        let local = self.instances.iter().filter(|instance| self.is_forbidden(instance) && services.contains(instance.service.as_str()));
        let local = local.map(|one| LocalInstance { host: one.host.clone(), service: one.service.clone(), address: one.address });
        let mut local_instances: Vec<_> = local.collect();
        local_instances.sort_unstable();
        ProxyData { hosts, instances, local_instances }
    }

    /// Whether requests for an instance would reach the machine of the proxy, although another host published it. Otherwise, any member
    /// could make services available that listen only there.
    fn is_forbidden(&self, instance: &ServiceInstance) -> bool {
        let is_local = match instance.address.ip() {
            IpAddr::V4(ip) => ip.is_loopback() || ip.is_link_local(),
            IpAddr::V6(ip) => ip.is_loopback() || ip.is_unicast_link_local(),
        };
        is_local && !self.is_on_one_machine && self.own_host.as_ref() != Some(&instance.host)
    }

    fn update_host(&mut self, view: &View, node: NodeId) {
        let last = self.hosts.get(&node);
        let mut host = host_routes(view, node, last.map(|last| &last.section));
        if host.as_ref() == last.map(|last| &**last) {
            return;
        }
        if let Some(host) = &mut host {
            // Thousands of hosts publish a few hundred different sections. Less memory makes each update faster.
            let equal = self.hosts.values().take(SHARED_AMONG).find(|other| other.section == host.section);
            host.section = equal.map_or_else(|| Arc::clone(&host.section), |other| Arc::clone(&other.section));
        }
        let hosts = Arc::make_mut(&mut self.hosts);
        match host {
            Some(host) => hosts.insert(node, Arc::new(host)),
            None => hosts.remove(&node),
        };
    }
}

/// `None` if the host has no routes. If its section is invalid, the last valid one is still used.
fn host_routes(view: &View, node: NodeId, last: Option<&Arc<HttpSection>>) -> Option<HostRoutes> {
    let member = view.cluster_state.member(node)?;
    let section = view.configs.get(&node)?.config.section(&HttpSection::kind())?;
    let (section, error) = match HttpSection::decode(&section.body) {
        Ok(section) => (Arc::new(section), None),
        Err(error) => (last.cloned().unwrap_or_default(), Some(error.to_string())),
    };
    let host = HostRoutes { host: member.name.clone(), joined: member.first_joined.0, section, error };
    (!host.section.routes.is_empty() || host.error.is_some()).then_some(host)
}

impl Role for Nginx {
    type Desired = ProxyState;

    fn spec(&self) -> RoleSpec {
        RoleSpec::new("nginx").subscribing([HostSection::kind(), HttpSection::kind(), ServiceSection::kind()]).requiring(&["host"])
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
        state.is_on_one_machine =
            own.is_some_and(|own| !own.is_behind_nat() && own.addresses.iter().all(|address| address.ip().is_loopback()));
        if changed.everything {
            let removed: Vec<NodeId> = last.hosts.keys().filter(|node| !view.configs.contains_key(*node)).copied().collect();
            view.configs.keys().copied().chain(removed).for_each(|node| state.update_host(view, node));
        } else {
            changed.nodes().for_each(|node| state.update_host(view, node));
        }
        state
    }
}
