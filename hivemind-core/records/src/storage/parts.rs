//! The files of one map: which of their entries are removed, and how they are read together.

use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use bytes::Bytes;
use hivemind_types::ids::Digest256;
use hivemind_types::keys::Hasher;
use hivemind_types::wire::codec;
use serde::{Deserialize, Serialize};

use super::binding::{Binding, FileIdentity, Layout};
use super::block::{Entry, ReadMode};
use super::key_filter::KeyHash;
use super::sorted_file::{Cursor, FileHead, SortedFile};
use super::{File, FileError, FileId, Files};

/// What a manifest has about a [`Part`].
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct PartHead {
    file: FileHead,
    /// One bit for each entry, the lowest bit of a byte first. The end is left out if it has no set
    /// bit.
    removed: Bytes,
    removed_bytes: u64,
}

/// A file, and which of its entries are removed.
#[derive(Clone)]
pub(crate) struct Part {
    pub(super) file: Arc<SortedFile>,
    /// See [`PartHead::removed`].
    removed: Arc<Vec<u64>>,
    pub(super) removed_bytes: u64,
    /// The number of entries that are not removed.
    pub(super) len: u32,
}

impl Part {
    pub(super) fn new(file: Arc<SortedFile>) -> Self {
        Part {
            removed: Arc::default(),
            removed_bytes: 0,
            len: file.head.entries,
            file,
        }
    }

    pub(crate) fn head(&self) -> PartHead {
        let removed = self
            .removed
            .iter()
            .flat_map(|word| word.to_le_bytes())
            .collect::<Vec<u8>>()
            .into();
        PartHead {
            file: self.file.head.clone(),
            removed,
            removed_bytes: self.removed_bytes,
        }
    }

    /// `None` if the head is malformed.
    pub(crate) fn from_head(
        PartHead {
            file,
            removed,
            removed_bytes,
        }: PartHead,
    ) -> Option<Self> {
        let (words, []) = removed.as_chunks() else {
            return None;
        };
        let removed: Vec<u64> = words.iter().map(|word| u64::from_le_bytes(*word)).collect();
        let marked_end = removed
            .iter()
            .rposition(|word| *word != 0)
            .map_or(0, |last| {
                64 * (last + 1) - removed[last].leading_zeros() as usize
            });
        if marked_end > file.entries as usize
            || file.first > file.last
            || u64::from(file.entries) > file.id.bytes
        {
            return None;
        }
        let len = file.entries - removed.iter().map(|word| word.count_ones()).sum::<u32>();
        Some(Part {
            file: SortedFile::new(file, None, None),
            removed: Arc::new(removed),
            removed_bytes,
            len,
        })
    }

    pub(crate) fn open(&mut self, files: &dyn Files) {
        self.file = SortedFile::new(
            self.file.head.clone(),
            files.get(&self.id()),
            self.identity().map(Binding::Stamps),
        );
    }

    pub(crate) fn layout(&self) -> Layout {
        self.file.layout()
    }

    /// `None` for a plain file.
    pub(crate) fn identity(&self) -> Option<FileIdentity> {
        match self.file.binding.get()? {
            Binding::Stamps(identity) => Some(*identity),
            Binding::Fingerprints(_) => None,
        }
    }

    /// Completes [`Part::from_head`] for a bound file.
    pub(crate) fn set_identity(&self, identity: FileIdentity) {
        self.file.binding.get_or_init(|| Binding::Stamps(identity));
    }

    /// See [`SortedFile::is_confirmed`].
    pub(crate) fn is_confirmed(&self) -> bool {
        self.file.is_confirmed()
    }

    /// Whether the next read would confirm the file first.
    pub(crate) fn awaits_confirmation(&self) -> bool {
        !self.is_confirmed() && !self.is_suspect()
    }

    /// See [`SortedFile::confirm`]. After an error, the file is suspect.
    pub(crate) fn confirm(&self) -> Result<(), FileError> {
        self.file.confirm()
    }

    /// See [`SortedFile::is_assumed_intact`].
    pub(crate) fn assume_intact(&self) {
        self.file.is_assumed_intact.store(true, Ordering::Relaxed);
    }

    /// `None` if the file is missing.
    pub(crate) fn handle(&self) -> Option<&Arc<dyn File>> {
        self.file.handle.as_ref()
    }

    /// Whether both are the same part, perhaps at different times.
    pub(crate) fn is_same(&self, other: &Part) -> bool {
        Arc::ptr_eq(&self.file, &other.file)
    }

    /// Whether the file is missing, or a read of it has failed.
    pub(crate) fn is_suspect(&self) -> bool {
        self.file.is_suspect.load(Ordering::Relaxed)
    }

    /// See [`SortedFile::may_be_intact`].
    pub(crate) fn may_be_intact(&self) -> bool {
        self.file.may_be_intact.load(Ordering::Relaxed)
    }

    pub(crate) fn set_suspect(&self, is_suspect: bool) {
        self.file.is_suspect.store(is_suspect, Ordering::Relaxed);
    }

    /// The encoded first and last key of the file.
    pub(crate) fn key_range(&self) -> (&[u8], &[u8]) {
        (&self.file.head.first, &self.file.head.last)
    }

    pub(crate) fn has_removed(&self) -> bool {
        self.len < self.file.head.entries
    }

    pub(crate) fn id(&self) -> FileId {
        self.file.head.id
    }

    pub(crate) fn len(&self) -> u32 {
        self.len
    }

    /// The size of the entries that are not removed.
    pub(crate) fn bytes(&self) -> u64 {
        self.file.head.bytes.saturating_sub(self.removed_bytes)
    }

    /// The bits of the 64 entries around this one. A bit is set unless its entry is removed.
    fn word(&self, number: u32) -> u64 {
        !self
            .removed
            .get(number as usize / 64)
            .copied()
            .unwrap_or_default()
    }

    pub(super) fn has(&self, number: u32) -> bool {
        self.word(number) >> (number % 64) & 1 == 1
    }

    /// The first entry from this number on.
    pub(super) fn first_from(&self, mut number: u32) -> Option<u32> {
        while self.word(number) >> (number % 64) == 0 {
            number = (number | 63).checked_add(1)?;
        }
        number
            .checked_add((self.word(number) >> (number % 64)).trailing_zeros())
            .filter(|number| *number < self.file.head.entries)
    }

    /// The numbers of all entries.
    pub(super) fn numbers(&self) -> impl Iterator<Item = u32> {
        std::iter::successors(self.first_from(0), |number| self.first_from(number + 1))
    }

    /// The number of entries among these numbers.
    pub(super) fn count(&self, Range { mut start, end }: Range<u32>) -> u64 {
        let mut count = 0;
        while start < end {
            let bits = (64 - start % 64).min(end - start);
            count += u64::from((self.word(start) >> (start % 64) << (64 - bits)).count_ones());
            start += bits;
        }
        count
    }

    /// The last entry before this number.
    fn last_before(&self, end: u32) -> Option<u32> {
        let mut number = end.checked_sub(1)?;
        while self.word(number) << (63 - number % 64) == 0 {
            number = (number & !63).checked_sub(1)?;
        }
        Some(number - (self.word(number) << (63 - number % 64)).leading_zeros())
    }

    /// Marks an entry that exists as removed. It has about this size.
    pub(super) fn remove(&mut self, number: u32, bytes: u64) {
        assert!(
            number < self.file.head.entries && self.has(number),
            "an entry is removed once"
        );
        let words = Arc::make_mut(&mut self.removed);
        let word = number as usize / 64;
        if words.len() <= word {
            words.resize(word + 1, 0);
        }
        words[word] |= 1 << (number % 64);
        self.len -= 1;
        self.removed_bytes += bytes;
    }

    /// Whether a key is in the range of the file. With its `hash`, the filters of the file are
    /// asked too.
    pub(super) fn may_have(&self, key: &[u8], hash: Option<KeyHash>) -> Result<bool, FileError> {
        let (first, last) = self.key_range();
        if key < first || key > last {
            return Ok(false);
        }
        hash.map_or(Ok(true), |hash| self.file.may_have(key, hash))
    }

    /// A position that is at no entry yet.
    pub(super) fn start(&self, mode: ReadMode) -> Position<'_> {
        Position {
            part: self,
            cursor: Cursor::new(&self.file, mode),
            number: 0,
        }
    }
}

/// The [origin](Binding::new) of a file that is made of some parts. `recipe` says how.
pub(super) fn origin_of(recipe: &[u8], parts: &[Part]) -> Digest256 {
    let mut hasher = Hasher::default();
    hasher.update(recipe);
    for part in parts {
        hasher.update(&codec::encode(&(part.id(), &part.removed[..])));
    }
    hasher.digest()
}

/// An entry of a part.
pub(super) struct Position<'a> {
    pub(super) part: &'a Part,
    pub(super) cursor: Cursor<'a>,
    pub(super) number: u32,
}

impl Position<'_> {
    pub(super) fn entry(&self) -> Result<Entry<'_>, FileError> {
        self.cursor.entry(self.number)
    }

    pub(super) fn damaged(&self) -> FileError {
        self.part.file.damaged()
    }

    /// Moves to the entry of a key that the part [may have](Part::may_have). Returns whether there
    /// is one.
    pub(super) fn find(&mut self, key: &[u8]) -> Result<bool, FileError> {
        self.number = self.cursor.seek(key)?;
        if !self.part.has(self.number) {
            return Ok(false);
        }
        self.cursor.load(self.number)?;
        Ok(self.entry()?.key == key)
    }

    /// Moves to the first entry from a number on, or downwards to the last one before it. Returns
    /// whether there is one.
    pub(super) fn move_to(&mut self, number: u32, is_down: bool) -> Result<bool, FileError> {
        let Some(number) = (if is_down {
            self.part.last_before(number)
        } else {
            self.part.first_from(number)
        }) else {
            return Ok(false);
        };
        self.number = number;
        self.cursor.load(number).map(|()| true)
    }
}

/// Reads the entries of several parts in the order of their keys. It reads nothing of a part before
/// it reaches its keys.
pub(super) struct Scan<'a> {
    /// The parts that it has not reached, the next one last.
    waiting: Vec<&'a Part>,
    reached: Vec<Position<'a>>,
    /// The place in `reached` of the entry that was returned last.
    current: Option<usize>,
    boundary: Option<Vec<u8>>,
    is_down: bool,
    mode: ReadMode,
}

impl<'a> Scan<'a> {
    /// Reads upwards the keys from `boundary` on, or downwards those below it.
    pub(super) fn new(parts: &'a [Part], boundary: Option<Vec<u8>>, is_down: bool) -> Self {
        let has_keys = |FileHead { first, last, .. }: &FileHead| {
            boundary.as_deref().is_none_or(|boundary| {
                if is_down {
                    &first[..] < boundary
                } else {
                    &last[..] >= boundary
                }
            })
        };
        let mut waiting: Vec<&Part> = parts
            .iter()
            .filter(|part| has_keys(&part.file.head))
            .collect();
        waiting.sort_unstable_by(|one, other| {
            let one = &one.file.head;
            let other = &other.file.head;
            if is_down {
                one.last.cmp(&other.last)
            } else {
                other.first.cmp(&one.first)
            }
        });
        Scan {
            waiting,
            reached: Vec::new(),
            current: None,
            boundary,
            is_down,
            mode: ReadMode::Cached,
        }
    }

    pub(super) fn with_mode(self, mode: ReadMode) -> Self {
        Scan { mode, ..self }
    }

    /// Reads all entries upwards, for a job.
    pub(super) fn once(parts: &'a [Part]) -> Self {
        Scan {
            mode: ReadMode::Once,
            ..Scan::new(parts, None, false)
        }
    }

    pub(super) fn next(&mut self) -> Result<Option<&Position<'a>>, FileError> {
        let is_down = self.is_down;
        if let Some(current) = self.current.take() {
            let position = &mut self.reached[current];
            if !position.move_to(position.number + u32::from(!is_down), is_down)? {
                self.reached.swap_remove(current);
            }
        }
        let precedes = |one: &[u8], other: &[u8]| if is_down { one > other } else { one < other };
        loop {
            let mut next: Option<(usize, &[u8])> = None;
            for (place, position) in self.reached.iter().enumerate() {
                let key = position.entry()?.key;
                next = next
                    .filter(|(_, best)| precedes(best, key))
                    .or(Some((place, key)));
            }
            let start_of = |part: &'a Part| {
                if is_down {
                    &part.file.head.last
                } else {
                    &part.file.head.first
                }
            };
            let Some(part) = self
                .waiting
                .pop_if(|part| next.is_none_or(|(_, key)| precedes(start_of(part), key)))
            else {
                self.current = next.map(|(place, _)| place);
                return Ok(self.current.map(|current| &self.reached[current]));
            };
            let mut position = part.start(self.mode);
            let end = if is_down { part.file.head.entries } else { 0 };
            let start = self
                .boundary
                .as_ref()
                .map_or(Ok(end), |boundary| position.cursor.seek(boundary))?;
            if position.move_to(start, is_down)? {
                self.reached.push(position);
            }
        }
    }
}
