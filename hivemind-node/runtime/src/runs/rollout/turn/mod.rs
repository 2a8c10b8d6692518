//! The turn of a host in a rollout or a reboot, as a state machine without I/O or a clock.
//!
//! ```text
//! choose -> plan -> drain, or stay in rotation                          a halt undoes the drain
//! the command -> (reboot) -> a fresh check passes, twice -> resume      a halt leaves it, unless clients need the instances
//! watch -> the verdict -> guard, while the rollout goes on              a fault drains the changed instances
//! ```
//!
//! With `--per-instance`, the first two lines are one *step* for each instance.
//!
//! [`Turn::next`] depends only on the state, and each request to the daemon does no harm if it
//! arrives twice. So the driver saves the turn before each effect, and a later process continues it.
//! The timeouts of the current state then begin again. Only a command cannot be continued: if its
//! process was lost, the turn is interrupted.

mod guards;
mod options;
mod state;
#[cfg(test)]
mod tests;
mod traffic;
mod watch;

use std::collections::{BTreeSet, VecDeque};
use std::time::Duration;

use hivemind_core::duration_text;
use hivemind_core::wire::run::End;
use hivemind_records::RolloutProgress;
use hivemind_types::{Standing, TurnPlan};
use serde::{Deserialize, Serialize};

pub(in crate::runs) use self::options::Options;
use self::state::{CleanUp, RebootCheck, State};
pub(in crate::runs) use self::state::{Effect, Event, Verdict};
use self::watch::{Attention, Watch};
use crate::rollout_messages::{
    Action, CheckResult, Instance, Observation, Scope, ServiceState, UNKNOWN_CONNECTIONS, advice,
};

/// How long a host waits for another healthy instance. A daemon may just be restarting.
const SUBSTITUTE_TIMEOUT: Duration = Duration::from_secs(5);
/// How long it waits if the turn of another host may bring one. That may include a boot.
const REPAIR_TIMEOUT: Duration = Duration::from_mins(15);
/// How long a drain or its end may take to reach the readers.
const READERS_TIMEOUT: Duration = Duration::from_secs(30);
/// How long a reboot waits until the host can stop. Another daemon may just be restarting.
const REBOOT_CHECK_TIMEOUT: Duration = Duration::from_secs(10);
/// The shutdown must end the process within this time.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_mins(10);
/// The time between two requests that other members answer.
const SURVEY_INTERVAL: Duration = Duration::from_secs(1);
/// The time between two other requests, and in the first second of a wait for the readers.
const READ_INTERVAL: Duration = Duration::from_millis(200);
/// The end of a turn whose command has succeeded, but whose release does not work.
const FAILED_RELEASE: End = End::Done(124);

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
enum Pause {
    #[default]
    None,
    /// A pause whose reply was lost must end too.
    Requested,
    Granted,
}

/// The part of a turn for one instance, or for all.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
struct Step {
    /// `None`: all instances of the service.
    instance: Option<Instance>,
    /// The ids of the instances that later steps change.
    pending: BTreeSet<String>,
    /// The ids of its own instances, from their resume on.
    resumed: BTreeSet<String>,
    /// The standing of the instances before their drain.
    standing: Standing,
    is_worker: bool,
    pause: Pause,
    /// Restores the state before the drain.
    undo: Option<Action>,
    /// Whether the command may have changed instances that have not been resumed since.
    is_unverified: bool,
    /// Whether most of their requests fail, so that a wait for their clients saves none.
    is_failing: bool,
    /// Whether the output says that their connections cannot be counted.
    has_explained: bool,
}

/// All times are durations since 1970.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(in crate::runs) struct Turn {
    pub(in crate::runs) options: Options,
    /// A hash of the boot id of the machine, if that is known.
    boot: Option<u64>,
    state: State,
    step: Step,
    /// The ids of the instances of the earlier steps.
    changed: BTreeSet<String>,
    watch: Watch,
    /// Only in a reboot: the services that must return.
    services: BTreeSet<String>,
    /// Only in a reboot: why the host returns to rotation without one.
    not_rebooted: Option<String>,
    /// The result so far.
    verdict: Verdict,
    is_reported: bool,
    /// When the timeout of the state began.
    #[serde(skip)]
    since: Duration,
    /// When the timeout of the step's plans, or of its checks, began.
    #[serde(skip)]
    phase_since: Duration,
    /// The state has no effect before this time.
    #[serde(skip)]
    due: Duration,
    /// Whether the daemon has lost the request to retry failing checks at once.
    #[serde(skip)]
    needs_recheck: bool,
    /// The time of the current event.
    #[serde(skip)]
    now: Duration,
    #[serde(skip)]
    lines: Vec<String>,
}

impl Turn {
    pub(in crate::runs) fn new(options: Options, boot: Option<u64>) -> Self {
        Turn {
            options,
            boot,
            state: State::Choosing,
            step: Step::default(),
            changed: BTreeSet::new(),
            watch: Watch::default(),
            services: BTreeSet::new(),
            not_rebooted: None,
            verdict: Verdict {
                end: End::Done(0),
                has_started: false,
                remarks: Vec::new(),
            },
            is_reported: false,
            since: Duration::ZERO,
            phase_since: Duration::ZERO,
            due: Duration::ZERO,
            needs_recheck: false,
            now: Duration::ZERO,
            lines: Vec::new(),
        }
    }

    /// A reboot whose command has succeeded in the boot `boot`. The `services` must return.
    pub(in crate::runs) fn shutting_down(
        options: Options,
        boot: u64,
        services: BTreeSet<String>,
    ) -> Self {
        let mut turn = Turn::new(options, Some(boot));
        turn.state = State::ShuttingDown;
        turn.services = services;
        turn.step.is_unverified = true;
        turn.verdict.has_started = true;
        turn
    }

    /// Continues a saved turn in another process. `needs_verdict` says that the journal has none.
    pub(in crate::runs) fn restore(
        &mut self,
        boot: Option<u64>,
        needs_verdict: bool,
        now: Duration,
    ) {
        self.restart_timeouts(now);
        let has_booted = boot.is_none() || boot != self.boot;
        self.boot = boot;
        if self.is_reported {
            if needs_verdict {
                self.enter(State::Reporting);
            }
            return;
        }
        let has_further_command = match self.state {
            State::CleaningUp(_) | State::Reporting => return,
            State::Settling { .. } | State::Watching => !self.step.pending.is_empty(),
            _ => !self.step.is_unverified || !self.step.pending.is_empty(),
        };
        // After a boot, the disk may be a snapshot from before a command.
        if self.state == State::Running || (has_booted && has_further_command) {
            self.interrupt();
        } else if has_booted && self.options.reboots && self.step.is_unverified {
            self.not_rebooted = None;
            self.print("the host has booted");
            self.enter(State::CatchingUp);
        }
    }

    /// Call this if the daemon has restarted. Its checks and counts begin again too.
    pub(in crate::runs) fn restart_timeouts(&mut self, now: Duration) {
        self.now = now;
        self.since = now;
        self.phase_since = now;
        self.needs_recheck = true;
    }

    /// Whether only the watch of the release remains.
    pub(in crate::runs) fn is_guarding(&self) -> bool {
        self.is_reported && self.state != State::Over
    }

    /// A command is stopped by its driver. A release that has passed its checks is resumed in any
    /// case, because a cancellation has nothing to prevent any more.
    pub(in crate::runs) fn is_cancellable(&self) -> bool {
        let is_committed = matches!(
            self.state,
            State::Running
                | State::Recording
                | State::Resuming
                | State::Settling { .. }
                | State::CleaningUp(_)
                | State::Reporting
        );
        !is_committed && !self.is_reported
    }

    /// The new lines of the output.
    pub(in crate::runs) fn take_lines(&mut self) -> Vec<String> {
        std::mem::take(&mut self.lines)
    }

    pub(in crate::runs) fn next(&self, now: Duration) -> Effect {
        let attention = self.attention();
        match attention {
            Some(attention) if now >= self.watch.due => {
                return Effect::Observe(self.watch.request(attention, now));
            }
            Some(Attention::Working) if now < self.due => {
                return Effect::SleepUntil(self.due.min(self.watch.due));
            }
            None if now < self.due => return Effect::SleepUntil(self.due),
            _ => {}
        }
        let action = match &self.state {
            State::Preparing => return Effect::Prepare(self.step.instance.clone()),
            State::Running => return Effect::Run(self.step.instance.clone()),
            State::Rebooting => return Effect::Reboot,
            State::Reporting => return Effect::Report(self.verdict.clone()),
            State::Watching | State::Guarding => return Effect::SleepUntil(self.watch.due),
            State::Over => return Effect::Stop,
            State::CleaningUp(CleanUp { actions, .. }) => {
                let (action, others) = actions
                    .front()
                    .cloned()
                    .expect("it ends with its last action");
                let pending = BTreeSet::new();
                return Effect::Ask(action, Scope { others, pending });
            }
            State::Choosing | State::ReadingDrain => Action::Read,
            // The daemon stops during a shutdown, so the turn asks only when that is overdue.
            State::ShuttingDown if now < self.since + SHUTDOWN_TIMEOUT => {
                return Effect::SleepUntil(self.since + SHUTDOWN_TIMEOUT);
            }
            State::ShuttingDown => Action::Read,
            State::Planning | State::AwaitingReaders { .. } | State::AwaitingClients { .. } => {
                Action::Guard
            }
            State::Pausing => Action::Pause,
            State::Continuing => Action::Continue,
            State::Staying => Action::Undrain,
            State::Draining | State::MarkingStop => Action::Drain,
            State::Replanning => self.step.undo.clone().unwrap_or(Action::Undrain),
            State::Recording => Action::SetRelease(self.options.release.clone()),
            State::Rechecking { .. } => Action::Recheck,
            State::Verifying { .. } => Action::Verify,
            State::Resuming => Action::Resume,
            State::Settling { .. } => Action::Survey,
            State::Checking(RebootCheck::Services) => Action::CheckServices,
            State::Checking(_) => Action::CheckVotes,
            State::CatchingUp => Action::CheckCaughtUp,
            State::Failing => {
                let reason = self.watch.fault.as_ref().map_or("", |fault| &fault.reason);
                Action::Fail(format!(
                    "{reason}; {}",
                    advice(&self.options.service, false)
                ))
            }
        };
        Effect::Ask(action, self.scope())
    }

    /// `event` is the result of the last effect.
    pub(in crate::runs) fn handle(&mut self, event: Event, now: Duration) {
        self.now = now;
        match event {
            Event::Replied(Ok(state)) => self.on_reply(&state),
            Event::Replied(Err(error)) | Event::Observed(Err(error)) | Event::Done(Err(error)) => {
                self.on_error(error);
            }
            Event::Observed(Ok(observation)) => self.on_observation(observation),
            Event::Done(Ok(())) => self.on_done(),
            Event::Ran(end, remarks) => self.on_command_end(end, remarks),
            Event::Cancelled if self.state == State::Watching && self.step.pending.is_empty() => {
                self.enter(State::Reporting);
            }
            Event::Cancelled => self.halt(End::Cancelled, None),
        }
    }

    /// `None` in the states that make no observations.
    fn attention(&self) -> Option<Attention> {
        match self.state {
            _ if self.options.reboots => None,
            State::Planning | State::AwaitingReaders { .. } | State::AwaitingClients { .. } => {
                Some(Attention::Working)
            }
            State::Rechecking { .. } | State::Verifying { .. } | State::Settling { .. } => {
                (!self.watch.is_empty()).then_some(Attention::Working)
            }
            State::Watching => Some(Attention::Close),
            State::Guarding => Some(Attention::Distant),
            _ => None,
        }
    }

    fn scope(&self) -> Scope {
        Scope {
            others: &self.changed | &self.step.pending,
            pending: self.step.pending.clone(),
        }
    }

    fn enter(&mut self, state: State) {
        self.state = state;
        self.since = self.now;
        self.due = self.now;
    }

    fn enter_after(&mut self, pause: Duration, state: State) {
        self.enter(state);
        self.due += pause;
    }

    fn repeat_after(&mut self, pause: Duration) {
        self.due = self.now + pause;
    }

    /// The readers usually know of a change within a moment.
    fn repeat_survey(&mut self) {
        let is_late = self.has_lasted(SURVEY_INTERVAL);
        self.repeat_after(if is_late {
            SURVEY_INTERVAL
        } else {
            READ_INTERVAL
        });
    }

    fn has_lasted(&self, time: Duration) -> bool {
        self.now >= self.since + time
    }

    fn print(&mut self, line: &str) {
        let kind = if self.options.reboots {
            "reboot"
        } else {
            "rollout"
        };
        self.lines.push(format!("[{kind}] {line}\n"));
    }

    fn on_reply(&mut self, state: &ServiceState) {
        let is_guard = matches!(
            self.state,
            State::Planning | State::AwaitingReaders { .. } | State::AwaitingClients { .. }
        );
        if is_guard && state.details.progress.is_some_and(|run| run.is_stopped) {
            return self.halt(End::Cancelled, None);
        }
        match self.state {
            State::Choosing => self.choose(state),
            State::Planning => self.follow_plan(state),
            State::Pausing => {
                if state.details.is_accepted {
                    self.step.pause = Pause::Granted;
                }
                self.enter_after(SURVEY_INTERVAL, State::Planning);
            }
            State::Continuing if state.details.is_accepted => {
                self.step.pause = Pause::None;
                self.enter(State::Planning);
            }
            State::Continuing => self.enter_after(SURVEY_INTERVAL, State::Planning),
            State::Staying => {
                self.print("not draining, because no other instance can take the clients");
                self.end_take_out(state);
            }
            State::Draining if self.step.is_worker => self.end_take_out(state),
            State::Draining => {
                let names = guards::names(&self.options, &state.instances);
                self.print(&format!("drained {names}; waiting for its clients"));
                self.enter(State::AwaitingReaders { is_second: false });
            }
            State::AwaitingReaders { .. } | State::AwaitingClients { .. } => {
                self.follow_drain(state)
            }
            State::Replanning => self.plan_again(),
            State::Recording => self.begin_verifying(),
            State::Rechecking { is_second } => self.enter(State::Verifying { is_second }),
            State::Verifying { is_second } => self.verify(state, is_second),
            State::Resuming => self.on_resumed(state),
            State::Settling { is_watched } => self.settle(state, is_watched),
            State::Checking(RebootCheck::VotesBeforeDrain) => self.enter(State::Planning),
            State::Checking(RebootCheck::Votes) => {
                self.enter(State::Checking(RebootCheck::Services))
            }
            State::Checking(RebootCheck::Services) => self.on_dispensable(),
            State::ReadingDrain if !state.has_rollout_drain => self.enter(State::MarkingStop),
            State::ReadingDrain | State::MarkingStop => {
                self.print("rebooting");
                self.enter(State::Rebooting);
            }
            State::ShuttingDown => self.fail(format!(
                "the host has not shut down within {}; see `systemctl list-jobs` there",
                duration_text::format(SHUTDOWN_TIMEOUT)
            )),
            State::CatchingUp => self.begin_verifying(),
            State::CleaningUp(_) => self.on_cleaned_up(Some(state)),
            // If many hosts fail together, the cause may be elsewhere, and all must return with it.
            State::Failing => self.end_guard(state.details.is_accepted),
            State::Preparing
            | State::Running
            | State::Watching
            | State::Rebooting
            | State::Reporting
            | State::Guarding
            | State::Over => debug_assert!(false, "{:?} asks nothing", self.state),
        }
    }

    fn on_error(&mut self, error: String) {
        match self.state {
            State::Checking(_) if !self.has_lasted(REBOOT_CHECK_TIMEOUT) => {
                self.repeat_after(SURVEY_INTERVAL);
            }
            State::CatchingUp if !self.has_lasted(self.options.healthy_timeout) => {
                self.repeat_after(SURVEY_INTERVAL);
            }
            State::Checking(_) if self.step.is_unverified => {
                self.print(&format!("not rebooting: {error}"));
                self.not_rebooted = Some(error);
                self.begin_verifying();
            }
            State::Recording => {
                self.print(&format!("warning: cannot record the release: {error}"));
                self.begin_verifying();
            }
            State::CleaningUp(_) => {
                self.print(&format!("cannot change the drain: {error}"));
                self.on_cleaned_up(None);
            }
            State::Guarding | State::Failing => {
                self.enter(State::Guarding);
                self.on_observation(Observation::default());
            }
            _ => self.fail(error),
        }
    }

    fn on_done(&mut self) {
        match self.state {
            State::Preparing => self.begin_take_out(),
            State::Rebooting => self.enter(State::ShuttingDown),
            State::Reporting => {
                self.is_reported = true;
                let has_work = !self.watch.is_empty() && self.watch.fault.is_none();
                self.enter(if has_work {
                    State::Guarding
                } else {
                    State::Over
                });
            }
            _ => debug_assert!(false, "{:?} has no such effect", self.state),
        }
    }

    // Before the command.

    fn choose(&mut self, state: &ServiceState) {
        if self.options.reboots {
            self.services = guards::services_of(state);
        } else if let Some(reason) = guards::unusable(&self.options, state) {
            return self.fail(reason);
        }
        self.step.is_worker = state.details.is_worker;
        if self.options.is_per_instance
            && let Some(next) = &state.details.first_instance
        {
            let ids = state.instances.iter().map(|one| one.id.clone());
            self.step.pending = ids.filter(|id| *id != next.id).collect();
            self.step.instance = Some(next.clone());
        }
        if self.options.has_command {
            self.enter(State::Preparing);
        } else {
            self.begin_take_out();
        }
    }

    fn begin_take_out(&mut self) {
        self.phase_since = self.now;
        self.watch.due = self.now;
        if self.options.reboots && !self.options.allows_outage {
            self.enter(State::Checking(RebootCheck::VotesBeforeDrain));
        } else {
            self.enter(State::Planning);
        }
    }

    fn may_wait_for_repair(&self) -> bool {
        self.now < self.phase_since + REPAIR_TIMEOUT
    }

    fn plan(&self, state: &ServiceState) -> TurnPlan {
        let may_wait = self.may_wait_for_repair();
        guards::plan(&self.options, self.step.standing, state, may_wait)
    }

    fn follow_plan(&mut self, state: &ServiceState) {
        self.step.standing = state.details.standing;
        match self.plan(state) {
            TurnPlan::Refuse if self.has_lasted(SUBSTITUTE_TIMEOUT) => {
                self.fail(guards::refusal(&self.options, state));
            }
            TurnPlan::Refuse => self.repeat_after(SURVEY_INTERVAL),
            TurnPlan::Wait if self.step.pause == Pause::Granted => {
                self.enter_after(SURVEY_INTERVAL, State::Planning);
            }
            TurnPlan::Wait => {
                if self.step.pause == Pause::None {
                    self.print("clients need this host; waiting for the turn of another one");
                }
                self.step.pause = Pause::Requested;
                self.enter(State::Pausing);
            }
            _ if self.step.pause != Pause::None => self.enter(State::Continuing),
            TurnPlan::StayInRotation => self.enter(State::Staying),
            TurnPlan::Drain => {
                self.step.undo = Some(if state.has_rollout_drain {
                    Action::Abandon
                } else {
                    Action::Undrain
                });
                self.enter(State::Draining);
            }
        }
    }

    /// Other instances can fail at any time, so each survey asks for the plan again.
    fn follow_drain(&mut self, state: &ServiceState) {
        if self.plan(state) != TurnPlan::Drain {
            return self.enter(State::Replanning);
        }
        if let Some(resumed) = state.instances.iter().find(|one| !one.is_drained) {
            self.step.undo = Some(Action::Undrain);
            let id = &resumed.id;
            return self.fail(format!(
                "{id} was resumed before the command could start; retry the rollout"
            ));
        }
        match (&self.state, guards::obstacle(&self.options, state)) {
            (State::AwaitingReaders { .. }, Some(obstacle)) if self.has_lasted(READERS_TIMEOUT) => {
                self.fail(obstacle);
            }
            (State::AwaitingReaders { .. }, Some(_)) => self.repeat_survey(),
            (&State::AwaitingReaders { is_second }, None) => {
                if !state.silent_readers.is_empty() {
                    let silent = state.silent_readers.join(", ");
                    self.print(&format!(
                        "warning: no confirmation of the drain from {silent}"
                    ));
                }
                self.enter_after(READ_INTERVAL, State::AwaitingClients { is_second });
            }
            (current, obstacle) => {
                // A proxy knows of the drain a moment before it tries to load it, so the first
                // survey can miss that this fails.
                let is_first = *current == State::AwaitingClients { is_second: false };
                if !self.have_clients_gone(state) {
                    return;
                }
                if obstacle.is_some() && is_first {
                    return self.enter(State::AwaitingReaders { is_second: true });
                }
                if self.step.is_failing {
                    self.print("not waiting any longer, because their requests fail");
                }
                self.end_take_out(state);
            }
        }
    }

    /// If not, it plans the next survey.
    fn have_clients_gone(&mut self, state: &ServiceState) -> bool {
        if self.step.is_failing {
            return true;
        }
        let caches_end = self.since + self.options.drain_time;
        let deadline = caches_end + self.options.drain_timeout;
        // A survey takes time, and must not have counted the connections too early.
        let asked_at = self.due;
        let open = state.connections;
        if asked_at >= caches_end && open == 0 {
            return true;
        }
        if asked_at >= caches_end && open == UNKNOWN_CONNECTIONS && !self.step.has_explained {
            self.step.has_explained = true;
            let names = if self.options.reboots {
                "some instances".to_owned()
            } else {
                guards::names(&self.options, &state.instances)
            };
            self.print(&format!(
                "cannot see all connections of {names} (in a container, or on another machine?); \
                 waiting {} as if some were open (--drain-timeout)",
                duration_text::format(self.options.drain_timeout)
            ));
        }
        if asked_at >= deadline {
            if open != UNKNOWN_CONNECTIONS {
                self.print(&format!(
                    "warning: connections still open: {open}; --drain-timeout gives them more time"
                ));
            }
            return true;
        }
        let end = if asked_at < caches_end {
            caches_end
        } else {
            deadline
        };
        self.due = end.min(self.now + SURVEY_INTERVAL);
        false
    }

    fn plan_again(&mut self) {
        self.step.undo = None;
        if !self.may_wait_for_repair() {
            return self.fail("the other instances keep failing".to_owned());
        }
        // Each drain reloads the proxies, so it must not follow a flapping instance at once.
        self.enter_after(2 * SURVEY_INTERVAL, State::Planning);
    }

    fn end_take_out(&mut self, state: &ServiceState) {
        if self.options.reboots {
            // A service may have been missing for a moment, as Patroni is after a switchover.
            self.services.extend(guards::services_of(state));
            self.check_dispensable();
        } else {
            self.start_command();
        }
    }

    fn check_dispensable(&mut self) {
        if self.options.allows_outage {
            self.on_dispensable();
        } else {
            self.enter(State::Checking(RebootCheck::Votes));
        }
    }

    fn on_dispensable(&mut self) {
        if self.step.is_unverified {
            self.enter(State::ReadingDrain);
        } else if self.options.has_command {
            self.start_command();
        } else {
            self.on_command_end(End::Done(0), Vec::new());
        }
    }

    // The command.

    fn start_command(&mut self) {
        self.print("running the command");
        self.enter(State::Running);
    }

    fn note_start(&mut self) {
        self.verdict.has_started = true;
        self.step.is_unverified = true;
        self.step.undo = None;
    }

    fn on_command_end(&mut self, end: End, remarks: Vec<String>) {
        self.note_start();
        self.verdict.remarks.extend(remarks);
        if end != End::Done(0) {
            self.halt(end, None);
        } else if self.options.reboots {
            self.check_dispensable();
        } else {
            self.enter(State::Recording);
        }
    }

    /// A command may have run in whole or in part.
    fn interrupt(&mut self) {
        if self.state == State::Running || self.step.undo.is_some() {
            self.note_start();
        }
        if self.options.retries > 0 {
            self.options.retries -= 1;
            // A step that has resumed its instances is complete.
            if matches!(self.state, State::Settling { .. } | State::Watching) {
                return self.end_step();
            }
            let is_chosen = self.state != State::Choosing;
            return self.enter(if is_chosen {
                State::Preparing
            } else {
                State::Choosing
            });
        }
        let reason = if self.options.reboots {
            "the host or its command service stopped before the planned reboot"
        } else {
            "the host or its daemon stopped after it had taken the command"
        };
        self.halt(End::Interrupted, Some(reason.to_owned()));
    }

    // After the command.

    fn begin_verifying(&mut self) {
        self.print("waiting for a passing check");
        self.phase_since = self.now;
        self.enter(State::Rechecking { is_second: false });
    }

    fn verify(&mut self, state: &ServiceState, is_second: bool) {
        let limit = self.options.healthy_timeout;
        let fault = if self.options.reboots {
            guards::fault_of_host(state, &self.services)
        } else {
            guards::fault_of_release(state)
        };
        let Some(fault) = fault else {
            if is_second || self.options.min_healthy.is_zero() {
                return self.enter(State::Resuming);
            }
            let state = State::Rechecking { is_second: true };
            return self.enter_after(self.options.min_healthy, state);
        };
        let mut checks = state.instances.iter().map(|instance| instance.check);
        let awaits_result = is_second && checks.any(|check| check == CheckResult::Pending);
        if std::mem::take(&mut self.needs_recheck) {
            self.enter(State::Rechecking { is_second });
        } else if awaits_result && !self.has_lasted(limit) {
            self.repeat_after(READ_INTERVAL);
        } else if self.now < self.phase_since + limit {
            self.enter_after(READ_INTERVAL, State::Verifying { is_second: false });
        } else {
            let limit = duration_text::format(limit);
            self.fail(format!(
                "not healthy after {limit} (--healthy-timeout): {fault}"
            ));
        }
    }

    fn on_resumed(&mut self, state: &ServiceState) {
        self.step.is_unverified = false;
        self.step.resumed = state.instances.iter().map(|one| one.id.clone()).collect();
        if state.has_rollout_drain {
            self.print("staying drained, because the next rollout follows on this host");
            return self.end_step();
        }
        if !self.options.reboots {
            // This includes the instances that earlier steps have held.
            let changed = &self.changed | &self.step.resumed;
            self.watch.add(&changed, &self.step.pending, self.now);
        }
        // The watch goes on while the next instance waits for its clients, which usually suffices.
        // No such wait follows the last one, or a worker.
        let progress = state.details.progress.unwrap_or_default();
        let is_last = self.step.pending.is_empty() && !progress.has_waiting_host;
        let is_wanted = !self.options.watch_time.is_zero() && !progress.is_stopped;
        let is_watched = is_wanted && !self.options.reboots && (is_last || state.details.is_worker);
        self.enter(State::Settling { is_watched });
    }

    fn settle(&mut self, state: &ServiceState, is_watched: bool) {
        if let Some(fault) = &state.details.fault {
            self.step.is_unverified = true;
            return self.fail(fault.clone());
        }
        if let Some(reader) = state.readers.iter().find(|reader| reader.awaits_host) {
            if !self.has_lasted(READERS_TIMEOUT) {
                return self.repeat_survey();
            }
            // The next host does not drain if that reader needs this one.
            self.print(&format!(
                "warning: {} does not serve this host yet",
                reader.name
            ));
        }
        for (is_drained, text) in [(false, "resumed"), (true, "still drained by an operator:")] {
            let selected = || {
                state
                    .instances
                    .iter()
                    .filter(|one| one.is_drained == is_drained)
            };
            if selected().next().is_some() {
                let names = guards::names(&self.options, selected());
                self.print(&format!("{text} {names}"));
            }
        }
        if !is_watched {
            return self.end_step();
        }
        let time = duration_text::format(self.options.watch_time);
        self.print(&format!("watching the release for {time}"));
        self.enter(State::Watching);
        self.watch.due = self.now;
    }

    fn end_step(&mut self) {
        self.changed.append(&mut self.step.resumed);
        if !self.step.pending.is_empty() {
            self.step = Step::default();
            return self.enter(State::Choosing);
        }
        if let Some(reason) = self.not_rebooted.take() {
            self.verdict.end = FAILED_RELEASE;
            self.verdict.remarks.push(format!("not rebooted: {reason}"));
        }
        self.enter(State::Reporting);
    }

    // The watch.

    fn on_observation(&mut self, mut observation: Observation) {
        if self.watch.observe(&mut observation, self.now) && !self.step.is_worker {
            self.print(&format!(
                "no proxy has reported requests to {}, so only health checks judge the release",
                self.options.service
            ));
        }
        if self.state == State::Guarding {
            return self.guard(observation.progress);
        }
        if let Some(fault) = &self.watch.fault {
            return self.fail(fault.reason.clone());
        }
        if !self.step.is_unverified {
            let traffic = observation.traffic.unwrap_or_default();
            self.step.is_failing = traffic::is_failing(&traffic, &self.scope().others);
        }
        if self.state == State::Watching {
            let end = self.since + self.options.watch_time;
            self.watch.due = self.watch.due.min(end);
            if self.now >= end {
                self.end_step();
            }
        }
    }

    /// The region counts a fault as the failure of this host, and the next host asks the region
    /// before its command.
    fn guard(&mut self, progress: Option<RolloutProgress>) {
        let Some(progress) = progress else {
            if self.watch.has_expired(self.now) {
                self.enter(State::Over);
            }
            return;
        };
        let can_fail = progress.is_open && matches!(progress.own_end, None | Some(End::Done(0)));
        if self.watch.fault.is_none() {
            // After another host has stopped the run, the same release may still hang here.
            let is_suspect = progress.is_stopped && self.watch.is_fresh(self.now);
            if !can_fail && !is_suspect {
                self.enter(State::Over);
            }
        } else if !can_fail && progress.is_stopped {
            self.end_guard(false);
        } else if !can_fail {
            self.enter(State::Over);
        } else if progress.own_end.is_none() {
            // The region does not have the verdict yet.
        } else if progress.is_under_way {
            self.enter(State::Failing);
        } else {
            // It was probably an ordinary restart. If it lasts, the next observation has it again.
            self.watch.fault = None;
        }
    }

    /// `is_first` says that the fault has stopped the run. A comparison has ruled out a common cause
    /// in any case.
    fn end_guard(&mut self, is_first: bool) {
        let is_compared = self.watch.fault.as_ref().is_some_and(|own| own.is_compared);
        if is_first || is_compared {
            self.clean_up(VecDeque::new());
        } else {
            self.enter(State::Over);
        }
    }

    // Halts.

    fn fail(&mut self, reason: String) {
        let has_started = self.verdict.has_started;
        let end = if has_started {
            FAILED_RELEASE
        } else {
            End::Refused
        };
        self.halt(end, Some(reason));
    }

    fn halt(&mut self, end: End, reason: Option<String>) {
        self.verdict.end = end;
        self.verdict.remarks.extend(reason);
        let action = if self.step.is_unverified {
            Some(Action::Abandon)
        } else {
            self.step.undo.take()
        };
        let others = self.scope().others;
        self.clean_up(action.map(|action| (action, others)).into_iter().collect());
    }

    /// After these actions, it drains the changed instances if they have a fault.
    fn clean_up(&mut self, mut actions: VecDeque<(Action, BTreeSet<String>)>) {
        let spared = self.watch.spared_sets().into_iter();
        actions.extend(spared.map(|others| (Action::DrainIfReplaced, others)));
        if actions.is_empty() {
            return self.end_clean_up(false, Duration::ZERO);
        }
        self.enter(State::CleaningUp(CleanUp {
            actions,
            is_drained: false,
        }));
    }

    /// `state` is `None` if the action has failed.
    fn on_cleaned_up(&mut self, state: Option<&ServiceState>) {
        let State::CleaningUp(clean_up) = &mut self.state else {
            return;
        };
        let action = clean_up.actions.pop_front().map(|(action, _)| action);
        let has_drained = match state {
            _ if action == Some(Action::Undrain) => false,
            Some(state) if self.options.reboots => state.details.last_instance_of.is_none(),
            Some(state) => state.has_rollout_drain,
            None => action == Some(Action::Abandon),
        };
        clean_up.is_drained |= has_drained;
        if has_drained && action == Some(Action::DrainIfReplaced) {
            clean_up.actions.clear();
        }
        if clean_up.actions.is_empty() {
            let is_drained = clean_up.is_drained;
            // The voters must learn of the drains first. They begin the next rollout with these hosts.
            self.end_clean_up(is_drained, SURVEY_INTERVAL);
        } else if action == Some(Action::Undrain) {
            // The readers must know that the unchanged instance can take the clients again.
            self.repeat_after(READ_INTERVAL);
        } else if action == Some(Action::DrainIfReplaced) {
            self.repeat_after(SURVEY_INTERVAL);
        }
    }

    fn end_clean_up(&mut self, is_drained: bool, pause: Duration) {
        if self.is_reported {
            return self.enter(State::Over);
        }
        let Options { host, service, .. } = &self.options;
        if self.verdict.has_started {
            self.verdict.remarks.push(if !self.options.reboots {
                advice(service, is_drained)
            } else if is_drained {
                format!(
                    "{host} stays drained. Repair it, and retry the reboot, or run `hivemind resume {host}`"
                )
            } else {
                format!(
                    "{host} is in rotation, because clients need it. Repair it, and retry the reboot"
                )
            });
        }
        self.enter_after(pause, State::Reporting);
    }
}
