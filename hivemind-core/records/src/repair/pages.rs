//! How many records a voter asks for at once, and which records of a page it takes.

use crate::file_jobs::FileJobs;
use crate::handlers::repair_requests::{Content, MAX_PAGE_BYTES};
use crate::model::{RevisionSet, RevisionSetExt as _};
use crate::storage::Sizes;
use crate::stream::map::StreamMap;
use crate::stream::{RecordPage, Stream};

/// Pages start with this size, so that they also pass a slow link in time. In bytes.
pub(super) const FIRST_PAGE_BYTES: u64 = 16 << 10;
/// A node stops asking for records while it has this many times the usual amount in memory, or less
/// space than that on the disk.
pub(super) const MEMORY_FACTOR: u64 = 3;
/// The maximum number of ranges of revisions in a request.
const MAX_RANGES: usize = 1_024;

pub(super) fn wanted_records(revisions: &RevisionSet) -> Content {
    Content::Records(revisions.ranges().take(MAX_RANGES).collect())
}

/// Whether fetched records must wait until more of the memory is in files.
pub(super) fn has_flush_backlog(streams: &StreamMap, jobs: Option<&FileJobs>) -> bool {
    let sizes = jobs.map_or(Sizes::DEFAULT, |jobs| jobs.files.sizes());
    streams.memory() > MAX_PAGE_BYTES + MEMORY_FACTOR * sizes.memory_bytes
}

/// Which records of another voter fill the missing ones.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Trust {
    /// The sender has passed the position at which the damage was found, and no missing record was
    /// removed since.
    All,
    /// The sender is behind, and may have records that this replica has removed. The indexes must
    /// confirm each.
    Indexed,
    /// Like `Indexed`, without the records whose TTL may have changed since the position of the
    /// sender.
    IndexedAndFinal,
}

/// What a page has shown.
pub(super) struct TakenPage {
    /// The revisions that have no record on the sender.
    pub(super) absent: RevisionSet,
    /// Whether the sender may have a record that is still missing.
    pub(super) is_uncertain: bool,
    pub(super) has_restored: bool,
}

/// Fills missing records from a page.
pub(super) fn take_page(stream: &mut Stream, page: RecordPage, trust: Trust) -> TakenPage {
    let mut offered = RevisionSet::default();
    let mut wanted = Vec::new();
    for (record, attributes) in page.records {
        // If an index cannot be read, the record is neither taken nor ruled out.
        let is_kept = if trust == Trust::All {
            Ok(true)
        } else {
            stream.has_kept(&record)
        };
        if is_kept != Ok(false) {
            offered.insert(record.revision..=record.revision);
        }
        // A record gets the last end of its TTL when it is replaced, which the sender may not have
        // seen.
        let may_be_outdated = trust != Trust::All
            && record.expires.is_some()
            && stream.newest_revision(&record.subject) != Ok(Some(record.revision));
        if is_kept == Ok(true) && (trust == Trust::Indexed || !may_be_outdated) {
            wanted.push((record, attributes));
        }
    }

    let missing_before = stream.records.missing.count;
    stream.restore_missing(wanted);
    let missing = &stream.records.missing;
    let has_left_offers = offered
        .ranges()
        .any(|range| missing.revisions.overlaps(range));
    TakenPage {
        absent: page.covered.without(&offered),
        is_uncertain: page.is_uncertain || has_left_offers,
        has_restored: missing.count < missing_before,
    }
}
