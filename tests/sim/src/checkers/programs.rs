//! S20 and S21: only a node with the application takes part in its state machine, and the version
//! rises only if all voters support it.
//!
//! The checker knows which application each node really runs. It uses nothing that the nodes
//! declare.

use std::collections::BTreeSet;

use super::{Invariant, Violation};
use crate::network::Slot;
use crate::node::SimNode;
use crate::program::Program;
use crate::world::World;

/// The checker of S20 and S21.
#[derive(Debug, Default)]
pub struct ProgramChecker {
    /// The nodes that have ever run an application. They stay among the voters until they are
    /// replaced.
    hosts: BTreeSet<Slot>,
    /// The highest version that a replica has had.
    version: u32,
}

impl ProgramChecker {
    /// Call this regularly.
    ///
    /// # Errors
    /// A violation of S20 or S21.
    pub fn check(&mut self, world: &World) -> Result<(), Violation> {
        self.hosts.extend(
            world
                .nodes()
                .iter()
                .filter(|node| node.program.is_some())
                .map(|node| node.slot),
        );
        world
            .nodes()
            .iter()
            .try_for_each(|node| self.check_node(node, world))
    }

    fn check_node(&mut self, node: &SimNode, world: &World) -> Result<(), Violation> {
        let Some(process) = &node.process else {
            return Ok(());
        };
        let at = world.context(node.slot);
        for copy in process
            .machine
            .groups()
            .filter(|status| status.group.is_state_machine() && status.applied.is_some())
        {
            if node.program.is_none() {
                return Err(at.violation(
                    Invariant::S20,
                    format!("it runs a state machine without its program: {copy:?}"),
                ));
            }
            let version = world.version_at(node.slot, copy.group).unwrap_or(1);
            for slot in copy
                .voters
                .iter()
                .filter_map(|voter| world.slot_of_member(*voter))
            {
                let voter = world.node(slot);
                if !self.hosts.contains(&slot) {
                    return Err(at.violation_with(
                        Invariant::S20,
                        &voter.name,
                        "a node that has never run the program is a voter",
                    ));
                }
                if version > self.version && version > voter.program.map_or(1, Program::version) {
                    return Err(at.violation_with(
                        Invariant::S21,
                        &voter.name,
                        format!("a voter does not support the new version {version}"),
                    ));
                }
            }
            self.version = self.version.max(version);
        }
        Ok(())
    }
}
