//! A file of sorted entries. They can be found by their key, and by their number.
//!
//! The entries are in *leaves*. An index block has an entry for each of its leaves, and the top
//! block has one for each index block: the last key as its key, the number of entries up to there
//! (u32) as its value, and the place of the block as its body. The top block stays in memory, so a
//! search takes two reads.
//!
//! If the files of a map overlap, a search asks each of them. Then a [filter](super::key_filter)
//! follows the number in the entry of each leaf, and the index blocks stay in memory too, unless
//! the keys are long. So most searches read only the leaf that has the key.

use std::borrow::Cow;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::binding::{Binding, Layout};
use super::block::{Block, Entry, Place, ReadMode};
use super::confirmation::confirm;
use super::key_filter::KeyHash;
use super::{File, FileError, FileId};

/// An index block stays in memory only if it has at most this many bytes for each entry below it.
/// It repeats some of the keys.
const MAX_KEPT_BYTES_PER_ENTRY: usize = 16;

/// What a manifest has about a file.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct FileHead {
    pub(super) id: FileId,
    pub(super) top: Place,
    pub(super) entries: u32,
    /// The sum of [`Entry::bytes`].
    pub(super) bytes: u64,
    pub(super) first: Bytes,
    pub(super) last: Bytes,
}

pub(super) struct SortedFile {
    pub(super) head: FileHead,
    /// `None` in a decoded region, until it is opened, and if the file is missing.
    pub(super) handle: Option<Arc<dyn File>>,
    top: OnceLock<Top>,
    /// Empty for a plain file that is not confirmed.
    pub(super) binding: OnceLock<Binding>,
    /// Whether a correct CRC-32 suffices.
    pub(super) is_assumed_intact: AtomicBool,
    /// Whether a read has failed, in any clone of the region. This starts the repair.
    pub(super) is_suspect: AtomicBool,
    /// Whether the last failed read had an error of the operating system, so that the content may
    /// be intact.
    pub(super) may_be_intact: AtomicBool,
}

/// The part of an entry that searches do not need.
pub(crate) enum Body {
    Here(Bytes),
    Elsewhere(LargeBody),
}

/// A body that is outside its block, and is only read on request.
#[derive(Clone)]
pub(crate) struct LargeBody {
    file: Arc<SortedFile>,
    place: Place,
}

impl LargeBody {
    pub(crate) fn len(&self) -> usize {
        self.place.length()
    }

    pub(crate) fn read(&self) -> Result<Bytes, FileError> {
        self.file.read(self.place, ReadMode::Cached)
    }

    /// Like [`LargeBody::read`], without the cache.
    pub(crate) fn read_once(&self) -> Result<Bytes, FileError> {
        self.file.read(self.place, ReadMode::Once)
    }
}

struct Top {
    block: Block,
    /// The index blocks that [`SortedFile::may_have`] has read. Empty before its first call.
    children: OnceLock<Box<[OnceLock<Block>]>>,
}

impl SortedFile {
    pub(super) fn new(
        head: FileHead,
        handle: Option<Arc<dyn File>>,
        binding: Option<Binding>,
    ) -> Arc<Self> {
        Arc::new(SortedFile {
            head,
            is_suspect: AtomicBool::new(handle.is_none()),
            may_be_intact: AtomicBool::new(false),
            handle,
            top: OnceLock::new(),
            binding: binding.map(OnceLock::from).unwrap_or_default(),
            is_assumed_intact: AtomicBool::new(false),
        })
    }

    /// Notes that the file is damaged, and returns that error.
    pub(super) fn damaged(&self) -> FileError {
        self.failed(FileError::Damaged(self.head.id))
    }

    fn failed(&self, error: FileError) -> FileError {
        self.may_be_intact
            .store(matches!(error, FileError::Failed(_)), Ordering::Relaxed);
        if !self.is_suspect.swap(true, Ordering::Relaxed)
            && let Some(handle) = &self.handle
        {
            handle.mark_damaged();
        }
        error
    }

    pub(super) fn layout(&self) -> Layout {
        match self.binding.get() {
            Some(Binding::Stamps(_)) => Layout::Bound,
            Some(Binding::Fingerprints(_)) | None => Layout::Plain,
        }
    }

    /// Whether a read recognizes an extent of another file or place.
    pub(super) fn is_confirmed(&self) -> bool {
        self.binding.get().is_some() || self.is_assumed_intact.load(Ordering::Relaxed)
    }

    /// Reads the whole file, unless it is confirmed.
    pub(super) fn confirm(&self) -> Result<(), FileError> {
        if !self.is_confirmed() {
            let handle = self.handle.as_deref().ok_or_else(|| self.damaged())?;
            let binding = confirm(handle, self.head.top).map_err(|error| self.failed(error))?;
            self.binding.get_or_init(|| binding);
        }
        Ok(())
    }

    /// See [`Binding::accepts`]. A file that is not confirmed accepts any extent.
    pub(super) fn accepts(&self, extent: &[u8], place: Place) -> bool {
        self.binding
            .get()
            .is_none_or(|binding| binding.accepts(extent, place))
            || self.is_assumed_intact.load(Ordering::Relaxed)
    }

    /// Returns the bytes that were written to a place, or an error.
    fn read(&self, place: Place, mode: ReadMode) -> Result<Bytes, FileError> {
        // Each attempt may read the whole file, so only the repair makes another one.
        if !self.is_confirmed() && self.is_suspect.load(Ordering::Relaxed) {
            return Err(FileError::Damaged(self.head.id));
        }
        self.confirm()?;
        self.read_plausible(place, mode)
    }

    /// Like [`SortedFile::read`], but if the file is not confirmed, the bytes may be those of
    /// another file or place.
    pub(super) fn read_plausible(&self, place: Place, mode: ReadMode) -> Result<Bytes, FileError> {
        let handle = self.handle.as_deref().ok_or_else(|| self.damaged())?;
        let mut extent = place
            .read(handle, self.layout().trailer_bytes(), mode)
            .map_err(|error| self.failed(error))?;
        if !self.accepts(&extent, place) {
            return Err(self.damaged());
        }
        extent.truncate(place.length());
        Ok(extent)
    }

    fn block(&self, place: Place, mode: ReadMode) -> Result<Block, FileError> {
        Block::parse(self.read(place, mode)?).ok_or_else(|| self.damaged())
    }

    /// The body of an entry of this file, for a job. It is as certain as the entry.
    pub(super) fn whole_body<'a>(&self, entry: Entry<'a>) -> Result<Cow<'a, [u8]>, FileError> {
        Ok(match entry.place {
            Some(place) => Cow::Owned(self.read_plausible(place, ReadMode::Once)?.into()),
            None => Cow::Borrowed(entry.body),
        })
    }

    pub(super) fn top_in_memory(&self) -> Option<Block> {
        Some(self.top.get()?.block.clone())
    }

    pub(super) fn index_in_memory(&self, number: usize) -> Option<Block> {
        self.top.get()?.children.get()?.get(number)?.get().cloned()
    }

    fn top(&self) -> Result<&Top, FileError> {
        match self.top.get() {
            Some(top) => Ok(top),
            None => self.block(self.head.top, ReadMode::Cached).map(|block| {
                self.top.get_or_init(|| Top {
                    block,
                    children: OnceLock::new(),
                })
            }),
        }
    }

    /// Whether the filter of its leaf has a key. The key must not be above the last one.
    pub(super) fn may_have(&self, key: &[u8], hash: KeyHash) -> Result<bool, FileError> {
        let top = self.top()?;
        let is_before = |entry: Entry<'_>| Some(entry.key < key);
        let (number, place, numbers) = self.child(&top.block, 0, &is_before)?;
        let kept = &top
            .children
            .get_or_init(|| vec![OnceLock::new(); top.block.len].into())[number];
        let index = match kept.get() {
            Some(index) => index,
            None if place.length() > MAX_KEPT_BYTES_PER_ENTRY * numbers.len() => {
                &self.block(place, ReadMode::Cached)?
            }
            None => {
                let index = self.block(place, ReadMode::Once)?;
                kept.get_or_init(|| index)
            }
        };
        let filter = index
            .partition_point(is_before)
            .and_then(|leaf| index.entry(leaf)?.value.get(size_of::<u32>()..));
        Ok(hash.may_be_in(filter.ok_or_else(|| self.damaged())?))
    }

    /// The first child of a block that `is_before` refuses: its number, its place, and the numbers
    /// of its entries. Those below the block begin with `start`.
    fn child(
        &self,
        parent: &Block,
        start: u32,
        is_before: IsBefore<'_>,
    ) -> Result<(usize, Place, Range<u32>), FileError> {
        parent
            .partition_point(is_before)
            .and_then(|number| child_at(parent, start, number))
            .ok_or_else(|| self.damaged())
    }

    fn index(&self, is_before: IsBefore<'_>, mode: ReadMode) -> Result<Loaded, FileError> {
        let top = self.top()?;
        let (number, place, numbers) = self.child(&top.block, 0, is_before)?;
        let kept = self.index_in_memory(number);
        Ok(Loaded {
            block: kept.map_or_else(|| self.block(place, mode), Ok)?,
            numbers,
        })
    }

    fn leaf(
        &self,
        index: &Loaded,
        is_before: IsBefore<'_>,
        mode: ReadMode,
    ) -> Result<Loaded, FileError> {
        let (_, place, numbers) = self.child(&index.block, index.numbers.start, is_before)?;
        Ok(Loaded {
            block: self.block(place, mode)?,
            numbers,
        })
    }
}

/// Whether an entry precedes the wanted one. `None` if it is malformed.
type IsBefore<'a> = &'a dyn Fn(Entry<'_>) -> Option<bool>;

/// A block, with the numbers of the entries in it or below it.
pub(super) struct Loaded {
    pub(super) block: Block,
    pub(super) numbers: Range<u32>,
}

impl Loaded {
    /// Whether a key is between the first and the last one of the block.
    fn surrounds(&self, key: &[u8]) -> bool {
        self.block.last().is_some_and(|last| key <= last.key)
            && self.block.entry(0).is_some_and(|first| first.key <= key)
    }
}

/// Reads entries of a file. It keeps the last leaf and index block, so searches in the order of the
/// keys read each block once.
pub(super) struct Cursor<'a> {
    file: &'a Arc<SortedFile>,
    mode: ReadMode,
    index: Option<Loaded>,
    leaf: Option<Loaded>,
}

/// The number of entries up to the end of a child.
pub(super) fn end_of(child: Entry<'_>) -> Option<u32> {
    Some(u32::from_le_bytes(*child.value.first_chunk()?))
}

/// See [`SortedFile::child`].
fn child_at(parent: &Block, start: u32, number: usize) -> Option<(usize, Place, Range<u32>)> {
    let start = number
        .checked_sub(1)
        .map_or(Some(start), |before| end_of(parent.entry(before)?))?;
    let child = parent.entry(number)?;
    Some((number, child.place?, start..end_of(child)?))
}

impl<'a> Cursor<'a> {
    pub(super) fn new(file: &'a Arc<SortedFile>, mode: ReadMode) -> Self {
        Cursor {
            file,
            mode,
            index: None,
            leaf: None,
        }
    }

    /// The index block for a key that is not above the last one.
    fn index_of(&mut self, key: &[u8]) -> Result<&Loaded, FileError> {
        let index = match self.index.take().filter(|index| index.surrounds(key)) {
            Some(index) => index,
            None => self.file.index(&|entry| Some(entry.key < key), self.mode)?,
        };
        Ok(self.index.insert(index))
    }

    /// For a file whose keys are integers: the number of a key in its range, if that needs no leaf.
    /// It needs none if the file or the leaf has as many entries as its range has integers.
    pub(super) fn number_if_dense(&mut self, key: u64) -> Result<Option<u32>, FileError> {
        let integer = |bytes: &[u8]| bytes.try_into().ok().map(u64::from_be_bytes);
        let among = |first: u64, last: u64, numbers: Range<u32>| {
            let is_dense = (first..=last).contains(&key)
                && Some(last - first) == (numbers.len() as u64).checked_sub(1);
            is_dense.then(|| numbers.start + (key - first) as u32)
        };
        let head = &self.file.head;
        if let Some(number) = integer(&head.first)
            .zip(integer(&head.last))
            .and_then(|(first, last)| among(first, last, 0..head.entries))
        {
            return Ok(Some(number));
        }
        let encoded = key.to_be_bytes();
        let index = &self.index_of(&encoded)?.block;
        let in_leaf = || {
            let place = index.partition_point(|entry| Some(entry.key < &encoded[..]))?;
            let (before, leaf) = index.entry(place.checked_sub(1)?).zip(index.entry(place))?;
            among(
                integer(before.key)?.checked_add(1)?,
                integer(leaf.key)?,
                end_of(before)?..end_of(leaf)?,
            )
        };
        Ok(in_leaf().filter(|number| *number < head.entries))
    }

    /// The number of the first entry whose key is at least `key`, or the number of all entries.
    pub(super) fn seek(&mut self, key: &[u8]) -> Result<u32, FileError> {
        let head = &self.file.head;
        if key <= &head.first[..] {
            return Ok(0);
        }
        if key > &head.last[..] {
            return Ok(head.entries);
        }
        let is_before = |entry: Entry<'_>| Some(entry.key < key);
        let leaf = match &self.leaf {
            Some(leaf) if leaf.surrounds(key) => leaf,
            _ => {
                let Cursor { file, mode, .. } = *self;
                let leaf = file.leaf(self.index_of(key)?, &is_before, mode)?;
                self.leaf.insert(leaf)
            }
        };
        let number = leaf
            .block
            .partition_point(is_before)
            .and_then(|before| leaf.numbers.start.checked_add(before as u32));
        number
            .filter(|number| *number < head.entries)
            .ok_or_else(|| self.file.damaged())
    }

    /// Reads the leaf of an entry, unless the cursor has it.
    pub(super) fn load(&mut self, number: u32) -> Result<(), FileError> {
        let has_entry = |loaded: &Loaded| loaded.numbers.contains(&number);
        if self.leaf.as_ref().is_some_and(has_entry) {
            return Ok(());
        }
        let is_before = |child: Entry<'_>| Some(end_of(child)? <= number);
        let index = self
            .index
            .take()
            .filter(has_entry)
            .map_or_else(|| self.file.index(&is_before, self.mode), Ok)?;
        self.leaf = Some(self.file.leaf(&index, &is_before, self.mode)?);
        self.index = Some(index);
        Ok(())
    }

    /// An entry that is [loaded](Cursor::load).
    pub(super) fn entry(&self, number: u32) -> Result<Entry<'_>, FileError> {
        let entry = self.leaf.as_ref().and_then(|leaf| {
            leaf.block
                .entry(number.checked_sub(leaf.numbers.start)? as usize)
        });
        entry.ok_or_else(|| self.file.damaged())
    }

    /// The body of an entry that is loaded.
    pub(super) fn body(&self, entry: Entry<'_>) -> Body {
        match (entry.place, &self.leaf) {
            (Some(place), _) => Body::Elsewhere(LargeBody {
                file: Arc::clone(self.file),
                place,
            }),
            (None, leaf) => Body::Here(
                leaf.as_ref()
                    .map(|leaf| leaf.block.bytes.slice_ref(entry.body))
                    .unwrap_or_default(),
            ),
        }
    }
}
