//! Takes the digest of a region in jobs, so that no command waits for it.

use std::sync::Arc;

use crate::file_jobs::{Outcome, start_job};
use crate::region::state::RegionState;
use crate::state::digest::{ContentDigest, RegionScan};
use crate::storage::Files;
use crate::stream::Stream;

/// What one job reads, in bytes. With one job for each tick, this limits the load on the disk.
const JOB_BYTES: u64 = 16 << 20;
/// What one poll reads on a node without files, which has no jobs.
const INLINE_BYTES: u64 = 2 << 20;

enum Stage {
    Resting(Box<RegionScan>),
    Reading(Outcome<Box<RegionScan>>),
    /// The clone is gone, so it keeps no file.
    Finished(ContentDigest),
}

/// Takes the digest of a region as it was at one moment. Dropping it ends the work.
pub struct Digester {
    files: Option<Arc<dyn Files>>,
    stage: Stage,
    read_bytes: u64,
    all_bytes: u64,
}

impl Digester {
    /// Clones the region, and reads nothing yet.
    pub fn new(region: &RegionState) -> Self {
        Digester {
            files: region.jobs.as_ref().map(|jobs| Arc::clone(&jobs.files)),
            stage: Stage::Resting(Box::new(RegionScan::new(region.data.clone()))),
            read_bytes: 0,
            all_bytes: region.data.streams.values().map(Stream::scan_cost).sum(),
        }
    }

    /// Call this at each tick, until it returns the digest.
    pub fn poll(&mut self) -> Option<&ContentDigest> {
        if let Stage::Reading(outcome) = &self.stage {
            self.stage = match outcome.get()?.clone() {
                Ok(scan) => self.stage_after(scan, JOB_BYTES),
                Err(_panic) => Stage::Finished(ContentDigest::unread()),
            };
        }
        if let Stage::Resting(scan) = &self.stage {
            self.stage = self.read_next(scan.clone());
        }
        match &self.stage {
            Stage::Finished(digest) => Some(digest),
            Stage::Resting(_) | Stage::Reading(_) => None,
        }
    }

    fn read_next(&mut self, mut scan: Box<RegionScan>) -> Stage {
        let Some(files) = &self.files else {
            scan.advance(INLINE_BYTES);
            return self.stage_after(scan, INLINE_BYTES);
        };
        Stage::Reading(start_job(files, move |_| {
            scan.advance(JOB_BYTES);
            Ok(scan)
        }))
    }

    fn stage_after(&mut self, scan: Box<RegionScan>, budget: u64) -> Stage {
        self.read_bytes += budget;
        match scan.digest() {
            Some(digest) => Stage::Finished(digest.clone()),
            None => Stage::Resting(scan),
        }
    }

    /// About how much it has read, and all that it must read. In bytes, with a fixed amount for
    /// each entry.
    pub fn progress(&self) -> (u64, u64) {
        (self.read_bytes.min(self.all_bytes), self.all_bytes)
    }

    /// Reads the whole region at once. It waits for the disk.
    pub fn digest_now(region: &RegionState) -> ContentDigest {
        let mut scan = RegionScan::new(region.data.clone());
        scan.advance(u64::MAX);
        scan.digest().expect("the budget has no limit").clone()
    }
}
