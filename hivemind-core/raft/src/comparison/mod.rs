//! Compares the replicas of the voters. Raft makes their logs equal, but a disk, a transfer or a
//! bug can make their states differ.
//!
//! Followers send the leader a running digest of the *effects* of their entries. A mismatch is a
//! *drift*: it is reported, and starts a round. Only a *round*, which compares the contents, leads
//! to a verdict:
//!
//! 1. The leader appends a *marker*, an entry without an effect. Each voter clones its state there.
//! 2. Each voter reads its clone in steps, and sends the digest to the leader.
//! 3. The leader tells each voter the verdict. An outvoted replica of a region is then replaced.
//!
//! The digest of an application's state is the sum of all its effects, so it needs no clone. Only
//! an operator replaces such a replica.
//!
//! # Why it is safe
//!
//! - Only digests of the same entries and of the same version are compared.
//! - The digest of the leader counts like any other.
//! - A voter takes a verdict only about the replica that it still has.
//! - The choice of an operator counts only while the verdicts are like the verdict that the
//!   operator has seen.
//! - Nothing here is stored. After a start, a repair or a snapshot, a voter asks for a round until
//!   it has a verdict. That also makes up for lost messages and lost leaders.
//! - A panic ends the comparisons on this node, and the group continues.

mod coordinator;
mod difference;
mod effect_log;
pub(crate) mod handler;
mod judgment;
pub(crate) mod message;
mod participant;
mod round;
mod scan;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hivemind_types::caught_panic::catch_panic;
use hivemind_types::ids::NodeId;
use hivemind_types::time::{Time, Timestamp};

use self::coordinator::Coordinator;
use self::effect_log::{EffectLog, SpanCheck};
use self::participant::Participant;
use crate::group_core::GroupCore;
use crate::log::log_entry::EntryContent;
use crate::{
    Backlog, ComparisonFinding, ComparisonMessage, ComparisonStatus, EffectSpan, StateMachine,
    Verdict,
};

/// How often a voter sends the leader its new effects, and its wish for a verdict. Without these,
/// it sends nothing.
pub(crate) const REPORT_INTERVAL: Duration = Duration::from_secs(2);
/// The longest time between two rounds.
const ROUND_INTERVAL: Duration = Duration::from_hours(24);

pub(crate) struct Comparison<S: StateMachine> {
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
    pub(crate) fn new(last_index: u64, now: Time) -> Self {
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
    pub(crate) fn on_snapshot(&mut self, last_index: u64) {
        self.effects = EffectLog::default();
        self.was_sound = false;
        self.on_copy_changed(last_index);
    }

    /// A snapshot or a repair changes the replica. What was known about it no longer counts.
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

    /// As the leader, compares the effects of a follower with the own ones. Returns the response.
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

    /// See [`StateMachine::effects`]. `None` while this node does not compare.
    pub(crate) fn current_effects(&self, core: &GroupCore<S>) -> Option<u64> {
        if self.failure.is_none() {
            core.state.as_ref()?.effects()
        } else {
            None
        }
    }

    /// An entry was applied. `before` is what [`Self::current_effects`] returned just before.
    pub(crate) fn note_effects(
        &mut self,
        core: &GroupCore<S>,
        index: u64,
        entry: &EntryContent,
        before: Option<u64>,
        now: Time,
    ) {
        let Some((before, after)) = before.zip(self.current_effects(core)) else {
            return;
        };
        let noted = catch_panic(|| {
            self.effects.push(index, after.wrapping_sub(before));
            if let EntryContent::ComparisonMarker = entry
                && let Some(state) = &core.state
            {
                self.participant.on_marker(index, state, now);
            }
        });
        if let Err(panic) = noted {
            self.fail(panic, core.raft.last_index(), now);
        }
    }

    /// `None` if the group is not compared, or if this node has no part in it.
    pub(crate) fn status(
        &self,
        core: &GroupCore<S>,
        backlog: &Backlog<S>,
    ) -> Option<ComparisonStatus> {
        let Comparison {
            participant,
            coordinator,
            last,
            equal_at,
            was_sound,
            failure,
            ..
        } = self;
        if !core.is_voter_or_learner()
            || (!was_sound && self.current_effects(core).is_none() && failure.is_none())
        {
            return None;
        }
        let is_damaged = if *was_sound {
            backlog.is_stalled() || backlog.has_diverged()
        } else {
            backlog.is_copy_impaired(core)
        };
        Some(ComparisonStatus {
            applied: core.raft.applied_index(),
            is_pending: coordinator.is_pending(),
            percent: coordinator.percent(),
            last: last.as_ref().map(|(verdict, _)| Arc::clone(verdict)),
            changed_at: self.changed_at,
            equal_at: *equal_at,
            drifting: coordinator.drifting(),
            has_diverged: backlog.has_diverged(),
            is_unreadable: participant.is_unreadable(),
            // A stalled replica may never finish its check.
            is_checking: !is_damaged && core.state.as_ref().is_some_and(S::is_scrubbing),
            is_damaged,
            version: None,
            has_rewritten: false,
            failure: failure.clone(),
        })
    }

    /// Ends the comparisons on this node after a panic.
    fn fail(&mut self, panic: String, last_index: u64, now: Time) {
        *self = Comparison {
            failure: Some(panic),
            ..Comparison::new(last_index, now)
        };
    }
}
