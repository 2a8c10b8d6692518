//! Runs the [mending](crate::stream::Mending) of damaged streams, one step at a time.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_types::time::Time;

use super::{FileJobs, Outcome, start_job};
use crate::model::{RevisionSetExt as _, StreamName};
use crate::request::Rules;
use crate::storage::{Evidence, FileError, ReadError};
use crate::stream::map::StreamMap;
use crate::stream::{Mending, MendingError, Stream};

/// After a step without progress, the next one waits. The time doubles between these two.
const MIN_PAUSE: Duration = Duration::from_millis(500);
const MAX_PAUSE: Duration = Duration::from_secs(30);
/// A fault that has passed must be noticed before its records count as lost.
const MAX_PAUSE_BEFORE_LOSS: Duration = Duration::from_secs(2);

/// What keeps a node from mending a stream.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
    Disk(FileError),
    /// Earlier versions can neither send records, nor read a manifest that misses some.
    NeedsFeature,
    NotDerivable,
}

#[derive(Clone)]
struct Setback {
    at: Time,
    pause: Duration,
    /// If it changes, the pause ends.
    situation: Situation,
    obstacle: Option<Obstacle>,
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
pub(crate) struct Mender {
    /// Whether the cluster has the feature `records-3`.
    pub(crate) may_miss_records: bool,
    running: Option<(StreamName, Situation, Outcome<Mending, MendingError>)>,
    setbacks: BTreeMap<StreamName, Setback>,
    has_suspects: bool,
    /// Whether all voters were asked in vain for what is missing.
    is_last_resort: bool,
    /// Whether the next steps may still take records from a file that is not confirmed.
    pub(super) has_unexamined_files: bool,
}

impl Mender {
    pub(crate) fn is_running(&self) -> bool {
        self.running.is_some()
    }

    pub(crate) fn obstacle(&self, name: &StreamName) -> Option<&Obstacle> {
        self.setbacks.get(name)?.obstacle.as_ref()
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
    ///
    /// # Errors
    /// It made no progress.
    fn apply(
        &self,
        stream: &mut Stream,
        result: &Result<Mending, MendingError>,
    ) -> Result<(), Option<Obstacle>> {
        match result {
            Ok(Mending::Records { rescue, .. })
                if rescue.unreadable.len() > 0 && !self.may_miss_records =>
            {
                Err(Some(Obstacle::NeedsFeature))
            }
            Ok(mending) => stream.finish_mending(mending).then_some(()).ok_or(None),
            Err(MendingError::NotDerivable) => Err(Some(Obstacle::NotDerivable)),
            Err(MendingError::Unreadable(ReadError::File(error @ FileError::Failed(_)))) => {
                Err(Some(Obstacle::Disk(error.clone())))
            }
            Err(MendingError::Unreadable(_)) => Err(None),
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

    pub(super) fn tend_damage(&mut self, streams: &mut StreamMap, now: Time) {
        self.finish_mending(streams, now);
        self.suspect_damaged_files(streams);
        let mender = &mut self.mender;
        let had_suspects = std::mem::replace(
            &mut mender.has_suspects,
            streams.parts().any(|part| part.is_suspect()),
        );
        if mender.has_suspects && !had_suspects && !self.verifier.is_running() {
            self.verifier.check_all();
        }
        if mender.is_running() {
            return;
        }
        mender.is_last_resort = self.is_loss_confirmed;
        let mut setbacks = std::mem::take(&mut mender.setbacks);
        setbacks.retain(|name, setback| {
            streams
                .get(name)
                .is_some_and(|stream| mender.situation(stream) == setback.situation)
        });
        mender.setbacks = setbacks;
        mender.has_unexamined_files = streams.iter().any(|(name, stream)| {
            stream.has_unconfirmed_damage() && !mender.setbacks.contains_key(name)
        });
        let is_due = |name: &StreamName| {
            mender
                .setbacks
                .get(name)
                .is_none_or(|setback| now.since(setback.at) >= setback.pause)
        };
        let Some((name, stream)) = streams
            .iter()
            .find(|(name, stream)| stream.is_damaged() && is_due(name))
        else {
            return;
        };
        let clone = stream.clone();
        let situation = mender.situation(stream);
        mender.running = Some((
            name.clone(),
            situation,
            start_job(&self.files, move |files| {
                clone.mend(situation.evidence, files)
            }),
        ));
    }

    fn finish_mending(&mut self, streams: &mut StreamMap, now: Time) {
        let mender = &mut self.mender;
        let Some((name, situation, outcome)) = mender
            .running
            .take_if(|(_, _, outcome)| outcome.get().is_some())
        else {
            return;
        };
        let Some(stream) = streams.get_mut(&name) else {
            return;
        };
        let former = mender.setbacks.remove(&name);
        if matches!(outcome.wait(), Ok(Mending::Records { .. })) {
            // No voter was asked for these records yet.
            self.is_loss_confirmed = false;
        }
        match mender.apply(stream, outcome.wait()) {
            Ok(()) => self.is_outdated = true,
            Err(obstacle) => {
                let max_pause = if stream.records.missing.may_return() && !self.is_fault_lasting {
                    MAX_PAUSE_BEFORE_LOSS
                } else {
                    MAX_PAUSE
                };
                let pause = former.map_or(MIN_PAUSE, |former| (former.pause * 2).min(max_pause));
                mender.setbacks.insert(
                    name,
                    Setback {
                        at: now,
                        pause,
                        situation,
                        obstacle,
                    },
                );
            }
        }
    }

    /// Mends a clone that continues without the other voters, and takes the records that it misses
    /// as lost. It waits for the disk. Returns whether something has changed.
    pub(crate) fn mend_alone(&mut self, streams: &mut StreamMap, rules: Rules) -> bool {
        self.suspect_damaged_files(streams);
        self.mender.may_miss_records |= rules >= Rules::Paced;
        let mut has_changed = false;
        for name in streams.names() {
            let stream = &mut streams[&name];
            loop {
                let step = stream.clone().mend(Evidence::Plausible, &*self.files);
                if self.mender.apply(stream, &step).is_err() {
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
