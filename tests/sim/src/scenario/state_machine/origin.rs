//! The ways in which a state machine gets hosts of its own.

use std::time::Duration;

use hivemind_core::cluster_state::ClusterState;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::feature;

use crate::checkers::Violation;
use crate::node::NodeKind;
use crate::program::Program;
use crate::roles::region_name;
use crate::scenario::{ScenarioRun, node_name};
use crate::world::World;

/// The first of them has the role, but runs the daemon. So one host is spare.
const HOSTS: u32 = 5;
const VOTERS: u8 = 3;
/// An operator retries a command this often, with this pause.
const ATTEMPTS: u32 = 30;
const ATTEMPT_TIME: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Origin {
    /// An operator creates it in a cluster of daemons.
    Created,
    /// Applications with version 0.1.2 or older have founded the cluster, so the state machine has no entry
    /// at first.
    Adopted,
    /// Applications have founded the cluster.
    Founded,
}

impl ScenarioRun<'_> {
    fn origin(&self) -> Origin {
        [Origin::Created, Origin::Adopted, Origin::Founded][(self.options.seed % 3) as usize]
    }

    pub(in crate::scenario) fn add_nodes_with_programs(&mut self) {
        self.add_nodes();
        let origin = self.origin();
        if origin == Origin::Created {
            return;
        }
        for slot in self.slots(|node| node.kind == NodeKind::Voter) {
            self.world.set_program(slot, Some(Program::First));
            if origin == Origin::Adopted {
                let missing: &[&str] = if self.options.seed.is_multiple_of(2) {
                    &feature::GATED
                } else {
                    &[feature::V0_1_3, feature::V0_1_4, feature::V0_1_5]
                };
                self.world.set_missing_features(slot, missing);
            }
        }
    }

    /// Afterwards, no voter of the cluster runs the application.
    pub(super) fn begin_state_machine(&mut self) -> Result<(), Violation> {
        match self.origin() {
            Origin::Created => {
                self.add_program_hosts()?;
                let creation = ControlOperation::CreateStateMachine {
                    name: region_name(),
                    voters: VOTERS,
                };
                self.propose_until(&creation, |state| state.region(&region_name()).is_some())?;
                return self.check_journals();
            }
            Origin::Adopted => self.upgrade_cluster()?,
            Origin::Founded => {}
        }
        self.check_journals()?;
        if self.rng.below(3) == 0 {
            self.recover_cluster()?;
        }
        self.add_program_hosts()?;
        for slot in self.slots(|node| node.kind == NodeKind::Voter) {
            self.stop_in_order(slot)?;
            self.restart_with(slot, None)?;
            self.wait_for_replacement(slot)?;
        }
        Ok(())
    }

    fn add_program_hosts(&mut self) -> Result<(), Violation> {
        for number in 1..=HOSTS {
            let host = self.world.add(
                node_name(&format!("eu{number}")),
                NodeKind::RegionHost,
                Vec::new(),
            );
            self.world
                .set_program(host, (number > 1).then_some(Program::First));
            self.world.start(host)?;
        }
        self.wait_until_healthy()
    }

    /// All voters crash, so that their logs end differently, and start with this version. Some of
    /// them crash or are partitioned around the gate, and while they adopt the state machine.
    fn upgrade_cluster(&mut self) -> Result<(), Violation> {
        let voters = self.voters();
        self.run_with_delays(Duration::from_secs(3))?;
        for &slot in &voters {
            self.run_for_millis(0, 50)?;
            self.world.kill(slot);
            self.world.set_missing_features(slot, &[]);
        }
        self.start_stopped_nodes()?;
        self.run_for_millis(0, 4_000)?;
        for _ in 0..self.rng.below(8) {
            self.run_for_millis(0, 400)?;
            let slot = self.rng.sample(&voters, 1)[0];
            match self.rng.below(4) {
                0 => self.world.isolate(slot),
                1 => self.world.kill(slot),
                _ => self.restart_with(slot, Some(Program::First))?,
            }
        }
        self.run_for_millis(0, 5_000)?;
        self.world.heal();
        self.start_stopped_nodes()?;
        let has_passed = |world: &World| {
            world
                .cluster_state()
                .is_some_and(ClusterState::has_passed_gate)
        };
        if !self.wait_until(ATTEMPT_TIME * ATTEMPTS, has_passed)? {
            return Err(self.lost_region("the cluster does not pass the gate"));
        }
        self.wait_until_healthy()
    }

    fn propose_until(
        &mut self,
        operation: &ControlOperation,
        is_done: impl Fn(&ClusterState) -> bool,
    ) -> Result<(), Violation> {
        for _ in 0..ATTEMPTS {
            if let Some(leader) = self.world.leader() {
                self.world.propose(leader, operation.clone())?;
            }
            if self.wait_until(ATTEMPT_TIME, |world: &World| {
                world.cluster_state().is_some_and(&is_done)
            })? {
                return Ok(());
            }
        }
        Err(self.lost_region(&format!("the cluster does not accept {operation:?}")))
    }
}
