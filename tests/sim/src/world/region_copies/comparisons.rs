//! What the nodes say about the comparison of their replicas, and the operator who asks for one.

use std::collections::BTreeSet;

use hivemind_core::ids::GroupId;
use hivemind_core::machine::MachineInput;
use hivemind_core::{ComparisonFinding, ComparisonStatus, CopyChoice, comparison};

use crate::checkers::{CheckContext, DifferenceReport, EqualCopiesChecker, Invariant, Violation};
use crate::network::Slot;
use crate::world::World;

impl World {
    /// From now on, nodes may report a difference in the region. They may blame only the replicas
    /// of these voters.
    pub fn expect_difference(&mut self, wrong: &[Slot]) {
        self.checkers.equal_copies = EqualCopiesChecker::with_difference(wrong);
    }

    /// From now on, no node may report a difference.
    pub fn expect_equal_copies(&mut self) {
        self.checkers.equal_copies = EqualCopiesChecker::default();
    }

    /// Whether a node has reported a difference since [`World::expect_difference`].
    pub fn is_difference_reported(&self) -> bool {
        self.checkers.equal_copies.is_reported()
    }

    /// What a running node knows about the comparison in a Raft group.
    pub fn comparison_at(&self, slot: Slot, group: GroupId) -> Option<ComparisonStatus> {
        comparison(&self.nodes[slot.index()].process.as_ref()?.machine, group)
    }

    /// Does what `hivemind region verify` does on a running voter. Without a majority, the replica
    /// of `trusted` counts.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn compare_copies(
        &mut self,
        slot: Slot,
        group: GroupId,
        trusted: Option<Slot>,
    ) -> Result<(), Violation> {
        let verdicts = self
            .nodes
            .iter()
            .filter_map(|node| comparison(&node.process.as_ref()?.machine, group)?.last);
        let seen = verdicts
            .map(|verdict| verdict.index)
            .max()
            .unwrap_or_default();
        let trusted = trusted
            .and_then(|trusted| self.nodes[trusted.index()].id())
            .map(|voter| CopyChoice { voter, seen });
        self.handle_input(slot, MachineInput::CompareCopies { group, trusted }, None)
    }

    /// Passes what a node reports to the checker of S18.
    pub(in crate::world) fn check_comparisons(&mut self, slot: Slot) -> Result<(), Violation> {
        for group in [GroupId::CONTROL, self.region] {
            let Some(status) = self.comparison_at(slot, group) else {
                continue;
            };
            let at = CheckContext {
                slot,
                name: &self.nodes[slot.index()].name,
                time: self.now,
            };
            if let Some(panic) = &status.failure {
                return Err(at.violation(
                    Invariant::Sound,
                    format!("its comparison has panicked: {panic}"),
                ));
            }
            if status.has_difference() || status.has_rewritten {
                let report = DifferenceReport {
                    group,
                    blamed: self.outvoted_in(&status),
                    details: format!("{status:?}"),
                };
                self.checkers.equal_copies.check_report(at, &report)?;
            }
        }
        Ok(())
    }

    fn outvoted_in(&self, status: &ComparisonStatus) -> BTreeSet<Slot> {
        let verdict = status
            .last
            .iter()
            .filter(|verdict| verdict.finding == ComparisonFinding::Outvoted);
        verdict
            .flat_map(|verdict| &verdict.differing)
            .filter_map(|voter| self.slot_of_member(*voter))
            .collect()
    }
}
