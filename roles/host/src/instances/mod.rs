//! Keeps the instances with an id of this host, and runs their checks.

mod registrations;

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::time::Duration;

use hivemind_atomic_file as atomic_file;
use hivemind_sections::limits::short_line;
use hivemind_sections::{
    CheckDefinition, Health, HealthStatus, InstanceChange, InstanceList, InstanceRequest, InstanceResponse, ServiceRequestError,
    ServiceSelector,
};
use hivemind_supervisor::ProblemSources;
use hivemind_types::ids::Seq;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep_until, timeout};

use self::registrations::{Registrations, probe};
use crate::file::HealthCheck;
use crate::health_checks::{OUTPUT_INTERVAL, Results, run_supervised};
use crate::local_services::{Reply, write};
use crate::service_state::ServiceState;

/// The files with the [`Registrations`], and with the last reports.
const FILES: [&str; 2] = ["host-instances.json", "host-reports.toml"];

/// A start waits this long for the first results, so that a restart of the daemon takes no healthy instance out of service.
const FIRST_RESULTS: Duration = Duration::from_secs(2);

pub(crate) type Request = (InstanceRequest, Reply<InstanceResponse>);

/// The instances, and the state of their checks.
pub(crate) struct Instances<'a> {
    requests: &'a mut mpsc::Receiver<Request>,
    folder: PathBuf,
    registered: Registrations,
    /// Why the file cannot be read. It is not overwritten.
    damage: Option<String>,
    reports: ServiceState,
    /// Each set has one task, which ends with it.
    probes: BTreeMap<String, (HealthCheck, JoinSet<()>)>,
    results: (watch::Sender<Results>, watch::Receiver<Results>),
    failing_since: BTreeMap<String, Instant>,
    /// What the host must publish.
    pub(crate) list: InstanceList,
    /// When the list was last compared with the checks, and when a new output alone may replace another.
    refreshed: Instant,
    next_output: Instant,
    /// The client that waits until its change is published.
    waiting: Option<Reply<InstanceResponse>>,
    sources: ProblemSources,
}

fn selector(id: &str) -> ServiceSelector {
    ServiceSelector { name: id.to_owned(), port: Some(0) }
}

fn read(path: &Path) -> Result<Registrations, Box<dyn std::error::Error>> {
    let registered: Registrations = match std::fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Registrations::default(),
        bytes => serde_json::from_slice(&bytes?)?,
    };
    Ok(registered.check_limits().map(|()| registered)?)
}

impl<'a> Instances<'a> {
    /// Without a data folder, no requests may arrive.
    pub(crate) async fn start(folder: Option<&Path>, requests: &'a mut mpsc::Receiver<Request>, sources: ProblemSources) -> Self {
        let advice = "correct it or move it aside, and restart the daemon";
        let read =
            |path: PathBuf| read(&path).map_err(|error| format!("cannot read the services in {}: {error}; {advice}", path.display()));
        let registered = folder.map(|folder| read(folder.join(FILES[0]))).transpose();
        let mut instances = Instances {
            requests,
            folder: folder.map(Path::to_owned).unwrap_or_default(),
            damage: registered.as_ref().err().cloned(),
            registered: registered.ok().flatten().unwrap_or_default(),
            // Without the reports, checks fail until the next one.
            reports: folder.and_then(|folder| ServiceState::load(&folder.join(FILES[1])).ok()).unwrap_or_default(),
            probes: BTreeMap::new(),
            results: watch::channel(Results::new()),
            failing_since: BTreeMap::new(),
            list: InstanceList::default(),
            refreshed: Instant::now(),
            next_output: Instant::now(),
            waiting: None,
            sources,
        };
        instances.start_probes();
        drop(timeout(FIRST_RESULTS, instances.results.1.wait_for(|results| results.len() == instances.probes.len())).await);
        instances.refresh();
        instances
    }

    fn start_probes(&mut self) {
        let wanted: Vec<_> = self.registered.checks.iter().filter_map(|(id, check)| probe(id, check).ok()?).collect();
        self.probes.retain(|_, (running, _)| wanted.contains(running));
        self.results.0.send_modify(|results| results.retain(|(id, _), _| self.probes.contains_key(id)));
        for check in wanted {
            self.probes.entry(check.service.clone()).or_insert_with(|| {
                let (mut task, supervisor) = (JoinSet::new(), self.sources.supervisor(format!("runs the check {:?}", check.service)));
                task.spawn(run_supervised(check.clone(), supervisor, watch::channel(ServiceState::default()).1, self.results.0.clone()));
                (check, task)
            });
        }
    }

    fn health(&self, id: &str, check: &CheckDefinition) -> Health {
        let failing = |output| Health { status: HealthStatus::Failing, output };
        match self.reports.last_report(id, 0) {
            Some(report) if self.refreshed < report.at + check.interval => report.health.clone(),
            Some(_) => failing(format!("no report within {} s", check.interval.as_secs_f64())),
            None => self.results.1.borrow().get(&(id.to_owned(), 0)).cloned().unwrap_or_else(|| Health {
                status: check.first_status.filter(|_| !check.url.is_empty()).unwrap_or(HealthStatus::Failing),
                output: String::new(),
            }),
        }
    }

    fn refresh(&mut self) {
        self.refreshed = Instant::now();
        let (current, mut with_new_outputs) = (self.registered.list(|id, check| self.health(id, check)), self.list.clone());
        let failing = current.checks.iter().filter(|(_, check)| check.health.status == HealthStatus::Failing);
        self.failing_since = failing.map(|(id, _)| (id.clone(), self.failing_since.get(id).copied().unwrap_or(self.refreshed))).collect();
        with_new_outputs
            .checks
            .values_mut()
            .zip(current.checks.values())
            .filter(|(old, _)| !old.health.output.is_empty())
            .for_each(|(old, new)| old.health.output.clone_from(&new.health.output));
        if with_new_outputs != current || (self.list != current && self.refreshed >= self.next_output) {
            (self.list, self.next_output) = (current, self.refreshed + OUTPUT_INTERVAL);
        }
    }

    /// The instances that are going to be removed because a check fails, with the time.
    fn removals(&self) -> impl Iterator<Item = (&String, Instant)> {
        let checks = self.registered.checks.iter().filter(|(_, check)| !check.instance.is_empty());
        checks.filter_map(|(id, check)| Some((&check.instance, *self.failing_since.get(id)? + check.remove_after?)))
    }

    /// Waits for a request, or until something else is to [handle](Self::handle). Cancel safe.
    pub(crate) async fn next(&mut self) -> Option<Request> {
        let expiries = self.registered.checks.iter().filter_map(|(id, check)| Some(self.reports.last_report(id, 0)?.at + check.interval));
        let removals = self.removals().map(|(_, time)| time.max(self.refreshed + Duration::from_secs(1)));
        let due = expiries.chain(removals).chain([self.next_output]).filter(|time| *time > self.refreshed).min();
        tokio::select! {
            Some(request) = self.requests.recv() => Some(request),
            _ = self.results.1.changed() => None,
            () = sleep_until(due.unwrap_or(self.refreshed)), if due.is_some() => None,
        }
    }

    /// Updates the list. Call [`Instances::confirm`] when it is published.
    pub(crate) async fn handle(&mut self, request: Option<Request>) {
        let overdue = self.removals().find(|(_, time)| *time <= Instant::now()).map(|(id, _)| id.clone());
        // After an error, it is due again.
        if let Some(id) = overdue
            && self.change(InstanceRequest { changes: vec![InstanceChange::Remove(id.clone())], ..Default::default() }).await.is_ok()
        {
            tracing::info!(?id, "removed a service, because its check has failed for too long");
        }
        if let Some((request, reply)) = request {
            match self.change(request).await {
                Ok(()) => self.waiting = Some(reply),
                Err(error) => drop(reply.send(Err(error))),
            }
        }
        self.refresh();
    }

    /// Answers the last request, with the version of the config or with the reason why it was refused.
    pub(crate) fn confirm(&mut self, published: &Result<Seq, String>) {
        let Some(reply) = self.waiting.take() else { return };
        let response =
            published.clone().map(|seq| InstanceResponse { list: self.registered.list(|id, check| self.health(id, check)), seq });
        drop(
            reply.send(response.map_err(|error| ServiceRequestError::Unavailable(format!("all changes are saved, but the host {error}")))),
        );
    }

    async fn change(&mut self, InstanceRequest { changes, grants, dry_run }: InstanceRequest) -> Result<(), ServiceRequestError> {
        self.damage.clone().map_or(Ok(()), |damage| Err(ServiceRequestError::Unavailable(damage)))?;
        let (mut next, mut reports) = (self.registered.clone(), self.reports.clone());
        changes.iter().try_for_each(|change| next.apply(change, grants.as_ref()))?;
        let is_new = next != self.registered;
        if is_new {
            next.check_limits()?;
        }
        if dry_run {
            return Ok(());
        }
        let ttl = |id: &str| next.checks.get(id).filter(|check| check.url.is_empty()).map(|check| check.interval);
        let ended = self.registered.checks.keys().filter(|id| ttl(id).is_none() && reports.last_report(id, 0).is_some());
        let ended: Vec<_> = ended.map(|id| selector(id)).collect();
        reports.remove(&ended);
        let mut must_save = !ended.is_empty();
        for change in changes {
            let (id, status, output) = match change {
                InstanceChange::Report(id, health) => (id, health.status, short_line(&health.output)),
                InstanceChange::PutCheck(id, CheckDefinition { first_status: Some(status), .. })
                    if !self.registered.checks.contains_key(&id) =>
                {
                    (id, status, String::new())
                }
                _ => continue,
            };
            must_save |= ttl(&id).is_some_and(|ttl| reports.report(&selector(&id), Health { status, output }, ttl));
        }
        let ([file, reports_file], saved) = (FILES.map(|name| self.folder.join(name)), (next.clone(), reports.clone()));
        if must_save {
            write(&reports_file.clone(), move || saved.1.save(&reports_file)).await?;
        }
        if is_new {
            write(&file.clone(), move || atomic_file::replace(&file, &serde_json::to_vec_pretty(&saved.0).map_err(io::Error::other)?))
                .await?;
            self.registered = next;
            self.start_probes();
        }
        self.reports = reports;
        Ok(())
    }

    /// A damaged file, and the checks that fail, unless their instance is drained.
    pub(crate) fn problems(&self) -> impl Iterator<Item = String> {
        let is_drained = |id: &str| self.list.instances.get(id).is_some_and(|instance| instance.drain.is_some());
        let failing =
            self.list.checks.iter().filter(move |(_, check)| check.health.status == HealthStatus::Failing && !is_drained(&check.instance));
        self.damage
            .clone()
            .into_iter()
            .chain(failing.map(|(id, _)| format!("the health check {id:?} fails; `hivemind service list` shows why")))
    }
}
