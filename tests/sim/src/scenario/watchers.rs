//! The scenario `watchers`: 1,000 watchers follow a table through all nodes while it changes, and
//! the leader of the region crashes 50 times.
//!
//! After some crashes, the voter is away for so long that another node replaces it, which gets a
//! snapshot.

use std::time::Duration;

use super::ScenarioRun;
use crate::checkers::{Invariant, Violation};
use crate::region_clients::RegionClients;
use crate::world::World;

/// Number of nodes that can vote. Three do, and the others can replace them.
pub(super) const VOTERS: u32 = 5;
const WATCHERS: usize = 1_000;
/// Number of crashes, if no duration is given.
const DEFAULT_CRASHES: u32 = 50;
/// One crash in this many is a long one.
const LONG_ONE_IN: u64 = 10;
/// Longest duration of the other crashes.
const MAX_ABSENCE: Duration = Duration::from_secs(2);

impl ScenarioRun<'_> {
    pub(super) fn run_watchers(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        let begin = self.world.now();
        self.chaos.region_clients = Some(RegionClients::with_watchers(self.rng.fork(), WATCHERS));
        let mut crashes = 0;
        while !self.has_enough_rounds(begin, crashes, DEFAULT_CRASHES) {
            let is_ready =
                |world: &World| world.region_leader().is_some() && world.is_region_stable();
            let limit = self.world.bounds().voters();
            if !self.wait_until(limit, is_ready)? {
                return Err(self
                    .world
                    .context(self.world.last_active())
                    .violation(Invariant::L1, "the region does not get its voters back"));
            }
            let Some(leader) = self.world.region_leader() else {
                continue;
            };
            crashes += 1;
            self.world.kill(leader);
            let is_long = self.rng.below(LONG_ONE_IN) == 0;
            let absence = if is_long {
                self.world.bounds().replacement()
            } else {
                self.rng.duration_below(MAX_ABSENCE)
            };
            self.run_for(absence)?;
            self.world.start(leader)?;
            let pause = self.rng.duration_below(MAX_ABSENCE);
            self.run_for(pause)?;
        }
        self.wait_for_region_readers()?;
        self.chaos.region_clients = None;
        Ok(())
    }
}
