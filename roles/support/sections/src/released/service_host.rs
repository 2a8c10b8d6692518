//! Hosts with their services that have no id.

use std::net::IpAddr;

use hivemind_types::ids::{NodeId, NodeName};
use hivemind_types::view::View;
use serde::{Deserialize, Serialize};

use crate::catalog::{CatalogHost, Readiness, Registration, ServiceEntry};
use crate::{Service, ServiceSection};

/// What applications have registered for one host. A node computes it from the registry of the
/// cluster, and roles find it in their view.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisteredHost {
    /// The address of a host outside the cluster. `None`: a member.
    pub address: Option<IpAddr>,
    /// The revision of the last change.
    pub revision: u64,
    /// The services that run on the host.
    pub services: Vec<RegisteredService>,
}

/// A service that an application has registered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegisteredService {
    /// The service as clients see it, like one in a host file.
    pub service: Service,
    /// The origin of the service.
    pub registration: Registration,
}

impl RegisteredHost {
    /// What is registered for a host of the view.
    pub fn of(view: &View, node: NodeId) -> Option<Self> {
        // Most clusters and hosts have nothing here.
        view.registered
            .get(&node)
            .and_then(|encoded| serde_json::from_slice(encoded).ok())
    }

    /// Encodes the value for the view.
    pub fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("it consists of strings, numbers and lists")
    }
}

/// A host with services.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServiceHost {
    /// The name of the member. For a host outside the cluster: its address in hexadecimal, which no
    /// member has as its name by accident.
    pub name: NodeName,
    /// Its addresses, the most suitable one first.
    pub addresses: Vec<IpAddr>,
    /// How suitable its services are, apart from their health checks. `None`: an operator drained
    /// the host.
    pub readiness: Option<Readiness>,
    /// The services that it publishes, and then the services of the registry. A service that is
    /// both has both parts.
    pub services: Vec<(Service, Option<Registration>)>,
}

impl ServiceHost {
    /// All hosts with services in a view. A host can occur twice.
    pub fn ids(view: &View) -> impl Iterator<Item = NodeId> {
        CatalogHost::ids(view)
    }

    /// A host of a view. `None` if nothing is known about it.
    #[deprecated(
        since = "0.1.2",
        note = "it omits services with an id or an address; use `catalog::CatalogHost::of`"
    )]
    pub fn of(view: &View, node: NodeId) -> Option<Self> {
        let host = CatalogHost::of(view, node)?;
        let addresses = host.usable_addresses();
        let CatalogHost {
            name,
            readiness,
            services,
            ..
        } = host;
        let with_origin = |entry: ServiceEntry| Some((entry.to_service()?, entry.registration));
        Some(ServiceHost {
            name,
            addresses,
            readiness,
            services: services
                .entries
                .into_iter()
                .filter_map(with_origin)
                .collect(),
        })
    }

    /// The services as a section. With registered ones, it can exceed the [limits](crate::limits)
    /// for what a host publishes.
    pub fn service_section(&self) -> ServiceSection {
        ServiceSection {
            services: self
                .services
                .iter()
                .map(|(service, _)| service.clone())
                .collect(),
        }
    }
}
