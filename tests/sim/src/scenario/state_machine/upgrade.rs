//! The hosts of a state machine get other applications: a correct second version, and one with
//! other results.

use std::time::Duration;

use hivemind_core::ids::GroupId;
use memchr::memmem;

use crate::checkers::{Invariant, Violation};
use crate::incidents::Incident;
use crate::network::Slot;
use crate::program::Program;
use crate::roles::region_name;
use crate::scenario::ScenarioRun;
use crate::scenario::differing_copies::{REPAIR_TIMEOUT, REPORT_LIMIT, REQUEST_INTERVAL};
use crate::world::World;

/// The time between two hosts of a rollout. A version could rise within it.
const ROLLOUT_PAUSE: Duration = Duration::from_secs(3);

impl ScenarioRun<'_> {
    /// Kills a node if it runs, and starts an application or the daemon on its disk.
    pub(super) fn restart_with(
        &mut self,
        slot: Slot,
        program: Option<Program>,
    ) -> Result<(), Violation> {
        self.world.kill(slot);
        self.world.set_program(slot, program);
        self.world.start(slot)
    }

    fn journal_group(&self) -> GroupId {
        self.world
            .cluster_state()
            .and_then(|state| state.region(&region_name()))
            .expect("the state machine exists")
            .0
    }

    /// S21: afterwards, the snapshot on its disk has all that the node has applied.
    pub(super) fn stop_in_order(&mut self, slot: Slot) -> Result<(), Violation> {
        self.world.prepare_stop(slot)?;
        self.require("an orderly stop does not end", |world| {
            world.is_ready_to_stop(slot)
        })?;
        let last_line = self
            .world
            .journal_at(slot)
            .and_then(<[String]>::last)
            .cloned();
        self.world.kill(slot);
        let Some(line) = last_line else { return Ok(()) };
        let snapshot = self
            .world
            .node(slot)
            .disk
            .raft_log(self.journal_group())
            .and_then(|log| log.snapshot.as_ref());
        if snapshot.is_none_or(|snapshot| memmem::find(&snapshot.bytes, line.as_bytes()).is_none())
        {
            return Err(self.world.context(slot).violation(
                Invariant::S21,
                format!("its orderly stop leaves {line:?} to replay"),
            ));
        }
        Ok(())
    }

    /// Host by host, with orderly stops and with crashes. The first one may roll back to the former
    /// application, and come last again.
    pub(super) fn roll_out_second_version(&mut self) -> Result<(), Violation> {
        let hosts = self.slots(|node| node.program.is_some());
        let mut steps: Vec<_> = self
            .rng
            .sample(&hosts, hosts.len())
            .into_iter()
            .map(|slot| (slot, Program::Second))
            .collect();
        if self.rng.below(2) == 0 {
            let (first, _) = steps[0];
            steps.insert(2, (first, Program::First));
            steps.push((first, Program::Second));
        }
        for (slot, program) in steps {
            if self.rng.below(3) > 0 {
                self.stop_in_order(slot)?;
            } else {
                self.world.kill(slot);
            }
            self.run_for_millis(0, 3_000)?;
            self.restart_with(slot, Some(program))?;
            self.run_with_delays(ROLLOUT_PAUSE)?;
        }
        let group = self.journal_group();
        self.require("its version does not rise", |world| {
            world
                .region_leader()
                .and_then(|slot| world.version_at(slot, group))
                == Some(2)
        })?;
        self.wait_until_healthy()?;
        self.check_journals()
    }

    /// S18: the voters report other results, and go on. The difference ends when an operator
    /// chooses a replica.
    pub(super) fn run_faulty_program(&mut self) -> Result<(), Violation> {
        let group = self.journal_group();
        let voters = self.region_voter_slots();
        let faulty = voters[0];
        let trusted = voters[1];
        self.stop_in_order(faulty)?;
        self.world.expect_difference(&[faulty]);
        self.restart_with(faulty, Some(Program::Faulty))?;
        self.check_journals()?;
        if !self.wait_until(REPORT_LIMIT, World::is_difference_reported)? {
            return Err(self.world.context(faulty).violation(
                Invariant::S18,
                "no voter reports in time that its results differ",
            ));
        }
        self.world.count_incidents(Incident::FoundDifference, 1);
        self.check_journals()?;

        self.stop_in_order(faulty)?;
        self.restart_with(faulty, Some(Program::Second))?;
        let is_set_aside = |world: &World| {
            let copies = world
                .node(faulty)
                .process
                .iter()
                .flat_map(|process| process.machine.region_copies().copies);
            copies
                .filter(|copy| !copy.is_in_use)
                .any(|copy| copy.differs)
        };
        let end = self.world.now() + REPAIR_TIMEOUT;
        while !is_set_aside(&self.world) {
            if self.world.now() >= end {
                return Err(self.world.context(faulty).violation(
                    Invariant::S18,
                    "it keeps the copy that an operator has rejected",
                ));
            }
            self.world.compare_copies(trusted, group, Some(trusted))?;
            self.run_for(REQUEST_INTERVAL)?;
        }
        self.verify_copies(&voters, group)?;
        self.world.expect_equal_copies();
        self.check_journals()
    }
}
