//! The scenario `gray-failure`: one voter at a time is impaired in a way that probes do not detect,
//! or stops.
//!
//! Its disk hangs or is slow, its link to the leader is cut, it crashes, or it pauses. All others
//! are healthy, so members must get responses. A voter that does not respond to the leader must be
//! reported and replaced.

use std::time::Duration;

use hivemind_core::ids::NodeId;

use super::ScenarioRun;
use crate::checkers::{Invariant, Violation};
use crate::clients::Clients;
use crate::network::Slot;
use crate::region_clients::RegionClients;
use crate::world::{CutDirection, World};

/// Number of impairments, if no duration is given.
const DEFAULT_ROUNDS: u32 = 6;
/// Number of nodes that can vote. Three do, and the others can replace them.
pub(super) const VOTERS: u32 = 5;
/// Duration of each write to a slow disk.
const SLOW: Duration = Duration::from_secs(1);

/// What is wrong with the voter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Impairment {
    DiskHangs,
    DiskIsSlow,
    /// The link between voter and leader is cut in one or both directions.
    LinkToLeader(CutDirection),
    Crashed,
    Paused,
}

impl Impairment {
    /// Returns whether the voter does not respond to the leader, although it responds to probes.
    fn is_silent(self) -> bool {
        matches!(self, Impairment::DiskHangs | Impairment::LinkToLeader(_))
    }
}

impl ScenarioRun<'_> {
    pub(super) fn run_gray_failures(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        self.chaos.clients = Some(Clients::with_permitted_commands(self.rng.fork()));
        self.chaos.region_clients = Some(RegionClients::new(self.rng.fork()));
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, DEFAULT_ROUNDS) {
            rounds += 1;
            self.impair_one()?;
        }
        self.chaos.clients = None;
        self.wait_for_region_readers()?;
        self.chaos.region_clients = None;
        Ok(())
    }

    fn impair_one(&mut self) -> Result<(), Violation> {
        let Some((voter, impairment)) = self.draw_impairment() else {
            return self.run_for(Duration::from_secs(1));
        };
        // In half of the cases the impairment lasts until the voter must be replaced.
        let is_lasting = impairment.is_silent() && self.rng.below(2) == 0;
        let remaining = self.rng.duration_below(Duration::from_secs(20));
        let length = if is_lasting {
            self.world.bounds().replacement() + remaining
        } else {
            remaining
        };
        let extra_time = if impairment == Impairment::DiskIsSlow {
            SLOW * 4
        } else {
            Duration::ZERO
        };
        let id = self.world.node(voter).id();
        self.world.expect_availability(Some(voter), extra_time);
        match impairment {
            Impairment::DiskHangs => self.world.hang_disk(voter, length),
            Impairment::DiskIsSlow => self.world.slow_disk(voter, SLOW, length),
            Impairment::LinkToLeader(direction) => self.cut_from_leader(voter, direction),
            Impairment::Crashed => self.world.kill(voter),
            Impairment::Paused => self.world.pause_process(voter, length),
        }
        if is_lasting && let Some(id) = id {
            self.expect_replacement(voter, id, impairment)?;
        }
        self.run_for(remaining)?;
        self.world.stop_expecting_availability();
        self.world.end_process_delays(voter);
        self.world.recover_disk(voter);
        self.world.heal();
        self.world.start(voter)?;
        self.wait_until_healthy_without_clients()
    }

    /// Checks L4 for a voter that has just stopped responding to the leader.
    fn expect_replacement(
        &mut self,
        voter: Slot,
        id: NodeId,
        impairment: Impairment,
    ) -> Result<(), Violation> {
        let begin = self.world.now();
        let bounds = self.world.bounds();
        let report = bounds.report();
        let replacement = bounds.replacement();
        // If only the link to the leader is cut, the voter responds again once another voter leads.
        let leader = match impairment {
            Impairment::LinkToLeader(_) => self.world.leader(),
            _ => None,
        };
        let is_silent = |world: &World| {
            let is_same = leader.is_none() || world.leader().is_none_or(|now| Some(now) == leader);
            is_same
                && world
                    .cluster_state()
                    .is_some_and(|cluster_state| cluster_state.is_voter(id))
        };
        let is_reported =
            self.wait_until(report, |world| world.is_reported(id) || !is_silent(world))?;
        let is_replaced = is_reported
            && self.wait_until(
                replacement.saturating_sub(self.world.now().since(begin)),
                |world| !is_silent(world),
            )?;
        if !is_replaced {
            let problem = if is_reported {
                "it still votes"
            } else {
                "no node reports it"
            };
            return Err(self.world.context(voter).violation(
                Invariant::L4,
                format!("{impairment:?} since {begin:?}, but {problem}"),
            ));
        }
        Ok(())
    }

    /// Returns a random voter, often the leader, and a random impairment.
    fn draw_impairment(&mut self) -> Option<(Slot, Impairment)> {
        let leader = self.world.leader()?;
        let votes = |slot: &Slot| {
            self.world
                .node(*slot)
                .id()
                .zip(self.world.cluster_state())
                .is_some_and(|(id, cluster_state)| cluster_state.is_voter(id))
        };
        let followers: Vec<Slot> = self
            .slots(|_| true)
            .into_iter()
            .filter(|slot| *slot != leader && votes(slot))
            .collect();
        let follower = self.rng.sample(&followers, 1).pop()?;
        let voter = if self.rng.below(2) == 0 {
            leader
        } else {
            follower
        };
        Some(match self.rng.below(8) {
            0..=2 => (voter, Impairment::DiskHangs),
            3 => (voter, Impairment::DiskIsSlow),
            4 => (follower, Impairment::LinkToLeader(CutDirection::TwoWay)),
            5 => (follower, Impairment::LinkToLeader(CutDirection::OneWay)),
            6 => (voter, Impairment::Crashed),
            _ => (voter, Impairment::Paused),
        })
    }

    fn cut_from_leader(&mut self, voter: Slot, direction: CutDirection) {
        let Some(leader) = self.world.leader() else {
            return;
        };
        let (from, to) = if self.rng.below(2) == 0 {
            (leader, voter)
        } else {
            (voter, leader)
        };
        self.world.cut_links(&[from], &[to], direction);
        self.world.count_partition();
    }
}
