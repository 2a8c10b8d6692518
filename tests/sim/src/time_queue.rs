//! A priority queue ordered by virtual time. Items with the same time keep their insertion order.
//!
//! A large world has tens of thousands of future events, and a heap over all of them has poor cache
//! locality. So only the current slice of time is a heap; later slices are unsorted lists.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BinaryHeap};

use hivemind_core::time::Time;

/// Width of a slice, in nanoseconds. With thousands of nodes it contains a few dozen items.
const SLICE_NANOS: u64 = 1 << 20;

#[derive(Debug)]
struct Entry<T> {
    at: Time,
    number: u64,
    item: T,
}

impl<T> PartialEq for Entry<T> {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl<T> Eq for Entry<T> {}

impl<T> PartialOrd for Entry<T> {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

/// Reversed, because `BinaryHeap` returns its greatest item first.
impl<T> Ord for Entry<T> {
    fn cmp(&self, other: &Self) -> Ordering {
        (other.at, other.number).cmp(&(self.at, self.number))
    }
}

/// A queue of items by time.
#[derive(Debug)]
pub struct TimeQueue<T> {
    next_number: u64,
    /// Items up to the slice `current_slice`. Empty only if `later` is empty, too.
    current: BinaryHeap<Entry<T>>,
    current_slice: u64,
    /// Items of later slices, by slice number.
    later: BTreeMap<u64, Vec<Entry<T>>>,
}

impl<T> Default for TimeQueue<T> {
    fn default() -> Self {
        TimeQueue {
            next_number: 0,
            current: BinaryHeap::new(),
            current_slice: 0,
            later: BTreeMap::new(),
        }
    }
}

impl<T> TimeQueue<T> {
    /// Adds an item.
    pub fn push(&mut self, at: Time, item: T) {
        let entry = Entry {
            at,
            number: self.next_number,
            item,
        };
        self.next_number += 1;
        let slice = slice(at);
        if slice <= self.current_slice {
            self.current.push(entry);
            return;
        }

        self.later.entry(slice).or_default().push(entry);
        self.advance();
    }

    /// Returns the time of the next item.
    pub fn next_time(&self) -> Option<Time> {
        self.current.peek().map(|entry| entry.at)
    }

    /// Removes and returns the next item.
    pub fn pop(&mut self) -> Option<(Time, T)> {
        let entry = self.current.pop()?;
        self.advance();
        Some((entry.at, entry.item))
    }

    /// Moves on to the next slice when the current one is empty.
    fn advance(&mut self) {
        if !self.current.is_empty() {
            return;
        }
        let Some((slice, entries)) = self.later.pop_first() else {
            return;
        };
        self.current_slice = slice;
        self.current.extend(entries);
    }
}

fn slice(at: Time) -> u64 {
    at.since_origin().as_nanos() as u64 / SLICE_NANOS
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn items_with_equal_times_keep_their_insertion_order() {
        let at = |millis| Time::from_origin(Duration::from_millis(millis));
        let mut queue = TimeQueue::default();
        for (time, item) in [(5, 'c'), (1, 'a'), (5, 'd'), (1, 'b'), (5, 'e')] {
            queue.push(at(time), item);
        }
        let order: String = std::iter::from_fn(|| queue.pop())
            .map(|(_, item)| item)
            .collect();
        assert_eq!(order, "abcde");
    }

    #[test]
    fn items_stay_ordered_while_others_are_added_and_removed() {
        let mut queue = TimeQueue::default();
        let mut rng = hivemind_core::rng::Rng::new(7);
        let mut now = Time::ZERO;
        let mut waiting = std::collections::BTreeSet::new();
        for number in 0..20_000_u64 {
            let at = now
                + rng.duration_below(Duration::from_millis(if number % 7 == 0 { 500 } else { 2 }));
            queue.push(at, number);
            waiting.insert((at, number));
            if number % 3 != 0 {
                assert_eq!(queue.next_time(), waiting.first().map(|(at, _)| *at));
                let (at, taken) = queue.pop().expect("an item was just added");
                assert_eq!(waiting.pop_first(), Some((at, taken)));
                now = at;
            }
        }
        assert!(std::iter::from_fn(|| queue.pop()).eq(waiting));
    }
}
