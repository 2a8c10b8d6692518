//! Runs a cluster: starts it, publishes changes of the host files, and stops it. Also `--check`.

use std::net::{Ipv4Addr, SocketAddr};
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

use thiserror::Error;
use tokio::net::TcpSocket;
use tokio::sync::watch;
use tokio::time::{Instant, interval_at, sleep_until};

use crate::args::{ArgsError, RunArgs, RunOptions};
use crate::cli_folder::CliFolder;
use crate::cluster::{Cluster, Extras, PrepareError, SITES, StartupError, StartupProgress};
use crate::console::session::Session;
use crate::data_folder::DataFolderError;
use crate::demo::Demo;
use crate::display;
use crate::example_proxy::{ExampleProxy, ExampleProxyError};
use crate::output::TerminalOutput;
use crate::ready_message::Summary;
use crate::roles::{
    CONSUL_PORT, FolderUpdate, FolderWatch, HostDefinition, WatchError, check_host_files,
};
use crate::stop_signals::StopSignals;

/// The exit status after a failure.
const FAILURE: u8 = 1;
/// The exit status for invalid arguments.
pub(crate) const USAGE_ERROR: u8 = 2;

/// If the start takes longer, the prompt appears, and a message shows what is missing, again after
/// each such interval.
const SLOW_START: Duration = Duration::from_secs(5);
/// With more hosts, the nodes can be too slow for each other. Measured with a release build on two
/// cores.
const MAX_HOSTS: usize = 500;

/// Why the cluster did not start, or ended.
#[derive(Debug, Error)]
enum RunError {
    #[error(transparent)]
    Args(#[from] ArgsError),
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
    #[error("--demo: {0}")]
    Demo(String),
    #[error("cannot {action}: {source}")]
    System {
        action: &'static str,
        source: std::io::Error,
    },
}

/// Checks host files and prints their errors to standard output. The exit status is 0 if all files
/// are valid, 1 if there are errors, and 2 for invalid arguments.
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
    output.notice(&format!(
        "checked {files}: {}",
        display::count(result.errors.len(), "error")
    ));
    ExitCode::from(FAILURE)
}

/// Runs a cluster until the user or a signal stops it. Only the binary `hivemind-lite` can call
/// this, because it starts itself as the CLI.
pub async fn run_program(args: &RunArgs, output: &'static TerminalOutput) -> ExitCode {
    match try_run(args, output).await {
        Ok(()) => ExitCode::SUCCESS,
        Err(RunError::Args(error)) => {
            output.error(&error.to_string());
            ExitCode::from(USAGE_ERROR)
        }
        Err(error) => {
            output.set_status_line("");
            output.error(&error.to_string());
            ExitCode::from(FAILURE)
        }
    }
}

async fn try_run(args: &RunArgs, output: &'static TerminalOutput) -> Result<(), RunError> {
    let tool = CliFolder::create().map(Arc::new);
    let start_demo = || Demo::start(tool.clone()?, output).map_err(|error| error.to_string());
    let demo = args
        .demo
        .then(start_demo)
        .transpose()
        .map_err(RunError::Demo)?;
    let mut args = args.clone();
    if let Some(demo) = &demo {
        args.hosts = Some(demo.host_files());
    }
    if args.sites {
        args.dns = args.dns.max(SITES.len() as u16);
    }
    let options = args.resolve()?;
    let tool = tool
        .inspect_err(|error| output.notice(&format!("CLI commands do not work here: {error}")))
        .ok();
    let regions = args
        .regions
        .iter()
        .cloned()
        .chain(args.demo.then(Demo::region))
        .collect();
    let default_port = if options.http.port() == 0 {
        0
    } else {
        CONSUL_PORT
    };
    let wanted = args
        .consul_listen
        .unwrap_or((Ipv4Addr::LOCALHOST, default_port).into());
    let reserved = reserve(wanted).inspect_err(|error| {
        output.notice(&format!(
            "cannot serve the Consul API at {wanted}: {error}; see --consul-listen"
        ))
    });
    let consul = reserved
        .as_ref()
        .ok()
        .and_then(|socket| socket.local_addr().ok());
    let extras = Extras {
        tool,
        commands: demo.as_ref().map(Demo::commands).unwrap_or_default(),
        regions,
        consul,
        has_sites: args.sites,
        is_demo: demo.is_some(),
    };
    run_cluster(options, extras, demo.as_ref(), output).await
}

/// Binds an address without listening. So a server can still take it, but the system gives its port
/// to no other socket.
fn reserve(address: SocketAddr) -> std::io::Result<TcpSocket> {
    let socket = if address.is_ipv4() {
        TcpSocket::new_v4()
    } else {
        TcpSocket::new_v6()
    }?;
    socket.set_reuseaddr(true)?;
    socket.bind(address).map(|()| socket)
}

async fn run_cluster(
    mut options: RunOptions,
    extras: Extras,
    demo: Option<&Demo>,
    output: &'static TerminalOutput,
) -> Result<(), RunError> {
    let start_time = Instant::now();
    let mut stop = StopSignals::new().map_err(|source| RunError::System {
        action: "handle signals",
        source,
    })?;
    let (mut watch, hosts) =
        FolderWatch::start_updates(&options.hosts, options.rules.clone()).await?;
    let proxy = match options.nginx {
        Some(address) => Some(ExampleProxy::start(address, &mut options.roles, output).await?),
        None => None,
    };
    let cluster = Cluster::prepare(&options, extras, output)?;
    let (ready, is_ready) = watch::channel(false);
    let session = Session {
        cluster: &cluster,
        is_ready,
        interrupts: stop.interrupts(),
    };
    let start = Start {
        cluster: &cluster,
        options: &options,
        proxy: proxy.as_ref(),
        demo,
        start_time,
        ready,
    };
    // Commands are available from the beginning, since they help if a start does not complete.
    let result = tokio::select! {
        result = start.serve(&mut watch, hosts) => result,
        result = session.run(SLOW_START) => result.map_err(|source| RunError::System { action: "read standard input", source }),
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
    cluster.remove_temporary_folders();
    result
}

/// What a start needs.
struct Start<'a> {
    cluster: &'a Arc<Cluster>,
    options: &'a RunOptions,
    proxy: Option<&'a ExampleProxy>,
    demo: Option<&'a Demo>,
    start_time: Instant,
    /// Set after the message that the cluster is ready.
    ready: watch::Sender<bool>,
}

impl Start<'_> {
    /// Starts all nodes, and then follows the host files. Returns only after an error.
    async fn serve(&self, watch: &mut FolderWatch, hosts: FolderUpdate) -> Result<(), RunError> {
        let Start {
            cluster, options, ..
        } = *self;

        let mut initial_hosts = hosts.changed.clone();
        initial_hosts.sort_unstable_by(|a, b| a.name.cmp(&b.name));
        cluster.output().notice(&format!(
            "starting {}, {} and {}",
            display::count(usize::from(options.voters), "voter"),
            display::count(options.dns.len(), "DNS server"),
            display::count(initial_hosts.len(), "host")
        ));
        if initial_hosts.len() > MAX_HOSTS {
            cluster.output().notice(&format!(
                "one process runs up to about {MAX_HOSTS} hosts; with more, some may not join or stay members"
            ));
        }
        // The demo has web servers of its own.
        let servers = if self.demo.is_some() {
            None
        } else {
            self.proxy
        };
        if let Some(servers) = servers {
            servers.update(&hosts);
        }
        // The initial hosts must be applied before later changes.
        cluster.start_with(hosts).await;
        tokio::select! {
            () = publish_changes(cluster, watch, servers) => Ok(()),
            never = cluster.forget_removed_hosts() => match never {},
            Err(error) = async {
                self.print_ready_message(&initial_hosts).await?;
                if let Some(demo) = self.demo {
                    demo.live(cluster).await;
                }
                Ok(())
            } => Err(error),
        }
    }

    /// Waits until the cluster is ready, or until a slow start makes no progress. Then prints a
    /// summary. If the cluster is not ready then, also waits for that, and says so.
    async fn print_ready_message(&self, hosts: &[HostDefinition]) -> Result<(), RunError> {
        let Start {
            cluster,
            options,
            demo,
            ..
        } = *self;
        let output = cluster.output();
        let progress = wait_until_ready(cluster).await?;
        cluster.mark_bootstrapped()?;
        if let Some(demo) = demo
            && let Err(error) = demo.fill().await
        {
            output.error(&format!("--demo: cannot write the example data: {error}"));
        }
        output.set_status_line("");
        let mut summary = Summary {
            voters: usize::from(options.voters),
            dns_servers: &cluster.dns_addresses(),
            http: cluster.http_address(),
            hosts,
            duration: self.start_time.elapsed(),
        };
        let mut text = summary.to_text(&progress);
        if let Some(tool) = cluster.tool() {
            text += &format!(
                "voter1 takes syslog messages at {}\n",
                tool.syslog_socket().display()
            );
        }
        if let Some(address) = cluster.consul_address() {
            text += &format!("voter1 serves the Consul API at {address}\n");
        }
        for (site, nodes) in cluster.sites() {
            text += &format!(
                "the site {site} has {}; `isolate {site}` partitions it\n",
                display::short_list(&nodes)
            );
        }
        let proxy = self
            .proxy
            .map(|proxy| proxy.ready_message(hosts))
            .unwrap_or_default();
        text += &match demo {
            Some(demo) => proxy + &demo.things_to_try(cluster, options),
            None => summary.queries(options.rules.cluster_zone()) + &proxy,
        };
        output.data(&text);
        self.ready.send_replace(true);
        if !progress.is_done()
            && let Ok(progress) = cluster.wait_until_ready(|_| {}).await
        {
            summary.duration = self.start_time.elapsed();
            output.data(&summary.first_line(&progress));
        }
        Ok(())
    }
}

/// Waits until the cluster is ready, and shows the progress. If there is a quorum, it only waits as
/// long as there is progress.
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
async fn publish_changes(
    cluster: &Arc<Cluster>,
    watch: &mut FolderWatch,
    proxy: Option<&ExampleProxy>,
) {
    while let Some(change) = watch.next_update().await {
        if let Some(proxy) = proxy {
            proxy.update(&change);
        }
        cluster.apply_update(change).await;
    }
    cluster
        .output()
        .error("cannot watch the directory of host files any more; restart hivemind-lite to publish further changes");
    std::future::pending().await
}
