//! What only other crates of hivemind need. It is not offered to applications, and may change with
//! any version.

use std::collections::BTreeSet;
use std::net::{IpAddr, SocketAddr};

use hivemind_types::ids::NodeName;
pub use hivemind_types::internal::{HostProbes, PortProbes, PortState};

pub use crate::automatic_certificates::{
    AUTOMATIC_CERTIFICATE, AutomaticCertificate, AutomaticCertificates, CertificateDemand,
    IssuedCertificate, PrivateKey, is_known_staging_ca, why_not_ordered,
};
pub use crate::catalog::choice::{HealthRank, Tally};
pub use crate::catalog::datacenters::{CONSUL_ROLE, Datacenter, Datacenters};
pub use crate::catalog::probe_plan::{PlannedHost, ProbePlan, ProbePlanner};
pub use crate::catalog::probe_schedule::{PortProbe, ProbeSchedule};
pub use crate::catalog::registry_host::{keep_own_node, own_node};
pub use crate::catalog::remote_services::{RemoteServices, used_part};
pub use crate::catalog::silent_host::{ON_EPHEMERAL_HOST, SilentHost, is_on_loopback};
use crate::catalog::{CatalogHost, HostServices, ServiceEntry};
pub use crate::dns_handle::DnsHandle;
pub use crate::encoding::{check_services, size_of_services};
pub use crate::instances::{has_passing_instance, withheld_services};
pub use crate::proxy_handle::{
    GuardState, MissingRecords, ProxyHandle, RouteState, RouteVerdict, is_server_name_of,
};
pub use crate::readable_routes::readable_routes;
pub use crate::route_content::{RouteContent, RouteExtension, describe_target};
pub use crate::route_guard::{ConfigVersion, Guard};
pub use crate::route_history::{
    FormerRoute, HostRecords, Moment, NameHistory, RouteHistory, RouteUse, UseRecord,
};
pub use crate::services_size::ServicesSize;

/// Sets the [dead ports](PortProbes::dead_ports) of a host that was not read from a view.
pub fn set_dead_ports(host: &mut CatalogHost, ports: BTreeSet<SocketAddr>) {
    host.dead_ports = ports;
}

/// Whether an HTTP, gRPC or TCP check of an instance connects to its port.
pub fn checks_port_of(services: &HostServices, entry: &ServiceEntry) -> bool {
    services.checks_port_of(entry)
}

/// The IP addresses of an instance, if its host has this name and these addresses.
pub fn addresses_of(entry: &ServiceEntry, host: &NodeName, of_host: &[IpAddr]) -> Vec<IpAddr> {
    entry.addresses(host, of_host)
}
