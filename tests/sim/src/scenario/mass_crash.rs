//! The scenario `mass-crash`: most nodes crash at once, but no voter. Then an event is committed,
//! and the others must learn of it.

use std::time::Duration;

use super::ScenarioRun;
use crate::checkers::Violation;
use crate::latency_samples::LatencyMetric;
use crate::node::NodeKind;

/// The percentage that crashes, and how many in a thousand of the others must learn of the event.
const ROUNDS: [(usize, usize, LatencyMetric); 3] = [
    (50, 999, LatencyMetric::AppliedAfterMassCrash),
    (80, 990, LatencyMetric::AppliedAfter80PercentCrash),
    (90, 950, LatencyMetric::AppliedAfter90PercentCrash),
];
/// After the first round, the nodes stay down until the others have noticed it.
const DOWN_TIME: Duration = Duration::from_secs(20);

impl ScenarioRun<'_> {
    pub(super) fn run_mass_crashes(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        for (round, (percent, per_mille, metric)) in (0..).zip(ROUNDS.into_iter().cycle()) {
            if self.has_enough_rounds(begin, round, ROUNDS.len() as u32) {
                break;
            }
            let others = self.slots(|node| node.process.is_some() && node.kind != NodeKind::Voter);
            let crashed = self.rng.sample(&others, others.len() * percent / 100);
            crashed.iter().for_each(|slot| self.world.kill(*slot));
            let since = self.world.now();
            let index = self.commit_event()?;
            self.wait_until_applied(index, per_mille)?;
            self.world.add_sample(metric, self.world.now().since(since));
            if round > 0 {
                self.run_for((since + DOWN_TIME).since(self.world.now()))?;
            }
            for slot in crashed {
                self.world.start(slot)?;
                self.world.run_for(super::START_INTERVAL)?;
            }
            self.wait_until_healthy()?;
            self.run_for(super::SETTLE_TIME)?;
        }
        Ok(())
    }
}
