//! The scenario `differing-copies`: the replicas of the region come to differ, although all
//! checksums are right.
//!
//! The voters must find that in time, and blame no right replica (S18). Then all replicas must get
//! the content of the majority, or that which an operator has chosen. Keys and locks go on
//! meanwhile (L7).

mod causes;

use std::time::Duration;

use hivemind_core::ComparisonFinding;
use hivemind_core::ids::GroupId;
use hivemind_core::regions::GLOBAL;
use memchr::memmem;

use self::causes::{CAUSES, Difference};
use super::ScenarioRun;
use super::sick_disks::FILL_TIME;
use crate::checkers::{Invariant, Violation, content_of, group_by_content, has_record};
use crate::incidents::Incident;
use crate::ledger::Ledger;
use crate::network::Slot;
use crate::world::World;

/// The voters report a difference within this time.
pub(super) const REPORT_LIMIT: Duration = Duration::from_secs(10);
/// All replicas are equal within this time after the report.
pub(super) const REPAIR_TIMEOUT: Duration = Duration::from_secs(60);
/// An operator retries a request to compare after this time.
pub(super) const REQUEST_INTERVAL: Duration = Duration::from_secs(2);
/// It is not a multiple of the intervals of the clients, so that some checks fall between their
/// commands.
const CHECK_INTERVAL: Duration = Duration::from_millis(170);

impl ScenarioRun<'_> {
    pub(super) fn run_differing_copies(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        let voters = self.voters();
        self.ledger = Some(Ledger::new(self.rng.fork()));
        self.run_for(FILL_TIME)?;
        let begin = self.world.now();
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, 1) {
            // A difference must also be found if no command follows.
            let is_busy = self.rng.below(3) > 0;
            self.set_busy(is_busy);
            let difference = self.cause_difference(&voters, self.in_turn(&CAUSES, rounds))?;
            self.sometimes_restart_a_voter(&voters)?;
            self.wait_for_repair(&voters, &difference)?;
            self.check_repaired_copies(&voters, &difference)?;
            self.sometimes_restart_a_voter(&voters)?;
            self.verify_copies(&voters, GLOBAL)?;
            self.world.expect_equal_copies();
            rounds += 1;
        }
        self.stop_region_clients();
        Ok(())
    }

    /// Asks for comparisons until each voter has a new verdict that all replicas are equal, and
    /// reports nothing else.
    pub(super) fn verify_copies(
        &mut self,
        voters: &[Slot],
        group: GroupId,
    ) -> Result<(), Violation> {
        let statuses = |world: &World| {
            voters
                .iter()
                .map(|slot| world.comparison_at(*slot, group))
                .collect::<Vec<_>>()
        };
        let before = statuses(&self.world)
            .iter()
            .flatten()
            .map(|status| status.applied)
            .max()
            .unwrap_or_default();
        let has_confirmed = |world: &World, slot: Slot| {
            let verdict = world
                .comparison_at(slot, group)
                .filter(|status| !status.has_difference())
                .and_then(|status| status.last);
            verdict.is_some_and(|verdict| {
                verdict.index > before && verdict.finding == ComparisonFinding::Equal
            })
        };
        let end = self.world.now() + REPAIR_TIMEOUT;
        while self.world.now() < end {
            self.world
                .compare_copies(self.rng.sample(voters, 1)[0], group, None)?;
            if self.wait_until(REQUEST_INTERVAL, |world| {
                voters.iter().all(|slot| has_confirmed(world, *slot))
            })? {
                return Ok(());
            }
        }
        Err(self.copies_violation(
            voters,
            &format!(
                "no comparison in {group:?} finds the copies equal: {:?}",
                statuses(&self.world)
            ),
        ))
    }

    fn set_busy(&mut self, is_busy: bool) {
        self.ledger
            .as_mut()
            .expect("the scenario has begun")
            .is_busy = is_busy;
        self.sick_voters = None;
        if is_busy {
            self.expect_keys_and_locks();
        }
    }

    fn sometimes_restart_a_voter(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        if self.rng.below(3) > 0 {
            return Ok(());
        }
        self.run_for_millis(0, 1_500)?;
        let slot = self.rng.sample(voters, 1)[0];
        self.world.kill(slot);
        self.world.start(slot)
    }

    /// A difference that later commands have removed needs no report.
    fn wait_for_report(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        if self.wait_until(REPORT_LIMIT, World::is_difference_reported)? {
            self.world.count_incidents(Incident::FoundDifference, 1);
            return Ok(());
        }
        self.wait_until(REPORT_LIMIT, |world| {
            group_by_content(world, voters).is_some()
        })?;
        match group_by_content(&self.world, voters) {
            Some(groups) if groups.len() == 1 && !self.world.is_difference_reported() => Ok(()),
            groups => Err(self.copies_violation(
                voters,
                &format!("no voter reports in time that the copies differ: {groups:?}"),
            )),
        }
    }

    fn wait_for_repair(
        &mut self,
        voters: &[Slot],
        difference: &Difference,
    ) -> Result<(), Violation> {
        let end = self.world.now() + REPAIR_TIMEOUT;
        let mut next_request = self.world.now();
        while group_by_content(&self.world, voters).is_none_or(|groups| groups.len() > 1) {
            if self.world.now() >= end {
                let groups = group_by_content(&self.world, voters);
                return Err(self.copies_violation(
                    voters,
                    &format!("the copies do not become equal: {groups:?}"),
                ));
            }
            if difference.trusted.is_some() && self.world.now() >= next_request {
                next_request = self.world.now() + REQUEST_INTERVAL;
                self.world
                    .compare_copies(voters[0], GLOBAL, difference.trusted)?;
            }
            self.restart_stopped_copies(voters)?;
            self.run_for(CHECK_INTERVAL)?;
        }
        Ok(())
    }

    /// In a long run, a replica differs so often that its voter stops it, and waits for an
    /// operator.
    fn restart_stopped_copies(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        if self.options.duration.is_none() {
            return Ok(());
        }
        for &slot in voters {
            if self
                .world
                .region_status(self.world.node(slot))
                .is_some_and(|status| status.error.is_some())
            {
                self.world.kill(slot);
                self.world.start(slot)?;
            }
        }
        Ok(())
    }

    /// The region must have lost the wrong text, and the disks must have kept an acknowledged one.
    fn check_repaired_copies(
        &self,
        voters: &[Slot],
        difference: &Difference,
    ) -> Result<(), Violation> {
        let text = &difference.wrong_text;
        let region = self
            .world
            .observed_region(voters[0])
            .expect("all copies are whole");
        if memmem::find(&content_of(&region), text.as_bytes()).is_some() {
            return Err(self.copies_violation(
                voters,
                &format!("all copies have taken the wrong text {text}"),
            ));
        }
        for &slot in &difference.last_holders {
            let set_aside = self
                .world
                .node(slot)
                .disk
                .after_pending_writes()
                .logs_with_files(|group| group.slot_number().is_some());
            if !set_aside.iter().any(|log| has_record(log, text.as_bytes())) {
                return Err(self.world.context(slot).violation(
                    Invariant::S12,
                    format!("it has not set aside the last copy of {text}"),
                ));
            }
        }
        Ok(())
    }

    fn copies_violation(&self, voters: &[Slot], problem: &str) -> Violation {
        Violation {
            invariant: Invariant::S18,
            ..self.repair_violation(voters, problem)
        }
    }
}
