//! A child process that does not outlive its test or benchmark.

use std::fs;
use std::io::{BufRead as _, BufReader, Lines};
use std::ops::{Deref, DerefMut};
use std::path::PathBuf;
use std::process::{Child, ChildStderr, ChildStdout, Command, Stdio};
use std::sync::{Arc, Once};

use rustix::process::{Pid, Signal, kill_process};

use crate::time_limit::{TimedChild as _, TimedReader};
use crate::wait::until;

/// Makes the programs that this process starts independent of how it was started: `nohup` ignores
/// SIGHUP, and `&` in a script SIGINT.
///
/// A program inherits an ignored signal, but gets the default for a handled one. So this handles
/// each ignored signal, with no effect.
pub fn give_children_default_signals() {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        let status = fs::read_to_string("/proc/self/status").unwrap();
        let ignored = status
            .lines()
            .find_map(|line| line.strip_prefix("SigIgn:"))
            .unwrap();
        let ignored = u128::from_str_radix(ignored.trim(), 16).unwrap();
        for signal in [
            Signal::HUP,
            Signal::INT,
            Signal::QUIT,
            Signal::TERM,
            Signal::TSTP,
        ]
        .map(Signal::as_raw)
        {
            if ignored & (1 << (signal - 1)) != 0 {
                signal_hook::flag::register(signal, Arc::default()).unwrap();
            }
        }
    });
}

/// The lines of a pipe, with a time limit for each read.
pub type PipeLines<P> = Lines<BufReader<TimedReader<P>>>;

/// A child process. Dropping it kills it.
#[derive(Debug)]
pub struct Process {
    child: Child,
    /// The file with its standard error, and the position of the first line that the test has not
    /// seen.
    log: Option<(PathBuf, usize)>,
}

impl Process {
    pub fn spawn(command: &mut Command) -> Self {
        give_children_default_signals();
        command
            .spawn()
            .unwrap_or_else(|error| panic!("{command:?}: {error}"))
            .into()
    }

    /// Starts a command whose standard error is appended to a file.
    pub fn with_log(command: &mut Command, path: PathBuf) -> Self {
        let file = fs::File::options()
            .create(true)
            .append(true)
            .open(&path)
            .unwrap();
        let start = usize::try_from(file.metadata().unwrap().len()).unwrap();
        let mut process = Process::spawn(command.stderr(file));
        process.log = Some((path, start));
        process
    }

    /// Starts a command, and returns the lines of its standard output and its standard error.
    pub fn with_lines(
        command: &mut Command,
    ) -> (Self, PipeLines<ChildStdout>, PipeLines<ChildStderr>) {
        let mut process = Process::spawn(command.stdout(Stdio::piped()).stderr(Stdio::piped()));
        let output = BufReader::new(process.timed_stdout());
        let errors = BufReader::new(process.timed_stderr());
        (process, output.lines(), errors.lines())
    }

    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(self), signal).unwrap();
    }

    /// Waits until the process exits, and returns its exit status. `None`: a signal ended it.
    pub fn wait(mut self) -> Option<i32> {
        until(
            || "the process exits".to_owned(),
            || self.try_wait().unwrap(),
        )
        .code()
    }

    /// The exit status, if the process has exited.
    pub fn exit_status(&mut self) -> Option<i32> {
        self.try_wait()
            .unwrap()
            .map(|status| status.code().unwrap())
    }

    /// The log after the last line that [`wait_for_log`](Self::wait_for_log) has returned.
    pub fn unread_log(&self) -> String {
        let (path, start) = self.log.as_ref().expect("the process has a log");
        String::from_utf8_lossy(&fs::read(path).unwrap()[*start..]).into_owned()
    }

    /// Waits for a line of the log that contains `expected`, and returns it.
    pub fn wait_for_log(&mut self, expected: &str) -> String {
        let through_line = |mut log: String| {
            let found = log.find(expected)?;
            log.truncate(found + log[found..].find('\n')? + 1);
            Some(log)
        };
        let read = until(
            || format!("{expected} is in {}", self.unread_log()),
            || through_line(self.unread_log()),
        );
        self.log.as_mut().unwrap().1 += read.len();
        read.lines().last().unwrap().to_owned()
    }

    /// Stops the process with SIGTERM, and returns its unread log. Panics if it fails.
    pub fn stop(mut self) -> String {
        self.signal(Signal::TERM);
        let status = until(|| "the process stops".to_owned(), || self.exit_status());
        assert_eq!(status, 0, "{}", self.unread_log());
        self.unread_log()
    }

    pub fn kill(self) {}
}

impl From<Child> for Process {
    fn from(child: Child) -> Self {
        Process { child, log: None }
    }
}

impl Deref for Process {
    type Target = Child;

    fn deref(&self) -> &Child {
        &self.child
    }
}

impl DerefMut for Process {
    fn deref_mut(&mut self) -> &mut Child {
        &mut self.child
    }
}

impl Drop for Process {
    fn drop(&mut self) {
        // Fails if the process has exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
