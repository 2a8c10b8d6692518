//! Keeps the data of [fixed groups](super::fixed_groups) through a restore, a recovery, or a new id
//! of the node.
//!
//! Their logs end with the log of the control plane, and do not contain the name of their state
//! machine. A node without the application finds the name when a region or another host has one
//! with the same hash.

use hivemind_membership::storage::RecoveredRaftLog;
use hivemind_raft::has_sole_voter;

use super::set_aside::{DEFAULT_SIZE, RegionLabel, SNAPSHOT_PANICS};
use super::{HostAccess, HostView, Output, RegionCopies};
use crate::cluster_state::ClusterState;
use crate::ids::GroupId;
use crate::wire::control_operation::ControlOperation;
use crate::wire::region::{RegionInfo, RegionName};

/// The region that the state machine with this [fixed id](GroupId::of_state_machine) has become.
pub fn region_of_fixed_group(
    state: &ClusterState,
    fixed: GroupId,
) -> Option<(GroupId, &RegionInfo)> {
    let mut regions = state
        .regions()
        .iter()
        .map(|(group, region)| (*group, region));
    regions.find(|(group, region)| group.is_state_machine() && is_name_of(&region.name, fixed))
}

fn is_name_of(name: &RegionName, fixed: GroupId) -> bool {
    GroupId::of_state_machine(name.as_str()) == fixed
}

fn installed_name(fixed: GroupId, host: &HostView<'_>) -> Option<RegionName> {
    host.groups
        .programs()
        .into_iter()
        .find(|name| is_name_of(name, fixed))
}

fn name_of(fixed: GroupId, host: &HostView<'_>) -> Option<RegionName> {
    installed_name(fixed, host).or_else(|| {
        let state = host.own.cluster_state?;
        let of_region = region_of_fixed_group(state, fixed).map(|(_, region)| &region.name);
        of_region
            .or_else(|| {
                state
                    .installed_state_machines()
                    .find(|name| is_name_of(name, fixed))
            })
            .cloned()
    })
}

impl RegionCopies {
    /// The region of any group in which this node takes part.
    pub(super) fn label_of(&self, group: GroupId, host: &HostView<'_>) -> Option<RegionLabel> {
        self.set_aside.label_of(group).or_else(|| {
            Some(RegionLabel {
                name: name_of(group, host)?,
                size: DEFAULT_SIZE,
            })
        })
    }

    /// The logs of the fixed groups that this node cannot run.
    pub(super) fn logs_without_program(
        &self,
        host: &HostView<'_>,
    ) -> Vec<(GroupId, &RecoveredRaftLog)> {
        let unknown = host
            .fixed_groups()
            .filter(|fixed| installed_name(*fixed, host).is_none());
        unknown
            .filter_map(|fixed| {
                Some((
                    fixed,
                    self.recovered_logs
                        .get(&fixed)
                        .filter(|log| log.snapshot.is_some())?,
                ))
            })
            .collect()
    }

    /// Sets the copies of all fixed groups aside, before the node drops their logs. Returns false
    /// if it cannot do that for each.
    pub(crate) fn set_fixed_copies_aside(&mut self, host: &mut HostAccess<'_>) -> bool {
        let groups: Vec<GroupId> = host.view().fixed_groups().collect();
        if groups
            .iter()
            .any(|fixed| host.groups.failures().has_stopped_with_log(*fixed))
        {
            return false;
        }
        for fixed in groups {
            let Some((label, data)) = self.freeze(fixed, host) else {
                continue;
            };
            let Some(write) = self.set_aside.store(label, &*data) else {
                host.groups.handle_failure(fixed, SNAPSHOT_PANICS.into());
                return false;
            };
            self.outputs.push_back(Output::Persist(write));
        }
        self.store_copies(|copy| copy.label.group.is_fixed_group());
        true
    }

    /// This node continues the cluster alone. A log that it cannot run stays only if no other voter
    /// can have newer commands.
    pub(crate) fn set_shared_logs_aside(&mut self, host: &mut HostAccess<'_>) {
        let Some(node) = host.identity.as_ref().map(|identity| identity.node) else {
            return;
        };
        let logs = self.logs_without_program(&host.view());
        let shared: Vec<GroupId> = logs
            .into_iter()
            .filter(|(_, log)| !has_sole_voter(log, node))
            .map(|(fixed, _)| fixed)
            .collect();
        for &fixed in &shared {
            self.end_group(fixed, host);
        }
        self.store_copies(|copy| shared.contains(&copy.label.group));
    }

    /// The operation that makes this node the [holder](super::handover) of a restored state
    /// machine, as soon as its name is known.
    pub(super) fn offer_of_fixed_copy(
        &self,
        state: &ClusterState,
        host: &HostView<'_>,
    ) -> Option<ControlOperation> {
        if !state.has_passed_gate() {
            return None;
        }
        self.logs_without_program(host)
            .into_iter()
            .find_map(|(fixed, log)| {
                let name =
                    name_of(fixed, host).filter(|name| state.may_have_region(host.node, name))?;
                let replaces = match state.region(&name) {
                    None if state.has_room_for(fixed) => fixed,
                    // An operator has created it for the applications that will join. It must not
                    // start empty.
                    Some((group, region))
                        if group.is_state_machine()
                            && region.reported.is_empty()
                            && region.recovered_from.is_none() =>
                    {
                        group
                    }
                    Some(_) | None => return None,
                };
                let offer = ControlOperation::ContinueRegion {
                    node: host.node,
                    name,
                    size: DEFAULT_SIZE,
                    replaces: Some(replaces),
                };
                // Other voters could have newer commands.
                has_sole_voter(log, host.node).then_some(offer)
            })
    }

    pub(super) fn fixed_copy_problem(&self, host: &HostView<'_>) -> Option<String> {
        let (fixed, log) = *self.logs_without_program(host).first()?;
        let state = host.own.cluster_state?;
        if let Some((
            group,
            RegionInfo {
                name,
                has_started: true,
                ..
            },
        )) = region_of_fixed_group(state, fixed)
            && !state.continues_fixed_group(group)
            && has_sole_voter(log, host.node)
        {
            return Some(format!(
                "the state machine {name} runs without the copy of this host; `hivemind region copies` lists both. If it has started empty by \
                 mistake after a restore, run `hivemind region delete {name}`: it then continues with this copy"
            ));
        }
        let what = name_of(fixed, host).map_or_else(
            || "a state machine".to_owned(),
            |name| format!("the state machine {name}"),
        );
        Some(format!(
            "this host has a copy of {what}, and cannot run it; start its program with this data \
             directory. After a restore, the program can also join on another host. \
             `hivemind region copies` lists the copy"
        ))
    }
}
