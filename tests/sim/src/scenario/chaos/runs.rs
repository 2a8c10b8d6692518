//! The scenario `runs`: operators send and cancel runs, and revoke credentials, under all faults of
//! a chaos run. A stolen voter tries to change, redirect and repeat commands.

use std::sync::Arc;
use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::regions::{Run, RunCommand};
use hivemind_core::wire::access::{Credential, CredentialId, Label, PresentedSecret};
use hivemind_core::wire::control_operation::ControlOperation;
use hivemind_core::wire::grants::Grants;
use hivemind_core::wire::run::{MethodName, Rollout, RunId, RunSpec, SignedRun, TargetState};
use hivemind_core::wire::run_order::{Order, Step};
use hivemind_core::wire::target_tree::TargetTree;
use hivemind_records::{Operation, TurnChange};

use super::{DEFAULT_DURATION, NextAction, is_running, is_running_voter};
use crate::checkers::{Invariant, Violation};
use crate::network::Slot;
use crate::node::{NodeKind, SimNode};
use crate::scenario::ScenarioRun;
use crate::world::World;

/// The longest time that a command takes, and after which a run expires, in milliseconds.
const LONGEST_COMMAND_MS: u64 = 3_000;
const LONGEST_EXPIRY_MS: u64 = 30_000;
/// Operators act at this interval.
const INTERVAL: Duration = Duration::from_millis(150);
/// After the last expiry, the commands that were taken before end within this time.
const END_LIMIT: Duration = Duration::from_secs(20);
const SENDER: &str = "sender";

/// What the operators remember.
#[derive(Default)]
struct Operators {
    nonce: u128,
    /// The id of the credential with which they send runs. The earlier ones are revoked.
    credential: u64,
    /// The credentials whose revocation not all voters have applied yet.
    revoking: Vec<CredentialId>,
}

impl ScenarioRun<'_> {
    pub(in crate::scenario) fn run_runs(&mut self) -> Result<(), Violation> {
        let begin = self.world.now();
        let rates = self.world.profile().rates;
        let mut operators = Operators::default();
        self.world.set_measuring(false);
        while self.world.now().since(begin) < self.options.duration.unwrap_or(DEFAULT_DURATION) {
            let (next, mut pause) = self.draw_next(&rates);
            while !pause.is_zero() {
                self.run_for(pause.min(INTERVAL))?;
                pause = pause.saturating_sub(INTERVAL);
                self.operate(&mut operators)?;
            }
            self.end_expired_faults();
            match next {
                NextAction::Fault(fault) => self.inject_fault(fault)?,
                NextAction::Activity(activity) => self.perform(activity)?,
            }
        }
        self.end_faults()?;
        self.wait_until_healthy()?;
        // Each change of the leader has moved the expiry of the runs that were open.
        if self.wait_until(
            self.world.now().since(begin) + Duration::from_millis(LONGEST_EXPIRY_MS) + END_LIMIT,
            |world| find_open_target(world).is_none(),
        )? {
            return Ok(());
        }
        Err(self.world.context(self.world.last_active()).violation(
            Invariant::L1,
            find_open_target(&self.world).unwrap_or_default(),
        ))
    }

    fn operate(&mut self, operators: &mut Operators) -> Result<(), Violation> {
        let has_applied = |node: &SimNode, id: &CredentialId| {
            let state = node
                .view()
                .map(|view| &view.cluster_state)
                .filter(|state| state.position().index == self.world.last_committed());
            state.is_some_and(|state| !state.credentials().contains_key(id))
        };
        let is_confirmed = |id: &mut CredentialId| {
            self.world
                .nodes()
                .iter()
                .all(|node| node.kind != NodeKind::Voter || has_applied(node, id))
        };
        for id in operators
            .revoking
            .extract_if(.., is_confirmed)
            .collect::<Vec<_>>()
        {
            self.world.run_checker_mut().credential_revoked(id);
        }
        let Some(voter) = self.random_slots(1, is_running_voter).pop() else {
            return Ok(());
        };
        let runs: Vec<&Run> = self.world.run_checker().runs().collect();
        let recent = self
            .rng
            .sample(&runs[runs.len().saturating_sub(10)..], 1)
            .pop()
            .cloned();
        let id = CredentialId(operators.credential);
        let secret = format!("secret {}", operators.credential);
        let has_credential = self
            .world
            .cluster_state()
            .is_some_and(|state| state.credentials().contains_key(&id));
        match (self.rng.below(24), recent) {
            (0, _) if has_credential => {
                operators.credential += 1;
                operators.revoking.push(id);
                self.world
                    .propose(voter, ControlOperation::RevokeCredential { id })
                    .map(drop)
            }
            (0..4, _) if !has_credential => {
                let label = Label::new(SENDER).expect("a short text");
                let hash = PresentedSecret::from(secret.as_str()).hash();
                let credential = Credential {
                    label,
                    hash,
                    right: None,
                    grants: Grants::everything(),
                };
                self.world
                    .propose(voter, ControlOperation::CreateCredential { id, credential })
                    .map(drop)
            }
            (4, Some(run)) => self
                .world
                .change_runs(
                    voter,
                    RunCommand::Cancel {
                        id: run.summary().id,
                        author: SENDER.into(),
                        is_forced: false,
                    },
                    None,
                )
                .map(drop),
            (5..9, Some(run)) => self.forge_order(&run),
            (9..16, _) => {
                operators.nonce += 1;
                let hosts = self.random_slots(self.world.nodes().len() as u64, |_| true);
                let targets: Vec<NodeName> = hosts
                    .into_iter()
                    .map(|slot| self.world.node(slot).name.clone())
                    .collect();
                let mut spec = self.random_spec();
                spec.rollout = rollout_of(operators.nonce);
                let run = self.world.sign_run(operators.nonce, spec, &targets);
                let credential = (has_credential && self.rng.below(2) == 0).then_some(id);
                let through = match self.random_slots(1, is_running).pop() {
                    Some(slot) if credential.is_some() => slot,
                    _ => voter,
                };
                let command = RunCommand::Send {
                    run,
                    targets,
                    author: SENDER.into(),
                    credential,
                };
                // A tool that gets no response sends its run again.
                for _ in 0..=self.rng.below(2) {
                    self.world.change_runs(
                        through,
                        command.clone(),
                        credential.map(|_| secret.as_str()),
                    )?;
                }
                Ok(())
            }
            (16..22, _) => self.change_random_turn(voter),
            _ => Ok(()),
        }
    }

    /// Pauses, continues, marks or fails a turn that has begun.
    fn change_random_turn(&mut self, voter: Slot) -> Result<(), Violation> {
        let mut turns = Vec::new();
        for run in self.world.run_checker().runs() {
            let summary = run.summary();
            if summary.spec().rollout.is_none() || summary.has_ended() {
                continue;
            }
            for (host, target) in run.targets() {
                if target.state != TargetState::Waiting {
                    turns.push((summary.id, host.clone()));
                }
            }
        }
        let Some((id, host)) = self.rng.sample(&turns, 1).pop() else {
            return Ok(());
        };
        let own = self.world.slot_of_name(&host).unwrap_or(voter);
        let (sender, change) = match self.rng.below(8) {
            0 => (voter, TurnChange::MarkAbsent),
            1 => {
                let reason = "the release has crashed".to_owned();
                (own, TurnChange::Fail { reason })
            }
            2..5 => (own, TurnChange::Pause),
            _ => (own, TurnChange::Continue),
        };
        let operation = Operation::ChangeTurn { id, host, change };
        self.world
            .propose_operation(sender, &operation, None)
            .map(drop)
    }

    fn random_spec(&mut self) -> RunSpec {
        let mut spec = RunSpec::program([self.rng.below(LONGEST_COMMAND_MS).to_string()]);
        let mut sometimes = |max| {
            if self.rng.below(3) == 0 {
                1 + self.rng.below(max)
            } else {
                0
            }
        };
        spec.at_once = sometimes(6) as u32;
        spec.stop_after = sometimes(3) as u32;
        spec.retries = sometimes(2) as u8;
        spec.domain =
            MethodName::new(&format!("domain{}", self.rng.below(12))).expect("a valid name");
        spec.expires_ms = 1 + self.rng.below(LONGEST_EXPIRY_MS);
        spec
    }

    /// Sends a host a changed run, one for another host, or one that it has started before.
    fn forge_order(&mut self, run: &Run) -> Result<(), Violation> {
        let Some(slot) = self.random_slots(1, is_running).pop() else {
            return Ok(());
        };
        let host = self.world.node(slot).name.clone();
        let signed = &run.summary().signed;
        let tree = TargetTree::new(run.targets().keys().cloned());
        let mut forged = SignedRun::clone(signed);
        let proof = match tree.proof(&host) {
            None => run
                .targets()
                .keys()
                .next()
                .and_then(|other| tree.proof(other))
                .unwrap_or_default(),
            Some(proof)
                if self
                    .world
                    .run_checker()
                    .must_remember(signed.request.nonce, &host)
                    && signed.request.spec.retries == 0 =>
            {
                proof
            }
            Some(proof) => {
                forged.request.nonce += 1 << 64;
                forged.request.spec.arguments.push("forged".to_owned());
                proof
            }
        };
        let id = RunId(run.summary().id.0 + self.rng.below(2));
        self.world.forge_order(
            slot,
            Order {
                id,
                run: Arc::new(forged),
                proof,
                step: Step::Offer,
            },
        )
    }
}

/// A quarter of the runs are rollouts of two services, replacements and reboots.
fn rollout_of(nonce: u128) -> Option<Rollout> {
    let mut rollout = match nonce % 16 {
        1 | 5 => Rollout::new("web"),
        9 => Rollout::new("db"),
        13 => Rollout::reboot(),
        _ => return None,
    };
    rollout.replaces = nonce % 16 == 5;
    Some(rollout)
}

/// Describes a target that runs, and has not ended.
fn find_open_target(world: &World) -> Option<String> {
    let mut open = world
        .run_checker()
        .runs()
        .filter(|run| !run.summary().has_ended())
        .flat_map(|run| {
            let open = run
                .targets()
                .iter()
                .filter(|(_, target)| target.state.result().is_none());
            open.map(move |(host, target)| (run.summary().id, host, &target.state))
        });
    let (id, host, state) = open.find(|(_, host, _)| {
        world
            .slot_of_name(host)
            .is_some_and(|slot| world.is_member(slot) && is_running(world.node(slot)))
    })?;
    Some(format!("run {id} stays {state:?} on {host}"))
}
