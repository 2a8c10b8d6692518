//! Starts and stops the groups that have the voters of the control plane.

use std::collections::{BTreeMap, BTreeSet};

use hivemind_membership::context::Context;
use hivemind_membership::storage::RecoveredRaftLog;
use hivemind_types::SmallMap;

use super::environment::Environment;
use crate::groups::group::Group;
use crate::ids::{GroupId, NodeId};

pub(crate) struct InstalledLifecycle<'a> {
    pub(in crate::groups) groups: &'a mut SmallMap<GroupId, Group>,
    pub(in crate::groups) changed: &'a mut BTreeSet<GroupId>,
    pub(in crate::groups) environment: &'a Environment,
}

impl InstalledLifecycle<'_> {
    fn iter_mut(&mut self) -> impl Iterator<Item = (GroupId, &mut Group)> {
        self.groups
            .iter_mut()
            .filter(|(id, _)| !id.is_created_region())
            .map(|(&id, group)| (id, group))
    }

    /// Bootstraps the installed groups with this node as their only voter, except the `skipped`
    /// ones.
    pub(crate) fn bootstrap(
        &mut self,
        node: NodeId,
        skipped: &BTreeSet<GroupId>,
        seed: u64,
        ctx: &mut Context<'_>,
    ) {
        for (_, group) in self.iter_mut().filter(|(id, _)| !skipped.contains(id)) {
            group.bootstrap(node, &BTreeSet::from([node]), seed, ctx);
            group.process(ctx);
        }
    }

    /// Continues the installed groups from their logs, and starts learners of new groups. `former`
    /// are the groups in which the node took part under its id. If the log of one of them is
    /// missing or damaged, that group stops on this node: it must not forget the votes and entries
    /// that it acknowledged.
    pub(crate) fn recover(
        &mut self,
        node: NodeId,
        logs: &BTreeMap<GroupId, RecoveredRaftLog>,
        former: &BTreeSet<GroupId>,
        seed: u64,
        ctx: &mut Context<'_>,
    ) {
        let unreadable = self.environment.unreadable.clone();
        for (id, group) in self.iter_mut() {
            match logs.get(&id) {
                Some(log) => group.recover(node, log, seed, ctx),
                None if former.contains(&id) => {
                    group.start_without_log(node, unreadable.clone(), seed, ctx)
                }
                None => group.start_learner(node, seed, ctx),
            }
            group.process(ctx);
        }
    }

    /// This node is a voter or learner of the control plane. Starts a learner of each installed
    /// group that does not run yet.
    pub(crate) fn start_learners(&mut self, node: NodeId, seed: u64, ctx: &mut Context<'_>) {
        for (_, group) in self
            .iter_mut()
            .filter(|(_, group)| group.replica.status.node.is_none() && group.failure.is_none())
        {
            group.start_learner(node, seed, ctx);
        }
    }

    /// The logs with which the installed groups continue with this node as their only voter in
    /// `generation`, `steps` generations later. Groups that have stopped on this node are left out.
    pub(crate) fn logs_as_sole_voter(
        &mut self,
        generation: u16,
        steps: u16,
        ctx: &Context<'_>,
    ) -> BTreeMap<GroupId, RecoveredRaftLog> {
        // An empty state machine would hide the copies of other hosts.
        let continued = self.iter_mut().filter(|(id, group)| {
            !(id.is_state_machine() && group.replica.status.position.is_none())
        });
        continued
            .filter_map(|(id, group)| Some((id, group.log_as_sole_voter(generation, steps, ctx)?)))
            .collect()
    }

    /// Stops the groups that have the voters of the control plane, because a new generation
    /// replaces their logs.
    pub(crate) fn stop(&mut self) {
        for (_, group) in self.iter_mut() {
            if group.is_lost() {
                group.reset();
            } else {
                group.stop();
            }
        }
        self.changed.extend(self.groups.keys());
    }
}
