//! A sorted map whose older entries are in files.

use std::fmt;
use std::ops::Bound::{self, Excluded, Included, Unbounded};

use bytes::Bytes;
use imbl::OrdMap;
use serde::{Deserialize, Serialize};

use super::block::{Block, BlockBuilder, Body, Entry};
use super::files::{FileError, Files, Sizes};
use super::key_filter::KeyHash;
use super::parts::{Merge, Part, PartHead, Position, Scan, choose_merge};
use super::sorted_file::SortedWriter;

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

    /// The memory that it points to, in bytes.
    fn memory(&self) -> u64 {
        0
    }
}

/// Clones share memory and files. Reads unwind if a file fails.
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
        Map { recent: OrdMap::new(), flushing: None, memory: 0, parts: Vec::new(), len: 0 }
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
    V::read(entry.value, position.cursor.body(entry)?).ok_or_else(|| position.damaged())
}

/// The entry of a key, and the place of its part.
fn find<'a, K: Key>(parts: &'a [Part], key: &K) -> Option<(usize, Position<'a>)> {
    let key = encode(key);
    let hash = K::HAS_FILTERS.then(|| KeyHash::of(&key));
    parts.iter().enumerate().rev().find_map(|(place, part)| Some((place, part.find(&key, hash).unwrap_or_else(|error| error.unwind())?)))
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
        let (length, body) = (bytes.len(), value.write(&mut bytes));
        add(&bytes[..length], &bytes[length..], body)
    })
}

/// Joins two sorted lists that have no key in common.
fn joined<K: Ord, V>(
    one: impl Iterator<Item = (K, V)>,
    other: Option<impl Iterator<Item = (K, V)>>,
    is_down: bool,
) -> impl Iterator<Item = (K, V)> {
    let (mut one, mut other) = (one.peekable(), other.map(Iterator::peekable));
    std::iter::from_fn(move || {
        let is_first = |(key, _): &(K, V)| one.peek().is_none_or(|(first, _)| (key < first) != is_down);
        other.as_mut().and_then(|other| other.next_if(is_first)).or_else(|| one.next())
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

    pub(crate) fn get(&self, key: &K) -> Option<V> {
        let in_memory = self.recent.get(key).or_else(|| self.flushing.as_ref()?.remaining.get(key));
        if in_memory.is_some() || self.parts.is_empty() {
            return in_memory.cloned();
        }
        Some(value_at(&find(&self.parts, key)?.1).unwrap_or_else(|error| error.unwind()))
    }

    /// Adds an entry with a key that the map does not have.
    pub(crate) fn add(&mut self, key: K, value: V) {
        (self.memory, self.len) = (self.memory + memory_of(&key, &value), self.len + 1);
        let former = self.recent.insert(key, value);
        debug_assert!(former.is_none(), "the key is new");
    }

    /// Returns the former value.
    pub(crate) fn insert(&mut self, key: K, value: V) -> Option<V> {
        (self.memory, self.len) = (self.memory + memory_of(&key, &value), self.len + 1);
        let former = self.recent.insert(key.clone(), value);
        self.finish_removal(&key, former)
    }

    pub(crate) fn remove(&mut self, key: &K) -> Option<V> {
        let recent = self.recent.remove(key);
        self.finish_removal(key, recent)
    }

    /// Removes the entry of a key from the older ones, unless it was a recent one.
    fn finish_removal(&mut self, key: &K, recent: Option<V>) -> Option<V> {
        let flushing = self.flushing.as_mut();
        let flushed = || {
            // The job shares the map, so a removal copies nodes even if it finds nothing.
            let flushing = flushing.filter(|flushing| flushing.remaining.contains_key(key))?;
            Some((flushing.remaining.remove(key)?, &mut flushing.memory))
        };
        if let Some((value, memory)) = recent.map(|value| (value, &mut self.memory)).or_else(flushed) {
            (*memory, self.len) = (*memory - memory_of(key, &value), self.len - 1);
            return Some(value);
        }
        if self.parts.is_empty() {
            return None;
        }
        let (place, position) = find(&self.parts, key)?;
        let found = position.entry().and_then(|entry| Ok((entry.bytes(), value_at(&position)?)));
        let (number, (bytes, value)) = (position.number, found.unwrap_or_else(|error| error.unwind()));
        self.parts[place].remove(number, bytes);
        if self.parts[place].len() == 0 {
            self.parts.remove(place);
        }
        self.len -= 1;
        Some(value)
    }

    pub(crate) fn first(&self) -> Option<(K, V)> {
        match self.recent.len() as u64 == self.len {
            true => self.recent.get_min().cloned(),
            false => self.up_from(Unbounded).next(),
        }
    }

    pub(crate) fn up_from(&self, start: Bound<K>) -> impl Iterator<Item = (K, V)> + use<'_, K, V> {
        self.scan(start, false)
    }

    pub(crate) fn down_from(&self, start: Bound<K>) -> impl Iterator<Item = (K, V)> + use<'_, K, V> {
        self.scan(start, true)
    }

    fn scan<'a>(&'a self, start: Bound<K>, is_down: bool) -> impl Iterator<Item = (K, V)> + use<'a, K, V> {
        let in_memory = |map: &'a OrdMap<K, V>| {
            let mut range = map.range::<_, K>(if is_down { (Unbounded, start.as_ref()) } else { (start.as_ref(), Unbounded) });
            std::iter::from_fn(move || if is_down { range.next_back() } else { range.next() })
                .map(|(key, value)| (key.clone(), value.clone()))
        };
        let in_files = (!self.parts.is_empty()).then(|| {
            let (Included(key) | Excluded(key)) = &start else { return Scan::new(&self.parts, None, is_down) };
            let mut boundary = encode(key);
            // No other bytes are between a key and this one.
            boundary.extend((matches!(start, Included(_)) == is_down).then_some(0));
            Scan::new(&self.parts, Some(boundary), is_down)
        });
        let read = |position: &Position<'_>| Ok((K::read(position.entry()?.key).ok_or_else(|| position.damaged())?, value_at(position)?));
        let in_files = in_files.map(|mut scan| {
            std::iter::from_fn(move || scan.next().and_then(|next| next.map(read).transpose()).unwrap_or_else(|error| error.unwind()))
        });
        let flushing = self.flushing.as_ref().map(|flushing| in_memory(&flushing.remaining));
        joined(joined(in_memory(&self.recent), flushing, is_down), in_files, is_down)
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
    fn open(&mut self, files: &dyn Files) -> Result<(), FileError>;
    /// Returns the work that writes the entries in memory to a file. The map can change meanwhile.
    fn begin_flush(&mut self) -> Flush;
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

    fn open(&mut self, files: &dyn Files) -> Result<(), FileError> {
        self.parts.iter_mut().try_for_each(|part| part.open(files))
    }

    fn begin_flush(&mut self) -> Flush {
        self.finish_flush(None);
        let (entries, memory) = (std::mem::take(&mut self.recent), std::mem::take(&mut self.memory));
        self.flushing = Some(Box::new(Flushing { all: entries.clone(), remaining: entries.clone(), memory }));
        Box::new(move |files| {
            let mut writer = SortedWriter::new(files, K::HAS_FILTERS)?;
            write_all(entries.iter(), |key, value, body| writer.add(key, value, body))?;
            writer.finish().map(Part::new)
        })
    }

    fn finish_flush(&mut self, part: Option<&Part>) {
        let Some(Flushing { all, remaining, memory }) = self.flushing.take().map(|flushing| *flushing) else { return };
        let Some(mut part) = part.cloned() else {
            let newer = std::mem::replace(&mut self.recent, remaining);
            self.memory += memory;
            return self.recent.extend(newer);
        };
        let (removed, mut remaining) = (all.len() - remaining.len(), remaining.keys().peekable());
        for (number, (_, value)) in (0..).zip(&all).filter(|(_, (key, _))| remaining.next_if_eq(key).is_none()).take(removed) {
            part.remove(number, value.memory());
        }
        self.parts.extend((part.len() > 0).then_some(part));
    }

    fn choose_merge(&self, sizes: Sizes) -> &[Part] {
        choose_merge(&self.parts, K::IS_ASCENDING, sizes)
    }

    fn finish_merge(&mut self, merge: &Merge) {
        merge.apply(&mut self.parts);
    }

    fn head(&self) -> MapHead {
        let (mut block, flushing) = (BlockBuilder::default(), self.flushing.iter().flat_map(|flushing| &flushing.remaining));
        let Ok(()) = write_all::<K, V, std::convert::Infallible>(flushing.chain(&self.recent), |key, value, body| {
            block.add(Entry { key, value, body, place: None });
            Ok(())
        });
        MapHead { parts: self.parts.iter().map(Part::head).collect(), recent: block.take().into() }
    }

    fn restore(&mut self, MapHead { parts, recent }: MapHead) -> Option<()> {
        let block = Block::parse(recent)?;
        for number in 0..block.len {
            let entry = block.entry(number)?;
            self.insert(K::read(entry.key)?, V::read(entry.value, Body::Here(Bytes::copy_from_slice(entry.body)))?);
        }
        self.parts = parts.into_iter().map(Part::from_head).collect::<Option<_>>()?;
        self.len += self.parts.iter().map(|part| u64::from(part.len())).sum::<u64>();
        Some(())
    }
}
