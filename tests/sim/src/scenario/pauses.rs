//! The scenario `pauses`: voters, hosts of a region and holders of sessions pause for 1 to 60 s,
//! often together with the leader.
//!
//! The control plane has a spare voter, and in half of the runs the region has one too. Each node
//! has a session.

use std::time::Duration;

use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::timing::Timing;
use hivemind_records::{MemberTie, Operation, Session, SessionCommand, SessionId};

use super::ScenarioRun;
use crate::checkers::{Invariant, RegionRequest, ShortFaultChecker, Violation, session_ids};
use crate::network::Slot;
use crate::node::NodeKind;
use crate::roles::region_name;
use crate::world::World;

/// Three voters and a spare one.
pub(super) const VOTERS: u32 = 4;
/// Number of pauses, if no duration is given.
const DEFAULT_ROUNDS: u32 = 8;
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// The checks go on for this time after a pause.
const AFTERMATH: Duration = Duration::from_secs(6);
/// Under an undisturbed leader, a session ends or a vote moves at most this long after its time.
const MAX_DELAY: Duration = Duration::from_secs(15);

impl ScenarioRun<'_> {
    pub(super) fn run_pauses(&mut self) -> Result<(), Violation> {
        self.world.set_measuring(false);
        let has_spare = self.rng.below(2) == 0;
        self.create_region(3 + u32::from(has_spare))?;
        if self.rng.below(3) == 0 {
            let timing = Timing::new(
                self.millis(2_000, 6_000),
                self.millis(7_000, 20_000),
                self.millis(20_000, 45_000),
            );
            self.world.propose(
                self.world.leader().unwrap_or(Slot(0)),
                ControlOperation::SetTiming { timing },
            )?;
        }
        let begin = self.world.now();
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, DEFAULT_ROUNDS) {
            rounds += 1;
            self.wait_until_healthy()?;
            self.create_sessions()?;
            self.run_for(AFTERMATH)?;
            self.pause_and_check(has_spare)?;
        }
        Ok(())
    }

    /// Gives a session to each node that has none.
    fn create_sessions(&mut self) -> Result<(), Violation> {
        for slot in self.slots(|_| true) {
            let end = self.world.now() + self.world.bounds().leader();
            while !has_session(&self.world, slot) {
                if self.world.now() >= end {
                    return Err(self
                        .world
                        .context(slot)
                        .violation(Invariant::L1, "it gets no session"));
                }
                let tie = self
                    .world
                    .node(slot)
                    .view()
                    .map(|view| MemberTie::new(view.node, &view.cluster_state));
                let create = SessionCommand::Create(session_of(slot), Session::default(), tie);
                let request = RegionRequest::Change(Operation::Session {
                    command: create,
                    author: "simulated".into(),
                    owner: None,
                });
                self.world
                    .send_region_request(self.world.leader().unwrap_or(Slot(0)), request)?;
                self.wait_until(CHECK_INTERVAL, |world| has_session(world, slot))?;
            }
        }
        Ok(())
    }

    fn pause_and_check(&mut self, has_spare: bool) -> Result<(), Violation> {
        let kind = self
            .rng
            .sample(&[NodeKind::Voter, NodeKind::RegionHost, NodeKind::Host], 1)[0];
        let slot = self.random_slots(1, |node| node.kind == kind)[0];
        let longest = self.rng.sample(&[15_000, 30_000, 60_000], 1)[0];
        let length = self.millis(1_000, longest);
        let checker = ShortFaultChecker::new(&self.world, length);
        self.world.pause_process(slot, length);
        if self.rng.below(3) == 0 {
            let delay = self.rng.duration_below(length);
            self.run_checked(delay, &checker)?;
            // The pause of the leader is not longer, but may cover the return of the other node.
            if let Some(leader) = self.world.leader().filter(|leader| *leader != slot) {
                self.world
                    .pause_process(leader, self.rng.duration_below(length));
            }
            self.run_checked(length, &checker)?;
        } else {
            self.run_checked(length, &checker)?;
            self.check_consequences(slot, length, has_spare)?;
        }
        self.run_checked(AFTERMATH, &checker)
    }

    fn run_checked(
        &mut self,
        duration: Duration,
        checker: &ShortFaultChecker,
    ) -> Result<(), Violation> {
        let end = self.world.now() + duration;
        while self.world.now() < end {
            self.run_for(end.since(self.world.now()).min(CHECK_INTERVAL))?;
            checker.check(&self.world)?;
            let region = self
                .world
                .cluster_state()
                .and_then(|state| state.region(&region_name()));
            let voters = self
                .world
                .region_voters()
                .map_or(0, |(voters, _)| voters.len());
            if region.is_some_and(|(_, region)| voters < usize::from(region.size)) {
                return Err(self
                    .world
                    .context(self.world.last_active())
                    .violation(Invariant::S14, "a pause has shrunk the region"));
            }
        }
        Ok(())
    }

    /// At the end of a long pause, the session must have ended, and the vote must have moved.
    fn check_consequences(
        &self,
        slot: Slot,
        length: Duration,
        has_spare: bool,
    ) -> Result<(), Violation> {
        let Some((state, node)) = self.world.cluster_state().zip(self.world.node(slot).id()) else {
            return Ok(());
        };
        let timing = state
            .timing()
            .unwrap_or_else(|| Timing::of(self.settings()));
        if length > timing.release_after + MAX_DELAY && has_session(&self.world, slot) {
            return Err(self.world.context(slot).violation(
                Invariant::L2,
                format!("it has its session after a pause of {length:?}"),
            ));
        }
        let is_replaceable = state.is_voter(node)
            || (has_spare
                && state
                    .regions()
                    .values()
                    .any(|region| region.voters.contains(&node)));
        if length > timing.replace_after + MAX_DELAY && is_replaceable {
            return Err(self.world.context(slot).violation(
                Invariant::L4,
                format!("it has its vote after a pause of {length:?}"),
            ));
        }
        Ok(())
    }
}

fn session_of(slot: Slot) -> SessionId {
    SessionId((u128::from(slot.0) + 1).to_be_bytes())
}

fn has_session(world: &World, slot: Slot) -> bool {
    session_ids(world).contains(&session_of(slot).to_string())
}
