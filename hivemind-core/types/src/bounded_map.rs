//! A map with a maximum size that removes its oldest entries. All voters remove the same ones.

use imbl::{OrdMap, Vector};
use serde::{Deserialize, Serialize, Serializer};

/// A map with at most `LIMIT` entries. Inserting another one removes the oldest. Clones share
/// memory.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "Vec<(K, V)>")]
#[serde(bound(deserialize = "K: Ord + Clone + Deserialize<'de>, V: Clone + Deserialize<'de>"))]
pub struct BoundedMap<K: Ord + Clone, V: Clone, const LIMIT: usize> {
    /// The oldest one first.
    entries: Vector<(K, V)>,
    /// The number of entries that were inserted before each one.
    numbers: OrdMap<K, u64>,
    removed: u64,
}

impl<K: Ord + Clone, V: Clone + PartialEq, const LIMIT: usize> PartialEq
    for BoundedMap<K, V, LIMIT>
{
    fn eq(&self, other: &Self) -> bool {
        self.entries == other.entries
    }
}

impl<K: Ord + Clone, V: Clone + Eq, const LIMIT: usize> Eq for BoundedMap<K, V, LIMIT> {}

impl<K: Ord + Clone + Serialize, V: Clone + Serialize, const LIMIT: usize> Serialize
    for BoundedMap<K, V, LIMIT>
{
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(&self.entries)
    }
}

impl<K: Ord + Clone, V: Clone, const LIMIT: usize> Default for BoundedMap<K, V, LIMIT> {
    fn default() -> Self {
        BoundedMap {
            entries: Vector::new(),
            numbers: OrdMap::new(),
            removed: 0,
        }
    }
}

impl<K: Ord + Clone, V: Clone, const LIMIT: usize> BoundedMap<K, V, LIMIT> {
    /// The value of a key.
    pub fn get(&self, key: &K) -> Option<&V> {
        Some(&self.entries[(self.numbers.get(key)? - self.removed) as usize].1)
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.entries.len()
    }

    /// Whether the map has no entry.
    pub fn is_empty(&self) -> bool {
        self.entries.is_empty()
    }

    /// The entry at a position in insertion order, from 0.
    pub fn at(&self, index: usize) -> Option<(&K, &V)> {
        self.entries.get(index).map(|(key, value)| (key, value))
    }

    /// Inserts an entry. An existing key keeps its position in the insertion order. Returns the key
    /// that had to be removed.
    pub fn insert(&mut self, key: K, value: V) -> Option<K> {
        if let Some(number) = self
            .numbers
            .insert(key.clone(), self.removed + self.len() as u64)
        {
            self.numbers.insert(key, number);
            self.entries[(number - self.removed) as usize].1 = value;
            return None;
        }
        self.entries.push_back((key, value));
        let (oldest, _) = (self.len() > LIMIT).then(|| self.entries.pop_front())??;
        self.numbers.remove(&oldest);
        self.removed += 1;
        Some(oldest)
    }
}

impl<K: Ord + Clone, V: Clone, const LIMIT: usize> From<Vec<(K, V)>> for BoundedMap<K, V, LIMIT> {
    fn from(listed: Vec<(K, V)>) -> Self {
        let mut bounded = BoundedMap::default();
        for (key, value) in listed {
            bounded.insert(key, value);
        }
        bounded
    }
}

impl<K: Ord + Clone, V: Clone, const LIMIT: usize> From<BoundedMap<K, V, LIMIT>> for Vec<(K, V)> {
    fn from(bounded: BoundedMap<K, V, LIMIT>) -> Self {
        bounded.entries.into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use super::BoundedMap;

    #[test]
    fn the_oldest_entry_is_removed_first_and_conversion_keeps_the_order() {
        let mut map: BoundedMap<u8, u8, 2> = BoundedMap::default();
        map.insert(9, 1);
        map.insert(3, 2);
        map.insert(9, 3);
        let listed: Vec<(u8, u8)> = map.clone().into();
        assert_eq!(listed, vec![(9, 3), (3, 2)]);
        let mut again: BoundedMap<u8, u8, 2> = listed.into();
        again.insert(5, 4);
        assert_eq!(
            (again.get(&9), again.get(&3), again.get(&5)),
            (None, Some(&2), Some(&4))
        );
    }
}
