//! The scenario `large-run`: one command for all nodes. Measures how fast all have taken it, and
//! how many messages the leader sends meanwhile.

use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::regions::{RunCommand, RunSummary};
use hivemind_core::wire::run::RunSpec;

use super::ScenarioRun;
use crate::checkers::{Invariant, Violation};
use crate::latency_samples::LatencyMetric;
use crate::network::Slot;
use crate::world::World;

/// The number of runs, if no duration is given.
const DEFAULT_RUNS: u32 = 3;
const STEP: Duration = Duration::from_millis(2);
const LIMIT: Duration = Duration::from_secs(60);

impl ScenarioRun<'_> {
    pub(super) fn run_large_runs(&mut self) -> Result<(), Violation> {
        let has_voters = |world: &World| {
            world.region_voters().map(|(voters, _)| voters) == world.wanted_region_voters()
        };
        self.wait_until(LIMIT, has_voters)?;
        let begin = self.world.now();
        let mut runs = 0;
        let targets: Vec<NodeName> = self
            .world
            .nodes()
            .iter()
            .map(|node| node.name.clone())
            .collect();
        while !self.has_enough_rounds(begin, runs, DEFAULT_RUNS) {
            runs += 1;
            self.run_for(Duration::from_secs(1))?;
            let leader = self.world.region_leader().unwrap_or(Slot(0));
            let start = self.world.now();
            let sent_before = self.world.node(leader).sent_messages;
            let run = self
                .world
                .sign_run(runs.into(), RunSpec::program(["1"]), &targets);
            self.world.change_runs(
                Slot(0),
                RunCommand::Send {
                    run,
                    targets: targets.clone(),
                    author: "sender".into(),
                    credential: None,
                },
                None,
            )?;
            self.wait_for_run(runs.into(), |run| {
                run.active + run.succeeded + run.failed == run.targets
            })?;
            self.world
                .add_sample(LatencyMetric::RunTaken, self.world.now().since(start));
            self.run_messages = self
                .run_messages
                .max(self.world.node(leader).sent_messages - sent_before);
            self.wait_for_run(runs.into(), RunSummary::has_ended)?;
            self.world
                .add_sample(LatencyMetric::RunEnded, self.world.now().since(start));
        }
        Ok(())
    }

    fn wait_for_run(
        &mut self,
        nonce: u128,
        is_reached: impl Fn(&RunSummary) -> bool,
    ) -> Result<(), Violation> {
        let end = self.world.now() + LIMIT;
        while !self
            .world
            .run_checker()
            .run(nonce)
            .is_some_and(|run| is_reached(run.summary()))
        {
            if self.world.now() >= end {
                return Err(self
                    .world
                    .context(Slot(0))
                    .violation(Invariant::L1, "a run does not reach all its targets"));
            }
            self.run_for(STEP)?;
        }
        Ok(())
    }
}
