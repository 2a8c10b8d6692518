//! The task that probes a service for one check.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, RandomState};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::supervisor::{Backoff, Supervisor};
use hivemind_sections::catalog::{CheckKey, CheckSpec, Probe, names};
use hivemind_sections::limits::short_line;
use hivemind_sections::{Health, HealthStatus, HttpRoutes, ServiceSelector, Url};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use super::http_probe::HttpProbe;
use super::link::CheckLink;
use super::probe_slots::ProbeSlots;
use super::program_probe;

const MIN_INTERVAL: Duration = Duration::from_secs(1);
/// The delays between probes while a resumed instance warms up. Each is used for [`WARM_UP_PROBES`]
/// failures.
const WARM_UP: Backoff = Backoff::new(MIN_INTERVAL, Duration::from_hours(1));
const WARM_UP_PROBES: u32 = 10;
/// The same for the extra probes of a process that has just begun to listen.
const EXTRA_PROBES: Backoff = Backoff::new(Duration::from_millis(200), Duration::from_hours(1));

pub(crate) type Results = BTreeMap<CheckKey, Health>;

/// All that a task depends on. While it stays the same, the check keeps its result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ProbeTask {
    check: CheckSpec,
    /// What a program finds in its environment.
    service: Option<ServiceSelector>,
    /// The label of the service, by which an HTTP check finds its route.
    label: Option<String>,
}

/// Why a task starts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Start {
    New,
    /// Its instance may have a new process. If the check was failing, it still needs all its
    /// successes.
    Recheck {
        was_failing: bool,
    },
}

/// What a task shares with the rest of the host.
pub(crate) struct ProbeContext {
    pub(crate) slots: Arc<ProbeSlots>,
    pub(crate) link: Arc<CheckLink>,
    pub(crate) routes: watch::Receiver<HttpRoutes>,
}

/// A task that runs. It reports no result after this is dropped.
pub(crate) struct RunningProbe {
    pub(crate) task: ProbeTask,
    _abort: JoinSet<()>,
    /// An aborted task can still run for a moment on another thread. It reports only while this
    /// exists.
    _permit: Arc<()>,
}

impl ProbeTask {
    pub(crate) fn new(check: &CheckSpec, service: Option<ServiceSelector>) -> Self {
        let mut check = check.clone();
        check.name.clear();
        check.notes.clear();
        check.first_status = None;
        check.remove_after = None;
        // Only a program is told which service it checks.
        let is_program = matches!(check.probe, Probe::Program(_));
        ProbeTask {
            label: service.as_ref().map(|service| names::label(&service.name)),
            service: if is_program { service } else { None },
            check,
        }
    }

    /// Sends a check that was written as a path to the address that the host publishes, if there is
    /// one.
    pub(crate) fn at(mut self, published: Option<IpAddr>) -> Self {
        if let Probe::Url(probe) = &mut self.check.probe
            && probe.asks_published_address
            && let Some(ip) = published
        {
            let url = Url::split(&probe.url);
            let server = SocketAddr::new(ip, url.port().ok().flatten().unwrap_or_default());
            probe.url = format!("http://{server}{}", url.rest());
        }
        self
    }

    pub(crate) fn spawn(
        self,
        key: CheckKey,
        start: Start,
        context: ProbeContext,
        supervisor: Supervisor,
        results: watch::Sender<Results>,
    ) -> RunningProbe {
        let permit = Arc::new(());
        let weak_permit = Arc::downgrade(&permit);
        let report = move |health| {
            results.send_modify(|results| {
                if weak_permit.strong_count() > 0 {
                    results.insert(key.clone(), health);
                }
            });
        };
        let mut abort = JoinSet::new();
        abort.spawn(
            self.clone()
                .run_supervised(start, context, supervisor, report),
        );
        RunningProbe {
            task: self,
            _abort: abort,
            _permit: permit,
        }
    }

    /// Runs until the task is ended.
    async fn run_supervised(
        self,
        start: Start,
        context: ProbeContext,
        mut supervisor: Supervisor,
        report: impl Fn(Health),
    ) {
        while supervisor
            .must_restart(
                self.run(start, &context, &report),
                std::future::pending::<()>(),
            )
            .await
        {
            // The last result may be old. And while a check has none, the host publishes nothing
            // after a start.
            report(Health {
                status: HealthStatus::Failing,
                output: "the task that runs the check has failed".to_owned(),
            });
        }
    }

    async fn run(&self, start: Start, context: &ProbeContext, report: impl Fn(Health)) {
        let check = &self.check;
        let interval = check.interval.max(MIN_INTERVAL);
        let mut http = HttpProbe::default();
        let mut state = State {
            has_failed: start == Start::Recheck { was_failing: true },
            ..State::default()
        };
        let mut is_warming_up = start != Start::New;
        // The first result is needed at once. Then the checks of many hosts that started together
        // spread over the interval.
        let mut next_check = Instant::now() + interval.mul_f64(random_fraction());
        let mut extras = ExtraProbes::default();
        let mut is_extra = false;
        loop {
            let Some((status, output)) = self.probe(&mut http, context).await else {
                return;
            };
            let passes = status != HealthStatus::Failing;
            // An extra probe only shortens a failure. If others counted, a slow start would fail the
            // check, and the successes of a crash loop would hide its failures.
            if (!is_extra || (passes && state.has_failed))
                && let Some(health) = state.update(check, status, &output)
            {
                report(health);
            }
            is_warming_up &= !passes;
            if is_warming_up {
                // A deployment waits for the first success, and the interval can be an hour.
                next_check = next_check.min(
                    Instant::now() + WARM_UP.delay_after(state.failures.div_ceil(WARM_UP_PROBES)),
                );
            }
            let next_extra = extras.next_after(passes);
            is_extra = tokio::select! {
                biased;
                () = sleep_until(next_check) => false,
                () = context.link.interval_ended() => false,
                () = context.link.new_process() => {
                    extras.begin();
                    true
                }
                () = sleep_until(next_extra.unwrap_or(next_check)), if next_extra.is_some() => true,
            };
            if !is_extra {
                next_check = context.slots.align(Instant::now() + interval, interval);
            }
        }
    }

    /// The status and the output of one probe. `None` if the check has nothing to probe.
    async fn probe(
        &self,
        http: &mut HttpProbe,
        context: &ProbeContext,
    ) -> Option<(HealthStatus, String)> {
        let check = &self.check;
        let no_answer = |_| {
            Err(format!(
                "no answer within {} s",
                check.timeout.as_secs_f64()
            ))
        };
        let _turn = context.slots.acquire(&check.probe).await;
        let began_at = Instant::now();
        let server_name = || server_name(&context.routes.borrow(), self.label.as_ref()?);
        let result = match &check.probe {
            Probe::Url(probe) => timeout(check.timeout, http.run(probe, server_name))
                .await
                .unwrap_or_else(no_answer),
            Probe::Program(command) => {
                program_probe::run(command, self.service.as_ref(), check.timeout).await
            }
            _ => return None,
        };
        let (status, output) = result.unwrap_or_else(|error| (HealthStatus::Failing, error));
        if status != HealthStatus::Failing {
            context.link.note_pass(began_at);
        }
        Some((status, output))
    }
}

/// A name under which clients reach a service. A wildcard does not say which names the application
/// knows.
fn server_name(routes: &HttpRoutes, label: &str) -> Option<String> {
    routes
        .contents()
        .filter(|content| content.service == Some(label))
        .flat_map(|content| &content.route.names)
        .find(|name| !name.starts_with('*'))
        .cloned()
}

/// The probes between the regular ones, from the start of a new process until its first success.
#[derive(Default)]
struct ExtraProbes {
    /// The number of failures since the start. `None` without a new process.
    failures: Option<u32>,
}

impl ExtraProbes {
    fn begin(&mut self) {
        self.failures = Some(0);
    }

    /// When the next one is due, after a probe with this result.
    fn next_after(&mut self, passes: bool) -> Option<Instant> {
        if passes {
            self.failures = None;
        }
        let failures = self.failures.as_mut()?;
        *failures = failures.saturating_add(1);
        Some(Instant::now() + EXTRA_PROBES.delay_after(failures.div_ceil(WARM_UP_PROBES)))
    }
}

/// A random number from 0 to 1, from the seed of a hash map. It need not be unpredictable.
fn random_fraction() -> f64 {
    f64::from(RandomState::new().hash_one(()) as u32) / f64::from(u32::MAX)
}

/// Decides when the results of a check change the health of the service.
#[derive(Debug, Default)]
struct State {
    /// `None` before the first result.
    health: Option<Health>,
    /// The number of failures in a row.
    failures: u32,
    /// The number of other results in a row.
    successes: u32,
    /// Whether failures have caused the status, so that only enough successes end it.
    has_failed: bool,
}

impl State {
    /// Returns the new health if it changed. The first result counts at once.
    fn update(&mut self, check: &CheckSpec, status: HealthStatus, output: &str) -> Option<Health> {
        let status = if status == HealthStatus::Failing {
            self.after_failure(check)?
        } else {
            self.after_success(check, status)?
        };
        let health = Health {
            status,
            output: short_line(output),
        };
        (self.health.replace(health.clone()).as_ref() != Some(&health)).then_some(health)
    }

    /// `None`: the health stays as it is.
    fn after_failure(&mut self, check: &CheckSpec) -> Option<HealthStatus> {
        self.successes = 0;
        self.failures = self.failures.saturating_add(1);
        let status = if self.failures >= check.failures
            || self
                .health
                .as_ref()
                .is_none_or(|last| last.status == HealthStatus::Failing)
        {
            HealthStatus::Failing
        } else if (1..=self.failures).contains(&check.failures_before_warning) {
            HealthStatus::Warning
        } else {
            return None;
        };
        self.has_failed = true;
        Some(status)
    }

    /// `None`: the health stays as it is.
    fn after_success(&mut self, check: &CheckSpec, status: HealthStatus) -> Option<HealthStatus> {
        self.failures = 0;
        self.successes = self.successes.saturating_add(1);
        self.has_failed &= self.successes < check.successes;
        (!self.has_failed).then_some(status)
    }
}

#[cfg(test)]
mod tests {
    use hivemind_base::supervisor::ProblemSources;
    use hivemind_sections::limits::MAX_CHECK_OUTPUT;
    use hivemind_types::role::ProblemReporter;

    use super::*;

    #[test]
    fn the_health_changes_after_enough_results_in_a_row() {
        let check = CheckSpec {
            failures: 3,
            successes: 2,
            ..Default::default()
        };
        let mut state = State::default();
        let mut results = |text: &str| -> String {
            let update = |char| {
                let status = match char {
                    '+' => HealthStatus::Passing,
                    '!' => HealthStatus::Warning,
                    _ => HealthStatus::Failing,
                };
                let Some(Health { status, output }) =
                    state.update(&check, status, &"x\ny".repeat(100))
                else {
                    return '.';
                };
                assert!(
                    output.len() == MAX_CHECK_OUTPUT && !output.contains('\n'),
                    "{output}"
                );
                match status {
                    HealthStatus::Passing => 'P',
                    HealthStatus::Warning => 'W',
                    HealthStatus::Failing => 'F',
                }
            };
            text.chars().map(update).collect()
        };
        assert_eq!(results("-++-+--+---++"), "F.P.......F.P");
        assert_eq!(results("!!+--!---!!"), "W.P..W..F.W");
    }

    #[test]
    fn fewer_failures_can_be_a_warning_that_only_enough_successes_end() {
        use HealthStatus::{Failing, Passing, Warning};
        let check = CheckSpec {
            failures_before_warning: 2,
            failures: 3,
            successes: 2,
            ..Default::default()
        };
        let mut state = State::default();
        let results = [
            Passing, Failing, Failing, Passing, Passing, Failing, Failing, Failing,
        ];
        let changes =
            results.map(|status| state.update(&check, status, "").map(|health| health.status));
        assert_eq!(
            changes,
            [
                Some(Passing),
                None,
                Some(Warning),
                None,
                Some(Passing),
                None,
                Some(Warning),
                Some(Failing)
            ]
        );
    }

    #[test]
    fn another_reason_is_a_new_result() {
        let mut last = State::default();
        let outputs = ["500", "500", "404"].map(|output| {
            last.update(&CheckSpec::default(), HealthStatus::Failing, output)
                .map(|health| health.output)
        });
        assert_eq!(
            outputs,
            [Some("500".to_owned()), None, Some("404".to_owned())]
        );
    }

    #[tokio::test(start_paused = true)]
    async fn a_check_whose_task_ends_is_a_problem_and_does_not_pass() {
        let (sender, mut problems) = watch::channel(Vec::new());
        let sources = ProblemSources::new(ProblemReporter::new(move |problems| {
            drop(sender.send_replace(problems))
        }));
        let (sender, mut results) = watch::channel(Results::new());
        // The task ends, because this check has nothing to probe.
        let task = ProbeTask::new(&CheckSpec::default(), None);
        let task = task.spawn(
            CheckKey::with_id("a".to_owned(), ""),
            Start::New,
            ProbeContext {
                slots: ProbeSlots::new(sources.source()),
                link: Arc::default(),
                routes: watch::Sender::default().subscribe(),
            },
            sources.supervisor("checks web"),
            sender,
        );
        problems
            .wait_for(|problems| {
                problems
                    .iter()
                    .any(|problem| problem.contains("checks web"))
            })
            .await
            .unwrap();
        results
            .wait_for(|results| {
                results
                    .values()
                    .any(|health| health.status == HealthStatus::Failing)
            })
            .await
            .unwrap();
        drop(task);
        problems.wait_for(Vec::is_empty).await.unwrap();
    }
}
