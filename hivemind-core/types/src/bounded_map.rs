//! A map with a maximum size that removes its oldest entries. All voters remove the same ones.

use imbl::{OrdMap, Vector};
use serde::{Deserialize, Serialize};

/// A map with at most `LIMIT` entries. Inserting another one removes the oldest. Clones share memory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Vec<(K, V)>", into = "Vec<(K, V)>")]
#[serde(bound(serialize = "K: Ord + Clone + Serialize, V: Clone + Serialize"))]
#[serde(bound(deserialize = "K: Ord + Clone + Deserialize<'de>, V: Clone + Deserialize<'de>"))]
pub struct BoundedMap<K: Ord + Clone, V: Clone, const LIMIT: usize> {
    entries: OrdMap<K, V>,
    order: Vector<K>,
}

impl<K: Ord + Clone, V: Clone, const LIMIT: usize> Default for BoundedMap<K, V, LIMIT> {
    fn default() -> Self {
        BoundedMap { entries: OrdMap::new(), order: Vector::new() }
    }
}

impl<K: Ord + Clone, V: Clone, const LIMIT: usize> BoundedMap<K, V, LIMIT> {
    /// The value of a key.
    pub fn get(&self, key: &K) -> Option<&V> {
        self.entries.get(key)
    }

    /// The number of entries.
    pub fn len(&self) -> usize {
        self.order.len()
    }

    /// Whether the map has no entry.
    pub fn is_empty(&self) -> bool {
        self.order.is_empty()
    }

    /// The entry at a position in insertion order, from 0.
    pub fn at(&self, place: usize) -> Option<(&K, &V)> {
        let key = self.order.get(place)?;
        self.entries.get(key).map(|value| (key, value))
    }

    /// Inserts an entry. An existing key keeps its position in the insertion order. Returns the key that had to be removed.
    pub fn insert(&mut self, key: K, value: V) -> Option<K> {
        if self.entries.insert(key.clone(), value).is_none() {
            self.order.push_back(key);
        }
        let oldest = if self.order.len() > LIMIT { self.order.pop_front() } else { None };
        if let Some(oldest) = &oldest {
            self.entries.remove(oldest);
        }
        oldest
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
        let pairs = (0..bounded.len()).filter_map(|place| bounded.at(place));
        pairs.map(|(key, value)| (key.clone(), value.clone())).collect()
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
        assert_eq!((again.get(&9), again.get(&3), again.get(&5)), (None, Some(&2), Some(&4)));
    }
}
