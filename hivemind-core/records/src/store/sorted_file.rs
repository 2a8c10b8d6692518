//! A file of sorted entries. They can be found by their key, and by their number.
//!
//! The entries are in *leaves*. An index block has an entry for each of its leaves, and the top block has one for each index block: the last
//! key as its key, the number of entries up to there (u32) as its value, and the place of the block as its body. The top block stays in
//! memory, so a search takes two reads.
//!
//! If the files of a map overlap, a search asks each of them. Then a [filter](super::key_filter) follows the number in the entry of each leaf,
//! and the index blocks stay in memory too. So most searches read only the leaf that has the key.

use std::ops::Range;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::block::{Block, BlockBuilder, Body, Entry, Place, checksum};
use super::files::{File, FileError, FileId, FileReader, FileWriter, Files};
use super::key_filter::{KeyHash, write_filter};

/// What a manifest has about a file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct FileHead {
    pub(super) id: FileId,
    top: Place,
    pub(super) entries: u32,
    /// The sum of [`Entry::bytes`].
    pub(super) bytes: u64,
    pub(super) first: Bytes,
    pub(super) last: Bytes,
}

pub(super) struct SortedFile {
    pub(super) head: FileHead,
    /// `None` in a decoded region, until it is opened.
    handle: Option<Arc<dyn File>>,
    top: OnceLock<Top>,
}

struct Top {
    block: Block,
    /// The index blocks that [`SortedFile::may_have`] has read. Empty before its first call.
    children: OnceLock<Box<[OnceLock<Block>]>>,
}

impl SortedFile {
    pub(super) fn new(head: FileHead, handle: Option<Arc<dyn File>>) -> Arc<Self> {
        Arc::new(SortedFile { head, handle, top: OnceLock::new() })
    }

    pub(super) fn damaged(&self) -> FileError {
        FileError::Damaged(self.head.id)
    }

    fn handle(&self) -> Result<&Arc<dyn File>, FileError> {
        self.handle.as_ref().ok_or_else(|| self.damaged())
    }

    fn block(&self, place: Place) -> Result<Block, FileError> {
        Block::parse(place.read(&**self.handle()?)?).ok_or_else(|| self.damaged())
    }

    fn top(&self) -> Result<&Top, FileError> {
        match self.top.get() {
            Some(top) => Ok(top),
            None => self.block(self.head.top).map(|block| self.top.get_or_init(|| Top { block, children: OnceLock::new() })),
        }
    }

    /// Whether the filter of its leaf has a key. The key must not be above the last one.
    pub(super) fn may_have(&self, key: &[u8], hash: KeyHash) -> Result<bool, FileError> {
        let (top, is_before) = (self.top()?, |entry: Entry<'_>| Some(entry.key < key));
        let (number, place, _) = self.child(&top.block, 0, &is_before)?;
        let kept = &top.children.get_or_init(|| vec![OnceLock::new(); top.block.len].into())[number];
        let index = kept.get().map_or_else(|| self.block(place).map(|block| kept.get_or_init(|| block)), Ok)?;
        let filter = index.partition_point(is_before).and_then(|leaf| index.entry(leaf)?.value.get(size_of::<u32>()..));
        Ok(hash.may_be_in(filter.ok_or_else(|| self.damaged())?))
    }

    /// The first child of a block that `is_before` refuses: its number, its place, and the numbers of its entries. Those below the block
    /// begin with `start`.
    fn child(&self, parent: &Block, start: u32, is_before: IsBefore<'_>) -> Result<(usize, Place, Range<u32>), FileError> {
        let find = || {
            let number = parent.partition_point(is_before)?;
            let start = number.checked_sub(1).map_or(Some(start), |before| end_of(parent.entry(before)?))?;
            parent.entry(number).and_then(|child| Some((number, child.place?, start..end_of(child)?)))
        };
        find().ok_or_else(|| self.damaged())
    }

    fn index(&self, is_before: IsBefore<'_>) -> Result<Loaded, FileError> {
        let top = self.top()?;
        let (number, place, numbers) = self.child(&top.block, 0, is_before)?;
        let kept = top.children.get().and_then(|children| children[number].get().cloned());
        Ok(Loaded { block: kept.map_or_else(|| self.block(place), Ok)?, numbers })
    }

    fn leaf(&self, index: &Loaded, is_before: IsBefore<'_>) -> Result<Loaded, FileError> {
        let (_, place, numbers) = self.child(&index.block, index.numbers.start, is_before)?;
        Ok(Loaded { block: self.block(place)?, numbers })
    }
}

/// Whether an entry precedes the wanted one. `None` if it is malformed.
type IsBefore<'a> = &'a dyn Fn(Entry<'_>) -> Option<bool>;

/// A block, with the numbers of the entries in it or below it.
struct Loaded {
    block: Block,
    numbers: Range<u32>,
}

/// Reads entries of a file. It keeps the last leaf and index block.
pub(super) struct Cursor<'a> {
    file: &'a SortedFile,
    index: Option<Loaded>,
    leaf: Option<Loaded>,
}

fn end_of(child: Entry<'_>) -> Option<u32> {
    Some(u32::from_le_bytes(*child.value.first_chunk()?))
}

impl<'a> Cursor<'a> {
    pub(super) fn new(file: &'a SortedFile) -> Self {
        Cursor { file, index: None, leaf: None }
    }

    /// The number of the first entry whose key is at least `key`, or the number of all entries.
    pub(super) fn seek(&mut self, key: &[u8]) -> Result<u32, FileError> {
        let head = &self.file.head;
        if key <= &head.first[..] || key > &head.last[..] {
            return Ok(if key > &head.last[..] { head.entries } else { 0 });
        }
        let is_before = |entry: Entry<'_>| Some(entry.key < key);
        let index = self.file.index(&is_before)?;
        let leaf = self.file.leaf(&index, &is_before)?;
        let number = leaf.block.partition_point(is_before).and_then(|before| leaf.numbers.start.checked_add(before as u32));
        (self.index, self.leaf) = (Some(index), Some(leaf));
        number.filter(|number| *number < head.entries).ok_or_else(|| self.file.damaged())
    }

    /// Reads the leaf of an entry, unless the cursor has it.
    pub(super) fn load(&mut self, number: u32) -> Result<(), FileError> {
        let has_entry = |loaded: &Loaded| loaded.numbers.contains(&number);
        if self.leaf.as_ref().is_some_and(has_entry) {
            return Ok(());
        }
        let is_before = |child: Entry<'_>| Some(end_of(child)? <= number);
        let index = self.index.take().filter(has_entry).map_or_else(|| self.file.index(&is_before), Ok)?;
        self.leaf = Some(self.file.leaf(&index, &is_before)?);
        self.index = Some(index);
        Ok(())
    }

    /// An entry that is [loaded](Cursor::load).
    pub(super) fn entry(&self, number: u32) -> Result<Entry<'_>, FileError> {
        let entry = self.leaf.as_ref().and_then(|leaf| leaf.block.entry(number.checked_sub(leaf.numbers.start)? as usize));
        entry.ok_or_else(|| self.file.damaged())
    }

    /// The body of an entry that is loaded.
    pub(super) fn body(&self, entry: Entry<'_>) -> Result<Body, FileError> {
        Ok(match (entry.place, &self.leaf) {
            (Some(place), _) => Body::Elsewhere(Arc::clone(self.file.handle()?), place),
            (None, leaf) => Body::Here(leaf.as_ref().map(|leaf| leaf.block.bytes.slice_ref(entry.body)).unwrap_or_default()),
        })
    }

    /// Adds an entry that is loaded to another file.
    pub(super) fn copy(&self, entry: Entry<'_>, writer: &mut SortedWriter) -> Result<(), FileError> {
        let body = entry.place.map(|place| place.read(&**self.file.handle()?)).transpose()?;
        writer.add(entry.key, entry.value, body.as_deref().unwrap_or(entry.body))
    }
}

/// Writes a sorted file.
pub(super) struct SortedWriter {
    file: FileWriter,
    buffer: Vec<u8>,
    block_bytes: usize,
    /// The leaf, the index block and the top block that get the next entries.
    levels: [BlockBuilder; 3],
    /// The keys of the leaf. `None` if the file has no filters.
    keys: Option<Vec<KeyHash>>,
    first: Option<Bytes>,
    entries: u32,
    bytes: u64,
}

impl SortedWriter {
    pub(super) fn new(files: &dyn Files, has_filters: bool) -> Result<Self, FileError> {
        let (file, block_bytes) = (FileWriter::new(files)?, files.sizes().block_bytes);
        Ok(SortedWriter {
            file,
            buffer: Vec::new(),
            block_bytes,
            levels: Default::default(),
            keys: has_filters.then(Vec::new),
            first: None,
            entries: 0,
            bytes: 0,
        })
    }

    /// Adds an entry whose key is higher than the last one.
    pub(super) fn add(&mut self, key: &[u8], value: &[u8], body: &[u8]) -> Result<(), FileError> {
        let entry = match body.len() > self.block_bytes / 4 {
            true => Entry { key, value, body: &[], place: Some(self.write(body)?) },
            false => Entry { key, value, body, place: None },
        };
        self.levels[0].add(entry);
        self.keys.iter_mut().for_each(|keys| keys.push(KeyHash::of(key)));
        self.first.get_or_insert_with(|| Bytes::copy_from_slice(key));
        (self.entries, self.bytes) = (self.entries + 1, self.bytes + entry.bytes());
        self.end_blocks(self.block_bytes)
    }

    /// Writes the leaf and the index block if they have at least this size.
    fn end_blocks(&mut self, bytes: usize) -> Result<(), FileError> {
        for level in 0..2 {
            if self.levels[level].bytes() >= bytes {
                let (block, key) = (self.levels[level].take(), self.levels[level].last_key.clone());
                let place = Some(self.write(&block)?);
                let mut value = self.entries.to_le_bytes().to_vec();
                if let Some(keys) = self.keys.as_mut().filter(|_| level == 0) {
                    write_filter(keys, &mut value);
                    keys.clear();
                }
                self.levels[level + 1].add(Entry { key: &key, value: &value, body: &[], place });
            }
        }
        Ok(())
    }

    fn write(&mut self, bytes: &[u8]) -> Result<Place, FileError> {
        if self.buffer.len() >= FileReader::CHUNK_BYTES {
            self.file.append(&self.buffer)?;
            self.buffer.clear();
        }
        let place = Place { offset: self.file.bytes() + self.buffer.len() as u64, length: bytes.len() as u32 };
        self.buffer.extend_from_slice(bytes);
        self.buffer.extend_from_slice(&checksum(bytes));
        Ok(place)
    }

    /// Makes the file durable.
    pub(super) fn finish(mut self) -> Result<Arc<SortedFile>, FileError> {
        self.end_blocks(1)?;
        let top = self.levels[2].take();
        let top = self.write(&top)?;
        self.file.append(&self.buffer)?;
        let (handle, first, last) = (self.file.finish(None)?, self.first.unwrap_or_default(), self.levels[0].last_key.clone().into());
        Ok(SortedFile::new(FileHead { id: handle.id(), top, entries: self.entries, bytes: self.bytes, first, last }, Some(handle)))
    }
}
