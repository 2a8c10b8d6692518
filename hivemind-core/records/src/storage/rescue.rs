//! Saves what a damaged file still has, and finds the ranges of keys that it has lost.

use std::ops::Bound::{self, Excluded, Included};

use super::files::{FileError, Files};
use super::merge::Merge;
use super::parts::Part;
use super::sorted_writer::SortedWriter;

/// A range of encoded keys.
pub(crate) type KeyRange = (Bound<Vec<u8>>, Bound<Vec<u8>>);

/// A new file with the readable entries of a part.
pub(crate) struct Rescue {
    merge: Merge,
    /// The damaged file, with only the entries that could not be read.
    pub(crate) unreadable: Part,
    /// The keys of these entries are in these ranges, which are sorted.
    pub(crate) gaps: Vec<KeyRange>,
}

impl Rescue {
    /// # Errors
    /// The new file cannot be written.
    pub(crate) fn run(part: &Part, has_filters: bool, files: &dyn Files) -> Result<Self, FileError> {
        let mut writer = SortedWriter::new(files, has_filters)?;
        let mut unreadable = part.clone();
        let mut gaps = Vec::new();
        let (first, last) = part.key_range();
        // The number and the key at which the entries continue that were not seen.
        let mut unseen = 0;
        let mut unseen_from = Included(first.to_vec());
        for leaf in part.file.readable_leaves() {
            let Some(entries) = (0..leaf.block.len).map(|place| leaf.block.entry(place)).collect::<Option<Vec<_>>>() else { continue };
            let Some((lowest, highest)) = entries.first().zip(entries.last()) else { continue };
            if !writer.accepts(lowest.key) || !entries.is_sorted_by(|one, next| one.key < next.key) {
                continue;
            }
            if part.count(unseen..leaf.numbers.start) > 0 {
                gaps.push((unseen_from, Excluded(lowest.key.to_vec())));
            }
            unseen = leaf.numbers.end;
            unseen_from = Excluded(highest.key.to_vec());
            for (number, entry) in leaf.numbers.clone().zip(entries).filter(|(number, _)| part.has(*number)) {
                match part.file.whole_body(entry) {
                    Ok(body) => {
                        writer.add(entry.key, entry.value, &body)?;
                        unreadable.remove(number, 0);
                    }
                    Err(_) => gaps.push((Included(entry.key.to_vec()), Included(entry.key.to_vec()))),
                }
            }
        }
        if part.count(unseen..part.file.head.entries) > 0 {
            gaps.push((unseen_from, Included(last.to_vec())));
        }
        let mut readable = part.clone();
        readable.remove_all_of(&unreadable);
        let origins = vec![0; readable.len as usize];
        Ok(Rescue { merge: Merge::new(vec![readable], writer.finish()?, origins), unreadable, gaps })
    }

    /// Whether the map still has all unreadable entries. A read that succeeded at another time may have removed one.
    pub(crate) fn is_current(&self, parts: &[Part]) -> bool {
        parts.iter().any(|part| part.is_same(&self.unreadable) && self.unreadable.numbers().all(|number| part.has(number)))
    }

    /// Replaces the damaged file by the new one.
    pub(super) fn apply(&self, parts: &mut Vec<Part>) {
        let damaged = parts.iter_mut().find(|part| part.is_same(&self.unreadable)).expect("the rescue is current");
        damaged.remove_all_of(&self.unreadable);
        self.merge.apply(parts);
    }
}

impl Part {
    fn remove_all_of(&mut self, other: &Part) {
        for number in other.numbers() {
            self.remove(number, 0);
        }
    }
}
