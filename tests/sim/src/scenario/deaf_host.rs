//! The scenario `deaf-host`: a host still sends, but receives nothing. It must disappear from DNS
//! as fast as a crashed one.

use std::time::Duration;

use super::ScenarioRun;
use crate::checkers::{Invariant, Violation};
use crate::convergence::CONVERGENCE_TIMEOUT;
use crate::latency_samples::LatencyMetric;
use crate::world::{CutDirection, World};

impl ScenarioRun<'_> {
    pub(super) fn run_deaf_hosts(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        while !self.is_load_finished(begin) {
            self.wait_until_healthy()?;
            let pause = self.rng.duration_below(Duration::from_secs(2));
            self.run_for(pause)?;
            let Some(host) = self.random_host() else {
                continue;
            };
            let others = self.slots(|node| node.slot != host);
            self.world.cut_links(&others, &[host], CutDirection::OneWay);
            self.world.count_partition();
            let name = self.world.node(host).name.clone();
            self.world.measure_removal_from_dns(&name, self.world.now());
            let is_removed = |world: &World| {
                world
                    .convergence()
                    .in_progress(LatencyMetric::RemovedFromDns)
                    == 0
            };
            if !self.wait_until(CONVERGENCE_TIMEOUT, is_removed)? {
                return Err(self.world.context(host).violation(
                    Invariant::L2,
                    "it receives nothing, but DNS still answers with it",
                ));
            }
            self.world.heal();
        }
        Ok(())
    }
}
