//! The running digest: the effects of the entries that this node has applied recently.
//!
//! It is not part of the replicated state. So a restart or a snapshot only shortens it, and cannot
//! make it wrong.

use std::collections::VecDeque;

use hivemind_types::EffectHash;

use crate::EffectSpan;

/// The maximum number of entries. Each takes 8 bytes.
const MAX_ENTRIES: usize = 1 << 16;

/// How the span of another voter relates to the own effects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum SpanCheck {
    Equal,
    Different,
    /// This node has not applied all of its entries yet.
    Ahead,
    /// This node does not know the effects up to this entry.
    Forgotten {
        through: u64,
    },
    OtherVersion,
}

#[derive(Default)]
pub(super) struct EffectLog {
    /// The index of the first sum.
    first: u64,
    /// For each entry, the wrapping sum of all effects up to it.
    sums: VecDeque<u64>,
    /// The leader has seen the effects up to this entry.
    checked: u64,
    /// The end of the span that waits for the leader. It stays the same, so that a slow leader
    /// reaches it.
    offered: u64,
}

impl EffectLog {
    /// Adds an applied entry. If it does not follow the last one, the log begins again.
    pub(super) fn push(&mut self, index: u64, effects: u64) {
        debug_assert!(index > 0, "a Raft log begins at index 1");
        if self.sums.is_empty() || index != self.last() + 1 {
            *self = EffectLog {
                first: index - 1,
                sums: VecDeque::from([0]),
                ..EffectLog::default()
            };
        }
        let mut sum = self.sums.back().copied().unwrap_or_default();
        // A sum ignores the order, so the index is part of each term.
        EffectHash::new(index).number(effects).add_to(&mut sum);
        if self.sums.len() == MAX_ENTRIES {
            self.sums.pop_front();
            self.first += 1;
        }
        self.sums.push_back(sum);
        debug_assert_eq!(self.last(), index, "each entry has one sum");
    }

    fn last(&self) -> u64 {
        self.first + self.sums.len().saturating_sub(1) as u64
    }

    fn sum_at(&self, index: u64) -> Option<u64> {
        let offset = usize::try_from(index.checked_sub(self.first)?).ok()?;
        self.sums.get(offset).copied()
    }

    fn span(&self, after: u64, through: u64) -> Option<EffectSpan> {
        // Voters begin their sums at different entries, so only differences can be compared.
        let sum = self.sum_at(through)?.wrapping_sub(self.sum_at(after)?);
        Some(EffectSpan {
            version: EffectHash::VERSION,
            after,
            through,
            sum,
        })
    }

    /// The next span that the leader has not seen.
    pub(super) fn unchecked(&mut self) -> Option<EffectSpan> {
        let after = self.checked.max(self.first);
        if self.offered <= after {
            self.offered = self.last();
        }
        if self.offered <= after {
            return None;
        }
        debug_assert!(
            self.offered <= self.last(),
            "only applied entries are offered"
        );
        self.span(after, self.offered)
    }

    pub(super) fn on_checked(&mut self, through: u64) {
        self.checked = self.checked.max(through);
    }

    /// Compares the span of another voter. This node has applied its log up to `applied`.
    pub(super) fn check(&self, span: EffectSpan, applied: u64) -> SpanCheck {
        if span.version != EffectHash::VERSION {
            return SpanCheck::OtherVersion;
        }
        match self.span(span.after, span.through) {
            Some(own) if own == span => SpanCheck::Equal,
            Some(_) => SpanCheck::Different,
            None if span.after < self.first => SpanCheck::Forgotten {
                through: self.first,
            },
            None if span.through > applied => SpanCheck::Ahead,
            // A snapshot has taken this node past these entries.
            None => SpanCheck::Forgotten {
                through: span.through,
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log_of(indexes: impl IntoIterator<Item = u64>) -> EffectLog {
        let mut log = EffectLog::default();
        for index in indexes {
            log.push(index, index * 7);
        }
        log
    }

    #[test]
    fn a_different_effect_is_offered_until_the_leader_has_seen_it() {
        let mut follower = log_of(2..9);
        follower.push(9, 1);
        let span = follower.unchecked().unwrap();
        assert_eq!(log_of(2..9).check(span, 8), SpanCheck::Ahead);

        follower.push(10, 70);
        let leader = log_of(2..=10);
        assert_eq!(follower.unchecked(), Some(span));
        assert_eq!(leader.check(span, 10), SpanCheck::Different);
        assert_eq!(
            leader.check(EffectSpan { version: 0, ..span }, 10),
            SpanCheck::OtherVersion
        );

        follower.on_checked(9);
        assert_eq!(
            leader.check(follower.unchecked().unwrap(), 10),
            SpanCheck::Equal
        );
        follower.on_checked(10);
        assert_eq!(follower.unchecked(), None);
    }

    #[test]
    fn a_restart_a_snapshot_and_a_return_to_a_checkpoint_make_no_difference() {
        for mut interrupted in [
            log_of(6..10),
            log_of([2, 3, 6, 7, 8, 9]),
            log_of((2..8).chain(6..10)),
        ] {
            let mut whole = log_of(2..10);
            assert_eq!(
                whole.check(interrupted.unchecked().unwrap(), 9),
                SpanCheck::Equal
            );
            assert_eq!(
                interrupted.check(whole.unchecked().unwrap(), 9),
                SpanCheck::Forgotten { through: 5 }
            );
            whole.on_checked(5);
            assert_eq!(
                interrupted.check(whole.unchecked().unwrap(), 9),
                SpanCheck::Equal
            );
        }
    }

    #[test]
    fn a_full_log_forgets_its_oldest_entries() {
        let last = MAX_ENTRIES as u64 + 10;
        let full = log_of(2..=last);
        assert_eq!(
            full.check(log_of(2..5).unchecked().unwrap(), last),
            SpanCheck::Forgotten { through: 11 }
        );
        assert_eq!(
            full.check(log_of(12..20).unchecked().unwrap(), last),
            SpanCheck::Equal
        );
    }
}
