//! Starts a program, collects its output, and ends it.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::File;
use std::io;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::process::{ExitStatus, Stdio};
use std::sync::LazyLock;
use std::time::Duration;

use rustix::fs::{Mode, fchmod};
use rustix::process::{Pid, Signal, WaitOptions, getpgid, getuid, kill_process_group, waitpgid};
use thiserror::Error;
use tokio::io::{AsyncRead, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::unix::pipe;
use tokio::process::{Child, ChildStdin, Command};
use tokio::runtime::Handle;
use tokio::sync::mpsc;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, sleep, timeout};

use crate::process::limits::Limits;
use crate::process::process_tree::{descendants, ignored_signals, members};

/// The shell script that starts the program. It waits for a line, which arrives when the limits are
/// set, and then becomes the program.
///
/// Before that, it starts a guard process, which kills the group when the other end of the pipe is
/// closed. While the guard exists, the system cannot give the id of the group to other processes.
const LAUNCHER: &str = r#"read -r hivemind_guard <&3 || exit 1
{ trap '' TERM; read -r hivemind_guard <&3; kill -KILL 0; } >/dev/null 2>&1 &
exec "$0" "$@" 3<&-"#;
/// The line before [`LAUNCHER`]. It moves the pipe of the guard away from the standard input.
const WITHOUT_INPUT: &str = "exec 3<&0 </dev/null";
/// The same for a program with input. Only three descriptors can be passed, so the input arrives in
/// the place of the standard error.
const WITH_INPUT: &str = "exec 3<&0 <&2 2>&1";
/// Starts a program as another user, with all groups of that user. It is part of util-linux.
const SETPRIV: &str = "/usr/bin/setpriv";
/// Starts a program without ignored signals. It needs the `env` of GNU, version 8.31 or newer.
const DEFAULT_SIGNALS: [&str; 2] = ["/usr/bin/env", "--default-signal"];
/// The search path of programs that the program starts by name.
pub const DEFAULT_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
/// How long to read the last output of a program that has ended. Only a process outside its group
/// keeps the output open for longer.
const LAST_OUTPUT_TIMEOUT: Duration = Duration::from_millis(100);
/// How long a program that must stop has between SIGTERM and SIGKILL.
const STOP_TIMEOUT: Duration = Duration::from_secs(5);
/// How long the processes that a program leaves behind have to end, or to leave its group. `setsid`
/// may not have run yet.
const LEFTOVER_TIMEOUT: Duration = Duration::from_secs(1);
/// The maximum size of one chunk of streamed output, in bytes.
const CHUNK_BYTES: usize = 64 << 10;

/// How long to wait for the end of killed processes. Only a disk that does not respond delays it.
const REAP_TIMEOUT: Duration = Duration::from_secs(60);
/// The pause between two attempts.
const REAP_POLL: Duration = Duration::from_millis(20);

/// Whether programs would inherit ignored signals, and [`DEFAULT_SIGNALS`] can prevent that. The
/// standard library resets only SIGPIPE.
static RESETS_SIGNALS: LazyLock<bool> = LazyLock::new(|| {
    let [program, option] = DEFAULT_SIGNALS;
    let works = || {
        std::process::Command::new(program)
            .args([option, "true"])
            .output()
            .is_ok_and(|output| output.status.success())
    };
    ignored_signals()
        .into_iter()
        .any(|signal| signal != Signal::PIPE.as_raw())
        && works()
});

/// A program to run. Nothing of this process's environment is passed on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Process {
    /// The absolute path of the program.
    pub program: PathBuf,
    /// Its arguments. No shell interprets them.
    pub arguments: Vec<OsString>,
    /// The directory in which it runs. Default: `/`.
    pub folder: PathBuf,
    /// Its environment variables. Default: only `PATH`, with the usual directories.
    pub environment: BTreeMap<OsString, OsString>,
    /// The program is killed if it runs for longer. Default: 10 s.
    pub deadline: Duration,
    /// What it may use.
    pub limits: Limits,
    /// The ids of the user and the group that run it. Only root can set them. Default: those of
    /// this process.
    pub user: Option<(u32, u32)>,
}

/// How a program ended, and what it printed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProcessOutput {
    /// How it ended.
    pub end: ProcessEnd,
    /// Its standard output.
    pub stdout: Vec<u8>,
    /// Its standard error.
    pub stderr: Vec<u8>,
}

/// How a program ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProcessEnd {
    /// It exited with this status.
    Exited(i32),
    /// Another process killed it with this signal, or it crashed.
    Signaled(i32),
    /// It was killed because it ran until the deadline.
    DeadlineExceeded,
    /// It was killed because it printed more than [`Limits::output`]. Only from
    /// [`Process::stream`].
    OutputLimitExceeded,
    /// It was stopped on request. Only from [`Process::stream`].
    Stopped,
}

/// Why a program was not run.
#[derive(Debug, Error)]
pub enum ProcessError {
    /// The path does not name an executable file.
    #[error("cannot run {}: {reason}", program.display())]
    NotExecutable {
        /// The path of the program.
        program: PathBuf,
        /// What is wrong.
        reason: String,
    },
    /// The system refused to start a process.
    #[error("cannot start a process: {0}")]
    System(#[from] io::Error),
}

impl Process {
    /// A program with arguments, and defaults for everything else. Panics if `command` is empty.
    pub fn new<S: Into<OsString>>(command: impl IntoIterator<Item = S>) -> Self {
        let mut command = command.into_iter().map(Into::into);
        Process {
            program: command
                .next()
                .expect("a command begins with a program")
                .into(),
            arguments: command.collect(),
            folder: "/".into(),
            environment: BTreeMap::from([("PATH".into(), DEFAULT_PATH.into())]),
            deadline: Duration::from_secs(10),
            limits: Limits::default(),
            user: None,
        }
    }

    /// Runs the program, and waits for its end. If the future is dropped, all processes are killed.
    /// Needs a tokio runtime with io and time.
    ///
    /// # Errors
    /// The program was not started. A program that fails is not an error.
    pub async fn run(&self) -> Result<ProcessOutput, ProcessError> {
        let (mut child, group, launcher) = self
            .start(WITHOUT_INPUT, Stdio::piped(), Stdio::piped())
            .await?;
        let stdout = child.stdout.take().expect("the output is a pipe");
        let stderr = child.stderr.take().expect("the output is a pipe");
        let mut printed = Vec::new();
        let mut errors = Vec::new();
        let limit = self.limits.output;
        let end = {
            let mut read = pin!(async {
                tokio::join!(
                    read_all(stdout, &mut printed, limit),
                    read_all(stderr, &mut errors, limit)
                )
            });
            let mut deadline = pin!(sleep(self.deadline));
            let mut is_reading = true;
            let end = loop {
                tokio::select! {
                    _ = &mut read, if is_reading => is_reading = false,
                    status = child.wait() => break end_of(status?),
                    () = &mut deadline => break ProcessEnd::DeadlineExceeded,
                }
            };
            drop(group);
            let has_ended = matches!(end, ProcessEnd::Exited(_) | ProcessEnd::Signaled(_));
            if has_ended && is_reading {
                let _elapsed = timeout(LAST_OUTPUT_TIMEOUT, read).await;
            }
            end
        };
        drop(launcher);
        Ok(ProcessOutput {
            end,
            stdout: printed,
            stderr: errors,
        })
    }

    /// Runs the program like [`Process::run`], but passes on its standard output and standard error
    /// while it runs, in the order in which it prints them. At the deadline, at the limit of the
    /// output, and when `stop` completes, its processes get SIGTERM, and SIGKILL 5 s later. This
    /// includes the process groups that its descendants lead at that time.
    ///
    /// # Errors
    /// The program was not started. A program that fails is not an error.
    pub async fn stream(
        &self,
        output: &mpsc::Sender<Vec<u8>>,
        stop: impl Future<Output = ()>,
    ) -> Result<ProcessEnd, ProcessError> {
        self.stream_with_input(None, output, stop)
            .await
            .map(|(end, _)| end)
    }

    /// Like [`Process::stream`]. The program gets `input` as its standard input, or else
    /// `/dev/null`. Also returns the names of the processes that were killed because the program
    /// left them behind.
    ///
    /// # Errors
    /// The program was not started. A program that fails is not an error.
    pub async fn stream_with_input(
        &self,
        input: Option<File>,
        output: &mpsc::Sender<Vec<u8>>,
        stop: impl Future<Output = ()>,
    ) -> Result<(ProcessEnd, Vec<String>), ProcessError> {
        let (writer, reader) = pipe::pipe()?;
        let writer = writer.into_blocking_fd()?;
        if self.user.is_some() {
            // Opening `/dev/stdout` needs the permission to write to the pipe. Only a process that
            // has the pipe can reach it.
            fchmod(&writer, Mode::from_raw_mode(0o666)).map_err(io::Error::from)?;
        }
        let (mut child, group, launcher) = match input {
            Some(input) => self.start(WITH_INPUT, writer.into(), input.into()).await?,
            None => {
                self.start(WITHOUT_INPUT, writer.try_clone()?.into(), writer.into())
                    .await?
            }
        };
        let mut printed = PipedOutput {
            reader,
            output,
            remaining_bytes: self.limits.output,
            is_open: true,
        };
        let mut stop = pin!(stop);
        let mut deadline = pin!(sleep(self.deadline));
        let mut stopped = None;
        let mut other_groups = Vec::new();
        let end = loop {
            let reason = tokio::select! {
                result = printed.pass_on(), if printed.is_open => match result {
                    Ok(()) => continue,
                    Err(LimitExceeded) => ProcessEnd::OutputLimitExceeded,
                },
                status = child.wait() => break stopped.unwrap_or(end_of(status?)),
                () = &mut deadline => match stopped {
                    Some(reason) => break reason,
                    None => ProcessEnd::DeadlineExceeded,
                },
                () = &mut stop, if stopped.is_none() => ProcessEnd::Stopped,
            };
            if stopped.is_none() {
                stopped = Some(reason);
                let leaders = descendants(group.0)
                    .into_iter()
                    .filter(|process| getpgid(Some(*process)) == Ok(*process));
                other_groups.extend(leaders.map(ProcessGroup));
                for group in other_groups.iter().chain([&group]) {
                    // Fails if all its processes have ended.
                    let _ = kill_process_group(group.0, Signal::TERM);
                }
                deadline.as_mut().reset(Instant::now() + STOP_TIMEOUT);
            }
        };
        let leftovers = if stopped.is_none() {
            group.leftovers().await
        } else {
            Vec::new()
        };
        drop((group, other_groups, launcher));
        let is_complete = printed.pass_on_rest().await.is_ok();
        // Not supervised: it ends with the last process that has the pipe.
        tokio::spawn(discard(printed.reader));
        Ok((
            if is_complete || stopped.is_some() {
                end
            } else {
                ProcessEnd::OutputLimitExceeded
            },
            leftovers,
        ))
    }

    /// Starts the program. The guard kills its group when the returned input is closed.
    async fn start(
        &self,
        redirections: &str,
        stdout: Stdio,
        stderr: Stdio,
    ) -> Result<(Child, ProcessGroup, ChildStdin), ProcessError> {
        check_executable(&self.program)?;
        let mut command = Command::new(if *RESETS_SIGNALS {
            DEFAULT_SIGNALS[0]
        } else {
            "/bin/sh"
        });
        if *RESETS_SIGNALS {
            command.args([DEFAULT_SIGNALS[1], "/bin/sh"]);
        }
        command.arg("-c").arg(format!("{redirections}\n{LAUNCHER}"));
        if let Some((user, group)) = self.user {
            // The user changes after the limits are set, which would otherwise need a capability
            // that containers lack.
            check_executable(Path::new(SETPRIV))?;
            command.args([
                SETPRIV,
                &format!("--reuid={user}"),
                &format!("--regid={group}"),
                "--init-groups",
                "--",
            ]);
        }
        command.arg(&self.program).args(&self.arguments);
        command
            .current_dir(&self.folder)
            .env_clear()
            .envs(&self.environment)
            .process_group(0);
        command.stdin(Stdio::piped()).stdout(stdout).stderr(stderr);
        let mut child = command.spawn()?;
        let id = child
            .id()
            .and_then(|id| Pid::from_raw(id.cast_signed()))
            .expect("a new process has an id");
        let group = ProcessGroup(id);
        let mut launcher = child.stdin.take().expect("the input is a pipe");
        self.limits.apply(
            id,
            self.user
                .map_or_else(|| getuid().as_raw(), |(user, _)| user),
        )?;
        launcher.write_all(b"\n").await?;
        Ok((child, group, launcher))
    }
}

/// The output of a program on its way to a channel.
struct PipedOutput<'a> {
    reader: pipe::Receiver,
    output: &'a mpsc::Sender<Vec<u8>>,
    /// The number of bytes until the limit.
    remaining_bytes: usize,
    is_open: bool,
}

impl PipedOutput<'_> {
    /// Passes on the next chunk. Cancel safe.
    async fn pass_on(&mut self) -> Result<(), LimitExceeded> {
        let permit = self.output.reserve().await;
        let mut chunk = Vec::with_capacity(CHUNK_BYTES);
        // The stream of a killed process may end with an error, which is the same as its end.
        let length = self.reader.read_buf(&mut chunk).await.unwrap_or(0);
        self.is_open = length > 0;
        chunk.truncate(self.remaining_bytes);
        let is_complete = chunk.len() == length;
        self.remaining_bytes -= chunk.len();
        if let Ok(permit) = permit
            && !chunk.is_empty()
        {
            permit.send(chunk);
        }
        if is_complete {
            Ok(())
        } else {
            Err(LimitExceeded)
        }
    }

    /// Passes on what a program printed last. A process outside its group may keep the pipe open,
    /// and print without end.
    async fn pass_on_rest(&mut self) -> Result<(), LimitExceeded> {
        let mut left = rustix::io::ioctl_fionread(&self.reader).unwrap_or(0) as usize;
        while self.is_open && left > 0 {
            let before = self.remaining_bytes;
            self.pass_on().await?;
            left = left.saturating_sub(before - self.remaining_bytes);
        }
        Ok(())
    }
}

/// Reads what processes print that have left the group. A closed pipe would end them with SIGPIPE.
async fn discard(mut reader: pipe::Receiver) {
    let mut chunk = vec![0; CHUNK_BYTES];
    while reader.read(&mut chunk).await.is_ok_and(|length| length > 0) {
        // A program that prints without end must not keep this process busy.
        sleep(REAP_POLL).await;
    }
}

/// Kills a process group when it is dropped.
struct ProcessGroup(Pid);

impl ProcessGroup {
    /// Waits until only the guard is left, but not for long. Returns the names of the others.
    async fn leftovers(&self) -> Vec<String> {
        let group = self.0;
        let start = Instant::now();
        let is_guard = |process| {
            std::fs::read(format!("/proc/{process}/cmdline"))
                .is_ok_and(|line| String::from_utf8_lossy(&line).contains(LAUNCHER))
        };
        loop {
            let others = move || {
                members(group)
                    .into_iter()
                    .filter(|(process, _)| !is_guard(*process))
                    .map(|(_, name)| name)
                    .collect()
            };
            let others: Vec<String> = spawn_blocking(others).await.unwrap_or_default();
            if others.is_empty() || start.elapsed() >= LEFTOVER_TIMEOUT {
                return others;
            }
            sleep(REAP_POLL).await;
        }
    }
}

impl Drop for ProcessGroup {
    fn drop(&mut self) {
        // Fails if all its processes have ended.
        let _ = kill_process_group(self.0, Signal::KILL);
        if let Ok(runtime) = Handle::try_current() {
            // Not supervised: it ends with the processes of the group.
            runtime.spawn(reap(self.0));
        }
    }
}

/// Waits for the ends of those processes of a killed group that are children of this process. The
/// guard and processes whose parent has ended are, if this process is the init process of a
/// container. Otherwise, they would stay zombies.
async fn reap(group: Pid) {
    let start = Instant::now();
    while start.elapsed() < REAP_TIMEOUT {
        match waitpgid(group, WaitOptions::NOHANG) {
            Ok(Some(_)) => {}
            Ok(None) => sleep(REAP_POLL).await,
            // There is no such child.
            Err(_) => return,
        }
    }
}

/// A program printed more than it may.
struct LimitExceeded;

/// Reads until the stream is closed, and keeps its first `limit` bytes.
async fn read_all(mut stream: impl AsyncRead + Unpin, output: &mut Vec<u8>, limit: usize) {
    // The stream of a killed process may end with an error, which is the same as its end.
    while stream.read_buf(output).await.is_ok_and(|length| length > 0) {
        output.truncate(limit);
        output.reserve(8 << 10);
    }
}

fn end_of(status: ExitStatus) -> ProcessEnd {
    match status.code() {
        Some(code) => ProcessEnd::Exited(code),
        None => ProcessEnd::Signaled(status.signal().unwrap_or_default()),
    }
}

fn check_executable(program: &Path) -> Result<(), ProcessError> {
    let not_executable = |reason: String| {
        Err(ProcessError::NotExecutable {
            program: program.to_owned(),
            reason,
        })
    };
    if !program.is_absolute() {
        return not_executable("the path is not absolute".to_owned());
    }
    match std::fs::metadata(program) {
        Ok(metadata) if metadata.is_file() && metadata.permissions().mode() & 0o111 != 0 => Ok(()),
        Ok(_) => not_executable("it is not an executable file".to_owned()),
        Err(error) => not_executable(error.to_string()),
    }
}
