//! The releases of a service. They follow from its rollouts, so nothing here is stored.
//!
//! A *rollback* is a rollout that replaces others, and has the name of an older release. The releases
//! that are newer than that one are no longer good, until another rollout of them succeeds.

use hivemind_types::RolloutExt as _;
use hivemind_types::ids::NodeName;
use hivemind_types::wire::run::{End, TargetState};

use super::RunTable;
use crate::model::Run;
use crate::request::runs::{Release, ReleaseResult};

/// The number of rollouts that count.
const MAX_RELEASES: usize = 100;
/// A turn that was cancelled this long after the last success had waited for a host that was down.
/// In milliseconds.
const STANDSTILL_MS: u64 = 60_000;

impl RunTable {
    /// The last rollouts of a service, the newest first.
    pub fn releases(&self, service: &str, is_up: impl Fn(&NodeName) -> bool) -> Vec<Release> {
        let newest_first = self.runs.values().rev();
        let runs: Vec<&Run> = newest_first
            .filter(|run| run.service() == Some(service))
            .take(MAX_RELEASES)
            .collect();
        let mut releases: Vec<Release> = runs.iter().map(|run| release(run, &is_up)).collect();
        // The higher this position, the earlier the name was used first.
        let seniority: Vec<Option<usize>> = releases
            .iter()
            .map(|own| releases.iter().rposition(|other| other.name == own.name))
            .collect();
        let mut oldest_return = None;
        for ((release, run), seniority) in releases.iter_mut().zip(runs).zip(seniority) {
            if release.result == ReleaseResult::Succeeded && seniority < oldest_return {
                release.result = ReleaseResult::RolledBack;
            }
            if run.replaces() {
                oldest_return = oldest_return.max(seniority);
            }
        }
        releases
    }
}

fn release(run: &Run, is_up: &dyn Fn(&NodeName) -> bool) -> Release {
    let summary = run.summary();
    let rollout = summary.spec().rollout.as_ref();
    Release {
        run: summary.id,
        name: rollout.expect("it has a service").release_name(summary.id),
        author: summary.author.clone(),
        time: summary.time,
        result: result_of(run, is_up),
    }
}

fn result_of(run: &Run, is_up: &dyn Fn(&NodeName) -> bool) -> ReleaseResult {
    let summary = run.summary();
    if summary.succeeded == summary.targets {
        return ReleaseResult::Succeeded;
    }
    let mut is_under_way = false;
    let mut last_success = None;
    let mut cancellations = Vec::new();
    for (host, target) in run.targets() {
        let TargetState::Ended(result) = &target.state else {
            is_under_way |= target.state != TargetState::Waiting || is_up(host);
            continue;
        };
        match result.end {
            End::Done(0) => last_success = last_success.max(Some(target.since.0)),
            End::Done(_) | End::Refused | End::Interrupted => return ReleaseResult::Failed,
            End::Cancelled => cancellations.push((target.since.0, result.output.is_some())),
            End::Expired => {}
        }
    }
    let was_cut_short = |last_success: u64| {
        let mut all = cancellations.iter();
        all.any(|(time, had_started)| *had_started || *time < last_success + STANDSTILL_MS)
    };
    match last_success {
        _ if is_under_way => ReleaseResult::Running,
        Some(time) if !was_cut_short(time) => ReleaseResult::Succeeded,
        None if !summary.has_ended() => ReleaseResult::Running,
        _ => ReleaseResult::Cancelled,
    }
}
