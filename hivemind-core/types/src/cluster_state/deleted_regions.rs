//! Remembers which regions operators have deleted. A host that returns much later then knows that
//! its replica is not needed.

use std::collections::BTreeSet;

use imbl::OrdMap;

use super::ClusterState;
use crate::ids::GroupId;
use crate::wire::region::{RegionInfo, RegionName};

/// The maximum number of names to remember. Replicas of regions that were deleted earlier are set
/// aside instead of deleted.
const MAX_NAMES: usize = 256;
/// The size of the entries that stand for deleted regions in an encoded state. No region has this
/// size.
const DELETED_SIZE: u8 = 0;

/// For each name, the last Raft group that any region had when the region of this name was deleted.
/// Empty until the feature `region-copies` is enabled.
///
/// The region `global` is never deleted. Its entry stands for the names that are not remembered:
/// any group up to this one may belong to a deleted region.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct DeletedRegions(OrdMap<RegionName, GroupId>);

impl DeletedRegions {
    /// Takes the deleted regions out of the encoded list of all regions. `None` if there are too
    /// many.
    pub(super) fn extract(encoded: &mut Vec<(GroupId, RegionInfo)>) -> Option<DeletedRegions> {
        let deleted = encoded.extract_if(.., |(_, region)| region.size == DELETED_SIZE);
        let deleted: OrdMap<RegionName, GroupId> =
            deleted.map(|(last, region)| (region.name, last)).collect();
        (deleted.len() <= MAX_NAMES).then_some(DeletedRegions(deleted))
    }
}

impl ClusterState {
    /// The regions in the encoding of a state: the existing ones, then the deleted ones.
    pub(super) fn encoded_regions(&self) -> Vec<(GroupId, RegionInfo)> {
        let deleted = |name: &RegionName| RegionInfo {
            name: name.clone(),
            size: DELETED_SIZE,
            voters: BTreeSet::new(),
            leaving: BTreeSet::new(),
            reported: BTreeSet::new(),
            has_started: false,
            recovered_from: None,
            follows_deletion: false,
        };
        let deleted = self
            .deleted_regions
            .0
            .iter()
            .map(|(name, last)| (*last, deleted(name)));
        self.regions.clone().into_iter().chain(deleted).collect()
    }

    pub(super) fn remember_deleted_region(&mut self, name: &RegionName) {
        if !self.keeps_region_history() {
            return;
        }
        let deleted = &mut self.deleted_regions.0;
        deleted.insert(name.clone(), self.last_region);
        if deleted.len() >= MAX_NAMES
            && let Some((oldest, last)) = deleted
                .clone()
                .into_iter()
                .filter(|(name, _)| !name.is_global())
                .min_by_key(|(_, last)| *last)
        {
            deleted.remove(&oldest);
            self.forget_deletions_through(last);
        }
    }

    /// The feature was enabled just now. The deletions before were not remembered.
    pub(super) fn begin_to_remember_deletions(&mut self) {
        if self.has_deleted_regions() {
            self.forget_deletions_through(self.last_region);
        }
    }

    fn forget_deletions_through(&mut self, last: GroupId) {
        let known = self.deleted_regions.0.entry(global()).or_insert(last);
        *known = last.max(*known);
    }

    /// Whether an operator may have deleted the region that had this name and Raft group, at a time
    /// of which the state has no record.
    pub fn may_be_deleted_region(&self, name: &RegionName, group: GroupId) -> bool {
        self.region(name).is_none()
            && self
                .deleted_regions
                .0
                .get(&global())
                .is_some_and(|last| group <= *last)
    }

    /// Whether an operator has certainly deleted the region that had this name and Raft group.
    pub fn is_deleted_region(&self, name: &RegionName, group: GroupId) -> bool {
        if self.regions.contains_key(&group) {
            return false;
        }
        // Within one generation, a group ends only if its region is deleted or recovered.
        let has_ended = group.generation() == self.epoch().generation && group <= self.last_region;
        let is_not_recovered = self
            .region(name)
            .is_none_or(|(_, region)| region.recovered_from.is_none());
        (has_ended && is_not_recovered)
            || self
                .deleted_regions
                .0
                .get(name)
                .is_some_and(|last| group <= *last)
    }
}

fn global() -> RegionName {
    RegionName::new(RegionName::GLOBAL).expect("a valid name")
}
