//! Decides when a region writes, merges, verifies and mends its files. One job of each kind runs at a time.

mod mending;
mod merges;
mod verification;

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use hivemind_types::caught_panic::catch_panic;
use hivemind_types::time::Time;

pub(crate) use self::mending::Obstacle;
pub use self::verification::Verifier;
use super::names::StreamName;
use super::store::{AnyMap, File, FileBacked, FileError, FileId, Files, Part, ReadError};
use super::{RegionState, snapshot};

/// The time after a failed job in which no other one of its kind starts.
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// A replica that cannot write its files applies nothing while it has this much in memory.
const MAX_MEMORY_BYTES: u64 = 768 << 20;

/// A stream, and the place of a map in its list.
type MapName = (StreamName, usize);
/// Gets the result of a job.
pub(crate) type Outcome<T, E = FileError> = Arc<OnceLock<Result<T, E>>>;

pub(crate) fn start_job<T: Send + Sync + 'static, E: From<FileError> + Send + Sync + 'static>(
    files: &Arc<dyn Files>,
    job: impl FnOnce(&dyn Files) -> Result<T, E> + Send + 'static,
) -> Outcome<T, E> {
    let outcome = Outcome::default();
    let result = Arc::clone(&outcome);
    let own_files = Arc::clone(files);
    let job = move || catch_panic(|| job(&*own_files)).unwrap_or_else(|panic| Err(FileError::Failed(panic).into()));
    files.spawn(Box::new(move || drop(result.set(job()))));
    outcome
}

/// Why the last job of a kind could not write its file, and when.
#[derive(Clone, Default)]
struct Failure(Option<(FileError, Time)>);

impl Failure {
    fn allows_start(&self, now: Time) -> bool {
        self.0.as_ref().is_none_or(|(_, at)| now.since(*at) >= RETRY_DELAY)
    }
}

/// The files of a region on one node, and its jobs. None of this is replicated.
#[derive(Clone)]
pub(super) struct FileJobs {
    pub(super) files: Arc<dyn Files>,
    room_of_others: i64,
    flush: Option<(Vec<MapName>, Outcome<Vec<Part>>)>,
    flush_failure: Failure,
    is_out_of_memory: bool,
    merges: merges::Merges,
    pub(crate) verifier: Verifier,
    pub(crate) mender: mending::Mender,
    /// See [`RegionState::take_outdated`].
    pub(crate) is_outdated: bool,
    /// Whether every voter has answered about the lost records. Only the leader knows.
    pub(crate) is_loss_confirmed: bool,
    /// Whether reads have failed for so long that their records may count as lost.
    pub(crate) is_fault_lasting: bool,
}

impl std::fmt::Debug for FileJobs {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.files.fmt(f)
    }
}

impl FileJobs {
    pub(crate) fn new(files: &Arc<dyn Files>) -> Box<Self> {
        Box::new(FileJobs {
            files: Arc::clone(files),
            room_of_others: i64::MAX,
            flush: None,
            flush_failure: Failure::default(),
            is_out_of_memory: false,
            merges: merges::Merges::default(),
            verifier: Verifier::default(),
            mender: mending::Mender::default(),
            is_outdated: false,
            is_loss_confirmed: false,
            is_fault_lasting: false,
        })
    }

    /// The least room on the disk of any voter.
    pub(super) fn room(&self) -> i64 {
        self.files.room().min(self.room_of_others)
    }

    /// Whether no job runs whose result changes a map.
    pub(crate) fn is_idle(&self) -> bool {
        self.flush.is_none() && !self.merges.is_running() && !self.mender.is_running()
    }
}

impl RegionState {
    fn maps(&self) -> impl Iterator<Item = ((&StreamName, usize), &dyn AnyMap)> {
        self.streams.iter().flat_map(|(name, stream)| stream.maps().into_iter().enumerate().map(move |(place, map)| ((name, place), map)))
    }

    fn map_mut(&mut self, (stream, place): &MapName) -> Option<&mut dyn AnyMap> {
        self.streams.get_mut(stream)?.maps_mut().into_iter().nth(*place)
    }

    fn parts(&self) -> impl Iterator<Item = &Part> {
        self.maps().flat_map(|(_, map)| map.parts())
    }

    /// The size of the entries in memory, in bytes.
    pub(crate) fn memory(&self) -> u64 {
        self.maps().map(|(_, map)| map.memory()).sum()
    }

    /// The files that a snapshot keeps on this node: those in use, and the damaged ones whose records are still missing. Sorted.
    pub(crate) fn kept_file_ids(&self) -> Vec<FileId> {
        sorted_ids(self.parts().chain(self.streams.values().flat_map(|stream| &stream.records.missing.sources)))
    }

    /// Fails if the region must not grow, because it cannot write its files.
    pub(crate) fn check_memory(&self) -> Result<(), FileError> {
        self.failure().filter(|_| self.jobs.as_ref().is_some_and(|jobs| jobs.is_out_of_memory)).cloned().map_or(Ok(()), Err)
    }

    /// Whether the last snapshot and the log should be replaced now: they keep damaged files or removed records on the disk. Resets that.
    pub fn take_outdated(&mut self) -> bool {
        self.jobs.as_mut().is_some_and(|jobs| std::mem::take(&mut jobs.is_outdated))
    }

    /// Turns a clone into what a backup has: its files contain no removed record. Returns these files. Reads those that have one.
    ///
    /// # Errors
    /// [`ReadError`]: the region needs a repair first. Records that are lost on all voters are no error; they are lost in the backup too.
    pub fn prepare_backup(&mut self) -> Result<Vec<Arc<dyn File>>, ReadError> {
        self.receipts.erase_contents();
        let Some(sizes) = self.jobs.take().map(|jobs| jobs.files.sizes()) else { return Ok(Vec::new()) };
        for name in self.stream_names() {
            let stream = &mut self.streams[&name];
            if !stream.records.missing.revisions.is_subset(&stream.records.lost) {
                return Err(ReadError::Missing);
            }
            stream.records.missing.sources.clear();
            stream.maps_mut().into_iter().try_for_each(|map| map.leave_out_removed(sizes))?;
        }
        Ok(self.parts().filter_map(Part::handle).cloned().collect())
    }

    /// Returns whether entries have moved to files.
    fn finish_flush(&mut self, jobs: &mut FileJobs, now: Time) -> bool {
        let Some((names, outcome)) = jobs.flush.take_if(|(_, outcome)| outcome.get().is_some()) else { return false };
        let result = outcome.wait().as_ref();
        for (place, name) in names.iter().enumerate() {
            if let Some(map) = self.map_mut(name) {
                map.finish_flush(result.ok().map(|parts| &parts[place]));
            }
        }
        jobs.flush_failure = Failure(result.err().map(|error| (error.clone(), now)));
        result.is_ok()
    }

    /// Writes the maps that have the most in memory to files, if all have too much.
    fn start_flush(&mut self, jobs: &mut FileJobs, now: Time) {
        let limit = jobs.files.sizes().memory_bytes;
        let mut memory = self.memory();
        jobs.is_out_of_memory = memory > MAX_MEMORY_BYTES;
        if jobs.flush.is_some() || !jobs.flush_failure.allows_start(now) {
            return;
        }
        if memory <= limit {
            jobs.flush_failure = Failure::default();
            return;
        }
        let mut largest_last: Vec<(u64, MapName)> = self.maps().map(|((name, place), map)| (map.memory(), (name.clone(), place))).collect();
        largest_last.sort_unstable();
        let mut names = Vec::new();
        while let Some((bytes, name)) = largest_last.pop().filter(|_| memory > limit / 2) {
            memory -= bytes;
            names.push(name);
        }
        let flushes: Vec<_> = names.iter().filter_map(|name| Some(self.map_mut(name)?.begin_flush())).collect();
        jobs.flush = Some((names, start_job(&jobs.files, |files| flushes.into_iter().map(|flush| flush(files)).collect())));
    }

    /// Like [`FileBacked::tend`], for a region that catches up. Its former files stay until the end, so it writes none of records again.
    pub(crate) fn tend_unfinished(&mut self, now: Time) {
        let Some(mut jobs) = self.jobs.take() else { return };
        self.finish_flush(&mut jobs, now);
        self.finish_merge(&mut jobs, now);
        self.tend_damage(&mut jobs, now);
        self.start_flush(&mut jobs, now);
        self.start_index_merge(&mut jobs, now);
        self.jobs = Some(jobs);
    }
}

fn sorted_ids<'a>(parts: impl Iterator<Item = &'a Part>) -> Vec<FileId> {
    let mut ids: Vec<FileId> = parts.map(Part::id).collect();
    ids.sort_unstable();
    ids.dedup();
    ids
}

impl FileBacked for RegionState {
    fn open(&mut self, files: &Arc<dyn Files>) {
        for name in self.stream_names() {
            let stream = &mut self.streams[&name];
            stream.maps_mut().into_iter().for_each(|map| map.open(&**files));
            stream.records.missing.sources.iter_mut().for_each(|source| source.open(&**files));
        }
        self.jobs = Some(FileJobs::new(files));
    }

    fn file_ids(&self) -> Vec<FileId> {
        sorted_ids(self.parts())
    }

    fn encode_manifest(&self, bytes: &mut Vec<u8>) -> bool {
        let ids = self.kept_file_ids();
        let needs_manifest = !ids.is_empty() || self.has_unreadable_records();
        if needs_manifest {
            snapshot::encode_manifest(self, &ids, bytes);
        }
        needs_manifest
    }

    fn tend(&mut self, now: Time) -> bool {
        // Earlier versions cannot read a manifest.
        let Some(mut jobs) = self.jobs.take_if(|_| self.is_upgraded) else { return false };
        let has_flushed = self.finish_flush(&mut jobs, now);
        self.finish_merge(&mut jobs, now);
        self.tend_verification(&mut jobs, now);
        self.tend_damage(&mut jobs, now);
        self.tend_purges(&mut jobs);
        self.start_flush(&mut jobs, now);
        self.start_merge(&mut jobs, now);
        self.jobs = Some(jobs);
        has_flushed
    }

    fn set_room_of_others(&mut self, bytes: i64) {
        if let Some(jobs) = &mut self.jobs {
            jobs.room_of_others = bytes;
        }
    }

    fn failure(&self) -> Option<&FileError> {
        let jobs = self.jobs.as_ref()?;
        jobs.flush_failure.0.as_ref().or(jobs.merges.failure.0.as_ref()).map(|(error, _)| error)
    }

    fn region(&self) -> Option<&RegionState> {
        Some(self)
    }

    fn region_mut(&mut self) -> Option<&mut RegionState> {
        Some(self)
    }
}
