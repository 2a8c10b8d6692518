//! S18: a difference between replicas is found in bounded time, and equal replicas are never
//! reported.
//!
//! The checker uses no digest of the nodes. It compares the whole content of their replicas, and it
//! knows which ones a scenario has changed.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_core::ids::GroupId;
use hivemind_core::regions::{ReadStart, RegionState, SubjectFilter};
use hivemind_records::Query;

use super::{CheckContext, Invariant, Violation, ask_region, content_of, incomplete_copy};
use crate::network::Slot;
use crate::world::World;

/// What a node says about the replicas of a Raft group, if it finds that they differ.
#[derive(Debug)]
pub struct DifferenceReport {
    /// The Raft group.
    pub group: GroupId,
    /// The voters whose replicas it takes for wrong. Empty if it has not decided that.
    pub blamed: BTreeSet<Slot>,
    /// All that it knows, as text.
    pub details: String,
}

/// The checker of the reports.
#[derive(Debug, Default)]
pub struct EqualCopiesChecker {
    /// The voters whose replicas of the region are wrong. `None` unless a scenario has caused a
    /// difference.
    wrong: Option<BTreeSet<Slot>>,
    is_reported: bool,
}

impl EqualCopiesChecker {
    /// A checker for the time in which the replicas of the region differ. Without a majority, none
    /// is wrong.
    pub fn with_difference(wrong: &[Slot]) -> Self {
        EqualCopiesChecker {
            wrong: Some(wrong.iter().copied().collect()),
            is_reported: false,
        }
    }

    /// Whether a node has reported the difference.
    pub fn is_reported(&self) -> bool {
        self.is_reported
    }

    /// Checks a report of a node.
    ///
    /// # Errors
    /// A violation of S18.
    pub fn check_report(
        &mut self,
        at: CheckContext<'_>,
        report: &DifferenceReport,
    ) -> Result<(), Violation> {
        let DifferenceReport {
            group,
            blamed,
            details,
        } = report;
        let wrong = match &self.wrong {
            Some(wrong) if *group != GroupId::CONTROL => wrong,
            _ => {
                return Err(at.violation(
                    Invariant::S18,
                    format!("it reports a difference in {group:?} without a cause: {details}"),
                ));
            }
        };
        if !blamed.is_subset(wrong) {
            return Err(at.violation(
                Invariant::S18,
                format!("it blames {blamed:?}, but only {wrong:?} are wrong: {details}"),
            ));
        }
        self.is_reported = true;
        Ok(())
    }
}

/// Groups voters by the content of their replicas. `None` unless all replicas are whole, and have
/// applied the same commands.
pub fn group_by_content(world: &World, voters: &[Slot]) -> Option<Vec<Vec<Slot>>> {
    let mut positions = BTreeSet::new();
    for &slot in voters {
        positions.insert(world.applied_region_state(slot)?.position);
    }
    if positions.len() > 1
        || voters
            .iter()
            .any(|slot| incomplete_copy(world.node(*slot)).is_some())
    {
        return None;
    }
    let mut groups: BTreeMap<Vec<u8>, Vec<Slot>> = BTreeMap::new();
    for &slot in voters {
        let region = world.observed_region(slot)?;
        if !is_readable(&region) {
            return None;
        }
        groups.entry(content_of(&region)).or_default().push(slot);
    }
    Some(groups.into_values().collect())
}

/// An outvoted replica refuses to read the records that differ.
fn is_readable(region: &RegionState) -> bool {
    region.streams().all(|status| {
        let stream = status.name;
        let filter = SubjectFilter::all();
        let keys = Query::Newest {
            stream: stream.clone(),
            filter: filter.clone(),
            prefix: String::new(),
            after: None,
            limit: u32::MAX,
        };
        let records = Query::Records {
            stream,
            filter,
            from: ReadStart::Oldest,
            limit: u32::MAX,
            wait: false,
        };
        ask_region(region, &keys).is_ok() && ask_region(region, &records).is_ok()
    })
}

#[cfg(test)]
mod tests {
    use hivemind_core::regions::GLOBAL;

    use super::*;
    use crate::checkers::test_history::{at, name};

    #[test]
    fn only_a_changed_copy_may_be_reported() {
        let is_allowed = |changed: &[Slot], group, blamed| {
            let report = DifferenceReport {
                group,
                blamed: BTreeSet::from([blamed]),
                details: String::new(),
            };
            EqualCopiesChecker::with_difference(changed)
                .check_report(at(&name("voter1")), &report)
                .is_ok()
        };
        assert!(is_allowed(&[Slot(1)], GLOBAL, Slot(1)));
        assert!(!is_allowed(&[Slot(1)], GLOBAL, Slot(2)));
        assert!(!is_allowed(&[Slot(1)], GroupId::CONTROL, Slot(1)));
        assert!(!is_allowed(&[], GLOBAL, Slot(1)));
    }
}
