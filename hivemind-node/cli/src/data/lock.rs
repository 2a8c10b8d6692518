//! `hivemind lock`: runs a command while this machine holds a lock, which is the lease of the
//! leader of a service.

use std::ffi::OsString;
use std::io;
use std::os::fd::AsRawFd as _;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _, parent_id};
use std::process::ExitStatus;
use std::time::Duration;

use clap::Args;
use hivemind_api::LockName;
use hivemind_api::model::Status;
use hivemind_api::registry::EntryName;
use hivemind_base::process::process_tree;
use hivemind_client::internal::lease_clock;
use hivemind_client::internal::{resume_lock_request, routes, with_shared_queue_entry};
use hivemind_client::{ClientError, Lock, LockRequest, Lost};
use hivemind_core::duration_text::parse as parse_duration;
use hivemind_core::printable::Printable;
use hivemind_core::time::Time;
use hivemind_core::wire::region::RegionName;
use rustix::process::{Pid, Signal, kill_process, set_parent_process_death_signal, setsid};
use tokio::io::AsyncReadExt as _;
use tokio::net::unix::pipe;
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};
use tokio::task::spawn_blocking;
use tokio::time::{sleep, timeout};

use crate::connection::client::ApiClient;
use crate::connection::event_follower::wait_for_node;
use crate::error::CliError;
use crate::stop_signals::StopSignals;
use crate::terminal::printer::{Printer, write_stderr};

/// The supervisor looks at the clock this often, because timers do not run while the machine
/// sleeps.
const CLOCK_INTERVAL: Duration = Duration::from_millis(50);
/// The time between SIGTERM and SIGKILL for programs that the command has left behind.
const STOP_TIME: Duration = Duration::from_secs(5);
/// The variable that has the fencing token.
const TOKEN_VARIABLE: &str = "HIVEMIND_LOCK_TOKEN";

#[derive(Clone, Debug, Args)]
pub(crate) struct LockArgs {
    /// Name of the lock. The holder leads the service with this name
    #[arg(value_parser = LockName::new)]
    pub name: LockName,
    /// Region that has the lock. The same name in another region is another lock. Default: global
    #[arg(long, value_name = "NAME", value_parser = RegionName::new)]
    pub region: Option<RegionName>,
    /// If this machine fails, another one gets the lock after this time
    #[arg(long, value_name = "TIME", default_value = "15s", value_parser = parse_duration)]
    pub ttl: Duration,
    /// Give up after this time, with exit status 1. 0s: do not wait. Default: no limit
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub wait: Option<Duration>,
    /// Name of the holder, as registered with `hivemind srv set`. Default: the name of the node
    #[arg(long = "as", value_name = "HOST", value_parser = EntryName::new)]
    pub holder: Option<EntryName>,
    /// Command to run, with its arguments. $HIVEMIND_LOCK_TOKEN is a fencing token that grows with
    /// each holder
    #[arg(last = true, required = true, value_name = "COMMAND")]
    pub command: Vec<OsString>,
}

/// Runs the command. Its exit status becomes the one of `hivemind`.
pub(crate) async fn lock(
    client: ApiClient,
    args: &LockArgs,
    printer: &Printer,
) -> Result<(), CliError> {
    let deadline = args.wait.map(|wait| lease_clock() + wait);
    // It starts while the region decides.
    let supervisor = Supervisor::start(&args.command)
        .await
        .map_err(cannot_start)?;
    // Without --wait, the commands of a timer would pile up while the daemon is off.
    if let Some(wait) = args.wait.filter(|wait| !wait.is_zero()) {
        let _ = timeout(wait, wait_for_node(&client, printer)).await;
    }
    let holder = match &args.holder {
        Some(holder) => Some(holder.to_string()),
        None => name_of_node(&client).await?,
    };
    let mut request = client
        .with_region(args.region.as_ref())
        .library()?
        .lock(args.name.as_str())
        .ttl(args.ttl);
    if let Some(holder) = holder {
        request = request.holder(&holder);
    }
    if args.wait != Some(Duration::ZERO) {
        request = with_shared_queue_entry(request);
    }
    let lock = acquire(&request, deadline, printer).await?;
    let result = run(supervisor, &lock, args).await;
    // Otherwise it ends after its TTL.
    let _ = lock.release().await;
    result
}

/// `None` without the `read` permission, which a lock does not need. The holder then has the name
/// of this machine.
async fn name_of_node(client: &ApiClient) -> Result<Option<String>, CliError> {
    match client.get::<Status>(&routes::status()).await {
        Err(CliError::Refused(_) | CliError::Denied(_)) => Ok(None),
        status => Ok(Some(status?.name)),
    }
}

/// Without a deadline, it waits only if the first attempt finds another holder.
async fn acquire(
    request: &LockRequest,
    deadline: Option<Time>,
    printer: &Printer,
) -> Result<Lock, ClientError> {
    let remaining = || deadline.map_or(Duration::MAX, |deadline| deadline.since(lease_clock()));
    let error = match request.clone().wait(Duration::ZERO).await {
        Err(error) if !remaining().is_zero() => error,
        result => return result,
    };
    if let ClientError::LockHeld { name, holder, .. } = &error {
        printer.note(&format!(
            "waiting for the lock {name}, which {} has",
            Printable(holder)
        ));
    } else if !error.is_temporary() || deadline.is_none() {
        return Err(error);
    }
    resume_lock_request(request.clone().wait(remaining()), &error).await
}

/// Runs the command, and stops it if the lock is lost.
async fn run(mut supervisor: Supervisor, lock: &Lock, args: &LockArgs) -> Result<(), CliError> {
    let mut signals = StopSignals::all()?;
    process_tree::adopt_orphans()
        .map_err(|error| CliError::Refused(format!("cannot watch the command: {error}")))?;
    // One write, so that the command never runs without a deadline.
    supervisor.send(&[lock.token().to_be_bytes(), deadline_of(lock)].concat());
    let id = supervisor.child.id();
    let pid = id.and_then(|id| Pid::from_raw(id.cast_signed()));
    let loss = loop {
        tokio::select! {
            status = supervisor.child.wait() => {
                // If the supervisor was killed, the command may still run.
                process_tree::stop_all(Duration::ZERO).await;
                return result_of(status);
            }
            loss = lock.lost() => break loss,
            // The supervisor sends it to the command, as soon as that has started.
            stop = signals.next() => stop.pass_on(|signal| _ = pid.map(|pid| kill_process(pid, signal))),
            () = sleep(args.ttl / 20) => {}
        }
        supervisor.send(&deadline_of(lock));
    };
    let reason = match loss {
        Lost::NotRenewed => "the lock could not be renewed in time".to_owned(),
        refusal => Printable(&refusal).to_string(),
    };
    // Not supervised: it only prints. A full pipe must not delay the stop.
    spawn_blocking(move || write_stderr(&format!("{reason}; stopping the command")));
    // A shell would leave the programs behind that it runs.
    process_tree::stop_all(lock.remaining()).await;
    Err(CliError::Refused(format!(
        "lost the lock {} before the command had ended",
        args.name
    )))
}

fn cannot_start(error: io::Error) -> CliError {
    CliError::Refused(format!("cannot start the command: {error}"))
}

/// The process that runs [`supervise`]. Its pipe has the fencing token, and then each end of the
/// lease.
struct Supervisor {
    child: Child,
    sender: pipe::Sender,
    /// The supervisor opens it through `/proc`, so that the command does not inherit it.
    _receiver: pipe::Receiver,
}

impl Supervisor {
    async fn start(command: &[OsString]) -> io::Result<Self> {
        let (sender, receiver) = pipe::pipe()?;
        sender.writable().await?;
        Ok(Supervisor {
            child: locked_command(Some(&receiver), command).spawn()?,
            sender,
            _receiver: receiver,
        })
    }

    fn send(&self, bytes: &[u8]) {
        // If the pipe is full, the supervisor stops the command at a former deadline.
        let _ = self.sender.try_write(bytes);
    }
}

/// The end of the lease, in milliseconds of the [`lease_clock`].
fn deadline_of(lock: &Lock) -> [u8; 8] {
    // In this order, a pause between the two calls makes the deadline earlier.
    let deadline = lease_clock() + lock.remaining();
    let millis = u64::try_from(deadline.since(Time::default()).as_millis()).unwrap_or(u64::MAX);
    millis.to_be_bytes()
}

/// Returns when the last deadline in the pipe has passed.
async fn end_of_lease(mut deadlines: pipe::Receiver) {
    let mut deadline = None;
    let mut bytes = [0; 8];
    loop {
        let pause = deadline.map_or(CLOCK_INTERVAL, |deadline: Time| {
            deadline.since(lease_clock()).min(CLOCK_INTERVAL)
        });
        // A pipe does not split such small writes.
        match timeout(pause, deadlines.read(&mut bytes)).await {
            Ok(Ok(8)) => {
                deadline = Some(Time::from_origin(Duration::from_millis(
                    u64::from_be_bytes(bytes),
                )))
            }
            Err(_) if deadline.is_none_or(|deadline| lease_clock() < deadline) => {}
            Ok(_) | Err(_) => return,
        }
    }
}

/// The exit status of the command, as a shell reports it.
fn result_of(status: std::io::Result<ExitStatus>) -> Result<(), CliError> {
    let status = status
        .map_err(|error| CliError::Refused(format!("cannot wait for the command: {error}")))?;
    let code = status
        .code()
        .or_else(|| status.signal().map(|signal| 128 + signal))
        .and_then(|code| u8::try_from(code).ok());
    match code {
        Some(0) => Ok(()),
        code => Err(CliError::Command {
            status: code.unwrap_or(1),
        }),
    }
}

/// This binary with the hidden subcommand `run-locked`: the supervisor if it gets `deadlines`, or
/// else the command itself.
fn locked_command(deadlines: Option<&pipe::Receiver>, command: &[OsString]) -> Command {
    // An upgrade may replace the file while this process waits for the lock.
    let mut own = Command::new("/proc/self/exe");
    let deadlines = deadlines.map(|pipe| format!("--deadlines={}", pipe.as_raw_fd()));
    // The name selects the CLI in a binary that is also the daemon or lite.
    own.arg0("hivemind")
        .arg("run-locked")
        .args(deadlines)
        .arg(std::process::id().to_string())
        .arg("--")
        .args(command);
    own.kill_on_drop(true);
    own
}

/// Lets the kernel send a signal to this process when its parent ends.
fn follow_parent(parent: u32, signal: Signal) -> Result<(), CliError> {
    set_parent_process_death_signal(Some(signal)).map_err(CliError::refused)?;
    // It may have ended before.
    if parent_id() == parent {
        Ok(())
    } else {
        Err(CliError::AlreadyReported)
    }
}

/// Runs the command of `hivemind lock`, whose process id is `parent`. When `hivemind lock` ends for
/// any reason, even by SIGKILL, this kills all processes of the command, because another machine
/// can have the lock soon after. It also kills them when the lease ends while `hivemind lock` is
/// suspended. `deadlines` is the parent's file descriptor of the pipe of the [`Supervisor`].
pub(crate) async fn supervise(
    parent: u32,
    deadlines: u32,
    command: &[OsString],
) -> Result<(), CliError> {
    follow_parent(parent, Signal::TERM)?;
    let mut deadlines = pipe::OpenOptions::new()
        .open_receiver(format!("/proc/{parent}/fd/{deadlines}"))
        .map_err(cannot_start)?;
    // This fails if the parent ends without the lock.
    let token = deadlines.read_u64().await;
    let token = token.map_err(|_| CliError::AlreadyReported)?;
    let mut signals = StopSignals::all()?;
    let mut child_ended = signal(SignalKind::child()).map_err(cannot_start)?;
    process_tree::adopt_orphans().map_err(cannot_start)?;
    let mut end_of_lease = std::pin::pin!(end_of_lease(deadlines));
    let mut child = locked_command(None, command)
        .env(TOKEN_VARIABLE, token.to_string())
        .spawn()
        .map_err(cannot_start)?;
    // The command stays in the job of the terminal. Signals to that job must not suspend or end
    // this process. A new process group in the same session is not enough: when the command ends,
    // the kernel could see a newly orphaned job, and send SIGHUP to it.
    setsid().map_err(|error| cannot_start(error.into()))?;
    loop {
        let id = child.id();
        tokio::select! {
            status = child.wait() => {
                // Programs in the background must not work without the lock.
                tokio::select! {
                    () = process_tree::stop_all(STOP_TIME) => {}
                    () = &mut end_of_lease => process_tree::stop_all(Duration::ZERO).await,
                }
                return result_of(status);
            }
            () = &mut end_of_lease => {
                process_tree::stop_all(Duration::ZERO).await;
                return Err(CliError::Refused("the lock was not renewed in time, so the command was killed".to_owned()));
            }
            stop = signals.next() => {
                if parent_id() != parent {
                    process_tree::stop_all(Duration::ZERO).await;
                    return Err(CliError::AlreadyReported);
                }
                // Others send their signals to the command too.
                if stop.sender == Some(parent) {
                    process_tree::signal_all(stop.signal);
                }
            }
            _ = child_ended.recv() => process_tree::reap_orphans(id),
        }
    }
}

/// Becomes the command. The kernel kills it when its parent ends, even if somebody kills all
/// processes of the CLI.
pub(crate) fn become_command(parent: u32, command: &[OsString]) -> Result<(), CliError> {
    follow_parent(parent, Signal::KILL)?;
    let [program, arguments @ ..] = command else {
        return Err(CliError::Usage("the command is missing".to_owned()));
    };
    let error = std::process::Command::new(program).args(arguments).exec();
    Err(CliError::Refused(format!(
        "cannot run {}: {error}",
        program.display()
    )))
}
