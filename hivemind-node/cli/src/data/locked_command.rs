//! The two processes below `hivemind lock`: a supervisor, and its child, which becomes the command.
//!
//! Both are this binary with the hidden subcommand `run-locked`. They start while the region
//! decides, and then wait for the fencing token in a pipe of their parent.

use std::ffi::OsString;
use std::io;
use std::os::fd::AsRawFd as _;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _, parent_id};
use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

use clap::{Args, ValueEnum};
use hivemind_base::process::process_tree;
use hivemind_client::internal::lease_clock;
use hivemind_core::time::Time;
use rustix::process::{Signal, set_parent_process_death_signal, setsid};
use signal_hook::flag::register_conditional_default;
use tokio::io::AsyncReadExt as _;
use tokio::net::unix::pipe;
use tokio::process::{Child, Command};
use tokio::signal::unix::{SignalKind, signal};
use tokio::time::timeout;

use crate::error::CliError;
use crate::stop_signals::StopSignals;

/// The supervisor looks at the clock this often, because timers do not run while the machine
/// sleeps.
const CLOCK_INTERVAL: Duration = Duration::from_millis(50);
/// The time between SIGTERM and SIGKILL for programs that the command has left behind.
const STOP_TIME: Duration = Duration::from_secs(5);
/// The variable that has the fencing token.
const TOKEN_VARIABLE: &str = "HIVEMIND_LOCK_TOKEN";

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Stage {
    /// After the token, its pipe has each end of the lease
    Supervisor,
    /// It becomes the command
    Command,
}

#[derive(Clone, Debug, Args)]
pub(crate) struct RunLockedArgs {
    /// Which of the two processes this is
    stage: Stage,
    /// The process id of the caller
    parent: u32,
    /// The caller's file descriptor of the pipe
    pipe: u32,
    /// The command
    #[arg(last = true, required = true)]
    command: Vec<OsString>,
}

/// A child process that waits for the fencing token.
pub(super) struct WaitingProcess {
    pub(super) child: Child,
    sender: pipe::Sender,
    /// The child opens it through `/proc`, so that the command does not inherit it.
    _receiver: pipe::Receiver,
}

impl WaitingProcess {
    pub(super) async fn start(stage: Stage, command: &[OsString]) -> Result<Self, CliError> {
        let (sender, receiver) = pipe::pipe().map_err(cannot_start)?;
        sender.writable().await.map_err(cannot_start)?;
        let stage = stage.to_possible_value().expect("no stage is skipped");
        // An upgrade may replace the file while this process waits for the lock.
        let child = Command::new("/proc/self/exe")
            // The name selects the CLI in a binary that is also the daemon or lite.
            .arg0("hivemind")
            .args(["run-locked", stage.get_name()])
            .arg(std::process::id().to_string())
            .arg(receiver.as_raw_fd().to_string())
            .arg("--")
            .args(command)
            .kill_on_drop(true)
            .spawn()
            .map_err(cannot_start)?;
        Ok(WaitingProcess {
            child,
            sender,
            _receiver: receiver,
        })
    }

    pub(super) fn send(&self, bytes: &[u8]) {
        // If the pipe is full, the supervisor stops the command at a former deadline.
        let _ = self.sender.try_write(bytes);
    }
}

pub(crate) async fn run(args: &RunLockedArgs) -> Result<(), CliError> {
    match args.stage {
        Stage::Supervisor => supervise(args).await,
        Stage::Command => become_command(args).await,
    }
}

/// Lets the kernel send a signal to this process when its parent ends. Returns the parent's pipe.
fn follow_parent(args: &RunLockedArgs, signal: Signal) -> Result<pipe::Receiver, CliError> {
    set_parent_process_death_signal(Some(signal)).map_err(CliError::refused)?;
    // It may have ended before.
    if parent_id() != args.parent {
        return Err(CliError::AlreadyReported);
    }
    pipe::OpenOptions::new()
        .open_receiver(format!("/proc/{}/fd/{}", args.parent, args.pipe))
        .map_err(cannot_start)
}

/// Fails if the parent ends without the lock.
async fn wait_for_token(pipe: &mut pipe::Receiver) -> Result<u64, CliError> {
    pipe.read_u64().await.map_err(|_| CliError::AlreadyReported)
}

/// When `hivemind lock` ends for any reason, even by SIGKILL, this kills all processes of the
/// command, because another machine can have the lock soon after. It also kills them when the lease
/// ends while `hivemind lock` is suspended.
async fn supervise(args: &RunLockedArgs) -> Result<(), CliError> {
    let mut pipe = follow_parent(args, Signal::TERM)?;
    let mut command = WaitingProcess::start(Stage::Command, &args.command).await?;
    let token = wait_for_token(&mut pipe).await?;
    let mut signals = StopSignals::all()?;
    let mut child_ended = signal(SignalKind::child()).map_err(cannot_start)?;
    process_tree::adopt_orphans().map_err(cannot_start)?;
    let mut end_of_lease = std::pin::pin!(end_of_lease(pipe));
    // The command stays in the job of the terminal. Signals to that job must not suspend or end
    // this process. A new process group in the same session is not enough: when the command ends,
    // the kernel could see a newly orphaned job, and send SIGHUP to it.
    setsid().map_err(|error| cannot_start(error.into()))?;
    command.send(&token.to_be_bytes());
    loop {
        let id = command.child.id();
        tokio::select! {
            status = command.child.wait() => {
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
                if parent_id() != args.parent {
                    process_tree::stop_all(Duration::ZERO).await;
                    return Err(CliError::AlreadyReported);
                }
                // Others send their signals to the command too.
                if stop.sender == Some(args.parent) {
                    process_tree::signal_all(stop.signal);
                }
            }
            _ = child_ended.recv() => process_tree::reap_orphans(id),
        }
    }
}

/// The kernel kills the command when its parent ends, even if somebody kills all processes of the
/// CLI.
async fn become_command(args: &RunLockedArgs) -> Result<(), CliError> {
    // If the lock is refused, the pipe can vanish a moment before its process.
    let mut pipe = follow_parent(args, Signal::KILL).map_err(|_| CliError::AlreadyReported)?;
    let token = wait_for_token(&mut pipe).await?;
    // A shell starts background jobs with SIGINT ignored, and only a handler does not survive `exec`.
    for signal in [Signal::INT, Signal::TERM] {
        register_conditional_default(signal.as_raw(), Arc::new(true.into()))
            .map_err(cannot_start)?;
    }
    let [program, arguments @ ..] = args.command.as_slice() else {
        return Err(CliError::Usage("the command is missing".to_owned()));
    };
    let error = std::process::Command::new(program)
        .args(arguments)
        .env(TOKEN_VARIABLE, token.to_string())
        .exec();
    Err(CliError::Refused(format!(
        "cannot run {}: {error}",
        program.display()
    )))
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
pub(super) fn result_of(status: io::Result<ExitStatus>) -> Result<(), CliError> {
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

fn cannot_start(error: io::Error) -> CliError {
    CliError::Refused(format!("cannot start the command: {error}"))
}
