//! Prepares the replica of a stopped node for a backup. No other voter can repair it.

use std::sync::Arc;

use super::file_backed::FileBacked as _;
use super::state::RegionState;
use crate::model::{RevisionSetExt as _, SESSIONS_TABLE, StreamName};
use crate::storage::{FileReader, Files};

/// Opens and reads all files of a region, and replaces the damaged ones. Records that cannot be
/// read count as lost.
pub fn scrub_and_repair(region: &mut RegionState, files: &Arc<dyn Files>) {
    region.open(files);
    region.allow_repairs();
    for file in region.file_ids().iter().filter_map(|id| files.get(id)) {
        let _marks_damage = FileReader::new(file).verify();
    }
    region.mend_alone();
}

/// Lets all records that the replica misses count as lost.
pub fn mark_missing_as_lost(region: &mut RegionState) {
    if region.data.streams.values().any(|stream| {
        !stream
            .records
            .missing
            .revisions
            .is_subset(&stream.records.lost)
    }) {
        region.mend_alone();
    }
}

/// Empties the streams whose files could not be replaced, so that a backup can have all others.
/// Returns their names.
pub fn leave_out_damaged_streams(region: &mut RegionState) -> Vec<StreamName> {
    let streams = &mut region.data.streams;
    let mut damaged = streams.names();
    damaged.retain(|name| {
        streams[name].suspect_files().next().is_some() && name.as_str() != SESSIONS_TABLE
    });
    for name in &damaged {
        let config = streams[name].config;
        streams.delete(name.clone()).expect("it was listed");
        streams.create(name.clone(), config);
    }
    damaged
}
