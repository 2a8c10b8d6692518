//! The digest of all that a region contains, and the comparison of two digests.
//!
//! Replicas that have applied the same log have the same digest, whatever their files, restarts and
//! repairs. What a replica cannot read is marked as unread, and never counts as a difference.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use super::range_sums::RangeSums;
use super::revision_set::{RevisionSet, RevisionSetExt as _};
use super::stream_name::StreamName;

/// The number of streams that the text of a difference names.
const MAX_NAMED_STREAMS: usize = 4;

/// The digest of a replica of a region at one index of its log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ContentDigest {
    version: u8,
    /// The names of the streams, and all that belongs to no stream. `None`: the scan has failed.
    pub shared: Option<u64>,
    /// The digest of each stream.
    pub streams: BTreeMap<StreamName, StreamDigest>,
}

/// The digest of one stream.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StreamDigest {
    /// All that is not in the maps: settings, counters, consumers and locks.
    pub head: u64,
    /// Without the lost records, which only some voters may have.
    pub records: RangeSums,
    /// The revisions whose records could not be read.
    pub unread: RevisionSet,
    /// The sum over the other maps. `None`: one could not be read.
    pub indexes: Option<u64>,
}

/// The result of comparing two digests of the same index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Agreement {
    /// Both replicas have the same content.
    Equal,
    /// Some content could not be compared, and the rest is equal.
    Unknown,
    /// Both replicas have read content that differs.
    Different(Difference),
}

/// The parts in which two replicas differ.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// The streams that differ, with the ranges in which their records do.
    pub streams: BTreeMap<StreamName, RevisionSet>,
    /// Whether all indexes, counters, consumers and sessions are equal.
    pub is_only_in_records: bool,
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
    /// Raise this if the same content gets another digest. Digests of different versions are not
    /// compared.
    pub const VERSION: u8 = 1;

    /// The digest of a replica of which nothing could be read.
    pub fn unread() -> Self {
        ContentDigest {
            version: Self::VERSION,
            shared: None,
            streams: BTreeMap::new(),
        }
    }

    /// Whether this version can compare any part of it.
    pub fn is_usable(&self) -> bool {
        self.version == Self::VERSION && self.shared.is_some()
    }

    /// Whether all content could be read.
    pub fn is_complete(&self) -> bool {
        self.shared.is_some()
            && self
                .streams
                .values()
                .all(|stream| stream.indexes.is_some() && stream.unread.is_empty())
    }

    /// Whether both replicas could read the places of a difference, and are equal there.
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

    /// Compares what both replicas could read.
    pub fn compare(&self, other: &ContentDigest) -> Agreement {
        if !self.is_usable() || !other.is_usable() {
            return Agreement::Unknown;
        }
        let mut difference = Difference {
            streams: BTreeMap::new(),
            is_only_in_records: self.shared == other.shared,
        };
        for (name, own) in &self.streams {
            // A stream that only one replica has shows in the shared part.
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
