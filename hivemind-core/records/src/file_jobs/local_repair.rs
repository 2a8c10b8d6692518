//! Schedules the repair of damaged streams from this node's own files.
//!
//! # The problem
//!
//! Raft assumes that applied state stays intact, but a disk can corrupt a file long after the log
//! behind it was compacted. Dropping the whole replica would also drop good records, of which this
//! voter may have the last copy. So the voter keeps what it can read, and rebuilds its indexes from
//! the records. It [fetches](crate::repair::Repair) only the unreadable records from other voters.
//!
//! A repair may read a whole stream, which is too slow for the thread that applies commands. So it
//! runs as a series of [steps](RepairStep), each in a background job. A region runs one at a time.
//!
//! # The states of a stream
//!
//! | state | meaning | next |
//! |---|---|---|
//! | intact | no file is suspect, no record is missing | damaged, if a read or scrub fails |
//! | damaged | it waits for the job | running |
//! | running | a job works on a clone | intact or damaged after progress, else backing off |
//! | backing off | the last step made no progress | damaged, after a pause or in a new [`Situation`] |
//!
//! # Why it is safe
//!
//! - Files are immutable. A job writes new ones, and only [`Stream::finish_repair`] puts them into
//!   the live stream, between commands.
//! - Commands continue during the job. If they have removed an entry that the job found unreadable,
//!   the result is stale and is dropped.
//! - An unreadable record is counted as *missing*, not as deleted. A read that needs it fails, so
//!   this replica cannot silently compute another result than the others.
//! - Entries that are only [plausible](Evidence::Plausible) are a last resort. They are accepted
//!   once all voters were asked in vain, or if the replica [continues
//!   alone](FileJobs::repair_alone).

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_types::time::Time;

use super::{FileJobs, Outcome, start_job};
use crate::model::{RevisionSetExt as _, StreamName};
use crate::request::Rules;
use crate::storage::{Evidence, FileError, ReadError};
use crate::stream::map::StreamMap;
use crate::stream::{RepairError, RepairStep, Stream};

/// After a step without progress, the next one waits. The time doubles between these two.
const MIN_PAUSE: Duration = Duration::from_millis(500);
const MAX_PAUSE: Duration = Duration::from_secs(30);
/// A fault that has passed must be noticed before its records count as lost.
const MAX_PAUSE_BEFORE_LOSS: Duration = Duration::from_secs(2);

/// What keeps a node from repairing a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum BlockReason {
    /// The operating system has failed a read or a write.
    Disk(FileError),
    /// Earlier versions can neither send records, nor read a manifest that misses some.
    NeedsFeature,
    /// An index is damaged, and so is the data from which it could be rebuilt.
    NotDerivable,
}

/// What one step has achieved.
#[derive(PartialEq, Eq)]
enum RepairOutcome {
    /// The stream has changed, so the next step can start at once.
    Progress,
    /// The step found nothing to restore, met further damage, or its result was stale.
    NoProgress,
    Blocked(BlockReason),
}

/// A step that runs as a job.
#[derive(Clone)]
struct RunningStep {
    stream: StreamName,
    /// As of the start of the job.
    situation: Situation,
    outcome: Outcome<RepairStep, RepairError>,
}

/// The wait of a stream after a step without progress.
#[derive(Clone)]
struct Backoff {
    at: Time,
    pause: Duration,
    /// If it changes, the pause ends.
    situation: Situation,
    block_reason: Option<BlockReason>,
}

/// What decides whether a step can make progress.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Situation {
    suspect_files: usize,
    misses_records: bool,
    has_lost_records: bool,
    may_miss_records: bool,
    evidence: Evidence,
}

/// The schedule of one region. It is neither replicated nor stored.
#[derive(Clone, Default)]
pub(crate) struct LocalRepair {
    /// Whether the cluster has the feature `records-3`.
    pub(crate) may_miss_records: bool,
    running: Option<RunningStep>,
    backoffs: BTreeMap<StreamName, Backoff>,
    has_suspects: bool,
    /// Whether all voters were asked in vain for what is missing.
    is_last_resort: bool,
    /// Whether the next steps may still take records from a file that is not confirmed.
    pub(super) has_unexamined_files: bool,
}

impl LocalRepair {
    pub(crate) fn is_running(&self) -> bool {
        self.running.is_some()
    }

    pub(crate) fn block_reason(&self, name: &StreamName) -> Option<&BlockReason> {
        self.backoffs.get(name)?.block_reason.as_ref()
    }

    fn situation(&self, stream: &Stream) -> Situation {
        Situation {
            suspect_files: stream.suspect_files().count(),
            misses_records: stream.records.missing.count > 0,
            has_lost_records: !stream.records.lost.is_empty(),
            may_miss_records: self.may_miss_records,
            evidence: if self.is_last_resort && stream.has_unconfirmed_damage() {
                Evidence::Plausible
            } else {
                Evidence::Confirmed
            },
        }
    }

    /// Applies the result of a step.
    fn apply(
        &self,
        stream: &mut Stream,
        result: &Result<RepairStep, RepairError>,
    ) -> RepairOutcome {
        match result {
            Ok(RepairStep::Records { file_repair, .. })
                if file_repair.unreadable.len() > 0 && !self.may_miss_records =>
            {
                RepairOutcome::Blocked(BlockReason::NeedsFeature)
            }
            Ok(step) => {
                if stream.finish_repair(step) {
                    RepairOutcome::Progress
                } else {
                    RepairOutcome::NoProgress
                }
            }
            Err(RepairError::NotDerivable) => RepairOutcome::Blocked(BlockReason::NotDerivable),
            Err(RepairError::Unreadable(ReadError::File(error @ FileError::Failed(_)))) => {
                RepairOutcome::Blocked(BlockReason::Disk(error.clone()))
            }
            Err(RepairError::Unreadable(_)) => RepairOutcome::NoProgress,
        }
    }
}

impl FileJobs {
    /// Takes over what other readers have found, such as a backup.
    fn suspect_damaged_files(&self, streams: &StreamMap) {
        let damaged = self.files.damaged();
        for part in streams.parts().filter(|part| damaged.contains(&part.id())) {
            part.set_suspect(true);
        }
    }

    pub(super) fn poll_local_repair(&mut self, streams: &mut StreamMap, now: Time) {
        self.finish_repair_step(streams, now);
        self.suspect_damaged_files(streams);
        let local_repair = &mut self.local_repair;
        let had_suspects = std::mem::replace(
            &mut local_repair.has_suspects,
            streams.parts().any(|part| part.is_suspect()),
        );
        // Disk faults come in groups, so the first one triggers a scrub of all files.
        if local_repair.has_suspects && !had_suspects && !self.scrubber.is_running() {
            self.scrubber.check_all();
        }
        if !local_repair.is_running() {
            self.start_repair_step(streams, now);
        }
    }

    /// Starts a job for the first damaged stream that is not backing off.
    fn start_repair_step(&mut self, streams: &StreamMap, now: Time) {
        let local_repair = &mut self.local_repair;
        local_repair.is_last_resort = self.is_loss_confirmed;
        let mut backoffs = std::mem::take(&mut local_repair.backoffs);
        backoffs.retain(|name, backoff| {
            streams
                .get(name)
                .is_some_and(|stream| local_repair.situation(stream) == backoff.situation)
        });
        local_repair.backoffs = backoffs;
        local_repair.has_unexamined_files = streams.iter().any(|(name, stream)| {
            stream.has_unconfirmed_damage() && !local_repair.backoffs.contains_key(name)
        });
        let is_due = |name: &StreamName| {
            local_repair
                .backoffs
                .get(name)
                .is_none_or(|backoff| now.since(backoff.at) >= backoff.pause)
        };
        let Some((name, stream)) = streams
            .iter()
            .find(|(name, stream)| stream.is_damaged() && is_due(name))
        else {
            return;
        };
        let clone = stream.clone();
        let situation = local_repair.situation(stream);
        local_repair.running = Some(RunningStep {
            stream: name.clone(),
            situation,
            outcome: start_job(&self.files, move |files| {
                clone.repair_locally(situation.evidence, files)
            }),
        });
    }

    fn finish_repair_step(&mut self, streams: &mut StreamMap, now: Time) {
        let local_repair = &mut self.local_repair;
        let Some(RunningStep {
            stream: name,
            situation,
            outcome,
        }) = local_repair
            .running
            .take_if(|step| step.outcome.get().is_some())
        else {
            return;
        };
        let Some(stream) = streams.get_mut(&name) else {
            return;
        };
        let former = local_repair.backoffs.remove(&name);
        if matches!(outcome.wait(), Ok(RepairStep::Records { .. })) {
            // No voter was asked for these records yet.
            self.is_loss_confirmed = false;
        }
        let block_reason = match local_repair.apply(stream, outcome.wait()) {
            RepairOutcome::Progress => {
                self.is_outdated = true;
                return;
            }
            RepairOutcome::NoProgress => None,
            RepairOutcome::Blocked(reason) => Some(reason),
        };

        let max_pause = if stream.records.missing.may_return() && !self.is_fault_lasting {
            MAX_PAUSE_BEFORE_LOSS
        } else {
            MAX_PAUSE
        };
        let pause = former.map_or(MIN_PAUSE, |former| (former.pause * 2).min(max_pause));
        local_repair.backoffs.insert(
            name,
            Backoff {
                at: now,
                pause,
                situation,
                block_reason,
            },
        );
    }

    /// Repairs a clone that continues without the other voters, and takes the records that it
    /// misses as lost. It waits for the disk. Returns whether something has changed.
    pub(crate) fn repair_alone(&mut self, streams: &mut StreamMap, rules: Rules) -> bool {
        self.suspect_damaged_files(streams);
        self.local_repair.may_miss_records |= rules >= Rules::Records3;
        let mut has_changed = false;
        for name in streams.names() {
            let stream = &mut streams[&name];
            loop {
                let step = stream
                    .clone()
                    .repair_locally(Evidence::Plausible, &*self.files);
                if self.local_repair.apply(stream, &step) != RepairOutcome::Progress {
                    // The mark would also hide the records that return, so it comes last.
                    if stream
                        .records
                        .missing
                        .revisions
                        .is_subset(&stream.records.lost)
                    {
                        break;
                    }
                    stream.records.lost.add(&stream.records.missing.revisions);
                }
                has_changed = true;
            }
        }
        has_changed
    }
}
