//! Reboots this machine, and remembers the turn across the boot.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hivemind_base::atomic_file;
use hivemind_base::process::{DEFAULT_PATH, Process, ProcessEnd};
use nix::unistd::Uid;
use serde::{Deserialize, Serialize};
use tokio::task::spawn_blocking;

use crate::boot_id::current_boot;

/// The file with the [`BootRecord`] of the last reboot, beside the journal.
const FILE: &str = "reboot-1";
/// This directory exists if systemd has booted the machine; see sd_booted(3).
const SYSTEMD: &str = "/run/systemd/system";
const SYSTEMCTL_TIMEOUT: Duration = Duration::from_mins(2);

static IS_FORBIDDEN: AtomicBool = AtomicBool::new(false);
const FORBIDDEN: &str =
    "hivemind-lite never reboots your machine; use `kill` and `start` at its prompt";

/// Makes all nodes of this process reject reboots, whatever their keys allow. The hosts of
/// `hivemind-lite` share the user's machine.
pub fn forbid_reboots() {
    IS_FORBIDDEN.store(true, Ordering::SeqCst);
}

/// What a turn must know after the boot. It is saved when the command has succeeded.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(in crate::runs) struct BootRecord {
    pub(super) nonce: u128,
    /// A hash of the boot id before the reboot.
    pub(super) boot: u64,
    /// The services that must return.
    pub(super) services: BTreeSet<String>,
}

/// The machine of a turn. Tests replace it. All errors are for people.
pub(in crate::runs) trait Boot: Sync {
    /// A hash of the current boot id.
    fn id(&self) -> u64;

    /// The last record that was saved.
    fn load(&self) -> Result<Option<BootRecord>, String>;

    /// Returns when the record is durable.
    fn save(&self, record: BootRecord) -> impl Future<Output = Result<(), String>> + Send;

    /// Begins an orderly shutdown.
    fn reboot(&self) -> impl Future<Output = Result<(), String>> + Send;
}

pub(in crate::runs) struct Systemd {
    boot: u64,
    file: PathBuf,
    systemctl: PathBuf,
}

impl Systemd {
    /// Fails if this process could not reboot the machine, or could not tell that it has.
    pub(in crate::runs) fn find(directory: &Path) -> Result<Self, String> {
        if IS_FORBIDDEN.load(Ordering::SeqCst) {
            return Err(FORBIDDEN.to_owned());
        }
        if !Uid::effective().is_root() {
            return Err(
                "commands do not run as root on this host, so they cannot reboot it; move \
                        `allow` to /etc/hivemind-commands.toml, and enable hivemind-commands.socket"
                    .to_owned(),
            );
        }
        let no_systemd = "this host does not run systemd; drain it, and reboot it by hand";
        if !Path::new(SYSTEMD).is_dir() {
            return Err(no_systemd.to_owned());
        }
        let mut paths = DEFAULT_PATH
            .split(':')
            .map(|path| Path::new(path).join("systemctl"));
        Ok(Systemd {
            boot: current_boot().ok_or(
                "this host cannot confirm a reboot, because \
                                        /proc/sys/kernel/random/boot_id is unreadable",
            )?,
            file: directory.join(FILE),
            systemctl: paths.find(|path| path.is_file()).ok_or(no_systemd)?,
        })
    }
}

impl Boot for Systemd {
    fn id(&self) -> u64 {
        self.boot
    }

    fn load(&self) -> Result<Option<BootRecord>, String> {
        let read = || -> std::io::Result<Option<BootRecord>> {
            match atomic_file::read(&self.file)? {
                Some(json) => Ok(Some(serde_json::from_slice(&json)?)),
                None => Ok(None),
            }
        };
        read().map_err(|error| format!("cannot read {}: {error}", self.file.display()))
    }

    async fn save(&self, record: BootRecord) -> Result<(), String> {
        let json = serde_json::to_vec(&record).expect("texts and numbers are valid JSON");
        let file = self.file.clone();
        spawn_blocking(move || atomic_file::replace(&file, &json))
            .await
            .map_err(|error| error.to_string())?
            .map_err(|error| format!("cannot write {}: {error}", self.file.display()))
    }

    async fn reboot(&self) -> Result<(), String> {
        let mut process = Process::new([&self.systemctl]);
        process.arguments = vec!["reboot".into()];
        process.deadline = SYSTEMCTL_TIMEOUT;
        let output = process.run().await.map_err(|error| error.to_string())?;
        match output.end {
            ProcessEnd::Exited(1..) => Err(format!(
                "`systemctl reboot` failed: {}",
                String::from_utf8_lossy(&output.stderr).trim()
            )),
            // The shutdown may kill the process.
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_that_forbids_reboots_has_no_machine_to_reboot() {
        forbid_reboots();
        let error = Systemd::find(Path::new("unused")).err();
        assert_eq!(error.as_deref(), Some(FORBIDDEN));
    }

    #[test]
    fn the_encoding_of_a_boot_record_is_as_released() {
        // The command of a reboot may upgrade hivemind.
        let json = r#"{"nonce":18446744073709551616,"boot":7,"services":["web"]}"#;
        let record: BootRecord = serde_json::from_str(json).unwrap();
        hivemind_types::testing::Format::new("boot-record", 1_u8)
            .with_bytes("record", serde_json::to_vec(&record).unwrap())
            .assert_unchanged();
        assert_eq!(record.nonce, 1 << 64);
    }
}
