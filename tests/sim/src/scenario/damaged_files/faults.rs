//! The faults after which all replicas must become whole without an operator.

use std::time::Duration;

use hivemind_core::regions::GLOBAL;
use hivemind_records::store::{FileBacked as _, Files as _, MemoryFiles};

use crate::checkers::{Violation, state_of};
use crate::fault_rates::FaultKind;
use crate::incidents::Incident;
use crate::network::Slot;
use crate::scenario::ScenarioRun;
use crate::world::World;

/// The faults of a round begin within this time. It is too short for the replacement of a voter.
const MAX_ROUND: Duration = Duration::from_secs(14);
const MAX_PAUSE: Duration = Duration::from_secs(2);
/// The maximum number of files of a voter that one fault damages.
const MAX_DAMAGED: u64 = 4;
/// A disk that is almost full has less free space than this, in bytes.
const MAX_FREE_SPACE: u64 = 4 << 10;
/// The faults of `chaos` that cost no voter its id.
const OTHER_FAULTS: [FaultKind; 8] = [
    FaultKind::CrashAndRestart,
    FaultKind::RestartAllVoters,
    FaultKind::CutSingleLinks,
    FaultKind::HoldLinks,
    FaultKind::HealLinks,
    FaultKind::PauseLeader,
    FaultKind::PauseProcess,
    FaultKind::JumpClock,
];

fn end_passing_faults(files: &MemoryFiles) {
    files.set_capacity(None);
    for file in files.all() {
        files.set_unreadable(&file.id(), false);
    }
}

impl ScenarioRun<'_> {
    /// Changes a disk in a way that S13 does not hold against its node.
    pub(super) fn harm_disk(
        &mut self,
        slot: Slot,
        harm: impl FnOnce(&mut World),
    ) -> Result<(), Violation> {
        let checker = &mut self
            .file_watch
            .as_mut()
            .expect("the scenario has begun")
            .checker;
        checker.check(&self.world)?;
        harm(&mut self.world);
        checker.accept(self.world.node(slot));
        Ok(())
    }

    /// Returns the voter that must get a whole replica from the others, whose files will be
    /// damaged.
    pub(super) fn sometimes_erase_a_disk(
        &mut self,
        voters: &[Slot],
    ) -> Result<Option<Slot>, Violation> {
        let slot = self.rng.sample(voters, 1)[0];
        if self.rng.below(8) > 0 || !self.may_lose_disk(slot) {
            return Ok(None);
        }
        self.world.kill(slot);
        self.harm_disk(slot, |world| world.erase_disk(slot))?;
        Ok(Some(slot))
    }

    pub(super) fn cause_file_faults(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        let end = self.world.now() + self.rng.duration_below(MAX_ROUND);
        while self.world.now() < end {
            let count = if self.rng.below(2) == 0 {
                voters.len()
            } else {
                1 + self.rng.below(2) as usize
            };
            let chosen = self.rng.sample(voters, count);
            match self.rng.below(16) {
                0..5 => chosen
                    .iter()
                    .try_for_each(|slot| self.damage_files(*slot))?,
                5 | 6 => chosen.iter().for_each(|slot| self.fail_reads(*slot)),
                7 => chosen.iter().for_each(|slot| self.fill_disk(*slot)),
                8 => chosen
                    .iter()
                    .for_each(|slot| end_passing_faults(&self.world.node(*slot).disk.files)),
                9 | 10 => self.world.kill(chosen[0]),
                11 | 12 => chosen.iter().try_for_each(|slot| self.world.start(*slot))?,
                13 => self.fail_logs_of_some(&chosen, MAX_PAUSE),
                _ => {
                    let kind = self.rng.sample(&OTHER_FAULTS, 1)[0];
                    self.inject_fault(kind)?;
                }
            }
            let pause = self.rng.duration_below(MAX_PAUSE);
            self.run_for(pause)?;
        }
        Ok(())
    }

    pub(super) fn end_file_faults(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        self.world.heal();
        for slot in voters {
            end_passing_faults(&self.world.node(*slot).disk.files);
        }
        self.slots(|_| true)
            .into_iter()
            .try_for_each(|slot| self.world.start(slot))
    }

    /// Flips a bit in some files of records or indexes, or destroys them. Leaves out what would hit
    /// the last replica of a record.
    fn damage_files(&mut self, slot: Slot) -> Result<(), Violation> {
        let node = self.world.node(slot);
        let is_running = node.process.is_some();
        let files = node.disk.files.clone();
        let mut ids = node.disk.files_of(GLOBAL).to_vec();
        ids.extend(
            node.process
                .iter()
                .filter_map(|process| process.machine.group_data(GLOBAL))
                .flat_map(|region| state_of(region).file_ids()),
        );
        let count = 1 + self.rng.below(MAX_DAMAGED) as usize;
        for id in self.rng.sample(&ids, count) {
            let offset = self.rng.next();
            let vanishes = self.rng.below(4) == 0;
            let damage = |files: &MemoryFiles| {
                if !vanishes {
                    files.damage(&id, offset);
                } else if let Some(file) = files.get(&id) {
                    file.discard();
                }
            };
            let trial = files.copy();
            damage(&trial);
            if !self
                .file_watch
                .as_ref()
                .is_some_and(|watch| watch.checker.is_repairable(&self.world, slot, &trial))
            {
                continue;
            }
            // A running node still lists a deleted file, so that looks like an empty one.
            self.harm_disk(slot, |world| {
                if vanishes && !is_running {
                    world.lose_file(slot, id)
                } else {
                    damage(&files)
                }
            })?;
            self.world.count_incidents(Incident::DamagedFile, 1);
        }
        Ok(())
    }

    /// Makes all files unreadable, or some.
    fn fail_reads(&mut self, slot: Slot) {
        let files = &self.world.node(slot).disk.files;
        let one_in = 1 + self.rng.below(4);
        for file in files.all() {
            if self.rng.below(one_in) == 0 {
                files.set_unreadable(&file.id(), true);
            }
        }
        self.world.count_incidents(Incident::FailingReads, 1);
    }

    fn fill_disk(&mut self, slot: Slot) {
        let files = &self.world.node(slot).disk.files;
        let capacity = if self.rng.below(2) == 0 {
            0
        } else {
            files.bytes() + self.rng.below(MAX_FREE_SPACE)
        };
        files.set_capacity(Some(capacity));
        self.world.count_incidents(Incident::FullDisk, 1);
    }
}
