//! The loop of the role: it follows the host files, the requests of clients, the health checks and
//! the listening sockets, and publishes the result.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::supervisor::ProblemSources;
use hivemind_sections::catalog::{ChangeRequest, ChangeResponse, HostServices, ServiceEntry};
use hivemind_sections::{
    Health, HealthStatus, SectionError, ServiceRegistry, ServiceRequestError, ServiceSelector,
};
use hivemind_types::ids::Seq;
use hivemind_types::problem::ProblemKind;
use hivemind_types::role::{PublishSectionsError, RoleContext};
use hivemind_types::wire::host_config::Section;
use hivemind_types::{ExpectedDuring, Symptom};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep_until, timeout_at};

use crate::file::{HostDefinition, HostFileRules};
use crate::folder_change::FolderUpdate;
use crate::listener_watch::ListenerWatch;
use crate::own_addresses::foreign_address;
use crate::published_ports::PublishedPorts;
use crate::role::ClusterFacts;
use crate::services::{Burst, OwnServices, Policy, stopped};
use crate::watch::FolderWatch;

/// Requests that may wait.
const QUEUE: usize = 64;
/// The number of queued requests whose changes are published together.
const BATCH: usize = 16;
/// How often the host looks at problems that can end without an event.
const RECHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Where the definition of the host comes from.
#[derive(Clone)]
pub(crate) enum HostSource {
    /// All host files in this directory.
    Directory(PathBuf),
    /// See [`role_for_supplied_host`](crate::role_for_supplied_host).
    Supplied {
        host: watch::Receiver<Option<HostDefinition>>,
        on_published: Arc<dyn Fn(Seq) + Send + Sync>,
    },
}

#[derive(Clone)]
pub(crate) struct HostSettings {
    pub(crate) source: HostSource,
    pub(crate) rules: HostFileRules,
    /// Whether clients of the HTTP API may add health checks that run programs.
    pub(crate) allow_programs: bool,
    /// Whether instances leave the rotation as soon as their listening sockets close.
    pub(crate) watches_listeners: bool,
    /// Whether all hosts of the cluster are on this machine.
    pub(crate) is_one_machine: bool,
}

pub(crate) type Request = (
    ChangeRequest,
    oneshot::Sender<Result<ChangeResponse, ServiceRequestError>>,
);

/// A queue of requests, and the registry that adds to it.
pub(crate) fn queue() -> (ServiceRegistry, mpsc::Receiver<Request>) {
    let (requests_in, requests) = mpsc::channel(QUEUE);
    let registry = ServiceRegistry::with_handler(move |request| {
        let requests = requests_in.clone();
        Box::pin(async move {
            let (response, received) = oneshot::channel();
            requests
                .send((request, response))
                .await
                .map_err(|_| stopped())?;
            received.await.map_err(|_| stopped())?
        })
    });
    (registry, requests)
}

pub(crate) struct Publisher<'a> {
    node: &'a RoleContext,
    settings: &'a HostSettings,
    watch: &'a mut FolderWatch,
    services: OwnServices,
    burst: Burst,
    ports: PublishedPorts,
    listeners: ListenerWatch,
    /// About when the last clients have their responses.
    answered_at: Instant,
    /// The content of the host files. `None` while they have never been valid.
    host: Option<HostDefinition>,
    /// Whether that content is not published yet.
    has_new_content: bool,
    /// A newer content that does not fit together with the registered services.
    refused: Option<(HostDefinition, SectionError)>,
    file_errors: BTreeMap<PathBuf, Vec<String>>,
    /// The services that this process has published last.
    published: Option<HostServices>,
    /// The version of the config, or why it was refused.
    outcome: Result<Seq, String>,
    /// When to look at the problems again.
    recheck: Option<Instant>,
}

async fn at(time: Option<Instant>) {
    match time {
        Some(time) => sleep_until(time).await,
        None => std::future::pending().await,
    }
}

impl<'a> Publisher<'a> {
    pub(crate) fn new(
        node: &'a RoleContext,
        settings: &'a HostSettings,
        watch: &'a mut FolderWatch,
        problems: ProblemSources,
    ) -> Self {
        let policy = Policy {
            host: node.name.clone(),
            rules: settings.rules.clone(),
            allow_programs: settings.allow_programs,
        };
        Publisher {
            node,
            settings,
            watch,
            ports: PublishedPorts::start(&problems),
            listeners: ListenerWatch::new(node.name.clone(), settings.watches_listeners),
            services: OwnServices::start(policy, node.data_dir.as_deref(), problems),
            burst: Burst::default(),
            answered_at: Instant::now(),
            host: None,
            has_new_content: false,
            refused: None,
            file_errors: BTreeMap::new(),
            published: None,
            outcome: Ok(Seq(0)),
            recheck: None,
        }
    }

    /// Reads the host files, and the state of the former process.
    pub(crate) async fn start(&mut self, first: FolderUpdate) {
        self.update_files(first).await;
        self.settle().await;
        self.services.take_over().await;
    }

    /// Saves the state for the next process.
    pub(crate) async fn stop(self) {
        self.services.hand_over().await;
    }

    /// Returns only if the watch fails. `facts` changes when the node first knows them, and with
    /// each drain and resume of the host.
    pub(crate) async fn run(
        &mut self,
        requests: &mut mpsc::Receiver<Request>,
        mut facts: watch::Receiver<ClusterFacts>,
    ) {
        self.services.wait_for_first_results().await;
        loop {
            self.follow_burst(requests).await;
            self.publish_changes().await;
            let maintenance = self.services.maintenance_due();
            let mut batch = Vec::new();
            tokio::select! {
                update = self.watch.next_update() => match update {
                    Some(update) => self.update_files(update).await,
                    None => return,
                },
                1.. = requests.recv_many(&mut batch, BATCH) => self.answer(batch).await,
                () = self.services.checks.changed() => self.services.has_changed = true,
                () = self.listeners.changed() => self.services.has_changed = true,
                Ok(()) = facts.changed() => {
                    let ClusterFacts { is_drained } = *facts.borrow_and_update();
                    self.services.set_host_drained(is_drained).await;
                }
                () = at(maintenance) => self.services.maintain(self.watch).await,
                () = at(self.recheck) => {
                    self.recheck = None;
                    self.services.registered_file.read_again(self.watch).await;
                    self.settle().await;
                    self.report_problems();
                }
            }
        }
    }

    /// Takes only requests while registrations are deferred, and then settles these.
    async fn follow_burst(&mut self, requests: &mut mpsc::Receiver<Request>) {
        while let Some(deadline) = self.burst.deadline() {
            let mut batch = Vec::new();
            let received = timeout_at(deadline, requests.recv_many(&mut batch, BATCH)).await;
            match received {
                Ok(1..) => self.answer(batch).await,
                _ => self.settle().await,
            }
        }
    }

    /// Takes in what earlier requests have written to the journal, or to a host file.
    async fn settle(&mut self) {
        self.burst.on_settled();
        self.services.settle(self.watch).await;
        while let Some(update) = self.watch.ready_update() {
            self.update_files(update).await;
        }
    }

    /// Whether nothing keeps a new service from being published.
    fn is_in_order(&self) -> bool {
        self.host.is_some()
            && self.file_errors.is_empty()
            && self.refused.is_none()
            && self.outcome.is_ok()
    }

    /// Carries out requests, and responds to them when their changes are published or deferred.
    async fn answer(&mut self, batch: Vec<Request>) {
        let mut responses = Vec::new();
        let started_at = Instant::now();
        self.burst.on_pause(self.answered_at.elapsed());
        for (request, reply) in batch {
            if self.burst.admit(&request)
                && self.is_in_order()
                && let Some(response) = self.services.defer(&request).await
            {
                self.burst.on_deferred();
                drop(reply.send(Ok(response)));
                continue;
            }
            self.settle().await;
            self.services.is_ephemeral |= request.is_ephemeral;
            self.services.is_shutting_down |= request.is_shutting_down;
            self.services.has_changed |= request.is_ephemeral || request.is_shutting_down;
            if let Some(labels) = &request.labels {
                self.services.labels.clone_from(labels);
                self.services.has_changed = true;
            }
            let mut response = self.services.handle(&request, self.watch).await;
            if let Ok(response) = &mut response {
                if request.includes_hints {
                    self.listeners.add_hints(&mut response.services);
                } else if !request.changes.is_empty() && !request.dry_run {
                    // The response to a change has only the instances whose checks start afresh.
                    self.listeners.forget(&response.services.entries);
                }
            }
            responses.push((
                response,
                request.dry_run || request.changes.is_empty(),
                reply,
            ));
            // The next request must see a service that this one has written to a file.
            self.settle().await;
        }
        if !responses.is_empty() {
            self.settle().await;
            self.publish_changes().await;
        }
        // A client may also wait until a role has decoded the new config, which takes about as long
        // again.
        self.answered_at = Instant::now() + started_at.elapsed();
        for (mut response, only_reads, reply) in responses {
            match (&mut response, &self.outcome) {
                (Ok(response), Ok(seq)) => response.seq = *seq,
                (Ok(_), Err(error)) if !only_reads => {
                    response = Err(ServiceRequestError::Unavailable(format!(
                        "all changes are saved, but the host {error}"
                    )));
                }
                _ => {}
            }
            // Fails if the client no longer waits.
            let _ = reply.send(response);
        }
    }

    async fn update_files(&mut self, update: FolderUpdate) {
        self.file_errors.retain(|file, _| {
            !update.corrected.contains(file)
                && update.errors.iter().all(|error| error.file != *file)
        });
        for error in &update.errors {
            // At once, for an operator who edits the files. `hivemind problems` also reports errors
            // that stay.
            tracing::warn!("{error}");
            let problem = format!(
                "{error}. Until this is corrected, no change of the host files is published"
            );
            self.file_errors
                .entry(error.file.clone())
                .or_default()
                .push(problem);
        }
        self.services.has_changed = true;
        // Without any host file, the host still publishes its addresses, so that it has a name in
        // DNS.
        let empty =
            (!update.removed.is_empty()).then(|| HostDefinition::empty(self.node.name.clone()));
        let mut contents = empty.into_iter().chain(update.changed);
        let Some(newest) = contents.next() else {
            return;
        };
        self.refused = self
            .set_host(&newest)
            .await
            .err()
            .map(|error| (newest, error));
        // Only the first update has a further content: that from before the restart.
        if let Some(former) = contents.next()
            && self.refused.is_some()
        {
            drop(self.set_host(&former).await);
        }
    }

    async fn set_host(&mut self, host: &HostDefinition) -> Result<(), SectionError> {
        let mut addresses = host.host.addresses.clone();
        // A supplied file describes an imaginary machine, and is published as it is.
        let is_supplied = matches!(self.settings.source, HostSource::Supplied { .. });
        // If the files name no address, the host has those at which other nodes reach it.
        if addresses.is_empty() && !is_supplied {
            addresses.extend(
                self.node
                    .addresses
                    .iter()
                    .filter(|address| self.settings.is_one_machine || !address.is_loopback()),
            );
        }
        self.services
            .set_files(host, addresses.first().copied())
            .await?;
        let has_content =
            self.host.is_some() || *host != HostDefinition::empty(self.node.name.clone());
        self.has_new_content = has_content || is_supplied || !self.settings.is_one_machine;
        self.host.insert(host.clone()).host.addresses = addresses;
        Ok(())
    }

    async fn publish_changes(&mut self) {
        // The removal of a registered service may have made room.
        if let Some((host, _)) = self.refused.take_if(|_| self.services.has_changed) {
            self.refused = self.set_host(&host).await.err().map(|error| (host, error));
        }
        self.services.checks.quick_results().await;
        let has_new_results = self.services.checks.accept();
        if !std::mem::take(&mut self.services.has_changed) && !has_new_results {
            return;
        }
        let nothing = HostServices::default();
        let before = self.published.as_ref().unwrap_or(&nothing);
        let mut services = self.services.next_to_publish(self.published.as_ref());
        if let (Some(host), Some(services)) = (&self.host, &mut services) {
            self.listeners
                .mark(services, &host.host.addresses, &self.services.checks);
        }
        if let Some(host) = &self.host
            && let Some(services) = services
            && (self.has_new_content || services != *before)
        {
            log_health(before, &services);
            self.outcome = publish(
                self.node,
                host.sections(&services),
                std::mem::take(&mut self.has_new_content),
            )
            .await;
            if let HostSource::Supplied { on_published, .. } = &self.settings.source
                && let Ok(seq) = self.outcome
            {
                on_published(seq);
            }
            self.ports.set(&services, &host.host.addresses);
            self.published = Some(services);
        }
        self.report_problems();
    }

    fn report_problems(&mut self) {
        let file = self.host.as_ref();
        let foreign = file.and_then(|file| foreign_address(file, &self.node.addresses));
        // The machine may get the address later, for example from a VPN. And no watch covers the
        // data directory.
        if foreign.is_some()
            || self.services.has_failed_to_settle()
            || self
                .file_errors
                .contains_key(&self.services.registered_file.0)
        {
            self.recheck
                .get_or_insert(Instant::now() + RECHECK_INTERVAL);
        }
        let named = |name: &str, message: String| Symptom::new(ProblemKind::Role, name, message);
        let mut problems = Vec::new();
        for (path, errors) in &self.file_errors {
            let name = format!("file/{}", path.file_name().unwrap_or_default().display());
            problems.extend(errors.iter().map(|error| named(&name, error.clone())));
        }
        problems.extend(
            self.outcome
                .clone()
                .err()
                .map(|error| named("unpublished", error)),
        );
        if let Some((_, error)) = &self.refused {
            let message = format!(
                "no change of the host files is published, because they conflict with the registered services: {error}"
            );
            problems.push(named("unpublished", message));
        }
        problems.extend(self.services.problems());
        problems.extend(self.listeners.problems());
        let loopback = if self.settings.is_one_machine {
            None
        } else {
            file.and_then(loopback_problem)
        };
        problems.extend(
            loopback.into_iter().chain(foreign).map(|message| {
                named("published-addresses", message).expected(ExpectedDuring::Drain)
            }),
        );
        problems.extend(
            self.published
                .iter()
                .flat_map(|published| self.services.checks.problems(published)),
        );
        self.node.problems.report(problems);
    }
}

/// Loopback addresses only work on the host itself, and in `hivemind-lite`.
fn loopback_problem(host: &HostDefinition) -> Option<String> {
    let address = host
        .host
        .addresses
        .iter()
        .find(|address| address.is_loopback())?;
    Some(format!(
        "the host files publish the address {address}, at which other hosts reach only themselves; change `addresses`"
    ))
}

/// Two lists without what both begin and end with. After most changes, one entry is left.
fn without_equal_ends<'a, T: PartialEq>(one: &'a [T], other: &'a [T]) -> (&'a [T], &'a [T]) {
    let start = one
        .iter()
        .zip(other)
        .take_while(|(one, other)| one == other)
        .count();
    let end = one[start..]
        .iter()
        .rev()
        .zip(other[start..].iter().rev())
        .take_while(|(one, other)| one == other)
        .count();
    (
        &one[start..one.len() - end],
        &other[start..other.len() - end],
    )
}

/// Logs each service whose health checks have another result than before.
fn log_health(before: &HostServices, now: &HostServices) {
    let health_of = |entry: &ServiceEntry| Health::worst(entry.checks.values());
    let has_result = |entry: &&ServiceEntry| !entry.awaits_check;
    let (before, now) = without_equal_ends(&before.entries, &now.entries);
    let before: BTreeMap<_, _> = before
        .iter()
        .filter(has_result)
        .filter_map(|entry| Some((entry.key(), health_of(entry)?.status)))
        .collect();
    for entry in now.iter().filter(has_result) {
        let Some(Health { status, output }) = health_of(entry) else {
            continue;
        };
        let service = ServiceSelector::from(entry);
        match status {
            _ if before.get(&entry.key()) == Some(&status) => {}
            HealthStatus::Passing => tracing::info!("health check: {service} is passing"),
            HealthStatus::Warning => {
                tracing::info!("health check: {service} has a warning: {output}")
            }
            HealthStatus::Failing => tracing::info!("health check: {service} is failing: {output}"),
        }
    }
}

/// Returns the version of the config, or why it was refused. `is_new_content`: whether the host
/// files or registered services changed, and not only the health of services.
async fn publish(
    node: &RoleContext,
    sections: Vec<Section>,
    is_new_content: bool,
) -> Result<Seq, String> {
    match node.publisher.publish(sections).await {
        Ok(seq) if !is_new_content => Ok(seq),
        Ok(seq) => {
            tracing::info!(host = %node.name, %seq, "published the host files");
            Ok(seq)
        }
        Err(PublishSectionsError::Stopped) => Ok(Seq(0)),
        Err(PublishSectionsError::Refused(error)) => {
            Err(format!("cannot publish the host files: {error}"))
        }
    }
}
