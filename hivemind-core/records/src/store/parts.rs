//! The files of one map: which of their entries are removed, how they are read together, and when they are merged.

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::block::Entry;
use super::files::{FileError, FileId, Files, Sizes};
use super::key_filter::KeyHash;
use super::sorted_file::{Cursor, FileHead, SortedFile, SortedWriter};

/// The maximum number of files in one merge.
const MAX_MERGED: usize = 64;

/// What a manifest has about a [`Part`].
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct PartHead {
    file: FileHead,
    /// One bit for each entry, the lowest bit of a byte first. The end is left out if it has no set bit.
    removed: Bytes,
    removed_bytes: u64,
}

/// A file, and which of its entries are removed.
#[derive(Clone)]
pub(crate) struct Part {
    file: Arc<SortedFile>,
    /// See [`PartHead::removed`].
    removed: Arc<Vec<u64>>,
    removed_bytes: u64,
    /// The number of entries that are not removed.
    len: u32,
}

impl Part {
    pub(super) fn new(file: Arc<SortedFile>) -> Self {
        Part { removed: Arc::default(), removed_bytes: 0, len: file.head.entries, file }
    }

    pub(super) fn head(&self) -> PartHead {
        let removed = self.removed.iter().flat_map(|word| word.to_le_bytes()).collect::<Vec<u8>>().into();
        PartHead { file: self.file.head.clone(), removed, removed_bytes: self.removed_bytes }
    }

    pub(super) fn from_head(PartHead { file, removed, removed_bytes }: PartHead) -> Option<Self> {
        let removed: Vec<u64> = removed.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word)).collect();
        let len = removed.iter().try_fold(file.entries, |len, word| len.checked_sub(word.count_ones()))?;
        Some(Part { file: SortedFile::new(file, None), removed: Arc::new(removed), removed_bytes, len })
    }

    pub(super) fn open(&mut self, files: &dyn Files) -> Result<(), FileError> {
        self.file = SortedFile::new(self.file.head.clone(), Some(files.get(&self.id()).ok_or_else(|| self.file.damaged())?));
        Ok(())
    }

    pub(crate) fn id(&self) -> FileId {
        self.file.head.id
    }

    pub(super) fn len(&self) -> u32 {
        self.len
    }

    /// The size of the entries that are not removed.
    fn bytes(&self) -> u64 {
        self.file.head.bytes.saturating_sub(self.removed_bytes)
    }

    /// The bits of the 64 entries around this one. A bit is set unless its entry is removed.
    fn word(&self, number: u32) -> u64 {
        !self.removed.get(number as usize / 64).copied().unwrap_or_default()
    }

    fn has(&self, number: u32) -> bool {
        self.word(number) >> (number % 64) & 1 == 1
    }

    /// The first entry from this number on.
    fn first_from(&self, mut number: u32) -> Option<u32> {
        while self.word(number) >> (number % 64) == 0 {
            number = (number | 63).checked_add(1)?;
        }
        Some(number + (self.word(number) >> (number % 64)).trailing_zeros()).filter(|number| *number < self.file.head.entries)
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
        let (words, word) = (Arc::make_mut(&mut self.removed), number as usize / 64);
        if words.len() <= word {
            words.resize(word + 1, 0);
        }
        words[word] |= 1 << (number % 64);
        (self.len, self.removed_bytes) = (self.len - 1, self.removed_bytes + bytes);
    }

    /// The entry with a key. With its `hash`, the filters of the file are used.
    pub(super) fn find(&self, key: &[u8], hash: Option<KeyHash>) -> Result<Option<Position<'_>>, FileError> {
        if key < &self.file.head.first[..]
            || key > &self.file.head.last[..]
            || !hash.map_or(Ok(true), |hash| self.file.may_have(key, hash))?
        {
            return Ok(None);
        }
        let mut cursor = Cursor::new(&self.file);
        let number = cursor.seek(key)?;
        if !self.has(number) {
            return Ok(None);
        }
        cursor.load(number)?;
        Ok((cursor.entry(number)?.key == key).then_some(Position { part: self, cursor, number }))
    }
}

/// An entry of a part.
pub(super) struct Position<'a> {
    part: &'a Part,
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

    /// Moves to the first entry from a number on, or downwards to the last one before it. Returns whether there is one.
    fn move_to(&mut self, number: u32, is_down: bool) -> Result<bool, FileError> {
        let Some(number) = (if is_down { self.part.last_before(number) } else { self.part.first_from(number) }) else { return Ok(false) };
        self.number = number;
        self.cursor.load(number).map(|()| true)
    }
}

/// Reads the entries of several parts in the order of their keys. It reads nothing of a part before it reaches its keys.
pub(super) struct Scan<'a> {
    /// The parts that it has not reached, the next one last.
    waiting: Vec<&'a Part>,
    reached: Vec<Position<'a>>,
    /// The place in `reached` of the entry that was returned last.
    current: Option<usize>,
    boundary: Option<Vec<u8>>,
    is_down: bool,
}

impl<'a> Scan<'a> {
    /// Reads upwards the keys from `boundary` on, or downwards those below it.
    pub(super) fn new(parts: &'a [Part], boundary: Option<Vec<u8>>, is_down: bool) -> Self {
        let has_keys = |FileHead { first, last, .. }: &FileHead| {
            boundary.as_deref().is_none_or(|boundary| if is_down { &first[..] < boundary } else { &last[..] >= boundary })
        };
        let mut waiting: Vec<&Part> = parts.iter().filter(|part| has_keys(&part.file.head)).collect();
        waiting.sort_unstable_by(|one, other| {
            let (one, other) = (&one.file.head, &other.file.head);
            if is_down { one.last.cmp(&other.last) } else { other.first.cmp(&one.first) }
        });
        Scan { waiting, reached: Vec::new(), current: None, boundary, is_down }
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
                next = next.filter(|(_, best)| precedes(best, key)).or(Some((place, key)));
            }
            let start_of = |part: &'a Part| if is_down { &part.file.head.last } else { &part.file.head.first };
            let Some(part) = self.waiting.pop_if(|part| next.is_none_or(|(_, key)| precedes(start_of(part), key))) else {
                self.current = next.map(|(place, _)| place);
                return Ok(self.current.map(|current| &self.reached[current]));
            };
            let mut position = Position { part, cursor: Cursor::new(&part.file), number: 0 };
            let end = if is_down { part.file.head.entries } else { 0 };
            let start = self.boundary.as_ref().map_or(Ok(end), |boundary| position.cursor.seek(boundary))?;
            if position.move_to(start, is_down)? {
                self.reached.push(position);
            }
        }
    }
}

/// The parts that should become one file. Empty if there are none. `is_ascending`: new keys are usually higher than all others, so that the
/// parts do not overlap.
pub(super) fn choose_merge<'a>(parts: &'a [Part], is_ascending: bool, sizes: Sizes) -> &'a [Part] {
    // A search reads each part that overlaps, so these must be few. The others are only merged to save files. A small map has few
    // anyway, so it keeps the files of its flushes.
    let kept: u64 = parts.iter().map(Part::bytes).sum();
    let file_bytes = (kept / 8).clamp(sizes.file_bytes / 8, sizes.file_bytes);
    let (min_parts, ratio, max_bytes) = if is_ascending { (8, 1, file_bytes) } else { (2, 4, u64::MAX) };
    let newest_of_similar_size = |parts: &'a [Part]| {
        let (mut chosen, mut bytes, mut entries) = (None, 0, 0_u64);
        for (count, part) in (1..=MAX_MERGED).zip(parts.iter().rev()) {
            let is_similar = part.bytes() <= bytes * ratio;
            (bytes, entries) = (bytes + part.bytes(), entries + u64::from(part.len));
            if bytes > max_bytes || entries >= u32::MAX.into() {
                break;
            }
            if is_similar && (count >= min_parts || bytes > max_bytes / 2) {
                chosen = Some(&parts[parts.len() - count..]);
            }
        }
        chosen
    };
    let removed: u64 = parts.iter().map(|part| part.removed_bytes).sum();
    let is_wasteful = removed > kept.max(sizes.memory_bytes / 8);
    let emptiest = || parts.iter().min_by_key(|part| part.bytes() * 64 / part.file.head.bytes.max(1)).filter(|_| is_wasteful);
    let similar = parts.split(|part| part.bytes() > max_bytes / 4).find_map(newest_of_similar_size);
    similar.or_else(|| emptiest().map(std::slice::from_ref)).unwrap_or_default()
}

/// A file with the entries that some parts had.
pub(crate) struct Merge {
    inputs: Vec<Part>,
    output: Part,
    /// For each entry, the place of its part in `inputs`.
    origins: Vec<u8>,
}

impl Merge {
    pub(crate) fn run(inputs: Vec<Part>, has_filters: bool, files: &dyn Files) -> Result<Self, FileError> {
        let (mut scan, mut writer) = (Scan::new(&inputs, None, false), SortedWriter::new(files, has_filters)?);
        let mut origins = Vec::new();
        while let Some(position) = scan.next()? {
            position.cursor.copy(position.entry()?, &mut writer)?;
            origins.extend(inputs.iter().position(|input| std::ptr::eq(input, position.part)).map(|origin| origin as u8));
        }
        Ok(Merge { output: Part::new(writer.finish()?), origins, inputs })
    }

    /// Replaces the inputs. What was removed from them in the meantime is removed from the new file.
    pub(super) fn apply(&self, parts: &mut Vec<Part>) {
        let is_same = |one: &Part, other: &Part| Arc::ptr_eq(&one.file, &other.file);
        let is_input = |part: &Part| self.inputs.iter().any(|input| is_same(input, part));
        let Some(place) = parts.iter().position(is_input) else { return };
        let mut output = self.output.clone();
        for (origin, input) in (0..).zip(&self.inputs) {
            let now = parts.iter().find(|part| is_same(input, part));
            let mut missing = input.len - now.map_or(0, Part::len);
            output.removed_bytes += input.bytes() - now.map_or(0, Part::bytes);
            let old_numbers = std::iter::successors(input.first_from(0), |number| input.first_from(number + 1));
            let mut numbers = old_numbers.zip((0..).zip(&self.origins).filter(|(_, found)| **found == origin));
            while missing > 0
                && let Some((_, (new, _))) = numbers.find(|(old, _)| now.is_none_or(|now| !now.has(*old)))
            {
                output.remove(new, 0);
                missing -= 1;
            }
        }
        parts.retain(|part| !is_input(part));
        parts.insert(place, output);
    }
}
