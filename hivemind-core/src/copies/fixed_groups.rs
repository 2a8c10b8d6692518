//! Makes a region of a state machine that has the voters of the control plane, as in version 0.1.2.
//!
//! When the feature `v0-1-3` is on, a voter of the *fixed group* asks the control plane to adopt
//! it. Each node that sees the new region then moves its log there, with its vote and all entries.
//! Each step waits until the one before is durable:
//!
//! 1. It stops the fixed group, writes the log under the new id, and adds that to its identity.
//! 2. It deletes the old log.
//! 3. It removes the fixed id from its identity, and starts the replica of the region.
//!
//! # Why it is safe
//!
//! Both ids name one Raft group, and a node runs under one of them at a time. For Raft, the move is
//! a restart and a short partition. The new log does not change while the old one exists, so a node
//! can repeat the first step after a crash.

use hivemind_membership::storage::{RaftWrite, Write, replace_log};

use super::set_aside::RegionLabel;
use super::{HostAccess, HostView, LogReplacement, NewLog, Output, RegionCopies};
use crate::cluster_state::ClusterState;
use crate::ids::GroupId;
use crate::wire::control_operation::ControlOperation;
use crate::wire::region::{MAX_REGION_VOTERS, RegionInfo, RegionName};

impl RegionCopies {
    /// Ends the fixed groups whose state machines are regions. Their logs wait like the logs that
    /// the node has found on disk.
    pub(super) fn close_fixed_groups(&mut self, state: &ClusterState, host: &mut HostAccess<'_>) {
        host.groups.locate_programs(state);
        for name in host.groups.programs() {
            let Some((_, region)) = state
                .region(&name)
                .filter(|(group, _)| group.is_state_machine())
            else {
                continue;
            };
            let fixed = GroupId::of_state_machine(name.as_str());
            let log = host.groups.close_fixed_group(fixed, &mut host.ctx);
            if is_listed(fixed, &host.view()) {
                self.recovered_logs.extend(log.map(|log| (fixed, log)));
                self.set_aside.labels.insert(
                    fixed,
                    RegionLabel {
                        name,
                        size: region.size,
                    },
                );
            }
        }
    }

    /// Takes the next step with the log of the fixed group. Returns whether the replica of the
    /// region may start.
    pub(super) fn leave_fixed_group(
        &mut self,
        group: GroupId,
        region: &RegionInfo,
        host: &mut HostAccess<'_>,
    ) -> bool {
        let fixed = GroupId::of_state_machine(region.name.as_str());
        if !group.is_state_machine() || !is_listed(fixed, &host.view()) {
            return true;
        }
        if host.groups.overview().contains(fixed)
            || self.replicas.writing.contains(&fixed)
            || host.groups.failures().awaits_logs()
        {
            return false;
        }
        if !host
            .own
            .cluster_state
            .is_some_and(|state| state.continues_fixed_group(group))
        {
            // The region has another history, for example because it was recovered while this node
            // was down.
            self.end_group(fixed, host);
            if !self.set_aside.is_in_log(fixed) {
                self.set_aside.labels.remove(&fixed);
                self.remove_from_identity(fixed, host);
            }
            return true;
        }
        if self.lacks_space_to_move(fixed, &host.view()) {
            return false;
        }
        let Some(identity) = &mut host.identity else {
            return false;
        };
        // Also without a log: the promises of the node move in any case, so a lost log stays lost.
        identity.raft_groups.insert(group);
        let Some(log) = self.recovered_logs.get(&fixed).cloned() else {
            self.set_aside.labels.remove(&fixed);
            self.remove_from_identity(fixed, host);
            return true;
        };
        // An earlier attempt may have left a log.
        let mut writes = vec![Write::Raft {
            group,
            write: RaftWrite::Clear { hard_state: None },
        }];
        writes.extend(replace_log(group, &log));
        writes.push(Write::Identity(identity.clone()));
        self.replicas.writing.insert(group);
        self.outputs.push_back(Output::ReplaceLog {
            writes,
            replacement: LogReplacement {
                group,
                new_log: NewLog::Moved { log, fixed },
            },
        });
        false
    }

    fn lacks_space_to_move(&self, fixed: GroupId, host: &HostView<'_>) -> bool {
        let Some(log) = self.recovered_logs.get(&fixed) else {
            return false;
        };
        let entry_bytes: usize = log.entries.iter().map(|entry| entry.bytes.len()).sum();
        !host.groups.has_space_for_log(
            entry_bytes
                + log
                    .snapshot
                    .as_ref()
                    .map_or(0, |snapshot| snapshot.bytes.len()),
        )
    }

    /// Tries again to move the logs that had to wait, for their replicas or for free space.
    pub(crate) fn continue_moves(&mut self, host: &mut HostAccess<'_>) {
        if host
            .view()
            .fixed_groups()
            .any(|fixed| host.groups.current(fixed) != fixed)
        {
            self.update_regions(host);
        }
    }

    pub(super) fn move_problem(&self, host: &HostView<'_>) -> Option<String> {
        let name = host.groups.programs().into_iter().find(|name| {
            self.lacks_space_to_move(GroupId::of_state_machine(name.as_str()), host)
        })?;
        Some(format!(
            "the state machine {name} waits on this host, because the disk has no space to write \
             its log again; free some space"
        ))
    }

    /// The log of a fixed group is durable under the id of its region.
    pub(super) fn on_log_moved(&mut self, fixed: GroupId) {
        // A new id or generation of the node may have dropped the old log meanwhile.
        if self.recovered_logs.remove(&fixed).is_some() {
            self.clear_region_log(fixed, None, Vec::new());
        }
    }
}

fn is_listed(fixed: GroupId, host: &HostView<'_>) -> bool {
    host.identity
        .is_some_and(|identity| identity.raft_groups.contains(&fixed))
}

/// The operation that makes a region of a fixed group, if this node should propose it.
pub(super) fn adoption(
    name: RegionName,
    state: &ClusterState,
    host: &HostView<'_>,
) -> Option<ControlOperation> {
    let fixed = GroupId::of_state_machine(name.as_str());
    if !state.has_passed_gate() || state.region(&name).is_some() || !state.has_room_for(fixed) {
        return None;
    }
    // The other voters probably lack the free space too, and the group works as it is.
    if !host.groups.has_space_to_move(fixed) {
        return None;
    }
    let groups = host.groups.overview();
    // A replica that still replays its log may know former voters.
    if groups.copy_report(fixed).is_stalled {
        return None;
    }
    let configuration = groups.configuration(fixed)?;
    let is_stable_leader =
        groups.leader(fixed) == Some(host.node) && configuration.outgoing.is_empty();
    // Only a region can be recovered separately. But this copy may also be the rest of a group that
    // was adopted and deleted.
    let needs_recovery = groups.time_without_leader(fixed, host.now)?
        >= host.settings.control.degraded_after
        && !state.is_deleted_region(&name, fixed);
    let voters = configuration.incoming;
    let is_possible = voters.contains(&host.node)
        && voters.len() <= usize::from(MAX_REGION_VOTERS)
        && state.is_voter(host.node);
    (is_possible && (is_stable_leader || needs_recovery)).then_some(
        ControlOperation::AdoptStateMachine {
            node: host.node,
            name,
            voters,
        },
    )
}
