//! Creates, starts, stops and removes the groups of regions.
//!
//! ```text
//! unknown --install-> known --start--> running
//!         <--remove--       <--stop---
//! ```
//!
//! Each node can send requests to a known group. Only its voters and learners run a replica.

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;
use hivemind_membership::context::Context;
use hivemind_membership::storage::RecoveredRaftLog;
use hivemind_types::SmallMap;

use super::environment::Environment;
use crate::groups::group::Group;
use crate::groups::{GroupsOutput, InstalledGroup};
use crate::ids::{GroupId, NodeId};
use crate::settings::Settings;
use crate::time::Now;
use crate::view::View;
use crate::wire::event::VotingStatus;

/// A node's part in the Raft group of a region.
pub(crate) struct RegionPart {
    /// The first voters of the group, if this node is one of them and must bootstrap it.
    pub(crate) founders: Option<BTreeSet<NodeId>>,
    /// The log of the group, if the node took part before.
    pub(crate) log: Option<RecoveredRaftLog>,
}

pub(crate) struct RegionLifecycle<'a> {
    pub(in crate::groups) groups: &'a mut SmallMap<GroupId, Group>,
    pub(in crate::groups) changed: &'a mut BTreeSet<GroupId>,
    pub(in crate::groups) environment: &'a Environment,
    pub(in crate::groups) refusals: &'a mut VecDeque<GroupsOutput>,
    pub(in crate::groups) last_removed_request: &'a mut u64,
}

impl RegionLifecycle<'_> {
    /// Adds the group of a region that this node does not know yet.
    pub(crate) fn install(&mut self, installed: InstalledGroup) {
        let former = self.groups.insert(
            installed.id,
            self.environment
                .new_group(installed)
                .with_requests_after(*self.last_removed_request),
        );
        debug_assert!(former.is_none(), "a group is installed once");
    }

    /// `voters` are the wanted voters of a region, and `leaving` former ones.
    pub(crate) fn set_voters(
        &mut self,
        id: GroupId,
        voters: &BTreeSet<NodeId>,
        leaving: &BTreeSet<NodeId>,
    ) {
        let Some(group) = self.groups.get_mut(&id) else {
            return;
        };
        let voters = voters.iter().map(|node| (*node, VotingStatus::Voter));
        group.set_members(
            &leaving
                .iter()
                .map(|node| (*node, VotingStatus::None))
                .chain(voters)
                .collect(),
        );
    }

    /// Keeps these former voters in a group while they respond.
    pub(crate) fn keep_spare_voters(&mut self, id: GroupId, spare: BTreeSet<NodeId>) {
        if let Some(group) = self.groups.get_mut(&id) {
            group.spare = spare;
        }
    }

    /// Lets the regions that this node leads notice the failed hosts of its site.
    pub(crate) fn watch_site(&mut self, view: &View, settings: &Settings, now: Now) {
        for (_, group) in self
            .groups
            .iter_mut()
            .filter(|(id, _)| id.is_created_region())
        {
            if view.site().is_none() {
                return;
            }
            group.watch_site(view, settings, now);
        }
    }

    /// Starts the replica of a region. `was_voter`: the node took part in the group under its id,
    /// so its log must exist.
    pub(crate) fn start(
        &mut self,
        id: GroupId,
        (node, was_voter): (NodeId, bool),
        part: RegionPart,
        seed: u64,
        ctx: &mut Context<'_>,
    ) {
        let Some(group) = self.groups.get_mut(&id) else {
            return;
        };
        match (part.log, part.founders) {
            (Some(log), _) => group.recover(node, &log, seed, ctx),
            (None, _) if was_voter => {
                group.start_without_log(node, self.environment.unreadable.clone(), seed, ctx)
            }
            (None, Some(founders)) => group.bootstrap(node, &founders, seed, ctx),
            (None, None) => group.start_learner(node, seed, ctx),
        }
        self.changed.insert(id);
    }

    /// Stops the replica of a region, because this node does not take part any more. Returns what
    /// remains of its log: the term and the vote.
    pub(crate) fn stop(&mut self, id: GroupId) -> Option<Bytes> {
        let group = self.groups.get_mut(&id)?;
        let ballot = group.replica.wait().ballot();
        group.stop();
        // The queries that waited get their responses.
        self.changed.insert(id);
        ballot
    }

    /// Forgets a group that has ended. Its requests get their responses.
    pub(crate) fn remove(&mut self, id: GroupId, ctx: &mut Context<'_>) {
        if let Some(mut group) = self.groups.remove(&id) {
            group.stop();
            group.give_up_requests(ctx);
            *self.last_removed_request =
                group.requests.last_number().max(*self.last_removed_request);
            self.refusals
                .extend(std::iter::from_fn(|| group.poll_output()));
        }
    }
}
