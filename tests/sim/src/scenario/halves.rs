//! The scenario `halves`: random halves of the nodes cannot reach each other. Afterwards, all must
//! return automatically.

use std::time::Duration;

use super::ScenarioRun;
use crate::checkers::Violation;
use crate::latency_samples::LatencyMetric;
use crate::network::Slot;
use crate::world::CutDirection;

const DEFAULT_LENGTH: Duration = Duration::from_secs(30 * 60);

impl ScenarioRun<'_> {
    pub(super) fn run_halves(&mut self) -> Result<(), Violation> {
        // Events cannot reach all nodes meanwhile.
        self.world.set_measuring(false);
        let (one, other): (Vec<Slot>, Vec<Slot>) = self
            .slots(|_| true)
            .into_iter()
            .partition(|_| self.rng.below(2) == 0);
        self.world.cut_links(&one, &other, CutDirection::TwoWay);
        self.run_for(self.options.duration.unwrap_or(DEFAULT_LENGTH))?;
        self.world.heal();
        self.measure_until_healthy(LatencyMetric::Healthy, self.world.now())
    }
}
