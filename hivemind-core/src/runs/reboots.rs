//! Ends the turns of a reboot whose hosts are absent.
//!
//! Other runs wait for such a host. A reboot must not: it would surprise the operator hours later,
//! and so would the remaining turns after a host that took hours to return.

use std::collections::BTreeMap;
use std::time::Duration;

use super::voter_view::VoterView;
use crate::duration_text;
use crate::ids::NodeName;
use crate::regions::Run;
use crate::time::Time;
use crate::wire::run::{End, Progress, Rollout, RunId, TargetResult, TargetState};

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
pub(super) struct Absences(BTreeMap<RunId, (NodeName, Time)>);

impl Absences {
    /// Whether no timeout is running.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Forgets the hosts that have returned or ended.
    pub(super) fn refresh(&mut self, view: VoterView<'_>) {
        self.0.retain(|id, (host, _)| {
            let target = view.runs.run(*id).and_then(|run| run.targets().get(host));
            target.is_some_and(|target| target.state.result().is_none()) && !view.reaches(host)
        });
    }

    /// The results of the absent hosts of a reboot. Waiting ones are skipped only if the next turn
    /// `may_start`, because a running reboot can hide them.
    pub(super) fn results<'a>(
        &mut self,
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
            let absence = self.0.entry(run.summary().id);
            let (_, since) = absence.or_insert_with(|| (host.clone(), now));
            if *since + limit <= now {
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
