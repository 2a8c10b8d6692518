//! Compares the copies of the voters. Raft makes their logs equal, but a disk, a transfer or a bug
//! can make their states differ.
//!
//! Followers send the leader a running digest of the *effects* of their entries. A mismatch is a
//! *drift*: it is reported, and starts a round. Only a *round*, which compares the contents, leads
//! to a verdict:
//!
//! 1. The leader appends a *marker*, an entry without an effect. Each voter clones its state there.
//! 2. Each voter reads its clone in steps, and sends the digest to the leader.
//! 3. The leader tells each voter the verdict. An outvoted copy of a region is then replaced.
//!
//! The digest of a program's state is the sum of all its effects, so it needs no clone. Only an
//! operator replaces such a copy.
//!
//! # Why it is safe
//!
//! - Only digests of the same entries and of the same version are compared.
//! - The digest of the leader counts like any other.
//! - A voter takes a verdict only about the copy that it still has.
//! - The choice of an operator counts only while the verdicts are like the verdict that the
//!   operator has seen.
//! - Nothing here is stored. After a start, a repair or a snapshot, a voter asks for a round until
//!   it has a verdict. That also makes up for lost messages and lost leaders.
//! - A panic ends the comparisons on this node, and the group continues.

mod coordinator;
mod effect_log;
mod judgment;
mod participant;
mod round;
mod scan;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hivemind_records::internal::{Difference, is_checking_files, request_file_check};

use self::coordinator::{Coordinator, Outbox};
use self::effect_log::{EffectLog, SpanCheck};
use self::participant::Participant;
use super::log_entry::EntryContent;
use super::{RaftGroup, StateMachine};
use crate::caught_panic::catch_panic;
use crate::context::Context;
use crate::frame::Channel;
use crate::ids::{GroupId, NodeId};
use crate::injected_bug::InjectedBug;
use crate::node_message::NodeMessage;
use crate::node_message::comparison::{
    ComparisonFinding, ComparisonMessage, ComparisonStatus, CopyChoice, EffectSpan, Verdict,
};
use crate::time::{Time, Timestamp};

/// How often a voter sends the leader its new effects, and its wish for a verdict. Without these,
/// it sends nothing.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);
/// The longest time between two rounds.
const ROUND_INTERVAL: Duration = Duration::from_hours(24);

pub(super) struct Comparison<S: StateMachine> {
    effects: EffectLog,
    participant: Participant<S>,
    coordinator: Coordinator,
    /// The term in which this node leads, and for which `coordinator` is.
    led_term: Option<u64>,
    next_report: Time,
    /// The last verdict, and when it arrived.
    last: Option<(Arc<Verdict>, Time)>,
    /// See [`ComparisonStatus::changed_at`].
    changed_at: u64,
    equal_at: Option<Timestamp>,
    /// Whether the last tick has found the state comparable and not impaired. That visits each
    /// file, so the status does not repeat it.
    was_sound: bool,
    /// The text of a panic.
    failure: Option<String>,
}

impl<S: StateMachine> Comparison<S> {
    /// `last_index` is the end of the log with which the node starts.
    pub(super) fn new(last_index: u64, now: Time) -> Self {
        Comparison {
            effects: EffectLog::default(),
            participant: Participant::unconfirmed(last_index),
            coordinator: Coordinator::default(),
            led_term: None,
            next_report: now + REPORT_INTERVAL,
            last: None,
            changed_at: 0,
            equal_at: None,
            was_sound: false,
            failure: None,
        }
    }

    /// The state is now that of a snapshot. The effects on the former one must not be held against
    /// it.
    pub(super) fn on_snapshot(&mut self, last_index: u64) {
        self.effects = EffectLog::default();
        self.was_sound = false;
        self.on_copy_changed(last_index);
    }

    /// A snapshot or a repair changes the copy. What was known about it no longer counts.
    fn on_copy_changed(&mut self, last_index: u64) {
        self.participant = Participant::unconfirmed(last_index);
    }

    fn remember(&mut self, verdict: Arc<Verdict>, now: Time) {
        if verdict.finding == ComparisonFinding::Equal {
            self.equal_at = Some(verdict.time);
        }
        if self
            .last
            .as_ref()
            .is_none_or(|(last, _)| !last.is_like(&verdict))
        {
            self.changed_at = verdict.index;
            self.coordinator.drop_choice_before(verdict.index);
        }
        self.last = Some((verdict, now));
    }

    /// Whether the last verdict is a day old, or is about other voters.
    fn is_outdated(&self, voters: &BTreeSet<NodeId>, now: Time) -> bool {
        let Some((verdict, arrived_at)) = &self.last else {
            return false;
        };
        let judged = &(&verdict.agreeing | &verdict.differing) | &verdict.unchecked;
        judged != *voters || (voters.len() > 1 && now.since(*arrived_at) >= ROUND_INTERVAL)
    }

    /// As the leader, compares the effects of a follower with the own ones. Returns the answer.
    fn check_effects(
        &mut self,
        from: NodeId,
        span: EffectSpan,
        applied: u64,
        now: Time,
    ) -> Option<ComparisonMessage> {
        match self.effects.check(span, applied) {
            // A later leader need not see these effects again.
            SpanCheck::Equal => self.effects.on_checked(span.through),
            SpanCheck::OtherVersion => {}
            SpanCheck::Different => self.coordinator.on_drift(from, span.through, now),
            SpanCheck::Ahead => return None,
            SpanCheck::Forgotten { through } => {
                self.coordinator.cover(through);
                return Some(ComparisonMessage::EffectsChecked { through });
            }
        }
        Some(ComparisonMessage::EffectsChecked {
            through: span.through,
        })
    }
}

/// What the rest of the group and its owner call.
impl<S: StateMachine> RaftGroup<S> {
    /// See [`StateMachine::effects`]. `None` while this node does not compare.
    pub(super) fn effects(&self) -> Option<u64> {
        if self.has_digests && self.comparison.failure.is_none() {
            self.state.as_ref()?.effects()
        } else {
            None
        }
    }

    /// An entry was applied. `before` is what [`Self::effects`] returned just before.
    pub(super) fn note_effects(
        &mut self,
        index: u64,
        entry: &EntryContent,
        before: Option<u64>,
        now: Time,
    ) {
        let Some((before, after)) = before.zip(self.effects()) else {
            return;
        };
        self.guard_comparison(now, |group| {
            group
                .comparison
                .effects
                .push(index, after.wrapping_sub(before));
            if let (EntryContent::ComparisonMarker, Some(state)) = (entry, &group.state) {
                group.comparison.participant.on_marker(index, state, now);
            }
        });
    }

    /// Call this at each tick.
    pub(super) fn tend_comparison(&mut self, ctx: &mut Context<'_>) {
        self.compare(ctx, |group, out, ctx| {
            group.coordinate(out, ctx);
            group.take_part(out, ctx.now.time);
        });
    }

    /// Handles a message. The caller has checked that the sender of a
    /// [`ComparisonMessage::Request`] may send it.
    pub(crate) fn handle_comparison(
        &mut self,
        from: NodeId,
        mut message: ComparisonMessage,
        ctx: &mut Context<'_>,
    ) {
        match &mut message {
            ComparisonMessage::Effects(_) if ctx.settings.has_bug(InjectedBug::EffectsIgnored) => {
                return;
            }
            ComparisonMessage::Effects(span)
                if ctx.settings.has_bug(InjectedBug::OtherEffectsCompared) =>
            {
                span.after += 1
            }
            ComparisonMessage::Verdict { difference, .. }
                if ctx.settings.has_bug(InjectedBug::VerdictIgnored) =>
            {
                *difference = None
            }
            _ => {}
        }
        if self.is_in_group(from) || matches!(message, ComparisonMessage::Request { .. }) {
            self.compare(ctx, |group, out, ctx| {
                group.receive_comparison(from, message, out, ctx.now.time)
            });
        }
    }

    /// `None` if the group is not compared, or if this node has no part in it.
    pub(crate) fn comparison_status(&self) -> Option<ComparisonStatus> {
        let Comparison {
            participant,
            coordinator,
            last,
            equal_at,
            was_sound,
            failure,
            ..
        } = &self.comparison;
        if !self.is_voter_or_learner()
            || (!was_sound && self.effects().is_none() && failure.is_none())
        {
            return None;
        }
        let is_damaged = if *was_sound {
            self.is_stalled() || self.has_diverged()
        } else {
            self.is_copy_impaired()
        };
        Some(ComparisonStatus {
            applied: self.applied_index(),
            is_pending: coordinator.is_pending(),
            percent: coordinator.percent(),
            last: last.as_ref().map(|(verdict, _)| Arc::clone(verdict)),
            changed_at: self.comparison.changed_at,
            equal_at: *equal_at,
            drifting: coordinator.drifting(),
            has_diverged: self.has_diverged(),
            is_unreadable: participant.is_unreadable(),
            // A stalled copy may never finish its check.
            is_checking: !is_damaged
                && self
                    .state
                    .as_ref()
                    .and_then(S::region)
                    .is_some_and(is_checking_files),
            is_damaged,
            version: None,
            has_rewritten: false,
            failure: failure.clone(),
        })
    }

    /// As the leader of a program's state machine: whether a round has followed the choice of an
    /// operator since the last call.
    pub(crate) fn take_accepted_choice(&mut self) -> bool {
        std::mem::take(&mut self.comparison.coordinator.has_accepted_choice)
    }
}

/// The steps, which run behind the guard against panics.
impl<S: StateMachine> RaftGroup<S> {
    fn guard_comparison(&mut self, now: Time, step: impl FnOnce(&mut Self)) {
        if let Err(panic) = catch_panic(|| step(self)) {
            self.comparison = Comparison {
                failure: Some(panic),
                ..Comparison::new(self.last_index(), now)
            };
        }
    }

    /// Runs a step, and delivers its messages. The leader gets its own ones like those of a
    /// follower.
    fn compare(
        &mut self,
        ctx: &mut Context<'_>,
        step: impl FnOnce(&mut Self, &mut Outbox, &Context<'_>),
    ) {
        if self.effects().is_none()
            || (S::RUNS_PROGRAM && ctx.settings.has_bug(InjectedBug::ResultsNotCompared))
        {
            return;
        }
        let led_term = self.is_leader().then(|| self.term());
        if self.comparison.led_term != led_term {
            self.comparison.led_term = led_term;
            self.comparison.coordinator = Coordinator::default();
        }
        self.guard_comparison(ctx.now.time, |group| {
            let mut out = Outbox::new();
            step(group, &mut out, ctx);
            while let Some((to, message)) = out.pop() {
                if to == group.node {
                    group.receive_comparison(to, message, &mut out, ctx.now.time);
                } else {
                    message.send(group.id, to, ctx);
                }
            }
        });
    }

    fn voters(&self) -> BTreeSet<NodeId> {
        self.state
            .as_ref()
            .map(|state| state.configuration().incoming)
            .unwrap_or_default()
    }

    /// Whether the copy is known to need another voter. Records that all voters have lost do not
    /// count.
    fn is_copy_impaired(&self) -> bool {
        let damage = self
            .state
            .as_ref()
            .and_then(|state| state.region()?.damage(""));
        self.is_stalled()
            || self.has_diverged()
            || damage.is_some_and(|damage| damage.problem.is_some())
    }

    fn coordinate(&mut self, out: &mut Outbox, ctx: &Context<'_>) {
        if self.comparison.coordinator.is_round_due(ctx.now.time)
            && self.is_established()
            && !self.is_changing()
            && let Some(index) = self.raft.propose_marker()
        {
            let voters = self.voters();
            let unseen = self
                .comparison
                .last
                .as_ref()
                .map(|(last, _)| &(&voters - &last.agreeing) - &last.differing);
            self.comparison.coordinator.begin_round(
                index,
                voters,
                unseen.unwrap_or_default(),
                ctx.now,
            );
        }
        if let Some(verdict) = self
            .comparison
            .coordinator
            .tick(S::RUNS_PROGRAM, ctx.now.time, out)
        {
            self.comparison.remember(verdict, ctx.now.time);
        }
    }

    fn take_part(&mut self, out: &mut Outbox, now: Time) {
        let is_impaired = self.is_copy_impaired();
        self.comparison.was_sound = !is_impaired;
        if is_impaired || self.is_removed() {
            self.comparison.on_copy_changed(self.raft.last_index());
        }
        out.extend(self.comparison.participant.tick(now));

        if now < self.comparison.next_report {
            return;
        }
        self.comparison.next_report = now + REPORT_INTERVAL;
        let voters = self.voters();
        let Some(leader) = self.leader() else { return };
        if !voters.contains(&self.node) || self.is_removed() || self.has_diverged() {
            return;
        }

        let comparison = &mut self.comparison;
        if leader == self.node {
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
        let is_from_leader = self.leader() == Some(from);
        let applied = self.applied_index();
        match message {
            ComparisonMessage::Effects(span) if self.is_leader() && !self.has_diverged() => {
                out.extend(
                    self.comparison
                        .check_effects(from, span, applied, now)
                        .map(|answer| (from, answer)),
                );
            }
            ComparisonMessage::EffectsChecked { through } if is_from_leader => {
                self.comparison.effects.on_checked(through)
            }
            ComparisonMessage::VerdictWanted { index } if self.is_leader() => self
                .comparison
                .coordinator
                .on_verdict_wanted(from, index, out),
            ComparisonMessage::DigestWanted { index } if is_from_leader => {
                let answer = match self.is_copy_impaired() {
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
                .state
                .as_ref()
                .is_some_and(|state| S::RUNS_PROGRAM || state.region().is_some())
        {
            self.distrust(verdict.index, difference, verdict.agreeing.clone());
        }
        self.comparison.remember(verdict, now);
    }

    fn take_request(&mut self, trusted: Option<CopyChoice>) {
        let trusted = trusted.filter(|choice| choice.seen >= self.comparison.changed_at);
        // The majority that has outvoted this copy may be gone. If it is not, it outvotes the copy
        // again.
        if trusted.is_some_and(|choice| choice.voter == self.node) {
            self.trust_again();
        }
        if let Some(region) = self.region_mut() {
            request_file_check(region);
        }
        if self.is_leader() {
            self.comparison.coordinator.on_request(trusted);
        }
    }
}

impl ComparisonMessage {
    pub(crate) fn send(self, group: GroupId, to: NodeId, ctx: &mut Context<'_>) {
        ctx.transmit(
            to,
            Channel::Ordered,
            NodeMessage::Comparison {
                group,
                message: self,
            },
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster_state::NeighborhoodLimits;
    use crate::control::ReplicatedState;
    use crate::fixture::{TestContext, member};
    use crate::ids::{ClusterId, Epoch};
    use crate::raft::GroupOutput;

    #[test]
    fn a_panic_in_the_comparison_is_reported_and_the_group_continues() {
        let mut test = TestContext::new(1);
        let epoch = Epoch {
            generation: 1,
            number: 1,
            tag: 9,
        };
        let state = ReplicatedState::bootstrap(
            ClusterId(7),
            epoch,
            NeighborhoodLimits::default(),
            Default::default(),
            member(1, true, 0),
        );
        let mut group = RaftGroup::bootstrap(
            (GroupId::CONTROL, None),
            test.node,
            state,
            1,
            &mut test.ctx(),
        );
        group.has_digests = true;
        let before = group.applied_index();

        group.compare(&mut test.ctx(), |_, _, _| panic!("a bug"));
        while let Some(output) = group.poll_output() {
            if let GroupOutput::Persist { number, .. } = output {
                group.handle_persisted(number, &mut test.ctx());
                group.process(&mut test.ctx());
            }
        }
        assert!(group.applied_index() > before);
        assert_eq!(
            group.comparison_status().unwrap().failure.as_deref(),
            Some("a bug")
        );
    }
}
