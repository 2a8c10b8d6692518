//! One run in a region: its targets, and the rules by which their states change.

use std::sync::Arc;

use hivemind_types::ids::NodeName;
use hivemind_types::time::Timestamp;
use hivemind_types::wire::access::CredentialId;
use hivemind_types::wire::imbl_serde;
use hivemind_types::wire::run::{
    End, Progress, RunId, RunSpec, SignedRun, TargetResult, TargetState,
};
use hivemind_types::{RolloutExt as _, is_reboot};
use imbl::{OrdMap, OrdSet};
use serde::{Deserialize, Serialize};

/// A target that has taken a command has this much time for its result, besides the expiry and the
/// timeout. In milliseconds.
const REPORT_GRACE_MS: u64 = 600_000;
/// The memory that a target needs, in bytes. Approximate, but the same on all voters.
const TARGET_BYTES: u64 = 256;

/// What is known about a run, apart from its single targets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunSummary {
    /// Identifies the run in the cluster.
    pub id: RunId,
    /// What the sender has signed.
    pub signed: Arc<SignedRun>,
    /// The credential, or the user and host, that sent it.
    pub author: Arc<str>,
    /// The id of that credential. If it is revoked, no further target starts.
    pub credential: Option<CredentialId>,
    /// When it was sent, by the clock of the region.
    pub time: Timestamp,
    /// When targets that are still waiting expire, by the same clock. Like TTLs, it moves while the
    /// region has no leader.
    pub expires: Timestamp,
    /// The number of targets.
    pub targets: u32,
    /// The number of targets that have taken the command, and have not ended.
    pub active: u32,
    /// The number of targets that ended with exit status 0.
    pub succeeded: u32,
    /// The number of targets that ended in any other way.
    pub failed: u32,
    /// Set if no further target may start.
    pub cancellation: Option<Cancellation>,
}

impl RunSummary {
    /// The command and its options.
    pub fn spec(&self) -> &RunSpec {
        &self.signed.request.spec
    }

    /// Whether all targets have ended.
    pub fn has_ended(&self) -> bool {
        self.succeeded + self.failed == self.targets
    }

    fn count_of(&mut self, end: End) -> &mut u32 {
        if end == End::Done(0) {
            &mut self.succeeded
        } else {
            &mut self.failed
        }
    }
}

/// Why no further target of a run starts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Cancellation {
    /// The reason, for people.
    pub reason: String,
    /// Whether commands that run are stopped too.
    pub kills: bool,
    /// Whether targets that are not running count as interrupted, without their report.
    pub is_forced: bool,
}

/// One target of a run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Target {
    /// How far the command has got on this host.
    pub state: TargetState,
    /// Since when it has this state, by the clock of the region.
    pub since: Timestamp,
    /// Counts the changes of all targets of the run. A reader continues after the highest one that
    /// it has seen.
    pub version: u64,
}

/// Why an active turn of a rollout does not hold others back.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum TurnMark {
    /// Its host waits for the repair of another one, which gets its slot.
    Paused,
    /// Its host has gone. It keeps its slot, because the command may be the cause.
    Absent,
}

/// A run with all its targets. Clones share memory.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Run {
    summary: RunSummary,
    #[serde(with = "imbl_serde::map")]
    targets: OrdMap<NodeName, Target>,
    /// The targets that have not ended.
    #[serde(with = "imbl_serde::set")]
    open: OrdSet<NodeName>,
    /// The highest [`Target::version`].
    version: u64,
    /// From this time on, targets that have not reported a result count as interrupted.
    abandoned_at: Timestamp,
    /// The size that counts for the limit of all runs.
    bytes: u64,
    /// The marks of active turns. A snapshot has them in a part of their own.
    #[serde(skip)]
    marks: OrdMap<NodeName, TurnMark>,
}

fn service_of(spec: &RunSpec) -> Option<&str> {
    let rollout = spec.rollout.as_ref().filter(|rollout| !rollout.reboots)?;
    Some(&rollout.service)
}

fn replaces(spec: &RunSpec) -> bool {
    spec.rollout
        .as_ref()
        .is_some_and(|rollout| rollout.replaces && !rollout.reboots)
}

impl Run {
    pub(crate) fn new(
        id: RunId,
        signed: Arc<SignedRun>,
        names: Vec<NodeName>,
        (author, credential): (Arc<str>, Option<CredentialId>),
        now: Timestamp,
    ) -> Self {
        let open: OrdSet<NodeName> = names.into_iter().collect();
        let waiting = |(name, version): (&NodeName, u64)| {
            (
                name.clone(),
                Target {
                    state: TargetState::Waiting,
                    since: now,
                    version,
                },
            )
        };
        let targets = open.iter().zip(1..).map(waiting).collect();
        let count = open.len() as u64;
        let spec = &signed.request.spec;
        let expires = Timestamp(now.0.saturating_add(spec.expires_ms));
        let rollout_ms = spec
            .rollout
            .as_ref()
            .map_or(0, |rollout| rollout.total_ms() + rollout.extra_watch_ms());
        let abandoned_at = Timestamp(
            now.0
                .saturating_add(spec.expires_ms + spec.timeout_ms + rollout_ms + REPORT_GRACE_MS),
        );
        let bytes = spec.size() as u64 + (count + 2) * TARGET_BYTES;
        let active = 0;
        let succeeded = 0;
        let failed = 0;
        let cancellation = None;
        let summary = RunSummary {
            id,
            signed,
            author,
            credential,
            time: now,
            expires,
            targets: count as u32,
            active,
            succeeded,
            failed,
            cancellation,
        };
        Run {
            summary,
            targets,
            open,
            version: count,
            abandoned_at,
            bytes,
            marks: OrdMap::new(),
        }
    }

    /// Everything except the single targets.
    pub fn summary(&self) -> &RunSummary {
        &self.summary
    }

    /// All targets by name.
    pub fn targets(&self) -> &OrdMap<NodeName, Target> {
        &self.targets
    }

    /// The highest [`Target::version`].
    pub fn version(&self) -> u64 {
        self.version
    }

    /// The targets that have not ended, in the order of their names.
    pub fn open_targets(&self) -> impl Iterator<Item = (&NodeName, &TargetState)> {
        self.open
            .iter()
            .filter_map(|name| Some((name, &self.targets.get(name)?.state)))
    }

    /// Whether a host is a target, and has not ended.
    pub(crate) fn is_open_for(&self, host: &NodeName) -> bool {
        self.open.contains(host)
    }

    /// How many further targets may take the command now.
    pub fn free_slots(&self) -> u32 {
        let working = self.working_turns();
        match self.summary.spec().at_once {
            // Two hosts that reboot together would each count on the other's vote.
            _ if self.reboots() => u32::from(working == 0),
            0 => u32::MAX,
            at_once => at_once.saturating_sub(working),
        }
    }

    /// The number of active targets that have not paused.
    fn working_turns(&self) -> u32 {
        self.summary.active - self.count_marks(TurnMark::Paused)
    }

    fn count_marks(&self, mark: TurnMark) -> u32 {
        self.marks.values().filter(|found| **found == mark).count() as u32
    }

    pub(crate) fn marks(&self) -> impl Iterator<Item = (&NodeName, TurnMark)> {
        self.marks.iter().map(|(host, mark)| (host, *mark))
    }

    pub(crate) fn mark_of(&self, host: &NodeName) -> Option<TurnMark> {
        self.marks.get(host).copied()
    }

    /// Sets or removes the mark of a turn. Returns whether the turn is active.
    pub(crate) fn mark_turn(&mut self, host: &NodeName, mark: Option<TurnMark>) -> bool {
        if !self.is_active_on(host) {
            return false;
        }
        match mark {
            Some(mark) => self.marks.insert(host.clone(), mark),
            None => self.marks.remove(host),
        };
        true
    }

    pub(crate) fn is_active_on(&self, host: &NodeName) -> bool {
        self.open.contains(host) && !self.is_waiting_for(host)
    }

    /// Whether another host than this one has an active turn without a mark.
    pub(crate) fn has_other_working_turn(&self, host: &NodeName) -> bool {
        let is_own_working = self.is_active_on(host) && !self.marks.contains_key(host);
        self.summary.active > self.marks.len() as u32 + u32::from(is_own_working)
    }

    /// Whether it has an active turn with which the turns of another command must not overlap. A
    /// deploy does not wait for an absent host, because its guard sees that the host is missing.
    pub(crate) fn has_turn_that_excludes(&self, other: &RunSpec) -> bool {
        let ignored = match service_of(other) {
            Some(_) => self.count_marks(TurnMark::Absent),
            None => 0,
        };
        self.summary.active > ignored && self.excludes(other)
    }

    /// Like [`Run::has_turn_that_excludes`], but only turns without a mark count.
    pub(crate) fn has_working_turn_that_excludes(&self, other: &RunSpec) -> bool {
        self.summary.active > self.marks.len() as u32 && self.excludes(other)
    }

    /// Whether this is a reboot whose host does not return.
    pub(crate) fn is_stalled_reboot(&self) -> bool {
        self.reboots() && self.count_marks(TurnMark::Absent) > 0
    }

    pub(crate) fn is_open_rollout(&self) -> bool {
        self.summary.spec().rollout.is_some() && !self.summary.has_ended()
    }

    pub(crate) fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Whether a host must end this run before it takes a later one with this command.
    pub(crate) fn blocks(&self, host: &NodeName, later: &RunSpec) -> bool {
        // A rollback does not wait until other services are deployed, or a fleet has rebooted.
        let yields = self.summary.spec().rollout.is_some() && !self.replaces();
        // And no deploy waits for a reboot that cannot go on.
        let may_pass = (yields && replaces(later))
            || (self.is_stalled_reboot() && service_of(later).is_some());
        let is_overtaken = may_pass && self.is_waiting_for(host);
        (self.has_subject_of(later) || self.excludes(later))
            && self.open.contains(host)
            && !is_overtaken
    }

    /// Whether this is a rollback whose turn has begun on a host before that of an `earlier` run
    /// with its subject.
    pub(crate) fn has_overtaken(&self, earlier: &Run, host: &NodeName) -> bool {
        self.replaces() && self.has_subject_of(earlier.summary.spec()) && self.is_active_on(host)
    }

    fn has_subject_of(&self, other: &RunSpec) -> bool {
        let own = self.summary.spec();
        own.method == other.method && own.domain == other.domain
    }

    fn is_waiting_for(&self, host: &NodeName) -> bool {
        self.targets
            .get(host)
            .is_some_and(|target| target.state == TargetState::Waiting)
    }

    pub(crate) fn reboots(&self) -> bool {
        is_reboot(self.summary.spec())
    }

    pub(crate) fn replaces(&self) -> bool {
        replaces(self.summary.spec())
    }

    /// The service of a rollout. `None` for a reboot, and for any other run.
    pub(crate) fn service(&self) -> Option<&str> {
        service_of(self.summary.spec())
    }

    /// Whether this run and another command are rollouts whose turns must not overlap.
    pub(crate) fn excludes(&self, other: &RunSpec) -> bool {
        let both = self
            .summary
            .spec()
            .rollout
            .as_ref()
            .zip(other.rollout.as_ref());
        both.is_some_and(|(own, other)| own.excludes(other))
    }

    /// Whether both this run and another command are rollouts of one service.
    pub(crate) fn rolls_out_same_service(&self, other: &RunSpec) -> bool {
        self.service().is_some() && self.service() == service_of(other)
    }

    /// The state that a report leads to. `None` if it says nothing new.
    pub fn state_after(&self, host: &NodeName, progress: &Progress) -> Option<TargetState> {
        let current = &self.targets.get(host)?.state;
        let next = match progress {
            Progress::Reached(state) => state.clone(),
            Progress::Declined(result) if *current == TargetState::Waiting => {
                TargetState::Ended(result.clone())
            }
            Progress::Declined(_) => return None,
        };
        (next.rank() > current.rank() && progress.is_within_limits()).then_some(next)
    }

    /// Whether a waiting target may take the command, as far as this run is concerned.
    pub(crate) fn may_take(&self, now: Timestamp) -> bool {
        self.free_slots() > 0 && now < self.summary.expires
    }

    /// Moves a target forward, and stops the run after too many failures. `skipped` of the targets
    /// that have not succeeded are not failures. Adds the targets that end to `ended`.
    pub(crate) fn advance(
        &mut self,
        host: &NodeName,
        state: TargetState,
        skipped: u32,
        now: Timestamp,
        ended: &mut Vec<NodeName>,
    ) {
        self.set_state(host, state, now, ended);
        let limit = self.summary.spec().stop_after;
        let failed = self.summary.failed - skipped;
        if limit > 0
            && failed >= limit
            && self.summary.cancellation.is_none()
            && !self.summary.has_ended()
        {
            let reason = format!(
                "the run stopped after {limit} failed {}",
                if limit == 1 { "host" } else { "hosts" }
            );
            self.cancel(
                Cancellation {
                    reason,
                    kills: false,
                    is_forced: false,
                },
                now,
                ended,
            );
        }
    }

    /// Cancels the turns that wait on the targets of a later rollout.
    pub(crate) fn yield_to(&mut self, later: &Run, now: Timestamp, ended: &mut Vec<NodeName>) {
        for host in later.targets.keys() {
            if self.is_waiting_for(host) {
                self.set_state(host, Run::replaced_by(later.summary.id), now, ended);
            }
        }
    }

    /// The state of a turn that the rollout `id` has replaced.
    pub(crate) fn replaced_by(id: RunId) -> TargetState {
        let result = TargetResult::new(End::Cancelled, format!("replaced by run {id}"));
        TargetState::Ended(Box::new(result))
    }

    /// Moves a target forward. Adds it to `ended` if it ends.
    pub(crate) fn set_state(
        &mut self,
        host: &NodeName,
        mut state: TargetState,
        now: Timestamp,
        ended: &mut Vec<NodeName>,
    ) {
        let Some(target) = self.targets.get_mut(host) else {
            return;
        };
        let summary = &mut self.summary;
        if let (TargetState::Ended(result), Some(cancellation)) =
            (&mut state, &summary.cancellation)
            && result.end == End::Cancelled
        {
            result.reason.clone_from(&cancellation.reason);
        }
        let is_active = |state: &TargetState| {
            u32::from(matches!(
                state,
                TargetState::Taken { .. } | TargetState::Running
            ))
        };
        summary.active = summary.active + is_active(&state) - is_active(&target.state);
        // A release can fail after its turn has succeeded.
        if let Some(former) = target.state.result() {
            *summary.count_of(former.end) -= 1;
        }
        if let Some(result) = state.result() {
            *summary.count_of(result.end) += 1;
            self.marks.remove(host);
            self.open.remove(host);
            ended.push(host.clone());
        }
        self.version += 1;
        *target = Target {
            state,
            since: now,
            version: self.version,
        };
    }

    /// Ends the open targets that `is_selected` accepts.
    fn end_all(
        &mut self,
        is_selected: impl Fn(&TargetState) -> bool,
        result: &TargetResult,
        now: Timestamp,
        ended: &mut Vec<NodeName>,
    ) {
        let selected: Vec<NodeName> = self
            .open_targets()
            .filter(|(_, state)| is_selected(state))
            .map(|(name, _)| name.clone())
            .collect();
        for host in selected {
            self.set_state(
                &host,
                TargetState::Ended(Box::new(result.clone())),
                now,
                ended,
            );
        }
    }

    /// Ends the waiting targets. The others end when they report it, because only they know whether
    /// their command has started.
    pub(crate) fn cancel(
        &mut self,
        cancellation: Cancellation,
        now: Timestamp,
        ended: &mut Vec<NodeName>,
    ) {
        if self.summary.cancellation.as_ref().is_none_or(|known| {
            (cancellation.kills, cancellation.is_forced) > (known.kills, known.is_forced)
        }) {
            self.summary.cancellation = Some(cancellation);
            self.end_all(
                |state| *state == TargetState::Waiting,
                &TargetResult::new(End::Cancelled, ""),
                now,
                ended,
            );
        }
    }

    /// Lets no further target start. Even the waiting ones end only when they report it, because
    /// they may have started after the backup.
    pub(crate) fn stop_after_restore(&mut self) {
        if self.summary.cancellation.is_none() {
            let reason = "the cluster was restored from a backup".to_owned();
            self.summary.cancellation = Some(Cancellation {
                reason,
                kills: false,
                is_forced: false,
            });
        }
    }

    /// When [`Run::expire`] changes something next.
    pub(crate) fn next_due(&self) -> Timestamp {
        let has_waiting = self.open.len() > self.summary.active as usize;
        if has_waiting {
            self.summary.expires.min(self.abandoned_at)
        } else {
            self.abandoned_at
        }
    }

    pub(crate) fn expire(&mut self, now: Timestamp, ended: &mut Vec<NodeName>) {
        if self.summary.expires <= now {
            self.end_all(
                |state| *state == TargetState::Waiting,
                &TargetResult::new(End::Expired, ""),
                now,
                ended,
            );
        }
        if self.abandoned_at <= now {
            self.end_all(
                |_| true,
                &TargetResult::new(
                    End::Interrupted,
                    "the host took the command, but never reported a result",
                ),
                now,
                ended,
            );
        }
    }

    /// Gives the targets more time, because the region had no leader, or its clock has jumped.
    pub(crate) fn postpone(&mut self, pause_ms: u64) {
        self.summary.expires.0 = self.summary.expires.0.saturating_add(pause_ms);
        self.abandoned_at.0 = self.abandoned_at.0.saturating_add(pause_ms);
    }
}
