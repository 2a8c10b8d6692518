//! The backup of one region, and how the region continues with it while the rest of the cluster
//! goes on.
//!
//! The node sets the backup aside as a copy. From there, it is an ordinary recovery: the region
//! gets a new Raft group, and the hosts of the former one set their copies aside if they ever
//! return.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::choice::{HostCopies, RegionRecoveryError};
use super::set_aside::{CopyLabel, RegionLabel, SetAsideCopy, copy_of_backup};
use super::{HostView, Output, RegionCopies};
use crate::cluster_state::ClusterState;
use crate::ids::{ClusterId, GroupId, NodeId};
use crate::wire::control_operation::ControlOperation;
use crate::wire::region::RegionName;

/// Describes the backup of one region.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SavedRegion {
    /// The cluster of the region.
    pub cluster: ClusterId,
    /// The generation of that cluster.
    pub generation: u16,
    /// The name of the region.
    pub name: RegionName,
    /// The Raft group that it had.
    pub group: GroupId,
    /// The number of voters that it should have.
    pub size: u8,
    /// Whether a majority has confirmed that the copy has all acknowledged writes.
    pub is_confirmed: bool,
}

impl SavedRegion {
    /// `None` unless the group belongs to a created region.
    pub fn new(state: &ClusterState, group: GroupId, is_confirmed: bool) -> Option<Self> {
        let region = state.regions().get(&group)?;
        let generation = state.epoch().generation;
        Some(SavedRegion {
            cluster: state.cluster(),
            generation,
            name: region.name.clone(),
            group,
            size: region.size,
            is_confirmed,
        })
    }
}

/// The data of one region, without its files of records.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RegionBackup {
    /// Describes the region.
    pub region: SavedRegion,
    /// The encoded data.
    pub snapshot: Bytes,
}

impl RegionCopies {
    /// Sets a backup aside, selects that copy, and returns the operation to propose. After an
    /// error, nothing of it is stored.
    pub(crate) fn choose_backup(
        &mut self,
        backup: &RegionBackup,
        others: &[HostCopies],
        is_disk_full: bool,
        host: &HostView<'_>,
    ) -> Result<ControlOperation, RegionRecoveryError> {
        let SavedRegion {
            cluster,
            name,
            group,
            size,
            ..
        } = &backup.region;
        let state = host
            .own
            .cluster_state
            .ok_or(RegionRecoveryError::NoQuorum)?;
        if *cluster != state.cluster() {
            return Err(RegionRecoveryError::OtherCluster);
        }
        if let Some(ship) = working_ship(state, name, host.node) {
            return Err(RegionRecoveryError::WorksAboard(ship.to_owned()));
        }
        let (end, data) = copy_of_backup(*group, &backup.snapshot)
            .map_err(|error| RegionRecoveryError::Unreadable(error.to_string()))?;
        // The copy names the group that it will start. With its former group, it could count as the
        // remainder of a deleted region.
        let next = if group.is_state_machine() {
            state.next_state_machine()
        } else {
            state.next_region()
        };
        let label = CopyLabel {
            region: Some(RegionLabel {
                name: name.clone(),
                size: *size,
            }),
            group: next.unwrap_or(*group),
            history: state.epoch().history(),
            end,
            revision: data.revision(host.keys),
            control: None,
        };
        let id = label.info().id();
        // An earlier attempt can have left a copy with the same id. Its proposal may still commit,
        // so a refusal must not delete it.
        let has_id = |copy: &SetAsideCopy| copy.label.info().id() == id;
        let earlier = self.set_aside.take(has_id);
        let _only_in_memory = self.set_aside.store(label.clone(), &*data);
        let operation = self.choose_region_copy(name, Some(&id), others, is_disk_full, host);
        self.set_aside.take(has_id);
        self.set_aside.copies.extend(earlier);
        if operation.is_ok() {
            self.delete_copies(has_id);
            self.outputs
                .extend(self.set_aside.store(label, &*data).map(Output::Persist));
        }
        operation
    }
}

/// The other ship on which a majority of a region is in contact with the shore. This node cannot
/// ask these hosts for their copies.
fn working_ship<'a>(state: &'a ClusterState, name: &RegionName, own: NodeId) -> Option<&'a str> {
    let (_, region) = state.region(name)?;
    let running = region
        .reported
        .iter()
        .filter(|voter| state.is_member(**voter) && !state.has_failed(**voter));
    if state.reaches_region(own, region)
        || !region.has_started
        || running.count() * 2 <= region.reported.len()
    {
        return None;
    }
    state.ship_of_region(region)
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_encoding_of_saved_regions_is_as_released() {
        hivemind_types::testing::Format::new("saved-region", 1_u8)
            .with::<super::SavedRegion>("SavedRegion")
            .assert_unchanged();
    }
}
