//! The scenario `event`: single events in an idle cluster.

use std::time::Duration;

use hivemind_core::ids::Index;

use super::ScenarioRun;
use crate::checkers::{Invariant, Violation};
use crate::convergence::CONVERGENCE_TIMEOUT;
use crate::latency_samples::LatencyMetric;
use crate::network::Slot;
use crate::world::World;

const DEFAULT_ROUNDS: u32 = 20;

impl ScenarioRun<'_> {
    pub(super) fn run_single_events(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, DEFAULT_ROUNDS) {
            rounds += 1;
            let index = self.commit_event()?;
            let committed_at = self.world.now();
            self.wait_until_applied(index, 999)?;
            self.world.add_sample(
                LatencyMetric::EventAppliedByMost,
                self.world.now().since(committed_at),
            );
            self.run_for(Duration::from_secs(1))?;
        }
        Ok(())
    }

    /// Lets a host announce its addresses again. Returns within a millisecond after the next
    /// commit.
    pub(super) fn commit_event(&mut self) -> Result<Index, Violation> {
        let host = self.random_host().unwrap_or(Slot(0));
        let last = self.world.last_committed();
        let begin = self.world.now();
        self.world.renew_own_addresses(host)?;
        while self.world.last_committed() == last {
            if self.world.now().since(begin) > CONVERGENCE_TIMEOUT {
                return Err(self
                    .world
                    .context(host)
                    .violation(Invariant::L3, "its proposal was not committed"));
            }
            self.run_for(Duration::from_millis(1))?;
        }
        Ok(last.next())
    }

    /// Waits until a share of the running nodes has an event.
    pub(super) fn wait_until_applied(
        &mut self,
        index: Index,
        per_mille: usize,
    ) -> Result<(), Violation> {
        let running = self.slots(|node| node.process.is_some());
        let lacks = |world: &World, slot: Slot| {
            world
                .node(slot)
                .view()
                .is_none_or(|view| view.cluster_state.position().index < index)
        };
        let tolerated = running.len() * (1_000 - per_mille) / 1_000;
        let late = |world: &World| {
            running
                .iter()
                .copied()
                .filter(|slot| lacks(world, *slot))
                .nth(tolerated)
        };
        self.wait_until(CONVERGENCE_TIMEOUT, |world| late(world).is_none())?;
        late(&self.world).map_or(Ok(()), |slot| {
            Err(self
                .world
                .context(slot)
                .violation(Invariant::L1, format!("it lacks event {index}")))
        })
    }
}
