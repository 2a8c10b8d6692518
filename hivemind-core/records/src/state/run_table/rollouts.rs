//! How rollouts affect each other.
//!
//! A *turn* is the part of a rollout on one host. A later rollout can replace a turn, and a host
//! that was down can have missed several. Both facts follow from the signed runs and the states of
//! their targets, so nothing here is stored.

use hivemind_types::ids::NodeName;
use hivemind_types::wire::run::{End, RunId, RunSpec, TargetState};
use hivemind_types::{Standing, standing_of};

use super::RunTable;
use crate::model::{Run, Target, TurnMark};
use crate::request::runs::{ReplacedTurn, RolloutProgress, TurnOutlook};

/// The maximum number of replaced turns in a reply.
const MAX_LISTED_TURNS: usize = 2_000;

/// The rollouts among the runs of a region.
#[derive(Clone, Copy, Debug)]
pub struct Rollouts<'a>(pub &'a RunTable);

impl<'a> Rollouts<'a> {
    /// Whether `host` must end an earlier run before it takes `run`.
    pub fn is_queued(self, run: &Run, host: &NodeName) -> bool {
        self.0.earlier_blocker(run, host).is_some()
    }

    /// Whether another rollout has an active turn that excludes the turns of `run`.
    pub fn is_excluded(self, run: &Run) -> bool {
        self.0.active_rollout(run).is_some()
    }

    /// Whether `run` has an active turn with which the turns of `other` must not overlap.
    pub fn has_turn_that_excludes(run: &Run, other: &RunSpec) -> bool {
        run.has_turn_that_excludes(other)
    }

    /// Whether `run` is a reboot whose host does not return. Deploys pass it.
    pub fn is_stalled_reboot(run: &Run) -> bool {
        run.is_stalled_reboot()
    }

    /// Whether the leader has marked the turn of `host` as absent.
    pub fn is_marked_absent(run: &Run, host: &NodeName) -> bool {
        run.mark_of(host) == Some(TurnMark::Absent)
    }

    /// The number of active turns that have neither paused nor lost their host.
    pub fn count_working_turns(run: &Run) -> u32 {
        run.summary().active - run.marks().count() as u32
    }

    /// The standing of `host` in the rollout `run`, by its description.
    pub fn standing(self, run: &Run, host: &NodeName) -> Standing {
        match (self.0.description(host), &run.summary().spec().rollout) {
            (Some(description), Some(rollout)) => standing_of(description, rollout),
            _ => Standing::Serving,
        }
    }

    /// What `host` must know about the other turns of the rollout `id`. Hosts that are down do not
    /// count.
    pub(crate) fn progress(
        self,
        id: RunId,
        host: &NodeName,
        is_up: impl Fn(&NodeName) -> bool,
    ) -> RolloutProgress {
        let Some(run) = self.0.run(id) else {
            return RolloutProgress::default();
        };
        let summary = run.summary();
        let waiting = || {
            run.open_targets()
                .filter(|(other, state)| **state == TargetState::Waiting && is_up(other))
                .map(|(other, _)| other)
        };
        let has_waiting_host = waiting().next().is_some();
        let awaits_reboot = !run.reboots() && self.0.open_runs().any(Run::is_stalled_reboot);
        let own_result = run.targets().get(host).and_then(|own| own.state.result());
        RolloutProgress {
            is_open: !summary.has_ended(),
            is_stopped: summary.cancellation.is_some(),
            is_under_way: summary.active > 0 || has_waiting_host,
            has_waiting_host,
            is_repair_pending: awaits_reboot
                || run.has_other_working_turn(host)
                || waiting().any(|other| self.standing(run, other) < Standing::Serving),
            own_end: own_result.map(|result| result.end),
        }
    }

    /// The earlier rollouts of the same service, the newest first.
    pub fn predecessors(self, run: &'a Run) -> impl Iterator<Item = &'a Run> {
        self.0
            .runs_before(run.summary().id)
            .filter(|other| other.rolls_out_same_service(run.summary().spec()))
    }

    /// Whether `host` is late for its turn: the rollout has gone on without it, replaces the
    /// earlier ones, or waits for no other host. Such a turn follows the host's previous one at
    /// once. Otherwise, the earlier rollouts first visit all their hosts.
    pub fn is_overdue(self, run: &'a Run, host: &NodeName) -> bool {
        let summary = run.summary();
        let has_begun = summary.active + summary.succeeded + summary.failed > 0;
        let is_last_host = || {
            self.0
                .open_runs()
                .take_while(|other| other.summary().id <= summary.id)
                .filter(|other| other.rolls_out_same_service(summary.spec()))
                .flat_map(Run::open_targets)
                .all(|(other, _)| other == host)
        };
        summary.cancellation.is_none() && (has_begun || run.replaces() || is_last_host())
    }

    /// The later rollouts that replace turns of `run`, the oldest first.
    fn replacements(self, run: &'a Run) -> impl Iterator<Item = &'a Run> {
        self.0
            .runs_after(run.summary().id)
            .filter(|later| later.replaces() && later.rolls_out_same_service(run.summary().spec()))
    }

    /// The first rollout that has replaced the turn of `host` in `run`.
    pub(crate) fn replacement(self, run: &'a Run, host: &NodeName) -> Option<RunId> {
        run.summary().spec().rollout.as_ref()?;
        self.replacements(run)
            .find(|later| later.targets().contains_key(host))
            .map(|later| later.summary().id)
    }

    /// The number of turns that were left out, and so do not stop `run`: those that were replaced,
    /// and those of absent hosts in a reboot.
    pub(crate) fn skipped_turns(self, run: &'a Run) -> u32 {
        if run.summary().failed == 0 || run.summary().spec().rollout.is_none() {
            return 0;
        }
        let replacements: Vec<&Run> = self.replacements(run).collect();
        let is_skipped = |(host, target): &(&NodeName, &Target)| match target
            .state
            .result()
            .map(|result| result.end)
        {
            Some(End::Expired) => run.reboots(),
            Some(End::Cancelled) => replacements
                .iter()
                .any(|later| later.targets().contains_key(*host)),
            _ => false,
        };
        run.targets().iter().filter(is_skipped).count() as u32
    }

    /// What later rollouts mean for the turn of `host` in the rollout `id` of `service`.
    pub fn outlook(self, id: RunId, service: &str, host: &NodeName) -> TurnOutlook {
        let next = self.0.open_runs().find(|run| {
            run.summary().id > id && run.service() == Some(service) && run.is_open_for(host)
        });
        TurnOutlook {
            replaced_by: self.0.run(id).and_then(|run| self.replacement(run, host)),
            has_overdue_turn: next.is_some_and(|next| self.is_overdue(next, host)),
        }
    }

    /// The turns that the rollout `id` has cancelled, and the active ones that it may still cancel.
    pub fn replaced_turns(self, id: RunId) -> Vec<ReplacedTurn> {
        let Some(run) = self.0.run(id) else {
            return Vec::new();
        };
        let mut turns = Vec::new();
        for earlier in self.predecessors(run) {
            for (host, target) in earlier.targets() {
                let is_concerned = match &target.state {
                    TargetState::Ended(result) => {
                        result.end == End::Cancelled
                            && result.output.is_none()
                            && target.since >= run.summary().time
                    }
                    TargetState::Taken { .. } | TargetState::Running => true,
                    TargetState::Waiting => false,
                };
                if is_concerned && self.replacement(earlier, host) == Some(id) {
                    turns.push(ReplacedTurn {
                        run: earlier.summary().id,
                        host: host.clone(),
                        is_active: target.state.result().is_none(),
                    });
                }
                if turns.len() == MAX_LISTED_TURNS {
                    return turns;
                }
            }
        }
        turns
    }
}
