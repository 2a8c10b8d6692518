//! The scenarios `mass-start` and `mass-join`: many nodes start together, and none may be removed.

use std::time::Duration;

use super::ScenarioRun;
use crate::checkers::Violation;
use crate::latency_samples::LatencyMetric;

const JOIN_INTERVAL: Duration = Duration::from_millis(1);
/// A false alarm has removed a member after this time.
const AFTERMATH: Duration = Duration::from_secs(20);

impl ScenarioRun<'_> {
    pub(super) fn run_mass_start(&mut self) -> Result<(), Violation> {
        let all = self.slots(|_| true);
        all.iter().for_each(|slot| self.world.kill(*slot));
        self.run_for(Duration::from_secs(1))?;
        self.world.set_strict_evictions(true);
        all.into_iter()
            .try_for_each(|slot| self.world.start(slot))?;
        self.measure_until_healthy(LatencyMetric::Healthy, self.world.now())?;
        self.run_for(AFTERMATH)
    }

    pub(super) fn run_mass_join(&mut self) -> Result<(), Violation> {
        // A measurement for each event would cost more than the events.
        self.world.set_measuring(false);
        self.world.set_strict_evictions(true);
        let begin = self.world.now();
        while self.world.nodes().len() < self.options.nodes as usize {
            let host = self.add_host();
            self.world.start(host)?;
            self.run_for(JOIN_INTERVAL)?;
        }
        self.measure_until_healthy(LatencyMetric::Healthy, begin)?;
        self.run_for(AFTERMATH)
    }
}
