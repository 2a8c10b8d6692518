//! Shares the room of a region among its streams, so that none can stop the others.
//!
//! A region with files is full when the disk of one of its voters is. A full region has a reserve of half its limit, but at most 128 MiB. A stream may grow while it is smaller than what is left of the reserve. So large streams
//! stop first, and each one that stops leaves as much room as it has taken. The history of tables gives way to new records, except for an
//! eighth of the limit, which watchers need.
//!
//! The limit is never below 256 MiB, which a small disk may not have. So the leader also compares each stream with its own free space.

use super::RegionState;
use super::error::{Fault, RegionError};
use super::record::{NewRecord, record_size};
use super::store::DISK_RESERVE;
use super::stream::Stream;
use crate::names::StreamName;

/// The maximum number of streams that a problem names.
const MAX_REPORTED_STREAMS: usize = 4;
/// The limit of a region that is only in memory, unless the settings have one. A region with files can always have this much.
pub const MEMORY_LIMIT: u64 = 256 << 20;

impl RegionState {
    /// The size in bytes at which the large streams stop. `max_bytes` is the limit in the settings, or `u64::MAX`.
    pub fn limit(&self, max_bytes: u64) -> u64 {
        let on_disk = || self.jobs.as_ref().filter(|_| self.is_upgraded).map(|jobs| self.bytes.saturating_add_signed(jobs.room()));
        if max_bytes == u64::MAX { on_disk().unwrap_or_default().max(MEMORY_LIMIT) } else { max_bytes }
    }

    fn history_bytes(&self) -> u64 {
        self.streams.values().map(Stream::history_bytes).sum()
    }

    /// The size that counts for the limit.
    fn used_bytes(&self, max_bytes: u64) -> u64 {
        self.bytes - self.history_bytes().min(max_bytes.min(MEMORY_LIMIT) / 8)
    }

    /// The size up to which a stream may grow. `None`: the region is not full.
    fn share_of_reserve(&self, max_bytes: u64) -> Option<u64> {
        // The first comparison does not look at the streams.
        let excess = (self.bytes >= max_bytes).then(|| self.used_bytes(max_bytes))?.checked_sub(max_bytes)?;
        Some((max_bytes.min(MEMORY_LIMIT) / 2).saturating_sub(excess))
    }

    /// Whether the region has room for records of this stream, or for something else.
    pub(super) fn has_room(&self, stream: Option<&StreamName>, max_bytes: u64) -> bool {
        self.share_of_reserve(max_bytes)
            .is_none_or(|share| stream.and_then(|name| self.streams.get(name)).map_or(0, Stream::live_bytes) < share)
    }

    /// Whether the disk of this node is too full for more of a stream. Its records also take room in the Raft log, so they count twice.
    pub(super) fn exceeds_disk(&self, stream: &Stream) -> bool {
        let files = self.jobs.as_ref().map(|jobs| &jobs.files).filter(|_| self.is_upgraded);
        files.map(|files| files.room_with_reserve()).is_some_and(|left| left < DISK_RESERVE && stream.live_bytes() > left / 2)
    }

    /// The first few streams that a rule stops, for a problem.
    fn names_of(&self, is_stopped: impl Fn(&Stream) -> bool) -> Option<String> {
        let names = self.streams.iter().filter(|(_, stream)| is_stopped(stream)).map(|(name, _)| name.as_str());
        Some(names.take(MAX_REPORTED_STREAMS).collect::<Vec<_>>().join(", ")).filter(|names| !names.is_empty())
    }

    /// Refuses a record that the size limit of its log would remove at once, together with all others.
    pub(super) fn check_record_sizes(&self, stream: &StreamName, records: &[NewRecord]) -> Result<(), RegionError> {
        let limit = self.streams.get(stream).filter(|found| !found.config.is_table).and_then(|found| found.config.max_bytes);
        let Some(limit) = limit else { return Ok(()) };
        let Some(record) = records.iter().find(|record| record_size(&record.subject, record.body.len()) > limit) else { return Ok(()) };
        Err(RegionError::BodyTooLarge { bytes: record.body.len() as u64, limit: limit.saturating_sub(record_size(&record.subject, 0)) })
    }

    /// The size of the history that must give way now. A little more goes, so that the next write does not need another command.
    pub(super) fn excess_history(&self, max_bytes: u64) -> Option<u64> {
        let excess = self.bytes.checked_sub(max_bytes)? + max_bytes.min(MEMORY_LIMIT) / 64;
        Some(excess.min(self.history_bytes().saturating_sub(max_bytes / 8))).filter(|bytes| *bytes > 0)
    }

    /// Removes old records from the table that has the largest history.
    pub(super) fn trim_history(&mut self, bytes: u64) -> Result<(), Fault> {
        let largest = self.streams.iter().max_by_key(|(_, stream)| stream.history_bytes());
        let Some((name, _)) = largest.filter(|(_, stream)| stream.history_bytes() > 0) else { return Ok(()) };
        self.change(&name.clone(), |stream| Ok(stream.trim_history(bytes)?))
    }

    /// The problem of a region that is full, or almost full.
    pub(super) fn room_problem(&self, name: &str, max_bytes: u64) -> Option<String> {
        let (is_set, max_bytes) = (max_bytes < u64::MAX, self.limit(max_bytes));
        let (limit, list) = (format!("{} MiB", max_bytes >> 20), format!("`hivemind stream list --region {name}`"));
        // The free space changes all the time, and the text of a problem must not.
        let (room, limit) = match is_set || max_bytes == MEMORY_LIMIT {
            true => (format!("its {limit}"), format!("its limit of {limit}")),
            false => ("the room on the disk of a voter".to_owned(), "the end of the room on the disk of a voter".to_owned()),
        };
        let Some(share) = self.share_of_reserve(max_bytes) else {
            if let Some(names) = self.names_of(|stream| self.exceeds_disk(stream)) {
                return Some(format!(
                    "the disk of this host is almost full, so the region {name} accepts only deletions in its large streams: {names}; free \
                     some space, or delete records: {list} shows their sizes"
                ));
            }
            let is_almost_full = self.bytes - self.history_bytes() >= max_bytes / 10 * 9;
            return is_almost_full.then(|| format!("the region {name} has used more than 90 % of {room}; {list} shows for what"));
        };
        let stopped = self.names_of(|stream| stream.live_bytes() >= share || self.exceeds_disk(stream));
        let stopped = stopped.map(|names| format!(", and accepts only deletions in its large streams: {names}")).unwrap_or_default();
        Some(format!(
            "the region {name} has reached {limit}{stopped}; delete records, or lower the limits of its streams: {list} shows \
             their sizes"
        ))
    }
}
