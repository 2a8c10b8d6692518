//! The scenario `join`: nodes join and leave again, one after another.

use std::time::Duration;

use super::{ScenarioRun, node_name};
use crate::checkers::{Invariant, Violation};
use crate::convergence::CONVERGENCE_TIMEOUT;
use crate::latency_samples::LatencyMetric;
use crate::node::NodeKind;

/// One in this many joining nodes is a subscriber, which must fetch all configs.
const SUBSCRIBER_ONE_IN: u64 = 4;

impl ScenarioRun<'_> {
    pub(super) fn run_joins(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        let mut round = 0;
        while !self.is_load_finished(begin) {
            round += 1;
            self.join_and_leave(round)?;
        }
        Ok(())
    }

    fn join_and_leave(&mut self, round: u64) -> Result<(), Violation> {
        let joiner = match round % SUBSCRIBER_ONE_IN {
            0 => self.world.add(
                node_name(&format!("late-dns{round}")),
                NodeKind::Subscriber,
                Vec::new(),
            ),
            _ => self.add_host(),
        };
        self.world.start(joiner)?;
        let has_joined = self.wait_until(CONVERGENCE_TIMEOUT, |world| {
            let process = world.node(joiner).process.as_ref();
            let is_caught_up = process.is_some_and(|process| {
                process.joining_since.is_none() && process.catching_up_since.is_none()
            });
            is_caught_up && world.convergence().in_progress(LatencyMetric::VisibleToAll) == 0
        })?;
        if !has_joined {
            return Err(self
                .world
                .context(joiner)
                .violation(Invariant::L1, "it did not join and catch up in time"));
        }
        let pause = self.rng.duration_below(Duration::from_millis(500));
        self.run_for(pause)?;
        for _ in 0..3 {
            self.leave(joiner)?;
            if self.wait_until(CONVERGENCE_TIMEOUT / 9, |world| {
                world.node(joiner).process.is_none()
            })? {
                return Ok(());
            }
        }
        Err(self.world.context(joiner).violation(
            Invariant::L1,
            "it asked to leave three times and is still a member",
        ))
    }
}
