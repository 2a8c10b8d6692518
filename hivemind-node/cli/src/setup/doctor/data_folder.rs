//! Checks the data directory: owner, content, free space and disk latency.

use std::fs;
use std::io::{self, Write as _};
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::time::Duration;

use hivemind_core::ids::NodeName;
use hivemind_daemon::DaemonError;
use hivemind_daemon::settings_file::NodeSettings;
use hivemind_runtime::enroll::has_certificate;
use hivemind_storage::LOCK_FILE;
use tokio::time::Instant;

use super::{CheckResult, fail, ok, warn};

/// The minimum free space in bytes without a warning.
const LOW_SPACE: u64 = 1 << 30;
/// The minimum free space in bytes for a node to run.
const MIN_SPACE: u64 = 64 << 20;
/// The maximum sync latency without a warning. The cluster waits for a voter's disk with each
/// commit.
const SLOW_SYNC: Duration = Duration::from_millis(50);
/// The number of latency measurements. The median counts.
const MEASUREMENTS: usize = 5;

/// The error says why the directory cannot be checked at all.
pub(super) fn check(settings: &NodeSettings) -> Result<Vec<CheckResult>, String> {
    let folder = &settings.data_dir;
    let shown = folder.display();
    let metadata = fs::metadata(folder).map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => {
            format!("{shown} does not exist; create it with `hivemind init` or `hivemind join`")
        }
        _ => format!("{shown}: {error}; run this command as the daemon's user or as root"),
    })?;
    if !metadata.is_dir() {
        return Err(format!("{shown} is not a directory; change data_dir"));
    }
    // The check of the disk would write to the directory.
    hivemind_storage::refuse_newer_data(folder).map_err(|error| error.to_string())?;
    let mut checks = vec![
        check_owner(folder, metadata.uid(), metadata.mode() & 0o777),
        check_identity(folder, &settings.name),
    ];
    checks.extend(check_disk(folder));
    Ok(checks)
}

/// Checks the free space and the latency of the disk with this directory.
pub(super) fn check_disk(folder: &Path) -> [CheckResult; 2] {
    [check_space(folder), sync_result(measure_sync(folder))]
}

fn check_owner(folder: &Path, owner: u32, mode: u32) -> CheckResult {
    let this_user = rustix::process::geteuid().as_raw();
    let message = format!(
        "{} belongs to user {owner}, mode {mode:03o}",
        folder.display()
    );
    // The daemon can use a volume of root through its group. Its files then show its user.
    let daemon_user = if owner == 0 {
        fs::metadata(folder.join(LOCK_FILE)).map_or(owner, |lock| lock.uid())
    } else {
        owner
    };
    if this_user != daemon_user && this_user != 0 {
        warn(
            "data",
            format!(
                "{message}, but you are user {this_user}: run this command as the daemon's user or as root"
            ),
        )
    } else if daemon_user != owner && mode & 0o002 != 0 {
        warn(
            "data",
            format!(
                "{message}: all users can replace the node's files; give it to the daemon's group, and run chmod 770"
            ),
        )
    } else if daemon_user == owner && mode & 0o077 != 0 {
        warn(
            "data",
            format!(
                "{message}: other users can read the node's key; run chmod 700, or start the daemon, which does it"
            ),
        )
    } else {
        ok("data", message)
    }
}

fn check_identity(folder: &Path, name: &NodeName) -> CheckResult {
    match hivemind_storage::read_identity(folder) {
        Ok(Some((Some(identity), _))) if identity.name != *name => {
            let message = format!(
                "the data belongs to {}, but the settings are for {name}; restore the name in the settings",
                identity.name
            );
            fail("identity", message)
        }
        Ok(Some((Some(identity), _))) => {
            let voter = if identity.was_voter() { ", voter" } else { "" };
            ok(
                "identity",
                format!(
                    "{}, member {} of cluster {}{voter}",
                    identity.name, identity.node, identity.cluster
                ),
            )
        }
        Ok(Some((None, _))) if !has_certificate(folder) => {
            fail("identity", DaemonError::NotJoined.to_string())
        }
        Ok(Some((None, _))) => ok(
            "identity",
            "admitted; it becomes a member when the daemon starts",
        ),
        Ok(None) => fail(
            "identity",
            "the directory has no node data; create a node with `hivemind init` or `hivemind join`",
        ),
        Err(error) => fail("identity", error.to_string()),
    }
}

fn check_space(folder: &Path) -> CheckResult {
    match rustix::fs::statvfs(folder) {
        Ok(statistics) => {
            let free = statistics.f_bavail.saturating_mul(statistics.f_frsize);
            let message = format!("{} MiB free", free >> 20);
            match free {
                ..MIN_SPACE => fail(
                    "space",
                    format!("{message}: free some space; a node stops when its disk is full"),
                ),
                MIN_SPACE..LOW_SPACE => warn("space", format!("{message}: free some space soon")),
                LOW_SPACE.. => ok("space", message),
            }
        }
        Err(error) => warn("space", format!("cannot determine the free space: {error}")),
    }
}

/// The check result for a measured latency. An error fails the check, except if only this user
/// cannot write.
fn sync_result(latency: io::Result<Duration>) -> CheckResult {
    match latency {
        Ok(latency) if latency > SLOW_SYNC => warn(
            "disk",
            format!(
                "a sync takes {latency:.1?}: a voter with this disk slows the cluster down; use a faster disk, or do not make it a voter"
            ),
        ),
        Ok(latency) => ok("disk", format!("a sync takes {latency:.1?}")),
        Err(error) => match error.kind() {
            io::ErrorKind::ReadOnlyFilesystem => fail(
                "disk",
                format!(
                    "{error}: find the reason, for example with `dmesg`, and mount the disk for writing"
                ),
            ),
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => fail(
                "disk",
                format!("{error}: free some space; a node stops when its disk is full"),
            ),
            io::ErrorKind::PermissionDenied => warn(
                "disk",
                format!(
                    "cannot measure the disk: {error}; run this command as the daemon's user or as root"
                ),
            ),
            _ => fail("disk", format!("cannot write to the disk: {error}")),
        },
    }
}

/// Measures how long it takes to write 4 KiB durably.
fn measure_sync(folder: &Path) -> io::Result<Duration> {
    let mut file = tempfile::tempfile_in(folder)?;
    let mut measure_once = || {
        let start = Instant::now();
        file.write_all(&[0; 4096])
            .and_then(|()| file.sync_data())
            .map(|()| start.elapsed())
    };
    let mut latencies = (0..MEASUREMENTS)
        .map(|_| measure_once())
        .collect::<io::Result<Vec<Duration>>>()?;
    latencies.sort_unstable();
    Ok(latencies[MEASUREMENTS / 2])
}

#[cfg(test)]
mod tests {
    use super::super::CheckStatus;
    use super::*;

    #[test]
    fn a_disk_that_cannot_be_written_fails() {
        let status = |errno: rustix::io::Errno| sync_result(Err(io::Error::from(errno))).status;
        for errno in [
            rustix::io::Errno::ROFS,
            rustix::io::Errno::NOSPC,
            rustix::io::Errno::DQUOT,
            rustix::io::Errno::IO,
        ] {
            assert_eq!(status(errno), CheckStatus::Fail, "{errno}");
        }
        assert_eq!(
            status(rustix::io::Errno::ACCESS),
            CheckStatus::Warn,
            "only this user cannot write"
        );
        assert_eq!(sync_result(Ok(SLOW_SYNC * 2)).status, CheckStatus::Warn);
        assert_eq!(sync_result(Ok(SLOW_SYNC)).status, CheckStatus::Ok);
    }
}
