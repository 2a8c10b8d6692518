//! What only the leader does: it decides when a round begins, and announces the verdict. A new
//! leader starts without any of this state.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use hivemind_types::SmallMap;
use hivemind_types::ids::NodeId;
use hivemind_types::time::{Now, Time};

use super::judgment::{Evidence, Judgment};
use super::round::Round;
use crate::{ComparisonFinding, ComparisonMessage, CopyChoice, Verdict};

/// The pause after a round is as long as the round, but at least this. Only an operator's request
/// ends it early.
const MIN_PAUSE: Duration = Duration::from_secs(2);
/// While rounds find the same fault, the pause doubles up to this many times.
const MAX_DOUBLINGS: u32 = 4;
/// `hivemind problems` reports a drift for at least this time, so that it reaches the log even if
/// the contents are equal again.
const MIN_DRIFT_TIME: Duration = Duration::from_secs(5);

/// Messages with their receivers.
pub(super) type Outbox = Vec<(NodeId, ComparisonMessage)>;

/// Entries had other effects on a voter than on the leader.
struct Drift {
    /// The last of these entries.
    through: u64,
    found_at: Time,
}

#[derive(Default)]
pub(super) struct Coordinator {
    /// A round should begin after the pause.
    pub(super) is_wanted: bool,
    /// An operator waits for a round.
    is_requested: bool,
    /// The operator's choice for that round.
    trusted: Option<CopyChoice>,
    /// See [`take_accepted_choice`](crate::ComparisonHandler::take_accepted_choice).
    pub(super) has_accepted_choice: bool,
    round: Option<Round>,
    last: Option<Judgment>,
    pause_until: Time,
    doublings: u32,
    drifts: SmallMap<NodeId, Drift>,
}

impl Coordinator {
    pub(super) fn on_request(&mut self, trusted: Option<CopyChoice>) {
        self.is_requested = true;
        self.trusted = trusted.or(self.trusted);
    }

    /// The verdict with this index has found something new.
    pub(super) fn drop_choice_before(&mut self, index: u64) {
        self.trusted.take_if(|choice| choice.seen < index);
    }

    pub(super) fn on_drift(&mut self, voter: NodeId, through: u64, now: Time) {
        self.drifts.insert(
            voter,
            Drift {
                through,
                found_at: now,
            },
        );
        self.cover(through);
    }

    /// Makes sure that a round sees the effects of the entries up to this one.
    pub(super) fn cover(&mut self, index: u64) {
        let latest = self
            .round
            .as_ref()
            .map_or(self.judged_index(), |round| round.evidence.index);
        self.is_wanted |= latest < index;
    }

    fn judged_index(&self) -> u64 {
        self.last.as_ref().map_or(0, |last| last.verdict.index)
    }

    /// Repeats a verdict that was lost, or plans a round. The voter asks again until it has a
    /// verdict.
    pub(super) fn on_verdict_wanted(&mut self, voter: NodeId, index: u64, out: &mut Outbox) {
        if self.round.is_some() {
            return;
        }
        match self.verdict_for(voter) {
            Some(verdict) if self.judged_index() >= index => out.push((voter, verdict)),
            _ => self.is_wanted = true,
        }
    }

    fn verdict_for(&self, voter: NodeId) -> Option<ComparisonMessage> {
        let last = self.last.as_ref()?;
        let difference = last.participants.get(&voter)?.clone().map(Box::new);
        Some(ComparisonMessage::Verdict {
            verdict: Arc::clone(&last.verdict),
            difference,
        })
    }

    pub(super) fn is_round_due(&self, now: Time) -> bool {
        self.round.is_none() && (self.is_requested || (self.is_wanted && now >= self.pause_until))
    }

    /// The leader has appended a marker with this index. See [`Evidence::unseen`].
    pub(super) fn begin_round(
        &mut self,
        index: u64,
        voters: BTreeSet<NodeId>,
        unseen: BTreeSet<NodeId>,
        now: Now,
    ) {
        debug_assert!(index > self.judged_index(), "the indexes of rounds rise");
        let trusted = self.trusted.take().map(|choice| choice.voter);
        let evidence = Evidence {
            index,
            time: now.wall,
            voters,
            digests: SmallMap::new(),
            trusted,
            unseen,
        };
        self.round = Some(Round::new(evidence, now.time));
        self.is_wanted = false;
        self.is_requested = false;
    }

    /// The running round, if it has this index.
    pub(super) fn round_mut(&mut self, index: u64) -> Option<&mut Round> {
        self.round
            .as_mut()
            .filter(|round| round.evidence.index == index)
    }

    /// Continues the round. Returns its verdict when it ends.
    pub(super) fn tick(
        &mut self,
        runs_program: bool,
        now: Time,
        out: &mut Outbox,
    ) -> Option<Arc<Verdict>> {
        let judged = self.judged_index();
        self.drifts.retain(|_, drift| {
            drift.through > judged || now.since(drift.found_at) < MIN_DRIFT_TIME
        });

        let round = self.round.as_mut()?;
        for voter in round.tick(now) {
            out.push((
                voter,
                ComparisonMessage::DigestWanted {
                    index: round.evidence.index,
                },
            ));
        }

        let round = self.round.take_if(|round| round.is_complete())?;
        let judgment = if runs_program {
            round.evidence.judge_program()
        } else {
            round.evidence.judge()
        };
        if runs_program && round.evidence.chosen().is_some() {
            self.has_accepted_choice = true;
            // The next round ends the problem, so it must not wait for long.
            self.doublings = 0;
        }
        let verdict = Arc::clone(&judgment.verdict);
        self.begin_pause(&verdict, now.since(round.began_at), now);
        self.last = Some(judgment);
        for voter in round.evidence.voters {
            out.extend(self.verdict_for(voter).map(|message| (voter, message)));
        }
        Some(verdict)
    }

    fn begin_pause(&mut self, verdict: &Verdict, duration: Duration, now: Time) {
        let is_same = |last: &Judgment| {
            last.verdict.differing == verdict.differing
                && last.verdict.unchecked == verdict.unchecked
        };
        let is_repeated_fault =
            verdict.finding != ComparisonFinding::Equal && self.last.as_ref().is_some_and(is_same);
        self.doublings = if is_repeated_fault {
            MAX_DOUBLINGS.min(self.doublings + 1)
        } else {
            0
        };
        self.pause_until = now + duration.max(MIN_PAUSE) * (1 << self.doublings);
    }

    pub(super) fn is_pending(&self) -> bool {
        self.is_requested || self.round.is_some()
    }

    pub(super) fn percent(&self) -> Option<u8> {
        self.round.as_ref().map(Round::percent)
    }

    pub(super) fn drifting(&self) -> BTreeSet<NodeId> {
        self.drifts.keys().copied().collect()
    }
}
