//! Computes the [`ContentDigest`] of a region, a limited amount at a time.

use std::ops::Bound::{Excluded, Unbounded};

pub use hivemind_types::{Agreement, ContentDigest, Difference};

use super::data::RegionData;
use crate::model::{StreamName, hash_of};
use crate::request::Rules;
use crate::stream::StreamScan;

/// The number of ranges that all streams share.
const MAX_RANGES: usize = 4_096;
const MAX_RANGES_OF_STREAM: usize = 256;

/// The pattern names each field, so that a new one cannot be forgotten.
fn hash_of_shared(data: &RegionData) -> u64 {
    let RegionData {
        streams,
        sessions,
        protected_logs,
        runs,
        batches,
        receipts,
        queues,
        last_author: _,
        last_time,
    } = data;
    let counters = (
        streams.rules() as u8,
        streams.revision(),
        &streams.revisions.skipped,
        last_time,
    );
    // Snapshots under earlier rules do not have these, so a restart forgets them.
    let guarantees = (streams.rules() >= Rules::Records3).then(|| {
        let protected_logs: Vec<&StreamName> = protected_logs.names.iter().collect();
        hash_of(&(
            &sessions.owners,
            protected_logs,
            receipts.content_hash(),
            queues,
            queues.credentials(),
            streams.clock_jumps(),
        ))
    });
    hash_of(&(
        streams.names(),
        counters,
        &sessions.terms,
        runs,
        batches,
        guarantees,
    ))
}

/// A digest in the making. It has a clone of the region, which keeps the files.
#[derive(Clone)]
pub(crate) struct RegionScan {
    data: RegionData,
    /// Has the finished streams. The shared part comes last.
    digest: ContentDigest,
    current: Option<StreamScan>,
}

impl RegionScan {
    pub(crate) fn new(data: RegionData) -> Self {
        RegionScan {
            data,
            digest: ContentDigest::unread(),
            current: None,
        }
    }

    /// Reads about `budget` bytes.
    pub(crate) fn advance(&mut self, mut budget: u64) {
        let max_ranges = (MAX_RANGES / self.data.streams.len().max(1)).min(MAX_RANGES_OF_STREAM);
        let start = self
            .digest
            .streams
            .keys()
            .next_back()
            .cloned()
            .map_or(Unbounded, Excluded);
        for (name, stream) in self.data.streams.range::<_, StreamName>((start, Unbounded)) {
            let mut scan = self
                .current
                .take()
                .unwrap_or_else(|| StreamScan::new(stream, max_ranges));
            if !scan.advance(stream, &mut budget) {
                self.current = Some(scan);
                return;
            }
            self.digest.streams.insert(name.clone(), scan.digest);
        }
        self.digest.shared = Some(hash_of_shared(&self.data));
    }

    /// `None` until the scan has ended.
    pub(crate) fn digest(&self) -> Option<&ContentDigest> {
        self.digest.shared.is_some().then_some(&self.digest)
    }
}
