//! What the zone is computed from: the hosts and the name servers of the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, SocketAddr};

use bytes::Bytes;
use hivemind_sections::catalog::{OutsideNode, Placement, Readiness, ServiceEntry};
use hivemind_types::ids::{NodeName, SectionKind, Seq};

/// A member that publishes a config.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PublishedHost {
    /// The name of the member.
    pub name: NodeName,
    /// The position of its first join in the event log. In a conflict between two hosts, the
    /// records of the lower position are active.
    pub joined: u64,
    /// The version of its config.
    pub seq: Seq,
    /// The sections of its config, as published. Kinds that this role does not subscribe to are
    /// ignored.
    pub sections: BTreeMap<SectionKind, Bytes>,
    /// How suitable its services are for clients, apart from their health checks.
    pub readiness: Readiness,
}

/// What the view says about a host, besides what it publishes.
#[derive(Debug, Default)]
pub(crate) struct HostContext {
    pub(crate) placement: Placement,
    /// Whether it has joined again, maybe after a crash, and its new config has not arrived yet.
    pub(crate) has_old_results: bool,
    /// Its ports that accept no connection, if it is suspected.
    pub(crate) dead_ports: BTreeSet<SocketAddr>,
    /// The services that applications have registered for it.
    pub(crate) registered: Vec<ServiceEntry>,
    /// Its name and checks, if it is outside the cluster and has these.
    pub(crate) outside_node: Option<OutsideNode>,
    /// Whether the address of that node is unknown, because its entries disagree.
    pub(crate) is_disputed: bool,
    /// Its address for peers, if it is a voter, and a zone of Consul lists these.
    pub(crate) voter: Option<SocketAddr>,
    /// Its datacenter, if not all zones of Consul have it.
    pub(crate) datacenter: Option<String>,
}

/// A member that is a DNS server. It gets the name `<name>.ns.<cluster zone>` and an NS record in
/// every zone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NameServer {
    /// The name of the member.
    pub name: NodeName,
    /// The position of its first join in the event log. The lowest one is the primary in the SOA
    /// records.
    pub joined: u64,
    /// The addresses for DNS queries.
    pub addresses: Vec<IpAddr>,
}
