//! Decides which instances of a service clients should use. All roles that send clients to services
//! share these rules, so that DNS servers, reverse proxies and applications always agree.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use hivemind_types::ids::{NodeId, NodeName};
use hivemind_types::view::{View, ViewChanges};
use imbl::OrdMap;
use serde::Serialize;

use crate::catalog::choice::{HealthRank, Tally};
use crate::catalog::silent_host::SilentHost;
use crate::catalog::{
    CatalogHost, CatalogInstance, Distance, ServiceEntry, Viewpoint, names, nearest,
};

/// One instance of a service.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[non_exhaustive]
pub struct ServiceInstance {
    /// The [label](names::label) of the service.
    pub service: String,
    /// The name of the host. For a host outside the cluster: its address in hexadecimal.
    pub host: NodeName,
    /// The address of the instance or the first one of the host, and the port of the service.
    pub address: SocketAddr,
    /// The tags of the instance that are DNS labels.
    pub tags: Vec<String>,
    /// The share of requests relative to the other instances.
    pub weight: u16,
    /// Its id, which is unique on its host.
    pub id: String,
    /// All its tags, as they were written.
    pub all_tags: Vec<String>,
    /// Any names and values.
    pub meta: BTreeMap<String, String>,
    /// The site of its host.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub site: Option<String>,
    /// How far that site is from this node. The least one is the nearest.
    #[serde(skip)]
    pub distance: Distance,
    /// The further addresses that DNS has for it.
    #[serde(skip)]
    pub other_addresses: Vec<IpAddr>,
}

/// The instances on one host, with their health ranks.
type HostInstances = Arc<[(HealthRank, ServiceInstance)]>;

/// The service instances of the whole cluster. Cheap to clone; an update only reads the hosts that
/// changed.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ServiceInstances {
    hosts: OrdMap<NodeId, HostInstances>,
    /// For each service, the entries of `hosts` with an instance of it, in the order of their
    /// names.
    services: OrdMap<String, OrdMap<(NodeName, NodeId), HostInstances>>,
    /// For each host, the services that it withholds from clients.
    withheld: OrdMap<NodeId, Arc<[String]>>,
}

impl ServiceInstances {
    /// The instances on all hosts of a view.
    pub fn new(view: &View) -> Self {
        let mut instances = ServiceInstances::default();
        for node in CatalogHost::ids(view).chain(view.last_configs().keys().copied()) {
            instances.update_host(view, node);
        }
        instances
    }

    /// The instances after a change of the view.
    #[must_use]
    pub fn update(&self, view: &View, changed: &ViewChanges) -> Self {
        if Viewpoint::may_have_moved(view, changed) {
            return ServiceInstances::new(view);
        }
        let mut instances = self.clone();
        for node in changed.nodes() {
            instances.update_host(view, node);
        }
        instances
    }

    fn update_host(&mut self, view: &View, node: NodeId) {
        let (instances, withheld) = host_instances(view, node);
        if !withheld.is_empty() {
            self.withheld.insert(node, withheld.into());
        } else if self.withheld.contains_key(&node) {
            self.withheld.remove(&node);
        }
        let instances = Some(instances).filter(|instances| !instances.is_empty());
        if instances.as_ref() == self.hosts.get(&node) {
            return;
        }
        for (_, former) in self.hosts.remove(&node).as_deref().unwrap_or_default() {
            let Some(hosts) = self.services.get_mut(&former.service) else {
                continue;
            };
            hosts.remove(&(former.host.clone(), node));
            if hosts.is_empty() {
                self.services.remove(&former.service);
            }
        }
        let Some(instances) = instances else { return };
        for (_, instance) in instances.iter() {
            self.services
                .entry(instance.service.clone())
                .or_default()
                .insert((instance.host.clone(), node), Arc::clone(&instances));
        }
        self.hosts.insert(node, instances);
    }

    /// All instances of all services that are not drained, also those that clients should not use
    /// now.
    pub fn iter(&self) -> impl Iterator<Item = &ServiceInstance> {
        self.hosts
            .values()
            .flat_map(|instances| instances.iter())
            .map(|(_, instance)| instance)
    }

    /// The instances of [`iter`](Self::iter) on one host.
    pub fn on_host(&self, node: NodeId) -> impl Iterator<Item = &ServiceInstance> {
        self.hosts
            .get(&node)
            .into_iter()
            .flat_map(|instances| instances.iter())
            .map(|(_, instance)| instance)
    }

    /// The instances that clients should use, sorted by service and host.
    pub fn served(&self) -> Vec<ServiceInstance> {
        self.services
            .keys()
            .flat_map(|service| self.served_among(service, |_| true))
            .cloned()
            .collect()
    }

    /// The served instances of a service in the site of this node, or else in the nearest site that
    /// has some. Sorted by host.
    pub fn near(&self, service: &str) -> Vec<&ServiceInstance> {
        nearest(self.served_among(service, |_| true), |instance| {
            instance.distance.clone()
        })
    }

    /// The instances of a service that clients should use if they can only use those that
    /// `is_usable` accepts, sorted by host. `is_usable` sees each instance of the service once.
    pub fn served_among(
        &self,
        service: &str,
        mut is_usable: impl FnMut(&ServiceInstance) -> bool,
    ) -> Vec<&ServiceInstance> {
        let service = names::label(service);
        let hosts = self
            .services
            .get(&service)
            .into_iter()
            .flat_map(OrdMap::values);
        let on_hosts = hosts.flat_map(|instances| instances.iter());
        let usable: Vec<_> = on_hosts
            .filter(|(_, instance)| instance.service == service && is_usable(instance))
            .collect();
        let tally: Tally = usable.iter().map(|(health_rank, _)| *health_rank).collect();
        let mut served: Vec<_> = usable
            .into_iter()
            .filter(|(health_rank, _)| tally.serves(*health_rank))
            .map(|(_, instance)| instance)
            .collect();
        served.sort_unstable();
        served
    }

    /// Whether an instance of the service with this label is known to work.
    pub fn has_passing_instance(&self, service: &str) -> bool {
        let hosts = self.services.get(service).into_iter();
        let mut on_hosts = hosts.flat_map(OrdMap::values).flat_map(|all| all.iter());
        on_hosts.any(|(health_rank, instance)| health_rank.passes() && instance.service == service)
    }

    /// The services with an instance that clients must not get, because of a drain or of
    /// `when_all_fail`. A service can occur twice.
    pub fn withheld_services(&self) -> impl Iterator<Item = &String> {
        self.withheld.values().flat_map(|names| names.iter())
    }
}

/// The instances with an address that clients may get, and the services that the host
/// withholds from them.
fn host_instances(view: &View, node: NodeId) -> (HostInstances, Vec<String>) {
    let mut instances = Vec::new();
    let mut withheld = Vec::new();
    if let Some(silent) = SilentHost::of(view.into(), node) {
        let kept = silent.kept(view).into_iter();
        instances.extend(kept.filter_map(|(health_rank, instance)| {
            Some((health_rank, with_address(&silent.last_heard, instance)?))
        }));
    }
    if let Some(host) = CatalogHost::of(view, node) {
        let kept: BTreeSet<String> = instances
            .iter()
            .map(|(_, instance)| instance.id.clone())
            .collect();
        let others = host
            .instances()
            .filter(|instance| instance.entry.port != 0 && !kept.contains(&instance.id));
        for instance in others {
            let Some(health_rank) = HealthRank::of(&instance) else {
                withheld.push(instance.entry.label());
                continue;
            };
            instances.extend(with_address(&host, instance).map(|one| (health_rank, one)));
        }
    } else if let Some(host) = CatalogHost::last_known(view, node) {
        // A drain outlasts the shutdown for which it was meant.
        let member = view.cluster_state.host(node);
        let is_host_drained = member.is_some_and(|member| member.is_drained);
        let entries = host
            .services
            .entries
            .iter()
            .filter(|entry| !entry.is_worker);
        let drained = entries.filter(|entry| is_host_drained || entry.drain.is_some());
        withheld.extend(drained.map(ServiceEntry::label));
    }
    (instances.into(), withheld)
}

/// `None` if the instance has no IP address.
fn with_address(host: &CatalogHost, instance: CatalogInstance<'_>) -> Option<ServiceInstance> {
    let CatalogInstance {
        entry,
        id,
        addresses,
        ..
    } = instance;
    Some(ServiceInstance {
        service: entry.label(),
        host: host.name.clone(),
        address: SocketAddr::new(*addresses.first()?, entry.port),
        tags: entry.label_tags(),
        weight: entry.valid_weight(),
        id,
        all_tags: entry.tags.clone(),
        meta: entry.meta.clone(),
        site: host.placement.site.clone(),
        distance: host.placement.distance.clone(),
        other_addresses: addresses[1..].to_vec(),
    })
}
