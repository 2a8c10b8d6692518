//! The wall clock, and random numbers.

use std::time::SystemTime;

use hivemind_pki::random_bytes;

/// The seconds since 1970.
pub(crate) fn now() -> u64 {
    SystemTime::UNIX_EPOCH
        .elapsed()
        .unwrap_or_default()
        .as_secs()
}

pub(crate) fn random() -> u64 {
    u64::from_le_bytes(random_bytes())
}
