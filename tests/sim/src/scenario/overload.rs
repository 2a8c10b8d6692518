//! The scenario `overload`: a cluster starts on two slow cores, loses most of its CPU time for a
//! while, and gets it back at once.
//!
//! In half of the runs the power also fails, and all nodes restart. No process crashes on its own,
//! so no member may be evicted.

use std::time::Duration;

use hivemind_core::rng::Rng;

use super::{POLL_INTERVAL, ScenarioRun};
use crate::checkers::{Invariant, Violation};
use crate::cpu_scheduler::CpuCosts;
use crate::network::Slot;

/// Smallest and largest number of nodes that a seed can choose.
const SIZES: (u64, u64) = (30, 90);
/// Range of the emulated cluster sizes. The cores are slowed down so that the small cluster is as
/// much work for them as one of this size on two real cores.
const EMULATED_SIZES: (u64, u64) = (200, 500);
const CORES: u32 = 2;
/// Range of the CPU share of a throttled cluster, in percent.
const CPU_PERCENT: (u64, u64) = (4, 20);
/// Largest number of nodes that start at the same time.
const MAX_STARTING: usize = 16;
/// A node that takes longer to join no longer counts as starting.
const JOIN_TIMEOUT: Duration = Duration::from_secs(5);
/// Time limit until all nodes are members.
const START_TIMEOUT: Duration = Duration::from_secs(600);

/// Returns the number of nodes that the seed chooses.
pub(super) fn nodes(seed: u64) -> u32 {
    u32::try_from(draw_between(&mut Rng::new(seed ^ 0x0FE2_10AD), SIZES)).expect("a small number")
}

fn draw_between(rng: &mut Rng, (min, max): (u64, u64)) -> u64 {
    min + rng.below(max - min + 1)
}

impl ScenarioRun<'_> {
    /// Starts all nodes on slow cores, and waits until all are members.
    pub(super) fn start_on_slow_cores(&mut self) -> Result<(), Violation> {
        let emulated_size = draw_between(&mut self.rng, EMULATED_SIZES);
        let factor = u32::try_from(emulated_size / u64::from(self.options.nodes))
            .expect("a small number")
            .max(1);
        self.world
            .share_cores(CORES, CpuCosts::default().times(factor));
        self.world.set_strict_evictions(true);
        self.start_all()?;
        let all = self.world.nodes().len();
        if self.wait_until(START_TIMEOUT, |world| world.member_count() == all)? {
            return Ok(());
        }
        let missing = self
            .slots(|_| true)
            .into_iter()
            .find(|slot| !self.world.is_member(*slot))
            .unwrap_or(Slot(0));
        Err(self.world.context(missing).violation(
            Invariant::L1,
            format!(
                "it is not a member after {} s on slow cores",
                START_TIMEOUT.as_secs()
            ),
        ))
    }

    pub(super) fn run_overload(&mut self) -> Result<(), Violation> {
        self.run_for_up_to(Duration::from_secs(20))?;
        let percent = u32::try_from(draw_between(&mut self.rng, CPU_PERCENT)).expect("percent");
        self.world.throttle(percent);
        self.run_for(Duration::from_secs(10))?;
        self.run_for_up_to(Duration::from_secs(30))?;
        self.world.throttle(100);
        if self.rng.below(2) == 0 {
            self.run_for_up_to(Duration::from_secs(20))?;
            // Nodes that restart later may be taken for crashed.
            self.world.set_strict_evictions(false);
            self.slots(|_| true)
                .into_iter()
                .for_each(|slot| self.world.kill(slot));
            self.run_for(Duration::from_secs(1))?;
            self.start_all()?;
        }
        self.run_for(Duration::from_secs(30))
    }

    fn run_for_up_to(&mut self, max: Duration) -> Result<(), Violation> {
        let rest = self.rng.duration_below(max);
        self.run_for(rest)
    }

    /// Starts all nodes like `hivemind-lite`: a few at a time, and the next one when a node has
    /// joined or takes too long.
    fn start_all(&mut self) -> Result<(), Violation> {
        for slot in self.slots(|_| true) {
            while self.starting_count() >= MAX_STARTING {
                self.run_for(POLL_INTERVAL)?;
            }
            self.world.start(slot)?;
        }
        Ok(())
    }

    fn starting_count(&self) -> usize {
        let now = self.world.now();
        let processes = self
            .world
            .nodes()
            .iter()
            .filter_map(|node| node.process.as_ref());
        processes
            .filter(|process| {
                process
                    .joining_since
                    .is_some_and(|since| now.since(since) < JOIN_TIMEOUT)
            })
            .count()
    }
}
