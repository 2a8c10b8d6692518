//! Encodes the snapshots of a large state in a job, so that no command waits. Those of an
//! application are paced by their cost.
//!
//! An application encodes its whole state in one call, which may be slow, panic, or return too
//! much. In each case the group goes on. It keeps its last snapshot and the log after that, so
//! nothing is lost.

use std::sync::Arc;
use std::time::Duration;

use hivemind_types::time::Time;
use hivemind_types::{File, keys};

use crate::log::raft_log;
use crate::{EncodedSnapshot, Job, JobResult, SnapshotEncoder as _, StateMachine};

/// The pause after a snapshot is this many times its duration. So snapshots take at most 5% of a
/// core.
const PAUSE_FACTOR: u32 = 20;
/// A log of this size in bytes ends the pause. A restart would take long, and the state may be near
/// its limit.
const MAX_PAUSED_BYTES: usize = 256 << 20;
/// The least pause after a failure.
const RETRY_DELAY: Duration = Duration::from_secs(10);
/// Small commands can add much data, and only a snapshot shows that. So a short log gets one after
/// this time, or after [`REVIEW_FACTOR`] times the duration of the last one if that is longer.
const REVIEW_INTERVAL: Duration = Duration::from_mins(10);
const REVIEW_FACTOR: u32 = 1_000;
/// `hivemind problems` reports a job that takes longer.
const MAX_DURATION: Duration = Duration::from_mins(5);

/// What is known about a snapshot before it is encoded.
pub(crate) struct SnapshotPlan {
    /// The last entry that it covers.
    pub(crate) index: u64,
    /// The term of that entry, if the job should write the file in advance.
    pub(crate) term: Option<u64>,
    pub(crate) expected_bytes: usize,
    /// The files that it names. They must stay, even if the state replaces them meanwhile.
    pub(crate) files: Vec<Arc<dyn File>>,
    /// Whether it must keep no older entry on the disk.
    pub(crate) erases_log: bool,
}

struct Running {
    plan: SnapshotPlan,
    /// Whether its state was replaced, or found to differ.
    is_obsolete: bool,
    result: JobResult<EncodedSnapshot>,
}

/// The snapshot jobs of one group. At most one runs.
#[derive(Default)]
pub(crate) struct SnapshotJobs {
    /// It waits for the owner of the group.
    pub(crate) unstarted: Option<Job>,
    running: Option<Running>,
    ended_at: Time,
    /// How long the last job took.
    cost: Duration,
    /// Why the last job gave no snapshot.
    pub(crate) failure: Option<String>,
    /// See [`Snapshots::keep_short_log`](super::Snapshots::keep_short_log).
    pub(crate) keeps_short_log: bool,
}

impl SnapshotJobs {
    pub(crate) fn new(now: Time) -> Self {
        SnapshotJobs {
            ended_at: now,
            ..SnapshotJobs::default()
        }
    }

    /// The last entry that the coming snapshot covers.
    pub(crate) fn index(&self) -> Option<u64> {
        self.running.as_ref().map(|running| running.plan.index)
    }

    /// Whether to start a job for an application. An urgent one waits only after a failure.
    pub(crate) fn is_due(
        &self,
        is_urgent: bool,
        is_log_long: bool,
        entry_bytes: usize,
        now: Time,
    ) -> bool {
        let pause = now.since(self.ended_at);
        if self.running.is_some() {
            return false;
        }
        if self.failure.is_some() {
            return pause >= RETRY_DELAY.max(self.cost * PAUSE_FACTOR);
        }
        is_urgent
            || (is_log_long
                && (pause >= self.cost * PAUSE_FACTOR || entry_bytes >= MAX_PAUSED_BYTES))
            || (!self.keeps_short_log && pause >= REVIEW_INTERVAL.max(self.cost * REVIEW_FACTOR))
    }

    pub(crate) fn start<S: StateMachine>(&mut self, state: S, plan: SnapshotPlan, now: Time) {
        debug_assert!(
            self.running.is_none(),
            "each job has a whole copy of the state"
        );
        let configuration = state.configuration();
        let mut encoder = state.encoder();
        // A region limits its size when it admits commands.
        let limit = if S::RUNS_PROGRAM {
            S::MAX_SNAPSHOT_BYTES
        } else {
            usize::MAX
        };
        let SnapshotPlan {
            index,
            term,
            expected_bytes,
            ..
        } = plan;
        let (job, result) = JobResult::start(now, move |write_ahead| {
            let mut data = raft_log::snapshot_buffer(expected_bytes);
            while !encoder.encode_next(usize::MAX, &mut data) {}
            drop(encoder);
            // Neither a follower nor a backup would take it.
            if data.len() > limit {
                return Err(format!("it is above the limit of {} MiB", limit >> 20));
            }
            let digest = keys::hash(&[&data]);
            let mut snapshot = EncodedSnapshot {
                index,
                configuration,
                data,
                digest,
                stored: None,
            };
            if let Some(term) = term {
                write_ahead(raft_log::add_stored_form(&mut snapshot, term));
            }
            Ok(snapshot)
        });
        self.unstarted = Some(job);
        self.running = Some(Running {
            plan,
            is_obsolete: false,
            result,
        });
    }

    /// The result of the running job must not be stored.
    pub(crate) fn discard(&mut self) {
        self.failure = None;
        if let Some(running) = &mut self.running {
            running.is_obsolete = true;
            running.plan.files.clear();
        }
    }

    /// When a job has ended: its snapshot if that is usable, and its plan.
    pub(crate) fn finish(&mut self, now: Time) -> Option<(Option<EncodedSnapshot>, SnapshotPlan)> {
        let result = self.running.as_mut()?.result.take()?;
        let running = self.running.take()?;
        self.ended_at = now;
        self.cost = now.since(running.result.started_at);
        if running.is_obsolete {
            return Some((None, running.plan));
        }
        self.failure = result.as_ref().err().cloned();
        Some((result.ok(), running.plan))
    }

    pub(crate) fn is_overdue(&self, now: Time) -> bool {
        self.running
            .as_ref()
            .is_some_and(|running| now.since(running.result.started_at) >= MAX_DURATION)
    }

    /// `title` names the state, and `bytes` is the size of its last snapshot.
    pub(crate) fn problem(
        &self,
        title: &str,
        bytes: usize,
        limit: usize,
        now: Time,
    ) -> Option<String> {
        let failure = if self.is_overdue(now) {
            Some("it does not end")
        } else {
            self.failure.as_deref()
        };
        if let Some(failure) = failure {
            // A long problem is cut, so the message of a panic comes last.
            return Some(format!(
                "{title} gets no snapshot on this host, so its log grows, and no new voter can get it; correct the program, or remove data. \
                 The snapshot fails because {failure}"
            ));
        }
        // The state can grow by half until the next snapshot.
        (bytes > limit / 2).then(|| {
            format!(
                "{title} has more than half of the {} MiB that its snapshot may have; remove data. Above the limit, no new voter can get it",
                limit >> 20
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(seconds: u64) -> Time {
        Time::from_origin(Duration::from_secs(seconds))
    }

    /// After a job that ran for the first two seconds.
    fn after_job(failure: Option<&str>) -> SnapshotJobs {
        SnapshotJobs {
            cost: Duration::from_secs(2),
            failure: failure.map(str::to_owned),
            ..SnapshotJobs::new(at(2))
        }
    }

    #[test]
    fn the_pause_between_snapshots_grows_with_their_cost() {
        let first_due = |jobs: SnapshotJobs, is_urgent, is_log_long, entry_bytes| {
            (2..10_000).find(|second| jobs.is_due(is_urgent, is_log_long, entry_bytes, at(*second)))
        };
        assert_eq!(first_due(after_job(None), false, true, 0), Some(42));
        assert_eq!(first_due(after_job(None), false, false, 0), Some(2_002));
        assert_eq!(
            first_due(after_job(None), false, true, MAX_PAUSED_BYTES),
            Some(2)
        );
        assert_eq!(first_due(after_job(None), true, false, 0), Some(2));
        assert_eq!(
            first_due(after_job(Some("it panicked")), true, true, MAX_PAUSED_BYTES),
            Some(42)
        );
    }

    #[test]
    fn a_state_is_a_problem_from_half_of_its_limit_on() {
        assert!(after_job(None).problem("it", 500, 1_000, at(3)).is_none());
        assert!(after_job(None).problem("it", 501, 1_000, at(3)).is_some());
    }
}
