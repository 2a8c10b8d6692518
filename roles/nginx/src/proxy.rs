//! The outer half of the role: decides when nginx gets a new configuration.

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use hivemind_base::net::is_local_address;
use hivemind_base::supervisor::{Backoff, ProblemSources};
use hivemind_sections::ProxyHandle;
use hivemind_types::problem::ProblemKind;
use hivemind_types::role::{
    Apply, Check, CheckStatus, Metric, MetricsReader, ProblemReporter, RoleContext, RoleHandle,
};
use hivemind_types::{ExpectedDuring, ProblemSeverity, Symptom};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{Instant, Interval, MissedTickBehavior, interval, sleep, sleep_until};

use crate::data::{Instance, NearRoutes, ProxyData};
use crate::guards::GuardReport;
use crate::handle::{Handle, InstalledRoutes};
use crate::install::include_files::{DirectoryVersion, directory_version};
use crate::install::program::ProgramError;
use crate::install::{InstallError, InstallReport, Installed, Installer};
use crate::options::ClientSettings;
use crate::render::RenderError;
use crate::request_socket::RequestCounter;
use crate::role::ProxyState;
use crate::route_faults::of_all_proxies;
use crate::saved_certificates::SavedCertificates;
use crate::saved_guards::SavedGuards;
use crate::service::{ServiceClient, check_service};
use crate::settings::ConfigSettings;
use crate::working_routes::WorkingRoutes;

/// A removed instance may fail requests, so nginx gets a lone removal at once, whatever the settings
/// say. Soon after a reload, it waits this long for further changes.
const REMOVAL_DELAY: Duration = Duration::from_millis(20);
/// After a reload, the old workers of nginx may still begin a request that they have accepted. This
/// leaves room for a busy machine.
const WORKER_OVERLAP: Duration = Duration::from_secs(1);
/// How often the directory of the includes is compared, if a route has one.
const INCLUDES_POLL: Duration = Duration::from_secs(1);
/// The delays before retries after errors.
const RETRIES: Backoff = Backoff::new(Duration::from_millis(250), MAX_BACKOFF);
/// Longest delay between two retries. Also the time after which refused hosts and certificates are
/// tested again.
const MAX_BACKOFF: Duration = Duration::from_secs(30);

/// When nginx gets changes, and when it is checked. Changes are collected, because each reload
/// closes idle connections of clients.
#[derive(Clone, Copy, Debug)]
pub struct Delays {
    /// nginx gets the changes when nothing has changed for this time.
    pub quiet: Duration,
    /// While changes do not end, nginx gets them after this time.
    pub longest: Duration,
    /// Without changes of the cluster, the configuration is computed and compared after this time.
    /// So nginx gets an edited template and a renewed certificate, and a stopped nginx is noticed.
    pub check: Duration,
}

/// The process that writes the configuration and reloads nginx.
pub enum InstalledBy {
    /// The daemon itself.
    Daemon(Box<Installer>),
    /// The service `hivemind-nginx`, which has the permissions for it.
    Service(ConfigSettings),
}

/// Keeps an nginx up to date.
pub struct Proxy {
    delays: Delays,
    /// Until the role is started.
    installed_by: Option<InstalledBy>,
    /// For the service. An [`Installer`] has its own.
    pub(crate) clients: ClientSettings,
    /// The setting `includes`. Without it, an edit applies at the next check.
    pub(crate) includes: Option<PathBuf>,
    /// The setting `count_requests`.
    pub(crate) counts_requests: bool,
    running: Option<(watch::Sender<Arc<ProxyState>>, JoinHandle<()>)>,
    counters: Arc<Mutex<Counters>>,
    /// Gets the [problems](ProxyState::problems) of each state.
    state_problems: ProblemReporter,
    handle: Handle,
}

#[derive(Clone, Copy, Debug, Default)]
struct Counters {
    reloads: u64,
    failures: u64,
    /// When nginx got its current configuration.
    loaded: Option<Instant>,
    /// Since when nginx lacks changes.
    pending: Option<Instant>,
    /// When the first certificate expires, in seconds since 1970.
    first_expiry: Option<u64>,
}

impl Proxy {
    /// Creates the outer half. It has no effects before the role starts.
    pub fn new(installed_by: InstalledBy, delays: Delays) -> Self {
        let content = match &installed_by {
            InstalledBy::Daemon(installer) => &installer.content,
            InstalledBy::Service(content) => content,
        };
        let handle = Handle::new(content.listen.clone(), content.listen_tls.clone());
        Proxy {
            delays,
            installed_by: Some(installed_by),
            clients: ClientSettings::default(),
            includes: None,
            counts_requests: true,
            running: None,
            counters: Arc::default(),
            state_problems: ProblemReporter::new(drop),
            handle,
        }
    }
}

impl Apply<ProxyState> for Proxy {
    type Error = Infallible;

    async fn start(&mut self, node: RoleContext) -> Result<(), Infallible> {
        let mut target = match self.installed_by.take().expect("the role is started once") {
            InstalledBy::Daemon(installer) => Target::Own(installer),
            InstalledBy::Service(content) => Target::Service(Box::new(ServiceClient::new(
                content,
                self.clients.clone(),
                self.includes.clone(),
                &node.data_dir.clone().unwrap_or_default(),
            ))),
        };
        if self.counts_requests {
            match target.count_requests(&node.data_dir.clone().unwrap_or_default()) {
                Ok(counter) => drop(self.handle.requests.set(Arc::new(counter))),
                Err(error) => tracing::warn!(%error, "cannot count the requests of nginx"),
            }
        }
        let (sender, states) = watch::channel(Arc::default());
        let sources = ProblemSources::new(node.problems);
        self.state_problems = sources.source();
        let saved = SavedCertificates::new(node.data_dir.as_deref());
        self.handle
            .certificates
            .send_replace(saved.load().map(Arc::new));
        let mut task = Task {
            saved,
            guards: SavedGuards::load(node.data_dir.as_deref()),
            handle: self.handle.clone(),
            delays: self.delays,
            target,
            includes: self.includes.clone(),
            working: WorkingRoutes::load(node.data_dir.as_deref()),
            states,
            problems: sources.source(),
            counters: Arc::clone(&self.counters),
        };
        let task = tokio::spawn(async move {
            let mut supervisor = sources.supervisor("configures nginx");
            let mut states = task.states.clone();
            while supervisor
                .must_restart(task.run_and_count(), async {
                    while states.changed().await.is_ok() {}
                })
                .await
            {
                task.states.mark_changed();
            }
            task.replace_own_resolver().await;
        });
        self.running = Some((sender, task));
        Ok(())
    }

    /// Only passes the state on, because further changes must not wait for a reload that is in
    /// progress.
    async fn apply(&mut self, state: Arc<ProxyState>) -> Result<(), Infallible> {
        let (sender, _) = self
            .running
            .as_ref()
            .expect("the role is started before it gets a state");
        let problems = state.problems();
        if problems != sender.borrow().problems() {
            self.state_problems.report(
                problems
                    .into_iter()
                    .map(|message| of_all_proxies("unusable-hosts", message))
                    .collect(),
            );
        }
        sender.send_replace(state);
        Ok(())
    }

    async fn stop(&mut self) {
        let Some((sender, task)) = self.running.take() else {
            return;
        };
        drop(sender);
        if let Err(error) = task.await {
            tracing::error!(%error, "the task that configures nginx failed");
        }
    }

    fn handle(&self) -> Option<RoleHandle> {
        let handle: Box<dyn ProxyHandle> = Box::new(self.handle.clone());
        Some(Arc::new(handle))
    }

    fn metrics(&self) -> MetricsReader {
        let counters = Arc::clone(&self.counters);
        MetricsReader::new(move || metrics(*counters.lock()))
    }

    fn check(&self, is_running: bool) -> Vec<Check> {
        let result = match &self.installed_by {
            Some(InstalledBy::Daemon(installer)) => {
                let version = installer.check().map_err(|error| direct_error(&error));
                version.map(|version| {
                    format!("nginx {version} runs, and includes the file of hivemind")
                })
            }
            Some(InstalledBy::Service(_)) => check_service()
                .map(|()| "the service hivemind-nginx responds".to_owned())
                .map_err(|error| error.to_string()),
            None => return Vec::new(),
        };
        vec![match result {
            Ok(message) => Check {
                status: CheckStatus::Ok,
                message,
            },
            // A new node can be created before its nginx is ready.
            Err(message) => Check {
                status: if is_running {
                    CheckStatus::Fail
                } else {
                    CheckStatus::Warn
                },
                message,
            },
        }]
    }
}

/// Adds what helps if the daemon itself configures nginx (`direct = true`). The service
/// `hivemind-nginx` has all privileges and fixed paths.
fn direct_error(error: &InstallError) -> String {
    // This nginx may run in a container, or without systemd.
    if let InstallError::Program(ProgramError::NotRunning { pid_file }) = error {
        return format!(
            "nginx is not running ({} names no process); start it",
            pid_file.display()
        );
    }
    let advice = match error {
        InstallError::File { .. } | InstallError::Program(ProgramError::NotAllowed { .. }) => {
            "; run the daemon as root, or remove `direct = true` from [roles.nginx] to use the service hivemind-nginx"
        }
        InstallError::Program(ProgramError::Missing { .. }) => ", or correct `roles.nginx.program`",
        InstallError::Render(RenderError::Unreadable { .. }) => "; correct `roles.nginx.template`",
        _ => "",
    };
    format!("{error}{advice}")
}

fn metrics(counters: Counters) -> Vec<Metric> {
    let seconds = |since: Option<Instant>| since.map_or(0, |since| since.elapsed().as_secs());
    let expiry = counters.first_expiry.map(|time| {
        (
            "hivemind_nginx_certificate_expiry_timestamp_seconds",
            "When the first certificate of a route expires.",
            time,
        )
    });
    [
        (
            "hivemind_nginx_reloads_total",
            "Reloads of nginx with a new configuration.",
            counters.reloads,
        ),
        (
            "hivemind_nginx_failures_total",
            "Failed attempts to give nginx a new configuration.",
            counters.failures,
        ),
        (
            "hivemind_nginx_config_age_seconds",
            "Time since the last reload of nginx.",
            seconds(counters.loaded),
        ),
        (
            "hivemind_nginx_pending_seconds",
            "Time since nginx lacks a change. 0: it has all.",
            seconds(counters.pending),
        ),
    ]
    .into_iter()
    .chain(expiry)
    .map(|(name, help, value)| Metric { name, help, value })
    .collect()
}

/// All that a state wants of nginx.
#[derive(PartialEq)]
struct Routing {
    data: ProxyData,
    near: NearRoutes,
}

impl Routing {
    fn loses_instance_in(&self, next: &Routing) -> bool {
        self.data.loses_instance_in(&next.data) || self.near.loses_instance_in(&next.near)
    }

    /// The services that have other instances in `installed`. All of them, if it is unknown what
    /// nginx uses.
    fn changed_services(&self, installed: Option<&Routing>) -> Vec<String> {
        let before: BTreeSet<&Instance> = installed
            .into_iter()
            .flat_map(|installed| &installed.data.instances)
            .collect();
        let wanted: BTreeSet<&Instance> = self.data.instances.iter().collect();
        let services: BTreeSet<&str> = wanted
            .symmetric_difference(&before)
            .map(|instance| &*instance.service)
            .collect();
        services.into_iter().map(str::to_owned).collect()
    }
}

/// What installs the configurations.
enum Target {
    Own(Box<Installer>),
    Service(Box<ServiceClient>),
}

impl Target {
    /// The error says what to do.
    async fn install(&mut self, Routing { data, near }: &Routing) -> Result<Installed, String> {
        match self {
            Target::Own(installer) => installer
                .install_with_near_routes(data, near)
                .await
                .map_err(|error| direct_error(&error)),
            Target::Service(client) => client
                .install(data, near)
                .await
                .map_err(|error| error.to_string()),
        }
    }

    /// Prepares for the reports of nginx, and adds them to the next configuration.
    fn count_requests(&mut self, data_dir: &Path) -> io::Result<RequestCounter> {
        match self {
            Target::Own(installer) => {
                let path = installer.own_request_socket();
                let counter = RequestCounter::with_own_socket(&path)?;
                installer.request_socket = Some(path.display().to_string());
                Ok(counter)
            }
            Target::Service(client) => {
                let counter = RequestCounter::with_handover(data_dir)?;
                client.counts_requests = true;
                Ok(counter)
            }
        }
    }

    fn report(&mut self) -> &mut InstallReport {
        match self {
            Target::Own(installer) => &mut installer.report,
            Target::Service(client) => &mut client.report,
        }
    }

    fn settings(&mut self) -> &mut ConfigSettings {
        match self {
            Target::Own(installer) => &mut installer.content,
            Target::Service(client) => &mut client.content,
        }
    }

    /// The service has no memory, so it always tests everything.
    fn retry_refused(&mut self) {
        if let Target::Own(installer) = self {
            installer.retry_refused();
        }
    }
}

/// Returns when the directory of the includes no longer has this version.
async fn includes_edited(
    directory: Option<&Path>,
    known: Option<&DirectoryVersion>,
    poll: &mut Interval,
) {
    loop {
        poll.tick().await;
        if directory.map(directory_version).as_ref() != known {
            return;
        }
    }
}

/// The task that installs one configuration after the other.
struct Task {
    handle: Handle,
    delays: Delays,
    target: Target,
    includes: Option<PathBuf>,
    working: WorkingRoutes,
    saved: SavedCertificates,
    guards: SavedGuards,
    states: watch::Receiver<Arc<ProxyState>>,
    problems: ProblemReporter,
    counters: Arc<Mutex<Counters>>,
}

impl Task {
    async fn run_and_count(&mut self) {
        let Some(counter) = self.handle.requests.get().cloned() else {
            return self.run().await;
        };
        let mut counting = JoinSet::new();
        // Not supervised: a panic is passed on to the supervisor of this task.
        counting.spawn(async move { counter.run().await });
        tokio::select! {
            () = self.run() => {}
            _ = counting.join_all() => {}
        }
    }

    /// Runs until the sender of the states is dropped.
    async fn run(&mut self) {
        // `None` until nginx has a configuration with the current settings.
        let mut installed: Option<Routing> = None;
        let mut retry = None::<Duration>;
        let mut backoff = RETRIES;
        let mut next_attempt = Instant::now() + self.delays.check;
        let mut publishers = self.handle.publishers.subscribe();
        // The settings may have been reloaded before this task ran.
        publishers.mark_changed();
        let mut certificates = self.handle.certificates.subscribe();
        let mut releases = self.handle.releases.subscribe();
        let mut includes_version = None;
        let mut poll = interval(INCLUDES_POLL);
        poll.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            let has_includes = installed
                .as_ref()
                .is_some_and(|installed| !installed.near.includes().is_empty());
            let edited = includes_edited(
                self.includes.as_deref(),
                includes_version.as_ref(),
                &mut poll,
            );
            tokio::select! {
                () = edited, if has_includes => next_attempt = Instant::now(),
                changed = self.states.changed() => if changed.is_err() { return },
                Ok(()) = publishers.changed() => {
                    let Some(rules) = publishers.borrow_and_update().clone() else { continue };
                    self.target.settings().publishers = rules;
                    installed = None;
                }
                Ok(()) = certificates.changed() => {
                    if let Some(certificates) = self.handle.certificates() {
                        self.saved.save(&certificates);
                    }
                }
                Ok(()) = releases.changed() => next_attempt = Instant::now(),
                () = sleep_until(next_attempt) => {}
            }
            let is_due = Instant::now() >= next_attempt;
            if is_due {
                self.target.retry_refused();
                next_attempt = Instant::now() + self.delays.check;
            }
            let Some((state, mut routing)) = self.collect(installed.as_ref()).await else {
                continue;
            };
            if !is_due && retry.is_none() && installed.as_ref() == Some(&routing) {
                continue;
            }
            self.count(|counters| counters.pending = counters.pending.or(Some(Instant::now())));
            self.handle
                .outdated_services
                .send_replace(routing.changed_services(installed.as_ref()));
            includes_version = self.includes.as_deref().map(directory_version);
            let guards = self.follow_guards(&state, &mut routing);
            let result = self.target.install(&routing).await;
            self.handle.guards.send_replace(guards);
            let worker_user = self.target.report().worker_user;
            if let Some((counter, user)) = self.handle.requests.get().zip(worker_user) {
                counter.set_worker_user(user);
            }
            retry = match result {
                Ok(result) => {
                    if result.is_reloaded {
                        let server_names = result.server_names;
                        let instances = routing.data.instances.len();
                        tracing::info!(server_names, instances, "nginx uses a new configuration");
                        self.count(|counters| {
                            counters.reloads += 1;
                            counters.loaded = Some(Instant::now());
                        });
                    }
                    self.count(|counters| counters.pending = None);
                    let first_expiry = self.target.report().first_expiry;
                    self.count(|counters| counters.first_expiry = first_expiry);
                    let has_problems = !result.problems.is_empty();
                    let routes = InstalledRoutes {
                        hosts: routing.data.hosts.clone(),
                        near: routing.near.clone(),
                        faults: std::mem::take(&mut self.target.report().faults),
                    };
                    self.problems
                        .report(self.working.judge(&routes, result.problems));
                    self.handle.set_installed(routes);
                    installed = Some(routing);
                    backoff = if has_problems {
                        Backoff::new(MAX_BACKOFF, MAX_BACKOFF)
                    } else {
                        RETRIES
                    };
                    has_problems.then_some(MAX_BACKOFF)
                }
                Err(error) => {
                    self.count(|counters| counters.failures += 1);
                    self.handle.failure.send_replace(Some(error.clone()));
                    // nginx is down, or keeps sending requests to instances that have failed since.
                    self.problems.report(vec![
                        Symptom::new(ProblemKind::Role, "nginx", error)
                            .with_severity(ProblemSeverity::Critical)
                            .expected(ExpectedDuring::Reboot),
                    ]);
                    Some(backoff.next_delay())
                }
            };
            next_attempt = Instant::now() + retry.unwrap_or(self.delays.check);
        }
    }

    /// Gives a routing the guards of its state. They are on the disk before nginx serves their routes.
    fn follow_guards(&mut self, state: &ProxyState, routing: &mut Routing) -> GuardReport {
        let guards = &mut self.guards.current;
        self.handle.releases.send_if_modified(|keys| {
            for key in keys.drain(..) {
                guards.release(&key);
            }
            false
        });
        let publishers = &self.target.settings().publishers;
        let report = guards.follow(state, &routing.data, &routing.near, publishers);
        self.guards.save();
        routing.near.guards.clone_from(&report.in_force);
        report
    }

    /// Gives nginx the addresses of the instances, if its only DNS server stops with this daemon.
    /// The next start returns to DNS.
    async fn replace_own_resolver(&mut self) {
        let state = Arc::clone(&self.states.borrow());
        let resolvers = &mut self.target.settings().resolvers;
        let has_only_own = matches!(resolvers.as_slice(), [only] if is_local_address(only.ip()));
        if !has_only_own || !state.is_complete {
            return;
        }
        resolvers.clear();
        let mut routing = self.routing(&state);
        self.follow_guards(&state, &mut routing);
        match self.target.install(&routing).await {
            // The DNS server stops after this role, and the old workers still need it.
            Ok(installed) if installed.is_reloaded => sleep(WORKER_OVERLAP).await,
            Ok(_) => {}
            Err(error) => {
                tracing::warn!(%error, "nginx has no DNS server until this daemon runs again");
            }
        }
    }

    /// Waits until the changes end, or must not wait any longer. `None` while the node does not
    /// know all hosts.
    async fn collect(&mut self, installed: Option<&Routing>) -> Option<(Arc<ProxyState>, Routing)> {
        let start = Instant::now();
        let counters = *self.counters.lock();
        let is_lone = counters
            .loaded
            .is_none_or(|loaded| start >= loaded + self.delays.longest);
        loop {
            let state = Arc::clone(&self.states.borrow_and_update());
            if !state.is_complete {
                return None;
            }
            let routing = self.routing(&state);
            let removes_instance =
                installed.is_some_and(|installed| installed.loses_instance_in(&routing));
            let longest = match removes_instance {
                true if is_lone => Duration::ZERO,
                true => self.delays.longest.min(REMOVAL_DELAY),
                false => self.delays.longest,
            };
            let end = (Instant::now() + self.delays.quiet).min(start + longest);
            if installed == Some(&routing) || Instant::now() >= end {
                return Some((state, routing));
            }
            tokio::select! {
                () = sleep_until(end) => return Some((state, routing)),
                changed = self.states.changed() => if changed.is_err() { return None },
            }
        }
    }

    fn routing(&self, state: &ProxyState) -> Routing {
        let mut near = state.near_routes();
        near.automatic = self.handle.certificates();
        near.guards
            .clone_from(&self.handle.guards.borrow().in_force);
        Routing {
            data: state.data(),
            near,
        }
    }

    fn count(&self, update: impl FnOnce(&mut Counters)) {
        update(&mut self.counters.lock());
    }
}
