//! Decides when a region writes, merges and verifies its files. One job of each kind runs at a time.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use hivemind_types::caught_panic::catch_panic;
use hivemind_types::time::Time;

use super::names::StreamName;
use super::store::{AnyMap, FileBacked, FileError, FileId, FileReader, Files, Merge, Part};
use super::{RegionState, snapshot};

/// The time after a failed job in which no other one starts.
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// A replica that cannot write its files stops when it has this much in memory.
const MAX_MEMORY_BYTES: u64 = 768 << 20;
/// Each file is compared with its hash about this often, but no two within [`MIN_VERIFY_PAUSE`].
const VERIFY_INTERVAL: Duration = Duration::from_secs(24 * 3600);
const MIN_VERIFY_PAUSE: Duration = Duration::from_secs(10);

/// A stream, and the place of a map in its list.
type MapName = (StreamName, usize);
/// Gets the result of a job.
type Outcome<T> = Arc<OnceLock<Result<T, FileError>>>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum JobKind {
    Flush,
    Merge,
    Verification,
}

/// The files of a region on one node, and its jobs. None of this is replicated.
#[derive(Clone)]
pub(super) struct FileJobs {
    pub(super) files: Arc<dyn Files>,
    room_of_others: i64,
    flush: Option<(Vec<MapName>, Outcome<Vec<Part>>)>,
    merge: Option<(MapName, Outcome<Merge>)>,
    verification: Option<Outcome<()>>,
    /// The file that was verified last, and when the next one is due.
    verified: Option<(Option<FileId>, Time)>,
    /// Why the last job has failed, and when. Only a job of the same kind shows that this is over.
    failure: Option<(FileError, Time, JobKind)>,
}

impl std::fmt::Debug for FileJobs {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.files.fmt(f)
    }
}

impl FileJobs {
    /// The least room on the disk of any voter.
    pub(super) fn room(&self) -> i64 {
        self.files.room().min(self.room_of_others)
    }

    fn start<T: Send + Sync + 'static>(&self, job: impl FnOnce(&dyn Files) -> Result<T, FileError> + Send + 'static) -> Outcome<T> {
        let (outcome, files) = (Outcome::default(), Arc::clone(&self.files));
        let result = Arc::clone(&outcome);
        let job = move || catch_panic(|| job(&*files)).unwrap_or_else(|panic| Err(FileError::Failed(panic)));
        self.files.spawn(Box::new(move || drop(result.set(job()))));
        outcome
    }

    /// The result of a job that has ended, unless it has failed. Unwinds if it has found damage.
    fn result<'a, T>(&mut self, kind: JobKind, outcome: &'a Outcome<T>, now: Time) -> Option<&'a T> {
        self.failure = match outcome.get()? {
            Ok(_) => self.failure.take().filter(|(_, _, failed)| *failed != kind),
            Err(damage @ FileError::Damaged(_)) => damage.clone().unwind(),
            Err(error) => Some((error.clone(), now, kind)),
        };
        outcome.get()?.as_ref().ok()
    }
}

impl RegionState {
    fn maps(&self) -> impl Iterator<Item = ((&StreamName, usize), &dyn AnyMap)> {
        self.streams.iter().flat_map(|(name, stream)| stream.maps().into_iter().enumerate().map(move |(place, map)| ((name, place), map)))
    }

    fn map_mut(&mut self, (stream, place): &MapName) -> Option<&mut dyn AnyMap> {
        self.streams.get_mut(stream)?.maps_mut().into_iter().nth(*place)
    }

    fn finish_jobs(&mut self, jobs: &mut FileJobs, now: Time) {
        if let Some((names, outcome)) = jobs.flush.take_if(|(_, outcome)| outcome.get().is_some()) {
            let parts = jobs.result(JobKind::Flush, &outcome, now);
            for (place, name) in names.iter().enumerate() {
                self.map_mut(name).into_iter().for_each(|map| map.finish_flush(parts.map(|parts| &parts[place])));
            }
        }
        if let Some((name, outcome)) = jobs.merge.take_if(|(_, outcome)| outcome.get().is_some())
            && let Some((merge, map)) = jobs.result(JobKind::Merge, &outcome, now).zip(self.map_mut(&name))
        {
            map.finish_merge(merge);
        }
        if let Some(outcome) = jobs.verification.take_if(|outcome| outcome.get().is_some()) {
            jobs.result(JobKind::Verification, &outcome, now);
        }
    }

    /// Writes the maps that have the most in memory to files, if all have too much.
    fn start_flush(&mut self, jobs: &mut FileJobs) {
        let (mut memory, limit) = (self.maps().map(|(_, map)| map.memory()).sum::<u64>(), jobs.files.sizes().memory_bytes);
        if let Some((error, ..)) = jobs.failure.take_if(|_| memory > MAX_MEMORY_BYTES) {
            error.unwind();
        }
        if memory <= limit || jobs.flush.is_some() {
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
        jobs.flush = Some((names, jobs.start(|files| flushes.into_iter().map(|flush| flush(files)).collect())));
    }

    fn start_merge(&self, jobs: &mut FileJobs) {
        let chosen = self.maps().map(|(name, map)| ((name, map.has_filters()), map.choose_merge(jobs.files.sizes())));
        if let Some((((name, place), has_filters), parts)) =
            chosen.filter(|(_, parts)| !parts.is_empty()).max_by_key(|(_, parts)| parts.len())
        {
            let parts = parts.to_vec();
            jobs.merge = Some(((name.clone(), place), jobs.start(move |files| Merge::run(parts, has_filters, files))));
        }
    }

    /// Reads the next file, so that damage is found while the other voters still have their copies.
    fn start_verification(&self, jobs: &mut FileJobs, now: Time) {
        let (last, due) = *jobs.verified.get_or_insert((None, now + MIN_VERIFY_PAUSE));
        if now < due || jobs.verification.is_some() {
            return;
        }
        let ids = self.file_ids();
        let next = ids.iter().find(|id| Some(**id) > last).or(ids.first()).copied();
        let pause = VERIFY_INTERVAL.checked_div(ids.len() as u32).unwrap_or_default();
        jobs.verified = Some((next, now + pause.max(MIN_VERIFY_PAUSE)));
        jobs.verification = next.map(|id| {
            let file = jobs.files.get(&id);
            jobs.start(move |_| FileReader::new(file.ok_or(FileError::Damaged(id))?).verify())
        });
    }
}

impl FileBacked for RegionState {
    fn open(&mut self, files: &Arc<dyn Files>) {
        let names = self.maps().filter(|(_, map)| !map.parts().is_empty()).map(|((name, place), _)| (name.clone(), place));
        for name in names.collect::<Vec<_>>() {
            self.map_mut(&name).map_or(Ok(()), |map| map.open(&**files)).unwrap_or_else(|error| error.unwind());
        }
        let files = Arc::clone(files);
        self.jobs = Some(Box::new(FileJobs {
            files,
            room_of_others: i64::MAX,
            flush: None,
            merge: None,
            verification: None,
            verified: None,
            failure: None,
        }));
    }

    fn file_ids(&self) -> Vec<FileId> {
        let mut ids: Vec<FileId> = self.maps().flat_map(|(_, map)| map.parts()).map(Part::id).collect();
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    fn encode_manifest(&self, bytes: &mut Vec<u8>) -> bool {
        let ids = self.file_ids();
        if !ids.is_empty() {
            snapshot::encode_manifest(self, &ids, bytes);
        }
        !ids.is_empty()
    }

    fn tend(&mut self, now: Time) -> bool {
        // Earlier versions cannot read a manifest.
        let Some(mut jobs) = self.jobs.take_if(|_| self.is_upgraded) else { return false };
        if let Some(id) = jobs.files.damaged().into_iter().find(|id| self.file_ids().contains(id)) {
            FileError::Damaged(id).unwind();
        }
        let was_flushing = jobs.flush.is_some();
        self.finish_jobs(&mut jobs, now);
        let has_flushed = was_flushing && jobs.flush.is_none() && !matches!(jobs.failure, Some((_, _, JobKind::Flush)));
        if jobs.failure.as_ref().is_none_or(|(_, at, _)| now.since(*at) >= RETRY_DELAY) {
            self.start_flush(&mut jobs);
            if jobs.merge.is_none() {
                self.start_merge(&mut jobs);
            }
            self.start_verification(&mut jobs, now);
            // The work that has failed may not be necessary any more.
            jobs.failure.take_if(|_| jobs.flush.is_none() && jobs.merge.is_none());
        }
        self.jobs = Some(jobs);
        has_flushed
    }

    fn set_room_of_others(&mut self, bytes: i64) {
        self.jobs.iter_mut().for_each(|jobs| jobs.room_of_others = bytes);
    }

    fn failure(&self) -> Option<&FileError> {
        self.jobs.as_ref()?.failure.as_ref().map(|(error, ..)| error)
    }
}
