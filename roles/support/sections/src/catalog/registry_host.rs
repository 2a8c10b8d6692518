//! The services that the registry adds to a host.

use std::net::IpAddr;

use super::entry::ServiceEntry;

/// What the registry has for one host. A node computes it, and roles find it in their view.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct RegistryHost {
    /// The address of a host outside the cluster. `None` for a member, and if the entries have a host name.
    pub address: Option<IpAddr>,
    /// The site behind NAT in which `address` is a private one.
    pub ship: Option<String>,
    /// The revision of the last change.
    pub revision: u64,
    /// The instances on the host.
    pub entries: Vec<ServiceEntry>,
}

impl RegistryHost {
    /// The value with these fields.
    pub fn new(address: Option<IpAddr>, revision: u64, entries: Vec<ServiceEntry>) -> Self {
        RegistryHost { address, ship: None, revision, entries }
    }
}
