//! Detects the failure of a whole neighborhood: members of it send keepalives, and voters watch for
//! missing ones.
//!
//! If a neighborhood fails as a whole (a rack, a cut cable), no neighbor is left to report the
//! others. So two *delegates* of each neighborhood, chosen by rendezvous hashing, send a keepalive
//! to one voter each. If a voter misses three of them, it pings the members of that neighborhood
//! itself, a limited number at a time. One response ends this, because a live member reports its
//! neighbors itself. Members behind NAT report nothing, so they do not count here.
//!
//! A neighborhood with a site sends keepalives to all voters, and is never probed. If it is silent,
//! it is cut off (`sites/contacts.rs`).

use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_types::SmallMap;
use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NeighborhoodId, NodeId};
use hivemind_types::time::Time;

use crate::context::Context;
use crate::context::timers::Timer;
use crate::protocol::frame::Channel;
use crate::protocol::message;
use crate::rendezvous_hash::rank;

/// The number of delegates of a neighborhood, and of voters that watch it.
const DELEGATES: usize = 2;
/// A neighborhood is silent after this many missing keepalives.
pub(super) const MISSED_KEEPALIVES: u32 = 3;
/// The time between the first pings to members of silent neighborhoods.
const PROBE_SPACING: Duration = Duration::from_millis(20);

/// A member that this voter must ping, and the delay until then.
pub(super) type ScheduledProbe = (NodeId, Duration);

/// Sends keepalives if this node is a delegate, and watches for them if it is a voter.
#[derive(Default)]
pub(super) struct NeighborhoodMonitor {
    /// The current round of timers. Timers of earlier rounds do nothing.
    round: u64,
    next_due: Time,
    /// The time of the last sign of life from each neighborhood that this voter watches.
    last_contact: SmallMap<NeighborhoodId, Time>,
    /// The members that this voter pings because their neighborhood is silent.
    probed_members: SmallMap<NodeId, NeighborhoodId>,
}

impl NeighborhoodMonitor {
    pub(super) fn start(&mut self, round: u64, ctx: &mut Context<'_>) {
        self.round = round;
        self.schedule_next(ctx);
    }

    fn schedule_next(&mut self, ctx: &mut Context<'_>) {
        // Up to a quarter early, so that neighborhoods do not send at the same moment, and never
        // seem silent.
        let period = ctx.settings.membership.keepalive_interval;
        let wait = period - ctx.rng.duration_below(period / 4);
        self.next_due = ctx.now.time + wait;
        ctx.set_timer(wait, Timer::Keepalive { round: self.round });
    }

    /// Sends keepalives if they are due. Returns the members that this voter must ping, at most
    /// `capacity`.
    pub(super) fn handle_timer(
        &mut self,
        round: u64,
        unreachable: impl Fn(NodeId) -> bool,
        voters: &[NodeId],
        capacity: usize,
        cluster_state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Vec<ScheduledProbe> {
        if round != self.round {
            return Vec::new();
        }
        // A node that wakes up late has not read the keepalives that arrived meanwhile.
        if ctx.now.time.since(self.next_due) >= ctx.settings.membership.keepalive_interval {
            self.last_contact.clear();
        }
        self.schedule_next(ctx);
        if cluster_state.neighborhood_count() < 2 {
            self.last_contact.clear();
            return Vec::new();
        }
        send_keepalives(unreachable, voters, cluster_state, ctx);
        if voters.contains(&ctx.node) && cluster_state.is_full() {
            return self.probes_of_silent_neighborhoods(voters, capacity, cluster_state, ctx);
        }
        self.last_contact.clear();
        Vec::new()
    }

    /// Finds silent neighborhoods, and returns those of their members that are not pinged yet.
    fn probes_of_silent_neighborhoods(
        &mut self,
        voters: &[NodeId],
        capacity: usize,
        cluster_state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Vec<ScheduledProbe> {
        self.last_contact
            .retain(|id, _| cluster_state.neighborhoods().contains_key(id));
        self.probed_members
            .retain(|node, _| cluster_state.is_member(*node));
        let timeout = ctx.settings.membership.keepalive_interval * MISSED_KEEPALIVES;
        let mut probes = Vec::new();
        for (&id, neighborhood) in cluster_state.neighborhoods() {
            let is_watched_here = || {
                rank(key(id), voters.iter().copied())
                    .iter()
                    .take(DELEGATES)
                    .any(|&voter| voter == ctx.node)
            };
            let has_site = cluster_state.site_of_neighborhood(neighborhood).is_some();
            if has_site
                || neighborhood.members.is_empty()
                || neighborhood.members.contains(&ctx.node)
                || !is_watched_here()
            {
                self.last_contact.remove(&id);
                continue;
            }
            let last_contact = *self.last_contact.entry(id).or_insert(ctx.now.time);
            if ctx.now.time.since(last_contact) < timeout {
                continue;
            }
            for &node in &neighborhood.members {
                if probes.len() < capacity
                    && !self.probed_members.contains_key(&node)
                    && !cluster_state.is_behind_nat(node)
                {
                    self.probed_members.insert(node, id);
                    probes.push((node, PROBE_SPACING * probes.len() as u32));
                }
            }
        }
        probes
    }

    /// The neighborhoods that this voter watches, and whose keepalives are missing.
    pub(super) fn silent_neighborhoods(&self, ctx: &Context<'_>) -> Vec<NeighborhoodId> {
        let timeout = ctx.settings.membership.keepalive_interval * MISSED_KEEPALIVES;
        self.last_contact
            .iter()
            .filter(|(_, at)| ctx.now.time.since(**at) >= timeout)
            .map(|(id, _)| *id)
            .collect()
    }

    /// Handles a keepalive. It counts only if the sender is a member of that neighborhood.
    pub(super) fn handle_keepalive(
        &mut self,
        sender: NodeId,
        id: NeighborhoodId,
        cluster_state: &ClusterState,
        now: Time,
    ) {
        let is_member = cluster_state
            .neighborhoods()
            .get(&id)
            .is_some_and(|neighborhood| neighborhood.members.contains(&sender));
        if is_member && let Some(last_contact) = self.last_contact.get_mut(&id) {
            *last_contact = now;
        }
    }

    /// A member responded. If it was pinged because its neighborhood was silent, that neighborhood
    /// is not silent any more.
    pub(super) fn member_responded(&mut self, node: NodeId, now: Time) {
        if let Some(id) = self.probed_members.remove(&node) {
            self.probed_members.retain(|_, of| *of != id);
            self.last_contact.insert(id, now);
        }
    }

    pub(super) fn forget(&mut self, node: NodeId) {
        self.probed_members.remove(&node);
    }
}

/// Sends a keepalive to the voters that watch this node's neighborhood, if this node is a delegate.
fn send_keepalives(
    unreachable: impl Fn(NodeId) -> bool,
    voters: &[NodeId],
    cluster_state: &ClusterState,
    ctx: &mut Context<'_>,
) {
    let Some((id, neighborhood)) = cluster_state.neighborhood_of(ctx.node) else {
        return;
    };
    let reachable = neighborhood
        .members
        .iter()
        .copied()
        .filter(|&node| node == ctx.node || !unreachable(node));
    let delegates: Vec<NodeId> = rank(
        key(id),
        reachable.filter(|&node| !cluster_state.is_behind_nat(node)),
    )
    .into_iter()
    .take(DELEGATES)
    .collect();
    let count = if cluster_state.site_of(ctx.node).is_some() {
        voters.len()
    } else {
        DELEGATES
    };
    let watching = rank(key(id), voters.iter().copied())
        .into_iter()
        .take(count);
    let recipients: BTreeSet<NodeId> = watching
        .enumerate()
        // If there is only one delegate, it sends to all of them.
        .filter(|(position, _)| {
            delegates.get(*position % DELEGATES).or(delegates.first()) == Some(&ctx.node)
        })
        .map(|(_, voter)| voter)
        .filter(|&voter| voter != ctx.node)
        .collect();
    for voter in recipients {
        ctx.transmit(
            voter,
            Channel::Datagram,
            message::MembershipMessage::NeighborhoodKeepalive { neighborhood: id },
        );
    }
}

fn key(id: NeighborhoodId) -> u64 {
    u64::from(id.0)
}
