//! What a node measures for its metrics: the latencies of commits and syncs, and the free space on
//! its disk.

use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::Instant;

/// A disk is slow if [`SLOW_SYNCS`] syncs in a row take this long.
pub(crate) const SLOW_SYNC: Duration = Duration::from_secs(1);
/// A pause of the process prolongs only one sync of each of the two logs.
const SLOW_SYNCS: u32 = 3;
/// Without a further sync, the disk counts as slow for this time.
const SLOW_DISK_TTL: Duration = Duration::from_secs(60);

/// The upper bounds of the buckets, in microseconds. One more bucket has all longer times.
const BOUNDS: [u64; 15] = [
    250, 500, 1_000, 2_500, 5_000, 10_000, 25_000, 50_000, 100_000, 250_000, 500_000, 1_000_000,
    2_500_000, 5_000_000, 10_000_000,
];

/// Counts durations in fixed buckets. Recording one takes two atomic additions.
#[derive(Debug, Default)]
pub struct Histogram {
    counts: [AtomicU64; BOUNDS.len() + 1],
    sum_micros: AtomicU64,
}

impl Histogram {
    /// Counts one duration.
    pub fn record(&self, duration: Duration) {
        let micros = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        let bucket = BOUNDS.partition_point(|bound| *bound < micros);
        self.counts[bucket].fetch_add(1, Ordering::Relaxed);
        self.sum_micros.fetch_add(micros, Ordering::Relaxed);
    }

    /// The inclusive upper bound of each bucket, and the number of durations in that bucket alone.
    /// The last one has no bound.
    pub fn buckets(&self) -> impl Iterator<Item = (Option<Duration>, u64)> {
        let bounds = BOUNDS
            .into_iter()
            .map(Duration::from_micros)
            .map(Some)
            .chain([None]);
        bounds.zip(
            self.counts
                .iter()
                .map(|count| count.load(Ordering::Relaxed)),
        )
    }

    /// The sum of all durations.
    pub fn sum(&self) -> Duration {
        Duration::from_micros(self.sum_micros.load(Ordering::Relaxed))
    }
}

/// One latency for each of the two Raft logs of a node.
#[derive(Debug, Default)]
pub struct LogLatencies {
    /// The control plane.
    pub control: Histogram,
    /// All regions together.
    pub regions: Histogram,
}

/// The file system with the data directory.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct DiskSpace {
    /// The space that the node's user can still fill.
    pub free_bytes: u64,
    /// The whole size.
    pub size_bytes: u64,
}

/// The measurements since the start of a node.
#[derive(Debug, Default)]
pub struct Measurements {
    /// The time from a proposal through this node to its outcome.
    pub commits: LogLatencies,
    /// The time to write a batch and make it durable.
    pub syncs: LogLatencies,
    disk: Mutex<Option<DiskSpace>>,
    /// The number of the last syncs that were all slow, and the end of the last one.
    slow_syncs: Mutex<Option<SlowSyncs>>,
}

#[derive(Clone, Copy, Debug)]
struct SlowSyncs {
    count: u32,
    last: Instant,
}

impl Measurements {
    /// The free space a few seconds ago. `None` if the node has no data directory.
    pub fn disk(&self) -> Option<DiskSpace> {
        *self.disk.lock()
    }

    pub(crate) fn note_sync(&self, duration: Duration) {
        let mut slow = self.slow_syncs.lock();
        *slow = (duration >= SLOW_SYNC).then(|| SlowSyncs {
            count: slow.map_or(0, |slow| slow.count).saturating_add(1),
            last: Instant::now(),
        });
    }

    /// Whether each of the recent syncs has taken [`SLOW_SYNC`] or more.
    pub(crate) fn is_disk_slow(&self) -> bool {
        let slow = self.slow_syncs.lock();
        slow.is_some_and(|slow| slow.count >= SLOW_SYNCS && slow.last.elapsed() < SLOW_DISK_TTL)
    }

    pub(crate) fn set_disk(&self, space: DiskSpace) {
        *self.disk.lock() = Some(space);
    }
}
