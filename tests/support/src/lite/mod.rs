//! Starts `hivemind-lite` as a process, and types commands.

pub mod released;

use std::fs;
use std::io::{Read, Write};
use std::net::SocketAddr;
use std::os::fd::OwnedFd;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::PathBuf;
use std::process::{Command, Output, Stdio};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};

use rustix::process::Signal;
use rustix::pty::{OpenptFlags, grantpt, ioctl_tiocgptpeer, openpt, unlockpt};
use tempfile::TempDir;

use crate::paths::{program, workspace};
use crate::process::{Process, give_children_default_signals};
use crate::time_limit::TimedCommand as _;
use crate::wait::{TIMEOUT, until};

pub fn binary() -> Command {
    give_children_default_signals();
    let mut command = Command::new(program("hivemind-lite"));
    // Otherwise, the CLI of another test, or of the user, would find this lite.
    let private = std::env::temp_dir().join(format!(
        "hivemind-tests-{}",
        rustix::process::geteuid().as_raw()
    ));
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(&private)
        .expect("a temporary folder");
    command
        .env_remove("NO_COLOR")
        .env("XDG_RUNTIME_DIR", private);
    command
}

/// Runs the binary without input until it ends.
pub fn run(arguments: &[&str]) -> Output {
    binary()
        .args(arguments)
        .stdin(Stdio::null())
        .timed_output()
        .expect("the program runs")
}

pub fn text(octets: &[u8]) -> String {
    String::from_utf8(octets.to_vec()).expect("UTF-8")
}

/// The directory of example host files.
pub fn examples() -> PathBuf {
    workspace("examples/hosts.d")
}

/// A directory of host files.
pub struct Hosts(TempDir);

impl Hosts {
    pub fn new(files: &[(&str, &str)]) -> Self {
        let hosts = Hosts(tempfile::tempdir().expect("a temporary folder"));
        for (name, content) in files {
            hosts.write(name, content);
        }
        hosts
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().join(name)
    }

    pub fn write(&self, name: &str, content: &str) {
        fs::write(self.path(name), content).expect("a file in a temporary folder");
    }

    pub fn remove(&self, name: &str) {
        fs::remove_file(self.path(name)).expect("a file in a temporary folder");
    }

    pub fn dir(&self) -> &str {
        self.0.path().to_str().expect("a UTF-8 path")
    }
}

const NOT_POISONED: &str = "no thread panics while the text is locked";

/// Collects the text of a pipe.
#[derive(Default)]
struct PipeText {
    /// The text so far, and whether the pipe is closed.
    text: Mutex<(String, bool)>,
    changed: Condvar,
}

impl PipeText {
    fn read(mut pipe: impl Read + Send + 'static) -> Arc<Self> {
        let collected = Arc::new(PipeText::default());
        let in_thread = collected.clone();
        std::thread::spawn(move || {
            let mut buffer = [0; 4096];
            while let Ok(length @ 1..) = pipe.read(&mut buffer) {
                in_thread
                    .lock()
                    .0
                    .push_str(&String::from_utf8_lossy(&buffer[..length]));
                in_thread.changed.notify_all();
            }
            in_thread.lock().1 = true;
            in_thread.changed.notify_all();
        });
        collected
    }

    /// Waits until `find` returns something for the text after the first `from` bytes.
    fn wait<T>(&self, from: usize, what: &str, find: impl Fn(&str) -> Option<T>) -> T {
        let waits = |(text, ended): &mut (String, bool)| find(&text[from..]).is_none() && !*ended;
        // The lock is released before a panic, so that the panic's message is the only one.
        let text = self
            .changed
            .wait_timeout_while(self.lock(), TIMEOUT, waits)
            .expect(NOT_POISONED)
            .0
            .0
            .clone();
        find(&text[from..]).unwrap_or_else(|| panic!("{what} is missing in:\n{text}"))
    }

    fn lock(&self) -> MutexGuard<'_, (String, bool)> {
        self.text.lock().expect(NOT_POISONED)
    }

    /// Waits until the pipe is closed, and returns the whole text.
    fn whole(&self) -> String {
        let text = self.lock();
        let (text, timeout) = self
            .changed
            .wait_timeout_while(text, TIMEOUT, |(_, ended)| !*ended)
            .expect(NOT_POISONED);
        assert!(!timeout.timed_out(), "the pipe was not closed in time");
        text.0.clone()
    }

    fn length(&self) -> usize {
        self.lock().0.len()
    }
}

/// A running cluster. It is killed when dropped.
pub struct Lite {
    /// `None` after its end.
    child: Option<Process>,
    input: Option<Box<dyn Write>>,
    stdout: Arc<PipeText>,
    stderr: Arc<PipeText>,
}

impl Lite {
    /// Starts a cluster on free ports, and waits until it is ready.
    pub fn start(arguments: &[&str]) -> Self {
        let mut command = binary();
        command
            .args([
                "--dns-listen",
                "127.0.0.1:0",
                "--http-listen",
                "127.0.0.1:0",
            ])
            .args(arguments);
        Lite::spawn(command)
    }

    pub fn spawn(mut command: Command) -> Self {
        command
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped());
        let mut child = command.spawn().expect("the program starts");
        // The threads that read may wait for any time. `PipeText` has the limit.
        let (Some(stdout), Some(stderr)) = (child.stdout.take(), child.stderr.take()) else {
            panic!("both are pipes")
        };
        let stdout = PipeText::read(stdout);
        let stderr = PipeText::read(stderr);
        let input = child.stdin.take().expect("piped");
        Lite {
            input: Some(Box::new(input)),
            child: Some(child.into()),
            stdout,
            stderr,
        }
        .when_ready()
    }

    /// Starts a cluster at a pseudoterminal, and waits until it is ready. Also returns the end of
    /// the terminal that the process uses.
    pub fn start_at_terminal(arguments: &[&str]) -> (Self, OwnedFd) {
        let flags = OpenptFlags::RDWR | OpenptFlags::NOCTTY;
        let test_end = openpt(flags).expect("a pseudoterminal");
        grantpt(&test_end).expect("the pseudoterminal is new");
        unlockpt(&test_end).expect("the pseudoterminal is new");
        let program_end =
            ioctl_tiocgptpeer(&test_end, flags).expect("the pseudoterminal is unlocked");
        let stdio = || Stdio::from(program_end.try_clone().expect("a file descriptor"));
        let mut command = binary();
        command
            .args([
                "--dns-listen",
                "127.0.0.1:0",
                "--http-listen",
                "127.0.0.1:0",
            ])
            .args(arguments)
            .env("TERM", "xterm");
        let child = command
            .stdin(stdio())
            .stdout(stdio())
            .stderr(stdio())
            .spawn()
            .expect("the program starts");
        let test_end = fs::File::from(test_end);
        let screen = PipeText::read(test_end.try_clone().expect("a file descriptor"));
        let lite = Lite {
            input: Some(Box::new(test_end)),
            child: Some(child.into()),
            stdout: screen.clone(),
            stderr: screen,
        };
        (lite.when_ready(), program_end)
    }

    fn when_ready(mut self) -> Self {
        self.stdout.wait(0, "the ready message", |text| {
            text.contains("ready in ").then_some(())
        });
        // Waits until the rest of the ready message is printed, so that it does not mix with later
        // output.
        self.type_and_expect("help", "  quit ");
        self
    }

    pub fn pid(&self) -> String {
        self.child.as_ref().expect("it still runs").id().to_string()
    }

    /// The address of a DNS server, from the ready message.
    pub fn dns(&self, name: &str) -> SocketAddr {
        let prefix = format!("{name} listens on ");
        self.stdout.wait(0, "the address", |text| {
            text.lines().find_map(|line| {
                line.strip_prefix(&prefix)?
                    .strip_suffix(", UDP and TCP")?
                    .parse()
                    .ok()
            })
        })
    }

    /// The address of the HTTP API, from the ready message.
    pub fn http(&self) -> SocketAddr {
        self.stdout.wait(0, "the address", |text| {
            text.lines().find_map(|line| {
                line.strip_prefix("voter1 serves http://")?
                    .strip_suffix('/')?
                    .parse()
                    .ok()
            })
        })
    }

    /// The rest of the first line on standard output that begins with `prefix`.
    pub fn printed(&self, prefix: &str) -> String {
        self.stdout.wait(0, prefix, |text| {
            Some(
                text.lines()
                    .find_map(|line| line.strip_prefix(prefix))?
                    .to_owned(),
            )
        })
    }

    /// The address of nginx, from the message after the ready message.
    pub fn nginx(&self) -> SocketAddr {
        let find = |text: &str| {
            text.lines()
                .find_map(|line| line.strip_prefix("nginx listens on ")?.parse().ok())
        };
        self.stdout.wait(0, "the address", find)
    }

    fn type_line(&mut self, line: &str) {
        self.type_keys(format!("{line}\n"));
    }

    /// Types a text without pressing Enter.
    pub fn type_keys(&mut self, keys: impl AsRef<[u8]>) {
        let input = self.input.as_mut().expect("the input is still open");
        input
            .write_all(keys.as_ref())
            .expect("the program reads its input");
    }

    /// Waits until standard output contains these texts, one after the other.
    pub fn expect_in_order(&self, first: &str, second: &str) {
        self.stdout
            .wait(0, &format!("`{second}` after `{first}`"), |text| {
                text.split_once(first)?.1.contains(second).then_some(())
            });
    }

    /// Types a line, and waits for a text on standard output.
    pub fn type_and_expect(&mut self, line: &str, answer: &str) {
        let from = self.stdout.length();
        self.type_line(line);
        self.stdout
            .wait(from, &format!("`{answer}` after `{line}`"), |text| {
                text.contains(answer).then_some(())
            });
    }

    /// Types a line, waits for a line on standard output that begins with `prefix`, and returns the
    /// rest of it.
    pub fn type_and_read(&mut self, line: &str, prefix: &str) -> String {
        let from = self.stdout.length();
        self.type_line(line);
        let find = |text: &str| Some(text.split_once(prefix)?.1.split_once('\n')?.0.to_owned());
        self.stdout
            .wait(from, &format!("`{prefix}` after `{line}`"), find)
    }

    /// Types a line, and waits for a text on standard error.
    pub fn type_and_expect_error(&mut self, line: &str, answer: &str) {
        let from = self.stderr.length();
        self.type_line(line);
        self.wait_for_message(from, answer);
    }

    /// Waits for a text on standard error, after its first `from` bytes.
    fn wait_for_message(&self, from: usize, answer: &str) {
        self.stderr.wait(from, &format!("`{answer}`"), |text| {
            text.contains(answer).then_some(())
        });
    }

    /// Waits for a text on standard error, including earlier output.
    pub fn expect_message(&self, message: &str) {
        self.wait_for_message(0, message);
    }

    /// Types a command, and returns everything that it prints.
    pub fn output_of(&mut self, command: &str) -> String {
        let from = self.stdout.length();
        self.type_line(command);
        // The output of `help` marks the end of the output before it.
        self.type_line("help");
        self.stdout.wait(from, command, |text| {
            let end = text.find("Commands:\n")?;
            text[end..]
                .contains("  quit ")
                .then(|| text[..end].to_owned())
        })
    }

    /// Retries a command until `find` returns something for its output.
    pub fn wait_for_output<T>(&mut self, command: &str, find: impl Fn(&str) -> Option<T>) -> T {
        let output = std::cell::RefCell::new(String::new());
        let description = || format!("`{command}` still prints:\n{}", output.borrow());
        until(description, || {
            output.replace(self.output_of(command));
            find(&output.borrow())
        })
    }

    /// The cells of a node's row in a table.
    pub fn row(&mut self, table: &str, name: &str) -> Vec<String> {
        let text = self.output_of(table);
        let line = text
            .lines()
            .find(|line| line.split_whitespace().next() == Some(name));
        line.unwrap_or_else(|| panic!("no {name} in\n{text}"))
            .split_whitespace()
            .map(str::to_owned)
            .collect()
    }

    /// Closes the input. The process continues.
    pub fn end_input(&mut self) {
        self.input = None;
    }

    pub fn signal(&self, signal: Signal) {
        self.child.as_ref().expect("it still runs").signal(signal);
    }

    /// Waits for the end of the process. Returns its exit status and standard error.
    pub fn ended(mut self) -> (Option<i32>, String) {
        let status = self.child.take().expect("it still runs").wait();
        (status, self.stderr.whole())
    }

    /// Types `quit`, and waits for a successful exit.
    pub fn quit(mut self) {
        self.type_line("quit");
        self.expect_exit();
    }

    /// Waits for a successful exit.
    pub fn expect_exit(mut self) {
        assert_eq!(self.child.take().expect("it still runs").wait(), Some(0));
    }
}

impl Drop for Lite {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!(
                "The program printed on standard error:\n{}",
                self.stderr.lock().0
            );
        }
    }
}
