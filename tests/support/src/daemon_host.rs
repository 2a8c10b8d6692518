//! Hosts on loopback that own their daemon, and can switch between the binaries of two versions.
//! The upgrade test and the benchmarks use them.
//!
//! A command that fails returns an error here, because the upgrade test expects some to fail.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::host;
use crate::paths::programs_folder;
use crate::process::Process;
use crate::time_limit::TimedCommand as _;

/// The directory with the daemon and the CLI.
#[derive(Clone, Debug)]
pub struct Programs(PathBuf);

impl Programs {
    /// Finds the binaries that were built with the same profile as this one. `HIVEMIND_PROGRAMS`
    /// can name another directory.
    ///
    /// # Errors
    /// They were not built.
    pub fn find() -> Result<Self> {
        if let Some(folder) = std::env::var_os("HIVEMIND_PROGRAMS") {
            return Programs::in_folder(&std::path::absolute(folder)?);
        }
        Programs::in_folder(&programs_folder())
            .context("first build the package hivemind-node with the same profile")
    }

    /// The binaries in a directory, for example those of another version.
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

/// A host with its directory, settings and daemon. Dropping it kills the daemon.
#[derive(Debug)]
pub struct Host {
    daemon: Option<Process>,
    host: host::Host,
}

impl std::ops::Deref for Host {
    type Target = host::Host;

    fn deref(&self) -> &host::Host {
        &self.host
    }
}

impl Host {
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
        };
        host.install(programs);
        let listen = free_address().to_string();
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

    /// Uses other binaries from now on. A running daemon is not restarted.
    pub fn install(&mut self, programs: &Programs) {
        self.host.programs.clone_from(&programs.0);
    }

    /// Runs `hivemind` with this host's settings, and returns its output.
    ///
    /// # Errors
    /// The exit status is not 0.
    pub fn run_cli(&self, arguments: &[&str]) -> Result<String> {
        let output = self.hivemind_command().args(arguments).timed_output()?;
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

    /// Returns the path of the daemon's local socket.
    pub fn socket(&self) -> PathBuf {
        self.path("data/hivemind.sock")
    }

    /// Returns the process id of the daemon.
    ///
    /// # Errors
    /// The daemon does not run.
    pub fn pid(&self) -> Result<u32> {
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
