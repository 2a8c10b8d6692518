//! The blocking calls of the standard library, with a time limit. Each panics when it reaches the
//! limit.

use std::fs;
use std::io::{self, Read};
use std::os::fd::{AsFd, BorrowedFd};
use std::path::Path;
use std::process::{Child, ChildStderr, ChildStdout, Command, ExitStatus, Output};
use std::sync::mpsc::sync_channel;
use std::thread;
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, Timespec, poll};
use rustix::io::retry_on_intr;
use rustix::process::{Pid, Signal, kill_process};

use crate::process::give_children_default_signals;
use crate::wait::{TIMEOUT, until};

/// The limit for a whole program. Some compile code, or send thousands of requests.
const PROGRAM_TIMEOUT: Duration = Duration::from_secs(1_200);

pub trait TimedCommand {
    /// Like [`Command::output`]. The limit includes the wait for other programs that have inherited
    /// the pipes.
    fn timed_output(&mut self) -> io::Result<Output>;
}

impl TimedCommand for Command {
    fn timed_output(&mut self) -> io::Result<Output> {
        give_children_default_signals();
        let description = format!("{self:?}");
        // Only `output` knows which pipes the caller has set. So a thread calls it, and the program
        // is the only child of that thread.
        let mut command = std::mem::replace(self, Command::new(""));
        let (task_sender, task) = sync_channel(1);
        let run = move || {
            task_sender
                .send(fs::read_link("/proc/thread-self"))
                .unwrap();
            (command.output(), command)
        };
        let Some((output, command)) = in_thread(run) else {
            let children = Path::new("/proc")
                .join(task.try_recv().unwrap()?)
                .join("children");
            for child in fs::read_to_string(children)
                .unwrap_or_default()
                .split_whitespace()
            {
                // Fails if it has just exited.
                let _ = kill_process(Pid::from_raw(child.parse().unwrap()).unwrap(), Signal::KILL);
            }
            panic!("timeout: the output of {description} ends");
        };
        *self = command;
        output
    }
}

pub trait TimedChild {
    /// Like [`Child::wait`].
    fn timed_wait(&mut self) -> ExitStatus;
    /// Like [`Child::wait_with_output`].
    fn timed_output(self) -> Output;
    /// Takes the pipe of standard output.
    fn timed_stdout(&mut self) -> TimedReader<ChildStdout>;
    /// Takes the pipe of standard error.
    fn timed_stderr(&mut self) -> TimedReader<ChildStderr>;
}

impl TimedChild for Child {
    fn timed_wait(&mut self) -> ExitStatus {
        drop(self.stdin.take());
        until(
            || "the process exits".to_owned(),
            || self.try_wait().unwrap(),
        )
    }

    fn timed_output(self) -> Output {
        let process = Pid::from_child(&self);
        let Some(output) = in_thread(|| self.wait_with_output()) else {
            // Fails if it has just exited.
            let _ = kill_process(process, Signal::KILL);
            panic!("timeout: the output of the process ends");
        };
        output.unwrap()
    }

    fn timed_stdout(&mut self) -> TimedReader<ChildStdout> {
        TimedReader(self.stdout.take().expect("standard output is a pipe"))
    }

    fn timed_stderr(&mut self) -> TimedReader<ChildStderr> {
        TimedReader(self.stderr.take().expect("standard error is a pipe"))
    }
}

/// A pipe or terminal with a limit for each read.
#[derive(Debug)]
pub struct TimedReader<R>(pub R);

impl<R: Read + AsFd> Read for TimedReader<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        when_readable(&mut self.0).read(buffer)
    }
}

impl<R: AsFd> AsFd for TimedReader<R> {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

/// Returns its argument when that has input, a connection to accept, or has ended.
pub fn when_readable<F: AsFd>(source: F) -> F {
    let limit = Timespec::try_from(TIMEOUT).unwrap();
    let ready =
        retry_on_intr(|| poll(&mut [PollFd::new(&source, PollFlags::IN)], Some(&limit))).unwrap();
    assert!(ready > 0, "timeout: input arrives, or ends");
    source
}

/// `None`: the call has not returned within the limit for a program.
fn in_thread<T: Send + 'static>(call: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    let (sender, result) = sync_channel(1);
    thread::spawn(move || sender.send(call()));
    result.recv_timeout(PROGRAM_TIMEOUT).ok()
}
