//! Shares the capacity of a region among its streams, so that none can stop the others.
//!
//! A region with files is full when its leader has no space, or no majority of its voters. A full
//! region has a reserve of half its limit, but at most 128 MiB. A stream may grow while it is
//! smaller than what is left of the reserve. So large streams stop first, and each one that stops
//! leaves as much space as it has taken. The history of tables gives way to new records, except for
//! an eighth of the limit, which watchers need.
//!
//! The limit is never below 256 MiB, which a small disk may not have. So the leader also compares
//! each stream with the free space.

use hivemind_types::GroupOutcome;
use hivemind_types::printable::join_or;

use crate::file_jobs::FileJobs;
use crate::model::{NewRecord, StreamName, record_size};
use crate::request::{Refusal, Rules};
use crate::state::blobs;
use crate::state::streams::Streams;
use crate::storage::DISK_RESERVE;
use crate::stream::Stream;

/// The maximum number of streams that a problem names.
const MAX_REPORTED_STREAMS: usize = 4;
/// Followers that are short of space can still store a stream of this size in the space that they
/// keep free. In bytes.
const SMALL_STREAM_BYTES: u64 = 4 << 20;
/// The limit of a region that is only in memory, unless the settings have one. A region with files
/// can always have this much.
pub const MEMORY_LIMIT: u64 = 256 << 20;

/// Compares the sizes of the streams with the settings and the disks.
#[derive(Clone, Copy)]
pub(crate) struct Capacity<'a> {
    streams: &'a Streams,
    /// `None` if the region is only in memory.
    disk: Option<&'a FileJobs>,
    /// The limit in the settings in bytes, or `u64::MAX`.
    configured: u64,
}

impl<'a> Capacity<'a> {
    pub(crate) fn new(streams: &'a Streams, jobs: Option<&'a FileJobs>, configured: u64) -> Self {
        let disk = if streams.rules() >= Rules::Versions {
            jobs
        } else {
            None
        };
        Capacity {
            streams,
            disk,
            configured,
        }
    }

    /// The size in bytes at which the large streams stop.
    pub(crate) fn limit(&self) -> u64 {
        if self.configured < u64::MAX {
            return self.configured;
        }
        let on_disk = self.disk.map_or(0, |disk| {
            self.streams
                .bytes()
                .saturating_add_signed(disk.free_space())
        });
        on_disk.max(MEMORY_LIMIT)
    }

    fn history_bytes(&self) -> u64 {
        self.streams.values().map(Stream::history_bytes).sum()
    }

    /// The size that counts for the limit.
    fn used_bytes(&self, max_bytes: u64) -> u64 {
        self.streams.bytes() - self.history_bytes().min(max_bytes.min(MEMORY_LIMIT) / 8)
    }

    /// The size up to which a stream may grow. `None`: the region is not full.
    fn share_of_reserve(&self, max_bytes: u64) -> Option<u64> {
        // The first comparison does not look at the streams.
        let excess = (self.streams.bytes() >= max_bytes)
            .then(|| self.used_bytes(max_bytes))?
            .checked_sub(max_bytes)?;
        Some((max_bytes.min(MEMORY_LIMIT) / 2).saturating_sub(excess))
    }

    /// Checks that the region has space for records of this stream, or for something else.
    pub(crate) fn check(&self, stream: Option<&StreamName>) -> Result<(), GroupOutcome> {
        let limit = self.limit();
        let stream = stream.and_then(|name| self.streams.get(name));
        if self
            .share_of_reserve(limit)
            .is_some_and(|share| stream.map_or(0, Stream::live_bytes) >= share)
        {
            return Err(GroupOutcome::Full {
                bytes: self.streams.bytes(),
                limit,
            });
        }
        if stream.is_some_and(|stream| self.exceeds_disk(stream)) {
            return Err(GroupOutcome::NoDiskSpace);
        }
        Ok(())
    }

    /// Whether the disk of this node, or those of a majority, are too full for more of a stream.
    fn exceeds_disk(&self, stream: &Stream) -> bool {
        let Some(disk) = self.disk else { return false };
        // Its records also take space in the Raft log, so they count twice.
        let exceeds = |left: u64| left < DISK_RESERVE && stream.live_bytes() > left / 2;
        let others_count =
            disk.free_space_of_others != i64::MIN && stream.live_bytes() > SMALL_STREAM_BYTES;
        exceeds(disk.files.room_with_reserve())
            || (others_count
                && exceeds(DISK_RESERVE.saturating_add_signed(disk.free_space_of_others)))
    }

    /// Names the disks that limit the region, for a problem.
    fn limiting_disks(&self) -> String {
        let names: Vec<&str> = self
            .disk
            .iter()
            .flat_map(|disk| &disk.limiting_voters)
            .map(|name| name.as_str())
            .collect();
        let hosts = join_or(&names, " and of ", "this host");
        format!("the disk with the data folder of {hosts}")
    }

    /// The first few streams that a rule stops, for a problem.
    fn names_of(&self, is_stopped: impl Fn(&Stream) -> bool) -> Option<String> {
        let names = self
            .streams
            .iter()
            .filter(|(_, stream)| is_stopped(stream))
            .map(|(name, _)| name.as_str());
        Some(
            names
                .take(MAX_REPORTED_STREAMS)
                .collect::<Vec<_>>()
                .join(", "),
        )
        .filter(|names| !names.is_empty())
    }

    /// Refuses a record that the size limit of its log would remove at once, together with all
    /// others.
    pub(crate) fn check_record_sizes(
        &self,
        stream: &StreamName,
        records: &[NewRecord],
    ) -> Result<(), Refusal> {
        let limit = self
            .streams
            .get(stream)
            .filter(|found| !found.config.is_table)
            .and_then(|found| found.config.max_bytes);
        let Some(limit) = limit else { return Ok(()) };
        let Some(record) = records
            .iter()
            .find(|record| record_size(&record.subject, record.body.len()) > limit)
        else {
            return Ok(());
        };
        Err(Refusal::BodyTooLarge {
            bytes: record.body.len() as u64,
            limit: limit.saturating_sub(record_size(&record.subject, 0)),
        })
    }

    /// The size of the history that must give way now. A little more goes, so that the next write
    /// does not need another command.
    pub(crate) fn excess_history(&self) -> Option<u64> {
        let max_bytes = self.limit();
        let excess =
            self.streams.bytes().checked_sub(max_bytes)? + max_bytes.min(MEMORY_LIMIT) / 64;
        Some(excess.min(self.history_bytes().saturating_sub(max_bytes / 8)))
            .filter(|bytes| *bytes > 0)
    }

    /// The problem of a region that is full, or almost full.
    pub(crate) fn problem(&self, name: &str) -> Option<String> {
        let mut problem = self.shortage(name)?;
        // No list of streams shows these bytes.
        if self
            .streams
            .get(&blobs::TABLE)
            .is_some_and(|chunks| chunks.bytes() > self.streams.bytes() / 10)
        {
            problem.push_str(". The files and the kept output of runs also take room, as .pieces");
        }
        Some(problem)
    }

    fn shortage(&self, name: &str) -> Option<String> {
        let is_set = self.configured < u64::MAX;
        let max_bytes = self.limit();
        let limit = format!("{} MiB", max_bytes >> 20);
        let list = format!("`hivemind stream list --region {name}`");
        // The free space changes all the time, and the text of a problem must not.
        let disks = self.limiting_disks();
        let (capacity, limit, first_advice) =
            match is_set || self.disk.is_none_or(|disk| disk.free_space() == i64::MIN) {
                true => (format!("its {limit}"), format!("its limit of {limit}"), ""),
                false => (
                    format!("the room on {disks}"),
                    format!("the end of the room on {disks}"),
                    "free some space there, ",
                ),
            };
        let Some(share) = self.share_of_reserve(max_bytes) else {
            if let Some(names) = self.names_of(|stream| self.exceeds_disk(stream)) {
                return Some(format!(
                    "{disks} is almost full, so the region {name} accepts only deletions in its large streams: {names}; free \
                     some space there, or delete records: {list} shows their sizes"
                ));
            }
            let is_almost_full = self.streams.bytes() - self.history_bytes() >= max_bytes / 10 * 9;
            return is_almost_full.then(|| {
                format!(
                    "the region {name} has used more than 90 % of {capacity}; {list} shows for what"
                )
            });
        };
        let stopped =
            self.names_of(|stream| stream.live_bytes() >= share || self.exceeds_disk(stream));
        let stopped = stopped
            .map(|names| format!(", and accepts only deletions in its large streams: {names}"))
            .unwrap_or_default();
        Some(format!(
            "the region {name} has reached {limit}{stopped}; {first_advice}delete records, or lower the limits of its streams: {list} shows \
             their sizes"
        ))
    }
}
