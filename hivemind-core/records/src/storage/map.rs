//! A sorted map whose older entries are in files.

mod damaged;
mod sweep;

use std::fmt;
use std::ops::Bound::{self, Excluded, Included, Unbounded};

use bytes::Bytes;
use hivemind_types::ids::Digest256;
use hivemind_types::keys::hash;
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

pub(crate) use self::damaged::fill_gaps;
use super::binding::{Binding, Layout};
use super::block::{Block, BlockBuilder, Entry, ReadMode};
use super::clean_copy::clean_copy;
use super::file_repair::FileRepair;
use super::key_filter::KeyHash;
use super::merge::{Merge, choose_merge};
use super::parts::{Part, PartHead, Position, Scan};
use super::sorted_file::Body;
use super::sorted_writer::SortedWriter;
use super::{FileError, Files, Sizes};

pub(crate) trait Key: Ord + Clone + Send + Sync + 'static {
    /// Whether new keys are usually higher than all others.
    const IS_ASCENDING: bool;
    /// Whether files have filters of their keys. These take about two bytes of memory for each key.
    const HAS_FILTERS: bool = false;

    /// Appends bytes that sort as the keys do.
    fn write(&self, bytes: &mut Vec<u8>);
    fn read(bytes: &[u8]) -> Option<Self>;

    /// The memory that it points to, in bytes.
    fn memory(&self) -> u64 {
        0
    }
}

pub(crate) trait Value: Clone + Send + Sync + 'static {
    /// The memory that an entry needs besides what its key and value state, in bytes.
    const ENTRY_BYTES: u64 = 48;

    /// Appends what searches need, and returns the rest.
    fn write(&self, bytes: &mut Vec<u8>) -> &[u8];
    fn read(bytes: &[u8], body: Body) -> Option<Self>;

    /// The memory that it points to, in bytes. Memory that it shares counts too, because a manifest
    /// repeats it.
    fn memory(&self) -> u64;
}

/// Clones share memory and files. After a change has returned an error, the map is not valid any
/// more.
#[derive(Clone)]
pub(crate) struct Map<K, V> {
    recent: OrdMap<K, V>,
    flushing: Option<Box<Flushing<K, V>>>,
    /// The size of the recent entries.
    memory: u64,
    parts: Vec<Part>,
    len: u64,
}

/// The entries that a job writes to a file.
#[derive(Clone)]
struct Flushing<K, V> {
    all: OrdMap<K, V>,
    /// The ones that were not removed since.
    remaining: OrdMap<K, V>,
    /// Their size in memory.
    memory: u64,
}

impl<K, V> Default for Map<K, V> {
    fn default() -> Self {
        Map {
            recent: OrdMap::new(),
            flushing: None,
            memory: 0,
            parts: Vec::new(),
            len: 0,
        }
    }
}

impl<K, V> fmt::Debug for Map<K, V> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} entries, {} files", self.len, self.parts.len())
    }
}

fn memory_of<V: Value>(key: &impl Key, value: &V) -> u64 {
    V::ENTRY_BYTES + key.memory() + value.memory()
}

fn encode(key: &impl Key) -> Vec<u8> {
    let mut bytes = Vec::with_capacity(32);
    key.write(&mut bytes);
    bytes
}

fn value_at<V: Value>(position: &Position<'_>) -> Result<V, FileError> {
    let entry = position.entry()?;
    V::read(entry.value, position.cursor.body(entry)).ok_or_else(|| position.damaged())
}

/// Like [`value_at`], but the value does not keep its block in memory. A command may put it into a
/// map, which counts only its own size.
fn owned_value_at<V: Value>(position: &Position<'_>) -> Result<V, FileError> {
    let entry = position.entry()?;
    if entry.body.is_empty() {
        return value_at(position);
    }
    V::read(entry.value, Body::Here(Bytes::copy_from_slice(entry.body)))
        .ok_or_else(|| position.damaged())
}

/// The entry of a key, and the index of its part.
fn find<'a, K: Key>(
    parts: &'a [Part],
    key: &K,
) -> Result<Option<(usize, Position<'a>)>, FileError> {
    if parts.is_empty() {
        return Ok(None);
    }
    let key = encode(key);
    let hash = K::HAS_FILTERS.then(|| KeyHash::of(&key));
    for (part_index, part) in parts.iter().enumerate().rev() {
        if part.may_have(&key, hash)? {
            let mut position = part.start(ReadMode::Cached);
            if position.find(&key)? {
                return Ok(Some((part_index, position)));
            }
        }
    }
    Ok(None)
}

fn key_at<K: Key>(position: &Position<'_>) -> Result<K, FileError> {
    K::read(position.entry()?.key).ok_or_else(|| position.damaged())
}

/// Passes the encoded key, value and body of each entry to a function.
fn write_all<'a, K: Key, V: Value, E>(
    mut entries: impl Iterator<Item = (&'a K, &'a V)>,
    mut add: impl FnMut(&[u8], &[u8], &[u8]) -> Result<(), E>,
) -> Result<(), E> {
    let mut bytes = Vec::new();
    entries.try_for_each(|(key, value)| {
        bytes.clear();
        key.write(&mut bytes);
        let length = bytes.len();
        let body = value.write(&mut bytes);
        add(&bytes[..length], &bytes[length..], body)
    })
}

/// The [origin](Binding::new) of a file with these entries. A CRC suffices, and is much faster than
/// a second SHA-256 of the content.
fn origin_of_flush<K: Key, V: Value>(entries: &OrdMap<K, V>) -> Digest256 {
    let mut sums: [crc32fast::Hasher; 3] = Default::default();
    let Ok(()) = write_all::<K, V, std::convert::Infallible>(entries.iter(), |key, value, body| {
        for (sum, bytes) in sums.iter_mut().zip([key, value, body]) {
            sum.update(bytes);
        }
        Ok(())
    });
    hash(&[sums.map(|sum| sum.finalize().to_le_bytes()).as_flattened()])
}

/// Joins two sorted lists that have no key in common. An error of the second one comes at once,
/// because it may hide the next key.
fn joined<K: Ord, V>(
    one: impl Iterator<Item = Result<(K, V), FileError>>,
    other: Option<impl Iterator<Item = Result<(K, V), FileError>>>,
    is_down: bool,
) -> impl Iterator<Item = Result<(K, V), FileError>> {
    let mut one = one.peekable();
    let mut other = other.map(Iterator::peekable);
    std::iter::from_fn(move || {
        let is_first = |next: &Result<(K, V), FileError>| match (next, one.peek()) {
            (Ok((key, _)), Some(Ok((first, _)))) => (key < first) != is_down,
            _ => true,
        };
        other
            .as_mut()
            .and_then(|other| other.next_if(is_first))
            .or_else(|| one.next())
    })
}

impl<K: Key, V: Value> Map<K, V> {
    pub(crate) fn len(&self) -> u64 {
        self.len
    }

    /// All entries of a map that has never used files.
    pub(crate) fn in_memory(&self) -> &OrdMap<K, V> {
        debug_assert_eq!(self.recent.len() as u64, self.len);
        &self.recent
    }

    fn maps_in_memory(&self) -> impl Iterator<Item = &OrdMap<K, V>> {
        std::iter::once(&self.recent)
            .chain(self.flushing.as_ref().map(|flushing| &flushing.remaining))
    }

    pub(crate) fn keys_in_memory(&self) -> impl Iterator<Item = &K> {
        self.maps_in_memory().flat_map(OrdMap::keys)
    }

    /// The entries that can be read, in any order.
    pub(crate) fn readable(&self) -> impl Iterator<Item = (K, V)> {
        let in_memory = self
            .maps_in_memory()
            .flatten()
            .map(|(key, value)| (key.clone(), value.clone()));
        in_memory.chain(self.parts.iter().flat_map(|part| part.readable(|_| true)))
    }

    /// Passes all entries to a function. It reads one file after the other, in the order that they
    /// have in a backup.
    pub(crate) fn for_each_by_file(
        &self,
        mut take: impl FnMut(K, V) -> Result<(), FileError>,
    ) -> Result<(), FileError> {
        for (key, value) in self.maps_in_memory().flatten() {
            take(key.clone(), value.clone())?;
        }
        let mut parts = self.parts.clone();
        parts.sort_unstable_by_key(Part::id);
        for part in &parts {
            let mut scan = Scan::once(std::slice::from_ref(part));
            while let Some(position) = scan.next()? {
                take(key_at(position)?, value_at(position)?)?;
            }
        }
        Ok(())
    }

    pub(crate) fn get(&self, key: &K) -> Result<Option<V>, FileError> {
        if let Some(value) = self.maps_in_memory().find_map(|map| map.get(key)) {
            return Ok(Some(value.clone()));
        }
        find(&self.parts, key)?
            .map(|(_, position)| owned_value_at(&position))
            .transpose()
    }

    /// Adds an entry with a key that the map does not have.
    pub(crate) fn add(&mut self, key: K, value: V) {
        let former = self.insert_recent(key, value);
        assert!(former.is_none(), "the key is new");
    }

    /// Returns the former value, if that was a recent one.
    fn insert_recent(&mut self, key: K, value: V) -> Option<V> {
        let entry_memory = V::ENTRY_BYTES + key.memory();
        self.memory += entry_memory + value.memory();
        let former = self.recent.insert(key, value);
        match &former {
            Some(former) => self.memory -= entry_memory + former.memory(),
            None => self.len += 1,
        }
        former
    }

    /// Returns the former value.
    pub(crate) fn insert(&mut self, key: K, value: V) -> Result<Option<V>, FileError> {
        match self
            .insert_recent(key.clone(), value)
            .or_else(|| self.remove_flushing(&key))
        {
            None => self.remove_from_files(&key),
            former => Ok(former),
        }
    }

    /// Like [`Map::insert`], with a value that depends on the former one.
    pub(crate) fn replace(
        &mut self,
        key: &K,
        next: impl FnOnce(Option<&V>) -> V,
    ) -> Result<Option<V>, FileError> {
        if let Some(present) = self.recent.get_mut(key) {
            let value = next(Some(present));
            self.memory = self.memory + value.memory() - present.memory();
            return Ok(Some(std::mem::replace(present, value)));
        }
        let former = match self.remove_flushing(key) {
            None => self.remove_from_files(key)?,
            former => former,
        };
        self.add(key.clone(), next(former.as_ref()));
        Ok(former)
    }

    pub(crate) fn remove(&mut self, key: &K) -> Result<Option<V>, FileError> {
        match self.remove_from_memory(key) {
            None => self.remove_from_files(key),
            former => Ok(former),
        }
    }

    fn remove_from_memory(&mut self, key: &K) -> Option<V> {
        let Some(value) = self.recent.remove(key) else {
            return self.remove_flushing(key);
        };
        self.memory -= memory_of(key, &value);
        self.len -= 1;
        Some(value)
    }

    fn remove_flushing(&mut self, key: &K) -> Option<V> {
        // The job shares the map, so a removal copies nodes even if it finds nothing.
        let flushing = self
            .flushing
            .as_mut()
            .filter(|flushing| flushing.remaining.contains_key(key))?;
        let value = flushing.remaining.remove(key)?;
        flushing.memory -= memory_of(key, &value);
        self.len -= 1;
        Some(value)
    }

    fn remove_from_files(&mut self, key: &K) -> Result<Option<V>, FileError> {
        let Some((part_index, position)) = find(&self.parts, key)? else {
            return Ok(None);
        };
        let value = value_at(&position)?;
        let bytes = position.entry()?.bytes();
        let number = position.number;
        self.parts[part_index].remove(number, bytes);
        if self.parts[part_index].len() == 0 {
            self.parts.remove(part_index);
        }
        self.len -= 1;
        Ok(Some(value))
    }

    fn assert_counts(&self) {
        let in_memory: usize = self.maps_in_memory().map(OrdMap::len).sum();
        let in_files: u64 = self.parts.iter().map(|part| u64::from(part.len())).sum();
        assert_eq!(
            self.len,
            in_memory as u64 + in_files,
            "each entry is in one place"
        );
    }

    pub(crate) fn first(&self) -> Result<Option<(K, V)>, FileError> {
        match self.recent.len() as u64 == self.len {
            true => Ok(self.recent.get_min().cloned()),
            false => self.up_from(Unbounded).next().transpose(),
        }
    }

    /// The entries from a key on. The caller must stop at the first error.
    pub(crate) fn up_from(
        &self,
        start: Bound<K>,
    ) -> impl Iterator<Item = Result<(K, V), FileError>> + use<'_, K, V> {
        self.scan(start, false, ReadMode::Cached, V::clone, value_at)
    }

    /// Like [`Map::up_from`], but it reads the disk, and leaves the cache alone.
    pub(crate) fn once_from(
        &self,
        start: Bound<K>,
    ) -> impl Iterator<Item = Result<(K, V), FileError>> + use<'_, K, V> {
        self.scan(start, false, ReadMode::Once, V::clone, value_at)
    }

    /// Like [`Map::up_from`], with falling keys.
    pub(crate) fn down_from(
        &self,
        start: Bound<K>,
    ) -> impl Iterator<Item = Result<(K, V), FileError>> + use<'_, K, V> {
        self.scan(start, true, ReadMode::Cached, V::clone, value_at)
    }

    /// Like [`Map::up_from`], but it decodes no value.
    pub(crate) fn keys_from(
        &self,
        start: Bound<K>,
    ) -> impl Iterator<Item = Result<K, FileError>> + use<'_, K, V> {
        self.scan(start, false, ReadMode::Cached, |_| (), |_| Ok(()))
            .map(|entry| Ok(entry?.0))
    }

    fn scan<'a, T>(
        &'a self,
        start: Bound<K>,
        is_down: bool,
        mode: ReadMode,
        from_memory: fn(&V) -> T,
        from_file: fn(&Position<'_>) -> Result<T, FileError>,
    ) -> impl Iterator<Item = Result<(K, T), FileError>> + use<'a, K, V, T> {
        let in_memory = |map: &'a OrdMap<K, V>| {
            let mut range = map.range::<_, K>(if is_down {
                (Unbounded, start.as_ref())
            } else {
                (start.as_ref(), Unbounded)
            });
            std::iter::from_fn(move || {
                if is_down {
                    range.next_back()
                } else {
                    range.next()
                }
            })
            .map(move |(key, value)| Ok((key.clone(), from_memory(value))))
        };
        let in_files = (!self.parts.is_empty()).then(|| {
            let (Included(key) | Excluded(key)) = &start else {
                return Scan::new(&self.parts, None, is_down);
            };
            let mut boundary = encode(key);
            // No other bytes are between a key and this one.
            boundary.extend((matches!(start, Included(_)) == is_down).then_some(0));
            Scan::new(&self.parts, Some(boundary), is_down)
        });
        let in_files = in_files.map(|scan| scan.with_mode(mode));
        let read = move |position: &Position<'_>| Ok((key_at(position)?, from_file(position)?));
        let in_files = in_files.map(|mut scan| {
            std::iter::from_fn(move || {
                scan.next()
                    .and_then(|next| next.map(read).transpose())
                    .transpose()
            })
        });
        let flushing = self
            .flushing
            .as_ref()
            .map(|flushing| in_memory(&flushing.remaining));
        joined(
            joined(in_memory(&self.recent), flushing, is_down),
            in_files,
            is_down,
        )
    }
}

/// What a manifest has about a map.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct MapHead {
    parts: Vec<PartHead>,
    /// The entries in memory, as one block in any order.
    recent: Bytes,
}

/// Writes entries to a new file.
pub(crate) type Flush = Box<dyn FnOnce(&dyn Files) -> Result<Part, FileError> + Send>;

/// A map with any type of entries.
pub(crate) trait AnyMap {
    /// The size of the entries in memory, in bytes.
    fn memory(&self) -> u64;
    fn parts(&self) -> &[Part];
    /// See [`Key::HAS_FILTERS`].
    fn has_filters(&self) -> bool;
    fn entries(&self) -> u64;
    /// Whether the map has an encoded key.
    fn has_key(&self, key: &[u8]) -> Result<bool, FileError>;
    fn open(&mut self, files: &dyn Files);
    /// Replaces a damaged file. The map loses the entries that could not be read.
    fn finish_file_repair(&mut self, file_repair: &FileRepair);
    /// Adds a file with keys that the map does not have.
    fn add_part(&mut self, part: Part);
    /// Replaces the files that have removed entries by [clean copies](super::clean_copy).
    fn leave_out_removed(&mut self, sizes: Sizes) -> Result<(), FileError>;
    /// Returns the work that writes the entries in memory to a file. The map can change meanwhile.
    fn begin_flush(&mut self, layout: Layout) -> Flush;
    /// Takes the file of the last flush. `None`: it has failed.
    fn finish_flush(&mut self, part: Option<&Part>);
    /// See [`choose_merge`].
    fn choose_merge(&self, sizes: Sizes) -> &[Part];
    fn finish_merge(&mut self, merge: &Merge);
    fn head(&self) -> MapHead;
    /// Fills an empty map. `None` if the head is malformed.
    fn restore(&mut self, head: MapHead) -> Option<()>;
}

impl<K: Key, V: Value> AnyMap for Map<K, V> {
    fn memory(&self) -> u64 {
        self.memory + self.flushing.as_ref().map_or(0, |flushing| flushing.memory)
    }

    fn parts(&self) -> &[Part] {
        &self.parts
    }

    fn has_filters(&self) -> bool {
        K::HAS_FILTERS
    }

    fn entries(&self) -> u64 {
        self.len
    }

    fn has_key(&self, key: &[u8]) -> Result<bool, FileError> {
        K::read(key).map_or(Ok(false), |key| Ok(self.get(&key)?.is_some()))
    }

    fn open(&mut self, files: &dyn Files) {
        for part in &mut self.parts {
            part.open(files);
        }
    }

    fn finish_file_repair(&mut self, file_repair: &FileRepair) {
        file_repair.apply(&mut self.parts);
        self.len -= u64::from(file_repair.unreadable.len());
        self.assert_counts();
    }

    fn add_part(&mut self, part: Part) {
        if part.len() > 0 {
            self.len += u64::from(part.len());
            self.parts.push(part);
        }
    }

    fn leave_out_removed(&mut self, sizes: Sizes) -> Result<(), FileError> {
        for part in self
            .parts
            .iter_mut()
            .filter(|part| part.has_removed() || part.handle().is_none())
        {
            *part = clean_copy(part, sizes.block_bytes, K::HAS_FILTERS)?;
        }
        self.assert_counts();
        Ok(())
    }

    fn begin_flush(&mut self, layout: Layout) -> Flush {
        self.finish_flush(None);
        let entries = std::mem::take(&mut self.recent);
        let memory = std::mem::take(&mut self.memory);
        self.flushing = Some(Box::new(Flushing {
            all: entries.clone(),
            remaining: entries.clone(),
            memory,
        }));
        Box::new(move |files| {
            let mut writer = SortedWriter::new(
                files,
                K::HAS_FILTERS,
                Binding::new(layout, || origin_of_flush(&entries)),
            )?;
            write_all(entries.iter(), |key, value, body| {
                writer.add(key, value, body)
            })?;
            writer.finish()
        })
    }

    fn finish_flush(&mut self, part: Option<&Part>) {
        let Some(Flushing {
            all,
            remaining,
            memory,
        }) = self.flushing.take().map(|flushing| *flushing)
        else {
            return;
        };
        let Some(mut part) = part.cloned() else {
            let newer = std::mem::replace(&mut self.recent, remaining);
            self.memory += memory;
            return self.recent.extend(newer);
        };
        assert_eq!(part.len() as usize, all.len(), "a flush writes all entries");
        let removed = all.len() - remaining.len();
        let mut remaining = remaining.keys().peekable();
        for (number, (key, value)) in (0..)
            .zip(&all)
            .filter(|(_, (key, _))| remaining.next_if_eq(key).is_none())
            .take(removed)
        {
            part.remove(number, key.memory() + value.memory());
        }
        self.parts.extend((part.len() > 0).then_some(part));
        self.assert_counts();
    }

    fn choose_merge(&self, sizes: Sizes) -> &[Part] {
        choose_merge(&self.parts, K::IS_ASCENDING, sizes)
    }

    fn finish_merge(&mut self, merge: &Merge) {
        merge.apply(&mut self.parts);
        self.assert_counts();
    }

    fn head(&self) -> MapHead {
        let mut block = BlockBuilder::default();
        let flushing = self
            .flushing
            .iter()
            .flat_map(|flushing| &flushing.remaining);
        let Ok(()) = write_all::<K, V, std::convert::Infallible>(
            flushing.chain(&self.recent),
            |key, value, body| {
                block.add(Entry {
                    key,
                    value,
                    body,
                    place: None,
                });
                Ok(())
            },
        );
        MapHead {
            parts: self.parts.iter().map(Part::head).collect(),
            recent: block.take().into(),
        }
    }

    fn restore(&mut self, MapHead { parts, recent }: MapHead) -> Option<()> {
        let block = Block::parse(recent)?;
        for number in 0..block.len {
            let entry = block.entry(number)?;
            let value = V::read(entry.value, Body::Here(Bytes::copy_from_slice(entry.body)))?;
            if self.insert_recent(K::read(entry.key)?, value).is_some() {
                return None;
            }
        }
        for head in parts {
            self.add_part(Part::from_head(head).filter(|part| part.len() > 0)?);
        }
        self.assert_counts();
        Some(())
    }
}
