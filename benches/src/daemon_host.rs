//! Real hosts for benchmarks: each has its own folder and runs the daemon, with all connections over loopback.

use std::fs;
use std::io::{Read, Write};
use std::net::SocketAddr;
use std::os::unix::net::{UnixDatagram, UnixStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use rustix::process::{Pid, Signal, kill_process};

use crate::measurement_output::program_path;
use crate::process_usage;

/// Time limit for every wait.
const TIMEOUT: Duration = Duration::from_secs(60);

/// Paths of the daemon and the command-line tool.
#[derive(Clone, Debug)]
pub struct Programs {
    daemon: PathBuf,
    cli: PathBuf,
}

impl Programs {
    /// Finds the programs that were built with the same profile as this one.
    ///
    /// # Errors
    /// They were not built.
    pub fn find() -> Result<Self> {
        let package = "hivemind-node";
        Ok(Programs { daemon: program_path("hivemind-node", package)?, cli: program_path("hivemind", package)? })
    }

    /// The programs in a folder, for example those of another version.
    ///
    /// # Errors
    /// One of them is missing.
    pub fn in_folder(folder: &Path) -> Result<Self> {
        let (daemon, cli) = (folder.join("hivemind-node"), folder.join("hivemind"));
        ensure!(daemon.is_file() && cli.is_file(), "{} does not have the programs hivemind and hivemind-node", folder.display());
        Ok(Programs { daemon, cli })
    }
}

/// A host with its folder, settings and daemon. Dropping it kills the daemon.
#[derive(Debug)]
pub struct Host {
    programs: Programs,
    folder: tempfile::TempDir,
    listen: SocketAddr,
    notify_socket: UnixDatagram,
    daemon: Option<Child>,
}

impl Host {
    fn new(programs: &Programs) -> Result<Self> {
        let folder = tempfile::tempdir()?;
        let notify_socket = UnixDatagram::bind(folder.path().join("notify"))?;
        notify_socket.set_read_timeout(Some(TIMEOUT))?;
        Ok(Host { programs: programs.clone(), folder, listen: free_address(), notify_socket, daemon: None })
    }

    /// Returns the address on which it listens for peers.
    pub fn listen(&self) -> SocketAddr {
        self.listen
    }

    /// Creates the first voter of a new cluster. Its daemon does not run yet.
    ///
    /// # Errors
    /// `hivemind init` failed.
    pub fn first(programs: &Programs, name: &str) -> Result<Self> {
        Host::first_with(programs, name, &[])
    }

    /// Like [`first`](Self::first), with additional arguments of `hivemind init`.
    ///
    /// # Errors
    /// `hivemind init` failed.
    pub fn first_with(programs: &Programs, name: &str, arguments: &[&str]) -> Result<Self> {
        Host::set_up(programs, name, &[&["init"], arguments].concat())
    }

    /// Creates the only voter of a cluster from a backup, without the recovery key. Its daemon does not run yet.
    ///
    /// # Errors
    /// `hivemind restore` failed.
    pub fn restore(programs: &Programs, name: &str, backup: &str) -> Result<Self> {
        Host::set_up(programs, name, &["restore", backup, "--without-key", "--yes"])
    }

    /// Runs a command that creates the settings and the data of a new host.
    fn set_up(programs: &Programs, name: &str, command: &[&str]) -> Result<Self> {
        let host = Host::new(programs)?;
        let (listen, data) = (host.listen.to_string(), host.data());
        host.run_cli(&[command, &["--name", name, "--listen", &listen, "--http-listen", "127.0.0.1:0", "--data-dir", &data]].concat())?;
        Ok(host)
    }

    /// Writes the file `hosts.d/bench.toml`, which describes this host.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write_host_file(&self, text: &str) -> Result<()> {
        Ok(fs::write(self.folder.path().join("hosts.d/bench.toml"), text)?)
    }

    /// Enrolls a new host with a token. Its daemon does not run yet.
    ///
    /// # Errors
    /// `hivemind join` failed.
    pub fn join(programs: &Programs, name: &str, token: &str, is_voter: bool) -> Result<Self> {
        Host::join_with(programs, name, token, if is_voter { &["--voter"] } else { &[] })
    }

    /// Like [`join`](Self::join), with additional arguments of `hivemind join`.
    ///
    /// # Errors
    /// `hivemind join` failed.
    pub fn join_with(programs: &Programs, name: &str, token: &str, arguments: &[&str]) -> Result<Self> {
        Host::set_up(programs, name, &[&["join", token], arguments].concat())
    }

    /// Uses other programs from now on. A running daemon is not restarted.
    pub fn install(&mut self, programs: &Programs) {
        self.programs = programs.clone();
    }

    /// Returns the log of the last daemon. It is empty if none was started.
    pub fn log(&self) -> String {
        fs::read_to_string(self.path("log")).unwrap_or_default()
    }

    /// Returns the path of a file in the folder of this host.
    pub fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    /// Replaces a text in the settings. They apply at the next start.
    ///
    /// # Errors
    /// The text is not there, or the file cannot be written.
    pub fn edit_settings(&self, old: &str, new: &str) -> Result<()> {
        let path = self.path("node.toml");
        let text = fs::read_to_string(&path)?;
        ensure!(text.contains(old), "{old} is not in the settings");
        Ok(fs::write(path, text.replacen(old, new, 1))?)
    }

    fn data(&self) -> String {
        self.path("data").display().to_string()
    }

    /// Runs `hivemind` with this host's settings, and returns its output.
    ///
    /// # Errors
    /// The exit status is not 0.
    pub fn run_cli(&self, arguments: &[&str]) -> Result<String> {
        let output = self.command(&self.programs.cli).args(arguments).output()?;
        ensure!(output.status.success(), "hivemind {}: {}", arguments.join(" "), String::from_utf8_lossy(&output.stderr));
        Ok(String::from_utf8(output.stdout)?.trim().to_owned())
    }

    fn command(&self, program: &Path) -> Command {
        let mut command = Command::new(program);
        command.arg("--config").arg(self.folder.path().join("node.toml")).env("NOTIFY_SOCKET", self.folder.path().join("notify"));
        command.env_remove("HIVEMIND_ADDR").env_remove("HIVEMIND_CREDENTIAL_FILE").stdin(Stdio::null());
        command
    }

    /// Starts the daemon. Returns before it is a member.
    ///
    /// # Errors
    /// The daemon cannot be started.
    pub fn start(&mut self) -> Result<()> {
        let log = fs::File::create(self.folder.path().join("log"))?;
        self.daemon = Some(self.command(&self.programs.daemon).stderr(log).spawn()?);
        Ok(())
    }

    /// Waits until the daemon reports that it is a member.
    ///
    /// # Errors
    /// It does not do so within a minute.
    pub fn wait_until_ready(&self) -> Result<()> {
        let mut octets = [0; 256];
        loop {
            let length = self.notify_socket.recv(&mut octets).context("the daemon did not report that it is ready")?;
            if octets[..length].split(|octet| *octet == b'\n').any(|line| line == b"READY=1") {
                return Ok(());
            }
        }
    }

    /// Stops the daemon as a service manager does, and waits until the process has ended.
    ///
    /// # Errors
    /// The daemon does not run, or does not end within a minute.
    pub fn stop(&mut self) -> Result<()> {
        kill_process(Pid::from_child(self.daemon.as_ref().context("the daemon does not run")?), Signal::TERM)?;
        let start = Instant::now();
        while !self.has_ended()? {
            ensure!(start.elapsed() < TIMEOUT, "the daemon does not stop");
            std::thread::sleep(Duration::from_millis(10));
        }
        self.kill()
    }

    /// Whether the daemon has ended.
    ///
    /// # Errors
    /// The daemon was not started.
    pub fn has_ended(&mut self) -> Result<bool> {
        Ok(self.daemon.as_mut().context("the daemon does not run")?.try_wait()?.is_some())
    }

    /// Kills the daemon, and waits until the process has ended.
    ///
    /// # Errors
    /// The system call fails.
    pub fn kill(&mut self) -> Result<()> {
        if let Some(mut daemon) = self.daemon.take() {
            daemon.kill()?;
            daemon.wait()?;
        }
        // Discard notifications of the killed process.
        self.notify_socket.set_nonblocking(true)?;
        while self.notify_socket.recv(&mut [0; 256]).is_ok() {}
        self.notify_socket.set_nonblocking(false)?;
        Ok(())
    }

    /// Tries to commit a command at this host. Returns true if it was committed.
    ///
    /// # Errors
    /// The daemon does not answer.
    pub fn can_commit(&self) -> Result<bool> {
        can_commit(&self.socket())
    }

    /// Returns the path of the daemon's local socket.
    pub fn socket(&self) -> PathBuf {
        self.folder.path().join("data/hivemind.sock")
    }

    /// Returns the daemon's resident memory, in MB.
    ///
    /// # Errors
    /// The daemon does not run.
    pub fn resident_mb(&self) -> Result<f64> {
        process_usage::resident_mb(self.pid()?)
    }

    /// Returns the CPU time that the daemon has used, in seconds.
    ///
    /// # Errors
    /// The daemon does not run.
    pub fn processor_seconds(&self) -> Result<f64> {
        process_usage::processor_seconds(self.pid()?)
    }

    fn pid(&self) -> Result<u32> {
        self.daemon.as_ref().map(Child::id).context("the daemon does not run")
    }
}

/// Returns a free address. It must stay the same after a restart: two voters that change their addresses at the same time
/// cannot find each other.
pub fn free_address() -> SocketAddr {
    ([127, 0, 0, 1], hivemind_test_support::host::free_port()).into()
}

impl Drop for Host {
    fn drop(&mut self) {
        // The daemon may have ended already.
        let _ = self.kill();
    }
}

/// Tries to commit a command through a local socket: it creates a join token for one host and one second. Returns true
/// if it was committed.
///
/// # Errors
/// The daemon does not answer, or the answer is not HTTP.
pub fn can_commit(socket: &Path) -> Result<bool> {
    let body = r#"{"label":"bench","roles":["host"],"ttl_s":1,"uses":1}"#;
    let head = "POST /api/v1/tokens HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-type: application/json";
    succeeds(socket, &format!("{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len()))
}

/// Tries to read the status through a local socket, with everything that was committed before. Returns true if that succeeded.
///
/// # Errors
/// The daemon does not answer, or the answer is not HTTP.
pub fn can_read(socket: &Path) -> Result<bool> {
    succeeds(socket, "GET /api/v1/status?consistency=linearizable HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n")
}

/// Sends an HTTP request. Returns false if the control plane could not answer it.
fn succeeds(socket: &Path, request: &str) -> Result<bool> {
    let mut stream = UnixStream::connect(socket)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(request.as_bytes())?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    let status = answer.split(' ').nth(1).context("no status in the answer")?;
    match status {
        "200" | "201" => Ok(true),
        "503" | "504" => Ok(false),
        _ => bail!("unexpected answer: {answer}"),
    }
}
