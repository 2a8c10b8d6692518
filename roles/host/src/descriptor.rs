//! The role `host` for applications: its settings, and the half that watches the directory of host
//! files and publishes their content.

use std::path::PathBuf;
use std::sync::Arc;

use hivemind_base::supervisor::ProblemSources;
use hivemind_sections::ServiceRegistry;
use hivemind_types::ids::Seq;
use hivemind_types::role::{
    Apply, Check, CheckStatus, InstalledRole, Role as _, RoleContext, RoleDescriptor, RoleHandle,
    RoleSettings, Setting, SettingError, SettingValue,
};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinHandle;

use crate::file::{HostDefinition, HostFileRules};
use crate::folder_change::FolderUpdate;
use crate::merged_files::MergedHost;
use crate::publisher::{self, HostSettings, HostSource, Publisher};
use crate::role::{CheckedHostRole, ClusterFacts, HostRole};
use crate::services::{RegisteredFile, read_last_valid};
use crate::watch::{FolderWatch, WatchError};

/// The role `host`: publishes the host files of a machine.
pub const ROLE: RoleDescriptor = RoleDescriptor {
    summary: "Publish the host files of this machine",
    spec: || HostRole.spec(),
    settings,
    create,
};

fn settings() -> Vec<Setting> {
    vec![
        Setting::new(
            "folder",
            "/etc/hivemind/hosts.d",
            "Directory of host files. Together they describe this host. They are read in the \
             order of their names.",
        ),
        Setting::new(
            "zones",
            ["hive."],
            "DNS zones that host files may publish into. The first is the cluster's own zone.",
        ),
        Setting::new(
            "allow_exec",
            false,
            "Whether clients of the HTTP API with the admin permission may register services \
             whose health check runs a program. They can then do everything that the daemon's \
             user can.",
        ),
        Setting::new(
            "watch_listeners",
            true,
            "Whether an instance with a health check leaves DNS and the proxies as soon as its \
             listening socket closes. Otherwise it stays until the check fails.",
        ),
    ]
}

fn create(settings: &RoleSettings) -> Result<InstalledRole, SettingError> {
    let folder = settings.get("folder", SettingValue::path)?;
    let allow_programs = settings.get("allow_exec", SettingValue::boolean)?;
    // An application may give only the settings of an earlier version.
    let watches_listeners = !settings.contains("watch_listeners")
        || settings.get("watch_listeners", SettingValue::boolean)?;
    Ok(install(HostSettings {
        source: HostSource::Directory(folder),
        rules: file_rules(settings)?,
        allow_programs,
        watches_listeners,
        is_one_machine: false,
    }))
}

/// The role for a cluster on one machine, such as `hivemind-lite`: it publishes loopback addresses,
/// and nothing before it has any content.
pub fn role_for_one_machine(folder: PathBuf, rules: HostFileRules) -> InstalledRole {
    install(HostSettings {
        source: HostSource::Directory(folder),
        rules,
        allow_programs: false,
        watches_listeners: true,
        is_one_machine: true,
    })
}

/// The role for a host of `hivemind-lite`, which reads all host files itself. While `host` is `None`,
/// the last valid version stays. `on_published` gets the version of each new config.
///
/// The node must have no HTTP API: services cannot be registered by name, and TTL checks are ignored.
pub fn role_for_supplied_host(
    host: watch::Receiver<Option<HostDefinition>>,
    rules: HostFileRules,
    on_published: impl Fn(Seq) + Send + Sync + 'static,
) -> InstalledRole {
    install(HostSettings {
        source: HostSource::Supplied {
            host,
            on_published: Arc::new(on_published),
        },
        rules,
        allow_programs: false,
        watches_listeners: true,
        is_one_machine: true,
    })
}

fn install(settings: HostSettings) -> InstalledRole {
    (
        CheckedHostRole,
        HostFolder {
            settings,
            facts: watch::Sender::default(),
            running: None,
            inotify_error: None,
            registry: None,
        },
    )
        .into()
}

/// What host files may contain, according to the settings of the role.
///
/// # Errors
/// A zone is not valid, or there is none.
pub fn file_rules(settings: &RoleSettings) -> Result<HostFileRules, SettingError> {
    let zones = settings.get("zones", SettingValue::texts)?;
    let (first, others) = zones.split_first().ok_or_else(|| {
        SettingError::new(
            "zones",
            "the list is empty; start with the cluster's zone: [\"hive.\"]",
        )
    })?;
    let rules = HostFileRules::new(first).and_then(|rules| {
        others
            .iter()
            .try_fold(rules, |rules, zone| rules.with_zone(zone))
    });
    rules.map_err(|error| SettingError::new("zones", error))
}

/// Why inotify is not available to the current watch, if so.
type InotifyError = watch::Receiver<Option<String>>;

/// Publishes the host files of a directory.
struct HostFolder {
    settings: HostSettings,
    /// The task that publishes changes, and the sender that stops it when it is dropped.
    running: Option<(watch::Sender<()>, JoinHandle<()>)>,
    facts: watch::Sender<ClusterFacts>,
    /// Why inotify is not available, if so. `None` before the start.
    inotify_error: Option<watch::Receiver<InotifyError>>,
    /// Changes the services on request. `None` before the start, and if the node has no data
    /// directory.
    registry: Option<Arc<ServiceRegistry>>,
}

impl Apply<Option<ClusterFacts>> for HostFolder {
    type Error = WatchError;

    async fn start(&mut self, node: RoleContext) -> Result<(), WatchError> {
        let sources = ProblemSources::new(node.problems.clone());
        let node = RoleContext {
            problems: sources.source(),
            ..node
        };
        let (registry, requests) = publisher::queue();
        let registry = node.data_dir.is_some().then(|| Arc::new(registry));
        let settings = self.settings.clone();
        let (inotify_error, current_inotify_error) = watch::channel(watch::channel(None).1);
        let (stop, stop_signal) = watch::channel(());
        let (starting, started) = oneshot::channel();
        let facts = self.facts.subscribe();
        let mut publisher = RoleTask {
            node,
            settings,
            requests,
            facts,
            starting: Some(starting),
            inotify_error,
            sources,
            watch: None,
        };
        publisher.watch = Some(publisher.start_watch().await?);
        self.registry = registry;
        self.inotify_error = Some(current_inotify_error);
        let task = tokio::spawn(async move {
            let mut supervisor = publisher.sources.supervisor("publishes the host files");
            while supervisor
                .must_restart(publisher.run(&stop_signal), stopped(&stop_signal))
                .await
            {
                publisher.watch = None;
            }
            drop(publisher.requests);
            if let Some((watch, _)) = publisher.watch {
                watch.stop().await;
            }
        });
        self.running = Some((stop, task));
        // The node starts after this. It must not return to the cluster with the results in the
        // config on its disk.
        let _ = started.await;
        Ok(())
    }

    /// Passes the facts on, and reports that inotify is not available. The node calls this again
    /// until it is.
    async fn apply(&mut self, facts: Arc<Option<ClusterFacts>>) -> Result<(), WatchError> {
        if let Some(facts) = *facts {
            self.facts.send_replace(facts);
        }
        let HostSource::Directory(directory) = &self.settings.source else {
            return Ok(());
        };
        match self
            .inotify_error
            .as_ref()
            .and_then(|watch| watch.borrow().borrow().clone())
        {
            Some(reason) => Err(WatchError::NoInotify {
                folder: directory.clone(),
                reason,
            }),
            None => Ok(()),
        }
    }

    async fn stop(&mut self) {
        let Some((stop, task)) = self.running.take() else {
            return;
        };
        drop(stop);
        if let Err(error) = task.await {
            tracing::error!(%error, "the task that published the host files failed");
        }
    }

    fn handle(&self) -> Option<RoleHandle> {
        self.registry.clone().map(|registry| registry as RoleHandle)
    }

    fn check(&self, _is_running: bool) -> Vec<Check> {
        let HostSource::Directory(directory) = &self.settings.source else {
            return Vec::new();
        };
        let folder = directory.display();
        vec![match std::fs::read_dir(directory) {
            Ok(_) => Check {
                status: CheckStatus::Ok,
                message: format!("{folder} is readable; `hivemind check` checks its files"),
            },
            Err(error) => Check {
                status: CheckStatus::Fail,
                message: format!(
                    "cannot read {folder}: {error}; create the directory, or change \
                     roles.host.folder"
                ),
            },
        }]
    }
}

/// The task of a started role. After a failure, it continues with the files, as after a crash of
/// the node.
struct RoleTask {
    node: RoleContext,
    settings: HostSettings,
    requests: mpsc::Receiver<publisher::Request>,
    /// It never reads a value, so each of its clones begins with the current one.
    facts: watch::Receiver<ClusterFacts>,
    /// Dropped when the task is ready to publish.
    starting: Option<oneshot::Sender<()>>,
    inotify_error: watch::Sender<InotifyError>,
    sources: ProblemSources,
    /// The watch, and what it found first. `None` after a failure.
    watch: Option<(FolderWatch, FolderUpdate)>,
}

impl RoleTask {
    async fn start_watch(&self) -> Result<(FolderWatch, FolderUpdate), WatchError> {
        let mut host = MergedHost::new(self.node.name.clone(), self.settings.rules.clone());
        let data_dir = self.node.data_dir.as_deref();
        if let Some(file) = data_dir.map(RegisteredFile::new)
            && let Some(content) = file.content()
        {
            host.add_file(&file.0, &content);
        }
        let last_valid = data_dir
            .and_then(read_last_valid)
            .filter(|host| host.name == self.node.name);
        if let Some(last_valid) = &last_valid {
            host.continue_with(last_valid.clone());
        }
        let (watch, mut first) = match &self.settings.source {
            HostSource::Directory(directory) => FolderWatch::start_host(directory, host).await?,
            HostSource::Supplied { host, .. } => FolderWatch::of_supplied(host.clone()),
        };
        // It counts if the files have no new content that the host can publish.
        first.changed.extend(last_valid);
        self.inotify_error.send_replace(watch.inotify_error());
        Ok((watch, first))
    }

    /// Publishes changes, and carries out requests. Returns if the watch fails, or when the role
    /// stops.
    async fn run(&mut self, stop_signal: &watch::Receiver<()>) {
        let starting = self.starting.take();
        if self.watch.is_none() {
            match self.start_watch().await {
                Ok(watch) => self.watch = Some(watch),
                // The supervisor reports a problem, and retries with a back-off.
                Err(error) => tracing::debug!(%error, "cannot watch the host files again"),
            }
        }
        let Some((watch, first)) = &mut self.watch else {
            return;
        };
        let mut publisher = Publisher::new(&self.node, &self.settings, watch, self.sources.clone());
        publisher.start(std::mem::take(first)).await;
        drop(starting);
        tokio::select! {
            () = publisher.run(&mut self.requests, self.facts.clone()) => {}
            () = stopped(stop_signal) => publisher.stop().await,
        }
    }
}

/// Waits until the sender is dropped.
async fn stopped(signal: &watch::Receiver<()>) {
    let mut signal = signal.clone();
    while signal.changed().await.is_ok() {}
}
