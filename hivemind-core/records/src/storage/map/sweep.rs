//! Finds and removes many entries at once. If the keys come in their order, each block is read
//! once, and no entry is searched twice.

use std::ops::Bound::{Excluded, Included, Unbounded};

use super::{Key, Map, Value, encode, key_at, value_at};
use crate::model::Revision;
use crate::storage::FileError;
use crate::storage::block::ReadMode;
use crate::storage::key_filter::KeyHash;
use crate::storage::parts::{Part, Position};

/// Where an entry is. It is valid until the map changes.
pub(crate) enum Location<K> {
    Memory(K),
    File { part: u32, number: u32, bytes: u32 },
}

fn location_of<K>(parts: &[Part], position: &Position<'_>) -> Result<Location<K>, FileError> {
    let part = parts
        .element_offset(position.part)
        .expect("the position is in one of these parts");
    Ok(Location::File {
        part: part as u32,
        number: position.number,
        bytes: position.entry()?.bytes() as u32,
    })
}

/// Searches a map, and remembers its place in each file.
pub(crate) struct Sweep<'a, K, V> {
    map: &'a Map<K, V>,
    positions: Vec<Position<'a>>,
    /// The place of the part that had the last key.
    last_hit: usize,
    /// Space for encoded keys.
    buffers: [Vec<u8>; 2],
    /// Space for the entries of a range that are in memory, the first one last.
    in_memory: Vec<(&'a K, &'a V)>,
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
        for index in (self.last_hit..self.positions.len()).chain(0..self.last_hit) {
            let position = &mut self.positions[index];
            if position.part.may_have(key, hash)? && position.find(key)? {
                self.last_hit = index;
                return Ok(Some(&self.positions[index]));
            }
        }
        Ok(None)
    }

    pub(crate) fn get(&mut self, key: &K) -> Result<Option<(V, Location<K>)>, FileError> {
        let map = self.map;
        if let Some(value) = map.maps_in_memory().find_map(|map| map.get(key)) {
            return Ok(Some((value.clone(), Location::Memory(key.clone()))));
        }
        self.find_in_files(key)?
            .map(|position| Ok((value_at(position)?, location_of(&map.parts, position)?)))
            .transpose()
    }

    /// Like [`Sweep::get`], for an entry that is probably in a file.
    pub(crate) fn get_old(&mut self, key: &K) -> Result<Option<(V, Location<K>)>, FileError> {
        let map = self.map;
        match self.find_in_files(key)? {
            Some(position) => Ok(Some((
                value_at(position)?,
                location_of(&map.parts, position)?,
            ))),
            None => Ok(map
                .maps_in_memory()
                .find_map(|map| map.get(key))
                .map(|value| (value.clone(), Location::Memory(key.clone())))),
        }
    }

    /// Like [`Sweep::get_old`], without the value.
    pub(crate) fn locate(&mut self, key: &K) -> Result<Option<Location<K>>, FileError> {
        let map = self.map;
        match self.find_in_files(key)? {
            Some(position) => location_of(&map.parts, position).map(Some),
            None => Ok(map
                .maps_in_memory()
                .any(|map| map.contains_key(key))
                .then(|| Location::Memory(key.clone()))),
        }
    }

    /// The number of keys from `start` to before `end`.
    pub(crate) fn count(&mut self, start: &K, end: &K) -> Result<u64, FileError> {
        let [start_bytes, end_bytes] = &mut self.buffers;
        let start_bytes = encode_in(start_bytes, start);
        let end_bytes = encode_in(end_bytes, end);
        let mut count = 0;
        for position in &mut self.positions {
            count += position
                .part
                .count(position.cursor.seek(start_bytes)?..position.cursor.seek(end_bytes)?);
        }
        for map in self.map.maps_in_memory() {
            count += map.range::<_, K>((Included(start), Excluded(end))).count() as u64;
        }
        Ok(count)
    }

    /// Passes the entries from `start` to before `end` to a function, in their order, except for
    /// the last `kept` ones. It stops after the first key that is at least `through`. It decodes no
    /// other entries.
    pub(crate) fn all_but_last(
        &mut self,
        start: &K,
        end: &K,
        kept: u64,
        through: &K,
        mut take: impl FnMut(K, V, Location<K>),
    ) -> Result<(), FileError> {
        let [start_bytes, end_bytes] = &mut self.buffers;
        let start_bytes = encode_in(start_bytes, start);
        let end_bytes = encode_in(end_bytes, end);
        self.in_memory.clear();
        for map in self.map.maps_in_memory() {
            let mut later = 0;
            for (key, value) in map
                .range::<_, K>((Included(start), Unbounded))
                .take_while(|(key, _)| *key < end)
            {
                self.in_memory.push((key, value));
                later += u64::from(key >= through);
                // Enough are kept, so further entries change nothing.
                if later > kept {
                    break;
                }
            }
        }
        self.in_memory
            .sort_unstable_by(|one, other| other.0.cmp(one.0));
        let mut count = self.in_memory.len() as u64;
        for position in &mut self.positions {
            let end = position.cursor.seek(end_bytes)?;
            position.number = position.cursor.seek(start_bytes)?;
            count += position.part.count(position.number..end);
        }
        for _ in kept..count {
            let mut lowest: Option<&mut Position<'a>> = None;
            for position in &mut self.positions {
                let limit = lowest.as_ref().map_or(Ok(end_bytes), |lowest| {
                    lowest.entry().map(|entry| entry.key)
                })?;
                if position.move_to(position.number, false)? && position.entry()?.key < limit {
                    lowest = Some(position);
                }
            }
            let in_file = lowest.as_deref().map(key_at::<K>).transpose()?;
            let in_memory = self
                .in_memory
                .pop_if(|(key, _)| in_file.as_ref().is_none_or(|other| *key < other));
            let goes_on = match (in_memory, in_file.zip(lowest)) {
                (Some((key, value)), _) => {
                    take(key.clone(), value.clone(), Location::Memory(key.clone()));
                    key < through
                }
                (None, Some((key, position))) => {
                    let goes_on = key < *through;
                    take(
                        key,
                        value_at(position)?,
                        location_of(&self.map.parts, position)?,
                    );
                    position.number += 1;
                    goes_on
                }
                (None, None) => false,
            };
            if !goes_on {
                break;
            }
        }
        Ok(())
    }
}

impl<V: Value> Sweep<'_, Revision, V> {
    /// Like [`Sweep::locate`], for an entry of about this size. If its neighbors have the next
    /// revisions, it reads no leaf.
    pub(crate) fn locate_sized(
        &mut self,
        revision: Revision,
        bytes: u32,
    ) -> Result<Option<Location<Revision>>, FileError> {
        if let Some(position) = self.positions.get_mut(self.last_hit)
            && position.part.may_have(&revision.0.to_be_bytes(), None)?
            && let Some(number) = position
                .cursor
                .number_if_dense(revision.0)?
                .filter(|number| position.part.has(*number))
        {
            return Ok(Some(Location::File {
                part: self.last_hit as u32,
                number,
                bytes,
            }));
        }
        self.locate(&revision)
    }
}

impl<K: Key, V: Value> Map<K, V> {
    pub(crate) fn sweep(&self) -> Sweep<'_, K, V> {
        let positions = self
            .parts
            .iter()
            .map(|part| part.start(ReadMode::Cached))
            .collect();
        Sweep {
            map: self,
            positions,
            last_hit: 0,
            buffers: Default::default(),
            in_memory: Vec::new(),
        }
    }

    /// Removes entries that were found since the last change.
    pub(crate) fn remove_at(&mut self, locations: impl IntoIterator<Item = Location<K>>) {
        for location in locations {
            match location {
                Location::Memory(key) => assert!(
                    self.remove_from_memory(&key).is_some(),
                    "the location is valid"
                ),
                Location::File {
                    part,
                    number,
                    bytes,
                } => {
                    self.parts[part as usize].remove(number, bytes.into());
                    self.len -= 1;
                }
            }
        }
        self.parts.retain(|part| part.len() > 0);
    }

    /// Removes all entries that a function selects. It reads the whole map.
    pub(crate) fn remove_if(
        &mut self,
        is_unwanted: impl Fn(&K, &V) -> bool,
    ) -> Result<(), FileError> {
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
        let in_memory = self
            .maps_in_memory()
            .flatten()
            .filter(|(key, value)| is_unwanted(key, value));
        let locations: Vec<_> = in_memory
            .map(|(key, _)| Location::Memory(key.clone()))
            .collect();
        self.remove_at(locations);
        Ok(())
    }

    /// Removes the entries in ranges of keys, each from its first key to before its second one. It
    /// reads only the blocks at their ends.
    pub(crate) fn remove_ranges(&mut self, ranges: &[(K, K)]) -> Result<(), FileError> {
        for part in &mut self.parts {
            let before = part.clone();
            let (first, last) = before.key_range();
            let average_bytes = before.bytes() / u64::from(before.len());
            let mut cursor = before.start(ReadMode::Once).cursor;
            let overlapping =
                &ranges[ranges.partition_point(|(_, end)| &encode(end)[..] <= first)..];
            for (start, end) in overlapping
                .iter()
                .take_while(|(start, _)| &encode(start)[..] <= last)
            {
                for number in (cursor.seek(&encode(start))?..cursor.seek(&encode(end))?)
                    .filter(|number| before.has(*number))
                {
                    part.remove(number, average_bytes);
                    self.len -= 1;
                }
            }
        }
        let is_in_range = |key: &&K| {
            ranges
                .get(ranges.partition_point(|(_, end)| end <= *key))
                .is_some_and(|(start, _)| start <= *key)
        };
        let locations: Vec<_> = self
            .keys_in_memory()
            .filter(is_in_range)
            .map(|key| Location::Memory(key.clone()))
            .collect();
        self.remove_at(locations);
        Ok(())
    }
}
