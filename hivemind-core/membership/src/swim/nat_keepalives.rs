//! Keeps the connections of members behind NAT open, and finds those members that have failed.
//!
//! No node can connect to a member
//! [behind NAT](hivemind_types::wire::member_info::MemberInfo::is_behind_nat). So that member pings
//! all nodes that send to it, once per `keepalive_interval`: the voters, its neighbors, and the
//! subscribers of its config. This opens the connections, renews their NAT mappings, and brings the
//! leader heartbeat and the position of the event log.
//!
//! It takes no part in SWIM, and sends no failure reports. Only the voters judge it: if one misses
//! three keepalives, it probes the member. This leaves time to connect again after a change of the
//! mapping, or after a restart of the voter.
//!
//! All this applies to members without a site. A host of a ship has one connection instead
//! (`sites/uplink.rs`).

use std::collections::{BTreeMap, BTreeSet};

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::member_watch::offered_kinds;
use hivemind_types::time::Time;
use hivemind_types::wire::member_info::MemberInfo;

use super::neighborhood_monitor::MISSED_KEEPALIVES;
use crate::context::Context;

/// Both ends of the keepalives. On most nodes it is empty.
#[derive(Debug, Default)]
pub(super) struct NatKeepalives {
    /// On a member behind NAT: the nodes to which it stays connected.
    recipients: BTreeSet<NodeId>,
    /// On a voter: the time of the last frame of each member behind NAT.
    last_frames: BTreeMap<NodeId, Time>,
}

impl NatKeepalives {
    pub(super) fn recipients(&self) -> &BTreeSet<NodeId> {
        &self.recipients
    }

    /// Determines the nodes to which the member `own` stays connected. Returns the new ones.
    pub(super) fn update_recipients(&mut self, own: NodeId, state: &ClusterState) -> Vec<NodeId> {
        let former = std::mem::take(&mut self.recipients);
        if let Some(member) = state.member(own).filter(|member| has_keepalives(member)) {
            let neighbors = state
                .neighborhood_of(own)
                .into_iter()
                .flat_map(|(_, neighborhood)| &neighborhood.members);
            let subscribers =
                offered_kinds(member).flat_map(|kind| state.listed_subscribers(&kind));
            let all = state
                .raft_members()
                .keys()
                .chain(neighbors)
                .copied()
                .chain(subscribers);
            self.recipients = all.filter(|node| !state.is_behind_nat(*node)).collect();
        }
        self.recipients.difference(&former).copied().collect()
    }

    pub(super) fn record_frame(&mut self, node: NodeId, now: Time) {
        if let Some(last_frame) = self.last_frames.get_mut(&node) {
            *last_frame = now;
        }
    }

    /// On a voter: the members behind NAT whose keepalives are missing, by id.
    pub(super) fn silent_members(
        &mut self,
        state: &ClusterState,
        ctx: &Context<'_>,
    ) -> Vec<NodeId> {
        let former = std::mem::take(&mut self.last_frames);
        let now = ctx.now.time;
        if state.is_voter(ctx.node) {
            let behind_nat = state
                .members()
                .values()
                .filter(|member| has_keepalives(member));
            self.last_frames = behind_nat
                .map(|member| {
                    (
                        member.node,
                        former.get(&member.node).copied().unwrap_or(now),
                    )
                })
                .collect();
        }
        let timeout = ctx.settings.membership.keepalive_interval * MISSED_KEEPALIVES;
        self.last_frames
            .iter()
            .filter(|(node, last_frame)| now >= ctx.link(**node).overdue_at(**last_frame, timeout))
            .map(|(&node, _)| node)
            .collect()
    }
}

fn has_keepalives(member: &MemberInfo) -> bool {
    member.is_behind_nat() && !member.is_aboard()
}
