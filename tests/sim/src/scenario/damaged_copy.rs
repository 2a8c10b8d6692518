//! The scenario `damaged-copy`, and the fault of the same kind: a voter loses the log of one Raft
//! group, and keeps the others.
//!
//! In the worst case, only this voter and the leader had acknowledged the last changes, and the
//! leader crashes too. So the changes survive only if the voter takes no part in the election.

use std::time::Duration;

use hivemind_core::ids::GroupId;
use hivemind_core::regions::GLOBAL;

use super::ScenarioRun;
use crate::checkers::Violation;
use crate::clients::Clients;
use crate::network::Slot;
use crate::region_clients::RegionClients;
use crate::world::CutDirection;

/// Number of damaged replicas, if no duration is given.
const DEFAULT_ROUNDS: u32 = 3;
/// Clients use the cluster for this long before the damage.
const CLIENT_TIME: Duration = Duration::from_secs(2);
/// A voter misses the changes of this time.
const CUT_TIME: Duration = Duration::from_millis(700);
/// The other voters try to elect a leader for this long.
const ELECTION_TIME: Duration = Duration::from_secs(3);

impl ScenarioRun<'_> {
    pub(super) fn run_damaged_copies(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        let begin = self.world.now();
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, DEFAULT_ROUNDS) {
            rounds += 1;
            self.chaos.clients = Some(Clients::new(self.rng.fork()));
            self.chaos.region_clients = Some(RegionClients::new(self.rng.fork()));
            self.run_for(CLIENT_TIME)?;
            self.damage_copy_of_voter()?;
            self.run_for(CLIENT_TIME)?;
            self.chaos.clients = None;
            self.chaos.region_clients = None;
            self.wait_until_healthy()?;
        }
        Ok(())
    }

    /// Damages the log of the control plane or of the region `global` on a voter, if Raft can
    /// survive that.
    pub(super) fn damage_copy_of_voter(&mut self) -> Result<(), Violation> {
        let (group, leader) = match self.rng.below(3) {
            0 => (GroupId::CONTROL, self.world.leader()),
            _ => (GLOBAL, self.world.region_leader()),
        };
        let voters = self.voters();
        self.damage_copy(group, &voters, leader, Self::may_lose_disk)
    }

    /// Restarts one of `voters` without its log of `group`, if `is_allowed` says that Raft survives
    /// it. Often, the leader crashes too, after another voter has missed some changes.
    pub(super) fn damage_copy(
        &mut self,
        group: GroupId,
        voters: &[Slot],
        leader: Option<Slot>,
        is_allowed: fn(&Self, Slot) -> bool,
    ) -> Result<(), Violation> {
        let crashing = match leader {
            Some(leader) if self.rng.below(3) > 0 => Some(leader),
            _ => None,
        };
        let candidates: Vec<Slot> = voters
            .iter()
            .copied()
            .filter(|slot| Some(*slot) != crashing)
            .collect();
        let Some(&[damaged, behind]) = self.rng.sample(&candidates, 2).first_chunk() else {
            return Ok(());
        };
        if crashing.is_some() && is_allowed(self, damaged) {
            let others: Vec<Slot> = voters
                .iter()
                .copied()
                .filter(|slot| *slot != behind)
                .collect();
            self.world
                .cut_links(&[behind], &others, CutDirection::TwoWay);
            self.run_for(CUT_TIME)?;
            self.world.heal();
        }
        if !is_allowed(self, damaged) {
            return Ok(());
        }
        crashing
            .into_iter()
            .chain([damaged])
            .for_each(|slot| self.world.kill(slot));
        self.world.erase_log_of_group(damaged, group);
        self.restart(damaged)?;
        let Some(leader) = crashing else {
            return Ok(());
        };
        self.run_for(ELECTION_TIME)?;
        self.restart(leader)
    }
}
