//! The state machines that the application of this node has installed.
//!
//! The region of a state machine gets another group with each recovery, so drivers use its
//! [fixed id](GroupId::of_state_machine). While this node knows no such region, it has an installed
//! group with that id: the *fixed group*. That has data only in a cluster of version 0.1.2.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_membership::context::Context;
use hivemind_membership::storage::RecoveredRaftLog;
use hivemind_types::SmallMap;

use crate::cluster_state::ClusterState;
use crate::groups::group::Group;
use crate::groups::installed_group::ReplicaFactory;
use crate::groups::state::opaque_copy::OpaqueState;
use crate::groups::{Groups, InstalledGroup};
use crate::ids::GroupId;
use crate::wire::region::{MAX_STATE_MACHINES, RegionName};

pub(in crate::groups) struct Program {
    name: RegionName,
    factory: ReplicaFactory,
    /// The group that gets the requests.
    current: GroupId,
}

impl Program {
    /// The applications among these groups, by their fixed ids. Those above the limit keep the
    /// voters of the control plane.
    pub(in crate::groups) fn take_from(
        installed: &mut [InstalledGroup],
    ) -> SmallMap<GroupId, Program> {
        let mut programs = BTreeMap::new();
        for group in installed {
            if let Some((name, factory)) = group.program.take() {
                programs.insert(
                    group.id,
                    Program {
                        name,
                        factory,
                        current: group.id,
                    },
                );
            }
        }
        programs.into_iter().take(MAX_STATE_MACHINES).collect()
    }

    fn install(&self, id: GroupId) -> InstalledGroup {
        InstalledGroup {
            id,
            name: self.name.to_string(),
            replica: (self.factory)(id),
            program: None,
        }
    }
}

impl Groups {
    /// The names of the state machines that this node has installed.
    pub(crate) fn programs(&self) -> BTreeSet<RegionName> {
        self.programs
            .values()
            .map(|program| program.name.clone())
            .collect()
    }

    fn program(&self, name: &str) -> Option<&Program> {
        self.programs
            .values()
            .find(|program| program.name.as_str() == name)
    }

    /// The group that a fixed id stands for now. Any other id stands for itself.
    pub(crate) fn current(&self, id: GroupId) -> GroupId {
        self.programs.get(&id).map_or(id, |program| program.current)
    }

    /// Whether this node has the code for the content of a region.
    pub(crate) fn can_run(&self, group: GroupId, name: &str) -> bool {
        !group.is_state_machine() || self.program(name).is_some()
    }

    /// A group of a state machine: with the type of its application, or with opaque bytes.
    pub(crate) fn state_machine(&self, group: GroupId, name: &str) -> InstalledGroup {
        match self.program(name) {
            Some(program) => program.install(group),
            None => InstalledGroup::new(group, OpaqueState::default()).named(name),
        }
    }

    /// Whether this is a fixed group for which the node has no log, and has never heard a leader.
    pub(crate) fn is_unused(&self, id: GroupId) -> bool {
        self.programs.contains_key(&id) && self.groups.get(&id).is_some_and(Group::is_unused)
    }

    /// Whether this is the fixed group of a state machine that the cluster does not have.
    pub(crate) fn is_missing(&self, id: GroupId) -> bool {
        // Before the gate, a new voter cannot tell that from a leader that is late.
        let rules = &self.environment.access_rules;
        self.is_unused(id) && rules.has_passed_gate()
    }

    /// Lets each fixed id stand for the region of its state machine. Call this after the groups of
    /// the regions are installed.
    pub(crate) fn locate_programs(&mut self, state: &ClusterState) {
        for (&fixed, program) in &mut self.programs {
            let region = state
                .region(&program.name)
                .map(|(group, _)| group)
                .filter(|group| group.is_state_machine());
            let former = std::mem::replace(&mut program.current, region.unwrap_or(fixed));
            match region {
                Some(group) if former == fixed => {
                    pass_requests_on(&mut self.groups, fixed, group);
                    self.changed.insert(group);
                }
                Some(_) => {}
                // A restore can roll back to a time before the region.
                None => {
                    let install = || {
                        self.environment
                            .new_group(program.install(fixed))
                            .with_requests_after(self.last_removed_request)
                    };
                    self.groups
                        .entry(fixed)
                        .or_insert_with(install)
                        .set_members(state.raft_members());
                }
            }
        }
    }

    /// Whether the disk has free space for another log of this size. A write without free space
    /// would stop all groups of this node.
    pub(crate) fn has_space_for_log(&self, bytes: usize) -> bool {
        let disk = self
            .environment
            .files
            .as_ref()
            .filter(|files| files.room() != i64::MIN);
        !self.environment.is_disk_full
            && disk.is_none_or(|disk| disk.room_with_reserve() > bytes as u64)
    }

    /// The same for the log of a running group.
    pub(crate) fn has_space_to_move(&self, id: GroupId) -> bool {
        self.groups
            .get(&id)
            .is_some_and(|group| self.has_space_for_log(group.replica.status.state_bytes))
    }

    /// Removes a fixed group, and returns its log if it was running. The group stays if its log
    /// cannot be had now.
    pub(crate) fn close_fixed_group(
        &mut self,
        fixed: GroupId,
        ctx: &mut Context<'_>,
    ) -> Option<RecoveredRaftLog> {
        let group = self
            .groups
            .get_mut(&fixed)
            .filter(|group| !group.has_stopped_with_log())?;
        let log = match group.replica.status.node {
            Some(_) => Some(group.run(|replica| replica.export_log()).flatten()?),
            None => None,
        };
        self.regions_mut().remove(fixed, ctx);
        log
    }
}

/// Lets the open requests of this node continue at another group. They keep their numbers, so no
/// command is applied twice.
fn pass_requests_on(groups: &mut SmallMap<GroupId, Group>, from: GroupId, to: GroupId) {
    let mut both = groups
        .iter_mut()
        .filter(|(id, _)| [from, to].contains(id))
        .map(|(_, group)| &mut group.requests);
    if let (Some(open), Some(next)) = (both.next(), both.next())
        && next.last_number() <= open.last_number()
    {
        std::mem::swap(open, next);
    }
}
