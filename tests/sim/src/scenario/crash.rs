//! The scenario `crash`: hosts crash one after another, and restart after they have disappeared
//! from the cluster.

use std::time::Duration;

use super::ScenarioRun;
use crate::checkers::{Invariant, Violation};
use crate::convergence::CONVERGENCE_TIMEOUT;
use crate::fault_profile::FaultLevel;
use crate::latency_samples::LatencyMetric;
use crate::network::Slot;
use crate::world::World;

/// With faults, before one in this many measured crashes, another process crashes and restarts at
/// once.
const EXTRA_CRASH_INTERVAL: u64 = 8;

impl ScenarioRun<'_> {
    pub(super) fn run_crashes(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        let mut round = 0;
        while !self.is_load_finished(begin) {
            round += 1;
            if self.options.faults != FaultLevel::None && round % EXTRA_CRASH_INTERVAL == 0 {
                self.crash_any_process()?;
            }
            self.measured_crash()?;
        }
        Ok(())
    }

    fn measured_crash(&mut self) -> Result<(), Violation> {
        self.wait_until_healthy()?;
        let pause = self.rng.duration_below(Duration::from_secs(2));
        self.run_for(pause)?;
        let Some(host) = self.random_host() else {
            return Ok(());
        };
        self.kill_and_wait_for_removal(host)?;
        let pause = self.rng.duration_below(Duration::from_secs(1));
        self.run_for(pause)?;
        self.world.start(host)
    }

    /// Kills a host, and measures how long its name stays in DNS.
    pub(super) fn kill_and_wait_for_removal(&mut self, host: Slot) -> Result<(), Violation> {
        self.world.kill(host);
        let name = self.world.node(host).name.clone();
        self.world.measure_removal_from_dns(&name, self.world.now());
        let is_removed = |world: &World| {
            world
                .convergence()
                .in_progress(LatencyMetric::RemovedFromDns)
                == 0
                && world.node(host).crashed_at.is_none()
        };
        if !self.wait_until(CONVERGENCE_TIMEOUT, is_removed)? {
            return Err(self.world.context(host).violation(
                Invariant::L2,
                "it crashed, but its removal was not committed",
            ));
        }
        Ok(())
    }

    /// Any process, voters included, crashes and restarts before or just after its removal.
    fn crash_any_process(&mut self) -> Result<(), Violation> {
        let running: Vec<Slot> = self
            .world
            .nodes()
            .iter()
            .filter(|node| node.process.is_some())
            .map(|node| node.slot)
            .collect();
        let Some(&slot) = self.rng.sample(&running, 1).first() else {
            return Ok(());
        };
        self.world.kill(slot);
        let pause = self.rng.duration_below(Duration::from_secs(6));
        self.run_for(pause)?;
        self.world.start(slot)?;
        self.wait_until_healthy()
    }
}
