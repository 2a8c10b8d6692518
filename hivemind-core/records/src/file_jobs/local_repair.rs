//! Runs the [repairing](crate::stream::RepairStep) of damaged streams, one step at a time.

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
    Disk(FileError),
    /// Earlier versions can neither send records, nor read a manifest that misses some.
    NeedsFeature,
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
