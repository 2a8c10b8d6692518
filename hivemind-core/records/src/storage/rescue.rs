//! Saves what a damaged file still has, and finds the ranges of keys that it has lost.

use std::ops::Bound::{self, Excluded, Included};

use super::binding::Binding;
use super::leaf_search::Leaves;
use super::merge::Merge;
use super::parts::{Part, origin_of};
use super::sorted_writer::SortedWriter;
use super::{FileError, Files};

/// A range of encoded keys.
pub(crate) type KeyRange = (Bound<Vec<u8>>, Bound<Vec<u8>>);

/// What an entry of a damaged file needs to be kept.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Evidence {
    /// Something outside its block confirms it.
    Confirmed,
    /// It is not near any damage. This is the last resort for a plain file, if no voter has a
    /// better copy.
    Plausible,
}

/// A new file with the readable entries of a part.
pub(crate) struct Rescue {
    merge: Merge,
    /// The damaged file, with only the entries that could not be read.
    pub(crate) unreadable: Part,
    /// The keys of these entries are in these ranges, which are sorted. The doubted ones are not.
    pub(crate) gaps: Vec<KeyRange>,
}

impl Rescue {
    /// `on_doubted` gets the key of each entry that can be read, but lacks the evidence.
    ///
    /// # Errors
    /// The new file cannot be written.
    pub(crate) fn run(
        part: &Part,
        has_filters: bool,
        evidence: Evidence,
        files: &dyn Files,
        mut on_doubted: impl FnMut(&[u8]),
    ) -> Result<Self, FileError> {
        let doubted = part.doubted(has_filters, evidence);
        let binding = Binding::new(part.layout(), || {
            origin_of(b"rescue", std::slice::from_ref(part))
        });
        let mut writer = SortedWriter::new(files, has_filters, binding)?;
        let mut unreadable = part.clone();
        let mut gaps = Vec::new();
        let (first, last) = part.key_range();
        // The number and the key at which the entries continue that were not seen.
        let mut unseen = 0;
        let mut unseen_from = Included(first.to_vec());
        for leaf in Leaves::of(&part.file, has_filters).read() {
            let Some(entries) = (0..leaf.block.len)
                .map(|place| leaf.block.entry(place))
                .collect::<Option<Vec<_>>>()
            else {
                continue;
            };
            let Some((lowest, highest)) = entries.first().zip(entries.last()) else {
                continue;
            };
            if !writer.accepts(lowest.key) || !entries.is_sorted_by(|one, next| one.key < next.key)
            {
                continue;
            }
            if part.count(unseen..leaf.numbers.start) > 0 {
                gaps.push((unseen_from, Excluded(lowest.key.to_vec())));
            }
            unseen = leaf.numbers.end;
            unseen_from = Excluded(highest.key.to_vec());
            for (number, entry) in leaf
                .numbers
                .clone()
                .zip(entries)
                .filter(|(number, _)| part.has(*number))
            {
                if doubted.has(number) {
                    on_doubted(entry.key);
                    continue;
                }
                match part.file.whole_body(entry) {
                    Ok(body) => {
                        writer.add(entry.key, entry.value, &body)?;
                        unreadable.remove(number, 0);
                    }
                    Err(_) => {
                        gaps.push((Included(entry.key.to_vec()), Included(entry.key.to_vec())))
                    }
                }
            }
        }
        if part.count(unseen..part.file.head.entries) > 0 {
            gaps.push((unseen_from, Included(last.to_vec())));
        }
        let mut readable = part.clone();
        readable.remove_all_of(&unreadable);
        let origins = vec![0; readable.len as usize];
        Ok(Rescue {
            merge: Merge::new(vec![readable], writer.finish()?, origins),
            unreadable,
            gaps,
        })
    }

    /// Whether the map still has all unreadable entries. A read that succeeded at another time may
    /// have removed one.
    pub(crate) fn is_current(&self, parts: &[Part]) -> bool {
        parts.iter().any(|part| {
            part.is_same(&self.unreadable)
                && self.unreadable.numbers().all(|number| part.has(number))
        })
    }

    /// Replaces the damaged file by the new one.
    pub(super) fn apply(&self, parts: &mut Vec<Part>) {
        let damaged = parts
            .iter_mut()
            .find(|part| part.is_same(&self.unreadable))
            .expect("the rescue is current");
        damaged.remove_all_of(&self.unreadable);
        self.merge.apply(parts);
    }
}

impl Part {
    /// The part with only the entries that may be wrong, even if they can be read. A file that can
    /// be confirmed has none.
    pub(crate) fn doubted(&self, has_filters: bool, evidence: Evidence) -> Part {
        if self.confirm().is_ok() {
            let mut none = self.clone();
            none.remove_all_of(self);
            return none;
        }
        match evidence {
            Evidence::Confirmed => self.clone(),
            Evidence::Plausible => self.implausible(has_filters),
        }
    }

    /// A misplaced run of bytes breaks the pieces at its ends, and a leaf within it has the wrong
    /// keys. So a leaf is plausible if it and all its bodies can be read. If nothing at all is
    /// broken, the wrong bytes can be anywhere.
    fn implausible(&self, has_filters: bool) -> Part {
        let leaves = Leaves::of(&self.file, has_filters);
        let has_all_parents = leaves.has_all_parents;
        let mut implausible = self.clone();
        let mut unbroken = 0;
        for leaf in leaves.read().filter(|leaf| {
            leaf.block
                .entries()
                .all(|entry| self.file.whole_body(entry).is_ok())
        }) {
            unbroken += leaf.block.len as u32;
            for number in leaf.numbers.filter(|number| self.has(*number)) {
                implausible.remove(number, 0);
            }
        }
        let is_damage_located = !has_all_parents || unbroken < self.file.head.entries;
        if is_damage_located {
            implausible
        } else {
            self.clone()
        }
    }

    pub(crate) fn remove_all_of(&mut self, other: &Part) {
        for number in other.numbers() {
            self.remove(number, 0);
        }
    }
}
