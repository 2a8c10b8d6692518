//! Ids that no other process uses, nor this one after a revert of its memory.

use std::hash::{BuildHasher as _, RandomState};

/// A new id by which a region recognizes a retry, a waiter or a reader.
///
/// It depends on the clock, because a counter or a random generator repeats itself after a virtual
/// machine is reverted to a snapshot. A write would then get the outcome of a forgotten one.
pub fn unique_id() -> u128 {
    let now = tokio::time::Instant::now();
    // `RandomState` is the random generator of the standard library.
    let [high, low] = [RandomState::new(), RandomState::new()].map(|keys| keys.hash_one(now));
    u128::from(high) << 64 | u128::from(low)
}
