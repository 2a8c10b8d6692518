//! Damages a record on all voters. The other streams must go on, and after the salvage all replicas
//! must be whole and equal.

use hivemind_core::regions::{RegionState, Revision, StreamName};
use hivemind_records::Operation;
use hivemind_records::repair::Loss;
use hivemind_records::store::Files as _;

use super::{REPAIR_CHECK_INTERVAL, REPAIR_LIMIT};
use crate::checkers::{RegionRequest, Violation, incomplete_copy, opened_on, state_of};
use crate::incidents::Incident;
use crate::network::Slot;
use crate::scenario::ScenarioRun;
use crate::world::World;

/// The other streams must get this many records while one waits for its salvage.
const OTHER_RECORDS: usize = 20;

impl ScenarioRun<'_> {
    pub(super) fn lose_and_salvage_records(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        let region = self
            .world
            .observed_region(voters[0])
            .expect("all copies are whole");
        let backup = opened_on(&region, self.world.node(voters[0]).disk.files.copy());
        self.damage_a_record_everywhere(voters, &backup)?;
        // Often a command needs the record before a backup finds the damage.
        let unnoticed = self.millis(0, 4_000);
        self.run_for(unnoticed)?;
        self.read_all_files(voters);
        let uses_backup = self.rng.below(3) == 0;
        let end = self.world.now() + REPAIR_LIMIT;
        while voters
            .iter()
            .any(|slot| incomplete_copy(self.world.node(*slot)).is_some())
        {
            if self.world.now() >= end {
                return Err(
                    self.repair_violation(voters, "the salvage does not make the copies whole")
                );
            }
            if let Some(loss) = self
                .world
                .region_copy()
                .and_then(|(_, region)| state_of(&region).losses().next())
            {
                self.wait_for_other_streams(voters, &backup, &loss.stream)?;
                self.salvage(voters, loss, uses_backup.then_some(&backup))?;
            }
            self.run_for(REPAIR_CHECK_INTERVAL)?;
        }
        self.wait_for_whole_copies(voters)
    }

    fn damage_a_record_everywhere(
        &mut self,
        voters: &[Slot],
        region: &RegionState,
    ) -> Result<(), Violation> {
        let records = state_of(region)
            .intact_records()
            .filter(|(_, record)| !record.body.is_empty());
        let mut bodies: Vec<(Revision, _)> = records
            .map(|(_, record)| (record.revision, record.body.clone()))
            .collect();
        bodies.sort_unstable();
        // The older records are in files, and the limits will need them soon.
        let (_, body) = &bodies[self.rng.below(bodies.len().div_ceil(2) as u64) as usize];
        for &slot in voters {
            let files = self.world.node(slot).disk.files.clone();
            for id in files.all().iter().map(|file| file.id()) {
                if let Some(offset) = files
                    .content(&id)
                    .and_then(|content| memchr::memmem::find(&content, body))
                {
                    self.harm_disk(slot, |_| files.damage(&id, offset as u64))?;
                }
            }
        }
        Ok(())
    }

    fn wait_for_other_streams(
        &mut self,
        voters: &[Slot],
        region: &RegionState,
        damaged: &StreamName,
    ) -> Result<(), Violation> {
        // The loss must also survive a restart, or a catch-up.
        if let Some(slot) = self.rng.sample(voters, 1).pop()
            && self.rng.below(2) == 0
        {
            self.world.kill(slot);
            let absence = self.millis(0, 4_000);
            self.run_for(absence)?;
            self.world.start(slot)?;
        }
        let others: Vec<StreamName> = region
            .streams()
            .map(|status| status.name)
            .filter(|name| name != damaged)
            .collect();
        let before = self.world.region_records().last();
        let written = |world: &World| {
            others
                .iter()
                .flat_map(|name| world.region_records().records_after(name, before))
                .count()
        };
        if self.wait_until(REPAIR_LIMIT, |world| written(world) >= OTHER_RECORDS)? {
            return Ok(());
        }
        Err(self.repair_violation(voters, "lost records stop other streams"))
    }

    /// Does what `hivemind region salvage` does. The leader may refuse it for now.
    fn salvage(
        &mut self,
        voters: &[Slot],
        loss: Loss,
        backup: Option<&RegionState>,
    ) -> Result<(), Violation> {
        let Loss {
            stream,
            mut revisions,
            ..
        } = loss;
        let command = match backup {
            Some(backup) => {
                let entries = state_of(backup)
                    .entries_for_salvage(&stream, &mut revisions)
                    .expect("the backup is whole");
                Operation::RestoreLost { stream, entries }
            }
            None => {
                self.world
                    .expect_given_up(stream.clone(), revisions.clone());
                Operation::GiveUpLost { stream, revisions }
            }
        };
        self.world.count_incidents(Incident::Salvage, 1);
        let slot = self.rng.sample(voters, 1)[0];
        self.world
            .send_region_request(slot, RegionRequest::Change(command))
            .map(drop)
    }
}
