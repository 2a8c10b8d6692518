//! Lets a node start on a disk that another program, or an earlier version, has filled.
//!
//! A running node keeps a file without content. A start that lacks space deletes it, and then other
//! files that it can do without.

use std::fs;
use std::io;
use std::path::Path;

use hivemind_base::atomic_file::open_in_place;
use rustix::fs::{FallocateFlags, fallocate};

use crate::disk_budget::{DiskBudget, DiskUse, Space};

const FILE: &str = "reserve";
const MAX_BYTES: u64 = 512 << 10;

fn reserve_bytes(space: Space) -> u64 {
    (space.size / 8).min(MAX_BYTES)
}

/// Creates the reserve in a data directory, unless it is there.
///
/// # Errors
/// The disk has no space for it, or cannot allocate space in advance.
pub fn keep_start_reserve(folder: &Path, budget: &DiskBudget) -> io::Result<()> {
    let path = folder.join(FILE);
    let bytes = budget.space().map_or(0, reserve_bytes);
    if fs::metadata(&path).map_or(0, |found| found.len()) >= bytes {
        return Ok(());
    }
    budget.check(DiskUse::StartReserve, bytes)?;
    let file = open_in_place(&path)?;
    Ok(fallocate(&file, FallocateFlags::empty(), 0, bytes)?)
}

/// Deletes dispensable files of a locked data directory until a start has space.
pub(crate) fn free_up_space(folder: &Path, budget: &DiskBudget) {
    let lacks_space = || {
        budget
            .space()
            .is_some_and(|space| space.usable < reserve_bytes(space) / 2)
    };
    for name in [FILE, "cache.damaged", "cache.spare"] {
        if !lacks_space() {
            return;
        }
        let is_only_cache = name == "cache.spare"
            && crate::cache::read_cache(&folder.join("cache")).is_none_or(|found| found.is_empty());
        if !is_only_cache {
            // If the start needs this space, its first write reports that.
            let _ = fs::remove_file(folder.join(name));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::content_names;

    #[test]
    fn only_a_start_on_a_full_disk_deletes_the_reserve_and_it_returns_with_the_room() {
        let folder = tempfile::tempdir().unwrap();
        let budget = DiskBudget::of(folder.path());
        fs::write(folder.path().join("cache.spare"), "the only cache").unwrap();
        for (free, expected) in [
            (1 << 30, &["cache.spare", FILE][..]),
            (0, &["cache.spare"]),
            (1 << 30, &["cache.spare", FILE]),
        ] {
            budget.simulate(2 << 30, free);
            keep_start_reserve(folder.path(), &budget).unwrap();
            free_up_space(folder.path(), &budget);
            assert_eq!(content_names(folder.path()).unwrap(), expected);
            assert_eq!(keep_start_reserve(folder.path(), &budget).is_ok(), free > 0);
        }
    }
}
