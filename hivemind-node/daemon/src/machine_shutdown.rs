//! Tells the shutdown of the machine from a stop of the daemon alone. Both send SIGTERM.

use std::path::Path;
use std::process::Command;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::time::timeout;

/// This directory exists if the machine runs systemd (`sd_booted(3)`).
const SYSTEMD_FOLDER: &str = "/run/systemd/system";
/// systemd creates this file early in a shutdown (`systemd-user-sessions(8)`).
const NO_LOGIN_FILE: &str = "/run/nologin";
const ANSWER_TIMEOUT: Duration = Duration::from_secs(1);

/// False if that is unknown, as on a machine without systemd.
pub(super) async fn is_in_progress() -> bool {
    if !Path::new(SYSTEMD_FOLDER).exists() {
        return false;
    }
    match system_state().await {
        Some(state) if !matches!(state.trim_ascii(), b"" | b"unknown") => {
            state.trim_ascii() == b"stopping"
        }
        // `systemctl` needs D-Bus, which may have stopped already.
        _ => Path::new(NO_LOGIN_FILE).exists(),
    }
}

async fn system_state() -> Option<Vec<u8>> {
    let (answer, answered) = oneshot::channel();
    let ask = move || {
        drop(
            answer.send(
                Command::new("systemctl")
                    .arg("is-system-running")
                    .env_remove("NOTIFY_SOCKET")
                    .output(),
            ),
        )
    };
    // Not supervised: it runs once, and must not delay the end of the process.
    std::thread::Builder::new().spawn(ask).ok()?;
    let result = match timeout(ANSWER_TIMEOUT, answered).await {
        Ok(received) => received.ok()?,
        Err(elapsed) => Err(elapsed.into()),
    };
    let output = result
        .inspect_err(|error| tracing::debug!(%error, "cannot run `systemctl is-system-running`"))
        .ok()?;
    Some(output.stdout)
}
