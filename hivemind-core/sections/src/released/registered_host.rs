//! The services that the registry has for a host.

use std::net::IpAddr;

use hivemind_types::ids::NodeId;
use hivemind_types::view::View;
use serde::{Deserialize, Serialize};

use crate::Service;
use crate::catalog::Registration;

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
