//! Checks S10 and S11 for runs: a command starts at most once on each target unless its run asks
//! otherwise, the state of each target is true and never goes back, and nothing new starts after
//! the credential of a run was revoked. The turns of rollouts do not overlap, replaced ones do not
//! wait, and a reboot never starts twice.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hivemind_core::ids::NodeName;
use hivemind_core::regions::{Run, RunTable};
use hivemind_core::wire::access::CredentialId;
use hivemind_core::wire::run::{End, RunSpec, SignedRun, TargetResult, TargetState};
use hivemind_core::wire::run_order::Order;
use hivemind_records::Rollouts;
use hivemind_types::{RolloutExt as _, is_continuation};

use super::{CheckContext, Invariant, Violation};

const FAILED_RELEASE: End = End::Done(124);

/// What really happened to a command on a host.
#[derive(Debug, Default)]
struct Execution {
    starts: u32,
    ends: Vec<End>,
}

/// The checker of S10, and of S11 for runs.
#[derive(Debug, Default)]
pub struct RunChecker {
    /// What senders have signed, with the targets, by nonce.
    signed: BTreeMap<u128, (Arc<SignedRun>, BTreeSet<NodeName>)>,
    /// The latest committed state of each run, by nonce.
    runs: BTreeMap<u128, Run>,
    version: u64,
    executions: BTreeMap<(u128, NodeName), Execution>,
    /// Hosts that have lost their journal, or got an old copy of it.
    forgetful: BTreeSet<NodeName>,
    /// The credentials whose revocation all voters have applied.
    revoked: BTreeSet<CredentialId>,
    /// The targets that were still waiting then.
    barred: BTreeSet<(u128, NodeName)>,
}

impl RunChecker {
    /// A sender has signed a run.
    pub fn run_signed(&mut self, run: Arc<SignedRun>, targets: &[NodeName]) {
        self.signed
            .insert(run.request.nonce, (run, targets.iter().cloned().collect()));
    }

    /// The latest committed state of all runs.
    pub fn runs(&self) -> impl Iterator<Item = &Run> {
        self.runs.values()
    }

    /// The latest committed state of the run with this nonce.
    pub fn run(&self, nonce: u128) -> Option<&Run> {
        self.runs.get(&nonce)
    }

    /// Whether a host has started a command, and must still know that.
    pub fn must_remember(&self, nonce: u128, host: &NodeName) -> bool {
        self.executions.contains_key(&(nonce, host.clone())) && !self.forgetful.contains(host)
    }

    /// A host has lost its journal, or got an old copy of it.
    pub fn disk_lost(&mut self, host: &NodeName) {
        self.forgetful.insert(host.clone());
    }

    /// All voters have applied the revocation of a credential.
    pub fn credential_revoked(&mut self, id: CredentialId) {
        self.revoked.insert(id);
        for (nonce, run) in self
            .runs
            .iter()
            .filter(|(_, run)| run.summary().credential == Some(id))
        {
            let waiting = run
                .targets()
                .iter()
                .filter(|(_, target)| target.state == TargetState::Waiting);
            self.barred
                .extend(waiting.map(|(host, _)| (*nonce, host.clone())));
        }
    }

    /// Checks the runs that a voter has applied.
    ///
    /// # Errors
    /// Checks S10 for the runs that a voter has applied.
    pub fn voter_applied(
        &mut self,
        at: CheckContext<'_>,
        table: &RunTable,
    ) -> Result<(), Violation> {
        if table.version() <= self.version {
            return Ok(());
        }
        self.version = table.version();
        if let Some(details) = find_conflicting_turns(table) {
            return Err(at.violation(Invariant::S10, details));
        }
        for run in table.runs() {
            let summary = run.summary();
            let nonce = run.summary().signed.request.nonce;
            let violation = |details: String| {
                Err(at.violation(Invariant::S10, format!("run {}: {details}", summary.id)))
            };
            let former = self.runs.get(&nonce);
            if former.is_some_and(|former| former.summary().id != summary.id) {
                return violation("it has two ids".to_owned());
            }
            let working = Rollouts::count_working_turns(run);
            if summary.spec().at_once > 0 && working > summary.spec().at_once {
                return violation(format!("{working} targets are active at once"));
            }
            if former.is_some_and(|former| former.version() == run.version()) {
                continue;
            }
            for (host, target) in run.targets() {
                let before = former.map_or(&TargetState::Waiting, |former| {
                    &former.targets()[host].state
                });
                let execution = || self.executions.get(&(nonce, host.clone()));
                if is_failed_release(summary.spec(), &target.state, execution()) {
                    continue;
                }
                if *before != target.state && before.rank() >= target.state.rank() {
                    return violation(format!("{host} went from {before:?} to {:?}", target.state));
                }
                if before.result().is_none()
                    && target
                        .state
                        .result()
                        .is_some_and(|result| !is_true(result, execution()))
                {
                    return violation(format!(
                        "{host} is {:?}, but its command had {:?}",
                        target.state,
                        execution()
                    ));
                }
            }
            if former.is_none()
                && summary
                    .credential
                    .is_some_and(|id| self.revoked.contains(&id))
            {
                self.barred
                    .extend(run.targets().keys().map(|host| (nonce, host.clone())));
            }
            self.runs.insert(nonce, run.clone());
        }
        Ok(())
    }

    /// Checks that the host `at` may start a command. `running` are its other commands.
    ///
    /// # Errors
    /// S10 or S11.
    pub fn command_started<'a>(
        &mut self,
        at: CheckContext<'_>,
        order: &Order,
        mut running: impl Iterator<Item = &'a Order>,
    ) -> Result<(), Violation> {
        let nonce = order.run.request.nonce;
        let spec = &order.run.request.spec;
        let violation = |invariant, details: &str| {
            Err(at.violation(invariant, format!("run {} started {details}", order.id)))
        };
        if !self
            .signed
            .get(&nonce)
            .is_some_and(|(run, targets)| *run == order.run && targets.contains(at.name))
        {
            return violation(Invariant::S10, "although no sender has signed that");
        }
        if is_continuation(order) {
            // This is the rest of a turn. Its own property test checks which commands it starts.
            return Ok(());
        }
        let execution = self.executions.entry((nonce, at.name.clone())).or_default();
        execution.starts += 1;
        let retries = if reboots(spec) { 0 } else { spec.retries };
        let may_repeat = retries > 0;
        if execution.starts > 1 + u32::from(retries)
            && !(may_repeat && self.forgetful.contains(at.name))
        {
            return violation(Invariant::S10, &format!("{} times", execution.starts));
        }
        if self.barred.contains(&(nonce, at.name.clone())) {
            return violation(Invariant::S11, "after its credential was revoked");
        }
        // A report of the first attempt may be on its way while a host repeats a command.
        match self
            .runs
            .get(&nonce)
            .map(|run| &run.targets()[at.name].state)
        {
            Some(TargetState::Taken { .. } | TargetState::Running) => {}
            Some(TargetState::Ended(_)) if may_repeat => return Ok(()),
            state => return violation(Invariant::S10, &format!("in the state {state:?}")),
        }
        let has_same_subject = |other: &Order| {
            let own = &other.run.request.spec;
            // A rollback does not wait for the rollout of another service.
            let is_passed =
                own.rollout
                    .as_ref()
                    .zip(spec.rollout.as_ref())
                    .is_some_and(|(first, second)| {
                        (first.replaces || second.replaces) && !first.excludes(second)
                    });
            own.retries == 0 && !is_continuation(other) && !is_passed && own.domain == spec.domain
        };
        if running.any(has_same_subject) {
            violation(Invariant::S10, "while another one with its subject ran")
        } else {
            Ok(())
        }
    }

    /// A command has ended on a host.
    pub fn command_ended(&mut self, host: &NodeName, nonce: u128, end: End) {
        self.executions
            .entry((nonce, host.clone()))
            .or_default()
            .ends
            .push(end);
    }
}

fn reboots(spec: &RunSpec) -> bool {
    spec.rollout.as_ref().is_some_and(|rollout| rollout.reboots)
}

/// A rollout can turn the success of a command into a failure.
fn is_failed_release(spec: &RunSpec, state: &TargetState, execution: Option<&Execution>) -> bool {
    spec.rollout.is_some()
        && state
            .result()
            .is_some_and(|result| result.end == FAILED_RELEASE)
        && execution.is_some_and(|execution| execution.ends.contains(&End::Done(0)))
}

/// Describes two rollouts whose turns overlap, or a turn that still waits although it was replaced.
fn find_conflicting_turns(table: &RunTable) -> Option<String> {
    let rollouts: Vec<_> = table
        .open_runs()
        .filter_map(|run| Some((run, run.summary().spec().rollout.as_ref()?)))
        .collect();
    for (position, (later, own)) in rollouts.iter().enumerate() {
        let id = later.summary().id;
        if own.reboots && Rollouts::count_working_turns(later) > 1 {
            return Some(format!("run {id} reboots several hosts at once"));
        }
        for (earlier, other) in &rollouts[..position] {
            let is_same_service = own.service == other.service;
            // A deploy passes a turn with a mark. A reboot never passes another reboot.
            let is_active = |run: &Run| {
                if own.reboots && other.reboots {
                    run.summary().active > 0
                } else {
                    Rollouts::count_working_turns(run) > 0
                }
            };
            let are_active = is_active(earlier) && is_active(later);
            if are_active && (is_same_service || own.reboots || other.reboots) {
                return Some(format!("run {id} overlaps run {}", earlier.summary().id));
            }
            let is_left = |(host, state): (&NodeName, &TargetState)| {
                *state == TargetState::Waiting && later.targets().contains_key(host)
            };
            if own.replaces && is_same_service && earlier.open_targets().any(is_left) {
                return Some(format!(
                    "run {id} has not replaced run {}",
                    earlier.summary().id
                ));
            }
        }
    }
    None
}

/// Whether a result describes what happened.
fn is_true(result: &TargetResult, execution: Option<&Execution>) -> bool {
    match (result.end, &result.output) {
        (End::Interrupted, _) => true,
        (end, Some(_)) => execution.is_some_and(|execution| execution.ends.contains(&end)),
        (end, None) => execution.is_none() && end.exit_status().is_none(),
    }
}
