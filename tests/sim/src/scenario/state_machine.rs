//! The scenario `state-machine`: the life of an application's state machine, while a client uses
//! it.
//!
//! It gets hosts of its own, and the voters of the cluster are daemons. Then it has the faults of
//! the scenario `region`, a second version, a faulty application, and a recovery. After each step,
//! all its voters must have all acknowledged commands.

mod origin;
mod upgrade;

use std::time::Duration;

use hivemind_core::rng::Rng;
use hivemind_core::settings::Settings;

use super::chaos::ChaosSetup;
use super::region_recovery::settled_region;
use super::{POLL_INTERVAL, ScenarioRun, SimRunOptions};
use crate::checkers::{Violation, has_record};
use crate::fault_profile::FaultProfile;
use crate::journal_client::JournalClient;
use crate::network::Slot;
use crate::world::World;

/// Number of faults, if no duration is given.
const DEFAULT_FAULTS: u32 = 4;
/// After this time, no reply of a lost majority is on its way.
const REPLY_TIME: Duration = Duration::from_secs(10);

/// Half of the seeds write snapshots often, so that voters catch up with them.
pub(super) fn setup(seed: u64, profile: FaultProfile) -> ChaosSetup {
    let mut rng = Rng::new(seed ^ 0x57A7E);
    let mut settings = Settings::default();
    if rng.below(2) == 0 {
        settings.raft.snapshot_entries = 8 << rng.below(4);
    }
    ChaosSetup {
        settings,
        profile,
        voters: SimRunOptions::VOTERS,
    }
}

impl ScenarioRun<'_> {
    pub(super) fn run_state_machine(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        self.journal = Some(JournalClient::new(self.rng.fork()));
        self.begin_state_machine()?;
        self.cause_region_faults(DEFAULT_FAULTS)?;
        // A host may still be leaving.
        self.run_for(REPLY_TIME)?;
        self.start_stopped_nodes()?;
        self.check_journals()?;
        self.roll_out_second_version()?;
        self.run_faulty_program()?;
        self.lose_a_host()?;
        self.lose_majority_of_hosts()?;
        if self.rng.below(4) == 0 {
            self.recover_cluster()?;
        }
        self.journal = None;
        Ok(())
    }

    fn journal_client(&mut self) -> &mut JournalClient {
        self.journal.as_mut().expect("the scenario has begun")
    }

    /// L1, unless this happens within the time in which a group gets its voters.
    fn require(&mut self, problem: &str, is_met: impl Fn(&World) -> bool) -> Result<(), Violation> {
        let limit = self.world.bounds().voters() + self.world.bounds().leader();
        if self.wait_until(limit, is_met)? {
            Ok(())
        } else {
            Err(self.lost_region(problem))
        }
    }

    /// The state machine must have all its voters, and take commands. Then each replica must get
    /// all that the client knows.
    fn check_journals(&mut self) -> Result<(), Violation> {
        self.journal_client().is_busy = true;
        self.require("it does not get its voters", |world| {
            settled_region(world).is_some()
        })?;
        self.wait_for_region_voters()?;
        let before = self.journal_client().checker.known_length();
        let end = self.world.now() + self.world.bounds().leader() + REPLY_TIME;
        while self.journal_client().checker.known_length() == before {
            if self.world.now() >= end {
                return Err(self.lost_region("it takes no commands"));
            }
            self.run_for(POLL_INTERVAL)?;
        }
        self.check_copies_of_journal()
    }

    fn check_copies_of_journal(&mut self) -> Result<(), Violation> {
        let length = self.journal_client().checker.known_length();
        let is_current = |world: &World, slot: Slot| {
            world
                .journal_at(slot)
                .is_some_and(|lines| lines.len() >= length)
        };
        self.require("a voter does not catch up", |world| {
            let mut voters = world.wanted_region_voters().into_iter().flatten();
            voters.all(|voter| {
                world
                    .slot_of_member(voter)
                    .is_some_and(|slot| is_current(world, slot))
            })
        })?;
        for slot in self.region_voter_slots() {
            let client = self.journal.as_mut().expect("the scenario has begun");
            client.checker.check_lines(
                self.world.context(slot),
                self.world.journal_at(slot).unwrap_or_default(),
                length,
            )?;
        }
        Ok(())
    }

    fn wait_for_replacement(&mut self, slot: Slot) -> Result<(), Violation> {
        self.require(
            "a voter that does not run the program is not replaced",
            |world| {
                let is_other = |voter| {
                    world
                        .slot_of_member(voter)
                        .is_some_and(|other| other != slot)
                };
                settled_region(world).is_some_and(|(_, voters)| voters.into_iter().all(is_other))
            },
        )?;
        self.check_journals()
    }

    /// A voter loses its disk, or starts the daemon instead of the application. The spare host must
    /// replace it.
    fn lose_a_host(&mut self) -> Result<(), Violation> {
        let lost = self.region_voter_slots()[0];
        let program = self.world.node(lost).program;
        if self.rng.below(2) == 0 {
            self.stop_in_order(lost)?;
            self.restart_with(lost, None)?;
        } else {
            self.world.kill(lost);
            self.world.erase_disk(lost);
        }
        self.wait_for_replacement(lost)?;
        self.restart_with(lost, program)?;
        self.wait_until_healthy()?;
        self.check_journals()
    }

    /// The recovery must keep each command that the last voter has on its disk. The others may
    /// return with their replicas.
    fn lose_majority_of_hosts(&mut self) -> Result<(), Violation> {
        let voters = self.region_voter_slots();
        self.run_for_millis(0, 500)?;
        for &lost in &voters[1..] {
            self.world.kill(lost);
            if self.rng.below(2) == 0 {
                self.world.erase_disk(lost);
            }
        }
        self.journal_client().is_busy = false;
        self.run_for(REPLY_TIME)?;
        let logs = self
            .world
            .node(voters[0])
            .disk
            .logs_with_files(|group| group.is_state_machine());
        self.journal_client()
            .checker
            .majority_lost(|command| logs.iter().any(|log| has_record(log, command.as_bytes())));
        match self.rng.below(3) {
            0 => self.restart_with(voters[0], self.world.node(voters[0]).program)?,
            // A daemon must hand its replica to the spare host.
            1 => self.restart_with(voters[0], None)?,
            _ => {}
        }
        self.recover_region_if_lost()?;
        self.start_stopped_nodes()?;
        self.wait_until_healthy()?;
        self.check_journals()
    }

    /// The cluster loses its majority. Each replica has all commands before that, so none may be
    /// lost.
    fn recover_cluster(&mut self) -> Result<(), Violation> {
        self.journal_client().is_busy = false;
        self.run_for(REPLY_TIME)?;
        self.check_copies_of_journal()?;
        self.lose_majority_and_recover(None)?;
        self.recover_region_if_lost()?;
        self.wait_until_healthy()?;
        self.check_journals()
    }
}
