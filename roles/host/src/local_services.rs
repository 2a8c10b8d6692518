//! Changes the services of this host on request: `hivemind service`.
//!
//! The registered services are one more host file, which the daemon writes to the data folder. They are merged with the other host files, by
//! the same rules.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use std::{fs, io};

use hivemind_atomic_file as atomic_file;
use hivemind_sections::ResponseFuture;
use hivemind_sections::limits::short_line;
use hivemind_sections::{Health, HealthStatus, ServiceChange, ServiceRequest, ServiceRequestError, ServiceSelector};
use hivemind_types::ids::NodeName;
use hivemind_types::wire::access::Label;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use tokio::sync::{Notify, mpsc, oneshot, watch};
use tokio::task::spawn_blocking;
use tokio::time::sleep;
use toml::Table;

use crate::file::{CheckTarget, HealthCheck, HostFile, HostFileError, HostFileRules, REGISTERED_SERVICES_FILE, parse_for};
use crate::file_content::FileContent;
use crate::folder_change::FolderChange;
use crate::merged_files::MergedHost;
use crate::service_state::ServiceState;
use crate::watch::HostCaller;

/// The file with the [`ServiceState`].
const STATE_FILE: &str = "host-state.toml";
/// The file with the content of the host files when they were last valid.
const LAST_VALID_FILE: &str = "host-last-valid.json";
/// While the file with the registered services has errors, it is read again after this time.
const INVALID_FILE_INTERVAL: Duration = Duration::from_secs(5);
/// The first line of [`REGISTERED_SERVICES_FILE`].
const HEADER: &str = "# Written by the daemon. Change it with `hivemind service`.\n";
/// Requests that may wait.
const QUEUE: usize = 64;
/// Errors in host files that a response quotes.
const QUOTED_ERRORS: usize = 3;

type Response = Result<Vec<ServiceSelector>, ServiceRequestError>;
pub(crate) type Request = (ServiceRequest, oneshot::Sender<Response>);

/// A queue of requests, and the function that adds one and waits for its response.
pub(crate) fn queue<Q: Send + 'static, A: Send + 'static>() -> (impl Fn(Q) -> ResponseFuture<A> + Send + Sync, Queue<Q, A>) {
    let (requests_in, requests) = mpsc::channel(QUEUE);
    let send = move |request| -> ResponseFuture<A> {
        let requests = requests_in.clone();
        Box::pin(async move {
            let (response, received) = oneshot::channel();
            requests.send((request, response)).await.map_err(|_| stopped())?;
            received.await.map_err(|_| stopped())?
        })
    };
    (send, requests)
}

type Queue<Q, A> = mpsc::Receiver<(Q, Reply<A>)>;

/// Gets the response to a request.
pub(crate) type Reply<A> = oneshot::Sender<Result<A, ServiceRequestError>>;

/// The files in the data folder.
#[derive(Clone, Debug)]
pub(crate) struct ServiceFiles {
    services: PathBuf,
    state: PathBuf,
    last_valid: PathBuf,
}

impl ServiceFiles {
    pub(crate) fn new(data_dir: &Path) -> Self {
        let file = |name| data_dir.join(name);
        ServiceFiles { services: file(REGISTERED_SERVICES_FILE), state: file(STATE_FILE), last_valid: file(LAST_VALID_FILE) }
    }

    /// The content of the host files when they were last valid. `None` if that is not known.
    pub(crate) fn read_last_valid(&self) -> Option<HostFile> {
        serde_json::from_slice(&fs::read(&self.last_valid).ok()?).ok()
    }

    /// Saves the content of the host files, so that health checks and `drain` also work after a restart if a file has an error then.
    pub(crate) async fn save_last_valid(&self, host: &HostFile) {
        let (path, text) = (self.last_valid.clone(), serde_json::to_string(host));
        let saved = write(&self.last_valid, move || atomic_file::replace(&path, text.map_err(io::Error::other)?.as_bytes())).await;
        if let Err(error) = saved {
            tracing::warn!(%error, "cannot save the content of the host files");
        }
    }

    /// Adds the registered services to a host.
    pub(crate) fn add_services(&self, host: &mut MergedHost) {
        if let Some(content) = self.read_services() {
            host.add_file(&self.services, &content);
        }
    }

    fn read_services(&self) -> Option<FileContent> {
        match fs::read(&self.services) {
            Ok(bytes) => Some(FileContent::Bytes(bytes)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => Some(FileContent::Unreadable { reason: error.to_string() }),
        }
    }

    /// What was drained and reported before the last stop. If the file is damaged, nothing.
    pub(crate) fn read_state(&self) -> ServiceState {
        ServiceState::load(&self.state).unwrap_or_else(|error| {
            tracing::warn!(file = %self.state.display(), %error, "cannot read which services are drained; starting without them");
            let mut state = ServiceState::default();
            state.problem = Some(format!(
                "cannot read {}, so no service is drained any more. Drain them again. If none was, move the file aside, and restart the daemon",
                self.state.display()
            ));
            state
        })
    }
}

/// The content of [`REGISTERED_SERVICES_FILE`]. The tables are those of any host file.
#[derive(Debug, Default, Serialize, Deserialize)]
struct RegisteredServices {
    #[serde(default)]
    service: Vec<Table>,
}

impl RegisteredServices {
    fn to_text(&self) -> Result<String, ServiceRequestError> {
        let text = toml::to_string(self).map_err(|error| ServiceRequestError::Invalid(error.to_string()))?;
        Ok(format!("{HEADER}{text}"))
    }

    /// The content of the file. `None` if there are no services: the file is then removed.
    fn to_content(&self) -> Result<Option<FileContent>, ServiceRequestError> {
        if self.service.is_empty() { Ok(None) } else { Ok(Some(FileContent::Bytes(self.to_text()?.into_bytes()))) }
    }
}

/// The name and port of a registered service.
fn selector_of(table: &Table) -> Option<ServiceSelector> {
    let port = table.get("port")?.as_integer().and_then(|port| u16::try_from(port).ok());
    Some(ServiceSelector { name: table.get("name")?.as_str()?.to_owned(), port })
}

/// Carries out requests one after the other.
pub(crate) struct LocalServices {
    pub(crate) host: NodeName,
    pub(crate) rules: HostFileRules,
    pub(crate) files: ServiceFiles,
    pub(crate) merged: HostCaller,
    pub(crate) state: watch::Sender<ServiceState>,
    /// Wakes this when the host files have new content.
    pub(crate) new_content: Arc<Notify>,
    /// Whether clients other than root and the daemon's user may add checks that run programs.
    pub(crate) allow_programs: bool,
}

impl LocalServices {
    pub(crate) async fn run(&self, requests: &mut mpsc::Receiver<Request>) {
        let mut is_invalid = self.read_invalid_services().await;
        loop {
            let request = tokio::select! {
                request = requests.recv() => request,
                () = self.new_content.notified() => {
                    self.forget_removed_services().await;
                    continue;
                }
                () = sleep(INVALID_FILE_INTERVAL), if is_invalid => {
                    is_invalid = self.read_invalid_services().await;
                    continue;
                }
            };
            let Some((request, response)) = request else { return };
            // Fails if the client no longer waits.
            let _ = response.send(self.handle(request).await);
        }
    }

    /// Reads the file with the registered services again if it has errors. A person corrects or removes it. Returns whether it still has errors.
    async fn read_invalid_services(&self) -> bool {
        let files = self.files.clone();
        let read = move |host: &mut MergedHost| {
            if !host.is_invalid(&files.services) {
                return (false, FolderChange::default());
            }
            let change = host.set_file(&files.services, files.read_services().as_ref());
            (host.is_invalid(&files.services), change)
        };
        self.merged.call(read).await.unwrap_or(false)
    }

    /// Forgets what is known about services that this host no longer has. If one returns, it is not drained.
    async fn forget_removed_services(&self) {
        // Without any host file, the host has no services.
        let services = |host: &mut MergedHost| (host.host().map(|host| host.service.clone()).unwrap_or_default(), FolderChange::default());
        let Some(services) = self.merged.call(services).await else { return };
        let mut state = self.state.borrow().clone();
        if !state.keep_only(&services) {
            return;
        }
        if let Err(error) = self.save_state(&state).await {
            tracing::warn!(%error, "cannot save which services are drained");
        }
        self.state.send_replace(state);
    }

    async fn handle(&self, ServiceRequest { change, user, dry_run }: ServiceRequest) -> Response {
        let ends_problem = matches!(change, ServiceChange::Drain(..) | ServiceChange::Resume(_)) && !dry_run;
        let response = match change {
            ServiceChange::Add(keys) => self.add(keys, user, dry_run).await,
            ServiceChange::Remove(selector) => self.remove(selector, dry_run).await,
            ServiceChange::Drain(selector, reason) => self.set_drained(selector, true, reason, dry_run).await,
            ServiceChange::Resume(selector) => self.set_drained(selector, false, None, dry_run).await,
            ServiceChange::Report(selector, health) => self.report(selector, health, dry_run).await,
        };
        self.state.send_if_modified(|state| ends_problem && response.is_ok() && state.problem.take().is_some());
        response
    }

    async fn add(&self, keys: Map<String, Value>, user: Option<u32>, dry_run: bool) -> Response {
        let table = serde_json::from_value(Value::Object(keys));
        let mut table: Table = table.map_err(|error| ServiceRequestError::Invalid(error.to_string()))?;
        let alone = RegisteredServices { service: vec![table.clone()] }.to_text()?;
        let parsed = parse_for(&self.files.services, alone.as_bytes(), &self.host, &self.rules);
        let parsed = parsed.map_err(|errors| ServiceRequestError::Invalid(describe_keys(&errors)))?;
        let service = parsed.service.services.first().map(ServiceSelector::from);
        let service = service.ok_or_else(|| ServiceRequestError::Invalid("the service is missing".to_owned()))?;
        if parsed.checks.iter().any(|check| matches!(check.target, CheckTarget::Program { .. })) && !self.may_add_programs(user) {
            return Err(ServiceRequestError::Forbidden(
                "a check that runs a program has the rights of the daemon; add it as root, write it to a host file, or set \
                 roles.host.allow_exec = true in node.toml"
                    .to_owned(),
            ));
        }
        table.insert("name".to_owned(), service.name.clone().into());
        let mut registered = self.registered()?;
        match registered.service.iter_mut().find(|table| selector_of(table).as_ref() == Some(&service)) {
            Some(existing) => *existing = table,
            None => registered.service.push(table),
        }
        if let Some(location) = self.location_in_host_files(service.clone()).await? {
            let message = format!("`{service}` is already defined at {location}; change it there, or remove it there first");
            return Err(ServiceRequestError::Conflict(message));
        }
        self.check_errors_with(&registered).await?;
        if !dry_run {
            self.store(&registered).await?;
        }
        Ok(vec![service])
    }

    /// Where the host files define a service.
    async fn location_in_host_files(&self, service: ServiceSelector) -> Result<Option<String>, ServiceRequestError> {
        let path = self.files.services.clone();
        self.merged.call(move |host| (host.location_of(&service, &path), FolderChange::default())).await.ok_or_else(stopped)
    }

    /// Refuses a change that would not be published, because a host file has an error, unless it corrects at least one.
    async fn check_errors_with(&self, registered: &RegisteredServices) -> Result<(), ServiceRequestError> {
        let (path, content) = (self.files.services.clone(), registered.to_content()?);
        let check =
            move |host: &mut MergedHost| ((host.errors().len(), host.errors_with(&path, content.as_ref())), FolderChange::default());
        let (before, errors) = self.merged.call(check).await.ok_or_else(stopped)?;
        if errors.is_empty() || errors.len() < before {
            return Ok(());
        }
        let errors: Vec<String> = errors.iter().take(QUOTED_ERRORS).map(ToString::to_string).collect();
        Err(ServiceRequestError::Conflict(format!("nothing was changed, because the host files have errors: {}", errors.join(". "))))
    }

    /// Root and the daemon's user can run any program with the daemon's rights anyway.
    fn may_add_programs(&self, user: Option<u32>) -> bool {
        let own_user = fs::metadata("/proc/self").map(|process| process.uid()).ok();
        self.allow_programs || user == Some(0) || (user.is_some() && user == own_user)
    }

    async fn remove(&self, selector: ServiceSelector, dry_run: bool) -> Response {
        let mut registered = self.registered()?;
        let mut removed = Vec::new();
        registered.service.retain(|table| {
            let service = selector_of(table).filter(|service| service.port.is_some_and(|port| selector.selects(&service.name, port)));
            removed.extend(service.clone());
            service.is_none()
        });
        if removed.is_empty() {
            return match self.location_in_host_files(selector.clone()).await? {
                Some(location) => {
                    let message = format!("`{selector}` is not registered, but defined at {location}; remove it there");
                    Err(ServiceRequestError::Conflict(message))
                }
                None => self.select(selector).await,
            };
        }
        self.check_errors_with(&registered).await?;
        if !dry_run {
            self.store(&registered).await?;
            self.change_state(|state| state.remove(&removed)).await?;
        }
        Ok(removed)
    }

    async fn set_drained(&self, selector: ServiceSelector, is_drained: bool, reason: Option<Label>, dry_run: bool) -> Response {
        let services = self.select(selector).await?;
        if !dry_run {
            self.change_state(|state| state.set_drained(&services, is_drained, reason.as_ref())).await?;
        }
        Ok(services)
    }

    async fn report(&self, selector: ServiceSelector, mut health: Health, dry_run: bool) -> Response {
        health.output = if health.status == HealthStatus::Passing { String::new() } else { short_line(&health.output) };
        let services = self.select(selector.clone()).await?;
        let reporting = move |host: &mut MergedHost| {
            let checks = host.host().map(|host| host.checks.clone()).unwrap_or_default();
            let ttl = |check: HealthCheck| match check.target {
                CheckTarget::Report { ttl } => Some((ServiceSelector { name: check.service, port: Some(check.port) }, ttl)),
                _ => None,
            };
            (checks.into_iter().filter_map(ttl).collect(), FolderChange::default())
        };
        let reporting: Vec<(ServiceSelector, Duration)> = self.merged.call(reporting).await.ok_or_else(stopped)?;
        let reporting: Vec<_> = reporting.into_iter().filter(|(service, _)| services.contains(service)).collect();
        let services: Vec<ServiceSelector> = reporting.iter().map(|(service, _)| service.clone()).collect();
        if services.is_empty() {
            let message = format!("`{selector}` does not report itself; define it with `check_ttl`, for example `check_ttl = 30`");
            return Err(ServiceRequestError::Conflict(message));
        }
        if dry_run {
            return Ok(services);
        }
        let mut state = self.state.borrow().clone();
        let mut must_save = false;
        for (service, ttl) in &reporting {
            must_save |= state.report(service, health.clone(), *ttl);
        }
        if must_save {
            self.save_state(&state).await?;
        }
        self.state.send_replace(state);
        Ok(services)
    }

    /// Selects among the published services.
    async fn select(&self, selector: ServiceSelector) -> Response {
        let services = |host: &mut MergedHost| {
            let services = host.host().map(|host| host.service.services.iter().map(ServiceSelector::from).collect());
            (services.unwrap_or_default(), FolderChange::default())
        };
        let all: Vec<ServiceSelector> = self.merged.call(services).await.ok_or_else(stopped)?;
        let is_selected = |service: &&ServiceSelector| service.port.is_some_and(|port| selector.selects(&service.name, port));
        let selected: Vec<ServiceSelector> = all.iter().filter(is_selected).cloned().collect();
        if selected.is_empty() {
            let known: Vec<String> = all.iter().map(ToString::to_string).collect();
            let known = if known.is_empty() { "it has none".to_owned() } else { format!("its services are {}", known.join(", ")) };
            return Err(ServiceRequestError::NotFound(format!("this host has no service `{selector}`; {known}")));
        }
        Ok(selected)
    }

    fn registered(&self) -> Result<RegisteredServices, ServiceRequestError> {
        let unusable = |error: &dyn std::fmt::Display| {
            let path = self.files.services.display();
            ServiceRequestError::Conflict(format!(
                "cannot read the registered services in {path}: {error}; correct the file, or move it aside"
            ))
        };
        match fs::read_to_string(&self.files.services) {
            Ok(text) => toml::from_str(&text).map_err(|error| unusable(&error.message())),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(RegisteredServices::default()),
            Err(error) => Err(unusable(&error)),
        }
    }

    /// Writes the file with the registered services, and merges it with the other host files.
    async fn store(&self, registered: &RegisteredServices) -> Result<(), ServiceRequestError> {
        let (path, text) = (self.files.services.clone(), registered.to_text()?);
        let (file, is_empty) = (path.clone(), registered.service.is_empty());
        write(&path, move || if is_empty { atomic_file::remove(&file) } else { atomic_file::replace(&file, text.as_bytes()) }).await?;
        let content = registered.to_content()?;
        let merge = move |host: &mut MergedHost| ((), host.set_file(&path, content.as_ref()));
        self.merged.call(merge).await.ok_or_else(stopped)
    }

    async fn change_state(&self, change: impl FnOnce(&mut ServiceState)) -> Result<(), ServiceRequestError> {
        let mut state = self.state.borrow().clone();
        change(&mut state);
        self.save_state(&state).await?;
        self.state.send_replace(state);
        Ok(())
    }

    async fn save_state(&self, state: &ServiceState) -> Result<(), ServiceRequestError> {
        let (path, state) = (self.files.state.clone(), state.clone());
        write(&self.files.state, move || state.save(&path)).await
    }
}

fn stopped() -> ServiceRequestError {
    ServiceRequestError::Unavailable("the node has stopped".to_owned())
}

/// Runs a function that writes to `path`.
pub(crate) async fn write(path: &Path, function: impl FnOnce() -> io::Result<()> + Send + 'static) -> Result<(), ServiceRequestError> {
    let written = spawn_blocking(function).await.unwrap_or_else(|ended| Err(io::Error::other(ended)));
    written.map_err(|error| ServiceRequestError::Unavailable(format!("cannot write {}: {error}", path.display())))
}

/// The errors of a single service, with the names of its keys.
fn describe_keys(errors: &[HostFileError]) -> String {
    let describe = |error: &HostFileError| {
        let key = error.key.trim_start_matches("service[0]").trim_start_matches('.');
        if key.is_empty() { error.problem.to_string() } else { format!("{key}: {}", error.problem) }
    };
    errors.iter().map(describe).collect::<Vec<_>>().join("; ")
}
