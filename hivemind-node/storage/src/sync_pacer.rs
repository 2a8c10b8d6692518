//! Syncs a large file in chunks while a job writes it, because the sync of a Raft log may have to
//! wait for all unwritten data of the disk.
//!
//! Small chunks keep that wait short, but each costs a sync. So a disk whose syncs are slow anyway
//! gets larger ones.

use std::fs::File;
use std::io;
use std::time::{Duration, Instant};

/// A chunk has this many bytes for each millisecond that the fastest sync has taken.
pub(super) const MIN_CHUNK_BYTES: usize = 256 << 10;
const MAX_CHUNK_BYTES: usize = 4 << 20;

/// Decides when one file is synced.
#[derive(Default)]
pub(super) struct SyncPacer {
    unsynced_bytes: usize,
    fastest_sync: Option<Duration>,
}

impl SyncPacer {
    pub(super) fn note_write(&mut self, bytes: usize) {
        self.unsynced_bytes += bytes;
    }

    /// Syncs the file if a chunk is complete.
    #[expect(
        clippy::disallowed_methods,
        reason = "it measures the real disk, and no result depends on it"
    )]
    pub(super) fn pace(&mut self, file: &File) -> io::Result<()> {
        if self.is_due() {
            let start = Instant::now();
            file.sync_data()?;
            self.note_sync(start.elapsed());
        }
        Ok(())
    }

    fn is_due(&self) -> bool {
        let milliseconds = self.fastest_sync.unwrap_or_default().as_millis() as usize;
        self.unsynced_bytes
            >= MIN_CHUNK_BYTES
                .saturating_mul(milliseconds)
                .clamp(MIN_CHUNK_BYTES, MAX_CHUNK_BYTES)
    }

    fn note_sync(&mut self, duration: Duration) {
        self.unsynced_bytes = 0;
        self.fastest_sync = Some(
            self.fastest_sync
                .map_or(duration, |fastest| fastest.min(duration)),
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fastest_sync_decides_the_size_of_a_piece() {
        let mut pacer = SyncPacer::default();
        for (milliseconds, kibibytes) in [(100, 4096), (8, 2048), (0, 256), (100, 256)] {
            pacer.note_sync(Duration::from_millis(milliseconds));
            pacer.note_write((kibibytes << 10) - 1);
            assert!(!pacer.is_due());
            pacer.note_write(1);
            assert!(pacer.is_due());
        }
    }
}
