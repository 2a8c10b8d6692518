//! Decides when a region writes, merges, scrubs and repairs its files. One job of each kind runs
//! at a time.

mod local_repair;
mod merges;
mod scrub;

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use hivemind_types::caught_panic::catch_panic;
use hivemind_types::ids::NodeName;
use hivemind_types::time::Time;

use crate::request::Rules;
use crate::storage::{FileError, Files, Layout, Part};
use crate::stream::Stream;
use crate::stream::map::{MapName, StreamMap};

pub(crate) use self::local_repair::BlockReason;
pub use self::scrub::Verifier;

/// The time after a failed job in which no other one of its kind starts.
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// A replica that cannot write its files applies nothing while it has this much in memory.
const MAX_MEMORY_BYTES: u64 = 768 << 20;

/// Gets the result of a job.
pub(crate) type Outcome<T, E = FileError> = Arc<OnceLock<Result<T, E>>>;

pub(crate) fn start_job<T: Send + Sync + 'static, E: From<FileError> + Send + Sync + 'static>(
    files: &Arc<dyn Files>,
    job: impl FnOnce(&dyn Files) -> Result<T, E> + Send + 'static,
) -> Outcome<T, E> {
    let outcome = Outcome::default();
    let result = Arc::clone(&outcome);
    let own_files = Arc::clone(files);
    let job = move || {
        catch_panic(|| job(&*own_files))
            .unwrap_or_else(|panic| Err(FileError::Failed(panic).into()))
    };
    files.spawn(Box::new(move || drop(result.set(job()))));
    outcome
}

/// Why the last job of a kind could not write its file, and when.
#[derive(Clone, Default)]
pub(super) struct Failure(Option<(FileError, Time)>);

impl Failure {
    fn allows_start(&self, now: Time) -> bool {
        self.0
            .as_ref()
            .is_none_or(|(_, at)| now.since(*at) >= RETRY_DELAY)
    }
}

/// The files of a region on one node, and its jobs. None of this is replicated.
#[derive(Clone)]
pub(crate) struct FileJobs {
    pub(crate) files: Arc<dyn Files>,
    /// The least free space on the disks of the other voters that the leader needs for a majority,
    /// in bytes.
    pub(crate) free_space_of_others: i64,
    /// The layout of new files.
    pub(crate) layout: Layout,
    confirmation: Option<Outcome<()>>,
    /// The voters whose disks limit the region. Only the leader knows them.
    pub(crate) limiting_voters: BTreeSet<NodeName>,
    flush: Option<(Vec<MapName>, Outcome<Vec<Part>>)>,
    flush_failure: Failure,
    is_out_of_memory: bool,
    merges: merges::Merges,
    pub(crate) scrubber: Verifier,
    pub(crate) local_repair: local_repair::LocalRepair,
    /// See [`RegionState::take_outdated`](crate::RegionState::take_outdated).
    pub(crate) is_outdated: bool,
    /// Whether every voter has responded to the request for the lost records. Only the leader
    /// knows.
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
    pub(crate) fn new(files: &Arc<dyn Files>) -> Self {
        FileJobs {
            files: Arc::clone(files),
            free_space_of_others: i64::MAX,
            layout: Layout::Plain,
            confirmation: None,
            limiting_voters: BTreeSet::new(),
            flush: None,
            flush_failure: Failure::default(),
            is_out_of_memory: false,
            merges: merges::Merges::default(),
            scrubber: Verifier::default(),
            local_repair: local_repair::LocalRepair::default(),
            is_outdated: false,
            is_loss_confirmed: false,
            is_fault_lasting: false,
        }
    }

    /// The free space that this node and a majority of the voters have.
    pub(crate) fn free_space(&self) -> i64 {
        self.files.room().min(self.free_space_of_others)
    }

    /// Whether no job runs whose result changes a map.
    pub(crate) fn is_idle(&self) -> bool {
        self.flush.is_none() && !self.merges.is_running() && !self.local_repair.is_running()
    }

    /// Why the last job has failed. It is retried.
    pub(crate) fn failure(&self) -> Option<&FileError> {
        self.flush_failure
            .0
            .as_ref()
            .or(self.merges.failure.0.as_ref())
            .map(|(error, _)| error)
    }

    /// See [`flush_backlog`](crate::flush_backlog).
    pub(crate) fn flush_backlog(&self, streams: &StreamMap) -> u64 {
        match &self.flush {
            Some((_, outcome)) if outcome.get().is_none() => {
                streams.memory() / self.files.sizes().memory_bytes.max(1)
            }
            _ => 0,
        }
    }

    /// Fails if the region must not grow, because it cannot write its files.
    pub(crate) fn check_memory(&self) -> Result<(), FileError> {
        match self.failure() {
            Some(error) if self.is_out_of_memory => Err(error.clone()),
            _ => Ok(()),
        }
    }

    /// Whether the missing records of a stream may return automatically. A loss changes the results
    /// of commands, so it must wait for that.
    pub(crate) fn awaits_disk(&self, stream: &Stream) -> bool {
        let is_being_examined =
            self.local_repair.has_unexamined_files && stream.has_unconfirmed_damage();
        is_being_examined || (stream.records.missing.may_return() && !self.is_fault_lasting)
    }

    /// Lets the jobs replace damaged files of records in a region with these rules.
    pub(crate) fn allow_repairs(&mut self, rules: Rules) {
        // The format that lists missing records builds on that of the sessions.
        self.local_repair.may_miss_records = rules >= Rules::Sessions;
    }

    /// Takes the results of finished jobs, and starts new ones. Returns whether entries have moved
    /// to files.
    pub(crate) fn poll(&mut self, streams: &mut StreamMap, now: Time) -> bool {
        let has_flushed = self.finish_flush(streams, now);
        self.finish_merge(streams, now);
        self.poll_scrub(streams, now);
        self.poll_local_repair(streams, now);
        self.poll_purges(streams);
        self.start_flush(streams, now);
        self.start_merge(streams, now);
        self.poll_confirmation(streams);
        has_flushed
    }

    /// Like [`FileJobs::poll`], for a region that catches up. Its former files stay until the end,
    /// so it writes none of records again.
    pub(crate) fn poll_during_catch_up(&mut self, streams: &mut StreamMap, now: Time) {
        self.layout = streams
            .values()
            .map(Stream::layout)
            .fold(self.layout, Layout::max);
        self.finish_flush(streams, now);
        self.finish_merge(streams, now);
        self.poll_scrub(streams, now);
        self.poll_local_repair(streams, now);
        self.start_flush(streams, now);
        self.start_index_merge(streams, now);
    }

    /// Returns whether entries have moved to files.
    fn finish_flush(&mut self, streams: &mut StreamMap, now: Time) -> bool {
        let Some((names, outcome)) = self.flush.take_if(|(_, outcome)| outcome.get().is_some())
        else {
            return false;
        };
        let result = outcome.wait().as_ref();
        // This clone becomes the last owner of the written entries.
        let former = streams.clone();
        for (slot, name) in names.iter().enumerate() {
            if let Some(map) = streams.map_mut(name) {
                map.finish_flush(result.ok().map(|parts| &parts[slot]));
            }
        }
        self.files.drop_later(Box::new(former));
        self.flush_failure = Failure(result.err().map(|error| (error.clone(), now)));
        result.is_ok()
    }

    /// Writes the maps that have the most in memory to files, if all have too much.
    fn start_flush(&mut self, streams: &mut StreamMap, now: Time) {
        let limit = self.files.sizes().memory_bytes;
        let mut memory = streams.memory();
        self.is_out_of_memory = memory > MAX_MEMORY_BYTES;
        if self.flush.is_some() || !self.flush_failure.allows_start(now) {
            return;
        }
        if memory <= limit {
            self.flush_failure = Failure::default();
            return;
        }
        let mut largest_last: Vec<(u64, MapName)> = streams
            .maps()
            .map(|((name, slot), map)| (map.memory(), (name.clone(), slot)))
            .collect();
        largest_last.sort_unstable();
        let mut names = Vec::new();
        while memory > limit / 2
            && let Some((bytes, name)) = largest_last.pop()
        {
            memory -= bytes;
            names.push(name);
        }
        let flushes: Vec<_> = names
            .iter()
            .filter_map(|name| Some(streams.map_mut(name)?.begin_flush(self.layout)))
            .collect();
        self.flush = Some((
            names,
            start_job(&self.files, |files| {
                flushes.into_iter().map(|flush| flush(files)).collect()
            }),
        ));
    }
}
