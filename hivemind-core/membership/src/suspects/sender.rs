//! Sends a voter's list of suspects to the subscribers. There can be thousands, and each may need a
//! new connection, so the rate is bounded.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;
use hivemind_types::wire::member_info::MemberInfo;

use super::{are_neighbors, can_be_suspect};
use crate::context::Context;
use crate::protocol::frame::Channel;
use crate::protocol::node_message::{NodeMessage, SuspectList};

/// The maximum number of subscribers that get a changed list in one tick.
const MAX_UPDATES: usize = 16;
/// The maximum number of subscribers that get the same list again in one tick.
const MAX_REFRESHES: usize = 4;
/// A list can get lost, and a subscriber can restart. So it is sent again after this time.
const REFRESH_INTERVAL: Duration = Duration::from_secs(2);
/// A list expires if this many refreshes are missing.
const MISSED_REFRESHES: u32 = 8;

#[derive(Debug, Default)]
pub(super) struct Sender {
    suspects: BTreeSet<NodeId>,
    /// When a member last became a suspect, or turned out to be alive.
    changed_at: Time,
    /// When each subscriber last got a list that is not empty.
    sent_at: BTreeMap<NodeId, Time>,
}

impl Sender {
    pub(super) fn tick(
        &mut self,
        suspects: BTreeSet<NodeId>,
        state: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        let now = ctx.now.time;
        // Subscribers learn of a removal from its event.
        self.suspects.retain(|node| can_be_suspect(*node, state));
        let has_backlog = !self.suspects.is_empty();
        if self.suspects != suspects {
            self.suspects = suspects;
            self.changed_at = now;
        }
        // The leader removes a few failed members before the next tick. They need no list.
        if !has_backlog && self.sent_at.is_empty() {
            return;
        }

        self.sent_at.retain(|node, _| {
            state
                .member(*node)
                .is_some_and(|member| is_reader(member, state))
        });
        let mut recipients = self.recipients(state);
        let ticks = recipients.len().div_ceil(MAX_REFRESHES) as u32;
        let round = REFRESH_INTERVAL.max(ctx.settings.control.leader_heartbeat_interval * ticks);
        // Each voter begins with other subscribers.
        recipients.sort_by_cached_key(|node| (self.sent_at.get(node).copied(), ctx.rng.next()));
        for (position, node) in recipients.into_iter().take(MAX_UPDATES).enumerate() {
            let is_due = self.sent_at.get(&node).is_none_or(|&at| {
                at < self.changed_at
                    || (position < MAX_REFRESHES && now.since(at) >= REFRESH_INTERVAL)
            });
            if is_due {
                self.send(node, round * MISSED_REFRESHES, ctx);
            }
        }
    }

    /// The subscribers that have a list, or do not probe all suspects themselves.
    fn recipients(&self, state: &ClusterState) -> Vec<NodeId> {
        let needs_list = |node: &NodeId| {
            let is_remote = |suspect: &NodeId| !are_neighbors(*node, *suspect, state);
            self.sent_at.contains_key(node) || self.suspects.iter().any(is_remote)
        };
        state
            .members()
            .values()
            .filter(|member| is_reader(member, state))
            .map(|member| member.node)
            .filter(|node| !self.suspects.contains(node))
            .filter(needs_list)
            .collect()
    }

    fn send(&mut self, to: NodeId, ttl: Duration, ctx: &mut Context<'_>) {
        if self.suspects.is_empty() {
            self.sent_at.remove(&to);
        } else {
            self.sent_at.insert(to, ctx.now.time);
        }
        let list = SuspectList {
            members: self.suspects.iter().copied().collect(),
            ttl,
        };
        ctx.transmit(to, Channel::Ordered, NodeMessage::Suspects(list));
    }
}

/// A ship gets no list, because each byte on its link may cost.
fn is_reader(member: &MemberInfo, state: &ClusterState) -> bool {
    member.is_subscriber() && !member.is_aboard() && !state.has_failed(member.node)
}
