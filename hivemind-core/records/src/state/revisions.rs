//! Counts the records of a region, also across recoveries.

use hivemind_types::ids::GroupId;

use crate::model::Revision;

/// After a recovery, revisions continue this much higher than the last one that was certainly
/// committed, so that the revision of a lost record never names another one.
pub(crate) const GENERATION_STEP: u64 = 1 << 32;
/// A region that may replace a deleted one starts this much higher for each earlier region, so that
/// the readers of that one notice it.
const REGION_STEP: u64 = 4 * GENERATION_STEP;
/// Revisions must stay exact in JSON.
const MAX_FIRST_REVISION: u64 = 1 << 52;

/// The revisions that a region has used or skipped.
#[derive(Clone, Debug, Default)]
pub(crate) struct Revisions {
    pub(crate) last: Revision,
    /// The revisions that each recovery has skipped: after the first, and before the second one.
    /// The lost records had some of them.
    pub(super) skipped: Vec<(Revision, Revision)>,
}

impl Revisions {
    /// A revision above those of all earlier Raft groups of regions.
    pub(crate) fn first_of(group: GroupId) -> Revision {
        Revision(group.region_number() * REGION_STEP % MAX_FIRST_REVISION)
    }

    /// What the last recovery has kept, and where it has continued.
    pub(crate) fn last_recovery(&self) -> Option<Recovery> {
        self.skipped
            .last()
            .map(|&(kept, continued)| Recovery { kept, continued })
    }

    /// Whether a recovery has undone the record with this revision.
    pub(crate) fn is_undone(&self, revision: Revision) -> bool {
        self.skipped
            .iter()
            .any(|&(kept, continued)| Recovery { kept, continued }.has_skipped(revision))
    }

    pub(crate) fn has_recoveries_of(&self, other: &Revisions) -> bool {
        self.skipped == other.skipped
    }

    /// Continues after a recovery: this many generations higher, and at least at `floor`.
    pub(crate) fn skip(&mut self, generations: u16, floor: Revision) {
        let kept = self.last;
        self.last = floor.max(Revision(kept.0 + GENERATION_STEP * u64::from(generations)));
        self.skipped.push((kept, self.last));
    }
}

/// The jump of the revisions at a recovery.
#[derive(Clone, Copy, Default)]
pub(crate) struct Recovery {
    /// The last revision that was certainly committed.
    pub(crate) kept: Revision,
    /// The next record follows this revision.
    pub(crate) continued: Revision,
}

impl Recovery {
    fn has_skipped(self, revision: Revision) -> bool {
        self.kept < revision && revision < self.continued
    }

    /// Gives a skipped revision its new number. Another voter may have committed another record
    /// with the old one.
    pub(crate) fn renumber(self, revision: &mut Revision) {
        if self.has_skipped(*revision) {
            revision.0 += self.continued.0 - self.kept.0;
        }
    }
}
