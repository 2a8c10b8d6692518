//! What becomes of the turns whose hosts are absent.
//!
//! After a short time, the leader marks such a turn, so that other deploys go on. Its own run waits
//! for the host. A reboot must not wait for long: it would surprise the operator hours later, and
//! so would the remaining turns after a host that took hours to return.

use std::collections::BTreeMap;
use std::time::Duration;

use hivemind_records::Rollouts;

use super::voter_view::VoterView;
use crate::duration_text;
use crate::ids::{NodeId, NodeName};
use crate::regions::Run;
use crate::time::Time;
use crate::wire::run::{End, Progress, Rollout, RunId, TargetResult, TargetState};

/// A daemon restarts within this time, and many machines boot.
const MARK_AFTER: Duration = Duration::from_secs(30);
/// The time for a shutdown and a boot, besides the `healthy_timeout_ms` of the run.
const BOOT_TIME: Duration = Duration::from_mins(10);
/// A host that has ignored this many offers, which take about a minute, counts as absent.
pub(super) const MAX_OFFERS: u32 = 16;

/// The result of a host that is absent before its turn.
pub(super) fn skipped() -> Progress {
    let reason = "the host does not respond, so this run does not reboot it; \
                  `hivemind runs retry` does when it is back";
    Progress::Declined(Box::new(TargetResult::new(End::Expired, reason)))
}

/// Since when the host of each active turn is absent, as this voter has seen it.
#[derive(Debug, Default)]
pub(super) struct Absences(BTreeMap<(RunId, NodeName), Time>);

impl Absences {
    /// Whether no timeout is running.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Follows the active turns of all rollouts. Only the leader acts on them.
    pub(super) fn refresh(&mut self, view: VoterView<'_>, own: NodeId, now: Time) {
        let former = std::mem::take(&mut self.0);
        if view.leader != own {
            return;
        }
        for run in view.runs.open_runs() {
            let summary = run.summary();
            let Some(rollout) = &summary.spec().rollout else {
                continue;
            };
            for (host, state) in run.open_targets() {
                let is_absent = *state != TargetState::Waiting && !view.reaches(host);
                if is_absent && (rollout.reboots || !Rollouts::is_marked_absent(run, host)) {
                    let turn = (summary.id, host.clone());
                    let since = former.get(&turn).copied().unwrap_or(now);
                    self.0.insert(turn, since);
                }
            }
        }
    }

    /// A turn that is due to be marked as absent.
    pub(super) fn due_mark(&self, view: VoterView<'_>, now: Time) -> Option<(RunId, NodeName)> {
        let (turn, _) = self.0.iter().find(|((id, host), since)| {
            let run = view.runs.run(*id);
            **since + MARK_AFTER <= now
                && run.is_some_and(|run| !Rollouts::is_marked_absent(run, host))
        })?;
        Some(turn.clone())
    }

    /// The results of the absent hosts of a reboot. Waiting ones are skipped only if the next turn
    /// `may_start`, because a running reboot can hide them.
    pub(super) fn results<'a>(
        &self,
        run: &'a Run,
        rollout: &Rollout,
        may_start: bool,
        view: VoterView<'_>,
        now: Time,
    ) -> Vec<(&'a NodeName, Progress)> {
        let limit = BOOT_TIME + Duration::from_millis(rollout.healthy_timeout_ms);
        let mut results = Vec::new();
        for (host, state) in run.open_targets().filter(|(host, _)| !view.reaches(host)) {
            if *state == TargetState::Waiting {
                if may_start {
                    results.push((host, skipped()));
                }
                continue;
            }
            let since = self.0.get(&(run.summary().id, host.clone()));
            if since.is_some_and(|since| *since + limit <= now) {
                let reason = format!(
                    "the host has not returned within {}; check its console",
                    duration_text::format(limit)
                );
                let result = TargetResult::new(End::Interrupted, reason);
                results.push((host, Progress::ended(result)));
            }
        }
        results
    }
}
