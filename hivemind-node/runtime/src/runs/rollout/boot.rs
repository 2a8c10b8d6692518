//! Reboots this machine.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use hivemind_base::atomic_file;
use hivemind_base::process::{DEFAULT_PATH, Process, ProcessEnd};
use nix::unistd::Uid;
use serde::{Deserialize, Serialize};

use super::turn::{Options, Turn};
use crate::boot_id::current_boot;

/// The file with the [`BootRecord`] of version 0.1.5, beside the journal.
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

/// What version 0.1.5 has saved when the command of a reboot had succeeded.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct BootRecord {
    nonce: u128,
    /// A hash of the boot id before the reboot.
    boot: u64,
    /// The services that must return.
    services: BTreeSet<String>,
}

/// The turn of a reboot whose command has upgraded hivemind.
pub(super) fn former_reboot(directory: &Path, options: Options) -> Option<Turn> {
    let json = atomic_file::read(&directory.join(FILE)).ok()??;
    let record: BootRecord = serde_json::from_slice(&json).ok()?;
    (options.reboots && record.nonce == options.nonce)
        .then(|| Turn::shutting_down(options, record.boot, record.services))
}

/// All errors are for people.
pub(in crate::runs) struct Systemd {
    systemctl: PathBuf,
}

impl Systemd {
    /// Fails if this process could not reboot the machine, or could not tell that it has.
    pub(in crate::runs) fn find() -> Result<Self, String> {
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
        current_boot().ok_or(
            "this host cannot confirm a reboot, because /proc/sys/kernel/random/boot_id is unreadable",
        )?;
        Ok(Systemd {
            systemctl: paths.find(|path| path.is_file()).ok_or(no_systemd)?,
        })
    }

    /// Begins an orderly shutdown.
    pub(in crate::runs) async fn reboot(&self) -> Result<(), String> {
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
        let error = Systemd::find().err();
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
