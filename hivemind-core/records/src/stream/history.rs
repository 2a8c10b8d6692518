//! The history of a table: the records that newer ones have replaced, and the deletions.
//!
//! The limits of the table pass over these records in the order of their replacement. A record that
//! they have passed stays if it is one of the last versions of a key that exists. The versions of a
//! key never have a hole.

use std::ops::Bound::{self, Excluded, Included, Unbounded};

use serde::{Deserialize, Serialize};

use crate::model::{Revision, RevisionExt as _, Subject};
use crate::storage::{AnyMap, FileError, Key, Map};

/// A record in the history. A deletion is its own replacement.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(crate) struct Replaced {
    pub(crate) by: Revision,
    pub(crate) revision: Revision,
}

impl Replaced {
    pub(crate) fn is_deletion(self) -> bool {
        self.by == self.revision
    }
}

/// An entry of the history.
pub(crate) struct Version {
    pub(crate) replaced: Replaced,
    pub(crate) subject: Subject,
    /// See [`Record::size`](crate::Record::size).
    pub(crate) size: u64,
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
pub(crate) struct HistoryHead {
    /// The last record that the limits have passed.
    passed: Replaced,
    /// The state of the table is known for each revision from this one on.
    complete_from: Revision,
}

impl HistoryHead {
    pub(crate) fn complete_from(revision: Revision) -> Self {
        HistoryHead {
            passed: Replaced::default(),
            complete_from: revision,
        }
    }
}

/// A number of records, and their size in bytes.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Amount {
    pub(crate) records: u64,
    pub(crate) bytes: u64,
}

impl Amount {
    /// The amount without one record of this size.
    pub(crate) fn without(self, size: u64) -> Amount {
        Amount {
            records: self.records - 1,
            bytes: self.bytes - size,
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    pub(crate) head: HistoryHead,
    /// The subject and the size of each record.
    pub(crate) in_order: Map<Replaced, (Subject, u64)>,
    /// The replacement of each record.
    pub(crate) by_subject: Map<(Subject, Revision), Revision>,
    pub(crate) bytes: u64,
    /// The records that the limits have not passed. They count for the limits of the table.
    pub(crate) recent: Amount,
}

impl History {
    pub(crate) fn new(head: HistoryHead) -> Self {
        History {
            head,
            ..History::default()
        }
    }

    pub(crate) fn maps(&self) -> [&dyn AnyMap; 2] {
        [&self.in_order, &self.by_subject]
    }

    pub(crate) fn maps_mut(&mut self) -> [&mut dyn AnyMap; 2] {
        [&mut self.in_order, &mut self.by_subject]
    }

    /// Whether the history has all records that were the newest of their keys at a revision.
    pub(crate) fn reaches(&self, revision: Revision) -> bool {
        revision >= self.head.complete_from
    }

    pub(crate) fn add(&mut self, replaced: Replaced, subject: &Subject, size: u64) {
        self.in_order.add(replaced, (subject.clone(), size));
        self.by_subject
            .add((subject.clone(), replaced.revision), replaced.by);
        self.bytes += size;
        if replaced > self.head.passed {
            self.recent = Amount {
                records: self.recent.records + 1,
                bytes: self.recent.bytes + size,
            };
        }
    }

    /// Removes entries. Returns them in their order.
    pub(crate) fn remove(&mut self, unwanted: Vec<Replaced>) -> Result<Vec<Version>, FileError> {
        let removed = self.remove_in_order(unwanted)?;
        let mut keys: Vec<_> = removed
            .iter()
            .map(|version| (version.subject.clone(), version.replaced.revision))
            .collect();
        keys.sort_unstable();
        let mut sweep = self.by_subject.sweep();
        let locations = keys
            .iter()
            .filter_map(|key| sweep.locate(key).transpose())
            .collect::<Result<Vec<_>, _>>()?;
        self.by_subject.remove_at(locations);
        Ok(removed)
    }

    fn remove_in_order(&mut self, mut unwanted: Vec<Replaced>) -> Result<Vec<Version>, FileError> {
        unwanted.sort_unstable();
        unwanted.dedup();
        let mut sweep = self.in_order.sweep();
        let mut locations = Vec::with_capacity(unwanted.len());
        let mut removed = Vec::with_capacity(unwanted.len());
        for replaced in unwanted {
            let Some(((subject, size), location)) = sweep.get_old(&replaced)? else {
                continue;
            };
            self.bytes -= size;
            self.head.complete_from = self.head.complete_from.max(replaced.by);
            if replaced > self.head.passed {
                self.recent = self.recent.without(size);
            }
            locations.push(location);
            removed.push(Version {
                replaced,
                subject,
                size,
            });
        }
        self.in_order.remove_at(locations);
        Ok(removed)
    }

    /// The entries from a position on, in the order of their replacement.
    pub(crate) fn entries(
        &self,
        start: Bound<Replaced>,
    ) -> impl Iterator<Item = Result<Version, FileError>> {
        self.in_order.up_from(start).map(|entry| {
            entry.map(|(replaced, (subject, size))| Version {
                replaced,
                subject,
                size,
            })
        })
    }

    /// The entries in the order in which the limits reach them.
    pub(crate) fn recent_entries(&self) -> impl Iterator<Item = Result<Version, FileError>> {
        self.entries(Excluded(self.head.passed))
    }

    /// The limits pass the oldest [recent entries](History::recent_entries). `versions_of` is the
    /// number of former versions that a key keeps. It gets the keys in their order. Returns the
    /// entries that have left the history.
    pub(crate) fn pass(
        &mut self,
        mut passed: Vec<Version>,
        mut versions_of: impl FnMut(&Subject) -> Result<u32, FileError>,
    ) -> Result<Vec<Version>, FileError> {
        for version in &passed {
            self.head.passed = version.replaced;
            self.recent = self.recent.without(version.size);
        }
        // Only the last passed version of each key matters.
        passed.sort_unstable_by(|one, other| {
            one.subject
                .cmp(&other.subject)
                .then(other.replaced.cmp(&one.replaced))
        });
        passed.dedup_by(|one, other| one.subject == other.subject);
        let mut sweep = self.by_subject.sweep();
        let mut unwanted = Vec::with_capacity(passed.len());
        let mut locations = Vec::with_capacity(passed.len());
        for Version {
            subject, replaced, ..
        } in passed
        {
            let kept = versions_of(&subject)?;
            // Later versions only matter if they count for the kept ones.
            let end = if kept == 0 {
                replaced.revision.next()
            } else {
                Revision::MAX
            };
            let through = (subject.clone(), replaced.revision);
            sweep.all_but_last(
                &(subject.clone(), Revision(0)),
                &(subject, end),
                kept.into(),
                &through,
                |(_, revision), by, location| {
                    unwanted.push(Replaced { by, revision });
                    locations.push(location);
                },
            )?;
        }
        self.by_subject.remove_at(locations);
        self.remove_in_order(unwanted)
    }

    /// The state of the table is not known before this revision.
    pub(crate) fn forget_before(&mut self, revision: Revision) {
        self.head.complete_from = self.head.complete_from.max(revision);
    }

    /// Lets the limits pass over all records again, because they have changed.
    pub(crate) fn restart_limits(&mut self) {
        self.head.passed = Replaced::default();
        self.recent = Amount {
            records: self.in_order.len(),
            bytes: self.bytes,
        };
    }

    /// The former versions of a key from a revision on, the oldest first.
    pub(crate) fn versions(
        &self,
        subject: &Subject,
        from: Revision,
    ) -> impl Iterator<Item = Result<Replaced, FileError>> + use<'_> {
        versions_of(
            subject.clone(),
            self.by_subject.up_from(Included((subject.clone(), from))),
        )
    }

    /// The last former version of a key up to a revision.
    pub(crate) fn version_at(
        &self,
        subject: &Subject,
        at: Revision,
    ) -> Result<Option<Replaced>, FileError> {
        versions_of(
            subject.clone(),
            self.by_subject.down_from(Included((subject.clone(), at))),
        )
        .next()
        .transpose()
    }

    /// The first key from a position on that has former versions, with the oldest one.
    pub(crate) fn first_key(
        &self,
        from: Bound<&Subject>,
    ) -> Result<Option<(Subject, Revision)>, FileError> {
        let from = match from {
            Included(subject) => Included((subject.clone(), Revision(0))),
            Excluded(subject) => Excluded((subject.clone(), Revision(u64::MAX))),
            Unbounded => Unbounded,
        };
        Ok(self
            .by_subject
            .up_from(from)
            .next()
            .transpose()?
            .map(|(key, _)| key))
    }
}

/// The first entries of a scan of [`History::by_subject`], while they have this key.
fn versions_of(
    subject: Subject,
    entries: impl Iterator<Item = Result<((Subject, Revision), Revision), FileError>>,
) -> impl Iterator<Item = Result<Replaced, FileError>> {
    entries.map_while(move |entry| {
        entry
            .map(|((found, revision), by)| (found == subject).then_some(Replaced { by, revision }))
            .transpose()
    })
}
