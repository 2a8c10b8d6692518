//! Brings this voter to the state of the leader's snapshot. The voter keeps its own files.
//!
//! In plain Raft, a follower behind the leader's log installs a whole snapshot. A region can be as
//! large as a disk, and two voters split the same records into different files. So that would
//! transfer and store everything again. A catch-up transfers only the difference.
//!
//! It makes three passes over the streams, each with its [stages](Stage). All that is not in the
//! maps comes with the manifest.
//!
//! 1. It removes the records that the snapshot lacks. That frees space before any stream needs it.
//! 2. It adds the new records, as a write would.
//! 3. It [proves](Proof) that it has the content of the snapshot, and corrects what differs.
//!
//! This is safe because it works on a clone, so the replica keeps its state until the new one is
//! whole. A page changes that clone entirely or not at all. If the clone still differs after its
//! correction, the result is [`CatchUpStep::Mismatch`].

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use hivemind_types::caught_panic::catch_panic;
use hivemind_types::time::Time;

use super::digest_exchange::{DigestExchange, ExchangeStep};
use super::pages::{FIRST_PAGE_BYTES, MEMORY_FACTOR, has_flush_backlog, wanted_records};
use crate::file_jobs::{BlockReason, FileJobs, Outcome, start_job};
use crate::handlers::repair_requests::{
    Answer, Answered, Asked, Content, MAX_PAGE_BYTES, Question,
};
use crate::model::{Revision, RevisionExt as _, RevisionSet, RevisionSetExt as _, StreamName};
use crate::region::file_backed::FileBacked as _;
use crate::region::state::RegionState;
use crate::state::digest::{Agreement, ContentDigest};
use crate::storage::{AnyMap as _, FileError, FileId, Files, Part, ReadError};
use crate::stream::map::StreamMap;
use crate::stream::record_map::revisions_of;
use crate::stream::{Correction, RecordPage, Stream};

/// How a voter can get to the state of a snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Plan {
    /// It fetches the files that the snapshot names.
    Files,
    /// It uses a [`CatchUp`].
    Records,
    /// The snapshot misses records that this voter may have. It must wait for the repair of the
    /// leader.
    Wait,
}

impl Plan {
    /// `can_catch_up`: the leader knows the requests, and no [`CatchUpStep::Mismatch`] has
    /// happened.
    pub fn new(own: &RegionState, newer: &RegionState, can_catch_up: bool) -> Plan {
        let mut misses_older = false;
        let mut misses_newer = false;
        for (name, stream) in newer.data.streams.iter() {
            let missing = &stream.records.missing.revisions;
            let last = own
                .data
                .streams
                .get(name)
                .map_or(Revision(0), |own| own.last);
            if !missing.is_subset(&stream.records.lost) {
                return Plan::Wait;
            }
            misses_older |= missing.overlaps(Revision(0)..=last);
            misses_newer |= missing.overlaps(last.next()..=Revision::MAX);
        }
        let is_useful = misses_older || !(own.file_ids().is_empty() || newer.file_ids().is_empty());
        let is_related = own
            .data
            .streams
            .revisions
            .has_recoveries_of(&newer.data.streams.revisions);
        if can_catch_up && is_useful && is_related && !misses_newer {
            Plan::Records
        } else if misses_older {
            Plan::Wait
        } else {
            Plan::Files
        }
    }
}

/// What the owner of a [`CatchUp`] does next.
pub enum CatchUpStep {
    /// Jobs are running. The owner polls again at the next tick.
    Wait,
    /// The state of the snapshot must respond to this.
    Ask(Question),
    /// The state of the snapshot, in the files of this node.
    Done(Box<RegionState>),
    /// The own state does not lead to that of the snapshot.
    Mismatch,
}

/// How a [`CatchUp`] makes sure that the records which it keeps are those of the snapshot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Proof {
    /// It compares digests, and fetches the ranges that differ. The leader needs a
    /// [`SnapshotSource`](crate::SnapshotSource).
    Digests,
    /// It fetches them all, and compares each.   That is the way on if digests cannot decide.
    Records,
    /// The own state is the unchanged result of a catch-up with the same leader.
    Earlier,
}

/// A new [`CatchUp`] has [`Proof::Records`].
pub fn set_proof(catch_up: &mut CatchUp, proof: Proof) {
    catch_up.proof = proof;
}

/// Whether the former state has records that the leader never had. It may be their only copy.
pub fn has_dropped_records(catch_up: &CatchUp) -> bool {
    catch_up.has_dropped_records
}

/// Whether a [`CatchUp`] that waits can do nothing until the disk works and has space.
pub fn waits_for_disk(catch_up: &CatchUp) -> bool {
    catch_up.job.is_none() && !catch_up.digests.is_running() && catch_up.failure().is_some()
}

/// How far a stream is. The stages follow each other in this order.
#[derive(Clone, Copy)]
enum Stage {
    /// Asks which records from `first` on are removed.
    ListRemovals {
        first: Revision,
    },
    /// A job removes them, so that `kept` records are left.
    Remove {
        kept: u64,
    },
    /// Fetches the last ends of the records that were replaced after a revision.
    LastEnds {
        after: Revision,
    },
    NewRecords,
    /// Fetches the TTLs of the records after a revision.
    Lifetimes {
        after: Revision,
    },
    /// Fetches the unconfirmed records, and takes those that differ.
    Correct,
    /// Waits until the stream has its indexes, and no damage.
    Complete,
}

/// A stream after a job.
struct ChangedStream {
    stream: Stream,
    /// Whether its indexes are still valid.
    is_indexed: bool,
}

/// The files that may have records after a revision.
fn files_after(stream: &Stream, revision: Revision) -> impl Iterator<Item = &Part> {
    stream
        .records
        .map
        .parts()
        .iter()
        .filter(move |part| *revisions_of(part).end() > revision)
}

/// A state on its way to that of a snapshot.
pub struct CatchUp {
    /// Only their maps are valid. All else comes from `newer`.
    own: StreamMap,
    jobs: FileJobs,
    newer: RegionState,
    /// The work that is left, the current one last.
    tasks: Vec<(StreamName, Stage)>,
    proof: Proof,
    digests: DigestExchange,
    /// The revisions whose records may differ from those of the snapshot.
    unconfirmed: BTreeMap<StreamName, RevisionSet>,
    /// Whether the corrections for this snapshot have begun.
    is_corrected: bool,
    has_dropped_records: bool,
    /// The own indexes contradict each other so that they take no new record.
    is_broken: bool,
    /// The revisions without a record in the current stream of the snapshot, as far as they are
    /// listed.
    absent: RevisionSet,
    /// The job that changes the current stream.
    job: Option<Outcome<ChangedStream, ReadError>>,
    /// The streams whose indexes must be derived again.
    unindexed: BTreeSet<StreamName>,
    /// The own files whose records are all removed.
    obsolete: Vec<FileId>,
    /// Whether the last request was for missing records.
    is_fetching_missing: bool,
    page_bytes: u64,
    fetched_bytes: u64,
    expected_bytes: u64,
}

impl CatchUp {
    /// Begins with the state of the replica. The [`Plan`] must allow it.
    pub fn new(own: &RegionState, newer: RegionState, files: &Arc<dyn Files>) -> Self {
        let mut catch_up = CatchUp {
            own: StreamMap::clone(&own.data.streams),
            jobs: FileJobs::new(files),
            newer: RegionState::new(),
            tasks: Vec::new(),
            proof: Proof::Records,
            digests: DigestExchange::default(),
            unconfirmed: own
                .data
                .streams
                .iter()
                .map(|(name, own)| (name.clone(), RevisionSet::of(Revision(1)..=own.last)))
                .collect(),
            is_corrected: false,
            has_dropped_records: false,
            is_broken: false,
            absent: RevisionSet::default(),
            job: None,
            unindexed: BTreeSet::new(),
            obsolete: Vec::new(),
            is_fetching_missing: false,
            page_bytes: FIRST_PAGE_BYTES,
            fetched_bytes: 0,
            expected_bytes: 0,
        };
        catch_up.aim_at(newer);
        catch_up
    }

    /// Continues towards another snapshot, which is not older than the last one. What has arrived
    /// stays.
    pub fn aim_at(&mut self, newer: RegionState) {
        let mut former = std::mem::take(&mut self.own);
        self.expected_bytes = self.fetched_bytes + newer.data.streams.memory();
        for (name, target) in newer.data.streams.iter() {
            let kept = former
                .remove(name)
                .filter(|own| own.config.is_table == target.config.is_table);
            let mut stream = kept.unwrap_or_else(|| Stream::new(target.config, Revision(0), true));
            // A log that gives up the newest record of a subject indexes the one before it.
            if stream.gaps != target.gaps {
                stream.gaps = target.gaps.clone();
                stream.drop_indexes();
                self.unindexed.insert(name.clone());
            }
            stream.begin_catch_up(target);
            self.expected_bytes += files_after(target, stream.last)
                .map(Part::bytes)
                .sum::<u64>();
            self.own.insert(name.clone(), stream);
        }
        let deleted = former
            .values()
            .flat_map(|stream| stream.records.map.parts());
        self.obsolete.extend(deleted.map(Part::id));
        self.jobs = FileJobs::new(&self.jobs.files);
        self.jobs.allow_repairs(newer.data.streams.rules());
        debug_assert!(
            self.own.keys().eq(newer.data.streams.keys()),
            "the clone has the streams of the snapshot"
        );
        self.newer = newer;
        self.tasks.clear();
        self.plan_pass(|stream| Stage::LastEnds { after: stream.last });
        self.plan_pass(|_| Stage::ListRemovals { first: Revision(0) });
        self.digests = DigestExchange::default();
        self.is_corrected = false;
        self.job = None;
        self.page_bytes = FIRST_PAGE_BYTES;
    }

    /// Puts a task for each stream before all others.
    fn plan_pass(&mut self, first_stage: impl Fn(&Stream) -> Stage) {
        self.tasks.extend(
            self.own
                .iter()
                .map(|(name, stream)| (name.clone(), first_stage(stream))),
        );
    }

    /// The size of the records that have arrived, and about that of all. In bytes.
    pub fn progress(&self) -> (u64, u64) {
        (
            self.fetched_bytes,
            self.expected_bytes.max(self.fetched_bytes),
        )
    }

    /// Why it cannot write its files.
    pub fn failure(&self) -> Option<FileError> {
        let no_space = || {
            self.lacks_space().then(|| {
                FileError::Failed(
                    "the disk has no room for the records that this host has missed".into(),
                )
            })
        };
        self.jobs.failure().cloned().or_else(no_space)
    }

    fn lacks_space(&self) -> bool {
        self.jobs.files.room_with_reserve() < MEMORY_FACTOR * self.jobs.files.sizes().memory_bytes
    }

    /// If space is short, the files of the replica that can go before the new state is whole: the
    /// region has removed all their records.
    pub fn take_obsolete_files(&mut self) -> Vec<FileId> {
        if self.jobs.files.room() < 0 || self.failure().is_some() {
            std::mem::take(&mut self.obsolete)
        } else {
            Vec::new()
        }
    }

    /// Call this at each tick unless a request is open, and after each response.
    pub fn poll(&mut self, now: Time) -> CatchUpStep {
        if self.is_broken {
            return CatchUpStep::Mismatch;
        }
        if !self.finish_job() {
            return CatchUpStep::Wait;
        }
        self.jobs.poll_during_catch_up(&mut self.own, now);
        loop {
            let step = match self.tasks.last().cloned() {
                Some((name, stage)) => self.advance(&name, stage),
                None => self.prove(),
            };
            if let Some(step) = step {
                return step;
            }
        }
    }

    /// The next step after all tasks. `None`: there is more to do at once.
    fn prove(&mut self) -> Option<CatchUpStep> {
        if !self.jobs.is_idle() {
            return Some(CatchUpStep::Wait);
        }
        match self.proof {
            Proof::Records if !self.is_corrected => self.begin_corrections(),
            Proof::Records | Proof::Earlier => Some(self.finish()),
            Proof::Digests => {
                if !self.digests.is_running() {
                    let own = RegionState {
                        jobs: Some(Box::new(self.jobs.clone())),
                        ..self.assemble()
                    };
                    self.digests.begin(&own);
                }
                match self.digests.poll() {
                    ExchangeStep::Wait => Some(CatchUpStep::Wait),
                    ExchangeStep::Ask(question) => Some(CatchUpStep::Ask(question)),
                    ExchangeStep::Finished { own, of_leader } => self.judge(&own, &of_leader),
                }
            }
        }
    }

    fn judge(&mut self, own: &ContentDigest, of_leader: &ContentDigest) -> Option<CatchUpStep> {
        if own.is_usable() && !own.is_complete() {
            // The digest has met damage. Another one follows the repair.
            self.plan_pass(|_| Stage::Complete);
            return Some(CatchUpStep::Wait);
        }
        match own.compare(of_leader) {
            Agreement::Equal => Some(self.finish()),
            Agreement::Unknown => {
                self.proof = Proof::Records;
                None
            }
            Agreement::Different(_) if self.is_corrected => Some(CatchUpStep::Mismatch),
            Agreement::Different(difference) => {
                self.unindexed.extend(difference.streams.keys().cloned());
                self.unconfirmed = difference.streams;
                self.begin_corrections()
            }
        }
    }

    fn begin_corrections(&mut self) -> Option<CatchUpStep> {
        self.is_corrected = true;
        self.plan_pass(|_| Stage::Correct);
        None
    }

    /// The state of the snapshot with the own maps.
    fn assemble(&self) -> RegionState {
        let mut region = self.newer.clone();
        for (name, own) in self.own.iter() {
            region.data.streams.uncounted_mut()[name].take_maps(own.clone());
        }
        region
    }

    fn finish(&self) -> CatchUpStep {
        let done = self.assemble();
        // A manifest whose counts do not fit would not load again.
        if !done
            .data
            .streams
            .iter()
            .all(|(name, stream)| stream.has_counts_of(&self.newer.data.streams[name]))
        {
            return CatchUpStep::Mismatch;
        }
        done.data.streams.debug_assert_invariants();
        CatchUpStep::Done(Box::new(done))
    }

    /// Returns false while the job runs. One that has failed starts again.
    fn finish_job(&mut self) -> bool {
        let Some(outcome) = self.job.take_if(|outcome| outcome.get().is_some()) else {
            return self.job.is_none();
        };
        debug_assert!(
            self.jobs.is_idle(),
            "no file job works on a stream that is going to be replaced"
        );
        let Ok(ChangedStream {
            stream: changed,
            is_indexed,
        }) = outcome.wait()
        else {
            return true;
        };
        let (name, stage) = self
            .tasks
            .last()
            .cloned()
            .expect("a job belongs to the current task");
        let stream = &mut self.own[&name];
        let former = std::mem::replace(stream, changed.clone());
        if let Stage::Remove { .. } = stage {
            let is_gone = |part: &&Part| {
                !changed
                    .records
                    .map
                    .parts()
                    .iter()
                    .any(|kept| kept.is_same(part))
            };
            self.obsolete.extend(
                former
                    .records
                    .map
                    .parts()
                    .iter()
                    .filter(is_gone)
                    .map(Part::id),
            );
            self.tasks.pop();
        } else {
            self.unindexed.remove(&name);
        }
        if !is_indexed {
            stream.drop_indexes();
            self.unindexed.insert(name);
        }
        true
    }

    /// Changes the current stream in a job, as soon as no other job works on it. `change` returns
    /// whether the indexes are valid.
    fn start_job(
        &mut self,
        name: &StreamName,
        change: impl FnOnce(&mut Stream, &dyn Files) -> Result<bool, ReadError> + Send + 'static,
    ) -> CatchUpStep {
        if self.jobs.is_idle() {
            let mut stream = self.own[name].clone();
            self.job = Some(start_job(&self.jobs.files, move |files| {
                let is_indexed = change(&mut stream, files)?;
                Ok(ChangedStream { stream, is_indexed })
            }));
        }
        CatchUpStep::Wait
    }

    /// The next step for the current stream. `None`: it has only moved to the next stage.
    fn advance(&mut self, name: &StreamName, stage: Stage) -> Option<CatchUpStep> {
        debug_assert!(self.job.is_none(), "a stream rests while its job runs");
        self.is_fetching_missing = false;
        if self.own[name].has_suspect_records() {
            return Some(CatchUpStep::Wait);
        }
        // The removals come before any repair, because the leader cannot send a record that it has
        // removed.
        let is_removing = matches!(stage, Stage::ListRemovals { .. } | Stage::Remove { .. });
        if !is_removing && let Some(step) = self.prepare_for_writes(name, stage) {
            return Some(step);
        }

        let stream = &self.own[name];
        let target = &self.newer.data.streams[name];
        match stage {
            Stage::ListRemovals { .. } if stream.records.len() == 0 => self.finish_task(),
            Stage::ListRemovals { first } => Some(self.ask(
                name,
                Content::Removals {
                    first,
                    last: stream.last,
                    count: stream.records.len(),
                },
            )),

            Stage::Remove { kept } if kept == stream.records.len() => self.finish_task(),
            Stage::Remove { kept } => {
                let absent = self.absent.clone();
                Some(self.start_job(name, move |stream, _| stream.remove_absent(&absent, kept)))
            }

            Stage::LastEnds { after }
                if after >= target.last || !target.config.is_table || stream.records.len() == 0 =>
            {
                self.enter(Stage::NewRecords)
            }
            Stage::LastEnds { after } => Some(self.ask(
                name,
                Content::LastEnds {
                    after,
                    last: stream.last,
                },
            )),

            Stage::NewRecords if stream.last >= target.last => {
                self.enter(Stage::Lifetimes { after: Revision(0) })
            }
            Stage::NewRecords
                if self.lacks_space() && files_after(target, stream.last).next().is_some() =>
            {
                Some(CatchUpStep::Wait)
            }
            Stage::NewRecords => Some(self.ask(
                name,
                Content::Records(RevisionSet::of(stream.last.next()..=target.last)),
            )),

            Stage::Lifetimes { .. } if !target.has_lifetimes() => self.enter(Stage::Complete),
            Stage::Lifetimes { after } => Some(self.ask(name, Content::Lifetimes { after })),

            Stage::Correct if self.left_to_confirm(name).is_empty() => self.enter(Stage::Complete),
            Stage::Correct => Some(self.ask(name, wanted_records(&self.left_to_confirm(name)))),

            Stage::Complete => {
                debug_assert!(
                    stream.last >= target.last,
                    "a complete stream has all new records"
                );
                debug_assert!(
                    !self.unindexed.contains(name),
                    "a complete stream has its indexes"
                );
                self.finish_task()
            }
        }
    }

    /// A write needs memory, the older records and the indexes. Returns the step that provides the
    /// first of these that the stream lacks.
    fn prepare_for_writes(&mut self, name: &StreamName, stage: Stage) -> Option<CatchUpStep> {
        if has_flush_backlog(&self.own, Some(&self.jobs)) {
            return Some(CatchUpStep::Wait);
        }
        let stream = &self.own[name];
        let missing = stream
            .records
            .missing
            .revisions
            .without(&stream.records.lost);
        if !missing.is_empty() {
            self.is_fetching_missing = true;
            return Some(self.ask(name, wanted_records(&missing)));
        }
        // A correction does not use the indexes, and may outdate them again.
        if matches!(stage, Stage::Correct) {
            return None;
        }
        if self.unindexed.contains(name) {
            return Some(
                self.start_job(name, |stream, files| stream.reindex(files).map(|()| true)),
            );
        }
        if stream.suspect_files().next().is_some() {
            let is_beyond_repair =
                self.jobs.local_repair.block_reason(name) == Some(&BlockReason::NotDerivable);
            return Some(if is_beyond_repair {
                CatchUpStep::Mismatch
            } else {
                CatchUpStep::Wait
            });
        }
        None
    }

    fn ask(&self, stream: &StreamName, content: Content) -> CatchUpStep {
        CatchUpStep::Ask(Question(Asked::Page {
            stream: stream.clone(),
            content,
            max_bytes: self.page_bytes,
        }))
    }

    fn enter(&mut self, stage: Stage) -> Option<CatchUpStep> {
        self.tasks.last_mut().expect("a task is running").1 = stage;
        None
    }

    fn finish_task(&mut self) -> Option<CatchUpStep> {
        self.tasks.pop();
        None
    }

    /// The unconfirmed revisions of a stream, without the lost ones.
    fn left_to_confirm(&self, name: &StreamName) -> RevisionSet {
        let lost = &self.newer.data.streams[name].records.lost;
        self.unconfirmed
            .get(name)
            .map(|revisions| revisions.without(lost))
            .unwrap_or_default()
    }

    /// The revisions of which a page has all records. Another history may have used some that the
    /// snapshot has not reached.
    fn covered_by(&self, page: &RecordPage) -> RevisionSet {
        let mut covered = page.covered.clone();
        covered.insert(self.newer.revision().next()..=Revision::MAX);
        covered
    }

    fn correct(
        &mut self,
        name: &StreamName,
        stream: &mut Stream,
        page: RecordPage,
    ) -> Result<(), ReadError> {
        let wanted = self.left_to_confirm(name);
        let compared = wanted.intersection(&self.covered_by(&page));
        let Correction {
            has_changed,
            has_dropped,
        } = stream.correct(&compared, page, &self.newer.data.streams[name])?;
        self.unconfirmed
            .insert(name.clone(), wanted.without(&compared));
        self.has_dropped_records |= has_dropped;
        if has_changed {
            self.unindexed.insert(name.clone());
        }
        Ok(())
    }

    /// Takes the response to the last request.
    pub fn take(&mut self, answer: Answer) {
        let Some((name, stage)) = self.tasks.last().cloned() else {
            return self.digests.take(answer);
        };
        self.fetched_bytes += answer.record_bytes();
        self.page_bytes = (2 * self.page_bytes).min(MAX_PAGE_BYTES);
        let mut stream = self.own[&name].clone();
        let next = match (answer.0, stage) {
            (Answered::Records(page), stage) if self.is_fetching_missing => {
                let absent = self.covered_by(&page).without(
                    &page
                        .records
                        .iter()
                        .map(|(record, _)| record.revision)
                        .collect(),
                );
                stream.restore_missing(page.records);
                stream.records.missing.rule_out(&absent);
                Ok(stage)
            }
            (Answered::Removals(page), Stage::ListRemovals { first }) => {
                if first == Revision(0) {
                    self.absent = RevisionSet::default();
                }
                self.absent.add(&page.absent);
                Ok(page
                    .next
                    .map_or(Stage::Remove { kept: page.kept }, |first| {
                        Stage::ListRemovals { first }
                    }))
            }
            (Answered::Ends(page), Stage::LastEnds { .. }) => {
                stream.take_last_ends(&page).map(|()| {
                    page.next
                        .map_or(Stage::NewRecords, |after| Stage::LastEnds { after })
                })
            }
            (Answered::Records(page), Stage::NewRecords) => {
                // A replica that differs may break any invariant, and must still get the files of
                // the leader.
                let Ok(taken) = catch_panic(|| stream.take_new_records(page)) else {
                    self.is_broken = true;
                    return;
                };
                taken.map(|()| Stage::NewRecords)
            }
            (Answered::Ends(page), Stage::Lifetimes { .. }) => {
                stream.take_lifetimes(&page).map(|()| {
                    page.next
                        .map_or(Stage::Complete, |after| Stage::Lifetimes { after })
                })
            }
            (Answered::Records(page), Stage::Correct) => self
                .correct(&name, &mut stream, page)
                .map(|()| Stage::Correct),
            // The response does not fit the request, which the next poll retries.
            _ => return,
        };
        // After an error, the page is asked for again when the damaged file is repaired.
        if let Ok(stage) = next {
            self.enter(stage);
            self.own.insert(name, stream);
        }
    }
}
