//! The scenario `leader-crash`: the leader crashes again and again. At the same moment, a client
//! sends a proposal or a read to another voter, or to a member that does not vote. The run measures
//! how long the client waits.

use std::time::Duration;

use hivemind_core::machine::Reply;
use hivemind_core::wire::command::Outcome;

use super::ScenarioRun;
use crate::checkers::{Invariant, Violation};
use crate::latency_samples::LatencyMetric;
use crate::network::Slot;

impl ScenarioRun<'_> {
    pub(super) fn run_leader_crashes(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        while !self.is_load_finished(begin) {
            self.wait_until_healthy()?;
            let pause = self.rng.duration_below(Duration::from_secs(2));
            self.run_for(pause)?;
            let Some(leader) = self.world.leader() else {
                continue;
            };
            self.world.kill(leader);
            self.measure_first_answer(leader)?;
            let pause = self.rng.duration_below(Duration::from_secs(1));
            self.run_for(pause)?;
            self.world.start(leader)?;
        }
        Ok(())
    }

    fn measure_first_answer(&mut self, leader: Slot) -> Result<(), Violation> {
        let cluster_state = self.world.cluster_state();
        let votes = |slot: Slot| {
            self.world
                .node(slot)
                .id()
                .zip(cluster_state)
                .is_some_and(|(id, state)| state.is_voter(id))
        };
        let (voters, others): (Vec<Slot>, Vec<Slot>) = self
            .slots(|node| node.process.is_some())
            .into_iter()
            .partition(|slot| votes(*slot));
        let is_voter = self.rng.below(2) == 0;
        let Some(&slot) = self
            .rng
            .sample(if is_voter { &voters } else { &others }, 1)
            .first()
        else {
            return Ok(());
        };
        let is_read = self.rng.below(2) == 0;
        let sent_at = self.world.now();
        let request = if is_read {
            self.world.read(slot)?
        } else {
            self.world.renew_own_addresses(slot)?
        };
        let Some(request) = request else {
            return Ok(());
        };
        let limit = self.world.bounds().takeover() + self.world.bounds().response();
        self.wait_until(limit, |world| !world.is_pending(request))?;
        let reply = self.world.take_reply(request);
        if !matches!(
            reply,
            Some(Reply::Readable { .. } | Reply::Proposed(Outcome::Committed { .. }))
        ) {
            let details =
                format!("the first request after the crash of {leader:?} was answered {reply:?}");
            return Err(self.world.context(slot).violation(Invariant::L3, details));
        }
        let metric = if is_voter {
            LatencyMetric::VoterAnsweredAfterLeaderCrash
        } else {
            LatencyMetric::MemberAnsweredAfterLeaderCrash
        };
        self.world
            .add_sample(metric, self.world.now().since(sent_at));
        Ok(())
    }
}
