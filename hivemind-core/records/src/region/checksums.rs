//! What a node and the CLI decide about the checksums of a region.

use super::state::RegionState;
use crate::model::{StreamName, Subject};
use crate::storage::{FileError, Layout};

/// Lets this node write files whose checksums cover the file and the place, and convert the others.
/// It needs the feature `v0-1-3`.
pub fn allow_bound_files(region: &mut RegionState) {
    if let Some(jobs) = &mut region.jobs {
        jobs.layout = Layout::Bound;
    }
}

/// Has a job compare each file with its name. Unlike a digest, that covers the blocks which no read
/// needs.
pub fn request_file_check(region: &mut RegionState) {
    if let Some(jobs) = &mut region.jobs {
        jobs.scrubber.is_requested = true;
    }
}

/// Whether a [requested](request_file_check) or regular check of files has not ended yet.
pub fn is_checking_files(region: &RegionState) -> bool {
    region
        .jobs
        .as_ref()
        .is_some_and(|jobs| jobs.scrubber.is_requested || jobs.scrubber.is_running())
}

/// Accepts each block of the present files that has a correct CRC-32. This is safe only if the
/// caller has just compared them with their names.
pub fn assume_intact_files(region: &RegionState) {
    for part in region.data.streams.parts() {
        part.assume_intact();
    }
}

/// The tables and keys whose values differ from the checksums in the index. It reads all tables.
///
/// # Errors
/// [`FileError`].
pub fn keys_with_wrong_values(
    region: &RegionState,
) -> Result<Vec<(StreamName, Subject)>, FileError> {
    let mut found = Vec::new();
    for (name, stream) in region.data.streams.iter() {
        found.extend(
            stream
                .keys_with_wrong_values()?
                .into_iter()
                .map(|key| (name.clone(), key)),
        );
    }
    Ok(found)
}
