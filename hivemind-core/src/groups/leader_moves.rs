//! Moves the leader of a region: at an operator's request, or to the site that the region prefers.
//!
//! A voter of that site asks for leadership itself, because only it knows whether its copy and its disk are fit to lead.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_records::GLOBAL;

use super::replica::ReplicaStatus;
use crate::cluster_state::ClusterState;
use crate::context::Context;
use crate::ids::{GroupId, NodeId};
use crate::node_message::PeerMessage;
use crate::raft::{RaftGroup, StateMachine};
use crate::time::Time;
use crate::wire::region::RegionName;

/// A voter asks for leadership after it has followed a leader in another site for this long.
const FIRST_DELAY: Duration = Duration::from_secs(10);
/// The time until it asks again. A transfer that fails pauses the writes for an election timeout.
const RETRY_DELAY: Duration = Duration::from_secs(30);

/// The regions that prefer a site for their leader.
#[derive(Debug, Default)]
pub(super) struct LeaderPreferences {
    /// The voters in that site, unless they are restarting.
    voters: BTreeMap<GroupId, BTreeSet<NodeId>>,
    /// When this node asks for leadership next.
    due: BTreeMap<GroupId, Time>,
}

impl LeaderPreferences {
    pub(super) fn update(&mut self, state: &ClusterState) {
        self.voters.clear();
        self.add(GLOBAL, RegionName::GLOBAL, state.voters(), state);
        for (&group, region) in state.regions() {
            self.add(group, region.name.as_str(), region.voters.iter().copied(), state);
        }
        self.due.retain(|group, _| self.voters.contains_key(group));
    }

    fn add(&mut self, group: GroupId, name: &str, voters: impl Iterator<Item = NodeId>, state: &ClusterState) {
        let Some(site) = state.leader_site(name) else { return };
        let preferred = voters.filter(|voter| state.site_of(*voter) == Some(site) && state.restarting_until(*voter).is_none());
        self.voters.insert(group, preferred.collect());
    }

    /// Asks for the leadership of a group, if this node should have it and the time has come.
    pub(super) fn claim(&mut self, group: GroupId, status: &ReplicaStatus, is_disk_full: bool, ctx: &mut Context<'_>) {
        let Some(preferred) = self.voters.get(&group) else { return };
        let now = ctx.now.time;
        let is_impaired = is_disk_full || status.is_stalled || status.is_in_repair || status.file_failure.is_some();
        let has_vote = status.configuration.as_ref().is_some_and(|configuration| configuration.incoming.contains(&ctx.node));
        let should_lead = preferred.contains(&ctx.node) && has_vote && !is_impaired && status.has_contact(ctx.settings, now);
        let Some(leader) = status.leader.filter(|leader| should_lead && !preferred.contains(leader)) else {
            self.due.remove(&group);
            return;
        };
        let due = self.due.entry(group).or_insert(now + FIRST_DELAY);
        if *due <= now {
            *due = now + RETRY_DELAY;
            PeerMessage::LeaderWanted { target: ctx.node }.send(group, leader, ctx);
        }
    }
}

/// Starts a transfer, if this node is the leader and `target` is a voter that can take over at once.
pub(super) fn transfer<S: StateMachine>(group: &mut RaftGroup<S>, target: NodeId, ctx: &Context<'_>) {
    if !group.is_established() || group.is_changing() || target == ctx.node {
        return;
    }
    let is_voter = group.state().is_some_and(|state| state.configuration().incoming.contains(&target));
    if is_voter && group.has_caught_up(target) && group.reachable_nodes(ctx).contains(&target) {
        group.transfer_leadership(target);
    }
}
