//! Reports a failed run of `hivemind-backup.service` as a problem of this host.
//!
//! The unit leaves a marker file after a failure, and deletes it after a success. Unlike a request
//! from the CLI, that also works if the CLI is killed or the daemon is down. Unlike systemd's state
//! of the unit, it survives a reboot.

use std::convert::Infallible;
use std::future::pending;
use std::time::Duration;

use hivemind_core::Symptom;
use hivemind_core::problem::ProblemKind;
use hivemind_runtime::NodeHandle;
use tokio::time::sleep;

use crate::ServiceNotifier;

const MARKER: &str = "/var/lib/hivemind-backup.failed";
const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Keeps the problem up to date. The timer backs up only the daemon that systemd runs.
pub(crate) async fn report_failures(node: &NodeHandle, notifier: &ServiceNotifier) -> Infallible {
    if !notifier.has_service_manager() {
        return pending().await;
    }
    loop {
        match tokio::fs::try_exists(MARKER).await {
            Ok(has_failed) => {
                node.report_symptoms("backup timer", Vec::from_iter(has_failed.then(symptom)));
            }
            Err(error) => tracing::debug!(%error, "cannot check for {MARKER}"),
        }
        sleep(POLL_INTERVAL).await;
    }
}

fn symptom() -> Symptom {
    let message = format!(
        "the last scheduled backup failed; see `journalctl -u hivemind-backup`, and retry with \
         `systemctl start hivemind-backup`. If you have disabled the timer, delete {MARKER}"
    );
    Symptom::new(ProblemKind::Storage, "backup", message)
}
