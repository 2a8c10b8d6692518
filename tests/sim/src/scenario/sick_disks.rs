//! The scenario `sick-disks`: the disks of a minority of the voters misplace blocks, forget writes,
//! or fill, while clients use the region.
//!
//! No response may be wrong (S7 to S9), and keys and locks must go on (L7). Afterwards all replicas
//! must be whole and equal (L5), and no comparison may find a difference (S18).

mod misplaced_blocks;

use std::time::Duration;

use hivemind_core::ids::GroupId;
use hivemind_core::regions::GLOBAL;
use hivemind_core::rng::Rng;
use hivemind_core::settings::Settings;

use super::chaos::ChaosSetup;
use super::{POLL_INTERVAL, ScenarioRun};
use crate::checkers::{SickVoterChecker, Violation};
use crate::clients::Clients;
use crate::fault_profile::FaultProfile;
use crate::ledger::Ledger;
use crate::network::Slot;
use crate::region_clients::RegionClients;
use crate::world::CutDirection;

/// Clients fill the region for this long before the first fault.
pub(super) const FILL_TIME: Duration = Duration::from_secs(4);
/// The voters try to elect a leader for this long, before the former one returns.
const ELECTION_TIME: Duration = Duration::from_secs(3);

#[derive(Clone, Copy)]
enum Sickness {
    MisplacedBlocks,
    LowDisk,
    LostLogEnd(GroupId),
    OlderState,
}

/// The rounds take these in turn, and the seed chooses the first. Their number is odd, so each
/// occurs with and without workers.
const SICKNESSES: [Sickness; 5] = [
    Sickness::MisplacedBlocks,
    Sickness::LowDisk,
    Sickness::LostLogEnd(GLOBAL),
    Sickness::OlderState,
    Sickness::LostLogEnd(GroupId::CONTROL),
];

/// The seed chooses the number of voters, and whether an absence of seconds needs a snapshot.
pub(super) fn setup(seed: u64, mut profile: FaultProfile) -> ChaosSetup {
    let mut rng = Rng::new(seed ^ 0x51C4_0000_0000_0000);
    let voters = if rng.below(6) == 0 { 5 } else { 3 };
    let mut settings = Settings::default();
    settings.control.voters = Some(voters as usize);
    settings.raft.snapshot_entries = 1 << rng.below(3);
    // With slow disks, the clients write too little to fill files.
    profile.max_write_time = profile
        .max_write_time
        .min(FaultProfile::default().max_write_time);
    ChaosSetup {
        settings,
        profile,
        voters,
    }
}

impl ScenarioRun<'_> {
    pub(super) fn run_sick_disks(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        let voters = self.voters();
        self.chaos.region_clients = Some(RegionClients::new(self.rng.fork()));
        self.ledger = Some(Ledger::new(self.rng.fork()));
        self.run_for(FILL_TIME)?;
        let begin = self.world.now();
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, 1) {
            self.expect_keys_and_locks();
            match self.in_turn(&SICKNESSES, rounds) {
                Sickness::MisplacedBlocks => self.misplace_blocks(&voters)?,
                Sickness::LowDisk => self.fill_disks(&voters)?,
                Sickness::LostLogEnd(group) => self.lose_log_ends(&voters, group)?,
                Sickness::OlderState => self.go_back_to_older_state(&voters)?,
            }
            self.wait_for_keys_and_locks()?;
            self.read_all_files(&voters);
            self.wait_for_whole_copies(&voters)?;
            self.verify_copies(&voters, GLOBAL)?;
            self.verify_copies(&voters, GroupId::CONTROL)?;
            rounds += 1;
        }
        self.stop_region_clients();
        Ok(())
    }

    pub(super) fn in_turn<T: Copy>(&self, faults: &[T], round: u32) -> T {
        let turn = self.options.seed.wrapping_add(round.into());
        faults[(turn % faults.len() as u64) as usize]
    }

    pub(super) fn stop_region_clients(&mut self) {
        self.chaos.region_clients = None;
        self.ledger = None;
        self.sick_voters = None;
    }

    /// Checks L7 from now on.
    pub(super) fn expect_keys_and_locks(&mut self) {
        let host = self.world.nodes().last().expect("there are hosts").slot;
        self.sick_voters = Some(SickVoterChecker::new(host, self.world.now()));
    }

    /// Waits for a whole cycle of the client of L7. Its checker has the time limit.
    pub(super) fn wait_for_keys_and_locks(&mut self) -> Result<(), Violation> {
        let cycles = |run: &Self| run.sick_voters.as_ref().expect("L7 is checked").cycles();
        let goal = cycles(self) + 2;
        while cycles(self) < goal {
            self.run_for(POLL_INTERVAL)?;
        }
        Ok(())
    }

    /// The largest minority. It includes the leader in most cases.
    pub(super) fn draw_minority(&mut self, voters: &[Slot]) -> Vec<Slot> {
        let mut chosen = self.rng.sample(voters, voters.len());
        if self.rng.below(3) == 0 {
            chosen.sort_by_key(|slot| Some(*slot) != self.world.region_leader());
        }
        chosen.truncate(voters.len() / 2);
        chosen
    }

    pub(super) fn run_for_millis(&mut self, min: u64, max: u64) -> Result<(), Violation> {
        let length = self.millis(min, max);
        self.run_for(length)
    }

    fn fill_disks(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        let sick = self.draw_minority(voters);
        for &slot in &sick {
            self.world.set_disk_low(slot, true)?;
        }
        self.run_for_millis(1_000, 3_000)?;
        // A sick voter may win the next election.
        if let Some(leader) = self.world.region_leader()
            && self.rng.below(2) == 0
        {
            self.world.pause_process(leader, ELECTION_TIME);
            self.run_for(ELECTION_TIME)?;
            self.expect_keys_and_locks();
        }
        self.wait_for_keys_and_locks()?;
        sick.iter()
            .try_for_each(|slot| self.world.set_disk_low(*slot, false))
    }

    /// Only a bare majority gets the last entries. It crashes, and all but one of its voters lose
    /// these entries.
    fn lose_log_ends(&mut self, voters: &[Slot], group: GroupId) -> Result<(), Violation> {
        let leader = if group == GLOBAL {
            self.world.region_leader()
        } else {
            self.world.leader()
        };
        let mut shuffled = self.rng.sample(voters, voters.len());
        shuffled.sort_by_key(|slot| Some(*slot) == leader);
        let (behind, majority) = shuffled.split_at(voters.len() / 2);
        let mut sick = self.rng.sample(majority, majority.len());
        let witness = sick.pop().expect("a majority is not empty");

        self.sick_voters = None;
        self.chaos.clients = Some(Clients::new(self.rng.fork()));
        sick.iter().for_each(|slot| self.world.back_up_disk(*slot));
        self.world.cut_links(behind, majority, CutDirection::TwoWay);
        self.run_for_millis(200, 900)?;
        majority.iter().for_each(|slot| self.world.kill(*slot));
        self.world.heal();
        for &slot in &sick {
            self.world.lose_log_end(slot, group);
            self.world.start(slot)?;
        }
        // The evidence must survive a restart.
        if self.rng.below(2) == 0 {
            self.run_for_millis(0, 1_500)?;
            self.world.kill(sick[0]);
            self.world.start(sick[0])?;
        }
        self.run_for(ELECTION_TIME)?;
        self.world.start(witness)?;
        self.expect_keys_and_locks();
        self.wait_for_keys_and_locks()?;
        self.chaos.clients = None;
        Ok(())
    }

    /// The region of one voter rolls back, or its whole disk.
    fn go_back_to_older_state(&mut self, voters: &[Slot]) -> Result<(), Violation> {
        let slot = self.draw_minority(voters)[0];
        self.world.back_up_disk(slot);
        self.run_for_millis(200, 3_000)?;
        self.world.kill(slot);
        // The voter has no evidence, so no protocol is safe if an election needs its vote.
        self.run_for(ELECTION_TIME)?;
        self.wait_for_keys_and_locks()?;
        if self.rng.below(2) == 0 {
            self.world.set_region_back(slot);
        } else {
            self.world.restore_disk_backup(slot);
        }
        self.world.start(slot)
    }
}
