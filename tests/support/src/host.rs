//! A test host: a temporary folder with its own settings, data and daemon, on loopback.

use std::io::{Read as _, Write as _};
use std::net::{TcpListener, UdpSocket};
use std::os::unix::net::{UnixDatagram, UnixStream};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::Mutex;
use std::time::Duration;

use hivemind_node::http::model::{Voters, VotingStatus};
use rustix::pipe::fcntl_setpipe_size;
use rustix::process::{Pid, Signal, kill_process};
use serde::de::DeserializeOwned;
use tempfile::TempDir;

use crate::command_output::CommandOutput;
use crate::paths::program;
use crate::wait::until;

/// The timeout for service manager notifications. Only a failing test reaches it.
pub const TIMEOUT: Duration = Duration::from_secs(60);

/// A host with its own folder. The test is its service manager.
pub struct Host {
    folder: TempDir,
    service_manager: UnixDatagram,
}

impl Host {
    pub fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let service_manager = UnixDatagram::bind(folder.path().join("notify")).unwrap();
        service_manager.set_read_timeout(Some(TIMEOUT)).unwrap();
        Host { folder, service_manager }
    }

    /// The first voter `eu1` of a new cluster, with a running daemon.
    pub fn first_voter() -> (Self, Daemon) {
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
        std::fs::read_to_string(self.path("node.toml")).unwrap()
    }

    pub fn write_settings(&self, text: &str) {
        std::fs::write(self.path("node.toml"), text).unwrap();
    }

    /// Replaces the first occurrence of a text in the settings file. Panics if it is not there.
    pub fn edit_settings(&self, old: &str, new: &str) {
        let text = self.read_settings();
        assert!(text.contains(old), "{old} is not in {text}");
        self.write_settings(&text.replacen(old, new, 1));
    }

    /// Runs `hivemind init` with the name `eu1`.
    pub fn init(&self) -> CommandOutput {
        self.init_with_http("127.0.0.1:0")
    }

    /// Like [`init`](Self::init), with an address for the HTTP API.
    pub fn init_with_http(&self, http_address: &str) -> CommandOutput {
        let listen = format!("127.0.0.1:{}", free_port());
        self.hivemind(&["init", "--name", "eu1", "--listen", &listen, "--http-listen", http_address, "--data-dir", &self.data_dir()])
    }

    /// Runs `hivemind join`. `token_args` has the token and further options.
    pub fn join(&self, token_args: &[&str], name: &str) -> CommandOutput {
        let data_dir = self.data_dir();
        let node_args = ["--name", name, "--listen", "127.0.0.1:0", "--http-listen", "127.0.0.1:0", "--data-dir", &data_dir];
        self.hivemind(&[&["join"], token_args, &node_args].concat())
    }

    /// Creates a join token.
    pub fn create_token(&self, options: &[&str]) -> String {
        self.hivemind(&[&["token", "create"], options].concat()).success().trim().to_owned()
    }

    fn command(&self, name: &str) -> Command {
        let mut command = Command::new(program(name));
        command.arg("--config").arg(self.path("node.toml")).env("NOTIFY_SOCKET", self.path("notify"));
        command.env_remove("HIVEMIND_ADDR").env_remove("HIVEMIND_CREDENTIAL_FILE").env_remove("HIVEMIND_CA_FILE").stdin(Stdio::null());
        command
    }

    /// Runs `hivemind` with the settings of this host.
    pub fn hivemind(&self, arguments: &[&str]) -> CommandOutput {
        CommandOutput::new(&self.hivemind_command().args(arguments).output().unwrap())
    }

    /// A command for `hivemind`, without arguments.
    pub fn hivemind_command(&self) -> Command {
        self.command("hivemind")
    }

    /// Runs `hivemind` until its JSON output meets a condition.
    pub fn poll<T: DeserializeOwned>(&self, arguments: &[&str], condition: impl Fn(&T) -> bool) -> T {
        until(
            || format!("{arguments:?} prints {:?}", self.hivemind(arguments)),
            || Some(self.hivemind(arguments).json()).filter(&condition),
        )
    }

    /// Runs a daemon that is expected to exit by itself.
    pub fn run_daemon(&self) -> CommandOutput {
        CommandOutput::new(&self.command("hivemind-node").output().unwrap())
    }

    /// Starts the daemon, and waits until it is ready.
    pub fn start_daemon(&self) -> Daemon {
        let daemon = self.spawn_daemon(&[]);
        self.wait_for_notification("READY=1");
        daemon
    }

    /// Starts the daemon with additional environment variables, and does not wait.
    pub fn spawn_daemon(&self, environment: &[(&str, &str)]) -> Daemon {
        let mut command = self.command("hivemind-node");
        Daemon { child: command.envs(environment.iter().copied()).stderr(Stdio::piped()).spawn().unwrap() }
    }

    /// Waits for a notification to the service manager. Returns all lines until then, including this one.
    pub fn wait_for_notification(&self, expected: &str) -> Vec<String> {
        wait_for_notification(&self.service_manager, expected)
    }
}

/// Waits for a notification at a service manager's socket. Returns all lines until then, including this one.
pub fn wait_for_notification(service_manager: &UnixDatagram, expected: &str) -> Vec<String> {
    let mut buffer = [0; 256];
    let mut lines = Vec::new();
    loop {
        let length = service_manager.recv(&mut buffer).unwrap_or_else(|error| panic!("no {expected}, only {lines:?}: {error}"));
        lines.extend(String::from_utf8_lossy(&buffer[..length]).lines().map(str::to_owned));
        if lines.iter().any(|line| line == expected) {
            return lines;
        }
    }
}

/// A port that is free for UDP and TCP. It is below the range that the system assigns automatically, and no test gets it again while this
/// program runs. The first voter needs a fixed port, because other nodes connect to it again after a restart.
pub fn free_port() -> u16 {
    const FIRST: u16 = 12_000;
    const COUNT: u16 = 10_000;
    // A socket at the port `COUNT` above reserves a port against other test programs.
    static RESERVATIONS: Mutex<Vec<UdpSocket>> = Mutex::new(Vec::new());
    let start = u16::try_from(std::process::id() % u32::from(COUNT)).expect("below COUNT");
    let reserve = |port: &u16| {
        let Ok(reservation) = UdpSocket::bind(("127.0.0.1", port + COUNT)) else { return false };
        RESERVATIONS.lock().unwrap().push(reservation);
        UdpSocket::bind(("0.0.0.0", *port)).is_ok() && TcpListener::bind(("0.0.0.0", *port)).is_ok()
    };
    (0..COUNT).map(|offset| FIRST + (start + offset) % COUNT).find(reserve).expect("one of thousands of ports is free")
}

/// A running daemon. Dropping it kills it.
pub struct Daemon {
    child: Child,
}

impl Daemon {
    pub fn id(&self) -> u32 {
        self.child.id()
    }

    pub fn signal(&self, signal: Signal) {
        kill_process(Pid::from_child(&self.child), signal).unwrap();
    }

    /// Limits the part of the log that is not read yet to one page, which a few lines fill.
    pub fn limit_unread_log(&self) {
        fcntl_setpipe_size(self.child.stderr.as_ref().unwrap(), 4096).unwrap();
    }

    /// Waits until the daemon exits, with any status.
    pub fn wait(mut self) {
        self.child.wait().unwrap();
    }

    /// Waits for a log line that contains `expected`, and returns it. [`wait_with_log`](Self::wait_with_log) does not return the lines
    /// that were read here.
    pub fn wait_for_log(&mut self, expected: &str) -> String {
        let log = self.child.stderr.as_mut().unwrap();
        let mut line = Vec::new();
        loop {
            // Reads single bytes, to leave the next lines for the next reader.
            let mut byte = [0];
            log.read_exact(&mut byte).unwrap_or_else(|error| panic!("{expected} is not in the log: {error}"));
            match byte[0] {
                b'\n' if String::from_utf8_lossy(&line).contains(expected) => return String::from_utf8(line).unwrap(),
                b'\n' => line.clear(),
                other => line.push(other),
            }
        }
    }

    /// Waits until the daemon exits. Returns its exit status and its log.
    pub fn wait_with_log(mut self) -> (i32, String) {
        let mut log = String::new();
        self.child.stderr.take().unwrap().read_to_string(&mut log).unwrap();
        (self.child.wait().unwrap().code().unwrap(), log)
    }

    /// Stops the daemon with SIGTERM, and returns its log. Panics if it fails.
    pub fn stop(self) -> String {
        self.signal(Signal::TERM);
        let (status, log) = self.wait_with_log();
        assert_eq!(status, 0, "{log}");
        log
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        // Fails if the daemon has exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// Adds the second voter `eu2` to the cluster of `first`. An operator must add it, because the cluster prefers an odd number of voters.
pub fn add_second_voter(first: &Host) -> (Host, Daemon) {
    let token = first.create_token(&["--voter"]);
    let second = Host::new();
    second.join(&[&token, "--voter"], "eu2").success();
    let daemon = second.start_daemon();
    first.poll(&["voters", "--json"], |voters: &Voters| voters.voters.iter().any(|voter| voter.voting_status == VotingStatus::Learner));
    first.hivemind(&["voters", "add", "eu2"]).success();
    let has_two_voters = |voters: &Voters| voters.voters.iter().filter(|voter| voter.voting_status == VotingStatus::Voter).count() == 2;
    first.poll(&["voters", "--json"], has_two_voters);
    (second, daemon)
}

/// Sends a request through the Unix socket of a host, and returns the response. Panics if it fails.
pub fn send(host: &Host, method: &str, path: &str, body: &str) -> String {
    let mut stream = UnixStream::connect(host.path("data/hivemind.sock")).unwrap();
    let length = body.len();
    write!(stream, "{method} {path} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n{body}").unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    assert!(response.starts_with("HTTP/1.1 20"), "{response}");
    response
}

/// The body that registers an instance.
pub fn instance(name: &str, endpoint: &str) -> String {
    format!(r#"{{"name":"{name}","endpoints":{{"http":"{endpoint}"}}}}"#)
}
