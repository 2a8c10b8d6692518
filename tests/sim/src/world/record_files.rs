//! Runs the jobs that write the files of records, after seeded delays, and checks that no needed file is deleted.

use std::time::Duration;

use super::{SimEvent, World};
use crate::checkers::{Invariant, Violation};
use crate::network::Slot;

/// Most jobs end within this time.
const JOB_TIME: Duration = Duration::from_millis(100);
/// One in twenty takes up to this time, so that it spans checkpoints and elections.
const SLOW_JOB_TIME: Duration = Duration::from_secs(1);

impl World {
    /// Schedules the end of each job that a machine has started.
    pub(super) fn schedule_jobs(&mut self, slot: Slot) {
        let node = &mut self.nodes[slot.index()];
        let (boot_count, jobs) = (node.boot_count, node.disk.files.jobs());
        let Some(process) = &mut node.process else { return };
        for _ in std::mem::replace(&mut process.scheduled_jobs, jobs)..jobs {
            let limit = if self.disks_rng.below(20) == 0 { SLOW_JOB_TIME } else { JOB_TIME };
            let end = self.now + self.disks_rng.duration_below(limit);
            self.schedule(end, SimEvent::JobEnds { slot, boot_count });
        }
    }

    /// Runs any one of the jobs. If the process crashes before, nothing of it remains.
    pub(super) fn end_job(&mut self, slot: Slot) {
        let node = &mut self.nodes[slot.index()];
        let Some(process) = &mut node.process else { return };
        node.disk.files.run_job(self.disks_rng.below(process.scheduled_jobs as u64) as usize);
        process.scheduled_jobs -= 1;
    }

    /// S12: the disk has all files that its snapshots name.
    pub(super) fn check_files(&self, slot: Slot) -> Result<(), Violation> {
        let deleted = self.nodes[slot.index()].disk.deleted_file();
        deleted
            .map_or(Ok(()), |id| Err(self.context(slot).violation(Invariant::S12, format!("it has deleted the file {id} of a snapshot"))))
    }
}
