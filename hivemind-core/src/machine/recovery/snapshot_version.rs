//! Recognizes the snapshots of newer versions without decoding them.

use hivemind_membership::control;
use hivemind_types::error::SnapshotError;

use crate::groups::snapshot_data;
use crate::ids::GroupId;
use crate::regions;

/// If a newer version created this snapshot of the control plane or of a region: the number of its
/// format, and the highest number that this build reads. The beginning of a snapshot suffices.
pub fn newer_snapshot_format(group: GroupId, snapshot: &[u8]) -> Option<(u8, u8)> {
    let newer = |bytes: &[u8], supported: u8| {
        bytes
            .first()
            .filter(|found| **found > supported)
            .map(|found| (*found, supported))
    };
    if group == GroupId::CONTROL {
        return newer(snapshot, control::SNAPSHOT_VERSION);
    }
    match snapshot_data(snapshot) {
        Ok(data) if group.has_records() => newer(data, regions::SNAPSHOT_VERSION),
        Err(SnapshotError::Version { expected, .. }) => newer(snapshot, expected),
        Ok(_) | Err(_) => None,
    }
}
