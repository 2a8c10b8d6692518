//! Changes of a zone.

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_sections::catalog::{Distance, Readiness};
use hivemind_types::ids::NodeId;

use super::contributions::{Contribution, Contributor};
use super::host_entry::HostEntry;
use super::member_records::{self, NameRecords, RecordSource};
use super::{HostContext, NameServer, PublishedHost, Zone, primary_of};
use crate::dns_name::NameKey;

/// A change of a [`Zone`] that can include any number of members. [`finish`](Self::finish) computes each affected name once.
pub struct ZoneEdit {
    zone: Zone,
    changed_names: BTreeSet<NameKey>,
}

impl ZoneEdit {
    pub(super) fn new(zone: Zone) -> Self {
        ZoneEdit { zone, changed_names: BTreeSet::new() }
    }

    /// Sets what a host publishes. `None` removes the host.
    pub fn set_host(&mut self, node: NodeId, published: Option<PublishedHost>) {
        self.set_host_with(node, published, HostContext::default());
    }

    /// Like [`set_host`](Self::set_host), with the site and the registered services of the host.
    pub(crate) fn set_host_with(&mut self, node: NodeId, published: Option<PublishedHost>, context: HostContext) {
        let old = self.zone.hosts.get(&node).cloned();
        match context.voter {
            Some(_) => self.zone.voters.insert(node),
            None => self.zone.voters.remove(&node),
        };
        let (new, rejected) = match published {
            Some(published) => {
                let restored = self.zone.restored_hosts.remove(&published.name);
                let last = old.as_deref().or_else(|| self.zone.host_named(&published.name)).or(restored.as_deref());
                let (host, rejected) = HostEntry::new(&self.zone.settings, node, published, context, last);
                (Some(Arc::new(host)), rejected)
            }
            None => (None, Vec::new()),
        };
        let stale: Vec<_> = self.zone.rejected_kinds(node).cloned().collect();
        for key in stale {
            self.zone.rejected_sections.remove(&key);
        }
        for rejected in rejected {
            self.zone.rejected_sections.insert((node, rejected.kind.clone()), rejected);
        }
        match new.as_ref().filter(|host| host.lacks_address()) {
            Some(host) => self.zone.without_address.insert(node, host.name.clone()),
            None => self.zone.without_address.remove(&node),
        };
        self.zone.seqs = self.zone.seqs.wrapping_sub(old.as_ref().map_or(0, |host| host.seq.0));
        self.zone.seqs = self.zone.seqs.wrapping_add(new.as_ref().map_or(0, |host| host.seq.0));
        let before = old.as_deref().map(MemberRecords::of_host);
        let after = new.as_deref().map(MemberRecords::of_host);
        self.replace_records(node, before, after);
        if let Some(old) = old.filter(|old| self.zone.node_by_name.get(&old.name) == Some(&node)) {
            self.zone.node_by_name.remove(&old.name);
        }
        match new {
            Some(host) => {
                self.zone.node_by_name.insert(host.name.clone(), node);
                self.zone.hosts.insert(node, host)
            }
            None => self.zone.hosts.remove(&node),
        };
    }

    /// Sets a name server. `None` removes it.
    pub fn set_server(&mut self, node: NodeId, server: Option<NameServer>) {
        let old = self.zone.servers.get(&node).cloned();
        if old.as_deref() == server.as_ref() {
            return;
        }
        let before = old.as_ref().map(|old| (old.joined, member_records::name_server_records(&self.zone.settings, old)));
        let after = server.as_ref().map(|new| (new.joined, member_records::name_server_records(&self.zone.settings, new)));
        let distance = &Distance::default();
        self.replace_records(
            node,
            before.as_ref().map(|(joined, names)| MemberRecords { joined: *joined, readiness: Readiness::Ready, distance, names }),
            after.as_ref().map(|(joined, names)| MemberRecords { joined: *joined, readiness: Readiness::Ready, distance, names }),
        );
        match server {
            Some(server) => self.zone.servers.insert(node, Arc::new(server)),
            None => self.zone.servers.remove(&node),
        };
        self.zone.primary = primary_of(&self.zone.settings, &self.zone.servers);
    }

    /// Sets the index of the last event, which is part of the [serial number](Zone::serial).
    pub fn set_index(&mut self, index: u64) {
        self.zone.index = index;
    }

    /// Sets whether the zone is [complete](Zone::is_complete).
    pub fn set_complete(&mut self, complete: bool) {
        self.zone.complete = complete;
    }

    /// Returns the new zone.
    pub fn finish(self) -> Zone {
        let ZoneEdit { mut zone, changed_names } = self;
        for key in changed_names {
            let Some(entry) = zone.names.get_mut(&key) else { continue };
            let entry = Arc::make_mut(entry);
            for (loser, _) in entry.conflicts() {
                zone.conflicts.remove(&(*loser, key.clone()));
            }
            entry.update_sets();
            for (loser, winner) in entry.conflicts() {
                zone.conflicts.insert((*loser, key.clone()), *winner);
            }
            match entry.is_oversized() {
                true => zone.oversized.insert(key.clone(), ()),
                false => zone.oversized.remove(&key),
            };
            if entry.is_empty() {
                zone.names.remove(&key);
            }
        }
        zone
    }

    /// Replaces the records of a member, and remembers the names that change.
    fn replace_records(&mut self, node: NodeId, before: Option<MemberRecords<'_>>, after: Option<MemberRecords<'_>>) {
        if let Some(before) = before {
            for old in before.names.iter().filter(|old| !after.is_some_and(|after| after.contains(&before, old))) {
                if let Some(entry) = self.zone.names.get_mut(&old.key) {
                    Arc::make_mut(entry).remove(before.contributor(node, old.source));
                }
                self.changed_names.insert(old.key.clone());
            }
        }
        if let Some(after) = after {
            for new in after.names.iter().filter(|new| !before.is_some_and(|before| before.contains(&after, new))) {
                let entry = self.zone.names.entry(new.key.clone()).or_default();
                let contribution = Contribution::new(after.contributor(node, new.source), after.readiness(new.source), new.records.clone());
                Arc::make_mut(entry).put(Contribution { distance: after.distance.clone(), ..contribution });
                self.changed_names.insert(new.key.clone());
            }
        }
    }
}

/// The records of a member, before or after a change.
#[derive(Clone, Copy)]
struct MemberRecords<'a> {
    joined: u64,
    readiness: Readiness,
    distance: &'a Distance,
    /// Sorted by name and source.
    names: &'a [NameRecords],
}

impl<'a> MemberRecords<'a> {
    fn of_host(host: &'a HostEntry) -> Self {
        MemberRecords { joined: host.joined, readiness: host.readiness, distance: &host.distance, names: &host.name_records }
    }

    fn contributor(&self, node: NodeId, source: RecordSource) -> Contributor {
        Contributor { source, joined: self.joined, node }
    }

    /// The readiness of records from this source. The names of the host itself do not depend on its state.
    fn readiness(&self, source: RecordSource) -> Readiness {
        match source {
            RecordSource::Service | RecordSource::Dns => self.readiness,
            RecordSource::FailingService => self.readiness.max(Readiness::Doubtful),
            RecordSource::NameServer | RecordSource::Host => Readiness::Ready,
        }
    }

    /// Whether these records include the `records` of `other`, with the same priority, readiness and distance.
    fn contains(&self, other: &MemberRecords<'_>, records: &NameRecords) -> bool {
        let same_rank = self.joined == other.joined && self.readiness(records.source) == other.readiness(records.source);
        let index = self.names.binary_search_by(|own| (&own.key, own.source).cmp(&(&records.key, records.source)));
        same_rank && self.distance == other.distance && index.is_ok_and(|index| self.names[index].records == records.records)
    }
}
