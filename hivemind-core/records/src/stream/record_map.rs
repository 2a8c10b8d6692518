//! The records of a stream by their revisions, including those that cannot be read.

use std::ops::Bound::{Excluded, Included};

use super::stored::StoredRecord;
use crate::model::{Revision, RevisionExt as _, RevisionSet, RevisionSetExt as _};
use crate::storage::{Key, Map, Part, ReadError};

/// A record takes about this many bytes less in a file than its size for the limits.
const SAVED_IN_FILE: u64 = 80;

/// The records that this node has lost with a damaged file.
#[derive(Clone, Default)]
pub(crate) struct Missing {
    /// Each has one of these revisions. The others of them belong to other streams, or to removed
    /// records.
    pub(crate) revisions: RevisionSet,
    pub(crate) count: u64,
    /// The damaged files. They stay until the records are back, because their fault may pass.
    pub(crate) sources: Vec<Part>,
}

impl Missing {
    /// Whether the fault of a damaged file may pass.
    pub(crate) fn may_return(&self) -> bool {
        self.sources.iter().any(Part::may_be_intact)
    }

    /// No missing record has one of these revisions any more.
    pub(crate) fn rule_out(&mut self, revisions: &RevisionSet) {
        self.revisions = if self.count == 0 {
            RevisionSet::default()
        } else {
            self.revisions.without(revisions)
        };
        self.sources
            .retain(|source| self.revisions.overlaps(revisions_of(source)));
    }
}

/// The range of a file of records.
pub(crate) fn revisions_of(part: &Part) -> std::ops::RangeInclusive<Revision> {
    let (first, last) = part.key_range();
    Key::read(first).unwrap_or_default()..=Key::read(last).unwrap_or(Revision::MAX)
}

/// No read takes a missing or lost record for one that does not exist.
#[derive(Clone, Default)]
pub(crate) struct Records {
    /// The records that this node has.
    pub(crate) map: Map<Revision, StoredRecord>,
    pub(crate) missing: Missing,
    /// The revisions that the leader has found on no voter. This is replicated, and also hides a
    /// record that has returned.
    pub(crate) lost: RevisionSet,
    /// The revisions in which this replica differs from the majority. Their records stay, but reads
    /// treat them as missing.
    pub(crate) distrusted: RevisionSet,
}

impl std::fmt::Debug for Records {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{:?}, {} missing", self.map, self.missing.count)
    }
}

impl Records {
    pub(crate) fn len(&self) -> u64 {
        self.map.len() + self.missing.count
    }

    fn unreadable(&self) -> impl Iterator<Item = &RevisionSet> {
        [&self.lost, &self.missing.revisions, &self.distrusted].into_iter()
    }

    pub(crate) fn check(&self, revision: Revision) -> Result<(), ReadError> {
        if let Some(range) = self
            .lost
            .range_from(revision)
            .filter(|range| range.contains(&revision))
        {
            return Err(ReadError::Lost {
                first: *range.start(),
                last: *range.end(),
            });
        }
        if self.missing.revisions.contains(revision) || self.distrusted.contains(revision) {
            Err(ReadError::Missing)
        } else {
            Ok(())
        }
    }

    pub(crate) fn get(&self, revision: Revision) -> Result<Option<StoredRecord>, ReadError> {
        self.check(revision)?;
        Ok(self.map.get(&revision)?)
    }

    /// The records after a revision, in order. The caller must stop at the first error.
    pub(crate) fn after(
        &self,
        revision: Revision,
    ) -> impl Iterator<Item = Result<StoredRecord, ReadError>> {
        let end = self
            .unreadable()
            .filter_map(|set| set.first_from(revision.next()))
            .min();
        let records = self
            .map
            .up_from(Excluded(revision))
            .map(|entry| Ok(entry?.1));
        self.until(records, end, |found, end| found >= end)
    }

    /// Like [`Records::after`], for the records up to a revision, the newest first.
    pub(crate) fn down_from(
        &self,
        revision: Revision,
    ) -> impl Iterator<Item = Result<StoredRecord, ReadError>> {
        let end = self
            .unreadable()
            .filter_map(|set| set.last_through(revision))
            .max();
        let records = self
            .map
            .down_from(Included(revision))
            .map(|entry| Ok(entry?.1));
        self.until(records, end, |found, end| found <= end)
    }

    /// Ends a scan with the error of an unreadable revision.
    fn until(
        &self,
        records: impl Iterator<Item = Result<StoredRecord, ReadError>>,
        unreadable: Option<Revision>,
        has_reached: fn(Revision, Revision) -> bool,
    ) -> impl Iterator<Item = Result<StoredRecord, ReadError>> {
        let is_beyond = move |record: &StoredRecord| {
            unreadable.is_some_and(|end| has_reached(record.head.revision, end))
        };
        let error = unreadable.and_then(|revision| self.check(revision).err());
        records
            .take_while(move |record| !record.as_ref().is_ok_and(is_beyond))
            .chain(error.map(Err))
    }

    /// Removes records, each with its [size](crate::Record::size). Fast if they are sorted.
    pub(crate) fn remove_all(
        &mut self,
        records: impl Iterator<Item = (Revision, u64)>,
    ) -> Result<(), ReadError> {
        let mut sweep = self.map.sweep();
        let mut locations = Vec::new();
        for (revision, size) in records {
            self.check(revision)?;
            locations
                .extend(sweep.locate_sized(revision, size.saturating_sub(SAVED_IN_FILE) as u32)?);
        }
        self.map.remove_at(locations);
        Ok(())
    }

    /// Removes the records that this node has among some revisions.
    pub(crate) fn remove_present(&mut self, revisions: &RevisionSet) -> Result<(), ReadError> {
        let ranges: Vec<_> = revisions
            .ranges()
            .map(|range| (*range.start(), range.end().next()))
            .collect();
        Ok(self.map.remove_ranges(&ranges)?)
    }
}
