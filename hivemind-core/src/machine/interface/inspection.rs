//! What only hivemind's own drivers read from a machine. These are functions, because a method of
//! [`Machine`] would be public API.

use std::collections::BTreeSet;

use crate::ids::{GroupId, Index, NodeId};
use crate::machine::Machine;
use crate::wire::member_info::MemberInfo;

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

/// The leaders of regions whose heartbeat this node has missed. A driver may try their ports, and
/// report [`PortClosed`](crate::machine::MachineInput::PortClosed).
pub fn overdue_leaders(machine: &Machine) -> Vec<&MemberInfo> {
    let Some(log) = &machine.event_log else {
        return Vec::new();
    };
    let raft = &machine.settings.raft;
    // The timer of the leader can be a little late.
    let timeout =
        raft.tick * u32::try_from(raft.heartbeat_ticks).unwrap_or(u32::MAX) + raft.tick / 5;
    let mut overdue: Vec<&MemberInfo> = Vec::new();
    for leader in machine
        .groups
        .overview()
        .silent_leaders(timeout, machine.now.time)
    {
        // The addresses of a node behind another NAT can belong to other machines here.
        if let Some(member) = log.cluster_state().member(leader)
            && log.cluster_state().can_connect(machine.node(), leader)
        {
            overdue.push(member);
        }
    }
    overdue
}

/// Whether no replica has anything left to store or to flush. See
/// [`PrepareStop`](crate::machine::MachineInput::PrepareStop).
pub fn is_ready_to_stop(machine: &Machine) -> bool {
    machine.groups.overview().is_ready_to_stop()
}

/// The names of the state machines whose logs the next start would replay.
pub fn unsaved_state_machines(machine: &Machine) -> Vec<&str> {
    machine.groups.overview().unsaved_state_machines().collect()
}
