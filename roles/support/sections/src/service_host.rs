//! The hosts with services, as clients see them: what each host publishes, and what programs have registered for it.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;

use hivemind_types::ids::{NodeId, NodeName};
use hivemind_types::view::{Availability, View};
use serde::{Deserialize, Serialize};

use crate::{HostSection, Section as _, Service, ServiceSection, WhenAllFail};

/// How suitable an instance of a service is. Clients get the most suitable ones that exist, and no others.
///
/// So a service never disappears because its health check is wrong, or because its last host is not reachable from here.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Readiness {
    /// The host is up, and the health check does not fail.
    Ready,
    /// The health check fails, or the host restarts.
    Doubtful,
    /// The host is down.
    Down,
}

impl Readiness {
    /// The readiness of services without a health check on a host. `None` if the host is drained: clients never get these.
    pub fn of_host(availability: Availability) -> Option<Self> {
        match availability {
            Availability::Up => Some(Readiness::Ready),
            Availability::Restarting => Some(Readiness::Doubtful),
            Availability::Down => Some(Readiness::Down),
            Availability::Drained => None,
        }
    }

    /// The readiness of a service on a host with this readiness. `None` if clients never get it.
    pub fn of_service(self, service: &Service) -> Option<Self> {
        match service.is_failing() {
            _ if service.drained => None,
            true if service.when_all_fail == WhenAllFail::Empty => None,
            true => Some(self.max(Readiness::Doubtful)),
            false => Some(self),
        }
    }
}

/// What programs have registered for one host. A node computes it from the registry of the cluster, and roles find it in their view.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisteredHost {
    /// The address of a host outside the cluster. `None`: a member.
    pub address: Option<IpAddr>,
    /// The revision of the last change.
    pub revision: u64,
    /// The services that run on the host.
    pub services: Vec<RegisteredService>,
}

/// A service that a program has registered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisteredService {
    /// The service as clients see it, like one in a host file.
    pub service: Service,
    /// The origin of the service.
    pub registration: Registration,
}

/// The origin of a registered service: its entry in the registry, and the author of that entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Registration {
    /// The path of the entry in the registry: `srv/dm/host1`.
    pub entry: String,
    /// The credential, or the user and host.
    pub author: String,
}

impl RegisteredHost {
    /// What is registered for a host of the view.
    pub fn of(view: &View, node: NodeId) -> Option<Self> {
        // Most clusters and hosts have nothing here.
        view.registered.get(&node).and_then(|encoded| serde_json::from_slice(encoded).ok())
    }

    /// Encodes the value for the view.
    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("it consists of strings, numbers and lists")
    }
}

/// A host with services.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceHost {
    /// The name of the member. For a host outside the cluster: its address in hexadecimal, which no member has as its name by accident.
    pub name: NodeName,
    /// Its addresses, the most suitable one first.
    pub addresses: Vec<IpAddr>,
    /// How suitable its services are, apart from their health checks. `None`: an operator drained the host.
    pub readiness: Option<Readiness>,
    /// The services that it publishes, and then those that only programs have registered. A service that is both has both parts.
    pub services: Vec<(Service, Option<Registration>)>,
}

impl ServiceHost {
    /// All hosts with services in a view. A host can occur twice.
    pub fn ids(view: &View) -> impl Iterator<Item = NodeId> {
        view.configs.keys().chain(view.registered.keys()).copied()
    }

    /// A host of a view. `None` if nothing is known about it.
    pub fn of(view: &View, node: NodeId) -> Option<Self> {
        let registered = RegisteredHost::of(view, node);
        let Some(member) = view.cluster_state.member(node) else {
            let RegisteredHost { address, services, .. } = registered?;
            let address = address?;
            let services = with_registered(Vec::new(), services);
            return Some(ServiceHost {
                name: name_of_address(address),
                addresses: vec![address],
                readiness: Some(Readiness::Ready),
                services,
            });
        };
        let config = view.configs.get(&node).map(|signed| &signed.config);
        if config.is_none() && registered.is_none() {
            return None;
        }
        let published = config.and_then(ServiceSection::of).unwrap_or_default().services;
        let mut services: Vec<(Service, Option<Registration>)> = published.into_iter().map(|service| (service, None)).collect();
        let mut addresses = config.and_then(HostSection::of).unwrap_or_default().addresses;
        if let Some(registered) = registered {
            if addresses.is_empty() && !view.cluster_state.has_failed(node) {
                addresses = member_addresses(member.addresses.iter().map(std::net::SocketAddr::ip));
            }
            services = with_registered(services, registered.services);
        }
        Some(ServiceHost { name: member.name.clone(), addresses, readiness: Readiness::of_host(view.availability(node)), services })
    }

    /// The services as a section. With registered ones, it can exceed the [limits](crate::limits) for what a host publishes.
    pub fn service_section(&self) -> ServiceSection {
        ServiceSection { services: self.services.iter().map(|(service, _)| service.clone()).collect() }
    }
}

/// The addresses at which other nodes reach a member.
fn member_addresses(addresses: impl Iterator<Item = IpAddr>) -> Vec<IpAddr> {
    let mut seen = BTreeSet::new();
    addresses.filter(|address| !address.is_unspecified() && seen.insert(*address)).collect()
}

/// Adds registered services. Those with the same name and port are one service with all their tags. What a host publishes itself has priority.
fn with_registered(
    mut services: Vec<(Service, Option<Registration>)>,
    registered: Vec<RegisteredService>,
) -> Vec<(Service, Option<Registration>)> {
    let published = services.len();
    let mut positions: BTreeMap<(String, u16), usize> =
        services.iter().enumerate().map(|(at, (service, _))| ((service.name.clone(), service.port), at)).collect();
    for RegisteredService { service, registration } in registered {
        let at = *positions.entry((service.name.clone(), service.port)).or_insert(services.len());
        let Some((known, origin)) = services.get_mut(at) else {
            services.push((service, Some(registration)));
            continue;
        };
        origin.get_or_insert(registration);
        for tag in service.tags {
            if at >= published && !known.tags.contains(&tag) {
                known.tags.push(tag);
            }
        }
    }
    services
}

/// The name of a host outside the cluster: `0a000001` for 10.0.0.1.
pub fn name_of_address(address: IpAddr) -> NodeName {
    let text = match address {
        IpAddr::V4(address) => format!("{:08x}", u32::from(address)),
        IpAddr::V6(address) => format!("{:032x}", u128::from(address)),
    };
    NodeName::new(&text).expect("hexadecimal digits are a valid name")
}
