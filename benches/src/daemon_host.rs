//! Real hosts for benchmarks: each has its own folder and runs the daemon, with all connections
//! over loopback.

use std::fs;
use std::io::{Read, Write};
use std::net::SocketAddr;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail, ensure};
use hivemind_test_support::host;
use hivemind_test_support::paths::programs_folder;
use hivemind_test_support::process::Process;

use crate::measurement_output::program_path;
use crate::process_usage;

/// Time limit for every wait.
const TIMEOUT: Duration = Duration::from_secs(60);

/// The folder with the daemon and the command-line tool.
#[derive(Clone, Debug)]
pub struct Programs(PathBuf);

impl Programs {
    /// Finds the programs that were built with the same profile as this one. `HIVEMIND_PROGRAMS`
    /// can name another folder.
    ///
    /// # Errors
    /// They were not built.
    pub fn find() -> Result<Self> {
        if let Some(folder) = std::env::var_os("HIVEMIND_PROGRAMS") {
            return Programs::in_folder(&std::path::absolute(folder)?);
        }
        program_path("hivemind", "hivemind-node")?;
        Programs::in_folder(&programs_folder())
    }

    /// The programs in a folder, for example those of another version.
    ///
    /// # Errors
    /// One of them is missing.
    pub fn in_folder(folder: &Path) -> Result<Self> {
        let daemon = folder.join("hivemind-node");
        let cli = folder.join("hivemind");
        ensure!(
            daemon.is_file() && cli.is_file(),
            "{} does not have the programs hivemind and hivemind-node",
            folder.display()
        );
        Ok(Programs(folder.to_owned()))
    }
}

/// A host with its folder, settings and daemon. Dropping it kills the daemon.
#[derive(Debug)]
pub struct Host {
    daemon: Option<Process>,
    host: host::Host,
    listen: SocketAddr,
}

impl std::ops::Deref for Host {
    type Target = host::Host;

    fn deref(&self) -> &host::Host {
        &self.host
    }
}

impl Host {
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

    /// Creates the only voter of a cluster from a backup, without the recovery key. Its daemon does
    /// not run yet.
    ///
    /// # Errors
    /// `hivemind restore` failed.
    pub fn restore(
        programs: &Programs,
        name: &str,
        backup: &str,
        arguments: &[&str],
    ) -> Result<Self> {
        Host::set_up(
            programs,
            name,
            &[&["restore", backup, "--without-key", "--yes"], arguments].concat(),
        )
    }

    /// Runs a command that creates the settings and the data of a new host.
    fn set_up(programs: &Programs, name: &str, command: &[&str]) -> Result<Self> {
        let mut host = Host {
            daemon: None,
            host: host::Host::new(),
            listen: free_address(),
        };
        host.install(programs);
        let listen = host.listen.to_string();
        let data = host.data_dir();
        host.run_cli(
            &[
                command,
                &[
                    "--name",
                    name,
                    "--listen",
                    &listen,
                    "--http-listen",
                    "127.0.0.1:0",
                    "--data-dir",
                    &data,
                ],
            ]
            .concat(),
        )?;
        Ok(host)
    }

    /// Writes the file `hosts.d/bench.toml`, which describes this host.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn write_host_file(&self, text: &str) -> Result<()> {
        Ok(fs::write(self.path("hosts.d/bench.toml"), text)?)
    }

    /// Enrolls a new host with a token. Its daemon does not run yet.
    ///
    /// # Errors
    /// `hivemind join` failed.
    pub fn join(programs: &Programs, name: &str, token: &str, is_voter: bool) -> Result<Self> {
        Host::join_with(
            programs,
            name,
            token,
            if is_voter { &["--voter"] } else { &[] },
        )
    }

    /// Like [`join`](Self::join), with additional arguments of `hivemind join`.
    ///
    /// # Errors
    /// `hivemind join` failed.
    pub fn join_with(
        programs: &Programs,
        name: &str,
        token: &str,
        arguments: &[&str],
    ) -> Result<Self> {
        Host::set_up(programs, name, &[&["join", token], arguments].concat())
    }

    /// Uses other programs from now on. A running daemon is not restarted.
    pub fn install(&mut self, programs: &Programs) {
        self.host.programs.clone_from(&programs.0);
    }

    /// Runs `hivemind` with this host's settings, and returns its output.
    ///
    /// # Errors
    /// The exit status is not 0.
    pub fn run_cli(&self, arguments: &[&str]) -> Result<String> {
        let output = self.hivemind_command().args(arguments).output()?;
        ensure!(
            output.status.success(),
            "hivemind {}: {}",
            arguments.join(" "),
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(String::from_utf8(output.stdout)?.trim().to_owned())
    }

    /// Starts the daemon with an empty log. Returns before it is a member.
    pub fn start(&mut self) {
        let _missing_at_first = fs::remove_file(self.path("log"));
        self.daemon = Some(self.spawn_daemon(&[]));
    }

    /// Waits until the daemon reports that it is a member.
    pub fn wait_until_ready(&self) {
        self.wait_until_member();
    }

    /// Stops the daemon as a service manager does, and waits until the process has ended.
    ///
    /// # Errors
    /// The daemon does not run.
    pub fn stop(&mut self) -> Result<()> {
        self.daemon
            .take()
            .context("the daemon does not run")?
            .stop();
        self.kill()
    }

    /// Whether the daemon has ended.
    ///
    /// # Errors
    /// The daemon was not started.
    pub fn has_ended(&mut self) -> Result<bool> {
        Ok(self
            .daemon
            .as_mut()
            .context("the daemon does not run")?
            .try_wait()?
            .is_some())
    }

    /// Kills the daemon, and waits until the process has ended.
    ///
    /// # Errors
    /// The system call fails.
    pub fn kill(&mut self) -> Result<()> {
        self.daemon = None;
        // Discard notifications of the killed process.
        self.service_manager.set_nonblocking(true)?;
        while self.service_manager.recv(&mut [0; 256]).is_ok() {}
        self.service_manager.set_nonblocking(false)?;
        Ok(())
    }

    /// Tries to commit a command at this host. Returns true if it was committed.
    ///
    /// # Errors
    /// The daemon does not answer.
    pub fn can_commit(&self) -> Result<bool> {
        can_commit(&self.socket())
    }

    /// Returns the Raft term of the region `global`.
    ///
    /// # Errors
    /// The daemon does not answer, or has no copy of the region.
    pub fn region_term(&self) -> Result<u64> {
        let metrics = exchange(
            &self.socket(),
            "GET /metrics HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\n\r\n",
        )?;
        let term = metrics
            .lines()
            .find_map(|line| line.strip_prefix("hivemind_region_term{region=\"global\"} "));
        Ok(term.context("no term in the metrics")?.parse()?)
    }

    /// Returns the path of the daemon's local socket.
    pub fn socket(&self) -> PathBuf {
        self.path("data/hivemind.sock")
    }

    /// Returns the daemon's resident memory, in MB.
    ///
    /// # Errors
    /// The daemon does not run.
    pub fn resident_mb(&self) -> Result<f64> {
        process_usage::resident_mb(self.pid()?)
    }

    /// Returns the daemon's highest resident memory so far, in MB.
    ///
    /// # Errors
    /// The daemon does not run.
    pub fn peak_mb(&self) -> Result<f64> {
        process_usage::peak_mb(self.pid()?)
    }

    /// Returns the CPU time that the daemon has used, in seconds.
    ///
    /// # Errors
    /// The daemon does not run.
    pub fn processor_seconds(&self) -> Result<f64> {
        process_usage::processor_seconds(self.pid()?)
    }

    fn pid(&self) -> Result<u32> {
        self.daemon
            .as_ref()
            .map(|daemon| daemon.id())
            .context("the daemon does not run")
    }
}

/// Returns a free address. It must stay the same after a restart: two voters that change their
/// addresses at the same time cannot find each other.
pub fn free_address() -> SocketAddr {
    ([127, 0, 0, 1], host::free_port()).into()
}

/// Tries to commit a command through a local socket: it creates a join token for one host and one
/// second. Returns true if it was committed.
///
/// # Errors
/// The daemon does not answer, or the answer is not HTTP.
pub fn can_commit(socket: &Path) -> Result<bool> {
    let body = r#"{"label":"bench","roles":["host"],"ttl_s":1,"uses":1}"#;
    let head = "POST /api/v1/tokens HTTP/1.1\r\nhost: localhost\r\nconnection: close\r\ncontent-type: application/json";
    succeeds(
        socket,
        &format!("{head}\r\ncontent-length: {}\r\n\r\n{body}", body.len()),
    )
}

/// Sends an HTTP request, and returns the whole response.
fn exchange(socket: &Path, request: &str) -> Result<String> {
    let mut stream = UnixStream::connect(socket)?;
    stream.set_read_timeout(Some(TIMEOUT))?;
    stream.write_all(request.as_bytes())?;
    let mut answer = String::new();
    stream.read_to_string(&mut answer)?;
    Ok(answer)
}

/// Sends an HTTP request. Returns false if the control plane could not answer it.
fn succeeds(socket: &Path, request: &str) -> Result<bool> {
    let answer = exchange(socket, request)?;
    let status = answer
        .split(' ')
        .nth(1)
        .context("no status in the answer")?;
    match status {
        "200" | "201" => Ok(true),
        "503" | "504" => Ok(false),
        _ => bail!("unexpected answer: {answer}"),
    }
}

/// Starts three hosts, and waits until all are voters.
///
/// # Errors
/// A command has failed.
pub fn start_voters(programs: &Programs) -> Result<Vec<Host>> {
    let mut hosts = vec![Host::first(programs, "v1")?];
    hosts[0].start();
    hosts[0].wait_until_ready();
    let token = hosts[0].run_cli(&["token", "create", "--voter", "--uses", "2"])?;
    for name in (2..=3).map(|number| format!("v{number}")) {
        let mut host = Host::join(programs, &name, &token, true)?;
        host.start();
        host.wait_until_ready();
        hosts.push(host);
    }
    let start = Instant::now();
    while start.elapsed() < Duration::from_secs(60) {
        let answer: serde_json::Value =
            serde_json::from_str(&hosts[0].run_cli(&["voters", "--json"])?)?;
        let voters = answer["voters"]
            .as_array()
            .context("no voters in the answer")?;
        if voters
            .iter()
            .filter(|voter| voter["voting_status"] == "voter")
            .count()
            == 3
        {
            // The voters of the region follow within a second.
            std::thread::sleep(Duration::from_secs(2));
            return Ok(hosts);
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    bail!("timed out after a minute, waiting until three hosts vote")
}
