//! One budget for the disk of a data directory. A writer whose files can grow asks it before each
//! write.
//!
//! Each writer has a rank, and each rank a *floor*: the free space that it must leave. So the
//! writers stop in a fixed order, and none takes the space of a more important one. Small files
//! such as the identity do not ask; the lowest floor is for them.
//!
//! The budget measures the disk for each request, because other programs write there too. Two
//! writes at the same moment can together pass a floor, by the size of one of them.

use std::io;
use std::path::Path;
use std::sync::Arc;

use hivemind_core::settings::RegionSettings;
use hivemind_core::storage::DISK_RESERVE;
use parking_lot::Mutex;

/// The upper limits of the lowest floor, of the highest floor on a node without regions, and of the
/// allowance. In bytes.
const MAX_START_BYTES: u64 = 16 << 20;
const MAX_HOST_BYTES: u64 = 64 << 20;
const MAX_ALLOWANCE: u64 = 1 << 20;

/// What writes to the data directory, and can grow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiskUse {
    /// Events that applications queue.
    Queue,
    /// The outboxes of syslog messages.
    Syslog,
    /// The output of commands.
    RunOutput,
    /// The files that runs send.
    RunFiles,
    /// The file that the next start can delete.
    StartReserve,
    /// Queued events, while another caller has used up the queue.
    QueueReserve,
    /// Why queued events were refused.
    RefusalReasons,
    /// What a queue writes to get past its oldest events: it sets refused ones aside, and remembers
    /// delivered requests.
    QueueProgress,
    /// The caches of tables.
    TableCopies,
    /// The Raft logs and snapshots of regions.
    RegionLogs,
    /// The files of regions: new records, merges, repairs and transfers.
    RecordFiles,
    /// The last view.
    Cache,
    /// The journal of the timeline.
    Timeline,
}

/// In the order in which the writers stop.
#[derive(Clone, Copy)]
enum Rank {
    Bulk,
    Preferred,
    Essential,
}

impl DiskUse {
    fn rank(self) -> Rank {
        match self {
            Self::Queue | Self::Syslog | Self::RunOutput | Self::RunFiles | Self::StartReserve => {
                Rank::Bulk
            }
            Self::QueueReserve | Self::RefusalReasons | Self::TableCopies | Self::Timeline => {
                Rank::Preferred
            }
            Self::RegionLogs | Self::RecordFiles | Self::Cache | Self::QueueProgress => {
                Rank::Essential
            }
        }
    }
}

/// The state of a disk, in bytes.
#[derive(Clone, Copy, Debug)]
pub struct Space {
    /// The size of the file system. 0 if it has no limit.
    pub size: u64,
    /// What any user can write.
    pub free: u64,
    /// What this process can write. A file system may keep some space for root.
    pub usable: u64,
}

impl Space {
    pub(super) fn of(path: &Path) -> io::Result<Self> {
        let disk = rustix::fs::statvfs(path)?;
        let bytes = |blocks: u64| blocks.saturating_mul(disk.f_frsize);
        let usable = if rustix::process::geteuid().is_root() {
            disk.f_bfree
        } else {
            disk.f_bavail
        };
        Ok(Space {
            size: bytes(disk.f_blocks),
            free: bytes(disk.f_bavail),
            usable: bytes(usable),
        })
    }

    /// See [`DiskBudget::allowance`].
    fn allowance(self) -> u64 {
        (self.size / 256).min(MAX_ALLOWANCE)
    }
}

/// What the floors depend on, besides the disk.
#[derive(Clone, Copy, Debug, Default)]
struct Floors {
    min_free_bytes: u64,
    has_regions: bool,
}

impl Floors {
    fn of_keys(self, space: Space) -> u64 {
        self.min_free_bytes.min(space.size / 20)
    }

    fn lowest(self, space: Space) -> u64 {
        (self.of_keys(space) / 4).min(MAX_START_BYTES)
    }

    /// The bytes above the floor of a rank.
    fn available(self, rank: Rank, space: Space) -> u64 {
        let (available, most_kept) = match self.has_regions {
            true => (space.free.saturating_sub(self.of_keys(space)), DISK_RESERVE),
            false => (space.usable, MAX_HOST_BYTES),
        };
        let kept = (space.size / 8).min(most_kept);
        match rank {
            Rank::Bulk => available.saturating_sub(kept),
            Rank::Preferred => available.saturating_sub(kept / 2),
            // Far enough below the floor of keys for their deletion.
            Rank::Essential => space.usable.saturating_sub(self.lowest(space)),
        }
    }
}

#[derive(Clone, Debug, Default)]
enum Disk {
    #[default]
    Unlimited,
    Of(Arc<Path>),
    Simulated(Space),
}

#[derive(Clone, Debug, Default)]
struct State {
    disk: Disk,
    floors: Floors,
}

/// Shares the free space of a disk among its writers. Clones are the same. The default has no
/// limit.
#[derive(Clone, Debug, Default)]
pub struct DiskBudget(Arc<Mutex<State>>);

impl DiskBudget {
    /// The budget for the disk with this directory, with the default settings.
    pub fn of(folder: &Path) -> Self {
        let floors = Floors {
            min_free_bytes: RegionSettings::default().min_free_bytes,
            has_regions: false,
        };
        DiskBudget(Arc::new(Mutex::new(State {
            disk: Disk::Of(folder.into()),
            floors,
        })))
    }

    /// The directory whose disk it measures.
    pub fn folder(&self) -> Option<std::path::PathBuf> {
        match &self.0.lock().disk {
            Disk::Of(folder) => Some(folder.to_path_buf()),
            Disk::Unlimited | Disk::Simulated(_) => None,
        }
    }

    /// Applies the setting `min_free_space`.
    pub fn set_min_free_bytes(&self, bytes: u64) {
        self.0.lock().floors.min_free_bytes = bytes;
    }

    /// Only a node with a replica of a region needs space for keys.
    pub(super) fn set_has_regions(&self, has_regions: bool) {
        self.0.lock().floors.has_regions = has_regions;
    }

    /// For tests: uses these numbers of bytes instead of the real ones.
    pub fn simulate(&self, size: u64, free: u64) {
        self.0.lock().disk = Disk::Simulated(Space {
            size,
            free,
            usable: free,
        });
    }

    /// Measures the disk. `None` if that fails; the next write then finds the cause.
    pub fn space(&self) -> Option<Space> {
        let disk = self.0.lock().disk.clone();
        match disk {
            Disk::Unlimited => None,
            Disk::Of(folder) => Space::of(&folder).ok(),
            Disk::Simulated(space) => Some(space),
        }
    }

    fn limited_space(&self) -> Option<Space> {
        self.space().filter(|space| space.size > 0)
    }

    /// The free bytes below which the disk counts as full, and takes no new keys.
    pub fn floor_of_keys(&self, space: Space) -> u64 {
        self.0.lock().floors.of_keys(space)
    }

    /// A writer that has at most this many bytes counts as essential. So a small one goes on after
    /// a large one has stopped.
    pub fn allowance(&self) -> u64 {
        self.limited_space().map_or(MAX_ALLOWANCE, Space::allowance)
    }

    /// The size in bytes for files that free their space only as a whole. Several of them fit
    /// between two floors.
    pub fn segment_bytes(&self) -> u64 {
        self.limited_space()
            .map_or(u64::MAX, |space| space.size / 64)
    }

    /// Whether this many bytes leave half of the lowest floor. Writes that can free space may go
    /// that far.
    pub(super) fn can_lend(&self, bytes: u64) -> bool {
        self.limited_space().is_none_or(|space| {
            bytes
                <= space
                    .usable
                    .saturating_sub(self.0.lock().floors.lowest(space) / 2)
        })
    }

    /// Checks that a writer may add this many bytes.
    ///
    /// # Errors
    /// [`io::ErrorKind::StorageFull`], always with the same text.
    pub fn check(&self, writer: DiskUse, bytes: u64) -> io::Result<()> {
        self.check_growth(writer, u64::MAX, bytes)
    }

    /// Like [`DiskBudget::check`], with the [allowance](DiskBudget::allowance) for a writer that
    /// has `held` bytes so far.
    pub fn check_growth(&self, writer: DiskUse, held: u64, bytes: u64) -> io::Result<()> {
        let Some(space) = self.limited_space() else {
            return Ok(());
        };
        let rank = if held.saturating_add(bytes) <= space.allowance() {
            Rank::Essential
        } else {
            writer.rank()
        };
        if bytes > self.0.lock().floors.available(rank, space) {
            return Err(io::Error::new(
                io::ErrorKind::StorageFull,
                "the disk is almost full, and the daemon needs the rest of it",
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ranks_stop_in_their_order_and_leave_room_for_keys_and_for_a_start() {
        for size in [16 << 20, 48 << 20, 1 << 30, 20 << 30, 16 << 40] {
            for has_regions in [false, true] {
                let floors = Floors {
                    min_free_bytes: 1 << 30,
                    has_regions,
                };
                let empty = Space {
                    size,
                    free: size,
                    usable: size,
                };
                let [bulk, preferred, essential] = [Rank::Bulk, Rank::Preferred, Rank::Essential]
                    .map(|rank| size - floors.available(rank, empty));
                assert!(
                    bulk > preferred && preferred > essential && essential >= 128 << 10,
                    "{size} bytes"
                );
                assert!(
                    essential < floors.of_keys(empty),
                    "keys can be deleted on {size} bytes"
                );
                assert!(
                    !has_regions || preferred >= floors.of_keys(empty) + (1 << 20),
                    "keys can be written on {size} bytes"
                );
            }
        }
    }

    #[test]
    fn a_small_writer_goes_on_after_a_large_one_until_the_lowest_floor() {
        let budget = DiskBudget::of(Path::new("."));
        let is_allowed = |held| budget.check_growth(DiskUse::Queue, held, 100).is_ok();
        for (free, expected) in [
            (65 << 20, [true, true]),
            (64 << 20, [true, false]),
            (16 << 20, [false, false]),
        ] {
            budget.simulate(100 << 30, free);
            assert_eq!([0, MAX_ALLOWANCE].map(is_allowed), expected, "{free} bytes");
        }
        budget.simulate(0, 0);
        assert!(
            is_allowed(MAX_ALLOWANCE),
            "a file system without a limit reports no blocks"
        );
    }
}
