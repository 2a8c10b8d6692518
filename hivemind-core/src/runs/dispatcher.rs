//! On a voter: sends each open target its next step until the region has its result, and proposes
//! the reports of the targets in batches.
//!
//! Nothing here is durable. Each voter computes the steps from its replica of the region, so any of
//! them can fail at any time. The voters share the neighborhoods for the first attempt of a step,
//! and the leader sends all further ones. A host of a ship gets all its steps from its home voter.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_membership::context::links::LARGE_BODY;
use hivemind_membership::context::timers::Timer;
use hivemind_membership::protocol::frame::Channel;
use hivemind_membership::protocol::message::RunsMessage;
use hivemind_records::{Operation, Rollouts, TurnChange};
use hivemind_types::is_reboot;

use super::absences::{self, Absences};
use super::departures::{Departures, end_of_gone_target};
use super::executor::STOP_WAITING;
use super::relay::{report_digest, step_digest};
use super::rollout_turns::{Candidates, RolloutTurns};
use super::voter_view::VoterView;
use crate::ids::{Index, NodeId, NodeName};
use crate::injected_bug::InjectedBug;
use crate::regions::{Run, RunCommand};
use crate::time::Time;
use crate::wire::codec;
use crate::wire::run::{End, MethodName, Progress, RunId, RunReport, TargetResult, TargetState};
use crate::wire::run_order::{SignedReport, SignedStep, Step};
use crate::wire::target_tree::TargetTree;

/// A step is retried after this time, and later after twice and four times as long. This also
/// fetches results that were lost.
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The same while a command runs on a ship, whose link may be metered. The host sends its result
/// without a step.
const RETRY_DELAY_ABOARD: Duration = Duration::from_secs(8);
/// The delay between the later offers while a host of a ship fetches the file. It responds
/// unprompted when it has that. A cut may have swallowed all earlier offers, so one must fit into a
/// short contact.
const FETCHING_DELAY: Duration = Duration::from_secs(12);
/// Up to this many steps for one neighborhood need no relay.
const MAX_DIRECT: usize = 3;
/// After this many attempts without a response, the next target gets the offer too.
const MAX_EXCLUSIVE_OFFERS: u32 = 2;
/// The pause between two rounds grows by this time for each open target. So the work and the
/// proposals for a large run come in batches.
const PAUSE_PER_TARGET: Duration = Duration::from_micros(4);
/// The maximum number of reports in one proposal. They fit its limit of 1 MiB.
const MAX_BATCH: usize = 1_200;
/// The maximum number of reports that wait for a proposal. Further ones are fetched again later.
const MAX_QUEUED: usize = 32_768;

/// The current step of a target.
#[derive(Clone, Copy, Debug)]
struct Attempts {
    step: Step,
    count: u32,
    sent_at: Time,
    next: Time,
}

impl Attempts {
    /// Continues the attempts of the last round if the step is the same. A new step is due at once.
    fn resume(former: Option<&Attempts>, step: Step, now: Time) -> Attempts {
        // A command that has started needs no step at once.
        let is_same = |known: Step| {
            known == step
                || (matches!(known, Step::Start { .. }) && step == Step::Start { token: 0 })
        };
        match former {
            Some(known) if is_same(known.step) => *known,
            Some(_) | None => Attempts {
                step,
                count: 0,
                sent_at: now,
                next: now,
            },
        }
    }

    /// Delays a retry while a slow link may still carry the last attempt. Each step contains the
    /// input of the command, so it can be large.
    fn postpone_if_in_flight(&mut self, run: &Run, node: NodeId, ctx: &Context<'_>) {
        let now = ctx.now.time;
        let is_retry_due = self.count > 0 && self.next <= now;
        if is_retry_due
            && ctx.link(node).may_carry(self.sent_at, now)
            && codec::encode(&run.summary().signed).len() > LARGE_BODY
        {
            self.next = now + RETRY_DELAY;
        }
    }

    /// The time between the attempt that is due now and the next one.
    fn retry_delay(
        &self,
        node: NodeId,
        keeps_running: bool,
        fetches_file: bool,
        view: VoterView<'_>,
        ctx: &Context<'_>,
    ) -> Duration {
        let is_aboard = view.cluster_state.is_aboard(node);
        // Only the home voter sends the offer. Any other must be ready for the moment when the ship
        // turns to it.
        let is_home_voter = is_aboard && view.sender_to(node, ctx.node) == Some(ctx.node);
        if fetches_file && is_home_voter && self.count >= MAX_EXCLUSIVE_OFFERS {
            return FETCHING_DELAY;
        }
        let first_delay = if keeps_running && is_aboard {
            RETRY_DELAY_ABOARD
        } else {
            RETRY_DELAY
        };
        first_delay * (1 << self.count.min(2)) + ctx.link(node).round_trip
    }
}

/// The state of one pass over all open runs.
#[derive(Default)]
struct Round<'a> {
    /// The attempts as of the last round.
    former: BTreeMap<(RunId, NodeId), Attempts>,
    /// The runs that the leader must cancel.
    revoked: Vec<RunId>,
    /// The method, domain and host of each open target so far. Only the first run with these three
    /// is offered.
    busy: BTreeSet<(&'a MethodName, &'a MethodName, NodeId)>,
    open_targets: u32,
    has_gone_targets: bool,
    rollouts: RolloutTurns<'a>,
}

/// A step that is due, with the number of former attempts.
struct DueStep<'a> {
    host: &'a NodeName,
    step: Step,
    attempts: u32,
}

#[derive(Debug, Default)]
pub(crate) struct Dispatcher {
    attempts: BTreeMap<(RunId, NodeId), Attempts>,
    trees: BTreeMap<RunId, TargetTree>,
    /// The most advanced report of each target that waits for a proposal.
    reports: BTreeMap<(RunId, NodeName), RunReport>,
    is_proposing: bool,
    departures: Departures,
    absences: Absences,
    /// The versions of the runs, of the cluster state and of the vacated names, and the leader, as
    /// of the last change.
    known: Option<(u64, Index, Option<Index>, NodeId)>,
    /// When the next round is due, and the earliest time for it.
    next_round: Option<Time>,
    pause_until: Time,
}

impl Dispatcher {
    /// Schedules a round if something has changed.
    pub(crate) fn observe(&mut self, view: VoterView<'_>, ctx: &mut Context<'_>) {
        let current = Some((
            view.runs.version(),
            view.cluster_state.position().index,
            view.vacated.map(|vacated| vacated.index),
            view.leader,
        ));
        if std::mem::replace(&mut self.known, current) == current {
            return;
        }
        if view.runs.open_runs().next().is_some()
            || !self.trees.is_empty()
            || view.last_departure().is_some()
        {
            self.schedule(ctx.now.time, ctx);
        }
    }

    /// This node is not a voter with a leader now. The next [`Dispatcher::observe`] continues.
    pub(crate) fn pause(&mut self) {
        self.known = None;
        self.next_round = None;
        self.departures = Departures::Idle;
    }

    fn schedule(&mut self, at: Time, ctx: &mut Context<'_>) {
        let at = at.max(self.pause_until);
        if self.next_round.is_none_or(|next| at < next) {
            self.next_round = Some(at);
            ctx.timers.set(at, Timer::RunSteps);
        }
    }

    /// Keeps the reports that say something new. A wrong signature may be the fault of the relay or
    /// of the target, and spoils no other report.
    pub(crate) fn handle_reports(
        &mut self,
        from: NodeId,
        reports: Vec<SignedReport>,
        view: VoterView<'_>,
        ctx: &mut Context<'_>,
    ) {
        for SignedReport {
            target,
            report,
            signature,
        } in reports
        {
            // A later step fetches the report again.
            if self.reports.len() >= MAX_QUEUED {
                continue;
            }
            let Some(member) = view.cluster_state.member(target) else {
                continue;
            };
            let Some(run) = view.runs.run(report.id) else {
                continue;
            };
            let key = (report.id, member.name.clone());
            let rank = |report: &RunReport| {
                run.state_after(&member.name, &report.progress)
                    .map(|state| state.rank())
            };
            if rank(&report) <= self.reports.get(&key).and_then(rank) {
                continue;
            }
            if from != target
                && !ctx
                    .keys
                    .verify(&member.key, &report_digest(target, &report), &signature)
            {
                continue;
            }
            self.reports.insert(key, report);
            self.schedule(ctx.now.time, ctx);
        }
    }

    /// The last proposal has an outcome. If it failed, the retried steps fetch the reports again.
    pub(crate) fn handle_outcome(&mut self, is_committed: bool, ctx: &mut Context<'_>) {
        self.is_proposing = false;
        self.departures = match self.departures {
            Departures::Proposed(last) if is_committed => Departures::Committed(last),
            _ => Departures::Idle,
        };
        if !self.reports.is_empty() || self.departures != Departures::Idle {
            self.pause_until = ctx.now.time;
            self.schedule(ctx.now.time, ctx);
        }
    }

    /// The departure up to which no run is open any more. Call this after
    /// [`Dispatcher::handle_timer`], and tell the control plane.
    pub(crate) fn take_settled_departure(&mut self) -> Option<u64> {
        let Departures::Settled(last) = self.departures else {
            return None;
        };
        self.departures = Departures::Idle;
        Some(last)
    }

    /// Sends the steps that are due. Returns an operation to propose.
    /// [`Dispatcher::handle_outcome`] must follow that.
    pub(crate) fn handle_timer(
        &mut self,
        view: VoterView<'_>,
        ctx: &mut Context<'_>,
    ) -> Option<Operation> {
        let now = ctx.now.time;
        self.next_round.take_if(|next| *next <= now)?;
        let mut round = Round {
            former: std::mem::take(&mut self.attempts),
            rollouts: RolloutTurns::new(view),
            ..Round::default()
        };
        self.absences.refresh(view, ctx.node, now);
        self.trees.retain(|id, _| {
            view.runs
                .run(*id)
                .is_some_and(|run| !run.summary().has_ended())
        });
        for run in view.runs.open_runs() {
            self.dispatch_run(run, &mut round, view, ctx);
        }
        self.finish_round(round, view, ctx)
    }

    /// Finds the next step of each open target of a run, and sends those that are due.
    fn dispatch_run<'a>(
        &mut self,
        run: &'a Run,
        round: &mut Round<'a>,
        view: VoterView<'a>,
        ctx: &mut Context<'_>,
    ) {
        let now = ctx.now.time;
        let summary = run.summary();
        let spec = run.summary().spec();
        let is_revoked =
            view.is_revoked(run) && !ctx.settings.has_bug(InjectedBug::RevokedRunContinues);
        if is_revoked && summary.cancellation.is_none() && view.leader == ctx.node {
            round.revoked.push(summary.id);
        }
        let kills = summary
            .cancellation
            .as_ref()
            .map(|cancellation| cancellation.kills)
            .or(is_revoked.then_some(false));
        let gives_up = view.leader == ctx.node
            && summary
                .cancellation
                .as_ref()
                .is_some_and(|cancellation| cancellation.is_forced);
        let continued =
            |token| kills.map_or(Step::Start { token }, |kills| Step::Stop { token, kills });
        let mut free_slots = run.free_slots();
        let mut due = BTreeMap::new();
        let candidates = round.rollouts.candidates(run, view);
        self.end_absent_reboots(run, &candidates, view, ctx);
        for (host, state) in run.open_targets() {
            round.open_targets += 1;
            if view.is_vacated(host) && !ctx.settings.has_bug(InjectedBug::InheritedRuns) {
                round.has_gone_targets = true;
                if view.leader == ctx.node {
                    self.report_for(run, host, end_of_gone_target(state));
                }
                continue;
            }
            let Some(node) = view
                .running_member(host)
                .filter(|node| !gives_up || view.is_reachable(*node))
            else {
                if gives_up {
                    let progress = Progress::ended(TargetResult::new(
                        End::Interrupted,
                        "the run was cancelled while the host was not reachable",
                    ));
                    self.report_for(run, host, progress);
                }
                continue;
            };
            if view.is_too_new(node) {
                continue;
            }
            // A later deploy may pass this turn, even if it has the same subject.
            if *state == TargetState::Waiting && kills.is_none() && Rollouts::is_stalled_reboot(run)
            {
                continue;
            }
            let is_next = round.busy.insert((&spec.method, &spec.domain, node));
            let step = match state {
                TargetState::Waiting
                    if free_slots > 0 && kills.is_none() && candidates.contains(host, is_next) =>
                {
                    Step::Offer
                }
                // A restore has stopped the run. Only the host knows whether it has started the
                // command after the backup.
                TargetState::Waiting if summary.cancellation.is_some() => STOP_WAITING,
                TargetState::Waiting | TargetState::Ended(_) => continue,
                TargetState::Taken { token } => continued(*token),
                TargetState::Running => continued(0),
            };
            let mut attempts = Attempts::resume(round.former.get(&(summary.id, node)), step, now);
            attempts.postpone_if_in_flight(run, node, ctx);
            if attempts.next <= now {
                due.insert(
                    node,
                    DueStep {
                        host,
                        step,
                        attempts: attempts.count,
                    },
                );
                let keeps_running = *state == TargetState::Running && kills.is_none();
                let fetches_file = step == Step::Offer && spec.file.is_some();
                let delay = attempts.retry_delay(node, keeps_running, fetches_file, view, ctx);
                attempts = Attempts {
                    step,
                    count: attempts.count + 1,
                    sent_at: now,
                    next: now + delay,
                };
            }
            // A host that fetches a file responds only when it has all of it.
            let ignores_offers =
                step == Step::Offer && attempts.count > absences::MAX_OFFERS && spec.file.is_none();
            if ignores_offers && is_reboot(spec) && view.leader == ctx.node {
                self.report_for(run, host, absences::skipped());
            }
            free_slots -= u32::from(step == Step::Offer && attempts.count <= MAX_EXCLUSIVE_OFFERS);
            self.attempts.insert((summary.id, node), attempts);
        }
        self.send_steps(run, &due, view, ctx);
    }

    fn end_absent_reboots(
        &mut self,
        run: &Run,
        candidates: &Candidates<'_>,
        view: VoterView<'_>,
        ctx: &Context<'_>,
    ) {
        let Some(rollout) = &run.summary().spec().rollout else {
            return;
        };
        if !rollout.reboots || view.leader != ctx.node {
            return;
        }
        let may_start = run.free_slots() > 0 && !matches!(candidates, Candidates::None);
        for (host, progress) in self
            .absences
            .results(run, rollout, may_start, view, ctx.now.time)
        {
            self.report_for(run, host, progress);
        }
    }

    /// Queues a report for a target that cannot send one, unless its own report is queued already.
    fn report_for(&mut self, run: &Run, host: &NodeName, progress: Progress) {
        let summary = run.summary();
        let report = RunReport {
            id: summary.id,
            nonce: summary.signed.request.nonce,
            progress,
        };
        self.reports
            .entry((summary.id, host.clone()))
            .or_insert(report);
    }

    /// Schedules the next round, and returns the operation to propose.
    fn finish_round(
        &mut self,
        round: Round<'_>,
        view: VoterView<'_>,
        ctx: &mut Context<'_>,
    ) -> Option<Operation> {
        let Round {
            revoked,
            open_targets,
            has_gone_targets,
            ..
        } = round;
        let now = ctx.now.time;
        self.pause_until = now + PAUSE_PER_TARGET * open_targets;
        let next_attempt = self.attempts.values().map(|attempts| attempts.next).min();
        if let Some(next) = next_attempt
            .or((!revoked.is_empty() || !self.reports.is_empty()).then(|| now + RETRY_DELAY))
        {
            self.schedule(next, ctx);
        }
        let last_departure = if view.leader == ctx.node {
            view.last_departure()
        } else {
            None
        };
        // The removal of a mark is not an event, and a proposal can fail.
        if has_gone_targets || last_departure.is_some() || !self.absences.is_empty() {
            self.schedule(now + RETRY_DELAY, ctx);
        }
        if let Departures::Committed(last) = self.departures
            && !has_gone_targets
        {
            self.departures = Departures::Settled(last);
            if last_departure > Some(last) || !self.reports.is_empty() {
                self.schedule(now, ctx);
            }
            return None;
        }
        if self.is_proposing {
            return None;
        }
        if self.reports.is_empty() && revoked.is_empty() && last_departure.is_none() {
            let (id, host) = self.absences.due_mark(view, now)?;
            self.is_proposing = true;
            let change = TurnChange::MarkAbsent;
            return Some(Operation::ChangeTurn { id, host, change });
        }
        self.departures = last_departure.map_or(Departures::Idle, Departures::Proposed);
        self.is_proposing = true;
        let reports = std::iter::from_fn(|| self.reports.pop_first())
            .take(MAX_BATCH)
            .map(|((_, host), report)| (host, report))
            .collect();
        let command = RunCommand::Update { reports, revoked };
        Some(Operation::Runs { command })
    }

    /// Sends this voter's share of the steps: one message for each neighborhood.
    fn send_steps(
        &mut self,
        run: &Run,
        due: &BTreeMap<NodeId, DueStep<'_>>,
        view: VoterView<'_>,
        ctx: &mut Context<'_>,
    ) {
        if due.is_empty() {
            return;
        }
        let id = run.summary().id;
        let signed = &run.summary().signed;
        let own = ctx.node;
        let tree = self
            .trees
            .entry(id)
            .or_insert_with(|| TargetTree::new(run.targets().keys().cloned()));
        let followers = view
            .cluster_state
            .voters()
            .filter(|voter| *voter != view.leader && view.is_running(*voter));
        let voters: Vec<NodeId> = std::iter::once(view.leader).chain(followers).collect();
        for (neighborhood, &first_sender) in view
            .cluster_state
            .neighborhoods()
            .values()
            .zip(voters.iter().cycle())
        {
            let mut steps = Vec::new();
            let mut attempts = 0;
            for (&target, due) in neighborhood
                .members
                .iter()
                .filter_map(|member| due.get_key_value(member))
            {
                let usual = if due.attempts == 0 {
                    first_sender
                } else {
                    view.leader
                };
                if view.sender_to(target, usual) == Some(own) {
                    let proof = tree.proof(due.host).unwrap_or_default();
                    let salt = ctx.rng.next() as u32;
                    let signature =
                        ctx.keys
                            .sign(&step_digest(id, signed, (target, due.step, &proof, salt)));
                    steps.push(SignedStep {
                        target,
                        step: due.step,
                        proof,
                        salt,
                        signature,
                    });
                    attempts = attempts.max(due.attempts as usize);
                }
            }
            let mut send = |to, steps| {
                ctx.transmit(
                    to,
                    Channel::Ordered,
                    RunsMessage::Steps {
                        voter: own,
                        id,
                        run: Arc::clone(signed),
                        steps,
                    },
                )
            };
            // Each attempt takes another way, since a relay may fail or lie, and a link may be cut.
            let is_direct = steps.is_empty()
                || if steps.len() <= MAX_DIRECT {
                    attempts % 2 == 0
                } else {
                    attempts == 0 && neighborhood.members.contains(&own)
                };
            let relays: Vec<NodeId> = match is_direct {
                true => Vec::new(),
                false => neighborhood
                    .members
                    .iter()
                    .copied()
                    .filter(|node| can_relay(view, *node))
                    .collect(),
            };
            match relays
                .get(attempts / if steps.len() <= MAX_DIRECT { 2 } else { 1 } % relays.len().max(1))
            {
                Some(&relay) => send(relay, steps),
                None => steps
                    .into_iter()
                    .for_each(|step| send(step.target, vec![step])),
            }
        }
    }
}

/// A host behind NAT does not reach all its neighbors.
fn can_relay(view: VoterView<'_>, node: NodeId) -> bool {
    view.is_reachable(node) && !view.cluster_state.is_behind_nat(node)
}
