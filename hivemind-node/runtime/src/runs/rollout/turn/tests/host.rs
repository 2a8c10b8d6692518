//! A host with its daemon, its readers and its applications. It checks the rules of a turn against
//! what is really so.

use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_core::wire::run::{End, Rollout, RunId, RunSpec};
use hivemind_records::RolloutProgress;
use hivemind_sections::RequestCount;
use hivemind_types::Substitutes;

use crate::rollout_messages::{
    Action, CheckResult, Fault, Instance, InstanceState, Observation, PROXY_INSTANCE, ReaderState,
    Scope, Series, ServiceState, WatchRequest,
};
use crate::runs::rollout::turn::{Effect, Event, FAILED_RELEASE, Options, Turn};

const START: Duration = Duration::from_hours(1);
/// The rest of the rollout takes this long after the verdict, unless the host is the last one.
const OTHER_TURNS: Duration = Duration::from_secs(40);

/// Changes a reply, at a second since the start.
pub(super) type Tamper = fn(u64, &mut ServiceState);

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Release {
    Good,
    CommandFails,
    NeverHealthy,
    /// Only the first check after the command passes.
    PassesOnce,
    /// It stops listening after two seconds with clients.
    Crashes,
    Answers500,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Restart {
    /// The turn goes on in the root service.
    Daemon,
    /// Both processes end, and the turn is read from its file.
    Executor,
    Boot,
}

/// All times are in seconds since the drain of an instance.
#[derive(Clone, Debug)]
pub(super) struct Scenario {
    pub(super) rollout: Rollout,
    pub(super) retries: u8,
    pub(super) instances: usize,
    pub(super) release: Release,
    pub(super) has_substitute: bool,
    /// Whether the substitute fails for good, three seconds after the first drain.
    pub(super) loses_substitute: bool,
    pub(super) reader_lag: u64,
    pub(super) connection_time: u64,
    /// Whether another host stops the run, three seconds after the first drain.
    pub(super) is_stopped: bool,
    pub(super) is_last: bool,
    /// A check of a reboot, and whether it fails only after the command.
    pub(super) failing_check: Option<(Action, bool)>,
    pub(super) ignores_reboot: bool,
    pub(super) missing_after_boot: Option<&'static str>,
}

impl Scenario {
    pub(super) fn new(rollout: Rollout) -> Self {
        Scenario {
            rollout,
            retries: 0,
            instances: 1,
            release: Release::Good,
            has_substitute: true,
            loses_substitute: false,
            reader_lag: 0,
            connection_time: 0,
            is_stopped: false,
            is_last: false,
            failing_check: None,
            ignores_reboot: false,
            missing_after_boot: None,
        }
    }
}

pub(super) fn options(scenario: &Scenario) -> Options {
    let mut spec = RunSpec::program(["true"]).with_rollout(scenario.rollout.clone());
    spec.retries = scenario.retries;
    let host = NodeName::new("web1").unwrap();
    Options::new(RunId(1), 1, host, &spec, &scenario.rollout)
}

#[derive(Debug)]
pub(super) struct Outcome {
    /// As the region has it in the end.
    pub(super) end: End,
    /// The first broken rule.
    pub(super) violation: Option<&'static str>,
    /// The numbers of the effects that were the first in their states.
    pub(super) state_changes: Vec<usize>,
    pub(super) command_effect: usize,
    /// In seconds since the start.
    pub(super) command_at: Option<u64>,
    pub(super) reported_at: u64,
    pub(super) has_lost_command: bool,
    pub(super) is_drained: bool,
    pub(super) boots: u64,
}

#[derive(Default)]
struct Application {
    id: String,
    drained_at: Option<Duration>,
    commands: u8,
    /// The number of fresh checks since the command.
    rechecks: u32,
    /// When it got clients after the command.
    resumed_at: Option<Duration>,
}

pub(super) struct Host<'a> {
    scenario: &'a Scenario,
    pub(super) tamper: Tamper,
    /// It strikes after the effect with this number, whose event is lost.
    pub(super) restart: Option<(usize, Restart)>,
    pub(super) cancel_at: Option<Duration>,
    now: Duration,
    applications: Vec<Application>,
    first_drain: Option<Duration>,
    /// The proxy is on this host, and loses its counts with the daemon.
    counting_since: Duration,
    reported_at: Option<Duration>,
    outcome: Outcome,
}

impl<'a> Host<'a> {
    pub(super) fn new(scenario: &'a Scenario) -> Self {
        let application = |number| Application {
            id: format!("web:{number}"),
            ..Application::default()
        };
        Host {
            scenario,
            tamper: |_, _| {},
            restart: None,
            cancel_at: None,
            now: START,
            applications: (0..scenario.instances).map(application).collect(),
            first_drain: None,
            counting_since: Duration::ZERO,
            reported_at: None,
            outcome: Outcome {
                end: End::Expired,
                violation: None,
                state_changes: Vec::new(),
                command_effect: 0,
                command_at: None,
                reported_at: 0,
                has_lost_command: false,
                is_drained: false,
                boots: 0,
            },
        }
    }

    pub(super) fn take_turn(mut self) -> Outcome {
        let mut boot = 0;
        let mut turn = Turn::new(options(self.scenario), Some(boot));
        let mut last_state = None;
        for number in 0..1_000_000 {
            if last_state.replace(turn.state.clone()).as_ref() != Some(&turn.state) {
                self.outcome.state_changes.push(number);
            }
            if turn.is_cancellable()
                && self
                    .cancel_at
                    .take_if(|time| self.now >= START + *time)
                    .is_some()
            {
                turn.handle(Event::Cancelled, self.now);
            }
            let effect = turn.next(self.now);
            if effect == Effect::Stop {
                return self.finish();
            }
            let is_command = matches!(effect, Effect::Run(_));
            if is_command {
                self.outcome.command_effect = number;
            }
            let boots = self.outcome.boots;
            let event = self.perform(effect);
            let mut restart = self
                .restart
                .take_if(|(at, _)| *at == number)
                .map(|(_, kind)| kind);
            if self.outcome.boots > boots {
                restart = Some(Restart::Boot);
            }
            if let Some(restart) = restart {
                self.now += Duration::from_secs(4);
                self.counting_since = self.now;
                boot += u64::from(restart == Restart::Boot);
                if restart != Restart::Daemon {
                    self.outcome.has_lost_command |= is_command;
                    let needs_verdict = !turn.is_reported;
                    turn = serde_json::from_slice(&serde_json::to_vec(&turn).unwrap()).unwrap();
                    turn.restore(Some(boot), needs_verdict, self.now);
                    continue;
                }
                turn.restart_timeouts(self.now);
                if matches!(event, Some(Event::Replied(_) | Event::Observed(_))) {
                    continue;
                }
            }
            if let Some(event) = event {
                turn.handle(event, self.now);
            }
        }
        panic!("the turn does not end: {turn:?}");
    }

    fn require(&mut self, holds: bool, rule: &'static str) {
        if !holds {
            self.outcome.violation.get_or_insert(rule);
        }
    }

    fn finish(mut self) -> Outcome {
        let is_good = self.scenario.release == Release::Good;
        let is_served = |own: &Application| own.commands > 0 && own.drained_at.is_none();
        let serves_release = self.applications.iter().any(is_served);
        self.require(
            is_good || !serves_release,
            "a bad release does not stay in rotation",
        );
        self.require(
            is_good || self.outcome.end != End::Done(0),
            "a bad release does not succeed",
        );
        let is_drained = |own: &Application| own.drained_at.is_some();
        let is_left = |own: &Application| own.commands == 0 && is_drained(own);
        self.require(
            self.outcome.end == End::Interrupted || !self.applications.iter().any(is_left),
            "an unchanged instance does not stay drained",
        );
        self.outcome.is_drained = self.applications.iter().any(is_drained);
        self.outcome
    }

    fn has_passed(&self, since: Option<Duration>, seconds: u64) -> bool {
        since.is_some_and(|since| self.now >= since + Duration::from_secs(seconds))
    }

    fn has_substitute(&self) -> bool {
        let is_lost = self.scenario.loses_substitute && self.has_passed(self.first_drain, 3);
        self.scenario.has_substitute && !is_lost
    }

    fn progress(&self) -> RolloutProgress {
        let end = self.outcome.end;
        let is_stopped = self.scenario.is_stopped && self.has_passed(self.first_drain, 3);
        let has_waiting_host = !self.scenario.is_last;
        let is_open = self.reported_at.is_none_or(|time| {
            has_waiting_host && end == End::Done(0) && self.now < time + OTHER_TURNS
        });
        RolloutProgress {
            is_open,
            is_stopped,
            is_under_way: is_open,
            has_waiting_host,
            is_repair_pending: false,
            own_end: self.reported_at.map(|_| end),
        }
    }

    fn perform(&mut self, effect: Effect) -> Option<Event> {
        let second = (self.now - START).as_secs();
        Some(match effect {
            Effect::SleepUntil(time) => {
                assert!(time > self.now, "the turn spins");
                self.now = time;
                return None;
            }
            Effect::Ask(action, scope) => {
                Event::Replied(self.answer(&action, &scope).map(|mut state| {
                    (self.tamper)(second, &mut state);
                    Box::new(state)
                }))
            }
            Effect::Observe(request) => {
                let mut state = self.state(&Scope::default());
                state.observation = Some(self.observe(&request));
                (self.tamper)(second, &mut state);
                Event::Observed(Ok(state.observation.unwrap()))
            }
            Effect::Run(instance) => {
                self.outcome.command_at.get_or_insert(second);
                self.run(instance.as_ref());
                let has_failed = self.scenario.release == Release::CommandFails;
                Event::Ran(End::Done(has_failed.into()), Vec::new())
            }
            Effect::Reboot => {
                self.outcome.boots += u64::from(!self.scenario.ignores_reboot);
                Event::Done(Ok(()))
            }
            Effect::Report(verdict) => {
                if self.reported_at.is_none() {
                    self.reported_at = Some(self.now);
                    self.outcome.reported_at = second;
                    self.outcome.end = verdict.end;
                }
                Event::Done(Ok(()))
            }
            Effect::Prepare(_) | Effect::Stop => Event::Done(Ok(())),
        })
    }

    fn run(&mut self, instance: Option<&Instance>) {
        let scenario = self.scenario;
        self.require(self.has_substitute(), "clients keep an instance");
        self.require(
            !self.progress().is_stopped,
            "a stopped run starts no command",
        );
        let has_release = self.applications.iter().any(|own| own.resumed_at.is_some());
        self.require(
            scenario.release == Release::Good || !has_release,
            "a bad release reaches no further instance",
        );
        for position in 0..self.applications.len() {
            let own = &mut self.applications[position];
            if instance.is_some_and(|instance| instance.id != own.id) {
                continue;
            }
            own.commands += 1;
            own.rechecks = 0;
            let (commands, drained_at) = (own.commands, own.drained_at);
            self.require(commands <= 1 + scenario.retries, "a command runs once");
            let caches = scenario.reader_lag + 10;
            self.require(
                self.has_passed(drained_at, caches),
                "no client is sent here",
            );
            let connections = scenario.connection_time.min(caches + 30);
            self.require(self.has_passed(drained_at, connections), "requests may end");
        }
    }

    fn answer(&mut self, action: &Action, scope: &Scope) -> Result<ServiceState, String> {
        if let Some((check, is_after_command)) = &self.scenario.failing_check
            && check == action
            && (!is_after_command || self.outcome.command_at.is_some())
        {
            return Err("no".to_owned());
        }
        let now = self.now;
        let mut resumes_broken = false;
        let selected = self.applications.iter_mut();
        for own in selected.filter(|own| !scope.others.contains(&own.id)) {
            match action {
                Action::Drain | Action::Abandon | Action::DrainIfReplaced => {
                    own.drained_at.get_or_insert(now);
                    self.first_drain.get_or_insert(now);
                }
                Action::Undrain => own.drained_at = None,
                Action::Recheck => own.rechecks += 1,
                Action::Resume => {
                    own.drained_at = None;
                    own.resumed_at.get_or_insert(now);
                    resumes_broken = check_of(self.scenario.release, own) != CheckResult::Passing
                        || self.scenario.release == Release::PassesOnce;
                }
                _ => {}
            }
        }
        self.require(!resumes_broken, "only a healthy release gets clients");
        if matches!(action, Action::Fail(_)) && self.progress().is_open {
            self.outcome.end = FAILED_RELEASE;
        }
        let mut state = self.state(scope);
        state.has_rollout_drain &= *action != Action::Guard;
        Ok(state)
    }

    fn state(&self, scope: &Scope) -> ServiceState {
        let scenario = self.scenario;
        let mut state = ServiceState {
            readers: vec![ReaderState::default()],
            ..ServiceState::default()
        };
        for own in self
            .applications
            .iter()
            .filter(|own| !scope.others.contains(&own.id))
        {
            state.instances.push(InstanceState {
                id: own.id.clone(),
                is_drained: own.drained_at.is_some(),
                check: check_of(scenario.release, own),
                output: String::new(),
            });
            state.has_rollout_drain |= own.drained_at.is_some();
            state.readers[0].serves_host |= !self.has_passed(own.drained_at, scenario.reader_lag);
            state.connections +=
                usize::from(!self.has_passed(own.drained_at, scenario.connection_time));
        }
        state.details.first_instance = state.instances.first().map(|first| Instance {
            id: first.id.clone(),
            port: 0,
        });
        if scenario.rollout.reboots {
            let proxy = InstanceState {
                id: PROXY_INSTANCE.to_owned(),
                check: CheckResult::Unchecked,
                ..state.instances[0].clone()
            };
            state.instances.push(proxy);
            let missing = scenario
                .missing_after_boot
                .filter(|_| self.outcome.boots > 0);
            state.instances.retain(|own| Some(&*own.id) != missing);
        }
        state.details.substitutes = if self.has_substitute() {
            Substitutes::Healthy
        } else {
            Substitutes::None
        };
        state.details.is_accepted = true;
        state.details.progress = Some(self.progress());
        state
    }

    /// Each instance in rotation gets five requests a second, and so does another host.
    fn observe(&self, request: &WatchRequest) -> Observation {
        let series = |own: Option<&Application>| {
            let second = |age: u32| {
                let time = self.now - Duration::from_secs(age.into());
                let is_after = |since: Option<Duration>| since.is_some_and(|since| time >= since);
                if time < self.counting_since || own.is_some_and(|own| is_after(own.drained_at)) {
                    return None;
                }
                let fails = self.scenario.release == Release::Answers500
                    && own.is_some_and(|own| is_after(own.resumed_at));
                let count = RequestCount {
                    requests: 5,
                    errors: if fails { 5 } else { 0 },
                    ..RequestCount::default()
                };
                Some((age, count))
            };
            Series {
                id: own.map(|own| own.id.clone()),
                is_changed: own.is_some_and(|own| own.commands > 0),
                is_served: own.is_none_or(|own| own.drained_at.is_none()),
                seconds: (0..10).filter_map(second).collect(),
            }
        };
        let has_crashed = |own: &Application| {
            self.scenario.release == Release::Crashes
                && self.has_passed(own.resumed_at, 2)
                && request
                    .unchanged
                    .as_ref()
                    .is_some_and(|ids| !ids.contains(&own.id))
        };
        let all = self.applications.iter().map(Some).chain([None]);
        Observation {
            fault: self.applications.iter().any(has_crashed).then(|| Fault {
                reason: "it has crashed".to_owned(),
                unaffected: [].into(),
                is_compared: false,
            }),
            traffic: request.counts_requests.then(|| all.map(series).collect()),
            progress: request.asks_region.then(|| self.progress()),
        }
    }
}

fn check_of(release: Release, own: &Application) -> CheckResult {
    let fails = match release {
        Release::NeverHealthy => own.commands > 0,
        Release::PassesOnce => own.commands > 0 && own.rechecks > 1,
        _ => false,
    };
    if fails {
        CheckResult::Failing
    } else {
        CheckResult::Passing
    }
}
