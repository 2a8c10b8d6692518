//! The scenario `failing-logs`, and the fault of the same kind: several voters cannot write the
//! logs of their regions for a while.

use std::time::Duration;

use super::ScenarioRun;
use crate::checkers::{Invariant, Violation};
use crate::network::Slot;
use crate::region_clients::RegionClients;
use crate::world::World;

/// Number of rounds, if no duration is given.
const DEFAULT_ROUNDS: u32 = 4;
const MAX_FAILURE: Duration = Duration::from_secs(8);
/// Clients use the region for this long between the rounds.
const CLIENT_TIME: Duration = Duration::from_secs(2);

impl ScenarioRun<'_> {
    pub(super) fn run_failing_logs(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        self.chaos.region_clients = Some(RegionClients::new(self.rng.fork()));
        let voters = self.voters();
        let ids = |world: &World| {
            voters
                .iter()
                .map(|slot| world.node(*slot).id())
                .collect::<Vec<_>>()
        };
        let former_ids = ids(&self.world);
        let begin = self.world.now();
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, DEFAULT_ROUNDS) {
            rounds += 1;
            self.run_for(CLIENT_TIME)?;
            // A second failure may hit a voter that has just continued.
            for _ in 0..=self.rng.below(2) {
                let length = self.rng.duration_below(MAX_FAILURE);
                self.fail_logs_of_some(&voters, length);
                self.run_for(length)?;
            }
            let has_copy = |world: &World, slot: Slot| {
                world
                    .region_status(world.node(slot))
                    .is_some_and(|status| status.applied.is_some())
            };
            let works = |world: &World| {
                world.region_leader().is_some() && voters.iter().all(|slot| has_copy(world, *slot))
            };
            if !self.wait_until(CLIENT_TIME + self.world.bounds().leader(), works)?
                || ids(&self.world) != former_ids
            {
                let details = "the region does not continue with all its voters, although their logs work again";
                return Err(self
                    .world
                    .context(self.world.last_active())
                    .violation(Invariant::L1, details));
            }
        }
        self.wait_for_region_readers()?;
        self.chaos.region_clients = None;
        Ok(())
    }

    /// The logs of the regions fail on most of these nodes at once, for at most `length`.
    pub(super) fn fail_logs_of_some(&mut self, slots: &[Slot], length: Duration) {
        for &slot in slots {
            if self.rng.below(4) > 0 {
                self.world
                    .fail_group_logs(slot, self.rng.duration_below(length));
            }
        }
    }
}
