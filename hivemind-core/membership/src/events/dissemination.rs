//! Decides which peers get new events, and when.
//!
//! Within a neighborhood, a node pushes a single event along a fixed graph in which each member has
//! as many predecessors as successors (Imase and Itoh, "Design to minimize diameter on
//! building-block network", 1981). To remote peers it only announces its new position. During a
//! burst it pushes nothing, and only announces its position.
//!
//! Neighbors behind NAT are not in that graph. Each of them gets the announcements of two other
//! neighbors, because one may be new or have failed.

use std::cmp::Ordering;
use std::collections::BTreeSet;
use std::time::Duration;

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::NodeId;
use hivemind_types::time::Time;
use imbl::OrdSet;

use super::event_rate::EventRate;
use crate::context::Context;
use crate::context::timers::Timer;

/// The peers with which a node exchanges events.
#[derive(Clone, Debug, Default)]
pub struct GossipPeers {
    /// The other members of the node's neighborhood to which it can connect, sorted by id.
    pub neighbors: Vec<NodeId>,
    /// The neighbors behind NAT without addresses, sorted by id. Empty if this node is one of them.
    pub behind_nat: Vec<NodeId>,
    /// Members of other neighborhoods with which this node stays in contact.
    pub remote: Vec<NodeId>,
    /// Members that this node cannot reach.
    pub unreachable: OrdSet<NodeId>,
}

impl GossipPeers {
    pub(super) fn is_reachable(&self, node: NodeId) -> bool {
        !self.unreachable.contains(&node)
    }

    /// The share of the neighbors behind NAT to which `own` announces events.
    fn share_behind_nat(&self, own: NodeId) -> impl Iterator<Item = NodeId> {
        let others = || {
            self.neighbors
                .iter()
                .filter(|node| self.is_reachable(**node))
        };
        let own_rank = others().filter(|node| **node < own).count();
        let count = others().count() + 1;
        let is_own =
            move |index: usize| index % count == own_rank || (index + 1) % count == own_rank;
        self.behind_nat
            .iter()
            .enumerate()
            .filter(move |(index, _)| is_own(*index))
            .map(|(_, node)| *node)
    }
}

/// How far the latest events have been disseminated.
#[derive(Debug, Default)]
pub(super) struct Dissemination {
    rate: EventRate,
    /// Peers that have this node's position or a later one. They need no announcement.
    up_to_date: BTreeSet<NodeId>,
    /// This node is the leader that committed the latest events.
    is_leader: bool,
    /// The latest events were already announced to remote peers.
    announced_to_remote: bool,
    last_announcement: Time,
    round: u64,
    /// An announcement is scheduled.
    pending: bool,
}

impl Dissemination {
    pub(super) fn on_new_events(&mut self, count: usize, is_leader: bool, ctx: &Context<'_>) {
        (0..count).for_each(|_| {
            self.rate
                .add_event(ctx.now.time, ctx.settings.events.push_rate)
        });
        self.is_leader = is_leader;
        self.announced_to_remote = false;
        self.up_to_date.clear();
    }

    /// Whether events arrive so fast that they are only announced, not pushed.
    pub(super) fn is_burst(&self, ctx: &Context<'_>) -> bool {
        self.rate
            .exceeds(ctx.settings.events.push_rate, ctx.now.time)
    }

    /// `node` has this node's position or a later one.
    pub(super) fn mark_up_to_date(&mut self, node: NodeId) {
        // Only the next announcement needs this.
        if self.pending {
            self.up_to_date.insert(node);
        }
    }

    /// Schedules an announcement. During a burst, it follows the last one after
    /// `announce_interval`. Otherwise it waits for the whole interval, and then reaches the peers
    /// that the push missed.
    pub(super) fn schedule_announcement(&mut self, ctx: &mut Context<'_>) {
        if self.pending {
            return;
        }
        self.pending = true;
        self.round += 1;
        let elapsed = if self.is_burst(ctx) {
            ctx.now.time.since(self.last_announcement)
        } else {
            Duration::ZERO
        };
        let delay = ctx
            .settings
            .events
            .announce_interval
            .saturating_sub(elapsed);
        ctx.set_timer(delay, Timer::Announce { round: self.round });
    }

    /// The peers to which the scheduled announcement goes.
    pub(super) fn announcement_targets(
        &mut self,
        round: u64,
        cluster_state: &ClusterState,
        peers: &GossipPeers,
        ctx: &mut Context<'_>,
    ) -> Vec<NodeId> {
        if !self.pending || round != self.round {
            return Vec::new();
        }
        self.pending = false;
        self.last_announcement = ctx.now.time;
        let settings = &ctx.settings.events;
        let remote_count = if self.announced_to_remote {
            0
        } else {
            settings.announce_remote_peers
        };
        let mut targets =
            self.sample_outdated(&peers.neighbors, settings.announce_neighbors, peers, ctx);
        targets.extend(self.sample_outdated(&peers.remote, remote_count, peers, ctx));
        targets.extend(
            peers
                .share_behind_nat(ctx.node)
                .filter(|node| !self.up_to_date.contains(node)),
        );
        if self.is_leader {
            targets.extend(sample_neighborhoods(cluster_state, peers, ctx));
        }
        targets.sort_unstable();
        targets.dedup();
        targets
    }

    fn sample_outdated(
        &self,
        nodes: &[NodeId],
        count: usize,
        peers: &GossipPeers,
        ctx: &mut Context<'_>,
    ) -> Vec<NodeId> {
        let outdated: Vec<NodeId> = nodes
            .iter()
            .copied()
            .filter(|node| !self.up_to_date.contains(node) && peers.is_reachable(*node))
            .collect();
        ctx.rng.sample(&outdated, count)
    }

    /// The peers to which a single event from `sender` is pushed.
    pub(super) fn push_targets(
        &self,
        sender: NodeId,
        cluster_state: &ClusterState,
        peers: &GossipPeers,
        ctx: &mut Context<'_>,
    ) -> Vec<NodeId> {
        let mut targets = successors(ctx.node, peers, ctx.settings.events.push_neighbors);
        if self.is_leader {
            targets.extend(
                sample_neighborhoods(cluster_state, peers, ctx)
                    .into_iter()
                    .filter(|node| !peers.neighbors.contains(node)),
            );
        }
        targets.retain(|&node| node != sender);
        targets
    }

    /// The remote peers to which a single event from `sender` is announced at once.
    pub(super) fn remote_targets(
        &mut self,
        sender: NodeId,
        peers: &GossipPeers,
        ctx: &mut Context<'_>,
    ) -> Vec<NodeId> {
        self.announced_to_remote = true;
        let remote: Vec<NodeId> = peers
            .remote
            .iter()
            .copied()
            .filter(|&node| node != sender && peers.is_reachable(node))
            .collect();
        ctx.rng
            .sample(&remote, ctx.settings.events.announce_remote_peers)
    }

    /// Resets everything but the round, so that old timers do nothing.
    pub(super) fn reset(&mut self) {
        *self = Dissemination {
            round: self.round,
            ..Dissemination::default()
        };
    }
}

/// One random member of each of a few other neighborhoods, or remote peers if the leader knows only
/// its own neighborhood.
fn sample_neighborhoods(
    cluster_state: &ClusterState,
    peers: &GossipPeers,
    ctx: &mut Context<'_>,
) -> Vec<NodeId> {
    let fanout = ctx.settings.events.push_fanout;
    let neighborhoods = cluster_state.neighborhoods();
    if neighborhoods.len() <= 1 {
        let remote: Vec<NodeId> = peers
            .remote
            .iter()
            .copied()
            .filter(|&node| peers.is_reachable(node))
            .collect();
        return ctx.rng.sample(&remote, fanout);
    }
    let others: Vec<_> = cluster_state
        .other_neighborhoods_ashore(ctx.node)
        .map(|(_, other)| other)
        .collect();
    ctx.rng
        .sample(&others, fanout)
        .into_iter()
        .filter_map(|neighborhood| {
            let member = ctx.rng.below(neighborhood.members.len() as u64) as usize;
            neighborhood.members.iter().nth(member).copied()
        })
        .collect()
}

/// The neighbors to which `own` pushes a single event.
///
/// Member i of n has the successors -d·i-1 … -d·i-d (modulo n), where d is the degree. Each member
/// thus has d predecessors, and an event reaches all members in about log_d(n) steps. An
/// unreachable successor, or the member itself, is replaced by the next one in the ring.
///
/// The members are in order of id, but the count does not start at the first. Otherwise the oldest
/// members, which are often voters and get events first, would push all of them to the newest.
fn successors(own: NodeId, peers: &GossipPeers, degree: usize) -> Vec<NodeId> {
    let others = &peers.neighbors;
    let own_index = others.partition_point(|&node| node < own);
    let count = others.len() + 1;
    let member = |index: usize| match index.cmp(&own_index) {
        Ordering::Less => Some(others[index]),
        Ordering::Equal => None,
        Ordering::Greater => Some(others[index - 1]),
    };
    // Starting the count at member -c moves the successors back by (d + 1) · c.
    let offset = (degree + 1) * (count / (2 * (degree + 1)));
    let mut chosen = Vec::with_capacity(degree);
    for step in 1..=degree.min(others.len()) {
        let first = count - 1 - (degree * own_index + offset + step - 1) % count;
        let next = (0..count)
            .filter_map(|further| member((first + further) % count))
            .find(|&node| peers.is_reachable(node) && !chosen.contains(&node));
        chosen.extend(next);
    }
    chosen
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::fixture::id;

    /// The successors of a member in a neighborhood of `count` members.
    fn successors_among(
        count: u64,
        own: NodeId,
        degree: usize,
        unreachable: &OrdSet<NodeId>,
    ) -> Vec<NodeId> {
        let neighbors = (1..=count).map(id).filter(|&node| node != own).collect();
        successors(
            own,
            &GossipPeers {
                neighbors,
                unreachable: unreachable.clone(),
                ..GossipPeers::default()
            },
            degree,
        )
    }

    /// Pushes an event from the first member. Returns the number of steps, and the number of
    /// members that it reaches.
    fn push_to_all(count: u64, degree: usize, unreachable: &OrdSet<NodeId>) -> (usize, usize) {
        let mut reached = BTreeSet::from([id(1)]);
        let mut senders = vec![id(1)];
        let mut steps = 0;
        while !senders.is_empty() {
            let targets = senders
                .iter()
                .flat_map(|&own| successors_among(count, own, degree, unreachable));
            let next: Vec<NodeId> = targets.filter(|&node| reached.insert(node)).collect();
            steps += usize::from(!next.is_empty());
            senders = next;
        }
        (steps, reached.len())
    }

    #[test]
    fn a_push_reaches_all_neighbors_in_few_steps() {
        for degree in [2, 3, 4] {
            for count in 1..=60 {
                let (steps, reached) = push_to_all(count, degree, &OrdSet::new());
                assert_eq!(reached as u64, count, "{count} members, degree {degree}");
                let bound = (1..)
                    .find(|&steps| (degree as u64).pow(steps) >= count)
                    .expect("powers grow");
                assert!(
                    steps as u32 <= bound + 1,
                    "{count} members in {steps} steps of degree {degree}"
                );
            }
        }
    }

    #[test]
    fn the_oldest_member_does_not_push_to_the_newest() {
        for count in 8..=48 {
            let chosen = successors_among(count, id(1), 3, &OrdSet::new());
            assert!(!chosen.contains(&id(count)), "of {count}: {chosen:?}");
        }
    }

    #[test]
    fn all_members_have_about_the_same_number_of_predecessors() {
        for count in [20, 37, 48] {
            let mut predecessors = BTreeMap::new();
            for own in (1..=count).map(id) {
                let chosen = successors_among(count, own, 3, &OrdSet::new());
                assert_eq!(chosen.len(), 3);
                assert!(!chosen.contains(&own));
                chosen
                    .into_iter()
                    .for_each(|node| *predecessors.entry(node).or_insert(0) += 1);
            }
            assert!(
                predecessors.len() as u64 == count
                    && predecessors.values().all(|number| (2..=4).contains(number)),
                "{predecessors:?}"
            );
        }
    }

    #[test]
    fn an_unreachable_member_does_not_cut_off_others() {
        for lost in 2..=48 {
            let (_, reached) = push_to_all(48, 3, &OrdSet::unit(id(lost)));
            assert_eq!(reached, 47, "without {lost}");
        }
    }
}
