//! How much a voter asks for at once.

use crate::file_jobs::FileJobs;
use crate::handlers::voters::{Content, MAX_PAGE_BYTES};
use crate::model::RevisionSet;
use crate::storage::Sizes;
use crate::stream::map::StreamMap;

/// Pages start with this size, so that they also pass a slow link in time. In bytes.
pub(super) const FIRST_PAGE_BYTES: u64 = 16 << 10;
/// A node asks for no more records while it has this many times the usual amount in memory, or less room than that on the disk.
pub(super) const MEMORY_FACTOR: u64 = 3;
/// The maximum number of ranges of revisions in a question.
const MAX_RANGES: usize = 1_024;

pub(super) fn wanted_records(revisions: &RevisionSet) -> Content {
    Content::Records(revisions.ranges().take(MAX_RANGES).collect())
}

/// Whether fetched records must wait until more of the memory is in files.
pub(super) fn has_flush_backlog(streams: &StreamMap, jobs: Option<&FileJobs>) -> bool {
    let sizes = jobs.map_or(Sizes::DEFAULT, |jobs| jobs.files.sizes());
    streams.memory() > MAX_PAGE_BYTES + MEMORY_FACTOR * sizes.memory_bytes
}
