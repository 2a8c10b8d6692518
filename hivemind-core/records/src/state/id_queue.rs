//! A queue whose entries can be found by their ids.
//!
//! Each write with an idempotency key adds a random id to as many as two million others, and a
//! replica clones its state all the time. A persistent tree would miss the cache on each level, and
//! copy a path for most ids. So the index consists of many small tables with linear probing. A
//! search reads one place, and a change after a clone copies one table.
//!
//! The index has no random seed, and neither an order nor an encoding depends on it. Only members
//! choose ids that are not digests. They can crowd one table, but only with the limited number of
//! batches.

use crate::model::EffectHash;
use std::num::NonZeroU32;
use std::sync::Arc;

use imbl::Vector;
use serde::{Serialize, Serializer};

/// The number of tables. With a million entries, each has about 16 KiB.
const TABLES: usize = 1_024;
/// The minimum size of a table in use, so that a small one is not rebuilt for each entry.
const MIN_SLOTS: usize = 8;

/// Values in the order of their arrival. Clones share memory.
#[derive(Clone, Debug)]
pub(super) struct IdQueue<V: Clone> {
    /// The oldest first.
    entries: Vector<(u128, V)>,
    /// The number of the oldest entry. Numbers count the arrivals, and wrap.
    first: u32,
    /// Empty until the first entry arrives.
    tables: Vector<Table>,
}

#[derive(Clone, Copy, Debug)]
struct Slot {
    /// A part of the hash of the id.
    tag: NonZeroU32,
    number: u32,
}

/// The slot of a removed entry stays until the table is rebuilt. That does no harm, because a
/// search compares the whole id.
#[derive(Clone, Debug, Default)]
struct Table {
    slots: Arc<[Option<Slot>]>,
    /// The number of slots that are not `None`.
    used: usize,
    /// The number of its entries that are still in the queue.
    live: usize,
}

/// The table and the tag of an id. The ids of one client can differ in a few bits only.
fn locate(id: u128) -> (usize, NonZeroU32) {
    let hash = EffectHash::new(id as u64)
        .number((id >> 64) as u64)
        .finish();
    (
        hash as usize % TABLES,
        NonZeroU32::MIN | (hash >> 32) as u32,
    )
}

/// The order in which a tag tries the slots of a table.
fn probes(tag: NonZeroU32, slots: usize) -> impl Iterator<Item = usize> {
    let start = ((u64::from(tag.get()) * slots as u64) >> 32) as usize;
    (start..slots).chain(0..start)
}

fn occupy(slots: &mut [Option<Slot>], slot: Slot) {
    let free = probes(slot.tag, slots.len()).find(|index| slots[*index].is_none());
    slots[free.expect("a table is rebuilt before it is full")] = Some(slot);
}

impl Table {
    fn numbers_with(&self, tag: NonZeroU32) -> impl Iterator<Item = u32> {
        let occupied = probes(tag, self.slots.len()).map_while(|index| self.slots[index]);
        occupied
            .filter(move |slot| slot.tag == tag)
            .map(|slot| slot.number)
    }

    /// Keeps the slots of the `count` numbers from `first` on, and as many free ones.
    fn rebuild(&mut self, first: u32, count: usize) {
        let kept = self
            .slots
            .iter()
            .flatten()
            .filter(|slot| (slot.number.wrapping_sub(first) as usize) < count);
        self.used = kept.clone().count();
        assert!(self.used >= self.live, "each entry has a slot");
        let mut rebuilt: Arc<[Option<Slot>]> =
            std::iter::repeat_n(None, MIN_SLOTS + 2 * self.used).collect();
        let slots = Arc::make_mut(&mut rebuilt);
        for slot in kept {
            occupy(slots, *slot);
        }
        self.slots = rebuilt;
    }
}

impl<V: Clone> IdQueue<V> {
    fn place_of(&self, id: u128) -> Option<usize> {
        let (table, tag) = locate(id);
        let mut places = self
            .tables
            .get(table)?
            .numbers_with(tag)
            .map(|number| number.wrapping_sub(self.first) as usize);
        places.find(|place| {
            self.entries
                .get(*place)
                .is_some_and(|(found, _)| *found == id)
        })
    }

    pub(super) fn get(&self, id: u128) -> Option<&V> {
        Some(&self.entries[self.place_of(id)?].1)
    }

    pub(super) fn get_mut(&mut self, id: u128) -> Option<&mut V> {
        let place = self.place_of(id)?;
        Some(&mut self.entries[place].1)
    }

    /// The oldest first.
    pub(super) fn entries(&self) -> &Vector<(u128, V)> {
        &self.entries
    }

    /// Adds an entry. The queue must not have its id.
    pub(super) fn push(&mut self, id: u128, value: V) {
        debug_assert!(self.place_of(id).is_none(), "ids are unique");
        if self.tables.is_empty() {
            self.tables = std::iter::repeat_n(Table::default(), TABLES).collect();
        }

        let count = self.entries.len();
        let (table, tag) = locate(id);
        let table = &mut self.tables[table];
        // In a fuller table, the search for a new id would be long.
        if 4 * table.used >= 3 * table.slots.len() {
            table.rebuild(self.first, count);
        }
        occupy(
            Arc::make_mut(&mut table.slots),
            Slot {
                tag,
                number: self.first.wrapping_add(count as u32),
            },
        );
        table.used += 1;
        table.live += 1;
        self.entries.push_back((id, value));
    }

    /// Removes the oldest entry.
    pub(super) fn pop(&mut self) -> Option<V> {
        let (id, value) = self.entries.pop_front()?;
        self.first = self.first.wrapping_add(1);

        let (table, _) = locate(id);
        let table = &mut self.tables[table];
        table.live -= 1;
        // Gives the memory of a burst back.
        if table.slots.len() > 4 * (MIN_SLOTS + table.live) {
            table.rebuild(self.first, self.entries.len());
        }
        Some(value)
    }
}

impl<V: Clone> Default for IdQueue<V> {
    fn default() -> Self {
        IdQueue {
            entries: Vector::new(),
            first: 0,
            tables: Vector::new(),
        }
    }
}

impl<V: Clone + Serialize> Serialize for IdQueue<V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_seq(&self.entries)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// They all meet in one table.
    fn crowded_ids(count: usize) -> Vec<u128> {
        (0..u128::MAX)
            .filter(|id| locate(*id).0 == 0)
            .take(count)
            .collect()
    }

    #[test]
    fn each_clone_finds_exactly_its_entries_while_ids_return_and_numbers_wrap() {
        let ids = crowded_ids(100);
        let mut queue = IdQueue {
            first: u32::MAX - 150,
            ..IdQueue::default()
        };
        let mut clones = Vec::new();
        for (value, id) in ids.iter().cycle().take(400).enumerate() {
            queue.push(*id, value);
            let limit = if value % 130 == 0 { 2 } else { 99 };
            while queue.entries.len() > limit {
                queue.pop();
            }
            clones.push(queue.clone());
        }
        for clone in clones {
            let expected: std::collections::BTreeMap<u128, usize> =
                clone.entries.iter().copied().collect();
            assert!(ids.iter().all(|id| clone.get(*id) == expected.get(id)));
        }
    }

    #[test]
    fn the_slot_of_another_id_is_no_match() {
        let mut queue = IdQueue::default();
        queue.push(1, ());
        // As if both ids had the same hash.
        queue.entries[0].0 = 2;
        assert_eq!(queue.get(1), None);
    }

    #[test]
    fn a_table_shrinks_after_a_burst() {
        let mut queue = IdQueue::default();
        for id in crowded_ids(200) {
            queue.push(id, ());
        }
        assert!(queue.tables[0].slots.len() > 200);
        while queue.pop().is_some() {}
        assert!(queue.tables[0].slots.len() <= 4 * MIN_SLOTS);
    }

    #[test]
    fn consecutive_ids_spread_over_the_tables() {
        for shift in [0, 64] {
            let mut queue = IdQueue::default();
            for number in 0..8 * TABLES as u128 {
                queue.push(number << shift, ());
            }
            assert!(queue.tables.iter().all(|table| table.live < 32));
        }
    }
}
