//! All runs of a region, and the descriptions of their hosts.

mod releases;
mod rollouts;
pub(crate) mod turn_changes;

use std::ops::Bound;
use std::sync::Arc;

use hivemind_types::bounded_map::BoundedMap;
use hivemind_types::ids::{Digest256, NodeName};
use hivemind_types::keys::hash;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::MAX_ENROLLED;
use hivemind_types::wire::host_selector::HostDescription;
use hivemind_types::wire::imbl_serde;
use hivemind_types::wire::run::{End, MAX_TARGETS, RunId, RunReport, SignedRun, TargetState};
use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

pub use self::rollouts::Rollouts;
use super::run_audit;
use crate::model::{Cancellation, NewRecord, Run, RunSummary, Subject, SubjectFilter, Target};
use crate::request::runs::{RunAnswer, RunChanges, RunCommand, RunError, RunQuery};

/// The maximum number of runs that have not ended.
const MAX_OPEN_RUNS: usize = 1_000;
/// The maximum size of all runs in bytes. The oldest ones that have ended make space.
const MAX_BYTES: u64 = 32 << 20;
/// The number of runs that are recognized if they are sent again.
const MAX_REMEMBERED_RUNS: usize = 100_000;
/// The maximum number of targets in a response.
const MAX_ANSWERED_TARGETS: usize = 2_000;
/// The size above which a list gets no further runs, in bytes.
const MAX_LIST_BYTES: usize = 1 << 20;
/// The maximum length of the name of an author in bytes.
const MAX_AUTHOR_BYTES: usize = 256;

/// What a command has changed.
#[derive(Debug, Default)]
pub(crate) struct RunEffects {
    /// The records for the stream [`RUNS_STREAM`](crate::RUNS_STREAM), with their authors.
    pub(crate) records: Vec<(Arc<str>, NewRecord)>,
    pub(crate) changed: Vec<RunId>,
    /// The old runs that have made space.
    pub(crate) removed: Vec<RunId>,
}

/// The runs of a region. Clones share memory.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct RunTable {
    #[serde(with = "imbl_serde::map")]
    runs: OrdMap<RunId, Run>,
    /// The runs that have not ended.
    #[serde(with = "imbl_serde::set")]
    open: OrdSet<RunId>,
    /// The ids of the last runs by their hash, also of removed ones. So a run that was cancelled
    /// cannot be sent again.
    ids: BoundedMap<Digest256, RunId, MAX_REMEMBERED_RUNS>,
    hosts: BoundedMap<NodeName, Arc<HostDescription>, MAX_ENROLLED>,
    bytes: u64,
    /// Counts the changes of runs.
    version: u64,
    /// Counts the changes of `hosts` in this process.
    #[serde(skip)]
    descriptions_version: u64,
    /// Whether the region has [`Rules::Jobs`](crate::request::Rules::Jobs).
    #[serde(skip)]
    pub(crate) has_job_rules: bool,
}

fn digest_of(run: &SignedRun) -> Digest256 {
    hash(&[&run.signer.0, &run.request.digest().0])
}

impl RunTable {
    /// The run with this id.
    pub fn run(&self, id: RunId) -> Option<&Run> {
        self.runs.get(&id)
    }

    /// The id of a run that was sent before.
    pub(crate) fn id_of(&self, run: &SignedRun) -> Option<RunId> {
        self.ids.get(&digest_of(run)).copied()
    }

    /// All runs, the oldest first.
    pub fn runs(&self) -> impl Iterator<Item = &Run> {
        self.runs.values()
    }

    /// The runs that have not ended, the oldest first.
    pub fn open_runs(&self) -> impl Iterator<Item = &Run> {
        self.open.iter().filter_map(|id| self.runs.get(id))
    }

    /// Grows with each change of a run.
    pub fn version(&self) -> u64 {
        self.version
    }

    /// What a host last said about itself.
    pub fn description(&self, host: &NodeName) -> Option<&HostDescription> {
        self.hosts.get(host).map(AsRef::as_ref)
    }

    /// All hosts that have described themselves.
    pub fn descriptions(&self) -> impl Iterator<Item = (&NodeName, &HostDescription)> {
        let all = (0..self.hosts.len()).filter_map(|position| self.hosts.at(position));
        all.map(|(host, own)| (host, &**own))
    }

    /// Grows with each new description, until the table is loaded again.
    pub fn descriptions_version(&self) -> u64 {
        self.descriptions_version
    }

    /// Whether `run` is a rollback that need not wait for `other`, a rollout of another service.
    fn is_independent(&self, run: &Run, other: &Run) -> bool {
        self.has_job_rules
            && run.replaces()
            && other
                .service()
                .is_some_and(|own| Some(own) != run.service())
    }

    /// The runs before one, the newest first.
    fn runs_before(&self, id: RunId) -> impl Iterator<Item = &Run> {
        self.runs.range(..id).rev().map(|(_, run)| run)
    }

    /// The runs after one, the oldest first.
    fn runs_after(&self, id: RunId) -> impl Iterator<Item = &Run> {
        self.runs
            .range((Bound::Excluded(id), Bound::Unbounded))
            .map(|(_, run)| run)
    }

    /// The run for which a host must wait before it takes `run`.
    fn blocker(&self, run: &Run, host: &NodeName) -> Option<RunId> {
        self.earlier_blocker(run, host)
            .or_else(|| self.active_rollout(run))
            .or_else(|| {
                self.open_runs().find(|other| {
                    other.has_overtaken(run, host) && !self.is_independent(run, other)
                })
            })
            .map(|other| other.summary().id)
    }

    /// An earlier run that a host must end before it takes `run`.
    fn earlier_blocker(&self, run: &Run, host: &NodeName) -> Option<&Run> {
        let spec = run.summary().spec();
        let mut blockers = self
            .open_runs()
            .take_while(|other| other.summary().id < run.summary().id)
            .filter(|other| other.blocks(host, spec) && !self.is_independent(run, other));
        let first = blockers.next()?;
        if spec.rollout.is_none() || first.rolls_out_same_service(spec) {
            return Some(first);
        }
        // The sender can replace a rollout of the same service, so that one matters most.
        blockers
            .find(|other| other.rolls_out_same_service(spec))
            .or(Some(first))
    }

    /// Another rollout that works on the services of `run`. Together, they would drain more hosts
    /// than either allows.
    fn active_rollout(&self, run: &Run) -> Option<&Run> {
        let own = run.summary();
        own.spec().rollout.as_ref()?;
        self.open_runs()
            .find(|other| other.summary().id != own.id && other.has_turn_that_excludes(own.spec()))
    }

    /// Applies a command. A new run gets the id `next`. Returns the id of the run that was sent.
    pub(crate) fn apply(
        &mut self,
        command: RunCommand,
        next: RunId,
        now: Timestamp,
        effects: &mut RunEffects,
    ) -> Result<Option<RunId>, RunError> {
        match command {
            RunCommand::Send { author, .. } | RunCommand::Cancel { author, .. }
                if author.len() > MAX_AUTHOR_BYTES =>
            {
                return Err(RunError::TooLong);
            }
            RunCommand::Send {
                run,
                targets,
                author,
                credential,
            } => {
                run.request.spec.check()?;
                if !(1..=MAX_TARGETS).contains(&targets.len()) {
                    return Err(RunError::Targets);
                }
                let digest = digest_of(&run);
                if self.ids.get(&digest).is_none() {
                    let run = Run::new(next, run, targets, (author, credential), now);
                    self.add(run.clone(), effects)?;
                    if run.replaces() {
                        self.replace_waiting_turns(&run, now, effects);
                    }
                    self.ids.insert(digest, next);
                }
                return Ok(self.ids.get(&digest).copied());
            }
            RunCommand::Cancel {
                id,
                author,
                is_forced,
            } => {
                self.run(id).ok_or(RunError::NoSuchRun(id))?;
                let cancellation = Cancellation {
                    reason: format!("{author} cancelled the run"),
                    kills: true,
                    is_forced,
                };
                self.change(id, effects, |run, ended| {
                    run.cancel(cancellation, now, ended)
                });
            }
            RunCommand::Update { reports, revoked } => {
                for id in revoked {
                    let cancellation = Cancellation {
                        reason: "the credential of the sender was revoked, or lost its grant"
                            .into(),
                        kills: false,
                        is_forced: false,
                    };
                    self.change(id, effects, |run, ended| {
                        run.cancel(cancellation, now, ended)
                    });
                }
                for (host, report) in reports {
                    if let Some(state) = self.state_after(&host, &report, now) {
                        self.advance(report.id, &host, state, now, effects);
                    }
                }
            }
            RunCommand::Describe { description, .. } if !description.is_within_limits() => {
                return Err(RunError::TooLong);
            }
            RunCommand::Describe { host, description } => {
                self.hosts.insert(host, Arc::new(description));
                self.descriptions_version += 1;
            }
        }
        Ok(None)
    }

    /// Active turns go on, because only their hosts know whether the command has started. They ask
    /// for a replacement before they start it.
    fn replace_waiting_turns(&mut self, later: &Run, now: Timestamp, effects: &mut RunEffects) {
        let earlier: Vec<RunId> = Rollouts(self)
            .predecessors(later)
            .map(|run| run.summary().id)
            .collect();
        for id in earlier {
            self.change(id, effects, |run, ended| run.yield_to(later, now, ended));
        }
    }

    /// Applies the state that a target has reported.
    fn advance(
        &mut self,
        id: RunId,
        host: &NodeName,
        state: TargetState,
        now: Timestamp,
        effects: &mut RunEffects,
    ) {
        let Some(run) = self.run(id) else { return };
        let rollouts = Rollouts(self);
        let end = state.result().map(|result| result.end);
        if end == Some(End::Refused)
            && let Some(later) = rollouts.replacement(run, host)
        {
            let replaced = Run::replaced_by(later);
            self.change(id, effects, |run, ended| {
                run.set_state(host, replaced, now, ended)
            });
        } else if end == Some(End::Expired) && run.reboots() {
            self.change(id, effects, |run, ended| {
                run.set_state(host, state, now, ended)
            });
        } else {
            let skipped = rollouts.skipped_turns(run);
            self.change(id, effects, |run, ended| {
                run.advance(host, state, skipped, now, ended)
            });
        }
    }

    fn state_after(
        &self,
        host: &NodeName,
        report: &RunReport,
        now: Timestamp,
    ) -> Option<TargetState> {
        let run = self
            .run(report.id)
            .filter(|run| run.summary().signed.request.nonce == report.nonce)?;
        let state = run.state_after(host, &report.progress)?;
        let is_allowed = !matches!(state, TargetState::Taken { .. })
            || (run.may_take(now) && self.blocker(run, host).is_none());
        is_allowed.then_some(state)
    }

    fn add(&mut self, run: Run, effects: &mut RunEffects) -> Result<(), RunError> {
        if self.open.len() >= MAX_OPEN_RUNS
            || self.open_runs().map(Run::bytes).sum::<u64>() + run.bytes() > MAX_BYTES
        {
            return Err(RunError::TooMany);
        }
        self.bytes += run.bytes();
        while self.bytes > MAX_BYTES
            && let Some(oldest) = self.runs.keys().copied().find(|id| !self.open.contains(id))
        {
            self.bytes -= self
                .runs
                .remove(&oldest)
                .map_or(0, |removed| removed.bytes());
            effects.removed.push(oldest);
        }
        let id = run.summary().id;
        effects
            .records
            .push((Arc::clone(&run.summary().author), run_audit::sent(&run)));
        self.open.insert(id);
        self.runs.insert(id, run);
        self.version += 1;
        Ok(())
    }

    /// Changes a run that has not ended. `change` lists the targets that end.
    fn change(
        &mut self,
        id: RunId,
        effects: &mut RunEffects,
        change: impl FnOnce(&mut Run, &mut Vec<NodeName>),
    ) {
        let Some(run) = self
            .runs
            .get_mut(&id)
            .filter(|run| !run.summary().has_ended())
        else {
            return;
        };
        let mut ended = Vec::new();
        change(run, &mut ended);
        effects.records.extend(
            ended
                .iter()
                .filter_map(|host| Some((host.as_str().into(), run_audit::ended(run, host)?))),
        );
        if run.summary().has_ended() {
            self.open.remove(&id);
        }
        if effects.changed.last() != Some(&id) {
            effects.changed.push(id);
        }
        self.version += 1;
    }

    pub(crate) fn next_due(&self) -> Option<Timestamp> {
        self.open_runs().map(Run::next_due).min()
    }

    pub(crate) fn expire(&mut self, now: Timestamp, effects: &mut RunEffects) {
        let due: Vec<RunId> = self
            .open_runs()
            .filter(|run| run.next_due() <= now)
            .map(|run| run.summary().id)
            .collect();
        for id in due {
            self.change(id, effects, |run, ended| run.expire(now, ended));
        }
    }

    pub(crate) fn postpone(&mut self, pause_ms: u64) {
        for id in &self.open {
            if let Some(run) = self.runs.get_mut(id) {
                run.postpone(pause_ms);
            }
        }
    }

    /// A backup cannot know which of its open runs were cancelled later, so none of them continues.
    pub(crate) fn stop_after_restore(&mut self) {
        for id in &self.open {
            if let Some(run) = self.runs.get_mut(id) {
                run.stop_after_restore();
                self.version += 1;
            }
        }
    }

    /// Responds to a query. `None`: it must wait for a change.
    pub(crate) fn answer(
        &self,
        query: &RunQuery,
        may_wait: bool,
    ) -> Result<Option<RunAnswer>, RunError> {
        match *query {
            RunQuery::List {
                before,
                ref filter,
                limit,
            } => Ok(Some(RunAnswer::List(self.list(before, filter, limit)))),
            RunQuery::Run { id, after, wait } => {
                let run = self.run(id).ok_or(RunError::NoSuchRun(id))?;
                let must_wait =
                    wait && may_wait && run.version() <= after && !run.summary().has_ended();
                Ok((!must_wait).then(|| RunAnswer::Run(Box::new(self.changes(run, after)))))
            }
        }
    }

    fn list(&self, before: Option<RunId>, filter: &SubjectFilter, limit: u32) -> Vec<RunSummary> {
        let matches = |run: &&Run| {
            let subject = |host| Subject::prefix(&run.summary().spec().subject(host));
            run.targets()
                .keys()
                .any(|host| filter.matches(&subject(host), '.'))
        };
        let older = self.runs_before(before.unwrap_or(RunId(u64::MAX)));
        let mut bytes = 0;
        let fits = |summary: &&RunSummary| {
            bytes += summary.spec().size() + 512;
            bytes <= MAX_LIST_BYTES
        };
        older
            .filter(matches)
            .map(Run::summary)
            .take(limit as usize)
            .take_while(fits)
            .cloned()
            .collect()
    }

    fn changes(&self, run: &Run, after: u64) -> RunChanges {
        let mut changed: Vec<(&NodeName, &Target)> = run
            .targets()
            .iter()
            .filter(|(_, target)| target.version > after)
            .collect();
        changed.sort_unstable_by_key(|(_, target)| target.version);
        let has_more = changed.len() > MAX_ANSWERED_TARGETS;
        changed.truncate(MAX_ANSWERED_TARGETS);
        let through = changed.last().map_or(after, |(_, target)| target.version);
        let describe = |(host, target): (&NodeName, &Target)| {
            let blocker = if target.state == TargetState::Waiting {
                self.blocker(run, host)
            } else {
                None
            };
            (host.clone(), target.clone(), blocker)
        };
        RunChanges {
            summary: run.summary().clone(),
            targets: changed.into_iter().map(describe).collect(),
            through,
            has_more,
        }
    }
}
