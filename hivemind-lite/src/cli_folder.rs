//! The directory through which the CLI `hivemind` reaches this process. Only this user can open it,
//! and it is removed at the end.
//!
//! ```text
//! lock           locked while the process runs, and contains its id
//! hivemind.sock  the HTTP API of the first voter, with all permissions
//! signing-key    the key that all nodes obey
//! syslog.sock    receives syslog messages
//! bin/hivemind   a link to this binary, for commands at the prompt
//! voter1.d/      the host files of the first voter
//! hosts.d/       the host files of `--demo`
//! ```

use std::fs::{self, OpenOptions};
use std::io::{self, Write as _};
use std::os::unix::fs::{OpenOptionsExt as _, symlink};
use std::os::unix::net::SocketAddr;
use std::path::PathBuf;

use hivemind_cli::lite::{SIGNING_KEY_FILE, SOCKET_FILE, VARIABLE, is_private, user_folder};
use hivemind_runtime::runs::{Commands, SigningKey};
use tokio::process::Command;

use crate::data_folder::{DataFolder, create_private_folder};

pub(crate) struct CliFolder {
    pub(crate) folder: DataFolder,
    /// What the nodes may run.
    commands: Commands,
}

impl CliFolder {
    /// The error says what is wrong, and what to do.
    pub(crate) fn create() -> Result<Self, String> {
        let create =
            |parent: PathBuf| {
                create_private_folder(&parent)?;
                if !is_private(&parent) {
                    return Err(io::Error::other("other users can open it"));
                }
                CliFolder::fill(DataFolder::temporary_in(&parent).map_err(|error| {
                    io::Error::other(error.to_string().replace("--data-dir: ", ""))
                })?)
            };
        create(user_folder()).map_err(|error| {
            format!(
                "cannot use {}: {error}; set XDG_RUNTIME_DIR to a short path that only you can open",
                user_folder().display()
            )
        })
    }

    fn fill(folder: DataFolder) -> io::Result<Self> {
        // The rule below would also allow reboots.
        hivemind_runtime::forbid_reboots();
        let key = SigningKey::generate();
        let mut commands = Commands::default();
        commands.allow.push(
            format!("*={}", key.public())
                .parse()
                .map_err(io::Error::other)?,
        );
        let tool = CliFolder { folder, commands };
        SocketAddr::from_pathname(tool.socket())?;
        let mut file = OpenOptions::new()
            .write(true)
            .create_new(true)
            .mode(0o600)
            .open(tool.path(SIGNING_KEY_FILE))?;
        writeln!(file, "{}", key.to_secret_text())?;
        [tool.path("bin"), tool.voter_files(), tool.demo_files()]
            .iter()
            .try_for_each(fs::create_dir)?;
        // This link also works after the binary was replaced on disk.
        symlink(
            format!("/proc/{}/exe", fs::read_link("/proc/self")?.display()),
            tool.path("bin/hivemind"),
        )?;
        Ok(tool)
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(crate) fn socket(&self) -> PathBuf {
        self.path(SOCKET_FILE)
    }

    pub(crate) fn syslog_socket(&self) -> PathBuf {
        self.path("syslog.sock")
    }

    pub(crate) fn voter_files(&self) -> PathBuf {
        self.path("voter1.d")
    }

    pub(crate) fn demo_files(&self) -> PathBuf {
        self.path("hosts.d")
    }

    pub(crate) fn commands(&self) -> Commands {
        self.commands.clone()
    }

    /// A shell in which `hivemind` is the CLI, and talks to this process.
    pub(crate) fn shell(&self, script: &str) -> Command {
        let mut search_path = self.path("bin").into_os_string();
        search_path.push(":");
        search_path.push(std::env::var_os("PATH").unwrap_or_else(|| "/usr/bin:/bin".into()));
        let mut shell = Command::new("/bin/sh");
        shell
            .args(["-c", script])
            .env("PATH", search_path)
            .env(VARIABLE, self.folder.path())
            .kill_on_drop(true);
        shell
    }
}
