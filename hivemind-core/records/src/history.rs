//! The history of a table: the records that newer ones have replaced, and the deletions.
//!
//! The limits of the table pass over these records in the order of their replacement. A record that they have passed stays if it is one of the
//! last versions of a key that exists. The versions of a key never have a hole.

use std::ops::Bound::{self, Excluded, Included, Unbounded};

use serde::{Deserialize, Serialize};

use super::names::Subject;
use super::record::Revision;
use super::store::{AnyMap, Key, Map};

/// The number of former versions of each key that a table with the default limits keeps.
pub const DEFAULT_VERSIONS: u32 = 10;
/// The maximum number of former versions of each key that a table keeps beyond its limits.
pub const MAX_VERSIONS: u32 = 1_000;

/// A record in the history. A deletion is its own replacement.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Replaced {
    pub(super) by: Revision,
    pub(super) revision: Revision,
}

impl Key for Replaced {
    const IS_ASCENDING: bool = true;

    fn write(&self, bytes: &mut Vec<u8>) {
        (self.by, self.revision).write(bytes);
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        Key::read(bytes).map(|(by, revision)| Replaced { by, revision })
    }
}

/// What a snapshot has about the history, besides its records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct HistoryHead {
    /// The last record that the limits have passed.
    passed: Replaced,
    /// The state of the table is known for each revision from this one on.
    complete_from: Revision,
}

impl HistoryHead {
    pub(super) fn complete_from(revision: Revision) -> Self {
        HistoryHead { passed: Replaced::default(), complete_from: revision }
    }
}

/// A number of records, and their size in bytes.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(super) struct Amount {
    pub(super) records: u64,
    pub(super) bytes: u64,
}

#[derive(Clone, Debug, Default)]
pub(super) struct History {
    pub(super) head: HistoryHead,
    /// The subject and the size of each record.
    in_order: Map<Replaced, (Subject, u64)>,
    /// The replacement of each record.
    by_subject: Map<(Subject, Revision), Revision>,
    pub(super) bytes: u64,
    /// The records that the limits have not passed. They count for the limits of the table.
    pub(super) recent: Amount,
}

impl History {
    pub(super) fn new(head: HistoryHead) -> Self {
        History { head, ..History::default() }
    }

    pub(super) fn maps(&self) -> [&dyn AnyMap; 2] {
        [&self.in_order, &self.by_subject]
    }

    pub(super) fn maps_mut(&mut self) -> [&mut dyn AnyMap; 2] {
        [&mut self.in_order, &mut self.by_subject]
    }

    /// Whether the history has all records that were the newest of their keys at a revision.
    pub(super) fn reaches(&self, revision: Revision) -> bool {
        revision >= self.head.complete_from
    }

    pub(super) fn add(&mut self, replaced: Replaced, subject: &Subject, size: u64) {
        self.in_order.add(replaced, (subject.clone(), size));
        self.by_subject.add((subject.clone(), replaced.revision), replaced.by);
        self.bytes += size;
        if replaced > self.head.passed {
            self.recent = Amount { records: self.recent.records + 1, bytes: self.recent.bytes + size };
        }
    }

    pub(super) fn remove(&mut self, replaced: Replaced) {
        let Some((subject, size)) = self.in_order.remove(&replaced) else { return };
        self.by_subject.remove(&(subject, replaced.revision));
        self.bytes -= size;
        self.head.complete_from = self.head.complete_from.max(replaced.by);
        if replaced > self.head.passed {
            self.recent = Amount { records: self.recent.records - 1, bytes: self.recent.bytes - size };
        }
    }

    pub(super) fn oldest(&self) -> Option<Replaced> {
        self.in_order.first().map(|(replaced, _)| replaced)
    }

    /// The record that the limits reach next.
    pub(super) fn oldest_recent(&self) -> Option<Replaced> {
        self.in_order.up_from(Excluded(self.head.passed)).next().map(|(replaced, _)| replaced)
    }

    /// The limits pass the oldest recent record. `versions_of` is the number of former versions that its key keeps. Returns the records that
    /// must be removed, or `None` without a recent record.
    pub(super) fn pass(&mut self, versions_of: impl FnOnce(&Subject) -> u32) -> Option<Vec<Replaced>> {
        let (replaced, (subject, size)) = self.in_order.up_from(Excluded(self.head.passed)).next()?;
        self.head.passed = replaced;
        self.recent = Amount { records: self.recent.records - 1, bytes: self.recent.bytes - size };
        let versions = versions_of(&subject) as usize;
        let all = self.by_subject.up_from(Included((subject.clone(), Revision(0))));
        let mut all = all.map_while(|((found, revision), by)| (found == subject).then_some(Replaced { by, revision }));
        let mut passed: Vec<_> = all.by_ref().take_while(|version| *version != replaced).chain([replaced]).collect();
        passed.truncate(passed.len().saturating_sub(versions - all.take(versions).count()));
        Some(passed)
    }

    /// Lets the limits pass over all records again, because they have changed.
    pub(super) fn restart_limits(&mut self) {
        self.head.passed = Replaced::default();
        self.recent = Amount { records: self.in_order.len(), bytes: self.bytes };
    }

    /// The former versions of a key from a revision on, the oldest first.
    pub(super) fn versions(&self, subject: &Subject, from: Revision) -> impl Iterator<Item = Revision> + use<'_> {
        let (versions, subject) = (self.by_subject.up_from(Included((subject.clone(), from))), subject.clone());
        versions.map_while(move |((found, revision), _)| (found == subject).then_some(revision))
    }

    /// The former versions of a key up to a revision, the newest first.
    pub(super) fn versions_down_from(&self, subject: &Subject, at: Revision) -> impl Iterator<Item = Replaced> {
        let versions = self.by_subject.down_from(Included((subject.clone(), at)));
        versions.map_while(move |((found, revision), by)| (found == *subject).then_some(Replaced { by, revision }))
    }

    /// The first key from a position on that has former versions, with the oldest one.
    pub(super) fn first_key(&self, from: Bound<&Subject>) -> Option<(Subject, Revision)> {
        let from = match from {
            Included(subject) => Included((subject.clone(), Revision(0))),
            Excluded(subject) => Excluded((subject.clone(), Revision(u64::MAX))),
            Unbounded => Unbounded,
        };
        self.by_subject.up_from(from).next().map(|(key, _)| key)
    }
}
