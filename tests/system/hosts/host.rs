//! A test host: a network namespace, and a temporary folder with its settings, data and log.

use std::fs::{self, OpenOptions};
use std::net::{IpAddr, SocketAddr};
use std::os::unix::net::UnixDatagram;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;

use hivemind_test_support::command_output::CommandOutput;
use hivemind_test_support::network::{Namespaces, VirtualNetwork};
use hivemind_test_support::wait::{TIMEOUT, until};
use rustix::process::{Pid, Signal, kill_process};
use serde::de::DeserializeOwned;
use tempfile::TempDir;

/// The address family of a cluster.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Family {
    V4,
    V6,
}

/// A host on a virtual network.
pub(crate) struct Host {
    pub(crate) name: String,
    pub(crate) namespaces: Namespaces,
    address: IpAddr,
    folder: TempDir,
    service_manager: UnixDatagram,
    /// The libfaketime setting for new processes. `None`: the correct time.
    clock: Mutex<Option<String>>,
}

/// Sets the wall clock of a command and its children. The monotonic clock stays correct. `clock` can be the path of a file with the setting:
/// the clock jumps when the file changes.
pub(crate) fn set_clock(command: &mut Command, clock: Option<&str>) {
    let Some(clock) = clock else { return };
    command.env("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1").env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
    match clock.starts_with('/') {
        true => command.env("FAKETIME_TIMESTAMP_FILE", clock).env("FAKETIME_NO_CACHE", "1"),
        false => command.env("FAKETIME", clock),
    };
}

impl Host {
    pub(crate) fn new(network: &VirtualNetwork, number: usize, family: Family) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let service_manager = UnixDatagram::bind(folder.path().join("notify")).unwrap();
        service_manager.set_read_timeout(Some(TIMEOUT)).unwrap();
        let address = match family {
            Family::V4 => format!("10.0.0.{number}"),
            Family::V6 => format!("fd00::{number}"),
        };
        fs::create_dir(folder.path().join("data")).unwrap();
        Host {
            name: format!("h{number}"),
            namespaces: network.add_host(number),
            address: address.parse().unwrap(),
            folder,
            service_manager,
            clock: Mutex::new(None),
        }
    }

    /// Another machine with a copy of this host's settings and data folder, like the clone of a virtual machine.
    pub(crate) fn cloned(&self, network: &VirtualNetwork, number: usize) -> Host {
        let mut clone = Host::new(network, number, if self.address.is_ipv4() { Family::V4 } else { Family::V6 });
        clone.name.clone_from(&self.name);
        let copied = Command::new("cp").arg("-a").arg(self.path("data/.")).arg(clone.path("data")).status().unwrap();
        assert!(copied.success());
        let settings = fs::read_to_string(self.path("node.toml")).unwrap();
        let settings = settings.replace(&self.data_dir(), &clone.data_dir());
        fs::write(clone.path("node.toml"), settings.replace(&self.address.to_string(), &clone.address.to_string())).unwrap();
        clone
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(crate) fn data_dir(&self) -> String {
        self.path("data").display().to_string()
    }

    fn node_args(&self) -> Vec<String> {
        let address = SocketAddr::new(self.address, 6550).to_string();
        let listen = if self.address.is_ipv4() { "0.0.0.0:6550" } else { "[::]:6550" };
        let args = ["--name", &self.name, "--listen", listen, "--address", &address, "--data-dir", &self.data_dir()];
        args.map(str::to_owned).to_vec()
    }

    pub(crate) fn init(&self) -> CommandOutput {
        self.init_with(&["--roles", "observer,host"])
    }

    /// Runs `hivemind init` with these options.
    pub(crate) fn init_with(&self, options: &[&str]) -> CommandOutput {
        let mut command = self.command(env!("CARGO_BIN_EXE_hivemind"));
        CommandOutput::new(&command.arg("init").args(options).args(self.node_args()).output().unwrap())
    }

    /// Starts `hivemind init`, and does not wait.
    pub(crate) fn spawn_init(&self) -> Child {
        let mut command = self.command(env!("CARGO_BIN_EXE_hivemind"));
        command.arg("init").args(self.node_args()).stdout(Stdio::null()).stderr(Stdio::null()).spawn().unwrap()
    }

    pub(crate) fn join(&self, token: &str, options: &[&str]) -> CommandOutput {
        let mut command = self.command(env!("CARGO_BIN_EXE_hivemind"));
        CommandOutput::new(&command.args(["join", token]).args(options).args(self.node_args()).output().unwrap())
    }

    /// Runs `hivemind restore` with these arguments.
    pub(crate) fn restore(&self, arguments: &[&str]) -> CommandOutput {
        let mut command = self.command(env!("CARGO_BIN_EXE_hivemind"));
        CommandOutput::new(&command.arg("restore").args(arguments).args(self.node_args()).output().unwrap())
    }

    fn command(&self, program: &str) -> Command {
        let mut command = self.namespaces.command(program);
        command.arg("--config").arg(self.path("node.toml")).env("NOTIFY_SOCKET", self.path("notify"));
        command.env_remove("HIVEMIND_ADDR").env_remove("HIVEMIND_CREDENTIAL_FILE");
        set_clock(&mut command, self.clock.lock().unwrap().as_deref());
        command
    }

    /// Sets the wall clock for all new processes, in the format of libfaketime.
    pub(crate) fn set_clock(&self, clock: &str) {
        *self.clock.lock().unwrap() = Some(clock.to_owned());
    }

    /// Lets the wall clock of all processes jump, also of running ones if this was called before they started.
    pub(crate) fn jump_clock(&self, clock: &str) {
        let (new, file) = (self.path("new-clock"), self.path("clock"));
        fs::write(&new, clock).unwrap();
        fs::rename(new, &file).unwrap();
        self.set_clock(file.to_str().unwrap());
    }

    /// The year and month according to the host's clock.
    pub(crate) fn current_month(&self) -> String {
        let mut date = self.namespaces.command("date");
        set_clock(&mut date, self.clock.lock().unwrap().as_deref());
        CommandOutput::new(&date.arg("+%Y-%m").output().unwrap()).success().trim().to_owned()
    }

    /// Runs `hivemind` on this host.
    pub(crate) fn hivemind(&self, arguments: &[&str]) -> CommandOutput {
        CommandOutput::new(&self.command(env!("CARGO_BIN_EXE_hivemind")).args(arguments).output().unwrap())
    }

    /// Runs `hivemind` on this host with this standard input.
    pub(crate) fn hivemind_with_input(&self, arguments: &[&str], input: &str) -> CommandOutput {
        fs::write(self.path("input"), input).unwrap();
        let input = fs::File::open(self.path("input")).unwrap();
        CommandOutput::new(&self.command(env!("CARGO_BIN_EXE_hivemind")).args(arguments).stdin(input).output().unwrap())
    }

    /// Starts `hivemind` on this host, and does not wait. Dropping the result kills it.
    pub(crate) fn spawn(&self, arguments: &[&str]) -> Daemon {
        let mut command = self.command(env!("CARGO_BIN_EXE_hivemind"));
        Daemon { child: command.args(arguments).stderr(Stdio::null()).spawn().unwrap() }
    }

    /// The JSON output of `hivemind`. `None` if the command fails.
    pub(crate) fn try_json<T: DeserializeOwned>(&self, arguments: &[&str]) -> Option<T> {
        let output = self.hivemind(&[arguments, &["--json"]].concat());
        (output.status == 0).then(|| output.json())
    }

    /// Runs `hivemind` until its JSON output meets a condition.
    pub(crate) fn poll<T: DeserializeOwned>(&self, arguments: &[&str], condition: impl Fn(&T) -> bool) -> T {
        let description =
            || format!("{} on {}; last output: {:?}\n{}", arguments.join(" "), self.name, self.hivemind(arguments), self.log());
        until(description, || self.try_json(arguments).filter(&condition))
    }

    /// Starts the daemon, and does not wait.
    pub(crate) fn spawn_daemon(&self) -> Daemon {
        let log = OpenOptions::new().create(true).append(true).open(self.path("log")).unwrap();
        let mut command = self.command(env!("CARGO_BIN_EXE_hivemind-node"));
        let child = command.stderr(log).spawn().unwrap();
        Daemon { child }
    }

    /// Starts the daemon, and waits until it is ready.
    pub(crate) fn start_daemon(&self) -> Daemon {
        let daemon = self.spawn_daemon();
        self.wait_until_ready();
        daemon
    }

    /// Waits until the daemon is a member.
    pub(crate) fn wait_until_ready(&self) {
        let mut buffer = [0; 256];
        loop {
            let length = self.service_manager.recv(&mut buffer);
            let length = length.unwrap_or_else(|error| panic!("{} is not ready: {error}\n{}", self.name, self.log()));
            if String::from_utf8_lossy(&buffer[..length]).lines().any(|line| line == "READY=1") {
                return;
            }
        }
    }

    /// The log of all daemon processes of this host, without HTTP requests.
    pub(crate) fn log(&self) -> String {
        let log = fs::read_to_string(self.path("log")).unwrap_or_default();
        log.lines().filter(|line| !line.contains(" took_ms=")).map(|line| format!("{line}\n")).collect()
    }
}

/// A running daemon. Dropping it kills it.
pub(crate) struct Daemon {
    child: Child,
}

impl Daemon {
    pub(crate) fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).unwrap();
    }

    /// Waits until the daemon exits, and returns its exit status.
    pub(crate) fn wait(mut self) -> Option<i32> {
        until(|| "the daemon exits".to_owned(), || self.child.try_wait().unwrap()).code()
    }

    /// The exit status, if the daemon has exited.
    pub(crate) fn exit_status(&mut self) -> Option<i32> {
        self.child.try_wait().unwrap().map(|status| status.code().unwrap())
    }

    /// Stops the daemon with SIGTERM. Panics if it fails.
    pub(crate) fn stop(self) {
        self.signal(Signal::TERM);
        assert_eq!(self.wait(), Some(0));
    }

    pub(crate) fn kill(self) {
        drop(self);
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        // Fails if the daemon has exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
