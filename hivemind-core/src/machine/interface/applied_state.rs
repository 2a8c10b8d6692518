//! Tells the simulator to which state the data of a Raft group belongs.

use std::collections::BTreeSet;

use crate::ids::{GroupId, Index, NodeId};
use crate::machine::Machine;

/// The part of the state of a Raft group that is not its data.
#[derive(Debug)]
pub struct AppliedState {
    /// The number of applied commands.
    pub position: Index,
    /// The voters. During a change these are the old and the new ones.
    pub voters: BTreeSet<NodeId>,
}

/// The state that belongs to [`Machine::group_data`]. It waits for the worker too, so it can be
/// ahead of [`Machine::groups`].
pub fn applied_state(machine: &Machine, group: GroupId) -> Option<AppliedState> {
    let (position, configuration) = machine
        .groups
        .contents()
        .position_and_configuration(group)?;
    Some(AppliedState {
        position,
        voters: &configuration.incoming | &configuration.outgoing,
    })
}
