//! The roles of simulated nodes: hosts publish sections; subscribers run the product's DNS role and
//! keep a directory of active configs, which the checkers compare.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;

use hivemind_core::ids::{Digest256, NodeId, NodeName, SectionKind, Seq};
use hivemind_core::role::{
    AnyDesiredState, InstalledRole, Role, RoleEvent, RoleRequests, RoleSpec,
};
use hivemind_core::view::{View, ViewChanges};
use hivemind_core::wire::host_config::Section;
use hivemind_core::wire::region::RegionName;
use hivemind_dns_processor::answer::{self, Code, Outcome, Transport};
use hivemind_dns_processor::role::DnsProcessor;
pub use hivemind_dns_processor::zone::{RejectedData, Zone, ZoneSettings};
use hivemind_sections::catalog::{CheckSpec, HostServices, ServiceEntry};
use hivemind_sections::{
    DnsRecord, DnsSection, Health, HealthStatus, HostSection, RecordData, Section as Content,
    Service, ServiceSection,
};
use imbl::OrdMap;

/// The section kinds that simulated hosts publish and simulated subscribers read.
pub const SECTION_KINDS: [&str; 3] = ["host", "service", "dns"];

/// The number of services among which the hosts are divided.
const SERVICES: u32 = 8;

/// The active config of one host.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ActiveConfig {
    /// Node id of the member that owns the name.
    pub node: NodeId,
    /// Sequence number of the active config.
    pub seq: Seq,
    /// Hash of its content.
    pub hash: Digest256,
}

/// The active config of each host on one subscriber. Clones share structure.
pub type ConfigDirectory = OrdMap<NodeName, ActiveConfig>;

/// Returns the section kind with this name.
pub fn section_kind(name: &str) -> SectionKind {
    SectionKind::new(name).expect("the kinds in this program are valid")
}

fn section_kinds() -> Vec<SectionKind> {
    SECTION_KINDS
        .iter()
        .map(|name| section_kind(name))
        .collect()
}

/// A subscriber's first role: keeps a directory of all hosts with an active config, updated
/// incrementally.
#[derive(Debug)]
pub struct DirectoryRole;

impl Role for DirectoryRole {
    type Desired = ConfigDirectory;

    fn spec(&self) -> RoleSpec {
        RoleSpec {
            name: section_kind("directory"),
            requires: vec![section_kind("host")],
            bootstraps_from: vec![section_kind("directory")],
            publishes: Vec::new(),
            subscribes: section_kinds(),
        }
    }

    fn desired(&self, view: &View) -> ConfigDirectory {
        view.cluster_state
            .members()
            .iter()
            .filter_map(|(&node, member)| directory_entry(view, &member.name, node))
            .collect()
    }

    fn update(
        &self,
        view: &View,
        changed: &ViewChanges,
        last: &ConfigDirectory,
    ) -> ConfigDirectory {
        if changed.everything {
            return self.desired(view);
        }
        let mut directory = last.clone();
        // Remove the names of members that left, unless another member owns the name now.
        if changed
            .members
            .iter()
            .any(|node| view.cluster_state.member(*node).is_none())
        {
            let gone: Vec<NodeName> = directory
                .keys()
                .filter(|name| view.cluster_state.member_by_name(name).is_none())
                .cloned()
                .collect();
            for name in &gone {
                directory.remove(name);
            }
        }
        for &node in changed.members.iter().chain(&changed.configs) {
            let Some(member) = view.cluster_state.member(node) else {
                continue;
            };
            match directory_entry(view, &member.name, node) {
                Some((name, config)) => directory.insert(name, config),
                None => directory.remove(&member.name),
            };
        }
        directory
    }
}

fn directory_entry(
    view: &View,
    member: &NodeName,
    node: NodeId,
) -> Option<(NodeName, ActiveConfig)> {
    let config = view.configs.get(&node)?;
    Some((
        member.clone(),
        ActiveConfig {
            node,
            seq: config.config.seq,
            hash: config.config.content_hash(),
        },
    ))
}

/// A host's role: publishes its sections whenever the node becomes a member.
#[derive(Debug)]
pub struct PublisherRole {
    sections: Arc<Vec<Section>>,
}

impl PublisherRole {
    /// Creates the role of a host that publishes `sections`.
    pub fn new(sections: Arc<Vec<Section>>) -> Self {
        PublisherRole { sections }
    }
}

impl Role for PublisherRole {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        RoleSpec {
            name: section_kind("host"),
            requires: Vec::new(),
            bootstraps_from: Vec::new(),
            publishes: section_kinds(),
            subscribes: Vec::new(),
        }
    }

    fn desired(&self, _view: &View) {}

    fn on_event(&mut self, event: RoleEvent<'_>, _view: &View, requests: &mut RoleRequests) {
        match event {
            RoleEvent::Member if !self.sections.is_empty() => {
                requests.publish(self.sections.iter().cloned())
            }
            RoleEvent::Member | RoleEvent::Event(_) => {}
        }
    }
}

/// Returns version `version` of what host `number` publishes: an address, a service and a DNS
/// record.
pub fn host_sections(number: u32, version: u32) -> Vec<Section> {
    let address = HostSection {
        addresses: vec![host_address(number)],
    };
    let port = 1024 + (version % 60_000) as u16;
    let service =
        Service::new(&format!("service{}", number % SERVICES), port).tag(&format!("v{version}"));
    let text = RecordData::Txt(vec![format!("version {version}").into_bytes()]);
    let record = DnsRecord {
        name: format!("host{number}.txt.hive."),
        ttl: 60,
        data: text,
    };
    vec![
        encoded(&DnsSection {
            records: vec![record],
        }),
        encoded(&address),
        encoded(&ServiceSection {
            services: vec![service],
        }),
    ]
}

/// Returns the address that host `number` publishes.
pub fn host_address(number: u32) -> IpAddr {
    let [_, high, mid, low] = number.to_be_bytes();
    IpAddr::V4(Ipv4Addr::new(10, high, mid, low))
}

/// Like [`host_sections`], with three instances that pass a TCP check. Readers can probe their ports.
pub fn checked_sections(number: u32) -> Vec<Section> {
    let passing = Health {
        status: HealthStatus::Passing,
        output: String::new(),
    };
    let mut check = CheckSpec::default().state(String::new(), passing);
    check.kind = "tcp".to_owned();
    let instance = |port| {
        let mut entry = ServiceEntry::new(&format!("service{}", number % SERVICES), port);
        entry.checks.insert("check".to_owned(), check.clone());
        entry
    };
    vec![
        encoded(&HostSection {
            addresses: vec![host_address(number)],
        }),
        encoded(&HostServices::new((8000..8003).map(instance).collect())),
    ]
}

fn encoded<S: Content>(content: &S) -> Section {
    Section {
        kind: S::kind(),
        body: content.encode().into(),
    }
}

/// Returns the roles of a subscriber.
pub fn subscriber_roles() -> Vec<InstalledRole> {
    let settings = ZoneSettings::new(&["hive."]).expect("the zone name in this program is valid");
    vec![
        InstalledRole::new(DirectoryRole),
        InstalledRole::new(DnsProcessor::new(settings)),
    ]
}

/// The desired state of one of a subscriber's roles.
#[derive(Clone, Copy, Debug)]
pub enum SubscriberOutput<'a> {
    /// The directory of active configs.
    Directory(&'a ConfigDirectory),
    /// The DNS zone.
    Zone(&'a Zone),
}

impl<'a> SubscriberOutput<'a> {
    /// Reads the desired state of a subscriber's role.
    pub fn from_desired(desired: &'a AnyDesiredState) -> Option<Self> {
        desired
            .downcast_ref()
            .map(SubscriberOutput::Directory)
            .or_else(|| desired.downcast_ref().map(SubscriberOutput::Zone))
    }
}

/// RFC 1035 section 4.1: a header with one question; the question; type A, class IN.
fn address_query(labels: [&str; 3]) -> Vec<u8> {
    let mut query = vec![0, 1, 0, 0, 0, 1, 0, 0, 0, 0, 0, 0];
    for label in labels {
        query.push(u8::try_from(label.len()).expect("a label has at most 63 octets"));
        query.extend(label.as_bytes());
    }
    query.extend([0, 0, 1, 0, 1]);
    query
}

/// Returns the addresses in the DNS answers for all services.
pub fn served_addresses(zone: &Zone) -> BTreeSet<IpAddr> {
    let mut addresses = BTreeSet::new();
    for number in 0..SERVICES {
        let query = address_query([&format!("service{number}"), "service", "hive"]);
        let mut response = Vec::new();
        answer::answer(zone, &query, Transport::Tcp, &mut response);
        let count = u16::from_be_bytes([response[6], response[7]]);
        // The records follow the question. Each has 16 bytes, and ends with its address.
        let (records, _) = response[query.len()..].as_chunks::<16>();
        for &[.., a, b, c, d] in &records[..count.into()] {
            addresses.insert(IpAddr::from([a, b, c, d]));
        }
    }
    addresses
}

/// Returns whether DNS has an address for a host. Sends a real query packet, as a resolver would.
pub fn resolves(zone: &Zone, host: &NodeName) -> bool {
    let query = address_query([host.as_str(), "node", "hive"]);
    let outcome = answer::answer(zone, &query, Transport::Tcp, &mut Vec::new());
    matches!(
        outcome,
        Outcome::Responded {
            code: Code::Answer,
            ..
        }
    )
}

/// The region of the scenario `region`.
pub fn region_name() -> RegionName {
    RegionName::new("eu").expect("a valid name")
}

/// The role of a host that can become a voter of [`region_name`].
#[derive(Debug)]
pub struct RegionRole;

impl Role for RegionRole {
    type Desired = ();

    fn spec(&self) -> RoleSpec {
        RoleSpec::new(region_name().role().as_str())
    }

    fn desired(&self, _view: &View) {}
}

/// Returns the roles of a host that takes part in a region.
pub fn region_host_roles() -> Vec<InstalledRole> {
    vec![InstalledRole::new(RegionRole)]
}

/// Returns the roles of a host. Its sections arrive later as publish requests, like those of a real
/// host file.
pub fn host_roles() -> Vec<InstalledRole> {
    vec![InstalledRole::new(PublisherRole::new(Arc::default()))]
}
