//! The wall clock, and random numbers.

use std::time::SystemTime;

use ring::rand::SystemRandom;

/// The seconds since 1970.
pub(crate) fn now() -> u64 {
    SystemTime::UNIX_EPOCH
        .elapsed()
        .unwrap_or_default()
        .as_secs()
}

/// A number that only spreads work over time, so 0 is good enough after an error.
pub(crate) fn random() -> u64 {
    let bytes = ring::rand::generate(&SystemRandom::new());
    bytes.map_or(0, |bytes| u64::from_le_bytes(bytes.expose()))
}
