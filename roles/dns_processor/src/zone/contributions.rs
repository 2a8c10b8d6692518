//! The records that members contribute to one name, in order of priority.

use std::sync::Arc;

use domain::base::iana::Rtype;
use hivemind_sections::catalog::Distance;
use hivemind_sections::{HealthRank, Tally};
use hivemind_types::ids::NodeId;
use imbl::OrdMap;

use super::member_records::RecordSource;
use super::rrset::Record;

/// Maximum number of contributions in a sorted vector. Most names have one, and a map needs more
/// memory.
const MAX_SORTED: usize = 32;

/// The origin of a contribution. Its order is the priority: the source first, then the member that
/// joined earlier, then the smaller id. The time of arrival has no influence.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Contributor {
    pub(crate) source: RecordSource,
    pub(crate) joined: u64,
    pub(crate) node: NodeId,
}

/// A set of record types, one bit per type. It allows skipping a contribution without reading its
/// records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct TypeSet(u8);

impl TypeSet {
    const BITS: usize = 8;
    /// The set that contains only CNAME.
    pub(crate) const CNAME: TypeSet = TypeSet(1);

    /// The set that contains one type. Rare types share a bit.
    pub(crate) fn of_type(rtype: Rtype) -> Self {
        match rtype {
            Rtype::CNAME => TypeSet::CNAME,
            Rtype::A => TypeSet(1 << 1),
            Rtype::AAAA => TypeSet(1 << 2),
            Rtype::SRV => TypeSet(1 << 3),
            Rtype::PTR => TypeSet(1 << 4),
            _ => TypeSet(1 << 7),
        }
    }

    /// Whether the set contains one type, not the bit that rare types share.
    pub(crate) fn is_single_type(self) -> bool {
        self.0 < 1 << (Self::BITS - 1)
    }

    fn bits(self) -> impl Iterator<Item = usize> {
        (0..Self::BITS).filter(move |bit| self.0 & (1 << bit) != 0)
    }

    pub(crate) fn union(self, other: TypeSet) -> Self {
        TypeSet(self.0 | other.0)
    }

    /// Whether `others` contains all types of this set.
    pub(crate) fn is_subset_of(self, others: TypeSet) -> bool {
        self.0 & !others.0 == 0
    }
}

/// The records that one member contributes to a name from one source.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Contribution {
    pub(crate) contributor: Contributor,
    pub(crate) health_rank: HealthRank,
    pub(crate) distance: Distance,
    pub(crate) types: TypeSet,
    pub(crate) records: Arc<[Record]>,
}

impl Contribution {
    pub(crate) fn new(
        contributor: Contributor,
        health_rank: HealthRank,
        records: Arc<[Record]>,
    ) -> Self {
        let types = records.iter().fold(TypeSet::default(), |types, record| {
            types.union(TypeSet::of_type(record.rtype))
        });
        Contribution {
            contributor,
            health_rank,
            distance: Distance::default(),
            types,
            records,
        }
    }

    /// The target of the CNAME, if there is one.
    pub(crate) fn cname(&self) -> Option<&[u8]> {
        if !TypeSet::CNAME.is_subset_of(self.types) {
            return None;
        }
        self.records
            .iter()
            .find(|record| record.rtype == Rtype::CNAME)
            .map(|record| &record.data[..])
    }

    /// Whether the records belong to a service instance.
    pub(crate) fn is_instance(&self) -> bool {
        matches!(
            self.contributor.source,
            RecordSource::Service(_) | RecordSource::KeptService(_)
        )
    }

    /// The number of instances that the records stand for. The name of an address has no SRV
    /// record.
    fn instance_count(&self) -> u32 {
        if !self.is_instance() {
            return 0;
        }
        self.records
            .iter()
            .filter(|record| record.rtype == Rtype::SRV)
            .count()
            .max(1) as u32
    }
}

/// All contributions to one name, with counters that avoid iterating over them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Contributions {
    storage: Storage,
    /// The number of contributions with each bit of [`TypeSet`].
    count_by_type: [u32; TypeSet::BITS],
    instances: Tally,
    /// The number of contributions from other sites.
    distant: u32,
}

/// The variant depends only on the number of contributions, so that equal contributions compare as
/// equal.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Storage {
    /// At most [`MAX_SORTED`] contributions.
    Sorted(Vec<Contribution>),
    /// More contributions, as for a service that many hosts run. Changing a persistent map does not
    /// copy all of them.
    Map(OrdMap<Contributor, Contribution>),
}

impl Default for Storage {
    fn default() -> Self {
        Storage::Sorted(Vec::new())
    }
}

impl Contributions {
    /// Adds a contribution. It replaces an earlier one of the same contributor.
    pub(crate) fn put(&mut self, contribution: Contribution) {
        self.remove(contribution.contributor);
        for bit in contribution.types.bits() {
            self.count_by_type[bit] += 1;
        }
        self.instances
            .add(contribution.health_rank, contribution.instance_count());
        self.distant += u32::from(contribution.distance.rank() > 0);
        match &mut self.storage {
            Storage::Sorted(sorted) => {
                let at =
                    sorted.partition_point(|other| other.contributor < contribution.contributor);
                sorted.reserve_exact(1);
                sorted.insert(at, contribution);
                if sorted.len() > MAX_SORTED {
                    self.storage = Storage::Map(
                        sorted
                            .drain(..)
                            .map(|contribution| (contribution.contributor, contribution))
                            .collect(),
                    );
                }
            }
            Storage::Map(map) => drop(map.insert(contribution.contributor, contribution)),
        }
    }

    /// Removes a contribution.
    pub(crate) fn remove(&mut self, contributor: Contributor) {
        let removed = match &mut self.storage {
            Storage::Sorted(sorted) => sorted
                .binary_search_by(|other| other.contributor.cmp(&contributor))
                .ok()
                .map(|at| sorted.remove(at)),
            Storage::Map(map) => map.remove(&contributor),
        };
        if let Some(contribution) = removed {
            for bit in contribution.types.bits() {
                self.count_by_type[bit] -= 1;
            }
            self.instances
                .remove(contribution.health_rank, contribution.instance_count());
            self.distant -= u32::from(contribution.distance.rank() > 0);
        }
        if let Storage::Map(map) = &self.storage
            && map.len() <= MAX_SORTED
        {
            self.storage = Storage::Sorted(map.values().cloned().collect());
        }
    }

    /// The contribution with the highest priority.
    pub(crate) fn first(&self) -> Option<&Contribution> {
        match &self.storage {
            Storage::Sorted(sorted) => sorted.first(),
            Storage::Map(map) => map.get_min().map(|(_, contribution)| contribution),
        }
    }

    /// Whether any contribution has a CNAME.
    pub(crate) fn has_cname(&self) -> bool {
        self.count_by_type[0] > 0
    }

    /// Whether any contribution comes from another site.
    pub(crate) fn has_distant(&self) -> bool {
        self.distant > 0
    }

    /// Whether answers have the service instances with this health rank.
    pub(crate) fn serves(&self, health_rank: HealthRank) -> bool {
        self.instances.serves(health_rank)
    }

    /// The record types of all contributions.
    pub(crate) fn types(&self) -> TypeSet {
        TypeSet(
            (0..TypeSet::BITS)
                .filter(|bit| self.count_by_type[*bit] > 0)
                .fold(0, |bits, bit| bits | 1 << bit),
        )
    }

    /// All contributions, by priority.
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Contribution> {
        let (sorted, map) = match &self.storage {
            Storage::Sorted(sorted) => (&sorted[..], None),
            Storage::Map(map) => (&[][..], Some(map)),
        };
        sorted
            .iter()
            .chain(map.into_iter().flat_map(|map| map.values()))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proptest::collection::vec;
    use proptest::prelude::{any, proptest};

    use super::*;

    fn contribution(number: u64, kind: u8, health_rank: u8) -> Contribution {
        let health_rank =
            [HealthRank::Healthy, HealthRank::Doubtful, HealthRank::Down][usize::from(health_rank)];
        let contributor = Contributor {
            source: [
                RecordSource::Host,
                RecordSource::Service(health_rank),
                RecordSource::KeptService(health_rank),
                RecordSource::Dns,
            ][usize::from(kind / 4 % 4)],
            joined: 100 - number,
            node: NodeId::new(1, number),
        };
        let rtype = [Rtype::A, Rtype::SRV, Rtype::CNAME, Rtype::TXT][usize::from(kind % 4)];
        Contribution::new(
            contributor,
            health_rank,
            Arc::from([Record::new(rtype, 5, [kind])]),
        )
    }

    proptest! {
        #[test]
        fn the_order_of_changes_does_not_matter(changes in vec((0..60u64, any::<u8>(), 0..3u8, 0..3u8), 0..200)) {
            let mut contributions = Contributions::default();
            let mut model = BTreeMap::new();
            for (number, kind, health_rank, change) in changes {
                let contribution = contribution(number, kind, health_rank);
                if change == 0 {
                    contributions.remove(contribution.contributor);
                    model.remove(&contribution.contributor);
                } else {
                    contributions.put(contribution.clone());
                    model.insert(contribution.contributor, contribution);
                }
            }
            let mut fresh = Contributions::default();
            model.values().rev().for_each(|contribution| fresh.put(contribution.clone()));
            assert_eq!(contributions, fresh);
            assert!(contributions.iter().eq(model.values()));
            assert_eq!(contributions.first(), model.values().next());
            assert_eq!(contributions.has_cname(), model.values().any(|contribution| contribution.cname().is_some()));
            let instances = model.values().filter(|contribution| contribution.is_instance());
            assert_eq!(contributions.instances, instances.map(|contribution| contribution.health_rank).collect());
        }
    }
}
