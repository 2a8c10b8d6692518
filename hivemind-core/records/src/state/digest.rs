//! The digest of all that a region contains, and the comparison of two digests.
//!
//! Copies that have applied the same log have the same digest, whatever their files, restarts and
//! repairs. What a copy cannot read is marked as unread, and never counts as a difference.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Bound::{Excluded, Unbounded};

use serde::{Deserialize, Serialize};

use super::data::RegionData;
use crate::model::{RevisionSet, StreamName, hash_of};
use crate::request::Rules;
use crate::stream::{StreamDigest, StreamScan};

/// Raise this if the same content gets another digest. Digests of different versions are not
/// compared.
pub(crate) const VERSION: u8 = 1;
/// The number of ranges that all streams share.
const MAX_RANGES: usize = 4_096;
const MAX_RANGES_OF_STREAM: usize = 256;
/// The number of streams that the text of a difference names.
const MAX_NAMED_STREAMS: usize = 4;

/// The digest of a copy of a region at one index of its log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContentDigest {
    version: u8,
    /// The names of the streams, and all that belongs to no stream. `None`: the scan has failed.
    shared: Option<u64>,
    streams: BTreeMap<StreamName, StreamDigest>,
}

/// The result of comparing two digests of the same index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Agreement {
    /// Both copies have the same content.
    Equal,
    /// Some content could not be compared, and the rest is equal.
    Unknown,
    /// Both copies have read content that differs.
    Different(Difference),
}

/// The parts in which two copies differ.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// The streams that differ, with the ranges in which their records do.
    pub(crate) streams: BTreeMap<StreamName, RevisionSet>,
    /// Whether all indexes, counters, consumers and sessions are equal.
    pub(crate) is_only_in_records: bool,
}

impl Difference {
    /// A difference that may be anywhere.
    pub fn everything() -> Self {
        Difference {
            streams: BTreeMap::new(),
            is_only_in_records: false,
        }
    }
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<&str> = self
            .streams
            .keys()
            .take(MAX_NAMED_STREAMS)
            .map(StreamName::as_str)
            .collect();
        let names = names.join(", ");
        match self.streams.len() {
            0 => write!(f, "the state of the region"),
            1 => write!(f, "the stream {names}"),
            2..=MAX_NAMED_STREAMS => write!(f, "the streams {names}"),
            all => write!(
                f,
                "the streams {names} and {} more",
                all - MAX_NAMED_STREAMS
            ),
        }
    }
}

impl ContentDigest {
    /// The digest of a copy of which nothing could be read.
    pub(crate) fn unread() -> Self {
        ContentDigest {
            version: VERSION,
            shared: None,
            streams: BTreeMap::new(),
        }
    }

    /// Whether this version can compare any part of it.
    pub(crate) fn is_usable(&self) -> bool {
        self.version == VERSION && self.shared.is_some()
    }

    /// Whether all content could be read.
    pub fn is_complete(&self) -> bool {
        self.shared.is_some()
            && self
                .streams
                .values()
                .all(|stream| stream.indexes.is_some() && stream.unread.is_empty())
    }

    /// Whether both copies could read the places of a difference, and are equal there.
    pub fn agrees_on(&self, other: &ContentDigest, difference: &Difference) -> bool {
        let agrees_on_stream = |(name, revisions): (&StreamName, &RevisionSet)| {
            let Some((own, other)) = self.streams.get(name).zip(other.streams.get(name)) else {
                return false;
            };
            let mut doubtful = own
                .records
                .differences(&other.records)
                .into_iter()
                .chain(own.unread.ranges())
                .chain(other.unread.ranges());
            let agrees_elsewhere =
                own.head == other.head && own.indexes.is_some() && own.indexes == other.indexes;
            !doubtful.any(|range| revisions.overlaps(range))
                && (difference.is_only_in_records || agrees_elsewhere)
        };
        let agrees_on_shared = difference.is_only_in_records || self.shared == other.shared;
        self.is_usable()
            && other.is_usable()
            && agrees_on_shared
            && difference.streams.iter().all(agrees_on_stream)
    }

    /// Compares what both copies could read.
    pub fn compare(&self, other: &ContentDigest) -> Agreement {
        if !self.is_usable() || !other.is_usable() {
            return Agreement::Unknown;
        }
        let mut difference = Difference {
            streams: BTreeMap::new(),
            is_only_in_records: self.shared == other.shared,
        };
        for (name, own) in &self.streams {
            // A stream that only one copy has shows in the shared part.
            let Some(other) = other.streams.get(name) else {
                continue;
            };
            let mut ranges = own.records.differences(&other.records);
            ranges.retain(|range| {
                !own.unread.overlaps(range.clone()) && !other.unread.overlaps(range.clone())
            });
            let has_other_indexes = own
                .indexes
                .zip(other.indexes)
                .is_some_and(|(own, other)| own != other);
            let differs_elsewhere = has_other_indexes || own.head != other.head;
            if differs_elsewhere || !ranges.is_empty() {
                difference
                    .streams
                    .insert(name.clone(), ranges.into_iter().collect());
                difference.is_only_in_records &= !differs_elsewhere;
            }
        }

        if !difference.is_only_in_records || !difference.streams.is_empty() {
            Agreement::Different(difference)
        } else if self.is_complete() && other.is_complete() {
            Agreement::Equal
        } else {
            Agreement::Unknown
        }
    }
}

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
    let guarantees = (streams.rules() >= Rules::Paced).then(|| {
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
