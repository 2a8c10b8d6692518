//! The results of all health checks of this host, and when they are published.
//!
//! A result counts only for the process that it saw. If an instance may have a new one, its results
//! are discarded, and its checks are *awaited* until each has a new result. An awaited check is
//! published as failing, but is not a problem.

mod flapping;
mod http_probe;
mod link;
mod probe_slots;
mod probe_task;
mod program_probe;
mod redirect;

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::supervisor::ProblemSources;
use hivemind_sections::catalog::{
    CheckKey, CheckSpec, HostServices, Probe, ServiceEntry, ServiceKey,
};
use hivemind_sections::{Health, HealthStatus, HttpRoutes, ServiceSelector};
use hivemind_types::problem::ProblemKind;
use hivemind_types::{ExpectedDuring, ProblemSubject, Symptom};
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until, timeout_at};

use self::flapping::{FlapDetector, SavedHistory};
pub(crate) use self::link::CheckLink;
use self::probe_slots::ProbeSlots;
use self::probe_task::{ProbeContext, ProbeTask, Results, RunningProbe, Start};
use crate::file::ServiceDefinitions;

/// A change of health is published at once. Further changes within this time after it are published
/// together.
const PUBLISH_INTERVAL: Duration = Duration::from_secs(1);

/// A new reason alone, such as another error message of a check that already failed, is published
/// at most this often.
const OUTPUT_INTERVAL: Duration = Duration::from_secs(30);

/// Most awaited results arrive within this time. Readers then see one change instead of two, or
/// none.
pub(crate) const QUICK_RESULTS: Duration = Duration::from_millis(200);

const NO_REPORT: &str = "no report yet";
const AWAITED: &str = "no result since the resume or restart";

/// What a service has said about itself.
#[derive(Clone, Debug)]
pub(crate) struct Report {
    pub(crate) health: Health,
    pub(crate) at: Instant,
}

/// The last report of each check.
pub(crate) type Reports = BTreeMap<CheckKey, Report>;

/// The beginning of a failure.
struct Failure {
    since: Instant,
    output: String,
}

/// What the next process needs to publish the same health.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct SavedChecks {
    pub(crate) results: Vec<(CheckKey, Health)>,
    awaited: Vec<CheckKey>,
    flaps: Vec<SavedHistory>,
    is_host_drained: bool,
}

/// The running health checks and their results.
pub(crate) struct HealthChecks {
    /// The first address that the host publishes. The next [`set`](Self::set) uses it.
    pub(crate) address: Option<IpAddr>,
    /// The routes in the host files.
    pub(crate) routes: watch::Sender<HttpRoutes>,
    probes: BTreeMap<CheckKey, RunningProbe>,
    links: BTreeMap<CheckKey, Arc<CheckLink>>,
    /// Since when each check is awaited. It has no accepted result.
    awaited: BTreeMap<CheckKey, Instant>,
    is_host_drained: bool,
    flaps: FlapDetector,
    /// When each valid report expires, and its TTL.
    expiries: BTreeMap<CheckKey, (Instant, Duration)>,
    latest: watch::Sender<Results>,
    changes: watch::Receiver<Results>,
    /// The results that the host publishes.
    accepted: Results,
    /// When the next change of a status may be accepted.
    next_status: Instant,
    /// When the next change of an output may be accepted.
    next_output: Instant,
    failures: BTreeMap<CheckKey, Failure>,
    /// The first output of each current warning.
    warnings: BTreeMap<CheckKey, String>,
    slots: Arc<ProbeSlots>,
    /// Gets the failures of the tasks.
    problems: ProblemSources,
}

fn failing(output: String) -> Health {
    Health {
        status: HealthStatus::Failing,
        output,
    }
}

fn expired(ttl: Duration) -> Health {
    failing(format!("no report within {} s", ttl.as_secs_f64()))
}

fn is_failing(health: &Health) -> bool {
    health.status == HealthStatus::Failing
}

fn by_key(entries: &[ServiceEntry]) -> BTreeMap<ServiceKey, &ServiceEntry> {
    entries.iter().map(|entry| (entry.key(), entry)).collect()
}

/// The checks of some services, by their kind.
struct Definitions<'a> {
    /// The probes that should run.
    wanted: BTreeMap<&'a CheckKey, ProbeTask>,
    /// The checks that wait for reports.
    waiting: BTreeMap<&'a CheckKey, &'a CheckSpec>,
}

impl<'a> Definitions<'a> {
    fn of(services: &'a ServiceDefinitions, address: Option<IpAddr>) -> Self {
        let entries = by_key(&services.entries);
        let mut wanted = BTreeMap::new();
        let mut waiting = BTreeMap::new();
        for (key, check) in &services.checks {
            if check.probe == Probe::Report {
                waiting.insert(key, check);
            } else {
                let service = key
                    .service
                    .as_ref()
                    .and_then(|service| entries.get(service));
                wanted.insert(
                    key,
                    ProbeTask::new(check, service.map(|entry| ServiceSelector::from(*entry)))
                        .at(address),
                );
            }
        }
        Definitions { wanted, waiting }
    }
}

impl HealthChecks {
    pub(crate) fn new(problems: ProblemSources) -> Self {
        let (latest, changes) = watch::channel(Results::new());
        HealthChecks {
            address: None,
            routes: watch::Sender::default(),
            probes: BTreeMap::new(),
            links: BTreeMap::new(),
            awaited: BTreeMap::new(),
            is_host_drained: false,
            flaps: FlapDetector::default(),
            expiries: BTreeMap::new(),
            latest,
            changes,
            accepted: Results::new(),
            next_status: Instant::now(),
            next_output: Instant::now(),
            failures: BTreeMap::new(),
            warnings: BTreeMap::new(),
            slots: ProbeSlots::new(problems.source()),
            problems,
        }
    }

    /// Replaces the checks. Unchanged checks keep their results.
    pub(crate) fn set(&mut self, services: &ServiceDefinitions, reports: &Reports) {
        let definitions = Definitions::of(services, self.address);
        let Definitions { wanted, waiting } = &definitions;
        self.probes
            .retain(|key, running| wanted.get(key) == Some(&running.task));
        let exists = |key: &CheckKey| wanted.contains_key(key) || waiting.contains_key(key);
        self.awaited.retain(|key, _| exists(key));
        self.links.retain(|key, _| exists(key));
        let stays = |key: &CheckKey| self.probes.contains_key(key) || waiting.contains_key(key);
        self.latest
            .send_modify(|results| results.retain(|key, _| stays(key)));
        self.accepted.retain(|key, _| stays(key));
        self.failures.retain(|key, _| stays(key));
        self.warnings.retain(|key, _| stays(key));
        self.expiries.clear();
        self.start(definitions, reports);
    }

    /// Like [`set`](Self::set) with the present services and these new ones.
    pub(crate) fn add(&mut self, services: &ServiceDefinitions, reports: &Reports) {
        self.start(Definitions::of(services, self.address), reports);
    }

    fn start(&mut self, Definitions { wanted, waiting }: Definitions<'_>, reports: &Reports) {
        for (key, check) in waiting {
            self.set_report(key, check, reports.get(key));
        }
        for (key, probe) in wanted {
            if !self.probes.contains_key(key) {
                self.start_probe(key.clone(), probe, Start::New);
            }
        }
    }

    fn start_probe(&mut self, key: CheckKey, probe: ProbeTask, start: Start) {
        let supervisor = self
            .problems
            .supervisor(format!("runs the check {:?}", key.id));
        let context = ProbeContext {
            slots: Arc::clone(&self.slots),
            link: Arc::clone(self.links.entry(key.clone()).or_default()),
            routes: self.routes.subscribe(),
        };
        self.probes.insert(
            key.clone(),
            probe.spawn(key, start, context, supervisor, self.latest.clone()),
        );
    }

    /// `None` for an unknown check.
    pub(crate) fn link(&self, key: &CheckKey) -> Option<Arc<CheckLink>> {
        self.links.get(key).cloned()
    }

    fn await_result(&mut self, key: &CheckKey) {
        self.latest.send_modify(|results| drop(results.remove(key)));
        self.accepted.remove(key);
        self.awaited.insert(key.clone(), Instant::now());
    }

    /// Discards the results of the selected probes, also if they have begun, and probes at once.
    pub(crate) fn recheck(&mut self, is_selected: impl Fn(&CheckKey) -> bool) {
        let stopped: Vec<_> = self
            .probes
            .extract_if(.., |key, _| is_selected(key))
            .map(|(key, running)| (key, running.task))
            .collect();
        for (key, probe) in stopped {
            let was_failing = self
                .latest
                .borrow()
                .get(&key)
                .map_or(self.failures.contains_key(&key), is_failing);
            self.await_result(&key);
            self.start_probe(key, probe, Start::Recheck { was_failing });
        }
    }

    /// A failing or expired report stays: it holds its instance back too, and says why.
    pub(crate) fn discard_reports(
        &mut self,
        reports: &mut Reports,
        is_selected: impl Fn(&CheckKey) -> bool,
    ) {
        reports.retain(|key, report| {
            let Some((expiry, ttl)) = self.expiries.get_mut(key) else {
                return true;
            };
            if !is_selected(key) || is_failing(&report.health) {
                return true;
            }
            *expiry = Instant::now() + *ttl;
            self.await_result(key);
            false
        });
    }

    pub(crate) fn is_host_drained(&self) -> bool {
        self.is_host_drained
    }

    /// Follows the drain of the whole host. Returns whether it has ended, which starts all probes
    /// again.
    pub(crate) fn set_host_drained(&mut self, is_drained: bool) -> bool {
        let is_resumed = self.is_host_drained && !is_drained;
        if is_resumed {
            self.recheck(|_| true);
        }
        self.is_host_drained = is_drained;
        is_resumed
    }

    pub(crate) fn save(&self) -> SavedChecks {
        SavedChecks {
            results: self.accepted.clone().into_iter().collect(),
            awaited: self.awaited.keys().cloned().collect(),
            flaps: self.flaps.save(),
            is_host_drained: self.is_host_drained,
        }
    }

    /// Continues after a former process. Until its first result, each probe has the saved one, or
    /// is awaited. Call [`set`](Self::set) before this, and again afterwards.
    pub(crate) fn restore(&mut self, saved: SavedChecks) {
        for key in &saved.awaited {
            if !self.probes.contains_key(key) {
                self.await_result(key);
            }
        }
        self.awaited
            .extend(self.probes.keys().map(|key| (key.clone(), Instant::now())));
        self.latest.send_modify(|results| {
            for (key, health) in saved.results {
                results.entry(key).or_insert(health);
            }
        });
        self.flaps.restore(saved.flaps);
        self.is_host_drained = saved.is_host_drained;
    }

    /// Gives the probes that have just become awaited a moment for their results.
    pub(crate) async fn quick_results(&mut self) {
        for (key, since) in self
            .awaited
            .iter()
            .filter(|(key, _)| self.probes.contains_key(key))
        {
            let deadline = *since + QUICK_RESULTS;
            if Instant::now() < deadline {
                // A slower check is published as awaited.
                drop(
                    timeout_at(
                        deadline,
                        self.changes.wait_for(|results| results.contains_key(key)),
                    )
                    .await,
                );
            }
        }
    }

    /// Sets the result of a check that waits for reports.
    pub(crate) fn set_report(
        &mut self,
        key: &CheckKey,
        check: &CheckSpec,
        report: Option<&Report>,
    ) {
        let link = self.links.entry(key.clone()).or_default();
        if let Some(report) = report.filter(|report| !is_failing(&report.health)) {
            link.note_pass(report.at);
        }
        if report.is_none()
            && let Some(since) = self.awaited.get(key)
        {
            self.expiries
                .insert(key.clone(), (*since + check.interval, check.interval));
            return;
        }
        let health = match report {
            Some(report) if report.at + check.interval > Instant::now() => {
                self.expiries
                    .insert(key.clone(), (report.at + check.interval, check.interval));
                report.health.clone()
            }
            Some(_) => expired(check.interval),
            None if check.first_status.is_some() => failing(String::new()),
            None => failing(NO_REPORT.to_owned()),
        };
        self.latest
            .send_modify(|results| drop(results.insert(key.clone(), health)));
    }

    /// Waits until no check depends on its first status any more.
    pub(crate) async fn first_results(&mut self, services: &ServiceDefinitions) {
        let concerned = || {
            services.checks.iter().filter(|(key, check)| {
                check.first_status.is_some() && !self.awaited.contains_key(key)
            })
        };
        let has_all = |results: &Results| concerned().all(|(key, _)| results.contains_key(key));
        self.changes
            .wait_for(has_all)
            .await
            .map(drop)
            .expect("this has the sender");
    }

    /// Lets the next [`accept`](Self::accept) take a new status without a delay, because a client
    /// waits for it.
    pub(crate) fn hurry(&mut self) {
        self.next_status = Instant::now();
    }

    /// When the latest results may be published, and whether a status has changed. `None` if they
    /// are not new.
    fn due(&self, latest: &Results) -> Option<(Instant, bool)> {
        if *latest == self.accepted {
            return None;
        }
        let is_important = |old: &Health, new: &Health| {
            old.status != new.status || (old.output.is_empty() && !new.output.is_empty())
        };
        let has_new_status = self
            .accepted
            .iter()
            .any(|(key, old)| latest.get(key).is_some_and(|new| is_important(old, new)));
        // A first result is not a change. If the service fails right after it, that is published at
        // once too.
        let due = match latest.keys().any(|key| !self.accepted.contains_key(key)) {
            true => Instant::now(),
            false if has_new_status => self.next_status,
            false => self.next_output,
        };
        Some((due, has_new_status))
    }

    /// Takes the latest results if they are due. Returns whether it did.
    pub(crate) fn accept(&mut self) -> bool {
        let latest = self.latest.borrow();
        let Some((_, has_new_status)) = self.due(&latest).filter(|(due, _)| *due <= Instant::now())
        else {
            return false;
        };
        self.accepted.clone_from(&latest);
        self.awaited.retain(|key, _| !latest.contains_key(key));
        let now = Instant::now();
        if has_new_status {
            self.next_status = now + PUBLISH_INTERVAL;
        }
        self.next_output = now + OUTPUT_INTERVAL;
        for (key, health) in &self.accepted {
            if health.status == HealthStatus::Failing {
                self.failures.entry(key.clone()).or_insert_with(|| Failure {
                    since: now,
                    output: health.output.clone(),
                });
            } else {
                self.failures.remove(key);
            }
            if health.status == HealthStatus::Warning {
                let warning = self.warnings.entry(key.clone());
                warning.or_insert_with(|| health.output.clone());
            } else {
                self.warnings.remove(key);
            }
        }
        true
    }

    /// Waits until new results are [accepted](Self::accept), or an instance no longer flaps. Cancel
    /// safe.
    pub(crate) async fn changed(&mut self) {
        loop {
            let now = Instant::now();
            for (key, (_, ttl)) in self
                .expiries
                .extract_if(.., |_, (expiry, _)| *expiry <= now)
            {
                self.latest
                    .send_modify(|results| drop(results.insert(key, expired(ttl))));
            }
            self.changes.mark_unchanged();
            if self.accept()
                || self
                    .flaps
                    .next_release
                    .take_if(|release| *release <= now)
                    .is_some()
            {
                return;
            }
            let due = self.due(&self.latest.borrow()).map(|(due, _)| due);
            let due = self
                .expiries
                .values()
                .map(|(expiry, _)| *expiry)
                .chain(due)
                .chain(self.flaps.next_release)
                .min();
            tokio::select! {
                changed = self.changes.changed() => changed.expect("this has the sender"),
                () = sleep_until(due.unwrap_or(now)), if due.is_some() => {}
            }
        }
    }

    /// The services with the accepted results. A service is never published as passing before that
    /// is known. While a check has no result, the service keeps the results in `published`, and a
    /// new one is left out. `None` if that happens before this process has published anything.
    pub(crate) fn to_publish(
        &self,
        definitions: &ServiceDefinitions,
        published: Option<&HostServices>,
    ) -> Option<HostServices> {
        let mut services = self.with_results(definitions, &self.accepted);
        let unknown = definitions.checks.iter().filter(|(key, check)| {
            check.first_status.is_none() && !self.accepted.contains_key(key)
        });
        let unknown = unknown.filter(|(key, _)| !self.awaited.contains_key(key));
        let unknown: BTreeSet<&ServiceKey> = unknown
            .filter_map(|(key, _)| key.service.as_ref())
            .collect();
        if unknown.is_empty() {
            return Some(services);
        }
        let published = published?;
        let before = by_key(&published.entries);
        // Readers judge a port by the published checks, and these are still the former ones.
        for waiting in services
            .entries
            .iter()
            .filter(|entry| unknown.contains(&entry.key()))
        {
            if published.unchecked_ports.contains(&waiting.port) {
                services.unchecked_ports.insert(waiting.port);
            } else {
                services.unchecked_ports.remove(&waiting.port);
            }
        }
        services
            .entries
            .retain(|entry| !unknown.contains(&entry.key()) || before.contains_key(&entry.key()));
        for entry in services
            .entries
            .iter_mut()
            .filter(|entry| unknown.contains(&entry.key()))
        {
            entry.checks = before[&entry.key()].checks.clone();
            entry.awaits_check |= before[&entry.key()].awaits_check;
        }
        Some(services)
    }

    /// The services with the latest results, which may not be published yet.
    pub(crate) fn current(&self, definitions: &ServiceDefinitions) -> HostServices {
        self.with_results(definitions, &self.latest.borrow())
    }

    /// Runs the probes of a service now. Their results count as usual.
    pub(crate) fn probe_now(&self, services: &HostServices, service: &str) {
        for entry in services.entries.iter().filter(|one| one.label() == service) {
            let mut key = CheckKey::only(entry.key());
            for id in entry.checks.keys() {
                key.id.clone_from(id);
                if let Some(link) = self.links.get(&key) {
                    link.end_interval();
                }
            }
        }
    }

    fn with_results(&self, definitions: &ServiceDefinitions, results: &Results) -> HostServices {
        let is_awaited =
            |key: &CheckKey| self.awaited.contains_key(key) && !results.contains_key(key);
        let mut services = definitions.with_results(|key, check| match results.get(key) {
            Some(health) => Some(health.clone()),
            None if is_awaited(key) => Some(failing(AWAITED.to_owned())),
            None => check.first_status.map(|status| Health {
                status,
                output: String::new(),
            }),
        });
        let awaited: BTreeSet<_> = self
            .awaited
            .keys()
            .filter(|key| is_awaited(key))
            .map(|key| &key.service)
            .collect();
        let failed: BTreeSet<_> = results
            .iter()
            .filter(|(_, health)| is_failing(health))
            .map(|(key, _)| &key.service)
            .collect();
        for entry in &mut services.entries {
            // The checks of the whole host count for the instances with an id.
            let is_in = |set: &BTreeSet<&Option<ServiceKey>>| {
                set.contains(&Some(entry.key())) || (entry.id.is_some() && set.contains(&None))
            };
            entry.awaits_check = is_in(&awaited) && !is_in(&failed);
        }
        services
    }

    /// Marks the instances that readers should hold back although their checks pass. Call it for
    /// all that is published, with its drains.
    pub(crate) fn hold_back(&mut self, services: &mut HostServices) {
        if self.is_host_drained {
            // Readers can hear of the resume before this host does.
            services.outdate_results();
            self.flaps = FlapDetector::default();
        } else {
            self.flaps.mark(services);
        }
    }

    /// When a check began to fail, if it does.
    pub(crate) fn failing_since(&self, key: &CheckKey) -> Option<Instant> {
        self.failures.get(key).map(|failure| failure.since)
    }

    /// The checks with a failure or a warning, unless their services are drained, and the flapping
    /// instances. A problem stays the same while the status of its check does.
    pub(crate) fn problems(&self, published: &HostServices) -> Vec<Symptom> {
        let entries = by_key(&published.entries);
        let describe = |key: &CheckKey, name: &str, state: &str, output: &str| {
            let output = if output.is_empty() {
                "`hivemind service list` shows its state"
            } else {
                output
            };
            let Some(service) = &key.service else {
                let message = format!(
                    "the health check {:?} of the host {state}: {output}",
                    key.id
                );
                return Some(Symptom::new(
                    ProblemKind::Role,
                    &format!("check/{}", key.id),
                    message,
                ));
            };
            let entry = entries.get(service).filter(|entry| entry.drain.is_none())?;
            let id = entry
                .id
                .as_ref()
                .map(|id| format!(" with the id {id:?}"))
                .unwrap_or_default();
            let port = if entry.is_worker {
                String::new()
            } else {
                format!(" on port {}", entry.port)
            };
            let message = format!(
                "the health check of the service `{}`{port}{id} {state}: {output}",
                entry.label(),
            );
            Some(
                Symptom::new(ProblemKind::Role, name, message)
                    .about(ProblemSubject::Service(entry.label().to_string())),
            )
        };
        // The voters report the loss of the last instance with the same id.
        let failures = self
            .failures
            .iter()
            .filter_map(|(key, failure)| describe(key, "unhealthy", "fails", &failure.output));
        let warnings = self
            .warnings
            .iter()
            .filter_map(|(key, output)| describe(key, "check-warning", "has a warning", output));
        failures
            .chain(warnings)
            .map(|symptom| symptom.expected(ExpectedDuring::Drain))
            .chain(self.flaps.problems())
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use hivemind_sections::catalog::UrlProbe;
    use tokio::net::TcpListener;

    use super::*;

    fn key(port: u16) -> CheckKey {
        CheckKey::only(ServiceKey::Port("web".to_owned(), port))
    }

    #[tokio::test(start_paused = true)]
    async fn a_failure_right_after_the_first_result_is_returned_at_once_and_further_changes_once_a_second()
     {
        let mut checks = HealthChecks::new(ProblemSources::default());
        let start = Instant::now();
        for (port, status, seconds) in [
            (80, HealthStatus::Passing, 0),
            (80, HealthStatus::Failing, 0),
            (80, HealthStatus::Passing, 1),
            (81, HealthStatus::Failing, 1),
            (81, HealthStatus::Passing, 2),
        ] {
            let health = Health {
                status,
                output: String::new(),
            };
            checks
                .latest
                .send_modify(|results| drop(results.insert(key(port), health)));
            checks.changed().await;
            assert_eq!(
                (
                    checks.accepted[&key(port)].status,
                    start.elapsed().as_secs()
                ),
                (status, seconds)
            );
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_new_reason_of_a_failing_check_is_returned_every_30_s_and_is_not_a_new_problem() {
        let mut checks = HealthChecks::new(ProblemSources::default());
        let start = Instant::now();
        for (output, seconds) in [("answers 500", 0), ("answers 404", 30)] {
            checks
                .latest
                .send_modify(|results| drop(results.insert(key(80), failing(output.to_owned()))));
            checks.changed().await;
            assert_eq!(
                (
                    checks.accepted[&key(80)].output.as_str(),
                    start.elapsed().as_secs()
                ),
                (output, seconds)
            );
        }
        let mut published = HostServices::new(vec![ServiceEntry::new("web", 80)]);
        assert!(
            matches!(&checks.problems(&published)[..], [problem] if problem.message.ends_with("fails: answers 500"))
        );
        published.entries[0].drain = Some(String::new());
        assert_eq!(checks.problems(&published), []);
    }

    #[tokio::test]
    async fn a_service_is_published_with_the_result_of_its_first_check() {
        let mut checks = HealthChecks::new(ProblemSources::default());
        let mut services = ServiceDefinitions {
            entries: vec![ServiceEntry::new("web", 80), ServiceEntry::new("db", 5432)],
            checks: Vec::new(),
        };
        let unchecked = checks
            .to_publish(&services, None)
            .expect("nothing is missing");
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let check = CheckSpec {
            probe: Probe::Url(UrlProbe::new(format!(
                "tcp://{}",
                listener.local_addr().unwrap()
            ))),
            timeout: Duration::from_secs(30),
            ..Default::default()
        };
        services.checks.push((key(80), check));
        checks.set(&services, &Reports::new());
        assert_eq!(
            checks.to_publish(&services, None),
            None,
            "after a start, what was published before stays"
        );
        assert_eq!(
            checks.to_publish(&services, Some(&unchecked)),
            Some(unchecked),
            "a service that gets a check stays as it was"
        );
        let without_web = HostServices::new(vec![ServiceEntry::new("db", 5432)]);
        assert_eq!(
            checks.to_publish(&services, Some(&without_web)),
            Some(without_web),
            "a new service waits, but not the others"
        );
        checks.changed().await;
        let checked = checks.to_publish(&services, None).expect("complete");
        assert_eq!(
            checked
                .checks()
                .map(|(_, check)| check.health.status)
                .collect::<Vec<_>>(),
            [HealthStatus::Passing]
        );
        checks.set(&services, &Reports::new());
        assert_eq!(
            checks.to_publish(&services, None),
            Some(checked),
            "an unchanged check keeps its result"
        );
    }
}
