//! The daemon `hivemind-node`: runs one node from its settings file until it is stopped.

mod args;
mod data_folder_check;
mod error;
#[path = "../../legacy/daemon.rs"]
mod legacy;
mod log;
mod log_rate_limit;
mod log_writer;
mod protocol_runtime;
pub mod roles;
mod sd_notify;
pub mod settings_file;
mod settings_reload;
mod signals;

use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser as _;
use hivemind_core::machine::Phase;
use hivemind_core::problem::ProblemKind;
use hivemind_core::role::MetricsReader;
use hivemind_core::settings::Settings;
use hivemind_supervisor::TaskOwner as _;
use tokio::time::{sleep, timeout};

pub use args::Args;
pub use error::{DaemonError, ExitStatus};
pub use log::LogHandle;
use protocol_runtime::ProtocolRuntime;
pub use roles::ROLES;
pub use sd_notify::ServiceNotifier;
use signals::{SignalRequest, Signals};

use crate::legacy::serves_former_names;
use crate::settings_file::{HttpTable, NodeSettings};
use hivemind_runtime::enroll::has_certificate;
use hivemind_runtime::{Node, NodeBuilder, NodeHandle, NodeStartError, StopReason};
use hivemind_server::{HttpLimits, HttpListener, HttpSettings, accepts_remote_clients, web_hook_settings};
use hivemind_services::syslog::Syslog;
use hivemind_services::web_hooks::WebHookTask;
use hivemind_storage::remove_setup_marker;

/// The timeout for stopping all tasks. Longer than the timeout of a disk write.
const STOP_TIMEOUT: Duration = Duration::from_secs(35);
/// If the node is not a member after this time, it is ready all the same: neither a boot nor an upgrade may wait for the cluster.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(3);

/// The main function of `hivemind-node`.
pub fn main() -> ExitCode {
    let args = Args::parse();
    let result = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => {
            let result = runtime.block_on(run(&args.config));
            // A DNS lookup of a seed may still block a thread. Do not wait for it.
            runtime.shutdown_background();
            result
        }
        Err(source) => Err(DaemonError::System { resource: "threads", source }),
    };
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            log::write_last_message(&format!("hivemind-node: {error}"));
            ExitCode::from(error.exit_status() as u8)
        }
    }
}

/// A builder for the node that the settings describe, with its roles.
pub fn node_builder(settings: &NodeSettings) -> NodeBuilder {
    let mut machine_settings = Settings::default();
    machine_settings.regions.min_free_bytes = settings.min_free_bytes;
    let builder = Node::builder(settings.name.clone())
        .settings(machine_settings)
        .data_dir(&settings.data_dir)
        .listen(settings.listen)
        .advertise(settings.addresses.clone())
        .behind_nat(settings.behind_nat)
        .voter(settings.voter)
        .seeds(settings.seeds.clone())
        .commands(settings.commands.to_commands())
        .certify_addresses(accepts_remote_clients(settings.http.listen))
        .retry_roles();
    let builder = settings.create_roles().into_iter().fold(builder, NodeBuilder::role);
    settings.regions.iter().cloned().fold(builder, NodeBuilder::region)
}

/// Runs a node until SIGTERM or SIGINT, or until the node stops. Call it within a tokio runtime with all features enabled.
///
/// # Errors
/// [`DaemonError`].
pub async fn run(config: &Path) -> Result<(), DaemonError> {
    let settings = NodeSettings::load(config)?;
    let log = LogHandle::start(settings.log).map_err(|source| DaemonError::System { resource: "threads", source })?;
    let result = run_node(config, settings, &log).await;
    log.flush().await;
    result
}

async fn run_node(config: &Path, settings: NodeSettings, log: &LogHandle) -> Result<(), DaemonError> {
    hivemind_server::raise_file_limit();
    let notifier = ServiceNotifier::from_environment();
    let mut signals = Signals::new().map_err(|source| DaemonError::System { resource: "signal handlers", source })?;
    // Leaves the folder as it is, so that `hivemind init` accepts it.
    if matches!(hivemind_storage::read_identity(&settings.data_dir), Ok(None)) && !has_certificate(&settings.data_dir) {
        return Err(DaemonError::NotJoined);
    }
    let protocol = ProtocolRuntime::start().map_err(|source| DaemonError::System { resource: "threads", source })?;
    let node = node_builder(&settings).protocol_runtime(protocol.handle()).start().await?;
    let syslog = Syslog::start(&settings.syslog, &settings.data_dir, node.handle());
    let metrics = [log.metrics(), syslog.metrics()];
    let metrics = MetricsReader::new(move || metrics.iter().flat_map(MetricsReader::read).collect());
    let listener = match bind_http(config, &settings, node.handle(), metrics) {
        Ok(listener) => listener,
        Err(error) => {
            node.stop().await;
            return Err(error);
        }
    };
    let web_hooks = WebHookTask::start(node.handle().clone(), web_hook_settings(listener.settings()));
    let http = listener.serve(node.handle().clone(), web_hooks.deliveries());
    tracing::info!(name = %settings.name, peers = %node.local_addr(), http = %http.local_addr(), "started");
    let mut daemon = Daemon { config, settings, log: log.clone(), notifier };
    let stop_reason = tokio::select! {
        () = daemon.handle_signals(&mut signals, node.handle()) => None,
        reason = node.handle().stopped() => Some(reason),
    };
    daemon.notifier.send("STOPPING=1");
    if stop_reason.is_none() {
        daemon.announce_restart(node.handle()).await;
        node.transfer_leadership().await;
    }
    let stop_all = async {
        tokio::join!(http.stop(), web_hooks.stop());
        syslog.stop().await;
        node.stop().await;
    };
    if timeout(STOP_TIMEOUT, stop_all).await.is_err() {
        tracing::warn!("a task did not stop in time, maybe because of a slow disk; all acknowledged writes are on disk");
    }
    match stop_reason {
        None | Some(StopReason::Requested) => {
            tracing::info!("stopped");
            Ok(())
        }
        Some(reason) => Err(reason.into()),
    }
}

fn bind_http(config: &Path, settings: &NodeSettings, handle: &NodeHandle, metrics: MetricsReader) -> Result<HttpListener, DaemonError> {
    remove_setup_marker(&settings.data_dir).map_err(NodeStartError::from)?;
    let HttpTable { listen, anonymous, plaintext, plaintext_anonymous, allowed_hosts, max_rate, park_web_hooks_after, socket } =
        &settings.http;
    let http = HttpSettings {
        listen: *listen,
        anonymous: *anonymous,
        plaintext: plaintext.clone(),
        plaintext_anonymous: *plaintext_anonymous,
        allowed_hosts: allowed_hosts.clone(),
        park_web_hooks_after: *park_web_hooks_after,
        limits: HttpLimits { requests_per_second: *max_rate, request_burst: 2 * max_rate, ..HttpLimits::default() },
        roles: roles::specs(),
        other_ports: roles::dns_ports(&settings.roles),
        metrics,
        ..HttpSettings::default()
    };
    let http = if accepts_remote_clients(http.listen) { http.with_certificate_of(handle) } else { http };
    let listener = HttpListener::bind(http)?.with_socket(socket)?;
    Ok(listener.with_former_names(serves_former_names(config, &settings.data_dir)))
}

/// Handles signals and the service manager while the node runs.
struct Daemon<'a> {
    config: &'a Path,
    settings: NodeSettings,
    log: LogHandle,
    notifier: ServiceNotifier,
}

impl Daemon<'_> {
    /// Handles signals, notifications and log reports. Returns when a signal requests a stop.
    async fn handle_signals(&mut self, signals: &mut Signals, handle: &NodeHandle) {
        let member = async {
            match handle.wait_for_status(|status| status.machine.phase == Phase::Member).await {
                Some(status) => status,
                None => std::future::pending().await,
            }
        };
        let mut member = std::pin::pin!(member);
        let (mut is_member, mut is_ready) = (false, false);
        let mut member_timeout = std::pin::pin!(sleep(MEMBER_TIMEOUT));
        let mut data_folder_check = std::pin::pin!(data_folder_check::run(self.settings.data_dir.clone(), handle));
        let mut watchdog_timer = self.notifier.watchdog_timer();
        let log = self.log.clone();
        let mut log_reports = std::pin::pin!(log.monitor(handle.supervisor("writes the log")));
        loop {
            tokio::select! {
                () = &mut log_reports => {}
                request = signals.next() => match request {
                    SignalRequest::Stop => return,
                    SignalRequest::Reload => self.reload(is_ready, handle),
                },
                () = &mut data_folder_check => {}
                () = &mut member_timeout, if !is_ready => {
                    is_ready = true;
                    self.notifier.send("STATUS=Waiting for the cluster.\nREADY=1");
                }
                status = &mut member, if !is_member => {
                    (is_member, is_ready) = (true, true);
                    tracing::info!(node = %status.machine.node, "this node is a member of the cluster");
                    self.notifier.send("STATUS=Member of the cluster.\nREADY=1");
                }
                () = watchdog_timer.tick() => {
                    // Wait for an answer of the node first: a node that hangs must miss the watchdog timeout.
                    let _ = handle.tokens().await;
                    self.notifier.send("WATCHDOG=1");
                }
            }
        }
    }

    /// Reloads the settings. Notifies the service manager only after the first `READY=1`, because `READY=1` also ends a reload.
    fn reload(&mut self, is_ready: bool, handle: &NodeHandle) {
        if is_ready {
            self.notifier.send_reloading();
        }
        let loaded = settings_reload::load(self.config, &self.settings.name);
        let problem = match loaded {
            Ok(new) => {
                let problem = settings_reload::apply(&self.settings, &new, &self.log);
                self.settings.log.level = new.log.level;
                self.settings.restart_grace = new.restart_grace;
                handle.set_commands(new.commands.to_commands());
                problem
            }
            Err(error) => {
                tracing::error!("cannot reload the settings, the old ones stay in effect: {error}");
                Some(format!("the daemon would not start again: {error}. Correct the settings, and reload them"))
            }
        };
        handle.set_problem(ProblemKind::Settings, problem);
        if is_ready {
            self.notifier.send("READY=1");
        }
    }

    /// Announces a restart, so that the cluster keeps the node's DNS names for the grace period.
    async fn announce_restart(&self, handle: &NodeHandle) {
        let (grace, status) = (self.settings.restart_grace, handle.status().machine);
        if grace.is_zero() || status.phase != Phase::Member {
            return;
        }
        match handle.announce_restart(grace).await {
            Ok(()) => tracing::info!(?grace, "announced a restart to the cluster"),
            Err(error) => tracing::warn!("cannot announce a restart to the cluster: {error}"),
        }
    }
}
