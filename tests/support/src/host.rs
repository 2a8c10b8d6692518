//! A test host: a temporary directory with its own settings, data and daemon, on loopback or in a
//! virtual network.

use std::fs;
use std::io::{self, Write as _};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, UdpSocket};
use std::os::unix::net::{UnixDatagram, UnixStream};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Mutex;

use hivemind_api::model::{Voters, VotingStatus};
use serde::de::DeserializeOwned;
use tempfile::TempDir;

use crate::command_output::CommandOutput;
use crate::network::{Family, Namespaces, VirtualNetwork};
use crate::paths::programs_folder;
use crate::process::Process;
use crate::time_limit::{TimedChild as _, TimedCommand as _};
use crate::wait::{TIMEOUT, until};

/// A host with its own directory. The test is its service manager.
#[derive(Debug)]
pub struct Host {
    pub name: String,
    pub namespaces: Namespaces,
    /// The directory with `hivemind` and `hivemind-node`.
    pub programs: PathBuf,
    pub service_manager: UnixDatagram,
    address: IpAddr,
    folder: TempDir,
    /// The libfaketime setting for new processes. `None`: the correct time.
    clock: Mutex<Option<String>>,
}

impl Host {
    /// A host on loopback. If it creates a cluster, its name is `eu1`.
    pub fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let service_manager = UnixDatagram::bind(folder.path().join("notify")).unwrap();
        service_manager.set_read_timeout(Some(TIMEOUT)).unwrap();
        let name = "eu1".to_owned();
        let namespaces = Namespaces::default();
        let address = Ipv4Addr::LOCALHOST.into();
        Host {
            name,
            namespaces,
            programs: programs_folder(),
            service_manager,
            address,
            folder,
            clock: Mutex::default(),
        }
    }

    /// The host `hNUMBER` in a network namespace of its own.
    pub fn in_network(network: &VirtualNetwork, number: usize, family: Family) -> Self {
        let address = if family == Family::V4 {
            format!("10.0.0.{number}")
        } else {
            format!("fd00::{number}")
        }
        .parse()
        .unwrap();
        let host = Host {
            name: format!("h{number}"),
            namespaces: network.add_host(number),
            address,
            ..Host::new()
        };
        fs::create_dir(host.path("data")).unwrap();
        host
    }

    /// Another machine with a copy of this host's settings and data directory, like the clone of a
    /// virtual machine.
    pub fn cloned(&self, network: &VirtualNetwork, number: usize) -> Host {
        let family = if self.address.is_ipv4() {
            Family::V4
        } else {
            Family::V6
        };
        let clone = Host {
            name: self.name.clone(),
            ..Host::in_network(network, number, family)
        };
        assert!(
            Command::new("cp")
                .arg("-a")
                .arg(self.path("data/."))
                .arg(clone.path("data"))
                .timed_output()
                .unwrap()
                .status
                .success()
        );
        let settings = self
            .read_settings()
            .replace(&self.data_dir(), &clone.data_dir());
        clone.write_settings(
            &settings.replace(&self.address.to_string(), &clone.address.to_string()),
        );
        clone
    }

    /// The first voter `eu1` of a new cluster, with a running daemon.
    pub fn first_voter() -> (Self, Process) {
        let host = Host::new();
        host.init().success();
        let daemon = host.start_daemon();
        (host, daemon)
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub fn data_dir(&self) -> String {
        self.path("data").display().to_string()
    }

    pub fn read_settings(&self) -> String {
        fs::read_to_string(self.path("node.toml")).unwrap()
    }

    pub fn write_settings(&self, text: &str) {
        fs::write(self.path("node.toml"), text).unwrap();
    }

    /// Replaces the first occurrence of a text in the settings file. Panics if it is not there.
    pub fn edit_settings(&self, old: &str, new: &str) {
        let text = self.read_settings();
        assert!(text.contains(old), "{old} is not in {text}");
        self.write_settings(&text.replacen(old, new, 1));
    }

    /// A command that sets the host up, such as `hivemind init`, with its name, addresses and data
    /// directory.
    pub fn set_up_command(&self, arguments: &[&str]) -> Command {
        let mut command = self.hivemind_command();
        command
            .args(arguments)
            .args(["--name", &self.name, "--data-dir", &self.data_dir()]);
        let any = if self.address.is_ipv4() {
            "0.0.0.0:6550"
        } else {
            "[::]:6550"
        };
        if self.address.is_loopback() {
            command.args(["--listen", &format!("127.0.0.1:{}", free_port())]);
            // Tests run at the same time, so they cannot share the default port.
            if arguments.first() == Some(&"restore") && !arguments.contains(&"--http-listen") {
                command.args(["--http-listen", "127.0.0.1:0"]);
            }
        } else {
            command.args([
                "--listen",
                any,
                "--address",
                &SocketAddr::new(self.address, 6550).to_string(),
            ]);
        }
        command
    }

    /// Runs [`set_up_command`](Self::set_up_command).
    pub fn set_up(&self, arguments: &[&str]) -> CommandOutput {
        CommandOutput::new(&self.set_up_command(arguments).timed_output().unwrap())
    }

    /// Runs `hivemind init`, with a free port for the HTTP API.
    pub fn init(&self) -> CommandOutput {
        self.init_with(&[])
    }

    /// Like [`init`](Self::init), with further options.
    pub fn init_with(&self, options: &[&str]) -> CommandOutput {
        self.set_up(&[&["init", "--http-listen", "127.0.0.1:0"], options].concat())
    }

    /// Like [`init`](Self::init), with an address for the HTTP API.
    pub fn init_with_http(&self, http_address: &str) -> CommandOutput {
        self.set_up(&["init", "--http-listen", http_address])
    }

    /// Runs `hivemind join` on loopback. `token_args` has the token and further options.
    pub fn join(&self, token_args: &[&str], name: &str) -> CommandOutput {
        let data_dir = self.data_dir();
        let node_args = [
            "--name",
            name,
            "--listen",
            "127.0.0.1:0",
            "--http-listen",
            "127.0.0.1:0",
            "--data-dir",
            &data_dir,
        ];
        self.hivemind(&[&["join"], token_args, &node_args].concat())
    }

    /// Creates a join token.
    pub fn create_token(&self, options: &[&str]) -> String {
        self.hivemind(&[&["token", "create"], options].concat())
            .success()
            .trim()
            .to_owned()
    }

    /// A command for `hivemind` or `hivemind-node`, with the settings of this host.
    pub fn command(&self, name: &str) -> Command {
        let mut command = self
            .namespaces
            .command(self.programs.join(name).to_str().unwrap());
        command
            .arg("--config")
            .arg(self.path("node.toml"))
            .env("NOTIFY_SOCKET", self.path("notify"));
        command
            .env_remove("HIVEMIND_ADDR")
            .env_remove("HIVEMIND_CREDENTIAL_FILE")
            .env_remove("HIVEMIND_CA_FILE")
            .stdin(Stdio::null());
        // No test asks the resolver of the machine that runs it.
        command.env("HIVEMIND_RESOLVER", "off");
        set_clock(&mut command, self.clock.lock().unwrap().as_deref());
        command
    }

    /// Sets the wall clock for all new processes, in the format of libfaketime.
    pub fn set_clock(&self, clock: &str) {
        *self.clock.lock().unwrap() = Some(clock.to_owned());
    }

    /// Lets the wall clock of all processes jump, also of running ones if this was called before
    /// they started.
    pub fn jump_clock(&self, clock: &str) {
        let new = self.path("new-clock");
        let file = self.path("clock");
        fs::write(&new, clock).unwrap();
        fs::rename(new, &file).unwrap();
        self.set_clock(file.to_str().unwrap());
    }

    /// The year and month according to the host's clock.
    pub fn current_month(&self) -> String {
        let mut date = self.namespaces.command("date");
        set_clock(&mut date, self.clock.lock().unwrap().as_deref());
        CommandOutput::new(&date.arg("+%Y-%m").timed_output().unwrap())
            .success()
            .trim()
            .to_owned()
    }

    /// Runs `hivemind` with the settings of this host.
    pub fn hivemind(&self, arguments: &[&str]) -> CommandOutput {
        CommandOutput::new(
            &self
                .hivemind_command()
                .args(arguments)
                .timed_output()
                .unwrap(),
        )
    }

    /// A command for `hivemind`, without arguments.
    pub fn hivemind_command(&self) -> Command {
        self.command("hivemind")
    }

    /// Runs `hivemind` with this standard input.
    pub fn hivemind_with_input(
        &self,
        arguments: &[&str],
        input: impl AsRef<[u8]>,
    ) -> CommandOutput {
        let mut command = self.hivemind_command();
        let mut child = command
            .args(arguments)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        // Fails if the command refuses the input before it has read all of it.
        let _ = child.stdin.take().unwrap().write_all(input.as_ref());
        CommandOutput::new(&child.timed_output())
    }

    /// The JSON output of `hivemind`. `None` if the command fails.
    pub fn try_json<T: DeserializeOwned>(&self, arguments: &[&str]) -> Option<T> {
        let output = self.hivemind(&[arguments, &["--json"]].concat());
        (output.status == 0).then(|| output.json())
    }

    /// Runs `hivemind` until its JSON output meets a condition.
    pub fn poll<T: DeserializeOwned>(
        &self,
        arguments: &[&str],
        condition: impl Fn(&T) -> bool,
    ) -> T {
        let description = || {
            format!(
                "{arguments:?} on {} prints {:?}\n{}",
                self.name,
                self.hivemind(arguments),
                self.log()
            )
        };
        until(description, || self.try_json(arguments).filter(&condition))
    }

    /// Runs a daemon that is expected to exit by itself.
    pub fn run_daemon(&self) -> CommandOutput {
        CommandOutput::new(&self.command("hivemind-node").timed_output().unwrap())
    }

    /// Starts the daemon, and waits until it is a member.
    pub fn start_daemon(&self) -> Process {
        let daemon = self.spawn_daemon(&[]);
        self.wait_until_member();
        daemon
    }

    /// Waits until the daemon that was started last is a member.
    pub fn wait_until_member(&self) {
        wait_until_member(|| self.wait_for_notification("READY=1"));
    }

    /// Starts the daemon with additional environment variables, and does not wait.
    pub fn spawn_daemon(&self, environment: &[(&str, &str)]) -> Process {
        Process::with_log(
            self.command("hivemind-node")
                .envs(environment.iter().copied()),
            self.path("log"),
        )
    }

    /// The log of all daemon processes of this host, without HTTP requests.
    pub fn log(&self) -> String {
        let log = fs::read_to_string(self.path("log")).unwrap_or_default();
        log.lines()
            .filter(|line| !line.contains(" took_ms="))
            .map(|line| format!("{line}\n"))
            .collect()
    }

    /// Waits for a notification to the service manager. Returns all lines until then, including
    /// this one.
    pub fn wait_for_notification(&self, expected: &str) -> Vec<String> {
        wait_for_notification(&self.service_manager, expected, || self.log())
    }
}

/// Sets the wall clock of a command and its children. The monotonic clock stays correct. `clock`
/// can be the path of a file with the setting: the clock jumps when the file changes.
pub fn set_clock(command: &mut Command, clock: Option<&str>) {
    let Some(clock) = clock else { return };
    command
        .env("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1")
        .env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
    match clock.starts_with('/') {
        true => command
            .env("FAKETIME_TIMESTAMP_FILE", clock)
            .env("FAKETIME_NO_CACHE", "1"),
        false => command.env("FAKETIME", clock),
    };
}

/// Waits until a daemon is a member. `ready` waits for its next `READY=1`, and returns the lines
/// until then.
pub fn wait_until_member(ready: impl Fn() -> Vec<String>) {
    while ready()
        .iter()
        .rev()
        .nth(1)
        .is_some_and(|line| line.starts_with("STATUS=Waiting"))
    {}
}

/// Waits for a notification at a service manager's socket. Returns all lines until then, including
/// this one.
pub fn wait_for_notification(
    service_manager: &UnixDatagram,
    expected: &str,
    log: impl Fn() -> String,
) -> Vec<String> {
    let mut buffer = [0; 256];
    let mut lines = Vec::new();
    loop {
        let length = service_manager
            .recv(&mut buffer)
            .unwrap_or_else(|error| panic!("no {expected}, only {lines:?}: {error}\n{}", log()));
        lines.extend(
            String::from_utf8_lossy(&buffer[..length])
                .lines()
                .map(str::to_owned),
        );
        if lines.iter().any(|line| line == expected) {
            return lines;
        }
    }
}

/// A port that is free for UDP and TCP. It is below the range that the system assigns
/// automatically, and no test gets it again while this test binary runs. The first voter needs a
/// fixed port, because other nodes connect to it again after a restart.
pub fn free_port() -> u16 {
    const FIRST: u16 = 12_000;
    const COUNT: u16 = 10_000;
    // A socket at the port `COUNT` above reserves a port against other test binaries.
    static RESERVATIONS: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());
    let start = u16::try_from(std::process::id() % u32::from(COUNT)).expect("below COUNT");
    let reserve = |port: &u16| {
        let Ok(reservation) = UdpSocket::bind(("127.0.0.1", port + COUNT)) else {
            return false;
        };
        RESERVATIONS.lock().unwrap().push(reservation);
        UdpSocket::bind(("0.0.0.0", *port)).is_ok() && TcpListener::bind(("0.0.0.0", *port)).is_ok()
    };
    (0..COUNT)
        .map(|offset| FIRST + (start + offset) % COUNT)
        .find(reserve)
        .expect("one of thousands of ports is free")
}

/// Adds the second voter `eu2` to the cluster of `first`. An operator must add it, because the
/// cluster prefers an odd number of voters.
pub fn add_second_voter(first: &Host) -> (Host, Process) {
    add_second_voter_with(first, &[])
}

/// Like [`add_second_voter`], with further options for the token and the join.
pub fn add_second_voter_with(first: &Host, options: &[&str]) -> (Host, Process) {
    let token = first.create_token(&[&["--voter"], options].concat());
    let second = Host::new();
    second
        .join(&[&[token.as_str(), "--voter"], options].concat(), "eu2")
        .success();
    let daemon = second.start_daemon();
    first.poll(&["voters"], |voters: &Voters| {
        voters
            .voters
            .iter()
            .any(|voter| voter.voting_status == VotingStatus::Learner)
    });
    first.hivemind(&["voters", "add", "eu2"]).success();
    let has_two_voters = |voters: &Voters| {
        voters
            .voters
            .iter()
            .filter(|voter| voter.voting_status == VotingStatus::Voter)
            .count()
            == 2
    };
    first.poll(&["voters"], has_two_voters);
    (second, daemon)
}

/// Sends a request through the Unix socket of a host, and returns the response. Panics if it fails.
pub fn send(host: &Host, method: &str, path: &str, body: &str) -> String {
    let response = exchange(&host.path("data/hivemind.sock"), method, path, body).unwrap();
    assert!(response.starts_with("HTTP/1.1 20"), "{response}");
    response
}

/// Sends a request through a Unix socket. Returns the status and the body, or `None` without a
/// response.
pub fn try_send(socket: &Path, method: &str, path: &str, body: &str) -> Option<(u16, String)> {
    let response = exchange(socket, method, path, body).ok()?;
    let (head, body) = response.split_once("\r\n\r\n")?;
    Some((head.split(' ').nth(1)?.parse().ok()?, body.to_owned()))
}

fn exchange(socket: &Path, method: &str, path: &str, body: &str) -> io::Result<String> {
    let mut stream = UnixStream::connect(socket)?;
    stream.set_read_timeout(Some(TIMEOUT)).unwrap();
    let length = body.len();
    write!(
        stream,
        "{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}"
    )?;
    io::read_to_string(stream)
}

/// The body that registers an instance.
pub fn instance(name: &str, endpoint: &str) -> String {
    format!(r#"{{"name":"{name}","endpoints":{{"http":"{endpoint}"}}}}"#)
}
