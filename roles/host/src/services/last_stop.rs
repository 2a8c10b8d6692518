//! Tells an orderly restart of the daemon from a crash or a reboot. Only after the former are the
//! instances likely to have the same processes.
//!
//! The role empties a file when it starts, and writes its state to it when it stops.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::time::Duration;
use std::{fs, io};

use hivemind_sections::catalog::CheckKey;
use rustix::time::{ClockId, clock_gettime};
use serde::{Deserialize, Serialize};

use super::store::{StoredReport, log_unreadable, unix_time, write};
use crate::health_checks::{Reports, SavedChecks};

const FILE: &str = "host-last-stop.json";
const BOOT_ID: &str = "/proc/sys/kernel/random/boot_id";
/// After a longer stop, the results of probes are too old. A report has a TTL of its own.
const RESULT_TTL: Duration = Duration::from_mins(1);
/// How far the wall clock may drift from the uptime during a restart. A reboot moves the boot time
/// much further.
const BOOT_TIME_TOLERANCE: Duration = Duration::from_secs(2);

/// How the former process has ended.
pub(super) enum LastStop {
    /// There was none, or its version did not write the file.
    Unknown,
    /// It has crashed, or the machine may have rebooted.
    Crash,
    Orderly(Handover),
}

/// All that the host publishes, but has only in its memory.
pub(super) struct Handover {
    pub(super) checks: SavedChecks,
    /// Those in the store can be older, because a repeated report is not always saved.
    pub(super) reports: Reports,
    pub(super) reported_before_drain: BTreeSet<CheckKey>,
    pub(super) labels: Vec<String>,
}

#[derive(Serialize, Deserialize)]
struct Content {
    boot_id: Option<String>,
    /// See [`boot_time`]. Version 0.1.3 neither writes nor reads this.
    boot_time: Option<Duration>,
    /// The time since 1970.
    stopped_at: Duration,
    checks: SavedChecks,
    reports: Vec<(CheckKey, StoredReport)>,
    /// Version 0.1.3 neither writes nor reads this.
    #[serde(default)]
    reported_before_drain: BTreeSet<CheckKey>,
    labels: Vec<String>,
}

impl Content {
    fn is_from_boot(&self, id: Option<&str>, time: Duration) -> bool {
        match (&self.boot_id, id) {
            (Some(saved), Some(current)) => saved == current,
            // Without `/proc`, only the clocks tell. If the wall clock was set in between, that
            // counts as a reboot.
            _ => {
                // A device without a battery clock boots at the same date each time, so its clock
                // restarts too.
                let has_clock_restarted = unix_time() < self.stopped_at;
                !has_clock_restarted
                    && self
                        .boot_time
                        .is_some_and(|saved| saved.abs_diff(time) <= BOOT_TIME_TOLERANCE)
            }
        }
    }
}

/// When the machine booted, as the time since 1970.
fn boot_time() -> Duration {
    let uptime = Duration::try_from(clock_gettime(ClockId::Boottime)).unwrap_or_default();
    unix_time().saturating_sub(uptime)
}

fn boot_id() -> Option<String> {
    fs::read_to_string(BOOT_ID).ok().filter(|id| !id.is_empty())
}

/// Without a data directory, nothing is stored.
pub(super) struct LastStopFile(Option<PathBuf>);

impl LastStopFile {
    pub(super) fn new(folder: Option<&Path>) -> Self {
        LastStopFile(folder.map(|folder| folder.join(FILE)))
    }

    /// Reads the file. From now on, it says that this process has crashed.
    pub(super) async fn take(&self) -> LastStop {
        let last_stop = self.read();
        self.replace(b"{}".to_vec()).await;
        last_stop
    }

    fn read(&self) -> LastStop {
        let Some(path) = &self.0 else {
            return LastStop::Unknown;
        };
        let bytes = match fs::read(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return LastStop::Unknown,
            Err(error) => {
                log_unreadable(path, &error);
                return LastStop::Crash;
            }
            Ok(bytes) => bytes,
        };
        let Ok(mut content) = serde_json::from_slice::<Content>(&bytes) else {
            return LastStop::Crash;
        };
        if !content.is_from_boot(boot_id().as_deref(), boot_time()) {
            return LastStop::Crash;
        }
        if unix_time().abs_diff(content.stopped_at) > RESULT_TTL {
            content.checks.results.clear();
        }
        let reports = content
            .reports
            .into_iter()
            .map(|(key, report)| (key, report.into_report()))
            .collect();
        LastStop::Orderly(Handover {
            checks: content.checks,
            reports,
            reported_before_drain: content.reported_before_drain,
            labels: content.labels,
        })
    }

    pub(super) async fn save(
        &self,
        Handover {
            checks,
            reports,
            reported_before_drain,
            labels,
        }: Handover,
    ) {
        let reports = reports
            .into_iter()
            .map(|(key, report)| (key, StoredReport::new(&report)))
            .collect();
        let content = Content {
            boot_id: boot_id(),
            boot_time: Some(boot_time()),
            stopped_at: unix_time(),
            checks,
            reports,
            reported_before_drain,
            labels,
        };
        self.replace(
            serde_json::to_vec(&content).expect("the state consists of strings, numbers and lists"),
        )
        .await;
    }

    async fn replace(&self, bytes: Vec<u8>) {
        if let Some(path) = &self.0
            && let Err(error) = write(path.clone(), Some(bytes)).await
        {
            tracing::warn!(%error, "cannot save the state of the health checks");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_a_boot_id_the_clocks_tell_a_restart_from_a_reboot() {
        let booted = boot_time();
        let mut content = Content {
            boot_id: None,
            boot_time: Some(booted),
            stopped_at: unix_time(),
            checks: SavedChecks::default(),
            reports: Vec::new(),
            reported_before_drain: BTreeSet::new(),
            labels: Vec::new(),
        };
        assert!(content.is_from_boot(None, booted));
        assert!(!content.is_from_boot(None, booted + Duration::from_secs(30)));

        content.stopped_at += Duration::from_hours(1);
        assert!(!content.is_from_boot(None, booted));
    }
}
