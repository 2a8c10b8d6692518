//! The user and the systemd unit that the package or the archive installs.

use std::fs::{DirBuilder, File, OpenOptions};
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _, fchown};
use std::path::Path;
use std::process::{Command, Stdio};
use std::{io, thread};

use hivemind_client::internal::daemon_user_and_group;
use hivemind_daemon::settings_file::{DEFAULT_CONFIG, DEFAULT_DATA_DIR, SERVICE_SOCKET};
use rustix::fs::OFlags;
use rustix::process::{Gid, Uid};
use rustix::thread::{
    CapabilitySet, CapabilitySets, capabilities, set_capabilities, set_thread_groups,
    set_thread_res_gid, set_thread_res_uid,
};

use crate::error::CliError;
use crate::terminal::printer::Printer;

/// The user that runs the daemon.
const USER: &str = "hivemind";
/// The systemd unit of the daemon.
pub(crate) const UNIT: &str = "hivemind.service";
/// The directories where packages and administrators install units.
const UNIT_FOLDERS: [&str; 4] = [
    "/usr/local/lib/systemd/system",
    "/usr/lib/systemd/system",
    "/lib/systemd/system",
    "/etc/systemd/system",
];
/// This directory exists if systemd is running.
const SYSTEMD_RUNTIME_FOLDER: &str = "/run/systemd/system";

/// The command that starts the daemon without systemd, with the privileges of the unit.
const START_COMMAND: &str = "setpriv --reuid hivemind --regid hivemind --init-groups --bounding-set -all,+net_bind_service \
     --inh-caps -all,+net_bind_service --ambient-caps -all,+net_bind_service --no-new-privs hivemind-node";

/// The service that the package installed.
pub(crate) struct InstalledService {
    user: u32,
    group: u32,
    /// Whether systemd is running and has the unit.
    has_unit: bool,
}

impl InstalledService {
    /// Returns the service if it will run the new node: root creates it, both paths are the default
    /// ones, and the user exists.
    pub(crate) fn detect(config: &Path, data_dir: &Path) -> Option<Self> {
        let has_default_paths =
            config == Path::new(DEFAULT_CONFIG) && data_dir == Path::new(DEFAULT_DATA_DIR);
        if !has_default_paths || !rustix::process::geteuid().is_root() {
            return None;
        }
        let has_unit = Path::new(SYSTEMD_RUNTIME_FOLDER).exists()
            && UNIT_FOLDERS
                .iter()
                .any(|folder| Path::new(folder).join(UNIT).exists());
        if has_unit && daemon_user_and_group().is_none() {
            // An archive has no script that could create the user. If this fails, the CLI says how
            // to start the daemon.
            let _ = Command::new("systemd-sysusers")
                .arg("hivemind.conf")
                .stdin(Stdio::null())
                .output();
        }
        let (user, group) = daemon_user_and_group()?;
        Some(InstalledService {
            user,
            group,
            has_unit,
        })
    }

    /// The Unix socket that the group `hivemind` can open, if systemd creates the directory for it.
    pub(crate) fn socket_path(&self) -> Option<&'static str> {
        self.has_unit.then_some(SERVICE_SOCKET)
    }

    /// Runs `work` with the privileges of the service's user, on new threads. As root, writing into
    /// a directory of that user would follow symbolic links that the user created.
    pub(crate) fn run_as_user<T: Send>(
        &self,
        work: impl AsyncFnOnce() -> Result<T, CliError> + Send,
    ) -> Result<T, CliError> {
        let failed = |error: io::Error| {
            CliError::Refused(format!("cannot switch to the user {USER}: {error}"))
        };
        let work = || {
            self.drop_privileges().map_err(failed)?;
            // New threads inherit the privileges of this thread.
            let runtime = tokio::runtime::Builder::new_multi_thread()
                .worker_threads(2)
                .enable_all()
                .build()
                .map_err(failed)?;
            let result = runtime.block_on(work());
            hivemind_runtime::shut_down_promptly(runtime);
            result
        };
        thread::scope(|scope| scope.spawn(work).join())
            .unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    /// Gives this thread the privileges of the unit: those of the user, and the capability to bind
    /// ports below 1024.
    fn drop_privileges(&self) -> io::Result<()> {
        let user = Uid::from_raw(self.user);
        let group = Gid::from_raw(self.group);
        set_thread_groups(&[group])?;
        // Script checks inherit the real ids. The saved id of root keeps the permitted capabilities.
        set_thread_res_gid(Some(group), Some(group), None::<Gid>)?;
        set_thread_res_uid(Some(user), Some(user), None::<Uid>)?;
        let current = capabilities(None)?;
        set_capabilities(
            None,
            CapabilitySets {
                effective: current.permitted & CapabilitySet::NET_BIND_SERVICE,
                ..current
            },
        )?;
        Ok(())
    }

    /// Creates a directory that belongs to the service's user. An existing directory keeps its
    /// owner.
    pub(crate) fn create_folder(&self, path: &Path, mode: u32) -> io::Result<()> {
        match DirBuilder::new().mode(mode).create(path) {
            Ok(()) => {}
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => return Ok(()),
            Err(error) => return Err(error),
        }
        let only_a_folder = (OFlags::DIRECTORY | OFlags::NOFOLLOW).bits().cast_signed();
        self.change_owner(
            &OpenOptions::new()
                .read(true)
                .custom_flags(only_a_folder)
                .open(path)?,
        )
    }

    /// Gives the data directory to the service's user if it is empty and belongs to root, as a new
    /// file system does.
    pub(crate) fn take_new_volume(&self) -> Result<(), CliError> {
        let failed = |error| {
            CliError::Refused(format!(
                "cannot give {DEFAULT_DATA_DIR} to the user {USER}: {error}; change its owner"
            ))
        };
        // Root may have no access to a network file system. The service's user reports what it
        // cannot use.
        let Ok(folder) = File::open(DEFAULT_DATA_DIR) else {
            return Ok(());
        };
        let is_empty = hivemind_storage::content_names(Path::new(DEFAULT_DATA_DIR))
            .is_ok_and(|names| names.is_empty());
        if is_empty && folder.metadata().map_err(failed)?.uid() == 0 {
            self.change_owner(&folder).map_err(failed)?;
        }
        Ok(())
    }

    /// Gives a new file or directory to the service's user.
    pub(crate) fn change_owner(&self, file: &File) -> io::Result<()> {
        fchown(file, Some(self.user), Some(self.group))
    }

    /// Enables and starts the systemd unit. Without systemd, prints the command that starts the
    /// daemon, and returns false.
    pub(crate) fn start(&self, printer: &Printer) -> Result<bool, CliError> {
        if !self.has_unit {
            printer.note(&format!("start the daemon: {START_COMMAND}"));
            return Ok(false);
        }
        let output = Command::new("systemctl")
            .args(["enable", "--now", "--no-block", UNIT])
            .stdin(Stdio::null())
            .output();
        match output {
            Ok(output) if output.status.success() => {
                printer.note(&format!(
                    "started {UNIT}; see `systemctl status {UNIT}` and `journalctl -u {UNIT}`"
                ));
                Ok(true)
            }
            Ok(output) => Err(start_error(String::from_utf8_lossy(&output.stderr).trim())),
            Err(error) => Err(start_error(&error.to_string())),
        }
    }
}

fn start_error(reason: &str) -> CliError {
    CliError::Refused(format!(
        "created the node, but cannot start it: {reason}; try `systemctl enable --now {UNIT}`"
    ))
}
