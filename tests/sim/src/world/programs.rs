//! Nodes that run a [program](crate::program), and requests to its state machine.

use hivemind_core::ids::{GroupId, RequestId};
use hivemind_core::is_ready_to_stop;
use hivemind_core::machine::MachineInput;
use hivemind_core::storage::{RaftWrite, Write};
use hivemind_core::wire::codec;

use super::{RequestPurpose, World};
use crate::checkers::{Invariant, Violation};
use crate::network::Slot;
use crate::program::{Program, journal_id};
use crate::roles::region_name;

impl World {
    /// Chooses what a stopped node runs from its next start on. `None` is the daemon.
    pub fn set_program(&mut self, slot: Slot, program: Option<Program>) {
        let node = &mut self.nodes[slot.index()];
        assert!(node.process.is_none(), "a process keeps its program");
        node.program = program;
    }

    /// Lets the faults and checkers of the region apply to the current Raft group of the state
    /// machine. Call this regularly.
    pub fn follow_state_machine(&mut self) {
        let Some((group, _)) = self
            .cluster_state()
            .and_then(|state| state.region(&region_name()))
        else {
            return;
        };
        if group != self.region {
            self.use_region(&region_name());
        }
        if let Some((voters, applied)) = self.region_voters() {
            self.region_voters.observe(voters, applied);
        }
    }

    /// Sends a command through a node. `None` if no process runs there, or if it is paused.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn propose_to_journal(
        &mut self,
        slot: Slot,
        command: Vec<u8>,
    ) -> Result<Option<RequestId>, Violation> {
        let command = command.into();
        self.send_request(slot, RequestPurpose::UseRegion, |request| {
            MachineInput::ProposeToGroup {
                request,
                group: journal_id(),
                command,
            }
        })
    }

    /// Like [`World::propose_to_journal`], for a linearizable query of all lines.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn query_journal(&mut self, slot: Slot) -> Result<Option<RequestId>, Violation> {
        // A zero would be the probe, which no application gets.
        let query = codec::encode(&1_u8).into();
        let input = |request| MachineInput::QueryGroup {
            request,
            group: journal_id(),
            query,
            is_linearizable: true,
        };
        self.send_request(slot, RequestPurpose::UseRegion, input)
    }

    /// The replica of a running node.
    pub fn journal_at(&self, slot: Slot) -> Option<&[String]> {
        let node = self.node(slot);
        node.program?.lines(&node.process.as_ref()?.machine)
    }

    /// The version of that replica. `None` before the cluster has the feature of version 0.1.3.
    pub fn version_at(&self, slot: Slot, group: GroupId) -> Option<u32> {
        Some(self.comparison_at(slot, group)?.version?.current)
    }

    /// Begins the orderly stop of a running node.
    ///
    /// # Errors
    /// A violation that a checker found.
    pub fn prepare_stop(&mut self, slot: Slot) -> Result<(), Violation> {
        self.handle_input(slot, MachineInput::PrepareStop, None)
    }

    /// Whether its process can end.
    pub fn is_ready_to_stop(&self, slot: Slot) -> bool {
        self.node(slot)
            .process
            .as_ref()
            .is_none_or(|process| is_ready_to_stop(&process.machine))
    }

    /// Checks S20 for writes that a node submits. Raft stores each vote and each entry before it
    /// responds.
    pub(super) fn check_votes(&self, slot: Slot, writes: &[Write]) -> Result<(), Violation> {
        let is_vote = |write: &Write| matches!(write, Write::Raft { group, write: RaftWrite::Append { .. } } if group.is_state_machine());
        if self.node(slot).program.is_none() && writes.iter().any(is_vote) {
            return Err(self.context(slot).violation(
                Invariant::S20,
                "it stores a vote or an entry of a state machine without its program",
            ));
        }
        Ok(())
    }
}
