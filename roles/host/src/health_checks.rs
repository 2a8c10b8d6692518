//! Runs the health checks of the services on this host.

use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, RandomState};
use std::time::Duration;

use hivemind_sections::limits::short_line;
use hivemind_sections::{Health, HealthStatus, Service, ServiceSection};
use hivemind_supervisor::{ProblemSources, Supervisor};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use crate::file::{CheckTarget, HealthCheck};
use crate::http_probe::{HttpProbe, connect};
use crate::program_probe;
use crate::service_state::ServiceState;

/// A change of health is published at once. Further changes within this time after it are published together.
const PUBLISH_INTERVAL: Duration = Duration::from_secs(1);

/// A new reason alone, such as another error message of a check that already failed, is published at most this often.
pub(crate) const OUTPUT_INTERVAL: Duration = Duration::from_secs(30);

/// A service of this host: its name and port.
type ServiceKey = (String, u16);
pub(crate) type Results = BTreeMap<ServiceKey, Health>;

/// The running health checks and their results.
pub(crate) struct HealthChecks {
    /// Each set has one task, which ends with it.
    running: BTreeMap<ServiceKey, (HealthCheck, JoinSet<()>)>,
    results: watch::Sender<Results>,
    changes: watch::Receiver<Results>,
    /// The results that were returned.
    returned: Results,
    /// When the next change of a status may be returned.
    next_publish: Instant,
    /// When the next change of an output may be returned.
    next_output: Instant,
    /// The failing services, with the output when they began to fail.
    failing: BTreeMap<ServiceKey, String>,
    /// What the services report about themselves.
    state: watch::Receiver<ServiceState>,
    /// Gets the failures of the tasks.
    problems: ProblemSources,
}

impl HealthChecks {
    pub(crate) fn new(state: watch::Receiver<ServiceState>, problems: ProblemSources) -> Self {
        let (results, changes) = watch::channel(Results::new());
        let (running, returned, now) = (BTreeMap::new(), Results::new(), Instant::now());
        HealthChecks { running, results, changes, returned, next_publish: now, next_output: now, failing: BTreeMap::new(), state, problems }
    }

    /// Replaces the checks. Unchanged checks keep their results.
    pub(crate) fn set(&mut self, checks: &[HealthCheck]) {
        self.running.retain(|_, (running, _)| checks.contains(running));
        let running = &self.running;
        // This is not a new result, which `changed` waits for.
        self.results.send_if_modified(|results| {
            results.retain(|key, _| running.contains_key(key));
            false
        });
        self.returned.retain(|key, _| running.contains_key(key));
        self.failing.retain(|key, _| running.contains_key(key));
        for check in checks {
            self.running.entry((check.service.clone(), check.port)).or_insert_with(|| {
                let mut task = JoinSet::new();
                let supervisor = self.problems.supervisor(format!("checks the service `{}` on port {}", check.service, check.port));
                task.spawn(run_supervised(check.clone(), supervisor, self.state.clone(), self.results.clone()));
                (check.clone(), task)
            });
        }
    }

    /// The services with the results of their checks, as far as [`changed`](Self::changed) has returned them. A service is never published
    /// as passing before that is known: while a check has no result, the service stays as in `published`, which omits a new one. `None` if a
    /// result is missing and this process has published nothing yet.
    pub(crate) fn with_results(&self, section: &ServiceSection, published: Option<&ServiceSection>) -> Option<ServiceSection> {
        let mut services = Vec::new();
        for service in &section.services {
            let key = (service.name.clone(), service.port);
            let health = match self.returned.get(&key) {
                _ if !self.running.contains_key(&key) => None,
                Some(health) => Some(health.clone()),
                None => {
                    let is_same = |one: &&Service| (&one.name, one.port) == (&service.name, service.port);
                    let Some(before) = published?.services.iter().find(is_same) else { continue };
                    before.health.clone()
                }
            };
            services.push(Service { health, ..service.clone() });
        }
        Some(ServiceSection { services })
    }

    /// Waits for new results. Changes of a status are returned at most once a second, and those of an output every 30 s. The first result of a check is returned at once, and is
    /// not such a change: if the service fails right after it started, that is published at once too. Cancel safe.
    pub(crate) async fn changed(&mut self) {
        loop {
            let latest = self.changes.borrow_and_update().clone();
            let has_first_result = latest.keys().any(|key| !self.returned.contains_key(key));
            let has_new_status =
                self.returned.iter().any(|(key, health)| latest.get(key).map(|latest| latest.status) != Some(health.status));
            let has_change = self.returned.iter().any(|(key, health)| latest.get(key) != Some(health));
            let due = if has_new_status { self.next_publish } else { self.next_output };
            let now = Instant::now();
            if has_first_result || (has_change && now >= due) {
                if has_new_status {
                    self.next_publish = now + PUBLISH_INTERVAL;
                }
                self.next_output = now + OUTPUT_INTERVAL;
                let failing = latest.iter().filter(|(_, health)| health.status == HealthStatus::Failing);
                let mut before = std::mem::take(&mut self.failing);
                self.failing =
                    failing.map(|(key, health)| before.remove_entry(key).unwrap_or_else(|| (key.clone(), health.output.clone()))).collect();
                self.returned = latest;
                return;
            }
            tokio::select! {
                changed = self.changes.changed() => changed.expect("this has the sender"),
                () = sleep_until(due), if has_change => {}
            }
        }
    }

    /// What operators should know: the failing checks, unless the service is drained. A problem stays the same while a service fails.
    pub(crate) fn problems(&self, state: &ServiceState) -> Vec<String> {
        let failing = self.failing.iter().filter(|((name, port), _)| !state.is_drained(name, *port));
        failing.map(|((name, port), output)| format!("the health check of the service `{name}` on port {port} fails: {output}")).collect()
    }
}

/// Runs a check until the task is ended.
pub(crate) async fn run_supervised(
    check: HealthCheck,
    mut supervisor: Supervisor,
    state: watch::Receiver<ServiceState>,
    results: watch::Sender<Results>,
) {
    let task = || async {
        match check.target {
            CheckTarget::Report { ttl } => follow_reports(check.clone(), ttl, state.clone(), results.clone()).await,
            _ => run(check.clone(), results.clone()).await,
        }
    };
    while supervisor.must_restart(task(), std::future::pending::<()>()).await {
        // The last result may be old. And while a check has none, the host publishes nothing after a start.
        let health = Health { status: HealthStatus::Failing, output: "the task that runs the check has failed".to_owned() };
        results.send_modify(|results| drop(results.insert((check.service.clone(), check.port), health)));
    }
}

/// Probes a service again and again.
async fn run(check: HealthCheck, results: watch::Sender<Results>) {
    let mut http = HttpProbe::default();
    let mut state = State::default();
    // The first result is needed at once. Then the checks of many hosts that started together spread over the interval.
    let mut next_check = Instant::now() + check.interval.mul_f64(random_fraction());
    loop {
        let no_answer = |_| Err(format!("no answer within {} s", check.timeout.as_secs_f64()));
        let result = match &check.target {
            CheckTarget::Http(target) => timeout(check.timeout, http.run(target)).await.unwrap_or_else(no_answer),
            CheckTarget::Tcp { address } => {
                let connected = async { connect(address).await.map(|_| (HealthStatus::Passing, String::new())) };
                timeout(check.timeout, connected).await.unwrap_or_else(no_answer)
            }
            CheckTarget::Program { command } => program_probe::run(command, &check).await,
            CheckTarget::Report { .. } => return,
        };
        let (status, output) = result.unwrap_or_else(|error| (HealthStatus::Failing, error));
        if let Some(health) = state.update(&check, status, &output) {
            results.send_modify(|results| drop(results.insert((check.service.clone(), check.port), health)));
        }
        sleep_until(next_check).await;
        next_check = Instant::now() + check.interval;
    }
}

/// Publishes what a service reports about itself, until the task is ended.
async fn follow_reports(check: HealthCheck, ttl: Duration, mut state: watch::Receiver<ServiceState>, results: watch::Sender<Results>) {
    let mut last = None;
    loop {
        let report = state.borrow_and_update().last_report(&check.service, check.port).cloned();
        let expiry = report.as_ref().map(|report| report.at + ttl).filter(|expiry| *expiry > Instant::now());
        let health = match report {
            Some(report) if expiry.is_some() => report.health,
            Some(_) => Health { status: HealthStatus::Failing, output: format!("no report within {} s", ttl.as_secs_f64()) },
            None => Health { status: HealthStatus::Failing, output: "no report yet".to_owned() },
        };
        if last.replace(health.clone()).as_ref() != Some(&health) {
            results.send_modify(|results| drop(results.insert((check.service.clone(), check.port), health)));
        }
        tokio::select! {
            changed = state.changed() => if changed.is_err() { return },
            () = sleep_until(expiry.unwrap_or_else(Instant::now)), if expiry.is_some() => {}
        }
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
    /// The number of results in a row that contradict the status.
    contradictions: u32,
}

impl State {
    /// Returns the new health if it changed. The first result counts at once.
    fn update(&mut self, check: &HealthCheck, status: HealthStatus, output: &str) -> Option<Health> {
        let health = Health { status, output: short_line(output) };
        let needed = match self.health.as_ref().map(|health| health.status) {
            Some(before) if before == status => {
                self.contradictions = 0;
                return (self.health.replace(health.clone()).as_ref() != Some(&health)).then_some(health);
            }
            Some(HealthStatus::Failing) => check.successes,
            Some(_) if status == HealthStatus::Failing => check.failures,
            Some(_) | None => 1,
        };
        self.contradictions += 1;
        if self.contradictions < needed {
            return None;
        }
        *self = State { health: Some(health.clone()), contradictions: 0 };
        Some(health)
    }
}

#[cfg(test)]
mod tests {
    use hivemind_sections::limits::MAX_CHECK_OUTPUT;

    use tokio::net::TcpListener;

    use super::*;

    fn check(target: CheckTarget) -> HealthCheck {
        let (interval, timeout) = (Duration::from_secs(1), Duration::from_secs(5));
        HealthCheck { service: "web".to_owned(), port: 80, target, interval, timeout, failures: 3, successes: 2 }
    }

    #[test]
    fn the_health_changes_after_enough_results_in_a_row() {
        let check = check(CheckTarget::Tcp { address: "a:1".to_owned() });
        let mut state = State::default();
        let mut results = |text: &str| -> String {
            let update = |char| {
                let status = match char {
                    '+' => HealthStatus::Passing,
                    '!' => HealthStatus::Warning,
                    _ => HealthStatus::Failing,
                };
                let Some(Health { status, output }) = state.update(&check, status, &"x\ny".repeat(100)) else { return '.' };
                assert!(output.len() == MAX_CHECK_OUTPUT && !output.contains('\n'), "{output}");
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

    #[tokio::test(start_paused = true)]
    async fn a_failure_right_after_the_first_result_is_returned_at_once_and_further_changes_once_a_second() {
        let mut checks = HealthChecks::new(watch::channel(ServiceState::default()).1, ProblemSources::default());
        let start = Instant::now();
        for (port, status, seconds) in [
            (80, HealthStatus::Passing, 0),
            (80, HealthStatus::Failing, 0),
            (80, HealthStatus::Passing, 1),
            (81, HealthStatus::Failing, 1),
            (81, HealthStatus::Passing, 2),
        ] {
            let health = Health { status, output: String::new() };
            checks.results.send_modify(|results| drop(results.insert(("web".to_owned(), port), health)));
            checks.changed().await;
            assert_eq!((checks.returned[&("web".to_owned(), port)].status, start.elapsed().as_secs()), (status, seconds));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_reason_of_a_failing_check_is_returned_every_30_s_and_is_not_a_new_problem() {
        let mut checks = HealthChecks::new(watch::channel(ServiceState::default()).1, ProblemSources::default());
        let start = Instant::now();
        for (output, seconds) in [("answers 500", 0), ("answers 404", 30)] {
            let health = Health { status: HealthStatus::Failing, output: output.to_owned() };
            checks.results.send_modify(|results| drop(results.insert(("web".to_owned(), 80), health)));
            checks.changed().await;
            assert_eq!((checks.returned[&("web".to_owned(), 80)].output.as_str(), start.elapsed().as_secs()), (output, seconds));
        }
        let mut state = ServiceState::default();
        assert!(matches!(&checks.problems(&state)[..], [problem] if problem.ends_with("fails: answers 500")));
        state.set_drained(&["web:80".parse().unwrap()], true, None);
        assert_eq!(checks.problems(&state), Vec::<String>::new());
        let check = check(CheckTarget::Tcp { address: "a:1".to_owned() });
        let mut last = State::default();
        let outputs = ["500", "500", "404"].map(|output| last.update(&check, HealthStatus::Failing, output).map(|health| health.output));
        assert_eq!(outputs, [Some("500".to_owned()), None, Some("404".to_owned())]);
    }

    #[tokio::test]
    async fn a_service_is_published_with_the_result_of_its_first_check() {
        let mut checks = HealthChecks::new(watch::channel(ServiceState::default()).1, ProblemSources::default());
        let section = ServiceSection { services: vec![Service::new("web", 80), Service::new("db", 5432)] };
        assert_eq!(checks.with_results(&section, None), Some(section.clone()));
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let check = check(CheckTarget::Tcp { address: listener.local_addr().unwrap().to_string() });
        checks.set(std::slice::from_ref(&check));
        assert_eq!(checks.with_results(&section, None), None, "after a start, what was published before stays");
        assert_eq!(checks.with_results(&section, Some(&section)), Some(section.clone()), "a service that gets a check stays as it was");
        let without_web = ServiceSection { services: vec![Service::new("db", 5432)] };
        assert_eq!(checks.with_results(&section, Some(&without_web)), Some(without_web), "a new service waits, but not the others");
        checks.changed().await;
        let services = checks.with_results(&section, None).expect("complete").services;
        assert_eq!((services[0].health.as_ref().map(|health| health.status), &services[1].health), (Some(HealthStatus::Passing), &None));
        checks.set(&[check]);
        assert!(checks.with_results(&section, None).is_some(), "an unchanged check keeps its result");
        checks.set(&[]);
        assert_eq!(checks.with_results(&section, None), Some(section));
    }

    #[tokio::test(start_paused = true)]
    async fn a_check_whose_task_ends_is_a_problem_and_does_not_pass() {
        let (sender, mut problems) = watch::channel(Vec::new());
        let sources = ProblemSources::new(hivemind_types::role::ProblemReporter::new(move |problems| drop(sender.send_replace(problems))));
        // The task ends, because the sender of the reports is gone.
        let mut checks = HealthChecks::new(watch::channel(ServiceState::default()).1, sources);
        checks.set(&[check(CheckTarget::Report { ttl: Duration::from_secs(30) })]);
        problems.wait_for(|problems| problems.iter().any(|problem| problem.contains("`web` on port 80"))).await.unwrap();
        checks.changed().await;
        assert_eq!(checks.problems(&ServiceState::default()).len(), 1);
        checks.set(&[]);
        problems.wait_for(Vec::is_empty).await.unwrap();
    }
}
