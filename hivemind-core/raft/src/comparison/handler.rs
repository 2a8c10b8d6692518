//! The steps of a comparison, which run behind a guard against panics.

use std::sync::Arc;

use hivemind_types::Difference;
use hivemind_types::caught_panic::catch_panic;
use hivemind_types::ids::NodeId;
use hivemind_types::injected_bug::InjectedBug;
use hivemind_types::time::Time;

use super::coordinator::{Coordinator, Outbox};
use super::{Comparison, REPORT_INTERVAL};
use crate::group_core::GroupCore;
use crate::{
    Backlog, ComparisonMessage, CopyChoice, Environment as _, Snapshots, StateMachine,
    StateTransfer, Verdict,
};

/// Compares the replicas, and acts on the verdicts.
pub struct ComparisonHandler<'a, S: StateMachine> {
    pub(crate) core: &'a mut GroupCore<S>,
    pub(crate) backlog: &'a mut Backlog<S>,
    pub(crate) transfer: &'a mut StateTransfer<S>,
    pub(crate) snapshots: &'a mut Snapshots<S>,
    pub(crate) comparison: &'a mut Comparison<S>,
}

impl<S: StateMachine> ComparisonHandler<'_, S> {
    /// Call this at each tick.
    pub(crate) fn tick(&mut self, ctx: &mut S::Context<'_>) {
        self.compare(ctx, |handler, out, ctx| {
            handler.coordinate(out, ctx);
            handler.take_part(out, ctx.now().time);
        });
    }

    pub(crate) fn handle_comparison(
        &mut self,
        from: NodeId,
        mut message: ComparisonMessage,
        ctx: &mut S::Context<'_>,
    ) {
        match &mut message {
            ComparisonMessage::Effects(_)
                if ctx.settings().has_bug(InjectedBug::EffectsIgnored) =>
            {
                return;
            }
            ComparisonMessage::Effects(span)
                if ctx.settings().has_bug(InjectedBug::OtherEffectsCompared) =>
            {
                span.after += 1
            }
            ComparisonMessage::Verdict { difference, .. }
                if ctx.settings().has_bug(InjectedBug::VerdictIgnored) =>
            {
                *difference = None
            }
            _ => {}
        }
        if self.core.is_in_group(from) || matches!(message, ComparisonMessage::Request { .. }) {
            self.compare(ctx, |handler, out, ctx| {
                handler.receive_comparison(from, message, out, ctx.now().time)
            });
        }
    }

    /// Runs a step, and delivers its messages. The leader gets its own ones like those of a
    /// follower.
    fn compare(
        &mut self,
        ctx: &mut S::Context<'_>,
        step: impl FnOnce(&mut Self, &mut Outbox, &S::Context<'_>),
    ) {
        if self.comparison.current_effects(self.core).is_none()
            || (S::RUNS_PROGRAM && ctx.settings().has_bug(InjectedBug::ResultsNotCompared))
        {
            return;
        }
        let led_term = self.core.raft.is_leader().then(|| self.core.raft.term());
        if self.comparison.led_term != led_term {
            self.comparison.led_term = led_term;
            self.comparison.coordinator = Coordinator::default();
        }
        let stepped = catch_panic(|| {
            let mut out = Outbox::new();
            step(self, &mut out, ctx);
            while let Some((to, message)) = out.pop() {
                if to == self.core.node {
                    self.receive_comparison(to, message, &mut out, ctx.now().time);
                } else {
                    message.send(self.core.id, to, ctx);
                }
            }
        });
        if let Err(panic) = stepped {
            self.comparison
                .fail(panic, self.core.raft.last_index(), ctx.now().time);
        }
    }

    fn coordinate(&mut self, out: &mut Outbox, ctx: &S::Context<'_>) {
        if self.comparison.coordinator.is_round_due(ctx.now().time)
            && self.core.raft.is_established()
            && !self.core.raft.is_changing()
            && let Some(index) = self.core.raft.propose_marker()
        {
            let voters = self.core.voters();
            let unseen = self
                .comparison
                .last
                .as_ref()
                .map(|(last, _)| &(&voters - &last.agreeing) - &last.differing);
            self.comparison.coordinator.begin_round(
                index,
                voters,
                unseen.unwrap_or_default(),
                ctx.now(),
            );
        }
        if let Some(verdict) =
            self.comparison
                .coordinator
                .tick(S::RUNS_PROGRAM, ctx.now().time, out)
        {
            self.comparison.remember(verdict, ctx.now().time);
        }
    }

    fn take_part(&mut self, out: &mut Outbox, now: Time) {
        let is_impaired = self.backlog.is_copy_impaired(self.core);
        self.comparison.was_sound = !is_impaired;
        if is_impaired || self.core.members.is_removed {
            self.comparison.on_copy_changed(self.core.raft.last_index());
        }
        out.extend(self.comparison.participant.tick(now));

        if now < self.comparison.next_report {
            return;
        }
        self.comparison.next_report = now + REPORT_INTERVAL;
        let voters = self.core.voters();
        let Some(leader) = self.core.raft.leader() else {
            return;
        };
        if !voters.contains(&self.core.node)
            || self.core.members.is_removed
            || self.backlog.has_diverged()
        {
            return;
        }

        let comparison = &mut self.comparison;
        if leader == self.core.node {
            comparison.coordinator.is_wanted |=
                !comparison.coordinator.is_pending() && comparison.is_outdated(&voters, now);
        } else if let Some(span) = comparison.effects.unchecked() {
            out.push((leader, ComparisonMessage::Effects(span)));
        }
        if let Some(index) = comparison.participant.wanted
            && !is_impaired
            && voters.len() > 1
        {
            out.push((leader, ComparisonMessage::VerdictWanted { index }));
        }
    }

    fn receive_comparison(
        &mut self,
        from: NodeId,
        message: ComparisonMessage,
        out: &mut Outbox,
        now: Time,
    ) {
        let is_from_leader = self.core.raft.leader() == Some(from);
        let applied = self.core.raft.applied_index();
        match message {
            ComparisonMessage::Effects(span)
                if self.core.raft.is_leader() && !self.backlog.has_diverged() =>
            {
                out.extend(
                    self.comparison
                        .check_effects(from, span, applied, now)
                        .map(|answer| (from, answer)),
                );
            }
            ComparisonMessage::EffectsChecked { through } if is_from_leader => {
                self.comparison.effects.on_checked(through)
            }
            ComparisonMessage::VerdictWanted { index } if self.core.raft.is_leader() => self
                .comparison
                .coordinator
                .on_verdict_wanted(from, index, out),
            ComparisonMessage::DigestWanted { index } if is_from_leader => {
                let answer = match self.backlog.is_copy_impaired(self.core) {
                    true => ComparisonMessage::Digest {
                        index,
                        digest: None,
                    },
                    false => self
                        .comparison
                        .participant
                        .answer(from, index, applied, now),
                };
                out.push((from, answer));
            }
            ComparisonMessage::Progress { index, done, total } => {
                if let Some(round) = self.comparison.coordinator.round_mut(index) {
                    round.on_progress(from, done, total, now);
                }
            }
            ComparisonMessage::Digest { index, digest } => {
                if let Some(round) = self.comparison.coordinator.round_mut(index) {
                    round.on_digest(from, digest);
                }
            }
            ComparisonMessage::Verdict {
                verdict,
                difference,
            } => self.take_verdict(from, verdict, difference.as_deref(), now),
            ComparisonMessage::Request { trusted } => self.take_request(trusted),
            // The leader has changed. The machine itself handles surveys.
            _ => {}
        }
    }

    fn take_verdict(
        &mut self,
        from: NodeId,
        verdict: Arc<Verdict>,
        difference: Option<&Difference>,
        now: Time,
    ) {
        if !self
            .comparison
            .participant
            .accept_verdict(from, verdict.index)
        {
            return;
        }
        // A difference in the control plane is only reported.
        if let Some(difference) = difference
            && self
                .core
                .state
                .as_ref()
                .is_some_and(|state| S::RUNS_PROGRAM || state.is_repairable())
        {
            self.distrust(verdict.index, difference, verdict.agreeing.clone());
        }
        self.comparison.remember(verdict, now);
    }

    fn take_request(&mut self, trusted: Option<CopyChoice>) {
        let trusted = trusted.filter(|choice| choice.seen >= self.comparison.changed_at);
        // The majority that has outvoted this replica may be gone. If it is not, it outvotes the
        // replica again.
        if trusted.is_some_and(|choice| choice.voter == self.core.node) {
            self.trust_again();
        }
        if let Some(state) = self.backlog.state_for_repair(self.core) {
            state.request_scrub();
        }
        if self.core.raft.is_leader() {
            self.comparison.coordinator.on_request(trusted);
        }
    }

    /// As the leader of an application's state machine: whether a round has followed the choice of
    /// an operator since the last call.
    pub fn take_accepted_choice(&mut self) -> bool {
        std::mem::take(&mut self.comparison.coordinator.has_accepted_choice)
    }
}

#[cfg(test)]
mod tests {
    use hivemind_types::testing::fixture::id;

    use crate::tests::fixture::Node;

    #[test]
    fn a_panic_in_the_comparison_is_reported_and_the_group_continues() {
        let mut node = Node::voter(id(1), [id(1)].into());
        let before = node.group.applied_index();

        node.group
            .comparison_handler()
            .compare(&mut node.host, |_, _, _| panic!("a bug"));
        node.process();
        assert!(node.group.applied_index() > before);
        let status = node.group.comparison_status().unwrap();
        assert_eq!(status.failure.as_deref(), Some("a bug"));
    }
}
