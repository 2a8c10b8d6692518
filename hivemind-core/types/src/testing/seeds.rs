//! Decides how many seeds a test runs: the first tenth, or all of them if `./test long` has set
//! `LONG_TESTS`.
//!
//! The search for an injected bug, and the seed of a former fault, do not use this. They always
//! run.

use std::ops::Range;

/// The seeds for this run, out of `0..all`.
pub fn seeds(all: u64) -> Range<u64> {
    0..share(all)
}

/// The part of a sum over all seeds that belongs to the seeds of this run.
pub fn share(sum: u64) -> u64 {
    if std::env::var_os("LONG_TESTS").is_some() {
        sum
    } else {
        sum.div_ceil(10)
    }
}
