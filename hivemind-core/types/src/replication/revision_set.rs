//! Sets of revisions, kept as ranges.

use std::fmt;
use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use super::revision::Revision;

/// The number of ranges that the text of a set lists.
const MAX_SHOWN: usize = 8;

/// A set of revisions. It is small if they follow each other.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Steps", into = "Steps")]
pub struct RevisionSet {
    /// The first and the last revision of each range. They are sorted, and do not touch.
    ranges: Vec<(u64, u64)>,
}

/// For each range, the distances to its first revision, and from there to its last one.
type Steps = Vec<(u64, u64)>;

impl From<Steps> for RevisionSet {
    fn from(steps: Steps) -> Self {
        let mut set = RevisionSet::default();
        let mut last = 0_u64;
        for (distance, length) in steps {
            let first = last.saturating_add(distance);
            last = first.saturating_add(length);
            set.insert(Revision(first)..=Revision(last));
        }
        set
    }
}

impl From<RevisionSet> for Steps {
    fn from(set: RevisionSet) -> Self {
        let mut before = 0;
        set.ranges
            .into_iter()
            .map(|(first, last)| (first - std::mem::replace(&mut before, last), last - first))
            .collect()
    }
}

impl RevisionSet {
    /// Whether the set has no revision.
    pub fn is_empty(&self) -> bool {
        self.ranges.is_empty()
    }

    /// Whether the set has this revision.
    #[inline]
    pub fn contains(&self, revision: Revision) -> bool {
        self.overlaps(revision..=revision)
    }

    /// The ranges, in their order.
    pub fn ranges(&self) -> impl DoubleEndedIterator<Item = RangeInclusive<Revision>> {
        self.ranges
            .iter()
            .map(|(first, last)| Revision(*first)..=Revision(*last))
    }
}

/// The operations of a [`RevisionSet`] that are not in the public API.
pub trait RevisionSetExt {
    /// The set of one range.
    fn of(range: RangeInclusive<Revision>) -> Self;

    /// Whether the set has a revision in this range.
    fn overlaps(&self, range: RangeInclusive<Revision>) -> bool;

    /// The first range that does not end before a revision.
    fn range_from(&self, revision: Revision) -> Option<RangeInclusive<Revision>>;

    /// The lowest member that is at least `revision`.
    fn first_from(&self, revision: Revision) -> Option<Revision>;

    /// The highest member that is at most `revision`.
    fn last_through(&self, revision: Revision) -> Option<Revision>;

    /// Adds a range. This is fast at the end of the set.
    fn insert(&mut self, range: RangeInclusive<Revision>);

    /// Adds all revisions of `other`.
    fn add(&mut self, other: &RevisionSet);

    /// The revisions that are not in `other`.
    fn without(&self, other: &RevisionSet) -> RevisionSet;

    /// The revisions that are also in `other`.
    fn intersection(&self, other: &RevisionSet) -> RevisionSet;

    /// The revisions that are in this range.
    fn within(&self, range: RangeInclusive<Revision>) -> RevisionSet;

    /// Whether `other` has all revisions of this set.
    fn is_subset(&self, other: &RevisionSet) -> bool;
}

impl RevisionSetExt for RevisionSet {
    fn of(range: RangeInclusive<Revision>) -> Self {
        std::iter::once(range).collect()
    }

    #[inline]
    fn overlaps(&self, range: RangeInclusive<Revision>) -> bool {
        self.first_from(*range.start())
            .is_some_and(|first| first <= *range.end())
    }

    #[inline]
    fn range_from(&self, revision: Revision) -> Option<RangeInclusive<Revision>> {
        let (first, last) = self
            .ranges
            .get(self.ranges.partition_point(|(_, last)| *last < revision.0))?;
        Some(Revision(*first)..=Revision(*last))
    }

    #[inline]
    fn first_from(&self, revision: Revision) -> Option<Revision> {
        Some(revision.max(*self.range_from(revision)?.start()))
    }

    fn last_through(&self, revision: Revision) -> Option<Revision> {
        let place = self
            .ranges
            .partition_point(|(first, _)| *first <= revision.0)
            .checked_sub(1)?;
        Some(revision.min(Revision(self.ranges[place].1)))
    }

    fn insert(&mut self, range: RangeInclusive<Revision>) {
        if range.is_empty() {
            return;
        }
        let (Revision(first), Revision(last)) = range.into_inner();
        let start = self
            .ranges
            .partition_point(|(_, end)| end.saturating_add(1) < first);
        let end = self
            .ranges
            .partition_point(|(begin, _)| *begin <= last.saturating_add(1));
        let joined = self.ranges[start..end]
            .iter()
            .fold((first, last), |all, one| {
                (all.0.min(one.0), all.1.max(one.1))
            });
        self.ranges.splice(start..end, [joined]);
    }

    fn add(&mut self, other: &RevisionSet) {
        for range in other.ranges() {
            self.insert(range);
        }
    }

    fn without(&self, other: &RevisionSet) -> RevisionSet {
        let mut ranges = Vec::new();
        for &(first, last) in &self.ranges {
            let mut rest = Some(first);
            let cuts = &other.ranges[other.ranges.partition_point(|(_, end)| *end < first)..];
            for &(cut_first, cut_last) in cuts.iter().take_while(|(begin, _)| *begin <= last) {
                ranges.extend(
                    rest.filter(|start| *start < cut_first)
                        .map(|start| (start, cut_first - 1)),
                );
                rest = cut_last.checked_add(1);
            }
            ranges.extend(
                rest.filter(|start| *start <= last)
                    .map(|start| (start, last)),
            );
        }
        RevisionSet { ranges }
    }

    fn intersection(&self, other: &RevisionSet) -> RevisionSet {
        let only_own = self.without(other);
        self.without(&only_own)
    }

    fn within(&self, range: RangeInclusive<Revision>) -> RevisionSet {
        self.ranges()
            .map(|one| *one.start().max(range.start())..=*one.end().min(range.end()))
            .collect()
    }

    fn is_subset(&self, other: &RevisionSet) -> bool {
        self.without(other).is_empty()
    }
}

impl FromIterator<RangeInclusive<Revision>> for RevisionSet {
    fn from_iter<I: IntoIterator<Item = RangeInclusive<Revision>>>(ranges: I) -> Self {
        let mut set = RevisionSet::default();
        for range in ranges {
            set.insert(range);
        }
        set
    }
}

impl FromIterator<Revision> for RevisionSet {
    fn from_iter<I: IntoIterator<Item = Revision>>(revisions: I) -> Self {
        revisions
            .into_iter()
            .map(|revision| revision..=revision)
            .collect()
    }
}

/// Such as `7, 12 to 20`. A long list is cut.
impl fmt::Display for RevisionSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (place, (first, last)) in self.ranges.iter().take(MAX_SHOWN).enumerate() {
            write!(f, "{}{first}", if place == 0 { "" } else { ", " })?;
            if last > first {
                write!(f, " to {last}")?;
            }
        }
        match self.ranges.last() {
            Some((_, last)) if self.ranges.len() > MAX_SHOWN => write!(f, " and more up to {last}"),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    fn both(ranges: &[(u64, u64)]) -> (RevisionSet, BTreeSet<Revision>) {
        let set = ranges
            .iter()
            .map(|(first, length)| Revision(*first)..=Revision(first + length))
            .collect();
        (
            set,
            ranges
                .iter()
                .flat_map(|(first, length)| *first..=first + length)
                .map(Revision)
                .collect(),
        )
    }

    proptest! {
        #[test]
        fn a_set_of_ranges_behaves_like_one_of_numbers(one in vec((0..60_u64, 0..6_u64), 0..9), other in vec((0..60_u64, 0..6_u64), 0..9)) {
            let (set, model) = both(&one);
            let (other_set, other_model) = both(&other);
            assert_eq!(set.without(&other_set), model.difference(&other_model).copied().collect());
            assert_eq!(set.intersection(&other_set), model.intersection(&other_model).copied().collect());
            assert_eq!(RevisionSet::from(Steps::from(set.clone())), set);
            for revision in (0..70).map(Revision) {
                assert_eq!(set.first_from(revision), model.range(revision..).next().copied());
                assert_eq!(set.last_through(revision), model.range(..=revision).next_back().copied());
            }
        }
    }
}
