//! What the registry adds to a view.

use std::net::IpAddr;

use hivemind_types::ids::NodeId;
use hivemind_types::view::View;
use serde::{Deserialize, Serialize};

use super::{from_json, to_json};
use crate::Service;
use crate::catalog::{OutsideNode, Registration, RegistryHost, ServiceEntry, is_default};

#[derive(Clone, Serialize, Deserialize)]
struct RegisteredService {
    service: Service,
    registration: Registration,
}

impl RegisteredService {
    fn new(entry: &ServiceEntry) -> Option<Self> {
        Some(RegisteredService {
            service: entry.to_service()?,
            registration: entry.registration.clone()?,
        })
    }

    fn into_entry(self) -> ServiceEntry {
        ServiceEntry {
            registration: Some(self.registration),
            ..self.service.into()
        }
    }
}

/// A value of [`View::registered`].
#[derive(Serialize, Deserialize)]
struct EncodedRegistryHost {
    address: Option<IpAddr>,
    revision: u64,
    services: Vec<RegisteredService>,
    /// Missing if `services` says all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    model: Option<Vec<ServiceEntry>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    ship: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    outside_node: Option<OutsideNode>,
    #[serde(default, skip_serializing_if = "is_default")]
    is_disputed: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    datacenter: Option<String>,
}

impl RegistryHost {
    /// What the registry has for a host of the view.
    pub fn of(view: &View, node: NodeId) -> Option<Self> {
        let host: EncodedRegistryHost = from_json(view.registered.get(&node)?).ok()?;
        let plain = host.services.into_iter().map(RegisteredService::into_entry);
        Some(RegistryHost {
            address: host.address,
            ship: host.ship,
            outside_node: host.outside_node,
            is_disputed: host.is_disputed,
            datacenter: host.datacenter,
            revision: host.revision,
            entries: host.model.unwrap_or_else(|| plain.collect()),
        })
    }

    /// Encodes the value for the view.
    pub fn encode(self) -> Vec<u8> {
        let services = Vec::from_iter(self.entries.iter().filter_map(RegisteredService::new));
        let decoded = Vec::from_iter(services.iter().cloned().map(RegisteredService::into_entry));
        to_json(&EncodedRegistryHost {
            address: self.address,
            revision: self.revision,
            services,
            model: (decoded != self.entries).then_some(self.entries),
            ship: self.ship,
            outside_node: self.outside_node,
            is_disputed: self.is_disputed,
            datacenter: self.datacenter,
        })
    }
}
