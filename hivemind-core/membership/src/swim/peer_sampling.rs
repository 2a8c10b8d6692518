//! Connections to a few members of other neighborhoods, so that all neighborhoods form one
//! connected graph.
//!
//! A node knows the members of its own neighborhood from the event log. It learns of others by peer
//! sampling (Jelasity et al., 2007): it asks each remote peer in turn for a *sample*, a few random
//! members, and sends one itself. Connections are expensive, so a remote peer stays. Only one
//! response in 32 replaces it with a candidate, and so do two requests without a response. A node
//! without remote peers asks a voter, because voters know all members.
//!
//! A sample is not signed. Ids of nodes that are not members are ignored. If this node has the
//! [`MemberInfo`] of a member, it takes precedence. A false key only costs a connection attempt.
//! Only a member that was asked can name others. Any other can only introduce itself. Members
//! behind NAT take no part: they stay connected to the voters.
//!
//! [`MemberInfo`]: hivemind_types::wire::member_info::MemberInfo

use hivemind_types::cluster_state::ClusterState;
use hivemind_types::ids::{NeighborhoodId, NodeId};
use hivemind_types::rng::Rng;
use hivemind_types::wire::member_info::{MAX_ADDRESSES, PeerHint};

use crate::context::timers::Timer;
use crate::context::{Context, DropReason};
use crate::protocol::frame::Channel;
use crate::protocol::message;

/// The maximum number of members in a received sample.
const MAX_SAMPLE_SIZE: usize = 8;
/// The number of members in a sample that this node sends: itself, a neighbor, and members of other
/// neighborhoods.
const SAMPLE_SIZE: usize = 4;
/// The maximum number of addresses of each member in a sample that this node sends.
const ADDRESSES_PER_PEER: usize = 4;
/// The maximum number of members that are kept to replace a remote peer.
const MAX_CANDIDATES: usize = 5;
/// One response in this many replaces the remote peer that sent it with a candidate. The handshake
/// costs as much as 15 exchanges of samples.
const REPLACE_ONE_IN: u64 = 32;

/// The state of the current request for a sample.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum SampleRequest {
    /// When the timer is due, the next remote peer is asked.
    #[default]
    Next,
    /// `node` has not responded yet.
    Awaiting {
        node: NodeId,
        /// Whether this is the second attempt.
        is_retry: bool,
    },
    /// The last remote peer that was asked has responded.
    Answered,
}

/// The remote peers of one node, and candidates to replace them.
#[derive(Default)]
pub(super) struct PeerSampling {
    /// The members that this node is connected to. The next to be asked comes first.
    active: Vec<PeerHint>,
    candidates: Vec<PeerHint>,
    request: SampleRequest,
    /// The member that was asked last, until it responds. Only this one may name others.
    expected_reply: Option<NodeId>,
    /// The current round of timers. Timers of earlier rounds do nothing.
    round: u64,
}

impl PeerSampling {
    /// Starts to ask for samples, at once, because a node without remote peers needs one soon.
    pub(super) fn start(&mut self, round: u64, ctx: &mut Context<'_>) {
        self.round = round;
        self.request = SampleRequest::Next;
        let delay = ctx
            .rng
            .duration_below(ctx.settings.membership.sample_timeout);
        ctx.set_timer(delay, Timer::PeerSample { round });
    }

    pub(super) fn active(&self) -> impl Iterator<Item = &PeerHint> {
        self.active.iter()
    }

    pub(super) fn find(&self, node: NodeId) -> Option<&PeerHint> {
        self.active
            .iter()
            .chain(&self.candidates)
            .find(|known| known.node == node)
    }

    /// Removes a node that left, became a neighbor, or does not respond.
    pub(super) fn forget(&mut self, node: NodeId) {
        self.active.retain(|known| known.node != node);
        self.candidates.retain(|known| known.node != node);
        if matches!(self.request, SampleRequest::Awaiting { node: asked, .. } if asked == node) {
            self.request = SampleRequest::Next;
        }
    }

    pub(super) fn mark_alive(&mut self, node: NodeId) {
        if matches!(self.request, SampleRequest::Awaiting { node: asked, .. } if asked == node) {
            self.request = SampleRequest::Answered;
        }
    }

    /// Adds those of `hints` that are members of other neighborhoods. They become remote peers
    /// until there are `wanted`.
    pub(super) fn add_candidates(
        &mut self,
        hints: impl IntoIterator<Item = PeerHint>,
        wanted: usize,
        rng: &mut Rng,
        is_remote: impl Fn(NodeId) -> bool,
    ) {
        for hint in hints {
            if !is_remote(hint.node) {
                continue;
            }
            if let Some(known) = self
                .candidates
                .iter_mut()
                .find(|known| known.node == hint.node)
            {
                *known = hint;
            } else if self.active.iter().any(|known| known.node == hint.node) {
                // Hints do not change the address of a remote peer that works.
            } else if self.candidates.len() < MAX_CANDIDATES {
                self.candidates.push(hint);
            } else {
                let at = rng.below(MAX_CANDIDATES as u64) as usize;
                self.candidates[at] = hint;
            }
            self.promote_candidates(wanted, rng);
        }
    }

    /// Makes remote peers of candidates until there are `wanted`. Neighborhoods without a remote
    /// peer come first.
    fn promote_candidates(&mut self, wanted: usize, rng: &mut Rng) {
        while self.active.len() < wanted && !self.candidates.is_empty() {
            let fresh: Vec<usize> = (0..self.candidates.len())
                .filter(|&at| !self.has_peer_in(self.candidates[at].neighborhood))
                .collect();
            let choice = rng.sample(&fresh, 1).first().copied();
            let at = choice.unwrap_or_else(|| rng.below(self.candidates.len() as u64) as usize);
            self.active.push(self.candidates.remove(at));
        }
    }

    fn has_peer_in(&self, neighborhood: NeighborhoodId) -> bool {
        self.active
            .iter()
            .any(|peer| peer.neighborhood == neighborhood)
    }

    /// Whether another remote peer is in the same neighborhood as `node`.
    fn shares_neighborhood(&self, node: NodeId) -> bool {
        let neighborhood = self
            .active
            .iter()
            .find(|peer| peer.node == node)
            .map(|peer| peer.neighborhood);
        neighborhood.is_some_and(|id| {
            self.active
                .iter()
                .filter(|peer| peer.neighborhood == id)
                .count()
                > 1
        })
    }

    /// Replaces the remote peer `node` with a candidate from a neighborhood without a remote peer,
    /// if there is one.
    fn replace_with_candidate(&mut self, node: NodeId, rng: &mut Rng) {
        let Some(position) = self.active.iter().position(|peer| peer.node == node) else {
            return;
        };
        let old = self.active.remove(position);
        let fresh: Vec<usize> = (0..self.candidates.len())
            .filter(|&at| !self.has_peer_in(self.candidates[at].neighborhood))
            .collect();
        match rng.sample(&fresh, 1).first() {
            Some(&at) => self
                .active
                .push(std::mem::replace(&mut self.candidates[at], old)),
            None => self.active.push(old),
        }
    }

    /// Up to `count` random members of other neighborhoods that this node knows.
    fn sample_known(&self, count: usize, rng: &mut Rng) -> Vec<PeerHint> {
        let all: Vec<&PeerHint> = self.active.iter().chain(&self.candidates).collect();
        rng.sample(&all, count).into_iter().cloned().collect()
    }

    /// Asks the next remote peer for a sample, or handles a missing response.
    pub(super) fn handle_timer(
        &mut self,
        round: u64,
        cluster_state: &ClusterState,
        voters: &[NodeId],
        ctx: &mut Context<'_>,
    ) {
        if round != self.round {
            return;
        }
        let settings = &ctx.settings.membership;
        let wanted = settings.sampled_peers;
        let period = settings.sample_period;
        let timeout = settings.sample_timeout;
        if cluster_state.neighborhood_count() < 2
            || wanted == 0
            || cluster_state.is_behind_nat(ctx.node)
        {
            *self = PeerSampling {
                round,
                ..PeerSampling::default()
            };
            let pause = period / 2 + ctx.rng.duration_below(period);
            return ctx.set_timer(pause.max(timeout), Timer::PeerSample { round });
        }
        let is_remote = is_remote_member(cluster_state, ctx.node);
        self.active.retain(|known| is_remote(known.node));
        self.candidates.retain(|known| is_remote(known.node));
        if cluster_state.is_full() {
            let hints = random_remote_members(cluster_state, MAX_CANDIDATES.min(wanted), ctx);
            self.add_candidates(hints, wanted, ctx.rng, &is_remote);
        }
        self.promote_candidates(wanted, ctx.rng);
        let recipient = match std::mem::take(&mut self.request) {
            SampleRequest::Answered => None,
            SampleRequest::Awaiting {
                node,
                is_retry: false,
            } => Some((node, true)),
            SampleRequest::Awaiting {
                node,
                is_retry: true,
            } => {
                self.forget(node);
                self.promote_candidates(wanted, ctx.rng);
                self.next_recipient(voters, ctx).map(|node| (node, false))
            }
            SampleRequest::Next => self.next_recipient(voters, ctx).map(|node| (node, false)),
        };
        match recipient {
            Some((node, is_retry)) => {
                self.request = SampleRequest::Awaiting { node, is_retry };
                self.expected_reply = Some(node);
                self.send_sample(node, true, cluster_state, ctx);
                ctx.set_timer(
                    timeout + ctx.link(node).round_trip,
                    Timer::PeerSample { round },
                );
            }
            None => {
                // The share of one remote peer in the period, plus or minus half of it.
                let share = period / u32::try_from(wanted).unwrap_or(u32::MAX);
                let pause = share / 2 + ctx.rng.duration_below(share);
                ctx.set_timer(pause.max(timeout), Timer::PeerSample { round });
            }
        }
    }

    /// The remote peer that was asked the longest ago. If there is none, a random voter.
    fn next_recipient(&mut self, voters: &[NodeId], ctx: &mut Context<'_>) -> Option<NodeId> {
        if self.active.is_empty() {
            let others: Vec<NodeId> = voters
                .iter()
                .copied()
                .filter(|&voter| voter != ctx.node)
                .collect();
            return ctx.rng.sample(&others, 1).first().copied();
        }
        self.active.rotate_left(1);
        self.active.last().map(|peer| peer.node)
    }

    /// Handles a sample, and sends one back if `reply_wanted`.
    ///
    /// # Errors
    /// [`DropReason`] if the sample is invalid, which is the sender's fault. Nothing changed.
    pub(super) fn handle_sample(
        &mut self,
        sender: NodeId,
        mut members: Vec<PeerHint>,
        reply_wanted: bool,
        cluster_state: &ClusterState,
        ctx: &mut Context<'_>,
    ) -> Result<(), DropReason> {
        if members.len() > MAX_SAMPLE_SIZE
            || members
                .iter()
                .any(|member| member.addresses.len() > MAX_ADDRESSES)
        {
            return Err(DropReason::Invalid("a sample that is too large"));
        }
        if members.first().is_none_or(|first| first.node != sender) {
            return Err(DropReason::Invalid(
                "a sample that does not begin with its sender",
            ));
        }
        let is_reply = self.expected_reply == Some(sender) && !reply_wanted;
        if is_reply {
            self.expected_reply = None;
        } else {
            members.truncate(1);
        }
        if let Some(peer) = self.active.iter_mut().find(|peer| peer.node == sender) {
            peer.neighborhood = members[0].neighborhood;
            peer.addresses.clone_from(&members[0].addresses);
        }
        let plausible =
            members
                .into_iter()
                .filter_map(|member| match cluster_state.member(member.node) {
                    Some(info) if info.key != member.key => None,
                    Some(info) => Some(PeerHint {
                        addresses: info.addresses.clone(),
                        ..member
                    }),
                    None => Some(member),
                });
        let wanted = ctx.settings.membership.sampled_peers;
        self.add_candidates(
            plausible,
            wanted,
            ctx.rng,
            is_remote_member(cluster_state, ctx.node),
        );
        if is_reply && (self.shares_neighborhood(sender) || ctx.rng.below(REPLACE_ONE_IN) == 0) {
            self.replace_with_candidate(sender, ctx.rng);
        }
        if reply_wanted && !cluster_state.is_behind_nat(ctx.node) {
            self.send_sample(sender, false, cluster_state, ctx);
        }
        Ok(())
    }

    /// Sends a sample: this node, a neighbor, and members of other neighborhoods.
    fn send_sample(
        &self,
        recipient: NodeId,
        reply_wanted: bool,
        cluster_state: &ClusterState,
        ctx: &mut Context<'_>,
    ) {
        let Some((own, neighborhood)) = cluster_state.neighborhood_of(ctx.node) else {
            return;
        };
        let neighbors: Vec<NodeId> = neighborhood
            .members
            .iter()
            .copied()
            .filter(|&node| node != ctx.node && node != recipient)
            .collect();
        let neighbor = ctx.rng.sample(&neighbors, 1);
        let mut members: Vec<PeerHint> = std::iter::once(ctx.node)
            .chain(neighbor)
            .filter_map(|node| hint_for(cluster_state, node, own))
            .collect();
        let capacity = SAMPLE_SIZE - members.len();
        let remote = if cluster_state.is_full() {
            random_remote_members(cluster_state, capacity, ctx)
        } else {
            self.sample_known(capacity, ctx.rng)
        };
        members.extend(remote.into_iter().filter(|member| member.node != recipient));
        if !members.is_empty() {
            ctx.transmit(
                recipient,
                Channel::Datagram,
                message::MembershipMessage::PeerSample {
                    members,
                    reply_wanted,
                },
            );
        }
    }
}

/// Returns a check whether a node is a member of another neighborhood than `own`.
fn is_remote_member(cluster_state: &ClusterState, own: NodeId) -> impl Fn(NodeId) -> bool {
    let neighborhood = cluster_state
        .neighborhood_of(own)
        .map(|(_, neighborhood)| neighborhood);
    move |node| {
        cluster_state.is_member(node)
            && neighborhood.is_none_or(|neighborhood| !neighborhood.members.contains(&node))
    }
}

/// The hint for a member that is in this node's scope, and not behind NAT.
fn hint_for(
    cluster_state: &ClusterState,
    node: NodeId,
    neighborhood: NeighborhoodId,
) -> Option<PeerHint> {
    let info = cluster_state
        .member(node)
        .filter(|info| !info.is_behind_nat())?;
    let addresses = info
        .addresses
        .iter()
        .copied()
        .take(ADDRESSES_PER_PEER)
        .collect();
    Some(PeerHint {
        node,
        key: info.key,
        addresses,
        neighborhood,
    })
}

/// One random member of each of `count` random neighborhoods other than this node's own. Needs the
/// full cluster state.
fn random_remote_members(
    cluster_state: &ClusterState,
    count: usize,
    ctx: &mut Context<'_>,
) -> Vec<PeerHint> {
    let others: Vec<NeighborhoodId> = cluster_state
        .other_neighborhoods_ashore(ctx.node)
        .map(|(id, _)| id)
        .collect();
    let mut found = Vec::new();
    for id in ctx.rng.sample(&others, count) {
        let members = &cluster_state.neighborhoods()[&id].members;
        let at = ctx.rng.below(members.len().max(1) as u64) as usize;
        found.extend(
            members
                .iter()
                .skip(at)
                .chain(members)
                .find_map(|&node| hint_for(cluster_state, node, id)),
        );
    }
    found
}
