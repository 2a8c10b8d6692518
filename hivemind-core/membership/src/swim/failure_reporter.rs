//! Sends failure reports: each voter gets a list of the members that this node cannot reach.
//!
//! A report replaces the one before, so an empty report withdraws it. The node sends one when the
//! list changes, at most twice per `failure_report_interval`, and repeats a list that is not empty
//! once per interval. So a voter gets at most four small frames a second from each member, even if
//! no member reaches another. A node that is late sends nothing, and its last report expires.
//!
//! After a mass failure, the reports would occupy all connections of the voters, and those of most
//! neighborhoods would never arrive. So in a large cluster, the neighborhoods take turns. Out of turn,
//! all neighbors report a single failure for a few seconds. Of several failures, only a few
//! *delegates* report, at growing intervals.

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;

use super::direct_probe::{DirectProbe, ProbeState};
use crate::context::Context;
use crate::context::timers::Timer;
use crate::protocol::message::{FailureReport, MAX_REPORTED_MEMBERS, REPORT_TURN};

/// A delegate repeats its report when the age of the news has grown by one part in this many.
const BACKOFF_DIVISOR: u32 = 4;

/// Decides when the next failure report is due.
#[derive(Debug, Default)]
pub(super) struct FailureReporter {
    /// When the last report was made. It may not have been due.
    made_at: Time,
    sent_at: Time,
    /// The members in the last report.
    named: Vec<NodeId>,
    /// When a report last named a new member.
    news_at: Time,
    /// The round of the timer that counts, and the time when it is due.
    timer: Option<(u64, Time)>,
}

impl FailureReporter {
    /// Schedules a report, because the list changed. No timer has used `round` yet.
    pub(super) fn schedule(&mut self, round: u64, ctx: &mut Context<'_>) {
        self.set_timer(
            round,
            self.made_at + ctx.settings.membership.failure_report_interval / 2,
            ctx,
        );
    }

    fn set_timer(&mut self, round: u64, at: Time, ctx: &mut Context<'_>) {
        let at = at.max(ctx.now.time);
        if self.timer.is_none_or(|(_, due)| due > at) {
            self.timer = Some((round, at));
            ctx.set_timer(at.since(ctx.now.time), Timer::FailureReport { round });
        }
    }

    /// Returns the report to send, if there is anything to report or to withdraw.
    pub(super) fn handle_timer<'a>(
        &mut self,
        round: u64,
        probes: impl Iterator<Item = (&'a NodeId, &'a DirectProbe)>,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Option<FailureReport> {
        self.timer.take_if(|(timer, _)| *timer == round)?;
        let again = ctx.now.time + ctx.settings.membership.failure_report_interval;
        if ctx.is_late() {
            self.set_timer(round, again, ctx);
            return None;
        }
        let probes: Vec<_> = probes.collect();
        let report = current_report(probes.iter().copied(), ctx);
        let former = std::mem::replace(
            &mut self.named,
            [&report.failed[..], &report.suspected].concat(),
        );
        if self.named.iter().any(|node| !former.contains(node)) {
            self.news_at = ctx.now.time;
        }
        if !self.named.is_empty() {
            self.set_timer(round, again, ctx);
        }
        self.made_at = ctx.now.time;
        let age = ctx.now.time.since(self.news_at);
        let is_due = if state.is_voter(ctx.node) || has_turn(state, ctx) {
            true
        } else if probes.len() <= 1 {
            age < REPORT_TURN
        } else {
            let is_probed = |node| probes.iter().any(|(probed, _)| **probed == node);
            is_delegate(is_probed, state, ctx)
                && ctx.now.time.since(self.sent_at) >= age / BACKOFF_DIVISOR
        };
        if !is_due || (former.is_empty() && self.named.is_empty()) {
            return None;
        }
        self.sent_at = ctx.now.time;
        Some(report)
    }
}

/// In a small cluster, it is always the turn of each neighborhood.
fn has_turn(state: &ClusterState, ctx: &Context<'_>) -> bool {
    let offset = state
        .neighborhood_of(ctx.node)
        .map_or(0, |(id, _)| u64::from(id.0));
    let turn = ctx.now.wall.0 / REPORT_TURN.as_millis() as u64 + offset;
    turn.is_multiple_of(state.turns_at_voters())
}

/// The delegates are the first neighbors that seem to work, as many as the leader needs.
fn is_delegate(
    is_probed: impl Fn(NodeId) -> bool,
    state: &ClusterState,
    ctx: &Context<'_>,
) -> bool {
    let Some((_, home)) = state.neighborhood_of(ctx.node) else {
        return false;
    };
    home.members
        .iter()
        .filter(|node| {
            !is_probed(**node) && !state.is_behind_nat(**node) && !state.is_dormant(**node)
        })
        .take(ctx.settings.control.failure_reporters)
        .any(|node| *node == ctx.node)
}

/// All members to report. If they do not fit in one frame, failed members come first.
pub(super) fn current_report<'a>(
    probes: impl Iterator<Item = (&'a NodeId, &'a DirectProbe)>,
    ctx: &Context<'_>,
) -> FailureReport {
    let to_report = probes.filter(|(_, probe)| probe.should_report(&ctx.settings.membership));
    let (failed, suspected): (Vec<_>, Vec<_>) =
        to_report.partition(|(_, probe)| probe.state() == ProbeState::Failed);
    let failed: Vec<NodeId> = failed
        .into_iter()
        .map(|(&node, _)| node)
        .take(MAX_REPORTED_MEMBERS)
        .collect();
    let capacity = MAX_REPORTED_MEMBERS - failed.len();
    FailureReport {
        failed,
        suspected: suspected
            .into_iter()
            .map(|(&node, _)| node)
            .take(capacity)
            .collect(),
    }
}
