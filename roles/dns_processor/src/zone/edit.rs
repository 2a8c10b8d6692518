//! Changes of a zone.

use std::collections::BTreeSet;
use std::sync::Arc;

use hivemind_sections::HealthRank;
use hivemind_sections::catalog::{Distance, Readiness};
use hivemind_types::ids::NodeId;
use hivemind_types::view::View;

use super::contributions::{Contribution, Contributor};
use super::host_entry::HostEntry;
use super::member_records::{self, NameRecords, RecordSource};
use super::silent_entry::SilentEntry;
use super::{HostContext, NameServer, PublishedHost, Zone, primary_of};
use crate::dns_name::NameKey;

/// A change of a [`Zone`] that can include any number of members. [`finish`](Self::finish) computes
/// each affected name once.
pub struct ZoneEdit {
    zone: Zone,
    changed_names: BTreeSet<NameKey>,
}

impl ZoneEdit {
    pub(super) fn new(zone: Zone) -> Self {
        ZoneEdit {
            zone,
            changed_names: BTreeSet::new(),
        }
    }

    /// Sets what a host publishes. `None` removes the host.
    pub fn set_host(&mut self, node: NodeId, published: Option<PublishedHost>) {
        self.set_host_with(node, published, HostContext::default());
    }

    /// Like [`set_host`](Self::set_host), with the site and the registered services of the host.
    pub(crate) fn set_host_with(
        &mut self,
        node: NodeId,
        published: Option<PublishedHost>,
        context: HostContext,
    ) {
        let old = self.zone.hosts.get(&node).cloned();
        match context.voter {
            Some(_) => self.zone.voters.insert(node),
            None => self.zone.voters.remove(&node),
        };
        let (new, rejected) = match published {
            Some(published) => {
                let restored = self.zone.restored_hosts.remove(&published.name);
                let last = old
                    .as_deref()
                    .or_else(|| self.zone.host_named(&published.name))
                    .or(restored.as_deref());
                let (host, rejected) =
                    HostEntry::new(&self.zone.settings, node, published, context, last);
                (Some(Arc::new(host)), rejected)
            }
            None => (None, Vec::new()),
        };
        let stale: Vec<_> = self.zone.rejected_kinds(node).cloned().collect();
        for key in stale {
            self.zone.rejected_sections.remove(&key);
        }
        for rejected in rejected {
            self.zone
                .rejected_sections
                .insert((node, rejected.kind.clone()), rejected);
        }
        match new.as_ref().filter(|host| host.lacks_address()) {
            Some(host) => self.zone.without_address.insert(node, host.name.clone()),
            None => self.zone.without_address.remove(&node),
        };
        self.zone.seqs = self
            .zone
            .seqs
            .wrapping_sub(old.as_ref().map_or(0, |host| host.seq.0));
        self.zone.seqs = self
            .zone
            .seqs
            .wrapping_add(new.as_ref().map_or(0, |host| host.seq.0));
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

    /// Sets the instances that are kept on a host, if it is silent in this view.
    pub(crate) fn set_kept_instances(&mut self, view: &View, node: NodeId) {
        let new = SilentEntry::of(&self.zone.settings, view, node).map(Arc::new);
        let old = self.zone.silent_hosts.get(&node).cloned();
        if new == old {
            return;
        }
        self.set_silent_names(node, false);
        self.replace_records(
            node,
            old.as_deref().map(MemberRecords::of_kept),
            new.as_deref().map(MemberRecords::of_kept),
        );
        self.changed_names.extend(
            new.iter()
                .flat_map(|host| &host.instances)
                .map(|records| records.key.clone()),
        );
        match new {
            Some(host) => self.zone.silent_hosts.insert(node, host),
            None => self.zone.silent_hosts.remove(&node),
        };
    }

    /// A silent host has its own names exactly while clients get one of its instances. That also
    /// depends on the other hosts.
    fn update_silent_names(&mut self) {
        if self.zone.silent_hosts.is_empty() {
            return;
        }
        let changed = self
            .changed_names
            .iter()
            .filter_map(|key| self.zone.names.get(key));
        let nodes: BTreeSet<NodeId> = changed.flat_map(|entry| entry.silent_hosts()).collect();
        for node in nodes {
            let serves = |kept: &NameRecords| {
                self.zone
                    .names
                    .get(&kept.key)
                    .is_some_and(|entry| entry.serves_kept(kept.source))
            };
            let is_served = self
                .zone
                .silent_hosts
                .get(&node)
                .is_some_and(|host| host.instances.iter().any(serves));
            self.set_silent_names(node, is_served);
        }
    }

    fn set_silent_names(&mut self, node: NodeId, is_served: bool) {
        let Some(host) = self.zone.silent_hosts.get(&node).cloned() else {
            return;
        };
        let names = MemberRecords {
            names: &host.own_names,
            ..MemberRecords::of_kept(&host)
        };
        if is_served && self.zone.served_silent_hosts.insert(node).is_none() {
            self.replace_records(node, None, Some(names));
        } else if !is_served && self.zone.served_silent_hosts.remove(&node).is_some() {
            self.replace_records(node, Some(names), None);
        }
    }

    /// Sets a name server. `None` removes it.
    pub fn set_server(&mut self, node: NodeId, server: Option<NameServer>) {
        let old = self.zone.servers.get(&node).cloned();
        if old.as_deref() == server.as_ref() {
            return;
        }
        let records_of = |server: &NameServer| {
            let names = member_records::name_server_records(&self.zone.settings, server);
            (server.joined, names)
        };
        let before = old.as_deref().map(records_of);
        let after = server.as_ref().map(records_of);
        let distance = &Distance::default();
        self.replace_records(
            node,
            before.as_ref().map(|(joined, names)| MemberRecords {
                joined: *joined,
                readiness: Readiness::Ready,
                distance,
                names,
            }),
            after.as_ref().map(|(joined, names)| MemberRecords {
                joined: *joined,
                readiness: Readiness::Ready,
                distance,
                names,
            }),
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
    pub fn finish(mut self) -> Zone {
        self.update_silent_names();
        let ZoneEdit {
            mut zone,
            changed_names,
        } = self;
        for key in changed_names {
            let Some(entry) = zone.names.get_mut(&key) else {
                continue;
            };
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
    fn replace_records(
        &mut self,
        node: NodeId,
        before: Option<MemberRecords<'_>>,
        after: Option<MemberRecords<'_>>,
    ) {
        if let Some(before) = before {
            for old in before
                .names
                .iter()
                .filter(|old| !after.is_some_and(|after| after.contains(&before, old)))
            {
                if let Some(entry) = self.zone.names.get_mut(&old.key) {
                    Arc::make_mut(entry).remove(before.contributor(node, old.source));
                }
                self.changed_names.insert(old.key.clone());
            }
        }
        if let Some(after) = after {
            for new in after
                .names
                .iter()
                .filter(|new| !before.is_some_and(|before| before.contains(&after, new)))
            {
                let entry = self.zone.names.entry(new.key.clone()).or_default();
                let contribution = Contribution::new(
                    after.contributor(node, new.source),
                    after.health_rank(new.source),
                    new.records.clone(),
                );
                Arc::make_mut(entry).put(Contribution {
                    distance: after.distance.clone(),
                    ..contribution
                });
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
        MemberRecords {
            joined: host.joined,
            readiness: host.readiness,
            distance: &host.distance,
            names: &host.name_records,
        }
    }

    fn of_kept(host: &'a SilentEntry) -> Self {
        MemberRecords {
            joined: host.joined,
            readiness: Readiness::Down,
            distance: &host.distance,
            names: &host.instances,
        }
    }

    fn contributor(&self, node: NodeId, source: RecordSource) -> Contributor {
        Contributor {
            source,
            joined: self.joined,
            node,
        }
    }

    /// The health rank of records from this source. The names of the host itself do not depend on
    /// its state.
    fn health_rank(&self, source: RecordSource) -> HealthRank {
        match source {
            RecordSource::Service(health_rank) => health_rank.on_host(self.readiness),
            RecordSource::KeptService(health_rank) => health_rank,
            RecordSource::Dns | RecordSource::SilentHost => {
                HealthRank::Healthy.on_host(self.readiness)
            }
            RecordSource::NameServer | RecordSource::Host => HealthRank::Healthy,
        }
    }

    /// Whether these records include the `records` of `other`, with the same priority, health rank
    /// and distance.
    fn contains(&self, other: &MemberRecords<'_>, records: &NameRecords) -> bool {
        let same_rank = self.joined == other.joined
            && self.health_rank(records.source) == other.health_rank(records.source);
        let index = self
            .names
            .binary_search_by(|own| (&own.key, own.source).cmp(&(&records.key, records.source)));
        same_rank
            && self.distance == other.distance
            && index.is_ok_and(|index| self.names[index].records == records.records)
    }
}
