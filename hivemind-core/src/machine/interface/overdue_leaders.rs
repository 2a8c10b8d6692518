//! Tells a driver which leaders may have crashed.

use crate::machine::Machine;
use crate::wire::member_info::MemberInfo;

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
