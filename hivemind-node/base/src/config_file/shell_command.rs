//! Runs a shell command of the operator with a deadline.
//!
//! The operator's commands are trusted: they get the environment of this process, have only a time
//! limit, and may start programs that continue to run. For programs that are not trusted, use
//! `process`.

use std::ffi::OsStr;
use std::io::{self, PipeReader, Read as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::mpsc::{Receiver, sync_channel};
use std::thread;
use std::time::Duration;

use parking_lot::Mutex;
use rustix::io::retry_on_intr;
use rustix::process::{Pid, Signal, WaitId, WaitIdOptions, kill_process_group, waitid};
use thiserror::Error;

const DEFAULT_TIME_LIMIT: Duration = Duration::from_mins(1);
/// How much of the end of a command's output an error contains, in bytes.
const MAX_OUTPUT: usize = 1000;
/// How long the output may stay open after the command has ended, for example because it started a
/// daemon.
const OUTPUT_GRACE: Duration = Duration::from_millis(200);

/// A command for `sh`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShellCommand {
    text: String,
    time_limit: Duration,
    prints: bool,
}

/// A command failed.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("`{command}` {reason}")]
pub struct CommandError {
    /// The command.
    pub command: String,
    /// What happened, with the end of its output.
    pub reason: String,
}

impl<T: Into<String>> From<T> for ShellCommand {
    fn from(text: T) -> Self {
        ShellCommand {
            text: text.into(),
            time_limit: DEFAULT_TIME_LIMIT,
            prints: false,
        }
    }
}

impl ShellCommand {
    /// Kills the command, with all processes that it started, after this time. Default: one minute.
    #[must_use]
    pub fn time_limit(self, time_limit: Duration) -> Self {
        ShellCommand { time_limit, ..self }
    }

    /// Lets the command print to the output of this process. Otherwise, only errors contain the end
    /// of its output.
    #[must_use]
    pub fn prints(self) -> Self {
        ShellCommand {
            prints: true,
            ..self
        }
    }

    /// Whether there is nothing to run.
    pub fn is_empty(&self) -> bool {
        self.text.trim().is_empty()
    }

    /// Runs the command with these additional environment variables and this standard input, and
    /// waits until it ends. Blocks the thread.
    ///
    /// # Errors
    /// It cannot be started, its exit status is not 0, or it takes too long.
    pub fn run(
        &self,
        variables: &[(&str, &OsStr)],
        input: Option<Vec<u8>>,
    ) -> Result<(), CommandError> {
        self.try_run(variables, input)
            .unwrap_or_else(|error| Err(format!("cannot run: {error}")))
            .map_err(|reason| CommandError {
                command: self.text.clone(),
                reason,
            })
    }

    /// The outer error means that the command could not run, the inner one that it failed.
    fn try_run(
        &self,
        variables: &[(&str, &OsStr)],
        input: Option<Vec<u8>>,
    ) -> io::Result<Result<(), String>> {
        let mut command = Command::new("/bin/sh");
        // A group of its own, so that a time limit also ends the processes that the command
        // started.
        command
            .arg("-c")
            .arg(&self.text)
            .envs(variables.iter().copied())
            .process_group(0);
        command.stdin(if input.is_some() {
            Stdio::piped()
        } else {
            Stdio::null()
        });
        let output = if self.prints {
            None
        } else {
            let (reader, writer) = io::pipe()?;
            command.stdout(writer.try_clone()?).stderr(writer);
            Some(OutputTail::read(reader))
        };
        let mut child = command.spawn()?;
        // Closes the writing end of the pipe.
        drop(command);
        if let Some((mut stdin, input)) = child.stdin.take().zip(input) {
            // Not supervised: it ends with the command, which need not read its input.
            thread::spawn(move || stdin.write_all(&input));
        }
        let id = Pid::from_child(&child);
        let (sender, ended) = sync_channel(1);
        // Not supervised: it ends with the command, and the caller waits for it.
        thread::spawn(move || {
            // The process stays a zombie, so that its id cannot belong to another group when the
            // time limit is over.
            let _ = retry_on_intr(|| {
                waitid(
                    WaitId::Pid(id),
                    WaitIdOptions::EXITED | WaitIdOptions::NOWAIT,
                )
            });
            let _ = sender.send(());
        });
        let is_late = ended.recv_timeout(self.time_limit).is_err();
        if is_late {
            // Fails if the group has just ended.
            let _ = kill_process_group(id, Signal::KILL);
        }
        let status = child.wait()?;
        if status.success() && !is_late {
            return Ok(Ok(()));
        }
        let reason = if is_late {
            format!("did not end within {:?} and was killed", self.time_limit)
        } else {
            format!("failed with {status}")
        };
        let output = output
            .map(OutputTail::text)
            .filter(|output| !output.is_empty());
        Ok(Err(output.map_or_else(
            || reason.clone(),
            |output| format!("{reason}: {output}"),
        )))
    }
}

/// Reads the output of a command to its end, and keeps the last part.
struct OutputTail {
    tail: Arc<Mutex<Vec<u8>>>,
    closed: Receiver<()>,
}

impl OutputTail {
    fn read(mut reader: PipeReader) -> Self {
        let tail = Arc::new(Mutex::new(Vec::new()));
        let (sender, closed) = sync_channel(1);
        let in_thread = Arc::clone(&tail);
        // Not supervised: it ends with the output of the command.
        thread::spawn(move || {
            let mut buffer = [0; 4096];
            while let Ok(length @ 1..) = reader.read(&mut buffer) {
                let mut tail = in_thread.lock();
                tail.extend_from_slice(&buffer[..length]);
                let excess = tail.len().saturating_sub(MAX_OUTPUT);
                tail.drain(..excess);
            }
            let _ = sender.send(());
        });
        OutputTail { tail, closed }
    }

    /// The output in one line.
    fn text(self) -> String {
        // A process in the background may keep the pipe open.
        let _ = self.closed.recv_timeout(OUTPUT_GRACE);
        let tail = self.tail.lock();
        let text = String::from_utf8_lossy(&tail);
        text.lines()
            .map(str::trim)
            .filter(|line| !line.is_empty())
            .collect::<Vec<_>>()
            .join("; ")
    }
}
