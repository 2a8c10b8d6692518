//! Runs the tasks of regions and the jobs that write their files, after seeded delays, and checks
//! that no needed file is deleted.

use std::borrow::Cow;
use std::time::Duration;

use hivemind_core::ids::GroupId;
use hivemind_core::machine::MachineInput;
use hivemind_core::regions::{RegionState, StreamName};
use hivemind_core::storage::FileId;
use hivemind_core::time::Time;
use hivemind_records::RevisionSet;

use super::{SimEvent, World};
use crate::checkers::{Invariant, Violation};
use crate::incidents::Incident;
use crate::network::Slot;

/// Most jobs end within this time.
const JOB_TIME: Duration = Duration::from_millis(100);
/// One in twenty takes up to this time, so that it spans checkpoints and elections.
const SLOW_JOB_TIME: Duration = Duration::from_secs(1);
/// Most tasks of a worker end within this time.
const TASK_TIME: Duration = Duration::from_micros(500);
/// One in 500 waits for the disk, for up to this time.
const SLOW_TASK_TIME: Duration = Duration::from_millis(200);

impl World {
    /// Lets all nodes use files of records, which may get faults. Call this before the first start.
    pub fn expect_file_faults(&mut self) {
        self.shared.has_file_faults = true;
    }

    /// Deletes a file of records on a stopped node.
    pub fn lose_file(&mut self, slot: Slot, id: FileId) {
        self.nodes[slot.index()].disk.lose_file(id);
    }

    /// Counts what a scenario has caused or seen.
    pub fn count_incidents(&mut self, incident: Incident, times: u64) {
        self.incidents.add(incident, times);
    }

    /// Tells the checkers that an operator gives up these records.
    pub fn expect_given_up(&mut self, stream: StreamName, revisions: RevisionSet) {
        self.checkers.regions.given_up.push((stream, revisions));
    }

    /// The region of a running node, for a checker. Its reads meet no faults, because a failed one
    /// would start the repair.
    pub fn observed_region(&self, slot: Slot) -> Option<Cow<'_, RegionState>> {
        let node = &self.nodes[slot.index()];
        let region = node
            .process
            .as_ref()?
            .machine
            .group_data::<RegionState>(self.region)?;
        Some(self.shared.observe(region, &node.disk))
    }

    /// Schedules the end of each task that a machine has given to its workers.
    pub(super) fn schedule_tasks(&mut self, slot: Slot) {
        let node = &self.nodes[slot.index()];
        let Some(workers) = node
            .process
            .as_ref()
            .and_then(|process| process.workers.as_ref())
        else {
            return;
        };
        let boot_count = node.boot_count;
        let new_jobs = workers.take_new_jobs();
        for group in workers.take_started() {
            let limit = if self.disks_rng.below(500) == 0 {
                SLOW_TASK_TIME
            } else {
                TASK_TIME
            };
            let end = self.now + self.disks_rng.duration_below(limit);
            self.schedule(
                end,
                SimEvent::TaskEnds {
                    slot,
                    boot_count,
                    group,
                },
            );
        }
        for _ in 0..new_jobs {
            let end = self.draw_end_of_job();
            self.schedule(end, SimEvent::ProgramJobEnds { slot, boot_count });
        }
    }

    fn draw_end_of_job(&mut self) -> Time {
        let limit = if self.disks_rng.below(20) == 0 {
            SLOW_JOB_TIME
        } else {
            JOB_TIME
        };
        self.now + self.disks_rng.duration_below(limit)
    }

    /// Runs a job of an application, and tells its machine.
    pub(super) fn end_program_job(&mut self, slot: Slot) -> Result<(), Violation> {
        let workers = self.nodes[slot.index()]
            .process
            .as_ref()
            .and_then(|process| process.workers.as_ref());
        workers
            .expect("only workers have such jobs")
            .run_job(&mut self.disks_rng);
        self.handle_input(slot, MachineInput::TasksFinished, None)
    }

    /// Gives the results of a task to its machine.
    pub(super) fn end_task(&mut self, slot: Slot, group: GroupId) -> Result<(), Violation> {
        let node = &mut self.nodes[slot.index()];
        let process = node
            .process
            .as_mut()
            .expect("only running processes have tasks");
        process
            .workers
            .iter()
            .for_each(|workers| workers.finish(group));
        process
            .machine
            .handle_input(MachineInput::TasksFinished, node.clock.read(self.now));
        self.last_active = slot;
        self.apply_effects(slot, None)
    }

    /// Schedules the end of each job that a machine has started.
    pub(super) fn schedule_jobs(&mut self, slot: Slot) {
        let node = &mut self.nodes[slot.index()];
        let boot_count = node.boot_count;
        let jobs = node.disk.files.jobs();
        let Some(process) = &mut node.process else {
            return;
        };
        for _ in std::mem::replace(&mut process.scheduled_jobs, jobs)..jobs {
            let end = self.draw_end_of_job();
            self.schedule(end, SimEvent::JobEnds { slot, boot_count });
        }
    }

    /// Runs any one of the jobs. If the process crashes before, nothing of it remains.
    pub(super) fn end_job(&mut self, slot: Slot) {
        let node = &mut self.nodes[slot.index()];
        let Some(process) = &mut node.process else {
            return;
        };
        node.disk
            .files
            .run_job(self.disks_rng.below(process.scheduled_jobs as u64) as usize);
        process.scheduled_jobs -= 1;
    }

    /// S12: the disk has all files that its snapshots name.
    pub(super) fn check_files(&self, slot: Slot) -> Result<(), Violation> {
        let deleted = self.nodes[slot.index()].disk.deleted_file();
        deleted.map_or(Ok(()), |id| {
            Err(self.context(slot).violation(
                Invariant::S12,
                format!("it has deleted the file {id} of a snapshot"),
            ))
        })
    }
}
