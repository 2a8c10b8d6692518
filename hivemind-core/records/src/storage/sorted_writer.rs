//! Encodes and writes a [sorted file](super::sorted_file).

use std::sync::Arc;

use bytes::Bytes;
use hivemind_types::pace_writer;

use super::binding::Binding;
use super::block::{BlockBuilder, Entry, Place};
use super::key_filter::{KeyHash, write_filter};
use super::parts::Part;
use super::sorted_file::{FileHead, SortedFile};
use super::{File, FileError, FileReader, FileWriter, Files};

/// A block with keys above this size grows until it has about [`LONG_KEYS_PER_BLOCK`].
const LONG_KEY_BYTES: usize = 600;
const LONG_KEYS_PER_BLOCK: usize = 16;
/// The places in [`Encoder::levels`].
const LEAF: usize = 0;
const INDEX: usize = 1;
const TOP: usize = 2;

/// Turns entries into the bytes of a file. The same entries and binding give the same bytes.
pub(super) struct Encoder {
    /// The bytes that the owner has not taken yet.
    pub(super) output: Vec<u8>,
    /// The size of the file so far.
    length: u64,
    block_bytes: usize,
    binding: Binding,
    /// The leaf, the index block and the top block that get the next entries.
    levels: [BlockBuilder; 3],
    /// The keys of the leaf. `None` if the file has no filters.
    keys: Option<Vec<KeyHash>>,
    first: Option<Bytes>,
    entries: u32,
    bytes: u64,
}

impl Encoder {
    pub(super) fn new(block_bytes: usize, has_filters: bool, binding: Binding) -> Self {
        let keys = has_filters.then(Vec::new);
        Encoder {
            output: Vec::new(),
            length: 0,
            block_bytes,
            binding,
            levels: Default::default(),
            keys,
            first: None,
            entries: 0,
            bytes: 0,
        }
    }

    /// Whether an entry with this key may come next.
    pub(super) fn accepts(&self, key: &[u8]) -> bool {
        self.entries == 0 || key > &self.levels[LEAF].last_key[..]
    }

    pub(super) fn add(&mut self, key: &[u8], value: &[u8], body: &[u8]) {
        assert!(self.accepts(key), "keys must rise");
        let entry = match body.len() > self.block_bytes / 4 {
            true => Entry {
                key,
                value,
                body: &[],
                place: Some(self.write(body)),
            },
            false => Entry {
                key,
                value,
                body,
                place: None,
            },
        };
        self.levels[LEAF].add(entry);
        if let Some(keys) = &mut self.keys {
            keys.push(KeyHash::of(key));
        }
        self.first
            .get_or_insert_with(|| Bytes::copy_from_slice(key));
        self.entries += 1;
        self.bytes += entry.bytes();
        // The level above repeats the last key of each block, and stays in memory. So a block needs
        // several entries.
        let min_bytes = if key.len() > LONG_KEY_BYTES {
            LONG_KEYS_PER_BLOCK * key.len()
        } else {
            0
        };
        let full = self.block_bytes.max(min_bytes);
        if self.levels[LEAF].bytes() >= full {
            self.end_block(LEAF);
            if self.levels[INDEX].bytes() >= full {
                self.end_block(INDEX);
            }
        }
    }

    /// Writes the leaf or the index block, and adds it to the level above.
    fn end_block(&mut self, level: usize) {
        let block = self.levels[level].take();
        assert_eq!(
            self.levels[LEAF].bytes(),
            0,
            "the level above counts all entries so far, so none may be in an open leaf"
        );
        let key = self.levels[level].last_key.clone();
        let place = Some(self.write(&block));
        let mut value = self.entries.to_le_bytes().to_vec();
        if let Some(keys) = self.keys.as_mut()
            && level == LEAF
        {
            write_filter(keys, &mut value);
            keys.clear();
        }
        self.levels[level + 1].add(Entry {
            key: &key,
            value: &value,
            body: &[],
            place,
        });
    }

    fn write(&mut self, bytes: &[u8]) -> Place {
        let place = Place {
            offset: self.length,
            length: bytes.len() as u32,
        };
        let start = self.output.len();
        self.binding.write(bytes, place.offset, &mut self.output);
        self.length += (self.output.len() - start) as u64;
        place
    }

    /// Writes the last blocks. Returns the place of the top block.
    pub(super) fn end(&mut self) -> Place {
        for level in [LEAF, INDEX] {
            if self.levels[level].bytes() > 0 {
                self.end_block(level);
            }
        }
        let top = self.levels[TOP].take();
        self.write(&top)
    }

    pub(super) fn into_part(self, handle: Arc<dyn File>, top: Place) -> Part {
        let id = handle.id();
        assert_eq!(id.bytes, self.length, "the file has all bytes");
        let first = self.first.clone().unwrap_or_default();
        let head = FileHead {
            id,
            top,
            entries: self.entries,
            bytes: self.bytes,
            first,
            last: self.levels[LEAF].last_key.clone().into(),
        };
        Part::new(SortedFile::new(
            head,
            Some(handle),
            Some(self.binding.complete()),
        ))
    }
}

/// Writes a sorted file. It waits for the disk, so only jobs use it.
pub(super) struct SortedWriter {
    file: FileWriter,
    encoder: Encoder,
}

impl SortedWriter {
    pub(super) fn new(
        files: &dyn Files,
        has_filters: bool,
        binding: Binding,
    ) -> Result<Self, FileError> {
        Ok(SortedWriter {
            file: FileWriter::new(files)?,
            encoder: Encoder::new(files.sizes().block_bytes, has_filters, binding),
        })
    }

    /// See [`Encoder::accepts`].
    pub(super) fn accepts(&self, key: &[u8]) -> bool {
        self.encoder.accepts(key)
    }

    pub(super) fn add(&mut self, key: &[u8], value: &[u8], body: &[u8]) -> Result<(), FileError> {
        self.encoder.add(key, value, body);
        if self.encoder.output.len() >= FileReader::CHUNK_BYTES {
            self.file.append(&self.encoder.output)?;
            pace_writer(&mut self.file)?;
            self.encoder.output.clear();
        }
        Ok(())
    }

    /// Makes the file durable.
    pub(super) fn finish(mut self) -> Result<Part, FileError> {
        let top = self.encoder.end();
        self.file.append(&self.encoder.output)?;
        let handle = self.file.finish(None)?;
        Ok(self.encoder.into_part(handle, top))
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::storage::block::ReadMode;
    use crate::storage::fixture::MemoryFiles;
    use crate::storage::leaf_search::Leaves;
    use crate::storage::sorted_file::Cursor;

    /// Runs of keys with one length, on both sides of [`LONG_KEY_BYTES`].
    fn key_lengths() -> impl Strategy<Value = Vec<usize>> {
        let length = prop_oneof![
            4..40_usize,
            LONG_KEY_BYTES - 2..LONG_KEY_BYTES + 3,
            1_000..13_000_usize
        ];
        prop::collection::vec((length, 1..40_usize), 1..12).prop_map(|runs| {
            runs.into_iter()
                .flat_map(|(length, count)| std::iter::repeat_n(length, count))
                .collect()
        })
    }

    #[test]
    fn only_the_index_blocks_of_short_keys_stay_in_memory() {
        for (length, stays) in [(4, true), (4_096, false)] {
            let mut writer = SortedWriter::new(
                &MemoryFiles::default(),
                true,
                Binding::Fingerprints(Vec::new()),
            )
            .unwrap();
            for byte in 0..40 {
                writer.add(&vec![byte; length], b"value", b"").unwrap();
            }
            let file = writer.finish().unwrap().file;
            let key = vec![0; length];
            assert!(file.may_have(&key, KeyHash::of(&key)).unwrap());
            assert_eq!(file.index_in_memory(0).is_some(), stays);
        }
    }

    proptest! {
        #[test]
        fn each_entry_is_found_by_its_key_and_its_number_with_any_mix_of_lengths(lengths in key_lengths(), has_filters: bool) {
            let key_of = |(number, length): (u32, &usize)| [&number.to_be_bytes()[..], &vec![b'k'; length - 4]].concat();
            let keys: Vec<Vec<u8>> = (0..).zip(&lengths).map(key_of).collect();
            let mut writer = SortedWriter::new(&MemoryFiles::default(), has_filters, Binding::Fingerprints(Vec::new())).unwrap();
            for key in &keys {
                writer.add(key, b"value", b"").unwrap();
            }
            let file = writer.finish().unwrap().file;
            for (number, key) in (0..).zip(&keys) {
                prop_assert_eq!(Cursor::new(&file, ReadMode::Once).seek(key).unwrap(), number);
                let mut cursor = Cursor::new(&file, ReadMode::Once);
                cursor.load(number).unwrap();
                prop_assert!(cursor.entry(number).unwrap().key == &key[..]);
                prop_assert!(!has_filters || file.may_have(key, KeyHash::of(key)).unwrap());
            }
            prop_assert_eq!(Leaves::of(&file, has_filters).read().map(|leaf| leaf.block.len).sum::<usize>(), keys.len());
        }
    }
}
