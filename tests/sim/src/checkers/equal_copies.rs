//! S18: a difference between copies is found in bounded time, and equal copies are never reported.
//!
//! The checker uses no digest of the nodes. It compares the whole content of their copies, and it knows which ones a scenario has changed.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_core::ids::GroupId;

use super::{CheckContext, Invariant, Violation, content_of, incomplete_copy};
use crate::network::Slot;
use crate::world::World;

/// What a node says about the copies of a Raft group, if it finds that they differ.
#[derive(Debug)]
pub struct DifferenceReport {
    /// The Raft group.
    pub group: GroupId,
    /// The voters whose copies it takes for wrong. Empty if it has not decided that.
    pub blamed: BTreeSet<Slot>,
}

/// The checker of the reports.
#[derive(Debug, Default)]
pub struct EqualCopiesChecker {
    /// The voters whose copies of the region a scenario has made wrong.
    changed: BTreeSet<Slot>,
    is_reported: bool,
}

impl EqualCopiesChecker {
    /// A checker for the time in which these copies of the region are wrong.
    pub fn with_changed(changed: &[Slot]) -> Self {
        EqualCopiesChecker { changed: changed.iter().copied().collect(), is_reported: false }
    }

    /// Whether a node has reported the difference.
    pub fn is_reported(&self) -> bool {
        self.is_reported
    }

    /// Checks a report of a node.
    ///
    /// # Errors
    /// A violation of S18.
    pub fn check_report(&mut self, at: CheckContext<'_>, report: &DifferenceReport) -> Result<(), Violation> {
        if self.changed.is_empty() || report.group == GroupId::CONTROL {
            return Err(at.violation(Invariant::S18, format!("it reports a difference, but no copy was changed: {report:?}")));
        }
        if !report.blamed.is_subset(&self.changed) {
            return Err(at.violation(Invariant::S18, format!("it blames {:?}, but {:?} were changed", report.blamed, self.changed)));
        }
        self.is_reported = true;
        Ok(())
    }
}

/// Groups voters by the content of their copies. `None` unless all copies are whole, and have applied the same commands.
pub fn group_by_content(world: &World, voters: &[Slot]) -> Option<Vec<Vec<Slot>>> {
    let mut positions = BTreeSet::new();
    for &slot in voters {
        positions.insert(world.applied_region_state(slot)?.position);
    }
    if positions.len() > 1 || voters.iter().any(|slot| incomplete_copy(world.node(*slot)).is_some()) {
        return None;
    }
    let mut groups: BTreeMap<Vec<u8>, Vec<Slot>> = BTreeMap::new();
    for &slot in voters {
        let region = world.observed_region(slot)?;
        groups.entry(content_of(&region)).or_default().push(slot);
    }
    Some(groups.into_values().collect())
}

#[cfg(test)]
mod tests {
    use hivemind_core::regions::GLOBAL;

    use super::*;
    use crate::checkers::test_history::{at, name};

    #[test]
    fn only_a_changed_copy_may_be_reported() {
        let is_allowed = |changed: &[Slot], group, blamed| {
            let report = DifferenceReport { group, blamed: BTreeSet::from([blamed]) };
            EqualCopiesChecker::with_changed(changed).check_report(at(&name("voter1")), &report).is_ok()
        };
        assert!(is_allowed(&[Slot(1)], GLOBAL, Slot(1)));
        assert!(!is_allowed(&[Slot(1)], GLOBAL, Slot(2)));
        assert!(!is_allowed(&[Slot(1)], GroupId::CONTROL, Slot(1)));
        assert!(!is_allowed(&[], GLOBAL, Slot(1)));
    }
}
