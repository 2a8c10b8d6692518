//! A map that forgets its oldest entries first.

use serde::{Deserialize, Serialize, Serializer};

use super::id_queue::IdQueue;
use crate::model::EffectHash;

/// What an entry counts without its bytes. It decides when entries go, so it is the same in all
/// versions. An entry takes less memory.
const ENTRY_BYTES: u64 = 128;

/// Values by digests, in the order of their arrival. Clones share memory.
#[derive(Clone, Debug, Deserialize)]
#[serde(from = "Vec<(u128, u64, V)>")]
pub(super) struct Recent<V: Clone + AsRef<[u8]>> {
    /// Each value with its time in milliseconds.
    queue: IdQueue<(u64, V)>,
    bytes: u64,
}

fn size(value: &impl AsRef<[u8]>) -> u64 {
    ENTRY_BYTES + value.as_ref().len() as u64
}

impl<V: Clone + AsRef<[u8]>> Recent<V> {
    pub(super) fn get(&self, key: u128) -> Option<&V> {
        let (_, value) = self.queue.get(key)?;
        Some(value)
    }

    /// Each key with its time and its value, the oldest first.
    pub(super) fn iter(&self) -> impl Iterator<Item = (u128, u64, &V)> {
        self.queue
            .entries()
            .iter()
            .map(|(key, (time, value))| (*key, *time, value))
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// A hash of the number of entries, and of the key and the time of the newest one.
    pub(super) fn hash_of_end(&self) -> u64 {
        let (key, time) = self
            .queue
            .entries()
            .back()
            .map_or((0, 0), |(key, (time, _))| (*key, *time));
        EffectHash::new(self.queue.entries().len() as u64)
            .bytes(&key.to_le_bytes())
            .number(time)
            .finish()
    }

    pub(super) fn oldest_time(&self) -> Option<u64> {
        self.queue.entries().front().map(|(_, (time, _))| *time)
    }

    /// A key that exists keeps its time.
    pub(super) fn insert(&mut self, key: u128, time: u64, value: V) {
        self.bytes += size(&value);
        if let Some((_, former)) = self.queue.get_mut(key) {
            self.bytes -= size(former);
            *former = value;
        } else {
            self.queue.push(key, (time, value));
        }
    }

    pub(super) fn remove_oldest(&mut self) {
        if let Some((_, value)) = self.queue.pop() {
            self.bytes -= size(&value);
        }
    }
}

impl<V: Clone + AsRef<[u8]>> Default for Recent<V> {
    fn default() -> Self {
        Recent {
            queue: IdQueue::default(),
            bytes: 0,
        }
    }
}

impl<V: Clone + AsRef<[u8]> + Serialize> Serialize for Recent<V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.queue.serialize(serializer)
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
