//! The scenario `old-disk`: a voter is started from an old copy of its disk, and soon afterwards
//! the leader crashes.
//!
//! Only these two had acknowledged the last changes, because the other voters were partitioned. So
//! the changes survive only if the voter notices that its disk is old, and does not vote.

use std::time::Duration;

use super::ScenarioRun;
use crate::checkers::Violation;
use crate::clients::Clients;
use crate::network::Slot;
use crate::region_clients::RegionClients;
use crate::world::CutDirection;

/// Number of old disks, if no duration is given.
const DEFAULT_ROUNDS: u32 = 3;
/// Clients use the cluster for this long before and after the copy.
const CLIENT_TIME: Duration = Duration::from_secs(2);
/// The leader contacts the returned voter within this time.
const CONTACT_TIME: Duration = Duration::from_secs(2);

impl ScenarioRun<'_> {
    pub(super) fn run_old_disks(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        let begin = self.world.now();
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, DEFAULT_ROUNDS) {
            rounds += 1;
            self.start_voter_from_old_disk()?;
            self.wait_until_healthy()?;
        }
        Ok(())
    }

    fn start_voter_from_old_disk(&mut self) -> Result<(), Violation> {
        self.with_clients(|run| run.run_with_delays(CLIENT_TIME))?;
        // Only a working leader can tell a voter that its disk is old, so the delays end here.
        self.wait_until_healthy()?;
        let Some(leader) = self.world.leader() else {
            return self.run_for(CLIENT_TIME);
        };
        let followers: Vec<Slot> = self
            .voters()
            .into_iter()
            .filter(|slot| *slot != leader)
            .collect();
        let Some(&[voter, cut_off]) = self.rng.sample(&followers, 2).first_chunk() else {
            return self.run_for(CLIENT_TIME);
        };
        self.world.back_up_disk(voter);
        let others: Vec<Slot> = self
            .slots(|_| true)
            .into_iter()
            .filter(|slot| *slot != cut_off)
            .collect();
        self.world
            .cut_links(&[cut_off], &others, CutDirection::TwoWay);
        self.with_clients(|run| run.run_for(CLIENT_TIME))?;
        self.world.kill(voter);
        self.world.restore_disk_backup(voter);
        self.world.start(voter)?;
        self.run_for(CONTACT_TIME)?;
        self.world.kill(leader);
        self.world.heal();
        let pause = self.rng.duration_below(Duration::from_secs(10));
        self.run_for(pause)?;
        self.world.start(leader)
    }

    fn with_clients(
        &mut self,
        run: impl FnOnce(&mut Self) -> Result<(), Violation>,
    ) -> Result<(), Violation> {
        self.chaos.clients = Some(Clients::new(self.rng.fork()));
        self.chaos.region_clients = Some(RegionClients::new(self.rng.fork()));
        let used = run(self);
        self.chaos.clients = None;
        self.chaos.region_clients = None;
        used
    }
}
