//! Moves the leader of a region: at an operator's request, to a disk with free space, or to the
//! site that the region prefers.
//!
//! A voter asks for leadership itself, because only it knows whether its copy and its disk are fit
//! to lead.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_membership::context::Context;
use hivemind_raft::{RaftGroup, StateMachine};
use hivemind_records::GLOBAL;
use hivemind_types::SmallMap;

use super::ReplicaStatus;
use crate::cluster_state::ClusterState;
use crate::groups::ReplicatedData;
use crate::groups::state::replicated_state::ReplicatedState;
use crate::ids::{GroupId, NodeId};
use crate::node_message::PeerMessage;
use crate::time::Time;
use crate::wire::region::RegionName;

/// A voter asks for leadership after it has followed a leader in another site for this long.
const FIRST_DELAY: Duration = Duration::from_secs(10);
/// The time until it asks again. A transfer that fails pauses the writes for an election timeout.
const RETRY_DELAY: Duration = Duration::from_secs(30);
/// The least time until it asks a leader again that is low on disk space, and refuses writes
/// meanwhile.
const URGENT_RETRY_DELAY: Duration = Duration::from_secs(1);
/// A voter does not ask while a write of its log has taken this long.
const MAX_WRITE_TIME: Duration = Duration::from_secs(2);

/// Why this node should replace the leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Reason {
    FreeSpace,
    Site,
}

impl Reason {
    fn first_delay(self) -> Duration {
        match self {
            Reason::FreeSpace => Duration::ZERO,
            Reason::Site => FIRST_DELAY,
        }
    }

    fn retry_delay(self, ctx: &mut Context<'_>) -> Duration {
        match self {
            // The leader follows the first request. A voter whose transfers fail must not always be
            // the first.
            Reason::FreeSpace => {
                URGENT_RETRY_DELAY + ctx.rng.duration_below(2 * URGENT_RETRY_DELAY)
            }
            Reason::Site => RETRY_DELAY,
        }
    }
}

#[derive(Clone, Copy, Debug)]
struct Claim {
    reason: Reason,
    /// When this node asks next.
    due: Time,
}

/// Decides which groups this node asks to lead.
#[derive(Debug, Default)]
pub(crate) struct LeaderPreferences {
    /// The voters in the site that each region prefers, unless they are restarting.
    voters: SmallMap<GroupId, BTreeSet<NodeId>>,
    claims: SmallMap<GroupId, Claim>,
}

impl LeaderPreferences {
    pub(crate) fn update(&mut self, state: &ClusterState) {
        self.voters.clear();
        self.add(GLOBAL, RegionName::GLOBAL, state.voters(), state);
        for (&group, region) in state.regions() {
            self.add(
                group,
                region.name.as_str(),
                region.voters.iter().copied(),
                state,
            );
        }
        self.claims
            .retain(|group, _| !group.is_created_region() || state.regions().contains_key(group));
    }

    fn add(
        &mut self,
        group: GroupId,
        name: &str,
        voters: impl Iterator<Item = NodeId>,
        state: &ClusterState,
    ) {
        let Some(site) = state.leader_site(name) else {
            return;
        };
        let preferred = voters.filter(|voter| {
            state.site_of(*voter) == Some(site) && state.restarting_until(*voter).is_none()
        });
        self.voters.insert(group, preferred.collect());
    }

    /// Asks for the leadership of a group, if this node should have it and the time has come.
    /// `is_eligible`: this node is meant to stay a voter, and its disk is not full.
    pub(crate) fn claim(
        &mut self,
        group: GroupId,
        status: &ReplicaStatus,
        is_eligible: bool,
        ctx: &mut Context<'_>,
    ) {
        let now = ctx.now.time;
        let (leader, reason) = match status
            .leader
            .zip(self.reason_to_lead(group, status, ctx.node))
        {
            Some(found) if is_eligible && is_fit_to_lead(status, ctx) => found,
            Some(_) | None => {
                self.claims.remove(&group);
                return;
            }
        };
        let first = Claim {
            reason,
            due: now + reason.first_delay(),
        };
        let claim = self.claims.entry(group).or_insert(first);
        if claim.reason != reason {
            *claim = first;
        }
        if claim.due <= now {
            claim.due = now + reason.retry_delay(ctx);
            tracing::debug!(group_id = %group, %leader, ?reason, "requesting leadership");
            PeerMessage::LeaderWanted { target: ctx.node }.send(group, leader, ctx);
        }
    }

    /// Free space counts before the site.
    fn reason_to_lead(
        &self,
        group: GroupId,
        status: &ReplicaStatus,
        own: NodeId,
    ) -> Option<Reason> {
        match status.free_space_vs_leader? {
            Ordering::Greater => Some(Reason::FreeSpace),
            Ordering::Less => None,
            Ordering::Equal => {
                let preferred = self.voters.get(&group)?;
                (preferred.contains(&own) && !preferred.contains(&status.leader?))
                    .then_some(Reason::Site)
            }
        }
    }
}

fn is_fit_to_lead(status: &ReplicaStatus, ctx: &Context<'_>) -> bool {
    let now = ctx.now.time;
    let is_impaired = status.is_stalled
        || status.is_in_repair
        || status.file_failure.is_some()
        || status.loss.is_some();
    let disk_hangs = status
        .oldest_log_write
        .is_some_and(|since| now.since(since) >= MAX_WRITE_TIME);
    let has_vote = status
        .configuration
        .as_ref()
        .is_some_and(|configuration| configuration.incoming.contains(&ctx.node));
    has_vote && !is_impaired && !disk_hangs && status.has_contact(ctx.settings, now)
}

/// Starts a transfer, if this node is the leader and `target` is a voter that can take over at
/// once.
pub(crate) fn transfer<D: ReplicatedData>(
    group: &mut RaftGroup<ReplicatedState<D>>,
    target: NodeId,
    ctx: &Context<'_>,
) {
    if !group.is_established() || group.is_changing() || target == ctx.node {
        return;
    }
    let is_voter = group
        .state()
        .is_some_and(|state| state.configuration().incoming.contains(&target));
    let has_caught_up = group.has_caught_up(target);
    let is_reachable = group.reachable_nodes(ctx).contains(&target);
    tracing::debug!(
        group_id = %group.id(),
        to = %target,
        is_voter,
        has_caught_up,
        is_reachable,
        "considering a transfer of leadership"
    );
    if is_voter && has_caught_up && is_reachable {
        group.transfer_leadership(target);
    }
}
