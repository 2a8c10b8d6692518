//! Runs a cluster: starts it, publishes changes of the host files, executes commands, and stops it. Also `--check`.

use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use thiserror::Error;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::{Notify, watch};
use tokio::time::{Instant, interval_at, sleep_until, timeout};

use crate::args::{RunArgs, RunOptions};
use crate::cluster::{Cluster, PrepareError, StartupError, StartupProgress};
use crate::console::LineReader;
use crate::console::command::{self, Command};
use crate::data_folder::DataFolderError;
use crate::display::{self, ClusterHealth};
use crate::example_proxy::{ExampleProxy, ExampleProxyError};
use crate::output::{Colour, TerminalOutput};
use crate::ready_message::ready_message;
use crate::roles::{FolderChange, FolderWatch, HostFile, WatchError, check_host_files};

/// The exit status after a failure.
const FAILURE: u8 = 1;
/// The exit status for invalid arguments.
pub const USAGE_ERROR: u8 = 2;

/// If the start takes longer, the prompt appears, and a message shows what is missing, again after each such interval.
const SLOW_START: Duration = Duration::from_secs(5);
/// With more hosts, the nodes can be too slow for each other. Measured with a release build on two cores.
const MAX_HOSTS: usize = 200;
/// If a command takes longer, the next one can start.
const COMMAND_TIMEOUT: Duration = Duration::from_secs(1);

/// Why the cluster did not start, or ended.
#[derive(Debug, Error)]
enum RunError {
    #[error(transparent)]
    Prepare(#[from] PrepareError),
    #[error("--hosts: {0}")]
    Watch(#[from] WatchError),
    #[error(transparent)]
    Startup(#[from] StartupError),
    #[error(transparent)]
    DataFolder(#[from] DataFolderError),
    #[error(transparent)]
    ExampleProxy(#[from] ExampleProxyError),
    #[error("cannot {action}: {source}")]
    System { action: &'static str, source: std::io::Error },
}

/// Checks host files and prints their errors to standard output. The exit status is 0 if all files are valid, 1 if there are
/// errors, and 2 for invalid arguments.
pub fn check(args: &RunArgs, output: &TerminalOutput) -> ExitCode {
    let rules = match args.rules() {
        Ok(rules) => rules,
        Err(error) => {
            output.error(&error.to_string());
            return ExitCode::from(USAGE_ERROR);
        }
    };
    let result = check_host_files(&args.check, &rules);
    output.data(&result.to_string());
    let files = display::count(result.files, "host file");
    if result.is_clean() {
        output.notice(&format!("checked {files}: no errors"));
        return ExitCode::SUCCESS;
    }
    output.notice(&format!("checked {files}: {}", display::count(result.errors.len(), "error")));
    ExitCode::from(FAILURE)
}

/// Runs a cluster until the user or a signal stops it.
pub async fn run(options: RunOptions, output: &'static TerminalOutput) -> ExitCode {
    match try_run(options, output).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            output.set_status_line("");
            output.error(&error.to_string());
            ExitCode::from(FAILURE)
        }
    }
}

async fn try_run(mut options: RunOptions, output: &'static TerminalOutput) -> Result<(), RunError> {
    let start_time = Instant::now();
    let mut stop = StopSignals::new()?;
    let (mut watch, hosts) = FolderWatch::start(&options.hosts, options.rules.clone()).await?;
    let proxy = match options.nginx {
        Some(address) => Some(ExampleProxy::start(address, &mut options.roles, output).await?),
        None => None,
    };
    let cluster = Cluster::prepare(&options, output)?;
    let mut initial_hosts = hosts.changed.clone();
    initial_hosts.sort_by(|a, b| a.name.cmp(&b.name));
    let result = tokio::select! {
        result = serve(&cluster, &options, (&mut watch, proxy.as_ref()), hosts, &initial_hosts, start_time) => result,
        () = stop.wait() => Ok(()),
    };
    output.set_status_line("");
    output.notice("stopping");
    tokio::select! {
        () = cluster.stop() => {}
        // Closing a terminal can send several SIGHUP.
        () = stop.wait_for_request() => output.notice("stopping immediately"),
    }
    watch.stop().await;
    result
}

/// Starts all nodes and continues until `quit`. Commands are available from the beginning, since they help if a start does not complete.
async fn serve(
    cluster: &Arc<Cluster>,
    options: &RunOptions,
    (watch, proxy): (&mut FolderWatch, Option<&ExampleProxy>),
    hosts: FolderChange,
    initial_hosts: &[HostFile],
    start_time: Instant,
) -> Result<(), RunError> {
    cluster.output().notice(&format!(
        "starting {}, {} and {}",
        display::count(usize::from(options.voters), "voter"),
        display::count(options.dns.len(), "DNS server"),
        display::count(initial_hosts.len(), "host")
    ));
    if initial_hosts.len() > MAX_HOSTS {
        cluster.output().notice(&format!("one process runs up to about {MAX_HOSTS} hosts; with more, some may not join or stay members"));
    }
    let is_ready = Notify::new();
    let run = async {
        if let Some(proxy) = proxy {
            proxy.update(&hosts);
        }
        // The initial hosts must be applied before later changes.
        cluster.start_all(hosts).await;
        tokio::select! {
            () = publish_changes(cluster, watch, proxy) => Ok(()),
            Err(error) = async {
                print_ready_message(cluster, options, initial_hosts, start_time).await?;
                if let Some(proxy) = proxy {
                    cluster.output().data(&proxy.ready_message(initial_hosts));
                }
                is_ready.notify_one();
                Ok(())
            } => Err(error),
        }
    };
    tokio::select! {
        result = run => result,
        result = read_commands(cluster, &is_ready) => result,
    }
}

/// Waits until the cluster is ready, or until a slow start makes no progress. Then prints a summary.
async fn print_ready_message(
    cluster: &Cluster,
    options: &RunOptions,
    initial_hosts: &[HostFile],
    start_time: Instant,
) -> Result<(), RunError> {
    let output = cluster.output();
    let progress = wait_until_ready(cluster).await?;
    cluster.mark_bootstrapped()?;
    output.set_status_line("");
    output.data(&ready_message(
        &progress,
        usize::from(options.voters),
        &cluster.dns_addresses(),
        cluster.http_address(),
        initial_hosts,
        options.rules.cluster_zone(),
        start_time.elapsed(),
    ));
    Ok(())
}

/// Waits until the cluster is ready, and shows the progress. If there is a quorum, it only waits as long as there is progress.
async fn wait_until_ready(cluster: &Cluster) -> Result<StartupProgress, RunError> {
    let output = cluster.output();
    let (sender, mut progress) = watch::channel(StartupProgress::default());
    let ready = cluster.wait_until_ready(|current| {
        sender.send_if_modified(|last| {
            let has_changed = current != last;
            if has_changed {
                output.set_status_line(&current.line());
                *last = current.clone();
            }
            has_changed
        });
    });
    let no_progress = async {
        let mut last_change = Instant::now();
        let mut report_timer = interval_at(last_change + SLOW_START, SLOW_START);
        loop {
            let has_leader = progress.borrow_and_update().has_leader;
            tokio::select! {
                _ = progress.changed() => last_change = Instant::now(),
                () = sleep_until(last_change + SLOW_START), if has_leader => return progress.borrow().clone(),
                _ = report_timer.tick() => output.notice(&format!("still starting: {}", progress.borrow().missing())),
            }
        }
    };
    tokio::select! {
        ready = ready => Ok(ready?),
        progress = no_progress => Ok(progress),
    }
}

/// Publishes all changes of the host files.
async fn publish_changes(cluster: &Arc<Cluster>, watch: &mut FolderWatch, proxy: Option<&ExampleProxy>) {
    while let Some(change) = watch.next().await {
        if let Some(proxy) = proxy {
            proxy.update(&change);
        }
        cluster.apply_change(change).await;
    }
    cluster.output().error("cannot watch the folder of host files any more; restart hivemind-lite to publish further changes");
    std::future::pending().await
}

/// Starts to read standard input. At a terminal, waits until the cluster is ready or the start is slow, and then shows a prompt.
async fn start_reading(cluster: &Arc<Cluster>, is_ready: &Notify) -> Result<LineReader, RunError> {
    let output = cluster.output();
    if output.is_interactive() {
        // The last line shows the progress until then.
        let _ = timeout(SLOW_START, is_ready.notified()).await;
        let for_names = cluster.clone();
        if let Ok(lines) = LineReader::start_editor(output, move || for_names.node_names()) {
            return Ok(lines);
        }
    }
    LineReader::start().map_err(|source| RunError::System { action: "read standard input", source })
}

/// Executes commands until `quit`, or until Ctrl-C or Ctrl-D at the prompt. The end of other input does not stop the cluster.
async fn read_commands(cluster: &Arc<Cluster>, is_ready: &Notify) -> Result<(), RunError> {
    let output = cluster.output();
    let mut lines = start_reading(cluster, is_ready).await?;
    while let Some(line) = lines.next().await {
        let command = line.map_err(|error| error.to_string()).and_then(|line| command::parse(&line));
        match command {
            Ok(Some(Command::Quit)) => return Ok(()),
            Ok(Some(command)) => {
                let cluster = cluster.clone();
                // Not supervised: one command.
                let execution = tokio::spawn(async move { execute(&cluster, command).await });
                // A slow command continues in the background and prints its result later.
                if timeout(COMMAND_TIMEOUT, execution).await.is_err() {
                    output.notice("this takes longer; the result will appear here, and you can type other commands meanwhile");
                }
            }
            Ok(None) => {}
            Err(error) => output.error(&error),
        }
    }
    if lines.has_editor() {
        return Ok(());
    }
    std::future::pending().await
}

async fn execute(cluster: &Cluster, command: Command) {
    let output = cluster.output();
    let result = match command {
        Command::Status => return output.data(&status(cluster)),
        Command::Members => return output.data(&display::members(&cluster.overview())),
        Command::Events => return output.data(&display::events(&cluster.overview(), &cluster.recent_events())),
        Command::Configs => return output.data(&display::configs(&cluster.overview())),
        Command::Help => return output.data(&command::help()),
        // `read_commands` handles it.
        Command::Quit => return,
        Command::Kill { name } => cluster.kill(&name).await,
        Command::Start { name } => cluster.start(&name).await,
        Command::Isolate { names } => cluster.isolate(&names).await,
        Command::Heal => cluster.heal().await,
        Command::Leave { name } => cluster.leave(&name).await,
    };
    match result {
        Ok(message) => output.data(&format!("{message}\n")),
        Err(error) => output.error(&error.to_string()),
    }
}

fn status(cluster: &Cluster) -> String {
    let overview = cluster.overview();
    let health = match ClusterHealth::of(&overview) {
        ClusterHealth::Ok => cluster.output().colour_text(Colour::Green, "ok"),
        ClusterHealth::Degraded => cluster.output().colour_text(Colour::Red, "degraded"),
    };
    display::status(&overview, &health)
}

/// The signals that stop the process.
struct StopSignals {
    interrupt: Signal,
    terminate: Signal,
    /// Sent when the terminal is closed.
    hangup: Signal,
}

impl StopSignals {
    fn new() -> Result<Self, RunError> {
        let listen = |kind| signal(kind).map_err(|source| RunError::System { action: "handle signals", source });
        Ok(StopSignals {
            interrupt: listen(SignalKind::interrupt())?,
            terminate: listen(SignalKind::terminate())?,
            hangup: listen(SignalKind::hangup())?,
        })
    }

    /// Like [`Self::wait`], but without SIGHUP.
    async fn wait_for_request(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
        }
    }

    async fn wait(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
            _ = self.hangup.recv() => {}
        }
    }
}
