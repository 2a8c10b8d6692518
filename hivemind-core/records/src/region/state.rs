//! The public methods of a region. Each forwards to a subject, a handler or the file jobs.

use std::sync::Arc;

use hivemind_types::ids::GroupId;

use crate::file_jobs::FileJobs;
use crate::handlers::apply::Applier;
use crate::handlers::capacity::Capacity;
use crate::handlers::losses;
use crate::handlers::problems::Damage;
use crate::handlers::repair_requests::{self, Answer, Question};
use crate::model::{
    ConsumerStatus, DEFAULT_TABLE, Entry, Revision, RevisionSet, StreamConfig, StreamName,
    StreamStatus,
};
use crate::request::Rules;
use crate::request::queue::QueueReport;
use crate::request::reply_parts::Loss;
use crate::state::data::RegionData;
use crate::state::revisions::Revisions;
use crate::state::run_table::RunTable;
use crate::storage::{File, FileError, Part, ReadError};
use crate::stream::Stream;

/// The replicated data of a region. Clones share memory and files.
#[derive(Clone, Debug)]
pub struct RegionState {
    pub(crate) data: RegionData,
    /// `None` on a node without files.
    pub(crate) jobs: Option<Box<FileJobs>>,
}

impl RegionState {
    /// A region with an empty table [`DEFAULT_TABLE`].
    pub fn new() -> Self {
        RegionState::after(Revision(0))
    }

    /// An empty region whose first record follows this revision. Readers with an earlier position
    /// get a gap.
    pub fn after(revision: Revision) -> Self {
        let name = StreamName::new(DEFAULT_TABLE).expect("a valid name");
        let table = Stream::new(StreamConfig::table(), revision, false);
        RegionState {
            data: RegionData::with_stream(name, table),
            jobs: None,
        }
    }

    /// A revision above those of all earlier Raft groups of regions. A group that follows another
    /// one of the same name begins after it.
    pub fn first_revision(group: GroupId) -> Revision {
        Revisions::first_of(group)
    }

    /// The last revision.
    pub fn revision(&self) -> Revision {
        self.data.streams.revision()
    }

    /// The last revision that the last recovery has kept. Later records got new revisions. 0
    /// without a recovery.
    pub fn kept_by_recovery(&self) -> Revision {
        self.data
            .streams
            .revisions
            .last_recovery()
            .unwrap_or_default()
            .kept
    }

    /// The size of all records in bytes, as the limits count it.
    pub fn bytes(&self) -> u64 {
        self.data.streams.bytes()
    }

    /// The runs that this region keeps.
    pub fn runs(&self) -> &RunTable {
        &self.data.runs
    }

    /// The state of a stream's consumers, in the order of their names.
    pub fn consumers(&self, stream: &StreamName) -> Vec<ConsumerStatus> {
        self.data
            .streams
            .get(stream)
            .map(Stream::consumer_statuses)
            .unwrap_or_default()
    }

    /// The state of all streams, in the order of their names.
    pub fn streams(&self) -> impl Iterator<Item = StreamStatus> {
        self.data.streams.statuses()
    }

    /// The number of open sessions.
    pub fn session_count(&self) -> usize {
        self.data.sessions.count()
    }

    /// The last report of each host that has queued events. Hosts report to the region `global`.
    pub fn queue_reports(&self) -> Vec<QueueReport> {
        self.data.queues.reports()
    }

    /// The size in bytes at which the large streams stop. `max_bytes` is the limit in the settings,
    /// or `u64::MAX`.
    pub fn limit(&self, max_bytes: u64) -> u64 {
        self.capacity(max_bytes).limit()
    }

    /// Whether the last snapshot and the log should be replaced now: they keep damaged files or
    /// removed records on the disk. Resets that.
    pub fn take_outdated(&mut self) -> bool {
        self.jobs
            .as_mut()
            .is_some_and(|jobs| std::mem::take(&mut jobs.is_outdated))
    }

    /// Turns a clone into what a backup has: its files contain no removed record. Returns these
    /// files. Reads those that have one.
    ///
    /// # Errors
    /// [`ReadError`]: the region needs a repair first. Records that are lost on all voters are not an error; they are lost in the backup too.
    pub fn prepare_backup(&mut self) -> Result<Vec<Arc<dyn File>>, ReadError> {
        self.data.receipts.erase_contents();
        let Some(jobs) = self.jobs.take() else {
            return Ok(Vec::new());
        };
        self.data
            .streams
            .uncounted_mut()
            .leave_out_removed(jobs.files.sizes())
    }

    /// Whether this node knows of a damaged file, or misses records.
    pub fn is_damaged(&self) -> bool {
        self.data.streams.is_damaged()
    }

    /// Whether a file in use is known to be damaged or missing.
    pub fn has_damaged_files(&self) -> bool {
        self.data.streams.parts().any(Part::is_suspect)
    }

    /// `None` if this node knows of no damage. `region` is the name of the region.
    pub fn damage(&self, region: &str) -> Option<Damage> {
        Damage::of(&self.data.streams, self.jobs.as_deref(), region)
    }

    /// The streams with records that no voter can read.
    pub fn losses(&self) -> impl Iterator<Item = Loss> {
        self.data.streams.losses()
    }

    /// In the region of a backup: the first of the wanted records, as many as fit in one command.
    /// Takes their revisions out of `wanted`, so call it until that is empty.
    ///
    /// # Errors
    /// [`ReadError`]: the backup is damaged.
    pub fn entries_for_salvage(
        &self,
        stream: &StreamName,
        wanted: &mut RevisionSet,
    ) -> Result<Vec<Entry>, ReadError> {
        losses::entries_for_salvage(&self.data.streams, stream, wanted)
    }

    /// Responds to another voter of the region. No permissions apply.
    ///
    /// # Errors
    /// [`ReadError`]: this replica is damaged too. A request for records gets those that can be
    /// read instead.
    pub fn answer_voter(&mut self, question: &Question) -> Result<Answer, ReadError> {
        repair_requests::answer_voter(&self.data.streams, self.jobs.as_deref_mut(), question)
    }

    /// Lets this node replace damaged files of records, because the cluster has the feature
    /// `records-3`.
    pub fn allow_repairs(&mut self) {
        if let Some(jobs) = &mut self.jobs {
            jobs.allow_repairs(self.data.streams.rules());
        }
    }

    /// Repairs a clone that continues without the other voters, and takes the records that it
    /// misses as lost. It waits for the disk. Returns whether something has changed.
    #[doc(alias = "repair")]
    pub fn mend_alone(&mut self) -> bool {
        let was_distrusted = self.data.streams.uncounted_mut().trust_all();
        let Some(jobs) = &mut self.jobs else {
            return was_distrusted;
        };
        let rules = self.data.streams.rules();
        jobs.repair_alone(self.data.streams.uncounted_mut(), rules) || was_distrusted
    }

    pub(super) fn capacity(&self, max_bytes: u64) -> Capacity<'_> {
        Capacity::new(&self.data.streams, self.jobs.as_deref(), max_bytes)
    }

    /// Fails if the region must not grow, because it cannot write its files.
    pub(super) fn applier(&mut self) -> Result<Applier<'_>, FileError> {
        if let Some(jobs) = &self.jobs {
            jobs.check_memory()?;
        }
        Ok(Applier {
            data: &mut self.data,
            jobs: self.jobs.as_deref_mut(),
        })
    }
}

/// The records in memory, as a multiple of the size at which a flush begins. 0 unless one is running.
pub fn flush_backlog(region: &RegionState) -> u64 {
    let jobs = region.jobs.as_ref();
    jobs.map_or(0, |jobs| jobs.flush_backlog(&region.data.streams))
}

/// A wrapping sum that each command changes alike on all voters. `None` before the rules of
/// `records-3`, because correct replicas could differ until then.
pub fn effects_of(region: &RegionState) -> Option<u64> {
    let streams = &region.data.streams;
    (streams.rules() >= Rules::Records3).then(|| {
        streams
            .effects()
            .wrapping_add(region.data.receipts.effects())
    })
}

impl Default for RegionState {
    fn default() -> Self {
        RegionState::new()
    }
}
