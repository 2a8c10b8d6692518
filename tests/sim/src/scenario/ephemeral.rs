//! The scenario `ephemeral`: hosts with one name and one ephemeral token follow each other.
//!
//! Each crashes, and a run waits for it. It then returns, is replaced, or is forgotten. In half of
//! the rounds, the leader crashes meanwhile.

use std::time::Duration;

use hivemind_core::ids::Digest256;
use hivemind_core::keys::Keys as _;
use hivemind_core::machine::HaltReason;
use hivemind_core::regions::RunCommand;
use hivemind_core::wire::access::{
    Enrollment, Label, NodePermissions, RolePermissions, SignedEnrollment,
};
use hivemind_core::wire::command::Refusal;
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::run::RunSpec;

use super::{ScenarioRun, node_name};
use crate::checkers::{EphemeralHostChecker, Invariant, Violation, is_admitted};
use crate::network::Slot;
use crate::node::NodeKind;
use crate::roles;
use crate::sim_keys::SimKeys;
use crate::world::World;

const NAME: &str = "spot";
const FORGET_AFTER: Duration = Duration::from_secs(45);
/// The interval of checks and of retries.
const INTERVAL: Duration = Duration::from_millis(250);
/// The time limit of each step. A new leader counts [`FORGET_AFTER`] again.
const STEP_LIMIT: Duration = Duration::from_mins(3);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    Replaced,
    Forgotten,
    Returns,
}

impl ScenarioRun<'_> {
    pub(super) fn run_ephemeral_hosts(&mut self) -> Result<(), Violation> {
        const FATES: [Fate; 3] = [Fate::Replaced, Fate::Forgotten, Fate::Returns];
        self.world.set_measuring(false);
        let mut host = self.start_ephemeral_host(None)?;
        let begin = self.world.now();
        let mut rounds = 0;
        while !self.has_enough_rounds(begin, rounds, FATES.len() as u32) {
            host = self.crash_ephemeral_host(
                host,
                FATES[rounds as usize % FATES.len()],
                rounds.into(),
            )?;
            rounds += 1;
        }
        Ok(())
    }

    /// Returns the host that has the name afterwards.
    fn crash_ephemeral_host(
        &mut self,
        host: Slot,
        fate: Fate,
        nonce: u128,
    ) -> Result<Slot, Violation> {
        self.wait_until_healthy()?;
        self.world.kill(host);
        let mut checker = EphemeralHostChecker::new(&self.world, host, FORGET_AFTER, nonce);
        self.send_run_to_ephemeral_host(nonce)?;
        let pause = self.millis(0, 12_000);
        self.run_for(pause)?;
        if let Some(leader) = self.world.leader()
            && self.rng.below(2) == 0
        {
            self.world.kill(leader);
            self.world.start(leader)?;
        }
        if fate == Fate::Returns {
            self.world.start(host)?;
            let has_started =
                |world: &World| world.run_checker().must_remember(nonce, &node_name(NAME));
            self.repeat_until("the host starts its run", has_started, |world| {
                checker.check(world)
            })?;
            return Ok(host);
        }
        if fate == Fate::Forgotten {
            let key = self.world.node(host).key();
            self.repeat_until(
                "the host is forgotten",
                |world| !is_admitted(world, &key),
                |world| checker.check(world),
            )?;
        }
        let successor = self.start_ephemeral_host(Some(&mut checker))?;
        let has_ended = |world: &World| {
            world
                .run_checker()
                .run(nonce)
                .is_some_and(|run| run.summary().has_ended())
        };
        self.repeat_until("the run of the gone host ends", has_ended, |world| {
            checker.check(world)
        })?;
        self.world.start(host)?;
        let is_refused = |world: &World| {
            world.node(host).halt_reason == Some(HaltReason::Refused(Refusal::NotEnrolled))
        };
        self.repeat_until("the gone host is refused", is_refused, |world| {
            checker.check(world)
        })?;
        Ok(successor)
    }

    /// Adds a host that asks for the name until it gets it. The token has a single use, which each
    /// host must get from its predecessor.
    fn start_ephemeral_host(
        &mut self,
        mut predecessor: Option<&mut EphemeralHostChecker>,
    ) -> Result<Slot, Violation> {
        let slot = self.world.add(
            node_name(NAME),
            NodeKind::Host,
            roles::host_sections(self.next_host, 0),
        );
        self.next_host += 1;
        let host = self.world.node(slot);
        let key = host.key();
        let token = SimKeys::new(self.options.seed, u64::MAX - 2);
        let enrollment = Enrollment {
            cluster: self
                .world
                .cluster_state()
                .expect("the cluster has formed")
                .cluster(),
            token: token.public(),
            key,
            name: host.name.clone(),
            roles: host
                .roles()
                .iter()
                .map(|role| role.spec().clone())
                .collect(),
            voter: false,
            channel: Digest256::default(),
        };
        let create = ControlOperation::CreateEphemeralToken {
            id: token.public(),
            label: Label::new(NAME).expect("a short text"),
            permissions: NodePermissions {
                roles: enrollment.roles.iter().map(RolePermissions::from).collect(),
                ..Default::default()
            },
            ttl: Duration::from_hours(24),
            uses: 1,
            forget_after: FORGET_AFTER,
        };
        let enroll =
            ControlOperation::Enroll(SignedEnrollment::new(enrollment, &token, &*host.keys).into());
        let ask = |world: &mut World| {
            let voter = world.leader().unwrap_or(Slot(0));
            match &mut predecessor {
                Some(checker) => checker.check(world)?,
                None => world.propose(voter, create.clone()).map(drop)?,
            }
            world.propose(voter, enroll.clone()).map(drop)
        };
        self.repeat_until(
            "a new host gets the name",
            |world| is_admitted(world, &key),
            ask,
        )?;
        self.world.start(slot)?;
        Ok(slot)
    }

    fn send_run_to_ephemeral_host(&mut self, nonce: u128) -> Result<(), Violation> {
        let targets = vec![node_name(NAME)];
        let mut spec = RunSpec::program(["100".to_owned()]);
        // Its expiry must not hide that the cluster fails to cancel it.
        spec.expires_ms = 3_600_000;
        let run = self.world.sign_run(nonce, spec, &targets);
        let command = RunCommand::Send {
            run,
            targets,
            author: "sender".into(),
            credential: None,
        };
        let send = |world: &mut World| {
            world
                .change_runs(world.leader().unwrap_or(Slot(0)), command.clone(), None)
                .map(drop)
        };
        self.repeat_until(
            "the run is accepted",
            |world| world.run_checker().run(nonce).is_some(),
            send,
        )
    }

    fn repeat_until(
        &mut self,
        goal: &str,
        is_reached: impl Fn(&World) -> bool,
        mut step: impl FnMut(&mut World) -> Result<(), Violation>,
    ) -> Result<(), Violation> {
        let end = self.world.now() + STEP_LIMIT;
        while self.world.now() < end {
            step(&mut self.world)?;
            if is_reached(&self.world) {
                return Ok(());
            }
            self.wait_until(INTERVAL, &is_reached)?;
        }
        Err(self
            .world
            .context(self.world.last_active())
            .violation(Invariant::L1, format!("it takes too long until {goal}")))
    }
}
