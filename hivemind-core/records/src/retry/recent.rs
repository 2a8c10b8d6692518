//! A map that forgets its oldest entries first.

use imbl::{OrdMap, Vector};
use serde::{Deserialize, Serialize, Serializer};

/// About the memory of an entry without its bytes.
const ENTRY_BYTES: u64 = 128;

/// Values by digests, in the order of their arrival. Clones share memory.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "Vec<(u128, u64, V)>")]
pub(super) struct Recent<V: Clone + AsRef<[u8]>> {
    values: OrdMap<u128, V>,
    /// Each key with its time in milliseconds, the oldest first.
    arrivals: Vector<(u128, u64)>,
    bytes: u64,
}

fn size(value: &impl AsRef<[u8]>) -> u64 {
    ENTRY_BYTES + value.as_ref().len() as u64
}

impl<V: Clone + AsRef<[u8]>> Recent<V> {
    pub(super) fn get(&self, key: u128) -> Option<&V> {
        self.values.get(&key)
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    pub(super) fn oldest_time(&self) -> Option<u64> {
        self.arrivals.front().map(|(_, time)| *time)
    }

    /// A key that exists keeps its time.
    pub(super) fn insert(&mut self, key: u128, time: u64, value: V) {
        self.bytes += size(&value);
        match self.values.insert(key, value) {
            Some(former) => self.bytes -= size(&former),
            None => self.arrivals.push_back((key, time)),
        }
    }

    pub(super) fn remove_oldest(&mut self) {
        if let Some((key, _)) = self.arrivals.pop_front() {
            self.bytes -= size(&self.values.remove(&key).expect("each arrival has a value"));
        }
    }
}

impl<V: Clone + AsRef<[u8]>> Default for Recent<V> {
    fn default() -> Self {
        Recent { values: OrdMap::new(), arrivals: Vector::new(), bytes: 0 }
    }
}

impl<V: Clone + AsRef<[u8]> + Serialize> Serialize for Recent<V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(self.arrivals.iter().map(|(key, time)| (key, time, &self.values[key])))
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
