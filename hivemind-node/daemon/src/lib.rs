//! A part of `hivemind-node`, which chooses what is public: depend on that crate, not on this one.
//!
//! The daemon `hivemind-node`: runs one node from its settings file until it is stopped.

mod address_watch;
mod args;
mod backup_timer;
mod data_folder_check;
mod ephemeral;
mod error;

pub mod joining;
mod log;
mod machine_shutdown;
mod mistaken_files;
mod preparation;
pub mod roles;
mod sd_notify;
pub mod settings_file;
mod settings_reload;
mod signals;
mod site_notices;
mod unused_host_files;

use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use clap::Parser as _;
use hivemind_api::model::{DaemonSettings, Reloaded};
use hivemind_base::net::accepts_remote_clients;
use hivemind_base::supervisor::TaskOwner as _;
use hivemind_core::machine::{HaltReason, Phase};
use hivemind_core::problem::ProblemKind;
use hivemind_core::role::MetricsReader;
use hivemind_core::settings::Settings;
use hivemind_runtime::ProtocolRuntime;
use hivemind_services::acme::AcmeTask;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};

pub use args::{Args, VERSION};
pub use error::{DaemonError, ExitStatus};
pub use log::{LogHandle, write_field};
pub use mistaken_files::mistaken_files;
pub use roles::ROLES;
pub use sd_notify::ServiceNotifier;
pub use settings_file::interfaces::lasting_addresses;
use signals::{SignalRequest, Signals, StopSignal};
pub use site_notices::UnknownSite;
pub use unused_host_files::unused_host_files;

use crate::settings_file::{EffectiveSettings, HttpTable, NodeSettings};
use crate::settings_reload::RunningSettings;
use hivemind_runtime::enroll::has_certificate;
use hivemind_runtime::{EventQueue, Node, NodeBuilder, NodeHandle, NodeStartError, StopReason};
use hivemind_server::{
    HttpLimits, HttpListener, HttpServer, HttpSettings, SettingsRequest, tls_for_browsers,
    web_hook_settings,
};
use hivemind_services::syslog::Syslog;
use hivemind_services::web_hooks::WebHookTask;
use hivemind_storage::remove_setup_marker;

/// The timeout for stopping all tasks. Longer than the timeout of a disk write.
const STOP_TIMEOUT: Duration = Duration::from_secs(35);
/// If the node is not a member after this time, it is ready all the same: neither a boot nor an
/// upgrade may wait for the cluster.
const MEMBER_TIMEOUT: Duration = Duration::from_secs(3);

/// The main function of `hivemind-node`.
pub fn main() -> ExitCode {
    let args = Args::parse();
    let result = tokio::runtime::Builder::new_multi_thread()
        .enable_all()
        .build()
        .map_err(DaemonError::system("threads"))
        .and_then(|runtime| {
            let result = runtime.block_on(run(&args.config));
            // A DNS lookup of a seed may still block a thread. Do not wait for it.
            hivemind_runtime::shut_down_promptly(runtime);
            result
        });
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            log::write_last_message(&format!("hivemind-node: {error}"));
            ExitCode::from(error.exit_status() as u8)
        }
    }
}

/// A builder for the node that the settings describe, with its roles. The caller adds the
/// [site](EffectiveSettings::site).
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
    let builder = settings
        .create_roles()
        .into_iter()
        .fold(builder, NodeBuilder::role);
    settings
        .regions
        .iter()
        .cloned()
        .fold(builder, NodeBuilder::region)
}

/// Runs a node until SIGTERM or SIGINT, or until the node stops. Call it within a tokio runtime
/// with all features enabled.
///
/// # Errors
/// [`DaemonError`].
pub async fn run(config: &Path) -> Result<(), DaemonError> {
    let loaded = EffectiveSettings::load(config)?;
    let log = LogHandle::start(loaded.settings.log).map_err(DaemonError::system("threads"))?;
    loaded.log_warnings();
    drop(loaded);
    let result = run_until_stopped(config, &log).await;
    log.flush().await;
    result
}

/// Why a node has ended without an error.
enum NodeEnd {
    /// The daemon ends too.
    Stopped,
    /// The daemon prepares and starts the node again.
    StartsAgain(Box<RunningSettings>),
}

async fn run_until_stopped(config: &Path, log: &LogHandle) -> Result<(), DaemonError> {
    hivemind_server::raise_file_limit();
    let notifier = ServiceNotifier::from_environment();
    let mut signals = Signals::new().map_err(DaemonError::system("signal handlers"))?;
    let mut former: Option<Box<RunningSettings>> = None;
    while let NodeEnd::StartsAgain(running) =
        run_node(config, former.as_deref(), log, &notifier, &mut signals).await?
    {
        former = Some(running);
    }
    Ok(())
}

async fn run_node(
    config: &Path,
    former: Option<&RunningSettings>,
    log: &LogHandle,
    notifier: &ServiceNotifier,
    signals: &mut Signals,
) -> Result<NodeEnd, DaemonError> {
    let prepared = tokio::select! {
        prepared = preparation::prepare(config, former, notifier) => prepared?,
        () = wait_for_stop(signals, notifier) => return Ok(NodeEnd::Stopped),
    };
    log.set_level(prepared.settings.log.level);
    let mut settings = prepared.settings.clone();
    let refused_votes = ephemeral::remove_votes(&mut settings);
    let protocol = ProtocolRuntime::start().map_err(DaemonError::system("threads"))?;
    let builder = prepared.offline.apply_to(node_builder(&settings));
    let node = builder
        .site(prepared.site.clone())
        .protocol_runtime(protocol.handle())
        .start()
        .await?;
    save_name_and_addresses(&prepared, node.handle());
    node.handle()
        .set_problems_of("votes", ProblemKind::NotAdmitted, refused_votes);
    let syslog = Syslog::start(&settings.syslog, &settings.data_dir, node.handle());
    let metrics = [log.metrics(), syslog.metrics()];
    let metrics =
        MetricsReader::new(move || metrics.iter().flat_map(MetricsReader::read).collect());
    let listener = match bind_http(&prepared, node.handle(), metrics) {
        Ok(listener) => listener,
        Err(error) => {
            node.stop().await;
            return Err(error);
        }
    };
    let web_hooks = WebHookTask::start_with_proxy(
        node.handle().clone(),
        web_hook_settings(listener.settings()),
        prepared.web_hook_proxy.clone(),
    );
    let acme = AcmeTask::start(node.handle().clone());
    let (requests, mut requested) = mpsc::channel(1);
    let http = listener
        .with_daemon(requests)
        .serve(node.handle().clone(), web_hooks.deliveries());
    tracing::info!(name = %settings.name, peers = %node.local_addr(), http = %http.local_addr(), "started");
    let address_change = address_watch::changed(
        prepared.address_finder(),
        &settings.addresses,
        node.handle(),
    );
    let site_notices = site_notices::log(&node, prepared.site.clone());
    let mut daemon = Daemon {
        running: RunningSettings::new(prepared),
        log: log.clone(),
        notifier,
    };
    let mut has_moved = false;
    let end = tokio::select! {
        signal = daemon.handle_signals(signals, &mut requested, node.handle()) => Ok(signal),
        reason = node.handle().stopped() => Err(reason),
        never = backup_timer::report_failures(node.handle(), notifier) => match never {},
        never = unused_host_files::report(node.handle(), config, &settings) => match never {},
        never = site_notices => match never {},
        // No restart is announced, because the cluster would keep the old address in rotation
        // meanwhile.
        () = address_change => {
            has_moved = true;
            Err(StopReason::Requested)
        }
    };
    drop(requested);
    let is_forgotten = node.is_ephemeral() && end.as_ref().is_err_and(ephemeral::is_forgotten);
    if !has_moved && !is_forgotten {
        daemon.notifier.send("STOPPING=1");
    }
    if let Ok(signal) = &end {
        hand_over(&daemon, &node, signal).await;
    }
    if end == Err(StopReason::Halted(HaltReason::Left)) {
        warn_of_queued_events(node.handle());
    }
    stop_all(node, http, web_hooks, acme, syslog).await;
    match end {
        _ if has_moved => Ok(NodeEnd::StartsAgain(Box::new(daemon.running))),
        Ok(_) | Err(StopReason::Requested) => {
            tracing::info!("stopped");
            Ok(NodeEnd::Stopped)
        }
        // With its old certificate, the host would be refused again at once.
        Err(_) if is_forgotten && !has_certificate(&settings.data_dir) => {
            tracing::info!(
                "the cluster has forgotten this ephemeral host, which needs its join token again"
            );
            Ok(NodeEnd::StartsAgain(Box::new(daemon.running)))
        }
        Err(reason) => Err(reason.into()),
    }
}

/// Saves what the daemon has detected for the next start. `hivemind problems` reports a failure.
fn save_name_and_addresses(prepared: &EffectiveSettings, node: &NodeHandle) {
    let problem = prepared
        .keep_found()
        .err()
        .map(|error| format!("{error}; the next start looks for the name and the addresses again"));
    node.set_problems_of("name and addresses", ProblemKind::Storage, problem);
}

/// Prepares the cluster for the stop that `signal` has requested.
async fn hand_over(daemon: &Daemon<'_>, node: &Node, signal: &StopSignal) {
    if *signal == StopSignal::Terminate {
        if node.is_ephemeral() {
            node.leave_for_shutdown().await;
            return;
        }
        if machine_shutdown::is_in_progress().await {
            node.handle().announce_shutdown().await;
        }
    }
    daemon.announce_restart(node.handle()).await;
    node.transfer_leadership().await;
}

/// Stops everything that uses the node, and then the node.
async fn stop_all(
    node: Node,
    http: HttpServer,
    web_hooks: WebHookTask,
    acme: AcmeTask,
    syslog: Syslog,
) {
    let stop = async {
        tokio::join!(http.stop(), web_hooks.stop(), acme.stop());
        syslog.stop().await;
        node.stop().await;
    };
    if timeout(STOP_TIMEOUT, stop).await.is_err() {
        tracing::warn!(
            "a task did not stop in time, maybe because of a slow disk; all acknowledged writes are on disk"
        );
    }
}

/// Another host can remove this one before it has heard of the latest events.
fn warn_of_queued_events(node: &NodeHandle) {
    let length = EventQueue::of(node).length();
    let count = length.waiting + length.set_aside;
    if count > 0 {
        tracing::warn!(
            count,
            "this host was removed with queued events; to deliver them, keep its data directory \
             when it joins again"
        );
    }
}

/// Returns when a signal requests a stop. Until the node runs, the settings are read again and
/// again, so a reload needs nothing.
async fn wait_for_stop(signals: &mut Signals, notifier: &ServiceNotifier) {
    let mut watchdog_timer = notifier.watchdog_timer();
    let mut late = std::pin::pin!(sleep(MEMBER_TIMEOUT));
    let mut is_late = false;
    loop {
        tokio::select! {
            request = signals.next() => if matches!(request, SignalRequest::Stop(_)) { return },
            () = watchdog_timer.tick() => notifier.send("WATCHDOG=1"),
            () = &mut late, if !is_late => {
                is_late = true;
                notifier.send("READY=1");
            }
        }
    }
}

fn bind_http(
    prepared: &EffectiveSettings,
    handle: &NodeHandle,
    metrics: MetricsReader,
) -> Result<HttpListener, DaemonError> {
    let settings = &prepared.settings;
    remove_setup_marker(&settings.data_dir).map_err(NodeStartError::from)?;
    let HttpTable {
        listen,
        anonymous,
        plaintext,
        plaintext_anonymous,
        allowed_hosts,
        max_rate,
        park_web_hooks_after,
        socket,
    } = &settings.http;
    let mut http = HttpSettings {
        listen: *listen,
        anonymous: *anonymous,
        plaintext: plaintext.clone(),
        plaintext_anonymous: *plaintext_anonymous,
        allowed_hosts: allowed_hosts.clone(),
        park_web_hooks_after: *park_web_hooks_after,
        limits: HttpLimits {
            requests_per_second: *max_rate,
            request_burst: 2 * max_rate,
            ..HttpLimits::default()
        },
        roles: roles::specs(),
        other_ports: roles::dns_ports(&settings.roles),
        metrics,
        ..HttpSettings::default()
    };
    http.tls = match prepared.certificate.clone() {
        Some(files) => Some(files.tls(handle)),
        None if accepts_remote_clients(http.listen) => {
            let addresses = settings
                .addresses
                .iter()
                .chain([&http.listen])
                .map(|address| address.ip())
                .filter(|ip| !ip.is_unspecified());
            let names = [settings.name.to_string()]
                .into_iter()
                .chain(allowed_hosts.clone())
                .chain(addresses.map(|ip| ip.to_string()));
            Some(tls_for_browsers(handle, &settings.data_dir, names))
        }
        None => None,
    };
    let listener = HttpListener::bind(http)?
        .with_socket(socket)?
        .with_data_dir(&settings.data_dir)
        .with_certificate_files(prepared.certificate.clone())
        .with_plain_loopback();
    let listener = prepared
        .metrics_listen
        .iter()
        .cloned()
        .fold(listener, HttpListener::with_metrics_at);
    Ok(listener)
}

/// Handles signals and the service manager while the node runs.
struct Daemon<'a> {
    running: RunningSettings,
    log: LogHandle,
    notifier: &'a ServiceNotifier,
}

impl Daemon<'_> {
    /// Handles signals, notifications and log reports. Returns when a signal requests a stop.
    async fn handle_signals(
        &mut self,
        signals: &mut Signals,
        requests: &mut mpsc::Receiver<SettingsRequest>,
        handle: &NodeHandle,
    ) -> StopSignal {
        let member = async {
            // A script that restarts one DNS server after the other must not go on before this one
            // responds.
            drop(
                timeout(
                    MEMBER_TIMEOUT,
                    handle.wait_for_view(|view| !view.condition.incomplete),
                )
                .await,
            );
            match handle
                .wait_for_status(|status| status.machine.phase == Phase::Member)
                .await
            {
                Some(status) => status,
                None => std::future::pending().await,
            }
        };
        let mut member = std::pin::pin!(member);
        let mut is_member = false;
        let mut is_ready = false;
        let mut member_timeout = std::pin::pin!(sleep(MEMBER_TIMEOUT));
        let mut data_folder_check = std::pin::pin!(data_folder_check::run(
            self.running.in_use.settings.data_dir.clone(),
            handle
        ));
        let mut watchdog_timer = self.notifier.watchdog_timer();
        let log = self.log.clone();
        let mut log_reports = std::pin::pin!(log.monitor(handle.supervisor("writes the log")));
        loop {
            tokio::select! {
                () = &mut log_reports => {}
                request = signals.next() => match request {
                    SignalRequest::Stop(signal) => return signal,
                    SignalRequest::Reload => drop(self.reload(is_ready, handle).await),
                },
                // The client may have left.
                Some(request) = requests.recv() => match request {
                    SettingsRequest::Show(reply) => drop(reply.send(self.running.current().map(|settings| DaemonSettings { settings }))),
                    SettingsRequest::Reload { is_dry_run: true, reply } => drop(reply.send(self.running.compare())),
                    SettingsRequest::Reload { is_dry_run: false, reply } => drop(reply.send(self.reload(is_ready, handle).await)),
                },
                () = &mut data_folder_check => {}
                () = &mut member_timeout, if !is_ready => {
                    is_ready = true;
                    self.notifier.send("STATUS=Waiting for the cluster.\nREADY=1");
                }
                status = &mut member, if !is_member => {
                    is_member = true;
                    is_ready = true;
                    tracing::info!(node = %status.machine.node, "this node is a member of the cluster");
                    self.notifier.send("STATUS=Member of the cluster.\nREADY=1");
                }
                () = watchdog_timer.tick() => {
                    // Wait for a response from the node first: a node that hangs must miss the
                    // watchdog timeout.
                    let _ = handle.tokens().await;
                    self.notifier.send("WATCHDOG=1");
                }
            }
        }
    }

    /// Reloads the settings. Notifies the service manager only after the first `READY=1`, because
    /// `READY=1` also ends a reload.
    async fn reload(&mut self, is_ready: bool, handle: &NodeHandle) -> Result<Reloaded, String> {
        if is_ready {
            self.notifier.send_reloading();
        }
        let reloaded = self.running.reload(&self.log, handle).await;
        if is_ready {
            self.notifier.send("READY=1");
        }
        reloaded
    }

    /// Announces a restart, so that the cluster keeps the node's DNS names for the grace period.
    async fn announce_restart(&self, handle: &NodeHandle) {
        let grace = self.running.in_use.settings.restart_grace;
        let status = handle.status().machine;
        if grace.is_zero() || status.phase != Phase::Member {
            return;
        }
        match handle.announce_restart(grace).await {
            Ok(()) => tracing::info!(?grace, "announced a restart to the cluster"),
            Err(error) => tracing::warn!("cannot announce a restart to the cluster: {error}"),
        }
    }
}
