//! Finds the leaves of a damaged file, also without the blocks that point to them.
//!
//! The end of a block states its length, so a pass over the bytes finds each intact one. The bits
//! of removed entries also need the numbers of its entries. These follow from a block that points
//! to the leaf, or from the piece before it.

use std::collections::BTreeMap;

use bytes::Bytes;

use super::FileError;
use super::block::{Block, Place, ReadMode, is_intact};
use super::sorted_file::{Loaded, SortedFile, end_of};

/// A disk fails in units of this size.
const PAGE_BYTES: u64 = 4 << 10;
/// Each may take the disk seconds, so a search ends after this many.
const MAX_FAILED_READS: u32 = 64;
/// No leaf or index block is larger, even with the longest keys.
const MAX_BLOCK_BYTES: usize = 512 << 10;

/// The leaves of a file whose numbers are known.
pub(super) struct Leaves<'a> {
    file: &'a SortedFile,
    by_offset: BTreeMap<u64, Leaf>,
    /// For the offsets at which a known block ends: the number of entries before it.
    counts: BTreeMap<u64, u32>,
    /// Whether the top block and all index blocks can be read.
    pub(super) has_all_parents: bool,
}

struct Leaf {
    place: Place,
    /// The number of entries up to its end.
    end: u32,
    /// The CRC-32 of the last key that it must have.
    last_key: u32,
}

impl<'a> Leaves<'a> {
    pub(super) fn of(file: &'a SortedFile, has_filters: bool) -> Self {
        let mut leaves = Leaves {
            file,
            by_offset: BTreeMap::new(),
            counts: BTreeMap::from([(0, 0)]),
            has_all_parents: false,
        };
        leaves.has_all_parents = leaves.follow_top();
        if !leaves.has_all_parents {
            leaves.search(has_filters);
        }
        leaves
    }

    /// The readable leaves, in their order. Unless the file is confirmed, they are only plausible.
    pub(super) fn read(self) -> impl Iterator<Item = Loaded> + use<'a> {
        let file = self.file;
        let mut seen = 0;
        self.by_offset.into_values().filter_map(
            move |Leaf {
                      place,
                      end,
                      last_key,
                  }| {
                let block = read_block(file, place, ReadMode::Once)?;
                let start = end.checked_sub(block.len as u32)?;
                if start < seen
                    || end > file.head.entries
                    || crc32fast::hash(block.last()?.key) != last_key
                {
                    return None;
                }
                seen = end;
                Some(Loaded {
                    block,
                    numbers: start..end,
                })
            },
        )
    }

    /// Returns whether it has found all leaves.
    fn follow_top(&mut self) -> bool {
        let file = self.file;
        let Some(top) = file
            .top_in_memory()
            .or_else(|| read_block(file, file.head.top, ReadMode::Correcting))
        else {
            return false;
        };
        self.note_counts(&top);
        let mut has_all = true;
        for (number, child) in top.entries().enumerate() {
            let index = file
                .index_in_memory(number)
                .or_else(|| read_block(file, child.place?, ReadMode::Correcting));
            match index {
                Some(index) if index.last().is_some_and(|last| last.key == child.key) => {
                    self.add_leaves_of(&index)
                }
                _ => has_all = false,
            }
        }
        has_all
    }

    fn add_leaves_of(&mut self, index: &Block) {
        for child in index.entries() {
            if let Some((place, end)) = child.place.zip(end_of(child)) {
                self.by_offset.insert(
                    place.offset,
                    Leaf {
                        place,
                        end,
                        last_key: crc32fast::hash(child.key),
                    },
                );
            }
        }
    }

    fn offset_after(&self, place: Place) -> u64 {
        place
            .offset
            .saturating_add((place.length() + self.file.layout().trailer_bytes()) as u64)
    }

    fn note_counts(&mut self, parent: &Block) {
        for (place, count) in parent
            .entries()
            .filter_map(|child| child.place.zip(end_of(child)))
        {
            self.counts.entry(self.offset_after(place)).or_insert(count);
        }
    }

    /// Adds the leaves that the top block does not lead to.
    fn search(&mut self, has_filters: bool) {
        struct Found {
            place: Place,
            /// The offset of its first large body, or else of the leaf itself.
            start: u64,
            entries: u32,
            last_key: u32,
        }

        let mut leaves = Vec::new();
        for_each_block(self.file, |place, block| {
            let Some(last) = block.last() else { return };
            // Only records have large bodies. Their files have no filters, and their values are
            // longer than a count.
            let is_parent =
                last.place.is_some() && (has_filters || last.value.len() == size_of::<u32>());
            if !is_parent {
                let start = block
                    .entries()
                    .find_map(|entry| entry.place)
                    .unwrap_or(place)
                    .offset;
                leaves.push(Found {
                    place,
                    start,
                    entries: block.len as u32,
                    last_key: crc32fast::hash(last.key),
                });
            } else if let Some(count) = end_of(last) {
                self.note_counts(block);
                self.counts.entry(self.offset_after(place)).or_insert(count);
            }
        });
        for Found {
            place,
            start,
            entries,
            last_key,
        } in leaves
        {
            let after = self.offset_after(place);
            let from_parent = self.counts.get(&after).copied();
            let Some(end) = from_parent.or_else(|| self.counts.get(&start)?.checked_add(entries))
            else {
                continue;
            };
            self.counts.insert(after, end);
            self.by_offset.entry(place.offset).or_insert(Leaf {
                place,
                end,
                last_key,
            });
        }
    }
}

fn read_block(file: &SortedFile, place: Place, mode: ReadMode) -> Option<Block> {
    parse_block(file, file.read_plausible(place, mode).ok()?)
}

/// `None` if the block is malformed, or its keys are not in the range of the file.
fn parse_block(file: &SortedFile, bytes: Bytes) -> Option<Block> {
    let block = Block::parse(bytes)?;
    let is_in_range =
        block.entry(0)?.key >= &file.head.first[..] && block.last()?.key <= &file.head.last[..];
    is_in_range.then_some(block)
}

/// Passes each intact block of a file to a function, in their order.
fn for_each_block(file: &SortedFile, mut take: impl FnMut(Place, &Block)) {
    let Some(handle) = &file.handle else { return };
    // The bytes before `offset`.
    let mut window = Vec::new();
    let mut offset = 0;
    let mut max_length = PAGE_BYTES;
    let mut failed_reads = 0;
    while offset < file.head.id.bytes && max_length > 0 && failed_reads < MAX_FAILED_READS {
        let length = max_length.min(file.head.id.bytes - offset);
        match handle.read(offset, length as usize) {
            Ok(page) => {
                for byte in &page {
                    window.push(*byte);
                    offset += 1;
                    if let Some((place, block)) = block_at_end(file, &window, offset) {
                        take(place, &block);
                    }
                }
            }
            // The file is cut somewhere in this page.
            Err(FileError::Damaged(_)) => max_length = length / 2,
            Err(_) => {
                failed_reads += 1;
                offset += length;
                window.clear();
            }
        }
        if window.len() > 2 * MAX_BLOCK_BYTES {
            window.drain(..MAX_BLOCK_BYTES);
        }
    }
}

/// The block with which some bytes of a file end. `end` is the offset after them.
fn block_at_end(file: &SortedFile, bytes: &[u8], end: u64) -> Option<(Place, Block)> {
    let trailer = bytes.len().checked_sub(file.layout().trailer_bytes())?;
    let length = Block::length_at_end(&bytes[..trailer])?;
    let piece = &bytes[trailer - length..];
    let place = Place {
        offset: end - piece.len() as u64,
        length: length as u32,
    };
    if !file.accepts(piece, place) || !is_intact(piece) {
        return None;
    }
    Some((
        place,
        parse_block(file, Bytes::copy_from_slice(&piece[..length]))?,
    ))
}
