//! When the last complete backup was saved, as far as this voter knows. Voters tell each other
//! while they are scraped.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use hivemind_core::time::Timestamp;
use parking_lot::Mutex;
use tokio::task::spawn_blocking;

/// The name of the file in the data directory. The number is the version of its format.
const FILE: &str = "last-backup-1";
/// The time may be this far in the future, in milliseconds. One from a clock that is further ahead
/// would hide that backups have stopped.
const CLOCK_TOLERANCE_MS: u64 = 60_000;

#[derive(Debug, Default)]
pub(crate) struct LastBackup {
    /// Milliseconds since 1970, or 0.
    time: AtomicU64,
    /// The lock keeps two writers apart.
    file: Mutex<Option<PathBuf>>,
}

impl LastBackup {
    /// Continues with the file in this data directory. A damaged one counts as no backup.
    pub(crate) fn open(folder: &Path) -> Self {
        let path = folder.join(FILE);
        let time = std::fs::read_to_string(&path)
            .inspect_err(|error| {
                if error.kind() != std::io::ErrorKind::NotFound {
                    tracing::debug!(%error, "cannot read the time of the last backup");
                }
            })
            .ok()
            .and_then(|text| text.trim().parse().ok());
        LastBackup {
            time: AtomicU64::new(time.unwrap_or(0)),
            file: Mutex::new(Some(path)),
        }
    }

    pub(crate) fn get(&self, now: Timestamp) -> Option<Timestamp> {
        plausible(Timestamp(self.time.load(Ordering::Relaxed)), now)
    }

    /// Keeps `time` if it is later than the known one. After an error, it is only in memory.
    pub(crate) async fn advance(
        self: &Arc<Self>,
        time: Timestamp,
        now: Timestamp,
    ) -> io::Result<()> {
        if plausible(time, now) <= self.get(now) {
            return Ok(());
        }
        self.time.store(time.0, Ordering::Relaxed);
        let shared = Arc::clone(self);
        spawn_blocking(move || shared.save()).await?
    }

    fn save(&self) -> io::Result<()> {
        let file = self.file.lock();
        let Some(path) = &*file else { return Ok(()) };
        hivemind_base::atomic_file::replace(
            path,
            format!("{}\n", self.time.load(Ordering::Relaxed)).as_bytes(),
        )
    }
}

fn plausible(time: Timestamp, now: Timestamp) -> Option<Timestamp> {
    (1..=now.0.saturating_add(CLOCK_TOLERANCE_MS))
        .contains(&time.0)
        .then_some(time)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_latest_time_stays_unless_it_is_in_the_future() {
        let folder = tempfile::tempdir().unwrap();
        let now = Timestamp(1_000_000);
        let last = Arc::new(LastBackup::open(folder.path()));
        assert_eq!(last.get(now), None);
        for time in [900_000, 800_000, 2_000_000] {
            last.advance(Timestamp(time), now).await.unwrap();
        }
        assert_eq!(
            LastBackup::open(folder.path()).get(now),
            Some(Timestamp(900_000))
        );
        assert_eq!(last.get(Timestamp(1)), None, "the own clock was ahead");
    }
}
