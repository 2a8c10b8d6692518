//! What the cluster wants its proxies to do, independent of the machine and its nginx.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;

use hivemind_sections::{
    AutomaticCertificates, Guard, HttpSection, RouteContent, RouteExtension, RouteHistory,
    RouteOptions, Section as _, SectionError, Service, ServiceInstance, ServiceSection,
};
use hivemind_types::ids::NodeName;
use serde::{Deserialize, Serialize};

/// Everything that the configuration of nginx depends on, apart from the settings of its machine.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProxyData {
    /// The hosts with routes. The oldest members are first.
    pub hosts: Vec<Arc<HostRoutes>>,
    /// The instances of the services that the routes name, sorted by service and host.
    pub instances: Vec<Instance>,
    /// Instances of these services that get no requests, because their address leads to the machine
    /// of the proxy.
    #[serde(default)]
    pub local_instances: Vec<LocalInstance>,
}

/// What the routes with `near = true` or other options add to [`ProxyData`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct NearRoutes {
    /// The positions of these routes among those of each host.
    pub positions: BTreeMap<NodeName, BTreeSet<usize>>,
    /// The instances of their services in the nearest site, sorted by service and host.
    pub instances: Vec<Instance>,
    /// For a service with such instances on only one host, those of the next site. They get the
    /// requests that this host fails.
    pub backups: Vec<Instance>,
    /// The other options of the routes of each host, by position.
    #[serde(default)]
    pub options: BTreeMap<NodeName, BTreeMap<usize, RouteOptions>>,
    #[serde(default)]
    pub(crate) layout: Layout,
    /// Since when each host has published its routes.
    #[serde(default)]
    pub(crate) histories: BTreeMap<NodeName, Arc<RouteHistory>>,
    /// The hosts that went down before they published a history.
    #[serde(default)]
    pub(crate) down_without_history: BTreeSet<NodeName>,
    /// The hosts with an invalid section and no earlier one. Their routes only keep requests away
    /// from other services.
    #[serde(default)]
    pub(crate) placeholders: BTreeSet<NodeName>,
    /// The includes and redirects of the routes of each host, by position.
    #[serde(default)]
    pub(crate) extensions: BTreeMap<NodeName, BTreeMap<usize, RouteExtension>>,
    /// The hosts with routes that are down or unreachable.
    #[serde(default)]
    pub(crate) down_hosts: BTreeSet<NodeName>,
    /// The hosts with routes to which only their own site can connect.
    #[serde(default)]
    pub(crate) hosts_behind_nat: BTreeSet<NodeName>,
    /// The services of routes that get requests, although no instance is known to work.
    #[serde(default)]
    pub(crate) failing_services: BTreeSet<String>,
    /// The services of routes that get no requests, because of a drain or of `when_all_fail`.
    #[serde(default)]
    pub(crate) withheld_services: BTreeSet<String>,
    /// The certificates for routes with `certificate = "auto"`. `None` before
    /// `hivemind acme enable`.
    #[serde(default)]
    pub(crate) automatic: Option<Arc<AutomaticCertificates>>,
    /// The [guards](crate::guards) that are in force, by server name.
    #[serde(default)]
    pub(crate) guards: BTreeMap<String, Vec<Guard>>,
}

/// What the addresses of the served instances do not say about their hosts.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Layout {
    /// The host of each instance that shares it with another one of its service. Containers can
    /// have addresses of their own.
    pub(crate) shared_hosts: BTreeMap<SocketAddr, NodeName>,
    /// The services with an instance for which nginx would get several addresses from DNS. It may
    /// listen only at the first.
    pub(crate) multihomed_services: BTreeSet<String>,
}

impl Layout {
    /// The layout of the instances of one service, which are sorted by host.
    pub(crate) fn of(instances: &[&ServiceInstance]) -> Self {
        let sharing = instances
            .chunk_by(|a, b| a.host == b.host)
            .filter(|on_host| on_host.len() > 1)
            .flatten();
        // Beside an IPv4 address, nginx can ignore IPv6 addresses.
        let multihomed = instances.iter().find(|one| {
            one.other_addresses
                .iter()
                .any(|other| other.is_ipv4() || one.address.is_ipv6())
        });
        Layout {
            shared_hosts: sharing.map(|one| (one.address, one.host.clone())).collect(),
            multihomed_services: multihomed.iter().map(|one| one.service.clone()).collect(),
        }
    }

    pub(crate) fn extend(&mut self, other: &Layout) {
        self.shared_hosts.extend(other.shared_hosts.clone());
        self.multihomed_services
            .extend(other.multihomed_services.clone());
    }
}

/// The routes that a host publishes.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HostRoutes {
    /// The name of the host.
    pub host: NodeName,
    /// The position of its join in the event log. None of its routes counts as older.
    pub joined: u64,
    /// The routes, as published. Hosts with equal routes usually share them.
    pub section: Arc<HttpSection>,
    /// Why the last published section is invalid, if it is. The routes are then those before.
    pub error: Option<String>,
}

/// A service instance that gets requests.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Instance {
    /// The name of the service.
    pub service: Arc<str>,
    /// Its address and port.
    pub address: SocketAddr,
    /// Its share of requests relative to the other instances.
    pub weight: u16,
}

/// An instance at a loopback or link-local address that another host than the proxy published.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct LocalInstance {
    /// The host that published it.
    pub host: NodeName,
    /// The name of the service.
    pub service: String,
    /// The address and port, as published.
    pub address: SocketAddr,
}

impl ProxyData {
    /// Checks data that another process wrote, with the limits for sections.
    ///
    /// # Errors
    /// The first limit or rule that the data breaks.
    pub fn check(&self) -> Result<(), SectionError> {
        self.hosts
            .iter()
            .try_for_each(|host| host.section.check())?;
        self.local_instances.iter().try_for_each(|instance| {
            check_service(Service::new(&instance.service, instance.address.port()))
        })?;
        self.instances.iter().try_for_each(Instance::check)
    }

    /// Whether an address of a service gets no requests any more in `next`.
    pub(crate) fn loses_instance_in(&self, next: &ProxyData) -> bool {
        loses_instance(&self.instances, &next.instances)
    }

    /// The certificates that routes or guards name, with the server names that use them.
    #[cfg(feature = "io")]
    pub(crate) fn certificates<'a>(
        &'a self,
        near: &'a NearRoutes,
    ) -> BTreeMap<&'a str, BTreeSet<&'a str>> {
        let mut certificates: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
        for route in self.hosts.iter().flat_map(|host| &host.section.routes) {
            if let Some(certificate) = &route.certificate {
                certificates
                    .entry(certificate)
                    .or_default()
                    .extend(route.names.iter().map(String::as_str));
            }
        }
        for guard in near.all_guards().filter(|guard| guard.path.is_none()) {
            certificates
                .entry(&guard.name)
                .or_default()
                .insert(&guard.server_name);
        }
        certificates
    }
}

impl NearRoutes {
    /// Like [`ProxyData::check`].
    ///
    /// # Errors
    /// The first limit or rule that the data breaks.
    pub fn check(&self) -> Result<(), SectionError> {
        self.all_extensions().try_for_each(RouteExtension::check)?;
        for (name, guards) in &self.guards {
            if !guards
                .iter()
                .all(|guard| guard.server_name == *name && guard.is_valid())
            {
                return Err(SectionError::Decode("a guard is not valid".to_owned()));
            }
        }
        self.instances
            .iter()
            .chain(&self.backups)
            .try_for_each(Instance::check)
    }

    fn all_extensions(&self) -> impl Iterator<Item = &RouteExtension> {
        self.extensions.values().flat_map(BTreeMap::values)
    }

    #[cfg(feature = "io")]
    fn all_guards(&self) -> impl Iterator<Item = &Guard> {
        self.guards.values().flatten()
    }

    /// The includes that routes or guards name, and whether a route without a service does.
    #[cfg(feature = "io")]
    pub(crate) fn includes(&self) -> BTreeMap<&str, bool> {
        let guards = self.all_guards().filter(|guard| guard.path.is_some());
        let mut includes = BTreeMap::from_iter(guards.map(|guard| (guard.name.as_str(), false)));
        for extension in self.all_extensions() {
            if let Some(name) = &extension.include {
                *includes.entry(name).or_default() |= extension.service.is_none();
            }
        }
        includes
    }

    /// The routes of a host, each with its options and its extension.
    pub(crate) fn contents_of<'a>(
        &'a self,
        host: &'a HostRoutes,
    ) -> impl Iterator<Item = RouteContent<'a>> {
        let options = self.options.get(&host.host);
        let extensions = self.extensions.get(&host.host);
        let routes = host.section.routes.iter().enumerate();
        routes.map(move |(position, route)| {
            let options = options.and_then(|options| options.get(&position));
            let extension = extensions.and_then(|extensions| extensions.get(&position));
            RouteContent::new(route, options.copied().unwrap_or_default(), extension)
        })
    }

    /// Like [`ProxyData::loses_instance_in`]. That includes the return of requests to a nearer
    /// site.
    pub(crate) fn loses_instance_in(&self, next: &NearRoutes) -> bool {
        loses_instance(&self.instances, &next.instances)
    }
}

impl Instance {
    fn check(&self) -> Result<(), SectionError> {
        check_service(Service {
            weight: self.weight,
            ..Service::new(&self.service, self.address.port())
        })
    }
}

fn check_service(service: Service) -> Result<(), SectionError> {
    ServiceSection {
        services: vec![service],
    }
    .check()
}

fn loses_instance(last: &[Instance], next: &[Instance]) -> bool {
    // Usually, the lists differ only in a short part.
    let start = last.iter().zip(next).take_while(|(a, b)| a == b).count();
    let end = last[start..]
        .iter()
        .rev()
        .zip(next[start..].iter().rev())
        .take_while(|(a, b)| a == b)
        .count();
    let mut missing: BTreeSet<_> = last[start..last.len() - end]
        .iter()
        .map(|one| (one.address, &*one.service))
        .collect();
    for one in next {
        missing.remove(&(one.address, &*one.service));
    }
    !missing.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_address_that_a_service_loses_counts_as_a_removed_instance() {
        let data = |instances: &[(&str, u16, u16)]| {
            let instance = |&(service, port, weight): &(&str, u16, u16)| Instance {
                service: service.into(),
                address: ([10, 0, 0, 1], port).into(),
                weight,
            };
            ProxyData {
                instances: instances.iter().map(instance).collect(),
                ..ProxyData::default()
            }
        };
        let last = data(&[("a", 1, 1), ("a", 1, 1), ("a", 2, 1), ("b", 1, 1)]);
        for (next, is_removed) in [
            (
                &[("a", 1, 1), ("a", 1, 1), ("a", 2, 1), ("b", 1, 1)][..],
                false,
            ),
            (&[("a", 1, 1), ("a", 2, 1), ("b", 1, 1)], false),
            (
                &[
                    ("a", 3, 1),
                    ("a", 2, 5),
                    ("a", 1, 1),
                    ("b", 1, 1),
                    ("c", 1, 1),
                ],
                false,
            ),
            (&[("a", 1, 1), ("a", 1, 1), ("b", 1, 1)], true),
            (&[("a", 1, 1), ("a", 1, 1), ("a", 2, 1)], true),
            (&[], true),
        ] {
            assert_eq!(last.loses_instance_in(&data(next)), is_removed, "{next:?}");
        }
    }
}
