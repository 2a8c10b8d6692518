//! Lets the CLI of version 0.1.2 save a backup whose snapshots it cannot decode.
//!
//! That tool reads four facts from a download: the cluster, the regions that are missing, the files
//! that must follow, and whether records are lost. An *outline* states the first three as snapshots
//! in its formats. These follow the real snapshots, under the same groups. Version 0.1.2 takes the
//! last snapshot of each group, and later versions stop at the first group that repeats.

use std::collections::BTreeMap;

use bytes::Bytes;
use hivemind_membership::control::ReplicatedState;
use hivemind_records::GLOBAL;
use hivemind_types::internal::cluster_outline;

use super::backup::Backup;
use crate::groups::empty_snapshot;
use crate::ids::GroupId;
use crate::time::Timestamp;
use crate::wire::codec;
use crate::wire::feature::{RECORDS_3, V0_1_3};
use crate::wire::region::RegionInfo;

/// The format of a control plane without features.
const CONTROL_FORMAT: u8 = 6;
/// A format of regions that begins with the list of files.
const MANIFEST_FORMAT: u8 = 4;
/// Version 0.1.2 saves a backup with this snapshot, but does not restore it: it asks for a newer
/// binary.
const NEWER_SNAPSHOT: &[u8] = &[u8::MAX];

/// The outline of a backup of the cluster. `None` if version 0.1.2 needs none, or must not report
/// success.
pub fn backup_outline(backup: &Backup) -> Option<BTreeMap<GroupId, Bytes>> {
    let decoded = backup.clone().decode().ok()?;
    let state = decoded.cluster_state();
    if !state.has_feature(V0_1_3) {
        return None;
    }
    // An outline cannot name lost records. The CLI would replace the last backup that has them.
    let has_losses = |group: &GroupId| {
        backup
            .region(*group)
            .is_none_or(|region| region.losses().next().is_some())
    };
    if state.has_feature(RECORDS_3)
        && backup
            .snapshots
            .keys()
            .filter(|group| group.has_records())
            .any(has_losses)
    {
        return None;
    }

    let mut unsaved = Vec::new();
    for (group, region) in state.regions() {
        let may_have_data = region.has_started || region.recovered_from.is_some();
        if may_have_data && !backup.snapshots.contains_key(group) {
            unsaved.push((
                *group,
                RegionInfo {
                    has_started: true,
                    ..region.clone()
                },
            ));
        }
    }
    let mut control = vec![CONTROL_FORMAT];
    codec::encode_into(
        &ReplicatedState::rebuilt(cluster_outline(state, unsaved)?, Timestamp(0))?,
        &mut control,
    );

    // After an interrupted download, the CLI keeps only the files that a snapshot names.
    let mut files = empty_snapshot();
    files.push(MANIFEST_FORMAT);
    codec::encode_into(&Vec::from_iter(backup.files()), &mut files);

    // The further group keeps the outline from being restored if the cluster has no region but
    // `global`.
    let groups = backup.snapshots.keys().copied().chain([GroupId(u32::MAX)]);
    let mut outline: BTreeMap<GroupId, Bytes> = groups
        .map(|group| (group, Bytes::from_static(NEWER_SNAPSHOT)))
        .collect();
    outline.insert(GroupId::CONTROL, control.into());
    outline.insert(GLOBAL, files.into());
    Some(outline)
}
