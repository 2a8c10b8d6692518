//! What a node publishes without a role of the application: the services of its machine, and
//! sections that the application declared.

use std::net::{IpAddr, SocketAddr};

use hivemind_base::net::{is_local_address, is_private};
use hivemind_core::ids::SectionKind;
use hivemind_core::role::{Role, RoleSpec};
use hivemind_core::view::View;
use hivemind_core::wire::host_config;
use hivemind_sections::catalog::{ChangeRequest, HostServices};
use hivemind_sections::{
    HostSection, IntoSections as _, Section as _, SectionError, Service, ServiceRegistry,
    ServiceSection,
};

use crate::NodeHandle;
use crate::host_description::own_services;

/// The services that the application offers on this machine.
pub(super) struct OfferedServices {
    services: Vec<host_config::Section>,
    /// Whether to publish the addresses of the machine too. Not if the application does it.
    with_addresses: bool,
}

impl OfferedServices {
    /// Checks the services. Returns `None` if there are none. `declared` lists what the application
    /// publishes itself.
    pub(super) fn new(
        services: Vec<Service>,
        declared: &[SectionKind],
    ) -> Result<Option<Self>, SectionError> {
        if services.is_empty() {
            return Ok(None);
        }
        let services = (&ServiceSection { services }).into_sections()?;
        Ok(Some(OfferedServices {
            services,
            with_addresses: !declared.contains(&HostSection::kind()),
        }))
    }

    /// The sections to publish, for a node that advertises these addresses.
    pub(super) fn sections(
        mut self,
        advertised: &[SocketAddr],
        is_ephemeral: bool,
    ) -> Vec<host_config::Section> {
        for section in &mut self.services {
            if is_ephemeral && let Ok(mut services) = HostServices::decode(&section.body) {
                services.is_ephemeral = true;
                section.body = services.encode().into();
            }
        }
        let addresses = unique_addresses(advertised);
        let host = self
            .with_addresses
            .then(|| (&HostSection { addresses }).into_sections().ok())
            .flatten();
        host.into_iter().flatten().chain(self.services).collect()
    }
}

/// The section that replaces the `stored` addresses of a host which has moved from `former` to
/// `advertised`. `None` if they are still right.
pub(super) fn moved_host_section(
    stored: &[u8],
    former: &[SocketAddr],
    advertised: &[SocketAddr],
) -> Option<Vec<host_config::Section>> {
    let stored = HostSection::decode(stored).ok()?.addresses;
    let former = unique_addresses(former);
    let addresses = unique_addresses(advertised);
    // In a cluster on a single machine, the published addresses are only examples.
    if stored.is_empty() || stored == addresses || addresses.iter().any(IpAddr::is_loopback) {
        return None;
    }
    // Addresses that an operator has named in a host file stay. The cluster knows no former address
    // of a host behind NAT.
    let is_outdated = if former.is_empty() {
        stored
            .iter()
            .all(|ip| is_private(*ip) && !is_local_address(*ip))
    } else {
        stored == former
    };
    if is_outdated {
        (&HostSection { addresses }).into_sections().ok()
    } else {
        None
    }
}

/// The IP addresses without ports, each once.
pub(super) fn unique_addresses(advertised: &[SocketAddr]) -> Vec<IpAddr> {
    let mut addresses = Vec::new();
    for address in advertised.iter().map(|address| address.ip().to_canonical()) {
        if !addresses.contains(&address) {
            addresses.push(address);
        }
    }
    addresses
}

/// Declares what the node publishes without a role of the application. It has the name of the role
/// `host`, which publishes the same from files, so that a join token for hosts admits it.
pub(super) struct Publisher {
    publishes: Vec<SectionKind>,
}

impl Publisher {
    /// `None` if the node publishes nothing without a role.
    pub(super) fn new(
        mut publishes: Vec<SectionKind>,
        offered: Option<&OfferedServices>,
    ) -> Option<Self> {
        if offered.is_some() {
            publishes.extend([HostSection::kind(), ServiceSection::kind()]);
        }
        publishes.sort_unstable();
        publishes.dedup();
        (!publishes.is_empty()).then_some(Publisher { publishes })
    }
}

impl Role for Publisher {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        RoleSpec::new("host").publishing(self.publishes.iter().cloned())
    }

    fn desired(&self, _view: &View) {}
}

/// Adds to the services of this host that it is ephemeral, which only the voters know otherwise.
/// Runs until the node stops.
pub(super) async fn mark_as_ephemeral(node: &NodeHandle) {
    loop {
        let seq = node.status().machine.own_seq;
        let services = own_services(node).await;
        if !services.is_ephemeral
            && !services.entries.is_empty()
            && let Some(registry) = node.role_handle::<ServiceRegistry>()
        {
            let request = ChangeRequest {
                is_ephemeral: true,
                ..Default::default()
            };
            // The role reports it as a problem if it cannot publish.
            drop(registry.change(request).await);
        }
        // The role forgets the mark if it starts again.
        if node
            .wait_for_status(|status| status.machine.own_seq != seq)
            .await
            .is_none()
        {
            return;
        }
    }
}
