//! The role `host` for programs: its settings, and the half that watches the folder of host files and publishes their content.

use std::collections::BTreeMap;
use std::future::pending;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use hivemind_sections::{HealthStatus, Service, ServiceRegistry, ServiceSelector};
use hivemind_sections::{InstanceList, Section as _};
use hivemind_supervisor::ProblemSources;
use hivemind_types::ids::Seq;
use hivemind_types::role::{
    Apply, Check, CheckStatus, InstalledRole, PublishSectionsError, Role as _, RoleContext, RoleDescriptor, RoleHandle, RoleSettings,
    Setting, SettingError, SettingValue,
};
use hivemind_types::wire::host_config::Section;
use tokio::sync::{Notify, mpsc, oneshot, watch};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use crate::file::{HostFile, HostFileRules};
use crate::folder_change::FolderChange;
use crate::health_checks::HealthChecks;
use crate::instances::{self, Instances};
use crate::local_services::{self, LocalServices, ServiceFiles};
use crate::merged_files::MergedHost;
use crate::own_addresses::foreign_address;
use crate::role::HostRole;
use crate::service_state::ServiceState;
use crate::watch::{FolderWatch, WatchError};

/// The role `host`: publishes the host files of a machine.
pub const ROLE: RoleDescriptor =
    RoleDescriptor { summary: "Publish the host files of this machine", spec: || HostRole.spec(), settings, create };

fn settings() -> Vec<Setting> {
    vec![
        Setting::new(
            "folder",
            "/etc/hivemind/hosts.d",
            "Folder of host files. Together they describe this host. They are read in the order of their names.",
        ),
        Setting::new("zones", ["hive."], "DNS zones that host files may publish into. The first is the cluster's own zone."),
        Setting::new(
            "allow_exec",
            false,
            "Whether clients of the HTTP API with the right admin may register services whose health check runs a program. They can then do everything that the daemon's user can.",
        ),
    ]
}

fn create(settings: &RoleSettings) -> Result<InstalledRole, SettingError> {
    let folder = settings.get("folder", SettingValue::path)?;
    let allow_programs = settings.get("allow_exec", SettingValue::boolean)?;
    Ok(install(HostSettings { folder, rules: file_rules(settings)?, allow_programs, is_one_machine: false }))
}

/// The role for a cluster on one machine, such as `hivemind-lite`: it publishes loopback addresses, and nothing before it has any content.
pub fn role_for_one_machine(folder: PathBuf, rules: HostFileRules) -> InstalledRole {
    install(HostSettings { folder, rules, allow_programs: false, is_one_machine: true })
}

fn install(settings: HostSettings) -> InstalledRole {
    (HostRole, HostFolder { settings, running: None, inotify_error: None, registry: None }).into()
}

/// What host files may contain, according to the settings of the role.
///
/// # Errors
/// A zone is not valid, or there is none.
pub fn file_rules(settings: &RoleSettings) -> Result<HostFileRules, SettingError> {
    let zones = settings.get("zones", SettingValue::texts)?;
    let (first, others) =
        zones.split_first().ok_or_else(|| SettingError::new("zones", "the list is empty; start with the cluster's zone: [\"hive.\"]"))?;
    let rules = HostFileRules::new(first).and_then(|rules| others.iter().try_fold(rules, |rules, zone| rules.with_zone(zone)));
    rules.map_err(|error| SettingError::new("zones", error))
}

/// How often the addresses in the host files are compared again with those of the machine, if they differ.
const ADDRESS_CHECK_INTERVAL: Duration = Duration::from_secs(30);

/// Why inotify is not available to the current watch, if so.
type InotifyError = watch::Receiver<Option<String>>;

#[derive(Clone)]
struct HostSettings {
    folder: PathBuf,
    rules: HostFileRules,
    /// Whether clients of the HTTP API may add health checks that run programs.
    allow_programs: bool,
    /// Whether all hosts of the cluster are on this machine.
    is_one_machine: bool,
}

/// Publishes the host files of a folder.
struct HostFolder {
    settings: HostSettings,
    /// The task that publishes changes, and the sender that stops it when it is dropped.
    running: Option<(oneshot::Sender<()>, JoinHandle<()>)>,
    /// Why inotify is not available, if so. `None` before the start.
    inotify_error: Option<watch::Receiver<InotifyError>>,
    /// Changes the services on request. `None` before the start, and if the node has no data folder.
    registry: Option<Arc<ServiceRegistry>>,
}

impl Apply<()> for HostFolder {
    type Error = WatchError;

    async fn start(&mut self, node: RoleContext) -> Result<(), WatchError> {
        let sources = ProblemSources::new(node.problems.clone());
        let node = RoleContext { problems: sources.source(), ..node };
        let ((to_services, requests), (to_instances, instance_requests)) = (local_services::queue(), local_services::queue());
        let registry = ServiceRegistry::new(to_services).with_instances(to_instances);
        let files = node.data_dir.as_deref().map(ServiceFiles::new);
        let registry = files.is_some().then(|| Arc::new(registry));
        let settings = self.settings.clone();
        let (inotify_error, current_inotify_error) = watch::channel(watch::channel(None).1);
        let mut publisher = HostPublisher { node, settings, files, requests, instance_requests, inotify_error, sources, watch: None };
        publisher.watch = Some(publisher.start_watch().await?);
        (self.registry, self.inotify_error) = (registry, Some(current_inotify_error));
        let (stop, stopped) = oneshot::channel();
        let task = tokio::spawn(async move {
            let mut supervisor = publisher.sources.supervisor("publishes the host files");
            let supervised = async {
                while supervisor.must_restart(publisher.run(), pending::<()>()).await {
                    publisher.watch = None;
                }
            };
            tokio::select! {
                () = supervised => {}
                _ = stopped => {}
            }
            drop((publisher.requests, publisher.instance_requests));
            if let Some((watch, _)) = publisher.watch {
                watch.stop().await;
            }
        });
        self.running = Some((stop, task));
        Ok(())
    }

    /// Has nothing to apply, but reports that inotify is not available. The node calls this again until it is.
    async fn apply(&mut self, _desired: Arc<()>) -> Result<(), WatchError> {
        match self.inotify_error.as_ref().and_then(|watch| watch.borrow().borrow().clone()) {
            Some(reason) => Err(WatchError::NoInotify { folder: self.settings.folder.clone(), reason }),
            None => Ok(()),
        }
    }

    async fn stop(&mut self) {
        let Some((stop, task)) = self.running.take() else { return };
        drop(stop);
        if let Err(error) = task.await {
            tracing::error!(%error, "the task that published the host files failed");
        }
    }

    fn handle(&self) -> Option<RoleHandle> {
        self.registry.clone().map(|registry| registry as RoleHandle)
    }

    fn check(&self, _is_running: bool) -> Vec<Check> {
        let folder = self.settings.folder.display();
        vec![match std::fs::read_dir(&self.settings.folder) {
            Ok(_) => Check { status: CheckStatus::Ok, message: format!("{folder} is readable; `hivemind check` checks its files") },
            Err(error) => Check {
                status: CheckStatus::Fail,
                message: format!("cannot read {folder}: {error}; create the folder, or change roles.host.folder"),
            },
        }]
    }
}

/// The task of a started role. After a failure, it continues with the files, as after a restart of the node.
struct HostPublisher {
    node: RoleContext,
    settings: HostSettings,
    /// `None` if the node has no data folder.
    files: Option<ServiceFiles>,
    requests: mpsc::Receiver<local_services::Request>,
    instance_requests: mpsc::Receiver<instances::Request>,
    inotify_error: watch::Sender<InotifyError>,
    sources: ProblemSources,
    /// The watch, and what it found first. `None` after a failure.
    watch: Option<(FolderWatch, FolderChange)>,
}

impl HostPublisher {
    async fn start_watch(&self) -> Result<(FolderWatch, FolderChange), WatchError> {
        let mut host = MergedHost::new(self.node.name.clone(), self.settings.rules.clone());
        let last_valid = self.files.as_ref().and_then(ServiceFiles::read_last_valid).filter(|host| host.name == self.node.name);
        if let Some(files) = &self.files {
            files.add_services(&mut host);
        }
        if let Some(last_valid) = &last_valid {
            host.continue_with(last_valid.clone());
        }
        let (watch, mut first) = FolderWatch::start_host(&self.settings.folder, host).await?;
        if first.changed.is_empty() && first.removed.is_empty() {
            first.changed.extend(last_valid);
        }
        self.inotify_error.send_replace(watch.inotify_error());
        Ok((watch, first))
    }

    /// Publishes changes, and carries out requests. Returns only if the watch fails.
    async fn run(&mut self) {
        if self.watch.is_none() {
            self.watch = self.start_watch().await.ok();
        }
        let Some((watch, first)) = &mut self.watch else { return };
        let (state, new_state) = watch::channel(self.files.as_ref().map(ServiceFiles::read_state).unwrap_or_default());
        let new_content = Arc::new(Notify::new());
        let services = self.files.clone().map(|files| {
            let (host, rules, merged, new_content) =
                (self.node.name.clone(), self.settings.rules.clone(), watch.host_caller(), new_content.clone());
            LocalServices { host, rules, files, merged, state: state.clone(), new_content, allow_programs: self.settings.allow_programs }
        });
        let serve_requests = async {
            if let Some(services) = &services {
                services.run(&mut self.requests).await;
            }
            // No requests can arrive, but the files can still change.
            pending().await
        };
        let checks = HealthChecks::new(new_state.clone(), self.sources.clone());
        let instances = Instances::start(self.node.data_dir.as_deref(), &mut self.instance_requests, self.sources.clone()).await;
        tokio::select! {
            () = publish_changes((&self.node, &self.settings), self.files.clone(), watch, std::mem::take(first), (checks, instances), new_state, &new_content) => {}
            () = serve_requests => {}
        }
    }
}

/// Publishes the content of the host files, with the results of the health checks, now and after each change. Notifies `new_content` when the
/// content changes.
async fn publish_changes(
    (node, settings): (&RoleContext, &HostSettings),
    files: Option<ServiceFiles>,
    watch: &mut FolderWatch,
    first: FolderChange,
    (mut checks, mut instances): (HealthChecks, Instances<'_>),
    mut state: watch::Receiver<ServiceState>,
    new_content: &Notify,
) {
    let mut errors: BTreeMap<PathBuf, Vec<String>> = BTreeMap::new();
    let mut host: Option<HostFile> = None;
    let mut published: Option<HostFile> = None;
    let mut has_new_content = false;
    let (mut outcome, mut published_list) = (Ok(Seq(0)), InstanceList::default());
    let mut change = Some(first);
    loop {
        if let Some(change) = change {
            // At once, for an operator who edits the files. Errors that stay are problems too.
            for error in &change.errors {
                tracing::warn!("{error}");
            }
            errors.retain(|file, _| !change.corrected.contains(file) && change.errors.iter().all(|error| error.file != *file));
            for error in &change.errors {
                let problem = format!("{error}. Until this is corrected, no change of the host files is published");
                errors.entry(error.file.clone()).or_default().push(problem);
            }
            // Without any host file, the host still publishes its addresses, so that it has a name in DNS.
            let is_empty = !change.removed.is_empty() && (host.is_some() || !settings.is_one_machine);
            let content = change.changed.into_iter().next().or_else(|| is_empty.then(|| HostFile::empty(node.name.clone())));
            if let Some(new) = content {
                if let Some(files) = &files {
                    files.save_last_valid(&new).await;
                }
                checks.set(&new.checks);
                new_content.notify_one();
                has_new_content = true;
                host = Some(with_addresses(new, node.addresses.iter().filter(|address| settings.is_one_machine || !address.is_loopback())));
            }
        }
        if host.is_none() && settings.is_one_machine && instances.list != published_list {
            host = Some(with_addresses(HostFile::empty(node.name.clone()), node.addresses.iter()));
        }
        let drained = state.borrow_and_update().clone();
        let checked = host.as_ref().and_then(|host| {
            let mut service = checks.with_results(&host.service, published.as_ref().map(|published| &published.service))?;
            drained.mark_drained(&mut service);
            Some(HostFile { service, ..host.clone() })
        });
        if let Some(checked) = checked.filter(|checked| published.as_ref() != Some(checked) || instances.list != published_list) {
            let before = published.as_ref().map_or(&[][..], |published| &published.service.services);
            log_health(before, &checked.service.services);
            let mut sections = checked.sections();
            for section in sections.iter_mut().filter(|section| section.kind == InstanceList::kind()) {
                section.body = instances.list.encode_with(&checked.service).into();
            }
            outcome = publish(node, sections, std::mem::take(&mut has_new_content)).await;
            (published, published_list) = (Some(checked), instances.list.clone());
        }
        instances.confirm(&outcome);
        let foreign = host.as_ref().and_then(|host| foreign_address(host, &node.addresses));
        let is_foreign = foreign.is_some();
        let loopback = host.as_ref().filter(|_| !settings.is_one_machine).and_then(loopback_problem);
        let own = [outcome.clone().err(), drained.problem.clone(), loopback, foreign].into_iter().flatten();
        node.problems
            .set(errors.values().flatten().cloned().chain(own).chain(checks.problems(&drained)).chain(instances.problems()).collect());
        change = tokio::select! {
            next = watch.next() => {
                let Some(next) = next else { break };
                Some(next)
            }
            () = checks.changed() => None,
            request = instances.next() => {
                instances.handle(request).await;
                None
            }
            Ok(()) = state.changed() => None,
            // The machine may get the address later, for example from a VPN.
            () = sleep(ADDRESS_CHECK_INTERVAL), if is_foreign => None,
        };
    }
}

/// Loopback addresses only work on the host itself, and in `hivemind-lite`.
fn loopback_problem(host: &HostFile) -> Option<String> {
    let address = host.host.addresses.iter().find(|address| address.is_loopback())?;
    Some(format!("the host files publish the address {address}, at which other hosts reach only themselves; change `addresses`"))
}

/// If the host files name no address, the host has those at which other nodes reach it.
fn with_addresses<'a>(mut host: HostFile, addresses: impl Iterator<Item = &'a IpAddr>) -> HostFile {
    if host.host.addresses.is_empty() {
        host.host.addresses = addresses.copied().collect();
    }
    host
}

/// Logs each service whose health check has another result than before.
fn log_health(before: &[Service], now: &[Service]) {
    for service in now {
        let Some(health) = &service.health else { continue };
        let same = before.iter().find(|one| (&one.name, one.port) == (&service.name, service.port));
        if same.and_then(|same| same.health.as_ref()).map(|before| before.status) == Some(health.status) {
            continue;
        }
        let (service, output) = (ServiceSelector::from(service), &health.output);
        match health.status {
            HealthStatus::Passing => tracing::info!("health check: {service} is passing"),
            HealthStatus::Warning => tracing::info!("health check: {service} has a warning: {output}"),
            HealthStatus::Failing => tracing::info!("health check: {service} is failing: {output}"),
        }
    }
}

/// Returns the version of the config, or why it was refused. `is_new_content`: whether the host files or registered services changed, and not only
/// the health of services.
async fn publish(node: &RoleContext, sections: Vec<Section>, is_new_content: bool) -> Result<Seq, String> {
    match node.publisher.publish(sections).await {
        Ok(seq) if !is_new_content => Ok(seq),
        Ok(seq) => {
            tracing::info!(host = %node.name, %seq, "published the host files");
            Ok(seq)
        }
        Err(PublishSectionsError::Stopped) => Ok(Seq(0)),
        Err(PublishSectionsError::Refused(error)) => Err(format!("cannot publish the host files: {error}")),
    }
}
