//! Stops the logs of the regions before they take the space of the control plane. The other voters
//! write on meanwhile.

use std::io;

use hivemind_core::storage::RaftWrite;

use crate::disk_budget::{DiskBudget, DiskUse};
use crate::snapshot_files::parity::Parity;

/// The logs may write this many bytes below their floor, so that a full region can still elect a
/// leader and delete records.
const OVERDRAFT_BYTES: u64 = 64 << 10;
/// The disk is measured only after this many bytes of the overdraft.
const UNMEASURED_BYTES: u64 = 8 << 10;
/// The approximate size of a record of the log without its entries.
const RECORD_OVERHEAD: u64 = 64;
/// Without space, only one in this many attempts opens the logs again.
const ATTEMPTS_PER_OPENING: u32 = 8;

pub(crate) struct LogBudget {
    budget: DiskBudget,
    /// The bytes that were written since the budget last had space, or an opening renewed the
    /// overdraft.
    overdrawn: u64,
    /// The size of the write that has stopped the logs.
    refused: Option<u64>,
    attempts: u32,
}

impl LogBudget {
    pub(crate) fn new(budget: DiskBudget) -> Self {
        LogBudget {
            budget,
            overdrawn: 0,
            refused: None,
            attempts: 0,
        }
    }

    /// Checks that a write has space. Votes and removals always pass.
    pub(crate) fn check(&mut self, write: &RaftWrite) -> io::Result<()> {
        let content: usize = match write {
            RaftWrite::Append { entries, .. } if !entries.is_empty() => {
                entries.iter().map(|entry| entry.bytes.len()).sum()
            }
            RaftWrite::Snapshot(snapshot) => {
                snapshot.bytes.len() + Parity::size_for(snapshot.bytes.len())
            }
            RaftWrite::Append { .. } | RaftWrite::Compact { .. } | RaftWrite::Clear { .. } => {
                return Ok(());
            }
        };
        let bytes = content as u64 + RECORD_OVERHEAD;
        // The overdraft allows this write in any case, so it need not wait for a system call.
        if self.overdrawn + bytes <= UNMEASURED_BYTES {
            self.overdrawn += bytes;
            return Ok(());
        }
        match self.budget.check(DiskUse::RegionLogs, bytes) {
            Ok(()) => self.overdrawn = 0,
            // A snapshot replaces an older one, and lets the log shrink.
            Err(_) if matches!(write, RaftWrite::Snapshot(_)) && self.budget.can_lend(bytes) => {}
            Err(_) if self.overdrawn + bytes <= OVERDRAFT_BYTES => self.overdrawn += bytes,
            Err(error) => {
                self.refused = Some(bytes);
                return Err(error);
            }
        }
        Ok(())
    }

    /// Whether a snapshot may be written early. [`LogBudget::check`] counts it again when it is
    /// stored, and must not fail for that.
    pub(crate) fn allows_early_snapshot(&self, bytes: usize) -> bool {
        self.budget
            .check(DiskUse::RegionLogs, 2 * bytes as u64)
            .is_ok()
    }

    /// Whether to open the logs now, which reads all of them. Now and then that is worth it without
    /// space: only a running replica learns that its records were deleted, and frees their files.
    pub(crate) fn allows_opening(&mut self) -> bool {
        self.attempts += 1;
        let lacks_space = self
            .refused
            .is_some_and(|bytes| self.budget.check(DiskUse::RegionLogs, bytes).is_err());
        if lacks_space && self.attempts < ATTEMPTS_PER_OPENING {
            return false;
        }
        if self.budget.can_lend(OVERDRAFT_BYTES) {
            self.overdrawn = 0;
        }
        self.attempts = 0;
        self.refused = None;
        true
    }
}

#[cfg(test)]
mod tests {
    use hivemind_core::storage::{RaftEntry, RaftSnapshot};

    use super::*;

    fn append(bytes: usize) -> RaftWrite {
        RaftWrite::Append {
            hard_state: None,
            entries: vec![RaftEntry {
                index: 1,
                term: 1,
                bytes: vec![0; bytes].into(),
            }],
        }
    }

    #[test]
    fn logs_without_room_take_a_few_small_entries_and_open_again_as_soon_as_there_is_room() {
        let disk = DiskBudget::default();
        let mut logs = LogBudget::new(disk.clone());
        disk.simulate(1 << 30, 0);
        assert_eq!(
            (0..1_000)
                .take_while(|_| logs.check(&append(960)).is_ok())
                .count(),
            64
        );
        logs.check(&RaftWrite::Compact { below: 1 }).unwrap();
        assert_eq!(
            (1..100).find(|_| logs.allows_opening()),
            Some(ATTEMPTS_PER_OPENING)
        );

        logs.check(&append(960)).unwrap_err();
        disk.simulate(1 << 30, 1 << 29);
        assert!(logs.allows_opening());
        logs.check(&append(100_000)).unwrap();
    }

    #[test]
    fn snapshots_and_new_overdrafts_may_use_half_of_the_lowest_floor() {
        let snapshot = RaftWrite::Snapshot(RaftSnapshot {
            index: 1,
            term: 1,
            bytes: vec![0; 100_000].into(),
        });
        for (free, is_allowed) in [(12 << 20, true), (8 << 20, false)] {
            let disk = DiskBudget::default();
            disk.set_min_free_bytes(1 << 30);
            disk.simulate(100 << 30, free);
            let mut logs = LogBudget::new(disk);
            assert_eq!(
                (0..1_000)
                    .take_while(|_| logs.check(&append(960)).is_ok())
                    .count(),
                64
            );
            assert!((0..ATTEMPTS_PER_OPENING).any(|_| logs.allows_opening()));
            assert_eq!(logs.check(&append(960)).is_ok(), is_allowed);
            assert_eq!(logs.check(&snapshot).is_ok(), is_allowed);
        }
    }
}
