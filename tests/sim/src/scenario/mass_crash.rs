//! The scenario `mass-crash`: half of the nodes crash at once, but no voter. Then an event is committed, and the others
//! must learn of it.

use std::time::Duration;

use hivemind_core::wire::command::Command;

use super::{POLL_INTERVAL, ScenarioRun};
use crate::checkers::{Invariant, Violation};
use crate::convergence::CONVERGENCE_TIMEOUT;
use crate::latency_samples::LatencyMetric;
use crate::network::Slot;
use crate::node::{NodeKind, SimNode};

/// Number of mass crashes, if no duration is given.
const DEFAULT_ROUNDS: u32 = 3;
/// Share of the remaining nodes that must learn of the event, in parts per thousand.
const REQUIRED_PER_MILLE: usize = 999;

impl ScenarioRun<'_> {
    pub(super) fn run_mass_crashes(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, DEFAULT_ROUNDS) {
            rounds += 1;
            self.crash_half()?;
        }
        Ok(())
    }

    fn crash_half(&mut self) -> Result<(), Violation> {
        let others: Vec<Slot> = self.world.nodes().iter().filter(|node| is_running_non_voter(node)).map(|node| node.slot).collect();
        let crashed = self.rng.sample(&others, others.len() / 2);
        crashed.iter().for_each(|slot| self.world.kill(*slot));
        let since = self.world.now();
        let Some(host) = self.random_host().filter(|host| !crashed.contains(host)) else { return Ok(()) };
        let node = self.world.node(host).id().expect("a member has an id");
        let last = self.world.last_committed();
        self.world.propose(host, Command::AnnounceRestart { node, grace: Duration::from_secs(1) })?;
        let is_known = self.wait_until(CONVERGENCE_TIMEOUT, |world| {
            let live: Vec<&SimNode> = world.nodes().iter().filter(|node| node.process.is_some()).collect();
            let informed = live.iter().filter(|node| node.view().is_some_and(|view| view.cluster_state.position().index > last)).count();
            informed * 1_000 >= live.len() * REQUIRED_PER_MILLE
        })?;
        if !is_known {
            return Err(self
                .world
                .context(host)
                .violation(Invariant::L1, "half of the nodes crashed, and the others did not learn of the next event"));
        }
        let took = self.world.now().since(since);
        self.world.add_sample(LatencyMetric::AppliedAfterMassCrash, took);
        for slot in crashed {
            self.world.start(slot)?;
            self.world.run_for(super::START_INTERVAL)?;
        }
        self.run_for(POLL_INTERVAL)?;
        self.wait_until_healthy()
    }
}

fn is_running_non_voter(node: &SimNode) -> bool {
    node.process.is_some() && node.kind != NodeKind::Voter
}
