//! The instances on one host, from all sources. Every reader starts here, so all agree on their
//! names, addresses and health.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use hivemind_types::PortProbes;
use hivemind_types::ids::{NodeId, NodeName};
use hivemind_types::view::View;
use hivemind_types::wire::host_config::SignedConfig;
use hivemind_types::wire::member_info::MemberInfo;

use super::choice::{HealthRank, Readiness};
use super::entry::ServiceEntry;
use super::host_services::HostServices;
use super::placement::{Placement, Viewpoint, is_absent};
use super::registry_host::{OutsideNode, RegistryHost};
use crate::{Health, HostSection, Section as _, SectionError};

/// A host with what it publishes, and what the registry has for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CatalogHost {
    /// The name of the member. For a host outside the cluster, see [`name_of_address`].
    pub name: NodeName,
    /// Its addresses, the most suitable one first. Clients get only the
    /// [usable ones](Self::usable_addresses).
    pub addresses: Vec<IpAddr>,
    /// Where it is, as the clients see it.
    pub placement: Placement,
    /// How suitable its services are, apart from their health checks. `None`: an operator drained
    /// the host.
    pub readiness: Option<Readiness>,
    /// Its services. Those of the registry are last.
    pub services: HostServices,
    /// Why the services that it publishes are missing, if they are not valid.
    pub error: Option<SectionError>,
    /// Its name and metadata, if it is outside the cluster and has these.
    pub outside_node: Option<OutsideNode>,
    is_outside: bool,
    /// See [`PortProbes::dead_ports`].
    pub dead_ports: BTreeSet<SocketAddr>,
}

/// An instance as clients see it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CatalogInstance<'a> {
    /// What its source says.
    pub entry: &'a ServiceEntry,
    /// Its id, or `NAME:PORT` if its source gave it none, or `NAME` for such a worker. It is unique
    /// on its host.
    pub id: String,
    /// The IP addresses at which clients reach it. A worker has none.
    pub addresses: Vec<IpAddr>,
    /// Its private addresses on another ship. Only people see them.
    pub withheld_addresses: Vec<IpAddr>,
    /// The name of the machine at which clients reach it, if it has no addresses.
    pub host_name: Option<&'a str>,
    /// The result of the worst check that counts for it. `None` if there is none.
    pub health: Option<Health>,
    /// `None` if clients never get it.
    pub readiness: Option<Readiness>,
    health_rank: Option<HealthRank>,
}

impl CatalogHost {
    /// A host that is up.
    pub fn new(name: NodeName, addresses: Vec<IpAddr>, services: HostServices) -> Self {
        CatalogHost {
            name,
            addresses,
            placement: Placement::default(),
            readiness: Some(Readiness::Ready),
            services,
            error: None,
            outside_node: None,
            is_outside: false,
            dead_ports: BTreeSet::new(),
        }
    }

    /// All hosts with services in a view. A host can occur twice.
    pub fn ids(view: &View) -> impl Iterator<Item = NodeId> {
        view.configs.keys().chain(view.registered.keys()).copied()
    }

    /// A host of a view. `None` if nothing is known about it.
    pub fn of(view: &View, node: NodeId) -> Option<Self> {
        Self::seen_from(view.into(), node)
    }

    /// Like [`of`](Self::of), for clients in any site.
    pub fn seen_from(viewpoint: Viewpoint<'_>, node: NodeId) -> Option<Self> {
        let view = viewpoint.view();
        if !view.configs.contains_key(&node) && !view.registered.contains_key(&node) {
            return None;
        }
        let config = view.configs.get(&node);
        Self::with_config(config, |mut services| {
            // The host has joined again, maybe after a crash, and its new config has not arrived
            // yet.
            if config.is_some_and(|signed| signed.config.node != node) {
                services.outdate_results();
            }
            Self::with_services(viewpoint, node, services)
        })
    }

    /// A host that is down, with its last addresses and services. Clients get none of its
    /// instances. `None` if it is not down.
    pub fn last_known(view: &View, node: NodeId) -> Option<Self> {
        Self::last_seen_from(view.into(), node)
    }

    /// Like [`last_known`](Self::last_known), for clients in any site.
    pub fn last_seen_from(viewpoint: Viewpoint<'_>, node: NodeId) -> Option<Self> {
        let view = viewpoint.view();
        let member = &view.cluster_state.absent_by_id().get(&node)?.member;
        if !is_absent(view, node) {
            return None;
        }
        Some(CatalogHost {
            readiness: None,
            ..Self::last_heard(viewpoint, member, view.last_configs().get(&node))?
        })
    }

    /// A host with its last config, as if it were up.
    pub(super) fn last_heard(
        viewpoint: Viewpoint<'_>,
        member: &MemberInfo,
        config: Option<&Arc<SignedConfig>>,
    ) -> Option<Self> {
        let view = viewpoint.view();
        let node = member.node;
        let placement = viewpoint.placement_of(member);
        let mut addresses = published_addresses(config);
        if addresses.is_empty() && view.registered.contains_key(&node) {
            addresses = peer_addresses(member);
        }
        Self::with_config(config, |mut services| {
            services.add_from_registry(RegistryHost::of(view, node).unwrap_or_default().entries);
            Some(CatalogHost {
                placement,
                ..Self::new(member.name.clone(), addresses, services)
            })
        })
    }

    /// Builds a host from the services in a config, or without them if they are not valid.
    fn with_config(
        config: Option<&Arc<SignedConfig>>,
        build: impl FnOnce(HostServices) -> Option<Self>,
    ) -> Option<Self> {
        let section = config.and_then(|signed| signed.config.section(&HostServices::kind()));
        match section
            .map(|section| HostServices::decode(&section.body))
            .transpose()
        {
            Ok(services) => build(services.unwrap_or_default()),
            Err(error) => Some(CatalogHost {
                error: Some(error),
                ..build(HostServices::default())?
            }),
        }
    }

    /// Like [`of`](Self::of), as if the host had published `services`.
    pub fn with_published(view: &View, node: NodeId, services: HostServices) -> Option<Self> {
        Self::with_services(view.into(), node, services)
    }

    fn with_services(
        viewpoint: Viewpoint<'_>,
        node: NodeId,
        services: HostServices,
    ) -> Option<Self> {
        let view = viewpoint.view();
        let registered = RegistryHost::of(view, node);
        let mut host = match view.cluster_state.member(node) {
            Some(member) => CatalogHost {
                placement: viewpoint.placement_of(member),
                ..Self::of_member(view, member, services)
            },
            None => Self::outside(viewpoint, node, registered.as_ref()?)?,
        };
        host.services
            .add_from_registry(registered.unwrap_or_default().entries);
        Some(host)
    }

    fn of_member(view: &View, member: &MemberInfo, services: HostServices) -> Self {
        let node = member.node;
        let mut addresses = published_addresses(view.configs.get(&node));
        // A member without the role `host` can have entries in the registry too.
        if addresses.is_empty() && view.registered.contains_key(&node) && !view.has_failed(node) {
            addresses = peer_addresses(member);
        }
        CatalogHost {
            readiness: Readiness::of_host(view.availability(node)),
            dead_ports: PortProbes::dead_ports(view, node),
            ..Self::new(member.name.clone(), addresses, services)
        }
    }

    fn outside(viewpoint: Viewpoint<'_>, node: NodeId, registered: &RegistryHost) -> Option<Self> {
        let placement =
            viewpoint.placement_in(registered.ship.as_deref(), registered.ship.is_some());
        let address = registered.address;
        let name = match address {
            Some(address) => name_of_address(address),
            None if node.is_outside() => {
                NodeName::new(&super::names::label(&format!("outside-{node}"))).ok()?
            }
            // The host is down, or has just left.
            None => return None,
        };
        let outside_node = registered.outside_node.clone();
        let host_checks = outside_node
            .as_ref()
            .map(|node| node.checks.clone())
            .unwrap_or_default();
        let services = HostServices {
            host_checks,
            ..HostServices::default()
        };
        Some(CatalogHost {
            is_outside: true,
            placement,
            outside_node,
            ..Self::new(name, Vec::from_iter(address), services)
        })
    }

    /// The name in lists. A host outside the cluster without a name has its address there, and its
    /// ship: `192.168.1.9@aurora`.
    pub fn shown_name(&self) -> String {
        if let Some(node) = &self.outside_node {
            return node.name.clone();
        }
        match (self.addresses.first(), self.services.entries.first()) {
            (Some(address), _) if self.is_outside => match &self.placement.site {
                Some(ship) => format!("{address}@{ship}"),
                None => address.to_string(),
            },
            (None, Some(entry)) if self.is_outside => entry.address.clone(),
            _ => self.name.to_string(),
        }
    }

    /// Its addresses without the private ones of another ship.
    pub fn usable_addresses(&self) -> Vec<IpAddr> {
        self.addresses
            .iter()
            .copied()
            .filter(|address| !self.placement.withholds(*address))
            .collect()
    }

    /// Whether clients should get an instance at the addresses of the host, but it has none.
    pub fn lacks_address(&self) -> bool {
        self.addresses.is_empty()
            && self
                .instances()
                .any(|instance| instance.readiness.is_some() && instance.entry.address.is_empty())
    }

    /// All instances, whether clients get them or not.
    pub fn instances(&self) -> impl Iterator<Item = CatalogInstance<'_>> {
        let chosen_ids: BTreeSet<&String> = self
            .services
            .entries
            .iter()
            .filter_map(|entry| entry.id.as_ref())
            .collect();
        self.services.entries.iter().map(move |entry| {
            let mut id = entry.key().to_string();
            while entry.id.is_none() && chosen_ids.contains(&id) {
                id.push('+');
            }
            let mut addresses = if entry.is_worker {
                Vec::new()
            } else {
                entry.addresses(&self.name, &self.addresses)
            };
            let host_name = if addresses.is_empty() {
                entry.host_name()
            } else {
                None
            };
            let withheld_addresses = addresses
                .extract_if(.., |address| self.placement.withholds(*address))
                .collect();
            let health = Health::worst(self.services.checks_of(entry).map(|(_, check)| check));
            let mut instance = CatalogInstance {
                entry,
                id,
                addresses,
                withheld_addresses,
                host_name,
                health,
                readiness: None,
                health_rank: None,
            };
            if let Some(host) = self.readiness
                && !entry.is_worker
                && !instance.is_withheld()
                && !self.placement.is_out_of_reach
            {
                let is_dead = instance
                    .probed_port()
                    .is_some_and(|port| self.dead_ports.contains(&port));
                let host = if is_dead { Readiness::Down } else { host };
                instance.health_rank = HealthRank::of_entry(&self.services, entry)
                    .map(|health_rank| health_rank.on_host(host));
                instance.readiness = instance.health_rank.map(HealthRank::readiness);
            }
            instance
        })
    }
}

impl CatalogInstance<'_> {
    /// Where a node connects to find out whether the instance runs.
    pub(super) fn probed_port(&self) -> Option<SocketAddr> {
        Some(SocketAddr::new(*self.addresses.first()?, self.entry.port))
    }

    /// Whether it has only private addresses on another ship.
    pub fn is_withheld(&self) -> bool {
        self.addresses.is_empty() && !self.withheld_addresses.is_empty()
    }
}

impl HealthRank {
    /// `None` if clients never get the instance.
    pub fn of(instance: &CatalogInstance<'_>) -> Option<Self> {
        instance.health_rank
    }
}

fn published_addresses(config: Option<&Arc<SignedConfig>>) -> Vec<IpAddr> {
    config
        .and_then(|signed| HostSection::of(&signed.config))
        .unwrap_or_default()
        .addresses
}

fn peer_addresses(member: &MemberInfo) -> Vec<IpAddr> {
    let mut seen = BTreeSet::new();
    member
        .addresses
        .iter()
        .map(|peer| peer.ip())
        .filter(|ip| !ip.is_unspecified() && seen.insert(*ip))
        .collect()
}

/// The name of a host outside the cluster: `0a000001` for 10.0.0.1.
pub fn name_of_address(address: IpAddr) -> NodeName {
    let text = match address {
        IpAddr::V4(address) => format!("{:08x}", u32::from(address)),
        IpAddr::V6(address) => format!("{:032x}", u128::from(address)),
    };
    NodeName::new(&text).expect("hexadecimal digits are a valid name")
}
