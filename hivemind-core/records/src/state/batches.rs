//! The outcomes of the last batches. A retried batch gets its first outcome.

use serde::{Deserialize, Serialize};

use super::id_queue::IdQueue;
use crate::model::Revision;

const MAX_REMEMBERED_BATCHES: usize = 16_384;

/// The first revision and the number of records of a batch.
type Outcome = (Revision, u32);

/// The outcomes by the ids of their batches. Clones share memory.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(from = "Vec<(u128, Outcome)>")]
pub(crate) struct Batches(IdQueue<Outcome>);

impl Batches {
    pub(crate) fn get(&self, id: u128) -> Option<Outcome> {
        self.0.get(id).copied()
    }

    /// Forgets the oldest batch if there are too many.
    pub(crate) fn insert(&mut self, id: u128, outcome: Outcome) {
        match self.0.get_mut(id) {
            Some(former) => *former = outcome,
            None => self.0.push(id, outcome),
        }
        if self.0.entries().len() > MAX_REMEMBERED_BATCHES {
            self.0.pop();
        }
    }
}

impl From<Vec<(u128, Outcome)>> for Batches {
    fn from(listed: Vec<(u128, Outcome)>) -> Self {
        let mut batches = Batches::default();
        for (id, outcome) in listed {
            batches.insert(id, outcome);
        }
        batches
    }
}

#[cfg(test)]
mod tests {
    use hivemind_types::bounded_map::BoundedMap;
    use hivemind_types::wire::codec;

    use super::*;

    #[test]
    fn batches_are_kept_and_encoded_as_in_released_versions() {
        let mut released = BoundedMap::<u128, Outcome, 16_384>::default();
        let mut batches = Batches::default();
        for (revision, id) in (0..17_000).chain([1, 16_000]).enumerate() {
            released.insert(id, (Revision(revision as u64), 1));
            batches.insert(id, (Revision(revision as u64), 1));
        }
        assert!(codec::encode(&batches) == codec::encode(&released));
        assert!((0..17_000).all(|id| batches.get(id).as_ref() == released.get(&id)));
    }
}
