//! A DNS name: the records that members contribute to it, and the record sets in answers.

use std::collections::BTreeSet;
use std::sync::Arc;

use domain::base::iana::Rtype;
use hivemind_sections::catalog::nearest;
use hivemind_types::ids::NodeId;

use super::contributions::{Contribution, Contributions, Contributor, TypeSet};
use super::member_records::RecordSource;
use super::rrset::{Record, RrSet, RrSetBuilder};

/// The contributions to a name, and the record sets that result from them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct NameEntry {
    contributions: Contributions,
    /// Sorted by record type.
    record_sets: Box<[RrSet]>,
    /// Members whose records are not active because they conflict with others, each with the member
    /// whose records are.
    conflicts: Box<[(NodeId, NodeId)]>,
    oversized: bool,
    is_service: bool,
    /// The record sets of the instances in the nearest site. `None` if all answered instances are
    /// in one site.
    near: Option<Arc<NameEntry>>,
}

impl NameEntry {
    /// Adds or replaces a contribution. Call [`update_sets`](Self::update_sets) afterwards.
    pub(crate) fn put(&mut self, contribution: Contribution) {
        self.contributions.put(contribution);
    }

    /// Removes a contribution. Call [`update_sets`](Self::update_sets) afterwards.
    pub(crate) fn remove(&mut self, contributor: Contributor) {
        self.contributions.remove(contributor);
    }

    /// The silent hosts that have kept instances at this name.
    pub(crate) fn silent_hosts(&self) -> impl Iterator<Item = NodeId> {
        let contributors = self
            .contributions
            .iter()
            .map(|contribution| contribution.contributor);
        contributors
            .filter(|contributor| matches!(contributor.source, RecordSource::KeptService(_)))
            .map(|contributor| contributor.node)
    }

    /// Whether this is a name of a service, and answers have its kept instances from this source.
    pub(crate) fn serves_kept(&self, source: RecordSource) -> bool {
        let has_instances = TypeSet::of_type(Rtype::SRV).is_subset_of(self.contributions.types());
        has_instances
            && matches!(source, RecordSource::KeptService(health_rank) if self.contributions.serves(health_rank))
    }

    /// Whether there are no contributions.
    pub(crate) fn is_empty(&self) -> bool {
        self.contributions.first().is_none()
    }

    /// Computes the record sets and conflicts from the contributions. If one of them is a CNAME,
    /// others with different data are not active.
    pub(crate) fn update_sets(&mut self) {
        let Some(first) = self.contributions.first() else {
            *self = NameEntry::default();
            return;
        };
        let cname = exclusive_cname(first);
        let winner = first.contributor.node;
        // A name with the addresses or the PTR record of hosts belongs to these hosts.
        let hosts = self
            .contributions
            .iter()
            .map(|other| other.contributor)
            .take_while(|other| other.source == RecordSource::Host);
        let owners: BTreeSet<NodeId> = hosts.map(|host| host.node).collect();
        let has_conflict = |other: &&Contribution| {
            exclusive_cname(other) != cname
                || !(owners.is_empty() || owners.contains(&other.contributor.node))
        };
        // An instance meets a host only at the name of their common address, where both have the
        // same record.
        let losers = self
            .contributions
            .iter()
            .filter(has_conflict)
            .filter(|other| !other.is_instance());
        let losers = losers.filter(|other| other.contributor.source != RecordSource::SilentHost);
        let conflicts = match self.contributions.has_cname() || !owners.is_empty() {
            true => losers
                .map(|other| (other.contributor.node, winner))
                .collect(),
            false => Box::default(),
        };
        let is_active = |contribution: &&Contribution| {
            !has_conflict(contribution)
                && (self.contributions.serves(contribution.health_rank)
                    || !contribution.is_instance())
        };
        let active = || self.contributions.iter().filter(is_active);
        // The addresses of several hosts at one name are alternatives, like the instances of a
        // service. Other records are not.
        let best_addresses = [Rtype::A, Rtype::AAAA].map(|rtype| {
            let with_type = active()
                .take_while(|other| !other.is_instance())
                .filter(|other| TypeSet::of_type(rtype).is_subset_of(other.types));
            (rtype, with_type.map(|other| other.health_rank).min())
        });
        let uses_host_names = self.contributions.has_cname() && !has_address(active());
        let is_used = |contribution: &Contribution, record: &Record| {
            if record.rtype == Rtype::CNAME && contribution.is_instance() {
                return uses_host_names;
            }
            !owners.is_empty()
                || best_addresses.iter().all(|(of, best)| {
                    *of != record.rtype || best.is_none_or(|best| contribution.health_rank == best)
                })
        };
        let builders = collect_records(active(), self.contributions.types(), is_used);
        self.oversized = builders.iter().any(RrSetBuilder::is_full);
        self.record_sets = builders.into_iter().map(RrSetBuilder::finish).collect();
        self.conflicts = conflicts;
        self.is_service = first.is_instance();
        self.near = if self.is_service && self.contributions.has_distant() {
            self.nearest_of(active().collect())
        } else {
            None
        };
    }

    fn nearest_of(&self, active: Vec<&Contribution>) -> Option<Arc<NameEntry>> {
        let count = active.len();
        let near = nearest(active, |instance| instance.distance.clone());
        if near.len() == count {
            return None;
        }
        let uses_host_names = !has_address(near.iter().copied());
        let is_used =
            |_: &Contribution, record: &Record| record.rtype != Rtype::CNAME || uses_host_names;
        let builders = collect_records(near.iter().copied(), self.contributions.types(), is_used);
        let record_sets = builders.into_iter().map(RrSetBuilder::finish).collect();
        Some(Arc::new(NameEntry {
            record_sets,
            is_service: true,
            ..NameEntry::default()
        }))
    }

    /// The answers for the same service below `near`.
    pub(crate) fn near(&self) -> &NameEntry {
        self.near.as_deref().unwrap_or(self)
    }

    /// The record set of one type.
    pub(crate) fn set(&self, rtype: Rtype) -> Option<&RrSet> {
        self.record_sets.iter().find(|set| set.rtype() == rtype)
    }

    /// Whether this is the name of a service. Then each record belongs to one of its instances.
    pub(crate) fn is_service(&self) -> bool {
        self.is_service
    }

    /// The host names of a service's instances, as CNAME records. `None` if an instance has an IP
    /// address.
    pub(crate) fn host_names(&self) -> Option<&RrSet> {
        if self.is_service {
            self.set(Rtype::CNAME)
        } else {
            None
        }
    }

    /// Whether this is the name of a member of the cluster.
    pub(crate) fn is_member(&self) -> bool {
        self.contributions.first().is_some_and(|first| {
            first.contributor.source == RecordSource::Host && !first.contributor.node.is_outside()
        })
    }

    /// All record sets, sorted by type.
    pub(crate) fn record_sets(&self) -> &[RrSet] {
        &self.record_sets
    }

    /// Members whose records are not active because they conflict with others, each with the member
    /// whose records are.
    pub(crate) fn conflicts(&self) -> &[(NodeId, NodeId)] {
        &self.conflicts
    }

    /// Whether records are omitted because the set would not fit into a DNS message.
    pub(crate) fn is_oversized(&self) -> bool {
        self.oversized
    }
}

/// A CNAME that no other record may stand beside. The CNAME of a service instance only takes the
/// place of its addresses.
fn exclusive_cname(contribution: &Contribution) -> Option<&[u8]> {
    if contribution.is_instance() {
        return None;
    }
    contribution.cname()
}

/// Whether one of the instances has an IP address.
fn has_address<'c>(mut instances: impl Iterator<Item = &'c Contribution>) -> bool {
    instances.any(|instance| {
        [Rtype::A, Rtype::AAAA]
            .into_iter()
            .any(|rtype| TypeSet::of_type(rtype).is_subset_of(instance.types))
    })
}

/// Groups records by type. `types` contains all types that occur, so that this can stop when every
/// set is full.
fn collect_records<'c>(
    contributions: impl Iterator<Item = &'c Contribution>,
    types: TypeSet,
    is_used: impl Fn(&Contribution, &Record) -> bool,
) -> Vec<RrSetBuilder<'c>> {
    let mut record_sets: Vec<RrSetBuilder<'c>> = Vec::new();
    let mut full_types = TypeSet::default();
    for contribution in contributions {
        if types.is_subset_of(full_types) {
            break;
        }
        if contribution.types.is_subset_of(full_types) {
            continue;
        }
        for record in contribution
            .records
            .iter()
            .filter(|record| is_used(contribution, record))
        {
            let at = record_sets
                .iter()
                .position(|set| set.rtype() == record.rtype)
                .unwrap_or_else(|| {
                    record_sets.push(RrSetBuilder::new(record.rtype));
                    record_sets.len() - 1
                });
            record_sets[at].add(record);
            let types = TypeSet::of_type(record.rtype);
            if record_sets[at].is_full() && types.is_single_type() {
                full_types = full_types.union(types);
            }
        }
    }
    record_sets.sort_unstable_by_key(|set| set.rtype().to_int());
    record_sets
}
