//! A pool of slots, shared fairly: a client that holds many slots cannot block the others.

use std::collections::BTreeMap;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::Notify;

/// A pool with a fixed number of slots, and a limit for each owner. Clones share the slots.
#[derive(Clone, Debug)]
pub struct FairSlotPool<O> {
    capacity: usize,
    max_per_owner: usize,
    state: Arc<Mutex<PoolState<O>>>,
}

#[derive(Debug)]
struct PoolState<O> {
    next_number: u64,
    /// Slots in use, oldest first.
    slots: BTreeMap<u64, Slot<O>>,
}

#[derive(Debug)]
struct Slot<O> {
    owner: O,
    revoked: Arc<Notify>,
}

impl<O: Copy + Ord> FairSlotPool<O> {
    /// Creates a pool of `capacity` slots, of which one owner may hold at most `max_per_owner`. The
    /// minimum of both is 1.
    pub fn new(capacity: usize, max_per_owner: usize) -> Self {
        let state = PoolState {
            next_number: 0,
            slots: BTreeMap::new(),
        };
        FairSlotPool {
            capacity: capacity.max(1),
            max_per_owner: max_per_owner.max(1),
            state: Arc::new(Mutex::new(state)),
        }
    }

    /// Acquires a free slot. Returns `None` if there is none, or if the owner has reached its
    /// limit.
    pub fn try_acquire(&self, owner: O) -> Option<PoolSlot<O>> {
        let mut state = self.state.lock();
        (state.slots.len() < self.capacity && state.count(owner) < self.max_per_owner)
            .then(|| self.add(&mut state, owner))
    }

    /// Acquires a slot, even if none is free.
    ///
    /// If all slots are in use, this revokes the oldest slot of the owner that holds the most. That
    /// owner must still hold at least as many slots as `owner` afterwards. Returns `None` if there
    /// is no such owner, or if `owner` has reached its limit.
    ///
    /// The holder of a slot must wait for [`PoolSlot::revoked`] and then stop using the slot.
    pub fn acquire_or_revoke(&self, owner: O) -> Option<PoolSlot<O>> {
        let mut state = self.state.lock();
        if state.slots.len() >= self.capacity {
            let (largest_owner, owned) = state.largest_owner()?;
            if owned < state.count(owner) + 2 {
                return None;
            }
            state.revoke_oldest(largest_owner);
        }
        (state.count(owner) < self.max_per_owner).then(|| self.add(&mut state, owner))
    }

    /// The number of slots in use.
    pub fn used(&self) -> usize {
        self.state.lock().slots.len()
    }

    fn add(&self, state: &mut PoolState<O>, owner: O) -> PoolSlot<O> {
        let slot_number = state.next_number;
        let revoked = Arc::new(Notify::new());
        state.next_number += 1;
        state.slots.insert(
            slot_number,
            Slot {
                owner,
                revoked: revoked.clone(),
            },
        );
        PoolSlot {
            slot_number,
            revoked,
            pool: self.clone(),
        }
    }
}

impl<O: Copy + Ord> PoolState<O> {
    fn count(&self, owner: O) -> usize {
        self.slots
            .values()
            .filter(|slot| slot.owner == owner)
            .count()
    }

    fn largest_owner(&self) -> Option<(O, usize)> {
        let mut counts = BTreeMap::new();
        for slot in self.slots.values() {
            *counts.entry(slot.owner).or_default() += 1;
        }
        counts.into_iter().max_by_key(|(_, count)| *count)
    }

    fn revoke_oldest(&mut self, owner: O) {
        let oldest = self
            .slots
            .iter()
            .find(|(_, slot)| slot.owner == owner)
            .map(|(slot_number, _)| *slot_number);
        if let Some(slot) = oldest.and_then(|slot_number| self.slots.remove(&slot_number)) {
            slot.revoked.notify_one();
        }
    }
}

/// An acquired slot. Dropping it frees the slot.
#[derive(Debug)]
pub struct PoolSlot<O: Copy + Ord> {
    slot_number: u64,
    revoked: Arc<Notify>,
    pool: FairSlotPool<O>,
}

impl<O: Copy + Ord> PoolSlot<O> {
    /// Waits until another owner gets this slot through [`FairSlotPool::acquire_or_revoke`].
    pub async fn revoked(&self) {
        self.revoked.notified().await;
    }
}

impl<O: Copy + Ord> Drop for PoolSlot<O> {
    fn drop(&mut self) {
        self.pool.state.lock().slots.remove(&self.slot_number);
    }
}

#[cfg(test)]
mod tests {
    use std::future::Future;
    use std::pin::pin;
    use std::task::{Context, Waker};

    use super::*;

    fn is_revoked(slot: &PoolSlot<char>) -> bool {
        pin!(slot.revoked())
            .poll(&mut Context::from_waker(Waker::noop()))
            .is_ready()
    }

    #[test]
    fn an_owner_has_a_limit_and_a_dropped_slot_is_free_again() {
        let pool = FairSlotPool::new(3, 2);
        let first = pool.try_acquire('a').unwrap();
        let _second = pool.try_acquire('a').unwrap();
        assert!(
            pool.try_acquire('a').is_none(),
            "the owner has reached its limit"
        );
        let _other = pool.try_acquire('b').unwrap();
        assert!(pool.try_acquire('c').is_none(), "all slots are in use");
        drop(first);
        assert!(pool.try_acquire('a').is_some());
        assert_eq!(pool.used(), 2);
        assert!(FairSlotPool::new(0, 0).try_acquire('a').is_some());
    }

    #[test]
    fn a_new_owner_gets_the_oldest_slot_of_the_largest_owner() {
        let pool = FairSlotPool::new(4, 4);
        let other = pool.acquire_or_revoke('b').unwrap();
        let largest: Vec<_> = (0..3)
            .map(|_| pool.acquire_or_revoke('a').unwrap())
            .collect();
        assert!(
            pool.acquire_or_revoke('a').is_none(),
            "an owner never revokes its own slots"
        );
        let newcomer = pool.acquire_or_revoke('c').unwrap();
        assert_eq!(
            largest.iter().map(is_revoked).collect::<Vec<_>>(),
            [true, false, false]
        );
        assert!(!is_revoked(&other) && !is_revoked(&newcomer));
        drop(largest);
        assert_eq!(
            pool.used(),
            2,
            "dropping a revoked slot does not free another one"
        );
    }

    #[test]
    fn owners_with_equally_many_slots_do_not_revoke_each_others_slots() {
        let pool = FairSlotPool::new(2, 2);
        let slots = (
            pool.acquire_or_revoke('a').unwrap(),
            pool.acquire_or_revoke('b').unwrap(),
        );
        assert!(pool.acquire_or_revoke('c').is_none() && pool.acquire_or_revoke('a').is_none());
        assert!(!is_revoked(&slots.0) && !is_revoked(&slots.1));
    }
}
