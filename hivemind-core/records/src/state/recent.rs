//! A map that forgets its oldest entries first.

use imbl::{OrdMap, Vector};
use serde::{Deserialize, Serialize, Serializer};

use crate::model::effect_hash::EffectHash;

/// About the memory of an entry without its bytes.
const ENTRY_BYTES: u64 = 128;

/// Values by digests, in the order of their arrival. Clones share memory.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "Vec<(u128, u64, V)>")]
pub(super) struct Recent<V: Clone + AsRef<[u8]>> {
    /// Each key with its time in milliseconds and its value, the oldest first. A snapshot reads only these, in their order.
    entries: Vector<(u128, u64, V)>,
    /// The number of entries that arrived before each key.
    numbers: OrdMap<u128, u64>,
    removed: u64,
    bytes: u64,
}

fn size(value: &impl AsRef<[u8]>) -> u64 {
    ENTRY_BYTES + value.as_ref().len() as u64
}

impl<V: Clone + AsRef<[u8]>> Recent<V> {
    fn place_of(&self, key: u128) -> Option<usize> {
        self.numbers.get(&key).map(|number| (number - self.removed) as usize)
    }

    pub(super) fn get(&self, key: u128) -> Option<&V> {
        let (_, _, value) = &self.entries[self.place_of(key)?];
        Some(value)
    }

    /// Each key with its time and its value, the oldest first.
    pub(super) fn iter(&self) -> impl Iterator<Item = &(u128, u64, V)> {
        self.entries.iter()
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// A hash of the number of entries, and of the key and the time of the newest one.
    pub(super) fn hash_of_end(&self) -> u64 {
        let (key, time) = self.entries.back().map_or((0, 0), |(key, time, _)| (*key, *time));
        EffectHash::new(self.entries.len() as u64).bytes(&key.to_le_bytes()).number(time).finish()
    }

    pub(super) fn oldest_time(&self) -> Option<u64> {
        self.entries.front().map(|(_, time, _)| *time)
    }

    /// A key that exists keeps its time.
    pub(super) fn insert(&mut self, key: u128, time: u64, value: V) {
        self.bytes += size(&value);
        if let Some(place) = self.place_of(key) {
            let (_, _, former) = &mut self.entries[place];
            self.bytes -= size(former);
            *former = value;
        } else {
            self.numbers.insert(key, self.removed + self.entries.len() as u64);
            self.entries.push_back((key, time, value));
        }
    }

    pub(super) fn remove_oldest(&mut self) {
        if let Some((key, _, value)) = self.entries.pop_front() {
            assert_eq!(self.numbers.remove(&key), Some(self.removed), "the entries are in the order of their numbers");
            self.removed += 1;
            self.bytes -= size(&value);
        }
    }
}

impl<V: Clone + AsRef<[u8]>> Default for Recent<V> {
    fn default() -> Self {
        Recent { entries: Vector::new(), numbers: OrdMap::new(), removed: 0, bytes: 0 }
    }
}

impl<V: Clone + AsRef<[u8]> + Serialize> Serialize for Recent<V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(&self.entries)
    }
}

impl<V: Clone + AsRef<[u8]>> From<Vec<(u128, u64, V)>> for Recent<V> {
    fn from(entries: Vec<(u128, u64, V)>) -> Self {
        let mut recent = Recent::default();
        for (key, time, value) in entries {
            recent.insert(key, time, value);
        }
        recent
    }
}
