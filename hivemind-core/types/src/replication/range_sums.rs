//! Hashes of records, added up by ranges of revisions.
//!
//! The ranges have the same width, which is a power of two. Two neighbors join by adding their
//! sums. So the number of ranges has a limit, and replicas with different widths can still be
//! compared. The hashes find faults; they do not protect against a voter that lies.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use super::revision::Revision;
use crate::keys::hash;
use crate::wire::codec;

/// With this shift, two ranges cover all revisions.
const MAX_SHIFT: u8 = 63;

/// The first 64 bits of the SHA-256 of an encoded value.
pub fn hash_of(value: &impl Serialize) -> u64 {
    let digest = hash(&[&codec::encode(value)]);
    u64::from_le_bytes(*digest.0.first_chunk().expect("a digest has 32 bytes"))
}

/// Like [`hash_of`] for a list, which is never encoded as a whole.
pub fn hash_of_all(values: impl Iterator<Item = impl Serialize>) -> u64 {
    values.fold(0, |before, value| hash_of(&(before, value)))
}

/// The sum of the hashes of the records in each range of revisions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RangeSums {
    /// The number of a range is a revision without this many low bits.
    shift: u8,
    /// The ranges that have records, by their numbers.
    sums: BTreeMap<u64, u64>,
}

impl RangeSums {
    /// Adds the hash of a record. The ranges are the narrowest of which `max_ranges` suffice.
    pub fn add(&mut self, revision: Revision, hash: u64, max_ranges: usize) {
        self.add_to_range(revision.0 >> self.shift, hash);
        while self.sums.len() > max_ranges && self.shift < MAX_SHIFT {
            *self = self.widened(self.shift + 1);
        }
    }

    fn add_to_range(&mut self, number: u64, hash: u64) {
        let sum = self.sums.entry(number).or_default();
        *sum = sum.wrapping_add(hash);
    }

    fn widened(&self, shift: u8) -> RangeSums {
        let mut wider = RangeSums {
            shift,
            sums: BTreeMap::new(),
        };
        for (number, sum) in &self.sums {
            wider.add_to_range(number >> shift.saturating_sub(self.shift), *sum);
        }
        wider
    }

    /// The ranges in which the two have different records. Some may come twice.
    pub fn differences(&self, other: &RangeSums) -> Vec<RangeInclusive<Revision>> {
        let shift = self.shift.max(other.shift).min(MAX_SHIFT);
        let own = self.widened(shift).sums;
        let other = other.widened(shift).sums;
        let differing = own
            .keys()
            .chain(other.keys())
            .filter(|number| own.get(number) != other.get(number));
        let low_bits = (1 << shift) - 1;
        differing
            .map(|number| Revision(number << shift)..=Revision((number << shift) | low_bits))
            .collect()
    }
}
