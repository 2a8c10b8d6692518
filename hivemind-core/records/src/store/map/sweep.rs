//! Finds and removes many entries at once. If the keys come in their order, each block is read once, and no entry is searched twice.

use std::ops::Bound::{Excluded, Included};

use super::{Key, Map, Value, encode, key_at, value_at};
use crate::store::FileError;
use crate::store::block::ReadMode;
use crate::store::key_filter::KeyHash;
use crate::store::parts::{Part, Position};

/// Where an entry is. It is valid until the map changes.
pub(crate) enum Location<K> {
    Memory(K),
    File { part: u32, number: u32, bytes: u32 },
}

fn location_of<K>(parts: &[Part], position: &Position<'_>) -> Result<Location<K>, FileError> {
    let part = parts.element_offset(position.part).expect("the position is in one of these parts");
    Ok(Location::File { part: part as u32, number: position.number, bytes: position.entry()?.bytes() as u32 })
}

/// Searches a map, and remembers its place in each file.
pub(crate) struct Sweep<'a, K, V> {
    map: &'a Map<K, V>,
    positions: Vec<Position<'a>>,
    /// The place of the part that had the last key.
    last_hit: usize,
    /// Room for encoded keys.
    buffers: [Vec<u8>; 2],
}

fn encode_in<'a>(buffer: &'a mut Vec<u8>, key: &impl Key) -> &'a [u8] {
    buffer.clear();
    key.write(buffer);
    buffer
}

impl<'a, K: Key, V: Value> Sweep<'a, K, V> {
    fn find_in_files(&mut self, key: &K) -> Result<Option<&Position<'a>>, FileError> {
        let key = encode_in(&mut self.buffers[0], key);
        let hash = K::HAS_FILTERS.then(|| KeyHash::of(key));
        for place in (self.last_hit..self.positions.len()).chain(0..self.last_hit) {
            let position = &mut self.positions[place];
            if position.part.may_have(key, hash)? && position.find(key)? {
                self.last_hit = place;
                return Ok(Some(&self.positions[place]));
            }
        }
        Ok(None)
    }

    pub(crate) fn get(&mut self, key: &K) -> Result<Option<(V, Location<K>)>, FileError> {
        let map = self.map;
        if let Some(value) = map.maps_in_memory().find_map(|map| map.get(key)) {
            return Ok(Some((value.clone(), Location::Memory(key.clone()))));
        }
        self.find_in_files(key)?.map(|position| Ok((value_at(position)?, location_of(&map.parts, position)?))).transpose()
    }

    /// Like [`Sweep::get`] without the value, for an entry that is probably in a file.
    pub(crate) fn locate(&mut self, key: &K) -> Result<Option<Location<K>>, FileError> {
        let map = self.map;
        match self.find_in_files(key)? {
            Some(position) => location_of(&map.parts, position).map(Some),
            None => Ok(map.maps_in_memory().any(|map| map.contains_key(key)).then(|| Location::Memory(key.clone()))),
        }
    }

    /// The number of keys from `start` to before `end`.
    pub(crate) fn count(&mut self, start: &K, end: &K) -> Result<u64, FileError> {
        let [start_bytes, end_bytes] = &mut self.buffers;
        let start_bytes = encode_in(start_bytes, start);
        let end_bytes = encode_in(end_bytes, end);
        let mut count = 0;
        for position in &mut self.positions {
            count += position.part.count(position.cursor.seek(start_bytes)?..position.cursor.seek(end_bytes)?);
        }
        for map in self.map.maps_in_memory() {
            count += map.range::<_, K>((Included(start), Excluded(end))).count() as u64;
        }
        Ok(count)
    }

    /// Appends the first `max` entries from `start` to before `end` to a list.
    pub(crate) fn list(&mut self, start: &K, end: &K, max: usize, found: &mut Vec<(K, V, Location<K>)>) -> Result<(), FileError> {
        let before = found.len();
        let [start_bytes, end_bytes] = &mut self.buffers;
        let start_bytes = encode_in(start_bytes, start);
        let end_bytes = encode_in(end_bytes, end);
        for position in self.positions.iter_mut().filter(|position| position.part.key_range().0 < end_bytes) {
            let mut number = position.cursor.seek(start_bytes)?;
            for _ in 0..max {
                if !position.move_to(number, false)? || position.entry()?.key >= end_bytes {
                    break;
                }
                found.push((key_at(position)?, value_at(position)?, location_of(&self.map.parts, position)?));
                number = position.number + 1;
            }
        }
        for (key, value) in self.map.maps_in_memory().flat_map(|map| map.range::<_, K>((Included(start), Excluded(end))).take(max)) {
            found.push((key.clone(), value.clone(), Location::Memory(key.clone())));
        }
        found[before..].sort_unstable_by(|one, other| one.0.cmp(&other.0));
        found.truncate(before.saturating_add(max));
        Ok(())
    }
}

impl<K: Key, V: Value> Map<K, V> {
    pub(crate) fn sweep(&self) -> Sweep<'_, K, V> {
        let positions = self.parts.iter().map(|part| part.start(ReadMode::Cached)).collect();
        Sweep { map: self, positions, last_hit: 0, buffers: Default::default() }
    }

    /// Removes entries that were found since the last change.
    pub(crate) fn remove_at(&mut self, locations: impl IntoIterator<Item = Location<K>>) {
        for location in locations {
            match location {
                Location::Memory(key) => assert!(self.remove_from_memory(&key).is_some(), "the location is valid"),
                Location::File { part, number, bytes } => {
                    self.parts[part as usize].remove(number, bytes.into());
                    self.len -= 1;
                }
            }
        }
        self.parts.retain(|part| part.len() > 0);
    }

    /// Removes all entries that a function selects. It reads the whole map.
    pub(crate) fn remove_if(&mut self, is_unwanted: impl Fn(&K, &V) -> bool) -> Result<(), FileError> {
        for part in &mut self.parts {
            let before = part.clone();
            let mut position = before.start(ReadMode::Once);
            for number in before.numbers() {
                position.move_to(number, false)?;
                if is_unwanted(&key_at(&position)?, &value_at(&position)?) {
                    part.remove(number, position.entry()?.bytes());
                    self.len -= 1;
                }
            }
        }
        let in_memory = self.maps_in_memory().flatten().filter(|(key, value)| is_unwanted(key, value));
        let locations: Vec<_> = in_memory.map(|(key, _)| Location::Memory(key.clone())).collect();
        self.remove_at(locations);
        Ok(())
    }

    /// Removes the entries in ranges of keys, each from its first key to before its second one. It reads only the blocks at their ends.
    pub(crate) fn remove_ranges(&mut self, ranges: &[(K, K)]) -> Result<(), FileError> {
        for part in &mut self.parts {
            let before = part.clone();
            let (first, last) = before.key_range();
            let average_bytes = before.bytes() / u64::from(before.len());
            let mut cursor = before.start(ReadMode::Once).cursor;
            let overlapping = &ranges[ranges.partition_point(|(_, end)| &encode(end)[..] <= first)..];
            for (start, end) in overlapping.iter().take_while(|(start, _)| &encode(start)[..] <= last) {
                for number in (cursor.seek(&encode(start))?..cursor.seek(&encode(end))?).filter(|number| before.has(*number)) {
                    part.remove(number, average_bytes);
                    self.len -= 1;
                }
            }
        }
        let is_in_range = |key: &&K| ranges.get(ranges.partition_point(|(_, end)| end <= *key)).is_some_and(|(start, _)| start <= *key);
        let locations: Vec<_> = self.keys_in_memory().filter(is_in_range).map(|key| Location::Memory(key.clone())).collect();
        self.remove_at(locations);
        Ok(())
    }
}
