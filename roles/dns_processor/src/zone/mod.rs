//! The zone: all names that a DNS server answers for, computed from what the members publish.
//!
//! A [`Zone`] is an immutable value. An [edit](Zone::edit) creates the next one, which shares all
//! unchanged data, so that its cost depends on the size of the change. The result does not depend
//! on the order in which configs arrive.

mod consul_names;
mod contributions;
mod edit;
mod host_entry;
mod input;
mod last_valid;
mod member_records;
mod name_entry;
mod rejected_data;
mod reverse_names;
mod rrset;
mod service_records;
mod settings;
mod silent_entry;

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_sections::{DnsSection, HostSection, Section, ServiceSection};
use hivemind_types::ids::{NodeId, NodeName, SectionKind};
use imbl::{OrdMap, OrdSet};

use crate::dns_name::{DnsName, NameKey};
use host_entry::HostEntry;
use silent_entry::SilentEntry;

pub use edit::ZoneEdit;
pub(crate) use input::HostContext;
pub use input::{NameServer, PublishedHost};
pub use last_valid::LastValidSections;
pub(crate) use name_entry::NameEntry;
pub use rejected_data::{RejectReason, RejectedData};
pub(crate) use rrset::{RECORD_HEADER, RrSet};
pub use settings::{DEFAULT_ZONE, SettingsError, ZoneSettings};

/// All names that a DNS server answers for, with their records. Cheap to clone.
#[derive(Clone, Debug, PartialEq)]
pub struct Zone {
    settings: Arc<ZoneSettings>,
    complete: bool,
    index: u64,
    /// The sum of the config versions of all hosts.
    seqs: u64,
    /// The primary name server in the SOA records.
    primary: DnsName,
    hosts: OrdMap<NodeId, Arc<HostEntry>>,
    silent_hosts: OrdMap<NodeId, Arc<SilentEntry>>,
    /// Those of them with an instance in any answer.
    served_silent_hosts: OrdSet<NodeId>,
    /// The host with each name. A host that joins again with a new id inherits its last valid
    /// sections.
    node_by_name: OrdMap<NodeName, NodeId>,
    /// Last valid sections from before a restart, of hosts whose config has not arrived yet.
    restored_hosts: OrdMap<NodeName, Arc<HostEntry>>,
    servers: OrdMap<NodeId, Arc<NameServer>>,
    /// The hosts that a zone of Consul lists as voters.
    voters: OrdSet<NodeId>,
    names: OrdMap<NameKey, Arc<NameEntry>>,
    /// The invalid sections, by host and kind.
    rejected_sections: OrdMap<(NodeId, SectionKind), RejectedData>,
    /// Members whose records at a name are not active, each with the member whose records are.
    conflicts: OrdMap<(NodeId, NameKey), NodeId>,
    /// Names whose records do not all fit into a DNS message.
    oversized: OrdMap<NameKey, ()>,
    /// Hosts that are up and have services, but no address.
    without_address: OrdMap<NodeId, NodeName>,
}

impl Zone {
    /// Creates the zone of a cluster without members. It is not [complete](Self::is_complete).
    pub fn new(settings: ZoneSettings) -> Self {
        let primary = primary_of(&settings, &OrdMap::new());
        Zone {
            settings: Arc::new(settings),
            complete: false,
            index: 0,
            seqs: 0,
            primary,
            hosts: OrdMap::new(),
            silent_hosts: OrdMap::new(),
            served_silent_hosts: OrdSet::new(),
            node_by_name: OrdMap::new(),
            restored_hosts: OrdMap::new(),
            servers: OrdMap::new(),
            voters: OrdSet::new(),
            names: OrdMap::new(),
            rejected_sections: OrdMap::new(),
            conflicts: OrdMap::new(),
            oversized: OrdMap::new(),
            without_address: OrdMap::new(),
        }
    }

    /// Adds the last valid sections from before a restart. They become active for hosts whose
    /// published sections are invalid.
    #[must_use]
    pub fn with_last_valid(mut self, last_valid_sections: &[LastValidSections]) -> Self {
        for host in last_valid_sections {
            self.restored_hosts.insert(
                host.name.clone(),
                Arc::new(host.to_host_entry(&self.settings)),
            );
        }
        self
    }

    /// The active sections of hosts that have published invalid ones since. They must be stored for
    /// the next start, since no other node has them. Usually there are none.
    pub fn last_valid_sections(&self) -> Vec<LastValidSections> {
        let hosts_with_errors: BTreeSet<NodeId> = self
            .rejected_sections
            .keys()
            .map(|(node, _)| *node)
            .collect();
        let hosts = hosts_with_errors.into_iter().filter_map(|node| {
            let kinds = self.rejected_kinds(node).map(|(_, kind)| kind);
            self.hosts.get(&node)?.last_valid_sections(kinds)
        });
        if self.complete {
            return hosts.collect();
        }
        // A host whose config has not arrived yet may still need its restored sections.
        let awaited = self.restored_hosts.values();
        let kinds = [
            HostSection::kind(),
            ServiceSection::kind(),
            DnsSection::kind(),
        ];
        hosts
            .chain(awaited.filter_map(|host| host.last_valid_sections(kinds.iter())))
            .collect()
    }

    fn rejected_kinds(&self, node: NodeId) -> impl Iterator<Item = &(NodeId, SectionKind)> {
        self.rejected_sections
            .range((node, smallest_kind())..)
            .map(|(key, _)| key)
            .take_while(move |key| key.0 == node)
    }

    /// Starts a change. [`ZoneEdit::finish`] returns the new zone; this one stays the same.
    pub fn edit(&self) -> ZoneEdit {
        ZoneEdit::new(self.clone())
    }

    /// The settings of this zone.
    pub fn settings(&self) -> &ZoneSettings {
        &self.settings
    }

    /// Whether the configs of all hosts have arrived. Until then, queries for unknown names get
    /// SERVFAIL: the name may still arrive.
    pub fn is_complete(&self) -> bool {
        self.complete
    }

    /// The number of hosts.
    pub fn hosts(&self) -> usize {
        self.hosts.len()
    }

    /// The number of names with records.
    pub fn names(&self) -> usize {
        self.names.len()
    }

    /// The serial number in the SOA records. It grows with each event and with each config, and is
    /// the same on all servers with the same state. The lower 20 bits are for configs; the number
    /// wraps around (RFC 1982). Reachability has no influence.
    pub fn serial(&self) -> u32 {
        const SEQ_BITS: u32 = 20;
        ((self.index << SEQ_BITS) | (self.seqs & ((1 << SEQ_BITS) - 1))) as u32
    }

    /// All published data that is not active, by host.
    pub fn rejected(&self) -> Vec<RejectedData> {
        let conflicts = self.conflicts.iter().filter_map(|((loser, key), winner)| {
            let host = self.hosts.get(loser)?;
            let winner_name = self.name_of(*winner)?.clone();
            let reason = RejectReason::Conflict {
                name: key.name(),
                winner: *winner,
                winner_name,
            };
            Some(RejectedData {
                host: *loser,
                name: host.name.clone(),
                seq: host.seq,
                kind: DnsSection::kind(),
                reason,
            })
        });
        let mut all: Vec<_> = self
            .rejected_sections
            .values()
            .cloned()
            .chain(conflicts)
            .collect();
        all.sort_by_cached_key(|rejected| rejected.host);
        all
    }

    /// Names with more records of one type than fit into a DNS message. Answers contain the records
    /// of the members that joined first.
    pub fn oversized(&self) -> impl Iterator<Item = DnsName> {
        self.oversized.keys().map(NameKey::name)
    }

    /// The hosts that are up and have services, but no address.
    pub fn hosts_without_address(&self) -> impl Iterator<Item = &NodeName> {
        self.without_address.values()
    }

    /// The ids of all hosts and name servers in the zone.
    pub(crate) fn members(&self) -> impl Iterator<Item = NodeId> {
        self.hosts
            .keys()
            .chain(self.silent_hosts.keys())
            .chain(self.servers.keys())
            .copied()
    }

    /// The hosts that a zone of Consul lists as voters.
    pub(crate) fn voters(&self) -> &OrdSet<NodeId> {
        &self.voters
    }

    fn name_of(&self, node: NodeId) -> Option<&NodeName> {
        let host = self.hosts.get(&node).map(|host| &host.name);
        host.or_else(|| self.servers.get(&node).map(|server| &server.name))
    }

    fn host_named(&self, name: &NodeName) -> Option<&HostEntry> {
        self.node_by_name
            .get(name)
            .and_then(|node| self.hosts.get(node))
            .map(|host| &**host)
    }

    pub(crate) fn primary(&self) -> &DnsName {
        &self.primary
    }

    /// The records at a name. Hosts can publish names below `near` too, and these have priority.
    pub(crate) fn lookup(&self, key: &[u8]) -> Option<&NameEntry> {
        if let Some(entry) = self.names.get(key) {
            return Some(entry);
        }
        if let Some(service) = self.settings.service_key_of_near(key) {
            return self.names.get(service.as_slice()).map(|entry| entry.near());
        }
        let (apex, relative) = self.settings.split_in_consul_zone(key)?;
        let entry_at = |key: Vec<u8>| self.names.get(key.as_slice()).map(|entry| &**entry);
        match consul_names::service_key_of_short_name(apex, relative) {
            Some(service) => entry_at(service),
            None => consul_names::host_keys_of_node(apex, relative)
                .into_iter()
                .filter_map(entry_at)
                .find(|entry| entry.is_member()),
        }
    }

    /// Whether there are names below this one. Then the name exists, even without records (RFC
    /// 8020).
    pub(crate) fn has_below(&self, key: &[u8]) -> bool {
        let has_below = |key: &[u8]| {
            self.names
                .get_next(key)
                .is_some_and(|(next, _)| next.as_slice().starts_with(key))
        };
        let of_short_name = || {
            let (apex, relative) = self.settings.split_in_consul_zone(key)?;
            consul_names::service_key_of_short_name(apex, relative)
        };
        has_below(key)
            || self
                .settings
                .service_key_of_near(key)
                .or_else(of_short_name)
                .is_some_and(|service| has_below(&service))
    }
}

/// The name of the primary name server, which is the member that joined first.
fn primary_of(settings: &ZoneSettings, servers: &OrdMap<NodeId, Arc<NameServer>>) -> DnsName {
    match servers
        .iter()
        .min_by_key(|(node, server)| (server.joined, **node))
    {
        Some((_, server)) => member_records::server_name(settings, &server.name),
        None => settings
            .cluster()
            .child("ns")
            .expect("the cluster's zone leaves room for a short label"),
    }
}

/// The first section kind in sort order.
fn smallest_kind() -> SectionKind {
    SectionKind::new("-").expect("'-' is a valid kind")
}
